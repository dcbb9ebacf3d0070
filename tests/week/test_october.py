"""Three days of eight firms at two providers, in five formats and four markets. `-n 0 -s` prints a report."""

import re
from dataclasses import replace
from pathlib import Path

import october
import pytest
from october.firms import DUNMERE_ACCOUNTS, FIRMS, TOLERANCES
from scenes.messages.outside_standards import list_violations
from week_player import Practice, play_week
from week_setup import record_first_day

KNOWN_CAUSES = {"a malformed SEDOL": "PAWLET INDUSTRIES|MERRIVALE BRANDS"}
CHARGES = "AllocationDetails/Charges"
ANSWERS = {
    "tsu": ("--answer=copies=investor_calculation",),
    "dun": (
        "--column=price=DealPrice",
        "--column=currency=DealPrice/@ccy",
        "--column=ignored=Fills/Fill/@quantity",
        "--column=ignored=Fills/Fill/@price",
        "--column=ignored=Contracts/@count",
        "--column=ignored=StampStatus",
        "--column=levy_fee=Charge[PTM]",
        "--column=settlement_currency=NetCashAmount/@ccy",
        "--column=counterparty=Client/@code",
    ),
    "qua": ("--tariff=tolerances.toml",),
    "fen": (
        "--column=ignored=Revision",
        f"--column=ignored={CHARGES}[Brokerage]/Rate",
        "--column=ignored=/ExportedAt",
        f"--column=exchange_fee={CHARGES}[TradingFee]/Amount",
        *(f"--answer=unread:{CHARGES}[Brokerage]/RateType: {code}=irrelevant" for code in ("BPS", "CPS")),
        "--answer=tax:(JP, JPY)=none",
    ),
    # An assumption: neither these firms' messages nor their notes give a place of trade for CREST.
    "har-custodian": ("--answer=place_of_trade=XOFF",),
    "fen-custodian": ("--answer=place_of_trade=XOFF",),
}


def test_the_firms_own_messages_follow_their_standards():
    week = october.build()
    messages = [*week.messages, *(one for log in record_first_day(week).values() for one in log)]
    assert list_violations(one.content for one in messages) == []


@pytest.mark.timeout(1800)
@pytest.mark.starts_at("2027-10-18T07:00")
async def test_only_malformed_codes_touch_a_sound_trade_in_october(tmp_path, monkeypatch):
    monkeypatch.setattr("week_provider.Provider.validates_output", True)
    monkeypatch.chdir(tmp_path)
    week = october.build()
    week = replace(week, securities=tuple(map(drop_invalid_sedol, week.securities)))
    write_rehearsed_rules(week)
    rules = {firm.code: write_rules() for firm in week.firms if firm.role == "broker"}
    meanings = {"X": "send"}  # the stamp status of an exempt share
    practice = Practice(
        is_batched=False, logs=record_first_day(week), aliases=DUNMERE_ACCOUNTS, meanings=meanings
    )
    outcome = await play_week(week, collect_options(), rules, practice=practice)
    print(f"\n{outcome.format(KNOWN_CAUSES)}")
    assert (outcome.wrong, outcome.objections, outcome.violations) == ([], {}, [])
    assert (outcome.list_unnoticed_breaks(), outcome.unsettled) == ([], {})
    causes = outcome.group_by_cause(KNOWN_CAUSES)
    assert {name: len(touches) for name, touches in causes.items()} == {"a malformed SEDOL": 4}


def drop_invalid_sedol(security):
    """Omit a SEDOL that the import rejects: one that begins with a digit cannot have letters."""
    return replace(security, sedol="") if re.match(r"\d+[A-Z]", security.sedol) else security


def collect_options():
    """Add the BIC of each counterparty at the other provider, as `client add` advises."""
    options = dict(ANSWERS)
    for firm in FIRMS.values():
        others = (FIRMS[code] for code, name in firm.counterparties.items() if name == FIRMS[code].bic)
        codes = (f"--counterparty={one.bic}={one.lei}" for one in others if one.provider != firm.provider)
        options[firm.code] = (*options.get(firm.code, ()), *codes)
    return options


def write_rehearsed_rules(week):
    """Give the rehearsal the rules of the two firms whose samples differ by more than the proposed terms."""
    parties = f'broker = "{FIRMS["kel"].lei}"\ninvestor = "{FIRMS["qua"].lei}"'
    text = f"{parties}\nversion = 2\nfrom_trade_date = {week.days[0]}\n{write_rules()}"
    Path("tolerances.toml").write_text(text, encoding="utf-8")


def write_rules():
    """Write the tolerances of the firms' notes."""
    limits = {currency: f"below = {one}, above = {one}" for currency, one in TOLERANCES.items()}
    yen = limits.pop("JPY")
    others = ", ".join(f'{{ currency = "{currency}", {one} }}' for currency, one in limits.items())
    tolerance = f'{{ code = "MNMX", {yen}, holds = "broker", by_currency = [{others}] }}'
    amounts = ("gross", "commission", "consumption_tax", "fees", "net")
    return "\n".join(['[rules]\ncurrency = "JPY"', *(f"compare.fund.{one} = {tolerance}" for one in amounts)])
