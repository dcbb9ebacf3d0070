"""Finds the place of a new statement in its author's draft, although it replaces nothing by reference.

The handler has chosen the trade. The statement has a place there, unless another trade waits for it, if it:

- fills a gap that the draft has left. While other funds stay, only an asset manager's message with the
  block's name may restate several cancelled ones.
- has a fund that the counterparty's draft adds, or the lines of its pending replacement: as a single
  confirmation, or as a whole block with a link of the trade.
- is a block that restates the funds which the draft has cancelled, and repeats those which its author has
  consented to.
"""

from collections import Counter
from collections.abc import Callable, Sequence
from decimal import Decimal
from itertools import islice
from typing import Final, NamedTuple

from canonical.contracts.matching.engine.admission import COUNTERPARTY
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.draft import (
    collect_parts,
    list_stated,
    select_current,
    select_draft,
)
from canonical.contracts.matching.engine.executions import list_reports
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.line_index import ListingReason, read_listed
from canonical.contracts.matching.engine.line_sets import get_age
from canonical.contracts.matching.engine.links import ORDER_LINKS, is_other_order, list_shared_kinds
from canonical.contracts.matching.engine.order_totals import find_share
from canonical.contracts.matching.engine.parts import sum_funds
from canonical.contracts.matching.engine.pending import list_requests
from canonical.contracts.matching.engine.repetition import is_reported
from canonical.contracts.matching.engine.same_trade import is_same_deal
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_changes import is_confirmed_singly
from canonical.contracts.matching.engine.statement import Statement
from canonical.contracts.matching.engine.storage import NEAR_MAX, Change, group_links, price_keys
from canonical.message import Kind, Role

_PRICES_MAX: Final = 4  # at which one search looks

TryOut = Callable[[TradeSide, Sequence[Change]], Book]


class DraftTarget(NamedTuple):
    """The side whose draft a statement joins. replaces: the message that it corrects."""

    side: TradeSide
    replaces: str | None = None


def find_target(
    book: Book, own: TradeSide, new: Statement, try_out: TryOut, *, is_wanted: bool, is_named: bool = False
) -> DraftTarget | None:
    """Find a statement's place in one side's draft: in a gap, or instead of an earlier message.

    is_named: the statement names this trade's block, and so can join no other.
    """
    draft = [request.change for request in select_draft(list_requests(book, own), own.role)]
    left = try_out(own, draft).get(own.id)
    if _has_room(own, left, new, is_wanted=is_wanted) or _fills_raised_block(book, left, new):
        # Another trade that waits for the statement goes first, unless the counterparty asks for it here.
        if not (is_wanted or is_named) and is_expected_elsewhere(book, own, new):
            return None
        return DraftTarget(own)

    # Without a gap, the statement can only correct a message that its author has not withdrawn.
    corrected = _find_corrected(book, left, new) if is_wanted else _find_consented(own, left, new)
    if not corrected or is_expected_elsewhere(book, own, new):
        return None
    return DraftTarget(own, corrected)


def _fills_raised_block(book: Book, left: TradeSide, new: Statement) -> bool:
    """Return whether a single confirmation brings a further fund, for which the drafted block has room."""
    if not book.has(Feature.EQUAL_BOOKS) or not new.is_single or left.block is None:
        return False
    is_further = all(line.account not in left.accounts for line in new.stated_lines)
    return is_further and sum_funds(left) < Decimal(left.block["quantity"])


def _find_corrected(book: Book, left: TradeSide, new: Statement) -> str | None:
    """Find the message that a new one corrects, since it has the lines of the counterparty's replacement.

    That is the fund's only single confirmation, or the only statement of the block, with other lines.
    """
    if (old := _find_predecessor(left, new)) is None:
        return None
    parts = collect_parts([new])
    if collect_parts([old]) == parts:
        return None

    # The firm has withdrawn nothing. Beside a cancellation with a new statement, this may be a second trade.
    replacements = list[Statement]()
    for request in select_current(select_draft(list_requests(book, left), COUNTERPARTY[left.role])):
        if request.change.messages[-1].replaces:
            replacements += list_stated([request])

    if new.is_single:
        # The old message ends as a whole, so it must have no further line.
        is_corrected = old.is_single and len(old.lines) == 1 and parts <= collect_parts(replacements)
    else:
        # Only a link tells a whole block from a further one.
        is_equal = any(stated.header.block and collect_parts([stated]) == parts for stated in replacements)
        is_linked = bool(list_shared_kinds(group_links(new.header.links), left.names))
        is_corrected = is_equal and is_linked and not old.is_single
    return old.source.reference if is_corrected else None


def _find_predecessor(side: TradeSide, new: Statement) -> Statement | None:
    """Find a side's only statement of funds of a new one's kind; for a single confirmation, of its fund."""
    earlier = [old for old in side.statements if old.lines and old.source.kind is new.source.kind]
    if new.is_single:
        accounts = {line.account for line in new.stated_lines}
        earlier = [old for old in earlier if any(line.account in accounts for line in old.lines.values())]
    return earlier[0] if len(earlier) == 1 else None


def _find_consented(agreed: TradeSide, left: TradeSide, new: Statement) -> str | None:
    """Find the block that a new one rebooks, although a consent has corrected some of its funds already.

    The firm's system cancels all funds and states them anew. The consent's lines have outlived that.
    """
    if left.superseded is None or left.accounts == agreed.accounts:
        return None
    parts = collect_parts([new])
    if {one[0] for one in parts} != agreed.accounts or not collect_parts(left.statements) < parts:
        return None
    return next((one.reference for one in left.superseded.messages if one.kind is new.source.kind), None)


def is_expected_elsewhere(book: Book, own: TradeSide, new: Statement) -> bool:
    """Return whether another trade waits for a statement: an open one, or one that lacks its confirmation."""
    if has_open_side(book, own, COUNTERPARTY[own.role], [new]):
        return True
    if not new.is_single:
        return False
    account, parts = new.stated_lines[0].account, collect_parts([new])
    agreed = (one for one in list_near(book, [new], Role.BROKER) if one.is_locked and one is not own)
    return any(
        parts <= collect_parts(each for one in book.list_pair(side) for each in one.statements)
        and not is_confirmed_singly(book, side, account)
        for side in agreed
    )


def _has_room(agreed: TradeSide, left: TradeSide, new: Statement, *, is_wanted: bool) -> bool:
    """Return whether a statement fills a gap. left: the agreed side, with its draft applied."""
    # The draft has withdrawn everything.
    if not left.headers:
        return True
    # A notice takes the place of a cancelled one.
    if not new.lines:
        return _count_notices(left) < _count_notices(agreed)
    # A single confirmation may repeat a report, if that is in the draft.
    if new.is_single and is_reported(left.statements, new):
        return not is_reported(agreed.statements, new) or not set(agreed.sources) <= set(left.sources)
    return _has_room_for_funds(agreed, left, new, is_wanted=is_wanted)


def _has_room_for_funds(agreed: TradeSide, left: TradeSide, new: Statement, *, is_wanted: bool) -> bool:
    """Return whether a draft leaves room for a statement's funds, among the lines of its kind."""
    lines_agreed, lines_left = _count_lines(agreed, new.source.kind), _count_lines(left, new.source.kind)
    accounts = [line.account for line in new.stated_lines]
    # A fund that still has all its lines would be stated twice.
    if any(lines_left[account] and lines_left[account] >= lines_agreed[account] for account in accounts):
        return False
    # The draft has withdrawn all funds of this kind.
    if not lines_left and (lines_agreed or agreed.lines != left.lines):
        return True

    # An asset manager rebooks several withdrawn funds at once, as by a counted series under the block's name.
    are_withdrawn = all(lines_agreed[account] for account in accounts)
    if agreed.role is Role.INVESTOR and are_withdrawn:
        shared = list_shared_kinds(group_links(new.header.links), agreed.names)
        if any(kind not in ORDER_LINKS for kind in shared):
            return True

    # A corrected execution report can have raised the block.
    raised = max(get_reported(left) - get_reported(agreed), Decimal(0))
    is_short = sum_funds(left) < sum_funds(agreed) + raised
    # Any other statement of several funds is a block of its own.
    if len(set(accounts)) != 1:
        return False
    # One fund takes the place of a withdrawn one, or of a part of one.
    if are_withdrawn or is_short:
        return True
    # The counterparty asks to add it to the others.
    return is_wanted and bool(lines_left)


def get_reported(side: TradeSide) -> Decimal:
    """Return the quantity of a side's own execution reports; 0 without any, or if other blocks share them."""
    blocks = [one.block for one in list_reports(side.headers) if one.block]
    return Decimal(blocks[-1]["quantity"] if blocks and not find_share(side) else 0)


def _count_notices(side: TradeSide) -> int:
    return sum(one.source.kind is Kind.EXECUTION_NOTICE for one in side.headers)


def _count_lines(side: TradeSide, kind: Kind) -> Counter[str]:
    """Count each fund's lines in the statements of one kind, or in a consent that stands for those."""
    consent = side.superseded.consent if side.superseded else None
    own = (one for one in side.statements if one.source.kind is kind or one.source == consent)
    return Counter(line.account for one in own for line in one.lines.values())


def has_open_side(book: Book, trade: TradeSide, role: Role, statements: Sequence[Statement]) -> bool:
    """Return whether a firm's open sides in a trade's deal have all lines of some statements."""
    if not (parts := collect_parts(statements)):
        return False
    sides = list_open(book, trade, role, statements)
    return parts <= collect_parts(each for one in sides for each in one.statements)


def list_open(book: Book, trade: TradeSide, role: Role, statements: Sequence[Statement]) -> list[TradeSide]:
    """List a firm's open sides that may have the lines of some statements, oldest first."""
    sides = list_near(book, statements, role)
    # Single confirmations state no block, and so are in an index of their own.
    for price in list_prices(statements) if role is Role.BROKER else ():
        listed = read_listed(book.state, trade, ListingReason.BLOCKLESS, price)
        sides += filter(None, (book.find(one.id) for one in islice(listed, NEAR_MAX) if not one.is_locked))
    names = group_links(link for one in statements for link in one.header.links)
    fitting = (one for one in dict.fromkeys(sides) if not is_other_order(names, one.names))
    return sorted((one for one in fitting if not one.is_locked), key=get_age)


def list_prices(statements: Sequence[Statement]) -> list[str]:
    """List the first prices of some statements' lines."""
    return sorted({price for _, _, price in collect_parts(statements) if price})[:_PRICES_MAX]


def list_near(book: Book, statements: Sequence[Statement], role: Role) -> list[TradeSide]:
    """List a firm's sides in the deal of some statements that share a link, their quantity or a price."""
    header = next(one.header for one in statements if one.lines)
    keys, names = book.build_keys(header.links, header.terms, header.block), group_links(header.links)
    for price in list_prices(statements):
        keys += price_keys(book.relationship, header.terms, price)
    cards = (one for one in book.look_up(keys, NEAR_MAX) if not is_other_order(names, one.names))
    sides = (book.get(one.half) for one in cards if one.role == role)
    return [one for one in sides if is_same_deal(one.terms, header.terms)]
