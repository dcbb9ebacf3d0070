"""The check of a queued instruction when its link takes it, and its withdrawal, clause by clause.

The trade is due on 25 November. Unless a row says otherwise, it is noon on the trade date in Tokyo.
"""

from contextlib import contextmanager
from dataclasses import replace
from datetime import datetime
from unittest.mock import patch

import pytest
from scenes.nodes.network_setup import INVESTOR
from scenes.settlement.guard_cases import ELSEWHERE, HERE, given, rows, table

from adapters.clock import SYSTEM_CLOCK, use_clock
from canonical.settlement.next_step import Standing
from node.core.store import attempt_table, instruction_table, moved_rows
from node.core.store.alarms import active_alarms
from node.pipeline.settlement.checks.checks import InstructionChecks
from node.pipeline.settlement.dispatch.dispatch_reader import DispatchReader, leave_to_successor
from node.pipeline.settlement.records.dispatch_record import Addressee, DispatchRecord, start_record
from node.pipeline.settlement.records.in_transit import report_deliveries
from node.pipeline.settlement.records.records import load_instructions, was_sent
from node.pipeline.settlement.records.withdrawals import (
    is_withdrawing,
    list_untaken,
    take_over_queued,
    withdraw_queued,
)
from node.pipeline.settlement.recovery.recovery import DispatchRecovery


def microseconds(moment: str) -> int:
    return int(datetime.fromisoformat(f"2026-11-{moment}+09:00").timestamp()) * 1_000_000


@contextmanager
def at(moment: str):
    with use_clock(replace(SYSTEM_CLOCK, microseconds=lambda: microseconds(moment))):
        yield


@pytest.fixture(autouse=True)
def _trade_date():
    with at("20T12:00"):
        yield


def review(case) -> str:
    """Say whether the instruction leaves or stays, and what is published."""
    leaving = case.instructor.queued.select_leaving(case.store, "custodian", [case.reference])
    published = [f"{one.function} {one.cause}" for one in case.list_published("dispatch")]
    held = ["in doubt" for _ in attempt_table.list_held(case.store)]
    return ", ".join(["leaves" if leaving else "stays", *published, *held])


OUTDATED, IN_DOUBT = "stays, withdrawn outdated", "stays, in doubt"


@table(
    {
        "": "leaves",
        "busted cancelling": OUTDATED,
        "busted cancelling cancel_queued": OUTDATED,
        "busted cancelling telephoned": OUTDATED,
        "bust_requested": OUTDATED,
        "reduced": OUTDATED,
        "only_affirmed allocation_cancelled": OUTDATED,
        "new_account": OUTDATED,
        "other_funds_ssi": "leaves",
        "fund_moved": OUTDATED,
        "wrong_quantity": OUTDATED,
        "agreed_late": OUTDATED,
        "awaits_trust_bank": OUTDATED,
        "second_order": "leaves",
        "busted not_final": "stays",
        "withdrawing": "stays",
        "no_messages": "leaves",
        "unplanned": "leaves",
        # It may have arrived.
        "attempted": "leaves",
        "restored": "leaves",
        "inherited": "leaves",
        "restored busted not_final": "stays",
        "busted cancelling attempted": IN_DOUBT,
        "bust_requested attempted": IN_DOUBT,
        "bust_requested on_trial": IN_DOUBT,
        "bust_requested restored": IN_DOUBT,
        "bust_requested inherited": IN_DOUBT,
        "bust_requested sent_elsewhere": IN_DOUBT,
        "bust_requested matched": IN_DOUBT,
        "only_affirmed allocation_cancelled restored": IN_DOUBT,
        "new_account restored": IN_DOUBT,
    }
)
def test_a_queued_instruction_leaves_only_if_it_would_be_released_now(facts, expected):
    assert review(given(f"sent queued {facts}")) == expected


def test_a_copy_that_a_person_has_asked_for_leaves():
    case = given("sent queued bust_requested restored")
    assert review(case) == IN_DOUBT
    attempt_table.approve(case.store, attempt_table.list_held(case.store))
    assert review(case) == "leaves"


def test_a_copy_does_not_wait_past_its_settlement_date():
    case = given("sent queued attempted")
    with at("26T00:00"):
        assert review(case) == IN_DOUBT


def test_a_node_that_no_longer_acts_for_the_firm_sends_its_queue():
    case = given("sent_elsewhere queued bust_requested not_served")
    assert review(case) == "leaves"


@rows(
    "queued, now, expected",
    {
        "the last minute of the settlement date": ("20T12:00", "25T23:59", "leaves"),
        "the next day": ("20T12:00", "26T00:00", "stays, withdrawn overdue"),
        "a late trade on the day of its release": ("26T09:00", "26T23:59", "leaves"),
        "a late trade a day after its release": ("26T09:00", "27T00:00", "stays, withdrawn overdue"),
    },
)
def test_an_instruction_does_not_wait_past_its_settlement_date(queued, now, expected):
    case = given("sent queued")
    case.store.execute("UPDATE delivery SET queued = ?", (microseconds(queued),))
    with at(now):
        assert review(case) == expected


def review_at_once(case) -> str:
    """Review on a node that has run, with the same SSIs and set-up, since before the trade."""
    with patch("node.pipeline.settlement.dispatch.queued_instructions.count_entries", return_value=0):
        case.instructor.queued.note_change(case.store)
    return review(case)


@table(
    {
        "": "leaves",
        "second_order": "leaves",
        "only_affirmed allocation_cancelled": OUTDATED,
        "reduced": OUTDATED,
        "not_final": "stays",
        "withdrawing": "stays",
        "withdrawn": "stays",
        # The figures of an unchanged trade are not checked a second time.
        "wrong_quantity": "leaves",
        "wrong_quantity disclosed": OUTDATED,
        "wrong_quantity replaced": OUTDATED,
        "wrong_quantity kept": OUTDATED,
        "wrong_quantity beside_changing": OUTDATED,
        "wrong_quantity beside_changing_at_its_price": OUTDATED,
        "wrong_quantity beside_manual": OUTDATED,
    }
)
def test_an_instruction_that_leaves_at_once_is_checked_for_what_can_have_changed(facts, expected):
    assert review_at_once(given(f"sent queued {facts}")) == expected


def test_an_unchanged_instruction_does_not_wait_past_its_settlement_date_either():
    with at("26T00:00"):
        assert review_at_once(given("sent queued")) == "stays, withdrawn overdue"


def test_a_replacement_stays_if_its_predecessor_has_settled_after_all():
    case = given("sent cancelling replaced part_settled cancel_confirmed")
    case.store.execute("UPDATE instruction SET sender = ?, dispatched = 'new'", (HERE,))
    case.reference = "YSECOND000000002"
    case.new = case.record.instruction
    case.add("queued")
    assert review(case) == OUTDATED

    # The first is the fund's instruction again.
    case.add("withdrawal_answered")
    [records] = load_instructions(case.store, INVESTOR, case.trade).values()
    assert [(one.number, one.standing) for one in records] == [(1, Standing.KEPT)]


def test_a_bug_in_the_check_keeps_the_instruction_queued_with_an_alarm():
    case = given("sent queued")
    with patch.object(InstructionChecks, "run", side_effect=ZeroDivisionError):
        assert review(case) == "stays"
    [alarm] = active_alarms(case.store)
    assert case.reference in alarm.text


@table(
    {
        "queued": "withdraw outdated new, new queued",
        "queued other_sender": "withdraw outdated new, new queued",
        "queued withdrawing": "new queued",
        "delivered": "send cancel",
        "queued attempted": "send cancel, new queued",
        "queued standby": "cancel due, new queued",
    }
)
def test_a_cancellation_withdraws_an_instruction_that_no_link_has_taken(facts, expected):
    case = given(f"sent busted {facts}")
    case.instructor.advance(case.store, INVESTOR, case.trade)
    assert case.describe() == expected


def withdraw(case, **more):
    """Withdraw the instruction, and return the record that is taken out of the outbox again."""
    assert withdraw_queued(case.store, case.state.now, HERE, case.record, **more)
    [record] = case.list_published("dispatch")
    case.store.execute("DELETE FROM outbox")
    return record


def apply(case, author: str, *records) -> list:
    return DispatchReader(case.deliveries, case.instructor).apply(case.store, INVESTOR, author, records)


@rows(
    "facts, author, is_taken_over, answers, expected",
    {
        "by its sender": ("", HERE, False, 1, ""),
        "with a queued cancellation": ("cancelling cancel_queued", HERE, False, 1, ""),
        "with a cancellation that waits": ("cancelling cancel_behind cancel_due", HERE, False, 1, ""),
        "taken over": ("", HERE, True, 0, "new dismissed"),
        "by another provider": ("", ELSEWHERE, False, 0, "new queued"),
    },
)
def test_a_withdrawal_ends_all_its_messages(facts, author, is_taken_over, answers, expected):
    case = given(f"sent queued {facts}")
    assert len(apply(case, author, withdraw(case, is_taken_over=is_taken_over))) == answers
    assert case.describe() == expected
    assert was_sent(case.store, case.record) is (author != HERE)


@pytest.mark.parametrize("proof", ["answer", "operator"])
def test_a_withdrawal_is_void_if_the_custodian_has_the_instruction_after_all(proof):
    case = given("sent queued busted cancelling")
    record = withdraw(case)
    if proof == "answer":
        case.add("matched")
    else:
        apply(case, ELSEWHERE, DispatchRecord(case.reference, "delivered", record.row))
    assert apply(case, HERE, record) == []
    assert case.describe() == "cancel due, new queued"


def test_a_withdrawal_is_no_delivery_and_is_final():
    case = given("sent queued in_own_transit")
    record = withdraw(case)
    report_deliveries(case.store, HERE)
    apply(case, HERE, record)
    report_deliveries(case.store, HERE)
    assert instruction_table.delivery_states(case.store, case.reference) == [None]

    sent = {"addressees": (Addressee("second", None, (b"MT541",)),), "is_past": True}
    assert apply(case, HERE, record, replace(start_record(case.store, case.new), **sent)) == []
    assert case.describe() == ""


@pytest.mark.parametrize("finder", ["the link", "a takeover"])
def test_a_withdrawn_instruction_that_a_copy_brings_back_is_dropped(finder):
    case = given("withdrawn queued restored")
    if finder == "the link":
        assert review(case) == "stays"
    else:
        DispatchRecovery(case.deliveries, case.instructor).finish(case.store, HERE)
    assert case.describe() == ""
    assert instruction_table.delivery_states(case.store, case.reference) == [None]


@pytest.mark.parametrize("event", ["restore", "move"])
@rows(
    "facts, is_taken_over, expected, held",
    {
        "still wanted": ("", False, "new queued", 0),
        "cancelled": ("busted cancelling", False, "cancel due, new queued", 0),
        "taken over": ("", True, "new queued", 1),
    },
)
def test_an_unpublished_withdrawal_does_not_outlast_its_host(event, facts, is_taken_over, expected, held):
    case = given(f"sent queued {facts}")
    if event == "restore":
        withdraw_queued(case.store, case.state.now, HERE, case.record, is_taken_over=is_taken_over)
        DispatchRecovery(case.deliveries, case.instructor).finish(case.store, HERE)
    else:
        leave_to_successor(case.store, INVESTOR, ELSEWHERE, [withdraw(case, is_taken_over=is_taken_over)])
    assert case.describe() == expected
    assert len(attempt_table.list_held(case.store)) == held
    assert not is_withdrawing(case.store, case.reference)


@table({"": ("leaves", [0]), "bust_requested": (IN_DOUBT, [1])})
def test_an_instruction_that_a_move_brings_is_checked_and_is_no_duplicate(facts, expected):
    case = given(f"sent queued {facts}")
    moved_rows.replace_queue(case.store, ["custodian"], moved_rows.read_queue(case.store, ["custodian"]))
    assert (review(case), case.read_column("SELECT copies FROM delivery_attempt")) == expected


@rows(
    "facts, others, is_taken",
    {
        "it waits for the link": ("queued", (), True),
        "it is delivered": ("delivered", (), False),
        "it may have arrived": ("queued attempted", (), False),
        "a link is trying it": ("queued on_trial", (), False),
        "it is being withdrawn": ("queued withdrawing", (), False),
        "it is cancelled": ("queued busted cancelling", (), False),
        "another that the user saw has left": ("queued", ("YSECOND000000002",), False),
    },
)
def test_a_user_takes_over_only_what_cannot_have_arrived(facts, others, is_taken):
    case = given(f"sent {facts}")
    action, references = case.build_action("take_over"), (case.reference, *others)
    assert take_over_queued(case.store, case.state.now, HERE, action, references) is is_taken
    assert [one.cause for one in case.list_published("dispatch")] == ["taken_over"] * is_taken


@table({"": True, "on_trial": True, "attempted": False, "attempted on_trial": False})
def test_taking_over_is_offered_during_a_first_attempt(facts, expected):
    case = given(f"sent queued {facts}")
    assert bool(list_untaken(case.store, HERE, INVESTOR, case.trade)) is expected


@table(
    {
        "": False,
        "held": False,
        "addressed": True,
        "delivered": True,
        "sent held": True,
        "matched": True,
        "held matched": True,
        "withdrawal_answered": False,
        "withdrawn telephoned": False,
    }
)
def test_was_sent(facts, expected):
    case = given(facts)
    assert was_sent(case.store, case.record) is expected
