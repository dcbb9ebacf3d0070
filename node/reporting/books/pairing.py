"""Pair off a blotter's rows and the trades that they equal, so that only what differs remains. Pure."""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Sequence
from datetime import date
from decimal import Decimal
from typing import Final, NamedTuple

from node.pipeline.tables.book_rows import BookRow
from node.reporting.books.figures import TradedShare, compare_figures, sum_gross, sum_quantities
from node.reporting.breaks.book_models import TradeLineState

_NEIGHBOURS: Final = 2  # tried on each side of a trade's amount, which keeps the work linear
# Of equal trades, a row stands first for the one that moves money. So a held duplicate is the one left over.
_PRECEDENCE: Final = {TradeLineState.HELD: 1, TradeLineState.OPEN: 2}


class UnpairedLines(NamedTuple):
    """The rows and trade lines that have no equal."""

    rows: list[BookRow]
    lines: list[TradedShare]


class _Candidate(NamedTuple):
    """The rows that may together be one trade, under the amount by which they are searched."""

    amount: Decimal
    numbers: list[int]


def pair_off(rows: Sequence[BookRow], lines: Sequence[TradedShare]) -> UnpairedLines:
    """Remove each trade that equals the rows with its number, one row, or all rows at one price."""
    rows, lines = pair_by_number(rows, lines)
    left, trades = dict(enumerate(rows)), sorted(group_by_trade(lines), key=_rank)
    for group_key in (_get_own_key, _get_price):
        for measure in (_sum_net, sum_gross):
            trades = _pair_by_amount(left, trades, group_key, measure)
    return UnpairedLines(list(left.values()), [line for trade in trades for line in trade])


def pair_by_number(rows: Sequence[BookRow], lines: Sequence[TradedShare]) -> UnpairedLines:
    """Remove each trade that equals the rows with the firm's reference for it."""
    left, unpaired = dict(enumerate(rows)), list[TradedShare]()
    numbered = _group_rows(left, lambda _, row: row.reference) if lines else {}
    for trade in sorted(group_by_trade(lines), key=_rank):
        reference = trade[0].row.reference
        if reference and _remove_if_equal(left, numbered.get(reference, []), trade):
            del numbered[reference]
        else:
            unpaired += trade
    return UnpairedLines(list(left.values()), unpaired)


def group_by_trade(lines: Iterable[TradedShare]) -> list[list[TradedShare]]:
    """Group lines by their trades, in the order of their first lines."""
    found = defaultdict[str, list[TradedShare]](list)
    for line in lines:
        found[line.trade].append(line)
    return list(found.values())


def _rank(trade: Sequence[TradedShare]) -> tuple[bool, int, int, str]:
    first = trade[0]
    return not first.is_expected, _PRECEDENCE.get(first.state, 0), first.since, first.trade


def _pair_by_amount(
    left: dict[int, BookRow],
    trades: list[list[TradedShare]],
    group_key: Callable[[int, BookRow], Hashable],
    measure: Callable[[Sequence[BookRow]], Decimal | None],
) -> list[list[TradedShare]]:
    """Remove the groups of rows that equal a trade. Return the other trades.

    Exact amounts go first, so that no trade takes another's row merely because it is within the tolerance.
    """
    candidates = defaultdict[tuple[Decimal, date | None], list[_Candidate]](list)
    for numbers in _group_rows(left, group_key).values() if trades else ():
        rows = [left[one] for one in numbers]
        if (amount := measure(rows)) is not None:
            candidates[sum_quantities(rows), rows[0].settlement_date].append(_Candidate(amount, numbers))
    for listed in candidates.values():
        listed.sort()

    def remove_equal(trade: list[TradedShare], *, is_exact: bool) -> bool:
        rows = [one.row for one in trade]
        if (amount := measure(rows)) is None:
            return False
        for day in (rows[0].settlement_date, None):  # a row without a date fits any
            listed = candidates.get((sum_quantities(rows), day), [])
            for place in _list_nearest(listed, amount, is_exact=is_exact):
                if _remove_if_equal(left, listed[place].numbers, trade):
                    del listed[place]
                    return True
        return False

    for is_exact in (True, False) if candidates else ():
        trades = [one for one in trades if not remove_equal(one, is_exact=is_exact)]
    return trades


def _list_nearest(listed: Sequence[_Candidate], amount: Decimal, *, is_exact: bool) -> list[int]:
    """List the places of the candidates around an amount, the nearest first."""
    middle = bisect_left(listed, amount, key=lambda one: one.amount)
    places = range(max(middle - _NEIGHBOURS, 0), min(middle + _NEIGHBOURS, len(listed)))
    nearest = sorted(places, key=lambda place: abs(listed[place].amount - amount))
    return [place for place in nearest if not is_exact or listed[place].amount == amount]


def _remove_if_equal(left: dict[int, BookRow], numbers: Sequence[int], trade: Sequence[TradedShare]) -> bool:
    if not numbers or compare_figures([left[one] for one in numbers], trade):
        return False
    for number in numbers:
        del left[number]
    return True


def _group_rows(
    left: dict[int, BookRow], group_key: Callable[[int, BookRow], Hashable]
) -> dict[Hashable, list[int]]:
    found = defaultdict[Hashable, list[int]](list)
    for number, row in left.items():
        found[group_key(number, row)].append(number)
    return found


def _get_own_key(number: int, _: BookRow) -> int:
    return number


def _get_price(_: int, row: BookRow) -> Decimal:
    return row.price


def _sum_net(rows: Sequence[BookRow]) -> Decimal | None:
    has_net = all("net" in one.amounts for one in rows)
    return sum((one.amounts["net"] for one in rows), Decimal(0)) if has_net else None
