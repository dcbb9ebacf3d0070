"""Rejects a message for a material field that its mapping does not read, unless the value is neutral.

Which fields are material is data: see `field_classes`. The checks are prepared once for each mapping, without
the fields that it always reads or ignores. An ordinary message then costs a few set operations.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from decimal import Decimal
from itertools import islice
from typing import Any, Final

from adapters.bounded_problem import build_problem
from adapters.format import NativeMessage
from adapters.mapping.base.currency import CURRENCY_OF_OTHER_PARTS, MINOR_PRICE_UNITS
from adapters.mapping.base.field_classes import (
    FieldClasses,
    MaterialFields,
    field_classes,
    overlaps,
    to_comparable,
)
from adapters.mapping.base.paths import (
    FieldCondition,
    Tree,
    compile_all_getter,
    find,
    parse_conditions,
    parse_path,
)
from adapters.mapping.converters.converters import flatten_text
from adapters.mapping.guards.contradictions import find_contradictions
from adapters.mapping.guards.field_readers import FieldReader, is_always_read, list_field_readers
from adapters.mapping.reader.read import ReadContext
from adapters.mapping.reader.steps import normalize_currency
from adapters.mapping.rules.rules import PARENT, MappingFile
from adapters.messages import CodedText
from canonical.amounts import total
from canonical.currencies import MINOR_UNITS
from canonical.message import Kind
from canonical.problems import PROBLEMS_PER_MESSAGE_MAX, Problem, Rule

# Cancellations, affirmations and responses refer to a trade by its reference, and change none of its figures.
_WITH_AMOUNTS: Final = frozenset((Kind.CONFIRMATION, Kind.INVESTOR_CALCULATION))
WITH_TRADE: Final = _WITH_AMOUNTS | {Kind.EXECUTION_NOTICE, Kind.ALLOCATION_INSTRUCTION}
_CURRENCY: Final = "@currency"
_ANY: Final = "?"
_COMPONENT: Final = re.compile(r"/(#|@\w+|[a-z]+)$")  # of an MT field or an ISO 20022 amount
_NUMBERING: Final = re.compile(r"^part [0-9]+: |\[[0-9]+\]")
_FUND: Final = re.compile(r"(part [0-9]+: )?(78\[[0-9]+\]/)?")

Values = Callable[[Tree], list[Any]]


def unread_material_fields(
    mapping: MappingFile,
    kinds: Sequence[Kind],
    parts: Sequence[NativeMessage],
    given: ReadContext,
    known: Sequence[Problem] = (),
) -> list[Problem]:
    """List a rejection for each field that affects the trade but that the mapping does not read.

    The second of two different values is unread too, and so is a sequence that the format does not know.
    known: the problems that the mapping's own rules have found. Their topics are not reported again.
    """
    if not kinds or Kind.CANCELLATION in kinds:
        return []
    single = field_classes(mapping.format).single
    if WITH_TRADE.isdisjoint(kinds):
        return list(find_contradictions(mapping, single, parts[0]))
    scope = "trade" if _WITH_AMOUNTS.isdisjoint(kinds) else "amounts"
    holders: list[_Holder] | None = mapping.material_checks.get(scope)
    if holders is None:
        holders = mapping.material_checks[scope] = _prepare(mapping, scope)
    problems: list[Problem] = []
    for number, part in enumerate(parts, start=1):
        prefix = f"part {number}: " if number > 1 else ""
        if single or part.doubts:
            dropped = (
                *find_contradictions(mapping, single, part),
                *_find_dropped_values(mapping, scope, part),
                *_find_unknown_sequences(mapping, part),
            )
            problems += (one.model_copy(update={"field": prefix + one.field}) for one in dropped)
        suspects = [check for holder in holders for check in holder.suspects(mapping, part.fields)]
        if suspects:
            found = _report(mapping, suspects, {**part.fields, **given}, _topics(mapping, known))
            problems += (
                build_problem(
                    field=prefix + place,
                    value=flatten_text(value),
                    rule=Rule.UNSUPPORTED,
                    text=CodedText(cause),
                    line=part.line,
                )
                for place, value, cause in islice(found, PROBLEMS_PER_MESSAGE_MAX)
            )
    return problems[:PROBLEMS_PER_MESSAGE_MAX]


def _find_dropped_values(mapping: MappingFile, scope: str, part: NativeMessage) -> Iterator[Problem]:
    """Yield the format's doubts about repeated fields whose dropped value is material or a condition.

    A format keeps the first value of a field that may occur once. If it does not quote the other, that counts
    as material.
    """
    classes = field_classes(mapping.format)
    for doubt in (one for one in part.doubts if one.rule is Rule.STRUCTURE):
        place, value = _NUMBERING.sub("", doubt.field), doubt.value
        verdicts = [
            _check(0, fields, holder, at, ()).is_material(mapping, part.fields, value)
            for fields in classes.material
            if fields.scope in ("trade", scope) and not fields.unless
            for holder, at in classes.places(fields)
            if place == _COMPONENT.sub("", f"{holder}/{at}".lstrip("/"))
        ]
        verdicts += (one.binds(value) for one in classes.condition if place.removeprefix("78/") in one.places)
        is_material = any(verdicts) if value else bool(verdicts)
        if is_material and not _is_ignored(mapping, place, place.rpartition("/")[2]):
            yield doubt


def _find_unknown_sequences(mapping: MappingFile, part: NativeMessage) -> Iterator[Problem]:
    """Yield a rejection for each sequence whose fields the format has left out: any may be material."""
    for doubt in (one for one in part.doubts if one.rule is Rule.UNSUPPORTED):
        place, text = _NUMBERING.sub("", doubt.field), CodedText("material_unknown_sequence")
        if not _is_ignored(mapping, place, place.rpartition("/")[2]):
            yield build_problem(
                field=doubt.field, value=doubt.value, rule=doubt.rule, text=text, line=doubt.line
            )


def drop_follow_on_problems(problems: Sequence[Problem], unread: Sequence[Problem]) -> tuple[Problem, ...]:
    """Drop the problems that only follow from unread material fields, and would name a false cause.

    A net amount does not add up without an unread charge, and the code of a loan is no unknown side.
    """
    fields = {each.field for each in unread}
    funds = {_fund_of(each) for each in unread}
    return tuple(
        each
        for each in problems
        if not (each.rule is Rule.SUM and each.path.endswith(".net") and _fund_of(each) in funds)
        and not (each.rule is Rule.UNKNOWN_CODE and each.field in fields)
    )


def _fund_of(problem: Problem) -> str:
    """Return the part and the FIX account that a problem is in; empty for the first or only fund."""
    found = _FUND.match(problem.field)
    return found[0] if found else ""


@dataclass(frozen=True, slots=True)
class _Check:
    """The check of one material field. order: its position in the field classes file.

    others: fields that may repeat the figure. In these and the conditions, True means that the path starts at
    the message, not the holder. readers: the rules that read the field in some messages. read_if: the
    conditions under which one reads every occurrence, which saves comparing paths.
    """

    order: int
    fields: MaterialFields
    holder: str
    at: str
    get: Values = field(compare=False)
    neutral: frozenset[str | Decimal]
    others: tuple[tuple[bool, Values], ...]
    when: tuple[tuple[bool, FieldCondition], ...]
    unless: tuple[tuple[bool, FieldCondition], ...]
    readers: tuple[FieldReader, ...]
    read_if: tuple[tuple[FieldCondition, ...], ...]

    def offends(self, mapping: MappingFile, message: Tree, level: Tree) -> bool:
        """Return whether the field is material in one entry of its holder, and may be unread."""
        values = self.get(level)
        if not values or any(all(each.holds(message) for each in rule) for rule in self.read_if):
            return False
        return (
            any(self.is_material(mapping, message, value) for value in values)
            and all(condition.holds(message if top else level) for top, condition in self.when)
            and not any(condition.holds(message if top else level) for top, condition in self.unless)
            and not any(_repeats(values, get(message if top else level)) for top, get in self.others)
        )

    def is_material(self, mapping: MappingFile, message: Tree, value: Any) -> bool:
        """Return whether a value is other than neutral. A group or sequence is material by its presence."""
        if not value or not isinstance(value, str):
            return bool(value)
        fields, text = self.fields, value.strip().upper()
        if fields.values:
            return text in fields.values or (text.isdecimal() and text.lstrip("0") in fields.values)
        if fields.pattern:
            return re.fullmatch(fields.pattern, text) is not None
        if _CURRENCY in fields.equals:
            own = (
                mapping.currency.get(message)
                or message.get(CURRENCY_OF_OTHER_PARTS)
                or mapping.currency.default
            )
            own = own if isinstance(own, str) else ""
            major = MINOR_PRICE_UNITS.get(own) or normalize_currency(own)
            # a wrong one is reported elsewhere
            return major in MINOR_UNITS and value != own and normalize_currency(value) != major
        return not self.neutral or to_comparable(text) not in self.neutral


@dataclass(slots=True)
class _Holder:
    """The checks in one group or sequence, by the first name of their places.

    classified: the names that have a class of their own, so that "19?" does not mean them.
    """

    entries: Values | None
    checks: dict[str, list[_Check]] = field(default_factory=dict)
    wildcards: list[_Check] = field(default_factory=list)
    classified: set[str] = field(default_factory=set)

    def suspects(self, mapping: MappingFile, message: Tree) -> Iterator[_Check]:
        """Yield the checks whose field has a material value in the message."""
        for level in self.entries(message) if self.entries else (message,):
            if not isinstance(level, dict):
                continue
            for name in self.checks.keys() & level.keys():
                for check in self.checks[name]:
                    if check.offends(mapping, message, level):
                        yield check
            for wildcard in self.wildcards:
                for name in level.keys() - self.classified:
                    if name[:2] == wildcard.at[:2] and name.isalnum():
                        check = _for_name(wildcard, name)
                        if check.offends(mapping, message, level):
                            yield check


def _for_name(check: _Check, name: str) -> _Check:
    """Turn the check of "19?/amount" into that of one qualifier."""
    at = name + check.at.partition(_ANY)[2]
    return replace(check, at=at, get=compile_all_getter(parse_path(at)))


def _topics(mapping: MappingFile, problems: Sequence[Problem]) -> set[str]:
    """Collect the topics of the material fields that `problems` reject as not handled."""
    classes = field_classes(mapping.format)
    rejected = {_NUMBERING.sub("", each.field) for each in problems if each.rule is Rule.UNSUPPORTED}
    return {
        fields.topic
        for fields in (classes.material if rejected else ())
        if any(f"{holder}/{at}".lstrip("/") in rejected for holder, at in classes.places(fields))
    }


def _report(
    mapping: MappingFile, suspects: Sequence[_Check], message: Tree, reported: set[str]
) -> Iterator[tuple[str, Any, str]]:
    """Yield place, value and cause of each unread occurrence; of a topic, only those of its first field."""
    for _, check in sorted({(check.order, check.at): check for check in suspects}.items()):
        topic = check.fields.topic
        if topic and topic in reported:
            continue
        read = {place for reader in check.readers for place in reader.places(message)}
        for place, value in _occurrences(mapping, check, message):
            if not _is_read(place, read):
                reported.add(topic)
                yield place.removesuffix("/#"), value, check.fields.cause


def _occurrences(mapping: MappingFile, check: _Check, message: Tree) -> Iterator[tuple[str, Any]]:
    """Yield the place and value of each material occurrence of a field: "78[2]/172"."""
    for outer, level in find(message, parse_path(check.holder)) if check.holder else (("", message),):
        if isinstance(level, dict) and check.offends(mapping, message, level):
            for place, value in find(level, parse_path(check.at)):
                if check.is_material(mapping, message, value):
                    yield f"{outer}/{place}".lstrip("/"), value


def _is_read(place: str, read: set[str]) -> bool:
    """Return whether a place is among those read, or lies in a part that is read whole."""
    while place and place not in read:
        place = place.rpartition("/")[0]
    return bool(place)


def _repeats(values: Sequence[Any], others: Sequence[Any]) -> bool:
    """Return whether two lists say the same: one value throughout, or numbers with the same total.

    [300, 400] repeats [700], and [JPY, JPY] repeats [JPY].
    """
    if not others:
        return False
    own, other = ([to_comparable(flatten_text(each)) for each in side] for side in (values, others))
    numbers = [[each for each in side if isinstance(each, Decimal)] for side in (own, other)]
    if numbers == [own, other] and total(numbers[0]) == total(numbers[1]):
        return True
    return len({*own, *other}) == 1


def _prepare(mapping: MappingFile, scope: str) -> list[_Holder]:
    """Prepare the checks of the fields that the mapping does not always read or ignore."""
    classes, all_readers = field_classes(mapping.format), list(list_field_readers(mapping))
    holders: dict[str, _Holder] = {}
    by_first_step: dict[str, list[FieldReader]] = {}  # a client's first message waits for this function
    for reader in all_readers:
        by_first_step.setdefault(parse_path(reader.place)[0].name, []).append(reader)
    places = [(fields, *place) for fields in classes.material for place in classes.places(fields)]
    for order, (fields, holder, at) in enumerate(places):
        whole, name = f"{holder}/{at}".lstrip("/"), at.partition("/")[0]
        is_wildcard = name.endswith(_ANY)
        first = parse_path(whole)[0].name
        near = all_readers if first.endswith(_ANY) else by_first_step.get(first, [])
        readers = [each for each in near if overlaps(each.place, whole) and not fields.even_if_read]
        assumed = [condition for top, condition in _conditions(fields.when) if top]
        is_settled = _is_ignored(mapping, whole, at) or is_always_read(whole, readers, assumed)
        if is_settled or fields.scope not in ("trade", scope):
            continue
        entries = compile_all_getter(parse_path(holder)) if holder else None
        own = holders.setdefault(holder, _Holder(entries))
        check = _check(order, fields, holder, at, readers)
        if is_wildcard:
            own.wildcards.append(check)
            own.classified |= _classified(mapping, classes, holder, readers)
        else:
            own.checks.setdefault(name, []).append(check)
    return list(holders.values())


def _is_ignored(mapping: MappingFile, *places: str) -> bool:
    """Return whether the mapping ignores a field: by its whole place, or wherever it stands by its name."""
    return any(overlaps(place, ignored) for place in places for ignored in mapping.ignores)


def _check(
    order: int, fields: MaterialFields, holder: str, at: str, readers: Sequence[FieldReader]
) -> _Check:
    others = [place for place in fields.equals if place != _CURRENCY]
    return _Check(
        order,
        fields,
        holder,
        at,
        compile_all_getter(parse_path(at)),
        frozenset(map(to_comparable, fields.neutral)),
        tuple((place.startswith("/"), compile_all_getter(parse_path(place.lstrip("/")))) for place in others),
        _conditions(fields.when),
        _conditions(fields.unless),
        tuple(readers),
        tuple(_message_conditions(readers, f"{holder}/{at}".lstrip("/"))),
    )


def _message_conditions(readers: Sequence[FieldReader], place: str) -> Iterator[tuple[FieldCondition, ...]]:
    """Yield the conditions of each rule that reads all of `place` depending on the message's fields alone."""
    for reader in readers:
        conditions = reader.message_conditions
        is_whole = reader.contains(place) and not reader.choosing_steps
        if is_whole and conditions and not any(each.place.startswith(("@", PARENT)) for each in conditions):
            yield conditions


def _conditions(table: dict[str, tuple[str, ...]]) -> tuple[tuple[bool, FieldCondition], ...]:
    parsed = parse_conditions({place.lstrip("/"): values for place, values in table.items()})
    return tuple(zip((place.startswith("/") for place in table), parsed, strict=True))


def _classified(
    mapping: MappingFile, classes: FieldClasses, holder: str, readers: Sequence[FieldReader]
) -> set[str]:
    """Collect the names in a holder that have a class of their own, or are always read or ignored."""
    material = [f"{outer}/{at}" for fields in classes.material for outer, at in classes.places(fields)]
    always = [reader.place for reader in readers if is_always_read(reader.place, [reader])]
    places = (*classes.read, *classes.harmless, *material, *always, *mapping.ignores)
    inside = (place for place in places if place.startswith(f"{holder}/") or "/" not in place)
    return {place.removeprefix(f"{holder}/").partition("/")[0] for place in inside}
