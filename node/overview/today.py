"""What is open, why, and who must act, as one side of the trades sees it: the models that all readers get.

The page, `/v1/today` of the API, `yakujo today` and `yakujo why` tell the same. Figures are plain text; words
have their thousands set apart. All times are in UTC.
"""

from datetime import date, datetime
from enum import StrEnum

from canonical.identifiers import Lei
from canonical.result import TradeStatus
from canonical.trade import Side
from node.base.printed import PrintedModel


class Words(PrintedModel):
    """One thing in English and in Japanese, each written by itself. It is text, never markup."""

    en: str
    ja: str


class Acts(StrEnum):
    """Who must act, from the reader's side."""

    YOU = "you"
    THEY = "they"  # the other side, or who else keeps a trade waiting, such as a trust bank
    BOTH = "both"  # needs the reader, as "you" does


class OpenRow(PrintedModel):
    """One difference of an open trade, or the trade itself where nothing is to be compared.

    trade: its id. security: code and, where the network knows it, name. account: the fund that differs; None
    for the block. field: the canonical name of what differs. yours, theirs: both figures of it. reference: of
    the reader's message, or of the other side's while the reader has sent none.
    since: when it was first spoken of.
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


class OpenCause(PrintedModel):
    """Open trades with one counterparty that have one cause. Each trade stands under its first cause alone.

    key: stays as long as the cause does. acts, whose: who must act, and by name, such as "the trust bank".
    one_sided: only the other side has spoken of these trades. count: of trades; each side's report of one,
    where a single thing keeps the two apart, counts as one trade. title: what differs, and why.
    text: what it comes to. step: what the reader does next; None where it can only wait.
    amount, currency: the sum of the differences in money, if it is money.
    rows: the first of them, the oldest first; more: how many are left out.
    habit: a way of calculating that a change of the two sides' rules would make harmless.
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


class Today(PrintedModel):
    """How an institution's trades of a trade date stand.

    at: as of when. deadline: the next one of the day; None where none is left, or none agreed on.
    trades: all but the cancelled ones = agreed + open + unknown. unknown: those that rest on a destroyed day.
    open = needs_you + waits. Two trades that a single thing keeps apart count as one, as in each cause.
    one_sided: how many of needs_you only the other side has spoken of. causes: the most urgent first: what
    needs the reader, then what only the other side has spoken of, then what waits.
    earlier: how many trades of earlier trade dates are open.
    complete_from: the first trade date of which all trades are known; None where that is all of them.
    settlement: why agreed trades would not settle, of this day and of earlier ones that settle later or
    should have in the last ten days; which cancelled ones still can; and what custodians have answered that
    belongs to nothing, without rows. None of the numbers counts them.
    rejected: the institution's own messages of the day that were rejected and not sent again, and are about
    no open trade; without rows, and in none of the numbers.
    delayed: answers, instructions and matching that an error has set aside at the service provider, of any
    day; in none of the numbers.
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
    complete_from: date | None = None
    settlement: tuple[OpenCause, ...] = ()
    rejected: tuple[OpenCause, ...] = ()
    delayed: tuple[OpenCause, ...] = ()


class FigurePair(PrintedModel):
    """One field of a trade as both sides have it. account: the fund; None for the block.

    calculated: what the agreed rules make of it, where that has been released.
    """

    account: str | None
    field: str
    name: Words
    yours: str | None
    theirs: str | None
    calculated: str | None = None


class ReadyRow(PrintedModel):
    """What the reader can send as it is. file: in which its last message came. header: of the columns.

    row: a line for each fund.
    """

    file: str
    header: str | None
    row: str


class Why(PrintedModel):
    """Why one trade is open, who must act and how; or that nothing is left to do.

    title: what was traded. cause: the key of its cause in Today. acts, whose: as of that; None where nobody
    must. figures: those that differ.
    rows: what the step says, ready to send, where the reader sends files of rows and it can be made safely.
    also: ids of other trades that the same reference belongs to.
    delayed: what of it is undelivered or on hold at the service provider; None where nothing is.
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
    rows: tuple[ReadyRow, ...] = ()
    yours: tuple[str, ...]
    theirs: tuple[str, ...]
    since: datetime
    also: tuple[str, ...] = ()
    delayed: Words | None = None
