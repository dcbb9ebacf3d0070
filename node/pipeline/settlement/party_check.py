"""Run the release check of parties and conditions (canonical.release.parties) with facts from the store.

Right figures can still go to the wrong bank. For example, a fund's SSI names one custodian, and the file that
would carry its instruction is another's. The instruction is held.
"""

import sqlite3
from collections.abc import Sequence
from dataclasses import replace

from canonical.encoding import canonical_bytes
from canonical.release.finding import Finding, Supplier, build_finding
from canonical.release.parties import check_annotations, check_receiver, find_stated_custodian
from canonical.settlement.agreed import AgreedFund
from canonical.settlement.disputes import find_disputes
from canonical.settlement.instruction import CounterpartyClaim, SettlementInstruction
from canonical.settlement.next_step import Standing, list_changes
from node.core.store import instruction_table
from node.pipeline.clients.client import Client
from node.pipeline.settlement.contradictions import (
    OUTDATED_SSI,
    Contradiction,
    has_outdated_ssi,
    mark_contradicted,
    was_sent,
)
from node.pipeline.settlement.guest_details import check_guest_details, has_outdated_guest_ssi
from node.pipeline.settlement.holds import awaits_release
from node.pipeline.settlement.inherited_instructions import find_inherited
from node.pipeline.settlement.records import InstructionRecord
from node.pipeline.settlement.ssi import has_ssis
from node.pipeline.settlement.ssi_enrichment import enrich_instruction, is_with_guest, may_be_settled_manually


def check_parties(
    connection: sqlite3.Connection,
    fund: AgreedFund | None,
    instruction: SettlementInstruction,
    custodians: Sequence[Client] = (),
) -> list[Finding]:
    """List the stated parties and conditions that an instruction lacks, and the faults of its address."""
    findings = list(check_annotations(instruction, fund.annotations if fund else ()))
    source = fund.stated_in.get(instruction.role) if fund else None
    if source is not None and has_outdated_ssi(connection, instruction, source):
        findings.append(build_finding(OUTDATED_SSI, Supplier(instruction.role.value)))
    answered = fund.answered.get(instruction.role) if fund else None
    if answered and find_disputes(replace(instruction, claim=CounterpartyClaim(side=answered))):
        findings.append(build_finding(OUTDATED_SSI, Supplier(instruction.role.value), text="outdated_answer"))
    keeps_ssis = instruction.own is None and has_ssis(connection, instruction.owner.lei or "")
    for one in custodians:
        findings += check_receiver(instruction, one.recipient, has_ssis=keeps_ssis)
    return list(dict.fromkeys(findings))


def review_parties(
    connection: sqlite3.Connection,
    fund: AgreedFund,
    due: SettlementInstruction,
    last: InstructionRecord,
    time_zone: str,
) -> InstructionRecord:
    """Complete an unsent instruction from the present SSIs, or list a sent one that lacks a condition.

    A sender on an earlier release records no hold. Other providers assume it where they find its cause,
    and complete their copy too, so that they could cancel the instruction as it is finally sent.
    """
    recorded, reference = last.instruction, last.instruction.reference
    if last.standing is not Standing.INSTRUCTED:
        return last
    is_lacking = any(one.code != OUTDATED_SSI for one in check_parties(connection, fund, recorded))
    if was_sent(connection, last):
        mark_contradicted(connection, reference, Contradiction.MESSAGE, applies=is_lacking)
        if is_with_guest(recorded):
            is_outdated = has_outdated_guest_ssi(connection, fund, recorded)
            mark_contradicted(connection, reference, Contradiction.GUEST_SSI, applies=is_outdated)
            differs = not is_outdated and any(check_guest_details(connection, fund, recorded))
            mark_contradicted(connection, reference, Contradiction.GUEST, applies=differs)
        return last
    has_cause = is_lacking or find_stated_custodian(recorded) is None
    is_assumed = has_cause and last.hold is None and find_inherited(connection, reference) is None
    if not (is_assumed or awaits_release(connection, reference)):
        return last
    is_amended = list_changes(enrich_instruction(connection, due, [last.instructed], time_zone), recorded)
    if is_amended or may_be_settled_manually(connection, last.instructed, time_zone):
        return last
    fresh = enrich_instruction(connection, due, (), time_zone)
    completed = replace(recorded, own=fresh.own, place=fresh.place, claim=fresh.claim)
    if is_with_guest(recorded):
        completed = replace(completed, other=fresh.other)
    if completed != recorded:
        instruction_table.set_content(connection, reference, canonical_bytes(completed).decode())
    return replace(last, instruction=completed)
