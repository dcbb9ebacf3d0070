"""The framing protocol on the socket between the daemon and its FIX engine process.

    frame  = length of the rest (4 bytes) · length of the header (4 bytes) · header (JSON) · body (bytes)

The body is native FIX text and never interpreted here. A frame's kind is the header's "kind"; the lists below
name what else stands in the header. Both ends are ours and start together, so there is no version.
"""

import asyncio
import json
import socket
import struct
import threading
from dataclasses import dataclass
from enum import StrEnum
from typing import Any

RELEASE = "release"  # command: hand a session over to another engine
FREE = "free"  # command: close an unresponsive connection
FRAME_BYTES_MAX = 256 * 1024 * 1024
_PREFIX = struct.Struct(">II")
_LENGTH_BYTES = 4


class FrameKind(StrEnum):
    """The type of a frame between the daemon and the FIX engine process."""

    # daemon to child
    CONFIGURE = "configure"  # sessions, state_dir, held_off, password: the first frame, once
    STORED = "stored"  # token: the bytes handed over under it are stored
    SEND = "send"  # id, client, lot: a batch that stops at its first failure; body: the message
    ORDER = "order"  # token, client, word, number: a session command, see SessionCommands
    STOP = "stop"  # log out cleanly and exit
    # child to daemon
    READY = "ready"  # port: where the engine takes connections; is_ours_alone: others cannot reach it
    ARRIVED = "arrived"  # token, client, origin; body: the message
    REFUSED = "refused"  # token, client, split; body: message, then at `split` the engine's reject
    SENT = "sent"  # id
    AWAY = "away"  # id
    UNSENDABLE = "unsendable"  # id, reason
    LOGGED_ON = "logged_on"  # client, connected
    RESET_RECORD = "reset_record"  # a session's reset record or losses have changed, and so may its alarms
    FLOODED = "flooded"  # client: too many messages are queued behind a sequence gap
    EVENT = "event"  # client, event: a line for the log
    DONE = "done"  # token, text, failed: the result of a command


@dataclass(frozen=True, slots=True)
class EngineFrame:
    """One frame between the daemon and the FIX engine process: a JSON header and a raw body."""

    header: dict[str, Any]
    body: bytes = b""

    @property
    def kind(self) -> str:
        """The frame's type, a value of FrameKind."""
        return str(self.header["kind"])


class CorruptFrameError(Exception):
    """A frame between daemon and engine has impossible lengths; the connection is unusable."""


def encode_frame(kind: FrameKind, body: bytes = b"", **words: Any) -> bytes:
    """Encode a frame for the socket between daemon and engine. words: the header's fields."""
    header = json.dumps({"kind": kind, **words}, separators=(",", ":")).encode()
    return _PREFIX.pack(_LENGTH_BYTES + len(header) + len(body), len(header)) + header + body


async def read_frame(reader: asyncio.StreamReader) -> EngineFrame | None:
    """Read the next frame from the engine process; None at the end of the stream."""
    try:
        rest, header_length = _lengths(await reader.readexactly(_PREFIX.size))
        payload = await reader.readexactly(rest - _LENGTH_BYTES)
    except (asyncio.IncompleteReadError, ConnectionError):
        return None
    return _frame(payload, header_length)


class DaemonChannel:
    """The engine process's blocking socket to the daemon: any thread writes, one thread reads."""

    def __init__(self, connection: socket.socket) -> None:
        self._connection = connection
        self._reading = connection.makefile("rb", buffering=256 * 1024)
        self._writing = threading.Lock()

    def write(self, kind: FrameKind, body: bytes = b"", **words: Any) -> None:
        """Write one frame; raises OSError where the daemon is gone."""
        frame = encode_frame(kind, body, **words)
        with self._writing:
            self._connection.sendall(frame)

    def read(self) -> EngineFrame | None:
        """Read the next frame from the daemon; None if the daemon is gone."""
        prefix = self._reading.read(_PREFIX.size)
        if len(prefix) < _PREFIX.size:
            return None
        rest, header_length = _lengths(prefix)
        payload = self._reading.read(rest - _LENGTH_BYTES)
        return _frame(payload, header_length) if len(payload) == rest - _LENGTH_BYTES else None


def _lengths(prefix: bytes) -> tuple[int, int]:
    rest, header_length = _PREFIX.unpack(prefix)
    if not _LENGTH_BYTES <= rest <= FRAME_BYTES_MAX or header_length > rest - _LENGTH_BYTES:
        raise CorruptFrameError(f"frame of {rest} bytes with a header of {header_length}")
    return rest, header_length


def _frame(payload: bytes, header_length: int) -> EngineFrame:
    return EngineFrame(json.loads(payload[:header_length]), payload[header_length:])
