"""Finds the settings of a rules document that earlier matching versions do not know."""

from collections.abc import Iterator

from canonical.amounts import LATER_FEE_KINDS
from canonical.rules import Rules
from canonical.rules.charges import Level
from canonical.rules.clause import Clause
from canonical.rules.tolerance import EXACT
from canonical.trade import OrderFormat


def list_matching5_settings(rules: Rules) -> tuple[str, ...]:
    """List the settings that need matching/5, such as "fees[2].threshold"; lists count from 1."""
    return tuple(_find_settings(rules, "", "SINCE_MATCHING_5"))


def list_matching6_settings(rules: Rules) -> tuple[str, ...]:
    """List the settings that need matching/6."""
    kinds = (f"fees[{n}].kind" for n, fee in enumerate(rules.fees, start=1) if fee.kind in LATER_FEE_KINDS)
    return (*_find_settings(rules, "", "SINCE_MATCHING_6"), *kinds)


def list_matching7_settings(rules: Rules) -> tuple[str, ...]:
    """List the settings that need matching/7."""
    return tuple(_find_settings(rules, "", "SINCE_MATCHING_7", (Level.ACCOUNT, OrderFormat.PROGRAM)))


def list_matching8_settings(rules: Rules) -> tuple[str, ...]:
    """List the settings that need matching/8."""
    fees = ("compare.fund.fees",) if rules.compare.fund.fees.allows_deviation else ()
    return (*_find_settings(rules, "", "SINCE_MATCHING_8"), *fees)


def without_fee_tolerance(rules: Rules) -> Rules:
    """Return the rules as a version before matching/8 applies them, after a vote back: fees must be equal."""
    if not rules.compare.fund.fees.allows_deviation:
        return rules
    fund = rules.compare.fund.model_copy(update={"fees": EXACT})
    return rules.model_copy(update={"compare": rules.compare.model_copy(update={"fund": fund})})


def _find_settings(clause: Clause, path: str, since: str, codes: tuple[object, ...] = ()) -> Iterator[str]:
    for name in type(clause).model_fields:
        value = getattr(clause, name)
        if (name in getattr(clause, since) and value is not None) or any(value is one for one in codes):
            yield path + name
        elif isinstance(value, Clause):
            yield from _find_settings(value, f"{path}{name}.", since, codes)
        elif isinstance(value, tuple):
            for number, item in enumerate(value, start=1):
                if isinstance(item, Clause):
                    yield from _find_settings(item, f"{path}{name}[{number}].", since, codes)
