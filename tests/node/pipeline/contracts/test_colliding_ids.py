"""Ids of halves have 64 bits, so two relationships at one node may come to the same."""

import asyncio
import hashlib
import random
from collections import Counter
from pathlib import Path

import pytest
from scenes.messages.late_trade_messages import changed, corrected, late_messages, new_trade
from scenes.messages.messages import fix
from scenes.nodes.inline_workers import build_worker_factory
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL
from scenes.nodes.scene import Scene, in_folder, running
from scenes.settlement.custodians import custodian_settings
from scenes.stores.archiving import Archiver, count_live, whole
from scenes.stores.audits import own
from scenes.stores.store_reader import open_reader

from canonical.contracts.matching.v1 import grouping
from canonical.encoding import canonical_bytes
from node.core.store.store import STORE_FILE
from node.pipeline.replica import lookahead
from node.pipeline.trade_notes.trade_note import Saying, TradeNoteRecord, queue_trade_note
from node.pipeline.trade_view.trade_ids import find_parties
from node.reporting.audit.audit import audit
from node.reporting.inspection.trade_trace import TraceNotFoundError, trace
from node.reporting.inspection.trades import explain_ambiguous_id, find_trade_ids
from node.workflow.action_handlers.notes import load_note_thread

SERVED = {"sp1": (BROKER,), "sp2": (INVESTOR,), "sp3": (RIVAL,)}
CLIENTS = {"sp1": ["broker"], "sp2": ["investor"], "sp3": ["rival"]}
MATCHED = (
    "SELECT id, position, trade, status, outcome FROM outcome",
    "SELECT key, value FROM state",
    "SELECT position, digest, finality FROM decided",
)
ANSWERED = "SELECT client, kind, status, source FROM delivery"


def collide(patch: pytest.MonkeyPatch) -> None:
    """Give the nth half of a side the same id in every relationship."""
    places: dict[tuple[str, str], list[tuple[int, int]]] = {}

    def half_id(between: str, role: str, position: int, number: int) -> str:
        known = places.setdefault((between, role), [])
        if (position, number) not in known:
            known.append((position, number))
        return hashlib.sha256(f"{role} {known.index((position, number))}".encode()).hexdigest()[:16]

    patch.setattr(grouping, "half_id", half_id)


def make_scene(folder: Path, contract: str = "matching/5") -> Scene:
    """Only the broker's node has both relationships."""
    return in_folder(folder, MemoryLedger(), CLIENTS, SERVED, contract=contract)


def for_rival(client: str, raw: bytes) -> tuple[str, bytes]:
    if client == "investor":
        return "rival", raw.replace(b"\r\nA", b"\r\nRA").replace(b",A", b",RA").replace(b",\r\n", b",R\r\n")
    fields = raw.decode().replace("ASMGJPJT", "RIVLJPJT").split("\x01")[2:-2]
    return client, fix(*(tuple(one.split("=", 1)) for one in fields))


async def send_in_both(scene: Scene, sent: list[tuple[str, bytes]], *, together: bool = False) -> None:
    nodes = {"broker": scene.sp1, "investor": scene.sp2, "rival": scene.sp3}
    for one in sent:
        for client, raw in (one, for_rival(*one)):
            await nodes[client].arrives(client, raw)
            if not together:
                await scene.settled()
        await scene.settled()


def assert_as_if_alone(scene: Scene) -> None:
    """The broker's node has the rows of the two others, but for its qualified ids."""
    for query, rows in zip(MATCHED, whole(scene.sp1, *MATCHED), strict=True):
        plain = (
            repr(row).replace(f"_{BROKER}_{RIVAL}", "").replace(f"_{BROKER}_{INVESTOR}", "") for row in rows
        )
        assert sorted(plain) == sorted(map(repr, scene.sp2.rows(query) + scene.sp3.rows(query)))
    assert scene.sp1.rows("SELECT DISTINCT finality FROM decided") == [("final",)]
    assert count_live(scene.sp1, "set_aside") == 0
    assert not any(f"_{BROKER}".encode() in one.raw for one in scene.sp1.link.sent)


@pytest.mark.parametrize(("contract", "workers"), [("matching/1", 0), ("matching/3", 1), ("matching/5", 2)])
@pytest.mark.usefixtures("earlier_intake")
async def test_both_relationships_are_matched_and_answered_as_without_a_collision(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, contract: str, workers: int
):
    monkeypatch.setattr(lookahead, "WORTH_JUDGING", 1)
    chance = random.Random(workers)
    script = [*new_trade(0), *new_trade(1), *reversed(new_trade(2))]
    script += [one for step in range(4) for one in late_messages(chance, chance.randrange(3), step)]
    scenes = [make_scene(tmp_path / name, contract) for name in ("apart", "colliding")]
    for scene in scenes:
        scene.sp1.make_workers = build_worker_factory(workers)
        async with running(scene):
            await scene.settled()
            await send_in_both(scene, script)
        collide(monkeypatch)
    apart, colliding = (scene.sp1 for scene in scenes)
    assert (count_live(apart, "shared_id"), count_live(colliding, "shared_id") >= 6) == (0, True)
    assert_as_if_alone(scenes[1])
    assert colliding.rows(ANSWERED) == apart.rows(ANSWERED)
    assert colliding.alarms().keys() == apart.alarms().keys()


@pytest.mark.parametrize("workers", [0, 1, 2])
@pytest.mark.usefixtures("earlier_intake")
async def test_halves_that_collide_within_one_block_are_kept_apart(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, workers: int
):
    monkeypatch.setattr(lookahead, "WORTH_JUDGING", 1)
    scene = make_scene(tmp_path)
    scene.sp1.make_workers = build_worker_factory(workers)
    async with running(scene):
        await scene.settled()
        await send_in_both(scene, new_trade(0))  # a day's first entries are always left to the writer
        collide(monkeypatch)
        (_, report), consent = new_trade(1)
        await asyncio.gather(
            scene.sp1.arrives("broker", report), scene.sp1.arrives(*for_rival("broker", report))
        )
        await scene.settled()
        await send_in_both(scene, [consent])
    assert_as_if_alone(scene)
    assert count_live(scene.sp1, "shared_id") == 2
    assert scene.sp1.rows("SELECT COUNT(DISTINCT trade) FROM outcome WHERE status = 'MAGR'") == [(4,)]


@pytest.mark.usefixtures("earlier_intake")
async def test_colliding_trades_are_archived_recalled_and_audited(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    """The second pair of trades collides with one that is archived by then."""
    collide(monkeypatch)
    scene = make_scene(tmp_path)
    archiver, nodes = Archiver(scene.sp1), {"broker": scene.sp1, "investor": scene.sp2, "rival": scene.sp3}
    async with running(scene):
        await scene.settled()
        first = [one for number in range(3) for one in new_trade(number)]
        for sent in (first, [for_rival(*one) for one in first]):
            for client, raw in sent:
                await nodes[client].arrives(client, raw)
                await scene.settled()
            await archiver.archive()
        assert count_live(scene.sp1, "said") == 2
        assert_as_if_alone(scene)
        correction = corrected("C0", "B0", "B0", "56000")
        consent = changed("訂正", "G0", "A0", order="B0", commission="56000")
        await send_in_both(scene, [("broker", correction), ("investor", consent)])
    assert_as_if_alone(scene)
    assert Counter(status for (status,) in scene.sp1.rows("SELECT status FROM outcome"))["CREQ"] == 2
    keys = own("sp1")
    assert (await audit(scene.sp1.folder / STORE_FILE, scene.sp1.network, keys)).findings == ()


@pytest.mark.usefixtures("earlier_intake")
async def test_each_firm_finds_its_own_trade_and_notes_and_an_operator_must_choose(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    collide(monkeypatch)
    scene = make_scene(tmp_path)
    archiver = Archiver(scene.sp1)
    async with running(scene):
        await scene.settled()
        await send_in_both(scene, new_trade(0))
        [(name,)] = scene.sp3.rows("SELECT DISTINCT trade FROM outcome WHERE trade NOT NULL")
        ours, theirs = f"{name}_{BROKER}_{INVESTOR}", f"{name}_{BROKER}_{RIVAL}"
        note = TradeNoteRecord(
            institution=BROKER, id="1", trade=theirs, saying=Saying.NOTE, person="Sato", at=1, text="hello"
        )
        assert archiver.store is not None
        await archiver.store.write(lambda store: queue_trade_note(store, note, BROKER, RIVAL))
        await send_in_both(scene, new_trade(1))
    shared = canonical_bytes(note.model_copy(update={"trade": name})).decode()
    assert [node.rows("SELECT trade, word FROM word") for node in (scene.sp2, scene.sp3)] == [
        [],
        [(name, shared)],
    ]
    with open_reader(scene.sp1) as view:
        for firm in (INVESTOR, RIVAL):
            [found] = find_trade_ids(view, name, firm)
            assert find_parties(view.connection, found) == (BROKER, firm)
            assert explain_ambiguous_id(view, name, firm) is None
            assert len(load_note_thread(view, firm, found).case.notes) == (firm == RIVAL)
        assert load_note_thread(view, INVESTOR, theirs) is None
        with pytest.raises(
            TraceNotFoundError, match=f"2 trades have the id {name}: give {ours} .* or {theirs}"
        ):
            trace(view, name)
        for asked, reference, notes in ((ours, "A0", 0), (theirs, "RA0", 1)):
            traced = trace(view, asked)
            assert [row.investor_references for row in traced.trades] == [(reference,)]
            assert (len(traced.messages), len(traced.people)) == (2, notes)


@pytest.mark.usefixtures("earlier_intake")
async def test_a_broker_instructs_both_trades_under_different_references(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    """Both investors have funds with the same codes."""
    collide(monkeypatch)
    scene = make_scene(tmp_path)
    for node, firm in ((scene.sp1, BROKER), (scene.sp3, RIVAL)):
        node.clients += (custodian_settings("mt", {}, institution=firm),)
    async with running(scene):
        await scene.settled()
        await send_in_both(scene, new_trade(0))
    query = """SELECT expand(instruction) ->> '$.counterparty.lei',
        expand(instruction) ->> 'uti', reference FROM instruction"""
    rows = scene.sp1.rows(query)
    assert Counter(firm for firm, _, _ in rows) == {INVESTOR: 2, RIVAL: 2}
    assert {uti for firm, uti, _ in rows if firm == RIVAL} == {uti for _, uti, _ in scene.sp3.rows(query)}
    assert_as_if_alone(scene)
