"""The page in a process of its own: what people do there is done by the node that has started it."""

import asyncio
import re
from datetime import timedelta
from pathlib import Path

import pytest
from aiohttp import ClientSession, DummyCookieJar
from scenes.ledger.rule_agreements import agree
from scenes.messages.messages import block, file, report
from scenes.nodes.http_scene import listening
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import INVESTOR, SERVED, founded
from scenes.nodes.running_node import PATIENCE_SECONDS, free_ports
from scenes.nodes.scene import in_folder, running
from scenes.page.page_browser import Page

from canonical.rules import Rules
from node.consortium.setup.node_folder import write_toml
from node.consortium.setup.page_settings import PageSettings
from node.consortium.setup.user_files import read_user_files
from node.pipeline.replica.assembly import business_date
from node.web.page.child import PageSupervisor
from node.workflow.action_handlers.dispatcher import ActionDispatcher
from node.workflow.users.sessions import PageSessions


@pytest.mark.process
@pytest.mark.real_time
async def test_the_pages_own_process_has_the_node_do_it(tmp_path: Path):
    found = in_folder(tmp_path / "nodes", MemoryLedger())
    for node in found.nodes.values():
        node.network = founded(SERVED)
        node.desk = ActionDispatcher(node.settings, node.network)
        node.today = business_date(node.network)
    node, port = found.sp2, free_ports(1)
    (tmp_path / "people").mkdir()
    (tmp_path / "people" / "tanaka.toml").write_text(
        f'full_name = "Tanaka"\ninstitution = "{INVESTOR}"\nroles = ["act"]\n'
    )
    write_toml(tmp_path / "network.toml", node.network)
    changes = {"page": PageSettings(port=port), "network_file": tmp_path / "network.toml"}
    settings = node.settings.model_copy(update=changes)
    settings._file = tmp_path / "node.toml"
    settings = settings.with_users(read_user_files(settings._file))
    async with running(found):
        await found.settled()
        # Signed rules are stored encrypted. Without them the page could not offer to accept figures.
        await agree(found, found.sp1, Rules(), node.today + timedelta(days=7))
        await found.sp1.arrives("broker", report("B5", order="T5"))
        await found.sp2.arrives("investor", file(block("A5", order="T5", commission="50000")))
        await found.settled()
        child = PageSupervisor(settings, node.network)
        child.desk = node.desk
        serving = asyncio.create_task(child.run())
        try:
            await listening(port, PATIENCE_SECONDS)
            async with ClientSession(cookie_jar=DummyCookieJar()) as session:
                page = Page(None, PageSessions(node.folder), session, port)
                browser = page.browser()
                await browser.sign_in(page.sign_ins, "tanaka")
                text = (await browser.get("/trades/A5")).text
                forms = re.findall(
                    r'action="(/trades/\w+/act)".*?name="offer" value="(\w+)"', text, re.DOTALL
                )
                path, offer = forms[0]
                assert (await browser.post(path, offer=offer)).to.endswith("?told=done")
                assert (await browser.post(path, offer="unknown")).to.endswith("?told=changed")
                say = path.replace("/act", "/say")
                assert (await browser.post(say, saying="note", text="x" * 65_420)).status == 409
                # JSON writes a control character in six bytes, so this request is far above 64 KiB.
                assert (await browser.post(say, saying="note", text="x" + "\x01" * 20_000)).status == 303
                assert (await browser.post(say, saying="note", text="Called.")).to.endswith("done#notes")
        finally:
            serving.cancel()
            await asyncio.gather(serving, return_exceptions=True)
