"""The gate remembers withdrawn figures, and people see an approval that has lapsed."""

from contextlib import closing

import pytest
from gate_scene import LARGE, NUMBERS, SMALL, Firm, finish, prepare, propose, send
from gate_scene import firms as firms  # noqa: PLC0414 - a fixture
from gate_scene import scene as scene  # noqa: PLC0414 - a fixture
from scenes.messages.messages import HEADER, block, file, report
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import Scene, until
from scenes.page.page_browser import served_page
from scenes.page.page_forms import pressed, previewed
from scenes.page.page_users import person
from scenes.page.page_views import sources_of

from node.consortium.setup.page_settings import ApprovalSettings, PageSettings
from node.reporting.inspection.store_reader import StoreReader
from node.web.page.shell.views import Viewer
from node.web.page.trade.approvals_view import list_lapse_notices
from node.workflow.action_handlers import approvals
from node.workflow.action_handlers.lapses import list_lapses
from node.workflow.action_handlers.protocol import ActionStatus

pytestmark = pytest.mark.asyncio(loop_scope="module")

NAMING = HEADER.replace("処理区分,", "処理区分,元参照番号,")


def rows(action: str, name: str, number: int, commission: str) -> str:
    """Return rows under NAMING that are new, or that name the firm's first message of a trade."""
    named = "" if action == "新規" else f"A{number}"
    return block(name, order=f"T{number}", commission=commission).replace("新規,", f"{action},{named},")


async def upload(firm: Firm, *lines: str) -> str:
    header = NAMING.replace("注文番号", "ClOrdID")  # only the client's order tells equal trades apart
    kept = await firm.browser.drop("/send", "b.csv", (header + "".join(lines)).encode())
    return (await pressed(firm.browser, await previewed(firm.browser, kept.to))).partition("sent=")[2]


async def approve(scene: Scene, firm: Firm) -> None:
    """Approve, so that no unmatched message is left to pair with those of a later test."""
    assert await firm.approve() is ActionStatus.DONE
    await scene.settled()


# Where the broker sent first, the trade shows as cancelled and has no button.
@pytest.mark.parametrize(("way", "first"), [("button", INVESTOR), ("upload", INVESTOR), ("upload", BROKER)])
@pytest.mark.parametrize(("own", "theirs"), [(LARGE, SMALL), (SMALL, LARGE)])
async def test_affirming_after_cancelling_is_accepting(
    scene: Scene, firms: dict[str, Firm], way: str, first: str, own: str, theirs: str
):
    firm, number = firms[INVESTOR], next(NUMBERS)
    said = [
        (scene.sp1, "broker", report(f"B{number}", order=f"T{number}", commission=theirs)),
        (scene.sp2, "investor", file(block(f"A{number}", order=f"T{number}", commission=own))),
    ]
    for node, client, raw in said if first == BROKER else reversed(said):
        await node.arrives(client, raw)
        await scene.settled()
    firm.require("accept")
    assert await upload(firm, rows("取消", f"X{number}", number, own)) == "done"
    await scene.settled()
    assert await send(firm, "affirm", way, number, theirs)
    await approve(scene, firm)
    text = (await firm.browser.get(f"/trades/B{number}")).text
    assert "Nobody has to act" in text


@pytest.mark.parametrize("first", [BROKER, INVESTOR])
@pytest.mark.parametrize(("own", "waits"), [(LARGE, True), ("80000", False)])
async def test_correcting_to_below_the_threshold_does_not_free_the_acceptance(
    scene: Scene, firms: dict[str, Firm], first: str, own: str, *, waits: bool
):
    firm, number = firms[INVESTOR], next(NUMBERS)
    said = [
        (scene.sp1, "broker", report(f"B{number}", order=f"T{number}", commission=SMALL)),
        (scene.sp2, "investor", file(block(f"A{number}", order=f"T{number}", commission=own))),
    ]
    for node, client, raw in said if first == BROKER else reversed(said):
        await node.arrives(client, raw)
        await scene.settled()
    firm.require("accept")
    for commission in ("70000", "60000"):
        assert not await send(firm, "correct", "api figures", number, commission)
        await scene.settled()
    assert await send(firm, "accept", "button", number, SMALL) is waits
    await (approve(scene, firm) if waits else scene.settled())


async def test_affirming_after_cancelling_an_unpaired_trade_is_accepting(
    scene: Scene, firms: dict[str, Firm]
):
    firm = firms[INVESTOR]
    number = await prepare(scene, "affirm", LARGE, SMALL)
    own = block(f"A{number}", order=f"U{number}", commission=LARGE)
    await scene.sp2.arrives("investor", file(own))
    await scene.settled()
    firm.require("accept")
    cancelling = own.replace(f"A{number}", f"X{number}").replace("新規,", f"取消,A{number},")
    assert await upload(firm, cancelling) == "done"
    await scene.settled()
    assert await send(firm, "affirm", "button", number, SMALL)
    await approve(scene, firm)


@pytest.mark.parametrize("is_one_sheet", [True, False])
async def test_a_cancellation_that_is_not_on_the_ledger_yet_counts_too(
    scene: Scene, firms: dict[str, Firm], *, is_one_sheet: bool
):
    firm = firms[INVESTOR]
    number = await prepare(scene, "accept", LARGE, SMALL)
    firm.require("accept")
    lines = [rows("取消", f"X{number}", number, LARGE), rows("新規", f"N{number}", number, SMALL)]
    firm.node.ledger.available = False
    if not is_one_sheet:
        assert await upload(firm, lines.pop(0)) == "done"
    told = await upload(firm, *lines)
    await finish(scene, firm)
    assert told == "proposed"
    await approve(scene, firm)


@pytest.mark.parametrize("is_slow", [False, True])
async def test_a_second_row_that_takes_over_when_the_first_is_cancelled(
    scene: Scene, firms: dict[str, Firm], *, is_slow: bool
):
    firm = firms[INVESTOR]
    number = await prepare(scene, "accept", LARGE, SMALL)
    firm.require("accept")
    firm.node.ledger.available = not is_slow
    told = [await upload(firm, rows("新規", f"N{number}", number, SMALL))]
    if not is_slow:
        await scene.settled()
    told.append(await upload(firm, rows("取消", f"X{number}", number, LARGE)))
    await finish(scene, firm)
    assert told == ["done", "proposed"]
    await approve(scene, firm)


def lapsed_for(firm: Firm, name: str) -> list[str]:
    """List the proposals that Today shows to a person as lapsed."""
    reader = Viewer(person=person(name, firm.lei, "act", "approve"), token="", language="en")
    with closing(firm.node.reading()) as connection:
        view = StoreReader(firm.node.settings, firm.node.network, connection)
        return [one.id for one in list_lapse_notices(view, reader, firm.node.today)]


async def today_of_proposer(firm: Firm) -> str:
    """Fetch Today from a page that knows the firm's rule."""
    async with sources_of(firm.node) as (sources, changes):
        rules = PageSettings(port=1, approvals=(ApprovalSettings(institution=firm.lei),))
        sources.settings = firm.node.settings.model_copy(update={"page": rules})
        async with served_page(firm.node.folder, sources, changes) as page:
            browser = page.browser()
            await browser.sign_in(page.sign_ins, "tanaka")
            return (await browser.get("/")).text


def lapsed_elsewhere(firm: Firm) -> list[str]:
    """List the lapsed proposals as another SP with the same ledger finds them."""
    with closing(firm.node.reading()) as connection:
        view = StoreReader(firm.node.settings.model_copy(update={"sp": "sp3"}), firm.node.network, connection)
        return [one.proposal.id for one in list_lapses(view, firm.lei)]


async def correct_by_link(firm: Firm, number: int) -> None:
    correction = NAMING + rows("訂正", f"R{number}", number, "50000001")
    await firm.node.arrives("investor", correction.encode("cp932"))
    await until(lambda: not firm.node.rows("SELECT 1 FROM raw WHERE state = 'stored'"))


async def test_an_upload_is_not_approved_while_a_correction_waits_for_the_ledger(
    scene: Scene, firms: dict[str, Firm]
):
    firm = firms[INVESTOR]
    number, sent = await propose(scene, firm, "upload"), firm.count_sent()
    firm.node.ledger.available = False
    await correct_by_link(firm, number)
    status = await firm.approve()
    await finish(scene, firm)
    assert (status, firm.count_sent()) == (ActionStatus.CHANGED, sent)
    firm.require()
    assert await send(firm, "accept", "button", number, SMALL)
    await approve(scene, firm)


@pytest.mark.parametrize("way", ["button", "upload"])
async def test_proposer_and_approver_see_a_lapsed_approval(
    scene: Scene, firms: dict[str, Firm], monkeypatch: pytest.MonkeyPatch, way: str
):
    firm = firms[INVESTOR]
    before = lapsed_for(firm, "tanaka")
    await propose(scene, firm, way)
    await approve(scene, firm)
    assert set(lapsed_for(firm, "tanaka") + lapsed_elsewhere(firm)) <= set(before)

    number, sent = await propose(scene, firm, way), firm.count_sent()
    proposal = firm.last_proposal()
    monkeypatch.setattr(approvals, "ON_LEDGER_SECONDS", 0.05)
    firm.node.ledger.available = False
    if way == "upload":  # after the correction, it could not be approved at all
        assert await firm.approve() is ActionStatus.LATER
    await correct_by_link(firm, number)
    assert await firm.approve() is ActionStatus.LATER
    await finish(scene, firm)
    assert firm.count_sent() == sent
    assert [proposal in lapsed_for(firm, name) for name in ("tanaka", "suzuki", "mori")] == [
        True,
        True,
        False,
    ]
    assert "Approved, but not sent" in await today_of_proposer(firm)
    if way == "button":
        assert proposal in lapsed_elsewhere(firm)
        assert "the trade changed first" in (await firm.browser.get(f"/trades/B{number}")).text
    firm.require()
    assert await send(
        firm, "accept" if way == "button" else "new", way, number if way == "button" else next(NUMBERS), LARGE
    )
    assert proposal not in lapsed_for(firm, "tanaka")
