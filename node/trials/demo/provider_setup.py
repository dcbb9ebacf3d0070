"""Setup of the demo providers' folders before their first start: keys, network, settings and clients.

    providers = prepare_providers(folder)

Each provider gets free local ports.
"""

import secrets
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Final

from adapters.links.http.access import generate_token, token_digest
from node.consortium.setup.cards import make_member
from node.consortium.setup.genesis import create_signed_network
from node.consortium.setup.node_folder import NETWORK_FILE, NODE_FILE, write_toml, write_toml_data
from node.consortium.setup.settings import NodeSettings
from node.consortium.setup.trial import trial_ledger_settings
from node.core.base.private_file import write_private
from node.core.keys.files import load_keys
from node.core.keys.identity import create_identity
from node.trials.demo.market import (
    BROKER,
    FIRMS,
    MANAGER_E,
    MANAGER_F,
    MANAGER_G,
    PROVIDER_BICS,
    PROVIDERS,
    DemoFirm,
    build_network_plan,
)
from node.trials.demo.providers import DemoProvider
from node.trials.ports import claim_ports

POLL_SECONDS: Final = 0.2
PORTS_PER_PROVIDER: Final = 8
_MAPPINGS: Final = {"fix": "fix44", "swift_mt": "mt", "canonical": ""}  # others have their format's name
_MESSAGES: Final[Mapping[str, Mapping[str, Any]]] = {
    "broker": {"reads": {name: name for name in ("8", "AE", "AK", "AS")}},
    "manager-a": {
        "reads": {"allocations": "allocations"},
        "copies": {"execution_notice": "notice", "confirmation": "confirmation"},
    },
    "manager-b": {"reads": {"setr.027.001.05": "setr.027"}},
    "manager-c": {
        "reads": {"J": "J", "AU": "AU"},
        "copies": {"execution_notice": "AS", "confirmation": "AK"},
    },
    "manager-d": {
        "reads": {"MT514": "MT514", "MT517": "MT517"},
        "copies": {"execution_notice": "MT513", "confirmation": "MT515"},
    },
    "manager-e": {"reads": {"allocations": "allocations"}},
    "manager-f": {"copies": {"execution_notice": "canonical", "confirmation": "canonical"}},
    "manager-g": {"copies": {"execution_notice": "canonical", "confirmation": "canonical"}},
    "manager-h": {"copies": {"execution_notice": "canonical", "confirmation": "canonical"}},
    "trust-bank": {"drop_copy": "agreed", "copies": {"confirmation": "setr.027"}, "result": "setr.044"},
}
"""The messages that each client sends and receives."""


def prepare_providers(
    folder: Path,
    planned: Mapping[str, Any] | None = None,
    also: tuple[DemoFirm, ...] = (),
    *,
    sftp: bool = False,
) -> tuple[DemoProvider, ...]:
    """Create the keys, network file and settings of three providers, each in its own folder.

    planned: the network's founding plan, by default the demo's. also: extra firms, third parties, and firms
    at a backup provider; without a client name, the backup provider reads and signs for the firm but does not
    serve it. sftp: whether asset manager E uses SFTP instead of folders.
    """
    firms = (*FIRMS, *also)
    served = {sp: list(dict.fromkeys(firm.lei for firm in firms if firm.sp == sp)) for sp in PROVIDERS}
    cards = [make_member(folder / sp, sp, served[sp], None, PROVIDER_BICS[sp]) for sp in PROVIDERS]
    leis = sorted({firm.lei for firm in firms})
    identities = [create_identity(folder / "institutions" / lei, lei, None) for lei in leis]
    founders = {sp: load_keys(folder / sp / "keys", None).signing for sp in PROVIDERS}
    network = create_signed_network(planned or build_network_plan(), cards, identities, founders)
    for sp in PROVIDERS:
        write_toml(folder / sp / NETWORK_FILE, network)
    return configure_providers(folder, firms, sftp=sftp)


def configure_providers(
    folder: Path,
    firms: Sequence[DemoFirm],
    members: Sequence[str] = PROVIDERS,
    *,
    sftp: bool = False,
    is_older: bool = False,
) -> tuple[DemoProvider, ...]:
    """Give the founders free ports and settings. is_older: only those that every release accepts."""
    providers = tuple(_claim_provider(sp, folder / sp, sftp=sftp) for sp in members)
    ledgers = {one.sp: trial_ledger_settings(one.ledger_port) for one in providers}
    cluster_secret = secrets.token_hex(32).encode()
    for provider in providers:
        sp = provider.sp
        served = [firm for firm in firms if firm.sp == sp and firm.client]
        ledger = ledgers[sp].model_dump(mode="json", exclude_unset=True)
        ledger["routes"] = [f"127.0.0.1:{one.cluster_port}" for name, one in ledgers.items() if name != sp]
        settings: dict[str, object] = {"sp": sp, "provider_bic": PROVIDER_BICS[sp], "ledger": ledger}
        if MANAGER_G in served:
            settings["api"] = {"port": provider.api_port}
        if not is_older:
            node = NodeSettings.model_validate({**settings, "processes": 1})  # they share one machine
            settings = node.model_dump(mode="json", exclude_none=True, exclude={"clients"})
        write_toml_data(provider.folder / NODE_FILE, settings)
        write_private(provider.folder / "keys" / "cluster.secret", cluster_secret)
        (provider.folder / "clients").mkdir(mode=0o700, exist_ok=True)
        for firm in served:
            client = build_client_settings(firm, provider)
            if is_older:
                write_toml_data(provider.folder / "clients" / f"{firm.client}.toml", client)
            else:
                provider.write_client(client)
    return providers


def _claim_provider(sp: str, folder: Path, *, sftp: bool) -> DemoProvider:
    fix, mqtt, api, page, sftp_port, ledger, *_ = claim_ports(PORTS_PER_PROVIDER)
    return DemoProvider(sp, folder, fix, mqtt, api, page, ledger, sftp_port if sftp else 0)


def build_client_settings(firm: DemoFirm, provider: DemoProvider) -> dict[str, Any]:
    """Build a firm's client settings, and create the keys or the token that its link needs."""
    settings = {"name": firm.client, "institution": firm.lei, "backup": firm.is_backup, "format": firm.format}
    settings["unknown_code_wait_seconds"] = 0  # the day's mistyped codes are rejected at once
    if mappings := _MAPPINGS.get(firm.format, firm.format):
        settings["mappings"] = mappings
    settings["affirmations"] = "deliberate"  # the scripted firms accept only what their stories intend
    return {**settings, **_MESSAGES.get(firm.client, {}), "link": _build_link(firm, provider)}


def _build_link(firm: DemoFirm, provider: DemoProvider) -> dict[str, Any]:
    if firm.format == BROKER.format:
        comp_ids = {"sender_comp_id": provider.sp.upper(), "target_comp_id": comp_id(firm)}
        return {"kind": "fix", **comp_ids, "port": provider.fix_port}
    if firm is MANAGER_F:
        inbound, answers = f"{firm.client}/in", f"{firm.client}/out"
        return {
            "kind": "mqtt",
            "port": provider.mqtt_port,
            "in_topic": inbound,
            "out_topic": answers,
            "status_topic": answers,
        }
    if firm is MANAGER_G:
        token = generate_token()
        write_private(provider.token_file(firm.client), token.encode())
        return {"kind": "http", "token_sha256": [token_digest(token)]}
    files = {"pattern": f"*.{firm.extension}", "extension": firm.extension}
    if firm is MANAGER_E and provider.sftp_port:
        return _build_sftp_link(firm, provider) | files
    boxes = ("in", "out", "error", "archive")
    folders = {f"{box}_folder": str(provider.client_folder(firm.client, box)) for box in boxes}
    return {"kind": "folder", **folders, **files, "poll_seconds": POLL_SECONDS}


def _build_sftp_link(firm: DemoFirm, provider: DemoProvider) -> dict[str, Any]:
    """Build a link over the node's own SFTP server, with new keys for the node and the firm."""
    import asyncssh  # noqa: PLC0415 - the drills and benchmarks do without it

    keys = {holder: asyncssh.generate_private_key("ssh-ed25519") for holder in ("host", firm.client)}
    for holder, key in keys.items():
        write_private(provider.ssh_key_file(holder), key.export_private_key())
    return {
        "kind": "sftp_server",
        "port": provider.sftp_port,
        "host_key_file": str(provider.ssh_key_file("host")),
        "user": firm.client,
        "client_keys": [keys[firm.client].get_fingerprint()],
        "folder": str(provider.folder / firm.client),
    }


def comp_id(firm: DemoFirm) -> str:
    """Return a firm's CompID in FIX sessions."""
    return firm.client.upper().replace("-", "_")
