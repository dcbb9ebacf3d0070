"""A node's metrics, in the text format of Prometheus: the same figures as in `yakujo status --json`.

Labels are names from settings and from the network file, and words of this release; never what messages say.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from datetime import UTC, date, datetime, time

from node.consortium.watchdog.state import ServerCondition
from node.operations.monitoring.current_alarms import KINDS, alarm_kind, list_current_alarms
from node.pipeline.contracts.matching_status import NodeState
from node.reporting.inspection.status import NodeStatus

CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8"

Sample = tuple[dict[str, str], float | None]
"""A metric's labels and value. A sample whose value is None is omitted."""


@dataclass(frozen=True, slots=True)
class Metric:
    """A metric's definition: its name, help text, and the function that samples it from a status."""

    name: str
    help_text: str
    of: Callable[[NodeStatus], Iterable[Sample]]
    is_counter: bool = False
    status_field: str = ""  # for the manual: the same figure in `yakujo status --json`
    normal: str = ""  # for the manual: that field's value at a healthy node

    def lines(self, status: NodeStatus) -> Iterator[str]:
        """Yield the metric's lines in Prometheus text format."""
        yield f"# HELP {self.name} {self.help_text}"
        yield f"# TYPE {self.name} {'counter' if self.is_counter else 'gauge'}"
        for labels, value in self.of(status):
            if value is not None:
                named = ",".join(f'{name}="{_escaped(text)}"' for name, text in labels.items())
                yield f"{self.name}{{{named}}} {value!r}" if named else f"{self.name} {value!r}"


def render_metrics(status: NodeStatus) -> str:
    """Render all metrics of a node in Prometheus text format."""
    return "".join(f"{line}\n" for metric in METRICS for line in metric.lines(status))


def _alone(value: Callable[[NodeStatus], float | None]) -> Callable[[NodeStatus], Iterable[Sample]]:
    return lambda status: [({}, value(status))]


def _states(status: NodeStatus) -> Iterator[Sample]:
    return (({"state": state.value}, int(status.state is state)) for state in NodeState)


def _watchdog(status: NodeStatus) -> Iterator[Sample]:
    found = status.guard
    return (({"state": word.value}, int(found.word is word)) for word in ServerCondition if found is not None)


def _alarms(status: NodeStatus) -> Iterator[Sample]:
    found = Counter(alarm_kind(alarm.about) for alarm in list_current_alarms(status))
    return (({"kind": kind}, found[kind]) for kind in dict.fromkeys((*KINDS, *found)))


def _unmatched(status: NodeStatus) -> Iterator[Sample]:
    """Count the `unmatched` alarms per broker and investor."""
    about = [alarm.about.split("/") for alarm in status.alarms if alarm_kind(alarm.about) == "unmatched"]
    pairs = Counter((broker, investor) for _, broker, investor, *_ in about)
    return (({"broker": broker, "investor": investor}, days) for (broker, investor), days in pairs.items())


def _counted(label: str, counts: Callable[[NodeStatus], dict[str, int]]) -> Callable[..., Iterable[Sample]]:
    return lambda status: [({label: name}, count) for name, count in counts(status).items()]


def _of_members(value: Callable[..., float | None]) -> Callable[[NodeStatus], Iterable[Sample]]:
    return lambda status: [
        ({"member": member.sp}, value(member)) for member in (*status.members, *status.added_nodes)
    ]


def _of_clients(value: Callable[..., float | None]) -> Callable[[NodeStatus], Iterable[Sample]]:
    return lambda status: [({"client": queue.client}, value(queue)) for queue in status.deliveries]


def _of_disks(value: Callable[..., float | None]) -> Callable[[NodeStatus], Iterable[Sample]]:
    return lambda status: [
        ({"disk": name}, value(disk))
        for name, disk in (("data", status.disk), ("archive", status.archive_disk))
        if disk is not None
    ]


def _of_processes(status: NodeStatus) -> Iterator[Sample]:
    return (({"process": process.name}, process.memory_bytes) for process in status.processes)


def _of_sessions(status: NodeStatus) -> Iterator[Sample]:
    return (({"client": session.client}, int(session.connected)) for session in status.sessions)


def _of_expiry(status: NodeStatus) -> Iterator[Sample]:
    for one in status.expiring:
        yield {"institution": one.institution, "what": one.what}, _seconds(one.last_day)


def _seconds(at: datetime | date | None) -> float | None:
    """Convert to Unix time; a date counts from midnight UTC."""
    if at is None:
        return None
    moment = at if isinstance(at, datetime) else datetime.combine(at, time(), UTC)
    return moment.timestamp()


def _escaped(text: str) -> str:
    return text.replace("\\", r"\\").replace('"', r"\"").replace("\n", r"\n")


METRICS: tuple[Metric, ...] = (
    Metric(
        "yakujo_state",
        "1 for the state that the node is in, 0 for the others.",
        _states,
        status_field="state",
        normal="`running`",
    ),
    Metric(
        "yakujo_findings",
        "Items that need attention in `yakujo status`.",
        _alone(lambda status: len(status.findings)),
        status_field="findings",
        normal="empty",
    ),
    Metric("yakujo_alarms", "Active alarms, by kind.", _alarms, status_field="alarms", normal="empty"),
    Metric(
        "yakujo_unmatched_before_deadline",
        "Trade dates with trades that were open shortly before their deadline, and still are.",
        _unmatched,
    ),
    Metric(
        "yakujo_expiry_timestamp_seconds",
        "The last day of a delegation or of announced keys that expire soon.",
        _of_expiry,
        status_field="expiring",
        normal="empty",
    ),
    Metric(
        "yakujo_heartbeat_age_seconds",
        "Seconds since the node's writer last completed a job.",
        _alone(lambda status: status.silent_seconds),
        status_field="silent_seconds",
        normal="below 15",
    ),
    Metric(
        "yakujo_longest_job_seconds",
        "The writer's longest job in the last five minutes.",
        _alone(lambda status: status.longest_job_seconds),
        status_field="longest_job_seconds",
        normal="a few seconds at most",
    ),
    Metric(
        "yakujo_due_work",
        "Settlement tasks that await their turn, as after a reload or an approved SSI.",
        _alone(lambda status: status.due_work),
        status_field="due_work",
        normal="0, or falling",
    ),
    Metric(
        "yakujo_process_memory_bytes",
        "Memory of each process of the node.",
        _of_processes,
        status_field="processes[].memory_bytes",
        normal="steady after some hundred trades",
    ),
    Metric(
        "yakujo_ledger_blocks",
        "The number of the last ledger block.",
        _alone(lambda status: status.sequence),
        status_field="sequence",
    ),
    Metric(
        "yakujo_ledger_blocks_to_read",
        "Ledger blocks that a starting node must still read before it serves its clients.",
        _alone(lambda status: status.reading.of - status.reading.read if status.reading else 0),
        status_field="reading",
        normal="empty, except in the first minutes after a start",
    ),
    Metric(
        "yakujo_host_active",
        "With a standby: 1 on the host that holds the lease, 0 on the other.",
        _alone(lambda status: int(status.host.has_lease) if status.host else None),
        status_field="host.has_lease",
        normal="true on one host of a pair",
    ),
    Metric(
        "yakujo_standby_behind_blocks",
        "Blocks that the standby has yet to apply.",
        _alone(lambda status: status.host.behind_blocks if status.host else None),
        status_field="host.behind_blocks",
        normal="near 0",
    ),
    Metric(
        "yakujo_standby_behind_seconds",
        "Seconds since the standby last had the whole ledger.",
        _alone(lambda status: status.host.behind_seconds if status.host else None),
        status_field="host.behind_seconds",
        normal="near 0",
    ),
    Metric(
        "yakujo_standby_settings_differ",
        "Parts of the settings that differ between the active host and the standby.",
        _alone(lambda status: len(status.host.settings_differ) if status.host else None),
        status_field="host.settings_differ",
        normal="empty",
    ),
    Metric(
        "yakujo_ledger_entries",
        "Entries on the ledger.",
        _alone(lambda status: status.size),
        status_field="size",
        normal="nodes with the same `size` have the same `root`",
    ),
    Metric(
        "yakujo_agreed_entries",
        "The ledger size up to which all members have signed the same ledger.",
        _alone(lambda status: status.agreed_size),
        status_field="agreed_size",
        normal="follows `size` within a second or so of any traffic",
    ),
    Metric(
        "yakujo_skipped_blocks_total",
        "Ledger blocks that were skipped as invalid.",
        _alone(lambda status: status.passed_over),
        is_counter=True,
        status_field="passed_over",
        normal="constant",
    ),
    Metric(
        "yakujo_ledger_time_lag_seconds",
        "How far ledger time is behind this node's clock.",
        _alone(lambda status: status.time.lag_seconds if status.time else None),
        status_field="time.lag_seconds",
        normal="grows without traffic; well below 0 only if a clock is wrong",
    ),
    Metric(
        "yakujo_member_blocks_total",
        "Ledger blocks of a member.",
        _of_members(lambda member: member.blocks),
        is_counter=True,
        status_field="members[].blocks",
    ),
    Metric(
        "yakujo_member_last_block_timestamp_seconds",
        "When a member made its last ledger block, by its own clock.",
        _of_members(lambda member: _seconds(member.last_block)),
        status_field="members[].last_block",
    ),
    Metric(
        "yakujo_member_lag_entries",
        "Entries since a member's last signature.",
        _of_members(lambda member: member.lag),
        status_field="members[].lag",
        normal="small",
    ),
    Metric(
        "yakujo_member_agrees",
        "1 if a member has signed the same ledger as this node, 0 if it has signed another one.",
        _of_members(lambda member: None if member.agrees is None else int(member.agrees)),
        status_field="members[].agrees",
        normal="true",
    ),
    Metric(
        "yakujo_trades",
        "Trades by status.",
        _counted("status", lambda status: status.trades),
        status_field="trades",
    ),
    Metric(
        "yakujo_trades_awaiting_trust_bank",
        "Trades that wait only for a trust bank's affirmation.",
        _alone(lambda status: status.awaiting_trust_bank),
        status_field="awaiting_trust_bank",
    ),
    Metric(
        "yakujo_results",
        "Results by finality.",
        _counted("finality", lambda status: status.results),
        status_field="results",
        normal="`open` falls to 0 while the counterparties' nodes run, `disputed` stays 0",
    ),
    Metric(
        "yakujo_messages",
        "Client messages by processing state.",
        _counted("state", lambda status: status.arrivals),
        status_field="arrivals",
        normal="`stored` falls to 0 within seconds; `held` ones wait for other parts or a code",
    ),
    Metric(
        "yakujo_outbox_entries",
        "Entries that wait for the ledger.",
        _alone(lambda status: status.outbox),
        status_field="outbox",
        normal="falls to 0 within seconds",
    ),
    Metric(
        "yakujo_deliveries_total",
        "Answers and copies delivered to a client.",
        _of_clients(lambda queue: queue.delivered),
        is_counter=True,
        status_field="deliveries[].delivered",
    ),
    Metric(
        "yakujo_deliveries_waiting",
        "Answers and copies that wait for a client.",
        _of_clients(lambda queue: queue.waiting),
        status_field="deliveries[].waiting",
        normal="0 while the client is connected",
    ),
    Metric(
        "yakujo_deliveries_oldest_timestamp_seconds",
        "When a client's oldest pending delivery was queued.",
        _of_clients(lambda queue: _seconds(queue.oldest)),
        status_field="deliveries[].oldest",
    ),
    Metric(
        "yakujo_client_connected",
        "1 while a client's session is logged on.",
        _of_sessions,
        status_field="sessions[].connected",
    ),
    Metric(
        "yakujo_refused_logons",
        "Logons, and requests to the API without a known token, that the node has rejected lately.",
        _alone(lambda status: sum(refused.times for refused in status.refused_logons)),
        status_field="refused_logons",
    ),
    Metric(
        "yakujo_disk_free_bytes",
        "Free space on the file system of the data folder.",
        _alone(lambda status: status.disk.free_bytes),
        status_field="disk.free_bytes",
    ),
    Metric(
        "yakujo_disk_used_ratio",
        "The used share of the data folder's file system, from 0 to 1.",
        _alone(lambda status: round(status.disk.used_percent / 100, 3)),
        status_field="disk.used_percent",
    ),
    Metric(
        "yakujo_disk_growth_bytes_per_day",
        "Daily growth in disk usage, averaged over the last week.",
        _of_disks(lambda disk: disk.growth_bytes_per_day),
        status_field="disk.growth_bytes_per_day",
    ),
    Metric(
        "yakujo_disk_days_left",
        "Calendar days until the node runs out of disk space, at the current growth.",
        _of_disks(lambda disk: disk.days_left),
        status_field="disk.days_left",
        normal="more than you need to add space",
    ),
    Metric(
        "yakujo_store_bytes",
        "Size of the node's store.",
        _alone(lambda status: status.disk.store_bytes),
        status_field="disk.store_bytes",
    ),
    Metric(
        "yakujo_watchdog",
        "1 for the state that the watchdog of the nats-server is in.",
        _watchdog,
        status_field="guard.word",
        normal="`well`",
    ),
    Metric(
        "yakujo_scrub_timestamp_seconds",
        "When the last check of the whole archive began.",
        _alone(lambda status: _seconds(status.last_scrub.began) if status.last_scrub else None),
        status_field="last_scrub.began",
    ),
)
"""All metrics. scripts/alarm_docs.py lists them in the manual."""
