"""Warns of trades that are possible and unlikely. The warnings use only what the firm itself may read."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import date, timedelta
from decimal import Decimal
from statistics import median_low
from typing import Final

from canonical.amounts import plain
from canonical.message import Message, Role
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.base.master_data import MasterDataLookup
from node.pipeline.tables.base.summary import UploadedTrade
from node.reporting.breaks.base.values import format_value
from node.reporting.breaks.open_trades.signed_tariff import list_stated_departures
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.trades import IndexedTrade

RECENT_DAYS: Final = 30
RECENT_TRADES_MAX: Final = 5_000
PRICE_DEVIATION_MAX: Final = Decimal("0.2")
_COMPARED_MAX: Final = 9  # the latest trades in a security
_DEPARTURES_MAX: Final = 3  # funds of one trade
_SATURDAY: Final = 5

RecentTrades = Mapping[str, Sequence[IndexedTrade]]
"""The firm's own trades by ISIN, the latest first."""


def collect_trades(trades: Iterable[IndexedTrade], role: Role) -> RecentTrades:
    """Collect the trades that the firm has reported itself, and that are not cancelled."""
    found = defaultdict[str, list[IndexedTrade]](list)
    for trade in trades:
        if trade.isin and role in trade.senders and trade.status not in ("CANC", "CANA"):
            found[trade.isin].append(trade)
    return found


def find_duplicate(trade: UploadedTrade, recent: RecentTrades) -> Iterator[Finding]:
    """Warn if a new trade has the day, counterparty, security, side and quantity of one that was sent.

    The warning decides nothing: two numbers are two trades, as on a link. But the person who uploads may not
    know what the firm's systems have sent.
    """
    terms = trade.terms
    for one in recent.get(terms.instrument.isin or "", ()):
        is_alike = (one.trade_date, one.side, one.quantity) == (terms.trade_date, terms.side, trade.quantity)
        if is_alike and trade.counterparty in (one.broker, one.investor):
            yield Finding("possible_duplicate", values={"price": one.price and _shown(trade, one.price)})
            return


def describe_block(trade: UploadedTrade) -> tuple[object, ...]:
    """Return what `find_duplicate` compares."""
    terms = trade.terms
    return trade.counterparty, terms.instrument.isin, terms.side, terms.trade_date, trade.quantity


def find_warnings(
    trade: UploadedTrade, known: MasterDataLookup, recent: RecentTrades, today: date
) -> Iterator[Finding]:
    """Yield a warning for a fraction of a share, a day that is no business day, and an unusual price."""
    quantities = (trade.quantity, *(fund.quantity for fund in trade.funds))
    if fraction := next((one for one in quantities if one % 1), None):
        yield Finding("fraction", values={"quantity": fraction})
    calendar = known.find_calendar(trade.counterparty, trade.terms, trade.price.currency)
    for name in ("trade_date", "settlement_date"):
        day: date = getattr(trade.terms, name)
        is_known = calendar is not None and calendar.covers(day)
        if not calendar.is_open(day) if calendar and is_known else day.weekday() >= _SATURDAY:
            yield Finding(f"{name}_closed", values={"day": day})
    if trade.terms.trade_date > today + timedelta(days=1):  # another market's day may have begun
        yield Finding("future", values={"day": trade.terms.trade_date})
    latest = recent.get(trade.terms.instrument.isin or "", ())[:_COMPARED_MAX]
    yield from _compare_price(trade, [(one.price, one.currency or "") for one in latest if one.price])


def find_tariff_departures(view: StoreReader, messages: Iterable[Message]) -> Iterator[Finding]:
    """Warn of the first funds whose charges are not those of the signed tariff."""
    for compared in list_stated_departures(view, messages)[:_DEPARTURES_MAX]:
        field = "commission" if compared.field == "commission" else "net"
        stated, due = (
            format_value(field, f"{plain(money.amount)} {money.currency}")
            for money in (getattr(compared.stated, field), getattr(compared.due, field))
        )
        values = {"fund": compared.stated.account.code, "stated": stated, "due": due}
        yield Finding(f"off_tariff_{field}", values=values)


def _shown(trade: UploadedTrade, price: Decimal) -> Decimal:
    """Return a price as people write it: a bond's in percent."""
    return price.scaleb(2) if trade.is_bond else price


def _compare_price(trade: UploadedTrade, recent: Sequence[tuple[Decimal, str]]) -> Iterator[Finding]:
    price = trade.price
    comparable = [value for value, currency in recent if currency == price.currency]
    if comparable:
        usual = median_low(comparable)
        if abs(price.value - usual) > usual * PRICE_DEVIATION_MAX:
            yield Finding(
                "unusual_price", values={"price": _shown(trade, price.value), "usual": _shown(trade, usual)}
            )
    elif recent:
        yield Finding("unusual_currency", values={"currency": price.currency, "usual": recent[0][1]})
