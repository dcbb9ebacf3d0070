"""Build the journal's rows for a matched submission: one for each deal that it concerns."""

import sqlite3
from collections.abc import Iterator, Mapping, Sequence
from datetime import date, timedelta
from typing import Final

from canonical.agreed.record import AgreedTrade
from canonical.journal.acceptance import Acceptance, read_acceptance
from canonical.journal.deal import replay_deal
from canonical.journal.entry import (
    CONSENTS,
    Entry,
    EventKind,
    Line,
    Revision,
    TradeEvent,
    name_security,
    read_entry,
    read_event,
    read_revision,
    shorten_source,
)
from canonical.journal.stances import NEGATIVE, Stance
from canonical.message import Kind, Role
from canonical.result import AnyOutcome, Receipt, Rejection, Result
from canonical.submission import Submission
from node.core.store import decrypted_table, journal_table, outcome_table
from node.core.store.agreed_encoding import decode_agreed
from node.core.store.bundle_names import NUMBER_MAX
from node.core.store.journal_table import DealSummary, JournalRow, name_deal

_SHOWN_FOR: Final = timedelta(days=7)  # after a message, even if its trade has settled
_WITH_FUNDS: Final = (Kind.ALLOCATION_INSTRUCTION, Kind.CONFIRMATION, Kind.INVESTOR_CALCULATION)
# The bits of `DealSummary.traits`. A conflict needs a change, or both of one firm's bits.
_CHANGED: Final = 1  # a message was cancelled or replaced, or a request was made
_STATES: Final = {Role.BROKER: 2, Role.INVESTOR: 4}  # the firm has stated a fund
_UNBACKED: Final = {Role.BROKER: 8, Role.INVESTOR: 16}  # a fund was agreed without its equal line
_OBJECTED: Final = 32  # a firm has objected, so responses count. It comes with the bit _CHANGED


def build_rows(
    connection: sqlite3.Connection,
    submission: Submission,
    outcomes: Sequence[AnyOutcome],
    records: Mapping[str, str | None],
    day: date,
    stances: Mapping[str, Sequence[Stance]] | None = None,
) -> list[JournalRow]:
    """Build a submission's rows. records: the column `outcome.agreed`, by result. day: its business day.

    stances: by deal, as node.pipeline.trade_notes.objections finds them.
    """
    if stances and isinstance(rejection := outcomes[0], Rejection) and rejection.to is not None:
        entry = Entry(rejection.position, rejection.to, shorten_source(submission.source), ())
        parties = rejection.broker, rejection.investor
        return [
            build_objection_row(connection, parties, deal, entry._replace(stances=tuple(own)), day)
            for deal, own in stances.items()
        ]
    results = [one for one in outcomes if isinstance(one, Result) and one.deadline is None]
    if not results and not any(isinstance(one, Receipt) for one in outcomes):
        return []
    first = outcomes[0]
    builder = _RowBuilder(connection, (first.broker, first.investor), read_entry(first.position, submission))
    for result in results:
        builder.add_result(result, records.get(result.id))
    builder.add_stances(stances or {})
    return list(builder.iter_rows(day))


def build_objection_row(
    connection: sqlite3.Connection, parties: tuple[str, str], deal: str, entry: Entry, day: date
) -> JournalRow:
    """Build the row of a rejected or recorded message. It also concerns the trades that are agreed later."""
    last = journal_table.read_summary(connection, deal)
    journal_table.require_files(connection, deal)
    due = max(last.due, (day + _SHOWN_FOR).isoformat())
    summary = DealSummary(
        entry.position, last.traits | _CHANGED | _OBJECTED, NUMBER_MAX, due, " ".join(parties)
    )
    return JournalRow(deal, summary, entry)


def has_objections(connection: sqlite3.Connection, deal: str) -> bool:
    """Return whether a firm has ever objected in a deal."""
    return bool(journal_table.read_summary(connection, deal).traits & _OBJECTED)


def fill_journal(connection: sqlite3.Connection) -> None:
    """Build the journal of the unarchived submissions that a release without one has stored."""
    for position in decrypted_table.list_live_positions(connection):
        outcomes = outcome_table.outcomes_at(connection, position)
        records = outcome_table.records_at(connection, position)
        for submission in decrypted_table.submissions_at(connection, position):
            # Without the message's day, a trade that has settled comes into no work queue.
            journal_table.insert(connection, build_rows(connection, submission, outcomes, records, date.min))


class _RowBuilder:
    """Collects the deals that one entry concerns, and what it adds to their summaries."""

    def __init__(self, connection: sqlite3.Connection, parties: tuple[str, str], entry: Entry) -> None:
        self._connection, self._parties, self._entry = connection, parties, entry
        self._events = {name_deal(*parties, one.subject): list[TradeEvent]() for one in entry.statements}
        self._copies = dict[tuple[str, int], Entry]()
        self._stances: Mapping[str, Sequence[Stance]] = {}
        self._traits, self._doubted = 0, -1
        if any(one.lines[0].fund for one in entry.statements):
            self._traits |= _STATES[entry.author]

        sides = parties if entry.author is Role.BROKER else parties[::-1]
        for ending in entry.endings:
            self._doubt(_CHANGED)
            for deal, ended in journal_table.find_cited(connection, ending.reference, *sides):
                self._events.setdefault(deal, [])
                # A changed report also concerns the trades that are agreed after it.
                if not all(one.lines[0].fund for one in ended.statements):
                    self._doubted = NUMBER_MAX

    def add_result(self, result: Result, stored: str | None) -> None:
        """Add a result, if its trade is or was agreed. stored: its column `agreed`."""
        earlier = outcome_table.list_agreed(self._connection, result.trade, result.position - 1)
        before, record = _decode(earlier[0][0]) if earlier else None, result.agreed or _decode(stored)
        if (last := record or before) is None:
            return
        deal = name_deal(*self._parties, last.terms)
        event = read_event(result, self._read_record(deal, record) if record is not None else None)
        if event.kind is EventKind.REQUESTED:
            self._doubt(_CHANGED)
        if before is not None and record is not None:
            # An amendment may rest on lines that a request had withdrawn.
            self._doubt(0)
            if (former := name_deal(*self._parties, before.terms)) != deal:
                self._events.setdefault(former, []).append(TradeEvent(result.trade, EventKind.ENDED))
                event = self._bring_allocations(event, before, former, deal)
        self._events.setdefault(deal, []).append(event)

    def add_stances(self, stances: Mapping[str, Sequence[Stance]]) -> None:
        """Add the stances of the entry's responses, by deal."""
        self._stances = stances
        for deal, own in stances.items():
            self._events.setdefault(deal, [])
            if any(one.kind in NEGATIVE for one in own):
                self._traits, self._doubted = self._traits | _CHANGED | _OBJECTED, NUMBER_MAX

    def _bring_allocations(
        self, event: TradeEvent, before: AgreedTrade, former: str, deal: str
    ) -> TradeEvent:
        """Keep the investor's lines with a trade that a bare affirmation has moved to another deal."""
        if (new := event.revision) is None:
            return event
        # A deliberate link may accept another trade date, but no link another security.
        is_automatic = any(one.acceptance is Acceptance.AUTOMATIC for one in new.funds)
        is_other = new.subject.security != name_security(before.terms)
        if not is_automatic and not (is_other and new.is_affirmed_by_system(since=before.position)):
            return event
        lines = replay_deal(journal_table.list_entries(self._connection, former)).lines[Role.INVESTOR]
        own = (one for one in lines if one.trade and one.trade.id == event.trade and one.ended_by is None)
        entries = {one.entry.source: one.entry._replace(events=()) for one in own}
        self._copy_foreign(deal, list(entries.values()))
        return event._replace(sources=(*event.sources, *entries))

    def iter_rows(self, day: date) -> Iterator[JournalRow]:
        """Yield the rows to store."""
        for (deal, position), entry in self._copies.items():
            yield JournalRow(deal, DealSummary(position), entry)
        for deal, events in self._events.items():
            last = journal_table.read_summary(self._connection, deal)
            traits = last.traits | self._traits
            is_watched = traits & _CHANGED or any(traits & _STATES[r] and traits & _UNBACKED[r] for r in Role)
            if is_watched:  # the submission waits, because its answers and instructions need the whole deal
                journal_table.require_files(self._connection, deal)
            days = (
                fund.line.settlement_date for one in events if one.revision for fund in one.revision.funds
            )
            summary = DealSummary(
                self._entry.position,
                traits,
                max(last.doubted, self._doubted),
                max(last.due, max([day + _SHOWN_FOR, *days]).isoformat()),
                " ".join(self._parties) if is_watched else "",
            )
            stances = tuple(self._stances.get(deal, ()))
            yield JournalRow(deal, summary, self._entry._replace(events=tuple(events), stances=stances))

    def _doubt(self, traits: int) -> None:
        self._traits |= traits
        self._doubted = max(self._doubted, self._entry.position)

    def _read_record(self, deal: str, record: AgreedTrade) -> Revision:
        """Read a new revision, and note each firm that has not stated all its funds as they are agreed."""
        affirmations, allocations = dict[str, None](), dict[str, None]()
        for part in record.parts:
            stating = [one for one in part.sources if one.kind in _WITH_FUNDS]
            for role in Role:
                if all(one.author is not role for one in stating):
                    self._doubt(_UNBACKED[role])
            affirmations |= dict.fromkeys(one.raw for one in part.sources if one.kind is Kind.AFFIRMATION)
            allocations |= dict.fromkeys(one.raw for one in stating if one.author is Role.INVESTOR)

        marks = {raw: (0, mark) for raw, mark in self._read_consents(record)}
        for raw in affirmations:
            for position, submission in self._load_investors(raw):
                own = next(one for one in submission.messages if one.kind is Kind.AFFIRMATION)
                marks[raw] = position, read_acceptance(own)
        revision = read_revision(record, marks)

        # The matching has compared the investor's lines, unless an affirmation has overruled them.
        if affirmations:
            entries = [read_entry(*one) for raw in allocations for one in self._load_investors(raw)]
            if not _is_stated(revision, entries):
                self._doubt(_UNBACKED[Role.INVESTOR])
                self._copy_foreign(deal, entries)
        return revision

    def _read_consents(self, record: AgreedTrade) -> Iterator[tuple[str, Acceptance]]:
        """Yield digest and mark of both firms' consents. An unmarked explicit one is a decision."""
        named = (one for part in record.parts for one in part.sources if one.kind in CONSENTS)
        for raw, kind, author in dict.fromkeys((one.raw, one.kind, one.author) for one in named):
            sender = self._parties[author is Role.INVESTOR]
            sent = decrypted_table.submissions_by(self._connection, raw, sender, accepted=True)
            messages = (one for _, each in sent for one in each.messages)
            for mark in (read_acceptance(one) for one in messages if one.kind is kind):
                if kind is Kind.BLOCK_RESPONSE or mark is Acceptance.AUTOMATIC:
                    yield raw, mark

    def _load_investors(self, raw: str) -> list[tuple[int, Submission]]:
        return decrypted_table.submissions_by(self._connection, raw, self._parties[1], accepted=True)

    def _copy_foreign(self, deal: str, entries: Sequence[Entry]) -> None:
        """Copy the allocations for another security or trade date into the deal that was affirmed instead."""
        for one in (each for each in entries if each.position < self._entry.position):
            if deal not in journal_table.find_entries(self._connection, one.position):
                self._copies[deal, one.position] = one
                self._traits |= _STATES[Role.INVESTOR]


def _decode(stored: str | None) -> AgreedTrade | None:
    return decode_agreed(stored) if stored and stored != outcome_table.NO_RECORD else None


def _is_stated(revision: Revision, entries: Sequence[Entry]) -> bool:
    """Return whether some entries have exactly a revision's funds, and no other net amounts."""
    statements = [one for entry in entries for one in entry.statements]
    if any(one.subject != revision.subject for one in statements):
        return False
    agreed = {_list_figures(one.line): one.line.net for one in revision.funds}
    stated = [(_list_figures(line), line.net) for one in statements for line in one.lines]
    return agreed.keys() == dict(stated).keys() and all(net in (None, agreed[key]) for key, net in stated)


def _list_figures(line: Line) -> tuple[object, ...]:
    return line.fund, line.quantity, line.price, line.settlement_date
