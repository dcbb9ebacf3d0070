"""An action on a trade's page closes the trade for both sides, once, and only as the user saw it."""

import asyncio
import json
import re
from collections.abc import AsyncIterator, Iterator
from contextlib import AsyncExitStack, closing, contextmanager
from html import unescape

import pytest
import pytest_asyncio
from scenes.messages.messages import block, file, report
from scenes.nodes.api_routes import call_operation, serve_operation
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, SERVED, founded
from scenes.nodes.scene import Scene, in_folder, running
from scenes.page.page_browser import Browser, Page, served_page
from scenes.page.page_forms import asking_of
from scenes.page.page_tables import plain
from scenes.page.page_users import let_in, person
from scenes.page.page_views import sources_of
from scenes.tooling.waits import while_progressing
from scenes.trading.touch_lists import read_touches
from scenes.trading.trade_notes import list_actions

from adapters.links.http.call import HttpError, HttpResponse
from canonical.message import Kind
from node.pipeline.clients.permissions import AccessRights, Permission
from node.pipeline.clients.staff import staff_name
from node.pipeline.replica.assembly import business_date
from node.reporting.inspection.store_reader import StoreReader
from node.web.page.trade import trade_view
from node.web.page.trade.actions_view import ActionPanel
from node.workflow.action_handlers.dispatcher import ActionDispatcher
from node.workflow.action_handlers.protocol import ActionRequest, ActionStatus

pytestmark = pytest.mark.asyncio(loop_scope="module")

PEOPLE = (
    person("tanaka", INVESTOR, "act"),
    person("suzuki", INVESTOR, "act"),
    person("mori", INVESTOR, "look"),
    person("rival", RIVAL, "act"),
    person("sato", BROKER, "act"),
)


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def scene(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[Scene]:
    """Both nodes have pages. T0 is agreed; T1 to T7 differ in the commission of F1, T8 to T10 in a fund.

    The asset manager has sent all of them in one file.
    """
    found = in_folder(tmp_path_factory.mktemp("acts"), MemoryLedger())
    for node in found.nodes.values():
        node.network = founded(SERVED, also=("F3",), agreeing={"own_figures_first": False})
        node.desk = ActionDispatcher(node.settings, node.network)
        node.today = business_date(node.network)
    found.sp2.clients = tuple(
        one.model_copy(update={"staff": {Kind.INVESTOR_CALCULATION: "allocations"}})
        if one.name == "investor"
        else one
        for one in found.sp2.clients
    )
    async with running(found):
        commissions = ["56910", *["50000"] * 7]
        for number in range(8):
            await found.sp1.arrives("broker", report(f"B{number}", order=f"T{number}"))
        blocks = [block(f"A{n}", order=f"T{n}", commission=each) for n, each in enumerate(commissions)]
        for number in range(8, 11):
            await found.sp1.arrives("broker", report(f"B{number}", order=f"T{number}"))
            blocks.append(block(f"A{number}", order=f"T{number}", fund="F3"))
        await found.sp1.arrives("broker", report("B11", order="T11"))
        await found.sp1.arrives("broker", report("B12", order="T12"))
        blocks += (block(f"A{number}", order=f"T{number}", commission="50000") for number in (11, 12))
        await found.sp2.arrives("investor", file(*blocks))
        await found.settled()
        yield found


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def pages(scene: Scene) -> AsyncIterator[dict[str, Page]]:
    """The pages of the broker's and the investors' nodes."""
    async with AsyncExitStack() as stack:
        found = {}
        for node in (scene.sp1, scene.sp2):
            assert node.desk is not None
            let_in(node.folder, *PEOPLE)
            sources, changes = await stack.enter_async_context(sources_of(node))
            served = served_page(node.folder, sources, changes, asking_of(node.desk))
            found[node.sp] = await stack.enter_async_context(served)
        yield found


async def opened(page: Page, name: str, trade: str) -> tuple[Browser, str, dict[str, tuple[str, str]]]:
    """A browser in which somebody has opened a trade; its text; what each button sends, and where."""
    browser = page.browser()
    await browser.sign_in(page.sign_ins, name)
    text = (await browser.get(f"/trades/{trade}")).text
    forms = re.findall(
        r'action="(/trades/\w+/act)".*?name="offer" value="(\w+)".*?<button[^>]*>([^<]+)', text, re.DOTALL
    )
    return browser, text, {button: (path, offer) for path, offer, button in forms}


def list_delivered_statuses(scene: Scene, sp: str, client: str) -> list[str]:
    """List the statuses delivered to a client's own system."""
    query = "SELECT status FROM delivery WHERE client = ? AND kind <> 'copy' ORDER BY number"
    return [status for (status,) in scene.nodes[sp].rows(query, client)]


@contextmanager
def reading_of(scene: Scene) -> Iterator[StoreReader]:
    """The store of the asset managers' node."""
    with closing(scene.sp2.reading()) as connection:
        yield StoreReader(scene.sp2.settings, scene.sp2.network, connection)


def sent(scene: Scene, path: str) -> list[str]:
    """List the users who have submitted to the asset managers' node by a trade's buttons."""
    query = "SELECT origin FROM raw WHERE client LIKE 'staff of %' AND origin LIKE ?"
    found = scene.sp2.rows(query, f"page:{path.split('/')[2]}:%")
    return [origin.rpartition(":")[2] for (origin,) in found]


@pytest.mark.smoke
async def test_accepting_the_brokers_figures_closes_the_trade_for_both(scene: Scene, pages: dict[str, Page]):
    browser, text, acts = await opened(pages["sp2"], "tanaka", "A1")
    path, offer = acts["Accept these figures"]
    form = text[text.index('class="card act"') :]
    assert "56,910" in form[: form.index("</form>")]
    for _ in range(2):  # as after a lost connection
        assert (await browser.post(path, offer=offer)).to.endswith("?told=done")
    await scene.settled()
    assert (await browser.post(path, offer=offer)).to.endswith("?told=done")
    assert "Nobody has to act" in (await browser.get("/trades/A1")).text
    _, text, acts = await opened(pages["sp1"], "sato", "B1")
    assert "Nobody has to act" in text
    assert list(acts) == ["Ask to cancel this trade"]
    assert list_delivered_statuses(scene, "sp2", "investor")[-1] == "matched"
    assert sent(scene, path) == ["tanaka"]
    (action,) = list_actions(scene.sp2, trade=path.split("/")[2])
    assert (action.person, action.did, action.offer) == ("tanaka", "acted", offer)
    assert not list_actions(scene.sp1)  # the broker does not learn who it was
    assert [one.cause for one in read_touches(scene.sp2, INVESTOR) if one.reference == "A1"] == ["charges"]


async def test_a_message_that_a_client_has_sent_twice_counts_once(scene: Scene, pages: dict[str, Page]):
    confirmed, calculated = report("B13", order="T13"), file(block("A13", order="T13", commission="50000"))
    for _ in range(2):  # as after a lost connection
        await scene.sp1.arrives("broker", confirmed)
        await scene.sp2.arrives("investor", calculated)
        await scene.settled()
    _, text, acts = await opened(pages["sp1"], "sato", "B13")
    assert "Accept these figures" in acts
    browser, text, acts = await opened(pages["sp2"], "tanaka", "A13")
    assert ":F1/0/commission" in text
    assert ":F1/1/commission" not in text
    path, offer = acts["Accept these figures"]
    await browser.post(path, offer=offer)
    await scene.settled()
    assert "Nobody has to act" in (await browser.get("/trades/A13")).text


@pytest.mark.smoke
async def test_a_firm_that_has_sent_nothing_takes_the_other_sides_figures(
    scene: Scene, pages: dict[str, Page]
):
    calculated = file(block("A15", order="T15", commission="50000"))
    for node, client, sent_alone, seen_by, button in (
        (scene.sp1, "broker", report("B14", order="T14"), "tanaka", "Affirm"),
        (scene.sp2, "investor", calculated, "sato", "Confirm these figures"),
    ):
        await node.arrives(client, sent_alone)
        await scene.settled()
        trade, page = ("B14", pages["sp2"]) if client == "broker" else ("A15", pages["sp1"])
        browser, _, acts = await opened(page, seen_by, trade)
        path, offer = acts[button]
        await browser.post(path, offer=offer)
        await scene.settled()
        assert "Nobody has to act" in (await browser.get(f"/trades/{trade}")).text


async def test_a_quantity_that_keeps_two_trades_apart_is_accepted_where_today_leads(
    scene: Scene, pages: dict[str, Page]
):
    """Each side's is a trade of its own until then, and Today leads to the reader's."""
    await scene.sp1.arrives("broker", report("B17", order="T17", isin="JP3435000009"))
    more = block("A17", order="", security="6758").replace("30,000", "30,100")
    more = more.replace("F2,2,10000,28455000,28455,2845,28486300", "F2,2,10100,28739550,28455,2845,28770850")
    await scene.sp2.arrives("investor", file(more))
    await scene.settled()
    browser, text, acts = await opened(pages["sp2"], "tanaka", "A17")
    assert "differ only in" in text
    assert "Correct your figures" in text
    day = ""
    async with while_progressing():
        while "differ only in" not in day:  # what is new may take two looks
            await pages["sp2"].look()
            day = (await browser.get("/?day=2026-11-20")).text
    [trade] = re.findall(r'value="(\w+)" data-for="accept[^"]*" aria-label="Select A17"', day)
    shown = re.sub(r"<[^>]+>", "", (await browser.post("/bulk", action="accept", trade=trade)).text)
    assert "30,100 → 30,000" in " ".join(shown.split())
    path, offer = acts["Pair with B17"]
    assert (await browser.post(path, offer=offer)).to.endswith("?told=done")
    await scene.settled()
    for name in ("A17", "B17"):
        assert "Nobody has to act" in (await browser.get(f"/trades/{name}")).text


async def test_the_queue_names_the_fund_beside_its_figure(pages: dict[str, Page]):
    browser = pages["sp2"].browser()
    await browser.sign_in(pages["sp2"].sign_ins, "tanaka")
    text = (await browser.get("/?day=2026-11-20")).text
    assert re.search(r"Commission.{9,120}\. F1 (Select similar )?50,000 56,910 \+6,910", plain(text))


async def test_the_next_step_names_the_button_to_who_has_one(pages: dict[str, Page]):
    _, text, _ = await opened(pages["sp2"], "tanaka", "A5")
    assert "If theirs is right, press “Accept these figures”." in text
    assert "訂正 for A5" not in text
    browser, text, _ = await opened(pages["sp2"], "mori", "A5")
    assert "send 訂正 for A5 with commission 56,910" in text
    assert "Accept their figures" not in (await browser.get("/?day=2026-11-20")).text


async def test_a_trade_just_acted_on_needs_nobody(pages: dict[str, Page]):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(trade_view, "build_action_panel", lambda *_: ActionPanel(is_under_way=True))
        _, text, _ = await opened(pages["sp2"], "tanaka", "A5")
    assert "Your action is recorded." in text
    assert "Needs you" not in text


@pytest.mark.smoke
async def test_the_broker_accepts_the_investors_figures(scene: Scene, pages: dict[str, Page]):
    browser, _, acts = await opened(pages["sp1"], "sato", "B2")
    path, offer = acts["Accept these figures"]
    assert (await browser.post(path, offer=offer)).to.endswith("?told=done")
    await scene.settled()
    assert "Nobody has to act" in (await browser.get(path.removesuffix("/act"))).text
    assert (
        list_delivered_statuses(scene, "sp1", "broker")[-1] == "matched"
    )  # its own system, which did not send the action


async def test_a_figure_that_is_not_on_the_screen_is_not_accepted(scene: Scene, pages: dict[str, Page]):
    browser, _, acts = await opened(pages["sp2"], "tanaka", "A3")
    path, offer = acts["Accept these figures"]
    corrected = file(block("C3", order="T3", commission="40000")).decode("cp932")
    corrected = corrected.replace("処理区分,", "処理区分,元参照番号,").replace("新規,", "訂正,A3,")
    await scene.sp2.arrives("investor", corrected.encode("cp932"))
    await scene.settled()
    told = await browser.post(path, offer=offer)
    assert told.to.endswith("?told=changed")
    assert "Nothing was sent: the trade has changed" in (await browser.get(told.to)).text
    assert not sent(scene, path)


async def test_two_who_press_at_once_do_it_once(scene: Scene, pages: dict[str, Page]):
    people = [await opened(pages["sp2"], name, "A4") for name in ("tanaka", "suzuki")]
    path, offer = people[0][2]["Accept these figures"]
    told = await asyncio.gather(*(browser.post(path, offer=offer) for browser, _, _ in people))
    assert [one.to.partition("=")[2] for one in told] == ["done", "done"]
    await scene.settled()
    assert len(sent(scene, path)) == 1


@pytest.mark.smoke
async def test_a_user_consents_to_a_cancellation(scene: Scene, pages: dict[str, Page]):
    both = f'"broker":{{"lei":"{BROKER}"}},"investor":{{"lei":"{INVESTOR}"}}'
    asks = f'{{"messages":[{{"kind":"cancellation","reference":"X0","cancels":"B0",{both}}}]}}'
    await scene.sp1.arrives(staff_name(BROKER), asks.encode())
    await scene.settled()
    browser, _, acts = await opened(pages["sp2"], "tanaka", "A0")
    assert list(acts) == ["Consent to cancel", "Reject the request"]
    path, offer = acts["Consent to cancel"]
    assert (await browser.post(path, offer=offer)).to.endswith("?told=done")
    await scene.settled()
    assert list_delivered_statuses(scene, "sp2", "investor")[-1] == "cancelled"


def fields(text: str) -> dict[str, str]:
    """Return the fields that the form of own figures would submit."""
    form = text[text.index("data-check") :]
    form = form[: form.index("</form>")]
    found = re.findall(r'name="([^"]+)" value="([^"]*)"', form)
    return {unescape(name): unescape(value) for name, value in found if name != "token"}


@pytest.mark.smoke
async def test_correcting_own_figures_closes_the_trade(scene: Scene, pages: dict[str, Page]):
    browser, text, _ = await opened(pages["sp2"], "tanaka", "A6")
    form = fields(text)
    [field] = [name for name in form if "F1" in name and name.endswith("/commission")]
    assert form[field] == "50,000"
    path = f"/trades/{scene_trade(text)}"
    wrong = await browser.post(path, **{**form, field: "５６,９１O"})
    assert wrong.status == 200
    assert "a figure is wrong" in wrong.text
    assert "Write a number" in wrong.text
    assert fields(wrong.text)[field] == "５６,９１O"  # nothing typed is lost
    right = {**form, field: "５６，９１０"}
    told = await browser.post(f"{path}/check", **right)
    assert "the trade agrees" in told.text
    assert "56,972,601" in told.text  # the net amount
    for _ in range(2):  # as after a lost connection
        assert (await browser.post(path, **right)).to.endswith("?told=done")
    await scene.settled()
    assert (await browser.post(path, **right)).to.endswith("?told=done")
    agreed = (await browser.get("/trades/A6")).text
    assert "Nobody has to act" in agreed
    regions = re.findall(r'role="region" aria-label="([^"]*)"', agreed)
    assert len(set(regions)) == len(regions) > 2  # a screen reader tells them apart
    assert list_delivered_statuses(scene, "sp2", "investor")[-1] == "matched"
    assert sent(scene, f"{path}/act") == ["tanaka"]


async def test_the_clients_own_system_gets_what_its_people_have_corrected(
    scene: Scene, pages: dict[str, Page]
):
    browser, text, _ = await opened(pages["sp2"], "tanaka", "A11")
    form, path = fields(text), f"/trades/{scene_trade(text)}"
    [field] = [name for name in form if "F1" in name and name.endswith("/commission")]
    assert (await browser.post(path, **{**form, field: "56,789"})).to.endswith("?told=done")
    await scene.settled()
    query = "SELECT bytes FROM delivery WHERE client = 'investor' AND kind = 'copy' AND id LIKE '%-staff-%'"
    [copy] = [raw.decode("cp932") for (raw,) in scene.sp2.rows(query) if b"56789" in raw]
    assert "A11" in copy  # what it replaces
    assert not scene.sp1.rows(query.replace("'investor'", "'broker'"))  # which has not asked for it


@pytest.mark.smoke
async def test_an_act_by_the_api_is_the_same_as_on_the_page(scene: Scene, pages: dict[str, Page]):
    browser, _, acts = await opened(pages["sp2"], "tanaka", "A12")
    path, offer = acts["Accept these figures"]
    rights = AccessRights("investor", INVESTOR, frozenset({Permission.INSTITUTION}))
    told = await call_operation(scene.sp2, "get_acts", rights, "A12")
    assert [(one["act"], one["name"]) for one in told["acts"]] == [("accept", offer)]
    assert {"field": "proprietary:F1/0/commission", "yours": "50000", "theirs": "56910"} in told["figures"]
    for _ in range(2):
        body = {"act": offer}
        assert (await serve_operation(scene.sp2, "act", rights, "A12", body)).status == 202
    for body in (b"{}", b'{"act": "x", "seen": 1}', b"no"):
        with pytest.raises(HttpError) as refusal:
            await serve_operation(scene.sp2, "act", rights, "A12", body)
        assert refusal.value.reply.status == 400
    assert (await browser.post(path, offer=offer)).to.endswith("?told=done")
    await scene.settled()
    assert sent(scene, path) == ["client investor"]  # once, and under the reference that the page has shown
    assert "Nobody has to act" in (await browser.get("/trades/A12")).text


async def test_the_api_names_each_figure_that_it_cannot_take(scene: Scene, pages: dict[str, Page]):
    assert pages
    await scene.sp1.arrives("broker", report("B16", order="T16"))
    await scene.sp2.arrives("investor", file(block("A16", order="T16", commission="50000")))
    await scene.settled()
    rights = AccessRights("investor", INVESTOR, frozenset({Permission.INSTITUTION}))
    fund = "proprietary:F1/0"
    right = {f"{fund}/commission": "56910"}

    async def corrected(figures: dict[str, object], seen: int) -> HttpResponse:
        body = {"seen": seen, "figures": figures}
        return await serve_operation(scene.sp2, "act", rights, "A16", body)

    seen = (await call_operation(scene.sp2, "get_acts", rights, "A16"))["seen"]
    for name, value, rule in (
        (f"{fund}/comission", "56910", "unknown_field"),
        (f"{fund}/net", "56972601", "unknown_field"),  # it follows
        (f"{fund}/consumption_tax", "5691O", "malformed"),
        (f"{fund}/consumption_tax", "5691.5", "decimals"),
        (f"{fund}/consumption_tax", "-1", "out_of_range"),
        (f"{fund}/quantity", "1", "sum"),
        (f"{fund}/consumption_tax", 5691, "malformed"),
    ):
        with pytest.raises(HttpError) as refusal:
            await corrected({**right, name: value}, seen)
        told = json.loads(refusal.value.reply.body)
        assert refusal.value.reply.status == 400
        assert (name, str(value), rule) in [
            (one["field"].removeprefix("figures."), one["value"], one["rule"]) for one in told["problems"]
        ]
    with pytest.raises(HttpError) as refusal:
        await corrected(right, seen - 1)
    assert refusal.value.reply.status == 409
    for _ in range(2):  # as after a lost connection
        assert (await corrected(right, seen)).status == 202
        await scene.settled()


async def test_accepting_replaces_a_wrong_fund(scene: Scene, pages: dict[str, Page]):
    browser, text, _ = await opened(pages["sp2"], "tanaka", "A10")
    assert "56,972,601" in text  # the broker's F1, in place of F3
    [(path, offer), *_] = re.findall(
        r'action="(/trades/\w+/act)".*?name="offer" value="(\w+)"', text, re.DOTALL
    )
    await browser.post(path, offer=offer)
    await scene.settled()
    assert "Nobody has to act" in (await browser.get("/trades/A10")).text


async def test_figures_typed_over_a_trade_that_has_changed_are_kept_and_not_sent(
    scene: Scene, pages: dict[str, Page]
):
    (browser, text, _), (other, _, _) = [
        await opened(pages["sp2"], name, "A7") for name in ("tanaka", "suzuki")
    ]
    form, path = fields(text), f"/trades/{scene_trade(text)}"
    [field] = [name for name in form if "F1" in name and name.endswith("/commission")]
    assert (await other.post(path, **{**form, field: "45,000"})).to.endswith("?told=done")
    await scene.settled()
    late = await browser.post(path, **{**form, field: "56,000"})
    assert "the trade has changed" in late.text
    assert fields(late.text)[field] == "56,000"
    assert "45,000" in late.text
    assert sent(scene, f"{path}/act") == ["suzuki"]


def scene_trade(text: str) -> str:
    """The id of the trade that a page shows."""
    return re.findall(r'data-check="/trades/(\w+)/check"', text)[0]


async def test_only_who_may_act_for_the_institution_does(scene: Scene, pages: dict[str, Page]):
    page = pages["sp2"]
    acting, _, acts = await opened(page, "tanaka", "A3")
    path, offer = acts["Accept these figures"]
    looking, text, none = await opened(page, "mori", "A3")
    assert "56,910" in text
    assert not none
    assert (await looking.post(path, offer=offer)).status == 403
    other, _, none = await opened(page, "rival", "A3")
    assert not none
    await other.get("/")  # which has a form
    assert (await other.post(path, offer=offer)).to.endswith("?told=changed")
    page.sign_ins.end(next(iter(acting.cookies.values())))
    assert (await acting.post(path, offer=offer)).status == 401
    desk = scene.sp2.desk
    assert desk is not None
    for name in ("mori", "nobody"):  # the node does not take the page's word for it
        what = {"trade": path.split("/")[2], "offer": offer}
        answer = await desk.answer(ActionRequest(number=1, person=name, about="act", what=what))
        assert answer.status is ActionStatus.FORBIDDEN
    assert not sent(scene, path)
