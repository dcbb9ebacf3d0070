"""Three days of fills, busts and bookings are instructed rightly, and the oracle notices if they are not.

`scripts/simulate_desks --days` plays more stories.
"""

import re
from collections import Counter
from dataclasses import replace
from datetime import date

import pytest
import search_days
from day_checker import Fault, Item, Trade, differs_in_burst, list_burst_differences, list_lines
from day_desks import DAYS
from day_habits import HABITS, draw_day_habits
from day_story import DayStory
from desk_truth import TAG, Habits
from simulated_custodians import SimulatedCustodians
from simulation import simulate
from simulation_plan import LONE, SimulationPlan

PLAIN_SEEDS = (9, 23, 31, 46, 47, 51)
UNCHANGED_SEEDS = (14, 25, 27)
OLD = Habits(0, ()).open_block(date(2026, 11, 24))
NEW = replace(OLD, price=1505)
ITEM = Item([OLD.isin], ["2026-11-24"], "consent", has_trade=True)


def test_plain_habits_go_straight_through_in_every_format():
    stories = [draw_day_habits(number, only={}) for number in PLAIN_SEEDS]
    assert {one.desks.confirmation for one in stories} == {"AK", "AS", "J42", "MT515", "setr"}
    assert {one.desks.allocation for one in stories} == {"J", "J-split", "J42", "MT514", "setr", "CSV"}
    verdicts = search_days.play_days(stories)
    for one in verdicts:
        assert not one.faults, search_days.format_story(one)
        assert one.count()["sound"], one
        assert not one.count()["touched"], search_days.format_story(one)
    assert any(" CANC " in line for one in verdicts for line in one.single.log)
    assert re.search(r"\nall +6 +0 +0.0% +\d+ +0 +0.0%", "\n".join(search_days.format_summary(verdicts)))


def test_planted_wrong_missing_and_doubled_instructions_are_found(monkeypatch: pytest.MonkeyPatch):
    receive, (wrong, missing, doubled) = SimulatedCustodians.receive, UNCHANGED_SEEDS

    def receive_changed(custodians, sp: str, host: str, custodian: str, raw: bytes) -> None:
        text = raw.decode()
        number = int(re.search(TAG, text)[0][1:-1]) if custodian == "bank-a" else None
        planted = {
            wrong: [text.replace("SAFE//7001", "SAFE//7009")],
            missing: [],
            doubled: [text, re.sub(r"(SEME|TRRF)//.", r"\1//#", text)],
        }
        for one in planted.get(number, [text]):
            receive(custodians, sp, host, custodian, one.encode())

    monkeypatch.setattr(SimulatedCustodians, "receive", receive_changed)
    days = tuple(draw_day_habits(number, only={}) for number in (wrong, missing, doubled))
    story = simulate(SimulationPlan(0, (), topology=LONE, has_only_desks=True, days=days))
    assert story.finding is None, story.format()
    assert [{frozenset(trade.faults) for trade in one.trades} for one in story.verdicts] == [
        {frozenset({Fault.WRONG, Fault.OUTDATED})},
        {frozenset({Fault.MISSING})},
        {frozenset({Fault.DOUBLED, Fault.OUTDATED})},
    ]


def open_trade(*instructed, items=()) -> Trade:
    """Return a trade that was corrected from OLD to NEW. The node has not been told."""
    trade = Trade("trade", [OLD, NEW], is_booked=True)
    for number, line in enumerate(list_lines(instructed)):
        trade.instruct(str(number), line)
    if items:
        trade.close(items)
    return trade


def test_a_version_is_void_only_once_the_node_has_had_to_read_its_change():
    trade, (first, second) = open_trade(), list_lines([OLD])
    trade.tell()
    assert trade.instruct("crosses", first) is None
    trade.void_earlier_versions()
    assert trade.instruct("follows", second) == Fault.VOID


def test_a_replacement_must_wait_for_the_custodians_confirmation():
    trade, (first, second) = open_trade(OLD), list_lines([NEW])
    assert (trade.cancel("0"), trade.cancel("1")) == (None, None)
    trade.confirm_cancellation("0")
    assert (trade.instruct("late", first), trade.instruct("early", second)) == (None, Fault.DOUBLED)


def test_a_true_instruction_may_be_cancelled_only_while_the_firms_restate_its_trade():
    trade = open_trade(NEW)
    assert trade.cancel("0") == Fault.CANCELLED
    trade.is_changing = True
    assert trade.cancel("1") is None


@pytest.mark.parametrize(
    ("item", "faults"),
    [
        (ITEM, set()),
        (ITEM._replace(days=["2026-11-25"]), {Fault.OUTDATED}),
        (Item([], ["2026-11-25"], "rejected", has_trade=False), set()),
        (Item(["JP3633400001"], ["2026-11-24"], "rejected", has_trade=False), {Fault.OUTDATED}),
    ],
)
def test_an_outdated_instruction_needs_an_item_that_may_mean_its_trade(item: Item, faults: set[Fault]):
    trade = open_trade(OLD, items=[item])
    assert trade.faults == faults
    assert trade.is_touched


def test_a_burst_may_only_hold_what_had_rightly_left():
    held, broken = (open_trade(items=[ITEM._replace(cause=one)]) for one in ("settlement", "price"))
    assert not differs_in_burst(open_trade(NEW), open_trade(NEW))
    assert not differs_in_burst(open_trade(NEW), held)
    assert not differs_in_burst(open_trade(OLD, items=[ITEM]), broken)
    assert differs_in_burst(open_trade(NEW), broken)
    assert differs_in_burst(held, open_trade(NEW))
    void = open_trade(OLD, items=[ITEM])
    void.faults.add(Fault.VOID)
    assert differs_in_burst(broken, void)


def test_only_an_instruction_that_had_rightly_left_may_hold_another_trade_one_by_one():
    held, sent = open_trade(items=[ITEM._replace(cause="settlement")]), open_trade(NEW)
    left_early = open_trade(OLD, items=[ITEM]), open_trade(items=[ITEM])
    assert list_burst_differences([left_early, (held, sent)]) == []
    assert list_burst_differences([(sent, sent), (held, sent)]) == [held]
    assert len(list_burst_differences([left_early, (open_trade(items=[ITEM]), sent)])) == 1


GATE_SEEDS = (*range(2000, 2045), 1091, 3071, 3112, 5004, 5014)


@pytest.mark.heavy
def test_stories_with_every_habit_keep_both_properties():
    stories = [draw_day_habits(number) for number in GATE_SEEDS]
    assert {name for one in stories for name in one.awkward} == HABITS.keys()
    verdicts = search_days.play_days(stories)
    for one in verdicts:
        assert not one.faults, search_days.format_story(one)
    counts = sum((one.count() for one in verdicts), Counter())
    assert counts["touched"] <= counts["sound"] // 10


def list_messages(number: int, only: dict[str, str] | None = None) -> list[bytes]:
    story = DayStory(draw_day_habits(number, only))
    return [sent.message.raw for day in DAYS for sent in story.play(day) if sent]


@pytest.mark.parametrize("name", HABITS)
def test_each_habit_is_drawn_and_changes_messages(name: str):
    needs = {"order-end": "cancelled"} if name == "cited-order" else {}
    for value in HABITS[name].values[1:]:
        numbers = (one for one in range(500) if draw_day_habits(one).awkward.get(name) == value)
        assert any(list_messages(one, needs | {name: value}) != list_messages(one, needs) for one in numbers)


def test_a_seed_always_gives_the_same_messages():
    assert all(list_messages(number) == list_messages(number) for number in range(10))
