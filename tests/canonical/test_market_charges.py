"""The shipped example charges give the published figures, and no rule is applied on a guess."""

import json
from collections.abc import Sequence
from dataclasses import replace
from datetime import date, timedelta
from pathlib import Path
from random import Random
from typing import Any

import pytest
from pydantic import ValidationError

from canonical.calculation.calculation import Calculation, calculate
from canonical.calculation.deal import Deal
from canonical.calculation.working import steps_of_funds
from canonical.calendar import Calendar
from canonical.contracts.matching.v1.statements import figures_of
from canonical.diagnosis import FundSides, MasterFacts, Sides, diagnose
from canonical.encoding import canonical_bytes
from canonical.market import Market
from canonical.rules import Rules
from canonical.rules.spread import Remainder
from canonical.rules.versioned import list_matching5_settings
from canonical.security import SecurityTerms
from canonical.trade import FundFigures
from node.core.rules.document import load_rules

CONF = Path(__file__).parents[2] / "conf"
EXAMPLE = load_rules(CONF / "charges.toml").rules
FREE = {"commission": {"tariffs": [{"bands": [{"rate": 0}]}]}}
TOKYO = {"commission": {"tariffs": [{"minimum": 2000, "bands": [{"rate": "0.001"}]}]}}
UK, AIM, IRISH = (
    ("GB0002634946", "GBP", "XLON"),
    ("GB00B1722W11", "GBP", "XLON"),
    ("IE00BYTBXV33", "EUR", "XDUB"),
)
FRENCH, ITALIAN = ("FR0000120271", "EUR", "XPAR"), ("IT0003128367", "EUR", "MTAA")
SPANISH, US = ("ES0113900J37", "EUR", "XMAD"), ("US0378331005", "USD", "XNAS")
HONG_KONG, TOYOTA = ("HK0000069689", "HKD", "XHKG"), ("JP3633400001", "JPY", "XTKS")
JGB, GILT, BUND = ("JP1103551K72", "JPY", None), ("GB00BMBL1F74", "GBP", None), ("DE0001102580", "EUR", None)
WEEKDAYS = Calendar(name="JPX", first=date(2026, 1, 1), last=date(2027, 12, 31))


def deal(
    market: tuple[Any, ...],
    price: str,
    quantities: Sequence[int] = (1,),
    *,
    kind: str | None = "share",
    coupon: Any = None,
    day: str = "2026-12-01",
    accrued: int | None = None,
    **more: Any,
):
    isin, currency, venue = market
    portions = [
        {"account": {"code": f"F{number}"}, "quantity": quantity, "accrued": accrued}
        for number, quantity in enumerate(quantities, 1)
    ]
    words = {"side": "buy", "trade_date": day, "currency": currency, "isin": isin, "venue": venue}
    words |= {"quantity": sum(quantities), "price": price, "portions": portions}
    words |= {"settlement_date": date.fromisoformat(day) + timedelta(2)}
    return Deal.model_validate(
        words | {"security": isin and {"isin": isin, "kind": kind, "coupon": coupon}} | more
    )


def calculated(
    trade: Deal, rules: Any = EXAMPLE, calendar: Calendar | None = None, calendars: tuple[Calendar, ...] = ()
):
    found = calculate(trade, Rules.model_validate(rules), Remainder.LARGEST_FUND, calendar, calendars)
    assert isinstance(found, Calculation), found
    return found


def problems(trade: Deal, rules: Any = EXAMPLE):
    found = calculate(trade, Rules.model_validate(rules), Remainder.LARGEST_FUND)
    return [f"{problem.field}: {problem.text}" for problem in found]


def fees(figures: FundFigures):
    return {fee.kind.value: str(fee.charge.amount) for fee in figures.fees}


@pytest.mark.parametrize(
    ("trade", "expected"),
    [
        (deal(UK, "2690.94"), {"stamp": "13.45"}),  # HMRC: 13.4547
        (deal(UK, "2691"), {"stamp": "13.46"}),  # HMRC: 13.4550
        (deal(UK, "10000"), {"stamp": "50"}),
        (deal(UK, "10000.01"), {"stamp": "50", "levy": "1.5"}),
        (deal(UK, "20000", side="sell", day="2024-11-29"), {"levy": "1"}),
        (deal(UK, "20000", side="sell", day="2024-12-02"), {"levy": "1.5"}),
        (deal(UK, "20000", kind="fund"), {}),
        (deal(AIM, "20000"), {"levy": "1.5"}),
        (deal(IRISH, "12345.67"), {"stamp": "123.46"}),
        (deal(FRENCH, "10000", day="2025-03-26"), {"transaction_tax": "30"}),
        (deal(FRENCH, "10000", day="2025-03-31"), {"transaction_tax": "40"}),  # settles in April
        (deal(FRENCH, "10000", side="sell"), {}),
        (deal(ITALIAN, "10000", day="2025-06-02"), {"transaction_tax": "10"}),
        (deal(ITALIAN, "10000"), {"transaction_tax": "20"}),
        (deal(ITALIAN, "10000", venue="XOFF"), {"transaction_tax": "40"}),
        (deal(SPANISH, "10000"), {"transaction_tax": "20"}),
        (deal(US, "1000000", side="sell", day="2025-05-13"), {"regulatory": "27.8"}),
        (deal(US, "1000000", side="sell", day="2025-05-14"), {}),
        (deal(US, "1000000", side="sell", day="2026-04-06"), {"regulatory": "20.6"}),
        (deal(US, "100", side="sell"), {"regulatory": "0.01"}),
        (deal(US, "1000000"), {}),
        # 123.456 up to a dollar; 3.333312 and 0.185184 each to the cent; 6.975264
        (deal(HONG_KONG, "123456", side="sell"), {"stamp": "124", "levy": "3.52", "exchange": "6.98"}),
        (deal(TOYOTA, "5000000", kind=None), {}),
        (deal(GILT, "1", (1_000_000,), kind="government_bond", accrued=0), {}),
    ],
)
def test_the_example_charges(trade: Deal, expected: Any):
    assert fees(calculated(trade).funds[0]) == expected


def test_stamp_duty_on_paper_is_rounded_up_to_five_pounds():
    """HMRC manual STSM013040."""
    fee = {"kind": "stamp", "rate": "0.005", "rounding": "up", "rounding_unit": 5, "currency": "GBP"}
    found = calculated(deal(UK, "2001"), FREE | {"fees": [fee]})
    assert fees(found.funds[0]) == {"stamp": "15"}
    assert "up to 5" in [step.rule for step in found.working]


def test_each_market_has_its_own_commission_and_tax():
    trades = (
        deal(TOYOTA, "1000000"),
        deal(UK, "1000000"),
        deal(JGB, "1", (10**6,), kind="government_bond", accrued=0),
    )
    funds = [calculated(trade).funds[0] for trade in trades]
    assert [(f.commission.amount, f.consumption_tax.amount) for f in funds] == [(2000, 200), (500, 0), (0, 0)]


@pytest.mark.parametrize("bond", [{"kind": "government_bond"}, {"kind": None, "face_amount": True}])
def test_a_bond_gets_no_tariff_or_fee_that_is_meant_for_shares(bond: dict[str, Any]):
    trade = deal(JGB, "1", (10**6,), accrued=0, **bond)
    assert problems(trade, TOKYO) == [
        "commission.tariffs: no tariff is for this bond: "
        "add one with its `kinds`, of rate 0 where none is charged"
    ]
    for_bonds = {"kind": "transfer", "flat": 7, "kinds": ["government_bond", "corporate_bond"]}
    found = calculated(trade, FREE | {"fees": [{"kind": "stamp", "rate": "0.005"}, for_bonds]})
    assert fees(found.funds[0]) == {"transfer": "7"}


@pytest.mark.parametrize(
    ("trade", "expected"),
    [
        (deal(UK, "1", kind=None), "fees[1]: UK SDRT depends on the kind of security: add it to master data"),
        (deal(US, "1", side="sell", venue=None), "fees[8]: Section 31 fee depends on the venue: state it"),
        (
            deal(FRENCH, "1", settlement_date=None),
            "fees[4]: French FTT depends on the settlement date: state it",
        ),
        (
            deal(FRENCH, "1", day="2024-06-03"),
            "fees[4].rates: French FTT has no rate for this day: add one, even of 0",
        ),
        (deal((None, "JPY", None), "1"), "commission.tariffs: the tariff depends on the security's ISIN"),
        (deal(JGB, "1", kind="government_bond"), "accrued: the bond has no coupon terms in master data"),
    ],
)
def test_a_missing_fact_stops_the_calculation(trade: Deal, expected: Any):
    assert problems(trade)[0].startswith(expected)


@pytest.mark.parametrize(
    ("level", "expected"), [("fund", ["0", "1.66", "3.33"]), ("block", ["0", "1.66", "3.34"])]
)
def test_an_exempt_fund_pays_nothing_and_gets_no_remainder(level: str, expected: Any):
    fee = {"kind": "stamp", "rate": "0.005", "level": level, "exempt_funds": ["F1"]}
    found = calculated(deal(UK, "1", (5000, 333, 667)), FREE | {"fees": [fee]})
    assert [fees(fund).get("stamp", "0") for fund in found.funds] == expected
    exempt, *_ = steps_of_funds(found.working, [fund.account for fund in found.funds])
    assert "0, as the fund is exempt" in [step.of for step in exempt]


def test_a_gilt_ex_dividend_with_an_index_ratio():
    """1,000,000 x 1.25 x 2 % x 5 / 183 = 683.06, taken off the gross amount."""
    coupon = {"percent": 4, "frequency": 2, "convention": "gilt", "maturity": "2030-12-07"}
    bond = {"kind": "government_bond", "coupon": coupon, "factor": "1.25", "accrued": 99}
    trade = deal(GILT, "0.985", (1_000_000,), day="2026-11-30", **bond)
    found = calculated(trade, calendars=(WEEKDAYS.model_copy(update={"name": "LONDON"}),))
    [fund] = found.funds
    assert (fund.gross.amount, str(fund.accrued.amount), str(fund.net.amount)) == (
        1_231_250,
        "-683.06",
        "1230566.94",
    )
    assert (found.days_accrued, found.totals.accrued) == (-5, fund.accrued)
    assert found.working[-1].of == "1231250 + 0 + 0 - 683.06"


@pytest.mark.parametrize(
    ("market", "kind", "agreed", "days"),
    [
        (JGB, "government_bond", {}, 1),
        (GILT, "government_bond", {}, 1),
        (BUND, "government_bond", {}, 2),
        (TOYOTA, "corporate_bond", {}, 2),
        (JGB, "government_bond", {"by_kind": [{"kind": "government_bond", "days": 3}]}, 3),
        (TOYOTA, "share", {"by_kind": [{"kind": "government_bond", "days": 3}]}, 2),
    ],
)
def test_the_settlement_cycle_depends_on_the_kind(
    market: tuple[Any, ...], kind: str | None, agreed: dict[str, Any], days: int
):
    trade = deal(market, "1", kind=kind, accrued=0, settlement_date=None)
    assert calculated(trade, FREE | {"settlement": agreed}, WEEKDAYS).settlement_date == date(
        2026, 12, 1 + days
    )


def test_a_market_has_dated_cycles_by_kind_and_a_pair_may_agree_others():
    cycles = [{"since": "2020-01-01", "days": 2}, {"since": "2026-06-01", "days": 0, "kind": "fund"}]
    words = {
        "name": "Tokyo",
        "from_trade_date": "2026-01-01",
        "securities": ["JP"],
        "time_zone": "Asia/Tokyo",
    }
    words |= {"clock": [{"day": "2026-01-01", "at": "00:00", "minutes": 540}], "calendar": "JPX"}
    market, fund = (
        Market.model_validate(words | {"cycles": cycles}),
        SecurityTerms(isin=TOYOTA[0], kind="fund"),
    )
    own = Rules.model_validate({"settlement": {"by_kind": [{"kind": "fund", "days": 4}]}})
    cases = ((date(2026, 5, 29), Rules()), (date(2026, 6, 1), Rules()), (date(2026, 6, 1), own))
    held = [market.rules_on(day, rules, ()).settlement for day, rules in cases]
    assert [(each.days, each.for_security(fund).days) for each in held] == [(2, 2), (2, 0), (2, 4)]
    with pytest.raises(ValidationError, match="begin no later"):
        Market.model_validate(words | {"cycles": [{**cycles[0], "kind": "fund"}]})


@pytest.mark.parametrize(
    ("fee", "words"),
    [
        ({"threshold": 10_000}, "add their `currency`"),
        ({"rounding_unit": "0.5", "currency": "JPY"}, "JPY has 0 decimals"),
        ({"rate": "0.1", "rates": [{"since": "2026-01-01"}]}, "into each of them"),
        ({"rates": [{"since": "2026-01-01"}, {"since": "2025-01-01"}]}, "sort them"),
        ({"dated_by": "settlement_date"}, "selects one of `rates`"),
        ({"securities": ["GB0002634947"]}, "wrong check digit"),
        ({"securities": []}, "at least 1"),
    ],
)
def test_contradictory_fees_are_rejected(fee: dict[str, Any], words: str):
    with pytest.raises(ValidationError, match=words):
        Rules.model_validate({"fees": [{"kind": "stamp", **fee}]})


def test_earlier_documents_keep_their_fields_and_need_no_new_version():
    rules = Rules.model_validate(TOKYO | {"fees": [{"kind": "stamp", "on_net_purchases": False}]})
    written = json.loads(canonical_bytes(rules))
    assert list_matching5_settings(rules) == ()
    assert list(written["fees"][0]) == ["flat", "kind", "level", "per_share", "rate", "rounding", "spread"]
    assert list(written["settlement"]) == ["calendar", "days"]
    newer = {"commission.tariffs[1].kinds", "consumption_tax.securities", "fees[2].threshold"}
    assert newer < set(list_matching5_settings(EXAMPLE))


@pytest.mark.heavy
def test_the_diagnosis_takes_the_calculated_fees_for_the_agreed_ones():
    """The two have separate code for thresholds, units and exemptions."""
    random = Random(20261226)
    for _ in range(200):
        fee = {"kind": "stamp", "currency": "GBP", "rate": "0.005", "rounding": "up", "minimum": 2}
        fee |= {"level": random.choice(("fund", "block")), "rounding_unit": random.choice((None, 1, 5))}
        fee |= {
            "threshold": random.choice((None, 1000)),
            "exempt_funds": random.choice((None, ["F1"], ["F2"])),
        }
        rules = Rules.model_validate(FREE | {"fees": [fee]})
        trade = deal(
            UK, "2.5", [random.choice((400, random.randint(1, 900))) for _ in range(random.randint(1, 3))]
        )
        stated = [figures_of(fund).values | {"side": "buy"} for fund in calculated(trade, rules).funds]
        funds = [
            FundSides(f"F{n}", each, each | {"fees": "stamp 9999.99"}) for n, each in enumerate(stated, 1)
        ]
        sides = Sides(None, None, tuple(funds), rules, Remainder.LARGEST_FUND)
        for cause in diagnose(replace(sides, master=MasterFacts())).causes:
            assert [each.choices for each in cause.broker.conventions] == [()], (fee, trade)
