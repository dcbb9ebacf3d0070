"""Dismiss selected items of the work queue: a screen that asks for the reason, and its POST handler."""

from functools import partial
from http import HTTPStatus
from typing import Final
from urllib.parse import parse_qsl

from adapters.links.http.call import HttpRequest, HttpResponse, Route
from node.pipeline.clients.permissions import Permission
from node.web.action_handlers.dismissals import REASON_CHARACTERS_MAX
from node.web.action_handlers.protocol import ActionStatus
from node.web.page.access import Form, PageAccess, safe_local_path
from node.web.page.node_client import ActionClient
from node.web.page.notes_view import Framed
from node.web.page.queue_table import load_queue
from node.web.page.sources import PageData
from node.web.page.views import Viewer, ViewResult

PATH: Final = "/dismiss"
FORM_BYTES_MAX: Final = 64 * 1024


def routes(
    guard: PageAccess, asking: ActionClient | None, sources: PageData, framed: Framed
) -> tuple[Route, ...]:
    """Return the POST route of the Dismiss button. asking: None if no node is connected."""
    return (guard.act(PATH, Permission.ACT, partial(_dismiss, asking, sources, framed), FORM_BYTES_MAX),)


async def _dismiss(
    asking: ActionClient | None,
    sources: PageData,
    framed: Framed,
    call: HttpRequest,
    reader: Viewer,
    form: Form,
) -> HttpResponse:
    """Show the selected items; once the form has a reason, dismiss them and return to the queue."""
    chosen = {value for name, value in parse_qsl(call.body.decode()) if name in ("trade", "item")}
    queue, back = await load_queue(sources, reader), safe_local_path(form.get("back", "/"))
    selected = [one for one in queue.items if not chosen.isdisjoint((one.key, one.dismissible))]
    items, status = [one for one in selected if one.dismissible], None
    if items and "reason" in form:
        named = [
            {"key": one.dismissible, "trade": one.trade and one.trade.id, "reference": one.reference}
            for one in items
        ]
        status = ActionStatus.LATER
        if asking is not None:
            status, _ = await asking.ask(
                reader.person.name, "dismiss", {"items": named, "reason": form["reason"]}
            )
        if status is ActionStatus.DONE:
            return HttpResponse(HTTPStatus.SEE_OTHER, b"", headers={"Location": back})
    values = {
        "items": items,
        "excluded": [one for one in selected if not one.dismissible],
        "back": back,
        "reason": form.get("reason", ""),
        "reason_max": REASON_CHARACTERS_MAX,
        "failure": status,
        "path": back,
    }
    return framed(ViewResult("dismiss.html", values), call, reader)
