"""What a trace is made of: plain data, as `yakujo trace --json` prints it; native bytes in text.

excerpt(raw, words) -> the part of a message to show
"""

from collections.abc import Sequence
from datetime import datetime

from pydantic import Field

from canonical.result import Partner, Receipt, Rejection, Result
from canonical.submission import Submission
from node.base.printed import PrintedModel
from node.contracts.waiting import ContractWait
from node.inspection.people_acts import PersonAct
from node.inspection.trades import TradeRow

EXCERPT_CHARACTERS_MAX = 2_000
EXCERPT_LINES_MAX = 40
_PACKED = b"PK\x03\x04"  # as workbooks are
CHARSETS = ("utf-8", "cp932")  # the first that reads the bytes; cp932 reads few that are not meant so


class PassedOverField(PrintedModel):
    """A field that did not matter, though its format objects to it, or that it has no room for. text: why."""

    field: str
    value: str
    text: str


class Arrived(PrintedModel):
    """A raw message. text: as a person reads it; whole: whether that is all of its bytes.

    act: who has done what on the page, in words, where it came from there.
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
    passed_over: tuple[PassedOverField, ...] = ()
    act: str | None = None


class LedgerPlace(PrintedModel):
    """Where an entry stands. sequence: of its block; seq: the block's number among those of its SP.

    corrected: by what both sides have agreed that something else holds instead, in words.
    """

    position: int
    sequence: int | None
    sp: str | None
    seq: int | None
    time: datetime | None
    corrected: tuple[str, ...] = ()


class Delivered(PrintedModel):
    """An answer or a copy. delivered: when the client's transport took it; None while it waits.

    held_back: a backup keeps it to itself, because its institution speaks through another SP. lost: what the
    client's format could not say.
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
    lost: tuple[PassedOverField, ...] = ()


class Said(PrintedModel):
    """One submission: from its raw bytes to the contract's word on it, and what was written because of it.

    arrivals: none where it came in at another SP. canonical, place, entry: None where it did not reach the
    ledger. fault: why nodes passed over it. entry: the contract's receipt or rejection.
    """

    source: str
    sender: str
    arrivals: tuple[Arrived, ...]
    canonical: Submission | None
    place: LedgerPlace | None
    fault: str | None
    entry: Receipt | Rejection | None
    deliveries: tuple[Delivered, ...]


class SettlingFund(PrintedModel):
    """How a fund's part of a trade settles for an institution that this node acts for.

    state: of its last instruction. standing: the same in fewer words. said: the custodian's last status.
    why: in words. differences: the fields in which the custodian's confirmations differ from it.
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


class Trace(PrintedModel):
    """All there is about what was asked for, each part in order of time.

    waits: for which contract this node waits, so that what came since is not decided yet. partners: by trade
    without a counterpart, the one that was probably meant. people: what they have done and said on the page.
    settling: the instructions of agreed trades.
    utis: by trade with both sides, the unique trade identifier of each fund, by account.
    set_aside: the work about it that an error has set aside, in words.
    """

    asked: str
    trades: tuple[TradeRow, ...]
    messages: tuple[Said, ...]
    results: tuple[Result, ...]
    waits: ContractWait | None = None
    people: tuple[PersonAct, ...] = ()
    partners: dict[str, Partner] = Field(default_factory=dict)
    settling: tuple[SettlingFund, ...] = ()
    utis: dict[str, dict[str, str]] = Field(default_factory=dict)
    set_aside: tuple[str, ...] = ()


def readable(raw: bytes) -> str:
    """All of `raw` as text without anything that could move a terminal's cursor; SOH is shown as a bar."""
    text = _decoded(raw).removeprefix("\ufeff").replace("\r\n", "\n").replace("\x01", "|")
    return "".join(c if c.isprintable() or c == "\n" else f"\\x{ord(c):02x}" for c in text)


def excerpt(raw: bytes, words: Sequence[str] = ()) -> tuple[str, bool]:
    """The part of `raw` to show, and whether that is all of it.

    words: what is looked for; of a file of many lines those that hold one of them are shown, below the first.
    """
    if raw.startswith(_PACKED):
        return f"({len(raw):,} bytes, packed)", False
    lines = readable(raw[: 4 * 1024 * 1024]).splitlines()
    shown = lines
    if len(lines) > EXCERPT_LINES_MAX:
        meant = [line for line in lines[1:] if any(word in line for word in words)]
        shown = [lines[0], *(meant or lines[1:])][:EXCERPT_LINES_MAX]
    text = "\n".join(shown)
    whole = shown == lines and len(text) <= EXCERPT_CHARACTERS_MAX
    return text if len(text) <= EXCERPT_CHARACTERS_MAX else text[:EXCERPT_CHARACTERS_MAX] + " …", whole


def _decoded(raw: bytes) -> str:
    for charset in CHARSETS:
        try:
            return raw.decode(charset)
        except UnicodeDecodeError:
            continue
    return raw.decode("utf-8", "backslashreplace")
