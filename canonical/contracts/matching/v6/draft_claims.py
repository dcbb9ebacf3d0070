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


class _Evidence(NamedTuple):
    """The signs that a new statement is about a trade. Trades are ranked by these fields, in this order."""

    is_wanted: bool  # the counterparty's draft has all its lines
    is_first_for_funds: bool  # its author's draft states none of its funds yet
    has_close_link: bool  # it shares a link other than an order, which several trades may have
    has_agreed_lines: bool
    has_fund: bool
    has_new_price: bool  # a price of its author's draft, so it continues a correction
    has_link: bool
    has_agreed_price: bool
    has_fund_quantity: bool  # its only line has an agreed fund with that fund's quantity
    has_block_quantity: bool


def find_joined(book: Book, new: Statement, try_out: TryOut) -> DraftTarget | None:
    """Find the draft in a new statement's deal that has room for it. Raises RejectedError on a tie."""
    ranked = list[tuple[_Evidence, TradeSide]]()
    for trade in list_changing(book, new.header.terms):
        own = book.find_by_role(trade, new.source.author)
        if own and (evidence := _rank(book, own, new)):
            ranked.append((evidence, own))
    ranked.sort(key=lambda candidate: candidate[0], reverse=True)

    targets, best = list[DraftTarget](), None
    for evidence, own in ranked[:_TRIED_MAX]:
        # Once a draft has room, only those with equal evidence are its rivals.
        if targets and evidence != best:
            break
        if target := _find_target(book, own, new, try_out, is_wanted=evidence.is_wanted):
            targets.append(target)
            best = evidence
    if not targets:
        return None
    if _is_ambiguous(book, targets, new):
        text = "this message could correct the fund in several trades: add the reference of its block"
        raise reject("reference", new.source.reference, Rule.UNKNOWN_REFERENCE, text)
    return targets[0]


def _rank(book: Book, own: TradeSide, new: Statement) -> _Evidence | None:
    """Return the evidence that a statement is about a trade; None if there is too little."""
    names, pair = group_links(new.header.links), book.list_pair(own)
    if any(is_other_order(names, side.names) for side in pair):
        return None
    requests, parts = list_requests(book, own), collect_parts([new])
    draft = select_draft(requests, own.role)
    their_draft = select_current(select_draft(requests, COUNTERPARTY[own.role]))
    is_wanted = bool(parts) and parts <= collect_parts(list_stated(their_draft))

    has_withdrawn = any(list_withdrawn(request.change.messages) for request in draft)
    if not has_withdrawn:
        # The firm has left no gap, so it can only be following the counterparty.
        if not is_wanted:
            return None
        # Beside an equal new statement of the counterparty, this is a trade of its own.
        sent_as_new = (request for request in their_draft if not list_withdrawn(request.change.messages))
        if any(collect_parts(list_stated([request])) == parts for request in sent_as_new):
            return None

    shared = [kind for side in pair for kind in list_shared_kinds(names, side.names)]
    evidence = _collect_evidence(own, draft, new, parts, shared, is_wanted=is_wanted)
    return evidence if _is_sufficient(evidence, parts) else None


def _collect_evidence(
    own: TradeSide,
    draft: Sequence[Request],
    new: Statement,
    parts: Parts,
    shared: Sequence[str],
    *,
    is_wanted: bool,
) -> _Evidence:
    """Compare a statement and its parts with a side and its draft. shared: the kinds of common links."""
    agreed, restated = collect_parts(own.statements), collect_parts(list_stated(draft))
    accounts = {account for account, _, _ in parts}
    prices = {price for _, _, price in parts}
    funds = {(account, quantity) for account, quantity, _ in parts}
    block = new.header.block or {}
    return _Evidence(
        is_wanted=is_wanted,
        is_first_for_funds=accounts.isdisjoint(account for account, _, _ in restated),
        has_close_link=any(kind not in ORDER_LINKS for kind in shared),
        has_agreed_lines=bool(parts) and parts <= agreed,
        has_fund=not accounts.isdisjoint(own.accounts),
        has_new_price=any(price in prices for _, _, price in restated),
        has_link=bool(shared),
        has_agreed_price=any(price in prices for _, _, price in agreed),
        has_fund_quantity=len(parts) == 1 and any((fund, quantity) in funds for fund, quantity, _ in agreed),
        has_block_quantity=block.get("quantity", "") == own.get_figure("quantity"),
    )


def _is_sufficient(evidence: _Evidence, parts: Parts) -> bool:
    """Return whether a statement with some parts has enough in common with a trade to join its draft."""
    if evidence.is_wanted or evidence.has_link or evidence.has_fund:
        return True
    # A notice has no funds, so its quantity decides.
    if not parts:
        return evidence.has_block_quantity
    has_price = evidence.has_agreed_price or evidence.has_new_price
    # A single fund may be any share of the block.
    if len({account for account, _, _ in parts}) == 1:
        return has_price
    # Another trade may have the quantity or the price by chance, so a block of other funds needs both.
    return has_price and evidence.has_block_quantity


def _find_target(
    book: Book, own: TradeSide, new: Statement, try_out: TryOut, *, is_wanted: bool
) -> DraftTarget | None:
    """Find a statement's place in one side's draft: in a gap, or instead of an earlier message."""
    draft = [request.change for request in select_draft(list_requests(book, own), own.role)]
    left = try_out(own, draft).get(own.id)
    if _has_room(own, left, new, is_wanted=is_wanted):
        # Another trade that waits for the statement goes first, unless the counterparty asks for it here.
        if not is_wanted and _is_expected_elsewhere(book, own, new):
            return None
        return DraftTarget(own)

    # Without a gap, the statement can only correct a message that its author has not withdrawn.
    corrected = _find_corrected(book, left, new) if is_wanted else _find_consented(own, left, new)
    if not corrected or _is_expected_elsewhere(book, own, new):
        return None
    return DraftTarget(own, corrected)


def _is_ambiguous(book: Book, targets: Sequence[DraftTarget], new: Statement) -> bool:
    """Return whether it matters which of some equally likely drafts a statement joins."""
    # Equal trades and whole blocks are interchangeable, but one fund of different trades is not.
    distinct_trades = {frozenset(collect_parts(target.side.statements)) for target in targets}
    if len(distinct_trades) == 1 or len(new.lines) != 1:
        return False
    # Trades that the firm cancels as a whole keep nothing in which they differ.
    return not all(_is_all_cancelled(book, target.side) for target in targets)


def _is_all_cancelled(book: Book, side: TradeSide) -> bool:
    return any(one.change.cancels for one in select_draft(list_requests(book, side), side.role))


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
    raised = max(_get_reported(left) - _get_reported(agreed), Decimal(0))
    is_short = sum_funds(left) < sum_funds(agreed) + raised
    # Any other statement of several funds is a block of its own.
    if len(set(accounts)) != 1:
        return False
    # One fund takes the place of a withdrawn one, or of a part of one.
    if are_withdrawn or is_short:
        return True
    # The counterparty asks to add it to the others.
    return is_wanted and bool(lines_left)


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
