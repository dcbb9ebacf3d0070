"""Lets a party change its consent through the earlier messages that the consent has superseded.

- Cancelling the consent, or a message about the whole block, asks to cancel the trade.
- Replacing a message about the whole block by a block with funds asks to amend the whole trade.
- Replacing or cancelling a message about single funds asks to amend or cancel those funds.
- Cancelling one fund of a message about the whole block asks to cancel that fund. It gets only a receipt if
  the consent has removed the fund.
- The party's first message about a fund that the consent has added, with that quantity, asks to amend that
  fund, for example by its settlement details.
- Replacing a notice without funds asks to amend the block.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace

from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.parts import derive_parts, flatten, sum_funds
from canonical.contracts.matching.engine.repetition import get_part_key, is_repetition
from canonical.contracts.matching.engine.side import SupersededMessages, SupersededPart, TradeSide
from canonical.contracts.matching.engine.single_funds import sends_singly, total_investor_block
from canonical.contracts.matching.engine.statement import Adjustment, Reason, Statement
from canonical.contracts.matching.engine.storage import Line
from canonical.message import Kind, Role
from canonical.source import Source


def supersede(
    book: Book, side: TradeSide, consent: Source, added: Iterable[str], details: dict[str, str]
) -> SupersededMessages:
    """Describe the messages that a consent supersedes, with those of an earlier consent."""
    earlier = side.superseded
    own = [one for one in side.statements if earlier is None or one.source != earlier.consent]
    whole, parts = _classify(side, own)
    repetitions = tuple(_iter_repetitions(own))
    book.register.retire(*(one.source for one in repetitions))
    parts += repetitions
    if earlier is not None:
        stated = {one.account for one in parts}
        added = (*(one for one in earlier.added if one not in stated), *added)
        whole, parts = earlier.messages + whole, earlier.parts + parts
    return SupersededMessages(
        messages=whole,
        consent=consent,
        details=details,
        parts=parts,
        added=tuple(dict.fromkeys(added)),
        named=tuple(sorted({*side.accounts, *(earlier.named if earlier else ())})),
        is_summed=sends_singly(book, side),
    )


def _iter_repetitions(statements: Iterable[Statement]) -> Iterator[SupersededPart]:
    """Yield the parts of the single confirmations that have repeated a report after the match."""
    for report in statements:
        for one in report.adjustments:
            lines = (report.lines[number] for number in one.repeated or () if number in report.lines)
            for account, price in map(get_part_key, lines):
                yield SupersededPart(source=one.by, account=account, price=price)


def _classify(
    side: TradeSide, own: Sequence[Statement]
) -> tuple[tuple[Source, ...], tuple[SupersededPart, ...]]:
    """Return the messages about the whole block, and the parts of those about single funds."""
    count = len(flatten(derive_parts(side.statements)))
    partial = {one.source.raw for one in own if 0 < len(one.stated_lines) < count}
    whole = tuple(one.source for one in own if one.header.block and one.source.raw not in partial)
    parts = tuple(
        SupersededPart(source=one.source, account=account, price=price)
        for one in own
        if one.is_single or one.source.raw in partial
        for account, price in map(get_part_key, one.lines.values())
    )
    return whole, parts


def mark_outdated(side: TradeSide, accounts: Collection[str]) -> None:
    """Mark the single confirmations of the funds that a consent has changed."""
    superseded = _get_superseded(side)
    parts = tuple(
        replace(one, is_outdated=True)
        if one.account in accounts and one.source.kind is Kind.CONFIRMATION
        else one
        for one in superseded.parts
    )
    side.content.superseded = replace(superseded, parts=parts)


def is_redundant(side: TradeSide, part: SupersededPart) -> bool:
    """Return whether a message's fund is removed, or it is outdated and the fund has a newer one."""
    lines = select_consented(side, [(part.account, part.price)]) or select_fund(side, part.account)
    if part.account not in side.accounts:
        return True
    return part.is_outdated and lines.keys() <= _select_confirmed(side, part.account).keys()


def is_removed(side: TradeSide, account: str) -> bool:
    """Return whether a party had stated a fund before its consent, and its side no longer has it."""
    return account in _get_superseded(side).named and account not in side.accounts


def select_fund(side: TradeSide, account: str) -> dict[int, Line]:
    """Select all lines of a fund in a side's consent."""
    return {number: one for number, one in _get_consent(side).lines.items() if one.account == account}


def _select_confirmed(side: TradeSide, account: str) -> dict[int, Line]:
    """Select the consent's lines of a fund for which a current message stands."""
    parts = (one for one in _get_superseded(side).parts if one.account == account and not one.is_outdated)
    return select_consented(side, ((account, one.price) for one in parts))


def forget_parts(book: Book, side: TradeSide, parts: Collection[SupersededPart]) -> None:
    """Forget superseded parts, and the notices that came with them."""
    superseded, raws = _get_superseded(side), {one.source.raw for one in parts}
    book.register.retire(*(one for one in superseded.restatements if one.raw in raws))
    side.content.superseded = replace(
        superseded,
        messages=tuple(one for one in superseded.messages if one.raw not in raws),
        parts=tuple(one for one in superseded.parts if one not in parts),
        restatements=tuple(one for one in superseded.restatements if one.raw not in raws),
    )
    book.touch(side)


def note_restatement(
    book: Book, side: TradeSide, new: Sequence[Statement], replaced: Collection[str]
) -> None:
    """Let statements that equal a side's consent stand for it, instead of the replaced references."""
    old = _get_superseded(side)
    whole, parts = _classify(side, new)
    book.register.retire(*(one for one in old.restatements if one.reference in replaced))
    side.content.superseded = replace(
        old,
        messages=(*(one for one in old.messages if one.reference not in replaced), *whole),
        parts=(*(one for one in old.parts if one.source.reference not in replaced), *parts),
        restatements=(
            *(one for one in old.restatements if one.reference not in replaced),
            *(one.source for one in new),
        ),
    )
    book.touch(side)


def drop_notice(book: Book, side: TradeSide, notice: Source) -> None:
    """Forget a superseded notice that is replaced. The consent's funds stay, as confirmations would."""
    old = _get_superseded(side)
    book.register.retire(notice)
    side.content.superseded = replace(
        old,
        messages=tuple(one for one in old.messages if one != notice),
        restatements=tuple(one for one in old.restatements if one != notice),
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
    """Select the consent's line that a new message is about, if no current message stands for that line."""
    if len(new.lines) != 1 or not new.has_amounts or side.superseded is None:
        return {}
    [line] = new.lines.values()
    taken = _select_confirmed(side, line.account)
    is_added = line.account in side.superseded.added
    return {
        number: one
        for number, one in select_consented(side, [get_part_key(line)]).items()
        if number not in taken
        and one.figures.quantity == line.figures.quantity
        and (is_added or (new.is_single and is_repetition(one, line)))
    }


def drop_consented(
    book: Book, side: TradeSide, numbers: Collection[int], used: Collection[SupersededPart], by: Source
) -> None:
    """Take lines out of a side's consent. used: the parts that no longer stand for any."""
    consent = _get_consent(side)
    forget_parts(book, side, used)
    adjusted = consent.adjust(Adjustment(reason=Reason.CANCELLED, by=by, dropped=tuple(numbers)))
    book.restate(side, [adjusted if one is consent else one for one in side.statements])


def has_own_block(side: TradeSide) -> bool:
    """Return whether a superseded message states the block apart from any single confirmation."""
    superseded = _get_superseded(side)
    raws = {one.source.raw for one in superseded.parts}
    return any(one.raw not in raws for one in superseded.messages)


def is_empty_consent(side: TradeSide) -> bool:
    """Return whether a side is only a consent without funds, which ends with the counterparty's side."""
    return side.superseded is not None and len(side.headers) == 1 and not (side.lines or has_own_block(side))


def total_consented_block(book: Book, side: TradeSide) -> None:
    """Let the block of a side with a consent follow its funds, if the party sends them singly."""
    if side.superseded is not None and side.superseded.is_summed and side.lines:
        book.set_quantity(side, sum_funds(side))
    else:
        total_investor_block(book, side)


def _get_superseded(side: TradeSide) -> SupersededMessages:
    assert side.superseded is not None, "the side has a consent"
    return side.superseded


def _get_consent(side: TradeSide) -> Statement:
    consent = side.find_statement(side.superseded.consent) if side.superseded else None
    assert consent is not None, "the side has a consent"
    return consent
