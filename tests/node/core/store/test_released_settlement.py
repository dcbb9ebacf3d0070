"""A released node's archived day, instructions, SSIs and upload layout all work after an upgrade."""

import csv
import json
import re
import sqlite3
import sys
from contextlib import closing
from pathlib import Path

import pytest
from aiohttp import ClientSession, DummyCookieJar
from scenes.nodes.running_node import Daemon, as_data, until, yakujo
from scenes.page.page_browser import Browser
from scenes.releases.released_nodes import (
    RELEASED,
    at_recorded_time,
    missing,
    unpacked,
    vote_for_new_messages,
    with_free_ports,
)
from scenes.releases.released_settlement import add_ssi, open_invitation, read_instructions, upload_trade
from scenes.settlement.settlement_views import confirmation

from node.core.store.history import include_archived
from node.core.store.store import STORE_FILE, close_store, open_store, read_store

COUNT = "SELECT COUNT(*) FROM instruction WHERE standing = ?"
RUN_AT = """
import dataclasses, sys
from adapters.clock import SYSTEM_CLOCK as real, use_clock
from node.__main__ import main
offset = int(sys.argv.pop(1)) - real.microseconds()
with use_clock(dataclasses.replace(real, microseconds=lambda: real.microseconds() + offset)):
    main()
"""
pytestmark = pytest.mark.xdist_group("running node")


@pytest.fixture(params=sorted(RELEASED.glob("*/settlement.tar.xz")), ids=lambda path: path.parent.name)
def node(request: pytest.FixtureRequest, tmp_path: Path) -> Path:
    folder = unpacked(request.param, tmp_path) / "node"
    with_free_ports([folder])
    return folder


@pytest.mark.heavy
def test_live_and_archived_records_are_whole(node: Path, tmp_path: Path):
    store = node / "data" / STORE_FILE
    close_store(open_store(store), store)
    with at_recorded_time(json.loads((node / "expected" / "stats.json").read_text(encoding="utf-8"))):
        for name, command in (("trades", "list"), ("stats", "stats"), ("trace", "history J-SETTLED")):
            expected = json.loads((node / "expected" / f"{name}.json").read_text(encoding="utf-8"))
            assert list(missing(expected, as_data("trade", *command.split(), node))) == []
    for command in (("audit",), ("scrub",), ("prove", "--output", tmp_path, "J-SETTLED")):
        done = yakujo("ledger", *command, node)
        assert done.returncode == 0, done.stdout + done.stderr
    assert count_instructions(node, "settled") == 0, "the settled trade has left the live store"
    with closing(read_store(store)) as connection, include_archived(connection):
        assert connection.execute(COUNT, ("settled",)).fetchone()[0] == 1


async def test_settlement_and_uploads_continue(node: Path, tmp_path: Path):
    sent = read_instructions(node)
    async with ClientSession(cookie_jar=DummyCookieJar(), headers={"Connection": "close"}) as session:
        with continue_on_recorded_day(node) as daemon:
            vote_for_new_messages(node)
            user = await open_invitation(session, yakujo("user", "invite", "trial", node).stdout)
            approver = await open_invitation(session, yakujo("user", "invite", "approver", node).stdout)
            assert "SAFE-F1" in (await user.get("/settlement")).text
            await check_fund_export(user, node)

            wrong = [find_reference(text) for text in sent if "UNIT/16000," in text]  # 10,000 are agreed
            until(lambda: list_differing_instructions(node) == wrong)

            preview = (await user.get(await upload_trade(user, 200))).text
            assert 'id="answers"' not in preview, "the saved layout answers every question"
            assert "Example Securities" in preview

            [live] = [text for text in sent if "UNIT/2000," in text]
            answer = tmp_path / "live.fin"
            answer.write_bytes(confirmation(find_reference(live), 2000, 5_620_000, "SAFE-F1"))
            daemon.drop("custodian", answer)
            until(lambda: count_instructions(node, "settled") == 1)

            assert count_instructions(node, "incomplete") == 1
            await add_ssi(user, approver, "F2")
            until(lambda: len(read_instructions(node)) > len(sent))
    assert len(read_instructions(node)) == len(sent) + 1, "the upgrade resends and cancels nothing"
    [released] = set(read_instructions(node)) - set(sent)
    for field in (":36B::SETT//UNIT/3000,", ":97A::SAFE//SAFE-F2", ":19A::SETT//JPY8460000,"):
        assert field in released


def continue_on_recorded_day(node: Path) -> Daemon:
    """Run the node from the time of its last block. On later days an SSI releases no overdue instruction."""
    with closing(sqlite3.connect(node / "data" / STORE_FILE)) as connection:
        [last] = connection.execute("SELECT MAX(time) FROM archive").fetchone()
    return Daemon(node, program=(sys.executable, "-c", RUN_AT, str(last)))


async def check_fund_export(user: Browser, node: Path) -> None:
    """Compare the export with the release's own, for the trades that the release got right."""
    texts = (
        (node / "expected" / "funds.csv").read_text(encoding="utf-8"),
        (await user.get("/funds.csv")).text,
    )
    before, after = (
        list(csv.DictReader(line for line in text.splitlines() if "PARTS" not in line)) for text in texts
    )
    assert len(before) == 4
    before[3] |= {"Price (yours)": "3100", "Price currency (yours)": "JPY"}  # omitted without amounts
    assert list(missing(before, after)) == []


def find_reference(instruction: str) -> str:
    return re.findall(r"SEME//(\w+)", instruction)[0]


def list_differing_instructions(node: Path) -> list[str]:
    query = "SELECT key FROM alarm WHERE key LIKE 'instruction differs/%' AND cleared IS NULL"
    with closing(read_store(node / "data" / STORE_FILE)) as connection:
        return [key.rpartition("/")[2] for (key,) in connection.execute(query)]


def count_instructions(node: Path, state: str) -> int:
    with closing(read_store(node / "data" / STORE_FILE)) as connection:
        return connection.execute(COUNT, (state,)).fetchone()[0]
