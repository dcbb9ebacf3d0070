"""A FIX session's reset record: one line in a file beside its store.

The engine writes the record, as `unannounced_resets` decides. The daemon raises alarms from it, so they
outlast a restart and a takeover.
"""

from dataclasses import astuple, dataclass
from enum import StrEnum
from pathlib import Path
from typing import Final

from adapters.clock import epoch_seconds
from adapters.durable_files import write_atomically
from adapters.links.fix.sequence_gaps import SHOWN_SECONDS
from adapters.links.fix.store import STORED, read_epoch

RESET_RECORD: Final = "moved"  # the file's suffix, and its first three words, are those of release 0.9.0


class ResetState(StrEnum):
    """Whether both ends of a session are known to count from the same reset."""

    AGREED = "agreed"
    AWAITED = "awaited"  # the client may or may not have reset: its next logon shows which
    LOCKED = "locked"  # the client's number was too low, so its logons are rejected
    FOLLOWED = "followed"  # the node has reset, because the client seemed to have
    RESUMED = "resumed"  # the client has not joined the node's reset: its own is followed when it comes


@dataclass(frozen=True, slots=True)
class ResetRecord:
    """A session's reset record. Times are whole seconds since 1970, and 0 for never.

    epoch, last_received: the last epoch that the client is known to have shared, and its last message in it.
    resume_at: the client's next number in that epoch, if the node has reset by itself.
    doubted_at: when the session went on, although messages of the client may not have been read.
    locked_at, rejections: the time of the last lock's first rejected logon, and their count.
    rejected, step: the number of the last logon that was turned away, until one is accepted; its rise.
    """

    epoch: str = "none"
    last_received: int = 0
    state: ResetState = ResetState.AGREED
    resume_at: int = 0
    doubted_at: int = 0
    locked_at: int = 0
    rejections: int = 0
    rejected: int = 0
    step: int = 0

    @property
    def is_doubted(self) -> bool:
        """Whether messages of the client may have been missed within the last day."""
        return epoch_seconds() < self.doubted_at + SHOWN_SECONDS


def read_reset_record(state_dir: Path, session: str) -> ResetRecord:
    """Read a session's record; an empty one if it has none."""
    try:
        epoch, received_at, *more = (state_dir / f"{session}.{RESET_RECORD}").read_text("ascii").split()
    except FileNotFoundError:
        return ResetRecord()
    state, *numbers = more or [ResetState.AGREED]
    return ResetRecord(epoch, int(received_at), ResetState(state), *map(int, numbers))


def write_reset_record(state_dir: Path, session: str, record: ResetRecord) -> None:
    """Replace a session's record durably."""
    write_atomically(state_dir, f"{session}.{RESET_RECORD}", " ".join(map(str, astuple(record))).encode())


def record_move(state_dir: Path, session: str) -> None:
    """Record that a session's store has just been copied from another node, with its file times.

    The client need only change its address, but it may also set both numbers to 1.
    """
    mark = state_dir / f"{session}.{STORED}"
    if (epoch := read_epoch(state_dir, session)) and mark.exists() and mark.stat().st_size:
        before = read_reset_record(state_dir, session)
        received_at = before.last_received if before.state is ResetState.LOCKED else int(mark.stat().st_mtime)
        record = ResetRecord(epoch, received_at, ResetState.AWAITED, doubted_at=before.doubted_at)
        write_reset_record(state_dir, session, record)
