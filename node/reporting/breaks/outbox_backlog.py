"""Count messages that wait for the ledger, as in an outage, and so appear in no trade yet."""

from datetime import datetime
from typing import Final

from node.consortium.network_state.ledger_time import to_microseconds
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.reporting.inspection.store_reader import StoreReader

USUAL_SECONDS: Final = 10  # a shorter wait for the ledger is not reported

# The outbox is in arrival order, so its first row has waited longest.
_WAITING: Final = "FROM outbox WHERE kind = 'submission' AND sender = ?"
_FIRST: Final = f"SELECT id {_WAITING} ORDER BY id LIMIT 1"
_COUNT: Final = f"SELECT COUNT(*) {_WAITING}"
_RECEIVED: Final = """
    SELECT MIN(received) FROM outbox
    JOIN submission ON source = json_extract(CAST(body AS TEXT), '$.source') JOIN raw ON raw.id = raw
    WHERE outbox.id = ?
"""


def count_backlog(view: StoreReader, institution: str, at: datetime) -> int:
    """Count an institution's messages in the outbox; 0 unless one has waited over USUAL_SECONDS."""
    first = fetch_all(view.connection, _FIRST, institution)
    if not first:
        return 0
    ((received,),) = fetch_all(view.connection, declare(_RECEIVED, "submission raw"), *first[0])
    if received is not None and to_microseconds(at) - received <= USUAL_SECONDS * 1_000_000:
        return 0
    ((count,),) = fetch_all(view.connection, _COUNT, institution)
    return int(count)
