"""An added node serves firms like any other, and gives its provider no more weight."""

import asyncio
from contextlib import closing
from pathlib import Path

from scenes.ledger.governance_acts import delegate, revoke
from scenes.messages.messages import report
from scenes.nodes.added_nodes import add_node, agree_across_nodes, publish_acts, read_state
from scenes.nodes.guest_scene import add_guests, new_guest
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import in_folder, running
from scenes.page.page_users import person
from scenes.page.page_views import viewing
from scenes.stores.audits import audited, own
from scenes.tooling.waits import until

from adapters.clock import epoch_microseconds
from node.consortium.network.act import RemoveMember
from node.consortium.network_state.ledger_time import read_ledger_time
from node.consortium.setup.settings import GuestSettings
from node.core.store.store import STORE_FILE

HOUR = 3_600_000_000


async def test_three_fast_clocks_of_one_provider_do_not_move_ledger_time(tmp_path: Path):
    async with running(in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"]})) as scene:
        for node in (scene.sp1, await agree_across_nodes(scene), await add_node(scene, "sp1-c")):
            node.clock = lambda: epoch_microseconds() + HOUR
        await scene.sp1.arrives("broker", report("B-2"))
        await scene.settled()
        with closing(scene.sp3.reading()) as connection:
            assert 0 < read_ledger_time(connection) <= epoch_microseconds()
    assert (await asyncio.to_thread(audited, scene.sp1.folder / STORE_FILE, own("sp1"))).findings == ()


async def test_the_members_admit_the_guest_of_a_firm_on_an_added_node(tmp_path: Path):
    async with running(in_folder(tmp_path, MemoryLedger(), {})) as scene:
        added, update = await add_node(scene, "sp1-b", (BROKER,)), new_guest()
        await publish_acts(scene, added, delegate(BROKER, "sp1-b", 1), revoke(BROKER, "sp1", 2))
        await added.stop()
        added.guests = GuestSettings(sponsors=(BROKER,), vote=True)
        await added.start()
        await add_guests(scene, added, update)
        state = read_state(scene.sp3)
    assert update.guest.id in state.served_by("sp1-b")
    assert len(state.proposals.all[-1].supporters.keys() - {"sp1-b"}) == 2


async def test_the_node_of_a_removed_member_reads_no_further_trade(tmp_path: Path):
    async with running(in_folder(tmp_path, MemoryLedger())) as scene:
        added = await add_node(scene, "sp3-b", (INVESTOR,))
        await publish_acts(scene, added, delegate(INVESTOR, "sp3-b", 1))
        await scene.sp1.arrives("broker", report("B-1"))
        await scene.settled()
        for node in (added, scene.sp3):
            await node.stop()
        for node in (scene.sp1, scene.sp2):
            await publish_acts(scene, node, RemoveMember(sp="sp3"))
        await scene.sp1.arrives("broker", report("B-2"))
        await scene.settled()
        await added.start()
        await until(lambda: added.head().size >= scene.sp2.head().size)
        query = "SELECT COUNT(*) FROM said WHERE source <> ''"
        assert (added.rows(query), scene.sp2.rows(query)) == ([(1,)], [(2,)])


async def test_the_operators_page_names_the_owner(tmp_path: Path):
    async with running(in_folder(tmp_path, MemoryLedger(), {})) as scene:
        await add_node(scene, "sp1-b")
        async with viewing(scene.sp2) as page:
            assert (await page.text("/node", person("operator", "", "operate"))).count(
                "node of sp1, no vote"
            ) == 1
