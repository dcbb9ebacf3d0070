"""Reads the conditions of a standard message by the `[[condition]]` tables of its format."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any, Final

from pydantic import ValidationError

from adapters.mapping.base.field_classes import ConditionFields, field_classes, overlaps
from adapters.mapping.base.paths import Tree, find, parse_path
from adapters.mapping.converters.converters import flatten_text
from adapters.mapping.converters.free_text import sanitize_remark
from canonical.conditions import CODE_LISTS, NO_CONDITIONS, OWN, Conditions, list_codes
from canonical.message import Role
from canonical.settlement.annotations import CAPACITIES, VALUE_CHARACTERS_MAX, Annotation, AnnotationKind

SHORT_SALES: Final = {
    "fix": ("54", {"5": "short", "6": "short_exempt"}),
    "iso20022": ("TradDtls/Sd", {"SESH": "short", "SSEX": "short_exempt"}),
}
"""The field of the side in each format, and its codes for short sales."""
STANDARD_ISSUER: Final = "ISO"
"""The issuer of a standard code that stands as a proprietary one, because the message's list lacks it."""


class ConditionReader:
    """Reads a format's conditions, except those that a mapping ignores by native or canonical name."""

    def __init__(self, format_name: str, ignores: Sequence[str] = ()) -> None:
        tables = list(field_classes(format_name).condition)
        if format_name in SHORT_SALES:
            place, codes = SHORT_SALES[format_name]
            tables.append(ConditionFields(at=(place,), to="short_sale", values=tuple(codes), codes=codes))
        self._places: dict[str, list[tuple[str, ConditionFields]]] = {}
        for fields in tables:
            for place in fields.places:
                names = (place, place.rpartition("/")[2], f"78/{place}", fields.to or place)
                if not any(overlaps(name, ignored) for name in names for ignored in ignores):
                    self._places.setdefault(place.partition("/")[0], []).append((place, fields))

    def read(self, level: Tree, author: Role) -> tuple[Conditions | None, list[Annotation]]:
        """Return a level's conditions, and an annotation for each that the layout cannot hold."""
        conditions, unread = None, []
        for place, fields, text in self._list_stated(level):
            if (more := _add_codes(conditions, fields.to, fields.translate(text))) is not None:
                conditions = more
            elif fields.to in CAPACITIES:
                unread.append(Annotation(AnnotationKind.OWN_CONDITION, fields.to, text.upper(), author))
            elif fields.to in OWN:
                unread.append(Annotation(AnnotationKind.OWN_CONDITION, place, text, author))
            else:
                unread.append(Annotation(AnnotationKind.CONDITION, place, text))
        return conditions, unread

    def reads(self, place: str) -> bool:
        """Return whether a native path is that of a condition, or lies within one."""
        known = self._places.get(place.partition("/")[0], ())
        return any(f"{place}/".startswith(f"{one}/") for one, _ in known)

    def _list_stated(self, level: Tree) -> Iterator[tuple[str, ConditionFields, str]]:
        for name in sorted(self._places.keys() & level.keys()):
            for place, fields in self._places[name]:
                for _, value in find(level, parse_path(place)):
                    if fields.binds(text := _read_code(value)):
                        yield place, fields, text


def _add_codes(conditions: Conditions | None, name: str, codes: tuple[str, ...]) -> Conditions | None:
    """Add a condition; None if it has no field, does not fit it, or contradicts what the field has."""
    every = tuple(dict.fromkeys((*list_codes(conditions, name), *codes)))
    if not name or name in CAPACITIES or (len(every) > 1 and name not in CODE_LISTS):
        return None
    value: Any = every if name in CODE_LISTS else next(iter(every))
    try:
        return replace(conditions or NO_CONDITIONS, **{name: value})
    except ValidationError:
        return None


def _read_code(value: object) -> str:
    """Return a condition's code, after its issuer if it has one: "CRST/GBSX"."""
    if isinstance(value, dict):
        if inner := value.get("Prtry") or value.get("Ind"):
            return _read_code(inner)
        scheme = value.get("issuer") or f"{value.get('Issr', '')}{value.get('SchmeNm', '')}"
        parts = (scheme, *(value.get(name) for name in ("code", "Id", "bic")))
        value = "/".join(one for one in parts if isinstance(one, str) and one) or value
    return clean_value(flatten_text(value)).removeprefix(f"{STANDARD_ISSUER}/")


def clean_value(text: str) -> str:
    """Fit a stated text to one short line."""
    text = text if text.isalnum() else sanitize_remark(text).replace("\n", " ")
    return text[:VALUE_CHARACTERS_MAX].strip()
