"""Wraps each incoming business message in one field, so that quickfix validates only the header.

quickfix judges bodies by its dictionary and cannot be told to leave that to the format: it rejects a client's
own tags in a group, a count that is off, a field that stands twice. So the front encloses each business
message, and the engine minds the session alone. The message travels inside of its envelope, so that nothing
can part the two, however the engine queues, drops or asks again for them.

    8, 9, 35 and other fields of the header | 99999=the message, its separators written as other bytes | 10

Administrative messages but Reject stay as they are, and so does what is not whole: the engine has it resent.
"""

import re

from adapters.fix_checksum import checksum
from adapters.links.fix.field_scanner import (
    ADMINISTRATIVE,
    SESSION_DATA_FIELDS,
    DataFields,
    has_valid_checksum,
    message_type,
    session_fields,
)

_HEAD = re.compile(rb"8=[^\x01]+\x019=0*(\d{1,12})\x0135=([^\x01]+)\x01")
_FOR_THE_ENGINE = ADMINISTRATIVE - {b"3"}  # the engine would answer a faulty Reject with another
_HELD = b"\x0199999="


def wrap_message(message: bytes, data: DataFields = SESSION_DATA_FIELDS) -> bytes:
    """Wrap a client's business message in an envelope for the engine. data: its data field tags.

    Admin messages but Reject, and garbled messages, are not wrapped: only the engine reads them.
    """
    head = _HEAD.match(message)
    if head is not None and head[2] in _FOR_THE_ENGINE:
        return message
    if head is None or not _is_whole(message, head):
        return message if _HELD not in message else b""  # only we may write envelopes
    header: dict[bytes, bytes] = {}
    for tag, value in session_fields(message, data):
        header.setdefault(tag, value)
    header_fields = b"".join(b"%b=%b\x01" % field for field in header.items() if field[1])
    body = b"%b%b%b\x01" % (header_fields, _HELD[1:], _written(message))
    whole = b"%b\x019=%d\x01%b" % (message[: message.index(b"\x01")], len(body), body)
    return whole + b"10=%03d\x01" % checksum(whole)


def unwrap_message(raw: bytes) -> bytes:
    """Return the original FIX message from an envelope, byte for byte; other input is unchanged."""
    _, held, rest = raw.partition(_HELD)
    if not held or message_type(raw) in _FOR_THE_ENGINE:
        return raw
    return _read(rest.partition(b"\x01")[0])


def is_well_framed(message: bytes) -> bool:
    """Return whether a FIX message's BodyLength and CheckSum are correct."""
    head = _HEAD.match(message)
    return head is not None and _is_whole(message, head)


def _is_whole(message: bytes, head: re.Match[bytes]) -> bool:
    trailer = head.end(1) + 1 + int(head[1])
    return message.rfind(b"\x0110=") + 1 == trailer and has_valid_checksum(message)


def _written(message: bytes) -> bytes:
    """Escape a message so that it contains no SOH: 0x01 becomes 0x02, and 0x03 escapes 0x02 and 0x03."""
    return message.replace(b"\x03", b"\x03c").replace(b"\x02", b"\x03b").replace(b"\x01", b"\x02")


def _read(held: bytes) -> bytes:
    return held.replace(b"\x02", b"\x01").replace(b"\x03b", b"\x02").replace(b"\x03c", b"\x03")
