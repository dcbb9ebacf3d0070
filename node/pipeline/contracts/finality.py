"""Track result finality: a result is final once a node of each party, or one for both, attests the same.

    open -> final         both parties' nodes agree: released to clients
         -> provisional   the counterparty's node is away for longer than the rules allow
         -> disputed      a node reached another result: not released, and both parties get an alarm

A provisional result is later confirmed by the final one, or withdrawn if disputed. An entry's own receipt or
rejection goes to its sender at once.
"""

import datetime
import sqlite3
from collections.abc import Callable, Sequence
from typing import Protocol

from adapters.messages import CodedText
from canonical.answer import Finality
from canonical.contracts.facade import Half
from canonical.contracts.state import Decision
from canonical.result import Result
from node.consortium.encryption.cipher import DaySecret
from node.consortium.network_state.state import NetworkState
from node.core.store import decided_table, decrypted_table, outcome_table
from node.core.store.alarms import raise_alarm
from node.core.store.decided_table import UNKNOWN
from node.core.store.set_aside import WorkItem
from node.pipeline.contracts.attestation import AttestationInvalidError, read_attestation
from node.pipeline.contracts.deferral import is_deferred
from node.pipeline.contracts.matcher import DecryptedEntry, MatchedSubmission
from node.pipeline.contracts.outcome_reporter import OutcomeReporter
from node.pipeline.contracts.records import HELD_CHARACTERS_MAX, MatchStateCache
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.settlement.dispatch.instructor import SettlementInstructor

OPEN, PROVISIONAL, FINAL, DISPUTED = "open", "provisional", "final", "disputed"


class DaySecretLookup(Protocol):
    """Lookup of the day secrets that this node holds.

    See node.consortium.encryption.day_secrets.DaySecrets.
    """

    def has_gaps(self, broker: str, investor: str) -> bool:
        """Whether days of the relationship have been destroyed."""
        ...

    def by_id(self, key_id: bytes) -> DaySecret | None:
        """Return the day secret with this key id, or None."""
        ...

    def for_institution(self, lei: str, since: datetime.date) -> list[DaySecret]:
        """Return the day secrets of an institution, from a day on."""
        ...


class FinalityTracker:
    """Compares matching results with other nodes' attestations, and releases them. Single-threaded."""

    def __init__(
        self,
        *,
        sp: str,
        network_state: NetworkState,
        secrets: DaySecretLookup,
        has_keys: Callable[[str], bool],
        deliveries: DeliveryRouter,
        records: MatchStateCache,
        instructing: SettlementInstructor,
    ) -> None:
        """has_keys: whether this node has the keys of an institution, by LEI."""
        self._sp = sp
        self._released = 0  # releases made without a ledger attestation
        self._network_state = network_state
        self._secrets = secrets
        self._deliveries = deliveries
        self._records = records
        self._answering = OutcomeReporter(sp, network_state, deliveries, records, instructing)
        self._has_keys = has_keys

    def record_decision(
        self,
        connection: sqlite3.Connection,
        opened: DecryptedEntry,
        decided: MatchedSubmission,
        *,
        late: bool,
    ) -> None:
        """Record an entry's decision, send its receipt or rejection, and hold its results until final.

        late: read from the archive after a grant. Others have attested entries from before this provider
        acted for a party; for later ones it may be that party's only attester.
        """
        position, secret, contract = opened.position, opened.secret, opened.contract.id
        _, decision, written, digest, is_attested, *_ = decided
        due = (
            not is_attested
            and self._is_attested_here(secret)
            and (not late or self.was_acting(secret, position))
        )
        due = due and not _concerns_lost_trade(connection, decision, position)
        decided_table.insert(connection, position, secret.key_id, digest, contract, due=due)
        at_once = [outcome for outcome in decision.outcomes if not isinstance(outcome, Result)]
        self._answering.queue(connection, secret, at_once, Finality.FINAL, is_new=True)
        if not is_attested and sum(map(len, written.outcomes)) <= HELD_CHARACTERS_MAX:
            results = [outcome for outcome in decision.outcomes if isinstance(outcome, Result)]
            self._records.hold_results(position, results)
        attested = decided_table.attestations(connection, position)
        is_own = any(sp == self._sp for sp, *_ in attested)  # by the active host, while this one waited
        self._judge(connection, position, secret, attested, (digest, OPEN, contract, due), is_own=is_own)

    @property
    def state_token(self) -> tuple[object, ...]:
        """A token that changes when answers' inputs other than the ledger and client messages change."""
        return self._released, self._deliveries.served

    def record_attestation(
        self, connection: sqlite3.Connection, sp: str, position: int, plaintext: bytes, secret: DaySecret
    ) -> None:
        """Record a provider's attestation and update finality. Raises AttestationInvalidError."""
        attestation = read_attestation(plaintext, secret, sp, position, self._network_state)
        for item in attestation.items:
            self._check_subject(connection, item.position, secret)
        sides = " ".join(one.institution for one in attestation.signatures)
        for item in attestation.items:
            attested = decided_table.attestations(connection, item.position)
            if all(sp != other for other, *_ in attested):  # an SP's first attestation counts
                row = (sp, item.digest, attestation.contract, sides)
                decided_table.insert_attestation(connection, item.position, row, position)
                attested = sorted([*attested, row])
            self._judge(connection, item.position, secret, attested, is_own=sp == self._sp)

    def assume_attested(self, connection: sqlite3.Connection, position: int, secret: DaySecret) -> None:
        """Release an entry's results as if both parties had attested them. Only for a dry run."""
        if (row := decided_table.find(connection, position)) is not None:
            attestation = (self._sp, row[0], row[2], f"{secret.broker} {secret.investor}")
            self._judge(connection, position, secret, [attestation], row)

    def retry(self, connection: sqlite3.Connection, item: WorkItem) -> None:
        """Queue an answer or a third party's copy that was set aside."""
        for outcome, key_id, finality in outcome_table.find_with_finality(
            connection, item.key.partition("/")[0]
        ):
            secret = self._secrets.by_id(key_id)
            if secret is not None:
                self._answering.retry(connection, item, secret, outcome, finality)

    def invalidate_workers(self) -> None:
        """Invalidate match workers' pending output, after the writer matched outside ledger order."""
        self._released += 1

    def release_provisionally(self, connection: sqlite3.Connection, position: int) -> None:
        """Release as provisional the results at a position that await the counterparty's node."""
        key_id = decided_table.key_at(connection, position, OPEN)
        secret = self._secrets.by_id(key_id) if key_id is not None else None
        if secret is not None:
            self._released += 1
            decided_table.set_finality(connection, position, PROVISIONAL)
            self._answering.queue(
                connection, secret, outcome_table.results_at(connection, position), Finality.PROVISIONAL
            )

    def queue_answers_of_day(self, connection: sqlite3.Connection, lei: str, day: datetime.date) -> None:
        """Queue all released answers from a business day on, for an institution that failed over here.

        It may have received some through its other provider, with the same ids.
        """
        for secret in self._secrets.for_institution(lei, since=day):
            self._deliveries.queue_held_back(connection, lei, secret.key_id)
            # All results are needed: each lists only the funds whose status changed.
            for outcome, is_provisional in outcome_table.released_with_key(connection, secret.key_id):
                finality = Finality.PROVISIONAL if is_provisional else Finality.FINAL
                self._answering.queue(connection, secret, [outcome], finality)

    def _is_attested_here(self, secret: DaySecret) -> bool:
        return any(
            map(self._has_keys, {secret.broker, secret.investor} & self._network_state.served_by(self._sp))
        )

    def was_acting(self, secret: DaySecret, position: int) -> bool:
        """Return whether this provider acted for either party at a ledger position."""
        sides = (secret.broker, secret.investor)
        return any(self._network_state.delegation(lei, self._sp, position) for lei in sides)

    def _check_subject(self, connection: sqlite3.Connection, position: int, secret: DaySecret) -> None:
        """Raise unless the attested position is an earlier entry encrypted with the same secret."""
        is_known = decrypted_table.key_at(connection, position) == secret.key_id
        if not is_known and not is_deferred(connection, position, secret.key_id):
            raise AttestationInvalidError(
                f"attests position {position}, which was encrypted with a different secret"
            )

    def _judge(
        self,
        connection: sqlite3.Connection,
        position: int,
        secret: DaySecret,
        attestations: Sequence[tuple[str, str, str, str]],
        decided: tuple[str, str, str, bool] | None = None,
        *,
        is_own: bool = False,
    ) -> None:
        """Compare the attestations for a position with this node's decision, and update finality.

        attestations: each SP's digest, contract and sides. decided: this node's digest, finality, contract
        and whether attestation is due, if known. is_own: and whether this node has just attested.
        """
        row = decided or decided_table.find(connection, position)
        if row is None:
            return
        digest, finality, own, due = row
        if due and is_own:  # attested before this store was rebuilt
            decided_table.mark_attested(connection, (position,))
        unequal = [(sp, contract) for sp, other, contract, _ in attestations if other != digest]
        if unequal and self._secrets.has_gaps(secret.broker, secret.investor):
            if finality in (OPEN, PROVISIONAL):  # depends on a destroyed day that others could read
                decided_table.mark_unknown(connection, position)
            return
        if unequal:
            if finality != DISPUTED:
                self._dispute(connection, position, secret, finality, own, unequal)
            return
        sides = {lei for _, _, _, names in attestations for lei in names.split()}
        if finality in (OPEN, PROVISIONAL) and {secret.broker, secret.investor} <= sides:
            decided_table.set_finality(connection, position, FINAL)
            if self._secrets.has_gaps(secret.broker, secret.investor):
                decided_table.mark_openings_final(connection, position)
            held = self._records.take_results(position)
            results = held if held is not None else outcome_table.results_at(connection, position)
            self._answering.queue(connection, secret, results, Finality.FINAL)

    def _dispute(
        self,
        connection: sqlite3.Connection,
        position: int,
        secret: DaySecret,
        finality: str,
        own: str,
        unequal: Sequence[tuple[str, str]],
    ) -> None:
        decided_table.set_finality(connection, position, DISPUTED)
        others = ", ".join(f"{sp} with matching version {contract}" for sp, contract in unequal)
        code = "alarm_disputed_released" if finality == FINAL else "alarm_disputed"
        text = CodedText(code, position=position, others=others, version=own)
        raise_alarm(connection, f"disputed/{position}", text)
        if finality == PROVISIONAL:
            self._answering.queue(
                connection, secret, outcome_table.results_at(connection, position), Finality.WITHDRAWN
            )


def _concerns_lost_trade(connection: sqlite3.Connection, decision: Decision, position: int) -> bool:
    """Return whether a decision touches a trade of unknown state not opened at `position`."""
    opened = {record.opened for record in decision.changes.values() if isinstance(record, Half)} - {position}
    return any(decided_table.key_at(connection, one, UNKNOWN) is not None for one in opened)
