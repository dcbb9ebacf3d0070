"""Operators' commands to a running node: reload, redeliver, retry, dismiss, and session control.

The CLI sends them with `send_command`, and `OperatorCommandHandler` carries them out in the node.
"""

import asyncio
import sqlite3
from collections import deque
from collections.abc import Callable
from contextlib import suppress

from pydantic import BaseModel, ConfigDict

from adapters.clock import current_time
from adapters.errors import YakujoError
from adapters.link import SessionCommandError, SessionLink, implements
from node.consortium.setup.data_folder import is_running
from node.consortium.setup.settings import NodeSettings
from node.core.base.event_fanout import EventFanout
from node.core.base.named_tasks import run_together
from node.core.base.requests import queue_request, send_request, serve_requests
from node.core.keys.keyring import KeyRing
from node.core.ledger.ledger import Ledger
from node.core.store.archived_days import ArchivedDayError
from node.core.store.internal_errors import keep_running
from node.core.store.store import Store
from node.daemon.move_context import MoveContext
from node.daemon.move_service import COMPLETE_MOVE, PREPARE_MOVE, MoveService
from node.daemon.reload import OperatorResult, SettingsReloader
from node.daemon.retries import FailedWorkRetrier
from node.daemon.upgrade_finalizer import UpgradeFinalizer
from node.operations.firm_move.channel import MoveChannel
from node.pipeline.clients.client import Client
from node.pipeline.contracts.rejected_resends import RejectedResender, RewriteError
from node.pipeline.inbound.client_changes import ClientServices
from node.pipeline.replica.entry_applier import EntryHandlers
from node.pipeline.replica.replica import Replica
from node.pipeline.settlement.dispatch.obsolete_instructions import confirm_arrival, resend_current
from node.reporting.inspection.heartbeat import OperatorAction

READ_AGAIN = "reload"
WOULD_READ = "what a reload would do"
DELIVER_AGAIN = "deliver again"
ARRIVED = "arrived"
RETRY = "retry"
DISMISS = "dismiss"
RELEASE = "release replayed"
TAKE_OVER = "take over"
FETCH_SETTINGS = "fetch settings"
FINALIZE = "finalize upgrade"
HOLD_UPGRADE = "hold upgrade"
KEPT = 20


class NodeNotRunningError(YakujoError):
    """An operator's command cannot be carried out because no node is running."""


class OperatorCommand(BaseModel):
    """An operator's command to the node. word: a constant of this module, or a link's session command.

    number: its argument, if any; for redelivery the start time, in microseconds since 1970.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    word: str
    client: str = ""
    number: int = 0
    reference: str = ""


def send_command(settings: NodeSettings, order: OperatorCommand) -> OperatorResult:
    """Send a command to the running node and return the result.

    Raises NodeNotRunningError, NoResponseError.
    """
    if not is_running(settings.data_folder):
        raise NodeNotRunningError(
            f"no node runs on {settings.data_folder}: start it with `yakujo run`, which loads the settings"
        )
    return OperatorResult.model_validate_json(
        send_request(settings.data_folder, order.model_dump_json().encode())
    )


def build_command_handler(
    settings: NodeSettings,
    serving: ClientServices,
    handlers: EntryHandlers,
    ring: KeyRing,
    changed: EventFanout,
    taken_over: Callable[[NodeSettings], None],
    *,
    replica: Replica,
    ledger: Ledger,
) -> "OperatorCommandHandler":
    """Build the node's command handler. changed: set on new deliveries. taken_over: see SettingsReloader."""

    def announce(connection: sqlite3.Connection) -> None:
        if replica.caught_up.is_set():  # otherwise the first periodic round announces new custodians
            handlers.instructing.announce_start(connection, settings.sp)

    reloading = SettingsReloader(
        settings, serving, handlers.network_state, ring, taken_over, on_switch=announce
    )
    retrying = FailedWorkRetrier(serving, handlers, replica, changed, settings.data_folder)
    channel = MoveChannel(settings.sp, handlers.network_state, ring, ledger)
    node = MoveContext(handlers.network_state, ring, serving, reloading, channel, changed, replica.caught_up)
    redelivery, moving = Redelivery(serving.store, handlers, changed), MoveService(node, changed.add())
    upgrade = UpgradeFinalizer(settings, handlers, serving.store, ledger, replica.caught_up, changed)
    return OperatorCommandHandler(
        settings, reloading, serving, redelivery, retrying, moving=moving, upgrade=upgrade
    )


def request_reload(settings: NodeSettings) -> None:
    """Ask the node to reload its settings without waiting for the result, as on SIGHUP."""
    with suppress(FileNotFoundError):  # no data folder yet: the node reads its settings at start
        queue_request(settings.data_folder, OperatorCommand(word=READ_AGAIN).model_dump_json().encode())


class OperatorCommandHandler:
    """Carries out operators' commands in the node. last: the recent results, newest first."""

    def __init__(
        self,
        settings: NodeSettings,
        reloading: SettingsReloader,
        serving: ClientServices,
        redelivery: "Redelivery",
        retrying: FailedWorkRetrier,
        *,
        moving: MoveService,
        upgrade: UpgradeFinalizer,
    ) -> None:
        self.last: deque[OperatorAction] = deque(maxlen=KEPT)
        self._folder = settings.data_folder
        self._reloading = reloading
        self._serving = serving
        self._redelivery = redelivery
        self._retrying = retrying
        self._moving = moving
        self._upgrade = upgrade

    async def run(self) -> None:
        """Retry the work that was set aside, and handle commands until cancelled."""
        await self._reloading.begin()
        orders = serve_requests(self._folder, self._answer)
        retries = (
            ("retries", self._retrying.run_once()),
            ("awaited files", self._retrying.watch_day_files()),
        )
        upgrade = keep_running(self._folder, "upgrade", self._upgrade.run)
        await run_together(
            (("moves", self._moving.run()), ("upgrade", upgrade), ("orders", orders), *retries)
        )

    async def _answer(self, question: bytes) -> bytes:
        order = OperatorCommand.model_validate_json(question)
        if order.word == WOULD_READ:
            return (await self._reloading.preview()).model_dump_json().encode()
        outcome = await self._carry_out(order)
        for text in (*outcome.done, *(f"not done, {text}" for text in outcome.refused)):
            self.last.appendleft(OperatorAction(at=current_time(), text=text))
        return outcome.model_dump_json().encode()

    async def _carry_out(self, order: OperatorCommand) -> OperatorResult:
        if order.word == READ_AGAIN:
            outcome = await self._reloading.reload()
        elif order.word == DELIVER_AGAIN:
            outcome = await self._deliver_again(order)
        elif order.word == ARRIVED:
            outcome = await self._redelivery.confirm(order.client, order.reference)
        elif order.word == RETRY:
            outcome = await self._retrying.retry_all()
        elif order.word == RELEASE:
            outcome = await self._retrying.release(order.reference)
        elif order.word == DISMISS:
            outcome = await self._retrying.dismiss(order.reference)
        elif order.word in (PREPARE_MOVE, COMPLETE_MOVE):
            outcome = await self._moving.advance(order.word, order.reference, order.number)
        elif order.word in (FINALIZE, HOLD_UPGRADE):
            outcome = await self._upgrade.decide(order.reference.split(), is_final=order.word == FINALIZE)
        elif order.word in (TAKE_OVER, FETCH_SETTINGS):
            outcome = OperatorResult(refused=("this host is not a standby: run the command on the standby",))
        else:
            outcome = await self._order(order)
        return outcome

    async def _deliver_again(self, order: OperatorCommand) -> OperatorResult:
        about = f"client {order.client}"
        if order.client not in self._serving.clients:
            names = ", ".join(sorted(self._serving.clients))
            return OperatorResult(refused=(f"{about} is unknown: this node serves {names}",))
        client = self._serving.clients[order.client]
        link = client.settings.link
        try:
            rejected, count = await self._redelivery.rewrite_rejected(client, order.reference)
            if rejected:
                text = f"{about}: {rejected} rejected, {count} written anew with the current state"
                return OperatorResult(done=(f"{text}. Repeat this only if it has also lost other answers",))
            count, left_out = await self._redelivery.queue(order, as_new=link.delivers_once)
        except (ArchivedDayError, RewriteError) as error:
            return OperatorResult(refused=(f"{about}: {error}",))
        notes = tuple(f"{about}: instruction {one} is cancelled or replaced: not resent" for one in left_out)
        if not count:
            return OperatorResult(refused=notes or (f"{about}: no sent answer matches the selection",))
        what = "1 answer" if count == 1 else f"{count} answers"
        return OperatorResult(done=(f"{about}: {what} will be resent", *notes))

    async def _order(self, order: OperatorCommand) -> OperatorResult:
        found = [link for link in self._serving.links.values() if implements(link, SessionLink)]
        link = next((link for link in found if order.client in {s.client for s in link.status()}), None)
        about = f"client {order.client}"
        if link is None:
            return OperatorResult(
                refused=(f"{about} has no session at this node: `yakujo status` lists the sessions",)
            )
        try:
            return OperatorResult(
                done=(f"{about}: {await link.order(order.client, order.word, order.number)}",)
            )
        except SessionCommandError as error:
            return OperatorResult(refused=(f"{about}: {error}",))


class Redelivery:
    """Queues past deliveries to be sent to a client again."""

    def __init__(self, store: Store, handlers: EntryHandlers, changed: asyncio.Event) -> None:
        self._store = store
        self._handlers = handlers
        self._changed = changed

    async def rewrite_rejected(self, client: Client, reference: str) -> tuple[int, int]:
        """Queue the current state of what a client has rejected. See `RejectedResender.resend`."""
        deliveries, retry = self._handlers.deliveries, self._handlers.results.retry
        found = await self._store.write(
            lambda connection: RejectedResender(connection, deliveries, client, retry).resend(reference)
        )
        self._changed.set()
        return found

    async def queue(self, order: OperatorCommand, *, as_new: bool) -> tuple[int, list[str]]:
        """Requeue the deliveries that a command selects. See `resend_current`."""
        which = order.client, order.number, order.reference
        found = await self._store.write(lambda connection: resend_current(connection, *which, as_new=as_new))
        self._changed.set()
        return found

    async def confirm(self, client: str, reference: str) -> OperatorResult:
        """Record a person's word that a delivery in doubt has arrived."""
        if not await self._store.write(lambda connection: confirm_arrival(connection, client, reference)):
            text = f"client {client}: {reference} is not in doubt; `yakujo status` lists those that are"
            return OperatorResult(refused=(text,))
        self._changed.set()
        return OperatorResult(done=(f"client {client}: {reference} counts as delivered",))
