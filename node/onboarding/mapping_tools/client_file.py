"""Read a client's sample file: as sent, as a FIX engine's log, or as a FIX message in text."""

from pathlib import Path

from adapters.errors import YakujoError
from adapters.fix_checksum import checksum
from node.onboarding.fix_tools.client_draft import ADMINISTRATIVE
from node.onboarding.fix_tools.log_evidence import RecordedHeader
from node.onboarding.fix_tools.recorded_log import LogFileError, read_fix_log

BYTES_MAX = 100_000_000  # a larger sample adds nothing
_BEGIN, _LOGGED = b"8=FIX", b"\x019="
_TYPE, _BAR, _SOH = b"35=", b"|", b"\x01"


def read_client_file(path: Path) -> bytes:
    """Return a sample's bytes; for a log, only its business messages. Raises YakujoError, OSError."""
    if path.stat().st_size > BYTES_MAX:
        raise YakujoError(f"{path} has more than {BYTES_MAX:,} bytes: give a part of it")
    raw = path.read_bytes()
    if raw.startswith(_TYPE) and _BAR in raw:
        return _framed(raw)
    head = raw[: raw.find(_BEGIN) + 40]
    if _BEGIN not in raw or (raw.startswith(_BEGIN) and _LOGGED in head):
        return raw
    try:
        messages = [RecordedHeader.of(message) for message in read_fix_log(path).messages]
    except LogFileError:
        return raw
    return b"".join(one.recorded.raw for one in messages if one.type not in ADMINISTRATIVE) or raw


def _framed(fields: bytes) -> bytes:
    """Add header and checksum to hand-written FIX fields, which start at 35= and are separated by "|"."""
    body = b"".join(fields.splitlines()).replace(_BAR, _SOH)
    message = b"8=FIX.4.4\x019=%d\x01%b" % (len(body), body)
    return b"%b10=%03d\x01" % (message, checksum(message))
