"""A desk that serves a broker and its client needs two people for the two sides of a trade."""

import asyncio
import json
import re
from collections.abc import AsyncIterator

import pytest
from scenes.messages.messages import HEADER, block, file, report
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES, RIVAL
from scenes.page.page_forms import previewed
from scenes.page.page_users import let_in, person
from scenes.page.served_firms import PEOPLE, SONY, Provider, provider

from node.workflow.action_handlers import both_sides

ACCEPT, CANCEL, BARRED = "Accept these figures", "Cancel this trade", "A colleague has to act on this trade."


@pytest.fixture
async def sp(tmp_path) -> AsyncIterator[Provider]:
    async with provider(tmp_path, agreeing={"own_figures_first": True}) as found:
        await found.grant(BROKER, INVESTOR, users="kato lee")
        yield found


async def show(sp: Provider, name: str, firm: str, reference: str) -> str:
    return (await (await sp.user(name)).get(f"{sp.prefix(name, firm)}/trades/{reference}")).text


async def approve(sp: Provider, name: str, firm: str, reference: str, approves: str = "Y") -> str:
    text = await show(sp, f"tanaka.{'b' if firm == BROKER else 'i'}", firm, reference)
    [(path, proposal)] = re.findall(
        r'action="([^"]+/answer)".*?name="proposal" value="([^"]+)"', text, re.DOTALL
    )
    to = (
        await (await sp.user(name)).post(sp.prefix(name, firm) + path, proposal=proposal, approves=approves)
    ).to
    await sp.settled()
    return to.rpartition("answered=")[2]


async def upload(sp: Provider, name: str, firm: str, reference: str, **changes: str) -> str:
    browser, rows = await sp.user(name), (HEADER + block(reference, **changes)).encode()
    place = (await browser.drop(f"{sp.prefix(name, firm)}/send", "a.csv", rows)).to
    text = (await previewed(browser, place)).replace(f'action="{sp.prefix(name, firm)}/send', 'action="/send')
    assert '/now"' in text, " ".join(re.sub("<[^>]*>", " ", text.partition("<main")[2]).split())
    [(path, seen)] = re.findall(r'action="(/send/[^"]+/now)".*?name="seen" value="(\w+)"', text, re.DOTALL)
    to = (await browser.post(sp.prefix(name, firm) + path, seen=seen)).to
    assert ("never acts for both sides" in text) is to.endswith("both_sides"), "the preview says so"
    await sp.settled()
    return to.rpartition("sent=")[2]


async def test_whoever_asks_to_cancel_cannot_consent_for_the_counterparty(sp: Provider):
    await sp.trade(INVESTOR, "T1", commission="56910")
    await sp.trade(INVESTOR, "T2", **SONY)
    [request] = [
        one for label, one in (await sp.buttons("kato", BROKER, "T1-B")).items() if "cancel" in label.lower()
    ]
    assert await sp.press("kato", request) == "done"

    buttons = await sp.buttons("lee", INVESTOR, "T1-M")
    assert (await sp.buttons("kato", INVESTOR, "T1-M"), len(buttons)) == ({}, 2)
    text = await show(sp, "kato", INVESTOR, "T1-M")
    assert (BARRED in text, '/say"' in text) == (True, True), "notes send nothing"
    consent = next(iter(buttons.values()))
    assert await sp.press("kato", consent) == "both_sides"
    kato, trade = await sp.user("kato"), consent[0].split("/")[-2]
    review = await kato.post(f"/firms/{INVESTOR}/bulk", action="consent", trade=trade)
    assert "You work or have worked for the counterparty" in review.text
    sent = await kato.post(f"/firms/{INVESTOR}/bulk/send", action="consent", chosen=f"{trade}.{consent[1]}")
    assert "skipped=1" in sent.to
    body, names = json.dumps({"act": consent[1]}).encode(), {"firm": INVESTOR, "name": trade}
    assert (await sp.api("kato", "POST", "/firms/{firm}/v1/trades/{name:.+}/acts", body, names=names))[
        0
    ] == 403

    await sp.revoke(BROKER)
    assert await sp.press("kato", consent) == "both_sides", "the earlier action still counts"
    assert await sp.press("kato", (await sp.buttons("kato", INVESTOR, "T2-M"))[ACCEPT]) == "done"
    assert await sp.press("lee", consent) == "done"


async def test_proposals_and_approvals_count_and_rejections_do_not(sp: Provider):
    await sp.trade(INVESTOR, "T1")
    sp.require_approval(BROKER, INVESTOR)
    theirs = (await sp.buttons("lee", INVESTOR, "T1-M"))[ACCEPT]
    assert await sp.press("kato", (await sp.buttons("kato", BROKER, "T1-B"))[ACCEPT]) == "proposed"
    assert await approve(sp, "lee", BROKER, "T1-B", approves="") == "done"
    assert await sp.press("kato", theirs) == "both_sides"
    assert await sp.press("lee", theirs) == "proposed"
    assert await approve(sp, "kato", INVESTOR, "T1-M") == "both_sides"
    assert await approve(sp, "tanaka.i", INVESTOR, "T1-M") == "done"


async def test_two_clicks_at_once_reach_one_side(sp: Provider):
    await sp.trade(INVESTOR, "T1")
    sp.require_approval(BROKER, INVESTOR)
    buttons = [
        (await sp.buttons("kato", firm, name))[ACCEPT]
        for firm, name in ((BROKER, "T1-B"), (INVESTOR, "T1-M"))
    ]
    assert sorted(await asyncio.gather(*(sp.press("kato", one) for one in buttons))) == [
        "both_sides",
        "proposed",
    ]


@pytest.mark.parametrize(("first", "status"), [("kato", "both_sides"), ("twin.b", "proposed")])
async def test_a_second_login_does_not_help_and_two_firms_may_employ_namesakes(sp: Provider, first, status):
    twins = (person(name, firm, "act") for name, firm in (("twin.b", BROKER), ("twin.i", INVESTOR)))
    let_in(sp.node.folder, *PEOPLE, *(one.model_copy(update={"full_name": "KATO Mei"}) for one in twins))
    await sp.trade(INVESTOR, "T1")
    sp.require_approval(BROKER, INVESTOR)
    theirs = (await sp.buttons("twin.i", INVESTOR, "T1-M"))[ACCEPT]
    assert await sp.press(first, (await sp.buttons(first, BROKER, "T1-B"))[ACCEPT]) == "proposed"
    assert await sp.press("twin.i", theirs) == status


async def test_whoever_can_read_withheld_amounts_does_not_act_for_the_side_that_may_not(
    sp: Provider, monkeypatch
):
    await sp.node.arrives("broker", report("T1-B", order="T1"))
    await sp.settled()
    assert "56,910<" in await show(sp, "kato", BROKER, "T1-B")
    for_manager, kato = await show(sp, "kato", INVESTOR, "T1-B"), await sp.user("kato")
    assert BARRED in for_manager
    for text in (
        for_manager,
        (await kato.get("/desk")).text,
        (await kato.get(f"/firms/{INVESTOR}/funds.csv")).text,
    ):
        assert not re.search(r"56,?910(?!,?000)", text)
    [dispute] = (await sp.buttons("tanaka.i", INVESTOR, "T1-B")).values()
    shown = await kato.post(f"/firms/{INVESTOR}{dispute[0]}", offer=dispute[1], reason="not ours")
    assert "told=both_sides" in shown.to
    assert await upload(sp, "kato", INVESTOR, "T1-M", order="T1") == "both_sides"

    sp.require_approval(INVESTOR)
    assert await upload(sp, "tanaka.i", INVESTOR, "T1-M", order="T1") == "proposed"
    [place] = re.findall(r'href="([^"]+/lists/[^"]+)"', (await kato.get("/desk")).text)
    assert "answered=both_sides" in (await kato.post(f"{place}/answer", approves="Y")).to
    assert "one person never acts for both sides" in (await kato.get(f"{place}?answered=both_sides")).text
    await sp.revoke(BROKER, "lee")
    lee = await sp.user("lee")
    assert "answered=both_sides" in (await lee.post(f"{place}/answer", approves="Y")).to, "lee has read them"
    monkeypatch.setattr(both_sides, "_RECENT", 0)
    assert "answered=done" in (await lee.post(f"{place}/answer", approves="Y")).to


@pytest.mark.parametrize(
    ("reader", "actor", "is_barred"),
    [("twin.b", "kato", True), ("lee", "twin.i", True), ("twin.b", "twin.i", False), ("", "kato", False)],
)
async def test_a_second_login_at_the_counterparty_reads_its_amounts_too(tmp_path, reader, actor, is_barred):
    async with provider(tmp_path, agreeing={"own_figures_first": True}) as sp:
        await sp.grant(INVESTOR)
        await sp.grant(BROKER, roles="look", users="lee")
        name = {"kato": "KATO, Mei", "lee": "Sam Lee"}.get("lee" if reader == "lee" else actor, "Twin")
        twins = (person("twin.b", BROKER), person("twin.i", INVESTOR, "act"))
        named = (one.model_copy(update={"full_name": name}) for one in twins if one.name in (reader, actor))
        let_in(sp.node.folder, *PEOPLE, *named)
        assert await upload(sp, actor, INVESTOR, "T1-M") == ("both_sides" if is_barred else "done")


async def test_an_upload_from_before_the_second_grant_counts(tmp_path):
    async with provider(tmp_path, agreeing=OPEN_FIGURES) as sp:
        await sp.grant(INVESTOR, RIVAL)
        assert await upload(sp, "kato", INVESTOR, "T1-M", order="T1", commission="50000") == "done"
        await sp.node.arrives("broker", report("T1-B", order="T1"))
        await sp.trade(INVESTOR, "T2", **SONY)
        await sp.grant(BROKER)
        assert await sp.buttons("kato", BROKER, "T1-B") == {}
        assert ACCEPT in await sp.buttons("kato", BROKER, "T2-B")


async def test_an_action_on_one_unpaired_side_bars_the_sides_that_could_join_it(tmp_path):
    async with provider(tmp_path, agreeing=OPEN_FIGURES) as sp:
        await sp.grant(BROKER, INVESTOR)
        await sp.node.arrives("broker", report("T1-B", order="T1", day="18"))
        await sp.node.arrives("broker", report("T3-B", order="T3", **SONY))
        await sp.node.arrives(
            "investor",
            file(
                block("T2-M", order="T2")
                .replace("2845.5", "2845.50")
                .replace("買", "売")
                .replace(str(56_910_000 + 56910 + 5691), str(56_910_000 - 56910 - 5691))
                .replace("28486300", "28423700")
            ),
        )
        await sp.settled()
        sp.require_approval(INVESTOR)
        assert await sp.press("kato", (await sp.buttons("kato", INVESTOR, "T2-M"))[CANCEL]) == "proposed"
        assert await sp.buttons("kato", BROKER, "T1-B") == {}
        assert CANCEL in await sp.buttons("kato", BROKER, "T3-B"), "it is in another security"


async def test_whoever_serves_both_firms_signs_no_rules_between_them(sp: Provider):
    rules = {
        "broker": BROKER,
        "investor": INVESTOR,
        "version": 2,
        "from_trade_date": "2099-01-05",
        "rules": {},
    }
    what = {"document": json.dumps(rules)}
    for login, is_barred in ((f"kato serving {INVESTOR}", True), ("tanaka.i", False)):
        _, more = await sp.node.desk.handle_as(sp.roster.find_user(login), "sign rules", what)
        assert ("worked for both firms" in more["reason"]) is is_barred, more
