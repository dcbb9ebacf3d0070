"""The journal's record of one ledger entry. Stores and archives have these tuples, so only append fields."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import date
from decimal import Decimal, localcontext
from typing import Annotated, Final, NamedTuple

from canonical.agreed.builder import is_agreement
from canonical.agreed.record import AgreedTrade
from canonical.amounts import Exact, Price, Quantity, total
from canonical.base import Canonical, Term
from canonical.identifiers import UNOWNED_ORDERS, LinkKind, Reference
from canonical.journal.acceptance import Acceptance, read_acceptance
from canonical.journal.stances import Stance
from canonical.message import (
    AllocationInstruction,
    Cancellation,
    ChangeResponse,
    Confirmation,
    ExecutionNotice,
    InvestorCalculation,
    Kind,
    Message,
    Role,
)
from canonical.release.arithmetic import CONTEXT, price_step
from canonical.result import Result, TradeStatus, result_id
from canonical.settlement.annotations import list_parts
from canonical.submission import Submission
from canonical.trade import Allocation, FundFigures, Side, Terms
from canonical.trade_ids import plain_id

CONSENTS: Final = (Kind.BLOCK_RESPONSE, Kind.CHANGE_RESPONSE, Kind.ALLOCATION_RESPONSE)
"""The responses, other than an affirmation, that make amended figures a firm's own."""
_SOURCE_CHARACTERS: Final = 16
_AVERAGE_DECIMALS: Final = 12


class Subject(NamedTuple):
    """The terms that all funds of a message or trade share. currency: of the price."""

    side: Side
    security: str
    trade_date: date
    currency: str


class Line(NamedTuple):
    """One fund's figures, as totals if it has several prices. An execution report's line has no fund.

    step: by how much the price may have been rounded. account: the author's own safekeeping account.
    is_block_price: the price is only the block's average, so the fund may be booked at another.
    """

    fund: str
    quantity: Decimal
    price: Decimal
    step: Decimal
    settlement_date: date
    net: Decimal | None = None
    account: str | None = None
    is_block_price: bool = False


class Statement(NamedTuple):
    """An allocation, confirmation or execution report. references: each one ends it.

    orders: the client's order numbers. cites: the allocations that a confirmation names.
    is_execution: it reports an execution, and not just a block.
    """

    references: tuple[str, ...]
    subject: Subject
    lines: tuple[Line, ...]
    orders: tuple[str, ...] = ()
    cites: tuple[str, ...] = ()
    is_execution: bool = False


class Ending(NamedTuple):
    """The cancellation or replacement of the author's message `reference`, or of only one `fund` in it.

    may_retract: if that message is a pending request, this only takes the request back.
    """

    reference: str
    is_cancellation: bool
    fund: str | None = None
    may_retract: bool = False


class AgreedLine(NamedTuple):
    """An agreed fund. origin: the source of the message with its figures.

    acceptance, affirmed_at: the mark and position of the investor's last affirmation, if there is one.
    Either firm's consent that may be no decision has only the mark.
    """

    line: Line
    origin: str = ""
    acceptance: Acceptance | None = None
    affirmed_at: int = 0


class Revision(NamedTuple):
    """A revision of an agreed trade. price: the block's. sources: the messages that its funds rest on."""

    position: int
    subject: Subject
    price: Decimal
    funds: tuple[AgreedLine, ...]
    sources: tuple[str, ...]

    def is_affirmed_by_system(self, since: int) -> bool:
        """Return whether it rests on an affirmation after a position that no user has given."""
        return any(one.affirmed_at > since and one.acceptance is not Acceptance.STAFF for one in self.funds)


class EventKind(Term):
    """The meaning of a result for a trade that is or was agreed."""

    AGREED = "agreed"
    REQUESTED = "requested"  # a change awaits consent
    ENDED = "ended"  # it is cancelled, open again, or has moved to another deal
    REPLY = "reply"  # the result only answers the entry's message, which has not joined the trade


class TradeEvent(NamedTuple):
    """A result. sources: the messages that it names. refused: the firm whose request it refuses."""

    trade: str
    kind: EventKind
    sources: tuple[str, ...] = ()
    revision: Revision | None = None
    refused: Role | None = None


class OrderTotal(Canonical):
    """A working order's CumQty and AvgPx after the report `reference`. The ledger has it in a note.

    order: a digest that the order's reports share. orders: the client's numbers for it. changes: the fill
    that the report busts or corrects; empty if a booking does not fit the order, although no fill has
    changed. busted: the quantity that the change takes out. time: the report's. step: as in `Line`.
    """

    order: str
    reference: Reference
    changes: str | None = None
    time: str
    security: str
    side: Side
    orders: tuple[str, ...]
    quantity: Annotated[Decimal, Exact(decimals=6)]
    price: Annotated[Decimal, Exact(decimals=_AVERAGE_DECIMALS)]
    step: Annotated[Decimal, Exact(decimals=_AVERAGE_DECIMALS)]
    busted: Quantity | None = None


class Entry(NamedTuple):
    """A submission, with its results. gives_way: it is a consent that gives up an own request.

    A rejected message has only its `stances`. An accepted one has those that may begin or end an objection.
    A working order's report has only its `total`.
    """

    position: int
    author: Role
    source: str
    references: tuple[str, ...]
    statements: tuple[Statement, ...] = ()
    endings: tuple[Ending, ...] = ()
    events: tuple[TradeEvent, ...] = ()
    gives_way: bool = False
    stances: tuple[Stance, ...] = ()
    total: OrderTotal | None = None


def read_entry(position: int, submission: Submission) -> Entry:
    """Read what a submission states and ends. The caller adds the events."""
    messages = submission.messages
    author = Role.BROKER if submission.sender == messages[0].broker.lei else Role.INVESTOR
    return Entry(
        position,
        author,
        shorten_source(submission.source),
        tuple(dict.fromkeys(one.reference for one in messages)),
        tuple(read_statements(messages, author)),
        tuple(dict.fromkeys(_read_endings(messages))),
        gives_way=any(map(_is_explicit_consent, messages)),
    )


def shorten_source(source: str) -> str:
    """Return the name that the journal has for a raw message's digest."""
    return source[:_SOURCE_CHARACTERS]


def read_statements(messages: Sequence[Message], author: Role) -> Iterator[Statement]:
    """Yield a submission's statements, so that each fund counts once."""
    with_amounts = [one for one in messages if isinstance(one, Confirmation | InvestorCalculation)]
    allocations = [one for one in messages if isinstance(one, AllocationInstruction)]
    priced = {fund.account.code for one in with_amounts for fund in one.funds}

    for message in with_amounts:
        # One raw message may give an allocation and its amounts, under different references.
        funds = {fund.account.code for fund in message.funds}
        same = [one for one in allocations if one.allocations[0].account.code in funds]
        yield from _read_funds(message, message.funds, message.funds[0].price, author, same)
    for allocation in allocations:
        parts = [one for one in allocation.allocations if one.account.code not in priced]
        yield from _read_funds(allocation, parts, allocation.block.price, author, ())

    # A notice beside funds or a cancellation is only their total.
    if not any(list_parts(one) or isinstance(one, Cancellation) for one in messages):
        yield from (_read_report(one) for one in messages if isinstance(one, ExecutionNotice))


def _read_funds(
    message: AllocationInstruction | Confirmation | InvestorCalculation,
    parts: Iterable[Allocation | FundFigures],
    price: Price,
    author: Role,
    companions: Sequence[Message],
) -> Iterator[Statement]:
    by_fund = dict[str, list[Line]]()
    # Another broker settles a stepped-out fund.
    for part in (one for one in parts if one.step_out is None):
        own = getattr(part.settlement, author.value, None)
        line = _read_part(part, message.terms, price, own.account if own is not None else None)
        by_fund.setdefault(line.fund, []).append(line)
    if by_fund:
        yield Statement(
            tuple(dict.fromkeys(one.reference for one in (message, *companions))),
            _read_subject(message.terms, price),
            tuple(map(add_lines, by_fund.values())),
            _read_orders(message),
            tuple(one.value for one in message.links if one.kind is LinkKind.INVESTOR_BLOCK),
        )


def _read_part(part: Allocation | FundFigures, terms: Terms, block_price: Price, account: str | None) -> Line:
    price = part.price or block_price
    net = part.net.amount if isinstance(part, FundFigures) else None
    figures = (part.quantity, price.value, price_step(price, terms), terms.settlement_date, net)
    return Line(part.account.code, *figures, account, is_block_price=part.price is None)


def add_lines(lines: Sequence[Line]) -> Line:
    """Add up some lines, at their average price."""
    if len(lines) == 1:
        return lines[0]
    quantity, nets = total(one.quantity for one in lines), [one.net for one in lines if one.net is not None]
    with localcontext(CONTEXT):
        price = round(sum(one.quantity * one.price for one in lines) / quantity, _AVERAGE_DECIMALS)
    net = total(nets) if len(nets) == len(lines) else None
    return lines[0]._replace(quantity=quantity, price=price, step=max(one.step for one in lines), net=net)


def _read_subject(terms: Terms, price: Price) -> Subject:
    return Subject(terms.side, name_security(terms), terms.trade_date, price.currency)


def name_security(terms: Terms) -> str:
    """Return the code by which the journal knows a trade's security."""
    return terms.instrument.isin or terms.instrument.japan_code or ""


def _read_orders(message: Message) -> tuple[str, ...]:
    """List the client's order numbers. One of unknown owner may differ from them, so it proves nothing."""
    unowned = [one.value for one in message.links if one.kind in UNOWNED_ORDERS]
    orders = (one.value for one in message.links if one.kind is LinkKind.CLIENT_ORDER)
    return tuple(one for one in orders if one not in unowned)


def _read_report(notice: ExecutionNotice) -> Statement:
    terms, price = notice.terms, notice.block.price
    return Statement(
        (notice.reference,),
        _read_subject(terms, price),
        (Line("", notice.block.quantity, price.value, price_step(price, terms), terms.settlement_date),),
        _read_orders(notice),
        is_execution=any(one.kind is LinkKind.EXECUTION for one in notice.links),
    )


def _read_endings(messages: Sequence[Message]) -> Iterator[Ending]:
    for one in messages:
        if isinstance(one, Cancellation):
            fund = one.account.code if one.account is not None else None
            may_retract = fund is None and not one.cancels_earlier
            yield Ending(one.cancels, is_cancellation=True, fund=fund, may_retract=may_retract)
        elif one.replaces is not None:
            yield Ending(one.replaces, is_cancellation=False)


def _is_explicit_consent(message: Message) -> bool:
    is_consent = isinstance(message, ChangeResponse) and message.agreed
    return is_consent and read_acceptance(message) is not Acceptance.AUTOMATIC


def read_event(result: Result, revision: Revision | None) -> TradeEvent:
    """Read a result of a trade that is or was agreed. revision: the one that it begins."""
    if result.status in (TradeStatus.CANCELLED, TradeStatus.CANCEL_AGREED):
        kind = EventKind.ENDED
    elif result.id != result_id(result.contract, result.position, plain_id(result.trade)):
        kind = EventKind.REPLY
    elif result.status is TradeStatus.CHANGE_REQUESTED:
        kind = EventKind.REQUESTED
    else:
        kind = EventKind.AGREED if is_agreement(result) else EventKind.ENDED
    named = (*result.block.sources, *(one for fund in result.funds for one in fund.sources))
    sources = tuple(dict.fromkeys(shorten_source(one.raw) for one in named))
    refused = result.change.by if result.change is not None and result.change.refused else None
    return TradeEvent(result.trade, kind, sources, revision, refused)


def read_revision(record: AgreedTrade, affirmations: Mapping[str, tuple[int, Acceptance]]) -> Revision:
    """Read an agreed record. affirmations: the position and mark of each, by its raw message's digest."""
    funds, sources = list[AgreedLine](), dict[str, None]()
    for fund in record.funds:
        named = [one for part in fund.parts for one in part.sources]
        sources |= dict.fromkeys(shorten_source(one.raw) for one in named)
        line = add_lines([_read_part(one.figures, one.terms, one.figures.price, None) for one in fund.parts])
        origin = fund.parts[0].origin
        marks = (affirmations.get(one.raw) for one in named if one.kind in (Kind.AFFIRMATION, *CONSENTS))
        position, acceptance = max(filter(None, marks), default=(0, None))
        funds.append(AgreedLine(line, shorten_source(origin.raw) if origin else "", acceptance, position))
    subject = _read_subject(record.terms, record.block.price)
    return Revision(record.position, subject, record.block.price.value, tuple(funds), tuple(sources))
