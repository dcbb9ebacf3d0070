"""List everything that needs an operator's attention as alarms, each under a stable key.

Most alarms are stored; the others are derived from the node's status.
"""

import tomllib
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from adapters.clock import current_time
from adapters.messages import CodedText, code_of
from node.consortium.watchdog.state import GRAVE, ServerCondition
from node.reporting.inspection.members import describe_expiry
from node.reporting.inspection.status import UNDELIVERED_SECONDS_MAX, NodeStatus, StatusAlarm

KINDS_FILE = Path(__file__).with_name("alarm_kinds.toml")
DEFINITIONS: dict[str, dict[str, Any]] = tomllib.loads(KINDS_FILE.read_text(encoding="utf-8"))["alarms"]
KINDS = tuple(DEFINITIONS)
"""All kinds of alarm. The kind is the part of an alarm's key before the first slash."""


def alarm_kind(about: str) -> str:
    """Return an alarm's kind: the part of its key before the first slash."""
    return about.partition("/")[0]


def list_current_alarms(status: NodeStatus) -> tuple[StatusAlarm, ...]:
    """Return the stored alarms, plus those derived from watchdog, expiries, queues and ledger time."""
    return (*status.alarms, *_of_guard(status), *_of_expiry(status), *_of_clients(status), *_of_time(status))


def _of_guard(status: NodeStatus) -> Iterator[StatusAlarm]:
    guard = status.guard
    if guard is not None and guard.word in GRAVE:
        about = "disk" if guard.word is ServerCondition.DISK_LOW else "watchdog"
        text = CodedText("alarm_watchdog", reason=guard.text)
        yield _alarm(about, text, datetime.fromtimestamp(guard.since, UTC))


def _of_expiry(status: NodeStatus) -> Iterator[StatusAlarm]:
    for one in status.expiring:
        yield _alarm(f"expiring/{one.institution}/{one.what}", describe_expiry(one), current_time())


def _of_clients(status: NodeStatus) -> Iterator[StatusAlarm]:
    now, is_standby = current_time(), status.host is not None and status.host.role == "standby"
    for queue in () if is_standby else status.deliveries:  # a standby has only a copy of the queues
        if queue.oldest is not None and (now - queue.oldest).total_seconds() > UNDELIVERED_SECONDS_MAX:
            minutes = round(UNDELIVERED_SECONDS_MAX / 60)
            text = CodedText("alarm_undelivered", client=queue.client, minutes=minutes, remedy=queue.remedy)
            yield _alarm(f"undelivered/{queue.client}", text, queue.oldest)


def _of_time(status: NodeStatus) -> Iterator[StatusAlarm]:
    if status.time is not None and status.time.held_back_by:
        text = CodedText("alarm_ledger_time", members=", ".join(status.time.held_back_by))
        yield _alarm("ledger time", text, status.time.at)


def _alarm(about: str, text: CodedText, raised: datetime) -> StatusAlarm:
    return StatusAlarm(about=about, text=text, raised=raised, **code_of(text))
