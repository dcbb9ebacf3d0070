"""The position rule, judged by what the custodians get."""

import re
from contextlib import closing
from datetime import UTC, datetime
from unittest.mock import Mock

import pytest
from scenes.nodes.api_routes import call_operation
from scenes.nodes.instructing_node import FIRMS, CustodianBooks, build_scene, send
from scenes.nodes.network_setup import INVESTOR
from scenes.nodes.scene import running, until
from scenes.page.page_users import person
from scenes.page.page_views import viewing
from scenes.settlement.instructed_custodians import status
from scenes.settlement.replanning import assert_plans_at_rest
from scenes.trading.amended_trades import USUAL, Step, answer, cancel, figures, report, single
from scenes.trading.touch_lists import list_causes

from node.pipeline.replica.assembly import business_date
from node.pipeline.settlement.dispatch import instructor
from node.reporting.inspection.store_reader import StoreReader
from node.web.api.work_queue import WorkQueueQuery, load_work_queue

DEARER = (1_201_320, 800_880)  # at a price of 2,000


def affirmed(name, order="O1", **more):
    affirmation = {"affirmation": f"U{name}", "answers": name, "affirmed": True}
    return [report(name, links={"client_order": order}, **more), Step("manager", [affirmation])]


def allocated(name, order="O1", **more):
    return [one(name, links={"client_order": order}, **more) for one in (figures, report)]


async def play(scene, steps):
    for step in steps:
        await send(scene, step.party, *step.messages)
        await scene.settled()


def list_functions(scene, custodian):
    rows = scene.sp1.rows("SELECT bytes FROM delivery WHERE client = ? ORDER BY number", custodian)
    return "".join("C" if b":23G:CANC" in raw else "N" for (raw,) in rows)


def with_settings(scene, **settings):
    clients = scene.sp1.clients
    scene.sp1.clients = tuple(
        one.model_copy(update=settings) if one.name in FIRMS else one for one in clients
    )
    return scene


@pytest.mark.parametrize("version", [5, 6])
@pytest.mark.parametrize(
    ("first", "second", "is_distinct"),
    [
        (affirmed("A"), affirmed("B", "O2", price="2000"), True),
        (allocated("A"), allocated("B", price="2000"), True),
        (affirmed("A"), affirmed("B", price="2000"), False),
        (affirmed("A"), allocated("B", price="2000"), False),
        (affirmed("A"), affirmed("B", price="2000", settlement_date="2026-11-26"), False),
    ],
    ids=["other orders", "own allocations", "no allocations", "one allocation", "another settlement date"],
)
@pytest.mark.usefixtures("earlier_intake")
async def test_a_second_trade_needs_proof(tmp_path, version, first, second, is_distinct):
    scene = build_scene(tmp_path, "AB", f"matching/{version}")
    books = CustodianBooks(scene)
    async with running(scene):
        await play(scene, first + second)
        await books.receive()
        expected = USUAL + DEARER if is_distinct else USUAL
        assert sorted(one.amount for one in books.live.values()) == sorted(expected * 2)
        assert scene.sp1.alarms() == {}
        await assert_plans_at_rest(scene)


@pytest.mark.parametrize("version", [5, 6])
@pytest.mark.usefixtures("earlier_intake")
async def test_an_allocation_stays_proof_after_a_consent(tmp_path, version):
    scene = build_scene(tmp_path, "AB", f"matching/{version}")
    books = CustodianBooks(scene)
    async with running(scene):
        await play(
            scene, [*allocated("A"), report("A2", price="2000", replaces="A"), answer("manager", "A2")]
        )
        await books.receive()
        await play(scene, allocated("B"))
        await books.receive()
        assert sorted(one.amount for one in books.live.values()) == sorted((USUAL + DEARER) * 2)


async def test_a_firm_can_be_asked_about_every_further_trade(tmp_path):
    scene = with_settings(build_scene(tmp_path, "AB"), ask_about_further_trades=True)
    async with running(scene):
        await play(scene, allocated("A") + allocated("B", "O2", price="2000"))
        assert [list_functions(scene, one) for one in FIRMS] == ["NN", "NN"]
        assert {lei for (lei,) in scene.sp1.rows("SELECT addressee FROM clearance")} == set(FIRMS.values())


async def test_a_manager_that_instructs_elsewhere_is_asked_and_releases_the_broker(tmp_path):
    scene = build_scene(tmp_path, "AB")
    node, rights = scene.sp1, person("system", INVESTOR).rights
    node.clients = tuple(one for one in node.clients if one.name != "manager")
    node.today = business_date(node.network)
    async with running(scene):
        await play(scene, affirmed("A") + affirmed("B", price="2000"))
        assert list_functions(scene, "broker") == "NN"
        with closing(node.reading()) as connection:
            view = StoreReader(node.settings, node.network, connection)
            [item] = load_work_queue(view, rights, WorkQueueQuery()).items
        assert "possible duplicate of" in item.title.en
        assert list_causes(node, INVESTOR) == ["possible_duplicate"]
        acts = (await call_operation(node, "get_acts", rights, item.trade.id, None))["further_acts"]
        [name] = (one["name"] for one in acts if one["act"] == "further_trade")
        for _ in range(2):
            await call_operation(node, "act", rights, item.trade.id, {"act": name})
        await until(lambda: list_functions(scene, "broker") == "NNNN")
        assert list_causes(node, INVESTOR) == [], "its system has answered at once"
        await assert_plans_at_rest(scene)


async def test_a_trade_that_is_instructed_by_other_means_counts_in_its_position(tmp_path):
    scene = build_scene(tmp_path, "AB")
    by_hand = {"funds": ["A 600 do_not_instruct=true", "B 400 do_not_instruct=true"]}
    async with running(scene):
        await play(scene, affirmed("A", **by_hand) + affirmed("B", price="2000"))
        assert [list_functions(scene, one) for one in FIRMS] == ["", "NN"]
        await play(scene, [cancel("broker", "A"), answer("manager", "XA")])
        await until(lambda: list_functions(scene, "broker") == "NN")
        await assert_plans_at_rest(scene)


async def test_no_replacement_leaves_while_its_trade_is_being_cancelled(tmp_path):
    scene = build_scene(tmp_path, "AB")
    books = CustodianBooks(scene)
    async with running(scene):
        await play(
            scene, [*allocated("A"), report("A2", price="2000", replaces="A"), answer("manager", "A2")]
        )
        await play(scene, [cancel("broker", "A2")])
        await books.receive()
        assert books.live == {}
        await assert_plans_at_rest(scene)
        await play(scene, [answer("manager", "XA2", agreed=False)])
        await books.receive()
        assert sorted(one.amount for one in books.live.values()) == sorted(DEARER * 2)


async def test_a_delivered_cancellation_counts_at_a_custodian_that_never_answers(tmp_path):
    scene = with_settings(build_scene(tmp_path, "AB"), confirms_cancellations=False)
    async with running(scene):
        await play(scene, [*allocated("A"), cancel("broker", "A"), answer("manager", "XA")])
        await play(scene, allocated("B", price="2000"))
        await until(lambda: not scene.sp1.rows("SELECT 1 FROM hold"))
        await assert_plans_at_rest(scene)
        assert [list_functions(scene, one) for one in FIRMS] == ["NNCCNN"] * 2
        assert list_causes(scene.sp1, INVESTOR) == []


async def test_a_wait_outlasts_a_restart_and_ends_with_the_confirmation(tmp_path):
    scene = build_scene(tmp_path, "AB")
    async with running(scene):
        await play(scene, [*allocated("A"), cancel("broker", "A"), answer("manager", "XA")])
        await play(scene, allocated("B", "O2", price="2000"))
        await scene.sp1.stop()
        await scene.sp1.start()
        await assert_plans_at_rest(scene)
        query = "SELECT taken_back FROM instruction WHERE standing = 'cancelling' AND institution = ?"
        for (reference,) in scene.sp1.rows(query, FIRMS["manager"]):
            await scene.sp1.arrives("manager", status(reference, "CPRC//CAND"))
        await until(lambda: list_functions(scene, "manager") == "NNCCNN")
        await assert_plans_at_rest(scene)
        assert list_functions(scene, "broker") == "NNCC"


def list_sent(scene, custodian):
    """List the function, quantity and reference of each message to a custodian."""
    rows = scene.sp1.rows("SELECT bytes FROM delivery WHERE client = ? ORDER BY number", custodian)
    pattern = r"SEME//(\w+)\s+:23G:(\w).*SETT//UNIT/(\d+)"
    found = (re.search(pattern, raw.decode(), re.DOTALL) for (raw,) in rows)
    return [(one[2], int(one[3]), one[1]) for one in found]


@pytest.mark.parametrize(
    ("funds", "early", "late"),
    [(["A 400", "B 600"], [], [400, 600]), (["B 1000"], [], [1000]), (["A 600", "B 400"], [400], [400, 600])],
    ids=["moved", "merged", "price only"],
)
async def test_a_fund_gains_only_what_another_has_given_up(tmp_path, funds, early, late):
    """The custodian confirms the cancellation of B's 400 first, and that of A's 600 later."""
    scene = build_scene(tmp_path, "AB")
    async with running(scene):
        amended = [report("A2", funds, price="2000", replaces="A"), answer("manager", "A2")]
        await play(scene, allocated("A") + amended)
        cancellations = {size: name for kind, size, name in list_sent(scene, "broker") if kind == "C"}
        for size, expected in ((400, early), (600, late)):
            await scene.sp1.arrives("broker", status(cancellations[size], "CPRC//CAND"))
            await until(lambda expected=expected: len(list_sent(scene, "broker")) >= 4 + len(expected))
            await assert_plans_at_rest(scene)
            assert sorted(size for _, size, _ in list_sent(scene, "broker")[4:]) == expected


@pytest.mark.parametrize(("old", "new"), ["AB", "BA"])
async def test_a_reallocation_waits_in_either_direction(tmp_path, old, new):
    async with running(scene := build_scene(tmp_path, "AB")):
        await play(scene, allocated("A", funds=[f"{old} 1000"]))
        await play(scene, [report("A2", [f"{new} 1000"], replaces="A"), answer("manager", "A2")])
        assert [list_functions(scene, one) for one in FIRMS] == ["NC", "NC"]


async def test_a_rebooking_waits_for_every_fund_of_the_earlier_trade(tmp_path):
    async with running(scene := build_scene(tmp_path, "AB")):
        await play(scene, [*allocated("A"), cancel("broker", "A"), answer("manager", "XA")])
        cancellations = {size: name for kind, size, name in list_sent(scene, "broker") if kind == "C"}
        await scene.sp1.arrives("broker", status(cancellations[400], "CPRC//CAND"))
        await play(scene, allocated("B", "O2", funds=["B 1000"]))
        assert list_functions(scene, "broker") == "NNCC"
        await scene.sp1.arrives("broker", status(cancellations[600], "CPRC//CAND"))
        await until(lambda: list_functions(scene, "broker") == "NNCCN")


async def test_no_fund_of_a_possible_duplicate_is_instructed(tmp_path):
    scene = build_scene(tmp_path, "AB")
    async with running(scene):
        await play(scene, affirmed("A", funds=["B 1000"]) + affirmed("B", price="2000"))
        assert [list_functions(scene, one) for one in FIRMS] == ["N", "N"]
        await assert_plans_at_rest(scene)


@pytest.mark.parametrize(
    ("order", "funds", "early"),
    [("O1", ["B 1000"], "NC"), ("O2", ["A 600", "B 400"], "NC"), ("O2", ["B 1000"], "NCN")],
    ids=["same order", "one common fund", "unrelated"],
)
async def test_a_rebooking_into_another_fund_waits_for_the_cancellation(tmp_path, order, funds, early):
    scene = build_scene(tmp_path, "AB")
    async with running(scene):
        await play(scene, [*allocated("A", funds=["A 1000"]), cancel("broker", "A"), answer("manager", "XA")])
        await play(scene, allocated("B", order, funds=funds, price="2000"))
        assert [list_functions(scene, one) for one in FIRMS] == [early, early]
        await scene.sp1.arrives("broker", status(list_sent(scene, "broker")[1][2], "CPRC//CAND"))
        await until(lambda: list_functions(scene, "broker") == "NC" + "N" * len(funds))
        await assert_plans_at_rest(scene)


async def test_a_further_trade_can_pass_a_denied_cancellation(tmp_path):
    scene = build_scene(tmp_path, "AB")
    node, rights = scene.sp1, person("system", INVESTOR).rights
    node.today = business_date(node.network)
    async with running(scene):
        await play(scene, [*allocated("A"), cancel("broker", "A"), answer("manager", "XA")])
        for _, _, name in list_sent(scene, "manager")[2:]:
            await node.arrives("manager", status(name, "CPRC//DEND"))
        await play(scene, allocated("B", "O2", price="2000"))
        assert list_functions(scene, "manager") == "NNCC"
        [(trade,)] = node.rows("SELECT DISTINCT trade FROM clearance")
        acts = (await call_operation(node, "get_acts", rights, trade, None))["further_acts"]
        assert {"further_trade", "custodian_cancelled"} <= {one["act"] for one in acts}
        [name] = (one["name"] for one in acts if one["act"] == "further_trade")
        await call_operation(node, "act", rights, trade, {"act": name})
        await until(lambda: list_functions(scene, "manager") == "NNCCNN")
        assert list_functions(scene, "broker") == "NNCC"  # its own custodian has not answered
        for _, _, name in list_sent(scene, "broker")[2:]:
            await node.arrives("broker", status(name, "CPRC//DEND"))
        await until(lambda: list_functions(scene, "broker") == "NNCCNN")
        await assert_plans_at_rest(scene)


async def test_a_response_plans_only_its_own_fund(tmp_path, monkeypatch):
    """Otherwise the responses to a block would cost the square of its funds."""
    async with running(scene := build_scene(tmp_path, "AB")):
        await play(scene, allocated("A"))
        monkeypatch.setattr(instructor, "plan", planner := Mock(wraps=instructor.plan))
        [reference] = (name for _, size, name in list_sent(scene, "broker") if size == 400)
        await scene.sp1.arrives("broker", status(reference, "IPRC//PACK"))
        await scene.settled()
        assert planner.call_args_list == [], "an acknowledgement changes no plan"
        await scene.sp1.arrives("broker", status(reference, "IPRC//REJT"))
        await scene.settled()
        assert [call.args[0].due.quantity for call in planner.call_args_list] == [400]


async def test_an_unconfirmed_cancellation_is_in_the_apis_queue_at_once(tmp_path, monkeypatch):
    scene = build_scene(tmp_path, "AB")
    node, rights = scene.sp1, person("system", INVESTOR).rights
    monkeypatch.setattr("node.web.api.work_queue.current_time", lambda: datetime(2026, 11, 20, tzinfo=UTC))
    async with running(scene):
        await play(scene, [*allocated("A"), cancel("broker", "A"), answer("manager", "XA")])
        with closing(node.reading()) as connection:
            view = StoreReader(node.settings, node.network, connection)
            plain, split = (
                load_work_queue(view, rights, WorkQueueQuery(waiting=one)) for one in (False, True)
            )
    assert [one.waits_for for one in plain.items] == [one.waits_for for one in split.waiting] == ["custodian"]
    assert split.items == ()


@pytest.mark.parametrize(
    ("change", "order", "sent"),
    [
        ({}, "O2", "NNCCNN"),
        ({}, "O1", "NNCC"),
        ({"funds": ["A 400", "B 600"]}, "O2", "NNCC"),
        ({"trade_date": "2026-11-19"}, "O2", "NNCC"),
    ],
    ids=["distinct", "unproved", "moved quantity", "another position"],
)
async def test_a_distinct_trade_passes_an_agreed_amendment_of_amounts(tmp_path, change, order, sent):
    async with running(scene := build_scene(tmp_path, "AB")):
        amended = [report("A2", price="2000", replaces="A", **change), answer("manager", "A2")]
        await play(scene, affirmed("A") + amended + affirmed("B", order, price="3000"))
        assert [list_functions(scene, one) for one in FIRMS] == [sent, sent]
        assert bool(scene.sp1.rows("SELECT 1 FROM hold")) is (sent == "NNCC")
        await assert_plans_at_rest(scene)
        if order == "O1":
            async with viewing(scene.sp1) as seen:
                page = re.sub("<[^>]+>", "", await seen.text("/trades/B"))
            assert set(re.findall(r"possible duplicate of (\w+)", page)) == {"A"}


async def test_a_replacement_waits_only_for_its_own_cancellation(tmp_path):
    async with running(scene := build_scene(tmp_path, "A")):
        terms = {
            name: {"quantity": size, "funds": [f"A {size}"]} for name, size in (("A", "1100"), ("B", "3300"))
        }
        for name, one in terms.items():
            await play(scene, allocated(name, name, **one))
        for name, one in terms.items():
            request = report(f"{name}2", price="2000", replaces=name, links={"client_order": name}, **one)
            await play(scene, [request, answer("manager", f"{name}2")])
        await scene.sp1.arrives("manager", status(list_sent(scene, "manager")[2][2], "CPRC//CAND"))
        await until(lambda: list_functions(scene, "manager") == "NNCCN")
        assert list_sent(scene, "manager")[-1][1] == 1100


def further(*funds):
    """Agree another order: by default, 300 and 200 shares."""
    funds = funds or ("A 300", "B 200")
    return allocated("B", "O2", funds=list(funds), quantity=str(sum(int(one[2:]) for one in funds)))


REPRICED = report("A2", price="2000", replaces="A")
PENDING = [*allocated("A"), REPRICED]
BY_FUND = [figures("A"), single("KA", "A 600"), single("KB", "B 400")]
BY_HAND = ["A 600 do_not_instruct=true", "B 400 do_not_instruct=true"]
PENDING_BY_HAND = [*allocated("A", funds=BY_HAND), report("A2", BY_HAND, price="2000", replaces="A")]
PASSING = {
    "price": [*PENDING, *further()],
    "two drafts": [*PENDING, figures("J2", price="3000", replaces="A"), *further()],
    "one fund": [*BY_FUND, single("K2", "A 600 commission=0", replaces="KA"), *further()],
    "by hand": [*PENDING_BY_HAND, *further()],
}
WAITING = {
    "cancellation": [*allocated("A"), cancel("broker", "A"), *further()],
    "agreed cancellation": [*allocated("A"), cancel("broker", "A"), answer("manager", "XA"), *further()],
    "reduction": [*allocated("A"), report("A2", ["A 600"], quantity="600", replaces="A"), *further()],
    "reallocation": [*allocated("A"), report("A2", ["A 400", "B 600"], replaces="A"), *further()],
    "trade date": [*allocated("A"), report("A2", trade_date="2026-11-19", replaces="A"), *further()],
    "fund left out": [*allocated("A"), single("A2", "A 600 commission=0", replaces="A"), *further()],
    "second draft": [*PENDING, figures("J2", ["A 400", "B 600"], replaces="A"), *further()],
    "equal block": [*PENDING, *further("A 300", "B 700")],
    "equal fund": [*PENDING, *further("A 300", "B 400")],
    "a fund split anew": [*PENDING, *further("A 300", "B 100")],
    "equal and by hand": [*PENDING_BY_HAND, *further("A 300", "B 400")],
    "no proof": [*PENDING, *affirmed("B", funds=["A 300", "B 200"], quantity="500")],
    "uncancelled reduction": [
        *allocated("A"),
        report("A2", ["A 100", "B 400"], quantity="500", replaces="A"),
        answer("manager", "A2"),
        report("A3", ["A 100", "B 400"], quantity="500", price="2000", replaces="A2"),
        *further("A 300"),
    ],
    **{
        f"another trade cancelled, {first} first": [
            *(one for name in (first, second) for one in allocated(name, "O1" if name == "A" else "O3")),
            cancel("broker", "C"),
            REPRICED,
            *further(),
        ]
        for first, second in ("AC", "CA")
    },
}


async def is_further_trade_sent(scene, steps):
    """Play the steps, and return whether the broker's instruction for 300 shares has left or is held."""
    async with running(scene):
        await play(scene, steps)
        await assert_plans_at_rest(scene)
        assert scene.sp1.rows("SELECT 1 FROM instruction WHERE expand(instruction) ->> '$.quantity' = '300'")
        assert not [key for key in scene.sp1.alarms() if "error" in key or "aside" in key]
        return any(size == 300 for _, size, _ in list_sent(scene, "broker"))


@pytest.mark.parametrize("name", [*PASSING, *WAITING])
async def test_only_an_evidently_different_trade_passes_a_pending_change(tmp_path, name):
    assert await is_further_trade_sent(build_scene(tmp_path, "AB"), (PASSING | WAITING)[name]) is (
        name in PASSING
    )


@pytest.mark.parametrize(("version", "asks"), [(7, False), (8, True)], ids=["no drafts", "no proof accepted"])
@pytest.mark.usefixtures("earlier_intake")
async def test_a_pending_correction_can_hold_every_trade(tmp_path, version, asks):
    scene = with_settings(build_scene(tmp_path, "AB", f"matching/{version}"), ask_about_further_trades=asks)
    assert not await is_further_trade_sent(scene, PASSING["price"])
