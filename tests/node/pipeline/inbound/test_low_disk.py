"""While the disk is low, input waits. Nothing is rejected, and no instruction passes what waits."""

import asyncio
from contextlib import closing
from pathlib import Path

import pytest
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import DAY, Node, running, until
from scenes.trading.contradicted_trades import SOUND, TwoProviders

from adapters.links.fix.settings import FixLinkSettings
from adapters.links.folder.settings import FolderLinkSettings
from node.daemon import compose
from node.daemon.startup import IntakeGate
from node.pipeline.inbound import low_disk
from node.reporting.breaks.open_trades.delays import list_delays
from node.reporting.inspection.store_reader import StoreReader

LOW_SECONDS = 60


@pytest.fixture
def gates(monkeypatch) -> list[IntakeGate]:
    """The gates that the watchdogs would close, in the order in which the nodes start."""
    made = list[IntakeGate]()
    monkeypatch.setattr(compose, "IntakeGate", lambda: made.append(IntakeGate()) or made[-1])
    return made


def read_delays(node: Node) -> list[str]:
    """List the delays that the broker's staff are told of."""
    with closing(node.reading()) as store:
        view = StoreReader(node.settings, node.network, store)
        return [one.title.en for one in list_delays(view, BROKER, DAY, 0)]


async def send_in_turn(firms: TwoProviders, *messages: tuple[int, str], pause: float = 0) -> None:
    """Pass on each message once the last is acknowledged, as a link does."""
    for number, step in messages:
        await firms.send(number, step)
        await asyncio.sleep(pause)


@pytest.mark.parametrize("can_wait", [True, False], ids=["folder", "session"])
async def test_a_minute_during_a_close_costs_no_resend(tmp_path: Path, gates, monkeypatch, can_wait):
    monkeypatch.setattr(FolderLinkSettings, "can_wait", can_wait or FixLinkSettings.can_wait)
    firms, trades = TwoProviders(tmp_path, BROKER), (1, 2, 3)
    async with running(firms.scene):
        node = firms.nodes[BROKER]
        await firms.play(1, "allocate")
        gates[0].is_open = False
        link = asyncio.create_task(send_in_turn(firms, *((one, "confirm") for one in trades)))
        await send_in_turn(firms, (2, "allocate"), (3, "allocate"))
        await asyncio.sleep(LOW_SECONDS)
        unread = node.rows("SELECT 1 FROM raw WHERE state = 'stored'")
        assert (link.done(), len(unread)) == ((False, 1) if can_wait else (True, 3))
        assert node.link.to("desk") == []
        assert read_delays(node) == ["Your service provider cannot process messages now"]

        gates[0].is_open = True
        await link
        await firms.rest()
        for one in trades:
            await firms.play(one, "affirm")
        await firms.expect({}, *trades)
        assert (node.rows("SELECT reference FROM refused"), read_delays(node)) == ([], [])


async def test_no_instruction_passes_an_objection_that_waits_behind_other_files(tmp_path: Path, gates):
    firms = TwoProviders(tmp_path)
    async with running(firms.scene):
        node = firms.nodes[INVESTOR]
        node.link.away = {"custodian"}
        for step in SOUND.split():
            await send_in_turn(firms, (1, step), pause=0.5)
        await until(lambda: node.rows("SELECT 1 FROM delivery WHERE client = 'custodian'"))
        gates[0].is_open = False
        files = ((2, "allocate"), (3, "allocate"), (4, "allocate"), (1, "reject"))
        link = asyncio.create_task(send_in_turn(firms, *files, pause=0.9 * low_disk.QUIET_SECONDS))
        await until(lambda: node.rows("SELECT 1 FROM raw WHERE state = 'stored'"))
        await asyncio.sleep(1)
        node.link.away = set()
        await asyncio.sleep(6)  # the sender's longest pause is over

        gates[0].is_open = True
        await link
        await firms.expect({1: "held"}, only=INVESTOR)


async def test_steady_traffic_does_not_prolong_the_pause():
    has_room = [False]
    pause = low_disk.LowDiskPause(lambda: has_room[0])
    held = asyncio.create_task(pause.hold("desk"))
    await asyncio.sleep(0)
    has_room[0] = True
    assert pause.is_on
    await held
    with pytest.MonkeyPatch.context() as patch:
        began, states = low_disk.monotonic(), []
        for second in range(round(low_disk.COLLECT_SECONDS_MAX) + 2):
            patch.setattr(low_disk, "monotonic", lambda now=began + second: now)
            await pause.hold("desk")
            states.append(pause.is_on)
    assert (all(states[:-2]), states[-1]) == (True, False)
