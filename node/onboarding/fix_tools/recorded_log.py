"""Extract FIX messages from a recorded log of any form.

Engines write one message a line, with or without a timestamp. In excerpts from mail, terminals or editors,
the separator may be |, ^A or <SOH>, lines may be wrapped, the file may be UTF-16, and the last message may be
truncated. The separator is taken from between the first two fields.
"""

import gzip
import re
import zlib
from bisect import bisect_right
from dataclasses import dataclass
from io import BytesIO
from itertools import pairwise
from pathlib import Path

from adapters.charsets import UTF_8, choose_codec, decode_text, is_wide
from adapters.errors import YakujoError
from adapters.file_errors import describe_read_error
from adapters.fix_checksum import checksum

BYTES_MAX = 1 << 30  # per file, also after decompression
_SOH = b"\x01"
_BEGIN = re.compile(rb"8=FIXT?\.\d\.\d(?:SP\d)?")
_HEAD = re.compile(_BEGIN.pattern + rb"(?P<sign>.{1,12}?)9=\d{1,9}(?P=sign)", re.DOTALL)
_FIELD = re.compile(rb"\s*\d{1,9}=")
_BROKEN = re.compile(rb"\r?\n")  # a break inserted into a long line
_WRAPPED = re.compile(rb"[ \t]*\r?\n[ \t>]*|\r")  # the same, with e-mail quoting
_CHARSETS = {b"Shift_JIS": "cp932", b"EUC-JP": "euc_jp", b"ISO-2022-JP": "iso2022_jp"}
_GZIP = b"\x1f\x8b"


class LogFileError(YakujoError):
    """A log is unreadable or has no FIX messages; the text says what to supply instead."""


@dataclass(frozen=True, slots=True)
class RecordedMessage:
    """A FIX message extracted from a log. line: its line in the file, from 1.

    mended: its length or checksum was wrong, as happens when a log masks passwords.
    """

    line: int
    raw: bytes
    mended: bool


@dataclass(frozen=True, slots=True)
class RecordedLog:
    """All FIX messages extracted from a log. cut: the lines of truncated messages."""

    messages: tuple[RecordedMessage, ...]
    cut: tuple[int, ...]


def read_fix_log(path: Path) -> RecordedLog:
    """Read the FIX messages in a log file. Raises LogFileError if there are none."""
    try:
        data = path.read_bytes() if path.stat().st_size <= BYTES_MAX else b""
    except OSError as error:
        raise LogFileError(describe_read_error(path, error)) from error
    found = parse_fix_log(_plain(data, path))
    if not found.messages:
        text = (
            "nothing runs from BeginString (8=FIX) to CheckSum (10)" if data else "it is empty, or over 1 GB"
        )
        raise LogFileError(f"{path} has no FIX message: {text}. Give a log of the client's engine")
    return found


def parse_fix_log(data: bytes) -> RecordedLog:
    """Extract the FIX messages from a log's bytes."""
    ends = [found.end() for found in re.finditer(rb"\r\n|\r|\n", data)]
    starts = [found.start() for found in _BEGIN.finditer(data)]
    messages, cut = [], []
    for start, following in pairwise([*starts, len(data)]):
        line = bisect_right(ends, start) + 1
        whole = _message(data[start:following])
        if whole is None:
            cut.append(line)
        else:
            messages.append(RecordedMessage(line, *whole))
    return RecordedLog(tuple(messages), tuple(cut))


def _plain(data: bytes, path: Path) -> bytes:
    """Decompress gzip and convert UTF-16, where the file uses them."""
    if data.startswith(_GZIP):
        try:
            with gzip.open(BytesIO(data)) as packed:
                data = packed.read(BYTES_MAX)
        except (OSError, EOFError, zlib.error) as error:
            raise LogFileError(f"{path} cannot be unpacked: {error}") from error
    if not is_wide(choose_codec(data, UTF_8)):
        return data
    pieces = re.split(r"(?=8=FIX)", decode_text(data, is_strict=False))
    return b"".join(_encoded(piece) for piece in pieces)


def _encoded(text: str) -> bytes:
    """Restore a message's original bytes, using the character set in its tag 347."""
    plain = text.encode()
    named = re.search(rb"[^\d]347=([\w-]+)", plain)
    charset = _CHARSETS.get(named[1], "utf-8") if named else "utf-8"
    return text.encode(charset, "replace")


def _message(text: bytes) -> tuple[bytes, bool] | None:
    """Return the message from BeginString to CheckSum and whether it was repaired; None if truncated."""
    first: bytes | None = None
    for broken in (None, _WRAPPED, _BROKEN):
        found = _read(broken.sub(b"", text) if broken else text)
        if found is not None and has_valid_framing(found):
            return found, False
        first = first or found
    return (reframe(first), True) if first else None


def _read(text: bytes) -> bytes | None:
    """Extract the message at the start of a text, whatever separator it uses."""
    head = _HEAD.match(text)
    if head is None:
        return None
    sign = head["sign"]
    last = re.compile(rb"%b\s*10=\d{3}(?!\d)" % re.escape(sign.strip(b" ") or sign))
    end = last.search(text, head.end())
    return _joined(text[: end.end()], sign) if end is not None else None


def _joined(text: bytes, sign: bytes) -> bytes:
    """Join the fields with SOH. A piece that is no field continues the previous value, which held a "|"."""
    fields: list[bytes] = []
    for piece in text.split(sign):
        if _FIELD.match(piece) or not fields:
            fields.append(piece.lstrip() if sign != _SOH else piece)
        else:
            fields[-1] += sign + piece
    return _SOH.join(fields) + _SOH


def has_valid_framing(raw: bytes) -> bool:
    """Return whether a message's BodyLength and CheckSum are right; the length may have leading zeros."""
    before, _, stated = raw.rpartition(b"10=")
    length, body = before.split(_SOH, 2)[1:] if before.count(_SOH) > 1 else (b"", b"")
    total = b"%03d\x01" % checksum(before)
    return length.removeprefix(b"9=").isdigit() and int(length[2:]) == len(body) and stated == total


def reframe(raw: bytes) -> bytes:
    """Return the message with its BodyLength and CheckSum recomputed."""
    head, _, rest = raw.partition(_SOH)
    body = rest.partition(_SOH)[2]
    body = body[: body.rfind(b"10=")]
    before = b"%b\x019=%d\x01%b" % (head, len(body), body)
    return b"%b10=%03d\x01" % (before, checksum(before))
