"""The parts of a running node that both ends of a firm's move use."""

import asyncio
import glob
import sqlite3
from collections.abc import Awaitable, Callable, Sequence
from contextlib import closing
from dataclasses import dataclass
from typing import Final, TypeVar

from adapters.errors import YakujoError
from adapters.file_errors import describe_os_error
from adapters.link import ReplicatedFiles
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.settings import NodeSettings
from node.core.keys.keyring import KeyRing
from node.core.ledger.entry import Entry
from node.core.store.internal_errors import raise_if_fatal, report_error
from node.core.store.migrations import SCHEMA_VERSION
from node.core.store.store import STORE_FILE, read_store
from node.daemon.reload import SettingsReloader
from node.operations.firm_move.channel import MoveChannel, MoveError
from node.pipeline.clients.blotter_folder import list_blotter_patterns
from node.pipeline.inbound.client_changes import ClientServices
from node.pipeline.publishing.outbox import is_queued, queue_public
from node.reporting.inspection.store_reader import StoreReader
from node.web.api.service import ApiService
from node.workflow.uploads import saved_layouts, storage
from node.workflow.users import subscriptions
from node.workflow.users.origins import list_origins
from node.workflow.users.roster import SIGN_INS

PROTOCOL: Final = [SCHEMA_VERSION, 2]
"""Both nodes must have the same: rows travel as they are stored. Since 2, FIX sessions move too."""
WAIT_SECONDS: Final = 600.0
_LOOK_SECONDS: Final = 0.1
_Result = TypeVar("_Result")


@dataclass(frozen=True, slots=True)
class MoveContext:
    """A node's components. changed: wakes the publisher. caught_up: set once it has read the ledger."""

    state: NetworkState
    ring: KeyRing
    serving: ClientServices
    reloader: SettingsReloader
    channel: MoveChannel
    changed: asyncio.Event
    caught_up: asyncio.Event

    @property
    def settings(self) -> NodeSettings:
        """The settings in effect."""
        return self.reloader.settings

    async def read(self, job: Callable[[StoreReader], _Result]) -> _Result:
        """Run a long job on a snapshot of the store, in a thread, so that other firms do not wait."""
        settings = self.settings

        def run() -> _Result:
            with closing(read_store(settings.data_folder / STORE_FILE)) as connection:
                connection.execute("BEGIN")
                return job(StoreReader(settings, self.state.genesis, connection))

        return await asyncio.to_thread(run)

    async def publish(self, entries: Sequence[Entry]) -> None:
        """Put entries on the ledger, and wait until this node has applied them."""

        def queue(connection: sqlite3.Connection) -> None:
            for entry in entries:
                queue_public(connection, entry)

        if entries:
            await self.serving.store.write(queue)
            self.changed.set()
            await self.wait_for(lambda connection: not is_queued(connection, entries[-1]), "the ledger")

    async def wait_for(self, condition: Callable[[sqlite3.Connection], object], what: str) -> None:
        """Wait until the store meets a condition. Raises MoveError."""
        loop = asyncio.get_running_loop()
        end = loop.time() + WAIT_SECONDS
        while not self.serving.store.read(condition):
            if loop.time() > end:
                raise MoveError(f"the node has waited too long for {what}: see `yakujo status`")
            await asyncio.sleep(_LOOK_SECONDS)

    async def guard(self, work: Awaitable[_Result]) -> _Result:
        """Turn a step's failure into a MoveError, so that it does not stop the node's other firms."""
        try:
            return await work
        except OSError as error:
            raise MoveError(describe_os_error(error)) from error
        except Exception as error:
            raise_if_fatal(error)
            if isinstance(error, YakujoError):
                raise MoveError(str(error)) from error
            report_error(self.settings.data_folder, "moving a firm", "The move has stopped", error)
            raise MoveError("an internal error has stopped the move: see `yakujo status`") from error


def list_state_files(settings: NodeSettings, lei: str, logins: Sequence[str]) -> dict[str, ReplicatedFiles]:
    """Return the groups of files that a node keeps for a firm: by client, and its own under ""."""
    patterns = [f"{part}/{lei}/*" for part in (saved_layouts.FOLDER, storage.FOLDER)]
    patterns += list_blotter_patterns(lei)
    patterns += (f"{SIGN_INS}/codes/{glob.escape(one)}.json" for one in logins)
    patterns += (
        f"{SIGN_INS}/{subscriptions.FOLDER}/{glob.escape(one)}.json"
        for one in (subscriptions.FIRM + lei, *logins)
    )
    groups = {"": ReplicatedFiles(settings.data_folder, tuple(patterns))}
    for client in (one for one in settings.clients if one.institution == lei):
        if own := client.link.replicated_files(client.name, settings.data_folder / client.link.kind):
            groups[client.name] = own
    return groups


def list_addresses(settings: NodeSettings, lei: str) -> dict[str, str]:
    """Describe how each of a firm's clients, and its users, reach a node."""
    found, api = dict[str, str](), settings.api
    for client in (one for one in settings.clients if one.institution == lei):
        text = client.link.description
        if api is not None and client.link.kind == ApiService.kind:
            text = f"the API at {api.host}:{api.port}"
        found[f"client {client.name}"] = text
    if settings.page is not None:
        found["the page"] = str(list_origins(settings.page)[0])
    return found
