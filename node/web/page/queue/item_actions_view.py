"""Dismiss or assign selected items of the work queue: the screens that ask why or to whom, and send."""

from functools import partial
from typing import Final
from urllib.parse import parse_qsl

from adapters.links.http.call import HttpRequest, HttpResponse, Route, see_other
from node.core.base.identity import own_login
from node.pipeline.clients.permissions import Permission
from node.reporting.breaks.base.queue_models import QueueItem
from node.web.page.queue.queue_table import load_queue
from node.web.page.shell.access import Form, PageAccess, safe_local_path
from node.web.page.shell.node_client import ActionClient
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import Framed, Viewer, ViewResult
from node.workflow.action_handlers.assignments import list_assignees
from node.workflow.action_handlers.dismissals import REASON_CHARACTERS_MAX
from node.workflow.action_handlers.protocol import ActionStatus

FORM_BYTES_MAX: Final = 64 * 1024


def routes(guard: PageAccess, asking: ActionClient, sources: PageData, framed: Framed) -> tuple[Route, ...]:
    """Return the POST routes of the two buttons."""
    return tuple(
        guard.act(path, Permission.ACT, partial(handler, asking, sources, framed), FORM_BYTES_MAX)
        for path, handler in (("/dismiss", _dismiss), ("/assign", _assign))
    )


async def _dismiss(
    asking: ActionClient, sources: PageData, framed: Framed, call: HttpRequest, reader: Viewer, form: Form
) -> HttpResponse:
    """Show the selected items; once the form has a reason, dismiss them and return to the queue."""
    selected, gone = await _load_selection(sources, call, reader)
    back = safe_local_path(form.get("back", "/"))
    items, status = [one for one in selected if one.dismissible], None
    if items and "reason" in form:
        named = [
            {"key": one.dismissible, "trade": one.trade and one.trade.id, "reference": one.reference}
            for one in items
        ]
        status, _ = await asking.ask(
            reader.person.name, "dismiss", {"items": named, "reason": form["reason"]}
        )
        if status is ActionStatus.DONE:
            return see_other(back)
    values = {
        "items": items,
        "excluded": [one for one in selected if not one.dismissible],
        "gone": gone,
        "back": back,
        "reason": form.get("reason", ""),
        "reason_max": REASON_CHARACTERS_MAX,
        "failure": status,
        "path": back,
    }
    return framed(ViewResult("dismiss.html", values), call, reader)


async def _assign(
    asking: ActionClient, sources: PageData, framed: Framed, call: HttpRequest, reader: Viewer, form: Form
) -> HttpResponse:
    """Show the selected items; once the form is confirmed, assign them and return to the queue."""
    items, gone = await _load_selection(sources, call, reader)
    back, status = safe_local_path(form.get("back", "/")), None
    if items and "confirmed" in form:
        named = [{"key": one.key, "reference": one.reference} for one in items]
        what = {"items": named, "assignee": form.get("assignee", "")}
        status = (await asking.ask(reader.person.name, "assign", what)).status
        if status is ActionStatus.DONE:
            return see_other(back)
    values: dict[str, object] = {"items": items, "gone": gone, "back": back, "path": back, "failure": status}
    assignees = list_assignees(sources.settings.data_folder, reader.rights.institution)
    values |= {
        "assignees": assignees,
        "login": own_login(reader.person.name),
        "action": "/assign",
        "firms": {},
    }
    return framed(ViewResult("assign.html", values), call, reader)


async def _load_selection(
    sources: PageData, call: HttpRequest, reader: Viewer
) -> tuple[list[QueueItem], int]:
    """Return the items that a form selects, and the number of those that have left the queue."""
    chosen = {value for name, value in parse_qsl(call.body.decode()) if name in ("trade", "item")}
    queue = await load_queue(sources, reader)
    selected = [one for one in queue.items if not chosen.isdisjoint((one.key, one.dismissible))]
    return selected, len(chosen - {key for one in selected for key in (one.key, one.dismissible)})
