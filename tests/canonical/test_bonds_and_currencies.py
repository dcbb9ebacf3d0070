"""matching/5 beyond its scenarios: master data of agreed trades, withholding, wording and rules."""

from decimal import Decimal
from pathlib import Path
from typing import Any

import pytest
from pydantic import ValidationError
from scenarios import FOLDER, actual, replica_of, steps
from scenes.settlement.release_checks import iter_agreements
from scenes.trading.trades import BROKER, INVESTOR, Replica, message, submission

from canonical.answer import answers
from canonical.contracts import FORGET
from canonical.contracts.facade import Half, figures_of
from canonical.message import AllocationInstruction, Role
from canonical.result import Result, TradeStatus, is_settlement_detail
from canonical.rules import Rules
from canonical.trade import BondTerms
from canonical.withheld_amounts import copies, without_money

SALE = {"links": {"common": "T1"}, "side": "sell", "quantity": "1000", "price": "200", "currency": "USD"}
IN_YEN = "F1 1000 commission=0 tax=0 settles=JPY:30050001 rate=USD/JPY:150.25"
FREE = {"commission": {"tariffs": [{"bands": [{"rate": 0}]}]}}
EARLIER = [path for path in sorted(FOLDER.glob("*.toml")) if '"matching/5"' not in path.read_text()]


def play(name: str, upto: int | None = None) -> tuple[Replica, Result]:
    path = FOLDER / f"{name}.toml"
    replica = replica_of(path)
    last = [step.apply(replica) for step in steps(path)[:upto]][-1][-1]
    assert isinstance(last, Result)
    return replica, last


@pytest.mark.parametrize("path", EARLIER, ids=lambda path: path.stem)
def test_shares_go_on_as_under_matching_4(path: Path):
    """The members choose matching/5 halfway through a scenario: it ends as it would have without the vote."""
    stays, changes = (replica_of(path, contract="matching/4") for _ in range(2))
    every = steps(path)
    for number, step in enumerate(every):
        changes.contract = "matching/5" if number >= len(every) // 2 else "matching/4"
        expected, found = actual(step.apply(stays)), actual(step.apply(changes))
        for result in (*expected.get("results", ()), *found.get("results", ())):
            if result["status"] == "MAGR":  # matching/5 adds the calculation if both sides have adopted it
                result.pop("calculation", None)
                result.pop("settles", None)
        assert found == expected
    assert changes.state == stays.state


def test_a_result_marks_a_bond_that_only_master_data_or_the_investor_knows():
    assert play("bond_agreed_before_its_terms_change", 2)[1].terms.bond == BondTerms()
    assert play("bond_opened_under_version_4")[1].terms.bond == BondTerms(days_accrued=45)


def test_the_rules_name_what_they_do_not_affirm():
    def unaffirmed(name: str, upto: int) -> list[tuple[str, str, str]]:
        return [(one.field, one.broker, one.investor) for one in play(name, upto)[1].funds[0].unaffirmed]

    assert unaffirmed("bond_accrued_is_calculated", 2)[0] == ("accrued", "170136", "166438")
    assert unaffirmed("bond_factor_of_one_side_is_not_affirmed", 2) == [("factor", "0.8", "")]
    assert unaffirmed("second_currency_of_an_allocation", 3) == [("settlement_amount", "30050000 JPY", "")]


def test_the_diagnosis_gets_the_coupon_terms():
    _, result = play("bond_keeps_an_agreed_settlement_date", 2)
    [answer] = answers(result, Role.INVESTOR)
    assert "broker counts 46 days (170,136), investor counts 45 days (166,438)" in answer.text


def test_days_accrued_are_no_risk_to_settlement():
    _, result = play("bond_days_accrued_are_reported")
    assert not any(map(is_settlement_detail, result.funds[0].differences))
    [answer] = answers(result, Role.INVESTOR)
    assert "days_accrued: broker 45, investor 46, for information" in answer.funds[0].text


@pytest.mark.parametrize("upto", [2, 3, 4])
def test_the_terms_of_an_agreed_trade_are_forgotten_with_it(upto: int):
    replica, result = play("bond_agreed_before_its_terms_change", upto)
    kept = [key for key in replica.state if key.endswith("/security")]
    assert len(kept) == (0 if result.status is TradeStatus.CANCEL_AGREED else 2)
    halves = tuple(one.id for one in replica.state.values() if isinstance(one, Half))
    changes = FORGET["matching/5"](replica.view, halves)
    assert [key for key in kept if changes.get(key, "kept") is not None] == []


def test_a_trade_that_both_sides_adopted_is_instructed_in_its_second_currency():
    path = FOLDER / "second_currency_is_adopted.toml"
    replica, every = replica_of(path), steps(path)
    outcomes = [step.apply(replica) for step in every][-1]
    [agreement] = iter_agreements(replica, [], every[-1].submission, outcomes)
    [fund] = agreement.record.funds
    assert fund.net.amount == 200_000
    assert fund.settlement_amount is not None
    assert (fund.settlement_amount.net.amount, fund.settlement_amount.net.currency) == (30_050_000, "JPY")


def test_a_calculation_divides_by_a_rate_that_is_quoted_the_other_way_round():
    """200,000 dollars at 1.25 dollars for a pound are 160,000 pounds."""
    replica = Replica(contract="matching/5", rules=Rules.model_validate(FREE))
    fund = "F1 1000 commission=20 tax=0 settles=GBP:159984 rate=GBP/USD:1.25"
    replica.apply(submission(BROKER, message({"confirmation": "C1", **SALE, "funds": [fund]})))
    *_, result = replica.apply(submission(BROKER, message({"calculation_request": "Q1", "about": "C1"})))
    converted = result.calculation.funds[0].settlement_amount
    assert (converted.net.amount, converted.rate.value) == (160_000, Decimal("1.25"))


def test_a_settlement_amount_is_withheld_like_the_net_amount():
    """The other side learns the currency at once, and the amount by no way before it has stated its own."""
    rules = Rules.model_validate({"agreeing": {"own_figures_first": True, "resolve": "propose"}, **FREE})
    replica = Replica(contract="matching/5", rules=rules)
    said = submission(INVESTOR, message({"calculation": "K1", **SALE, "funds": [IN_YEN]}))
    [copied] = copies(replica.view, replica.decide(said), said, lambda _: ())
    [allocation] = copied.messages
    assert isinstance(allocation, AllocationInstruction)
    assert allocation.allocations[0].settlement_currency == "JPY"
    replica.apply(said)
    outcomes = [
        *replica.apply(submission(BROKER, message({"notice": "N1", **SALE, "price": "201"}))),
        *replica.apply(submission(BROKER, message({"notice": "N2", **SALE, "replaces": "N1"}))),
        *replica.apply(submission(BROKER, message({"calculation_request": "Q1", "about": "N2"}))),
    ]
    assert outcomes[-1].calculation is not None
    visible = [one.model_dump_json() for one in (allocation, *outcomes)]
    visible.append(str(without_money(figures_of(said.messages[0].funds[0]).values)))
    assert [text for text in visible if "30050001" in text] == []


LIMITS = {"code": "MNMX", "below": 1, "above": 1}


@pytest.mark.parametrize(
    ("compare", "expected"),
    [
        ({"bond": {"factor": LIMITS}}, "factor accepts only one of EXCT, TELL, NUFM"),
        (
            {"second_currency": {"settlement_amount": "TELL"}},
            "settlement_amount accepts only one of EXCT, PTOL",
        ),
        ({"second_currency": {"settlement_amount": {**LIMITS, "holds": "calculation"}}}, "no exchange rate"),
        (
            {
                "fund": {"net": LIMITS},
                "second_currency": {"settlement_amount": {**LIMITS, "holds": "broker"}},
            },
            "give both the same `holds`",
        ),
    ],
)
def test_tolerances_that_make_no_sense_are_rejected(compare: dict[str, Any], expected: str):
    with pytest.raises(ValidationError, match=expected):
        Rules.model_validate({"compare": compare})
