"""The demo as a stranger starts it, and how it ends."""

import asyncio
import json
import os
import re
import signal
import subprocess
import sys
import time
from datetime import date, datetime, timedelta
from pathlib import Path
from typing import Any

import psutil
import pytest
from aiohttp import ClientSession, CookieJar
from lxml import etree, html
from scenes.messages.swift_mt_checker import faults
from scenes.nodes.running_node import as_data

from node.trials.demo.dates import TOKYO

COMMAND = (sys.executable, "-m", "node", "demo")
SECONDS_MAX = 600  # a guard against hangs
SHARED = os.environ.get("YAKUJO_SHARED")
ISO = ("head.001.001.02", "sese.023.002.11", "sese.020.002.07")

pytestmark = pytest.mark.timeout(900)


def test_a_day_is_confirmed_as_the_scenario_expects(tmp_path: Path):
    """Every message of each firm, in its own format, is answered as it must be, and nothing leaks."""
    folder = tmp_path / "kept"
    ended = subprocess.run(
        [*COMMAND, "--json", "--blocks", "100", "--seed", "7", "--days", "4", "--keep", str(folder)],
        capture_output=True,
        timeout=SECONDS_MAX,
        check=False,
    )
    report: dict[str, Any] = json.loads(ended.stdout)
    assert report["deviations"] == []
    assert (report["as_expected"], ended.returncode) == (True, 0)
    assert len({(head["entries"], head["chain"]) for head in report["heads"]}) == 1
    assert {story["story"] for story in report["stories"]} == {
        *("matched", "mismatched", "refused", "duplicate", "cancelled", "replaced")
    }
    assert report["guest_trades"] == 1
    assert (report["stories"][0]["story"], report["stories"][0]["blocks"]) == ("matched", 86)
    assert [proof["found"] for proof in report["secrecy"]] == [[], []]
    assert all(proof["found_at_party"] > 0 for proof in report["secrecy"])
    assert all(Path(place).exists() for client in report["clients"] for place in client["where"])
    assert processes_in(folder) == []
    assert report["instructions"] == len([*folder.glob("*/*-custodian/out/*")]) > 0
    assert wrong_instructions(folder) == {}
    assert all(words in str(report["instruments"]) for words in ("global custodian", "CUSIP"))
    days = as_data("trade", "stats", folder / "sp1")["days"]
    assert len(days) == 5
    assert days[-1]["trade_date"] == report["trade_date"]
    assert (
        timedelta(0) <= datetime.now(TOKYO).date() - date.fromisoformat(report["trade_date"]) < timedelta(7)
    )
    assert all(day["figures"]["on_time"] for day in days[:-1]), "they were matched on their own day"


def test_the_firms_see_the_day_that_was_played(tmp_path: Path):
    """With pages, too, all is as expected; the tour's links sign each user in, until Ctrl-C."""
    said = tmp_path / "said.txt"
    with said.open("wb") as output:
        demo = started_as_by_hand(
            "--stay", "--blocks", "20", "--days", "4", stdout=output, stderr=subprocess.STDOUT
        )
        try:
            deadline = time.monotonic() + SECONDS_MAX
            while "Ctrl-C ends the demo" not in (told := said.read_text()):
                assert demo.poll() is None, told
                assert time.monotonic() < deadline, told
                time.sleep(0.2)
            assert "Everything is as the scenario expects." in told
            [tour] = re.findall(r"http://\S+", told)
            clerk, lead, compliance, manager = (
                f"{tour}/as/{one}" for one in ("broker", "sato", "ito", "manager-a")
            )
            for address in (clerk, manager):
                assert "Today" in asyncio.run(signed_in(address))
            assert "Hanako Tanaka" in asyncio.run(signed_in(lead)), "her correction waits for approval"
            audit = asyncio.run(signed_in(compliance, "/audit"))
            assert "Ken Sato" in audit, "he has approved another"
            assert "Jan 1970" not in audit
            demo.send_signal(signal.SIGINT)
            assert demo.wait(timeout=SECONDS_MAX) == 0
        finally:
            demo.terminate()  # with all that it has started
            demo.wait(timeout=SECONDS_MAX)


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_nothing_is_left_behind_when_it_is_ended(number: signal.Signals, tmp_path: Path):
    """Ctrl-C or a `kill` ends the demo with all that it has started."""
    folder = tmp_path / "kept"
    demo = started_as_by_hand("--json", "--keep", str(folder), stdout=subprocess.DEVNULL)
    try:
        deadline = time.monotonic() + SECONDS_MAX
        while len(processes_in(folder)) < 6:  # three daemons and three nats-servers
            assert demo.poll() is None
            assert time.monotonic() < deadline
            time.sleep(0.1)
        demo.send_signal(number)
        assert demo.wait(timeout=SECONDS_MAX) != 0
    finally:
        demo.kill()
        demo.wait()
    assert processes_in(folder) == []


async def signed_in(address: str, path: str = "/") -> str:
    """Follow a link of the tour, and return the text of the page that it leads to."""
    async with (
        ClientSession(cookie_jar=CookieJar(unsafe=True), raise_for_status=True) as session,
        session.get(address, params={"to": path}) as response,
    ):
        assert response.url.path == path
        return html.fromstring(await response.text()).text_content()


def wrong_instructions(folder: Path) -> dict[str, list[str]]:
    """Return the violations of the standard in the custodians' instructions, by file."""
    found = {file.name: faults(file.read_bytes()) for file in folder.glob("*/*-custodian/out/*.fin")}
    if SHARED is not None:
        schemas = Path(SHARED) / "xsd"
        known = {name: etree.XMLSchema(etree.parse(schemas / f"{name}.xsd")) for name in ISO}
        for file in folder.glob("*/*-custodian/out/*.xml"):
            found[file.name] = []
            for part in etree.parse(file).getroot():
                schema = known[part.nsmap[None].rpartition(":")[2]]
                schema.validate(part)
                found[file.name] += map(str, schema.error_log)
    return {name: texts for name, texts in found.items() if texts}


def started_as_by_hand(*options: str, **streams: Any) -> subprocess.Popen[bytes]:
    """The demo as a terminal starts it: a shell's background job, as these tests may be, ignores Ctrl-C."""
    before = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        return subprocess.Popen([*COMMAND, *options], **streams)
    finally:
        signal.signal(signal.SIGINT, before)


def test_a_folder_in_use_is_refused(tmp_path: Path):
    """Somebody's files are never mixed with the demo's."""
    (tmp_path / "letter.txt").write_text("dear")
    ended = subprocess.run([*COMMAND, "--keep", str(tmp_path)], capture_output=True, text=True, check=False)
    assert ended.returncode == 2
    assert "is not empty" in ended.stderr


def processes_in(folder: Path) -> list[str]:
    """The command lines of all processes that work in `folder`."""
    listed = [process for process in psutil.process_iter(["cmdline"]) if process.pid != os.getpid()]
    lines = (" ".join(process.info["cmdline"] or ()) for process in listed)
    return [line for line in lines if str(folder) in line and "demo" not in line]
