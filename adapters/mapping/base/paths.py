"""The path syntax with which mappings address native and canonical fields.

    54                          a name
    TradDtls/Sd                 a name in a part
    Refs/Ref/BlckId             in a list: the first entry in which the rest is found
    Refs[0]/Ref/BlckId          the first entry
    453[452=1,447=D]/448        the entry in which other names have these values; made if it is not there
    136[139!=9]                 entries in which it has not
    links[kind=common]/value    the same on the canonical side

A place is what a path turned out to mean in one tree, entries counted from 1: "453[2]/448".

In field rules, one path syntax reads and writes every format; XPath and JSONPath cannot write. In the
dictionaries of XML libraries, an attribute changes an element's shape, and a list of one looks like a field.
Only lists of plain text still have to be declared.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Any

Tree = dict[str, Any]
Found = tuple[str, Any]
"""A value's path, and the value."""

_LISTS, _PARTS = (list, tuple), (dict, list)  # built once: checked for every field
_STEP = re.compile(r"([^/\[\]]+)(?:\[([^\]]*)\])?(?:/|$)")
_PART = re.compile(r"(?<!^)\.")  # a leading dot is part of the name: an attribute in custom XML
_TEST = re.compile(r"([^!=,]+)(!?=)([^,]*)(?:,|$)")
_EXCLUDING = re.compile(r"\[[^\]=!]+!=[^\]]*\]")


@dataclass(frozen=True, slots=True)
class EntryFilter:
    """A filter in a path, such as `452=1`, that selects list entries. names: the path in an entry."""

    names: tuple[str, ...]
    equal: bool
    value: str

    def holds(self, entry: Tree) -> bool:
        """Return whether `entry` passes the filter. A missing field equals no value."""
        found: Any = entry
        for name in self.names:
            if not isinstance(found, dict):
                return not self.equal
            found = found.get(name)
        return (str(found) == self.value) is self.equal

    @property
    def plain(self) -> bool:
        """Whether the filter is a simple equality test on a direct field of the entry."""
        return self.equal and len(self.names) == 1

    def select(self, entries: Sequence[Any]) -> list[Any]:
        """Return the entries that pass the filter."""
        if len(self.names) > 1:
            return [entry for entry in entries if self.holds(entry)]
        value, equal = self.value, self.equal
        name = next(iter(self.names))
        return [entry for entry in entries if (str(entry.get(name)) == value) is equal]


@dataclass(frozen=True, slots=True)
class PathSegment:
    """One segment of a field path: a name, with an optional index or entry filters.

    chooses: whether it has an index or filter, and so selects list entries.
    """

    name: str
    index: int | None = None
    tests: tuple[EntryFilter, ...] = ()
    chooses: bool = field(init=False)

    def __post_init__(self) -> None:
        object.__setattr__(self, "chooses", self.index is not None or bool(self.tests))

    def entries(self, value: Any) -> Sequence[Any]:
        """Return the entries of `value`, the content under this name, that the segment selects."""
        if not isinstance(value, _LISTS):
            return (value,) if value is not None and self.index in (None, 0) and not self.tests else ()
        found: Sequence[Any] = value
        if self.index is not None:
            return found[self.index : self.index + 1]
        for test in self.tests:
            found = test.select(found)
        return found

    def locate_entries(self, value: Any) -> Iterator[Found]:
        """Yield each selected entry with its concrete path, such as "453[2]"."""
        if not isinstance(value, _LISTS):
            yield from ((self.name, entry) for entry in self.entries(value))
            return
        for number, entry in enumerate(value):
            if self.index in (None, number) and all(test.holds(entry) for test in self.tests):
                yield f"{self.name}[{number + 1}]", entry


Path = tuple[PathSegment, ...]

ABSENT = ""  # condition value: the field is absent
PRESENT = "*"  # condition value: the field has any value


@dataclass(frozen=True, slots=True)
class FieldCondition:
    """A condition that a field has one of `values`, which may include ABSENT and PRESENT."""

    place: str
    get: "Getter"
    values: frozenset[str]

    def holds(self, tree: Tree) -> bool:
        """Return whether `tree` meets the condition. Trailing zero decimals are ignored: 0.00 is 0."""
        found = self.get(tree)
        if found is None:
            return ABSENT in self.values
        if isinstance(found, _PARTS):
            is_choice = isinstance(found, dict) and len(found) == 1
            return PRESENT in self.values or (is_choice and not self.values.isdisjoint(found))
        text = found if isinstance(found, str) else str(found)
        if text in self.values:
            return True
        return text != "" and (
            PRESENT in self.values or ("." in text and _without_zeros(text) in self.values)
        )


def _without_zeros(text: str) -> str:
    whole, point, fraction = text.partition(".")
    return whole if point and whole.isdecimal() and not fraction.strip("0") else text


def parse_conditions(table: dict[str, tuple[str, ...]]) -> tuple[FieldCondition, ...]:
    """Parse a mapping's `{ path = [values] }` table. Raises ValueError for an invalid path."""
    return tuple(
        FieldCondition(place, compile_getter(parse_path(place)), frozenset(values))
        for place, values in table.items()
    )


@lru_cache(maxsize=4096)
def parse_path(text: str) -> Path:
    """Parse a field path such as "453[452=1]/448" into segments. Raises ValueError."""
    steps, end = [], 0
    for match in _STEP.finditer(text):
        if match.start() != end:
            break
        end = match.end()
        steps.append(_step(match[1], match[2]))
    if end != len(text) or not steps or text.endswith("/"):
        raise ValueError(f"not a path: {text!r}")
    return tuple(steps)


def _step(name: str, chooser: str | None) -> PathSegment:
    if chooser is None:
        return PathSegment(name)
    if chooser.isdecimal():
        return PathSegment(name, index=int(chooser))
    tests = [EntryFilter(tuple(_PART.split(m[1])), m[2] == "=", m[3]) for m in _TEST.finditer(chooser)]
    if not tests or _TEST.sub("", chooser):
        raise ValueError(
            f"not a choice of entries: [{chooser}]: write an index or a test, such as [0] or [452=1]"
        )
    return PathSegment(name, tests=tuple(tests))


def find(tree: Tree, path: Path) -> Iterator[Found]:
    """Yield every value at `path` in a field tree, in order, each after its concrete path."""
    step, rest = path[0], path[1:]
    for place, value in step.locate_entries(tree.get(step.name)):
        if not rest:
            yield place, value
        elif isinstance(value, dict):
            for below, found in find(value, rest):
                yield f"{place}/{below}", found


def replace_text(tree: Tree, path: Path, old: str, new: str) -> Tree:
    """Return a copy of `tree` with each text `old` at `path` replaced by `new`, ignoring filters."""
    step, rest = path[0], path[1:]

    def inside(value: Any) -> Any:
        if isinstance(value, list):
            return [inside(entry) for entry in value]
        if rest:
            return replace_text(value, rest, old, new) if isinstance(value, dict) else value
        return new if value == old else value

    return {name: inside(value) if name == step.name else value for name, value in tree.items()}


def without_exclusions(place: str) -> str:
    """Remove the `[name!=value]` filters from a path: they mean nothing to a message's sender."""
    return _EXCLUDING.sub("", place) if "!=" in place else place


Getter = Callable[[Tree], Any]


def get_first(tree: Tree, path: Path) -> Any:
    """Return the first value at `path` in a field tree; None if there is none."""
    return compile_getter(path)(tree)


def compile_getter(path: Path) -> Getter:
    """Compile a path into a function that returns the first value at that path in a field tree."""
    if len(path) == 1 and not path[0].chooses:
        return _plain_getter(path[0].name)
    found = _getter(path)
    if path[-1].chooses or any(step.tests or step.index for step in path):
        return found
    return _deep_getter([step.name for step in path[:-1]], path[-1].name, found)


def compile_all_getter(path: Path) -> Callable[[Tree], list[Any]]:
    """Compile a path into a function that returns all values at that path in a field tree."""
    step, rest = path[0], path[1:]
    name, below = step.name, compile_all_getter(rest) if rest else None

    def get(tree: Tree) -> list[Any]:
        value = tree.get(name)
        if value is None:
            return []
        entries = step.entries(value)
        if below is None:
            return list(entries)
        return [found for entry in entries if isinstance(entry, dict) for found in below(entry)]

    return get


def _plain_getter(name: str) -> Getter:
    """Build the getter for a single name, the most common path."""

    def get(tree: Tree) -> Any:
        value = tree.get(name)
        if value.__class__ is str or not isinstance(value, _LISTS):
            return value
        return value[0] if value else None

    return get


def _deep_getter(parts: list[str], last: str, in_lists: Getter) -> Getter:
    """Build the getter for nested names, such as TradDtls/Sd. in_lists: the fallback for longer lists."""

    def get(tree: Tree) -> Any:
        part: Any = tree
        for name in parts:
            if (part := part.get(name)) is None:
                return None
            if part.__class__ is not dict:
                if part.__class__ not in _LISTS or len(part) != 1 or part[0].__class__ is not dict:
                    return in_lists(tree)
                part = part[0]
        value = part.get(last)
        return in_lists(tree) if value.__class__ in _LISTS else value

    return get


def _getter(path: Path) -> Getter:
    step, rest = path[0], path[1:]
    name = step.name
    below = compile_getter(rest) if rest else None
    if below is not None and step.index is None and step.tests and all(test.plain for test in step.tests):
        return _chosen_getter(name, [(test.names[0], test.value) for test in step.tests], below)

    chooses = step.chooses

    def get(tree: Tree) -> Any:
        value = tree.get(name)
        if value is None or (below is None and value.__class__ is str and not chooses):
            return value
        if chooses or isinstance(value, _LISTS):
            return _first_in(step.entries(value), below)
        if below is None:
            return value
        return below(value) if isinstance(value, dict) else None

    return get


def _chosen_getter(name: str, tests: list[tuple[str, str]], below: Getter) -> Getter:
    """Build the getter for a path with equality filters, such as 453[452=1,447=D]/448."""
    (first_key, first_value), *others = tests

    def get(tree: Tree) -> Any:
        entries = tree.get(name)
        if not entries or not isinstance(entries, _LISTS):
            return None
        for entry in entries:
            if entry.get(first_key) != first_value and str(entry.get(first_key)) != first_value:
                continue
            for key, value in others:
                if entry.get(key) != value and str(entry.get(key)) != value:
                    break
            else:
                if (found := below(entry)) is not None:
                    return found
        return None

    return get


def _first_in(entries: Sequence[Any], below: Getter | None) -> Any:
    """Return the first value that `below` finds in `entries`; without `below`, the first entry."""
    for entry in entries:
        if below is None:
            return entry
        found = below(entry) if isinstance(entry, dict) else None
        if found is not None:
            return found
    return None


def compile_parent_getter(path: Path) -> Getter:
    """Compile a path into a function that returns the subtree containing its last segment."""
    return compile_getter(path[:-1]) if len(path) > 1 else lambda tree: tree


Setter = Callable[[Tree, Any], object]


def compile_setter(path: Path) -> Setter:
    """Compile a path into a function that sets a value at that path in a field tree."""
    if path[-1].chooses:
        return lambda tree, value: put(tree, path, value)
    if any(step.tests for step in path):
        return _chosen_setter(path[0], compile_setter(path[1:]))
    parents, last = [(step.name, step.index) for step in path[:-1]], path[-1].name
    if not parents:
        return _plain_setter(last)
    if [index for _, index in parents] == [None]:
        return _part_setter(parents[0][0], last)

    def set_in(tree: Tree, value: Any) -> None:
        for name, index in parents:
            if index is None:
                tree = tree.setdefault(name, {})
            else:
                entries = tree.setdefault(name, [])
                while index >= len(entries):
                    entries.append({})
                tree = entries[index]
        tree[last] = value

    return set_in


def _chosen_setter(step: PathSegment, below: Setter) -> Setter:
    """Build the setter for a path with a filter, such as links[kind=common]/value. It does as `put`."""
    name = step.name
    if not step.chooses:
        return lambda tree, value: below(tree.setdefault(name, {}), value)
    selectors = [(one, compile_setter(tuple(map(PathSegment, one.names)))) for one in step.tests if one.equal]

    def set_in(tree: Tree, value: Any) -> None:
        entries = tree.setdefault(name, [])
        entry = entries[_entry(entries, step)]
        below(entry, value)
        for test, set_selector in selectors:
            if not test.holds(entry):
                set_selector(entry, test.value)

    return set_in


def _plain_setter(name: str) -> Setter:
    """Build the setter for a single name."""

    def set_in(tree: Tree, value: Any) -> None:
        tree[name] = value

    return set_in


def _part_setter(part: str, name: str) -> Setter:
    """Build the setter for a name one level down."""

    def set_in(tree: Tree, value: Any) -> None:
        if part in tree:
            tree[part][name] = value
        else:
            tree[part] = {name: value}

    return set_in


def put(tree: Tree, path: Path, value: Any) -> str:
    """Set `value` at `path`, creating parts and entries, and return the actual path: "links/0/value".

    A new entry gets its value first and then its selector fields, in order: FIX requires a group's first tag
    to come first.
    """
    step, rest = path[0], path[1:]
    if not step.chooses:
        if not rest:
            tree[step.name] = value
            return step.name
        return f"{step.name}/{put(tree.setdefault(step.name, {}), rest, value)}"
    assert rest, f"a path must not end in an entry: {step}"
    entries = tree.setdefault(step.name, [])
    number = _entry(entries, step)
    below = put(entries[number], rest, value)
    for test in step.tests:
        if test.equal and not test.holds(entries[number]):
            put(entries[number], tuple(PathSegment(name) for name in test.names), test.value)
    return f"{step.name}/{number}/{below}"


def _entry(entries: list[Tree], step: PathSegment) -> int:
    """Return the index of the entry that `step` selects, creating the entry if necessary."""
    if step.index is not None:
        entries.extend({} for _ in range(step.index + 1 - len(entries)))
        return step.index
    for number, entry in enumerate(entries):
        for test in step.tests:
            if not test.holds(entry):
                break
        else:
            return number
    entries.append({})
    return len(entries) - 1
