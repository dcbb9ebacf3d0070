"""All that the rest of intake asks about execution reports."""

import sqlite3
from collections.abc import Mapping
from dataclasses import replace

from canonical.journal.stances import CHANGES, Stance, StanceKind
from canonical.message import Role
from canonical.submission import Submission
from node.core.store.raw_table import StoredArrival
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import STATED_DEAL, DirectReply, StatedDeal
from node.pipeline.clients.message_parser import MessageParser, ParsedSubmission, reject_valid_message
from node.pipeline.clients.open_orders import OpenOrder
from node.pipeline.inbound.steps.cited_executions import check_cited_execution
from node.pipeline.inbound.steps.cumulative_reports import (
    find_unknown_security,
    is_correction,
    link_earlier_report,
)
from node.pipeline.inbound.steps.earlier_formats import record_open_order, with_earlier_format
from node.pipeline.inbound.steps.execution_ids import (
    find_changed_execution,
    list_undated_rivals,
    name_execution,
    resolve_execution,
    with_unique_execution,
)
from node.pipeline.inbound.steps.late_reports import check_late_report, record_fill
from node.pipeline.inbound.steps.rewrite_types import Recorded, RewriteContext, RewriteResult
from node.pipeline.inbound.working_orders import OrderTotalPublisher


def name_report(sent: RewriteContext, submission: Submission) -> RewriteResult:
    """Give a report a reference that no other execution has."""
    return with_unique_execution(sent.connection, submission, sent.ready.echo)


def place_report(sent: RewriteContext, submission: Submission) -> RewriteResult:
    """Point a report at the notice that it replaces or cancels."""
    connection, client, ready, parser = sent.connection, sent.client, sent.ready, sent.parser
    if late := check_late_report(connection, client, parser.directory, ready):
        return late
    if not isinstance(cited := check_cited_execution(sent, submission), Submission):
        return cited
    submission = with_earlier_format(connection, client.name, parser, submission, ready.echo)
    if (problem := find_unknown_security(connection, submission.messages[0], ready.echo)) is not None:
        # It reaches no notice, so a report with the ExecID that it cites is another order's.
        return replace(reject_valid_message(client, ready, problem), objections=())
    return link_earlier_report(connection, parser, submission, ready.echo) or Recorded("it changes no notice")


class ExecutionIntake:
    """The processor's calls for one client's messages. Each ignores a message that is no execution report."""

    def __init__(self, connection: sqlite3.Connection, parser: MessageParser, client: Client) -> None:
        self._connection, self._parser, self._client = connection, parser, client

    def take_open_order(self, raw: StoredArrival, item: OpenOrder) -> None:
        """Record a report of an order that still works."""
        connection, client = self._connection, self._client
        record_open_order(connection, raw, item)
        if item.report is not None:
            echo = client.mapping(item.name).read_echo(item.report.fields)
            record_fill(connection, client, raw, item.name, echo)
        OrderTotalPublisher(connection, self._parser, client).take_fill(item)

    def take_rewritten(self, _raw: StoredArrival, ready: ParsedSubmission, result: RewriteResult) -> None:
        """Record what the rewrites have made of a valid report, before that is queued or answered."""
        OrderTotalPublisher(self._connection, self._parser, self._client).take_change(ready, result)

    def take_queued(self, raw: StoredArrival, ready: ParsedSubmission) -> None:
        """Record a report that has been put into the outbox, as it stands there."""
        record_fill(self._connection, self._client, raw, ready.name, ready.echo, is_notice=True)

    def take_reply(self, raw: StoredArrival, reply: DirectReply) -> DirectReply:
        """Record a report that intake answers. Return the reply, with the objections that it must raise."""
        record_fill(self._connection, self._client, raw, reply.name, reply.echo)
        return self.aim_objections(reply)

    def aim_objections(self, reply: DirectReply) -> DirectReply:
        """Let a rejected bust or correction name reports by their references on the ledger."""
        own, stances = self._client.institution, list(reply.objections)
        if reply.has_resolved_objections or own.role is not Role.BROKER:
            return reply
        deal = StatedDeal.model_validate_json(reply.echo.get(STATED_DEAL, "{}"))
        other = deal.counterparty.lei if deal.counterparty else None
        # A correction of a complete order cites no notice: it changes its order's, whatever it names.
        if changed := find_changed_execution(reply.echo) if reply.answer.problems and not reply.valid else "":
            stances = stances or [Stance(StanceKind.CORRECTS, changed)]
        if changed and deal.counterparty:  # other clients' reports may have the same ExecID
            directory = self._parser.directory.for_firm(own.lei, deal.trade_date)
            other = known.lei if (known := directory.institution(deal.counterparty)) else other
            rivals = list_undated_rivals(self._connection, (own.lei, other or ""), reply.echo)
            stances = [stances[0]._replace(reference=one) for one in rivals] or stances
        other = reply.valid.messages[0].investor.lei if reply.valid else other
        return replace(reply, objections=tuple(self._aim(one, reply.echo, other) for one in stances))

    def _aim(self, stance: Stance, echo: Mapping[str, str], investor: str | None) -> Stance:
        if stance.kind not in CHANGES:
            return stance
        parties = (self._client.institution.lei, investor)
        return stance._replace(reference=resolve_execution(self._connection, parties, stance.reference, echo))


__all__ = [
    "ExecutionIntake",
    "is_correction",
    "name_execution",
    "name_report",
    "place_report",
]
