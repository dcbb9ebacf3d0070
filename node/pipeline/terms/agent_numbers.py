"""Give a settlement agent that is named by its number the same form, whichever format has stated it."""

from dataclasses import replace

from adapters.mapping.standards.settlement_parties import PARTY_CODE
from canonical.message import Message, Role
from canonical.settlement.annotations import list_settlements, with_settlements
from canonical.settlement.participants import Participant, format_participant, is_same_participant
from canonical.trade import Settlement, SettlementSide


def number_agents(message: Message) -> Message:
    """Move an agent named as "SCHEME/number" to `participant`, where the standards' readers put it."""
    return with_settlements(message, [one and _number_agents(one) for one in list_settlements(message)])


def _number_agents(details: Settlement) -> Settlement:
    for role in Role:
        side: SettlementSide | None = getattr(details, role.value)
        if side is None or not (code := PARTY_CODE.fullmatch(side.agent or "")):
            continue
        number = format_participant(Participant(code[1], code[2]), details.place)
        if is_same_participant(code[0], side.participant or number, details.place):
            chain = side.chain and (replace(side.chain[0], party=None), *side.chain[1:])
            side = side.model_copy(update={"agent": None, "participant": number, "chain": chain})
            details = details.model_copy(update={role.value: side})
    return details
