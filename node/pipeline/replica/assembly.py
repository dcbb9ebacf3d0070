"""Wire together the components that apply the ledger to a store, for a running node and for audits."""

import asyncio
from collections.abc import Callable, Mapping, Sequence
from datetime import date, datetime, time
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from types import MappingProxyType
from zoneinfo import ZoneInfo

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from adapters.clock import epoch_microseconds
from node.consortium.encryption.day_secrets import DaySecrets
from node.consortium.encryption.document_store import DocumentStore
from node.consortium.encryption.self_encryption import SelfCipher
from node.consortium.network.network_file import Network
from node.consortium.network_state.ledger_time import (
    to_local_time,
    to_microseconds,
)
from node.consortium.network_state.replay import load_network_state
from node.consortium.network_state.state import NetworkState
from node.consortium.securities.cross_reference import open_cross_reference
from node.consortium.setup.settings import NodeSettings
from node.core.base.named_tasks import first_exception
from node.core.base.worker_process import Worker
from node.core.keys.keyring import KeyRing
from node.core.keys.node_keys import NodeKeys
from node.core.ledger.ledger import Ledger
from node.core.store.set_aside import clear_other_alarms
from node.core.store.store import STORE_FILE, Store
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.client import Client
from node.pipeline.contracts.attester import Attester
from node.pipeline.contracts.deferral import DeferralQueue
from node.pipeline.contracts.finality import FinalityTracker
from node.pipeline.contracts.records import MatchStateCache
from node.pipeline.contracts.submissions import SubmissionProcessor
from node.pipeline.contracts.versions import MatchingVersion, VersionSelector, installed_contracts
from node.pipeline.inbound.client_changes import separate_client_data
from node.pipeline.inbound.unknown_codes.journal import PURPOSE, restore_waiting
from node.pipeline.match_workers.pool import MatchWorkerPool
from node.pipeline.outbound.copy_scopes import apply_copy_scopes
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.publishing.block_builder import BlockKey
from node.pipeline.publishing.host_records import HostRecords, RecordHandler
from node.pipeline.publishing.host_state import is_following
from node.pipeline.publishing.origins import OriginRecorder
from node.pipeline.replica.checkpoints import CheckpointHandler
from node.pipeline.replica.day_shredder import DayShredder
from node.pipeline.replica.entry_applier import EntryApplier, EntryHandlers
from node.pipeline.replica.governance import GovernanceHandler
from node.pipeline.replica.ledger_head import read_ledger_head
from node.pipeline.replica.own_documents import OwnDocumentHandler
from node.pipeline.replica.recovery_end import finish_recovery
from node.pipeline.replica.replica import CatchUpReporter, Replica, Watcher
from node.pipeline.settlement.dispatch.instructor import SettlementInstructor
from node.pipeline.settlement.recovery.recovery import DispatchRecovery
from node.pipeline.settlement.status.custodian_responses import CustodianResponseHandler
from node.pipeline.trade_notes.recorder import CaseworkRecorder

TAKEN_UP_MAX = 500  # deferred entries per transaction
PASSED_OVER_MAX = 5_000  # blocks scanned per transaction


MakeHandlers = Callable[[str, NetworkState, KeyRing, DeliveryRouter], EntryHandlers]


async def build_replica(
    settings: NodeSettings,
    network: Network,
    ring: KeyRing,
    store: Store,
    ledger: Ledger,
    *,
    changed: asyncio.Event,
    watcher: Watcher = lambda _, __: None,
    make_handlers: MakeHandlers | None = None,
    judges: Sequence[Worker] = (),
    records: Mapping[str, RecordHandler] = MappingProxyType({}),
    is_restore: bool = False,
) -> tuple[dict[str, Client], DeliveryRouter, EntryHandlers, Replica]:
    """Build the clients, delivery queue, entry handlers and replica, and apply deferred entries."""
    network_state = NetworkState(network)
    network_state.guests.enabled = settings.guests.sponsors
    network_state.cross_reference = open_cross_reference(settings.data_folder)
    known = await _load_known_network(settings, network, store, ledger, is_restore=is_restore)
    clients = {c.name: build_client(c, known, settings.provider_bic) for c in settings.clients}
    await store.write(partial(separate_client_data, clients=clients))
    deliveries = DeliveryRouter(settings.sp, clients, network_state.id.hex(), network_state)
    handlers = (make_handlers or build_handlers)(settings.sp, network_state, ring, deliveries)
    handlers.governance.ring, handlers.own.guests.settings = ring, settings.guests
    application = EntryApplier(handlers, looks_ahead=True)
    await _resume_stored(store, application, deliveries, clients)
    await _apply_skipped(store, application, deliveries, business_date(network))
    replica = Replica(
        sp=settings.sp,
        network_state=network_state,
        store=store,
        ledger=ledger,
        application=application,
        changed=changed,
        progress=CatchUpReporter(watcher),
        judges=MatchWorkerPool(judges, network_state, deliveries, ring) if judges else None,
    )
    today, boxes = business_date(network), SelfCipher(network_state.id, settings.sp, ring)
    midnight = datetime.combine(today, time.min, ZoneInfo(network.time_zone))
    replica.own.read_origins(OriginRecorder(boxes), to_microseconds(midnight))
    waiting = partial(restore_waiting, SelfCipher(network_state.id, settings.sp, ring, PURPOSE))
    replica.own.read_records(waiting, HostRecords(boxes, records).restore_from)
    replica.own.after_replay = partial(finish_recovery, settings)
    recovery = DispatchRecovery(deliveries, handlers.instructing)
    replica.own.after_restore, replica.own.continue_review = recovery.finish, recovery.continue_review
    replica.own.host = settings.standby.host if settings.standby is not None else None
    deliveries.begin(today, lambda: replica.own.is_restoring)
    return clients, deliveries, handlers, replica


async def _resume_stored(
    store: Store, application: EntryApplier, deliveries: DeliveryRouter, clients: Mapping[str, Client]
) -> None:
    """Load the stored state, adapt the queues to the clients' files, and apply the deferred entries."""
    await store.write(clear_other_alarms)
    await store.write(application.load_stored)
    await store.write(partial(apply_copy_scopes, deliveries=deliveries, clients=clients))
    while await store.write(partial(application.apply_deferred, count=TAKEN_UP_MAX)):
        pass


async def _apply_skipped(
    store: Store, application: EntryApplier, deliveries: DeliveryRouter, today: date
) -> None:
    """Apply what an earlier release has skipped."""
    # A skipped answer may call for a replacement. A standby must leave that to its active host.
    if store.read(is_following):
        deliveries.begin(today, lambda: True)
    while await store.write(partial(application.apply_skipped, count=PASSED_OVER_MAX)):
        pass


async def _load_known_network(
    settings: NodeSettings, network: Network, store: Store, ledger: Ledger, *, is_restore: bool
) -> Network:
    """Return the network to build clients with. A new or restored store may predate their institutions."""
    known = await store.write(lambda connection: load_network_state(connection, network).now)
    wanted = {one.institution for one in settings.clients}
    if wanted <= known.by_lei.keys() or (not is_restore and (await store.write(read_ledger_head)).sequence):
        return known
    with TemporaryDirectory(prefix="admissions-", dir=settings.data_folder) as folder:
        async with Store(Path(folder) / STORE_FILE) as scratch:
            return await _replay_until_admitted(wanted, network, scratch, ledger)


async def _replay_until_admitted(leis: set[str], network: Network, scratch: Store, ledger: Ledger) -> Network:
    """Apply the ledger without any member's keys, until it has admitted these institutions or ends."""
    network_state, changed = NetworkState(network), asyncio.Event()
    ring = KeyRing(NodeKeys(Ed25519PrivateKey.generate(), {}))
    application = EntryApplier(build_handlers("", network_state, ring, DeliveryRouter("", {})))
    await scratch.write(application.load_stored)
    replica = Replica(
        sp="",
        network_state=network_state,
        store=scratch,
        ledger=ledger,
        application=application,
        changed=changed,
        progress=CatchUpReporter(),
    )
    try:
        async with asyncio.TaskGroup() as group:
            reading = group.create_task(replica.run(), name="admissions")
            end = group.create_task(replica.caught_up.wait(), name="end of admissions")
            end.add_done_callback(lambda _: changed.set())
            while not end.done() and not leis <= network_state.now.by_lei.keys():
                await changed.wait()
                changed.clear()
            reading.cancel()
            end.cancel()
    except BaseExceptionGroup as failed:
        raise first_exception(failed) from failed
    return await scratch.write(lambda _: network_state.now)


def build_handlers(
    sp: str,
    network_state: NetworkState,
    ring: KeyRing,
    deliveries: DeliveryRouter,
    contracts: Mapping[str, MatchingVersion] | None = None,
) -> EntryHandlers:
    """Build the handlers of ledger entries. contracts: by id; defaults to those of this release."""
    secrets = DaySecrets(sp, network_state, ring)
    records = MatchStateCache()
    deliveries.set_record_source(records.get)
    instructing = SettlementInstructor(network_state, deliveries)
    results = FinalityTracker(
        sp=sp,
        network_state=network_state,
        secrets=secrets,
        has_keys=ring.has_institution,
        deliveries=deliveries,
        records=records,
        instructing=instructing,
    )
    submissions = SubmissionProcessor(network_state, results, deliveries, records)
    versions = VersionSelector(
        network_state.contracts, installed_contracts() if contracts is None else contracts
    )
    deferral = DeferralQueue(network_state.contracts, versions)
    documents = DocumentStore(network_state, ring)
    casework = CaseworkRecorder(network_state, secrets.own)
    custodians = CustodianResponseHandler(network_state, secrets.own, instructing, deliveries)
    shredding = DayShredder(network_state, secrets, submissions, ring, (casework, custodians))
    return EntryHandlers(
        network_state=network_state,
        secrets=secrets,
        documents=documents,
        deferral=deferral,
        governance=GovernanceHandler(sp, network_state, secrets, shredding, deferral),
        checkpoints=CheckpointHandler(sp, network_state, BlockKey(sp, network_state, ring.signing)),
        submissions=submissions,
        results=results,
        deliveries=deliveries,
        attesting=Attester(sp, network_state, secrets, ring),
        casework=casework,
        custodians=custodians,
        own=OwnDocumentHandler(sp, network_state, instructing, ring),
        instructing=instructing,
    )


def business_date(network: Network) -> date:
    """Return the current date in the network's time zone."""
    return to_local_time(epoch_microseconds(), network.time_zone).date()
