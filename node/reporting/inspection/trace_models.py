"""The data models of a trace, as `yakujo trade history --json` prints them, with raw messages as text."""

import re
from collections.abc import Sequence
from datetime import datetime

from pydantic import Field

from adapters.charsets import UTF_8, decode_text, find_codec
from canonical.result import Partner, Receipt, Rejection, Result
from canonical.submission import Submission
from node.core.base.output_model import OutputModel
from node.pipeline.contracts.matching_status import ContractWait
from node.reporting.inspection.trades import TradeRow
from node.reporting.inspection.user_activity import UserActivity

EXCERPT_CHARACTERS_MAX = 2_000
EXCERPT_LINES_MAX = 40
_PACKED = b"PK\x03\x04"  # ZIP signature, as of workbooks
_UNDECODED = range(0xDC80, 0xDD00)  # the surrogates that stand for unreadable bytes
_FIX_CHARSET = re.compile(rb"\x01347=([\w-]{1,40})\x01")


class IgnoredField(OutputModel):
    """A field that was ignored though invalid, or that a format cannot carry. text: the reason."""

    field: str
    value: str
    text: str


class TracedArrival(OutputModel):
    """A raw inbound message in a trace. text: a readable excerpt. whole: the excerpt is complete.

    act: the user action that sent it, if it came from the web page.
    """

    id: int
    client: str
    origin: str
    received: datetime
    state: str
    digest: str
    bytes: int
    text: str
    whole: bool
    passed_over: tuple[IgnoredField, ...] = ()
    act: str | None = None


class LedgerLocation(OutputModel):
    """An entry's place on the ledger. sequence: of its block. seq: the block's number within its SP.

    corrected: descriptions of the corrections to it that both sides have agreed.
    """

    position: int
    sequence: int | None
    sp: str | None
    seq: int | None
    time: datetime | None
    corrected: tuple[str, ...] = ()


class TracedDelivery(OutputModel):
    """An outbound answer or copy in a trace. delivered: when the link took it; None while queued.

    held_back: a backup node withholds it, as the institution uses another SP. lost: fields that the client's
    format could not carry. rejected: the client's reason, if it has rejected the message.
    """

    id: str
    client: str
    kind: str
    status: str
    queued: datetime
    delivered: datetime | None
    bytes: int
    text: str
    whole: bool
    held_back: bool = False
    rejected: str | None = None
    lost: tuple[IgnoredField, ...] = ()


class TracedMessage(OutputModel):
    """One submission in a trace: its raw messages, ledger entry, matching outcome and deliveries.

    arrivals: empty if it came in at another SP. canonical, place, entry: None if it did not reach the ledger.
    fault: why nodes ignored it. entry: the matching's receipt or rejection.
    """

    source: str
    sender: str
    arrivals: tuple[TracedArrival, ...]
    canonical: Submission | None
    place: LedgerLocation | None
    fault: str | None
    entry: Receipt | Rejection | None
    deliveries: tuple[TracedDelivery, ...]


class FundSettlement(OutputModel):
    """The settlement status of one fund's allocation, for an institution that this node serves.

    state: of its last instruction. standing: a coarser state. said: the custodian's last status. why: the
    reasons. differences: the fields in which the custodian's confirmations differ from the instruction.
    """

    institution: str
    trade: str
    account: str
    reference: str
    uti: str
    state: str
    standing: str
    said: str | None
    why: tuple[str, ...]
    quantity: str
    settled: str
    net: str
    currency: str
    differences: tuple[str, ...] = ()


class Trace(OutputModel):
    """The full history of a reference, trade or message, each part in chronological order.

    asked: the query. waits: the matching version that this node lacks, so that later submissions are
    undecided. partners: the probable counterpart of each unmatched trade. people: user actions and notes.
    settling: the instructions of agreed trades. utis: each fund's unique trade identifier, by paired trade
    and account. set_aside: descriptions of related work that has failed.
    """

    asked: str
    trades: tuple[TradeRow, ...]
    messages: tuple[TracedMessage, ...]
    results: tuple[Result, ...]
    waits: ContractWait | None = None
    people: tuple[UserActivity, ...] = ()
    partners: dict[str, Partner] = Field(default_factory=dict)
    settling: tuple[FundSettlement, ...] = ()
    utis: dict[str, dict[str, str]] = Field(default_factory=dict)
    set_aside: tuple[str, ...] = ()


def to_printable(raw: bytes, charset: str = UTF_8) -> str:
    """Decode bytes as text that is safe for a terminal: controls are escaped, and SOH is a bar.

    charset: the client's, for a message that neither is Unicode nor names its own.
    """
    named = _FIX_CHARSET.search(raw)
    text = decode_text(raw, (named and find_codec(named[1].decode())) or charset, is_strict=False)
    text = text.replace("\r\n", "\n").replace("\x01", "|")
    return "".join(c if c.isprintable() or c == "\n" else _escape(ord(c)) for c in text)


def _escape(code: int) -> str:
    return f"\\x{code & 0xFF if code in _UNDECODED else code:02x}"


def excerpt(raw: bytes, words: Sequence[str] = (), charset: str = UTF_8) -> tuple[str, bool]:
    """Return a printable excerpt of a raw message, and whether it is complete.

    Of a long file, show the first line and the lines that contain one of `words`.
    """
    if raw.startswith(_PACKED):
        return f"({len(raw):,} bytes, packed)", False
    lines = to_printable(raw[: raw.find(b"\n", 4 * 1024 * 1024) + 1 or None], charset).splitlines()
    shown = lines
    if len(lines) > EXCERPT_LINES_MAX:
        meant = [line for line in lines[1:] if any(word in line for word in words)]
        shown = [lines[0], *(meant or lines[1:])][:EXCERPT_LINES_MAX]
    text = "\n".join(shown)
    whole = shown == lines and len(text) <= EXCERPT_CHARACTERS_MAX
    return text if len(text) <= EXCERPT_CHARACTERS_MAX else text[:EXCERPT_CHARACTERS_MAX] + " …", whole
