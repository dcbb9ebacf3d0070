"""Marks of the settlement work that is due, for node.pipeline.settlement.records.due_work.

They are rows of `setting`, in the order of their rowids. A mark is written in the transaction of its cause,
and deleted in that of its work, so a crash neither loses nor repeats any.
"""

import sqlite3
from collections.abc import Iterable
from enum import StrEnum
from typing import Final, NamedTuple

from node.core.store.store import drop_setting, fetch_all, read_setting, save_setting

_PREFIX: Final = "due/"  # followed by firm, task and subject
_BEGINS_WITH: Final = "name >= ?1 AND name < ?1 || '~'"


class Task(StrEnum):
    """The kinds of due work. The subject is a trade, unless stated otherwise."""

    PLAN = "plan"  # with the present SSIs
    RELEASE = "release"  # its held instructions
    RELEASE_MESSAGE = "release message"  # a held cancellation or release, by its reference
    TAKE_OVER = "take over"  # the firm's next messages that a former sender has left; no subject
    CONFIRM = "confirm"  # the delivered cancellation of an instruction, by its reference
    REVIEW = "review"  # sent instructions against changed SSIs; the detail has both
    ASK = "ask"  # for the counterparty's SSIs
    DISCLOSE = "disclose"  # the firm's SSIs


class DueWork(NamedTuple):
    """One unit of a firm's due work."""

    firm: str
    task: Task
    subject: str = ""
    detail: str = ""


def mark_due(connection: sqlite3.Connection, works: Iterable[DueWork]) -> None:
    """Mark work as due. Work that is marked already keeps its place."""
    for work in works:
        save_setting(connection, _name(work), work.detail)


def unmark(connection: sqlite3.Connection, work: DueWork) -> bool:
    """Delete a mark, and return whether there was one."""
    is_marked = read_setting(connection, _name(work)) is not None
    if is_marked:
        drop_setting(connection, _name(work))
    return is_marked


def list_lanes(connection: sqlite3.Connection) -> list[tuple[str, Task]]:
    """List each firm and task that has marks."""
    query = "SELECT name FROM setting WHERE name > ?2 AND name < ?1 || '~' ORDER BY name LIMIT 1"
    lanes, after = list[tuple[str, Task]](), _PREFIX
    while rows := fetch_all(connection, query, _PREFIX, after):
        _, firm, task, _ = rows[0][0].split("/", 3)
        lanes.append((firm, Task(task)))
        after = _name(DueWork(firm, Task(task), "~"))
    return lanes


def list_marked(connection: sqlite3.Connection, firm: str, task: Task, limit: int) -> list[DueWork]:
    """List a firm's oldest marks of one task."""
    query = f"SELECT name, value FROM setting WHERE {_BEGINS_WITH} ORDER BY +rowid LIMIT ?2"  # noqa: S608 - a constant
    lane = _name(DueWork(firm, task))
    rows = fetch_all(connection, query, lane, limit)
    return [DueWork(firm, task, name.removeprefix(lane), detail) for name, detail in rows]


def count_marks(connection: sqlite3.Connection, firm: str = "") -> int:
    """Count the marks of one firm, or of all."""
    query = f"SELECT COUNT(*) FROM setting WHERE {_BEGINS_WITH}"  # noqa: S608 - a constant
    return int(fetch_all(connection, query, _PREFIX + firm)[0][0])


def build_condition(firm: str, task: Task, subject: str) -> str:
    """Build the SQL condition that work is marked. firm, subject: the names of columns."""
    return f"EXISTS (SELECT 1 FROM setting WHERE name = '{_PREFIX}' || {firm} || '/{task}/' || {subject})"  # noqa: S608 - constants


def _name(work: DueWork) -> str:
    return f"{_PREFIX}{work.firm}/{work.task}/{work.subject}"
