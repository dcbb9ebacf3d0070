"""Reports violations of the canonical model at the client's own fields, for rejections."""

from collections.abc import Iterator
from datetime import date
from typing import Any

from pydantic import ValidationError
from pydantic_core import PydanticCustomError

from adapters.bounded_problem import build_problem
from adapters.mapping.base.paths import PRESENT, Tree
from adapters.mapping.reader.read import MessageReading, ValueOrigin
from adapters.mapping.rules.rules import HERE, FieldRule, MappingFile, RuleLevel
from adapters.mapping.standards.order_formats import WORD
from adapters.messages import CodedText
from adapters.validation_messages import describe_validation_error
from canonical.amounts import plain
from canonical.base import Canonical
from canonical.message import CLASSES, Kind
from canonical.problems import Problem, Rule, shortened
from canonical.trade import Allocation, BlockFigures, FundFigures, Side, assert_adds_up, assert_distinct

CanonicalViolation = tuple[str, Rule, str]
"""A canonical path, the rule violated there, and the message for the client."""

# The rule for each failed model constraint; any other counts as a malformed value.
_RULES = {
    "missing": Rule.REQUIRED,
    "too_short": Rule.REQUIRED,
    "string_too_short": Rule.REQUIRED,
    "too_long": Rule.TOO_LARGE,
    "string_too_long": Rule.TOO_LARGE,
    "string_unicode": Rule.UNDECODABLE,
    "enum": Rule.UNKNOWN_CODE,
    "greater_than": Rule.OUT_OF_RANGE,
    "greater_than_equal": Rule.OUT_OF_RANGE,
    "less_than_equal": Rule.OUT_OF_RANGE,
    "decimal_max_digits": Rule.OUT_OF_RANGE,
    "decimal_whole_digits": Rule.OUT_OF_RANGE,
    "decimal_max_places": Rule.DECIMALS,
    "unexpected_keyword_argument": Rule.UNKNOWN_FIELD,
    "union_tag_not_found": Rule.REQUIRED,
    "union_tag_invalid": Rule.UNKNOWN_CODE,
}

# A rule that spans several fields is reported at the one most likely to be wrong.
_BLAMED = {Rule.DATE_ORDER: "settlement_date", Rule.UNSUPPORTED: "net"}


def validate_document(kind: Kind, document: Tree) -> Iterator[CanonicalViolation]:
    """Yield every violation of the canonical model of `kind` in a mapped document."""
    try:
        CLASSES[kind].model_validate(document)
    except ValidationError as error:
        # Message-level errors are left to `_between`: the model stops at the first.
        found = [
            convert_pydantic_error(fault)
            for fault in error.errors(include_url=False, include_input=False)
            if fault["loc"]
        ]
        for place, rule, text in found:
            # A list whose entries are all wrong is also reported as too short.
            if not any(other.startswith(f"{place}/") for other, _, _ in found):
                yield _odd_one(document, place) if rule is Rule.UNSUPPORTED else place, rule, text
        yield from _between(kind, document)


def _odd_one(document: Tree, place: str) -> str:
    """Return the path of the fund amount whose currency differs from that of the price."""
    name, _, rest = place.partition("/")
    number = rest.partition("/")[0]
    if name != "funds" or not number.isdecimal():
        return place
    fund = document[name][int(number)]
    amounts = {key: fund.get(key) for key in ("net", "gross", "commission", "consumption_tax", "accrued")}
    amounts |= {f"fees/{at}/charge": fee.get("charge") for at, fee in enumerate(fund.get("fees", ()))}
    own = fund["price"]["currency"]
    odd = [key for key, amount in amounts.items() if amount and amount["currency"] != own]
    return f"{name}/{number}/{odd[0]}" if odd else place


def convert_pydantic_error(fault: Any) -> CanonicalViolation:
    """Convert one pydantic error to a tuple of canonical path, violated rule and message."""
    rule = _rule(fault["type"])
    parts = [str(part) for part in fault["loc"]]
    return "/".join([*parts, *_within(rule, parts)]), rule, describe_validation_error(fault)


def _rule(kind: str) -> Rule:
    try:
        return Rule(kind)
    except ValueError:
        return _RULES.get(kind, Rule.MALFORMED)


def _within(rule: Rule, parts: list[str]) -> list[str]:
    return [_BLAMED[rule]] if rule in _BLAMED and (parts[-1] == "terms" or parts[-1].isdecimal()) else []


def _between(kind: Kind, document: Tree) -> Iterator[CanonicalViolation]:
    """Yield cross-field errors among valid parts: dates, sums, duplicate accounts, net amounts."""
    fields = CLASSES[kind].model_fields
    if "terms" in fields:
        yield from _dates(document.get("terms", {}))
    name = next((name for name in ("allocations", "funds") if name in fields), None)
    if name is None:
        return
    figures: type[Allocation] | type[FundFigures] = Allocation if name == "allocations" else FundFigures
    block = _parse_if_valid(BlockFigures, document.get("block"))
    parts = [_parse_if_valid(figures, part) for part in document.get(name, ())]
    sound: Any = tuple(part for part in parts if part is not None)
    if block is not None and len(sound) == len(parts) > 0:
        yield from _failed("block/quantity", assert_adds_up, block, sound)
    yield from _twice(name, parts)
    side = _valid_side(document)
    for number, part in enumerate(parts):
        if isinstance(part, FundFigures) and side is not None:
            yield from _net(f"{name}/{number}/net", part, side)


def _dates(terms: Tree) -> Iterator[CanonicalViolation]:
    traded, settles = terms.get("trade_date"), terms.get("settlement_date")
    if isinstance(traded, date) and isinstance(settles, date) and settles < traded:
        text = "settlement date is before trade date: correct one of the two"
        yield "terms/settlement_date", Rule.DATE_ORDER, text


def _parse_if_valid(model: type[Canonical], value: Any) -> Any:
    try:
        return model.model_validate(value)
    except ValidationError:
        return None


def _valid_side(document: Tree) -> Side | None:
    side = document.get("terms", {}).get("side")
    return Side(side) if side in list(Side) else None


def _failed(place: str, check: Any, *values: Any) -> Iterator[CanonicalViolation]:
    try:
        check(*values)
    except PydanticCustomError as error:
        yield place, Rule(error.type), error.message()


def _twice(name: str, parts: list[Any]) -> Iterator[CanonicalViolation]:
    """Yield a violation for each part that repeats an earlier part's account."""
    seen: dict[str, list[Any]] = {}
    for number, part in enumerate(parts):
        if part is not None:
            alike = seen.setdefault(part.account.code, [])
            faults = list(_failed(f"{name}/{number}/account/code", assert_distinct, (*alike, part)))
            yield from faults
            if not faults:
                alike.append(part)


def _net(place: str, fund: FundFigures, side: Side) -> Iterator[CanonicalViolation]:
    expected = fund.net_of(side)
    if expected is not None and expected != fund.net.amount:
        text = f"its gross, commission, taxes and fees give {plain(expected)}: correct the one that is wrong"
        yield place, Rule.SUM, text


def build_native_problem(
    mapping: MappingFile, reading: MessageReading, place: str, rule: Rule, text: str
) -> Problem:
    """Build the Problem for an error at a canonical path, naming the sender's own field and value."""
    origin = _origin(reading.places or {}, place.split("/"))
    if origin is None:
        native, advice = _would_stand(mapping, place)
        origin = ValueOrigin(native or mapping.message, "", reading.line)
        text = advice if advice and rule is Rule.REQUIRED and not isinstance(text, CodedText) else text
    return build_problem(
        field=origin.field,
        value="" if rule is Rule.REQUIRED else shortened(origin.text),
        rule=rule,
        text=text,
        path=place.replace("/", "."),
        line=origin.line,
    )


def _origin(places: dict[str, ValueOrigin], parts: list[str]) -> ValueOrigin | None:
    """Find the native origin of a canonical path: its own, a parent's, or its first child's.

    Context values such as "@sender" are skipped, since the sender did not write them.
    """
    if f"@{parts[-1]}" == WORD and (origin := places.get("/".join((*parts[:-1], WORD)))):
        return origin
    for length in range(len(parts), 0, -1):
        origin = places.get("/".join(parts[:length]))
        if origin is not None and not origin.field.startswith("@"):
            return origin
    prefix = "/".join(parts) + "/"
    inside = (origin for path, origin in places.items() if path.startswith(prefix))
    return next((origin for origin in inside if not origin.field.startswith("@")), None)


def _would_stand(rules: RuleLevel, place: str) -> tuple[str, str]:
    """Return the native path and advice of the first rule that would fill `place`, or empty strings."""
    names = [name for name in place.split("/") if not name.isdecimal()]
    for rule in rules.field:
        if rule.reads and not rule.at[0].startswith("@") and _leads_to(rule, names):
            return rule.at[0].removesuffix("/#"), rule.advice
    for group in rules.group:
        to = [step.name for step in group.to_path]
        if group.reads and names[: len(to)] == to:
            if len(names) == len(to) and group.at == HERE:  # this field makes the message an entry
                return next((place for place, values in group.when.items() if PRESENT in values), ""), ""
            inside = _would_stand(group, "/".join(names[len(to) :])) if len(names) > len(to) else ("", "")
            return "/".join(part for part in (group.at, inside[0]) if part and part != "@"), inside[1]
    return "", ""


def _leads_to(rule: FieldRule, names: list[str]) -> bool:
    steps = [step.name for step in rule.to_paths[0]]
    return steps[: len(names)] == names or names[: len(steps)] == steps
