"""Find the trade that a waiting message corrects or cancels, so that its instructions can be held."""

import sqlite3

from canonical.message import Role
from node.pipeline.clients.client import Client
from node.pipeline.executions.notices import find_notice
from node.pipeline.executions.records import Order
from node.pipeline.history.delayed_corrections import iter_corrected_sides
from node.pipeline.history.waiting_messages import CorrectedTrade, WaitingMessage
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
    trade = CorrectedTrade(broker=broker, investor=investor, role=role, references=(name,))
    sides = [side for side in iter_corrected_sides(connection, trade) if side.role is role]
    in_force = (statement.source.reference for side in sides for statement in side.statements)
    return trade.model_copy(update={"references": tuple(dict.fromkeys((name, *in_force)))})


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
