"""Find which side has sent a message, and its BIC. A node knows both from the client's link."""

from collections.abc import Iterator

from adapters.format import NativeMessage
from adapters.mapping.base.paths import Tree
from canonical.identifiers import Party
from canonical.message import Role
from node.onboarding.mapping_tools.pasted_text import NO_BIC
from node.pipeline.clients.native_fields import text_at
from node.pipeline.terms.code_lookup import try_validate
from node.pipeline.terms.counterparty_codes import get_addressee
from node.pipeline.terms.party_fields import IsoParties, MtParties

_ISO_SENDER = "AppHdr/Fr/FIId/FinInstnId/BICFI"
_FIX_ROLES = {Role.BROKER: (1,), Role.INVESTOR: (9, 13, 3)}


def find_sender(message: NativeMessage) -> Role | None:
    """Return the side that has sent a message of a type that both send; None if it does not show that."""
    if header := text_at(message, _ISO_SENDER):
        for role in Role:
            if any(firm.get("bic", "")[:8] == header[:8] for firm in _iter_parties(message, role)):
                return role
    is_brokers = bool(text_at(message, "Refs/Ref/ExctgPtyTxId"))
    is_managers = bool(text_at(message, "Refs/Ref/InstgPtyTxId"))
    if is_brokers != is_managers:
        return Role.BROKER if is_brokers else Role.INVESTOR
    return None


def find_firm(message: NativeMessage, role: Role, sender: Role) -> Party | None:
    """Return a firm that the mapping has not read: from the parties, or else from the header."""
    if role is sender:
        bic = text_at(message, "header/sender") or text_at(message, _ISO_SENDER)
        comp_id = text_at(message, "115") or text_at(message, "49")
    else:
        bic, comp_id = text_at(message, "header/receiver"), get_addressee(message.fields)
    in_header: list[Tree] = [] if bic.startswith(NO_BIC) else [{"bic": bic}]
    in_header.append({"local": {"code": comp_id, "issuer": "FIX"}})
    firms = (try_validate(Party, firm) for firm in (*_iter_parties(message, role), *in_header))
    return next(filter(None, firms), None)


def _iter_parties(message: NativeMessage, role: Role) -> Iterator[Tree]:
    for number in _FIX_ROLES[role]:
        yield {"bic": text_at(message, f"453[452={number},447=B]/448")}
        yield {"lei": text_at(message, f"453[452={number},447=N]/448")}
    for parties in (MtParties(message.fields), IsoParties(message.fields)):
        for party in parties.other_side if role is Role.BROKER else parties.own_side:
            yield from party.firms
    if role is Role.BROKER:
        yield {"bic": text_at(message, "ConfPties/ExctgBrkr/Id/AnyBIC")}
