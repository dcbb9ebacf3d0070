"""Only matching/7 runs this: it ends an order's execution report once several blocks add up to it."""

from decimal import Decimal

from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.executions import list_reports, sum_reports
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.links import filter_orders, name_orders
from canonical.contracts.matching.engine.orders import is_fully_allocated, list_open, look_up_orders
from canonical.contracts.matching.engine.pairing import pair_sides
from canonical.contracts.matching.engine.same_trade import is_same_deal
from canonical.contracts.matching.engine.side import TradeSide
from canonical.message import Role


def retire_booked_reports(book: Book) -> None:
    """Look at the order of each changed side."""
    for side in book.list_touched() if book.has(Feature.ORDER_IN_BLOCKS) else ():
        if book.find(side.id) and not side.is_locked:  # an earlier turn may have removed it
            _retire_booked_report(book, side)


def _retire_booked_report(book: Book, side: TradeSide) -> None:
    """Take an order's only open report out of the matching, once several blocks add up to it.

    Blocks at different prices, or with the same fund, are trades of their own. The report is the block of
    none of them, so it would break the first, or stay open.
    """
    orders = filter_orders(side.links)
    cards = [one for one in look_up_orders(book, orders) if one.role == Role.INVESTOR]
    if len(cards) <= 1:
        return
    reported = (one for one in list_open(book, side, orders, Role.BROKER) if list_reports(one.headers))
    brokers = [one for one in reported if not is_fully_allocated(book, one)]
    if len(brokers) != 1 or brokers[0].was_agreed:
        return
    [broker] = brokers
    report, *others = (one for one in broker.headers if one.block)
    sides = (book.get(one.half) for one in cards)
    blocks = [
        one for one in sides if is_same_deal(one.terms, broker.terms) and _lacks_report(book, one, broker)
    ]
    if others or len(blocks) <= 1 or any(len(name_orders(one.links)) > 1 for one in blocks):
        return
    executed = report.block or {}
    booked = sum_reports([report.model_copy(update={"block": one.block}) for one in blocks])
    gap = abs(Decimal(executed["price"]) - Decimal(booked["price"])).scaleb(
        book.get_price_decimals(broker.terms)
    )
    if gap < 1 and all(executed[name] == booked[name] for name in ("quantity", "currency")):
        book.register.retire(report.source)
        book.restate(broker, [one for one in broker.statements if one.source != report.source])
        if not broker.headers:
            book.unpair(broker)
            book.remove(broker)
        pair_sides(book)


def _lacks_report(book: Book, investor: TradeSide, broker: TradeSide) -> bool:
    """Return whether an investor's block has no execution report but, at most, that of `broker`."""
    other = book.find(investor.counterpart)
    return investor.block is not None and (
        other in (None, broker) or not (other and list_reports(other.headers))
    )
