"""The actions that a user may take on a trade now, and those already taken."""

from typing import NamedTuple

from node.acts.offers import Offer, Standing, offers
from node.acts.reading import standing_of
from node.acts.trying import Foreseen, foreseen
from node.clients.reading_rights import Right, Rights
from node.clients.staff import staff_name
from node.inspection.view import View
from node.setup.page_settings import Act
from node.store import raw_table

_ANSWERING = (Act.CONSENT, Act.CANCEL, Act.REFUSE)


class Acted(NamedTuple):
    """An action taken on a trade. position: the ledger position that the user saw. offer: its name.

    asked: the key by which a repeated request is recognised.
    """

    position: int
    offer: str
    asked: str
    is_refused: bool


class Offered(NamedTuple):
    """The actions open to a user on a trade. is_under_way: an earlier action is still pending.

    standing: the trade's state; None if the user is no party. falls_short: accepting the counterparty's
    figures would not resolve the break, so it is not offered.
    """

    offers: tuple[Offer, ...] = ()
    standing: Standing | None = None
    is_under_way: bool = False
    falls_short: bool = False


def may_act(rights: Rights) -> bool:
    """Return whether these rights allow acting for a party to a trade. Third parties may not."""
    return Right.ACT in rights.allowed and rights.hears is None


def acted(view: View, institution: str, trade: str) -> list[Acted]:
    """List the actions that an institution's users have taken on a trade."""
    begin = f"page:{trade}:"
    rows = raw_table.rejections_by_origin(view.connection, staff_name(institution), begin, f"page:{trade};")
    told = ((origin.removeprefix(begin).split(":"), is_refused) for origin, is_refused in rows)
    return [Acted(int(words[0]), words[1], words[3], bool(is_refused)) for words, is_refused in told]


def offered(view: View, rights: Rights, trade: str) -> Offered:
    """Return the actions that a user may take on a trade; none while an earlier one is pending."""
    if not may_act(rights) or not speaks_here(view, rights.institution):
        return Offered()
    standing = standing_of(view, rights.institution, trade)
    if standing is None:
        return Offered()
    done = acted(view, rights.institution, trade)
    if any(one.position == standing.position and not one.is_refused for one in done):
        return Offered(standing=standing, is_under_way=True)
    every = offers(standing)
    found = tuple(one for one in every if one.act in _ANSWERING or _ends(view, standing, one, rights))
    return Offered(found, standing, falls_short=every != found)


def _ends(view: View, standing: Standing, offer: Offer, rights: Rights) -> bool:
    return foreseen(view, rights.institution, standing.trade, offer.said) in (Foreseen.AGREES, Foreseen.FITS)


def speaks_here(view: View, institution: str) -> bool:
    """Return whether this SP submits messages for an institution now. A shadow node submits none."""
    return not view.network.shadow and institution in view.register.now.served_by(view.settings.sp)
