"""Rejected, cancelled and amended trades are the same in every view, and the queue forgets nothing."""

import csv
import io
import json
import re
from contextlib import closing
from html import unescape

import pytest
from scenes.messages.messages import block, file
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES
from scenes.nodes.scene import Scene
from scenes.page.acting_firms import Desk, desks, firms, scene
from scenes.page.page_forms import signed_in
from unmatched_trades import trade

from adapters.links.http.call import HttpError
from canonical.contracts import NEWEST
from node.pipeline.clients.staff import staff_name
from node.pipeline.history.agreed_trades import find_agreed
from node.pipeline.trade_view.trade_ids import filter_dropped

pytestmark = pytest.mark.asyncio(loop_scope="module")
__all__ = ["desks", "firms", "scene"]

TARIFF = {"tariffs": [{"bands": [{"rate": "0.001"}]}]}
NETWORK = {"contract": NEWEST, "agreeing": OPEN_FIGURES, "commission": TARIFF}
DATE = "amend/block/settlement_date"


async def read(firm: Desk, path: str) -> str:
    await firm.page.look()
    return unescape((await firm.clerk.get(path)).text)


async def export(firm: Desk, reference: str) -> list[dict[str, str]]:
    return list(csv.DictReader(io.StringIO(await read(firm, f"/funds.csv?reference={reference}"))))


async def amend(firm: Desk, name: str, **typed: str) -> dict[str, object]:
    """Ask for an amendment through the API. typed: the first field with each name."""
    offered = await firm.api("GET", name)
    fields = {one["field"].rpartition("/")[2]: one["field"] for one in reversed(offered["amendable"])}
    figures = {fields[field]: text for field, text in typed.items()}
    answer = await firm.api("POST", name, {"seen": offered["seen"], "figures": figures})
    await firm.scene.settled()
    return answer


def agreed_figures(firm: Desk, name: str) -> tuple[int, int, str]:
    with closing(firm.node.reading()) as connection:
        agreed = find_agreed(connection, firm.trade(name).trade)
    return (
        agreed.block.quantity,
        sum(one.net.amount for one in agreed.funds),
        str(agreed.terms.settlement_date),
    )


@pytest.mark.parametrize(("lei", "theirs"), [(INVESTOR, "B"), (BROKER, "A")])
async def test_a_rejected_trade_leaves_the_rejecting_firms_cash_and_totals(
    scene: Scene, desks: dict[str, Desk], lei: str, theirs: str
):
    firm, other = desks[lei], desks[BROKER if lei == INVESTOR else INVESTOR]
    role, cash = "investor" if lei == INVESTOR else "broker", "/cash.csv?day=2026-11-25"
    without = await read(firm, cash)
    name = f"{theirs}{await trade(scene, **{role: None})}"
    with_trade, senders = await read(firm, cash), await read(other, cash)
    assert with_trade != without
    await firm.press(name, "Reject this trade", reason="Unknown")
    assert (await read(firm, cash), await read(other, cash)) == (without, senders)
    assert "1 rejected by you, not in the totals" in await read(firm, f"/trades?reference={name}")
    assert "Rejected by the other side" in (await export(other, name))[0].values()
    assert firm.trade(name).rejected_by == role
    searches = [(one, by) for one in (firm, other) for by in ("you", "the+other+side")]
    lists = [await read(one, f"/trades?words=Rejected+by+{by}") for one, by in searches]
    assert [f">{name}<" in one for one in lists] == [True, False, False, True]
    assert "85,458,901" in lists[0]
    assert "Rejected by the other party" in await read(firm, "/reports?first=2026-11-20&last=2026-11-20")
    await firm.press(name, "Take it back")
    assert (await read(firm, cash), firm.trade(name).rejected_by) == (with_trade, None)


async def test_a_cancelled_trade_keeps_its_figures_and_discloses_no_amounts(
    scene: Scene, desks: dict[str, Desk]
):
    firm, broker, name = desks[INVESTOR], desks[BROKER], f"A{await trade(scene, broker=None)}"
    before = await export(firm, name)
    for cancelled in (False, True):
        with closing(firm.node.reading()) as connection:
            assert any(filter_dropped(connection, [firm.trade(name).trade])) is cancelled
        if not cancelled:
            await firm.press(name, "Cancel this trade")
    assert [(one.trade(name).quantity, one.trade(name).price) for one in desks.values()] == [
        ("30000", "2845.5")
    ] * 2
    figures = [
        [text for text in one.values() if text[:1].isdigit()] for one in (*before, *await export(firm, name))
    ]
    assert figures[:2] == figures[2:]
    assert "85,458,901" in await read(firm, f"/trades?reference={name}")
    own, theirs = [await read(one, f"/trades/{name}") for one in (firm, broker)]
    assert ("56,910" in own, "56,910<" in theirs, "20,000" in theirs) == (True, False, True)
    assert ",56910," in own, "the history has the original message"
    assert {one["Remark"] for one in await export(broker, name)} == {""}
    assert "85,458,901" not in await read(broker, f"/trades?reference={name}")


@pytest.mark.parametrize("first", [INVESTOR, BROKER])
async def test_both_sides_amend_in_turn_and_then_cancel(scene: Scene, desks: dict[str, Desk], first: str):
    firm, other = desks[first], desks[BROKER if first == INVESTOR else INVESTOR]
    name = firm.trade(f"A{await trade(scene)}").trade
    await amend(firm, name, commission="56,900")
    assert (firm.status(name), agreed_figures(firm, name)) == ("CREQ", (30_000, 85_458_901, "2026-11-25"))
    await other.press(name, "Consent")
    assert agreed_figures(firm, name) == (30_000, 85_458_891, "2026-11-25")
    seen = str((await other.api("GET", name))["seen"])
    assert (await other.clerk.post(f"/trades/{name}", seen=seen, **{DATE: "26 Nov 2026"})).to.endswith("done")
    await scene.settled()
    await firm.press(name, "Consent")
    assert agreed_figures(firm, name) == (30_000, 85_458_891, "2026-11-26")
    await amend(other, name, quantity="20,100")  # 100 more at 2,845.5
    await firm.press(name, "Consent")
    assert agreed_figures(firm, name) == (30_100, 85_743_441, "2026-11-26")
    await firm.press(name, "Ask to cancel this trade")
    await other.press(name, "Consent to cancel")
    assert (firm.status(name), firm.trade(name).quantity) == ("CANA", "30100")
    assert "85,743,441" in await read(firm, "/trades?state=cancelled")
    assert re.search(
        "Figures before the cancellation.*20,100.*56,900", await read(firm, f"/trades/{name}"), re.DOTALL
    )


async def test_an_amendment_starts_from_the_accepted_figures_and_needs_approval(
    scene: Scene, desks: dict[str, Desk]
):
    firm, name = desks[INVESTOR], f"A{await trade(scene, investor='50000')}"
    assert f">{name}<" in await read(firm, "/trades?words=50,000"), (
        "search finds a charge that the queue shows"
    )
    correction = (await firm.api("GET", name))["figures"][0]["field"]
    await firm.press(name, "Accept these figures")
    seen = (await firm.api("GET", name))["seen"]
    for wrong in ({DATE: "2026-11-19"}, {DATE: "soon"}, {correction: "1"}):
        with pytest.raises(HttpError):
            await firm.api("POST", name, {"seen": seen, "figures": wrong})
    with firm.requiring("correct"):
        assert (await amend(firm, name, settlement_date="2026-11-27"))["waits"]
    assert firm.status(name) == "MAGR"
    assert "27 Nov 2026" in await read(firm, f"/trades/{name}")
    await firm.approver.post(f"/trades/{name}/answer", proposal=firm.last_record().id, approves="Y")
    await scene.settled()
    await desks[BROKER].press(name, "Consent")
    assert agreed_figures(firm, name) == (30_000, 85_458_901, "2026-11-27")


async def test_items_are_assigned_within_the_firm_and_a_bulk_review_names_each(
    scene: Scene, desks: dict[str, Desk]
):
    firm = desks[INVESTOR]
    await scene.sp2.arrives("investor", file(block("WRONG", order="NONE", fund="NO")))
    name = f"A{await trade(scene, investor='50000')}"
    [key] = re.findall(r'name="item" value="([^"]+)"', await read(firm, "/?cause=rejected"))
    form = {"item": key, "trade": firm.trade(name).trade, "confirmed": "Y"}
    review = (await firm.clerk.post("/bulk", action="accept", **form)).text
    assert re.search(f"{name}.*Left out.*WRONG.*no trade yet", review, re.DOTALL)

    async def assigned() -> set[str]:
        await scene.settled()
        await firm.page.look()
        return set(re.findall(r'class="ref" title="(\w+)"', (await firm.approver.get("/?mine=1")).text))

    rival, ended, reader = (
        await signed_in(firm.page, "rival"),
        await signed_in(firm.page, "tanaka"),
        firm.page.browser(),
    )
    await reader.sign_in(firm.page.sign_ins, "mori")
    await reader.get("/")
    for cookie in ended.cookies.values():
        firm.page.sign_ins.end(cookie)
    assert [(await one.post("/assign", assignee="suzuki", **form)).status for one in (reader, ended)] == [
        403,
        401,
    ]
    assert "Nothing to assign" in (await rival.post("/assign", assignee="rival", **form)).text
    for nobody in ("rival", "mori", "unknown"):
        assert "choose a colleague" in (await firm.clerk.post("/assign", assignee=nobody, **form)).text
    for assignee, expected in (("suzuki", {name, "WRONG"}), ("", set()), ("suzuki", {name, "WRONG"})):
        assert (await firm.clerk.post("/assign", assignee=assignee, **form)).to == "/"
        assert await assigned() == expected
    assert ["Assigned to" in await read(one, f"/trades/{name}") for one in (firm, desks[BROKER])] == [
        True,
        False,
    ]
    assert "Assignment to a colleague" in (await firm.approver.get("/audit")).text
    await firm.clerk.post(f"/trades/{form['trade']}/say", saying="taken", after="")
    assert await assigned() == {"WRONG"}


async def test_reports_name_the_cause_that_the_queue_names(scene: Scene, desks: dict[str, Desk]):
    await trade(scene, investor="12347")
    assert "your figure does not follow the agreed rules" in await read(desks[INVESTOR], "/?cause=charges")
    report = await read(desks[INVESTOR], "/reports?first=2026-11-20&last=2026-11-20")
    assert "Charges differ" in report


async def test_an_investor_that_only_allocated_and_affirmed_can_amend(scene: Scene, desks: dict[str, Desk]):
    firm, model = desks[INVESTOR], f"A{await trade(scene, broker=None)}"
    await firm.press(model, "Cancel this trade")
    query = "SELECT submission FROM said JOIN reference USING (position) WHERE reference = ?"
    number, text = await trade(scene, investor=None), scene.sp2.rows(query, model)[0][0]
    allocation = json.loads(re.sub(rf'"([AT]){model[1:]}\b', rf'"\g<1>{number}', text))["messages"][0]
    await scene.sp2.arrives(staff_name(INVESTOR), json.dumps({"messages": [allocation]}).encode())
    await scene.settled()
    name = f"B{number}"
    assert [row["Price (yours)"] for row in await export(firm, name)] == ["2845.5"] * 2
    await firm.press(name, "Affirm")
    await amend(firm, name, commission="56,900")
    await desks[BROKER].press(name, "Consent")
    assert (firm.status(name), agreed_figures(firm, name)) == ("MAGR", (30_000, 85_458_891, "2026-11-25"))


@pytest.mark.parametrize("first", [INVESTOR, BROKER])
async def test_the_block_price_follows_an_amendment_of_one_fund(
    scene: Scene, desks: dict[str, Desk], first: str
):
    firm, other = desks[first], desks[BROKER if first == INVESTOR else INVESTOR]
    name = firm.trade(f"A{await trade(scene)}").trade
    for typed, price, net in (
        ({"price": "2,855.5"}, "2852.1667", 85_658_901),  # 20,000 of 30,000 cost 10 yen more
        ({"quantity": "10,000"}, "2850.5", 57_103_901),
        ({"price": "2,845.5"}, "2845.5", 57_003_901),
    ):
        await amend(firm, name, **typed)
        assert "no longer be agreed" not in await read(other, f"/trades/{name}")
        await other.press(name, "Consent")
        assert (firm.status(name), firm.trade(name).price) == ("MAGR", price)
        assert agreed_figures(firm, name)[1] == net


async def test_both_sides_are_warned_of_an_amendment_to_a_saturday(scene: Scene, desks: dict[str, Desk]):
    firm, name = desks[INVESTOR], f"A{await trade(scene)}"
    for day, is_warned in (("2026-11-27", False), ("2026-11-28", True)):
        form = await firm.clerk.post(f"/trades/{name}/check", **{DATE: day})
        assert ("is not a business day" in form.text) is is_warned
    await amend(firm, name, settlement_date="2026-11-28")
    assert "28 Nov 2026, is not a business day" in await read(desks[BROKER], f"/trades/{name}")


async def test_a_consent_that_would_end_the_agreement_is_marked_and_not_given_in_bulk(
    scene: Scene, desks: dict[str, Desk]
):
    firm, name = desks[INVESTOR], f"B{await trade(scene)}"
    query = "SELECT submission FROM said JOIN reference USING (position) WHERE reference = ?"
    messages = json.loads(scene.sp1.rows(query, name)[0][0])["messages"]
    for one in messages:
        one |= {"reference": f"{name}R", "replaces": name}
        if "block" in one:
            one["block"] = {"quantity": "30000", "price": {"value": "2900", "currency": "JPY"}}
    await scene.sp1.arrives(staff_name(BROKER), json.dumps({"messages": messages}).encode())
    await scene.settled()
    assert firm.status(name) == "CREQ"
    assert "would no longer be agreed" in await read(firm, f"/trades/{name}")
    assert (
        "it would differ"
        in (await firm.clerk.post("/bulk", action="consent", trade=firm.trade(name).trade)).text
    )


async def test_the_other_sides_cancellation_does_not_show_ones_own_trade_as_cancelled(
    scene: Scene, desks: dict[str, Desk]
):
    firm, number = desks[INVESTOR], await trade(scene, investor="50000")
    cancelled = firm.trade(f"A{number}").trade
    await desks[BROKER].press(f"B{number}", "Cancel this trade")
    rows = await export(firm, f"A{number}")
    assert {one["Trade state"] for one in rows if one["Your reference"] == f"A{number}"} == {
        "Waits for the other side"
    }
    assert f"did not cancel yours: search for A{number}" in await read(firm, f"/trades/{cancelled}")
    assert "Nobody has to act" in await read(desks[BROKER], f"/trades/{cancelled}")
