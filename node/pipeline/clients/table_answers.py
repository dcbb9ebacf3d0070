"""The answers that a firm has given on the page to questions about its link's files.

A proposal and its approval are user actions on the ledger, so the answers are audited, and a restore or a
standby has them. Nothing else records them.
"""

import sqlite3
from collections.abc import Iterable
from contextlib import suppress
from typing import Final, NamedTuple

from pydantic import BaseModel, ValidationError

from node.core.store.store import fetch_all
from node.pipeline.clients.table_client import TableClient
from node.pipeline.tables.base.questions import Option
from node.pipeline.trade_notes.user_action import UserAction, UserActionKind

TABLE_ANSWERS: Final = "table_answers"
"""The `act` of these user actions, and their placeholder for a trade's id."""
REREAD: Final = "read_again"
"""The `act` of those that answer no question, but choose rejected messages of any link to be read again."""
_PROPOSALS: Final = """
    SELECT own.deed, own.sp, answer.deed FROM deed AS own
    LEFT JOIN deed AS answer ON answer.institution = own.institution AND answer.id = 'answer:' || own.id
    WHERE own.trade = ? AND +own.institution = ? AND own.deed ->> 'did' = 'proposed'
    ORDER BY answer.position, own.position
"""


class TableAnswer(BaseModel, frozen=True):
    """An answer, with what is needed to show its question. is_withdrawn: the question is open again."""

    topic: str
    subject: str
    option: Option
    is_withdrawn: bool = False


class AnswerChange(BaseModel, frozen=True):
    """The content of a proposal. layout: the client's `layout_id`. answers: by the question's name.

    rereads: the references of the messages to read again, by the ids of their rejections.
    """

    layout: str
    answers: dict[str, TableAnswer]
    rereads: dict[str, str] = {}


class AnswerProposal(NamedTuple):
    """A proposal on the ledger. sp: the provider that took it. decision: a colleague's, if there is one."""

    action: UserAction
    change: AnswerChange
    sp: str
    decision: UserAction | None

    @property
    def is_approved(self) -> bool:
        """Whether a colleague has approved it."""
        return self.decision is not None and self.decision.did is UserActionKind.APPROVED


def load_answers(connection: sqlite3.Connection, client: TableClient) -> dict[str, TableAnswer]:
    """Return the answers in force for a client's files."""
    proposals = list_answer_proposals(connection, client.institution.lei)
    approved = (one.change for one in proposals if one.is_approved and one.change.layout == client.layout_id)
    return merge_answers(one.answers for one in approved)


def list_answer_proposals(connection: sqlite3.Connection, institution: str) -> list[AnswerProposal]:
    """List a firm's proposals: the open ones, and then the others in the order of their decisions."""
    found = list[AnswerProposal]()
    for text, sp, decided in fetch_all(connection, _PROPOSALS, TABLE_ANSWERS, institution):
        action, decision = (
            UserAction.model_validate_json(text),
            decided and UserAction.model_validate_json(decided),
        )
        found.append(AnswerProposal(action, read_change(action), sp, decision))
    return found


def read_change(proposal: UserAction) -> AnswerChange:
    """Return a proposal's content; none if a later release has written it in another form."""
    with suppress(ValidationError):
        return AnswerChange.model_validate_json(proposal.messages)
    return AnswerChange(layout="", answers={})


def merge_answers(changes: Iterable[dict[str, TableAnswer]]) -> dict[str, TableAnswer]:
    """Apply changes in order."""
    latest = {name: one for answers in changes for name, one in answers.items()}
    return {name: one for name, one in latest.items() if not one.is_withdrawn}


def extract_values(answers: dict[str, TableAnswer]) -> dict[str, str]:
    """Return answers as the reader takes them."""
    return {name: one.option.value for name, one in answers.items()}
