"""People change the book of standing details on the page: one proposes, another one approves."""

import re
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack

import pytest
import pytest_asyncio
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import INVESTOR, RIVAL
from scenes.nodes.scene import in_folder, running
from scenes.page.page_browser import Browser, Page, served_page
from scenes.page.page_forms import asking_of
from scenes.page.page_users import let_in, person
from scenes.page.page_views import sources_of

from node.workflow.action_handlers.dispatcher import ActionDispatcher

pytestmark = pytest.mark.asyncio(loop_scope="module")

PEOPLE = (
    person("tanaka", INVESTOR, "act", "approve"),
    person("suzuki", INVESTOR, "approve"),
    person("rival", RIVAL, "act", "approve"),
)
PATH = "/settlement"


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def page(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[Page]:
    """The investor's."""
    found = in_folder(tmp_path_factory.mktemp("details"), MemoryLedger())
    node = found.sp2
    node.desk = ActionDispatcher(node.settings, node.network)
    async with running(found), AsyncExitStack() as stack:
        await found.settled()
        let_in(node.folder, *PEOPLE)
        sources, changes = await stack.enter_async_context(sources_of(node))
        yield await stack.enter_async_context(
            served_page(node.folder, sources, changes, asking_of(node.desk))
        )


async def opened(page: Page, name: str) -> tuple[Browser, str]:
    browser = page.browser()
    await browser.sign_in(page.sign_ins, name)
    return browser, (await browser.get(PATH)).text


async def test_a_detail_is_proposed_by_one_and_approved_by_another(page: Page):
    browser, _ = await opened(page, "tanaka")
    form = {
        "account": "F1",
        "since": "2026-12-01",
        "place": "jjsdjpjt",
        "agent": "custjpjt",
        "safekeeping": "12345",
    }
    refused = await browser.post(PATH, **form | {"place": "nowhere", "safekeeping": "1" * 65})
    assert refused.status == 200
    assert set(re.findall(r'id="(\w+)-wrong"', refused.text)) == {"place", "safekeeping"}
    assert 'value="CUSTJPJT"' in refused.text
    assert (await browser.post(PATH, **form)).to.endswith("?told=proposed")
    own = (await browser.get(PATH)).text
    (change,) = re.findall(r'name="change" value="(\w+)"', own)
    assert 'name="approves"' not in own
    answer = {"change": change, "approves": "Y"}
    assert (await browser.post(f"{PATH}/answer", **answer)).to.endswith("?told=forbidden")

    other, text = await opened(page, "suzuki")
    assert f'href="{PATH}"><bdi>SSI<' in (await other.get("/")).text
    assert 'name="approves"' in text
    assert "12345" in text
    assert (await other.post(PATH, **form)).status == 403
    assert (await other.post(f"{PATH}/answer", **answer)).to.endswith("?told=done")
    assert 'name="change"' not in (text := (await other.get(PATH)).text)
    assert "12345" in text

    own = (await browser.get(PATH)).text
    (mark,) = re.findall(r"\?like=(\w+)", own)
    heads = re.findall(r'<th scope="col">([^<]+)', own)
    assert heads == ["For", "Settles from", "Place of settlement", "Agent", "Safekeeping account"], (
        "columns that nobody has filled would push the link to change an entry out of sight"
    )
    assert 'value="12345"' in (await browser.get(f"{PATH}?like={mark}")).text
    assert (await browser.post(PATH, **form | {"safekeeping": "99999"})).to.endswith("?told=proposed")
    text = (await other.get(PATH)).text
    assert text.index("99999") < text.index("12345")  # who approves sees what it takes the place of
    assert "12345" not in (await opened(page, "rival"))[1]
