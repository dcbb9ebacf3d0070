"""Compiles mapping rules into functions for the fast path, which reads valid messages.

A step builds no problems: it raises `FastReadError` at the first error, and the slower reader then reads the
message again. Each rule thus pays only for the features that it uses.
"""

from collections.abc import Callable, Sequence
from functools import lru_cache
from typing import Any, TypeAlias

from adapters.mapping.base.currency import MARKET_CURRENCIES, MINOR_PRICE_UNITS
from adapters.mapping.base.paths import Getter, Setter, Tree, compile_getter, compile_setter, find
from adapters.mapping.converters.converter import ConversionError, RuleOptions
from adapters.mapping.rules.rules import FieldRule, RuleLevel
from canonical.currencies import MINOR_UNITS
from canonical.problems import Rule

ReadStep: TypeAlias = Callable[[Tree, Tree, RuleOptions], None]
"""A function that reads one field from a native tree into a canonical one."""
NativePredicate: TypeAlias = Callable[[Tree], bool]
"""A function that tests a condition on a native tree."""

NO_CURRENCY = "not an ISO 4217 currency: send its three letters"


class FastReadError(Exception):
    """The fast reader met an invalid message, which must be read again to collect its problems."""


def compile_steps(level: RuleLevel) -> Sequence[tuple[str, ReadStep]]:
    """Return the steps of a level's reading rules. They are compiled once, and kept on the level."""
    if not level.steps:
        level.steps[:] = [_named_step(rule) for rule in level.field if rule.reads]
    return level.steps


def _named_step(rule: FieldRule) -> tuple[str, ReadStep]:
    """Return the native name whose absence skips a rule ("" if never skipped), and the rule's step."""
    asks_more = rule.when or rule.currency or rule.nothing or rule.single or rule.adds
    names = {path[0].name for path in rule.at_paths}
    is_known = len(names) == 1 and not rule.reads_whole_entry
    name = names.pop() if is_known and rule.default is None and not rule.required else ""
    is_plain = rule.plain_at and rule.plain_to and not rule.is_check_only and not asks_more
    return name, _plain_step(rule) if is_plain else _step(rule)


def _plain_step(rule: FieldRule) -> ReadStep:
    """Build the step for a simple rule from one native to one canonical field."""
    name, decode, needed, default = rule.plain_at, rule.decode, rule.required, rule.default
    if len(rule.plain_to) == 1 and default is None and not needed:
        return _plainest_step(name, *rule.plain_to, decode)
    put_in = compile_setter(rule.to_paths[0])

    def step(native: Tree, canonical: Tree, options: RuleOptions) -> None:
        text = native.get(name)
        if text and isinstance(text, str):
            put_in(canonical, decode(text, options))
        elif text:
            raise FastReadError
        elif default is not None:
            put_in(canonical, decode(default, options))
        elif needed:
            raise FastReadError

    return step


def _plainest_step(name: str, to: str, decode: Callable[[str, RuleOptions], Any]) -> ReadStep:
    """Build the step for an optional field whose canonical name is at the same level."""

    def step(native: Tree, canonical: Tree, options: RuleOptions) -> None:
        text = native.get(name)
        if text and isinstance(text, str):
            canonical[to] = decode(text, options)
        elif text:
            raise FastReadError

    return step


def _step(rule: FieldRule) -> ReadStep:
    conditions, decode, needed, default = rule.conditions, rule.decode, rule.required, rule.default
    is_single_place = len(rule.getters) == 1 and not rule.nothing and rule.converter.takes != "all"
    get, takes = rule.getters[0] if is_single_place else rule.look_up, rule.input_types
    name = "" if rule.nothing else rule.plain_at
    get_currency, is_single, path = rule.get_currency, rule.single, rule.at_paths[0]
    put_in = None if rule.is_check_only else _added(rule) if rule.adds else compile_setter(rule.to_paths[0])

    def step(native: Tree, canonical: Tree, options: RuleOptions) -> None:
        for condition in conditions:
            if not condition.holds(native):
                return
        if is_single and len(list(find(native, path))) > 1:
            raise FastReadError
        text = native.get(name) if name else get(native)
        if not text:
            if default is None and not needed:
                return
            text = default
        if not isinstance(text, takes):  # includes a missing required value
            raise FastReadError
        if get_currency is not None:
            options = _with_own(get_currency(native), options)
        value = decode(text, options)
        if put_in is not None:
            put_in(canonical, value)

    return step


def build_direct_step(
    decode: Callable[[Any, RuleOptions], Any],
    get: Getter,
    get_currency: Getter | None,
    tests: Sequence[NativePredicate],
    put_in: Setter | None,
) -> ReadStep:
    """Build the reading step for a field known to be present. put_in: None if it is only checked."""

    def step(native: Tree, canonical: Tree, options: RuleOptions) -> None:
        for holds in tests:
            if not holds(native):
                return
        if get_currency is not None:
            options = _with_own(get_currency(native), options)
        value = decode(get(native), options)
        if put_in is not None:
            put_in(canonical, value)

    return step


def _added(rule: FieldRule) -> Setter:
    """Build a setter that appends a text to the one already stored."""
    path, between = rule.to_paths[0], rule.adds
    get, put_in = compile_getter(path), compile_setter(path)

    def add(canonical: Tree, value: Any) -> None:
        before = get(canonical)
        put_in(canonical, f"{before}{between}{value}" if before and before != value else value)

    return add


def _with_own(currency: Any, options: RuleOptions) -> RuleOptions:
    """Return the options for an amount, using its own currency if it has one."""
    if not currency or (currency == options.currency and not options.minor_unit):
        return options
    if not isinstance(currency, str):
        raise FastReadError
    return currency_options(currency, is_own=True)


def normalize_currency(text: str) -> str:
    """Return the ISO 4217 form of a code such as usd or CNH. "GBp" is left alone: it means pence."""
    code = text.upper() if text.islower() else text
    return MARKET_CURRENCIES.get(code, code)


@lru_cache(maxsize=256)
def currency_options(currency: str, *, is_own: bool = False) -> RuleOptions:
    """Return the converter options for a currency or minor unit. Raises ConversionError if it is neither."""
    if currency in MINOR_PRICE_UNITS:
        return RuleOptions(currency=MINOR_PRICE_UNITS[currency], minor_unit=currency, is_own=is_own)
    currency = normalize_currency(currency)
    if currency and currency not in MINOR_UNITS:
        raise ConversionError(Rule.UNKNOWN_CODE, NO_CURRENCY)
    return RuleOptions(currency=currency)
