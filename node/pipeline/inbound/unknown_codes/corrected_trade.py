"""Find the trade that a waiting message corrects or cancels, and describe the message for its doubt."""

import sqlite3
from dataclasses import replace

from canonical.journal.stances import Stance, StanceKind
from canonical.message import Role
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import UNAPPLIED, DirectReply, build_rejection
from node.pipeline.clients.message_parser import ParsedSubmission, reject_valid_message
from node.pipeline.executions.notices import find_notice
from node.pipeline.executions.records import Order
from node.pipeline.history.message_state import REPLACES
from node.pipeline.history.waiting_messages import CorrectedTrade, WaitingMessage
from node.pipeline.inbound.unknown_codes.inspection import Inspection
from node.pipeline.inbound.unknown_codes.supersession import resolve_for


def find_corrected_trade(
    connection: sqlite3.Connection, client: Client, one: WaitingMessage
) -> CorrectedTrade | None:
    """Return the trade that a message will change once it continues; None if it changes none."""
    name, role = _name_original(connection, client, one), client.institution.role
    if not name:
        return None
    other = one.outline.counterparty
    if not other and (messages := next(resolve_for(connection, one, name).iter_submissions(), ())):
        other = (messages[0].investor if role is Role.BROKER else messages[0].broker).lei or ""
    broker, investor = (one.institution, other) if role is Role.BROKER else (other, one.institution)
    return CorrectedTrade(broker=broker, investor=investor, role=role, references=(name,))


def describe_unapplied(client: Client, one: WaitingMessage, found: Inspection) -> DirectReply:
    """Build the rejection that a waiting message would get now, with its objection to the original."""
    if isinstance(reply := found.item, ParsedSubmission):
        reply = reject_valid_message(client, reply, UNAPPLIED)
    elif not isinstance(reply, DirectReply):
        reply = build_rejection(client, one.mapping, found.mapped, one.source, one.echo, (UNAPPLIED,))
    # It replaces a new trade that has only waited, and so is a new trade itself.
    if one.outline.target and not (one.original or one.corrects or one.outline.is_cancellation):
        echo = {key: value for key, value in reply.echo.items() if key != REPLACES}
        return replace(reply, echo=echo, objections=())
    if one.corrects is None:
        return reply
    kind = StanceKind.CANCELS if one.outline.is_cancellation else StanceKind.CORRECTS
    own = [
        each._replace(reference=one.corrects.references[0])
        for each in reply.objections
        if each.reference == one.outline.target
    ]
    return replace(reply, objections=tuple(own or [Stance(kind, one.corrects.references[0])]), valid=None)


def _name_original(connection: sqlite3.Connection, client: Client, one: WaitingMessage) -> str:
    outline = one.outline
    if outline.order and outline.counterparty:  # it changes its order's notice, whatever it names
        order = Order(one.institution, outline.counterparty, numbers=(outline.order.partition("=")[2],))
        notice = find_notice(connection, order, outline.trade_date)
        return notice.reference if notice is not None else ""
    if one.original or outline.target:
        return one.original
    if outline.is_cancellation:  # of one fund
        return next(iter(outline.cited), "")
    is_restated = client.restates(one.mapping) and resolve_for(connection, one, outline.reference).submitted
    return outline.reference if is_restated else ""
