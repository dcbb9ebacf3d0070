"""Handlers for rule changes, which an institution signs with its identity, away from the node.

    "request rules": {"proposal": its id}; the response has "request", the text of the signing request
    "submit rules": {"file": the text that `yakujo rules sign` wrote, "not_instructed": trade ids}

CHANGED comes with "reason", the cause of the rejection.
"""

import asyncio
import hashlib
import sqlite3
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any

import structlog

from adapters.errors import YakujoError
from node.consortium.network.act import AgreeRules, encode_act
from node.consortium.network.act_mandates import DeclineRules, SignByMandate
from node.consortium.network_state.proposals import ProposalState
from node.core.ledger.entry import Entry
from node.operations.governance.act_submission import build_act_entries
from node.operations.governance.decisions import find_proposal
from node.operations.governance.documents import read_proposed_document
from node.operations.governance.signing_requests import (
    SignedRules,
    build_signing_request,
    open_signed_document,
    parse_signed_rules,
)
from node.pipeline.clients.permissions import Permission
from node.pipeline.publishing.outbox import queue_public
from node.pipeline.trade_notes.user_action import UserActionKind, queue_user_action
from node.workflow.action_handlers.audit_records import build_user_action
from node.workflow.action_handlers.dismissals import NO_TRADE
from node.workflow.action_handlers.late_answers import NOT_INSTRUCTED, answer_in_advance, needs_second_person
from node.workflow.action_handlers.protocol import ActionResponse, ActionStatus, HandlerContext
from node.workflow.users.user import User

RULE_CHANGE = "rules"  # the `act` of the user action that records an upload; it sends no message
ON_LEDGER_SECONDS = 8.0
_POLL_SECONDS = 0.1

log = structlog.get_logger(__name__)


async def handle_signing_request(
    tools: HandlerContext, person: User, what: Mapping[str, Any]
) -> ActionResponse:
    """Build the request to sign the counterparty's proposal. Only the node has the document's key."""
    if not _may_act(person):
        return ActionResponse(ActionStatus.FORBIDDEN)
    institution = person.rights.institution

    def build() -> ActionResponse:
        with tools.view() as view:
            act = find_proposal(view.network_state, str(what["proposal"]), pending=True).act
            if not isinstance(act, AgreeRules) or institution not in (act.broker, act.investor):
                return ActionResponse(ActionStatus.FORBIDDEN)
            document = read_proposed_document(view, act, tools.ring)
            request = build_signing_request(view, institution, document)
        return ActionResponse(
            ActionStatus.DONE, {"request": request.model_dump_json(), "version": act.version}
        )

    try:
        return await asyncio.to_thread(build)
    except YakujoError as error:
        return ActionResponse(ActionStatus.CHANGED, {"reason": str(error)})


async def handle_signed_rules(tools: HandlerContext, person: User, what: Mapping[str, Any]) -> ActionResponse:
    """Put the institution's signed rules on the ledger: DONE if they are agreed, PROPOSED if they wait."""
    signed = parse_signed_rules(str(what["file"]).encode())
    if signed is None or not _may_act(person) or signed.statement.institution != person.rights.institution:
        return ActionResponse(ActionStatus.FORBIDDEN)
    if (known := await asyncio.to_thread(find_outcome, tools, signed.statement)) is not None:
        return known
    try:
        entries = await asyncio.to_thread(_build_entries, tools, signed)
    except YakujoError as error:
        return ActionResponse(ActionStatus.CHANGED, {"reason": str(error)})
    record = build_user_action(
        person,
        UserActionKind.ACTED,
        id=f"{RULE_CHANGE}:{hashlib.sha256(encode_act(signed.statement)).hexdigest()}",
        trade=NO_TRADE,
        position=0,
        offer="",
        act=RULE_CHANGE,
        messages=encode_act(signed.statement).decode(),
    )

    def queue(connection: sqlite3.Connection) -> None:
        if not needs_second_person(tools.settings, record.institution):  # one person uploads the file
            answer_in_advance(connection, person, what.get(NOT_INSTRUCTED, ()))
        for entry in entries:
            queue_public(connection, entry)
        queue_user_action(connection, record)

    await tools.store.write(queue)
    tools.queued.set()
    log.info("page_signed_rules", person=person.name, document=signed.statement.document)
    return await await_response(partial(find_outcome, tools, signed.statement))


async def await_response(find: Callable[[], ActionResponse | None]) -> ActionResponse:
    """Poll in a thread until the ledger has decided; LATER if that takes too long."""
    loop = asyncio.get_running_loop()
    end = loop.time() + ON_LEDGER_SECONDS
    while loop.time() < end:
        if (known := await asyncio.to_thread(find)) is not None:
            return known
        await asyncio.sleep(_POLL_SECONDS)
    return ActionResponse(ActionStatus.LATER)


def _may_act(person: User) -> bool:
    return person.may(Permission.ACT) and person.may(Permission.INSTITUTION)


def _build_entries(tools: HandlerContext, signed: SignedRules) -> list[Entry]:
    with tools.view() as view:
        return build_act_entries(view, [signed.statement], open_signed_document(signed, view.network.id))


def find_outcome(
    tools: HandlerContext, act: AgreeRules | SignByMandate | DeclineRules
) -> ActionResponse | None:
    """Return the outcome of a signature or refusal that is on the ledger; None if it is not."""
    with tools.view() as view:
        row = view.connection.execute(
            "SELECT fault FROM act WHERE act = ? ORDER BY fault IS NOT NULL LIMIT 1",
            (encode_act(act).decode(),),
        ).fetchone()
        if row is None:
            return None
        if row[0]:
            return ActionResponse(ActionStatus.CHANGED, {"reason": row[0]})
        if isinstance(act, DeclineRules):
            return ActionResponse(ActionStatus.DONE)
        state = find_proposal(
            view.network_state, (act if isinstance(act, AgreeRules) else act.agreement).id
        ).state
        if reason := view.network_state.agreed.list_void((act.broker, act.investor)).get(act.version):
            return ActionResponse(ActionStatus.CHANGED, {"reason": reason})
    statuses = {ProposalState.DECIDED: ActionStatus.DONE, ProposalState.PENDING: ActionStatus.PROPOSED}
    if state in statuses:
        return ActionResponse(statuses[state])
    return ActionResponse(
        ActionStatus.CHANGED, {"reason": "the proposal was withdrawn, declined or replaced"}
    )
