"""Saved layouts: a firm sees how its uploads are read, and resets a layout."""

import asyncio
from functools import partial
from http import HTTPStatus
from typing import Final
from zoneinfo import ZoneInfo

from adapters.links.http.call import HttpRequest, HttpResponse, Route
from node.pipeline.clients.permissions import Permission
from node.web.page.access import Form, PageAccess
from node.web.page.sources import PageData
from node.web.page.views import PageView, Viewer, ViewResult
from node.web.uploads.saved_layouts import LayoutFolder

PATH: Final = "/layouts"


def views(sources: PageData) -> tuple[PageView, ...]:
    """Return the view that lists the firm's layouts."""
    return (PageView(PATH, Permission.ACT, partial(_list, sources)),)


def routes(guard: PageAccess, sources: PageData) -> tuple[Route, ...]:
    """Return the route of the Reset button."""
    return (guard.act(f"{PATH}/{{name}}/reset", Permission.ACT, partial(_reset, sources)),)


async def _list(sources: PageData, _: HttpRequest, reader: Viewer) -> ViewResult:
    folder = LayoutFolder(sources.settings.data_folder, reader.rights.institution)
    layouts = await asyncio.to_thread(folder.list)
    return ViewResult("layouts.html", {"layouts": layouts, "zone": ZoneInfo(sources.time_zone)})


async def _reset(sources: PageData, call: HttpRequest, reader: Viewer, _: Form) -> HttpResponse:
    folder = LayoutFolder(sources.settings.data_folder, reader.rights.institution)
    await asyncio.to_thread(folder.reset, call.names["name"])
    return HttpResponse(HTTPStatus.SEE_OTHER, b"", headers={"Location": PATH})
