"""Signed rules reach the open trades without a message, and mark those that they agree late.

Each trade is 600 and 400 shares at 1,000 yen. The broker's commission for A is 603 yen, the manager's 600.
"""

from dataclasses import replace
from datetime import date, timedelta

import pytest
from scenes.ledger.adopted_markets import market
from scenes.trading.amended_trades import (
    AUTOMATIC,
    NEAR,
    WITH_BANK,
    answer,
    bank,
    figures,
    notice,
    report,
    state,
)
from scenes.trading.trades import BROKER, INVESTOR, MORNING, Replica, message, submission

from canonical.contracts.facade import find_due_rematch
from canonical.contracts.matching.engine import rematch
from canonical.rules import Rules
from canonical.rules.versions import RulesVersions

DAY, OFF = date(2026, 11, 20), ["A 600 commission=603", "B 400"]
DEADLINES = {"deadlines": {"remind_at": ["16:00:00", "18:00:00"]}}


def build_rules(words):
    return Rules.model_validate(words, strict=False)


def start(words=DEADLINES, **more):
    return Replica(stored=True, rules=RulesVersions(build_rules(words)), **more)


def play(replica, *steps):
    for step in steps:
        sender = BROKER if step.party == "broker" else INVESTOR
        outcomes = replica.apply(submission(sender, *map(message, step.messages)))
    return outcomes[-1]


def open_break(replica, number=0, funds=OFF, **terms):
    terms["links"] = {"client_order": f"O{number}"}
    found = play(replica, figures(f"J{number}", **terms), report(f"S{number}", funds, **terms))
    assert found.status == "MISM"
    return found.trade


def sign(replica, words, since=DAY):
    old = replica.rules
    later, signed_at = (*old.later, (since, build_rules(words))), (*old.signed_at, replica.position)
    replica.rules = replace(old, later=later, signed_at=signed_at)
    replica.position += 1


def due(replica, day=DAY):
    return find_due_rematch(replica.view, (day, BROKER, INVESTOR), replica.rules)


def run(replica, day=DAY):
    """Submit all that is due, and return each entry's outcomes."""
    entries = []
    while (reminder := due(replica, day)) is not None:
        entries.append(replica.apply(submission(BROKER, reminder)))
        assert len(entries) < 20
    return entries


def results(replica, day=DAY):
    return [one for entry in run(replica, day) for one in entry]


def nets(result):
    return [fund.net.amount for fund in result.agreed.funds]


def test_a_tolerance_agrees_only_the_break_within_it_and_answers_both_firms():
    replica = start()
    near, _ = open_break(replica), open_break(replica, 1, ["A 600 commission=700", "B 400"])
    play(replica, report("S2", links={"client_order": "O2"}))
    assert due(replica) is None
    sign(replica, NEAR | DEADLINES)
    [found] = results(replica)
    assert (found.trade, found.status, nets(found), found.agreed_late) == (
        near,
        "MAGR",
        [600_660, 400_440],
        None,
    )
    assert {one.reference for one in found.block.sources} == {"J0", "S0"}


def test_a_tariff_confirms_a_trade_that_waited_for_amounts():
    replica = start()
    assert play(replica, state("manager", "instruction", "L"), notice("N")).status == "PEND"
    sign(replica, AUTOMATIC)
    assert [nets(one) for one in results(replica)] == [[600_660, 400_440]]


def test_the_second_nodes_reminder_changes_nothing():
    replica = start()
    open_break(replica)
    sign(replica, NEAR)
    reminder = due(replica)
    assert len(replica.apply(submission(BROKER, reminder))) == 1
    before = replica.digest()
    assert (replica.apply(submission(INVESTOR, reminder)), replica.digest()) == ((), before)


def test_a_reminder_for_superseded_rules_yields_to_the_next():
    replica = start()
    open_break(replica)
    sign(replica, NEAR)
    reminder = due(replica)
    sign(replica, {})
    assert (replica.apply(submission(BROKER, reminder)), results(replica)) == ((), [])
    sign(replica, NEAR)
    assert [one.status for one in results(replica)] == ["MAGR"]


@pytest.mark.parametrize(
    ("limit", "value", "sizes"), [("SIDES_MAX", 5, [3, 2]), ("FUNDS_COMPARED_MAX", 8, [2, 2, 1])]
)
def test_many_trades_take_several_entries_and_each_is_agreed_once(monkeypatch, limit, value, sizes):
    monkeypatch.setattr(rematch, limit, value)
    replica = start()
    trades = [open_break(replica, number) for number in range(5)]
    sign(replica, NEAR)
    entries = run(replica)
    assert list(map(len, entries)) == sizes
    assert [one.trade for entry in entries for one in entry] == trades


def test_only_older_trades_of_the_covered_dates_are_due():
    replica, (old, older) = start(), (DAY - timedelta(days) for days in (30, 31))
    trades = [open_break(replica, one.day, trade_date=str(one)) for one in (old, older)]
    sign(replica, NEAR, since=old)
    open_break(replica, 99, ["A 600 commission=700", "B 400"])
    assert (due(replica), due(replica, older)) == (None, None)
    assert [(one.trade, one.agreed_late) for one in results(replica, old)] == [(trades[0], True)]


@pytest.mark.parametrize("is_reopened", [False, True])
def test_a_trade_that_was_agreed_keeps_its_rules(is_reopened):
    replica = start()
    play(replica, figures("J"), report("S"))
    found = play(replica, state("manager", "instruction", "J2", ["A 500", "B 500"], replaces="J"))
    if is_reopened:
        found = play(replica, answer("broker", "J2"))
    assert found.status != "MAGR"
    sign(replica, AUTOMATIC)
    before = dict(replica.state)
    assert run(replica) == [()]
    assert {key: one for key, one in replica.state.items() if not key.startswith("rematched/")} == before


LATER = {"deadlines": {"remind_at": ["23:00:00"]}}


@pytest.mark.parametrize(
    ("old", "new", "hours", "terms", "is_late"),
    [
        (DEADLINES, DEADLINES, 17, {}, None),
        (DEADLINES, DEADLINES, 18, {}, True),
        (DEADLINES, LATER, 19, {}, True),
        (LATER, DEADLINES, 19, {}, True),
        ({}, {}, 23, {}, None),
        ({}, {}, 24, {}, True),
        ({}, {}, 12, {"settlement_date": str(DAY)}, True),
    ],
)
def test_a_trade_is_late_after_its_last_deadline_or_else_its_day(old, new, hours, terms, is_late):
    replica = start(old)
    open_break(replica, **terms)
    sign(replica, NEAR | new)
    replica.time = MORNING.replace(hour=0, minute=0) + timedelta(hours=hours)
    assert [one.agreed_late for one in results(replica)] == [is_late]


def test_each_trade_is_late_by_its_own_markets_clock():
    replica = start({}, markets=(market("Tokyo"), market("united-states")))
    tokyo, new_york = open_break(replica), open_break(replica, 1, isin="US0378331005")
    sign(replica, NEAR)
    replica.time = MORNING.replace(hour=2) + timedelta(days=1)  # noon of the trade date in New York
    assert {one.trade: one.agreed_late for one in results(replica)} == {tokyo: True, new_york: None}


def test_a_ledger_clock_that_stands_still_hides_no_deadline():
    replica = start()
    open_break(replica)
    sign(replica, NEAR | DEADLINES)
    reminder, evening = due(replica), int(MORNING.replace(hour=19).timestamp())
    [found] = replica.apply(
        submission(BROKER, replace(reminder, rematch=replace(reminder.rematch, sent_at=evening)))
    )
    assert found.agreed_late


def test_a_firms_own_late_message_marks_nothing():
    replica = start()
    open_break(replica)
    sign(replica, NEAR)
    replica.time += timedelta(days=1)
    found = play(replica, report("S9", OFF, replaces="S0", links={"client_order": "O0"}))
    assert (found.status, found.agreed_late, due(replica)) == ("MAGR", None, None)


def test_a_late_trade_is_marked_while_it_awaits_the_trust_bank():
    replica = start(WITH_BANK)
    open_break(replica)
    sign(replica, NEAR | WITH_BANK)
    replica.time += timedelta(days=1)
    assert [(one.status, one.agreed_late) for one in results(replica)] == [("PEND", True)]
    assert play(replica, bank("T", "S0")).status == "MAGR"


def test_rules_that_drop_the_trust_bank_release_late_too():
    replica = start(WITH_BANK)
    assert play(replica, figures("J"), report("S")).status == "PEND"
    sign(replica, {})
    replica.time += timedelta(days=1)
    assert [(one.status, one.agreed_late) for one in results(replica)] == [("MAGR", True)]


@pytest.mark.parametrize(
    ("contract", "sender"), [("matching/7", BROKER), ("matching/8", "5493001KJTIIGC8Y1R12")]
)
def test_an_earlier_version_and_a_stranger_are_rejected(contract, sender):
    replica = start(contract=contract)
    open_break(replica)
    sign(replica, NEAR)
    before = replica.digest()
    [found] = replica.apply(submission(sender, due(replica)))
    assert (found.kind, found.to, replica.digest()) == ("rejection", None, before)
