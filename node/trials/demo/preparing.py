"""What three service providers have on disk before their first start: keys, network, settings and clients.

    providers = prepare(folder)

Each provider gets free ports of this machine.
"""

import secrets
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any, Final

import tomli_w

from adapters.link import LinkSettings
from adapters.links.fix.settings import FixLinkSettings
from adapters.links.folder.settings import FolderLinkSettings
from adapters.links.http.access import new_token, token_digest
from adapters.links.http.settings import HttpLinkSettings
from adapters.links.mqtt.settings import MqttLinkSettings
from node.base.private_file import write_private
from node.clients.reading_rights import PageRole
from node.keys.files import load_keys
from node.keys.identity import create_identity
from node.people.files import FOLDER, PersonSettings
from node.setup.cards import make_member
from node.setup.founding import found_alone
from node.setup.node_folder import NODE_FILE, write_node
from node.setup.page_settings import PageSettings
from node.setup.settings import ApiSettings, ClientSettings, EmbeddedLedger, NodeSettings
from node.trials.demo.market import (
    BROKER,
    EVERY_GUEST,
    FIRMS,
    LISTENERS,
    MANAGER_A,
    MANAGER_B,
    MANAGER_C,
    MANAGER_D,
    MANAGER_E,
    MANAGER_F,
    MANAGER_G,
    PROVIDER_BICS,
    PROVIDERS,
    TRUST_BANK,
    Firm,
    plan,
)
from node.trials.demo.providers import Provider
from node.trials.ports import ports_in_a_row

POLL_SECONDS: Final = 0.2
PORTS_PER_PROVIDER: Final = 7


def prepare(
    folder: Path,
    planned: Mapping[str, Any] | None = None,
    also: tuple[Firm, ...] = (),
    *,
    pages: bool = False,
) -> tuple[Provider, ...]:
    """Everything that three providers need before their first start, in folders of their own.

    planned: the network as its founders plan it, the market's if not given. also: firms as they come to
    another provider than their own when that is down, and third parties that listen. Without a client's name,
    a firm's second provider reads and signs for it, and serves it not. pages: whether they serve their pages.
    """
    served = {sp: [firm for firm in (*FIRMS, *also) if firm.sp == sp] for sp in PROVIDERS}
    cards = [
        make_member(folder / sp, sp, list(dict.fromkeys(f.lei for f in served[sp])), None, PROVIDER_BICS[sp])
        for sp in PROVIDERS
    ]
    leis = sorted({lei for card in cards for lei in card.delegations})
    identities = [create_identity(folder / "institutions" / lei, lei, None) for lei in leis]
    founders = {sp: load_keys(folder / sp / "keys", None).signing for sp in PROVIDERS}
    network = found_alone(planned or plan(), cards, identities, founders)
    ports = free_ports()
    cluster_secret = secrets.token_hex(32)
    providers = tuple(Provider(sp, folder / sp, *ports[sp][3:]) for sp in PROVIDERS)
    for provider in providers:
        firms = [firm for firm in served[provider.sp] if firm.client]
        clients = tuple(ClientSettings.model_validate(client_file(firm, provider)) for firm in firms)
        own = {"clients": clients, "processes": 1}  # the others are on the same machine
        settings = node_settings(provider, ports, firms).model_copy(update=own)
        if pages:
            settings = settings.model_copy(update={"page": PageSettings(port=provider.page_port)})
            provider.staff = {firm.client: firm for firm in firms}
        write_node(provider.folder, network, settings, cluster_secret)
        _write_people(provider)
        assert (provider.folder / NODE_FILE).is_file()
    return providers


def _write_people(provider: Provider) -> None:
    """One person of each firm, called as the firm's client."""
    for name, firm in provider.staff.items():
        person = PersonSettings(
            full_name=firm.name, client=name, roles=frozenset({PageRole.LOOK, PageRole.ACT})
        )
        file = provider.folder / FOLDER / f"{name}.toml"
        file.parent.mkdir(mode=0o700, exist_ok=True)
        write_private(file, tomli_w.dumps(person.model_dump(mode="json", exclude_unset=True)).encode())


def node_settings(provider: Provider, ports: Mapping[str, list[int]], firms: Iterable[Firm]) -> NodeSettings:
    """A node's settings but for its clients'. ports: of all providers, as `free_ports` finds them."""
    client_port, cluster_port, monitor_port, *_ = ports[provider.sp]
    ledger = EmbeddedLedger(
        kind="embedded",
        client_port=client_port,
        cluster_port=cluster_port,
        monitor_port=monitor_port,
        routes=tuple(f"127.0.0.1:{own[1]}" for sp, own in ports.items() if sp != provider.sp),
        cluster_secret_file=Path("keys/cluster.secret"),
    )
    return NodeSettings(
        sp=provider.sp,
        provider_bic=PROVIDER_BICS[provider.sp],
        ledger=ledger,
        api=ApiSettings(port=provider.api_port) if MANAGER_G in firms else None,
    )


def client_file(firm: Firm, provider: Provider) -> dict[str, Any]:
    """How a provider serves a firm, in words of every release that knows the format and the link."""
    words = {
        BROKER: {
            "format": "fix",
            "mappings": "fix44",
            "reads": {name: name for name in ("8", "AE", "AK", "AS")},
            "link": _fix_link(firm, provider),
        },
        MANAGER_A: {
            "format": "delimited",
            "mappings": "delimited",
            "reads": {"allocations": "allocations"},
            "copies": {"execution_notice": "notice", "confirmation": "confirmation"},
            "link": folder_link(firm, provider, "csv"),
        },
        MANAGER_B: {
            "format": "iso20022",
            "mappings": "iso20022",
            "reads": {"setr.027.001.05": "setr.027"},
            "link": folder_link(firm, provider, "xml"),
        },
        MANAGER_C: {
            "format": "fix",
            "mappings": "fix44",
            "reads": {name: name for name in ("J", "AU")},
            "copies": {"execution_notice": "AS", "confirmation": "AK"},
            "link": _fix_link(firm, provider),
        },
        **_guests(firm, provider),
    }[firm if firm in (*EVERY_GUEST, *LISTENERS) else next(known for known in FIRMS if known.lei == firm.lei)]
    is_backup = firm not in (*FIRMS, *EVERY_GUEST, *LISTENERS)
    link: LinkSettings = words["link"]
    return {
        "name": firm.client,
        "institution": firm.lei,
        "backup": is_backup,
        **words,
        "link": {"kind": link.kind, **link.model_dump(mode="json", exclude_unset=True)},
    }


def _guests(firm: Firm, provider: Provider) -> dict[Firm, dict[str, Any]]:
    """The same for those who take part in the demo alone."""
    return {
        MANAGER_D: {
            "format": "swift_mt",
            "mappings": "mt",
            "reads": {"MT514": "MT514", "MT517": "MT517"},
            "copies": {"execution_notice": "MT513", "confirmation": "MT515"},
            "link": folder_link(firm, provider, "fin"),
        },
        MANAGER_E: {
            "format": "fixed_width",
            "mappings": "fixed_width",
            "reads": {"allocations": "allocations"},
            "link": folder_link(firm, provider, "txt"),
        },
        MANAGER_F: {
            "format": "canonical",
            "copies": {"execution_notice": "canonical", "confirmation": "canonical"},
            "link": _mqtt_link(firm, provider),
        },
        MANAGER_G: {
            "format": "canonical",
            "copies": {"execution_notice": "canonical", "confirmation": "canonical"},
            "link": _http_link(firm, provider),
        },
        TRUST_BANK: {
            "format": "iso20022",
            "mappings": "iso20022",
            "drop_copy": "agreed",
            "copies": {"confirmation": "setr.027"},
            "result": "setr.044",
            "link": folder_link(firm, provider, "xml"),
        },
    }


def _fix_link(firm: Firm, provider: Provider) -> FixLinkSettings:
    return FixLinkSettings(
        kind="fix",
        sender_comp_id=provider.sp.upper(),
        target_comp_id=comp_id(firm),
        port=provider.fix_port,
    )


def _mqtt_link(firm: Firm, provider: Provider) -> MqttLinkSettings:
    """Over the node's own broker. The node says that it is there where the client hears its answers."""
    heard = f"{firm.client}/out"
    port = provider.mqtt_port or 1883  # a provider without one has no such client
    return MqttLinkSettings(port=port, in_topic=f"{firm.client}/in", out_topic=heard, status_topic=heard)


def _http_link(firm: Firm, provider: Provider) -> HttpLinkSettings:
    """The node's API, with a token that only this client has."""
    if firm is not MANAGER_G:
        return HttpLinkSettings()
    token = new_token()
    write_private(provider.token_file(firm.client), token.encode())
    return HttpLinkSettings(token_sha256=(token_digest(token),))


def comp_id(firm: Firm) -> str:
    """What a firm calls itself in FIX sessions."""
    return firm.client.upper().replace("-", "_")


def folder_link(firm: Firm, provider: Provider, extension: str) -> FolderLinkSettings:
    """Folders by which a firm exchanges files with its provider."""
    return FolderLinkSettings(
        kind="folder",
        in_folder=provider.client_folder(firm.client, "in"),
        out_folder=provider.client_folder(firm.client, "out"),
        error_folder=provider.client_folder(firm.client, "error"),
        archive_folder=provider.client_folder(firm.client, "archive"),
        pattern=f"*.{extension}",
        extension=extension,
        poll_seconds=POLL_SECONDS,
    )


def free_ports() -> dict[str, list[int]]:
    """Ports that nobody uses, by provider."""
    return {sp: list(ports_in_a_row(PORTS_PER_PROVIDER)) for sp in PROVIDERS}
