"""Commission agreements as firms write them, judged by the custodians' bytes.

Unless stated, F1 buys 20,000 and F2 10,000 at 2,845.5 yen. Amounts are rounded down, and tax is 10 %.
"""

import re
from decimal import Decimal

import pytest
from scenes.nodes.instructing_node import CustodianBooks, build_scene, send
from scenes.nodes.scene import running
from scenes.trading.tariff_examples import ALGORITHMIC, CALCULATED, EXAMPLES, FUNDS

from canonical.rules import Rules

LINKED = {"links": {"common": "T"}}


async def list_instructed(scene, custodian):
    await scene.settled()
    rows = scene.sp1.rows("SELECT bytes FROM delivery WHERE client = ?", custodian)
    amounts = (re.search(r":19A::SETT//([A-Z]{3})(\S+)", raw.decode()) for (raw,) in rows)
    return sorted((one[1], Decimal(one[2].replace(",", "."))) for one in amounts)


@pytest.mark.parametrize("name", EXAMPLES)
async def test_an_agreement_is_instructed_by_its_tariffs(tmp_path, name):
    rules, trade, funds, nets = EXAMPLES[name]
    async with running(build_scene(tmp_path, (), agreeing=CALCULATED, **rules)) as scene:
        await send(scene, "broker", {**LINKED, **trade, "notice": "N"})
        await send(scene, "manager", {**LINKED, **trade, "instruction": "J", "funds": funds})
        expected = sorted((trade.get("currency", "JPY"), Decimal(one)) for one in nets)
        assert await list_instructed(scene, "manager") == await list_instructed(scene, "broker") == expected


@pytest.mark.usefixtures("earlier_intake")
async def test_version_6_holds_an_amount_that_ignores_the_order_format(tmp_path):
    scene = build_scene(tmp_path, (), "matching/6", agreeing=CALCULATED, **ALGORITHMIC)
    async with running(scene):
        await send(scene, "broker", {**LINKED, "notice": "N"})
        await send(
            scene, "manager", {**LINKED, "instruction": "J", "funds": FUNDS, "order_format": "algorithmic"}
        )
        assert await (books := CustodianBooks(scene)).receive() == []
        amounts = ["F1 20000 commission=22764", "F2 10000 commission=11382"]
        amended = {**LINKED, "funds": amounts, "order_format": "algorithmic", "replaces": "J"}
        await send(scene, "manager", {**amended, "instruction": "J2"}, {**amended, "calculation": "J2"})
        await scene.settled()
        await send(scene, "broker", {"change_response": "Y", "answers": "J2", "agreed": True})
        assert sorted(one.amount for one in await books.receive()) == [28_467_520] * 2 + [56_935_040] * 2


@pytest.mark.parametrize(("on_fees", "exchange", "stamp"), [(False, True, None), (True, None, False)])
async def test_only_the_taxed_fees_bear_tax(tmp_path, on_fees, exchange, stamp):
    """As in India, 18 % on 20 + 44.55 is 11.62. The net is 1,500,000 + 20 + 44.55 + 1,725 + 11.62."""
    rules = {
        "currency": "USD",
        "commission": {"tariffs": [{"bands": [{"flat": 20}]}]},
        "consumption_tax": {
            "on_fees": on_fees,
            "rounding": "half_up",
            "rates": [{"since": "2017-07-01", "rate": "0.18"}],
        },
        "fees": [
            {"kind": "exchange", "flat": "44.55", "taxed": exchange},
            {"kind": "stamp", "flat": 1725, "taxed": stamp},
        ],
    }
    trade = {**LINKED, "currency": "USD", "quantity": "1000", "price": "1500"}
    async with running(build_scene(tmp_path, (), agreeing=CALCULATED, **rules)) as scene:
        await send(scene, "broker", {**trade, "notice": "N"})
        await send(scene, "manager", {**trade, "instruction": "J", "funds": ["F1 1000"]})
        assert await list_instructed(scene, "manager") == [("USD", Decimal("1501801.17"))]


def test_fees_that_are_stated_as_one_sum_are_taxed_alike():
    with pytest.raises(ValueError, match="only some levy fees are taxed"):
        Rules.model_validate({"fees": [{"kind": "levy"}, {"kind": "levy", "taxed": True}]})
