"""Streaming HTTP responses, which last until the client disconnects or the node stops.

Mostly they are server-sent events (HTML Living Standard, 9.2); a long file goes out in the same way.
"""

import asyncio
import socket
import struct
from collections.abc import AsyncGenerator, Collection
from contextlib import aclosing, suppress

import structlog
from aiohttp import HttpVersion11, web

from adapters.links.http.connection import ConnectionLimiter

EVENT_STREAM = "text/event-stream"
AGAIN_MILLISECONDS = 1_000
HEARTBEAT_SECONDS = 15.0
HEARTBEAT = b": heartbeat\n\n"
log = structlog.get_logger(__name__)

Events = AsyncGenerator[bytes, None]


def encode_event(name: str, data: bytes, number: str = "") -> bytes:
    """Encode one server-sent event. number: the id from which a client resumes; empty for none."""
    lines = [b"event: " + name.encode(), *(b"data: " + line for line in data.splitlines())]
    if number:
        lines.insert(0, b"id: " + number.encode())
    return b"\n".join(lines) + b"\n\n"


class ResponseStreams:
    """Sends and tracks all streaming HTTP responses of a server.

    taking_seconds: how long a write may stall before the client is disconnected.
    """

    def __init__(self, connections: ConnectionLimiter, taking_seconds: float) -> None:
        self._connections = connections
        self._taking_seconds = taking_seconds
        self._sending: dict[asyncio.Task[None], str] = {}

    def end(self, clients: Collection[str] | None = None) -> None:
        """Close the streams of some clients, or of all, each after a complete event. A download fails."""
        for task, client in self._sending.items():
            if clients is None or client in clients:
                task.cancel()

    async def send(
        self, request: web.Request, response: web.StreamResponse, events: Events, client: str
    ) -> None:
        """Send events to a client until there are no more, the client goes, or `end` is called."""
        await response.prepare(request)
        sending = asyncio.create_task(self._send(response, events), name="events")
        self._sending[sending] = client
        self._connections.on_close(request.transport, sending.cancel)
        try:
            await asyncio.wait({sending})
        finally:
            del self._sending[sending]
            sending.cancel()
        error = None if sending.cancelled() else sending.exception()
        is_file = response.content_type != EVENT_STREAM
        if error is None and not (is_file and sending.cancelled()):
            with suppress(ConnectionError):
                await response.write_eof()
            return
        if error is not None and not isinstance(error, ConnectionError | TimeoutError):
            log.error("event_stream_failed", error=type(error).__name__)
        _abort(request)

    async def _send(self, response: web.StreamResponse, events: Events) -> None:
        if response.content_type == EVENT_STREAM:
            await self._written(response, b"retry: %d\n\n" % AGAIN_MILLISECONDS)
        async with aclosing(events):
            async for one in events:
                await self._written(response, one)

    async def _written(self, response: web.StreamResponse, raw: bytes) -> None:
        async with asyncio.timeout(self._taking_seconds):
            await response.write(raw)


def _abort(request: web.Request) -> None:
    """Close a connection so that the client knows that the body is incomplete."""
    if request.transport is None:
        return
    connection = request.transport.get_extra_info("socket")
    # HTTP/1.0, which proxies may speak, has no chunks: a plain close would end the body, so send a reset.
    if request.version < HttpVersion11 and connection is not None:
        with suppress(OSError):  # already closed
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    request.transport.abort()
