"""Infers a draft layout from a sample JSON or XML document: message location and fields."""

from collections.abc import Callable, Iterator, Sequence
from typing import Any

from adapters.document_layout import ENCLOSING
from adapters.format import Fields, NativeMessage
from adapters.layout import LayoutSketch, SampleColumn

_FIELDS_MIN = 4  # per trade: an element with fewer is an envelope or a part of a trade


def sketch_document(decode: Callable[[str], Sequence[NativeMessage]]) -> LayoutSketch | None:
    """Infer a draft layout and field list from a JSON or XML sample; None if it is not usable.

    decode: decodes the sample with its messages at a given path; "" for the whole document.
    """
    whole = decode("")
    if not whole[0].fields:
        return None
    place = _place_of_messages(whole[0].fields) if len(whole) == 1 else ""
    messages = [message.fields for message in (decode(place) if place else whole) if message.fields]
    records: dict[str, list[dict[str, str]]] = {}
    known = frozenset(group for fields in messages for group, _ in _records(fields))
    for fields in messages:
        for group, record in _records(fields, known):
            records.setdefault(group, []).append(record)
    found = tuple(
        SampleColumn(at, _name(group, at), tuple(record.get(at, "") for record in own), group)
        for group, own in records.items()
        for at in dict.fromkeys(at for record in own for at in record)
    )
    if len(found) < _FIELDS_MIN:
        return None
    remark = "where the messages are in the document" if place else "the whole document is one message"
    return LayoutSketch({"messages": place}, found, {"messages": remark})


def _name(group: str, at: str) -> str:
    """Return a field's display name. An attribute is prefixed with its entry's name: "Fund code"."""
    name = at.rpartition("/")[2]
    return f"{group.rpartition('/')[2]} {name[2:]}" if name.startswith(".@") else name


def _place_of_messages(fields: Fields) -> str:
    """Return the path of the first part or list with more fields than its envelope, or ""."""
    parts = {
        name: value for name, value in fields.items() if name != ENCLOSING and value and not _is_text(value)
    }
    for name, value in parts.items():
        around = _size({other: each for other, each in fields.items() if other != name})
        own = _size(value[0] if isinstance(value, list) else value)
        if own >= _FIELDS_MIN and own > around:
            inner = _place_of_messages(value) if isinstance(value, dict) else ""
            return f"{name}/{inner}" if inner else name
        if isinstance(value, dict) and (inner := _place_of_messages(value)):
            return f"{name}/{inner}"
    return ""


def _is_text(value: Any) -> bool:
    return isinstance(value, str)


def _size(tree: Any) -> int:
    """Count the text values in a part, excluding those in its lists."""
    if not isinstance(tree, dict):
        return isinstance(tree, str)
    return sum(_size(value) for name, value in tree.items() if name != ENCLOSING)


def _records(fields: Fields, known: frozenset[str] = frozenset()) -> Iterator[tuple[str, dict[str, str]]]:
    """Yield a message's values by path, then the path and values of each list entry.

    known: paths that are lists in other messages. A single part there counts as one entry.
    """
    own: dict[str, str] = {}
    lists: list[tuple[str, dict[str, str]]] = []
    _gather(fields, "", own, lists, known)
    yield "", own
    yield from lists


def _gather(
    tree: dict[str, Any],
    holder: str,
    own: dict[str, str],
    lists: list[tuple[str, dict[str, str]]],
    known: frozenset[str] = frozenset(),
) -> None:
    for name, value in tree.items():
        if name in (ENCLOSING, "@line", "#"):
            continue
        if isinstance(value, str):
            own[holder + name] = value
        elif isinstance(value, dict) and holder + name not in known:
            _gather(value, f"{holder}{name}/", own, lists, known)
        else:
            for entry in [value] if isinstance(value, dict) else value:
                inside: dict[str, str] = {}
                _gather(entry, "", inside, [])  # nested lists are discarded
                lists.append((holder + name, inside))
