"""Sends an upload, if it still comes to the messages that the person has previewed.

what: {"list": its name, "told": the answers to its questions, "seen": the digest of the preview}.
"""

import asyncio
from collections.abc import Mapping
from functools import partial
from hashlib import sha256
from typing import Any

import structlog

from adapters.link import Arrival
from node.pipeline.clients.staff import encode_staff_messages
from node.pipeline.preview.previewer import PlannedChange
from node.pipeline.trade_notes.user_action import UserAction, UserActionKind, queue_user_action
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.action_handlers.approval_gate import PreparedAction, submit, wait_for_intake
from node.workflow.action_handlers.audit_records import build_user_action
from node.workflow.action_handlers.both_sides import SideCheck
from node.workflow.action_handlers.protocol import ActionResponse, ActionStatus, HandlerContext
from node.workflow.trade_actions.available_actions import is_served_here, may_act
from node.workflow.trade_actions.effect import UNKNOWN_EFFECT, classify_effects
from node.workflow.uploads.approval import UPLOAD_ACTION, WHOLE_UPLOAD, encode_upload
from node.workflow.uploads.arrivals import NAME_CHARACTERS, build_upload_arrival
from node.workflow.uploads.correction_preview import CorrectionPreview, preview_any_upload
from node.workflow.uploads.preview import Preview
from node.workflow.uploads.saved_layouts import RESET_ACTION, LayoutFolder
from node.workflow.uploads.storage import load_upload
from node.workflow.users.user import User

log = structlog.get_logger(__name__)


async def handle_upload(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> ActionResponse:
    """Send an upload if it still matches the user's preview. DONE means it is on disk.

    The response has "too_large" if the upload needs approval and does not fit into a proposal.
    """
    if not may_act(person.rights):
        return ActionResponse(ActionStatus.FORBIDDEN)
    if not await wait_for_intake(tools, person.rights.institution):
        return ActionResponse(ActionStatus.LATER)
    found = await asyncio.to_thread(_build_dispatch, tools, person, what)
    if isinstance(found, ActionStatus):
        return ActionResponse(found)
    answer = await submit(tools, person, [found])
    if answer.status is ActionStatus.DONE:
        log.info("page_sent_list", person=person.name, bytes=len((found.arrivals or found.files)[0].raw))
    return answer


def plan_upload(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> PlannedChange | None:
    """Return what `handle_upload` would send, at once or after an approval."""
    found = _build_dispatch(tools, person, what) if may_act(person.rights) else None
    return found.change if isinstance(found, PreparedAction) else None


def _build_dispatch(
    tools: HandlerContext, person: User, what: Mapping[str, Any]
) -> PreparedAction | ActionStatus:
    """Prepare an upload for the approval gate, or return a status if there is nothing to send."""
    rights, answers = person.rights, {str(to): str(text) for to, text in what["told"].items()}
    given = load_upload(tools.settings.data_folder, rights.institution, str(what["list"]))
    if given is None:
        return ActionStatus.CHANGED
    with tools.view() as view:
        if not is_served_here(view, rights.institution):
            return ActionStatus.FORBIDDEN
        preview = preview_any_upload(view, rights.institution, given, answers)
        if not preview.can_be_sent or preview.digest != what["seen"]:
            return ActionStatus.DONE if preview.is_sent else ActionStatus.CHANGED
        if SideCheck(view, person).bars_upload(preview):
            return ActionStatus.BOTH_SIDES
        if isinstance(preview, CorrectionPreview) and preview.corrected.arrival:
            return _prepare_correction(view, person, preview, preview.corrected.arrival)
        arrival = build_upload_arrival(view, rights.institution, person.name, preview.layout_id, preview.raw)
    if arrival is None:
        return ActionStatus.DONE
    record = _build_record(person, preview, arrival.origin)
    return PreparedAction((arrival,), record, partial(_build_proposal, record, preview))


def _prepare_correction(
    view: StoreReader, person: User, preview: CorrectionPreview, arrival: Arrival
) -> PreparedAction:
    """Prepare a correction. Only its own client's history tells what a change does, so any rule holds it."""
    corrected, effects = preview.corrected, [UNKNOWN_EFFECT]
    if corrected.new_trades:
        raws = ([encode_staff_messages(one)] for one in corrected.messages)
        effects = [each for one in raws for each in classify_effects(view, person.rights.institution, one)]
    record = _build_record(person, preview, f"list:correction:{sha256(arrival.raw).hexdigest()}")
    propose = partial(_build_proposal, record, preview)
    return PreparedAction((), record, propose, tuple(effects), files=(arrival,))


def _build_record(person: User, preview: Preview, name: str) -> UserAction:
    file = {"offer": sha256(preview.upload.file).hexdigest(), "words": preview.upload.name[:NAME_CHARACTERS]}
    return build_user_action(
        person, UserActionKind.ACTED, id=name, trade=WHOLE_UPLOAD, position=0, act=UPLOAD_ACTION, **file
    )


def _build_proposal(record: UserAction, preview: Preview) -> UserAction:
    effect = preview.effect
    proposed = {
        "id": f"propose:{WHOLE_UPLOAD}:0:{effect}",
        "offer": effect,
        "messages": encode_upload(preview.raw),
    }
    return record.model_copy(update={"did": UserActionKind.PROPOSED, **proposed})


async def handle_layout_reset(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> ActionResponse:
    """Record who resets a saved layout, and then delete it. what: {"layout": its id}."""
    if not may_act(person.rights):
        return ActionResponse(ActionStatus.FORBIDDEN)
    folder = LayoutFolder(tools.settings.data_folder, person.rights.institution)
    if layout := await asyncio.to_thread(folder.load, str(what["layout"])):
        record = build_user_action(
            person,
            UserActionKind.ACTED,
            id=f"{RESET_ACTION}:{layout.id}:{layout.at.isoformat()}",
            trade=WHOLE_UPLOAD,
            position=0,
            act=RESET_ACTION,
            offer=layout.file[:NAME_CHARACTERS],
        )
        await tools.store.write(lambda connection: queue_user_action(connection, record))
        tools.queued.set()
        await asyncio.to_thread(folder.reset, layout.id)
    return ActionResponse(ActionStatus.DONE)
