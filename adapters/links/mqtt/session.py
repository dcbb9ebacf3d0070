"""A client's session at its broker: takes messages, publishes answers, and connects again after each loss."""

import asyncio
from collections import OrderedDict
from collections.abc import Callable, Sequence
from collections.abc import Set as AbstractSet
from contextlib import suppress
from typing import Any, Final

import structlog

from adapters.clock import epoch_seconds
from adapters.errors import YakujoError
from adapters.link import (
    Arrival,
    ClientUnreachableError,
    Delivery,
    DeliveryInDoubtError,
    OversizedInput,
    Receive,
    RejectionHandler,
)
from adapters.links.mqtt.access import MqttEndpoint
from adapters.links.mqtt.connection import (
    MqttBrokerError,
    MqttConnection,
    NoSubscribersError,
    UnacknowledgedError,
)
from adapters.links.mqtt.origins import MqttMessage, MqttOrigins
from adapters.links.mqtt.settings import MqttLinkSettings

RETRY_SECONDS: Final = 2.0
_FAREWELL_SECONDS: Final = 2.0
_SENT_KEPT: Final = 1_000

_log = structlog.get_logger(__name__)


class MqttSession:
    """One client's self-reconnecting MQTT session. fault: the current problem, or empty.

    access: called before each connection, since passwords and certificates change. closed: topics that may
    not be used as response topics, because they belong to the node or another client.
    """

    def __init__(
        self,
        name: str,
        settings: MqttLinkSettings,
        access: Callable[[], MqttEndpoint],
        origins: MqttOrigins,
        refusals: RejectionHandler,
    ) -> None:
        self.fault = ""
        self.closed: AbstractSet[str] = frozenset()
        self._name, self._settings, self._access = name, settings, access
        self._origins, self._refusals = origins, refusals
        self._connection: MqttConnection | None = None
        self._sent: OrderedDict[str, None] = OrderedDict()  # ids that the broker has, the latest last

    @property
    def is_own(self) -> bool:
        """Whether the session uses the MQTT broker that the node runs itself."""
        return self._settings.is_own

    @property
    def is_connected(self) -> bool:
        """Whether the session is connected and subscribed."""
        return self._connection is not None

    async def serve(self, receive: Receive) -> None:
        """Pass incoming messages to `receive` until cancelled, reconnecting after each failure."""
        identifier = self._settings.identifier or f"yakujo-{self._name}"
        while True:
            try:
                status = self._settings.status_topic
                async with MqttConnection(self._access(), identifier, status) as connection:
                    await self._serve(connection, receive)
            except (MqttBrokerError, YakujoError) as error:
                self._note(f"no connection to the MQTT broker at {self._settings.address}: {error}")
            await asyncio.sleep(RETRY_SECONDS)

    async def send(self, deliveries: Sequence[Delivery], taken: Callable[[], None]) -> None:
        """Publish deliveries in order, skipping those that the broker has already acknowledged."""
        results = await asyncio.gather(*map(self._send, deliveries), return_exceptions=True)
        for index, result in enumerate(results):
            if isinstance(result, ClientUnreachableError) and any(
                later is None or isinstance(later, DeliveryInDoubtError) for later in results[index + 1 :]
            ):
                raise DeliveryInDoubtError(*result.args) from result
            if isinstance(result, BaseException):
                raise result
            taken()

    async def _serve(self, connection: MqttConnection, receive: Receive) -> None:
        status, in_topic = self._settings.status_topic, self._settings.in_topic
        self._origins.connected()
        await connection.subscribe(in_topic)
        if status:
            await connection.publish(status, b"up", retain=True)
        self._connection, self.fault = connection, ""
        try:
            async for lot in connection.batches():
                await self._take(lot, receive)
                for message in lot:
                    connection.acknowledge(message)
        except asyncio.CancelledError:
            self._origins.on_clean_disconnect()
            raise
        finally:
            self._connection = None
            if status:  # a broker sends the last will only after an unclean disconnect
                with suppress(MqttBrokerError, TimeoutError):
                    async with asyncio.timeout(_FAREWELL_SECONDS):
                        await connection.publish(status, b"down", retain=True)

    async def _take(self, lot: list[MqttMessage], receive: Receive) -> None:
        """Store the messages in order, skipping empty ones, which only clear a retained message."""
        lot = [message for message in lot if message.raw]
        origins = await asyncio.to_thread(self._origins.of, lot, epoch_seconds())
        async with asyncio.TaskGroup() as group:
            for origin, message in zip(origins, lot, strict=True):
                group.create_task(self._store(origin, message.raw, receive))

    async def _store(self, origin: str, raw: bytes, receive: Receive) -> None:
        size, size_max = len(raw), self._settings.bytes_max
        if size <= size_max:
            await receive(Arrival(self._name, origin, raw))
        else:
            topic = self._settings.in_topic
            await self._refusals.reject_oversized(
                OversizedInput(self._name, origin, topic, size, size_max, "")
            )

    async def _send(self, delivery: Delivery) -> None:
        if delivery.id in self._sent:
            return
        connection = self._connection
        if connection is None:
            raise ClientUnreachableError(self.fault or "not connected yet")
        try:
            await self._publish(connection, delivery)
        except MqttBrokerError as error:
            self._note(
                f"an answer cannot be delivered through the MQTT broker at {self._settings.address}: {error}"
            )
            if isinstance(error, UnacknowledgedError):
                raise DeliveryInDoubtError(self.fault) from error
            raise ClientUnreachableError(self.fault) from error
        self.fault = ""
        self._sent[delivery.id] = None
        while len(self._sent) > _SENT_KEPT:
            self._sent.popitem(last=False)

    async def _publish(self, connection: MqttConnection, delivery: Delivery) -> None:
        """Publish to the request's response topic, falling back to the client's outbound topic."""
        reply = self._origins.reply(delivery.answers)
        words = [("id", delivery.id), ("kind", delivery.kind)]
        if delivery.is_marked:
            words.append(("possible_duplicate", "true"))
        properties: dict[str, Any] = {"UserProperty": words}
        if reply.correlation:
            properties["CorrelationData"] = reply.correlation
        if self._settings.content_type:
            properties["ContentType"] = self._settings.content_type
        if reply.topic and reply.topic not in self.closed and not set("+#\0") & set(reply.topic):
            with suppress(NoSubscribersError):  # the requester has gone: fall back, so nothing is lost
                await connection.publish(reply.topic, delivery.raw, **properties)
                return
        await connection.publish(self._settings.out_topic, delivery.raw, **properties)

    def _note(self, fault: str) -> None:
        """Log a connection fault, unless it is the same as last time."""
        if fault != self.fault:
            self.fault = fault
            _log.warning("broker_not_reached", client=self._name, reason=fault)
