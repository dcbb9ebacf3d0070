"""The manual leads a lone broker from its FIX log to three guests and their MT543s."""

import asyncio
import re
import shutil
from pathlib import Path

from aiohttp import ClientSession, DummyCookieJar
from scenes.manual.manual_shell import CONF, ROOT, execute, shell_of
from scenes.nodes.running_node import Daemon, free_ports, until, yakujo
from scenes.page.page_browser import Browser
from scenes.peers.fix_peers import Inbox, deliver, free_port, running, session
from scenes.tooling.waits import while_progressing

from node.onboarding.fix_tools.recorded_log import read_fix_log
from scripts.manual_sections import read_section

PAGE = ROOT / "docs" / "start" / "first-provider.md#connect-a-broker-with-guests"
GUESTS = "/settings/guests"


def test_nine_commands_lead_to_three_guests_and_their_instructions(tmp_path: Path):
    shutil.copytree(CONF / "samples" / "guests", tmp_path / "broker")
    found, run, add = shell_of(PAGE)
    assert len((found + run + add).replace("\\\n", "").splitlines()) == 9
    assert run == "yakujo run sp1\n"
    node, port = tmp_path / "sp1", free_port()
    execute(found.replace("14222", str(free_ports(3))), tmp_path)
    with Daemon(node):
        printed = execute(add.replace("9876", str(port)), tmp_path)
        assert "Obstacle" not in printed
        assert "Active: broker, broker-custjpjt" in printed
        drafted = (node / "onboarding/broker.guests.csv").read_text(encoding="utf-8-sig")
        assert [one.split(",")[1:7] for one in drafted.splitlines()] == [
            one.split(",")[1:7] for one in read_block("csv").splitlines()
        ]
        asyncio.run(work(tmp_path, port, re.findall(r"(http://[^/]+)(/sign-in/\S+)", printed)))
    sent = read_instructions(node)
    assert all("{2:I543CUSTJPJT" in one and "GUEST" not in one for one in sent)
    assert set(re.findall(":95.::BUYR//.*", "".join(sent))) == {
        ":95P::BUYR//HINOJPJT",
        ":95Q::BUYR//Kaede Partners",
        ":95Q::BUYR//Sugi Family Office",
    }
    assert any(set(read_block("text").splitlines()) <= set(one.splitlines()) for one in sent)
    check_commands(node)


def check_commands(node: Path) -> None:
    """The commands say what the page says: the sponsor's staff have affirmed for the guest."""
    listed, explained, history = (
        " ".join(yakujo("trade", *command, node).stdout.split())
        for command in (["list"], ["explain", "B20261120-3"], ["history", "B20261120-3"])
    )
    for text in (listed, explained, history):
        assert "Entered by the sponsor: Ken Sato, approved by Yui Mori." in text
    assert "Agreed" in listed
    assert "Sugi Family Office: affirmed" in explained
    assert "Ken Sato (sato) of Example Securities, for Sugi Family Office" in history
    assert "Name the backup directory first" in " ".join(yakujo("backup", "take", node).stderr.split())


def read_block(language: str) -> str:
    return read_section(PAGE).partition(f"```{language}\n")[2].partition("```")[0]


def read_instructions(node: Path) -> list[str]:
    return [one.read_text(encoding="utf-8") for one in node.glob("exchange/broker-custjpjt/out/*.fin")]


async def work(folder: Path, port: int, links: list[tuple[str, str]]) -> None:
    """Report the log's trades, import their guests, and affirm for each."""
    broker = session("BROKER", "initiator", port, target_comp_id="YAKUJO")
    async with (
        while_progressing(120),
        running([broker], folder / "engine", Inbox()) as engine,
        ClientSession(cookie_jar=DummyCookieJar()) as http,
    ):
        sato, mori = users = [Browser(http, origin, origin) for origin, _ in links]
        for user, (_, link) in zip(users, links, strict=True):
            await user.get(link)
            assert (await user.post(link)).status == 303
        for one in read_fix_log(folder / "broker" / "broker.log").messages[2:]:
            await deliver(engine, "BROKER", f"line {one.line}", one.raw)
        link = await wait_for(sato, "/", f'{GUESTS}/new\\?code=SUGI[^"]+')
        form = (await sato.get(link.replace("&amp;", "&"))).text
        assert re.findall(r'name="(?:codes|account-\d)" value="(\w*)', form) == ["SUGI", "S1", "S2"]
        assert re.search('name="since-2"[^>]* value="(20 Nov 2026|2026-11-20)', form)
        assert (await sato.drop(GUESTS, "guests.csv", read_block("csv").encode())).to.endswith("proposed")
        await submit(mori, await wait_for(mori, GUESTS, rf"{GUESTS}/change\?id=\w+"), "change", approves="Y")
        for number in (1, 2, 3):
            trade = await wait_for(sato, f"/trades/B20261120-{number}", r'/guests/\w+/trades/[^"]+')
            await submit(sato, trade, "offer", reason="Abe by phone")
            await submit(mori, trade, "proposal", approves="Y")
        await asyncio.to_thread(until, lambda: len(read_instructions(folder / "sp1")) == 6)


async def wait_for(user: Browser, path: str, pattern: str) -> str:
    """Reload a page until it has a pattern, and return the match."""
    while not (found := re.search(pattern, (await user.get(path)).text, re.DOTALL)):  # noqa: ASYNC110 - polls
        await asyncio.sleep(0.2)
    return found[0]


async def submit(user: Browser, path: str, field: str, **typed: str) -> None:
    """Send a page's first form that has a field."""
    form = await wait_for(user, path, f'<form(?:(?!</form>).)*name="{field}".*?</form>')
    hidden = dict(re.findall(r'"hidden" name="(\w+)" value="([^"]*)', form))
    answer = await user.post(re.findall('action="([^"]+)', form)[0], **hidden | typed)
    assert answer.to.endswith(("proposed", "done")), answer.to


def test_a_table_with_client_codes_gives_an_import_too(tmp_path: Path):
    node, broker, sample = tmp_path / "sp1", "YAKUJOTRIALBROKER023", tmp_path / "trades.csv"
    execute(shell_of(PAGE)[0], tmp_path)
    text = (CONF / "samples/first/trades.csv").read_text(encoding="utf-8")
    sample.write_text(text.replace("Broker BIC", "Client").replace("EXSCJPJT", "SUGI"), encoding="utf-8")
    firm = ("--institution", broker, "--name", "Example Securities", "--role", "broker")
    marks = ("--answer=correction=page", "--answer=cancellation=page")  # its sample has no change
    done = yakujo("client", "add", "desk", node, "--sample", sample, *firm, *marks)
    assert (done.returncode, "Obstacle" in done.stdout) == (0, False), done.stdout + done.stderr
    rows = (node / "onboarding/desk.guests.csv").read_text(encoding="utf-8").splitlines()
    assert rows[1:] == [",SUGI,,,,F1,2026-11-20,,,", ",SUGI,,,,F2,2026-11-20,,,"]
