"""Builds blocks from messages that each name one fund, and may arrive in any order.

Such a party's block is the total of its funds. Each message may open a side of its own at first. The sides
are merged once exactly one combination of them makes up a side of the counterparty.
"""

from collections.abc import Collection, Sequence
from decimal import Decimal
from itertools import combinations
from typing import Final

from canonical.amounts import plain, total
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.executions import list_reports
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.lifecycle import Phase
from canonical.contracts.matching.engine.links import contradict, filter_orders, list_shared_kinds
from canonical.contracts.matching.engine.pairing import is_inseparable, renames_trade
from canonical.contracts.matching.engine.parts import sum_funds
from canonical.contracts.matching.engine.same_trade import (
    Sameness,
    compare_outlines,
    is_same_deal,
    is_same_price,
    outline_side,
)
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.statement import Statement
from canonical.contracts.matching.engine.storage import (
    LISTED_MAX,
    Header,
    LinksByKind,
    Singles,
    economics_keys,
)
from canonical.identifiers import LinkKind
from canonical.message import Kind, Role
from canonical.trade import Terms

_SPLITS: Final = (Kind.ALLOCATION_INSTRUCTION, Kind.INVESTOR_CALCULATION)
_BLOCK_FIGURES: Final = ("quantity", "price", "currency")


def is_split_up(headers: Sequence[Header]) -> bool:
    """Return whether an investor has stated its block in several messages of one kind."""
    kinds = [one.source.kind for one in headers if one.block and one.source.author is Role.INVESTOR]
    return len(kinds) > len(set(kinds))


def allocates_singly(headers: Sequence[Header]) -> bool:
    """Return whether an investor's messages are about single funds, so that more may follow."""
    if not headers or headers[0].source.author is not Role.INVESTOR:
        return False
    return all(one.funds == 1 for one in headers if one.source.kind in _SPLITS) or is_split_up(headers)


def sends_singly(book: Book, side: TradeSide, headers: Sequence[Header] = ()) -> bool:
    """Return whether a party names one fund in each message, and a broker states no block by itself.

    headers: those that count, if not all.
    """
    headers = headers or side.headers
    if side.role is Role.BROKER and (superseded := side.superseded):
        return superseded.is_summed
    raws = {one.source.raw for one in headers if one.funds}
    if not raws or side.role is Role.INVESTOR:
        return bool(raws) and allocates_singly(headers)
    notices = (one.source for one in headers if one.source.raw not in raws)
    # With the cancellation of one fund, a node states the block that is left.
    return all(one.funds <= 1 for one in headers) and all(
        book.register.find(side.role, one.reference, Kind.CANCELLATION) for one in notices
    )


def total_investor_block(book: Book, side: TradeSide) -> None:
    """Make an investor's block the total of its funds, unless it equals the broker's and awaits more.

    F1 300 is allocated of a stated block of 700. That stays 700 if the broker's is 700, and else becomes 300.
    """
    if side.role is Role.INVESTOR and side.block is not None and (quantity := sum_funds(side)):
        stated, other = side.block["quantity"], book.find(side.counterpart)
        if other is None or other.get_figure("quantity") != stated or quantity >= Decimal(stated):
            book.set_quantity(side, quantity)


def total_broker_blocks(book: Book, continued: Collection[str]) -> None:
    """Total the blocks of a broker that confirms fund by fund. continued: sides that follow agreed funds."""
    for side in book.list_touched():
        if side.role is Role.BROKER and side.block is not None and not side.is_locked:
            drop_running_totals(book, side)
            drop_fund_blocks(book, side)
            blocks = (
                {one.source.raw for one in each if one.block}
                for each in (side.headers, side.stored.statements)
            )
            is_one_of_several = side.id in continued or max(map(len, blocks)) > 1 or _is_redrafted(book, side)
            if is_one_of_several and sends_singly(book, side):
                book.set_quantity(side, sum_funds(side))


def drop_running_totals(book: Book, side: TradeSide) -> None:
    """Drop the running totals that came with single confirmations, once the side has an execution report.

    Confirmations of 300 and 400 came with the totals 300 and 700. A report of 1,000 is then the only block.
    """
    if not book.has(Feature.LINES) or LinkKind.EXECUTION not in side.names:
        return
    raws = {
        one.source.raw for one in side.headers if one.funds and not one.block and not filter_orders(one.links)
    }
    totals = [one.source for one in side.headers if one.source.raw in raws and not one.funds]
    if totals and list_reports(side.headers):
        book.register.retire(*totals)
        book.restate(side, [one for one in side.statements if one.source not in totals])


def drop_fund_blocks(book: Book, side: TradeSide) -> None:
    """Beside an execution report, read blocks that each have one fund as its single confirmations.

    A report of 700 is confirmed as a block of 300 for F1, and one of 400 for F2. Both lose their blocks, so
    the side's is 700.
    """
    stating = [one for one in side.headers if one.funds]
    raws = {one.source.raw for one in stating if one.block and one.source.kind is Kind.CONFIRMATION}
    if not (book.has(Feature.SAME_TRADE) and raws and len(stating) > 1 and list_reports(side.headers)):
        return
    blocks = [one for one in side.statements if one.source.raw in raws and one.lines]
    if any(one.funds > 1 for one in stating) or not all(map(_is_own_block, blocks)):
        return
    notices = [one.source for one in side.headers if one.source.raw in raws and not one.funds]
    book.register.retire(*notices)
    kept = (one for one in side.statements if one.source not in notices)
    book.restate(side, [_drop_block(one) if one in blocks else one for one in kept])


def _is_own_block(statement: Statement) -> bool:
    """Return whether a statement's block only repeats its one line."""
    block, line = statement.stated.block or {}, statement.stated_lines[0].figures.values
    return len(statement.stated_lines) == 1 and all(block.get(one) == line.get(one) for one in _BLOCK_FIGURES)


def _drop_block(statement: Statement) -> Statement:
    stated = statement.stated.model_copy(update={"block": None})
    return Statement(stated, statement.stated_lines, statement.adjustments, statement.settlement)


def _is_redrafted(book: Book, side: TradeSide) -> bool:
    """Return whether a draft has restated single confirmations under a block's name.

    Their node has added up all pending funds with that name, which may be agreed in different trades.
    """
    if not book.has(Feature.DRAFTS) or side.phase is not Phase.AMENDING:
        return False
    stating = [one for one in side.statements if one.lines]
    is_named = LinkKind.BROKER_BLOCK in side.given_names
    return is_named and bool(stating) and all(one.is_single for one in stating)


def merge_by_quantity(book: Book) -> None:
    """Merge an investor's single funds of one deal and price that add up to one block of the broker."""
    for side in book.list_touched():
        if side.is_locked or side.block is None:
            continue
        if side.role is Role.BROKER:
            if _lacks_funds(book, side):
                _fill(book, side, list_waiting(book, side))
        elif _is_waiting(book, side) and len(singles := list_waiting(book, side)) > 1:
            quantity = total(sum_funds(one) for one in singles if get_price(one) == get_price(side))
            keys = economics_keys(book.relationship, side.terms, plain(quantity))
            cards = (*book.look_up(keys), *book.list_neighbours(side))
            for broker in dict.fromkeys(book.get(card.half) for card in cards if card.role == Role.BROKER):
                if not broker.is_locked and _lacks_funds(book, broker):
                    _fill(book, broker, singles)


def get_price(side: TradeSide) -> tuple[str | None, str | None]:
    """Return the price and currency of a side's block."""
    return side.get_figure("price"), side.get_figure("currency")


def has_same_price(book: Book, broker: TradeSide, investor: TradeSide) -> bool:
    """Return whether two sides' blocks have one price."""
    if broker.block is None or investor.block is None:
        return get_price(broker) == get_price(investor)
    return is_same_price(book, broker.terms, broker.block, investor.block)


def _lacks_funds(book: Book, broker: TradeSide) -> bool:
    other = book.find(broker.counterpart)
    if broker.block is None or other is None:
        return broker.block is not None
    return allocates_singly(other.headers) and plain(sum_funds(other)) != broker.block["quantity"]


def _is_waiting(book: Book, side: TradeSide) -> bool:
    if side.is_locked or not allocates_singly(side.headers):
        return False
    return side.counterpart is None or _lacks_funds(book, book.get(side.counterpart))


def _fill(book: Book, broker: TradeSide, singles: list[TradeSide]) -> None:
    """Merge all single funds that may belong to a broker's block, if they add up to it beyond doubt."""
    pieces = [single for single in singles if _may_belong(book, single, broker)]
    if len(pieces) <= 1 or plain(total(map(sum_funds, pieces))) != broker.get_figure("quantity"):
        return
    # A repeated fund, or different orders or blocks, show that the total fits only by chance.
    accounts = [account for piece in pieces for account in sorted(piece.accounts)]
    if len(set(accounts)) < len(accounts) or any_contradict([piece.given_names for piece in pieces]):
        return
    # The funds could as well be those of the other block.
    if _has_equal_block(book, broker):
        return
    merge_sides(book, broker, *pieces)


def _may_belong(book: Book, single: TradeSide, broker: TradeSide) -> bool:
    """Return whether a single fund has a block's deal and price, and nothing ties it to another."""
    if single.counterpart not in (None, broker.id):
        return False
    if book.has(Feature.SAME_TRADE) and not list_shared_kinds(broker.names, single.names):
        # Merged sides never part, so without a link the broker must not have confirmed other funds.
        ours = outline_side(broker)._replace(names=broker.given_names, is_executed=False)
        if sum_funds(broker) < Decimal(broker.get_figure("quantity") or 0):
            ours = ours._replace(funds=frozenset())
        return (
            compare_outlines(book, ours, outline_side(single)._replace(names=single.given_names))
            is Sameness.SAME
        )
    return (
        has_same_price(book, broker, single)
        and is_same_deal(single.terms, broker.terms)
        and not contradict(broker.given_names, single.given_names)
    )


def _has_equal_block(book: Book, broker: TradeSide) -> bool:
    """Return whether the broker has another side with the same deal and block, which is unpaired."""
    alone = (card for card in book.list_neighbours(broker) if card.role == broker.role and not card.has_other)
    rivals = (book.get(card.half) for card in alone if card.half != broker.id)
    return any(rival.block == broker.block and is_same_deal(rival.terms, broker.terms) for rival in rivals)


def any_contradict(names: Sequence[LinksByKind]) -> bool:
    """Return whether any two of some sides name different orders or blocks."""
    return any(contradict(*pair) for pair in combinations(names, 2))


def merge_sides(book: Book, group: TradeSide, *pieces: TradeSide) -> None:
    """Make one side of the pieces, and pair it with `group`, unless a once agreed trade would be lost."""
    whole = next((one for one in pieces if one.counterpart == group.id), pieces[0])
    is_paired = whole.counterpart == group.id
    if any(one.was_agreed for one in pieces if one is not whole):
        return
    if not is_paired and (
        renames_trade(whole, group) or is_inseparable(book, whole) or is_inseparable(book, group)
    ):
        return
    for side in (group, *pieces):
        if not is_paired or side not in (group, whole):
            book.unpair(side)
    for piece in pieces:
        if piece is not whole:
            absorb_side(book, whole, piece)
    book.set_quantity(whole, sum_funds(whole))
    if not is_paired:
        book.pair(whole, group)


def absorb_side(book: Book, whole: TradeSide, piece: TradeSide) -> None:
    """Move all messages of an unpaired side to another side of its party."""
    book.move_mentions(piece, whole, piece.mentions)
    book.restate(whole, whole.statements + piece.statements)
    book.add_responses(whole, piece.responses)
    whole.set_dormant((*whole.dormant, *piece.dormant))
    book.remove(piece)


def list_waiting(book: Book, side: TradeSide) -> list[TradeSide]:
    """List the investor's open sides of single funds in a side's deal, oldest first."""
    names = [name for key in _build_waiting_keys(book, side.terms) for name in _read_waiting(book, key)]
    found = map(book.find, dict.fromkeys((*names, side.id)))
    return [one for one in found if one and not one.is_locked and allocates_singly(one.headers)]


def update_waiting(book: Book) -> None:
    """Update the index of single funds that wait for a block, for each changed or removed side."""
    for side in book.touched.values():
        old = _build_waiting_keys(book, side.stored.terms) if allocates_singly(side.stored.statements) else []
        new = _build_waiting_keys(book, side.terms) if _is_waiting(book, side) else []
        for key in dict.fromkeys(old + new):
            names = _read_waiting(book, key)
            if key in new and side.id not in names:
                _write_waiting(book, key, (*names, side.id))
            elif key not in new and side.id in names:
                _write_waiting(book, key, tuple(name for name in names if name != side.id))


def prune_waiting(book: Book, terms: Terms) -> None:
    """Remove from a deal's index all sides that are gone, as earlier versions left merged ones in it."""
    for key in _build_waiting_keys(book, terms):
        names = _read_waiting(book, key)
        if (kept := tuple(filter(book.find, names))) != names:
            _write_waiting(book, key, kept)


def _build_waiting_keys(book: Book, terms: Terms) -> list[str]:
    return economics_keys(book.relationship, terms, "singles")


def _read_waiting(book: Book, key: str) -> tuple[str, ...]:
    record = book.state.get(key, Singles)
    return record.halves if record is not None else ()


def _write_waiting(book: Book, key: str, names: tuple[str, ...]) -> None:
    if names:
        book.state.put(key, Singles(halves=names[-LISTED_MAX:]))
    else:
        book.state.delete(key)
