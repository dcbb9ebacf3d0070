"""Three nodes as an earlier release left them are one network again: none can order anything alone."""

import asyncio
import json
import re
import subprocess
from pathlib import Path
from random import Random
from typing import Any

import pytest
from scenes.nodes.running_node import YAKUJO
from scenes.releases.released_nodes import MOVES_ON, missing, unpacked, vote_for_new_messages, with_free_ports

from node.trials.demo import Demo
from node.trials.demo.ledger_view import check_ledger_roots
from node.trials.demo.market import MANAGERS, PROVIDERS
from node.trials.demo.native_messages import BrokerReporting
from node.trials.demo.providers import DemoProvider
from node.trials.demo.random_trades import DemoTradeGenerator
from node.trials.demo.scenario import Scenario, ScenarioBlock
from node.trials.demo.stories import StoryBuilder

FIRST_BLOCK = 901  # beyond those that the nodes know
ALL = ("--limit", "1000")  # a node lists its latest trades only
_OWN_FOLDER = re.compile(r'(?<=_folder = ")/[^"]*(?=/sp\d/)')
_FIX_PORT = re.compile(r'kind = "fix".*^port = (\d+)', re.DOTALL | re.MULTILINE)

pytestmark = pytest.mark.timeout(300)


@pytest.fixture
def releases(shared_directory: Path) -> list[Path]:
    """List the folders of the kept networks and their messages."""
    return sorted(path.parent for path in shared_directory.glob("*/*/nodes.tar.xz"))


async def test_a_released_network_goes_on_where_it_was(releases: list[Path], tmp_path: Path):
    """Same trades, same statistics, the FIX sessions go on with their numbers, and new trades agree."""
    for release in releases:
        [network] = unpacked(release / "nodes.tar.xz", tmp_path / release.name).iterdir()
        async with Demo(_agreeing(), network, _providers) as demo:
            for sp in PROVIDERS:  # the start has changed the stores for this release
                trades = await _printed("list", network / sp, *ALL)
                assert list(missing(_read_recorded(release, sp, "trades"), trades)) == []
                stats = await _printed("stats", network / sp)
                assert list(missing(_read_recorded(release, sp, "stats"), stats, MOVES_ON)) == []
            await asyncio.to_thread(vote_for_new_messages, network / "sp1", network / "sp2")
            await demo.play()
            await demo.wait_for_progress(1.0)
            for sp in PROVIDERS:
                trades = await _printed("list", network / sp, *ALL)
                told = _read_recorded(release, sp, "trades")
                known = {trade["trade"] for trade in told}
                assert list(missing(told, [trade for trade in trades if trade["trade"] in known])) == []
                assert {trade["status"] for trade in trades if trade["trade"] not in known} == {"MAGR"}
            assert list(check_ledger_roots(tuple(demo.providers.values()))) == []


async def _printed(command: str, node: Path, *options: str) -> Any:
    """Return a `trade` command's JSON output, in a process of its own: FIX engines log in this one."""
    run = [YAKUJO, "trade", command, str(node), "--json", *options]
    done = await asyncio.to_thread(subprocess.run, run, capture_output=True, text=True, check=False)
    assert done.returncode in (0, 1), done.stderr
    return json.loads(done.stdout)


def _read_recorded(release: Path, sp: str, name: str) -> Any:
    return json.loads((release / "said" / f"{sp}-{name}.json").read_text(encoding="utf-8"))


def _providers(network: Path) -> tuple[DemoProvider, ...]:
    """The nodes, where they lie now, on ports that are free."""
    with_free_ports([network / sp for sp in PROVIDERS])
    found = []
    for sp in PROVIDERS:
        port = 0
        for file in (network / sp / "clients").iterdir():
            text = _OWN_FOLDER.sub(str(network), file.read_text(encoding="utf-8"))
            file.write_text(text, encoding="utf-8")
            port = max([port, *map(int, _FIX_PORT.findall(text))])
        found.append(DemoProvider(sp, network / sp, port))
    return tuple(found)


def _agreeing() -> Scenario:
    """One new trade of the broker's with each asset manager."""
    book = DemoTradeGenerator(Random(FIRST_BLOCK))
    blocks = [
        ScenarioBlock(number, manager.client, "matched")
        for number, manager in enumerate(MANAGERS, FIRST_BLOCK)
    ]
    for block, manager in zip(blocks, MANAGERS, strict=True):
        StoryBuilder(book, block, manager, BrokerReporting.REPORT).matched()
    return Scenario(tuple(blocks))
