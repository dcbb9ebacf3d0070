"""Propose answers to questions about a link's files, or the withdrawal of one. A colleague always approves.

"propose table answers": {"client": its name, "fields": the form's fields, "withdraw": the field of an answer}

With "reread": [ids of rejections], it proposes instead to read those messages of the link again.
"""

import asyncio
from collections.abc import Mapping
from hashlib import sha256
from typing import Any

from node.pipeline.clients.table_answers import REREAD, TABLE_ANSWERS, AnswerChange, load_answers
from node.pipeline.trade_notes.user_action import WORDS_CHARACTERS, UserActionKind
from node.workflow.action_handlers.approval_gate import PreparedAction, submit
from node.workflow.action_handlers.audit_records import build_user_action
from node.workflow.action_handlers.protocol import ActionResponse, ActionStatus, HandlerContext
from node.workflow.trade_actions.available_actions import is_served_here, may_act
from node.workflow.uploads.link_questions import fill_form, iter_table_clients, name_form_field
from node.workflow.uploads.rejected_messages import select_rereadable
from node.workflow.users.user import User


async def handle_proposal(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> ActionResponse:
    """Record a proposal. CHANGED means that none of its questions is open any more."""
    if not may_act(person.rights) or person.rights.client not in ("", what["client"]):
        return ActionResponse(ActionStatus.FORBIDDEN)
    change = await asyncio.to_thread(_build_change, tools, person.rights.institution, what)
    if isinstance(change, ActionStatus):
        return ActionResponse(change)
    content = change.model_dump_json()
    mark = sha256(f"{tools.settings.sp} {content}".encode()).hexdigest()[:32]
    proposal = build_user_action(
        person,
        UserActionKind.PROPOSED,
        id=f"propose:{TABLE_ANSWERS}:0:{mark}",
        trade=TABLE_ANSWERS,
        position=0,
        act=REREAD if change.rereads else TABLE_ANSWERS,
        words=", ".join(change.rereads.values())[:WORDS_CHARACTERS],
        offer=str(what["client"]),
        messages=content,
    )
    return await submit(tools, person, [PreparedAction((), proposal, lambda: proposal, needs_approval=True)])


def _build_change(
    tools: HandlerContext, institution: str, what: Mapping[str, Any]
) -> AnswerChange | ActionStatus:
    with tools.view() as view:
        if not is_served_here(view, institution):
            return ActionStatus.FORBIDDEN
        if "reread" in what:
            chosen = select_rereadable(view, institution, what["reread"])
            rereads = {one.id: one.reference for one in chosen if one.place.client == what["client"]}
            return AnswerChange(layout="", answers={}, rereads=rereads) if rereads else ActionStatus.CHANGED
        client = next(
            (one for one in iter_table_clients(view, institution) if one.name == what["client"]), None
        )
        if client is None:
            return ActionStatus.FORBIDDEN
        answers = fill_form(view, client, what["fields"]).chosen | {
            name: one.model_copy(update={"is_withdrawn": True})
            for name, one in load_answers(view.connection, client).items()
            if name_form_field(client, name) == what["withdraw"]
        }
    return AnswerChange(layout=client.layout_id, answers=answers) if answers else ActionStatus.CHANGED
