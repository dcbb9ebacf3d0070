"""A real node with both SFTP links: kills while files pass, and the operator's commands."""

import asyncio
import json
import shutil
import subprocess
import tomllib
from pathlib import Path
from typing import Any

import pytest
import tomli_w
from scenes.manual.manual_shell import check_pages
from scenes.nodes.running_node import PATIENCE_SECONDS, YAKUJO, Daemon, free_ports
from scenes.peers.folder_scene import names
from scenes.peers.sftp_server_client import Client
from scenes.peers.sshd import Sshd
from scenes.tooling.waits import until

from node.consortium.setup.package_data import shared_folder
from node.consortium.setup.settings import load_settings
from node.trials.ports import claim_ports
from scripts.manual_sections import read_section

ROOT = Path(__file__).parents[2]
SAMPLE = (shared_folder("conf") / "samples" / "allocations.csv").read_bytes()


def add_client(node: Path, example: str, link: dict[str, Any]) -> None:
    """Copy a shipped example into the node, with another [link]."""
    settings = tomllib.loads((shared_folder("conf") / "clients" / f"{example}.toml").read_text())
    (node / "clients" / f"{example}.toml").write_text(tomli_w.dumps(settings | {"link": link}))


def allocation(reference: str) -> bytes:
    return SAMPLE.replace(b"A20261120-1", reference.encode()).replace(b"ORDER-7203-1", reference.encode())


def answered(folder: Path) -> set[str]:
    """The references that the answers in a folder name."""
    rows = (row for file in folder.glob("out/*.csv") for row in file.read_text("cp932").splitlines()[1:])
    return {row.split(",")[1] for row in rows}


async def command(*arguments: str | Path) -> str:
    """Run a command, which must succeed, and return its output on one line."""
    done = await asyncio.to_thread(subprocess.run, [YAKUJO, *arguments], capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    return " ".join(done.stdout.split())


@pytest.mark.timeout(400)
async def test_a_node_that_is_killed_while_files_pass_has_each_trade_once(tmp_path: Path):
    node, uploader, server = tmp_path / "trial", Client(tmp_path / "uploader"), Sshd(tmp_path / "firm")
    await command("init", node, "--port", str(free_ports(3)))
    (node / "clients" / "manager-cp932.toml").unlink()
    add_client(node, "manager-sftp", server.link_settings(after_receipt="move", archive_folder="archive"))
    add_client(node, "manager-sftp-server", uploader.settings)
    uploader.message = allocation
    polled, uploaded = ({f"{letter}{number}" for number in range(24)} for letter in "PU")

    async def send_all() -> None:
        for one, other in zip(sorted(polled), sorted(uploaded), strict=True):
            server.put(f"{one}.csv", allocation(one))
            while not await asyncio.to_thread(uploader.upload_confirmed, other):  # noqa: ASYNC110 - a port
                await asyncio.sleep(0.1)

    daemon = Daemon(node)
    async with server:
        assert "logged in to 127.0.0.1" in await command("check", node)
        sending = asyncio.create_task(send_all())
        try:
            for count in (4, 12):
                daemon.start()
                await until(lambda count=count: len(server.names("archive")) >= count, PATIENCE_SECONDS)
                daemon.kill()
            daemon.start()
            await sending
            await until(lambda: (answered(server.home), answered(uploader.files)) == (polled, uploaded), 120)
            assert "SFTP manager-sftp at 127.0.0.1" in await command("status", node)
        finally:
            sending.cancel()
            daemon.end()
    trades = json.loads(await command("trade", "list", node, "--limit", "100", "--json"))
    assert sorted(one for trade in trades for one in trade["investor_references"]) == sorted(
        polled | uploaded
    )
    assert server.names("in") == server.names("error") == names(uploader.files / "error") == []
    await command("node", "shadow", "init", tmp_path / "shadow", "--of", node)
    shadowed = load_settings(tmp_path / "shadow" / "node.toml").clients
    assert [client.link.kind for client in shadowed] == ["copies"] * 3


@pytest.mark.xdist_group("running node")  # it uses the ports that the page shows
@pytest.mark.timeout(600)  # each command is a process of its own
def test_an_operator_connects_a_client_with_openpgp_by_the_manual(tmp_path: Path):
    if missing := [program for program in ("gpg", "sftp", "ssh-keygen") if shutil.which(program) is None]:
        pytest.skip(f"not installed: {', '.join(missing)}")
    page = read_section(ROOT / "docs" / "integrators" / "links.md#example-sftp-with-openpgp")
    (tmp_path / "page.md").write_text(page.replace("2222", str(claim_ports(1)[0])), encoding="utf-8")
    check_pages(tmp_path / "page.md")
