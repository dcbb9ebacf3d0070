"""A broker and an asset manager, each with a node, a page, a clerk and an approver."""

import re
from collections.abc import AsyncIterator, Iterator
from contextlib import AsyncExitStack, closing, contextmanager
from dataclasses import dataclass
from typing import Any

import pytest
import pytest_asyncio

from adapters.clock import current_time
from canonical.message import Kind
from node.consortium.setup.page_settings import Act, ApprovalSettings, PageSettings
from node.pipeline.clients.staff import staff_name
from node.pipeline.replica.assembly import business_date
from node.pipeline.trade_notes.user_action import UserAction, iter_user_actions
from node.pipeline.trade_view.trade_summary import OPEN
from node.reporting.breaks.base.models import OpenCause
from node.reporting.breaks.open_trades.causes import list_breaks
from node.reporting.breaks.open_trades.open_trade_reader import build_viewer, read_open_trade
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.row_conversion import read_indexed_trade
from node.web.api.trade_models import TradeListQuery
from node.web.api.trades import load_trade_details, load_trade_list
from node.workflow.action_handlers.dispatcher import ActionDispatcher
from scenes.nodes.api_routes import call_operation
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, SERVED, founded
from scenes.nodes.scene import Node, Scene, in_folder, running
from scenes.page.page_browser import Browser, Page, served_page
from scenes.page.page_forms import asking_of
from scenes.page.page_users import let_in, person
from scenes.page.page_views import sources_of

Button = tuple[str, str]  # the form's path, and the action's name
_FORM = re.compile(
    r'action="(/trades/\w+/act)".*?name="offer" value="(\w+)".*?<button[^>]*>([^<]+)', re.DOTALL
)


@dataclass
class Desk:
    """One firm's back office. clerk: tanaka's browser. approver: suzuki's."""

    lei: str
    scene: Scene
    node: Node
    page: Page
    clerk: Browser
    approver: Browser

    async def open(self, name: str) -> tuple[str, dict[str, Button]]:
        """Open a trade as the clerk; return the page and its buttons by label."""
        text = (await self.clerk.get(f"/trades/{name}")).text
        return text, {label: (path, offer) for path, offer, label in _FORM.findall(text)}

    async def send(self, button: Button, **form: str) -> str:
        """Press a button; return the status."""
        return (await self.clerk.post(button[0], offer=button[1], **form)).to.rpartition("told=")[2]

    async def press(self, name: str, label: str, **form: str) -> str:
        """Open a trade, press a button and wait for both nodes; return the status."""
        status = await self.send((await self.open(name))[1][label], **form)
        await self.scene.settled()
        return status

    async def api(self, method: str, name: str, body: object = None) -> Any:
        """Call the API for a trade's actions as the firm's system."""
        operation = "get_acts" if method == "GET" else "act"
        return await call_operation(self.node, operation, person("system", self.lei).rights, name, body)

    async def bulk_api(self, step: str, body: object, lei: str = "") -> Any:
        """Call the API to review a bulk action, or to take it. lei: of another firm that calls."""
        operation = "review_acts" if step == "review" else "act_on_many"
        return await call_operation(self.node, operation, person("system", lei or self.lei).rights, body=body)

    def trade(self, name: str) -> Any:
        """Return a trade as the API lists it."""
        with closing(self.node.reading()) as connection:
            view = StoreReader(self.node.settings, self.node.network, connection)
            return load_trade_details(view, person("system", self.lei).rights, name).trade

    def breaks(self, name: str) -> tuple[OpenCause, ...]:
        """Return why a trade is open."""
        with closing(self.node.reading()) as connection:
            view = StoreReader(self.node.settings, self.node.network, connection)
            listed = read_indexed_trade(connection, self.trade(name).trade, self.lei)
            trade = read_open_trade(view, self.lei, listed, current_time())
            return list_breaks([trade], build_viewer(view, self.lei))

    def status(self, name: str) -> str:
        """Return a trade's status."""
        return self.trade(name).status

    def last_answer(self, reference: str) -> tuple[str, bytes]:
        """Return status and bytes of the last answer to the firm's own system that names a reference."""
        query = "SELECT status, bytes FROM delivery WHERE client = ? AND kind <> 'copy' ORDER BY number DESC"
        rows = self.node.rows(query, "broker" if self.lei == BROKER else "investor")
        return next(row for row in rows if re.search(rb"\b%b\b" % reference.encode(), row[1]))

    def count_sent(self) -> int:
        """Count the messages that the firm's people have sent."""
        return self.node.rows("SELECT COUNT(*) FROM raw WHERE client = ?", staff_name(self.lei))[0][0]

    def last_record(self) -> UserAction:
        """Return the firm's latest audit record."""
        with closing(self.node.reading()) as connection:
            return list(iter_user_actions(connection, self.lei))[-1].action

    @contextmanager
    def requiring(self, act: str, above: int = 0) -> Iterator[None]:
        """Require a colleague's approval for one kind of action."""
        rule = ApprovalSettings(institution=self.lei, acts=(Act(act),), above={"JPY": above})
        page = PageSettings(port=1, approvals=(rule,))
        self.node.desk.apply_settings(self.node.settings.model_copy(update={"page": page}))
        try:
            yield
        finally:
            self.node.desk.apply_settings(self.node.settings)


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def scene(
    tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest
) -> AsyncIterator[Scene]:
    """Two running nodes that take actions. A test module's NETWORK has further arguments of `founded`."""
    found = in_folder(tmp_path_factory.mktemp("desks"), MemoryLedger())
    for node in found.nodes.values():
        node.network = founded(SERVED, **getattr(request.module, "NETWORK", {}))
        node.desk = ActionDispatcher(node.settings, node.network)
        node.today = business_date(node.network)
    found.sp1.clients = tuple(
        one.model_copy(update={"staff": {Kind.EXECUTION_NOTICE: "AS"}}) if one.name == "broker" else one
        for one in found.sp1.clients
    )
    async with running(found):
        yield found


@pytest_asyncio.fixture(loop_scope="module")
async def desks(scene: Scene, firms: dict[str, Desk]) -> AsyncIterator[dict[str, Desk]]:
    """Both firms by LEI. Open trades are cancelled after each test, or they would pair with later ones."""
    yield firms
    for firm in firms.values():
        with closing(firm.node.reading()) as connection:
            view = StoreReader(firm.node.settings, firm.node.network, connection)
            listed = load_trade_list(view, person("system", firm.lei).rights, TradeListQuery(limit=8)).trades
        names = [one.trade for one in listed if one.status in OPEN] or ["none"]
        review = await firm.bulk_api("review", {"action": "withdraw", "trades": names})
        if acts := {one["trade"]: one["name"] for one in review["included"]}:
            await firm.bulk_api("act", {"acts": acts})
            await scene.settled()


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def firms(scene: Scene) -> AsyncIterator[dict[str, Desk]]:
    """Both firms by LEI. Each node also knows mori, who may only look, and a rival firm's clerk."""
    async with AsyncExitStack() as stack:
        found = {}
        for lei, node in ((BROKER, scene.sp1), (INVESTOR, scene.sp2)):
            people = (
                person("tanaka", lei, "act"),
                person("suzuki", lei, "approve"),
                person("mori", lei, "look"),
            )
            let_in(node.folder, *people, person("rival", RIVAL, "act"))
            sources, changes = await stack.enter_async_context(sources_of(node))
            served = served_page(node.folder, sources, changes, asking_of(node.desk))
            page = await stack.enter_async_context(served)
            found[lei] = Desk(lei, scene, node, page, page.browser(), page.browser())
            for browser, name in ((found[lei].clerk, "tanaka"), (found[lei].approver, "suzuki")):
                await browser.sign_in(page.sign_ins, name)
                await browser.get("/trades")
        yield found
