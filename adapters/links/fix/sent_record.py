"""Records which deliveries have a FIX sequence number, so that a repeated `send` is harmless.

quickfix gives a message its number, then writes it to its store, then raises the store's next number, then
sends. Between the first two the delivery's id is noted here. After a crash the store decides: a number below
its next one is in the store, and the FIX session itself sees to it that the peer gets it; a number that is
not was never sent, and its note is dropped. So a delivery enters the FIX session once, wherever the process
was killed.

A number space is called an epoch: when the session's numbers restart at 1, quickfix makes its store anew.
"""

import os
from pathlib import Path
from typing import NamedTuple

from adapters.durable_files import replace_durably, sync_file
from adapters.links.fix.store import read_epoch, read_next_numbers

SENT_IDS_MAX = 100_000
_NOBODY = ""


class SentNumber(NamedTuple):
    """The FIX sequence number and epoch assigned to one delivery."""

    epoch: str
    number: int
    id: str


class SentDeliveryLog:
    """One session's append-only file of delivery ids and sequence numbers, compacted at times."""

    def __init__(self, state_dir: Path, session: str, ids_max: int = SENT_IDS_MAX) -> None:
        self._path = state_dir / f"{session}.sent"
        self._ids_max = ids_max
        self._numbers: dict[str, dict[str, int]] = {}  # deliveries' sequence numbers by epoch, oldest first
        for note in self._kept(state_dir, session):
            self._keep(note)
        self._written = 0
        self._descriptor = self._compact()

    def __contains__(self, delivery: str) -> bool:
        return any(delivery in numbers for numbers in list(self._numbers.values()))

    def find_delivery(self, epoch: str, number: int) -> str | None:
        """Return the id of the delivery sent with this sequence number; None if there is none."""
        numbers = self._numbers.get(epoch, {}).copy()  # the sender's thread may add one
        return next((name for name, own in numbers.items() if own == number), None)

    def record(self, note: SentNumber) -> None:
        """Record a delivery's sequence number before quickfix writes the message to its store."""
        self._keep(note)
        os.write(self._descriptor, _line(note))
        self._written += 1

    def forget(self, delivery: str) -> None:
        """Cancel the record of a delivery that was not sent, since its number will be reused."""
        for epoch, numbers in self._numbers.items():
            if (number := numbers.pop(delivery, None)) is not None:
                os.write(self._descriptor, _line(SentNumber(epoch, number, _NOBODY)))

    def sync(self) -> None:
        """Flush the records to disk, and compact the file if it has grown too large."""
        sync_file(self._descriptor, data_only=True)
        if self._written > self._ids_max:
            os.close(self._descriptor)
            self._descriptor = self._compact()

    def close(self) -> None:
        """Release the file."""
        os.close(self._descriptor)

    def _keep(self, note: SentNumber) -> None:
        self._numbers.setdefault(note.epoch, {})[note.id] = note.number

    def _kept(self, state_dir: Path, session: str) -> list[SentNumber]:
        epoch, (next_number, _) = read_epoch(state_dir, session), read_next_numbers(state_dir, session)
        latest = {(note.epoch, note.number): note for note in read_sent_numbers(self._path)}
        noted = (note for note in latest.values() if note.id != _NOBODY)
        return [note for note in noted if note.epoch != epoch or note.number < next_number]

    def _compact(self) -> int:
        notes = [
            SentNumber(epoch, number, name)
            for epoch, some in self._numbers.items()
            for name, number in some.items()
        ]
        for note in notes[: -self._ids_max]:
            del self._numbers[note.epoch][note.id]
        self._written = 0
        fresh = self._path.with_suffix(".sent-new")
        descriptor = os.open(fresh, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_APPEND, 0o600)
        os.write(descriptor, b"".join(map(_line, notes[-self._ids_max :])))
        replace_durably(fresh, self._path)
        return descriptor


def _line(note: SentNumber) -> bytes:
    return f"{note.epoch} {note.number} {note.id}\n".encode()


def read_sent_numbers(path: Path) -> list[SentNumber]:
    """Read the records of a sent-deliveries file, ignoring a last line cut short by a crash."""
    try:
        lines = path.read_bytes().split(b"\n")[:-1]
    except FileNotFoundError:
        return []
    notes = []
    for line in lines:
        epoch, number, delivery = line.decode().split(" ", 2)
        notes.append(SentNumber(epoch, int(number), delivery))
    return notes
