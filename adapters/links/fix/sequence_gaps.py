"""A FIX session's gaps: the client's messages that the engine awaits, and those that never arrived.

A gap belongs to the session, so its record is a file beside the store, and outlasts a logout, a restart and a
takeover. The engine writes it. The daemon raises an alarm from it, and the work queue tells the firm.

A gap ends in one of three ways:
- The client resends the messages. An engine that does so keeps them all, and skips only admin messages.
- The client skips them with a SequenceReset, and resends nothing. They are lost, unless only a Logon had
  shown the gap: failed Logons use up numbers too, and every engine skips those.
- The numbers are reset. Nobody can ask for the messages any more, nor say what they were, so all are lost.

A business message behind a gap counts as missing until the engine has read it: a disconnection drops it.
"""

import json
import re
import threading
from collections.abc import Callable
from dataclasses import asdict, dataclass, replace
from functools import reduce
from pathlib import Path
from typing import Final, NamedTuple

from adapters.clock import epoch_seconds
from adapters.durable_files import write_atomically
from adapters.links.fix.envelope import is_well_framed
from adapters.links.fix.field_scanner import ADMINISTRATIVE, message_type, sequence_number
from adapters.links.fix.store import read_epoch, read_next_numbers

GAP_RECORD: Final = "gaps"  # the file's suffix
SHOWN_SECONDS: Final = 24 * 3600.0
KEPT_SECONDS: Final = 30 * SHOWN_SECONDS
_NUMBER: Final = re.compile(r"[0-9]{1,18}")
_WITHOUT_CONTENT: Final = ADMINISTRATIVE - {b"3"}  # a Reject says that a delivery has failed

Numbers = tuple[range, ...]


class Loss(NamedTuple):
    """Messages that never arrived. at: when that became certain, in seconds since 1970."""

    at: int
    numbers: Numbers


@dataclass(frozen=True, slots=True)
class GapRecord:
    """A session's open gaps in one epoch, and its losses in all.

    missing, before_logon: the numbers that are awaited; the latter were shown only by a Logon. last: the
    highest number behind them. skipped: those of `missing` that the client has skipped. has_resent: it has
    resent a business message since the first gap opened.
    """

    epoch: str = ""
    last: int = 0
    has_resent: bool = False
    missing: Numbers = ()
    before_logon: Numbers = ()
    skipped: Numbers = ()
    losses: tuple[Loss, ...] = ()

    @property
    def is_open(self) -> bool:
        """Whether any message is awaited."""
        return bool(self.missing or self.before_logon)


class SessionGaps:
    """One session's gap record in the engine, and its transitions. on_loss: called when its losses change.

    Create it once the store's numbers are final, and before quickfix can reset them.
    """

    def __init__(self, state_dir: Path, session: str, on_loss: Callable[[], None]) -> None:
        self._state_dir, self._session, self._on_loss = state_dir, session, on_loss
        self._record = self._written = _read_record(state_dir, session)
        self._before_logon: GapRecord | None = None  # while the client is connected
        self._before_reset: GapRecord | None = None
        self._lock = threading.RLock()
        self.check_epoch()
        self.advance(read_next_numbers(state_dir, session)[1])

    def on_admin_message(self, kind: str, number: int, expected: int, following: str) -> None:
        """Record an admin message that the engine accepts. following: its NewSeqNo (36), if any."""
        if kind == "A":
            self._on_logon(number, expected)
        elif kind == "4" and _NUMBER.fullmatch(following):
            self._on_sequence_reset(expected, int(following))

    def _on_logon(self, number: int, expected: int) -> None:
        """Record a Logon, after any reset that it has caused."""
        with self._lock:
            self.check_epoch()
            self.advance(expected)
            self._before_logon = record = self._record
            if gap := range(max(expected, record.last + 1), number):
                self._set(replace(record, before_logon=_add(record.before_logon, gap), last=number))

    def _on_sequence_reset(self, expected: int, following: int) -> None:
        """Record that the client skips to a number, with GapFillFlag (123) or without."""
        with self._lock:
            self.advance(expected)
            record = self._record
            passed = (range(one.start, min(one.stop, following)) for one in record.missing)
            self._record = replace(record, skipped=reduce(_add, passed, record.skipped))
            self.advance(following)

    def on_message(self, raw: bytes, expected: int) -> None:
        """Record a message of a client that is logged on, before the engine checks it."""
        number = sequence_number(raw) or 0
        if not (number > expected or self._record.is_open) or not is_well_framed(raw):
            return  # the engine ignores a garbled message, and asks for it when the next one comes
        has_content = message_type(raw) not in _WITHOUT_CONTENT
        with self._lock:
            record = self._record
            if number > max(expected, record.last):
                gap = range(max(expected, record.last + 1), number + has_content)
                self._set(replace(record, missing=_add(record.missing, gap), last=number))
            elif number == expected and has_content:
                self._set(replace(record, has_resent=True))
            self.advance(expected)

    def advance(self, expected: int) -> None:
        """Record that the engine has dealt with all numbers below this one."""
        with self._lock:
            if not (record := self._record).is_open:
                return
            missing, before_logon = (
                tuple(rest for one in numbers if (rest := range(max(one.start, expected), one.stop)))
                for numbers in (record.missing, record.before_logon)
            )
            record = replace(record, missing=missing, before_logon=before_logon)
            self._set(record if record.is_open else _close(record, record.epoch))

    def on_logout(self, expected: int) -> None:
        """Record the end of a connection, and write the gaps that stay open."""
        with self._lock:
            self.check_epoch()
            self.advance(expected)
            self._before_logon = None
            self.save()

    def check_epoch(self) -> None:
        """Give up the open gaps if the numbers have been reset."""
        with self._lock:
            if read_epoch(self._state_dir, self._session) != self._record.epoch:
                self.give_up()

    def give_up(self) -> None:
        """Record all awaited messages as lost, because the numbers are reset."""
        with self._lock:
            self._before_reset, self._before_logon = self._record, None
            self._set(_close(self._record, read_epoch(self._state_dir, self._session)))

    def undo_logon(self) -> None:
        """Forget the gaps that this connection has shown: the client counts from another reset."""
        with self._lock:
            self._set(self._before_logon or self._record)

    def undo_reset(self) -> None:
        """Await the messages from before the last reset again: the client has not joined it."""
        with self._lock:
            self.check_epoch()
            self.undo_logon()
            if (before := self._before_reset) is not None and before.is_open:
                self._set(replace(before, epoch=self._record.epoch))
            self._before_reset = self._before_logon = None

    def save(self) -> None:
        """Write the record, if it has changed in more than its epoch."""
        with self._lock:
            record, written = self._record, self._written
            has_new_losses = record.losses != written.losses
            if has_new_losses or (record != written and (record.is_open or written.is_open)):
                write_atomically(self._state_dir, f"{self._session}.{GAP_RECORD}", _encode(record))
                self._written = record
            if has_new_losses:
                self._on_loss()

    def _set(self, record: GapRecord) -> None:
        """Replace the record. A gap's growth is written only later, as it changes with each message."""
        self._record, written = record, self._written
        is_new_gap = (bool(record.missing), record.is_open) != (bool(written.missing), written.is_open)
        if is_new_gap or record.losses != written.losses:
            self.save()


def _add(numbers: Numbers, more: range) -> Numbers:
    """Append a range that follows all the others, or is empty."""
    if numbers and more and numbers[-1].stop == more.start:
        return (*numbers[:-1], range(numbers[-1].start, more.stop))
    return (*numbers, more) if more else numbers


def _close(record: GapRecord, epoch: str) -> GapRecord:
    """Return a record without gaps, in which all that is awaited or was skipped for good is a loss."""
    lost = (*(() if record.has_resent else record.skipped), *record.missing, *record.before_logon)
    if not lost:
        return GapRecord(epoch, losses=record.losses)
    now = int(epoch_seconds())
    joined: Numbers = reduce(_add, sorted(lost, key=lambda numbers: numbers.start), ())
    kept = (one for one in record.losses if now < one.at + KEPT_SECONDS)
    return GapRecord(epoch, losses=(*kept, Loss(now, joined)))


def _encode(record: GapRecord) -> bytes:
    return json.dumps(asdict(record), default=lambda numbers: (numbers.start, numbers.stop)).encode()


def _read_record(state_dir: Path, session: str) -> GapRecord:
    """Read a session's record; an empty one if it has never had a gap."""
    try:
        fields = json.loads((state_dir / f"{session}.{GAP_RECORD}").read_bytes())
    except FileNotFoundError:
        return GapRecord()
    for name in ("missing", "before_logon", "skipped"):
        fields[name] = _to_numbers(fields[name])
    fields["losses"] = tuple(Loss(at, _to_numbers(numbers)) for at, numbers in fields["losses"])
    return GapRecord(**fields)


def _to_numbers(pairs: list[list[int]]) -> Numbers:
    return tuple(range(start, stop) for start, stop in pairs)


def list_losses(state_dir: Path, session: str, seconds: float) -> list[Loss]:
    """List a session's losses of the last so many seconds, the oldest first."""
    return [one for one in _read_record(state_dir, session).losses if epoch_seconds() < one.at + seconds]
