"""Finds the side of its author that a new statement belongs to.

The statement joins the first of these sides, or else opens one. If several fit by reference, it is rejected.

1. The side of the message that it replaces, or of its own entry.
2. The side whose block it names, directly or through the counterparty's block.
3. A side that lacks it, with the same deal (side, ISIN, trade date) and a common order or other link. A
   single confirmation does not join a fully confirmed, agreed side in this way if its price is new, or the
   asset manager has an open block. Nor does a notice or report that equals only an open block.
4. The only side that lacks it, with the same deal, quantity and price.
5. For a notice: the only side with an equal notice for the same order. So an execution report and a later
   allocation report are one trade. They stay two if they name different executions or blocks, if both are
   reports, or if their funds differ. A notice with neither funds nor an execution joins only an execution or
   an open report, since an order can have equal blocks.

Cancelling a side's only execution cancels all of it, if it has a report or confirmations, or is agreed. After
a new execution, confirm the funds anew.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from decimal import Decimal

from canonical.contracts.matching.engine.admission import COUNTERPARTY, reject
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.earlier.single_funds import find_allocation
from canonical.contracts.matching.engine.executions import list_reports
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.figures import format_line
from canonical.contracts.matching.engine.line_sets import collect_keys
from canonical.contracts.matching.engine.line_singles import find_awaiting
from canonical.contracts.matching.engine.links import (
    contradict,
    filter_orders,
    is_comparable,
    list_possible_orders,
    list_shared_kinds,
    name_orders,
)
from canonical.contracts.matching.engine.order_totals import find_share
from canonical.contracts.matching.engine.orders import is_only_reported
from canonical.contracts.matching.engine.pairing import break_tie
from canonical.contracts.matching.engine.parts import derive_parts, sum_funds, sum_quantities
from canonical.contracts.matching.engine.repetition import repeats_singles
from canonical.contracts.matching.engine.same_trade import (
    Outline,
    Sameness,
    collect_funds,
    compare_outlines,
    is_paired_by_chance,
    is_same_deal,
    outline_side,
)
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_funds import sends_singly
from canonical.contracts.matching.engine.statement import OWN_BLOCK, Statement, collect_accounts, list_funds
from canonical.contracts.matching.engine.storage import (
    NEAR_MAX,
    Card,
    Header,
    LinksByKind,
    Standing,
    Values,
    account_of,
    encode_link,
    group_links,
    link_key,
)
from canonical.contracts.matching.engine.supersession import select_added
from canonical.identifiers import LinkKind
from canonical.message import Kind, Message, Role
from canonical.problems import Rule


@dataclass(slots=True)
class SideSearch:
    """The search for one statement. given: the links that it names. messages: those of its whole entry.

    continues_block: it names a block whose earlier funds are agreed, and so goes to another trade.
    allocation: the slice of its order that has its fund and price, if it names no block.
    """

    book: Book
    statement: Statement
    given: LinksByKind
    messages: Sequence[Message]
    continues_block: bool = False
    allocation: TradeSide | None = None

    def find_side(self) -> TradeSide | None:
        """Search by block, then by order, then by economics. Raises RejectedError if several sides fit."""
        header = self.statement.header
        near = self.book.look_up(self.book.build_keys(header.links, header.terms, header.block), NEAR_MAX)
        near = self._add_slices(near, self.given, header.block)
        find = find_awaiting if self.book.has(Feature.LINES) else find_allocation
        self.allocation = find(self.book, self.statement, self.given, near)
        if len(near) < NEAR_MAX and not any(
            card.role == header.source.author or card.has_other for card in near
        ):
            return None
        named = self._search_by_block()
        found = self._keep_open(named)
        self.continues_block = len(found) < len(named)
        found = (
            found or self._keep_open(self._search_by_link()) or self._keep_open(self._search_by_economics())
        )
        if len(found) > 1 and not named and self._may_wait(found):
            return None
        if len(found) > 1:
            text = "this message fits several of your trades: add the reference of its block"
            raise reject("links", ", ".join(one.id for one in found), Rule.UNKNOWN_REFERENCE, text)
        return found[0] if found else self._find_equal_notice()

    def _may_wait(self, sides: list[TradeSide]) -> bool:
        """Return whether a confirmation that fits several sides can wait for its allocation to take it."""
        is_single = self.book.has(Feature.LINES) and self.statement.is_single
        return is_single and not any(one.is_locked for one in sides)

    def _search_by_block(self) -> list[TradeSide]:
        """List the sides that the statement names, or else the counterparts of the sides that it names."""
        author = self.statement.source.author
        if own := self._list_named(author):
            return own
        paired = (self.book.find(one.counterpart) for one in self._list_named(COUNTERPARTY[author]))
        given = self.given
        # The side's earlier messages may cite an earlier version of the block that it is paired with.
        if self.book.has(Feature.EQUAL_BOOKS):
            given = {kind: one for kind, one in given.items() if kind != OWN_BLOCK[COUNTERPARTY[author]]}
        found = (one for one in paired if one and not contradict(given, one.names) and self._is_lacking(one))
        return [one for one in found if not is_paired_by_chance(self.book, one)]

    def _list_named(self, role: Role) -> list[TradeSide]:
        links = (encode_link(OWN_BLOCK[role], one) for one in sorted(self.given.get(OWN_BLOCK[role], ())))
        return [self.book.get(card.half) for card in self._look_up(links) if card.role == role]

    def _look_up(self, links: Iterable[str]) -> list[Card]:
        return self.book.look_up(link_key(self.book.relationship, link) for link in links)

    def _search_by_link(self) -> list[TradeSide]:
        cards = self._add_slices(self._look_up(self.statement.header.links), self.given)
        found = [
            one for one in self._keep_fitting(self._list_own(cards)) if not self._is_other_block(one, cards)
        ]
        found = [one for one in found if not self._is_other_slice(one)]
        if self.allocation is not None:
            found = self._keep_allocated(found, self.allocation)
        found = break_tie(found, lambda one: not one.is_locked, self._has_room, self._has_price)
        return found[:1] if self._combines(found) else found

    def _is_other_slice(self, side: TradeSide) -> bool:
        """Return whether a side has only single confirmations, and the new one's fund at another price."""
        new = self.statement
        if not (self.book.has(Feature.LINES) and new.is_single) or side.block or side.is_locked:
            return False
        is_allocated = self.allocation is not None and side.counterpart == self.allocation.id
        return not is_allocated and any(one.account in side.accounts for one in new.stated_lines)

    def _keep_allocated(self, sides: list[TradeSide], allocation: TradeSide) -> list[TradeSide]:
        """Keep an allocation's counterpart, or else the unpaired sides that may become it.

        A report of only one of its orders may not, and neither may confirmations at another price.
        """
        if (own := self.book.find(allocation.counterpart)) and own in sides:
            return [own]
        has_one_order = len(name_orders(allocation.links)) <= 1
        alone = (one for one in sides if one.counterpart is None)
        return [one for one in alone if (has_one_order if one.block else self._has_price(one))]

    def _add_slices(self, cards: list[Card], names: LinksByKind, block: Values | None = None) -> list[Card]:
        """Add the sides at the statement's price with one of some links, or the quantity of a block."""
        stated, terms = self._read_price(), self.statement.header.terms
        quantity = block["quantity"] if block else None
        return self.book.add_slices(cards, terms, names, stated["price"], quantity) if stated else cards

    def _read_price(self) -> Values | None:
        """Return the figures with the statement's price: those of its block, else of its first fund."""
        new = self.statement
        stated = new.header.block or (new.stated_lines[0].figures.values if new.stated_lines else {})
        return stated if "price" in stated else None

    def _has_price(self, side: TradeSide) -> bool:
        stated = self._read_price() if self.book.has(Feature.SLICES_BY_PRICE) else None
        if stated is None or (block := side.block or side.find_fund_price()) is None:
            return False
        executed, booked = (stated, block) if list_reports([self.statement.header]) else (block, stated)
        return self.book.fits_average(side.terms, executed, booked)

    def _combines(self, sides: list[TradeSide]) -> bool:
        """Return whether some sides report different orders, which all belong to the statement's block."""
        if len(sides) <= 1 or not self.book.has(Feature.COMBINED_ORDERS) or not self.statement.lines:
            return False
        orders = [link for one in sides for link in filter_orders(one.links)]
        return len(set(orders)) == len(orders) and all(map(is_only_reported, sides))

    def _is_other_block(self, side: TradeSide, cards: list[Card]) -> bool:
        """Return whether a new message starts another block, although it fits an agreed side.

        F1 300 at 1,000 is agreed, and fully confirmed. A confirmation of F2 400 starts another block if its
        price is 1,010, or if the investor has an open allocation that may need it.
        """
        if not side.is_locked:
            return False
        waiting = [
            card.half for card in cards if card.role == Role.INVESTOR and card.standing != Standing.AGREED
        ]
        if side.role is Role.BROKER and side.block is None and self.statement.header.block:
            return self._is_further_block(side, waiting)
        return self.statement.is_single and self._is_further_confirmation(side, waiting)

    def _is_further_block(self, side: TradeSide, waiting: Sequence[str]) -> bool:
        """Return whether a block is not that of agreed single confirmations. waiting: open allocations."""
        agreed = self.book.list_pair(side)[-1]
        # The investor has only affirmed, so the confirmations are all there is to compare with.
        if agreed is side and self.book.has(Feature.LINES):
            return not self._covers_affirmed(side)
        if self._awaits_others(side, agreed):
            return True
        if self._has_block(agreed):
            return False
        # A block that differs is still about this trade, unless an open allocation equals it.
        return any(self._has_block(self.book.get(name)) for name in waiting)

    def _is_further_confirmation(self, side: TradeSide, waiting: Sequence[str]) -> bool:
        """Return whether a single confirmation is no part of an agreed side. waiting: open allocations."""
        new = self.statement
        # The broker has consented to this fund, and had yet to state it.
        if select_added(side, new):
            return False
        # The calculation has confirmed the rest, which the broker may still confirm itself.
        if not side.lines or (side.block and sum_funds(side) < Decimal(side.block["quantity"])):
            return False
        # This side is fully confirmed, whereas another allocation is still open.
        if waiting:
            return True
        prices = {line.figures.values.get("price") for line in side.lines}
        return all(line.figures.values.get("price") not in prices for line in new.stated_lines)

    def _covers_affirmed(self, side: TradeSide) -> bool:
        """Return whether a block is the total of some affirmed confirmations, or repeats all of them."""
        block, price = self.statement.header.block or {}, side.find_fund_price()
        if price and Decimal(block["quantity"]) == sum_funds(side):
            return self.book.fits_average(side.terms, block, price)
        stated = (format_line(fund) for one in self.messages for fund in list_funds(one))
        return collect_keys(side.lines) <= collect_keys(stated)

    def _awaits_others(self, side: TradeSide, agreed: TradeSide) -> bool:
        """Return whether a report waits on a side of its own, for other blocks or other orders."""
        new = self.statement.header
        if not (new.block and agreed.block and list_reports([new])):
            return False
        excess = Decimal(new.block["quantity"]) - Decimal(agreed.block["quantity"])
        if excess > 0:
            return self.book.has(Feature.ORDER_IN_BLOCKS)
        return bool(excess) and self.book.has(Feature.COMBINED_ORDERS) and len(name_orders(side.links)) > 1

    def _has_block(self, side: TradeSide) -> bool:
        block = self.statement.header.block or {}
        return all(side.get_figure(name) == block.get(name) for name in ("quantity", "price"))

    def _search_by_economics(self) -> list[TradeSide]:
        """Find the one side with equal economics, or without a block and with such a counterpart."""
        book, header = self.book, self.statement.header
        cards = book.look_up(book.build_keys((), header.terms, header.block))
        cards = self._add_slices(cards, {}, header.block) if header.block else cards
        own = filter(self._joins_uncited, self._keep_fitting(self._list_own(cards)))
        found = break_tie(list(own), lambda one: not one.is_locked)
        if not found:
            theirs = (card for card in cards if card.other_lacks_block and card.role != header.source.author)
            paired = (book.find(book.get(card.half).counterpart) for card in theirs)
            found = self._keep_fitting(one for one in paired if one and not contradict(self.given, one.names))
            found = list(filter(self._joins_uncited, found))
        return found if len(found) == 1 else []

    def _joins_uncited(self, side: TradeSide) -> bool:
        """Return whether the statement may join a side with which it has only figures in common."""
        if not self.book.has(Feature.SAME_TRADE):
            return True
        new, outlines = self._outline(), [outline_side(one) for one in self.book.list_pair(side)]
        sameness = min(compare_outlines(self.book, new, one) for one in outlines)
        # An agreed trade would reject whatever does not repeat it, and another order is another trade.
        if side.is_locked:
            return sameness is Sameness.SAME and not self._names_other_order(side)
        # Only a total pairs the side with the allocation that this statement equals.
        if (
            side.block is None
            and compare_outlines(self.book, outlines[0], outlines[-1]) is Sameness.OTHER_TRADE
        ):
            return False
        # Funds at another price would be confirmed twice, whereas a notice at another price shows a break.
        return sameness >= (Sameness.SAME if new.funds else Sameness.OTHER_PRICE)

    def _names_other_order(self, side: TradeSide) -> bool:
        """Return whether the statement has an order number that neither party has given for a trade."""
        pair = self.book.list_pair(side)
        is_shared = any(list_shared_kinds(self.given, one.names) for one in pair)
        return not is_shared and bool(filter_orders(self.statement.header.links))

    def _outline(self) -> Outline:
        header = self.statement.header
        funds = collect_funds(format_line(fund) for one in self.messages for fund in list_funds(one))
        is_executed = not funds and bool(list_reports([header]))
        return Outline(header.source.author, header.terms, self.given, self._read_price(), funds, is_executed)

    def _list_own(self, cards: list[Card]) -> list[TradeSide]:
        author = self.statement.source.author
        return [
            self.book.get(one.half)
            for one in cards
            if one.role == author and not contradict(self.given, one.names)
        ]

    def _keep_fitting(self, sides: Iterable[TradeSide]) -> list[TradeSide]:
        return [
            one
            for one in sides
            if is_same_deal(one.terms, self.statement.header.terms) and self._is_lacking(one)
        ]

    def _is_lacking(self, side: TradeSide) -> bool:
        """Return whether a side lacks what the statement brings, and states no other block."""
        new = self.statement.header
        if side.block and new.block and any(side.block[n] != new.block[n] for n in ("quantity", "price")):
            return False
        superseded = side.superseded if side.is_locked and new.block else None
        if superseded is not None and any(one.kind is new.source.kind for one in superseded.messages):
            return False
        same_kind = [one for one in side.headers if one.source.kind is new.source.kind]
        by_fund = not any(one.block for one in (new, *same_kind))
        return not same_kind or (by_fund and find_duplicate_account(side, self.statement) is None)

    def _has_room(self, side: TradeSide) -> bool:
        block = side.block or self.statement.header.block
        quantity = sum_quantities(derive_parts((*side.statements, self.statement)))
        return block is None or quantity <= Decimal(block["quantity"])

    def _keep_open(self, sides: list[TradeSide]) -> list[TradeSide]:
        return [one for one in sides if not self._is_closed(one)]

    def _is_closed(self, side: TradeSide) -> bool:
        """Return whether a trade was agreed without the entry's funds, and no stated block covers them."""
        if self._has_fund_of_other_block(side):
            return True
        broker = self.book.find_by_role(side, Role.BROKER) if side.is_locked else None
        if broker is None or not (accounts := collect_accounts(self.messages)).isdisjoint(side.accounts):
            return False
        if broker.block is None and self.statement.lines:
            return True
        # A share of the order's report is no block that the broker has stated.
        shares = (
            list_reports(broker.headers) if self.book.has(Feature.SAME_TRADE) and find_share(broker) else []
        )
        stated = [one for one in broker.headers if one not in shares]
        return len(accounts) == 1 and sends_singly(self.book, broker, stated)

    def _has_fund_of_other_block(self, side: TradeSide) -> bool:
        """Return whether equal lines have given a side the entry's fund, under another block's name."""
        if not self.book.has(Feature.SAME_TRADE) or side.role is not Role.BROKER:
            return False
        accounts = collect_accounts(self.messages)
        if len(accounts) != 1 or LinkKind.BROKER_BLOCK not in self.given or not sends_singly(self.book, side):
            return False
        holders = [
            one for one in side.statements if any(each.account in accounts for each in one.lines.values())
        ]
        return bool(holders) and all(contradict(self.given, group_links(one.header.links)) for one in holders)

    def _find_equal_notice(self) -> TradeSide | None:
        """Find the broker's side that has reported the same block of the same order already.

        Two blocks stay two if they name different executions or blocks, or if their confirmations differ.
        Two bare notices count once only if one names an execution: an order may have equal blocks.
        """
        new = self.statement.header
        if new.source.kind is not Kind.EXECUTION_NOTICE:
            return None
        orders = filter_orders(new.links) + list_possible_orders(new.links)
        cards = self._add_slices(self._look_up(orders), group_links(orders))
        sides = [self.book.get(card.half) for card in cards if card.role == Role.BROKER]
        if self.book.has(Feature.ROUNDED_AVERAGE):  # an allocation report may cite only the allocation
            paired = (self.book.find(one.counterpart) for one in self._list_named(Role.INVESTOR))
            sides += (one for one in paired if one and one not in sides and list_reports(one.headers))
        found = [
            side
            for side in sides
            if (any(is_equal_notice(new, one) for one in side.headers) or self._is_rounded_notice(side))
            and self._complements(side)
            and all(
                not ids.isdisjoint(self.given.get(kind, ids))
                for kind, ids in side.given_names.items()
                if is_comparable(kind, self.given, side.names)
            )
        ]
        return found[0] if len(found) == 1 else None

    def _is_rounded_notice(self, side: TradeSide) -> bool:
        """Return whether an execution report and an allocation report differ only by a rounded average."""
        new, has_funds = self.statement.header, bool(collect_accounts(self.messages))
        if not (self.book.has(Feature.ROUNDED_AVERAGE) and new.block and side.block):
            return False
        if has_funds == (not list_reports(side.headers)) or not (has_funds or list_reports([new])):
            return False  # both are execution reports, or neither is
        executed, booked = (side.block, new.block) if has_funds else (new.block, side.block)
        block = side.block | {"price": new.block["price"]}
        same = new.model_copy(update={"terms": side.terms, "block": block})
        return is_equal_notice(new, same) and self.book.fits_average(new.terms, executed, booked)

    def _complements(self, side: TradeSide) -> bool:
        if funds := [fund for one in self.messages for fund in list_funds(one)]:
            return repeats_singles(map(format_line, funds), side)
        has_report = any(one.funds and one.block for one in side.headers)
        has_execution = LinkKind.EXECUTION in self.given or LinkKind.EXECUTION in side.names
        return has_execution or (has_report and not side.is_locked)


def is_equal_notice(notice: Header, other: Header) -> bool:
    """Return whether two notices state the same deal, settlement date, quantity and price."""
    ours, theirs = notice.block or {}, other.block or {}
    return (
        notice.source.kind is other.source.kind is Kind.EXECUTION_NOTICE
        and all(ours[name] == theirs[name] for name in ("quantity", "price", "currency"))
        and is_same_deal(notice.terms, other.terms)
        and notice.terms.settlement_date == other.terms.settlement_date
    )


def find_duplicate_account(side: TradeSide, new: Statement) -> str | None:
    """Find the code of a fund that another statement of the same kind has already, unless at other prices."""
    prices: dict[str, set[str | None]] = {}
    accounts = {line.account for line in new.lines.values()}
    for statement in side.statements:
        for line in statement.lines.values() if statement.source.kind is new.source.kind else ():
            if line.account in accounts:
                prices.setdefault(line.account, set()).add(line.figures.values.get("price"))
    for line in new.lines.values() if prices else ():
        known, price = prices.get(line.account), line.figures.values.get("price")
        if known and (price is None or price in known or None in known):
            return account_of(line.account).code
    return None
