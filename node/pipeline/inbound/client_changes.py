"""Add, change and remove clients while the node runs, without disturbing the others.

A change is first prepared, and then either committed or aborted.

A client's messages and queued deliveries are stored under its name. If the name passes to another
institution, it starts empty: the former institution's data moves to a name that no client can have, until the
name returns to that institution.
"""

import asyncio
import sqlite3
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from functools import partial

import structlog

from adapters.catalog import LINKS
from adapters.link import Link, LinkSettings, Reconfigurable
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.settings import ClientSettings, NodeSettings
from node.core.store.lifetimes import TABLES, import_owners
from node.core.store.store import Job, Store, read_setting, save_setting, settings_matching
from node.pipeline.clients.client import Client
from node.pipeline.clients.permissions import get_access_rights
from node.pipeline.history.client_starts import record_client_starts
from node.pipeline.inbound.intake import MessageIntake
from node.pipeline.outbound.copy_scopes import apply_copy_scopes
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.outbound.sender import DeliverySender

Clients = dict[str, Client]


@dataclass(frozen=True, slots=True)
class ClientServices:
    """The running components that serve clients, reconfigured together when clients change.

    clients: by name, updated in place. links: by kind. doors: the links and servers of each kind.
    paused: the clients whose messages are queued while their links are closed: see `is_link_closed`.
    published: set once commands can see the settings and users that the node has started with.
    """

    clients: Clients
    links: Mapping[str, Link]
    doors: Mapping[str, Reconfigurable]
    deliveries: DeliveryRouter
    inbound: MessageIntake
    outbound: DeliverySender
    store: Store
    paused: set[str] = field(default_factory=set[str])
    published: asyncio.Event = field(default_factory=asyncio.Event)

    def with_current_clients(self, settings: NodeSettings) -> NodeSettings:
        """Return the node's settings with the clients that are served now."""
        clients = tuple(client.settings for client in self.clients.values())
        return settings.model_copy(update={"clients": clients})

    async def prepare(self, wanted: Clients) -> list[str]:
        """Prepare to serve these clients, and return the errors that would prevent it."""
        faults = list(_without_door(wanted, self.doors))
        for kind, door in self.doors.items():
            faults += await door.prepare(_settings_of(kind, wanted))
        return faults

    async def abort_change(self) -> None:
        """Undo `prepare`, and keep serving the current clients."""
        for kind, door in self.doors.items():
            await door.prepare(_settings_of(kind, self._filter_open(self.clients)))

    async def commit_change(self, wanted: Clients, leaving: Collection[str], on_switch: Job[None]) -> None:
        """Switch to serving these clients.

        leaving: clients whose link stops or restarts. Their stored messages are parsed with the old settings.
        on_switch: runs in the transaction that switches, before any message of a new client is parsed.
        """
        linked = self._filter_open(wanted)
        if self.paused:
            await self.prepare(linked)  # frees the ports of the others
        rescoped = (  # no batch that was read from their old queues may be on its way
            name
            for name, one in self.clients.items()
            if get_access_rights(one).copy_scope != get_access_rights(wanted.get(name, one)).copy_scope
        )
        await self.outbound.release({*leaving, *rescoped})
        for door in self.doors.values():
            await door.release(leaving)
        await self.inbound.drain(leaving)
        async with self.inbound.pause():
            self.clients.update(wanted)
            for name in self.clients.keys() - wanted.keys():
                del self.clients[name]
            await self.store.write(partial(self._serve, wanted=wanted, on_switch=on_switch))
        for kind, door in self.doors.items():
            await door.change(_settings_of(kind, linked))
        self.outbound.set_links(links_by_client(linked, self.links))

    def _filter_open(self, clients: Clients) -> Clients:
        return {name: one for name, one in clients.items() if name not in self.paused}

    def _serve(self, connection: sqlite3.Connection, wanted: Clients, on_switch: Job[None]) -> None:
        separate_client_data(connection, wanted)
        self.deliveries.serve(wanted)
        apply_copy_scopes(connection, self.deliveries, wanted)
        on_switch(connection)


def is_link_closed(client: ClientSettings, state: NetworkState, sp: str) -> bool:
    """Return whether a client's link stays closed: it is unsafe, or the firm is moving or has moved."""
    return bool(client.link.exposure_warning) or state.moves.is_closed(client.institution, sp)


def links_by_client(clients: Mapping[str, Client], links: Mapping[str, Link]) -> dict[str, Link]:
    """Return the link of each client that is pushed its deliveries; the others poll for them."""
    kinds = {name: client.settings.link.kind for name, client in clients.items()}
    return {name: links[kind] for name, kind in kinds.items() if LINKS[kind].make is not None}


def _without_door(clients: Clients, doors: Mapping[str, Reconfigurable]) -> Iterator[str]:
    for name, client in clients.items():
        link = client.settings.link
        if link.answers and link.kind not in doors:
            yield f"client {name}: the node serves no clients with link {link.kind} yet: restart it"


def _settings_of(kind: str, clients: Clients) -> dict[str, LinkSettings]:
    """Return the settings of one kind of link, without the unsafe ones: `prepare` would open their ports."""
    links = {name: client.settings.link for name, client in clients.items()}
    return {name: link for name, link in links.items() if link.kind == kind and not link.exposure_warning}


_WHOSE = "client/"

log = structlog.get_logger(__name__)


def separate_client_data(connection: sqlite3.Connection, clients: Mapping[str, Client]) -> None:
    """Record each client's start and institution, moving stored data aside if a name has changed hands."""
    record_client_starts(connection, clients)
    for name, client in clients.items():
        own, before = client.institution.lei, read_setting(connection, f"{_WHOSE}{name}")
        if before == own:
            continue
        if before is not None:
            log.warning("client_firm_changed", client=name)
            _rename(connection, name, f"{name} of {before}")
            _rename(connection, f"{name} of {own}", name)
        save_setting(connection, f"{_WHOSE}{name}", own)


def list_client_names(connection: sqlite3.Connection, lei: str) -> list[str]:
    """List the names under which the store may have a firm's messages, also from removed clients."""
    owners = {
        key.removeprefix(_WHOSE): own for key, own in settings_matching(connection, f"{_WHOSE}*").items()
    }
    return [name if own == lei else f"{name} of {lei}" for name, own in owners.items()]


def _rename(connection: sqlite3.Connection, old: str, new: str) -> None:
    for owner in import_owners(table for table in TABLES.values() if table.has_client):
        owner.rename_client(connection, old, new)
