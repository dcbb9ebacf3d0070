"""Changes of an agreed trade that cancel a single fund or repeat it."""

from collections.abc import Sequence
from decimal import Decimal

from canonical.contracts.matching.engine.admission import AdmittedMessage, StatementMessage
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.parts import sum_quantities
from canonical.contracts.matching.engine.pending import list_sources, list_withdrawn
from canonical.contracts.matching.engine.repetition import (
    is_reported,
    map_repetitions,
    note_repetition,
)
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.statement import Statement, collect_accounts, read_statement
from canonical.contracts.matching.engine.storage import Change
from canonical.contracts.matching.engine.trade import Position, Trade, read_trade
from canonical.message import Cancellation, Confirmation, Kind, Role
from canonical.source import Source


def find_cancelled_fund(book: Book, side: TradeSide, change: Change) -> str | None:
    """Find the fund whose single confirmation a change cancels, if it does nothing else."""
    cancelled = [one.cancels for one in change.messages if isinstance(one, Cancellation)]
    if len(cancelled) != 1 or collect_accounts(change.messages) or not side.role is change.by is Role.BROKER:
        return None
    return find_fund(book, side, cancelled[0])


def find_fund(book: Book, side: TradeSide, reference: str) -> str | None:
    """Find the fund for which a single confirmation stands."""
    funds = _list_singles(book, side)
    funds += [(one.source, one.account) for one in side.superseded.parts] if side.superseded else []
    accounts = {account for source, account in funds if source.reference == reference}
    return accounts.pop() if len(accounts) == 1 else None


def is_confirmed_singly(book: Book, side: TradeSide, account: str) -> bool:
    """Return whether a current single confirmation stands for a fund."""
    parts = side.superseded.parts if side.superseded else ()
    is_superseded = any(one.account == account and not one.is_outdated for one in parts)
    return is_superseded or any(one == account for _, one in _list_singles(book, side))


def _list_singles(book: Book, side: TradeSide) -> list[tuple[Source, str]]:
    singles = {one.source: list(one.lines.values()) for one in side.statements if one.is_single}
    singles |= map_repetitions(book, side.statements)
    return [(source, line.account) for source, lines in singles.items() for line in lines]


def note_contested(book: Book, side: TradeSide, rejected: Change) -> None:
    """Note the single confirmation that a rejected request is about. The broker may hold it to be void."""
    if side.role is rejected.by is Role.BROKER:
        references = dict.fromkeys((*(side.content.contested or ()), *list_withdrawn(rejected.messages)))
        side.content.contested = tuple(one for one in references if find_fund(book, side, one)) or None
        book.touch(side)


def retire_request(book: Book, side: TradeSide, change: Change) -> None:
    """End a request without effect. Note the funds that it would have allocated: the broker has its copy."""
    book.register.retire(*list_sources(change))
    own = book.find_by_role(side, change.by) if change.by is Role.INVESTOR else None
    if own is not None and (added := collect_accounts(change.messages) - own.accounts):
        own.content.declined = tuple(sorted(added.union(own.content.declined or ())))
        book.touch(own)


def is_outdated(side: TradeSide, change: Change) -> bool:
    """Return whether a change withdraws a confirmation that a consent has outdated."""
    parts, withdrawn = side.superseded.parts if side.superseded else (), list_withdrawn(change.messages)
    return any(one.is_outdated and one.source.reference in withdrawn for one in parts)


def is_reconfirming(trade: Trade, side: TradeSide, change: Change) -> bool:
    """Return whether a broker has accepted a new allocation, and withdraws an outdated confirmation.

    One that came with a notice, as an MT515 does, needs no allocation: an affirmation agrees the next one.
    If the calculation confirms for the broker, it would undo the cancellation.
    """
    register, withdrawn = trade.book.register, list_withdrawn(change.messages)
    has_notice = any(register.find(side.role, one, Kind.EXECUTION_NOTICE) for one in withdrawn)
    if has_notice or trade.rules.agreeing.confirm_by_calculation:
        return False
    kind = side.superseded.consent.kind if side.superseded else None
    return kind is Kind.ALLOCATION_RESPONSE and is_outdated(side, change)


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
    """Adjust a requester's block by the quantity that its changes of single funds add or remove.

    The broker's block of 700 has F1 300 and F2 400. If it corrects F2 to 500, and states no block, the block
    becomes 800.
    """
    after = read_trade(before.book, before.context, before.sides[0])
    for old, new in ((before.broker, after.broker), (before.investor, after.investor)):
        if new.side is None or old.block is None or not (old.is_complete and new.parts):
            continue
        messages = (message for one in changes if one.by is new.side.role for message in one.messages)
        states_block = any(isinstance(one, StatementMessage) and one.block for one in messages)
        if new is after.broker and _follows_reallocation(after, old, changes):
            continue
        if not states_block and (new is after.broker or old.parts.keys() != new.parts.keys()):
            difference = sum_quantities(new.parts) - sum_quantities(old.parts)
            before.book.set_quantity(new.side, Decimal(old.block["quantity"]) + difference)


def _follows_reallocation(after: Trade, broker_before: Position, changes: Sequence[Change]) -> bool:
    """Return whether the broker's change crosses an amendment in which the investor keeps the total.

    The quantity has then moved to or from another fund, whose confirmation is still to come.
    """
    return (
        after.book.has(Feature.CROSSING_REALLOCATION)
        and any(one.by is Role.INVESTOR for one in changes)
        and after.investor.quantity == broker_before.quantity
    )
