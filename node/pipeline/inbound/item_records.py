"""Records a parsed message in the history, for the decisions about later ones."""

import sqlite3
from functools import partial

from node.core.store.raw_table import StoredArrival
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.message_parser import (
    ParsedCustodianResponse,
    ParsedSubmission,
    get_reference,
)
from node.pipeline.clients.network_reports import ParsedClientReject, ParsedNetworkReport
from node.pipeline.history.message_state import (
    MessageState,
    record_message,
)
from node.pipeline.inbound.fast_path import UnchangedSubmission
from node.pipeline.inbound.steps.seen_versions import note_rejected_versions
from node.pipeline.inbound.unknown_codes.gate import WaitingGate
from node.pipeline.outbound.client_rejects import record_client_reject
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.settlement.status.network_reports import apply_report
from node.pipeline.tables.answered_file import read_answers

_REJECTED_CONTENTS = "@corrected"  # an echo key; `received_messages` finds a fingerprint under any


def record_item(
    connection: sqlite3.Connection,
    raw: StoredArrival,
    item: ParsedSubmission | UnchangedSubmission | DirectReply | ParsedCustodianResponse,
    fate: MessageState,
    reference: str = "",
) -> None:
    """Record a parsed message's client, mapping and processing state."""
    key, echo = (item.source, raw.client), item.echo
    # The sender still has the faulty message, and its resend is this one's.
    if contents := read_answers(raw.raw).contents:
        echo = echo | {_REJECTED_CONTENTS: " ".join(contents)}
    record_message(connection, *key, fate, mapping=item.name, echo=echo, raw=raw.id, reference=reference)


def record_reply(
    connection: sqlite3.Connection, client: Client, raw: StoredArrival, item: DirectReply, gate: WaitingGate
) -> None:
    """Record a message that is answered without the ledger, with any rejected versions."""
    record_item(connection, raw, item, item.fate, get_reference(item))
    if item.answer.problems:
        record = partial(gate.record_ended, connection, client, raw=raw.id, mapping=item.name, echo={})
        note_rejected_versions(connection, client, item.echo, record)


def record_report(
    connection: sqlite3.Connection,
    deliveries: DeliveryRouter,
    client: Client,
    raw: StoredArrival,
    item: ParsedNetworkReport | ParsedClientReject,
) -> None:
    """Apply and record what a network or a client's engine reports about a message of this node."""
    if isinstance(item, ParsedClientReject):
        record_client_reject(connection, deliveries, client, raw.id, item)
    else:
        apply_report(connection, deliveries, client, item)
    record_message(
        connection, item.source, raw.client, MessageState.RECORDED, mapping="", echo={}, raw=raw.id
    )
