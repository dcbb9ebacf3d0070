"""Validates a whole mapping at load: its canonical paths and codes must exist in the model."""

from collections.abc import Iterator, Mapping, Sequence
from enum import Enum
from types import MappingProxyType, UnionType
from typing import Annotated, Any, Union, get_args, get_origin

from adapters.mapping.base.paths import Path, parse_path
from adapters.mapping.converters.signs import SIGNED
from adapters.mapping.custodian import MappedCustodianAnswer
from adapters.mapping.rules.diagnostics import MappingDiagnostic, closest_match
from adapters.mapping.rules.rules import (
    DIFFERENCES,
    ECHO,
    ConstantRule,
    FieldRule,
    GroupRule,
    MappingFile,
    RuleLevel,
)
from canonical.answer import Answer
from canonical.base import Canonical
from canonical.identifiers import SHORT_CHARACTERS
from canonical.message import CLASSES, NODE_KINDS
from canonical.result import Difference
from canonical.rules.clause import Clause
from canonical.settlement.instruction import SettlementInstruction

STATUS, FINALITY = "status", "finality"  # of an answer: its status, and whether that is final


def validate_mapping(mapping: MappingFile) -> Iterator[MappingDiagnostic]:
    """Yield the errors on the canonical side of a mapping, and the undecided entries of a draft.

    A mapping must fill each message that it declares; it writes from one of these or from an answer.
    """
    yield from (MappingDiagnostic(f"undecided: {entry}", key="undecided") for entry in mapping.undecided)
    yield from _check_table(mapping)
    classes: list[Any] = [CLASSES[says.kind] for says in mapping.says]
    if mapping.custodian:
        classes = [MappedCustodianAnswer]
    roots = [*CLASSES.values(), Answer, SettlementInstruction]
    for says in mapping.says:
        if says.kind in NODE_KINDS:
            yield MappingDiagnostic(
                f"only nodes send {says.kind.value}: a client's message cannot contain it", key="kind"
            )
        filled = {
            path[0].name
            for path in (
                *(rule.to_paths[0] for rule in mapping.field if rule.reads),
                *(group.to_path for group in mapping.group if group.reads),
            )
        }
        needed = {name for name, found in CLASSES[says.kind].model_fields.items() if found.is_required()}
        for name in sorted(needed - filled):
            yield MappingDiagnostic(f"{says.kind.value} needs {name}: add a rule that fills it", to=name)
    if mapping.each and not _leaves(roots, parse_path(mapping.each)):
        yield MappingDiagnostic(f"each = {mapping.each!r}: no canonical object has such a list", key="each")
    entries = {DIFFERENCES: Difference, **{s.each: CLASSES[s.kind] for s in mapping.says if s.each}}
    yield from _in_level(mapping, classes, roots, entries)
    yield from _unmarked(mapping)
    yield from _without_room(mapping, inside=False)


def _without_room(rules: RuleLevel, *, inside: bool) -> Iterator[MappingDiagnostic]:
    """Yield errors for rules whose length limit cannot work. inside: the rules belong to a group."""
    for rule in rules.field:
        path = rule.at_paths[0]
        in_entry = inside or any(step.index is not None for step in path[:-1])
        if rule.convert == "identifier" and 0 < rule.characters_max < SHORT_CHARACTERS:
            text = f"an identifier needs characters_max of {SHORT_CHARACTERS} or more, or none"
            yield MappingDiagnostic(text, rule.at[0], rule.to[0], "characters_max")
        if rule.continued and not (rule.characters_max and in_entry):
            where = "a field of the group" if inside else "a field of an entry, as Rsn[0]/AddtlRsnInf"
            text = f"a field with continuation needs characters_max and must be {where}"
            yield MappingDiagnostic(text, rule.at[0], rule.to[0], "continued")
    for group in rules.group:
        yield from _without_room(group, inside=True)


def _unmarked(rules: RuleLevel) -> Iterator[MappingDiagnostic]:
    """Yield errors for rules that write a status without testing its finality.

    A provisional status would look final. Rules inside a group cannot test it, so the group must.
    """
    every: tuple[FieldRule | ConstantRule | GroupRule, ...] = (*rules.field, *rules.constant, *rules.group)
    for rule in every:
        if FINALITY in rule.where:
            continue
        if _shows_status(rule):
            at = rule.at[0] if isinstance(rule, FieldRule) else rule.at
            yield MappingDiagnostic(
                'shows a status: add its finality, as in where = { finality = ["final"] }', at
            )
        elif isinstance(rule, GroupRule):
            yield from _unmarked(rule)


def _shows_status(rule: FieldRule | ConstantRule | GroupRule) -> bool:
    written = rule.to if isinstance(rule, FieldRule) and rule.writes else ()
    return any(step.name == STATUS for place in (*written, *rule.where) for step in parse_path(place))


def _in_level(
    rules: RuleLevel,
    classes: Sequence[Any],
    roots: Sequence[Any],
    entries: Mapping[str, Any] = MappingProxyType({}),
) -> Iterator[MappingDiagnostic]:
    """Check one level of rules. classes: the types that they read into; roots: those they write from.

    entries: for each list that is not part of the model, the message type of its entries.
    """
    for rule in rules.field:
        yield from _in_rule(rule, classes if rule.reads and classes else roots)
    for group in rules.group:
        is_each = group.to in entries
        if group.to == ECHO:  # the client's own message has no model
            continue
        inside = (
            [entries[group.to]]
            if is_each
            else _leaves(classes if group.reads and classes else roots, group.to_path)
        )
        if inside:
            yield from _in_level(group, inside, inside)
        else:
            yield MappingDiagnostic(_nowhere(group.to, classes or roots), group.at, group.to, "to")


def _in_rule(rule: FieldRule, roots: Sequence[Any]) -> Iterator[MappingDiagnostic]:
    if rule.unsigned and not rule.convert.endswith(SIGNED):
        text = (
            f"unsigned: the converter {rule.convert!r} reads no number, as grouped_decimal does:"
            " change convert, or remove unsigned"
        )
        yield MappingDiagnostic(text, rule.at[0], rule.to[0], "unsigned")
    for to, path in zip(rule.to, rule.to_paths, strict=True):
        if any(step.name.startswith("@") for step in path):
            continue
        leaves = _leaves(roots, path)
        if not leaves:
            yield MappingDiagnostic(_nowhere(to, roots), rule.at[0], rule.to[0], "to")
        codes = {*(rule.codes.values() if rule.reads or not rule.written_as else ()), *rule.written_as}
        known = {str(code.value) for leaf in leaves if _is_enum(leaf) for code in leaf}
        if known and (unknown := sorted(codes - known)):
            text = f"{to!r} has no code {', '.join(unknown)}; it has {', '.join(sorted(known))}"
            yield MappingDiagnostic(text, rule.at[0], rule.to[0], "codes" if rule.codes else "written_as")


def _nowhere(place: str, roots: Sequence[Any]) -> str:
    """Format the error for an unknown canonical path, with the closest match."""
    meant = closest_match(place, {name for root in roots for name in list_model_paths(root)})
    return f"no canonical object has {place!r}" + (f": write {meant}" if meant else "")


def list_model_paths(model: Any, depth: int = 4) -> Iterator[str]:
    """Yield the path of every field of a canonical model, down to `depth` levels."""
    if not (depth and isinstance(model, type) and issubclass(model, Canonical | Clause)):
        return
    for name, found in model.model_fields.items():
        yield name
        for inner in _bare(found.annotation):
            yield from (f"{name}/{place}" for place in list_model_paths(inner, depth - 1))


def _is_enum(leaf: Any) -> bool:
    return isinstance(leaf, type) and issubclass(leaf, Enum)


def _leaves(roots: Sequence[Any], path: Path) -> list[Any]:
    """Return the types that `path` leads to from any of `roots`; empty if it does not exist."""
    found = list(roots)
    for step in path:
        found = [
            inner
            for model in found
            if isinstance(model, type)
            and issubclass(model, Canonical | Clause)
            and step.name in model.model_fields
            for inner in _bare(model.model_fields[step.name].annotation)
        ]
    return found


def _bare(annotation: Any) -> Iterator[Any]:
    """Yield the types in an annotation, unwrapping Annotated, unions and tuples, and skipping None."""
    origin, arguments = get_origin(annotation), get_args(annotation)
    if origin is Annotated:
        yield from _bare(arguments[0])
    elif origin in (Union, UnionType):
        for argument in arguments:
            yield from _bare(argument)
    elif origin is tuple:
        yield from _bare(arguments[0])
    elif annotation is not type(None):
        yield annotation


def _check_table(mapping: MappingFile) -> Iterator[MappingDiagnostic]:
    if mapping.table is None:
        return
    has_rules = mapping.says or mapping.field or mapping.group
    if mapping.table.paths:
        if has_rules or not isinstance(mapping.layout.get("messages", ""), str):
            yield MappingDiagnostic("[table] takes one place of `messages` and no rules", key="table")
    elif has_rules or "columns" not in mapping.layout:
        yield MappingDiagnostic(
            "[table] needs `columns` in [layout] or a document's `paths`, and takes no rules", key="table"
        )
