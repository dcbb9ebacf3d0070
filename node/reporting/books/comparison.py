"""Compare a firm's booked rows of one block with its trades. Pure.

Rows with a trade's number are compared with that trade alone, so that no other trade's error can cancel
theirs. Of the other rows, those that equal a trade are paired off. The rest is added up for each fund,
because books and trades need share no key: a firm may book by fill, or under numbers of its own.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from decimal import Decimal
from typing import NamedTuple

from canonical.amounts import plain
from node.pipeline.tables.blotters.book_rows import BookRow
from node.reporting.books.figures import (
    FigureMismatch,
    TradedShare,
    compare_figures,
    sum_gross,
    sum_quantities,
)
from node.reporting.books.pairing import UnpairedLines, group_by_trade, pair_off
from node.reporting.breaks.base.book_models import BookDifferenceKind as Kind
from node.reporting.breaks.base.book_models import TradeLineState as State


class FundMismatch(NamedTuple):
    """A difference in one fund, with only the rows and lines that have no equal."""

    fund: str
    figure: FigureMismatch
    rows: Sequence[BookRow]
    lines: Sequence[TradedShare]


def compare_block(
    rows: Sequence[BookRow], lines: Sequence[TradedShare], *, is_complete: bool
) -> list[FundMismatch]:
    """Return the differences. Books that name no funds are compared as a whole, under the fund "".

    is_complete: every row was read. Otherwise an unread row may hold what the books seem to lack.
    """
    compare = _compare_funds if all(one.fund for one in rows) else _compare_whole
    found = (one for part in _split_by_number(rows, lines) for one in compare(*part))
    return [one for one in found if is_complete or sum_quantities(one.rows) >= _sum_lines(one.lines)]


def _split_by_number(rows: Sequence[BookRow], lines: Sequence[TradedShare]) -> list[UnpairedLines]:
    """Return the rows and lines of each number that both sides have, and then all others."""
    numbers = {one.reference for one in rows} & {one.row.reference for one in lines} - {""}
    parts = {number: UnpairedLines([], []) for number in (*sorted(numbers), "")}
    for row in rows:
        parts.get(row.reference, parts[""]).rows.append(row)
    for line in lines:
        parts.get(line.row.reference, parts[""]).lines.append(line)
    return list(parts.values())


def _compare_whole(rows: Sequence[BookRow], lines: Sequence[TradedShare]) -> list[FundMismatch]:
    return _compare_remainder("", rows, lines, _pair_off(rows, lines))


def _compare_funds(rows: Sequence[BookRow], lines: Sequence[TradedShare]) -> list[FundMismatch]:
    """Compare each fund. An open trade that is not allocated yet may equal the rows of any funds."""
    unallocated = [one for one in lines if not one.row.fund]
    booked, traded = _group_by_fund(rows), defaultdict[str, list[TradedShare]](list)
    for line in (one for one in lines if one.row.fund):
        traded[line.row.fund].append(line)
    left = {fund: _pair_off(booked[fund], traded[fund]) for fund in sorted({*booked, *traded})}
    unsettled = [fund for fund, one in left.items() if compare_figures(*one)] if unallocated else []
    spare, unallocated = pair_off([row for fund in unsettled for row in left[fund].rows], unallocated)
    spare_rows = _group_by_fund(spare)
    left |= {fund: left[fund]._replace(rows=spare_rows[fund]) for fund in unsettled}
    found = [
        one
        for fund, rest in left.items()
        for one in _compare_remainder(fund, booked[fund], traded[fund], rest)
    ]
    return _compare_unallocated(found, unallocated) if unallocated else found


def _group_by_fund(rows: Iterable[BookRow]) -> defaultdict[str, list[BookRow]]:
    found = defaultdict[str, list[BookRow]](list)
    for row in rows:
        found[row.fund].append(row)
    return found


def _pair_off(rows: Sequence[BookRow], lines: Sequence[TradedShare]) -> UnpairedLines:
    """Pair off equal rows and trades. An outdated instruction always remains.

    So does a held trade beside it: it cannot settle, and its row shows how the old instruction differs.
    """
    states = {one.state for one in lines}
    kept = (State.UNCANCELLED, State.HELD) if State.UNCANCELLED in states else ()
    left = pair_off(rows, [one for one in lines if one.state not in kept])
    return UnpairedLines(left.rows, [*left.lines, *(one for one in lines if one.state in kept)])


def _compare_remainder(
    fund: str, rows: Sequence[BookRow], lines: Sequence[TradedShare], left: UnpairedLines
) -> list[FundMismatch]:
    """Compare what remains of a fund's rows and lines."""
    if any(one.state is State.UNCANCELLED for one in left.lines):
        return _compare_outdated(fund, left)
    found = _compare_sums(fund, *left)
    if not any(one.rows and one.lines for one in found):
        return found
    # A paired row may have been one fill of a larger trade, or have evened out the rounding of the others.
    wholes = (one for one in (lines, _list_expected(lines)) if all("net" in line.row.amounts for line in one))
    return found if all(compare_figures(rows, one) for one in wholes) else []


def _compare_sums(fund: str, rows: Sequence[BookRow], lines: Sequence[TradedShare]) -> list[FundMismatch]:
    """Compare unpaired rows with the trades that they most likely stand for."""
    if not rows:
        return list(_list_unbooked(fund, _list_expected(lines)))
    nearest = _select_nearest(rows, lines)
    if (figure := compare_figures(rows, nearest)) is None:
        return []
    # The books are short by exactly one trade, in quantity and in value: that trade is not booked.
    surplus, gross = _measure_surplus(rows, nearest)
    if missing := _find_trade(nearest, -surplus, -gross):
        others = [one for one in nearest if one.trade != missing[0].trade]
        rest = compare_figures(rows, others)
        if rest is None or not any(_measure_surplus(rows, others)):
            return [
                *_list_unbooked(fund, missing),
                *([FundMismatch(fund, rest, rows, others)] if rest else []),
            ]
    # The books exceed the trades by exactly one row that they have twice: that row is not agreed.
    if (at := _find_repeated_row(rows, surplus)) and not compare_figures(
        [*rows[:at], *rows[at + 1 :]], nearest
    ):
        figure = FigureMismatch(Kind.NOT_AGREED, "quantity", plain(surplus), "0")
        return [FundMismatch(fund, figure, [rows[at]], ())]
    return [FundMismatch(fund, figure, rows, nearest)]


def _select_nearest(rows: Sequence[BookRow], lines: Sequence[TradedShare]) -> list[TradedShare]:
    """Return the trades that the blotter must have, and any others that the rows may stand for.

    Another trade counts only if it makes the quantities equal, or has a row's price. So an unrelated one is
    never blamed for a surplus.
    """
    expected, optional = _list_expected(lines), [one for one in lines if not one.is_expected]
    surplus, gross = _measure_surplus(rows, expected)
    prices = {one.price for one in rows}
    choices: tuple[list[TradedShare], ...] = (
        [],
        _find_trade(optional, surplus, gross),
        [one for one in optional if one.row.price in prices],
        optional if _sum_lines(optional) == surplus else [],
    )
    return min(
        ([*expected, *one] for one in choices),
        key=lambda one: (abs(sum_quantities(rows) - _sum_lines(one)), bool(compare_figures(rows, one))),
    )


def _measure_surplus(rows: Sequence[BookRow], lines: Sequence[TradedShare]) -> tuple[Decimal, Decimal]:
    """Return by how much the rows exceed the lines, in quantity and in gross amount."""
    return sum_quantities(rows) - _sum_lines(lines), sum_gross(rows) - sum_gross(one.row for one in lines)


def _list_unbooked(fund: str, lines: Sequence[TradedShare]) -> Iterator[FundMismatch]:
    for trade in group_by_trade(lines):
        figure = FigureMismatch(Kind.NOT_BOOKED, "quantity", "0", plain(_sum_lines(trade)))
        yield FundMismatch(fund, figure, (), trade)


def _find_trade(lines: Sequence[TradedShare], quantity: Decimal, gross: Decimal) -> list[TradedShare]:
    """Return the trade with this quantity whose gross amount is nearest; of equal ones, the last."""
    fitting = [one for one in group_by_trade(lines) if _sum_lines(one) == quantity]
    return min(
        reversed(fitting), key=lambda trade: abs(sum_gross(one.row for one in trade) - gross), default=[]
    )


def _find_repeated_row(rows: Sequence[BookRow], quantity: Decimal) -> int | None:
    """Return the place of the first row with this quantity that repeats an earlier row."""
    first = dict[tuple[str, Decimal], int]()
    fitting = ((at, row) for at, row in enumerate(rows) if row.quantity == quantity)
    return next((at for at, row in fitting if first.setdefault((row.fund, row.price), at) != at), None)


def _compare_outdated(fund: str, left: UnpairedLines) -> list[FundMismatch]:
    """Compare the books with the outdated instructions. They are a difference even if the sums are equal."""
    outdated = [one for one in left.lines if one.state is State.UNCANCELLED]
    held = [one for one in left.lines if one.state is State.HELD]
    rows, found = left.rows, list[FundMismatch]()
    # Any further trade is a difference of its own, with the rows that are not the held replacements'.
    if further := [one for one in left.lines if one.state not in (State.UNCANCELLED, State.HELD)]:
        rest = pair_off(rows, held).rows
        taken = set(map(id, rest))
        rows, found = [one for one in rows if id(one) not in taken], _compare_sums(fund, rest, further)
    quantities = plain(sum_quantities(rows)), plain(_sum_lines(outdated))
    figure = compare_figures(rows, outdated) or FigureMismatch(Kind.QUANTITY, "quantity", *quantities)
    return [*found, FundMismatch(fund, figure._replace(kind=Kind.UNCANCELLED), rows, [*outdated, *held])]


def _compare_unallocated(found: list[FundMismatch], unallocated: Sequence[TradedShare]) -> list[FundMismatch]:
    """Compare the unpaired open trades without funds with what the funds' books have in excess."""
    excess, others = list[FundMismatch](), list[FundMismatch]()
    for one in found:
        is_excess = one.figure.kind is not Kind.UNCANCELLED and sum_quantities(one.rows) > _sum_lines(
            one.lines
        )
        (excess if is_excess else others).append(one)
    rows, lines = [row for one in excess for row in one.rows], [line for one in excess for line in one.lines]
    joined = _compare_sums("", rows, [*lines, *unallocated])
    if not any(one.rows and one.lines for one in joined):
        return [*others, *(one._replace(fund=_get_only_fund(one)) for one in joined)]
    # The rows still differ, so each fund keeps its difference, and shows the open trades that it may be.
    shown = [line for one in joined for line in one.lines if not line.row.fund]
    return [*others, *(one._replace(lines=[*one.lines, *shown]) for one in excess)]


def _get_only_fund(one: FundMismatch) -> str:
    funds = {row.fund for row in (*one.rows, *(line.row for line in one.lines))}
    return funds.pop() if len(funds) == 1 else ""


def _list_expected(lines: Iterable[TradedShare]) -> list[TradedShare]:
    return [one for one in lines if one.is_expected]


def _sum_lines(lines: Iterable[TradedShare]) -> Decimal:
    return sum_quantities(one.row for one in lines)
