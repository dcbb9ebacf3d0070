"""The fast path for reading a valid message; it gives the same document as the traced reader.

It records no origins, and raises UnsoundError or ConversionError at the first error.
"""

from collections.abc import Iterable, Mapping
from collections.abc import Set as AbstractSet
from typing import Any

from adapters.format import Fields, FieldsOfShape
from adapters.mapping.converters import Options
from adapters.mapping.currency import OF_OTHER_PARTS
from adapters.mapping.paths import Path, Tree
from adapters.mapping.plan import SHAPES_KEPT_MAX, Plan, plan_of, shape_of
from adapters.mapping.rules import HERE, PARENT, GroupRule, Level, MappingFile
from adapters.mapping.steps import UnsoundError, compile_steps, in_currency


def sound_document(
    mapping: MappingFile, native: Fields, given: Mapping[str, str], wanted: AbstractSet[str]
) -> Tree:
    """Map the `wanted` fields of a valid native message to a canonical document; raise at any error."""
    fields: Tree = {**native, **given}
    said = mapping.currency.get(fields) or given.get(OF_OTHER_PARTS)
    if said and not isinstance(said, str):
        raise UnsoundError
    options = in_currency(said or mapping.currency.default)
    document: Tree = {}
    plan = _plan(mapping, native, given, fields) if mapping.reads_parts else None
    _read_level(mapping, plan, fields, document, options, wanted)
    return document


def _plan(mapping: MappingFile, native: Fields, given: Mapping[str, str], fields: Tree) -> Plan:
    """What the mapping has to do in a message of this shape."""
    plans, choosing = mapping.plans, mapping.choosing_names
    shape = native.shape if isinstance(native, FieldsOfShape) else shape_of(native, choosing)
    key = shape, shape_of(given, choosing)
    plan: Plan | None = plans.get(key)
    if plan is None:
        if len(plans) >= SHAPES_KEPT_MAX:
            plans.clear()
        plan = plans[key] = plan_of(mapping, shape_of(fields, choosing))
    return plan


def _read_level(
    rules: Level,
    plan: Plan | None,
    native: Tree,
    canonical: Tree,
    options: Options,
    wanted: AbstractSet[str] | None = None,
) -> None:
    """Read fields and groups; `plan` says which of them, where the shape is known."""
    if plan is not None:
        for step in plan.steps:
            step(native, canonical, options)
    else:
        for name, step in compile_steps(rules):
            if not name or name in native:
                step(native, canonical, options)
    for group, of_group in plan.groups if plan is not None else rules.groups_read:
        if wanted is None or group.to_path[0].name in wanted:
            if of_group is None:
                _read_group(group, native, canonical, options)
            elif all([holds(native) for holds in of_group.tests]):  # noqa: C419 - mostly there is none
                read = list_at(canonical, group.to_path)
                for get_entry, of_entry in of_group.entries:
                    value = {**group.chosen}
                    read.append(value)
                    _read_level(group, of_entry, get_entry(native), value, options)


def _read_group(group: GroupRule, native: Tree, canonical: Tree, options: Options) -> None:
    if group.asks_for and group.asks_for not in native:
        return
    for condition in group.conditions:
        if not condition.holds(native):
            return
    entries = [entry for entry in _entries(group, native) if isinstance(entry, dict)]
    if not entries:
        if group.required:
            raise UnsoundError
        return
    read = list_at(canonical, group.to_path)
    for entry in entries:
        value = {**group.chosen}
        read.append(value)
        inside = {**entry, PARENT: native} if group.reads_parent else entry
        _read_level(group, None, inside, value, options)


def _entries(group: GroupRule, native: Tree) -> Iterable[Any]:
    path = group.at_path
    if group.at == HERE:
        return (native,)
    *holders, last = path
    part: Any = native
    for step in holders:
        part = None if step.chooses else part.get(step.name)
        if part.__class__ is not dict:
            return group.get_entries(native)  # there is a list on the way, or nothing
    return last.entries(part.get(last.name))


def list_at(tree: Tree, path: Path) -> list[Tree]:
    """Return the list at `path` in a field tree, creating it if necessary."""
    for step in path[:-1]:
        if step.index is None:
            tree = tree.setdefault(step.name, {})
        else:
            entries = tree.setdefault(step.name, [])
            entries.extend({} for _ in range(step.index + 1 - len(entries)))
            tree = entries[step.index]
    found: list[Tree] = tree.setdefault(path[-1].name, [])
    return found
