"""Saved layouts: a firm sees how its uploads are read, and resets a layout."""

import asyncio
from functools import partial
from http import HTTPStatus
from typing import Final
from zoneinfo import ZoneInfo

from adapters.links.http.call import Call, Reply, Route
from node.clients.reading_rights import Right
from node.page.guard import Form, Guard
from node.page.sources import Sources
from node.page.views import Reader, Shown, View
from node.sheets.saved_layouts import LayoutFolder

PATH: Final = "/layouts"


def views(sources: Sources) -> tuple[View, ...]:
    """Return the view that lists the firm's layouts."""
    return (View(PATH, Right.ACT, partial(_list, sources)),)


def routes(guard: Guard, sources: Sources) -> tuple[Route, ...]:
    """Return the route of the Reset button."""
    return (guard.act(f"{PATH}/{{name}}/reset", Right.ACT, partial(_reset, sources)),)


async def _list(sources: Sources, _: Call, reader: Reader) -> Shown:
    folder = LayoutFolder(sources.settings.data_folder, reader.rights.institution)
    layouts = await asyncio.to_thread(folder.list)
    return Shown("layouts.html", {"layouts": layouts, "zone": ZoneInfo(sources.time_zone)})


async def _reset(sources: Sources, call: Call, reader: Reader, _: Form) -> Reply:
    folder = LayoutFolder(sources.settings.data_folder, reader.rights.institution)
    await asyncio.to_thread(folder.reset, call.names["name"])
    return Reply(HTTPStatus.SEE_OTHER, b"", headers={"Location": PATH})
