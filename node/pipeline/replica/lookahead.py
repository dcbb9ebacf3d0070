"""Select the entries of a batch that match workers can process, before the batch is stored."""

import sqlite3
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import NamedTuple

from node.consortium.encryption.cipher import SIZE_CLASS_MIN, DaySecret, EncryptionError, decrypt_entry
from node.consortium.encryption.day_secrets import DaySecrets
from node.consortium.network_state.ledger_time import LedgerTime
from node.consortium.network_state.state import NetworkState
from node.core.ledger.block import BlockInvalidError, open_block, parse_archived_block
from node.core.ledger.entry import EntryInvalidError, EntryKind, SealedEntry, decode_entry
from node.core.store.errors import ArchivedDayError
from node.core.store.store import fetch_all
from node.pipeline.contracts.colliding_ids import has_collision
from node.pipeline.match_workers.batch import MatchOutput, PositionedEntry
from node.pipeline.match_workers.recording_connection import LeftToWriterError
from node.pipeline.publishing.answer_pack import ANSWER_BYTES
from node.pipeline.publishing.workload import estimate_attestation
from node.pipeline.replica.entry_applier import EntryApplier

WORTH_JUDGING = 8  # entries and released allocations: the writer does less faster by itself
_SMALL_TRADE_BYTES = 4 * SIZE_CLASS_MIN  # a larger entry counts as several
_OF_TRADES = (bytes([EntryKind.SEALED]), bytes([EntryKind.ATTESTATION]))


class LedgerCursor(NamedTuple):
    """A point in the ledger: block sequence, size in entries, each provider's last block, and time."""

    sequence: int
    size: int
    numbers: Mapping[str, int]
    time: LedgerTime


class WorkerInput(NamedTuple):
    """A batch's entries for match workers, with their secrets and the cursor after the batch."""

    entries: Sequence[tuple[PositionedEntry, DaySecret]]
    rests_on: object
    after: LedgerCursor


class WorkerResult(NamedTuple):
    """Match workers' rows for a batch, valid while the writer's state token equals `rests_on`.

    after: the ledger cursor after the batch.
    """

    rows: MatchOutput
    rests_on: object
    after: LedgerCursor

    def is_usable(self, connection: sqlite3.Connection, application: EntryApplier) -> bool:
        """Return whether the writer can store the rows, and need not match the batch itself."""
        try:
            return self.rests_on == application.state_token() and not has_collision(
                connection, self.rows.halves
            )
        except ArchivedDayError:
            return False


def count_released(connection: sqlite3.Connection, secrets: DaySecrets, raw: bytes) -> int:
    """Estimate the allocations that a block's attestations release here. The block is not verified yet."""
    count = 0
    with suppress(BlockInvalidError, EntryInvalidError, EncryptionError):  # the writer reports the fault
        block = parse_archived_block(raw)
        attestations = (one for one in block.entries if one[1:2] == bytes([EntryKind.ATTESTATION]))
        for entry in map(decode_entry, attestations):
            if isinstance(entry, SealedEntry) and (secret := secrets.get_opened(entry.key_id)) is not None:
                count += estimate_attestation(connection, decrypt_entry(entry, secret, block.sp))
    return count


def count_packed(connection: sqlite3.Connection, raw: bytes) -> int:
    """Estimate the packed answers that this node can read in a block. The block is not verified yet."""
    count, query = 0, "SELECT 1 FROM own_key WHERE key_id = ?"
    with suppress(BlockInvalidError, EntryInvalidError):  # the writer reports the fault
        entries = parse_archived_block(raw).entries
        packs = (entry for entry in entries if entry[1:2] == bytes([EntryKind.ANSWER_PACK]))
        for pack in map(decode_entry, packs):
            if isinstance(pack, SealedEntry) and fetch_all(connection, query, pack.key_id):
                count += len(pack.box) // ANSWER_BYTES
    return count


def is_worth_delegating(
    connection: sqlite3.Connection, secrets: DaySecrets, batch: Sequence[tuple[int, bytes]]
) -> bool:
    """Return whether a batch has enough to match or to release for the workers."""
    work = 0
    for _, raw in batch:
        with suppress(BlockInvalidError):
            for one in parse_archived_block(raw).entries:
                work += max(1, len(one) // _SMALL_TRADE_BYTES) if one[1:2] in _OF_TRADES else 0
        if (
            work >= WORTH_JUDGING
            or (work := work + count_released(connection, secrets, raw)) >= WORTH_JUDGING
        ):
            return True
    return False


def look_ahead(
    connection: sqlite3.Connection,
    application: EntryApplier,
    before: LedgerCursor,
    batch: Sequence[tuple[int, bytes]],
) -> WorkerInput | None:
    """Select a batch's entries for match workers; None if the writer should apply all of it."""
    network_state: NetworkState = application.network_state
    sequence, size, numbers, time = before.sequence, before.size, dict(before.numbers), before.time.copy()
    found = list[tuple[PositionedEntry, DaySecret]]()
    for own, raw in batch:
        try:
            block = open_block(raw, network_state.signing_keys, network_state.id)
            if own != sequence + 1 or block.seq != numbers.get(block.sp, 0) + 1:
                return None  # the writer reports the fault
            sequence, numbers[block.sp] = own, block.seq
            now = time.advance(block.sp, block.time, network_state.public.voters)
            for position, entry in enumerate(block.entries, size):
                if (
                    selected := application.select_for_worker(connection, block.sp, position, entry)
                ) is not None:
                    found.append((PositionedEntry(position, block.sp, now, selected[0]), selected[1]))
        except (BlockInvalidError, LeftToWriterError):
            return None
        size += len(block.entries)
    after = LedgerCursor(sequence, size, numbers, time)
    return WorkerInput(found, application.state_token(), after) if found else None
