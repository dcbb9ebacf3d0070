"""Finds the native fields that the rules of a mapping read: in every message, or in a given one."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from adapters.mapping.base.paths import ABSENT, PRESENT, FieldCondition, PathSegment, Tree, find, parse_path
from adapters.mapping.rules.rules import HERE, PARENT, GroupRule, MappingFile, RuleLevel


@dataclass(frozen=True, slots=True)
class FieldReader:
    """One native field path that a mapping rule reads, with its groups and conditions.

    groups: those that the rule stands in, the outermost first. at: the place, counted from their entries.
    conditions: those of the rule. place: the names from the message down to the field, "78/742".
    """

    groups: tuple[GroupRule, ...]
    at: str
    conditions: tuple[FieldCondition, ...]
    place: str

    @property
    def choosing_steps(self) -> list[PathSegment]:
        """The steps on the way to the field that reach only some of its occurrences."""
        paths = (*(group.at for group in self.groups), self.at)
        return [step for at in paths for step in parse_path(at) if step.chooses or step.name == PARENT]

    @property
    def message_conditions(self) -> tuple[FieldCondition, ...] | None:
        """All conditions of the rule and its groups; None if they differ from entry to entry."""
        conditions = (*self.conditions, *(each for group in self.groups for each in group.conditions))
        return None if conditions and any(group.at != HERE for group in self.groups) else conditions

    def contains(self, place: str) -> bool:
        """Return whether `place` is the field that the rule reads, or lies in it."""
        return f"{place}/".startswith(f"{self.place}/")

    def places(self, message: Tree) -> Iterator[str]:
        """Yield the occurrences that the rule reads in a message: "78[2]/742"."""
        for outer, own, entry in self._entries(message, len(self.groups)):
            if all(condition.holds(entry) for condition in self.conditions):
                if self.at == HERE:
                    yield own.rstrip("/")
                for place, _ in find(entry, parse_path(self.at)):
                    beside = place.removeprefix(f"{PARENT}/")
                    yield (own + place) if beside == place else outer + beside

    def _entries(self, message: Tree, depth: int) -> Iterator[tuple[str, str, Tree]]:
        """Yield the entries of the first `depth` groups, each after its parent's place and its own."""
        if not depth:
            yield "", "", message
            return
        group = self.groups[depth - 1]
        for _, outer, parent in self._entries(message, depth - 1):
            if all(condition.holds(parent) for condition in group.conditions):
                for place, entry in (("", parent),) if group.at == HERE else find(parent, group.at_path):
                    if isinstance(entry, dict):
                        yield outer, f"{outer}{place}/" if place else outer, {**entry, PARENT: parent}


def is_always_read(
    place: str, readers: Sequence[FieldReader], assumed: Sequence[FieldCondition] = ()
) -> bool:
    """Return whether every occurrence of `place` is read, in all messages that fulfil `assumed`.

    One rule may read them all, or two rules may share them: `136[139=9]` and `136[139!=9]`.
    """
    fulfilled = {(each.place, each.values) for each in assumed}
    choices = [
        reader.choosing_steps
        for reader in readers
        if reader.contains(place)
        and (conditions := reader.message_conditions) is not None
        and all((each.place, each.values) in fulfilled for each in conditions)
    ]
    single = [steps[0] for steps in choices if len(steps) == 1]
    tests = {(step.name, step.tests[0]) for step in single if len(step.tests) == 1}
    return [] in choices or any((name, replace(test, equal=not test.equal)) in tests for name, test in tests)


def list_field_readers(mapping: MappingFile) -> Iterator[FieldReader]:
    """Yield a reader for each place that a rule reads, checks, or tests for particular values."""
    for at in mapping.currency.at:
        yield _reader((), at, ())
    for says in mapping.says:
        yield from (_reader((), at, says.conditions) for at in _tested(says.conditions))
    yield from _level_readers(mapping, ())


def _level_readers(level: RuleLevel, groups: tuple[GroupRule, ...]) -> Iterator[FieldReader]:
    for rule in level.field:
        if rule.reads and not rule.passing:
            for at in (*rule.at, *filter(None, (rule.currency,)), *_tested(rule.conditions)):
                if (reader := _reader(groups, at, rule.conditions)).place:
                    yield reader
    for group in level.group:
        if group.reads:
            yield from _level_readers(group, (*groups, group))


def _tested(conditions: tuple[FieldCondition, ...]) -> list[str]:
    """List the places whose value the conditions interpret. A test for mere presence reads nothing."""
    return [each.place for each in conditions if PRESENT not in each.values and each.values != {ABSENT}]


def _reader(groups: tuple[GroupRule, ...], at: str, conditions: tuple[FieldCondition, ...]) -> FieldReader:
    holders = groups[:-1] if at.startswith(f"{PARENT}/") else groups
    steps = (step for place in (*(group.at for group in holders), at) for step in parse_path(place))
    names = (step.name for step in steps if step.name not in (HERE, PARENT))
    return FieldReader(groups, at, conditions, "/".join(names))
