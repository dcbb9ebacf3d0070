"""Send notices about the work queues to users' mailboxes and firms' webhooks.

Nothing is queued. Each look compares what needs a recipient now with what that recipient was last told, which
a file records after delivery. So an outage loses nothing that is still open, and ends in one notice. So does
a takeover or restore, after which the files are missing.
"""

import asyncio
from contextlib import nullcontext, suppress
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Final
from uuid import uuid4
from zoneinfo import ZoneInfo

import structlog
from pydantic import ValidationError

from adapters.clock import monotonic
from adapters.crash_report import error_location
from adapters.links.http.call import HttpError
from node.consortium.setup.monitoring_settings import WebhookSettings
from node.core.base.output_model import OutputModel
from node.core.base.private_file import write_private
from node.core.store.internal_errors import report_error
from node.operations.monitoring.notice_alarm import load_notice_failures, save_notice_failures
from node.operations.monitoring.receivers import NoticeDeliveryError, build_mail, post_json, send_mail
from node.pipeline.clients.permissions import Permission
from node.reporting.breaks.base.queue_models import WorkQueue
from node.web.page.notices.notice_digest import (
    NoticeDigest,
    NoticeTask,
    list_tasks,
    select_tasks,
    write_mail,
    write_post,
)
from node.web.page.queue.queue_table import load_firm_queue
from node.web.page.shell.renderer import get_translator
from node.web.page.shell.sources import PAUSE_RATIO, PageData
from node.workflow.users.origins import list_origins
from node.workflow.users.roster import SIGN_INS, Roster
from node.workflow.users.subscriptions import FIRM, Subscription, Subscriptions, is_allowed_webhook
from node.workflow.users.user import User

LOOK_SECONDS, LOOK_SECONDS_MAX = 15.0, 120.0  # between looks; longer while reading the queues is slow
QUIET_SECONDS: Final = 60.0  # without anything new, after which a burst has ended
WAIT_SECONDS_MAX: Final = 600.0  # for the end of a burst
GAP_SECONDS: Final = 300.0  # between two notices to one recipient
RETRY_SECONDS, REJECTED_RETRY_SECONDS = 60.0, 900.0
_MAILS_AT_ONCE: Final = 4

log = structlog.get_logger(__name__)


class _LastNotice(OutputModel):
    """A recipient's last notice. address: where it went. topics: those told that are still open."""

    address: str
    at: float = 0
    topics: frozenset[str] = frozenset()


@dataclass(slots=True)
class _Recipient:
    """The progress of one subscription. Times are seconds since 1970.

    untold: the topics that waited at the last look. since, grown: when the first and the latest came.
    """

    last: _LastNotice
    untold: frozenset[str] = frozenset()
    since: float = 0
    grown: float = 0
    retry: float = 0
    failure: str = ""

    def note(self, topics: set[str], now: float) -> bool:
        """Take in what needs the recipient now, and return whether a notice is due."""
        untold = frozenset(topics - self.last.topics)
        self.since = self.since if self.untold else now
        self.grown = now if untold - self.untold else self.grown
        self.untold, self.failure = untold, self.failure if untold else ""
        has_waited = now - self.grown >= QUIET_SECONDS or now - self.since >= WAIT_SECONDS_MAX
        return bool(untold) and has_waited and now >= self.retry and not 0 <= now - self.last.at < GAP_SECONDS


@dataclass(slots=True)
class _Look:
    """What one look has read. queues: by firm and language, each with its tasks.

    notified: the full names of each firm's subscribers. covered: each deputy's colleagues, by login.
    failures: why a subscriber's file or one of its queues could not be read.
    """

    subscriptions: dict[str, Subscription] = field(default_factory=dict)
    queues: dict[tuple[str, str], tuple[WorkQueue, list[NoticeTask]]] = field(default_factory=dict)
    notified: dict[str, set[str]] = field(default_factory=dict)
    covered: dict[str, list[str]] = field(default_factory=dict)
    failures: dict[str, str] = field(default_factory=dict)


class NoticeSender:
    """Sends the notices of a node's users and firms."""

    def __init__(self, sources: PageData, roster: Roster) -> None:
        assert sources.settings.page is not None
        self._sources, self._roster, self._page = sources, roster, sources.settings.page
        self._data_folder = sources.settings.data_folder
        self._subscriptions = Subscriptions(self._data_folder)
        self._folder = self._data_folder / SIGN_INS / "notified"
        self._recipients = dict[str, _Recipient]()
        self._mails = asyncio.Semaphore(_MAILS_AT_ONCE)
        self._took = 0.0

    async def run(self) -> None:
        """Send the notices as they fall due, until cancelled."""
        while True:
            await asyncio.sleep(min(max(LOOK_SECONDS, PAUSE_RATIO * self._took), LOOK_SECONDS_MAX))
            try:
                await self.notify()
            except (HttpError, OSError) as error:  # the store or the disk has its own alarm
                log.error("notices_failed", error=type(error).__name__, where=error_location(error))  # noqa: TRY400 - its text may quote the store
            except Exception as error:  # noqa: BLE001 - an alarm is raised, and the page goes on
                report_error(self._data_folder, "sending notices", "They are tried again shortly", error)

    async def notify(self) -> None:
        """Look at the queues once, and send the notices that are due. Raises HttpError and OSError."""
        if not self._roster.is_complete:  # a removal or a revocation may be missing
            return
        began = monotonic()
        look = await self._read()
        self._took = monotonic() - began
        self._recipients = {name: self._find_recipient(name, one) for name, one in look.subscriptions.items()}
        now, due = self._sources.now().timestamp(), list[str]()
        is_complete = not look.failures and all(queue.complete for queue, _ in look.queues.values())
        for name, recipient in self._recipients.items():
            topics = self._build_digest(name, look).topics
            if is_complete and not recipient.last.topics <= topics:  # what comes back is news again
                self._save(name, recipient.last.model_copy(update={"topics": recipient.last.topics & topics}))
            due += [name] if recipient.note(topics, now) else []
        await asyncio.gather(*(self._send(name, look) for name in due))
        failures = look.failures | {
            name: one.failure for name, one in self._recipients.items() if one.failure
        }
        if failures != load_notice_failures(self._data_folder):
            save_notice_failures(self._data_folder, failures)

    async def _read(self) -> _Look:
        """Read the subscriptions, and the queues of their firms."""
        look, sp = _Look(), self._sources.settings.sp
        if not (owners := self._subscriptions.list_owners()):
            return look
        served = await self._sources.ask(lambda view, _: set(view.network_state.now.served_by(sp)))
        for name in owners:
            try:
                one = self._subscriptions.load(name)
            except ValidationError:
                look.failures[name] = "its file is damaged: choose the address again"
                continue
            people = self._list_users(name, one)
            firms = served & ({name.removeprefix(FIRM)} if name.startswith(FIRM) else people.keys())
            if one is not None and firms:
                look.subscriptions[name] = one
                look.covered.setdefault(one.deputy, []).append(name)
                for lei, person in people.items():
                    look.notified.setdefault(lei, set()).add(person.full_name)
                await self._read_queues(look, name, {(lei, one.language) for lei in firms})
        return look

    async def _read_queues(self, look: _Look, name: str, keys: set[tuple[str, str]]) -> None:
        lead = timedelta(minutes=self._page.remind_minutes)
        for key in keys - look.queues.keys():
            try:
                queue = await load_firm_queue(self._sources, *key)
            except HttpError:  # it is logged, and must not keep the other firms' notices back
                look.failures[name] = f"the work queue of {key[0]} cannot be read: see the log"
            else:
                look.queues[key] = queue, list_tasks(queue, self._sources.now(), lead)

    def _list_users(self, login: str, subscription: Subscription | None) -> dict[str, User]:
        """Return a subscriber as each firm knows them now; none if the login is another person's."""
        person = self._roster.find_user(login)
        if person is None or subscription is None or person.full_name != subscription.full_name:
            return {}
        own = {person.rights.institution: person} if person.may(Permission.INSTITUTION) else {}
        return own | self._roster.list_desk_firms(login)

    def _build_digest(self, name: str, look: _Look) -> NoticeDigest:
        """Collect what needs a subscriber, by the rights that they have at this moment."""
        digest, own = NoticeDigest(), look.subscriptions[name]
        if name.startswith(FIRM) and (found := look.queues.get((name.removeprefix(FIRM), own.language))):
            digest.add(*found)
        covered = [self._list_users(one, look.subscriptions[one]) for one in look.covered.get(name, ())]
        for lei, person in self._list_users(name, own).items():
            if found := look.queues.get((lei, own.language)):
                (queue, tasks), notified = found, look.notified.get(lei, ())
                digest.add(queue, select_tasks(person, tasks, notified))
                for other in (firms[lei] for firms in covered if lei in firms):
                    digest.add(queue, select_tasks(other, tasks, notified), covers=other.full_name)
        return digest

    async def _send(self, name: str, look: _Look) -> None:
        recipient, subscription = self._recipients[name], look.subscriptions[name]
        is_webhook = name.startswith(FIRM)
        async with nullcontext() if is_webhook else self._mails:
            digest = self._build_digest(name, look)  # a grant may have ended while other mails were sent
            if digest.topics <= recipient.last.topics:
                return
            try:
                await (self._post if is_webhook else self._mail)(subscription, digest, recipient.last)
            except NoticeDeliveryError as error:
                log.error("notice_failed", recipient=name, reason=str(error))  # noqa: TRY400 - the cause is known
                pause = REJECTED_RETRY_SECONDS if error.is_permanent else RETRY_SECONDS
                recipient.retry, recipient.failure = self._sources.now().timestamp() + pause, str(error)
                return
        log.info("notice_sent", recipient=name, items=len(digest.tasks))
        at, recipient.untold, recipient.failure = self._sources.now().timestamp(), frozenset(), ""
        self._save(name, _LastNotice(address=subscription.address, at=at, topics=frozenset(digest.topics)))

    async def _mail(self, subscription: Subscription, digest: NoticeDigest, last: _LastNotice) -> None:
        if (server := self._sources.settings.alarms.mail) is None:
            raise NoticeDeliveryError("node.toml has no [alarms.mail]: add it")
        sender = self._page.guest_mail_from or server.sender
        server = server.model_copy(update={"sender": sender, "recipients": (subscription.address,)})
        say, zone = get_translator(subscription.language), ZoneInfo(self._sources.time_zone)
        subject, text = write_mail(digest, last.topics, say, zone, f"{list_origins(self._page)[0]}/")
        await send_mail(server, build_mail(server, uuid4().hex, self._sources.now(), subject, text))

    async def _post(self, subscription: Subscription, digest: NoticeDigest, last: _LastNotice) -> None:
        if not is_allowed_webhook(subscription.address, self._page.webhooks):
            raise NoticeDeliveryError("`webhooks` under [page] no longer allows this firm's address")
        say, zone = get_translator(subscription.language), ZoneInfo(self._sources.time_zone)
        body = write_post(digest, last.topics, say, zone, f"{list_origins(self._page)[0]}/")
        await post_json(WebhookSettings(url=subscription.address), body, "the firm's webhook under Notices")

    def _find_recipient(self, name: str, subscription: Subscription) -> _Recipient:
        """Return a subscription's progress. A new address has been told nothing."""
        nothing = _LastNotice(address=subscription.address)
        if (known := self._recipients.get(name)) is None:
            known = _Recipient(nothing, failure=load_notice_failures(self._data_folder).get(name, ""))
            with suppress(FileNotFoundError, ValidationError):  # one notice is then repeated
                known.last = _LastNotice.model_validate_json((self._folder / name).read_bytes())
        return known if known.last.address == subscription.address else _Recipient(nothing)

    def _save(self, name: str, last: _LastNotice) -> None:
        self._recipients[name].last = last  # first, so that a full disk repeats nothing
        self._folder.mkdir(mode=0o700, exist_ok=True)
        write_private(self._folder / name, last.model_dump_json().encode())
