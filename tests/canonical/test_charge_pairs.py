"""Two sides' charges compare equal if only their labels differ, and never if their money does."""

from decimal import Decimal

import pytest

from canonical.charges import pair_charges
from canonical.trade import FundFigures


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
