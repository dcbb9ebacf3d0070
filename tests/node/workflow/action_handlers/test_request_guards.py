"""Requests about trades and their approvals: what is sent, what waits and what lapses. No node runs."""

import asyncio
from contextlib import suppress
from datetime import timedelta
from decimal import Decimal

import pytest
from instruction_samples import instruction
from offline_desk import (
    APPROVER,
    BROKERS_CLERK,
    CLERK,
    DAY,
    ON_TRADE_DAY,
    READER,
    RIVALS_CLERK,
    SECOND_APPROVER,
)
from offline_desk import desk as desk  # noqa: PLC0414 - a fixture
from offline_desk import shared_store as shared_store  # noqa: PLC0414 - a fixture
from scenes.messages.messages import CLIENT_ORDER_HEADER, block
from scenes.nodes.network_setup import INVESTOR
from scenes.page.page_users import let_in, person
from scenes.tooling import virtual_time
from scenes.tooling.named_rows import table
from small_trade import AGREED, BREAK, DEAREST, F1, affirm, cancel, figures, report, single

from canonical.amounts import Money
from canonical.settlement.instruction import Movement
from node.consortium.setup.page_settings import Act
from node.pipeline.clients.staff import staff_name
from node.pipeline.preview.models import ActionPreview
from node.pipeline.trade_notes.user_action import UserActionKind
from node.workflow.action_handlers import approval_gate
from node.workflow.action_handlers.approvals import plan_approval, resume_approvals
from node.workflow.action_handlers.audit_records import build_user_action
from node.workflow.action_handlers.dispatcher import ActionDispatcher
from node.workflow.action_handlers.earlier_messages import list_awaited
from node.workflow.action_handlers.lapses import list_lapses
from node.workflow.action_handlers.preparation import ChosenAction, build_dispatch
from node.workflow.action_handlers.protocol import ActionRequest, request_action
from node.workflow.action_handlers.uploads import plan_upload
from node.workflow.trade_actions.approval import list_proposals
from node.workflow.trade_actions.offers import TradeAction
from node.workflow.uploads.approval import list_upload_proposals
from node.workflow.uploads.preview import Upload, preview_upload
from node.workflow.uploads.storage import save_upload

pytestmark = ON_TRADE_DAY
FOR_GUEST = person("ann for GUEST1", INVESTOR, "act")
COMMISSION = f"{F1}/0/commission"
THEIR_CORRECTION = report(DEAREST, "B2", replaces="B1")
OWN_CORRECTION = figures(DEAREST, "M2", replaces="M1")


@table(
    "user, changes, status, in_bulk",
    {
        "a sound request": (CLERK, {}, "done", {"sent"}),
        "another action's name": (CLERK, {"offer": "other"}, "changed", {"changed"}),
        "another firm's trade": (RIVALS_CLERK, {}, "changed", {"changed"}),
        "a needless reason": (CLERK, {"reason": "Fine"}, "bad_reason", set()),
        "for a guest, without a reason": (FOR_GUEST, {"reason": " "}, "bad_reason", set()),
        "for a guest, with one": (FOR_GUEST, {"reason": "By mail"}, "proposed", {"proposed"}),
    },
)
def test_an_action_and_its_repetition_in_bulk(desk, user, changes, status, in_bulk):
    desk.send(*BREAK)
    request = desk.choose("accept") | changes
    assert desk.ask(user, "act", **request).status == status
    again = desk.ask(user, "act on many", acts={request["trade"]: request["offer"]}, **changes)
    assert {name for name, trades in again.more.items() if trades} == in_bulk
    assert len(desk.sent) == (status == "done")
    assert [record.about for record in desk.list_records()] == [""] * (status in ("done", "proposed"))


def test_both_trades_of_a_near_match_are_paired_once(desk):
    desk.send(report(), figures(links={"client_order": "O2"}))
    first, second = acts = dict(desk.choose("pair", CLERK, name).values() for name in ("B1", "M1"))
    assert desk.ask(CLERK, "act on many", acts=acts).more == {
        "sent": [first],
        "proposed": [],
        "changed": [second],
    }
    assert [record.about for record in desk.list_records()] == ["bulk"]


def test_a_correction_is_sent_once_and_only_for_the_trade_as_it_was_seen(desk):
    desk.send(*BREAK)
    state, desk.has_ledger = desk.find_actions().standing, False

    def correct(text: str, seen: int = state.position, trade: str = state.trade) -> str:
        return desk.ask(CLERK, "correct", trade=trade, seen=seen, figures={COMMISSION: text}).status

    assert [correct("30", seen=0), correct("30", trade="other"), correct("x")] == ["changed"] * 3
    assert [correct("30"), correct("30"), correct("30.0"), correct("40")] == [
        "done",
        "done",
        "done",
        "changed",
    ]
    assert len(desk.sent) == 1


def test_a_rejected_action_can_be_taken_again(desk):
    desk.send(*BREAK)
    request, desk.has_ledger = desk.choose("accept"), False
    desk.ask(CLERK, "act", **request)
    desk.connection.execute("UPDATE raw SET state = 'answered' WHERE origin = ?", (desk.sent[0].origin,))
    assert (desk.ask(CLERK, "act", **request).status, len(desk.sent)) == ("done", 2)


def test_an_action_needs_the_effect_that_was_previewed(desk):
    desk.send(*BREAK)
    desk.require_approval()
    name, request = request_action(*desk.choose("accept").values(), Act.ACCEPT)
    previews = desk.ask(
        CLERK, "preview", sound=(name, request), stale=(name, request | {"offer": "other"})
    ).more
    [preview] = (ActionPreview.model_validate(fields, strict=False) for fields in previews.values())
    assert preview.needs_approval
    assert not preview.is_of_guest
    assert desk.ask(person("operator", "", "operate"), "preview", sound=(name, request)).more == {}
    assert desk.ask(CLERK, name, **request, previewed="other").status == "changed"
    assert desk.ask(CLERK, name, **request, previewed=preview.digest).status == "proposed"


@pytest.mark.parametrize("limit", ["MESSAGES_CHARACTERS", "BYTES_MAX"])
def test_an_action_that_no_proposal_can_hold_is_refused(desk, monkeypatch, limit):
    desk.send(report(), figures(links={"client_order": "O2"}))
    desk.require_approval()
    monkeypatch.setattr(approval_gate, limit, 500)
    assert desk.ask(CLERK, "act on many", acts=dict([desk.choose("pair").values()])) == (
        "forbidden",
        {"too_large": True},
    )
    assert desk.list_records() == desk.sent == []


def propose(desk, act: str = "accept") -> str:
    """Have the clerk propose an action on a break, and return the proposal's id."""
    desk.send(*BREAK)
    desk.require_approval(act)
    if act == "correct":
        state = desk.find_actions().standing
        desk.ask(CLERK, "correct", trade=state.trade, seen=state.position, figures={COMMISSION: "30"})
    else:
        desk.ask(CLERK, "act", **desk.choose(act))
    [record] = desk.list_records()
    assert (record.did, bool(record.messages)) == ("proposed", act == "correct")
    return record.id


def answer(desk, proposal: str, user=APPROVER, approves: str = "Y", **more) -> str:
    return desk.ask(user, "answer", proposal=proposal, approves=approves, **more).status


def restart(desk) -> None:
    """Give the node's start a moment to complete the approvals."""
    with suppress(TimeoutError):
        virtual_time.run(asyncio.wait_for(resume_approvals(desk.context), 0.01))


@table(
    "act, approves, sent",
    {
        "an approval": ("accept", "Y", 1),
        "of typed figures": ("correct", "Y", 1),
        "a rejection": ("accept", "", 0),
    },
)
def test_only_a_colleagues_first_answer_counts(desk, act, approves, sent):
    proposal = propose(desk, act)
    assert answer(desk, proposal, CLERK, approves) == "forbidden"
    assert answer(desk, proposal, BROKERS_CLERK) == answer(desk, f"{proposal}0") == "changed"
    assert answer(desk, proposal, words="x" * 2001) == "changed"
    assert bool(plan_approval(desk.context, APPROVER, {"proposal": proposal, "approves": approves})) == sent

    assert answer(desk, proposal, APPROVER, approves, words="x" * 2000) == "done"
    assert answer(desk, proposal, APPROVER, approves) == "done"
    assert answer(desk, proposal, SECOND_APPROVER) == "changed"
    assert plan_approval(desk.context, APPROVER, {"proposal": proposal, "approves": "Y"}) is None
    restart(desk)
    assert len(desk.sent) == sent
    assert not list(list_proposals(desk.view, INVESTOR))
    desk.configure(sp="sp2")
    assert not list(list_lapses(desk.view, INVESTOR))


def test_a_proposal_ends_after_a_week_or_with_a_change_of_its_trade(desk):
    proposal = propose(desk, "correct")
    assert [
        len(list(list_proposals(desk.view, INVESTOR, today=DAY + timedelta(days)))) for days in (7, 8)
    ] == [1, 0]
    desk.send(THEIR_CORRECTION)
    assert answer(desk, proposal) == "changed"


def queue_correction(desk) -> None:
    desk.has_ledger = False
    desk.send(OWN_CORRECTION)


def queue_withdrawal(desk) -> None:
    desk.has_ledger = False
    desk.ask(SECOND_APPROVER, "act", **desk.choose("withdraw"))
    desk.sent.clear()


def move_approval(desk) -> None:
    desk.connection.execute("UPDATE deed SET sp = 'sp2'")


def approve_before_a_stop(desk, proposal: str) -> None:
    desk.has_ledger = False
    assert (answer(desk, proposal), desk.sent) == ("later", [])
    desk.reconnect()


@table(
    "meanwhile, sent, lapses",
    {
        "nothing": (lambda _: None, 1, 0),
        "the trade changes": (lambda desk: desk.send(THEIR_CORRECTION), 0, 1),
        "a colleague acts": (queue_withdrawal, 0, 1),
        "a correction waits for the ledger": (queue_correction, 0, 0),
        "an unread message names the trade": (lambda desk: desk.store_unread("investor", b"M1"), 0, 0),
        "it names another": (lambda desk: desk.store_unread("investor", b"M5"), 1, 0),
        "staff's message is unread": (lambda desk: desk.store_unread(staff_name(INVESTOR), b"M5"), 0, 0),
        "another provider took the approval": (move_approval, 0, 0),
    },
)
def test_an_approval_after_a_restart(desk, meanwhile, sent, lapses):
    approve_before_a_stop(desk, propose(desk))
    meanwhile(desk)
    restart(desk)
    assert len(desk.sent) == sent
    assert len(desk.connection.execute("SELECT 1 FROM lapsed_approval").fetchall()) == lapses


def test_another_provider_sends_nothing_and_sees_a_lapse_from_the_ledger(desk):
    approve_before_a_stop(desk, proposal := propose(desk))
    move_approval(desk)
    assert (answer(desk, proposal), desk.sent) == ("done", [])
    assert not list(list_lapses(desk.view, INVESTOR))
    desk.send(THEIR_CORRECTION)
    assert [lapse.proposal.id for lapse in list_lapses(desk.view, INVESTOR)] == [proposal]
    desk.configure(sp="sp2")
    assert not list(list_lapses(desk.view, INVESTOR)), "the provider that took it has not decided yet"


def test_an_unread_message_stops_what_would_be_sent_but_no_proposal_or_rejection(desk):
    desk.store_unread("investor", b"M1")
    proposal = propose(desk)
    assert desk.ask(CLERK, "act", **desk.choose("withdraw")).status == answer(desk, proposal) == "backlog"
    assert (answer(desk, proposal, approves=""), desk.sent) == ("done", [])


@table(
    "acts, unread, awaited",
    {
        "another trade": ("accept", b"M5", []),
        "this trade": ("accept", b"M1", ["investor"]),
        "an affirmation": ("accept affirm", b"M5", ["investor"]),
        "a decision": ("accept release", b"M5", ["investor", "custodian"]),
    },
)
def test_the_senders_that_actions_wait_for(desk, acts, unread, awaited):
    desk.send(figures())
    desk.store_unread("investor", unread)
    about = {"id": "1", "trade": desk.find_trade("M1"), "position": 1, "offer": ""}
    actions = [build_user_action(CLERK, UserActionKind.ACTED, act=act, **about) for act in acts.split()]
    assert list_awaited(desk.view, ["investor", "custodian"], actions) == awaited


def test_a_decision_waits_for_its_colleague_and_the_custodians_unread_answers(desk):
    desk.instruct()
    desk.send(*AGREED, cancel("B1"), cancel("M1"))
    request = desk.choose("custodian_cancelled")
    assert [desk.ask(CLERK, "act", **request).status for _ in range(2)] == ["proposed"] * 2
    [proposal] = desk.list_records()
    assert len(proposal.instructions) == 2
    desk.store_unread("custodian", b"MT548")
    assert answer(desk, proposal.id) == "backlog"
    desk.connection.execute("DELETE FROM raw WHERE client = 'custodian'")
    assert answer(desk, proposal.id) == desk.ask(CLERK, "act", **request).status == "done"
    assert desk.ask(CLERK, "act", **request | {"offer": "other"}).status == "changed"


IN_TWO_CURRENCIES = single("F1 200 settles=USD:200, F2 100", "B1")[0].funds
CONVERTED = instruction(Movement.RECEIVE).model_copy(
    update={
        "net": Money(amount=Decimal(-5), currency="EUR"),
        "original_net": Money(amount=Decimal(6), currency="USD"),
    }
)
AMOUNTS = {"JPY": 30_033, "USD": 200}


@table(
    "act, fields, effects, always_waits",
    {
        "a message is judged by its bytes": (Act.AFFIRM, {"key": "", "groups": (affirm(),)}, [], False),
        "it declares a further trade": (
            Act.AFFIRM,
            {"key": "", "groups": (affirm(),), "further": ("mark",)},
            [({"further_trade"}, AMOUNTS)],
            False,
        ),
        "confirmed figures": (Act.CONFIRM_FIGURES, {}, [({"confirm_figures", "accept"}, AMOUNTS)], False),
        "settlement details": (Act.APPROVE_DETAILS, {}, [({"approve_details"}, AMOUNTS)], True),
        "instructions": (
            Act.RELEASE,
            {"funds": (), "instructions": (CONVERTED,) * 2},
            [({"release"}, {"EUR": 10, "USD": 12})],
            False,
        ),
    },
)
def test_the_effect_of_a_decision(act, fields, effects, always_waits):
    offer = TradeAction(act, **{"groups": (), "funds": IN_TWO_CURRENCIES, "key": "K"} | fields)
    prepared = build_dispatch(CLERK, ChosenAction("T", offer, 1, ""))
    assert (list(prepared.effects), prepared.needs_approval) == (effects, always_waits)
    assert prepared.record.instructions == ((CONVERTED.reference,) * 2 if offer.instructions else None)


def preview_file(desk, commission: str = "56910", more: str = "") -> dict:
    """Upload a trade, confirm the proposed columns, and return the arguments that send it."""
    upload, answers = (
        Upload("day.csv", (CLIENT_ORDER_HEADER + block("M1", commission=commission) + more).encode(), DAY),
        {},
    )
    while (preview := preview_upload(desk.view, INVESTOR, upload, answers)).form.open:
        assert not answers.keys() & {question.key for question in preview.form.open}
        answers |= {question.key: question.proposed for question in preview.form.open}
    return {
        "list": save_upload(desk.settings.data_folder, INVESTOR, upload),
        "told": answers,
        "seen": preview.digest,
    }


def test_an_upload_is_sent_once_and_only_as_it_was_previewed(desk):
    request = preview_file(desk)
    assert [bool(plan_upload(desk.context, user, request)) for user in (CLERK, READER)] == [True, False]
    for changes in ({"seen": "other"}, {"list": "other"}):
        assert desk.ask(CLERK, "list", **request | changes).status == "changed"
    assert [desk.ask(CLERK, "list", **request).status for _ in range(2)] == ["done"] * 2
    assert len(desk.sent) == 1
    assert not list(list_upload_proposals(desk.view, INVESTOR, DAY))
    desk.configure(sp="sp2")
    assert desk.ask(CLERK, "list", **request).status == "forbidden"
    desk.store_unread(staff_name(INVESTOR), b"M5")
    assert desk.ask(CLERK, "list", **request).status == "later"


def test_of_several_proposed_versions_of_a_file_only_the_first_to_be_sent_counts(desk):
    desk.require_approval()
    for commission in ("56910", "56911", "56912"):
        assert desk.ask(CLERK, "list", **preview_file(desk, commission)).status == "proposed"
    first, second, third = (
        record.id for record in list_upload_proposals(desk.view, INVESTOR, DAY + timedelta(7))
    )
    assert not list(list_upload_proposals(desk.view, INVESTOR, DAY + timedelta(8)))
    approve_before_a_stop(desk, third)
    assert answer(desk, first) == answer(desk, first) == "done"
    for name in (second, "propose:-:0:unknown"):
        assert plan_approval(desk.context, APPROVER, {"proposal": name, "approves": "Y"}) is None
    assert (answer(desk, second), answer(desk, second, approves="")) == ("changed", "done")
    restart(desk)
    assert [lapse.proposal.id for lapse in list_lapses(desk.view, INVESTOR)] == [third]
    assert (answer(desk, third), len(desk.sent)) == ("changed", 1)
    assert not list(list_upload_proposals(desk.view, INVESTOR, DAY))


def test_a_file_is_not_approved_once_it_would_send_other_messages_than_were_proposed(desk):
    desk.require_approval()
    for more in ("", block("M2", security="6758")):
        assert desk.ask(CLERK, "list", **preview_file(desk, more=more)).status == "proposed"
    shorter, longer = (record.id for record in list_upload_proposals(desk.view, INVESTOR, DAY))
    assert (answer(desk, shorter), answer(desk, longer), len(desk.sent)) == ("done", "changed", 1)


@table(
    "login, is_running, is_moving, status",
    {
        "a clerk": ("ann", True, False, "done"),
        "a removed user": ("gone", True, False, "forbidden"),
        "before the roster is known": ("gone", False, False, "later"),
        "the node is stopping": ("ann", False, False, "later"),
        "the firm is moving": ("ann", True, True, "later"),
    },
)
def test_the_requests_that_reach_their_handler(desk, login, is_running, is_moving, status):
    let_in(desk.settings.data_folder, CLERK)
    dispatcher = ActionDispatcher(desk.settings, desk.network)
    dispatcher._tools = desk.context if is_running else None
    dispatcher.is_closed = lambda _: is_moving
    request = ActionRequest(number=1, person=login, about="dismiss", what={"items": [], "reason": "Known"})
    assert virtual_time.run(dispatcher.answer(request)).status == status
