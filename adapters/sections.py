"""Sections: a file of very many rows is read one after the other, so that memory does not grow with the file.

    survey = codec.survey(file)                the whole file looked over, and where it may be cut
    raw = packed(section, file, digest)        what is stored of a section, which can be read alone
    opened(raw) -> (section, its bytes)        (None, raw) where it is none

Only formats whose rows stand by themselves have sections (`SectionedFormat`). Messages of a section say what
they say in the whole file, and are known by the same names: by the file's digest and their number in it.
"""

from array import array
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Any, BinaryIO, Final, Protocol, TypeAlias, runtime_checkable

from pydantic import BaseModel, ConfigDict, NonNegativeInt, ValidationError

from adapters.format import Decoded, Format
from canonical.problems import Problem, Rule

SECTION_BYTES: Final = 250_000
"""How many bytes of a file are read at once; a section ends with the message in which it has so many."""

ROWS_MAX: Final = 2_000_000
"""Of a file, unless its layout has a limit of its own."""

NO_SECTION: Final = Problem(field="file", rule=Rule.STRUCTURE, text="This is no section of a file.")
"""The rejection of bytes that begin like a stored section, and that no survey can have made."""

_BUCKETS: Final = 64
_MARK: Final = b"\0yakujo section\n"


class Section(BaseModel):
    """Where a section stands in its file. file: the digest of the whole.

    start, end: its bytes. line: how many lines stand above it. first: the number of its first message in the
    file, from 0. rows, rows_before: of the file. known: what its format must know of the rest of the file.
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
"""How many bytes and lines stand before a row."""


@dataclass(frozen=True, slots=True)
class Survey:
    """What a look over a whole file found.

    sections: where it can be cut; none where it cannot, and must be read whole.
    problems: why nothing of it can be used, however it is read.
    """

    rows: int = 0
    sections: tuple[Section, ...] = ()
    problems: tuple[Problem, ...] = ()


@runtime_checkable
class SectionedFormat(Format, Protocol):
    """A format that can read a file a section at a time."""

    def survey(self, file: BinaryIO) -> Survey:
        """Look over a whole file, in little memory. Raises only what reading the file does."""
        ...

    def decode_section(self, section: Section, raw: bytes) -> tuple[Decoded, ...]:
        """The messages of a section, as `decode` gives them for the whole file."""
        ...


class Keys:
    """Of each message of a file a number that hardly any other has, in 8 bytes."""

    def __init__(self) -> None:
        self._seen = [array("q") for _ in range(_BUCKETS)]

    def add(self, key: tuple[object, ...]) -> None:
        """A message that is known by `key` begins."""
        number = hash(key)
        self._seen[number % _BUCKETS].append(number)

    def are_different(self) -> bool:
        """Whether no message has begun twice: its rows stand together."""
        return all(len(set(bucket)) == len(bucket) for bucket in self._seen)


def cut(
    rows: Iterable[tuple[bool, Place]], end: Callable[[], int], known: dict[str, Any]
) -> tuple[Section, ...]:
    """The sections of a file; none without rows.

    rows: for each whether a message begins with it, and its place. end: how many bytes there are up to the
    end of the last row. known: see Section.
    """
    found: list[Section] = []
    begun: tuple[Place, int, int] | None = None  # where the open section began: its place, message and row
    messages = count = 0

    def close(last: int) -> None:
        assert begun is not None
        (start, line), first, before = begun
        section = Section(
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


def packed(section: Section, file: BinaryIO, digest: str) -> bytes:
    """What is stored of a section. digest: of the whole file."""
    file.seek(section.start)
    raw = file.read(section.end - section.start)
    return _MARK + section.model_copy(update={"file": digest}).model_dump_json().encode() + b"\n" + raw


def opened(raw: bytes) -> tuple[Section | None, bytes]:
    """A section and its bytes; none where `raw` is something else.

    A client that sends such bytes itself says no more than with the file that they would be a section of.
    """
    if not raw.startswith(_MARK):
        return None, raw
    head, _, body = raw.removeprefix(_MARK).partition(b"\n")
    try:
        return Section.model_validate_json(head), body
    except ValidationError:
        return None, raw
