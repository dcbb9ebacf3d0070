"""Three members of each release since 0.4.0 upgrade, and vote for matching/8 and 9. Their trades go on."""

import json
from pathlib import Path

import pytest
from scenes.ledger.versions import BY_NAME, activate, vote
from scenes.nodes.scene import Node, Scene, running
from scenes.nodes.upgrades import finalize_all
from scenes.releases import released_members as trades
from scenes.releases.released_members import CANCEL, REPLACE, build_members, list_instructions, send
from scenes.releases.released_nodes import RELEASED, unpacked

from node.core.store.archived_days import FOLDER
from node.core.store.store import STORE_FILE, close_store, open_store, save_setting

AMENDED = (trades.OLD_TO_AMEND, trades.TO_AMEND, trades.RIVALS_TO_AMEND)
CANCELLED = (trades.OLD_TO_CANCEL, trades.TO_CANCEL, trades.RIVALS_TO_CANCEL)
# Later releases fetch the settled trade back from its archived day, when further trades enter its position.
WITHOUT_POSITIONS = ("ba73132", "c50d628")


async def unpack_members(archive: Path, folder: Path) -> Scene:
    scene = build_members(unpacked(archive, folder) / "node", 8)
    scene.has_ssis = False  # they have theirs
    for number, block in enumerate((folder / "node" / "ledger.txt").read_text().split()):
        await scene.ledger.append(bytes.fromhex(block), str(number))
    for node in scene.nodes.values():
        connection = open_store(node.folder / STORE_FILE)  # which migrates it
        save_setting(connection, FOLDER, f"{node.folder}-old-days")
        close_store(connection, node.folder / STORE_FILE)
    query = "SELECT 1 FROM outcome WHERE instr(outcome, ?)"
    assert not scene.sp3.rows(query, f'"J{trades.RIVALS_TO_AMEND}-0"')
    is_archived = not scene.sp2.rows(query, f'"J{trades.SETTLED}-0"')
    assert is_archived == (archive.parent.name in WITHOUT_POSITIONS)
    return scene


def list_new_statuses(node: Node) -> list[str]:
    query = """SELECT trade, status FROM outcome JOIN decided USING (position)
        WHERE trade IS NOT NULL AND contract > 'matching/8' AND finality = 'final' ORDER BY position"""
    return sorted(dict(node.rows(query)).values())


@pytest.mark.parametrize(
    "archive", sorted(RELEASED.glob("*/members.tar.xz")), ids=lambda path: path.parent.name
)
async def test_all_trades_go_on_and_no_instruction_repeats(archive: Path, tmp_path: Path):
    async with running(await unpack_members(archive, tmp_path)) as scene:
        await finalize_all(scene)
        await vote(scene, activate(BY_NAME["matching/8"]), "sp1", "sp3")
        assert [node.link.sent for node in scene.nodes.values()] == [[], [], []]

        await send(scene, "AS J", trades.SETTLED, trades.UNTOUCHED)  # duplicates
        await send(scene, "AS", *AMENDED, action=REPLACE, commission=7)
        await send(scene, "J", *CANCELLED, action=CANCEL)
        assert list_instructions(scene.sp1) == list_instructions(scene.sp2) == [], "nobody has consented"

        await send(scene, "J", trades.MISMATCHED, action=REPLACE)  # agreed under version 8
        sent = [list(node.link.sent) for node in scene.nodes.values()]
        await vote(scene, activate(BY_NAME["matching/9"]), "sp1", "sp3")
        assert [node.link.sent for node in scene.nodes.values()] == sent

        await send(scene, "J", *AMENDED, trades.REQUESTED, action=REPLACE, commission=7)
        await send(scene, "AS", *CANCELLED, action=CANCEL)
        await send(scene, "AS", trades.OLD_OPEN)
        await send(scene, "J", trades.OPEN)
        assert list_new_statuses(scene.sp1) == 3 * ["CANA"] + 7 * ["MAGR"]
        assert list_new_statuses(scene.sp2) == 2 * ["CANA"] + 6 * ["MAGR"]
        assert list_new_statuses(scene.sp3) == ["CANA", "MAGR"]
        earlier = json.loads((tmp_path / "node" / "instructions.json").read_text())
        for node in (scene.sp1, scene.sp2):
            await check_custodian(scene, node, earlier[node.sp])
        assert [node.alarms() for node in scene.nodes.values()] == [{}, {}, {}]


async def check_custodian(scene: Scene, node: Node, earlier: list[list]) -> None:
    """Each changed trade's old instruction is cancelled once, and each new agreement instructed once."""
    changed = [one for one in earlier if one[0] not in (trades.SETTLED, trades.UNTOUCHED)]
    assert len(changed) == (7 if node is scene.sp1 else 5)
    for *_, reference in changed:
        await node.arrives("custodian", confirm_cancellation(reference))
    await scene.settled()
    cancellations = [(trade, "CANC", amount, reference) for trade, _, amount, reference in changed]
    sent = sorted(list_instructions(node))
    assert [one for one in sent if one[1] != "NEWM"] == sorted(cancellations)
    new = [(trade, 1000 * trade + 7) for trade, *_ in changed if trade not in CANCELLED]
    new += [(trade, 1000 * trade) for trade in (trades.OLD_OPEN, trades.OPEN, trades.MISMATCHED)]
    assert [(trade, amount) for trade, function, amount, _ in sent if function == "NEWM"] == sorted(new)


def confirm_cancellation(reference: str) -> bytes:
    lines = (
        "{1:F01ASMGJPJTAXXX0000000000}{2:O5481815261120CUSTJPJTAXXX00010000012611201815N}{4:",
        *(":16R:GENL", f":20C::SEME//S{reference[1:]}", ":23G:INST"),
        *(":16R:LINK", f":20C::RELA//{reference}", ":16S:LINK"),
        *(":16R:STAT", ":25D::IPRC//CAND", ":16S:STAT", ":16S:GENL", "-}"),
    )
    return "\r\n".join(lines).encode()
