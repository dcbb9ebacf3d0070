"""Run the release check of parties and conditions (canonical.release.parties) with facts from the store.

Right figures can still go to the wrong bank. For example, a fund's SSI names one custodian, and the file that
would carry its instruction is another's. The instruction is held.
"""

import sqlite3
from collections.abc import Iterator, Sequence
from dataclasses import replace

from canonical.encoding import canonical_bytes
from canonical.message import Role
from canonical.release.finding import Finding, Supplier, build_finding
from canonical.release.parties import (
    UNDISCLOSED,
    check_annotations,
    check_counterparty,
    check_receiver,
    find_stated_custodian,
)
from canonical.release.places import check_place
from canonical.settlement.agreed import AgreedFund
from canonical.settlement.approved_details import list_fitting
from canonical.settlement.disputes import find_disputes
from canonical.settlement.instruction import CounterpartyClaim, SettlementInstruction
from canonical.settlement.next_step import Standing, list_changes
from canonical.settlement.participants import find_custodian, is_among
from canonical.settlement.standing_details import StandingDetail
from node.consortium.network.network_file import Network
from node.core.store import instruction_table
from node.pipeline.clients.client import Client
from node.pipeline.settlement.checks.inherited_instructions import find_inherited
from node.pipeline.settlement.details.contradictions import (
    OUTDATED_SSI,
    Contradiction,
    has_outdated_ssi,
    mark_contradicted,
)
from node.pipeline.settlement.details.guest_details import check_guest_details, has_outdated_guest_ssi
from node.pipeline.settlement.details.ssi_enrichment import (
    describe_traded,
    enrich_instruction,
    find_disclosed,
    is_with_guest,
    may_be_settled_manually,
)
from node.pipeline.settlement.records.holds import awaits_release
from node.pipeline.settlement.records.records import InstructionRecord, find_instruction, was_sent
from node.pipeline.ssis.ssi import find_ssis, has_ssis


def check_parties(
    connection: sqlite3.Connection,
    fund: AgreedFund | None,
    instruction: SettlementInstruction,
    custodians: Sequence[Client] = (),
) -> list[Finding]:
    """List the stated parties and conditions that an instruction lacks, and the faults of its address.

    fund: None if its messages are not available. custodians: the clients that would get the instruction.
    Each finding is listed once.
    """
    findings, lei = list[Finding](), instruction.owner.lei or ""
    # Details that no message states are those of an SSI.
    is_stated = fund is not None and instruction.role in fund.stated_in
    book = find_ssis(connection, lei, instruction.account.code) if is_stated else []
    if fund is not None:
        # A party or condition that either side has stated must not get lost on the way to the custodian.
        findings += check_annotations(instruction, fund.annotations)
        findings += _check_own_ssi(connection, fund, instruction, book)
        # A guest's place and details are those of its SSI, which `check_guest_details` compares.
        if not is_with_guest(instruction):
            findings += check_place(instruction, fund)
            findings += _check_disclosed(connection, fund, instruction)

    # If the owner keeps SSIs, a fund without any details was overlooked.
    keeps_ssis = instruction.own is None and has_ssis(connection, lei)
    for custodian in custodians:
        findings += check_receiver(instruction, custodian.recipient, has_ssis=keeps_ssis)
    # Any other finding needs a correction or an SSI too, which may end this one.
    if is_stated and not findings and _is_bank_unapproved(connection, instruction, custodians, book):
        findings.append(build_finding("no_ssi", Supplier(instruction.role.value)))
    return list(dict.fromkeys(findings))


def _is_bank_unapproved(
    connection: sqlite3.Connection,
    instruction: SettlementInstruction,
    custodians: Sequence[Client],
    book: Sequence[StandingDetail],
) -> bool:
    """Return whether a message alone would choose an instruction's receiver. book: its fund's SSIs."""
    # The custodian's file or mapping names the receiver.
    if all(one.recipient.bic or not one.recipient.needs_bic for one in custodians):
        return False
    if is_among(find_custodian(instruction.own) or "", (find_custodian(one.own) for one in book)):
        return False
    # A message that contradicts the SSI for its trade has its own hold, which a second person can end.
    if any(one.own for one in list_fitting(book, describe_traded(instruction))):
        return False
    # A firm without any SSIs has only its messages.
    return has_ssis(connection, instruction.owner.lei or "")


def _check_disclosed(
    connection: sqlite3.Connection, fund: AgreedFund, instruction: SettlementInstruction
) -> Iterator[Finding]:
    """Check the counterparty's details that no message states against the SSI that it has disclosed."""
    other = Role.INVESTOR if instruction.role is Role.BROKER else Role.BROKER
    stated = fund.sides.get(other) or fund.last_known.get(other)
    if instruction.other == stated or (record := find_instruction(connection, instruction.reference)) is None:
        return
    disclosed = find_disclosed(connection, record.trade, instruction)
    # Without a disclosure, a sent instruction differs only by a correction, which the plan follows.
    if disclosed is not None or not was_sent(connection, record):
        yield from check_counterparty(instruction, stated, disclosed)


def _check_own_ssi(
    connection: sqlite3.Connection,
    fund: AgreedFund,
    instruction: SettlementInstruction,
    book: Sequence[StandingDetail],
) -> Iterator[Finding]:
    """Yield a finding if the owner's SSI is no longer the one that it has given the counterparty."""
    owner = Supplier(instruction.role.value)
    # A changed SSI does not rewrite the owner's message, so the instruction would go to the former account.
    source = fund.stated_in.get(instruction.role)
    if source is not None and has_outdated_ssi(connection, instruction, source, book):
        yield build_finding(OUTDATED_SSI, owner)
    # The counterparty instructs with the SSI in the owner's affirmation or consent. If this instruction has
    # other details, the two would not match at the depository.
    if (answered := fund.answered.get(instruction.role)) is None:
        return
    claim = CounterpartyClaim(place=fund.answered_places.get(instruction.role), side=answered)
    if find_disputes(instruction.model_copy(update={"place": instruction.own_depository, "claim": claim})):
        yield build_finding(OUTDATED_SSI, owner, text="outdated_answer")


def review_parties(
    connection: sqlite3.Connection,
    fund: AgreedFund,
    due: SettlementInstruction,
    last: InstructionRecord,
    network: Network,
) -> InstructionRecord:
    """Complete a held instruction from the present SSIs, or mark a sent one that a message contradicts.

    due: the agreed fund as an instruction, before the SSIs complete it. last: the fund's latest instruction.
    Returns `last`, with its new details if it was completed.
    """
    recorded, reference = last.instruction, last.instruction.reference
    # With any other standing the instruction is over, or the plan decides what follows it.
    if last.standing is not Standing.INSTRUCTED:
        return last
    # A changed SSI is left out here, because `review_ssi_change` marks that contradiction.
    faults = [one for one in check_parties(connection, fund, recorded) if one.code != OUTDATED_SSI]

    # The record must stay as the custodian has it, so a person decides whether to replace the instruction.
    if was_sent(connection, last):
        mark_contradicted(connection, reference, Contradiction.MESSAGE, applies=bool(faults))
        if is_with_guest(recorded):
            _mark_guest_contradictions(connection, fund, recorded)
        return last
    # An instruction that is not held may be on its way to the custodian as it is, even if the
    # counterparty has disclosed another SSI since.
    if not _is_held(connection, last, is_lacking=any(one != UNDISCLOSED for one in faults)):
        return last
    # After an amendment the plan replaces the instruction, and completes the new one.
    if list_changes(enrich_instruction(connection, due, [last.instructed], network, last.trade), recorded):
        return last
    # After its settlement date the firm may have settled by hand, so a new SSI must not release it.
    if may_be_settled_manually(connection, last.instructed, network):
        return last

    fresh = enrich_instruction(connection, due, (), network, last.trade)
    completed = replace(
        recorded, own=fresh.own, place=fresh.place, own_place=fresh.own_place, claim=fresh.claim
    )
    # The counterparty's details come from an SSI too, if it is a guest or has disclosed one.
    if is_with_guest(recorded) or find_disclosed(connection, last.trade, recorded):
        completed = replace(completed, other=fresh.other)
    if completed != recorded:
        instruction_table.set_content(connection, reference, canonical_bytes(completed).decode())
    return replace(last, instruction=completed)


def _mark_guest_contradictions(
    connection: sqlite3.Connection, fund: AgreedFund, sent: SettlementInstruction
) -> None:
    """Record whether the guest's SSI, or else a message about its details, contradicts a sent instruction."""
    is_outdated = has_outdated_guest_ssi(connection, fund, sent)
    mark_contradicted(connection, sent.reference, Contradiction.GUEST_SSI, applies=is_outdated)
    # A changed SSI fails the check of the details too, and must not be listed a second time as a message.
    differs = not is_outdated and any(check_guest_details(connection, fund, sent))
    mark_contradicted(connection, sent.reference, Contradiction.GUEST, applies=differs)


def _is_held(connection: sqlite3.Connection, unsent: InstructionRecord, *, is_lacking: bool) -> bool:
    """Return whether an instruction awaits release here, or is assumed to do so at its sender.

    is_lacking: it lacks a party or condition that a message states.
    """
    reference = unsent.instruction.reference
    # A sender on an earlier release records no hold. Other providers assume it where they find its cause,
    # and complete their copy too, so that they could cancel the instruction as it is finally sent.
    has_cause = is_lacking or find_stated_custodian(unsent.instruction) is None
    # That excludes an instruction from before release 0.5.0, which may be live without any record.
    if has_cause and unsent.hold is None and find_inherited(connection, reference) is None:
        return True
    return awaits_release(connection, reference)
