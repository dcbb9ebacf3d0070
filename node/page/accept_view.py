"""The bulk-accept screen: all trades with one kind of break, accepted with one click.

Each trade is accepted only as the user sees it here, so this screen does not refresh itself.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import date
from functools import partial
from http import HTTPStatus
from typing import Final
from urllib.parse import urlencode

from adapters.links.http.call import Call, Reply, Route, asked_in
from node.acts.offered import offered
from node.acts.offers import Offer
from node.base.printed import PrintedModel
from node.clients.reading_rights import Right, Rights
from node.desk.topic import Answer, Told
from node.inspection.view import View as Store
from node.overview.telling import today
from node.overview.today import OpenCause, OpenRow, Words
from node.page.acts_view import figures_of_offers, whole_of
from node.page.asking import Asking
from node.page.guard import Form, Guard
from node.page.sources import Sources
from node.page.views import Reader, Shown, View
from node.setup.page_settings import Act
from node.trade_index.index import TradeIndex

PATH: Final = "/accept"
TRADES_MAX: Final = 500
CHANGED_MAX: Final = 20  # that are named afterwards
FORM_BYTES_MAX: Final = 128 * 1024
_ACCEPTING: Final = (Act.ACCEPT, Act.AFFIRM, Act.CONFIRM)


class Asked(PrintedModel):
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
class Acceptable:
    """A trade on the bulk-accept screen, with its action and resulting figures as in ActShown."""

    row: OpenRow
    offer: Offer
    whole: tuple[tuple[Words, str], ...]
    lines: tuple[tuple[str, ...], ...]


@dataclass(frozen=True, slots=True)
class AcceptPage:
    """The bulk-accept screen's data. cause: the kind of break; None if none is open any more.

    left: trades that need individual attention. more: the number of further trades not shown.
    """

    cause: OpenCause | None
    columns: tuple[Words, ...]
    trades: tuple[Acceptable, ...]
    left: tuple[OpenRow, ...]
    more: int = 0

    @property
    def offers(self) -> str:
        """The form value that names each trade and its action."""
        return "_".join(f"{one.row.trade}.{one.offer.name}" for one in self.trades)


def link(cause: str, day: date) -> str:
    """Return the URL of the bulk-accept screen for one kind of break and one day."""
    return f"{PATH}?{urlencode({'cause': cause, 'day': day})}"


def views(sources: Sources) -> tuple[View, ...]:
    """Return the view of the bulk-accept screen."""
    return (View(PATH, Right.ACT, partial(_accept, sources)),)


def routes(guard: Guard, asking: Asking | None) -> tuple[Route, ...]:
    """Return the POST route of the bulk-accept button."""
    return (guard.act(PATH, Right.ACT, partial(_act, asking), FORM_BYTES_MAX),)


async def _accept(sources: Sources, call: Call, reader: Reader) -> Shown:
    asked, at = asked_in(call, Asked), sources.now()

    def question(store: Store, index: TradeIndex) -> AcceptPage:
        found = today(store, index, reader.rights.institution, asked.day, at, rows_max=TRADES_MAX * 4)
        cause = next((one for one in found.causes if one.key == asked.cause), None)
        return _page(store, reader.rights, cause)

    changed = tuple(filter(None, asked.changed.split(",")))[:CHANGED_MAX]
    told = asked.told if asked.told in set(Told) else ""
    values = {"page": await sources.ask(question), "asked": asked, "changed": changed, "told_of": told}
    return Shown("accept.html", values)


def _page(store: Store, rights: Rights, cause: OpenCause | None) -> AcceptPage:
    found, left = list[tuple[OpenRow, Offer]](), list[OpenRow]()
    rows = {row.trade: row for row in reversed(cause.rows)} if cause is not None else {}
    looked_at = 0
    for row in reversed(rows.values()):
        if len(found) + len(left) == TRADES_MAX:
            break
        looked_at += 1
        now = offered(store, rights, row.trade)
        if now.is_under_way:  # as all are that were accepted a moment ago
            continue
        offer = next((one for one in now.offers if one.act in _ACCEPTING), None)
        if offer is None:
            left.append(row)
        else:
            found.append((row, offer))
    columns, lines = figures_of_offers([offer for _, offer in found])
    trades = (
        Acceptable(row, offer, tuple(whole_of(offer)), of)
        for (row, offer), of in zip(found, lines, strict=True)
    )
    more = (cause.count if cause is not None and cause.more else len(rows)) - looked_at
    return AcceptPage(cause, columns, tuple(trades), tuple(left), more)


async def _act(asking: Asking | None, call: Call, reader: Reader, form: Form) -> Reply:
    """Accept the trades, and redirect to those that remain."""
    del call
    told, more = Answer(Told.LATER)
    if asking is not None:
        told, more = await asking.ask(reader.person.name, "act on many", {"acts": dict(_chosen(form))})
    values = {
        "cause": form.get("cause", ""),
        "day": form.get("day", ""),
        "told": told,
        "done": more.get("done", 0),
        "waiting": more.get("waiting", 0),
        "changed": ",".join(more.get("changed", ())[:CHANGED_MAX]),
    }
    place = f"{PATH}?{urlencode({name: value for name, value in values.items() if value})}"
    return Reply(HTTPStatus.SEE_OTHER, b"", headers={"Location": place})


def _chosen(form: Form) -> Iterator[tuple[str, str]]:
    """The trades with the offers that the reader has seen."""
    for one in filter(None, form.get("offers", "").split("_")[:TRADES_MAX]):
        trade, _, offer = one.partition(".")
        yield trade, offer
