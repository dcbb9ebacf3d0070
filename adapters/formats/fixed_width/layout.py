"""The layout of a client's fixed-width files, as its mapping states it under [layout]."""

import re
from typing import Annotated, Final, Literal, Self, get_args

from pydantic import BaseModel, ConfigDict, Field, model_validator

from adapters.charsets import Charset
from adapters.formats.fixed_width.ebcdic import PAGES

ROWS: Final = "rows"
"""The key that holds a message's detail records."""
LINE: Final = "@line"
"""The key that holds a record's number in the file, from 1."""
SLOT: Final = re.compile(r"(?P<list>[^.()]+)\((?P<number>\d+)\)\.(?=.)")
"""The beginning of a field's name in one entry of a list, as in FUND(2).QUANTITY."""

Name = Annotated[str, Field(min_length=1, max_length=128, pattern=r"^[^@/\[\]]")]
Role = Literal["header", "parent", "detail", "trailer"]
Counted = Literal["detail", "parent", "every"]


class FieldOfRecord(BaseModel):
    """The definition of one field in a fixed-width record."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    name: Name
    """The name by which the mapping's rules refer to the field."""
    bytes: int = Field(ge=1, le=4_096)
    """The field's length."""
    at: int | None = Field(default=None, ge=1)
    """The field's first byte, counted from 1. By default it follows the previous field."""
    kind: Literal["text", "number", "zoned", "packed", "binary", "double"] = "text"
    """`text` is padded with spaces. `number` has zero-padded digits, and may have a sign at either end. In
    `zoned` (`PIC S9`) the last digit carries the sign: `130{` is 1300, and `130}` is -1300. `packed` is
    `COMP-3`, and `binary` is big-endian `COMP`. `double` (`PIC N` or `PIC G`) has only double-byte EBCDIC
    characters, without shift bytes."""
    decimals: int = Field(default=0, ge=0, le=10)
    """Implied decimal places: with 2, `284550` is 2845.5."""


class RecordLayout(BaseModel):
    """The layout of one record type in a fixed-width file: header, parent, detail or trailer."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    role: Role
    """A layout has one `detail`, and each other role at most once. A `parent` begins a message, to which the
    details after it belong."""
    starts: str = ""
    """The text that each record of this kind begins with. A file with one kind of record needs none."""
    fields: tuple[FieldOfRecord, ...] = Field(min_length=1)
    """The fields in their order."""
    counts: str | dict[str, Counted] = ""
    """In a trailer or parent: the field that has the number of details. For several: `{ blocks = "parent",
    funds = "detail", lines = "every" }`."""
    totals: dict[str, str] = Field(default={})
    """In a trailer or parent: each field that has a sum, with the field of the details that it adds up. If
    only the parents have that field, theirs is added up."""
    depending_on: dict[str, str] = Field(default={})
    """With `[table]`: the field that counts the used entries of a list, as in `{ FUND = "FUND-COUNT" }`."""

    @model_validator(mode="after")
    def _is_coherent(self) -> Self:
        names = [each.name for each in self.fields]
        if twice := sorted({name for name in names if names.count(name) > 1}):
            raise ValueError(f"{self.role} names a field twice: {', '.join(twice)}")
        named = {*self.totals, *self.count_fields}
        if named and self.role not in ("trailer", "parent"):
            raise ValueError(f"counts and totals belong to a trailer or a parent, not to a {self.role}")
        if absent := sorted({*named, *self.depending_on.values()} - set(names)):
            raise ValueError(
                f"counts and totals name fields that the {self.role} lacks: {', '.join(absent)}."
                " Correct the names"
            )
        if self.role == "parent" and {*self.count_fields.values()} - {"detail"}:
            raise ValueError("a parent can count only its details")
        list(self.places())
        return self

    @property
    def count_fields(self) -> dict[str, Counted]:
        """The record's count fields, each with the records that it counts: detail, parent or every."""
        if isinstance(self.counts, str):
            return {self.counts: "detail"} if self.counts else {}
        return self.counts

    def places(self) -> list[tuple[FieldOfRecord, int]]:
        """Return each field with its byte offset, from 0. Raises ValueError if two fields overlap."""
        found, end = [], 0
        for each in self.fields:
            start = end if each.at is None else each.at - 1
            if start < end:
                raise ValueError(
                    f"{self.role}: {each.name} begins within the field before it:"
                    " correct `at`, or that field's `bytes`"
                )
            found.append((each, start))
            end = start + each.bytes
        return found

    def locate_slots(self) -> dict[str, slice]:
        """Return the bytes of the list's entry that a field belongs to, by the name of each such field."""
        entries = {each.name: each.name.rpartition(").")[0] for each in self.fields if SLOT.match(each.name)}
        spans = dict[str, slice]()
        for each, start in self.places():
            if entry := entries.get(each.name):
                spans[entry] = slice(spans[entry].start if entry in spans else start, start + each.bytes)
        return {name: spans[entry] for name, entry in entries.items()}

    @property
    def end(self) -> int:
        """The record's length in bytes up to the end of its last field."""
        last, start = self.places()[-1]
        return start + last.bytes


class FixedWidthLayout(BaseModel):
    """The layout of one kind of fixed-width file."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    name: str = Field(min_length=1)
    """The native message type. The default is the mapping's `message`."""
    record_bytes: int = Field(ge=1, le=32_768)
    """The length of each record, without its line end."""
    encoding: Charset | Literal["cp930", "cp939", "cp037", "cp500", "cp1140"] = "cp932"
    """The file's encoding. `cp930`, `cp939`, `cp037`, `cp500` and `cp1140` are EBCDIC."""
    newline: Literal["", "\n", "\r\n"] | None = None
    """The line end in files that the node writes. The default is CR LF, and none in EBCDIC. The node reads
    files with and without line ends."""
    records: tuple[RecordLayout, ...] = Field(min_length=1)
    """The kinds of records."""
    group_by: tuple[str, ...] = ()
    """Details that are equal in these fields form one message. Without it, each detail is a message, or each
    parent with its details."""
    shared: tuple[str, ...] = ()
    """Fields that must be equal in all details of a group. With parent records, they are the fields that each
    detail repeats from its parent. The node checks and writes both."""
    bytes_max: int = Field(default=100_000_000, ge=1)
    """How large a file may be."""

    @model_validator(mode="after")
    def _is_coherent(self) -> Self:
        roles = [record.role for record in self.records]
        if roles.count("detail") != 1 or len(set(roles)) != len(roles):
            raise ValueError(
                "records must have one detail, and at most one header, one parent and one trailer"
            )
        if len(roles) > 1 and not all(record.starts for record in self.records):
            raise ValueError(
                "where there are several kinds of records, each needs the text that it starts with"
            )
        for record in self.records:
            if record.end > self.record_bytes:
                raise ValueError(f"{record.role} has {record.end} bytes; record_bytes is {self.record_bytes}")
        kinds = {each.kind for record in self.records for each in record.fields}
        if "double" in kinds and self.encoding not in PAGES:
            raise ValueError(f"only {' and '.join(PAGES)} have fields of the kind double: choose text")
        if self.has_parents and self.group_by:
            raise ValueError("details are already grouped by their parent: leave out group_by")
        if self.shared and not (self.group_by or self.has_parents):
            raise ValueError("`shared` needs group_by: without groups there is nothing to share")
        self._check_names()
        return self

    def _check_names(self) -> None:
        """Raise ValueError where a setting names fields that the records lack."""
        names = self.names("detail")
        absent = {*self.group_by, *self.shared} - names
        for record in self.records:
            parents = self.names("parent") if record.role == "trailer" else set()
            absent |= {*record.totals.values()} - names - parents
            if "parent" in record.count_fields.values() and not self.has_parents:
                raise ValueError("the trailer counts parents: add a record with that role")
        if absent:
            raise ValueError(
                f"the detail has no field {', '.join(sorted(absent))}: correct the name, or add the field"
            )
        if self.has_parents and (strange := sorted({*self.shared} - self.names("parent"))):
            raise ValueError(
                f"the parent has no field {', '.join(strange)}: correct `shared`, or add the field"
            )

    @property
    def has_parents(self) -> bool:
        """Whether each message begins with a parent record that precedes its details."""
        return any(record.role == "parent" for record in self.records)

    def names(self, role: Role) -> set[str]:
        """Return the field names of the record type with this role; empty if there is none."""
        return {each.name for record in self.records if record.role == role for each in record.fields}

    def find_summed_role(self, name: str) -> Role:
        """Return the role, "detail" or "parent", of the records whose field `name` is totalled."""
        return "detail" if name in self.names("detail") else "parent"

    @property
    def is_ebcdic(self) -> bool:
        """Whether the files use an EBCDIC code page."""
        return self.encoding not in get_args(Charset)

    @property
    def line_end(self) -> str:
        """The line end written after each outgoing record; may be empty."""
        return self.newline if self.newline is not None else "" if self.is_ebcdic else "\r\n"

    def record(self, role: Role) -> RecordLayout:
        """Return the layout of the record type with this role, which must exist."""
        return next(record for record in self.records if record.role == role)
