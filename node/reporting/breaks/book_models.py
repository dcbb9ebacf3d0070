"""The result of comparing a firm's blotters with its trades, as the page and the API show it."""

from datetime import date, datetime
from enum import StrEnum

from canonical.trade import Side
from node.core.base.output_model import OutputModel
from node.reporting.breaks.models import Words


class BooksState(StrEnum):
    """Whether a firm's trades agree with its books. The first that applies counts."""

    COMPARING = "comparing"
    DIFFERS = "differs"
    INCOMPLETE = "incomplete"  # a row or a file was not read
    MISSING = "missing"  # an expected blotter has not come
    OUTDATED = "outdated"  # trades have been added or changed since the blotter
    PARTIAL = "partial"  # no blotter speaks for some funds or counterparties of its days
    PENDING = "pending"  # the figures are equal, but a trade is open, changing or not instructed
    AGREES = "agrees"


class BookDifferenceKind(StrEnum):
    """The first respect in which books and trades differ."""

    UNCANCELLED = "uncancelled"
    NOT_BOOKED = "not_booked"
    NOT_AGREED = "not_agreed"
    QUANTITY = "quantity"
    CURRENCY = "currency"
    SETTLEMENT_DATE = "settlement_date"
    PRICE = "price"
    AMOUNT = "amount"


class TradeLineState(StrEnum):
    """How far a fund's share of a trade has come."""

    OPEN = "open"  # not agreed, and so in no sum
    AGREED = "agreed"  # the firm instructs it by other means
    CHANGING = "changing"
    HELD = "held"  # not sent, or rejected by the custodian
    INSTRUCTED = "instructed"
    UNCANCELLED = "uncancelled"  # an outdated instruction that has settled, or still can


class ComparedLine(OutputModel):
    """A blotter's row, with its `line`, or a fund of a trade, with `trade` and `state`. amounts: by name."""

    reference: str
    account: str
    quantity: str
    price: str
    currency: str
    settlement_date: date | None
    amounts: dict[str, str]
    line: int | None = None
    trade: str | None = None
    state: TradeLineState | None = None


class BookDifference(OutputModel):
    """A difference in one security, side, counterparty and trade date, with the differing funds' lines.

    account, field, in_books, in_trades: the first such fund, and its two values. blotter: the blotter's id.
    """

    key: str
    kind: BookDifferenceKind
    blotter: str
    trade_date: date
    counterparty_lei: str
    side: Side
    isin: str
    account: str
    field: str
    in_books: str
    in_trades: str
    rows: tuple[ComparedLine, ...]
    trades: tuple[ComparedLine, ...]
    more_lines: int


class UnreadRow(OutputModel):
    """Why a row was not read. line: None if the cause concerns the whole file."""

    line: int | None
    text: Words


class BlotterSummary(OutputModel):
    """A blotter in force. source: its client or user. rows: those compared. unread: the first causes.

    other_counterparties: the number of rows with each firm that is not on the network.
    has_amounts: every row has a net amount. changed: how many blocks have changed since it was received.
    """

    id: str
    file: str
    source: str
    received: datetime
    days: tuple[date, ...] = ()
    rows: int = 0
    has_amounts: bool = False
    unread: tuple[UnreadRow, ...] = ()
    unread_count: int = 0
    other_counterparties: dict[str, int]
    changed: int = 0


class BooksStatus(OutputModel):
    """The comparison with a firm's books. blotters: the latest first; "agrees" is about that one's days.

    last_agreed: when the latest blotter that agreed was received. missing: a trade date that lacks its
    blotter. releasable: the ids of the possible duplicates that the books prove to be further trades.
    """

    state: BooksState
    differences: int = 0
    last_agreed: datetime | None = None
    missing: date | None = None
    blotters: tuple[BlotterSummary, ...] = ()
    releasable: tuple[str, ...] = ()

    def count_left_out(self) -> int:
        """Count the rows with firms outside the network, in the blotters of the latest one's days."""
        current = (one for one in self.blotters if set(one.days) & set(self.blotters[0].days))
        return sum(sum(one.other_counterparties.values()) for one in current)
