"""Pair off a blotter's rows and the trades that they equal, so that only what differs remains. Pure.

Within one trade date, counterparty, side, security and fund, a trade is paired with one row, with the rows of
one number or price, or with up to 100 consecutive fills. The later of two equal trades is left as the
unbooked one.
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Sequence
from datetime import date
from decimal import Decimal
from typing import Final, NamedTuple

from node.pipeline.tables.blotters.book_rows import BookRow
from node.reporting.books.figures import (
    PRICE_ROUNDING_MAX,
    TradedShare,
    compare_figures,
    sum_gross,
    sum_quantities,
)
from node.reporting.breaks.base.book_models import TradeLineState

_NEIGHBOURS: Final = 2  # tried on each side of a trade's amount, which keeps the work linear
_RUN_MAX: Final = 100  # fills; a trade with more is compared in the sum
# Of equal trades, a row stands first for the one that moves money. So a held duplicate is the one left over.
_PRECEDENCE: Final = {TradeLineState.HELD: 1, TradeLineState.OPEN: 2}


class UnpairedLines(NamedTuple):
    """The rows and trade lines that have no equal."""

    rows: list[BookRow]
    lines: list[TradedShare]


class _Candidate(NamedTuple):
    """The places of a trade, or of rows that may be one, under the amount by which they are searched."""

    amount: Decimal
    numbers: list[int]


def pair_off(rows: Sequence[BookRow], lines: Sequence[TradedShare]) -> UnpairedLines:
    """Remove each trade that equals one row, or the rows of one number, of one price, or in one run."""
    left, trades = dict(enumerate(rows)), sorted(group_by_trade(lines), key=_rank)
    for group_key in (_get_own_key, _get_number, _get_price):
        for measure in (_sum_net, sum_gross):
            trades = _pair_by_amount(left, trades, group_key, measure)
    if len(trades) > 1 and compare_figures(list(left.values()), [line for trade in trades for line in trade]):
        trades = _pair_by_run(left, trades)
    return UnpairedLines(list(left.values()), [line for trade in trades for line in trade])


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


def _pair_by_run(left: dict[int, BookRow], trades: Sequence[list[TradedShare]]) -> list[list[TradedShare]]:
    """Remove the consecutive rows that equal a trade, as its fills do. Return the other trades."""
    unpaired, candidates = dict(enumerate(trades)), defaultdict[Decimal, list[_Candidate]](list)
    for at, trade in unpaired.items():
        rows = [one.row for one in trade]
        candidates[sum_quantities(rows)].append(_Candidate(sum_gross(rows), [at]))
    for listed in candidates.values():
        listed.sort()
    numbers, largest = list(left), max(candidates)

    def remove_run(start: int) -> None:
        quantity = gross = Decimal(0)
        for end in range(start, min(start + _RUN_MAX, len(numbers))):
            row = left[numbers[end]]
            quantity, gross = quantity + row.quantity, gross + row.quantity * row.price
            if quantity > largest:
                return
            listed = candidates.get(quantity, [])
            for place in _list_nearest(listed, gross, is_exact=False) if listed else ():
                amount, [at] = listed[place]
                is_near = abs(amount - gross) <= gross * PRICE_ROUNDING_MAX
                if is_near and _remove_if_equal(left, numbers[start : end + 1], unpaired[at]):
                    del listed[place], unpaired[at]
                    return

    for start, number in enumerate(numbers):
        if number in left:
            remove_run(start)
    return list(unpaired.values())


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


def _get_number(number: int, row: BookRow) -> Hashable:
    return row.reference or number


def _get_price(_: int, row: BookRow) -> Decimal:
    return row.price


def _sum_net(rows: Sequence[BookRow]) -> Decimal | None:
    has_net = all("net" in one.amounts for one in rows)
    return sum((one.amounts["net"] for one in rows), Decimal(0)) if has_net else None
