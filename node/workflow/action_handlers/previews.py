"""Preview requests without carrying them out.

    "preview": {any key: [a handler's name, its arguments]}, for requests that are sent together
    "check previews": the same

A request whose "previewed" has the digest of a preview is carried out only if it still has that effect.
For the approval of standing data, node.pipeline.preview.standing_approval says which effects count.
"""

import asyncio
from collections.abc import Callable, Mapping
from typing import Any, Final

from node.core.store.internal_errors import report_error
from node.pipeline.clients.permissions import Permission
from node.pipeline.preview.models import UNKNOWN, ActionPreview
from node.pipeline.preview.previewer import PlannedChange
from node.workflow.action_handlers import (
    approvals,
    fund_changes,
    guest_changes,
    ssi_changes,
    trade_requests,
    uploads,
)
from node.workflow.action_handlers.late_answers import needs_second_person
from node.workflow.action_handlers.protocol import PREVIEWED, ActionResponse, ActionStatus, HandlerContext
from node.workflow.users.guest_users import is_at_guest, is_entered
from node.workflow.users.user import User

_PLANNERS: Final[Mapping[str, Callable[[HandlerContext, User, Mapping[str, Any]], PlannedChange | None]]] = {
    "act": trade_requests.plan_action,
    "answer": approvals.plan_approval,
    "answer details": ssi_changes.plan_ssi_approval,
    "answer guests": guest_changes.plan_guest_approval,
    "correct": trade_requests.plan_correction,
    "list": uploads.plan_upload,
    "propose details": ssi_changes.plan_ssi_proposal,
    "propose fund": fund_changes.plan_fund_proposal,
}


async def handle_preview(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> ActionResponse:
    """Return the previews by key, but none for a request whose handler would send nothing."""
    found = await _preview(tools, person, what)
    if needs_second_person(tools.settings, person.rights.institution):
        found = {key: one.model_copy(update={"late_trades": None}) for key, one in found.items()}
    if is_at_guest(person) and not is_entered(person.name):
        found = {key: one.model_copy(update={"is_of_guest": True}) for key, one in found.items()}
    return ActionResponse(ActionStatus.DONE, {key: one.model_dump(mode="json") for key, one in found.items()})


async def check_previews(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> ActionResponse:
    """List as "changed" the requests to leave out, so that the others have the effects that their user saw.

    The status is DONE if there are none, and LATER if the effects cannot be worked out.
    """
    left, changed = dict(what), list[str]()
    while seen := {key: one[PREVIEWED] for key, (_, one) in left.items() if one.get(PREVIEWED)}:
        found = await _preview(tools, person, left)
        if UNKNOWN in found.values():
            return ActionResponse(ActionStatus.LATER)
        if not (other := [key for key in seen if key in found and found[key].digest != seen[key]]):
            break
        changed += other
        left = {key: one for key, one in left.items() if key not in other}
    return ActionResponse(ActionStatus.CHANGED if changed else ActionStatus.DONE, {"changed": changed})


async def _preview(
    tools: HandlerContext, person: User, requests: Mapping[str, Any]
) -> dict[str, ActionPreview]:
    def plan() -> dict[str, PlannedChange]:
        changes = {key: _PLANNERS[about](tools, person, what) for key, (about, what) in requests.items()}
        return {key: one for key, one in changes.items() if one is not None}

    if tools.previewer is None or not ssi_changes.may_change(person, Permission.INSTITUTION):
        return {}
    try:
        return await tools.previewer.preview(
            person.rights.institution, await asyncio.to_thread(plan), as_sponsor=is_entered(person.name)
        )
    except Exception as error:  # noqa: BLE001 - an alarm is raised
        consequence = "The action is not carried out from the page"
        report_error(tools.settings.data_folder, "previewing an action", consequence, error)
        return dict.fromkeys(requests, UNKNOWN)
