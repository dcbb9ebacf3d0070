"""Run the matching version on submissions without storing anything, identically at every node.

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
from canonical.encoding import canonical_bytes
from canonical.rules.versions import RulesOn
from canonical.submission import ReadSubmission, Submission, read_submission
from node.clients.known_fields import is_known_to_all, is_unknown_kind, says_too_much
from node.contracts.attestation import WrittenDecision, decision_digest
from node.contracts.entry_judgements import EntryJudgement, as_it_stood, with_left
from node.contracts.records import Records, texts_of
from node.contracts.versions import Contract
from node.publishing.outbox import OwnSubmissions
from node.register.register import Register
from node.sealing.sealing import DaySecret

_NO_SUBMISSION = "not a submission in canonical form"


class Opened(NamedTuple):
    """A decrypted submission entry with its position, provider, secret and matching version.

    time: ledger time at that position, in the network's time zone.
    """

    sp: str
    position: int
    time: datetime.datetime
    plaintext: bytes
    secret: DaySecret
    contract: Contract


class Decided(NamedTuple):
    """A submission with the matching's decision, its serialized form and the digest to attest.

    is_attested: other nodes attested it, while they could read a day that has since been destroyed.
    """

    submission: Submission
    decision: Decision
    written: WrittenDecision
    digest: str
    is_attested: bool


class Deciding:
    """Runs the matching version on submissions without changing any state. Single-threaded.

    stood: other members' judgements of entries that depended on a destroyed day, by position. own: the cache
    of this node's own submissions.
    """

    def __init__(self, register: Register, records: Records) -> None:
        self._register = register
        self._records = records
        self.stood: Mapping[int, EntryJudgement] = {}
        self.own = OwnSubmissions()

    def decide(self, connection: sqlite3.Connection, opened: Sequence[Opened]) -> list[Decided | str]:
        """Match entries in order, and return for each its decision or the reason why it is invalid."""
        read = [self._read(one) for one in opened]
        faults = [self._fault(one, said) for one, said in zip(opened, read, strict=True)]
        admitted = [
            (one, *self._entry(one, said))
            for one, said, fault in zip(opened, read, faults, strict=True)
            if said is not None and fault is None
        ]
        changed: dict[str, Canonical | None] = {}
        recorded = self._records.get

        def view(key: str) -> Canonical | None:
            return changed[key] if key in changed else recorded(connection, key)

        decisions = list[Decision]()
        for one, entry, rules in admitted:
            decisions.append(self._decision(view, entry, rules, one.contract))
            changed |= decisions[-1].changes
        outcomes = [[canonical_bytes(outcome) for outcome in one.outcomes] for one in decisions]
        texts = [texts_of(one.changes) for one in decisions]
        written = map(WrittenDecision, outcomes, texts)
        decided = (
            self._decided(one, entry.submission, decision, own)
            for (one, entry, _), decision, own in zip(admitted, decisions, written, strict=True)
        )
        return [fault or next(decided) for fault in faults]

    def admitted(self, opened: Opened) -> Submission | None:
        """Return an entry's submission if it is valid, without matching it."""
        with suppress(Exception):  # `decide` has met it too, and its alarm is raised
            read = self._read(opened)
            return read.submission if read is not None and self._fault(opened, read) is None else None
        return None

    def _read(self, opened: Opened) -> ReadSubmission | None:
        try:
            return self.own.take(opened.plaintext) or read_submission(opened.plaintext)
        except (ValidationError, ValueError):
            return None

    def _fault(self, opened: Opened, read: ReadSubmission | None) -> str | None:
        """Why a submission does not count: every node that can open it judges alike."""
        if read is None:
            return _NO_SUBMISSION
        submission, secret, contract = read.submission, opened.secret, opened.contract.id
        if (not is_known_to_all(contract) and any(map(is_unknown_kind, submission.messages))) or any(
            says_too_much(message, contract) for message in submission.messages
        ):
            return _NO_SUBMISSION  # to nodes of earlier releases, which judge by this version too
        delegation = self._register.delegation(submission.sender, opened.sp, opened.position)
        if delegation is None or not delegation.is_for(secret.day):
            return f"{opened.sp} may not speak for its sender"
        for message in submission.messages:
            if (message.broker.lei, message.investor.lei) != (secret.broker, secret.investor):
                return "sealed for another relationship than its own"
        return None

    def _entry(self, opened: Opened, read: ReadSubmission) -> tuple[Entry, RulesOn]:
        """A submission in its place, and the rules that hold there."""
        position, secret = opened.position, opened.secret
        now = self._register.at(position)
        entry = Entry(position, read.submission, opened.time, now.calendars, read.digests, now.markets)
        return entry, self._register.rules_on(secret.broker, secret.investor, position)

    def _decision(self, view: View, entry: Entry, rules: RulesOn, contract: Contract) -> Decision:
        decision = contract.apply(view, entry, rules, contract.id)
        stood = self.stood.get(entry.position)
        return decision if stood is None else _mended(view, decision, entry, contract, stood)

    def _decided(
        self, opened: Opened, submission: Submission, decision: Decision, written: WrittenDecision
    ) -> Decided:
        stood = self.stood.get(opened.position)
        digest = decision_digest(opened.contract.id, written) if stood is None else stood.digest
        return Decided(submission, decision, written, digest, is_attested=stood is not None)


def _mended(
    view: View, decision: Decision, entry: Entry, contract: Contract, stood: EntryJudgement
) -> Decision:
    """What a contract has come to, as it was where a day could be read that is destroyed since."""
    outcomes = [canonical_bytes(outcome) for outcome in decision.outcomes]
    if decision_digest(contract.id, WrittenDecision(outcomes, texts_of(decision.changes))) != stood.digest:
        decision = as_it_stood(decision, entry, contract.id, stood)
    first = entry.submission.messages[0]
    sides = (str(first.broker.lei), str(first.investor.lei))
    return Decision(with_left(view, decision.changes, stood.left, sides), decision.outcomes)
