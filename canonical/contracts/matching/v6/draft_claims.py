"""Finds the draft that a new statement joins, although it replaces no message by reference (`DRAFTS`).

A wrong choice moves no money: the statement takes effect only if the counterparty states or accepts the same,
and it becomes an open trade if the agreed one is cancelled instead.

A statement joins a draft if it:

- is new, in the same deal, names no other order, and fills a gap that the draft has left. It needs a link or
  a fund of the trade, or its old or new price and, with several funds, its quantity, and no other trade may
  be waiting for it. While other funds stay, only an asset manager's message with the block's name may restate
  several cancelled ones.
- is new, and has a fund that the counterparty's draft adds, or the lines of its pending replacement: as a
  single confirmation, or as a whole block with a link of the trade.
- is a new block that restates the funds which the draft has cancelled, and repeats those which its author has
  consented to.
- states a fund again that a consent has removed, or whose change was refused, with the trade's order or block
  (`attribution`). After the broker's consent, a new report that cites the allocation replaces the earlier
  one.

A message about one fund that fits different trades equally well is rejected. New statements leave a draft
again, as an open trade, once the counterparty states a further trade with their lines, unless their author
has an open side with those too.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from decimal import Decimal
from itertools import islice, permutations
from typing import Final, NamedTuple

from canonical.contracts.matching.v6.admission import COUNTERPARTY, StatementMessage, reject
from canonical.contracts.matching.v6.book import Book
from canonical.contracts.matching.v6.draft import list_changing, select_current, select_draft
from canonical.contracts.matching.v6.executions import list_reports
from canonical.contracts.matching.v6.line_index import ListingReason, read_listed
from canonical.contracts.matching.v6.line_sets import get_age
from canonical.contracts.matching.v6.links import ORDER_LINKS, is_other_order, list_shared_kinds
from canonical.contracts.matching.v6.order_totals import find_share
from canonical.contracts.matching.v6.pairing import is_same_deal
from canonical.contracts.matching.v6.parts import sum_funds
from canonical.contracts.matching.v6.pending import Request, list_requests, list_sources, list_withdrawn
from canonical.contracts.matching.v6.repetition import is_reported
from canonical.contracts.matching.v6.side import TradeSide
from canonical.contracts.matching.v6.single_changes import is_confirmed_singly
from canonical.contracts.matching.v6.single_funds import sends_singly
from canonical.contracts.matching.v6.statement import Statement, read_statement
from canonical.contracts.matching.v6.storage import NEAR_MAX, Change, group_links, price_keys
from canonical.message import Kind, Role
from canonical.problems import Rule

_TRIED_MAX: Final = 4  # of the trades that a statement may belong to, the likeliest

Parts = set[tuple[str, str, str | None]]
"""Account, quantity and price of some lines."""

TryOut = Callable[[TradeSide, Sequence[Change]], Book]


class DraftTarget(NamedTuple):
    """The side whose draft a statement joins. replaces: the message that it corrects."""

    side: TradeSide
    replaces: str | None = None


def find_joined(book: Book, new: Statement, try_out: TryOut) -> DraftTarget | None:
    """Find the draft in a new statement's deal that has room for it. Raises RejectedError on a tie."""
    sides = (book.find_by_role(one, new.source.author) for one in list_changing(book, new.header.terms))
    ranked = [(rank, own) for own in sides if own and (rank := _rank(book, own, new))]
    found = list[tuple[tuple[bool, ...], DraftTarget]]()
    for rank, own in sorted(ranked, key=lambda one: one[0], reverse=True)[:_TRIED_MAX]:
        if found and rank != found[0][0]:
            break
        draft = [one.change for one in select_draft(list_requests(book, own), own.role)]
        left, is_wanted = try_out(own, draft).get(own.id), rank[0]
        if _has_room(own, left, new, is_wanted=is_wanted):
            if is_wanted or not _is_expected_elsewhere(book, own, new):
                found.append((rank, DraftTarget(own)))
        elif corrected := _find_corrected(book, left, new) if is_wanted else _find_consented(own, left, new):
            if not _is_expected_elsewhere(book, own, new):
                found.append((rank, DraftTarget(own, corrected)))
    if not found:
        return None
    # Equal trades and whole blocks are interchangeable, but one fund of different trades is not.
    rivals = {frozenset(collect_parts(one.side.statements)) for _, one in found}
    if (
        len(rivals) > 1
        and len(new.lines) == 1
        and not all(_is_all_cancelled(book, one.side) for _, one in found)
    ):
        text = "this message could correct the fund in several trades: add the reference of its block"
        raise reject("reference", new.source.reference, Rule.UNKNOWN_REFERENCE, text)
    return found[0][1]


def _rank(book: Book, own: TradeSide, new: Statement) -> tuple[bool, ...] | None:
    """Rank the evidence that a statement is about a trade, the strongest first; None if there is none."""
    names, pair = group_links(new.header.links), book.list_pair(own)
    if any(is_other_order(names, one.names) for one in pair):
        return None
    requests, parts = list_requests(book, own), collect_parts([new])
    draft = select_draft(requests, own.role)
    theirs = select_current(select_draft(requests, COUNTERPARTY[own.role]))
    is_wanted = bool(parts) and parts <= collect_parts(list_stated(theirs))
    if not any(list_withdrawn(one.change.messages) for one in draft):
        # Beside an equal new statement of the counterparty, this is a trade of its own.
        sent_as_new = (one for one in theirs if not list_withdrawn(one.change.messages))
        if not is_wanted or any(collect_parts(list_stated([one])) == parts for one in sent_as_new):
            return None
    shared = [kind for one in pair for kind in list_shared_kinds(names, one.names)]
    agreed, restated = collect_parts(own.statements), collect_parts(list_stated(draft))
    accounts, prices = {one[0] for one in parts}, {one[2] for one in parts}
    stated = new.header.block or {}
    has_fund, has_price = not accounts.isdisjoint(own.accounts), any(one[2] in prices for one in agreed)
    has_new_price = any(one[2] in prices for one in restated)  # it continues a correction
    has_quantity = stated.get("quantity", "") == own.get_figure("quantity")
    # Another trade may have the quantity or the price by chance, so a block of other funds needs both.
    has_figures = (
        (has_price or has_new_price) and (has_quantity or len(accounts) == 1) if parts else has_quantity
    )
    if not (is_wanted or shared or has_fund or has_figures):
        return None
    return (
        is_wanted,
        accounts.isdisjoint(one[0] for one in restated),
        any(kind not in ORDER_LINKS for kind in shared),
        bool(parts) and parts <= agreed,
        has_fund,
        has_new_price,
        bool(shared),
        has_price,
        len(parts) == 1 and any(one[:2] == each[:2] for one in parts for each in agreed),
        has_quantity,
    )


def _is_all_cancelled(book: Book, side: TradeSide) -> bool:
    return any(one.change.cancels for one in select_draft(list_requests(book, side), side.role))


def _find_corrected(book: Book, left: TradeSide, new: Statement) -> str | None:
    """Find the message that a new one corrects, since it has the lines of the counterparty's replacement.

    That is the fund's only single confirmation, or the only statement of the block, with other lines.
    """
    accounts = {line.account for line in new.stated_lines}
    earlier = [one for one in left.statements if one.lines and one.source.kind is new.source.kind]
    if new.is_single:
        earlier = [one for one in earlier if any(line.account in accounts for line in one.lines.values())]
    if len(earlier) != 1 or collect_parts(earlier) == collect_parts([new]):
        return None
    # The firm has withdrawn nothing. Beside a cancellation with a new statement, this may be a second trade.
    requests = select_current(select_draft(list_requests(book, left), COUNTERPARTY[left.role]))
    replacing = [each for one in requests if one.change.messages[-1].replaces for each in list_stated([one])]
    if new.is_single:
        is_corrected = earlier[0].is_single and len(earlier[0].lines) == 1
        is_corrected = is_corrected and collect_parts([new]) <= collect_parts(replacing)
    else:  # only a link tells a whole block from a further one
        is_equal = any(one.header.block and collect_parts([one]) == collect_parts([new]) for one in replacing)
        is_linked = bool(list_shared_kinds(group_links(new.header.links), left.names))
        is_corrected = is_equal and is_linked and not earlier[0].is_single
    return earlier[0].source.reference if is_corrected else None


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


def _is_expected_elsewhere(book: Book, own: TradeSide, new: Statement) -> bool:
    """Return whether another trade waits for a statement: an open one, or one that lacks its confirmation."""
    if has_open_side(book, own, COUNTERPARTY[own.role], [new]):
        return True
    if not new.is_single:
        return False
    account, parts = new.stated_lines[0].account, collect_parts([new])
    agreed = (one for one in _list_near(book, [new], Role.BROKER) if one.is_locked and one is not own)
    return any(
        parts <= collect_parts(each for one in book.list_pair(side) for each in one.statements)
        and not is_confirmed_singly(book, side, account)
        for side in agreed
    )


def _has_room(agreed: TradeSide, left: TradeSide, new: Statement, *, is_wanted: bool) -> bool:
    """Return whether a statement fills a gap. left: the agreed side, with its draft applied."""
    if not left.headers:
        return True
    if not new.lines:  # a notice takes the place of a cancelled one
        return _count_notices(left) < _count_notices(agreed)
    if new.is_single and is_reported(left.statements, new):  # it repeats a report, if that is in the draft
        return not is_reported(agreed.statements, new) or not set(agreed.sources) <= set(left.sources)
    kind = new.source.kind
    had, has = _count_lines(agreed, kind), _count_lines(left, kind)
    accounts = [one.account for one in new.stated_lines]
    if any(has[one] and has[one] >= had[one] for one in accounts):
        return False
    if not has and (had or agreed.lines != left.lines):  # the draft has withdrawn all funds of this kind
        return True
    # An asset manager rebooks several withdrawn funds at once, as by a counted series under the block's name.
    if agreed.role is Role.INVESTOR and all(had[one] for one in accounts):
        shared = list_shared_kinds(group_links(new.header.links), agreed.names)
        if any(one not in ORDER_LINKS for one in shared):
            return True
    # One fund takes the place of a withdrawn one, or of a part of one, or the counterparty asks for it.
    # A corrected execution report can also have raised the block.
    raised = max(_get_reported(left) - _get_reported(agreed), Decimal(0))
    is_short = sum_funds(left) < sum_funds(agreed) + raised
    return len(set(accounts)) == 1 and (had[accounts[0]] > 0 or is_short or (is_wanted and bool(has)))


def _get_reported(side: TradeSide) -> Decimal:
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
    sides = _list_open(book, trade, role, statements)
    return parts <= collect_parts(each for one in sides for each in one.statements)


def list_added_funds(book: Book, applied: Sequence[TradeSide]) -> list[TradeSide]:
    """List the unpaired sides with lines that a firm's side lacks, and that the counterparty's draft has.

    A firm that sends its funds singly adds one by a new message. If that comes first, there is no draft yet.
    applied: copies of the trade's sides, with their drafts applied.
    """
    found = list[TradeSide]()
    for own, other in permutations(applied, 2):
        accounts = own.accounts
        missing = {one for one in collect_parts(other.statements) if one[0] not in accounts}
        for side in _list_open(book, own, own.role, other.statements) if missing and accounts else ():
            is_free = side.counterpart is None and not side.was_agreed and sends_singly(book, side)
            if is_free and (parts := collect_parts(side.statements)) <= missing:
                missing -= parts
                found.append(side)
    return found


def _list_open(book: Book, trade: TradeSide, role: Role, statements: Sequence[Statement]) -> list[TradeSide]:
    """List a firm's open sides that may have the lines of some statements, oldest first."""
    sides = _list_near(book, statements, role)
    # Single confirmations state no block, and so are in an index of their own.
    for price in _list_prices(statements) if role is Role.BROKER else ():
        listed = read_listed(book.state, trade, ListingReason.BLOCKLESS, price)
        sides += filter(None, (book.find(one.id) for one in islice(listed, NEAR_MAX) if not one.is_locked))
    names = group_links(link for one in statements for link in one.header.links)
    fitting = (one for one in dict.fromkeys(sides) if not is_other_order(names, one.names))
    return sorted((one for one in fitting if not one.is_locked), key=get_age)


def _list_prices(statements: Sequence[Statement]) -> list[str]:
    return sorted({price for _, _, price in collect_parts(statements) if price})[:_TRIED_MAX]


def _list_near(book: Book, statements: Sequence[Statement], role: Role) -> list[TradeSide]:
    """List a firm's sides in the deal of some statements that share a link, their quantity or a price."""
    header = next(one.header for one in statements if one.lines)
    keys, names = book.build_keys(header.links, header.terms, header.block), group_links(header.links)
    for price in _list_prices(statements):
        keys += price_keys(book.relationship, header.terms, price)
    cards = (one for one in book.look_up(keys, NEAR_MAX) if not is_other_order(names, one.names))
    sides = (book.get(one.half) for one in cards if one.role == role)
    return [one for one in sides if is_same_deal(one.terms, header.terms)]


def list_stated(draft: Sequence[Request]) -> Iterator[Statement]:
    """Yield the statements of a draft that are still current."""
    for change in (one.change for one in select_current(draft)):
        for message, source in zip(change.messages, list_sources(change), strict=True):
            if isinstance(message, StatementMessage):
                yield read_statement(message, source)


def collect_parts(statements: Iterable[Statement]) -> Parts:
    """Return the parts of some statements. A line without a price has that of its block."""
    return {
        (line.account, line.figures.quantity, ((one.header.block or {}) | line.figures.values).get("price"))
        for one in statements
        for line in one.lines.values()
    }
