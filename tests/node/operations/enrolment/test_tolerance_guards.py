"""Two firms' terms tolerate nothing that either firm's list rules out."""

from decimal import Decimal

import pytest

from canonical.rules import Rules
from canonical.rules.tolerance import Holder
from node.core.rules.rounding_term import build_rounding_term
from node.core.rules.rule_cures import ROUNDED_FIELDS, RoundingTolerance, RuleCure, apply_cure, read_cure
from node.core.rules.usual_tolerances import (
    StatedLimit,
    UsualTolerances,
    combine_tolerances,
    narrow_tolerances,
)

TRADED = ("EUR", "USD")
ROUNDING = build_rounding_term(Rules(), TRADED, with_fees=True)  # a cent on each part, and five on the net


def state(text, holds=None):
    """Build a list from rows such as "net USD 5". The field * is all amounts, and the currency * any."""
    limits = (
        StatedLimit(
            fields=ROUNDED_FIELDS if field == "*" else (field,),
            currency=currency.strip("*"),
            limit=Decimal(limit),
        )
        for field, currency, limit in map(str.split, text.split(","))
    )
    return UsualTolerances(limits=tuple(limits), holds=holds)


LIMITS = {  # the lists; the field and currency; the limit in the terms
    "no list: rounding": ((), "net USD", "0.05"),
    "the stricter, first": (("net USD 2", "net USD 5"), "net USD", "2"),
    "the stricter, second": (("net USD 5", "net USD 2"), "net USD", "2"),
    "each field by itself": (("net USD 5,fees USD 1", "net USD 2,fees USD 3"), "fees USD", "1"),
    "each currency by itself": (("net USD 2,net EUR 9", "net USD 5,net EUR 7"), "net EUR", "7"),
    "only one list": (("net USD 5",), "net USD", "5"),
    "stricter than rounding": (("net USD 0.02",), "net USD", "0.02"),
    "equal figures": (("commission USD 0", "* USD 5"), "commission USD", None),
    "a currency that one list lacks: rounding": (("net EUR 5", "net USD 5"), "net EUR", "0.05"),
    "a currency that no list has: rounding": (("net USD 5",), "commission EUR", "0.01"),
    "a price that both allow": (("price * 0.001", "price USD 0.0001"), "price USD", "0.0001"),
    "a price that one list lacks: equal": (("price * 0.001", "* USD 5"), "price USD", None),
    "the net amount bounds an unnamed part": (("net USD 5", "* USD 3"), "commission USD", "3"),
    "but not a named one": (("net USD 5,commission USD 1",), "commission USD", "1"),
    "a part does not widen another": (("commission USD 1",), "fees USD", "0.01"),
    "the parts add up to an unnamed net amount": (("commission USD 1,fees USD 2",), "net USD", "3"),
    "but not beyond the other firm's": (("commission USD 1,fees USD 2", "net USD 2"), "net USD", "2"),
    "a field's row is an exception to all amounts": (("* USD 1,net USD 5",), "net USD", "5"),
    "a currency's row is an exception to any": (("net * 1,net USD 5",), "net USD", "5"),
    "of two rows that overlap, the stricter": (("commission * 1,* USD 5",), "commission USD", "1"),
}


@pytest.mark.parametrize("case", LIMITS)
def test_the_terms_have_the_stricter_limit(case):
    lists, place, limit = LIMITS[case]
    found = combine_tolerances([*map(state, lists)], ROUNDING, TRADED)
    limits = {f"{one.field} {one.currency}": one.limit for one in found if one.level == "fund"}
    assert limits.get(place) == (limit and Decimal(limit))


def test_a_block_has_the_limits_of_its_funds_price_and_gross_amount():
    found = combine_tolerances([state("price USD 0.001,gross USD 2")], (), ["USD"])
    assert {one.field: str(one.limit) for one in found if one.level == "block"} == {
        "price": "0.001",
        "gross": "2",
    }


@pytest.mark.parametrize(
    ("own", "left"),
    [("net USD 9,price USD 1", ["0.01", "5"]), ("net USD 2", ["2"]), ("net EUR 9", ["0.05"])],
)
def test_another_providers_terms_are_never_widened_and_are_cut_to_the_firms_limits(own, left):
    received = [
        RoundingTolerance("USD", "fund", *one) for one in (("price", Decimal("0.01")), ("net", Decimal(5)))
    ]
    assert [str(one.limit) for one in narrow_tolerances(received, [state(own)], ROUNDING)] == left


@pytest.mark.parametrize(
    ("rows", "holds", "is_exceeded"),
    [
        ("net USD 5", None, False),
        ("net USD 4.99", None, True),
        ("net USD 0", None, True),
        ("net EUR 1", Holder.BROKER, False),
        ("net USD 5", Holder.INVESTOR, True),
    ],
)
def test_signed_terms_are_outdated_by_a_stricter_row_or_another_holder(rows, holds, is_exceeded):
    signed = RuleCure((RoundingTolerance("USD", "fund", "net", Decimal(5)),))
    assert state(rows, holds).is_exceeded_by(signed) is is_exceeded


@pytest.mark.parametrize("field", ["price", "net"])
def test_the_signer_is_shown_whose_figure_settles(field):
    cure = RuleCure((RoundingTolerance("USD", "fund", field, Decimal(1)),), holds=Holder.INVESTOR)
    assert read_cure(apply_cure(Rules(), cure)) == cure
