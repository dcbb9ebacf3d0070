"""Three days of eight firms at two providers, in five formats and four markets. `-n 0 -s` prints a report."""

import re
from dataclasses import replace

import october
import pytest
from october.firms import DUNMERE_ACCOUNTS, FIRMS, TOLERANCES
from scenes.messages.outside_standards import list_violations
from week_handover import Handed, check_effort
from week_player import Practice, play_week
from week_setup import record_first_day

KNOWN_CAUSES = {"a malformed SEDOL": "PAWLET INDUSTRIES|MERRIVALE BRANDS"}
CHARGES = "AllocationDetails/Charges"
# An assumption: neither these firms' messages nor their notes give a place of trade for CREST.
VOUCHED = {"custodian.place_of_trade:*": "XOFF"}
ANSWERS = {
    "tsu": {"copies": "investor_calculation"},
    "har": VOUCHED,
    "dun": {
        "column:DealPrice": "price",
        "column:DealPrice/@ccy": "currency",
        "column:Fills/Fill/@quantity": "ignored",
        "column:Fills/Fill/@price": "ignored",
        "column:Contracts/@count": "ignored",
        "column:StampStatus": "ignored",
        "column:Charge[PTM]": "levy_fee",
        "column:NetCashAmount/@ccy": "settlement_currency",
        "column:Client/@code": "counterparty",
    },
    "fen": {
        "column:Revision": "ignored",
        f"column:{CHARGES}[Brokerage]/Rate": "ignored",
        "column:/ExportedAt": "ignored",
        f"column:{CHARGES}[TradingFee]/Amount": "exchange_fee",
        **{f"unread:{CHARGES}[Brokerage]/RateType: {code}": "irrelevant" for code in ("BPS", "CPS")},
        "tax:(JP, JPY)": "none",
        **VOUCHED,
    },
}
LIMITS = [
    {"Item": "All amounts", "Ccy": currency, "Max difference": limit, "Settles at": "Broker"}
    for currency, limit in TOLERANCES.items()
]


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
    meanings = {"X": "send"}  # the stamp status of an exempt share
    handed = Handed(LIMITS, ANSWERS, {"dun": DUNMERE_ACCOUNTS})
    practice = Practice(is_batched=False, logs=record_first_day(week), meanings=meanings, handed=handed)
    outcome = await play_week(week, {}, {}, practice=practice)
    print(f"\n{outcome.format(KNOWN_CAUSES)}")
    assert (outcome.wrong, outcome.objections, outcome.violations) == ([], {}, [])
    assert (outcome.list_unnoticed_breaks(), outcome.unsettled) == ([], {})
    causes = outcome.group_by_cause(KNOWN_CAUSES)
    assert {name: len(touches) for name, touches in causes.items()} == {"a malformed SEDOL": 4}
    check_effort(len(FIRMS))


def drop_invalid_sedol(security):
    """Omit a SEDOL that the import rejects: one that begins with a digit cannot have letters."""
    return replace(security, sedol="") if re.match(r"\d+[A-Z]", security.sedol) else security
