"""How a proposal has ended, whatever it proposes: who ended it, and why.

Every end but an approval is recorded as a rejection, so that it holds at a provider on an earlier release.
That is a user action under the id of the proposal's decision, with the kind of end in `messages`. For a
change of standing data, it only explains the rejection that the change's own documents hold.
"""

import sqlite3
from enum import StrEnum
from typing import Final, NamedTuple

from node.core.base.identity import is_same_person
from node.core.store import outbox_table
from node.core.store.store import fetch_all
from node.pipeline.trade_notes.user_action import UserAction, UserActionKind, build_decision_id

_STANDING_DATA: Final = "standing_data"  # the placeholder for a trade's id


class ProposalEnd(StrEnum):
    """The end of a proposal. The last five are the ways in which it lapses."""

    APPROVED = "approved"
    REJECTED = "rejected"
    WITHDRAWN = "withdrawn"
    REPLACED = "replaced"  # by its author's later proposal
    OVERTAKEN = "overtaken"  # another change of the same data was approved
    OUTDATED = "outdated"  # its trades or data changed otherwise
    AUTHOR_REMOVED = "author_removed"
    EXPIRED = "expired"
    UNSENT = "unsent"  # it was approved, but its trades changed first


class ProposalOutcome(NamedTuple):
    """An end with the user who caused it, if anybody did. at: microseconds since 1970."""

    kind: ProposalEnd
    person: str = ""
    full_name: str = ""
    at: int = 0
    reason: str = ""

    @property
    def called(self) -> str:
        """The user's name, as shown."""
        return self.full_name or self.person


def build_end_record(
    firm: str, proposal: str, ending: ProposalOutcome, of: UserAction | None = None
) -> UserAction:
    """Build the record of a proposal's end. of: the proposal, if it is a user action itself."""
    return UserAction(
        institution=firm,
        id=build_decision_id(proposal),
        about=proposal,
        did=UserActionKind.TURNED_DOWN,
        person=ending.person,
        full_name=ending.full_name,
        at=ending.at,
        words=ending.reason,
        messages=ending.kind.value,
        trade=of.trade if of else _STANDING_DATA,
        position=of.position if of else 0,
        offer=of.offer if of else "",
        act=of.act if of else "",
    )


def read_ending(answer: UserAction) -> ProposalOutcome:
    """Read the answer to a proposal. An end that this release does not know is a rejection."""
    kind = next((one for one in ProposalEnd if one == answer.messages), ProposalEnd.REJECTED)
    kind = ProposalEnd.APPROVED if answer.did is UserActionKind.APPROVED else kind
    return ProposalOutcome(kind, answer.person, answer.full_name, answer.at, answer.words)


def find_ending(connection: sqlite3.Connection, firm: str, proposal: str) -> ProposalOutcome | None:
    """Return a proposal's recorded end. That of standing data counts before the ledger has it."""
    name, query = build_decision_id(proposal), "SELECT deed FROM deed WHERE institution = ? AND id = ?"
    queued = outbox_table.list_user_actions(connection, firm, _STANDING_DATA)
    texts = [*(text for (text,) in fetch_all(connection, query, firm, name)), *queued]
    return next(
        (read_ending(one) for one in map(UserAction.model_validate_json, texts) if one.id == name), None
    )


def explain_rejection(
    connection: sqlite3.Connection,
    firm: str,
    proposal: str,
    author: tuple[str, str],
    rejection: ProposalOutcome,
) -> ProposalOutcome:
    """Return the end that a rejection stands for. author: login and full name; their own is a withdrawal."""
    found = find_ending(connection, firm, proposal) or rejection
    is_own = found.kind is ProposalEnd.REJECTED and is_same_person(author, (found.person, found.full_name))
    return found._replace(kind=ProposalEnd.WITHDRAWN) if is_own else found
