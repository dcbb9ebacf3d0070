"""Prepare the extra values that a mapping needs to write a settlement instruction."""

from collections.abc import Sequence
from decimal import Decimal
from typing import Any, Final

from adapters.mapping.rules import MappingFile
from adapters.mapping.write import FACE, FEES, PARTIES
from canonical.settlement.breakdown import break_down
from canonical.settlement.instruction import QuantityType, SettlementInstruction
from canonical.settlement.participants import Participant, identify_agent
from canonical.settlement.standing_details import is_same_place
from node.pipeline.clients.standard_instructions import find_reader

_PARTS: Final = ("gross", "commission", "consumption_tax", "accrued")
_ISSUER_CHARACTERS: Final = 4  # ISO 20022 splits a data source scheme into its issuer and the rest


def prepare_values(instruction: SettlementInstruction, mappings: Sequence[MappingFile]) -> dict[str, Any]:
    """Return an instruction's derived values for mappings. Standard messages get amounts that add up."""
    values: dict[str, Any] = {"@echo": {}, PARTIES: _parties(instruction)}
    if instruction.quantity_type is QuantityType.FACE_AMOUNT:
        values[FACE] = str(instruction.quantity)

    def money(amount: Decimal | None) -> dict[str, Any] | None:
        return None if amount is None else {"amount": amount, "currency": instruction.net.currency}

    parts = break_down(instruction)
    if parts is not None:
        values[FEES] = {kind.value: money(amount) for kind, amount in parts.fees.items()}
    if any(find_reader(one.message) for one in mappings):
        values |= {name: money(getattr(parts, name, None)) for name in _PARTS}
        values |= {} if parts else {"fees": ()}
    return values


def _parties(instruction: SettlementInstruction) -> dict[str, str]:
    """Name the counterparty's agent, and put the account under the party that owns it."""
    other, firm = instruction.other, instruction.counterparty
    agent = identify_agent(other, instruction.place)
    if other is None or agent is None:
        return {}
    found: dict[str, str | None]
    if isinstance(agent, Participant):
        issuer, name = agent.scheme[:_ISSUER_CHARACTERS], agent.scheme[_ISSUER_CHARACTERS:]
        found = {"number": agent.number, "scheme": agent.scheme, "issuer": issuer, "scheme_name": name}
    else:
        found = {"bic": agent}
    if other.agent and firm.bic and is_same_place(other.agent, firm.bic):
        found["agent_account"] = other.account
    elif other.account:
        found |= {"client_account": other.account, "client_name": None if firm.bic else firm.lei}
    return {name: value for name, value in found.items() if value}
