"""Two firms with an approval threshold, and each way in which their users can send an action."""

import asyncio
import re
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, closing
from decimal import Decimal
from itertools import count
from typing import NamedTuple

import pytest
import pytest_asyncio
from scenes.messages.messages import CLIENT_ORDER_HEADER, block, file, report
from scenes.nodes.api_routes import call_operation
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, SERVED, founded
from scenes.nodes.scene import Node, Scene, in_folder, running
from scenes.page.page_browser import Browser, served_page
from scenes.page.page_forms import asking_of, pressed, previewed
from scenes.page.page_users import let_in, person
from scenes.page.page_views import sources_of

from canonical.message import Cancellation
from canonical.submission import SUBMISSION
from node.consortium.setup.page_settings import Act, ApprovalSettings, PageSettings
from node.pipeline.clients.staff import encode_staff_messages, staff_name
from node.pipeline.replica.assembly import business_date
from node.pipeline.trade_notes.user_action import UserActionKind, iter_user_actions
from node.reporting.inspection.store_reader import StoreReader
from node.web.api.trades import load_trade_details
from node.workflow.action_handlers.dispatcher import ActionDispatcher
from node.workflow.action_handlers.protocol import ActionStatus
from node.workflow.trade_actions.available_actions import find_available_actions

# A trade is worth 85.4 million yen and the commission of F1.
THRESHOLD = Decimal(100_000_000)
SMALL, OTHER_SMALL, LARGE, THIRD = "50000", "60000", "50000000", "70000"
NUMBERS = count(1)
FIELD = "/commission"
FIGURES = ("form", "api figures")
SHEETS = ("upload", "typed")
NAMING_SHEETS = ("upload naming it", "typed naming it")


class Firm(NamedTuple):
    """One side, with its node and the browser of the person who acts."""

    lei: str
    node: Node
    browser: Browser

    @property
    def desk(self) -> ActionDispatcher:
        """The node's desk."""
        assert self.node.desk is not None
        return self.node.desk

    def require(self, *acts: str) -> None:
        """Ask for a second person for these actions, from the threshold on."""
        rule = ApprovalSettings(institution=self.lei, acts=tuple(map(Act, acts)), above={"JPY": THRESHOLD})
        page = PageSettings(port=1, approvals=(rule,))
        self.desk.apply_settings(self.node.settings.model_copy(update={"page": page}))

    def count_sent(self) -> int:
        """Count what the firm's people have sent."""
        return self.node.rows("SELECT COUNT(*) FROM raw WHERE client = ?", staff_name(self.lei))[0][0]

    def last_proposal(self) -> str:
        """Return the id of the latest proposal."""
        with closing(self.node.reading()) as connection:
            return [
                one.action.id
                for one in iter_user_actions(connection, self.lei)
                if one.action.did is UserActionKind.PROPOSED
            ][-1]

    async def approve(self, name: str = "suzuki") -> ActionStatus:
        """Approve the latest proposal."""
        what = {"proposal": self.last_proposal(), "approves": "Y"}
        return (await self.desk.handle_as(person(name, self.lei, "approve"), "answer", what)).status


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def scene(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[Scene]:
    found = in_folder(tmp_path_factory.mktemp("gate"), MemoryLedger())
    for node in found.nodes.values():
        node.network = founded(SERVED, agreeing={"own_figures_first": False})
        node.desk = ActionDispatcher(node.settings, node.network)
        node.today = business_date(node.network)
    async with running(found):
        yield found


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def firms(scene: Scene) -> AsyncIterator[dict[str, Firm]]:
    async with AsyncExitStack() as stack:
        found = {}
        for lei, node in ((BROKER, scene.sp1), (INVESTOR, scene.sp2)):
            assert node.desk is not None
            let_in(node.folder, person("tanaka", lei, "act"))
            sources, changes = await stack.enter_async_context(sources_of(node))
            served = served_page(node.folder, sources, changes, asking_of(node.desk))
            page = await stack.enter_async_context(served)
            found[lei] = Firm(lei, node, page.browser())
            await found[lei].browser.sign_in(page.sign_ins, "tanaka")
            await found[lei].browser.get("/send")
        yield found


async def prepare(scene: Scene, kind: str, before: str, after: str) -> int:
    """Bring a new trade to where an action takes its commission from `before` to `after`; its number."""
    number = next(NUMBERS)
    own = {"affirm": None, "new": None, "confirm": after}.get(kind, before)
    theirs = {"accept": after, "affirm": after, "correct": THIRD, "confirm": None, "new": None}.get(
        kind, before
    )
    if theirs:
        await scene.sp1.arrives("broker", report(f"B{number}", order=f"T{number}", commission=theirs))
    if own:
        await scene.sp2.arrives("investor", file(block(f"A{number}", order=f"T{number}", commission=own)))
    await scene.settled()
    if kind in ("consent", "refuse", "cancel"):
        await scene.sp1.arrives(staff_name(BROKER), change_request(scene, number, kind, before, after))
        await scene.settled()
    return number


def change_request(scene: Scene, number: int, kind: str, before: str, after: str) -> bytes:
    """The broker asks to cancel an agreed trade, or for another commission."""
    query = "SELECT submission FROM said JOIN reference USING (position) WHERE reference = ?"
    said = SUBMISSION.validate_json(scene.sp1.rows(query, f"B{number}")[0][0]).messages
    if kind == "cancel":
        sides = {"broker": said[0].broker, "investor": said[0].investor}
        return encode_staff_messages((Cancellation(reference=f"C{number}", cancels=f"B{number}", **sides),))
    names = {"reference": f"C{number}", "replaces": f"B{number}"}
    text = encode_staff_messages(tuple(one.model_copy(update=names) for one in said)).decode()
    for rest in (0, 56_915_691):  # the commission, and the net amount
        text = text.replace(f'"{int(before) + rest}"', f'"{int(after) + rest}"')
    return text.encode()


async def send(firm: Firm, kind: str, way: str, number: int, commission: str) -> bool:
    """Send an action in one way; whether it waits for a second person."""
    if way in (*SHEETS, *NAMING_SHEETS):
        told = await send_sheet(firm, kind, way, number, commission)
        return {"proposed": True, "done": False}[told]
    rights = person("tanaka", firm.lei, "act").rights
    with closing(firm.node.reading()) as connection:
        view = StoreReader(firm.node.settings, firm.node.network, connection)
        shown = load_trade_details(view, rights, f"A{number}" if kind == "confirm" else f"B{number}")
        assert shown is not None
        trade = shown.trade.trade
        now = find_available_actions(view, rights, trade)
    assert now.standing is not None
    if way in FIGURES:
        text = (await firm.browser.get(f"/trades/{trade}")).text
        figures, seen = (
            {re.findall(f'name="([^"]*F1[^"]*{FIELD})"', text)[0]: commission},
            now.standing.position,
        )
        if way == "api figures":
            return await send_by_api(firm, trade, {"seen": seen, "figures": figures})
        page = await firm.browser.post(f"/trades/{trade}", None, seen=str(seen), **figures)
        return "A colleague has to approve this" in page.text
    [offer] = [one.name for one in now.offers if one.act == kind]
    if way == "api":
        return await send_by_api(firm, trade, {"act": offer})
    if way == "bulk":
        return (
            "proposed=1"
            in (await firm.browser.post("/bulk/send", action="accept", chosen=f"{trade}.{offer}")).to
        )
    return (await firm.browser.post(f"/trades/{trade}/act", offer=offer)).to.endswith("told=proposed")


async def send_by_api(firm: Firm, trade: str, wanted: dict[str, object]) -> bool:
    return (await call_operation(firm.node, "act", person("system", firm.lei).rights, trade, wanted))["waits"]


async def send_sheet(firm: Firm, kind: str, way: str, number: int, commission: str) -> str:
    name = f"R{number}" if way in NAMING_SHEETS or firm.lei == BROKER else f"A{number}"
    # A new trade stays unmatched. In the same security it would look like the other side of a later case.
    security = "6758" if kind == "new" else "7203"
    rows = CLIENT_ORDER_HEADER + block(name, order=f"T{number}", commission=commission, security=security)
    if way in NAMING_SHEETS:
        action = "取消" if kind == "cancel" else "訂正"
        rows = rows.replace("処理区分,", "処理区分,元参照番号,").replace("新規,", f"{action},A{number},")
    if firm.lei == BROKER:
        rows = rows.replace("証券会社コード", "Client").replace(",19999,", f",{INVESTOR},")
    browser = firm.browser
    is_typed = way.startswith("typed")
    kept = await (
        browser.post("/send", lines=rows) if is_typed else browser.drop("/send", "a.csv", rows.encode())
    )
    return (await pressed(browser, await previewed(browser, kept.to))).partition("sent=")[2]


async def propose(scene: Scene, firm: Firm, way: str = "button") -> int:
    number = await prepare(scene, "accept", LARGE, SMALL)
    firm.require("accept")
    assert await send(firm, "accept", way, number, SMALL)
    await scene.settled()
    return number


async def finish(scene: Scene, firm: Firm) -> None:
    """Let the ledger take blocks again, and wait until the node has done what was approved."""
    firm.node.ledger.available = True
    await scene.settled()
    await asyncio.gather(*firm.desk._tools.completions.values())
    await scene.settled()
