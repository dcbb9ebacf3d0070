"""Finds the rejected trades of a link's files that have gone on since, after an answer on the page."""

import json
import sqlite3
from collections.abc import Iterable
from functools import cache
from typing import Final

from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.clients.direct_replies import NO_REFERENCE
from node.pipeline.history.message_state import format_origin
from node.pipeline.tables.answered_file import split_answers

_OF_TABLES: Final = """
    SELECT refused.id, refused.reference, refused.client, origin
    FROM refused CROSS JOIN submission USING (source, client) CROSS JOIN raw ON raw.id = submission.raw
    WHERE refused.id IN (SELECT value FROM json_each(?)) AND instr(codes, '"upload_')
"""
_CONTINUATIONS: Final = "SELECT bytes FROM raw WHERE client = ? AND origin > ? AND origin < ?"


def filter_continued(connection: sqlite3.Connection, rejections: Iterable[str]) -> set[str]:
    """Return the ids of the rejections whose trade has gone on, or all trades of whose file have."""

    @cache
    def list_continued(client: str, origin: str) -> set[str]:
        prefix = build_continuation_prefix(origin)
        rows = fetch_all(connection, declare(_CONTINUATIONS, "raw"), client, prefix, f"{prefix}~")
        heads = [head for (stored,) in rows if (head := split_answers(stored)[0]).original == origin]
        sent = {name for head in heads for name in head.references}
        return sent | {NO_REFERENCE for head in heads if sent.issuperset(head.rejected)}

    rows = fetch_all(connection, declare(_OF_TABLES, "submission raw"), json.dumps(list(rejections)))
    return {name for name, reference, client, origin in rows if reference in list_continued(client, origin)}


def build_continuation_prefix(origin: str) -> str:
    """Return how the origin of a file begins when it is read again. Views go on showing the file's name."""
    name = format_origin(origin)
    return f"{'' if name == origin else name}:0.0:"
