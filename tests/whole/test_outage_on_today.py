"""A clerk's browser at real daemons, while the custodian's SFTP server is down, and when it rejects."""

import asyncio
import re
import shutil
import socket
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

import pytest
from custodian_outage import agree_and_wait, cancel, expect, start_providers
from playwright.sync_api import Page, sync_playwright
from playwright.sync_api import expect as expect_page
from scenes.nodes.running_node import free_ports, until
from scenes.peers.sshd import Sshd
from scenes.settlement.instructed_custodians import status
from scenes.trading.contradicted_trades import list_quantities

from node.workflow.users.sessions import PageSessions
from scripts.page_pictures import CHROMIUM

expect_page.set_options(timeout=90_000)  # a guard against hangs
pytestmark = [
    pytest.mark.browser,
    pytest.mark.process,
    pytest.mark.timeout(600),
    pytest.mark.skipif(shutil.which(CHROMIUM) is None, reason="needs Debian's chromium"),
]
TAKEN_OVER, REJECTED = 1, 2


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as made:
        yield made


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def sign_in(stack: ExitStack, data: Path, port: int) -> Page:
    playwright = stack.enter_context(sync_playwright())
    browser = playwright.chromium.launch(executable_path=CHROMIUM, args=["--no-sandbox"])
    stack.callback(browser.close)
    tab = browser.new_context(base_url=f"http://127.0.0.1:{port}", locale="en-GB").new_page()
    tab.set_default_timeout(90_000)
    tab.goto(f"/sign-in/{PageSessions(data).create_link('tanaka')}")
    tab.wait_for_url("/")
    return tab


def test_today_shows_the_outage_and_then_the_custodians_rejection(tmp_path: Path, stack: ExitStack):
    server, port = Sshd(tmp_path / "custodian"), free_ports(1)
    firms = start_providers(tmp_path, stack, server, page_port=port)
    agree_and_wait(firms, TAKEN_OVER, REJECTED)
    until(lambda: is_listening(port))
    tab = sign_in(stack, firms.network.folder("sp2") / "data", port)
    rows = tab.locator("table.queue tbody tr")

    tab.goto("/?tab=custodian")
    expect_page(rows).to_contain_text(["has not reached your custodian yet"] * 2)
    tab.get_by_role("link", name=f"CONFIRM-{TAKEN_OVER}").click()
    tab.get_by_role("button", name="Take over: I instruct by hand").click()
    expect_page(tab.locator("#funds")).to_contain_text("yours to instruct by hand")

    with ThreadPoolExecutor() as other:  # the browser's loop runs in this thread
        other.submit(asyncio.run, server.start()).result()
    expect(server, list_quantities(REJECTED), [])
    tab.goto("/?tab=custodian")
    expect_page(rows.filter(has_text="has not reached")).to_have_count(0)

    tab.goto("/")
    reference = re.search(r"SEME//(\S+)", min(server.home.glob("out/[!.]*.fin")).read_text())[1]
    rejection = status(reference, "IPRC//REJT\r\n:16R:REAS\r\n:24B::REJT//SAFE\r\n:16S:REAS")
    server.put("answer.fin", rejection)
    row = rows.filter(has_text=f"CONFIRM-{REJECTED}")
    expect_page(row).to_contain_text("Your custodian rejects the instruction")
    expect_page(row).to_contain_text("does not know the securities account")

    cancel(firms, TAKEN_OVER)
    tab.goto(f"/trades/CONFIRM-{TAKEN_OVER}")
    expect_page(tab.locator("#funds")).to_contain_text("yours to cancel by hand")
