"""Merges a mapping file with the base file that it `extends`, as TOML tables.

    leaves_out = ["573", "about"]   native or canonical places whose rules in the other file are not taken
    [[field]] at = "88"             changes the rule with the same `at` and `to`: what it names counts, the
    to = "reason"                   rest stays as the other file has it
    codes = { ... }

Rules that the other file has no like of are added behind its own. A constant is alike where `at` and `where`
are, a group where `at` and `to` are; what stands in a group is joined in the same way.

A material field that `leaves_out` names is added to `ignores`: the client has decided not to have it read. It
needs no rule in the other file, where earlier releases had one that rejected the field.

Likewise a field in the file's own `ignores` stays unread if the other file reads it as a bond's factor or as
settlement in another currency: earlier releases had no such rules.

Earlier releases read no amounts from an MT514. A file that changes how its funds are read still reads none,
because its changes would not reach the inherited rules for the amounts.
"""

import re
from collections.abc import Callable, Iterator
from typing import Any

from adapters.mapping.base.field_classes import FieldClasses, field_classes

Table = dict[str, Any]
Likeness = Callable[[Table], object]

LEAVES_OUT, IGNORES = "leaves_out", "ignores"
WITHOUT_AMOUNTS = "@without_amounts"
"""Is set for a `says` rule's conditions if an MT514's amounts are incomplete."""
_CHOICE = re.compile(r"\[[^]]*\]")
_IGNORABLE = re.compile(
    r"terms/(bond/|@index_ratio)|settlement_(amount|currency)|@rate_by|@original_net|@quote|step_out"
)
_LATER_COLUMNS = ("明細執行区分", "order_format")
"""Optional columns of shipped layouts, which a [layout] that was written for an earlier release lacks."""


class ExtensionError(ValueError):
    """A mapping file's overrides do not fit the base file that it extends."""


def merge_mappings(base: Table, own: Table) -> Table:
    """Return the mapping table `base` with the overrides and additions of `own`. Raises ExtensionError."""
    classes = field_classes(str(base.get("format", "")))
    if "layout" in own:
        base = _without_columns(base, [one for one in _LATER_COLUMNS if repr(one) not in repr(own["layout"])])
    if _changes_funds(own):
        base = _without_later_amounts(base)
    named = (base.get(IGNORES, []), own.get(IGNORES, []))
    if not all(isinstance(each, str | list) for each in named):
        return _extended(base, own, classes, "")  # validation reports the error
    unread = [place for place in _several(named[1]) if isinstance(place, str)]
    joined = _extended(_not_reading(base, unread, "") if unread else base, own, classes, "")
    ignored = [*_several(named[0]), *_several(named[1]), *_left_unread(own, classes, "")]
    return {**joined, IGNORES: ignored} if ignored else joined


def _changes_funds(own: Table) -> bool:
    """Return whether a file changes the kinds of message, the funds or the price that its base reads."""
    places = {*own.get(LEAVES_OUT, ()), *(one for rule in own.get("field", ()) for one in _places(rule))}
    is_changed = any(str(one).startswith(("allocations", "funds", "block/")) for one in places)
    return is_changed or not own.keys().isdisjoint(("says", "parts", "group"))


def _without_later_amounts(base: Table) -> Table:
    """Return a file without the funds' amounts, if it reads them only from matching/8 on."""
    says = [one for one in base.get("says", ()) if WITHOUT_AMOUNTS not in one.get("unless", ())]
    if len(says) == len(base.get("says", ())):
        return base
    return {**base, "says": says, "group": [one for one in base.get("group", ()) if one.get("to") != "funds"]}


def _without_columns(base: Table, columns: list[str]) -> Table:
    """Return a file whose groups of rows have no rules for some columns."""
    groups = [
        {**one, "field": [rule for rule in one.get("field", ()) if rule.get("at") not in columns]}
        if one.get("at") == "rows"
        else one
        for one in base.get("group", ())
    ]
    return {**base, "group": groups} if groups else base


def _not_reading(level: Table, ignored: list[str], holder: str) -> Table:
    """Return a file or group whose rules for factors and second currencies do not read `ignored` fields."""

    def is_ignored(rule: Table) -> bool:
        places = [*_several(rule.get("at", "")), *filter(None, (rule.get("currency"),))]
        names = {
            _CHOICE.sub("", f"{outer}{at.removeprefix('../')}") for at in places for outer in ("", holder)
        }
        return any(f"/{one}/" in f"/{name}/" for one in ignored for name in names)

    fields = [
        {**rule, "reads": False}
        if _IGNORABLE.search(next(_several(rule.get("to", "")), "")) and is_ignored(rule)
        else rule
        for rule in level.get("field", ())
    ]
    groups = [_not_reading(group, ignored, _inside(holder, group)) for group in level.get("group", ())]
    return {**level, "field": fields, "group": groups}


def _left_unread(own: Table, classes: FieldClasses, holder: str) -> Iterator[str]:
    """Yield the material fields that `leaves_out` names and that get no new rule."""
    replaced = {place for kind in _LIKENESS for rule in own.get(kind, ()) for place in _places(rule)}
    for place in own.get(LEAVES_OUT, []):
        if place not in replaced and classes.is_material(f"{holder}{place}"):
            yield f"{holder}{place}"
    for group in own.get("group", ()):
        yield from _left_unread(group, classes, _inside(holder, group))


def _inside(holder: str, group: Table) -> str:
    at = group.get("at", "@")
    return holder if at == "@" else f"{holder}{at}/"


def _extended(base: Table, own: Table, classes: FieldClasses, holder: str) -> Table:
    """Merge a file or group into its base. holder: the group's native path, such as "78/"."""
    left_out = own.get(LEAVES_OUT, [])
    rules = {kind: _joined(base, own, kind, classes, holder) for kind in _LIKENESS}
    known = {place for kind in _LIKENESS for rule in base.get(kind, ()) for place in _places(rule)}
    if strangers := [at for at in left_out if at not in known and not classes.is_material(f"{holder}{at}")]:
        raise ExtensionError(
            f"{LEAVES_OUT}: the base mapping has no rule for {', '.join(strangers)}: remove it from the list"
        )
    settings = {name: value for name, value in own.items() if name != LEAVES_OUT}
    return {**base, **settings, **rules}


def _joined(base: Table, own: Table, kind: str, classes: FieldClasses, holder: str) -> list[Table]:
    likeness, left_out = _LIKENESS[kind], own.get(LEAVES_OUT, [])
    changes: dict[object, Table] = {}
    kept = [rule for rule in base.get(kind, ()) if _places(rule).isdisjoint(left_out)]
    there = {likeness(rule) for rule in kept}
    added = []
    for rule in own.get(kind, ()):
        like = likeness(rule)
        if like not in there:
            added.append(rule)
        elif like in changes:
            text = (
                f"two rules change the same inherited rule: name its field in {LEAVES_OUT}, and give all "
                "its rules"
            )
            raise ExtensionError(f"{rule['at']}: {text}")
        else:
            changes[like] = rule

    def change(rule: Table, new: Table) -> Table:
        return _extended(rule, new, classes, _inside(holder, rule)) if kind == "group" else {**rule, **new}

    return [
        change(rule, changes[like]) if (like := likeness(rule)) in changes else rule for rule in kept
    ] + added


def _places(rule: Table) -> set[str]:
    """Return the paths that identify a rule: its first native and first canonical path."""
    return {next(_several(rule[name]), "") for name in ("at", "to") if name in rule}


def _several(value: Any) -> Iterator[str]:
    yield from (value,) if isinstance(value, str) else value


def _joins(rule: Table) -> object:
    return tuple(_several(rule.get("at", ""))), tuple(_several(rule.get("to", "")))


def _stands(rule: Table) -> object:
    return rule.get("at"), repr(sorted(rule.get("where", {}).items()))


_LIKENESS: dict[str, Likeness] = {"field": _joins, "constant": _stands, "group": _joins}
