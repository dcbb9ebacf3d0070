"""Items of the work queue that a user has assigned to a colleague.

An assignment is a user action on the ledger, so all of the institution's SPs see it, and the counterparty
does not. Its `words` are the assignee's full name, and empty if the item is unassigned again.
"""

import json
import sqlite3
from collections.abc import Iterable
from typing import Final

from node.core.store import outbox_table
from node.core.store.store import fetch_all
from node.pipeline.trade_notes.case import TradeCase
from node.pipeline.trade_notes.trade_note import Saying
from node.pipeline.trade_notes.user_action import UserAction

ASSIGN: Final = "assign"
"""The `act` of the user action. It is also its `trade`, because it is no action on a trade."""

_ASSIGNMENTS: Final = """
    SELECT deed FROM json_each(?2) AS asked CROSS JOIN deed WHERE institution = ?1
    AND deed.id > 'assign:' || asked.value || ':' AND deed.id < 'assign:' || asked.value || ';'
"""


def build_assignment_id(key: str, at: int) -> str:
    """Return the id of the user action that assigns an item. at: in microseconds."""
    return f"{ASSIGN}:{key}:{at}"


def find_assignments(
    connection: sqlite3.Connection, institution: str, keys: Iterable[str]
) -> dict[str, UserAction]:
    """Return the latest assignment of each item that has one, by the item's key."""
    asked = set(keys)
    queued = outbox_table.list_user_actions(connection, institution, ASSIGN)
    rows = fetch_all(connection, _ASSIGNMENTS, institution, json.dumps(list(asked)))
    texts = [*(text for (text,) in rows), *queued]
    actions = sorted(map(UserAction.model_validate_json, texts), key=lambda one: one.at)
    return {one.about: one for one in actions if one.about in asked}


def is_in_force(assignment: UserAction, case: TradeCase | None) -> bool:
    """Return whether no colleague has taken or given up the item's trade in its notes since."""
    notes = (one for one in (case.notes if case else ()) if one.institution == assignment.institution)
    return all(one.at <= assignment.at for one in notes if one.saying in (Saying.TAKEN, Saying.HANDED_BACK))
