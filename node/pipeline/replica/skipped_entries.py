"""Read archived encrypted entries that this node could not process when they arrived."""

import sqlite3
from collections.abc import Iterable, Iterator
from contextlib import closing, suppress
from typing import NamedTuple

from node.consortium.encryption.cipher import SUITE
from node.core.ledger.block import Block, parse_archived_block
from node.core.ledger.entry import EntryInvalidError, EntryKind, SealedEntry, decode_entry
from node.core.store import archive_table, decrypted_table
from node.core.store.archived_days import BLOCKS, ArchivedDayReader
from node.core.store.store import fetch_all, read_setting, save_setting

_UNREAD = "passed over"  # a setting
_UPGRADING_DAYS = 31  # time allowed for all nodes to reach the same release
_DAY = 24 * 3_600 * 1_000_000
_HOLDING = (
    "SELECT first, block, time, sequence FROM archive WHERE fault IS NULL AND first <= ?"
    " ORDER BY first DESC, entries DESC LIMIT 1"
)
_BETWEEN = """SELECT first, block, time, sequence FROM archive
    WHERE first >= IFNULL((SELECT MAX(first) FROM archive WHERE first <= ?1), 0) AND first < ?2
    AND entries > 0 AND fault IS NULL ORDER BY first"""


class ArchivedSealedEntry(NamedTuple):
    """An encrypted entry from the archive, with its position, its block's first one and ledger time."""

    sp: str
    position: int
    block_first: int
    time: int
    entry: SealedEntry


def iter_sealed_entries(
    connection: sqlite3.Connection, since: int, before: int
) -> Iterator[ArchivedSealedEntry]:
    """Yield in order the encrypted entries of valid blocks from position `since` to `before` - 1."""
    rows = connection.execute(_BETWEEN, (since, before))
    with closing(ArchivedDayReader(connection)) as days:
        for first, raw, time, sequence in rows:
            block = parse_archived_block(raw or days.content(BLOCKS, sequence))
            for position, one in enumerate(block.entries, first):
                if since <= position < before:
                    with suppress(EntryInvalidError):  # every node skips it
                        entry = decode_entry(one)
                        if isinstance(entry, SealedEntry):
                            yield ArchivedSealedEntry(block.sp, position, first, time, entry)


def load_entry(connection: sqlite3.Connection, position: int) -> tuple[Block, int, bytes]:
    """Return the block that holds a ledger position, its ledger time, and the entry's bytes."""
    first, raw, time, sequence = connection.execute(_HOLDING, (position,)).fetchone()
    with closing(ArchivedDayReader(connection)) as days:
        block = parse_archived_block(raw or days.content(BLOCKS, sequence))
    return block, time, block.entries[position - first]


def find_matched_end(connection: sqlite3.Connection, key_ids: Iterable[bytes]) -> int:
    """Return the position after the last matched or deferred entry under these secrets; 0 if none."""
    found = 0
    for key_id in sorted(key_ids):
        query = "SELECT COALESCE(MAX(position), -1) FROM deferred WHERE key_id = ?"
        [(deferred,)] = fetch_all(connection, query, key_id)
        found = max(found, deferred + 1, decrypted_table.last_position(connection, key_id) + 1)
    return found


def list_granted_keys(connection: sqlite3.Connection) -> frozenset[bytes]:
    """Return the ids of day secrets granted to this node, whose entries other nodes have matched."""
    query = "SELECT key_id FROM day_key WHERE substr(entry, 2, 1) = ?"
    return frozenset(key_id for (key_id,) in fetch_all(connection, query, bytes([EntryKind.GRANT])))


class RescanRange(NamedTuple):
    """The block sequences still to be scanned for entries that an older release skipped.

    first_kind: that release has applied the entries of all lower kinds.
    """

    after: int
    upto: int
    first_kind: int = 0


def load_rescan_range(connection: sqlite3.Connection) -> RescanRange | None:
    """Return the blocks still to be scanned for entries an older release skipped; None if done."""
    kept = read_setting(connection, _UNREAD)
    if kept is not None:
        left = RescanRange(*map(int, kept.split()))
        return left if left.after < left.upto else None
    last = archive_table.last_sequence(connection)
    query = (
        "SELECT COALESCE(MIN(sequence) - 1, 0) FROM archive"
        " WHERE time >= (SELECT time FROM archive ORDER BY sequence DESC LIMIT 1) - ?"
    )
    (after,) = connection.execute(query, (_UPGRADING_DAYS * _DAY,)).fetchone()
    store_rescan_range(connection, RescanRange(after, last))
    return RescanRange(after, last) if after < last else None


def store_rescan_range(connection: sqlite3.Connection, left: RescanRange) -> None:
    """Store the range of blocks still to be scanned for skipped entries."""
    save_setting(connection, _UNREAD, f"{left.after} {left.upto} {left.first_kind}")


def iter_rescan_blocks(
    connection: sqlite3.Connection, blocks: RescanRange
) -> Iterator[tuple[Block, int, int]]:
    """Yield the blocks in a range that may hold entries of kinds that older releases skipped.

    Each comes with the position of its first entry and its ledger time.
    """
    kinds = (kind for kind in EntryKind if kind >= EntryKind.WORD or kind is EntryKind.DOCUMENT)
    begins = [bytes([0x85, kind, SUITE, 0x58, 0x20]) for kind in kinds if kind >= blocks.first_kind]
    has_one = " OR ".join("instr(block, ?)" for _ in begins)
    query = f"SELECT block, first, time FROM archive WHERE sequence > ? AND sequence <= ? AND ({has_one})"  # noqa: S608 - only ? marks
    query += " AND fault IS NULL ORDER BY sequence"
    rows = fetch_all(connection, query, blocks.after, blocks.upto, *begins)
    for raw, first, time in rows:
        yield parse_archived_block(raw), first, time
