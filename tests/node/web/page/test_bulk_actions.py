"""One action for many trades, on the page and in the API, and who may take it."""

import re
from html import unescape
from urllib.parse import urlencode

import pytest
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL
from scenes.nodes.scene import Scene
from scenes.page.acting_firms import Desk, desks, firms, scene
from scenes.page.page_browser import Browser, PageResponse
from unmatched_trades import near_match, trade

from adapters.links.http.call import HttpError
from adapters.messages import TEXTS
from node.workflow.trade_actions.bulk import Exclusion

pytestmark = pytest.mark.asyncio(loop_scope="module")
__all__ = ["desks", "firms", "scene"]


async def post(browser: Browser, path: str, **form: str | list[str]) -> PageResponse:
    """Send a form whose fields may repeat."""
    body = urlencode({"token": browser.token, **form}, doseq=True)
    return await browser._ask("POST", path, body, {"Origin": browser.origin})


async def review(browser: Browser, action: str, *names: str) -> tuple[str, list[str]]:
    """Return a review's text and its ticked values."""
    text = (await post(browser, "/bulk", action=action, trade=list(names))).text
    return unescape(text), [unescape(one) for one in re.findall(r'name="chosen" value="([^"]+)"', text)]


async def send(firm: Desk, browser: Browser, action: str, chosen: list[str], **form: str) -> str:
    """Send a review; return the result's text."""
    response = await post(browser, "/bulk/send", action=action, chosen=chosen, **form)
    await firm.scene.settled()
    return unescape((await browser.get(response.to)).text if response.to else response.text)


def left_out(text: str) -> dict[str, str]:
    """Return the reason for each trade that a review leaves out."""
    rows = re.findall(r"<bdi>(\w+)</bdi>.*>([^<>]+)</td></tr>", text.partition('<h2 id="left-out">')[2])
    return dict(rows)


async def test_a_review_says_why_it_leaves_each_trade_out(scene: Scene, desks: dict[str, Desk]):
    firm = desks[INVESTOR]
    first, second = [await trade(scene, investor="50000") for _ in range(2)]
    agreed, near = await trade(scene), await near_match(scene, order="TYPO")
    alone = await trade(scene, broker=None)
    names = [f"A{number}" for number in (first, second, near, agreed, alone)]
    sent = firm.count_sent()
    text, chosen = await review(firm.clerk, "accept", *names, "NOSUCH")
    assert left_out(text) == {
        f"A{agreed}": "It is already agreed.",
        f"A{alone}": "The counterparty has sent no figures that you could accept.",
        "NOSUCH": "Your firm has no such trade.",
    }
    assert 'data-sum="bought">256,376,703<' in text  # three times 85,458,901
    assert firm.count_sent() == sent
    for _ in range(2):
        assert "Sent: 3." in await send(firm, firm.clerk, "accept", chosen)
    assert firm.count_sent() == sent + 3
    assert [desks[BROKER].status(f"B{number}") for number in (first, second, near)] == ["MAGR"] * 3
    assert 'class="tag">Bulk<' in (await firm.clerk.get(f"/audit?trade=A{first}")).text


async def test_every_reason_has_a_text_in_both_languages():
    assert all(f"excluded_{why}" in texts for why in Exclusion for texts in TEXTS.values())


async def test_a_trade_that_changes_after_the_review_is_skipped(scene: Scene, desks: dict[str, Desk]):
    firm = desks[INVESTOR]
    first, second = [await trade(scene, broker=None) for _ in range(2)]
    _, chosen = await review(firm.clerk, "withdraw", f"A{first}", f"A{second}")
    await trade(scene, investor=None, number=second)
    result = await send(firm, firm.clerk, "withdraw", chosen)
    assert "Sent: 1." in result
    assert re.search(rf"not sent: 1\. <a [^>]+><bdi>A{second}<", result)
    assert (firm.status(f"A{first}"), firm.status(f"A{second}")) == ("CANC", "MAGR")


async def test_each_rejected_trade_carries_the_reason(scene: Scene, desks: dict[str, Desk]):
    firm, own = desks[INVESTOR], f"A{await trade(scene, investor='50000')}"
    names = [f"B{await trade(scene, investor=None)}" for _ in range(2)]
    text, chosen = await review(firm.clerk, "dispute", *names, own)
    assert left_out(text)[own].startswith("You have sent your own side.")
    assert "write a reason" in await send(firm, firm.clerk, "dispute", chosen, reason=" ")
    assert "Sent: 2." in await send(firm, firm.clerk, "dispute", chosen, reason="Another desk's")
    assert all(b"Another desk's" in desks[BROKER].last_answer(name)[1] for name in names)


@pytest.mark.parametrize(("answer", "status"), [("consent", "CANA"), ("refuse", "MAGR")])
async def test_requests_to_cancel_are_answered_together(
    scene: Scene, desks: dict[str, Desk], answer: str, status: str
):
    firm, broker = desks[INVESTOR], desks[BROKER]
    names = [f"A{await trade(scene)}" for _ in range(2)]
    text, chosen = await review(firm.clerk, "withdraw", *names)
    assert text.count("Ask for consent to cancel") == 2
    await send(firm, firm.clerk, "withdraw", chosen)
    await send(broker, broker.clerk, answer, (await review(broker.clerk, answer, *names))[1])
    assert [firm.status(name) for name in names] == [status] * 2


async def test_only_the_large_trades_wait_for_approval(scene: Scene, desks: dict[str, Desk]):
    firm = desks[INVESTOR]
    small, large = [f"A{await trade(scene, broker=None, investor=one)}" for one in ("50000", "50000000")]
    with firm.requiring("cancel", 100_000_000):
        result = await send(
            firm, firm.clerk, "withdraw", (await review(firm.clerk, "withdraw", small, large))[1]
        )
        assert "Sent: 1." in result
        assert "approval: 1." in result
        assert (firm.status(small), firm.status(large)) == ("CANC", "NMAT")
        assert "already proposed" in left_out((await review(firm.clerk, "withdraw", large))[0])[large]
        text, chosen = await review(firm.approver, "approve", small, large)
        assert left_out(text) == {small: "Nothing waits for approval."}
        assert (await post(firm.clerk, "/bulk/send", action="approve", chosen=chosen)).status == 403
        assert "Sent: 1." in await send(firm, firm.approver, "approve", chosen)
    assert firm.status(large) == "CANC"


async def test_the_api_reviews_and_sends(scene: Scene, desks: dict[str, Desk]):
    firm, agreed = desks[INVESTOR], f"A{await trade(scene)}"
    name = f"B{await trade(scene, investor=None)}"
    found = await firm.bulk_api("review", {"action": "dispute", "trades": [name, agreed]})
    assert found["excluded"] == [{"trade": agreed, "why": "agreed", "text": "It is already agreed."}]
    acts = {one["trade"]: one["name"] for one in found["included"]}
    with pytest.raises(HttpError) as refusal:
        await firm.bulk_api("act", {"acts": acts})
    assert refusal.value.reply.status == 400
    with firm.requiring("cancel"):
        taken = await firm.bulk_api("act", {"acts": acts | {"gone": "P1"}, "reason": "Not ours"})
        assert taken == {"sent": [], "proposed": list(acts), "changed": ["gone"]}
        await scene.settled()
        assert firm.status(name) == "NMAT"
        await send(firm, firm.approver, "approve", (await review(firm.approver, "approve", name))[1])
    assert b"Not ours" in desks[BROKER].last_answer(name)[1]


async def test_only_the_firms_own_clerks_can_act(scene: Scene, desks: dict[str, Desk]):
    firm, name = desks[INVESTOR], f"A{await trade(scene, broker=None)}"
    _, chosen = await review(firm.clerk, "withdraw", name)
    trade_id, _, offer = chosen[0].partition(".")
    rival, reader, gone = browsers = [firm.page.browser() for _ in range(3)]
    for browser, who in zip(browsers, ("rival", "mori", "tanaka"), strict=True):
        await browser.sign_in(firm.page.sign_ins, who)
        await browser.get("/trades")
    firm.page.sign_ins.end(next(iter(gone.cookies.values())))
    sent = firm.count_sent()
    for browser, status in ((reader, 403), (gone, 401), (firm.approver, 403)):
        for path in ("/bulk", "/bulk/send", f"/trades/{trade_id}/act"):
            form = {"action": "withdraw", "trade": name, "chosen": chosen, "offer": offer}
            assert (await post(browser, path, **form)).status == status, path
    text, offered = await review(rival, "withdraw", name, trade_id)
    assert (set(left_out(text).values()), offered) == ({"Your firm has no such trade."}, [])
    assert name not in await send(firm, rival, "withdraw", chosen)
    assert (await rival.post(f"/trades/{trade_id}/act", offer=offer)).to.endswith("told=changed")
    found = await firm.bulk_api("review", {"action": "withdraw", "trades": [trade_id]}, RIVAL)
    assert [one["why"] for one in found["excluded"]] == ["not_found"]
    assert (await firm.bulk_api("act", {"acts": {trade_id: offer}}, RIVAL))["changed"] == [trade_id]
    assert (firm.count_sent(), firm.status(name)) == (sent, "NMAT")
    assert (await post(firm.clerk, "/bulk", action="erase", trade=name)).status == 400


async def test_the_released_address_leads_to_its_trades_in_the_queue(scene: Scene, desks: dict[str, Desk]):
    firm = desks[INVESTOR]
    differing, unsent = await trade(scene, investor="50000"), await trade(scene, investor=None)
    [cause], sent = firm.breaks(f"A{differing}"), firm.count_sent()
    asked = {"cause": cause.key, "day": str(firm.trade(f"A{differing}").trade_date)}
    for response in (
        await firm.clerk.get(f"/accept?{urlencode(asked)}&told=done"),
        await firm.clerk.post("/accept", **asked),
    ):
        text = (await firm.clerk.get(response.to)).text
        assert (f">A{differing}<" in text, f">B{unsent}<" in text) == (True, False)
    assert firm.count_sent() == sent
