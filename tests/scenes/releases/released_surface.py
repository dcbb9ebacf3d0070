"""Compare two public surfaces recorded by scripts/surface.py, and list the incompatible changes.

Yakujo may accept more input and return more output than before. A program keeps working as long as all its
input is still accepted, and all the output that it read is still there with the same type.
"""

import ast
import json
import re
from collections.abc import Iterator
from itertools import chain
from typing import Any, NamedTuple

Tree = dict[str, Any]
Fault = tuple[str, str]
"""A place, and what is wrong there."""
Field = tuple[str, Any]
"""What holds where a field is left out, as JSON, and its type."""
MUST, NONE = "", "nothing"

WIDER = {
    "integer": {"number"},
    "date": {"string"},
    "time": {"string"},
    "date-time": {"string"},
    "word": {"string"},
}

ACCEPTED = {
    "string": {str},
    "integer": {int},
    "number": {int, float},
    "boolean": {bool},
    "null": {type(None)},
    "date": {str},
    "time": {str},
    "date-time": {str},
}


_BREAKS_TABLE = re.compile(r"^\| no longer works \|.*\n\|[-|]+\n((?:\|.*\n)+)", re.MULTILINE)


class Break(NamedTuple):
    """An incompatible change. interface: a command, file, route or Python name. place: a path inside it."""

    interface: str
    place: str
    text: str

    def __str__(self) -> str:
        return f"{self.interface}{': ' if self.place else ''}{self.place} {self.text}"

    @property
    def names(self) -> set[str]:
        """The names by which a release note announces it: the interface, and its option or field."""
        interface = self.interface.removeprefix("yakujo ").removesuffix(" --json")
        return {interface, *re.findall(r"[^.\[\]]+", self.place)[-1:]}


def gone(released: Tree, today: Tree) -> list[Break]:
    """List each thing of a released part of the surface that today's lacks or has otherwise."""
    if "given" not in released and "told" not in released:
        return [Break(name, "", text) for name, text in _python(released, today)]
    found = []
    for direction in ("given", "told"):
        compare = _Comparison(direction, released.get("types", {}), today.get("types", {}))
        old, new = released.get(direction, {}), today.get(direction, {})
        for name, kind in old.items():
            faults = compare.types(kind, new[name]) if name in new else [("", "is gone")]
            found += [Break(name, place.strip("."), text) for place, text in faults]
    return found


def list_unannounced(breaks: list[Break], changelog: str) -> list[Break]:
    """List the breaks that the changelog's newest note does not announce.

    A note announces a break in a table whose first column is "no longer works". The row's first cell has the
    break's names in backquotes, and its last cell has the upgrade step.
    """
    note = changelog.split("\n## ")[1]
    rows = [row.strip("|").split("|") for table in _BREAKS_TABLE.findall(note) for row in table.splitlines()]
    announced = [set(re.findall(r"`([^`]+)`", cells[0])) for cells in rows if cells[-1].strip()]
    return [one for one in breaks if not any(one.names <= names for names in announced)]


class _Comparison:
    """Compares types in one direction. old, new: the named types of both surfaces."""

    def __init__(self, direction: str, old: Tree, new: Tree) -> None:
        self.given = direction == "given"
        self.old, self.new = old, new
        self.known: dict[str, list[Fault]] = {}

    def types(self, old: Any, new: Any) -> list[Fault]:
        """List what a program written for the old type misses in the new one."""
        key = repr((old, new))
        if key not in self.known:
            self.known[key] = []  # a type may hold others of its own
            self.known[key] = list(self._alternatives(_all_of(old, self.old), _all_of(new, self.new)))
        return self.known[key]

    def _alternatives(self, olds: list[Any], news: list[Any]) -> Iterator[Fault]:
        for one in olds:
            alike = [other for other in news if self._fits(one, other)]
            if alike:
                yield from min((list(self._inside(one, other)) for other in alike), key=len)
            elif one != "null" or self.given:
                yield "", f"{'does not take' if self.given else 'is never'} {_shown(one)}"
        if not self.given:
            kinds = {_kind(one) for one in olds}
            for other in news:  # further words, and tables of further kinds, are additions
                if _kind(other) not in kinds and not any(self._fits(one, other) for one in olds):
                    yield "", f"may be {_shown(other)}"

    def _fits(self, old: Any, new: Any) -> bool:
        """Whether the one may stand for the other, as far as their kinds go."""
        narrow, wide = (old, new) if self.given else (new, old)
        if _kind(narrow) == _kind(wide) == "word":
            return narrow == wide
        return _kind(narrow) == _kind(wide) or _kind(wide) in WIDER.get(_kind(narrow), ())

    def _inside(self, old: Any, new: Any) -> Iterator[Fault]:
        if _kind(old) == _kind(new) == "table":
            yield from self._fields(_fields(old), _fields(new))
        elif isinstance(old, dict):
            [(old_limits, old_inner)], [(new_limits, new_inner)] = old.items(), new.items()
            yield from self._narrower(old_limits, new_limits)
            yield from ((f"[].{place}", text) for place, text in self.types(old_inner, new_inner))
        elif _kind(old) != "word":
            yield from self._narrower(old, new)

    def _fields(self, old: dict[str, Field], new: dict[str, Field]) -> Iterator[Fault]:
        for name, (default, kind) in old.items():
            if name not in new:
                yield name, "is gone"
                continue
            now, other = new[name]
            if self.given and default != MUST and now == MUST:
                yield name, "must be given"
            elif self.given and default not in (MUST, NONE) and not _holds(default, now):
                yield name, f"is {now} where it is left out, and was {default}"
            elif not self.given and default == MUST != now:
                yield name, "may be missing"
            if name.startswith("--") and _once(kind) == kind:
                other = _once(other)
            yield from ((f"{name}.{place}", text) for place, text in self.types(kind, other))
        if self.given:
            yield from ((name, "must be given") for name in new if name not in old and new[name][0] == MUST)

    def _narrower(self, old: str, new: str) -> Iterator[Fault]:
        """Limits that a value which was taken may not keep."""
        least, most, pattern = _limits(old)
        new_least, new_most, new_pattern = _limits(new)
        if self.given and (new_least > least or new_most < most or new_pattern not in ("", pattern)):
            yield "", f"takes {new} alone, and took {old}"


def _once(option: Any) -> Any:
    """The value of an option that can be given several times: once is enough."""
    while isinstance(option, dict) and next(iter(option))[:2] == "[]":
        [option] = option.values()
    return option


def _all_of(kind: Any, named: Tree) -> list[Any]:
    """The alternatives of a type, names resolved."""
    if isinstance(kind, list):
        return [each for one in kind for each in _all_of(one, named)]
    return _all_of(named[kind], named) if isinstance(kind, str) and kind in named else [kind]


def _kind(one: Any) -> str:
    if isinstance(one, dict):
        return next((name[:2] for name in one if name[:2] in ("[]", "{}")), "table")
    return "word" if one[0] in "'\"" else one.split()[0]


def _shown(one: Any) -> str:
    return {"table": "a table", "[]": "a list", "{}": "a table of any names"}.get(_kind(one), str(one))


def _fields(table: Tree) -> dict[str, Field]:
    """The fields of a table by their names."""
    found = {}
    for text, kind in table.items():
        name, has_default, default = text.partition(" = ")
        found[name.removesuffix("?")] = (
            default if has_default else NONE if name.endswith("?") else MUST,
            kind,
        )
    return found


def _holds(old: str, new: str) -> bool:
    """Whether a default is the same; a table of several may have got further ones."""
    was, now = (json.loads(text) if text != NONE else None for text in (old, new))
    if isinstance(was, dict) and isinstance(now, dict):
        return was == {name: now.get(name) for name in was}
    return bool(was == now)


def _limits(text: str) -> tuple[float, float, str]:
    found = re.fullmatch(r"\S+(?: (\S*?)\.\.(\S*))?(?: /(.*)/)?", text, re.DOTALL)
    assert found, text
    return float(found[1] or "-inf"), float(found[2] or "inf"), found[3] or ""


def _python(old: Tree, new: Tree) -> Iterator[Fault]:
    """The same of names that Python programs import."""
    for name, text in old.items():
        if name not in new:
            yield name, "is gone"
        elif isinstance(text, dict) and isinstance(new[name], dict):
            yield from ((f"{name}.{place}", fault) for place, fault in _python(text, new[name]))
        elif text[:1] == new[name][:1] == "(":
            yield from ((name, fault) for fault in _signature(text, new[name]))
        elif new[name] not in (text, f"{text} = ..."):
            yield name, f"is {new[name]}, and was {text}"


def _signature(old: str, new: str) -> Iterator[str]:
    """Calls that were right and are not, or give something else."""
    (was, returned), (now, returns) = _parameters(old), _parameters(new)
    optional = dict(now.values())
    for place, (name, could_be_left_out) in was.items():
        if name not in optional:
            yield f"takes no {name}"
        elif isinstance(place, int) and now.get(place) != (name, optional[name]):
            yield f"takes {name} at another place"
        elif could_be_left_out and not optional[name]:
            yield f"must be given {name}"
    known = [name for name, _ in was.values()]
    yield from (f"must be given {name}" for name in optional if name not in known and not optional[name])
    if returned != returns:
        yield f"returns {returns}, and returned {returned}"


def _parameters(text: str) -> tuple[dict[int | str, tuple[str, bool]], str]:
    """Each by its place, or by its name where only that counts, with whether it may be left out."""
    [function] = ast.parse(f"def f{text}: ...").body
    assert isinstance(function, ast.FunctionDef)
    given = function.args
    placed = [*given.posonlyargs, *given.args]
    first = len(placed) - len(given.defaults)
    found: dict[int | str, tuple[str, bool]] = {n: (one.arg, n >= first) for n, one in enumerate(placed)}
    named = zip(given.kwonlyargs, given.kw_defaults, strict=True)
    found |= {one.arg: (one.arg, default is not None) for one, default in named}
    rest = chain(filter(None, (given.vararg, given.kwarg)))
    return found | {f"*{one.arg}": (f"*{one.arg}", True) for one in rest}, ast.unparse(function.returns or [])


def lacking(value: Any, kind: Any, types: Tree) -> list[str]:
    """List the ways in which an output value fails its recorded type."""
    found = [list(_lacking(value, one, types)) for one in _all_of(kind, types)]
    return min(found, key=len)


def _lacking(value: Any, kind: Any, types: Tree) -> Iterator[str]:
    shape = _kind(kind)
    if shape == "table" and isinstance(value, dict):
        for name, (default, inner) in _fields(kind).items():
            if name in value:
                yield from (f"{name}.{place}".strip(".") for place in lacking(value[name], inner, types))
            elif default == MUST:
                yield name
    elif shape in ("[]", "{}") and isinstance(value, dict if shape == "{}" else list):
        [inner] = kind.values()
        for one in value.values() if isinstance(value, dict) else value:
            yield from lacking(one, inner, types)
    elif shape != "anything" and repr(value) != kind and type(value) not in ACCEPTED.get(shape, ()):
        yield f"({_shown(kind)})"
