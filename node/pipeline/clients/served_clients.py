"""The set of clients that a node serves, in a form that can be sent to its worker processes."""

from typing import NamedTuple

from node.consortium.network.network_file import Network
from node.consortium.setup.settings import ClientSettings
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.client import Client, clear_mapping_cache


class ServedClients(NamedTuple):
    """The clients of a node. removed: former clients that still get answers to their messages."""

    clients: tuple[Client, ...]
    removed: tuple[Client, ...]

    @property
    def settings(self) -> "ServedSettings":
        """The settings from which a worker process can build the same clients."""
        return ServedSettings(*(tuple(client.settings for client in clients) for clients in self))


class ServedSettings(NamedTuple):
    """The settings of a node's current and removed clients, for sending to worker processes."""

    clients: tuple[ClientSettings, ...]
    removed: tuple[ClientSettings, ...]

    def build_clients(
        self, network: Network, provider_bic: str | None
    ) -> tuple[dict[str, Client], dict[str, Client]]:
        """Build the current and the removed clients, by name, reloading their mapping files."""
        clear_mapping_cache()
        clients, removed = (
            {one.name: build_client(one, network, provider_bic) for one in settings} for settings in self
        )
        return clients, removed
