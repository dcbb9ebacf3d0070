"""A member's standby with real daemons and nats-servers: set up, frozen host, takeover, return."""

import asyncio
import os
import re
import signal
from contextlib import closing, suppress
from http.client import HTTPConnection
from pathlib import Path

import pytest
from aiohttp import ClientError, ClientSession
from consortium import BROKER, SERVED, Consortium, done, running
from scenes.nodes.running_node import Daemon, as_data, free_ports, until, yakujo
from scenes.page.page_browser import Browser

from node.workflow.users.passwords import hash_password

pytestmark = pytest.mark.timeout(300)  # four daemons, and each command is a process of its own

PASSWORD = "correct horse battery staple"
PRIMARY = '\n[standby]\nhost = "a"\nprimary = true\n'


def set_up_standby(consortium: Consortium, ports: dict[str, int]) -> Daemon:
    """Restart sp1 as the host `a`, and make the host `b` from its backup, with the ports of sp4.

    ports: of each host's page. Its metrics have the next one.
    """
    root, active = consortium.root, consortium.daemons["sp1"]
    active.end()
    with (active.folder / "node.toml").open("a") as settings:
        settings.write(f"\n[page]\nport = {ports['a']}\n[metrics]\nport = {ports['a'] + 1}\n{PRIMARY}")
    active.start()
    done("keys", "reader", root / "reader", "--name", "vault")
    active.wait_until_it_runs()
    done("backup", "take", root / "vault", active.folder, "--reader", root / "reader" / "reader.toml")
    command = ("node", "standby", root / "vault", root / "b", "--key", root / "reader", "--host")
    assert "give the standby another name" in yakujo(*command, "a").stderr
    done(*command, "b")
    text, ledger = (root / "b" / "node.toml").read_text(), consortium.settings("sp4").ledger
    for step in (0, 1):
        text = text.replace(f"\nport = {ports['a'] + step}\n", f"\nport = {ports['b'] + step}\n")
    for name in ("client_port", "cluster_port", "monitor_port"):
        text = re.sub(rf"{name} = \d+", f"{name} = {getattr(ledger, name)}", text)
    (root / "b" / "node.toml").write_text(text)
    for part in ("in", "out", "error", "archive"):
        (root / "b" / "exchange" / "broker-files" / part).mkdir(parents=True, exist_ok=True)
    done("check", root / "b")
    return Daemon(root / "b")


def answers(host: Daemon) -> set[str]:
    return {path.name for path in (host.folder / "exchange" / "broker-files" / "out").iterdir()}


def host_of(host: Daemon) -> dict:
    return as_data("status", host.folder)["host"] or {}


def is_ready(page_port: int) -> bool:
    with closing(HTTPConnection("127.0.0.1", page_port + 1)) as connection:
        connection.request("GET", "/ready")
        return connection.getresponse().status == 200


def add_person(host: Daemon) -> None:
    (host.folder / "people").mkdir(exist_ok=True)
    file = host.folder / "people" / "sato.toml"
    file.touch(0o600)
    file.write_text(f'full_name = "Sato"\ninstitution = "{BROKER}"\npassword = "{hash_password(PASSWORD)}"\n')
    done("reload", host.folder)


def carry_settings_over(a: Daemon, b: Daemon) -> None:
    """Change a client on the active host only."""
    file = a.folder / "clients" / "broker-files.toml"
    file.write_text("missing_after_seconds = 77\n" + re.sub(r"missing_after_seconds.*", "", file.read_text()))
    assert "`yakujo reload` there first" in refusal("reload", b.folder, "--from-active")
    done("reload", a.folder)
    until(lambda: host_of(b)["settings_differ"] == ["client broker-files"])
    assert "clients/broker-files.toml: copied" in yakujo("reload", b.folder, "--from-active").stdout
    until(lambda: host_of(a)["settings_differ"] == [])
    for command in (
        ("propose", "takeover"),
        ("client", "resend", "broker-files"),
        ("user", "invite", "sato"),
    ):
        assert refusal(*command, b.folder).endswith("on the active host, a")


def read_people(host: Daemon) -> dict[str, str]:
    """The standby also copies a file that is still being written, so its name alone proves nothing."""
    return {path.name: path.read_text() for path in host.folder.glob("people/*.toml")}


async def can_sign_in(port: int) -> bool:
    address = f"http://127.0.0.1:{port}"
    async with ClientSession() as session:
        browser = Browser(session, address, address)
        with suppress(ClientError):
            await browser.get("/sign-in")
            await browser.post("/sign-in", name="sato", password=PASSWORD, to="/")
            return (await browser.get("/")).status == 200
    return False


def test_a_frozen_host_is_taken_over_and_returns_as_the_standby(tmp_path: Path):  # noqa: PLR0915 - one story
    with running(tmp_path) as consortium:
        ports = {"a": free_ports(2), "b": free_ports(2)}
        a, b = consortium.daemons["sp1"], set_up_standby(consortium, ports)
        b.start()
        try:
            until(lambda: host_of(b).get("behind_blocks") == 0)
            refused = yakujo("node", "takeover", b.folder)
            assert (refused.returncode, "propose takeover" in refused.stderr) == (1, True)
            for sp in ("sp2", "sp3"):
                done("propose", "takeover", consortium.folder(sp))
            consortium.report(1)
            until(lambda: answers(a) and host_of(b)["active_host"] == "a")
            assert (answers(b), host_of(b)["settings_differ"]) == (set(), [])
            assert "restored" not in yakujo("status", b.folder).stdout
            assert "monitoring URL" not in b.logged()
            add_person(a)  # after the backup
            until(lambda: read_people(b) == read_people(a) and is_ready(ports["a"]))
            assert not is_ready(ports["b"])
            carry_settings_over(a, b)

            frozen = (a.process.pid, int((a.folder / "data" / "nats" / "nats.pid").read_text()))
            try:
                for pid in frozen:
                    os.kill(pid, signal.SIGSTOP)
                before = answers(a)
                assert "backup_taken" not in b.logged()
                until(
                    lambda: yakujo("node", "takeover", b.folder).returncode == 0 or host_of(b)["epoch"] == 2
                )
                consortium.allocate("sp2", 1)
                b.wait_until_it_runs()
                consortium.daemons["sp1"] = b
                consortium.report(2)
                consortium.allocate("sp2", 2)
                until(lambda: len(found := consortium.statuses("b")) == 2 and found[0] == found[1])
                until(lambda: len(answers(b) - before) >= 3)
                until(lambda: is_ready(ports["b"]) and asyncio.run(can_sign_in(ports["b"])))
            finally:
                for pid in frozen:
                    os.kill(pid, signal.SIGCONT)
            until(lambda: host_of(a)["role"] == "standby" and consortium.statuses("sp1") == found_at(b))
            assert (answers(a), is_ready(ports["a"])) == (before, False)
            until(lambda: host_of(a)["active_host"] == "b")
            until(lambda: '"backup_taken"' in b.logged())
        finally:
            b.end()
    for sp in SERVED:
        done("ledger", "audit", consortium.folder(sp))
    done("ledger", "scrub", b.folder)


def found_at(host: Daemon) -> list[str]:
    return [row["status"] for row in as_data("trade", "list", host.folder)]


def refusal(*command: str | Path) -> str:
    ended = yakujo(*command)
    assert ended.returncode != 0, ended.stdout
    return " ".join((ended.stdout + ended.stderr).split())
