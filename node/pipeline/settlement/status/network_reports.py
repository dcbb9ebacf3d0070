"""Apply SWIFT's reports to the messages that they are about, and to the state of settlement instructions."""

import sqlite3
from dataclasses import replace

from adapters.format import ReportStatus
from adapters.mapping.custodian import read_receipt
from node.core.store import swift_table
from node.pipeline.clients.client import Client
from node.pipeline.clients.message_parser import ParsedCustodianResponse
from node.pipeline.clients.network_reports import ParsedNetworkReport
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.settlement.records.records import find_instruction
from node.pipeline.settlement.status.custodian_responses import find_own_instruction, queue_custodian_response


def apply_report(
    connection: sqlite3.Connection, deliveries: DeliveryRouter, client: Client, report: ParsedNetworkReport
) -> None:
    """Record a report, from which alarms follow, and put one about an instruction on the ledger."""
    status = report.receipt.status
    if status is ReportStatus.INFORMATION:
        return
    # A shadow link has sent nothing, so its reports are about another system's messages. Only a failed
    # authentication is this node's own finding.
    is_shadow = not client.settings.link.answers
    if is_shadow and status is not ReportStatus.UNAUTHENTICATED:
        return
    message = swift_table.record_report(connection, client.name, report.receipt, report.source)

    # While the message's fate is in doubt, an instruction keeps its state, since it may be live.
    if not _is_conclusive(status, message):
        return
    # A message to any other client, or one that is no instruction, has no state besides the report.
    if not client.settings.instructions or find_instruction(connection, message.reference) is None:
        return
    answer = read_receipt(replace(report.receipt, reference=message.reference), report.source)
    # Only the instructed custodian's link can change the state. The alarm is raised either way.
    if record := find_own_instruction(connection, deliveries, client, message.reference):
        queue_custodian_response(
            connection, client, record, ParsedCustodianResponse("", report.source, {}, answer)
        )


def _is_conclusive(status: ReportStatus, message: swift_table.SwiftMessage) -> bool:
    """Return whether a report says what has become of a message. message: with the report applied."""
    if status is ReportStatus.ABORTED:
        # Unless the message went out exactly once and was not reported as delivered, a copy may have arrived.
        return message.status == ReportStatus.ABORTED and message.attempts == 1
    return status in (ReportStatus.ACKNOWLEDGED, ReportStatus.DELIVERED, ReportStatus.REJECTED)
