"""The stored form of a link's file once its firm has answered questions, or corrected it, on the page.

The answers in force are stored in front of the file. It is then read alike by every process and at any later
time, also after the answers have changed: a message that waits is identified by its place in the file.
"""

from collections.abc import Mapping
from typing import Final

from pydantic import BaseModel, ValidationError

from adapters.mapping.rules.table_rule import TableRule

COLUMN_PREFIX: Final = "column:"
"""Followed by a heading, it names the answer that assigns this column."""
_MARK: Final = b"\0yakujo answers\n"


class FileAnswers(BaseModel, frozen=True):
    """The answers with which a file is read, by the questions' names.

    A file that is read again after an approval also has `original`, the origin of its first arrival;
    `references`, the only trades that are processed; and `rejected`, the others that remain rejected.
    `outdated` has the lines of those trades' keyed rows that the firm has changed since. They are left out.

    A file or message of any format that a user has corrected has `original` too, and `corrections`:
    each one's texts, by the keys of adapters.corrected_cells. number: of the only message that
    goes on, unless the file is a table. contents: the fingerprints of that message as it was rejected.
    outlines: of its trades as they were first rejected, in the form that an echo has.
    """

    answers: dict[str, str] = {}
    original: str = ""
    references: tuple[str, ...] = ()
    rejected: tuple[str, ...] = ()
    outdated: tuple[int, ...] = ()
    corrections: tuple[dict[str, str], ...] = ()
    number: int = 0
    contents: tuple[str, ...] = ()
    outlines: str = "[]"


_NO_ANSWERS: Final = FileAnswers()


def attach_answers(head: FileAnswers, file: bytes) -> bytes:
    """Return the bytes to store. A file that imitates a header gets a real one, and is then unreadable."""
    if not head.answers and not head.corrections and not file.startswith(_MARK):
        return file
    return _MARK + head.model_dump_json(exclude_defaults=True).encode() + b"\n" + file


def split_answers(raw: bytes) -> tuple[FileAnswers, bytes]:
    """Split stored bytes into the answers and the file as the client sent it."""
    head = read_answers(raw)
    return head, raw if head is _NO_ANSWERS else raw.removeprefix(_MARK).partition(b"\n")[2]


def read_answers(raw: bytes) -> FileAnswers:
    """Read the answers in front of stored bytes. The file is not copied, so each of its trades may ask."""
    if not raw.startswith(_MARK):
        return _NO_ANSWERS
    end = raw.find(b"\n", len(_MARK))
    try:
        return FileAnswers.model_validate_json(raw[len(_MARK) : end if end >= 0 else None])
    except ValidationError:
        return _NO_ANSWERS


def add_answers(rule: TableRule, answers: Mapping[str, str]) -> TableRule:
    """Complete a rule. Its own answers prevail, so a provider can overrule one that was given on the page."""
    columns = {
        name.removeprefix(COLUMN_PREFIX): one
        for name, one in answers.items()
        if name.startswith(COLUMN_PREFIX)
    }
    others = {name: one for name, one in answers.items() if not name.startswith(COLUMN_PREFIX)}
    return rule.model_copy(update={"columns": columns | rule.columns, "answers": others | rule.answers})
