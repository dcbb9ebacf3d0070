"""A week of eight firms at two providers, with outages and second changes. `-n 0 -s` prints its report."""

import re
from dataclasses import replace

import august
import pytest
from august.dealing import deal_week
from august.firms import FIRMS
from august.fix_managers import Fix44Manager
from scenes.messages.outside_standards import list_violations
from week_handover import Handed, check_effort
from week_player import Practice, play_week
from week_setup import record_first_day

KNOWN_CAUSES = {
    "a bust waits for the custodian's link": "bust on Wednesday .* not confirmed the cancellation"
}
LIMITS = [
    {"Field": "Net amount", "Currency": currency, "Tolerance": limit, "Whose figure settles": "Broker"}
    for currency, limit in {"JPY": "5", "HKD": "1.10", "GBP": "0.05", "USD": "0.05", "AUD": "0.05"}.items()
]
"""As in the firms' notes."""
ACCOUNTS = {"ALD": {fund: number for number, fund in august.ACCOUNT_NUMBERS["ALD"].items()}}
ANSWERS = {
    "KRH": {"resets": "00:00,Asia/Tokyo"},
    "FWR": {"resets": "00:00,Europe/London"},
    "QLM": {"resets": "00:00,America/New_York"},
    "TSW": {
        **{f"column:{name}": "ignored" for name in ("executedAt", "businessDate", "tradeEvents")},
        "column:tradeId": "allocation_id",
        "column:version": "version",
        "correction": "type: trade.amended",
        "cancellation": "type: trade.cancelled",
        **{f"status:type: {kind}": "skip" for kind in ("heartbeat", "session.opened", "session.closed")},
    },
    "DWV": {"copies": "confirmation", "lone_local_commission": "commission"},
    "SRG": {
        "status:レコード区分: 為替": "skip",
        "column:伝票番号": "allocation_id",
        "correction": "rebook",
        "cancellation": "ok",
    },
}
OPTIONS = {
    "TSW": ["--column=reference=orderId", "--answer=status:type: trade.booked=send"],
    "SRG": ["--column=reference=注文番号", "--column=earlier=元伝票番号"],
}


def test_the_firms_own_messages_follow_their_standards():
    week = august.build()
    messages = [*week.messages, *(one for log in record_first_day(week).values() for one in log)]
    assert list_violations(one.content for one in messages) == []


@pytest.mark.timeout(1800)
@pytest.mark.starts_at("2027-08-01T22:00")
async def test_only_an_outage_touches_a_sound_trade_in_august(tmp_path, monkeypatch):
    monkeypatch.setattr("week_provider.Provider.validates_output", True)
    monkeypatch.chdir(tmp_path)
    week, logs = august.build(), collect_samples()
    handed = Handed(LIMITS, ANSWERS, ACCOUNTS, OPTIONS)
    outcome = await play_week(week, {}, {}, practice=Practice(is_batched=False, logs=logs, handed=handed))
    print(f"\n{outcome.format(KNOWN_CAUSES)}")
    assert (outcome.wrong, outcome.violations, outcome.unsettled) == ([], [], {})
    causes = outcome.group_by_cause(KNOWN_CAUSES)
    assert {name: len(touches) for name, touches in causes.items()} == dict.fromkeys(KNOWN_CAUSES, 1)
    # The broker's instructions of this trade find no match while the funds' wait for the link.
    [delayed] = (one for one in week.trades if one.reference == "AUG-044")
    assert {text[:9]: len(found) for text, found in outcome.objections.items()} == {
        "NMAT CMIS": len(delayed.settlements)
    }
    assert (outcome.list_unnoticed_breaks(), outcome.list_provider_actions()) == ([], [])
    check_effort(len(week.firms))


def collect_samples():
    """Record the first day, and extend one sample as `client add` advises."""
    week = august.build()
    messages = sorted([*week.messages, *confirm_other_clients(week)], key=lambda one: one.at)
    return record_first_day(replace(week, messages=messages))


def confirm_other_clients(week):
    """Have the FIX broker answer the first day's allocations of clients without FIX 4.4, as through a hub."""
    own = {trade.reference for trade in week.trades if trade.broker == "KRH"}
    for one in (one for one in week.samples("QLM") if one.trades[0] in own):
        for reply in week.reply("KRH", one.content, one.at):
            yield replace(one, sender="KRH", content=reply)
    for code in ("DWV", "SRG", "NRV"):
        hub = Fix44Manager(replace(FIRMS[code], channel="FIX.4.4", comp_id=code), deal_week())
        for one in (one for one in hub.write_week() if one.day == week.days[0] and one.trades[0] in own):
            [block] = (block for block in hub.blocks if block.reference == one.trades[0])
            own_id = b"\x0170=" + hub.order_id(block).encode()
            for reply in week.reply("KRH", re.sub(rb"\x0170=\w+", own_id, one.content), one.at):
                yield replace(one, sender="KRH", content=reply)
