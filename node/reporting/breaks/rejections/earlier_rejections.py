"""Outline the rejections that have no stored outline, such as those of 0.8.0, by parsing their bytes."""

from collections.abc import Iterator, Sequence
from typing import Final

from adapters.mapping.file import MappingError
from node.consortium.setup.settings import SettingsError
from node.core.store import raw_table
from node.core.store.internal_errors import raise_if_fatal, report_error
from node.pipeline.clients.action_origins import STAFF_PREFIX
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.client import Client
from node.pipeline.clients.direct_replies import DirectReply
from node.pipeline.clients.message_parser import (
    Item,
    MessageParser,
    ParsedSubmission,
    UnresolvedMessage,
    get_reference,
)
from node.pipeline.clients.rejected_outlines import outline_rejection, outline_valid
from node.pipeline.clients.staff import build_staff_client
from node.pipeline.history.trade_outline import TradeOutline
from node.pipeline.terms.code_lookup import MasterDataIndex
from node.reporting.inspection.store_reader import StoreReader

BYTES_MAX: Final = 500_000  # of one arrival; in a larger one, only the reference or a person ends a rejection
_Outlines = dict[tuple[str, str], Sequence[TradeOutline]]


class EarlierRejections:
    """Parser of stored arrivals with today's mappings and master data. It reads each arrival once."""

    def __init__(self, view: StoreReader) -> None:
        self._view = view
        self._parser = MessageParser(MasterDataIndex(view.network_state))
        self._clients = dict[str, Client]()
        self._arrivals = dict[int, _Outlines]()

    def outline(self, client: str, raw: int, source: str, reference: str) -> Sequence[TradeOutline]:
        """Outline a rejected message of an arrival; nothing if it cannot be found there any more."""
        if raw not in self._arrivals:
            self._arrivals[raw] = self._try_reading(client, raw)
        return self._arrivals[raw].get((source, reference), ())

    def _try_reading(self, name: str, raw: int) -> _Outlines:
        try:
            client = self._get_client(name)
        except (KeyError, SettingsError, MappingError):
            return {}  # the client was removed, or `status` already reports its invalid files
        try:
            return self._read(client, raw)
        except Exception as error:  # noqa: BLE001 - an alarm is raised
            raise_if_fatal(error)
            consequence = "Its rejection stays on Today until it is dismissed or resent under its reference"
            report_error(
                self._view.settings.data_folder, f"reading message raw:{raw} again", consequence, error
            )
            return {}

    def _get_client(self, name: str) -> Client:
        if name not in self._clients:
            view = self._view
            network, links = view.network_state.now, {client.name: client for client in view.settings.clients}
            if name.startswith(STAFF_PREFIX):
                self._clients[name] = build_staff_client(name.removeprefix(STAFF_PREFIX), network)
            else:
                self._clients[name] = build_client(links[name], network, view.settings.provider_bic)
        return self._clients[name]

    def _read(self, client: Client, raw: int) -> _Outlines:
        found: _Outlines = {}
        for item in self._iter_items(client, raw):
            if isinstance(item, DirectReply):
                outlines = outline_rejection(self._parser.directory, client, item)
            elif isinstance(item, ParsedSubmission):
                outlines = outline_valid(client, item.name, item.echo, item.submission.messages)
            else:
                continue
            found[item.source, get_reference(item)] = outlines
        return found

    def _iter_items(self, client: Client, raw: int) -> Iterator[Item]:
        connection = self._view.connection
        if raw_table.read_column(connection, raw, "length(bytes)") > BYTES_MAX:
            return
        digest, content = (raw_table.read_column(connection, raw, name) for name in ("digest", "bytes"))
        for item in self._parser.items(client, digest, content):
            if isinstance(item, UnresolvedMessage):
                yield from self._parser.read(client, item.name, (item.decoded,), item.source, None)
            else:
                yield item
