"""Types that mapping tools use for formats whose file structure a mapping defines under [layout].

A format is listed in LAYOUTS of adapters/catalog.py if the client chooses its layout, such as the columns of
a file. Formats whose messages a standard defines are not.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from pydantic import BaseModel

from adapters.document_tree import Element


@dataclass(frozen=True, slots=True)
class SampleColumn:
    """One field of a client's sample file, with the values found in it.

    place: its path in a mapping. name: its label, if any. values: one per record, empty ones too. group:
    the repeating group that holds it. codes: from the client's field specification, {"1": "新規"}.
    """

    place: str
    name: str
    values: tuple[str, ...]
    group: str = ""
    codes: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class LayoutSketch:
    """A draft [layout] inferred from a client's sample file.

    layout: the settings, without `name`. columns: all readable fields. remarks: review hints, by setting.
    """

    layout: dict[str, Any]
    columns: tuple[SampleColumn, ...]
    remarks: Mapping[str, str] = field(default_factory=dict)


FieldSpecification = Sequence[Mapping[str, str]]
"""A client's specification of its fields: one row per field, keyed by column name."""


@dataclass(frozen=True, slots=True)
class LayoutFields:
    """The field names that a layout defines: at message level, and inside the entries of `rows`."""

    outside: frozenset[str]
    inside: frozenset[str] = frozenset()


@dataclass(frozen=True, slots=True)
class LayoutEntry:
    """Registry entry of a format whose file structure is configurable. model: the schema of [layout].

    places: lists a layout's fields; None if any name may occur. sketch: infers a layout from a sample and an
    optional field specification; returns None for another format, raises ValueError if that is inconsistent.
    JSON and XML need none: their elements show their structure.
    read_elements: parses a file by its layout for the table reader; None if the files are tables already.
    The last argument of both is the character set of a file that is not Unicode.
    """

    model: type[BaseModel]
    places: Callable[[Any], LayoutFields] | None
    sketch: Callable[[bytes, FieldSpecification, str], LayoutSketch | None] = lambda *_: None
    read_elements: Callable[[bytes, Any, str], Sequence[Element]] | None = None
