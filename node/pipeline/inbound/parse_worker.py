"""A worker process that parses client messages, which needs none of the writer's state.

python -m node.pipeline.inbound.parse_worker
"""

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from functools import cache, partial
from pathlib import Path
from typing import NamedTuple, TypeAlias

from adapters.errors import YakujoError
from node.consortium.network.network_file import Network
from node.consortium.network_state.replay import replay_acts
from node.consortium.network_state.state import NetworkState
from node.consortium.securities.cross_reference import open_cross_reference
from node.consortium.setup.settings import NodeSettings
from node.core.base.lockstep import Steps, run_in_lockstep
from node.core.base.worker_process import run_worker
from node.core.rules.document import RulesDocument
from node.core.store.connections import connect
from node.core.store.history import HistoryAccess
from node.core.store.store import STORE_FILE
from node.pipeline.clients.client import Client
from node.pipeline.clients.message_parser import Item, UnresolvedMessage, make_parser_factory
from node.pipeline.clients.served_clients import ServedSettings
from node.pipeline.funds.table import refresh_rows
from node.pipeline.inbound.fast_path import UnavailableStore, UnchangedSubmission, try_fast_path
from node.pipeline.ssis.ssi import has_ssis

ParsedItems: TypeAlias = Sequence[Item | UnchangedSubmission]
"""The parsed messages of one raw message, in order."""


class ParseWorkerSetup(NamedTuple):
    """Start-up parameters of the parser process. network: the network file, as JSON."""

    sp: str
    store: Path
    network: str
    provider_bic: str | None


class ReceivedBytes(NamedTuple):
    """The raw bytes that a client sent, with their digest."""

    client: str
    digest: str
    raw: bytes


class ParseRequest(NamedTuple):
    """Raw messages for the parser process. served: clients, if changed.

    rules: the signed rules documents that the process has not got yet, by id. The store has them encrypted.
    """

    sent: Sequence[ReceivedBytes]
    served: ServedSettings | None
    rules: Mapping[str, RulesDocument]


class ParseWorker:
    """Parses client messages in a worker process, using the stored master data. Single-threaded."""

    def __init__(self, setup: ParseWorkerSetup) -> None:
        self._setup = setup
        self._connection = connect(setup.store, "ro")
        self._connection.history = HistoryAccess(self._connection, setup.store)
        self._no_store = UnavailableStore()
        self._network_state = NetworkState(Network.model_validate_json(setup.network))
        self._network_state.cross_reference = open_cross_reference(setup.store.parent)
        self._learned = -1
        self._clients: dict[str, Client] = {}
        self._parser = make_parser_factory(
            self._network_state, lambda lei: lei in self._network_state.served_by(setup.sp)
        )

    def read(self, asked: ParseRequest) -> list[ParsedItems | None]:
        """Parse each raw message; None for those that the main process must parse itself."""
        self._learned = replay_acts(self._network_state, self._connection, self._learned)
        refresh_rows(self._connection, self._network_state.fund_rows)
        for name, document in asked.rules.items():
            self._network_state.agreed.add_document(name, document)
        if asked.served is not None:
            self._clients = {}
            with suppress(YakujoError, OSError):  # the client's files changed after the node read them
                self._clients, _ = asked.served.build_clients(
                    self._network_state.now, self._setup.provider_bic
                )
        books = cache(partial(has_ssis, self._connection))
        return run_in_lockstep(self._parse(sent, books) for sent in asked.sent)

    def close(self) -> None:
        """Close the connections to the store."""
        self._connection.close()
        self._no_store.close()

    def _parse(self, sent: ReceivedBytes, books: Callable[[str], bool]) -> Steps[ParsedItems | None]:
        with suppress(Exception):  # the node hits the same error and reports it
            if sent.client in self._clients:
                client, parser = self._clients[sent.client], self._parser()
                found = yield from parser.steps(client, sent.digest, sent.raw)
                # The problems of unresolved messages are computed on demand, and are not sent back.
                if not any(isinstance(one, UnresolvedMessage) for one in found):
                    yield
                    return [try_fast_path(one, client, parser, self._no_store, books) for one in found]
        return None


def build_parser_setup(settings: NodeSettings, network: Network) -> ParseWorkerSetup:
    """Build the start-up parameters of a node's parser process."""
    store = settings.data_folder.absolute() / STORE_FILE
    return ParseWorkerSetup(settings.sp, store, network.model_dump_json(), settings.provider_bic)


if __name__ == "__main__":
    run_worker(lambda setup: ParseWorker(setup).read)
