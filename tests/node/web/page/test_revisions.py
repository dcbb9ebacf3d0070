"""Two firms at two providers correct a tariff or a calendar, and their custodians get the right bytes."""

import re
from contextlib import closing
from dataclasses import replace
from datetime import date, timedelta

import pytest
from scenes.messages import messages as samples
from scenes.messages.native_messages import broker_cancellation
from scenes.nodes.api_routes import call_operation
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.page.acting_firms import firms
from scenes.page.page_users import person
from scenes.settlement.instructed_custodians import find_matches
from scenes.settlement.settlement_views import confirmation
from scenes.trading.amended_trades import Step, answer, notice, single
from scenes.trading.calculated_trades import allocation, delivered, execution, send
from scenes.trading.corrected_tariffs import (
    AT_8,
    AT_10,
    JPX,
    Case,
    case,
    nets,
    owed,
    plain,
    scene,
    shows_both_amounts,
    vote,
)

from adapters.clock import current_time
from node.pipeline.tables.changes.sent_trades import SentTrades
from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index.index import TradeIndex
from node.web.api.work_queue import WorkQueueReader

pytestmark = pytest.mark.asyncio(loop_scope="module")
__all__ = ["case", "firms", "scene"]


@pytest.mark.parametrize(
    ("style", "asks", "answers", "by"),
    [
        ("calculated", BROKER, INVESTOR, "consent"),
        ("singly", INVESTOR, BROKER, "recalculate"),
        ("mt515", BROKER, INVESTOR, "recalculate"),
    ],
)
async def test_a_corrected_tariff_is_instructed_after_consent(case, style, asks, answers, by):
    await case.agree(style)
    assert owed(await case.items()) == [("recalculation", ["-12521", "-6260"])] * 2
    assert shows_both_amounts(await case.bulk(asks, "recalculate"))
    assert await case.read_custodians() == [[], []]
    assert shows_both_amounts(await case.bulk(answers, by))
    assert list(map(nets, await case.confirm_cancellations())) == [AT_8, AT_8]
    assert await case.items() == [None, None]
    await case.sign("0.001")  # the correction was itself a mistake
    await case.bulk(answers, "recalculate")
    await case.bulk(asks, "consent")
    assert list(map(nets, await case.confirm_cancellations())) == [AT_10, AT_10]


@pytest.mark.parametrize("style", ["calculated", "singly"])
async def test_requests_that_cross_are_each_others_consent(case, style):
    await case.agree(style)
    acts = {lei: (await case.review(lei, "recalculate"))["included"][0]["name"] for lei in case.firms}
    for lei, firm in case.firms.items():
        firm.node.ledger.cut()
        assert (await firm.bulk_api("act", {"acts": {case.name: acts[lei]}}))["sent"]
    for firm in case.firms.values():
        firm.node.ledger.restore()
    assert list(map(nets, await case.confirm_cancellations())) == [AT_8, AT_8]


def execution_report(reference, kind, *more):
    body = f"35=8 49=BROKER 56=YAKUJO 34=1 52=20261120-06:31:00 37=BE 11=OE 17={reference} 150={kind}"
    body += " 48=JP3633400001 22=4 38=30000 32=30000 31=2845.5 151=0 15=JPY 75=20261120 64=20261125"
    body += " 54=1 55=[N/A] 453=1 448=ASMGJPJT 447=B 452=13 60=20261120-06:31:00"
    return samples.fix(*(tuple(one.split("=")) for one in (*body.split(), *more)))


@pytest.mark.parametrize(
    ("order", "sent", "cancellation"),
    [
        ("OS", samples.report("OS"), broker_cancellation("OSX", "OS")),
        (
            "OE",
            execution_report("E1", "F", "39=2", "14=30000", "6=2845.5"),
            execution_report("E2", "H", "19=E1", "39=4", "14=0", "6=0"),
        ),
    ],
    ids=["allocation report", "execution report"],
)
async def test_a_fix_system_can_still_cancel_by_its_own_reference(case, order, sent, cancellation):
    await case.sign("0.001")
    await case.scene.sp1.arrives("broker", sent)
    await case.scene.sp2.arrives("investor", samples.file(samples.block(f"A{order}", order=order)))
    await case.read_custodians()
    case.name = case.firms[INVESTOR].trade(f"A{order}").trade
    await case.sign("0.0008")
    await case.bulk(BROKER, "recalculate")
    await case.bulk(INVESTOR, "consent")
    assert list(map(nets, await case.confirm_cancellations())) == [AT_8, AT_8]
    await case.scene.sp1.arrives("broker", cancellation)
    await case.scene.settled()
    await case.firms[INVESTOR].press(case.name, "Consent to cancel")
    assert await case.confirm_cancellations() == [[], []]


async def test_a_file_still_corrects_and_cancels_after_a_recalculation(case):
    await case.sign("0.001")
    await case.scene.sp1.arrives("broker", samples.report("OF"))
    await case.scene.sp2.arrives("investor", samples.file(samples.block("AF", order="OF")))
    await case.read_custodians()
    case.name = case.firms[INVESTOR].trade("AF").trade
    await case.sign("0.0008")
    await case.bulk(INVESTOR, "recalculate")
    await case.bulk(BROKER, "consent")
    assert list(map(nets, await case.confirm_cancellations())) == [AT_8, AT_8]
    for action, due in (("訂正", ["56965691", AT_10[1]]), ("取消", [])):
        rows = samples.block("AF", order="OF", commission="50000", remark="AF").replace("新規", action)
        text = samples.HEADER.replace("備考", "元参照番号") + rows
        await case.scene.sp2.arrives("investor", text.encode("cp932"))
        await case.scene.settled()
        await case.firms[BROKER].press(case.name, "Consent" if due else "Consent to cancel")
        assert list(map(nets, await case.confirm_cancellations())) == [due, due]


def allocation_file(order, price, amounts, action="新規"):
    """amounts: both funds' gross amounts, commissions, taxes and net amounts, if the manager states them."""
    columns = {"取引参照番号": f"A{order}", "注文番号": order, "平均単価": price, "処理区分": action}
    columns["元参照番号"] = "" if action == "新規" else f"A{order}"
    names = ("約定代金", "手数料", "消費税", "受渡金額")
    return allocation(columns | dict(zip(names, amounts.split(), strict=False)))


@pytest.mark.parametrize("has_amounts", [False, True])
@pytest.mark.parametrize(("asks", "answers"), [(BROKER, INVESTOR), (INVESTOR, BROKER)])
async def test_a_recalculated_trade_stays_calculated(case, asks, answers, has_amounts):
    scene, order = case.scene, f"C{case.sent}"
    first = "56910000|28455000 56910|28455 5691|2845 56972601|28486300" if has_amounts else ""
    second = "52040000|26020000 41632|20816 4163|2081 52085795|26042897" if has_amounts else ""

    async def list_queued():
        queue = await call_operation(scene.sp2, "get_queue", person("system", INVESTOR).rights)
        return [one["title"]["en"] for one in queue["items"] if case.name in str(one.get("trade"))]

    def list_confirmed():
        texts = "".join(one for one in delivered(scene, "broker") if "|35=AK|" in one)
        return re.findall(r"\|666=(\d)\|.*?\|118=(\d+)", texts)[-2:]

    await case.sign("0.001")
    await case.read_custodians()
    await send(scene, "broker", execution(f"37=B{order} 11={order} 17=E{order}"))
    await send(scene, "investor", allocation_file(order, "2845.5", first))
    assert list(map(nets, await case.read_custodians())) == [AT_10, AT_10]
    case.name = case.firms[INVESTOR].trade(f"A{order}").trade
    queued = await list_queued()
    assert "agent" not in str(queued)  # the SSIs have it
    await case.sign("0.0008")
    await case.bulk(asks, "recalculate")
    await case.bulk(answers, "consent")
    assert list(map(nets, await case.confirm_cancellations())) == [AT_8, AT_8]
    assert list_confirmed() == [("1", one) for one in AT_8]
    assert await list_queued() == queued

    await send(scene, "broker", execution(f"37=B{order} 11={order} 17=G{order} 19=E{order} 150=G 6=2602"))
    await case.firms[INVESTOR].press(case.name, "Consent")
    if has_amounts:
        await send(scene, "investor", allocation_file(order, "2602", second, "訂正"))
    repriced = ["52085795", "26042897"]
    assert list(map(nets, await case.confirm_cancellations())) == [repriced, repriced]
    assert [net for _, net in list_confirmed()] == repriced


async def test_a_table_finds_its_trade_after_a_recalculation_and_a_consent(case):
    await case.agree()
    for asks, answers in ((INVESTOR, BROKER), (BROKER, INVESTOR)):
        await case.bulk(asks, "recalculate")
        await case.bulk(answers, "consent")
        await case.confirm_cancellations()
        await case.sign("0.001")
    node = case.scene.sp2
    with closing(node.reading()) as connection:
        sent = SentTrades(connection, node.network.by_lei[INVESTOR], BROKER, lambda _: (), is_upload=False)
        assert sent.find_current(case.allocated) is not None  # else its correction counts as a revival


async def test_a_single_confirmation_is_corrected_after_a_recalculation(case):
    await case.agree("singly")
    await case.bulk(BROKER, "recalculate")
    await case.bulk(INVESTOR, "consent")
    await case.confirm_cancellations()
    waived = single("FREE", f"{case.funds[1]} commission=0", replaces=f"{case.sent}b", **case.terms)
    await case.play(waived, answer("manager", "FREE"))
    assert list(map(nets, await case.read_custodians())) == [AT_8[1:], AT_8[1:]]  # only its fund is cancelled


async def test_consent_to_an_adoption_shows_the_amounts(case):
    await case.agree("calculated")
    await case.play(Step("broker", [{"calculation_request": "ADOPT", "about": case.sent, "adopts": True}]))
    assert shows_both_amounts(plain((await case.firms[INVESTOR].open(case.name))[0]))
    assert shows_both_amounts(await case.bulk(INVESTOR, "consent"))
    assert list(map(nets, await case.confirm_cancellations())) == [AT_8, AT_8]


async def test_after_a_refusal_even_an_amendment_keeps_the_old_tariff(case):
    await case.agree("calculated")
    await case.bulk(INVESTOR, "recalculate")
    await case.bulk(BROKER, "refuse")
    assert (await case.items(), await case.read_custodians()) == ([None, None], [[], []])
    await case.play(notice("LATE", replaces=case.sent, settlement_date="2026-11-27", **case.terms))
    assert (await case.review(INVESTOR, "recalculate"))["excluded"][0]["why"] == "change_pending"
    await case.play(answer("manager", "LATE"))
    assert list(map(nets, await case.confirm_cancellations())) == [AT_10, AT_10]
    assert await case.items() == [None, None]
    results = str(case.scene.sp1.rows("SELECT outcome FROM outcome WHERE trade = ?", case.name))
    assert (AT_10[0] in results, AT_8[0] in results) == (True, False)


@pytest.mark.parametrize("rule", ["correct", "recalculate"])
async def test_approval_rules_hold_a_recalculation(case, rule):
    await case.agree("calculated")
    firm = case.firms[BROKER]
    with firm.requiring(rule, above=80_000_000):
        await case.bulk(BROKER, "recalculate")
        assert firm.status(case.name) == "MAGR"
        text = (await firm.approver.post("/bulk", action="approve", trade=case.name)).text
        assert shows_both_amounts(plain(text))
        await firm.approver.post(
            "/bulk/send", action="approve", chosen=re.search(r'"chosen" value="([^"]+)', text)[1]
        )
    await case.scene.settled()
    assert firm.status(case.name) == "CREQ"
    assert "Recalculation" in (await firm.clerk.get(f"/audit?trade={case.sent}")).text


@pytest.mark.parametrize(("quantity", "amount"), [(20_000, 56_972_601), (10_000, 28_486_300)])
async def test_a_settled_trade_shows_what_each_fund_is_owed(case, quantity, amount):
    await case.agree()
    [text] = (one for one in case.first[1] if AT_10[0] in one)
    reference, account = (re.search(rf"{tag}//(\S+)", text)[1] for tag in ("SEME", "SAFE"))
    await case.scene.sp2.arrives("custodian", confirmation(reference, quantity, amount, account))
    await case.scene.settled()
    assert (await case.review(INVESTOR, "recalculate"))["excluded"][0]["why"] == "settled"
    await case.bulk(BROKER, "recalculate")  # its own custodian has reported nothing
    assert (await case.review(INVESTOR, "consent"))["excluded"][0]["why"] == "settled"
    await case.bulk(INVESTOR, "refuse")
    assert owed(await case.items()) == [("owed", ["-12521", "-6260"])] * 2
    for firm in case.firms.values():
        page, buttons = await firm.open(case.name)
        assert ("12,521 yen" in page, "Recalculate" in buttons) == (True, False)
    assert await case.read_custodians() == [[], []]


async def test_a_trade_past_its_date_is_owed_until_it_is_dismissed(case):
    await case.agree()
    firm, node = case.firms[BROKER], case.scene.sp1
    with closing(node.reading()) as connection, TradeIndex(node.folder) as index:
        view = StoreReader(node.settings, node.network, connection, node.desk.get_rules)
        items = WorkQueueReader(BROKER).read(view, index, current_time() + timedelta(days=6), 60).items
    assert [one.cause for one in items if one.revised_funds and one.trade.id == case.name] == ["owed"]
    await firm.page.look()
    await firm.clerk.post("/dismiss", trade=case.name, reason="Paid with the monthly invoice")
    assert list(map(bool, await case.items())) == [False, True]


@pytest.mark.parametrize(
    ("style", "asks", "answers"), [("calculated", BROKER, INVESTOR), ("stated", INVESTOR, BROKER)]
)
async def test_a_corrected_calendar_moves_the_date_and_back(case, style, asks, answers):
    await case.agree(style, corrected_to=None)
    closed = replace(JPX, closed=(*JPX.closed, date(2026, 11, 24)))
    for calendar, day in ((closed, "2026-11-26"), (JPX, "2026-11-25")):
        await vote(case.scene, calendar)
        assert [one["revised_date"] for one in await case.items()] == [day, day]
        await case.bulk(asks, "recalculate")
        await case.bulk(answers, "recalculate")
        for texts in await case.confirm_cancellations():
            assert (nets(texts), set(find_matches(r":98A::SETT//(\d+)", texts))) == (
                AT_10,
                {day.replace("-", "")},
            )
        assert await case.items() == [None, None]


async def test_a_long_list_begins_with_the_latest_trade(case, monkeypatch):
    await Case(case.scene, case.firms).agree()
    await case.agree()
    monkeypatch.setattr("node.reporting.breaks.queue.revision_items.LISTED_MAX", 1)
    queue = await call_operation(
        case.scene.sp1, "get_queue", person("system", BROKER).rights, cause="recalculation"
    )
    assert {one.get("trade") and one["trade"]["id"] for one in queue["items"]} == {case.name, None}
