"""One AMQP 1.0 connection with a receiver and a sender: proton's protocol engine on an asyncio socket.

    async with connect(settings, credentials, container_id) as connection:
        batch = await connection.receive()      what has arrived, in order
        connection.acknowledge()                when the batch is stored, and not before
        await connection.send(id, encoded)      returns when the broker has accepted it

The engine does no I/O, so the link needs no thread, and TLS is Python's own. Failures raise AmqpError.
"""

import asyncio
import os
import ssl
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress
from typing import Any, Final, cast

import proton
from typing_extensions import override

from adapters.links.amqp.credentials import AmqpCredentials
from adapters.links.amqp.errors import AmqpError
from adapters.links.amqp.messages import ENVELOPE_BYTES_MAX, read_message
from adapters.links.amqp.origins import AmqpMessage
from adapters.links.amqp.queue_type import QueueTypeQuery
from adapters.links.amqp.settings import AmqpLinkSettings
from adapters.messages import CodedText

CONNECT_SECONDS: Final = 20
SEND_SECONDS: Final = 30
_QUERY_SECONDS: Final = 5
_CLOSE_SECONDS: Final = 2
_CREDIT_MAX: Final = 50  # messages that the broker may send ahead of our acknowledgements
_BUFFERED_BYTES_MAX: Final = 100_000_000
_FRAME_BYTES_MAX: Final = 128 * 1024
_REASON_CHARACTERS_MAX: Final = 200


@asynccontextmanager
async def connect(
    settings: AmqpLinkSettings, credentials: AmqpCredentials, container_id: str
) -> AsyncIterator["AmqpConnection"]:
    """Connect, log in and attach to both queues. No message is taken until `receive` is called."""
    connection = AmqpConnection(settings, credentials.password, container_id)
    try:
        try:
            async with asyncio.timeout(CONNECT_SECONDS):
                await asyncio.get_running_loop().create_connection(
                    lambda: connection,
                    settings.host,
                    settings.tcp_port,
                    ssl=credentials.tls,
                    server_hostname=(settings.server_name or settings.host) if credentials.tls else None,
                )
                await connection.wait_until_attached()
        except TimeoutError as error:
            raise AmqpError(CodedText("amqp_timeout", seconds=CONNECT_SECONDS)) from error
        except (OSError, UnicodeError) as error:  # UnicodeError: a host name that DNS cannot hold
            raise AmqpError(_explain_socket_error(error)) from error
        yield connection
    finally:
        await connection.close()


class AmqpConnection(asyncio.Protocol):
    """An open connection to a client's broker; `connect` makes it."""

    def __init__(self, settings: AmqpLinkSettings, password: str | None, container_id: str) -> None:
        self._settings = settings
        self._socket: asyncio.Transport | None = None
        self._timer: asyncio.TimerHandle | None = None
        self._changed = asyncio.Event()
        self._failure = ""
        self._engine, self._connection = _start_engine(settings, password, container_id)
        self._events = proton.Collector()
        self._connection.collect(self._events)
        self._session = self._connection.session()
        self._session.open()
        source, target = map(settings.queue_address, (settings.in_queue, settings.out_queue))
        self._receiver, self._sender = self._session.receiver(source), self._session.sender(target)
        _attach(self._receiver, self._receiver.source, source)
        _attach(self._sender, self._sender.target, target)
        self._partial, self._partial_size = bytearray(), 0  # of the message that is arriving
        self._arrived: list[tuple[Any, AmqpMessage]] = []
        self._unacknowledged: list[Any] = []
        self._unconfirmed: dict[str, Any] = {}

    @property
    def product(self) -> str:
        """The name and version that the broker gives for itself; empty if it gives none."""
        given = self._connection.remote_properties or {}
        return _one_line(" ".join(str(given[key]) for key in ("product", "version") if key in given))

    async def wait_until_attached(self) -> None:
        """Wait until the broker has attached both queues. It refuses one by attaching without an address."""
        receiver, sender = self._receiver, self._sender
        await self._wait_until(lambda: receiver.remote_source.address and sender.remote_target.address)

    async def find_queue_fault(self) -> str:
        """Return the fault if RabbitMQ says that in_queue is a stream; else empty."""
        settings = self._settings
        if settings.broker != "rabbitmq":
            return ""
        query = QueueTypeQuery(self._connection, settings.queue_address(settings.in_queue))
        self._advance()
        with suppress(TimeoutError):
            async with asyncio.timeout(_QUERY_SECONDS):
                await self._wait_until(query.has_ended)
        is_stream = query.finish() == "stream"
        self._advance()
        return CodedText("amqp_queue_is_stream", queue=settings.in_queue) if is_stream else ""

    async def receive(self) -> list[AmqpMessage]:
        """Wait for messages, and return all that have arrived."""
        window = min(_CREDIT_MAX, _BUFFERED_BYTES_MAX // self._settings.bytes_max)
        while not self._arrived:
            if (credit := window - self._receiver.credit) > 0:
                self._receiver.flow(credit)
                self._advance()
            await self._wait_until(lambda: self._arrived or not self._receiver.credit)
        batch, self._arrived = self._arrived, []
        self._unacknowledged += [delivery for delivery, _ in batch]
        return [message for _, message in batch]

    def acknowledge(self) -> None:
        """Accept all messages that `receive` has returned, so that the broker deletes them."""
        for delivery in self._unacknowledged:
            delivery.update(proton.Delivery.ACCEPTED)
            delivery.settle()
        self._unacknowledged.clear()
        self._advance()

    def is_unconfirmed(self, message_id: str) -> bool:
        """Return whether a message was transferred, and `send` has not seen the broker's outcome."""
        return message_id in self._unconfirmed

    async def send(self, message_id: str, encoded: bytes) -> None:
        """Send a message and wait until the broker accepts it.

        After a timeout, a call with the same id waits for the first transfer and does not send another.
        """
        queue, size_max = self._settings.out_queue, self._sender.remote_max_message_size
        if 0 < size_max < len(encoded):  # the broker would detach, and stop the incoming messages too
            raise AmqpError(CodedText("amqp_answer_too_large", size=len(encoded), size_max=size_max))
        if (delivery := self._unconfirmed.get(message_id)) is None:
            if self._failure:
                raise AmqpError(self._failure)
            delivery = self._unconfirmed[message_id] = self._sender.delivery(self._sender.delivery_tag())
            self._sender.stream(encoded)
            self._sender.advance()
            self._advance()
        try:
            async with asyncio.timeout(SEND_SECONDS):
                await self._wait_until(lambda: _has_outcome(delivery))
        except TimeoutError as error:
            raise AmqpError(
                CodedText("amqp_answer_unconfirmed", queue=queue, seconds=SEND_SECONDS)
            ) from error
        outcome, condition = delivery.remote_state, delivery.remote.condition
        self._unconfirmed.pop(message_id).settle()
        if outcome != proton.Delivery.ACCEPTED:
            reason = _describe(condition) or getattr(outcome, "name", "no outcome").lower()
            raise AmqpError(CodedText("amqp_answer_refused", queue=queue, reason=reason))

    async def close(self) -> None:
        """Close the connection, giving the broker a moment to take the last acknowledgements."""
        try:
            if self._socket is not None and not self._failure:
                self._connection.close()
                self._advance()
                with suppress(AmqpError, TimeoutError):
                    async with asyncio.timeout(_CLOSE_SECONDS):
                        await self._wait_until(lambda: False)
        finally:
            self._fail(CodedText("amqp_hung_up"))
            self._engine.unbind()
            self._events.release()

    @override
    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._socket = cast("asyncio.Transport", transport)
        self._advance()

    @override
    def data_received(self, data: bytes) -> None:
        rest = memoryview(data)
        while rest and (capacity := self._engine.capacity()) > 0:
            self._engine.push(bytes(rest[:capacity]))
            rest = rest[capacity:]
        self._read_transfers()
        self._advance()

    @override
    def connection_lost(self, exc: Exception | None) -> None:
        if isinstance(exc, ssl.SSLError):
            self._fail(_explain_socket_error(exc))
        elif exc is not None and not isinstance(
            exc, OSError
        ):  # a bug in a callback, which asyncio has logged
            self._fail(CodedText("amqp_closed", reason=type(exc).__name__))
        else:
            is_open = self._connection.state & proton.Endpoint.REMOTE_ACTIVE
            self._fail(CodedText("amqp_hung_up" if is_open else "amqp_hung_up_early"))

    def _read_transfers(self) -> None:
        """Collect the bytes of incoming messages. Of an oversized one, only the start is kept."""
        kept_max = self._settings.bytes_max + ENVELOPE_BYTES_MAX
        while (delivery := self._receiver.current) is not None:
            if delivery.aborted:
                delivery.settle()
            else:
                chunk = (self._receiver.recv(delivery.pending) if delivery.pending else None) or b""
                self._partial += chunk[: kept_max - len(self._partial)]
                self._partial_size += len(chunk)
                if delivery.partial:
                    return
                message = read_message(bytes(self._partial), self._partial_size, self._settings)
                self._arrived.append((delivery, message))
                self._receiver.advance()
            self._partial, self._partial_size = bytearray(), 0

    def _advance(self) -> None:
        """Run the engine's heartbeat clock, write its output, and wake those who wait for a change."""
        if self._failure or self._socket is None:
            return
        loop = asyncio.get_running_loop()
        deadline = self._engine.tick(loop.time())
        while (pending := self._engine.pending()) > 0:
            self._socket.write(self._engine.peek(pending))
            self._engine.pop(pending)
        if self._timer is not None:
            self._timer.cancel()
        self._timer = loop.call_at(deadline + 0.01, self._advance) if deadline else None
        if failure := self._find_failure():
            self._fail(failure)
        self._changed.set()

    def _find_failure(self) -> str:
        """Return why the broker or the engine has ended the connection or a part of it; else empty."""
        sasl = self._engine.sasl()
        if sasl.outcome not in (None, proton.SASL.OK):
            if not sasl.mech:
                return CodedText("amqp_login_mechanism", mechanism=_login_mechanism(self._settings))
            return CodedText("amqp_login_refused")
        queues = ((self._receiver, self._settings.in_queue), (self._sender, self._settings.out_queue))
        detached = self._find_detached()
        for link, queue in queues:
            if link.state & proton.Endpoint.REMOTE_CLOSED or link.remote_condition or link in detached:
                reason = _describe(link.remote_condition) or "detached"
                return CodedText("amqp_queue_unusable", queue=queue, reason=reason)
        for endpoint in (self._session, self._connection):
            if endpoint.state & proton.Endpoint.REMOTE_CLOSED:
                return CodedText("amqp_closed", reason=_describe(endpoint.remote_condition) or "closed")
        if (condition := self._engine.condition) is None:
            return ""
        if condition.name == "amqp:resource-limit-exceeded":
            return CodedText("amqp_silent", seconds=self._settings.idle_seconds)
        return CodedText("amqp_protocol_error", reason=condition.name)  # the description may quote a message

    def _find_detached(self) -> list[Any]:
        """Return the links that the broker has detached without closing them: only an event shows that."""
        links = []
        while (event := self._events.peek()) is not None:
            if event.type == proton.Event.LINK_REMOTE_DETACH:
                links.append(event.link)
            self._events.pop()
        return links

    def _fail(self, failure: str) -> None:
        """Record the first failure and drop the socket. The broker redelivers what is unacknowledged."""
        self._failure = self._failure or failure
        if self._timer is not None:
            self._timer.cancel()
        if self._socket is not None:
            self._socket.abort()
            self._socket = None
        self._changed.set()

    async def _wait_until(self, condition: Callable[[], object]) -> None:
        while not condition():
            if self._failure:
                raise AmqpError(self._failure)
            self._changed.clear()
            await self._changed.wait()


def _start_engine(settings: AmqpLinkSettings, password: str | None, container_id: str) -> tuple[Any, Any]:
    """Return proton's transport and connection, ready to log in."""
    engine, connection = proton.Transport(), proton.Connection()
    connection.container, connection.hostname = container_id, settings.open_hostname
    if password is not None:
        connection.user, connection.password = settings.user, password
    sasl = engine.sasl()
    sasl.allowed_mechs(_login_mechanism(settings))
    sasl.allow_insecure_mechs = True  # the engine cannot see the TLS around it
    engine.idle_timeout, engine.max_frame_size = settings.idle_seconds, _FRAME_BYTES_MAX
    engine.bind(connection)
    connection.open()
    return engine, connection


def _login_mechanism(settings: AmqpLinkSettings) -> str:
    return "PLAIN" if settings.user else "EXTERNAL" if settings.certificate_file else "ANONYMOUS"


def _attach(link: Any, terminus: Any, address: str) -> None:
    terminus.address = address
    terminus.capabilities.put_object(proton.symbol("queue"))  # else IBM MQ and Artemis may assume a topic
    link.snd_settle_mode = proton.Link.SND_UNSETTLED
    link.open()


def _has_outcome(delivery: Any) -> bool:
    return bool(delivery.settled or delivery.remote_state not in (0, proton.Delivery.RECEIVED))


def _describe(condition: Any) -> str:
    """Format the broker's error condition; empty for None."""
    return _one_line(": ".join(filter(None, (condition.name, condition.description)))) if condition else ""


def _one_line(text: str) -> str:
    return "".join(each if each.isprintable() else " " for each in text[:_REASON_CHARACTERS_MAX])


def _explain_socket_error(error: Exception) -> CodedText:
    if isinstance(error, ssl.SSLCertVerificationError):
        return CodedText("amqp_certificate_untrusted", reason=error.verify_message.rstrip("."))
    if isinstance(error, ssl.SSLError):
        return CodedText("amqp_tls_failed", reason=(error.reason or "closed").lower().replace("_", " "))
    if isinstance(error, ConnectionResetError):
        return CodedText("amqp_hung_up_early")
    number = getattr(error, "errno", None) or 0
    return CodedText("amqp_unreachable", reason=os.strerror(number) if number > 0 else str(error))
