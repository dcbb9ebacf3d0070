"""Take items off the work queue that were handled outside Yakujo. Nothing is sent to the counterparty.

The request "dismiss" has {"items": [{"key", "trade", "reference"}], "reason"}. It is idempotent.
"""

import sqlite3
from collections.abc import Mapping
from typing import Any, Final

from node.pipeline.trade_notes.user_action import UserActionKind, queue_user_action
from node.reporting.breaks.base.dismissals import DISMISS, build_dismissal_id
from node.workflow.action_handlers.audit_records import build_user_action
from node.workflow.action_handlers.notes import sanitize_text
from node.workflow.action_handlers.protocol import ActionResponse, ActionStatus, HandlerContext
from node.workflow.trade_actions.available_actions import may_act
from node.workflow.users.user import User

REASON_CHARACTERS_MAX: Final = 200
NO_TRADE: Final = "-"


async def handle_dismissal(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> ActionResponse:
    """Record who dismissed the items, and why. A key counts only for the user's own institution."""
    reason = sanitize_text(str(what["reason"]))
    if not may_act(person.rights):
        return ActionResponse(ActionStatus.FORBIDDEN)
    if not reason or len(reason) > REASON_CHARACTERS_MAX:
        return ActionResponse(ActionStatus.CHANGED)
    actions = [
        build_user_action(
            person,
            UserActionKind.ACTED,
            id=build_dismissal_id(item["key"]),
            trade=item["trade"] or NO_TRADE,
            position=0,
            offer=item["reference"],
            act=DISMISS,
            words=reason,
        )
        for item in what["items"]
    ]

    def write(connection: sqlite3.Connection) -> None:
        for action in actions:
            queue_user_action(connection, action)

    await tools.store.write(write)
    tools.queued.set()
    return ActionResponse(ActionStatus.DONE)
