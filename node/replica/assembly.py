"""Wire together the components that apply the ledger to a store, for a running node and for audits."""

import asyncio
from collections.abc import Callable, Mapping, Sequence
from datetime import date, datetime, time
from functools import partial
from zoneinfo import ZoneInfo

from node.base.worker_process import Worker
from node.casework.taking import Casework
from node.clients.canonical_client import client_of
from node.clients.client import Client
from node.contracts.attesting import Attesting
from node.contracts.deferral import Deferral
from node.contracts.records import Records
from node.contracts.results import Results
from node.contracts.submissions import Submissions
from node.contracts.versions import Contract, Versions, installed_contracts
from node.inbound.client_changes import part_from_others
from node.judges.judges import Judges
from node.keys.keyring import KeyRing
from node.ledger.ledger import Ledger
from node.network.network_file import Network
from node.outbound.deliveries import Deliveries
from node.publishing.flights import BlockKey
from node.publishing.origins import Origins
from node.register.ledger_time import Clock, machine_clock, microseconds_of, on_the_clock
from node.register.register import Register
from node.register.stored import stored_register
from node.replica.acts import Governance
from node.replica.application import EntryApplier, Handlers
from node.replica.checkpoints import Checkpoints
from node.replica.replica import Progress, Replica, Watcher
from node.replica.shredding import Shredding
from node.sealing.day_secrets import DaySecrets
from node.sealing.documents import Documents
from node.sealing.own_boxes import OwnBoxes
from node.settlement.answers import CustodianAnswers
from node.settlement.instructing import Instructing
from node.setup.settings import NodeSettings
from node.store.set_aside import clear_other_alarms
from node.store.store import Store

TAKEN_UP_MAX = 500  # of what has waited, in one transaction
PASSED_OVER_MAX = 5_000  # blocks that are looked through in one


MakeHandlers = Callable[[str, Register, KeyRing, Deliveries], Handlers]


async def applying(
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
) -> tuple[dict[str, Client], Deliveries, Handlers, Replica]:
    """Build the clients, delivery queue, entry handlers and replica, and apply deferred entries."""
    register = Register(network)
    known = await store.write(lambda connection: stored_register(connection, network).now)
    clients = {c.name: client_of(c, known, settings.provider_bic) for c in settings.clients}
    await store.write(partial(part_from_others, clients=clients))
    deliveries = Deliveries(settings.sp, clients, register.id.hex())
    handlers = (make_handlers or handlers_for)(settings.sp, register, ring, deliveries)
    application = EntryApplier(handlers, looks_ahead=True)
    await store.write(clear_other_alarms)
    await store.write(application.learn_stored)
    while await store.write(partial(application.take_up, count=TAKEN_UP_MAX)):
        pass
    while await store.write(partial(application.take_passed_over, count=PASSED_OVER_MAX)):
        pass
    replica = Replica(
        sp=settings.sp,
        register=register,
        store=store,
        ledger=ledger,
        application=application,
        changed=changed,
        progress=Progress(watcher),
        judges=Judges(judges, register, deliveries) if judges else None,
    )
    today = today_by(network, machine_clock)()
    midnight = datetime.combine(today, time.min, ZoneInfo(network.time_zone))
    origins = Origins(OwnBoxes(register.id, settings.sp, ring))
    replica.own.read_origins(origins, microseconds_of(midnight))
    deliveries.begin(today, lambda: replica.own.is_restoring)
    return clients, deliveries, handlers, replica


def handlers_for(
    sp: str,
    register: Register,
    ring: KeyRing,
    deliveries: Deliveries,
    contracts: Mapping[str, Contract] | None = None,
) -> Handlers:
    """Build the handlers of ledger entries. contracts: by id; defaults to those of this release."""
    keys = ring.keys
    secrets = DaySecrets(sp, register, ring)
    records = Records()
    deliveries.learn_from(records.get)
    instructing = Instructing(register, deliveries)
    results = Results(
        sp=sp,
        register=register,
        secrets=secrets,
        institutions=frozenset(keys.institutions),
        deliveries=deliveries,
        records=records,
        instructing=instructing,
    )
    submissions = Submissions(register, results, deliveries, records)
    versions = Versions(register.contracts, installed_contracts() if contracts is None else contracts)
    deferral = Deferral(register.contracts, versions)
    documents = Documents(register, ring)
    casework = Casework(register, secrets.own)
    custodians = CustodianAnswers(register, secrets.own, instructing)
    shredding = Shredding(register, secrets, submissions, keys, (casework, custodians))
    return Handlers(
        register=register,
        secrets=secrets,
        documents=documents,
        deferral=deferral,
        governance=Governance(register, secrets, shredding, deferral),
        checkpoints=Checkpoints(sp, register, BlockKey(sp, register, ring.signing)),
        submissions=submissions,
        results=results,
        attesting=Attesting(sp, register, secrets, keys),
        casework=casework,
        custodians=custodians,
        instructing=instructing,
    )


def today_by(network: Network, clock: Clock) -> Callable[[], date]:
    """Return a function that gives the current date in the network's time zone."""
    return lambda: on_the_clock(clock(), network.time_zone).date()
