"""Changes of an agreed trade that cancel a single fund, confirm it anew, or repeat it."""

from collections.abc import Iterable, Sequence
from decimal import Decimal

from canonical.contracts.matching.v6.admission import AdmittedMessage, StatementMessage
from canonical.contracts.matching.v6.book import Book
from canonical.contracts.matching.v6.pairing import is_same_deal
from canonical.contracts.matching.v6.parts import sum_quantities
from canonical.contracts.matching.v6.pending import (
    Request,
    is_being_cancelled,
    list_requests,
    list_sources,
    list_withdrawn,
)
from canonical.contracts.matching.v6.repetition import (
    is_repetition,
    is_reported,
    map_repetitions,
    note_repetition,
)
from canonical.contracts.matching.v6.side import TradeSide
from canonical.contracts.matching.v6.statement import OWN_BLOCK, Statement, collect_accounts, read_statement
from canonical.contracts.matching.v6.storage import Change, Line, Standing, group_links
from canonical.contracts.matching.v6.trade import Trade, read_trade
from canonical.message import Cancellation, Confirmation, Role


def find_cancelled_fund(book: Book, side: TradeSide, change: Change) -> str | None:
    """Find the fund whose single confirmation a change cancels, if it does nothing else."""
    cancelled = [one.cancels for one in change.messages if isinstance(one, Cancellation)]
    if len(cancelled) != 1 or collect_accounts(change.messages) or not side.role is change.by is Role.BROKER:
        return None
    return _find_fund(book, side, cancelled[0])


def _find_fund(book: Book, side: TradeSide, reference: str) -> str | None:
    """Find the fund for which a single confirmation stands."""
    singles = {one.source: list(one.lines.values()) for one in side.statements if one.is_single}
    singles |= map_repetitions(book, side.statements)
    funds = [(source, line.account) for source, lines in singles.items() for line in lines]
    funds += [(one.source, one.account) for one in side.superseded.parts] if side.superseded else []
    accounts = {account for source, account in funds if source.reference == reference}
    return accounts.pop() if len(accounts) == 1 else None


def note_contested(book: Book, side: TradeSide, refused: Change) -> None:
    """Note the single confirmation that a refused request is about. The broker may hold it to be void."""
    if side.role is refused.by is Role.BROKER:
        references = dict.fromkeys((*(side.content.contested or ()), *list_withdrawn(refused.messages)))
        side.content.contested = tuple(one for one in references if _find_fund(book, side, one)) or None
        book.touch(side)


def find_contested(book: Book, side: TradeSide, new: Statement) -> str | None:
    """Find the contested confirmation with a new one's fund and quantity, unless it may be another block."""
    line = new.stated_lines[0]
    found = [one for one in side.content.contested or () if _find_fund(book, side, one) == line.account]
    if len(found) != 1 or any(line.account in one.accounts for one in _list_open_blocks(book, side)):
        return None
    if not has_part(side.statements, line) and not any(
        _names_block(new, one) for one in book.list_pair(side)
    ):
        return None
    quantities = [one.figures.quantity for one in side.lines if one.account == line.account]
    return found[0] if quantities == [line.figures.quantity] else None


def list_cancellations(book: Book, side: TradeSide, new: Statement) -> list[Request]:
    """List the requests whose place a confirmation may take. That of a whole trade needs its block named."""
    account, is_named = new.stated_lines[0].account, _names_block(new, side)
    return [
        one
        for one in list_requests(book, side)
        if one.account == account
        or (is_named and one.change.cancels and find_cancelled_fund(book, side, one.change) == account)
    ]


def _names_block(new: Statement, side: TradeSide) -> bool:
    kind = OWN_BLOCK[side.role]
    return any(one in side.names.get(kind, ()) for one in group_links(new.header.links).get(kind, ()))


def is_for_other_block(book: Book, side: TradeSide, new: Statement) -> bool:
    """Return whether a confirmation fits an open block of the investor, and not the agreed side."""
    line = new.stated_lines[0]
    if any(_names_block(new, one) for one in book.list_pair(side)):
        return False
    return not has_part(side.statements, line) and any(
        has_part(one.statements, line) for one in _list_open_blocks(book, side)
    )


def is_misfiled(book: Book, side: TradeSide, request: Request) -> bool:
    """Return whether a confirmation that took a cancellation's place fits only a block that came later."""
    last = request.change.messages[-1]
    if request.cancellation is None or not isinstance(last, StatementMessage):
        return False
    return is_for_other_block(book, side, read_statement(last, list_sources(request.change)[-1]))


def anticipates_cancellation(book: Book, side: TradeSide, new: Line) -> bool:
    """Return whether a confirmation would double one of several funds that the investor asks to cancel."""
    other = book.find(side.counterpart)
    if other is None or len(side.accounts) == 1 or not is_being_cancelled(book, other):
        return False
    own = (line for one in side.statements if one.is_single for line in one.lines.values())
    return any((one.account, one.figures.quantity) == (new.account, new.figures.quantity) for one in own)


def anticipates_consent(book: Book, side: TradeSide, new: Line) -> bool:
    """Return whether a confirmation states a fund as the investor's pending amendment would change it."""
    asked = [
        read_statement(message, source)
        for one in list_requests(book, side)
        for message, source in zip(one.change.messages, list_sources(one.change), strict=True)
        if one.change.by is Role.INVESTOR and isinstance(message, StatementMessage)
    ]
    if not has_part(asked, new) or _list_open_blocks(book, side):
        return False
    own = [one for one in side.lines if one.account == new.account]
    return bool(own) and not any(is_repetition(one, new) for one in own)


def has_part(statements: Iterable[Statement], new: Line) -> bool:
    """Return whether a statement has a line's fund with its quantity and price."""
    return any(
        (line.account, line.figures.quantity) == (new.account, new.figures.quantity)
        and ((one.header.block or {}) | line.figures.values).get("price") == new.figures.values.get("price")
        for one in statements
        for line in one.lines.values()
    )


def _list_open_blocks(book: Book, broker: TradeSide) -> list[TradeSide]:
    cards = (one for one in book.list_neighbours(broker) if one.role == Role.INVESTOR)
    sides = (book.get(one.half) for one in cards if one.standing != Standing.AGREED)
    return [one for one in sides if is_same_deal(one.terms, broker.terms)]


def is_outdated(side: TradeSide, change: Change) -> bool:
    """Return whether a change withdraws a confirmation that a consent has outdated."""
    parts, withdrawn = side.superseded.parts if side.superseded else (), list_withdrawn(change.messages)
    return any(one.is_outdated and one.source.reference in withdrawn for one in parts)


def is_removed(book: Book, side: TradeSide, accounts: set[str]) -> bool:
    """Return whether a trade has lost a fund that the counterparty's own messages still, or again, name."""
    other = book.find(side.counterpart)
    if other is None or not (other.superseded or side.superseded) or accounts <= side.accounts:
        return False
    asked = (one.change.messages for one in list_requests(book, side) if one.change.by is other.role)
    if any(collect_accounts(one) == accounts and not list_withdrawn(one) for one in asked):
        return True
    if other.superseded is None or not accounts <= set(other.superseded.named) - other.accounts:
        return False
    return not _has_open_block(book, other)


def is_rebooked(book: Book, side: TradeSide, accounts: set[str]) -> bool:
    """Return whether a broker confirms a new fund while its cancellation of another one is pending."""
    other = book.find(side.counterpart)
    if other is None or side.role is not Role.BROKER or accounts <= side.accounts:
        return False
    is_pending = any(one.account and not one.change.cancels for one in list_requests(book, side))
    return is_pending and not _has_open_block(book, other)


def _has_open_block(book: Book, side: TradeSide) -> bool:
    return any(
        one.role == side.role and one.standing != Standing.AGREED for one in book.list_neighbours(side)
    )


def renew_repetition(book: Book, side: TradeSide, messages: Sequence[AdmittedMessage]) -> Statement | None:
    """Let a confirmation that equals the report replace an outdated repetition. Return None for any other."""
    message, source = messages[0].message, messages[0].source
    if len(messages) > 1 or not isinstance(message, Confirmation):
        return None
    new = read_statement(message, source)
    for old, lines in map_repetitions(book, side.statements).items():
        is_same_fund = old.reference == message.replaces and {
            one.account for one in lines
        } == collect_accounts([message])
        if is_same_fund and new.is_single and is_reported(side.statements, new):
            book.register.retire(old)
            note_repetition(side, new)
            book.record_message(messages[0], side.id)
            book.touch(side)
            return new
    return None


def follow_funds(before: Trade, changes: Sequence[Change]) -> None:
    """Let a requester's block shrink or grow with the funds that it has changed singly."""
    after = read_trade(before.book, before.context, before.sides[0])
    for old, new in ((before.broker, after.broker), (before.investor, after.investor)):
        if new.side is None or old.block is None or not (old.is_complete and new.parts):
            continue
        messages = (message for one in changes if one.by is new.side.role for message in one.messages)
        states_block = any(isinstance(one, StatementMessage) and one.block for one in messages)
        if not states_block and (new is after.broker or old.parts.keys() != new.parts.keys()):
            difference = sum_quantities(new.parts) - sum_quantities(old.parts)
            before.book.set_quantity(new.side, Decimal(old.block["quantity"]) + difference)
