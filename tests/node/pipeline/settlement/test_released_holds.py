"""Three members of release 0.5.0 upgrade with each hold, waiting messages, a private fund and users."""

import asyncio
from contextlib import closing
from pathlib import Path

from scenes.ledger.new_codes import declare_fund
from scenes.ledger.versions import BY_NAME, activate, vote
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import PACE, running, until
from scenes.nodes.upgrades import finalize_all
from scenes.releases.released_holds import (
    CHANGE_REQUESTED,
    CORRECTION_REQUESTED,
    FORMER_ID,
    HELD_CHANGE_REQUESTED,
    IN_TRANSIT,
    PRIVATE,
    REBOOKED,
    UNWRITTEN,
    read_recorded,
    unpack_holds,
)
from scenes.releases.released_members import list_instructions
from scenes.settlement.instructed_custodians import status
from scenes.settlement.replanning import assert_plans_at_rest
from scenes.trading.trades import message

from node.pipeline.clients.people_records import list_people_records
from node.pipeline.clients.staff import encode_staff_messages, staff_name
from node.workflow.action_handlers.dispatcher import ActionDispatcher


async def test_the_upgrade_ends_no_hold_and_the_waiting_message_continues(tmp_path: Path):
    scene = await unpack_holds(tmp_path)
    async with running(scene):
        await finalize_all(scene)
        await vote(scene, activate(BY_NAME["matching/8"]), "sp1", "sp2")
        await asyncio.sleep(3 * PACE.look)
        await scene.settled()
        await assert_plans_at_rest(scene)
        sent = [[one[:3] for one in list_instructions(node)] for node in scene.nodes.values()]
        # The instruction at 1,000 yen is withdrawn from its queue, so only the amended one leaves.
        assert sent == [[], [], [(IN_TRANSIT, "NEWM", IN_TRANSIT * 1001)]]
        assert PRIVATE in {trade for trade, *_ in read_recorded(scene.sp2)["sent"]}
        assert len(scene.sp1.rows("SELECT 1 FROM waiting_message")) == 2
        with closing(scene.sp2.reading()) as connection:
            assert len(list_people_records(connection)) == 3
        declare_fund(scene.sp2, "P2")
        await until(lambda: len(scene.sp1.rows("SELECT 1 FROM waiting_message")) == 1)


async def test_an_upgraded_hold_ends_with_its_cause_and_its_instruction_leaves_once(tmp_path: Path):
    scene = await unpack_holds(tmp_path)
    for node in (scene.sp1, scene.sp2):
        node.desk = ActionDispatcher(node.settings, node.network)
    async with running(scene):
        await finalize_all(scene)
        await vote(scene, activate(BY_NAME["matching/8"]), "sp1", "sp2")
        stored = set(scene.sp2.rows("SELECT reference FROM hold"))
        recorded = read_recorded(scene.sp2)["held"]
        assert {(one,) for trade, one in recorded.items() if int(trade) != UNWRITTEN} <= stored
        query = "SELECT taken_back FROM instruction WHERE standing = 'cancelling' AND institution = ?"
        for (cancellation,) in scene.sp2.rows(query, INVESTOR):
            await scene.sp2.arrives("custodian", status(cancellation, "CPRC//CAND"))
        requests = (CHANGE_REQUESTED, HELD_CHANGE_REQUESTED, CORRECTION_REQUESTED)  # all in the same position
        for trade in requests:
            await reject(scene.sp2, INVESTOR, f"AS{trade}-1")
        await reject(scene.sp1, BROKER, f"J{REBOOKED}-1")
        await assert_plans_at_rest(scene)
        for node, trades in (
            (scene.sp1, (REBOOKED, CORRECTION_REQUESTED)),
            (scene.sp2, (FORMER_ID, REBOOKED)),
        ):
            sent = sorted((one[0], one[1], one[3]) for one in list_instructions(node) if one[0] != IN_TRANSIT)
            assert sent == [(one, "NEWM", read_recorded(node)["held"][str(one)]) for one in trades]


async def reject(node, lei, request):
    fields = {"change_response": f"R{request}", "answers": request, "agreed": False}
    raw = encode_staff_messages((message({"broker": BROKER, "investor": INVESTOR, **fields}),))
    await node.arrives(staff_name(lei), raw)
