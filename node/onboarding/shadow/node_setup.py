"""`yakujo node shadow init`: create a node in its own network that receives copies of clients' messages.

The shadow has its own keys: its signatures are valid nowhere else, and no other node reads its ledger.
"""

from collections.abc import Callable, Collection, Mapping
from datetime import date
from pathlib import Path
from typing import Any
from zoneinfo import ZoneInfo

from adapters.clock import current_time
from adapters.links.copies.settings import CopiesLinkSettings
from canonical.contracts import choose_trial_version
from node.consortium.network.loader import load_network
from node.consortium.network.network_file import Network, copy_network
from node.consortium.securities.cross_reference import SECURITIES_FILE, copy_cross_reference
from node.consortium.setup.cards import SetupError
from node.consortium.setup.settings import ClientSettings, NodeSettings, SettingsError
from node.consortium.setup.trial import create_single_node, trial_ledger_settings
from node.core.base.private_file import make_private_folder
from node.core.base.toml_files import read_toml
from node.core.store import decrypted_table
from node.core.store.store import STORE_FILE
from node.onboarding.fix_tools.clients import get_comp_id
from node.pipeline.clients.keyrings import get_openpgp_settings
from node.reporting.inspection.store_reader import open_reader

SHADOW = "shadow"
_OF_MEMBERS = {"members", "signatures"}
_KEYS = {"identity_key", "delegations"}


def create_shadow(
    folder: Path,
    node: NodeSettings,
    names: Collection[str],
    first_port: int,
    plan: Path | None,
    *,
    extend: Callable[[Network], Network],
) -> tuple[ClientSettings, ...]:
    """Create a shadow of a node in `folder`, for the named clients or all; return their new settings.

    plan: a file of parties, securities and funds to use instead of those of the node's network.
    extend: adds to that network what drafted clients need. Raises SettingsError, SetupError, NetworkError.
    """
    if unknown := set(names) - {client.name for client in node.clients}:
        known = ", ".join(client.name for client in node.clients) or "none"
        raise SettingsError(
            f"{', '.join(sorted(unknown))} is not a client of this node: its clients are {known}"
        )
    chosen = [client for client in node.clients if not names or client.name in names]
    if not chosen:
        raise SettingsError("the node has no clients: add the file of one to its folder clients/")
    clients = tuple(_copied(client, folder.absolute()) for client in chosen)
    settings = NodeSettings(
        sp=node.sp,
        provider_bic=node.provider_bic,
        ledger=trial_ledger_settings(first_port),
        clients=clients,
        processes=1,
    )
    master_data = (
        read_toml(plan, SetupError)
        if plan is not None
        else extend(_network(node)).model_dump(exclude_none=True)
    )
    create_single_node(folder, _plan(master_data, {client.institution for client in clients}), settings)
    if plan is None:
        make_private_folder(data := folder / settings.data_folder)
        copy_cross_reference(node.data_folder, data / SECURITIES_FILE)  # or it would know no ticker
    for client in clients:
        assert isinstance(client.link, CopiesLinkSettings)
        for one in (client.link.sent_folder, client.link.answered_folder):
            one.mkdir(mode=0o700, parents=True, exist_ok=True)
    return clients


def _copied(client: ClientSettings, folder: Path) -> ClientSettings:
    """Return the client's settings with its format and mappings, but no way to reach the client."""
    lenient = {"require_signature": False, "require_encryption": False, "require_integrity": True}
    silent = {"sign_answers": False, "encrypt_answers": False}
    openpgp = get_openpgp_settings(client)
    link = CopiesLinkSettings(
        openpgp=openpgp and openpgp.model_copy(update=lenient | silent),  # copies may be decrypted already
        sent_folder=folder / "copies" / client.name / "sent",
        answered_folder=folder / "copies" / client.name / "answered",
        comp_id=get_comp_id(client),
    )
    alone = {"xsd_folder": None, "backup": False}  # whole_format has the XSD folder; there is no backup SP
    return client.model_copy(update={"format": client.whole_format, "link": link, **alone})


def _network(node: NodeSettings) -> Network:
    """Return the network with today's rules, or the founding network if the node has never run."""
    if not (node.data_folder / STORE_FILE).exists():
        return load_network(node.network_file)
    with open_reader(node) as view:
        network_state = view.network_state
        now, last = network_state.now, decrypted_table.last_position(view.connection)
        today: date = current_time(ZoneInfo(now.time_zone)).date()
        relationships = tuple(
            one.model_copy(
                update={"rules": network_state.rules_for(one.broker, one.investor, today, max(last, 0) + 1)}
            )
            for one in now.relationships
        )
        contract = choose_trial_version(network_state.contracts.latest_name)
        return copy_network(now, relationships=relationships, contract=contract)


def _plan(known: Mapping[str, Any], leis: Collection[str]) -> dict[str, Any]:
    """Build the shadow's plan from these institutions' master data. Raises SettingsError if unknown."""
    institutions = known.get("institutions", ())
    if strange := sorted(set(leis) - {one.get("lei") for one in institutions}):
        raise SettingsError(f"{strange[0]} is not among the firms: add it, or leave its client out")
    relationships = [
        one for one in known.get("relationships", ()) if {one.get("broker"), one.get("investor")} & set(leis)
    ]
    wanted = {*leis, *(one.get(role) for one in relationships for role in ("broker", "investor"))}
    return {
        **{name: value for name, value in known.items() if name not in _OF_MEMBERS},
        "name": SHADOW,
        "shadow": True,
        "replicas": 1,
        "institutions": [_without_keys(one) for one in institutions if one.get("lei") in wanted],
        "relationships": relationships,
        "funds": [one for one in known.get("funds", ()) if one.get("investor") in wanted],
    }


def _without_keys(institution: Mapping[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in institution.items() if name not in _KEYS}
