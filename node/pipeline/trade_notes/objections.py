"""Put objections into the journal (canonical.journal.objections), alike at both parties' nodes.

The ledger has a message that the matching has rejected, so each node reads its objection there. A message
that intake rejects or only records stays with its sender's node, which publishes a note instead. The note
names the earlier message and the fund, and has only digests of the message's own content. It has the form of
an answer without a question.
"""

import datetime
import sqlite3
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from typing import Final, NamedTuple

from canonical.encoding import canonical_bytes
from canonical.journal.entry import Entry, name_security, read_entry, shorten_source
from canonical.journal.objections import is_needless, shorten_digest
from canonical.journal.stances import (
    ACCEPTANCES,
    CHANGES,
    NEGATIVE,
    RESPONSES,
    Stance,
    StanceKind,
    read_objections,
    read_responses,
)
from canonical.message import Message, Role, whole_reference
from canonical.problems import Rule
from canonical.result import AnyOutcome, Receipt, Rejection, Result, TradeStatus
from canonical.settlement.annotations import list_parts
from canonical.submission import Submission
from canonical.trade import Terms
from node.core.store import decrypted_table, journal_table, outbox_table
from node.core.store.journal_rows import build_objection_row, has_objections
from node.core.store.journal_table import name_deal, name_deal_of
from node.core.store.store import fetch_all
from node.pipeline.history.by_reference import find_pending_submissions
from node.pipeline.trade_notes.clearance import CLEARANCE, Clearance, queue_note

OBJECTION: Final = "objection"  # the question of a note
_OPPOSITES: Final = {
    StanceKind.ACCEPTS: StanceKind.REJECTS,
    StanceKind.ACCEPTS_BLOCK: StanceKind.REJECTS_BLOCK,
}
_AGREED: Final = (TradeStatus.MATCH_AGREED, TradeStatus.CHANGE_REQUESTED)


class StanceParties(NamedTuple):
    """The LEIs of two firms, and the role of the one that takes a stance."""

    broker: str
    investor: str
    role: Role

    @property
    def sides(self) -> tuple[str, str]:
        """The firm that takes the stance, and its counterparty."""
        return (self.broker, self.investor) if self.role is Role.BROKER else (self.investor, self.broker)


class PlacedStance(NamedTuple):
    """A stance as the journal has it, with the security and trade date of the message that it names."""

    between: StanceParties
    security: str
    trade_date: datetime.date
    stance: Stance

    @property
    def deal(self) -> str:
        """The key of its deal."""
        return name_deal_of(self.between.broker, self.between.investor, self.security, self.trade_date)


def list_stances(
    connection: sqlite3.Connection, submission: Submission, outcomes: Sequence[AnyOutcome]
) -> dict[str, list[Stance]]:
    """List, by deal, the stances that the journal needs of a matched submission."""
    first, found = outcomes[0] if outcomes else None, dict[str, list[Stance]]()
    placed: Iterable[PlacedStance] = ()
    if isinstance(first, Receipt):
        placed = _place_accepted(connection, submission, first, outcomes)
    elif isinstance(first, Rejection) and first.to is not None and not is_repetition(first):
        between = StanceParties(first.broker, first.investor, first.to)
        content = b"".join(map(canonical_bytes, submission.messages)).decode()
        stances = read_objections(submission.messages)
        own = submission.messages[0].reference
        placed = place_rejected(connection, between, stances, (own, content), submission)
    for one in placed:
        found.setdefault(one.deal, []).append(one.stance)
    return found


def is_repetition(rejection: Rejection) -> bool:
    """Return whether the matching has rejected a message only because it has accepted it before."""
    return all(one.rule is Rule.DUPLICATE and one.field == "reference" for one in rejection.problems)


def _place_accepted(
    connection: sqlite3.Connection, submission: Submission, receipt: Receipt, outcomes: Sequence[AnyOutcome]
) -> Iterator[PlacedStance]:
    """Place the responses that may begin or end an objection. Almost all affirmations do neither."""
    between = StanceParties(receipt.broker, receipt.investor, receipt.to)
    results = [one for one in outcomes if isinstance(one, Result)]
    # It answers a request, and so keeps the agreed figures.
    if any(one.change is not None and one.change.refused for one in results):
        return
    for stance in read_responses(submission.messages):
        if stance.kind in ACCEPTANCES and results:
            deals = {name_deal(one.broker, one.investor, one.terms) for one in results}
            if not any(has_objections(connection, deal) for deal in deals):
                continue
        is_open = bool(results) and all(one.status not in _AGREED for one in results)
        for one in place_stance(connection, between, stance):
            if (stance.kind in NEGATIVE and not is_open) or has_objections(connection, one.deal):
                yield one


def place_rejected(
    connection: sqlite3.Connection,
    between: StanceParties,
    stances: Iterable[Stance],
    message: tuple[str, str],
    valid: Submission | None,
    *,
    is_local: bool = False,
) -> list[PlacedStance]:
    """Place a rejected message's stances. message: its reference, and a text that its resends share.

    valid: the message, if it could be read. is_local: the firm's queued messages count too.
    """
    placed = [one for each in stances for one in place_stance(connection, between, each, is_local=is_local)]
    if not placed:
        return []
    reference, content = message
    is_used = any(_iter_named(connection, between.sides, reference, is_local=is_local))
    name = "" if is_used else shorten_digest(reference)
    found = list[PlacedStance]()
    for one in dict.fromkeys(placed):
        if valid is not None and one.stance.kind in CHANGES:
            if is_needless(journal_table.list_entries(connection, one.deal), read_entry(0, valid)):
                continue
        found.append(one._replace(stance=one.stance._replace(content=shorten_digest(content), name=name)))
    return found


def place_stance(
    connection: sqlite3.Connection, between: StanceParties, stance: Stance, *, is_local: bool = False
) -> list[PlacedStance]:
    """Find the deal, message and fund that a stance names; none if the firms have no such message."""
    is_own = stance.kind not in RESPONSES
    own, other = between.sides
    sides = (own, other) if is_own else (other, own)
    for name, number in dict.fromkeys(((stance.reference, None), whole_reference(stance.reference))):
        for messages in _iter_named(connection, sides, name, is_local=is_local and is_own):
            # A firm that cancels its affirmation no longer accepts the figures.
            withdrawn = [one for one in read_responses(messages) if one.kind in ACCEPTANCES]
            if withdrawn and stance.kind is StanceKind.CANCELS:
                negative = (one._replace(kind=_OPPOSITES[one.kind]) for one in withdrawn)
                return [one for each in negative for one in place_stance(connection, between, each)]
            if (named := _select(messages, stance, name, number)) is not None:
                terms, meant = named
                return [PlacedStance(between, name_security(terms), terms.trade_date, meant)]
    return []


def _iter_named(
    connection: sqlite3.Connection, sides: tuple[str, str], name: str, *, is_local: bool
) -> Iterator[Sequence[Message]]:
    """Yield the messages of a firm's accepted submissions with a reference, newest first."""
    for messages in find_pending_submissions(connection, name, sides[0]) if is_local else ():
        is_theirs = sides[1] in (messages[0].broker.lei, messages[0].investor.lei)
        if is_theirs and any(each.reference == name for one in messages for each in (one, *list_parts(one))):
            yield messages
    yield from (one.messages for one in decrypted_table.accepted_with(connection, name, *sides))


def _select(
    messages: Sequence[Message], stance: Stance, name: str, number: int | None
) -> tuple[Terms, Stance] | None:
    """Point a stance at the statement that has a reference, and at the one fund that is meant, if any."""
    for message in reversed(messages):
        terms: Terms | None = getattr(message, "terms", None)
        parts = list_parts(message)
        own = [one for one in parts if one.reference == name]
        if terms is None or (message.reference != name and not own):
            continue
        if number is not None:
            own = [*parts[number - 1 : number]]
        # A response names the whole message by its reference, even if its first fund has the same.
        elif message.reference == name and stance.kind in RESPONSES:
            own = []
        # A code that the message lacks may be mistyped, and is rejected content. It accepts nothing.
        meant = [one for one in parts if one.account.code == stance.fund] or own
        if stance.kind in ACCEPTANCES and stance.fund and not meant:
            return None
        codes = {one.account.code for one in meant}
        return terms, Stance(stance.kind, message.reference, codes.pop() if len(codes) == 1 else None)
    return None


def publish_stance(connection: sqlite3.Connection, source: str, placed: PlacedStance) -> None:
    """Queue the note of a message that does not reach the ledger, behind the firm's earlier messages."""
    between, security, trade_date, stance = placed
    note = Clearance(
        institution=between.sides[0],
        broker=between.broker,
        investor=between.investor,
        role=between.role,
        question=OBJECTION,
        trade=shorten_source(source),  # the trade may have no id yet
        subject=" ".join((stance.kind.value, security, stance.content, stance.name, stance.occasion)),
        position=0,
        settlement_date=trade_date,
        earlier=stance.reference,
        kept=stance.fund,
        is_answer=True,
    )
    queue_note(connection, note)


def may_be_objection(raw: bytes) -> bool:
    """Return whether a decrypted note may be an objection, without the cost of decoding it."""
    return outbox_table.OBJECTION_MARK in raw


def enter_note(connection: sqlite3.Connection, position: int, day: datetime.date, note: Clearance) -> None:
    """Add a note from the ledger to its deal's journal, if it is an order's total or a known objection."""
    if note.question != OBJECTION:
        return
    if note.total is not None and note.role is Role.BROKER:
        deal = name_deal_of(note.broker, note.investor, note.total.security, note.settlement_date)
        entry = Entry(position, note.role, note.subject, (), total=note.total)
    elif (placed := _read_note(note)) is not None:
        deal, entry = placed.deal, Entry(position, note.role, note.trade, (), stances=(placed.stance,))
    else:
        return
    if not journal_table.find_entries(connection, position):
        row = build_objection_row(connection, (note.broker, note.investor), deal, entry, day)
        journal_table.insert(connection, [row])


def list_order_totals(connection: sqlite3.Connection, broker: str, order: str) -> list[Clearance]:
    """List the notes with the totals of a broker's order, on the ledger or on their way."""
    query = "SELECT note FROM clearance WHERE trade = ? AND addressee = ?"
    texts = [text for (text,) in fetch_all(connection, query, order, broker)]
    texts += outbox_table.list_objections_with(connection, broker, order)
    return [one for one in map(CLEARANCE.validate_json, texts) if one.total is not None]


def list_noted(connection: sqlite3.Connection, source: str) -> list[PlacedStance]:
    """List what the ledger's notes say of a message."""
    query = "SELECT note FROM clearance WHERE trade = ? AND note ->> 'question' = ?"
    rows = fetch_all(connection, query, shorten_source(source), OBJECTION)
    return list(filter(None, (_read_note(CLEARANCE.validate_json(text)) for (text,) in rows)))


def delete_noted(connection: sqlite3.Connection, key_id: bytes) -> None:
    """Delete the entries of the notes that were sealed with a destroyed day secret."""
    query = "SELECT position FROM clearance WHERE key_id = ? AND note ->> 'question' = ?"
    journal_table.delete_at(connection, [one for (one,) in fetch_all(connection, query, key_id, OBJECTION)])


def _read_note(note: Clearance) -> PlacedStance | None:
    with suppress(ValueError):  # a later release may have further kinds
        kind, security, content, name, occasion = note.subject.split(" ")
        if note.is_answer and note.earlier and content:
            between = StanceParties(note.broker, note.investor, note.role)
            stance = Stance(StanceKind(kind), note.earlier, note.kept, content, name, occasion)
            return PlacedStance(between, security, note.settlement_date, stance)
    return None
