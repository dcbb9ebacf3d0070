"""A minimal placeholder network, for reading a client's messages when no real network is available."""

from datetime import date

from canonical.calendar import Calendar
from canonical.message import Role
from canonical.rules import Rules
from node.consortium.network.network_file import Institution, Member, Network, Relationship

_EVERY_WEEKDAY = Calendar(name=Rules().settlement.calendar, first=date(1970, 1, 1), last=date(2099, 12, 31))


def build_placeholder_network(broker: str, investor: str) -> Network:
    """Build a network of one broker and one investor (LEIs), with default rules and no holidays."""
    roles = {broker: Role.BROKER, investor: Role.INVESTOR}
    return Network(
        name="trial",
        replicas=1,
        members=(Member(sp="sp1", signing_key=""),),
        institutions=tuple(
            Institution(lei=lei, name=role.value, role=role, identity_key="") for lei, role in roles.items()
        ),
        relationships=(Relationship(broker=broker, investor=investor),),
        calendars=(_EVERY_WEEKDAY,),
    )
