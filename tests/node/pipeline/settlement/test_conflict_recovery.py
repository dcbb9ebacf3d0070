"""Conflicts and their answers outlast a restore and a takeover, at either firm's provider."""

import shutil
from pathlib import Path

import pytest
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import running
from scenes.nodes.standby_hosts import enabled, take_over, two_hosts
from scenes.trading.contradicted_trades import ALLOCATED_LATE, CANCELLED_FIRST, TwoProviders

from node.consortium.setup.page_settings import PageSettings
from node.operations.recovery.restore import restore_store
from node.workflow.action_handlers.dispatcher import ActionDispatcher

HELD, SENT, ANSWERED, AFFIRMED_LATER = 1, 2, 3, 4


async def play_before(firms: TwoProviders) -> None:
    await firms.play(HELD, CANCELLED_FIRST)
    await firms.play(SENT, ALLOCATED_LATE)
    await firms.play(ANSWERED, CANCELLED_FIRST)
    await firms.answer(ANSWERED)
    await firms.play(AFFIRMED_LATER, "allocate confirm cancel")
    await firms.expect({HELD: "held", SENT: "sent"}, SENT, ANSWERED)


async def play_after(firms: TwoProviders, forgetful: str | None = None) -> None:
    """forgetful: the firm whose node has lost the record of what its custodian has got."""
    for lei in (BROKER, INVESTOR):
        states = {HELD: "held", SENT: "in doubt" if lei == forgetful else "sent"}
        await firms.expect(states, SENT, ANSWERED, only=lei)
    await firms.play(AFFIRMED_LATER, "affirm")
    await firms.answer(HELD)
    await firms.answer(SENT)
    await firms.expect({AFFIRMED_LATER: "held"}, HELD, SENT, ANSWERED)


@pytest.mark.parametrize(
    ("firm", "store"), [(INVESTOR, "lost"), (BROKER, "salvaged")], ids=["manager", "broker"]
)
async def test_a_restore_keeps_holds_items_and_answers(tmp_path: Path, firm: str, store: str):
    firms = TwoProviders(tmp_path, firm)
    node = firms.nodes[firm]
    async with running(firms.scene):
        await play_before(firms)
        await node.stop()
        if store == "lost":
            shutil.rmtree(node.folder)
        restore_store(node.folder)
        node.desk = ActionDispatcher(node.settings, node.network)
        await node.start()
        await play_after(firms, firm if store == "lost" else None)


@pytest.mark.parametrize("firm", [INVESTOR, BROKER], ids=["manager", "broker"])
async def test_a_takeover_keeps_holds_items_and_answers(tmp_path: Path, firm: str):
    firms = TwoProviders(tmp_path, firm)
    async with two_hosts(tmp_path, firms.scene, {"page": PageSettings(port=1)}) as hosts:
        await enabled(hosts)
        firms.serve_at(firm, hosts.a)
        await play_before(firms)
        await take_over(hosts, hosts.a, hosts.b)
        firms.serve_at(firm, hosts.b)
        await play_after(firms)
