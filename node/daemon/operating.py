"""Operators' commands to a running node: reload, redeliver, retry, dismiss, and session control.

The CLI sends them with `operate`, and `Operating` carries them out in the node.
"""

import asyncio
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from datetime import UTC, datetime

from pydantic import BaseModel, ConfigDict

from adapters.errors import YakujoError
from adapters.link import CommandFailedError, SessionLink
from node.base.named_tasks import run_together
from node.base.requests import answer_all, ask, tell
from node.daemon.reloading import Outcome, Reloading
from node.daemon.retrying import Retrying
from node.inbound.client_changes import Serving
from node.inspection.heartbeat import OperatorAction
from node.keys.keyring import KeyRing
from node.replica.application import Handlers
from node.replica.replica import Replica
from node.setup.data_folder import is_running
from node.setup.settings import NodeSettings
from node.store.delivery_table import queue_again
from node.store.sealed_days import SealedDayError
from node.store.store import Store

READ_AGAIN = "reload"
WOULD_READ = "what a reload would do"
DELIVER_AGAIN = "deliver again"
RETRY = "retry"
DISMISS = "dismiss"
KEPT = 20


class NotOperatedError(YakujoError):
    """An operator's command cannot be carried out because no node is running."""


class Order(BaseModel):
    """An operator's command to the node. word: a constant of this module, or a link's session command.

    number: its argument, if any; for redelivery the start time, in microseconds since 1970.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    word: str
    client: str = ""
    number: int = 0
    reference: str = ""


def operate(settings: NodeSettings, order: Order) -> Outcome:
    """Send a command to the running node and return the result. Raises NotOperatedError, NoAnswerError."""
    if not is_running(settings.data_folder):
        raise NotOperatedError(
            f"no node runs on {settings.data_folder}: start it with `yakujo run`, which reads all files"
        )
    return Outcome.model_validate_json(ask(settings.data_folder, order.model_dump_json().encode()))


def operating_on(
    settings: NodeSettings,
    serving: Serving,
    handlers: Handlers,
    ring: KeyRing,
    changed: asyncio.Event,
    taken_over: Callable[[NodeSettings], None],
    *,
    replica: Replica,
) -> "Operating":
    """Build the node's command handler. changed: set on new deliveries. taken_over: see Reloading."""
    reloading = Reloading(settings, serving, handlers.register, ring, taken_over)
    retrying = Retrying(serving, handlers, replica, changed)
    return Operating(settings, reloading, serving, Redelivery(serving.store, changed), retrying)


def read_again(settings: NodeSettings) -> None:
    """Ask the node to reload its settings without waiting for the result, as on SIGHUP."""
    with suppress(FileNotFoundError):  # it has not even a data folder yet, and will read them
        tell(settings.data_folder, Order(word=READ_AGAIN).model_dump_json().encode())


class Operating:
    """Carries out operators' commands in the node. last: the recent results, newest first."""

    def __init__(
        self,
        settings: NodeSettings,
        reloading: Reloading,
        serving: Serving,
        redelivery: "Redelivery",
        retrying: Retrying,
    ) -> None:
        self.last: deque[OperatorAction] = deque(maxlen=KEPT)
        self._folder = settings.data_folder
        self._reloading = reloading
        self._serving = serving
        self._redelivery = redelivery
        self._retrying = retrying

    async def run(self) -> None:
        """Retry the work that was set aside, and handle commands until cancelled."""
        await self._reloading.begin()
        orders = answer_all(self._folder, self._answer)
        await run_together((("orders", orders), ("retries", self._retrying.run_once())))

    async def _answer(self, question: bytes) -> bytes:
        order = Order.model_validate_json(question)
        if order.word == WOULD_READ:
            return (await self._reloading.look()).model_dump_json().encode()
        if order.word == READ_AGAIN:
            outcome = await self._reloading.reload()
        elif order.word == DELIVER_AGAIN:
            outcome = await self._deliver_again(order)
        elif order.word == RETRY:
            outcome = await self._retrying.retry_all()
        elif order.word == DISMISS:
            outcome = await self._retrying.dismiss(order.reference)
        else:
            outcome = await self._order(order)
        for text in (*outcome.done, *(f"not done, {text}" for text in outcome.refused)):
            self.last.appendleft(OperatorAction(at=datetime.now(UTC), text=text))
        return outcome.model_dump_json().encode()

    async def _deliver_again(self, order: Order) -> Outcome:
        about = f"client {order.client}"
        if order.client not in self._serving.clients:
            names = ", ".join(sorted(self._serving.clients))
            return Outcome(refused=(f"{about}: this node serves {names}",))
        link = self._serving.clients[order.client].settings.link
        try:
            count = await self._redelivery.queue(order, as_new=link.delivers_once)
        except SealedDayError as error:
            return Outcome(refused=(f"{about}: {error}",))
        if not count:
            return Outcome(refused=(f"{about}: nothing went out that fits",))
        what = "1 answer goes" if count == 1 else f"{count} answers go"
        return Outcome(done=(f"{about}: {what} out again",))

    async def _order(self, order: Order) -> Outcome:
        found = [link for link in self._serving.links.values() if isinstance(link, SessionLink)]
        link = next((link for link in found if order.client in {s.client for s in link.status()}), None)
        about = f"client {order.client}"
        if link is None:
            return Outcome(refused=(f"{about} has no session at this node: `yakujo status` lists them",))
        try:
            return Outcome(done=(f"{about}: {await link.order(order.client, order.word, order.number)}",))
        except CommandFailedError as error:
            return Outcome(refused=(f"{about}: {error}",))


class Redelivery:
    """Queues past deliveries to be sent to a client again."""

    def __init__(self, store: Store, changed: asyncio.Event) -> None:
        self._store = store
        self._changed = changed

    async def queue(self, order: Order, *, as_new: bool) -> int:
        """Requeue the deliveries that a command selects, and count them. as_new: see queue_again."""
        which = order.client, order.number, order.reference
        count = await self._store.write(lambda connection: queue_again(connection, *which, as_new=as_new))
        self._changed.set()
        return count
