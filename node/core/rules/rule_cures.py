"""The cures that are part of a relationship's rules: tolerances for rounding, and automatic steps."""

import json
from collections.abc import Iterable, Iterator, Mapping, Sequence
from decimal import Decimal
from typing import Any, Final, NamedTuple

from pydantic import ValidationError

from adapters.messages import CodedText
from canonical.amounts import plain
from canonical.contracts.facade import Feature, has_feature
from canonical.rules import Rules
from canonical.rules.reading import read_rules
from canonical.rules.tolerance import Code, Holder, Tolerance

ROUNDED_FIELDS: Final = ("gross", "commission", "consumption_tax", "fees", "accrued", "net")
"""The amounts that may have a tolerance."""
AGREEING_RULES: Final = ("confirm_by_acceptance", "confirm_by_calculation", "auto_affirm")
TARIFF_RULES: Final = ("confirm_by_calculation", "auto_affirm")  # these need a signed tariff
_AMOUNT_PLACES: Final = (("block", "gross"), *(("fund", field) for field in ROUNDED_FIELDS))
_PLACES: Final = (("block", "price"), ("fund", "price"), *_AMOUNT_PLACES)


class RoundingTolerance(NamedTuple):
    """The difference that an amount or price may have in one currency. level: "block" or "fund"."""

    currency: str
    level: str
    field: str
    limit: Decimal


class RuleCure(NamedTuple):
    """An addition to the rules. agreeing: of AGREEING_RULES. holds: whose amounts settle within tolerance."""

    tolerances: tuple[RoundingTolerance, ...] = ()
    agreeing: tuple[str, ...] = ()
    holds: Holder = Holder.BROKER


def apply_cure(rules: Rules, cure: RuleCure, *, is_in_tokyo: bool = True) -> Rules | None:
    """Add a cure to some rules; None if it conflicts with them. Rules that have it come back equal.

    is_in_tokyo: as in `read_rules`; True is the narrower reading.
    """
    tree = _dump(rules)
    # A fund's amounts add up to its net amount, so they all come from the side that the rules name already.
    holds = _find_holder(rules) or cure.holds
    for one in merge_tolerances(cure.tolerances):
        if not takes_limits(rules, one):
            return None  # the firms have chosen another way to compare it
        read = read_rules(rules, one.currency, is_in_tokyo=is_in_tokyo)
        now = _get_tolerance(read, one.level, one.field).limits
        limits = {name: max(one.limit, now.get(name, one.limit)) for name in ("below", "above")}
        if limits == now:
            continue
        level, texts = tree["compare"][one.level], {name: plain(limit) for name, limit in limits.items()}
        if level[one.field]["code"] == Code.EXCT:  # in all other currencies it stays exact
            level[one.field] = {"code": Code.MNMX, "below": "0", "above": "0", "holds": holds}
        listed = [*_list_others(level[one.field], one.currency), {"currency": one.currency, **texts}]
        level[one.field]["by_currency"] = listed
    if "confirm_by_calculation" in cure.agreeing:  # only one rule can confirm for the broker
        tree["agreeing"]["confirm_by_acceptance"] = False
    tree["agreeing"] |= dict.fromkeys(cure.agreeing, True)
    try:
        return Rules.model_validate_json(json.dumps(tree))
    except ValidationError:
        return None


def takes_limits(rules: Rules, tolerance: RoundingTolerance) -> bool:
    """Return whether some rules compare a tolerance's amount exactly, or within absolute limits."""
    return _get_tolerance(rules, tolerance.level, tolerance.field).code in (Code.EXCT, Code.MNMX)


def withdraw_cure(rules: Rules, subject: str) -> Rules:
    """Remove a cure from some rules. subject: the currency of its tolerances, or one of AGREEING_RULES."""
    tree = _dump(rules)
    if subject in AGREEING_RULES:
        tree["agreeing"][subject] = False
    for one in (each for each in read_cure(rules).tolerances if each.currency == subject):
        level = tree["compare"][one.level]
        level[one.field]["by_currency"] = others = _list_others(level[one.field], subject) or None
        if not others and not any(_get_tolerance(rules, one.level, one.field).limits.values()):
            del level[one.field]
    return Rules.model_validate_json(json.dumps(tree))


def read_cure(rules: Rules) -> RuleCure:
    """Return the cures that some rules have."""
    tolerances = (
        RoundingTolerance(one.currency, level, field, max(one.below, one.above))
        for level, field in _PLACES
        for one in _get_tolerance(rules, level, field).by_currency or ()
        if one.below is not None and one.above is not None
    )
    agreeing = tuple(name for name in AGREEING_RULES if getattr(rules.agreeing, name))
    holds = _find_holder(rules) or _find_holder(rules, _PLACES) or Holder.BROKER
    return RuleCure(merge_tolerances(tolerances), agreeing, holds)


def find_added_cure(before: Rules, after: Rules) -> RuleCure:
    """Return the cures that some rules have beyond others. Another holder makes every tolerance new."""
    old, new = read_cure(before), read_cure(after)
    limits = {one[:3]: one.limit for one in old.tolerances if old.holds is new.holds}
    return new._replace(
        tolerances=tuple(one for one in new.tolerances if one.limit > limits.get(one[:3], 0)),
        agreeing=tuple(one for one in new.agreeing if one not in old.agreeing),
    )


def tolerates_fees(contract: str | None) -> bool:
    """Return whether a matching version, by its name or id, applies a tolerance on fees."""
    return has_feature(contract, Feature.FEE_TOLERANCE)


def merge_tolerances(tolerances: Iterable[RoundingTolerance]) -> tuple[RoundingTolerance, ...]:
    """Keep the largest limit for each amount, by currency and in the order of calculation."""
    ordered = sorted(tolerances, key=lambda one: (one.currency, _PLACES.index(one[1:3]), one.limit))
    return tuple({one[:3]: one for one in ordered}.values())


def describe_rule_cure(cure: RuleCure) -> Iterator[CodedText]:
    """Say in plain sentences what a cure no longer checks."""
    for level, field in _PLACES:
        limits = {
            one.currency: one.limit for one in cure.tolerances if (one.level, one.field) == (level, field)
        }
        if limits:
            yield CodedText(f"cure_within_{level}_{field}", amounts=format_limits(limits))
    if cure.tolerances:
        yield CodedText(f"cure_holds_{cure.holds}")
    yield from (CodedText(f"cure_rule_{name}") for name in cure.agreeing)


def format_limits(limits: Mapping[str, Decimal]) -> str:
    """Write limits by currency as "5 JPY, 0.05 USD"."""
    return ", ".join(f"{plain(limits[currency])} {currency}" for currency in sorted(limits))


def _dump(rules: Rules) -> dict[str, Any]:
    return rules.model_dump(mode="json", exclude_none=True)


def _get_tolerance(rules: Rules, level: str, field: str) -> Tolerance:
    return (rules.compare.block if level == "block" else rules.compare.fund).tolerances[field]


def _find_holder(rules: Rules, places: Sequence[tuple[str, str]] = _AMOUNT_PLACES) -> Holder | None:
    found = (_get_tolerance(rules, *place) for place in reversed(places))
    return next((one.holds for one in found if one.allows_deviation), None)


def _list_others(tolerance: dict[str, Any], currency: str) -> list[dict[str, str]]:
    return [one for one in tolerance.get("by_currency", ()) if one["currency"] != currency]
