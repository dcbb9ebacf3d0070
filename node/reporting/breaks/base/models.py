"""The models of open trades and breaks, as one side of the trades sees them.

The page, `/v1/today`, `yakujo trade breaks` and `yakujo trade explain` all use them. Figures are plain
decimal text; sentences have thousands separators. All times are in UTC.
"""

from datetime import date, datetime
from enum import StrEnum

from pydantic import Field
from pydantic.json_schema import SkipJsonSchema

from canonical.identifiers import Lei
from canonical.result import TradeStatus
from canonical.trade import BondTerms, Side
from node.core.base.output_model import OutputModel


class Words(OutputModel):
    """A text in English and in Japanese. Both are plain text, never markup."""

    en: str
    ja: str


class Acts(StrEnum):
    """The party that must act on a break, from the viewer's perspective."""

    YOU = "you"
    THEY = "they"  # the counterparty, or a third party such as a trust bank
    BOTH = "both"  # needs the viewer's action, like YOU


class WaitsFor(StrEnum):
    """The party that acts next on a trade, from the viewer's perspective."""

    US = "us"
    THEM = "them"  # the counterparty, a trust bank or a service provider
    CUSTODIAN = "custodian"
    NOBODY = "nobody"


class OpenRow(OutputModel):
    """One mismatch of an open trade, or the trade itself if there is nothing to compare.

    trade: its id. security: the code and, if the network knows it, the name. account: the mismatched fund;
    None for the block. field: the canonical field name. yours, theirs: both sides' values. reference: of the
    viewer's message, or the counterparty's if the viewer has sent none. since: the time of the trade's first
    message. english_security: as `security`, with the English name, if that is another. bond: present if the
    quantity is a face amount. note: the part of the trade's net difference that has another cause.
    """

    trade: str
    security: str
    side: Side
    account: str | None
    quantity: str | None
    field: str | None
    yours: str | None
    theirs: str | None
    reference: str | None
    since: datetime
    english_security: str | None = None
    bond: BondTerms | None = None
    note: Words | None = None

    def security_in(self, language: str) -> str:
        """Return the security's code and name for readers of a language."""
        return (language == "en" and self.english_security) or self.security


class OpenCause(OutputModel):
    """A break: open trades with one counterparty and one cause. A trade appears only under its first cause.

    key: stable while the break lasts. acts, whose: who must act, and its name, such as "the trust bank".
    one_sided: only the counterparty has sent these trades. count: of trades; a near match counts once. title:
    what differs, and why. text: the extent. step: what the viewer should do; None if it can only wait.
    amount, currency: the sum of the differences, if they are money. rows: the first rows, oldest first. more:
    the number left out. habit: a recurring rounding difference that a change of the two sides' rules would
    end.
    """

    key: str
    acts: Acts
    whose: Words
    one_sided: bool
    counterparty: str
    counterparty_lei: Lei
    count: int
    title: Words
    text: Words
    step: Words | None
    amount: str | None
    currency: str | None
    rows: tuple[OpenRow, ...]
    more: int
    habit: bool = False
    touch: SkipJsonSchema[str | None] = Field(default=None, exclude=True)  # a mismatch's TouchCause
    brief: SkipJsonSchema[Words | None] = Field(default=None, exclude=True)  # its title without the figures


class QueuedGroup(OutputModel):
    """Items of the work queue with one day and one explanation.

    step: what to do, if it is the same for all. references: those of the first few.
    """

    day: date
    count: int
    title: Words
    step: Words | None
    references: tuple[str, ...]


class UninstructedMoney(OutputModel):
    """The agreed trades for which a firm's custodians lack an instruction, whoever is awaited.

    totals: the net amounts of those funds, by currency. complete: false if there are further such trades.
    """

    trades: int
    totals: dict[str, str]
    complete: bool = True
    ids: SkipJsonSchema[frozenset[str]] = Field(default=frozenset(), exclude=True)  # for the search


class Today(OutputModel):
    """A summary of an institution's trades and breaks on one trade date.

    at: the time of the summary. deadline: the day's next one; None if none is left or agreed. trades: agreed
    + open + unknown, without cancelled ones. unknown: trades that depend on a destroyed day. open: needs_you
    + waits; a near match counts once. one_sided: the part of needs_you that only the counterparty has sent.
    causes: the breaks, most urgent first: those that need the viewer, then one-sided ones, then those that
    wait. earlier: the number of open trades of earlier dates. complete_from: the first trade date that is
    fully indexed; None if all are. other_days: the number of work queue items that belong to other days.
    queue_count: the number of all its items, as on Today. uninstructed: of all days.

    No count includes the following. settlement: agreed trades that would fail, of this day and of earlier
    ones due later or in the last ten days; cancelled trades that can still settle; and, without rows,
    custodian answers that match no instruction. rejected: the institution's messages of the day that were
    rejected, not resent and about no open trade; without rows. delayed: answers, instructions and matching of
    any day that are on hold at the service provider. queued: the 20 most urgent groups of the
    work queue that nothing above names: those of other days, approvals and unsent uploads. queued_more: the
    number of items in further groups.
    """

    institution: str
    institution_lei: Lei
    day: date
    at: datetime
    deadline: datetime | None
    trades: int
    agreed: int
    open: int
    needs_you: int
    waits: int
    one_sided: int
    unknown: int = 0
    headline: Words
    causes: tuple[OpenCause, ...]
    earlier: int = 0
    other_days: int = 0
    complete_from: date | None = None
    settlement: tuple[OpenCause, ...] = ()
    rejected: tuple[OpenCause, ...] = ()
    delayed: tuple[OpenCause, ...] = ()
    queued: tuple[QueuedGroup, ...] = ()
    queued_more: int = 0
    queue_count: int = 0
    uninstructed: UninstructedMoney | None = None


class FigurePair(OutputModel):
    """Both sides' values of one field of a trade. account: the fund; None for the block.

    calculated: the value by the agreed rules, if that has been released.
    """

    account: str | None
    field: str
    name: Words
    yours: str | None
    theirs: str | None
    calculated: str | None = None


class CorrectionRow(OutputModel):
    """A correction in the viewer's own file format, ready to send. row: one line per fund.

    file: the name of the file that held the original message. header: the line of column names.
    """

    file: str
    header: str | None
    row: str


class SettlementState(StrEnum):
    """The state of a firm's instructions for a trade. The first that applies to any fund counts."""

    FAILING = "failing"
    CANCELLING = "cancelling"
    HELD = "held"
    MANUAL = "manual"
    SENDING = "sending"
    INSTRUCTED = "instructed"
    SETTLED = "settled"
    CANCELLED = "cancelled"
    NONE = "none"


class LiveInstruction(OutputModel):
    """An instruction that a custodian can still settle. custodian: its BIC, if known.

    side: the fund's. quantity, amount: not yet settled. cancelling: it is no longer wanted.
    """

    account: str
    reference: str
    custodian: str | None
    side: Side
    quantity: str
    amount: str
    currency: str
    settlement_date: date
    cancelling: bool


class SettlementSummary(OutputModel):
    """A firm's settlement of a trade. label: the state in words. summary: `live` in words, if any."""

    state: SettlementState
    label: Words
    summary: Words | None
    live: tuple[LiveInstruction, ...]


class AgreedTerms(OutputModel):
    """The terms of an agreed trade. net: the total of its funds, by the currency that is paid."""

    side: Side
    quantity: str
    price: str
    currency: str
    settlement_date: date
    net: dict[str, str]


class FirmOutcome(OutputModel):
    """A trade's outcome for one firm. turn: who acts next, in words. due: by when. Both None if nobody.

    book_differences: the keys of the trade's differences from the firm's blotter, as in the work queue.
    """

    waits_for: WaitsFor
    turn: Words | None
    due: datetime | None
    agreed: AgreedTerms | None
    settlement: SettlementSummary
    book_differences: tuple[str, ...] | None = None


class TradeExplanation(OutputModel):
    """An explanation of why one trade is open and who must do what, or that nothing is left to do.

    title: what was traded. cause: the key of its break in Today. acts, whose: who must act; None if nobody.
    figures: the mismatched ones. rows: the correction, ready to send, if the viewer sends files and it can be
    made safely. also: the ids of other trades with the same reference. delayed: any work on it that is
    undelivered or on hold at the service provider. bond: present if the quantity is a face amount.
    """

    trade: str
    status: TradeStatus
    institution: str
    counterparty: str
    counterparty_lei: Lei
    trade_date: date
    settlement_date: date
    title: Words
    reason: Words
    cause: str | None = None
    acts: Acts | None
    whose: Words | None
    step: Words | None
    figures: tuple[FigurePair, ...]
    rows: tuple[CorrectionRow, ...] = ()
    yours: tuple[str, ...]
    theirs: tuple[str, ...]
    since: datetime
    also: tuple[str, ...] = ()
    delayed: Words | None = None
    bond: BondTerms | None = None
    outcome: FirmOutcome
    currency: SkipJsonSchema[str | None] = Field(default=None, exclude=True)  # for the figures' decimals
    # The cause is another party's to end, even if the firm must chase it. The page then stresses no button.
    is_others_cause: SkipJsonSchema[bool] = Field(default=False, exclude=True)
    # The title and the step of each further item of the trade, since the queue's rows have no advice.
    further: SkipJsonSchema[tuple[tuple[Words, Words], ...]] = Field(default=(), exclude=True)
    cited: SkipJsonSchema[tuple[tuple[str, str], ...]] = Field(default=(), exclude=True)  # as in QueueItem
