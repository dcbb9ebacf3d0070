"""The action buttons on a trade's screen, and their POST handler."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from http import HTTPStatus
from types import MappingProxyType
from urllib.parse import quote

from adapters.links.http.call import Call, Reply, Route
from canonical.contracts.facade import block_values, figures_of, terms_values
from canonical.diagnosis.written import grouped
from node.acts.correcting import Correcting, correcting
from node.acts.offered import offered
from node.acts.offers import Offer
from node.acts.trying import Foreseen, foreseen
from node.clients.reading_rights import Right, Rights
from node.desk.topic import Told
from node.inspection.view import View
from node.overview.today import Words
from node.page.asking import Asking
from node.page.fund_figures import name_of, place_of
from node.page.guard import Form, Guard
from node.page.views import Reader

NAME_CHARACTERS_MAX = 64
_NOTHING: Mapping[str, str] = MappingProxyType({})
_AS_STATED = Correcting()
Line = tuple[str, ...]
_UNSAID = ("", "0")
_NO_FIGURES = ("currency", "gross")


@dataclass(frozen=True, slots=True)
class ActShown:
    """An action's button and its resulting figures: one line per fund, starting with the account.

    whole: the block's resulting values, if they change.
    """

    offer: Offer
    whole: tuple[tuple[Words, str], ...]
    columns: tuple[Words, ...]
    lines: tuple[tuple[str, ...], ...]


@dataclass(frozen=True, slots=True)
class ActsShown:
    """A trade's action buttons and correction form. is_under_way: an action is pending.

    own: the correction form. seen: the ledger position shown. foreseen: the predicted result of the edits.
    falls_short: accepting the counterparty's figures would not resolve the break.
    """

    acts: tuple[ActShown, ...] = ()
    is_under_way: bool = False
    own: Correcting = _AS_STATED
    falls_short: bool = False
    seen: int = 0
    foreseen: Foreseen | None = None

    @property
    def names(self) -> Mapping[str, Words]:
        """The labels of the correction form's figures, by field."""
        return {one.name: name_of(one.name) for fund in self.own.funds for one in fund.figures}


def acts_of(view: View, rights: Rights, trade: str, typed: Mapping[str, str] = _NOTHING) -> ActsShown:
    """Build a user's action panel for a trade. typed: edits to own figures, by field name."""
    found = offered(view, rights, trade)
    if found.standing is None or found.is_under_way:
        return ActsShown(is_under_way=found.is_under_way)
    own = correcting(found.standing, typed)
    follows = foreseen(view, rights.institution, trade, own.offer.said) if own.offer else None
    return ActsShown(
        tuple(map(_shown, found.offers)),
        own=own,
        falls_short=found.falls_short,
        seen=found.standing.position,
        foreseen=follows,
    )


def _shown(offer: Offer) -> ActShown:
    columns, (lines,) = figures_of_offers([offer])
    return ActShown(offer, tuple(whole_of(offer)), columns, lines)


def figures_of_offers(offers: Sequence[Offer]) -> tuple[tuple[Words, ...], list[tuple[Line, ...]]]:
    """Return shared column labels and, for each action, one line of resulting figures per fund."""
    values = [[figures_of(fund).values for fund in offer.funds] for offer in offers]
    names = {name for of in values for one in of for name, value in one.items() if value not in _UNSAID}
    fields = sorted(names.difference(_NO_FIGURES), key=place_of)
    lines = [
        tuple(
            (fund.account.code, *(grouped(one.get(field, "")) for field in fields))
            for fund, one in zip(offer.funds, of, strict=True)
        )
        for offer, of in zip(offers, values, strict=True)
    ]
    return tuple(map(name_of, fields)), lines


def whole_of(offer: Offer) -> Iterator[tuple[Words, str]]:
    """Yield the label and value of the quantity, price and dates that an action adopts, if any."""
    if offer.block is not None and offer.terms is not None:
        told = {**terms_values(offer.terms), **block_values(offer.block)}
        for field in ("quantity", "price", "trade_date", "settlement_date"):
            yield name_of(field), grouped(told[field])


def routes(guard: Guard, asking: Asking | None) -> tuple[Route, ...]:
    """Return the POST route of the action buttons. asking: None if no node is connected."""
    return (guard.act("/trades/{name}/act", Right.ACT, partial(_act, asking)),)


async def _act(asking: Asking | None, call: Call, reader: Reader, form: Form) -> Reply:
    """Take the action, and redirect to the trade with the resulting status."""
    trade, offer = call.names["name"], form.get("offer", "")
    if asking is None:
        told = Told.LATER
    elif max(len(trade), len(offer)) > NAME_CHARACTERS_MAX:
        told = Told.CHANGED  # there is none of such a name
    else:
        told, _ = await asking.ask(reader.person.name, "act", {"trade": trade, "offer": offer})
    place = f"/trades/{quote(trade, safe='')}?told={told}"
    return Reply(HTTPStatus.SEE_OTHER, b"", headers={"Location": place})
