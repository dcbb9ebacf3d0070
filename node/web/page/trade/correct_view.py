"""The form in which users correct their side's figures, validated while typing and on submission.

The input is shown again after any failure, so that nothing has to be typed twice.
"""

import hashlib
from dataclasses import dataclass, replace
from functools import partial

from adapters.links.http.call import HttpRequest, HttpResponse, Route, http_error
from node.pipeline.clients.permissions import Permission
from node.pipeline.trade_view.dry_run import PredictedResult
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.web.page.shell.access import TOKEN, Form, PageAccess
from node.web.page.shell.day_fields import to_iso_day
from node.web.page.shell.node_client import ActionClient
from node.web.page.shell.previews import add_previews, fetch_previews
from node.web.page.shell.sources import PageData
from node.web.page.shell.views import Framed, Viewer, ViewResult
from node.web.page.trade.actions_view import BACK, build_action_panel, read_back, redirect_to_trade
from node.web.page.trade.trade_view import TradeScreen, build_trade_page, show_trade_page
from node.workflow.action_handlers.protocol import PREVIEWED, ActionStatus
from node.workflow.trade_actions.amendments import DATE_FIELD

FORM_BYTES_MAX = 256 * 1024
SEEN, SEEN_DIGITS_MAX = "seen", 18


def routes(guard: PageAccess, asking: ActionClient, sources: PageData, framed: Framed) -> tuple[Route, ...]:
    """Return the POST routes that validate and submit the correction form."""
    view = _Correcting(asking, sources, framed)
    act = partial(guard.act, right=Permission.ACT, bytes_max=FORM_BYTES_MAX)
    return (
        act("/trades/{name}", handler=view.send),
        act("/trades/{name}/check", handler=view.check),
    )


@dataclass(frozen=True, slots=True)
class _Correcting:
    asking: ActionClient
    sources: PageData
    framed: Framed

    async def send(self, call: HttpRequest, reader: Viewer, form: Form) -> HttpResponse:
        """Send the correction, and show the trade again, with the edits unless they were sent."""
        found = await self._typed(call, reader, form)
        own = found.acts.own
        what = {"trade": found.trade.trade, "seen": _seen(form), "figures": _figures(form)}
        previews = await fetch_previews(
            self.asking, reader, {"": ("correct", what)} if own.is_amendment else {}
        )
        if own.is_wrong:
            fault = "wrong"
        elif own.is_too_long or any(
            one and one.predicted is PredictedResult.REFUSED for one in previews.values()
        ):
            fault = "not_amendable"
        elif own.offer is None and found.acts.seen == _seen(form):
            fault = "same"
        else:
            what[PREVIEWED] = form.get(_name_preview_field(form), "")
            answer = await self.asking.ask(reader.person.name, "correct", what)
            fault = "too_large" if answer.more.get("too_large") else answer.status
        if fault == ActionStatus.DONE:
            return redirect_to_trade(found.trade.trade, form, told=fault)
        return await self._show(show_trade_page(found, acted=fault), call, reader, form)

    async def check(self, call: HttpRequest, reader: Viewer, form: Form) -> HttpResponse:
        """Render the form with its errors and the predicted result."""
        found = await self._typed(call, reader, form)
        return await self._show(ViewResult("correct.html", {"page": found}), call, reader, form)

    async def _show(self, view: ViewResult, call: HttpRequest, reader: Viewer, form: Form) -> HttpResponse:
        """Render a view with the typed figures and their preview."""
        page: TradeScreen = view.values["page"]
        what = {"trade": page.trade.trade, "seen": page.acts.seen, "figures": _figures(form)}
        typed = {"is_typed": True, "back": read_back(form), "preview_field": _name_preview_field(form)}
        previews = {**view.previews, "typed": ("correct", what)} if page.acts.own.offer else view.previews
        view = replace(view, values={**view.values, **typed}, previews=previews)
        return self.framed(await add_previews(self.asking, reader, view), call, reader)

    async def _typed(self, call: HttpRequest, reader: Viewer, form: Form) -> TradeScreen:
        """Build the trade's screen with the figures that the user typed."""
        name, at, typed = call.names["name"], self.sources.now(), _figures(form)

        def question(store: StoreReader, index: TradeIndex) -> TradeScreen | None:
            del index
            page = build_trade_page(store, reader.rights, name, at)
            return page and replace(
                page, acts=build_action_panel(store, reader.rights, page.trade.trade, typed)
            )

        found = await self.sources.ask(question, reader.language)
        if found is None:
            raise http_error(
                404, "this trade does not exist, or you have no access to it: check the reference"
            )
        return found


def _figures(form: Form) -> dict[str, str]:
    return {
        name: to_iso_day(text) if name == DATE_FIELD else text
        for name, text in form.items()
        if name not in (TOKEN, SEEN, BACK) and not name.startswith(PREVIEWED)
    }


def _name_preview_field(form: Form) -> str:
    """Name a preview's field after the typed figures: a user may send others before theirs is shown."""
    figures = sorted((name, text.replace(",", "")) for name, text in _figures(form).items())
    return f"{PREVIEWED}-{hashlib.sha256(repr(figures).encode()).hexdigest()[:8]}"


def _seen(form: Form) -> int:
    """Return the ledger position that the user saw; -1 for a malformed form."""
    text = form.get(SEEN, "")
    return int(text) if text.isascii() and text.isdigit() and len(text) <= SEEN_DIGITS_MAX else -1
