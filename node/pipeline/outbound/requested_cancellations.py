"""Find the requests to cancel that reach a party in no answer, so that they must be copied to it.

A party learns of a request by a new status of its own messages. One that has only affirmed over FIX, or on
the page, has no message that can be answered.
"""

import json
import sqlite3
from collections.abc import Sequence

from canonical.answer import Answer, answers
from canonical.message import Cancellation, Message
from canonical.result import Result
from node.core.store import outcome_table
from node.pipeline.clients.client import Client
from node.pipeline.history.message_state import find_senders
from node.pipeline.outbound.after_consent import CONSENTS, readdress_to_replaced


def list_unreported(
    connection: sqlite3.Connection, clients: Sequence[Client], messages: Sequence[Message], position: int
) -> list[Cancellation]:
    """List the cancellations to copy of the request at a ledger position. clients: all of one party's."""
    cancellations = [one for one in messages if isinstance(one, Cancellation)]
    outcomes = outcome_table.results_at(connection, position) if cancellations and clients else ()
    # A request to cancel may also reject the party's own amendment. That answer does not mention the request.
    for result in (
        one for one in outcomes if isinstance(one, Result) and one.change and not one.change.refused
    ):
        direct = answers(result, clients[0].institution.role)
        every = (each for one in direct for each in (one, *readdress_to_replaced(connection, one)))
        if any(_is_written(connection, clients, one) for one in every):
            return []
    return cancellations


def _is_written(connection: sqlite3.Connection, clients: Sequence[Client], answer: Answer) -> bool:
    """Return whether a client gets an answer. Another provider answers a statement that was sent there."""
    if not (senders := find_senders(connection, answer.to[0].raw)):
        return answer.to[0].kind not in CONSENTS
    sent = ((one, *senders[one.name]) for one in clients if one.name in senders)
    return any(client.answer(mapping, answer, json.loads(echo)) for client, mapping, echo in sent)
