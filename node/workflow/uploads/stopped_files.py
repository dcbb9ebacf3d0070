"""Finds the trades of a link's files that an open question has stopped, and decides which of them go on.

Such a trade was rejected, so the firm may have dealt with it since. It goes on only if that gives what the
firm would have got had the answer been saved in time. Example: Monday's file corrects T1 to 11 under a new
code, and Tuesday's corrects it to 12 under a known one. Monday's row must not go on, or T1 would stand at 11.

A resent file stops nothing, and neither does a change to another row of the block. Without row keys, any
change to the trade counts. A later row with the same key that contradicts the stopped one counts even if it
changed nothing: a rejected cancellation, or a correction back to the figures in force. A new block goes on
whole or not at all.
"""

import hashlib
import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import StrEnum
from functools import partial
from typing import Final, NamedTuple

from adapters.clock import epoch_microseconds
from adapters.link import Arrival
from canonical.message import Message
from node.core.store import raw_table
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.clients.direct_replies import NO_REFERENCE
from node.pipeline.clients.table_client import ANSWERED_APART, TableClient
from node.pipeline.history.message_state import filter_cancelled, format_origin
from node.pipeline.history.references import resolve_sent
from node.pipeline.history.same_trade import may_be_among
from node.pipeline.history.trade_outline import TradeOutline
from node.pipeline.inbound.restated_deals import LaterDeals, read_table_deal
from node.pipeline.tables.answered_file import FileAnswers, attach_answers, split_answers
from node.pipeline.tables.base.questions import Question
from node.pipeline.tables.changes.keyed_rows import list_unnumbered_keys
from node.pipeline.tables.changes.sent_trades import SentTrades
from node.pipeline.tables.columns.column_guess import COUNTERPARTY
from node.pipeline.tables.columns.meanings import ALLOCATION_ID
from node.pipeline.tables.columns.unread import NEW
from node.pipeline.tables.link_file import LinkFile
from node.pipeline.tables.open_questions import list_open_questions
from node.pipeline.tables.rows.drafts import Draft
from node.pipeline.tables.standing_answers import QUESTION_CODES
from node.reporting.breaks.base.dismissals import filter_dismissed
from node.reporting.breaks.rejections.continued_rejections import build_continuation_prefix, find_correction
from node.reporting.breaks.rejections.rejections import build_rejection_key
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.trade_actions.approval import DAYS_BACK
from node.workflow.uploads.later_changes import LastVersion, LaterChanges, LaterRows, list_last_versions

RECENT_BYTES_MAX: Final = 2_000_000
"""A file goes on only while it and the link's later files have no more bytes: all of them are read again."""
_FOLLOWS_QUESTION: Final = ("upload_change_rejected", "upload_block_rejected")  # stopped by another row
_REJECTIONS: Final = """
    SELECT raw, refused.id, refused.reference, codes, echo
    FROM refused CROSS JOIN submission USING (source, client)
    WHERE at >= ? AND +refused.client = ? AND fate = 'answered'
"""


class Continuation(StrEnum):
    """What becomes of a stopped trade under some answers."""

    GOES_ON = "goes_on"
    OPEN = "open"  # it has a further question
    OUTDATED = "outdated"  # a later file, a user or another link has changed or stated it since


class StoppedTrade(NamedTuple):
    """A trade that was rejected for an open question, as it is read now.

    is_left_out: these keyed rows are outdated, and the others of their block go on without them.
    """

    draft: Draft
    continuation: Continuation
    is_left_out: bool = False


@dataclass(slots=True)
class RecentFile:
    """A file as a link has received it. received: in microseconds since 1970.

    rejected: references; NO_REFERENCE stands for all but those that were answered `apart`.
    stopped: those rejected for a question.
    ended: those that have gone on, or that the firm has dismissed, cancelled or corrected.
    """

    raw: int
    origin: str
    received: int
    content: bytes
    rejected: set[str] = field(default_factory=set[str])
    stopped: set[str] = field(default_factory=set[str])
    apart: set[str] = field(default_factory=set[str])
    ended: set[str] = field(default_factory=set[str])

    @property
    def name(self) -> str:
        """The file's name; empty on a link without names."""
        return name if (name := format_origin(self.origin)) != self.origin else ""

    def is_stopped(self, references: set[str]) -> bool:
        """Tell whether a trade still waits for an answer."""
        names = {*references, NO_REFERENCE} if self.apart.isdisjoint(references) else references
        return not self.stopped.isdisjoint(names) and self.ended.isdisjoint(names)

    def name_continuation(self, proposal: str) -> str:
        """Return the origin under which an approval stores the file again. An origin is stored only once."""
        digest = hashlib.sha256(f"{proposal} {self.origin}".encode()).hexdigest()
        return build_continuation_prefix(self.origin) + digest


class StoppedFile(NamedTuple):
    """A file with stopped trades, read with some answers. questions: those that remain, by name."""

    source: RecentFile
    reading: LinkFile
    trades: list[StoppedTrade]
    questions: dict[str, Question]


class _Rejection(NamedTuple):
    """A row of _REJECTIONS. raw: the number of its file's arrival. codes, echo: as JSON."""

    raw: int
    id: str
    reference: str
    codes: str
    echo: str

    @property
    def key(self) -> str:
        """The key under which the firm dismisses the rejection."""
        return build_rejection_key(self.id)


class StoppedFiles:
    """A client's recent files, from the first that a question has stopped, in one snapshot of the store."""

    def __init__(self, view: StoreReader, client: TableClient) -> None:
        self._view, self._client = view, client
        self._originals = dict[int, int]()  # the first arrival of each file that has gone on
        self._files = self._load()
        since = min((one.received for one in self._files), default=0)
        self._deals = LaterDeals(view.connection, client.institution.lei, since)

    def read(self, answers: Mapping[str, str]) -> list[StoppedFile]:
        """Read the files with these answers, and return those with a stopped trade or a question in order.

        A later row that goes on too outdates nothing, because both are processed in their original order.
        """
        found, later, attempts = list[StoppedFile](), LaterRows(), list[LastVersion]()
        for source in reversed(self._files):
            raw = attach_answers(FileAnswers(answers=dict(answers)), source.content)
            file = self._client.open_file(raw, self._view.network_state)
            if not isinstance(file, LinkFile):
                continue
            trades = list(self._judge(source, file, later, attempts))
            going = _list_going(trades)
            for parts in _list_groups(file):
                if parts[0].reference not in going:
                    later.add(list_last_versions(file, parts))
                else:
                    attempts += list_last_versions(file, parts)
            questions = list_open_questions(file) if source.stopped - source.ended else {}
            if trades or questions:
                found.append(StoppedFile(source, file, trades, questions))
        return found[::-1]

    def build_arrivals(self, proposal: str, answers: Mapping[str, str]) -> Iterator[Arrival]:
        """Yield the files that go on with an approved proposal. answers: all that are in force."""
        for file in self.read(answers):
            source, references = file.source, tuple(sorted(_list_going(file.trades)))
            if references:
                others = {name for one in file.reading.drafts for name in one.names}.difference(references)
                others -= source.apart - source.rejected
                rejected = others if NO_REFERENCE in source.rejected else others & source.rejected
                head = FileAnswers(
                    answers=dict(answers),
                    original=source.origin,
                    references=references,
                    rejected=tuple(sorted(rejected)),
                    outdated=tuple(
                        row.line for one in file.trades if one.is_left_out for row in one.draft.rows
                    ),
                )
                origin = source.name_continuation(proposal)
                yield Arrival(self._client.name, origin, attach_answers(head, source.content))

    def _judge(
        self, source: RecentFile, file: LinkFile, later: LaterRows, attempts: Sequence[LastVersion]
    ) -> Iterator[StoppedTrade]:
        """Judge each stopped trade. Keyed rows that change one block go on together, except outdated ones."""
        open_lines = {line for line, questions in file.form.unanswered.items() if questions}
        file_waits = _has_file_question(file, open_lines)
        for parts in _list_groups(file):
            if not source.is_stopped({name for draft in parts for name in draft.names}):
                continue
            stated, party = list_last_versions(file, parts), parts[0].terms.get(COUNTERPARTY, "")
            sent = SentTrades(
                self._view.connection, self._client.institution, party, lambda _: (), is_upload=False
            )
            outdated = LaterChanges(sent, stated, partial(self._is_later, source)).find_outdated(later)
            if len(outdated) == len(stated):
                # All of the trade has changed since, so no further answer could let it go on.
                yield from _mark_all(parts, Continuation.OUTDATED)
            elif file_waits or _has_trade_question(file, parts, open_lines):
                # The trade would be rejected again.
                yield from _mark_all(parts, Continuation.OPEN)
            elif self._is_restated(source, stated, attempts):
                # The firm may have sent it under another reference, and would then have it twice.
                yield from _mark_all(parts, Continuation.OUTDATED)
            else:
                for draft in parts:
                    yield from _split_outdated(draft, outdated)

    def _is_restated(
        self, source: RecentFile, stated: Sequence[LastVersion], attempts: Sequence[LastVersion]
    ) -> bool:
        """Tell whether a new trade has come again under another reference. attempts: go on after it."""
        # A correction or cancellation acts on the trade that it names, and adds none.
        if any(one.action != NEW for one in stated):
            return False
        names = {name for one in stated for name in one.list_names()}
        others = {
            _read_deal(one) for one in attempts if one.action == NEW and names.isdisjoint(one.list_names())
        }
        deals = {_read_deal(one) for one in stated if one.figures.isin}
        return any(may_be_among(one, (*self._deals.list_after(source.raw, one), *others)) for one in deals)

    def _is_later(self, source: RecentFile, message: Message) -> bool:
        """Tell whether one of the firm's messages first arrived after a file."""
        connection, lei = self._view.connection, self._client.institution.lei
        digests = resolve_sent(connection, lei, message.reference).find_sources(message)
        arrivals = (raw for one in digests for raw in raw_table.list_arrivals_of(connection, one))
        return min((self._originals.get(raw, raw) for raw in arrivals), default=0) > source.raw

    def _load(self) -> list[RecentFile]:
        """Load the link's files in order, from the first in which a trade still waits for an answer."""
        since = epoch_microseconds() - DAYS_BACK * 86_400 * 1_000_000
        rows = fetch_all(self._view.connection, declare(_REJECTIONS, "submission"), since, self._client.name)
        rejections = list(map(_Rejection._make, rows))
        asking = {rejection.raw for rejection in rejections if _has_code(rejection.codes, *QUESTION_CODES)}
        files = self._load_from(min(asking)) if asking else {}

        # Only a file with a question can go on. The others are read for what they have changed since.
        may_go_on = asking & files.keys()
        self._record_rejections(files, [rejection for rejection in rejections if rejection.raw in may_go_on])
        first = min((raw for raw, file in files.items() if file.stopped - file.ended), default=None)
        if first is None:
            return []
        return [files[raw] for raw in sorted(files) if raw >= first]

    def _record_rejections(self, files: Mapping[int, RecentFile], rejections: Sequence[_Rejection]) -> None:
        """Note in each file which trades were rejected, which for a question, and which have ended."""
        connection, lei = self._view.connection, self._client.institution.lei
        cancelled = filter_cancelled(connection, (rejection.id for rejection in rejections))
        dismissed = filter_dismissed(connection, lei, (rejection.key for rejection in rejections))
        # A dismissal holds for the same reference in all of these files. NO_REFERENCE names no trade.
        dismissed_references = {rejection.reference for rejection in rejections if rejection.key in dismissed}
        dismissed_references.discard(NO_REFERENCE)

        for rejection in rejections:
            file, echo = files[rejection.raw], json.loads(rejection.echo)
            names = {rejection.reference, *list_unnumbered_keys(echo)}
            file.rejected |= names
            file.apart.update(json.loads(echo.get(ANSWERED_APART, "[]")))
            if _has_code(rejection.codes, *QUESTION_CODES, *_FOLLOWS_QUESTION):
                file.stopped |= names
            # The firm has dealt with the trade, so no answer may send it.
            is_dismissed = rejection.key in dismissed or rejection.reference in dismissed_references
            if rejection.id in cancelled or is_dismissed or find_correction(connection, rejection.id):
                file.ended |= names

    def _load_from(self, first: int) -> dict[int, RecentFile]:
        """Load the arrivals from a number on, without resent copies.

        A restore may know of an arrival and lack its bytes. Any trade may be in it, so the list ends there.
        """
        files, continued, size = dict[bytes, RecentFile](), dict[int, FileAnswers](), 0
        for raw, origin, received, stored in raw_table.iter_latest(
            self._view.connection, self._client.name, first
        ):
            head, content = split_answers(stored)
            size += 0 if head.original else len(content)
            if not stored or size > RECENT_BYTES_MAX:
                break
            if head.original:
                continued[raw] = head
            else:
                files[stored] = RecentFile(raw, origin, received, content)
        for file in files.values():
            file.ended.update(
                name for one in continued.values() if one.original == file.origin for name in one.references
            )
        numbers = {one.origin: one.raw for one in files.values()}
        self._originals = {raw: numbers.get(one.original, 0) for raw, one in continued.items()}
        return {one.raw: one for one in files.values()}


def _read_deal(stated: LastVersion) -> TradeOutline:
    return read_table_deal(stated.draft.terms.get(COUNTERPARTY, ""), stated.figures)


def _has_code(codes: str, *wanted: str) -> bool:
    return any(one.get("code") in wanted for one in json.loads(codes))


def _list_going(trades: list[StoppedTrade]) -> set[str]:
    """Return the references of which every version in a file goes on."""
    stopped = (
        one.draft.names
        for one in trades
        if one.continuation is not Continuation.GOES_ON and not one.is_left_out
    )
    return {name for one in trades for name in one.draft.names}.difference(*stopped)


def _has_file_question(file: LinkFile, open_lines: set[int | None]) -> bool:
    """Tell whether an open question is about the whole file, or about a row that stops all others."""
    if None in open_lines:
        return True
    return any(file.stops_file(draft) and _has_line(draft, open_lines) for draft in file.drafts)


def _has_trade_question(file: LinkFile, parts: Sequence[Draft], open_lines: set[int | None]) -> bool:
    """Tell whether an open question is about a trade's own rows, or about another row that stops it."""
    if any(_has_line(draft, open_lines) for draft in parts):
        return True
    return file.find_stopping_line(parts[0]) in open_lines


def _mark_all(parts: Sequence[Draft], continuation: Continuation) -> Iterator[StoppedTrade]:
    return (StoppedTrade(draft, continuation) for draft in parts)


def _has_line(draft: Draft, lines: set[int | None]) -> bool:
    return any(row.line in lines for row in (*draft.sources, *draft.removed))


def _list_groups(file: LinkFile) -> list[Sequence[Draft]]:
    return list({one.group or one.line: file.list_parts(one) for one in file.drafts}.values())


def _split_outdated(draft: Draft, keys: set[str]) -> Iterator[StoppedTrade]:
    """Yield a draft's rows that go on, and then those with outdated keys."""
    for continuation, is_left_out in ((Continuation.GOES_ON, False), (Continuation.OUTDATED, True)):
        if rows := [row for row in draft.rows if (row.values.get(ALLOCATION_ID) in keys) == is_left_out]:
            shares = [
                one for one in draft.shares if (one[0].values.get(ALLOCATION_ID) in keys) == is_left_out
            ]
            yield StoppedTrade(replace(draft, rows=rows, shares=shares), continuation, is_left_out)
