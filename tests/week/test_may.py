"""A week of eight firms in FIX, MT, ISO 20022, JSON and XML, in four markets. `-n 0 -s` prints its report."""

from dataclasses import replace

import may
import pytest
from may import fix
from may.business import stories
from may.firms import FIRMS
from scenes.messages.outside_standards import list_violations
from week_handover import Handed, check_effort
from week_player import Practice, play_week
from week_setup import record_first_day
from week_traffic import Message

CHARGE = "TradeDetails/TradeDetail/CommFeesTaxes/Charge"
ANSWERS = {
    "cor": {
        "column:InstructingParty": "counterparty",
        "column:TradeDetails/TradeDetail/LedgerAccount": "ignored",
        f"column:{CHARGE}[HKSD]": "stamp_fee",
        **{f"column:{CHARGE}[{code}]": "levy_fee" for code in ("SFCL", "AFRC", "PTML")},
        f"column:{CHARGE}[HKTF]": "exchange_fee",
        "column:/ContractNotes/Trades/@count": "ignored",
        "column:DealPrice/@currency": "currency",
        "date_order": "day",
        "action_code:REPC": "amend",
        "action_code:CANC": "cancel",
        "whose_side": "fund",
    },
    "nag": {
        "column:revision": "ignored",
        "column:contra/code": "counterparty",
        "column:/created_at": "ignored",
        "column:allocations/fees/other[trading_fee]/amount": "exchange_fee",
        "column:allocations/client_trade_id": "allocation_id",
    },
}
TOLERANCES = [
    *(
        {"Field": "Net amount", "Currency": currency, "Tolerance": limit, "Whose figure settles": "Broker"}
        for currency, limit in (("JPY", "100"), ("HKD", "20"), ("GBP", "5"), ("USD", "5"))
    ),
    {"Field": "Price", "Currency": "any", "Tolerance": "0.0001", "Whose figure settles": "Broker"},
]
"""As in the firms' notes."""


def test_the_firms_own_messages_follow_their_standards():
    logs = record_first_day(may.build())
    messages = [*may.build().messages, *(one for log in logs.values() for one in log)]
    assert list_violations(one.content for one in messages) == []


@pytest.mark.timeout(1800)
@pytest.mark.starts_at("2027-05-10T07:00")
async def test_nothing_touches_a_sound_trade_in_may(tmp_path, monkeypatch):
    monkeypatch.setattr("week_provider.Provider.validates_output", True)
    monkeypatch.chdir(tmp_path)
    practice = Practice(is_batched=False, logs=collect_samples(), handed=Handed(TOLERANCES, ANSWERS))
    outcome = await play_week(may.build(), {}, {}, practice=practice)
    print(f"\n{outcome.format({})}")
    assert (outcome.wrong, outcome.objections, outcome.violations) == ([], {}, [])
    assert (outcome.group_by_cause({}), outcome.unsettled) == ({}, {})
    assert (outcome.list_unnoticed_breaks(), outcome.list_provider_actions()) == ([], [])
    check_effort(len(FIRMS))


def collect_samples():
    """Record the first day, and extend one sample as `client add` advises."""
    week = may.build()
    messages = sorted([*week.messages, *confirm_other_clients(week)], key=lambda one: one.at)
    return record_first_day(replace(week, messages=messages))


def confirm_other_clients(week):
    """Have the FIX broker answer the first day's allocations of its clients without FIX, as through a hub."""
    for at, booking in (one for story in stories() for one in story.sent):
        firm = FIRMS[booking.firm]
        if (booking.broker, booking.day) == ("ash", week.days[0]) and not (firm.comp_id or booking.previous):
            [(_, body)] = fix.allocation(booking, at)
            body = body.replace(f"|70={booking.reference}|", f"|70={booking.block}|")
            for reply in week.reply("ash", fix.frame(firm, at, body), at):
                yield Message(at, booking.day, "ash", reply, (booking.trade,))
