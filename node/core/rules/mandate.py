"""The bounds of a mandate, under which a firm's staff sign rules, and how much of one a rule change needs.

Nodes decide by `measure_changes` which rules are in force, also when they replay the ledger. Its results must
therefore never change: a wider mandate needs a new field in the bounds.

A tolerance bound covers only `MNMX` limits under `by_currency`, with either firm as `holds`. It covers no
price, quantity or percentage, no change to or from `NUFM` or `CPOP`, and no new `holds` for an amount that is
not compared or has other limits. `future_tariffs` covers any change of the commission but its removal, unless
that changes the currency of tolerances or fees that state none.

New rules are measured against every version that they replace on any trade date. So a tolerance that is
backdated across a change of tariff needs the identity key, because it would backdate that tariff.

Rules are encrypted, so a signature states in public how much of the mandate it uses. Every node rejects a
signature whose provider does not act for the firm, or whose stated use exceeds the mandate. The nodes that
can read the rules check the stated use. If it is too small, the version keeps its number but never applies.
"""

from collections.abc import Iterable, Iterator
from decimal import Decimal
from itertools import product
from typing import Annotated, Any, Final

from pydantic import Field, ValidationError, model_validator

from adapters.errors import YakujoError
from adapters.messages import CodedText
from canonical.amounts import Currency, plain
from canonical.base import Canonical
from canonical.problems import Rule, violation
from canonical.rules import Rules
from canonical.rules.figures import Deviation
from canonical.rules.reading import RulesReader, read_rules
from canonical.rules.tolerance import Code, Holder, Tolerance

CURRENCIES_MAX: Final = 200
_AMOUNTS: Final = {
    "block": ("gross",),
    "fund": ("gross", "commission", "consumption_tax", "fees", "accrued", "net"),
    "total": ("gross", "commission", "consumption_tax", "net"),
}
_ZERO: Final = Decimal(0)


class MandateError(YakujoError):
    """Bounds are invalid, or a rule change needs the identity key."""

    def __init__(self, reason: CodedText) -> None:
        super().__init__(reason)
        self.reason = reason


class ToleranceBound(Canonical):
    """The largest difference that staff may tolerate in one amount of a trade in this currency."""

    currency: Currency
    limit: Deviation


class MandateBounds(Canonical):
    """The rule changes that a mandate allows, or that one signature makes.

    future_tariffs: any commission tariff, for trade dates after the day on which both firms have signed.
    """

    tolerances: Annotated[tuple[ToleranceBound, ...], Field(max_length=CURRENCIES_MAX)] = ()
    future_tariffs: bool = False

    @model_validator(mode="after")
    def _names_each_once(self) -> "MandateBounds":
        if len({one.currency for one in self.tolerances}) < len(self.tolerances):
            raise violation(Rule.DUPLICATE, "a currency has two bounds: give it once")
        return self

    @property
    def is_empty(self) -> bool:
        """Whether the bounds allow nothing."""
        return not self.tolerances and not self.future_tariffs

    def find_excess(self, needed: "MandateBounds") -> CodedText | None:
        """Return where a change goes beyond these bounds; None if it stays within them."""
        if needed.future_tariffs and not self.future_tariffs:
            return CodedText("mandate_no_tariffs")
        limits = {one.currency: one.limit for one in self.tolerances}
        for one in needed.tolerances:
            if (bound := limits.get(one.currency)) is None:
                return CodedText("mandate_no_currency", currency=one.currency)
            if one.limit > bound:
                return CodedText(
                    "mandate_too_wide", currency=one.currency, limit=plain(one.limit), bound=plain(bound)
                )
        return None


def parse_bounds(tolerances: Iterable[str], *, future_tariffs: bool = False) -> MandateBounds:
    """Build bounds from texts such as "USD=0.05". Raises MandateError."""
    found = dict[str, ToleranceBound]()
    for text in tolerances:
        currency, _, limit = text.partition("=")
        try:
            one = ToleranceBound.model_validate({"currency": currency.upper(), "limit": limit})
        except ValidationError as error:
            raise MandateError(CodedText("mandate_bad_bound", text=text)) from error
        if found.setdefault(one.currency, one) is not one:
            raise MandateError(CodedText("mandate_bad_bound", text=text))
    return MandateBounds(tolerances=tuple(found[key] for key in sorted(found)), future_tariffs=future_tariffs)


def describe_bounds(bounds: MandateBounds) -> CodedText:
    """Name the changes within some bounds, as the object of "may sign"."""
    if not bounds.tolerances:
        return CodedText("mandate_bounds_tariffs" if bounds.future_tariffs else "mandate_bounds_none")
    limits = ", ".join(f"{one.currency} {plain(one.limit)}" for one in bounds.tolerances)
    code = "mandate_bounds_both" if bounds.future_tariffs else "mandate_bounds_tolerances"
    return CodedText(code, limits=limits)


def measure_changes(changes: Iterable[tuple[Rules, Rules]]) -> MandateBounds:
    """Return the least mandate for pairs of old and new rules. Raises MandateError if none suffices."""
    limits, changes_tariffs = dict[str, Decimal](), False
    for old, new in changes:
        if key := next(_iter_differences(_dump_reserved(old), _dump_reserved(new), "rules"), None):
            raise MandateError(CodedText("mandate_reserved", key=key))
        _check_side_effects(old, new)
        changes_tariffs |= old.model_dump(include={"commission"}) != new.model_dump(include={"commission"})
        for level, fields in _AMOUNTS.items():
            for currency, limit in (
                one for name in fields for one in _measure_tolerance(old, new, level, name)
            ):
                limits[currency] = max(limit, limits.get(currency, _ZERO))
    tolerances = tuple(ToleranceBound(currency=key, limit=limits[key]) for key in sorted(limits))
    return MandateBounds(tolerances=tolerances, future_tariffs=changes_tariffs)


def _dump_reserved(rules: Rules) -> dict[str, Any]:
    """Return the rules that only the identity key can change. A rule that a release adds is among them."""
    amounts = {level: set(fields) for level, fields in _AMOUNTS.items()}
    return rules.model_dump(exclude={"commission": True, "compare": amounts})


def _iter_differences(old: object, new: object, key: str) -> Iterator[str]:
    if isinstance(old, dict) and isinstance(new, dict):
        for name in old | new:
            yield from _iter_differences(old.get(name), new.get(name), f"{key}.{name}")
    elif old != new:
        yield key


def _check_side_effects(old: Rules, new: Rules) -> None:
    """Raise MandateError if a tariff or a tolerance changes more than itself."""
    # Without a tariff nothing is calculated, so no commission could be checked against it.
    if old.commission is not None and new.commission is None:
        raise MandateError(CodedText("mandate_reserved", key="rules.commission"))
    # Amounts without a currency take that of the tariffs: a tolerance of 100 yen must not become 100 dollars.
    if _list_implied_currencies(old) != _list_implied_currencies(
        old.model_copy(update={"commission": new.commission})
    ):
        raise MandateError(CodedText("mandate_implied_currency"))
    # A fund's amounts all come from one side. Where one of them is not compared, that choice has no bound.
    is_unbounded = any(not _get(new, "fund", name).compares for name in _AMOUNTS["fund"])
    if is_unbounded and _list_holders(old) != _list_holders(new):
        raise MandateError(CodedText("mandate_holder", key="rules.compare.fund"))


def _list_implied_currencies(rules: Rules) -> list[str | None]:
    tolerances = (one for level in _AMOUNTS for one in getattr(rules.compare, level).tolerances.values())
    amounts = [list(one.limits.values()) for one in tolerances if any(one.limits.values())]
    return [
        currency
        for reader in (RulesReader(rules, is_in_tokyo=True), RulesReader(rules, is_in_tokyo=False))
        for currency in (*map(reader.find_currency, amounts), *map(reader.find_charge_currency, rules.fees))
    ]


def _list_holders(rules: Rules) -> set[Holder]:
    return {one.holds for name in _AMOUNTS["fund"] if (one := _get(rules, "fund", name)).allows_deviation}


def _measure_tolerance(old: Rules, new: Rules, level: str, field: str) -> Iterator[tuple[str, Decimal]]:
    """Yield the bound that each changed limit of one amount needs, with its currency. Raises MandateError."""
    before, after, key = _get(old, level, field), _get(new, level, field), f"rules.compare.{level}.{field}"
    if before.model_dump() == after.model_dump():
        return
    # A percentage has no absolute bound, and a limit outside `by_currency` may apply in any currency.
    if not {before.code, after.code} <= {Code.EXCT, Code.MNMX} or _get_limits(before) != _get_limits(after):
        raise MandateError(CodedText("mandate_not_absolute", key=key))
    # The calculated amount may be far from both firms'. Another holder moves money within the general limits.
    has_new_holder = before.holds is not after.holds
    if after.holds is Holder.CALCULATION or (has_new_holder and any(_get_limits(after))):
        raise MandateError(CodedText("mandate_holder", key=key))
    currencies = {one.currency for each in (before, after) for one in each.by_currency or ()}
    for currency, is_in_tokyo in product(currencies, (True, False)):
        read = (_get(read_rules(one, currency, is_in_tokyo=is_in_tokyo), level, field) for one in (old, new))
        for was, limit in zip(*map(_get_limits, read), strict=True):
            if limit > was or has_new_holder:
                yield currency, limit  # the whole limit and not the step, so that steps cannot add up
            elif limit < was:
                yield currency, _ZERO  # a narrower limit lets nothing new through


def _get(rules: Rules, level: str, field: str) -> Tolerance:
    found: Tolerance = getattr(rules.compare, level).tolerances[field]
    return found


def _get_limits(tolerance: Tolerance) -> tuple[Decimal, Decimal]:
    return tolerance.below or _ZERO, tolerance.above or _ZERO
