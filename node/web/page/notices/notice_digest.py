"""Decide which items of the work queues need a person or a firm, and word the notice about them. Pure.

A notice has counts, causes, deadlines and a link. It has no reference, security, counterparty or figure,
because mail and chats are outside the provider's care. Its link has no secret, and so signs nobody in.
"""

import json
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from hashlib import blake2b
from typing import NamedTuple
from zoneinfo import ZoneInfo

from node.pipeline.clients.permissions import Permission
from node.reporting.breaks.base.queue_models import QueueCause, QueueItem, WorkQueue
from node.web.page.queue.queue_table import may_approve
from node.web.page.shell.renderer import Translator
from node.workflow.users.user import User


class NoticeTask(NamedTuple):
    """An item of a queue, with the topics under which it is announced. A topic is announced once.

    topic: changes with the item's cause. reminder: empty until the deadline is near.
    """

    item: QueueItem
    topic: str
    reminder: str


class NoticeLine(NamedTuple):
    """A firm's items of one cause. deadline: the earliest."""

    cause: QueueCause
    items: int
    deadline: datetime


@dataclass(slots=True)
class NoticeDigest:
    """All that needs one recipient now. tasks: by firm and key. firms: their names by LEI.

    covered: the full names of the colleagues whose reminders it has, as their deputy.
    """

    tasks: dict[tuple[str, str], NoticeTask] = field(default_factory=dict)
    topics: set[str] = field(default_factory=set)
    firms: dict[str, str] = field(default_factory=dict)
    covered: set[str] = field(default_factory=set)

    def add(self, queue: WorkQueue, tasks: Iterable[NoticeTask], *, covers: str = "") -> None:
        """Add a firm's tasks. covers: the colleague whom they need, of whose only the reminders count."""
        for task in tasks:
            if covers and not task.reminder:
                continue
            self.tasks.setdefault((task.item.firm, task.item.key), task)
            self.topics.update(filter(None, (task.reminder, "" if covers else task.topic)))
            self.firms[task.item.firm] = queue.institution
            self.covered.update(filter(None, [covers]))

    @property
    def due(self) -> int:
        """The number of items that are near their deadline, or past it."""
        return sum(bool(one.reminder) for one in self.tasks.values())

    def count_new(self, announced: Collection[str]) -> int:
        """Count the recipient's own items that no earlier notice had."""
        return sum(one.topic in self.topics and one.topic not in announced for one in self.tasks.values())

    def count_causes(self) -> dict[str, list[NoticeLine]]:
        """Count each firm's items by cause, the earliest deadline first."""
        deadlines = defaultdict[tuple[str, QueueCause], list[datetime]](list)
        for item, _, _ in self.tasks.values():
            deadlines[item.firm, item.cause].append(item.deadline)
        found = defaultdict[str, list[NoticeLine]](list)
        for (firm, cause), times in sorted(deadlines.items(), key=lambda pair: (min(pair[1]), pair[0])):
            found[firm].append(NoticeLine(cause, len(times), min(times)))
        return found


def list_tasks(queue: WorkQueue, at: datetime, lead: timedelta) -> list[NoticeTask]:
    """List a queue's items with their topics. lead: how long before a deadline its reminder is due."""
    return [
        NoticeTask(
            one,
            _name_topic(one.firm, one.key, one.cause, one.group, one.proposal and one.proposal.id),
            _name_topic(one.firm, one.key, one.deadline) if one.deadline - at <= lead else "",
        )
        for one in queue.items
    ]


def select_tasks(
    person: User, tasks: Iterable[NoticeTask], notified: Collection[str]
) -> Iterator[NoticeTask]:
    """Yield the tasks that need a user. notified: the full names of the colleagues who get notices."""
    for task in tasks:
        item = task.item
        assignee = item.assignee if item.assignee_firm is None else None
        if item.proposal is not None:
            if may_approve(person, item):
                yield task
        elif assignee == person.full_name:  # the assignment is news, even if the item is not
            yield task._replace(topic=f"{task.topic}+")
        # An item whose assignee gets no notices must still reach somebody.
        elif person.may(Permission.ACT) and assignee not in notified:
            yield task


def write_mail(
    digest: NoticeDigest, announced: Collection[str], say: Translator, zone: ZoneInfo, link: str
) -> tuple[str, str]:
    """Return a mail's subject and text. The subject has no name, so no user's text is in a header."""
    lines = [_summarize(digest, announced, say)]
    if digest.covered:
        lines.append(say("notice_as_deputy", names=", ".join(map(_one_line, sorted(digest.covered)))))
    for firm, causes in digest.count_causes().items():
        lines += ["", _one_line(digest.firms[firm]), *(f"  {_describe(one, say, zone)}" for one in causes)]
    lines += ["", say("notice_times", place=say.place(zone.key)), link, "", say("notice_footer")]
    code = "notice_subject_due" if digest.due else "notice_subject"
    return say(code, count=len(digest.tasks), due=digest.due), "\n".join(lines)


def write_post(
    digest: NoticeDigest, announced: Collection[str], say: Translator, zone: ZoneInfo, link: str
) -> str:
    """Return the JSON for a firm's webhook. A chat reads markup in `text`, so that has no name's symbols."""
    [(firm, causes)] = digest.count_causes().items()
    name = _one_line("".join(one if one.isalnum() else " " for one in digest.firms[firm]))
    lines = [
        f"Yakujo, {name}: {_summarize(digest, announced, say)}",
        *(_describe(one, say, zone) for one in causes),
    ]
    content: Mapping[str, object] = {
        "text": "\n".join([*lines, say("notice_times", place=say.place(zone.key)), link]),
        "firm": digest.firms[firm],
        "lei": firm,
        "count": len(digest.tasks),
        "new": digest.count_new(announced),
        "due": digest.due,
        "causes": [
            {"cause": one.cause, "count": one.items, "deadline": one.deadline.isoformat()} for one in causes
        ],
        "link": link,
    }
    return json.dumps(content)


def _name_topic(*parts: object) -> str:
    return blake2b("\n".join(map(str, parts)).encode(), digest_size=8).hexdigest()


def _summarize(digest: NoticeDigest, announced: Collection[str], say: Translator) -> str:
    return say("notice_summary", count=len(digest.tasks), new=digest.count_new(announced), due=digest.due)


def _describe(count: NoticeLine, say: Translator, zone: ZoneInfo) -> str:
    time = say.moment(count.deadline.astimezone(zone))
    return say("notice_cause", cause=say(f"cause_{count.cause}"), count=count.items, time=time)


def _one_line(name: str) -> str:
    return " ".join(name.split())
