"""One file has the rows of two days under one number. Each row acts on its own day's trade."""

from collections import Counter

import pytest
from scenes.messages.table_links import add, list_sides

from canonical.message import InvestorCalculation

pytestmark = pytest.mark.heavy
HEADER = "Ref,Allocation ID,Action,Fund,Qty,Price,Commission,Side,Trade Date,Settle Date,ISIN,Currency"
DATES = {"a": "2026-11-19,2026-11-20", "b": "2026-11-20,2026-11-23"}
PRICES = {"a": 50, "A": 51, "b": 60, "B": 61}
ACTIONS = {"+": "NEW", "~": "AMEND", "-": "CANCEL"}
KEYS = {"numbers": 'key = "reference"', "both": 'key = "allocation_id"', "IDs": 'key = "allocation_id"'}


def write(steps: str, style: str) -> bytes:
    """Write each step's rows: +a books Thursday's trade, ~A reprices it, and -b cancels Friday's."""
    rows = [
        f"T1,AL{fund},{ACTIONS[sign]},F{fund},{fund * PRICES[name.lower()]},{PRICES[name]},"
        f"{100 ** (fund - 1)}.00,Buy,{DATES[name.lower()]},US5949181045,USD"
        for sign, name in steps.split()
        for fund in (1, 2)
    ]
    return "\n".join([*(one.split(",", style == "IDs")[-1] for one in (HEADER, *rows)), ""]).encode()


@pytest.fixture(scope="module", params=KEYS)
def styled(request, tmp_path_factory):
    with add(
        tmp_path_factory.mktemp("days"), write("+a", request.param), contract=KEYS[request.param]
    ) as link:
        yield link, request.param


@pytest.mark.parametrize(
    ("files", "in_force"),
    [
        ("+a +b", "ab"),
        ("+a | +a +b", "ab"),
        ("+a | +b | +a -b", "a"),
        ("+a | +b | -a +b", "b"),
        ("+a | +b | -a -b", ""),
        ("+a | +b | ~A ~B", "AB"),
        ("+a | +b | ~B -a", "B"),
        ("+a | ~A +b", "Ab"),
        ("+a | +b ~B", "aB"),
        ("+a | +b -b", "a"),
        ("+a | +a +b | +a +b ~B | +a +b ~B -a", "B"),
    ],
)
def test_each_row_changes_its_own_days_trade(styled, files: str, in_force: str):
    sample, style = styled
    with sample.restart() as link:
        for steps in files.split("|"):
            link.send(write(steps, style))
        stated = (one for _, sent in list_sides(link) for one in sent if isinstance(one, InvestorCalculation))
        found = Counter(fund.price.value for one in stated for fund in one.funds)
        assert (found, link.take_rejections()) == ({PRICES[one]: 2 for one in in_force}, "")
