"""Saved layouts: a firm sees how its uploads are read, and resets a layout."""

import asyncio
from functools import partial
from typing import Final
from zoneinfo import ZoneInfo

from adapters.links.http.call import HttpRequest, HttpResponse, Route, see_other
from node.pipeline.clients.permissions import Permission
from node.web.page.shell.access import Form, PageAccess
from node.web.page.shell.node_client import ActionClient
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import PageView, Viewer, ViewResult
from node.workflow.action_handlers.protocol import ActionStatus
from node.workflow.uploads.saved_layouts import LayoutFolder

PATH: Final = "/layouts"


def views(sources: PageData) -> tuple[PageView, ...]:
    """Return the view that lists the firm's layouts."""
    return (PageView(PATH, Permission.ACT, partial(_list, sources)),)


def routes(guard: PageAccess, asking: ActionClient) -> tuple[Route, ...]:
    """Return the route of the Reset button."""
    return (guard.act(f"{PATH}/{{name}}/reset", Permission.ACT, partial(_reset, asking)),)


async def _list(sources: PageData, call: HttpRequest, reader: Viewer) -> ViewResult:
    folder = LayoutFolder(sources.settings.data_folder, reader.rights.institution)
    layouts = await asyncio.to_thread(folder.list)
    return ViewResult(
        "layouts.html",
        {"layouts": layouts, "zone": ZoneInfo(sources.time_zone), "has_failed": "failed" in call.query},
    )


async def _reset(asking: ActionClient, call: HttpRequest, reader: Viewer, _form: Form) -> HttpResponse:
    result, _ = await asking.ask(reader.person.name, "reset layout", {"layout": call.names["name"]})
    return see_other(PATH if result == ActionStatus.DONE else f"{PATH}?failed=1")
