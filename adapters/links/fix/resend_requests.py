"""Narrows the engine's ResendRequests to the messages that are really missing, and helps it to close a gap.

quickfix requests everything from the first missing number on (16=0), including messages received after the
gap. A client that persists nothing gap-fills them all, so those would be dropped without its knowledge. The
request is therefore cut off at the end of the gap.
"""

import re

from adapters.fix_checksum import checksum
from adapters.links.fix.envelope import is_well_framed
from adapters.links.fix.field_scanner import (
    HEAD_BYTES_MAX,
    message_type,
    sequence_number,
    session_fields,
    tag_value,
)

_REQUEST = b"\x0135=2\x01"
_TO_THE_END = re.compile(rb"\x0116=0+(?=\x01)")
_LENGTH = re.compile(rb"\x019=\d+\x01")


class ResendRequestLimiter:
    """Notes which messages the engine has queued on one connection, to leave them out of its requests."""

    def __init__(self, logon: bytes = b"") -> None:
        self.on_logon(logon)

    def on_logon(self, logon: bytes) -> None:
        """Restart tracking at a client's Logon, whose sequence numbers may have been reset."""
        self._last = sequence_number(logon) or 0
        self._after_gaps = [self._last]  # sequence numbers that may follow a gap

    def on_message(self, message: bytes) -> None:
        """Record a client's message. A garbled one does not count: the engine skips and requests it."""
        number = sequence_number(message) or 0
        if not is_well_framed(message):
            return
        if number > self._last + 1:
            self._after_gaps.append(number)
        self._last = max(self._last, number)

    def narrow(self, message: bytes) -> bytes:
        """Limit an open-ended ResendRequest to the gap; return other outgoing messages unchanged."""
        if _REQUEST not in message[:HEAD_BYTES_MAX]:
            return message
        first, last = (int(tag_value(message, tag) or 0) for tag in (7, 16))
        behind = [number for number in self._after_gaps if number > first]
        if last or len(behind) != 1:  # several gaps: one response fills them all
            return message
        head, _, body = message.partition(b"\x0135=")
        body = _TO_THE_END.sub(b"\x0116=%d" % (behind[0] - 1), b"35=" + body[: body.rfind(b"\x0110=") + 1], 1)
        whole = _LENGTH.sub(b"\x019=%d\x01" % len(body), head + b"\x01", 1) + body
        return whole + b"10=%03d\x01" % checksum(whole)


def build_placeholder(message: bytes) -> bytes:
    """Return a Heartbeat for the engine with the number of a client's Logon or ResendRequest; else nothing.

    quickfix acts on these two at once, even behind a gap. Once the gap is filled, it does not count the
    ResendRequest, and counts the Logon without noting that the gap is closed, so it never asks for the next
    one. It queues and counts the Heartbeat like any message. Without a gap it ignores it as a duplicate.
    """
    if message_type(message) not in (b"A", b"2") or not is_well_framed(message):
        return b""
    header = dict(reversed([*session_fields(message)]))  # a client's dictionary may require sub-IDs
    if b"52" not in header or sequence_number(message) in (None, 0, 1):
        return b""
    del header[b"35"]
    fields = {b"35": b"0", **header, b"43": b"Y", b"122": header[b"52"]}
    body = b"".join(b"%s=%s\x01" % field for field in fields.items())
    whole = message.partition(b"\x01")[0] + b"\x019=%d\x01" % len(body) + body
    return whole + b"10=%03d\x01" % checksum(whole)
