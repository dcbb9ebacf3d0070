"""A correction of figures by fund says of each which earlier one it takes the place of."""

from decimal import Decimal

import pytest

from adapters.mapping.reader.replaced_allocations import match_replaced_allocations
from canonical.amounts import Price
from canonical.identifiers import FundAccount
from canonical.trade import Allocation


def parts(*said: str) -> list[Allocation]:
    """Funds as "F1" or, at an executed price, "F1 500"."""
    return [
        Allocation(
            account=FundAccount(code=code),
            quantity=Decimal(100),
            price=Price(value=Decimal(price), currency="JPY") if price else None,
        )
        for code, _, price in (each.partition(" ") for each in said)
    ]


@pytest.mark.parametrize(
    ("now", "before", "expected"),
    [
        (["F1", "F2"], ["F2", "F1"], [1, 0]),
        (["F1", "F3"], ["F1", "F2"], [0, None]),
        (["F1 500", "F1 502"], ["F1 500", "F1 501", "F1 502"], [0, 2]),
        (["F1 499", "F1 500.0"], ["F1 500", "F1 501"], [1, 0]),
        (["F1 500", "F1 501"], ["F1 500"], [0, None]),
    ],
)
def test_each_takes_the_place_of_its_own(now: list[str], before: list[str], expected: list[int | None]):
    """Each allocation replaces that of its fund, at its price if the fund has several."""
    assert match_replaced_allocations(parts(*now), parts(*before)) == expected
