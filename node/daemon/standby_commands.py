"""Carry out operators' commands on a standby: take over, reload, and fetch the active host's settings."""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial

from adapters.errors import YakujoError
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.settings import NodeSettings, SettingsError, load_settings
from node.core.base.private_file import write_private
from node.core.keys.files import KeyFileError
from node.core.keys.keyring import KeyRing
from node.core.ledger.ledger import Ledger
from node.core.store.store import Store
from node.daemon.host_monitor import host_address
from node.daemon.operator_commands import FETCH_SETTINGS, READ_AGAIN, TAKE_OVER, OperatorCommand
from node.daemon.outside_folders import find_folder_problems
from node.daemon.reload import OperatorResult
from node.daemon.settings_diff import diff_keys, diff_node_settings, merge_reloadable
from node.daemon.settings_transfer import fetch_settings
from node.daemon.standby import Standby
from node.operations.backup.settings_copy import FETCHED_FILE
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.client import Client, clear_mapping_cache
from node.pipeline.publishing.host_state import describe_standby
from node.workflow.users.checks import find_page_problems


@dataclass(slots=True)
class StandbyCommands:
    """Answers the commands to a standby. reloaded: set once the replica must restart with new settings."""

    current: Callable[[], NodeSettings]
    apply_settings: Callable[[NodeSettings], None]
    ring: KeyRing
    store: Store
    ledger: Ledger
    reloaded: asyncio.Event = field(default_factory=asyncio.Event)
    _running: asyncio.Future[tuple[Standby, NetworkState]] = field(default_factory=asyncio.Future)
    _turn: asyncio.Lock = field(default_factory=asyncio.Lock)

    def attach(self, standby: Standby, network_state: NetworkState) -> None:
        """Direct the commands to a replica that has just started."""
        self.reloaded.clear()
        self._running.set_result((standby, network_state))

    async def answer(self, question: bytes) -> bytes:
        """Carry out one command, and return its encoded result."""
        async with self._turn:
            try:
                result = await self._carry_out(OperatorCommand.model_validate_json(question).word)
            except (SettingsError, KeyFileError, OSError) as error:
                result = OperatorResult(refused=tuple(str(error).splitlines()))
        return result.model_dump_json().encode()

    async def _carry_out(self, word: str) -> OperatorResult:
        standby, network_state = await asyncio.shield(self._running)
        settings = self.current()
        if word == TAKE_OVER:
            return await standby.take_over()
        if word == READ_AGAIN:
            return await self._reload(settings, network_state)
        if word == FETCH_SETTINGS:
            exported = await fetch_settings(self.ledger, host_address(settings.sp), self.ring)
            await asyncio.to_thread(write_private, settings.data_folder / FETCHED_FILE, exported)
            return OperatorResult()
        return OperatorResult(refused=(self.store.read(partial(describe_standby, sp=settings.sp)),))

    async def _reload(self, before: NodeSettings, network_state: NetworkState) -> OperatorResult:
        after = await asyncio.to_thread(load_settings, before.file) if before.file else before
        clients = await asyncio.to_thread(_build_clients, after, network_state)
        added = await asyncio.to_thread(self.ring.read_added)
        self.ring.add(added)
        changes = (
            *diff_keys(clients, self.ring.keys.institutions, added),
            *diff_node_settings(before, after),
        )
        self.apply_settings(merge_reloadable(before, after).model_copy(update={"clients": after.clients}))
        self._running = asyncio.Future()
        self.reloaded.set()
        await asyncio.shield(self._running)
        done = ("the standby has loaded its settings", *(one.text for one in changes))
        return OperatorResult(done=done, changes=changes)


def _build_clients(settings: NodeSettings, network_state: NetworkState) -> dict[str, Client]:
    """Build the clients as a takeover would. Raises SettingsError with all their errors."""
    clear_mapping_cache()
    clients, errors = {}, list(find_page_problems(settings.page)) if settings.page else []
    for one in settings.clients:
        faults = (one.link.standby_obstacle, *find_folder_problems(one.link))
        errors += [f"client {one.name}: {fault}" for fault in faults if fault]
        try:
            clients[one.name] = build_client(one, network_state.now, settings.provider_bic)
            clients[one.name].format.load_secrets()
        except (YakujoError, OSError) as error:
            errors.append(str(error))
    if errors:
        raise SettingsError("\n".join(errors))
    return clients
