"""Compare two native messages field by field, by meaning, and classify each difference."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import date
from decimal import Decimal, InvalidOperation
from enum import StrEnum
from typing import Any

from adapters.format import Fields, Value
from node.onboarding.shadow.written_fields import Names, OutboundField, OutboundFields

_SMALL = Decimal("0.01")  # largest relative difference that counts as rounding


class DifferenceCause(StrEnum):
    """The reason why a field differs between the two systems, judged from its two values."""

    ROUNDING = "rounding"
    FIGURE = "another figure"
    DATE = "another date"
    VALUE = "another value"
    ONLY_NEW = "only the new one says it"
    ONLY_OLD = "only the old one says it"


@dataclass(frozen=True, slots=True)
class NativeFieldDifference:
    """A field whose value differs between the systems. at: its native name. field: its canonical name."""

    at: str
    field: str
    cause: DifferenceCause
    new: str
    old: str


def find_field_differences(
    new: Fields, old: Fields, known: OutboundFields
) -> Iterator[NativeFieldDifference]:
    """Yield the differences between two native messages, in the order of the new one's fields."""
    yield from _of_trees(new, old, (), known)


def find_unmapped_fields(fields: Fields, known: OutboundFields) -> Iterator[str]:
    """Yield the fields of a message that no mapping writes, and that therefore cannot be compared."""
    for names, _ in _leaves(fields, ()):
        if known.at(names) is None and not names[-1].startswith("@"):
            yield "/".join(names)


def find_explanation(fields: Fields, known: OutboundFields) -> str:
    """Return a message's free-text explanation; empty if it has none."""
    found = ((known.at(names), text) for names, text in _leaves(fields, ()))
    return next((text for field, text in found if field is not None and field.is_free_text), "")


def _of_trees(
    new: Fields, old: Fields, above: Names, known: OutboundFields
) -> Iterator[NativeFieldDifference]:
    for name in dict.fromkeys((*new, *old)):
        if new.get(name) != old.get(name):
            yield from _of_values(new.get(name), old.get(name), (*above, name), known)


def _of_values(
    new: Value | None, old: Value | None, names: Names, known: OutboundFields
) -> Iterator[NativeFieldDifference]:
    if isinstance(new, list) or isinstance(old, list):
        for one, other in _paired(_entries(new), _entries(old)):
            yield from _of_trees(one, other, names, known)
    elif isinstance(new, dict) or isinstance(old, dict):
        yield from _of_trees(_part(new), _part(old), names, known)
    else:
        field = known.at(names)
        if field is not None and not field.is_system_specific:
            yield from _of_texts(new or "", old or "", names, field)


def _of_texts(new: str, old: str, names: Names, field: OutboundField) -> Iterator[NativeFieldDifference]:
    new, old = new.strip(), old.strip()
    if new == old or field.meaning(new or old) == (field.meaning(old) if new and old else 0):
        return  # a figure that is left out is zero
    at = "/".join(names)
    place = next((place for place in field.places if not place.startswith("@")), at)
    yield NativeFieldDifference(at, place, _cause(field, new, old), field.shown(new), field.shown(old))


def _cause(field: OutboundField, new: str, old: str) -> DifferenceCause:
    if not old or not new:
        return DifferenceCause.ONLY_NEW if new else DifferenceCause.ONLY_OLD
    meant = field.meaning(new), field.meaning(old)
    if all(isinstance(one, date) for one in meant):
        return DifferenceCause.DATE
    one, other = _number(meant[0]), _number(meant[1])
    if one is None or other is None:
        return DifferenceCause.VALUE
    return DifferenceCause.ROUNDING if _is_rounded(one, other) else DifferenceCause.FIGURE


def _number(meaning: object) -> Decimal | None:
    try:
        found = Decimal(str(meaning))
    except InvalidOperation:
        return None
    return found if found.is_finite() else None


def _is_rounded(one: Decimal, other: Decimal) -> bool:
    """Return whether two figures differ only by rounding: by one in the last place of the coarser."""
    places = (int(figure.as_tuple().exponent) for figure in (one, other))
    apart = abs(one - other)
    return apart <= Decimal(1).scaleb(max(places)) and apart <= _SMALL * max(abs(one), abs(other))


def _paired(new: Sequence[Fields], old: Sequence[Fields]) -> Iterator[tuple[Fields, Fields]]:
    """Pair group entries by their first fields if those are unique, otherwise by position."""
    one, other = _named(new), _named(old)
    if one is None or other is None or not one.keys() & other.keys():
        for number in range(max(len(new), len(old))):
            yield _entry(new, number), _entry(old, number)
        return
    for name in dict.fromkeys((*one, *other)):
        yield one.get(name, {}), other.get(name, {})


def _named(entries: Sequence[Fields]) -> dict[str, Fields] | None:
    found = {str(next(iter(entry.values()), "")): entry for entry in entries}
    return found if len(found) == len(entries) else None


def _entry(entries: Sequence[Fields], number: int) -> Fields:
    return entries[number] if number < len(entries) else {}


def _entries(value: Value | None) -> list[Fields]:
    if isinstance(value, list):
        return value
    return [value] if isinstance(value, dict) else []


def _part(value: Any) -> Fields:
    return value if isinstance(value, dict) else {}


def _leaves(fields: Fields, above: Names) -> Iterator[tuple[Names, str]]:
    for name, value in fields.items():
        if isinstance(value, str):
            yield (*above, name), value
        else:
            for entry in _entries(value):
                yield from _leaves(entry, (*above, name))
