"""Run the matching version on submissions without storing their results, identically at every node.

Each step runs for all submissions before the next begins. That keeps its code in the CPU cache, and takes a
fifth less time than one submission after another.
"""

import datetime
import sqlite3
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import NamedTuple

from pydantic import ValidationError

from canonical.base import Canonical
from canonical.contracts.state import Decision, Entry, View
from canonical.rules.versions import RulesOn
from canonical.submission import ReadSubmission, Submission, read_submission
from node.consortium.encryption.cipher import DaySecret
from node.consortium.network_state.state import NetworkState
from node.pipeline.contracts.attestation import (
    SerializedDecision,
    decision_digest,
    join_digests,
    list_digests,
    serialize_decision,
)
from node.pipeline.contracts.colliding_ids import list_new_ids
from node.pipeline.contracts.entry_judgements import EntryJudgement, add_lone_sides, apply_judgement
from node.pipeline.contracts.records import MatchStateCache, recall_archived, serialize_attested
from node.pipeline.contracts.unsupported_fields import has_unsupported_fields
from node.pipeline.contracts.versions import MatchingVersion
from node.pipeline.publishing.outbox import OwnSubmissionCache

_NO_SUBMISSION = "not a submission in canonical form"


class DecryptedEntry(NamedTuple):
    """A decrypted submission entry with its position, provider, secret and matching version.

    time: ledger time at that position, in the network's time zone.
    """

    sp: str
    position: int
    time: datetime.datetime
    plaintext: bytes
    secret: DaySecret
    contract: MatchingVersion


class MatchedSubmission(NamedTuple):
    """A submission with the matching's decision, its serialized form and the digest to attest.

    is_attested: other nodes attested it, while they could read a day that has since been destroyed.
    entry, rules: the matching's input. digests: the parts of `digest`.
    """

    submission: Submission
    decision: Decision
    written: SerializedDecision
    digest: str
    is_attested: bool
    entry: Entry
    rules: RulesOn
    digests: tuple[str, ...]


class SubmissionMatcher:
    """Runs the matching version on submissions without changing their state. Single-threaded.

    stood: other members' judgements of entries that depended on a destroyed day, by position. own: the cache
    of this node's own submissions.
    """

    def __init__(self, network_state: NetworkState, records: MatchStateCache) -> None:
        self._network_state = network_state
        self._records = records
        self.stood: Mapping[int, EntryJudgement] = {}
        self.own = OwnSubmissionCache()

    def decide(
        self, connection: sqlite3.Connection, opened: Sequence[DecryptedEntry]
    ) -> list[MatchedSubmission | str]:
        """Match entries in order, and return for each its decision or the reason why it is invalid."""
        read = [self._read(one) for one in opened]
        faults = [self._fault(one, submission) for one, submission in zip(opened, read, strict=True)]
        admitted = [
            (one, *self._entry(one, submission))
            for one, submission, fault in zip(opened, read, faults, strict=True)
            if submission is not None and fault is None
        ]
        changed: dict[str, Canonical | None] = {}
        recorded = self._records.get_stored

        def view(key: str) -> Canonical | None:
            return changed[key] if key in changed else recorded(connection, key)

        def cached(key: str) -> Canonical | None:
            return changed[key] if key in changed else self._records.get_cached(key)

        plain, stored = list[Decision](), list[Decision]()
        for one, entry, rules in admitted:
            pair = self._decide_one(connection, (view, cached), one, entry, rules)
            plain.append(pair[0])
            stored.append(pair[1])
            changed |= pair[1].changes
        attested = [_serialize(one) for one in plain]
        sources = (entry.submission.source for _, entry, _ in admitted)
        recall_archived(connection, [*changed, *sources])
        decided = (
            self._decided(one, made, kept, own)
            for one, made, kept, own in zip(admitted, plain, stored, attested, strict=True)
        )
        return [fault or next(decided) for fault in faults]

    def parse_if_valid(self, opened: DecryptedEntry) -> Submission | None:
        """Return an entry's submission if it is valid, without matching it."""
        with suppress(Exception):  # `decide` hits the same error and raises the alarm
            read = self._read(opened)
            return read.submission if read is not None and self._fault(opened, read) is None else None
        return None

    def _read(self, opened: DecryptedEntry) -> ReadSubmission | None:
        try:
            return self.own.take(opened.plaintext) or read_submission(opened.plaintext)
        except (ValidationError, ValueError):
            return None

    def _fault(self, opened: DecryptedEntry, read: ReadSubmission | None) -> str | None:
        """Return why a submission is invalid, or None. All nodes that can decrypt it agree."""
        if read is None:
            return _NO_SUBMISSION
        submission, secret, contract = read.submission, opened.secret, opened.contract.id
        if any(has_unsupported_fields(message, contract) for message in submission.messages):
            return _NO_SUBMISSION  # as on earlier releases that run this matching version
        delegation = self._network_state.delegation(submission.sender, opened.sp, opened.position)
        if delegation is None or not delegation.is_valid_on(secret.day):
            return f"{opened.sp} has no delegation from the sender"
        for message in submission.messages:
            if (message.broker.lei, message.investor.lei) != (secret.broker, secret.investor):
                return "encrypted for a different relationship than the one it names"
        return None

    def _entry(self, opened: DecryptedEntry, read: ReadSubmission) -> tuple[Entry, RulesOn]:
        """Build the matching input for a submission, with the rules in force at its position."""
        position, secret = opened.position, opened.secret
        now = self._network_state.at(position)
        submission, digests = read
        entry = Entry(
            position, submission, opened.time, now.calendars, digests, now.markets, now.security_terms
        )
        return entry, self._network_state.rules_versions(secret.broker, secret.investor, position)

    def _decide_one(
        self,
        connection: sqlite3.Connection,
        views: tuple[View, View],
        opened: DecryptedEntry,
        entry: Entry,
        rules: RulesOn,
    ) -> tuple[Decision, Decision]:
        """Return an entry's decision as attested and as stored. views: of all records, and of cached ones."""
        ids, sides = self._records.ids, (opened.secret.broker, opened.secret.investor)
        while True:  # again only if a new half's id was taken
            translation = ids.get_translation(connection, *sides)
            decision = self._decision(translation.plain_view(views[0]), entry, rules, opened.contract)
            new = list_new_ids(decision, views[1], *sides)
            if ids.claim(connection, [one for one in new if translation.to_stored(one.id) == one.id]):
                return decision, translation.stored_decision(decision)

    def _decision(self, view: View, entry: Entry, rules: RulesOn, contract: MatchingVersion) -> Decision:
        decision = contract.apply(view, entry, rules, contract.id)
        stood = self.stood.get(entry.position)
        return decision if stood is None else _mended(view, decision, entry, contract, stood)

    def _decided(
        self,
        admitted: tuple[DecryptedEntry, Entry, RulesOn],
        plain: Decision,
        stored: Decision,
        attested: SerializedDecision,
    ) -> MatchedSubmission:
        opened, entry, rules = admitted
        stood = self.stood.get(opened.position)
        digests = list_digests(opened.contract.id, attested)
        digest = join_digests(digests) if stood is None else stood.digest
        written = attested if stored is plain else _serialize(stored)
        return MatchedSubmission(
            entry.submission, stored, written, digest, stood is not None, entry, rules, digests
        )


def _serialize(decision: Decision) -> SerializedDecision:
    return serialize_decision(decision.outcomes, serialize_attested(decision.changes))


def _mended(
    view: View, decision: Decision, entry: Entry, contract: MatchingVersion, stood: EntryJudgement
) -> Decision:
    """Adjust a decision to the judgement recorded before a day that it depends on was destroyed."""
    if decision_digest(contract.id, _serialize(decision)) != stood.digest:
        decision = apply_judgement(decision, entry, contract.id, stood)
    first = entry.submission.messages[0]
    sides = (str(first.broker.lei), str(first.investor.lei))
    return Decision(add_lone_sides(view, decision.changes, stood.left, sides), decision.outcomes)
