"""Archive a release's upgrade fixture: the folder of a small node, run and stopped by that release.

    .venv/bin/python scripts/keep_release.py COMMIT
Run it once per release, as soon as the commit is chosen. tests/node/core/store/test_released.py then opens
the folder with the current code. An existing fixture is never rebuilt, because it represents what operators
have. scripts/surface.py then records the release's public interface, in place of the previous release's. The
commit's code runs in this checkout's environment, on a one-member network. Clients send the files in
tests/released/messages/before. Their keys are disposable and protect nothing.
"""

import argparse
import json
import signal
import subprocess
import sys
import tarfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from node.trials.ports import claim_node_ports

ROOT = Path(__file__).parent.parent
KEPT = ROOT / "tests" / "released"
NODE = "node.tar.xz"
BEFORE = KEPT / "messages" / "before"
WAITING = KEPT / "messages" / "securities.toml"  # proposed last: it still waits in the outbox
LEFT_OUT = ("nats.conf", "nats.log", "nats.pid")  # made anew at each start; they name folders of this machine
SURFACE = ROOT / "scripts" / "surface.py"  # what the release offers to programs
YAKUJO = (sys.executable, "-m", "node")  # Python takes the code of the folder that it is started in
PATIENCE_SECONDS = 60.0


def main() -> None:
    """Create the fixture for the commit on the command line, printing progress."""
    commit = parse_commit(__doc__, NODE)
    kept = KEPT / commit
    with TemporaryDirectory() as temporary:
        release = Release(check_out(commit, Path(temporary) / commit), Path(temporary) / "node")
        release.run_scenario()
        kept.mkdir(exist_ok=True)
        for name, command in (("trades", "list"), ("stats", "stats")):
            (kept / f"{name}.json").write_text(release.yakujo("trade", command, "--json"), encoding="utf-8")
        pack(release.folder, kept / NODE)
        subprocess.run([sys.executable, SURFACE, release.code, kept], check=True)
    print(f"{kept / NODE}: {(kept / NODE).stat().st_size:,} bytes")


def parse_commit(description: str, archive: str) -> str:
    """Return the short hash of the commit on the command line. Exit if it has this archive already."""
    parser = argparse.ArgumentParser(
        description=description, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("commit", metavar="COMMIT", help="the release, in any form that git understands")
    sys.stdout.reconfigure(line_buffering=True)  # in order with what the release logs
    commit = _git("rev-parse", "--short=7", f"{parser.parse_args().commit}^{{commit}}").decode().strip()
    if (KEPT / commit / archive).exists():
        sys.exit(f"{KEPT / commit / archive} exists and is never rebuilt: it represents what operators have")
    return commit


@dataclass(frozen=True)
class Release:
    """A release's checkout (`code`) and the folder of a node that it runs."""

    code: Path
    folder: Path

    def yakujo(self, *arguments: str) -> str:
        """Run one of the release's commands on the node and return its output."""
        done = self._run(*arguments)
        if done.returncode > 1:  # 1: done, and something was found
            sys.exit(f"yakujo {' '.join(arguments)}: {done.stderr}")
        return done.stdout

    def run_scenario(self) -> None:
        """Create the node, confirm trades, stop it, and leave a proposal queued for its next start."""
        print(f"yakujo init, with the code of {self.code.name}")
        self.yakujo("init", "--port", str(claim_node_ports()))
        investor = self.code / "conf" / "clients" / "manager-iso20022.toml"
        (self.folder / "clients" / investor.name).write_bytes(investor.read_bytes())
        with self.running():
            for message in sorted(BEFORE.glob("*/*"), key=lambda path: path.name):
                self.send(message.parent.name, message.name, message.read_bytes())
            wait_until(self._is_agreed_on, "the node signs how far the ledger goes")
        print(f"{WAITING.name} is proposed, and waits in the outbox")
        self.yakujo("propose", "master-data", "--no-wait", str(WAITING))

    def _run(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        command = [*YAKUJO, *arguments, str(self.folder)]
        return subprocess.run(command, cwd=self.code, capture_output=True, text=True, check=False)

    @contextmanager
    def running(self, program: tuple[str, ...] = YAKUJO) -> Iterator[None]:
        """Run the node, and stop it on exit."""
        command = [*program, "run", str(self.folder), "--log-level", "warning"]
        with subprocess.Popen(command, cwd=self.code) as process:
            try:
                wait_until(self._is_running, "the node runs")
                yield
            finally:
                process.send_signal(signal.SIGTERM)
        if process.returncode:
            sys.exit(f"the node ended with exit code {process.returncode}")

    def send(self, client: str, name: str, message: bytes) -> None:
        """Have a client send a message, and wait until all that follows from it is done."""
        self.drop(client, name, message)
        wait_until(self._is_at_rest, f"{name} is answered")

    def drop(self, client: str, name: str, message: bytes) -> None:
        """Have a client send a message, and wait until the node has stored it."""
        print(f"{client} sends {name}")
        folder = self.folder / "exchange" / client / "in"
        wait_until(folder.exists, f"the node makes {folder}")
        beside = folder / f".{name}"
        beside.write_bytes(message)
        arrived = beside.rename(folder / name)
        wait_until(lambda: not arrived.exists(), f"{name} is stored")

    def _is_running(self) -> bool:
        return json.loads(self._run("status", "--json").stdout or "{}").get("state") == "running"

    def _is_at_rest(self) -> bool:
        status = self._status()
        waiting = [status["outbox"], status["arrivals"].get("stored"), status["results"].get("open")]
        waiting += [client["waiting"] for client in status["deliveries"]]
        return not status["in_flight"] and not any(waiting)

    def _is_agreed_on(self) -> bool:
        return self._is_at_rest() and bool(self._status()["agreed_size"])

    def _status(self) -> Any:
        return json.loads(self.yakujo("status", "--json"))


def check_out(commit: str, folder: Path) -> Path:
    """The files of a commit."""
    folder.mkdir()
    subprocess.run(["tar", "-x", "-C", str(folder)], input=_git("archive", commit), check=True)
    return folder


def _git(*arguments: str) -> bytes:
    return subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True, check=True).stdout


def wait_until(condition: Any, what: str) -> None:
    """Poll a condition, and exit if it does not come true."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            sys.exit(f"timed out after {PATIENCE_SECONDS:g} s waiting until: {what}")
        time.sleep(0.2)


def pack(folder: Path, file: Path) -> None:
    """The node's whole folder; whose user it was is left out."""

    def nobodys(entry: tarfile.TarInfo) -> tarfile.TarInfo | None:
        entry.uid = entry.gid = 0
        entry.uname = entry.gname = ""
        return None if Path(entry.name).name in LEFT_OUT else entry

    with tarfile.open(file, "w:xz", preset=9) as archive:
        archive.add(folder, "node", filter=nobodys)


if __name__ == "__main__":
    main()
