"""What tools for mappings ask of a format whose files look as their mapping says under [layout].

A format has a row in LAYOUTS of adapters/catalog.py where its layout is the client's own choice, as the
columns of a file are. Formats whose messages a standard describes have none.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from pydantic import BaseModel


@dataclass(frozen=True, slots=True)
class Column:
    """A native field of a sample. place: as a mapping names it. name: what people call it; empty for none.

    values: in each record, empty texts too. group: the list of a message in whose entries it stands.
    codes: what the client's own list of fields says of its codes: {"1": "新規"}.
    second_name: its text in a second header row. number_formats: of its cells in a workbook.
    doubt: why its figures may have another decimal mark than the layout says, and what to do.
    """

    place: str
    name: str
    values: tuple[str, ...]
    group: str = ""
    codes: Mapping[str, str] = field(default_factory=dict)
    second_name: str = ""
    number_formats: tuple[str, ...] = ()
    doubt: str = ""


@dataclass(frozen=True, slots=True)
class Sketch:
    """What a sample looks like: a first [layout] for it.

    layout: its settings, without `name`; an empty `required` is still to be filled. remarks: what to look at,
    by the setting. columns: all that can be read with it. groups: records may be joined to messages with
    `group_by`. notes: text that is in no column, such as titles. doubts: what the layout cannot read.
    """

    layout: dict[str, Any]
    columns: tuple[Column, ...]
    remarks: Mapping[str, str] = field(default_factory=dict)
    groups: bool = False
    notes: tuple[str, ...] = ()
    doubts: tuple[str, ...] = ()


Described = Sequence[Mapping[str, str]]
"""A client's own list of its fields, a row each, by the names of its columns."""


@dataclass(frozen=True, slots=True)
class NativePlaces:
    """The native places that a layout has: in the whole message, and in the entries of its list `rows`."""

    outside: frozenset[str]
    inside: frozenset[str] = frozenset()


@dataclass(frozen=True, slots=True)
class LayoutRow:
    """model: what [layout] may say. places: the native places of a layout; None where any name may come.

    sketch: of a sample, with the client's list of its fields if there is one; None where the bytes are no
    such file. It raises ValueError where the list contradicts itself.
    """

    model: type[BaseModel]
    places: Callable[[Any], NativePlaces] | None
    sketch: Callable[[bytes, Described], Sketch | None]
