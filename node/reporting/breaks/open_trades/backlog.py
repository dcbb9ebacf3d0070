"""Count a firm's received messages that appear in no trade yet, as in a burst or an outage."""

from datetime import datetime
from typing import Final

from node.consortium.network_state.ledger_time import from_microseconds, to_microseconds
from node.core.store import outbox_table
from node.pipeline.clients.permissions import AccessRights
from node.pipeline.clients.unapplied_messages import count_unread_messages, filter_behind, list_senders
from node.reporting.breaks.base.queue_models import Backlog
from node.reporting.inspection.store_reader import StoreReader

# A few messages are always on their way, and are reported only if they wait.
USUAL_SECONDS: Final = 10
USUAL_COUNT: Final = 5


def read_backlog(view: StoreReader, institution: str, at: datetime) -> Backlog | None:
    """Return what an institution has unread or in the outbox; None if that is no more than usual."""
    connection, clients = view.connection, view.settings.clients
    own = list_senders(clients, institution)
    third_parties = set(list_senders(clients, institution, with_third_parties=True)).difference(own)
    (unread, received), (answers, answered) = (
        count_unread_messages(connection, own),
        count_unread_messages(connection, third_parties),
    )
    queued, times = outbox_table.count_submissions(connection, institution), [received, answered]
    if (first := outbox_table.find_first_submission(connection, institution)) is not None:
        times.append(outbox_table.find_receipt_time(connection, first))
    oldest = min(filter(None, times), default=to_microseconds(at))
    is_usual = queued + answers <= USUAL_COUNT and to_microseconds(at) - oldest <= USUAL_SECONDS * 1_000_000
    if is_usual and not unread:  # one unread file hides all unsent trades, so the queue must say why
        return None
    return Backlog(messages=unread + queued, answers=answers, oldest=from_microseconds(oldest))


def is_processing(view: StoreReader, rights: AccessRights) -> bool:
    """Return whether a trade that a user cannot find may be among the firm's received messages."""
    firm, connection = rights.institution, view.connection
    return rights.copy_scope is None and bool(
        filter_behind(connection, list_senders(view.settings.clients, firm))
        or outbox_table.find_first_submission(connection, firm) is not None
    )
