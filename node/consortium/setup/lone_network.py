"""Set up a production node without editing files: as a network's only founder, or for an invitation.

node.toml is written last, so an interrupted setup can be repeated, and keeps the keys that it has made.
"""

import secrets
from dataclasses import dataclass
from ipaddress import ip_address
from pathlib import Path
from typing import Any

from adapters.secret_files import is_credential, read_secret
from node.consortium.network.network_file import Network
from node.consortium.setup.cards import (
    CARD_FILE,
    MemberCard,
    SetupError,
    build_card,
    check_names,
    link_card,
    make_member,
    validate_sp_name,
)
from node.consortium.setup.genesis import create_signed_network
from node.consortium.setup.node_folder import NETWORK_FILE, NODE_FILE, write_toml, write_toml_data
from node.consortium.setup.settings import NodeSettings
from node.consortium.setup.shipped_markets import with_shipped_markets
from node.consortium.setup.trial import OLD_DAYS, page_port, trial_ledger_settings
from node.core.base.private_file import load_or_create_secret, make_private_folder, write_private
from node.core.base.toml_files import validate_model
from node.core.keys.files import SP_OWNER, load_keys

NONE = Path("none")  # in place of a mirror
MIRROR_SECRET_FILE = "mirror.secret"  # noqa: S105 - the name of a file in the keys folder


@dataclass(frozen=True, slots=True)
class NewProvider:
    """The choices for a new node. host: where other members reach it. port: the first of three."""

    sp: str
    bic: str
    host: str
    port: int
    passphrase_file: Path | None
    sponsors: tuple[str, ...] = ()  # the firms that may add guests

    @property
    def address(self) -> str:
        """The host and port of its cluster port."""
        return f"{self.host}:{trial_ledger_settings(self.port).cluster_port}"


def found_alone(
    folder: Path, provider: NewProvider, name: str, time_zone: str, mirror: Path | None = None
) -> Network:
    """Create the node of a new network with one member and no institutions. Raises SetupError.

    mirror: a folder, NONE for the operator's choice of none, or None if that is still open.
    """
    if (folder / NODE_FILE).exists() or (folder / "data").exists():
        raise SetupError(f"{folder} already contains a node: choose another folder")
    settings = draft_settings(provider)
    if mirror == NONE:
        settings["no_mirror"] = True
    elif mirror is not None:
        _prepare_mirror(folder, mirror)
        settings["mirror_folder"] = str(mirror.absolute())
    card = ensure_keys(folder, provider)
    if "mirror_folder" in settings:
        ensure_mirror_secret(folder / "keys")
    key = load_keys(folder / "keys", read_secret(provider.passphrase_file)).signing
    plan = with_shipped_markets({"name": name, "replicas": 1, "time_zone": time_zone})
    network = create_signed_network(plan, [card], (), {provider.sp: key})
    finish_node(folder, network, settings, secrets.token_hex(32))
    return network


def _prepare_mirror(folder: Path, mirror: Path) -> None:
    if mirror.resolve().is_relative_to(folder.resolve()):
        raise SetupError(f"the mirror {mirror} would be lost with {folder}: name a folder on another machine")
    make_private_folder(mirror)
    if any(path.name != "lost+found" for path in mirror.iterdir()):
        raise SetupError(f"{mirror} is not empty: name an empty folder as the mirror")


def ensure_mirror_secret(keys_folder: Path) -> None:
    """Create the key that encrypts the node's mirror, unless it exists."""
    load_or_create_secret(keys_folder / MIRROR_SECRET_FILE)


def draft_settings(provider: NewProvider, **ledger: object) -> dict[str, Any]:
    """Return the tables of node.toml. ledger: further values of [ledger]. Raises SetupError."""
    check_names(validate_sp_name(provider.sp), provider.sponsors, provider.bic)
    check_host(provider.host)
    ports = trial_ledger_settings(provider.port).model_dump(mode="json", exclude_none=True)
    tables: dict[str, Any] = {
        "sp": provider.sp,
        "provider_bic": provider.bic,
        "ledger": {**ports, "host": provider.host, **{k: v for k, v in ledger.items() if v is not None}},
        "page": {"port": page_port(provider.port)},
        "guests": {"vote": True, **({"sponsors": [*provider.sponsors]} if provider.sponsors else {})},
        "old_days": OLD_DAYS.model_dump(mode="json"),
    }
    if (file := provider.passphrase_file) is not None:
        tables["passphrase_file"] = str(file if is_credential(file) else file.absolute())
    validate_model(NodeSettings, tables, SetupError)
    return tables


def check_host(host: str) -> None:
    """Raise SetupError unless another member could connect to `host`."""
    if is_wildcard(host):
        raise SetupError(f"other members cannot connect to {host!r}: give this machine's address with --host")
    if host.count(":") == 1 or "/" in host:
        raise SetupError(f"--host {host}: give only a host name or an IP address, without a port")


def is_wildcard(host: str) -> bool:
    """Return whether a host stands for all of a machine's addresses."""
    try:
        return ip_address(host.strip("[]")).is_unspecified
    except ValueError:
        return not host


def ensure_keys(folder: Path, provider: NewProvider) -> MemberCard:
    """Create the SP's keys unless they exist, and write and return its card. Raises KeyFileError."""
    passphrase = read_secret(provider.passphrase_file)
    if (folder / "keys" / f"{SP_OWNER}.key").exists():
        card = build_card(provider.sp, load_keys(folder / "keys", passphrase), provider.bic)
        write_toml(folder / CARD_FILE, card)
    else:
        card = make_member(folder, provider.sp, (), passphrase, provider.bic)
    link_card(folder, provider.sp)
    return card


def finish_node(folder: Path, network: Network, settings: dict[str, Any], cluster_secret: str) -> None:
    """Write the network file, the cluster's secret, the empty folders and at last node.toml."""
    write_toml(folder / NETWORK_FILE, network)
    write_private(folder / "keys" / "cluster.secret", cluster_secret.encode())
    for name in ("clients", "people", OLD_DAYS.folder):
        make_private_folder(folder / name)
    write_toml_data(folder / NODE_FILE, settings)
