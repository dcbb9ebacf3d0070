"""The form in which users correct their side's figures, validated while typing and on submission.

The input is shown again after any failure, so that nothing has to be typed twice.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from http import HTTPStatus
from urllib.parse import quote

from adapters.links.http.call import Call, Reply, Route, refused
from node.clients.reading_rights import Right
from node.desk.topic import Told
from node.inspection.view import View as Store
from node.page.acts_view import acts_of
from node.page.asking import Asking
from node.page.guard import TOKEN, Form, Guard
from node.page.sources import Sources
from node.page.trade_view import TradePage, page_shown, trade_page
from node.page.views import Reader, Shown
from node.trade_index.index import TradeIndex

FORM_BYTES_MAX = 256 * 1024
SEEN, SEEN_DIGITS_MAX = "seen", 18

Framed = Callable[[Shown, Call, Reader], Reply]


def routes(guard: Guard, asking: Asking | None, sources: Sources, framed: Framed) -> tuple[Route, ...]:
    """Return the POST routes that validate and submit the correction form."""
    view = _Correcting(asking, sources, framed)
    act = partial(guard.act, right=Right.ACT, bytes_max=FORM_BYTES_MAX)
    return (
        act("/trades/{name}", handler=view.send),
        act("/trades/{name}/check", handler=view.check),
    )


@dataclass(frozen=True, slots=True)
class _Correcting:
    asking: Asking | None
    sources: Sources
    framed: Framed

    async def send(self, call: Call, reader: Reader, form: Form) -> Reply:
        """Send the correction, and show the trade again, with the edits unless they were sent."""
        found = await self._typed(call, reader, form)
        own, told = found.acts.own, Told.LATER.value
        if own.is_wrong:
            told = "wrong"
        elif own.offer is None and found.acts.seen == _seen(form):
            told = "same"
        elif self.asking is not None:
            what = {"trade": found.trade.trade, "seen": _seen(form), "figures": _figures(form)}
            answer = await self.asking.ask(reader.person.name, "correct", what)
            told = "too_large" if answer.more.get("too_large") else answer.told
        if told == Told.DONE:
            place = f"/trades/{quote(found.trade.trade, safe='')}?told={told}"
            return Reply(HTTPStatus.SEE_OTHER, b"", headers={"Location": place})
        return self.framed(page_shown(found, acted=told, is_typed=True), call, reader)

    async def check(self, call: Call, reader: Reader, form: Form) -> Reply:
        """Render the form with its errors and the predicted result."""
        found = await self._typed(call, reader, form)
        return self.framed(Shown("correct.html", {"page": found, "is_typed": True}), call, reader)

    async def _typed(self, call: Call, reader: Reader, form: Form) -> TradePage:
        """The trade, with what was typed over its figures."""
        name, at, typed = call.names["name"], self.sources.now(), _figures(form)

        def question(store: Store, index: TradeIndex) -> TradePage | None:
            del index
            page = trade_page(store, reader.rights, name, at)
            return page and replace(page, acts=acts_of(store, reader.rights, page.trade.trade, typed))

        found = await self.sources.ask(question)
        if found is None:
            raise refused(404, "there is no such trade among those that you may see")
        return found


def _figures(form: Form) -> dict[str, str]:
    return {name: text for name, text in form.items() if name not in (TOKEN, SEEN)}


def _seen(form: Form) -> int:
    """Return the ledger position that the user saw; -1 for a malformed form."""
    text = form.get(SEEN, "")
    return int(text) if text.isascii() and text.isdigit() and len(text) <= SEEN_DIGITS_MAX else -1
