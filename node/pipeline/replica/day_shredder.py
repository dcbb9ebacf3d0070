"""A day that an institution has had destroyed: order, signatures and proofs remain, and nothing to read.

The order's transaction deletes the day's trades and secrets from the store, and the firm's other messages of
that day (node.pipeline.replica.destroyed_arrivals). Its files follow (node.daemon.day_cleanup), and then the
private key that could open the secrets again (node.daemon.periodic_tasks). The contract forgets the day's
trades at the nodes of both sides alike. The other party still reads its own trades, until it gives the same
order. A large day is first erased in portions, while the order and all later entries are deferred.

A rejected message has no relationship's secret, and may name no counterparty. So it goes with the day of its
arrival, on its sender's order alone.
"""

import datetime
import sqlite3
from collections import defaultdict
from collections.abc import Iterable

import structlog

from adapters.messages import CodedText
from node.consortium.encryption.cipher import DaySecret
from node.consortium.encryption.day_secrets import DaySecrets, PartyPair
from node.consortium.network_state.state import NetworkState
from node.core.keys.keyring import KeyRing
from node.core.store import decrypted_table
from node.core.store.alarms import raise_alarm
from node.core.store.history import recall_for_destruction, recall_highest
from node.core.store.lifetimes import SETTINGS, TABLES, Destruction, Setting, StoreTable, import_owners
from node.core.store.replicated_rows import without_recording
from node.core.store.set_aside import remove_destroyed, savepoint
from node.pipeline.contracts.deferral import list_deferred_shreds
from node.pipeline.contracts.entry_judgements import EntryJudgement, encode_judgements
from node.pipeline.contracts.submissions import SubmissionProcessor
from node.pipeline.contracts.versions import MatchingVersion
from node.pipeline.history import message_state
from node.pipeline.publishing import workload
from node.pipeline.publishing.outbox import queue_attestation, remove_with_keys
from node.pipeline.publishing.standby_updates import rewind_released
from node.pipeline.replica.destroyed_arrivals import purge_arrivals, read_cleaned_days
from node.pipeline.settlement.status.custodian_responses import CustodianResponseHandler
from node.pipeline.trade_notes.earlier_holds import delete_earlier_holds
from node.pipeline.trade_notes.recorder import CaseworkRecorder, delete_trade_notes

log = structlog.get_logger(__name__)


class DayShredder:
    """Destroys a day's data on an institution's order. Used only by the writer thread."""

    def __init__(
        self,
        network_state: NetworkState,
        secrets: DaySecrets,
        submissions: SubmissionProcessor,
        ring: KeyRing,
        of_institutions: tuple[CaseworkRecorder, CustodianResponseHandler],
    ) -> None:
        self._network_state = network_state
        self._secrets = secrets
        self._submissions = submissions
        self._ring = ring
        self._casework, self._custodians = of_institutions
        self._erased = set[bytes]()  # by `erase_portion`. After a restart it finds nothing to erase there

    def recall(self, connection: sqlite3.Connection, lei: str, day: datetime.date) -> None:
        """Recall the archived trades that `take` needs, all or none. Raises ArchivedDayError."""
        of_the_day = self._secrets.for_institution(lei, day, day)
        with savepoint(connection):
            recall_for_destruction(connection, [one.key_id for one in of_the_day])

    def erase_portion(
        self, connection: sqlite3.Connection, lei: str, day: datetime.date, contract: MatchingVersion
    ) -> bool:
        """Erase some relationships of a large day from the matching state; False if `take` can do the rest.

        That is most of the work. Relationships share no state, so the result is the same as all at once.
        """
        keys = defaultdict[PartyPair, list[bytes]](list)
        for one in self._secrets.for_institution(lei, day, day):
            if one.key_id not in self._erased:
                keys[one.broker, one.investor].append(one.key_id)
        portion, size = list[bytes](), 0
        for own in keys.values():
            portion += own
            size += sum(decrypted_table.count_live_under(connection, key_id) for key_id in own)
            if size > workload.DESTRUCTION_PORTION:
                leaned = self._submissions.forget(connection, portion, contract)
                self._queue_standing_state(connection, (), (), leaned)
                self._erased.update(portion)
                return True
        return False

    def take(
        self, connection: sqlite3.Connection, lei: str, day: datetime.date, contract: MatchingVersion
    ) -> None:
        """Destroy this node's data for an institution's day. contract: the version at the order."""
        of_the_day = self._secrets.for_institution(lei, day, day)
        left = [one.key_id for one in of_the_day if one.key_id not in self._erased]
        leaned = self._submissions.forget(connection, left, contract)
        self._erased.difference_update(one.key_id for one in of_the_day)
        idle = self._secrets.list_idle_since(lei, day)
        self._queue_standing_state(connection, of_the_day, idle, leaned)
        waiting = list_deferred_shreds(connection)  # later orders, applied in their turn
        gone = [one for one in of_the_day if self._is_for_nobody_here(one, waiting)]
        is_left = False
        for firm in (
            lei,
            *(one.id for one in self._network_state.guests.of_sponsor(lei)),
        ):  # they share its keys
            self._custodians.forget(connection, firm, day)
            is_left |= self._casework.delete_actions(connection, firm, day)
        if is_left or any(self._secrets.opens_without_day_key(connection, one.key_id) for one in gone):
            raise_alarm(connection, f"not destroyed/{day}", CodedText("alarm_not_destroyed", day=day))
        if self._ring.has_institution(lei) and day not in read_cleaned_days(connection, lei):
            purge_arrivals(connection, self._network_state, lei, day)
        with without_recording(connection):  # a record of a deletion would name its reference
            _purge(connection, [one.key_id for one in gone])
        delete_earlier_holds(connection, day)
        recall_highest(connection)
        rewind_released(connection)
        remove_with_keys(connection, [one.key_id for one in gone])
        self._secrets.forget(connection, gone)
        log.info("day_destroyed", day=day.isoformat(), secrets=len(gone))

    def _queue_standing_state(
        self,
        connection: sqlite3.Connection,
        of_the_day: Iterable[DaySecret],
        idle: Iterable[PartyPair],
        leaned: dict[bytes, list[EntryJudgement]],
    ) -> None:
        """Queue the judgements (even if empty) that a node needs to replay the ledger without the day.

        idle: relationships with no later secret to show that the day's secret is gone.
        """
        gone = {one.key_id for one in of_the_day}
        for both in sorted({*idle, *((one.broker, one.investor) for one in of_the_day)}):
            last = self._secrets.latest(*both, gone)
            if last is not None and any(self._secrets.acts_for(lei) for lei in both):
                leaned.setdefault(last, [])
        for key_id, entries in leaned.items():
            for encoded in encode_judgements(entries):
                queue_attestation(connection, encoded, key_id, "standing")

    def _is_for_nobody_here(self, secret: DaySecret, waiting: frozenset[tuple[str, datetime.date]]) -> bool:
        """Return whether every party that this node serves has ordered the day destroyed."""
        parties = filter(self._ring.has_institution, (secret.broker, secret.investor))
        return all(
            secret.day in self._network_state.shredded.get(lei, ()) and (lei, secret.day) not in waiting
            for lei in parties
        )


def _purge(connection: sqlite3.Connection, key_ids: Iterable[bytes]) -> None:
    """Overwrite what the store has of submissions under these secrets, and of what clients sent and heard.

    The temporary table `gone` lists their positions and sources; the owner of each table deletes by it.
    """
    connection.execute("CREATE TEMP TABLE IF NOT EXISTS gone (position INTEGER, source TEXT)")
    for key_id in key_ids:
        decrypted_table.list_destroyed(connection, key_id)
        delete_trade_notes(connection, key_id)
    message_state.list_destroyed_parts(connection)
    remove_destroyed(connection, "gone")
    declared: list[StoreTable | Setting] = [*TABLES.values(), *SETTINGS.values()]
    for owner in import_owners(one for one in reversed(declared) if one.destroyed is Destruction.BY_MESSAGE):
        owner.delete_destroyed(connection)
    connection.execute("DROP TABLE gone")
