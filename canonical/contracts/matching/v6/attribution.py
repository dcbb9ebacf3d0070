"""Decides which trade a new message about one fund belongs to, if it replaces no message by reference.

Every trade that may expect the message has a claim, and `select_best` is the one rule that chooses. If an
agreed trade wins, the message is only a change request, on which the counterparty decides.
"""

from collections.abc import Iterable, Iterator, Sequence
from enum import IntEnum
from typing import NamedTuple

from canonical.contracts.matching.v6.admission import AdmittedMessage, StatementMessage, reject
from canonical.contracts.matching.v6.book import Book
from canonical.contracts.matching.v6.links import is_other_order
from canonical.contracts.matching.v6.pairing import is_same_deal
from canonical.contracts.matching.v6.pending import (
    Request,
    is_being_cancelled,
    list_agreed_sides,
    list_requests,
    list_withdrawn,
)
from canonical.contracts.matching.v6.references import find_confirmed_side
from canonical.contracts.matching.v6.side import TradeSide
from canonical.contracts.matching.v6.single_changes import find_cancelled_fund, find_fund, is_confirmed_singly
from canonical.contracts.matching.v6.statement import OWN_BLOCK, Statement, collect_accounts, read_statement
from canonical.contracts.matching.v6.storage import Line, Standing, group_links
from canonical.message import Confirmation, Kind, Message, Role
from canonical.problems import Rule


class Priority(IntEnum):
    """The reason why a trade expects a message about a fund, from the weakest to the strongest."""

    VACANT = 1  # the fund was removed or its change rejected, or it may take a cancelled fund's place
    AWAITED = 2  # an ordinary message is missing, which needs no consent
    REQUESTED = 3  # a pending request cancels or adds the fund


class Claim(NamedTuple):
    """A trade's claim to a message. replaces: the earlier confirmation. request: its pending cancellation."""

    side: TradeSide
    priority: Priority
    replaces: str | None = None
    request: Request | None = None


def find_claim(book: Book, messages: Sequence[AdmittedMessage]) -> Claim | None:
    """Find the agreed trade that an entry corrects, if any. Raises RejectedError on a tie."""
    role, stated = messages[0].source.author, [one.message for one in messages]
    claim, sides = _find_outdated_report(book, stated), list_agreed_sides(book, role, stated)
    if not (sides or claim) or any(book.register.list_records(role, one.reference) for one in stated):
        return None
    if not isinstance(last := stated[-1], StatementMessage) or (sides and len(collect_accounts(stated)) > 1):
        return None
    return claim or _find_amended(book, sides, read_statement(last, messages[-1].source))


def _find_amended(book: Book, sides: Sequence[TradeSide], new: Statement) -> Claim | None:
    """Find which of its author's agreed sides a message asks to amend. Raises RejectedError on a tie."""
    claims = [claim for side in sides for claim in _list_claims(book, side, new)]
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


def _find_outdated_report(book: Book, messages: Sequence[Message]) -> Claim | None:
    """Find the report that a new one replaces: it cites an allocation to which the broker has consented."""
    is_report = isinstance(last := messages[-1], Confirmation) and last.block is not None
    side = find_confirmed_side(book, messages) if is_report else None
    if side is None or side.superseded is None:
        return None
    old = next((one.reference for one in side.superseded.messages if one.kind is Kind.CONFIRMATION), None)
    own = (one for one in list_requests(book, side) if one.change.cancels and one.change.by is side.role)
    request = next(
        (one for one in own if old in list_withdrawn(one.change.messages) and not one.suspended), None
    )
    return Claim(side, Priority.REQUESTED, old, request) if old else None


def select_best(book: Book, claims: Sequence[Claim], new: Statement) -> list[Claim]:
    """Select by the block's reference, then the fund's quantity and price, the priority, and the price."""
    line = new.stated_lines[0]

    def rank(claim: Claim) -> tuple[bool, bool, Priority, bool]:
        pair = book.list_pair(claim.side)
        stating = pair if claim.priority is Priority.AWAITED else pair[:1]
        statements = [one for side in stating for one in side.statements]
        statements = [one for one in statements if one.source.reference == claim.replaces] or statements
        prices = (_get_price(one, each) for one in statements for each in one.lines.values())
        is_named = any(_names_block(new, one) for one in pair)
        return is_named, has_part(statements, new), claim.priority, _get_price(new, line) in prices

    ranks = list(map(rank, claims))
    best = max(ranks)
    return [claim for claim, one in zip(claims, ranks, strict=True) if one == best]


def _list_claims(book: Book, side: TradeSide, new: Statement) -> list[Claim]:
    """List an agreed side's claims. It has several only if it cancels several parts of the fund."""
    account, requests = new.stated_lines[0].account, list_requests(book, side)
    # The broker corrects a fund by cancelling its confirmation and sending a new one.
    if cancellations := [request for request in requests if _may_replace(book, side, request, new)]:
        return [
            Claim(side, Priority.REQUESTED, list_withdrawn(request.change.messages)[0], request)
            for request in cancellations
        ]
    # The investor has declined to change this fund, and the broker may be trying again.
    if (contested := _find_contested(book, side, new)) is not None:
        return [Claim(side, Priority.VACANT, contested)]

    counterpart = book.find(side.counterpart)
    if counterpart is None or account in side.accounts:
        return []
    return _claim_missing_fund(side, counterpart, account, requests)


def _claim_missing_fund(
    side: TradeSide, counterpart: TradeSide, account: str, requests: Sequence[Request]
) -> list[Claim]:
    """Return an agreed side's claim to a fund that it does not have, if it has a reason to expect it."""
    asked = (request.change.messages for request in requests if request.change.by is counterpart.role)
    is_added = any(
        collect_accounts(messages) == {account} and not list_withdrawn(messages) for messages in asked
    )
    # The counterparty asks to add this very fund, to a trade that a consent has amended before.
    if is_added and (counterpart.superseded or side.superseded):
        return [Claim(side, Priority.REQUESTED)]
    # The counterparty has consented to the fund's removal, so the message may bring it back.
    superseded = counterpart.superseded
    if superseded and account in set(superseded.named) - counterpart.accounts:
        return [Claim(side, Priority.VACANT)]
    # A request cancels a single fund, whose quantity the broker may be moving to this one.
    cancels_fund = any(request.account and not request.change.cancels for request in requests)
    if side.role is Role.BROKER and cancels_fund:
        return [Claim(side, Priority.VACANT)]
    return []


def _awaits(book: Book, side: TradeSide, account: str) -> bool:
    """Return whether a trade has agreed a fund without its single confirmation, which may still follow."""
    has_fund = any(account in one.accounts for one in book.list_pair(side))
    return has_fund and not is_confirmed_singly(book, side, account)


def _may_replace(book: Book, side: TradeSide, request: Request, new: Statement) -> bool:
    """Return whether a confirmation may take a request's place. For a whole trade it must name the block."""
    if side.role is not Role.BROKER or request.suspended:
        return False
    is_named = request.change.cancels and _names_block(new, side)
    account = find_cancelled_fund(book, side, request.change) if is_named else request.account
    return account == new.stated_lines[0].account


def _find_contested(book: Book, side: TradeSide, new: Statement) -> str | None:
    """Find the contested confirmation with a new one's fund and quantity, and its price or block."""
    line = new.stated_lines[0]
    found = [one for one in side.content.contested or () if find_fund(book, side, one) == line.account]
    if len(found) != 1 or is_being_cancelled(book, side):
        return None
    fits = has_part(side.statements, new) or any(_names_block(new, one) for one in book.list_pair(side))
    quantities = [one.figures.quantity for one in side.lines if one.account == line.account]
    return found[0] if fits and quantities == [line.figures.quantity] else None


def iter_open_claims(book: Book, side: TradeSide, new: Statement) -> Iterator[Claim]:
    """Yield the claims of the counterparty's open blocks with an agreed side's deal."""
    names = group_links(new.header.links)
    for card in (each for one in book.list_pair(side) for each in book.list_neighbours(one)):
        if card.role != side.role and card.standing != Standing.AGREED:
            block = book.get(card.half)
            if is_same_deal(block.terms, side.terms) and not is_other_order(names, block.names):
                yield Claim(block, Priority.AWAITED)


def _names_block(new: Statement, side: TradeSide) -> bool:
    kind = OWN_BLOCK[side.role]
    return any(one in side.names.get(kind, ()) for one in group_links(new.header.links).get(kind, ()))


def has_part(statements: Iterable[Statement], new: Statement) -> bool:
    """Return whether a statement has the new one's fund with its quantity and price."""
    part = new.stated_lines[0]
    return any(
        (line.account, line.figures.quantity) == (part.account, part.figures.quantity)
        and _get_price(one, line) == _get_price(new, part)
        for one in statements
        for line in one.lines.values()
    )


def _get_price(statement: Statement, line: Line) -> str | None:
    return ((statement.header.block or {}) | line.figures.values).get("price")
