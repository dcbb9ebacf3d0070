"""The People section of Settings: a firm's users, the pending changes, and the forms that propose one."""

from collections.abc import Mapping
from typing import Any
from zoneinfo import ZoneInfo

from adapters.links.http.call import HttpRequest, HttpResponse, Route, see_other
from node.pipeline.clients.people_changes import APPROVALS, DESK_ROLES, FIRM_ROLES, is_about
from node.pipeline.clients.people_records import PeopleAction
from node.pipeline.clients.permissions import PageRole, Permission
from node.web.api.people import PAGE_PATH, load_people
from node.web.page.shell.access import Form, PageAccess
from node.web.page.shell.node_client import ActionClient
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import Framed, PageView, Viewer, ViewResult
from node.workflow.action_handlers.protocol import ActionResponse, ActionStatus
from node.workflow.users.roster import Roster
from node.workflow.users.sessions import JOIN_PATH

_STATUSES = (ActionStatus.DONE, ActionStatus.PROPOSED, ActionStatus.LATER)


class PeoplePages:
    """The view and the forms of the People section."""

    def __init__(self, guard: PageAccess, sources: PageData, asking: ActionClient, framed: Framed) -> None:
        self._guard, self._sources, self._asking, self._framed = guard, sources, asking, framed
        self._roster: Roster = guard.sign_ins.roster

    def views(self) -> tuple[PageView, ...]:
        """Return the section's view, which all of the firm's users may read."""
        return (PageView(PAGE_PATH, Permission.INSTITUTION, self._show, section="people"),)

    def routes(self) -> tuple[Route, ...]:
        """Return the routes that propose and answer changes."""
        return (
            self._guard.act(PAGE_PATH, Permission.ADMINISTER, self._propose),
            self._guard.act(f"{PAGE_PATH}/answer", Permission.ADMINISTER, self._answer),
        )

    async def _show(self, call: HttpRequest, reader: Viewer) -> ViewResult:
        status = call.query.get("status", "")
        return self._build(reader, call.query, status=status if status in _STATUSES else "")

    def _build(self, reader: Viewer, form: Form, *, status: str = "", cause: str = "") -> ViewResult:
        """Build the section. form: the name of the user to edit, or the fields of a refused new user."""
        person, lei = reader.person, reader.rights.institution
        found, is_new = load_people(self._roster, lei), form.get("action") == PeopleAction.ADD
        changes, page = self._roster.list_changes(lei), self._sources.settings.page
        named = (one for one in found.people if one.managed and one.name == form.get("name"))
        values = {
            "found": found,
            "approved": {one.id for one in changes if one.is_approved_by(person.name, person.full_name)},
            "about_me": {one.id for one in changes if is_about(one.proposal, person.name, person.full_name)},
            "can_administer": person.may(Permission.ADMINISTER),
            "has_too_few": sum(PageRole.ADMINISTER in one.roles for one in found.people) < APPROVALS,
            "edited": None if is_new else next(named, None),
            "typed": form if is_new else {"look": "Y"},
            "roles": FIRM_ROLES,
            "desk_roles": DESK_ROLES,
            "desk": [one.person for one in self._roster.entries.values() if one.person.may(Permission.DESK)],
            "rules": [one for one in (page.approvals if page else ()) if one.institution == lei],
            "has_proxy": self._guard.proxy is not None,
            "zone": ZoneInfo(self._sources.time_zone),
        }
        outcome = {"outcome": status, "cause": cause, "is_still": bool(cause), "path": PAGE_PATH}
        return ViewResult("people.html", {**values, **outcome})

    async def _propose(self, call: HttpRequest, reader: Viewer, form: Form) -> HttpResponse:
        what: dict[str, Any] = {name: form.get(name, "") for name in ("action", "name", "full_name")}
        if what["action"] in (PeopleAction.ADD, PeopleAction.ROLES, PeopleAction.GRANT):
            what["roles"] = [role.value for role in PageRole if form.get(role)]
        return self._respond(call, reader, form, await self._ask(reader, "propose people", what))

    async def _answer(self, call: HttpRequest, reader: Viewer, form: Form) -> HttpResponse:
        what = {name: form.get(name, "") for name in ("change", "approves")}
        return self._respond(call, reader, form, await self._ask(reader, "answer people", what))

    async def _ask(self, reader: Viewer, handler: str, what: Mapping[str, Any]) -> ActionResponse:
        return await self._asking.ask(reader.person.name, handler, what)

    def _respond(
        self, call: HttpRequest, reader: Viewer, form: Form, response: ActionResponse
    ) -> HttpResponse:
        """Show a refusal or, once, an invitation code; else return to the section."""
        status, more = response
        if cause := more.get("cause"):
            return self._framed(self._build(reader, form, cause=cause), call, reader)
        if not more.get("code"):
            return see_other(f"{PAGE_PATH}?status={status}")
        changes = self._roster.list_changes(reader.rights.institution)
        name = next((one.proposal.name for one in changes if one.id == more["change"]), form.get("name", ""))
        address = f"{call.headers.get('Origin', '')}{JOIN_PATH}"
        values = {"code": more["code"], "login": name, "address": address, "outcome": status}
        return self._framed(ViewResult("invitation_code.html", {**values, "path": PAGE_PATH}), call, reader)
