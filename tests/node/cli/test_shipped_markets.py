"""A new network has the shipped markets and calendars, however it is founded."""

import json
import tomllib
from datetime import date, time
from pathlib import Path

import pytest
from scenes.nodes.running_node import yakujo

from node.consortium.network.loader import load_network
from node.consortium.setup.package_data import shared_folder
from node.consortium.setup.shipped_markets import with_shipped_markets
from node.core.store.store import STORE_FILE, close_store, open_store

SHIPPED = shared_folder("conf") / "markets"
MARKETS = {
    "Tokyo": "JPX",
    "United States": "US",
    "London": "LONDON",
    "Euro area": "T2",
    "Switzerland": "ZURICH",
    "Canada": "TORONTO",
    "Hong Kong": "HONGKONG",
    "Australia": "SYDNEY",
    "Sweden": "STOCKHOLM",
    "Norway": "OSLO",
    "Denmark": "COPENHAGEN",
    "International": "T2",
}
ALONE = ("--alone", "--bic", "SPBBJPJT", "--name", "first", "--time-zone", "Asia/Tokyo")


@pytest.fixture
def node(tmp_path: Path) -> Path:
    assert yakujo("init", tmp_path / "sp1", *ALONE).returncode == 0
    return tmp_path / "sp1"


def found_by_plan(folder: Path, plan: str) -> Path:
    yakujo("init", folder, "--member", "--sp", "sp1")
    (folder / "plan.toml").write_text(f'name = "planned"\nreplicas = 1\n{plan}')
    made = yakujo(
        "network",
        "assemble",
        folder / "plan.toml",
        folder / "member.toml",
        "--output",
        folder / "network.toml",
    )
    assert made.returncode == 0, made.stderr
    yakujo("network", "sign", folder)
    return folder


def test_a_new_network_has_the_markets_also_for_past_trades(node: Path, tmp_path: Path):
    assert yakujo("init", tmp_path / "trial").returncode == 0
    for folder in (node, found_by_plan(tmp_path / "planned", ""), tmp_path / "trial"):
        network = load_network(folder / "network.toml")
        assert {one.name: one.calendar for one in network.markets} == MARKETS
        assert {one.from_trade_date for one in network.markets} == {date(2026, 1, 1)}
        assert "has no market" not in yakujo("check", "--json", folder).stdout


def test_check_mentions_a_network_without_markets(tmp_path: Path):
    checks = json.loads(yakujo("check", "--json", found_by_plan(tmp_path / "sp1", "markets = []")).stdout)
    assert ["has no market" in one["text"] for one in checks if one["subject"] == "markets"] == [True]


def test_a_plan_keeps_its_own_markets_calendars_and_deadlines():
    london = tomllib.loads((SHIPPED / "london.toml").read_text())["market"] | {"name": "CREST"}
    jpx = {"name": "JPX", "first": date(2026, 1, 1), "last": date(2026, 12, 31)}
    plan = {"markets": [london], "calendars": [jpx], "deadlines": [{"remind_at": [time(17)]}]}
    whole = with_shipped_markets(plan)
    times = {one["name"]: one["remind_at"] for one in whole["markets"]}
    assert times.keys() == MARKETS.keys() - {"London"} | {"CREST"}
    assert (times["Tokyo"], times["United States"]) == ([time(17)], [time(19), time(21)])
    assert [one for one in whole["calendars"] if one["name"] == "JPX"] == [jpx]


def test_proposing_a_shipped_file_again_submits_nothing(node: Path, tmp_path: Path):
    (node / "data").mkdir(exist_ok=True)
    close_store(open_store(node / "data" / STORE_FILE), node / "data" / STORE_FILE)
    for name in ("calendar-us.toml", "united-states.toml"):
        again = yakujo("propose", "master-data", SHIPPED / name, node, "--json")
        assert (again.returncode, json.loads(again.stdout)["in_effect"]) == (0, True)
    assert "already has market Tokyo" in yakujo("data", "apply", SHIPPED / "tokyo.toml", node).stdout
    (tmp_path / "later.toml").write_text('[market]\nname = "Tokyo"\nremind_at = [17:00:00]\n')
    assert "already has" not in yakujo("data", "apply", tmp_path / "later.toml", node, "--dry-run").stdout


@pytest.mark.parametrize(("days", "settles", "count"), [(2, "2027-10-13", 1), (1, "2027-10-12", 0)])
def test_rules_try_notes_a_cycle_that_its_market_has_left(tmp_path: Path, node: Path, days, settles, count):
    rules = (shared_folder("conf") / "rules.toml").read_text().replace('"JPX"', '"T2"')
    (tmp_path / "rules.toml").write_text(rules.replace("days = 2", f"days = {days}"))
    (tmp_path / "trade.toml").write_text(
        'side = "buy"\ntrade_date = 2027-10-11\nisin = "DE0007164600"\ncurrency = "EUR"\nquantity = 100\n'
        'price = 20\nfunds = [{ account = "F1", quantity = 100 }]\n'
    )
    text = yakujo("rules", "try", tmp_path / "rules.toml", tmp_path / "trade.toml", "--node", node).stdout
    assert f"settlement date: {settles}" in text
    assert " ".join(text.split()).count("the cycle of Euro area is T+1 from 2027-10-11 on") == count


@pytest.mark.parametrize(("text", "words"), [(None, "has no markets"), ("name = 1", "other.toml")])
def test_a_folder_of_other_files_is_refused(node: Path, tmp_path: Path, text, words):
    (node / "data").mkdir(exist_ok=True)
    close_store(open_store(node / "data" / STORE_FILE), node / "data" / STORE_FILE)
    (tmp_path / "other").mkdir()
    if text:
        (tmp_path / "other" / "other.toml").write_text(text)
    refused = yakujo("propose", "master-data", tmp_path / "other", node)
    assert (refused.returncode, words in " ".join(refused.stderr.split())) == (2, True)
