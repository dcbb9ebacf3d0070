"""Split a file into SWIFT MT messages and their blocks, and parse each one's sender, receiver and type.

    {1:F01BRKAJPJTAXXX0000000000}{2:I515ASMGJPJTXXXXN}{3:{108:M1}}{4:
    ...
    -}{5:{CHK:123456789ABC}}

Messages may follow one another with or without "$" between them. Each may be preceded by the network's
response: {451:0} is an ACK, {451:1} a NAK. That may also stand alone. Text outside blocks is ignored.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field

from adapters.alliance.reports import get_fin_field, read_acknowledgement, read_system_message
from adapters.format import Fields, NetworkReceipt, ReportStatus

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
_DIVIDER = re.compile(r"[$\x03]")

TEXT_END = "-}"
HEAD_OFFICE = "XXX"


@dataclass(slots=True)
class MessageBlocks:
    """The raw blocks of one SWIFT MT message, by block number.

    line: where it starts, from 1. is_whole: its text block was terminated. is_divided: a divider precedes it.
    acknowledgement: the network's ACK or NAK in front of it.
    """

    line: int
    blocks: dict[str, str] = field(default_factory=dict)
    is_whole: bool = True
    is_divided: bool = False
    acknowledgement: NetworkReceipt | None = None

    @property
    def is_input(self) -> bool:
        """Whether it is in the form in which messages are sent to the network, and not received from it."""
        return not self.blocks.get("2", "").lstrip().startswith("O")

    def read_report(self) -> NetworkReceipt | None:
        """Read a service or system message, which comes from the network itself; None for any other."""
        application = _APPLICATION.fullmatch(self.blocks.get("1", ""))
        if application is not None and application[1] in _ACKNOWLEDGEMENTS:
            return read_acknowledgement(f"{{1:{self.blocks['1']}}}{self.blocks.get('4', '')}")
        second = self.blocks.get("2", "").lstrip()
        if not second.startswith("O0"):
            return None
        return read_system_message(f"fin.{second[1:4]}", self.blocks.get("4", "") + self.blocks.get("5", ""))


def split_messages(text: str) -> Iterator[MessageBlocks | NetworkReceipt]:
    """Split a file into MT messages and the network's reports. An ACK or NAK is attached to its copy."""
    waiting: NetworkReceipt | None = None
    for found in _all_in(text):
        report = found.read_report()
        if waiting is not None and report is None and _is_about(waiting, found):
            found.acknowledgement = waiting
        elif waiting is not None and not _is_preamble(waiting, found):
            yield waiting
        waiting = report if "2" not in found.blocks else None
        if waiting is None:
            yield report or found
    if waiting is not None:
        yield waiting


def _is_preamble(receipt: NetworkReceipt, following: MessageBlocks) -> bool:
    """Return whether this is the ACK that Alliance itself puts before a system message that it received."""
    return receipt.status is ReportStatus.ACKNOWLEDGED and not (
        following.is_input or following.is_divided or receipt.reference
    )


def _is_about(receipt: NetworkReceipt, following: MessageBlocks) -> bool:
    """Return whether an ACK or NAK belongs to the message behind it."""
    reference = get_fin_field(following.blocks.get("3", ""), "108")
    if receipt.reference and reference:
        return receipt.reference == reference
    if receipt.reference:
        return following.is_input and not following.is_divided
    return following.is_input or not following.is_divided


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
            found = MessageBlocks(line, is_divided=_DIVIDER.search(text, at, start.start()) is not None)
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
