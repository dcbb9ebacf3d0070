"""Two users accept the offer of an alias, an SSI or a declaration, and custodians get each trade once."""

from contextlib import closing
from datetime import date

import pytest
from cure_scene import MAPPING, confirm, offers, open_firms, open_with_table, table
from scenes.ledger.adopted_markets import calendars, market
from scenes.ledger.forged_blocks import act, publish_entries
from scenes.ledger.rule_agreements import agreement, document, sealed
from scenes.messages.messages import block, file
from scenes.nodes.api_routes import call_operation
from scenes.nodes.network_setup import BROKER, INVESTOR, client
from scenes.page.chromium import barriers, chromium, signed_in
from scenes.page.data_cures import (
    accept_alias,
    accept_declaration,
    accept_rereading,
    accept_ssi,
    approve,
    propose_alias,
    propose_rereading,
    two_users,
)
from scenes.page.page_users import let_in, person
from scenes.tooling.fixed_date import TRADE_DAY
from scenes.trading.corrected_tariffs import AT_10, plain
from scenes.trading.late_trades import KEEP, SEND

from canonical.rules import Rules
from node.consortium.network.act import SetCalendar, SetMarket
from node.operations.securities.importer import ImportOptions, import_securities
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.action_handlers.dispatcher import ActionDispatcher

pytestmark = pytest.mark.starts_at(TRADE_DAY)  # after the settlement date, an SSI sends nothing
BOX = "Nobody at our firm has instructed these trades"


@pytest.mark.parametrize("when", ["in time", "late", "late, by hand"])
async def test_an_alias_sends_a_waiting_trade_on(tmp_path, when):
    async with open_firms(tmp_path, wait=200_000) as firms:
        await firms.send(confirm("S1", ("79=F1", "79=OURS")), file(block("S1")))
        if when != "in time":
            await firms.next_day()
        [offer] = await offers(firms.broker)
        review = await accept_alias(firms.broker, offer["link"], "F1", not_instructed=when == "late")
        assert "85,458,901" in review
        assert (BOX in review) == (when != "in time")
        expected = {"in time": [AT_10, AT_10], "late": [AT_10, []], "late, by hand": [[], []]}
        assert (await firms.instructed(), await offers(firms.broker)) == (expected[when], [])
        if when == "late":
            assert "was not instructed by hand" in (await firms.broker.clerk.get("/audit")).text
        if when == "late, by hand":
            await firms.broker.press("S1", KEEP)
            await firms.manager.press("S1", SEND)
            assert await firms.instructed() == [[], AT_10]


@pytest.mark.parametrize(("order", "trades"), [("S1", 1), ("", 1), ("O2", 2)], ids=["same", "none", "other"])
async def test_an_alias_does_not_double_a_waiting_trade_that_was_sent_again(tmp_path, order, trades):
    async with open_firms(tmp_path, wait=200_000) as firms:
        await firms.send(confirm("S1", ("79=F1", "79=INCOME")), file(block("S1", fund="INCOME")))
        await firms.send(confirm("S2", order=order or "S1"), file(block("S2", order=order)))
        [offer] = await offers(firms.manager)
        review = await accept_alias(firms.manager, offer["link"], "F1")
        assert await firms.instructed() == [sorted(AT_10 * trades, reverse=True)] * 2
        for firm in (firms.broker, firms.manager):
            texts = [text for (text,) in firm.node.rows("SELECT text FROM refused")]
            assert ["quantities as S2" in one for one in texts] == [True] * (trades == 1)
        assert ("quantities as S2" in review) == (trades == 1)


@pytest.mark.parametrize(
    ("action", "amounts"), [("1", ["56972591", AT_10[1]]), ("2", [])], ids=["amend", "cancel"]
)
async def test_a_change_of_the_second_message_does_not_revive_the_first(tmp_path, action, amounts):
    async with open_firms(tmp_path, wait=200_000) as firms:
        await firms.send(confirm("S1", ("79=F1", "79=OURS")))
        await firms.send(confirm("S2", order="S1"))
        change = ("\x0171=0", f"\x0171={action}\x01795=S2")
        await firms.send(confirm("S3", change, order="S1", commission="56900"))
        await firms.send(None, file(block("S1", commission="56900" if amounts else "56910")))
        await accept_alias(firms.broker, (await offers(firms.broker))[0]["link"], "F1")
        assert await firms.instructed() == [amounts] * 2
        [(text,)] = firms.broker.node.rows("SELECT text FROM refused")
        assert "quantities as S2" in text
        assert "Otherwise dismiss this item." in (await firms.broker.clerk.get("/")).text


async def test_one_approver_cannot_answer_where_the_firm_requires_two(tmp_path):
    async with open_firms(tmp_path, wait=200_000) as firms:
        await firms.send(confirm("S1", ("79=F1", "79=OURS")), file(block("S1")))
        await firms.next_day()
        with firms.broker.requiring("not_instructed"):
            assert BOX not in await accept_alias(firms.broker, (await offers(firms.broker))[0]["link"], "F1")
        assert await firms.instructed() == [[], []]


async def test_only_the_chosen_rejected_trade_is_read_again(tmp_path):
    async with open_firms(tmp_path) as firms:
        manager = firms.manager
        await firms.send(confirm("S1"), file(block("S1", fund="OURS"), block("S2", fund="OURS")))
        await firms.send(confirm("S2"))
        await firms.next_day()
        [offer] = await offers(manager)
        assert (offer["cause"], offer["count"]) == ("unknown_fund", 2)
        await accept_alias(manager, offer["link"], "F1")
        assert await firms.instructed() == [[], []]
        [offer] = await offers(manager)
        today = plain((await manager.clerk.get("/")).text)
        assert ("has since been added" in today, "send it again" in today) == (True, False)
        for _ in range(2):
            await propose_rereading(manager, offer["link"], "S1")
            assert await firms.instructed() == [[], []]
        assert "85,458,901" in await approve(manager, "/questions")
        assert await firms.instructed() == [[], AT_10]
        await firms.broker.press("S1", SEND)
        assert await firms.instructed() == [AT_10, []]
        assert [one["count"] for one in await offers(manager)] == [1]
        assert "Reading rejected trades again" in (await manager.clerk.get("/audit")).text
        await manager.node.stop()
        await manager.node.start()
        await firms.send(allocated=file(block("S1", fund="OURS")))  # its sender repeats it after all
        assert await firms.instructed() == [[], []]


@pytest.mark.parametrize("since", ["before the proposal", "before the approval", "rejected too"])
async def test_a_rejected_trade_that_was_stated_again_is_not_doubled(tmp_path, since):
    async with open_firms(tmp_path) as firms:
        broker, unknown = firms.broker, ("79=F1", "79=OURS")
        await firms.send(confirm("S1", unknown), file(block("S1"), block("S2")))
        if since == "rejected too":
            await firms.send(confirm("S2", unknown))
        await accept_alias(broker, (await offers(broker))[0]["link"], "F1")
        if since == "before the approval":
            assert await propose_rereading(broker, "/questions")
            await firms.send(confirm("S2"))
            await approve(broker, "/questions")
        else:
            await firms.send(confirm("S2") if since != "rejected too" else None)
            await accept_rereading(broker, "/questions")
        assert await firms.instructed() == [AT_10, AT_10]
        assert broker.node.rows("SELECT COUNT(*) FROM said WHERE sender = ?", BROKER) == [(1,)]
        assert "you have stated this deal and quantity since" in (await broker.clerk.get("/questions")).text


@pytest.mark.parametrize("not_instructed", [True, False])
async def test_an_ssi_on_the_next_day_sends_a_held_trade_only_with_the_answer(tmp_path, not_instructed):
    async with open_firms(tmp_path, has_ssis=False) as firms:
        await firms.send(confirm("S1", investor_agent="CUSTJPJT"), file(block("S1")))
        await firms.next_day()
        [offer] = await offers(firms.broker)
        assert offer["title"]["en"] == "An SSI for the market JP is missing"
        typed = {"place": "JJSDJPJT", "agent": "CUSTJPJT", "safekeeping": "SAFE-1"}
        review = await accept_ssi(firms.broker, offer["link"], not_instructed=not_instructed, **typed)
        assert BOX in review
        if not not_instructed:
            assert await firms.instructed() == [[], []]
            await firms.broker.press("S1", SEND)
        assert (await firms.instructed(), await offers(firms.broker)) == ([AT_10, []], [])


async def test_a_manager_adds_each_funds_ssi_and_both_sides_go_on(tmp_path):
    async with open_firms(tmp_path, has_ssis=False) as firms:
        await firms.send(confirm("S1"), file(block("S1")))
        for firm, account in ((firms.broker, ""), (firms.manager, "F1"), (firms.manager, "F2")):
            [offer] = await offers(firm)
            assert f"account={account}&" in offer["link"]
            typed = {"place": "JJSDJPJT", "agent": "CUSTJPJT", "safekeeping": f"SAFE{account}"}
            assert BOX not in await accept_ssi(firm, offer["link"], **typed)
        assert (await firms.instructed(), await offers(firms.manager)) == ([AT_10, AT_10], [])


@pytest.mark.parametrize("wait", [0, 200_000])
async def test_stopped_rows_count_with_the_trade_of_their_order(tmp_path, wait):
    mapping = MAPPING.replace("'Action'", "'Order ID'").replace(
        'Action = "action"', '"Order ID" = "unowned_order"'
    )
    async with open_with_table(tmp_path, mapping, wait=wait) as firms:
        for order, fund in (("O1", b"GROWTH"), ("O2", b"VALUE")):
            rows = table(f"T{order}", order).replace(b"Action", b"Order ID").replace(b"F2", fund)
            await firms.send(confirm(f"B{order}", order=order), rows)
        manager = firms.manager
        found = await call_operation(manager.node, "get_touches", person("system", INVESTOR).rights)
        assert (found["trades"], found["messages"], found["straight_through"]) == (2, 0, 0)

        async def list_links():
            return [one["link"] for one in sorted(await offers(manager), key=lambda one: one["title"]["en"])]

        growth, value = await list_links()
        change = await propose_alias(manager, growth, "F2")
        assert await list_links() == [change, value]
        await approve(manager, change)
        await firms.instructed()
        label = "VALUE (1 of 2)" if wait else "GROWTH, VALUE"
        assert label in plain((await manager.clerk.get("/reports")).text)


@pytest.mark.parametrize("is_restated", [False, True])
async def test_a_declaration_sends_a_stopped_trade_on_unless_it_was_stated_again(tmp_path, is_restated):
    async with open_with_table(tmp_path) as firms:
        await firms.send(confirm("S1"), table("T1", "Q"))
        await firms.next_day()
        [offer] = await offers(firms.manager)
        if is_restated:
            await firms.send(allocated=table("T2", "NEW"))
        review = await accept_declaration(firms.manager, offer["link"], lambda *_: "new")
        assert (BOX in review, "85,458,901" in review) == (not is_restated,) * 2
        assert await firms.instructed() == [AT_10 * is_restated, AT_10]
        assert firms.manager.node.rows("SELECT COUNT(*) FROM said WHERE sender = ?", INVESTOR) == [(1,)]


async def test_the_provider_gets_its_commands_and_the_firm_then_chooses(tmp_path):
    async with open_firms(tmp_path) as firms:
        broker = firms.broker
        await firms.send(confirm("S1", ("447=B", "447=D"), investor="MAPLE"), file(block("S1")))
        await firms.send(
            confirm("S2", ("15=JPY", "15=CAD"), ("64=20261125", "63=0"), isin="CA7800871021", venue="XTSE")
        )
        await firms.send(confirm("S3", ("22=4", "22=8"), isin="NOSUCH"))
        found = {one["cause"]: one for one in await offers(broker)}
        assert found.keys() == {"unknown_counterparty", "no_calendar", "unknown_security"}
        assert not any(one.get("link") for one in found.values())
        let_in(
            broker.node.folder,
            person("tanaka", BROKER, "act"),
            person("suzuki", BROKER, "approve"),
            person("ops", "", "operate"),
        )
        operator = broker.page.browser()
        await operator.sign_in(broker.page.sign_ins, "ops")
        text = plain((await operator.get("/node")).text)
        assert all(
            one in text for one in ("conf/markets/canada.toml", "securities import", "[counterparties]")
        )
        assert "NOSUCH" not in text

        toronto = next(one for one in calendars() if one.name == "TORONTO")
        for vote in (SetCalendar(calendar=toronto), SetMarket(market=market("canada", date(2026, 12, 21)))):
            for node in firms.scene.nodes.values():
                await publish_entries(firms.scene, node, act(vote))
        await broker.node.stop()
        broker.node.clients = (client("broker", counterparties={"MAPLE": INVESTOR}), *broker.node.clients[1:])
        broker.node.desk = ActionDispatcher(broker.node.settings, broker.node.network)
        await broker.node.start()
        found = {one["cause"]: one.get("link") for one in await offers(broker)}
        assert found.keys() == {"unknown_counterparty", "unknown_security"}
        async with two_users(firms.scene, broker.node, BROKER) as users:
            await accept_rereading(users, found["unknown_counterparty"])
        assert await firms.instructed() == [AT_10, AT_10]


async def test_a_trade_whose_wait_has_ended_is_read_again_after_an_import(tmp_path):
    async with open_firms(tmp_path, wait=600) as firms:
        node, listed = firms.broker.node, tmp_path / "securities.csv"
        await firms.send(confirm("S1", ("22=4", "22=5"), isin="TOYO.T"), file(block("S1")))
        await firms.next_day()
        assert await firms.instructed() == [[], []]
        assert [one.get("link") for one in await offers(firms.broker)] == [None]
        listed.write_text("ISIN,RIC\nJP3633400001,TOYO.T\n")
        with closing(node.reading()) as connection:
            known = StoreReader(node.settings, node.network, connection).network_state.securities
            import_securities(listed, node.folder, known, ImportOptions())
        assert await firms.instructed() == [[], []]
        await accept_rereading(firms.broker, (await offers(firms.broker))[0]["link"])
        assert await firms.instructed() == [AT_10, []]
        queue = await call_operation(node, "get_queue", person("system", BROKER).rights)
        assert "rejected" not in [one["cause"] for one in queue["items"]]


async def test_a_trade_without_a_date_is_read_again_by_a_signed_calendar(tmp_path, monkeypatch):
    async with open_firms(tmp_path) as firms:
        scene, isin, since = firms.scene, "CA7800871021", date(2026, 11, 19)
        rows = block("S1", security=f"{isin},JPY").replace("XTKS", "XTSE").replace("11/25", "11/23")
        allocated = file(rows).replace("銘柄コード".encode("cp932"), "ISIN,通貨".encode("cp932"))
        await firms.send(confirm("S1", ("64=20261125", "63=0"), isin=isin, venue="XTSE"), allocated)
        assert [one["cause"] for one in await offers(firms.broker)] == ["no_calendar"]
        toronto = next(one for one in calendars() if one.name == "TORONTO")
        for node in scene.nodes.values():
            await publish_entries(scene, node, act(SetCalendar(calendar=toronto)))
        for module in ("forged_blocks", "rule_agreements"):
            monkeypatch.setattr(f"scenes.ledger.{module}.network", lambda: scene.sp1.network)
        named = document(Rules.model_validate({"settlement": {"calendar": "TORONTO", "days": 1}}), since)
        await publish_entries(
            scene, scene.sp1, sealed(named), *(agreement(lei, named, since) for lei in (BROKER, INVESTOR))
        )
        await firms.next_day()
        assert "23 Nov 2026" in await accept_rereading(firms.broker, "/questions")
        assert await firms.instructed() == [AT_10, []]


async def test_the_choice_of_rejected_trades_is_accessible(tmp_path):
    async with open_firms(tmp_path) as firms:
        manager = firms.manager
        await firms.send(confirm("S1"), file(block("S1", fund="OURS"), block("S2", fund="OURS")))
        await firms.next_day()
        await accept_alias(manager, (await offers(manager))[0]["link"], "F1")
        [offer] = await offers(manager)
        async with chromium() as browser:
            for name in ("tanaka", "suzuki"):
                async with signed_in(browser, manager.page, name) as tab:
                    await tab.goto(offer["link"])
                    assert await barriers(tab) == []
                    await tab.screenshot(path=tmp_path / f"{name}.png", full_page=True)
                await propose_rereading(manager, offer["link"], "S1")
                assert await firms.instructed() == [[], []]
