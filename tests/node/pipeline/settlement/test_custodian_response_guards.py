"""Custodians' answers, users' reports in their place, and the status that follows, clause by clause."""

from contextlib import nullcontext
from dataclasses import replace
from datetime import date
from decimal import Decimal
from types import SimpleNamespace

import pytest
from scenes.nodes.network_setup import INVESTOR, RIVAL, network
from scenes.settlement.guard_cases import (
    ELSEWHERE,
    HERE,
    HOLDS,
    SECRET,
    TRADE_DATE,
    custodian,
    given,
    part,
    rows,
    status,
    table,
)

from adapters.format import NetworkReceipt, ReportStatus
from adapters.messages import render_both
from canonical.amounts import Money
from canonical.encoding import canonical_bytes
from canonical.identifiers import Instrument
from canonical.settlement.instruction import QuantityType
from canonical.settlement.markers import Marker, has_marker, with_status
from canonical.settlement.reconciliation import ConfirmedDetails
from canonical.trade import SettlementAmount, Side
from node.consortium.encryption.cipher import BadCiphertextError, encrypt_entry
from node.consortium.setup.page_settings import Act
from node.core.ledger.entry import EntryKind
from node.core.store import instruction_table
from node.core.store.store import save_setting
from node.pipeline.clients.client import Client
from node.pipeline.clients.message_parser import ParsedCustodianResponse
from node.pipeline.clients.network_reports import ParsedNetworkReport
from node.pipeline.history.agreed_trades import load_agreed
from node.pipeline.publishing.answer_pack import pack_answers
from node.pipeline.settlement.details.contradictions import Contradiction, mark_contradicted
from node.pipeline.settlement.dispatch.silent_custodians import confirm_delivered, list_delivered
from node.pipeline.settlement.records.decisions import (
    confirm_cancellation,
    publish_decision,
    publish_recent_decisions,
)
from node.pipeline.settlement.records.due_messages import is_due
from node.pipeline.settlement.records.holds import (
    BY_HAND,
    UNRECORDED,
    HoldReason,
    InstructionHold,
    is_withdrawn,
    record_hold,
    withdraw_unsent,
)
from node.pipeline.settlement.records.notes import CustodianResponseNote
from node.pipeline.settlement.records.on_hold import is_release_due, list_releasable
from node.pipeline.settlement.status.custodian_responses import (
    CustodianResponseHandler,
    find_own_instruction,
    queue_custodian_response,
)
from node.pipeline.settlement.status.fund_status import build_fund_status, list_settlement_statuses
from node.pipeline.settlement.status.network_reports import apply_report
from node.pipeline.settlement.status.remainders import find_settled_net, list_remainders
from node.pipeline.trade_notes.user_action import queue_user_action


def apply(case, answer, firm: str = INVESTOR) -> None:
    handler = CustodianResponseHandler(case.state, None, case.instructor, case.deliveries)
    note, secret = canonical_bytes(CustodianResponseNote(answer=answer)), replace(SECRET, broker=firm)
    handler.apply_note(case.store, HERE, next(case.positions), note, secret)


@rows(
    "facts, answer, standing, expected",
    {
        "a routine answer": ("sent", "matched", "instructed", ""),
        "a settlement": ("sent", "settled", "settled", ""),
        "a settlement after a bust": ("sent busted", "settled", "kept", ""),
        "a rejection": ("sent", "rejected", "refused", ""),
        "it ends a hold and a takeover": ("held due", "matched", "instructed", ""),
        "a copy may still leave": ("sent in_transit queued", "matched", "instructed", "new queued"),
        "no copy after a cancellation": (
            "sent in_transit queued cancel_due",
            "cancel_pending",
            "instructed",
            "",
        ),
        "no copy of a cancelled one": (
            "sent in_transit queued busted cancelling",
            "dropped",
            "cancelled",
            "",
        ),
        "an answered cancellation": ("sent cancel_held", "cancel_pending", "instructed", ""),
        "the replacement follows": ("sent reduced cancelling", "cancel_confirmed", "cancelled", "send next"),
        "a denial": ("sent reduced cancelling", "cancel_denied", "kept", ""),
        "amended to the settled part": (
            "sent part_settled reduced cancelling",
            "cancel_confirmed",
            "settled",
            "",
        ),
    },
)
def test_the_effects_of_an_answer(facts, answer, standing, expected):
    case = given(facts)
    apply(case, case.build_answer(answer))
    assert instruction_table.find_row(case.store, case.reference).standing == standing
    assert (case.record.standing, case.describe()) == (standing, expected)


@rows("facts, firm", {"another firm's": ("", RIVAL), "an unknown one": ("unplanned", INVESTOR)})
def test_an_answer_changes_only_its_firms_instruction(facts, firm):
    case = given(f"due {facts}")
    apply(case, case.build_answer("matched"), firm)
    assert case.describe() == "new due"


@rows(
    "sender, has_key, count, is_refused",
    {
        "the firm's provider": (HERE, True, 2, False),
        "a provider that has the key but does not act for the firm": (ELSEWHERE, True, 0, True),
        "the counterparty's provider": ("sp1", True, 0, True),
        "this node lacks the key": (ELSEWHERE, False, 0, False),
    },
)
def test_a_pack_of_answers_counts_only_from_a_provider_of_the_firm(sender, has_key, count, is_refused):
    case = given("sent")
    secrets = SimpleNamespace(find=lambda *_: SECRET if has_key else None)
    handler = CustodianResponseHandler(case.state, secrets, case.instructor, case.deliveries)
    notes = (CustodianResponseNote(answer=case.build_answer(name)) for name in ("matched", "settled"))
    pack = encrypt_entry(SECRET, sender, pack_answers([*map(canonical_bytes, notes)]), EntryKind.ANSWER_PACK)
    with pytest.raises(BadCiphertextError, match="does not act for") if is_refused else nullcontext():
        for apply_answer in handler.open_pack(case.store, next(case.positions), sender, pack):
            apply_answer()
    assert len(case.record.answers) == count


@rows(
    "facts, firm, is_late",
    {
        "never sent": ("", INVESTOR, False),
        "sent meanwhile": ("sent", INVESTOR, True),
        "sent and cancelled": ("cancel_sent", INVESTOR, False),
        "another firm's": ("sent", RIVAL, False),
    },
)
def test_a_withdrawal_of_a_sent_instruction_becomes_a_cancellation(facts, firm, is_late):
    case = given(f"busted cancelling {facts}")
    withdraw_unsent(case.store, firm, case.reference)
    apply(case, *case.list_published("custodian"), firm)
    assert is_due(case.store, case.cancel.reference) is is_late
    assert is_withdrawn(case.store, firm, case.cancel.reference) is not is_late


@table(
    {
        "matched matched": 1,
        "matched unmatched matched": 3,
        "part_settled matched part_settled": 2,
        "settled reversed settled": 3,
        "settled reversed matched reversed": 3,
    }
)
def test_answers_under_one_reference_count_unless_they_repeat(facts, expected):
    case = given("sent not_final")
    for name in facts.split():
        apply(case, replace(case.build_answer(name), reference="SAME"))
    assert len(case.record.answers) == expected


@rows(
    "facts, changes, is_own",
    {
        "the instructed bank": ("two_custodians", {}, True),
        "another bank": ("two_custodians", {"name": "second"}, False),
        "another firm's client": ("", {"institution": RIVAL}, False),
        "a removed file": ("no_custodian", {}, False),
        "an unknown reference": ("unplanned", {}, False),
    },
)
def test_only_the_instructed_custodian_can_answer(facts, changes, is_own):
    case = given(f"sent {facts}")
    found = find_own_instruction(case.store, case.deliveries, custodian(**changes), case.reference)
    assert (found is not None) is is_own


def receive(case, answer, **more) -> list:
    response = ParsedCustodianResponse("", "", {}, answer, **more)
    queue_custodian_response(case.store, custodian(), case.record, response)
    return case.list_published("custodian")


@rows(
    "before, stated, remains",
    {
        "nothing is stated": (None, None, None),
        "an earlier part": (Decimal(100), None, 300),
        "the last part": (Decimal(400), None, None),
        "a stated rest": (Decimal(100), Decimal(50), 50),
    },
)
def test_the_rest_after_200_of_600_shares(before, stated, remains):
    case = given("sent")
    answer = replace(case.build_answer("settled"), settled=part(200, remains=stated))
    assert receive(case, answer, before=before)[0].settled.remains == remains


@rows(
    "facts, is_marked, count",
    {
        "a marked repetition": ("matched", True, 0),
        "an unmarked repetition": ("matched", False, 1),
        "its original is lost": ("", True, 1),
    },
)
def test_a_duplicate_that_changes_nothing_stays_off_the_ledger(facts, is_marked, count):
    case = given(f"sent {facts}")
    answer = case.build_answer("matched")
    if is_marked:
        answer = with_status(answer, status("processing", Marker.DUPLICATE.value))
    assert len(receive(case, answer)) == count


@rows("about, marker", {"the instruction": ("new", Marker.REJECTED), "its cancellation": ("cancel", None)})
def test_only_a_rejected_instruction_is_marked_as_repairable(about, marker):
    case = given("sent")
    [answer] = receive(
        case, replace(case.build_answer("rejected_unmarked"), about=getattr(case, about).reference)
    )
    assert has_marker(answer, Marker.REJECTED) is bool(marker)


@table({"sent": "fields", "": None})
def test_a_confirmed_face_amount_differs_from_units_that_are_known_to_be_sent(facts, expected):
    case = given(facts)
    confirms = ConfirmedDetails(quantity_type=QuantityType.FACE_AMOUNT)
    [answer] = receive(case, case.build_answer("settled"), confirms=confirms)
    assert bool(answer.discrepancies) is (expected == "fields")
    case.store_answer(answer)
    assert bool(case.record.progress.discrepancies) is bool(expected)


@rows(
    "facts, reports, attempts, count",
    {
        "a NAK": ("sent", "rejected", 1, 1),
        "a warning": ("sent", "overdue", 1, 0),
        "the only copy is aborted": ("sent", "aborted", 1, 1),
        "one of two copies is aborted": ("sent", "aborted", 2, 0),
        "aborted after its delivery": ("sent", "delivered aborted", 1, 1),
        "no instruction": ("unplanned", "rejected", 1, 0),
        "not the instructed link": ("sent no_custodian", "rejected", 1, 0),
    },
)
def test_only_a_conclusive_report_of_swift_becomes_an_answer(facts, reports, attempts, count):
    case = given(facts)
    query = "INSERT INTO swift_message (client, reference, source, changed, attempts) VALUES (?, ?, '', 0, ?)"
    case.store.execute(query, ("custodian", case.reference, attempts))
    for name in reports.split():
        report = ParsedNetworkReport("0" * 64, NetworkReceipt(ReportStatus(name), case.reference))
        apply_report(case.store, case.deliveries, custodian(), report)
    assert len(case.list_published("custodian")) == count


@table({"": "cancelled", "cancel_denied": "kept"})
def test_a_denial_voids_a_reversal_that_a_user_has_recorded(facts, expected):
    case = given("sent busted cancelling settled kept")
    confirm_cancellation(case.store, case.record, "by telephone")
    for answer in case.list_published("custodian"):
        case.store_answer(answer)
    case.add(facts)
    assert case.record.standing == expected


@rows(
    "facts, later, changes, expected",
    {
        "an open cancellation": ("sent matched cancelling", "", {}, "confirm"),
        "a denied one": ("sent cancelling cancel_denied", "", {}, "confirm"),
        "the rest of a part": ("sent part_settled cancelling", "", {}, "confirm"),
        "a settled instruction": ("sent matched settled kept", "", {}, "reverse, confirm"),
        "a wrong settlement": (
            "sent settled_wrongly cancelling cancel_confirmed kept",
            "",
            {},
            "reverse, confirm",
        ),
        "settled again": ("sent settled reversed settled kept", "", {}, "reverse, confirm"),
        "a dismissed instruction": ("dismissed cancelling", "", {}, "confirm, new dismissed"),
        "one that never left": ("unproven cancelling", "", {}, "new unproven"),
        "one that is wanted": ("sent", "", {}, ""),
        "an unknown one": ("unplanned", "", {}, ""),
        "a later denial": ("sent matched cancelling", "cancel_denied", {}, ""),
        "another firm's user": ("sent cancelling", "", {"institution": RIVAL}, ""),
        "another offer": ("sent cancelling", "", {"offer": "other"}, ""),
    },
)
def test_a_user_reports_a_cancellation_by_telephone(facts, later, changes, expected):
    case = given(f"busted {facts}")
    proposed = changes | {"offer": "offer", "instructions": (case.reference,)}
    case.store_action(Act.CUSTODIAN_CANCELLED, "proposed", **proposed)
    approval = case.store_action(Act.CUSTODIAN_CANCELLED, "approved", **changes)
    case.add(later)
    publish_decision(case.store, replace(approval, person="too late"))
    assert case.list_published("custodian") == []
    for _ in range(2):
        publish_recent_decisions(case.store, approval.institution, TRADE_DATE)
        assert case.describe() == expected


@rows(
    "facts, act, did, is_listed, is_due",
    {
        "a release": ("on_hold sent", Act.RELEASE, "acted", True, True),
        "only proposed": ("on_hold sent", Act.RELEASE, "proposed", True, False),
        "another decision": ("on_hold sent", Act.CONFIRM_DATE, "acted", True, False),
        "another instruction": ("on_hold sent", Act.RELEASE, "acted", False, False),
        "not on hold": ("sent", Act.RELEASE, "acted", True, False),
        "not sent": ("on_hold held", Act.RELEASE, "acted", True, False),
        "being cancelled": ("on_hold sent cancelling", Act.RELEASE, "acted", True, False),
        "released already": ("on_hold release_sent", Act.RELEASE, "acted", True, False),
        "the release is held": ("on_hold sent release_held", Act.RELEASE, "acted", True, False),
    },
)
def test_a_release_is_due_once_its_request_is_on_the_ledger(facts, act, did, is_listed, is_due):
    case = given(facts)
    listed = (case.reference if is_listed else "YOTHER",)
    queue_user_action(case.store, case.build_action(act, did, instructions=listed))
    assert not is_release_due(case.store, case.record)
    case.store_action(act, did, instructions=listed)
    assert is_release_due(case.store, case.record) is is_due
    assert bool(list_releasable(case.store, INVESTOR, case.trade)) is (facts == "on_hold sent" and not is_due)


@table(
    {
        "silent_custodian": "confirm",
        "": "",
        "silent_custodian settled": "",
        "silent_custodian split": "",
        "silent_custodian unplanned": "",
    }
)
def test_a_delivery_confirms_a_cancellation_only_at_a_silent_custodian(facts, expected):
    case = given(f"busted cancelling cancel_sent cancel_delivered {facts}")
    confirm_delivered(case.store, case.deliveries, case.reference)
    assert case.describe() == expected


@rows(
    "settings, is_silent",
    {
        "its file reads no status": ({"reads": {"MT545": "MT545"}}, False),
        "the firm has said so": ({"reads": {"MT545": "MT545"}, "confirms_cancellations": False}, True),
        "it reads both": ({"reads": {"MT545": "MT545", "MT548": "MT548"}}, False),
        "it reports by statement": ({"reads": {}, "statements_only": True}, False),
    },
)
def test_a_custodians_file_says_whether_it_is_silent(settings, is_silent):
    case = given("busted cancelling cancel_sent cancel_delivered")
    case.serve(Client(custodian().settings.model_copy(update=settings), network(), "YKJOJPJT"))
    confirm_delivered(case.store, case.deliveries, case.reference)
    assert (case.describe() == "confirm") is is_silent


@rows(
    "since, today, counts",
    {
        "due yesterday": ("5", 26, True),
        "due before": ("5", 27, False),
        "delivered before an upgrade": (None, 26, False),
    },
)
def test_an_old_delivered_cancellation_is_left_to_a_person(since, today, counts):
    case = given("busted cancelling cancel_delivered silent_custodian")
    if since:
        save_setting(case.store, "deliveries count since", since)
    assert bool(list_delivered(case.store, case.deliveries, date(2026, 11, today))) is counts


@table(
    {
        "queued": "written incomplete",
        "delivered": "delivered instructed",
        "sent_elsewhere": "written instructed",
        "held": "held incomplete is_stuck hold",
        "dismissed": "held incomplete hold is_dismissed",
        "paired cancelling": "cancellation_requested cancelling is_stuck hold is_dismissed",
        "held cancelling": "cancellation_requested cancelling is_stuck",
        "sent cancelling cancel_dismissed": "cancellation_requested cancelling is_stuck is_dismissed",
        "sent cancel_dismissed": "written instructed",
        "no_broker_details": "held incomplete is_stuck lacks",
        "incomplete moved_to_f2": "cancelled cancelled",
        "dropped moved_to_f2": "cancelled cancelled",
        "dropped moved_to_f2 not_final": "cancelled refused is_stuck",
        "rejected moved_to_f2": "rejected refused is_stuck",
        "part_settled dropped moved_to_f2": "cancelled kept is_stuck",
        "held matched": "matched instructed",
        "unmatched": "accepted instructed is_stuck",
        "on_hold sent": "written instructed is_stuck is_on_hold",
        "on_hold matched": "matched instructed is_stuck is_on_hold",
        "dropped matched": "matched instructed is_stuck is_reinstated",
        "busted cancelling dropped matched": "cancellation_requested cancelling is_stuck",
        "split": "accepted instructed is_stuck",
        "settled reversed cancelling": "cancellation_requested cancelling is_stuck",
        "settled": "settled settled",
        "settled kept": "settled kept is_stuck",
        "settled reversed": "reversed instructed is_stuck",
        "settled_wrongly": "delivered instructed is_stuck",
        "settled replaced": "written instructed is_stuck is_second",
        "matched replaced": "written instructed is_stuck is_second",
        "dropped replaced": "written instructed",
        "busted cancelling telephoned": "cancelled cancelled",
        "busted cancelling matched telephoned cancel_denied": "matched kept is_stuck",
        "busted cancelling cancel_denied telephoned": "cancelled cancelled",
        "busted cancelling cancel_confirmed settled": "settled settled",
        "busted cancelling rejected_unmarked cancelled": "cancelled cancelled",
        "busted cancelling rejected_unmarked": "cancellation_requested cancelling is_stuck",
        "busted cancelling matched cancelled": "cancellation_requested cancelling is_stuck",
    }
)
def test_the_state_standing_and_flags_that_a_firm_sees(facts, expected):
    case = given(facts)
    [shown] = list_settlement_statuses(case.store, INVESTOR, case.trade)
    flags = """is_stuck hold lacks is_dismissed is_on_hold is_reinstated is_second has_settled_twice
        awaits_only_release is_release_requested"""
    raised = [flag for flag in flags.split() if getattr(shown, flag)]
    assert [shown.state, shown.standing, *raised] == expected.split()


@table(
    {
        "settled kept busted": [(-600, -600_660, True)],
        "settled kept reduced": [(-400, -400_440, True)],
        "settled kept commission_amended": [(0, -660, True)],
        "part_settled dropped": [(400, 400_440, False)],
        "settled kept": [],
        "settled reduced": [],
        "part_settled reduced cancelling cancel_denied": [],
        "part_settled settled_wrongly dropped": [],
    }
)
def test_a_remainder_is_stated_only_if_it_is_certain(facts, expected):
    case = given(facts)
    remainders = list_remainders([[case.record]], load_agreed(case.store, case.last_result))
    assert [(each.quantity, each.amount, each.is_excess) for each in remainders] == expected


def test_a_remainder_is_stated_in_the_currency_that_is_paid():
    case = given("settled kept reduced")
    agreed = load_agreed(case.store, case.last_result)
    [fund] = agreed.funds
    [only] = fund.parts
    due = SettlementAmount(net=Money(amount=Decimal("1334.80"), currency="USD"))
    only = replace(only, figures=replace(only.figures, settlement_amount=due))
    agreed = replace(agreed, funds=(replace(fund, parts=(only,), settlement_currency="USD"),))
    paid = replace(case.new, net=Money(amount=Decimal("4004.40"), currency="USD"))
    [remainder] = list_remainders([[replace(case.record, instruction=paid)]], agreed)
    assert remainder.amount == Decimal("1334.80") - Decimal("4004.40")


def test_funds_without_a_certain_remainder_hide_no_other():
    live, dead, unsettled = (given(facts).record for facts in ("matched", "dropped", "kept"))
    case = given("settled kept reduced")
    kept, terms = case.record, case.new.terms
    incomparable = [
        replace(case.new, terms=replace(terms, side=Side.SELL)),
        replace(case.new, terms=replace(terms, instrument=Instrument(isin="JP3435000009"))),
        replace(case.new, net=replace(case.new.net, currency="USD")),
    ]
    funds = [[live], [unsettled], [dead, live, kept], [replace(kept, fund_key="removed")]]
    funds += [[replace(kept, instruction=instruction)] for instruction in incomparable]
    remainders = list_remainders([*funds, [dead, kept]], load_agreed(case.store, case.last_result))
    assert [each.quantity for each in remainders] == [-600, -400]


@rows(
    "facts, is_past, net",
    {
        "settled": ("settled", True, 600_660),
        "a part, and the rest is live": ("part_settled", False, 600_660),
        "a part, and the rest is cancelled": ("part_settled dropped", False, None),
        "a differing confirmation": ("settled_wrongly", False, None),
        "kept, before its date": ("kept", False, None),
        "kept, after its date": ("kept", True, 600_660),
        "unconfirmed": ("matched", True, None),
    },
)
def test_the_amount_that_settles_a_whole_fund(facts, is_past, net):
    case = given(facts)
    [fund] = load_agreed(case.store, case.result).funds
    assert find_settled_net([case.record], fund, is_past=is_past) == net
    assert find_settled_net([case.record] * 2, fund, is_past=is_past) is None


@rows(
    "hold, text, values",
    {
        "a pairing": (HOLDS["paired"], "hold_known_as", {"reference": "YLOSTLEDGER00001"}),
        "the firm's answer": (BY_HAND, "hold_by_hand", {}),
        "an earlier release": (UNRECORDED, "hold_unrecorded", {}),
        "a detail": (InstructionHold(HoldReason.UNWRITABLE, ("a",)), "hold_unwritable", {"details": " (a)"}),
    },
)
def test_a_firm_is_told_whether_a_held_instruction_may_be_live(hold, text, values):
    case = given()
    assert build_fund_status(case.store, [case.record]).why == ()
    record_hold(case.store, INVESTOR, case.reference, hold)
    assert build_fund_status(case.store, [case.record]).why == (render_both(text, **values),)


@table({"matched": True, "settled": False})
def test_a_contradiction_matters_until_settlement(facts, expected):
    case = given(facts)
    mark_contradicted(case.store, case.reference, Contradiction.SSI, applies=True)
    assert build_fund_status(case.store, [case.record]).is_stuck is expected
