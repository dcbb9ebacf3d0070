"""Restore FIX and MT messages from the forms in which people paste them. A link never does this."""

import re
from typing import Final, NamedTuple

from adapters.charsets import narrow_unicode
from adapters.errors import YakujoError
from node.onboarding.fix_tools.client_draft import ADMINISTRATIVE
from node.onboarding.fix_tools.recorded_log import parse_fix_log, reframe
from node.onboarding.mapping_tools.message_types import MT, find_message_type

_SEPARATOR: Final = rb"[ ]?(?:\x01|\||\^A|<SOH>|\\x01|\\u0001|\\001|\xe2\x90\x81|;|\^)[ ]?"
_FIX_START: Final = re.compile(rb"(?=8=FIXT?\.\d\.\d)")
_FIX_HEAD: Final = re.compile(rb"(?s)8=FIXT?\.\d\.\d.{0,15}?(9|35)=")
_FIX_BODY: Final = re.compile(rb"(?m)^[ \t]*(?=35=\w{1,2}(%b))" % _SEPARATOR)
_TEXT_BLOCK: Final = re.compile(rb"(?m)(?:^|\{4:)[ \t]*:16R:GENL")
_TEXT_BYTES: Final = 10_000  # the longest text block that SWIFT carries
_HEAD_BYTES: Final = 4096
_MT_TYPES: Final = {  # by a field that no later type in this table has
    rb":16R:(SUBSAFE|SUBBAL)|:28E:": "535",
    rb":22F::CAEV": "564",
    rb":98.::ESET": "545",
    rb":16R:SETTRAN|:25D::SETT": "548",
    rb"(?s):16R:TRADDET.*::DEAG/": "541",
    rb":16R:TRADDET": "543",
    rb":16R:STAT": "509",
    rb":36B::ADVI|:16R:RCAP": "513",
    rb":36B::ORDR|:22F::TILI": "502",
    rb":16R:ORDRDET": "513",
    rb":36B::ALLO": "514",
    rb":16R:CONFDET": "515",
    rb":20C::RELA": "517",
}
NO_BIC: Final = "UNKNAQ00"
"""Stands in the header of a text block. The last 0 marks a BIC for tests, which SWIFT does not deliver to."""


class RestoredText(NamedTuple):
    """Messages as they would have been sent. notes: what was assumed or repaired."""

    raw: bytes
    notes: tuple[str, ...] = ()


def restore_pasted(pasted: bytes) -> RestoredText:
    """Restore a log, FIX in printable form or an MT's text block; leave all else. Raises YakujoError."""
    text = narrow_unicode(pasted)
    if MT.mark.search(text[:_HEAD_BYTES]):
        return RestoredText(_dedent_mt(text))
    if _TEXT_BLOCK.search(text[:_HEAD_BYTES]):
        return _restore_text_blocks(text)
    if _FIX_BODY.match(text.lstrip()):
        restored = _restore_fix(_FIX_BODY.sub(rb"8=FIX.4.4\1", text))
        return RestoredText(restored.raw, ("FIX 4.4, as the message has no BeginString (8)",))
    if b"8=FIX" in text and _FIX_HEAD.search(text):
        return _restore_fix(text)
    return RestoredText(text.lstrip() if text is pasted and text.lstrip().startswith(b"<?xml") else pasted)


def _restore_fix(text: bytes) -> RestoredText:
    messages, notes = list[bytes](), dict[str, None]()
    faults = list[YakujoError]()
    pieces = _FIX_START.split(text)[1:]
    for number, piece in enumerate(pieces, start=1):
        # The last line of a piece is the timestamp of the log's next message.
        own = piece if number == len(pieces) else piece.rsplit(b"\n", 1)[0]
        logged = parse_fix_log(piece).messages
        try:
            messages.append(logged[0].raw if logged else _frame_fix(own))
        except YakujoError as error:
            faults.append(error)
            continue
        if not logged or logged[0].mended:
            notes[
                "a message is complete, although its BodyLength (9) or CheckSum (10) is wrong or missing"
            ] = None
    if not messages:
        raise faults[0]
    if faults:
        notes[f"{len(faults)} of the log's messages are cut off, and do not count"] = None
    business = [message for message in messages if find_message_type(message) not in ADMINISTRATIVE]
    return RestoredText(b"".join(business or messages), tuple(notes))


def _frame_fix(text: bytes) -> bytes:
    """Frame a message that was written without BodyLength or CheckSum."""
    separator = re.match(rb"8=FIXT?\.\d\.\d(%b|\s+)" % _SEPARATOR, text)
    if separator is None:
        raise YakujoError("the fields of the FIX message are not separated: put | or ^A between them")
    if b"\n" not in separator[1]:
        text = b"".join(line.strip() for line in text.splitlines())
    begin, *fields = filter(None, (field.strip() for field in text.split(separator[1].strip(b" ") or b" ")))
    ends = [number for number, field in enumerate(fields) if field.startswith(b"10=")]
    fields = fields[: ends[0]] if ends else fields
    length = fields.pop(0)[2:] if fields and fields[0].startswith(b"9=") else b""
    body = b"".join(field + b"\x01" for field in fields)
    # The last value may have lost digits, and charges may be missing.
    if not ends and length[:9].isdigit() and int(length[:9]) > len(body):
        raise YakujoError("the FIX message is cut off before its CheckSum (10): give all of it")
    return reframe(b"%b\x019=0\x01%b10=" % (begin, body))


def _restore_text_blocks(text: bytes) -> RestoredText:
    messages, notes = list[bytes](), dict[str, None]()
    address = f"{NO_BIC}XXXX"
    for rest in _dedent_mt(text).split(b":16R:GENL")[1:]:
        block = b":16R:GENL" + rest
        kind = next((kind for mark, kind in _MT_TYPES.items() if re.search(mark, block[:_TEXT_BYTES])), None)
        if kind is None:
            raise YakujoError("this text block does not show its MT type: give the message with its headers")
        body = re.split(rb"\n-\}|\n-\s*\Z", block)[0].rstrip()
        messages.append(
            f"{{1:F01{address}0000000000}}{{2:I{kind}{address}N}}{{4:\n".encode() + body + b"\n-}"
        )
        notes[f"MT{kind}, by the fields of the text block"] = None
    return RestoredText(b"\n".join(messages), tuple(notes))


def _dedent_mt(text: bytes) -> bytes:
    """Remove the indentation of a quoted message."""
    indent = re.search(rb"\n([ \t]+):16S:GENL", text[:_HEAD_BYTES])
    return text.replace(b"\n" + indent[1], b"\n") if indent else text
