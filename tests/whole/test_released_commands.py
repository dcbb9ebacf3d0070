"""On the nodes of all releases, commands keep the previous release's exit codes and output for scripts."""

import csv
import json
import re
import shlex
from collections.abc import Iterator
from pathlib import Path

import pytest
from scenes.nodes.running_node import Daemon, as_data, until, yakujo
from scenes.releases.released_nodes import RELEASED, unpacked, vote_for_new_messages, with_free_ports
from scenes.releases.released_surface import lacking

TYPED = (RELEASED / "typed.txt").read_text(encoding="utf-8").splitlines()


@pytest.fixture(params=sorted(RELEASED.glob("*/node.tar.xz")), ids=lambda path: path.parent.name)
def release(
    request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> Iterator[Path]:
    """A release; in the current folder its node runs, with that release's mappings, beside its examples."""
    unpacked(request.param, tmp_path)
    unpacked(request.param.with_name("shipped.tar.xz"), tmp_path)
    with_free_ports([tmp_path / "node"])
    for client in (tmp_path / "node" / "clients").iterdir():
        text = client.read_text(encoding="utf-8")
        own = re.sub(r'^mappings = "', f'mappings = "{tmp_path}/mappings/', text, flags=re.MULTILINE)
        client.write_text(own, encoding="utf-8")
    monkeypatch.chdir(tmp_path)
    with Daemon(tmp_path / "node") as daemon:
        vote_for_new_messages(tmp_path / "node")
        for message in sorted(RELEASED.glob("messages/after/*/*"), key=lambda path: path.name):
            daemon.drop(message.parent.name, message)
        until(lambda: {"A20261120-1", "A20261120-7"} <= agreed())
        yield request.param.parent


def agreed() -> set[str]:
    """The investors' references of the trades that are agreed."""
    return {
        name
        for trade in as_data("trade", "list", "node", "--status", "MAGR")
        for name in trade["investor_references"]
    }


@pytest.mark.usefixtures("release")
def test_commands_do_what_they_did():
    """Each line of typed.txt has its exit code; what it prints as data has all that it had."""
    printed = json.loads((RELEASED / "surface" / "printed.json").read_text(encoding="utf-8"))
    for line in TYPED:
        code, _, *arguments = shlex.split(line)
        done = yakujo(*arguments)
        assert done.returncode == int(code), f"{line}\n{done.stdout}{done.stderr}"
        if "--json" in arguments and int(code) < 2:
            [told] = (
                told
                for name, told in printed["told"].items()
                if line[2:].startswith(name.removesuffix("--json"))
            )
            assert lacking(json.loads(done.stdout), told, printed["types"]) == [], line
    sheets = json.loads((RELEASED / "sheets.json").read_text(encoding="utf-8"))
    for name, columns in sheets.items():
        with Path("sheets", name).open(encoding="utf-8", newline="") as file:
            assert set(columns) <= set(next(csv.reader(file))), name
