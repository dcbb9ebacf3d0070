"""Lets a party change its consent through the earlier messages that the consent has superseded."""

from collections.abc import Collection, Iterable
from dataclasses import replace

from canonical.contracts.matching.v6.book import Book
from canonical.contracts.matching.v6.parts import derive_parts, flatten, sum_funds
from canonical.contracts.matching.v6.repetition import get_part_key
from canonical.contracts.matching.v6.side import SupersededMessages, SupersededPart, TradeSide
from canonical.contracts.matching.v6.single_funds import sends_singly, total_investor_block
from canonical.contracts.matching.v6.statement import Adjustment, Reason, Statement
from canonical.contracts.matching.v6.storage import Line
from canonical.message import Role
from canonical.source import Source


def supersede(book: Book, side: TradeSide, consent: Source, added: Iterable[str]) -> SupersededMessages:
    """Describe the messages that a consent supersedes, with those of an earlier consent."""
    earlier = side.superseded
    own = [one for one in side.statements if earlier is None or one.source != earlier.consent]
    count = len(flatten(derive_parts(side.statements)))
    partial = {one.source.raw for one in own if 0 < len(one.stated_lines) < count}
    whole = tuple(one.source for one in own if one.header.block and one.source.raw not in partial)
    parts = tuple(
        SupersededPart(source=one.source, account=account, price=price)
        for one in own
        if one.is_single or one.source.raw in partial
        for account, price in map(get_part_key, one.lines.values())
    )
    if earlier is not None:
        stated = {one.account for one in parts}
        added = (*(one for one in earlier.added if one not in stated), *added)
        whole, parts = earlier.messages + whole, earlier.parts + parts
    return SupersededMessages(
        messages=whole,
        consent=consent,
        parts=parts,
        added=tuple(dict.fromkeys(added)),
        is_summed=sends_singly(book, side),
    )


def find_superseded_parts(
    book: Book, author: Role, reference: str
) -> tuple[TradeSide, list[SupersededPart]] | None:
    """Find the side and the parts of a superseded message about single funds."""
    for record in book.register.list_records(author, reference):
        if (side := book.find(record.half)) and side.role is author and side.superseded:
            if parts := [one for one in side.superseded.parts if one.source.reference == reference]:
                return side, parts
    return None


def select_consented(side: TradeSide, parts: Iterable[tuple[str, str | None]]) -> dict[int, Line]:
    """Select a consent's line for each account and price: the fund's only line, or the one at that price."""
    consent, numbers = _get_consent(side), dict[str, dict[str | None, int]]()
    for number, (account, price) in enumerate(map(get_part_key, consent.stated_lines)):
        numbers.setdefault(account, {})[price] = number
    return {
        number: consent.lines[number]
        for account, price in parts
        for stated, number in numbers.get(account, {}).items()
        if number in consent.lines and (stated == price or len(numbers[account]) == 1)
    }


def select_added(side: TradeSide, new: Statement) -> dict[int, Line]:
    """Select the line that a consent has added, if a party's first message about that fund repeats it."""
    if len(new.lines) != 1 or not new.has_amounts or side.superseded is None:
        return {}
    [line] = new.lines.values()
    found = select_consented(side, [get_part_key(line)]) if line.account in side.superseded.added else {}
    return {number: one for number, one in found.items() if one.figures.quantity == line.figures.quantity}


def drop_consented(
    book: Book, side: TradeSide, numbers: Collection[int], used: Collection[SupersededPart], by: Source
) -> None:
    """Take lines out of a side's consent. used: the parts that no longer stand for any."""
    consent, superseded = _get_consent(side), side.superseded
    assert superseded is not None, "the side has a consent"
    raws = {one.source.raw for one in used}
    side.content.superseded = replace(
        superseded,
        messages=tuple(one for one in superseded.messages if one.raw not in raws),
        parts=tuple(one for one in superseded.parts if one not in used),
    )
    adjusted = consent.adjust(Adjustment(reason=Reason.CANCELLED, by=by, dropped=tuple(numbers)))
    book.restate(side, [adjusted if one is consent else one for one in side.statements])


def total_consented_block(book: Book, side: TradeSide) -> None:
    """Let the block of a side with a consent follow its funds, if the party sends them singly."""
    if side.superseded is not None and side.superseded.is_summed and side.lines:
        book.set_quantity(side, sum_funds(side))
    else:
        total_investor_block(book, side)


def _get_consent(side: TradeSide) -> Statement:
    consent = side.find_statement(side.superseded.consent) if side.superseded else None
    assert consent is not None, "the side has a consent"
    return consent
