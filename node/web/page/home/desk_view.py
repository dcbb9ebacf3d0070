"""A desk user's own screens: one queue and one search across firms, and the assignment of their items.

Each reads a firm only as the user that the firm's grant gives. Every action is on that firm's own screens.
"""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Final
from urllib.parse import parse_qsl
from zoneinfo import ZoneInfo

from markupsafe import Markup

from adapters.links.http.call import HttpRequest, HttpResponse, Route, parse_query, see_other
from node.pipeline.clients.permissions import Permission
from node.reporting.breaks.base.queue_models import QueueItem
from node.web.api.desk import FOUND_MAX
from node.web.api.work_queue import merge_queues
from node.web.page.queue.queue_table import DeskQuery, build_table, load_queue
from node.web.page.reports.rejected_search import search_rejected
from node.web.page.reports.trades_view import search_trades
from node.web.page.shell.access import Form, PageAccess, safe_local_path
from node.web.page.shell.desk_routes import DESK_PATH, link_to_firm
from node.web.page.shell.node_client import ActionClient
from node.web.page.shell.renderer import get_translator
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import Framed, PageView, Viewer, ViewResult
from node.workflow.action_handlers.assignments import list_assignees
from node.workflow.action_handlers.protocol import ActionStatus
from node.workflow.users.roster import Roster

ASSIGN_PATH: Final = f"{DESK_PATH}/assign"


def views(sources: PageData, roster: Roster) -> tuple[PageView, ...]:
    """Return the desk's Today and Trades."""
    return (
        PageView(DESK_PATH, Permission.DESK, partial(_today, sources, roster), tab="today"),
        PageView(f"{DESK_PATH}/trades", Permission.DESK, partial(_trades, sources, roster), tab="trades"),
    )


def routes(guard: PageAccess, sources: PageData, asking: ActionClient, framed: Framed) -> tuple[Route, ...]:
    """Return the route that assigns items of several firms."""
    handler = partial(_assign, sources, guard.sign_ins.roster, asking, framed)
    return (guard.act(ASSIGN_PATH, Permission.DESK, handler),)


async def _list_readers(sources: PageData, roster: Roster, reader: Viewer) -> list[Viewer]:
    """Return the desk user as each firm has granted it, in the order of the firms' names."""
    firms = roster.list_desk_firms(reader.person.name)
    names = await sources.ask(lambda view, _: {lei: view.name_of(lei) for lei in firms}, reader.language)
    readers = (replace(reader, person=person, firm=names[lei]) for lei, person in firms.items())
    return sorted(readers, key=lambda one: one.firm.casefold())


def _for_firm(html: Markup, firm: str) -> Markup:
    return Markup(link_to_firm(str(html), firm))  # noqa: S704 - a template has escaped it


async def _today(sources: PageData, roster: Roster, call: HttpRequest, reader: Viewer) -> ViewResult:
    chosen = {name: value for name, value in call.query.items() if value}  # a form also sends "All days"
    asked, zone = parse_query(replace(call, query=chosen), DeskQuery), ZoneInfo(sources.time_zone)
    readers = await _list_readers(sources, roster, reader)
    queues = [await load_queue(sources, one) for one in readers]
    at = sources.now().astimezone(zone).replace(second=0, microsecond=0)  # constant within a minute
    values = {
        "asked": asked,
        "table": build_table(merge_queues(queues, at), asked, readers, get_translator(reader.language), zone),
        "firms": {one.rights.institution: one.firm for one in readers},
        "queues": queues,
        "behind": [one.institution for one in queues if one.backlog],
        "for_firm": _for_firm,
        "at": at,
        "zone": sources.time_zone,
    }
    return ViewResult("desk.html", values)


async def _trades(sources: PageData, roster: Roster, call: HttpRequest, reader: Viewer) -> ViewResult:
    asked, found = {"words": call.query.get("words", "").strip()}, list[object]()
    for one in await _list_readers(sources, roster, reader) if asked["words"] else ():
        page = await search_trades(sources, one, asked, reader.language)
        rejected = len(await search_rejected(sources, one, asked))
        if page.found.lines or page.wrong or rejected:
            found.append((one.rights.institution, one.firm, page, rejected))
    values = {"searched": asked["words"], "found": found, "shown_max": FOUND_MAX, "for_firm": _for_firm}
    return ViewResult("desk_trades.html", values)


async def _assign(  # noqa: PLR0917 - a form's handler with its services
    sources: PageData,
    roster: Roster,
    asking: ActionClient,
    framed: Framed,
    call: HttpRequest,
    reader: Viewer,
    form: Form,
) -> HttpResponse:
    """Show the selected items; once the form is confirmed, assign them at each of their firms."""
    chosen = {value for name, value in parse_qsl(call.body.decode()) if name in ("trade", "item")}
    firms = {one.partition(" ")[0] for one in chosen}
    readers = [
        one
        for one in await _list_readers(sources, roster, reader)
        if one.rights.institution in firms and one.person.may(Permission.ACT)
    ]
    queues = [await load_queue(sources, one) for one in readers]
    items = [one for queue in queues for one in queue.items if f"{one.firm} {one.key}" in chosen]
    # Only somebody who works for all these firms can take all the items.
    staff = [list_assignees(sources.settings.data_folder, one.rights.institution) for one in readers]
    assignees = {
        name: text for some in staff[:1] for name, text in some.items() if all(name in one for one in staff)
    }
    back, status = safe_local_path(form.get("back", DESK_PATH)), None
    if items and "confirmed" in form:
        assignee, status = form.get("assignee", ""), ActionStatus.CHANGED
        if assignee in ("", *assignees):
            status = await _send_assignments(asking, readers, items, assignee)
        if status is ActionStatus.DONE:
            return see_other(back)
    values = {
        "items": items,
        "gone": len(chosen) - len(items),
        "firms": {one.rights.institution: one.firm for one in readers},
        "assignees": assignees,
        "login": reader.person.name,
        "failure": status,
    }
    page = ViewResult("assign.html", {**values, "action": ASSIGN_PATH, "back": back, "path": back})
    return framed(page, call, reader)


async def _send_assignments(
    asking: ActionClient, readers: Sequence[Viewer], items: Sequence[QueueItem], assignee: str
) -> ActionStatus:
    for reader in readers:
        own = (one for one in items if one.firm == reader.rights.institution)
        what = {"items": [{"key": one.key, "reference": one.reference} for one in own], "assignee": assignee}
        if (status := (await asking.ask(reader.person.name, "assign", what)).status) is not ActionStatus.DONE:
            return status
    return ActionStatus.DONE
