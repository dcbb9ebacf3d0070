"""Compare a message with the earlier one that it cites, and reject it if the two do not fit.

The sender may have meant either of two things, so nothing is replaced, cancelled or accepted. The rejection
is an objection to the cited message, which holds its trade (node.pipeline.trade_notes.objections).
"""

import sqlite3
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from adapters.bounded_problem import build_problem
from adapters.messages import CodedText
from canonical.amounts import total
from canonical.journal.citations import is_live, iter_rivals, list_versions
from canonical.journal.deal import StatedLine
from canonical.journal.entry import Entry, Statement, Subject, read_entry, read_statements
from canonical.journal.stances import Stance, StanceKind
from canonical.message import AllocationResponse, BlockResponse, Cancellation, Message, Role
from canonical.problems import Problem, Rule
from canonical.settlement.annotations import list_parts
from canonical.submission import Submission
from node.core.store import journal_table
from node.core.store.bundle_names import NUMBER_MAX
from node.core.store.journal_table import name_deal
from node.pipeline.clients.client import Client
from node.pipeline.clients.control_values import CONTROL, ControlValues, load_control_values
from node.pipeline.clients.fingerprints import digest_item
from node.pipeline.clients.message_parser import MessageParser, ParsedSubmission
from node.pipeline.history.by_reference import find_pending_submissions
from node.pipeline.history.message_state import read_local_echoes, save_echo
from node.pipeline.history.references import State, resolve_answered, resolve_sent
from node.pipeline.inbound.steps.correction import resolve_target
from node.pipeline.inbound.steps.rewrite_types import Doubt
from node.pipeline.inbound.unknown_codes.supersession import retarget
from node.pipeline.trade_notes.objections import StanceParties, place_stance

_DROPPED: Final = "cited as previous:"
_ISIN_CHARACTERS: Final = 12  # a trade without an ISIN is known by its Japanese code


def check_citations(
    connection: sqlite3.Connection, submission: Submission, echo: Mapping[str, str], upto: int = NUMBER_MAX
) -> Doubt | None:
    """Return the first misfit of a submission. upto: the last ledger position that counts."""
    if CONTROL not in echo:
        return None
    first, values = submission.messages[0], load_control_values(echo)
    if isinstance(first, Cancellation):
        return _check_cancellation(connection, submission, first, values, upto)
    if isinstance(first, AllocationResponse | BlockResponse):
        return _check_acceptance(connection, submission.sender, first, values)
    # Intake has found that it replaces a message after all.
    if first.replaces is not None:
        return None
    return _check_new(connection, submission, values, upto)


def _check_new(
    connection: sqlite3.Connection, submission: Submission, values: ControlValues, upto: int
) -> Doubt | None:
    """Reject a new message that cites its sender's live one of the same kind: both would settle."""
    funds = {line.fund for one in read_entry(0, submission).statements for line in one.lines}
    for name in (*values.cited, *values.related):
        live = list_live_funds(connection, submission, name, upto)
        # A reference that need not mean a correction also ties the funds of one block together.
        if name not in values.cited:
            live &= funds
        # A block's notice has the empty fund. Confirmations may cite it.
        if any(bool(cited) is bool(own) for cited in live for own in funds):
            text = CodedText("new_cites_live", reference=name)
            problem = build_problem(
                field="replaces", value=name, rule=Rule.NOT_ALLOWED, text=text, path="replaces"
            )
            return Doubt(problem, (Stance(StanceKind.CORRECTS, name),))
    return None


def list_live_funds(
    connection: sqlite3.Connection, submission: Submission, name: str, upto: int = NUMBER_MAX
) -> set[str]:
    """List the funds that the sender still states in a message, or in one that has replaced it."""
    sender, found = submission.sender, set[str]()
    for queued in _iter_queued(connection, submission, name):
        if not _is_being_cancelled(connection, sender, (name, *queued.references)):
            found.update(line.fund for one in queued.statements for line in one.lines)
    for one in filter(is_live, _iter_versions(connection, submission, name, upto)):
        if not _is_being_cancelled(connection, sender, (name, *one.statement.references), one.line.fund):
            found.add(one.line.fund)
    return found


def _iter_queued(connection: sqlite3.Connection, submission: Submission, name: str) -> Iterator[Entry]:
    """Yield the sender's messages in the outbox that have or replace a reference."""
    for messages in find_pending_submissions(connection, name, submission.sender):
        names = (each.reference for one in messages for each in (one, *list_parts(one)))
        if name in (messages[0].replaces, *names):
            yield read_entry(0, submission.model_copy(update={"messages": messages}))


def _is_being_cancelled(
    connection: sqlite3.Connection, sender: str, names: Sequence[str], fund: str | None = None
) -> bool:
    """Return whether the outbox has the cancellation of one of some references, or of a fund in it."""
    queued = (
        each for name in names for one in find_pending_submissions(connection, name, sender) for each in one
    )
    return any(
        isinstance(one, Cancellation)
        and one.cancels in names
        and (one.account is None or fund in (None, one.account.code))
        for one in queued
    )


def _iter_versions(
    connection: sqlite3.Connection, submission: Submission, name: str, upto: int
) -> Iterator[StatedLine]:
    """Yield the ledger's lines of the sender's message and its replacements, to whichever counterparty."""
    role = _get_role(submission.sender, submission.messages[0])
    cited = (one[0] for one in resolve_sent(connection, submission.sender, name).iter_ordered())
    for between in {StanceParties(one.broker.lei or "", one.investor.lei or "", role) for one in cited}:
        for placed in place_stance(connection, between, Stance(StanceKind.CORRECTS, name)):
            entries = journal_table.list_entries(connection, placed.deal, upto)
            # The reference of a whole message may be that of its first fund too.
            fund = placed.stance.fund if placed.stance.reference != name else None
            yield from list_versions(entries, role, placed.stance.reference, fund)


def _check_cancellation(
    connection: sqlite3.Connection,
    submission: Submission,
    cancellation: Cancellation,
    values: ControlValues,
    upto: int,
) -> Doubt | None:
    """Reject a cancellation that repeats another ISIN or side, or only some of the funds that it cancels."""
    name = cancellation.cancels
    versions = list(_iter_statements(connection, submission, cancellation, upto))
    misfits = [_compare_subject(name, one.subject, values) for one in versions]
    text = misfits[-1] if misfits and all(misfits) else ""
    if not text and values.repeated is not None and cancellation.account is None:
        count, quantity = values.repeated
        # The funds are only counted, because the sender may have its own codes for them.
        is_part = all(quantity < total(line.quantity for line in one.lines) for one in versions)
        if is_part and count < len(list_live_funds(connection, submission, name, upto) - {""}):
            text = CodedText("cancels_some_funds", reference=name)
    if not text:
        return None  # the matching rejects an unknown reference
    problem = build_problem(field="cancels", value=name, rule=Rule.STRUCTURE, text=text, path="cancels")
    fund = cancellation.account.code if cancellation.account else None
    return Doubt(problem, (Stance(StanceKind.CANCELS, name, fund),))


def _compare_subject(name: str, subject: Subject, values: ControlValues) -> str:
    """Return why a cancellation's reference may name the wrong trade; empty if its terms fit."""
    if len(subject.security) == _ISIN_CHARACTERS and values.isin not in (None, subject.security):
        return CodedText("cancels_other_trade", reference=name, known=subject.security, stated=values.isin)
    return "" if values.side in (None, subject.side) else CodedText("cancels_other_side", reference=name)


def _iter_statements(
    connection: sqlite3.Connection, submission: Submission, cancellation: Cancellation, upto: int
) -> Iterator[Statement]:
    """Yield each version of a cancelled message. A system may repeat any."""
    role = _get_role(submission.sender, cancellation)
    for cited in resolve_sent(connection, submission.sender, cancellation.cancels).iter_corrected(
        cancellation
    ):
        for messages in cited.iter_submissions(cancellation):
            yield from read_statements(messages, role)
        for one in _iter_versions(connection, submission, cited.reference, upto):
            yield one.statement
            # A correction of the security is in another deal, and this one has only its entry.
            yield from one.ended_by.statements if one.ended_by else ()


def _check_acceptance(
    connection: sqlite3.Connection,
    sender: str,
    response: AllocationResponse | BlockResponse,
    values: ControlValues,
) -> Doubt | None:
    """Reject an acceptance that singles out accounts with a reason, as a rejection of those accounts does."""
    # Engines fill the reason with a code. FIX 5.0 SP2 even demands one for each accepted account.
    if not values.criticised:
        return None
    answered = resolve_answered(connection, sender, response, response.answers).find_latest(response)
    # The accounts are only counted, because the sender may have its own codes for them.
    if len(values.listed) >= len({part.account for one in answered for part in list_parts(one)}):
        return None
    text = CodedText("accepts_and_rejects", account=values.criticised[0])
    problem = build_problem(field="agreed", rule=Rule.STRUCTURE, text=text, path="agreed")
    return Doubt(
        problem, tuple(Stance(StanceKind.REJECTS, response.answers, one) for one in values.criticised)
    )


def without_filler_reference(
    connection: sqlite3.Connection, client: Client, parser: MessageParser, submission: Submission
) -> Submission:
    """Take a message as new if only its reference to an unknown message makes it look like a replacement.

    It stays a replacement, for `check_previous` to reject, if the reference may be a live one, mistyped.
    """
    first = submission.messages[0]
    if first.replaces is None or not resolve_target(connection, client, first.replaces, parser).is_in(
        State.UNKNOWN
    ):
        return submission
    role, parties = _get_role(submission.sender, first), (first.broker.lei or "", first.investor.lei or "")
    for one in read_entry(0, submission).statements:
        if any(
            iter_rivals(journal_table.list_entries(connection, name_deal(*parties, one.subject)), role, one)
        ):
            return submission
    return retarget(submission, first.replaces, "")


def check_previous(
    connection: sqlite3.Connection, client: Client, parser: MessageParser, submission: Submission
) -> Problem | None:
    """Reject a message that still cites an unknown one. It is marked as new, so the link is what must go."""
    name = submission.messages[-1].replaces  # an implied block may have been put first
    if name is None or not resolve_target(connection, client, name, parser).is_in(State.UNKNOWN):
        return None
    text = CodedText("previous_unknown")
    return build_problem(
        field="replaces", value=name, rule=Rule.UNKNOWN_REFERENCE, text=text, path="replaces"
    )


def record_dropped_link(
    connection: sqlite3.Connection, client: Client, raw: int, ready: ParsedSubmission, meant: Submission
) -> None:
    """Remember the unknown message that a submitted one has cited, since it may have been overtaken."""
    name, first = ready.submission.messages[0].replaces, meant.messages[0]
    if name and not client.format.marks_replacements and not any(read_entry(0, meant).endings):
        source, echo = digest_item(ready.source, -1), {ready.name: first.reference}
        save_echo(connection, source, client.name, echo, raw=raw, reference=f"{_DROPPED} {name}")


def check_overtaken(
    connection: sqlite3.Connection, client: Client, mapping: str, submission: Submission
) -> Problem | None:
    """Reject a new message whose replacement has come first, and counts as new. Both would settle."""
    first = submission.messages[0]
    if first.replaces is not None or not hasattr(first, "terms"):
        return None
    funds = {line.fund for one in read_entry(0, submission).statements for line in one.lines}
    for name in dict.fromkeys(filter(None, (one.reference for one in (first, *list_parts(first))))):
        for later in read_local_echoes(connection, client.name, f"{_DROPPED} {name}", mapping).values():
            # The messages of one block may cite each other.
            if later != first.reference and funds & list_live_funds(
                connection, submission, later, NUMBER_MAX
            ):
                text = CodedText("replacement_came_first", reference=later)
                return build_problem(
                    field="reference", value=name, rule=Rule.NOT_ALLOWED, text=text, path="reference"
                )
    return None


def _get_role(sender: str, message: Message) -> Role:
    return Role.BROKER if sender == message.broker.lei else Role.INVESTOR
