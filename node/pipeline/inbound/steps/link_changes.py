"""Acts on the verdict about a trade from a link's table. Where the page asks, a link rejects.

A link has nobody to ask, and a wrong guess cancels or doubles a trade. For example, a CANCEL row without a
key may mean either of two equal fills, so it changes neither.

A new row is rejected if it may rebook a rejected cancellation, correction or reversal in its own file. That
is so if it cites the change, has its order number, has the same security, side and day, or has the same
quantity, price and funds. A change without figures has those of the trade that it names. A row that resembles
more than 100 of its file's changes is rejected even if all were accepted.

After a rejected attempt to cancel part of a trade, a new row is also rejected if it has that trade's
security, and either its side and day, or the quantity and price of one of its funds. The firm must first
correct or cancel that trade.
"""

import json
import sqlite3
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from hashlib import sha256
from itertools import product
from typing import Final

from adapters.messages import CodedText
from canonical.answer import AnswerStatus
from canonical.message import Cancellation, Message, Role
from canonical.problems import Problem
from canonical.result import Source
from canonical.submission import Submission
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import DirectReply, build_status_answer
from node.pipeline.clients.fingerprints import CONTENT
from node.pipeline.clients.message_parser import ParsedSubmission
from node.pipeline.history.message_state import (
    MessageState,
    find_senders,
    find_state,
    read_local_echoes,
)
from node.pipeline.history.pending_submissions import find_pending_cancellations, find_similar_unnumbered
from node.pipeline.history.received_messages import MessageIdentity, find_accepted, find_queued
from node.pipeline.history.references import ResolvedReference, State, resolve, resolve_sent
from node.pipeline.history.waiting_messages import MessageOutline, SupersededMessage
from node.pipeline.inbound.steps.seen_versions import SeenVersions
from node.pipeline.tables.base.findings import Finding
from node.pipeline.tables.base.summary import summarise
from node.pipeline.tables.changes.earlier_trades import (
    Verdict,
    build_cancellation,
    build_version,
    judge_rows,
)
from node.pipeline.tables.changes.identity import IDENTITY, SIBLINGS_MAX, FileChange, RowIdentity
from node.pipeline.tables.changes.row_versions import describe_lower
from node.pipeline.tables.changes.sent_trades import SentTrades
from node.pipeline.tables.changes.verdicts import Fit, Mark, Relation, decide
from node.pipeline.tables.columns.unread import CANCEL, NEW
from node.pipeline.tables.link_file import build_finding_problem

_UNSUBMITTED: Final = (State.REJECTED, State.CANCELLED, State.REPLACED)
_BOOKINGS: Final = (Relation.NEW, Relation.RESEMBLES, Relation.REBOOKS, Relation.REVIVES)
_CHANGES: Final = (Relation.CORRECTS, Relation.CANCELS)
_NO_EFFECT: Final = (Relation.UNCHANGED, Relation.CANCELLED, Relation.WITHDRAWN)


def is_unnumbered(echo: Mapping[str, str]) -> bool:
    """Tell whether a message is a table's trade without a number, whose resend may be a further trade."""
    return IDENTITY in echo and not json.loads(echo[IDENTITY]).get("is_numbered", True)


def address_cancellation(
    connection: sqlite3.Connection, ready: ParsedSubmission
) -> ParsedSubmission | Problem:
    """Send a record that cancels by number alone to the one counterparty that has got this number."""
    first = ready.submission.messages[0]
    if not isinstance(first, Cancellation) or IDENTITY not in ready.echo:
        return ready
    rows = RowIdentity.model_validate_json(ready.echo[IDENTITY])
    if not rows.is_unaddressed:
        return ready
    sent = resolve_sent(connection, ready.submission.sender, first.cancels).iter_submissions()
    parties = {(one.broker.lei, one.investor.lei): one for one, *_ in sent}
    if len(parties) != 1:
        return build_finding_problem(
            Finding("cancel_unaddressed", rows.line, values={"stated": first.cancels})
        )
    [like] = parties.values()
    addressed = first.model_copy(update={"broker": like.broker, "investor": like.investor})
    return ready.saying(replace(ready.submission, messages=(addressed,)))


def apply_table_rows(
    connection: sqlite3.Connection,
    client: Client,
    ready: ParsedSubmission,
    submission: Submission,
    record: Callable[[SupersededMessage], None],
) -> Submission | Problem | DirectReply:
    """Return the one submission that makes a trade stand as its rows state it, or else the answer to them."""
    if IDENTITY not in ready.echo:
        return submission
    rows = RowIdentity.model_validate_json(ready.echo[IDENTITY])
    found = _LinkTrade(connection, client, ready, submission, rows).apply(record)
    if isinstance(found, Finding):
        return build_finding_problem(replace(found, line=rows.line), str(found.values.get("heading", "row")))
    return found


def open_sent_trades(connection: sqlite3.Connection, client: Client, like: Message) -> SentTrades:
    """Return the trades of a client's firm with the counterparty of a message."""
    own = client.institution
    return SentTrades(
        connection,
        own,
        (like.investor if own.role is Role.BROKER else like.broker).lei or "",
        lambda one: find_similar_unnumbered(connection, own.lei, one.isin, one.price, one.order),
        is_upload=False,
    )


def build_receipt(
    client: Client, ready: ParsedSubmission, rows: RowIdentity, status: AnswerStatus, code: str
) -> DirectReply:
    """Answer rows that are in order, and need nothing on the ledger."""
    first = ready.submission.messages[0]
    to = Source(author=client.institution.role, kind=first.kind, reference=first.reference, raw=ready.source)
    answer = build_status_answer(to, status, CodedText(code), rows.figures.trade_date)
    return DirectReply(ready.name, ready.echo, answer, MessageState.RECORDED)


class _LinkTrade:
    """The last version of a trade in a link's file."""

    def __init__(
        self,
        connection: sqlite3.Connection,
        client: Client,
        ready: ParsedSubmission,
        submission: Submission,
        rows: RowIdentity,
    ) -> None:
        self._connection, self._client, self._ready, self._submission = connection, client, ready, submission
        self._rows, self._first = rows, submission.messages[0]
        first = self._first
        # A waiting message that these rows have ended has passed on its own target.
        target = first.cancels if isinstance(first, Cancellation) else first.replaces
        rows.targets = tuple(dict.fromkeys((*rows.targets, target or first.reference)))
        if rows.is_numbered and not rows.is_change:  # a rejected correction may come back unmarked
            rows.targets = tuple(
                one.reference for one in self._resolve(first.reference).iter_corrected(first)
            )
        self._sent = open_sent_trades(connection, client, first)

    def apply(self, record: Callable[[SupersededMessage], None]) -> Submission | Finding | DirectReply:
        rows, submission, name = self._rows, self._submission, self._first.reference
        if rows.is_superseded:
            return self._answer(AnswerStatus.RECEIVED, "upload_superseded")
        # Earlier field rules named these very rows by their source. They may have ended since.
        if not (rows.is_numbered or rows.is_change) and self._resolve(self._ready.source).submitted:
            return Finding("maybe_repeated_file")
        seen = SeenVersions(self._connection, self._client, self._sent.counterparty)
        keys = self._list_version_keys()
        highest = seen.find_highest(keys)
        rows.is_newest = highest is not None and (rows.version or 0) > highest
        verdict = judge_rows(self._sent, rows, name, summarise(submission.messages, self._sent.own.role))
        if rows.version is not None and rows.version < (highest or 0) and verdict.relation not in _NO_EFFECT:
            return describe_lower(rows.line, rows.version, highest or 0)
        # A change would end the hold of the rejected version, whereas a booking gets that hold.
        if (
            verdict.relation in _CHANGES
            and rows.version is not None
            and rows.version < (rejected := seen.find_rejected(keys))
        ):
            return Finding("below_rejected_version", values={"stated": rows.version, "highest": rejected})
        if (verdict.mark, verdict.fit) == (Mark.CANCEL, Fit.OTHER_COUNTERPARTY) and self._was_withdrawn():
            verdict = Verdict(Mark.CANCEL, Fit.WITHDRAWN)  # it repeats a row from before the other booking
        for note in self._iter_unapplied(verdict) if rows.action == CANCEL else ():
            record(note)
        found = self._act(verdict)
        # A cancellation counts even if it has overtaken its trade, so that the trade is not booked after it.
        is_early = (verdict.mark, verdict.fit) == (Mark.CANCEL, Fit.UNSENT)
        for key in keys if is_early or not isinstance(found, Finding) else ():
            seen.note(key, rows.version or 0, rows.figures.trade_date, record)
        return found

    def _list_version_keys(self) -> list[str]:
        """List the numbers under which the rows' version counts: their own, and those that they cite."""
        rows = self._rows
        if rows.version is None:
            return []
        names = (self._first.reference, *rows.targets) if rows.is_numbered else rows.figures.allocation_ids
        return sorted(set(names))

    def _act(self, verdict: Verdict) -> Submission | Finding | DirectReply:
        rows, submission, free = (
            self._rows,
            self._submission,
            self._sent.find_versions(self._first.reference).free,
        )
        is_identified = rows.is_numbered or rows.figures.allocation_ids
        match verdict.relation:
            case Relation.CORRECTS:
                return replace(
                    submission, messages=build_version(submission.messages, free, verdict.trades[0])
                )
            case Relation.CANCELS if rows.is_numbered or not rows.history or not self._was_withdrawn():
                return replace(
                    submission, messages=(build_cancellation(self._sent, free, verdict.trades[0]),)
                )
            case Relation.CANCELS:
                return self._reject(Verdict(Mark.CANCEL, Fit.OUTDATED))
            case Relation.UNKNOWN | Relation.WITHDRAWN if self._changes_unsubmitted():
                return self._check_changes() or submission  # the decision table takes over
            case Relation.WITHDRAWN:
                return self._answer(AnswerStatus.CANCELLED, "upload_withdrawn")
            case Relation.CANCELLED:
                return self._answer(AnswerStatus.RECEIVED, "upload_cancelled_before")
            case Relation.UNCHANGED if (
                rows.is_change
                or rows.holds_state
                or (is_identified and not self._may_be_further_fill(verdict))
                or self._is_corrected_file()
            ):
                return self._answer(AnswerStatus.RECEIVED, "upload_unchanged")
            case relation if relation in _BOOKINGS:
                new = replace(submission, messages=build_version(submission.messages, free, None))
                return self._check_changes() or self._check_position() or self._check_revival(verdict) or new
            case _:
                return self._reject(verdict)

    def _reject(self, verdict: Verdict) -> Finding:
        if verdict.error:
            return verdict.error
        # Unchanged figures without a key, or with another execution ID, may be a further fill.
        code, name = decide(verdict.mark, verdict.fit).rejection or "number_used", self._first.reference
        if code == "number_used" and not self._rows.is_numbered:
            code = "maybe_repeated"
        if verdict.relation in (Relation.ALLOCATED, Relation.OVERLAPS):
            name = verdict.trades[0].reference
        return Finding(code, values={"stated": name})

    def _may_be_further_fill(self, verdict: Verdict) -> bool:
        """Tell whether unchanged rows differ from those in force in a cell such as an execution's ID."""
        sent = verdict.trades[0].messages[0]
        sources = resolve_sent(self._connection, self._submission.sender, sent.reference).find_sources(sent)
        echoes = (echo for one in sources for _, echo in find_senders(self._connection, one).values())
        earlier = (RowIdentity.model_validate_json(json.loads(one).get(IDENTITY, "{}")) for one in echoes)
        marks = self._rows.fill_marks
        return bool(marks) and all(one.fill_marks != marks for one in earlier)

    def _is_corrected_file(self) -> bool:
        """Tell whether the rows were accepted from the same line of this file, when it had a bad row."""
        source, lei = self._ready.source, self._client.institution.lei
        sent = MessageIdentity(self._first.reference, lei, source, self._ready.echo.get(CONTENT, source))
        found = find_accepted(self._connection, sent) or find_queued(self._connection, sent)
        old = RowIdentity.model_validate_json(found.echo.get(IDENTITY, "{}") if found else "{}")
        is_same_file = not set(old.file_marks).isdisjoint(self._rows.file_marks)
        return old.is_beside_stopped and old.line == self._rows.line and is_same_file

    def _changes_unsubmitted(self) -> bool:
        """Tell whether the rows cite a trade that was rejected, or that ended while it waited."""
        chain = list(self._resolve(self._rows.targets[-1]).iter_corrected())
        if not self._rows.is_numbered or any(one.submitted for one in chain):
            return False
        echoes = read_local_echoes(self._connection, self._client.name, chain[-1].reference, IDENTITY)
        starts = {RowIdentity.model_validate_json(one).start for one in echoes.values()}
        return (not starts or NEW in starts) and any(map(chain[0].is_in, _UNSUBMITTED))

    def _check_changes(self) -> Finding | None:
        """Reject a new trade that would stand beside one that it was to replace."""
        if len(self._rows.changes) > SIBLINGS_MAX:
            return Finding("too_many_changes", values={"limit": SIBLINGS_MAX})
        for change in self._rows.changes:
            if not change.start:
                if self._resolve(change.target).submitted:
                    return Finding("change_rejected", values={"line": str(change.line)})
            elif self._has_failed(change):
                if (cited := self._resolve(change.target)).submitted or not cited.is_in(State.CANCELLED):
                    return Finding("change_rejected", values={"line": str(change.line)})
        for change in self._rows.short_changes:
            if self._has_failed(change) and self._may_rebook(change.target):
                return Finding("change_rejected", values={"line": str(change.line)})
        return None

    def _has_failed(self, change: FileChange) -> bool:
        state = find_state(self._connection, change.source, self._client.name)
        return state in (MessageState.UNKNOWN, MessageState.ANSWERED)

    def _may_rebook(self, number: str) -> bool:
        """Tell whether the rows resemble a trade in force under a number, with any counterparty."""
        own = set(self._rows.figures.list_rebooking_keys())
        sent = resolve_sent(self._connection, self._submission.sender, number).iter_submissions()
        trades = (
            open_sent_trades(self._connection, self._client, one).find_current(number) for one, *_ in sent
        )
        return any(one and not own.isdisjoint(one.figures.list_rebooking_keys()) for one in trades)

    def _check_revival(self, verdict: Verdict) -> Finding | None:
        """Reject a cancelled trade's figures, unless they rebook a trade that the file has just cancelled."""
        rows = self._rows
        if verdict.relation is not Relation.REVIVES and (rows.is_rebooked or not self._was_withdrawn()):
            return None
        if not rows.is_numbered and any(map(self._is_fresh_cancellation, rows.changes)):
            return None
        return self._reject(Verdict(Mark.NEW, Fit.ENDED))

    def _check_position(self) -> Finding | None:
        """Reject a new trade beside one that stands although the client has tried to cancel funds of it."""
        rows = self._rows
        for note in (one for name in self._name_position() for one in self._resolve(name).records):
            current = self._sent.find_current(note.outline.target)
            if current and current.reference == note.outline.target:
                is_apart = current.figures.funds.keys().isdisjoint(rows.figures.funds)
                if not (is_apart and any(map(self._is_fresh_cancellation, rows.changes))):
                    return Finding("cancellation_open", values={"stated": note.by})
        return None

    def _name_position(self) -> list[str]:
        """Name the rows' position, and each fund's share: a rebooking may correct side or trade date."""
        own = self._rows.figures
        shares = (self._digest(own.isin, own.price, code, one.quantity) for code, one in own.funds.items())
        return [self._digest(own.position), *shares]

    def _was_withdrawn(self) -> bool:
        """Tell whether a cancellation of these figures has arrived that never reached the ledger."""
        name = self._digest(self._first.reference, self._rows.expected[-1].model_dump_json())
        return bool(self._resolve(name).records)

    def _iter_unapplied(self, verdict: Verdict) -> Iterator[SupersededMessage]:
        """Yield the records of a cancellation that does not reach the ledger, for the rows of later files.

        They are named by digests, so that the trade's number stays free for a rebooking.
        """
        rows, own, found = self._rows, self._rows.figures, list[tuple[str, str]]()
        if verdict.relation in (Relation.WITHDRAWN, Relation.UNKNOWN):
            versions = product((rows.targets[0], rows.targets[-1]), rows.expected)
            found += (
                (self._digest(name, one.model_dump_json()), "") for name, one in versions if one.quantity
            )
        for trade in verdict.trades if verdict.relation is Relation.INVALID else ():
            is_part = own.is_part_of([trade.figures]) and len(own.funds) < len(trade.figures.funds)
            if is_part or (len(verdict.trades) > 1 and trade.figures.is_part_of([own])):
                found += ((name, trade.reference) for name in self._name_position())
        for name, target in found:
            if all(one.outline.target != target for one in self._resolve(name).records):
                outline = MessageOutline(
                    reference=name, kinds=(self._first.kind,), trade_date=own.trade_date, target=target
                )
                yield SupersededMessage(
                    source=self._digest(name, target),
                    outline=outline,
                    by=self._first.reference,
                    is_cancelled=True,
                )

    def _digest(self, *facts: object) -> str:
        return sha256(json.dumps([self._sent.counterparty, *facts], default=str).encode()).hexdigest()

    def _is_fresh_cancellation(self, change: FileChange) -> bool:
        queued = find_pending_cancellations(self._connection, self._submission.sender)
        return change.start == CANCEL and any(one.source == change.source for one in queued)

    def _resolve(self, reference: str) -> ResolvedReference:
        return resolve(self._connection, self._client.sender, reference)

    def _answer(self, status: AnswerStatus, code: str) -> DirectReply:
        return build_receipt(self._client, self._ready, self._rows, status, code)
