"""One wrong clock decides no day, and a chain of secrets that an earlier release led astray is repaired."""

import asyncio
from dataclasses import replace
from datetime import UTC, date, datetime, timedelta
from pathlib import Path
from unittest.mock import patch

import pytest
from scenes.ledger.access_grants import grants, secrets
from scenes.ledger.forged_blocks import publish_entries, stated
from scenes.messages.messages import block, file, report
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, identity_of, keys_of
from scenes.nodes.scene import PACE, Node, Scene, in_folder, running, until
from scenes.stores.shredded_days import restarted, traded

from adapters.clock import epoch_microseconds
from node.consortium.network.act import Delegate
from node.consortium.network_state.ledger_time import to_microseconds
from node.consortium.setup.cards import build_card
from node.consortium.setup.settings import SettingsError
from node.core.keys.abandoned_secrets import FILE
from node.core.keys.errors import KeyFileError
from node.core.keys.keyring import KeyRing
from node.core.ledger.entry import ActEntry
from node.operations.recovery.rejoin import prepare_rejoin
from node.operations.recovery.restore import restore_store

MORNING = datetime(2026, 11, 20, 1, tzinfo=UTC)
TODAY, NEXT_YEAR = date(2026, 11, 20), date(2027, 11, 20)
AGREED = "SELECT 1 FROM outcome JOIN decided USING (position) WHERE status = 'MAGR' AND finality = 'final'"
STATE = "SELECT * FROM state ORDER BY key"


@pytest.fixture
def scene(tmp_path: Path) -> Scene:
    made = in_folder(tmp_path, MemoryLedger())
    for node in made.nodes.values():
        node.today, node.pace = None, replace(PACE, announce=0.5)
        set_clock(node, 0)
    return made


def set_clock(node: Node, days: int) -> None:
    off = to_microseconds(MORNING + timedelta(days)) - epoch_microseconds()
    node.clock = lambda: epoch_microseconds() + off


def limited(lei: str, sp: str) -> ActEntry:
    """A delegation that ends in 200 days."""
    card = build_card(sp, keys_of(sp, (lei,)), None).delegations[lei]
    delegation = card.model_copy(update={"until": TODAY + timedelta(200)})
    return stated(Delegate(institution=lei, number=1, delegation=delegation), identity_of(lei))


def list_days(scene: Scene) -> list[date]:
    return [one.day for one in secrets(scene.sp1)]


def list_alarms(node: Node) -> list[str]:
    return [text for key, text in node.alarms().items() if key.startswith("day secret/")]


async def report_a_year_ahead(scene: Scene) -> None:
    """Have sp1 go by its own wrong date for one message, as releases up to 0.4.0 do."""
    scene.sp1.today = NEXT_YEAR
    await restarted(scene.sp1)
    await scene.sp1.arrives("broker", report("EARLY"))
    await until(lambda: scene.sp1.rows("SELECT 1 FROM reference WHERE reference = 'EARLY'"))
    scene.sp1.today = None
    await restarted(scene.sp1)


@pytest.mark.parametrize("days", [365, 1, -1, -365])
async def test_one_wrong_clock_has_no_effect(scene: Scene, days: int):
    async with running(scene):
        await publish_entries(scene, scene.sp2, limited(INVESTOR, "sp2"))
        set_clock(scene.sp1, days)
        await traded(scene, 0)
        set_clock(scene.sp1, 0)
        await traded(scene, 1)
        assert list_days(scene) == [TODAY]
        assert len(scene.sp2.rows(AGREED)) == 2


@pytest.mark.parametrize(("moved", "pause"), [(("sp1", "sp2", "sp3"), 0), (("sp2", "sp3"), 2)])
async def test_the_next_day_begins_on_an_idle_ledger(scene: Scene, moved: tuple[str, ...], pause: int):
    async with running(scene):
        await traded(scene, 0)
        for sp in moved:
            set_clock(scene.nodes[sp], 3)
        await asyncio.sleep(pause)
        await scene.sp1.arrives("broker", report("MONDAY"))
        await scene.settled()
        assert list_days(scene) == [TODAY, TODAY + timedelta(3)]


async def test_a_chain_that_is_ahead_is_rewound(scene: Scene):
    async with running(scene):
        await report_a_year_ahead(scene)
        await until(lambda: TODAY in list_days(scene))
        await traded(scene, 0)
        last = "SELECT day FROM said JOIN known_key USING (key_id) ORDER BY position DESC LIMIT 1"
        assert scene.sp1.rows(last) == scene.sp2.rows(last) == [("2026-11-20",)]
        assert len(scene.sp2.rows(AGREED)) == 1


async def test_no_chain_is_rewound_beside_an_outdated_member(scene: Scene):
    with patch("node.daemon.periodic_tasks.list_outdated_nodes", return_value=["sp3"]):
        async with running(scene):
            await report_a_year_ahead(scene)
            await traded(scene, 0)
            assert list_days(scene) == [NEXT_YEAR]
            assert len(scene.sp2.rows(AGREED)) == 1


async def test_a_second_provider_that_was_left_out_follows_again_after_a_grant(scene: Scene):
    scene.sp3.keys = keys_of("sp3", (INVESTOR,))
    async with running(scene):
        await publish_entries(scene, scene.sp2, limited(INVESTOR, "sp3"))
        await traded(scene, 0)
        await report_a_year_ahead(scene)
        await until(lambda: list_days(scene)[-1] == TODAY)
        await traded(scene, 1)
        await publish_entries(scene, scene.sp2, *grants(scene.sp1)[:2])
        assert scene.sp3.rows(STATE) == scene.sp2.rows(STATE)


@pytest.mark.parametrize("earlier", [0, 1])
async def test_a_parted_relationship_rejoins(scene: Scene, tmp_path: Path, earlier: int):
    node = scene.sp1
    async with running(scene):
        await publish_entries(scene, scene.sp2, limited(INVESTOR, "sp2"))
        for number in range(earlier):
            await traded(scene, number)
        await report_a_year_ahead(scene)
        await scene.sp2.arrives("investor", file(block("THEIRS", order="EARLY")))
        await until(lambda: "replace-store --rejoin" in str(list_alarms(node)))
        await asyncio.sleep(1)
        assert len(scene.sp2.rows(AGREED)) == earlier

        await node.stop()
        assert prepare_rejoin(node.settings, node.network, KeyRing(keys_of("sp1"), tmp_path)) == (1, 1)
        node.ring = KeyRing(keys_of("sp1"), tmp_path)
        for number in (1, 2):  # a later restore replays alike, and submits nothing again
            restore_store(node.folder)
            await node.start()
            await traded(scene, number)
            assert len(scene.sp2.rows(AGREED)) == earlier + 1 + number
            assert node.rows(STATE) == scene.sp2.rows(STATE)
            assert len(node.rows("SELECT 1 FROM said WHERE sender = ?", BROKER)) == earlier + 1 + number
            assert list_alarms(node) == []
            await node.stop()
        with pytest.raises(SettingsError, match="no day secrets differ"):
            prepare_rejoin(node.settings, node.network, node.ring)


def test_a_damaged_list_of_abandoned_secrets_is_refused(tmp_path: Path):
    (tmp_path / FILE).write_text("[[1]]")
    with pytest.raises(KeyFileError, match="restore it from a backup"):
        KeyRing(keys_of("sp1"), tmp_path)
