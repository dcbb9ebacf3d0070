"""Route users' requests to their action handlers, inside the node."""

import asyncio
from collections.abc import Callable, Mapping
from contextlib import nullcontext, suppress
from dataclasses import replace
from functools import partial
from typing import Any, Final

from adapters.link import Receive
from node.consortium.network.network_file import Network
from node.consortium.setup.settings import NodeSettings
from node.core.keys.keyring import KeyRing
from node.core.rules.document import RulesDocument
from node.core.store.internal_errors import report_error
from node.core.store.raw_table import last_raw
from node.core.store.store import Store
from node.pipeline.clients.unapplied_messages import filter_behind, list_senders
from node.pipeline.preview.previewer import Previewer
from node.pipeline.publishing.replication import Replication
from node.reporting.inspection.store_reader import KnownRules
from node.workflow.action_handlers import (
    approvals,
    assignments,
    dismissals,
    fund_changes,
    guest_changes,
    notes,
    own_proposals,
    people_requests,
    previews,
    rule_changes,
    rule_signatures,
    ssi_changes,
    table_answers,
    trade_requests,
    uploads,
)
from node.workflow.action_handlers.earlier_messages import UnreadMessagesError
from node.workflow.action_handlers.protocol import (
    PREVIEWED,
    ActionHandler,
    ActionRequest,
    ActionResponse,
    ActionStatus,
    HandlerContext,
    LockScope,
    LockTimeoutError,
)
from node.workflow.action_handlers.take_overs import InstructionTakenError
from node.workflow.users.guest_users import is_at_guest
from node.workflow.users.roster import Roster
from node.workflow.users.user import User

BACKLOG_SECONDS = 5.0  # how long a request waits for earlier messages before its user is told
_POLL_SECONDS: Final = 0.05

HANDLERS: Final[Mapping[str, tuple[ActionHandler, LockScope | None]]] = {
    "accept invitation": (people_requests.handle_invitation, LockScope.PEOPLE),
    "act": (trade_requests.handle_action, LockScope.TRADES),
    "act on many": (trade_requests.handle_bulk_action, LockScope.TRADES),
    "answer": (approvals.handle_approval, None),  # takes the lock itself, and waits for the ledger without it
    "answer details": (ssi_changes.handle_ssi_approval, LockScope.DETAILS),
    "answer guests": (guest_changes.handle_guest_approval, LockScope.DETAILS),
    "assign": (assignments.handle_assignment, None),
    "answer people": (people_requests.handle_decision, LockScope.PEOPLE),
    "answer rules": (rule_signatures.handle_answer, LockScope.DETAILS),
    "check previews": (previews.check_previews, None),
    "correct": (trade_requests.handle_correction, LockScope.TRADES),
    "decline rules": (rule_signatures.handle_refusal, LockScope.DETAILS),
    "dismiss": (dismissals.handle_dismissal, None),
    "list": (uploads.handle_upload, LockScope.TRADES),
    "preview": (previews.handle_preview, None),
    "propose details": (ssi_changes.handle_ssi_proposal, LockScope.DETAILS),
    "propose fund": (fund_changes.handle_fund_proposal, LockScope.DETAILS),
    "propose guests": (guest_changes.handle_guest_proposal, LockScope.DETAILS),
    "propose people": (people_requests.handle_proposal, LockScope.PEOPLE),
    "propose table answers": (table_answers.handle_proposal, LockScope.TRADES),
    "read rule notes": (rule_signatures.handle_notes, None),
    "request rules": (rule_changes.handle_signing_request, None),
    "reset layout": (uploads.handle_layout_reset, None),
    "sign rules": (rule_signatures.handle_signature, LockScope.DETAILS),
    "submit rules": (rule_changes.handle_signed_rules, None),
    "withdraw proposal": (own_proposals.handle_withdrawal, LockScope.DETAILS),
    "word": (notes.handle_note, LockScope.NOTES),
}
_OF_TRADES: Final = ("act", "act on many", "answer", "correct", "list", "preview", "check previews")
GUEST_HANDLERS: Final = frozenset((*_OF_TRADES, "assign", "dismiss", "reset layout", "word"))


async def _resume(tools: HandlerContext) -> None:
    """Send what was approved before the node stopped."""
    try:
        await approvals.resume_approvals(tools)
    except Exception as error:  # noqa: BLE001 - no error may stop the node
        consequence = "It is sent at the next start of the node"
        report_error(tools.settings.data_folder, "sending what was approved", consequence, error)


class ActionDispatcher:
    """Routes each user request to its handler, under a lock per firm and scope; a busy lock gives LATER."""

    def __init__(self, settings: NodeSettings, network: Network, ring: KeyRing | None = None) -> None:
        self.replication = Replication()
        self.is_closed: Callable[[str], bool] = lambda _: False  # whether a firm is moving between nodes
        self._settings = settings
        self._network = network
        self._ring = ring
        self._roster = Roster(settings.data_folder)
        self._tools: HandlerContext | None = None

    async def run(
        self, receive: Receive, store: Store, queued: asyncio.Event, rules: KnownRules, previewer: Previewer
    ) -> None:
        """Resume unfinished approvals, then accept requests until cancelled."""
        tools = HandlerContext(
            self._settings, self._network, receive, store, queued, rules, self._ring, previewer
        )
        self._tools = tools
        try:
            await _resume(tools)
            await asyncio.Event().wait()
        finally:
            self._tools = None
            for task in tools.completions.values():
                task.cancel()
            await asyncio.gather(*tools.completions.values(), return_exceptions=True)

    def get_rules(self) -> Mapping[str, RulesDocument]:
        """Return the signed rules documents that the node has decrypted, by id. Thread-safe."""
        tools = self._tools
        return tools.rules() if tools is not None else {}

    def apply_settings(self, settings: NodeSettings) -> None:
        """Use these settings from now on."""
        self._settings = settings
        if self._tools is not None:
            self._tools = replace(self._tools, settings=settings)

    async def answer(self, asked: ActionRequest) -> ActionResponse:
        """Look up a request's user and run its handler. Raises KeyError for an unknown handler."""
        person = self._roster.find_user(asked.person)
        if person is None and self._tools is not None:
            return ActionResponse(ActionStatus.FORBIDDEN)
        return (
            await self.handle_as(person, asked.about, asked.what, self.replication.action_seconds)
            if person
            else ActionResponse(ActionStatus.LATER)
        )

    async def handle_as(
        self, person: User, about: str, what: Mapping[str, Any], seconds: float | None = None
    ) -> ActionResponse:
        """Run the handler named `about` for a given user, who may stand for an API client.

        The response waits until the action would survive the loss of this host. seconds: limits that
        wait, so that the page stays usable while the ledger is away.
        """
        if is_at_guest(person) and about not in GUEST_HANDLERS:
            return ActionResponse(ActionStatus.FORBIDDEN)
        institution = person.rights.institution
        with suppress(OSError, TimeoutError):  # the replication raises an alarm
            async with asyncio.timeout(seconds):
                await self.replication.copy_files(institution)  # an upload must precede its proposal
        response = await self._handle_in_turn(person, about, what)
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                await self.replication.wait(institution)
        return response

    async def _handle_in_turn(self, person: User, about: str, what: Mapping[str, Any]) -> ActionResponse:
        """Handle a request. If it must wait for earlier messages, begin anew once they are read.

        It holds no lock meanwhile, so that colleagues can go on resolving breaks.
        """
        if self._tools is None:
            return ActionResponse(ActionStatus.LATER)
        store, loop = self._tools.store, asyncio.get_running_loop()
        senders = list_senders(self._settings.clients, person.rights.institution, with_third_parties=True)
        find_behind = partial(filter_behind, senders=senders, last=store.read(last_raw))
        end = loop.time() + BACKLOG_SECONDS
        while True:
            try:
                return await self._handle(person, about, what, store.read(find_behind))
            except UnreadMessagesError as error:
                while not store.read(find_behind).isdisjoint(error.senders):
                    await asyncio.sleep(_POLL_SECONDS)
                    if loop.time() > end or not self._is_running():
                        return ActionResponse(ActionStatus.BACKLOG)
            except InstructionTakenError:  # a link that is down gives it back soon
                await asyncio.sleep(_POLL_SECONDS)
                if loop.time() > end:
                    return ActionResponse(ActionStatus.CHANGED)

    def _is_running(self) -> bool:
        return self._tools is not None

    async def _handle(
        self, person: User, about: str, what: Mapping[str, Any], behind: frozenset[str]
    ) -> ActionResponse:
        (topic, scope), tools = HANDLERS[about], self._tools
        if tools is None or self.is_closed(person.rights.institution):
            return ActionResponse(ActionStatus.LATER)
        try:
            async with tools.lock(person, scope) if scope else nullcontext():
                if isinstance(what.get(PREVIEWED), str):
                    status, _ = await previews.check_previews(tools, person, {about: (about, what)})
                    if status is not ActionStatus.DONE:
                        return ActionResponse(status)
                current = self._tools  # the rules may have been reloaded in the meantime
                return (
                    await topic(replace(current, behind=behind), person, what)
                    if current is not None
                    else ActionResponse(ActionStatus.LATER)
                )
        except LockTimeoutError:
            return ActionResponse(ActionStatus.LATER)
