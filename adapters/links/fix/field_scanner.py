"""The one FIX field scanner for all code between client and engine, so that all of it agrees.

Else a client could show the front one name and the engine another. A message ends where it does for quickfix.
A field is what it is for the format (adapters/formats/fix/scan.py): it ends at the next separator, and data
ends where its length says, if a separator stands there. Where a tag stands twice, the first counts.

    find_message_end(came, head)        where a message ends that begins with `head`
    scan_fields(message)        its fields, but for the first
    session_fields(message)   what sessions need of it
"""

import re
from collections.abc import Iterator, Mapping
from datetime import UTC, datetime
from functools import lru_cache
from typing import NamedTuple

from adapters.fix_checksum import checksum

ADMINISTRATIVE = frozenset((b"0", b"1", b"2", b"3", b"4", b"5", b"A"))
TRAILER_BYTES = 7  # 10=nnn and its separator
HEAD = re.compile(rb"8=FIX[^\x01]{1,8}\x019=(\d{1,12})\x01(35=A\x01)?")
HEAD_BYTES_MAX = 40
TOO_LOW = re.compile(r"MsgSeqNum too low, expecting (\d{1,9}) but received (\d+)")
"""The text with which QuickFIX engines reject a sequence number that they have already seen."""
COUNTED_UP = "MsgSeqNum was too low, and messages may be missing: ask your provider to reset the session"
"""The text with which the node rejects a Logon whose number is no longer too low, but was never repaired."""
# Message type, sequence numbers, IDs, times, resend flags, and routing for a Reject.
SESSION_TAGS = frozenset(
    b"%d" % tag
    for tag in (35, 34, 43, 49, 50, 52, 56, 57, 97, 115, 116, 122, 128, 129, 142, 143, 144, 145, 1128)
)
DataFields = Mapping[bytes, bytes]
"""Maps each length tag to the tag of its data field."""
SESSION_DATA_FIELDS: DataFields = {
    b"90": b"91",
    b"93": b"89",
    b"95": b"96",
    b"212": b"213",
    b"354": b"355",
    b"1401": b"1402",
    b"1403": b"1404",
}
"""The length and data tags of session-level messages, in all FIX versions."""

_EVERY_FIELD = re.compile(rb"\x01(?:([^\x01=]*)=)?([^\x01]*)(?=\x01)")
_LENGTH = re.compile(rb"\d{1,9}")
_SEQUENCE_NUMBER = re.compile(r"[0-9]{1,9}")


class RawFixField(NamedTuple):
    """A FIX tag and value as bytes. tag: empty if the field has no equals sign."""

    tag: bytes
    value: bytes


def find_message_end(came: bytes, head: re.Match[bytes]) -> int:
    """Return the end offset of the message that starts at `head`; beyond `came` if it is incomplete.

    If BodyLength is wrong, the message ends with the first CheckSum after the stated length.
    """
    trailer = head.end(1) + 1 + int(head[1])
    if len(came) < trailer + TRAILER_BYTES:
        return trailer + TRAILER_BYTES
    found = came.find(b"\x0110=", trailer - 1)
    end = came.find(b"\x01", found + 1) if found >= 0 else -1
    return end + 1 if end >= 0 else len(came) + 1


def scan_fields(
    message: bytes, data: DataFields = SESSION_DATA_FIELDS, wanted: re.Pattern[bytes] = _EVERY_FIELD
) -> Iterator[RawFixField]:
    """Yield a FIX message's fields after the first. wanted: selects fields; must match data lengths."""
    at = 0
    while (found := wanted.search(message, at)) is not None:
        field, at = RawFixField(found[1] or b"", found[2]), found.end()
        yield field
        held = data.get(field.tag)
        if held is None or not _LENGTH.fullmatch(field.value):
            continue
        start = at + len(held) + 2
        end = start + int(field.value)
        if message.startswith(b"\x01%b=" % held, at) and message[end : end + 1] == b"\x01":
            yield RawFixField(held, message[start:end])
            at = end


def session_fields(message: bytes, data: DataFields = SESSION_DATA_FIELDS) -> Iterator[RawFixField]:
    """Yield a message's session-level fields, wherever they stand outside data fields."""
    return (
        field for field in scan_fields(message, data, _wanted(frozenset(data))) if field.tag in SESSION_TAGS
    )


def tag_value(message: bytes, tag: int) -> str:
    """Return the first value of a tag in a raw FIX message, as text; empty if it is missing."""
    name = b"%d" % tag
    found = next((field.value for field in scan_fields(message) if field.tag == name), b"")
    return found.decode("ascii", "replace")


def message_type(message: bytes) -> bytes:
    """Return the MsgType (35) of a raw FIX message; empty if it has none."""
    return next((field.value for field in session_fields(message) if field.tag == b"35"), b"")


def sequence_number(message: bytes) -> int | None:
    """Return the MsgSeqNum (34) of a raw FIX message; None if it has none."""
    found = next((field.value for field in session_fields(message) if field.tag == b"34"), b"")
    return int(found) if re.fullmatch(rb"\d{1,18}", found) else None


def read_first_sending(message: bytes) -> datetime | None:
    """Return OrigSendingTime (122) of a message with PossDupFlag (43); 1970 if it is unreadable."""
    if b"\x0143=Y\x01" not in message or tag_value(message, 43) != "Y":
        return None
    try:
        return datetime.strptime(tag_value(message, 122)[:17], "%Y%m%d-%H:%M:%S").replace(tzinfo=UTC)
    except ValueError:
        return datetime.fromtimestamp(0, UTC)


def calls_number_too_low(logout: bytes) -> bool:
    """Return whether a Logout says that our number is too low, by SessionStatus (1409) or by its text."""
    return tag_value(logout, 1409) == "9" or "too low" in tag_value(logout, 58).lower()


def read_wanted_number(logout: bytes, highest: int) -> int | None:
    """Return the number that a Logout asks for, if it rejects ours as too low; None for any other Logout.

    NextExpectedMsgSeqNum (789) counts before the text, which is free. Some engines state it in every Logout,
    so by itself it rejects only if it exceeds `highest`, the most that a client with our numbers can expect.
    """
    stated, in_text = tag_value(logout, 789), TOO_LOW.search(tag_value(logout, 58))
    wanted = int(stated) if _SEQUENCE_NUMBER.fullmatch(stated) else int(in_text[1]) if in_text else 0
    return wanted if wanted and (wanted > highest or calls_number_too_low(logout)) else None


def has_valid_checksum(message: bytes) -> bool:
    """Return whether a raw FIX message ends with a correct CheckSum (10)."""
    trailer = message.rfind(b"\x0110=") + 1
    stated = re.fullmatch(rb"10=0*(\d{1,3})\x01", message[trailer:])
    return trailer > 0 and stated is not None and int(stated[1]) == checksum(message[:trailer])


@lru_cache(maxsize=32)
def _wanted(lengths: frozenset[bytes]) -> re.Pattern[bytes]:
    """Compile a pattern for session and length fields, which is faster than scanning every field."""
    return re.compile(rb"\x01(%b)=([^\x01]*)(?=\x01)" % b"|".join(sorted(SESSION_TAGS | lengths)))
