"""Finds the rejected trades that have gone on since, after an answer or a correction on the page."""

import json
import sqlite3
from collections.abc import Iterable
from functools import cache
from hashlib import sha256
from typing import Final

from node.core.store import raw_table
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.clients.direct_replies import NO_REFERENCE
from node.pipeline.history.message_state import CORRECTED_PREFIX, format_origin
from node.pipeline.tables.answered_file import FileAnswers, read_answers

_ARRIVALS: Final = """
    SELECT refused.id, refused.reference, refused.client, origin, instr(codes, '"upload_')
    FROM refused CROSS JOIN submission USING (source, client) CROSS JOIN raw ON raw.id = submission.raw
    WHERE refused.id IN (SELECT value FROM json_each(?))
"""
_CONTINUATIONS: Final = "SELECT id, bytes FROM raw WHERE client = ? AND origin > ? AND origin < ?"
_REJECTED: Final = """SELECT source FROM submission CROSS JOIN refused USING (source, client)
    WHERE raw = ? AND +submission.client = ?"""


def filter_continued(connection: sqlite3.Connection, rejections: Iterable[str]) -> set[str]:
    """Return the ids of the rejections whose trade has gone on, or all trades of whose file have."""

    @cache
    def list_continued(client: str, origin: str) -> set[str]:
        heads = list_continuations(connection, client, origin)
        sent = {name for head in heads for name in head.references}
        return sent | {NO_REFERENCE for head in heads if sent.issuperset(head.rejected)}

    def is_corrected(name: str, client: str, origin: str) -> bool:
        """Once it is read, a correction is a trade, a waiting message or a rejection of its own."""
        raw = raw_table.find(connection, client, name_correction(origin, name))
        return raw is not None and raw_table.read_column(connection, raw, "state") != "stored"

    rows = fetch_all(connection, declare(_ARRIVALS, "submission raw"), json.dumps(list(rejections)))
    return {
        name
        for name, reference, client, origin, is_of_table in rows
        if is_corrected(name, client, origin) or (is_of_table and reference in list_continued(client, origin))
    }


def list_continuations(connection: sqlite3.Connection, client: str, origin: str) -> list[FileAnswers]:
    """List the headers with which an arrival was stored again, oldest first."""
    prefixes = (start + build_continuation_prefix(origin) for start in ("", CORRECTED_PREFIX))
    statement = declare(_CONTINUATIONS, "raw")
    rows = sorted(row for one in prefixes for row in fetch_all(connection, statement, client, one, f"{one}~"))
    return [head for _, stored in rows if (head := read_answers(stored)).original == origin]


def find_correction(connection: sqlite3.Connection, rejection: str) -> FileAnswers | None:
    """Return the header of the correction that was sent for a rejection, given by its id."""
    rows = fetch_all(connection, declare(_ARRIVALS, "submission raw"), json.dumps([rejection]))
    for _, _, client, origin, _ in rows:
        if (raw := raw_table.find(connection, client, name_correction(origin, rejection))) is not None:
            return read_answers(raw_table.read_column(connection, raw, "bytes"))
    return None


def list_rejected_sources(connection: sqlite3.Connection, client: str, raw: int) -> set[str]:
    """List the sources of an arrival's rejected messages."""
    return {one for (one,) in fetch_all(connection, declare(_REJECTED, "submission", arrival=1), raw, client)}


def name_correction(origin: str, rejection: str) -> str:
    """Return the origin of a rejection's correction. An origin is stored once, so two users send one."""
    return CORRECTED_PREFIX + build_continuation_prefix(origin) + sha256(rejection.encode()).hexdigest()


def build_continuation_prefix(origin: str) -> str:
    """Return how the origin of a file begins when it is read again. Views go on showing the file's name."""
    name = format_origin(origin)
    return f"{'' if name == origin else name}:0.0:"
