"""Instructions for bonds and for payments in another currency, as a custodian reads them."""

import re
from dataclasses import replace
from datetime import date
from decimal import Decimal

import pytest
from instruction_samples import assert_valid, instruction
from lxml import etree
from scenes.settlement.custodians import custodian_of
from scenes.settlement.release_checks import rebuild_funds
from scenes.trading.trades import BROKER, INVESTOR, Replica, message, submission

from canonical.amounts import Charge, Money, Price
from canonical.message import Affirmation, Role
from canonical.result import Result
from canonical.security import SecurityKind
from canonical.settlement.answer import CustodianAnswer, SettledPart
from canonical.settlement.instruction import Movement, QuantityType
from canonical.settlement.next_step import Instructed, Standing, build_cancellation, next_instruction
from canonical.settlement.quantity_type import KindDoubt, KindEvidence, KindStatement, decide_quantity_type
from canonical.settlement.reconciliation import Tally
from canonical.settlement.standing_details import StandingDetail, Traded, chosen
from canonical.settlement.would_fail import UNCONVERTED, lacking
from canonical.trade import BondTerms, ExchangeRate, Settlement, SettlementAmount

FACE, UNITS = QuantityType.FACE_AMOUNT, QuantityType.UNITS


def money(text, kind=Money):
    amount, currency = text.split()
    return kind(amount=Decimal(amount), currency=currency)


def gilt(movement=Movement.RECEIVE, **changes):
    """1,000,000 at 98.5 % with a factor of 1.25, five days before the coupon."""
    plain = instruction(movement)
    figures = {
        "terms": replace(plain.terms, bond=BondTerms(factor=Decimal("1.25"), days_accrued=-5)),
        "quantity": Decimal(1_000_000),
        "quantity_type": FACE,
        "price": Price(value=Decimal("0.985"), currency="GBP"),
        "gross": None,
        "commission": money("0 GBP", Charge),
        "consumption_tax": money("0 GBP", Charge),
        "accrued": money("-686.81 GBP"),
        "net": money("1230563.19 GBP"),
    }
    return replace(plain, **{**figures, **changes})


def sale_in_yen(rate=("EUR", "JPY", "162.5")):
    plain = instruction(Movement.DELIVER)
    return replace(
        plain,
        net=money("18771547 JPY"),
        settlement_currency="JPY",
        original_net=plain.net,
        exchange_rate=rate
        and ExchangeRate(unit_currency=rate[0], quoted_currency=rate[1], value=Decimal(rate[2])),
    )


def written(standard, sent):
    custodian = custodian_of(standard, {})
    for one in (build_cancellation(sent), sent):
        [raw] = custodian.instruct(one)
        [read] = custodian.decode(raw)
        assert read.problems == read.objections == ()
        assert_valid(raw, standard)
    return raw.decode()


def element(text, name):
    found = next(etree.fromstring(text.encode()).iter(f"{{*}}{name}"))
    return " ".join(
        filter(None, (part for one in found.iter() for part in (one.get("Ccy"), (one.text or "").strip())))
    )


def test_an_ex_dividend_bond_in_mt():
    lines = written("mt", gilt()).split()
    assert {
        ":90A::DEAL//PRCT/98,5",
        ":99A::DAAC//N005",
        ":92A::CUFC//1,25",
        ":36B::SETT//FAMT/1000000,",
        ":19A::DEAL//GBP1231250,",
        ":19A::ACRU//NGBP686,81",
        ":19A::SETT//GBP1230563,19",
    } <= set(lines)


@pytest.mark.parametrize(
    ("movement", "net", "interest"), [(Movement.RECEIVE, "DBIT", "CRDT"), (Movement.DELIVER, "CRDT", "DBIT")]
)
def test_negative_interest_runs_against_the_payment_in_iso_20022(movement, net, interest):
    text = written("iso", gilt(movement))
    assert element(text, "SttlmAmt") == f"GBP 1230563.19 {net}"
    assert element(text, "AcrdIntrstAmt") == f"GBP 686.81 {interest}"
    found = [element(text, name) for name in ("FaceAmt", "Rate", "NbOfDaysAcrd", "CurFctr", "TradAmt")]
    assert found == ["1000000", "98.5", "-5", "1.25", "GBP 1231250"]


@pytest.mark.parametrize("rate", [("EUR", "JPY", "162.5"), ("JPY", "EUR", "0.0061538462")])
def test_the_agreed_amount_is_paid_and_the_rate_stays_as_stated(rate):
    blocks = re.findall(r":16R:AMT(.*?):16S:AMT", written("mt", sale_in_yen(rate)), re.DOTALL)
    assert blocks[0].split() == [":19A::DEAL//EUR115575,"]
    assert blocks[-1].split() == [
        ":19A::SETT//JPY18771547,",
        ":19A::RESU//EUR115517,21",
        ":19A::OCMT//EUR115517,21",
        f":92B::EXCH//{'/'.join(rate).replace('.', ',')}",
    ]
    paid = element(written("iso", sale_in_yen(rate)), "SttlmAmt")
    assert paid == f"JPY 18771547 CRDT EUR 115517.21 {' '.join(rate)} EUR 115517.21"


def test_a_rate_that_is_missing_or_too_long_is_left_out():
    text = written("mt", sale_in_yen(None))
    assert ":19A::OCMT//EUR115517,21" in text
    assert "RESU" not in text
    long = sale_in_yen(("EUR", "JPY", "162.5000000001"))
    assert element(written("iso", long), "SttlmAmt") == "JPY 18771547 CRDT EUR 115517.21"
    assert "EXCH//EUR/JPY/162,5000000001" in written("mt", long)


@pytest.mark.parametrize(("amount", "counts"), [("18771547 JPY", True), ("115517.21 EUR", False)])
def test_a_confirmation_counts_only_in_the_settlement_currency(amount, counts):
    sent = sale_in_yen()
    part = SettledPart(quantity=sent.quantity, amount=money(amount))
    assert (
        Tally(sent).add(CustodianAnswer(reference="C1", about=sent.reference, settled=part), part) is counts
    )


def test_only_other_money_replaces_an_instruction():
    def follows(sent, due):
        return next_instruction(due, [Instructed(sent, Standing.INSTRUCTED)])

    assert follows(gilt(terms=replace(gilt().terms, bond=None)), gilt()) is None
    assert follows(sale_in_yen(None), sale_in_yen()) is None
    assert follows(sale_in_yen(), replace(sale_in_yen(), net=money("18771548 JPY"))).cancels


@pytest.mark.parametrize(
    ("is_marked", "kind", "own", "listed", "expected"),
    [
        (True, None, KindStatement.NONE, None, FACE),
        (True, None, KindStatement.NONE, UNITS, KindDoubt.CONFLICT),
        (True, None, KindStatement.UNITS, None, KindDoubt.UNSTATED),
        (True, None, KindStatement.BOND_PER_UNIT, UNITS, UNITS),
        (False, SecurityKind.GOVERNMENT_BOND, KindStatement.NONE, None, FACE),
        (False, SecurityKind.GOVERNMENT_BOND, KindStatement.UNITS, None, FACE),
        (False, SecurityKind.CORPORATE_BOND, KindStatement.NONE, UNITS, KindDoubt.MASTER_DATA),
        (False, SecurityKind.SHARE, KindStatement.NONE, None, UNITS),
        (True, SecurityKind.SHARE, KindStatement.NONE, None, KindDoubt.MASTER_DATA),
    ],
)
def test_the_bond_mark_and_master_data_decide_the_quantity_type(is_marked, kind, own, listed, expected):
    sent = gilt() if is_marked else gilt(terms=replace(gilt().terms, bond=None))
    evidence = KindEvidence(own=own, kind=kind)
    assert decide_quantity_type(sent, evidence, {listed} - {None}) is expected


def test_a_bond_priced_as_a_share_is_held():
    sent = gilt(price=Price(value=Decimal("98.5"), currency="GBP"))
    assert (
        decide_quantity_type(sent, KindEvidence(kind=SecurityKind.GOVERNMENT_BOND), set()) is KindDoubt.PRICE
    )


def test_the_ssi_of_a_us_share_paid_in_yen():
    def ssi(place, cash, agent="CUSTJPJT", **keys):
        own = {"agent": agent, "cash_account": cash}
        return StandingDetail.model_validate({"since": "2026-01-01", "place": place, "own": own, **keys})

    def choice(*book):
        found = chosen(book, Traded("F1", "USD", "US0378331005", None, date(2026, 11, 25), "JPY"))
        return found and (found.place, found.own.cash_account)

    japan, dollars = ssi("JJSDJPJT", "YEN-1", currency="JPY"), ssi("DTCYUS33", "USD-1", market="US")
    assert choice(japan) is None
    assert choice(dollars) == ("DTCYUS33", None)
    assert choice(japan, dollars) == ("DTCYUS33", "YEN-1")
    assert choice(ssi("JJSDJPJT", "YEN-1", "OTHRJPJT", currency="JPY"), dollars) == ("DTCYUS33", None)
    assert choice(japan, dollars, ssi("DTCYUS33", "YEN-2", market="US", currency="JPY")) == (
        "DTCYUS33",
        "YEN-2",
    )


def agreed_in(currency, allocated=None):
    """The fund of a trade that the manager affirms. Its allocation names a cash account."""
    rate = {"unit_currency": "USD", "quoted_currency": "JPY", "value": Decimal(100)}
    notice, stated = message({"notice": "R1"}), message({"confirmation": "R1", "funds": ["F1 30000"]})
    paid = currency and SettlementAmount(net=money(f"854276.01 {currency}"), rate=rate)
    stated = replace(stated, funds=(replace(stated.funds[0], settlement_amount=paid),))
    split = message({"instruction": "J1", "funds": ["F1 30000"]})
    own = Settlement(investor={"agent": "CUSTJPJT", "cash_account": "CASH-1"})
    part = replace(split.allocations[0], settlement=own, settlement_currency=allocated)
    affirmation = Affirmation(
        reference="U1", broker=split.broker, investor=split.investor, answers="R1", affirmed=True
    )
    sent = [
        submission(BROKER, notice, stated),
        submission(INVESTOR, replace(split, allocations=(part,))),
        submission(INVESTOR, affirmation),
    ]
    replica = Replica(contract="matching/5")
    result = [outcome for one in sent for outcome in replica.apply(one) if isinstance(outcome, Result)][-1]
    assert result.status == "MAGR"
    [fund] = rebuild_funds(result, sent, sent)
    return fund


@pytest.mark.parametrize(("allocated", "cash_account"), [("USD", "CASH-1"), (None, None)])
def test_a_cash_account_counts_only_for_the_currency_of_its_message(allocated, cash_account):
    fund = agreed_in("USD", allocated)
    assert fund.paid == money("854276.01 USD")
    assert fund.details_for(Role.INVESTOR)["own"].cash_account == cash_account


def test_an_instruction_is_held_until_its_amount_is_in_the_settlement_currency():
    assert lacking(sale_in_yen()) == ()
    assert lacking(replace(instruction(Movement.DELIVER), settlement_currency="JPY")) == (UNCONVERTED,)
