"""Record rejections for operators: in the log without contents, and in the store with the full text."""

import json
import sqlite3
from collections.abc import Iterable

import structlog

from adapters.clock import epoch_microseconds
from adapters.messages import CodedText, code_of, translate
from canonical.answer import Answer
from canonical.problems import Problem
from node.core.store.destroyed_rows import destroy_rows
from node.core.store.statements import declare
from node.core.store.store import fetch_all

log = structlog.get_logger(__name__)


def record_rejection(connection: sqlite3.Connection, client: str, answer: Answer) -> None:
    """Store and log a rejection, unless it is already recorded."""
    about = answer.to[0]
    problems = [problem.model_dump(mode="json", exclude_defaults=True) for problem in answer.problems]
    cursor = connection.execute(
        "INSERT INTO refused (id, client, source, reference, problems, text, at, codes)"
        " VALUES (?, ?, ?, ?, ?, ?, ?, ?) ON CONFLICT (id) DO NOTHING",
        (
            f"{answer.id}-{client}",
            client,
            about.raw,
            about.reference,
            json.dumps(problems, ensure_ascii=False),
            answer.text,
            epoch_microseconds(),
            json.dumps([code_of(problem.text) for problem in answer.problems]),
        ),
    )
    if cursor.rowcount:
        log.info(
            "message_rejected",
            client=client,
            reference=about.reference,
            fields=[problem.field for problem in answer.problems],
            rules=sorted({problem.rule.value for problem in answer.problems}),
        )


def load_problems(problems: str, codes: str) -> tuple[Problem, ...]:
    """Read the columns `problems` and `codes` of a stored rejection. Earlier releases stored no codes."""
    loaded = [Problem.model_validate(one) for one in json.loads(problems)]
    for index, coded in enumerate(json.loads(codes)):
        if coded and translate("en", **coded):
            text = CodedText(coded["code"], **coded["parameters"])
            loaded[index] = loaded[index].model_copy(update={"text": text})
    return tuple(loaded)


def rename_client(connection: sqlite3.Connection, old: str, new: str) -> None:
    """Move a client's rejections to another client name."""
    connection.execute("UPDATE refused SET client = ? WHERE client = ?", (new, old))


def delete_destroyed(connection: sqlite3.Connection) -> None:
    """Delete the rejections of the messages listed in the temporary table `gone`."""
    destroy_rows(connection, "refused", "DELETE FROM refused WHERE source IN (SELECT source FROM gone)")


def delete_of_day(connection: sqlite3.Connection, clients: Iterable[str], span: tuple[int, int]) -> None:
    """Delete the rejections whose answers `delivery_table.delete_of_day` deletes."""
    query = """DELETE FROM refused WHERE (source, client) IN (SELECT source, client FROM gone_message)
        OR client IN (SELECT value FROM json_each(?)) AND at >= ? AND at < ? AND NOT EXISTS (
            SELECT 1 FROM submission WHERE source = refused.source AND client = refused.client)"""
    destroy_rows(connection, "refused", declare(query, "submission"), json.dumps(list(clients)), *span)


def find_rejections(
    connection: sqlite3.Connection, references: Iterable[str], clients: Iterable[str]
) -> list[tuple[int, str, tuple[Problem, ...]]]:
    """Return time, reference and problems of some clients' rejected messages with these references."""
    query = """SELECT at, reference, problems, codes FROM refused
        WHERE reference IN (SELECT value FROM json_each(?)) AND client IN (SELECT value FROM json_each(?))"""
    rows = fetch_all(connection, query, json.dumps(list(references)), json.dumps(list(clients)))
    return [(at, reference, load_problems(*problems)) for at, reference, *problems in rows]


def latest_rejection(connection: sqlite3.Connection, client: str, reference: str) -> tuple[Problem, ...]:
    """Return the problems of a client's last rejected message with a reference; none if there is none."""
    query = "SELECT problems, codes FROM refused WHERE reference = ? AND client = ? ORDER BY at DESC LIMIT 1"
    return next((load_problems(*row) for row in fetch_all(connection, query, reference, client)), ())
