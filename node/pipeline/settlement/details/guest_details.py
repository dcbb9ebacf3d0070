"""Compare a sponsor's instruction, and its trade's messages, with the SSI that it has approved for a guest.

The instruction takes the guest's payment details only from that SSI (`enrich_instruction`).

A message must not redirect a delivery, because no second person has checked it. For example, a guest's file
names another account than its approved SSI, and the instruction is held.
"""

import sqlite3
from collections.abc import Iterator
from typing import Final

from canonical.depositories import are_linked, is_same_depository
from canonical.message import Role
from canonical.release.finding import Finding, Supplier, build_finding
from canonical.settlement.agreed import AgreedFund
from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.standing_details import StandingDetail
from canonical.trade import Settlement
from node.pipeline.settlement.details.ssi_enrichment import find_guest_ssi, is_with_guest, list_deviations

_CODE: Final = "no_ssi"  # the nearest one that release 0.5.0 knows
_BY_SPONSOR: Final = ("author", "sponsor")


def check_guest_details(
    connection: sqlite3.Connection, fund: AgreedFund | None, instruction: SettlementInstruction
) -> Iterator[Finding]:
    """Yield one finding if an instruction with a guest, or a message of its trade, departs from its SSI.

    fund: the agreed fund, with both sides' stated details; None to check the instruction alone.
    """
    # Any other counterparty keeps its own SSIs, which only its providers can read and check.
    if not is_with_guest(instruction):
        return
    sponsor = Supplier(instruction.role.value)
    ssi = find_guest_ssi(connection, instruction)
    # Money goes only to details that the sponsor has approved for the guest, even if both messages agree on
    # others. So the instruction needs an SSI with an agent or account, and must have exactly its details.
    if ssi is None or ssi.own is None or ssi.own != instruction.other:
        yield build_finding(_CODE, sponsor, text="guest_ssi")
        return

    by_sponsor = _list_other_values(fund, instruction, ssi, of_guest=False)
    by_guest = _list_other_values(fund, instruction, ssi, of_guest=True)
    values = ", ".join(dict.fromkeys((*by_sponsor, *by_guest)))
    # Either the guest's message is wrong or its SSI is outdated, so the sponsor has to ask the guest.
    if by_guest:
        yield build_finding(_CODE, sponsor, text="guest_details", value=values)
    # Only the sponsor's own message differs. The finding says so, because the sponsor can amend that itself.
    elif by_sponsor:
        yield build_finding(_CODE, sponsor, text="guest_details", value=values, **dict([_BY_SPONSOR]))


def is_sponsors_deviation(finding: Finding) -> bool:
    """Return whether only the sponsor's message differs from a guest's SSI, so that it can amend that."""
    return _BY_SPONSOR in finding.values


def differs_from_guest_ssi(instruction: SettlementInstruction, ssi: StandingDetail | None) -> bool:
    """Return whether a guest's SSI has ended, or states details that its sponsor's instruction lacks."""
    if ssi is None or ssi.own is None or instruction.other is None:
        return True
    return are_linked(ssi.place, instruction.place) or bool(
        list_deviations(instruction.other, ssi.own, instruction)
    )


def has_outdated_guest_ssi(
    connection: sqlite3.Connection, fund: AgreedFund, instruction: SettlementInstruction
) -> bool:
    """Return whether an instruction follows a guest's former SSI, and the sponsor can decide about it.

    It cannot while the guest's own message contradicts the new SSI: the replacement would be held.
    """
    ssi = find_guest_ssi(connection, instruction)
    is_disputed = ssi is not None and _list_other_values(fund, instruction, ssi, of_guest=True)
    return differs_from_guest_ssi(instruction, ssi) and not is_disputed


def _list_other_values(
    fund: AgreedFund | None, instruction: SettlementInstruction, ssi: StandingDetail, *, of_guest: bool
) -> list[str]:
    """List the places, and the guest's parties and accounts, that one side states against the guest's SSI.

    instruction: the sponsor's. of_guest: whether the guest's statement is compared, or else the sponsor's.
    """
    guest = Role.INVESTOR if instruction.role is Role.BROKER else Role.BROKER
    statements = fund.statements if fund else {}
    if of_guest:
        stated = statements.get(guest, Settlement())
    else:
        stated = statements.get(instruction.role, Settlement())
    # The instruction's place counts as the sponsor's, since it may come from the sponsor's own SSI.
    places = [] if of_guest else [instruction.place]
    # Between linked depositories, either side may state the sponsor's.
    is_sponsors = is_same_depository(stated.place or "", instruction.own_depository or "")
    if not (is_sponsors and are_linked(stated.place, ssi.place)):
        places.append(stated.place)

    values = list[str]()
    # The guest's accounts are approved for the SSI's depository. An SSI without a place allows any.
    if ssi.place:
        values += (place for place in places if place and not is_same_depository(ssi.place, place))
    # The SSI says nothing about the sponsor's accounts, so only the guest's side of a statement is compared.
    if ssi.own:
        values += list_deviations(ssi.own, getattr(stated, guest.value), instruction)
    return values
