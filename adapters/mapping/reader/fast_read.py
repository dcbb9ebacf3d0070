"""The fast path for reading a valid message; it gives the same document as the traced reader.

It records no origins, and raises FastReadError or ConversionError at the first error.

The traced reader then reads the message again, and reports every problem with its place.
tests/adapters/mapping/test_mapping_sound.py checks that both give the same result. A second reader stays only
if it saves more than a few percent. Without each, a node takes this much more processor time:

    without                                       format      1 fund   10 funds
    compiled rules and plans (`steps`, `plan`)    FIX            3 %        8 %
                                                  ISO 20022     24 %       40 %
                                                  SWIFT MT      22 %       54 %
    plans alone                                   FIX           none       none
                                                  ISO 20022     14 %       25 %
                                                  SWIFT MT      11 %       37 %
    adapters.formats.iso20022.fast_read           ISO 20022      5 %       12 %

Each reader was switched on and off in turns within one process, on one side's messages of a trade; the
figures are medians of 9 to 40 rounds. A node's total is that of `yakujo bench` (4 ms with 1 fund, 8 ms with
10, on a busy machine), with the format's reading in place of FIX's.

Writing has no compiled rules: they saved 1 % with FIX, and up to 5 % where a client gets copies in ISO 20022.
"""

from collections.abc import Iterable, Mapping
from collections.abc import Set as AbstractSet
from typing import Any

from adapters.format import Fields, ShapedFields
from adapters.mapping.base.currency import CURRENCY_OF_OTHER_PARTS
from adapters.mapping.base.paths import Path, Tree
from adapters.mapping.converters.converter import RuleOptions
from adapters.mapping.reader.plan import SHAPES_KEPT_MAX, ReadPlan, build_plan, compute_shape
from adapters.mapping.reader.steps import FastReadError, compile_steps, currency_options
from adapters.mapping.rules.rules import HERE, PARENT, GroupRule, MappingFile, RuleLevel


def read_fast(
    mapping: MappingFile, native: Fields, given: Mapping[str, str], wanted: AbstractSet[str]
) -> Tree:
    """Map the `wanted` fields of a valid native message to a canonical document; raise at any error."""
    fields: Tree = {**native, **given}
    stated_currency = mapping.currency.get(fields) or given.get(CURRENCY_OF_OTHER_PARTS)
    if stated_currency and not isinstance(stated_currency, str):
        raise FastReadError
    options = currency_options(stated_currency or mapping.currency.default)
    document: Tree = {}
    plan = _plan(mapping, native, given, fields) if mapping.has_nested_paths else None
    _read_level(mapping, plan, fields, document, options, wanted)
    return document


def _plan(mapping: MappingFile, native: Fields, given: Mapping[str, str], fields: Tree) -> ReadPlan:
    """Return the cached read plan for this message's shape, building it if necessary."""
    plans, choosing = mapping.plans, mapping.filter_names
    shape = native.shape if isinstance(native, ShapedFields) else compute_shape(native, choosing)
    key = shape, compute_shape(given, choosing)
    plan: ReadPlan | None = plans.get(key)
    if plan is None:
        if len(plans) >= SHAPES_KEPT_MAX:
            plans.clear()
        plan = plans[key] = build_plan(mapping, compute_shape(fields, choosing))
    return plan


def _read_level(
    rules: RuleLevel,
    plan: ReadPlan | None,
    native: Tree,
    canonical: Tree,
    options: RuleOptions,
    wanted: AbstractSet[str] | None = None,
) -> None:
    """Read one level's fields and groups; only those in `plan`, if there is one."""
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
            elif all([holds(native) for holds in of_group.tests]):  # noqa: C419 - usually empty
                read = ensure_list(canonical, group.to_path)
                for get_entry, of_entry in of_group.entries:
                    value = {**group.preset_values}
                    read.append(value)
                    entry = {**get_entry(native), PARENT: native} if group.reads_parent else get_entry(native)
                    _read_level(group, of_entry, entry, value, options)


def _read_group(group: GroupRule, native: Tree, canonical: Tree, options: RuleOptions) -> None:
    if group.trigger_field and group.trigger_field not in native:
        return
    for condition in group.conditions:
        if not condition.holds(native):
            return
    entries = [entry for entry in _entries(group, native) if isinstance(entry, dict)]
    if not entries:
        if group.required:
            raise FastReadError
        return
    read = ensure_list(canonical, group.to_path)
    for entry in entries:
        value = {**group.preset_values}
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
            return group.get_entries(native)  # the path crosses a list, or is absent
    return last.entries(part.get(last.name))


def ensure_list(tree: Tree, path: Path) -> list[Tree]:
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
