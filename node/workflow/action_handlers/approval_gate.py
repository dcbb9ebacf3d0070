"""The gate that everything passes which a person sends: it goes out, or waits for a second person.

Buttons, bulk actions, uploads, typed rows and the API's actions each build a `PreparedAction` and call
`submit`. Only node.workflow.action_handlers.approvals sends past the gate, and only what a second person has
approved.
"""

import asyncio
import sqlite3
from collections.abc import Callable, Sequence
from functools import partial
from hashlib import sha256
from itertools import chain
from typing import Final, NamedTuple

import structlog

from adapters.clock import epoch_microseconds
from adapters.link import Arrival
from canonical.encoding import canonical_bytes
from node.consortium.setup.page_settings import Act
from node.core.base.identity import CLIENT_LOGIN
from node.core.store import raw_table
from node.pipeline.clients.staff import staff_name
from node.pipeline.preview.previewer import PlannedChange
from node.pipeline.trade_notes.user_action import (
    BYTES_MAX,
    ID_CHARACTERS,
    MESSAGES_CHARACTERS,
    UserAction,
    queue_proposal,
    queue_user_action,
)
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.action_handlers.earlier_messages import require_read
from node.workflow.action_handlers.protocol import ActionResponse, ActionStatus, HandlerContext
from node.workflow.action_handlers.take_overs import take_over_now
from node.workflow.trade_actions.approval import needs_approval
from node.workflow.trade_actions.effect import ActionEffect, classify_effects
from node.workflow.users.guest_users import is_entered
from node.workflow.users.user import User

INTAKE_SECONDS = 5.0
_POLL_SECONDS: Final = 0.05

log = structlog.get_logger(__name__)


class PreparedAction(NamedTuple):
    """An action on one trade, or an upload, ready to be sent or held for approval as a whole.

    record: the audit record of who sent it. propose: builds the proposal if it is held. effects: those of
    a decision, which has no message. needs_approval: it needs a second person without any rule.
    files: a link's corrected messages. The intake would take their header for an imitation, so they are
    stored with the record.
    """

    arrivals: tuple[Arrival, ...]
    record: UserAction
    propose: Callable[[], UserAction]
    effects: tuple[ActionEffect, ...] = ()
    needs_approval: bool = False
    partner: str = ""  # the trade that it pairs with
    files: tuple[Arrival, ...] = ()

    @property
    def change(self) -> PlannedChange:
        """The action as the input of a dry run."""
        messages = tuple(one.raw for one in self.arrivals)
        return PlannedChange(messages, self.record, partner=self.partner, files=self.files)


async def submit(tools: HandlerContext, person: User, dispatches: Sequence[PreparedAction]) -> ActionResponse:
    """Send each prepared action, or propose it if the firm's rules require a second person's approval.

    The caller holds the firm's trade lock. The response's `more` has "proposed" (those trades' ids), or
    "too_large" if an action does not fit into a proposal, in which case nothing was done.
    Raises UnreadMessagesError and InstructionTakenError.
    """
    if person.name.startswith(CLIENT_LOGIN) and any(
        one.record.act == Act.APPROVE_DETAILS for one in dispatches
    ):
        return ActionResponse(
            ActionStatus.FORBIDDEN
        )  # the approver may hold the token, as with a change of SSIs

    def decide() -> list[UserAction | None]:
        with tools.view() as view:
            held = [one.propose() if is_held(view, person, one) else None for one in dispatches]
            sent = [one.record for one, proposal in zip(dispatches, held, strict=True) if proposal is None]
            require_read(view, tools.behind, sent)
            return held

    decided = await asyncio.to_thread(decide)
    proposals = [one for one in decided if one is not None]
    if not all(map(_fits, proposals)):
        return ActionResponse(ActionStatus.FORBIDDEN, {"too_large": True})
    free = [one for one, proposal in zip(dispatches, decided, strict=True) if proposal is None]
    records = [one.record for one in free]
    files = [file for one in free for file in one.files]
    queue = partial(_queue, tools=tools, proposals=proposals, records=records, files=files)
    await tools.store.write(queue)  # record the user first
    tools.queued.set()
    await asyncio.gather(*(tools.receive(arrival) for one in free for arrival in (*one.arrivals, *one.files)))
    for action in proposals:
        log.info("page_proposed", person=person.name, act=action.act, trade=action.trade)
    for action in records:
        log.info(
            "page_acted", person=person.name, act=action.act, trade=action.trade, position=action.position
        )
    return ActionResponse(
        ActionStatus.PROPOSED if proposals else ActionStatus.DONE,
        {"proposed": [one.trade for one in proposals]},
    )


def is_held(view: StoreReader, person: User, action: PreparedAction) -> bool:
    """Return whether an action must wait for a second person's approval."""
    if is_entered(person.name):  # a sponsor's user never speaks for a guest alone
        return True
    lei, page = person.rights.institution, view.settings.page
    rules = [rule for rule in page.approvals if rule.institution == lei] if page is not None else []
    if action.needs_approval or not rules:
        return action.needs_approval
    raws = [one.raw for one in action.arrivals]
    effects = chain(action.effects, classify_effects(view, lei, raws) if raws else ())
    return any(needs_approval(rules, effect) for effect in effects)


def _fits(proposal: UserAction) -> bool:
    room = BYTES_MAX - ID_CHARACTERS  # a repeated proposal gets a longer id
    return len(proposal.messages) <= MESSAGES_CHARACTERS and len(canonical_bytes(proposal)) <= room


def _queue(
    connection: sqlite3.Connection,
    tools: HandlerContext,
    proposals: Sequence[UserAction],
    records: Sequence[UserAction],
    files: Sequence[Arrival],
) -> None:
    for action in proposals:
        queue_proposal(connection, action)
    for action in records:
        take_over_now(connection, tools, action)
        queue_user_action(connection, action)
    store_files(connection, files)


def store_files(connection: sqlite3.Connection, files: Sequence[Arrival]) -> None:
    """Store a link's files that go on, each origin once. Receiving them afterwards wakes the intake."""
    for one in files:
        now, digest = epoch_microseconds(), sha256(one.raw).hexdigest()
        raw_table.insert(connection, one.client, one.origin, now, digest, one.raw, state="stored")


async def wait_for_intake(tools: HandlerContext, institution: str) -> bool:
    """Wait until the node has parsed all messages of a firm's users; return False on timeout.

    Until then, a row that corrects one of those messages would be taken for a new trade.
    """

    def is_busy() -> bool:
        with tools.view() as view:
            return has_unread_messages(view, institution)

    loop = asyncio.get_running_loop()
    end = loop.time() + INTAKE_SECONDS
    while await asyncio.to_thread(is_busy):
        if loop.time() > end:
            return False
        await asyncio.sleep(_POLL_SECONDS)
    return True


def has_unread_messages(view: StoreReader, institution: str) -> bool:
    """Return whether a message from a firm's users is stored but not yet parsed."""
    return raw_table.is_unread(view.connection, staff_name(institution))
