"""The matching state: records read through a cache, with changes written once per batch.

Consecutive entries often change the same records, as the two sides of a trade do.
"""

import json
import sqlite3
from collections.abc import Mapping, Sequence
from functools import partial
from typing import Final

from canonical.base import Canonical
from canonical.contracts import RECORDS, is_list
from canonical.contracts.facade import may_be_part, read_whole
from canonical.result import AnyOutcome
from node.core.store.statements import declare
from node.pipeline.contracts.colliding_ids import HalfIds

RECENT_MAX = 6_000  # plus as many older ones; about 3 KiB each, 60 for 100 funds; reused minutes later
# Only a few longer records are cached: a block that comes fund by fund needs its own at each message.
HELD_CHARACTERS_MAX = 16_384
LARGE_MAX = 16
RESULTS_MAX = 1_000  # entries whose results are cached: nodes mostly confirm them within a second

ONE_RECORD: Final = "SELECT class, value FROM state WHERE key = ?"
NO_RECORD: Final = "SELECT 1 FROM state WHERE key IN (SELECT value FROM json_each(?)) LIMIT 0"
_PUT = (
    "INSERT INTO main.state VALUES (?, ?, ?)"
    " ON CONFLICT (key) DO UPDATE SET class = excluded.class, value = excluded.value"
)


class MatchStateCache:
    """Write-back cache of the matching's state records in one store. Writer thread only."""

    def __init__(self, *, checks_ids: bool = True) -> None:
        self.ids = HalfIds(checks=checks_ids)
        self._recent: dict[str, Canonical | None] = {}
        self._older: dict[str, Canonical | None] = {}
        self._large: dict[str, Canonical | None] = {}  # the least recently used first
        self._changed: dict[str, Canonical | None] = {}
        self._written: dict[str, Canonical | None] = {}  # last written; may not be stored yet
        self._texts: dict[str, str | None] = {}
        self._results: dict[int, Sequence[AnyOutcome]] = {}

    def get(self, connection: sqlite3.Connection, key: str) -> Canonical | None:
        """Return the current record at `key`, including unwritten changes, or None. A side is whole."""
        record = self.get_stored(connection, key)
        return read_whole(partial(self.get_stored, connection), key) if may_be_part(record) else record

    def get_stored(self, connection: sqlite3.Connection, key: str) -> Canonical | None:
        """Return the current record at `key` as the matching stores it: of a large side only the head."""
        if key in self._changed:
            return self._changed[key]
        if key in self._recent:
            return self._recent[key]
        if key in self._older:
            record = self._recent[key] = self._older[key]
            return record
        if key in self._large:
            return self._hold_large(key, self._large[key])
        if key in self._written:
            return self._written[key]
        row = connection.execute(declare(ONE_RECORD, "state", text=1), (key,)).fetchone()
        record = RECORDS[row[0]].model_validate_json(row[1]) if row is not None else None
        if row is not None and len(row[1]) > HELD_CHARACTERS_MAX:
            return self._hold_large(key, record)
        self._recent[key] = record
        self._let_go()
        return record

    def get_cached(self, key: str) -> Canonical | None:
        """Return the record at `key` if it was changed or read recently, without asking the store."""
        return self._changed[key] if key in self._changed else self._recent.get(key)

    def change(
        self, changes: Mapping[str, Canonical | None], texts: Mapping[str, str | None] | None = None
    ) -> Mapping[str, str | None]:
        """Buffer changed records; None deletes one. texts: `serialize_attested` them, if already known.

        Return the attested records as JSON. Index records change often, so are serialized only when written.
        """
        texts = serialize_attested(changes) if texts is None else texts
        self._changed.update(changes)
        self._texts.update(texts)
        return texts

    def write(self, connection: sqlite3.Connection) -> None:
        """Write the buffered changes, within the transaction that archives their entries."""
        rows = [
            (key, type(record).__name__, self._texts.get(key) or _text(record))
            for key, record in self._changed.items()
            if record is not None
        ]
        gone = [(key,) for key, record in self._changed.items() if record is None]
        connection.executemany(declare(_PUT, "state", text=1), rows)
        connection.executemany(declare("DELETE FROM main.state WHERE key = ?", "state", text=1), gone)
        self._recent.update(self._changed)
        self._large = {key: record for key, record in self._large.items() if key not in self._changed}
        for key, _, text in rows:
            if text is not None and len(text) > HELD_CHARACTERS_MAX:
                self._hold_large(key, self._recent.pop(key))
                self._older.pop(key, None)
        self._let_go()
        self._written, self._changed = self._changed, {}
        self._texts.clear()
        self.ids.unwritten = {}

    def hold_results(self, position: int, results: Sequence[AnyOutcome]) -> None:
        """Cache an entry's results until the parties' nodes have attested them."""
        self._results[position] = results
        if len(self._results) > RESULTS_MAX:
            del self._results[next(iter(self._results))]

    def take_results(self, position: int) -> Sequence[AnyOutcome] | None:
        """Remove and return an entry's cached results; None if they are not cached."""
        return self._results.pop(position, None)

    def forget(self) -> None:
        """Clear all caches, after another process has written the store or changes were discarded."""
        records = (self._recent, self._older, self._large, self._changed, self._written)
        for held in (*records, self._texts, self._results):
            held.clear()
        self.ids.forget()

    def _hold_large(self, key: str, record: Canonical | None) -> Canonical | None:
        """Cache a long record as the most recently used, and return it."""
        self._large.pop(key, None)
        self._large[key] = record
        if len(self._large) > LARGE_MAX:
            del self._large[next(iter(self._large))]
        return record

    def _let_go(self) -> None:
        """Evict the older generation of cached records when the recent one is full."""
        if len(self._recent) >= RECENT_MAX:
            self._older, self._recent = self._recent, {}


def serialize_attested(changes: Mapping[str, Canonical | None]) -> dict[str, str | None]:
    """Serialize the changed records that attestations cover, which excludes index records."""
    return {key: _text(record) for key, record in changes.items() if not is_list(key)}


def _text(record: Canonical | None) -> str | None:
    """Serialize like model_dump_json, without its option handling: this is a hot path."""
    if record is None:
        return None
    return record.__pydantic_serializer__.to_json(record, exclude_none=True).decode()


def recall_archived(connection: sqlite3.Connection, keys: Sequence[str]) -> None:
    """Recall the archived trades that have any of some keys, before a write that cannot be undone needs them.

    A cached record hides that its trade has been archived since. Raises ArchivedDayError.
    """
    if keys:
        connection.execute(declare(NO_RECORD, "state", texts=1), (json.dumps(keys),))


def load_record(connection: sqlite3.Connection, key: str) -> Canonical | None:
    """Return the stored record at a key, without any cache."""
    row = connection.execute(declare(ONE_RECORD, "state", text=1), (key,)).fetchone()
    return RECORDS[row[0]].model_validate_json(row[1]) if row is not None else None


def keys_between(connection: sqlite3.Connection, first: str, end: str) -> list[str]:
    """Return the stored keys from `first` up to, and without, `end`, in order."""
    query = "SELECT key FROM state WHERE key >= ? AND key < ? ORDER BY key"
    return [key for (key,) in connection.execute(declare(query, "state"), (first, end))]
