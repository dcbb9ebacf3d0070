"""Invitations, which carry all that a new member's node needs: network, generation, secret and routes."""

from pathlib import Path

from pydantic import BaseModel, ConfigDict, Field, ValidationError

from adapters.secret_files import read_secret_text
from node.consortium.network.founding_signatures import signature_faults
from node.consortium.network.loader import load_network
from node.consortium.network.network_file import Network, SpName
from node.consortium.setup.cards import CARD_FILE, SetupError
from node.consortium.setup.lone_network import (
    NewProvider,
    draft_settings,
    ensure_keys,
    finish_node,
    is_wildcard,
)
from node.consortium.setup.node_folder import NETWORK_FILE, NODE_FILE, write_toml, write_toml_data
from node.consortium.setup.settings import EmbeddedLedger, NodeSettings, load_without_clients
from node.core.base.toml_files import read_toml
from node.operations.recovery.generation import (
    Generation,
    generation_file,
    load_current_generation,
    write_generation,
)


class MemberInvitation(BaseModel):
    """A member's invitation to the provider `sp`. It grants no vote, and no access to encrypted routes.

    owner, bic: the member's own name and BIC, if `sp` is to be its added node.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    sp: SpName
    cluster_secret: str = Field(repr=False)
    routes: tuple[str, ...]
    route_tls: bool | None = None
    network: Network
    generation: Generation | None = None
    owner: SpName | None = None
    bic: str | None = None


def write_invitation(
    path: Path, sp: str, settings: NodeSettings, ledger: EmbeddedLedger, *, is_own: bool = False
) -> None:
    """Write an invitation with mode 0600. is_own: for an added node of this member."""
    network = load_network(settings.network_file)
    own = () if is_wildcard(ledger.host) else (f"{ledger.host}:{ledger.cluster_port}",)
    invitation = MemberInvitation(
        sp=sp,
        cluster_secret=read_secret_text(ledger.cluster_secret_file).strip(),
        routes=tuple(dict.fromkeys((*own, *ledger.routes))),
        route_tls=ledger.route_tls,
        network=network,
        generation=load_current_generation(settings.network_file, network),
        owner=settings.sp if is_own else None,
        bic=settings.provider_bic if is_own else None,
    )
    write_toml_data(path, invitation.model_dump(mode="json", exclude_none=True))


def read_invitation(path: Path) -> MemberInvitation:
    """Read an invitation and verify the founders' signatures. Raises SetupError."""
    try:
        invitation = MemberInvitation.model_validate(read_toml(path, SetupError))
    except ValidationError:  # its text could quote the secret
        raise SetupError(
            f"{path} is not an invitation: name the file that `yakujo network invite` wrote"
        ) from None
    if fault := next(signature_faults(invitation.network), None):
        raise SetupError(f"{path}: {fault}")
    return invitation


def accept_invitation(folder: Path, invitation: MemberInvitation, provider: NewProvider) -> Path:
    """Create the invited node, or complete an earlier attempt; return its card for the vote."""
    if provider.address in invitation.routes:
        raise SetupError(f"{provider.address} is a member's address: give another --host or --port")
    routes = [*invitation.routes, provider.address]
    settings = draft_settings(provider, routes=routes, route_tls=invitation.route_tls, invited=True)
    is_complete = (folder / NODE_FILE).exists()
    if is_complete and not _has_joined(folder, invitation, provider):
        raise SetupError(f"{folder} has a node with other settings: choose another folder")
    card = folder / f"{provider.sp}.join.toml"
    keys = ensure_keys(folder, provider)
    if invitation.owner is not None:  # in both cards, so that neither admits a voting member by mistake
        keys = keys.model_copy(update={"member": keys.member.model_copy(update={"owner": invitation.owner})})
        write_toml(folder / CARD_FILE, keys)
    write_toml(card, keys.model_copy(update={"address": provider.address}))
    if not is_complete:
        if invitation.generation is not None:
            write_generation(generation_file(folder / NETWORK_FILE), invitation.generation)
        finish_node(folder, invitation.network, settings, invitation.cluster_secret)
    return card


def _has_joined(folder: Path, invitation: MemberInvitation, provider: NewProvider) -> bool:
    settings = load_without_clients(folder / NODE_FILE)
    return (
        (settings.sp, settings.provider_bic) == (provider.sp, provider.bic)
        and isinstance(settings.ledger, EmbeddedLedger)
        and provider.address in settings.ledger.routes
        and load_network(settings.network_file).id == invitation.network.id
    )
