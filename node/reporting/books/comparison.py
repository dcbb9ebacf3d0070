"""Compare a firm's booked rows of one block with its trades. Pure.

Books and trades share no key: a firm may book by fill, or under numbers of its own. So both sides are added
up for each fund. Quantities must be equal. An amount may differ by two minor units for each row, because each
fill is rounded by itself, plus the tolerance within which the two firms have agreed to match.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from datetime import date
from decimal import Decimal
from typing import Final, NamedTuple

from canonical.amounts import plain, total
from canonical.currencies import MINOR_UNITS
from node.pipeline.tables.book_rows import BookRow
from node.reporting.breaks.book_models import BookDifferenceKind as Kind
from node.reporting.breaks.book_models import TradeLineState

ROUNDING_UNITS: Final = 2
PRICE_ROUNDING_MAX: Final = Decimal("0.00005")  # of the price
_PRICE_DECIMALS_MIN: Final = 2
_PARTS_OF_NET: Final = ("gross", "commission", "consumption_tax", "fees", "accrued")
_ZERO: Final = Decimal(0)


class TradedShare(NamedTuple):
    """A fund's share of a trade. since: its first message, in microseconds. tolerance: of its net amount."""

    row: BookRow
    trade: str
    state: TradeLineState
    since: int = 0
    tolerance: Decimal = _ZERO


class FundMismatch(NamedTuple):
    """The first difference of a fund, with the value of each side."""

    kind: Kind
    field: str
    in_books: str
    in_trades: str


def compare_block(
    rows: Sequence[BookRow], lines: Sequence[TradedShare], *, is_complete: bool
) -> dict[str, FundMismatch]:
    """Return the differences by fund. Books that name no funds are compared as a whole, under "".

    is_complete: every row was read. Otherwise an unread row may hold what the books seem to lack.
    """
    has_funds = all(one.fund for one in rows)
    booked, traded = defaultdict[str, list[BookRow]](list), defaultdict[str, list[TradedShare]](list)
    for row in rows:
        booked[row.fund if has_funds else ""].append(row)
    for line in (one for one in lines if one.state is not TradeLineState.OPEN):
        traded[line.row.fund if has_funds else ""].append(line)
    return {
        fund: found
        for fund in sorted({*booked, *traded})
        if (found := _compare_fund(booked[fund], traded[fund], is_complete=is_complete))
    }


def _compare_fund(
    rows: Sequence[BookRow], lines: Sequence[TradedShare], *, is_complete: bool
) -> FundMismatch | None:
    ours = [one.row for one in lines]
    booked, traded = (total(one.quantity for one in side) for side in (rows, ours))
    if booked < traded and not is_complete:
        return None
    if any(one.state is TradeLineState.UNCANCELLED for one in lines):  # even if the sums happen to be equal
        return _compare_outdated(rows, lines)
    if booked != traded:
        kind = Kind.QUANTITY if rows and ours else Kind.NOT_AGREED if rows else Kind.NOT_BOOKED
        return FundMismatch(kind, "quantity", plain(booked), plain(traded))
    tolerance = total(one.tolerance for one in lines)
    return next(_compare_terms(rows, ours), None) or next(_compare_money(rows, ours, tolerance), None)


def _compare_outdated(rows: Sequence[BookRow], lines: Sequence[TradedShare]) -> FundMismatch:
    """Compare the books with what can settle now. A held replacement cannot settle beside the old one."""
    live = [one.row for one in lines if one.state is not TradeLineState.HELD]
    booked, traded = (total(one.quantity for one in side) for side in (rows, live))
    found = FundMismatch(Kind.QUANTITY, "quantity", plain(booked), plain(traded))
    if rows and booked == traded:
        found = next(_compare_terms(rows, live), None) or next(_compare_money(rows, live, _ZERO), found)
    return found._replace(kind=Kind.UNCANCELLED)


def _compare_terms(rows: Sequence[BookRow], ours: Sequence[BookRow]) -> Iterator[FundMismatch]:
    """Compare the quantity in each currency and on each date. A row without a date fits any."""
    for kind in (Kind.CURRENCY, Kind.SETTLEMENT_DATE):
        booked, traded = (_add_up_by(kind.value, side) for side in (rows, ours))
        if any(quantity > traded.get(value, _ZERO) for value, quantity in booked.items()):
            first, second = (", ".join(sorted(map(str, side))) for side in (booked, traded))
            yield FundMismatch(kind, kind.value, first, second)


def _add_up_by(field: str, rows: Sequence[BookRow]) -> dict[str | date, Decimal]:
    found = defaultdict[str | date, Decimal](Decimal)
    for row in rows:
        if value := getattr(row, field):
            found[value] += row.quantity
    return found


def _compare_money(
    rows: Sequence[BookRow], ours: Sequence[BookRow], tolerance: Decimal
) -> Iterator[FundMismatch]:
    """Compare the net amount, which is what settles. Without it, compare the price and each stated part.

    A cell that is empty in only some of the rows counts as zero, so that it cannot hide the others.
    """
    for currency in sorted({one.currency for one in rows}):
        booked, traded = ([one for one in side if one.currency == currency] for side in (rows, ours))
        rounding = Decimal(ROUNDING_UNITS * max(len(booked), len(traded)))
        allowed = rounding.scaleb(-MINOR_UNITS.get(currency, 0)) + tolerance
        has_net = any("net" in one.amounts for one in booked)
        if not has_net:
            yield from _compare_prices(booked, traded, tolerance)
        for name in (*(("net",) if has_net else _PARTS_OF_NET), "settlement_amount"):
            if any(name in one.amounts for one in booked) and all(name in one.amounts for one in traded):
                stated, agreed = _add_up(booked, name), _add_up(traded, name)
                tax = _add_up(traded, "consumption_tax") if name == "commission" else _ZERO  # may be included
                if min(abs(stated - agreed), abs(stated - agreed - tax)) > allowed:
                    yield FundMismatch(Kind.AMOUNT, name, plain(stated), plain(agreed))


def _add_up(rows: Sequence[BookRow], name: str) -> Decimal:
    return total(one.amounts.get(name, _ZERO) for one in rows)


def _compare_prices(
    rows: Sequence[BookRow], ours: Sequence[BookRow], tolerance: Decimal
) -> Iterator[FundMismatch]:
    """Compare average prices. Either may be rounded, which changes it by less than its last digit."""
    quantity = total(one.quantity for one in rows)
    booked, traded = (total(one.quantity * one.price for one in side) / quantity for side in (rows, ours))
    decimals = min(max(len(plain(one.price).partition(".")[2]) for one in side) for side in (rows, ours))
    rounding = min(Decimal(1).scaleb(-max(decimals, _PRICE_DECIMALS_MIN)), traded * PRICE_ROUNDING_MAX)
    gap = abs(booked - traded)
    if gap >= rounding and gap * quantity > tolerance:
        if all(one.is_quoted_in_percent for one in rows):
            booked, traded = booked * 100, traded * 100
        yield FundMismatch(
            Kind.PRICE, "price", plain(Decimal(f"{booked:.8f}")), plain(Decimal(f"{traded:.8f}"))
        )
