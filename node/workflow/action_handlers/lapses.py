"""Approvals that have lapsed: the trade changed before the node could send what was approved.

The SP that took the approval notes the lapse, and never sends it afterwards. The firm's other SPs see from
the ledger that an action on one trade has lapsed; they cannot tell that of a spreadsheet.
"""

import sqlite3
from collections.abc import Iterator
from datetime import date
from typing import Final, NamedTuple

from node.core.store.store import fetch_all
from node.pipeline.history.by_reference import find_ledger_submissions
from node.pipeline.settlement.records.decisions import is_decision
from node.pipeline.trade_notes.user_action import (
    StoredUserAction,
    UserAction,
    UserActionKind,
    iter_user_actions,
)
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.trade_actions.approval import find_proposal
from node.workflow.uploads.approval import WHOLE_UPLOAD

_NOTE: Final = "INSERT OR IGNORE INTO lapsed_approval (institution, proposal) VALUES (?, ?)"
_IS_NOTED: Final = "SELECT 1 FROM lapsed_approval WHERE institution = ? AND proposal = ?"


class LapsedApproval(NamedTuple):
    """A proposal that was approved and not sent."""

    proposal: UserAction
    approval: UserAction


def list_lapses(
    view: StoreReader, institution: str, *, trade: str | None = None, first: date | None = None
) -> Iterator[LapsedApproval]:
    """Yield the lapses after which nobody has acted on the trade, or sent a spreadsheet of that name."""
    known = list(iter_user_actions(view.connection, institution, trade=trade, first=first))
    approvals = {one.action.about: one for one in known if one.action.did is UserActionKind.APPROVED}
    latest = {
        (action.trade, action.words if action.trade == WHOLE_UPLOAD else ""): action
        for action, *_ in known
        if action.did in (UserActionKind.PROPOSED, UserActionKind.ACTED)
    }
    for action in latest.values():
        if action.id in approvals and _has_lapsed(view, approvals[action.id]):
            yield LapsedApproval(action, approvals[action.id].action)


def _has_lapsed(view: StoreReader, known: StoredUserAction) -> bool:
    approval = known.action
    if known.position is None or known.sp == view.settings.sp or approval.trade == WHOLE_UPLOAD:
        return is_lapse_recorded(view.connection, approval)
    return (
        not is_on_ledger(view, approval) and find_proposal(view, approval.institution, approval.about) is None
    )


def is_on_ledger(view: StoreReader, approval: UserAction) -> bool:
    """Tell whether the ledger has the approved action on one trade. A decision has no other entry."""
    return is_decision(approval) or any(
        find_ledger_submissions(view.connection, approval.offer, approval.institution)
    )


def note_lapse(connection: sqlite3.Connection, approval: UserAction) -> None:
    """Record for good that an approval has lapsed."""
    connection.execute(_NOTE, (approval.institution, approval.about))


def is_lapse_recorded(connection: sqlite3.Connection, approval: UserAction) -> bool:
    """Tell whether this node has recorded that an approval was not sent because the trade changed first."""
    return bool(fetch_all(connection, _IS_NOTED, approval.institution, approval.about))
