"""A week of ISO 20022, MT and bonds between two providers. `-n 0 -s` prints its report."""

import re

import july
import pytest
from july.firms import MINIMUM_YEN, RATES, SSIS
from scenes.market_practice.instruction_rules import PLACES_BY_BIC
from week_player import Practice, check_without_terms, play_week

OPTIONS = {
    "YUNA": ("--column=allocation_id=約定番号", "--column=reference=注文番号"),
    "TACH": ("--answer=lone_local_commission=commission",),
    # The MT513 has its parties in a sequence that the standard lacks there.
    "HALD": ("--answer=informs=MT513",),
    # The broker is its own agent in Tokyo, and has another in New York.
    "HALD-custodian": ("--answer=receiver=HLRWJPJTXXX",),
    # These asset managers also affirm, which their samples do not show.
    "ASAG": ("--answer=copies=confirmation",),
    "WREN": ("--answer=copies=confirmation",),
}
# One broker names each fund by its account at the trust bank.
ALIASES = {fund: ssi.account for (_, fund, country), ssi in SSIS.items() if fund and country == "JP"}
SEC_FEE = 'fees = [{ kind = "regulatory", side = "sell", currency = "USD", rate = 2.06e-5, rounding = "up" }]'


@pytest.mark.timeout(1800)
@pytest.mark.starts_at("2027-07-12T07:00")
async def test_nothing_touches_a_sound_trade_between_two_providers(tmp_path, monkeypatch):
    monkeypatch.setattr("week_provider.Provider.validates_output", True)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setitem(PLACES_BY_BIC, "JJSDJPJ1XXX", PLACES_BY_BIC["JJSDJPJTXXX"])  # the week's JASDEC
    rules = {f"{broker} {manager}": write_rules(broker, manager) for broker, manager, _ in RATES}
    practice = Practice(aliases=ALIASES, deliberate=["SEIR"])  # it affirms a commission below its tariff
    outcome = await play_week(july.build(), OPTIONS, rules, practice=practice)
    print(f"\n{outcome.format({})}")
    assert (outcome.wrong, outcome.objections, outcome.unsettled) == ([], {}, {})
    assert (outcome.list_unnoticed_breaks(), outcome.list_provider_actions()) == ([], [])
    assert (outcome.group_by_cause({}), outcome.violations) == ({}, [])
    # The two real breaks that a firm corrects are instructed too.
    assert [str(one) for one in outcome.touches if re.search("instruction is (missing|live)", one.text)] == []


@pytest.mark.timeout(1800)
@pytest.mark.starts_at("2027-07-12T07:00")
async def test_without_terms_no_curable_cause_returns_in_july(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setitem(PLACES_BY_BIC, "JJSDJPJ1XXX", PLACES_BY_BIC["JJSDJPJTXXX"])
    assert await check_without_terms(july.build(), OPTIONS, Practice(aliases=ALIASES)) == 3


def write_rules(broker, manager):
    """Write the firms' tariffs, and the tolerance that the asset manager has stated."""
    yen, dollars = (100, 1) if manager == "WREN" else (1, 0.05)
    limits = f'below = {yen}, above = {yen}, holds = "broker"'
    minimum = f", minimum = {MINIMUM_YEN[broker]}" if broker in MINIMUM_YEN else ""
    tariffs = f'{{ currency = "JPY", bands = [{{ rate = {RATES[broker, manager, "JP"]}e-4 }}]{minimum} }}'
    if cents := RATES.get((broker, manager, "US")):
        limits += f', by_currency = [{{ currency = "USD", below = {dollars}, above = {dollars} }}]'
        tariffs += f', {{ currency = "USD", bands = [{{ per_share = {cents}e-2 }}] }}'
    tax = 0 if manager == "WREN" else 0.1
    amounts = ("gross", "commission", "consumption_tax", "accrued", "net")
    lines = [
        '[rules]\ncurrency = "JPY"',
        f"commission.tariffs = [{tariffs}]",
        f'consumption_tax = {{ currency = "JPY", rates = [{{ since = 2019-10-01, rate = {tax} }}] }}',
        *(f'compare.fund.{name} = {{ code = "MNMX", {limits} }}' for name in amounts),
    ]
    return "\n".join([*lines, *[SEC_FEE] * bool(cents)])
