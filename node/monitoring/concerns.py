"""What a person must look at now, each under a name that stays until it is over.

Most are alarms that the store keeps. The others follow from how the node is.
"""

from collections.abc import Iterator
from datetime import UTC, datetime

from adapters.messages import CodedText, code_of
from node.guard.state import GRAVE, Condition
from node.inspection.members import describe_expiry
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
        text = CodedText("alarm_watchdog", reason=guard.text)
        yield _alarm(about, text, datetime.fromtimestamp(guard.since, UTC))


def _of_expiry(status: NodeStatus) -> Iterator[Alarm]:
    for one in status.expiring:
        yield _alarm(f"expiring/{one.institution}/{one.what}", describe_expiry(one), datetime.now(UTC))


def _of_clients(status: NodeStatus) -> Iterator[Alarm]:
    now = datetime.now(UTC)
    for queue in status.deliveries:
        if queue.oldest is not None and (now - queue.oldest).total_seconds() > UNDELIVERED_SECONDS_MAX:
            minutes = round(UNDELIVERED_SECONDS_MAX / 60)
            text = CodedText("alarm_undelivered", client=queue.client, minutes=minutes, remedy=queue.remedy)
            yield _alarm(f"undelivered/{queue.client}", text, queue.oldest)


def _of_time(status: NodeStatus) -> Iterator[Alarm]:
    if status.time is not None and status.time.held_back_by:
        text = CodedText("alarm_ledger_time", members=", ".join(status.time.held_back_by))
        yield _alarm("ledger time", text, status.time.at)


def _alarm(about: str, text: CodedText, raised: datetime) -> Alarm:
    return Alarm(about=about, text=text, raised=raised, **code_of(text))
