"""An ordinary week goes straight through. `scripts/test week -n 0 -s` prints its report.

For each week, this sets a provider up with the commands of Your first provider, from Monday's samples and
with default settings; `test_week.py` has the firms' tariffs, and the answers that those commands call for.
The firms accept the proposed terms. Then it plays five business days of up to about 150 blocks. The node is
real, but time is virtual, and the ledger and links are in memory, so no FIX session runs. The traffic is
model-written from public specifications, without sight of the product.

Custodians reject what a market's rules reject, a depository matches the two sides, and only matched
instructions settle. The custodian of one firm sends only an MT536 and an MT537 each evening. A model wrote
the rules in market_rules.toml from public market guides, without sight of the product: change one only if
its source shows that it is wrong. They read SWIFT MT only, and one side's cancellation ends a match.

The test prints the straight-through rate: the share of sound blocks that nobody has to touch. A block is
sound if both firms book it alike, including any correction or bust. It counts the touches in both firms'
Reports. As a check on those, it also counts:

- a rejected message, or an answer that reports a break;
- an item in either firm's work queue, once both firms' systems have sent that day's messages about the
  block, unless it only waits before its deadline;
- an instruction that is missing at the end of the week, or is still live after a correction.

A guest's affirmation is its ordinary step. A broker's clerk confirms on the page what is still open on its
settlement day. Each evening the firms accept the cures that Today offers. Any other cause counts again for
each block that meets it. The provider has to act if a rejection names it as the remedy, or if an alarm
other than one for open trades stands at the end of a day.

The test fails on an instruction that differs from the firms' own books, on a real break that no firm is
shown, and on such an alarm. It fails on a rejected or unmatched instruction, and on a sound block that has
not settled when due, at the custodians and on both firms' pages. It also fails on a cause that
`test_week.py` does not list, and on a listed one that no longer occurs: remove the entry with your fix.

To add a week, have someone who has seen neither the product nor another week write a package beside
`november`. Its `build()` returns the `Week` of week_traffic.py, the only file that its author needs. Then
add it to `CASES` in `test_week.py`, and note its rate before you fix anything. Change a week's traffic only
where it violates a public specification or contradicts itself.

The weeks of February, April, May, July, September and October run only in `make test-all`.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

import april
import february
import june
import november
import pytest
from scenes.messages.fix_standard import assert_valid
from week_player import Practice, check_without_terms, play_week
from week_report import NOT_INSTRUCTED
from week_traffic import Week


class Case(NamedTuple):
    """A week, and its known faults. One that no longer occurs fails the test, so remove it with its fix.

    options: what the provider adds to a firm's `client add` after a question or an obstacle in its output.
    rules: the tariffs that a broker signs with an asset manager before the week.
    known_causes: a pattern for each cause of a touch. touched: the number of sound blocks that have one.
    touched_without_terms: that number if the firms sign only what Today offers.
    by_statement: the firm whose custodian reports only by statement.
    unsettled: the sound trades that do not settle as booked, since nobody mends a rejected correction.
    """

    build: Callable[[], Week]
    options: Mapping[str, Sequence[str]]
    rules: Mapping[str, str]
    known_causes: Mapping[str, str]
    touched: int
    touched_without_terms: int
    by_statement: str
    unsettled: Sequence[str] = ()


NOVEMBER = Case(
    november.build,
    options={
        "thamesgate": (
            "--answer=date_order=day",
            "--column=reference=Block Ref",
            "--column=allocation_id=Trade Ref",
        ),
        "copperfield": (
            "--answer=date_order=month",
            "--column=reference=BlockID",
            "--column=allocation_id=TradeID",
            "--answer=action_code:A=amend",  # the contract declares it: elsewhere, A adds a trade
        ),
    },
    rules={},
    known_causes={},
    touched=0,
    touched_without_terms=0,
    by_statement="bracken",
)
APRIL = Case(
    april.build,
    options={
        "ludgrove": (
            "--column=allocation_id=Contract Ref",
            "--column=reference=Bargain Ref",
            "--column=action=Status",
            "--column=account=Designation",
            "--column=side=Client B/S",
            "--column=ignored=Comm %",
            "--column=net=Net Total",
            "--answer=amount_unit:Net Total=1",
        ),
        "tsuzumi": ("--column=allocation_id=約定番号", "--column=reference=一括発注番号"),
        "saltmeadow": ("--answer=action_code:COR=amend", "--answer=tax:(JP, JPY)=none"),
    },
    rules={},
    known_causes={
        "a relationship without a sample gets its rule on Tuesday": r"^Tue .*\| kirishima counts unsent"
    },
    touched=1,
    touched_without_terms=16,
    by_statement="glenorrin",
)
RATE = "rules.commission.tariffs = [{{ bands = [{{ rate = {} }}] }}]\n"
CALCULATED = "rules.agreeing.confirm_by_calculation = true\n"
UNTAXED = "rules.consumption_tax.rates = [{ since = 2019-10-01, rate = 0 }]"
FEBRUARY = Case(
    february.build,
    options={
        "thorne": (
            "--column=allocation_id=Contract No",
            "--column=reference=Bargain Ref",
            "--column=action=Status",
            "--column=account=Designation",
            "--answer=date_order=day",
        ),
        "sumida": ("--column=allocation_id=約定番号", "--column=reference=注文番号"),
        "calder": (
            "--column=allocation_id=ALLOC_ID",
            "--column=reference=BLOCK_ID",
            "--answer=action_code:A=amend",
            "--answer=action_code:C=cancel",
            "--column=stamp_fee=TAX",
            "--column=ignored=PROGRAM_ID",
            "--answer=tax:(JP, JPY)=none",
        ),
    },
    rules={
        "kitano aoba": RATE.format("0.0006") + CALCULATED,
        "kitano larkspur": RATE.format("0.001") + CALCULATED + UNTAXED,
        "kitano calder": RATE.format("0.0008") + UNTAXED,  # Today offers the rule on Monday
    },
    known_causes={
        "a London firm allocates after midnight in Tokyo": r"\| kitano counts unsent",
        # Only a ListID (66) marks these orders, and a list need not be a program trade.
        "a program has half the rate, but no order format": r"program.*\| (kitano|aoba) counts charges",
    },
    touched=11,
    touched_without_terms=15,
    by_statement="aoba",
)
CASES = [
    pytest.param(FEBRUARY, id="february", marks=pytest.mark.starts_at("2027-02-08T07:00")),
    pytest.param(NOVEMBER, id="november", marks=pytest.mark.starts_at("2026-11-02T07:00")),
    pytest.param(APRIL, id="april", marks=pytest.mark.starts_at("2027-04-26T07:00")),
]


@pytest.mark.timeout(900)
@pytest.mark.parametrize("case", CASES)
async def test_only_known_causes_keep_a_sound_trade_from_going_straight_through(case, tmp_path, monkeypatch):
    monkeypatch.setattr("week_provider.Provider.validates_output", case is NOVEMBER)
    monkeypatch.chdir(tmp_path)
    outcome = await play_week(case.build(), case.options, case.rules, [case.by_statement])
    print(f"\n{outcome.format(case.known_causes)}")
    assert (outcome.wrong, outcome.violations) == ([], [])
    assert outcome.objections == {}
    unsettled = sorted((trade.description, cause) for trade, cause in outcome.unsettled.items())
    assert unsettled == [(name, NOT_INSTRUCTED) for name in case.unsettled]
    assert outcome.list_unnoticed_breaks() == []
    assert set(outcome.group_by_cause(case.known_causes)) == set(case.known_causes)
    assert len({one.trade for one in outcome.touches if one.trade and one.trade.sound}) == case.touched
    assert outcome.list_provider_actions() == []


@pytest.mark.timeout(900)
@pytest.mark.starts_at("2027-06-14T07:00")
async def test_a_cause_that_is_cured_in_the_evening_touches_no_later_trade(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    practice = Practice(
        accepts_terms=False,
        meanings={"ZQ7": "F1", "STO": "cancel"},
        late_ssis=[("birch", "FR")],
    )
    outcome = await play_week(june.build(), {}, {}, practice=practice)
    print(f"\n{outcome.format({})}")
    touched = {one.trade.description for one in outcome.touches if one.trade and one.trade.sound}
    assert touched == {f"{one.name}, Tuesday" for one in june.LATER if one.sound and one.country != "CA"}
    assert (outcome.wrong, outcome.list_unnoticed_breaks(), outcome.unsettled) == ([], [], {})


@pytest.mark.timeout(1800)
@pytest.mark.parametrize("case", CASES)
async def test_without_terms_no_curable_cause_returns(case, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    touched = await check_without_terms(case.build(), case.options, Practice(tariffs=case.rules))
    assert touched == case.touched_without_terms


@pytest.mark.heavy
@pytest.mark.parametrize("case", CASES)
def test_a_stock_fix_engine_accepts_the_traffic(case):
    week = case.build()
    versions = {firm.code: firm.channel for firm in week.firms if firm.comp_id}
    for message in week.messages:
        if message.sender in versions:
            assert_valid(versions[message.sender], message.content)
