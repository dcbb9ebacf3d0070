"""No statement of a trade's life takes more of SQLite's steps because the store has grown."""

import sqlite3
from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from busy_provider import answer, build_provider, list_instructions, side
from network_setup import INVESTOR
from page_browser import Browser, served_page
from page_forms import asking_of
from page_users import let_in, person
from page_views import sources_of
from scene import Scene, running

from node.core.store.connections import StoreConnection

SMALL, LARGE = 4, 40  # trades
SLACK = 2 * (LARGE - SMALL)  # a scan takes at least three steps for each row


@contextmanager
def count_steps() -> Iterator[Counter[str]]:
    """Yield the most steps that one run of each statement has taken, on any connection to the store."""
    most, execute = Counter[str](), StoreConnection.execute

    def counting(connection: StoreConnection, query: str, *values: object) -> sqlite3.Cursor:
        steps = 0

        def step() -> None:
            nonlocal steps
            steps += 1
            found[query] = max(found[query], steps)

        connection.set_progress_handler(step, 1)
        return execute(connection, query, *values)

    found = Counter[str]()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(StoreConnection, "execute", counting)
        yield most
    most.update(found)


async def live(scene: Scene, browser: Browser, numbers: Iterable[int], day: int) -> None:
    """Agree, instruct, accept, match and settle some trades, and look at the page after each stage."""
    node, before = scene.sp1, len(list_instructions(scene.sp1))

    async def send(messages: Iterable[tuple[str, bytes]]) -> None:
        for name, raw in messages:
            await node.arrives(name, raw)
        await scene.settled()
        for path in ("/", f"/trades?first=2026-11-{day}&last=2026-11-{day}", f"/trades/B{max(numbers)}"):
            assert (await browser.get(path)).status == 200, path

    for name in ("broker", "fix"):
        await send((name, side(name, number, day=day)) for number in numbers)
    for code in ("IPRC//PACK", "MTCH//MACH", None):
        await send((name, answer(text, code)) for name, text in list_instructions(node)[before:])


async def test_no_statement_grows_with_the_store(tmp_path: Path):
    async with running(build_provider(tmp_path)) as scene, sources_of(node := scene.sp1) as sources:
        let_in(node.folder, person("tanaka", INVESTOR, "act"))
        async with served_page(node.folder, *sources, asking_of(node.desk)) as page:
            await (browser := page.browser()).sign_in(page.sign_ins, "tanaka")
            await live(scene, browser, range(100, 100 + SMALL), day=18)
            with count_steps() as small:
                await live(scene, browser, [901], day=19)
            await live(scene, browser, range(100 + SMALL, 100 + LARGE), day=18)
            with count_steps() as large:
                await live(scene, browser, [902], day=20)
        assert node.rows("SELECT standing, COUNT(*) FROM instruction GROUP BY 1") == [
            ("settled", 2 * LARGE + 4)
        ]
    assert any("custodian_answer AS said" in query for query in small)
    assert {
        query: (steps, large[query]) for query, steps in small.items() if large[query] > steps + SLACK
    } == {}
