"""Mail to guests' users: sign-in links, receipts, and notices of waiting trades or changed addresses.

A requested link works in any browser, a notice's link only in a known one. Each mail is in both languages.

A failed notice is tried again every minute, and may repeat after a restore or takeover. Browsers stay known
after a restart, but not on the other host after a takeover.
"""

import asyncio
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from typing import Final, NamedTuple
from uuid import uuid4

import structlog
from pydantic import TypeAdapter, ValidationError

from adapters.clock import current_time, epoch_seconds, monotonic
from adapters.links.http.call import HttpError
from adapters.messages import LANGUAGES, render
from adapters.rate_limit import RateLimiter
from node.consortium.network.guest import Guest
from node.core.base.private_file import write_private
from node.operations.monitoring.guest_mail_alarm import report_mail_failure
from node.operations.monitoring.receivers import NoticeDeliveryError, build_mail, send_mail
from node.pipeline.guests.records import list_guest_changes
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.web.api.work_queue import WorkQueueReader
from node.web.page.notices.guest_receipts import GuestReceipts, Receipt
from node.web.page.shell.sources import PageData
from node.workflow.users.guest_users import build_guest_login
from node.workflow.users.origins import list_origins
from node.workflow.users.roster import SIGN_INS
from node.workflow.users.sessions import ADDRESS_SECONDS, GUEST_PATH, SIGN_IN_PATH, PageSessions

SPONSOR, NOTICE = "from", "notice"  # the parameters of mailed links
LINKS: Final = 3  # for one mail address at once, and then one as each expires
REQUESTS, REQUEST_SECONDS = 10, 60.0  # from one IP address at once, and the time until a further one
LOOK_SECONDS: Final = 60.0
QUIET_SECONDS: Final = 3_600.0  # between two notices of waiting trades
LINK_PAUSES: Final = (5.0, 25.0, 90.0, 200.0)  # before each retry of a link, well within its validity
RETRY_SECONDS: Final = 7 * 86_400.0  # for the notice of a changed address

log = structlog.get_logger(__name__)


class _Sent(NamedTuple):
    """The last notice of one kind to one user. at: seconds since 1970. topics: its trades or changes."""

    at: float = 0
    topics: frozenset[str] = frozenset()


_SENT: Final = TypeAdapter(dict[str, _Sent])


class GuestMail:
    """Sends the mail to a node's guests, through the mail server of its alarms."""

    def __init__(self, sources: PageData, sessions: PageSessions) -> None:
        page, server = sources.settings.page, sources.settings.alarms.mail
        assert page is not None
        assert server is not None, "the settings require it with guest_mail_from"
        self._server = server.model_copy(update={"sender": page.guest_mail_from})
        self._origin = list_origins(page)[0]
        self._sources, self._sessions = sources, sessions
        self._file = sessions.data_folder / SIGN_INS / "guest-notices.json"
        self._sent = dict[str, _Sent]()
        with suppress(FileNotFoundError, ValidationError):  # a notice is then repeated
            self._sent = _SENT.validate_json(self._file.read_bytes())
        self._by_peer = RateLimiter(REQUESTS, REQUEST_SECONDS, monotonic)
        self._by_address = RateLimiter(LINKS, ADDRESS_SECONDS, monotonic)
        self._requests = asyncio.Queue[tuple[Guest, str]]()
        self._receipts = GuestReceipts(sources, sessions.data_folder, self._send_receipt)

    def request_link(self, address: str, peer: str) -> bool:
        """Queue a link for each guest that has this address. Return False if the peer must wait.

        The result does not depend on the address, which would reveal a sponsor's clients.
        """
        if self._by_peer.wait(peer):
            return False
        self._by_peer.count(peer)
        wanted, guests = address.strip().casefold(), self._sessions.roster.guests.values()
        found = [(guest, one) for guest in guests for one in guest.open_addresses if one.casefold() == wanted]
        if found and not self._by_address.wait(wanted):
            self._by_address.count(wanted)
            for one in found:
                self._requests.put_nowait(one)
        return True

    async def name_sponsor(self, lei: str, language: str) -> str:
        """Return the name of the sponsor that a link names, or else of the only one; empty without either."""
        sponsors = {one.sponsor for one in self._sessions.roster.guests.values()}
        if len(meant := sponsors & {lei} or sponsors) != 1:
            return ""
        return await self._sources.ask(lambda view, _: view.name_of(min(meant)), language)

    async def send_links(self) -> None:
        """Mail the requested links until cancelled."""
        async with asyncio.TaskGroup() as group:
            while True:
                group.create_task(self._send_link(*await self._requests.get()), name="sign-in link")

    async def _send_link(self, guest: Guest, address: str) -> None:
        with _logged():
            secret = self._sessions.create_link(build_guest_login(address, guest.id))
            for pause in (0, *LINK_PAUSES) if secret else ():
                await asyncio.sleep(pause)
                if await self._send(
                    guest, address, "link", f"{SIGN_IN_PATH}/{secret}?{SPONSOR}={guest.sponsor}"
                ):
                    return

    async def keep_notifying(self) -> None:
        """Mail the notices as they fall due, until cancelled."""
        while True:
            await asyncio.sleep(LOOK_SECONDS)
            with _logged():
                await self.notify()
            with _logged():
                await self.send_receipts()

    async def send_receipts(self) -> None:
        """Mail the receipts that are due. One that fails stays due, unless it is rejected for good."""
        for recipient in await self._receipts.collect():
            with _logged():
                await self._receipts.mail(recipient)

    async def _send_receipt(self, guest: Guest, address: str, receipt: Receipt) -> bool:
        return await self._send_notice(guest, address, "receipt", receipt)

    async def notify(self) -> None:
        """Mail the notices that are due. One that fails stays due, unless it is rejected for good."""
        await asyncio.to_thread(self._sessions.delete_expired_notices)
        guests = list(self._sessions.roster.guests.values())
        changed = await self._sources.ask(lambda view, _: _list_address_changes(view, guests))
        for (guest, address), topics in changed.items():
            await self._notify(guest, address, "changed", frozenset(topics), 0)
        for guest in (one for one in guests if one.open_addresses):
            waiting = await self._sources.ask(partial(_list_waiting, guest))
            for address in guest.open_addresses:
                await self._notify(guest, address, "waiting", waiting, QUIET_SECONDS)

    async def _notify(
        self, guest: Guest, address: str, kind: str, topics: frozenset[str], pause: float
    ) -> None:
        key, now = f"{kind} {guest.id} {address}", epoch_seconds()
        last = self._sent.get(key, _Sent())
        if topics - last.topics and now - last.at >= pause:
            with _logged():
                if await self._send_notice(guest, address, kind):
                    self._sent[key] = _Sent(now, topics)
                    write_private(self._file, _SENT.dump_json(self._sent))

    async def _send_notice(
        self, guest: Guest, address: str, kind: str, receipt: Receipt | None = None
    ) -> bool:
        if kind == "changed":
            return await self._send(guest, address, kind, GUEST_PATH)
        if (secret := self._sessions.create_notice(build_guest_login(address, guest.id))) is None:
            return False
        path = f"{GUEST_PATH}?{SPONSOR}={guest.sponsor}&{NOTICE}={secret}" + (
            f"&{receipt.days}" if receipt else ""
        )
        is_sent = await self._send(guest, address, kind, path, receipt)
        if not is_sent:
            self._sessions.delete_notice(secret)
        return is_sent

    async def _send(
        self, guest: Guest, address: str, kind: str, path: str, receipt: Receipt | None = None
    ) -> bool:
        """Send a mail once; return False if it is to be retried."""
        subjects, texts = list[str](), list[str]()
        for language in LANGUAGES:
            sponsor = await self._sources.ask(lambda view, _: view.name_of(guest.sponsor), language)
            values = {"sponsor": sponsor, "guest": guest.name, "link": f"{self._origin}{path}"}
            values["lines"] = receipt.lines[language] if receipt else ""
            subjects += render(language, f"guests_mail_{kind}_subject", **values).split()
            texts.append(render(language, f"guests_mail_{kind}", **values))
        server = self._server.model_copy(update={"recipients": (address,)})
        letter = build_mail(server, uuid4().hex, current_time(), " ".join(subjects), "\n\n".join(texts))
        for name, content in receipt.files.items() if receipt else ():
            letter.add_attachment(content, "text", "csv", filename=name, params={"charset": "utf-8"})
        try:
            await send_mail(server, letter)
        except NoticeDeliveryError as error:
            log.error("guest_mail_failed", reason=str(error))  # noqa: TRY400 - the cause is known
            if address in guest.addresses:  # a removed mailbox often no longer exists
                report_mail_failure(self._sessions.data_folder, guest.name, str(error))
            return error.is_permanent
        return True


@contextmanager
def _logged() -> Iterator[None]:
    try:
        yield
    except (HttpError, OSError) as error:
        log.error("guest_mail_failed", reason=str(error))  # noqa: TRY400 - the cause is known


def _list_address_changes(view: StoreReader, guests: Sequence[Guest]) -> dict[tuple[Guest, str], set[str]]:
    """Return the recent changes of guests' addresses, for each address that the guest had before."""
    found, by_id = dict[tuple[Guest, str], set[str]](), {one.id: one for one in guests}
    first = (epoch_seconds() - RETRY_SECONDS) * 1_000_000
    for sponsor in {one.sponsor for one in guests}:
        for change in list_guest_changes(view.connection, sponsor):
            is_recent = change.state == "approved" and change.decisions[-1].by.at > first
            for one in change.proposal.updates if is_recent else ():
                if (
                    one.before
                    and one.guest.id in by_id
                    and set(one.before.addresses) != set(one.guest.addresses)
                ):
                    for address in one.before.addresses:
                        found.setdefault((by_id[one.guest.id], address), set()).add(change.id)
    return found


def _list_waiting(guest: Guest, view: StoreReader, index: TradeIndex) -> frozenset[str]:
    """Return the trades that wait for a guest, each with its cause."""
    with index.with_pending(view, 0):
        has_open = bool(index.list_open(guest.id))
    items = WorkQueueReader(guest.id).read(view, index, current_time()).items if has_open else ()
    return frozenset(f"{one.key} {one.cause}" for one in items if one.trade and not one.proposal)
