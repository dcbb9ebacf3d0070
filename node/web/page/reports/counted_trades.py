"""The search condition `counted`: the trades behind a cure on Today, or behind a figure of Reports.

Its value is "cure:" and the offer's key, or "report:" and the query of the figure's address. The trades come
from the code that makes the count, so the two cannot differ.
"""

from typing import Final, NamedTuple
from urllib.parse import parse_qsl

from node.pipeline.clients.permissions import Permission
from node.web.page.queue.queue_table import load_queue
from node.web.page.reports.reports_view import show_figure
from node.web.page.shell.renderer import in_language
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import Viewer

COUNTED: Final = "counted"


class CountedTrades(NamedTuple):
    """The trades of a count, and what it counts. fault: the code of a text, if they cannot be found."""

    ids: frozenset[str] = frozenset()
    title: str = ""
    fault: str = ""


_GONE: Final = CountedTrades(fault="counted_gone")


async def find_counted(sources: PageData, reader: Viewer, name: str) -> CountedTrades:
    """Find the trades of a count. Only a user who may see all the firm's trades has counts."""
    kind, _, key = name.partition(":")
    if Permission.INSTITUTION not in reader.rights.allowed or reader.rights.copy_scope is not None:
        return _GONE
    if kind == "cure":
        offers = (one for one in (await load_queue(sources, reader)).cures if one.key == key)
        offer = next(offers, None)
        return CountedTrades(offer.trades, in_language(offer.title, reader.language)) if offer else _GONE
    if kind == "report":
        shown = (await show_figure(sources, reader, dict(parse_qsl(key)))).values
        if "ids" in shown:
            return CountedTrades(shown["ids"], shown["title"])
        return _GONE if shown["wrong"] else CountedTrades(fault="counted_later")
    return _GONE
