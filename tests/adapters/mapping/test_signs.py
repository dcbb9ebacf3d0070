"""Clients that write what they sell, or what a fund pays, with a minus."""

import json
from pathlib import Path

import pytest
from scenes.messages.drafted_mappings import SIGNED, SIGNED_WITHOUT_SIDE, draft, read

from adapters.mapping.converters.converter import ConversionError, RuleOptions
from adapters.mapping.converters.converters import CONVERTERS


def read_sample(folder: Path, sample: str, *answers: str) -> list[dict]:
    return read(draft(folder, sample.encode(), *answers), sample.encode())


def get_values(trade: dict, *places: str) -> list[str]:
    return [trade[place] for place in places]


@pytest.mark.parametrize(
    ("sample", "answers"), [(SIGNED, ()), (SIGNED_WITHOUT_SIDE, ["sell"])], ids=["with a side", "without"]
)
def test_a_minus_is_a_sale(tmp_path: Path, sample: str, answers):
    """The quantities count without it, and so does what a fund pays."""
    sale, purchase = read_sample(tmp_path, sample, *answers)
    places = ("terms/side", "block/quantity", "allocations/0/quantity", "funds/0/net")
    assert get_values(sale, *places) == ["sell", "30000", "20000", "56847399 JPY"]
    assert get_values(purchase, *places) == ["buy", "20000", "20000", "56972601 JPY"]
    assert not sale["problems"]
    assert not purchase["problems"]


def test_a_minus_where_each_trade_has_one_fund(tmp_path: Path):
    """The quantity of the row is also that of the block trade, and counts without the minus there too."""
    head, sale, _, purchase = SIGNED_WITHOUT_SIDE.splitlines()
    sample = "\n".join((head, sale, purchase, ""))
    messages = read_sample(tmp_path, sample, "sell")
    places = ("terms/side", "block/quantity", "allocations/0/quantity")
    assert [get_values(one, *places) for one in messages] == [
        ["sell", "20000", "20000"],
        ["buy", "20000", "20000"],
    ]
    assert not any(one["problems"] for one in messages)


def test_sales_and_purchases_without_numbers_are_trades_of_their_own(tmp_path: Path):
    """The trades differ only in sign: one fund sells what another buys."""
    lines = [line.partition(",")[2] for line in SIGNED_WITHOUT_SIDE.splitlines()]
    sample = "\n".join((*lines, ""))
    messages = read_sample(tmp_path, sample, "sell")
    found = [get_values(one, "terms/side", "block/quantity", "funds/0/quantity") for one in messages]
    assert found == [["sell", "30000", "20000"], ["buy", "20000", "20000"]]
    assert not any(one["problems"] for one in messages)


def test_a_list_of_payments_has_costs_below_zero(tmp_path: Path):
    """A rebate has a minus too: there the net amount is more than the gross amount of a sale."""
    head, first, _, bought = SIGNED.replace(",Tax,", ",Consumption Tax,").splitlines()
    paid = "\n".join((head, first, bought, "")).replace(",56910,5691,", ",-56910,-5691,")
    messages = read_sample(tmp_path / "paid", paid)
    assert [get_values(one, "funds/0/commission", "funds/0/consumption_tax") for one in messages] == [
        ["56910 JPY", "5691 JPY"]
    ] * 2
    assert not any(one["problems"] for one in messages)
    rebate = paid.replace("56847399", "56972601")
    assert read_sample(tmp_path / "rebate", rebate)[0]["problems"]


def test_sums_below_a_list_say_nothing_of_signs(tmp_path: Path):
    """As a workbook has them, without a word for it."""
    sample = f"{SIGNED},,,,,,,-10000,,142275000,142275,14227,\n"
    assert [not one["ok"] for one in read(draft(tmp_path, sample.encode(), "total"), SIGNED.encode())] == [
        False,
        False,
    ]


def test_a_minus_that_contradicts_the_side_is_no_trade(tmp_path: Path):
    """The row may reverse a purchase, so it must not be read as a new one."""
    *_, wrong = sorted(
        read(draft(tmp_path, SIGNED.encode()), SIGNED.replace("F1,20000", "F1,-20000").encode()),
        key=lambda one: not one["ok"],
    )
    assert [(one["line"], one["field"]) for one in wrong["problems"]] == [(4, "Qty")]


def test_a_sample_with_a_purchase_below_zero_says_nothing_of_signs(tmp_path: Path):
    sample = SIGNED.replace("F1,20000", "F1,-20000")
    assert [one["ok"] for one in read_sample(tmp_path, sample, "skip")] == [False, False]


def test_funds_within_a_trade_give_its_side_and_quantity(tmp_path: Path):
    """A document that has neither for the whole trade."""
    funds = [
        {
            "fund": f"F{number}",
            "quantity": -quantity,
            "commission": 10,
            "tax": 1,
            "net": quantity * 2845.5 - 11,
        }
        for number, quantity in ((1, 2000), (2, 1000))
    ]
    trade = {"id": "T1", "counterparty": "BRKAJPJT", "isin": "JP3633400001", "price": 2845.5}
    trade |= {"tradeDate": "2026-11-20", "settleDate": "2026-11-25", "allocations": funds}
    sample = json.dumps({"trades": [trade]})
    [sale] = read_sample(tmp_path, sample, "sell")
    assert get_values(sale, "terms/side", "block/quantity", "funds/1/quantity") == ["sell", "3000", "1000"]
    assert not sale["problems"]


@pytest.mark.parametrize(
    ("quantities", "why"), [(["-100", "200"], "some are bought and some are sold"), (["0"], "0 is neither")]
)
def test_mixed_signs_give_no_side(quantities: list[str], why: str):
    with pytest.raises(ConversionError, match=why):
        CONVERTERS["side_of_quantity"].decode([quantities], RuleOptions())


@pytest.mark.parametrize("converter", ["sum", "side_of_quantity"])
@pytest.mark.parametrize("odd", [{"value": "1"}, {"#": "1"}])
def test_an_object_among_the_quantities_is_a_problem_of_its_sender(converter: str, odd: dict[str, str]):
    """And no fault of the node."""
    with pytest.raises(ConversionError, match="one value is expected"):
        CONVERTERS[converter].decode([["100", odd]], RuleOptions())
