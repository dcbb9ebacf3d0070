"""Merges the native messages of a multi-part submission into the document of its head."""

import re
from collections.abc import Iterable, Iterator, Sequence
from collections.abc import Set as AbstractSet
from decimal import Decimal

from adapters.bounded_problem import build_problem
from adapters.format import NativeMessage
from adapters.mapping.base.currency import CURRENCY_OF_OTHER_PARTS, MINOR_PRICE_UNITS
from adapters.mapping.base.paths import compile_getter, get_first, parse_path, put
from adapters.mapping.reader.read import (
    FIELD_CHARACTERS_MAX,
    MessageReading,
    ReadContext,
    ValueOrigin,
    read_one,
)
from adapters.mapping.reader.shared_values import share_common_terms
from adapters.mapping.rules.parts_rule import PartsRule
from adapters.mapping.rules.rules import HERE, MappingFile
from canonical.amounts import total
from canonical.currencies import MINOR_UNITS
from canonical.problems import Problem, Rule, shortened

_OF_EACH = ("block", "broker", "investor")  # in a per-fund message, "block" holds the fund's figures
_OWN_PRICE = "block/price", compile_getter(parse_path("block/price"))
_CURRENCIES = frozenset((*MINOR_UNITS, *MINOR_PRICE_UNITS))
_PART = re.compile(r"part (\d+): ")


def read_parts(
    mapping: MappingFile,
    parts: Sequence[NativeMessage],
    given: ReadContext,
    wanted: AbstractSet[str],
    *,
    traced: bool = False,
) -> MessageReading:
    """Read one native message, or several parts with the head first, into one canonical document.

    wanted: the canonical fields that matter. traced: record each value's origin, which is needed to report
    problems at the right fields.
    """
    stated = (mapping.currency.get(part.fields) for part in parts) if len(parts) > 1 else ()
    if currency := next((one for one in stated if isinstance(one, str) and one in _CURRENCIES), None):
        given = {**given, CURRENCY_OF_OTHER_PARTS: currency}
    whole, *others = (read_one(mapping, part, given, wanted, traced=traced) for part in parts)
    if not others:
        return whole
    rule = mapping.parts
    assert rule is not None, f"{mapping.message} comes in one part"
    adds_up = bool(rule.summed) and not (rule.head_lacks and is_head(rule, parts[0]))
    for number, (part, read) in enumerate(zip(parts[1:], others, strict=True), start=2):
        # Only a traced problem has the whole path, by which a fund's is told from one that does not count.
        other = read_one(mapping, part, given, wanted, traced=True) if read.problems and not traced else read
        share_common_terms(whole, other)
        _join(rule, whole, other, f"part {number}: ", adds_up=adds_up)
    if adds_up and rule.head_lacks:  # no block message: the shared key is the reference
        whole.document["reference"] = get_first(parts[0].fields, parse_path(rule.key))
    return whole


def is_head(rule: PartsRule, part: NativeMessage) -> bool:
    """Return whether a part of a multi-part message covers the whole trade rather than one fund."""
    return not rule.head_lacks or get_first(part.fields, parse_path(rule.head_lacks)) is None


def is_head_of_several(rule: PartsRule, part: NativeMessage) -> bool:
    """Return whether a message covers the whole trade and announces further parts for its funds."""
    count = get_first(part.fields, parse_path(rule.total)) if rule.total and rule.head_lacks else None
    return isinstance(count, str) and count.strip("0") != "" and is_head(rule, part)


def own_reference(mapping: MappingFile, part: NativeMessage) -> str:
    """Return the reference of one part of a multi-part message; empty if it has none."""
    return read_own_field(mapping, part, "reference")


def read_own_field(mapping: MappingFile, part: NativeMessage, name: str) -> str:
    """Return the text that one part gives for a canonical field, without reading the rest of it."""
    for rule in mapping.field:
        if rule.reads and rule.to[0] == name and all(c.holds(part.fields) for c in rule.conditions):
            found = rule.look_up(part.fields)
            return found if isinstance(found, str) else ""
    return ""


def attribute_to_part(problem: Problem) -> tuple[int, Problem]:
    """Return the number (from 1) of the part that a problem concerns, and the problem unprefixed."""
    found = _PART.match(problem.field)
    if found is None:
        return 1, problem
    return int(found[1]), problem.model_copy(update={"field": problem.field[found.end() :]})


def own_problems(
    rule: PartsRule, problems: Iterable[Problem], *, is_head: bool, knows_head: bool
) -> tuple[Problem, ...]:
    """Filter one part's problems to those that no other part of the message could resolve.

    The head omits the funds' fields, and the other parts may omit the head's. knows_head: the parts were read
    as the kind that the head states; until then, missing fields are not held against them.
    """

    def is_own(problem: Problem) -> bool:
        name = problem.path.partition(".")[0]
        if not rule.head_lacks or name in ("", HERE, *rule.same):
            return True
        if is_head:
            return name not in rule.joined
        if name in rule.joined:
            return knows_head or problem.rule is not Rule.REQUIRED
        return name in _OF_EACH and problem.rule is not Rule.REQUIRED

    return tuple(filter(is_own, problems))


def _join(
    rule: PartsRule, whole: MessageReading, other: MessageReading, shown: str, *, adds_up: bool
) -> None:
    """Merge a part's lists into the whole, and add its problems and its conflicts with the whole.

    shown: the prefix of its field names, "part 2: ". adds_up: whether the block is the sum of the parts.
    """
    shifts = {name: len(whole.document.get(name, ())) for name in rule.joined}
    whole.problems += _problems(rule, other, shifts, shown)
    for name in rule.joined:
        whole.document.setdefault(name, []).extend(other.document.get(name, ()))
        if whole.places is not None and other.places is not None:
            whole.places |= {
                _moved(path, shifts): ValueOrigin(shown + origin.field, origin.text, origin.line)
                for path, origin in other.places.items()
                if path.startswith(f"{name}/")
            }
    for path in rule.summed_paths if adds_up else ():
        put(whole.document, path, _sum(*(get_first(reading.document, path) for reading in (whole, other))))
    is_refused = any(is_relevant(problem, whole.wanted) for problem in whole.problems)
    for name, get in (*rule.same_getters, *((_OWN_PRICE,) if adds_up else ())):
        if get(whole.document) != get(other.document):
            whole.problems += _differing(whole, other, name, shown, is_refused=is_refused)


def _sum(one: object, other: object) -> object:
    """Add two numbers or amounts; return None if one is missing or the currencies differ."""
    if isinstance(one, Decimal) and isinstance(other, Decimal):
        return total((one, other))
    if isinstance(one, dict) and isinstance(other, dict) and one.get("currency") == other.get("currency"):
        return {**one, "amount": _sum(one.get("amount"), other.get("amount"))}
    return None


def _problems(
    rule: PartsRule, other: MessageReading, shifts: dict[str, int], shown: str
) -> Iterator[Problem]:
    """Yield a part's problems, except those in fields taken only from the first part."""
    for problem in other.problems:
        head = problem.path.partition(".")[0]
        if head in ("", HERE, *rule.joined, *rule.same):
            path = _moved(problem.path.replace(".", "/"), shifts).replace("/", ".")
            field = (shown + problem.field)[:FIELD_CHARACTERS_MAX]
            yield problem.model_copy(update={"field": field, "path": path})


def _moved(path: str, shifts: dict[str, int]) -> str:
    """Shift the list index in a part's canonical path to its index in the joined message."""
    head, _, rest = path.partition("/")
    index, _, tail = rest.partition("/")
    return f"{head}/{int(index) + shifts[head]}/{tail}" if head in shifts and index.isdecimal() else path


def is_relevant(problem: Problem, wanted: AbstractSet[str]) -> bool:
    """Return whether a problem concerns a wanted field; a cancellation, for example, needs few."""
    head = problem.path.partition(".")[0].partition("[")[0]
    return head in ("", HERE) or head in wanted


def _differing(
    whole: MessageReading, other: MessageReading, name: str, shown: str, *, is_refused: bool
) -> Iterator[Problem]:
    """Yield a problem for each value under `name` that differs from the first part's; one if untraced.

    is_refused: skip missing values, which may follow from problems already reported, such as a bad side.
    """
    if whole.places is None or other.places is None:
        yield build_problem(
            field=name,
            rule=Rule.STRUCTURE,
            text="differs from the first part: all parts must have the same value",
        )
        return
    for path in sorted({*whole.places, *other.places}):
        head, part = whole.places.get(path), other.places.get(path)
        if is_refused and (head is None or part is None):
            continue
        if not f"{path}/".startswith(f"{name}/"):
            continue
        first, own = (one.text if one else "" for one in (head, part))
        if first == own:  # the same digits may be in another currency or unit
            first, own = (_format_price(one, path) for one in (whole, other))
        if first != own:
            place = part or head
            assert place is not None
            first_value = shortened(first) if head else "nothing"
            yield build_problem(
                field=shown + place.field,
                value=shortened(own),
                rule=Rule.STRUCTURE,
                text=f"the first part has {first_value}: all parts of a trade must have the same value",
                path=path.replace("/", "."),
                line=place.line,
            )


def _format_price(reading: MessageReading, path: str) -> str:
    """Format the price at a canonical path with its currency; empty if it is no price."""
    price = get_first(reading.document, parse_path(path)) if path == _OWN_PRICE[0] else None
    return f"{price.get('value')} {price.get('currency')}" if isinstance(price, dict) else ""
