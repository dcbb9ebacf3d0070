"""`yakujo map try`: show how a mapping reads a file, field by field, with the sender's field names."""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import date
from decimal import Decimal
from functools import partial
from types import MappingProxyType
from typing import Annotated, Any

from pydantic import BeforeValidator

from adapters.format import NativeMessage
from adapters.mapping.base.paths import Tree, get_first, parse_path
from adapters.mapping.converters.free_text import replace_undecoded
from adapters.mapping.guards.unread_content import UnreadContentGuard
from adapters.mapping.mapping import (
    BROKER,
    COUNTERPARTY,
    INVESTOR,
    LEFT,
    RAW,
    SENDER,
    ZONE,
    Completer,
    MappingResult,
    ReadContext,
    locate_problems,
    read_native,
)
from adapters.mapping.reader.multipart import read_parts
from adapters.mapping.reader.read import ValueOrigin
from adapters.mapping.reader.spelling_variants import clear_null_markers, normalize_spelling
from adapters.mapping.reader.unused_fields import find_unused_fields
from adapters.mapping.rules.parts_rule import PartsRule
from adapters.mapping.rules.tax_default import TAX, DefaultText
from canonical.amounts import plain
from canonical.message import CLASSES, Kind, Role
from canonical.problems import Problem, Rule
from node.consortium.network.network_file import Network
from node.consortium.network.placeholder import build_placeholder_network
from node.consortium.network_state.state import NetworkState
from node.consortium.securities.venues import YEN
from node.core.base.output_model import OutputModel
from node.onboarding.mapping_tools.message_types import split_log
from node.onboarding.mapping_tools.selection import LoadedMapping, NoMappingError
from node.pipeline.clients.native_fields import text_at
from node.pipeline.inbound.multipart import locate_numbered_part
from node.pipeline.tables.columns.stated_master_data import NO_COUNTRY
from node.pipeline.terms.code_lookup import MasterDataIndex
from node.pipeline.terms.counterparty_codes import OwnCodes, get_addressee, with_own_codes
from node.pipeline.terms.market_dates import find_market_date, find_timestamps
from node.pipeline.terms.party_fields import has_shipped_party_rules, restate_decoded
from node.pipeline.terms.scale import is_scale_problem
from node.pipeline.terms.self_check import check_consistency
from node.pipeline.terms.stated_codes import SecurityReading
from node.pipeline.terms.tax_lots import sum_tax_lots
from node.pipeline.terms.trade_reader import read_trade
from node.pipeline.terms.trade_rules import is_japanese_trade

_CLIENT, _OTHER = "5493001KJTIIGC8Y1R12", "529900T8BM49AURSDO55"  # placeholder LEIs

_FIGURE = re.compile(
    r"(block|allocations/\d+|funds/\d+)/(price|gross|commission|consumption_tax|net|fees/.*)"
)

Reader = Callable[[LoadedMapping, Sequence[NativeMessage]], MappingResult]
_Decoded = Annotated[str, BeforeValidator(replace_undecoded)]  # JSON cannot hold undecoded bytes


class MappingTrialField(OutputModel):
    """One field in the output of `map try`: the native value beside its canonical result.

    line: None in formats without lines. native, text: the sender's field and text. canonical, value: the
    result, if any. problem, rule: why it would be rejected. unused: no rule of the mapping reads it.
    assumed: the part of the value that the message does not state.
    """

    line: int | None
    native: str
    text: _Decoded
    canonical: str
    value: _Decoded
    problem: _Decoded
    rule: Rule | None = None
    unused: bool = False
    assumed: str = ""


class MappingTrialMessage(OutputModel):
    """One native message in the output of `map try`. kinds: its canonical kinds. silent: validly has none."""

    line: int | None
    message: str
    mapping: str
    kinds: tuple[Kind, ...]
    reference: str
    rejected: bool
    silent: bool
    fields: tuple[MappingTrialField, ...]


class MappingTrial(OutputModel):
    """The result of `map try` for one file. rejected: the number of rejected messages."""

    mappings: tuple[str, ...]
    messages: tuple[MappingTrialMessage, ...]
    rejected: int


def try_mappings(
    raw: bytes,
    mappings: Mapping[str, LoadedMapping],
    network: NetworkState | Network | None = None,
    *,
    is_log: bool = False,
    read: Reader | None = None,
    counterparties: Mapping[str, str] = MappingProxyType({}),
) -> MappingTrial:
    """Run a file's bytes through `mappings`, keyed by native type, and report on every field.

    network: supplies the calendars for dates that the file omits; None for weekdays.
    is_log: the FIX messages in `raw` were sent one by one. read: adds stand-ins for a node's master data to
    `read_checked`. counterparties: the client's own codes, for a trial without stand-ins.
    """
    directory = MasterDataIndex(network or build_placeholder_network(_OTHER, _CLIENT))
    read = read or partial(_read_for_client, directory, counterparties)
    one, *_ = mappings.values()
    messages = []
    guard = UnreadContentGuard(one.codec, {native: each.mapping for native, each in mappings.items()})
    shipped = [each for each in mappings.values() if has_shipped_party_rules(each.mapping)]
    decoded = [
        restate_decoded(each, one.reading, has_shipped_rules=any(own.reads(each.message) for own in shipped))
        for piece in (split_log(raw) if is_log else [raw])
        for each in guard.decode(piece)
    ]
    for parts in group_parts(decoded, mappings):
        head = parts[0]
        own = mappings.get(one.settings.resolve_message_type(head.message, mappings))
        if own is None and head.message in one.reading.informs:
            recorded = {"rejected": False, "silent": True, "fields": ()}
            messages.append(_unread(head, mappings).model_copy(update=recorded))
        elif own is None or (head.problems and not head.fields):
            messages.append(_unread(head, mappings))
        else:
            messages.append(_tried(own, sum_tax_lots(own.mapping, parts), directory, read))
    names = tuple(dict.fromkeys(each.name for each in mappings.values()))
    rejected = sum(message.rejected for message in messages)
    return MappingTrial(mappings=names, messages=tuple(messages), rejected=rejected)


def read_checked(
    directory: MasterDataIndex,
    chosen: LoadedMapping,
    parts: Sequence[NativeMessage],
    given: ReadContext,
    extend: Callable[[Completer], Completer],
) -> MappingResult:
    """Read and check one message as a node does, for every form of `map try`. extend: wraps the completer."""

    def apply(context: ReadContext, complete: Completer) -> MappingResult:
        return apply_mapping(chosen, parts, context, extend(complete))

    mapped = read_trade(directory, chosen.mapping, parts, given, apply)
    locate = partial(locate_problems, chosen.mapping, parts, given)
    return check_consistency(chosen.mapping, parts, mapped, locate)


def _read_for_client(
    directory: MasterDataIndex,
    codes: Mapping[str, str],
    chosen: LoadedMapping,
    parts: Sequence[NativeMessage],
) -> MappingResult:
    given = build_trial_context(chosen)
    role = Role.BROKER if given[BROKER] == _CLIENT else Role.INVESTOR
    # The context has a placeholder for the counterparty, so each of the client's codes stands for that.
    own = OwnCodes(_CLIENT, dict.fromkeys(codes, given[INVESTOR if role is Role.BROKER else BROKER]))
    extend = partial(with_own_codes, role=role, codes=own, addressee=get_addressee(parts[0].fields))
    return read_checked(directory, chosen, parts, given, extend)


def apply_mapping(
    chosen: LoadedMapping,
    parts: Sequence[NativeMessage],
    given: ReadContext | None = None,
    complete: Completer = LEFT,
) -> MappingResult:
    """Map the parts of one native message. Raises NoMappingError if the mapping only writes.

    complete: adds derived values, as a node does.
    """
    if not chosen.mapping.says:
        text = "this mapping has no [[says]], so it only writes: name the mapping that reads this file"
        if chosen.mapping.custodian:
            text = "this mapping reads a custodian's answers, which only the instructing node can process"
        raise NoMappingError(f"{chosen.name}: {text}")
    return read_native(chosen.mapping, parts, given or build_trial_context(chosen), complete)


def build_trial_context(chosen: LoadedMapping) -> dict[str, str]:
    """Build the context values that a mapping needs, with two placeholder institutions."""
    mapping = chosen.mapping
    speaks = any(rule.to[0] == "broker/lei" and SENDER in rule.at for rule in mapping.field)
    own, other = (BROKER, INVESTOR) if speaks else (INVESTOR, BROKER)
    given = {SENDER: _CLIENT, own: _CLIENT, other: _OTHER, RAW: "c" * 64, ZONE: "Asia/Tokyo"}
    return {**given, COUNTERPARTY: _OTHER} if mapping.looks_up or mapping.looks_up_own else given


def group_fragments(
    chosen: LoadedMapping, messages: Sequence[NativeMessage]
) -> Iterator[list[NativeMessage]]:
    """Group native messages so that the fragments of one logical message are together."""
    return group_parts(messages, {chosen.mapping.message: chosen})


def group_parts(
    messages: Sequence[NativeMessage], mappings: Mapping[str, LoadedMapping]
) -> Iterator[list[NativeMessage]]:
    """Group the parts of each message, the head first. mappings: by native type."""
    groups: dict[object, dict[int, NativeMessage]] = {}
    for count, message in enumerate(messages):
        own = mappings.get(message.message)
        key, number = _place(own.mapping.parts if own else None, message) or (count, 0)
        groups.setdefault(key, {})[number if number is not None else count] = message
    for group in groups.values():
        yield [group[number] for number in sorted(group)]


def _place(rule: PartsRule | None, message: NativeMessage) -> tuple[object, int | None] | None:
    """Return a fragment's group key, and its number if fragments are numbered."""
    if rule is None or not all(condition.holds(message.fields) for condition in rule.conditions):
        return None
    if rule.last:
        is_part = get_first(message.fields, parse_path(rule.last)) is not None
        return (text_at(message, rule.key), None) if is_part else None
    place = locate_numbered_part("", message.message, rule, message)
    return (place.group, place.number) if place is not None else None


def _unread(message: NativeMessage, mappings: Mapping[str, LoadedMapping]) -> MappingTrialMessage:
    """Build the result for a message that has no mapping or could not be decoded."""
    problems = list(message.problems)
    if not problems:
        text = (
            f"no mapping reads this message; there are some for {', '.join(mappings)}."
            " Such messages will be rejected in live use, even if you remove them from the sample."
            " The firm must stop sending them, or its client needs a mapping for them under [reads],"
            " or their type under `informs`"
        )
        problems = [Problem(field="message", value=message.message[:64], rule=Rule.UNSUPPORTED, text=text)]
    return MappingTrialMessage(
        line=message.line,
        message=message.message,
        mapping="",
        kinds=(),
        reference="",
        rejected=True,
        silent=False,
        fields=tuple(build_problem_field(problem) for problem in problems),
    )


def _tried(
    chosen: LoadedMapping, parts: Sequence[NativeMessage], directory: MasterDataIndex, read: Reader
) -> MappingTrialMessage:
    mapped = read(chosen, parts)
    goes_on = _goes_on(chosen.mapping.parts, parts)
    if goes_on:  # the rest of the sum comes with the other parts
        mapped = replace(
            mapped,
            problems=tuple(p for p in mapped.problems if p.rule is not Rule.SUM or is_scale_problem(p)),
        )
    return MappingTrialMessage(
        line=parts[0].line,
        message=parts[0].message,
        mapping=chosen.name,
        kinds=tuple(dict.fromkeys(mapped.kinds)),
        reference=mapped.reference,
        rejected=bool(mapped.problems),
        silent=not mapped.problems and not mapped.messages and not goes_on,
        fields=tuple(_mark_defaults(_fields(chosen, parts, mapped), chosen, parts, mapped, directory)),
    )


def _mark_defaults(
    fields: Iterator[MappingTrialField],
    chosen: LoadedMapping,
    parts: Sequence[NativeMessage],
    mapped: MappingResult,
    directory: MasterDataIndex,
) -> Iterator[MappingTrialField]:
    """Mark a default currency and time zone, or leave them out where they do not apply."""
    mapping, terms = chosen.mapping, mapped.document.get("terms", {})
    is_stated = SecurityReading(mapping, parts, directory.securities, is_debt=False).stated_currency
    default = "" if is_stated else mapping.currency.default
    is_identified = not {"isin", "japan_code"}.isdisjoint(terms.get("instrument", ()))
    is_japanese = is_identified and is_japanese_trade(directory, terms)
    moments = {f"terms/{name}": moment for name, moment in find_timestamps(mapping, parts[0].fields)}
    for field in fields:
        changes = {}
        if default and field.value.endswith(f" {default}"):
            # A node gives yen only to a Japanese trade.
            if default == YEN and not is_japanese:
                changes = {"value": field.value.removesuffix(f" {default}")}
            else:
                changes = {"assumed": default}
        elif field.value and field.canonical in moments:
            if is_japanese:
                changes = {"assumed": directory.network.time_zone}
            else:
                moment, stated = moments[field.canonical], field.text.removesuffix(" Asia/Tokyo")
                is_placed = is_stated and field.canonical == "terms/trade_date"
                day = find_market_date(directory, mapped.document, moment) if is_placed else moment.date()
                changes = {"text": stated, "value": day.isoformat(), "assumed": "time zone"}
        yield field.model_copy(update=changes) if changes else field


def _goes_on(rule: PartsRule | None, parts: Sequence[NativeMessage]) -> bool:
    """Return whether the message has further parts that are not in the file."""
    return rule is not None and bool(rule.last) and all(text_at(part, rule.last) == "N" for part in parts)


def _fields(
    chosen: LoadedMapping, parts: Sequence[NativeMessage], mapped: MappingResult
) -> Iterator[MappingTrialField]:
    """Yield the fields in rule order, then problems tied to no field, then unused fields."""
    says = mapped.kinds or tuple(rule.kind for rule in chosen.mapping.says)
    each = {rule.each for rule in chosen.mapping.says}
    wanted = frozenset(each).union(*(CLASSES[kind].model_fields for kind in says))
    parts = [normalize_spelling(chosen.mapping, clear_null_markers(chosen.mapping, part)) for part in parts]
    traced = read_parts(chosen.mapping, parts, build_trial_context(chosen), wanted, traced=True)
    problems = list(mapped.problems)
    for place, origin in (traced.places or {}).items():
        if place.rpartition("/")[2].startswith("@") or place.partition("/")[0] not in wanted:
            continue
        if place == "block/gross" and mapped.messages and "gross" not in mapped.document.get("block", {}):
            continue  # the amount of one fill, which the node does not take for the block's
        own = _at(problems, origin)
        value = _find_sent_value(mapped, traced.document, place)
        if place.endswith(f"/{TAX}") and not own and _is_foreign_zero(value, origin):
            continue
        for problem in own:
            problems.remove(problem)
        yield MappingTrialField(
            line=origin.line,
            native=origin.field,
            text=origin.text,
            canonical=place,
            value=format_value(value),
            problem="; ".join(problem.text for problem in own),
            rule=own[0].rule if own else None,
        )
    yield from _list_derived(mapped, traced.document)
    yield from (build_problem_field(problem) for problem in problems)
    reported = {problem.field for problem in mapped.problems}
    seen = set()
    for part in parts if mapped.kinds else ():
        for problem in find_unused_fields(chosen.mapping, part):
            shared = part.fields.get(problem.field.rpartition("/")[2])  # rows repeat the message's fields
            place = re.sub(r"\[\d+\]", "", problem.field)
            if (
                problem.value
                and place not in seen
                and problem.field not in reported
                and shared != problem.value
            ):
                seen.add(place)
                yield build_problem_field(problem).model_copy(
                    update={"problem": "", "rule": None, "unused": True}
                )


def _find_sent_value(mapped: MappingResult, stated: Tree, place: str) -> Any:
    """Return a figure as the node sends it, such as the amount of a rate; anything else as it is stated."""
    value = _value_at(stated, place)
    if not mapped.messages or not _FIGURE.fullmatch(place):
        return value
    # A fee that has become a tax or a rebate has changed the numbers of the others.
    fees = place.partition("/fees/")[0] + "/fees"
    if "/fees/" in place and len(_value_at(mapped.document, fees) or ()) != len(
        _value_at(stated, fees) or ()
    ):
        return value
    return _value_at(mapped.document, place) or value


def _is_foreign_zero(tax: Any, origin: ValueOrigin) -> bool:
    """Return whether a consumption tax is a mapping's default of zero, in a trade that is not in yen."""
    is_default = isinstance(origin.text, DefaultText) or not origin.text
    return is_default and isinstance(tax, dict) and not tax.get("amount") and tax.get("currency") != YEN


def _list_derived(mapped: MappingResult, stated: Tree) -> Iterator[MappingTrialField]:
    """Yield the values that the node adds to an accepted message."""
    funds = range(len(mapped.document.get("funds", ())))
    amounts = (f"funds/{number}/{name}" for number in funds for name in ("accrued", "net"))
    for place in ("terms/instrument/isin", "terms/settlement_date", *amounts) if mapped.messages else ():
        if (value := _value_at(mapped.document, place)) and _value_at(stated, place) is None:
            text = "(placeholder)" if str(value).startswith(NO_COUNTRY) else "(derived)"
            yield MappingTrialField(
                line=None, native="", text=text, canonical=place, value=format_value(value), problem=""
            )


def _at(problems: Sequence[Problem], origin: ValueOrigin) -> list[Problem]:
    """Return the problems reported for a value's source field."""
    return [problem for problem in problems if (problem.field, problem.line) == (origin.field, origin.line)]


def build_problem_field(problem: Problem) -> MappingTrialField:
    """Build the line for a problem that stands beside no value. Its text keeps its code."""
    return MappingTrialField.model_construct(
        line=problem.line,
        native=problem.field,
        text=problem.value,
        canonical=problem.path.replace(".", "/"),
        value="",
        problem=problem.text,
        rule=problem.rule,
    )


def _value_at(tree: Any, place: str) -> Any:
    for name in place.split("/"):
        if isinstance(tree, list):
            tree = tree[int(name)] if name.isdecimal() and int(name) < len(tree) else None
        elif isinstance(tree, dict):
            tree = tree.get(name)
        else:
            return None
    return tree


def format_value(value: Any) -> str:
    """Format a canonical value on one line: "2845.5 JPY"."""
    if isinstance(value, Mapping):
        return " ".join(filter(None, map(format_value, value.values())))
    if isinstance(value, list | tuple):
        return ", ".join(map(format_value, value))
    if isinstance(value, Decimal):
        return plain(value)
    if isinstance(value, date):
        return value.isoformat()
    return "" if value is None else str(value)
