"""Reload the settings files while the node runs: all of them, or none if one has an error.

The exception is a user whose file is gone, who is signed out despite errors elsewhere. The files are the only
state: a node that stops in the middle of a reload reads them at its next start.
"""

import asyncio
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

import structlog

from adapters.errors import YakujoError
from node.base.printed import PrintedModel
from node.clients.canonical_client import client_of
from node.clients.client import Client, forget_mappings
from node.clients.exposed import exposed_in
from node.clients.settings_files import KnownSettings, contents
from node.daemon.differences import (
    Difference,
    client_differences,
    file_differences,
    key_differences,
    mapping_differences,
    people_differences,
    setting_differences,
    with_taken_over,
)
from node.daemon.ports import ListeningPort
from node.daemon.preflight import folder_faults
from node.inbound.client_changes import Clients, Serving
from node.keys.keyring import KeyRing
from node.people.checks import page_faults
from node.people.files import FOLDER, people_of
from node.people.roster import Entries, roster_of
from node.people.sign_ins import SignIns
from node.register.register import Register
from node.setup.people_files import people_beside
from node.setup.settings import ClientSettings, NodeSettings, SettingsError, client_in, load_settings
from node.setup.toml_folder import hidden
from node.store import delivery_table

log = structlog.get_logger(__name__)


class Outcome(PrintedModel):
    """The result of an operator's command, in sentences. changes: a reload's changes, for programs."""

    done: tuple[str, ...] = ()
    refused: tuple[str, ...] = ()
    changes: tuple[Difference, ...] = ()


@dataclass(frozen=True, slots=True)
class _Read:
    """The parsed settings files. settings: None if unreadable. files: the digest of each."""

    settings: NodeSettings | None
    clients: Clients
    files: dict[str, str]
    people: Entries = field(default_factory=dict)
    mistakes: list[str] = field(default_factory=list)


class Reloading:
    """Validates changed settings files and applies them to the running node.

    settings: those at start. register: the network state. taken_over: called with the new settings.
    """

    def __init__(
        self,
        settings: NodeSettings,
        serving: Serving,
        register: Register,
        ring: KeyRing,
        taken_over: Callable[[NodeSettings], None],
    ) -> None:
        self._settings = settings
        self._serving = serving
        self._register = register
        self._ring = ring
        self._taken_over = taken_over
        self._sign_ins = SignIns(settings.data_folder)
        self._files: dict[str, str] = {}
        self._turn = asyncio.Lock()

    async def begin(self) -> None:
        """Record which files are in effect: those unchanged since the node read them."""
        if self._settings.file is not None:
            await asyncio.to_thread(self._begin)

    def _begin(self) -> None:
        settings, files = self._settings, contents(self._settings)
        assert settings.file is not None
        is_known = False
        with suppress(SettingsError):
            is_known = load_settings(settings.file) == settings
        if not is_known:  # somebody has changed them since the node has read them
            own = set(map(str, (settings.file, *settings.client_files, *settings.people_files)))
            files = {file: digest for file, digest in files.items() if file not in own}
        if settings.page is not None:
            self._sign_ins.take_over(roster_of(settings, self._register.now)[0])
            if not hidden(settings.file.parent / FOLDER):
                self._sign_ins.remove_except({file.stem for file in settings.people_files})
        self._files = files
        KnownSettings(files=files).write(settings.data_folder)

    async def look(self) -> Outcome:
        """Return what a reload would do, without applying it."""
        async with self._turn:
            read, changes = await self._compared()
            await self._serving.stay()
            return _outcome(read, changes)

    async def reload(self) -> Outcome:
        """Apply the settings files. Concurrent reloads run one after another."""
        async with self._turn:
            read, changes = await self._compared()
            if read.settings is None or read.mistakes:
                await self._serving.stay()
                await self._remove_people({one.name for one in changes})
            else:
                await self._serving.take_over(read.clients, self._leaving(read))
                if read.settings.page is not None:
                    await asyncio.to_thread(self._sign_ins.take_over, read.people)
                    await asyncio.to_thread(self._sign_ins.remove_except, read.people)
                self._settings = with_taken_over(self._settings, read.settings)
                self._taken_over(self._serving.within(self._settings))
                self._files = read.files
                later = tuple(one.text for one in changes if one.needs_restart)
                known = KnownSettings(files=read.files, needs_restart=later)
                await asyncio.to_thread(known.write, self._settings.data_folder)
            outcome = _outcome(read, changes)
            log.info("settings read again", done=outcome.done, refused=outcome.refused)
            return outcome

    async def _remove_people(self, removed: set[str]) -> None:
        """Remove people, also from the settings with which the page's process would be restarted."""
        if removed:
            files = {
                file: text for file, text in self._settings.people_files.items() if file.stem not in removed
            }
            self._settings = self._settings.with_people(files)
            self._taken_over(self._serving.within(self._settings))
            await asyncio.to_thread(self._sign_ins.remove_except, {file.stem for file in files})

    def _removed_people(self) -> list[Difference]:
        """List the people whose files are gone; nobody where the folder cannot be read."""
        assert self._settings.file is not None
        if self._settings.page is None or hidden(self._settings.file.parent / FOLDER):
            return []
        names, before = (
            {file.stem for file in people_beside(self._settings.file)},
            self._sign_ins.roster.entries,
        )
        return list(people_differences(before, {name: before[name] for name in before.keys() & names}))

    async def _compared(self) -> tuple[_Read, list[Difference]]:
        """Load and validate the files, and compare them with the settings in effect."""
        if self._settings.file is None:
            return _Read(self._settings, dict(self._serving.clients), {}), []
        read = await asyncio.to_thread(self._read)
        before = self._serving.clients
        exposed = self._serving.store.read(exposed_in)
        faults = {name: exposed.fault(client.settings) for name, client in read.clients.items()}
        read.mistakes.extend(f"client {name}: {fault}" for name, fault in faults.items() if fault)
        read.mistakes.extend(await self._serving.prepare(read.clients))
        if read.settings is None or read.mistakes:
            return read, await asyncio.to_thread(self._removed_people)
        waiting = self._serving.store.read(delivery_table.count_waiting)
        changed = {file for file, digest in read.files.items() if self._files.get(file, digest) != digest}
        return read, [
            *client_differences(before, read.clients, waiting),
            *people_differences(self._sign_ins.roster.entries if read.settings.page else {}, read.people),
            *mapping_differences(before, read.clients),
            *file_differences(read.settings, changed),
            *key_differences(read.clients, self._ring.keys.institutions),
            *setting_differences(self._settings, read.settings),
        ]

    def _read(self) -> _Read:
        """Load all files, collecting every error."""
        assert self._settings.file is not None
        forget_mappings()
        mistakes, settings = list[str](), None
        try:
            settings = load_settings(self._settings.file)
        except SettingsError as error:
            mistakes += str(error).splitlines()
        files = contents(settings) if settings else {}
        provider_bic = (settings or self._settings).provider_bic
        clients: Clients = {}
        for one in settings.clients if settings else self._readable():
            try:
                clients[one.name] = client = client_of(one, self._register.now, provider_bic)
                mistakes += self._surroundings(client)
            except (YakujoError, OSError) as error:  # OSError: a folder that this user may not look into
                mistakes += str(error).splitlines()
        people, faults = self._people(settings)
        return _Read(settings, clients, files, people, list(dict.fromkeys([*mistakes, *faults])))

    def _people(self, settings: NodeSettings | None) -> tuple[Entries, list[str]]:
        """Return the roster and its errors. settings: None if other files are invalid."""
        if settings is None:
            now = self._settings.with_people(people_beside(self._settings.file or Path()))
            return {}, people_of(now)[1] if now.page else []
        if settings.page is None:
            return {}, []
        people, faults = roster_of(settings, self._register.now)
        faults += settings.page.check_approvals(self._register.now.by_lei)
        return people, [*page_faults(settings.page), *faults]

    def _readable(self) -> Iterator[ClientSettings]:
        """Yield the clients whose files are valid, when others are not."""
        for file in self._settings.client_files:
            with suppress(SettingsError):
                yield client_in(file)

    def _surroundings(self, client: Client) -> Iterator[str]:
        """Yield the folder and port problems of a client that is new or has a new link."""
        link, served = client.settings.link, list(self._serving.clients.values())
        if any(one.name == client.name and one.settings.link == link for one in served):
            return
        for fault in folder_faults(link):
            yield f"client {client.name}: {fault}"
        if link.waits_for_port and link.listens not in {None, *(one.settings.link.listens for one in served)}:
            host, port = link.listens or ("", 0)
            if why := ListeningPort(host, port, "port under [link]").why_taken():
                yield f"client {client.name}: {why}"

    def _leaving(self, read: _Read) -> set[str]:
        """Return the clients whose link must stop or restart after the reload."""
        return {
            name
            for name, client in self._serving.clients.items()
            if name not in read.clients
            or _way_in(client) != _way_in(read.clients[name])
            or any(
                self._files.get(str(file)) != read.files.get(str(file))
                for file in client.settings.link.files_kept
            )
        }


def _way_in(client: Client) -> tuple[object, ...]:
    settings = client.settings
    return settings.link, settings.format, settings.institution


def _outcome(read: _Read, changes: list[Difference]) -> Outcome:
    return Outcome(
        done=tuple(one.text for one in changes), refused=tuple(read.mistakes), changes=tuple(changes)
    )
