"""Master data commands at a running node: previews, statement numbers and explicit removal."""

import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
from scenes.nodes.running_node import Daemon, as_data, free_ports, init_without_markets, until, yakujo

from adapters.links.http.access import generate_token

BROKER, MANAGER = "YAKUJOTRIALBROKER023", "YAKUJOTRIALFUNDS0017"


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """The folder of a running node with one open trade."""
    folder = tmp_path_factory.mktemp("apply") / "node"
    init_without_markets(folder, "--port", str(free_ports(3)))
    with Daemon(folder) as daemon:
        daemon.drop("broker-files", folder / "samples" / "report.fix")
        until(
            lambda: as_data("trade", "list", folder) and as_data("network", "decisions", folder)["installed"]
        )
        yield folder


def run(*arguments: str | Path, code: int = 0) -> str:
    done = yakujo(*arguments)
    assert done.returncode == code, done.stderr + done.stdout
    return done.stderr + done.stdout


def write(path: Path, text: str) -> Path:
    path.write_text(text)
    return path


def test_a_dry_run_lists_the_open_trade_of_a_fund_and_submits_nothing(node: Path, tmp_path: Path):
    file, history = (
        write(tmp_path / "a.toml", 'closed = [{ code = "F1" }]'),
        as_data("network", "members", node)["history"],
    )
    assert "give --identity" in run("data", "apply", file, node, code=2)
    command = ("data", "apply", file, node, "--identity", node / "institutions" / MANAGER, "--dry-run")
    [trade], [touched] = as_data("trade", "list", node), as_data(*command)["trades"]
    assert touched["trade"] == trade["trade"]
    assert run(*command).startswith("- fund F1\nOpen trades affected at this node: 1\n")
    assert as_data("network", "members", node)["history"] == history


def test_a_lists_columns_can_be_assigned(node: Path, tmp_path: Path):
    funds = write(tmp_path / "funds.csv", "Fund Code,Account Number\nF77,123\n")
    sign = ("propose", "own-data", node / "institutions" / MANAGER, funds, "--network", node)
    assert "either may be account" in run(*sign, code=2)
    assert "+ fund F77" in run(*sign, "--column", "account=Fund Code", "--output", tmp_path / "funds.json")
    listed = write(tmp_path / "listed.csv", "Kennung,Sector,Kind\nUS0378331005,Tech,share\n")
    columns = ("--column", "isin=Kennung", "--column", "ignored=Sector")
    assert "US0378331005" in run("propose", "master-data", listed, node, *columns)


def test_an_offline_signer_merges_with_a_snapshot_and_removes_nothing_without(node: Path, tmp_path: Path):
    identity, snapshot = node / "institutions" / BROKER, tmp_path / "snapshot.json"
    run("data", "apply", write(tmp_path / "bic.toml", 'bic = "NEWBJPJT"'), node, "--identity", identity)
    sign = ("propose", "own-data", identity, write(tmp_path / "name.toml", 'name = "Renamed"'), "--network")
    run("network", "members", node, "--snapshot", snapshot)
    run(*sign, snapshot, "--output", tmp_path / "merged.json")
    assert "-> Renamed" in run("firm", "submit", tmp_path / "merged.json", node)
    run(
        *sign,
        shutil.copy(node / "network.toml", tmp_path),
        "--number",
        "3",
        "--output",
        tmp_path / "bare.json",
    )
    assert "or give --number" in run(*sign, tmp_path / "network.toml", code=2)
    assert f"would remove {BROKER}: BIC NEWBJPJT" in run(
        "firm", "submit", tmp_path / "bare.json", node, code=2
    )
    assert "in force" in run("firm", "submit", tmp_path / "bare.json", node, "--replace")
    snapshot.write_text(snapshot.read_text().replace("NEWBJPJT", "ELSEJPJT"))
    assert "is damaged" in run(*sign, snapshot, "--output", tmp_path / "never.json", code=2)


def test_a_calendar_grows_year_by_year(node: Path, tmp_path: Path):
    days = '[calendar]\nname = "JPX"\nfirst = 2026-01-01\nlast = 2026-12-31\nclosed = [2026-11-23]'
    assert "affects no open trade" in run(
        "data", "apply", write(tmp_path / "o.toml", days.replace("JPX", "OSLO")), node
    )
    assert "Open trades affected" in run("data", "apply", write(tmp_path / "a.toml", days), node)
    extended = run("data", "calendar", "extend", "JPX", node, "--to", "2027")
    assert "+ calendar JPX: holiday 2027-01-11" in extended
    assert "affects no open trade" in extended
    later = write(tmp_path / "b.toml", days.replace("2026", "2028"))
    assert "from 2026-01-01 to 2028-12-31" in run("propose", "master-data", later, node)


def test_one_side_ends_a_relationship_and_sees_the_open_trade(node: Path, tmp_path: Path):
    sides, file = ("--broker", BROKER, "--investor", MANAGER, "--end", "2026-11-20"), tmp_path / "end.json"
    run(
        "propose",
        "relationship",
        node / "institutions" / MANAGER,
        *sides,
        "--network",
        node,
        "--output",
        file,
    )
    shown = run("firm", "submit", file, node)
    assert as_data("trade", "list", node)[0]["trade"] in shown
    assert "in force" in shown
    notice = "Example Asset Management has ended your relationship"
    assert notice in str(as_data("trade", "breaks", node, "--institution", BROKER))
    assert "has ended" not in str(as_data("trade", "breaks", node, "--institution", MANAGER))


def test_a_token_replaces_only_a_token(tmp_path: Path):
    settings = write(tmp_path / "client.toml", 'name = "api"')
    assert "holds no token" in run("keys", "api", settings, code=2)
    assert settings.read_text() == 'name = "api"'
    run("keys", "api", write(tmp_path / "token", generate_token()))


def test_a_reload_loads_new_keys_once(node: Path):
    run("keys", "add", node, "--institution", "YAKUJOTRIALNEWFD0044")
    assert run("reload", node) == "the keys of YAKUJOTRIALNEWFD0044 are added\n"
    assert "nothing has changed" in run("reload", node)


def test_a_calendar_does_not_overwrite_one_that_waits_in_the_outbox(tmp_path: Path):
    folder, days = tmp_path / "node", '[calendar]\nname = "OWN"\nfirst = 2026-01-01\nlast = 2026-12-31'
    init_without_markets(folder, "--port", str(free_ports(3)))
    with Daemon(folder):
        pass
    run("data", "apply", write(tmp_path / "a.toml", days), folder, "--no-wait")
    later = write(tmp_path / "b.toml", days.replace("2026", "2027"))
    assert "another change of calendar OWN waits" in run("data", "apply", later, folder, "--no-wait", code=2)
