"""Which causes of a section Today shows at first: nobody finds the next thing to do among a hundred."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from decimal import Decimal
from itertools import chain, islice, zip_longest

from node.overview.today import OpenCause

FIRST = {"delayed": 6, "need_you": 10, "one_sided": 6, "rejected": 4, "wait": 4, "settlement": 6}
"""How many causes a section shows at first, half of them for their money."""
LEFT_OUT_MIN = 3  # fewer take as much room as the line that tells of them


@dataclass(frozen=True, slots=True)
class LeftOut:
    """The causes that a section does not show. trades: of all. money: by how much they differ, by currency.

    next: the key of the first.
    """

    causes: int
    trades: int
    money: tuple[tuple[str, str], ...]
    next: str


def shortened(causes: Sequence[OpenCause], most: int, wanted: str) -> tuple[list[OpenCause], LeftOut | None]:
    """The causes to show, in their order, and what is left out.

    They are the first ones, and those of the others that differ by the most money. wanted: the key of one
    that the reader has asked for.
    """
    if len(causes) < most + LEFT_OUT_MIN:
        return list(causes), None
    first, others = causes[: most - most // 2], causes[most - most // 2 :]
    keys = {cause.key for cause in (*first, *islice(_dearest(others), most // 2))} | {wanted}
    shown = [cause for cause in causes if cause.key in keys]
    left = [cause for cause in causes if cause.key not in keys]
    return shown, LeftOut(len(left), sum(cause.count for cause in left), tuple(_money(left)), left[0].key)


def _dearest(causes: Iterable[OpenCause]) -> Iterator[OpenCause]:
    """The most money first; of several currencies in turn. Where no money differs, the order stays."""
    every = sorted(causes, key=lambda cause: -Decimal(cause.amount or 0))
    found = defaultdict[str, list[OpenCause]](list)
    for cause in every:
        if cause.currency is not None:
            found[cause.currency].append(cause)
    yield from (cause for cause in chain.from_iterable(zip_longest(*found.values())) if cause is not None)
    yield from (cause for cause in every if cause.currency is None)


def _money(causes: Iterable[OpenCause]) -> Iterator[tuple[str, str]]:
    """What the causes come to, in each currency."""
    sums = defaultdict[str, Decimal](Decimal)
    for cause in causes:
        if cause.amount is not None and cause.currency is not None:
            sums[cause.currency] += Decimal(cause.amount)
    return ((f"{amount:f}", currency) for currency, amount in sums.items())
