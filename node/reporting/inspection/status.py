"""Collect a node's status for `yakujo status`."""

import shutil
import sqlite3
from collections.abc import Iterator, Sequence
from datetime import datetime
from itertools import chain
from pathlib import Path
from typing import Any

from pydantic import Field

from adapters.clock import current_time, epoch_seconds
from adapters.link import RefusedLogon, SessionStatus
from adapters.messages import CodedText, code_of
from canonical.result import Awaited
from node.consortium.nats.stream_settings import GROWN_REPLICAS
from node.consortium.network_state.ledger_time import from_microseconds
from node.consortium.network_state.rules_consent import list_unsigned_rules
from node.consortium.setup.data_folder import is_fresh_from_backup, is_running
from node.consortium.watchdog.state import GRAVE, ServerCondition, WatchdogState
from node.core.base.output_model import OutputModel
from node.core.base.version import read_release
from node.core.ledger.block import Block, parse_archived_block
from node.core.store import delivery_table
from node.core.store.alarms import active_alarms
from node.core.store.bundle_counts import count_archived
from node.core.store.due_marks import count_marks
from node.core.store.part_table import list_incomplete
from node.core.store.slice_counts import WITHOUT_SENDER, Counts, read_counts
from node.core.store.statements import declare
from node.core.store.store import fetch_all, read_setting
from node.pipeline.clients.settings_files import digest_settings_files, read_loaded_settings
from node.pipeline.clients.unapplied_messages import FileProgress, list_file_progress
from node.pipeline.contracts.matching_status import (
    ContractWait,
    NodeState,
    derive_node_state,
    find_matching_wait,
    list_version_warnings,
)
from node.pipeline.history.waiting_messages import has_waiting_part
from node.pipeline.publishing.host_state import is_following
from node.pipeline.publishing.suspension import is_suspended
from node.pipeline.publishing.unconfirmed_blocks import list_block_rows
from node.pipeline.replica.ledger_head import read_ledger_head
from node.reporting.audit.nightly import read_report
from node.reporting.audit.scrub import ScrubReport
from node.reporting.inspection.archive_status import (
    ArchivedDaysStatus,
    find_held_archiving,
    read_archived_days,
)
from node.reporting.inspection.disk_forecast import (
    DataDiskStatus,
    DiskStatus,
    read_archive_disk,
    read_data_disk,
)
from node.reporting.inspection.failed_backups import find_backup_failure
from node.reporting.inspection.failed_notices import find_failed_notices
from node.reporting.inspection.heartbeat import CatchUpProgress, Heartbeat, OperatorAction, read_heartbeat
from node.reporting.inspection.host_status import HostStatus, read_host_status
from node.reporting.inspection.liveness import measure_silence
from node.reporting.inspection.market_notices import (
    list_market_notices,
    read_departures,
)
from node.reporting.inspection.members import (
    AddedNodeStatus,
    Expiry,
    LedgerTimeStatus,
    MemberStatus,
    agreed_size,
    describe_expiry,
    list_added_nodes,
    list_expiries,
    list_member_statuses,
    list_open_votes,
    read_time_status,
    time_findings,
)
from node.reporting.inspection.mirror_status import find_mirror, list_mirror_findings
from node.reporting.inspection.possible_loss import find_possible_loss
from node.reporting.inspection.processes import NodeProcess, list_processes
from node.reporting.inspection.replicas import count_replicas
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.inspection.unknown_codes import AwaitedCode, find_missing_securities, list_awaited_codes
from node.reporting.inspection.upgrade_status import PendingUpgrade, read_pending_upgrade

SILENT_SECONDS_MAX = 15.0
UNREAD_SECONDS_MAX = 60.0
UNDELIVERED_SECONDS_MAX = 900.0
_NAMES_SHOWN = 5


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


class NodeStatus(OutputModel):
    """A node's status, as `yakujo status` prints it.

    sequence: of the last block. size: ledger entries. root: their Merkle root. time: ledger time, None before
    the first block. agreed_size: the size up to which all members' checkpoints agree. passed_over: ignored
    blocks. results: counts by finality. expiring: delegations and keys that expire soon. outbox: entries not
    yet on the ledger. in_flight: a block is unconfirmed. arrivals: raw messages by state.
    refused_among_ordered: rejected messages in otherwise accepted files. files: large files being read.
    silent_seconds: since the last sign of life. refused_logons, operated: since the start, newest first.
    guard: the ledger server's watchdog. reading: catch-up progress. awaiting_trust_bank: trades that lack
    only its affirmation. without_sender: messages of open trades whose sending client is no longer known.
    waits: the matching version awaited. votes: proposals on which this member has yet to vote. findings:
    problems that need attention; empty if all is well. coded_findings: the findings with their codes.
    longest_job_seconds: the writer's, in the last five minutes. due_work: tasks that await their turn.
    host: its role, if it runs with [standby]. archive_disk: the
    disk of archived days, if it is not that of the data folder. unknown_codes: those for which messages wait.
    replicas: of the ledger, by this node's files; `guard` has the measured count. mirror: its folder.
    market_notices: shipped markets and calendars, or signed cycles, that differ from the network's markets.
    release: this installation's. upgrade: None once it is final.
    """

    sp: str
    network: str
    release: str = Field(default_factory=read_release)
    upgrade: PendingUpgrade | None = None
    state: NodeState
    waits: ContractWait | None
    votes: tuple[str, ...] = ()
    market_notices: tuple[str, ...] = ()
    running: bool
    pid: int | None
    silent_seconds: float | None
    longest_job_seconds: float | None = None
    due_work: int = 0
    processes: tuple[NodeProcess, ...] = ()
    sequence: int
    size: int
    root: str
    time: LedgerTimeStatus | None
    last_block: datetime | None
    last_block_sp: str | None
    agreed_size: int | None
    members: tuple[MemberStatus, ...]
    added_nodes: tuple[AddedNodeStatus, ...] = ()
    passed_over: int
    results: dict[str, int]
    alarms: tuple[StatusAlarm, ...]
    disk: DataDiskStatus
    archive_disk: DiskStatus | None = None
    archived_days: ArchivedDaysStatus | None = None
    guard: WatchdogState | None
    replicas: int = 1
    mirror: Path | None = None
    reading: CatchUpProgress | None = None
    host: HostStatus | None = None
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
    unknown_codes: tuple[AwaitedCode, ...] = ()
    findings: tuple[str, ...]
    coded_findings: tuple[StatusFinding, ...] = ()


def read_node_status(
    view: StoreReader, wrong_files: Sequence[str] = (), *, is_brief: bool = False
) -> NodeStatus:
    """Collect the node's status. wrong_files: errors in clients' files. is_brief: no counts or notices."""
    connection, folder, network_state = view.connection, view.settings.data_folder, view.network_state
    pulse = read_heartbeat(folder) if (running := is_running(folder)) else None
    counts = Counts() if is_brief else read_counts(connection, view.settings.sp) + count_archived(connection)
    queues, counted = _queues_of(view, counts), _counted(counts)
    at, last, alarms = read_ledger_head(connection), _last_block(view), _alarms(connection, running=running)
    clock = read_time_status(connection, network_state.now.voters, own=view.settings.sp)
    waits, expiring = find_matching_wait(connection, network_state.contracts, at.size), _expiring(view)
    codes, silent = list_awaited_codes(view), measure_silence(folder)
    findings = (
        *map(_finding, _pulse_findings(view, pulse, silent, running=running)),
        *map(_finding, _settings_findings(view, pulse, wrong_files, running=running)),
        *(StatusFinding(text=one.text, code=one.code, parameters=one.parameters) for one in alarms),
        *map(_finding, chain(time_findings(clock, view.network.time_zone), map(describe_expiry, expiring))),
        *map(_finding, chain(list_version_warnings(network_state, at.size), _store_findings(view, queues))),
        *map(_finding, _serving_findings(view, pulse, queues, counted["without_sender"], codes)),
    )
    return NodeStatus(
        sp=view.settings.sp,
        network=read_setting(connection, "network") or view.network.id.hex(),
        state=derive_node_state(waits, running=running),
        waits=waits,
        votes=tuple(list_open_votes(network_state, view.settings.sp)),
        market_notices=() if is_brief else _market_notices(view),
        running=running,
        sequence=at.sequence,
        size=at.size,
        root=at.root,
        time=clock,
        last_block=from_microseconds(last.time) if last else None,
        last_block_sp=last.sp if last else None,
        **_of_members(view, at.size),
        passed_over=_count(connection, "archive WHERE fault IS NOT NULL"),
        alarms=alarms,
        expiring=expiring,
        outbox=0 if is_following(connection) else _count(connection, "outbox"),  # a standby publishes nothing
        in_flight=bool(list_block_rows(connection)),
        due_work=count_marks(connection),
        deliveries=queues,
        files=tuple(list_file_progress(connection)),
        **_of_heartbeat(pulse, silent),
        **_of_disks(view),
        host=read_host_status(folder) if pulse and view.settings.standby else None,
        **counted,
        unknown_codes=codes,
        findings=tuple(one.text for one in findings),
        coded_findings=findings,
    )


def _of_members(view: StoreReader, size: int) -> dict[str, Any]:
    members = list_member_statuses(view.connection, view.network_state, size)
    added = list_added_nodes(view.connection, view.network_state, size)
    upgrade = read_pending_upgrade(view.connection, view.network_state, view.settings.sp)
    return {"members": members, "added_nodes": added, "agreed_size": agreed_size(members), "upgrade": upgrade}


def _counted(counts: Counts) -> dict[str, Any]:
    """Return the status fields that count the node's whole history."""
    return {
        **{measure: _of_measure(counts, measure) for measure in ("results", "arrivals", "trades")},
        "refused_among_ordered": counts["refused_among_ordered", ""],
        "awaiting_trust_bank": counts["awaiting", Awaited.TRUST_BANK.value],
        "without_sender": len(_of_measure(counts, WITHOUT_SENDER)),
    }


def _of_measure(counts: Counts, measure: str) -> dict[str, int]:
    return {name: count for (of, name), count in sorted(counts.items()) if of == measure}


def _of_disks(view: StoreReader) -> dict[str, Any]:
    """Return the status fields about the disks, the archived days and the last scrub."""
    settings = view.settings
    return {
        "archived_days": read_archived_days(view),
        "disk": read_data_disk(settings),
        "archive_disk": read_archive_disk(settings),
        "replicas": count_replicas(settings, view.network_state),
        "mirror": find_mirror(settings),
        "last_scrub": read_report(settings.data_folder),
    }


def _market_notices(view: StoreReader) -> tuple[str, ...]:
    today, recorded = current_time(view.zone).date(), read_departures(view.connection)
    return tuple(list_market_notices(view.settings, view.network_state, today, recorded))


def _expiring(view: StoreReader) -> tuple[Expiry, ...]:
    today = current_time(view.zone).date()
    return tuple(list_expiries(view.network_state, view.settings.sp, today))


def _of_heartbeat(pulse: Heartbeat | None, silent: float | None) -> dict[str, Any]:
    """Return the status fields that come from the heartbeat; empty ones without it."""
    reported = {name: getattr(pulse, name, ()) for name in ("sessions", "refused_logons", "operated")}
    own = {name: getattr(pulse, name, None) for name in ("pid", "guard", "reading", "longest_job_seconds")}
    if pulse and pulse.guard and _is_outdated(pulse):
        own["guard"] = pulse.guard.model_copy(update={"failures_survived": None})
    processes = tuple(list_processes(pulse.pid)) if pulse else ()
    return {**reported, **own, "silent_seconds": silent, "processes": processes}


def _is_outdated(pulse: Heartbeat) -> bool:
    return epoch_seconds() - pulse.written > SILENT_SECONDS_MAX


def _alarms(connection: sqlite3.Connection, *, running: bool) -> tuple[StatusAlarm, ...]:
    """Return the active alarms, except those that say what a node is waiting for if it has stopped."""
    return tuple(
        StatusAlarm(
            about=one.key,
            text=one.text,
            raised=from_microseconds(one.raised),
            code=one.code,
            parameters=one.parameters,
        )
        for one in active_alarms(connection)
        if running or (one.key not in {"isolated", "publishing"} and one.code != "alarm_members_unreachable")
    )


def _finding(text: CodedText) -> StatusFinding:
    return StatusFinding(text=text, **code_of(text))


def _last_block(view: StoreReader) -> Block | None:
    row = view.connection.execute(
        "SELECT block FROM archive WHERE fault IS NULL ORDER BY sequence DESC LIMIT 1"
    ).fetchone()
    return parse_archived_block(row[0]) if row else None


def _queues_of(view: StoreReader, counts: Counts) -> tuple[DeliveryQueue, ...]:
    configured = {client.name for client in view.settings.clients}
    waiting = {name: rest for name, *rest in delivery_table.count_waiting_queues(view.connection)}
    names = {*waiting, *_of_measure(counts, "delivered"), *_of_measure(counts, "held_back")}
    return tuple(
        DeliveryQueue(
            client=name,
            waiting=waiting[name][0] if name in waiting else 0,
            delivered=counts["delivered", name],
            held_back=counts["held_back", name],
            oldest=from_microseconds(waiting[name][1])
            if name in waiting and waiting[name][1] is not None
            else None,
            known=name in configured,
        )
        for name in sorted(names)
    )


def _pulse_findings(
    view: StoreReader, pulse: Heartbeat | None, silent: float | None, *, running: bool
) -> Iterator[CodedText]:
    settings = view.settings
    if not running and is_fresh_from_backup(settings.data_folder):
        yield CodedText("finding_from_backup", command="node recover")
    elif not running:
        yield CodedText("finding_not_running")
    elif silent is not None and silent > SILENT_SECONDS_MAX:
        yield CodedText("finding_no_heartbeat", seconds=round(silent))
    elif pulse is not None and _is_outdated(pulse):
        free = shutil.disk_usage(settings.data_folder).free
        if free < settings.disk.low_bytes:  # the node lives, but cannot write its state
            yield CodedText(
                "finding_disk_full", folder=settings.data_folder, megabytes=round(free / 1_000_000)
            )
    guard = pulse.guard if pulse else None
    if guard is not None and guard.word in GRAVE:
        yield CodedText("finding_watchdog", state=guard.word.value, reason=guard.text)
    if guard is not None and guard.replicas == 1 and len(view.network_state.now.members) >= GROWN_REPLICAS:
        yield CodedText("finding_one_replica")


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
        yield CodedText("finding_needs_reload", files=", ".join(changed[:_NAMES_SHOWN]))
    yield from (CodedText("finding_needs_restart", reason=one) for one in node.needs_restart)


def _store_findings(view: StoreReader, queues: tuple[DeliveryQueue, ...]) -> Iterator[CodedText]:
    yield from find_backup_failure(view.settings.data_folder, view.network.time_zone)
    yield from find_failed_notices(view.settings.data_folder)
    yield from list_mirror_findings(view.settings)
    yield from list_unsigned_rules(view.network_state, view.settings.sp)
    yield from find_possible_loss(view.settings.data_folder, view.network.time_zone)
    yield from find_held_archiving(view, {queue.client: queue.oldest for queue in queues})


def _serving_findings(
    view: StoreReader,
    pulse: Heartbeat | None,
    queues: tuple[DeliveryQueue, ...],
    without_sender: int,
    codes: Sequence[AwaitedCode],
) -> Iterator[CodedText]:
    """Yield the findings about clients. A standby serves none, and has only a copy of their state."""
    if not is_following(view.connection):
        yield from _queue_findings(view, pulse, queues)
        yield from _waiting_findings(view, without_sender, codes)


def _queue_findings(
    view: StoreReader, pulse: Heartbeat | None, queues: tuple[DeliveryQueue, ...]
) -> Iterator[CodedText]:
    """Yield findings for the clients' sessions, and for unread, unwritten or undelivered messages."""
    connection, now = view.connection, current_time()
    for client in view.settings.clients:
        yield from client.link.list_state_findings(client.name, view.settings.data_folder / client.link.kind)
    is_disk_low = (
        pulse is not None and pulse.guard is not None and pulse.guard.word is ServerCondition.DISK_LOW
    )
    query = "SELECT MIN(received) FROM raw WHERE state = 'stored'"
    row = connection.execute(declare(query, "raw")).fetchone()
    if (
        row[0] is not None
        and (waits := (now - from_microseconds(row[0])).total_seconds()) > UNREAD_SECONDS_MAX
        and not (is_disk_low or is_suspended(connection, view.network_state))  # each has its own alarm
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


def _waiting_findings(
    view: StoreReader, without_sender: int, codes: Sequence[AwaitedCode]
) -> Iterator[CodedText]:
    """Yield findings for trades with overdue parts, an unknown security or an unknown sending client."""
    yield from find_missing_securities(codes, view.network.time_zone)
    now, waiting = current_time(), list_incomplete(view.connection)
    for client in view.settings.clients:
        since = {
            group[2]: from_microseconds(last)
            for group, last in waiting
            if group[0] == client.name and not has_waiting_part(view.connection, client.institution, group)
        }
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
