"""The heartbeat: a small file that a running node writes each second, for `yakujo status`."""

import asyncio
import os
from collections.abc import Callable, Iterable, Mapping
from datetime import datetime
from pathlib import Path
from typing import NamedTuple, Protocol

import structlog
from pydantic import BaseModel, ConfigDict, ValidationError

from adapters.clock import epoch_seconds
from adapters.link import ConnectedLink, Link, LogonLink, RefusedLogon, SessionLink, SessionStatus, implements
from node.consortium.watchdog.state import WatchdogState

HEARTBEAT_FILE = "pulse.json"
HEARTBEAT_SECONDS = 1.0

log = structlog.get_logger(__name__)


class OperatorAction(BaseModel):
    """The result of an operator's request to the running node, as text with its time."""

    model_config = ConfigDict(frozen=True, extra="ignore")

    at: datetime
    text: str


class CatchUpProgress(BaseModel):
    """A starting node's progress in catching up with the ledger, in blocks.

    of: the total; 0 while unknown. clients_wait: clients are served only once it has caught up.
    """

    model_config = ConfigDict(frozen=True, extra="ignore")

    read: int
    of: int
    clients_wait: bool

    @property
    def description(self) -> str:
        """The progress as a phrase for operators."""
        waits = ", then it serves its clients" if self.clients_wait else ""
        how_far = f", {self.read:,} of {self.of:,} blocks" if self.of else ""
        return f"reads the ledger{how_far}{waits}"


class Heartbeat(BaseModel):
    """The state that a running node writes to a file each second.

    written, started: seconds since 1970, UTC. reading: set while it catches up with the ledger.
    """

    model_config = ConfigDict(frozen=True, extra="ignore")

    pid: int
    started: float
    written: float
    fix_engine_pid: int | None = None
    sessions: tuple[SessionStatus, ...] = ()
    refused_logons: tuple[RefusedLogon, ...] = ()
    operated: tuple[OperatorAction, ...] = ()
    guard: WatchdogState | None = None
    reading: CatchUpProgress | None = None
    longest_job_seconds: float | None = None


class ConnectedSessions(NamedTuple):
    """The current client sessions of all links. engine: the FIX engine's process id."""

    engine: int | None
    sessions: tuple[SessionStatus, ...]
    refused_logons: tuple[RefusedLogon, ...]


class OperatorActions(Protocol):
    """A source of the recent operator actions, for the heartbeat."""

    @property
    def last(self) -> Iterable[OperatorAction]:
        """The recent operator actions, newest first."""
        ...


async def write_heartbeats(
    folder: Path,
    sessions: Callable[[], ConnectedSessions],
    guard: Callable[[], WatchdogState | None],
    operating: OperatorActions | None = None,
    reading: Callable[[], CatchUpProgress | None] = lambda: None,
    *,
    longest_job: Callable[[], float],
) -> None:
    """Write the heartbeat file in `folder` each second until cancelled.

    The other arguments are polled each time: client sessions, the state of the ledger server's watchdog,
    recent operator actions, catch-up progress, and the seconds of the writer's longest job.
    """
    started = epoch_seconds()
    while True:
        connected = sessions()
        pulse = Heartbeat(
            pid=os.getpid(),
            started=started,
            written=epoch_seconds(),
            fix_engine_pid=connected.engine,
            sessions=connected.sessions,
            refused_logons=connected.refused_logons,
            operated=tuple(operating.last) if operating else (),
            guard=guard(),
            reading=reading(),
            longest_job_seconds=longest_job(),
        )
        try:
            await asyncio.to_thread(_write, folder / HEARTBEAT_FILE, pulse)
        except OSError as error:  # monitoring sees a stale heartbeat; confirming trades matters more
            log.warning("heartbeat_not_written", reason=error.strerror)
        await asyncio.sleep(HEARTBEAT_SECONDS)


def read_heartbeat(folder: Path) -> Heartbeat | None:
    """Read the last heartbeat in `folder`; None if it is missing or invalid."""
    try:
        return Heartbeat.model_validate_json((folder / HEARTBEAT_FILE).read_bytes())
    except (OSError, ValidationError):
        return None


def delete_heartbeat(folder: Path) -> None:
    """Delete a stopped node's heartbeat file, or the next node would appear to hang at its start."""
    (folder / HEARTBEAT_FILE).unlink(missing_ok=True)


def _write(path: Path, pulse: Heartbeat) -> None:
    """Replace the file atomically, without fsync: it need not survive a power cut."""
    part = path.with_name(f".{path.name}.part")
    part.touch(mode=0o600)
    part.write_text(pulse.model_dump_json())
    part.replace(path)


def collect_sessions(links: Mapping[str, Link], refused: Iterable[RefusedLogon] = ()) -> ConnectedSessions:
    """Collect the client sessions of all links. refused: logons refused elsewhere, as by the API."""
    found = [link for link in links.values() if implements(link, SessionLink)]
    connected = [link for link in links.values() if implements(link, ConnectedLink)]
    with_logons = [link for link in links.values() if implements(link, LogonLink)]
    return ConnectedSessions(
        engine=next((link.child_pid for link in found if link.child_pid is not None), None),
        sessions=tuple(status for link in connected for status in link.status()),
        refused_logons=(*(one for link in with_logons for one in link.refused_logons()), *refused),
    )
