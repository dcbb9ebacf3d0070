"""The amounts to settle for a fund that has parts at several prices, and matches within tolerance."""

import pytest
from trades import BROKER, INVESTOR, Replica, message, submission

from canonical.result import TradeStatus
from canonical.rules import Rules
from canonical.settlement.agreed import AgreedFund, agreed_funds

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
    [fund] = agreed_funds(result, said)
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
