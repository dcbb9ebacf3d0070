"""Connect the replication with the parts of a node that acknowledge and answer."""

import asyncio
from collections.abc import Callable, Iterable
from datetime import date
from functools import partial
from pathlib import Path

from adapters.link import GroupingLink, Link, StagingLink, implements
from node.consortium.encryption.self_encryption import SelfCipher
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.settings import NodeSettings
from node.core.keys.keyring import KeyRing
from node.daemon.takeover_hooks import list_file_groups
from node.operations.backup.create import SNAPSHOT_MARK
from node.pipeline.clients.staff import staff_name
from node.pipeline.inbound.client_changes import ClientServices
from node.pipeline.publishing.host_records import HostRecords
from node.pipeline.publishing.lease import HostLease
from node.pipeline.publishing.replicated_files import FileGroup
from node.pipeline.publishing.replication import LedgerReplication
from node.pipeline.publishing.standby_updates import PEOPLE
from node.web.api.service import ApiService
from node.workflow.action_handlers.dispatcher import ActionDispatcher


def build_replication(  # noqa: PLR0917 - the parts built by `serve`
    settings: NodeSettings,
    state: NetworkState,
    ring: KeyRing,
    serving: ClientServices,
    web: tuple[ApiService | None, ActionDispatcher | None],
    lease: HostLease,
    today: Callable[[], date],
    is_ledger_safe: Callable[[], bool],
    changed: asyncio.Event,
    applied: asyncio.Event,
) -> LedgerReplication:
    """Build the replication, and have links, API and page wait for it.

    changed: wakes the publisher. applied: set when blocks are read back.
    """

    def institutions() -> dict[str, str]:
        staff = {staff_name(lei): lei for lei in (*ring.keys.institutions, *state.public.sponsors)}
        clients = serving.clients.copy()  # the writer's thread asks too
        return staff | {name: client.institution.lei for name, client in clients.items()}

    def groups() -> dict[str, FileGroup]:
        found = list_file_groups(serving.with_current_clients(settings), ring.keys.institutions)
        return {group.name: group for group in found if settings.standby or group.name != PEOPLE}

    staging = {kind: link for kind, link in serving.links.items() if implements(link, StagingLink)}
    replication = LedgerReplication(
        settings.sp,
        serving.store,
        HostRecords(SelfCipher(state.id, settings.sp, ring)),
        lease=lease,
        today=today,
        institutions=institutions,
        groups=groups,
        last_backup=partial(_read_backup_mark, settings.data_folder),
        staging={client.name for client in settings.clients if client.link.kind in staging},
        is_ledger_safe=lambda: is_ledger_safe() or settings.sp in state.owners,  # no replica is on its host
        changed=changed,
        applied=applied,
        time_zone=state.genesis.time_zone,
    )
    for part in (serving.inbound, serving.outbound, *web):
        if part is not None:
            part.replication = replication
    _connect_links(serving.links.values(), replication)
    return replication


def _connect_links(links: Iterable[Link], replication: LedgerReplication) -> None:
    for link in links:
        if implements(link, StagingLink):
            link.replicate_with(replication.wait_with_files)
        if implements(link, GroupingLink):
            link.acknowledge_after(replication.wait)


def _read_backup_mark(data_folder: Path) -> str:
    try:
        return str((data_folder / SNAPSHOT_MARK).stat().st_mtime_ns)
    except FileNotFoundError:
        return ""
