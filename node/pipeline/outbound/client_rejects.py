"""Record a client's reject of a message from the node as a failed delivery. A reject is never answered.

This node then asks nobody to answer the message, unless it requests a change of an agreed trade. A reject
that identifies no single message only raises the alarm.
"""

import sqlite3
from functools import partial
from typing import Final, NamedTuple

from adapters.format import ClientReject
from adapters.origin_marks import REJECTS
from canonical.contracts.facade import MessageRecord, message_of, relationship
from canonical.message import Role
from canonical.result import Result
from node.core.store import decrypted_table, outcome_table, raw_table, rejected_deliveries, swift_table
from node.core.store.delivery_table import UnsentCopy
from node.core.store.rejected_deliveries import SentDelivery
from node.pipeline.clients.client import Client
from node.pipeline.clients.network_reports import ParsedClientReject
from node.pipeline.history.sides import find_trade_id
from node.pipeline.outbound.deliveries import DeliveryRouter

SEARCHED_MAX: Final = 20_000  # the node's latest deliveries, among which a reference is looked up


class Subject(NamedTuple):
    """The trade that a delivery is about. sender, record: of the message that it copies or answers."""

    trade: str = ""
    sender: str = ""
    record: MessageRecord | None = None


def record_client_reject(
    connection: sqlite3.Connection,
    deliveries: DeliveryRouter,
    client: Client,
    raw: int,
    item: ParsedClientReject,
) -> None:
    """Mark the delivery that a reject names as failed, or else note the reject alone. raw: its arrival."""
    # A shadow link has sent nothing, so the reject is of another system's message.
    if not client.settings.link.answers:
        return
    _, origin, *_ = raw_table.read_receipt(connection, raw)
    sent = _find_rejected(connection, client, origin.partition(REJECTS)[2], item.reject)
    if sent is None:
        about = (swift_table.UNNAMED, item.source, "")
    else:
        about = (sent.id, sent.source or item.source, find_subject(connection, deliveries, sent).trade)
    swift_table.record_client_reject(connection, client.name, about, item.reject)


def _find_rejected(
    connection: sqlite3.Connection, client: Client, numbered: str, reject: ClientReject
) -> SentDelivery | None:
    """Find the rejected delivery. numbered: the id of the one that had the cited sequence number, if any."""
    for one in rejected_deliveries.find_sent(connection, client.name, numbered):
        # Another message type shows that the number is from before a sequence reset.
        if not one.raw or reject.message in ("", client.decode(one.raw)[0].message):
            return one
    if not reject.reference:
        return None
    named = [
        one
        for one in rejected_deliveries.search_sent(connection, client.name, reject.reference, SEARCHED_MAX)
        for message in client.decode(one.raw)
        if reject.message in ("", message.message)
        and client.format.read_references(message).own == reject.reference
    ]
    # Two firms may use the same reference. Of several answers to one message, the last gives its status.
    return named[-1] if len({one.source or one.outcome for one in named}) == 1 else None


def find_subject(
    connection: sqlite3.Connection, deliveries: DeliveryRouter, sent: SentDelivery | UnsentCopy
) -> Subject:
    """Find what a delivery is about, in the matching's present state."""
    if isinstance(outcome := outcome_table.find(connection, sent.outcome), Result):
        return Subject(outcome.trade)
    view = partial(deliveries.find_record, connection)
    for submission in decrypted_table.submissions_of(connection, sent.source):
        # A copy's status is the kind of its message, unless that went out without its amounts.
        for message in sorted(submission.messages, key=lambda one: one.kind != sent.status):
            between = relationship(str(message.broker.lei), str(message.investor.lei))
            role = Role.BROKER if submission.sender == message.broker.lei else Role.INVESTOR
            if record := message_of(view, between, role, message.kind, message.reference):
                return Subject(find_trade_id(view, record.half), submission.sender, record)
    return Subject()
