"""Name a trade's firms in copies and instructions. A guest may have neither a BIC nor an LEI."""

from collections.abc import Mapping

from adapters.mapping.base.paths import Tree
from adapters.mapping.standards.settlement_parties import PARTY_CODE
from canonical.identifiers import Party
from canonical.message import Role
from canonical.settlement.participants import is_among, is_bic
from node.consortium.network.guest import GuestParty


def name_firm(firm: Party) -> str:
    """Return a firm's BIC, or else a guest's name, or else the LEI. No custodian knows a sponsor's code."""
    name = (firm.name or "") if isinstance(firm, GuestParty) else ""
    if is_bic(name) or PARTY_CODE.fullmatch(name):  # a name such as BLUECAPS must not pass for a BIC
        name = name.title()
    return firm.bic or name or firm.lei or ""


def add_guest_names(tree: Tree, message: object, counterparties: Mapping[str, str]) -> None:
    """Add "@name" and "@code" to a guest in a dumped message. counterparties: the receiver's own codes."""
    for role in Role:
        if isinstance(firm := getattr(message, role.value, None), GuestParty):
            own = (code for code, known in counterparties.items() if is_among(known, (firm.lei, firm.bic)))
            values = {"@name": firm.name, "@code": next(own, firm.code)}
            tree[role.value] |= {key: text for key, text in values.items() if text}
