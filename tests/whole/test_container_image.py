"""The container image confirms the README's trade across replaced containers, and instructs it once.

It is built on a Debian root from debootstrap, which needs root and Debian's packages. YAKUJO_IMAGE names one
that `make image` has built already.
"""

import asyncio
import json
import os
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import psutil
import pytest
from scenes.nodes.running_node import free_ports
from scenes.tooling.optional_programs import find_program
from scenes.tooling.waits import until

ROOT = Path(__file__).parents[2]
USER = 10001
SETTLEMENT = {
    "決済場所": "JJSDJPJT",
    "証券会社決済代理人": "EXSCJPJT",
    "証券会社保管口座": "9000001",
    "運用会社決済代理人": "CUSTJPJT",
    "運用会社保管口座": "1234567",
}

pytestmark = [
    pytest.mark.skipif(
        not (find_program("buildah") and find_program("debootstrap", "/usr/sbin") and os.geteuid() == 0),
        reason="it needs buildah, debootstrap and root",
    ),
    pytest.mark.release,
    pytest.mark.timeout(1800),
]


def wait_until(condition) -> None:
    asyncio.run(until(condition, 180))


def buildah(*arguments: object) -> str:
    return subprocess.check_output(["buildah", *map(str, arguments)], text=True).strip()


@pytest.fixture
def image(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[str]:
    monkeypatch.setenv("BUILDAH_ISOLATION", "chroot")
    if built := os.environ.get("YAKUJO_IMAGE"):
        yield built
        return
    work = tmp_path / "build"
    settings = tmp_path / "storage.conf"
    settings.write_text(f'[storage]\ndriver = "vfs"\ngraphroot = "{work}/graph"\nrunroot = "{work}/run"\n')
    monkeypatch.setenv("CONTAINERS_STORAGE_CONF", str(settings))
    empty = buildah("from", "scratch")
    debootstrap = find_program("debootstrap", "/usr/sbin")
    subprocess.run([debootstrap, "--variant=minbase", "bookworm", buildah("mount", empty)], check=True)
    buildah("commit", "--rm", empty, "localhost/debian-root")
    subprocess.run(["make", "image", "BUILDER=buildah", "BASE=localhost/debian-root"], cwd=ROOT, check=True)
    yield "localhost/yakujo"
    shutil.rmtree(work)


class Container:
    """A new container of the image, with the commands that the image declares."""

    def __init__(self, image: str, volume: Path) -> None:
        self._config = json.loads(buildah("inspect", "--type", "image", image))["Docker"]["config"]
        self._name = buildah("from", "--pull-never", image)
        [place] = self._config["Volumes"]
        self._run = ["run", "--volume", f"{volume}:{place}", self._name, "--"]

    def yakujo(self, *arguments: object) -> str:
        """Run a command, and return its output."""
        return buildah(*self._run, *self._config["Entrypoint"], *arguments)

    def is_healthy(self) -> bool:
        """Run the health check."""
        _, *command = self._config["Healthcheck"]["Test"]
        return subprocess.run(["buildah", *self._run, *command], check=False).returncode == 0

    @contextmanager
    def running(self) -> Iterator["Container"]:
        """Run the node, stop it as a container engine does, and remove the container."""
        assert not self.is_healthy()
        with subprocess.Popen(
            ["buildah", *self._run, *self._config["Entrypoint"], *self._config["Cmd"]]
        ) as engine:
            try:
                wait_until(self.is_healthy)
                yield self
            finally:
                inside = psutil.Process(engine.pid).children(recursive=True)
                [first] = [process for process in inside if process.name() == "tini"]
                user = first.uids().effective
                first.terminate()
        assert (engine.returncode, user) == (0, USER)
        assert not psutil.wait_procs(inside, timeout=10)[1]
        buildah("rm", self._name)


def put(path: Path, content: bytes) -> None:
    draft = path.with_suffix(".tmp")
    draft.write_bytes(content)
    os.chown(draft, USER, USER)
    draft.rename(path)


def test_a_replaced_container_is_the_same_host(image: str, tmp_path: Path):
    volume = tmp_path / "volume"
    volume.mkdir()
    os.chown(volume, USER, USER)
    samples, exchange = volume / "samples", volume / "exchange"
    first = Container(image, volume)
    first.yakujo("init", ".", "--port", free_ports(3))
    put(volume / "clients/custodian.toml", (ROOT / "conf/clients/custodian.toml").read_bytes())

    def list_sent(client: str) -> list[bytes]:
        return [path.read_bytes() for path in sorted((exchange / client / "out").glob("[!.]*"))]

    with first.running():
        put(exchange / "broker-files/in/report.fix", (samples / "report.fix").read_bytes())
        put(exchange / "manager-cp932/in/allocations.csv", (samples / "one_yen_off.csv").read_bytes())
        wait_until(lambda: b"2846" in b"".join(list_sent("broker-files")))
        assert "Differs, 1 of 2 funds matched" in first.yakujo("trade", "history", "A20261120-1")

    heading, *rows = (samples / "corrected.csv").read_text("cp932").splitlines()
    lines = [",".join((heading, *SETTLEMENT)), *(",".join((row, *SETTLEMENT.values())) for row in rows), ""]
    with Container(image, volume).running():
        put(exchange / "manager-cp932/in/corrected.csv", "\r\n".join(lines).encode("cp932"))
        wait_until(lambda: b"".join(list_sent("custodian")).count(b"{2:I541") == 2)
    instructions = list_sent("custodian")
    assert b":19A::SETT//JPY28486300," in b"".join(instructions)

    for path in (exchange / "custodian/out").iterdir():
        path.unlink()
    with Container(image, volume).running():
        answers = len(list_sent("manager-cp932"))
        put(exchange / "manager-cp932/in/again.csv", "\r\n".join(lines).encode("cp932"))
        wait_until(lambda: len(list_sent("manager-cp932")) > answers)
    assert list_sent("custodian") == []
