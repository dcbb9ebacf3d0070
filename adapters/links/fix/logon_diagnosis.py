"""Explains to operators why a FIX logon was rejected by either end, and what a reset has lost."""

import asyncio
import re
from datetime import UTC, datetime
from pathlib import Path

from adapters.clock import current_time
from adapters.links.fix.field_scanner import (
    COUNTED_UP,
    HEAD_BYTES_MAX,
    TOO_LOW,
    calls_number_too_low,
    read_wanted_number,
    sequence_number,
    tag_value,
)
from adapters.links.fix.logon import Logon
from adapters.links.fix.rejected_logons import sanitize_for_log
from adapters.links.fix.reset_record import ResetState, read_reset_record
from adapters.links.fix.sequence_gaps import SHOWN_SECONDS, list_losses
from adapters.links.fix.settings import FixSession
from adapters.links.fix.streams import ByteStream
from adapters.messages import CodedText

ANSWER_SECONDS_MAX = 10.0
_ANSWER_BYTES_MAX = 4096
_WHOLE = re.compile(rb"\x0110=[^\x01]{0,8}\x01")
_LOGOUT = b"\x0135=5\x01"
_TEXT_MAX = 160
_RANGES_SHOWN = 5


async def read_first_message(stream: ByteStream) -> bytes:
    """Read a stream until one FIX message is complete or the peer closes; return all bytes read."""
    came = b""
    async with asyncio.timeout(ANSWER_SECONDS_MAX):
        while not _WHOLE.search(came) and len(came) < _ANSWER_BYTES_MAX and (chunk := await stream.read()):
            came += chunk
    return came


def diagnose_engine_rejection(
    answer: bytes, logon: Logon, session: FixSession, *, is_double: bool
) -> str | None:
    """Explain why the engine rejected a logon (sequence number, hours, clock); None if it did not.

    is_double: the client has another connection.
    """
    kind, text = tag_value(answer, 35), tag_value(answer, 58)
    if kind == "A":
        return None
    remedy = f"run `yakujo fix reset {session.client}`"
    latency_seconds_max = session.latency_seconds_max
    if numbers := TOO_LOW.search(text):
        reason = f"its sequence number (tag 34) is {numbers[2]}, and {numbers[1]} is expected: {remedy}"
    elif text.endswith(COUNTED_UP):
        reason = f"its sequence number (tag 34) was too low, and has only counted up since: {remedy}"
    elif text:
        reason = f"the FIX engine rejected the logon: {sanitize_for_log(text, _TEXT_MAX)}"
    elif _seconds_off(logon) > latency_seconds_max:
        reason = (
            f"its clock (tag 52) is more than {latency_seconds_max} seconds from ours: ask the client to set "
            "it, and check this machine's"
        )
    elif is_double:
        reason = (
            "it is already logged on over another live connection: find out which engine that is, and have "
            "the client stop one of the two"
        )
    else:
        reason = (
            "the logon is outside the session hours in the client's file: correct them there, or tell the "
            "client when to connect"
        )
    return reason


def diagnose_sequence_logout(message: bytes, session: FixSession, answer_to_reset: int) -> str | None:
    """Explain a client's Logout that calls our sequence number too low; None for other messages.

    Our Logon response sets 141=Y only if the client's Logon does. A Logon does not show the number expected:
    it is also above 1 after failed attempts, and a reset would lose the client's queued messages. QuickFIX
    also takes an unsolicited 141=Y for a new logon, so both engines would loop. The Logout does show the
    number, and the engine continues with it: see `SequenceResetPolicy`.

    answer_to_reset: the number under which a Logout means, in any words, that the client has not reset.
    """
    if _LOGOUT not in message[:HEAD_BYTES_MAX]:
        return None
    is_explicit = calls_number_too_low(message)
    if not is_explicit and sequence_number(message) != answer_to_reset:
        return None
    wanted = read_wanted_number(message, 1)
    if not (is_explicit or wanted):
        return (
            "the client has logged out on our first logon after a reset: if it has not reset too, ask it to "
            "reset the numbers on both sides (141=Y)"
        )
    too_low = "our sequence number (tag 34) is too low for the client"
    if "logon" not in session.reset_on:
        if wanted:
            return None  # the engine continues with that number
        return f"{too_low}: ask the client to reset the numbers on both sides (141=Y)"
    if wanted:
        return (
            f"{too_low}: it did not reset its numbers, but its next logon will succeed. Remove reset_on "
            "from its file, or ask the client to reset its own numbers at each logon (141=Y)"
        )
    what = "its own numbers at each logon (141=Y), as reset_on in its file says"
    return f"{too_low}: ask the client to reset {what}"


def list_reset_faults(state_dir: Path, session: str, client: str) -> dict[str, str]:
    """Return the alarms that a session's record calls for, keyed by subject."""
    record = read_reset_record(state_dir, session)
    if record.state is ResetState.LOCKED:
        return {f"{client}/sequence numbers": CodedText("fix_numbers_too_low", client=client)}
    if record.is_doubted:
        return {f"{client}/unread messages": CodedText("fix_messages_unread", client=client)}
    return {}


def list_gap_faults(state_dir: Path, session: str, client: str) -> dict[str, str]:
    """Return the alarm for a session's losses of the last day, keyed by subject."""
    lost = [numbers for one in list_losses(state_dir, session, SHOWN_SECONDS) for numbers in one.numbers]
    if not lost:
        return {}
    spans: list[str] = [
        str(one[0]) if len(one) == 1 else CodedText("fix_number_range", first=one[0], last=one[-1])
        for one in lost[-_RANGES_SHOWN:]
    ]
    shown = spans[0]
    for span in spans[1:]:
        shown = CodedText("fix_number_list", first=shown, last=span)
    text = CodedText("fix_messages_lost", client=client, numbers=shown, count=sum(map(len, lost)))
    return {f"{client}/left out": text}


def _seconds_off(logon: Logon) -> float:
    """Return the clock skew in seconds according to SendingTime (52), or 0 if that is invalid."""
    try:
        sent = datetime.strptime(logon.value(52)[:17], "%Y%m%d-%H:%M:%S").replace(tzinfo=UTC)
    except ValueError:
        return 0.0
    return abs((current_time() - sent).total_seconds())
