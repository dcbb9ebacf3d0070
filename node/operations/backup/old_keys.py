"""Empty the store's copies of old day secrets and announced keys, after comparing them with the ledger.

node.core.store.archived_keys reads them from the archived days afterwards. These stay, so that new and open
trades need no file: each relationship's current secret, secrets of live submissions, each delegation's latest
announcement, and grants, which are small.
"""

import sqlite3
from collections.abc import Callable
from contextlib import closing, suppress
from functools import partial
from pathlib import Path
from typing import Final, NamedTuple

from node.consortium.encryption.day_secrets import empty_day_keys
from node.core.ledger.entry import EntryKind
from node.core.store.archived_days import ArchivedDayError
from node.core.store.archived_keys import LedgerKeys
from node.core.store.statements import declare
from node.core.store.store import Store, fetch_all, read_store
from node.operations.backup.background_work import ThrottledRunner
from node.pipeline.replica.governance import empty_announced_keys

KEYS_AT_ONCE: Final = 500  # rows emptied per transaction

_SECRETS: Final = """SELECT key_id, position FROM day_key
    WHERE length(entry) > 0 AND position < (SELECT entries FROM sealed_day WHERE day = ?)
    AND key_id NOT IN (SELECT last FROM chain)
    AND NOT EXISTS (SELECT 1 FROM main.said WHERE said.key_id = day_key.key_id)
    AND substr(entry, 2, 1) = ? ORDER BY position"""
_ANNOUNCED: Final = """SELECT delegation, day, position FROM announced
    JOIN (SELECT delegation, MAX(position) AS latest FROM announced GROUP BY delegation) USING (delegation)
    WHERE length(key) > 0 AND day <= ?1 AND position < latest
    AND position < (SELECT entries FROM sealed_day WHERE day = ?1) ORDER BY position"""


class OldKeys(NamedTuple):
    """Rows whose content the ledger has. secrets: key ids. announced: delegation, day and position."""

    secrets: list[bytes]
    announced: list[tuple[bytes, str, int]]


async def empty_old_keys(store: Store, path: Path, day: str, runner: ThrottledRunner) -> None:
    """Empty the keys of an archived day and of earlier ones. Raises StoreError, sqlite3.Error."""
    secrets, announced = await runner.run(partial(_find_old_keys, path, day, runner.pause))
    for at in range(0, len(secrets), KEYS_AT_ONCE):
        await store.write(partial(empty_day_keys, key_ids=secrets[at : at + KEYS_AT_ONCE]))
    for at in range(0, len(announced), KEYS_AT_ONCE):
        await store.write(partial(empty_announced_keys, rows=announced[at : at + KEYS_AT_ONCE]))


def _find_old_keys(path: Path, last_day: str, pause: Callable[[], None]) -> OldKeys:
    """Return the rows that may be emptied. One whose day's file is unreadable stays; an alarm names that."""
    found = OldKeys([], [])
    with closing(read_store(path)) as connection:
        ledger = LedgerKeys(connection)
        statement = declare(_SECRETS, "said")
        for key_id, position in fetch_all(connection, statement, last_day, bytes([EntryKind.KEY])):
            with suppress(ArchivedDayError):
                if ledger.read_entry(position) == ledger.find_secret(key_id):
                    found.secrets.append(key_id)
            pause()
        for delegation, day, position in fetch_all(connection, _ANNOUNCED, last_day):
            with suppress(ArchivedDayError):
                if ledger.read_announced(position, day) == _read_key(connection, delegation, day):
                    found.announced.append((delegation, day, position))
            pause()
    return found


def _read_key(connection: sqlite3.Connection, delegation: bytes, day: str) -> bytes:
    query = "SELECT key FROM announced WHERE delegation = ? AND day = ?"
    return bytes(fetch_all(connection, query, delegation, day)[0][0])
