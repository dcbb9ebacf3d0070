"""A shadow does all the work for copies of clients' messages, answers nobody, and compares its answers."""

import asyncio
import csv
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing
from pathlib import Path
from typing import Any

import pytest
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.running_node import as_data, yakujo
from scenes.nodes.scene import DAY, PACE, until

from adapters.links.folder.files import stat_identity
from node.cli.options import load_node_settings
from node.consortium.network.loader import load_network
from node.consortium.setup.key_protection import load_key_protection
from node.consortium.setup.settings import SettingsError, load_client_settings
from node.core.keys.keyring import KeyRing
from node.core.store.store import STORE_FILE, Store, read_store
from node.daemon import compose
from node.onboarding.fix_tools.recorded_log import reframe
from node.onboarding.shadow import copied_files, intake
from node.pipeline.clients.canonical_client import build_client

CONF = Path(__file__).parents[4] / "conf"
MANAGER, BROKER = "manager-cp932", "broker-files"

# Another system's answers to the manager: with other columns and spellings, a tax that is rounded up,
# another settlement date, and a trade that never came here.
COPIES = """\
取引参照番号,処理区分,注文番号,証券会社コード,証券会社BIC,証券会社LEI,銘柄コード,ISIN,売買区分,約定日,受渡日,市場,通貨,ファンドコード,明細番号,数量,単価,手数料,消費税,受渡金額
B20261120-1/1,新規,ORDER-7203-1,19999,EXSCJPJT,YAKUJOTRIALBROKER023,7203,JP3633400001,買,20261120,2026/11/25,XTKS,JPY,F1,B20261120-1/F1,"20,000",2845.50,"56,910","5,691","56,972,601"
B20261120-1/2,新規,ORDER-7203-1,19999,EXSCJPJT,YAKUJOTRIALBROKER023,7203,JP3633400001,買,20261120,2026/11/26,XTKS,JPY,F2,B20261120-1/F2,"10,000",2845.50,"28,455","2,846","28,486,301"
"""
RESULTS = """\
結果番号,取引参照番号,明細番号,ファンドコード,約定番号,約定日,結果,不一致項目,内容,処理時刻
1,A20261120-1,,,T1,2026/11/20,一致,,,2026/11/20 15:45:00
1,A20261120-1,1,F1,T1,2026/11/20,一致,,,2026/11/20 15:45:00
1,A20261120-1,2,F2,T1,2026/11/20,一致,,,2026/11/20 15:45:00
2,=0001,,,T2,2026/11/20,一致,,,2026/11/20 15:45:00
"""


@pytest.fixture
def beside(tmp_path: Path) -> Path:
    """A shadow of a trial node."""
    assert yakujo("init", tmp_path / "trial").returncode == 0
    made = yakujo("node", "shadow", "init", tmp_path / "beside", "--of", tmp_path / "trial")
    assert made.returncode == 0, made.stderr
    return tmp_path / "beside"


@asynccontextmanager
async def running(folder: Path, ledger: MemoryLedger) -> AsyncIterator[None]:
    """The shadow as `yakujo run` has it, on a ledger in memory."""
    settings = load_node_settings(folder)
    network, ring = (
        load_network(settings.network_file),
        KeyRing.load(settings.keys_folder, load_key_protection(settings)),
    )
    settings.data_folder.mkdir(exist_ok=True)
    ready = asyncio.Event()
    async with Store(settings.data_folder / STORE_FILE) as store:
        serving = compose.serve(
            settings, network, ring, store, ledger, ready.set, today=lambda: DAY, pace=PACE
        )
        task = asyncio.create_task(serving)
        try:
            await asyncio.wait({task, asyncio.create_task(ready.wait())}, return_when=asyncio.FIRST_COMPLETED)
            yield
        finally:
            task.cancel()
            await asyncio.gather(task, return_exceptions=True)


def count_with_status(folder: Path, status: str) -> int:
    query = "SELECT COUNT(*) FROM delivery WHERE status = ? AND delivered IS NOT NULL"
    with closing(read_store(folder / "data" / STORE_FILE)) as connection:
        return int(connection.execute(query, (status,)).fetchone()[0])


def arrived(folder: Path) -> int:
    with closing(read_store(folder / "data" / STORE_FILE)) as connection:
        return int(connection.execute("SELECT COUNT(*) FROM raw").fetchone()[0])


def files_under(folder: Path) -> dict[Path, bytes]:
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def log_of(raw: bytes, *, is_whole: bool) -> bytes:
    """As an engine logs it, with a logon before it; perhaps only the beginning so far."""
    line = b"20261120-06:31:00.000 : " + raw
    return line if is_whole else line[: len(line) // 2]


@pytest.mark.heavy
async def test_a_day_beside_another_system(
    beside: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Copies are matched as messages are; the report says what differs and why, also after a restart."""
    monkeypatch.setattr(intake, "PAUSE_SECONDS", 0.02)
    for file in (beside / "clients").glob("*.toml"):
        file.write_text(file.read_text("utf-8").replace("poll_seconds = 5.0", "poll_seconds = 0.02"), "utf-8")
    samples, copies, ledger = tmp_path / "trial" / "samples", beside / "copies", MemoryLedger()
    report = (samples / "report.fix").read_bytes()
    growing = copies / BROKER / "sent" / "engine.log"
    (copies / MANAGER / "sent" / "20261120.csv").write_bytes((samples / "allocations.csv").read_bytes())
    growing.write_bytes(log_of(report, is_whole=False))
    async with running(beside, ledger):
        await until(lambda: count_with_status(beside, "received"))
        growing.write_bytes(log_of(report, is_whole=True))
        await until(lambda: count_with_status(beside, "matched") == 2)
    answered = copies / MANAGER / "answered"
    (answered / "copies.csv").write_bytes(COPIES.encode("cp932"))
    (answered / "results.csv").write_bytes(RESULTS.encode("cp932"))
    (answered / "readme.txt").write_text("from the old system")
    before = files_under(copies)
    async with running(beside, ledger):
        await until(lambda: as_data("node", "shadow", "report", beside)["unread"])
    assert files_under(copies) == before
    assert arrived(beside) == 2  # after the restart, too
    judge(as_data("node", "shadow", "report", beside, "--client", MANAGER, "--csv", tmp_path / "sheet.csv"))
    rows = list(csv.DictReader((tmp_path / "sheet.csv").read_text("utf-8-sig").splitlines()))
    assert [row["reference"] for row in rows if row["cause"] == "only the old system answers"] == ['="=0001"']
    known = "--without", "terms/settlement_date", "--without", "funds[0]/consumption_tax"
    [left] = as_data("node", "shadow", "report", beside, "--client", MANAGER, *known)["differences"]
    assert left["field"] == "funds[0]/net"
    shown = yakujo("node", "shadow", "report", beside)
    assert (shown.returncode, "rounding" in shown.stdout) == (1, True)


def judge(found: dict[str, Any]) -> None:
    """Another spelling is no difference; each real one has its cause."""
    [figures] = found["clients"]
    assert figures == {
        "client": MANAGER, "equal": 4, "differing": 1, "only_new": 1, "only_old": 1, "unreadable": 1,
    }  # fmt: skip
    differences = {one["field"]: (one["new"], one["old"], one["cause"]) for one in found["differences"]}
    assert differences == {
        "terms/settlement_date": ("2026/11/25", "2026/11/26", "another date"),
        "funds[0]/consumption_tax": ("2845", "2,846", "rounding"),
        "funds[0]/net": ("28486300", "28,486,301", "rounding"),
    }
    assert [(one["system"], one["message"], one["reference"]) for one in found["alone"]] == [
        ("new", "notice", "B20261120-1"),
        ("old", "result", "=0001"),
    ]


@pytest.mark.parametrize("piece", [600, 700, 1_000, 100_000])
def test_a_large_log_is_read_piece_by_piece(
    piece: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Each message comes once, wherever the pieces end, and what is no message holds nothing up."""
    monkeypatch.setattr(copied_files, "PIECE_BYTES", piece)
    report = (CONF / "samples" / "report.fix").read_bytes()
    log, client = tmp_path / "engine.log", load_client_settings(CONF / "clients" / "broker-files.toml")
    wanted = [reframe(report.replace(b"B20261120-1", b"B%d" % number)) for number in range(5)]
    log.write_bytes(b"".join((b"started\n" * 200, *(b"06:31:00 " + raw + b"\n" for raw in wanted))))
    found: dict[str, bytes] = {}
    copies = copied_files.CopiedMessages()
    while copies.size < log.stat().st_size:
        copies = copied_files.read_copies(log, stat_identity(log), client, copies.done, is_sent=True)
        found |= dict(copies.sent)
    assert list(found.values()) == wanted


def test_a_shadow_has_no_client_that_it_could_answer(beside: Path, tmp_path: Path) -> None:
    """Neither by a client's file that is copied into it, nor by one of its own in a network of others."""
    trial = tmp_path / "trial"
    real, copied = (load_node_settings(folder).clients[0] for folder in (trial, beside))
    with pytest.raises(SettingsError, match="answers nobody"):
        build_client(real, load_network(beside / "network.toml"), None)
    with pytest.raises(SettingsError, match="gives no answers"):
        build_client(copied, load_network(trial / "network.toml"), None)
    (beside / "clients" / "real.toml").write_bytes((trial / "clients" / f"{MANAGER}.toml").read_bytes())
    (beside / "clients" / f"{MANAGER}.toml").unlink()
    found = {one["subject"]: one["verdict"] for one in as_data("check", beside)}
    assert found[f"client {MANAGER}"] == "error"
    assert yakujo("node", "shadow", "report", trial).returncode == 2


def test_a_shadow_may_have_master_data_of_its_own(tmp_path: Path) -> None:
    """So that a service provider can try its real messages before any institution has given it a key."""
    trial, plan = tmp_path / "trial", tmp_path / "plan.toml"
    assert yakujo("init", trial).returncode == 0
    security = '\n[[securities]]\nisin = "JP3837800006"\njapan_code = "7741"\n'
    plan.write_text((CONF / "plan.toml").read_text("utf-8") + security, "utf-8")
    made = yakujo(
        "node", "shadow", "init", tmp_path / "own", "--of", trial, "--plan", plan, "--client", MANAGER
    )
    assert made.returncode == 0, made.stderr
    past = tmp_path / "past.csv"
    past.write_bytes((trial / "samples" / "allocations.csv").read_bytes().replace(b",7203,", b",7741,"))
    for folder, refused in ((trial, 1), (tmp_path / "own", 0)):
        assert as_data("client", "replay", past, folder, "--client", MANAGER)["result"]["refused"] == refused
    plan.write_text(plan.read_text("utf-8").replace("YAKUJOTRIALFUNDS0017", "YAKUJOTRIALOTHER0099"), "utf-8")
    refused = yakujo("node", "shadow", "init", tmp_path / "other", "--of", trial, "--plan", plan)
    assert (refused.returncode, (tmp_path / "other").exists()) == (2, False)


@pytest.mark.heavy
async def test_a_copy_is_read_only_under_its_final_name(beside: Path, tmp_path: Path) -> None:
    whole, sent = (tmp_path / "trial/samples/allocations.csv").read_bytes(), beside / f"copies/{MANAGER}/sent"
    for ending in ("filepart", "writing", "part", "tmp"):
        (sent / f"a.csv.{ending}").write_bytes(whole[:-70])
    (sent / "z.csv").write_bytes(whole)
    async with running(beside, MemoryLedger()):
        await until(lambda: count_with_status(beside, "received"))
        assert arrived(beside) == 1
