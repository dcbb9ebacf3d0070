"""Parse the text block (block 4) of a SWIFT MT message into the tree that mappings read.

Fields and sequences are placed as the tables define them. If a 16R or 16S is missing, a field's place is
usually still clear: it is the nearest enclosing sequence that allows the field.
"""

import re
from dataclasses import dataclass
from functools import lru_cache
from typing import Any, NamedTuple

from adapters.format import Fields
from adapters.formats.swift_mt.findings import ComponentFault, MtFindings
from adapters.formats.swift_mt.layout import MtSequence
from adapters.formats.swift_mt.read_value import KEPT_CHARACTERS_MAX, read_value
from canonical.problems import Rule

DEPTH_MAX = 16  # real messages nest at most four sequences
UNQUALIFIED = ("23", "28", "35")
_FIELD_START = re.compile(r"\n:(?=[0-9]{2}[A-Z]?:)")
_MARGIN = r"((?:[^\S\n]|>)++)"  # indentation or quoting added by email
_FIRST_INDENTED = re.compile(rf"[\s>]*\n{_MARGIN}:[0-9]{{2}}[A-Z]?:")
_SEQUENCE_NAME = re.compile(r"[A-Za-z0-9]{1,16}")
_TEXT_LIKE_A_FIELD = re.compile(r"\n:(?![0-9]{2}[A-Z]?:)")


@dataclass(slots=True)
class _Open:
    """A sequence that is being read.

    layout: None if it is not allowed here. number: the entry's number from 1, or 0 if it does not repeat.
    """

    name: str
    layout: MtSequence | None
    fields: Fields
    holder: "_Open | None" = None
    number: int = 0

    @property
    def place(self) -> str:
        """The path prefix of its fields, such as "SETDET/AMT[2]/"."""
        if self.holder is None:
            return ""
        entry = f"[{self.number}]" if self.number else ""
        return f"{self.holder.place}{self.name}{entry}/"


class _Field(NamedTuple):
    """A parsed field of a sequence. name: its key in the tree."""

    name: str
    part: Fields
    is_repeated: bool
    findings: tuple[ComponentFault, ...]


def read_text(text: str, top: MtSequence, notes: MtFindings) -> tuple[Fields, bool]:
    """Parse block 4, which has LF line ends, into fields; also return whether all sequences closed."""
    tree: Fields = {}
    inner = _Open("", top, tree)
    open_sequences = [inner]
    text = _without_margin(f"\n{text}")
    before, *pieces = _FIELD_START.split(text) if _TEXT_LIKE_A_FIELD.search(text) else text.split("\n:")
    if before.strip():
        notes.add_objection(
            "text", before, Rule.STRUCTURE, "not a field: start each with a colon, its number and a colon"
        )
    for piece in pieces:
        tag = piece[:4]
        if tag == "16R:":
            layout = inner.layout.sequences.get(piece[4:]) if inner.layout else None
            if layout is not None:
                open_sequences.append(_entry(inner, layout, notes))
            else:
                _open(open_sequences, piece[4:].strip(), notes)
            inner = open_sequences[-1]
        elif tag == "16S:":
            if inner.name == piece[4:] and inner.holder is not None:
                open_sequences.pop()
            else:
                _close(open_sequences, piece[4:].strip(), notes)
            inner = open_sequences[-1]
        elif inner.layout is not None:
            read = _read_field if len(piece) <= KEPT_CHARACTERS_MAX else _read_field.__wrapped__
            found = read(inner.layout, piece)
            if found is None:
                _put_around(open_sequences, piece, notes)
            elif found.findings or found.is_repeated or found.name in inner.fields:
                _put(inner, found, notes)
            else:
                inner.fields[found.name] = found.part.copy()
    return tree, len(open_sequences) == 1


def _without_margin(text: str) -> str:
    """Strip email indentation or quoting from all lines, if the first field has it."""
    first = _FIRST_INDENTED.match(text)
    if first is None:
        return text
    margin = rf"\n(?:{_MARGIN}(?=:[0-9]{{2}}[A-Z]?:|\n|\Z)|{re.escape(first[1])})"
    return re.sub(margin, "\n", text)


@lru_cache(maxsize=8192)  # sides, dates, parties and securities repeat all day
def _read_field(layout: MtSequence, piece: str) -> _Field | None:
    """Parse a field, starting at its tag; None if the sequence does not allow it."""
    tag, name, value = _parted(piece)
    place = layout.place(name)
    if place is None:
        return None
    components, findings = read_value(tag, value)
    if tag[2:] not in place.options:
        findings += (
            ComponentFault("", value, Rule.STRUCTURE, f"T13: option {tag[2:]} is not allowed for this field"),
        )
    part: Fields = {"option": tag[2:], **components} if components else {}
    return _Field(name, part, place.is_repeated, findings)


def _parted(piece: str) -> tuple[str, str, str]:
    """Split a field into tag, name and the value after the qualifier: "20C", "20SEME", "//A1"."""
    tag, _, value = piece.partition(":")
    value = value.rstrip()
    if value[:1] == ":" and value[5:6] == "/" and value[1:5].isalnum():
        return tag, tag[:2] + value[1:5].upper(), value[5:]
    if value[4:5] == "/" and value[:4].isalpha() and tag[:2] not in UNQUALIFIED:  # a colon is missing
        return tag, tag[:2] + value[:4].upper(), value[4:]
    return tag, tag[:2], value


def _put(holder: _Open, found: _Field, notes: MtFindings) -> None:
    """Add a field to the tree and report its faults."""
    name, part, is_repeated, findings = found
    where, before = holder.place + name, holder.fields.get(name)
    if is_repeated:
        entries: Any = before or []
        where = f"{where}[{len(entries) + 1}]"
        if part:
            entries.append(part.copy())
            holder.fields[name] = entries
    elif before is None and part:
        holder.fields[name] = part.copy()
    elif before == part:
        notes.add_objection(where, "", Rule.STRUCTURE, "occurs twice with the same value: send it once")
    elif name[:2] == "36" and _is_face_and_amortised(before, part):
        _put_face_amount(holder, name, part)
    elif part:
        second = " ".join(str(text) for component, text in part.items() if component != "option")
        notes.add_doubt(where, second, Rule.STRUCTURE, "occurs twice with two values: send one of them")
    for finding in findings:
        notes.add(where, finding)


def _is_face_and_amortised(one: Any, other: Fields) -> bool:
    """Return whether two quantities are the pair that the standard allows: FAMT and AMOR."""
    return isinstance(one, dict) and {str(one.get("type")), str(other.get("type"))} == {"FAMT", "AMOR"}


def _put_face_amount(holder: _Open, name: str, part: Fields) -> None:
    """Keep the face amount of such a pair. An amortised value that differs from it is `amortised`."""
    before: Any = holder.fields[name]
    face, amortised = (part, before) if part["type"] == "FAMT" else (before, part)
    holder.fields[name] = face.copy()
    if amortised.get("quantity") != face.get("quantity"):
        holder.fields[name] = {**face, "amortised": amortised.get("quantity", "")}


def _put_around(open_sequences: list[_Open], piece: str, notes: MtFindings) -> None:
    """Add a misplaced field to the nearest outer sequence that allows it, else keep it for mappings."""
    inner = open_sequences[-1]
    for holder in reversed(open_sequences[:-1]):
        found = _read_field(holder.layout, piece) if holder.layout else None
        if found is not None:
            advice = f"is inside {inner.name}: move it out of that sequence"
            notes.add_objection(holder.place + found.name, "", Rule.STRUCTURE, advice)
            _put(holder, found, notes)
            return
    tag, name, value = _parted(piece)
    advice = "no such field here (T13, T89): ignored unless agreed on"
    notes.add_objection(inner.place + name, value, Rule.UNKNOWN_FIELD, advice)
    components, findings = read_value(tag, value)
    part: Fields = {"option": tag[2:], **components} if components else {}
    _put(inner, _Field(name, part, is_repeated=False, findings=findings), notes)


def _open(open_sequences: list[_Open], name: str, notes: MtFindings) -> None:
    """Open a sequence in the innermost one that allows it, ending any unclosed ones in between."""
    inner = open_sequences[-1]
    holding = range(len(open_sequences) - 1, -1, -1) if inner.layout else ()
    for depth in holding:
        holder = open_sequences[depth]
        layout = holder.layout.sequences.get(name) if holder.layout else None
        if layout is not None:
            if holder is not inner:
                _end(open_sequences, depth + 1, notes)
            open_sequences.append(_entry(holder, layout, notes))
            return
    if inner.layout:
        place = inner.place + (name if _SEQUENCE_NAME.fullmatch(name) else "16R")
        notes.add_doubt(place, name, Rule.UNSUPPORTED, "no such sequence here: its fields are not read")
    if len(open_sequences) < DEPTH_MAX:
        open_sequences.append(_Open(name, None, {}, inner))


def _end(open_sequences: list[_Open], depth: int, notes: MtFindings) -> None:
    """End the sequences from `depth` on, reporting each as unclosed."""
    for unclosed in open_sequences[depth:]:
        notes.add_objection(
            unclosed.place.rstrip("/"), "", Rule.STRUCTURE, f"not closed: write :16S:{unclosed.name}"
        )
    del open_sequences[depth:]


def _entry(holder: _Open, layout: MtSequence, notes: MtFindings) -> _Open:
    """Add a new entry of a sequence to the tree."""
    name, entry = layout.name, Fields()
    before: Any = holder.fields.get(name)
    if layout.is_repeated:
        entries = before or []
        entries.append(entry)
        holder.fields[name] = entries
        return _Open(name, layout, entry, holder, len(entries))
    if before is None:
        holder.fields[name] = entry
    else:
        notes.add_doubt(f"{holder.place}{name}", "", Rule.STRUCTURE, "occurs more than once: send it once")
    return _Open(name, layout, entry, holder)


def _close(open_sequences: list[_Open], name: str, notes: MtFindings) -> None:
    """Close a sequence and any that are still open inside it."""
    depth = next((n for n in range(len(open_sequences) - 1, 0, -1) if open_sequences[n].name == name), 0)
    if not depth:
        place = f"{open_sequences[-1].place}{name}"
        notes.add_objection(
            place, "", Rule.STRUCTURE, f"closed but never opened: write :16R:{name} before it"
        )
        return
    _end(open_sequences, depth + 1, notes)
    del open_sequences[depth]
