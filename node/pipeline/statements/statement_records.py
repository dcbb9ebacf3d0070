"""This node's own records of a custodian's statements, which are kept beside the answers on the ledger.

The records are rows among the custodian's recorded messages. So they reach a standby, are in backups, and go
with the destroyed day of the statement that last changed them. Without them no posting counts twice: the
ledger has all that have counted.
"""

import hashlib
import json
import sqlite3
from dataclasses import dataclass
from typing import Final

from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.history.message_state import find_senders, save_echo

_ECHO: Final = "@statement"


@dataclass(frozen=True, slots=True)
class StatementRecords:
    """One custodian's records. raw: the arrival that is being stored. A record is any JSON text."""

    connection: sqlite3.Connection
    client: str
    raw: int

    def load(self, *key: object) -> str | None:
        """Return the record with a key, if there is one."""
        found = find_senders(self.connection, digest_key(*key)).get(self.client)
        return str(json.loads(found[1])[_ECHO]) if found is not None else None

    def save(self, record: str, *key: object, label: str = "") -> None:
        """Store or replace a record. label: by which `list_labelled` finds it."""
        echo = {_ECHO: record}
        save_echo(self.connection, digest_key(*key), self.client, echo, raw=self.raw, reference=label)


def list_labelled(connection: sqlite3.Connection, client: str, label: str) -> list[tuple[str, str]]:
    """List the digest of the key and the text of a custodian's records with a label, the latest first."""
    query = f"""SELECT source, echo ->> '$."{_ECHO}"' FROM main.submission
        WHERE reference = ? AND reference <> '' AND +client = ? AND mapping = '' AND fate = 'recorded'
        ORDER BY rowid DESC"""  # noqa: S608 - a constant
    return fetch_all(connection, declare(query, "submission"), label, client)


def digest_key(*key: object) -> str:
    """Return the digest that stands for a record's key. Its parts are compared as text."""
    return hashlib.sha256(json.dumps(["statement", *map(str, key)]).encode()).hexdigest()
