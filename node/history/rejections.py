"""Finds why the node rejected something that a firm's people sent."""

import sqlite3
from typing import Final

from pydantic import TypeAdapter

from canonical.problems import Problem
from node.store.store import each

_LATEST: Final = "SELECT problems FROM refused WHERE reference = ? AND client = ? ORDER BY at DESC LIMIT 1"
_PROBLEMS: Final = TypeAdapter(tuple[Problem, ...])


def latest_rejection(connection: sqlite3.Connection, client: str, reference: str) -> tuple[Problem, ...]:
    """Return the problems of a client's last rejected message with a reference; none if there is none."""
    return next(
        (_PROBLEMS.validate_json(text) for (text,) in each(connection, _LATEST, reference, client)), ()
    )
