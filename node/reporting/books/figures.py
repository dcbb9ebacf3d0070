"""Compare the sum of some booked rows with the sum of some trades. Pure.

Quantities must be equal. An amount may differ by two minor units for each row, because each fill is rounded
by itself, plus the tolerance within which the two firms have agreed to match.

Without a net amount, the average price and each stated charge are compared. The price may be rounded to two
or more decimals, by less than 0.005 %.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from datetime import date
from decimal import Decimal
from typing import Final, NamedTuple

from canonical.amounts import plain, total
from canonical.currencies import MINOR_UNITS
from canonical.journal.assignment import ROUNDING_UNITS
from node.pipeline.tables.book_rows import BookRow
from node.reporting.breaks.book_models import BookDifferenceKind as Kind
from node.reporting.breaks.book_models import TradeLineState

PRICE_ROUNDING_MAX: Final = Decimal("0.00005")  # of the price
_PRICE_DECIMALS_MIN: Final = 2
_PARTS_OF_NET: Final = ("gross", "commission", "consumption_tax", "fees", "accrued")
_ZERO: Final = Decimal(0)


class TradedShare(NamedTuple):
    """A fund's share of a trade. since: its first message, in microseconds. tolerance: of its net amount.

    is_expected: the blotter must have it. Any other share accounts for equal rows, but is never missed.
    """

    row: BookRow
    trade: str
    state: TradeLineState
    since: int = 0
    tolerance: Decimal = _ZERO
    is_expected: bool = True


class FigureMismatch(NamedTuple):
    """The first figure that differs, with the value of each side."""

    kind: Kind
    field: str
    in_books: str
    in_trades: str


def compare_figures(rows: Sequence[BookRow], lines: Sequence[TradedShare]) -> FigureMismatch | None:
    """Return the first difference between the two sums; None if they are equal."""
    ours = [one.row for one in lines]
    booked, traded = sum_quantities(rows), sum_quantities(ours)
    if booked != traded:
        kind = Kind.QUANTITY if rows and ours else Kind.NOT_AGREED if rows else Kind.NOT_BOOKED
        return FigureMismatch(kind, "quantity", plain(booked), plain(traded))
    tolerance = total(one.tolerance for one in lines)
    return next(_compare_terms(rows, ours), None) or next(_compare_money(rows, ours, tolerance), None)


def sum_quantities(rows: Iterable[BookRow]) -> Decimal:
    """Add up the quantities of rows."""
    return total(one.quantity for one in rows)


def sum_gross(rows: Iterable[BookRow]) -> Decimal:
    """Add up quantity times price, without rounding."""
    return total(one.quantity * one.price for one in rows)


def _compare_terms(rows: Sequence[BookRow], ours: Sequence[BookRow]) -> Iterator[FigureMismatch]:
    """Compare the quantity in each currency and on each date. A row without a date fits any."""
    for kind in (Kind.CURRENCY, Kind.SETTLEMENT_DATE):
        booked, traded = (_add_up_by(kind.value, side) for side in (rows, ours))
        if any(quantity > traded.get(value, _ZERO) for value, quantity in booked.items()):
            first, second = (", ".join(sorted(map(str, side))) for side in (booked, traded))
            yield FigureMismatch(kind, kind.value, first, second)


def _add_up_by(field: str, rows: Sequence[BookRow]) -> dict[str | date, Decimal]:
    found = defaultdict[str | date, Decimal](Decimal)
    for row in rows:
        if value := getattr(row, field):
            found[value] += row.quantity
    return found


def _compare_money(
    rows: Sequence[BookRow], ours: Sequence[BookRow], tolerance: Decimal
) -> Iterator[FigureMismatch]:
    """Compare the net amount, which is what settles. Without it, compare the price and each stated part.

    An open trade may have no amounts yet. A cell that is empty in only some of the rows counts as zero, so
    that it cannot hide the others.
    """
    for currency in sorted({one.currency for one in rows}):
        booked, traded = ([one for one in side if one.currency == currency] for side in (rows, ours))
        rounding = Decimal(ROUNDING_UNITS * max(len(booked), len(traded)))
        allowed = rounding.scaleb(-MINOR_UNITS.get(currency, 0)) + tolerance
        has_net = any("net" in one.amounts for one in booked) and all("net" in one.amounts for one in traded)
        if not has_net:
            yield from _compare_prices(booked, traded, tolerance)
        for name in (*(("net",) if has_net else _PARTS_OF_NET), "settlement_amount"):
            if any(name in one.amounts for one in booked) and all(name in one.amounts for one in traded):
                stated, agreed = _add_up(booked, name), _add_up(traded, name)
                is_untaxed = not any("consumption_tax" in one.amounts for one in booked)
                may_include_tax = name == "commission" or (name == "fees" and is_untaxed)
                tax = _add_up(traded, "consumption_tax") if may_include_tax else _ZERO
                if min(abs(stated - agreed), abs(stated - agreed - tax)) > allowed:
                    yield FigureMismatch(Kind.AMOUNT, name, plain(stated), plain(agreed))


def _add_up(rows: Sequence[BookRow], name: str) -> Decimal:
    return total(one.amounts.get(name, _ZERO) for one in rows)


def _compare_prices(
    rows: Sequence[BookRow], ours: Sequence[BookRow], tolerance: Decimal
) -> Iterator[FigureMismatch]:
    """Compare average prices. Either may be rounded, which changes it by less than its last digit."""
    quantity = total(one.quantity for one in rows)
    booked, traded = (total(one.quantity * one.price for one in side) / quantity for side in (rows, ours))
    decimals = min(max(len(plain(one.price).partition(".")[2]) for one in side) for side in (rows, ours))
    rounding = min(Decimal(1).scaleb(-max(decimals, _PRICE_DECIMALS_MIN)), traded * PRICE_ROUNDING_MAX)
    gap = abs(booked - traded)
    if gap >= rounding and gap * quantity > tolerance:
        if all(one.is_quoted_in_percent for one in rows):
            booked, traded = booked * 100, traded * 100
        yield FigureMismatch(
            Kind.PRICE, "price", plain(Decimal(f"{booked:.8f}")), plain(Decimal(f"{traded:.8f}"))
        )
