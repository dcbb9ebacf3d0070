"""Only rounding gets a tolerance, of its own size and in its own currency. Every cause has its advice."""

from decimal import Decimal

import pytest
from scenes.trading.amended_trades import figures, report
from scenes.trading.trades import BROKER, INVESTOR, Replica, message, submission

from canonical.contracts import NEWEST
from canonical.rules import Rules
from canonical.rules.reading import read_rules
from node.core.rules.mandate import measure_changes, parse_bounds
from node.core.rules.rounding_term import build_rounding_term, describe_loss, fit_to_mandate
from node.core.rules.rule_cures import RoundingTolerance, RuleCure, apply_cure, withdraw_cure
from node.reporting.breaks.base.touch_causes import TouchCause
from node.reporting.breaks.open_trades.rounding import choose_holder, find_rounding
from node.reporting.breaks.touches.cures import CURES, choose_step, describe_cure, name_cause

TARIFF = Rules.model_validate({"commission": {"tariffs": [{"bands": [{"rate": "0.001"}]}]}}, strict=False)
CENT = RuleCure((RoundingTolerance("USD", "fund", "net", Decimal("0.01")),))


def match(rules, commissions, price="1002.5"):
    """Match 300, 300 and 400 shares. At 0.1 %, the manager rounds 300.75, 300.75 and 401 yen down."""
    replica, funds = Replica(stored=True, rules=rules), ["A 300", "B 300", "C 400"]
    charged = [f"{fund} commission={one}" for fund, one in zip(funds, commissions, strict=True)]
    for lei, step in (
        (INVESTOR, figures("J", funds, price="1002.5")),
        (BROKER, report("S", charged, price=price)),
    ):
        outcomes = replica.apply(submission(lei, *map(message, step.messages)))
    return outcomes[-1]


@pytest.mark.parametrize(
    ("rules", "commissions"),
    [
        pytest.param(Rules(), (301, 301, 401), id="half up"),
        pytest.param(Rules(), (300, 300, 402), id="the block's, with the rest to the largest fund"),
        pytest.param(TARIFF, (301, 301, 401), id="half up, by the tariff"),
        pytest.param(TARIFF, (301, 300, 401), id="the block's by the tariff, shared out"),
    ],
)
def test_rounding_is_cured_and_a_larger_difference_still_stops(rules, commissions):
    found = find_rounding(match(rules, commissions))
    assert found == (("JPY", "fund", "commission", 1), ("JPY", "fund", "net", 1))
    cured = apply_cure(rules, RuleCure(found))
    assert [match(cured, one).status for one in (commissions, (302, 300, 401))] == ["MAGR", "MISM"]


@pytest.mark.parametrize(
    ("rules", "commissions", "price"),
    [
        pytest.param(Rules(), (302, 302, 401), "1002.5", id="two units in two funds"),
        pytest.param(Rules(), (300, 300, 404), "1002.5", id="more than all remainders"),
        pytest.param(TARIFF, (299, 300, 401), "1002.5", id="no rounding of the tariff"),
        pytest.param(Rules(), (301, 300, 401), "1002.51", id="another price"),
    ],
)
def test_a_real_difference_has_no_cure_however_small(rules, commissions, price):
    result = match(rules, commissions, price)
    assert (result.status, find_rounding(result)) == ("MISM", ())


LEVY = Rules.model_validate({"fees": [{"kind": "levy", "rate": "0.001"}]}, strict=False)  # 300.75 yen


def match_fees(rules, broker, manager, contract=NEWEST):
    replica = Replica(stored=True, rules=rules, contract=contract)
    for lei, build, fees in ((INVESTOR, figures, manager), (BROKER, report, broker)):
        step = build("M", [f"A 1000 {fees}"], price="300.75")
        outcomes = replica.apply(submission(lei, *map(message, step.messages)))
    return outcomes[-1].model_copy(update={"contract": contract})


@pytest.mark.parametrize("rules", [Rules(), LEVY])
@pytest.mark.parametrize(
    ("broker", "manager", "limit"),
    [("levy=301", "levy=300", 1), ("levy=301", "other=300", 1), ("levy=301 stamp=6", "levy=300 stamp=5", 2)],
)
def test_rounded_fees_are_cured_within_a_mandate_from_matching_8_on(rules, broker, manager, limit):
    found = find_rounding(match_fees(rules, broker, manager))
    assert found == (("JPY", "fund", "fees", limit), ("JPY", "fund", "net", limit))
    cured = apply_cure(rules, RuleCure(found))
    sent = (broker, broker.replace("301", "302"))
    assert [match_fees(cured, one, manager).status for one in sent] == ["MAGR", "MISM"]
    assert measure_changes([(rules, apply_cure(rules, RuleCure(found[:1])))]) == parse_bounds(
        [f"JPY={limit}"]
    )
    assert find_rounding(match_fees(rules, broker, manager, "matching/7")) == ()


@pytest.mark.parametrize(
    ("rules", "broker", "manager"),
    [
        pytest.param(LEVY, "levy=303", "levy=300", id="another rate"),
        pytest.param(LEVY, "levy=299", "levy=300", id="no rounding of the rate"),
        pytest.param(Rules(), "levy=302", "levy=300", id="two units"),
        pytest.param(Rules(), "levy=302", "other=300", id="two units of unknown kind"),
        pytest.param(Rules(), "levy=300 exchange=1", "levy=300", id="a missing fee"),
        pytest.param(Rules(), "stamp=301", "transaction_tax=300", id="another tax"),
    ],
)
def test_another_fee_has_no_cure(rules, broker, manager):
    result = match_fees(rules, broker, manager)
    assert (result.status, find_rounding(result)) == ("MISM", ())


def match_francs(rules, broker, manager, currency="CHF"):
    """Match 1,000 shares at 30.05. Each side's charges are 30.05 of commission, unless it says otherwise."""
    replica = Replica(stored=True, rules=rules)
    for lei, build, charges in ((INVESTOR, figures, manager), (BROKER, report, broker)):
        step = build("M", [f"A 1000 commission=30.05 tax=0 {charges}"], price="30.05", currency=currency)
        outcomes = replica.apply(submission(lei, *map(message, step.messages)))
    return outcomes[-1].model_copy(update={"contract": NEWEST})


SWISS_TARIFF = {
    "commission": {"tariffs": [{"bands": [{"rate": "0.001"}]}]},
    "fees": [{"kind": "stamp", "rate": "0.00075"}],  # 22.5375 francs
}


@pytest.mark.parametrize("rules", [Rules(), Rules.model_validate(SWISS_TARIFF, strict=False)])
@pytest.mark.parametrize(
    ("broker", "manager"),
    [
        ("stamp=22.55", "stamp=22.53"),
        ("stamp=22.53", "stamp=22.50"),
        ("stamp=22.55", "other=22.53"),
        ("stamp=22.55 exchange=1.50", "stamp=22.53 exchange=1.48"),
        ("tax=2.45", "tax=2.43"),
        ("commission=18.05", "commission=18.03"),
        ("commission=18.00 tax=1.40 stamp=22.50", "commission=18.04 tax=1.44 stamp=22.54"),
        ("stamp=22.53 net=30102.60", "stamp=22.53 net=30102.58"),
    ],
)
def test_five_centimes_are_rounding_in_every_charge(rules, broker, manager):
    found = find_rounding(result := match_francs(rules, broker, manager))
    assert (result.status, bool(found)) == ("MISM", True)
    term = build_rounding_term(rules, ["CHF"], with_fees=True, seen=found)
    cured = apply_cure(rules, RuleCure((*found, *term)))
    assert match_francs(cured, broker, manager).status == "MAGR"
    assert match_francs(cured, "stamp=22.55", "stamp=22.50").status == "MISM"


@pytest.mark.parametrize(
    ("broker", "manager", "currency"),
    [
        pytest.param("stamp=22.55", "stamp=22.53", "EUR", id="another currency"),
        pytest.param("stamp=22.55", "stamp=22.50", "CHF", id="a whole coin"),
        pytest.param("stamp=22.54", "stamp=22.52", "CHF", id="neither is rounded"),
        pytest.param("stamp=22.54", "other=22.52", "CHF", id="neither is rounded, under another label"),
        pytest.param("tax=0.02", "tax=0", "CHF", id="a charge that one firm lacks"),
    ],
)
def test_another_difference_of_centimes_is_no_rounding(broker, manager, currency):
    result = match_francs(Rules(), broker, manager, currency)
    assert (result.status, find_rounding(result)) == ("MISM", ())


def test_five_centimes_in_one_charge_widen_the_term_for_all_charges_in_francs():
    found = find_rounding(match_francs(Rules(), "stamp=22.55", "stamp=22.53"))
    term = build_rounding_term(Rules(), ["CHF", "EUR"], with_fees=True, seen=found)
    commissions = {one.currency: str(one.limit) for one in term if one.field == "commission"}
    assert commissions == {"CHF": "0.04", "EUR": "0.01"}


@pytest.mark.parametrize("net", ["EXCT", {"code": "MNMX", "below": 5, "above": 0}])
def test_a_cure_leaves_other_currencies_alone_and_can_be_withdrawn(net):
    rules = Rules.model_validate({"currency": "JPY", "compare": {"fund": {"net": net}}}, strict=False)
    cured = apply_cure(rules, CENT)
    limits = [
        read_rules(cured, one, is_in_tokyo=True).compare.fund.net.above for one in ("USD", "JPY", "EUR")
    ]
    assert limits == [Decimal("0.01"), 0, None]
    assert (apply_cure(cured, CENT), withdraw_cure(cured, "USD")) == (cured, rules)


@pytest.mark.parametrize("cause", TouchCause)
def test_each_cause_has_a_row_and_says_who_must_change_what(cause):
    assert cause in CURES
    assert all(one.en and one.ja != one.en for one in (name_cause(cause), describe_cure(cause)))


def add_term(rules, *currencies):
    return apply_cure(rules, RuleCure(build_rounding_term(rules, currencies, with_fees=True)))


@pytest.mark.parametrize(
    ("broker", "currency", "status"),
    [
        ("commission=301 levy=301", "JPY", "MAGR"),
        ("commission=299 levy=299", "JPY", "MAGR"),
        ("commission=302 levy=300", "JPY", "MISM"),
        ("commission=300 levy=302", "JPY", "MISM"),
        ("commission=301 levy=300", "USD", "MISM"),
    ],
)
def test_the_term_tolerates_a_unit_on_each_amount_in_its_currencies(broker, currency, status):
    assert match_fees(add_term(Rules(), currency), broker, "commission=300 levy=300").status == status


@pytest.mark.parametrize(
    ("net", "loss"),
    [
        ("EXCT", "at most 5 JPY, 0.005 KWD, 0.05 USD on"),
        ({"code": "MNMX", "below": 0, "above": 100}, "at most 100 JPY, 0.005 KWD, 0.05 USD on"),
        ({"code": "PTOL", "percent": 1}, "no fixed limit"),
        ("NUFM", "no fixed limit"),
    ],
)
def test_the_term_narrows_nothing_and_states_the_loss_under_the_whole_rules(net, loss):
    rules = Rules.model_validate({"currency": "JPY", "compare": {"fund": {"net": net}}}, strict=False)
    term = build_rounding_term(rules, ["USD", "JPY", "KWD"], with_fees=True)
    [sentence] = describe_loss(apply_cure(rules, RuleCure(term)), term)
    assert loss in sentence


@pytest.mark.parametrize(
    ("mandate", "needed"),
    [
        pytest.param(["JPY=9", "USD=1"], ["JPY=5", "USD=0.05"], id="wide"),
        pytest.param(["JPY=2", "USD=0.01"], ["JPY=2", "USD=0.01"], id="narrow"),
        pytest.param(["USD=0.05"], ["USD=0.05"], id="without a currency"),
        pytest.param(["JPY=1"], ["JPY=5", "USD=0.05"], id="the key is needed anyway"),
    ],
)
def test_the_term_stays_within_a_mandate_that_covers_the_difference(mandate, needed):
    term = build_rounding_term(Rules(), ["USD", "JPY"], with_fees=True)
    cure = RuleCure(fit_to_mandate(term, CENT.tolerances, parse_bounds(mandate)))
    assert measure_changes([(Rules(), apply_cure(Rules(), cure))]) == parse_bounds(needed)


@pytest.mark.parametrize(
    ("cause", "signed", "can_accept", "step"),
    [
        ("unaffirmed", {}, True, "auto_affirm"),
        ("unaffirmed", {"own_figures_first": True}, True, None),
        ("unconfirmed", {}, True, "confirm_by_acceptance"),
        ("unconfirmed", {}, False, "confirm_by_calculation"),
        ("unconfirmed", {"confirm_by_calculation": True}, True, "confirm_by_calculation"),
    ],
)
def test_only_a_step_that_can_apply_is_chosen(cause, signed, can_accept, step):
    rules = Rules.model_validate({"commission": TARIFF.commission, "agreeing": signed}, strict=False)
    assert choose_step(TouchCause(cause), rules, can_accept=can_accept) == step


@pytest.mark.parametrize(
    ("limit", "commissions"), [({"minimum": "305"}, (305, 305, 401)), ({"maximum": "400"}, (300, 300, 400))]
)
def test_a_limit_of_the_tariff_that_one_side_ignores_is_no_rounding(limit, commissions):
    tariff = {"bands": [{"rate": "0.001"}], **limit}
    result = match(Rules.model_validate({"commission": {"tariffs": [tariff]}}, strict=False), commissions)
    assert (result.status, result.diagnosis.causes[0].kind, find_rounding(result)) == (
        "MISM",
        "explained",
        (),
    )


@pytest.mark.parametrize(
    ("rules", "rounding", "holder"),
    [(Rules(), "down", "broker"), (TARIFF, "down", "investor"), (TARIFF, "half_up", "broker")],
)
def test_the_brokers_amounts_settle_unless_only_the_managers_follow_the_tariff(rules, rounding, holder):
    if rules.commission:
        commission = {"tariffs": rules.commission.tariffs, "rounding": rounding}
        rules = Rules.model_validate({"commission": commission}, strict=False)
    assert choose_holder(match(rules, (301, 301, 401))) == holder
