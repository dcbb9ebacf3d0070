"""An open page of a trade shows what the other side writes, and what the reader can do from then on."""

import asyncio
from pathlib import Path

import pytest
from playwright.async_api import expect
from scenes.messages.messages import block, file, report
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import in_folder, running
from scenes.page.chromium import chromium, signed_in
from scenes.page.page_browser import served_page
from scenes.page.page_forms import asking_of
from scenes.page.page_users import let_in, person
from scenes.page.page_views import sources_of

from node.workflow.action_handlers.dispatcher import ActionDispatcher
from node.workflow.action_handlers.protocol import ActionRequest, ActionStatus

pytestmark = [pytest.mark.asyncio]


async def test_a_side_that_answers_a_reminder_can_be_reminded_again(tmp_path: Path):
    scene = in_folder(tmp_path, MemoryLedger())
    broker, investor = scene.sp1, scene.sp2
    broker.desk, investor.desk = (
        ActionDispatcher(node.settings, node.network) for node in (broker, investor)
    )
    async with chromium() as browser, running(scene):
        await broker.arrives("broker", report("B1", order="T1"))
        await investor.arrives("investor", file(block("A1", order="T1", commission="50000")))
        await scene.settled()
        for node in (broker, investor):
            let_in(node.folder, person("tanaka", INVESTOR, "act"), person("sato", BROKER, "act"))
        async with (
            sources_of(investor) as (sources, changes),
            served_page(investor.folder, sources, changes, asking_of(investor.desk)) as page,
            signed_in(browser, page, "tanaka") as tab,
        ):
            looking = asyncio.create_task(changes.run())
            [(trade,)] = investor.rows("SELECT DISTINCT trade FROM outcome WHERE kind = 'result'")
            await tab.goto(f"http://127.0.0.1:{page.port}/trades/{trade}")
            remind = tab.get_by_role("button", name="Remind")
            await remind.click()
            await expect(remind).to_have_count(0)
            await scene.settled()
            [(last,)] = broker.rows("SELECT id FROM word")
            what = {"trade": trade, "saying": "note", "text": "We look into it", "after": last}
            told = await broker.desk.answer(ActionRequest(number=1, person="sato", about="word", what=what))
            assert told.status is ActionStatus.DONE
            await expect(tab.locator("#notes")).to_contain_text("We look into it")
            await expect(remind).to_have_count(1)
            looking.cancel()
            await asyncio.gather(looking, return_exceptions=True)
