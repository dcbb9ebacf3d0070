"""The diagnosis names the conventions of bonds, market charges and conversion, from matching/5 on."""

from dataclasses import replace
from decimal import Decimal
from random import Random

import pytest
from diagnosis_scene import mirror, mirrored
from pydantic import TypeAdapter

from canonical.diagnosis import Diagnosis, FundSides, Kind, diagnose
from canonical.diagnosis.english import in_english
from canonical.diagnosis.japanese import in_japanese
from canonical.encoding import canonical_bytes, from_canonical_bytes
from node.trials.bench.diagnosis_markets import MARKET_FAMILIES, draw_market_pair, score_market_diagnosis

ADAPTER = TypeAdapter(Diagnosis)
SAMPLE = 100
OTHER_VALUES = {
    "side": "sell",
    "currency": "KWD",
    "settlement_date": "2040-01-02",
    "trade_date": "2019-01-02",
    "quantity_type": "units",
    "factor": "1",
    "days_accrued": "-999",
    "settlement_currency": "USD",
    "settlement_amount": "0 USD",
    "exchange_rate": "JPY/GBP 0.005",
    "accrued": "5 CHF",
    "quantity": "0.000001",
    "net": "0",
    "gross": "999999999999999999",
    "fees": "stamp 1, transaction_tax 0.01",
}
OPTIONAL = ("gross", "factor", "exchange_rate", "settlement_amount", "isin", "quantity_type")


@pytest.mark.heavy
@pytest.mark.parametrize("family", MARKET_FAMILIES)
def test_each_planted_convention_is_named(family: str):
    """`yakujo bench diagnosis` measures more pairs."""
    random = Random(20261226)
    pairs = [draw_market_pair(random, family) for _ in range(SAMPLE)]
    assert sum(score_market_diagnosis(pair, diagnose(pair.sides)).found for pair in pairs) >= 0.99 * SAMPLE


@pytest.mark.heavy
def test_mistyped_accrued_interest_is_rarely_taken_for_a_convention():
    random, believed = Random(20261226), 0
    for _ in range(200):
        pair = draw_market_pair(random, "accrued day_count")
        right = pair.case.state_funds("", {})
        off = Decimal(random.randint(50, 5000)).scaleb(0 if right[0]["currency"] == "JPY" else -2)
        wrong = [right[0] | {"accrued": f"{Decimal(right[0]['accrued']) + off:f}"}, *right[1:]]
        funds = tuple(FundSides(f"F{n}", *both) for n, both in enumerate(zip(right, wrong, strict=True), 1))
        believed += diagnose(replace(pair.sides, funds=funds)).causes[0].kind is not Kind.UNEXPLAINED
    assert believed <= 4


def distorted(random: Random, values: dict[str, str]):
    kept = {name: value for name, value in values.items() if name not in OPTIONAL or random.random() < 0.8}
    return kept | {name: value for name, value in OTHER_VALUES.items() if random.random() < 0.06}


@pytest.mark.heavy
def test_whatever_is_stated_has_a_mirrored_diagnosis_in_both_languages():
    random, fields = Random(20261226), set()
    for _ in range(600):
        sides = draw_market_pair(random, random.choice(MARKET_FAMILIES)).sides
        funds = [
            FundSides(f.account, distorted(random, f.broker), distorted(random, f.investor))
            for f in sides.funds[:3]
        ]
        master = replace(sides.master, security=None) if random.random() < 0.2 else sides.master
        sides = replace(sides, funds=tuple(funds), master=master)
        if (diagnosis := diagnose(sides)) is None:
            continue
        assert from_canonical_bytes(ADAPTER, canonical_bytes(diagnosis)) == diagnosis
        assert [
            mirror(cause).model_copy(update={"currency": None}) for cause in diagnose(mirrored(sides)).causes
        ] == [cause.model_copy(update={"currency": None}) for cause in diagnosis.causes]
        for cause in diagnosis.causes:
            assert "broker" in in_english(cause)
            assert "ブローカー" in in_japanese(cause)
            assert in_english(cause).count("as agreed") < 2
            fields.add(cause.field)
    assert {"accrued", "factor", "quantity_type", "settlement_currency", "exchange_rate"} <= fields


@pytest.mark.parametrize("family", ["accrued days_accrued", "accrued sign"])
def test_earlier_versions_only_state_accrued_interest(family: str):
    sides = replace(draw_market_pair(Random(1), family).sides, master=None)
    assert diagnose(sides).causes[0].kind is Kind.STATED
