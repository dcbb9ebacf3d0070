"""Questions that one party must answer before either side instructs a trade, and their answers.

The node that holds an instruction puts the question on the ledger, because the party that must answer may
instruct elsewhere. Both parties read both notes, so one answer releases both sides. Only the question
about a late release concerns the instructions of one party alone. A request for SSIs is answered by the
other party's node, and not by a person (node.pipeline.settlement.dispatch.ssi_disclosure).
This module alone writes the table `clearance`.
"""

import datetime
import hashlib
import sqlite3
from collections.abc import Iterator
from dataclasses import replace
from functools import lru_cache
from typing import Annotated, Final, NamedTuple

from pydantic import Field, TypeAdapter

from canonical.base import Canonical
from canonical.encoding import canonical_bytes
from canonical.identifiers import Lei
from canonical.journal.entry import OrderTotal
from canonical.message import Role
from canonical.release.finding import CLOSED_DAY, CONFLICT, LATE_RELEASE
from canonical.result import Result, TradeStatus
from canonical.settlement.disclosed_ssis import DisclosedSsi
from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.next_step import Standing
from canonical.trade_ids import plain_id
from node.consortium.encryption.cipher import DaySecret
from node.core.store import outbox_table, outcome_table
from node.core.store.instruction_table import read_version
from node.core.store.shared_ids import find_stored_id
from node.core.store.store import fetch_all
from node.pipeline.publishing.outbox import queue_casework

SSI_REQUEST: Final = "ssis"  # the question by which a held instruction asks for the counterparty's details
FAILED_CHECK: Final = "failed_check"  # an answer without a question: its author's instruction is held
_Name = Annotated[str, Field(max_length=64)]
_Position = Annotated[int, Field(ge=0, lt=2**63)]


class Clearance(Canonical):
    """A question about a trade, or its answer. institution: its author. role: the party that must answer.

    question: the code of the finding that it ends. subject: the trade's revision, its settlement date, the
    digest of details, the cause of a late release, or the marks of conflicts.
    position: of the trade's last result; a later one ends the question, not the answer.
    earlier, earlier_position: the same of the trade that it may duplicate. upto: the answer sets the trade
    apart from all revisions agreed up to this position; beside marks, the revision that overrules them.
    kept: the firm's instruction for the earlier trade that its custodian has not cancelled; the question
    ends with it.
    ssis: only in a request for SSIs and its answers.
    total: only in the note of a working order's report.
    """

    institution: Lei
    broker: Lei
    investor: Lei
    role: Role
    question: _Name
    trade: _Name
    subject: _Name
    position: _Position
    settlement_date: datetime.date
    earlier: _Name | None = None
    earlier_position: _Position | None = None
    upto: _Position = 0
    kept: _Name | None = None
    is_answer: bool = False
    ssis: tuple[DisclosedSsi, ...] | None = None
    total: OrderTotal | None = None

    @property
    def addressee(self) -> str:
        """The LEI of the party that must answer."""
        return self.broker if self.role is Role.BROKER else self.investor

    @property
    def is_by_hand(self) -> bool:
        """Whether it answers that the firm has instructed the trade itself, which is then its own `earlier`.

        The ledger marks it only in this way, because release 0.7.0 cannot read a note with a further field.
        """
        return self.question == LATE_RELEASE and self.earlier == self.trade

    @property
    def topic(self) -> str:
        """A name that a question shares with its answers."""
        is_shared = self.kept or self.question == CLOSED_DAY  # each firm asks itself: one answer is enough
        asked = "either" if is_shared else self.role
        names = (self.broker, self.investor, asked, self.question, self.trade, self.subject)
        return hashlib.sha256("\n".join(names).encode()).hexdigest()[:32]

    @property
    def name(self) -> str:
        """The same for a question of either party's node, and for its answer."""
        own = self.role.value if self.question == CLOSED_DAY else self.kept
        if self.ssis is not None:  # each answer counts, as it has other funds or a later SSI
            own = b"".join(map(canonical_bytes, self.ssis)).decode()
        names = (self.topic, self.position, self.earlier, self.earlier_position, self.upto, own)
        return hashlib.sha256(repr(names).encode()).hexdigest()[:16]


CLEARANCE: Final = TypeAdapter(Clearance)


def start_request(
    connection: sqlite3.Connection,
    result: Result,
    held: SettlementInstruction,
    role: Role,
    question: str,
    subject: str,
) -> Clearance:
    """Build the question about a held instruction's trade."""
    return Clearance(
        institution=held.owner.lei or "",
        broker=result.broker,
        investor=result.investor,
        role=role,
        question=question,
        trade=plain_id(result.trade),
        subject=subject,
        position=outcome_table.last_position(connection, result.trade) or result.position,
        settlement_date=held.terms.settlement_date,
    )


def request_clearance(connection: sqlite3.Connection, note: Clearance) -> None:
    """Queue a note for the ledger, unless it is there or on its way."""
    if not outbox_table.has_body(connection, "word", canonical_bytes(note)):
        queue_note(connection, note)


def queue_note(connection: sqlite3.Connection, note: Clearance) -> None:
    """Queue a note unless the ledger has it. This does not search the outbox, which may be long."""
    query = "SELECT 1 FROM clearance WHERE topic = ? AND name = ? AND is_answer = ?"
    if not fetch_all(connection, query, note.topic, note.name, note.is_answer):
        queue_casework(
            connection, "word", canonical_bytes(note), note.institution, note.broker, note.investor
        )


def give_clearance(
    connection: sqlite3.Connection, lei: str, trade: str, name: str, *, is_by_hand: bool = False
) -> None:
    """Queue a firm's answer to the question with this name. is_by_hand: as in `Clearance`."""
    query = "SELECT note FROM clearance WHERE trade = ? AND name = ? AND addressee = ? AND NOT is_answer"
    for (text,) in fetch_all(connection, query, plain_id(trade), name, lei):
        answer = replace(CLEARANCE.validate_json(text), institution=lei, is_answer=True)
        request_clearance(connection, replace(answer, earlier=answer.trade) if is_by_hand else answer)


def find_cleared_position(connection: sqlite3.Connection, request: Clearance) -> int:
    """Return the highest `upto` among the answers to a question; -1 if it has none."""
    query = "SELECT COALESCE(MAX(upto), -1) FROM clearance WHERE topic = ? AND is_answer"
    return int(fetch_all(connection, query, request.topic)[0][0])


def list_answers(connection: sqlite3.Connection, trade: str, lei: str, question: str) -> list[Clearance]:
    """List a firm's answers to one kind of question about a trade, in the ledger's order."""
    query = "SELECT note FROM clearance WHERE trade = ? AND addressee = ? AND is_answer ORDER BY position"
    notes = (CLEARANCE.validate_json(text) for (text,) in fetch_all(connection, query, plain_id(trade), lei))
    return [one for one in notes if one.question == question]


def list_overrulings(connection: sqlite3.Connection, since: datetime.date) -> list[Clearance]:
    """List the answers that confirm agreed figures despite conflicts. since: the first day due."""
    query = """SELECT note FROM clearance
        WHERE due >= ? AND is_answer AND upto > 0 AND note ->> 'question' = ? ORDER BY +position"""
    rows = fetch_all(connection, query, since.isoformat(), CONFLICT)
    return [CLEARANCE.validate_json(text) for (text,) in rows]


class RecordedSsi(NamedTuple):
    """A disclosed SSI with its position on the ledger."""

    ssi: DisclosedSsi
    position: int


def list_ssi_requests(connection: sqlite3.Connection, lei: str, *, trade: str) -> list[Clearance]:
    """List the requests for a firm's SSIs for a trade, answered or not."""
    query = """SELECT note FROM clearance WHERE trade = ? AND addressee = ? AND NOT is_answer
        AND note ->> 'question' = ? ORDER BY +position"""
    rows = fetch_all(connection, query, plain_id(trade), lei, SSI_REQUEST)
    return [CLEARANCE.validate_json(text) for (text,) in rows]


def list_requested_trades(connection: sqlite3.Connection, lei: str, since: datetime.date) -> list[str]:
    """List the trades for which a firm's SSIs are requested. since: the first day on which one is due."""
    query = """SELECT trade, note ->> 'broker', note ->> 'investor' FROM clearance
        WHERE due >= ? AND addressee = ? AND NOT is_answer AND note ->> 'question' = ? ORDER BY +position"""
    rows = fetch_all(connection, query, since.isoformat(), lei, SSI_REQUEST)
    return [find_stored_id(connection, *row) for row in dict.fromkeys(rows)]


def list_failed_checks(connection: sqlite3.Connection, lei: str, since: datetime.date) -> list[str]:
    """List a firm's trades that have failed its counterparty's release check. since: the first day due."""
    query = """SELECT trade, note ->> 'broker', note ->> 'investor' FROM clearance
        WHERE due >= ?1 AND is_answer AND note ->> 'question' = ?3
        AND ?2 IN (note ->> 'broker', note ->> 'investor') ORDER BY +position"""
    rows = fetch_all(connection, query, since.isoformat(), lei, FAILED_CHECK)
    return [find_stored_id(connection, *row) for row in dict.fromkeys(rows)]


def read_disclosures(
    connection: sqlite3.Connection, trade: str, lei: str, fund: str = '"ssis"'
) -> dict[str, RecordedSsi]:
    """Return a firm's latest disclosure for each fund of a trade. fund: if given, others may be left out."""
    query = """SELECT position, note FROM clearance
        WHERE trade = ? AND addressee = ? AND is_answer AND instr(note, ?) ORDER BY position"""
    rows = fetch_all(connection, query, plain_id(trade), lei, fund)
    return {one.fund: RecordedSsi(one, position) for position, text in rows for one in _parse_ssis(text)}


@lru_cache(maxsize=8)  # a trade is instructed fund by fund
def _parse_ssis(text: str) -> tuple[DisclosedSsi, ...]:
    return CLEARANCE.validate_json(text).ssis or ()


def may_concern_ssis(raw: bytes) -> bool:
    """Return whether a decrypted note may request or disclose SSIs, without the cost of decoding it."""
    return b'"ssis"' in raw


def was_asked(connection: sqlite3.Connection, trade: str, lei: str, question: str) -> bool:
    """Return whether a firm was ever asked one kind of question about a trade."""
    query = "SELECT 1 FROM clearance WHERE trade = ? AND addressee = ? AND note ->> 'question' = ?"
    return bool(fetch_all(connection, query, plain_id(trade), lei, question))


def count_answers(connection: sqlite3.Connection, trade: str) -> int:
    """Count the answers about a trade."""
    query = "SELECT COUNT(*) FROM clearance WHERE trade = ? AND is_answer"
    return int(fetch_all(connection, query, plain_id(trade))[0][0])


def list_open_requests(
    connection: sqlite3.Connection, lei: str, *, trade: str = "", since: datetime.date = datetime.date.min
) -> Iterator[Clearance]:
    """Yield a firm's open questions, one for each topic. since: the first day on which one is due."""
    topics = set[str]()
    for one in _iter_unanswered(connection, lei, trade, since):
        seen = ((one.trade, one.position), (one.earlier, one.earlier_position))
        if one.kept is not None and read_version(connection, one.kept, "")[0][0] != Standing.KEPT:
            continue
        if one.topic not in topics and all(
            outcome_table.last_position(connection, find_trade(connection, one, name)) == position
            for name, position in seen
            if name is not None
        ):
            topics.add(one.topic)
            yield one


def list_cancelled_late_trades(connection: sqlite3.Connection, lei: str, *, trade: str = "") -> list[str]:
    """List the trades that were cancelled before a firm said whether it had instructed them by hand."""
    notes = _iter_unanswered(connection, lei, trade, datetime.date.max)  # the day on which those are due
    asked = {find_trade(connection, one, one.trade) for one in notes if one.question == LATE_RELEASE}
    cancelled = TradeStatus.CANCEL_AGREED
    return sorted(one for one in asked if outcome_table.last_status(connection, one) == cancelled)


def _iter_unanswered(
    connection: sqlite3.Connection, lei: str, trade: str, since: datetime.date
) -> Iterator[Clearance]:
    """Yield a firm's questions without an answer, including those that a later result has ended."""
    which = "trade = ?1" if trade else "?1 = ''"
    query = f"""SELECT note FROM clearance AS asked WHERE {which}
        AND due >= ?2 AND addressee = ?3 AND NOT is_answer
        AND note ->> 'question' <> '{SSI_REQUEST}' AND NOT EXISTS (
            SELECT 1 FROM clearance WHERE topic = asked.topic AND is_answer AND upto >= asked.upto)
        ORDER BY upto DESC, position"""  # noqa: S608 - constants
    for (text,) in fetch_all(connection, query, plain_id(trade), since.isoformat(), lei):
        yield CLEARANCE.validate_json(text)


def list_possible_duplicates(connection: sqlite3.Connection, trade: str, day: datetime.date) -> list[str]:
    """List the trades whose questions name this one as the earlier trade. day: its trade date."""
    query = "SELECT note FROM clearance WHERE due >= ? AND NOT is_answer AND note ->> 'earlier' = ?"
    rows = fetch_all(connection, query, day.isoformat(), plain_id(trade))
    notes = (CLEARANCE.validate_json(text) for (text,) in rows)
    return sorted({find_trade(connection, one, one.trade) for one in notes})


def find_trade(connection: sqlite3.Connection, note: Clearance, name: str) -> str:
    """Return this store's id of a trade that a note names."""
    return find_stored_id(connection, name, note.broker, note.investor)


def store_clearance(
    connection: sqlite3.Connection, position: int, secret: DaySecret, note: Clearance
) -> None:
    """Store a note from the ledger. A question is due on its settlement date, or else at once."""
    names = (note.topic, note.name, note.is_answer, note.upto, note.trade, note.addressee)
    row = (
        position,
        secret.key_id,
        *names,
        max(note.settlement_date, secret.day).isoformat(),
        canonical_bytes(note).decode(),
    )
    connection.execute("INSERT OR IGNORE INTO clearance VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)", row)


def delete_clearances(connection: sqlite3.Connection, key_id: bytes) -> None:
    """Delete the notes that were sealed with a destroyed day secret."""
    connection.execute("DELETE FROM clearance WHERE key_id = ?", (key_id,))
