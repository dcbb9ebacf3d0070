"""A node that archives its closed trades matches and answers exactly as one that keeps them all."""

import random
from collections import Counter
from pathlib import Path

import pytest
from scenes.messages.late_trade_messages import MATCHED, OWN, changed, corrected, late_messages, new_trade
from scenes.nodes.inline_workers import build_worker_factory
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL
from scenes.nodes.scene import Scene, in_folder, running
from scenes.stores.archiving import Archiver, count_live, whole

from canonical.contracts import NEWEST
from node.pipeline.replica import lookahead

SERVED = {"sp1": (BROKER, INVESTOR), "sp2": (BROKER, INVESTOR, RIVAL), "sp3": (BROKER, INVESTOR, RIVAL)}
ARCHIVE = ("", b"", "")


def make_scene(folder: Path, contract: str = NEWEST) -> Scene:
    """The broker's node matches in its writer, the investor's in workers. The third never archives."""
    scene = in_folder(
        folder, MemoryLedger(), {"sp1": ["broker"], "sp2": ["investor"]}, SERVED, contract=contract
    )
    scene.sp2.make_workers = build_worker_factory(2)
    return scene


def make_script(seed: int) -> list[tuple[str, bytes, str]]:
    chance, script, trades = random.Random(seed), [], 0
    for step in range(4):
        sent = [one for number in range(trades, trades + 2) for one in new_trade(number)]
        trades += 2
        script += [(client, raw, f"new {step} {at}") for at, (client, raw) in enumerate(sent)]
        script.append(ARCHIVE)
        if chance.random() < 0.3:
            script.append(chance.choice([one for one in script if one != ARCHIVE]))  # a link repeats itself
        late = [
            one for at in range(2) for one in late_messages(chance, chance.randrange(trades), 2 * step + at)
        ]
        script += [(client, raw, f"late {step} {at}") for at, (client, raw) in enumerate(late)]
    return script


async def play(scene: Scene, script: list[tuple[str, bytes, str]], archivers: list[Archiver]) -> None:
    async with running(scene):
        await scene.settled()
        for client, raw, origin in script:
            if client:
                await (scene.sp1 if client == "broker" else scene.sp2).arrives(client, raw, origin)
                await scene.settled()
            for archiver in () if client else archivers:
                await archiver.archive()
                if len(archiver.node.rows("SELECT day FROM sealed_day")) % 2:  # with and without its caches
                    await archiver.node.stop()
                    await archiver.node.start()


@pytest.mark.parametrize(("seed", "contract"), [(0, "matching/1"), (1, "matching/4"), (2, "matching/5")])
@pytest.mark.usefixtures("earlier_intake")
async def test_random_late_messages_have_the_same_results_and_answers(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, seed: int, contract: str
):
    monkeypatch.setattr(lookahead, "WORTH_JUDGING", 1)
    scene, keeping, script = (
        make_scene(tmp_path / "archives", contract),
        make_scene(tmp_path / "keeps", contract),
        make_script(seed),
    )
    await play(scene, script, [Archiver(scene.sp1), Archiver(scene.sp2)])
    await play(keeping, script, [])
    expected = [scene.sp3.rows(query) for query in MATCHED]
    for node in (scene.sp1, scene.sp2):
        assert whole(node, *MATCHED) == expected
        assert whole(node, *OWN) == [keeping.nodes[node.sp].rows(query) for query in OWN]
        assert count_live(node, "recalled_bundle") > 0
        assert count_live(node, "said") < count_live(scene.sp3, "said")
        assert node.alarms() == keeping.nodes[node.sp].alarms()
    assert scene.sp3.rows("SELECT DISTINCT finality FROM decided") == [("final",)]


async def test_a_trade_of_the_first_day_is_corrected_after_many_days(tmp_path: Path):
    scene = make_scene(tmp_path)
    late = [
        ("broker", corrected("C0", "B0", "B0", "56000"), "correction"),
        ("investor", changed("訂正", "G0", "A0", order="B0", commission="56000"), "consent"),
    ]
    days = [[*((*one, f"day {day}") for one in new_trade(day)), ARCHIVE] for day in range(4)]
    await play(
        scene, [*(one for day in days for one in day), *late], [Archiver(scene.sp1), Archiver(scene.sp2)]
    )
    statuses = Counter(
        status for (status,) in scene.sp3.rows("SELECT status FROM outcome WHERE status <> ''")
    )
    assert (statuses["MAGR"], statuses["CREQ"]) == (5, 1)
    for node in (scene.sp1, scene.sp2):
        assert whole(node, *MATCHED) == [scene.sp3.rows(query) for query in MATCHED]
        assert count_live(node, "recalled_bundle") == 1
        assert count_live(node, "said") == 6  # the corrected trade's four, and the newest trade's two
