"""A wrong counterparty code, a changed BIC or a succession never doubles a trade."""

from contextlib import closing
from dataclasses import replace
from datetime import timedelta

from guest_trades import build_scene, hosting, list_awaited, report, rewrite
from scenes.messages.native_messages import affirmed, broker_cancellation, list_delivered_texts
from scenes.nodes.guest_scene import BIC, add_guests, new_guest
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import DAY, running, until

from canonical.identifiers import LocalCode
from node.consortium.network.guest import Successor
from node.pipeline.guests.updates import GuestUpdate
from node.pipeline.settlement.status.fund_status import list_settlement_statuses
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.action_handlers.guest_changes import list_errors

MEMBER = "ASMGJPJT"
EARLIER = ("75=20261120", "75=20261119")


def report_to(bic: str, name: str, replaces: str = "") -> bytes:
    kind = f"71=1|795={replaces}|796=1" if replaces else "71=0"
    return rewrite(report(head=f"755={name}|{kind}"), BIC, bic)


def change(guest, **fields) -> GuestUpdate:
    return GuestUpdate(guest=replace(guest, **fields), before=guest)


def check(node, update: GuestUpdate) -> list[str]:
    with closing(node.reading()) as connection:
        view = StoreReader(node.settings, node.network, connection)
        return [one[2].code for one in list_errors(view, BROKER, [update])]


async def test_a_correction_of_the_counterparty_ends_only_the_message_that_it_means(tmp_path):
    scene, node = build_scene(tmp_path)
    async with running(scene):
        for raw in (
            *(report_to(BIC, name) for name in ("A1", "B1", "C1", "D1", "E1")),
            report_to(MEMBER, "A2", "A1"),
            broker_cancellation("B2", "B1"),
            report_to(MEMBER, "C1"),
            report_to(MEMBER, "C2", "C1"),
            report_to("ELSEJPJT", "D1"),
            report_to(MEMBER, "D2", "D1"),
            rewrite(report_to(MEMBER, "E1"), "|54=1", "|54=Z"),  # rejected
            report_to(MEMBER, "E2", "E1"),
            rewrite(report_to(BIC, "A1"), "34=1", "34=2"),
        ):
            await node.arrives("broker", raw)
        await until(lambda: any("B1 is cancelled" in one for one in list_delivered_texts(node, "broker")))
        await add_guests(scene, node, update := new_guest())
        await until(lambda: len(list_awaited(node)) == 1)
        await scene.settled()
        query = "SELECT DISTINCT reference FROM reference WHERE counterparty = ? ORDER BY 1"
        assert node.rows(query, update.guest.id) == [("C1",), ("D1",), ("E1",)]
        assert node.rows(query, INVESTOR) == [("A2",), ("C1",), ("C2",)]
        assert sum("several waiting" in one for one in list_delivered_texts(node, "broker")) == 2


async def test_a_replacement_for_another_firm_ends_a_message_that_waits_for_a_fund(tmp_path):
    async with hosting(tmp_path) as host:
        await host.node.arrives("broker", rewrite(report(), "79=F1", "79=NOFUND"))
        await until(lambda: list_awaited(host.node))
        await host.send(broker=report_to(MEMBER, "A2", "A1"))
        assert list_awaited(host.node) == []
        assert dict(host.node.rows("SELECT reference, counterparty FROM reference")) == {"A2": INVESTOR}


async def test_a_cancellation_with_a_former_bic_is_rejected_at_once(tmp_path):
    async with hosting(tmp_path) as host:
        await host.send(broker=report(), fix=affirmed("A1"))
        alias = change(host.guest, codes=(LocalCode(issuer="bic", code="HINOJPJ2"),))
        assert check(host.node, alias) == ["guests_not_other_code"]
        await add_guests(host.scene, host.node, change(host.guest, bic="HINOJPJ2"))
        await host.send(broker=rewrite(broker_cancellation("A2", "A1"), MEMBER, BIC))
        answer = list_delivered_texts(host.node, "broker")[-1]
        assert BIC in answer
        assert "not a firm of this network" in answer
        assert list_awaited(host.node) == []
        await host.node.arrives("broker", report_to(BIC, "A3", "A1"))
        await until(lambda: list_awaited(host.node) == [("bic", BIC, ("A3",))])


async def test_no_trade_or_reference_crosses_the_successors_date(tmp_path):
    async with hosting(tmp_path) as host:
        await host.send(broker=rewrite(report(), *EARLIER), fix=affirmed("A1"))
        update = change(host.guest, successor=Successor(lei=INVESTOR, from_trade_date=DAY))
        await add_guests(host.scene, host.node, update)
        await host.send(broker=report_to(BIC, "B1"))
        for raw in (
            report(),
            report_to(BIC, "A2", "A1"),
            rewrite(report_to(BIC, "B1"), *EARLIER),
            rewrite(report_to(BIC, "B2", "B1"), *EARLIER),
        ):
            await host.send(broker=raw)
        assert sum("cannot cross" in one for one in list_delivered_texts(host.node, "broker")) == 4
        sent = host.node.rows("SELECT reference, counterparty FROM reference WHERE sender = ?", BROKER)
        assert set(sent) == {("A1", host.guest.id), ("B1", INVESTOR)}
        for successor in (None, Successor(lei=INVESTOR, from_trade_date=DAY + timedelta(days=1))):
            assert check(host.node, change(update.guest, successor=successor)) == ["sponsor_successor_trades"]


async def test_a_guests_missing_agent_is_for_the_sponsor_to_add(tmp_path):
    async with hosting(tmp_path, replace(new_guest(), details=())) as host:
        await host.send(broker=report(), fix=affirmed("A1"))
        [(trade,)] = host.node.rows("SELECT trade FROM instruction")
        with closing(host.node.reading()) as connection:
            [status] = list_settlement_statuses(connection, BROKER, trade)
        assert str(status.why).count("Add an SSI to the guest") == 1
        assert "asset manager has to" not in str(status.why)
