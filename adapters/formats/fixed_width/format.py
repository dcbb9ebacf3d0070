"""The codec of fixed-width files: records of one length, with optional line ends, header and trailer.

NativeMessage.fields is {"@line": …, "header": {field: text}, "trailer": {…}, field: text, …} for a single
detail. With `group_by` the details of one group are one message: the grouping fields are at the top, and each
whole detail is under "rows". If the layout has parent records, each parent and the details after it are one
message, with the parent's fields at the top.

A bad field invalidates only its own message. The whole file is rejected if records may be missing or shifted:
one has the wrong length or an unknown prefix, or the trailer's counts or totals are wrong.
"""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from decimal import Decimal
from typing import Final

from adapters.bounded_problem import build_problem
from adapters.charsets import decode_text, narrow_unicode
from adapters.control_totals import parse_summand
from adapters.format import Fields, NativeMessage
from adapters.formats.fixed_width.ebcdic import decode_field, encode_field
from adapters.formats.fixed_width.layout import (
    LINE,
    ROWS,
    FieldOfRecord,
    FixedWidthLayout,
    RecordLayout,
    Role,
)
from adapters.formats.fixed_width.shifted_numbers import SHIFTED, find_shifted
from adapters.formats.fixed_width.values import format_field, parse_field
from canonical.problems import PROBLEMS_PER_MESSAGE_MAX, Problem, Rule, shortened

WHOLE_FILE = "file"
_LINE_ENDS = (b"\r\n", b"\n", b"\r")
_LINE_ENDS_OF_MAINFRAMES = (b"\r\x25", b"\x25", b"\x15")
NOTHING = "The file has no details; if you have nothing to send, send no file."
DOS_END_OF_FILE = b"\x1a"
_BODY: Final = ("parent", "detail")
_DIGITS: Final = ("number", "zoned")


@dataclass(slots=True)
class ParsedRecord:
    """One parsed record of a fixed-width file, with its number and the problems in its fields."""

    number: int
    role: Role
    fields: Fields = field(default_factory=dict)
    problems: list[Problem] = field(default_factory=list)


class RecordsRejectedError(Exception):
    """A whole fixed-width file is unusable. Never leaves the format."""

    def __init__(self, rule: Rule, text: str, line: int | None = None) -> None:
        super().__init__(text)
        self.problem = build_problem(field=WHOLE_FILE, rule=rule, text=text, line=line)


class FixedWidthFormat:
    """The codec of fixed-width files of one layout."""

    def __init__(self, layout: FixedWidthLayout) -> None:
        self._layout = layout
        self._starts: dict[Role, bytes] = {
            record.role: encode_field(record.starts, layout.encoding) for record in layout.records
        }
        self._places: dict[Role, list[tuple[FieldOfRecord, int]]] = {
            record.role: record.places() for record in layout.records
        }
        self._slots = {record.role: record.locate_slots() for record in layout.records}
        self._blank = encode_field(" ", layout.encoding) + b"\0"
        # Packed and binary fields may contain line-end bytes.
        kinds = {each.kind for record in layout.records for each in record.fields}
        self._is_binary = bool(kinds & {"packed", "binary"})
        self._line_ends = (*_LINE_ENDS, *(_LINE_ENDS_OF_MAINFRAMES if layout.is_ebcdic else ()))
        self._line_end = re.compile(b"|".join(map(re.escape, self._line_ends)))

    def decode(self, raw: bytes) -> tuple[NativeMessage, ...]:
        """Decode a message per detail or group of details; a rejected file gives one without fields."""
        try:
            return tuple(self._messages(self._read_all(self._cut(raw), 1)))
        except RecordsRejectedError as refused:
            return (NativeMessage(self._layout.name, {}, (refused.problem,)),)

    def encode(self, messages: Sequence[NativeMessage]) -> bytes:
        """Encode messages as a file with header and trailer, computing the counts and totals."""
        return b"".join(self._bytes(record, fields)[0] for record, fields in self._list_outgoing(messages))

    def losses(self, messages: Sequence[NativeMessage]) -> list[Problem]:
        """Return a problem for each value that is too wide for its field or cannot be encoded."""
        return [
            build_problem(
                field=name,
                value=shortened(value),
                rule=Rule.UNSUPPORTED,
                text="The field cannot hold this value; make it wider in the layout.",
                line=number,
            )
            for number, (record, fields) in enumerate(self._list_outgoing(messages), start=1)
            for name, value in self._bytes(record, fields)[1]
        ]

    def _cut(self, raw: bytes) -> list[bytes]:
        """Split a file into records. Raises RecordsRejectedError if that is impossible."""
        layout, size = self._layout, self._layout.record_bytes
        if len(raw) > layout.bytes_max:
            text = f"The file has {len(raw):,} bytes, and the limit is {layout.bytes_max:,}: split it."
            raise RecordsRejectedError(Rule.TOO_LARGE, text)
        raw = self._unmarked(raw)
        if not self._is_binary or len(raw) % size == 1:
            raw = raw.removesuffix(DOS_END_OF_FILE)
        if not raw.strip():
            raise RecordsRejectedError(Rule.EMPTY, NOTHING)
        found = self._whole(raw)
        if found is None or (len(found[-1]) < size and self._is_trimmed(raw)):
            found = self._lines(raw)
        wrong = next((number for number, record in enumerate(found, start=1) if len(record) != size), None)
        if wrong is not None:
            text = (
                f"Record {wrong} has {len(found[wrong - 1])} bytes; each must have {size}."
                " Correct it, and send the file again."
            )
            raise RecordsRejectedError(Rule.STRUCTURE, text, wrong)
        return found

    def _unmarked(self, raw: bytes) -> bytes:
        """Convert a file that an editor saved with a byte order mark to the layout's encoding."""
        if self._is_binary or self._layout.is_ebcdic or narrow_unicode(raw) == raw:
            return raw
        try:
            return decode_text(raw).encode(self._layout.encoding)
        except ValueError as error:
            text = f"The file has characters outside the agreed encoding: save it in {self._layout.encoding}."
            raise RecordsRejectedError(Rule.UNDECODABLE, text) from error

    def _is_trimmed(self, raw: bytes) -> bool:
        """Return whether a short last record lacks only spaces, or a trailer would reveal a cut."""
        has_lines = not self._is_binary and self._line_end.search(raw) is not None
        return has_lines and ("trailer" in self._starts or self._line_end.search(raw[-2:]) is not None)

    def _lines(self, raw: bytes) -> list[bytes]:
        """Split a file into records, undoing an editor's changes to trailing spaces and blank lines."""
        size, space = self._layout.record_bytes, encode_field(" ", self._layout.encoding)
        lines = [line for line in self._line_end.split(raw) if line]
        while lines and not lines[-1].strip(space):
            lines.pop()
        return [line[:size] + line[size:].rstrip(space) + space * (size - len(line)) for line in lines]

    def _whole(self, raw: bytes) -> list[bytes] | None:
        """Split a file into full records with one common line end or none; None if that fails."""
        size = self._layout.record_bytes
        ends = [each for each in self._line_ends if raw.startswith(each, size)]
        if self._is_binary or not self._line_end.search(raw):
            ends.append(b"")
        for end in ends:
            starts = range(0, len(raw), size + len(end))
            if all(raw[at + size : at + size + len(end)] in (end, b"") for at in starts):
                return [raw[at : at + size] for at in starts]
        return None

    def _read_all(self, records: Sequence[bytes], first: int) -> list[ParsedRecord]:
        """Parse consecutive records, numbered from `first`, and flag shifted numeric fields."""
        reads = [self._read(record, number) for number, record in enumerate(records, start=first)]
        for role, places in self._places.items():
            alike = [at for at, read in enumerate(reads) if read.role == role]
            for kind, start in (place for place in places if place[0].kind in _DIGITS):
                cells = [records[at][start : start + kind.bytes] for at in alike]
                for place in find_shifted(cells, kind, self._layout.encoding):
                    self._spoil(reads[alike[place]], kind, cells[place], SHIFTED)
        return reads

    def _read(self, record: bytes, number: int) -> ParsedRecord:
        role = self._role_of(record)
        if role is None:
            known = ", ".join(repr(each.starts) for each in self._layout.records)
            text = f"Record {number} has an unknown record type; it must begin with {known}."
            raise RecordsRejectedError(Rule.STRUCTURE, text, number)
        read = ParsedRecord(number, role)
        for kind, start in self._places[role]:
            raw = record[start : start + kind.bytes]
            # COBOL clears an unused entry as a whole, so its packed and binary fields hold no numbers.
            if (slot := self._slots[role].get(kind.name)) and not record[slot].strip(self._blank):
                read.fields[kind.name] = ""
                continue
            try:
                read.fields[kind.name] = parse_field(raw, kind, self._layout.encoding)
            except ValueError as error:
                self._spoil(read, kind, raw, f"{error}")
        return read

    def _spoil(self, read: ParsedRecord, kind: FieldOfRecord, raw: bytes, why: str) -> None:
        """Add a problem for a record's field, unless the field already has one."""
        read.fields[kind.name] = shown = shortened(_shown(raw, kind, self._layout.encoding))
        if all(problem.field != kind.name for problem in read.problems):
            text = why.capitalize() + "."
            found = build_problem(
                field=kind.name, value=shown, rule=Rule.MALFORMED, text=text, line=read.number
            )
            read.problems.append(found)

    def _role_of(self, record: bytes) -> Role | None:
        for role, start in self._starts.items():
            if record.startswith(start):
                return role
        return None

    def _messages(self, records: list[ParsedRecord]) -> Iterator[NativeMessage]:
        body = [read for read in records if read.role in _BODY]
        around: dict[Role, ParsedRecord] = {
            role: self._one(role, records) for role in self._starts if role not in _BODY
        }
        if trailer := around.get("trailer"):
            below: list[tuple[Role, Fields]] = [(read.role, read.fields) for read in records]
            unread = next((problem for read in body for problem in read.problems), None)
            self._check(trailer, self._sums(self._layout.record("trailer"), below), unread)
        if not body:
            raise RecordsRejectedError(Rule.EMPTY, NOTHING)
        yield from self._build_messages(body, around)

    def _build_messages(
        self, body: list[ParsedRecord], around: Mapping[Role, ParsedRecord]
    ) -> Iterator[NativeMessage]:
        """Build messages from details and parents. around: the file's header and trailer."""
        outer: Fields = {role: read.fields for role, read in around.items()}
        around_it = [problem for read in around.values() for problem in read.problems]
        shared = (*self._layout.group_by, *self._layout.shared)
        for group in self._grouped(body):
            first = group[0]
            problems = [*around_it, *(problem for read in group for problem in read.problems)]
            problems += [problem for read in group[1:] for problem in self._unshared(read, first)]
            fields: Fields = {LINE: str(first.number), **outer}
            if self._layout.has_parents:
                problems += self._miscounted(first, group[1:])
                fields |= first.fields
                fields[ROWS] = [{LINE: str(read.number), **read.fields} for read in group[1:]]
            elif self._layout.group_by:
                fields |= {name: first.fields[name] for name in shared}
                fields[ROWS] = [{LINE: str(read.number), **read.fields} for read in group]
            else:
                fields |= first.fields
            kept = tuple(problems[:PROBLEMS_PER_MESSAGE_MAX])
            yield NativeMessage(self._layout.name, fields, kept, first.number, shared=shared)

    def _miscounted(self, parent: ParsedRecord, details: list[ParsedRecord]) -> Iterator[Problem]:
        """Yield a problem for each count or total of a parent that does not match its details."""
        below: list[tuple[Role, Fields]] = [(read.role, read.fields) for read in details]
        for name, value in self._sums(self._layout.record("parent"), below).items():
            stated = str(parent.fields[name])
            if stated not in ("", value):
                text = (
                    f"The detail records after this record add up to {value}: correct it, or send what is "
                    "missing."
                )
                yield build_problem(field=name, value=stated, rule=Rule.SUM, text=text, line=parent.number)

    def _unshared(self, read: ParsedRecord, first: ParsedRecord) -> Iterator[Problem]:
        """Yield a problem for each shared field in which a detail differs from its group's first."""
        for name in self._layout.shared:
            here, there = read.fields[name], first.fields[name]
            if here != there:
                text = f"Record {first.number} of the same message says {there!r}; the values must be equal."
                value = shortened(str(here))
                yield build_problem(field=name, value=value, rule=Rule.STRUCTURE, text=text, line=read.number)

    def _one(self, role: Role, records: list[ParsedRecord]) -> ParsedRecord:
        found = [read for read in records if read.role == role]
        place = 0 if role == "header" else -1
        if len(found) != 1 or records[place] is not found[0]:
            raise build_misplaced_error(role)
        return found[0]

    def _check(
        self, trailer: ParsedRecord, expected: Mapping[str, str], unread: Problem | None = None
    ) -> None:
        """Raise RecordsRejectedError if the trailer's fields differ from the expected values, `expected`.

        unread: the first field of the details that could not be read.
        """
        for name, value in expected.items():
            stated = trailer.fields[name]
            if stated != value:
                text = (
                    f"{name} of the trailer is {stated}, but the details give {value}: nothing was used. "
                    "Correct the file."
                )
                if unread is not None:
                    text += f" Look at record {unread.line} first: its {unread.field} is {unread.value!r}."
                raise RecordsRejectedError(Rule.SUM, text, trailer.number)

    def _sums(self, record: RecordLayout, below: Sequence[tuple[Role, Fields]]) -> dict[str, str]:
        """Compute the counts and totals that a trailer or parent must state for the records `below`."""
        roles = Counter(role for role, _ in below)
        expected = {
            name: str(roles[of] if of != "every" else len(below)) for name, of in record.count_fields.items()
        }
        for name, of in record.totals.items():
            summed = self._layout.find_summed_role(of)
            expected[name] = sum_values(fields.get(of, "") for role, fields in below if role == summed)
        return expected

    def _grouped(self, body: list[ParsedRecord]) -> Iterable[list[ParsedRecord]]:
        if self._layout.has_parents:
            return _families(body)
        if not self._layout.group_by:
            return ([read] for read in body)
        groups: dict[tuple[object, ...], list[ParsedRecord]] = {}
        for read in body:
            groups.setdefault(tuple(read.fields[name] for name in self._layout.group_by), []).append(read)
        return groups.values()

    def _list_outgoing(self, messages: Sequence[NativeMessage]) -> Iterator[tuple[RecordLayout, Fields]]:
        around = [record for record in self._layout.records if record.role not in _BODY]
        below: list[tuple[Role, Fields]] = [(record.role, {}) for record in around]
        for record in around:
            if record.role == "header":
                yield record, _part(messages, "header")
        for message in messages:
            for role, fields in self._records_of(message.fields):
                below.append((role, fields))
                yield self._layout.record(role), fields
        for record in around:
            if record.role == "trailer":
                yield record, {**_part(messages, "trailer"), **self._sums(record, below)}

    def _records_of(self, fields: Fields) -> Iterator[tuple[Role, Fields]]:
        """Yield a message's parent record, if any, then its detail records."""
        common = {name: value for name, value in fields.items() if isinstance(value, str)}
        rows = fields.get(ROWS, [] if self._layout.has_parents else [{}])
        assert isinstance(rows, list), f"{ROWS!r} is a list of records"
        repeated = common
        if self._layout.has_parents:
            repeated = {name: common[name] for name in self._layout.shared if name in common}
        details: list[tuple[Role, Fields]] = [("detail", {**repeated, **row}) for row in rows]
        if self._layout.has_parents:
            yield "parent", {**common, **self._sums(self._layout.record("parent"), details)}
        yield from details

    def _bytes(self, record: RecordLayout, fields: Fields) -> tuple[bytes, list[tuple[str, str]]]:
        """Encode a record, and list the values that do not fit it."""
        encoding = self._layout.encoding
        raw = bytearray(encode_field(" ", encoding) * self._layout.record_bytes)
        raw[: len(self._starts[record.role])] = self._starts[record.role]
        lost: list[tuple[str, str]] = []
        for kind, start in self._places[record.role]:
            value = fields.get(kind.name, "")
            assert isinstance(value, str), f"{kind.name!r} must be text"
            if value or start >= len(self._starts[record.role]):
                raw[start : start + kind.bytes], holds = format_field(value, kind, encoding)
                lost += [] if holds else [(kind.name, value)]
        return bytes(raw) + encode_field(self._layout.line_end, encoding), lost


def build_misplaced_error(role: Role) -> RecordsRejectedError:
    """Build the error for a file whose header is not first, or whose trailer is not last."""
    where = "first" if role == "header" else "last"
    text = (
        f"The {where} record must be the only {role}: the file may be cut off, or several may have been put "
        "together, so none of it was used."
        " Send each file whole, on its own."
    )
    return RecordsRejectedError(Rule.STRUCTURE, text)


def build_orphan_error(number: int) -> RecordsRejectedError:
    """Build the error for a file in which detail record `number` precedes every parent record."""
    text = (
        f"Record {number} is a detail without a parent before it: records may be missing, so none was used."
        " Send the whole file again."
    )
    return RecordsRejectedError(Rule.STRUCTURE, text, number)


def _shown(raw: bytes, kind: FieldOfRecord, encoding: str) -> str:
    """Format an invalid field for display, as text if possible, else in hexadecimal."""
    try:
        return raw.hex(" ") if kind.kind in ("packed", "binary") else decode_field(raw, encoding)
    except UnicodeDecodeError:
        return raw.hex(" ")


def _families(body: list[ParsedRecord]) -> list[list[ParsedRecord]]:
    """Group each parent record with the detail records that follow it."""
    found: list[list[ParsedRecord]] = []
    for read in body:
        if read.role == "parent":
            found.append([read])
        elif found:
            found[-1].append(read)
        else:
            raise build_orphan_error(read.number)
    return found


def _part(messages: Sequence[NativeMessage], role: str) -> Fields:
    """Return the header or trailer fields, which all messages of a file share."""
    found = messages[0].fields.get(role, {}) if messages else {}
    assert isinstance(found, dict), f"{role!r} is one record"
    return found


def sum_values(values: Iterable[object]) -> str:
    """Add up decimal values and return the sum as text. Non-numbers, reported elsewhere, count as 0."""
    total = sum((parse_summand(str(value)) or 0 for value in values), Decimal(0))
    text = f"{total:f}"
    return (text.rstrip("0").rstrip(".") if "." in text else text) or "0"
