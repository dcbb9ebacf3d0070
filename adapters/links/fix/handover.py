"""Passes received FIX messages from the engine to the daemon, many at a time and without loss.

A message is pending from its callback until the daemon has stored it. Pending messages and bytes are limited;
at the limit the callback blocks, which applies back pressure to the client.
"""

import threading
from collections.abc import Callable
from typing import Any

from adapters.links.fix.crash_exit import EXIT_NOT_STORED, abort_engine
from adapters.links.fix.frames import FrameKind

STORED_SECONDS_MAX = 30.0
UNDER_WAY_MAX = 256
BYTES_UNDER_WAY_MAX = 8 * 1024 * 1024


class ReceiveProgress:
    """Tracks a session's pending sequence numbers, and the mark up to which all are stored."""

    def __init__(self, set_mark: Callable[[int], None]) -> None:
        self._set_mark = set_mark
        self._last = 0
        self._under_way: dict[int, None] = {}

    def mark_pending(self, number: int) -> None:
        """Record that the message with this sequence number is waiting to be stored."""
        self._last = number
        self._under_way[number] = None

    def mark_stored(self, number: int) -> None:
        """Record that the message with this sequence number is stored, and advance the mark."""
        del self._under_way[number]
        self._set_mark(next(iter(self._under_way), self._last + 1) - 1)

    def advance_to(self, number: int) -> None:
        """Record that the engine has handled all sequence numbers up to this one, except pending ones."""
        self._last = number
        if not self._under_way:
            self._set_mark(number)


class Handover:
    """The bounded window of messages that the engine has passed to the daemon for storing."""

    def __init__(self, write: Callable[..., None]) -> None:
        self._write = write
        self._changed = threading.Condition()
        self._under_way: dict[int, tuple[int, ReceiveProgress | None, int]] = {}
        self._bytes = 0
        self._tokens = 0

    def send(self, received: ReceiveProgress, number: int, body: bytes, **words: Any) -> None:
        """Pass a message to the daemon without waiting for storage; block while the window is full."""
        with self._changed:
            self._wait(lambda: len(self._under_way) < UNDER_WAY_MAX and self._bytes < BYTES_UNDER_WAY_MAX)
            received.mark_pending(number)
            token = self._begun(body, received, number)
        self._write(FrameKind.ARRIVED, body, token=token, **words)

    def send_and_wait(self, kind: FrameKind, body: bytes, **words: Any) -> None:
        """Return when the daemon has stored `body`."""
        with self._changed:
            token = self._begun(body, None, 0)
        self._write(kind, body, token=token, **words)
        with self._changed:
            self._wait(lambda: token not in self._under_way)

    def acknowledge(self, token: int) -> None:
        """Record that the daemon has stored the message sent under `token`."""
        with self._changed:
            size, received, number = self._under_way.pop(token)
            self._bytes -= size
            if received is not None:
                received.mark_stored(number)
            self._changed.notify_all()

    def drain(self) -> None:
        """Block until the daemon has stored all pending messages."""
        with self._changed:
            self._wait(lambda: not self._under_way)

    def drain_session(self, received: ReceiveProgress) -> None:
        """Block until the daemon has stored all pending messages of one session."""
        with self._changed:
            self._wait(lambda: all(each is not received for _, each, _ in self._under_way.values()))

    def advance_to(self, received: ReceiveProgress, number: int) -> None:
        """Record that the engine has handled a session's sequence numbers up to this one."""
        with self._changed:
            received.advance_to(number)

    def _begun(self, body: bytes, received: ReceiveProgress | None, number: int) -> int:
        self._tokens += 1
        self._bytes += len(body)
        self._under_way[self._tokens] = (len(body), received, number)
        return self._tokens

    def _wait(self, condition: Callable[[], bool]) -> None:
        """Wait for the condition. Abort only if the daemon stalls, as aborting ends all sessions."""
        while not condition():
            if not self._changed.wait(STORED_SECONDS_MAX) and not condition():
                abort_engine("received messages have waited too long to be stored", EXIT_NOT_STORED)
