"""Reads a fixed-width file as a tree of elements: `header`, a `record` for each trade, and `trailer`."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from adapters.bounded_problem import build_problem
from adapters.document_tree import DETAIL, RECORD, TOO_MANY_VALUES, VALUES_MAX, DocumentError, Element
from adapters.formats.fixed_width.format import FixedWidthFormat
from adapters.formats.fixed_width.layout import LINE, ROWS, SLOT, FixedWidthLayout, RecordLayout
from canonical.problems import Problem, Rule


def read_elements(raw: bytes, layout: FixedWidthLayout, _: str) -> list[Element]:
    """Return a nameless element that holds the file's records. Raises DocumentError."""
    detail = layout.record("detail")
    count = max(len(raw) // layout.record_bytes, raw.count(b"\n"), raw.count(b"\r"))
    if count * len(detail.fields) > VALUES_MAX:
        raise DocumentError(Rule.TOO_LARGE, TOO_MANY_VALUES)
    messages = list[Any](FixedWidthFormat(layout.model_copy(update={"group_by": ()})).decode(raw))
    if not messages[0].fields:
        [problem] = messages[0].problems
        if problem.rule is Rule.EMPTY and raw.strip():  # only a header, or a trailer that counts no records
            return [Element("", "", [], 1)]
        raise DocumentError(problem.rule, problem.text, problem.line)
    around = (one for one in layout.records if one.role in ("header", "trailer"))
    children = [_build_record(one.role, one, messages[0].fields[one.role]) for one in around]
    for message in messages:
        record = _build_record(
            RECORD, layout.record("parent") if layout.has_parents else detail, message.fields
        )
        rows = message.fields[ROWS] if layout.has_parents else ()
        details = [_build_record(DETAIL, detail, one) for one in rows]
        record.children = [*record.children, *details]
        record.problems += (*message.problems, *(problem for one in details for problem in one.problems))
        children.append(record)
    return [Element("", "", children, 1)]


def _build_record(name: str, record: RecordLayout, fields: Mapping[str, Any]) -> Element:
    """Build a record's element, without the counts and totals that the layout checks by itself."""
    checked, line = (
        {*record.count_fields, *record.totals, *record.depending_on.values()},
        int(fields.get(LINE, 0)),
    )
    children = _group_slots(
        [
            Element(one.name, fields[one.name], is_number=one.kind not in ("text", "double"))
            for one in record.fields
            if one.name not in checked
        ]
    )
    problems = tuple(_check_slot_counts(record, fields, children, line))
    return Element(name, "", children, line, is_listed=bool(line), problems=problems)


def _group_slots(fields: Sequence[Element]) -> list[Element]:
    """Turn fields such as FUND(2).QUANTITY into a list's entries. A slot of spaces and zeros is unused."""
    plain, slots = list[Element](), defaultdict[tuple[str, str], list[Element]](list)
    for field in fields:
        if slot := SLOT.match(field.name):
            field.name = field.name[slot.end() :]
            slots[slot["list"], slot["number"]].append(field)
        else:
            plain.append(field)
    used = ((name, own) for (name, _), own in slots.items() if any(one.text.strip("0") for one in own))
    return plain + [Element(name, "", _group_slots(own), is_listed=True) for name, own in used]


def _check_slot_counts(
    record: RecordLayout, fields: Mapping[str, Any], children: Sequence[Element], line: int
) -> Iterator[Problem]:
    """Reject a list that differs from its count: a surplus slot may be left over from the record before."""
    for name, counter in record.depending_on.items():
        used = sum(one.name == name for one in children)
        if (fields[counter].lstrip("0") or "0") != str(used):
            text = f"The record has {used} entries of {name}: correct the count, or clear the unused entries."
            yield build_problem(
                field=counter, value=fields[counter], rule=Rule.SUM, text=text, line=line or None
            )
