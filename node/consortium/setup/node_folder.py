"""Writing the files of a node's folder: settings, clients and the network file."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

import tomli_w

from canonical.base import Canonical
from node.consortium.network.loader import NetworkError, load_network
from node.consortium.network.network_file import Network
from node.consortium.setup.settings import ClientSettings, NodeSettings
from node.core.base.private_file import write_private

NETWORK_FILE = "network.toml"


NODE_FILE = "node.toml"


def write_node(folder: Path, network: Network, settings: NodeSettings, cluster_secret: str) -> None:
    """Write the node's and clients' settings, the network file and the cluster secret to `folder`."""
    write_toml(folder / NETWORK_FILE, network)
    written = load_network(folder / NETWORK_FILE)
    if written.id != network.id:
        raise NetworkError(
            f"{folder / NETWORK_FILE} does not read back as it was written:"
            " check the disk, and repeat the command"
        )
    tree = settings.model_dump(mode="json", exclude_none=True, exclude={"clients"})
    write_toml_data(folder / NODE_FILE, tree)
    write_private(folder / "keys" / "cluster.secret", cluster_secret.encode())
    clients = folder / "clients"
    clients.mkdir(mode=0o700, exist_ok=True)
    for client in settings.clients:
        write_client(clients, client)


def write_client(folder: Path, client: ClientSettings) -> None:
    """Write a client's settings to `folder`/<name>.toml."""
    write_toml_data(folder / f"{client.name}.toml", client.model_dump(mode="json", exclude_none=True))


def write_toml(path: Path, value: Canonical) -> None:
    """Write a canonical object as TOML."""
    write_toml_data(path, value.model_dump(mode="json", exclude_none=True))


def write_toml_data(path: Path, tree: Mapping[str, Any]) -> None:
    """Write a mapping as a TOML file atomically, readable only by its owner."""
    write_private(path, tomli_w.dumps(tree).encode())
