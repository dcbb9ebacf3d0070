"""Finds the open statements with which both firms have the same lines of a changing trade (`EQUAL_BOOKS`).

The search begins with both drafts applied. A firm that lacks a line of the counterparty takes its oldest open
side with that line. That side may have further lines, which the counterparty then lacks, so the search goes
on until nothing is added. Only equal lines in the end are a result.

- A side that repeats a line which its firm has in the trade is a further trade, and stays out.
- Single confirmations that name no block are taken one by one, since their grouping was only provisional.
- A trade that is agreed by affirmation alone counts as open, if the asset manager has allocated its lines
  anew, and it differs from the changing trade. An allocation from before the change says nothing about it.
- A changing trade that is agreed by affirmation alone first takes the open allocation that repeats one of its
  lines. Without one, it changes only by consent.
- A broker's side that is left without a block takes the open notice of the asset manager's block.
"""

from collections.abc import Iterator, Sequence
from itertools import islice

from canonical.contracts.matching.engine.admission import COUNTERPARTY
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.draft import Parts, collect_parts
from canonical.contracts.matching.engine.draft_proofs import is_same_block
from canonical.contracts.matching.engine.fields import is_within
from canonical.contracts.matching.engine.lifecycle import Phase
from canonical.contracts.matching.engine.line_index import ListingReason, read_listed
from canonical.contracts.matching.engine.line_sets import get_age, list_singles
from canonical.contracts.matching.engine.links import is_other_order
from canonical.contracts.matching.engine.same_trade import is_same_deal
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.statement import Statement
from canonical.contracts.matching.engine.storage import NEAR_MAX, LinksByKind, Values, group_links, price_keys
from canonical.message import Role


def list_completing(
    book: Book, applied: Sequence[TradeSide], swapped: Sequence[TradeSide] = ()
) -> list[TradeSide]:
    """List the pieces with which both firms have the same lines; none if there are no such pieces.

    applied: copies of a trade's sides, with their drafts applied. A piece is a copy of an open side, with
    the statements that it gives. swapped: the side of an equal trade that the copy has instead of its own.
    """
    if not any(side.role is Role.BROKER for side in applied):
        return []
    search = _Search(book, applied, swapped)
    if len(applied) == 1 and not search.add_allocation():
        return []
    search.add_lines()
    if search.add_blocks():
        search.add_lines()
    broker = search.read_parts(Role.BROKER, search.stated[Role.BROKER])
    investor = collect_parts(search.stated[Role.INVESTOR])
    # A broker that leaves its funds to the rules has no lines to compare.
    return search.pieces if broker == investor or not broker else []


class _Search:
    """Each firm's statements in a changing trade, and the pieces that have brought some of them."""

    def __init__(self, book: Book, applied: Sequence[TradeSide], swapped: Sequence[TradeSide]) -> None:
        self._book, self._agreed = book, {side.role: book.get(side.id) for side in (*applied, *swapped)}
        self._blocks = {side.role: side.block for side in applied}
        self.stated = {side.role: list(side.statements) for side in applied}
        self.pieces = list[TradeSide]()

    def read_parts(self, role: Role, statements: Sequence[Statement]) -> Parts:
        """Return a firm's parts, each at the counterparty's price if that is within the tolerance.

        With a tolerance of 0.01, F1 300 at 1,000.005 is returned as the counterparty's F1 300 at 1,000.
        """
        parts, trade = collect_parts(statements), self._agreed[Role.BROKER]
        tolerance = self._book.get_price_tolerance(trade.terms, trade.currency)
        if not tolerance.allows_deviation:
            return parts
        theirs, prices = (
            collect_parts(self.stated.get(COUNTERPARTY[role], ())),
            dict[tuple[str, str], list[str]](),
        )
        for account, quantity, price in sorted(theirs - parts, key=str):
            prices.setdefault((account, quantity), []).extend(filter(None, [price]))

        def choose(own: str, others: Sequence[str]) -> str:
            pairs = ((one, (own, one) if role is Role.BROKER else (one, own)) for one in others)
            return next((one for one, pair in pairs if is_within(tolerance, *pair)), own)

        near = ((*one[:2], one[2] and choose(one[2], prices.get(one[:2], ()))) for one in parts - theirs)
        return (parts & theirs).union(near)

    def add_allocation(self) -> bool:
        """Give an only affirmed trade the oldest open allocation with one of its lines, if there is one."""
        affirmed = [one for one in self._agreed[Role.BROKER].statements if one.lines]
        lines, kept = collect_parts(affirmed), collect_parts(self.stated[Role.BROKER])
        for side in self._list_open(Role.INVESTOR, affirmed) if affirmed else ():
            # Its own confirmation of a line that the trade keeps shows a further trade.
            own = self._book.find(side.counterpart)
            is_further = own is not None and not kept.isdisjoint(collect_parts(own.statements))
            if not is_further and not lines.isdisjoint(collect_parts(side.statements)):
                self.stated[Role.INVESTOR] = []
                self._take(side, side.statements)
                return True
        return False

    def add_lines(self) -> None:
        """Give each firm the lines that it lacks, until no open side has any."""
        while self._add_missing(Role.BROKER) or self._add_missing(Role.INVESTOR):
            pass

    def _add_missing(self, role: Role) -> bool:
        """Give a firm the pieces with lines that only the counterparty has. Return whether there were any."""
        theirs, count = self.stated[COUNTERPARTY[role]], len(self.pieces)
        own = self.read_parts(role, self.stated[role])
        if not (missing := collect_parts(theirs) - own):
            return False
        for side in self._list_open(role, [one for one in theirs if collect_parts([one]) & missing]):
            for statements in _iter_groups(side):
                parts = self.read_parts(role, statements)
                if parts & missing and parts.isdisjoint(own) and self._is_free(side, parts):
                    self._take(side, statements)
                    own |= parts
        return len(self.pieces) > count

    def add_blocks(self) -> bool:
        """Give a firm that lacks the counterparty's block an open side with it. Return whether there is one.

        A notice has no lines, so `add_lines` cannot do this. For example, the investor corrects its
        allocation of 700 from the price 100 to 101. The broker has cancelled its notice, and sent one of 700
        at 101 as new. That open notice joins the trade.
        """
        broker, investor = self.stated[Role.BROKER], self.stated[Role.INVESTOR]
        notice, allocation = _find_last_block(broker), _find_last_block(investor)
        if allocation is not None and notice is None:
            sides = self._list_with_block(Role.BROKER, allocation, allocation.header.block)
            # The notice must be unpaired, or paired with a side that the search has taken.
            partners = {None, *(one.id for one in self.pieces)}
            side = next((one for one in sides if not one.lines and one.counterpart in partners), None)
        elif notice is not None and not investor and not collect_parts(broker):
            # The reports of several orders are one block together.
            block = self._blocks[Role.BROKER] or notice.header.block
            side = next(iter(self._list_with_block(Role.INVESTOR, notice, block)), None)
        else:
            return False
        if side is not None:
            self._take(side, side.statements)
        return side is not None

    def _list_with_block(self, role: Role, wanted: Statement, block: Values | None) -> list[TradeSide]:
        """List a firm's open sides with a block's quantity and price, oldest first."""
        sides = self._list_open(role, [wanted], block)
        return [one for one in sides if not one.is_locked and is_same_block(one.block, block)]

    def _is_free(self, side: TradeSide, parts: Parts) -> bool:
        """Return whether some lines may move from a side into the changing trade. An open side's always may.

        The changing trade has F1 300, and a second confirmation of F1 300 is affirmed. With the same net
        amount and settlement date, that stays a trade of its own. Otherwise it may move once the investor has
        withdrawn its agreed F1 300.
        """
        if not side.is_locked:
            return True
        # With the very amounts of the changing trade it corrects nothing, and may be a second execution.
        if _collect_amounts(side) <= _collect_amounts(self._agreed[Role.BROKER]):
            return False
        agreed = own.sources if (own := self._agreed.get(Role.INVESTOR)) else ()
        # Its other lines may still be missing, since the investor's open sides can bring those.
        kept = (one for one in self.stated[Role.INVESTOR] if one.source in agreed)
        return parts.isdisjoint(collect_parts(kept))

    def _take(self, side: TradeSide, statements: Sequence[Statement]) -> None:
        piece = TradeSide(self._book.state, side.stored, side.phase)
        piece.content.responses = side.responses
        piece.set_statements(statements)
        self.pieces.append(piece)
        self.stated[side.role] += statements

    def _list_open(
        self, role: Role, wanted: Sequence[Statement], block: Values | None = None
    ) -> list[TradeSide]:
        """List a firm's open or only affirmed sides that may equal some statements, oldest first.

        block: the one that they are part of.
        """
        book, trade = self._book, self._agreed.get(role, self._agreed[Role.BROKER])
        terms, links = wanted[0].header.terms, [link for one in wanted for link in one.header.links]
        prices = {price for _, _, price in collect_parts(wanted) if price}
        prices |= {one.header.block["price"] for one in wanted if one.header.block}
        prices |= {block["price"]} if block else set()
        keys = book.build_keys(dict.fromkeys(links), terms, block or wanted[0].header.block)
        names = list(book.touched)
        for price in sorted(prices)[:NEAR_MAX]:
            keys += price_keys(book.relationship, terms, price)
            for reason in (ListingReason.BLOCKLESS, ListingReason.FUNDS, ListingReason.BLOCKS):
                names += (one.id for one in islice(read_listed(book.state, trade, reason, price), NEAR_MAX))
        if book.get_price_tolerance(terms, trade.currency).allows_deviation:
            names += (one.id for one in read_listed(book.state, trade, ListingReason.DEAL, ""))
        cards = (one for one in book.look_up(keys, NEAR_MAX) if one.role == role)
        names += (one.half for one in cards if not self._is_other_order(one.names))
        sides = (one for one in map(book.find, dict.fromkeys(names)) if one and one.role is role)
        fitting = (one for one in sides if _is_open(one) and is_same_deal(one.terms, terms))
        return sorted((one for one in fitting if not self._is_other_order(one.names)), key=get_age)

    def _is_other_order(self, names: LinksByKind) -> bool:
        """Return whether a side's links name another order than either firm does for the trade."""
        return any(
            is_other_order(names, group_links(link for one in stated for link in one.header.links))
            if stated
            else is_other_order(names, self._agreed[role].names)
            for role, stated in self.stated.items()
        )


def _find_last_block(statements: Sequence[Statement]) -> Statement | None:
    return next((one for one in reversed(statements) if one.header.block), None)


def _collect_amounts(side: TradeSide) -> set[tuple[object, ...]]:
    day = side.terms.settlement_date
    return {(one.account, one.figures.quantity, one.figures.values.get("net"), day) for one in side.lines}


def _is_open(side: TradeSide) -> bool:
    """Return whether a side was never agreed with a side of the counterparty."""
    if side.is_locked:
        return side.phase is Phase.AGREED and side.counterpart is None
    return side.phase is Phase.OPEN and bool(side.headers) and not side.was_agreed


def _iter_groups(side: TradeSide) -> Iterator[Sequence[Statement]]:
    """Yield the sets of statements that can leave a side: each single confirmation, or else all together."""
    singles = [] if side.is_locked else list_singles(side)
    if len(singles) == len(side.statements):
        yield from ((one.statement,) for one in singles)
    else:
        yield side.statements
