"""Ends the effect of responses that later messages have overtaken.

A party's rejection of a block or allocation ends when its first statement gives that block or confirms those
funds. The rejection of a confirmation stays until it is cancelled or answered again.

An affirmation lapses when the investor cancels its allocation of that fund, or it would agree the cancelled
trade by itself. With `EQUAL_BOOKS` it applies again once a new allocation has the affirmed fund, quantity and
price. So rebooking an open allocation has the effect of replacing it.
"""

from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace

from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.lifecycle import Phase
from canonical.contracts.matching.engine.line_sets import Allocation
from canonical.contracts.matching.engine.repetition import get_part_key
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_funds import total_investor_block
from canonical.contracts.matching.engine.statement import Adjustment, Reason, Statement
from canonical.contracts.matching.engine.storage import Line, Response
from canonical.message import Kind, Role
from canonical.source import Source


def lapse_affirmed_lines(book: Book, side: TradeSide, withdrawn: Iterable[Line]) -> None:
    """Restore the investor's own figures where the broker withdraws the lines that it has affirmed.

    The investor has stated a commission of 1,000, and affirmed the broker's 1,100. If the broker cancels that
    confirmation, the investor's side has 1,000 again.
    """
    if side.role is Role.BROKER and (investor := book.find(side.counterpart)):
        _restore_figures(book, investor, withdrawn)


def lapse_responses(book: Book, broker: TradeSide, accounts: Collection[str]) -> None:
    """End the responses to a broker's lines of the funds that the investor has cancelled."""
    before = broker.responses
    broker.keep_responses(lambda _, line: line.account not in accounts)
    book.touch(broker)
    if book.has(Feature.EQUAL_BOOKS) and broker.phase is Phase.OPEN:
        # A rejection is kept too, since it may have overruled an earlier affirmation.
        lapsed = (one for one in before if one.source.kind is Kind.AFFIRMATION)
        standing = set(broker.responses)
        broker.set_dormant((*broker.dormant, *(one for one in lapsed if one not in standing)))


def restore_affirmations(book: Book) -> None:
    """Let lapsed affirmations apply again to the lines that the investor has allocated anew."""
    if not book.has(Feature.EQUAL_BOOKS):
        return
    for side in book.list_touched():
        if side.phase is not Phase.OPEN or side.counterpart is None:
            continue
        broker, investor = sorted(book.list_pair(side), key=lambda one: one.role is Role.INVESTOR)
        if broker.dormant and (restored := list(_iter_restored(book, broker, Allocation(book, investor)))):
            book.add_responses(broker, restored)
            answered = _collect_answered(broker)
            broker.set_dormant([one for one in broker.dormant if not _collect_lines(one) <= answered])


def _collect_answered(broker: TradeSide) -> set[tuple[Source, int]]:
    own = (one for one in broker.responses if one.source.kind is Kind.AFFIRMATION)
    return {line for one in own for line in _collect_lines(one)}


def _collect_lines(response: Response) -> set[tuple[Source, int]]:
    return {(response.answers, number) for number in response.lines}


def _iter_restored(book: Book, broker: TradeSide, allocation: Allocation) -> Iterator[Response]:
    """Yield the last answers in force to some allocated lines without one, if they were affirmations."""
    answered, lines = _collect_answered(broker), {one.source: one.lines for one in broker.statements}
    for response in reversed(broker.dormant):
        source, stated = response.source, lines[response.answers]
        if not book.register.list_in_force(source.author, source.reference, (source.kind,)):
            continue
        numbers = [n for n in response.lines if n in stated and (response.answers, n) not in answered]
        answered |= _collect_lines(response)
        allocated = tuple(n for n in numbers if allocation.has([stated[n]]))
        if response.agreed and allocated:
            yield response.model_copy(update={"lines": allocated})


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
