"""Decides which of a format's own findings matter to a mapping.

A mapping rejects a message only for fields that it needs. Other violations of the standard are ignored.
"""

import re
from collections.abc import Iterator, Sequence
from operator import itemgetter

from adapters.format import NativeMessage
from adapters.mapping.base.paths import parse_path
from adapters.mapping.reader.unused_fields import find_unused_fields
from adapters.mapping.rules.rules import HERE, PARENT, FieldRule, GroupRule, MappingFile, RuleLevel
from adapters.mapping.standards.stated_conditions import ConditionReader
from canonical.problems import Problem, Rule

# Single-field rules, which a format can word better. Sums and dates involve several fields.
_OF_ONE_FIELD = frozenset(
    (Rule.REQUIRED, Rule.EMPTY, Rule.MALFORMED, Rule.UNKNOWN_CODE, Rule.UNDECODABLE, Rule.STRUCTURE)
)
_ENTRY = re.compile(r"\[[^\]]*\]")
_LATER = re.compile(r"([^/\[]+)\[(?!1\])\d+\]")  # any entry after the first
_OF_SETTLEMENT_PARTY = re.compile(
    r"(DlvrgSttlm|RcvgSttlm|Csh)Pties/\w+(/(Id|SfkpgAcct|CshAcct)(/\w+)?|/Id/PrtryId/(Id|Issr))?"
)


def find_relevant_doubts(mapping: MappingFile, decoded: NativeMessage) -> list[Problem]:
    """Return the problems about ambiguous fields that the mapping reads; these reject the message."""
    if not decoded.doubts:
        return []
    read, of_first = frozenset(_places_read(mapping)), _read_once(mapping)
    return [
        doubt
        for doubt in decoded.doubts
        if (
            _bare(doubt.field) in read
            or _is_second_status(mapping, doubt)
            or _hides_settlement_detail(mapping, doubt)
        )
        and not ((later := _LATER.match(doubt.field)) is not None and later[1] in of_first)
    ]


def has_doubtful_status(mapping: MappingFile, decoded: NativeMessage) -> bool:
    """Return whether a seeming receipt states a second status, which may be a rejection."""
    return any(_is_second_status(mapping, doubt) for doubt in decoded.doubts)


def _is_second_status(mapping: MappingFile, doubt: Problem) -> bool:
    """Return whether a field that marks receipts is repeated, or is a choice with two elements."""
    place = _bare(doubt.field)
    places = {place, place.rpartition("/")[0]}
    return doubt.rule is Rule.STRUCTURE and any(not places.isdisjoint(one) for one in mapping.silent_variants)


def _hides_settlement_detail(mapping: MappingFile, doubt: Problem) -> bool:
    """Return whether a misshapen element has lost a party, account or condition. These need no rule."""
    is_trade = mapping.message.startswith("setr.027") or doubt.field.startswith("SETDET/22")
    if not is_trade or doubt.rule not in (Rule.UNKNOWN_FIELD, Rule.STRUCTURE):
        return False
    place = _bare(doubt.field)
    if _OF_SETTLEMENT_PARTY.fullmatch(place):
        return place.split("/")[1] not in mapping.ignores
    return ConditionReader(mapping.format, mapping.ignores).reads(place)


def prefer_format_errors(
    mapping: MappingFile, problems: Sequence[Problem], head: NativeMessage
) -> list[Problem]:
    """Replace each mapping problem by the format's more precise error for the same field, if any.

    Replaced problems come first, in message order. If a field is present but the mapping misses it because of
    a wrong qualifier beside it, the format's error for that qualifier is used.
    """
    format_problems = head.objections
    objections = {_first(each.field): (at, each) for at, each in reversed([*enumerate(format_problems)])}
    if not objections:
        return list(problems)
    beside = _beside(mapping)
    ranked: list[tuple[int, Problem]] = []
    for problem in problems:
        places = [_first(problem.field)]
        if problem.rule is Rule.REQUIRED:
            holder = places[0].rpartition("/")[0]
            places += [f"{holder}/{name}" if holder else name for name in beside.get(_bare(places[0]), ())]
        found = next((objections[place] for place in places if place in objections), None)
        if found is None or problem.rule not in _OF_ONE_FIELD:
            ranked.append((len(format_problems), problem))
        else:
            at, objection = found
            ranked.append((at, objection.model_copy(update={"path": problem.path, "line": problem.line})))
    return [problem for _, problem in sorted(ranked, key=itemgetter(0))]


def list_ignored_problems(mapping: MappingFile, decoded: NativeMessage) -> Sequence[Problem]:
    """List the format's findings that did not reject a message, except custom tags that are mapped."""
    read = frozenset(_places_read(mapping))
    doubts = [each for each in decoded.doubts if _bare(each.field) not in read]
    objections = (
        e for e in decoded.objections if e.rule is not Rule.UNKNOWN_FIELD or _bare(e.field) not in read
    )
    return [*doubts, *objections, *(find_unused_fields(mapping, decoded) if mapping.tells_unused else ())]


def _first(place: str) -> str:
    """Normalize a path by dropping "[1]", which is optional for a first entry."""
    return place.replace("[1]", "")


def _bare(place: str) -> str:
    """Strip the entry selectors from a native path: "78/80"."""
    return _ENTRY.sub("", place)


def _places_read(rules: RuleLevel, holder: str = "") -> Iterator[str]:
    """Yield the native paths that the rules read, and their parents. holder: their prefix, "78/"."""
    if isinstance(rules, MappingFile):
        yield from (
            place for says in rules.says for each in says.conditions for place in _holding(each.place)
        )
        yield from (place for at in rules.currency.at for place in _holding(at))
    for rule in rules.field:
        if rule.reads:
            for at in (*rule.at, *_looked_at(rule)):
                yield from _holding(at.removeprefix(f"{PARENT}/") if at.startswith(PARENT) else holder + at)
    for group in rules.group:
        if group.reads:
            yield from (place for at in (group.at, *group.when) for place in _holding(holder + at))
            yield from _places_read(group, _inside(group, holder))


def _read_once(mapping: MappingFile) -> frozenset[str]:
    """Return the repeating groups of which the mapping needs only the first entry, such as orders."""
    needed = [rule for rule in mapping.field if rule.reads and rule.convert != "every"]
    places = [at for rule in needed for at in (*rule.at, *_looked_at(rule))]
    places += [group.at for group in mapping.group if group.reads and group.at != HERE]
    steps = [parse_path(place)[0] for place in places]
    return frozenset(step.name for step in steps if step.index == 0) - {s.name for s in steps if s.index != 0}


def _inside(group: GroupRule, holder: str) -> str:
    return holder if group.at == HERE else f"{holder}{_bare(group.at)}/"


def _looked_at(rule: FieldRule) -> tuple[str, ...]:
    """Return the paths that qualify a rule's field: its conditions and its currency."""
    return (*rule.when, *((rule.currency,) if rule.currency else ()))


def _holding(at: str) -> Iterator[str]:
    """Yield a bare path, its ancestors and its selector fields: "453", "453/452", "453/448"."""
    names: list[str] = []
    for step in parse_path(at) if at else ():
        names.append(step.name)
        yield "/".join(names)
        yield from ("/".join((*names, *test.names)) for test in step.tests)


def _beside(rules: RuleLevel, holder: str = "") -> dict[str, tuple[str, ...]]:
    """Map each native path to the names of the qualifier fields beside it."""
    found = {
        _bare(holder + at): tuple(name for name in _looked_at(rule) if "/" not in name)
        for rule in rules.field
        if rule.reads and rule.when
        for at in rule.at
    }
    for group in rules.group:
        if group.reads:
            found |= _beside(group, _inside(group, holder))
    return found
