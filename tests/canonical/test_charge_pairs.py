"""Two sides' charges compare equal if only their labels differ, and never if their money does."""

from decimal import Decimal

import pytest
from scenes.trading.order_desks import Desks
from scenes.trading.trades import BROKER, INVESTOR

from canonical.charge_kinds import find_unequal_charges
from canonical.charges import pair_charges
from canonical.release.recalculation import _revise_named
from canonical.trade import FundFigures, Side


def fund(commission=0, tax=0, **fees):
    def usd(amount):
        return {"amount": Decimal(amount), "currency": "USD"}

    return FundFigures.model_validate(
        {
            "account": {"code": "F1"},
            "quantity": Decimal(1),
            "price": {"value": Decimal(1000), "currency": "USD"},
            "commission": usd(commission),
            "consumption_tax": usd(tax),
            "fees": [{"kind": kind, "charge": usd(amount)} for kind, amount in fees.items()],
            "net": usd(1000 + commission + tax + sum(fees.values())),
        }
    )


@pytest.mark.parametrize(
    ("one", "other", "differing"),
    [
        (fund(28), fund(20, research=8), []),
        (fund(20, other=8), fund(20, research=8), []),
        (fund(transaction_tax=50), fund(local_tax=20, withholding_tax=30), []),
        (fund(20, 3), fund(20, transaction_tax=3), []),
        (fund(other=208), fund(stamp=210, exchange=-2), []),
        (fund(29), fund(20, research=8), ["commission", "fees"]),
        (fund(28), fund(20, stamp=8), ["commission", "fees"]),
        (fund(21, research=7), fund(20, research=8), ["commission", "fees"]),
        (fund(stamp=200, exchange=120), fund(stamp=120, exchange=200), ["fees", "fees"]),
        (fund(rebate=2), fund(rebate=-2), ["fees"]),
    ],
)
def test_only_labels_may_differ(one, other, differing):
    for broker, investor in ((one, other), (other, one)):
        pairs = pair_charges(broker, investor)
        assert [pair.field for pair in pairs if pair.broker != pair.investor] == differing
        assert sum(pair.broker for pair in pairs) == broker.net.amount - 1000


@pytest.mark.parametrize(
    ("one", "other", "agrees"),
    [
        (fund(levy=8, regulatory=1), fund(regulatory=9), True),
        (fund(other=208), fund(stamp=210, exchange=-2), True),
        (fund(20, 2, stamp=100), fund(20, other=2, levy=100), True),
        (fund(stamp=100, other=10), fund(tax=10, other=100), True),
        (fund(local_tax=50), fund(stamp=50), True),
        (fund(28), fund(20, research=8), True),
        (fund(levy=8, regulatory=2), fund(regulatory=9), False),
        (fund(28), fund(20, other=8), False),
        (fund(stamp=50), fund(transaction_tax=50), False),
        (fund(tax=10), fund(levy=10), False),
        (fund(tax=10, other=10), fund(transaction_tax=10, other=10), False),
        (fund(tax=10, levy=20), fund(transaction_tax=10, other=20), False),
        (fund(stamp=200, exchange=120), fund(stamp=120, exchange=200), False),
    ],
)
def test_fees_agree_by_their_total_and_taxes_by_their_names(one, other, agrees):
    for broker, investor in ((one, other), (other, one)):
        assert bool(find_unequal_charges(broker, investor, by_kind=False)) is not agrees


def test_fees_agree_by_their_total_beside_another_difference():
    unequal = find_unequal_charges(fund(1, levy=8, regulatory=1), fund(2, regulatory=9), by_kind=False)
    assert unequal == {"commission"}


@pytest.mark.parametrize(("stated", "net"), [(20, 1110), (21, 1121)])
def test_a_corrected_tariff_adds_no_tax_beside_a_charge_of_unknown_kind(stated, net):
    revised = _revise_named(fund(200, other=stated), fund(200, 20), fund(100, 10), Side.BUY)
    assert revised.net.amount == net


@pytest.mark.parametrize(("contract", "status"), [("matching/7", "MAGR"), ("matching/8", "MISM")])
def test_the_vote_reopens_no_trade_with_differently_named_taxes(contract, status):
    desks, block = Desks(contract), {"quantity": "100", "price": "10"}
    desks.send(BROKER, "notice confirmation", "C", funds=["F1 100 stamp=5"], **block)
    assert (
        desks.send(INVESTOR, "instruction calculation", "J", funds=["F1 100 transaction_tax=5"], **block)
        == status
    )
    desks.replica.contract = "matching/8"
    desks.send(BROKER, "allocation_response", "P", answers="J", agreed=True)
    assert (desks.results[-1].status, desks.rejections) == (status, [])
