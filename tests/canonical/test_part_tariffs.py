"""Each part selects its tariff, in the calculation, the diagnosis and the release check alike."""

from decimal import Decimal

import pytest
from scenes.settlement.release_checks import iter_agreements
from scenes.trading.order_desks import Desks
from scenes.trading.tariff_examples import (
    ALGORITHMIC,
    BY_ACCOUNT,
    BY_FORMAT,
    BY_FUND,
    CALCULATED,
    EXAMPLES,
    EXEMPT,
    FUNDS,
    points,
    tariffs,
)
from scenes.trading.trades import BROKER, INVESTOR, Replica, message, submission

from canonical.rules import Rules
from node.pipeline.settlement.status.fund_status import describe_finding

AT_4, AT_10, MIXED = [56_935_040, 28_467_520], [56_972_601, 28_486_300], [56_953_820, 28_467_520]
STATED_AT_4 = ["F1 20000 commission=22764", "F2 10000 commission=11382"]


class Firms(Desks):
    """Both firms, with one trade in yen."""

    def broker(self, kinds, name, **words):
        """Send a message of the broker."""
        return self.send(BROKER, kinds, name, [("common", "T")], **{"currency": "JPY"} | words)

    def manager(self, kinds, name, **words):
        """Send a message of the asset manager."""
        return self.send(
            INVESTOR, kinds, name, [("common", "T")], **{"currency": "JPY", "funds": FUNDS} | words
        )

    @property
    def nets(self):
        """The agreed net amounts, in the order of the funds' codes."""
        return [net for _, net in self.agreed]

    @property
    def breaks(self):
        """The place and field of each difference."""
        last = self.results[-1]
        levels = [("block", last.block), *((one.account.code, one) for one in last.funds)]
        return [(name, one.field) for name, state in levels for one in state.differences]

    def list_departures(self, field):
        """List how the broker departs from the rules, which the asset manager must follow."""
        causes = [one for one in self.results[-1].diagnosis.causes if one.field == field]
        assert all(each.agreed for one in causes for each in one.investor.conventions[0].choices)
        return [(each.aspect, each.value) for one in causes for each in one.broker.conventions[0].choices]


@pytest.mark.parametrize("name", EXAMPLES)
def test_an_agreement_is_calculated(name):
    rules, trade, funds, nets = EXAMPLES[name]
    firms = Firms(agreeing=CALCULATED, **rules)
    firms.broker("notice", "N", **trade)
    firms.manager("instruction", "J", funds=funds, **trade)
    assert firms.nets == list(map(Decimal, nets))


def test_a_block_charge_is_spread_over_the_parts_of_its_own_tariff():
    flat = {"bands": [{"flat": 3000}]}
    firms = Firms(
        agreeing=CALCULATED,
        consumption_tax={"level": "block", "exempt_funds": ["F3"]},
        **tariffs(points(10, funds=["F2"]), flat, level="block"),
    )
    firms.broker("notice", "N", quantity="400", price="1000")
    firms.manager("instruction", "J", quantity="400", price="1000", funds=["F1 200", "F2 100", "F3 100"])
    assert firms.nets == [200_000 + 2000 + 200, 100_000 + 100 + 10, 100_000 + 1000]


@pytest.mark.parametrize(
    ("code", "broker", "manager", "nets"),
    [
        ("EXCT", None, None, AT_10),
        ("EXCT", None, "algorithmic", AT_4),
        ("EXCT", "algorithmic", None, AT_4),
        ("EXCT", "basic", "algorithmic", []),
        ("EXCT", "principal", "algorithmic", AT_4),
        ("EXCT", "principal", None, AT_10),
        ("CPOP", None, "algorithmic", []),
        ("CPOP", "basic", "algorithmic", []),
        ("CPOP", "algorithmic", "algorithmic", AT_4),
        ("NUFM", "basic", "algorithmic", AT_10),
    ],
)
@pytest.mark.parametrize("by_fund", [False, True])
def test_either_format_counts_and_two_are_a_break(code, broker, manager, nets, by_fund):
    firms = Firms(agreeing=CALCULATED, compare={"block": {"order_format": code}}, **ALGORITHMIC)
    firms.broker("notice", "N", order_format=broker)
    stated = (
        {"funds": [f"{one} format={manager}" for one in FUNDS]}
        if by_fund and manager
        else {"order_format": manager}
    )
    firms.manager("instruction", "J", **stated)
    assert (firms.nets, firms.breaks) == (nets, [] if nets else [("block", "order_format")])


@pytest.mark.parametrize(("second", "nets"), [("algorithmic", MIXED), (None, MIXED), ("basic", [])])
def test_single_confirmations_are_compared_with_their_own_fund(second, nets):
    firms = Firms(agreeing={"auto_affirm": True}, **BY_FORMAT)
    firms.broker("notice", "N")
    firms.manager(
        "instruction", "J", order_format="discretionary", funds=["F1 20000", "F2 10000 format=algorithmic"]
    )
    first = {"funds": ["F1 20000 commission=39837"], "order_format": "discretionary"}
    assert firms.broker("confirmation", "K1", block=False, **first) == "PEND"
    firms.broker("confirmation", "K2", block=False, funds=STATED_AT_4[1:], order_format=second)
    assert (firms.nets, firms.breaks) == (nets, [] if nets else [("F2", "order_format")])
    firms.affirm("K2")
    assert firms.nets == MIXED


def test_another_format_needs_consent():
    firms = Firms(agreeing=CALCULATED, **ALGORITHMIC)
    firms.broker("notice", "N")
    firms.manager("instruction", "J")
    funds = ["F1 20000", "F2 10000 format=algorithmic"]
    assert (firms.manager("instruction", "J2", replaces="J", funds=funds), firms.nets) == ("CREQ", AT_10)
    firms.broker("change_response", "Y", answers="J2", agreed=True)
    assert firms.nets == [AT_10[0], AT_4[1]]


def test_a_late_message_cannot_change_the_tariff_unasked():
    firms = Firms(agreeing=CALCULATED, **ALGORITHMIC)
    firms.broker("notice", "N")
    firms.manager("instruction", "J")
    status = firms.manager("calculation", "C", funds=STATED_AT_4, order_format="algorithmic")
    assert (status, firms.nets) == ("rejected", AT_10)


def test_a_format_outlives_a_consent_and_an_adoption():
    firms = Firms(**ALGORITHMIC)
    firms.broker("notice confirmation", "S", funds=FUNDS)
    firms.manager("instruction calculation", "J", order_format="algorithmic")
    firms.broker("notice confirmation", "S2", replaces="S", funds=["F1 20000 commission=0", "F2 10000"])
    firms.manager("change_response", "Y", answers="S2", agreed=True)
    firms.broker("calculation_request", "C", about="S2", adopts=True)
    firms.manager("change_response", "Y2", answers="C", agreed=True)
    assert firms.nets == AT_4


@pytest.mark.parametrize("stated", [False, True])
def test_combined_orders_in_two_formats_need_each_funds_own(stated):
    desks = Desks(agreeing=CALCULATED, **ALGORITHMIC)
    desks.fill("a", 600, order_format="basic")
    desks.fill("b", 400, order_format="algorithmic")
    funds = ["F1 600 format=basic", "F2 400 format=algorithmic"] if stated else ["F1 600", "F2 400"]
    links = [("client_order", "a"), ("client_order", "b")]
    desks.send(INVESTOR, "instruction", "J", links, quantity="1000", price="10", funds=funds)
    assert desks.agreed == [("F1", 6006), ("F2", Decimal("4001.6"))] * stated
    assert [one.field for one in desks.results[-1].problems] == ["order_format"] * (not stated)


@pytest.mark.parametrize(
    ("rules", "manager", "field", "departure"),
    [
        (BY_FUND, "commission=8536", "commission", ("tariff", "any any")),
        (ALGORITHMIC, "commission=11382 format=algorithmic", "commission", ("tariff", "any any")),
        (EXEMPT, "tax=0", "consumption_tax", ("exemption", "none")),
    ],
)
def test_the_diagnosis_names_what_the_broker_has_overlooked(rules, manager, field, departure):
    firms = Firms(**rules)
    firms.broker("notice confirmation", "S", funds=FUNDS)
    firms.manager("calculation", "J", funds=["F1 20000", f"F2 10000 {manager}"])
    assert firms.list_departures(field) == [departure]


def test_the_diagnosis_finds_parts_that_were_not_charged_together():
    firms, trade = Firms(**BY_ACCOUNT), {"quantity": "800", "price": "2005"}
    firms.broker(
        "notice confirmation",
        "S",
        funds=["F1 400 price=2000 commission=9200", "F1 400 price=2010 commission=9246"],
        **trade,
    )
    firms.manager(
        "calculation",
        "J",
        funds=["F1 400 price=2000 commission=8296", "F1 400 price=2010 commission=8338 tax=834"],
        **trade,
    )
    assert firms.list_departures("commission") == [("level", "fund")]


@pytest.mark.parametrize("order_format", ["algorithmic", "basic"])
def test_version_6_holds_only_if_the_ignored_format_changes_the_amount(order_format):
    replica = Replica(
        contract="matching/6", rules=Rules.model_validate({"agreeing": CALCULATED, **ALGORITHMIC})
    )
    notice = submission(BROKER, message({"notice": "N"}))
    split = submission(INVESTOR, message({"instruction": "J", "funds": FUNDS, "order_format": order_format}))
    replica.apply(notice)
    [agreement] = iter_agreements(replica, [notice], split, replica.apply(split))
    held = agreement.check()
    assert list(held) == (["F1", "F2"] if order_format == "algorithmic" else [])
    if held:
        (english, japanese), _ = describe_finding(held["F1"])
        assert all(one in english for one in ("56,972,601", "56,935,040", "asset manager", "algorithmic"))
        assert "アルゴリズム" in japanese
        assert held["F1"].code == "unconfirmed", "earlier releases have texts for this code"
