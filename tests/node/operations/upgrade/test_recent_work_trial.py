"""`yakujo check` tries this release on the work that earlier releases have stored, and on its own."""

import json
import re
import shutil
from collections import Counter
from contextlib import closing
from dataclasses import replace
from datetime import UTC, datetime, time, timedelta
from functools import partial
from pathlib import Path

import pytest
from scenes.nodes.network_setup import INVESTOR, keys_of
from scenes.nodes.running_node import yakujo
from scenes.nodes.scene import running
from scenes.releases.released_nodes import RELEASED, unpacked, with_free_ports
from scenes.stores.plain_store import open_sqlite
from scenes.trading.contradicted_trades import SOUND, TradeMessages, TwoProviders

from adapters.clock import SYSTEM_CLOCK, use_clock
from node.consortium.network.loader import load_network
from node.consortium.setup.package_data import shared_folder
from node.consortium.setup.settings import load_settings
from node.core.keys.keyring import KeyRing
from node.daemon.preflight import run_preflight
from node.daemon.trial_checks import describe_trial
from node.operations.upgrade import recent_work, trial
from node.operations.upgrade.instruction_trial import InstructionTrial
from node.operations.upgrade.message_comparison import MessageComparison
from node.operations.upgrade.recent_work import RecentArrival, SentInstruction
from node.operations.upgrade.trial import try_recent_work
from node.pipeline.clients.client import Client
from node.pipeline.clients.message_parser import MessageParser


def unpack(name: str, folder: Path) -> Path:
    return next(unpacked(RELEASED / f"{name}.tar.xz", folder).rglob("node.toml")).parent


def try_node(folder: Path, *, tries_all: bool = False) -> list[tuple[bool, str]]:
    settings = load_settings(folder / "node.toml")
    found = describe_trial(settings, load_network(settings.network_file), tries_all=tries_all)
    return [(one.is_warning, one.text) for one in found if one.coverage is None]


def read_coverage(folder: Path, *, tries_all: bool = False) -> dict[str, tuple[bool, str]]:
    """Return each client's line, with whether it is a warning."""
    settings = load_settings(folder / "node.toml")
    found = describe_trial(settings, load_network(settings.network_file), tries_all=tries_all)
    return {of.client: (is_warning, text.partition(": ")[2]) for is_warning, text, of in found if of}


def change_store(folder: Path, statement: str) -> None:
    with closing(open_sqlite(folder / "data/yakujo.db")) as store, store:
        assert store.execute(statement).rowcount


def change_mapping(folder: Path, client: str, mapping: str, old: str, new: str) -> None:
    """Make a client read otherwise, as another release's mapping would."""
    own = shutil.copytree(shared_folder("mappings"), folder / "own") / f"{mapping}.toml"
    assert old in own.read_text()
    own.write_text(own.read_text().replace(old, new))
    file = folder / f"clients/{client}.toml"
    file.write_text(file.read_text().replace('mappings = "', 'mappings = "../own/'))


@pytest.mark.parametrize(
    "name",
    [
        "bad4ff1/node",
        "7470dd4/node",
        "c50d628/settlement",
        "99d0822/provider",
        "596df27/mandates",
        "e716302/conflicts",
    ],
)
def test_ordinary_work_of_any_release_gets_no_warning_and_stays_unchanged(tmp_path: Path, name: str):
    folder = unpack(name, tmp_path)

    def read_files() -> dict[Path, bytes]:
        files = (one for one in folder.rglob("*") if one.is_file() and one.stat().st_size)
        return {one: one.read_bytes() for one in files if not one.name.endswith("-shm")}

    before = read_files()
    # The rows of a table of 0.6.0 gain a key, so the trial cannot find what was stored for them, and says so.
    untried = ["client unnumbered: no recent message"] * (name == "99d0822/provider")
    assert [text.partition(",")[0] for is_warning, text in try_node(folder) if is_warning] == untried
    assert read_files() == before


@pytest.mark.heavy
def test_check_counts_the_contradicted_trades_of_0_8_0_and_still_succeeds(tmp_path: Path):
    """Of four trades with two funds, one was cancelled and one busted. An affirmation accepts the third."""
    with_free_ports([folder := unpack("596df27/contradictions", tmp_path)])
    result = yakujo("check", folder, "--json")
    assert result.returncode == 0, result.stdout
    assert result.stdout.count("4 of 8 recent instructions would now be held") == 2
    assert "own message" in result.stdout


def test_a_new_need_of_a_depository_is_named(tmp_path: Path):
    folder = unpack("596df27/settlement", tmp_path)
    with (folder / "clients/custodian.toml").open("a") as file:
        file.write('[[profiles]]\nplaces = ["JJSDJPJT"]\nneeds = ["venue"]\n')
    [(is_warning, text)] = try_node(folder)
    assert is_warning
    assert "client custodian: 2 of 2 recent instructions would now be held" in text
    assert "place of trade" in text


@pytest.mark.parametrize(
    ("old", "new", "effect", "cause"),
    [
        ('at = "75"', 'at = "9075"', "rejected", "9075"),
        ('"buy"', '"sold"', "could not be tried", "sold"),
        (
            '{ "1" = "buy", "2" = "sell", "3" = "buy", "4" = "sell", "5" = "sell", "6" = "sell" } #'
            ' including short sales\nwritten_as = { buy = "1", sell = "2" }',
            '{ "2" = "buy", "1" = "sell" }',
            "read differently",
            "side was buy, and is now sell",
        ),
    ],
    ids=["rejected", "unusable", "other side"],
)
def test_another_reading_is_named(tmp_path: Path, old: str, new: str, effect: str, cause: str):
    folder = unpack("596df27/node", tmp_path)
    change_mapping(folder, "broker-files", "fix44/AS", old, new)
    (is_warning, text), *others = try_node(folder)
    assert (is_warning, effect in text, cause in text) == (True, True, True), text
    # With the sides swapped, a cancellation no longer fits the trade that the ledger has.
    others = [one for _, one in others if "was tried" not in one]
    assert ["other side than this cancellation" in one for one in others] == [True] * ("side" in cause)


def test_a_file_that_is_rejected_whole_counts_its_trades(tmp_path: Path):
    folder = unpack("596df27/node", tmp_path)
    with closing(open_sqlite(folder / "data/yakujo.db")) as store, store:
        store.execute(
            "UPDATE raw SET digest = lower(hex(randomblob(32))), bytes = x'ff' WHERE client = 'manager-cp932'"
        )
    [(_, text)] = try_node(folder)
    assert text.startswith("client manager-cp932")
    assert "would now be rejected" in text


@pytest.mark.parametrize(
    ("owner", "method", "effect"), [(Client, "instruct", "held"), (MessageParser, "_ready", "rejected")]
)
def test_a_bug_in_a_reader_or_writer_is_found(tmp_path: Path, monkeypatch, owner, method: str, effect: str):
    monkeypatch.setattr(owner, method, lambda *_: 1 / 0)
    assert f"would now be {effect}" in try_node(unpack("596df27/settlement", tmp_path))[0][1]


LARGE = """UPDATE raw SET digest = lower(hex(randomblob(32))), bytes = zeroblob(2200000)
    WHERE client = 'manager-cp932'"""


def test_a_clients_newest_file_is_tried_although_it_exceeds_the_shared_budget(tmp_path: Path):
    change_store(folder := unpack("596df27/node", tmp_path), LARGE)
    [(is_warning, text)] = try_node(folder)
    assert (is_warning, text.startswith("client manager-cp932"), "would now be rejected" in text) == (
        True,
    ) * 3
    assert read_coverage(folder)["broker-files"] == (False, "tried 6 of 6 messages and 0 of 0 instructions")


def test_a_client_of_which_nothing_was_tried_gets_a_warning_with_the_remedy(tmp_path: Path, monkeypatch):
    monkeypatch.setattr(recent_work, "NEWEST_BYTES_MAX", 2_000_000)
    change_store(folder := unpack("596df27/node", tmp_path), LARGE)
    [(is_warning, text)] = try_node(folder)
    assert (is_warning, text.startswith("client manager-cp932"), "--try-all" in text) == (True, True, True)
    assert read_coverage(folder)["manager-cp932"] == (True, "tried 0 of 2 messages and 0 of 0 instructions")
    [(_, text)] = try_node(folder, tries_all=True)
    assert "2 of 2 recent messages would now be rejected" in text


def test_a_client_without_recent_messages_gets_a_warning(tmp_path: Path):
    folder = unpack("596df27/node", tmp_path)
    change_store(folder, "UPDATE raw SET received = received - 8 * 86400000000 WHERE client GLOB '*932'")
    change_store(
        folder,
        "UPDATE raw SET received = (SELECT MAX(received) FROM raw) WHERE id = (SELECT MAX(id) FROM raw)",
    )
    [(is_warning, text)] = try_node(folder)
    assert (is_warning, text.startswith("client manager-cp932: nothing was tried")) == (True, True), text


def test_a_custodian_of_which_no_instruction_was_tried_gets_a_warning(tmp_path: Path, monkeypatch):
    monkeypatch.setattr(recent_work, "INSTRUCTIONS_MAX", 0)
    is_warning, text = read_coverage(unpack("596df27/settlement", tmp_path))["custodian"]
    assert (is_warning, text.endswith("0 of 2 instructions")) == (True, True)


def test_neither_many_messages_nor_large_files_crowd_a_client_out():
    """Beside each one's newest, the three share 2 MB. A message counts as at least 2 kB."""
    sizes = {"busy": [300] * 20_000, "files": [300_000] * 50, "quiet": [300] * 30}
    arrivals = (RecentArrival(0, client, size, 1) for client, own in sizes.items() for size in own)
    chosen = Counter(one.client for one in recent_work.sample_arrivals(arrivals))
    assert chosen["quiet"] == 30
    assert chosen["files"] >= 4
    assert chosen["busy"] >= 450
    assert chosen.total() <= 1_003


def test_each_custodian_has_the_same_share_however_many_depositories_it_serves():
    places = {"global": 400, "local": 1}
    sent = (
        SentInstruction("I", 0, name, str(n % count)) for name, count in places.items() for n in range(900)
    )
    chosen = recent_work.sample_instructions(sent)
    assert Counter(one.client for one in chosen) == {"global": 250, "local": 250}
    assert len({one.place for one in chosen}) == 250


@pytest.mark.parametrize(
    "limit", ["ARRIVALS_MAX", "ARRIVAL_BYTES_MAX", "INSTRUCTIONS_MAX", "HISTORY_BYTES_MAX"]
)
def test_all_is_tried_in_batches_within_each_limit(tmp_path: Path, monkeypatch, limit: str):
    folder, batches = unpack("596df27/mandates", tmp_path), []
    whole, copy = try_node(folder), trial.copy_extract
    monkeypatch.setattr(recent_work, limit, 1)
    monkeypatch.setattr(trial, "copy_extract", lambda *given: (batches.append(given[1]), copy(*given)))
    assert try_node(folder, tries_all=True) == whole
    assert "8 of 8 instructions" in whole[0][1]
    assert max(len(one.instructions if limit[0] in "IH" else one.arrivals) for one in batches) == 1


def test_a_sample_says_that_it_is_one(tmp_path: Path, monkeypatch):
    monkeypatch.setattr(recent_work, "INSTRUCTIONS_MAX", 3)
    [(is_warning, text)] = try_node(unpack("596df27/mandates", tmp_path))
    assert (is_warning, "3 of 8 instructions" in text, "--try-all" in text) == (False, True, True), text


@pytest.mark.parametrize(
    ("owner", "name"),
    [(trial, "copy_extract"), (MessageComparison, "find_difference"), (InstructionTrial, "try_instruction")],
)
def test_a_fault_in_the_trial_is_no_ok(tmp_path: Path, monkeypatch, owner, name: str):
    monkeypatch.setattr(owner, name, lambda *_: 1 / 0)
    folder = unpack("596df27/settlement", tmp_path)
    found = try_node(folder)
    assert "could not be tried: ZeroDivisionError" in found[0][1]
    assert all(is_warning for is_warning, _ in (*found, *read_coverage(folder).values()))


@pytest.mark.heavy
def test_check_prints_a_line_for_each_client_and_adds_the_counts_to_its_json(tmp_path: Path):
    with_free_ports([folder := unpack("596df27/node", tmp_path)])
    assert re.search(r"^ok +broker-files +tried 6 of 6 +- *$", yakujo("check", folder).stdout, re.MULTILINE)
    checks = json.loads(yakujo("check", folder, "--try-all", "--json").stdout)
    counts = {"messages_tried": 6, "messages": 6, "instructions_tried": 0, "instructions": 0}
    assert {"client": "broker-files", **counts} in [one.get("coverage") for one in checks]


STATED = {"settlement": {"investor": {"agent": "CUSTJPJT", "account": "7001"}}}


@pytest.mark.parametrize(
    ("reference", "old", "new", "difference"),
    [
        ("ALLOCATE-1", "", "", None),
        ("ALLOCATE-1", '"7001"', '"7002"', "fund settlement investor account was 7001, and is now 7002"),
        (
            "ALLOCATE-1",
            ', "account": "7001"',
            "",
            "fund settlement investor account was 7001, and is now empty",
        ),
        ("AGAIN-1", '"2845.5"', '"2846.5"', "block price value was 2845.5, and is now 2846.5"),
    ],
    ids=["unchanged, and the broker's account from its SSI", "another account", "no account", "a correction"],
)
async def test_accounts_and_corrections_are_compared(
    tmp_path: Path, reference: str, old: str, new: str, difference: str | None
):
    firms = TwoProviders(tmp_path)
    _, first = TradeMessages().write(1, "allocate")
    first["allocations"][0] |= STATED
    async with running(firms.scene):
        for message in (first, first | {"reference": "AGAIN-1", "replaces": "ALLOCATE-1"}):
            await firms.nodes[INVESTOR].arrives("desk", json.dumps({"messages": [message]}).encode())
            await firms.scene.settled()
        await firms.play(1, "confirm")
    # Other bytes under the same digest stand for another reading.
    firms.nodes[INVESTOR].change(
        "UPDATE raw SET bytes = CAST(replace(CAST(bytes AS TEXT), ?, ?) AS BLOB)"
        " WHERE instr(bytes, CAST(? AS BLOB))",
        *(old, new, f'"reference": "{reference}"'),
    )
    reports = [
        try_recent_work(node.settings, node.network, partial(KeyRing, node.keys))
        for node in firms.nodes.values()
    ]
    assert [(one.messages.total(), one.faults) for one in reports] == [(2, {}), (1, {})]
    warnings = [text for one in reports for text in one.iter_warnings()]
    assert [f"1 like {reference}: {difference}" in text for text in warnings] == [True] * bool(difference), (
        warnings
    )


async def test_a_later_request_is_no_reason_to_warn(tmp_path: Path):
    firms = TwoProviders(tmp_path)
    node = firms.nodes[INVESTOR]
    async with running(firms.scene):
        await firms.play(1, SOUND)
        await firms.play(2, f"{SOUND} cancel")
        report = try_recent_work(node.settings, node.network, lambda: KeyRing(keys_of(node.sp)))
    assert (report.messages, report.instructions) == ({"desk": 5}, {"custodian": 4})
    assert list(report.iter_warnings()) == []


@pytest.mark.heavy
async def test_a_calendar_is_named_from_60_days_before_its_end(tmp_path: Path):
    settings = load_settings(unpack("596df27/node", tmp_path) / "node.toml")
    calendar = load_network(settings.network_file).calendars[0]
    for days_left, is_named in ((61, False), (60, True), (-1, True)):
        moment = datetime.combine(calendar.last - timedelta(days=days_left), time(3), UTC).timestamp()
        with use_clock(replace(SYSTEM_CLOCK, microseconds=lambda moment=moment: int(moment) * 10**6)):
            warnings = [one.text for one in await run_preflight(settings) if one.verdict == "warning"]
        assert (f"calendar {calendar.name} ends on {calendar.last}" in str(warnings)) == is_named
