"""A client's session at its AMQP broker: takes messages, sends answers, and reconnects after each failure."""

import asyncio
import re
from collections import deque
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from importlib.util import find_spec
from typing import TYPE_CHECKING, Final

import structlog

from adapters.errors import YakujoError
from adapters.link import (
    Arrival,
    ClientUnreachableError,
    Delivery,
    DeliveryInDoubtError,
    DeliveryUnfinishedError,
    LinkFinding,
    OversizedInput,
    Receive,
    RejectionHandler,
    SessionStatus,
)
from adapters.links.amqp.credentials import AmqpCredentials, load_credentials
from adapters.links.amqp.errors import AmqpError
from adapters.links.amqp.origins import AmqpMessage, AmqpOrigins
from adapters.links.amqp.settings import AmqpLinkSettings
from adapters.messages import CodedText

if TYPE_CHECKING:
    from adapters.links.amqp.connection import AmqpConnection

RETRY_SECONDS_MIN, RETRY_SECONDS_MAX = 0.5, 30.0
_SENT_KEPT: Final = 1_000

_log = structlog.get_logger(__name__)


class AmqpSession:
    """One client's connection to its broker, and what is wrong with it."""

    def __init__(
        self, name: str, settings: AmqpLinkSettings, origins: AmqpOrigins, refusals: RejectionHandler
    ) -> None:
        self._name, self._settings, self._origins, self._refusals = name, settings, origins, refusals
        self._container_id = settings.container_id or "yakujo_" + re.sub(r"[^A-Za-z0-9]", "_", name)
        self._credentials = AmqpCredentials(None, None)
        self._connection: AmqpConnection | None = None
        self._fault = self._queue_fault = ""
        self._sent_ids: deque[str] = deque(maxlen=_SENT_KEPT)
        self._received = self._sent = 0

    async def serve(self, receive: Receive) -> None:
        """Pass incoming messages to `receive` until cancelled. Errors of `receive` end it."""
        pause, loop = RETRY_SECONDS_MIN, asyncio.get_running_loop()
        while True:
            started = loop.time()
            try:
                async with self._connect(self._container_id) as connection:
                    self._queue_fault = await connection.find_queue_fault()
                    await self._take_messages(connection, receive)
            except YakujoError as error:  # those of the store arrive in an ExceptionGroup
                self._note_fault(self._connection_fault(error))
            if loop.time() - started > RETRY_SECONDS_MAX:
                pause = RETRY_SECONDS_MIN
            await asyncio.sleep(pause)
            pause = min(2 * pause, RETRY_SECONDS_MAX)

    async def send(self, delivery: Delivery) -> None:
        """Send an answer, unless the broker has accepted it already. Raises ClientUnreachableError."""
        if delivery.id in self._sent_ids:
            return
        if (connection := self._connection) is None:
            raise ClientUnreachableError(self._fault or "not connected yet")
        if delivery.resumes and not connection.is_unconfirmed(delivery.id):
            raise DeliveryInDoubtError(
                "the connection ended before the AMQP broker confirmed the message: the node sends it again, "
                "or raises the alarm `in doubt`"
            )
        from adapters.links.amqp.messages import write_answer  # noqa: PLC0415 - it needs the extra

        encoded = write_answer(delivery, self._origins.correlation_id(delivery.answers), self._settings)
        try:
            await connection.send(delivery.id, encoded)
        except AmqpError as error:
            fault = CodedText("amqp_answers_wait", address=self._settings.address, reason=error.args[0])
            self._note_fault(fault)
            if connection.is_unconfirmed(delivery.id):
                raise DeliveryUnfinishedError(fault) from error
            raise ClientUnreachableError(fault) from error
        self._sent_ids.append(delivery.id)
        self._sent += 1
        if self._connection is not None:
            self._fault = ""

    async def check(self) -> list[LinkFinding]:
        """Log in and attach to both queues without taking or sending a message."""
        settings = self._settings
        try:  # under another container id, as some brokers would disconnect the running node
            async with self._connect(f"{self._container_id}_check") as connection:
                if fault := await connection.find_queue_fault():
                    return [LinkFinding("error", fault)]
                broker = f"{connection.product or 'the AMQP broker'} at {settings.address}"
        except YakujoError as error:
            return [LinkFinding("error", self._connection_fault(error))]
        found = [
            LinkFinding("ok", f"{broker} lets the node use {settings.in_queue} and {settings.out_queue}")
        ]
        if warning := self._credentials.expiry_warning:
            found.append(LinkFinding("warning", warning))
        return found

    def faults(self) -> dict[str, str]:
        """Return the current faults by subject."""
        subject = f"client {self._name}"
        found = {
            subject: self._fault,
            f"queue of {subject}": self._queue_fault,
            f"certificate for {subject}": self._credentials.expiry_warning,
        }
        return {
            about: CodedText("amqp_client_fault", client=self._name, fault=text)
            for about, text in found.items()
            if text
        }

    def status(self) -> SessionStatus:
        """Return the state of the connection, and the message counts since the session began."""
        return SessionStatus(
            protocol="AMQP",
            client=self._name,
            session=self._settings.in_queue,
            role="initiator",
            address=self._settings.address,
            connected=self._connection is not None,
            received=self._received,
            sent=self._sent,
            refused_by_engine=0,
        )

    @asynccontextmanager
    async def _connect(self, container_id: str) -> AsyncIterator["AmqpConnection"]:
        """Connect with the files as they are now, since passwords and certificates change."""
        if find_spec("proton") is None:
            raise AmqpError(CodedText("amqp_library_missing"))
        from adapters.links.amqp.connection import connect  # noqa: PLC0415 - it needs the extra

        self._credentials = await asyncio.to_thread(load_credentials, self._settings)
        async with connect(self._settings, self._credentials, container_id) as connection:
            yield connection

    async def _take_messages(self, connection: "AmqpConnection", receive: Receive) -> None:
        try:
            self._origins.begin_connection()
            self._connection, self._fault = connection, ""
            _log.info("broker_connected", client=self._name, address=self._settings.address)
            while True:
                batch = await connection.receive()
                origins = self._origins.assign(batch)
                async with asyncio.TaskGroup() as group:  # in order, and with one sync of the store
                    for origin, message in zip(origins, batch, strict=True):
                        group.create_task(self._store(origin, message, receive))
                self._origins.before_acknowledging()
                connection.acknowledge()
                self._received += len(batch)
        except OSError as error:
            raise AmqpError(CodedText("amqp_state_unusable", reason=str(error))) from error
        finally:
            self._connection = None

    async def _store(self, origin: str, message: AmqpMessage, receive: Receive) -> None:
        size_max = self._settings.bytes_max
        if message.size <= size_max:
            await receive(Arrival(self._name, origin, message.raw, message.problem))
        else:
            name = f"a message in {self._settings.in_queue}"
            oversized = OversizedInput(self._name, origin, name, message.size, size_max, "")
            await self._refusals.reject_oversized(oversized)

    def _connection_fault(self, error: YakujoError) -> CodedText:
        return CodedText("amqp_no_connection", address=self._settings.address, reason=error.args[0])

    def _note_fault(self, fault: str) -> None:
        """Record a fault, and log it unless it is the same as last time."""
        if fault != self._fault:
            self._fault = fault
            _log.warning("broker_not_reached", client=self._name, reason=str(fault))
