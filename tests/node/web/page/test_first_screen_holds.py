"""Each kind of settlement hold shows its cause and its button without scrolling, even with 100 funds."""

import pytest
import pytest_asyncio
from first_screen import FUNDS, SCREEN, check_screen
from playwright.async_api import Browser, expect
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES, SERVED, founded
from scenes.nodes.scene import Scene, running, two_nodes
from scenes.page.acting_firms import Desk, firms
from scenes.page.chromium import browser, signed_in
from scenes.settlement.custodians import custodian_settings
from scenes.trading.amended_trades import Step, answer, cancel, figures, report
from scenes.trading.trades import message

from node.pipeline.clients.staff import encode_staff_messages, staff_name
from node.pipeline.replica.assembly import business_date
from node.workflow.action_handlers.dispatcher import ActionDispatcher

pytestmark = pytest.mark.asyncio(loop_scope="module")
__all__ = ["browser", "firms"]
ACCOUNTS = tuple(f"P{number}" for number in range(FUNDS))
CANCELLED = "The custodian has cancelled them"
DETAILS = "Use these details for this trade"


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def scene(tmp_path_factory: pytest.TempPathFactory):
    """The broker instructs a custodian. Nobody has an SSI yet."""
    found = two_nodes(tmp_path_factory.mktemp("holds"), MemoryLedger(), {"sp2": ["investor"]}, has_ssis=False)
    found.sp1.clients = (custodian_settings("mt", {"MT548": "MT548"}, institution=BROKER),)
    for node in found.nodes.values():
        node.network = founded(SERVED, also=ACCOUNTS, agreeing=OPEN_FIGURES)
        node.desk = ActionDispatcher(node.settings, node.network)
        node.today = business_date(node.network)
    async with running(found):
        yield found


def terms(shares: int, details: str = "") -> dict:
    funds = [f"{account} {shares} {details}" for account in ACCOUNTS]
    return {"funds": funds, "quantity": str(shares * FUNDS), "links": {"client_order": f"O{shares}"}}


def affirm(name: str) -> Step:
    return Step("manager", [{"affirmation": f"U{name}", "answers": name, "affirmed": True}])


async def play(scene: Scene, *steps: Step) -> None:
    for party, messages, *_ in steps:
        node, lei = (scene.sp1, BROKER) if party == "broker" else (scene.sp2, INVESTOR)
        parsed = tuple(message({"broker": BROKER, "investor": INVESTOR, **one}) for one in messages)
        raw = encode_staff_messages(parsed).replace(b'"jasdec"', b'"proprietary"')
        await node.arrives(staff_name(lei), raw)
        await scene.settled()


async def test_each_hold(scene: Scene, firms: dict[str, Desk], browser: Browser):
    """One story, as each hold needs the instructions that the one before leaves."""
    firm = firms[BROKER]
    async with signed_in(browser, firm.page, "tanaka", viewport=SCREEN) as tab:
        await play(scene, figures("J1", **terms(600, "investor_agent=CUSTJPJT")), report("S1", **terms(600)))
        await check_screen(tab, "S1", "is missing", "Add an SSI")
        await tab.get_by_role("button", name="Add an SSI").click()
        await expect(tab.locator("#change")).to_be_in_viewport()

        await scene.approve_ssis()
        await play(scene, report("S2", **terms(600), price="1003"), affirm("S2"))
        await check_screen(tab, "S2", "duplicate", "It replaces the earlier trade", "Cancel your trade")
        async with signed_in(browser, firms[INVESTOR].page, "tanaka", viewport=SCREEN) as manager:
            await check_screen(manager, "S2", "duplicate", "It is a further trade")

        await play(scene, figures("J3", **terms(700)), report("S3", **terms(700, "broker_account=B-666")))
        await check_screen(tab, "S3", "approved SSI", DETAILS)

        await play(scene, cancel("broker", "S1"), answer("manager", "XS1"))
        await check_screen(tab, "S1", "has not confirmed the cancellation", CANCELLED)
