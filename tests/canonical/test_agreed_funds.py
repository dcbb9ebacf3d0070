"""The figures to settle for a fund that matches within tolerance."""

from cProfile import Profile

import pytest
from scenes.settlement.release_checks import iter_agreements, rebuild_funds
from scenes.trading.trades import BROKER, INVESTOR, Replica, message, submission

from canonical.contracts import NEWEST
from canonical.result import TradeStatus
from canonical.rules import Rules
from canonical.settlement.agreed import AgreedFund, add_settlement_details

TRADE = {"links": {"common": "T1"}, "quantity": "300", "price": "1002"}


def agree(broker: list[str], investor: list[str], holds: str, **terms: str) -> AgreedFund:
    near = {"code": "MNMX", "below": 5, "above": 5, "holds": holds}
    compare = {"fund": {"commission": near, "net": near}, "second_currency": {"settlement_amount": near}}
    replica = Replica(contract="matching/5", rules=Rules.model_validate({"compare": compare}))
    said = [
        submission(BROKER, message({"confirmation": "C1", **TRADE, **terms, "funds": broker})),
        submission(INVESTOR, message({"calculation": "K1", **TRADE, **terms, "funds": investor})),
    ]
    result = [replica.apply(one) for one in said][-1][-1]
    assert result.status is TradeStatus.MATCH_AGREED
    [fund] = rebuild_funds(result, said)
    return fund


@pytest.mark.parametrize(
    ("commissions", "holds", "commission"),
    [((11, 20), "investor", 31), ((11, 20), "broker", 30), ((11, 22), "investor", 33)],
)
def test_all_parts_are_paid(commissions: tuple[int, int], holds: str, commission: int):
    """100 shares at 1,000 and 200 at 1,003 cost 300,600 yen; the broker charges 10 and 20."""
    parts = ["F1 100 price=1000 tax=0 commission={}", "F1 200 price=1003 tax=0 commission={}"]
    broker, investor = ([*map(str.format, parts, each)] for each in ((10, 20), commissions))
    fund = agree(broker, investor, holds)
    assert (fund.quantity, fund.commission.amount, fund.paid.amount) == (
        300,
        commission,
        300_600 + commission,
    )


@pytest.mark.parametrize(("holds", "paid"), [("investor", 45_090_002), ("broker", 45_090_000)])
def test_all_parts_are_paid_in_a_second_currency(holds: str, paid: int):
    first = "F1 100 price=1000 tax=0 commission=0 settles=JPY:15000000"
    second = "F1 200 price=1003 tax=0 commission=0 settles=JPY:{}"
    fund = agree(
        [first, second.format(30_090_000)], [first, second.format(30_090_002)], holds, currency="USD"
    )
    assert (fund.net.amount, fund.paid.amount, fund.paid.currency) == (300_600, paid, "JPY")


def agree_loosely(holds: str, broker: dict, investor: dict) -> list[tuple]:
    """Return each fund's quantity, price and net amount, under rules that tolerate all three."""
    near = {"code": "PTOL", "percent": 2, "holds": holds}
    figures = dict.fromkeys(("quantity", "price", "gross"), near)
    rules = Rules.model_validate({"compare": {"block": figures, "fund": {**figures, "net": near}}})
    replica, trade = Replica(contract="matching/5", rules=rules), {**TRADE, "price": "1000"}
    said = [
        submission(BROKER, message({"confirmation": "C1", **trade, **broker})),
        submission(INVESTOR, message({"calculation": "K1", **trade, **investor})),
    ]
    result = [replica.apply(one) for one in said][-1][-1]
    assert result.status is TradeStatus.MATCH_AGREED
    funds = rebuild_funds(result, said)
    return [(fund.quantity, fund.price and fund.price.value, fund.paid.amount) for fund in funds]


def without_charges(*funds: str) -> dict:
    return {"funds": [f"{fund} tax=0 commission=0" for fund in funds]}


@pytest.mark.parametrize(("holds", "quantities"), [("investor", (101, 199)), ("broker", (100, 200))])
def test_the_quantity_that_holds_is_delivered_for_its_amount(holds: str, quantities: tuple[int, int]):
    found = agree_loosely(holds, without_charges("F1 100", "F2 200"), without_charges("F1 101", "F2 199"))
    assert found == [(quantity, 1000, quantity * 1000) for quantity in quantities]


@pytest.mark.parametrize(("holds", "price"), [("investor", 1001), ("broker", 1000)])
def test_the_price_that_holds_is_instructed(holds: str, price: int):
    funds = without_charges("F1 300")
    assert agree_loosely(holds, funds, {**funds, "price": "1001"}) == [(300, price, 300 * price)]


def test_the_quantities_that_hold_are_added_over_a_funds_parts():
    broker = without_charges("F1 100 price=999", "F1 100 price=1001", "F2 100")
    investor = without_charges("F1 101 price=999", "F1 100 price=1001", "F2 99")
    assert agree_loosely("investor", broker, investor) == [
        (201, None, 101 * 999 + 100 * 1001),
        (99, 1000, 99_000),
    ]


def count_calls_for_each_fund(size: int, *, is_singly: bool) -> float:
    """Count the calls that add a block's settlement details and check its release."""
    funds = [f"G{number} 100 tax=0 commission=0" for number in range(size)]
    trade, replica = {**TRADE, "quantity": str(100 * size)}, Replica(contract=NEWEST)
    if is_singly:
        stated = [{"notice": "N1", **trade}]
        stated += (
            {
                "confirmation": one.split()[0],
                "links": TRADE["links"],
                "price": "1002",
                "block": False,
                "funds": [one],
            }
            for one in funds
        )
    else:
        stated = [{"confirmation": "C1", **trade, "funds": funds}]
    said = [submission(BROKER, message(one)) for one in stated]
    said.append(submission(INVESTOR, message({"calculation": "K1", **trade, "funds": funds})))
    outcomes = [replica.apply(one) for one in said][-1]
    [agreement] = iter_agreements(replica, said[:-1], said[-1], outcomes)
    with Profile() as profile:
        assert len(add_settlement_details(agreement.record.funds, outcomes[-1], said, said)) == size
        assert agreement.check() == {}
    return sum(one.callcount for one in profile.getstats()) / size


@pytest.mark.parametrize("is_singly", [False, True])
def test_the_cost_of_a_fund_does_not_grow_with_its_block(*, is_singly: bool):
    few, many = (count_calls_for_each_fund(size, is_singly=is_singly) for size in (5, 60))
    assert many < 1.05 * few
