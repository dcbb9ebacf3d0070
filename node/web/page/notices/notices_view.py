"""The Notices section of Settings: a user's mail address and deputy, and the firm's webhook."""

from contextlib import suppress
from dataclasses import dataclass
from typing import Final
from urllib.parse import urlsplit

import structlog
from pydantic import ValidationError

from adapters.links.http.call import HttpRequest, HttpResponse, Route, see_other
from node.core.base.identity import own_login
from node.operations.monitoring.notice_alarm import load_notice_failures
from node.pipeline.clients.permissions import Permission
from node.web.page.shell.access import Form, PageAccess
from node.web.page.shell.desk_routes import DESK_PATH
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import Framed, PageView, Viewer, ViewResult
from node.workflow.users.roster import Roster
from node.workflow.users.subscriptions import (
    FIRM,
    Subscription,
    Subscriptions,
    is_allowed_webhook,
    is_mail_address,
)

PATH: Final = "/settings/notices"
DESK_NOTICES_PATH: Final = f"{DESK_PATH}/notices"

log = structlog.get_logger(__name__)


@dataclass(frozen=True, slots=True)
class NoticePages:
    """The view and the forms of the Notices section. A desk user has it for all firms at once."""

    guard: PageAccess
    sources: PageData
    framed: Framed

    def views(self) -> tuple[PageView, ...]:
        """Return the section's views."""
        return (
            PageView(PATH, Permission.INSTITUTION, self._show, section="notices"),
            PageView(DESK_NOTICES_PATH, Permission.DESK, self._show, tab="notices"),
        )

    def routes(self) -> tuple[Route, ...]:
        """Return the routes that save a user's choice, and an administrator's for the firm."""
        return (
            self.guard.act(PATH, Permission.INSTITUTION, self._save_mail),
            self.guard.act(DESK_NOTICES_PATH, Permission.DESK, self._save_mail),
            self.guard.act(f"{PATH}/webhook", Permission.ADMINISTER, self._save_webhook),
        )

    async def _show(self, call: HttpRequest, reader: Viewer) -> ViewResult:
        return self._build(reader, is_saved="done" in call.query)

    def _build(
        self, reader: Viewer, typed: Form | None = None, cause: str = "", *, is_saved: bool = False
    ) -> ViewResult:
        login, lei, settings = own_login(reader.person.name), reader.rights.institution, self.sources.settings
        own, webhook = self._load_own(login), self._load(FIRM + lei)
        failing = load_notice_failures(settings.data_folder)
        values = {
            "has_mail": settings.alarms.mail is not None,
            "address": (typed or {}).get("address", own.address if own else ""),
            "deputy": (typed or {}).get("deputy", own.deputy if own else ""),
            "deputies": self._list_deputies(login),
            "is_subscribed": own is not None,
            "minutes": settings.page and settings.page.remind_minutes,
            "webhook": webhook and {"host": urlsplit(webhook.address).netloc, "person": webhook.full_name},
            "allows_webhooks": bool(self._webhooks),
            "can_administer": reader.person.may(Permission.ADMINISTER),
            "mail_fails": login in failing,
            "webhook_fails": FIRM + lei in failing,
        }
        outcome = {"cause": cause, "is_saved": is_saved, "is_still": True, "path": _find_path(reader)}
        return ViewResult("notices.html", {**values, **outcome})

    async def _save_mail(self, call: HttpRequest, reader: Viewer, form: Form) -> HttpResponse:
        login, deputy = own_login(reader.person.name), form.get("deputy", "")
        address = "" if form.get("end") else form.get("address", "").strip()
        faults = {
            "notices_no_mail": self.sources.settings.alarms.mail is None,
            "notices_wrong_address": not is_mail_address(address),
            "notices_wrong_deputy": deputy not in ("", *self._list_deputies(login)),
        }
        if not form.get("end") and (cause := next((code for code, is_so in faults.items() if is_so), "")):
            return self.framed(self._build(reader, form, cause), call, reader)
        return self._save(reader, login, address, deputy)

    async def _save_webhook(self, call: HttpRequest, reader: Viewer, form: Form) -> HttpResponse:
        url = "" if form.get("end") else form.get("url", "").strip()
        if not form.get("end") and not is_allowed_webhook(url, self._webhooks):
            return self.framed(self._build(reader, cause="notices_wrong_webhook"), call, reader)
        return self._save(reader, FIRM + reader.rights.institution, url)

    def _save(self, reader: Viewer, owner: str, address: str, deputy: str = "") -> HttpResponse:
        chosen = Subscription(address=address, language=reader.language, full_name=reader.name, deputy=deputy)
        Subscriptions(self.sources.settings.data_folder).save(owner, chosen if address else None)
        log.info("page_chose_notices", person=reader.person.name, recipient=owner, is_on=bool(address))
        return see_other(f"{_find_path(reader)}?done=1")

    def _list_deputies(self, login: str) -> dict[str, str]:
        """Return the full names of the colleagues who get notices and work for one of the user's firms."""
        person = self._roster.find_user(login)
        own = [person.rights.institution] if person and person.rights.institution else []
        firms = (*own, *self._roster.list_desk_firms(login))
        people = {name: one for lei in firms for name, one in self._roster.list_colleagues(lei).items()}
        return {
            name: one.full_name
            for name, one in sorted(people.items(), key=lambda pair: pair[1].full_name)
            if name != login and self._load_own(name)
        }

    def _load_own(self, login: str) -> Subscription | None:
        """Return a user's subscription, unless an earlier holder of the login has made it."""
        person, found = self._roster.find_user(login), self._load(login)
        return found if found and person and found.full_name == person.full_name else None

    def _load(self, owner: str) -> Subscription | None:
        with suppress(ValidationError):  # the sender raises an alarm, and this form replaces the file
            return Subscriptions(self.sources.settings.data_folder).load(owner)
        return None

    @property
    def _roster(self) -> Roster:
        return self.guard.sign_ins.roster

    @property
    def _webhooks(self) -> tuple[str, ...]:
        return page.webhooks if (page := self.sources.settings.page) else ()


def _find_path(reader: Viewer) -> str:
    return DESK_NOTICES_PATH if reader.person.may(Permission.DESK) else PATH
