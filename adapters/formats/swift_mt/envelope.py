"""Split a file into SWIFT MT messages and their blocks, and parse each one's sender, receiver and type.

    {1:F01BRKAJPJTAXXX0000000000}{2:I515ASMGJPJTXXXXN}{3:{108:M1}}{4:
    ...
    -}{5:{CHK:123456789ABC}}

Messages may follow one another with or without "$" between them. Each may be preceded by the network's
response: {451:0} is an ACK, {451:1} a NAK. Text outside blocks is ignored.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field

from adapters.format import Fields

_BLOCK = re.compile(r"\{([1-5S]):")
_BRACES = re.compile(r"[^{}]*(?:\{[^{}]*\}[^{}]*)*\}")
_LOOSE_END = re.compile(r"-[ \t]*\}|\n[ \t]*\}")
_NEXT = re.compile(r"\{[15]:|\n[ \t]*\$")
# The address of a logical terminal is a BIC with a letter before the branch. Some write the BIC itself.
_ADDRESS = "([A-Z0-9]{8})([A-Z0-9]{4}|[A-Z0-9]{3}|)"
_APPLICATION = re.compile(rf"[A-Z]([0-9]{{2}}){_ADDRESS}(?:[0-9]{{10}})?")
_SENT = re.compile(rf"I[0-9]{{3}}{_ADDRESS}[NSU][0-9]{{0,4}}")
_SENT_WITHOUT_PRIORITY = re.compile(rf"I[0-9]{{3}}{_ADDRESS}")
_RECEIVED = re.compile(r"O[0-9]{13}([A-Z0-9]{8})([A-Z0-9]{4})[0-9]{10}.*")
_TYPE = re.compile(r"[IO]([0-9]{3})")
_REFERENCE = re.compile(r"\{108:([^{}]*)\}")
_ACKNOWLEDGEMENTS = ("21", "25")
_REFUSED = re.compile(r"\{451:\s*1\s*\}")
_REASON = re.compile(r"\{405:\s*([^{}]*?)\s*\}")

TEXT_END = "-}"
HEAD_OFFICE = "XXX"


@dataclass(slots=True)
class MessageBlocks:
    """The raw blocks of one SWIFT MT message, by block number.

    line: where it starts, from 1. is_whole: its text block was terminated. refused_for: the network's NAK
    code, empty for a NAK without one; None after an ACK or without a response. has_receipt: the network sent
    an ACK or a NAK for it.
    """

    line: int
    blocks: dict[str, str] = field(default_factory=dict)
    is_whole: bool = True
    refused_for: str | None = None
    has_receipt: bool = False

    @property
    def is_acknowledgement(self) -> bool:
        """Whether this is the network's ACK or NAK, and not a business message."""
        application = _APPLICATION.fullmatch(self.blocks.get("1", ""))
        return application is not None and application[1] in _ACKNOWLEDGEMENTS


def split_messages(text: str) -> Iterator[MessageBlocks]:
    """Split a file into MT messages, attaching to each any network ACK or NAK that precedes it."""
    receipt: MessageBlocks | None = None
    for found in _all_in(text):
        if found.is_acknowledgement:
            receipt = found
            continue
        if receipt is not None:
            found.refused_for, found.has_receipt = _refused_for(receipt.blocks.get("4", "")), True
        receipt = None
        yield found


def _refused_for(said: str) -> str | None:
    """Return the error code of a network NAK, or None for an ACK."""
    if _REFUSED.search(said) is None:
        return None
    reason = _REASON.search(said)
    return reason[1] if reason else ""


def _all_in(text: str) -> Iterator[MessageBlocks]:
    """Yield all messages of a file, including the network's ACKs and NAKs."""
    found: MessageBlocks | None = None
    line, counted, at = 1, 0, 0
    while (start := _BLOCK.search(text, at)) is not None:
        number = start[1]
        if found is None or number in found.blocks or number < max(found.blocks):
            if found is not None:
                yield found
            line += text.count("\n", counted, start.start())
            counted = start.start()
            found = MessageBlocks(line)
        found.blocks[number], at, is_whole = _content(text, start.end(), number)
        found.is_whole = found.is_whole and is_whole
    if found is not None:
        yield found


def _content(text: str, start: int, number: str) -> tuple[str, int, bool]:
    """Return a block's content, its end offset, and whether it was terminated."""
    if number != "4" or text.startswith("{", start):
        braces = _BRACES.match(text, start)
        return (braces[0][:-1], braces.end(), True) if braces else ("", start, False)
    following = _BLOCK.search(text, start)
    limit = following.start() if following else len(text)
    on_its_own_line = text.find(f"\n{TEXT_END}", start, limit) + 1  # a field may hold the same characters
    end = on_its_own_line or text.find(TEXT_END, start, limit)
    if end >= 0:
        return text[start:end], end + len(TEXT_END), True
    after = _NEXT.search(text, start)
    limit = after.start() if after else len(text)
    loose = _LOOSE_END.search(text, start, limit)
    return (text[start : loose.start()], loose.end(), True) if loose else (text[start:limit], limit, False)


def parse_header(found: MessageBlocks) -> Fields:
    """Parse a message's sender, receiver, type and header reference, omitting those that are absent."""
    first, second = found.blocks.get("1", "").strip(), found.blocks.get("2", "").strip()
    application, message = _APPLICATION.fullmatch(first), _TYPE.match(second)
    own = _bic(*application.groups()[1:]) if application else ""
    header = {"sender": own, "receiver": "", "type": message[1] if message else "", "reference": ""}
    if received := _RECEIVED.fullmatch(second):
        header |= {"sender": _bic(*received.groups()), "receiver": own}
    elif sent := _SENT.fullmatch(second) or _SENT_WITHOUT_PRIORITY.fullmatch(second):
        header["receiver"] = _bic(*sent.groups())
    if reference := _REFERENCE.search(found.blocks.get("3", "")):
        header["reference"] = reference[1]
    return {name: value for name, value in header.items() if value}


def _bic(institution: str, terminal: str) -> str:
    branch = terminal[-len(HEAD_OFFICE) :]
    return institution if branch == HEAD_OFFICE else institution + branch
