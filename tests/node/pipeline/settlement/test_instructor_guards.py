"""The instructor's plans, retries and due work, clause by clause."""

from dataclasses import replace
from decimal import Decimal

from scenes.nodes.network_setup import INVESTOR
from scenes.settlement.guard_cases import ELSEWHERE, HERE, SSIS, TRADE_DATE, given, rows, table

from node.core.store import instruction_table
from node.core.store.due_marks import DueWork, Task, count_marks, mark_due
from node.core.store.set_aside import WorkItem, WorkKind, set_aside
from node.pipeline.preview.dry_run import DryRun
from node.pipeline.settlement.checks.facts import TradeFacts
from node.pipeline.settlement.checks.inherited_instructions import (
    keep_instruction,
    list_open_changes,
    withhold_replacement,
)
from node.pipeline.settlement.records.due_messages import is_due
from node.pipeline.settlement.records.due_work import DueWorkQueue
from node.pipeline.settlement.records.final_results import was_agreed_within
from node.pipeline.settlement.records.instructing_range import InstructingRange
from node.pipeline.settlement.records.records import load_instructions
from node.pipeline.settlement.recovery.upgrade_review import review_inherited, review_replaced


@table(
    {
        "unplanned": "send new",
        "unplanned not_final": "",
        "unplanned awaits_trust_bank": "",
        "unplanned before_range": "",
        "unplanned fund_dismissed": "",
        "unplanned no_broker_details": "state new",
        "unplanned no_broker_details other_sender": "",
        "unplanned no_broker_details standby": "",
        "sent": "",
        "sent new_account": "",
        "sent busted before_range": "send cancel",
        "sent bust_requested": "",
        "sent reduced": "send cancel",
        "sent reduced no_figures": "",
        "sent reduced no_messages": "",
        "sent awaits_trust_bank": "",
        "sent awaits_trust_bank wrong_quantity": "send cancel",
        "sent rejected new_account": "",
        "sent reduced rejected_unmarked": "send cancel",
        "sent reduced rejected other_sender": "cancel due",
        "sent reduced matched rejected_unmarked other_sender": "next due",
        "sent matched cancel_confirmed other_sender": "next due",
        "sent cancel_confirmed": "",
        "sent dropped other_sender": "",
        "sent rejected cancel_pending other_sender": "",
        "sent part_settled cancel_confirmed other_sender": "",
        "unproven hold_recorded": "send new",
        "unproven overdue": "hold new, new overdue",
        "asked_if_late overdue": "send new",
        "unproven by_other_holder": "new unproven elsewhere",
        "unproven standby hold_recorded": "new unproven",
        "unproven awaits_trust_bank": "new unproven",
        "held": "new no_custodian",
    }
)
def test_the_messages_that_a_plan_calls_for(facts, expected):
    case = given(facts)
    case.instructor.advance(case.store, INVESTOR, case.trade)
    assert case.describe() == expected


@table({"": ["F1", "F2"], "not_final": [], "awaits_trust_bank": []})
def test_funds_from_before_the_range_count_as_instructed_by_hand(facts, expected):
    case = given(f"two_funds unplanned before_range {facts}")
    case.instructor.advance(case.store, INVESTOR, case.trade)
    assert case.read_column("SELECT substr(account, -2) FROM manual_fund") == expected


@rows(
    "since, until, is_within",
    {
        "at the start": (0, None, True),
        "before the start": (1, None, False),
        "before the end": (0, 1, True),
        "at the end": (-1, 0, False),
    },
)
def test_the_range_in_which_a_trade_is_agreed(since, until, is_within):
    case = given()
    agreed = case.result.position
    span = InstructingRange(agreed + since, None if until is None else agreed + until)
    assert was_agreed_within(case.store, case.trade, span) is is_within


@rows("second, order", {"it loses": (300, "F2 F1"), "it leaves": (None, "F2 F1"), "it stays": (400, "F1 F2")})
def test_a_fund_that_loses_quantity_is_planned_first(second, order):
    case = given("two_funds")
    funds = load_instructions(case.store, INVESTOR, case.trade)
    quantities = zip(funds, (700, second), strict=True)
    due = {key: replace(case.new, quantity=Decimal(quantity)) for key, quantity in quantities if quantity}
    assert [key[-2:] for key in TradeFacts(case.result, funds, {}, due).list_keys()] == order.split()


@rows(
    "facts, task, waits",
    {
        "nothing is unread": ("with_desk", Task.PLAN, False),
        "a plan behind an unread message": ("with_desk desk_unread", Task.PLAN, True),
        "a release behind it": ("with_desk desk_unread", Task.RELEASE, True),
        "a question behind it": ("with_desk desk_unread", Task.ASK, False),
        "an unpublished message": ("with_desk message_unpublished", Task.PLAN, True),
        "a custodian's unread message": ("with_desk custodian_unread", Task.PLAN, True),
        "a standby's unread message": ("with_desk desk_unread standby", Task.PLAN, False),
        "a standby's outbox": ("with_desk message_unpublished standby", Task.PLAN, False),
    },
)
def test_due_work_waits_for_its_firms_own_messages(facts, task, waits):
    case = given(f"not_final {facts}")
    work = [DueWork(INVESTOR, task, case.trade)]
    case.instructor.due_work.add(case.store, work)
    assert bool(count_marks(case.store)) is waits
    mark_due(case.store, work)
    assert case.instructor.take_portion(case.store) is not waits


def test_a_preview_waits_for_no_unread_message():
    case = given("with_desk desk_unread unproven")
    clients = {each.name: each for each in case.deliveries.served.clients}
    run = DryRun(case.store, case.state, HERE, clients, TRADE_DATE, limit=9)
    run.record_actions([])
    assert case.describe() == "new queued"


@rows("size, done", {"empty work counts as one": (0, 100), "two fill it": (50, 2), "none is split": (49, 3)})
def test_a_portion_has_a_hundred_allocations(size, done):
    store, calls = given().store, []
    queue = DueWorkQueue(lambda _, work: calls.append(work) or size, lambda _: [])
    queue.add(store, [DueWork(INVESTOR, Task.PLAN, str(number)) for number in range(2 * done + 1)])
    assert len(calls) == done
    queue.take_portion(store)
    assert (len(calls), queue.revision) == (2 * done, 0)


@table(
    {
        "held": "send new",
        "held standby": "new no_custodian",
        "held not_final": "new no_custodian",
        "held unplanned": "",
        "unproven overdue": "hold new, new overdue",
        "unproven busted cancelling": "withdraw",
        "sent busted cancelling cancel_held not_final": "send cancel",
        "due": "send new",
        "due not_final": "new due",
        "due unplanned": "",
        "due held by_other_holder": "hold new, send new",
        "sent busted cancelling cancel_due not_final": "send cancel",
    }
)
def test_a_start_retries_held_and_due_messages(facts, expected):
    case = given(facts)
    case.instructor.retry_held(case.store, HERE, TRADE_DATE)
    assert case.describe() == expected


@table({"": "new no_custodian", "quarantine_compared": "send new", "two_custodians": "send new"})
def test_later_rounds_retry_only_after_a_change_of_set_up(facts, expected):
    case = given()
    case.instructor.retry_held(case.store, HERE, TRADE_DATE)
    case.add(f"held {facts}")
    case.instructor.retry_held(case.store, HERE, TRADE_DATE)
    assert case.describe() == expected


@rows(
    "facts, task, expected",
    {
        "it plans": ("unplanned", Task.PLAN, "new due"),
        "it releases nothing": ("held", Task.RELEASE, "new no_custodian"),
        "it takes nothing over": ("due", Task.TAKE_OVER, "new due"),
    },
)
def test_a_standby_decides_nothing(facts, task, expected):
    case = given(f"standby {facts}")
    case.instructor.due_work.add(case.store, [DueWork(INVESTOR, task, case.trade)])
    assert case.describe() == expected


@rows(
    "kind, detail, waits",
    {
        "an unknown entry": (WorkKind.ENTRY, "", True),
        "dispatch records": (WorkKind.ENTRY, "DISPATCH", True),
        "a note": (WorkKind.ENTRY, "WORD", False),
        "no entry": (WorkKind.COPY, "", False),
    },
)
def test_a_takeover_waits_for_a_failed_entry_that_may_have_records(kind, detail, waits):
    case = given("due overdue")
    set_aside(case.store, WorkItem(kind, "7", "entry 7", detail=detail), ValueError())
    case.instructor.due_work.add(case.store, [DueWork(INVESTOR, Task.TAKE_OVER)])
    assert is_due(case.store, case.reference) is waits


@rows(
    "facts, has_range, sp, entries",
    {
        "all is announced": ("", True, HERE, 0),
        "a first custodian": ("", False, HERE, 1),
        "a first custodian, and no records yet": ("no_records", False, HERE, 2),
        "a firm that instructs elsewhere": ("no_records no_custodian", True, HERE, 1),
        "nobody instructs": ("no_records no_custodian", False, HERE, 0),
        "a file without a delegation": ("", False, ELSEWHERE, 0),
    },
)
def test_records_and_ranges_are_announced_once(facts, has_range, sp, entries):
    case = given(facts)
    case.store.execute("DELETE FROM instructing WHERE NOT ?", (has_range,))
    for _ in range(2):
        case.instructor.announce_start(case.store, sp)
    assert len(case.read_column("SELECT id FROM outbox")) == entries


@table(
    {
        "sent": (False, ()),
        "sent no_messages": (False, ("unproven",)),
        "sent no_messages cancelling": (False, ()),
        "wrong_quantity sent": (True, ("quantity",)),
        "wrong_account sent": (True, ("parties",)),
        "wrong_account sent bust_requested": (False, ()),
        "wrong_quantity sent bust_requested": (True, ("quantity",)),
        "wrong_quantity sent reduced": (False, ()),
        "wrong_quantity sent no_figures": (False, ()),
        "wrong_quantity sent cancelling": (False, ()),
        "wrong_quantity sent cancelled": (False, ()),
        "wrong_account sent settled": (False, ()),
        "wrong_quantity held": (False, ()),
        "wrong_quantity held overdue": (True, ()),
        "wrong_quantity dismissed": (True, ("quantity",)),
        "wrong_quantity sent dropped": (True, ()),
        "wrong_quantity sent cancel_confirmed": (False, ()),
    }
)
def test_an_upgrade_alone_replaces_no_instruction_and_lists_live_ones(facts, expected):
    due = given().new
    case = given(f"inherited {facts}")
    stays = withhold_replacement(
        case.store, case.last_result, due, case.record, case.state.now, gate=case.loader.gate
    )
    assert (stays, list_open_changes(case.store, case.reference)) == expected
    assert keep_instruction(case.store, case.reference) is bool(expected[1])
    assert list_open_changes(case.store, case.reference) == ()


@table({"": ["new"], "cancel_delivered": ["new", "cancel"], "replaced": ["new"], "other_sender": []})
def test_the_sender_publishes_what_an_earlier_release_has_sent(facts, expected):
    case = given(f"inherited delivered not_final {facts}")
    case.store.execute("UPDATE inherited_instruction SET reviewed = 0")
    review_inherited(case.store, case.instructor, HERE, case.state.now)
    upto = {"new": case.result.position, "cancel": None}
    records = case.list_published("dispatch")
    assert [(each.function, each.upto) for each in records] == [(name, upto[name]) for name in expected]


@table({"": 1, "not_served": 0, "no_range": 0})
def test_an_earlier_trade_of_a_served_firm_counts_in_its_position(facts, expected):
    case = given(f"unplanned before_range {facts}")
    case.instructor.note_manual_funds(case.store, INVESTOR, case.result)
    assert len(case.read_column("SELECT account FROM manual_fund")) == expected
    assert case.read_column("SELECT text FROM alarm") == []


@table({"": False, "no_records": True})
def test_a_changed_ssi_plans_at_once_only_if_it_cannot_wait(facts, expected):
    case = given(f"incomplete with_desk desk_unread {facts}")
    case.instructor.retry_incomplete(case.store, INVESTOR, case.approve(*SSIS["new_account"]))
    assert (case.describe() == "send next") is expected


@table({"split": "instructed", "dropped": "refused"})
def test_an_upgrade_counts_a_replaced_instruction_as_live_once(facts, expected):
    case = given(f"sent {facts}")
    for standing in (expected, "refused"):
        instruction_table.set_standing(case.store, case.reference, "refused")
        review_replaced(case.store, case.instructor)
        assert case.read_column("SELECT standing FROM instruction") == [standing]
