"""Excuses messages about messages that have ended (`NEEDLESS`): saying it again is no error.

After a consent, the other firm's system still sends its own correction. A reference that was never accepted
stays an error, and so does any message whose receipt would hide that a trade is still in force.

- Accepting an ended message gets a receipt. That excludes a refused or withdrawn cancellation of a trade in
  force, and a statement that ended with such a cancellation.
- Cancelling an ended message gets a receipt if that message's side is gone, and is rejected otherwise.
- A replacement of an ended message, or of its cancellation, is a new message. In an agreed trade it asks to
  replace the agreed message of its funds, or to add them. In an open side it must bring funds that the side
  lacks.
- A message that cites the counterparty's message of a cancelled trade is read without that link.
"""

from collections.abc import Sequence
from typing import Final

from canonical.contracts.matching.engine.admission import (
    COUNTERPARTY,
    AdmittedMessage,
    ResponseMessage,
    StatementMessage,
    is_acceptance,
)
from canonical.contracts.matching.engine.book import Book
from canonical.contracts.matching.engine.features import Feature
from canonical.contracts.matching.engine.pending import read_as_replacement
from canonical.contracts.matching.engine.responses import ANSWERED_KINDS
from canonical.contracts.matching.engine.side import TradeSide
from canonical.contracts.matching.engine.statement import (
    OWN_BLOCK,
    Statement,
    collect_accounts,
    read_statement,
)
from canonical.contracts.matching.engine.storage import MessageRecord
from canonical.identifiers import Link
from canonical.message import Cancellation, ChangeResponse, Kind, Role, TrustBankAffirmation, whole_reference

_WITH_FUNDS: Final = (Kind.ALLOCATION_INSTRUCTION, Kind.CONFIRMATION, Kind.INVESTOR_CALCULATION)
_STATEMENTS: Final = (Kind.EXECUTION_NOTICE, *_WITH_FUNDS)


def find_needless(book: Book, incoming: AdmittedMessage) -> MessageRecord | None:
    """Find the ended message that a cancellation or an acceptance is about, if a receipt is all it needs."""
    message, author = incoming.message, incoming.source.author
    if isinstance(message, Cancellation):
        # While the side lives, its author may mean to cancel the trade, and must learn that this did not.
        ended = (one for one in list_ended(book, author, message.cancels) if one.source.kind in _STATEMENTS)
        return next((one for one in ended if book.find(one.half) is None), None)
    if not isinstance(message, ResponseMessage | ChangeResponse) or isinstance(message, TrustBankAffirmation):
        return None
    if is_acceptance(message):
        return _find_answered(book, COUNTERPARTY[author], message)
    return book.register.find_suspended(COUNTERPARTY[author], message.answers)  # it fell with a refused one


def _find_answered(
    book: Book, author: Role, message: ResponseMessage | ChangeResponse
) -> MessageRecord | None:
    """Find the message that an acceptance names, if nothing of it is left to accept."""
    records = book.register.list_records(author, message.answers) or book.register.list_records(
        author, whole_reference(message.answers)[0]
    )
    # A cancellation that was refused or withdrawn has left the trade in force, which a receipt would hide.
    if any(one.source.kind is Kind.CANCELLATION and not one.live and book.find(one.half) for one in records):
        return None
    # A statement that fell with such a cancellation agrees no trade, which its acceptor must learn.
    if any(one.asks and not one.live and one.source.kind in _WITH_FUNDS for one in records):
        return None
    for record in (one for one in records if one.live and one.source.kind is not Kind.CANCELLATION):
        if (side := book.find(record.half)) is None:
            continue
        if record.asks or record.source.kind in ANSWERED_KINDS.get(message.kind, ()):
            return None
        if not (side.is_locked or side.was_agreed):
            return None  # it never was a request, so this is the wrong kind of answer
    return records[0] if records else None


def renew_replacements(
    book: Book, messages: list[AdmittedMessage]
) -> tuple[list[AdmittedMessage], TradeSide | None]:
    """Read the replacement of an ended message as a new one. Return also the agreed side that it amends.

    While the side lives, only funds that it lacks are new. For others, the firm goes on from a correction
    that was refused or overtaken, and so asks to replace the agreed message of those funds.
    """
    stated, author = [one.message for one in messages], messages[0].source.author
    if (reference := stated[-1].replaces) is None or not (ended := list_ended(book, author, reference)):
        return messages, None
    if (side := book.find(ended[0].half)) is None:
        return drop_ended_references(book, messages), None
    if side.role is not author or not (accounts := collect_accounts(stated)):
        return messages, None
    last = stated[-1]
    if side.is_locked and isinstance(last, StatementMessage):
        if (agreed := _find_agreed(side, read_statement(last, messages[-1].source))) is not None:
            return read_as_replacement(messages, agreed), side
    if accounts & side.accounts:
        return messages, None
    return drop_ended_references(book, messages), side if side.is_locked else None


def _find_agreed(side: TradeSide, new: Statement) -> str | None:
    """Find the only message that has a new statement's funds, and is of its kind."""
    accounts, kind = {line.account for line in new.stated_lines}, new.source.kind
    found = [
        one.source
        for one in side.statements
        if (one.source.kind, one.is_single) == (kind, new.is_single)
        and (one.is_report or any(line.account in accounts for line in one.stated_lines))
    ]
    if not found and (superseded := side.superseded) is not None:
        funds = [
            one.source for one in superseded.parts if one.account in accounts and one.source.kind is kind
        ]
        whole = [one for one in superseded.messages if one.kind is kind and not new.is_single]
        found = whole[-1:] or funds
    references = {one.reference for one in found}
    return found[0].reference if len(references) == 1 else None


def drop_ended_references(book: Book, messages: Sequence[AdmittedMessage]) -> list[AdmittedMessage]:
    """Return some messages, with each statement that replaces an ended message as a new one."""
    return [
        one._replace(message=one.message.model_copy(update={"replaces": None}))
        if isinstance(one.message, StatementMessage)
        and one.message.replaces
        and list_ended(book, one.source.author, one.message.replaces)
        else one
        for one in messages
    ]


def drop_ended_citations(book: Book, messages: Sequence[AdmittedMessage]) -> list[AdmittedMessage]:
    """Return some messages without their links to the counterparty's messages of a cancelled trade.

    A broker that rebooks first still cites the old allocation, which would contradict the new one.
    """
    other = COUNTERPARTY[messages[0].source.author]

    def names_nothing(link: Link) -> bool:
        ended = list_ended(book, other, link.value) if link.kind is OWN_BLOCK[other] else ()
        return bool(ended) and all(book.find(one.half) is None for one in ended)

    def drop(incoming: AdmittedMessage) -> AdmittedMessage:
        message = incoming.message
        if not isinstance(message, StatementMessage) or not any(map(names_nothing, message.links)):
            return incoming
        links = tuple(one for one in message.links if not names_nothing(one))
        return incoming._replace(message=message.model_copy(update={"links": links}))

    return list(map(drop, messages))


def forget_citations(book: Book, side: TradeSide, cancelled: TradeSide) -> None:
    """Drop a side's links to the block of its cancelled counterpart, which would contradict the next one."""
    kind = OWN_BLOCK[cancelled.role]
    ended = {link for one in cancelled.stored.statements for link in one.links if link.startswith(f"{kind}/")}

    def forget(one: Statement) -> Statement:
        stated = one.stated.model_copy(update={"links": tuple(x for x in one.stated.links if x not in ended)})
        return Statement(stated, one.stated_lines, one.adjustments, one.settlement)

    if book.has(Feature.NEEDLESS) and not ended.isdisjoint(side.links):
        book.restate(side, map(forget, side.statements))


def list_ended(book: Book, author: Role, reference: str) -> tuple[MessageRecord, ...]:
    """List a firm's messages with a reference, if none of them can still be replaced or cancelled."""
    records = book.register.list_records(author, reference)
    return () if any(_can_be_withdrawn(book, one) for one in records) else records


def _can_be_withdrawn(book: Book, record: MessageRecord) -> bool:
    if record.live:
        return record.asks or record.source.kind is not Kind.CANCELLATION
    side = book.find(record.half)
    if side is None or (superseded := side.superseded) is None:
        return False
    return record.source in (*superseded.messages, *(one.source for one in superseded.parts))
