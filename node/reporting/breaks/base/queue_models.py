"""The models of the work queue: everything that needs an institution, of all days. Times are in UTC."""

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import date, datetime
from decimal import Decimal
from enum import StrEnum

from pydantic import Field
from pydantic.json_schema import SkipJsonSchema

from canonical.amounts import plain, total
from canonical.identifiers import Lei
from canonical.message import Role
from canonical.result import TradeStatus
from canonical.trade import Side
from node.core.base.output_model import OutputModel
from node.reporting.breaks.base.book_models import BookDifference, BooksStatus
from node.reporting.breaks.base.models import FigurePair, UninstructedMoney, WaitsFor, Words
from node.reporting.breaks.base.touch_causes import TouchCause


class QueueCause(StrEnum):
    """Why an item is in the queue. A trade is there once, under its first cause."""

    QUANTITY = "quantity"
    PRICE = "price"
    CHARGES = "charges"  # commission, tax, fees, interest, and the amounts that follow from them
    FUNDS = "funds"
    DATES = "dates"
    OTHER = "other"  # any other term differs, or a trade may be there twice
    REFUSED = "refused"  # the counterparty or the trust bank does not accept the trade or its figures
    UNSENT = "unsent"  # the institution has not sent its side, or not all of it
    REJECTED = "rejected"  # a message of the institution was not accepted
    UPLOAD = "upload"  # an upload was turned down, or not approved in time
    OVERDUE = "overdue"  # the trade date and the deadline have passed, and the other side has yet to act
    CONSENT = "consent"
    APPROVAL = "approval"
    SETTLEMENT = "settlement"
    REMINDER = "reminder"
    RULES = "rules"  # the counterparty has signed a change of the rules
    RELATIONSHIP = "relationship"  # the counterparty has ended the relationship
    WAITING = "waiting"  # messages of the institution wait for an unknown fund or security
    RECALCULATION = "recalculation"  # corrected rules or a corrected calendar would change an agreed trade
    OWED = "owed"  # corrected rules give other amounts for a trade that has settled
    BOOKS = "books"  # the firm's blotter differs from its trades, was not read, or is missing


class QueuedTrade(OutputModel):
    """The trade of a queue item. market: empty without one. is_bond: the quantity is a face amount."""

    id: str
    security: Words
    side: Side
    quantity: str | None
    is_bond: bool
    counterparty: str
    counterparty_lei: Lei
    market: str
    settlement_date: date
    isin: SkipJsonSchema[str] = Field(default="", exclude=True)  # for the page's search


class RejectedTrade(OutputModel):
    """The trade of a rejected message, as far as it could be read. The other values are empty."""

    security: Words
    side: Side | None
    quantity: str | None
    counterparty: str
    counterparty_lei: str
    isin: SkipJsonSchema[str] = Field(default="", exclude=True)  # for the page's search


class ComparedFund(OutputModel):
    """A fund's agreed quantity and net amount."""

    account: str
    quantity: str
    net: str
    currency: str


class ComparedTrade(OutputModel):
    """One of two trades in the same position, as last agreed. since: the time of its first message."""

    id: str
    status: TradeStatus
    your_references: tuple[str, ...]
    their_references: tuple[str, ...]
    since: datetime
    quantity: str
    price: str
    settlement_date: date
    funds: tuple[ComparedFund, ...]
    more_funds: int


class ConflictFigures(OutputModel):
    """One version of a fund's figures, or of the block's if `account` is None. security: its ISIN.

    net: None if it is not stated, or is the counterparty's unmatched amount.
    """

    account: str | None
    side: Side
    security: str
    trade_date: date
    settlement_date: date
    quantity: str
    price: str
    currency: str
    net: str | None
    safekeeping_account: str | None


class ConflictLine(OutputModel):
    """Agreed figures beside those that the firm has last stated.

    stated: None if it has withdrawn them, or has never stated the fund.
    """

    agreed: ConflictFigures
    stated: ConflictFigures | None


class ConflictMessage(OutputModel):
    """A message of the party `firm` that contradicts an agreed trade. text: says how.

    cause: a code for that, such as cancelled or other_figures. holds: unsent instructions wait.
    is_tied: a pairing, an order number or a reference ties it to the trade; else it may be another trade's.
    funds: the agreed funds that it concerns. lines: none for an objection, which has no figures to show.
    more_lines: the number of lines that the work queue leaves out. The trade's actions list them all.
    """

    firm: Role
    cause: str
    reference: str
    text: Words
    holds: bool
    is_tied: bool
    funds: tuple[str, ...]
    lines: tuple[ConflictLine, ...]
    more_lines: int


class TradeConflict(OutputModel):
    """The contradictions between an agreed trade and the messages of the party `firm`.

    messages: all of them, the trade's own first. cause, reference: of the first. holds: unsent instructions
    wait. lines: each fund's first contradiction. more_lines: the number of funds that are left out.
    """

    firm: Role
    cause: str
    reference: str
    holds: bool
    lines: tuple[ConflictLine, ...]
    more_lines: int
    messages: tuple[ConflictMessage, ...] = ()


def is_holding(conflict: TradeConflict | ConflictMessage | None) -> bool:
    """Return whether there is a conflict for which unsent instructions wait."""
    return conflict is not None and conflict.holds


class RevisedFund(OutputModel):
    """A fund's net amount as agreed, and by corrected rules.

    owed: what the fund owes the broker if the agreed amount settles; negative if the broker owes it.
    settled_net: set if an earlier instruction has settled at another amount. `owed` then starts from that.
    """

    account: str
    agreed_net: str
    revised_net: str
    owed: str
    currency: str
    settled_net: str | None = None


class QueuedProposal(OutputModel):
    """A pending proposal. act: as in the API's actions, or "list" or "ssi". person: who made it."""

    id: str
    act: str
    person: str
    full_name: str


@dataclass(frozen=True, slots=True)
class ColumnValues:
    """Two values of a field, for the page's columns. more: the number of further funds that differ in it.

    captions: say what the values are, unless they are simply the two sides'. currency: gives their decimals.
    """

    field: str
    yours: str | None
    theirs: str | None
    account: str | None = None
    more: int = 0
    captions: tuple[str, str] | None = None
    currency: str | None = None


class QueueItem(OutputModel):
    """One thing to do. key: stable while it lasts; the trade's id if the trade is open.

    group: shared by items with the same explanation. title: what is wrong. step: what to do. note: more
    about it, such as the accepted trades of its file. day: the trade date, or else the day on which it arose.
    amount, currency: quantity times price of the trade, or of its rejected funds; for `books`, its own.
    figure: the first mismatch. more_figures: how many
    others have this cause. assignee, assignee_firm: who works on it; the firm is None for a colleague.
    reminded: when the counterparty sent an unanswered reminder. dismissible: the key by which a user can take
    it off the queue. recurring: a change of the rules would end this difference. message, file: the
    reference of a rejected message, and the name of the file that held it. summary: a long title in one
    line. link: the path of the page's screen that resolves the item, if that is not its trade's.
    compared: the earlier trade for which this one's instructions wait, and then this one.
    waits_for: "us" if Today counts it, even if the task is only to chase another party.
    difference: the counterparty's value of `figure` less the institution's, if both are numbers.
    revised_funds, revised_date: the funds and the settlement date that corrected rules or calendars change.
    books: a difference from the firm's blotter. The filter `cause=books` finds it under any cause.
    conflict: both versions of the figures, if a firm's own message contradicts the agreed trade.
    rejected: what could be read of a rejected message that has no `trade`.
    """

    key: str
    cause: QueueCause
    group: str
    title: Words
    step: Words | None
    note: Words | None = None
    reference: str
    day: date
    deadline: datetime
    overdue: bool
    trade: QueuedTrade | None = None
    amount: str | None = None
    currency: str | None = None
    figure: FigurePair | None = None
    more_figures: int = 0
    message: str | None = None
    file: str | None = None
    proposal: QueuedProposal | None = None
    assignee: str | None = None
    assignee_firm: str | None = None
    reminded: datetime | None = None
    dismissible: str | None = None
    recurring: bool = False
    summary: Words | None = None
    link: str | None = None
    compared: tuple[ComparedTrade, ...] | None = None
    waits_for: WaitsFor = WaitsFor.US
    difference: str | None = None
    revised_funds: tuple[RevisedFund, ...] | None = None
    revised_date: date | None = None
    firm: SkipJsonSchema[str] = Field(default="", exclude=True)  # the LEI of the firm whose queue it is in
    to_affirm: SkipJsonSchema[bool] = Field(default=False, exclude=True)  # the page calls it so, not unsent
    # The trade of a proposal that was entered for a guest, with the guest as its counterparty.
    guest_trade: SkipJsonSchema[QueuedTrade | None] = Field(default=None, exclude=True)
    books: BookDifference | None = None
    conflict: TradeConflict | None = None
    rejected: RejectedTrade | None = None
    # For the page's columns, where no field above has the values. The page reads an amendment's itself.
    columns: SkipJsonSchema[ColumnValues | None] = Field(default=None, exclude=True)
    # The reference and the id of each other trade that the title names.
    cited: SkipJsonSchema[tuple[tuple[str, str], ...]] = Field(default=(), exclude=True)
    brief: SkipJsonSchema[Words | None] = Field(
        default=None, exclude=True
    )  # a break's title beside its columns
    awaits_guest: SkipJsonSchema[bool] = Field(default=False, exclude=True)  # its affirmation is overdue
    is_amendment: SkipJsonSchema[bool] = Field(default=False, exclude=True)
    # The party for which the trade waits, also after the firm has to chase it.
    awaited: SkipJsonSchema[Words | None] = Field(default=None, exclude=True)
    # The currency and net amount of each agreed fund of the trade that is not instructed.
    uninstructed: SkipJsonSchema[tuple[tuple[str, Decimal], ...]] = Field(default=(), exclude=True)


class Backlog(OutputModel):
    """A firm's received messages that the provider is still processing. A file counts once until begun.

    messages: the firm's own. answers: its custodians' and trust banks'. oldest: when the first was received.
    """

    messages: int
    answers: int
    oldest: datetime


class CureKind(StrEnum):
    """The data that ends a cause."""

    TOLERANCE = "tolerance"
    AGREEING_RULE = "agreeing_rule"  # it removes a check, and so needs both firms' identity keys
    ALIAS = "alias"
    SSI = "ssi"
    DECLARATION = "declaration"
    CALENDAR = "calendar"


class CureOffer(OutputModel):
    """A cure that ends one cause for all of its trades. key: stable while the offer lasts.

    title: the cause. step: the cure, or who must make it. count: the trades or messages with this cause.
    items: the keys of their items in the queue. link: the path of the page's review; None if only the
    provider can act.
    """

    key: str
    cause: TouchCause
    kind: CureKind
    title: Words
    step: Words
    count: int
    counterparty: str | None = None
    counterparty_lei: str | None = None
    items: tuple[str, ...] = ()
    link: str | None = None
    # The ids of the trades that `count` counts; none if it counts messages, which `items` then has.
    trades: SkipJsonSchema[frozenset[str]] = Field(default=frozenset(), exclude=True)


class WorkQueue(OutputModel):
    """A firm's work queue: conflicts and differences from its books, then by deadline, currency and amount.

    count, overdue, totals: of all items that match the filters; totals by currency, never converted. next:
    the `offset` of the following items; None at the end. complete: false while archived days are being read.
    waiting: on request, the other trades that wait for somebody else. No count includes them.
    backlog: set while more than a few received messages are being processed, or one has waited long.
    books: the comparison with the firm's blotters; None if it has sent none, and none is due.
    cures: the offers that would end recurring causes, the most frequent first.
    uninstructed: of the whole queue and the waiting trades, without filters.
    """

    institution: str
    institution_lei: Lei
    at: datetime
    count: int
    overdue: int
    totals: dict[str, str]
    items: tuple[QueueItem, ...]
    next: int | None = None
    complete: bool = True
    waiting: tuple[QueueItem, ...] = ()
    backlog: Backlog | None = None
    books: BooksStatus | None = None
    cures: tuple[CureOffer, ...] = ()
    uninstructed: UninstructedMoney | None = None


class QueueFilter(OutputModel):
    """Filters of the work queue. counterparty: an LEI. cause: a cause, or the `group` of an item."""

    counterparty: str = ""
    market: str = ""
    cause: str = ""
    day: date | None = None

    def matches(self, item: QueueItem) -> bool:
        """Return whether an item passes all filters."""
        trade = item.trade
        return (
            self.counterparty in ("", (named := trade or item.rejected) and named.counterparty_lei)
            and self.market in ("", trade and trade.market)
            and self.cause in ("", item.cause, item.group, item.books and QueueCause.BOOKS)
            and self.day in (None, item.day)
        )


def sort_items(items: Iterable[QueueItem]) -> tuple[QueueItem, ...]:
    """Sort by deadline, then by currency and the largest amount. Items without an amount come last.

    Conflicts come first, and then differences from the books: in both, wrong money may be on its way.
    """
    return tuple(
        sorted(
            items,
            key=lambda one: (
                one.conflict is None,
                (0, one.books.rank) if one.books else (1, 0),
                one.deadline,
                one.amount is None,
                one.currency or "",
                -Decimal(one.amount or 0),
                one.reference,
                one.key,
            ),
        )
    )


def sum_amounts(items: Iterable[QueueItem]) -> dict[str, str]:
    """Total the items' amounts for each currency."""
    return total_by_currency(
        (one.currency, Decimal(one.amount)) for one in items if one.amount and one.currency
    )


def total_by_currency(amounts: Iterable[tuple[str, Decimal]]) -> dict[str, str]:
    """Total pairs of currency and amount."""
    found = defaultdict[str, list[Decimal]](list)
    for currency, amount in amounts:
        found[currency].append(amount)
    return {currency: plain(total(found[currency])) for currency in sorted(found)}
