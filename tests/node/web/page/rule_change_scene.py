"""Two firms that propose and sign rule changes on the page."""

import json
import re
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager, closing
from dataclasses import dataclass
from datetime import date, timedelta
from pathlib import Path

import pytest_asyncio
from scenes.ledger.rule_agreements import document
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES, RIVAL, identity_of, keys_of
from scenes.nodes.scene import Scene, in_folder, running
from scenes.page.page_browser import Browser, Page, served_page
from scenes.page.page_forms import asking_of
from scenes.page.page_users import let_in, person

from adapters.clock import current_time
from canonical.rules import Rules
from node.core.keys.keyring import KeyRing
from node.operations.governance.signing_requests import SigningRequest, build_signing_request, sign_request
from node.web.api.query_runner import QueryRunner
from node.web.page.shell.change_watcher import StoreChangeWatcher
from node.web.page.shell.sources import PageData
from node.workflow.action_handlers.dispatcher import ActionDispatcher

SINCE = current_time().date() + timedelta(days=30)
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
            return [act.version for _, act in view.network_state.agreed.versions(BROKER, INVESTOR)]


@pytest_asyncio.fixture
async def sides(tmp_path: Path) -> AsyncIterator[Sides]:
    scene = in_folder(tmp_path / "nodes", MemoryLedger(), agreeing=OPEN_FIGURES)
    async with serve_sides(scene) as served:
        yield served


@asynccontextmanager
async def serve_sides(scene: Scene) -> AsyncIterator[Sides]:
    """Run a scene with both firms' pages."""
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
