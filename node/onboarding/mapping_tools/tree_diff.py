"""Find the differences between two trees of values."""

from collections.abc import Iterator, Mapping
from typing import Any

from node.core.base.output_model import OutputModel


class ChangedValue(OutputModel):
    """A value that differs between two trees. place: "messages/0/terms/side". Empty means absent."""

    place: str
    before: str
    after: str


def diff_trees(before: Any, after: Any) -> tuple[ChangedValue, ...]:
    """Return every path at which two trees have different values, in the order of the first tree."""
    old, new = dict(flatten_tree(before)), dict(flatten_tree(after))
    places = dict.fromkeys((*old, *new))
    return tuple(
        ChangedValue(place=place, before=old.get(place, ""), after=new.get(place, ""))
        for place in places
        if old.get(place) != new.get(place)
    )


def flatten_tree(value: Any, place: str = "") -> Iterator[tuple[str, str]]:
    """Yield (path, text) for each scalar and each empty container in a tree."""
    inner = value.items() if isinstance(value, Mapping) else enumerate(value) if _is_list(value) else ()
    if not value and isinstance(value, Mapping | list | tuple):
        yield place, "nothing"
    elif isinstance(value, Mapping | list | tuple):
        for name, each in inner:
            yield from flatten_tree(each, f"{place}/{name}" if place else str(name))
    else:
        yield place, "" if value is None else str(value)


def _is_list(value: Any) -> bool:
    return isinstance(value, list | tuple)
