"""The holds for a position, a conflict or a late release, and the answers that end them, clause by clause."""

import json
from dataclasses import replace
from datetime import date
from decimal import Decimal

from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL
from scenes.settlement.guard_cases import HERE, HOLDS, given, rows, table, unproven

from adapters.clock import SYSTEM_CLOCK, use_clock
from canonical.contracts.facade import account_key, relationship
from canonical.identifiers import Instrument, Party
from canonical.journal.conflicts import Cause, Conflict, Effect
from canonical.message import Role
from canonical.release.finding import (
    CHANGING,
    CLOSED_DAY,
    CONFLICT,
    DUPLICATE,
    LATE_RELEASE,
    OWN_REQUEST,
    OWN_TERMS,
    UNCANCELLED,
    Supplier,
    build_finding,
)
from canonical.settlement.instruction import Movement
from canonical.settlement.quantity_type import KindDoubt
from node.consortium.setup.page_settings import Act
from node.core.store import instruction_table
from node.core.store.position_key import name_position
from node.core.store.set_aside import list_failed
from node.core.store.store import save_setting
from node.pipeline.settlement.checks.advance_answers import read_stated_trade, write_marks
from node.pipeline.settlement.checks.checks import BasisReader
from node.pipeline.settlement.checks.conflicts import ConflictReader
from node.pipeline.settlement.checks.late_releases import ADVANCE_ANSWER, LateReleaseGuard
from node.pipeline.settlement.checks.rebookings import RebookingFinder
from node.pipeline.settlement.records.answered_conflicts import Parties, list_unanswered
from node.pipeline.settlement.records.decisions import publish_decision
from node.pipeline.settlement.records.holds import (
    BEHIND_INSTRUCTION,
    BY_HAND,
    HoldReason,
    InstructionHold,
    raise_hold_alarms,
    record_hold,
)
from node.pipeline.settlement.records.manual_funds import list_manual_funds, record_manual_funds
from node.pipeline.settlement.records.records import load_instructions
from node.pipeline.trade_notes.clearance import start_request
from node.pipeline.trade_notes.earlier_holds import convert_earlier_holds


def plan_last_trade(case) -> str:
    """Plan the trade of the last result. Return the code and supplier of each finding, or "sent"."""
    case.store.execute("DELETE FROM outbox")
    case.instructor.advance(case.store, INVESTOR, case.last_result.trade)
    assert not list_failed(case.store)
    if any(record.function == "new" and record.addressees for record in case.list_published("dispatch")):
        return "sent"
    *_, records = load_instructions(case.store, INVESTOR, case.last_result.trade).values()
    return ", ".join(f"{each.code} {each.supplier.value}" for each in records[-1].hold.findings)


ASKED, AWAITS_CUSTODIAN = f"{DUPLICATE} investor", f"{UNCANCELLED} investor"
AWAITS_MANAGER, AWAITS_RESULT = f"{CHANGING} investor", f"{CHANGING} both"


@table(
    {
        "unplanned bust_requested": f"{OWN_REQUEST} investor",
        "second_order": "sent",
        "second_order asks_always": ASKED,
        "second_order not_final": AWAITS_RESULT,
        "second_order awaits_trust_bank": AWAITS_RESULT,
        "second_order no_results": ASKED,
        "commission_requested second_affirmed": AWAITS_MANAGER,
        "second_affirmed": ASKED,
        "bust_requested second_order": AWAITS_MANAGER,
        "busted second_order": AWAITS_RESULT,
        "busted second_order cancelling": AWAITS_CUSTODIAN,
        "busted second_order cancelling cancel_denied": ASKED,
        "busted second_order cancelling cancel_confirmed": "sent",
        "busted second_order cancelling cancel_confirmed agreed_late": f"{LATE_RELEASE} investor",
        "busted second_order nak": "sent",
        "commission_requested second_order": "sent",
        "commission_requested second_order asks_always": AWAITS_MANAGER,
        "commission_requested second_order no_figures": AWAITS_MANAGER,
        "commission_requested second_equal_order": AWAITS_MANAGER,
        "commission_amended second_order cancelling": "sent",
        "commission_amended second_order cancelling replaced": AWAITS_CUSTODIAN,
        "commission_amended second_order cancelling not_final": AWAITS_CUSTODIAN,
        "commission_amended second_order cancelling no_figures": AWAITS_CUSTODIAN,
        "reduced second_order cancelling": AWAITS_CUSTODIAN,
        "busted second_day_before cancelling": AWAITS_CUSTODIAN,
        "busted second_day_before cancelling cancel_confirmed": "sent",
        "moved_to_f2": AWAITS_CUSTODIAN,
        "moved_to_f2 cancelling cancel_confirmed": "sent",
    }
)
def test_a_new_instruction_beside_a_sent_one(facts, expected):
    assert plan_last_trade(given(f"sent {facts}")) == expected


@table(
    {
        "second_order": "sent",
        "second_affirmed": ASKED,
        "second_order not_final": AWAITS_RESULT,
        "bust_requested second_order": AWAITS_MANAGER,
        "commission_requested second_order": "sent",
        "busted second_order": "sent",
    }
)
def test_a_new_instruction_beside_a_trade_that_is_instructed_by_hand(facts, expected):
    case = given(f"unplanned {facts}")
    record_manual_funds(case.store, INVESTOR, case.result, ())
    assert plan_last_trade(case) == expected


@rows(
    "firm, other, movement",
    {
        "the buying manager": (INVESTOR, BROKER, Movement.RECEIVE),
        "its broker": (BROKER, INVESTOR, Movement.DELIVER),
    },
)
def test_a_fund_that_is_instructed_by_hand_counts_in_the_firms_own_position(firm, other, movement):
    case = given("")
    record_manual_funds(case.store, firm, case.result, ())
    own = replace(case.new, owner=Party(lei=firm), counterparty=Party(lei=other), movement=movement)
    funds = [account_key(own.account)]
    assert list_manual_funds(case.store, name_position(own.model_dump_json()), funds) == {case.trade: funds}


@rows(
    "first, second, expected",
    {
        "it gains what the other loses": (600, 400, AWAITS_CUSTODIAN),
        "the other loses nothing": (400, 400, "sent"),
        "it gains nothing": (600, 600, "sent"),
    },
)
def test_a_fund_gains_only_what_another_has_given_up(first, second, expected):
    """F1 and F2 now have 400 and 600. Of their earlier instructions, only the second is cancelled."""
    case = given("two_funds reallocated sent cancelled cancelling")
    case.change(quantity=Decimal(first))
    query = """UPDATE instruction SET instruction = json_set(expand(instruction), '$.quantity', ?)
        WHERE account <> ?"""
    case.store.execute(query, (str(second), case.key))
    assert plan_last_trade(case) == expected


@rows(
    "facts, about, short_by, expected",
    {
        "about this trade": ("second_affirmed", "this", 0, "sent"),
        "before the other's revision": ("second_affirmed", "this", 1, ASKED),
        "about the other trade": ("second_affirmed", "other", 0, "sent"),
        "before this one's revision": ("second_affirmed", "other", 1, ASKED),
        "beside a kept instruction": ("busted second_order cancelling cancel_denied", "this", 0, "sent"),
    },
)
def test_an_answer_sets_two_revisions_apart(facts, about, short_by, expected):
    case = given(f"sent {facts}")
    plan_last_trade(case)
    [question] = case.list_published("word")
    assert question.upto == case.last_result.position
    assert question.kept == (case.reference if "cancel_denied" in facts else None)
    answer = replace(question, upto=question.earlier_position)
    if about == "other":
        answer = replace(question, trade=case.trade, subject=str(case.result.position))
    case.store_note(replace(answer, upto=answer.upto - short_by, is_answer=True))
    assert plan_last_trade(case) == expected


SONY = Instrument(isin="JP3435000009")


@rows(
    "facts, changes, arguments, is_rebooked",
    {
        "the same figures": ("cancelling", {}, {}, True),
        "another quantity": ("cancelling", {}, {"quantity": 500}, False),
        "the whole block": ("two_funds cancelling", {}, {"quantity": 1000}, True),
        "a handed-over instruction": ("cancelling no_results", {}, {}, True),
        "another side": ("cancelling", {"movement": Movement.DELIVER}, {}, True),
        "another counterparty": ("cancelling", {"counterparty": Party(lei=RIVAL)}, {}, True),
        "a cross": (
            "cancelling",
            {"movement": Movement.DELIVER, "counterparty": Party(lei=RIVAL)},
            {},
            False,
        ),
        "another security": ("cancelling", {}, {"security": SONY}, False),
        "another security of the order": ("cancelling", {}, {"security": SONY, "orders": "c1"}, True),
        "another price": ("cancelling", {}, {"price": "1001"}, False),
        "another price of the order": ("cancelling", {}, {"price": "1001", "orders": "c1"}, True),
        "the same with another quantity": (
            "cancelling",
            {},
            {"price": "1001", "orders": "c1", "quantity": 5},
            False,
        ),
        "the same in another security": (
            "cancelling",
            {},
            {"price": "1001", "orders": "c1", "security": SONY},
            False,
        ),
        "a kept instruction": ("kept", {}, {}, True),
        "kept and cleared": ("kept", {}, {"is_cleared": True}, False),
        "cleared, but not kept": ("cancelling", {}, {"is_cleared": True}, True),
    },
)
def test_a_trade_may_rebook_a_changing_instruction(facts, changes, arguments, is_rebooked):
    case = given(facts)
    instruction_table.set_exposure(case.store, case.reference, "changing", "c1")
    terms = replace(case.new.terms, instrument=arguments.get("security", case.new.terms.instrument))
    figures = {(Decimal(arguments.get("quantity", 600)), arguments.get("price", "1000"))}
    new, orders = replace(case.new, terms=terms, **changes), arguments.get("orders", "c2")
    finder = RebookingFinder(case.store, "other", new, lambda: figures, lambda: orders)
    cleared = [case.trade] if "is_cleared" in arguments else []
    assert finder.has_candidates() is ("price" not in arguments or orders == "c1")
    assert (finder.find_rebooked(cleared) is not None) is is_rebooked


@rows(
    "steps, mark, changes, is_answered",
    {
        "a user has compared both": ("acted", None, {}, True),
        "an approved proposal": ("proposed approved", None, {}, True),
        "an open proposal": ("proposed", None, {}, False),
        "another trade was compared": ("acted", "0" * 12, {}, False),
        "a kept instruction": ("acted", None, {"kept": "Y1"}, False),
        "another question": ("acted", None, {"question": LATE_RELEASE}, False),
        "no earlier trade": ("acted", None, {"earlier": None}, False),
        "an unknown earlier trade": ("acted", None, {"earlier": "0" * 16}, False),
    },
)
def test_an_affirmation_answers_in_advance(steps, mark, changes, is_answered):
    case = given("sent second_order")
    trade, (first, *later) = case.last_result.trade, steps.split()
    own, other = (read_stated_trade(case.store, name, Role.INVESTOR) for name in (trade, case.trade))
    case.store_action("affirm", first, trade=trade, about=write_marks([mark or own.build_mark(other)]))
    for did in later:
        case.store_action("affirm", did, trade=trade, about=first)
    question = start_request(case.store, case.last_result, case.new, Role.INVESTOR, DUPLICATE, "")
    question = replace(question, **{"earlier": case.trade} | changes)
    case.store_note(question)
    case.instructor.apply_question(case.store, question)
    assert bool(case.list_published("word")) is is_answered


@rows(
    "changes, is_asked",
    {
        "the same fund": ({}, True),
        "another fund": ({"funds": frozenset("X")}, False),
        "the broker reads": ({"role": Role.BROKER}, False),
    },
)
def test_the_page_foresees_the_question(changes, is_asked):
    case = given("second_affirmed")
    own, other = (
        read_stated_trade(case.store, name, Role.INVESTOR) for name in (case.last_result.trade, case.trade)
    )
    assert own._replace(**changes).may_duplicate(other) is is_asked


@table(
    {
        "allocation_cancelled": True,
        "own_account_differs": True,
        "own_account_agrees": False,
        "own_account_differs incomplete": False,
    }
)
def test_a_firms_own_message_holds_the_trade_that_it_contradicts(facts, expected):
    case, other = given(f"only_affirmed {facts}"), build_finding("record", Supplier.BOTH, variant=OWN_TERMS)
    reader = ConflictReader(case.state)
    assert reader.read_trade(case.store, case.result, upto=case.result.position) == []
    findings = reader.check(case.store, case.result, Role.INVESTOR, [other])
    assert [each.code for each in findings] == [CONFLICT] * expected + ["record"]


@rows(
    "role, reference, stage, deadline, expected",
    {
        "a rejected correction": (Role.BROKER, "S", "rejected", 2**62, ["S"]),
        "after its deadline": (Role.BROKER, "S", "rejected", 0, []),
        "one that waits no longer": (Role.INVESTOR, "JS", "waits", 2**62, []),
        "the counterparty's reference": (Role.INVESTOR, "S", "rejected", 2**62, []),
    },
)
def test_a_stored_delayed_correction_becomes_an_objection(role, reference, stage, deadline, expected):
    case = given("unplanned")
    trade = {"broker": BROKER, "investor": INVESTOR, "role": role, "references": [reference]}
    stored = {
        "source": "1",
        "reference": "X",
        "group": ("", "", ""),
        "deadline": deadline,
        "trade_date": None,
    }
    name = f"delayed correction/{relationship(BROKER, INVESTOR)}/1"
    save_setting(case.store, name, json.dumps(stored | {"trade": trade, "stage": stage}))
    convert_earlier_holds(case.store, date(2026, 11, 20))
    notes = case.store.execute("SELECT CAST(body AS TEXT) ->> 'earlier' FROM outbox WHERE kind = 'word'")
    assert [one for (one,) in notes] == expected


@rows(
    "code, change, is_retried",
    {
        "a question is answered": (CLOSED_DAY, "disclosed", True),
        "the other instruction has ended": (UNCANCELLED, "cancelled", True),
        "neither concerns it": ("record", "disclosed cancelled", False),
    },
)
def test_a_hold_is_retried_when_its_basis_changes(code, change, is_retried):
    case = given()
    hold = unproven(code, reference=case.reference)
    before = BasisReader(case.store).read(case.trade, hold)
    case.add(change)
    assert (BasisReader(case.store).read(case.trade, hold) != before) is is_retried


@rows(
    "answers, reader, is_open",
    {
        "no answer": ([], Role.INVESTOR, True),
        "the firm's answer": ([{}], Role.INVESTOR, False),
        "it counts for the counterparty": ([{}], Role.BROKER, False),
        "before the message": ([{"upto": 0}], Role.INVESTOR, True),
        "the later of two": ([{"upto": 0}, {}], Role.INVESTOR, False),
        "about the other firm's message": ([{"subject": "broker"}], Role.INVESTOR, True),
        "another relationship's trade": ([{"broker": RIVAL}], Role.INVESTOR, True),
        "the counterparty's, for itself": ([{"role": Role.BROKER}], Role.BROKER, False),
        "the counterparty's, for the firm": ([{"role": Role.BROKER}], Role.INVESTOR, True),
    },
)
def test_an_answer_ends_the_managers_conflict(answers, reader, is_open):
    case = given()
    conflict = Conflict(case.trade, Role.INVESTOR, next(iter(Cause)), Effect.HOLD, 1, "J", None)
    note = start_request(case.store, case.result, case.new, Role.INVESTOR, CONFLICT, "investor")
    for changes in answers:
        case.store_note(replace(note, is_answer=True, **{"upto": 1} | changes))
    assert bool(list_unanswered(case.store, Parties(BROKER, INVESTOR), [conflict], reader)) is is_open


@rows("firm, role", {"the manager": (INVESTOR, Role.INVESTOR), "the broker": (BROKER, Role.BROKER)})
def test_a_user_confirms_the_figures_for_its_own_firm(firm, role):
    case = given()
    publish_decision(case.store, case.store_action(Act.CONFIRM_FIGURES, institution=firm, offer="investor_7"))
    [note] = case.list_published("word")
    assert (note.role, note.subject, note.upto, note.is_answer) == (role, "investor", 7, True)
    assert Parties(BROKER, INVESTOR).get_role(firm) is role


def find_late_cause(case) -> str:
    findings = LateReleaseGuard(case.state).check(case.store, case.result, case.new)
    return " ".join(each.text_code.removeprefix("release_late_") for each in findings)


@table(
    {
        "next_day": "",
        "agreed_late": "rules",
        "next_day new_account": "own_ssi",
        "new_account next_day": "",
        "next_day same_ssi": "",
        "next_day other_funds_ssi": "",
        "next_day new_account sent": "",
        "with_guest next_day guest_ssi": "own_ssi",
        "disclosed next_day": "",
        "next_day disclosed": "details",
        "disclosed overdue": "details",
        "next_day disclosed sent": "",
        "delayed": "delayed",
        "delayed replaced": "delayed",
        "delayed replaced sent": "",
        "delayed agreed_late": "rules",
        "sent cancelling overdue cancel_confirmed replaced": "link",
        "sent cancelling settlement_day cancel_confirmed replaced": "",
        "sent overdue changed_now cancel_confirmed replaced": "",
        "sent cancelling overdue cancel_confirmed replaced returned_now": "",
        "sent cancelling overdue cancel_confirmed replaced sent": "",
        "sent cancelling overdue cancel_pending replaced": "",
        "sent cancelled overdue replaced": "",
        "cancelling overdue withdrawal_answered replaced": "",
    }
)
def test_the_cause_of_a_late_release(facts, expected):
    assert find_late_cause(given(facts)) == expected


@rows(
    "changes, later, expected",
    {
        "an answer": ({}, "", ""),
        "only the question": ({"is_answer": False}, "", "own_ssi"),
        "about another cause": ({"subject": "rules"}, "", "own_ssi"),
        "a further SSI": ({}, "new_place", "own_ssi"),
        "a further cause": ({}, "delayed", "delayed"),
    },
)
def test_an_answer_covers_one_late_cause(changes, later, expected):
    case = given("next_day new_account")
    find_late_cause(case)
    [question] = case.list_published("word")
    case.store_note(replace(question, **{"is_answer": True} | changes))
    case.add(later)
    assert find_late_cause(case) == expected


@rows(
    "act, seconds_ago, open_question, expected",
    {
        "an hour ago": (ADVANCE_ANSWER, 3600, None, ""),
        "longer ago": (ADVANCE_ANSWER, 3601, None, "rules"),
        "another action": ("affirm", 0, None, "rules"),
        "a colleague is asked": (ADVANCE_ANSWER, 0, LATE_RELEASE, "rules"),
        "another question is open": (ADVANCE_ANSWER, 0, DUPLICATE, ""),
    },
)
def test_a_cures_review_answers_for_an_hour(act, seconds_ago, open_question, expected):
    case, now = given("agreed_late delayed"), 10**15
    case.store_action(act, at=now - seconds_ago * 1_000_000)
    if open_question:
        case.store_note(start_request(case.store, case.result, case.new, Role.INVESTOR, open_question, ""))
    with use_clock(replace(SYSTEM_CLOCK, microseconds=lambda: now)):
        assert find_late_cause(case) == expected
    assert [note.is_answer for note in case.list_published("word")] == ([False] if expected else [True, True])


@rows(
    "act, expected",
    {
        "no answer": (None, f"{LATE_RELEASE} investor"),
        "instructed by hand": (Act.INSTRUCTED_BY_HAND, f"{LATE_RELEASE} investor"),
        "not instructed": (Act.NOT_INSTRUCTED, "sent"),
    },
)
def test_the_rebooking_of_a_late_trade_needs_the_answer_that_it_was_not_instructed(act, expected):
    case = given("busted second_order cancelled")
    question = start_request(case.store, case.result, case.new, Role.INVESTOR, LATE_RELEASE, "rules")
    case.store_note(question)
    if act:
        publish_decision(case.store, case.store_action(act, offer=question.name))
        case.store_note(*case.list_published("word"))
    assert plan_last_trade(case) == expected


@rows(
    "facts, hold, alarms",
    {
        "a finding": ("", unproven("record"), "release_check"),
        "a wait": ("", unproven(DUPLICATE), ""),
        "a wait and a finding": ("", unproven(DUPLICATE, "record"), "release_check"),
        "a trade to instruct by hand": ("", unproven("chain"), ""),
        "a missing detail": ("", HOLDS["lacks_account"], ""),
        "a doubtful price": ("", InstructionHold(HoldReason.KIND_IN_DOUBT, (KindDoubt.PRICE.value,)), ""),
        "a fund without a file": ("", HOLDS["held"], "custodian_missing_funds"),
        "one that may be live": ("", HOLDS["unrecorded"], "custodian_unrecorded"),
        "a removed file": ("sent", HOLDS["held"], "custodian_removed"),
        "no file at the sender": ("no_custodian", HOLDS["dismissed"], "custodian_missing"),
        "no file at a backup": ("no_custodian other_sender", HOLDS["dismissed"], ""),
    },
)
def test_a_hold_raises_an_alarm_if_an_operator_can_end_it(facts, hold, alarms):
    case = given(facts)
    record_hold(case.store, INVESTOR, case.reference, hold)
    raise_hold_alarms(case.store, HERE, case.state.now, case.deliveries.list_instructing_firms())
    assert case.read_column("SELECT substr(code, 7) FROM alarm") == alarms.split()


@rows(
    "hold, findings, remedy",
    {
        "a need of the depository": (HOLDS["lacks_account"], "no_ssi", "details"),
        "a format's need": (unproven("no_ssi", text="format", need="account"), "no_ssi", "details"),
        "a venue": (unproven("no_ssi", text="format", need="venue"), "no_ssi", "other"),
        "an expired finding": (unproven("record").expire(), "overdue record", "other"),
        "one to instruct by hand anyway": (unproven("record", "chain").expire(), "record chain", "other"),
        "instructed by hand": (BY_HAND, "", None),
        "behind its instruction": (BEHIND_INSTRUCTION, "", None),
        "an unwritable detail": (InstructionHold(HoldReason.UNWRITABLE, ("broker_account",)), "", "other"),
    },
)
def test_the_findings_and_remedy_that_a_hold_shows(hold, findings, remedy):
    assert [each.code for each in hold.list_findings()] == findings.split()
    assert (hold.remedy, hold.known_as) == (remedy, None)
