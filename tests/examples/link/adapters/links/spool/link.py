"""Moves messages through two folders.

This example shows only the promises of every link. The link `folder` also handles large and unreadable files,
slow writers, and shares that hang.
"""

import asyncio
from collections.abc import Collection, Mapping
from pathlib import Path

from typing_extensions import override

from adapters.client_tasks import ClientTasks
from adapters.durable_files import UnsyncedRenameError, write_atomically
from adapters.link import (
    Arrival,
    ClientUnreachableError,
    Delivery,
    DeliveryInDoubtError,
    Link,
    Receive,
    RejectionHandler,
)
from adapters.links.spool.settings import SpoolLinkSettings

POLL_SECONDS = 0.05


class SpoolLink(Link):
    """One link for all clients that use a spool, with a task for each."""

    def __init__(self, clients: Mapping[str, SpoolLinkSettings]) -> None:
        self._clients = dict(clients)
        self._receive: Receive | None = None
        self._tasks = ClientTasks("spool", self._poll)
        self._tasks.start(clients)

    @override
    async def run(self, receive: Receive) -> None:
        """Pass the clients' messages to `receive` until cancelled."""
        self._receive = receive
        await self._tasks.run()

    @override
    async def send(self, delivery: Delivery) -> None:
        """Return once the answer is durable. Its id names the file, so a repetition replaces it."""
        folder = self._clients[delivery.client].outgoing
        try:
            await asyncio.to_thread(write_atomically, folder, f"{delivery.id}.msg", delivery.raw)
        except UnsyncedRenameError as error:  # the client may already have read the file
            raise DeliveryInDoubtError(str(error)) from error
        except OSError as error:  # nothing has left
            raise ClientUnreachableError(str(error)) from error

    @override
    async def release(self, clients: Collection[str]) -> None:
        """Stop polling for the clients that `yakujo reload` removes or restarts."""
        await self._tasks.end(clients)

    @override
    async def change(self, clients: Mapping[str, SpoolLinkSettings]) -> None:
        """Serve these clients from now on, without disturbing the unchanged ones."""
        self._clients = dict(clients)
        self._tasks.start([client for client in clients if client not in self._tasks])

    async def _poll(self, client: str) -> None:
        assert self._receive is not None, "the tasks start in `run`"
        while True:
            for file in await asyncio.to_thread(sorted, self._clients[client].incoming.glob("*.msg")):
                raw = await asyncio.to_thread(file.read_bytes)
                await self._receive(Arrival(client, origin=file.name, raw=raw))
                # Acknowledge only now that the node has stored the message. After a crash before this line,
                # the file comes again with the same origin, by which the node recognises it.
                await asyncio.to_thread(file.unlink)
            await asyncio.sleep(POLL_SECONDS)


def build_spool_link(
    clients: Mapping[str, SpoolLinkSettings], _state: Path, _rejections: RejectionHandler
) -> Link:
    """Build the link without connecting or changing anything.

    Every node calls this, also without clients, and so does `yakujo check`. A link may keep files in its
    state folder, and reports input that it cannot hand over to the rejection handler.
    """
    return SpoolLink(clients)
