"""Compare a sponsor's instruction, and its trade's messages, with the SSI that it has approved for a guest.

The instruction takes the guest's payment details only from that SSI (`enrich_instruction`).

A message must not redirect a delivery, because no second person has checked it. For example, a guest's file
names another account than its approved SSI, and the instruction is held.
"""

import sqlite3
from collections.abc import Iterator
from typing import Final

from canonical.message import Role
from canonical.release.finding import Finding, Supplier, build_finding
from canonical.settlement.agreed import AgreedFund
from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.standing_details import StandingDetail, is_same_place
from canonical.trade import Settlement
from node.pipeline.settlement.ssi_enrichment import find_guest_ssi, is_with_guest, list_deviations

_CODE: Final = "no_ssi"  # the nearest one that release 0.5.0 knows
_BY_SPONSOR: Final = ("author", "sponsor")


def check_guest_details(
    connection: sqlite3.Connection, fund: AgreedFund | None, instruction: SettlementInstruction
) -> Iterator[Finding]:
    """Yield a finding for each of a guest's details that its approved SSI does not have."""
    if not is_with_guest(instruction):
        return
    sponsor, ssi = Supplier(instruction.role.value), find_guest_ssi(connection, instruction)
    if ssi is None or ssi.own is None or ssi.own != instruction.other:
        yield build_finding(_CODE, sponsor, text="guest_ssi")
        return
    own, guests = (_list_other_values(fund, instruction, ssi, of_guest=one) for one in (False, True))
    if own or guests:
        mark = {} if guests else dict([_BY_SPONSOR])
        value = ", ".join(dict.fromkeys((*own, *guests)))
        yield build_finding(_CODE, sponsor, text="guest_details", value=value, **mark)


def is_sponsors_deviation(finding: Finding) -> bool:
    """Return whether only the sponsor's message differs from a guest's SSI, so that it can amend that."""
    return _BY_SPONSOR in finding.values


def differs_from_guest_ssi(instruction: SettlementInstruction, ssi: StandingDetail | None) -> bool:
    """Return whether a guest's SSI has ended, or states details that its sponsor's instruction lacks."""
    if ssi is None or ssi.own is None or instruction.other is None:
        return True
    return bool(list_deviations(instruction.other, ssi.own, instruction))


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
    """List the guest's details that its SSI lacks, as the guest or else the sponsor states them."""
    guest = Role.INVESTOR if instruction.role is Role.BROKER else Role.BROKER
    stated = (fund.statements if fund else {}).get(guest if of_guest else instruction.role, Settlement())
    places = filter(None, (None if of_guest else instruction.place, stated.place))
    return [
        *(one for one in places if ssi.place and not is_same_place(ssi.place, one)),
        *(list_deviations(ssi.own, getattr(stated, guest.value), instruction) if ssi.own else ()),
    ]
