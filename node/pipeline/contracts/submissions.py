"""Match and store institutions' submissions, identically at every node that can read them."""

import datetime
import sqlite3
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial

import structlog

from adapters.mapping.converters.short_references import PARTS_MAX, lookup_digest
from canonical.contracts.facade import Feature, clear_part_caches, find_due_rematch, has_feature
from canonical.contracts.state import Decision, View
from canonical.identifiers import SHORT_CHARACTERS
from canonical.message import (
    NODE_KINDS,
    Cancellation,
    Confirmation,
    Message,
    Reminder,
    Role,
    TrustBankAffirmation,
    part_reference,
)
from canonical.rules.versions import RulesOn
from canonical.settlement.annotations import list_parts
from canonical.submission import Submission
from canonical.withheld_amounts import Copied
from node.consortium.encryption.cipher import DaySecret
from node.consortium.network_state.state import NetworkState
from node.core.store import decrypted_table, journal_table, outcome_table
from node.core.store.decrypted_table import DecryptedRow
from node.core.store.internal_errors import raise_error_alarm, raise_if_fatal
from node.core.store.journal_rows import build_rows
from node.core.store.set_aside import WorkItem, WorkKind, set_aside
from node.pipeline.clients.trust_bank import strip_owner_suffix
from node.pipeline.contracts.agreed_records import build_records, without_records
from node.pipeline.contracts.copies import find_released_copies, pair_with_changes
from node.pipeline.contracts.deferral import DeferralQueue
from node.pipeline.contracts.entry_judgements import EntryJudgement, add_lone_sides, collect_judgements
from node.pipeline.contracts.finality import FinalityTracker
from node.pipeline.contracts.matcher import DecryptedEntry, MatchedSubmission, SubmissionMatcher
from node.pipeline.contracts.records import MatchStateCache, keys_between
from node.pipeline.contracts.versions import MatchingVersion
from node.pipeline.history.withdrawal_copies import index_withdrawals
from node.pipeline.outbound.copy_plan import CopiedChange
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.outbound.earlier_messages import WithheldCheck, nothing_withheld
from node.pipeline.outbound.retryable import CopyRequest, queue_copies, queue_staff_copies
from node.pipeline.trade_notes.objections import list_stances

log = structlog.get_logger(__name__)

_Copies = tuple[list[tuple[Copied, CopiedChange | None]], WithheldCheck]


class MatchingFailedError(Exception):
    """Matching a submission raised the exception `error`."""

    def __init__(self, error: Exception) -> None:
        super().__init__()
        self.error = error


class SubmissionProcessor:
    """Matches the submissions that this node can read, and stores their outcomes. Single-threaded."""

    def __init__(
        self,
        network_state: NetworkState,
        results: FinalityTracker,
        deliveries: DeliveryRouter,
        records: MatchStateCache,
    ) -> None:
        self._network_state = network_state
        self._results = results
        self._deliveries = deliveries
        self._records = records
        self.deciding = SubmissionMatcher(network_state, records)

    def take(
        self,
        connection: sqlite3.Connection,
        deferral: DeferralQueue,
        opened: Sequence[DecryptedEntry],
        *,
        late: bool = False,
    ) -> None:
        """Match and store consecutive submissions. late: they became readable only after a grant.

        One that raises an exception is held, and so are all later ones of its relationship.
        """
        free = [one for one in opened if not deferral.is_held(one.secret.broker, one.secret.investor)]
        try:
            together = self.deciding.decide(connection, free)
        except Exception as error:  # noqa: BLE001 - retried one by one below
            raise_if_fatal(error)
            together = []
        decided = {one.position: result for one, result in zip(free, together, strict=False)}
        for one in opened:
            if not deferral.is_held(one.secret.broker, one.secret.investor):
                try:
                    self.store_one(connection, one, decided.get(one.position), late=late)
                    continue
                except MatchingFailedError as failure:
                    set_aside(connection, self._matching_item(one), failure.error)
            deferral.hold(connection, one.position, one.secret, late=late)
            self._note_route(connection, one, self.deciding.parse_if_valid(one), late=late)

    def store_one(
        self,
        connection: sqlite3.Connection,
        opened: DecryptedEntry,
        decided: MatchedSubmission | str | None,
        *,
        late: bool = False,
    ) -> None:
        """Store one submission with its decision, or with the reason why it is invalid, in ledger order.

        decided: None to match it now. Raises MatchingFailedError, in which case nothing is stored.
        """
        sp, position, _, plaintext, secret, _ = opened
        text = plaintext.decode("utf-8", "backslashreplace")
        try:
            decided = decided or self.deciding.decide(connection, [opened])[0]
            if isinstance(decided, str):
                decrypted_table.insert(
                    connection, DecryptedRow(position, "", "", decided, text, sp, secret.key_id)
                )
                log.warning("submission_skipped", position=position, sp=sp, fault=decided)
                return
            submission = decided.submission
            row = DecryptedRow(position, submission.sender, submission.source, None, text, sp, secret.key_id)
            decrypted_table.insert(connection, row)
            copies = self._find_copies(connection, opened, decided, late=late)
            agreed = build_records(connection, partial(self._records.get, connection), decided)
            outcomes = decided.decision.outcomes
            stances = list_stances(connection, submission, outcomes)
            journal = build_rows(connection, submission, outcomes, agreed, secret.day, stances)
            decided = without_records(decided)
        except Exception as error:
            raise_if_fatal(error)
            decrypted_table.delete_at(connection, position)
            raise MatchingFailedError(error) from error
        self._note_route(connection, opened, submission, late=late)
        for outcome, encoded in zip(decided.decision.outcomes, decided.written.outcomes, strict=True):
            outcome_table.insert(connection, outcome, encoded, agreed.get(outcome.id))
        journal_table.insert(connection, journal)
        self._keep_decided(connection, opened, decided, copies, late=late)

    def adopt_judgements(
        self,
        connection: sqlite3.Connection,
        sides: tuple[str, str],
        stood: Mapping[int, EntryJudgement],
        since: int,
    ) -> None:
        """Adopt other members' judgements; entries before `since`, already matched, are corrected now."""
        self.deciding.stood = stood
        translation = self._records.ids.get_translation(connection, *sides)
        view = translation.plain_view(partial(self._records.get, connection))
        for position in sorted(stood):
            if position < since:
                changes = add_lone_sides(view, {}, stood[position].left, sides)
                self._records.change(translation.stored_decision(Decision(changes, ())).changes)

    def finish(self, connection: sqlite3.Connection) -> None:
        """Write the state after a batch of entries, in the transaction that archives them."""
        self._records.write(connection)

    def forget_records(self) -> None:
        """Clear the state cache, because match workers' rows have been written to the store."""
        self._records.forget()

    def reminders(
        self,
        connection: sqlite3.Connection,
        contract: MatchingVersion,
        position: int,
        first: datetime.date,
        now: datetime.datetime,
    ) -> Iterator[Reminder]:
        """Yield the deadline reminders due at network time `now`, for trade dates from `first` on.

        position: the ledger position whose rules apply.
        """
        network = self._network_state.at(position)
        find = partial(contract.reminding.due, now=now, markets=network.markets, calendars=network.calendars)
        return self._iter_due(connection, contract, position, first, find)

    def rematches(
        self, connection: sqlite3.Connection, contract: MatchingVersion, position: int
    ) -> Iterator[Reminder]:
        """Yield the reminders that apply newly signed rules to open trades, however old these are."""
        starts = [one.act.from_trade_date for one in self._network_state.agreed.list_revisions()]
        if starts and has_feature(contract.id, Feature.RULES_AT_ONCE):
            yield from self._iter_due(connection, contract, position, min(starts), find_due_rematch)

    def _iter_due(
        self,
        connection: sqlite3.Connection,
        contract: MatchingVersion,
        position: int,
        first: datetime.date,
        find: Callable[[View, tuple[datetime.date, str, str], RulesOn], Reminder | None],
    ) -> Iterator[Reminder]:
        view, reminding = partial(self._records.get, connection), contract.reminding
        for key in keys_between(connection, reminding.days_from(first), reminding.days_end):
            day, broker, investor = reminding.day_of_key(key)
            if self._network_state.agreed.missing(broker, investor):
                continue  # this node cannot match their trades
            rules = self._network_state.rules_versions(broker, investor, position)
            plain = self._records.ids.get_translation(connection, broker, investor).plain_view(view)
            try:
                reminder = find(plain, (day, broker, investor), rules)
            except Exception as error:  # noqa: BLE001 - an alarm is raised
                subject = f"looking for trades of {day} between {broker} and {investor} that are overdue"
                raise_error_alarm(
                    connection,
                    subject,
                    "These two firms get no reminder; other firms are not affected",
                    error,
                )
                continue
            if reminder is not None:
                yield reminder

    def forget(
        self, connection: sqlite3.Connection, key_ids: Sequence[bytes], contract: MatchingVersion
    ) -> dict[bytes, list[EntryJudgement]]:
        """Erase from the matching state the trades submitted under these day secrets.

        Return the judgements to publish for entries that depended on them, by those entries' secrets.
        """
        view = partial(self._records.get, connection)
        halves: dict[str, None] = {}
        for key_id in key_ids:
            for submission in decrypted_table.accepted_submissions(connection, key_id):
                halves |= dict.fromkeys(contract.halves_of(view, submission))
        changes = contract.forget(view, tuple(halves))
        found = collect_judgements(connection, view, halves, changes, key_ids) if halves else {}
        self._records.change(changes)
        clear_part_caches()
        return found

    def _note_route(
        self,
        connection: sqlite3.Connection,
        opened: DecryptedEntry,
        submission: Submission | None,
        *,
        late: bool,
    ) -> None:
        """Record which SP an institution submits through; also for held entries, as other nodes do."""
        if submission is None or late or submission.messages[0].kind in NODE_KINDS:
            return
        if self._deliveries.note_route(connection, submission.sender, opened.sp, opened.position):
            self._results.queue_answers_of_day(connection, submission.sender, opened.secret.day)

    def _matching_item(self, opened: DecryptedEntry) -> WorkItem:
        sides, known = (opened.secret.broker, opened.secret.investor), self._network_state.now.by_lei
        names = " and ".join(known[lei].name if lei in known else lei for lei in sides)
        submission = self.deciding.parse_if_valid(opened)
        return WorkItem(
            WorkKind.MATCHING,
            key=str(opened.position),
            subject=f"matching position:{opened.position} between {names}",
            institution=" ".join(sides),
            source=submission.source if submission is not None else "",
            position=opened.position,
        )

    def _find_copies(
        self,
        connection: sqlite3.Connection,
        opened: DecryptedEntry,
        decided: MatchedSubmission,
        *,
        late: bool,
    ) -> _Copies | None:
        """Find the copies that an entry releases, from the state before it; None if nothing is new."""
        secret, decision = opened.secret, decided.decision
        is_news = not late or (
            self._deliveries.is_current_day(secret.day) and self._results.was_acting(secret, opened.position)
        )
        if not is_news or not any(outcome.kind == "receipt" for outcome in decision.outcomes):
            return None
        if not self._deliveries.wants_copies(secret.broker, secret.investor):
            return [], nothing_withheld
        view = partial(self._records.get, connection)
        submission, contract = decided.submission, opened.contract.name
        released, waited = find_released_copies(connection, view, decision, submission, contract)
        return pair_with_changes(connection, view, decision, submission, released, contract), waited

    def _keep_decided(
        self,
        connection: sqlite3.Connection,
        opened: DecryptedEntry,
        decided: MatchedSubmission,
        copies: _Copies | None,
        *,
        late: bool,
    ) -> None:
        position, secret = opened.position, opened.secret
        submission, decision, written, *_ = decided
        self._records.change(decision.changes, written.changes)
        _store_references(connection, position, submission, secret)
        if copies is not None:
            copied, waited = copies
            for (to, messages, source), change in copied:
                lei = secret.investor if to is Role.INVESTOR else secret.broker
                if self._deliveries.serves(lei):
                    sender = secret.broker if to is Role.INVESTOR else secret.investor
                    index_withdrawals(connection, position, (sender, lei), messages)
                    own = CopyRequest(lei, messages, source, position, bool(change and change.trade), change)
                    queue_copies(connection, self._deliveries, own, waited)
            queue_staff_copies(connection, self._deliveries, submission, position)
        self._results.record_decision(connection, opened, decided, late=late)


def _store_references(
    connection: sqlite3.Connection, position: int, submission: Submission, secret: DaySecret
) -> None:
    other = secret.investor if submission.sender == secret.broker else secret.broker
    rows: dict[tuple[str, str], int] = {}  # with the number of parts
    for message in submission.messages:
        names = [
            message.reference,
            strip_owner_suffix(message.reference) if isinstance(message, TrustBankAffirmation) else None,
            *(f.reference for name in ("funds", "allocations") for f in getattr(message, name, ())),
            *_long_parts(message),
        ]
        rows |= {(name, message.kind.value): 1 for name in names if name}
        # The copy of a cancellation numbers the funds of the message that it cancels.
        parts = PARTS_MAX if isinstance(message, Cancellation) else len(list_parts(message))
        rows[message.reference, message.kind.value] = parts
    stored = [
        (name, position, submission.sender, kind, other, lookup_digest(name, parts))
        for (name, kind), parts in rows.items()
    ]
    decrypted_table.insert_references(connection, stored)


def _long_parts(message: Message) -> Iterator[str]:
    """Yield a confirmation's per-fund references that are too long for some formats."""
    if isinstance(message, Confirmation) and len(message.reference) + len("/1000") > SHORT_CHARACTERS:
        of = len(message.funds)
        names = (part_reference(message.reference, number, of) for number in range(1, of + 1))
        yield from (name for name in names if len(name) > SHORT_CHARACTERS)
