"""The result of comparing a firm's blotters with its trades, as the page and the API show it."""

from collections.abc import Iterable
from datetime import date, datetime
from enum import StrEnum

from canonical.trade import Side
from node.core.base.output_model import OutputModel
from node.reporting.breaks.base.models import Words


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

    OPEN = "open"  # not agreed
    AGREED = "agreed"  # the firm instructs it by other means
    CHANGING = "changing"
    HELD = "held"  # not sent, or rejected by the custodian
    INSTRUCTED = "instructed"
    UNCANCELLED = "uncancelled"  # an outdated instruction that has settled, or still can


class ComparedLine(OutputModel):
    """A blotter's row, with its `line`, or a fund of a trade, with `trade` and `state`. amounts: by name.

    file: set if a later file has added the row to its date's blotter.
    """

    reference: str
    account: str
    quantity: str
    price: str
    currency: str
    settlement_date: date | None
    amounts: dict[str, str]
    line: int | None = None
    file: str | None = None
    trade: str | None = None
    state: TradeLineState | None = None


class DifferingFund(OutputModel):
    """A fund's two values of a difference's `field`. amount: as in the difference, for this fund."""

    account: str
    in_books: str
    in_trades: str
    amount: str
    currency: str


class BookDifference(OutputModel):
    """A difference in one security, side, counterparty and trade date, with the lines that have no equal.

    funds: those that differ in the same way. account, in_books, in_trades: those of the first.
    amount: the net amount of the trades, or else of the rows; quantity times price where there is none.
    blotter: the blotter's id.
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
    funds: tuple[DifferingFund, ...]
    more_funds: int
    amount: str
    currency: str

    @property
    def rank(self) -> int:
        """The difference's place in the work queue; the lowest comes first."""
        return rank_difference(self.kind, (one.state for one in self.trades))


def rank_difference(kind: BookDifferenceKind, states: Iterable[TradeLineState | None]) -> int:
    """Rank a difference by the money that it can move: first a trade that settles, but is not booked."""
    if set(states) <= {TradeLineState.OPEN, TradeLineState.HELD}:
        return 2
    return 0 if kind is BookDifferenceKind.NOT_BOOKED else 1


class UnreadRow(OutputModel):
    """Why a row was not read. line: None if the cause concerns the whole file."""

    line: int | None
    text: Words


class BlotterSummary(OutputModel):
    """A blotter in force. source: its client or user. rows: those compared. unread: the first causes.

    other_counterparties: the number of rows with each firm that is not on the network.
    has_amounts: every row has a net amount. changed: how many blocks have changed since it was received.
    partial_days: earlier dates without a blotter, of which it has only late rows.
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
    partial_days: tuple[date, ...] = ()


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
