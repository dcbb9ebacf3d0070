"""List rejected client messages for operators."""

import json
from collections.abc import Sequence
from datetime import datetime

from canonical.problems import Problem
from node.consortium.network_state.ledger_time import from_microseconds
from node.core.base.output_model import OutputModel
from node.core.store import delivery_table
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.history.message_state import format_origin
from node.reporting.inspection.store_reader import StoreReader


class RejectedMessage(OutputModel):
    """A client's rejected message, with the reasons.

    came_as: the file name, or the link's name for the message. answered: whether the client got a rejection;
    custodians' formats have none.
    """

    at: datetime
    client: str
    reference: str
    came_as: str
    text: str
    problems: tuple[Problem, ...]
    answered: bool = True


# The same bytes may come in several files: a rejection's id names the arrival (see inbound/processor.py). A
# rejection on the ledger has no such id, and only one arrival.
_REFUSED = """
    SELECT refused.at, refused.client, refused.reference, COALESCE(raw.origin, ''), text, problems, source
    FROM refused LEFT JOIN submission USING (source, client)
    LEFT JOIN raw ON raw.client = refused.client AND raw.id = CASE instr(refused.id, '-refused-')
        WHEN 0 THEN submission.raw
        ELSE CAST(substr(refused.id, instr(refused.id, '-refused-') + 9) AS INTEGER) END
    WHERE (?1 IS NULL OR refused.client = ?1)
        AND (?2 IS NULL OR instr(refused.reference, ?2) OR instr(raw.origin, ?2))
    ORDER BY refused.at DESC, refused.id LIMIT ?3
"""


def list_rejected_messages(
    view: StoreReader, client: str | None, find: str | None, limit: int
) -> list[RejectedMessage]:
    """List rejected messages, newest first. find: a substring of the reference or file name."""
    statement = declare(_REFUSED, "submission raw", reference=2, text=2)
    rows = fetch_all(view.connection, statement, client, find, limit)
    return [
        RejectedMessage(
            at=from_microseconds(at),
            client=name,
            reference=reference,
            came_as=format_origin(origin),
            text=text,
            problems=tuple(Problem.model_validate(each) for each in json.loads(problems)),
            answered=delivery_table.has_rejection(view.connection, source, name),
        )
        for at, name, reference, origin, text, problems, source in rows
    ]


def read_rejection_texts(view: StoreReader, sources: Sequence[str]) -> dict[str, str]:
    """Return the rejection text of each rejected message, by source."""
    query = "SELECT source, text FROM refused WHERE source IN (SELECT value FROM json_each(?))"
    return dict(fetch_all(view.connection, query, json.dumps(sources)))
