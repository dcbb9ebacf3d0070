"""The stored form of a link's file once its firm has answered questions on the page.

The answers in force are stored in front of the file. It is then read alike by every process and at any later
time, also after the answers have changed: a message that waits is identified by its place in the file.
"""

from collections.abc import Mapping
from typing import Final

from pydantic import BaseModel, ValidationError

from adapters.mapping.table_rule import TableRule

COLUMN_PREFIX: Final = "column:"
"""Followed by a heading, it names the answer that assigns this column."""
_MARK: Final = b"\0yakujo answers\n"


class FileAnswers(BaseModel, frozen=True):
    """The answers with which a file is read, by the questions' names.

    A file that is read again after an approval also has `original`, the origin of its first arrival;
    `references`, the only trades that are processed; and `rejected`, the others that remain rejected.
    `outdated` has the lines of those trades' keyed rows that the firm has changed since. They are left out.
    """

    answers: dict[str, str] = {}
    original: str = ""
    references: tuple[str, ...] = ()
    rejected: tuple[str, ...] = ()
    outdated: tuple[int, ...] = ()


def attach_answers(head: FileAnswers, file: bytes) -> bytes:
    """Return the bytes to store. A file that imitates a header gets a real one, and is then unreadable."""
    if not head.answers and not file.startswith(_MARK):
        return file
    return _MARK + head.model_dump_json(exclude_defaults=True).encode() + b"\n" + file


def split_answers(raw: bytes) -> tuple[FileAnswers, bytes]:
    """Split stored bytes into the answers and the file as the client sent it."""
    if not raw.startswith(_MARK):
        return FileAnswers(), raw
    head, _, file = raw.removeprefix(_MARK).partition(b"\n")
    try:
        return FileAnswers.model_validate_json(head), file
    except ValidationError:
        return FileAnswers(), raw


def add_answers(rule: TableRule, answers: Mapping[str, str]) -> TableRule:
    """Complete a rule. Its own answers prevail, so a provider can overrule one that was given on the page."""
    columns = {
        name.removeprefix(COLUMN_PREFIX): one
        for name, one in answers.items()
        if name.startswith(COLUMN_PREFIX)
    }
    others = {name: one for name, one in answers.items() if not name.startswith(COLUMN_PREFIX)}
    return rule.model_copy(update={"columns": columns | rule.columns, "answers": others | rule.answers})
