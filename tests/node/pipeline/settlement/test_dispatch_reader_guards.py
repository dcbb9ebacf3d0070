"""Dispatch records from the ledger, messages in transit, and the queue after a restore, clause by clause."""

from dataclasses import replace

import pytest
from scenes.nodes.network_setup import INVESTOR, RIVAL
from scenes.settlement.guard_cases import BANK, ELSEWHERE, HERE, HOLDS, TRADE_DATE, given, rows, table

from node.consortium.network.act_moves import MoveFirm, MoveStep
from node.core.store import attempt_table, instruction_table
from node.core.store.decrypted_table import last_provider
from node.pipeline.settlement.checks.inherited_instructions import find_inherited
from node.pipeline.settlement.dispatch.dispatch_reader import DispatchReader, leave_to_successor
from node.pipeline.settlement.dispatch.obsolete_instructions import confirm_arrival, is_obsolete
from node.pipeline.settlement.dispatch.pairing import publish_pairing
from node.pipeline.settlement.records.dispatch_record import (
    Addressee,
    describe_past,
    publish_record,
    start_record,
)
from node.pipeline.settlement.records.holds import format_hold, name_withdrawal
from node.pipeline.settlement.records.in_transit import (
    pass_transit,
    report_deliveries,
    review_waiting,
    would_overtake,
)
from node.pipeline.settlement.recovery.moved_firms import apply_move
from node.pipeline.settlement.recovery.recovery import DispatchRecovery

CUSTODIAN = Addressee("custodian", BANK, (b"MT541",))
SENT, HELD = {"addressees": (CUSTODIAN,)}, {"hold": "no_custodian"}
PAST = SENT | {"is_past": True}
PAIRING = {"hold": format_hold(HOLDS["paired"]), "paired_with": CUSTODIAN}


def apply(case, author: str, record, firm: str = INVESTOR) -> None:
    DispatchReader(case.deliveries, case.instructor).apply(case.store, firm, author, [record])


def build_record(case, fields: dict, name: str = "new"):
    return replace(start_record(case.store, getattr(case, name)), **fields)


@rows(
    "facts, author, fields, expected",
    {
        "an own record": ("addressed", HERE, SENT, "new queued"),
        "a second record": ("sent_elsewhere", HERE, SENT, ""),
        "a delivered message": ("", HERE, PAST | {"is_delivered": True}, ""),
        "a late record": ("overdue", HERE, SENT, "new queued"),
        "a replay in time": ("standby settlement_day due", HERE, SENT, "new queued"),
        "a replay after settlement": ("standby overdue due", HERE, SENT, ""),
        "a former host has released it": ("held", HERE, SENT, "new queued"),
        "this store has ended the hold since": ("", HERE, HELD, ""),
        "this store has held it since": ("held", HERE, PAST, "new no_custodian, new queued"),
        "an earlier release has queued it here": ("queued", ELSEWHERE, SENT, "new queued"),
        "a replayed hold": ("standby queued", HERE, HELD, "new no_custodian"),
        "a former host's hold": ("due", HERE, HELD, "new no_custodian"),
        "another provider sends": ("due held", ELSEWHERE, SENT, ""),
        "another provider holds": ("", ELSEWHERE, HELD, "new no_custodian elsewhere, new due"),
        "both providers hold": ("unproven", ELSEWHERE, HELD, "new unproven"),
        "another provider dismisses": ("held due", ELSEWHERE, {"hold": "dismissed"}, "new dismissed"),
        "no decision": ("due", ELSEWHERE, {}, "new due"),
        "an incomplete instruction": ("due incomplete", ELSEWHERE, {}, ""),
        "a reported delivery": ("queued in_transit", ELSEWHERE, {"function": "delivered"}, ""),
        "a delivery that nobody awaits": ("queued", ELSEWHERE, {"function": "delivered"}, "new queued"),
    },
)
def test_the_first_record_of_an_instruction_counts(facts, author, fields, expected):
    case = given(facts)
    apply(case, author, build_record(case, fields))
    assert case.describe() == expected
    assert case.read_column("SELECT id FROM delivery_attempt") == []


@rows(
    "facts, author, name, fields, expected",
    {
        "an own cancellation": ("", HERE, "cancel", SENT, "new queued, cancel queued"),
        "it would overtake": ("in_transit", HERE, "cancel", SENT, "cancel due, new queued"),
        "a hold overtakes nothing": ("in_transit", HERE, "cancel", HELD, "new queued"),
        "another provider cancels": ("", ELSEWHERE, "cancel", SENT, ""),
        "another provider releases": ("", ELSEWHERE, "release", SENT, "new queued"),
        "it is dismissed there": (
            "",
            ELSEWHERE,
            "cancel",
            {"hold": "dismissed"},
            "cancel dismissed, new queued",
        ),
    },
)
def test_no_instruction_arrives_after_its_cancellation(facts, author, name, fields, expected):
    case = given(f"sent queued {facts}")
    apply(case, author, build_record(case, fields, name))
    assert case.describe() == expected
    assert instruction_table.read_dispatch(case.store, case.reference).sender == HERE


@rows("fields, expected", {"a new decision": (SENT, ""), "a past message": (PAST, "new queued")})
def test_a_withdrawal_voids_a_later_decision(fields, expected):
    case = given("busted cancelling addressed")
    withdrawal = replace(
        case.build_answer("cancel_confirmed"), reference=name_withdrawal(case.cancel.reference)
    )
    case.store_answer(withdrawal)
    apply(case, HERE, build_record(case, fields))
    assert case.describe() == expected


@rows("firm, named", {"the row's firm": (INVESTOR, RIVAL), "the reference's firm": (RIVAL, RIVAL)})
def test_a_record_about_another_firm_is_refused(firm, named):
    case = given()
    record = build_record(case, SENT)
    with pytest.raises(ValueError, match="another firm"):
        apply(case, HERE, replace(record, row=record.row._replace(institution=named)), firm)


@rows(
    "facts, fields, sender, is_in_transit",
    {
        "a sent message": ("", SENT, ELSEWHERE, False),
        "a hold": ("", HELD, ELSEWHERE, False),
        "no decision": ("", {}, "", False),
        "a third provider's past message": ("", PAST | {"sender": "sp1"}, "sp1", False),
        "a message in transit": ("", SENT | {"is_in_transit": True}, ELSEWHERE, True),
        "a void second record": ("sent", SENT | {"is_in_transit": True}, HERE, False),
        "a restated transit": ("sent_elsewhere", PAST | {"is_in_transit": True}, ELSEWHERE, True),
        "a restated delivery": ("sent_elsewhere", PAST, ELSEWHERE, False),
    },
)
def test_a_record_names_its_sender_and_transit(facts, fields, sender, is_in_transit):
    case = given(facts)
    apply(case, ELSEWHERE, build_record(case, fields))
    assert instruction_table.read_dispatch(case.store, case.reference).sender == sender
    assert would_overtake(case.store, case.reference, HERE) is is_in_transit


@rows(
    "facts, fields, row, expected",
    {
        "an unknown instruction": ("unplanned", SENT, {}, "600 instructed"),
        "another quantity": ("wrong_quantity", SENT, {}, "600 instructed"),
        "a past record at the sender": ("wrong_quantity", PAST, {}, "700 instructed"),
        "a past record at a follower": ("wrong_quantity other_sender", PAST, {}, "600 instructed"),
        "incomplete only here": ("incomplete", SENT, {}, "600 instructed"),
        "cancelling only there": ("", SENT, {"standing": "cancelling"}, "600 cancelling"),
        "cancelled only there": ("", SENT, {"standing": "cancelled", "latest": 99}, "600 cancelled"),
        "cancelled here since": ("busted cancelling cancelled", SENT, {"latest": 99}, "600 cancelled"),
        "cancelling only here": ("cancelling", SENT, {}, "600 cancelling"),
        "an inherited instruction": ("cancelling cancel_due", SENT | {"upto": 9}, {}, "600 instructed"),
        "answered since": ("wrong_quantity rejected", SENT, {}, "600 refused"),
        "a derived replacement": ("wrong_quantity replaced", SENT, {}, "600 instructed"),
        "an equal one's replacement": ("replaced", SENT, {}, "600 instructed, 600 instructed"),
        "an addressed replacement": (
            "wrong_quantity replaced addressed",
            SENT,
            {},
            "600 instructed, 700 instructed",
        ),
        "a held replacement": (
            "wrong_quantity replaced hold_recorded",
            SENT,
            {},
            "600 instructed, 700 instructed",
        ),
    },
)
def test_the_senders_version_replaces_a_derived_one(facts, fields, row, expected):
    record = build_record(given(), fields)
    case = given(f"not_final {facts}")  # so that no plan follows
    apply(case, ELSEWHERE, replace(record, row=record.row._replace(**row)))
    query = "SELECT (expand(instruction) ->> 'quantity') || ' ' || standing FROM instruction ORDER BY number"
    assert ", ".join(case.read_column(query)) == expected
    assert case.describe() == ""
    assert (find_inherited(case.store, case.reference) is not None) is ("upto" in fields)


def test_an_adopted_instruction_that_is_outdated_is_cancelled():
    record = build_record(given("wrong_quantity"), SENT)
    case = given()
    apply(case, ELSEWHERE, record)
    assert case.describe() == "send cancel"


@table({"paired due": (True, ""), "paired busted cancelling": (True, "next due"), "sent": (False, "")})
def test_a_pairing_renames_an_unsent_instruction_once(facts, expected):
    case = given(facts)
    record = build_record(case, PAIRING)
    for _ in range(2):
        apply(case, HERE, record)
        assert (case.record is None, case.describe()) == expected


@table({"held": "hold new, new dismissed", "paired": "new dismissed", "sent": "", "unplanned": ""})
def test_a_pairing_is_published_once(facts, expected):
    case = given(facts)
    publish_pairing(case.store, case.reference, HOLDS["paired"].known_as, CUSTODIAN)
    assert case.describe() == expected


@table({"sent_elsewhere": True, "sent": False, "sent_elsewhere standby": False})
def test_a_destroyed_day_takes_only_other_providers_instructions(facts, expected):
    case = given(f"no_messages {facts}")
    DispatchReader(case.deliveries, case.instructor).forget(case.store, INVESTOR, TRADE_DATE)
    assert (case.record is None) is expected


@rows(
    "facts, firm, fields, expected",
    {
        "a sent message": ("", INVESTOR, SENT, "new due"),
        "a hold": ("", INVESTOR, HELD, "new due"),
        "no decision": ("", INVESTOR, {}, ""),
        "sent before the move": ("sent", INVESTOR, SENT, ""),
        "another firm's": ("", RIVAL, SENT, ""),
    },
)
def test_a_decision_after_a_move_is_left_to_the_new_node(facts, firm, fields, expected):
    case = given(facts)
    leave_to_successor(case.store, firm, ELSEWHERE, [build_record(case, fields)])
    assert case.describe() == expected


@rows(
    "step, source, target, sender, is_kept",
    {
        "prepared at the target": ("PREPARE", ELSEWHERE, HERE, ELSEWHERE, True),
        "prepared at the source": ("PREPARE", HERE, ELSEWHERE, HERE, True),
        "prepared between others": ("PREPARE", "sp1", ELSEWHERE, HERE, True),
        "switched": ("SWITCH", HERE, ELSEWHERE, ELSEWHERE, True),
        "switched between others": ("SWITCH", "sp1", ELSEWHERE, HERE, True),
        "finished at the source": ("FINISH", HERE, ELSEWHERE, ELSEWHERE, False),
        "finished at the target": ("FINISH", ELSEWHERE, HERE, HERE, True),
    },
)
def test_a_move_passes_the_sending_on(step, source, target, sender, is_kept):
    case = given("due queued")
    move = MoveFirm(institution=INVESTOR, source=source, target=target, step=MoveStep[step])
    apply_move(case.store, HERE, 99, move)
    assert last_provider(case.store, INVESTOR) == sender
    assert case.describe() == ("new due, new queued" if is_kept else "")


@rows(
    "firm, source, is_passed",
    {
        "the moved queue": (INVESTOR, ELSEWHERE, True),
        "another firm": (RIVAL, ELSEWHERE, False),
        "another carrier": (INVESTOR, "sp1", False),
    },
)
def test_a_transit_moves_with_its_queue(firm, source, is_passed):
    case = given("in_transit")
    pass_transit(case.store, firm, source, HERE)
    assert would_overtake(case.store, case.reference, HERE) is not is_passed


@table({"in_own_transit": "delivered new", "in_own_transit queued": "new queued", "in_transit": ""})
def test_a_carrier_reports_its_own_deliveries(facts, expected):
    case = given(facts)
    report_deliveries(case.store, HERE)
    assert case.describe() == expected


@table(
    {
        "in_transit cancel_behind": (True, False),
        "cancel_behind": (False, True),
        "in_transit cancel_behind unplanned": (False, True),
        "in_transit cancel_held": (False, False),
        "in_transit cancel_behind by_other_holder": (False, False),
    }
)
def test_a_waiting_cancellation_needs_a_persons_word_or_is_ready(facts, expected):
    case = given(f"sent {facts}")
    is_ready = bool(review_waiting(case.store, case.deliveries))
    assert (confirm_arrival(case.store, "custodian", case.reference), is_ready) == expected
    assert bool(case.read_column("SELECT key FROM alarm")) is expected[0]


@table(
    {
        "": ["new"],
        "held": ["new hold"],
        "held cancelled": ["new"],
        "queued": ["new addressees is_in_transit source"],
        "delivered": ["new addressees is_delivered source"],
        "sent_elsewhere cancel_held": ["new addressees is_delivered", "cancel hold"],
        "sent_elsewhere cancel_queued": ["new addressees is_delivered", "cancel addressees source"],
    }
)
def test_past_records_restate_what_was_sent_or_held(facts, expected):
    case, fields = given(facts), ("hold", "addressees", "is_delivered", "is_in_transit", "source")
    records = describe_past(case.store, case.record)
    assert [" ".join((each.function, *filter(vars(each).get, fields))) for each in records] == expected


@rows(
    "facts, outage, expected",
    {
        "a recorded instruction": ("sent queued two_custodians", 0, "new queued"),
        "an answered one": ("queued matched", 0, ""),
        "one whose cancellation is answered": ("queued cancel_pending", 0, ""),
        "a destroyed one": ("queued unplanned", 0, ""),
        "one without its result": ("queued no_results", 0, "new queued"),
        "derived during the outage": ("queued", 0, "new due"),
        "derived before the outage": ("queued", 1, "new queued"),
        "derived with wrong figures": ("queued wrong_quantity", 1, ""),
        "a cancellation": ("cancel_queued", 0, "cancel queued"),
        "that of a live instruction": ("cancel_queued matched", 0, "cancel queued"),
        "an answered cancellation": ("cancel_queued matched cancel_pending", 0, ""),
        "that of a settled instruction": ("cancel_queued settled", 0, ""),
        "that of a dead instruction": ("cancel_queued dropped", 0, ""),
    },
)
def test_a_restore_repeats_only_what_is_safe(facts, outage, expected):
    """outage: where the former host fell silent, counted from the trade's agreement."""
    case = given(facts)
    case.store.execute("UPDATE archive SET entries = ?", (case.result.position + outage,))
    DispatchRecovery(case.deliveries, case.instructor).finish(case.store, HERE)
    assert case.describe() == expected
    assert all(case.read_column("SELECT may_be_known FROM due_message"))
    assert not attempt_table.list_held(case.store)


def test_a_person_decides_a_repetition_if_the_fund_may_have_moved():
    case = given("queued two_custodians")
    DispatchRecovery(case.deliveries, case.instructor).finish(case.store, HERE)
    assert [held.reference for held in attempt_table.list_held(case.store)] == [case.reference]


@rows(
    "facts, fields, expected",
    {
        "a sent message": ("addressed", SENT, "new due"),
        "a hold": ("", HELD, "new due"),
        "no decision": ("", {}, ""),
        "sent since": ("sent", SENT, ""),
        "a delivery": ("", {"function": "delivered"}, "delivered new"),
        "a pairing": ("", PAIRING, "hold new"),
        "a past message": ("", PAST, "restate new"),
        "a past message that the ledger has": ("sent", PAST, ""),
    },
)
def test_a_restore_reopens_unpublished_decisions(facts, fields, expected):
    case = given(facts)
    publish_record(case.store, build_record(case, fields))
    publish_record(case.store, build_record(case, SENT, "cancel"))
    DispatchRecovery(case.deliveries, case.instructor).finish(case.store, HERE)
    assert case.describe() == f"{expected}, cancel due".removeprefix(", ")
    assert instruction_table.is_dispatched(case.store, case.reference) is (facts == "sent")


@table(
    {
        "busted": False,
        "unplanned": False,
        "nak": False,
        "two_funds nak": False,
        "nak replaced": True,
        "nak busted": True,
        "nak busted not_final": False,
        "nak moved_to_f2": True,
        "nak awaits_trust_bank": True,
        "reduced cancelling cancel_confirmed": True,
    }
)
def test_a_dead_instruction_is_obsolete_once_its_trade_has_gone_on(facts, expected):
    case = given(facts)
    assert is_obsolete(case.store, case.reference) is expected


def test_a_past_record_gives_each_custodian_its_own_bytes():
    case = given("delivered")
    instruction_table.set_recipients(case.store, case.reference, {"custodian": BANK, "second": None})
    [record] = describe_past(case.store, case.record)
    assert record.addressees == (CUSTODIAN, Addressee("second", None, ()))
