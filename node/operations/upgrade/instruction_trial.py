"""Pass sent instructions through the node's checks and writers again, and count those that it would hold."""

import sqlite3
from collections.abc import Mapping, Sequence

from typing_extensions import override

from canonical.release.finding import LATE_RELEASE, OWN_REQUEST, Finding
from canonical.result import OUTCOME, Result
from canonical.settlement.instruction import SettlementInstruction
from node.consortium.network_state.state import NetworkState
from node.core.store import instruction_table
from node.operations.upgrade.recent_work import SentInstruction
from node.operations.upgrade.trial_report import Change, TrialReport
from node.pipeline.clients.client import Client
from node.pipeline.contracts.records import MatchStateCache
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.settlement.checks.checks import InstructionChecks
from node.pipeline.settlement.checks.facts import FactLoader
from node.pipeline.settlement.checks.trade_side import SideFacts
from node.pipeline.settlement.details.contradictions import OUTDATED_SSI
from node.pipeline.settlement.dispatch.dispatch import InstructionDispatcher
from node.pipeline.settlement.records.holds import InstructionHold, find_hold, get_need
from node.pipeline.settlement.records.records import find_instruction
from node.pipeline.settlement.status.fund_status import describe_finding


class InstructionTrial:
    """Tries the instructions in an extract of the store. Nothing reads the extract's outbox."""

    def __init__(
        self,
        connection: sqlite3.Connection,
        state: NetworkState,
        sp: str,
        clients: Mapping[str, Client],
        report: TrialReport,
    ) -> None:
        self._connection, self._report = connection, report
        self._deliveries = deliveries = DeliveryRouter(sp, clients, state.id.hex(), state)
        deliveries.set_record_source(MatchStateCache().get)
        facts = FactLoader(state, deliveries)
        checks = _LastingChecks(state, deliveries, facts)
        self._dispatcher = InstructionDispatcher(state, deliveries, facts, checks)

    def try_instruction(self, sent: SentInstruction) -> None:
        """Decide an instruction again, with the result for which it was sent."""
        connection, reference = self._connection, sent.reference
        record = find_instruction(connection, reference)
        text = instruction_table.latest_result(connection, reference)
        if record is None or text is None:
            return
        # A removed custodian gets no more instructions, and `check` reports funds without one by itself.
        if not (custodians := self._deliveries.find_recipients(connection, record.instruction)):
            return
        result, client = OUTCOME.validate_json(text), sent.client
        if all(one.name != client for one in custodians):  # its fund has moved, so it counts there
            client = custodians[0].name
            self._report.recent_instructions.update({sent.client: -1, client: 1})
        assert isinstance(result, Result), "as asked for"
        self._dispatcher.send(SideFacts(connection, result, record.institution), record.instruction)
        self._report.instructions[client] += 1
        if (hold := find_hold(connection, reference)) is not None:
            cause, reason = _describe_hold(hold)
            self._report.add(client, Change.HELD, cause, f"trade {record.trade}: {reason}")


class _LastingChecks(InstructionChecks):
    """The node's checks, without the findings that only say what has happened since an instruction left."""

    @override
    def run(
        self, side: SideFacts, instruction: SettlementInstruction, custodians: Sequence[Client]
    ) -> tuple[Finding, ...]:
        findings = super().run(side, instruction, custodians)
        return tuple(finding for finding in findings if not _is_of_later_event(finding))


def _is_of_later_event(finding: Finding) -> bool:
    """Return whether a finding follows from a further trade, a request, a new SSI, a recovery or the date."""
    if finding.text_code == "release_guest_details":  # they differ from the guest's present SSI
        return True
    return finding.is_of_position or finding.code in (OWN_REQUEST, OUTDATED_SSI, "quarantine", LATE_RELEASE)


def _describe_hold(hold: InstructionHold) -> tuple[str, str]:
    """Return a name for a hold's cause, and its reason with the remedy."""
    if not hold.findings:
        text = ": ".join((hold.reason.value, *hold.details)).replace("_", " ")
        return text, text
    finding = hold.findings[0]
    (reason, _), (remedy, _) = describe_finding(finding)
    return get_need(finding) or finding.text_code, f"{reason.rstrip('.')}. {remedy}"
