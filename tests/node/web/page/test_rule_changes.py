"""Each side signs a rule change with one command, and the page carries the files both ways."""

import json
import re
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, closing
from dataclasses import dataclass
from datetime import UTC, date, datetime, timedelta
from pathlib import Path

import pytest
import pytest_asyncio
from chromium import barriers, chromium, signed_in
from memory_ledger import MemoryLedger
from network_setup import BROKER, INVESTOR, RIVAL, identity_of, keys_of
from page_browser import Browser, Page, served_page
from page_users import let_in, person
from rule_agreements import document
from running_node import yakujo
from scene import Scene, in_folder, running
from test_acts import asking_of

from canonical.rules import Rules
from node.core.keys.identity import create_identity
from node.core.keys.keyring import KeyRing
from node.operations.governance.signing_requests import (
    SigningRequest,
    build_signing_request,
    sign_request,
)
from node.web.action_handlers.dispatcher import ActionDispatcher
from node.web.api.query_runner import QueryRunner
from node.web.page.change_watcher import StoreChangeWatcher
from node.web.page.sources import PageData

pytestmark = [pytest.mark.asyncio, pytest.mark.xdist_group("chromium")]

SINCE = datetime.now(UTC).date() + timedelta(days=30)
RULES = Rules.model_validate_json(
    json.dumps({"compare": {"fund": {"net": {"code": "MNMX", "below": "1", "above": "1"}}}})
)


@dataclass
class Sides:
    """The pages of the broker and the asset manager, each at its own SP."""

    scene: Scene
    broker: Page
    manager: Page

    def request(self, institution: str, since: date = SINCE) -> SigningRequest:
        """Build an institution's request to sign a tolerance of one yen."""
        with self.scene.sp2.desk._tools.view() as view:
            return build_signing_request(view, institution, document(RULES, since))

    def agreed_versions(self) -> list[int]:
        """List the versions that both sides have signed."""
        with self.scene.sp1.desk._tools.view() as view:
            return [act.version for _, act in view.register.agreed.versions(BROKER, INVESTOR)]


@pytest_asyncio.fixture
async def sides(tmp_path: Path) -> AsyncIterator[Sides]:
    scene = in_folder(tmp_path / "nodes", MemoryLedger())
    for node in (scene.sp1, scene.sp2):
        node.desk = ActionDispatcher(node.settings, node.network, KeyRing(keys_of(node.sp)))
    async with running(scene), AsyncExitStack() as stack:
        await scene.settled()
        let_in(scene.sp1.folder, person("sato", BROKER, "act"), person("reader", BROKER))
        let_in(scene.sp2.folder, person("tanaka", INVESTOR, "act"), person("rival", RIVAL, "act"))
        pages = []
        for node in (scene.sp1, scene.sp2):
            changes = StoreChangeWatcher(node.settings)
            runner = stack.enter_context(QueryRunner(node.settings, node.network, 4, 20, node.desk.get_rules))
            sources = stack.enter_context(closing(PageData(node.settings, runner, changes)))
            serving = served_page(node.folder, sources, changes, asking_of(node.desk))
            pages.append(await stack.enter_async_context(serving))
        yield Sides(scene, *pages)


async def sign_in(page: Page, name: str) -> Browser:
    browser = page.browser()
    await browser.sign_in(page.sign_ins, name)
    await browser.get("/rules")
    return browser


def signed(request: SigningRequest) -> bytes:
    return sign_request(identity_of(request.institution), request).model_dump_json().encode()


async def propose(sides: Sides) -> str:
    manager = await sign_in(sides.manager, "tanaka")
    file = signed(sides.request(INVESTOR))
    for _ in range(2):  # a second upload changes nothing
        assert (await manager.drop("/rules", "rules-2.signed.json", file)).to == "/rules?result=proposed"
    await sides.scene.settled()
    return re.findall(r'<section id="(\w+)"', (await manager.get("/rules")).text)[0]


async def test_the_counterparty_sees_the_change_and_signs_it(sides: Sides, tmp_path: Path):
    await propose(sides)
    assert sides.agreed_versions() == []
    async with chromium() as browser, signed_in(browser, sides.broker, "sato") as tab:
        await tab.goto("/rules")
        assert "waits for your signature" in await tab.inner_text("main")
        assert await tab.locator("tbody th").all_inner_texts() == [
            "Comparison / Each fund / Net amount\nrules.compare.fund.net"
        ]
        assert await barriers(tab) == []
        async with tab.expect_download() as download:
            await tab.get_by_role("button", name="Save the signing request").click()
        request = SigningRequest.model_validate_json((await (await download.value).path()).read_bytes())
        (tmp_path / "signed.json").write_bytes(signed(request))
        await tab.set_input_files("input[type=file]", tmp_path / "signed.json")
        await tab.get_by_role("button", name="Submit").click()
        await tab.wait_for_url("/rules?result=done")
        assert "The new rules are agreed" in await tab.inner_text("main")
    assert sides.agreed_versions() == [2]


async def test_another_firm_and_a_reader_cannot_take_part(sides: Sides):
    proposal = await propose(sides)
    rival, reader = await sign_in(sides.manager, "rival"), await sign_in(sides.broker, "reader")
    assert proposal not in (await rival.get("/rules")).text
    assert "not your firm" in (await rival.post("/rules/request", proposal=proposal)).text
    assert "not your firm" in (await rival.drop("/rules", "x.json", signed(sides.request(BROKER)))).text
    assert "compare.fund.net" in (await reader.get("/rules")).text
    assert (await reader.post("/rules/request", proposal=proposal)).status == 403
    assert sides.agreed_versions() == []


async def test_a_file_that_cannot_count_is_rejected_with_the_cause(sides: Sides):
    manager, request = await sign_in(sides.manager, "tanaka"), sides.request(INVESTOR)
    altered = json.loads(signed(request))
    altered["document"] = json.loads(signed(sides.request(INVESTOR, SINCE + timedelta(days=1))))["document"]
    files = {
        "is not a signed rule change": request.model_dump_json().encode(),
        "not the document that the statement names": json.dumps(altered).encode(),
        "--number 1": signed(request.model_copy(update={"number": 7})),
        "rules hold for days to come": signed(sides.request(INVESTOR, date(2026, 1, 5))),
    }
    for cause, file in files.items():
        assert cause in (await manager.drop("/rules", "rules.json", file)).text
    assert "No rule change is waiting" in (await manager.get("/rules")).text


async def test_the_command_signs_only_its_own_firms_request(sides: Sides, tmp_path: Path):
    create_identity(tmp_path / "broker", BROKER, None)
    (tmp_path / "rules-2.json").write_text(sides.request(INVESTOR).model_dump_json())
    ended = yakujo("rules", "sign", tmp_path / "broker", tmp_path / "rules-2.json")
    assert ended.returncode == 2
    assert f"the request is for {INVESTOR}" in " ".join(ended.stderr.split())
    assert not (tmp_path / "rules-2.signed.json").exists()
