"""Two firms at two providers end the waits of their instructions, on the page and in the API."""

import json
import re
from collections import Counter
from contextlib import closing
from dataclasses import replace

import pytest
import pytest_asyncio
from lxml import html
from scenes.messages.messages import fix
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import until
from scenes.page.acting_firms import firms
from scenes.page.page_forms import fill_review
from scenes.page.page_tables import read_table
from scenes.page.page_users import person
from scenes.page.page_views import viewing
from scenes.settlement.instructed_custodians import status
from scenes.settlement.replanning import assert_plans_at_rest
from scenes.settlement.settlement_views import confirmation
from scenes.settlement.shared_positions import FUNDS, FURTHER, NUMBERS, REPLACES, Position, approve, scene
from scenes.stores.plain_store import open_sqlite
from scenes.trading.amended_trades import Step, answer, cancel, figures, report, state
from scenes.trading.trades import message

from adapters.links.http.call import HttpError
from canonical.trade import Settlement, SettlementSide
from node.core.store.store import STORE_FILE
from node.pipeline.clients.staff import encode_staff_messages, staff_name
from node.pipeline.settlement.records.decisions import publish_recent_decisions
from node.reporting.inspection.store_reader import StoreReader
from node.web.api.work_queue import WorkQueueQuery, load_work_queue

pytestmark = pytest.mark.asyncio(loop_scope="module")
__all__ = ["firms", "scene"]
UNUSED = iter(FUNDS)
DETAILS = "Use these details for this trade"
CANCELLED = "The custodian has cancelled them"
REVERSED = "The custodian has reversed the settlement · {:,} yen"


@pytest_asyncio.fixture(loop_scope="module")
async def position(scene):
    yield Position(scene, next(UNUSED))
    await assert_plans_at_rest(scene)
    for node in (scene.sp1, scene.sp2):  # the next test has the same figures, and would count as a rebooking
        node.change("UPDATE instruction SET price = 'of an earlier test'")


def queue_of(firm, name):
    trade = firm.trade(name).trade
    with closing(firm.node.reading()) as connection:
        view = StoreReader(firm.node.settings, firm.node.network, connection)
        items = load_work_queue(view, person("system", firm.lei).rights, WorkQueueQuery()).items
    return [one for one in items if one.trade and one.trade.id == trade]


async def test_the_managers_answer_releases_both_sides_of_a_further_trade(firms, position):
    await position.affirm("1000")
    name = await position.affirm("1003")
    await position.expect([1000], [1000])
    [asked], [waiting] = queue_of(firms[INVESTOR], name), queue_of(firms[BROKER], name)
    assert asked.group == "settlement-possible_duplicate"
    for item in (asked, waiting):
        assert [(one.price, one.funds[0].net) for one in item.compared] == [
            ("1000", "600660"),
            ("1003", "602461"),
        ]
    text, buttons = await firms[BROKER].open(name)
    assert ("600,660" in text, "602,461" in text, FURTHER in buttons) == (True, True, False)
    assert await firms[INVESTOR].press(name, FURTHER) == "done"
    await position.expect([1000, 1003], [1000, 1003])
    assert queue_of(firms[INVESTOR], name) == queue_of(firms[BROKER], name) == []
    audit = (await firms[INVESTOR].clerk.get(f"/audit?trade={name}")).text.partition('<li class="is-done">')[
        2
    ]
    assert "Confirmation of a further trade" in audit


async def test_a_program_answers_under_the_firms_approval_rules(firms, position):
    firm, _ = firms[INVESTOR], await position.affirm("1000")
    await position.affirm("1001")
    name = await position.affirm("1002")
    [act] = (one for one in (await firm.api("GET", name))["further_acts"] if one["act"] == "further_trade")
    with firm.requiring("further_trade", above=600_000):
        assert (await firm.api("POST", name, {"act": act["name"]}))["waits"]
    await position.expect([1000], [1000])
    assert (await approve(firm, name, firm.approver)).endswith("=done")
    await position.expect([1000, 1002], [1000, 1002])  # the answer was not about the second trade


async def test_a_replacement_waits_for_each_sides_own_custodian(scene, firms, position):
    first, name = await position.affirm("1000"), await position.affirm("1003")
    assert await firms[BROKER].press(name, REPLACES) == "done"
    [consent] = (one for one in (await firms[INVESTOR].api("GET", first))["acts"] if one["act"] == "cancel")
    await firms[INVESTOR].api("POST", first, {"act": consent["name"]})
    await until(lambda: all(position.sent(node, "CANC") for node in (scene.sp1, scene.sp2)))
    await position.expect([1000], [1000])
    for firm in firms.values():
        assert "has not confirmed the cancellation" in queue_of(firm, first)[0].title.en
        await until(lambda firm=firm: "not cancelled the earlier" in str(queue_of(firm, name)))
    await scene.sp1.arrives("custodian", status(position.sent(scene.sp1, "CANC")[0][0], "CPRC//CAND"))
    await position.expect([1000, 1003], [1000])
    firm = firms[INVESTOR]
    await scene.sp2.arrives("custodian", status(position.sent(scene.sp2, "CANC")[0][0], "CPRC//DEND"))
    await scene.settled()
    assert await firm.press(first, CANCELLED) == "proposed"
    await position.expect([1000, 1003], [1000])
    assert (await approve(firm, first, firm.approver)).endswith("=done")
    await position.expect([1000, 1003], [1000, 1003])
    assert Counter(len(queue_of(one, trade)) for one in firms.values() for trade in (first, name)) == {0: 4}


async def test_a_settled_trade_that_is_rebooked_waits_for_its_reversal(scene, firms, position):
    firm, first = firms[INVESTOR], await position.allocate("1000")
    settled = confirmation(position.sent(scene.sp2)[0][0], 600, 600_660, position.fund)
    await scene.sp2.arrives("custodian", settled)
    await position.play(cancel("broker", first), answer("manager", f"X{first}"))
    name = await position.allocate("1003")
    await position.expect([1000], [1000])
    assert await firm.press(name, REVERSED.format(600_660)) == "proposed"
    assert (await approve(firm, name, firm.approver)).endswith("=done")
    await position.expect([1000], [1000, 1003])


async def test_a_recorded_cancellation_does_not_reverse_the_settled_part(scene, firms, position):
    firm, first = firms[INVESTOR], await position.allocate("1000")
    settled = confirmation(position.sent(scene.sp2)[0][0], 300, 300_330, position.fund)
    await scene.sp2.arrives("custodian", settled)
    await position.play(cancel("broker", first), answer("manager", f"X{first}"))
    name = await position.allocate("1003")
    for label, effect, instructed in (
        (CANCELLED, "stay settled", [1000]),
        (REVERSED.format(300_330), "count as reversed", [1000, 1003]),
    ):
        assert f"300 have settled, and {effect}" in (await firm.open(name))[0]
        assert await firm.press(name, label) == "proposed"
        assert (await approve(firm, name, firm.approver)).endswith("=done")
        await position.expect([1000], instructed)


@pytest.mark.parametrize("later", ["settles", "denies"])
async def test_the_custodians_later_word_outranks_a_recorded_cancellation(scene, firms, position, later):
    firm, first = firms[INVESTOR], await position.allocate("1000")
    await position.play(cancel("broker", first), answer("manager", f"X{first}"))
    assert await firm.press(first, CANCELLED) == "proposed"
    assert (await approve(firm, first, firm.approver)).endswith("=done")
    await until(lambda: not queue_of(firm, first))
    settled = confirmation(position.sent(scene.sp2)[0][0], 600, 600_660, position.fund)
    denied = status(position.sent(scene.sp2, "CANC")[0][0], "CPRC//DEND")
    await scene.sp2.arrives("custodian", settled if later == "settles" else denied)
    await scene.settled()
    with closing(open_sqlite(scene.sp2.folder / STORE_FILE)) as connection:  # as at the node's next start
        publish_recent_decisions(connection, INVESTOR, scene.sp2.today)
        assert not connection.in_transaction
    assert len(queue_of(firm, first)) == 1


async def test_the_broker_cannot_state_another_agent_for_a_manager_that_affirms(scene, firms, position):
    terms = position.terms("1000") | {"funds": [f"{position.fund} 600 investor_agent=ELSEJPJT"]}
    affirmation = {"affirmation": "UELSE", "answers": "KELSE", "affirmed": True}
    await position.play(report("KELSE", **terms), Step("manager", [affirmation]))
    await position.expect([1000], [])
    assert "REAG//CUSTJPJT" in position.read(scene.sp1)[-1]
    assert "ELSEJPJT" in queue_of(firms[INVESTOR], "KELSE")[0].title.en


async def test_a_later_allocation_is_proof_enough(firms, position):
    await position.allocate("1000")
    await position.allocate("1001")
    await position.expect([1000, 1001], [1000, 1001])
    name = await position.affirm("1002")
    await position.expect([1000, 1001], [1000, 1001])
    await position.play(figures("LATE", **position.terms("1002")))
    await position.expect([1000, 1001, 1002], [1000, 1001, 1002])
    assert queue_of(firms[INVESTOR], name) == []


async def test_details_that_differ_from_the_ssi_wait_at_both_providers_for_a_second_person(
    scene, firms, position
):
    firm, terms = firms[INVESTOR], position.terms("1000")
    other_agent = terms | {"funds": [f"{position.fund} 600 investor_agent=ELSEJPJT"]}
    await position.play(figures("ELSE", **other_agent), report("SELSE", **terms))
    await position.expect([], [])
    assert [one.group for one in queue_of(firm, "ELSE")] == ["settlement-unapproved_details"]
    assert "approved SSI" in queue_of(firms[BROKER], "SELSE")[0].title.en
    assert DETAILS not in (await firms[BROKER].open("SELSE"))[1]
    assert "approve_details" not in str(await firm.api("GET", "ELSE"))
    text, buttons = await firm.open("ELSE")
    assert re.search(r"Approved SSI.*CUSTJPJT.*ELSEJPJT", text.partition(buttons[DETAILS][1])[2], re.DOTALL)
    with pytest.raises(HttpError):
        await firm.api("POST", "ELSE", {"act": buttons[DETAILS][1]})
    assert await firm.press("ELSE", DETAILS) == "proposed"
    await position.expect([], [])
    assert (
        "ELSEJPJT"
        in (await firm.approver.get("/trades/ELSE"))
        .text.partition('name="proposal"')[2]
        .partition("</form>")[0]
    )
    assert (await approve(firm, "ELSE", firm.approver)).endswith("=done")
    await position.expect([1000], [1000])
    assert "REAG//ELSEJPJT" in position.read(scene.sp1)[-1]


async def test_a_correction_to_the_ssi_ends_the_wait(scene, position):
    terms = position.terms("1000")
    other_account = terms | {"funds": [f"{position.fund} 600 broker_account=B-666"]}
    await position.play(figures("JB", **terms), report("B666", **other_account))
    await position.expect([], [])
    approved = terms | {"funds": [f"{position.fund} 600 broker_account=B-100"]}
    await position.play(report("B100", **approved, replaces="B666"), answer("manager", "B100"))
    await position.expect([1000], [1000])
    assert not any("B-666" in one for node in (scene.sp1, scene.sp2) for one in position.read(node))


async def test_an_affirmation_gives_the_broker_the_managers_agent(scene, position):
    await position.affirm("1000")
    await position.expect([1000], [1000])
    assert "REAG//CUSTJPJT" in position.read(scene.sp1)[-1]


async def test_an_affirmation_accepts_no_party_that_the_managers_ssi_lacks(scene, position):
    stated = report("S-OWNER", **position.terms("1000"))
    chain = [{"role": "agent", "party": "CUSTJPJT"}, {"role": "owner", "party": "ELSEJPJT"}]
    side = SettlementSide.model_validate_json(json.dumps({"agent": "CUSTJPJT", "chain": chain}))
    parsed = [message({"broker": BROKER, "investor": INVESTOR, **one}) for one in stated.messages]
    funds = tuple(replace(one, settlement=Settlement(investor=side)) for one in parsed[1].funds)
    raw = encode_staff_messages((parsed[0], replace(parsed[1], funds=funds)))
    await scene.sp1.arrives(staff_name(BROKER), raw.replace(b'"jasdec"', b'"proprietary"'))
    await scene.settled()
    await position.play(Step("manager", [{"affirmation": "U-OWNER", "answers": "S-OWNER", "affirmed": True}]))
    await position.expect([1000], [1000])
    assert "ELSEJPJT" not in position.read(scene.sp1)[-1]


async def test_a_consent_to_another_fund_gives_the_manager_the_brokers_agent(scene, position):
    first, other = await position.allocate("1000"), Position(scene, next(UNUSED))
    moved = position.terms("1000") | {"funds": other.terms("1000")["funds"]}
    await position.play(figures("MOVED", **moved, replaces=f"J{first}"), answer("broker", "MOVED"))
    await position.expect([1000], [1000])
    for node in (scene.sp1, scene.sp2):
        await node.arrives("custodian", status(position.sent(node, "CANC")[0][0], "CPRC//CAND"))
    await position.expect([1000, 1000], [1000, 1000])
    assert "DEAG//BAGTJPJT" in next(one for one in other.read(scene.sp2) if f"SAFE//{other.fund}\r" in one)


async def list_requested(firm, name):
    [act] = (await firm.bulk_api("review", {"action": "consent", "trades": [name]}))["included"]
    return {one["field"]: (one["before"], one["after"]) for one in act["changes"]}


async def test_firms_that_amend_in_turn_see_only_what_changes(firms, position):
    name, terms = await position.allocate("1000"), position.terms("1003")
    await position.play(figures(f"K{name}", replaces=f"J{name}", **terms), answer("broker", f"K{name}"))
    funds = [f"{position.fund} 600 commission=0 broker_account=B-NEW broker_agent=BAGTJPJT"]
    await position.play(report(f"T{name}", replaces=name, **terms | {"funds": funds}))
    expected = {"commission": ("601", "0"), "consumption_tax": ("60", "0"), "net": ("602461", "601800")}
    moved = {"broker_account": ("B-100", "B-NEW")}
    assert await list_requested(firms[INVESTOR], name) == expected | moved


@pytest.mark.parametrize(
    ("quantity", "summary"),
    [
        (500, "Agreed, but not instructed: quantity 200, 200,220 JPY."),
        (300, None),
        (200, "Settled beyond the agreed terms: quantity 100, 100,110 JPY."),
    ],
)
async def test_an_amendment_after_a_partial_settlement_shows_what_is_left(
    scene, firms, position, quantity, summary
):
    firm, name = firms[INVESTOR], await position.allocate("1000")
    settled = confirmation(position.sent(scene.sp2)[0][0], 300, 300_330, position.fund)
    await scene.sp2.arrives("custodian", settled)
    terms = position.terms("1000") | {"quantity": str(quantity), "funds": [f"{position.fund} {quantity}"]}
    await position.play(report(f"T{name}", replaces=name, **terms))
    review = await firm.bulk_api("review", {"action": "consent", "trades": [name], "preview": True})
    [preview] = review["previews"].values()
    steps = {one["step"]: (one["quantity"], one["amount"]) for one in preview["instructions"]}
    rest = {"uninstructed": ("200", "200220")} if quantity > 300 else {}
    assert steps == {"settled": ("300", "300330"), "cancel": ("300", "300330"), **rest}
    assert ("Left uninstructed" in (await firm.open(name))[0]) is bool(rest)
    bulk = (await firm.clerk.post("/bulk", action="consent", trade=name)).text
    [form] = html.fromstring(bulk).xpath("//form[@action='/bulk/send']")
    assert ("has already settled: 1" in bulk, "chosen" in dict(form.form_values())) == (True, False)

    assert await firm.press(name, "Consent") == "done"
    await scene.sp2.arrives("custodian", status(position.sent(scene.sp2, "CANC")[0][0], "CPRC//CAND"))
    await position.expect([1000], [1000])
    assert [one.note.en for one in queue_of(firm, name)] == ([summary] if summary else [])
    assert (summary or "Nobody has to act") in (await firm.open(name))[0]


async def test_a_denied_reversal_counts_as_paid_until_it_is_recorded_again(scene, firms, position):
    firm, name, label = firms[INVESTOR], await position.allocate("1000"), REVERSED.format(600_660)
    settled = confirmation(position.sent(scene.sp2)[0][0], 600, 600_660, position.fund)
    await scene.sp2.arrives("custodian", settled)
    await position.play(
        report(f"T{name}", replaces=name, **position.terms("1003")), answer("manager", f"T{name}")
    )

    async def read_cash():
        await position.expect([1000], [1000, 1003])
        async with viewing(scene.sp2) as page:
            row = read_table(await page.text("/cash?day=2026-11-25"))["JPY", "", position.fund]
        return row.get("Paid", "–"), row["To pay, instructed"]

    async def record_reversal():
        assert await firm.press(name, label) == "proposed"
        assert label in (await firm.approver.get(f"/trades/{name}")).text
        assert (
            "reversal · 600,660 yen" in (await firm.approver.post("/bulk", action="approve", trade=name)).text
        )
        assert (await approve(firm, name, firm.approver)).endswith("=done")
        assert await read_cash() == ("–", "602,461")

    await record_reversal()
    await scene.sp2.arrives("custodian", status(position.sent(scene.sp2, "CANC")[0][0], "CPRC//DEND"))
    assert await read_cash() == ("600,660", "602,461")
    await record_reversal()
    assert not queue_of(firm, name)


async def test_a_changed_exchange_rate_shows_its_net_effect(firms, position):
    old, new = (
        position.terms("1000")
        | {"funds": [f"{position.fund} 600 commission=0 settles=USD:{paid} rate=USD/JPY:{rate}"]}
        for paid, rate in ((4000, 150), (3750, 160))
    )
    await position.play(
        state("manager", "calculation", "JFX", **old),
        report("SFX", **old),
        report("TFX", replaces="SFX", **new),
    )
    assert "250.00 USD less than now" in (await firms[INVESTOR].open("JFX"))[0]


async def test_a_proposal_that_the_custodian_overtakes_is_explained(scene, firms, position):
    firm, name = firms[INVESTOR], await position.allocate("1000")
    await position.play(cancel("broker", name), answer("manager", f"X{name}"))
    assert await firm.press(name, CANCELLED) == "proposed"
    assert "has expired" not in (await firm.open(name))[0]
    await scene.sp2.arrives("custodian", status(position.sent(scene.sp2, "CANC")[0][0], "CPRC//CAND"))
    await scene.settled()
    for browser in (firm.clerk, firm.approver):
        assert "The proposal of Tanaka has expired" in (await browser.get(f"/trades/{name}")).text


@pytest.mark.parametrize("ways", [("FIX", "page"), ("page", "FIX")])
async def test_the_firms_reference_outlasts_consents_without_one(scene, firms, position, ways):
    firm, first = firms[INVESTOR], await position.allocate("1000")
    header = ("35", "AT"), ("49", "MANAGER"), ("56", "YAKUJO"), ("34", "1"), ("52", "20261120-06:31:00.000")
    broker = ("453", "1"), ("448", "BRKAJPJT"), ("447", "B"), ("452", "1")
    for way, name, price in zip(ways, (f"T{first}", f"TT{first}"), ("1001", "1002"), strict=True):
        await position.play(report(name, replaces=name[1:], **position.terms(price)))
        if way == "page":
            await firm.press(name, "Consent")
        else:
            body = ("755", name), ("70", name), *broker, ("60", "20261120-06:31:00.000"), ("87", "0")
            await scene.sp2.arrives("fix", fix(*header, *body))
            await scene.settled()
        assert firm.status(name) == "MAGR"
        assert [one.reference for one in queue_of(firm, name)] == [f"J{first}"]


async def test_an_answer_given_with_the_affirmation_is_approved_and_serves_both_providers(firms, position):
    firm, name = firms[INVESTOR], f"S{next(NUMBERS)}"
    await position.affirm("2500")
    await position.play(report(name, **position.terms("2501")))
    await firm.page.look()
    trade = firm.trade(name).trade
    table = await firm.clerk.post("/bulk", action="affirm", trade=trade)
    with firm.requiring("further_trade"):
        assert "proposed=1" in (await firm.clerk.post("/bulk/send", **fill_review(table.text))).to
        await position.expect([2500], [2500])
        review = await firm.approver.post("/bulk", action="approve", trade=trade)
        await firm.approver.post("/bulk/send", **fill_review(review.text))
    await position.expect([2500, 2501], [2500, 2501])
