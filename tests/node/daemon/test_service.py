"""The node as a service: its systemd units, and its notifications to systemd."""

import asyncio
import re
import shutil
import socket
import subprocess
from collections.abc import Callable
from pathlib import Path
from types import SimpleNamespace

import pytest
from scenes.nodes.running_node import yakujo

from node.core.base import systemd
from node.core.store import file
from node.core.store.store import STORE_FILE, Store
from node.daemon import process
from node.reporting.inspection import liveness

EXPOSURE_MAX = 2.0  # of 10: what a service could do to the machine, as systemd judges it
analysed = pytest.mark.skipif(shutil.which("systemd-analyze") is None, reason="there is no systemd here")


def units(root: Path) -> list[Path]:
    return sorted((root / "etc/systemd/system").glob("*.service"))


def test_an_installation_has_the_names_of_the_machine(tmp_path: Path) -> None:
    """Units, user and folder are those that the operator asks for."""
    done = yakujo("node", "install", "/srv/node1", "--user", "ledger", "--root", tmp_path)
    assert (done.returncode, "yakujo check /srv/node1" in done.stdout) == (0, True)
    [unit] = [path for path in units(tmp_path) if path.name == "yakujo.service"]
    text = unit.read_text()
    assert {"User=ledger", "Group=ledger", "ReadWritePaths=/srv/node1"} <= set(text.splitlines())
    assert re.search(r"^ExecStart=/.*/yakujo run /srv/node1$", text, re.MULTILINE)
    assert "d /srv/node1 0700 ledger ledger" in (tmp_path / "etc/tmpfiles.d/yakujo.conf").read_text()
    assert "u ledger " in (tmp_path / "etc/sysusers.d/yakujo.conf").read_text()


@pytest.mark.parametrize("folder", ["/srv/my node", "/srv/100%", "/srv/$HOME"])
def test_a_folder_that_a_unit_cannot_name_is_refused(tmp_path: Path, folder: str) -> None:
    done = yakujo("node", "install", folder, "--root", tmp_path)
    assert (done.returncode, folder in done.stderr, units(tmp_path)) == (2, True, [])


@analysed
def test_units_are_sound_and_closed(tmp_path: Path) -> None:
    """systemd finds no mistake in the units, and judges that they expose little of the machine."""
    assert yakujo("node", "install", "--root", tmp_path).returncode == 0
    for unit in units(tmp_path):
        checked = subprocess.run(
            ["systemd-analyze", "verify", unit], capture_output=True, text=True, check=False
        )
        assert (checked.returncode, checked.stderr) == (0, "")
        judged = subprocess.run(
            ["systemd-analyze", "security", "--offline=true", "--no-pager", unit],
            capture_output=True, text=True, check=True,
        )  # fmt: skip
        [exposure] = re.findall(r"exposure level for \S+: ([0-9.]+)", judged.stdout)
        assert float(exposure) <= EXPOSURE_MAX


def system_calls(name: str) -> set[str]:
    """Expand a name of SystemCallFilter=, as systemd lists it."""
    if not name.startswith("@"):
        return {name}
    listed = subprocess.run(
        ["systemd-analyze", "syscall-filter", name], capture_output=True, text=True, check=True
    ).stdout
    return set[str]().union(*map(system_calls, re.findall(r"^ +([@\w-]+)$", listed, re.MULTILINE)))


@analysed
def test_the_unit_lets_processes_lower_their_priority_and_limits() -> None:
    """Later lines of SystemCallFilter= add to the first one, or take from it with a tilde."""
    allowed, unit = set[str](), Path(__file__).parents[3] / "systemd" / "yakujo.service"
    for denies, names in re.findall(r"^SystemCallFilter=(~?)(.*)$", unit.read_text(), re.MULTILINE):
        calls = set[str]().union(*map(system_calls, names.split()))
        allowed = allowed - calls if denies else allowed | calls
    assert {"getpriority", "setpriority", "prlimit64"} <= allowed
    assert "sched_setscheduler" not in allowed


def test_a_long_start_asks_for_time(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """While a store is checked for minutes, the node asks systemd in time to extend its timeout."""
    heard: list[bytes] = []
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as told:
        told.bind(str(tmp_path / "notify"))
        told.settimeout(20)

        def examine(_: Path) -> tuple[str, ...]:
            """Takes until the node has asked three times."""
            heard.extend(told.recv(64) for _ in range(3))
            return ()

        async def run_node(_: object, ready: Callable[[], None]) -> None:
            async with Store(tmp_path / STORE_FILE):
                ready()

        monkeypatch.setattr(file, "find_file_damage", examine)
        monkeypatch.setattr(process, "run_node", run_node)
        monkeypatch.setattr(systemd, "START_EXTENSION_SECONDS", 0.3)
        monkeypatch.setenv("NOTIFY_SOCKET", str(tmp_path / "notify"))
        assert process.serve(SimpleNamespace(sp="sp1")) == 0
        assert heard == [b"EXTEND_TIMEOUT_USEC=300000.0"] * 3
        while (last := told.recv(64)) != b"READY=1":
            assert last in heard


async def test_a_node_that_hangs_is_silent(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Work that is done, and not a clock, feeds the watchdog and renews the time that others read."""
    work, done, life = asyncio.Event(), asyncio.Semaphore(0), tmp_path / liveness.LIFE_FILE

    async def progress() -> None:
        await work.wait()
        done.release()

    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as told:
        told.bind(str(tmp_path / "notify"))
        told.setblocking(False)  # noqa: FBT003 - sockets have no keywords
        monkeypatch.setenv("NOTIFY_SOCKET", str(tmp_path / "notify"))
        monkeypatch.setenv("WATCHDOG_USEC", "40000")
        monkeypatch.setattr(liveness, "PROBE_SECONDS", 0.01)
        feeding = asyncio.create_task(liveness.report_life(tmp_path, progress))
        await asyncio.sleep(0)
        started = life.stat().st_mtime
        assert told.recv(64) == b"WATCHDOG=1"
        await asyncio.sleep(0.1)
        with pytest.raises(BlockingIOError):
            told.recv(64)
        assert life.stat().st_mtime == started
        work.set()
        for _ in range(3):
            await done.acquire()
        assert told.recv(64) == b"WATCHDOG=1"
        assert life.stat().st_mtime > started
        feeding.cancel()


def test_systemd_and_the_container_allow_a_job_the_same_time() -> None:
    unit = (Path(__file__).parents[3] / "systemd" / "yakujo.service").read_text()
    assert f"\nWatchdogSec={liveness.STUCK_SECONDS}\n" in unit
