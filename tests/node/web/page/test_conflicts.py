"""A trade contradicts a firm's own message: holds, answers, Today and the firm's answer, at two nodes."""

import asyncio
import re

import pytest
from conflict_scene import ANOTHER, ASK, FUNDS, MINE, RIGHT, SONY, Trade, scene
from lxml import html
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import PACE, until
from scenes.page.acting_firms import firms

pytestmark = pytest.mark.asyncio(loop_scope="module")
__all__ = ["firms", "scene"]


@pytest.mark.parametrize(("is_linked", "status"), [(True, "mismatched"), (False, "unmatched")])
async def test_both_sides_wait_until_the_firm_confirms_the_agreed_figures(scene, firms, is_linked, status):
    trade = Trade(scene)
    await trade.overrule(less=10, is_linked=is_linked)
    assert (trade.instructed(), trade.answer()["status"]) == ([], status)
    [ours], [theirs] = trade.items(firms[INVESTOR]), trade.items(firms[BROKER])
    for item in (ours, theirs):
        [line] = item.conflict.lines
        assert (line.agreed.quantity, line.stated.quantity) == (str(trade.quantity), str(trade.quantity - 10))
        assert item.title.en.endswith("Your instructions are held.")
        assert item.dismissible is None
    assert ours.conflict.lines[0].stated.net == str((trade.quantity - 10) * 10_011 // 10)
    assert theirs.conflict.lines[0].stated.net is None
    page, buttons = await firms[BROKER].open(trade.name)
    assert f"{trade.quantity - 10:,}" in page
    assert RIGHT not in buttons

    assert await firms[INVESTOR].press(trade.name, RIGHT) == "done"
    await until(lambda: trade.instructed() == ["NEWM", "NEWM"])
    assert [trade.items(one) for one in firms.values()] == [[], []]


@pytest.mark.parametrize("own", [{"side": "sell"}, {"isin": SONY}], ids=["side", "security"])
@pytest.mark.parametrize("link", ["released", "deliberate"])
async def test_only_the_firms_answer_overrules_side_or_security(scene, firms, link, own):
    trade, firm = Trade(scene, link), firms[INVESTOR]
    await trade.overrule(**own)
    assert (trade.instructed(), trade.answer()["status"]) == ([], "mismatched")
    [offer] = (
        one for one in (await firm.api("GET", trade.name))["further_acts"] if one["act"] == "confirm_figures"
    )
    await firm.api("POST", trade.name, {"act": offer["name"]})
    await until(lambda: trade.instructed() == ["NEWM", "NEWM"])


@pytest.mark.parametrize(("link", "items"), [("released", 1), ("deliberate", 0)])
async def test_other_links_accept_by_affirming(scene, firms, link, items):
    trade = Trade(scene, link)
    await trade.overrule(less=10, is_linked=True)
    assert trade.instructed() == ["NEWM", "NEWM"]
    assert len(trade.items(firms[INVESTOR])) == items
    answer = trade.answer()
    assert (answer["status"], answer["funds"][0]["status"]) == ("matched", "MISM")
    assert f"quantity is {trade.quantity}, not {trade.quantity - 10}" in answer["text"]


async def test_a_client_cannot_mark_its_own_affirmation(scene):
    trade = Trade(scene)
    await trade.allocate(less=10, links=trade.linked)
    await trade.confirm(links=trade.linked)
    await trade.affirm(remarks='YKJO/["own_condition","affirmations","staff",null,[]]')
    assert (trade.instructed(), trade.answer()["status"]) == ([], "mismatched")


@pytest.mark.parametrize("own", [{"less": 10}, {"price": "990"}, {"words": "commission=0"}], ids=str)
async def test_accept_needs_no_second_answer(scene, firms, own):
    trade, firm = Trade(scene), firms[INVESTOR]
    await trade.allocate(**own)
    await trade.confirm()
    [offer] = (one for one in (await firm.api("GET", trade.name))["acts"] if one["act"] == "accept")
    await firm.api("POST", trade.name, {"act": offer["name"]})
    await until(lambda: trade.instructed() == ["NEWM", "NEWM"])
    assert trade.items(firm) == []


async def test_a_new_equal_allocation_ends_the_hold(scene, firms):
    trade = Trade(scene)
    await trade.allocate(words="commission=0")
    await trade.confirm()
    await trade.cancel()
    await trade.affirm()
    assert trade.instructed() == []
    await trade.allocate("K")
    await until(lambda: trade.instructed() == ["NEWM", "NEWM"])
    assert trade.items(firms[INVESTOR]) == []


async def test_a_late_cancellation_is_denied_and_the_firm_can_ask_to_cancel(scene, firms):
    trade, firm = Trade(scene), firms[INVESTOR]
    await trade.confirm()
    await trade.affirm()
    assert ASK not in (await firm.open(trade.name))[1]
    await trade.allocate(words="commission=0")
    assert await firm.press(trade.name, RIGHT) == "done"
    await until(lambda: not trade.items(firm))

    await trade.cancel()
    assert trade.answer("X")["status"] == "cancel_refused"
    [ours], [theirs] = trade.items(firm), trade.items(firms[BROKER])
    assert ours.title.en == (
        f"You have cancelled J{trade.number}, but the trade is agreed. Your custodian was instructed."
    )
    assert (ours.dismissible, theirs.dismissible) == (None, theirs.key)
    assert trade.instructed() == ["NEWM", "NEWM"]

    assert await firm.press(trade.name, ASK) == "done"
    offers = (await firms[BROKER].api("GET", trade.name))["acts"]
    await firms[BROKER].api("POST", trade.name, {"act": offers[0]["name"]})
    await until(lambda: trade.instructed() == ["NEWM", "CANC", "NEWM", "CANC"])


async def test_a_changed_account_is_shown(scene, firms):
    trade = Trade(scene)
    await trade.confirm()
    await trade.affirm()
    words = f"commission={trade.quantity + 1}"
    await trade.allocate(words=words)
    assert trade.items(firms[INVESTOR]) == []
    await trade.allocate("K", words=f"{words} investor_account=7002", replaces=f"J{trade.number}")
    [item] = trade.items(firms[INVESTOR])
    assert (item.conflict.cause, item.columns.yours) == ("other_account", "7002")


async def test_a_correction_sent_as_new_does_not_release_the_wrong_trade(scene):
    trade = Trade(scene)
    await trade.allocate(less=10, links={})
    await trade.confirm(links={})
    await trade.affirm()
    await trade.confirm("T", less=10, links={})
    assert trade.answer()["status"] == "matched"
    await asyncio.sleep(3 * PACE.look)  # holds are checked again
    await scene.settled()
    assert trade.instructed() == []


@pytest.mark.parametrize(
    ("rule", "button"), [("accept", RIGHT), ("confirm_figures", RIGHT), ("withdraw", ASK)]
)
async def test_a_two_person_rule_covers_both_answers(scene, firms, rule, button):
    trade, firm = Trade(scene), firms[INVESTOR]
    await trade.allocate(less=10)
    await trade.confirm()
    await trade.cancel()
    await trade.affirm()
    with firm.requiring(rule):
        assert await firm.press(trade.name, button) == "proposed"
    assert (trade.instructed(), firm.status(trade.name)) == ([], "MAGR")


async def contradict_twice(scene):
    """Overrule the trade's own allocation J. Then send K, another purchase without an order number."""
    trade = Trade(scene)
    await trade.overrule(less=10)
    await trade.allocate("K", less=-7, price="1010", links={})
    return trade, f"J{trade.number}", f"K{trade.number}"


async def list_answers(firm, trade):
    """Return the references that each of the API's answers covers, by act."""
    acts = (await firm.api("GET", trade.name))["further_acts"]
    return {one["act"]: [each["reference"] for each in one["answers"]] for one in acts if one.get("answers")}


async def test_every_contradicting_message_is_shown_and_the_trades_own_comes_first(scene, firms):
    trade, own, other = await contradict_twice(scene)
    nets = [(trade.quantity - 10) * 10_011 // 10, trade.items(firms[INVESTOR])[0].conflict.messages[1]]
    nets[1] = int(nets[1].lines[0].stated.net)
    for lei, firm in firms.items():
        [item], (page, _) = trade.items(firm), await firm.open(trade.name)
        messages = item.conflict.messages
        assert [(one.reference, one.is_tied, one.lines[0].stated.quantity) for one in messages] == [
            (own, True, str(trade.quantity - 10)),
            (other, False, str(trade.quantity + 7)),
        ]
        assert item.conflict.reference == own
        links = html.fromstring(page).xpath("//section//a[. = $name]/@href", name=other)
        assert links == ([f"/trades/{firm.trade(other).trade}"] if lei == INVESTOR else [])
        assert f"in {own}. There is also a conflict about {other}. Your instructions" in item.title.en
        assert 0 < page.index(f">{trade.quantity - 10:,}<") < page.index(f">{trade.quantity + 7:,}<")
        assert [f"{one:,}" in page for one in nets] == [lei == INVESTOR] * 2
        assert [one.lines[0].stated.net is not None for one in messages] == [lei == INVESTOR] * 2
    assert await list_answers(firms[INVESTOR], trade) == {
        "confirm_figures": [own, other],
        "another_trade": [other],
    }
    assert await list_answers(firms[BROKER], trade) == {}


async def test_another_trade_answers_only_its_message(scene, firms):
    (trade, own, _), firm = await contradict_twice(scene), firms[INVESTOR]
    assert await firm.press(trade.name, ANOTHER) == "done"
    await asyncio.sleep(3 * PACE.look)  # holds are checked again
    await scene.settled()
    for one in firms.values():
        assert [each.reference for each in trade.items(one)[0].conflict.messages] == [own]
    assert trade.instructed() == []
    assert ANOTHER not in (await firm.open(trade.name))[1]
    assert await firm.press(trade.name, RIGHT) == "done"
    await until(lambda: trade.instructed() == ["NEWM", "NEWM"])


async def test_a_sound_trade_leaves_once_the_open_allocation_is_declared_another(scene, firms):
    trade = Trade(scene)
    await trade.allocate(less=-7, price="1010", links={})
    await trade.confirm()
    await trade.affirm()
    assert trade.instructed() == []
    assert await firms[INVESTOR].press(trade.name, ANOTHER) == "done"
    await until(lambda: trade.instructed() == ["NEWM", "NEWM"])
    assert firms[INVESTOR].status(f"J{trade.number}") == "NMAT"


async def test_a_message_after_the_showing_voids_the_button_and_the_proposal(scene, firms):
    trade, firm = Trade(scene), firms[INVESTOR]
    await trade.overrule(less=10)
    button = (await firm.open(trade.name))[1][RIGHT]
    with firm.requiring("accept"):
        assert await firm.send(button) == "proposed"
        await scene.settled()
        proposal = firm.last_record().id
        await trade.allocate("K", less=-7, price="1010", links={})
        assert await approve(firm, trade, proposal) == "changed"
    assert await firm.send(button) == "changed"
    assert trade.instructed() == []


async def approve(firm, trade, proposal):
    path = f"/trades/{firm.trade(trade.name).trade}/answer"
    return (await firm.approver.post(path, proposal=proposal, approves="Y")).to.rpartition("=")[2]


@pytest.mark.parametrize("rule", ["accept", "confirm_figures"])
async def test_an_approval_covers_what_was_proposed(scene, firms, rule):
    (trade, own, other), firm = await contradict_twice(scene), firms[INVESTOR]
    with firm.requiring(rule):
        assert await firm.press(trade.name, ANOTHER) == "proposed"
        assert (
            f"This answers only the conflict about {other}."
            in (await firm.approver.get(f"/trades/{trade.name}")).text
        )
        assert await approve(firm, trade, firm.last_record().id) == "done"
    await until(lambda: [one.reference for one in trade.items(firm)[0].conflict.messages] == [own])
    assert trade.instructed() == []


async def test_the_firm_can_ask_for_its_own_figures(scene, firms):
    trade, broker = Trade(scene), firms[BROKER]
    await trade.overrule(less=10, is_linked=True)
    assert MINE not in (await broker.open(trade.name))[1]
    assert await firms[INVESTOR].press(trade.name, MINE) == "done"
    [consent] = (one for one in (await broker.api("GET", trade.name))["acts"] if one["act"] == "consent")
    assert (trade.instructed(), consent["funds"][0]["quantity"]) == ([], str(trade.quantity - 10))
    await broker.api("POST", trade.name, {"act": consent["name"]})
    await scene.settled()
    assert (trade.instructed(), trade.items(broker)) == ([], [])
    trade.quantity -= 10
    await until(lambda: trade.instructed() == ["NEWM", "NEWM"])


async def test_a_raised_fund_is_held_until_the_firm_has_its_own_figures_back(scene, firms):
    trade, broker = Trade(scene), firms[BROKER]
    await trade.overrule()
    await trade.confirm("T", less=-9, replaces=f"S{trade.number}")
    await trade.affirm("T")
    [item] = trade.items(firms[INVESTOR])
    assert (item.conflict.cause, item.conflict.holds) == ("raised", True)
    assert (item.columns.yours, item.columns.theirs) == (str(trade.quantity), str(trade.quantity + 9))
    assert await firms[INVESTOR].press(trade.name, MINE) == "done"
    [consent] = (one for one in (await broker.api("GET", trade.name))["acts"] if one["act"] == "consent")
    assert consent["funds"][0]["quantity"] == str(trade.quantity)
    await broker.api("POST", trade.name, {"act": consent["name"]})
    await scene.settled()
    assert [one for one in trade.items(broker) if one.conflict] == []
    trade.quantity += 9
    assert trade.instructed() == []


async def test_a_printed_confirmation_names_an_open_conflict(scene, firms):
    trade, own, other = await contradict_twice(scene)

    async def read_stamps():
        pages = [(await one.clerk.get(f"/confirmations?trade={trade.name}")).text for one in firms.values()]
        return [re.findall(r"Open conflict: [^<]* states in (\w+)", one) for one in pages]

    assert await read_stamps() == [[own, other]] * 2
    assert "Open conflict" in (await firms[BROKER].clerk.get(f"/confirmations.csv?trade={trade.name}")).text
    assert await firms[INVESTOR].press(trade.name, RIGHT) == "done"
    await until(lambda: trade.instructed() == ["NEWM", "NEWM"])
    assert await read_stamps() == [[], []]


async def test_the_page_and_the_answer_show_the_funds_that_the_queue_leaves_out(scene, firms):
    trade, firm = Trade(scene), firms[INVESTOR]
    funds = FUNDS[-22:]
    await trade.allocate(funds=[f"{one} 20" for one in funds], quantity="440")
    await trade.confirm(funds=[f"{one} 10" for one in funds], quantity="220")
    await trade.affirm()
    [listed] = next(one for one in trade.items(firm) if one.conflict).conflict.messages
    assert (len(listed.lines), listed.more_lines, listed.funds) == (20, 2, funds)
    [[answered]] = (
        one["answers"] for one in (await firm.api("GET", trade.name))["further_acts"] if "answers" in one
    )
    assert (len(answered["lines"]), answered["more_lines"]) == (22, 0)
    assert (await firm.open(trade.name))[0].count('<b class="turn">20</b>') == 22


async def test_an_objection_is_listed_with_its_funds_and_withdraws_no_figures(scene, firms):
    trade = Trade(scene)
    await trade.overrule(less=10)
    await trade.send(
        trade.link, {"affirmation": f"N{trade.number}", "answers": trade.name, "affirmed": False}
    )
    for firm in firms.values():
        [item] = (one for one in trade.items(firm) if one.conflict)
        [objection] = (one for one in item.conflict.messages if one.cause == "objected")
        assert (objection.funds, objection.lines) == ((f"P{trade.number}",), ())
        page, _ = await firm.open(trade.name)
        assert (f"objected to {trade.name}" in page, "Withdrawn" in page) == (True, False)
    assert await firms[INVESTOR].press(trade.name, RIGHT) == "done"
    await until(lambda: trade.instructed() == ["NEWM", "NEWM"])
