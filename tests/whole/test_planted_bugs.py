"""A real node with a bug planted in all of its processes goes on, and resumes once the bug is gone."""

import re
from pathlib import Path

import pytest
from scenes.messages.messages import block, file, report
from scenes.nodes.running_node import Daemon, as_data, free_ports, until, yakujo

TRADES = 40  # in one file: enough for the parse and match workers to take part

# Raises where the arguments of a function mention one trade.
PLANTED = """
import importlib, os

module, _, name = os.environ["PLANTED_IN"].partition(":")
owner = importlib.import_module(module)
*classes, name = name.split(".")
for part in classes:
    owner = getattr(owner, part)
correct = getattr(owner, name)


def faulty(*values, **named):
    if os.environ["PLANTED_FOR"] in repr(values):
        raise IndexError
    return correct(*values, **named)


setattr(owner, name, faulty)
"""


def statuses(folder: Path) -> list[str]:
    return sorted(row["status"] for row in as_data("trade", "list", folder, "--limit", "100"))


def exchange(node: Daemon, folder: Path) -> None:
    """Both sides send all trades; the last one differs in a commission."""
    numbers = range(1, TRADES + 1)
    rows = folder / "allocations.csv"
    for number in numbers:
        (path := folder / f"{number}.fix").write_bytes(report(f"B-{number}", investor="EXAMJPJT"))
        node.drop("broker-files", path)
    differs = {TRADES: {"commission": "56900"}}
    rows.write_bytes(file(*(block(f"A-{n}", order=f"B-{n}", **differs.get(n, {})) for n in numbers)))
    until(lambda: len(statuses(node.folder)) == TRADES)
    node.drop("manager-cp932", rows)


@pytest.mark.parametrize("processes", [1, 4])
@pytest.mark.parametrize(
    ("place", "trigger", "kind", "mismatched"),
    [
        ("canonical.difference_words:in_japanese", "56900", None, 1),
        ("node.pipeline.clients.client:Client.read", "'A-40'", "message", 0),
        ("node.pipeline.clients.client:Client.answer", "56900", "answer", 1),
        ("canonical.contracts.matching.engine.comparison:diagnose", "56900", "matching", 0),
    ],
    ids=["wording", "reading", "writing", "matching"],
)
def test_a_node_goes_on_and_resumes(
    tmp_path: Path, processes: int, place: str, trigger: str, kind: str | None, mismatched: int
):
    folder = tmp_path / "node"
    assert yakujo("init", folder, "--port", str(free_ports(10))).returncode == 0
    settings = folder / "node.toml"
    settings.write_text(re.sub(r"(?m)^processes = \d+", f"processes = {processes}", settings.read_text()))
    (tmp_path / "sitecustomize.py").write_text(PLANTED)
    with Daemon(folder, {"PYTHONPATH": str(tmp_path), "PLANTED_IN": place, "PLANTED_FOR": trigger}) as node:
        exchange(node, tmp_path)
        until(lambda: statuses(folder).count("MAGR") == TRADES - 1)
        until(lambda: any("IndexError" in one["text"] for one in as_data("status", folder)["alarms"]))
        assert statuses(folder).count("MISM") == mismatched
        assert {one["kind"] for one in as_data("node", "retry", folder, "--list")} == (
            {kind} if kind else set()
        )
        assert yakujo("node", "retry", folder).returncode == (1 if kind else 0)
        assert "in faulty" in node.logged()
    assert node.process.returncode == 0
    with Daemon(folder):
        until(lambda: not as_data("node", "retry", folder, "--list"))
        until(lambda: statuses(folder) == ["MAGR"] * (TRADES - 1) + ["MISM"])
        answers = folder / "exchange" / "manager-cp932" / "out"
        until(lambda: any("56900" in one.read_text("cp932") for one in answers.glob("*.csv")))
        assert [one for one in as_data("status", folder)["alarms"] if "internal" in one["about"]] == []
