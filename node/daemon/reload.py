"""Reload the settings files while the node runs: all of them, or none if one has an error.

The exception is a user whose file is gone, who is signed out despite errors elsewhere. The files are the only
state: a node that stops in the middle of a reload reads them at its next start.
"""

import asyncio
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

import structlog

from adapters.errors import YakujoError
from node.consortium.nats.config import settings_problems
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.settings import (
    ClientSettings,
    EmbeddedLedger,
    NodeSettings,
    SettingsError,
    load_client_settings,
    load_settings,
)
from node.consortium.setup.toml_folder import find_listing_error
from node.consortium.setup.user_files import read_user_files
from node.core.base.output_model import OutputModel
from node.core.keys.keyring import KeyRing
from node.core.keys.node_keys import InstitutionKeys
from node.core.store import delivery_table, moved_rows
from node.core.store.store import Job
from node.daemon.outside_folders import create_own_folders, find_absent_folders, find_folder_problems
from node.daemon.ports import ListeningPort
from node.daemon.settings_diff import (
    SettingsChange,
    diff_clients,
    diff_files,
    diff_keys,
    diff_mappings,
    diff_node_settings,
    diff_users,
    merge_reloadable,
)
from node.daemon.startup import find_routes_problem, server_settings
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.client import Client, clear_mapping_cache
from node.pipeline.clients.settings_files import LoadedSettings, digest_settings_files
from node.pipeline.inbound.client_changes import Clients, ClientServices, is_link_closed
from node.web.api.service import ApiService
from node.workflow.users.checks import find_page_problems
from node.workflow.users.files import FOLDER, load_user_settings
from node.workflow.users.roster import build_roster
from node.workflow.users.roster_entry import Entries
from node.workflow.users.sessions import PageSessions

log = structlog.get_logger(__name__)


class OperatorResult(OutputModel):
    """The result of an operator's command, in sentences. changes: a reload's changes, for programs."""

    done: tuple[str, ...] = ()
    refused: tuple[str, ...] = ()
    changes: tuple[SettingsChange, ...] = ()


@dataclass(frozen=True, slots=True)
class _LoadedFiles:
    """The parsed settings files. settings: None if unreadable. files: the digest of each."""

    settings: NodeSettings | None
    clients: Clients
    files: dict[str, str]
    people: Entries = field(default_factory=dict)
    mistakes: list[str] = field(default_factory=list)
    added_keys: dict[str, InstitutionKeys] = field(default_factory=dict[str, InstitutionKeys])


class SettingsReloader:
    """Validates changed settings files and applies them to the running node.

    settings: those at start. taken_over: called with the new settings.
    on_switch: runs in the transaction that switches to the new clients.
    """

    def __init__(
        self,
        settings: NodeSettings,
        serving: ClientServices,
        network_state: NetworkState,
        ring: KeyRing,
        taken_over: Callable[[NodeSettings], None],
        *,
        on_switch: Job[None],
    ) -> None:
        self._keyrings = serving.outbound.keyrings
        self._settings = settings
        self._serving = serving
        self._network_state = network_state
        self._ring = ring
        self._taken_over = taken_over
        self._on_switch = on_switch
        self._sign_ins = PageSessions(settings.data_folder)
        self._files: dict[str, str] = {}
        self._turn = asyncio.Lock()
        serving.paused.update(self._list_paused(serving.clients))  # the node has started without their links
        self._set_api_clients(settings)

    @property
    def settings(self) -> NodeSettings:
        """The settings in effect."""
        return self._serving.with_current_clients(self._settings)

    async def follow_moves(self) -> None:
        """Close and open the links of moving firms, and drop the clients of those that have left."""
        async with self._turn:
            before = dict(self._serving.clients)
            staying = {name: one for name, one in before.items() if not self._has_left(one.settings)}
            if len(staying) < len(before) or self._list_paused(staying) != self._serving.paused:
                for fault in await self._serving.prepare(staying):  # its link raises the alarm
                    log.warning("moved_client_not_ready", reason=fault)
                await self._switch(staying, before.keys() - staying.keys())
                self._taken_over(self.settings)

    async def _switch(self, wanted: Clients, leaving: set[str]) -> None:
        await asyncio.to_thread(create_own_folders, self._settings, [one.settings for one in wanted.values()])
        serving, paused = self._serving, self._list_paused(wanted)
        gone = [name for name, one in serving.clients.items() if self._has_left(one.settings)]
        before = set(serving.paused)
        closing = (leaving | paused).intersection(serving.clients) - before
        serving.paused.clear()
        serving.paused.update(paused)
        try:
            await serving.commit_change(wanted, closing, self._on_switch)
        except Exception:  # the next attempt must not take these links for closed, or for open
            serving.paused.clear()
            serving.paused.update(before)
            raise
        if gone:  # the firm's other node has these deliveries
            await serving.store.write(partial(moved_rows.replace_queue, clients=gone, rows=[]))

    def _set_api_clients(self, settings: NodeSettings) -> None:
        if isinstance(api := self._serving.doors.get(ApiService.kind), ApiService):
            api.set_configured(settings.clients)

    def _list_paused(self, clients: Clients) -> set[str]:
        state, sp = self._network_state, self._settings.sp
        return {name for name, one in clients.items() if is_link_closed(one.settings, state, sp)}

    def _has_left(self, client: ClientSettings) -> bool:
        return self._network_state.moves.has_left(client.institution, self._settings.sp)

    async def begin(self) -> None:
        """Record which files are in effect: those unchanged since the node read them."""
        if self._settings.file is not None:
            await asyncio.to_thread(self._begin)
        self._serving.published.set()

    def _begin(self) -> None:
        settings, files = self._settings, digest_settings_files(self._settings)
        assert settings.file is not None
        is_known = False
        with suppress(SettingsError):
            is_known = load_settings(settings.file) == settings
        if not is_known:  # the files have changed since the node read them
            own = set(map(str, (settings.file, *settings.client_files, *settings.user_files)))
            files = {file: digest for file, digest in files.items() if file not in own}
        if settings.page is not None:
            self._sign_ins.update_roster(build_roster(settings, self._network_state.now)[0])
            if not find_listing_error(settings.file.parent / FOLDER):
                self._sign_ins.remove_except({file.stem for file in settings.user_files})
        self._files = files
        LoadedSettings(files=files).write(settings.data_folder)

    async def preview(self) -> OperatorResult:
        """Return what a reload would do, without applying it."""
        async with self._turn:
            read, changes = await self._compared()
            await self._serving.abort_change()
            return _outcome(read, changes)

    async def reload(self) -> OperatorResult:
        """Apply the settings files. Concurrent reloads run one after another."""
        async with self._turn:
            read, changes = await self._compared()
            if read.settings is None or read.mistakes:
                await self._serving.abort_change()
                await self._remove_people({one.name for one in changes})
            else:
                self._ring.add(read.added_keys)
                await self._switch(read.clients, self._leaving(read))
                self._set_api_clients(read.settings)
                await self._keyrings.refresh()
                if read.settings.page is not None:
                    await asyncio.to_thread(self._sign_ins.update_roster, read.people)
                    await asyncio.to_thread(self._sign_ins.remove_except, read.people)
                self._settings = merge_reloadable(self._settings, read.settings)
                self._taken_over(self._serving.with_current_clients(self._settings))
                self._files = read.files
                later = tuple(one.text for one in changes if one.needs_restart)
                known = LoadedSettings(files=read.files, needs_restart=later)
                await asyncio.to_thread(known.write, self._settings.data_folder)
            outcome = _outcome(read, changes)
            log.info("settings_reloaded", done=outcome.done, refused=outcome.refused)
            return outcome

    async def _remove_people(self, removed: set[str]) -> None:
        """Remove users, also from the settings used to restart the page's process."""
        if removed:
            files = {
                file: text for file, text in self._settings.user_files.items() if file.stem not in removed
            }
            self._settings = self._settings.with_users(files)
            self._taken_over(self._serving.with_current_clients(self._settings))
            await asyncio.to_thread(self._sign_ins.remove_except, {file.stem for file in files})

    def _removed_people(self) -> list[SettingsChange]:
        """List the users whose files are gone; none if the folder is unreadable."""
        assert self._settings.file is not None
        if self._settings.page is None or find_listing_error(self._settings.file.parent / FOLDER):
            return []
        names, before = (
            {file.stem for file in read_user_files(self._settings.file)},
            self._sign_ins.roster.file_entries,
        )
        return list(diff_users(before, {name: before[name] for name in before.keys() & names}))

    async def _compared(self) -> tuple[_LoadedFiles, list[SettingsChange]]:
        """Load and validate the files, and compare them with the settings in effect."""
        if self._settings.file is None:
            return _LoadedFiles(self._settings, dict(self._serving.clients), {}), []
        read = await asyncio.to_thread(self._read)
        try:
            read.added_keys.update(await asyncio.to_thread(self._ring.read_added))
        except (YakujoError, OSError) as error:
            read.mistakes.append(str(error))
        before = self._serving.clients
        read.mistakes.extend(await self._serving.prepare(read.clients))
        read.mistakes.extend(await self._keyrings.prepare(read.clients))
        if read.settings is None or read.mistakes:
            return read, await asyncio.to_thread(self._removed_people)
        waiting = self._serving.store.read(delivery_table.count_waiting)
        changed = {file for file, digest in read.files.items() if self._files.get(file, digest) != digest}
        return read, [
            *diff_clients(before, read.clients, waiting),
            *diff_users(self._sign_ins.roster.file_entries if read.settings.page else {}, read.people),
            *diff_mappings(before, read.clients),
            *diff_files(read.settings, changed),
            *diff_keys(read.clients, self._ring.keys.institutions, read.added_keys),
            *diff_node_settings(self._settings, read.settings),
        ]

    def _read(self) -> _LoadedFiles:
        """Load all files, collecting every error."""
        assert self._settings.file is not None
        clear_mapping_cache()
        mistakes, settings = list[str](), None
        try:
            settings = load_settings(self._settings.file)
        except SettingsError as error:
            mistakes += str(error).splitlines()
        files = digest_settings_files(settings) if settings else {}
        provider_bic = (settings or self._settings).provider_bic
        clients: Clients = {}
        for one in settings.clients if settings else self._readable():
            if self._has_left(one):
                continue
            try:
                clients[one.name] = client = build_client(one, self._network_state.now, provider_bic)
                client.format.load_secrets()
                mistakes += self._surroundings(client)
            except (YakujoError, OSError) as error:  # OSError: an unreadable folder
                mistakes += str(error).splitlines()
        people, faults = self._people(settings)
        mistakes += self._check_routes(settings) if settings else ()
        return _LoadedFiles(settings, clients, files, people, list(dict.fromkeys([*mistakes, *faults])))

    def _check_routes(self, settings: NodeSettings) -> Iterator[str]:
        """Yield the reasons why the running nats-server could not take changed routes."""
        before, after, network = self._settings.ledger, settings.ledger, self._network_state.genesis
        if not isinstance(before, EmbeddedLedger) or not isinstance(after, EmbeddedLedger):
            return
        if before.routes == after.routes:
            return
        try:
            server = server_settings(settings, after, network)
        except YakujoError as error:
            yield str(error)
            return
        yield from settings_problems(server)
        if problem := find_routes_problem(server, network):
            yield problem
        port = ListeningPort(after.host, after.cluster_port, "cluster_port under [ledger]")
        if not before.routes and (why := port.why_taken()):
            yield why

    def _people(self, settings: NodeSettings | None) -> tuple[Entries, list[str]]:
        """Return the roster and its errors. settings: None if other files are invalid."""
        if settings is None:
            now = self._settings.with_users(read_user_files(self._settings.file or Path()))
            return {}, load_user_settings(now)[1] if now.page else []
        if settings.page is None:
            return {}, []
        people, faults = build_roster(settings, self._network_state.now)
        faults += settings.page.check_approvals(self._network_state.now.by_lei)
        return people, [*find_page_problems(settings.page), *faults]

    def _readable(self) -> Iterator[ClientSettings]:
        """Yield the clients whose files are valid, when others are not."""
        for file in self._settings.client_files:
            with suppress(SettingsError):
                yield from load_client_settings(file).list_per_firm()

    def _surroundings(self, client: Client) -> Iterator[str]:
        """Yield the encryption, folder and port problems of a client that is new or has a new link."""
        link, served = client.settings.link, list(self._serving.clients.values())
        if any(one.name == client.name and one.settings.link == link for one in served):
            return
        if link.exposure_warning:
            yield f"client {client.name}: {link.exposure_warning}"
        if self._settings.standby is not None and link.standby_obstacle:
            yield f"client {client.name}: {link.standby_obstacle}"
        absent = find_absent_folders(self._settings, link.named_folders)
        for fault in [*find_folder_problems(link)] or absent.values():
            yield f"client {client.name}: {fault}"
        if link.waits_for_port and link.listen_address not in {
            None,
            *(one.settings.link.listen_address for one in served),
        }:
            host, port = link.listen_address or ("", 0)
            if why := ListeningPort(host, port, "port under [link]").why_taken():
                yield f"client {client.name}: {why}"

    def _leaving(self, read: _LoadedFiles) -> set[str]:
        """Return the clients whose link must stop or restart after the reload."""
        return {
            name
            for name, client in self._serving.clients.items()
            if name not in read.clients
            or _way_in(client) != _way_in(read.clients[name])
            or any(
                self._files.get(str(file)) != read.files.get(str(file))
                for file in client.settings.link.startup_files
            )
        }


def _way_in(client: Client) -> tuple[object, ...]:
    settings = client.settings
    return settings.link, settings.format, settings.institution


def _outcome(read: _LoadedFiles, changes: list[SettingsChange]) -> OperatorResult:
    return OperatorResult(
        done=tuple(one.text for one in changes), refused=tuple(read.mistakes), changes=tuple(changes)
    )
