"""Turn a chosen trade action into inbound messages, an audit record and, if needed, a proposal."""

from typing import NamedTuple

from adapters.link import Arrival
from node.acts.approval import said_in
from node.acts.offers import Offer
from node.casework.deed import Deed, Did
from node.clients.staff import staff_name, written
from node.clients.staff_acts import origin_of
from node.desk.doing import deed_of
from node.desk.gate import Dispatch
from node.people.person import Person


class Chosen(NamedTuple):
    """An action that a user has chosen and may take. position: the ledger position that they saw.

    asked, time: see node.clients.staff_acts.
    """

    trade: str
    offer: Offer
    position: int
    asked: str
    time: int = 0


def build_dispatch(person: Person, one: Chosen) -> Dispatch:
    """Prepare an action for the gate."""
    arrivals = build_arrivals(person.rights.institution, person.name, one)
    about = {"trade": one.trade, "position": one.position, "offer": one.offer.name}
    record = deed_of(person, Did.ACTED, id=arrivals[0].origin, act=one.offer.act.value, **about)

    def propose() -> Deed:
        name = f"propose:{one.trade}:{one.position}:{one.offer.name}"
        return record.model_copy(update={"did": Did.PROPOSED, "id": name, "messages": said_in(one.offer)})

    return Dispatch(arrivals, record, propose)


def build_arrivals(institution: str, person: str, one: Chosen) -> tuple[Arrival, ...]:
    """Write an action's messages as a client's arrive. The node stores the same origin once."""
    offer = one.offer
    return tuple(
        Arrival(
            staff_name(institution),
            origin_of(one.trade, one.position, offer.name, one.time + part, one.asked, offer.act, person),
            written(together),
        )
        for part, together in enumerate(offer.said)
    )
