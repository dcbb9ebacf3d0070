"""A network that release 0.9.0 founded is told of the new markets, and adopts them by the printed command."""

import json
import re
import shlex
import subprocess
from contextlib import ExitStack
from datetime import date, time
from pathlib import Path
from unittest.mock import patch

import pytest
from api_firms import build_earlier_program
from consortium import CONF, SERVED, Consortium, done, level
from scenes.nodes.running_node import YAKUJO, Daemon, as_data, free_ports, until, yakujo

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
        until(lambda: "upgrade is not final" in str(as_data("status", node)["market_notices"]))
        done("node", "finalize", node)
        settings.write_text(f'ignore_shipped = ["Norway"]\n{settings.read_text()}')
        done(*find_command(checked.stdout), "--wait", "120")
        assert list_new(node) == NEW - {"Norway"}
        assert as_data("status", node)["market_notices"] == []
        assert "markets" not in yakujo("check", node).stdout
        assert "has every update" in done(*find_command(checked.stdout))


def test_members_adopt_them_while_one_still_runs_the_earlier_release(earlier: str, tmp_path: Path):
    network = Consortium(tmp_path)
    with patch("node.consortium.setup.shipped_markets.get_shipped_folder") as folder:
        folder.return_value = Path(earlier).parents[2] / "conf" / "markets"
        plan = with_shipped_markets({"contract": "matching/8"})  # the earlier release's newest
    network.found(**plan)
    sp1, sp2, sp3 = map(network.folder, SERVED)
    network.daemons["sp3"].program = (earlier,)
    with ExitStack() as stack:
        for sp in SERVED:
            network.daemons[sp].start()
            stack.callback(network.daemons[sp].end)
        for sp in SERVED:
            network.daemons[sp].wait_until_it_runs()
        level(network, "sp1", "sp2")

        assert "repeat this once calendar OSLO has its votes" in follow_notice(sp1)
        assert "waits for the other members' votes" in follow_notice(sp1)
        for node in (sp2, sp1):
            level(network, "sp1", "sp2")
            assert "sp3 ignores the holidays of a bond's currency" in follow_notice(node)
        alone = yakujo("propose", "master-data", CONF / "markets" / "international.toml", sp1)
        assert (alone.returncode != 0, "wait for the upgrade" in " ".join(alone.stderr.split())) == (
            True,
            True,
        )
        listing = [earlier, "network", "decisions", sp3]
        until(
            lambda: (
                subprocess.run(listing, capture_output=True, text=True, check=True).stdout.count("OSLO") > 2
            )
        )
        assert list_new(sp1) == NEW - {"International"}
        assert "because the release of sp3 ignores" in as_data("status", sp1)["market_notices"][-1]

        last = network.daemons["sp3"]
        last.end()
        last.program = (YAKUJO,)
        last.start()
        last.wait_until_it_runs()
        until(lambda: yakujo("node", "finalize", sp3).returncode == 0)
        until(lambda: "market International for" in follow_notice(sp3))
        level(network, *SERVED)
        follow_notice(sp1)
        level(network, *SERVED)
        assert [list_new(one) for one in (sp1, sp2, sp3)] == [NEW] * 3
        assert as_data("status", sp2)["market_notices"] == []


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
