"""Maps a canonical object to the fields of one or more native messages."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from collections.abc import Mapping as ReadOnly
from typing import Any, NamedTuple

from adapters.format import Fields, NativeMessage
from adapters.mapping.base.paths import (
    ABSENT,
    PRESENT,
    FieldCondition,
    Getter,
    Path,
    Tree,
    compile_all_getter,
    compile_setter,
    parse_conditions,
    parse_path,
)
from adapters.mapping.base.rule_base import WriteConditionRule
from adapters.mapping.converters.converter import RuleOptions
from adapters.mapping.converters.security_codes import OWN_CODE, with_own_code
from adapters.mapping.converters.short_references import WHOLE
from adapters.mapping.reader.price_units import quote_prices
from adapters.mapping.rules.rules import (
    ECHO,
    HERE,
    ConstantRule,
    FieldRule,
    GroupRule,
    MappingFile,
    RuleLevel,
    get_whole_tree,
)
from adapters.mapping.writer.fee_kinds import with_writable_fees
from canonical.answer_text import pieces_of, shortened_text
from canonical.base import Canonical
from canonical.message import part_reference

COPY, PART, NUMBER, OF = "@copy", "@part", "@number", "@of"
OWN = "@own"
FACE = "@face"  # with a settlement instruction: the face amount, if the quantity is one
PARTIES = "@parties"  # likewise: how the counterparty's agent is named, and whose account is given
TAKEN_BACK = "@taken_back"  # with a message that its sender withdraws
BEFORE = "@before"  # the reference of the message that this part of a replacement replaces
REPLACED = "@replaced"  # with a replacement: the replaced message's accounts, in order
PLACES = "@places"  # likewise: for each part, the index of the part that it replaces, or None
LOST = "@lost"  # requests the mapping's notes on lost content, which no client is sent
COUNTED_MAX = 999  # ISO 20022 and SWIFT MT have three digits for it
PLANS_MAX = 200  # for one level of a mapping
VARIANTS_MAX = 50  # for one plan
FREE_TEXT = ("text", "ascii", "non_ascii")  # converters whose text is cut between words if it is too long


def write_native(
    mapping: MappingFile, value: Canonical, beside: ReadOnly[str, Any]
) -> tuple[NativeMessage, ...]:
    """Map a canonical object to native messages.

    beside: extra values under reserved names: "@now" (datetime with zone), "@echo" (fields of the message
    answered), "@message" (its native type), "@client" (the client's options), "@copy" (the id of a copy),
    "@replaced" (the accounts of the replaced message), "@places" (which of them each part replaces).
    """
    return write_tree(mapping, value.model_dump(mode="python", exclude_none=True), beside)


def write_tree(mapping: MappingFile, value: Tree, beside: ReadOnly[str, Any]) -> tuple[NativeMessage, ...]:
    """Map a canonical object, already dumped to a dict for reuse, to native messages."""
    document = {**value, **beside}
    if not _hold(mapping.write_conditions, document) and not (
        mapping.or_where and _hold(parse_conditions(mapping.or_where), document)
    ):
        return ()
    if noted := document.get(ECHO, {}).get(OWN_CODE):
        document = with_own_code(document, noted)
    document = quote_prices(mapping, with_writable_fees(mapping, document))
    return tuple(NativeMessage(mapping.message, _written(mapping, each)) for each in _each(mapping, document))


def _each(mapping: MappingFile, document: Tree) -> Iterable[Tree]:
    """Return the document, or one copy per entry of `mapping.each` with its own id and reference."""
    if not mapping.each:
        return (document,)
    elements = document.get(mapping.each, ())
    return (
        {
            **document,
            mapping.each: [element],
            **_names(document, number, len(elements)),
            OWN: _own(document, element),
        }
        for number, element in enumerate(elements, start=1)
    )


def _own(document: Tree, element: Tree) -> Tree:
    """Return the echoed fields of the incoming message that concerned only this element."""
    begin = f"{element.get('reference')}/"
    echo = document.get(ECHO, {})
    return {name.removeprefix(begin): text for name, text in echo.items() if name.startswith(begin)}


def _names(document: Tree, number: int, of: int) -> Tree:
    names: Tree = {}
    if "reference" in document:
        names["reference"] = part_reference(document["reference"], number, of)
        if of > 1:
            names[WHOLE] = document["reference"]
    if "replaces" in document:
        names |= _names_before(document, number, of)
    if of <= COUNTED_MAX:
        names |= {NUMBER: f"{number:03}", OF: f"{of:03}"}
    whole = document.get("id") or document.get(COPY, "")
    return {**names, PART: f"{whole}/{number}"}


def _names_before(document: Tree, number: int, of: int) -> Tree:
    """Return the reference of the part that this part replaces; None if the fund is new."""
    accounts = document.get(REPLACED)
    if accounts is not None:
        place = document[PLACES][number - 1]
        if place is None:
            return {"replaces": None}
        number, of = place + 1, len(accounts)
    whole = document["replaces"]
    name = part_reference(whole, number, of)
    return {"replaces": name, BEFORE: {"reference": name} | ({WHOLE: whole} if of > 1 else {})}


def _written(mapping: MappingFile, document: Tree) -> Fields:
    native: Tree = {}
    for path, pieces in _write_rules(mapping, document, native):
        in_lists = [number for number, step in enumerate(path) if step.index is not None]
        assert in_lists, f"{mapping.message}: what is continued stands in an entry of a list"
        entry, names = path[: in_lists[-1] + 1], path[in_lists[-1] + 1 :]
        entries = _list_at(native, entry)
        entries += _continued(entries[entry[-1].index or 0], names, pieces)
    return native


Continued = list[tuple[Path, list[str]]]
"""Overflow text that did not fit its field, with the field's path."""
_Write = Callable[[Tree, Tree, Continued], object]
"""A compiled rule, which takes the canonical tree, the native tree and the overflow so far."""


def _continued(entry: Tree, names: Path, pieces: list[str]) -> list[Tree]:
    """Copy an entry once per overflow piece. names: the path from the entry to the text."""
    return [_with(entry, names, piece) for piece in pieces]


def _with(entry: Tree, names: Path, text: str) -> Tree:
    name, *rest = names
    return {**entry, name.name: _with(entry[name.name], tuple(rest), text) if rest else text}


def _write_rules(rules: RuleLevel, canonical: Tree, native: Tree) -> Continued:
    plans, names = rules.write_plans, tuple(canonical)
    if (plan := plans.get(names)) is None:
        if len(plans) >= PLANS_MAX:
            plans.clear()
        plan = plans[names] = _WritePlan(rules, names)
    more: Continued = []
    for write in plan.select(canonical):
        write(canonical, native, more)
    return more


class _Step(NamedTuple):
    """A compiled rule. sources: the paths of which one must have a value; none if it writes in any case."""

    write: _Write
    conditions: tuple[FieldCondition, ...]
    sources: tuple[Path, ...]


class _WritePlan:
    """The rules of one level that can apply to trees with the same field names.

    Rules share conditions, and many are for rare fields. So each condition is tested once, and the rules are
    selected once for all trees that have the same results, and the same fields in their parts.
    """

    def __init__(self, rules: RuleLevel, names: Sequence[str]) -> None:
        self._steps = tuple(_plan_steps(rules, names))
        tests = {(one.place, one.values): one.holds for step in self._steps for one in step.conditions}
        wanted = defaultdict[str, set[str]](set)
        for part, *inner in (path for step in self._steps for path in step.sources):
            if inner and part.name in names:
                wanted[part.name].add(inner[0].name)
        self._probes = (*tests.values(), *(_compile_probe(*one) for one in wanted.items()))
        self._selected: dict[tuple[object, ...], list[_Write]] = {}

    def select(self, canonical: Tree) -> list[_Write]:
        """List the rules whose conditions a tree meets, except those that cannot find a value in it."""
        variant = tuple([probe(canonical) for probe in self._probes])
        if (found := self._selected.get(variant)) is None:
            if len(self._selected) >= VARIANTS_MAX:
                self._selected.clear()
            found = self._selected[variant] = [
                write
                for write, conditions, sources in self._steps
                if _hold(conditions, canonical)
                and (not sources or any(_may_have_value(canonical, path) for path in sources))
            ]
        return found


def _plan_steps(rules: RuleLevel, names: Sequence[str]) -> Iterator[_Step]:
    """Compile the rules that can apply to a tree with these fields, each with its open conditions."""
    steps: list[tuple[WriteConditionRule, _Write, tuple[Path, ...]]] = [
        (one, _compile_constant(one), ()) for one in rules.constant if one.at != LOST or LOST in names
    ]
    steps += (
        (one, _compile_field(one), () if one.to[0] == HERE else one.to_paths)
        for one in rules.fields_written
        if one.to[0] == HERE or any(path[0].name in names for path in one.to_paths)
    )
    steps += (
        (one, _compile_group(one), (one.to_path,))
        for one in rules.group
        if one.writes and one.to_path[0].name in names
    )
    for rule, write, sources in steps:
        undecided = tuple(one for one in rule.write_conditions if parse_path(one.place)[0].name in names)
        if all(one in undecided or ABSENT in one.values for one in rule.write_conditions):
            yield _Step(write, undecided, sources)


def _compile_probe(name: str, wanted: Iterable[str]) -> Getter:
    """Build the getter of all that `_may_have_value` asks about one part: its fields among the `wanted`."""
    select = frozenset(wanted).intersection
    return lambda tree: select(part) if isinstance(part := tree[name], dict) else None


def _may_have_value(tree: Tree, path: Path) -> bool:
    """Return whether a tree has the first two names of a path. Lists are not searched."""
    if path[0].name not in tree:
        return False
    part = tree[path[0].name]
    return len(path) == 1 or not isinstance(part, dict) or path[1].name in part


def _hold(conditions: tuple[FieldCondition, ...], canonical: Tree) -> bool:
    return all(condition.holds(canonical) for condition in conditions)


def _compile_constant(rule: ConstantRule) -> _Write:
    value, set_value = rule.value, compile_setter(parse_path(rule.at))
    return lambda _, native, __: set_value(native, value if isinstance(value, str) else dict(value))


def _compile_field(rule: FieldRule) -> _Write:
    get, encode, set_text = _compile_source(rule), _compile_encoder(rule), compile_setter(rule.at_paths[0])
    set_currency = compile_setter(parse_path(rule.currency)) if rule.currency else None
    is_continued = rule.continued
    selectors = [
        (compile_setter(parse_path(at)), values[0])
        for at, values in rule.when.items()
        if values[0] not in (ABSENT, PRESENT)
    ]

    def write(canonical: Tree, native: Tree, more: Continued) -> None:
        if (value := get(canonical)) is None or (text := encode(value)) is None:
            return
        if is_continued:
            text, *pieces = pieces_of(text, rule.characters_max)
            more += [(rule.at_paths[0], pieces)] if pieces else []
        set_text(native, text)
        if set_currency is not None:
            set_currency(native, str(_currency_of(value)))
        for set_selector, code in selectors:
            set_selector(native, code)

    return write


def _currency_of(value: Tree) -> Any:
    """Return an amount's currency; for a message with calculated figures, its first fund's."""
    return value["currency"] if "currency" in value else value["funds"][0]["net"]["currency"]


def native_text(rule: FieldRule, value: Any) -> str | None:
    """Convert a canonical value to the text that `rule` writes; None if the format has no equivalent."""
    return _compile_encoder(rule)(value)


def _compile_encoder(rule: FieldRule) -> Callable[[Any], str | None]:
    options = RuleOptions(characters_max=0 if rule.continued else rule.characters_max)
    convert, codes, default = rule.converter.encode, rule.native_codes, rule.default
    cut_at = options.characters_max if rule.convert in FREE_TEXT else 0

    def encode(value: Any) -> str | None:
        if cut_at and isinstance(value, str):
            value = shortened_text(value, cut_at, "...")
        text = convert(value, options)
        return codes.get(text or "", default) if codes else text

    return encode


def _compile_source(rule: FieldRule) -> Getter:
    """Build the getter of a rule's canonical value: the first that is not empty, or all if it gathers."""
    if rule.to[0] == HERE:
        return get_whole_tree
    if rule.converter.gathers:
        gatherers = [compile_all_getter(path) for path in rule.to_paths]
        return lambda canonical: [value for get_all in gatherers for value in get_all(canonical)] or None
    getters = rule.to_getters

    def get_first(canonical: Tree) -> Any:
        empty = None
        for get in getters:
            if (value := get(canonical)) is not None:
                if value != "":
                    return value
                empty = value
        return empty

    return getters[0] if len(getters) == 1 else get_first


def _compile_group(group: GroupRule) -> _Write:
    get_elements = compile_all_getter(group.to_path)

    def write(canonical: Tree, native: Tree, _: Continued) -> None:
        for element in get_elements(canonical):
            entry: Tree = {}
            more = _write_rules(group, element, entry)
            if group.at == HERE:
                native.update(entry)
            else:
                further = [each for path, pieces in more for each in _continued(entry, path, pieces)]
                _list_at(native, group.at_path).extend((entry, *further))

    return write


def _list_at(native: Tree, path: Path) -> list[Tree]:
    for step in path[:-1]:
        native = native.setdefault(step.name, {})
    found: list[Tree] = native.setdefault(path[-1].name, [])
    return found
