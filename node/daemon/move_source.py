"""The old node's part in a firm's move: it responds to the requests of node.daemon.move_target."""

import asyncio
import sqlite3
from collections.abc import Awaitable, Callable, Mapping
from functools import partial
from typing import Any

from node.consortium.encryption.document import DocumentDisclosure
from node.consortium.encryption.document_store import load_documents
from node.consortium.setup.settings import load_settings
from node.core.store import instruction_table, moved_rows, outbox_table, raw_table
from node.core.store.archive_table import count_entries
from node.core.store.due_marks import count_marks
from node.daemon.move_context import PROTOCOL, MoveContext, list_addresses, list_state_files
from node.operations.backup.settings_copy import read_settings_files
from node.operations.firm_move import inventory
from node.operations.firm_move.channel import MoveError
from node.operations.firm_move.firm_settings import FirmSettings, list_firm_files, read_rules
from node.operations.firm_move.state_files import read_pieces
from node.operations.governance.custodian_notes import build_handover
from node.pipeline.clients.people_records import is_people_document
from node.pipeline.clients.settings_files import digest_settings_files, read_loaded_settings
from node.pipeline.inbound.steps.unapproved_details import read_choice
from node.pipeline.publishing.recovery_state import read_verdicts_lost
from node.pipeline.publishing.replicated_files import FilePiece
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.users.roster import Roster


async def respond(node: MoveContext, lei: str, target: str, topic: str, arguments: list[Any]) -> Any:
    """Return a response with the ledger's size, once this node has read as far as the asking one."""
    version, size, *rest = arguments
    if version != PROTOCOL:
        raise MoveError(f"the node runs another release than {target}: upgrade the older one")
    await node.caught_up.wait()
    await node.wait_for(lambda connection: count_entries(connection) >= size, "the ledger")
    response = await node.guard(MoveSource(node, lei, target).run(topic, rest))
    return response, node.serving.store.read(count_entries)


class MoveSource:
    """Gives node `target` all that this node has of a firm."""

    def __init__(self, node: MoveContext, lei: str, target: str) -> None:
        self._node, self._lei, self._target = node, lei, target

    async def run(self, topic: str, arguments: list[Any]) -> Any:
        """Carry out one request."""
        ring, lei = self._node.ring, self._lei
        actions: Mapping[str, Callable[[], Awaitable[None]]] = {"grant": self._grant, "drain": self._drain}
        queries: Mapping[str, Callable[..., Any]] = {
            "settings": self._export_settings,
            "days": partial(inventory.list_days, ring=ring, lei=lei),
            "inventory": partial(inventory.take_inventory, ring=ring, lei=lei, is_source=True),
            "instructions": lambda view: instruction_table.list_of_firm(view.connection, lei),
            "people": self._export_people,
            "files": self._export_files,
            "verdicts lost": lambda view: read_verdicts_lost(view.connection),
            "rows": self._export_rows,
            "queue": lambda view: moved_rows.read_queue(view.connection, inventory.list_senders(view, lei)),
        }
        if topic in actions:
            return await actions[topic]()
        return await self._node.read(lambda view: queries[topic](view, *arguments))

    def _export_settings(self, view: StoreReader) -> dict[str, Any]:
        """Return the firm's settings, unless something prevents its move."""
        lei, running = self._lei, view.settings
        assert running.file is not None, "a node that an operator runs has files"
        faults = list(inventory.list_obstacles(view, lei))
        if inventory.has_earlier_open_results(view, self._node.ring, lei, self._target):
            faults.append(
                "an earlier result is not final yet: wait until the counterparty's node has attested"
            )
        settings, loaded = load_settings(running.file), read_loaded_settings(running.data_folder)
        if loaded is None or digest_settings_files(settings) != loaded.files:
            faults.append("files have changed since they were loaded: run `yakujo reload` there")
        if faults:
            raise MoveError("\n".join(faults))
        files = read_settings_files(settings)
        return FirmSettings(
            lei=lei,
            clients={
                one.name: files[f"client {one.name}"] for one in running.clients if one.institution == lei
            },
            users={file.stem: settings.user_files[file] for file in list_firm_files(settings, lei)[1]},
            logins=self._list_logins(view),
            rules=read_rules(running, lei, read_choice(view.connection, lei)),
            provider_bic=running.provider_bic,
            has_securities=inventory.has_securities(view),
            addresses=list_addresses(running, lei),
        ).model_dump()

    def _list_logins(self, view: StoreReader) -> list[str]:
        return [one.person.name for one in Roster(view.settings.data_folder).list_staff(self._lei)]

    async def _grant(self) -> None:
        node = self._node
        await node.publish(
            await node.read(lambda view: build_handover(view, node.ring, self._lei, self._target))
        )

    def _export_people(self, view: StoreReader) -> list[bytes]:
        documents = load_documents(view.connection, view.network.id, self._node.ring)
        own = (one for one in documents if one.broker == self._lei and is_people_document(one))
        return [DocumentDisclosure.of(one).to_bytes() for one in own]

    async def _drain(self) -> None:
        """Wait until the firm's links are closed, and all that this node has taken is on the ledger."""
        node = self._node
        if not node.state.moves.is_closed(self._lei, node.settings.sp):
            raise MoveError("the move was cancelled")
        await asyncio.shield(node.reloader.follow_moves())
        senders = await node.read(partial(inventory.list_senders, lei=self._lei))
        for _ in range(2):  # an approved action is sent once its approval is on the ledger
            await node.wait_for(lambda one: not raw_table.filter_unread(one, senders), "the firm's messages")
            await node.wait_for(lambda one: not count_marks(one, self._lei), "the firm's due instructions")
            queued = node.serving.store.read(self._list_unpublished)
            await node.wait_for(partial(self._has_published, rows=queued), "the ledger")
            await asyncio.sleep(0.5)

    def _list_unpublished(self, connection: sqlite3.Connection) -> set[tuple[int, bytes]]:
        return outbox_table.identify_rows(connection, self._lei)

    def _has_published(self, connection: sqlite3.Connection, rows: set[tuple[int, bytes]]) -> bool:
        return rows.isdisjoint(self._list_unpublished(connection))

    def _export_files(self, view: StoreReader, group: str, after: str, offset: int) -> list[FilePiece]:
        groups = list_state_files(view.settings, self._lei, self._list_logins(view))
        return read_pieces(groups[group], after, offset)

    def _export_rows(self, view: StoreReader, table: str, after: int) -> tuple[list[moved_rows.Row], int]:
        owners = [self._lei, *inventory.list_senders(view, self._lei)]
        return moved_rows.read_page(view.connection, table, owners, after)
