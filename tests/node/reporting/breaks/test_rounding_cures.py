"""Only rounding gets a tolerance, of its own size and in its own currency. Every cause has its advice."""

from decimal import Decimal

import pytest
from scenes.trading.amended_trades import figures, report
from scenes.trading.trades import BROKER, INVESTOR, Replica, message, submission

from canonical.contracts import NEWEST
from canonical.rules import Rules
from canonical.rules.reading import read_rules
from node.core.rules.mandate import measure_change, parse_bounds
from node.core.rules.rule_cures import RoundingTolerance, RuleCure, apply_cure, withdraw_cure
from node.reporting.breaks.cures import CURES, describe_cure, name_cause
from node.reporting.breaks.rounding import find_rounding
from node.reporting.breaks.touch_causes import TouchCause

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
    assert measure_change([rules], apply_cure(rules, RuleCure(found[:1]))) == parse_bounds([f"JPY={limit}"])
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
