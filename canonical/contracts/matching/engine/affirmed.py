"""Single confirmations that the investor affirms without an allocation are a trade of their own (`LINES`).

Their total is the block. Nothing says whether more funds or an allocation will follow, so such a trade can
grow: by a revision that only adds what both parties have stated or affirmed. Its funds keep their figures,
and so their instructions.

The trade arises once all of a side's single confirmations at one price and settlement date are affirmed. Each
price is a trade of its own, so that the node's position rule sees a correction that was sent as new. The
trade grows when a further fund at that price is affirmed, or when a later allocation has its lines and the
rest matches. Allocations or a notice that only repeat it join without a revision. Allocations of single funds
join an affirmed block once together they have exactly its lines.
"""

from collections.abc import Iterator
from datetime import date

from canonical.amounts import plain
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.comparison import compare_trade
from canonical.contracts.matching.engine.context import Context
from canonical.contracts.matching.engine.effects import Effects
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.lifecycle import Event, Phase
from canonical.contracts.matching.engine.line_index import collect_prices
from canonical.contracts.matching.engine.line_sets import (
    Allocation,
    get_age,
    list_affirmed,
    list_near,
)
from canonical.contracts.matching.engine.links import contradict
from canonical.contracts.matching.engine.pairing import Rank, rank_pair
from canonical.contracts.matching.engine.parts import derive_parts, flatten, sum_funds
from canonical.contracts.matching.engine.revisions import preserve_revision
from canonical.contracts.matching.engine.running_totals import (
    is_reported_whole,
    join_allocation,
    list_affirmed_blocks,
    update_total,
)
from canonical.contracts.matching.engine.same_trade import is_same_deal
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_funds import absorb_side, allocates_singly, get_price
from canonical.contracts.matching.engine.statement import Statement
from canonical.contracts.matching.engine.storage import Standing
from canonical.contracts.matching.engine.trade import Trade, read_trade
from canonical.contracts.matching.engine.trust_bank import include_trust_bank
from canonical.message import Role
from canonical.result import TradeStatus


def join_affirmed(book: Book, context: Context, effects: Effects) -> None:
    """Make trades of the changed sides' affirmed confirmations, and add open trades to agreed ones."""
    if not book.has(Feature.LINES):
        return
    for side in book.list_touched():
        _regroup(book, side)
    for side in book.list_touched():
        if (
            book.find(side.id) is None
            or side.is_locked
            or any(one.was_agreed for one in book.list_pair(side))
        ):
            continue
        broker, investor = (book.find_by_role(side, role) for role in (Role.BROKER, Role.INVESTOR))
        for agreed in _iter_agreed(book, broker, investor):
            if _matches_together(book, context, agreed, broker, investor):
                _extend(book, context, effects, agreed, broker, investor)
                break
            # The allocation differs from what was affirmed before it. It stays open, and holds up no fund.
            if _completes(book, agreed, broker, investor) and _matches_together(
                book, context, agreed, broker, None
            ):
                _extend(book, context, effects, agreed, broker, None)
                break


def find_affirmed_lines(book: Book, investor: TradeSide) -> TradeSide | None:
    """Find the oldest trade that is agreed by affirmation alone, and has exactly an allocation's lines."""
    if not book.has(Feature.LINES):
        return None
    cards = (one for one in book.list_neighbours(investor) if not contradict(investor.names, one.names))
    blocks = (
        book.get(one.half) for one in cards if (one.role, one.standing) == (Role.BROKER, Standing.AGREED)
    )
    sides = [one for one in blocks if one.counterpart is None and is_same_deal(one.terms, investor.terms)]
    if not (sides := sides + list_affirmed(book, investor)):
        return None
    allocation = Allocation(book, investor)
    best = max(sorted(sides, key=get_age), key=allocation.rate)
    return best if allocation.rate(best) else None


def _regroup(book: Book, side: TradeSide) -> None:
    if _is_only_confirmed(side) and side.responses and not (side.is_locked or side.was_agreed):
        _separate_prices(book, side)
    elif side.is_running_total:
        join_allocation(book, side)  # a better pair may have taken its allocation
    elif side.role is Role.INVESTOR and not side.stored.statements and book.find(side.id):
        _leave_other_block(book, side)
        if side.counterpart is None:
            _merge_allocations(book, side)


def _is_only_confirmed(side: TradeSide) -> bool:
    return side.role is Role.BROKER and side.block is None and side.counterpart is None


def _separate_prices(book: Book, side: TradeSide) -> None:
    """Give the confirmations of each price and settlement date a side of their own, once they are affirmed.

    As one trade, a correction that is sent as new would add to the old figures, unseen by the position rule.
    """
    groups: dict[tuple[date, tuple[str, ...]], list[Statement]] = {}
    for one in side.statements:
        groups.setdefault(_describe_slice(one), []).append(one)
    for statements in reversed(groups.values()):
        parts = flatten(derive_parts(statements, side.responses))
        if len(statements) < len(side.statements) and all(part.is_affirmed for part in parts):
            book.split_off(side, *statements)


def _completes(book: Book, agreed: TradeSide, broker: TradeSide | None, investor: TradeSide | None) -> bool:
    """Return whether further confirmations give an agreed trade exactly the lines of an allocation.

    F1 300 is confirmed and affirmed, and the investor allocates F1 300 and F2 400. A confirmation of F2 400
    completes the trade, if it is of the same slice.
    """
    if broker is None or investor is None or not broker.lines or not _is_one_slice(agreed, broker):
        return False
    allocation = Allocation(book, investor)
    return allocation.read_keys((*agreed.lines, *broker.lines)) == allocation.needed


def _is_one_slice(*sides: TradeSide) -> bool:
    return len({_describe_slice(one) for side in sides for one in side.statements if one.lines}) == 1


def _describe_slice(statement: Statement) -> tuple[date, tuple[str, ...]]:
    return statement.header.terms.settlement_date, tuple(collect_prices(statement.lines.values()))


def _iter_agreed(book: Book, broker: TradeSide | None, investor: TradeSide | None) -> Iterator[TradeSide]:
    """Yield the affirmed trades whose lines an open one allocates, or to which it adds affirmed funds."""
    side = investor or broker
    if side is None:
        return
    for agreed in _list_growing(book, side, broker):
        if agreed.phase is not Phase.AGREED or (broker and not agreed.accounts.isdisjoint(broker.accounts)):
            continue
        if investor is None:
            if _is_one_slice(agreed, side):
                yield agreed
        # A trade has the id of its earlier side, and an agreed one must keep it.
        elif get_age(agreed) < get_age(investor) and Allocation(book, investor).has(agreed.lines):
            yield agreed


def _list_growing(book: Book, side: TradeSide, broker: TradeSide | None) -> list[TradeSide]:
    """List the affirmed trades that an open one may extend. side: the investor's, else the broker's."""
    if side is broker and not ((side.is_running_total or _is_only_confirmed(side)) and side.responses):
        return []
    found = [] if side.is_running_total else list_affirmed(book, side)
    if broker is None or broker.is_running_total or is_reported_whole(broker):
        found += (one for one in list_affirmed_blocks(book, side) if one.is_running_total)
    return found


def _leave_other_block(book: Book, new: TradeSide) -> None:
    """Unpair a new allocation from other blocks of its order, if an affirmed trade has exactly its lines.

    An order has the affirmed confirmation F1 300, and the open one F2 400. An allocation of F1 300, which the
    order number has paired with the open one, leaves that for the affirmed trade.
    """
    other = book.find(new.counterpart)
    if other is None and not new.candidates:
        return
    if (other and not other.lines) or find_affirmed_lines(book, new) is None:
        return
    if other and (rank_pair(new, other) is Rank.BLOCK or Allocation(book, new).needs_any(other.lines)):
        return
    book.unpair(new)
    new.candidates = ()
    for one in book.list_touched():
        one.candidates = tuple(name for name in one.candidates if name != new.id)


def _merge_allocations(book: Book, new: TradeSide) -> None:
    """Add to a new allocation the unpaired ones with which it has exactly the lines of an affirmed trade."""
    blocks = list_affirmed_blocks(book, new) if allocates_singly(new.headers) else []
    for agreed in (*list_affirmed(book, new), *blocks):
        left, pieces = agreed.lines, list[TradeSide]()
        for one in dict.fromkeys((new, *list_near(book, agreed, Role.INVESTOR))):
            is_free = one.counterpart is None and not one.was_agreed and get_price(one) == get_price(new)
            if is_free and (allocation := Allocation(book, one)).parts.keys() <= allocation.read_keys(left):
                left = [line for line in left if not allocation.has([line])]
                pieces.append(one)
        if not left and new in pieces:
            for one in pieces[1:]:
                absorb_side(book, new, one)
            if pieces[1:]:
                book.set_quantity(new, sum_funds(new))
            return


def _matches_together(
    book: Book, context: Context, agreed: TradeSide, broker: TradeSide | None, investor: TradeSide | None
) -> bool:
    """Return whether the extended trade would be agreed, or only await the trust bank. Nothing changes."""
    trial = TradeSide(book.state, agreed.stored, Phase.AMENDING)
    trial.content.was_agreed = True
    trial.content.responses = agreed.responses + (broker.responses if broker else ())
    trial.set_statements(agreed.statements + (broker.statements if broker else ()))
    if agreed.is_running_total:
        trial.content.summed_quantity = plain(sum_funds(trial)) if trial.is_running_total else None
        trial.set_statements(trial.statements)
    trade = Trade(book, context, *filter(None, (trial, investor)))
    found = include_trust_bank(trade, compare_trade(trade))
    return found.status is TradeStatus.MATCH_AGREED or found.waiting is not None


def _extend(
    book: Book,
    context: Context,
    effects: Effects,
    agreed: TradeSide,
    broker: TradeSide | None,
    investor: TradeSide | None,
) -> None:
    """Move an open trade's sides to an agreed one. The broker's further messages make it a revision."""
    if broker is not None:
        preserve_revision(read_trade(book, context, agreed))
        book.advance(agreed, Event.WITHDRAW)  # the further confirmations are the request,
        book.advance(agreed, Event.CONSENT)  # and the investor's affirmations or figures are the consent
        effects.amendments[agreed.id] = broker.accounts
        agreed.content.was_agreed = True
        book.unpair(broker)
        was_total = agreed.is_running_total
        absorb_side(book, agreed, broker)
        if was_total:
            update_total(book, agreed)
    if investor is not None:
        investor.phase, investor.content.was_agreed = agreed.phase, agreed.content.was_agreed
        book.pair(agreed, investor)
