"""Nothing of a destroyed day can be read in the node's folder or with its keys, and nothing of it revives."""

import asyncio
import os
import shutil
from dataclasses import replace
from datetime import date
from itertools import count
from pathlib import Path

import pytest
from scenes.ledger.forged_blocks import publish_entries
from scenes.ledger.new_codes import declare_fund
from scenes.messages.iso_messages import fund, head
from scenes.messages.messages import block, file, fix, report
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.memory_link import MemoryLink
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, client, keys_of
from scenes.nodes.scene import Node, Scene, in_folder, running, until
from scenes.settlement.custodians import custodian_settings
from scenes.stores.archiving import Archiver
from scenes.stores.readable_remains import find_words, read_folders, read_ledger
from scenes.stores.shredded_days import restarted, shred
from scenes.stores.store_reader import open_reader

from node.consortium.setup.settings import ClientSettings
from node.core.base.requests import queue_request
from node.core.keys.keyring import KeyRing
from node.core.keys.node_keys import new_encryption_key
from node.daemon import compose, day_cleanup
from node.daemon.operator_commands import DISMISS, RELEASE, OperatorCommand
from node.operations.backup.create import take_backup
from node.operations.backup.restore import check_backup_store, restore_backup
from node.operations.backup.vault import Vault, decrypt_vault_key, read_vault_header
from node.operations.recovery.backup_start import restore_node_store
from node.operations.recovery.restore import restore_store
from node.pipeline.replica import day_shredder
from node.reporting.trade_index.index import TradeIndex
from node.workflow.uploads.preview import Upload
from node.workflow.uploads.storage import save_upload

MONDAY, TUESDAY = date(2026, 11, 23), date(2026, 11, 24)
HOUR = 3_600_000_000
HOSTS = count()
READER = new_encryption_key()
SESSION = {"kind": "fix", "sender_comp_id": "YAKUJO", "target_comp_id": "BROKER", "port": 1}
KINDS = (
    "agreed",
    "rejected",
    "unreadable",
    "waiting",
    "expired",
    "mixed",
    "part",
    "upload",
    "staged",
    "answer",
)

pytestmark = pytest.mark.starts_at(f"{MONDAY}T15:30")


@pytest.fixture
def scene(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Scene:
    """Both parties' nodes follow the clock, and replicate as with a mirror. sp2 also serves a rival."""
    scene, serve = in_folder(tmp_path, MemoryLedger()), compose.serve
    scene.sp1.clients = (client("broker", link=SESSION),)
    scene.sp2.folder = tmp_path / "sp2" / "data"
    scene.sp2.clients = list_clients(scene.sp2)
    for node in scene.nodes.values():
        node.today, node.is_ledger_safe, node.ring = None, True, KeyRing(node.keys)

    def serve_all_links(settings, *parts, make_links, **others):
        def links(*values):
            made = list(make_links(*values).values())
            return {one.link.kind: made[0] for one in settings.clients}

        return serve(settings, *parts, make_links=links, **others)

    monkeypatch.setattr(compose, "serve", serve_all_links)
    monkeypatch.setattr(day_cleanup, "AGAIN_SECONDS", 1)
    return scene


def list_clients(node: Node) -> tuple[ClientSettings, ...]:
    home = node.folder.parent
    server = {"kind": "sftp_server", "port": 1, "user": "u", "folder": home / "sftp", "pattern": "*"}
    server |= {"host_key_file": "/unused/key", "password_file": "/unused/password", "extension": "txt"}
    for name in ("in", "out", "archive"):
        (home / "sftp" / name).mkdir(parents=True, exist_ok=True)
    waits = {"patient": 3 * 86_400, "hasty": 12 * 3_600}
    waiting = (client("investor", unknown_code_wait_seconds=wait) for wait in waits.values())
    return (
        *map(client, ("investor", "rival", "iso")),
        *(one.model_copy(update={"name": name}) for name, one in zip(waits, waiting, strict=True)),
        client("investor", link=server).model_copy(update={"name": "uploader"}),
    )


def figures(day: date, *kinds: str) -> set[str]:
    """The reference and the amount that `use_day` gives to each kind of message."""
    return {word for kind in kinds or KINDS for word in name(day, kind) if kind != "part" or "-" in word}


def name(day: date, kind: str) -> tuple[str, str]:
    return f"{kind.upper()}-{day.day}", f"{day.day}{KINDS.index(kind)}7531"


def row(day: date, kind: str, **said: str) -> str:
    reference, commission = name(day, kind)
    return block(reference, commission=commission, **said)


def write(node: Node, path: Path, content: bytes) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)
    os.utime(path, ns=(node.clock() * 1000,) * 2)
    return path


async def use_day(scene: Scene, day: date) -> None:
    """Give the investor's node one of each kind of message that can be left behind."""
    node, (reference, commission) = scene.sp2, name(day, "agreed")
    await scene.settled()
    await scene.sp1.arrives("broker", report(reference, commission=commission))
    await node.arrives("investor", file(row(day, "agreed"), row(day, "mixed", fund="F9")))
    await node.arrives("investor", file(row(day, "rejected", fund="F9")), f"{name(day, 'rejected')[0]}.csv")
    await node.arrives("investor", b"\xff\xfe" + " ".join(name(day, "unreadable")).encode())
    await node.arrives("patient", file(row(day, "waiting", fund="F9")))
    await node.arrives("hasty", file(row(day, "expired", fund="F9")))
    for part in (head(name(day, "part")[0]), fund(1, name(day, "part")[0])):
        await node.arrives("iso", part)
    upload = save_upload(node.folder, INVESTOR, Upload("unsent.csv", file(row(day, "upload"))))
    os.utime(node.folder / "lists" / INVESTOR / upload, ns=(node.clock() * 1000,) * 2)
    for folder, kind in (("in", "staged"), ("archive", "staged"), ("out", "answer")):
        write(node, node.folder.parent / "sftp" / folder / f"{day}.csv.tmp", file(row(day, kind)))
    await asyncio.sleep(1)
    await scene.settled()
    with open_reader(node) as view, TradeIndex(node.folder) as index:
        index.catch_up(view, 10)


async def pass_hours(scene: Scene, hours: int) -> None:
    for node in scene.nodes.values():
        node.clock = lambda before=node.clock: before() + hours * HOUR
    await asyncio.sleep(2)
    await scene.settled()


async def destroy(scene: Scene, node: Node, lei: str, day: date = MONDAY) -> None:
    await publish_entries(scene, node, shred(lei, day))
    await until(lambda: not node.ring.has_day(lei, day))
    await asyncio.sleep(1)
    await scene.settled()


def search(scene: Scene, words: set[str], *others: Path) -> dict[str, set[str]]:
    node, blocks = (
        scene.sp2,
        [raw for (raw,) in scene.sp3.rows("SELECT block FROM archive ORDER BY sequence")],
    )
    ledger = read_ledger(blocks, node.network.id, node.ring.keys, (MONDAY, TUESDAY))
    return find_words(words, iter([*read_folders(node.folder.parent, *others), *ledger]))


async def back_up(node: Node, root: Path) -> None:
    take_backup(node.settings, node.folder, root / "vault", READER.public)
    await asyncio.sleep(1)


async def recover(scene: Scene, sp: str, root: Path, start: str, ring: KeyRing | None = None) -> Node:
    """Lose a host, and start another from the backup's "tail", its "full" replay, or "nothing"."""
    lost, folder = scene.nodes[sp], root / f"host-{next(HOSTS)}"
    await lost.stop()
    node = scene.nodes[sp] = replace(lost, folder=folder / "data", link=MemoryLink(), ring=ring or lost.ring)
    if start != "nothing":
        key = decrypt_vault_key(read_vault_header(root / "vault"), READER.private)
        made = restore_backup(Vault(root / "vault", key), None, folder)
        assert await asyncio.to_thread(check_backup_store, node.settings, node.network, made) == ()
    node.clients = list_clients(node) if sp == "sp2" else node.clients
    restore_node_store(node.settings, node.network, full=start == "full")
    await node.start()
    await scene.settled()
    await until(lambda: not node.ring.keys.institutions.keys() & list_undestroyed(node))
    await asyncio.sleep(1)
    return node


def list_undestroyed(node: Node) -> set[str]:
    acts = "".join(act for (act,) in node.rows("SELECT act FROM act WHERE act LIKE '%\"shred\"%'"))
    return {lei for lei in (BROKER, INVESTOR) if lei in acts and node.ring.has_day(lei, MONDAY)}


def waiting(node: Node) -> list[str]:
    return [one for (one,) in node.rows("SELECT detail ->> '$.outline.reference' FROM waiting_message")]


@pytest.mark.parametrize("start", ["tail", "full", "nothing"])
async def test_no_figure_of_a_destroyed_day_is_left_also_after_a_recovery(scene, tmp_path, start):
    monday, tuesday, rivals = figures(MONDAY), figures(TUESDAY), {"RIVALS-1", "8642097"}
    async with running(scene):
        await use_day(scene, MONDAY)
        await scene.sp2.arrives("rival", file(block("RIVALS-1", commission="8642097", fund="F9")))
        await back_up(scene.sp2, tmp_path)
        await pass_hours(scene, 18)  # past midnight, and one message's deadline
        await use_day(scene, TUESDAY)
        await back_up(scene.sp2, tmp_path)
        await scene.settled()
        before = search(scene, monday)
        assert before.keys() == monday
        for word in figures(MONDAY, "upload", "staged", "answer"):
            assert f"ledger: record of {TUESDAY}" in before[word]  # the backup had them copied again

        await destroy(scene, scene.sp2, INVESTOR)
        assert search(scene, monday) == {}
        assert search(scene, tuesday | rivals).keys() == tuesday | rivals
        assert scene.sp2.alarms().keys() == {f"undelivered/destroyed/patient/{MONDAY}"}

        backed_up = KeyRing(keys_of("sp2")) if start != "nothing" else None  # with the day's key
        node = await recover(scene, "sp2", tmp_path, start, backed_up)
        if start == "full":  # it moves the backup's store aside
            [aside] = node.folder.glob("damaged-*")
            assert any(text.startswith(f"{aside} is a store") for text in node.alarms().values())
            shutil.rmtree(aside)
        await until(lambda: not any(key.startswith("not destroyed") for key in node.alarms()))
        assert search(scene, monday) == {}
        kept = (tuesday | rivals) - figures(
            TUESDAY, "upload"
        )  # an upload of any day may list Monday's trades
        assert find_words(kept, read_folders(node.folder.parent)).keys() == kept
        assert sorted(waiting(node)) == ["EXPIRED-24", "WAITING-24"]


async def test_a_recovery_after_midnight_keeps_what_waits_and_leaves_it_with_its_day(scene, tmp_path):
    async with running(scene):
        await back_up(scene.sp2, tmp_path)
        await use_day(scene, MONDAY)
        await pass_hours(scene, 10)
        for _ in range(2):  # the second reads what the first has copied again
            await recover(scene, "sp2", tmp_path, "tail")
            assert find_words(figures(MONDAY), read_folders(scene.sp2.folder.parent)).keys() == figures(
                MONDAY
            )
            assert sorted(waiting(scene.sp2)) == ["EXPIRED-23", "WAITING-23"]
        await destroy(scene, scene.sp2, INVESTOR)
        assert search(scene, figures(MONDAY)) == {}
        await pass_hours(scene, 25)
        await until(lambda: not scene.sp2.alarms())


async def test_an_archived_day_is_gone_too(scene):
    archiver = Archiver(scene.sp2)
    async with running(scene):
        await use_day(scene, MONDAY)
        await pass_hours(scene, 18)
        await archiver.archive()
        archived = figures(MONDAY, "agreed", "rejected", "unreadable", "mixed")
        found = search(scene, archived, archiver.folder)
        assert all(any(str(MONDAY) in place and "sp2-" in place for place in found[one]) for one in archived)
        await destroy(scene, scene.sp2, INVESTOR)
        assert search(scene, figures(MONDAY), archiver.folder) == {}


async def test_a_day_that_an_earlier_release_destroyed_is_cleaned_at_the_start(scene, monkeypatch):
    async def run_nothing(*_) -> None:
        await asyncio.Event().wait()

    with monkeypatch.context() as earlier:
        earlier.setattr(day_shredder, "purge_arrivals", lambda *_: None)
        earlier.setattr(day_cleanup.DayCleanup, "run", run_nothing)
        earlier.setattr(day_cleanup.DayCleanup, "has_tried", lambda *_: True)
        async with running(scene):
            await use_day(scene, MONDAY)
            await pass_hours(scene, 18)
            await destroy(scene, scene.sp2, INVESTOR)
            assert search(scene, figures(MONDAY)).keys() >= figures(MONDAY, "rejected", "waiting", "staged")
    async with running(scene):
        await until(lambda: not find_words(figures(MONDAY), read_folders(scene.sp2.folder.parent)))
        await scene.sp2.stop()
        assert restore_store(scene.sp2.folder).salvaged.is_whole  # the rows are not reported as lost


async def test_the_same_bytes_from_another_firm_or_a_later_day_stay_whole(scene):
    def count_rows() -> dict[str, list]:
        tables = ("raw", "submission", "refused", "delivery")
        return {table: scene.sp2.rows(f"SELECT client FROM {table} ORDER BY 1") for table in tables}  # noqa: S608 - the test's own names

    rejected = file(block("A-1", fund="F9"))
    async with running(scene):
        await scene.settled()
        for sender in ("investor", "rival"):
            await scene.sp2.arrives(sender, rejected)
        await scene.settled()
        await pass_hours(scene, 18)
        await scene.sp2.arrives("investor", rejected)
        await scene.settled()
        await destroy(scene, scene.sp2, INVESTOR)
        assert all(set(rows) == {("investor",), ("rival",)} for rows in count_rows().values())
        assert scene.sp2.rows("SELECT client, bytes FROM raw") == [
            ("rival", rejected),
            ("investor", rejected),
        ]
        await destroy(scene, scene.sp2, RIVAL)
        assert all(set(rows) == {("investor",)} for rows in count_rows().values())


def on_ledger(scene: Scene) -> list[str]:
    query = "SELECT DISTINCT reference FROM reference WHERE reference LIKE '_-_' ORDER BY 1"
    return [one for (one,) in scene.sp1.rows(query)]


async def decide(scene: Scene, node: Node, word: str, reference: str) -> None:
    [(held,)] = node.rows("SELECT id FROM set_aside WHERE instr(reason, ?)", reference)
    queue_request(node.folder, OperatorCommand(word=word, reference=held).model_dump_json().encode())
    await asyncio.sleep(1)
    await scene.settled()


async def test_a_rejected_file_that_comes_again_waits_for_the_operator(scene):
    first, second = (block(reference, fund="F9") for reference in ("A-1", "A-2"))
    async with running(scene):
        await scene.settled()
        await scene.sp2.arrives("investor", file(first, second))
        await scene.settled()
        declare_fund(scene.sp2, "F9")
        await pass_hours(scene, 18)
        await publish_entries(scene, scene.sp2, shred(INVESTOR, MONDAY, number=2))
        await restarted(scene.sp2)
        await scene.sp2.arrives("investor", file(block("A-3", fund="F9"), second, first))
        await scene.settled()
        assert (on_ledger(scene), set(scene.sp2.alarms())) == (["A-3"], {"replayed/investor"})
        await decide(scene, scene.sp2, DISMISS, "A-1")
        await decide(scene, scene.sp2, RELEASE, "A-2")
        assert (on_ledger(scene), scene.sp2.alarms()) == (["A-2", "A-3"], {})


@pytest.mark.parametrize("is_lost", [False, True])
async def test_a_fix_replay_of_a_destroyed_day_waits_for_the_operator(scene, tmp_path, is_lost):
    def for_new_fund(reference: str, first_sent: date | None = None) -> bytes:
        text = report(reference).decode().replace("79=F2", "79=F9")
        kind, *fields = (tuple(one.split("=", 1)) for one in text.split("\x01")[2:-2])
        return fix(
            kind, *([("43", "Y"), ("122", f"{first_sent:%Y%m%d}-00:10:00")] if first_sent else []), *fields
        )

    async with running(scene):
        await scene.settled()
        await scene.sp1.arrives("broker", for_new_fund("B-1"), "1")
        await scene.settled()
        declare_fund(scene.sp2, "F9")
        await pass_hours(scene, 18)
        await restarted(scene.sp1)  # so that the next day's records are complete
        await destroy(scene, scene.sp1, BROKER)
        if is_lost:
            await recover(scene, "sp1", tmp_path, "nothing")
        await scene.sp1.arrives("broker", for_new_fund("B-1", MONDAY), "1")
        await scene.sp1.arrives("broker", for_new_fund("B-2", TUESDAY), "2")
        await scene.settled()
        assert (on_ledger(scene), set(scene.sp1.alarms())) == (["B-2"], {"replayed/broker"})
        assert "destroyed day" in scene.sp1.alarms()["replayed/broker"]


async def test_only_the_nodes_own_folders_are_cleaned_and_no_instruction_is_deleted(scene, tmp_path):
    def with_folders(one: ClientSettings, root: Path) -> ClientSettings:
        folders = {f"{part}_folder": root / part for part in ("in", "out", "error", "archive")}
        return one.model_copy(update={"link": one.link.model_copy(update=folders)})

    node, home = scene.sp2, scene.sp2.folder.parent
    (home / "node.toml").touch()
    roots = {"investor": home / "own", "iso": tmp_path / "share", "rival": home / "rival"}
    node.clients = (
        *(with_folders(client(sender), root) for sender, root in roots.items()),
        with_folders(custodian_settings("iso", {}), home / "bank"),
    )
    scene.has_ssis = False
    files = [
        write(node, root / part / "file", b"")
        for root in (*roots.values(), home / "bank")
        for part in ("in", "out", "error", "archive")
    ]
    async with running(scene):
        await pass_hours(scene, 18)
        later = write(node, home / "own" / "archive" / "later", b"")
        await destroy(scene, node, INVESTOR)
        gone = {f"{one.parent.parent.name}/{one.parent.name}" for one in (*files, later) if not one.exists()}
        assert gone == {"own/out", "own/error", "own/archive", "bank/error", "bank/archive"}
        [alarm] = node.alarms().values()
        assert alarm.startswith(f"{home}/bank/out still has instructions")
        (home / "bank" / "out" / "file").unlink()
        await until(lambda: not node.alarms())
