"""Turns chains and conditions into annotations, for the matching versions that have no field for them."""

from collections.abc import Iterator
from dataclasses import replace

from adapters.mapping.settlement_parties import PARTY_CODE
from canonical.chain_comparison import flatten_side
from canonical.contracts import WITH_AGREED_TRADE
from canonical.message import ExecutionNotice, Message, Role
from canonical.settlement.annotations import (
    Annotation,
    AnnotationKind,
    annotate,
    list_parts,
    list_settlements,
    read_annotations,
    with_settlements,
)
from canonical.settlement.conditions import annotate_conditions
from canonical.settlement.participants import (
    Participant,
    find_custodian,
    format_participant,
    is_bic,
    is_same_participant,
)
from canonical.trade import Settlement, SettlementSide


def number_agents(message: Message) -> Message:
    """Move an agent named as "SCHEME/number" to `participant`, where the standards' readers put it."""
    return with_settlements(message, [one and _number_agents(one) for one in list_settlements(message)])


def _number_agents(details: Settlement) -> Settlement:
    for role in Role:
        side: SettlementSide | None = getattr(details, role.value)
        if side is None or not (code := PARTY_CODE.fullmatch(side.agent or "")):
            continue
        number = format_participant(Participant(code[1], code[2]), details.place)
        if is_same_participant(code[0], side.participant or number, details.place):
            chain = side.chain and (replace(side.chain[0], party=None), *side.chain[1:])
            side = side.model_copy(update={"agent": None, "participant": number, "chain": chain})
            details = details.model_copy(update={role.value: side})
    return details


def has_chains_or_conditions(message: Message) -> bool:
    """Return whether a message has settlement fields that matching/6 introduced."""
    if isinstance(message, ExecutionNotice):
        return message.settlement is not None
    return any(
        one.conditions or (one.broker and one.broker.chain) or (one.investor and one.investor.chain)
        for one in list_settlements(message)
        if one is not None
    )


def has_unknown_settlement(message: Message, contract: str | None) -> bool:
    """Return whether a message has such fields, and this matching version has not."""
    return (contract or "").partition(":")[0] not in WITH_AGREED_TRADE and has_chains_or_conditions(message)


def fit_settlement(message: Message, contract: str | None) -> Message:
    """Move unknown fields into annotations, for which the release check holds the instructions concerned."""
    if not has_unknown_settlement(message, contract) or message.author is None:
        return message
    parts, stated = list_parts(message), list_settlements(message)
    terms, found = getattr(message, "terms", None), list(read_annotations(message))
    is_bond = bool(terms and terms.bond) or any(getattr(one, "accrued", None) for one in parts)
    for number, details in enumerate(stated):
        own = list(
            annotate_conditions(details.conditions if details else None, message.author, is_bond=is_bond)
        )
        for role in Role:
            own += _annotate_chain(getattr(details, role.value, None), role, keeps_details=bool(parts))
        found += (one._replace(funds=(parts[number].account.code,) if parts else ()) for one in own)
    kept = [_strip(one) if one and parts else None for one in stated]
    return annotate(with_settlements(message, kept), found)


def _annotate_chain(side: SettlementSide | None, role: Role, *, keeps_details: bool) -> Iterator[Annotation]:
    named = flatten_side(side) if side is not None else {}
    if is_bic(named.get("owner")):  # a bank there may be the custodian
        yield Annotation(AnnotationKind.DETAIL, "owner", named.pop("owner"), role)
    if "custodian" in named:
        yield Annotation(AnnotationKind.CUSTODIAN, "custodian", named["custodian"], role)
    elif name := next((one for one in ("agent_account", "owner") if one in named), None):
        yield Annotation(AnnotationKind.CHAIN, name, named[name], role)
    if not keeps_details:
        yield from (
            Annotation(AnnotationKind.DETAIL, one, named[one], role)
            for one in ("agent", "account")
            if one in named
        )


def _strip(details: Settlement) -> Settlement | None:
    update: dict[str, object] = {"conditions": None}
    for role in Role:
        side: SettlementSide | None = getattr(details, role.value)
        if side is not None and side.chain is not None:
            agent = side.agent if side.agent or side.participant else find_custodian(side)
            side = side.model_copy(update={"agent": agent, "chain": None})
            update[role.value] = None if side == SettlementSide() else side
    stripped = details.model_copy(update=update)
    return None if stripped == Settlement() else stripped
