"""Finds the native fields that the rules of a mapping read: in every message, or in a given one."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from adapters.mapping.paths import ABSENT, PRESENT, PlaceCondition, Tree, find, parse_path
from adapters.mapping.rules import HERE, PARENT, GroupRule, Level, MappingFile


@dataclass(frozen=True, slots=True)
class FieldReader:
    """One native place of one rule.

    groups: those that the rule stands in, the outermost first. at: the place, counted from their entries.
    conditions: those of the rule. place: the names from the message down to the field, "78/742".
    """

    groups: tuple[GroupRule, ...]
    at: str
    conditions: tuple[PlaceCondition, ...]
    place: str

    def always_reads(self, place: str, assumed: Sequence[PlaceCondition]) -> bool:
        """Return whether the rule reads `place` wherever it stands, in all messages that fulfil `assumed`."""
        paths = (self.at, *(group.at for group in self.groups))
        conditions = (*self.conditions, *(each for group in self.groups for each in group.conditions))
        at_top = all(group.at == HERE for group in self.groups)
        fulfilled = {(each.place, each.values) for each in assumed if at_top}
        return (
            f"{place}/".startswith(f"{self.place}/")
            and all((each.place, each.values) in fulfilled for each in conditions)
            and not any(step.chooses or step.name == PARENT for at in paths for step in parse_path(at))
        )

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


def field_readers(mapping: MappingFile) -> Iterator[FieldReader]:
    """Yield a reader for each place that a rule reads, checks, or tests for particular values."""
    for at in mapping.currency.at:
        yield _reader((), at, ())
    for says in mapping.says:
        yield from (_reader((), at, says.conditions) for at in _tested(says.conditions))
    yield from _level_readers(mapping, ())


def _level_readers(level: Level, groups: tuple[GroupRule, ...]) -> Iterator[FieldReader]:
    for rule in level.field:
        if rule.reads and not rule.passing:
            for at in (*rule.at, *filter(None, (rule.currency,)), *_tested(rule.conditions)):
                if (reader := _reader(groups, at, rule.conditions)).place:
                    yield reader
    for group in level.group:
        if group.reads:
            yield from _level_readers(group, (*groups, group))


def _tested(conditions: tuple[PlaceCondition, ...]) -> list[str]:
    """List the places whose value the conditions interpret. A test for mere presence reads nothing."""
    return [each.place for each in conditions if PRESENT not in each.values and each.values != {ABSENT}]


def _reader(groups: tuple[GroupRule, ...], at: str, conditions: tuple[PlaceCondition, ...]) -> FieldReader:
    holders = groups[:-1] if at.startswith(f"{PARENT}/") else groups
    steps = (step for place in (*(group.at for group in holders), at) for step in parse_path(place))
    names = (step.name for step in steps if step.name not in (HERE, PARENT))
    return FieldReader(groups, at, conditions, "/".join(names))
