"""A network that release 0.9.0 founded is told of the new markets, and adopts them by the printed command."""

import json
import re
import shlex
import subprocess
from datetime import date, time
from pathlib import Path
from unittest.mock import patch

import pytest
from api_firms import build_earlier_program
from consortium import done
from scenes.nodes.running_node import Daemon, as_data, free_ports, until, yakujo

from node.consortium.setup.settings import load_settings
from node.consortium.setup.shipped_markets import with_shipped_markets
from node.reporting.inspection.store_reader import load_current_network

pytestmark = [pytest.mark.timeout(600), pytest.mark.process]
NEW = {"Sweden", "Norway", "Denmark", "International"}


@pytest.fixture(scope="module")
def earlier() -> str:
    return build_earlier_program("e716302a3")


def find_command(output: str) -> list[str]:
    [line] = re.findall(r"(?m)^ +yakujo (propose .*)$", output)
    return shlex.split(line)


def follow_notice(node: Path) -> str:
    """Run the command that `status` prints, and return all its output in one line."""
    result = yakujo(*find_command(yakujo("status", node).stdout), "--wait", "120")
    print(result.stderr, result.stdout)
    assert result.returncode == 0
    return " ".join(f"{result.stderr} {result.stdout}".split())


def use_free_page_port(node: Path) -> Path:
    settings = node / "node.toml"
    settings.write_text(re.sub(r"(?m)^port = \d+", f"port = {free_ports(1)}", settings.read_text()))
    return settings


def list_new(node: Path) -> set[str]:
    return {one.name for one in load_current_network(load_settings(node / "node.toml")).markets} & NEW


def test_a_lone_provider_adopts_the_new_markets(earlier: str, tmp_path: Path):
    node = tmp_path / "my node"
    subprocess.run([earlier, "init", node, "--port", str(free_ports(3))], check=True, capture_output=True)
    settings = use_free_page_port(node)
    with Daemon(node, program=(earlier,)):  # until it has announced its release, it counts as a new node
        listing = [earlier, "network", "decisions", node, "--json"]
        until(
            lambda: json.loads(subprocess.run(listing, capture_output=True, check=True).stdout)["installed"]
        )
    checked = yakujo("check", node)
    assert checked.returncode == 0
    assert "new markets Denmark, International, Norway, Sweden" in " ".join(checked.stdout.split())
    with Daemon(node):
        status = yakujo("status", node)
        assert (status.returncode, find_command(status.stdout)) == (0, find_command(checked.stdout))
        settings.write_text(f'ignore_shipped = ["Norway"]\n{settings.read_text()}')
        done(*find_command(checked.stdout), "--wait", "120")
        assert list_new(node) == NEW - {"Norway"}
        assert as_data("status", node)["market_notices"] == []
        assert "markets" not in yakujo("check", node).stdout
        assert "has every update" in done(*find_command(checked.stdout))


def test_an_update_of_a_cycle_and_of_holidays_keeps_the_rest(tmp_path: Path):
    node, eve, christmas = tmp_path / "node", date(2037, 12, 24), date(2037, 12, 25)
    crest = {"name": "CREST", "securities": ["GB", "JE"], "time_zone": "Europe/London", "calendar": "LONDON"}
    own = {
        "markets": [crest | {"remind_at": [time(17)], "cycles": [{"since": date(2015, 1, 1), "days": 2}]}],
        "calendars": [{"name": "T2", "first": date(2037, 12, 1), "last": christmas, "closed": [eve]}],
    }
    with patch(
        "node.consortium.setup.trial.with_shipped_markets", lambda one: with_shipped_markets(one | own)
    ):
        done("init", node, "--port", str(free_ports(3)))
    use_free_page_port(node)
    with Daemon(node):
        until(lambda: as_data("status", node)["size"] and not as_data("status", node)["outbox"])
        [notice] = as_data("status", node)["market_notices"]
        assert (
            f"T2 closed on {christmas}; calendar T2 open on {eve}; T+1 in market CREST from 2027-10-11"
            in notice
        )
        follow_notice(node)
        assert as_data("status", node)["market_notices"] == []
    network = load_current_network(load_settings(node / "node.toml"))
    market = network.markets[-1]
    assert (market.name, market.securities, market.remind_at) == ("CREST", ("GB", "JE"), (time(17),))
    assert [market.settlement_days(date(2027, 10, day)) for day in (8, 11)] == [2, 1]
    assert [one.closed for one in network.calendars if one.name == "T2"] == [(christmas,)]
