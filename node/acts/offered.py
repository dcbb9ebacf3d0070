"""What a person can do about a trade now, and what has been done already."""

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
    """An act that was taken. position: of the trade that the person had seen. offer: its name.

    asked: by which the page knows that it is asked for again.
    """

    position: int
    offer: str
    asked: str
    is_refused: bool


class Offered(NamedTuple):
    """The acts that are possible. is_under_way: one is on its way to the ledger.

    standing: how the trade stands; None where the person has no part in it. falls_short: the other side's
    figures would not end it, so that they are not offered.
    """

    offers: tuple[Offer, ...] = ()
    standing: Standing | None = None
    is_under_way: bool = False
    falls_short: bool = False


def may_act(rights: Rights) -> bool:
    """Whether a person speaks for one of a trade's sides."""
    return Right.ACT in rights.allowed and rights.hears is None


def acted(view: View, institution: str, trade: str) -> list[Acted]:
    """What the staff of an institution has done about a trade."""
    begin = f"page:{trade}:"
    rows = raw_table.rejections_by_origin(view.connection, staff_name(institution), begin, f"page:{trade};")
    told = ((origin.removeprefix(begin).split(":"), is_refused) for origin, is_refused in rows)
    return [Acted(int(words[0]), words[1], words[3], bool(is_refused)) for words, is_refused in told]


def offered(view: View, rights: Rights, trade: str) -> Offered:
    """What a person may do about a trade; nothing while an act is under way that changes it."""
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
    """Whether nothing differs any more after an act."""
    return foreseen(view, rights.institution, standing.trade, offer.said) in (Foreseen.AGREES, Foreseen.FITS)


def speaks_here(view: View, institution: str) -> bool:
    """Whether this SP carries an institution's messages now; a shadow carries none."""
    return not view.network.shadow and institution in view.register.now.served_by(view.settings.sp)
