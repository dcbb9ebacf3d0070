"""A week of US and European shares, by FIX and files. `-n 0 -s` prints its report."""

import pytest
import september
from scenes.messages.fix_standard import assert_valid
from week_player import Practice, check_without_terms, play_week
from week_setup import name_custodian

OPTIONS = {
    "ROTH": (
        "--column=action=Satzart",
        "--column=allocation_id=Abrechnungsnr.",
        "--column=earlier=Ursprungsnr.",
        "--column=reference=Auftragsnr.",
        "--column=counterparty=Kundennr.",
        "--column=transaction_tax=Steuern",
        "--column=name=Gattung",
        "--answer=amount_unit:Steuern=1",
        "--answer=whose_side=fund",
        "--answer=action_code:NEU=new",
        "--answer=action_code:STORNO=cancel",
    ),
    "VAUB": (
        "--column=allocation_id=Réf. opération",
        "--column=reference=N° ordre",
        "--column=action=Événement",
        "--column=counterparty=Intermédiaire",
        "--column=name=Libellé valeur",
        "--column=levy_fee=Autres frais",
        "--answer=unrounded_parts:Montant net=yes",
        "--answer=amount_unit:Autres frais=1",
        "--answer=side_code:A=buy",
        "--answer=side_code:V=sell",
        "--answer=action_code:CRE=new",
        "--answer=action_code:MOD=amend",
        "--answer=action_code:ANN=cancel",
    ),
    "KINL": (
        "--column=allocation_id=Deal Ref",
        "--column=reference=Order ID",
        "--column=action=Status",
        "--column=other_tax=Stamp/FTT",
    ),
}
AFFIRMED = """
[rules]
gross = "half_up"
agreeing.auto_affirm = true
consumption_tax.rates = [{ since = 2019-10-01, rate = 0 }]
commission.rounding = "half_up"
"""
EUROPE = """
average_price = { decimals = 6, mode = "half_up" }
commission.tariffs = [{ bands = [{ rate = 0.0008 }] }]
fees = [
    { kind = "stamp", side = "buy", securities = ["GB"], rate = 0.005, rounding = "half_up" },
    { kind = "levy", securities = ["GB", "JE"], currency = "GBP", threshold = 10_000, flat = 1.50 },
    { kind = "transaction_tax", side = "buy", securities = ["FR"], rate = 0.004, rounding = "half_up" },
]
"""
US = """
commission.tariffs = [{ currency = "USD", bands = [{ per_share = 0.0225 }] }]
fees = [{ kind = "regulatory", side = "sell", currency = "USD", rate = 0.0000206, rounding = "up" }]
"""
RULES = {"HALB QUIN": AFFIRMED + EUROPE, "WEST QUIN": AFFIRMED + US}
KNOWN_CAUSES = {"euro SSIs have no cash details, which holds nothing": r"^no trade .* SSIs lack details"}


@pytest.mark.timeout(900)
@pytest.mark.starts_at("2027-09-13T07:00")
async def test_all_sound_trades_of_september_go_straight_through(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    week = september.build()
    # CREST needs a place of trade, and no firm states one.
    vouched = {name_custodian(firm.code): ("--answer=place_of_trade=XOFF",) for firm in week.firms}
    outcome = await play_week(week, OPTIONS | vouched, RULES)
    print(f"\n{outcome.format(KNOWN_CAUSES)}")
    assert (outcome.wrong, outcome.objections, outcome.unsettled) == ([], {}, {})
    assert outcome.list_unnoticed_breaks() == []
    assert set(outcome.group_by_cause(KNOWN_CAUSES)) == set(KNOWN_CAUSES)
    assert outcome.list_provider_actions() == []


@pytest.mark.timeout(1800)
@pytest.mark.starts_at("2027-09-13T07:00")
async def test_without_terms_no_curable_cause_returns_in_september(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    week = september.build()
    vouched = {name_custodian(firm.code): ("--answer=place_of_trade=XOFF",) for firm in week.firms}
    assert await check_without_terms(week, OPTIONS | vouched, Practice(tariffs=RULES)) == 3


@pytest.mark.heavy
def test_a_stock_fix_engine_accepts_the_traffic_of_september():
    week = september.build()
    versions = {firm.code: firm.channel for firm in week.firms if firm.comp_id}
    for message in week.messages:
        if message.sender in versions:
            assert_valid(versions[message.sender], message.content)
