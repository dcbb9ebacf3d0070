"""The tasks that read and answer clients' messages, and when they start."""

import asyncio
from collections.abc import Callable, Iterable, Iterator
from datetime import date
from functools import partial
from itertools import chain

from node.consortium.network_state.state import NetworkState
from node.consortium.setup.settings import NodeSettings
from node.core.base.named_tasks import NamedTask, run_together
from node.core.store.store import Store
from node.daemon.startup_replay import StartupReplay
from node.onboarding.shadow.intake import ShadowIntake
from node.operations.monitoring.alarm_owners import end_orphaned_alarms
from node.pipeline.inbound.client_changes import ClientServices
from node.pipeline.inbound.decrypting_intake import DecryptingIntake
from node.pipeline.preview.previewer import Previewer
from node.pipeline.publishing.lease import HostLease
from node.pipeline.publishing.recovery_state import read_recovery
from node.pipeline.publishing.replication import LedgerReplication
from node.reporting.inspection.possible_loss import narrow_possible_loss
from node.web.api.service import ApiService
from node.workflow.action_handlers.dispatcher import ActionDispatcher


async def start_serving(
    settings: NodeSettings,
    store: Store,
    replication: LedgerReplication,
    caught_up: asyncio.Event,
    *tasks: Iterator[NamedTask],
) -> Iterable[NamedTask]:
    """Start the replication, and return its task with those that read or answer clients' messages.

    In a recovery they all wait for the end of the replay: until then the store passes through states that
    the lost host has long left, such as a rejected message that is still unread.
    """

    async def start() -> Iterable[NamedTask]:
        await replication.start()
        return chain([("replication", replication.run())], *tasks)

    async def run_after_replay() -> None:
        await caught_up.wait()
        await asyncio.to_thread(narrow_possible_loss, settings)
        await run_together(await start())

    await end_orphaned_alarms(settings, store)
    return [("clients", run_after_replay())] if store.read(read_recovery) else await start()


def list_action_tasks(
    desk: ActionDispatcher | None,
    serving: ClientServices,
    queued: asyncio.Event,
    network_state: NetworkState,
    today: Callable[[], date],
) -> Iterator[NamedTask]:
    """Yield the task that handles users' actions."""
    if desk is not None:
        rules = partial(network_state.agreed.known, but=frozenset())
        desk.is_closed = partial(network_state.moves.is_closed, sp=serving.deliveries.sp)
        previewer = Previewer(serving.store, network_state, serving.deliveries, today)
        yield "acts", desk.run(serving.inbound.store_arrival, serving.store, queued, rules, previewer)


def list_pipeline_tasks(
    serving: ClientServices, api: ApiService | None, caught_up: asyncio.Event, lease: HostLease
) -> Iterator[NamedTask]:
    """Yield the inbound and outbound tasks, and the API's."""
    yield "inbound", serving.inbound.run()
    yield "lost messages", _read_lost_again(serving, caught_up)
    yield "parts", serving.inbound.watch_parts()
    yield "waiting messages", serving.inbound.watch_waiting(caught_up)
    serving.outbound.caught_up = caught_up
    yield "outbound", serving.outbound.run()
    if api is not None:
        yield "api", lease.run_while_held(partial(api.run, serving.inbound.receive))


def list_link_tasks(
    serving: ClientServices, decrypting: DecryptingIntake, copies: ShadowIntake | None, first: StartupReplay
) -> Iterator[NamedTask]:
    """Yield the tasks of the links and of their OpenPGP keyrings. copies: only in a shadow node."""
    yield "keyrings", decrypting.keyrings.run()
    for kind, link in serving.links.items():
        yield f"{kind} link", first.run_while_serving(partial(link.run, decrypting.receive))
    if copies is not None:
        yield (
            "copies",
            first.run_while_serving(partial(copies.run, decrypting.receive, decrypting.ingest_in_sections)),
        )


async def _read_lost_again(serving: ClientServices, caught_up: asyncio.Event) -> None:
    """Once the ledger is read, reprocess the messages that a restored store never published."""
    await caught_up.wait()
    serving.inbound.wake()
