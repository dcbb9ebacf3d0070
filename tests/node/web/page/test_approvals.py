"""Where an institution wants two pairs of eyes, one proposes and another approves: nothing is sent before."""

from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, closing

import pytest
import pytest_asyncio
from approval_scene import PAGE, PEOPLE, opened, proposed
from scenes.messages.messages import block, file, report
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import INVESTOR, SERVED, founded
from scenes.nodes.scene import Scene, in_folder, running
from scenes.page.page_browser import Page, served_page
from scenes.page.page_forms import asking_of
from scenes.page.page_users import let_in
from scenes.page.page_views import sources_of

from node.pipeline.replica.assembly import business_date
from node.pipeline.trade_notes.user_action import UserActionKind, iter_user_actions
from node.workflow.action_handlers.dispatcher import ActionDispatcher

pytestmark = pytest.mark.asyncio(loop_scope="module")


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def scene(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[Scene]:
    """T1 to T3 differ in the commission of F1."""
    found = in_folder(tmp_path_factory.mktemp("approvals"), MemoryLedger())
    node = found.sp2
    for each in found.nodes.values():
        each.network = founded(SERVED)
        each.today = business_date(each.network)
    node.desk = ActionDispatcher(node.settings.model_copy(update={"page": PAGE}), node.network)
    async with running(found):
        for number in range(1, 4):
            await found.sp1.arrives("broker", report(f"B{number}", order=f"T{number}"))
        blocks = [block(f"A{n}", order=f"T{n}", commission="50000") for n in range(1, 4)]
        await found.sp2.arrives("investor", file(*blocks))
        await found.settled()
        yield found


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def page(scene: Scene) -> AsyncIterator[Page]:
    """The investor's."""
    node = scene.sp2
    async with AsyncExitStack() as stack:
        let_in(node.folder, *PEOPLE)
        sources, changes = await stack.enter_async_context(sources_of(node))
        assert node.desk is not None
        sources.settings = node.settings.model_copy(update={"page": PAGE})
        yield await stack.enter_async_context(
            served_page(node.folder, sources, changes, asking_of(node.desk))
        )


def sent(scene: Scene) -> int:
    """How much the staff has sent."""
    return int(scene.sp2.rows("SELECT COUNT(*) FROM raw WHERE client LIKE 'staff of %'")[0][0])


async def test_another_person_approves_and_then_it_is_sent_once(scene: Scene, page: Page):
    name = await proposed(page, "A1")
    before = sent(scene)
    own, text = await opened(page, "tanaka", "A1")
    assert "Another person of your firm has to approve this" in text
    for who in ("tanaka", "mori"):  # else a colleague proposes it again
        browser, _ = await opened(page, who, "A1")
        day = (await browser.get("/")).text
        assert "Waits for a colleague&#39;s approval" in day
        assert "Waits for your approval" not in day
    trade = name.split(":")[1]
    to = f"/trades/{trade}/answer"
    assert (await own.post(to, proposal=name, approves="Y")).to.endswith("answered=forbidden")
    colleague, text = await opened(page, "suzuki", "A1")
    assert "Approve and send" in text
    assert "56,910" in text
    assert "Waits for your approval" in (await colleague.get("/")).text
    for _ in range(2):
        assert (await colleague.post(to, proposal=name, approves="Y")).to.endswith("answered=done")
    await scene.settled()
    assert (await colleague.post(to, proposal=name, approves="Y")).to.endswith("answered=done")  # once more
    assert (await colleague.post(to, proposal=name, approves="")).to.endswith("answered=changed")
    assert sent(scene) == before + 1
    assert "Nobody has to act" in (await colleague.get(f"/trades/{trade}")).text
    with closing(scene.sp2.reading()) as connection:
        known = [one.action for one in iter_user_actions(connection, INVESTOR, trade=trade)]
    assert [(one.did, one.person) for one in known] == [
        (UserActionKind.PROPOSED, "tanaka"),
        (UserActionKind.APPROVED, "suzuki"),
    ]


async def test_a_rejected_proposal_is_not_sent(scene: Scene, page: Page):
    name, before = await proposed(page, "A2"), sent(scene)
    colleague, _ = await opened(page, "suzuki", "A2")
    to = f"/trades/{name.split(':')[1]}/answer"
    assert (await colleague.post(to, proposal=name)).to.endswith("answered=done")
    assert (await colleague.post(to, proposal=name, approves="Y")).to.endswith("answered=changed")
    await scene.settled()
    assert sent(scene) == before
    _, text = await opened(page, "tanaka", "A2")
    assert "Suzuki has rejected this proposal. Nothing was sent." in text, "else it is proposed again"


async def test_nobody_approves_figures_that_have_changed_since(scene: Scene, page: Page):
    name, before = await proposed(page, "A3"), sent(scene)
    colleague, _ = await opened(page, "suzuki", "A3")
    corrected = file(block("C3", order="T3", commission="40000")).decode("cp932")
    corrected = corrected.replace("処理区分,", "処理区分,元参照番号,").replace("新規,", "訂正,A3,")
    await scene.sp2.arrives("investor", corrected.encode("cp932"))
    await scene.settled()
    to = f"/trades/{name.split(':')[1]}/answer"
    assert (await colleague.post(to, proposal=name, approves="Y")).to.endswith("answered=changed")
    await scene.settled()
    assert sent(scene) == before
