"""Reads quickfix's file store, and corrects its sequence numbers before a start.

quickfix keeps, per session, a file with the next number to send and the next number to receive, and a file
that it writes once, when it begins a number space (an *epoch*: numbers from 1).

The engine counts a message as received when the daemon has its bytes, not when the daemon has stored them:
waiting for the disk for each message alone would cost most of the throughput. So a mark beside the store says
up to which number all is stored. After a crash the next number to receive goes back to the one behind the
mark, and FIX has the client send again what may have been lost.
"""

import os
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import BinaryIO

import psutil

from adapters.clock import epoch_seconds
from adapters.durable_files import replace_durably, sync_file, sync_folder, write_atomically

NUMBERS_SKIPPED_AFTER_POWER_CUT = 1000
NUMBERS_SKIPPED_AFTER_RECOVERY = 100_000  # a month of heartbeats
STORED = "stored"
_CHUNK = 64 * 1024
_SECOND = 10**9  # in nanoseconds
_DAY_SECONDS = 86_400
_LOADING_SECONDS = 15  # a start so close to midnight waits for it
_BOOT_ID = Path("/proc/sys/kernel/random/boot_id")


def locate_store(state_dir: Path, sender_comp_id: str) -> Path:
    """Return the folder of a session's store.

    quickfix joins both CompIDs with a hyphen to name the files, so A-B with C would get those of A with B-C.
    A SenderCompID that has a hyphen therefore has a folder of its own.
    """
    return state_dir / f"{sender_comp_id}.sessions" if "-" in sender_comp_id else state_dir


def read_epoch(state_dir: Path, session: str) -> str:
    """Return the id of a session's epoch (period between sequence resets); empty without a store.

    The id is the session file's modification time: the text in that file has whole seconds only, and two
    resets may fall into one second.
    """
    try:
        return f"{(state_dir / f'{session}.session').stat().st_mtime_ns:x}"
    except FileNotFoundError:
        return ""


def restore_epoch(state_dir: Path, session: str) -> None:
    """Restore the epoch id of a copied store, whose file time tar has truncated to whole seconds.

    With another id nothing would count as stored, and the client would have to resend everything.
    """
    made, mark = state_dir / f"{session}.session", state_dir / f"{session}.{STORED}"
    with suppress(FileNotFoundError, ValueError):
        seconds, fraction = divmod(made.stat().st_mtime_ns, _SECOND)
        marked = int(mark.read_text("ascii").partition(" ")[0], 16)
        if not fraction and marked // _SECOND == seconds:
            os.utime(made, ns=(marked, marked))


def restore_backup_epoch(state_dir: Path, session: str) -> None:
    """Restore the epoch id of a store from a backup, which keeps no file times.

    The mark has the id, unless the numbers were reset after the last message. The session file's text tells.
    """
    made, mark = state_dir / f"{session}.session", state_dir / f"{session}.{STORED}"
    with suppress(FileNotFoundError, ValueError):
        text = datetime.strptime(made.read_text("ascii")[:17], "%Y%m%d-%H:%M:%S").replace(tzinfo=UTC)
        began, marked = int(text.timestamp()) * _SECOND, int(mark.read_text("ascii").partition(" ")[0], 16)
        if abs(marked - began) < 2 * _SECOND <= abs(made.stat().st_mtime_ns - began):
            os.utime(made, ns=(marked, marked))


@contextmanager
def keep_past_midnight(state_dir: Path, session: str) -> Iterator[None]:
    """Keep quickfix from resetting a non-stop session while it loads the store.

    It resets any store that began on an earlier UTC day, because it applies NonStopSession only after that
    check. So the session file names the present time meanwhile. Its file time, the epoch id, never changes.
    """
    if not (epoch := read_epoch(state_dir, session)):
        yield
        return
    if (left := _DAY_SECONDS - epoch_seconds() % _DAY_SECONDS) < _LOADING_SECONDS:
        time.sleep(left + 0.1)
    began = int(epoch, 16)
    _write_creation_time(state_dir, session, epoch_seconds(), began)
    try:
        yield
    finally:
        if read_epoch(state_dir, session) == epoch:
            _write_creation_time(state_dir, session, began // _SECOND, began)


def _write_creation_time(state_dir: Path, session: str, seconds: float, epoch: int) -> None:
    part = state_dir / f"{session}.session-new"
    part.write_text(f"{datetime.fromtimestamp(seconds, UTC):%Y%m%d-%H:%M:%S}", "ascii")
    os.utime(part, ns=(epoch, epoch))
    replace_durably(part, state_dir / f"{session}.session")


def read_next_numbers(state_dir: Path, session: str) -> tuple[int, int]:
    """Read a session's next outgoing and incoming sequence numbers; (1, 1) without a store."""
    try:
        sending, receiving = (state_dir / f"{session}.seqnums").read_text("ascii").split(":")
        return int(sending), int(receiving)
    except (FileNotFoundError, ValueError):
        return 1, 1


def read_sent_backwards(state_dir: Path, session: str) -> Iterator[tuple[int, bytes]]:
    """Yield number and bytes of the messages sent since the last sequence reset, newest first."""
    try:
        places, body = ((state_dir / f"{session}.{part}").open("rb") for part in ("header", "body"))
    except FileNotFoundError:
        return
    with places, body:
        for place in _backwards(places):
            number, offset, size = map(int, place.split(b","))
            body.seek(offset)
            yield number, body.read(size)


def _backwards(places: BinaryIO) -> Iterator[bytes]:
    """Yield a file's space-terminated words in reverse, skipping a partly written last one."""
    end, rest, is_last = places.seek(0, os.SEEK_END), b"", True
    while end > 0:
        begin = max(0, end - _CHUNK)
        places.seek(begin)
        words = (places.read(end - begin) + rest).split(b" ")
        if is_last:
            words.pop()
        rest = words.pop(0) if begin else b""
        yield from reversed(words)
        end, is_last = begin, False


def sync_store(state_dir: Path, session: str) -> None:
    """Fsync a session's quickfix store, which quickfix itself does not do."""
    for part in ("body", "header", "seqnums"):
        descriptor = os.open(state_dir / f"{session}.{part}", os.O_RDONLY)
        try:
            sync_file(descriptor)
        finally:
            os.close(descriptor)
    sync_folder(state_dir)


class PowerCutRecovery:
    """Skips outgoing FIX sequence numbers after the host went down without a clean shutdown.

    The store may then lag behind what the peer has seen, and a reused number blocks the session until an
    operator fixes it. A skipped number does not: the peer requests it, and quickfix sends a gap fill.
    """

    def __init__(self, state_dir: Path, session: str) -> None:
        self._state_dir = state_dir
        self._session = session
        self._note = state_dir / f"{session}.boot"

    def skip_numbers(self, boot: str | None = None) -> int:
        """Skip numbers after an unclean reboot; return how many. Call last before quickfix starts."""
        boot = _boot() if boot is None else boot
        last = self._note.read_text("ascii") if self._note.exists() else boot
        part = self._note.with_suffix(".boot-new")
        part.write_text(boot, "ascii")
        replace_durably(part, self._note)
        if last == boot or not read_epoch(self._state_dir, self._session):
            return 0
        sending, receiving = read_next_numbers(self._state_dir, self._session)
        skipped = NUMBERS_SKIPPED_AFTER_POWER_CUT
        _write_numbers(self._state_dir, self._session, sending + skipped, receiving)
        return skipped

    def record_lost_host(self) -> None:
        """Have numbers skipped at the next start, because the store is a copy from a host that is lost."""
        if self._state_dir.is_dir():
            write_atomically(self._state_dir, self._note.name, b"another host")

    def record_recovery(self) -> None:
        """Skip numbers now: the lost host may have kept the session up long after this copy was made."""
        if read_epoch(self._state_dir, self._session):
            sending, receiving = read_next_numbers(self._state_dir, self._session)
            _write_numbers(
                self._state_dir, self._session, sending + NUMBERS_SKIPPED_AFTER_RECOVERY, receiving
            )
            self.record_clean_shutdown()

    def record_clean_shutdown(self) -> None:
        """Sync the store and record a clean shutdown, so that no numbers are skipped after a reboot."""
        with suppress(FileNotFoundError):
            sync_store(self._state_dir, self._session)
        self._note.unlink(missing_ok=True)


class SequenceWatermark:
    """A file that holds the sequence number up to which a session's messages are processed.

    It may lag, after a power cut for instance, which costs a repetition. It is never ahead.
    """

    def __init__(self, state_dir: Path, session: str, part: str) -> None:
        self._state_dir = state_dir
        self._session = session
        self._descriptor = os.open(state_dir / f"{session}.{part}", os.O_RDWR | os.O_CREAT, 0o600)

    def set(self, number: int) -> None:
        """Record that all messages up to sequence number `number` are processed."""
        words = f"{read_epoch(self._state_dir, self._session)} {number}"
        os.pwrite(self._descriptor, f"{words:<48}\n".encode(), 0)

    def number(self) -> int:
        """Return the marked sequence number; 0 if none was marked since the last sequence reset."""
        epoch = read_epoch(self._state_dir, self._session)
        marked, _, number = (
            os.pread(self._descriptor, 64, 0).decode("ascii", "replace").strip().partition(" ")
        )
        return int(number) if epoch and marked == epoch and number.isdigit() else 0

    def changed_at(self) -> datetime:
        """Return when the watermark was last set."""
        return datetime.fromtimestamp(os.fstat(self._descriptor).st_mtime, UTC)


class StoredWatermark(SequenceWatermark):
    """The sequence number up to which the daemon has stored all received FIX messages."""

    def __init__(self, state_dir: Path, session: str) -> None:
        super().__init__(state_dir, session, STORED)

    def rewind(self) -> int:
        """Before quickfix starts, rewind its incoming number to the first unstored; return by how many."""
        if not read_epoch(self._state_dir, self._session):
            return 0
        sending, receiving = read_next_numbers(self._state_dir, self._session)
        expected = min(receiving, self.number() + 1)
        if expected < receiving:
            _write_numbers(self._state_dir, self._session, sending, expected)
        return receiving - expected


def _boot() -> str:
    """Return the host's boot ID, or its boot time where it has none, as on macOS; "" if both are hidden."""
    with suppress(OSError):
        return _BOOT_ID.read_text("ascii").strip()
    with suppress(OSError):
        return f"{psutil.boot_time():.0f}"
    return ""


def _write_numbers(state_dir: Path, session: str, sending: int, receiving: int) -> None:
    """Write the sequence numbers in the exact format and length that quickfix expects."""
    (state_dir / f"{session}.seqnums").write_text(f"{sending:020d} : {receiving:020d}", "ascii")
