"""A worker process that parses client messages, which needs none of the writer's state.

python -m node.inbound.reader
"""

from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import cache, partial
from pathlib import Path
from typing import NamedTuple, TypeAlias

from adapters.errors import YakujoError
from node.base.in_step import Steps, in_step
from node.base.worker_process import work
from node.clients.client import Client
from node.clients.parsing import Item, UnresolvedMessage, current_parser
from node.clients.served import ServedSettings
from node.inbound.plain import NoStore, Plain, plain_if_so
from node.network.network_file import Network
from node.register.register import Register
from node.register.stored import learn_acts
from node.settlement.standing_details import has_book
from node.setup.settings import NodeSettings
from node.store.connections import connect
from node.store.store import STORE_FILE

Said: TypeAlias = Sequence[Item | Plain]
"""The parsed messages of one raw message, in order."""


class ReaderSetup(NamedTuple):
    """Start-up parameters of the parser process. network: the network file, as JSON."""

    sp: str
    store: Path
    network: str
    provider_bic: str | None


class Arrived(NamedTuple):
    """The raw bytes that a client sent, with their digest."""

    client: str
    digest: str
    raw: bytes


class ToRead(NamedTuple):
    """Raw messages for the parser process. contract: matching version. served: clients, if changed."""

    sent: Sequence[Arrived]
    contract: str | None
    served: ServedSettings | None


class Reader:
    """Parses client messages in a worker process, using the stored master data. Single-threaded."""

    def __init__(self, setup: ReaderSetup) -> None:
        self._setup = setup
        self._connection = connect(setup.store, "ro")
        self._no_store = NoStore()
        self._register = Register(Network.model_validate_json(setup.network))
        self._learned = -1
        self._clients: dict[str, Client] = {}
        self._contract: str | None = None
        self._parser = current_parser(
            lambda: self._register.now,
            lambda lei: lei in self._register.served_by(setup.sp),
            lambda: self._contract,
        )

    def read(self, asked: ToRead) -> list[Said | None]:
        """Parse each raw message; None for those that the main process must parse itself."""
        self._learned = learn_acts(self._register, self._connection, self._learned)
        self._contract = asked.contract
        if asked.served is not None:
            self._clients = {}
            with suppress(YakujoError, OSError):  # a client's files have changed since the node has read them
                self._clients, _ = asked.served.made(self._register.now, self._setup.provider_bic)
        books = cache(partial(has_book, self._connection))
        return in_step(self._said(sent, books) for sent in asked.sent)

    def close(self) -> None:
        """Close the connections to the store."""
        self._connection.close()
        self._no_store.close()

    def _said(self, sent: Arrived, books: Callable[[str], bool]) -> Steps[Said | None]:
        with suppress(Exception):  # the node comes to the same, and tells of it
            if sent.client in self._clients:
                client, parser = self._clients[sent.client], self._parser()
                found = yield from parser.steps(client, sent.digest, sent.raw)
                # What is wrong with these is worked out where it is asked for, and does not travel.
                if not any(isinstance(one, UnresolvedMessage) for one in found):
                    yield
                    return [plain_if_so(one, client, parser, self._no_store, books) for one in found]
        return None


def setup_of(settings: NodeSettings, network: Network) -> ReaderSetup:
    """Build the start-up parameters of a node's parser process."""
    store = settings.data_folder.absolute() / STORE_FILE
    return ReaderSetup(settings.sp, store, network.model_dump_json(), settings.provider_bic)


if __name__ == "__main__":
    work(lambda setup: Reader(setup).read)
