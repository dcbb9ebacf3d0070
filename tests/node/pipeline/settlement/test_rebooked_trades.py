"""A rebooking without proof is a trade of its own. Custodians and trust banks never hold it twice.

The trade is 1,000 shares at 1,000 yen, with a commission of 0.1 % and a tenth of that as tax.
"""

import re
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing
from pathlib import Path

import pytest
from scenes.nodes.instructing_node import FIRMS, CustodianBooks, build_scene, send
from scenes.nodes.network_setup import client
from scenes.nodes.scene import Scene, running, until
from scenes.page.page_users import person
from scenes.trading.amended_trades import USUAL, Step, answer, cancel, figures, report, single

from node.pipeline.replica.assembly import business_date
from node.reporting.inspection.store_reader import StoreReader
from node.web.api.work_queue import WorkQueueQuery, load_work_queue

DEARER = (606_666, 404_444)  # at 1,010 yen
REBOOKED = {"price": "1010"}


def affirm(reference: str) -> Step:
    return Step("manager", [{"affirmation": f"U{reference}", "answers": reference, "affirmed": True}])


class Market:
    """Both firms at one node, with their custodians and the manager's trust banks."""

    def __init__(self, scene: Scene) -> None:
        self.scene, self.books = scene, CustodianBooks(scene)

    async def play(self, *steps: Step) -> list[int]:
        """Send some steps, let the custodians answer, and return the amounts that each then holds."""
        for step in steps:
            await send(self.scene, step.party, *step.messages)
        await self.books.receive()
        live = [[one.amount for one in self.books.live.values() if one.custodian == name] for name in FIRMS]
        assert sorted(live[0]) == sorted(live[1])
        return sorted(live[0], reverse=True)

    async def settle(self) -> list[int]:
        """Wait until no instruction is held, and return the live amounts."""
        await until(lambda: not self.scene.sp1.rows("SELECT 1 FROM hold"))
        return await self.play()

    def read(self, name: str) -> list[str]:
        """List the deliveries to a client."""
        rows = self.scene.sp1.rows("SELECT bytes FROM delivery WHERE client = ? ORDER BY number", name)
        return [raw.decode().replace("\x01", "|") for (raw,) in rows]

    def list_copied(self) -> list[int]:
        """List the amounts of the confirmations that the FIX trust bank holds."""
        held, seen = {}, set()
        for text in self.read("fix"):
            tags = dict(re.findall(r"\|(\d+)=([^|]*)", text))
            assert tags["664"] not in seen, "a reference is used twice"
            seen.add(tags["664"])
            if tags["666"] != "0":
                del held[tags["772"]]
            if tags["666"] != "2":
                held[tags["664"]] = int(tags["118"])
        return sorted(held.values(), reverse=True)


@asynccontextmanager
async def open_market(folder: Path) -> AsyncIterator[Market]:
    scene = build_scene(folder, "ABC")
    results = client("fix", drop_copy="agreed", reads={}, copies={}, result="AU.agreed")
    scene.sp1.clients += (results.model_copy(update={"name": "results"}),)
    scene.sp1.today = business_date(scene.sp1.network)
    async with running(scene):
        yield Market(scene)
        assert scene.sp1.rows("SELECT subject, error FROM set_aside") == []


async def test_an_affirmed_rebooking_joins_the_trade_that_the_manager_corrects(tmp_path: Path):
    async with open_market(tmp_path) as market:
        assert await market.play(figures("J"), report("S")) == list(USUAL)
        assert await market.play(cancel("broker", "S"), report("S2", **REBOOKED), affirm("S2")) == list(USUAL)
        assert ["do not settle yet" in one for one in market.read("results")] == [False, False, True, True]

        await market.play(figures("J2", replaces="J", **REBOOKED))
        assert await market.settle() == market.list_copied() == list(DEARER)
        assert "do not settle yet" not in market.read("results")[-1]

        await market.play(cancel("broker", "S2"), answer("manager", "XS2"))
        assert await market.settle() == market.list_copied() == []


async def test_a_joined_trade_is_instructed_anew_only_after_the_custodians_cancellation(tmp_path: Path):
    """The broker moves fund B's part to C. Its new confirmation is affirmed and instructed first."""
    async with open_market(tmp_path) as market:
        await market.play(figures("J"), single("K", "A 600"), single("L", "B 400"))
        assert await market.play(single("M", "C 400"), affirm("M")) == [*USUAL, USUAL[1]]
        await market.play(cancel("broker", "L"))
        before = len(market.read("manager"))
        await send(market.scene, "manager", *figures("J2", ["A 600", "C 400"], replaces="J").messages)
        await market.scene.settled()
        assert [":23G:CANC" in one for one in market.read("manager")[before:]] == [True, True]

        await market.play()
        assert await market.settle() == market.list_copied() == list(USUAL)
        assert {one.fund for one in market.books.live.values()} == {"A", "C"}
        with closing(market.scene.sp1.reading()) as connection:
            view = StoreReader(market.scene.sp1.settings, market.scene.sp1.network, connection)
            for lei in FIRMS.values():
                assert not load_work_queue(view, person("system", lei).rights, WorkQueueQuery()).items


FURTHER = {"funds": ["A 50", "B 30"], "quantity": "80", "price": "2000"}
CONSENTS = [cancel("broker", "S"), answer("manager", "XS")]


@pytest.mark.parametrize(
    ("ending", "further", "nets"),
    [
        (CONSENTS, FURTHER, [*DEARER, 100_110, 60_066]),
        ([cancel("broker", "S"), cancel("manager", "J")], FURTHER, list(DEARER)),
        (CONSENTS, {"price": "2000"}, list(DEARER)),
    ],
    ids=["still allocated", "allocation cancelled", "equal quantities"],
)
async def test_the_old_allocation_tells_a_rebooking_from_a_further_block(
    tmp_path: Path, ending: list[Step], further: dict, nets: list[int]
):
    async with open_market(tmp_path) as market:
        await market.play(figures("J"), report("S"))
        await market.play(*ending)
        assert await market.play(report("S2", **REBOOKED), affirm("S2")) == list(DEARER)
        assert await market.play(figures("J3", **further), report("S3", **further)) == nets
