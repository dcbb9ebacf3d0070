"""Collect a node's status for `yakujo status`."""

import shutil
import sqlite3
import time
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from itertools import chain
from pathlib import Path
from typing import Any
from zoneinfo import ZoneInfo

from pydantic import Field

from adapters.link import RefusedLogon, SessionStatus
from adapters.messages import CodedText, code_of
from canonical.result import Awaited
from node.consortium.network_state.ledger_time import from_microseconds
from node.consortium.setup.data_folder import is_fresh_from_backup, is_running
from node.consortium.watchdog.state import GRAVE, WatchdogState
from node.core.base.output_model import OutputModel
from node.core.ledger.block import Block, parse_archived_block
from node.core.store import decrypted_table, delivery_table
from node.core.store.alarms import active_alarms
from node.core.store.part_table import list_incomplete
from node.core.store.store import STORE_FILE, fetch_all, read_setting
from node.pipeline.clients.settings_files import digest_settings_files, read_loaded_settings
from node.pipeline.contracts.matching_status import (
    ContractWait,
    NodeState,
    derive_node_state,
    find_matching_wait,
    list_version_warnings,
)
from node.pipeline.inbound.large_files import FileProgress, list_file_progress
from node.pipeline.publishing.unconfirmed_blocks import list_block_rows
from node.pipeline.replica.replica import read_ledger_head
from node.reporting.audit.nightly import read_report
from node.reporting.audit.scrub import ScrubReport
from node.reporting.inspection.failed_backups import find_backup_failure
from node.reporting.inspection.heartbeat import CatchUpProgress, Heartbeat, OperatorAction, read_heartbeat
from node.reporting.inspection.members import (
    Expiry,
    LedgerTimeStatus,
    MemberStatus,
    agreed_size,
    describe_expiry,
    list_expiries,
    list_member_statuses,
    list_open_votes,
    read_time_status,
    time_findings,
)
from node.reporting.inspection.processes import NodeProcess, list_processes
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.trades import count_awaiting, count_trades

SILENT_SECONDS_MAX = 15.0
UNREAD_SECONDS_MAX = 60.0
UNDELIVERED_SECONDS_MAX = 900.0
_NAMES_TOLD = 5


class DeliveryQueue(OutputModel):
    """The state of one client's delivery queue.

    oldest: when the oldest waiting delivery was queued. held_back: deliveries that a backup node withholds
    while the institution uses another SP. known: the client is still configured.
    """

    client: str
    waiting: int
    delivered: int
    held_back: int = 0
    oldest: datetime | None
    known: bool = True

    @property
    def remedy(self) -> CodedText:
        """Advice for the operator when deliveries have waited too long."""
        return CodedText("remedy_client_unreachable" if self.known else "remedy_client_removed")


class StatusFinding(OutputModel):
    """Something that needs attention. text: in English.

    code, parameters: of the text in the message catalogue. An alarm that an earlier release raised has none.
    """

    text: str
    code: str | None = None
    parameters: dict[str, Any] = Field(default_factory=dict)


class StatusAlarm(StatusFinding):
    """An active alarm that needs an operator's attention, with the time it was raised."""

    about: str
    raised: datetime


class DataDiskStatus(OutputModel):
    """The file system of the data folder, and the size of the store on it."""

    free_bytes: int
    used_percent: float
    store_bytes: int


class NodeStatus(OutputModel):
    """A node's status, as `yakujo status` prints it.

    sequence: of the last block. size: ledger entries. root: their Merkle root. time: ledger time, None before
    the first block. agreed_size: the size up to which all members' checkpoints agree. passed_over: ignored
    blocks. results: counts by finality. expiring: delegations and keys that expire soon. outbox: entries not
    yet on the ledger. in_flight: a block is unconfirmed. arrivals: raw messages by state.
    refused_among_ordered: rejected messages in otherwise accepted files. files: large files being read.
    silent_seconds: since the last heartbeat. refused_logons, operated: since the start, newest first. guard:
    the ledger server's watchdog. reading: catch-up progress. awaiting_trust_bank: trades that lack only its
    affirmation. without_sender: messages of open trades whose sending client is no longer known. waits: the
    matching version awaited. votes: proposals on which this member has yet to vote. findings: problems that
    need attention; empty if all is well. coded_findings: the findings with their codes.
    """

    sp: str
    network: str
    state: NodeState
    waits: ContractWait | None
    votes: tuple[str, ...] = ()
    running: bool
    pid: int | None
    silent_seconds: float | None
    processes: tuple[NodeProcess, ...] = ()
    sequence: int
    size: int
    root: str
    time: LedgerTimeStatus | None
    last_block: datetime | None
    last_block_sp: str | None
    agreed_size: int | None
    members: tuple[MemberStatus, ...]
    passed_over: int
    results: dict[str, int]
    alarms: tuple[StatusAlarm, ...]
    disk: DataDiskStatus
    guard: WatchdogState | None
    reading: CatchUpProgress | None = None
    last_scrub: ScrubReport | None
    expiring: tuple[Expiry, ...]
    outbox: int
    in_flight: bool
    arrivals: dict[str, int]
    refused_among_ordered: int = 0
    deliveries: tuple[DeliveryQueue, ...]
    sessions: tuple[SessionStatus, ...]
    refused_logons: tuple[RefusedLogon, ...] = ()
    operated: tuple[OperatorAction, ...] = ()
    files: tuple[FileProgress, ...] = ()
    trades: dict[str, int]
    awaiting_trust_bank: int = 0
    without_sender: int = 0
    findings: tuple[str, ...]
    coded_findings: tuple[StatusFinding, ...] = ()


def read_node_status(
    view: StoreReader, wrong_files: Sequence[str] = (), *, is_brief: bool = False
) -> NodeStatus:
    """Collect the node's status. wrong_files: errors in clients' files. is_brief: skip whole-store counts."""
    connection, folder, register = view.connection, view.settings.data_folder, view.register
    pulse = read_heartbeat(folder) if (running := is_running(folder)) else None
    queues = _queues_of(view, is_brief=is_brief)
    at, last = read_ledger_head(connection), _last_block(view)
    clock = read_time_status(connection, [one.sp for one in register.now.members], own=view.settings.sp)
    waits, expiring = find_matching_wait(connection, register.contracts, at.size), _expiring(view)
    standing, alarms = list_member_statuses(connection, register, at.size), _alarms(connection)
    counted = _NOTHING_COUNTED if is_brief else _counted(view)
    findings = (
        *map(_finding, _pulse_findings(view, pulse, running=running)),
        *map(_finding, _settings_findings(view, pulse, wrong_files, running=running)),
        *(StatusFinding(text=one.text, code=one.code, parameters=one.parameters) for one in alarms),
        *map(_finding, chain(time_findings(clock, view.network.time_zone), map(describe_expiry, expiring))),
        *map(_finding, chain(list_version_warnings(register, at.size), _store_findings(view, queues))),
        *map(_finding, _waiting_findings(view, counted.get("without_sender", 0))),
    )
    return NodeStatus(
        sp=view.settings.sp,
        network=read_setting(connection, "network") or view.network.id.hex(),
        state=derive_node_state(waits, running=running),
        waits=waits,
        votes=tuple(list_open_votes(register, view.settings.sp)),
        running=running,
        sequence=at.sequence,
        size=at.size,
        root=at.root,
        time=clock,
        last_block=from_microseconds(last.time) if last else None,
        last_block_sp=last.sp if last else None,
        agreed_size=agreed_size(standing),
        members=standing,
        passed_over=_count(connection, "archive WHERE fault IS NOT NULL"),
        alarms=alarms,
        disk=_disk(folder),
        last_scrub=read_report(folder),
        expiring=expiring,
        outbox=_count(connection, "outbox"),
        in_flight=bool(list_block_rows(connection)),
        deliveries=queues,
        files=tuple(list_file_progress(connection)),
        **_of_heartbeat(pulse),
        **counted,
        findings=tuple(one.text for one in findings),
        coded_findings=findings,
    )


_NOTHING_COUNTED: dict[str, Any] = {"results": {}, "arrivals": {}, "trades": {}}


def _counted(view: StoreReader) -> dict[str, Any]:
    """Return the counts that scan the whole store."""
    results = "SELECT finality, COUNT(*) FROM decided GROUP BY finality ORDER BY finality"
    return {
        "results": _by(view.connection, results),
        **_of_arrivals(view.connection),
        **_of_trades(view),
    }


def _of_arrivals(connection: sqlite3.Connection) -> dict[str, Any]:
    return {
        "arrivals": _by(connection, "SELECT state, COUNT(*) FROM raw GROUP BY state"),
        "refused_among_ordered": delivery_table.count_rejected_among_ordered(connection),
    }


def _of_trades(view: StoreReader) -> dict[str, Any]:
    connection = view.connection
    awaiting = count_awaiting(connection, Awaited.TRUST_BANK)
    return {
        "trades": count_trades(connection),
        "awaiting_trust_bank": awaiting,
        "without_sender": decrypted_table.count_open_without_sender(connection, view.settings.sp),
    }


def _expiring(view: StoreReader) -> tuple[Expiry, ...]:
    today = datetime.now(ZoneInfo(view.network.time_zone)).date()
    return tuple(list_expiries(view.register, view.settings.sp, today))


def _of_heartbeat(pulse: Heartbeat | None) -> dict[str, Any]:
    """Return the status fields that come from the heartbeat; empty ones without it."""
    told = {name: getattr(pulse, name, ()) for name in ("sessions", "refused_logons", "operated")}
    silent_seconds = round(time.time() - pulse.written, 1) if pulse else None
    own = {name: getattr(pulse, name, None) for name in ("pid", "guard", "reading")}
    processes = tuple(list_processes(pulse.pid)) if pulse else ()
    return {**told, **own, "silent_seconds": silent_seconds, "processes": processes}


def _alarms(connection: sqlite3.Connection) -> tuple[StatusAlarm, ...]:
    return tuple(
        StatusAlarm(
            about=one.key,
            text=one.text,
            raised=from_microseconds(one.raised),
            code=one.code,
            parameters=one.parameters,
        )
        for one in active_alarms(connection)
    )


def _finding(text: CodedText) -> StatusFinding:
    return StatusFinding(text=text, **code_of(text))


def _disk(folder: Path) -> DataDiskStatus:
    usage = shutil.disk_usage(folder)
    size = sum(path.stat().st_size for path in folder.glob(f"{STORE_FILE}*"))
    used = round(100 * (usage.total - usage.free) / usage.total, 1)
    return DataDiskStatus(free_bytes=usage.free, used_percent=used, store_bytes=size)


def _last_block(view: StoreReader) -> Block | None:
    row = view.connection.execute(
        "SELECT block FROM archive WHERE fault IS NULL ORDER BY sequence DESC LIMIT 1"
    ).fetchone()
    return parse_archived_block(row[0]) if row else None


def _queues(connection: sqlite3.Connection) -> tuple[DeliveryQueue, ...]:
    return tuple(
        DeliveryQueue(
            client=name, waiting=waiting, delivered=had, held_back=held, oldest=at and from_microseconds(at)
        )
        for name, waiting, had, held, at in delivery_table.count_queues(connection)
    )


def _waiting_queues(connection: sqlite3.Connection) -> tuple[DeliveryQueue, ...]:
    """Return only the non-empty queues, using a partial index."""
    return tuple(
        DeliveryQueue(client=client, waiting=waiting, delivered=0, oldest=from_microseconds(oldest))
        for client, waiting, oldest in delivery_table.count_waiting_queues(connection)
    )


def _queues_of(view: StoreReader, *, is_brief: bool) -> tuple[DeliveryQueue, ...]:
    names = {client.name for client in view.settings.clients}
    found = _waiting_queues(view.connection) if is_brief else _queues(view.connection)
    return tuple(one.model_copy(update={"known": one.client in names}) for one in found)


def _pulse_findings(view: StoreReader, pulse: Heartbeat | None, *, running: bool) -> Iterator[CodedText]:
    settings = view.settings
    if not running and is_fresh_from_backup(settings.data_folder):
        first = "restore" if len(view.register.now.members) > 1 else "rebuild"  # no peer to restore from
        yield CodedText("finding_from_backup", command=first)
    elif not running:
        yield CodedText("finding_not_running")
    elif pulse is not None and (silent := time.time() - pulse.written) > SILENT_SECONDS_MAX:
        free = shutil.disk_usage(settings.data_folder).free
        if free < settings.disk.low_bytes:  # the likely cause
            yield CodedText(
                "finding_disk_full", folder=settings.data_folder, megabytes=round(free / 1_000_000)
            )
        else:
            yield CodedText("finding_no_heartbeat", seconds=round(silent))
    guard = pulse.guard if pulse else None
    if guard is not None and guard.word in GRAVE:
        yield CodedText("finding_watchdog", state=guard.word.value, reason=guard.text)


def _settings_findings(
    view: StoreReader, pulse: Heartbeat | None, wrong_files: Sequence[str], *, running: bool
) -> Iterator[CodedText]:
    """Yield findings for errors in the settings, and for changes not yet loaded."""
    yield from (CodedText("finding_wrong_file", reason=one) for one in wrong_files)
    if wrong_files:
        yield CodedText("finding_wrong_files_running" if running else "finding_wrong_files_stopped")
    node = read_loaded_settings(view.settings.data_folder)
    if pulse is None or node is None or node.pid != pulse.pid:
        return
    now = digest_settings_files(view.settings)
    changed = sorted({Path(file).name for file, _ in now.items() ^ node.files.items()})
    if changed and not wrong_files:
        yield CodedText("finding_needs_reload", files=", ".join(changed[:_NAMES_TOLD]))
    yield from (CodedText("finding_needs_restart", reason=one) for one in node.needs_restart)


def _store_findings(view: StoreReader, queues: tuple[DeliveryQueue, ...]) -> Iterator[CodedText]:
    connection, now = view.connection, datetime.now(UTC)
    yield from find_backup_failure(view.settings.data_folder, view.network.time_zone)
    row = connection.execute("SELECT MIN(received) FROM raw WHERE state = 'stored'").fetchone()
    if (
        row[0] is not None
        and (waits := (now - from_microseconds(row[0])).total_seconds()) > UNREAD_SECONDS_MAX
    ):
        yield CodedText("finding_unread", seconds=round(waits))
    if unwritten := _by(connection, "SELECT client, COUNT(*) FROM unwritten GROUP BY client"):
        yield CodedText("finding_unwritten", count=sum(unwritten.values()), clients=", ".join(unwritten))
    for queue in queues:
        waits = (now - queue.oldest).total_seconds() if queue.oldest else 0.0
        if waits > UNDELIVERED_SECONDS_MAX:
            yield CodedText(
                "finding_undelivered",
                count=queue.waiting,
                client=queue.client,
                minutes=round(waits / 60),
                remedy=queue.remedy,
            )


def _waiting_findings(view: StoreReader, without_sender: int) -> Iterator[CodedText]:
    """Yield findings for trades with overdue parts or an unknown sending client."""
    now, waiting = datetime.now(UTC), list_incomplete(view.connection)
    for client in view.settings.clients:
        since = {key: from_microseconds(last) for (name, _, key), last in waiting if name == client.name}
        late = {
            key: at for key, at in since.items() if (now - at).total_seconds() > client.missing_after_seconds
        }
        if late:
            key, at = min(late.items(), key=lambda one: one[1])
            minutes, count = round((now - at).total_seconds() / 60), len(late)
            yield CodedText(
                "finding_incomplete",
                client=client.name,
                reference=key,
                count=count,
                others=count - 1,
                minutes=minutes,
            )
    if without_sender:
        yield CodedText("finding_sender_unknown", count=without_sender)


def _count(connection: sqlite3.Connection, what: str) -> int:
    return int(connection.execute(f"SELECT COUNT(*) FROM {what}").fetchone()[0])  # noqa: S608 - constants


def _by(connection: sqlite3.Connection, query: str) -> dict[str, int]:
    return {row[0]: row[1] for row in fetch_all(connection, query)}
