"""Changes of an agreed trade that cancel a single fund, confirm it anew, or repeat it."""

from collections.abc import Sequence
from decimal import Decimal

from canonical.contracts.matching.v6.admission import AdmittedMessage, StatementMessage
from canonical.contracts.matching.v6.book import Book
from canonical.contracts.matching.v6.parts import sum_quantities
from canonical.contracts.matching.v6.pending import list_requests, list_withdrawn
from canonical.contracts.matching.v6.repetition import is_reported, map_repetitions, note_repetition
from canonical.contracts.matching.v6.side import TradeSide
from canonical.contracts.matching.v6.statement import Statement, collect_accounts, read_statement
from canonical.contracts.matching.v6.storage import Change, Standing
from canonical.contracts.matching.v6.trade import Trade, read_trade
from canonical.message import Cancellation, Confirmation, Role


def find_cancelled_fund(book: Book, side: TradeSide, change: Change) -> str | None:
    """Find the fund whose single confirmation a change cancels, if it does nothing else."""
    cancelled = [one.cancels for one in change.messages if isinstance(one, Cancellation)]
    if len(cancelled) != 1 or collect_accounts(change.messages) or not side.role is change.by is Role.BROKER:
        return None
    singles = {one.source: list(one.lines.values()) for one in side.statements if one.is_single}
    singles |= map_repetitions(book, side.statements)
    funds = [(source, line.account) for source, lines in singles.items() for line in lines]
    funds += [(one.source, one.account) for one in side.superseded.parts] if side.superseded else []
    accounts = {account for source, account in funds if source.reference in cancelled}
    return accounts.pop() if len(accounts) == 1 else None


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
