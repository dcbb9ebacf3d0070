"""Applies a mapping's rules to native fields, producing one document of canonical values.

A document is a tree of canonical field names, from which the canonical messages are built. Most messages are
valid and are read without recording origins. A message with a problem is read again, traced, so that its
problems can be reported at the native fields.
"""

from collections.abc import Iterable
from collections.abc import Mapping as ReadOnly
from collections.abc import Set as AbstractSet
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from adapters.bounded_problem import build_problem
from adapters.format import NativeMessage
from adapters.mapping.base.currency import CURRENCY_OF_OTHER_PARTS, MINOR_PRICE_UNITS
from adapters.mapping.base.paths import Found, Tree, find, get_first, put
from adapters.mapping.converters.converter import ConversionError, RuleOptions
from adapters.mapping.converters.converters import NO_TEXT, flatten_text
from adapters.mapping.converters.security_codes import IDENTIFIED_ISIN, is_about_security
from adapters.mapping.reader.fast_read import ensure_list, read_fast
from adapters.mapping.reader.objections import find_relevant_doubts
from adapters.mapping.reader.steps import FastReadError, currency_options
from adapters.mapping.rules.rules import HERE, PARENT, ZONE, FieldRule, GroupRule, MappingFile
from canonical.problems import Problem, Rule

LINE = "@line"
FIELD_CHARACTERS_MAX = 256  # of Problem.field

ReadContext = ReadOnly[str, str]
"""Context that the caller supplies besides the message, under names that begin with "@"."""


@dataclass(frozen=True, slots=True)
class ValueOrigin:
    """The native field, text and line from which a canonical value was read."""

    field: str
    text: str
    line: int | None


@dataclass(slots=True)
class MessageReading:
    """The state of mapping one native message: the document so far, and its problems.

    wanted: the canonical fields that matter. line: where the message starts, if it has lines. places: the
    origin of each canonical path; None unless traced.
    """

    wanted: AbstractSet[str]
    line: int | None
    places: dict[str, ValueOrigin] | None
    options: RuleOptions = field(default_factory=RuleOptions)
    document: Tree = field(default_factory=dict)
    problems: list[Problem] = field(default_factory=list)

    def add_problem(
        self, scope: "PathPrefix", native: str, canonical: str, rule: Rule, text: str, *, value: str = ""
    ) -> None:
        """Add a problem for the native field at a path relative to `scope`."""
        problem = build_problem(
            field=scope.resolve(native),
            value=value,
            rule=rule,
            text=text,
            path=(scope.canonical + canonical).replace("/", ".") if canonical else "",
            line=scope.line,
        )
        self.problems.append(problem)


@dataclass(frozen=True, slots=True)
class PathPrefix:
    """The native and canonical path prefixes of the group entry being read, and its line, if any."""

    native: str = ""
    canonical: str = ""
    line: int | None = None

    def resolve(self, native: str) -> str:
        """Return the full native path for a rule's relative path, resolving a leading `..`."""
        if native == HERE:
            return self.native.rstrip("/")
        native = native.removesuffix("/#")  # report an element's text under the element's name
        if not native.startswith(f"{PARENT}/"):
            return self.native + native
        outer = self.native.rstrip("/").rpartition("/")[0]
        return (f"{outer}/" if outer else "") + native.removeprefix(f"{PARENT}/")


def read_one(
    mapping: MappingFile,
    decoded: NativeMessage,
    given: ReadContext,
    wanted: AbstractSet[str],
    *,
    traced: bool,
) -> MessageReading:
    """Map the `wanted` fields of one native message to a canonical document, collecting problems."""
    problems = [*decoded.problems, *find_relevant_doubts(mapping, decoded)]
    reading = MessageReading(wanted, decoded.line, {} if traced else None, problems=problems)
    if not traced and not problems:
        with suppress(FastReadError, ConversionError):
            reading.document = read_fast(mapping, decoded.fields, given, wanted)
            return _with_identified_isin(reading, given)
    fields: Tree = {**decoded.fields, **given}
    scope = PathPrefix(line=decoded.line)
    at, otherwise = mapping.currency.at, mapping.currency.default
    stated_currency = mapping.currency.get(fields) or given.get(CURRENCY_OF_OTHER_PARTS)
    reading.options = _currency(reading, stated_currency, at[0] if at else "", scope) or _default_options(
        otherwise
    )
    _read_fields(reading, mapping.field, fields, reading.document, scope)
    for group in mapping.group:
        if group.reads and group.to_path[0].name in wanted:
            _read_group(reading, group, fields, reading.document, scope)
    return _with_identified_isin(reading, given)


def _with_identified_isin(reading: MessageReading, given: ReadContext) -> MessageReading:
    """Use the ISIN that the caller has identified, unless the mapping has read one."""
    if IDENTIFIED_ISIN in given:
        terms = reading.document.setdefault("terms", {})
        terms["instrument"] = {"isin": terms.get("instrument", {}).get("isin") or given[IDENTIFIED_ISIN]}
        reading.problems[:] = [one for one in reading.problems if not is_about_security(one)]
    return reading


def _default_options(currency: str) -> RuleOptions:
    return currency_options(currency) if currency in MINOR_PRICE_UNITS else RuleOptions(currency=currency)


def _currency(
    reading: MessageReading, text: Any, at: str, scope: PathPrefix, *, is_own: bool = False
) -> RuleOptions | None:
    """Return the options for the sender's currency; None if it is missing, or invalid and so reported."""
    if not text:
        return None
    if not isinstance(text, str):
        reading.add_problem(scope, at, "", Rule.STRUCTURE, NO_TEXT, value=flatten_text(text))
        return None
    try:
        return currency_options(text, is_own=is_own)
    except ConversionError as error:
        reading.add_problem(scope, at, "", error.rule, error.text, value=text)
        return None


def _read_fields(
    reading: MessageReading, rules: Iterable[FieldRule], native: Tree, canonical: Tree, scope: PathPrefix
) -> None:
    for rule in rules:
        if rule.reads:
            _read_field(reading, rule, native, canonical, scope)


def _read_field(
    reading: MessageReading, rule: FieldRule, native: Tree, canonical: Tree, scope: PathPrefix
) -> None:
    if rule.conditions and not all(condition.holds(native) for condition in rule.conditions):
        return
    if rule.single and len(list(find(native, rule.at_paths[0]))) > 1:
        advice = "occurs more than once: send one message for each"
        reading.add_problem(scope, rule.at[0], rule.to[0], Rule.STRUCTURE, advice)
        return
    text = native.get(rule.plain_at) if rule.plain_at else rule.look_up(native)
    if text and not isinstance(text, rule.input_types):
        reading.add_problem(
            scope, _place(rule, native), rule.to[0], Rule.STRUCTURE, NO_TEXT, value=flatten_text(text)
        )
        return
    if not text or text in rule.nothing:
        text = rule.default
    if text is not None:
        _take(reading, rule, text, native, canonical, scope)
    elif rule.required:
        reading.add_problem(
            scope, rule.at[0], rule.to[0], Rule.REQUIRED, rule.advice or "missing: give a value"
        )


def _take(
    reading: MessageReading, rule: FieldRule, found: Any, native: Tree, canonical: Tree, scope: PathPrefix
) -> None:
    options = reading.options
    if rule.get_currency and rule.currency:
        options = _currency(reading, rule.get_currency(native), rule.currency, scope, is_own=True) or options
    try:
        value = rule.decode(found, options)
    except ConversionError as error:
        advice = rule.advice or error.text
        at, to = _place(rule, native), rule.explains or rule.to[0]
        reading.add_problem(scope, at, to, error.rule, advice, value=_quote(rule, found))
        return
    names = rule.plain_to
    if rule.adds and (before := get_first(canonical, rule.to_paths[0])):
        value = before if value == before else f"{before}{rule.adds}{value}"
    if len(names) == 1:
        place = names[0]
        if place != HERE:
            canonical[place] = value
    else:
        place = put(canonical, rule.to_paths[0], value)
    if reading.places is not None:
        origin = ValueOrigin(scope.resolve(_place(rule, native)), _quote(rule, found), scope.line)
        reading.places[scope.canonical + place] = origin


def _quote(rule: FieldRule, found: Any) -> str:
    """Return a value as its sender wrote it. The time zone that a rule adds is the network's."""
    return flatten_text(found[0] if ZONE in rule.at and isinstance(found, list) else found)


def _place(rule: FieldRule, native: Tree) -> str:
    """Return the native path of the rule's value, or the expected path if it is missing."""
    for text, path in zip(rule.at, rule.at_paths, strict=True):
        for place, value in find(native, path):
            if value != "" and value not in rule.nothing:
                return f"{PARENT}/{place.partition('/')[2]}" if text.startswith(f"{PARENT}/") else place
    return rule.at[0]


def _read_group(
    reading: MessageReading, group: GroupRule, native: Tree, canonical: Tree, scope: PathPrefix
) -> None:
    if group.conditions and not all(condition.holds(native) for condition in group.conditions):
        return
    entries: list[Tree] | None = None
    traced = reading.places is not None
    for place, entry in _entries(group, native, traced=traced):
        if isinstance(entry, dict):
            if entries is None:
                entries = ensure_list(canonical, group.to_path)
            inner = _inner(group, place, entry, len(entries), scope) if traced else scope
            entries.append(_entry(reading, group, entry, native, inner))
    if entries is None and group.required:
        reading.add_problem(scope, group.at, group.to, Rule.REQUIRED, "at least one entry is needed: give it")


def _entries(group: GroupRule, native: Tree, *, traced: bool) -> Iterable[Found]:
    """Return a group's native entries with their paths, which may be empty unless `traced` (faster)."""
    path = group.at_path
    if group.at == HERE:
        return ((HERE, native),)
    if traced or len(path) > 1:
        return find(native, path)
    step = next(iter(path))
    return (("", entry) for entry in step.entries(native.get(step.name)))


def _entry(reading: MessageReading, group: GroupRule, entry: Tree, native: Tree, scope: PathPrefix) -> Tree:
    """Read one canonical entry, presetting its selector: `fees[kind=levy]` sets the kind."""
    value = {**group.preset_values}
    if group.reads_parent:
        entry = {**entry, PARENT: native}
    _read_fields(reading, group.field, entry, value, scope)
    for inside in group.group:
        if inside.reads:
            _read_group(reading, inside, entry, value, scope)
    return value


def _inner(group: GroupRule, place: str, entry: Tree, number: int, scope: PathPrefix) -> PathPrefix:
    """Return an entry's path prefix. File rows are reported by line number, other entries by path."""
    steps = (step.name if step.index is None else f"{step.name}/{step.index}" for step in group.to_path)
    canonical = f"{scope.canonical}{'/'.join(steps)}/{number}/"
    if group.at == HERE:
        return PathPrefix(scope.native, canonical, scope.line)
    if LINE in entry:
        return PathPrefix(scope.native, canonical, int(entry[LINE]))
    return PathPrefix(f"{scope.native}{place}/", canonical, scope.line)
