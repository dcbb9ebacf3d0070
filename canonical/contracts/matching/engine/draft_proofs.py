"""Finds the draft that a new statement joins at once, which takes proof (`EQUAL_BOOKS`).

A common fund, quantity, price or order is no proof, since a separate block may have any of those. Without
proof the statement is an ordinary open one, and `draft_completion` looks at it again. The same holds if the
proof is equally good for different trades. Messages that name different orders never join.
"""

from collections.abc import Sequence
from typing import Final, NamedTuple

from canonical.contracts.matching.engine.admission import COUNTERPARTY, AdmittedMessage
from canonical.contracts.matching.engine.attribution import find_outdated_report, list_claims
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.draft import (
    Parts,
    collect_parts,
    list_changing,
    list_stated,
    select_current,
    select_draft,
)
from canonical.contracts.matching.engine.draft_gaps import (
    DraftTarget,
    TryOut,
    find_target,
    get_reported,
    has_open_side,
    is_expected_elsewhere,
    list_near,
    list_open,
)
from canonical.contracts.matching.engine.links import ORDER_LINKS, is_other_order, list_shared_kinds
from canonical.contracts.matching.engine.pending import (
    Request,
    list_agreed_sides,
    list_requests,
    list_withdrawn,
)
from canonical.contracts.matching.engine.repetition import is_reported
from canonical.contracts.matching.engine.same_trade import is_same_deal
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.statement import Statement, collect_accounts
from canonical.contracts.matching.engine.storage import Values, group_links
from canonical.contracts.matching.engine.supersession import select_added
from canonical.message import Role

_TRIED_MAX: Final = 4  # of the trades that one statement has proof for


class Proof(NamedTuple):
    """The facts that tie a new statement to a trade, from the strongest. Any one of them is enough."""

    is_wanted: bool = False  # the counterparty's draft has all its lines
    names_block: bool = False  # it shares a link other than an order, which several trades may have
    names_used_order: bool = False  # the trade has its order's whole report, which leaves no other block
    repeats_report: bool = False  # it confirms a line of the report in its author's own draft
    fills_notice: bool = False  # it confirms a fund under the order and price of the broker's notice
    repeats_all_lines: bool = False
    repeats_line: bool = False  # fund, quantity and price
    repeats_block: bool = False  # the quantity and price of the agreed block, or of the counterparty's draft


def find_joined(book: Book, new: Statement, try_out: TryOut) -> DraftTarget | None:
    """Find a statement's place in the draft for which it has the best proof."""
    sides = (book.find_by_role(one, new.source.author) for one in list_changing(book, new.header.terms))
    proved = [(read_proof(book, own, new), own) for own in sides if own and _is_changing(book, own, new)]
    proved = sorted((one for one in proved if any(one[0])), key=lambda one: one[0], reverse=True)
    found = [
        (proof, target)
        for proof, own in proved[:_TRIED_MAX]
        if (
            target := find_target(
                book, own, new, try_out, is_wanted=proof.is_wanted, is_named=proof.names_block
            )
        )
    ]
    return _choose([target for proof, target in found if proof == found[0][0]])


def find_restated(book: Book, messages: Sequence[AdmittedMessage], new: Statement) -> DraftTarget | None:
    """Find the agreed trade of which an entry states a report or a fund again (`attribution`)."""
    role, stated = new.source.author, [one.message for one in messages]
    if any(book.register.list_records(role, one.reference) for one in stated):
        return None
    if (claim := find_outdated_report(book, stated)) is not None:
        return DraftTarget(claim.side, claim.replaces)
    sides = list_agreed_sides(book, role, stated) if len(collect_accounts(stated)) == 1 else []
    found = sorted(
        (
            (proof, DraftTarget(own, claim.replaces))
            for own in sides
            for claim in list_claims(book, own, new)
            if any(proof := read_proof(book, own, new)) and not is_expected_elsewhere(book, own, new)
        ),
        key=lambda one: one[0],
        reverse=True,
    )
    return _choose([target for proof, target in found if proof == found[0][0]]) or _find_accepted(book, new)


def _find_accepted(book: Book, new: Statement) -> DraftTarget | None:
    """Find the trade to which the broker's consent has added the line of a single confirmation."""
    if not new.is_single:
        return None
    for own in list_near(book, [new], Role.BROKER):
        is_added = own.superseded is not None and new.stated_lines[0].account in own.superseded.added
        if own.is_locked and is_added and select_added(own, new) and read_proof(book, own, new).repeats_line:
            return None if has_open_side(book, own, Role.INVESTOR, [new]) else DraftTarget(own)
    return None


def read_proof(book: Book, own: TradeSide, new: Statement) -> Proof:
    """Compare a new statement with a trade. own: its author's agreed side."""
    names, pair = group_links(new.header.links), book.list_pair(own)
    if any(is_other_order(names, side.names) for side in pair):
        return Proof()
    shared = [kind for side in pair for kind in list_shared_kinds(names, side.names)]
    wanted = list(list_stated(_list_their_draft(book, own)))
    drafted = list(list_stated(select_draft(list_requests(book, own), own.role)))
    parts, agreed = collect_parts([new]), _collect_agreed(own)
    blocks = [*(side.block for side in pair), *(one.header.block for one in wanted)]
    # The block of a message about one fund is only that fund, which any other may equal by chance.
    block = new.header.block if len(parts) != 1 else None
    return Proof(
        is_wanted=bool(parts) and parts <= collect_parts(wanted),
        names_block=any(kind not in ORDER_LINKS for kind in shared),
        names_used_order=bool(shared) and any(map(get_reported, pair)),
        repeats_report=new.is_single and is_reported(drafted, new),
        fills_notice=bool(shared) and _has_notice(own, new),
        repeats_all_lines=bool(parts) and parts <= agreed,
        repeats_line=not parts.isdisjoint(agreed),
        repeats_block=any(is_same_block(block, one) for one in blocks),
    )


def is_stated_anew(
    book: Book, side: TradeSide, rebooking: Sequence[Request], answer: Sequence[Request]
) -> bool:
    """Return whether the counterparty has sent all lines of a rebooking: in its draft, or in open sides."""
    wanted = list(list_stated(rebooking))
    if not (parts := collect_parts(wanted)):
        return False
    role = COUNTERPARTY[rebooking[0].change.by]
    # The entry's own sides are in no index yet.
    touched = (one for one in book.list_touched() if one.role is role and one.headers and not one.is_locked)
    sides = [one for one in touched if is_same_deal(one.terms, side.terms)]
    sides += list_open(book, side, role, wanted)
    names = group_links(link for one in wanted for link in one.header.links)
    stated = (each for one in sides if not is_other_order(names, one.names) for each in one.statements)
    return parts <= collect_parts((*stated, *list_stated(answer)))


def _collect_agreed(own: TradeSide) -> Parts:
    """Return a side's lines as they apply, and as they were sent."""
    sent = (Statement(one.stated, one.stated_lines, (), one.settlement) for one in own.statements)
    return collect_parts((*own.statements, *sent))


def _has_notice(own: TradeSide, new: Statement) -> bool:
    """Return whether a single confirmation has the price of a block that its broker has stated by itself."""
    with_funds = {one.source.raw for one in own.headers if one.funds}
    prices = {one.block["price"] for one in own.headers if one.block and one.source.raw not in with_funds}
    return new.is_single and all(price in prices for _, _, price in collect_parts([new]))


def is_same_block(one: Values | None, other: Values | None) -> bool:
    """Return whether two blocks are stated, and have the same quantity and price."""
    return bool(one and other and (one["quantity"], one["price"]) == (other["quantity"], other["price"]))


def _is_changing(book: Book, own: TradeSide, new: Statement) -> bool:
    """Return whether a firm has left a gap in a trade, or only follows the counterparty's change."""
    draft = select_draft(list_requests(book, own), own.role)
    if any(list_withdrawn(request.change.messages) for request in draft):
        return True
    parts, theirs = collect_parts([new]), _list_their_draft(book, own)
    if not parts or not parts <= collect_parts(list_stated(theirs)):
        return False
    # Both firms have sent the same as new, and this one has withdrawn nothing. That may be a further trade.
    sent_as_new = (request for request in theirs if not list_withdrawn(request.change.messages))
    return all(collect_parts(list_stated([request])) != parts for request in sent_as_new)


def _list_their_draft(book: Book, own: TradeSide) -> list[Request]:
    return select_current(select_draft(list_requests(book, own), COUNTERPARTY[own.role]))


def _choose(targets: Sequence[DraftTarget]) -> DraftTarget | None:
    """Choose among equally proved places. Only trades with the same lines are interchangeable."""
    distinct = {(frozenset(collect_parts(one.side.statements))) for one in targets}
    is_one_each = len({one.side.id for one in targets}) == len(targets)
    return targets[0] if len(distinct) == 1 and is_one_each else None
