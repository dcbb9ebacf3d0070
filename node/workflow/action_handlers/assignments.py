"""Assign items of the work queue to a colleague. Nothing is sent to the counterparty.

The request "assign" has {"items": [{"key", "reference"}], "assignee": a sign-in name, or "" for nobody}.
"""

import sqlite3
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from adapters.clock import epoch_microseconds
from node.pipeline.clients.permissions import Permission
from node.pipeline.trade_notes.user_action import UserActionKind, queue_user_action
from node.reporting.breaks.base.assignments import ASSIGN, build_assignment_id, find_assignments
from node.workflow.action_handlers.audit_records import build_user_action
from node.workflow.action_handlers.protocol import ActionResponse, ActionStatus, HandlerContext
from node.workflow.trade_actions.available_actions import may_act
from node.workflow.users.roster import get_roster
from node.workflow.users.user import User


async def handle_assignment(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> ActionResponse:
    """Record who assigned the items to whom. A key counts only for the user's own institution."""
    if not may_act(person.rights):
        return ActionResponse(ActionStatus.FORBIDDEN)
    institution = person.rights.institution
    assignee = {"": "", **list_assignees(tools.settings.data_folder, institution)}.get(what["assignee"])
    if assignee is None:
        return ActionResponse(ActionStatus.CHANGED)
    references, now = {one["key"]: one["reference"] for one in what["items"]}, epoch_microseconds()

    def write(connection: sqlite3.Connection) -> None:
        earlier = find_assignments(connection, institution, references)
        for key, reference in references.items():
            at = max(now, earlier[key].at + 1) if key in earlier else now  # another SP's clock may be ahead
            fields = {"id": build_assignment_id(key, at), "at": at, "about": key, "offer": reference}
            action = build_user_action(
                person, UserActionKind.ACTED, act=ASSIGN, trade=ASSIGN, position=0, words=assignee, **fields
            )
            queue_user_action(connection, action)

    await tools.store.write(write)
    tools.queued.set()
    return ActionResponse(ActionStatus.DONE)


def list_assignees(data_folder: Path, institution: str) -> dict[str, str]:
    """Return the full names of those who may act or approve for a firm at this SP, by sign-in name."""
    people = get_roster(data_folder).list_colleagues(institution).items()
    return {
        name: one.full_name
        for name, one in sorted(people, key=lambda pair: pair[1].full_name)
        if one.rights.copy_scope is None and (one.may(Permission.ACT) or one.may(Permission.APPROVE))
    }
