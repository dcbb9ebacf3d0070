"""Holds an instruction that lacks a detail which its depository needs, by the custodian's profile.

The stamp status is not checked here but in the written message (`InstructionWriter`), as several sources may
supply it. A custodian's own layout is not checked at all: that custodian composes the market's instruction.

With the participant form `account`, the agent's `agent_account` also serves as its number. So does the
safekeeping account of a firm that is its own agent.
"""

from collections.abc import Iterator, Sequence
from typing import Final

from adapters.mapping.rules.rules import MappingFile
from canonical.message import Role
from canonical.release.finding import Finding, Supplier, build_finding
from canonical.settlement.instruction import SettlementInstruction
from node.consortium.setup.profiles import find_profile
from node.pipeline.clients.client import Client
from node.pipeline.settlement.details.ssi_enrichment import is_with_guest
from node.pipeline.writers.standard_instructions import find_reader

_VENUE_FIELDS: Final = ("TRADDET/94TRAD/text", "TradDtls/PlcOfTrad/MktTpAndId/Id/")


def check_needs(instruction: SettlementInstruction, custodians: Sequence[Client]) -> Iterator[Finding]:
    """Yield a finding for each need of a custodian's profile that a new instruction does not meet."""
    other, place = instruction.other, instruction.place
    counterparty = Role.INVESTOR if instruction.role is Role.BROKER else Role.BROKER
    for custodian in custodians:
        mappings = [one for one in custodian.instructions if find_reader(one.message)]
        if not mappings:
            continue
        profile = find_profile(custodian.settings.profiles, place)

        for need in profile.list_unmet_needs(other, place, instruction.counterparty.bic) if other else ():
            # A guest's details come only from the SSI that its sponsor keeps.
            if is_with_guest(instruction):
                yield _build_finding(
                    instruction, custodian, f"guest_{need}", Supplier(instruction.role.value)
                )
            else:
                yield _build_finding(instruction, custodian, need, Supplier(counterparty.value))

        # A listing is no place of trade, so nothing is assumed. Either firm may state it.
        if "venue" in profile.needs and not instruction.terms.venue and not any(map(_sets_venue, mappings)):
            yield _build_finding(instruction, custodian, "venue", Supplier.BOTH)


def _sets_venue(mapping: MappingFile) -> bool:
    """Return whether a custodian's mapping has a place of trade of its own, as a constant."""
    return any(one.at.startswith(_VENUE_FIELDS) for one in mapping.constant)


def _build_finding(
    instruction: SettlementInstruction, custodian: Client, need: str, supplier: Supplier
) -> Finding:
    """Build a finding whose texts `need` selects. Release 0.7.0 shows it as a field that does not fit."""
    return build_finding(
        "no_ssi",
        supplier,
        text="format",
        field=need,
        client=custodian.name,
        need=need,
        place=instruction.place or "",
        firm=supplier.value,
    )
