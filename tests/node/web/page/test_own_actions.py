"""Cancelling one's own trade, rejecting the counterparty's and pairing two, from the page to both sides."""

import json
import re

import pytest
from gate_scene import change_request
from scenes.messages.messages import block, file, report
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import Scene
from scenes.page.acting_firms import Desk, desks, firms, scene
from scenes.page.page_tables import read_funds
from unmatched_trades import NUMBERS, SONY, near_match, trade

from adapters.links.http.call import HttpError
from node.pipeline.clients.staff import staff_name

pytestmark = pytest.mark.asyncio(loop_scope="module")
__all__ = ["desks", "firms", "scene"]


async def test_a_trade_that_stands_alone_is_cancelled_once(scene: Scene, desks: dict[str, Desk]):
    firm, number = desks[INVESTOR], await trade(scene, broker=None)
    text, buttons = await firm.open(f"A{number}")
    assert list(buttons) == ["Cancel this trade"]
    assert "85,458,901" in text
    sent = firm.count_sent()
    for _ in range(3):  # twice at once, and again after the trade is gone
        assert await firm.send(buttons["Cancel this trade"], reason="Booked twice") == "done"
    await scene.settled()
    assert await firm.send(buttons["Cancel this trade"], reason="Booked twice") == "done"
    assert firm.count_sent() == sent + 1
    assert firm.status(f"A{number}") == "CANC"
    assert firm.last_answer(f"A{number}")[0] == "cancelled"
    assert (firm.last_record().act, firm.last_record().words) == ("withdraw", "Booked twice")
    assert f'class="reference">A{number}<' in (await firm.open(f"A{number}"))[0]


@pytest.mark.parametrize(("lei", "own", "other"), [(INVESTOR, "A", "B"), (BROKER, "B", "A")])
async def test_cancelling_one_side_of_a_break_leaves_the_other_alone(
    scene: Scene, desks: dict[str, Desk], lei: str, own: str, other: str
):
    number, counterparty = (
        await trade(scene, investor="50000"),
        desks[BROKER if lei == INVESTOR else INVESTOR],
    )
    assert await desks[lei].press(f"{own}{number}", "Cancel this trade") == "done"
    assert desks[lei].last_answer(desks[lei].last_record().offer)[0] == "cancelled"
    if lei == BROKER:  # its system has asked for copies of what its staff send
        query = "SELECT bytes FROM delivery WHERE id LIKE '%-end-staff%' ORDER BY number DESC"
        assert {b"35=AS", b"71=2", b"795=B%d" % number} <= set(scene.sp1.rows(query)[0][0].split(b"\x01"))
    assert counterparty.status(f"{other}{number}") == "NMAT"
    assert await counterparty.press(f"{other}{number}", "Cancel this trade") == "done"
    assert counterparty.status(f"{other}{number}") == "CANC"


async def test_a_proposed_consent_keeps_its_deadline_and_is_not_offered_for_accepting(
    scene: Scene, desks: dict[str, Desk]
):
    firm, agreed, differing = desks[INVESTOR], await trade(scene), await trade(scene, investor="50000")
    await desks[BROKER].press(f"B{agreed}", "Ask to cancel this trade")
    with firm.requiring("cancel"):
        assert await firm.press(f"A{agreed}", "Consent to cancel") == "proposed"
    with firm.requiring("accept"):
        assert await firm.press(f"A{differing}", "Accept these figures") == "proposed"
    await firm.page.look()
    text = (await firm.clerk.get("/?cause=approval")).text
    due = dict(
        map(reversed, re.findall(r'<time datetime="([\d-]+)T[^\n]*\n<td class="ref" title="(\w+)"', text))
    )
    assert (due[f"A{agreed}"], due[f"A{differing}"]) == ("2026-11-25", "2026-11-20")
    assert await firm.press(f"A{agreed}", "Reject the request") == "done"


async def test_cancelling_an_agreed_trade_asks_for_consent_and_can_be_withdrawn(
    scene: Scene, desks: dict[str, Desk]
):
    firm, broker, number = desks[INVESTOR], desks[BROKER], await trade(scene)
    for answer, status in (
        ("Take it back", "MAGR"),
        ("Reject the request", "MAGR"),
        ("Consent to cancel", "CANA"),
    ):
        assert await firm.press(f"A{number}", "Ask to cancel this trade") == "done"
        assert firm.status(f"A{number}") == "CREQ"
        assert await (firm if answer == "Take it back" else broker).press(f"B{number}", answer) == "done"
        assert firm.status(f"A{number}") == status
    assert firm.last_answer(f"A{number}")[0] == broker.last_answer(f"B{number}")[0] == "cancelled"


async def test_a_trade_that_was_agreed_meanwhile_is_not_cancelled(scene: Scene, desks: dict[str, Desk]):
    firm, number = desks[INVESTOR], await trade(scene, broker=None)
    _, buttons = await firm.open(f"A{number}")
    await scene.sp1.arrives("broker", report(f"B{number}", order=f"T{number}"))
    await scene.settled()
    assert await firm.send(buttons["Cancel this trade"]) == "changed"
    assert firm.status(f"A{number}") == "MAGR"


@pytest.mark.parametrize(("lei", "theirs"), [(INVESTOR, "B"), (BROKER, "A")])
async def test_the_other_side_reads_why_its_trade_is_rejected(
    scene: Scene, desks: dict[str, Desk], lei: str, theirs: str
):
    firm, other = desks[lei], desks[BROKER if lei == INVESTOR else INVESTOR]
    number = await trade(scene, **{"investor" if lei == INVESTOR else "broker": None})
    name, reason = f"{theirs}{number}", "No such order <b>here</b>"
    for wrong in ("", " \u200b ", "x" * 201):
        assert await firm.press(name, "Reject this trade", reason=wrong) == "bad_reason"
    assert await firm.press(name, "Reject this trade", reason=reason) == "done"
    status, raw = other.last_answer(name)
    assert status.endswith("mismatched")
    assert b"No such order" in raw  # in FIX, or in the asset manager's CSV
    text, _ = await other.open(name)
    assert "No such order &lt;b&gt;here" in text
    assert "Needs you" in text
    text, buttons = await firm.open(name)
    assert "Needs you" not in text
    assert list(buttons) == ["Take it back"]
    assert await other.press(name, "Cancel this trade") == "done"
    assert firm.status(name) == "CANC"


@pytest.mark.parametrize(("lei", "theirs"), [(INVESTOR, "B"), (BROKER, "A")])
async def test_a_withdrawn_rejection_lets_the_trade_agree(
    scene: Scene, desks: dict[str, Desk], lei: str, theirs: str
):
    firm = desks[lei]
    number = await trade(scene, **{"investor" if lei == INVESTOR else "broker": None})
    name = f"{theirs}{number}"
    for _ in range(2):
        assert await firm.press(name, "Reject this trade", reason="Unknown") == "done"
        assert await firm.press(name, "Take it back") == "done"
    await trade(scene, number=number, **{"broker" if lei == INVESTOR else "investor": None})
    assert firm.status(name) == "MAGR"


@pytest.mark.parametrize(
    ("old", "new", "order", "changed"),
    [
        ("", "", "TYPO", "TYPO"),
        ("2026/11/20,2026/11/25", "2026/11/19,2026/11/24", "", "Trade date"),
        (",6758,", ",7203,", "", "7203"),
    ],
)
@pytest.mark.parametrize(("lei", "opened"), [(INVESTOR, "A"), (INVESTOR, "B"), (BROKER, "B")])
async def test_likely_partners_are_paired_by_correcting_the_own_trade(
    scene: Scene,
    desks: dict[str, Desk],
    *,
    old: str,
    new: str,
    order: str,
    changed: str,
    lei: str,
    opened: str,
):
    firm, number = desks[lei], await near_match(scene, old, new, order=order)
    button = f"Pair with {'B' if lei == INVESTOR else 'A'}{number}"
    text, buttons = await firm.open(f"{opened}{number}")
    assert changed in str(read_funds(text, "What changes"))
    assert "Commission" not in str(read_funds(text, "What changes"))
    is_own = (lei == INVESTOR) is (opened == "A")
    assert ("Cancel this trade" in buttons, "Reject this trade" in buttons) == (is_own, not is_own)
    assert await firm.press(f"{opened}{number}", button) == "done"
    assert firm.status(f"A{number}") == firm.status(f"B{number}") == "MAGR"
    own = f"{'A' if lei == INVESTOR else 'B'}{number}"
    assert firm.last_answer(firm.last_record().offer)[0] == "matched"
    assert f'class="reference">{own}<' in (await firm.open(own))[0]


async def test_one_of_several_equal_trades_is_chosen(scene: Scene, desks: dict[str, Desk]):
    firm, first, second = desks[INVESTOR], next(NUMBERS), next(NUMBERS)
    for number in (first, second):
        await scene.sp1.arrives("broker", report(f"B{number}", order=f"T{number}", isin=SONY))
    await scene.settled()
    # With the same funds the older one would be taken, since either choice would move the same money.
    rows = block(f"A{first}", order="", security="6758", fund="F2").replace("F2,2,", "F1,2,")
    await scene.sp2.arrives("investor", file(rows))
    await scene.settled()
    assert f"Pair with B{first}" in (await firm.open(f"A{first}"))[1]
    assert await firm.press(f"A{first}", f"Pair with B{second}") == "done"
    assert (firm.status(f"B{first}"), firm.status(f"B{second}")) == ("NMAT", "MISM")


async def test_a_request_for_consent_marks_what_would_change(scene: Scene, desks: dict[str, Desk]):
    number = await trade(scene, broker="50000", investor="50000")
    asked = change_request(scene, number, "consent", "50000", "60000").replace(b"2026-11-25", b"2026-11-26")
    await scene.sp1.arrives(staff_name(BROKER), asked)
    await scene.settled()
    text, _ = await desks[INVESTOR].open(f"A{number}")
    assert read_funds(text, "What changes") == [
        {"Fund": "The whole trade", "Settlement date": "25 Nov 2026 26 Nov 2026"},
        {"Fund": "F1", "Commission": "50,000 60,000", "Net amount": "56,965,691 56,975,691"},
    ]
    assert "10,000 yen more than now" in text
    assert '<span class="d">6</span>0,000' in text
    assert await desks[INVESTOR].press(f"A{number}", "Consent") == "done"
    assert f'class="reference">A{number}<' in (await desks[INVESTOR].open(f"A{number}"))[0]


@pytest.mark.parametrize(
    ("act", "rule", "above", "waits"),
    [
        # test_effect_guards.py has all the rules that cover each of them, and its exact amount.
        *((act, act, 85_458_901, True) for act in ("withdraw", "dispute", "pair")),
        ("dispute", "correct", 85_458_902, False),
    ],
)
async def test_a_colleague_approves_from_the_trades_amount_on(
    scene: Scene, desks: dict[str, Desk], act: str, rule: str, above: int, *, waits: bool
):
    firm = desks[INVESTOR]
    if act == "pair":
        number = await near_match(scene, order="TYPO")
    else:
        number = await trade(scene, **{"broker" if act == "withdraw" else "investor": None})
    name, button, status, form = {
        "withdraw": (f"A{number}", "Cancel this trade", "CANC", {"reason": "Booked twice"}),
        "dispute": (f"B{number}", "Reject this trade", "MISM", {"reason": "Booked twice"}),
        "pair": (f"A{number}", f"Pair with B{number}", "MAGR", {}),
    }[act]
    with firm.requiring(rule, above):
        assert await firm.press(name, button, **form) == ("proposed" if waits else "done")
        if waits:
            assert firm.status(name) == "NMAT"
            text = (await firm.approver.get(f"/trades/{name}")).text
            assert (
                "85,365,000" if act == "dispute" else "85,458,901"
            ) in text  # their net amount is withheld
            assert ("TYPO" if act == "pair" else "Booked twice") in text[text.index("Waits for approval") :]
            path, proposal = re.findall(
                r'action="([^"]+/answer)".*?"proposal" value="([^"]+)"', text, re.DOTALL
            )[0]
            told = await firm.approver.post(path, proposal=proposal, approves="Y")
            assert told.to.endswith("answered=done")
            await scene.settled()
    assert firm.status(name) == status
    label = {
        "withdraw": "Cancellation of own trade",
        "dispute": "Rejection: not our trade",
        "pair": "Pairing of two trades",
    }[act]
    timeline = (await firm.open(name))[0].partition('<ol class="told">')[2]
    audit = (await firm.clerk.get(f"/audit?trade={name}")).text.partition('<li class="is-done">')[2]
    for text in (timeline, audit):
        assert text.count(label) == 1
        assert ("suzuki" in text.lower(), "tanaka" in text.lower()) == (waits, True)
        assert form.get("reason", "TYPO" if text is audit else "") in text


async def test_the_api_lists_the_new_actions_apart_from_the_released_ones(
    scene: Scene, desks: dict[str, Desk]
):
    firm, name = desks[INVESTOR], f"B{await trade(scene, investor=None)}"
    listed = await firm.api("GET", name)
    assert not listed["acts"]
    [dispute] = listed["further_acts"]
    assert (dispute["act"], dispute["needs_reason"]) == ("dispute", True)
    for body in ({"act": dispute["name"]}, {"seen": listed["seen"], "reason": "Why"}):
        with pytest.raises(HttpError) as refusal:
            await firm.api("POST", name, body)
        assert "`reason`" in json.loads(refusal.value.reply.body)["detail"]
    sent = firm.count_sent()
    for _ in range(2):
        assert not (await firm.api("POST", name, {"act": dispute["name"], "reason": "Not ours"}))["waits"]
        await scene.settled()
    assert firm.count_sent() == sent + 1
    assert b"Not ours" in desks[BROKER].last_answer(name)[1]
    [withdrawal] = (await desks[BROKER].api("GET", name))["further_acts"]
    assert (withdrawal["act"], withdrawal["needs_consent"]) == ("withdraw", False)
    await desks[BROKER].api("POST", name, {"act": withdrawal["name"]})
    await scene.settled()
    assert firm.status(name) == "CANC"


async def test_the_api_shows_what_a_pairing_changes(scene: Scene, desks: dict[str, Desk]):
    firm, number = desks[INVESTOR], await near_match(scene, order="TYPO")
    pair = (await firm.api("GET", f"A{number}"))["further_acts"][0]
    assert pair["changes"] == [{"field": "client_order", "before": "TYPO", "after": f"T{number}"}]
    await firm.api("POST", f"A{number}", {"act": pair["name"]})
    await scene.settled()
    assert firm.status(f"A{number}") == "MAGR"


async def test_the_way_back_to_the_queue_survives_an_action(scene: Scene, desks: dict[str, Desk]):
    firm, number = desks[INVESTOR], await trade(scene, broker=None)
    text, buttons = await firm.open(f"A{number}?back=%2F%3Fmine%3D1")
    assert 'name="back" value="/?mine=1"' in text
    path, offer = buttons["Cancel this trade"]
    for back, link in (("/?mine=1", "/?mine=1"), ("//elsewhere.example", "/")):
        told = await firm.clerk.post(path, offer=offer, back=back)
        await scene.settled()
        assert told.to.endswith("told=done")
        assert f'id="back" href="{link}" autofocus' in (await firm.clerk.get(told.to)).text


async def test_the_firms_own_reference_outlives_corrections_on_the_page(scene: Scene, desks: dict[str, Desk]):
    firm, number = desks[INVESTOR], await trade(scene, investor="50000")
    own = f"A{number}"
    for commission in ("51000", "52000"):
        seen = (await firm.api("GET", own))["seen"]
        await firm.api("POST", own, {"seen": seen, "figures": {"proprietary:F1/0/commission": commission}})
        await scene.settled()
    generated = firm.last_record().offer
    assert firm.trade(own).investor_references == (generated, own)  # a program needs the one in force
    await firm.page.look()
    for text in [(await firm.clerk.get(f"{path}?words={own}")).text for path in ("/trades", "/trades.csv")]:
        assert re.search(rf"[>,\"]{own}[<,\"]", text.rpartition("<tbody")[2])
        assert generated not in text
    assert f'class="reference">{own}<' in (await firm.open(generated))[0]


async def test_a_rejected_fund_is_worth_its_own_amount(scene: Scene, desks: dict[str, Desk]):
    number = await trade(scene, investor=None)
    sides = {"broker": {"lei": BROKER}, "investor": {"lei": INVESTOR}}
    fund = {"account": {"code": "F2", "scheme": "proprietary"}, "affirmed": False}
    refusal = {"kind": "affirmation", "reference": f"R{number}", "answers": f"B{number}", **fund, **sides}
    await scene.sp2.arrives(staff_name(INVESTOR), json.dumps({"messages": [refusal]}).encode())
    await scene.settled()
    [cause] = desks[BROKER].breaks(f"B{number}")
    assert cause.text.en.endswith("fund F2, worth 28,455,000 yen.")  # 10,000 of 30,000 at 2,845.5
    await desks[BROKER].page.look()
    assert re.search(r'Only for F2.*\n.*value">28,455,000', (await desks[BROKER].clerk.get("/")).text)


async def test_accept_shows_its_changes_and_waits_as_a_correction(scene: Scene, desks: dict[str, Desk]):
    firm, number = desks[INVESTOR], await trade(scene, investor="50000")
    assert read_funds((await firm.open(f"A{number}"))[0], "What changes") == [
        {"Fund": "F1", "Commission": "50,000 56,910", "Net amount": "56,965,691 56,972,601"}
    ]
    with firm.requiring("correct"):
        assert await firm.press(f"A{number}", "Accept these figures") == "proposed"


async def test_an_agreed_trade_needs_the_firm_while_a_proposal_waits(scene: Scene, desks: dict[str, Desk]):
    firm, name = desks[INVESTOR], f"A{await trade(scene)}"
    assert "Nobody has to act" in (await firm.open(name))[0]
    with firm.requiring("cancel"):
        assert await firm.press(name, "Ask to cancel this trade") == "proposed"
        text = (await firm.approver.get(f"/trades/{name}")).text
        assert ("Still open:" in text, "Nobody has to act" in text) == (True, False)
        path, proposal = re.findall(r'action="([^"]+/answer)".*?"proposal" value="([^"]+)"', text, re.DOTALL)[
            0
        ]
        await firm.approver.post(path, proposal=proposal, approves="")
        await scene.settled()
    assert "Nobody has to act" in (await firm.open(name))[0]
