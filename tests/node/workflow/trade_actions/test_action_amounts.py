"""Corrected and accepted amounts must add up, and approval limits go by currency."""

from decimal import Decimal

import pytest
from scenes.nodes.network_setup import INVESTOR
from scenes.trading.trades import message

from canonical.message import Message, Role
from canonical.trade import FundFigures, Side
from node.consortium.setup.page_settings import Act, ApprovalSettings
from node.workflow.trade_actions.amounts import list_wrong_amounts
from node.workflow.trade_actions.approval import needs_approval
from node.workflow.trade_actions.corrections import CorrectionForm, FigureFault, build_correction
from node.workflow.trade_actions.effect import ActionEffect
from node.workflow.trade_actions.offers import PartyTradeState, build_actions
from node.workflow.trade_actions.preview import list_changes


def stated(kind: str = "confirmation", side: Side = Side.BUY, **amounts: int) -> Message:
    """1,400 shares at 1,000 yen, without a gross amount unless one is given."""
    plain = message({kind: "R1", "block": False, "funds": ["F1 20000"]})
    every = {"commission": 130, "consumption_tax": 13, "net": 1_400_143} | amounts
    fund = {name: {"amount": Decimal(value), "currency": "JPY"} for name, value in every.items()}
    fund["price"] = {"value": Decimal(1000), "currency": "JPY"}
    figures = FundFigures.model_validate(
        {**fund, "account": plain.funds[0].account, "quantity": Decimal(1400)}
    )
    return plain.model_copy(
        update={"funds": (figures,), "terms": plain.terms.model_copy(update={"side": side})}
    )


MANAGERS = stated("calculation", commission=100, consumption_tax=10, net=1_400_110)


def correct(own: Message, typed: dict[str, str]) -> CorrectionForm:
    state = PartyTradeState("T", 1, Role.BROKER, ((own,),), (MANAGERS,))
    return build_correction(state, {f"jasdec:F1/0/{name}": text for name, text in typed.items()})


@pytest.mark.parametrize(
    ("own", "typed", "net"),
    [
        (stated(), {"commission": "100", "net": "1,400,143"}, 1_400_113),
        (stated(side=Side.SELL, net=1_399_857), {"commission": "100"}, 1_399_887),
        (stated(), {"price": "1001"}, 1_401_543),
        (stated(gross=1_400_000), {"quantity": "1500"}, 1_500_143),
        (stated(net=1_400_145), {"commission": "100"}, 1_400_115),  # from a rounded average price
        (stated(net=14_001_430), {"commission": "100"}, 1_400_113),
        (stated(), {"net": "1400144"}, 1_400_144),
        (stated(commission=101, consumption_tax=10, net=1_400_110), {"commission": "100"}, 1_400_110),
    ],
)
def test_the_net_amount_follows_a_correction(own: Message, typed: dict[str, str], net: int):
    assert correct(own, typed).offer.funds[0].net.amount == net


@pytest.mark.parametrize(
    ("own", "name", "text", "fault", "calculated"),
    [
        (stated(), "net", "14,001,430", FigureFault.ARITHMETIC, "1400143"),
        (stated(), "net", "-1400143", FigureFault.ARITHMETIC, "1400143"),
        (stated(gross=1_400_000), "gross", "140,000", FigureFault.ARITHMETIC, "1400000"),
        (stated(), "quantity", "9" * 17, FigureFault.RANGE, ""),
    ],
)
def test_a_mistyped_amount_is_not_sent(
    own: Message, name: str, text: str, fault: FigureFault, calculated: str
):
    form = correct(own, {name: text})
    assert form.offer is None
    faults = [(one.name, one.fault, one.calculated) for one in form.funds[0].figures if one.fault]
    assert faults == [(name, fault, calculated)]


@pytest.mark.parametrize(("net", "expected"), [(14_001_430, [1_400_143]), (1_400_143, [])])
def test_no_action_agrees_to_a_mistyped_amount(net: int, expected: list[int]):
    theirs, found = (stated(net=net),), {}
    for state in (
        PartyTradeState("T", 1, Role.INVESTOR, ((MANAGERS,),), theirs),
        PartyTradeState("T", 1, Role.INVESTOR, (), theirs),
        PartyTradeState("T", 1, Role.INVESTOR, (), (stated(),), asked=theirs),
    ):
        for offer in build_actions(state):
            found[offer.act] = [one.error.expected for one in list_wrong_amounts(state, offer)]
    assert found == {"accept": expected, "affirm": expected, "consent": expected, "refuse": []}


@pytest.mark.parametrize(
    ("amounts", "waits"),
    [
        ({"JPY": 24_999_999}, False),
        ({"JPY": 25_000_000}, True),
        ({"USD": 149_999}, False),
        ({"USD": 24_090_000}, True),
        ({"GBP": 1}, True),
        ({"USD": 160_000, "JPY": 24_000_000}, True),
        ({}, True),
    ],
)
def test_each_currency_has_its_limit(amounts: dict[str, Decimal], *, waits: bool):
    effect = ActionEffect(frozenset({Act.ACCEPT}), amounts)
    rule = ApprovalSettings(institution=INVESTOR, above={"JPY": 25_000_000, "USD": 150_000})
    assert needs_approval([rule], effect) is waits


def test_accept_marks_the_amounts_that_it_removes():
    parts = ["F1 10000 price=2845 stamp=200 accrued=5", "F1 10000 price=2846"]
    own = message({"calculation": "A1", "block": False, "funds": parts})
    theirs = message({"confirmation": "R1", "block": False, "funds": ["F1 20000"]})
    state = PartyTradeState("T", 1, Role.INVESTOR, ((own,),), (theirs,))
    changes = list_changes(state, build_actions(state)[0])
    assert {"fees", "accrued"} <= {one.field for one in changes}
    assert [one.after for one in changes if one.field == "net"] == ["56972601", ""]
