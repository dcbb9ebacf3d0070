"""Look up a submission's state and answers by its id."""

import datetime

from node.consortium.network_state.ledger_time import from_microseconds
from node.core.base.output_model import OutputModel
from node.core.store import delivery_table
from node.core.store.statements import declare
from node.reporting.inspection.message_state import read_message_state
from node.reporting.inspection.store_reader import StoreReader


class AnswerHead(OutputModel):
    """An answer to the submission. /v1/answers gives its content. taken: whether you have acknowledged it."""

    id: str
    kind: str
    status: str
    taken: bool


class SubmissionShown(OutputModel):
    """A submission. state: stored, held (pending), ordered (on its way to the ledger) or answered (rejected).

    received: when it arrived, or first arrived if the same bytes were sent several times.
    """

    id: str
    state: str
    received: datetime.datetime
    answers: tuple[AnswerHead, ...]


def find_submission(view: StoreReader, client: str, name: str) -> SubmissionShown | None:
    """Return the state of a client's submission; None if the client sent none with this id."""
    query = (
        "SELECT raw.state, received, raw.id FROM submission JOIN raw ON raw.id = raw"
        " WHERE source = ? AND submission.client = ?"
    )
    row = view.connection.execute(declare(query, "submission raw", text=1), (name, client)).fetchone()
    if row is None:
        return _unread(view, client, name)
    state = read_message_state(view.connection, name, client, row[2], row[0])
    return SubmissionShown(
        id=name, state=state, received=from_microseconds(row[1]), answers=_heads(view, client, name)
    )


def _unread(view: StoreReader, client: str, name: str) -> SubmissionShown | None:
    """Find a submission that is stored but not yet parsed."""
    query = "SELECT state, received FROM raw WHERE state = 'stored' AND +client = ? AND digest = ?"
    row = view.connection.execute(declare(query, "raw", text=2), (client, name)).fetchone()
    return (
        SubmissionShown(id=name, state=row[0], received=from_microseconds(row[1]), answers=())
        if row
        else None
    )


def _heads(view: StoreReader, client: str, name: str) -> tuple[AnswerHead, ...]:
    rows = delivery_table.answers_to(view.connection, name, client)
    return tuple(AnswerHead(id=row[0], kind=row[1], status=row[2], taken=bool(row[3])) for row in rows)
