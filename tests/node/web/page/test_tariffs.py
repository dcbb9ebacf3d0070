"""A price list becomes signed rules on the page, and both firms see its effect first."""

import html
import re
from collections.abc import AsyncIterator
from datetime import date
from pathlib import Path

import pytest
import pytest_asyncio
from lxml.html import fromstring
from playwright.async_api import Page as Tab
from playwright.async_api import expect
from rule_change_scene import RULES, Sides, serve_sides, sign_in, signed
from scenes.messages.messages import block, file, report
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES, client
from scenes.nodes.scene import in_folder, two_nodes
from scenes.page.chromium import barriers, chromium, signed_in
from scenes.page.page_browser import Browser, PageResponse
from scenes.settlement.custodians import custodian_settings
from scenes.trading.calculated_trades import AT_10_BP, allocation, execution, instructed, send

from canonical.rules import Rules
from node.operations.governance.signing_requests import SigningRequest
from node.pipeline.funds.directory import FundDirectory
from node.web.page.rules import rule_changes_view

pytestmark = pytest.mark.asyncio
EDITOR = f"/rules/tariffs/{BROKER}"
FORM = {
    **{"1.row": "tariff", "1.rate": "8 bp", "version": "2", "since": "2026-11-20"},
    **{"commission.level": "fund", "commission.rounding": "down"},
    **{"consumption_tax.level": "fund", "consumption_tax.rounding": "down"},
    **{"agreeing.confirm_by_calculation": "on", "agreeing.auto_affirm": "on"},
    "agreeing.confirm_by_acceptance": "off",
}
PRICE_LIST = '税抜\r\n通貨,約定代金(超),料率,定額\r\nJPY,,1.15%,\r\n,"1,000,000円",0.85%,"3,000円"\r\n'


@pytest_asyncio.fixture
async def sides(tmp_path: Path) -> AsyncIterator[Sides]:
    """Two firms without a commission, and a trade at 10 bp that both have stated."""
    scene = in_folder(tmp_path, MemoryLedger(), agreeing=OPEN_FIGURES)
    scene.sp1.clients = (client("broker", reads={"8": "8", "AS": "AS"}),)
    scene.sp2.clients = (client("investor"), custodian_settings("mt", {}))
    async with serve_sides(scene) as found:
        await send(found.scene, "broker", report("B0", order="T0"))
        await send(found.scene, "investor", file(block("A0", order="T0")))
        yield found


def text_of(response: PageResponse) -> str:
    assert response.status == 200
    return " ".join(html.unescape(re.sub(r"<[^>]*>", " ", response.text)).split())


async def press(browser: Browser, button: str, fields: dict[str, str] | None = None) -> PageResponse:
    return await browser.post(EDITOR, do=button, **FORM | (fields or {}))


async def click(tab: Tab, name: str) -> None:
    async with tab.expect_navigation():
        await tab.get_by_role("button", name=name, exact=True).click()


async def upload(tab: Tab, name: str, content: bytes, button: str) -> None:
    await tab.set_input_files("input[type=file]", {"name": name, "mimeType": "text/plain", "buffer": content})
    await click(tab, button)


async def sign(tab: Tab) -> None:
    await expect(tab.locator("main")).to_contain_text("56,972,601 → 57,445,408")
    assert await barriers(tab) == []
    async with tab.expect_download() as download:
        await tab.get_by_role("button", name="Save the signing request").click()
    request = SigningRequest.model_validate_json((await (await download.value).path()).read_bytes())
    await upload(tab, "signed.json", signed(request), "Submit")


async def test_a_price_list_is_imported_edited_and_signed_and_prices_the_next_trade(sides: Sides):
    async with chromium() as browser:
        async with signed_in(browser, sides.manager, "tanaka") as tab:
            for link in ("Settings", "Rules", "Edit the tariffs"):
                await tab.get_by_role("link", name=link, exact=True).click()
            await tab.get_by_label("Tariff 1 / Minimum").fill("999,999")  # the import must discard it
            await upload(tab, "list.csv", PRICE_LIST.encode("cp932"), "Import")
            await click(tab, "Add a tariff")
            await tab.get_by_label("Tariff 2 / Funds").fill("F2")
            await tab.get_by_label("Tariff 2 / Rate").fill("3")
            for charge in ("Commission", "Consumption tax"):
                await tab.get_by_label(f"{charge} / Calculated on").select_option(
                    "Each fund's total in the block"
                )
            await tab.get_by_label("Exempt funds").fill("F2")
            await tab.get_by_label("Confirmation by the shared calculation").select_option("Yes")
            await tab.get_by_label("Automatic affirmation").select_option("Yes")
            await tab.get_by_label("First trade date").fill("20 Nov 2026")
            await click(tab, "Review")
            await expect(tab.get_by_role("alert")).to_contain_text("Tariff 2 / Rate (3): The unit is missing")
            assert await barriers(tab) == []
            await tab.get_by_label("Tariff 2 / Rate").fill("3 bp")
            await tab.keyboard.press("Enter")
            await click(tab, "Back to the table")
            await click(tab, "Move up: Tariff 2")
            await click(tab, "Add a tariff")  # it stays empty, and so does not count
            await click(tab, "Review")
            await sign(tab)
        await sides.scene.settled()
        async with signed_in(browser, sides.broker, "sato") as tab:
            await tab.goto("/rules")
            await sign(tab)
            await expect(tab.locator("main")).to_contain_text("Version 2, for trades from 20 Nov 2026")
    await send(sides.scene, "broker", execution("14=900 6=2005"))
    await send(
        sides.scene, "investor", allocation({"合計数量": "900", "平均単価": "2005", "数量": "800|100"})
    )
    assert instructed(sides.scene) == [*AT_10_BP, 1_604_000 + 16_634 + 1_663, 200_500 + 60]


async def check_that_an_import_replaces_what_was_typed(manager: Browser) -> None:
    typed = FORM | {"1.minimum": "999,999"}
    editor = await manager.drop(EDITOR, "list.csv", PRICE_LIST.encode("cp932"), do="import", **typed)
    [form] = fromstring(editor.text).xpath("//form[.//*[@name='1.rate']]")
    review = await manager.post(EDITOR, **dict(form.form_values()) | {"do": "review", "since": "2026-11-20"})
    assert "F1 56,910 → 486,735" in text_of(review)  # 0.85 % of 56,910,000, and 3,000


async def test_both_firms_see_the_same_review_and_only_they(sides: Sides, monkeypatch: pytest.MonkeyPatch):
    manager, reader = await sign_in(sides.manager, "tanaka"), await sign_in(sides.broker, "reader")
    await check_that_an_import_replaces_what_was_typed(manager)
    second = {"2.row": "tariff", "2.funds": "f2, <b>F99", "2.rate": "3 bp"}
    for command in ("review", "request"):
        refused = text_of(await press(manager, command, second))
        assert "write F2. rules.commission.tariffs[2].funds: No fund has the code <b>F99" in refused
        assert "F1 56,910" not in refused
    monkeypatch.setattr(FundDirectory, "search", lambda *_, **__: [])  # a node without the funds only warns
    own = text_of(await press(manager, "review", second))
    assert "cannot calculate the trade" in text_of(await press(manager, "review", {"1.funds": "F1"}))
    request = SigningRequest.model_validate_json((await press(manager, "request", second)).text)
    assert "No rule change is waiting" in text_of(await reader.get("/rules"))
    await manager.drop("/rules", "signed.json", signed(request))
    await sides.scene.settled()
    for text in (own, text_of(await reader.get("/rules"))):
        assert "1 Any 8 bp 2 f2, <b>F99 3 bp" in text
        assert "Tariff 2: this tariff is never used" in text
        assert "Split among the funds" not in text
        assert "write F2" in text
        assert "No fund has the code <b>F99" in text
        assert "F1 56,910 → 45,528 5,691 → 4,552 56,972,601 → 56,960,080" in text
        assert re.search(r"paid \D*18,781\D* less", text)
    await manager.get("/language/ja")
    assert "この料率表は使われません" in text_of(await manager.get("/rules"))
    assert instructed(sides.scene) == AT_10_BP
    rival = await sign_in(sides.manager, "rival")
    assert "8 bp" not in text_of(await rival.get("/rules"))
    assert (await rival.get(f"/rules/tariffs/{INVESTOR}/tariffs.csv")).status == 404
    assert (await reader.post(f"/rules/tariffs/{INVESTOR}", do="request", **FORM)).status == 403
    monkeypatch.setattr(rule_changes_view, "FUNDS_MAX", 0)
    assert "only the latest were recalculated" in text_of(await reader.get("/rules"))


async def test_a_draft_takes_the_other_rules_of_the_version_that_it_continues(sides: Sides):
    manager, broker = await sign_in(sides.manager, "tanaka"), await sign_in(sides.broker, "sato")
    for browser, firm in ((manager, INVESTOR), (broker, BROKER)):
        await browser.drop("/rules", "signed.json", signed(sides.request(firm, date(2026, 12, 1))))
        await sides.scene.settled()
    assert "Other rules were signed while you edited" in text_of(await press(manager, "request"))
    for since, base, notice in (
        ("2026-11-19", Rules(), "Version 2 is signed already, and still takes over on 1 Dec 2026"),
        ("2026-11-24", Rules(), "replaces several signed versions"),
        ("2026-12-02", RULES, "Replaces: Version 2"),
    ):
        fields = {"version": "3", "since": since}
        assert notice in text_of(await press(manager, "review", fields))
        request = SigningRequest.model_validate_json((await press(manager, "request", fields)).text)
        assert request.open_document()[1].rules.compare == base.compare


async def test_an_older_network_signs_no_tariffs_until_the_vote(tmp_path: Path):
    commission = {"tariffs": [{"bands": [{"rate": "0.001"}]}]}
    async with serve_sides(
        two_nodes(tmp_path, MemoryLedger(), contract="matching/7", commission=commission)
    ) as old:
        manager = await sign_in(old.manager, "tanaka")
        refused = text_of(await press(manager, "request", {"since": "2026-11-24"}))
        assert "not matching/7: sign rules once the members have voted for matching/10" in refused
        assert "0,005" in (await press(manager, "csv", {"1.per_share": "0,005"})).text
        assert "1,,,,,,10 bp," in (await manager.get(f"{EDITOR}/tariffs.csv")).text


async def test_the_review_has_open_trades(sides: Sides):
    await send(sides.scene, "broker", report("B1", order="T1"))
    await send(sides.scene, "investor", file(block("A1", order="T1", commission="56911")))
    await send(sides.scene, "broker", execution("14=900 6=2005"))
    manager = await sign_in(sides.manager, "tanaka")
    text = text_of(await press(manager, "review")).partition("Open trades")[2]
    assert "Open and covered by this version: 2. Affected: 2." in text
    assert re.search(r"A1 .* F1 56,910 56,911 45,528 56,960,080 yen F2 28,455 28,455 22,764 28,480,040", text)
    assert "It is not fully allocated yet" in text
    text = text_of(await press(manager, "review", {"1.rate": "10 bp"})).partition("Open trades")[2]
    assert ("F1 56,910 56,911 56,910" in text, "F2" in text) == (True, False)


async def test_the_review_has_both_commissions_of_a_price_break(sides: Sides):
    await send(sides.scene, "broker", report("B1", order="T1"))
    await send(sides.scene, "investor", file(block("A1", order="T1").replace("2845.5", "2846")))
    manager = await sign_in(sides.manager, "tanaka")
    text = text_of(await press(manager, "review")).partition("Open trades")[2]
    assert re.search(r"A1 .* F1 56,910 56,910 45,5\d\d .* F2 28,455 28,455 22,76\d", text)


async def test_the_review_keeps_apart_the_trades_that_a_version_does_not_cover(sides: Sides):
    await send(sides.scene, "broker", report("B1", order="T1"))
    await send(sides.scene, "investor", file(block("A1", order="T1", commission="56911")))
    manager, total = await sign_in(sides.manager, "tanaka"), "The funds would have paid 18,781 yen less."
    text = text_of(await press(manager, "review"))
    assert (total in text, "Affected: 1." in text, "For comparison only" in text) == (True, True, False)
    text = text_of(await press(manager, "review", {"since": "2026-11-24"}))
    affected, _, compared = text.partition("For comparison only")
    assert "This version covers none of them." in affected
    assert "This version covers no open trade." in affected
    assert ("56,910" in affected, total in affected) == (False, False)
    assert "These trades keep their rules and amounts." in compared
    assert (total in compared, "A0" in compared, "A1" in compared) == (True, True, False)
