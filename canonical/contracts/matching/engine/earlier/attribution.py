"""Only matching/6 to 8: chooses the likeliest trade for a new message about one fund.

Every trade that may expect the message has a claim, and `select_best` is the one rule that chooses. If an
agreed trade wins, the message is only a change request, on which the counterparty decides.
"""

from collections.abc import Iterator, Sequence

from canonical.contracts.matching.engine.admission import AdmittedMessage, StatementMessage, reject
from canonical.contracts.matching.engine.attribution import (
    Claim,
    Priority,
    find_outdated_report,
    get_price,
    has_part,
    list_claims,
    names_block,
)
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.links import is_other_order
from canonical.contracts.matching.engine.pending import (
    list_agreed_sides,
)
from canonical.contracts.matching.engine.same_trade import is_same_deal
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_changes import is_confirmed_singly
from canonical.contracts.matching.engine.statement import Statement, collect_accounts, read_statement
from canonical.contracts.matching.engine.storage import Standing, group_links
from canonical.problems import Rule


def find_claim(book: Book, messages: Sequence[AdmittedMessage]) -> Claim | None:
    """Find the agreed trade that an entry corrects, if any. Raises RejectedError on a tie."""
    role, stated = messages[0].source.author, [one.message for one in messages]
    claim, sides = find_outdated_report(book, stated), list_agreed_sides(book, role, stated)
    if not (sides or claim) or any(book.register.list_records(role, one.reference) for one in stated):
        return None
    if not isinstance(last := stated[-1], StatementMessage) or (sides and len(collect_accounts(stated)) > 1):
        return None
    return claim or _find_amended(book, sides, read_statement(last, messages[-1].source))


def _find_amended(book: Book, sides: Sequence[TradeSide], new: Statement) -> Claim | None:
    """Find which of its author's agreed sides a message asks to amend. Raises RejectedError on a tie."""
    claims = [claim for side in sides for claim in list_claims(book, side, new)]
    if not claims:
        return None
    others = [one for one in sides if all(claim.side is not one for claim in claims)]
    claims += (
        Claim(one, Priority.AWAITED) for one in others if _awaits(book, one, new.stated_lines[0].account)
    )
    claims += (claim for side in sides for claim in iter_open_claims(book, side, new))
    best, *rivals = select_best(book, claims, new)
    if best.priority is Priority.AWAITED:
        return None
    if rivals:
        text = "this message could correct the fund in several trades: add the reference of its block"
        raise reject("reference", new.source.reference, Rule.UNKNOWN_REFERENCE, text)
    return best


def select_best(book: Book, claims: Sequence[Claim], new: Statement) -> list[Claim]:
    """Select by the block's reference, then the fund's quantity and price, the priority, and the price.

    Each criterion only breaks the ties of those before it:

    1. A block's reference is the sender's own word on which trade it means.
    2. The same fund, quantity and price suggest that only the charges change, or that this is the awaited
       message. So an open block with that line beats an agreed trade that merely has a request for the fund.
    3. Without such evidence, the trade with the stronger reason to expect the fund wins: see `Priority`.
    4. The price alone is weak, as all funds of a block may share it. It still tells an order's slices apart
       if the quantity or the fund is what changes.

    All claims of the best rank are returned, so that the caller can reject the message instead of guessing.
    """
    line = new.stated_lines[0]

    def rank(claim: Claim) -> tuple[bool, bool, Priority, bool]:
        pair = book.list_pair(claim.side)
        # An awaited message is missing from its side, so its figures may be only on the other.
        stating = pair if claim.priority is Priority.AWAITED else pair[:1]
        statements = [one for side in stating for one in side.statements]
        # A fund may have several confirmations. Only the one that would be replaced is evidence.
        statements = [one for one in statements if one.source.reference == claim.replaces] or statements
        prices = (get_price(one, each) for one in statements for each in one.lines.values())
        is_named = any(names_block(new, one) for one in pair)
        return is_named, has_part(statements, new), claim.priority, get_price(new, line) in prices

    ranks = list(map(rank, claims))
    best = max(ranks)
    return [claim for claim, one in zip(claims, ranks, strict=True) if one == best]


def _awaits(book: Book, side: TradeSide, account: str) -> bool:
    """Return whether a trade has agreed a fund without its single confirmation, which may still follow."""
    has_fund = any(account in one.accounts for one in book.list_pair(side))
    return has_fund and not is_confirmed_singly(book, side, account)


def iter_open_claims(book: Book, side: TradeSide, new: Statement) -> Iterator[Claim]:
    """Yield the claims of the counterparty's open blocks with an agreed side's deal."""
    names = group_links(new.header.links)
    for card in (each for one in book.list_pair(side) for each in book.list_neighbours(one)):
        if card.role != side.role and card.standing != Standing.AGREED:
            block = book.get(card.half)
            if is_same_deal(block.terms, side.terms) and not is_other_order(names, block.names):
                yield Claim(block, Priority.AWAITED)
