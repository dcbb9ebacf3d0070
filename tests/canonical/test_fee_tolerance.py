"""Fees match within a signed tolerance from matching/8 on. `Desks` puts each record to the release check."""

from decimal import Decimal

import pytest
from pydantic import ValidationError
from scenes.trading.order_desks import Desks
from scenes.trading.trades import BROKER, INVESTOR, message, submission

from canonical.contracts import NEWEST
from canonical.message import Role
from canonical.rules import Rules
from canonical.rules.versioned import list_matching8_settings

CENT = {"code": "MNMX", "below": "0.01", "above": "0.01"}
DOLLAR = {"code": "MNMX", "below": "1", "above": "1"}
TARIFF = {  # a commission of 1, and a fee of 0.21
    "commission": {"tariffs": [{"bands": [{"rate": "0.001"}]}]},
    "fees": [{"kind": "regulatory", "rate": "0.00021"}],
}


def build_desks(contract=NEWEST, holds="investor", by_kind=None, rules=None, **fund):
    fund = {"fees": CENT, "net": DOLLAR} | fund
    fund = {name: one if isinstance(one, str) else one | {"holds": holds} for name, one in fund.items()}
    return Desks(contract, currency="USD", compare={"fund": fund, "fees_by_kind": by_kind}, **rules or {})


def state(charges):
    return {"quantity": "100", "price": "10", "funds": [f"F1 100 tax=0 {charges}"]}


def match(desks, broker, investor):
    """Buy for 1,000 dollars. Return the agreed sum of all charges, or else the fields that break."""
    kinds = "instruction" if investor is None else "instruction calculation"
    desks.send(INVESTOR, kinds, "J", **state(investor or ""))
    if desks.send(BROKER, "notice confirmation", "C", **state(broker)) != "MAGR":
        [fund] = desks.results[-1].funds
        return " ".join(one.field for one in (*fund.differences, *fund.unaffirmed) if not one.within)
    [[part]] = (one.parts for one in desks.records.values())
    for own in (part.label_for(role).figures for role in Role):
        charges = (own.commission, own.consumption_tax, *(fee.charge for fee in own.fees))
        assert 1000 + sum(one.amount for one in charges) == part.figures.net.amount
    return f"{part.figures.net.amount - 1000:.2f}"


@pytest.mark.parametrize(
    ("broker", "investor", "settings", "expected"),
    [
        ("regulatory=0.21", "regulatory=0.2", {}, "1.20"),
        ("regulatory=0.21", "regulatory=0.2", {"holds": "broker"}, "1.21"),
        ("regulatory=0.21", "regulatory=0.2", {"fees": "EXCT"}, "fees"),
        ("regulatory=0.21", "regulatory=0.2", {"net": "EXCT"}, "net"),
        ("regulatory=0.22", "regulatory=0.2", {}, "fees"),
        ("regulatory=0.21", "regulatory=0.2", {"fees": CENT | {"below": "0"}}, "1.20"),
        ("regulatory=0.2", "regulatory=0.21", {"fees": CENT | {"below": "0"}}, "fees"),
        ("levy=1", "levy=0.99", {"fees": {"code": "PTOL", "percent": "1"}}, "1.99"),
        ("levy=1", "levy=0.98", {"fees": {"code": "PTOL", "percent": "1"}}, "fees"),
        # A fee may be rounded to nothing.
        ("regulatory=0.01", "", {}, "1.00"),
        ("regulatory=0.01 net=1001", "", {}, "1.00"),
        ("regulatory=0.21", "", {}, "fees"),
        # The limit bounds the total, each tax, and under `fees_by_kind` each kind.
        ("regulatory=0.21 levy=2.01", "regulatory=0.2 levy=2", {}, "fees"),
        ("regulatory=0.21 stamp=2", "other=2.2", {}, "3.20"),
        ("stamp=2.01 levy=1", "stamp=2 levy=1.01", {}, "4.01"),
        ("stamp=2.02 levy=1", "stamp=2 levy=1.01", {}, "fees"),
        ("stamp=2.01", "transaction_tax=2", {}, "fees"),
        ("stamp=2", "transaction_tax=2", {}, "fees"),
        ("levy=8 regulatory=1.01", "regulatory=9", {}, "10.00"),
        ("levy=8 regulatory=1.01", "regulatory=9", {"by_kind": True}, "fees"),
        ("levy=8 regulatory=1.01", "levy=8 regulatory=1", {"by_kind": True}, "10.00"),
        # An uncompared net amount moves only as far as the fees do.
        ("regulatory=0.21", "regulatory=0.2", {"net": "NUFM"}, "1.21"),
        ("research=8 levy=0.21", "commission=9 levy=0.2", {"net": "NUFM"}, "9.21"),
        ("research=8 levy=0.21", "commission=9 levy=0.2 net=1009.19", {"net": "NUFM"}, "net"),
    ],
)
def test_fees_match_within_their_limit(broker, investor, settings, expected):
    assert match(build_desks(**settings), broker, investor) == expected


@pytest.mark.parametrize(
    ("broker", "settings", "expected"),
    [
        ("commission=1.01", {}, "10.00"),
        ("commission=1.01", {"holds": "broker"}, "10.01"),
        ("commission=1.01", {"net": "EXCT"}, "net"),
        ("commission=1.01", {"by_kind": True}, "fees"),
        ("commission=1.01", {"contract": "matching/7"}, "fees"),
        ("net=1010.02", {"net": CENT}, "net"),
        ("net=1010.01", {"net": "NUFM"}, "net"),
    ],
)
def test_split_fees_agree_if_the_net_amounts_match(broker, settings, expected):
    desks = build_desks(fees="EXCT", commission=CENT, **settings)
    assert match(desks, f"levy=8 regulatory=1 {broker}", "regulatory=9") == expected


@pytest.mark.parametrize(("tax", "expected"), [("0.11", "10.10"), ("0.12", "consumption_tax")])
def test_the_consumption_tax_has_its_own_limit_beside_split_fees(tax, expected):
    desks = build_desks(fees="EXCT", consumption_tax=CENT)
    assert match(desks, f"levy=8 regulatory=1 tax={tax}", "regulatory=9 tax=0.1") == expected


@pytest.mark.parametrize(
    ("broker", "investor", "expected"),
    [
        ("regulatory=0.22", "regulatory=0.2", "1.21"),
        ("regulatory=0.24", "regulatory=0.23", "1.23"),
        ("regulatory=0.23", "regulatory=0.24", "1.24"),
        ("regulatory=0.22 commission=1.1", "regulatory=0.2 commission=1.1", "1.30"),
    ],
)
def test_the_calculation_holds_only_if_its_charges_match_both_sides(broker, investor, expected):
    desks = build_desks(holds="calculation", rules=TARIFF, fees=CENT | {"below": "0.02", "above": "0.02"})
    assert match(desks, broker, investor) == expected


@pytest.mark.parametrize(("fee", "expected"), [("0.22", "1.22"), ("0.23", "fees")])
def test_the_rules_affirm_a_fee_within_its_limit(fee, expected):
    desks = build_desks(rules=TARIFF | {"agreeing": {"auto_affirm": True}})
    assert match(desks, f"regulatory={fee}", None) == expected


def test_fees_in_different_currencies_never_match():
    desks, words = build_desks(), {"isin": "US0378331005"} | state("levy=2")
    desks.send(INVESTOR, "instruction calculation", "J", **words)
    usd, eur = (message({"confirmation": "C", "currency": one} | words) for one in ("USD", "EUR"))
    fund = eur.funds[0].model_copy(update={"price": usd.funds[0].price})
    result = desks.replica.apply(submission(BROKER, usd.model_copy(update={"funds": (fund,)})))[-1]
    assert [one.within for one in result.funds[0].differences if one.field == "fees"] == [False]


@pytest.mark.parametrize("version", range(1, 8))
@pytest.mark.parametrize("holds", ["broker", "calculation"])
def test_an_earlier_version_reads_the_limit_as_exact(version, holds):
    desks = build_desks(f"matching/{version}", holds, rules=TARIFF)
    assert match(desks, "regulatory=0.21", "regulatory=0.2") == "fees"


def test_a_vote_back_reopens_no_agreed_trade():
    match(desks := build_desks(), "regulatory=0.21", "regulatory=0.2")
    desks.replica.contract = "matching/7"
    desks.accept()
    assert (desks.agreed, desks.rejections) == ([("F1", Decimal("1001.2"))], [])


def test_the_limit_needs_matching_8_and_the_holder_of_the_other_amounts():
    assert list_matching8_settings(build_desks().replica.rules) == ("compare.fund.fees",)
    assert list_matching8_settings(build_desks(fees="NUFM").replica.rules) == ()
    with pytest.raises(ValidationError, match="the same `holds`"):
        Rules.model_validate({"compare": {"fund": {"fees": CENT | {"holds": "broker"}, "net": CENT}}})
