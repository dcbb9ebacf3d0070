"""Scrub an archive: reread every block and check that it is unchanged and still decodes.

The scrub writes nothing. It reads in short transactions, so the node may be running, and stops at the block
that was last when it began.
"""

import sqlite3
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import closing
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Any

from node.core.base.output_model import OutputModel
from node.core.ledger.block import Block, BlockInvalidError, block_digest
from node.core.store import archive_table
from node.core.store.archived_days import ArchivedDayReader
from node.core.store.integrity import BLOCKS, MESSAGES, find_digest_mismatches, find_structure_damage
from node.core.store.store import fetch_all
from node.pipeline.replica.replica import LedgerHead, read_ledger_head

FINDINGS_MAX = 1_000
_CHUNK_BLOCKS = 32  # each at most 900 KiB
_EVERYTHING = 2**63
_COLUMNS = "sequence, block, digest, sp, seq, first, entries, fault"

OpenBlock = Callable[[bytes], Block]
"""Decoder of a block; raises BlockInvalidError. Called in ledger order, so it can track membership."""
Follow = Callable[[int, int, Block], Iterable[str]]
"""Extra check of each valid block: takes its sequence, first position and content; returns errors."""
Rest = Callable[[float], None]
"""Callback between reads, given the last read's duration in seconds. It may raise to stop the scrub."""


class ScrubFinding(OutputModel):
    """Damage found by a scrub. sequence: of the affected block, if any.

    old_day: the archived day whose file is missing or damaged; None if the damage is in the store.
    """

    sequence: int | None
    text: str
    old_day: str | None = None


class ScrubReport(OutputModel):
    """The result of a scrub, an integrity check that rereads the archive.

    blocks, entries, bytes: the amount read, from the first block on. messages: the number of raw client
    messages. findings: at most 1,000. found: their total.
    """

    began: datetime
    seconds: float
    blocks: int
    entries: int
    bytes: int
    messages: int
    findings: tuple[ScrubFinding, ...]
    found: int


def follow_nothing(sequence: int, first: int, block: Block) -> Iterable[str]:  # noqa: ARG001 - callback signature
    """Accept every block; the default for a scrub's extra block check."""
    return ()


def scrub(
    connection: sqlite3.Connection,
    open_block: OpenBlock,
    *,
    follow: Follow = follow_nothing,
    progress: Callable[[int, int], None] = lambda _, __: None,
    rest: Rest = lambda _: None,
) -> ScrubReport:
    """Reread and verify a store. progress: gets the current and last sequence. `rest` may raise to abort."""
    began, start = datetime.now(UTC), time.monotonic()
    run = _Scrub(connection, open_block, follow, rest)
    if run.sealed_days():
        run.blocks_of_archive(progress)
    else:
        run.blocks_in_store()
    run.rest_of_store()
    return ScrubReport(
        began=began,
        seconds=round(time.monotonic() - start, 3),
        blocks=run.blocks,
        entries=run.size,
        bytes=run.volume,
        messages=run.messages,
        findings=tuple(run.findings),
        found=run.found,
    )


@dataclass(slots=True)
class _Scrub:
    """The state of a running scrub. size: valid entries. numbers: each SP's last valid block number."""

    connection: sqlite3.Connection
    open_block: OpenBlock
    follow: Follow
    rest: Rest
    blocks: int = 0
    size: int = 0
    volume: int = 0
    messages: int = 0
    numbers: dict[str, int] = field(default_factory=dict)
    findings: list[ScrubFinding] = field(default_factory=list)
    found: int = 0
    read: float = field(default_factory=time.monotonic)

    def find(self, sequence: int | None, text: str, old_day: str | None = None) -> None:
        """Record a finding."""
        self.found += 1
        if len(self.findings) < FINDINGS_MAX:
            self.findings.append(ScrubFinding(sequence=sequence, text=text, old_day=old_day))

    def pause(self) -> None:
        """Yield the CPU and the disk to other work."""
        self.rest(time.monotonic() - self.read)
        self.read = time.monotonic()

    def sealed_days(self) -> bool:
        """Check the archived days' files and return whether all are intact, as the block scan needs."""
        with closing(ArchivedDayReader(self.connection)) as days:
            for day, text in days.faults(self.pause):
                self.find(None, text, day)
        return not self.found

    def blocks_of_archive(self, progress: Callable[[int, int], None]) -> None:
        """Check every block, in order."""
        try:
            at, last = _ends(self.connection)
        except (sqlite3.DatabaseError, ValueError) as error:
            self.find(None, f"the head cannot be read: {error}")
            return
        done = 0
        while done < last:
            rows = {row[0]: row for row in self.chunk(done, last)}
            end = min(done + _CHUNK_BLOCKS, last)
            for sequence in range(done + 1, end + 1):
                self.block(sequence, rows.get(sequence))
            done = end
            progress(done, last)
            self.pause()
        if (at.sequence, at.size) != (last, self.size):
            told = f"the node says that it is at sequence {at.sequence} with {at.size} entries"
            self.find(None, f"{told}, and the archive has {last} with {self.size}")

    def blocks_in_store(self) -> None:
        """Check the blocks still in the store, against their digests only."""
        for text in find_digest_mismatches(self.connection, BLOCKS, _EVERYTHING, self.pause):
            self.find(None, text)

    def chunk(self, after: int, last: int) -> Iterator[Any]:
        """Yield the next blocks, reading them one by one if the batch read fails."""
        query = f"SELECT {_COLUMNS} FROM archive WHERE sequence"  # noqa: S608 - a constant
        end = min(after + _CHUNK_BLOCKS, last)
        try:
            yield from fetch_all(self.connection, f"{query} BETWEEN ? AND ?", after + 1, end)
        except sqlite3.DatabaseError:
            for sequence in range(after + 1, end + 1):
                try:
                    yield from fetch_all(self.connection, f"{query} = ?", sequence)
                except sqlite3.DatabaseError as error:
                    self.find(sequence, f"it cannot be read: {error}")

    def block(self, sequence: int, row: Any) -> None:
        """Check one block and its recorded metadata."""
        if row is None:
            self.find(sequence, "it is missing from the archive")
            return
        _, raw, digest, sp, seq, first, entries, fault = row
        if not isinstance(raw, bytes) or not isinstance(entries, int):
            self.find(sequence, "it is no longer a readable block")
            return
        self.blocks += 1
        self.volume += len(raw)
        if block_digest(raw) != digest:
            self.find(sequence, "it is not what was archived: its digest differs")
        else:
            for text in self.differences(sequence, raw, (sp, seq, first, entries), fault):
                self.find(sequence, text)
        self.size += entries
        if fault is None:
            self.numbers[sp] = seq

    def differences(
        self, sequence: int, raw: bytes, noted: tuple[str | None, int | None, int, int], fault: str | None
    ) -> Iterator[str]:
        """Describe how a block differs from its recorded SP, number, position, count and fault."""
        sp, seq, first, entries = noted
        if first != self.size:
            yield f"its first entry is noted at position {first}, and {self.size} come before it"
        try:
            block = self.open_block(raw)
        except BlockInvalidError as error:
            if (sp, seq, entries, fault) != (None, None, 0, error.reason.value):
                yield f"it cannot be opened as before: {error}"
            return
        counts = fault is None
        if (block.sp, block.seq, len(block.entries) if counts else 0) != (sp, seq, entries):
            yield f"it is number {block.seq} of {block.sp}, {len(block.entries)} entries, and noted otherwise"
        elif counts != (block.seq == (before := self.numbers.get(block.sp, 0)) + 1):
            what = "counted" if counts else f"passed over as {fault}"
            yield f"it was {what} with number {block.seq}, and {block.sp} had come to {before}"
        elif counts:
            yield from self.follow(sequence, self.size, block)

    def rest_of_store(self) -> None:
        """Check raw client messages against their digests, and run SQLite's integrity check."""
        try:
            (self.messages,) = self.connection.execute("SELECT COUNT(*) FROM raw").fetchone()
            tables = fetch_all(self.connection, "SELECT name FROM sqlite_master WHERE type = 'table'")
        except sqlite3.DatabaseError as error:
            self.find(None, f"SQLite: {error}")
            return
        for text in find_digest_mismatches(self.connection, MESSAGES, _EVERYTHING, self.pause):
            self.find(None, text)
        for (table,) in tables:
            for text in find_structure_damage(self.connection, "integrity_check", table):
                self.find(None, text)
            self.pause()


def _ends(connection: sqlite3.Connection) -> tuple[LedgerHead, int]:
    """Read the ledger head and the last archived sequence from one snapshot."""
    connection.execute("BEGIN")
    try:
        return read_ledger_head(connection), archive_table.last_sequence(connection)
    finally:
        connection.execute("COMMIT")
