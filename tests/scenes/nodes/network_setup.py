"""The network of the scene: its SPs and their keys, institutions, and the settings of their clients."""

import hashlib
from collections.abc import Mapping
from contextlib import AbstractContextManager
from datetime import date
from functools import cache, partial
from pathlib import Path
from typing import Any
from unittest.mock import patch

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from canonical import contracts
from canonical.contracts import NEWEST, SPEAKING_FIRST
from node.consortium.network.network_file import Network
from node.consortium.setup.cards import build_card, sign_card
from node.consortium.setup.genesis import create_signed_network
from node.consortium.setup.settings import ClientSettings
from node.core.keys.day_keys import day_tree
from node.core.keys.identity import InstitutionIdentity
from node.core.keys.node_keys import NodeKeys, institution_keys
from node.core.ledger.block import open_block
from node.reporting.audit.scrub import OpenBlock


def lei(name: str) -> str:
    """An LEI that begins with `name`."""
    stem = name.ljust(18, "0")
    digits = "".join(str(int(letter, 36)) for letter in f"{stem}00")
    return f"{stem}{98 - int(digits) % 97:02}"


BROKER, INVESTOR, RIVAL = lei("TESTBROKER"), lei("TESTINVESTOR"), lei("TESTRIVAL")
SERVED = {"sp1": (BROKER,), "sp2": (INVESTOR, RIVAL), "sp3": ()}
OPEN_FIGURES = {"own_figures_first": False}
"""The `agreeing` rules under which a side sees the other's figures before it has sent its own."""

PLAN: Mapping[str, Any] = {
    "name": "scene",
    "replicas": 3,
    "institutions": [
        {"lei": BROKER, "name": "Broker", "role": "broker", "bic": "BRKAJPJT"},
        {"lei": INVESTOR, "name": "Investor", "role": "investor", "bic": "ASMGJPJT"},
        {"lei": RIVAL, "name": "Rival", "role": "investor", "bic": "RIVLJPJT"},
    ],
    "relationships": [{"broker": BROKER, "investor": INVESTOR}, {"broker": BROKER, "investor": RIVAL}],
    "securities": [
        {"isin": "JP3633400001", "japan_code": "7203", "name": "Toyota Motor"},
        {"isin": "JP3435000009", "japan_code": "6758", "name": "Sony Group"},
    ],
    "funds": [
        {
            "investor": INVESTOR,
            "account": {"code": "F1"},
            "aliases": [{"code": "00000001", "scheme": "jasdec"}],
        },
        {"investor": INVESTOR, "account": {"code": "F2"}},
        {"investor": RIVAL, "account": {"code": "F1"}},
        {"investor": RIVAL, "account": {"code": "F2"}},
    ],
}


@cache
def keys_of(sp: str, institutions: tuple[str, ...] | None = None) -> NodeKeys:
    """The keys of an SP, the same in every run. institutions: whose; those that it serves if not given."""
    served = {
        name: institution_keys(name, _seeds(f"{sp} {name}", 64), day_tree(_seeds(f"{sp} {name} days", 32)))
        for name in (SERVED.get(sp, ()) if institutions is None else institutions)
    }
    own = institution_keys(sp, _seeds(sp, 64)).signing
    return NodeKeys(own, served)


@cache
def identity_of(institution: str) -> InstitutionIdentity:
    """The identity of an institution, the same in every run."""
    return InstitutionIdentity(
        institution, Ed25519PrivateKey.from_private_bytes(_seeds(f"identity {institution}", 32))
    )


def _seeds(name: str, count: int) -> bytes:
    return hashlib.shake_256(f"scene {name}".encode()).digest(count)


@cache
def network() -> Network:
    """The network of the scene."""
    return founded(SERVED)


def allow_earlier_versions() -> AbstractContextManager[object]:
    """Let networks begin on every matching version, vote for it and read messages on it."""
    # scripts/compare runs these helpers with the previous release too, which has no such limit.
    return patch.object(contracts, "OLDEST_FOR_NEW_MESSAGES", "matching/1", create=True)


def founded(
    served: Mapping[str, tuple[str, ...]],
    contract: str = NEWEST,
    also: tuple[str, ...] = (),
    plan: Mapping[str, Any] | None = None,
    *,
    until: date | None = None,
    **rules: Any,
) -> Network:
    """A network like it. served: institutions by SP. rules: of its relationships, where not the usual.

    also: more accounts of INVESTOR's funds. plan: what else differs. until: when INVESTOR's delegations end.
    """
    cards = [build_card(sp, keys_of(sp, institutions), None) for sp, institutions in served.items()]
    if contract not in SPEAKING_FIRST:
        rules["agreeing"] = {"own_figures_first": False, **rules.get("agreeing", {})}
    codes = {BROKER: [{"code": "19999", "issuer": "TSE"}]}
    whole = {
        **PLAN,
        **(plan or {}),
        "contract": contract,
        "funds": [*PLAN["funds"], *({"investor": INVESTOR, "account": {"code": code}} for code in also)],
        "institutions": [
            {**one, "codes": codes.get(one["lei"], [])}
            for one in (plan or {}).get("institutions", PLAN["institutions"])
        ],
        "relationships": [{**one, "rules": rules} for one in PLAN["relationships"]],
    }
    founders = {sp: keys_of(sp).signing for sp in served}
    sign = partial(sign_card, network_name=whole["name"], identity=identity_of(INVESTOR), until=until)
    cards = [sign(card) if INVESTOR in card.delegations else card for card in cards]
    with allow_earlier_versions():
        return create_signed_network(whole, cards, [identity_of(BROKER), identity_of(RIVAL)], founders)


MT = {"format": "swift_mt", "mappings": "mt"}
"""What clients on SWIFT MT have in common."""


OWN_DOCUMENTS: Mapping[str, dict[str, Any]] = {
    "json": {
        "institution": INVESTOR,
        **dict.fromkeys(("format", "mappings"), "json"),
        "reads": {"trades": "trades"},
        "copies": {"execution_notice": "trades", "confirmation": "trades"},
    },
    "xml": {
        "institution": BROKER,
        **dict.fromkeys(("format", "mappings"), "xml"),
        "reads": {"trades": "trades"},
    },
}
"""Clients whose documents have names of their own."""


def client(name: str, **changes: Any) -> ClientSettings:
    """The settings of a client: "broker", "mt-broker", "xml"; "investor", "iso", "mt", "fix", "json"."""
    known: dict[str, dict[str, Any]] = {
        "broker": {
            "institution": BROKER,
            "format": "fix",
            "mappings": "fix44",
            "reads": {"AS": "AS", "AK": "AK", "AE": "AE", "P": "P", "AT": "AT"},
            "copies": {"allocation_instruction": "J"},
        },
        "investor": {
            "institution": INVESTOR,
            "format": "delimited",
            "mappings": "delimited",
            "reads": {"allocations": "allocations"},
            "copies": {"execution_notice": "notice", "confirmation": "confirmation"},
        },
        "iso": {
            "institution": INVESTOR,
            "format": "iso20022",
            "mappings": "iso20022",
            "reads": {
                f"setr.{each}": f"setr.{each[:3]}" for each in ("027.001.05", "029.001.02", "030.001.03")
            },
        },
        "mt": {
            "institution": INVESTOR,
            **MT,
            "reads": {"MT514": "MT514", "MT517": "MT517", "MT509": "MT509.manager"},
            "copies": {"execution_notice": "MT513", "confirmation": "MT515"},
        },
        "mt-broker": {
            "institution": BROKER,
            **MT,
            "reads": {"MT513": "MT513", "MT515": "MT515", "MT509": "MT509.broker"},
            "copies": {"allocation_instruction": "MT514", "investor_calculation": "MT518"},
        },
        "fix": {
            "institution": INVESTOR,
            "format": "fix",
            "mappings": "fix44",
            "reads": {"J": "J", "AU": "AU", "AT": "AT"},
            "copies": {"confirmation": "AK"},
        },
        **OWN_DOCUMENTS,
    }
    known["rival"] = {**known["investor"], "institution": RIVAL}
    folders = {f"{part}_folder": Path(f"/unused/{name}/{part}") for part in ("in", "out", "error", "archive")}
    link = {"kind": "folder", "pattern": "*", "extension": "txt", **folders}
    usual = {"name": name, "link": link, "unknown_code_wait_seconds": 0}  # tests of the wait ask for one
    return _build_client({**usual, **known[name], **changes})


def _build_client(settings: dict) -> ClientSettings:
    """A party accepts only what its test intends, unless that says otherwise."""
    usual = {} if settings.get("drop_copy") else {"affirmations": "deliberate"}
    return ClientSettings.model_validate(usual | settings)


def opener(network: Network) -> OpenBlock:
    """Opens blocks of the founders, on a ledger where nobody has come or gone since."""
    return partial(open_block, members=network.signing_keys, network=network.id)
