"""Rejects a message that gives two values where a standard lets a field repeat, but only one can count."""

from collections.abc import Iterator, Sequence
from decimal import Decimal

from adapters.bounded_problem import build_problem
from adapters.format import NativeMessage
from adapters.mapping.base.field_classes import SingleValue, overlaps, to_comparable
from adapters.mapping.base.paths import find, parse_path
from adapters.mapping.rules.rules import MappingFile
from adapters.messages import CodedText
from canonical.problems import Problem, Rule


def find_contradictions(
    mapping: MappingFile, entries: Sequence[SingleValue], message: NativeMessage
) -> Iterator[Problem]:
    """Yield a problem for the first occurrence of each entry that differs from an earlier one."""
    for entry in entries:
        if sum(len(get(message.fields)) for get in entry.getters) <= 1:
            continue
        places = (at for at in entry.at if not any(overlaps(at, ignored) for ignored in mapping.ignores))
        earlier: dict[tuple[str, ...], str | Decimal] = {}
        for place, field in (found for at in places for found in find(message.fields, parse_path(at))):
            text = field.get(entry.component) if isinstance(field, dict) else None
            if not isinstance(text, str) or (entry.values and text not in entry.values):
                continue
            value, unit = to_comparable(text), tuple(field.get(name, "") for name in entry.per)
            if earlier.setdefault(unit, value) != value:
                advice = CodedText("material_two_values")
                yield build_problem(
                    field=place, value=text, rule=Rule.STRUCTURE, text=advice, line=message.line
                )
                break
