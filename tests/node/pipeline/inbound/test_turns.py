"""During one firm's burst, other firms and its own staff are served, and every link keeps its order."""

import asyncio
from collections.abc import AsyncIterator, Iterable
from itertools import pairwise
from pathlib import Path

import pytest
from scenes.messages.late_trade_messages import changed
from scenes.messages.messages import block, file, report
from scenes.nodes.busy_provider import SONY, TOYOTA, build_provider, list_instructions, side
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL
from scenes.nodes.scene import Node, Scene, running, until
from scenes.page.page_browser import served_page
from scenes.page.page_users import let_in, person
from scenes.page.page_views import sources_of
from scenes.stores.store_reader import open_reader

from adapters.clock import epoch_microseconds
from node.pipeline.inbound import long_arrivals, turns
from node.pipeline.preview import dry_run
from node.pipeline.preview.models import ActionPreview
from node.pipeline.publishing import workload
from node.pipeline.replica.replica import Replica
from node.web.api.trades import load_trade_details
from node.web.api.work_queue import WorkQueueQuery, load_work_queue
from node.workflow.action_handlers.protocol import PREVIEWED, ActionStatus
from node.workflow.trade_actions.available_actions import find_available_actions

BURST = range(300, 316)
CLERK = person("tanaka", INVESTOR, "act")


@pytest.fixture
async def scene(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Scene]:
    """Portions have two trades. The broker's B11 differs from A11, and B22 has no other side yet."""
    monkeypatch.setattr(workload, "FIRM_WORK_MAX", 16)
    monkeypatch.setattr(turns, "PORTION_MAX", 2)
    async with running(build_provider(tmp_path, agreeing={"own_figures_first": False})) as found:
        await send(found.sp1, "broker", (11, 22), isin=SONY)
        await send(found.sp1, "fix", (11,), isin=SONY, tax=21)
        await found.sp1.arrives("rival", file(block("R0")))
        await found.settled()
        yield found


async def send(node: Node, name: str, numbers: Iterable[int], **terms) -> None:
    await asyncio.gather(*(node.arrives(name, side(name, number, **terms)) for number in numbers))


async def begin_burst(node: Node) -> None:
    """Leave the asset manager with a full outbox and unread messages."""
    node.ledger.available = False
    await send(node, "fix", BURST)
    await asyncio.sleep(0.5)


async def end_burst(scene: Scene) -> None:
    scene.sp1.ledger.available = True
    await scene.settled()


def list_published(node: Node, *firms: str) -> list[str]:
    query = "SELECT sender, expand(submission) ->> '$.messages[0].reference' FROM said ORDER BY position"
    return [reference for sender, reference in node.rows(query) if sender in firms]


def choose(node: Node, reference: str, act: str) -> dict[str, str]:
    with open_reader(node) as view:
        trade = load_trade_details(view, CLERK.rights, reference).trade.trade
        [offer] = [one for one in find_available_actions(view, CLERK.rights, trade).offers if one.act == act]
    return {"trade": trade, "offer": offer.name}


@pytest.mark.parametrize("is_file", [False, True])
async def test_another_firm_passes_a_burst_that_keeps_its_order(scene: Scene, *, is_file: bool):
    node, names = scene.sp1, [f"A{number}" for number in BURST]
    node.ledger.available = False
    await (node.arrives("investor", file(*map(block, names))) if is_file else send(node, "fix", BURST))
    await node.arrives("investor", file(block("LAST")))
    await node.arrives("rival", file(block("R1")))
    await end_burst(scene)
    assert list_published(node, INVESTOR) == ["A11", *names, "LAST"]
    both = list_published(node, INVESTOR, RIVAL)
    assert both.index("R1") < both.index("A306")


async def test_a_clerk_previews_and_resolves_a_break_during_the_burst(
    scene: Scene, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(dry_run, "BACKLOG_MAX", 1)
    await begin_burst(node := scene.sp1)
    what = choose(node, "A11", "accept")
    preview = ActionPreview.model_validate(
        (await node.desk.handle_as(CLERK, "preview", {"": ("act", what)})).more[""]
    )
    assert preview.digest
    assert (
        await node.desk.handle_as(CLERK, "act", what | {PREVIEWED: preview.digest})
    ).status is ActionStatus.DONE
    await end_burst(scene)
    assert len(list_instructions(node)) == 2
    assert list_published(node, INVESTOR)[-10:] == [f"A{number}" for number in BURST[-10:]]


@pytest.mark.parametrize(("number", "act"), [(22, "affirm"), (11, "accept")])
async def test_an_action_waits_for_an_unread_message_about_its_trade(scene: Scene, number: int, act: str):
    await begin_burst(node := scene.sp1)
    await send(node, "fix", (number,), isin=SONY)
    what = choose(node, f"B{number}", act)
    assert (await node.desk.handle_as(CLERK, "act", what)).status is ActionStatus.BACKLOG
    await end_burst(scene)
    assert not node.rows("SELECT 1 FROM deed UNION SELECT 1 FROM raw WHERE client LIKE 'staff%'")


async def test_an_affirmation_follows_a_short_backlog_by_itself(scene: Scene):
    await begin_burst(node := scene.sp1)
    clicked = asyncio.create_task(node.desk.handle_as(CLERK, "act", choose(node, "B22", "affirm")))
    await asyncio.sleep(1)
    await end_burst(scene)
    assert (await clicked).status is ActionStatus.DONE
    await scene.settled()
    assert list_published(node, INVESTOR)[-2] == "A315"


async def test_a_rejection_does_not_wait_for_a_ledger_that_stays_away(scene: Scene):
    await begin_burst(node := scene.sp1)
    await send(node, "fix", (33,), isin="WRONG")
    await until(lambda: node.rows("SELECT 1 FROM refused"))


async def test_a_transaction_releases_a_bounded_number_of_allocations(
    scene: Scene, monkeypatch: pytest.MonkeyPatch
):
    counts, apply = [0], Replica._apply

    def counting(replica: Replica, connection, **named):
        found = apply(replica, connection, **named)
        counts.extend(
            connection.execute("SELECT COUNT(*) FROM instruction WHERE institution = ?", (BROKER,)).fetchone()
        )
        return found

    monkeypatch.setattr(Replica, "_apply", counting)
    monkeypatch.setattr(workload, "FIRM_WORK_MAX", 1_000)
    monkeypatch.setattr(workload, "RELEASED_MAX", 4)
    await begin_burst(scene.sp1)
    await send(scene.sp1, "broker", BURST)
    await end_burst(scene)
    assert counts[-1] == len(BURST)
    assert max(after - before for before, after in pairwise(counts)) < 8


async def test_the_queue_shows_the_backlog_and_calls_no_received_trade_unsent(scene: Scene):
    def read() -> tuple[list[str], int | None]:
        with open_reader(node) as view:
            queue = load_work_queue(view, CLERK.rights, WorkQueueQuery())
        return sorted(one.cause for one in queue.items), queue.backlog and queue.backlog.messages

    await send(node := scene.sp1, "broker", BURST)
    await scene.settled()
    assert read() == (["charges", *["unsent"] * 17], None)
    await begin_burst(node)
    assert read() == (["charges"], 16)
    let_in(node.folder, CLERK)
    async with sources_of(node) as sources, served_page(node.folder, *sources) as page:
        await (browser := page.browser()).sign_in(page.sign_ins, CLERK.name)
        assert "received and still being processed: 16." in (await browser.get("/")).text
        assert "still being processed" in (await browser.get("/trades/B315")).text
        for path in ("/trades/A315", "/trades?words=A315"):
            assert "not listed yet. Do not send them again" in (await browser.get(path)).text
        listed = (await browser.get("/trades?first=2026-11-20&last=2026-11-20")).text
        assert listed.count("Messages are being processed") == 17
    await until(lambda: not node.rows("SELECT 1 FROM raw WHERE state = 'stored'"))
    assert read() == (["charges", "unsent"], 16)  # all are read, and none is in the security of B22
    await end_burst(scene)
    assert read() == (["charges", "unsent"], None)


async def test_a_reminder_asks_only_for_what_was_not_received(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    reminded = "SELECT DISTINCT trade FROM outcome WHERE outcome ->> '$.deadline' IS NOT NULL"
    async with running(build_provider(tmp_path, deadlines={"remind_at": ["15:50"]})) as scene:
        await send(node := scene.sp1, "broker", (11, 22))
        await scene.settled()
        with monkeypatch.context() as patch:
            patch.setattr(turns, "_find_blocking_row", lambda *_: 1)
            await send(node, "fix", (11,))
            node.clock = lambda: epoch_microseconds() + 30 * 60 * 10**6
            await asyncio.sleep(3)
        await until(lambda: node.rows(reminded))
        await scene.settled()
        assert len(node.rows(reminded)) == 1


async def begin_long_file(node: Node, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Leave the asset manager amid a file, with another behind it. Return the references of both."""
    monkeypatch.setattr(long_arrivals, "WHOLE_MAX", 4)
    names, node.ledger.available = [f"A11{number}" for number in BURST], False
    await asyncio.gather(*(node.arrives("investor", file(*map(block, some))) for some in (names, ["LAST"])))
    await asyncio.sleep(0.5)
    assert len(node.rows("SELECT 1 FROM raw WHERE state = 'stored'")) == 2
    with open_reader(node) as view:
        assert load_work_queue(view, CLERK.rights, WorkQueueQuery()).backlog.messages == len(names) + 1
    return [*names, "LAST"]


@pytest.mark.parametrize("is_slow_to_parse", [False, True])
async def test_a_clerk_passes_the_rest_of_a_long_file(
    scene: Scene, monkeypatch: pytest.MonkeyPatch, *, is_slow_to_parse: bool
):
    if is_slow_to_parse:
        monkeypatch.setattr(long_arrivals, "BATCH_BYTES_MAX", 500)
    names = await begin_long_file(node := scene.sp1, monkeypatch)
    assert (
        await node.desk.handle_as(CLERK, "act", choose(node, "A11", "accept"))
    ).status is ActionStatus.DONE
    await end_burst(scene)
    published = list_published(node, INVESTOR)
    assert published[-10:] == names[-10:]
    assert [one for one in published if one in names] == names
    assert len(list_instructions(node)) == 2


async def test_a_restart_amid_a_long_file_sends_each_trade_once(
    scene: Scene, monkeypatch: pytest.MonkeyPatch
):
    names = await begin_long_file(node := scene.sp1, monkeypatch)
    await node.stop()
    node.ledger.available = True
    await node.start()
    await scene.settled()
    assert list_published(node, INVESTOR) == ["A11", *names]


@pytest.mark.parametrize("whole_max", [4, 100])
async def test_a_trade_that_its_own_file_changes_is_not_instructed(
    scene: Scene, monkeypatch: pytest.MonkeyPatch, whole_max: int
):
    monkeypatch.setattr(long_arrivals, "WHOLE_MAX", whole_max)
    node, names = scene.sp1, [f"X{number}" for number in range(12)]
    isins = {name: TOYOTA if name in ("X0", "X5") else SONY for name in names}
    for name in names:
        await node.arrives("broker", report(name, isin=isins[name]))
    await scene.settled()
    changes = (
        changed("取消", "C0", "X0", order="X0"),
        changed("訂正", "C5", "X5", order="X5", commission="1"),
    )
    header, cancellation = changes[0].decode("cp932").split("\n", 1)
    amendment = changes[1].decode("cp932").split("\n", 1)[1]
    codes = {TOYOTA: "7203", SONY: "6758"}
    rows = [block(name, security=codes[isins[name]]).replace("\r\n", ",\r\n") for name in names]
    text = "".join([header, "\n", *rows[:4], cancellation, *rows[4:], amendment])
    await node.arrives("investor", text.encode("cp932"))
    await scene.settled()
    assert node.rows("SELECT text FROM refused") == []
    assert [SONY in text for _, text in list_instructions(node)] == [True] * 40  # two funds, two custodians
