"""Writes an instruction's carried fields, and holds an instruction whose message lacks one.

Matching passes on any name, so this is the first place where an unknown one matters. For example, a firm
states a field that a later release has added, and its instructing node has not been upgraded yet.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from copy import deepcopy
from dataclasses import replace

from adapters.format import NativeMessage
from adapters.mapping.base.paths import Tree, find, parse_path, put
from adapters.mapping.rules.rules import MappingFile
from canonical.conditions import CarriedField, get_carried
from canonical.release.finding import Finding, Supplier, build_finding
from canonical.settlement.carried_fields import KNOWN_FIELDS, is_informative
from canonical.settlement.instruction import SettlementInstruction
from node.pipeline.writers.native_settlement import is_standard_instruction


def without_contradictions(instruction: SettlementInstruction) -> SettlementInstruction:
    """Leave out each informative field with several codes: choosing one would be a guess."""
    if instruction.conditions is None or not (fields := get_carried(instruction.conditions)):
        return instruction
    ambiguous = _find_ambiguous(fields)
    kept = tuple(one for one in fields if not (one.name in ambiguous and is_informative(one)))
    return replace(instruction, conditions=replace(instruction.conditions, carried=kept or None))


def add_carried_fields(kind: str, instruction: SettlementInstruction, native: NativeMessage) -> NativeMessage:
    """Add the fields that a standard instruction has a place for. kind: of the format."""
    carried = get_carried(instruction.conditions)
    if not carried or not is_standard_instruction(native):
        return native
    fields: Tree = deepcopy(native.fields)
    for one in carried:
        known = KNOWN_FIELDS.get(one.name)
        if known is not None and kind in known.written_at and known.codes.fullmatch(one.code):
            # The whole part is replaced, since the mapping may have named another party in it, as by an LEI.
            holder, _, name = known.written_at[kind].rpartition("/")
            put(fields, parse_path(holder), {name: one.code})
    return replace(native, fields=fields)


def check_standard_fields(
    instruction: SettlementInstruction, kind: str, decoded: NativeMessage
) -> Iterator[Finding]:
    """Yield a finding for each carried field that a written MT541, MT543 or sese.023 does not state."""
    carried = get_carried(instruction.conditions)
    for one in carried:
        known = KNOWN_FIELDS.get(one.name)
        if one.name in _find_ambiguous(carried):
            yield _describe(instruction, one, "carried_ambiguous")
        elif known is None or kind not in known.written_at:
            yield _describe(instruction, one, "carried_unknown")
        elif one.code not in (code for _, code in find(decoded.fields, parse_path(known.written_at[kind]))):
            yield _describe(instruction, one, "carried_code")


def check_own_layout(
    instruction: SettlementInstruction, mapping: MappingFile, document: Tree
) -> Iterator[Finding]:
    """Yield a finding for each carried field that a custodian's own layout needs a rule for, and lacks."""
    carried = get_carried(instruction.conditions)
    for one in carried:
        if one.name in _find_ambiguous(carried):
            yield _describe(instruction, one, "carried_ambiguous")
        elif not is_informative(one) and not _has_rule(mapping, document, one):
            yield _describe(instruction, one, "carried_unmapped")


def _has_rule(mapping: MappingFile, document: Tree, field: CarriedField) -> bool:
    return any(
        f"conditions/carried[name={field.name}]/code" in rule.to
        and all(one.holds(document) for one in rule.write_conditions)
        for rule in mapping.fields_written
    )


def _find_ambiguous(fields: Sequence[CarriedField]) -> set[str]:
    return {name for name, count in Counter(one.name for one in fields).items() if count > 1}


def _describe(instruction: SettlementInstruction, field: CarriedField, variant: str) -> Finding:
    owner = Supplier(instruction.role.value)
    return build_finding("own_condition", owner, variant=variant, field=field.name, value=field.code)
