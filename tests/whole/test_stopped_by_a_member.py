"""One member's server deletes the ledger's stream: the others see it, and go on without that member."""

import asyncio
import json
import os
import secrets
import signal
import tomllib
from contextlib import ExitStack
from pathlib import Path

import nats
import pytest
import tomli_w
from consortium import Consortium, done, level, running
from scenes.nodes.running_node import as_data, until
from scenes.tooling.waits import while_progressing

from node.consortium.network.loader import load_network
from node.consortium.setup.cards import make_member
from node.consortium.setup.node_folder import write_node

OTHERS = ("sp1", "sp2")
TOGETHER = (*OTHERS, "sp4")

pytestmark = pytest.mark.timeout(400)


def test_two_go_on_without_the_third(tmp_path: Path) -> None:
    """With a fourth that nobody could vote for yet. What clients sent meanwhile is confirmed, each once."""
    with running(tmp_path) as consortium, ExitStack() as stack:
        consortium.report(1)
        until(lambda: consortium.statuses("sp2") == ["NMAT"])
        asyncio.run(delete_stream(consortium.folder("sp3")))
        consortium.allocate("sp2", 1)
        for sp in OTHERS:
            until(lambda sp=sp: any("was deleted or lost" in text for text in findings(consortium, sp)))
            consortium.daemons[sp].end()
        rebuild(consortium, tmp_path / "statement.toml")
        join_in_clear(consortium)
        for sp in TOGETHER:
            consortium.daemons[sp].start()
            stack.callback(consortium.daemons[sp].end)
        until(lambda: consortium.statuses("sp1") == ["MAGR"])
        for sp in OTHERS:
            consortium.told("network", "remove", "sp3", consortium.folder(sp))
        for sp in OTHERS:
            consortium.told(
                "network", "admit", consortium.folder("sp4") / "member.toml", consortium.folder(sp)
            )
        level(consortium, *TOGETHER)
        until(lambda: [findings(consortium, sp) for sp in TOGETHER] == [[], [], []])


async def delete_stream(folder: Path) -> None:
    """Delete the stream, as an operator can after giving their own server another configuration."""
    server, ledger = folder / "data" / "nats", tomllib.loads((folder / "node.toml").read_text())["ledger"]
    text = (server / "nats.conf").read_text()
    assert '"$JS.API.STREAM.DELETE.LEDGER"' in text
    (server / "nats.conf").write_text(text.replace("STREAM.DELETE.LEDGER", "STREAM.DELETE.NONE"))
    os.kill(int((server / "nats.pid").read_text()), signal.SIGHUP)
    address, password = f"nats://127.0.0.1:{ledger['client_port']}", (server / "client.password").read_text()
    async with while_progressing():
        while True:
            client = await nats.connect(address, user="yakujo", password=password.strip())
            try:
                answer = await client.request("$JS.API.STREAM.DELETE.LEDGER", b"", timeout=1)
            except nats.errors.Error:  # the server has not read its configuration again yet
                continue
            finally:
                await client.close()
            reply = json.loads(answer.data)  # an earlier request may have succeeded after its timeout
            assert reply.get("success") or reply["error"]["description"] == "stream not found"
            return


def findings(consortium: Consortium, sp: str) -> list[str]:
    found: list[str] = as_data("status", consortium.folder(sp))["findings"]
    return found


def rebuild(consortium: Consortium, file: Path) -> None:
    """Rebuild the ledger. The member with the longer archive proposes."""
    folders = sorted(
        map(consortium.folder, OTHERS), key=lambda one: as_data("ledger", "rebuild", one)["sequence"]
    )
    done("ledger", "rebuild", folders[1], "--propose", file)
    done("ledger", "rebuild", folders[0], "--sign", file)
    for folder in folders:
        done("ledger", "rebuild", folder, "--apply", file)


def join_in_clear(consortium: Consortium) -> None:
    """A new secret and new routes, for three servers that cannot know one another's certificates."""
    newcomer, founder = consortium.folder("sp4"), consortium.folder("sp1")
    make_member(newcomer, "sp4", [], None)
    write_node(newcomer, load_network(founder / "network.toml"), consortium.settings("sp4"), "unused" * 4)
    (newcomer / "generation.toml").write_bytes((founder / "generation.toml").read_bytes())
    secret = secrets.token_hex(32)
    ports = {sp: consortium.settings(sp).ledger.cluster_port for sp in TOGETHER}
    for sp in TOGETHER:
        folder = consortium.folder(sp)
        (folder / "keys" / "cluster.secret").write_text(secret)
        tree = tomllib.loads((folder / "node.toml").read_text())
        tree["ledger"]["routes"] = [f"127.0.0.1:{port}" for other, port in ports.items() if other != sp]
        tree["ledger"]["route_tls"] = False
        (folder / "node.toml").write_text(tomli_w.dumps(tree))
