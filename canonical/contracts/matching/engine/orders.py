"""Makes one trade of the execution reports and the allocations that name the same orders.

An allocation may combine several orders, and an order may be allocated in several messages. Each report and
each allocation opens a side of its own at first. Unmerged, they would stay open beside the confirmed trade,
and a bust or an over-allocation would stop nothing.

One order in several allocations:

The open allocations of an order are merged if it has exactly one open report at their price, their terms are
equal, their funds differ, and each is smaller than the report. A confirmation may cite any of them. They are
merged even if together they exceed the report: with 900 executed, allocations of 600 and 400 are one break,
and neither fund is agreed.

Several orders in one block:

If an allocation or a confirmation names several orders, and each has an open report with one deal, settlement
date and currency, the block can be the reports' total and weighted average.

- Reports that give the booked quantity and price are combined, even if the trade is agreed already, or an
  order has a report for each fill.
- Reports that give less, or as much at another price, are combined so that the difference is a break.
- Reports that give more are combined if the booked price is the average of their different prices. The trade
  then waits for further allocations.
- Other reports that give more stay open beside the trade, since an order may be booked in part. Their bust is
  then no request.

The last three cases need an open trade, and exactly one report for each order. The same rules join a single
order's report to confirmations that came before their allocation, and to a trade that names a replaced order
by an earlier number and the broker's (37). A correction of one report changes the total and the average.
Unconfirmed reports separate again once the allocation no longer names their orders. After a confirmation, the
bust of one order cancels the whole block, whose average no longer holds; an agreed block needs the asset
manager's consent for that. The other orders' reports are kept.

An allocation that names no order, as in most files, is compared with the total of all unpaired reports of its
deal. Up to 14 are combined if they give the quantity and price of exactly one such allocation, and they
separate again if the quantity no longer fits before the trade is confirmed. No selection of reports is tried,
since several could add up by chance. So two such blocks in one deal need order numbers, or the broker's
confirmations.
"""

from collections.abc import Iterable, Sequence
from decimal import Decimal
from itertools import product
from typing import NamedTuple

from canonical.amounts import plain, total
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.executions import list_reports, settle_alike, sum_reports
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.line_sets import Allocation, list_near
from canonical.contracts.matching.engine.links import ORDER_LINKS, contradict, filter_orders, name_orders
from canonical.contracts.matching.engine.order_totals import find_share
from canonical.contracts.matching.engine.pairing import collect_quantities, pair_sides
from canonical.contracts.matching.engine.parts import sum_funds
from canonical.contracts.matching.engine.same_trade import is_same_deal
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_funds import (
    absorb_side,
    drop_running_totals,
    merge_sides,
    sends_singly,
)
from canonical.contracts.matching.engine.statement import Statement
from canonical.contracts.matching.engine.storage import (
    NEAR_MAX,
    Card,
    Header,
    Standing,
    Values,
    economics_keys,
    group_links,
    link_key,
    reports_key,
)
from canonical.identifiers import ORDERS_MAX, LinkKind
from canonical.message import Role
from canonical.trade import Terms


def merge_by_order(book: Book) -> None:
    """Apply each step of the matching version to the changed sides."""
    if book.has(Feature.COMBINED_ORDERS):
        for side in dict.fromkeys(one for each in book.list_touched() for one in book.list_pair(each)):
            _separate_reports(book, side)
    for feature, step in (
        (Feature.COMBINED_ORDERS, _combine_reports),
        (Feature.UNNAMED_ORDERS, _combine_unnamed_reports),
        (Feature.ORDER_TOTALS, _complete_unnamed_block),
        (Feature.COMBINED_ORDERS, _set_report_aside),
        (Feature.SPLIT_ORDER, _merge_allocations),
        (Feature.SPLIT_ORDER, _merge_late_allocations),
        (Feature.LINES, _join_confirmed_block),
    ):
        for side in book.list_touched() if book.has(feature) else ():
            if book.find(side.id) and not side.is_locked:  # an earlier step may have removed it
                step(book, side)


def _separate_reports(book: Book, side: TradeSide) -> None:
    """Give unconfirmed reports their own sides again, once their allocation no longer names their orders."""
    is_unconfirmed = len(list_reports(side.headers)) == len(side.headers) > 1 and not side.is_locked
    if not is_unconfirmed or not side.content.is_combined:
        return
    other = book.find(side.counterpart)
    named = set(filter_orders(other.links)) if other else set[str]()
    if other and not named and book.has(Feature.UNNAMED_ORDERS):
        return  # they are paired by their total, and separate when that differs
    leaving = [one for one in side.statements if named.isdisjoint(one.stated.links)]
    if leaving and not (side.was_agreed and len(leaving) == len(side.statements)):  # it keeps its pair
        for statement in leaving[1:] if len(leaving) == len(side.statements) else leaving:
            book.split_off(side, statement)
        pair_sides(book)


def _combine_reports(book: Book, side: TradeSide) -> None:
    """Give a trade the reports of all the orders that it names. A new report also looks for agreed trades.

    The investor's number of an order changes when it is replaced, so the broker's numbers are tried too.
    """
    trades = [side]
    if is_only_reported(side):
        near = (book.get(card.half) for card in look_up_orders(book, side.links))
        trades = [one for one in near if any(each.funds for each in one.headers)]
    for trade, kind in product(trades, ORDER_LINKS):
        if book.find(trade.id) and (sides := _find_reported(book, trade, kind)):
            investor = book.find_by_role(trade, Role.INVESTOR)
            _join_reports(book, sides)
            _add_earlier_numbers(book, sides[0], investor)
            pair_sides(book)


def _combine_unnamed_reports(book: Book, side: TradeSide) -> None:
    """Combine all unpaired reports of a deal, if they equal one unpaired block that names no order.

    An asset manager's file seldom has order numbers. Quantity and average must both fit, and no selection of
    the reports is tried, since several could add up by chance.
    """
    if side.role is Role.INVESTOR and filter_orders(side.links):
        return
    alone = _list_alone(book, [reports_key(book.relationship, side.terms)], Role.BROKER)
    if not 1 < len(alone) <= ORDERS_MAX:
        return
    sides = [one for one in map(book.get, alone) if is_only_reported(one)]
    reports = [each.stated for one in sides for each in one.statements]
    if len(sides) <= 1 or not settle_alike(*reports):
        return
    executed = sum_reports(reports)
    keys = economics_keys(book.relationship, side.terms, executed["quantity"])
    blocks = [
        one
        for one in map(book.get, _list_alone(book, keys, Role.INVESTOR))
        if one.block and not one.was_agreed and book.fits_average(sides[0].terms, executed, one.block)
    ]
    if len(blocks) == 1 and blocks[0].names.keys() == {LinkKind.INVESTOR_BLOCK}:
        _join_reports(book, sides)
        pair_sides(book)


def _complete_unnamed_block(book: Book, side: TradeSide) -> None:
    """Add all unpaired reports of a deal to a reopened trade that names no order, if they complete its block.

    Such a trade keeps its pair, so the new report of an order that was busted would not find it otherwise.
    """
    if side.counterpart is not None and not side.was_agreed:
        return
    cards = book.look_up([reports_key(book.relationship, side.terms)])
    alone = [card.half for card in cards if card.standing == Standing.ALONE]
    if not 0 < len(alone) < ORDERS_MAX:
        return
    paired = (book.get(card.half) for card in cards if card.standing == Standing.PAIRED)
    for broker in paired:
        if not broker.was_agreed:
            continue
        investor = book.find(broker.counterpart)
        loose = list(filter(is_only_reported, map(book.get, alone)))
        if _is_completed_by(book, broker, investor, loose):
            _join_reports(book, [broker, *loose])
            return


def _is_completed_by(
    book: Book, broker: TradeSide, investor: TradeSide | None, loose: Sequence[TradeSide]
) -> bool:
    """Return whether a trade's reports and some unpaired ones give the allocated quantity and price."""
    reports = [statement.stated for side in (broker, *loose) for statement in side.statements]
    if investor is None or investor.block is None:
        return False
    # Order numbers, or a share, say already which reports are the trade's.
    if filter_orders(investor.links) or find_share(broker):
        return False
    executed = sum_reports(reports)
    if not loose or executed["quantity"] != investor.block["quantity"]:
        return False
    return settle_alike(*reports) and book.fits_average(broker.terms, executed, investor.block)


def _list_alone(book: Book, keys: Iterable[str], role: Role) -> list[str]:
    """List the ids of a party's sides under some index keys that have neither counterpart nor candidates."""
    return [one.half for one in book.look_up(keys) if (one.role, one.standing) == (role, Standing.ALONE)]


def _join_reports(book: Book, sides: Sequence[TradeSide]) -> None:
    """Move the reports of some sides to the first, whose block is then their total."""
    sides[0].content.is_combined = True
    for one in sides[1:]:
        book.unpair(one)
        absorb_side(book, sides[0], one)


class _BookedTrade(NamedTuple):
    """A trade that looks for its reports. booking: the one of its sides whose order numbers count."""

    broker: TradeSide | None
    investor: TradeSide | None
    booking: TradeSide


def _find_reported(book: Book, side: TradeSide, kind: LinkKind) -> list[TradeSide]:
    """Find the broker's sides that make up a trade, by one kind of order number; the trade's own first."""
    if (trade := _find_uncovered(book, side)) is None:
        return []
    broker, investor, booking = trade
    orders, near = _look_up_reports(book, trade, kind)
    if not near:
        return []

    # A report that is paired with another block stays there.
    allocations = _list_equal_allocations(book, investor, orders) if investor else []
    loose = [
        other for other in near if other.counterpart is None or book.get(other.counterpart) in allocations
    ]
    sides = [broker, *loose] if broker else loose
    reports = _list_stated_reports(sides)
    booked = _read_booked(booking, allocations)
    if not loose or booked is None or not _may_take_reports(trade, reports):
        return []
    needs_equal = _needs_equal_reports(trade, reports)
    if not _belong_together(book, booking.terms, orders, reports, booked, needs_equal=needs_equal):
        return []
    return sides


def _find_uncovered(book: Book, side: TradeSide) -> _BookedTrade | None:
    """Return a side's trade, unless it has all its reports already, or a share of one."""
    broker, investor = book.find_by_role(side, Role.BROKER), book.find_by_role(side, Role.INVESTOR)
    # The allocation says which orders are booked. If it names none, the confirmations do.
    booking = investor if investor and filter_orders(investor.links) else broker
    if booking is None or _is_covered(book, investor) or find_share(broker):
        return None
    return _BookedTrade(broker, investor, booking)


def _look_up_reports(book: Book, trade: _BookedTrade, kind: LinkKind) -> tuple[list[str], list[TradeSide]]:
    """Return a trade's order numbers of one kind, and the other open sides that only report those."""
    links = [link for header in trade.booking.headers if header.funds for link in header.links]
    orders = sorted({link for link in links if link.startswith(kind)})
    near = list(filter(is_only_reported, list_open(book, trade.booking, orders, Role.BROKER)))
    # Some orders have no number of this kind, so their reports would be missed.
    if len(orders) < len(name_orders(links)):
        return orders, []
    return orders, [side for side in near if side is not trade.broker]


def _list_stated_reports(sides: Iterable[TradeSide]) -> list[Header]:
    """List the execution reports of some sides as they came, before any were added up."""
    reports = list[Header]()
    for side in sides:
        reports += list_reports([statement.stated for statement in side.statements])
    return reports


def _may_take_reports(trade: _BookedTrade, reports: Sequence[Header]) -> bool:
    """Return whether the terms and order numbers of some reports let them join a trade."""
    broker, investor, booking = trade
    if not settle_alike(*reports):
        return False
    # Only the broker's numbers must fit, because the investor's changes when an order is replaced.
    numbers = group_links(link for report in reports for link in filter_orders(report.links))
    by_broker = {kind: values for kind, values in numbers.items() if kind == LinkKind.BROKER_ORDER}
    if any(contradict(by_broker, side.names) for side in (broker, investor) if side):
        return False
    # Another settlement date would break an agreed trade.
    if booking.is_locked and booking.terms.settlement_date != reports[0].terms.settlement_date:
        return False
    # One report and one allocation are left to `pairing`, unless their numbers keep them apart there.
    if broker is None and len(reports) == 1:
        return contradict(numbers, booking.names)
    return True


def _needs_equal_reports(trade: _BookedTrade, reports: Sequence[Header]) -> bool:
    """Return whether reports join a trade only if they give its quantity and price."""
    # Reports that may be other slices must not make a break of what was agreed.
    if trade.booking.is_locked or trade.booking.was_agreed:
        return True
    # An allocation report beside one execution report may be a further block of the order.
    return bool(len(reports) == 1 and trade.broker and trade.broker.block)


def _set_report_aside(book: Book, side: TradeSide) -> None:
    """Separate one order's report from a confirmed block that takes only a part of several orders.

    That report alone is not the block, and would be a false break. The price must lie among the reports'.
    """
    broker, investor = book.find_by_role(side, Role.BROKER), book.find_by_role(side, Role.INVESTOR)
    if not (broker and investor and investor.block):
        return
    if len(orders := name_orders(investor.links)) <= 1:
        return
    # A report that was agreed with the block, or combined for it, belongs to it.
    own = list_reports(broker.headers)
    if len(own) != 1 or broker.was_agreed or broker.content.is_combined:
        return
    # Until the broker confirms funds, the report is its word on the block.
    if not broker.lines:
        return

    reports = list(own)
    for other in list_open(book, broker, orders, Role.BROKER):
        if is_only_reported(other) and other.counterpart is None:
            reports += (statement.stated for statement in other.statements)
    if _is_booked_in_part(orders, reports, investor.block):
        report = next(statement for statement in broker.statements if statement.source == own[0].source)
        book.split_off(broker, report)


def _is_booked_in_part(orders: Iterable[str], reports: Sequence[Header], block: Values) -> bool:
    """Return whether each order has a report, and a part of what they report could give a block."""
    if not all(any(order in report.links for report in reports) for order in orders):
        return False
    if Decimal(sum_reports(reports)["quantity"]) <= Decimal(block["quantity"]):
        return False
    prices = [Decimal(report.block["price"]) for report in reports if report.block]
    return min(prices) <= Decimal(block["price"]) <= max(prices)


def _add_earlier_numbers(book: Book, broker: TradeSide, investor: TradeSide | None) -> None:
    """Add the investor's order numbers to the broker's first report, so that the sides do not contradict.

    Order O1 was replaced by O2, which the report names. The allocation still names O1, so the report gets O1
    too.
    """
    missing = [one for one in name_orders(investor.links) if one not in broker.links] if investor else []
    if missing:
        report = list_reports(broker.headers)[0].source

        def rename(one: Statement) -> Statement:
            stated = one.stated.model_copy(update={"links": (*missing, *one.stated.links)})
            return Statement(stated, one.stated_lines, one.adjustments, one.settlement)

        book.restate(broker, [rename(one) if one.source == report else one for one in broker.statements])


def _belong_together(
    book: Book,
    terms: Terms,
    orders: Sequence[str],
    reports: Sequence[Header],
    booked: Values,
    *,
    needs_equal: bool,
) -> bool:
    """Return whether some reports are those of a booked block. Each order that it names must have one.

    | the reports                                           | are its block                                 |
    |-------------------------------------------------------|-----------------------------------------------|
    | give its quantity and price                           | yes                                           |
    | differ, with `needs_equal` or several for an order    | no: they may be other slices                  |
    | give its price, and only single funds are confirmed   | yes                                           |
    | give less, or as much at another price                | yes, so that the difference is a break        |
    | give more, and it has the average of their prices     | yes: further allocations must take the rest   |
    | give more otherwise                                   | no: an order may be booked in part            |
    """
    counts = {sum(order in one.links for one in reports) for order in orders}
    executed = sum_reports(reports)
    has_price = book.fits_average(terms, executed, booked)
    if 0 in counts:
        return False
    if has_price and executed["quantity"] == booked.get("quantity"):
        return True
    if counts != {1} or needs_equal:
        return False
    if "quantity" not in booked:
        return has_price
    if Decimal(executed["quantity"]) > Decimal(booked["quantity"]):
        return has_price and len({one.block["price"] for one in reports if one.block}) > 1
    return len(orders) < ORDERS_MAX  # otherwise the message may have named further orders


def _read_booked(booking: TradeSide, allocations: Sequence[TradeSide]) -> Values | None:
    """Return the block that is booked; only a price if single confirmations are all there is."""
    if blocks := [one.block for one in allocations if one.block]:
        return blocks[0] | {"quantity": plain(total(Decimal(one["quantity"]) for one in blocks))}
    if block := next((one.block for one in reversed(booking.headers) if one.block and one.funds), None):
        return block
    line = booking.lines[0].figures.values if booking.lines else {}
    return {name: one for name, one in line.items() if name != "quantity"} if "price" in line else None


def _list_equal_allocations(book: Book, investor: TradeSide, orders: Sequence[str]) -> list[TradeSide]:
    """List an investor's side, and its other open ones that book the same orders alike, for other funds."""
    others = [
        one
        for one in (list_open(book, investor, orders, Role.INVESTOR) if not investor.is_locked else ())
        if one is not investor
        and one.get_figure("price") == investor.get_figure("price")
        and name_orders(one.links) == name_orders(investor.links)
        and not _is_covered(book, one)
    ]
    return [investor, *others] if others and make_one_block([investor, *others]) else [investor]


def _is_covered(book: Book, investor: TradeSide | None) -> bool:
    """Return whether an allocation is paired with reports of all its orders and its quantity."""
    broker = book.find(investor.counterpart) if investor else None
    if investor is None or broker is None or not list_reports(broker.headers):
        return False
    has_orders = set(name_orders(investor.links)) <= set(broker.links) or not filter_orders(broker.links)
    return has_orders and broker.get_figure("quantity") == investor.get_figure("quantity")


def _merge_allocations(book: Book, side: TradeSide) -> None:
    """Merge the allocations that each book a part of the only open report of their order at their price.

    They merge even if together they exceed the report, so that none of them is agreed.
    """
    orders = filter_orders(side.links)
    if side.block is None or len(allocations := list_open(book, side, orders, Role.INVESTOR)) <= 1:
        return
    reported = (one for one in list_open(book, side, orders, Role.BROKER) if list_reports(one.headers))
    brokers = [one for one in reported if _has_price(book, one, side) and not is_fully_allocated(book, one)]
    if len(brokers) != 1 or find_share(brokers[0]):
        return
    [broker] = brokers
    pieces = [
        one
        for one in allocations
        if one.counterpart in (None, broker.id)
        and not set(filter_orders(one.links)).isdisjoint(broker.links)
        and _has_price(book, broker, one)
    ]
    quantity = Decimal(broker.get_figure("quantity") or 0)
    if len(pieces) > 1 and all(sum_funds(one) < quantity for one in pieces) and make_one_block(pieces):
        merge_sides(book, broker, *pieces)


def _merge_late_allocations(book: Book, new: TradeSide) -> None:
    """Merge the allocations that together have the funds of a block which the investor has affirmed already.

    They become the new side, which `Reporter.report_late_figures` then compares with the agreed trade.
    """
    is_new_allocation = new.role is Role.INVESTOR and not new.stored.statements
    if not is_new_allocation:
        return
    orders = filter_orders(new.links)
    alone = (side for side in list_open(book, new, orders, Role.INVESTOR) if side.counterpart is None)
    pieces = [side for side in alone if side.get_figure("price") == new.get_figure("price")]
    if len(pieces) <= 1 or new not in pieces:
        return
    # One of them was a trade of its own, or fits open blocks of the broker.
    if any(piece.was_agreed or piece.candidates for piece in pieces):
        return
    if not _make_affirmed_block(book, pieces, orders):
        return

    for piece in pieces:
        if piece is not new:
            absorb_side(book, new, piece)
    book.set_quantity(new, sum_funds(new))


def _make_affirmed_block(book: Book, allocations: Sequence[TradeSide], orders: Sequence[str]) -> bool:
    """Return whether some allocations have exactly the funds of a block that affirmation alone has agreed."""
    funds = {fund for allocation in allocations for fund in collect_quantities(allocation)}
    cards = look_up_orders(book, orders)
    if not make_one_block(allocations):
        return False
    agreed = (
        book.get(card.half) for card in cards if (card.role, card.standing) == (Role.BROKER, Standing.AGREED)
    )
    return any(broker.counterpart is None and collect_quantities(broker).keys() == funds for broker in agreed)


def _join_confirmed_block(book: Book, side: TradeSide) -> None:
    """Join an allocated report and the confirmations of its lines, which name only the broker's own block."""
    is_loose = side.role is Role.BROKER and _is_loose_block(book, side)
    for one in list_near(book, side, Role.INVESTOR) if is_loose else (side,):
        reported, investor = (book.find_by_role(one, role) for role in (Role.BROKER, Role.INVESTOR))
        if reported is None or investor is None or not is_only_reported(reported):
            continue
        for block in (side,) if is_loose else list_near(book, investor, Role.BROKER):
            if books_report(book, block, reported) and Allocation(book, investor).rate(block):
                absorb_side(book, reported, block)
                drop_running_totals(book, reported)
                return


def _is_loose_block(book: Book, side: TradeSide) -> bool:
    """Return whether a broker's unpaired block is the total of single confirmations, and names no order."""
    if side.counterpart is not None or side.block is None or filter_orders(side.links):
        return False
    return sends_singly(book, side) and not side.was_agreed


def books_report(book: Book, block: TradeSide, reported: TradeSide) -> bool:
    """Return whether a loose block has the terms, quantity and price of a side with only reports."""
    return (
        _is_loose_block(book, block)
        and is_only_reported(reported)
        and not contradict(reported.given_names, block.given_names)
        and settle_alike(*reported.headers, *block.headers)
        and block.get_figure("quantity") == reported.get_figure("quantity")
        and _has_price(book, reported, block)
    )


def is_fully_allocated(book: Book, broker: TradeSide) -> bool:
    """Return whether a side's reports are paired with an allocation of all their orders and quantity."""
    return broker.counterpart is not None and _is_covered(book, book.get(broker.counterpart))


def _has_price(book: Book, broker: TradeSide, side: TradeSide) -> bool:
    return bool(broker.block and side.block and book.fits_average(broker.terms, broker.block, side.block))


def make_one_block(allocations: Sequence[TradeSide]) -> bool:
    """Return whether some allocations have one price, equal terms and different funds."""
    unformatted = {"order_format": None}  # each fund may have its own
    if len({(one.get_figure("price"), one.terms.model_copy(update=unformatted)) for one in allocations}) > 1:
        return False
    accounts = [account for one in allocations for account in sorted(one.accounts)]
    return len(set(accounts)) == len(accounts)


def is_only_reported(side: TradeSide) -> bool:
    """Return whether a side has nothing but whole execution reports, and was never agreed."""
    if len(list_reports(side.headers)) < len(side.headers) or side.is_locked or side.was_agreed:
        return False
    return find_share(side) is None


def look_up_orders(book: Book, links: Iterable[str]) -> list[Card]:
    """List the sides that name one of the orders among some links."""
    return book.look_up((link_key(book.relationship, one) for one in filter_orders(links)), NEAR_MAX)


def list_open(book: Book, side: TradeSide, orders: Iterable[str], role: Role) -> list[TradeSide]:
    """List a party's open sides with the deal of `side` and one of some orders, oldest first."""
    cards = (
        one for one in look_up_orders(book, orders) if one.role == role and one.standing != Standing.AGREED
    )
    found = (book.get(one.half) for one in cards)
    same = (one for one in found if is_same_deal(one.terms, side.terms))
    return sorted(same, key=lambda one: (one.stored.opened, one.id))
