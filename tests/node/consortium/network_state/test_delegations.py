"""Acts change the readers: new secrets follow, and a later reader gets access by grants."""

import shutil
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest
from scenes.ledger.access_grants import grants, secrets
from scenes.ledger.forged_blocks import act, delegate, entries, found_on, publish_entries, queue, stated
from scenes.ledger.governance_acts import signed
from scenes.messages.messages import block, file, report
from scenes.nodes.ledger_connection import LedgerConnection
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES, RIVAL, identity_of, keys_of
from scenes.nodes.scene import (
    DAY,
    FROM_ACTS,
    Node,
    Scene,
    digest,
    first_answers,
    in_folder,
    outcomes,
    running,
    until,
)
from scenes.stores.store_reader import open_reader
from scenes.tooling.fixed_date import AFTER_SETTLEMENT

from canonical.contracts import NEWEST
from node.consortium.network.act import Delegate, DestroyDay, RemoveMember, Revoke
from node.consortium.setup.cards import build_card
from node.core.keys.keyring import KeyRing
from node.core.keys.node_keys import NodeKeys
from node.core.ledger.entry import ActEntry, EntryKind, SealedEntry
from node.operations.governance.key_grants import next_secrets
from node.operations.recovery.restore import restore_store
from node.pipeline.replica.assembly import business_date
from node.reporting.inspection.trades import list_trades


@pytest.fixture
def scene(tmp_path: Path) -> Scene:
    """The investor may be served by sp3 as well, once it says so."""
    made = in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["investor"], "sp3": ["investor"]})
    made.sp3.keys = keys_of("sp3", (INVESTOR,))
    return made


def revoke(sp: str, number: int) -> ActEntry:
    return stated(Revoke(institution=INVESTOR, number=number, sp=sp), identity_of(INVESTOR))


def sealed_with(node: Node) -> list[bytes]:
    """The key id of each submission, in order."""
    found = [one.entry for one in entries(node) if isinstance(one.entry, SealedEntry)]
    return [entry.key_id for entry in found if entry.kind is EntryKind.SEALED]


def can_read(node: Node) -> list[bytes]:
    """The key ids of the secrets that a node's keys open, among those in use."""
    held = {key_id for (key_id,) in node.rows("SELECT key_id FROM day_key")}
    return [key_id for key_id in dict.fromkeys(sealed_with(node)) if key_id in held]


async def traded(scene: Scene, number: int, through: Node, **changes: str) -> None:
    """Send both sides' messages for one trade."""
    await scene.sp1.arrives("broker", report(f"B-{number}", **changes))
    await scene.settled()
    await through.arrives("investor", file(block(f"A-{number}", order=f"B-{number}", **changes)))
    await scene.settled()


def state(node: Node) -> list[tuple[Any, ...]]:
    return node.rows("SELECT * FROM state ORDER BY key")


async def restarted(scene: Scene) -> None:
    for node in scene.nodes.values():
        if node.task is not None:
            await node.stop()
            await node.start()
    await scene.settled()


async def test_an_sp_reads_only_submissions_made_while_it_acts_for_an_institution(scene: Scene):
    """Nothing of before its delegation, nothing of after; each time with a secret that is new."""
    async with running(scene):
        await traded(scene, 0, scene.sp2)
        await publish_entries(scene, scene.sp2, delegate(INVESTOR, "sp3", 1))
        await restarted(scene)
        await traded(scene, 1, scene.sp2)
        await publish_entries(scene, scene.sp2, revoke("sp3", 2))
        await restarted(scene)
        await traded(scene, 2, scene.sp2)
        before, during, after = dict.fromkeys(sealed_with(scene.sp1))
        assert can_read(scene.sp3) == [during]
        assert can_read(scene.sp1) == can_read(scene.sp2) == [before, during, after]
        assert [secret.previous for secret in secrets(scene.sp1)][1:] == [before, during]
        assert outcomes(scene.sp1) == outcomes(scene.sp2)


async def test_a_member_that_is_removed_reads_no_more(scene: Scene):
    """Also where it came to act for an institution only after the founding."""
    async with running(scene):
        await publish_entries(scene, scene.sp2, delegate(INVESTOR, "sp3", 1))
        await traded(scene, 0, scene.sp2)
        await scene.sp3.stop()
        for node in (scene.sp1, scene.sp2):
            await publish_entries(scene, node, act(RemoveMember(sp="sp3")))
        await traded(scene, 1, scene.sp2)
        assert len(set(sealed_with(scene.sp1))) == 2


@pytest.mark.parametrize("revoked", [True, False])
async def test_a_secret_made_before_an_act_was_known_is_not_used_after_it(scene: Scene, *, revoked: bool):
    """The secret is in flight while the readers change, so it names the former readers."""
    line = scene.sp1.ledger = LedgerConnection(scene.ledger)
    async with running(scene):
        if revoked:
            await publish_entries(scene, scene.sp2, delegate(INVESTOR, "sp3", 1))
        await scene.settled()
        line.is_cut = True
        await scene.sp1.arrives("broker", report("B-0"))
        await until(lambda: scene.sp1.rows("SELECT seq FROM flight"))
        queue(scene.sp2, revoke("sp3", 2) if revoked else delegate(INVESTOR, "sp3", 1))
        await until(lambda: scene.sp1.rows(f"SELECT COUNT(*) {FROM_ACTS}") == [(1 + revoked,)])
        line.is_cut = False
        await scene.settled()
        _, fresh = secrets(scene.sp1)
        assert sealed_with(scene.sp1) == [fresh.key_id]
        assert can_read(scene.sp3) == ([] if revoked else [fresh.key_id])
        assert sum(first_answers(scene.sp1).values()) == 1


async def test_a_late_reader_comes_to_the_same_from_the_archive(scene: Scene):
    """Secrets of two days, granted in any order, with restarts in between; from then on it attests too."""
    async with running(scene):
        await traded(scene, 0, scene.sp2)
        for node in scene.nodes.values():
            node.today = DAY + timedelta(days=1)
        await traded(scene, 1, scene.sp2)
        await publish_entries(scene, scene.sp2, delegate(INVESTOR, "sp3", 1))
        await traded(scene, 2, scene.sp2)
        assert scene.sp3.rows("SELECT * FROM said") == []
        for grant in reversed(grants(scene.sp1)):
            assert outcomes(scene.sp3) == []
            await publish_entries(scene, scene.sp2, grant)
            await restarted(scene)
        assert outcomes(scene.sp3) == outcomes(scene.sp1) != []
        assert state(scene.sp3) == state(scene.sp1)
        await traded(scene, 3, scene.sp2)
        decided = "SELECT position, digest, finality FROM decided ORDER BY position"
        assert scene.sp3.rows(decided) == scene.sp1.rows(decided)
        assert {finality for *_, finality in scene.sp3.rows(decided)} == {"final"}
        ((last,),) = scene.sp1.rows("SELECT MAX(position) FROM decided")
        assert ("sp3",) in scene.sp1.rows("SELECT sp FROM attested WHERE position = ?", last)


async def test_a_late_reader_whose_secret_is_missing_attests_nothing(scene: Scene):
    """The node cannot compute the right result, so it applies nothing."""
    async with running(scene):
        await traded(scene, 0, scene.sp2)
        scene.sp1.today = scene.sp2.today = DAY + timedelta(days=1)
        await traded(scene, 1, scene.sp2)
        await publish_entries(scene, scene.sp2, delegate(INVESTOR, "sp3", 1))
        await traded(scene, 2, scene.sp2)
        await publish_entries(scene, scene.sp2, *grants(scene.sp1)[1:])
        await traded(scene, 3, scene.sp2)
        assert scene.sp3.rows("SELECT * FROM said") == []
        assert scene.sp1.rows("SELECT * FROM attested WHERE sp = 'sp3'") == []
        assert {f for (f,) in scene.sp1.rows("SELECT finality FROM decided")} == {"final"}


@pytest.mark.starts_at(AFTER_SETTLEMENT)  # on the trade date, the new SP also sends that day's copies
async def test_an_institution_moves_from_one_sp_to_another(scene: Scene):
    """Messages sent through the new SP before it can read everything are answered and final in the end."""
    line = scene.sp1.ledger = LedgerConnection(scene.ledger)
    async with running(scene):
        await traded(scene, 0, scene.sp2)
        await publish_entries(scene, scene.sp2, delegate(INVESTOR, "sp3", 1), revoke("sp2", 2))
        await scene.sp3.arrives("investor", file(block("A-1", order="B-1")))
        await scene.sp1.arrives("broker", report("B-1"))
        await until(lambda: scene.sp1.rows("SELECT 1 FROM said WHERE sp = 'sp1'")[1:])
        assert (scene.sp3.rows("SELECT state FROM raw"), scene.sp3.link.sent) == ([("stored",)], [])
        line.is_cut = True
        await scene.sp1.arrives("broker", report("B-9"))  # just before the grants
        await until(lambda: scene.sp1.rows("SELECT seq FROM flight"))
        line.is_cut = False
        await publish_entries(scene, scene.sp1, *grants(scene.sp1))
        assert [row[0] for row in scene.sp1.rows("SELECT sp FROM said ORDER BY position")][-1] == "sp3"
        assert outcomes(scene.sp3) == outcomes(scene.sp1)
        assert {f for (f,) in scene.sp1.rows("SELECT finality FROM decided")} == {"final"}
        told = [delivery.raw.decode("cp932") for delivery in scene.sp3.link.to("investor")]
        answers = [text for text in told if ",A-1," in text]  # the copy of the report comes first
        assert [",受付," in answers[0], ",一致," in answers[-1]] == [True, True]
        assert sum("A-0" in text for text in told) == 0
        await traded(scene, 2, scene.sp3)
        assert outcomes(scene.sp3) == outcomes(scene.sp1)
        assert first_answers(scene.sp3)[digest(file(block("A-1", order="B-1")))] == 1


def copied(node: Node) -> list[str]:
    """Which messages of the other side its clients have copies of."""
    return [
        source
        for (source,) in node.rows(
            "SELECT source FROM delivery WHERE kind = 'copy' GROUP BY source ORDER BY MIN(number)"
        )
    ]


@pytest.mark.starts_at(AFTER_SETTLEMENT)  # the first trade is of an earlier day
async def test_an_sp_whose_keys_were_lost_comes_to_the_same_again(tmp_path: Path):
    """The SP has served two investors since the founding; its new keys are granted days in any order."""
    both = (INVESTOR, RIVAL)
    served = {"sp1": (BROKER,), "sp2": both, "sp3": both}
    clients = {"sp1": ["broker"], "sp2": ["investor", "rival"], "sp3": ["investor"]}
    scene = in_folder(tmp_path, MemoryLedger(), clients, served)
    async with running(scene):
        await traded(scene, 0, scene.sp2)
        today = business_date(scene.sp1.network)
        scene.sp1.today = scene.sp2.today = scene.sp3.today = today
        await traded(scene, 1, scene.sp2)
        await scene.sp2.arrives("rival", file(block("R-1")))
        await scene.settled()
        await scene.sp3.stop()
        shutil.rmtree(scene.sp3.folder)
        restore_store(scene.sp3.folder)
        scene.sp3.keys = NodeKeys(keys_of("sp3").signing, keys_of("new", both).institutions)
        asked = build_card("sp3", scene.sp3.keys, None).delegations
        for lei in both:
            said = Delegate(institution=lei, number=1, delegation=asked[lei])
            await publish_entries(scene, scene.sp2, act(signed(said, network=scene.sp2.network)))
        await scene.sp3.start()
        await traded(scene, 2, scene.sp2)
        assert (outcomes(scene.sp3), copied(scene.sp3)) == ([], [])
        with open_reader(scene.sp2) as view:  # the rival has sent nothing since: its next secret shows that
            following = next_secrets(view, KeyRing(keys_of("sp2", both)), RIVAL)
        for entry in (*reversed(grants(scene.sp1, scene.sp3.keys)), *following):
            await publish_entries(scene, scene.sp2, entry)
        assert outcomes(scene.sp3) == outcomes(scene.sp1) != []
        assert state(scene.sp3) == state(scene.sp1)
        assert copied(scene.sp3) == [digest(report("B-1")), digest(report("B-2"))]  # of this business day


async def test_an_sp_that_acts_for_an_institution_again_is_granted_what_it_missed(scene: Scene):
    async with running(scene):
        for number, change in enumerate((delegate(INVESTOR, "sp3", 1), revoke("sp3", 2))):
            await publish_entries(scene, scene.sp2, change)
            await traded(scene, number, scene.sp2)
        await publish_entries(scene, scene.sp2, delegate(INVESTOR, "sp3", 3))
        await traded(scene, 2, scene.sp2)
        await publish_entries(scene, scene.sp2, *grants(scene.sp1))
        await traded(scene, 3, scene.sp2)
        assert outcomes(scene.sp3) == outcomes(scene.sp1)
        assert state(scene.sp3) == state(scene.sp1)


@pytest.mark.starts_at(AFTER_SETTLEMENT)  # only a past day can be destroyed
async def test_an_sp_that_comes_after_a_day_was_destroyed_sees_what_leans_on_it(scene: Scene, monkeypatch):
    """The broker's report of that day is granted by nobody; the investor's answer of the next day is."""
    found_on(NEWEST, scene, monkeypatch, agreeing=OPEN_FIGURES)
    async with running(scene):
        await scene.settled()
        await scene.sp1.arrives("broker", report("B-0"))
        await scene.settled()
        for node in scene.nodes.values():
            node.today = DAY + timedelta(days=1)
        await scene.sp2.arrives("investor", file(block("A-0", order="B-0")))
        await scene.settled()
        await publish_entries(
            scene,
            scene.sp2,
            stated(DestroyDay(institution=INVESTOR, number=1, day=DAY), identity_of(INVESTOR)),
        )
        await publish_entries(scene, scene.sp2, delegate(INVESTOR, "sp3", 2))
        await traded(scene, 1, scene.sp2, day="24")  # a trade of the destroyed day would wait
        await publish_entries(scene, scene.sp2, *grants(scene.sp1)[1:])
        await traded(scene, 2, scene.sp2, day="24")
        assert state(scene.sp3) == state(scene.sp1) != []
        with open_reader(scene.sp3) as view:
            assert [row.status for row in list_trades(view)] == ["MAGR"] * 3
