"""An oversized upload is rejected with its own limit, in the user's language."""

from pathlib import Path

import pytest
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import INVESTOR
from scenes.nodes.scene import in_folder, running
from scenes.page.page_browser import served_page
from scenes.page.page_users import let_in, person
from scenes.page.page_views import sources_of

from node.pipeline.clients.blotter_folder import DRAFT, BlotterFolder
from node.workflow.uploads import blotter_upload

pytestmark = pytest.mark.filterwarnings("ignore:Sending a large body")  # of the tests' own client
LIMITS = {  # the file's size, and the limit in the manual
    "/compare": (25_000_000, "20 MB"),
    "/send": (6_000_000, "5 MB"),
    "/rules/tariffs/any": (5_000_000, "2 MB"),
    "/settlement/import": (6_000_000, "5 MB"),
    "/settings/guests": (2_000_000, "1 MB"),
}


@pytest.fixture
async def clerk(tmp_path: Path):
    async with running(in_folder(tmp_path, MemoryLedger())) as scene:
        let_in(scene.sp2.folder, person("tanaka", INVESTOR, "act"))
        async with (
            sources_of(scene.sp2) as (sources, changes),
            served_page(scene.sp2.folder, sources, changes) as page,
        ):
            browser = page.browser()
            await browser.sign_in(page.sign_ins, "tanaka")
            await browser.get("/compare")
            browser.blotters = BlotterFolder(sources.settings.data_folder, INVESTOR)
            yield browser


async def test_each_upload_names_its_limit_in_both_languages(clerk):
    for language, text in (("en", "The limit here is {}."), ("ja", "上限は {} です")):
        await clerk.get(f"/language/{language}")
        for path, (size, limit) in LIMITS.items():
            refused = await clerk.drop(path, "large.csv", b"x" * size)
            assert (refused.status, text.format(limit) in refused.text) == (413, True), (language, path)


async def test_a_body_without_a_length_has_its_own_routes_limit(clerk):
    async def chunks():
        yield b"x" * 100_000

    headers = {"Origin": clerk.origin, "Content-Type": "application/x-www-form-urlencoded"}
    refused = await clerk._ask("POST", "/settlement", chunks(), headers)
    assert (refused.status, "65 kB" in refused.text) == (413, True)


async def test_a_blotter_with_too_many_rows_is_read_once_and_not_kept(clerk, monkeypatch: pytest.MonkeyPatch):
    reads, read_table = [], blotter_upload.read_table
    monkeypatch.setattr(blotter_upload, "read_table", lambda *given: reads.append(1) or read_table(*given))
    head = b"Trade Date,Broker,Side,ISIN,Fund,Quantity,Price\n"
    refused = await clerk.drop(
        "/compare", "books.csv", head + b"2026-11-20,B,Buy,JP3633400001,F1,1,5\n" * 100_001
    )
    assert ("100,000" in refused.text.partition('role="alert"')[2][:300], "data-still" in refused.text) == (
        True,
        True,
    )
    assert (len(reads), clerk.blotters.list_names(DRAFT)) == (1, [])
