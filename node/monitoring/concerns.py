"""What a person must look at now, each under a name that stays until it is over.

Most are alarms that the store keeps. The others follow from how the node is.
"""

from collections.abc import Iterator
from datetime import UTC, datetime

from node.guard.state import GRAVE, Condition
from node.inspection.status import UNDELIVERED_SECONDS_MAX, Alarm, NodeStatus

KINDS = (
    "unmatched",
    "internal error",
    "client silent",
    "custodian silent",
    "custodian answer",
    "custodian missing",
    "kind of security",
    "member silent",
    "diverged",
    "disputed",
    "disk",
    "watchdog",
    "expiring",
    "certificate",
    "routes",
    "undelivered",
    "ledger time",
    "link",
    "port",
    "membership",
    "contract",
    "rules",
    "block",
    "own blocks",
    "two blocks",
    "not destroyed",
    "standing",
    "scrub",
    "old days",
)
"""All kinds of alarms: what stands before the first slash of what one is about.

docs/operators/alarms.md says what each means, and what to do.
"""


def kind_of(about: str) -> str:
    """The kind of an alarm."""
    return about.partition("/")[0]


def concerns_of(status: NodeStatus) -> tuple[Alarm, ...]:
    """All of them, as alarms."""
    return (*status.alarms, *_of_guard(status), *_of_expiry(status), *_of_clients(status), *_of_time(status))


def _of_guard(status: NodeStatus) -> Iterator[Alarm]:
    guard = status.guard
    if guard is not None and guard.word in GRAVE:
        about = "disk" if guard.word is Condition.DISK_LOW else "watchdog"
        yield Alarm(about=about, text=guard.text, raised=datetime.fromtimestamp(guard.since, UTC))


def _of_expiry(status: NodeStatus) -> Iterator[Alarm]:
    for one in status.expiring:
        text = f"the {one.what} of {one.institution} end on {one.last_day}: have them renewed"
        yield Alarm(about=f"expiring/{one.institution}/{one.what}", text=text, raised=datetime.now(UTC))


def _of_clients(status: NodeStatus) -> Iterator[Alarm]:
    now = datetime.now(UTC)
    for queue in status.deliveries:
        if queue.oldest is not None and (now - queue.oldest).total_seconds() > UNDELIVERED_SECONDS_MAX:
            text = f"{queue.client} has not taken its answers for {UNDELIVERED_SECONDS_MAX / 60:.0f} minutes"
            about = f"undelivered/{queue.client}"
            yield Alarm(about=about, text=f"{text}: {queue.remedy}", raised=queue.oldest)


def _of_time(status: NodeStatus) -> Iterator[Alarm]:
    if status.time is not None and status.time.held_back_by:
        names = ", ".join(status.time.held_back_by)
        text = f"ledger time does not advance, so no deadline passes. It waits for {names}"
        yield Alarm(about="ledger time", text=text, raised=status.time.at)
