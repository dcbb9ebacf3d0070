"""The demo's colleagues read the result of each form, on the real page of a node that is busy at times."""

from collections import Counter
from dataclasses import replace
from functools import partial
from itertools import count
from types import SimpleNamespace

import pytest
import pytest_asyncio
from scenes.messages.messages import block, file, fix, report
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL
from scenes.nodes.scene import running, two_nodes
from scenes.page.page_browser import served_page
from scenes.page.page_forms import asking_of
from scenes.page.page_users import let_in, person
from scenes.page.page_views import sources_of

from adapters.links.http.call import http_error
from node.consortium.setup.page_settings import ApprovalSettings, PageSettings
from node.consortium.setup.settings import GuestSettings
from node.pipeline.preview import dry_run
from node.pipeline.replica.assembly import business_date
from node.trials.demo import colleagues
from node.trials.demo.colleagues import CLERK, TEAM_LEAD, PageVisit, correct_on_page
from node.trials.demo.dates import FIXED_DATES
from node.trials.demo.errors import DemoError
from node.trials.demo.guest import add_guest_on_page, add_guest_trade, affirm_for_guest
from node.trials.demo.market import BROKER as DEMO_BROKER
from node.trials.demo.scenario import Scenario, ScenarioBlock
from node.trials.demo.stall_watch import STALL_SECONDS, StallWatch
from node.workflow.action_handlers.dispatcher import ActionDispatcher
from node.workflow.action_handlers.protocol import ActionResponse, ActionStatus

pytestmark = pytest.mark.real_time
NEW_GUEST = "/settings/guests/new", "//main//form"


@pytest_asyncio.fixture
async def provider(tmp_path):
    """The broker's node and page, with the attributes of a DemoProvider that a visit needs."""
    served = {"sp1": (BROKER, INVESTOR), "sp2": (RIVAL,), "sp3": ()}
    scene = two_nodes(tmp_path, MemoryLedger(), {"sp1": ["broker", "investor"]}, served)
    node = scene.sp1
    node.guests, node.pace = GuestSettings(sponsors=(BROKER,)), replace(node.pace, watch=1.0)
    rules = PageSettings(port=1, approvals=(ApprovalSettings(institution=BROKER, acts=("correct",)),))
    node.desk = ActionDispatcher(node.settings.model_copy(update={"page": rules}), node.network)
    node.today = scene.sp2.today = business_date(node.network)
    async with running(scene), sources_of(node) as sources:
        let_in(
            node.folder, person(CLERK.name, BROKER, "act"), person(TEAM_LEAD.name, BROKER, "act", "approve")
        )
        asking = asking_of(node.desk)
        async with served_page(node.folder, *sources, asking) as page:
            yield SimpleNamespace(
                sp="sp1",
                data=node.folder,
                log="yakujo.log",
                page_port=page.port,
                scene=scene,
                asking=asking,
                probe=partial(node.rows, "SELECT COUNT(*) FROM archive"),
            )


def defer_first_requests(provider, how):
    """Answer the first request of each kind with "later". Return the counts of the requests."""
    ask, asked = provider.asking.ask, Counter()

    async def defer(name, about, *more):
        if about != "preview":
            asked[about] += 1
        if asked[about] != 1:
            return await ask(name, about, *more)
        if how == "HTTP 503":
            raise http_error(503, "try again later")
        if how == "carried out":
            await ask(name, about, *more)
            await provider.scene.settled()
        return ActionResponse(ActionStatus.LATER)

    provider.asking.ask = defer
    return asked


async def report_guest_trade(provider):
    await add_guest_on_page(provider, provider.probe)
    [trade] = add_guest_trade(Scenario((ScenarioBlock(1, "", "matched"),)), FIXED_DATES).blocks
    fields = (tuple(one.split("=", 1)) for one in trade.sendings[0].raw.decode().split("\x01")[2:-2])
    ours = {DEMO_BROKER.bic: provider.scene.sp1.network.by_lei[BROKER].bic}
    await provider.scene.sp1.arrives("broker", fix(*((tag, ours.get(text, text)) for tag, text in fields)))
    await provider.scene.settled()


async def assert_agreed_with_one_approval(provider):
    await provider.scene.settled()
    rows = provider.scene.sp1.rows
    assert rows("SELECT deed ->> 'did' FROM deed ORDER BY position") == [("proposed",), ("approved",)]
    assert rows("SELECT status FROM outcome WHERE kind = 'result' ORDER BY position")[-1] == ("MAGR",)


@pytest.mark.parametrize("how", ["dropped", "carried out", "HTTP 503"])
async def test_the_forms_for_a_guest_are_sent_again_after_later(provider, how):
    asked = defer_first_requests(provider, how)
    await report_guest_trade(provider)
    await affirm_for_guest(provider, provider.probe)
    assert [times >= 2 for times in asked.values()] == [True] * 4
    await assert_agreed_with_one_approval(provider)


@pytest.mark.parametrize("how", ["dropped", "carried out"])
async def test_a_correction_is_sent_again_after_later(provider, how):
    await provider.scene.sp1.arrives("broker", report("B1", order="T1"))
    await provider.scene.sp1.arrives("investor", file(block("A1", order="T1", commission="56000")))
    await provider.scene.settled()
    asked = defer_first_requests(provider, how)
    trade = SimpleNamespace(expected=[SimpleNamespace(reference="B1")])
    await correct_on_page(provider, provider.probe, SimpleNamespace(block=trade, is_approved=True))
    assert [times >= 2 for times in asked.values()] == [True] * 2
    await assert_agreed_with_one_approval(provider)


async def test_a_backlog_that_prevents_previews_only_delays_the_affirmation(provider, monkeypatch):
    await report_guest_trade(provider)
    backlog = iter([True] * 6)
    monkeypatch.setattr(dry_run, "has_more_than", lambda *_: next(backlog, False))
    await affirm_for_guest(provider, provider.probe)
    assert not list(backlog)
    await assert_agreed_with_one_approval(provider)


async def test_any_other_result_fails_with_its_cause(provider):
    async with PageVisit(provider, provider.probe, CLERK) as clerk:
        form = await clerk.find(*NEW_GUEST)
        for typed, path, cause in (
            ({"name": "Hinoki", "bic": "wrong"}, "", "HTTP 200: .*BIC"),
            ({"token": "outdated"}, "", "HTTP 403"),
            ({"offer": "none"}, "/trades/none/act", "/trades/none/act: changed"),
        ):
            with pytest.raises(DemoError, match=cause):
                await clerk.submit(form, typed, path)


async def test_later_without_progress_ends_the_demo(provider, monkeypatch):
    async def defer(*_):
        return ActionResponse(ActionStatus.LATER)

    async with PageVisit(provider, lambda: "no progress", CLERK) as clerk:
        form = await clerk.find(*NEW_GUEST)
        provider.asking.ask = defer
        monkeypatch.setattr(
            colleagues, "StallWatch", partial(StallWatch, clock=count(0, STALL_SECONDS).__next__)
        )
        with pytest.raises(DemoError, match=r'no progress .* "later" to the form /trades/B1/act'):
            await clerk.submit(form, {}, "/trades/B1/act")
