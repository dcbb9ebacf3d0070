"""Founding a network: its file is assembled from a plan and the founders' cards, and each founder signs it.

All files involved hold only public data.
"""

from collections.abc import Iterable, Mapping, Sequence
from itertools import chain
from pathlib import Path
from typing import Any

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from pydantic import ValidationError

from adapters.file_errors import describe_read_error
from adapters.toml_text import parse_toml
from canonical.base import Canonical
from canonical.contracts import NEWEST
from node.consortium.network.faults import find_version_problem, founding_faults
from node.consortium.network.founding_signatures import (
    is_founding_signature,
    sign_network,
    unsigned_delegations,
)
from node.consortium.network.loader import format_first_error
from node.consortium.network.network_file import FoundingSignature, Network, SpName
from node.consortium.setup.cards import MemberCard, SetupError, sign_card
from node.consortium.setup.market_clocks import with_clocks
from node.consortium.setup.node_folder import write_toml
from node.core.keys.identity import InstitutionIdentity
from node.core.keys.node_keys import format_signing_key

NEW_NETWORK_DEFAULTS: Mapping[str, Any] = {"contract": NEWEST, "route_tls": True}
"""Defaults for a new network's plan. Existing networks are not affected."""


def assemble_network(plan: Mapping[str, Any], cards: Iterable[MemberCard]) -> Network:
    """Build an unsigned network from a plan (a network without keys) and the founders' cards.

    Raises SetupError if they do not fit together, or an institution has not signed its delegation.
    """
    cards = sorted(cards, key=lambda card: card.member.sp)
    _check_cards(plan, cards)
    institutions = [
        {**institution, **_delegated(institution.get("lei"), cards)}
        for institution in plan.get("institutions", ())
    ]
    members = [card.member.model_dump(exclude_none=True) for card in cards]
    made = {**NEW_NETWORK_DEFAULTS, **with_clocks(plan), "members": members, "institutions": institutions}
    if "relationships" in plan and not plan.get("shadow"):
        made["relationships"] = [_default_own_figures_first(one) for one in plan["relationships"]]
    try:
        network = Network.model_validate(made)
    except ValidationError as error:
        raise SetupError(
            f"the plan and the member cards do not match: {format_first_error(error, Network)}"
        ) from error
    if fault := next(chain(founding_faults(network), unsigned_delegations(network)), None):
        raise SetupError(f"the plan and the member cards do not match: {fault}")
    if text := find_version_problem(network.first_contract):
        raise SetupError(f"plan: {text}: leave `contract` out, to begin on {NEWEST}")
    return network


def _default_own_figures_first(relationship: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return a new relationship with `own_figures_first` on, unless its rules set it."""
    rules = relationship.get("rules", {})
    agreeing = {"own_figures_first": True, **rules.get("agreeing", {})}
    return {**relationship, "rules": {**rules, "agreeing": agreeing}}


def _check_cards(plan: Mapping[str, Any], cards: Sequence[MemberCard]) -> None:
    names = [card.member.sp for card in cards]
    if twice := sorted({name for name in names if names.count(name) > 1}):
        raise SetupError(f"there are two cards of {', '.join(twice)}: give one card for each member")
    planned = {institution.get("lei") for institution in plan.get("institutions", ())}
    for card in cards:
        if strange := sorted(set(card.delegations) - planned):
            raise SetupError(
                f"the card of {card.member.sp} has a delegation of {strange[0]}, which is not in the "
                "plan: add it there"
            )


def _delegated(lei: object, cards: Sequence[MemberCard]) -> dict[str, Any]:
    """Collect an institution's identity key and delegations from the members' cards."""
    asking = [card for card in cards if isinstance(lei, str) and lei in card.delegations]
    if not asking:
        raise SetupError(
            f"no member's card has a delegation of {lei}: add such a card, or remove {lei} from the plan"
        )
    named = str(lei)
    keys = {card.identity_keys.get(named) for card in asking}
    if None in keys:
        raise SetupError(f"{named} has not signed every card that names it: see `yakujo firm delegate`")
    if len(keys) > 1:
        raise SetupError(f"the cards have different identity keys of {named}: ask it to sign them again")
    delegations = [card.delegations[named].model_dump(mode="json", exclude_none=True) for card in asking]
    return {"identity_key": keys.pop(), "delegations": delegations}


class SignatureFile(Canonical):
    """A file with a founder's signature. network: the signed network's id, hexadecimal. signature: base64."""

    network: str
    sp: SpName
    signature: str


def sign_as_founder(network: Network, sp: str, key: Ed25519PrivateKey) -> SignatureFile:
    """Sign a network as the founder `sp`. Raises SetupError if it is no founder or has another key."""
    if text := find_version_problem(network.first_contract):
        raise SetupError(
            f"{text}: assemble the network again with this release, from a plan without `contract`"
        )
    founder = next((member for member in network.members if member.sp == sp), None)
    if founder is None:
        raise SetupError(
            f"{sp} is not a founder of this network: check that `yakujo network assemble` was given its card"
        )
    if founder.signing_key != format_signing_key(key.public_key()):
        raise SetupError(
            f"the key of {sp} in the network file is not the one in its keys folder: assemble the "
            "network again with its newest card"
        )
    return SignatureFile(network=network.id.hex(), sp=sp, signature=sign_network(network, key))


def write_signature(path: Path, signature: SignatureFile) -> None:
    """Write a founder's signature to a TOML file for the other founders."""
    write_toml(path, signature)


def with_signature_file(network: Network, path: Path) -> Network:
    """Return the network with the founder's signature from `path` added. Raises SetupError if invalid."""
    try:
        signature = SignatureFile.model_validate(parse_toml(path.read_bytes()))
    except OSError as error:
        raise SetupError(describe_read_error(path, error)) from error
    except ValueError as error:
        raise SetupError(
            f"{path} is not a founder's signature, as `yakujo network sign` writes it"
        ) from error
    if signature.network != network.id.hex():
        text = (
            f"{path}: {signature.sp} has signed network {signature.network},"
            f" but this network is {network.id.hex()}"
        )
        raise SetupError(f"{text}: compare plan and cards with {signature.sp}")
    return with_signature(network, signature.sp, signature.signature)


def with_signature(network: Network, sp: str, signature: str) -> Network:
    """Return the network with a founder's signature added. Raises SetupError if it does not verify."""
    kept = {one.sp: one for one in network.signatures} | {sp: FoundingSignature(sp=sp, signature=signature)}
    signed = network.model_copy(update={"signatures": tuple(kept[name] for name in sorted(kept))})
    if not is_founding_signature(network, sp, signature):
        raise SetupError(f"the signature of {sp} is not for this network: compare the networks' ids")
    return signed


def list_unsigned_founders(network: Network) -> list[str]:
    """Return the names of the founders that have not signed the network yet."""
    signed = {one.sp for one in network.signatures}
    return [member.sp for member in network.members if member.sp not in signed]


def create_signed_network(
    plan: Mapping[str, Any],
    cards: Iterable[MemberCard],
    identities: Iterable[InstitutionIdentity],
    founders: Mapping[str, Ed25519PrivateKey],
) -> Network:
    """Assemble and fully sign a network with all keys at hand, for trials. founders: signing keys by SP."""
    signed = list(cards)
    for identity in identities:
        asked = [identity.lei in card.delegations for card in signed]
        signed = [
            sign_card(c, plan["name"], identity) if asks else c for c, asks in zip(signed, asked, strict=True)
        ]
    network = assemble_network(plan, signed)
    for sp in sorted(founders):
        network = with_signature(network, sp, sign_network(network, founders[sp]))
    return network
