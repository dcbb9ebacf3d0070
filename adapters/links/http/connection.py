"""Limits the number of HTTP connections and the time that they may stay idle."""

import asyncio
from collections import Counter
from collections.abc import Callable

from adapters.links.http.peers import peer_address

MakeProtocol = Callable[[], asyncio.Protocol]


class ConnectionLimiter:
    """An asyncio protocol factory that wraps the protocols of `make` to enforce connection limits.

    count_max: at this limit, a new connection evicts an idle one of the address with the most. So no address
    can hold all slots, yet clients behind one address can use any spare ones. idle_seconds: the idle timeout.
    """

    def __init__(self, make: MakeProtocol, count_max: int, idle_seconds: float) -> None:
        self._make = make
        self.count_max = count_max
        self.idle_seconds = idle_seconds
        # ordered by idle time, longest first
        self.open: dict[asyncio.BaseTransport, IdleTimeoutProtocol] = {}

    def __call__(self) -> asyncio.Protocol:
        """Create the protocol for a new connection."""
        return IdleTimeoutProtocol(self._make(), self)

    def admit(self, new: "IdleTimeoutProtocol") -> bool:
        """Return whether a new connection may stay, evicting an idle one if necessary."""
        if len(self.open) < self.count_max:
            return True
        by_peer = Counter(each.peer for each in self.open.values())
        idle = [
            each for each in self.open.values() if each.is_idle and by_peer[each.peer] >= by_peer[new.peer]
        ]
        if not idle:
            return False
        max(idle, key=lambda each: by_peer[each.peer]).abort()  # on a tie, the longest idle
        return True

    def begin_request(self, transport: asyncio.BaseTransport | None) -> None:
        """Suspend a connection's idle timeout while its request is handled."""
        if transport is not None and (found := self.open.get(transport)) is not None:
            found.cancel_timer()

    def on_close(self, transport: asyncio.BaseTransport | None, call: Callable[[], object]) -> None:
        """Register a callback for when a connection closes; call it at once if it is closed already."""
        if transport is not None and (found := self.open.get(transport)) is not None:
            found.when_lost.append(call)
        else:
            call()

    def end(self, transport: asyncio.BaseTransport | None) -> None:
        """Restart a connection's idle timeout once its response is ready."""
        if transport is not None and (found := self.open.get(transport)) is not None:
            found.start_timer()


class IdleTimeoutProtocol(asyncio.Protocol):
    """Wraps one connection's protocol to add an idle timeout. when_lost: callbacks run at close."""

    def __init__(self, inner: asyncio.Protocol, connections: ConnectionLimiter) -> None:
        self._inner = inner
        self._connections = connections
        self._transport: asyncio.BaseTransport | None = None
        self._timer: asyncio.TimerHandle | None = None
        self.peer = ""
        self.when_lost: list[Callable[[], object]] = []

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Start the idle timeout, or abort the connection if there are too many."""
        assert isinstance(transport, asyncio.Transport)
        self._inner.connection_made(transport)
        self._transport = transport
        self.peer = peer_address(transport)
        if self._connections.admit(self):
            self.start_timer()
        else:
            transport.abort()

    def data_received(self, data: bytes) -> None:
        """Forward received data to the wrapped protocol."""
        self._inner.data_received(data)

    def eof_received(self) -> bool | None:
        """Forward the end of input to the wrapped protocol."""
        return self._inner.eof_received()

    def pause_writing(self) -> None:
        """Ask the wrapped protocol to pause writing."""
        self._inner.pause_writing()

    def resume_writing(self) -> None:
        """Let the wrapped protocol resume writing."""
        self._inner.resume_writing()

    def connection_lost(self, exc: Exception | None) -> None:
        """Unregister the connection, and notify the wrapped protocol and the close callbacks."""
        self.cancel_timer()
        if self._transport is not None:
            self._connections.open.pop(self._transport, None)
        self._inner.connection_lost(exc)
        for call in self.when_lost:
            call()

    @property
    def is_idle(self) -> bool:
        """Whether the connection has no request in progress."""
        return self._timer is not None

    def start_timer(self) -> None:
        """Start or restart the connection's idle timeout."""
        self.cancel_timer()
        assert self._transport is not None
        self._connections.open.pop(self._transport, None)
        self._connections.open[self._transport] = self
        loop = asyncio.get_running_loop()
        self._timer = loop.call_later(self._connections.idle_seconds, self.abort)

    def cancel_timer(self) -> None:
        """Cancel the connection's idle timeout."""
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def abort(self) -> None:
        """Abort the connection and free its slot at once."""
        assert isinstance(self._transport, asyncio.Transport)
        self.cancel_timer()
        self._connections.open.pop(self._transport, None)
        self._transport.abort()
