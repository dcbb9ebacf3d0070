"""The indicators that a firm adds to its own instruction, beside the trade's conditions."""

import sqlite3
from collections.abc import Iterator, Sequence

from canonical.depositories import is_same_depository
from canonical.release.finding import Finding, Supplier, build_finding
from canonical.settlement.annotations import CAPACITIES, StatedAnnotation
from canonical.settlement.instruction import Movement, SettlementInstruction
from node.pipeline.settlement.details.ssi_enrichment import choose_ssi
from node.pipeline.ssis.ssi import find_ssis


def list_own_indicators(
    connection: sqlite3.Connection, instruction: SettlementInstruction, stated: Sequence[StatedAnnotation]
) -> list[tuple[str, str]]:
    """List name and code of the capacities in the owner's messages, and of its SSI's stamp status."""
    found = {
        one.field: one.value
        for author, one in stated
        if author is instruction.role and one.field in CAPACITIES
    }
    if status := _find_stamp_status(connection, instruction):
        found["stamp_duty"] = status
    return list(found.items())


def check_stamp_status(
    connection: sqlite3.Connection, instruction: SettlementInstruction, stated: Sequence[StatedAnnotation]
) -> Iterator[Finding]:
    """Hold a purchase if the seller alone states another stamp status than the buyer's SSI.

    For example, a broker states an exemption for a fund whose SSI says that it is liable.
    stated: the annotations of both parties' messages, each with its author.
    """
    status = instruction.conditions.stamp_duty if instruction.conditions else None
    if status is None:
        return
    # The buyer owes the duty, so only its instruction is checked.
    if instruction.movement is not Movement.RECEIVE:
        return
    # The buyer may depart from its SSI for one trade, by stating the status itself.
    if any(author is instruction.role and annotation.value == status for author, annotation in stated):
        return
    # The seller's statement is enough, unless it would overrule what the buyer has approved.
    approved = _find_stamp_status(connection, instruction)
    if approved and approved != status:
        yield build_finding(
            "no_ssi", Supplier.BOTH, text="other_stamp_duty", stated=status, approved=approved
        )


def _find_stamp_status(connection: sqlite3.Connection, instruction: SettlementInstruction) -> str | None:
    book = find_ssis(connection, instruction.owner.lei or "", instruction.account.code)
    ssi = choose_ssi(book, instruction) if any(one.stamp_duty for one in book) else None
    if ssi and (ssi.place is None or is_same_depository(ssi.place, instruction.own_depository or "")):
        return ssi.stamp_duty
    return None
