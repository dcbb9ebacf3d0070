"""The bulk-accept screen: all trades with one kind of break, accepted with one click.

Each trade is accepted only as the user sees it here, so this screen does not refresh itself.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import date
from functools import partial
from typing import Final
from urllib.parse import urlencode

from adapters.links.http.call import HttpRequest, HttpResponse, Route, parse_query, see_other
from node.consortium.setup.page_settings import Act
from node.core.base.output_model import OutputModel
from node.pipeline.clients.permissions import AccessRights, Permission
from node.reporting.breaks.day_summary import summarize_day
from node.reporting.breaks.models import OpenCause, OpenRow, Words
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.web.action_handlers.protocol import ActionResponse, ActionStatus
from node.web.page.access import Form, PageAccess
from node.web.page.actions_view import list_block_values, tabulate_actions
from node.web.page.change_tables import ChangeTable, tabulate_changes
from node.web.page.node_client import ActionClient
from node.web.page.sources import PageData
from node.web.page.views import PageView, Viewer, ViewResult
from node.web.trade_actions.available_actions import find_available_actions
from node.web.trade_actions.offers import TradeAction
from node.web.trade_actions.preview import list_changes

PATH: Final = "/accept"
TRADES_MAX: Final = 500
CHANGED_MAX: Final = 20  # changed trades listed in the result
FORM_BYTES_MAX: Final = 128 * 1024
_ACCEPTING: Final = (Act.ACCEPT, Act.AFFIRM, Act.CONFIRM)


class AcceptQuery(OutputModel):
    """The bulk-accept screen's URL parameters.

    done, waiting, changed: the result of the last click; changed has comma-separated trade ids.
    """

    cause: str = ""
    day: date | None = None
    told: str = ""
    done: int = 0
    waiting: int = 0
    changed: str = ""


@dataclass(frozen=True, slots=True)
class AcceptableTrade:
    """A trade on the bulk-accept screen, with its action and resulting figures as in ActionButton."""

    row: OpenRow
    offer: TradeAction
    whole: tuple[tuple[Words, str], ...]
    lines: tuple[tuple[str, ...], ...]
    changes: tuple[ChangeTable, ...]


@dataclass(frozen=True, slots=True)
class AcceptPage:
    """The bulk-accept screen's data. cause: the kind of break; None if none is open any more.

    left: trades that need individual attention. more: the number of further trades not shown.
    """

    cause: OpenCause | None
    columns: tuple[Words, ...]
    trades: tuple[AcceptableTrade, ...]
    left: tuple[OpenRow, ...]
    more: int = 0

    @property
    def offers(self) -> str:
        """The form value that names each trade and its action."""
        return "_".join(f"{one.row.trade}.{one.offer.name}" for one in self.trades)


def views(sources: PageData) -> tuple[PageView, ...]:
    """Return the view of the bulk-accept screen."""
    return (PageView(PATH, Permission.ACT, partial(_accept, sources)),)


def routes(guard: PageAccess, asking: ActionClient | None) -> tuple[Route, ...]:
    """Return the POST route of the bulk-accept button."""
    return (guard.act(PATH, Permission.ACT, partial(_act, asking), FORM_BYTES_MAX),)


async def _accept(sources: PageData, call: HttpRequest, reader: Viewer) -> ViewResult:
    asked, at = parse_query(call, AcceptQuery), sources.now()

    def question(store: StoreReader, index: TradeIndex) -> AcceptPage:
        found = summarize_day(store, index, reader.rights.institution, asked.day, at, rows_max=TRADES_MAX * 4)
        cause = next((one for one in found.causes if one.key == asked.cause), None)
        return _page(store, reader.rights, cause)

    changed = tuple(filter(None, asked.changed.split(",")))[:CHANGED_MAX]
    told = asked.told if asked.told in set(ActionStatus) else ""
    values = {
        "page": await sources.ask(question, reader.language),
        "asked": asked,
        "changed": changed,
        "told_of": told,
    }
    return ViewResult("accept.html", values)


def _page(store: StoreReader, rights: AccessRights, cause: OpenCause | None) -> AcceptPage:
    found, left = list[tuple[OpenRow, TradeAction, tuple[ChangeTable, ...]]](), list[OpenRow]()
    rows = {row.trade: row for row in reversed(cause.rows)} if cause is not None else {}
    looked_at = 0
    for row in reversed(rows.values()):
        if len(found) + len(left) == TRADES_MAX:
            break
        looked_at += 1
        now = find_available_actions(store, rights, row.trade)
        if now.is_under_way or now.standing is None or now.standing.is_agreed:  # it was just accepted
            continue
        offer = next((one for one in now.offers if one.act in _ACCEPTING), None)
        if offer is None:
            left.append(row)
        else:
            changes = tabulate_changes(list_changes(now.standing, offer), is_bond=offer.is_bond)
            found.append((row, offer, changes))
    columns, lines = tabulate_actions([offer for _, offer, _ in found])
    trades = (
        AcceptableTrade(row, offer, tuple(list_block_values(offer)), of, changes)
        for (row, offer, changes), of in zip(found, lines, strict=True)
    )
    more = (cause.count if cause is not None and cause.more else len(rows)) - looked_at
    return AcceptPage(cause, columns, tuple(trades), tuple(left), more)


async def _act(asking: ActionClient | None, call: HttpRequest, reader: Viewer, form: Form) -> HttpResponse:
    """Accept the trades, and redirect to those that remain."""
    del call
    told, more = ActionResponse(ActionStatus.LATER)
    if asking is not None:
        told, more = await asking.ask(reader.person.name, "act on many", {"acts": dict(_chosen(form))})
    values = {
        "cause": form.get("cause", ""),
        "day": form.get("day", ""),
        "told": told,
        "done": len(more.get("sent", ())),
        "waiting": len(more.get("proposed", ())),
        "changed": ",".join(more.get("changed", ())[:CHANGED_MAX]),
    }
    place = f"{PATH}?{urlencode({name: value for name, value in values.items() if value})}"
    return see_other(place)


def _chosen(form: Form) -> Iterator[tuple[str, str]]:
    """Yield the (trade, action) pairs that the user saw in the form."""
    for one in filter(None, form.get("offers", "").split("_")[:TRADES_MAX]):
        trade, _, offer = one.partition(".")
        yield trade, offer
