"""Custodians' answers share a ledger entry, and each still counts once, in order and by itself."""

import asyncio
import shutil
from contextlib import closing
from datetime import timedelta
from pathlib import Path
from unittest.mock import patch

import pytest
from instructed_trade import consented
from instructed_trade import scene as scene  # noqa: PLC0414 - a fixture
from scenes.ledger.forged_blocks import NOTHING, delegate, entries, publish_entries
from scenes.messages.native_messages import amended
from scenes.nodes.inline_workers import build_worker_factory
from scenes.nodes.network_setup import BROKER, INVESTOR, keys_of
from scenes.nodes.scene import Node, Scene, running, until
from scenes.nodes.standby_hosts import Connection, enabled, take_over, two_hosts
from scenes.nodes.upgrades import finalize_all
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import agreed, list_sent_to, settled, status
from scenes.settlement.settlement_views import confirmation, with_custodian
from scenes.stores.archiving import Archiver
from scenes.stores.audits import own
from scenes.stores.plain_store import open_sqlite
from scenes.stores.shredded_days import OLD, restarted, shred
from scenes.stores.store_reader import open_reader

from canonical.encoding import canonical_bytes
from canonical.settlement.answer import CustodianAnswer, CustodianStatus, Stage
from node.consortium.setup.cards import SetupError
from node.core.keys.keyring import KeyRing
from node.core.ledger.entry import _DECODERS as DECODERS
from node.core.ledger.entry import CapabilitiesEntry, EntryKind, SealedEntry
from node.core.store import answer_migration
from node.core.store.store import STORE_FILE, close_store, open_store
from node.operations.governance.custodian_notes import build_handover
from node.operations.proofs.attestation_lookup import stored_secret
from node.operations.proofs.check import verify
from node.operations.proofs.export import prove
from node.operations.proofs.subjects import find_subjects
from node.operations.recovery.restore import restore_store
from node.pipeline.publishing.outbox import queue_casework, queue_custodian, queue_public
from node.pipeline.replica import lookahead
from node.pipeline.replica.announcements import AnnouncementHandler
from node.pipeline.settlement.records.notes import CustodianResponseNote
from node.pipeline.settlement.status import custodian_responses
from node.reporting.audit.audit import audit

PACK, SINGLE = EntryKind.ANSWER_PACK, EntryKind.CUSTODIAN
ANSWERS = "SELECT * FROM custodian_answer ORDER BY position, part"
STANDINGS = "SELECT standing FROM instruction ORDER BY account, number"


async def send_answers(node: Node) -> None:
    """Send one file: 8,000 shares of F1 settle, and F2 is matched, unmatched and matched again."""
    first, second = list_sent_to(node, "custodian", r"SEME//(\w+)")
    statuses = (status(second, f"MTCH//{code}") for code in ("MACH", "NMAT", "MACH"))
    await node.arrives("custodian", b"$".join((*statuses, confirmation(first, 8_000, 22_789_040))))


def check_answers(node: Node) -> None:
    stages = node.rows(ANSWERS.replace("*", "answer ->> '$.statuses[0].stage'"))
    assert (stages[:3], len(stages)) == ([("matched",), ("unmatched",), ("matched",)], 4)
    assert [fund.state for fund in settled(node)] == ["partly_settled", "matched"]


def list_kinds(node: Node) -> list[EntryKind]:
    sealed = (one.entry for one in entries(node) if isinstance(one.entry, SealedEntry))
    return [entry.kind for entry in sealed if entry.kind in (PACK, SINGLE)]


def build_note(reference: str) -> bytes:
    statuses = (CustodianStatus(stage=Stage.MATCHED),)
    answer = CustodianAnswer(reference=reference, about="Y1", statuses=statuses)
    return canonical_bytes(CustodianResponseNote(answer=answer))


async def test_a_pack_is_archived_audited_and_restored_and_others_read_nothing(tmp_path: Path):
    scene = with_custodian(tmp_path)
    node, archiver = scene.sp2, Archiver(scene.sp2)
    async with running(scene):
        await agreed(scene, "B-1")
        await send_answers(node)
        await scene.settled()
        check_answers(node)
        assert list_kinds(scene.sp3) == [PACK]
        assert scene.sp1.rows(ANSWERS) == scene.sp3.rows(ANSWERS) == []
        before = node.rows(ANSWERS)
        assert node.rows("PRAGMA integrity_check") == [("ok",)]
        assert await archiver.archive()
        assert (await audit(node.folder / STORE_FILE, node.network, own("sp2"))).findings == ()
        node.change("DELETE FROM custodian_answer WHERE part = 1")
        [finding] = (await audit(node.folder / STORE_FILE, node.network, own("sp2"))).findings
        assert "an answer from the custodian" in finding.text

        await node.stop()
        shutil.rmtree(node.folder)
        restore_store(node.folder)
        await node.start()
        await scene.settled()
        assert node.rows(ANSWERS) == before


async def test_a_single_answer_is_not_packed(scene: Scene):
    node = scene.sp2
    await node.arrives("custodian", status(list_sent_to(node, "custodian", r"SEME//(\w+)")[0], "MTCH//MACH"))
    await scene.settled()
    assert list_kinds(node) == [SINGLE]


async def test_packed_answers_limit_a_transaction_only_where_they_are_read(scene: Scene):
    await send_answers(scene.sp2)
    await scene.settled()
    blocks = scene.sp2.rows("SELECT block FROM archive")
    for node, count in ((scene.sp2, 13), (scene.sp3, 0)):  # as many as fit into 1 KiB
        with closing(node.reading()) as connection:
            assert sum(lookahead.count_packed(connection, raw) for (raw,) in blocks) == count


@pytest.mark.parametrize("between", ["user's action", "public entry"])
async def test_an_answer_passes_no_other_entry(scene: Scene, between: str):
    with closing(open_sqlite(scene.sp2.folder / STORE_FILE)) as connection, connection:
        queue_custodian(connection, INVESTOR, build_note("C1"))
        if between == "public entry":
            queue_public(connection, NOTHING)
        else:
            queue_casework(connection, "deed", b"{}", INVESTOR, INVESTOR, INVESTOR)
        queue_custodian(connection, INVESTOR, build_note("C2"))
        queue_custodian(connection, INVESTOR, build_note("C3"))
    await scene.settled()
    assert list_kinds(scene.sp2) == [SINGLE, PACK]


async def test_a_bad_answer_is_skipped_or_set_aside_alone(scene: Scene):
    node, keep, kept = scene.sp2, custodian_responses._keep_answer, ANSWERS.replace("*", "reference")

    def fail_after_writing(connection, lei, response):
        keep(connection, lei, response)
        if response.answer.reference == "C3":
            raise KeyError

    with patch.object(custodian_responses, "_keep_answer", fail_after_writing):
        with closing(open_sqlite(node.folder / STORE_FILE)) as connection, connection:
            for note in (build_note("C1"), b"{}", build_note("C3"), build_note("C4")):
                queue_custodian(connection, INVESTOR, note)
        await scene.settled()
    assert (list_kinds(node), node.rows(kept)) == ([PACK], [("C1",), ("C4",)])
    [(subject,)] = node.rows("SELECT subject FROM set_aside")
    assert subject.endswith("(number 3 of its pack)")
    await restarted(node)
    await until(lambda: not node.rows("SELECT 1 FROM set_aside"))
    assert node.rows(kept) == [("C1",), ("C3",), ("C4",)]


@pytest.mark.parametrize("is_published", [False, True])
async def test_a_node_that_stops_with_an_unconfirmed_pack_publishes_it_once(tmp_path: Path, is_published):
    scene = with_custodian(tmp_path)
    node = scene.sp2
    node.ledger = ledger = Connection(scene.ledger)
    async with running(scene):
        await agreed(scene, "B-1")
        (ledger.reads if is_published else ledger.writes).clear()
        await send_answers(node)
        await until(lambda: list_kinds(scene.sp3) if is_published else ledger.held)
        await node.stop()
        assert node.rows(ANSWERS) == []
        ledger.restore()
        await node.start()
        await scene.settled()
        assert list_kinds(node) == [PACK]
        check_answers(node)


async def test_a_later_provider_gets_every_answer_once_it_can_read_them(tmp_path: Path):
    scene = with_custodian(tmp_path)
    scene.sp3.keys, ring = keys_of("sp3", (INVESTOR,)), KeyRing(keys_of("sp2"))
    async with running(scene):
        await agreed(scene, "B-1")
        await send_answers(scene.sp2)
        await scene.settled()
        await publish_entries(scene, scene.sp2, delegate(INVESTOR, "sp3", 1))
        with patch.object(AnnouncementHandler, "announce"):
            await publish_entries(scene, scene.sp3, CapabilitiesEntry(("clearances",)))
            with (
                open_reader(scene.sp2) as view,
                pytest.raises(SetupError, match="sp3 runs an outdated release"),
            ):
                build_handover(view, ring, INVESTOR, "sp3")
        await restarted(scene.sp3)
        await finalize_all(scene)
        with open_reader(scene.sp2) as view:
            history = build_handover(view, ring, INVESTOR, "sp3")
        await publish_entries(scene, scene.sp2, *history)
        assert scene.sp3.rows(ANSWERS) == scene.sp2.rows(ANSWERS)
        check_answers(scene.sp3)


async def test_a_pack_is_destroyed_with_its_day(tmp_path: Path):
    scene = with_custodian(tmp_path)
    for node in scene.nodes.values():
        node.today = OLD
    async with running(scene):
        await agreed(scene, "B-1")
        await send_answers(scene.sp2)
        await scene.settled()
        assert list_kinds(scene.sp2) == [PACK]
        for node in scene.nodes.values():
            node.today = OLD + timedelta(days=1)
        await publish_entries(scene, scene.sp2, shred(INVESTOR))
        await until(lambda: not scene.sp2.rows(ANSWERS))
        assert scene.sp2.rows("SELECT 1 FROM own_key") == []


async def test_a_pack_can_be_proven_but_is_in_no_trades_proof_and_is_never_disclosed(scene: Scene):
    await send_answers(scene.sp2)
    await scene.settled()
    [pack] = (one for one in entries(scene.sp2) if getattr(one.entry, "kind", None) is PACK)
    covered = "SELECT 1 FROM checkpoint WHERE size > ? GROUP BY size HAVING COUNT(DISTINCT sp) = 3"
    while not scene.sp2.rows(covered, pack.position):
        await publish_entries(scene, scene.sp3, NOTHING)
    ring, network = KeyRing(keys_of("sp2")), scene.sp2.network
    with open_reader(scene.sp2) as view:
        assert verify(prove(view.connection, network, pack.position).proof, network).kind == "answer_pack"
        assert pack.position not in dict(find_subjects(view, "B-1", ring))
        assert stored_secret(view.connection, network.id, ring, pack.entry.key_id) is None


@pytest.mark.parametrize(("code", "is_notable"), [("MTCH//MACH", False), ("IPRC//CAND", True)])
async def test_any_notable_answer_keeps_a_pack_from_the_match_workers(tmp_path: Path, code: str, is_notable):
    scene, verdicts = with_custodian(tmp_path), []
    scene.sp2.make_workers = build_worker_factory(1)
    handler = custodian_responses.CustodianResponseHandler
    judge = handler.is_notable

    def watch(*arguments):
        verdicts.append(judge(*arguments))
        return verdicts[-1]

    async with running(scene):
        await agreed(scene, "B-1")
        first, second = list_sent_to(scene.sp2, "custodian", r"SEME//(\w+)")
        with patch.object(lookahead, "WORTH_JUDGING", 0), patch.object(handler, "is_notable", watch):
            await scene.sp2.arrives("custodian", status(first, "IPRC//PACK") + b"$" + status(second, code))
            await scene.settled()
        assert (verdicts, len(scene.sp2.rows(ANSWERS))) == ([is_notable], 2)


@pytest.mark.parametrize("is_upgraded_late", [False, True])
async def test_a_standby_has_packed_answers_and_replaces_nothing_twice(tmp_path: Path, is_upgraded_late):
    scene = with_custodian(tmp_path)
    scene.sp1.clients = (
        scene.sp1.clients[0],
        custodian_settings("mt", {"MT548": "MT548"}, institution=BROKER),
    )
    async with two_hosts(tmp_path, scene) as hosts:
        active, standby = hosts.a, hosts.b
        await enabled(hosts)
        await agreed(scene, "B-1")
        await consented(scene, amended("B-2", "B-1"), "B-2")
        _, second, cancellation = list_sent_to(active, "custodian", r"SEME//(\w+)")
        standby.ledger.cut()
        answers = (status(second, "MTCH//MACH"), status(cancellation, "CPRC//CAND"))
        await active.arrives("custodian", b"$".join(answers))
        await until(lambda: len(active.link.to("custodian")) == 4)
        if is_upgraded_late:
            await skip_pack_and_upgrade(standby, active)
        standby.ledger.restore()
        await scene.settled()
        assert list_kinds(standby) == [PACK]
        assert standby.rows(ANSWERS) == active.rows(ANSWERS)
        await take_over(hosts, active, standby)
        await until(standby.is_at_rest)
        assert standby.rows(STANDINGS) == [("cancelled",), ("instructed",), ("instructed",)]
        assert standby.link.to("custodian") == []


async def skip_pack_and_upgrade(standby, active) -> None:
    """Let a standby pass over the pack as release 0.8.0 does, and stop before the replacement's record."""
    [(position, *_), _] = active.rows(ANSWERS)
    [(last,)] = active.rows("SELECT MAX(sequence) FROM archive WHERE first <= ?", position)
    await standby.stop()
    read = standby.ledger.read

    async def read_up_to_pack(after):
        async for sequence, block in read(after):
            if sequence > last:
                await asyncio.Event().wait()
            yield sequence, block

    standby.ledger.restore()
    with (
        patch.dict(DECODERS),
        patch.object(standby.ledger, "read", read_up_to_pack),
        patch("node.pipeline.replica.entry_applier.record_unreadable"),  # 0.8.0 keeps no such record
    ):
        del DECODERS[PACK]
        await standby.start()
        await until(lambda: standby.head().sequence == last)
        await standby.stop()
    assert standby.rows(ANSWERS) == []
    with closing(open_store(standby.folder / STORE_FILE)) as connection:
        answer_migration._rescan_for_packs(connection)
        close_store(connection, standby.folder / STORE_FILE)
    await standby.start()
    await until(lambda: standby.rows(ANSWERS))
    assert standby.rows("SELECT 1 FROM outbox WHERE kind = 'dispatch'") == []
