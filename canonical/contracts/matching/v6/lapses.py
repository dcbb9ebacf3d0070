"""Ends the effect of responses that later messages have overtaken.

A party's rejection of a block or allocation ends when its first statement gives that block or confirms those
funds. The rejection of a confirmation stays until it is cancelled or answered again.
"""

from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace

from canonical.contracts.matching.v6.book import Book
from canonical.contracts.matching.v6.repetition import get_part_key
from canonical.contracts.matching.v6.side import TradeSide
from canonical.contracts.matching.v6.single_funds import total_investor_block
from canonical.contracts.matching.v6.statement import Adjustment, Reason, Statement
from canonical.contracts.matching.v6.storage import Line
from canonical.message import Kind, Role
from canonical.source import Source


def lapse_affirmed_lines(book: Book, side: TradeSide, withdrawn: Iterable[Line]) -> None:
    """Restore the investor's own figures where the broker withdraws the lines that it has affirmed."""
    if side.role is Role.BROKER and (investor := book.find(side.counterpart)):
        _restore_figures(book, investor, withdrawn)


def lapse_after_pairing(book: Book) -> None:
    """End the affirmations of a former counterpart, and the dispute of a party that now states the trade."""
    for side in book.list_touched():
        if side.role is Role.INVESTOR and side.stored.other not in (None, side.counterpart):
            _restore_figures(book, side, ())
        elif not side.stored.statements and (other := book.find(side.counterpart)) and other.stored.words:
            _end_dispute(book, side, other)


def _restore_figures(book: Book, investor: TradeSide, withdrawn: Iterable[Line]) -> None:
    if not any(one.adjustments for one in investor.statements):
        return
    broker = book.find(investor.counterpart)
    in_force = {one.source for one in broker.responses} if broker else set()
    parts = {key for line in withdrawn for key in (get_part_key(line), (line.account, None))}
    statements = tuple(
        one.with_adjustments(tuple(_iter_remaining(one, in_force, parts))) for one in investor.statements
    )
    if statements != investor.statements:
        book.restate(investor, statements)
        total_investor_block(book, investor)


def _iter_remaining(
    statement: Statement, in_force: Collection[Source], withdrawn: Collection[tuple[str, str | None]]
) -> Iterator[Adjustment]:
    """Yield a statement's adjustments, with each affirmation cut down to the parts that it still answers."""
    lines = statement.stated_lines
    for one in statement.adjustments:
        if one.reason is not Reason.AFFIRMED:
            yield one
        elif one.by in in_force:
            kept = (
                (n, new) for n, new in one.figures if (lines[n].account, new.get("price")) not in withdrawn
            )
            yield replace(one, figures=tuple(kept))


def _end_dispute(book: Book, own: TradeSide, other: TradeSide) -> None:
    """Drop a party's earlier rejections of the block that it now states, or the funds that it confirms."""
    kinds, accounts = (Kind.BLOCK_RESPONSE, Kind.ALLOCATION_RESPONSE), own.accounts
    disputes = dict.fromkeys(
        one.source for one in other.stored.words if not one.agreed and one.source.kind in kinds
    )
    if own.block is not None:
        other.content.responses = tuple(
            one for one in other.responses if one.lines or one.source not in disputes
        )
    other.keep_responses(lambda one, line: one.source not in disputes or line.account not in accounts)
    remaining = {one.source for one in other.responses}
    book.register.retire(*(one for one in disputes if one not in remaining))
