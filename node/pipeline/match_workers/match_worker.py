"""A worker process that applies encrypted entries as the writer would, on a recording connection.

python -m node.pipeline.match_workers.match_worker
"""

from collections.abc import Sequence

import structlog

from adapters.clock import epoch_microseconds
from adapters.errors import YakujoError
from canonical.contracts.facade import clear_part_caches
from node.consortium.encryption.cipher import DaySecret, EncryptionError, decrypt_entry
from node.consortium.network.network_file import Network
from node.consortium.network_state.ledger_time import to_local_time
from node.consortium.network_state.replay import replay_acts
from node.consortium.network_state.state import NetworkState
from node.consortium.securities.cross_reference import open_cross_reference
from node.consortium.setup.settings import NodeSettings
from node.core.base.log_throttle import ThrottledLog
from node.core.base.worker_process import run_worker
from node.core.ledger.entry import EntryKind
from node.core.store.internal_errors import describe_error
from node.core.store.store import STORE_FILE
from node.pipeline.contracts.attestation import AttestationInvalidError
from node.pipeline.contracts.finality import FinalityTracker
from node.pipeline.contracts.matcher import DecryptedEntry
from node.pipeline.contracts.records import MatchStateCache
from node.pipeline.contracts.submissions import SubmissionProcessor
from node.pipeline.contracts.versions import VersionSelector, installed_contracts
from node.pipeline.funds.table import refresh_rows
from node.pipeline.match_workers.batch import (
    NOTHING,
    MatchBatch,
    MatchOutput,
    MatchWorkerSetup,
    PositionedEntry,
)
from node.pipeline.match_workers.recording_connection import LeftToWriterError, Statement, open_recording
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.outbound.pending_delivery import PendingDelivery
from node.pipeline.settlement.dispatch.instructor import SettlementInstructor

log = structlog.get_logger(__name__)


class MatchWorker:
    """Matches batches of ledger entries in a worker process, one at a time. Single-threaded."""

    def __init__(self, setup: MatchWorkerSetup) -> None:
        network = Network.model_validate_json(setup.network)
        self._setup = setup
        self._connection = open_recording(setup.store)
        self._network_state = NetworkState(network)
        self._network_state.cross_reference = open_cross_reference(setup.store.parent)
        self._learned = -1
        self._institutions = frozenset[str]()
        self._knows_clients = False
        self._secrets: dict[bytes, DaySecret] = {}
        self._versions = VersionSelector(self._network_state.contracts, installed_contracts())
        self._deliveries = DeliveryRouter(setup.sp, {}, self._network_state.id.hex(), self._network_state)
        self._deliveries.begin(setup.first_day, lambda: False)
        self._records = MatchStateCache(checks_ids=False)
        self._deliveries.set_record_source(self._records.get)
        self._results = FinalityTracker(
            sp=setup.sp,
            network_state=self._network_state,
            secrets=_NoSecrets(),
            has_keys=lambda lei: lei in self._institutions,
            deliveries=self._deliveries,
            records=self._records,
            instructing=SettlementInstructor(self._network_state, self._deliveries),
        )
        self._submissions = SubmissionProcessor(
            self._network_state, self._results, self._deliveries, self._records
        )
        self._lines = ThrottledLog(log)
        self._before: tuple[int, Sequence[Statement]] = (0, ())  # the last batch's writes: see `begun`

    def match_batch(self, lot: MatchBatch) -> MatchOutput | None:
        """Match a batch and return the rows to store; None if the writer must apply it itself."""
        if not lot.entries:
            self._records.forget()
            self._secrets.clear()
            clear_part_caches()
            self._before = (0, ())
            return NOTHING
        with self._connection.transaction(*self._before) as written:
            self._learn(lot)
            if not self._knows_clients:
                self._records.forget()
                return None
            try:
                rows = self._rows(lot.entries, written)
                before, halves = len(written), list(self._records.ids.unwritten.values())
                self._submissions.finish(self._connection)
            except Exception as error:  # noqa: BLE001 - the writer hits it too and raises the alarm
                if not isinstance(error, LeftToWriterError):
                    log.warning("match_batch_left_to_writer", error=describe_error(error))
                self._records.forget()
                return None
            self._before = (lot.upto, written)
            return MatchOutput(rows, written[before:], halves)

    def close(self) -> None:
        """Close the connection to the store."""
        self._connection.close()

    def _learn(self, lot: MatchBatch) -> None:
        self._learned = replay_acts(self._network_state, self._connection, self._learned)
        refresh_rows(self._connection, self._network_state.fund_rows)
        self._institutions = lot.institutions
        for secret in map(DaySecret, *zip(*lot.secrets, strict=True)) if lot.secrets else ():
            self._secrets[secret.key_id] = secret
        for name, document in lot.rules.items():
            self._network_state.agreed.add_document(name, document)
        if lot.served is not None:
            self._knows_clients = False
            try:
                clients, removed = lot.served.build_clients(self._network_state.now, self._setup.provider_bic)
            except (YakujoError, OSError) as error:
                log.warning("match_workers_disabled_until_reload", reason=str(error))
                return
            self._deliveries.serve({**removed, **clients})
            self._deliveries.serve(clients)
            self._knows_clients = True

    def _rows(
        self, entries: Sequence[PositionedEntry], written: list[Statement]
    ) -> dict[int, list[Statement]]:
        """Do as node.pipeline.replica.entry_applier does, but each step for all entries.

        See node.pipeline.contracts.matcher.

        written: by the connection, as it goes on.
        """
        plaintexts = {one.position: self._plaintext(one) for one in entries}
        opened = [
            self._opened(one, plaintext)
            for one in entries
            if one.entry.kind is not EntryKind.ATTESTATION
            and (plaintext := plaintexts[one.position]) is not None
        ]
        decided = zip(opened, self._submissions.deciding.decide(self._connection, opened), strict=True)
        rows, answers = dict[int, list[Statement]](), dict[int, list[PendingDelivery]]()
        with self._deliveries.collect() as due:
            for one in entries:
                before, plaintext = len(written), plaintexts[one.position]
                if plaintext is not None and one.entry.kind is EntryKind.ATTESTATION:
                    self._attested(one, plaintext)
                elif plaintext is not None:
                    self._submissions.store_one(self._connection, *next(decided))
                rows[one.position], answers[one.position] = written[before:], due.copy()
                due.clear()
        for position, own in answers.items():
            before = len(written)
            for answer in own:
                answer.queue(self._connection)
            rows[position] += written[before:]
        return rows

    def _plaintext(self, one: PositionedEntry) -> bytes | None:
        """Decrypt an entry; log and return None on failure."""
        try:
            return decrypt_entry(one.entry, self._secrets[one.entry.key_id], one.sp)
        except EncryptionError as error:
            self._lines.warning("ledger_entry_skipped", position=one.position, sp=one.sp, reason=str(error))
            return None

    def _opened(self, one: PositionedEntry, plaintext: bytes) -> DecryptedEntry:
        contract = self._versions.at(one.position)
        assert contract is not None, "the writer has seen to it"
        at = to_local_time(one.time, self._network_state.genesis.time_zone)
        return DecryptedEntry(one.sp, one.position, at, plaintext, self._secrets[one.entry.key_id], contract)

    def _attested(self, one: PositionedEntry, plaintext: bytes) -> None:
        secret = self._secrets[one.entry.key_id]
        try:
            self._results.record_attestation(self._connection, one.sp, one.position, plaintext, secret)
        except AttestationInvalidError as error:
            self._lines.warning("ledger_entry_skipped", position=one.position, sp=one.sp, reason=str(error))


class _NoSecrets:
    """A stand-in for DaySecrets: workers never get destroyed days, and never read other days."""

    def has_gaps(self, broker: str, investor: str) -> bool:  # noqa: ARG002 - as DaySecrets has it
        return False

    def by_id(self, key_id: bytes) -> DaySecret | None:  # noqa: ARG002 - as DaySecrets has it
        raise LeftToWriterError("an earlier day's secret")

    def for_institution(self, lei: str, since: object = None) -> list[DaySecret]:  # noqa: ARG002 - as DaySecrets has it
        raise LeftToWriterError("all secrets of an institution")


def build_worker_setup(settings: NodeSettings, network: Network) -> MatchWorkerSetup:
    """Build the start-up parameters of a node's match workers."""
    return MatchWorkerSetup(
        sp=settings.sp,
        store=settings.data_folder.absolute() / STORE_FILE,
        network=network.model_dump_json(),
        provider_bic=settings.provider_bic,
        first_day=to_local_time(epoch_microseconds(), network.time_zone).date(),
    )


if __name__ == "__main__":
    run_worker(lambda setup: MatchWorker(setup).match_batch)
