"""Every route of the page, also one that is added later, asks who opens it and what that person may see."""

import re
from collections.abc import AsyncIterator

import pytest
import pytest_asyncio
from scenes.messages.messages import block, file, report
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import INVESTOR, RIVAL
from scenes.nodes.scene import in_folder, running
from scenes.page.page_browser import Page, served_page
from scenes.page.page_users import let_in, person
from scenes.page.page_views import sources_of

from adapters.links.http.call import Route
from node.pipeline.clients.permissions import Permission
from node.web.page.shell.views import PageView
from node.web.page.sign_in_view import SECOND_FACTOR_PATH

pytestmark = pytest.mark.asyncio(loop_scope="module")
MARK = "Toyota"  # stands on each page that shows something of the trade
OPEN = {"/guest", "/join", "/sign-in", "/sign-in/{secret}", "/static/{name}", "/language/{language}"}
OF_ONESELF = {"/sign-out", SECOND_FACTOR_PATH, "/settings/notices"}  # what everybody does
PEOPLE = (
    person("tanaka", INVESTOR),
    person("rival", RIVAL),
    person("operator", "", "operate"),
)


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def page(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[Page]:
    """Of a node that serves two asset managers; one of them has a trade that differs."""
    async with running(in_folder(tmp_path_factory.mktemp("page"), MemoryLedger())) as scene:
        await scene.sp1.arrives("broker", report("B1", order="T1"))
        await scene.sp2.arrives("investor", file(block("A1", order="T1", commission="50000")))
        await scene.settled()
        let_in(scene.sp2.folder, *PEOPLE)
        async with (
            sources_of(scene.sp2) as (sources, changes),
            served_page(scene.sp2.folder, sources, changes) as found,
        ):
            yield found


def guarded(page: Page, method: str = "GET") -> list[Route]:
    """All that are not for everybody."""
    return [route for route in page.site.routes() if route.path not in OPEN and route.method == method]


def address(route: Route | PageView) -> str:
    """Of the one trade, where the route is of one."""
    return re.sub(r"\{\w+(:[^}]*)?\}", "A1", route.path)


async def test_public_routes_show_nothing_of_a_trade(page: Page):
    assert {route.path for route in page.site.routes() if route.is_open} == OPEN


async def test_a_node_has_no_route_or_word_of_the_demos_tour(page: Page):
    assert [route.path for route in page.site.routes() if "tour" in route.path] == []
    browser = page.browser()
    await browser.sign_in(page.sign_ins, "tanaka")
    for path, status in (("/", 200), ("/trades/A1", 200), ("/tour", 404), ("/static/tour.js", 404)):
        shown = await browser.get(path)
        assert shown.status == status, path
        assert not re.search(r"\btour\b", shown.text, re.IGNORECASE), path


async def test_a_user_who_has_not_signed_in_is_sent_to_do_so(page: Page):
    stranger, gone = page.browser(), page.browser()
    await gone.sign_in(page.sign_ins, "tanaka")
    page.sign_ins.end(next(iter(gone.cookies.values())))
    for browser in (stranger, gone):
        for route in guarded(page):
            shown = await browser.get(address(route))
            assert (shown.status, shown.to[:12]) == (303, "/sign-in?to="), route.path
            by_itself = await browser.get(address(route), **{"Sec-Fetch-Mode": "cors"})
            assert by_itself.status == 401, route.path
        for route in guarded(page, "POST"):
            await browser.get("/sign-in")
            assert (await browser.post(address(route))).status == 401, route.path


async def test_each_view_is_for_who_has_its_right(page: Page):
    """Operators see no trade, and staff of institutions nothing of the node."""
    for name in ("tanaka", "operator"):
        browser, who = page.browser(), page.sign_ins.roster.entries[name].person
        await browser.sign_in(page.sign_ins, name)
        for view in page.site.views:
            if view.path == "/changes":  # it goes on
                continue
            shown = await browser.get(address(view))
            if view.path == "/" and name == "operator":  # who has no Today begins elsewhere
                assert (shown.status, shown.to) == (303, "/node")
                continue
            status = shown.status
            assert (status == 403) == (not view.is_open_to(who)), (name, view.path)
            assert status in {200, 403, 404}, (name, view.path)
    assert all(view.right is not None for view in page.site.views if view.path != "/changes")


async def test_staff_of_another_institution_finds_nothing(page: Page):
    own, other = page.browser(), page.browser()
    await own.sign_in(page.sign_ins, "tanaka")
    await other.sign_in(page.sign_ins, "rival")
    shown = await own.get("/")
    assert MARK in shown.text
    assert MARK in (await own.get("/reports/trades")).text
    for view in page.site.views:
        if view.path != "/changes" and view.right is not Permission.NODE:
            shown = await other.get(address(view))
            assert MARK not in shown.text, view.path


async def test_a_read_only_user_can_do_nothing(page: Page):
    """Neither for the own institution nor for another: each act has a role."""
    for name in ("tanaka", "rival", "operator"):
        browser = page.browser()
        await browser.sign_in(page.sign_ins, name)
        await browser.get("/node" if name == "operator" else "/")  # which has a form
        for route in guarded(page, "POST"):
            if route.path not in OF_ONESELF:
                assert (await browser.post(address(route))).status == 403, (name, route.path)


async def test_every_act_needs_a_form_of_the_page(page: Page):
    browser = page.browser()
    await browser.sign_in(page.sign_ins, "tanaka")
    for route in page.site.routes():
        if route.method == "POST":
            browser.token = "guessed"
            assert (await browser.post(address(route))).status == 403, route.path
            elsewhere = {"Origin": "https://elsewhere.example"}
            assert (await browser.post(address(route), elsewhere)).status == 403, route.path
    assert (await browser.get("/")).status == 200
