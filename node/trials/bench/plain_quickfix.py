"""The plain quickfix baseline: parsing and validating the same messages, and reading the same fields."""

from collections.abc import Sequence
from typing import Any

import quickfix  # type: ignore[import-untyped]  # it has no annotations

from adapters.formats.fix.dictionary import get_installed_path
from adapters.link import Arrival
from node.trials.bench.rounds import time_per_item

_HEADER = (34, 49, 56, 52)
_TRADE = (54, 48, 22, 207, 75, 64, 6, 15)
_FIELDS = {
    "AS": (755, 71, 53, *_TRADE),
    "J": (70, 71, 626, 53, *_TRADE),
    "AK": (664, 666, 773, 79, 80, 381, 118, 12, 13, *_TRADE),
}
# The groups that the mappings read: count tag, first tag, fields and nested groups.
_ORDERS, _PARTIES = (73, 11, (11,), ()), (453, 448, (448, 447, 452), ())
_FEES = (136, 137, (137, 139), ())
_OF_BLOCK = (_ORDERS, _PARTIES, (78, 79, (79, 80, 153, 12, 13, 154), (_FEES,)))
_GROUPS: dict[str, tuple[Any, ...]] = {
    "AS": _OF_BLOCK,
    "J": _OF_BLOCK,
    "AK": (_ORDERS, _PARTIES, (862, 528, (528,), ()), _FEES),
}


def quickfix_seconds(arrivals: Sequence[Arrival]) -> float:
    """Return the CPU seconds per message that quickfix needs to parse, validate and read the fields."""
    dictionary = quickfix.DataDictionary(str(get_installed_path()))
    texts = [arrival.raw.decode() for arrival in arrivals]

    def work() -> None:
        for text in texts:
            _read(text, dictionary)

    return time_per_item(work, len(texts))


def _read(text: str, dictionary: Any) -> list[str]:
    message = quickfix.Message(text, dictionary, True)  # noqa: FBT003 - quickfix has no keywords
    header = message.getHeader()
    read = [header.getField(tag) for tag in _HEADER]
    kind = header.getField(35)
    read += [message.getField(tag) for tag in _FIELDS[kind]]
    _read_groups(message, _GROUPS[kind], read)
    return read


def _read_groups(fields: Any, groups: tuple[Any, ...], read: list[str]) -> None:
    for count, first, tags, inner in groups:
        for number in range(1, fields.groupCount(count) + 1):
            entry = quickfix.Group(count, first)
            fields.getGroup(number, entry)
            read += [entry.getField(tag) for tag in tags]
            _read_groups(entry, inner, read)
