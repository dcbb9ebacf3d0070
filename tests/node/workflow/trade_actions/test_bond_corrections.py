"""Corrections and adoptions on the page keep a bond's terms and a second currency."""

from decimal import Decimal
from typing import Any

from scenes.trading.trades import message

from canonical.message import Message, Role
from canonical.trade import BondTerms, FundFigures
from node.workflow.trade_actions.corrections import CorrectionForm, FigureFault, build_correction
from node.workflow.trade_actions.offers import PartyTradeState, build_actions


def usd(amount: str) -> dict[str, Any]:
    return {"amount": Decimal(amount), "currency": "USD"}


def in_yen(amount: str) -> dict[str, Any]:
    rate = {"unit_currency": "USD", "quoted_currency": "JPY", "value": Decimal(150)}
    return {"net": {"amount": Decimal(amount), "currency": "JPY"}, "rate": rate}


def figures(kind: str, days: int = -4, **changes: Any) -> Message:
    """A purchase of 100,000 at 98 % with a factor of 0.5, ex-dividend, settled in yen."""
    plain = message({kind: "R1", "block": False, "funds": ["F1 20000"]})
    fund = {
        **{"account": plain.funds[0].account, "quantity": Decimal(100_000), "gross": usd("49000")},
        **{
            "price": {"value": Decimal("0.98"), "currency": "USD"},
            "accrued": usd("-20"),
            "net": usd("48980"),
        },
        **{"commission": usd("0"), "consumption_tax": usd("0"), "settlement_amount": in_yen("7347000")},
        **changes,
    }
    terms = plain.terms.model_copy(update={"bond": BondTerms(factor=Decimal("0.5"), days_accrued=days)})
    return plain.model_copy(update={"terms": terms, "funds": (FundFigures.model_validate(fund),)})


def state(own: Message) -> PartyTradeState:
    return PartyTradeState("T", 1, Role.BROKER, ((own,),), (figures("calculation"),))


WRONG = figures("confirmation", -5, accrued=usd("-25"), net=usd("48975"), settlement_amount=in_yen("7346250"))


def typed(**texts: str) -> CorrectionForm:
    return build_correction(state(WRONG), {f"jasdec:F1/0/{name}": text for name, text in texts.items()})


def test_a_bond_is_corrected_in_percent_with_signed_interest():
    assert [one.typed for one in typed().funds[0].figures if one.name == "price"] == ["98"]
    [[sent]] = typed(price="98%", accrued="-20", settlement_amount="7,347,000").offer.groups
    assert sent.funds == figures("calculation").funds
    assert sent.terms.bond == BondTerms(factor=Decimal("0.5"), days_accrued=-4)
    dearer = typed(price="98.5", settlement_amount="7,383,750").offer  # (49,250 - 25) x 150
    assert dearer.groups[0][0].terms == WRONG.terms
    assert dearer.funds[0].price.value == Decimal("0.985")


def test_accrued_interest_follows_the_face_amount_unless_it_is_typed():
    [doubled] = typed(quantity="200,000", settlement_amount="14,692,500").offer.funds
    assert (doubled.accrued.amount, doubled.net.amount) == (-50, 97_950)
    [stated] = typed(quantity="200,000", accrued="-40", settlement_amount="14,694,000").offer.funds
    assert (stated.accrued.amount, stated.net.amount) == (-40, 97_960)


def test_a_stale_settlement_amount_is_not_sent():
    form = typed(accrued="-20")
    assert form.offer is None
    faults = {one.name: one.fault for one in form.funds[0].figures if one.fault}
    assert faults == {"settlement_amount": FigureFault.CONVERSION}


def test_adopted_figures_bring_their_days_accrued():
    [offer] = build_actions(state(WRONG))
    [[sent]] = offer.groups
    assert (sent.terms.bond, sent.funds) == (figures("calculation").terms.bond, figures("calculation").funds)


def test_adopting_another_currency_leaves_out_the_old_cash_account():
    details = {"broker": {"agent": "AGNTJPJT", "account": "9", "cash_account": "USD-1"}}
    [offer] = build_actions(state(figures("confirmation", settlement_amount=None, settlement=details)))
    [fund] = offer.groups[0][0].funds
    assert fund.settlement_amount.net.currency == "JPY"
    assert (fund.settlement.broker.account, fund.settlement.broker.cash_account) == ("9", None)
