"""A week of eight firms in FIX, MT, ISO 20022, JSON and XML, in four markets. `-n 0 -s` prints its report."""

from dataclasses import replace

import may
import pytest
from may import fix
from may.business import stories
from may.firms import FIRMS
from scenes.messages.outside_standards import list_violations
from week_player import Practice, play_week
from week_setup import record_first_day
from week_traffic import Message

CHARGE = "TradeDetails/TradeDetail/CommFeesTaxes/Charge"
OPTIONS = {
    "cor": (
        "--column=counterparty=InstructingParty",
        "--column=ignored=TradeDetails/TradeDetail/LedgerAccount",
        f"--column=stamp_fee={CHARGE}[HKSD]",
        *(f"--column=levy_fee={CHARGE}[{code}]" for code in ("SFCL", "AFRC", "PTML")),
        f"--column=exchange_fee={CHARGE}[HKTF]",
        "--column=ignored=/ContractNotes/Trades/@count",
        "--column=currency=DealPrice/@currency",
        "--answer=date_order=day",
        "--answer=action_code:REPC=amend",
        "--answer=action_code:CANC=cancel",
        "--answer=whose_side=fund",
    ),
    "nag": (
        "--column=ignored=revision",
        "--column=counterparty=contra/code",
        "--column=ignored=/created_at",
        "--column=exchange_fee=allocations/fees/other[trading_fee]/amount",
        "--column=allocation_id=allocations/client_trade_id",
    ),
}


def test_the_firms_own_messages_follow_their_standards():
    logs = record_first_day(may.build())
    messages = [*may.build().messages, *(one for log in logs.values() for one in log)]
    assert list_violations(one.content for one in messages) == []


@pytest.mark.timeout(1800)
@pytest.mark.starts_at("2027-05-10T07:00")
async def test_nothing_touches_a_sound_trade_in_may(tmp_path, monkeypatch):
    monkeypatch.setattr("week_provider.Provider.validates_output", True)
    monkeypatch.chdir(tmp_path)
    # These brokers' average prices have six decimals, and these asset managers' four.
    rules = {f"{broker} pen nag": write_rules() for broker in ("ash", "vel", "cor")}
    practice = Practice(is_batched=False, logs=collect_samples())
    outcome = await play_week(may.build(), OPTIONS, rules, practice=practice)
    print(f"\n{outcome.format({})}")
    assert (outcome.wrong, outcome.objections, outcome.violations) == ([], {}, [])
    assert (outcome.group_by_cause({}), outcome.unsettled) == ({}, {})
    assert (outcome.list_unnoticed_breaks(), outcome.list_provider_actions()) == ([], [])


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


def write_rules():
    """Write the tolerances of the firms' notes."""
    amount = write_tolerance(JPY=100, HKD=20, GBP=5, USD=5)
    price = write_tolerance(JPY=0.0001, HKD=0.0001, GBP=0.0001, USD=0.0001)
    lines = [
        '[rules]\ncurrency = "JPY"',
        f"compare.block.gross = {amount}",
        *(f"compare.{level}.price = {price}" for level in ("block", "fund")),
        *(
            f"compare.fund.{name} = {amount}"
            for name in ("gross", "commission", "consumption_tax", "fees", "net")
        ),
    ]
    return "\n".join(lines)


def write_tolerance(**limits):
    yen = limits.pop("JPY")
    others = ", ".join(
        f'{{ currency = "{name}", below = {one}, above = {one} }}' for name, one in limits.items()
    )
    return f'{{ code = "MNMX", below = {yen}, above = {yen}, holds = "broker", by_currency = [{others}] }}'
