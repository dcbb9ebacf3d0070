"""The sender's decision to send, hold, await or withdraw a message, clause by clause."""

from dataclasses import replace
from datetime import date
from decimal import Decimal

from scenes.nodes.network_setup import INVESTOR
from scenes.settlement.guard_cases import BANK, ELSEWHERE, HERE, custodian, given, rows, side, table

from canonical.amounts import Money
from canonical.settlement.instruction import QuantityType
from node.core.store import instruction_table
from node.core.store.set_aside import WorkKind, set_aside
from node.pipeline.settlement.checks.checks import InstructionChecks
from node.pipeline.settlement.checks.trade_side import SideFacts
from node.pipeline.settlement.dispatch.dismissals import record_dismissal
from node.pipeline.settlement.dispatch.dispatch import InstructionDispatcher, restore_quantity_type
from node.pipeline.settlement.records.attempts import SENDER, attempt_instruction, name_attempt
from node.pipeline.settlement.records.due_messages import list_due
from node.pipeline.settlement.records.holds import find_hold


def build_dispatcher(case) -> InstructionDispatcher:
    checks = InstructionChecks(case.state, case.deliveries, case.loader)
    return InstructionDispatcher(case.state, case.deliveries, case.loader, checks)


@table(
    {
        "": ("send new", False),
        "due": ("send new, new due", False),
        "no_custodian": ("hold new, new no_custodian", True),
        "no_custodian held": ("new no_custodian", True),
        "wrong_quantity": ("hold new, new unproven", True),
        "quarantine": ("hold new, new unproven", True),
        "quarantine_compared": ("send new", False),
        "other_sender": ("new due", False),
        "other_sender no_records": ("", False),
        "other_sender records_from_trade": ("new due", False),
        "other_sender records_after_trade": ("", False),
        "other_sender records_after_trade hold_recorded": ("new due", False),
        "standby": ("new due", False),
        "standby no_records no_custodian settlement_day": ("new unrecorded", True),
        "standby no_records no_custodian overdue": ("", True),
    }
)
def test_only_the_sender_decides_a_new_instruction(facts, expected):
    case = given(facts)
    is_held = build_dispatcher(case).issue(SideFacts(case.store, case.result, INVESTOR), case.new)
    assert (case.describe(), is_held) == expected


@table(
    {
        "sent": "send cancel",
        "sent in_own_transit": "send cancel",
        "sent in_transit": "hold cancel, cancel behind_instruction",
        "sent quarantine": "resend cancel",
        "sent other_sender": "cancel due",
        "due": "new due, cancel due",
        "held": "withdraw",
        "held other_sender": "withdraw",
        "held standby": "new no_custodian, cancel due",
        "held standby no_records": "",
        "sent in_transit standby no_records": "cancel behind_instruction",
        "dismissed": "new dismissed",
        "unrecorded": "new unrecorded",
    }
)
def test_a_cancellation_follows_its_instruction_or_withdraws_it(facts, expected):
    case = given(f"busted cancelling {facts}")
    is_held = build_dispatcher(case).issue(SideFacts(case.store, case.last_result, INVESTOR), case.cancel)
    assert (case.describe(), is_held) == (expected, "behind_instruction" in expected)


@table({"": ["second"], "wrong_quantity": ["second"], "delivered": ["custodian"]})
def test_a_replay_without_records_checks_nothing_and_keeps_known_recipients(facts, expected):
    case = given(f"standby no_records {facts}")
    case.serve(custodian(name="second"))
    assert build_dispatcher(case).send(SideFacts(case.store, case.result, INVESTOR), case.new)
    assert case.read_column("SELECT client FROM delivery") == expected


@table({"": False, "two_providers": True})
def test_a_delivery_is_reported_only_to_a_second_provider(facts, expected):
    case = given(facts)
    build_dispatcher(case).send(SideFacts(case.store, case.result, INVESTOR), case.new)
    [record] = case.list_published("dispatch")
    assert record.is_in_transit is expected
    assert instruction_table.read_dispatch(case.store, case.reference).recipients == {"custodian": BANK}


@table({"two_providers": True, "other_joined_since": False})
def test_a_provider_expects_no_record_of_a_trade_from_before_it_joined(facts, expected):
    case = given(facts)
    case.deliveries.sp = ELSEWHERE
    assert build_dispatcher(case).expects_record(case.store, HERE, case.new, case.result.position) is expected


@table(
    {
        "incomplete": True,
        "no_records": False,
        "other_joined_since": True,
        "incomplete other_joined_since": False,
        "incomplete records_after_trade": True,
        "incomplete two_providers records_from_trade": True,
        "incomplete two_providers records_after_trade": False,
    }
)
def test_a_plan_can_wait_if_all_providers_expect_its_record(facts, expected):
    case = given(facts)
    assert build_dispatcher(case).can_wait(case.store, INVESTOR, case.trade) is expected


@rows(
    "name, facts, expected",
    {
        "a held instruction": ("new", "held", "send new"),
        "its cause lasts": ("new", "held no_custodian", "new no_custodian"),
        "it may have left": ("new", "unrecorded", "resend new"),
        "it may have left, to an unknown bank": ("new", "unrecorded no_custodian", "new unrecorded"),
        "it has left": ("new", "held sent", ""),
        "it is answered": ("new", "held matched", ""),
        "its cancellation is answered": ("new", "held cancel_pending", ""),
        "it is cancelled": ("new", "held cancelled", ""),
        "its result is destroyed": ("new", "held no_results", ""),
        "its trade is busted": ("new", "held busted cancelling cancel_due", "withdraw"),
        "a held cancellation": ("cancel", "sent matched busted cancelling cancel_held", "send cancel"),
        "an answered cancellation": ("cancel", "sent matched busted cancelling cancel_pending", ""),
        "a cancellation after settlement": ("cancel", "sent busted cancelling cancel_held settled", ""),
        "a release": ("release", "on_hold sent no_custodian", "hold release, release no_custodian"),
        "a release after a bust": ("release", "on_hold sent busted cancelling release_held", ""),
        "a release of an unsent instruction": ("release", "on_hold held", "new no_custodian"),
    },
)
def test_a_held_message_leaves_only_while_it_is_wanted(name, facts, expected):
    case = given(facts)
    build_dispatcher(case).release(case.store, case.record, getattr(case, name).reference)
    assert case.describe() == expected


@table(
    {
        "due": "send new",
        "due settlement_day": "send new",
        "due overdue": "hold new, new overdue",
        "due_unrecorded": "resend new",
        "due_unrecorded overdue": "",
        "due unplanned": "",
        "due matched overdue": "",
        "due delivered": "restate new",
        "due held by_other_holder": "hold new, new no_custodian",
        "due fund_dismissed": "hold new, new dismissed",
        "due trade_dismissed": "hold new, new dismissed",
        "due busted cancelling": "withdraw",
        "due_unrecorded busted cancelling overdue": "",
        "sent busted cancelling cancel_due overdue": "send cancel",
    }
)
def test_a_successor_decides_a_due_message_once(facts, expected):
    case = given(facts)
    [due] = list_due(case.store, HERE, INVESTOR, 9)
    for _ in range(2):
        build_dispatcher(case).take_over(case.store, due)
        assert case.describe() == expected


@rows(
    "agreed_on, destroyed, expected",
    {
        "its own day": (20, 20, ""),
        "a day before the trade": (20, 19, "send new"),
        "the trade date, before its agreement": (21, 20, "resend new"),
        "a day after an early agreement": (18, 19, "resend new"),
        "its day is unknown": (None, 19, "resend new"),
    },
)
def test_a_record_may_have_gone_with_a_destroyed_day(agreed_on, destroyed, expected):
    case = given("due")
    if agreed_on:
        case.store.execute(
            "INSERT INTO known_key SELECT DISTINCT key_id, ? FROM said", (f"2026-11-{agreed_on}",)
        )
    case.state.shredded = {INVESTOR: (date(2026, 11, destroyed),)}
    build_dispatcher(case).take_over(case.store, *list_due(case.store, HERE, INVESTOR, 9))
    assert case.describe() == expected


INTEREST = Money(amount=Decimal(5), currency="JPY")


@rows(
    "changes, bond, expected",
    {
        "a share": ({}, None, None),
        "accrued interest": ({"accrued": INTEREST}, None, QuantityType.FACE_AMOUNT),
        "a bond's terms": ({}, {}, QuantityType.FACE_AMOUNT),
        "a stored type": ({"quantity_type": QuantityType.UNITS}, {}, QuantityType.UNITS),
    },
)
def test_an_earlier_release_sent_a_bond_by_face_amount(changes, bond, expected):
    new = given().new
    sent = new.model_copy(update={"terms": replace(new.terms, bond=bond), **changes})
    assert restore_quantity_type(sent).quantity_type is expected


@rows(
    "changes, details",
    {
        "the owner's account": ({"own": side(f"agent={BANK} account=口座")}, ("investor_account",)),
        "the counterparty's account": ({"other": side("agent=BAGTJPJT account=口座")}, ("broker_account",)),
        "the place": ({"place": "ほふり"}, ("settlement_place",)),
        "no detail": ({"quantity": Decimal("123456789012345.5")}, ()),
    },
)
def test_an_unwritable_cancellation_raises_an_alarm_and_names_its_fault(changes, details):
    case = given("sent busted cancelling")
    build_dispatcher(case).send(
        SideFacts(case.store, case.last_result, INVESTOR), case.cancel.model_copy(update=changes)
    )
    assert case.describe() == "hold cancel, cancel unwritable, set aside"
    assert find_hold(case.store, case.cancel.reference).details == details


@rows(
    "facts, detail, is_retried",
    {
        "this node sends": ("", SENDER, True),
        "another provider has taken over": ("other_sender", SENDER, False),
        "this node only followed": ("other_sender", "", True),
        "an operator has dismissed it": ("trade_dismissed", "", False),
    },
)
def test_a_failed_attempt_is_retried(facts, detail, is_retried):
    case, calls = given(facts), []
    which = (INVESTOR, case.trade, "")
    set_aside(case.store, name_attempt(*which)._replace(detail=detail), ValueError())
    assert attempt_instruction(case.store, case.deliveries, which, lambda: calls.append(1)) is is_retried
    assert bool(calls) is is_retried


@rows(
    "facts, subject, changes, expected",
    {
        "a held message": ("held", "reference", {}, "hold new, new dismissed"),
        "a message that has left": ("sent", "reference", {}, ""),
        "other work": ("held", "reference", {"kind": WorkKind.COPY}, "new no_custodian"),
        "a fund at its sender": ("", "key", {"detail": SENDER}, "dismissed next"),
        "a fund at another provider": ("", "key", {}, ""),
        "a fund of a destroyed day": ("no_results", "key", {"detail": SENDER}, ""),
    },
)
def test_the_sender_publishes_a_dismissal(facts, subject, changes, expected):
    case = given(facts)
    record_dismissal(
        case.store, name_attempt(INVESTOR, case.trade, getattr(case, subject))._replace(**changes)
    )
    assert case.describe() == expected
