"""Splits a very large file into sections that are read one by one, in constant memory.

    survey = codec.survey(file)                the whole file looked over, and where it may be cut
    raw = pack_section(section, file, digest)        what is stored of a section, which can be read alone
    unpack_section(raw) -> (section, its bytes)        (None, raw) where it is none

Only formats whose rows stand by themselves have sections (`SectionedFormat`). Messages of a section say what
they say in the whole file, and are known by the same names: by the file's digest and their number in it.

Storing a whole file would hold it twice, with a progress marker that every reader must handle. So the node
splits it between trades, and stores one section at a time. For that a trade's rows must be adjacent, as
gathering them would need the file in memory or a second copy. If a client replaces the file before it is
archived, trades of both versions may be accepted.
"""

from array import array
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any, BinaryIO, Final, Protocol, TypeAlias, runtime_checkable

from pydantic import BaseModel, ConfigDict, NonNegativeInt, ValidationError

from adapters.format import Format, NativeMessage
from canonical.problems import Problem, Rule

SECTION_BYTES: Final = 250_000
"""The target size of a section, which ends with the message that reaches this size."""

ROWS_MAX: Final = 2_000_000
"""The most rows in a file, unless its layout sets its own limit."""

NO_SECTION: Final = Problem(field="file", rule=Rule.STRUCTURE, text="This is not a section of a file.")
"""The rejection for bytes that start like a stored section but cannot come from a survey."""

_BUCKETS: Final = 64
_MARK: Final = b"\0yakujo section\n"


class FileSection(BaseModel):
    """The position of one independently readable section in a large file. file: the file's digest.

    start, end: byte offsets. line: lines before it. first: index of its first message in the file, from 0.
    rows, rows_before: rows in and before it. known: context that its format needs from the rest of the file.
    """

    model_config = ConfigDict(frozen=True, extra="forbid", strict=True)

    file: str = ""
    start: NonNegativeInt
    end: NonNegativeInt
    line: NonNegativeInt
    first: NonNegativeInt
    rows_before: NonNegativeInt
    rows: NonNegativeInt
    known: dict[str, Any]


Place: TypeAlias = tuple[int, int]
"""A row's byte offset and line offset."""


@dataclass(frozen=True, slots=True)
class FileSurvey:
    """The result of scanning a large file for section boundaries.

    sections: empty if the file must be read whole. problems: errors that reject the whole file.
    """

    rows: int = 0
    sections: tuple[FileSection, ...] = ()
    problems: tuple[Problem, ...] = ()


@runtime_checkable
class SectionedFormat(Format, Protocol):
    """A format that can read a file a section at a time."""

    def survey(self, file: BinaryIO) -> FileSurvey:
        """Scan a whole file for section boundaries, in little memory. Raises only I/O errors."""
        ...

    def decode_section(self, section: FileSection, raw: bytes) -> tuple[NativeMessage, ...]:
        """Decode the messages of one section, exactly as `decode` would within the whole file."""
        ...


class MessageKeyHashes:
    """The 8-byte hashes of a file's message keys, to detect a message whose rows are not adjacent."""

    def __init__(self) -> None:
        self._seen = [array("q") for _ in range(_BUCKETS)]

    def add(self, key: tuple[object, ...]) -> None:
        """Record that the rows of the message identified by `key` begin."""
        number = hash(key)
        self._seen[number % _BUCKETS].append(number)

    def are_unique(self) -> bool:
        """Return whether no key was added twice, which means that each message's rows are adjacent."""
        return all(len(set(bucket)) == len(bucket) for bucket in self._seen)


def split_into_sections(
    rows: Iterable[tuple[bool, Place]], end: Callable[[], int], known: dict[str, Any]
) -> tuple[FileSection, ...]:
    """Split a file's rows into sections at message boundaries; no rows give no sections.

    rows: for each row, whether it begins a message, and its position. end: returns the byte offset after the
    last row. known: see FileSection.
    """
    found: list[FileSection] = []
    begun: tuple[Place, int, int] | None = None  # the open section's start: offsets, message, row
    messages = count = 0

    def close(last: int) -> None:
        assert begun is not None
        (start, line), first, before = begun
        section = FileSection(
            start=start,
            end=last,
            line=line,
            first=first,
            rows_before=before,
            rows=count - before,
            known=known,
        )
        found.append(section)

    for begins, place in rows:
        if begun is None:
            begun = place, 0, 0
        elif begins and place[0] - begun[0][0] >= SECTION_BYTES:
            close(place[0])
            begun = place, messages, count
        messages += begins
        count += 1
    if begun is not None:
        close(end())
    return tuple(found)


def pack_section(section: FileSection, file: BinaryIO, digest: str) -> bytes:
    """Serialize a file section for storage: a header, then its bytes. digest: of the whole file."""
    file.seek(section.start)
    raw = file.read(section.end - section.start)
    return _MARK + section.model_copy(update={"file": digest}).model_dump_json().encode() + b"\n" + raw


def unpack_section(raw: bytes) -> tuple[FileSection | None, bytes]:
    """Split a stored section into its header and its bytes; return (None, raw) for other data.

    A client that forges such bytes gains nothing over sending the corresponding file.
    """
    if not raw.startswith(_MARK):
        return None, raw
    head, _, body = raw.removeprefix(_MARK).partition(b"\n")
    try:
        return FileSection.model_validate_json(head), body
    except ValidationError:
        return None, raw
