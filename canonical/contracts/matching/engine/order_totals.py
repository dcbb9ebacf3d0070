"""Compares the blocks of an order with its latest execution report, as a control total (`ORDER_TOTALS`).

The report of an order that is booked in several blocks is the block of none of them. Once they add up to it,
in quantity and value, each block's trade gets a share: the report with that block's figures. The trade then
goes on as if it had a report of its own. While they do not add up, agreed trades keep their shares, and open
ones are compared with the whole report, which is a break.

Allocations at different prices, or with the same fund, are separate blocks. Up to 14 of them "fit" the report
if they have its quantity, and its average within one unit of the last decimal. A share has the report's
settlement date, unless the broker confirms another. The record names the report and the other blocks in
`order_sources`, so that the release check can add them up again.

A further block is a break, whatever both firms state, if with the agreed ones it would exceed the report, or
equal its quantity at another value.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import date
from decimal import Decimal
from typing import Final, NamedTuple, TypeGuard

from canonical.amounts import plain, total
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.executions import (
    count_decimals,
    list_reports,
    sum_blocks,
    sum_reports,
)
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.fields import is_within
from canonical.contracts.matching.engine.figures import PRICE_DECIMALS
from canonical.contracts.matching.engine.lifecycle import Phase
from canonical.contracts.matching.engine.links import contradict, filter_orders, name_orders
from canonical.contracts.matching.engine.parts import sum_funds
from canonical.contracts.matching.engine.pending import Request, is_being_cancelled, list_requests
from canonical.contracts.matching.engine.same_trade import is_same_deal, is_same_price
from canonical.contracts.matching.engine.side import History, TradeSide
from canonical.contracts.matching.engine.statement import (
    CONSENT_KINDS,
    SharedReport,
    Statement,
    read_statement,
)
from canonical.contracts.matching.engine.storage import (
    NEAR_MAX,
    Card,
    Change,
    Standing,
    Values,
    group_links,
    history_key,
    link_key,
    reports_key,
)
from canonical.contracts.matching.engine.trade import Trade
from canonical.contracts.matching.engine.unnamed_blocks import list_unnamed
from canonical.contracts.state import Working
from canonical.identifiers import ORDERS_MAX, LinkKind
from canonical.message import Cancellation, ExecutionNotice, Kind, Message, Role
from canonical.result import Difference
from canonical.source import Source

BLOCKS_MAX: Final = ORDERS_MAX
"""The blocks that can share one report. Both sides of each must fit into the index of their order."""


class Block(NamedTuple):
    """One trade of an order. figures: its quantity and price; None while nobody has booked it."""

    broker: TradeSide | None
    investor: TradeSide | None
    figures: Values | None

    @property
    def side(self) -> TradeSide:
        """The investor's side, else the broker's."""
        side = self.investor or self.broker
        assert side is not None, "a trade has a side"
        return side

    @property
    def report(self) -> Statement | None:
        """The execution report on the broker's side, or its share of it."""
        return find_report(self.broker)


@dataclass(slots=True)
class Order:
    """An order's latest report, and the trades that book it.

    is_dormant: a block was cancelled by agreement, and the broker has not acted since. is_certain: the order
    has no other report, so each of the trades must be one of this report's. surplus: further open
    trades that name the order, although the others add up without them.
    """

    book: Book
    report: Statement
    blocks: list[Block]
    is_dormant: bool = False
    is_certain: bool = True
    surplus: Sequence[Block] = ()

    @property
    def booked(self) -> list[Block]:
        """The trades that have a quantity and a price."""
        return [one for one in self.blocks if one.figures]

    @property
    def holders(self) -> list[TradeSide]:
        """The broker's sides that have the report, or a share of it."""
        return [one.broker for one in self.blocks if one.broker and one.report]

    @property
    def is_shared(self) -> bool:
        """Whether the report has been divided among its blocks."""
        return any(map(find_share, self.holders))

    def fits(self, blocks: Sequence[Block] | None = None) -> bool:
        """Return whether the booked blocks, or some of them, add up to the report.

        A cumulative report has only the settlement date of its last fill. So one block must take a new date.
        """
        blocks, terms = self.booked if blocks is None else blocks, self.report.stated.terms
        figures = [one.figures for one in blocks if one.figures]
        known = (one.stated.terms for one in map(find_report, self.holders) if one)
        return (
            0 < len(blocks) <= BLOCKS_MAX
            and all(is_same_deal(one.side.terms, terms) for one in blocks)
            and terms.settlement_date in {*map(get_date, blocks), *(one.settlement_date for one in known)}
            and _sum_quantities(figures) == Decimal(self.executed["quantity"])
            and self.has_value_of(figures)
        )

    @property
    def executed(self) -> Values:
        """The report's quantity and average price."""
        assert self.report.stated.block is not None, "a report has a block"
        return self.report.stated.block

    def has_value_of(self, figures: Sequence[Values]) -> bool:
        """Return whether the average of some blocks is the report's, within one unit of the last decimal.

        While the calculation confirms, the investor alone states the prices, and so may not round them.
        """
        executed, terms = self.executed, self.report.stated.terms
        if any(one["currency"] != executed["currency"] for one in figures):
            return False
        decimals = self.book.get_price_decimals(terms)
        if self.book.get_rules(terms).agreeing.confirm_by_calculation:
            decimals = max(decimals, count_decimals(executed))
        else:
            decimals = min(int(one.get(PRICE_DECIMALS, decimals)) for one in figures)
        return abs(Decimal(sum_blocks(figures)["price"]) - Decimal(executed["price"])).scaleb(decimals) < 1

    def leaves_out(self, side: TradeSide) -> bool:
        """Return whether the other blocks add up to the report, and leave nothing for a broker's side."""
        if self.fits():  # the investor has withdrawn its block already
            return all(one.broker is not side for one in self.booked)
        return (busted := self.find_busted()) is not None and busted.broker is side

    def find_busted(self) -> Block | None:
        """Find the only block without which the others add up to the report."""
        booked = self.booked
        found = [one for one in booked if self.fits([each for each in booked if each is not one])]
        return found[0] if len(found) == 1 else None


def find_order(book: Book, side: TradeSide, latest: Statement | None = None) -> Order | None:
    """Find the order that a trade shares with others; None for an ordinary trade, or if that is unclear.

    side: may be gone. latest: a report that takes the place of the order's.
    """
    pair = book.list_pair(side) if book.find(side.id) else ()
    broker = book.find_by_role(side, Role.BROKER) if pair else None
    orders = _collect_orders(side, pair)
    cards = _look_up(book, orders) if orders else _look_up_unnamed(book, side)
    own_ids = [own.id for own in pair]
    others = [card for card in cards if card.half not in own_ids]
    if find_share(broker) is None:
        if _is_ordinary(book, broker, others, has_news=latest is not None):
            return None
        # A block of several orders combines their reports instead (`orders`).
        if len(name_orders(orders)) > 1:
            return None

    holder, is_certain = _find_holder(book, side, broker, others)
    if holder is None or (report := find_report(holder)) is None:
        return None
    return _read_order(book, holder, report, latest, is_certain=is_certain)


def _collect_orders(side: TradeSide, pair: Sequence[TradeSide]) -> dict[str, None]:
    """Return the order links of a side's trade. If it has no links left, those before the entry count."""
    links = [link for own in pair for link in own.links]
    if not links:
        links = [link for header in side.stored.statements for link in header.links]
    return dict.fromkeys(filter_orders(links))


def _is_ordinary(book: Book, broker: TradeSide | None, others: Sequence[Card], *, has_news: bool) -> bool:
    """Return whether a trade has its order or its report to itself, without reading any other side."""
    if broker is None or LinkKind.EXECUTION not in broker.names:
        return not any(LinkKind.EXECUTION in one.names for one in others)
    if _is_filled(book, broker) and not has_news:  # a further allocation finds the order by itself
        return all(LinkKind.EXECUTION in one.names for one in others if one.role == Role.BROKER) and (
            broker.phase is not Phase.CHANGE_REQUESTED or not (others or list_unnamed(book, broker.terms))
        )
    slices = [one for one in others if one.role == Role.BROKER and _is_other_slice(broker, one)]
    is_explained = len(others) - len(slices) <= sum(one.has_other for one in slices)  # their allocations
    return is_explained and not list_unnamed(book, broker.terms)


def _is_other_slice(broker: TradeSide, card: Card) -> bool:
    numbers = card.names.get(LinkKind.BROKER_ORDER)
    return LinkKind.EXECUTION in card.names and numbers not in (None, broker.names.get(LinkKind.BROKER_ORDER))


def _look_up(book: Book, orders: Iterable[str]) -> list[Card]:
    return book.look_up([link_key(book.relationship, one) for one in orders], NEAR_MAX)


def _look_up_unnamed(book: Book, side: TradeSide) -> list[Card]:
    """List the open reports of a deal, if the rules may confirm a block that names no order from them."""
    if side.id not in (one.id for one in list_unnamed(book, side.terms)):
        return []
    cards = book.look_up([reports_key(book.relationship, side.terms)])
    return [one for one in cards if one.standing == Standing.ALONE]


def _find_holder(
    book: Book, side: TradeSide, broker: TradeSide | None, others: Sequence[Card]
) -> tuple[TradeSide | None, bool]:
    """Find a side with the report that a trade may share, and tell whether its order has no other.

    An order's slices each have a report. Only the one that has no block of its own may then be shared.
    """
    if find_share(broker):
        return broker, True
    names = group_links(filter_orders(broker.links if broker else side.links))
    reporting = [
        card
        for card in others
        if card.role == Role.BROKER and LinkKind.EXECUTION in card.names and not contradict(names, card.names)
    ]
    if broker is None or not list_reports(broker.headers):
        return _find_other_holder(book, side, reporting)
    # The trade has the order's only report.
    if not reporting:
        return broker, True
    # The trade is a slice whose allocation takes its whole report, so it has nothing to share.
    if _is_filled(book, broker):
        return None, False
    return broker, False


def _find_other_holder(
    book: Book, side: TradeSide, reporting: Sequence[Card]
) -> tuple[TradeSide | None, bool]:
    """Find the holder for a trade without a report, and tell whether its order has just one."""
    # Sides with the same number count as one report, so any of them leads to the order.
    numbers = {card.names.get(LinkKind.BROKER_ORDER) or card.names[LinkKind.EXECUTION] for card in reporting}
    if len(numbers) == 1:
        holders = (book.get(card.half) for card in reporting)
        return next((holder for holder in holders if is_same_deal(holder.terms, side.terms)), None), True

    # Among slices, the choice is clear only if exactly one still lacks its allocation.
    holders = (book.get(card.half) for card in reporting if card.standing != Standing.AGREED)
    unfilled = [
        holder
        for holder in holders
        if is_same_deal(holder.terms, side.terms) and not _is_filled(book, holder)
    ]
    if len(unfilled) == 1:
        return unfilled[0], False
    return None, False


def _is_filled(book: Book, broker: TradeSide) -> bool:
    other = book.find(broker.counterpart)
    return other is not None and other.get_figure("quantity") == broker.get_figure("quantity")


def _read_order(
    book: Book, holder: TradeSide, report: Statement, latest: Statement | None, *, is_certain: bool
) -> Order:
    """Build the order of a side's report: in the first reading that adds up, or else as it stands."""
    # A share has only its block's figures, and keeps the whole report beside them.
    shared = find_share(holder)
    if latest is None and shared is not None:
        latest = Statement(shared.latest, (), (), shared.settlement)
    blocks = _list_blocks(book, holder, report)
    shares = (find_share(block.broker) for block in blocks)
    is_dormant = any(share.is_dormant for share in shares if share)
    order = Order(book, latest or _read_latest(book, holder, report), blocks, is_dormant, is_certain)
    return next((reading for reading in _iter_readings(order) if reading.fits()), order)


def _read_latest(book: Book, holder: TradeSide, report: Statement) -> Statement:
    """Return an undivided report, or the later one that awaits consent in its trade."""
    for request in list_report_requests(book, holder):
        if isinstance(message := request.change.messages[0], ExecutionNotice):
            return read_statement(message, report.source.model_copy(update=_identify(request)))
    return report


def _identify(request: Request) -> dict[str, str]:
    return {"reference": request.change.messages[0].reference, "raw": request.change.raw}


def _list_blocks(book: Book, holder: TradeSide, report: Statement) -> list[Block]:
    """List the trades that have a report's share, or its deal and order and no other report; oldest first."""
    shared, names = find_share(holder), group_links(filter_orders(report.stated.links))
    sharing = [one for one in map(book.find, shared.sides if shared else ()) if one and find_share(one)]
    cards = (
        one for one in _look_up(book, filter_orders(report.stated.links)) if not contradict(names, one.names)
    )
    near = [book.get(one.half) for one in cards]
    blocks: dict[str, Block] = {}
    for side in (holder, *sharing, *near):
        broker, investor = (book.find_by_role(side, role) for role in (Role.BROKER, Role.INVESTOR))
        links = [link for one in book.list_pair(side) for link in one.links]
        if broker is holder or (
            _has_same_report(broker, holder)
            if broker and list_reports(broker.headers)
            else is_same_deal(side.terms, report.stated.terms)
            and len(name_orders(links)) <= 1
            and not any(contradict(names, one.names) for one in book.list_pair(side))
        ):
            blocks[book.get_trade_id(side)] = Block(broker, investor, _read_figures(book, broker, investor))
    return sorted(blocks.values(), key=lambda one: (one.side.stored.opened, one.side.id))


def _has_same_report(side: TradeSide, holder: TradeSide) -> bool:
    ours, theirs = find_share(side), find_share(holder)
    if (ours and holder.id in ours.sides) or (theirs and side.id in theirs.sides):
        return ours is not None and theirs is not None
    return (ours or theirs) is not None and _get_latest(side) == _get_latest(holder)


def _get_latest(side: TradeSide) -> Source | None:
    shared, report = find_share(side), find_report(side)
    return shared.latest.source if shared else report.source if report else None


def _read_figures(book: Book, broker: TradeSide | None, investor: TradeSide | None) -> Values | None:
    """Return a trade's block: as allocated, else as the broker has confirmed it.

    Single confirmations may still wait for an allocation, which would count a second time.
    """
    if investor is not None:
        confirmed, block = (
            broker.find_fund_price() if broker and book.has(Feature.SAME_TRADE) else None,
            investor.block,
        )
        # The report is the broker's, so of two prices within the tolerance its own counts.
        if (
            confirmed
            and block
            and confirmed["price"] != block["price"]
            and is_same_price(book, investor.terms, confirmed, block)
        ):
            return {"quantity": block["quantity"]} | confirmed
        return block
    assert broker is not None, "a trade has a side"
    if own := next((one.block for one in reversed(broker.headers) if one.block and one.funds), None):
        return own
    return _sum_lines(broker) if broker.phase is not Phase.OPEN or broker.was_agreed else None


def _sum_lines(broker: TradeSide) -> Values | None:
    lines = [one.figures.values for one in broker.lines]
    return sum_blocks(lines) if lines else None


def _iter_readings(order: Order) -> Iterator[Order]:
    """Yield the ways in which an order may be booked. No other selection of blocks is tried."""
    blocks = order.blocks
    yield order
    if unnamed := list_unnamed(order.book, order.report.stated.terms):
        yield replace(order, blocks=[*blocks, *(Block(None, one, one.block) for one in unnamed)])
    if order.is_shared and (surplus := [one for one in blocks if not (one.report or one.side.is_locked)]):
        yield replace(order, blocks=[one for one in blocks if one not in surplus], surplus=surplus)
    for number, one in enumerate(blocks):  # the broker's confirmations are changed first
        if one.broker and one.broker.phase is Phase.AMENDING and (figures := _sum_lines(one.broker)):
            yield replace(
                order, blocks=[*blocks[:number], one._replace(figures=figures), *blocks[number + 1 :]]
            )


def get_date(block: Block) -> date:
    """Return a block's settlement date: as the broker has confirmed it, else as allocated."""
    return get_confirmed_date(block) or block.side.terms.settlement_date


def get_confirmed_date(block: Block) -> date | None:
    """Return the settlement date of a block's last confirmation, if it has one."""
    headers = reversed(block.broker.headers) if block.broker else ()
    return next((one.terms.settlement_date for one in headers if one.funds), None)


def awaits_total(side: TradeSide) -> bool:
    """Return whether a side has the whole report of several blocks, because they do not add up to it."""
    report = find_report(side)
    return report is not None and any(one.shared and one.block for one in report.adjustments)


def is_part_of_order(book: Book, broker: TradeSide) -> bool:
    """Return whether a side's block is only a report, of more than its funds. Other blocks may follow."""
    report = find_report(broker) if book.has(Feature.ORDER_TOTALS) else None
    if report is None or any(one.block and one.funds for one in broker.headers):
        return False
    return sum_funds(broker) < Decimal(broker.get_figure("quantity") or 0)


def check_total(trade: Trade) -> tuple[Difference, ...]:
    """Return the break of a block that, with its order's agreed ones, books what was not executed.

    Less than the report is no break here, since further blocks may follow.
    """
    book, side = trade.book, trade.sides[0]
    if not book.has(Feature.ORDER_TOTALS) or side.is_locked or side.role is not Role.BROKER:
        return ()
    # The trade shares no report with another.
    order = find_order(book, side)
    if order is None or (len(order.blocks) == 1 and find_report(side)):
        return _check_growth(trade, side)

    counted = _list_counted(order, side)
    own = trade.investor.block or trade.broker.block or _sum_lines(side)
    if own is None:
        return ()
    # No other block counts, so comparing the two sides has checked the report already.
    if not counted and find_report(side) is not None:
        return ()
    # The trade may book another report of the order.
    is_member = any(block.broker is side for block in (*order.blocks, *order.surplus))
    if not (order.is_certain and is_member):
        return ()
    return _compare_total(trade, order, [own, *counted])


def _list_counted(order: Order, side: TradeSide) -> list[Values]:
    """List the figures of the blocks that use up an order's report, apart from that of a broker's side."""
    book, counted = order.book, list[Values]()
    for block in order.blocks:
        if not block.figures or block.broker is side:
            continue
        # An open block without the report has no better claim to it than this one.
        if not (block.report or block.side.is_locked):
            continue
        # A block that a firm asks to cancel leaves room for its rebooking.
        if not any(is_being_cancelled(book, party) for party in book.list_pair(block.side)):
            counted.append(block.figures)
    return counted


def _compare_total(trade: Trade, order: Order, figures: Sequence[Values]) -> tuple[Difference, ...]:
    """Return the break of blocks that exceed an order's report, or fill it at another value."""
    executed, quantity = order.executed, _sum_quantities(figures)
    if quantity > Decimal(executed["quantity"]):
        return (Difference(field="quantity", broker=executed["quantity"], investor=plain(quantity)),)
    price = sum_blocks(figures)["price"]
    # Further blocks may still bring the average to the report's.
    if quantity < Decimal(executed["quantity"]):
        return ()
    if order.has_value_of(figures) or is_within(trade.rules.compare.block.price, executed["price"], price):
        return ()
    return (Difference(field="price", broker=executed["price"], investor=price),)


def _check_growth(trade: Trade, side: TradeSide) -> tuple[Difference, ...]:
    """Return the break of a block that amended confirmations have raised above the block's own reports."""
    quantity = side.content.summed_quantity
    reports = list_reports([one.stated for one in side.statements]) if quantity else []
    if quantity is None or not reports:
        return ()
    executed = sum_reports(reports)["quantity"]
    if Decimal(quantity) <= Decimal(executed) or is_within(
        trade.rules.compare.block.quantity, executed, quantity
    ):
        return ()
    return (Difference(field="quantity", broker=executed, investor=quantity),)


def list_order_sources(trade: Trade) -> tuple[Source, ...] | None:
    """List a shared report and the other blocks' messages, from which the release check adds the order up."""
    side = trade.sides[0]
    if not find_share(side) or (order := find_order(trade.book, side)) is None:
        return None
    others = (one for one in order.booked if one.broker is not side)
    return (order.report.source, *(source for one in others for source in _list_funds_sources(one)))


def _list_funds_sources(block: Block) -> list[Source]:
    """List the messages of one kind that state a block's funds: the investor's, else the broker's."""
    for side in filter(None, (block.investor, block.broker)):
        stated = [one.source for one in side.headers if one.funds and one.source.kind not in CONSENT_KINDS]
        if stated:
            return [one for one in stated if one.kind is stated[0].kind]
    return []


def list_sharing(state: Working, names: Iterable[str]) -> list[str]:
    """List the ids of the sides that share a report with some others, and may have no own message."""
    histories = filter(None, (state.get(history_key(name), History) for name in names))
    notes = (each.shared for one in histories for stated in one.statements for each in stated.adjustments)
    return [name for one in notes if one for name in one.sides]


def find_report(side: TradeSide | None) -> Statement | None:
    """Find a side's execution report, if it has exactly one."""
    reports = list_reports(side.headers) if side is not None and side.role is Role.BROKER else []
    return side.find_statement(reports[0].source) if side is not None and len(reports) == 1 else None


def find_share(side: TradeSide | None) -> SharedReport | None:
    """Find what a side knows of the order whose report it shares with other blocks."""
    if side is None or side.role is not Role.BROKER or LinkKind.EXECUTION not in side.names:
        return None
    found = [each.shared for one in side.statements for each in one.adjustments if each.shared]
    return found[0] if found and find_report(side) else None


def list_report_requests(book: Book, side: TradeSide) -> list[Request]:
    """List a trade's requests in which the broker corrects or busts an execution report."""
    requests = list_requests(book, side) if side.phase is Phase.CHANGE_REQUESTED else []
    return [one for one in requests if list_report_changes(book, [one.change])]


def list_report_changes(book: Book, changes: Iterable[Change]) -> list[Change]:
    """List the changes that are only an execution report, or its bust."""
    own = (one for one in changes if one.by is Role.BROKER and len(one.messages) == 1)
    return [one for one in own if is_report(one.messages[0]) or changes_report(book, one.messages)]


def changes_report(book: Book, messages: Sequence[Message]) -> bool:
    """Return whether a broker's entry only replaces or cancels a notice that came without funds."""
    first, *others = messages
    if others or not (isinstance(first, Cancellation) or is_report(first)):
        return False
    target = first.cancels if isinstance(first, Cancellation) else first.replaces
    records = book.register.list_records(Role.BROKER, target) if target else ()
    return {one.source.kind for one in records} == {Kind.EXECUTION_NOTICE}


def is_report(message: Message) -> TypeGuard[ExecutionNotice]:
    """Return whether an entry's only message is an execution report."""
    return isinstance(message, ExecutionNotice) and any(
        one.kind is LinkKind.EXECUTION for one in message.links
    )


def _sum_quantities(figures: Iterable[Values]) -> Decimal:
    return total(Decimal(one["quantity"]) for one in figures)
