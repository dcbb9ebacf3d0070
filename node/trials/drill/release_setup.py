"""Setup of three providers' folders by another release, using that release's documented commands.

providers = found_providers(find_program(Path("yakujo-0.1")), folder)
"""

import secrets
import shutil
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any, Final

from node.consortium.setup.node_folder import NETWORK_FILE, NODE_FILE, write_toml_data
from node.core.base.private_file import write_private
from node.trials.demo.market import (
    FIRMS,
    MANAGER_G,
    PROVIDER_BICS,
    PROVIDERS,
    RULES,
    DemoFirm,
    build_network_plan,
)
from node.trials.demo.program import YakujoProgram
from node.trials.demo.provider_setup import build_client_settings, build_node_settings, claim_provider_ports
from node.trials.demo.providers import DemoProvider

TRADING: Final = (*FIRMS, MANAGER_G)
"""The firms of the upgrade drill, on what the first release supports: FIX, the API, CSV and ISO 20022."""
CARD_FILE: Final = "member.toml"


def found_providers(program: YakujoProgram, folder: Path) -> tuple[DemoProvider, ...]:
    """Create three providers with the commands of `program`. Raises DemoError if a command fails."""
    served = {sp: [firm for firm in TRADING if firm.sp == sp] for sp in PROVIDERS}
    ports = claim_provider_ports()
    providers = tuple(DemoProvider(sp, folder / sp, *ports[sp][3:]) for sp in PROVIDERS)
    program.run_all(_cards(folder, served))
    _make_network(program, providers)
    cluster_secret = secrets.token_hex(32).encode()
    for provider in providers:
        provider.program = program
        settings = build_node_settings(provider, ports, served[provider.sp])
        tree = settings.model_dump(mode="json", exclude_unset=True, exclude_none=True)
        write_toml_data(provider.folder / NODE_FILE, tree)
        write_private(provider.folder / "keys" / "cluster.secret", cluster_secret)
        clients = provider.folder / "clients"
        clients.mkdir(mode=0o700, exist_ok=True)
        for firm in served[provider.sp]:
            write_toml_data(clients / f"{firm.client}.toml", build_client_settings(firm, provider))
    return providers


def _cards(folder: Path, served: Mapping[str, Iterable[DemoFirm]]) -> Iterator[tuple[str, ...]]:
    """Yield the commands that create all keys and have the institutions sign their providers' cards."""
    for firm in TRADING:
        yield "identity", str(folder / "institutions" / firm.lei), "--institution", firm.lei
    for sp, firms in served.items():
        institutions = [word for firm in firms for word in ("--institution", firm.lei)]
        yield (
            *("init", str(folder / sp), "--member", "--sp", sp, "--bic", PROVIDER_BICS[sp]),
            *institutions,
        )
        for firm in firms:
            identity, card = folder / "institutions" / firm.lei, folder / sp / CARD_FILE
            yield "delegate", str(identity), str(card), "--founding", build_network_plan()["name"]


def _plan() -> dict[str, Any]:
    """Return the demo's plan without the `agreeing` rule, which the first releases lack."""
    planned = build_network_plan((MANAGER_G,))
    rules = {name: rule for name, rule in RULES.items() if name != "agreeing"}
    relationships = [{**one, "rules": rules} for one in planned["relationships"]]
    return {**planned, "relationships": relationships}


def _make_network(program: YakujoProgram, providers: tuple[DemoProvider, ...]) -> None:
    """Put the network file, signed by all founders, into each folder.

    Each founder adds its signature to the file that holds the earlier ones.
    """
    first, *others = (provider.folder for provider in providers)
    write_toml_data(first / "plan.toml", _plan())
    cards = [str(provider.folder / CARD_FILE) for provider in providers]
    made = ("--output", str(first / NETWORK_FILE))
    program.run_all([("assemble", str(first / "plan.toml"), *cards, *made), ("sign", str(first))])
    for folder in others:
        shutil.copy(first / NETWORK_FILE, folder)
    program.run_all([("sign", str(folder)) for folder in others])
    signatures = [str(provider.folder / f"{provider.sp}.signature.toml") for provider in providers]
    program.run_all(
        [
            ("sign", str(provider.folder), *(one for one in signatures if provider.sp not in Path(one).name))
            for provider in providers
        ]
    )
