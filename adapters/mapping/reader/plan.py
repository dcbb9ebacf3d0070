"""Precomputes the reading steps of a mapping for each message shape (structure without values).

A client's messages have few shapes. For each, rules that would find nothing are dropped and the others get
direct accessors. A rule that depends on more than the shape does its own lookup.
"""

from collections.abc import Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass
from operator import itemgetter
from typing import Any, TypeAlias

from adapters.mapping.base.paths import (
    ABSENT,
    PRESENT,
    EntryFilter,
    FieldCondition,
    Getter,
    Path,
    PathSegment,
    Tree,
    compile_setter,
    parse_path,
)
from adapters.mapping.reader.steps import NativePredicate, ReadStep, build_direct_step, compile_steps
from adapters.mapping.rules.rules import HERE, PARENT, FieldRule, GroupRule, RuleLevel

Shape: TypeAlias = Any
"""Text: None, or itself if empty or a selector. Part: (name, shape) pairs. List: ENTRIES, then shapes."""

ENTRIES, ANY = ("entries",), ("any",)
ENTRIES_MAX = 20  # longer lists get the shape ANY: not inspected
SHAPES_KEPT_MAX = 500

Chain: TypeAlias = tuple[str | int, ...]
"""The keys and indexes that lead to one value."""


@dataclass(frozen=True, slots=True)
class ReadPlan:
    """The precomputed reading steps and groups for one message shape; a group's plan may be None."""

    steps: tuple[ReadStep, ...]
    groups: tuple[tuple[GroupRule, "GroupPlan | None"], ...]


@dataclass(frozen=True, slots=True)
class GroupPlan:
    """The precomputed reading of a repeating group: its conditions, and a getter and plan per entry."""

    tests: tuple[NativePredicate, ...]
    entries: tuple[tuple[Getter, ReadPlan], ...]


def compute_shape(tree: Mapping[str, Any], choosing: AbstractSet[str]) -> Shape:
    """Return a hashable key for a field tree's structure. choosing: names whose values are included."""
    return tuple(
        [
            (name, value if not value or name in choosing else None)
            if value.__class__ is str
            else (name, _shape_within(value, choosing))
            for name, value in tree.items()
        ]
    )


def _shape_within(value: Any, choosing: AbstractSet[str]) -> Shape:
    if value.__class__ is dict:
        return compute_shape(value, choosing)
    if value.__class__ is not list or len(value) > ENTRIES_MAX:
        return ANY
    return (ENTRIES, *[compute_shape(entry, choosing) for entry in value])


def build_plan(level: RuleLevel, shape: Shape) -> ReadPlan:
    """Build the reading plan of a level's rules for field trees of this shape."""
    rules = (rule for rule in level.field if rule.reads)
    steps = [_step(rule, step, shape) for rule, (_, step) in zip(rules, compile_steps(level), strict=True)]
    groups = [
        (group, _group_plan(group, shape))
        for group in level.group
        if group.reads and _may_hold(group.conditions, shape)
    ]
    return ReadPlan(
        tuple(step for step in steps if step is not None),
        tuple((group, plan) for group, plan in groups if plan is None or plan.entries),
    )


def _group_plan(group: GroupRule, shape: Shape) -> GroupPlan | None:
    """Build a group's plan; None if the group must find its entries at run time."""
    chains = [()] if group.at == HERE else _chains(group.at_path, shape)
    if chains is None or (group.required and not chains):
        return None
    parts = [(chain, _at(chain, shape)) for chain in chains]
    if any(inside == ANY for _, inside in parts):
        return None
    outer = ((PARENT, shape),) if group.reads_parent else ()
    shapes = {inside for _, inside in parts if _is_part(inside)}
    plans = {inside: build_plan(group, inside + outer) for inside in shapes}
    entries = ((_follower(chain), plans[inside]) for chain, inside in parts if inside in plans)
    return GroupPlan(_open_tests(group.conditions, shape), tuple(entries))


def _is_part(shape: Shape) -> bool:
    return isinstance(shape, tuple) and shape[:1] != (ENTRIES,)


def _chains(path: Path, shape: Shape) -> list[Chain] | None:
    """Return the key chains that `path` leads to; None if that depends on field values."""
    if not path:
        return [()]
    if shape == ANY:
        return None
    if not _is_part(shape):
        return []
    below = dict(shape).get(path[0].name, _NOTHING)
    chosen = [] if below is _NOTHING else _chosen(path[0], below)
    found: list[Chain] = []
    for before, inside in chosen or ():
        chains = _chains(path[1:], inside)
        if chains is None:
            return None
        found += [(*before, *chain) for chain in chains]
    return None if chosen is None else found


_NOTHING = object()


def _chosen(step: PathSegment, below: Shape) -> list[tuple[Chain, Shape]] | None:
    """Return the entries that a path segment selects in a shape; None if values decide."""
    if below == ANY:
        return None
    if not (isinstance(below, tuple) and below[:1] == (ENTRIES,)):
        return [] if step.index or step.tests else [((step.name,), below)]
    found: list[tuple[Chain, Shape]] = []
    for number, entry in enumerate(below[1:]):
        passed = [_passes(test, entry) for test in step.tests]
        if step.index not in (None, number) or False in passed:
            continue
        if None in passed:
            return None
        found.append(((step.name, number), entry))
    return found


def _passes(test: EntryFilter, entry: Shape) -> bool | None:
    for name in test.names:
        if entry == ANY:
            return None
        entry = dict(entry).get(name, ()) if _is_part(entry) else ()
    if entry is None or entry == ANY:
        return None
    return (entry == test.value) is test.equal


def _at(chain: Chain, shape: Shape) -> Shape:
    """Return the shape at the end of a chain."""
    for key in chain:
        shape = shape[key + 1] if isinstance(key, int) else dict(shape)[key]
    return shape


def _holds(condition: FieldCondition, shape: Shape) -> bool | None:
    """Evaluate a condition from the shape alone; return None if it depends on the value."""
    chains = _chains(parse_path(condition.place), shape)
    if chains is None:
        return None
    if not chains:
        return ABSENT in condition.values
    found = _at(chains[0], shape)
    if found == "":
        return ABSENT in condition.values
    if PRESENT in condition.values:
        return True
    return None if found is None or isinstance(found, str) else False


def _may_hold(conditions: Sequence[FieldCondition], shape: Shape) -> bool:
    return all(_holds(condition, shape) is not False for condition in conditions)


def _open_tests(conditions: Sequence[FieldCondition], shape: Shape) -> tuple[NativePredicate, ...]:
    """Return predicates for the conditions that the shape does not decide."""
    return tuple(_test(each, shape) for each in conditions if _holds(each, shape) is None)


def _test(condition: FieldCondition, shape: Shape) -> NativePredicate:
    chains = _chains(parse_path(condition.place), shape)
    if not chains:
        return condition.holds
    follow, values = _follower(chains[0]), condition.values

    def holds(native: Tree) -> bool:
        text = follow(native)
        return text in values or ("." in text and condition.holds(native))

    return holds


def _step(rule: FieldRule, step: ReadStep, shape: Shape) -> ReadStep | None:
    """Return a rule's step for this shape, or None if it has no work. step: its general step."""
    if not _may_hold(rule.conditions, shape):
        return None
    found = [_chains(path, shape) for path in rule.at_paths]
    places = [chains for chains in found if chains]
    if rule.reads_whole_entry or None in found:
        return step
    if not places:
        return None if rule.default is None and not rule.required else step
    if _only_compares(rule) and sum(map(len, places)) == 1:
        return None
    if rule.single and max(map(len, places)) > 1:
        return step
    if rule.nothing or (rule.adds and not rule.is_check_only):
        return step
    return _straight_step(rule, places, shape) or step


def _only_compares(rule: FieldRule) -> bool:
    """Return whether a rule only checks for a conflicting second value."""
    return rule.convert == "same" or (
        rule.single and rule.is_check_only and not rule.codes and rule.convert == "text"
    )


def _straight_step(rule: FieldRule, places: Sequence[Sequence[Chain]], shape: Shape) -> ReadStep | None:
    """Build a direct step for a rule whose values' positions are known; None if it must search."""
    get: Getter
    if rule.converter.takes == "all":
        get = _all_getter(places)
    else:
        chain = next((chains[0] for chains in places if _at(chains[0], shape) != ""), None)
        is_text = chain is not None and not isinstance(_at(chain, shape), tuple)
        if chain is None or (rule.input_types == (str,) and not is_text):
            return None
        get = _follower(chain)
    get_currency = rule.get_currency
    if rule.currency and (chains := _chains(parse_path(rule.currency), shape)):
        get_currency = _follower(chains[0])
    put_in = None if rule.is_check_only else compile_setter(rule.to_paths[0])
    return build_direct_step(rule.decode, get, get_currency, _open_tests(rule.conditions, shape), put_in)


def _follower(chain: Chain) -> Getter:
    if len(chain) == 1:
        return itemgetter(*chain)

    def follow(tree: Any) -> Any:
        for key in chain:
            tree = tree[key]
        return tree

    return follow


def _all_getter(places: Sequence[Sequence[Chain]]) -> Getter:
    """Build a getter that returns, for each native path, the list of all its values."""
    followers = [[_follower(chain) for chain in chains] for chains in places]
    return lambda tree: [[follow(tree) for follow in each] for each in followers]
