"""Compare the sum of some booked rows with the sum of some trades. Pure.

Quantities must be equal. An amount may differ by two minor units for each row, because each fill is rounded
by itself, plus the tolerance within which the two firms have agreed to match.

Rows must also add up to their net amount, so their average price and each stated part are compared too. The
price may be rounded at its last digit, and charges may stand under other headings. Without a net amount
nothing shows that this moves no money. Each charge must then be equal, and the price may be rounded only to
two or more decimals, by less than 0.005 %.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from datetime import date
from decimal import Decimal
from typing import Final, NamedTuple

from canonical.amounts import plain, total
from canonical.currencies import MINOR_UNITS
from canonical.journal.assignment import ROUNDING_UNITS
from node.pipeline.tables.blotters.book_rows import BookRow
from node.reporting.breaks.base.book_models import BookDifferenceKind as Kind
from node.reporting.breaks.base.book_models import TradeLineState

PRICE_ROUNDING_MAX: Final = Decimal("0.00005")  # of the price
_PRICE_DECIMALS_MIN: Final = 2
_CHARGES: Final = ("commission", "consumption_tax", "fees")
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
    """Compare the net amount, which is what settles. Then compare the price and each stated part.

    An open trade may have no amounts yet. A cell that is empty in only some of the rows counts as zero, so
    that it cannot hide the others.
    """
    for currency in sorted({one.currency for one in rows}):
        booked, traded = ([one for one in side if one.currency == currency] for side in (rows, ours))
        rounding = Decimal(ROUNDING_UNITS * max(len(booked), len(traded)))
        allowed = rounding.scaleb(-MINOR_UNITS.get(currency, 0)) + tolerance
        names = {name for one in booked for name in one.amounts}
        names = {name for name in names if all(name in one.amounts for one in traded)}
        has_net = "net" in names
        if has_net:
            yield from _compare_amount(booked, traded, "net", allowed)
        yield from _compare_prices(booked, traded, tolerance, has_net=has_net)
        if has_net and _has_equal_charges(booked, traded, names, allowed):
            names -= {*_CHARGES}
        for name in (one for one in ("gross", *_CHARGES, "accrued", "settlement_amount") if one in names):
            yield from _compare_amount(booked, traded, name, allowed)


def _compare_amount(
    booked: Sequence[BookRow], traded: Sequence[BookRow], name: str, allowed: Decimal
) -> Iterator[FigureMismatch]:
    stated, agreed = _add_up(booked, name), _add_up(traded, name)
    is_untaxed = not any("consumption_tax" in one.amounts for one in booked)
    may_include_tax = name == "commission" or (name == "fees" and is_untaxed)
    tax = _add_up(traded, "consumption_tax") if may_include_tax else _ZERO
    if min(abs(stated - agreed), abs(stated - agreed - tax)) > allowed:
        yield FigureMismatch(Kind.AMOUNT, name, plain(stated), plain(agreed))


def _has_equal_charges(
    booked: Sequence[BookRow], traded: Sequence[BookRow], names: set[str], allowed: Decimal
) -> bool:
    """Compare charges in their total. The rows may include or omit those that have no column."""
    stated, most = (total(_add_up(side, name) for name in _CHARGES) for side in (booked, traded))
    least = total(_add_up(traded, name) for name in _CHARGES if name in names)
    return least - allowed <= stated <= most + allowed


def _add_up(rows: Sequence[BookRow], name: str) -> Decimal:
    return total(one.amounts.get(name, _ZERO) for one in rows)


def _compare_prices(
    rows: Sequence[BookRow], ours: Sequence[BookRow], tolerance: Decimal, *, has_net: bool
) -> Iterator[FigureMismatch]:
    """Compare average prices. Either may be rounded, which changes it by less than its last digit."""
    quantity = total(one.quantity for one in rows)
    booked, traded = (total(one.quantity * one.price for one in side) / quantity for side in (rows, ours))
    decimals = min(max(len(plain(one.price).partition(".")[2]) for one in side) for side in (rows, ours))
    is_percent = all(one.is_quoted_in_percent for one in rows)
    rounding = Decimal(1).scaleb(-max(decimals, _PRICE_DECIMALS_MIN if is_percent or not has_net else 0))
    rounding = rounding if has_net else min(rounding, traded * PRICE_ROUNDING_MAX)
    gap = abs(booked - traded)
    if gap >= rounding and gap * quantity > tolerance:
        if is_percent:
            booked, traded = booked * 100, traded * 100
        yield FigureMismatch(
            Kind.PRICE, "price", plain(Decimal(f"{booked:.8f}")), plain(Decimal(f"{traded:.8f}"))
        )
