"""Shorten Today's lists of breaks that wait for somebody else."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from decimal import Decimal
from itertools import chain, islice, zip_longest

from node.reporting.breaks.models import OpenCause

FIRST = {"delayed": 6, "wait": 4, "settlement": 6}
"""How many break groups a section shows at first. Half of them are chosen by amount."""
LEFT_OUT_MIN = 3  # hiding fewer saves no space: the summary needs a line


@dataclass(frozen=True, slots=True)
class HiddenBreaks:
    """A summary of the break groups that a section hides. causes, trades: their counts.

    money: their total difference, by currency. next: the key of the first hidden group.
    """

    causes: int
    trades: int
    money: tuple[tuple[str, str], ...]
    next: str


def select_breaks(
    causes: Sequence[OpenCause], most: int, wanted: str
) -> tuple[list[OpenCause], HiddenBreaks | None]:
    """Return the break groups to show, in their order, and a summary of the rest.

    Shown are the first ones, those with the largest amounts, and the one with the key `wanted`.
    """
    if len(causes) < most + LEFT_OUT_MIN:
        return list(causes), None
    first, others = causes[: most - most // 2], causes[most - most // 2 :]
    keys = {cause.key for cause in (*first, *islice(_largest_first(others), most // 2))} | {wanted}
    shown = [cause for cause in causes if cause.key in keys]
    left = [cause for cause in causes if cause.key not in keys]
    return shown, HiddenBreaks(
        len(left), sum(cause.count for cause in left), tuple(_money(left)), left[0].key
    )


def _largest_first(causes: Iterable[OpenCause]) -> Iterator[OpenCause]:
    """Order by amount, taking currencies in turn. Groups without an amount follow in their order."""
    every = sorted(causes, key=lambda cause: -Decimal(cause.amount or 0))
    found = defaultdict[str, list[OpenCause]](list)
    for cause in every:
        if cause.currency is not None:
            found[cause.currency].append(cause)
    yield from (cause for cause in chain.from_iterable(zip_longest(*found.values())) if cause is not None)
    yield from (cause for cause in every if cause.currency is None)


def _money(causes: Iterable[OpenCause]) -> Iterator[tuple[str, str]]:
    """Total the amounts by currency."""
    sums = defaultdict[str, Decimal](Decimal)
    for cause in causes:
        if cause.amount is not None and cause.currency is not None:
            sums[cause.currency] += Decimal(cause.amount)
    return ((f"{amount:f}", currency) for currency, amount in sums.items())
