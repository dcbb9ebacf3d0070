"""Queue a notice when an alarm is raised and when it ends, until each receiver has accepted it."""

import secrets
from collections.abc import Iterable
from datetime import datetime
from typing import Literal

from pydantic import BaseModel, ConfigDict

from node.core.base.output_model import OutputModel
from node.operations.monitoring.current_alarms import alarm_kind
from node.reporting.inspection.status import StatusAlarm

WAITING_MAX = 1_000  # per receiver; beyond that the oldest are dropped

State = Literal["raised", "over", "test"]
WORDS: dict[State, str] = {"raised": "alarm", "over": "over", "test": "test"}


class AlarmNotice(OutputModel):
    """A notification that an alarm was raised or has ended. id: unchanged on retries.

    at: when the alarm was raised, or when this node saw it end.
    """

    id: str
    sp: str
    state: State
    kind: str
    about: str
    text: str
    at: datetime


class NoticeQueue(BaseModel):
    """The notifier's saved state. raised: active alarms by key. waiting: unsent notices by receiver."""

    model_config = ConfigDict(frozen=True, extra="ignore")

    raised: dict[str, StatusAlarm] = {}
    waiting: dict[str, tuple[AlarmNotice, ...]] = {}


def queue_notices(
    book: NoticeQueue, alarms: Iterable[StatusAlarm], receivers: Iterable[str], sp: str, now: datetime
) -> NoticeQueue:
    """Return the queue with notices for new and ended alarms. A new receiver gets all active ones."""
    found = {alarm.about: book.raised.get(alarm.about, alarm) for alarm in alarms}
    ended = [
        build_notice(sp, "over", about, alarm.text, now)
        for about, alarm in book.raised.items()
        if about not in found
    ]
    waiting = {}
    for name in receivers:
        known = book.raised if name in book.waiting else {}
        begun = [
            build_notice(sp, "raised", about, alarm.text, alarm.raised)
            for about, alarm in found.items()
            if about not in known
        ]
        before = (*book.waiting[name], *ended) if name in book.waiting else ()
        waiting[name] = (*before, *begun)[-WAITING_MAX:]
    return NoticeQueue(raised=found, waiting=waiting)


def mark_delivered(book: NoticeQueue, receiver: str, notice: AlarmNotice) -> NoticeQueue:
    """Return the queue without a notice that a receiver has accepted, or rejected for good."""
    left = tuple(one for one in book.waiting.get(receiver, ()) if one.id != notice.id)
    return book.model_copy(update={"waiting": {**book.waiting, receiver: left}})


def defer_notice(book: NoticeQueue, receiver: str, notice: AlarmNotice) -> NoticeQueue:
    """Return the queue with a notice that one mail recipient has yet to get."""
    waiting = (*book.waiting.get(receiver, ()), notice)[-WAITING_MAX:]
    return book.model_copy(update={"waiting": {**book.waiting, receiver: waiting}})


def build_notice(sp: str, state: State, about: str, text: str, at: datetime) -> AlarmNotice:
    """Build an alarm notice with a new id. `text` is prefixed with the node's name and the state."""
    return AlarmNotice(
        id=secrets.token_hex(16),
        sp=sp,
        state=state,
        kind=alarm_kind(about),
        about=about,
        text=f"Yakujo {sp}: {WORDS[state]}: {text}",
        at=at,
    )
