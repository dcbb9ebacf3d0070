"""Counts a fund once that a broker confirms twice: in a report of the block, and by itself.

The single confirmation stands for the fund, so that it can be replaced, cancelled and affirmed by itself.

A single confirmation repeats a line if it equals that line of its order's only allocation report. To confirm
a second, equal block of the order, it must name that block. One that cites nothing repeats any report's equal
line once, unless another allocation awaits it. Replacing a report outdates the single
confirmations that differ from it, and cancelling an agreed report cancels them too.
"""

from collections.abc import Collection, Iterable

from canonical.conditions import merge_conditions
from canonical.contracts.matching.engine.admission import reject
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.figures import PAID_CURRENCY, parse_conditions, without_internals
from canonical.contracts.matching.engine.lifecycle import Phase
from canonical.contracts.matching.engine.line_index import ListingReason, collect_prices, read_listed
from canonical.contracts.matching.engine.line_sets import Allocation, get_age
from canonical.contracts.matching.engine.links import contradict
from canonical.contracts.matching.engine.same_trade import is_paired_by_chance, is_same_deal
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.single_funds import absorb_side
from canonical.contracts.matching.engine.statement import OWN_BLOCK, Adjustment, Reason, Statement
from canonical.contracts.matching.engine.storage import (
    Line,
    LinksByKind,
    Response,
    account_of,
    link_key,
    price_keys,
)
from canonical.message import Kind, Role
from canonical.problems import Rule
from canonical.source import Source

Singles = dict[Source, list[tuple[str, str | None]]]
"""Single confirmations, each with the accounts and prices of its lines."""


def find_reported_side(book: Book, single: Statement, given: LinksByKind) -> TradeSide | None:
    """Find the side whose report a single confirmation repeats.

    Raises RejectedError if the confirmation names a block whose report has other figures for its fund.
    """
    blocks = [link for link in single.header.links if link.partition("/")[0] in OWN_BLOCK.values()]
    named = _list_reported(book, single, given, blocks)
    found = []
    for side in named or _list_reported(book, single, given, single.header.links):
        reports = [one for one in side.statements if one.is_report]
        repeated = {number for one in reports for number in _map_repeated(one, single).values()}
        unreported = [line.account for number, line in single.lines.items() if number not in repeated]
        known = {line.account for one in reports for line in one.lines.values()} if named else set()
        if (account := next((one for one in unreported if one in known), None)) is not None:
            text = (
                "your report of this block gives other figures for this account: replace the report, or "
                "correct this message"
            )
            raise reject("account", account_of(account).code, Rule.DUPLICATE, text)
        if not unreported:
            found.append(side)
    if not given and book.has(Feature.SAME_TRADE):
        return _find_uncited_report(book, single)
    return found[0] if len(found) == 1 else None


def _find_uncited_report(book: Book, single: Statement) -> TradeSide | None:
    """Find the oldest report whose line an uncited confirmation is the first to repeat.

    The confirmation is a further trade's instead if an open allocation still lacks that line.
    """
    lines, terms = single.stated_lines, single.header.terms
    cards = book.look_up(price_keys(book.relationship, terms, lines[0].figures.values["price"]))
    sides = sorted((book.get(one.half) for one in cards), key=get_age)
    reported = (one for one in sides if one.role is Role.BROKER and is_reported(one.statements, single))
    # Beside a pending change, an equal line may be the rebooking that it lacks.
    unchanged = (one for one in reported if one.phase in (Phase.OPEN, Phase.AGREED))
    for side in (one for one in unchanged if not _is_repeated(book, one, lines)):
        others = (one for one in sides if one.role is Role.INVESTOR and one.id != side.counterpart)
        allocations = (Allocation(book, one) for one in others if not one.is_locked)
        return None if any(one.lacks(lines) for one in allocations) else side
    return None


def take_uncited_singles(book: Book, side: TradeSide, report: Statement) -> None:
    """Give a new report's side the loose confirmations that repeat its lines, as if they came after it."""
    prices = collect_prices(report.stated_lines)
    listed = (
        one for price in prices for one in read_listed(book.state, side, ListingReason.BLOCKLESS, price)
    )
    for other in filter(None, [book.find(one.id) for one in listed if not one.is_locked]):
        if other.counterpart or other.given_names or other.was_agreed or other.accounts & side.accounts:
            continue
        if all(one.is_single and is_reported([report], one) for one in other.statements):
            absorb_side(book, side, other)


def _is_repeated(book: Book, side: TradeSide, lines: Iterable[Line]) -> bool:
    repeated = {
        get_part_key(line) for each in map_repetitions(book, side.statements).values() for line in each
    }
    return not repeated.isdisjoint(map(get_part_key, lines))


def _list_reported(
    book: Book, single: Statement, given: LinksByKind, links: Iterable[str]
) -> list[TradeSide]:
    cards = book.look_up(link_key(book.relationship, link) for link in links)
    sides = dict.fromkeys(book.find_by_role(book.get(card.half), Role.BROKER) for card in cards)
    cited = {card.half for card in cards}
    return [
        side
        for side in sides
        if side is not None
        and is_same_deal(side.terms, single.header.terms)
        and not contradict(given, side.names)
        and any(one.source.kind is Kind.CONFIRMATION and one.block and one.funds for one in side.headers)
        and (side.id in cited or not is_paired_by_chance(book, side))
    ]


def _map_repeated(report: Statement, single: Statement) -> dict[int, int]:
    """Map the numbers of a report's lines to those of the lines that repeat them."""
    numbers = {get_part_key(line): number for number, line in single.lines.items()}
    accounts = {account for account, _ in numbers}
    return {
        number: other
        for number, line in report.lines.items()
        if line.account in accounts
        and (other := numbers.get(get_part_key(line))) is not None
        and is_repetition(line, single.lines[other])
    }


def get_part_key(line: Line) -> tuple[str, str | None]:
    """Return the account and price, which identify a line within a message."""
    return line.account, line.figures.values.get("price")


def is_repetition(line: Line, other: Line) -> bool:
    """Return whether two lines are equal in all figures that both state."""
    theirs = other.figures.values
    return all(
        theirs.get(name, value) == value for name, value in without_internals(line.figures.values).items()
    )


def note_repetition(side: TradeSide, single: Statement) -> None:
    """Note which agreed lines a single confirmation repeats, so that its amendment can replace them."""
    side.set_statements(
        one.adjust(Adjustment(reason=Reason.REPEATED, by=single.source, repeated=numbers))
        if one.is_report and (numbers := tuple(_map_repeated(one, single)))
        else one
        for one in side.statements
    )


def map_repetitions(book: Book, statements: Iterable[Statement]) -> dict[Source, list[Line]]:
    """Return the reported lines that each repetition in force stands for."""
    return {
        one.by: [report.lines[number] for number in one.repeated if number in report.lines]
        for report in statements
        for one in report.adjustments
        if one.repeated is not None and book.register.list_in_force(one.by.author, one.by.reference)
    }


def is_spare(book: Book, side: TradeSide, source: Source) -> bool:
    """Return whether a message is a repetition whose fund is removed, or has a later one."""
    repetitions = map_repetitions(book, side.statements)
    latest = {get_part_key(line): by for by, lines in repetitions.items() for line in lines}
    return source in repetitions and source not in latest.values()


def is_reported(statements: Iterable[Statement], single: Statement) -> bool:
    """Return whether a report has all lines of a single confirmation, and settles them alike."""
    return any(
        one.is_report
        and len(repeated := _map_repeated(one, single)) == len(single.lines)
        and is_same_deal(one.header.terms, single.header.terms)
        and not any(
            _describe_difference(one, one.lines[n], single, single.lines[m]) for n, m in repeated.items()
        )
        for one in statements
    )


def map_singles(book: Book, side: TradeSide, withdrawn: Statement) -> Singles:
    """Return the single confirmations that stand for the lines of a report, or of the broker's consent."""
    lines = map_repetitions(book, [withdrawn])
    singles: Singles = {}
    if side.superseded is not None and side.superseded.consent == withdrawn.source:
        lines |= {one.source: list(one.lines.values()) for one in side.statements if one.is_single}
        for part in side.superseded.parts:
            singles.setdefault(part.source, []).append((part.account, part.price))
    return singles | {source: list(map(get_part_key, each)) for source, each in lines.items()}


def carry_repetitions(book: Book, side: TradeSide, earlier: Singles, new: Statement) -> Statement:
    """Return an amended report, for whose lines the earlier single confirmations of their funds stand."""
    outdated = [one for one in side.statements if one.is_single and not is_reported([new], one)]
    book.restate(side, [one for one in side.statements if one not in outdated])
    singles = earlier | {one.source: list(map(get_part_key, one.lines.values())) for one in outdated}
    keys, adjustments = [get_part_key(line) for line in new.stated_lines], list[Adjustment]()
    for source, own in singles.items():
        book.register.reinstate(source)
        accounts = {account for account, _ in own}
        numbers = [n for n, key in enumerate(keys) if key in own] or [
            n for n, key in enumerate(keys) if key[0] in accounts
        ]
        adjustments.append(Adjustment(reason=Reason.REPEATED, by=source, repeated=tuple(numbers)))
    return new.with_adjustments(tuple(adjustments))


def repeats_singles(lines: Iterable[Line], side: TradeSide) -> bool:
    """Return whether a side has no report yet, and a report's lines repeat all that it has confirmed."""
    if any(one.is_report or (one.lines and not one.is_single) for one in side.statements):
        return False
    reported = {get_part_key(line): line for line in lines}
    return all((line := reported.get(get_part_key(one))) and is_repetition(line, one) for one in side.lines)


def drop_confirmed(report: Statement, side: TradeSide) -> Statement:
    """Return a new report without the lines that the side's single confirmations have already."""
    singles = {
        get_part_key(line): (one, line)
        for one in side.statements
        if one.is_single
        for line in one.lines.values()
    }
    dropped = []
    for number, line in report.lines.items() if singles else ():
        if (found := singles.get(get_part_key(line))) and is_repetition(line, found[1]):
            _check_settles_alike(report, line, *found)
            dropped.append(number)
    return _drop(report, dropped, report.source)


def _drop(report: Statement, numbers: Collection[int], by: Source) -> Statement:
    return (
        report.adjust(Adjustment(reason=Reason.REPEATED, by=by, dropped=tuple(numbers)))
        if numbers
        else report
    )


def _describe_difference(report: Statement, line: Line, single: Statement, other: Line) -> str | None:
    ours, theirs = line.figures.values, other.figures.values
    if ours.get(PAID_CURRENCY) != theirs.get(PAID_CURRENCY):
        return "in another currency"
    if report.header.terms.settlement_date != single.header.terms.settlement_date:
        return "on another date"
    if merge_conditions(parse_conditions(ours), None) != merge_conditions(parse_conditions(theirs), None):
        return "under other conditions"
    return None


def _check_settles_alike(report: Statement, line: Line, single: Statement, other: Line) -> None:
    """Raise RejectedError if equal figures are to settle in two ways."""
    if (change := _describe_difference(report, line, single, other)) is None:
        return
    text = (
        f"another confirmation of yours settles this account {change}: replace that one, or correct "
        "this message"
    )
    raise reject("account", account_of(line.account).code, Rule.DUPLICATE, text)


def drop_from_reports(side: TradeSide, single: Statement) -> tuple[list[Statement], list[Response]]:
    """Return a side's statements without the repeated lines, and their responses, redirected to `single`."""
    statements, moved = [], []
    for statement in side.statements:
        repeated = _map_repeated(statement, single) if statement.is_report else {}
        for number, other in repeated.items():
            _check_settles_alike(statement, statement.lines[number], single, single.lines[other])
        statements.append(_drop(statement, repeated, single.source))
        for one in side.responses if repeated else ():
            lines = tuple(repeated[number] for number in one.lines if number in repeated)
            if lines and one.answers == statement.source:
                moved.append(one.model_copy(update={"answers": single.source, "lines": lines}))
    return statements, moved
