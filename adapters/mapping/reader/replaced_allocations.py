"""Pairs each allocation of a replacement message with the allocation that it replaces."""

from collections import defaultdict
from collections.abc import Callable, Hashable, Sequence
from typing import Any

from canonical.message import Message
from canonical.settlement.annotations import list_parts
from canonical.trade import Allocation, FundFigures

Parts = Sequence[Allocation | FundFigures]


def match_replaced_allocations(now: Parts, before: Parts) -> list[int | None]:
    """Return for each new allocation the index of the one that it replaces; None if it is an addition.

    A fund may appear at several prices (FIX 366). Allocations at the same price are paired first, and the
    rest in order.
    """
    found: dict[int, int] = {}
    left = dict(enumerate(before))
    for key in (_at_price, _of_fund):
        alike = _numbers_by(key, left)
        for number, part in enumerate(now):
            if number not in found and (same := alike.get(key(part))):
                found[number] = same.pop(0)
                del left[found[number]]
    return [found.get(number) for number in range(len(now))]


def _numbers_by(
    key: Callable[[Allocation | FundFigures], Hashable], parts: dict[int, Allocation | FundFigures]
) -> dict[Hashable, list[int]]:
    numbers: dict[Hashable, list[int]] = defaultdict(list)
    for number, part in parts.items():
        numbers[key(part)].append(number)
    return numbers


def _at_price(part: Allocation | FundFigures) -> Hashable:
    return part.account, part.price.value if part.price is not None else None


def _of_fund(part: Allocation | FundFigures) -> Hashable:
    return part.account


def dump_accounts(message: Message) -> list[Any]:
    """Return the accounts of a message's funds as dictionaries, for mappings."""
    return [part.account.model_dump(mode="python", exclude_none=True) for part in list_parts(message)]
