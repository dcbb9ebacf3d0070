"""Messages with chains and conditions as earlier releases put them on the ledger."""

from collections.abc import Iterator

from canonical.chain_comparison import flatten_side
from canonical.message import Message, Role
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
    find_custodian,
    is_bic,
)
from canonical.trade import Settlement, SettlementSide
from node.pipeline.writers.native_settlement import has_chains_or_conditions


def with_annotations(message: Message) -> Message:
    """Turn chains and conditions into annotations, as the ledger has them before matching/6."""
    if not has_chains_or_conditions(message) or message.author is None:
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
