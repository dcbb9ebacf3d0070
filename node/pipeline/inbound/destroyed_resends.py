"""Hold a message that comes again after its first verdict was destroyed with its day.

Its sender may have sent the trade again under a new reference. That trade may be destroyed too, so no check
for duplicates would find it. Only the sender knows, and the operator asks, as after a recovery
(node.pipeline.inbound.replayed_messages).

For example, A1 was rejected on Monday for an unknown fund, and instructed as A2 once the fund was added. The
firm destroys Monday. On Tuesday its FIX engine replays A1, or somebody drops Monday's file again.
"""

import sqlite3
from datetime import date
from typing import Final

from adapters.messages import CodedText
from node.consortium.network_state.ledger_time import to_local_time, to_microseconds
from node.consortium.network_state.state import NetworkState
from node.core.store import raw_table
from node.core.store.set_aside import REPLAYED, WorkItem, WorkKind, hold_replayed
from node.pipeline.clients.client import Client
from node.pipeline.history.destroyed_messages import was_destroyed
from node.pipeline.history.received_messages import MessageIdentity

_TOLERANCE_MICROSECONDS: Final = 120_000_000  # by which a client's clock may be ahead
_REFERENCE_CHARACTERS_MAX: Final = 100


def is_verdict_destroyed(
    connection: sqlite3.Connection,
    state: NetworkState,
    client: Client,
    raw: int,
    sent: MessageIdentity,
    day: date | None,
) -> bool:
    """Return whether a message of arrival `raw`, of which the node has no record, came on a destroyed day.

    day: its trade date. A trade of a destroyed day may have been instructed, and nothing could show that.
    """
    if not (days := state.shredded.get(state.now.sponsors.get(sent.sender, sent.sender))):
        return False
    if day in days or was_destroyed(connection, sent.sender, sent.reference, sent.content):
        return True
    link = client.settings.link
    if not link.has_session_store:
        return False
    # A session says when it first sent what it replays, so this holds even where the digests are lost.
    first = link.find_first_sending(raw_table.read_column(connection, raw, "bytes"))
    if first is None:
        return False
    earliest = max(to_microseconds(first) - _TOLERANCE_MICROSECONDS, 0)
    return to_local_time(earliest, state.genesis.time_zone).date() <= max(days)


def hold_destroyed(connection: sqlite3.Connection, client: Client, raw: int, sent: MessageIdentity) -> None:
    """Set such a message aside, unanswered, until an operator releases or dismisses it."""
    item = WorkItem(
        WorkKind.MESSAGE,
        key=f"{raw}/{sent.source}",
        subject=f"the repeated message raw:{raw} of client {client.name}",
        institution=sent.sender,
        client=client.name,
        source=sent.source,
        detail=REPLAYED,
    )
    question = CodedText("destroyed_resend_question", reference=sent.reference[:_REFERENCE_CHARACTERS_MAX])
    hold_replayed(connection, item, question, CodedText("alarm_destroyed_resend", client=client.name))
