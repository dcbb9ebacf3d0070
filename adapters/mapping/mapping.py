"""Translates between native and canonical messages according to a mapping file.

`read_native` turns native messages into canonical ones, or into problems. `write_native` does the reverse.
Violations of the canonical model are reported at the native field that caused them.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from datetime import date
from itertools import islice
from typing import cast

from pydantic import TypeAdapter, ValidationError

from adapters.bounded_problem import build_problem
from adapters.format import NativeMessage
from adapters.mapping.base.paths import ABSENT, PRESENT, Tree, get_first, parse_path
from adapters.mapping.converters.free_text import sanitize_remark
from adapters.mapping.guards.descriptive_fields import amounts_add_up, may_be_descriptive
from adapters.mapping.guards.material_fields import drop_follow_on_problems, unread_material_fields
from adapters.mapping.reader.bond_terms import QUOTE, build_quote_problem, normalize_factor, sign_days_accrued
from adapters.mapping.reader.canonical_errors import build_native_problem, validate_document
from adapters.mapping.reader.multipart import is_head_of_several, is_relevant, own_problems, read_parts
from adapters.mapping.reader.objections import has_doubtful_status, prefer_format_errors
from adapters.mapping.reader.read import LINE, MessageReading, ReadContext
from adapters.mapping.reader.second_currency import complete_settlement_amounts, restore_trade_currency
from adapters.mapping.reader.spelling_variants import clear_null_markers, normalize_spelling
from adapters.mapping.reader.stated_amounts import states_amounts
from adapters.mapping.rules.rules import ZONE, MappingFile, RuleLevel, SaysRule
from adapters.mapping.writer.write import write_native
from canonical.identifiers import Reference
from canonical.message import CLASSES, Kind, Message, part_reference
from canonical.problems import PROBLEMS_PER_MESSAGE_MAX, Problem, Rule, shortened

__all__ = [
    "BROKER",
    "COUNTERPARTY",
    "FUND",
    "INVESTOR",
    "LEFT",
    "MEANT",
    "RAW",
    "SENDER",
    "ZONE",
    "Completer",
    "MappingResult",
    "ReadContext",
    "locate_problems",
    "read_native",
    "read_reference",
    "write_native",
]

SENDER = "@sender"  # the sending institution's LEI
COUNTERPARTY = "@counterparty"  # the counterparty's LEI, if the caller looked it up
BROKER, INVESTOR = "@broker", "@investor"  # the parties' LEIs by role, if known
FUND = "@fund"  # the account of the referenced per-fund message, if the caller looked it up
MEANT = "@meant"  # the target message's reference, if the sender names only the trade
RAW = "@raw"  # the digest of the raw bytes: a reference for messages that have none of their own
NONE = "@none"  # reserved: no caller supplies it, so a rule's default applies

# Fields shared by all canonical messages read from one native message.
_SHARED = frozenset(("block", "broker", "investor", "links", "terms"))

Completer = Callable[[Tree], Sequence[Problem]]
"""A callback that fills in missing canonical values and returns problems at canonical paths."""


def LEFT(_: Tree) -> Sequence[Problem]:  # noqa: N802 - used as a constant
    """Leave a document unchanged: the default callback for completing a mapped document."""
    return ()


_NAMES = {kind: frozenset(layout.model_fields) for kind, layout in CLASSES.items()}
_REMARKS = "remarks"
_PARTS = ("terms", "block")  # their missing fields are reported one by one
_REFERENCE_CHARACTERS = 59  # leaves room for the suffix "/1000"
_REFERENCE: TypeAdapter[str] = TypeAdapter(Reference)


@dataclass(frozen=True, slots=True)
class MappingResult:
    """The canonical messages read from a native message, or the problems that reject it.

    With neither, the message has nothing for the ledger, as with a partial fill. reference, trade_date: empty
    or None if unreadable. kinds: the message kinds, even if rejected. document: the canonical values read.
    """

    messages: tuple[Message, ...]
    problems: tuple[Problem, ...]
    reference: str
    trade_date: date | None
    kinds: tuple[Kind, ...]
    document: Tree = field(default_factory=dict, repr=False)


def read_native(
    mapping: MappingFile,
    parts: Sequence[NativeMessage],
    given: ReadContext,
    complete: Completer = LEFT,
    *,
    head: NativeMessage | None = None,
) -> MappingResult:
    """Map one native message, or the parts of one with the head first, to canonical messages.

    complete: fills in values that the sender omitted and that follow from the rest. head: the message that
    decides the message kinds, if `parts` holds only one of its parts.
    """
    parts = [clear_null_markers(mapping, part) for part in parts]
    head = clear_null_markers(mapping, head) if head else None
    found = _read(mapping, parts, given, complete, head or parts[0])
    if not found.problems:
        return found
    spelt = [normalize_spelling(mapping, part) for part in parts]
    is_known = all(new is old for new, old in zip(spelt, parts, strict=True))
    return found if is_known else _read(mapping, spelt, given, complete, head or spelt[0])


def _read(
    mapping: MappingFile,
    parts: Sequence[NativeMessage],
    given: ReadContext,
    complete: Completer,
    head: NativeMessage,
) -> MappingResult:
    fields = {**head.fields, **given}
    says = tuple(rule for rule in mapping.says if rule.holds(fields))
    has_amounts = (states_amounts(mapping, part.fields) for part in parts)
    if any(rule.if_amounts for rule in says) and not any(has_amounts):
        says = tuple(rule for rule in says if not rule.if_amounts)
    kinds = tuple(rule.kind for rule in says)
    if not kinds and mapping.is_silent(head.fields) and not has_doubtful_status(mapping, head):
        return MappingResult((), (), "", None, ())
    wanted = _wanted(says or mapping.says)
    reading = read_parts(mapping, parts, given, wanted)
    problems: tuple[Problem, ...] = ()
    messages: tuple[Message, ...] = ()
    unread = unread_material_fields(mapping, kinds, parts, given)
    may_pass = not unread or may_be_descriptive(mapping.format, unread, reading.document)
    if may_pass and not reading.problems and not _complete(mapping, reading.document, complete):
        messages = _messages(says, reading.document)
    if not messages or (unread and not amounts_add_up(messages)):
        reading = read_parts(mapping, parts, given, wanted, traced=True)
        unread = unread_material_fields(mapping, kinds, parts, given, reading.problems)
        reading.problems[:0] = unread
        for found in _complete(mapping, reading.document, complete):
            problem = build_native_problem(mapping, reading, found.field, found.rule, found.text)
            reading.problems.append(problem.model_copy(update={"path": found.path}))
        problems = drop_follow_on_problems(_problems(mapping, kinds, reading, parts), unread)
        messages = () if problems else _messages(says, reading.document)
    document = reading.document
    return MappingResult(messages, problems, read_reference(document), _trade_date(document), kinds, document)


def _complete(mapping: MappingFile, document: Tree, complete: Completer) -> Sequence[Problem]:
    """Complete a document, then drop the helper fields that only completion needs."""
    problems = [*normalize_factor(document), *restore_trade_currency(document), *complete(document)]
    problems += complete_settlement_amounts(document)
    problems += [build_quote_problem()] if QUOTE in document else ()  # nothing has found its price
    sign_days_accrued(document)
    _drop_notes(mapping, document)
    return problems


def _drop_notes(rules: RuleLevel, tree: Tree) -> None:
    for name in rules.note_names:
        tree.pop(name, None)
    for get, name in rules.note_places:
        part = get(tree)
        if isinstance(part, dict):
            part.pop(name, None)
    for get, name, group in rules.groups_with_notes:
        part = get(tree)
        for entry in part.get(name, ()) if isinstance(part, dict) else ():
            _drop_notes(group, entry)


def locate_problems(
    mapping: MappingFile, parts: Sequence[NativeMessage], given: ReadContext, problems: Sequence[Problem]
) -> tuple[Problem, ...]:
    """Restate problems found later at canonical paths in terms of the sender's native fields."""
    if not problems:  # fast path: tracing field origins takes ten times as long
        return ()
    parts = [clear_null_markers(mapping, part) for part in parts]
    reading = read_parts(mapping, parts, given, _wanted(mapping.says), traced=True)
    found = (
        build_native_problem(mapping, reading, p.path.replace(".", "/"), p.rule, p.text) for p in problems
    )
    return tuple(_once(found, parts[0]))


def _wanted(says: Sequence[SaysRule]) -> frozenset[str]:
    """Return the canonical field names that these message kinds need."""
    return frozenset(rule.each for rule in says).union(*(_NAMES[rule.kind] for rule in says))


def _messages(says: Sequence[SaysRule], document: Tree) -> tuple[Message, ...]:
    """Build all declared canonical messages; none if any is invalid."""
    messages: list[Message] = []
    try:
        for rule in says:
            kind = rule.kind
            for part in _each(rule, document) if rule.each else (document,):
                messages.append(cast("Message", CLASSES[kind].model_validate(_about(kind, part))))
            if rule is not says[-1]:  # validate shared fields only once
                shared = [name for name in _SHARED if name in document and name in _NAMES[kind]]
                document = {**document, **{name: getattr(messages[-1], name) for name in shared}}
    except ValidationError:
        return ()
    return tuple(messages)


def _each(rule: SaysRule, document: Tree) -> Iterator[Tree]:
    """Yield one document per non-empty entry of the rule's `each` list, or one if there is none."""
    entries: Sequence[Tree] = [entry for entry in document.get(rule.each, ()) if entry] or ({},)
    for number, entry in enumerate(entries, start=1):
        if len(entries) == 1:
            yield {**document, **entry}
        else:
            short = str(document.get("reference", ""))[:_REFERENCE_CHARACTERS]
            yield {**document, "reference": part_reference(short, number, len(entries)), **entry}


def _about(kind: Kind, document: Tree) -> Tree:
    """Return the fields of `document` that belong in a message of `kind`."""
    names = _NAMES[kind]
    found = {name: value for name, value in document.items() if name in names}
    if isinstance(remark := found.pop(_REMARKS, None), str) and (text := sanitize_remark(remark)):
        found[_REMARKS] = text
    return found


def read_reference(document: Tree) -> str:
    """Return the reference of a mapped document; empty if it is missing or invalid."""
    try:
        return _REFERENCE.validate_python(document.get("reference"))
    except ValidationError:
        return ""


def _trade_date(document: Tree) -> date | None:
    day = document.get("terms", {}).get("trade_date")
    return day if isinstance(day, date) else None


def _problems(
    mapping: MappingFile, kinds: Sequence[Kind], reading: MessageReading, parts: Sequence[NativeMessage]
) -> tuple[Problem, ...]:
    """Collect all problems in rule order, without duplicates."""
    found = [problem for problem in reading.problems if is_relevant(problem, reading.wanted)]
    if not kinds and mapping.otherwise_advice and not parts[0].problems:
        advice, line = mapping.otherwise_advice, parts[0].line
        found.append(build_problem(field="message", value="", rule=Rule.UNSUPPORTED, text=advice, line=line))
        return tuple(_once(found, parts[0]))[:PROBLEMS_PER_MESSAGE_MAX]
    unsupported = () if kinds else tuple(_unsupported_variant(mapping, parts[0]))
    found += unsupported
    # If no kind applies but the message decoded, check the fields of the main kind.
    for kind in kinds or (() if parts[0].problems else [says.kind for says in mapping.says[:1]]):
        lacking = islice(_layout_problems(mapping, kind, reading, found), PROBLEMS_PER_MESSAGE_MAX)
        found += [problem for problem in lacking if all(problem.field != each.field for each in unsupported)]
    rule = mapping.parts
    if rule is not None and [is_head_of_several(rule, part) for part in parts] == [True]:
        found = list(own_problems(rule, found, is_head=True, knows_head=True)) or found
    preferred = prefer_format_errors(mapping, _in_usual_currency(mapping, found, parts[0]), parts[0])
    return tuple(_once(preferred, parts[0]))[:PROBLEMS_PER_MESSAGE_MAX]


def _in_usual_currency(
    mapping: MappingFile, problems: Sequence[Problem], head: NativeMessage
) -> list[Problem]:
    """Add to decimal errors the hint that the message omits its currency, where it does."""
    usual, at = mapping.currency.default, mapping.currency.at
    if not usual or not at or mapping.currency.get(head.fields):
        return list(problems)
    advice = f"round the amount as agreed, or give its currency in {at[0]}, which is missing"
    return [
        each.model_copy(update={"text": f"{each.text.partition(':')[0]}: {advice}"})
        if each.rule is Rule.DECIMALS and each.text.startswith(f"{usual} has ")
        else each
        for each in problems
    ]


def _once(problems: Iterable[Problem], head: NativeMessage) -> Iterable[Problem]:
    """Drop problems that repeat the rule and field of an earlier one.

    Lines count only for the rows of a file. Elsewhere a format may give an element's line, and a mapping its
    message's line, for the same field.
    """
    has_rows = LINE in head.fields
    unlike: dict[tuple[int | None, str, Rule], Problem] = {}
    for problem in problems:
        row = problem.line if has_rows else None
        unlike.setdefault((row, problem.field.replace("[1]", ""), problem.rule), problem)
    return unlike.values()


_STEPS = str.maketrans({"[": "/", "]": None, ".": "/"})  # "funds[0].net" is "funds/0/net"


def _layout_problems(
    mapping: MappingFile, kind: Kind, reading: MessageReading, known: Sequence[Problem]
) -> Iterator[Problem]:
    """Yield the violations of the canonical model that no known problem explains."""
    broken = {each.path.translate(_STEPS) for each in known if each.path}
    holding = {holder for place in broken for holder in _holders(place)}
    fields = CLASSES[kind].model_fields
    parts: Tree = {name: {} for name in _PARTS if name in fields and fields[name].is_required()}
    for place, rule, text in validate_document(kind, {**parts, **_about(kind, reading.document)}):
        is_explained = place in holding or not broken.isdisjoint(_holders(place))
        if not is_explained and not (rule is Rule.REQUIRED and _waits(mapping, place, known)):
            yield build_native_problem(mapping, reading, place, rule, text)


def _waits(mapping: MappingFile, place: str, known: Sequence[Problem]) -> bool:
    """Return whether a field may be missing only because the condition of its rule has an invalid field.

    A rule reads the commission only if tag 13 is 3. If that tag is rejected, the missing commission is not
    reported as well.
    """
    wrong = {problem.field for problem in known}
    return any(
        not wrong.isdisjoint(rule.when)
        for rule in mapping.field
        if rule.reads and rule.to[0].partition("/")[0] == place.partition("/")[0]
    )


def _holders(place: str) -> Iterator[str]:
    """Yield a path and its ancestors: "funds/1/net", "funds/1", "funds"."""
    while place:
        yield place
        place = place.rpartition("/")[0]


def _unsupported_variant(mapping: MappingFile, head: NativeMessage) -> Iterator[Problem]:
    """Yield a problem for each unmet condition of the mapping's main message kind.

    A value that is valid for another kind is reported only if nothing else is wrong.
    """
    if not mapping.says:
        text = f"{mapping.message} is only sent to you, and is not accepted from you: stop sending it"
        yield build_problem(
            field="message", value=mapping.message, rule=Rule.UNSUPPORTED, text=text, line=head.line
        )
        return
    unmet = [c for c in mapping.says[0].conditions if not c.holds(head.fields)]
    fitting = {c.place for says in mapping.says for c in says.conditions if c.holds(head.fields)}
    unmet = unmet or [c for c in mapping.says[0].exceptions if c.holds(head.fields)]
    for condition in [c for c in unmet if c.place not in fitting] or unmet[:1]:
        value = get_first(head.fields, parse_path(condition.place))
        codes = _listed(_handled(mapping, condition.place, head)) or ("another value" if value else "a value")
        yield build_problem(
            field=condition.place,
            value=shortened(value) if isinstance(value, str) else "",
            rule=Rule.UNSUPPORTED,
            text=f"this variant of {mapping.message} is not handled: send {codes} here",
            line=head.line,
        )


def _handled(mapping: MappingFile, place: str, head: NativeMessage) -> list[str]:
    """List the codes allowed at `place` by the main message kind and any other that fits."""
    main = mapping.says[0]
    fitting = [
        says
        for says in mapping.says
        if says is main or all(each.place == place or each.holds(head.fields) for each in says.conditions)
    ]
    codes = dict.fromkeys(code for says in fitting for code in says.when.get(place, ()))
    return [code for code in codes if code not in (ABSENT, PRESENT)]


def _listed(codes: Sequence[str]) -> str:
    """Format codes as "A, B or C"."""
    return " or ".join(filter(None, (", ".join(codes[:-1]), *codes[-1:])))
