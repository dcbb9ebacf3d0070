"""Prepare the extra values that a mapping needs to write a settlement instruction."""

from collections.abc import Iterator, Sequence
from decimal import Decimal
from typing import Any, Final

from adapters.mapping.rules.rules import MappingFile
from adapters.mapping.writer.fee_kinds import FEES
from adapters.mapping.writer.write import FACE, PARTIES
from canonical.amounts import plain
from canonical.settlement.breakdown import break_down
from canonical.settlement.instruction import QuantityType, SettlementInstruction
from canonical.settlement.participants import Participant, find_scheme, identify_agent
from canonical.settlement.standing_details import is_same_place
from node.consortium.network.guest import GuestParty
from node.consortium.setup.profiles import SettlementProfile
from node.pipeline.writers.firm_names import name_firm
from node.pipeline.writers.standard_instructions import find_reader

_PARTS: Final = ("gross", "commission", "consumption_tax", "accrued")
_EX_COUPON: Final = "@ex_coupon"  # present if the listed accrued interest is negative
_TWO_PLACES: Final = "@two_places"  # present if the two sides settle at linked depositories
_RATE_DIGITS_MAX: Final = {"swift_mt": 14, "iso20022": 11}
_PRICE_DIGITS_MAX: Final = {"swift_mt": 14, "iso20022": 14}
_OFF_EXCHANGE: Final = "@off_exchange"
_NO_EXCHANGE: Final = ("XOFF", "XXXX", "SINT", "BILT")  # these codes stand in the place of a market's
_ISSUER_CHARACTERS: Final = 4  # ISO 20022 splits a data source scheme into its issuer and the rest


def apply_profile(
    instruction: SettlementInstruction, mappings: Sequence[MappingFile], profile: SettlementProfile
) -> SettlementInstruction:
    """Name the counterparty's agent as a standard message does at the place of settlement."""
    other = instruction.other
    if other is None or not any(find_reader(one.message) for one in mappings):
        return instruction
    arranged = profile.arrange_side(other, instruction.place, instruction.counterparty.bic)
    return instruction.model_copy(update={"other": arranged})


def prepare_values(
    instruction: SettlementInstruction, mappings: Sequence[MappingFile], profile: SettlementProfile
) -> dict[str, Any]:
    """Return an instruction's derived values for mappings. Standard messages get amounts that add up."""
    values: dict[str, Any] = {"@echo": {}, PARTIES: _parties(instruction, profile)}
    if instruction.quantity_type is QuantityType.FACE_AMOUNT:
        values[FACE] = str(instruction.quantity)
    if instruction.has_two_places:
        values[_TWO_PLACES] = "true"

    def money(amount: Decimal | None) -> dict[str, Any] | None:
        return None if amount is None else {"amount": amount, "currency": instruction.trade_net.currency}

    parts = break_down(instruction)
    if parts is not None:
        values[FEES] = {kind.value: money(amount) for kind, amount in parts.fees.items()}
    if any(find_reader(one.message) for one in mappings):
        values |= {name: money(getattr(parts, name, None)) for name in _PARTS}
        values |= {} if parts and parts.consumption_tax else {"consumption_tax": None}  # most markets lack it
        values |= {} if parts else {"fees": ()}
        values |= dict.fromkeys(_list_overlong(instruction, mappings))
        # A depository that needs the place of trade needs it as a MIC, and these codes are MICs too.
        if instruction.terms.venue in _NO_EXCHANGE and "venue" not in profile.needs:
            values["terms"] = instruction.terms.model_dump(exclude_none=True, exclude={"venue"})
            values[_OFF_EXCHANGE] = "true"
    if parts is not None and parts.accrued is not None and parts.accrued < 0:
        values[_EX_COUPON] = "true"
    return values


def _list_overlong(instruction: SettlementInstruction, mappings: Sequence[MappingFile]) -> Iterator[str]:
    """Yield the optional figures for which the standard has no room. They are left out, not rounded."""
    figures = []
    if instruction.exchange_rate is not None:
        figures.append(("exchange_rate", instruction.exchange_rate.value, _RATE_DIGITS_MAX))
    if instruction.price is not None and instruction.quantity_type is QuantityType.FACE_AMOUNT:
        figures.append(("price", instruction.price.value * 100, _RATE_DIGITS_MAX))
    elif instruction.price is not None:
        figures.append(("price", instruction.price.value, _PRICE_DIGITS_MAX))
    for name, value, limits in figures:
        digits = sum(map(str.isdigit, plain(value)))
        if any(digits > limits.get(one.format, digits) for one in mappings):
            yield name


def _parties(instruction: SettlementInstruction, profile: SettlementProfile) -> dict[str, str]:
    """Name the counterparty's agent, and put the account under the party that owns it."""
    other, firm = instruction.other, instruction.counterparty
    agent = identify_agent(other, instruction.place)
    if other is None or agent is None:
        return {}
    found: dict[str, str | None]
    if isinstance(agent, Participant):
        if profile.participant_scheme and agent.scheme == find_scheme(instruction.place):
            agent = agent._replace(scheme=profile.participant_scheme)
        issuer, name = agent.scheme[:_ISSUER_CHARACTERS], agent.scheme[_ISSUER_CHARACTERS:]
        found = {"number": agent.number, "scheme": agent.scheme, "issuer": issuer, "scheme_name": name}
    else:
        found = {"bic": agent}
    if other.agent and firm.bic and is_same_place(other.agent, firm.bic):
        found["agent_account"] = other.account
    elif other.account or isinstance(firm, GuestParty):
        found |= {"client_account": other.account, "client_name": None if firm.bic else name_firm(firm)}
    return {name: value for name, value in found.items() if value}
