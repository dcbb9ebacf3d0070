"""Reads back the counterparty's chain and the conditions of an instruction, and names what differs."""

from collections.abc import Iterator, Sequence

from adapters.format import NativeMessage
from adapters.mapping.base.paths import Tree, get_first, parse_path
from adapters.mapping.rules.rules import MappingFile
from adapters.mapping.standards.settlement_parties import PARTY_READERS, Sides, StatedParty
from adapters.mapping.standards.stated_conditions import ConditionReader
from canonical.chain import ChainParty
from canonical.message import Role
from canonical.settlement.annotations import AnnotationKind
from canonical.settlement.conditions import annotate_conditions, list_conditions
from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.participants import is_bic
from canonical.trade import Side


def compare_standard(instruction: SettlementInstruction, kind: str, decoded: NativeMessage) -> Iterator[str]:
    """Compare an MT541, MT543 or sese.023 by the readers of incoming messages. kind: of the format."""
    if instruction.other is not None and instruction.other.chain is not None:
        read = _read_parties(instruction, kind, decoded)
        for number, party in enumerate(instruction.other.chain):
            is_named = number > 0 and is_bic(party.party)  # an agent may go by its number; names are wrapped
            if not any(
                one.side is not instruction.role
                and (one.position.name, one.account) == (party.role.name, party.account or "")
                and (one.name == party.party or not is_named)
                for one in read
            ):
                yield "counterparty's chain"


def list_unread_conditions(
    instruction: SettlementInstruction, kind: str, decoded: NativeMessage
) -> Iterator[tuple[str, str]]:
    """Yield the name and code of each condition that the message does not state as it is meant."""
    if instruction.conditions is not None:
        written = set(read_conditions(kind, decoded.fields, instruction.role))
        required = annotate_conditions(instruction.conditions, instruction.role, is_bond=False)
        for one in required:
            if (one.field, "short" if one.kind is AnnotationKind.SHORT_SALE else one.value) not in written:
                yield one.field, one.value


def list_illegible(instruction: SettlementInstruction, kind: str, decoded: NativeMessage) -> list[str]:
    """List the fields of the parties of whose name the character set has left no letter or digit."""
    if instruction.other is None or instruction.other.chain is None:
        return []
    named = (one for one in _read_parties(instruction, kind, decoded) if one.name)
    return [one.field for one in named if not any(map(str.isalnum, one.name))]


def _read_parties(instruction: SettlementInstruction, kind: str, decoded: NativeMessage) -> list[StatedParty]:
    roles = (Role.INVESTOR, Role.BROKER)
    buyer, seller = roles if instruction.terms.side is Side.BUY else roles[::-1]
    return list(PARTY_READERS[kind](decoded.fields, Sides(instruction.role, buyer, seller)))


def read_conditions(kind: str, fields: Tree, author: Role) -> Iterator[tuple[str, str]]:
    """Read an instruction's conditions, most of which stand as in a trade message."""
    if get_first(fields, parse_path("GENL/23/function")) == "PREA":
        yield "hold", "true"
    if place := get_first(fields, parse_path("QtyAndAcctDtls/SfkpgPlc/SfkpgPlcFrmt/TpAndId")):
        yield "safekeeping_place", f"{place['SfkpgPlcTp']}/{place['Id']}"
    parameters = fields.get("SttlmParams", {})
    as_trade = fields | {
        "CONFDET": fields.get("TRADDET", {}) | fields.get("FIAC", {}),
        "SttlmParams": parameters | {"SttlmTxTp": parameters.get("SctiesTxTp", "")},
    }
    yield from list_conditions(ConditionReader(kind).read(as_trade, author)[0])


def list_unwritten(instruction: SettlementInstruction, mapping: MappingFile, document: Tree) -> Iterator[str]:
    """Yield the conditions and chain parties for which a firm's own layout has no rule."""
    rules = [one for one in mapping.fields_written if all(it.holds(document) for it in one.write_conditions)]
    places = {to for rule in rules for to in rule.to} | {to for one in mapping.constant for to in one.where}
    places |= {one.to for one in mapping.group}
    is_bond = instruction.terms.bond is not None or instruction.has_interest
    for one in annotate_conditions(instruction.conditions, instruction.role, is_bond=is_bond):
        if one.kind is not AnnotationKind.SHORT_SALE and f"conditions/{one.field}" not in places:
            yield f"conditions/{one.field}"
    chain = instruction.other.chain if instruction.other else None
    if (
        chain
        and "other/chain" not in places
        and any(one.startswith(("other/", "@parties/")) for one in places)
    ):
        written = [get_first(document, parse_path(one)) for one in places if one.startswith("other/")]
        if any(value not in written for value in _list_further_values(chain)):
            yield "other/chain"


def _list_further_values(chain: Sequence[ChainParty]) -> list[str]:
    """List a chain's parties and accounts other than its agent and its owner's account."""
    return list(filter(None, (*(one.party for one in chain[1:]), *(one.account for one in chain[:-1]))))
