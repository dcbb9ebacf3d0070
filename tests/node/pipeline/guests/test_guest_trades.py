"""A guest trades under its real codes, and only its sponsor's node knows them."""

import re
from contextlib import closing
from dataclasses import replace
from datetime import timedelta

from guest_trades import NET, PRICE, allocation, build_scene, hosting, list_awaited, report, rewrite
from scenes.ledger.forged_blocks import act, applied, forged
from scenes.ledger.governance_acts import delegate, key, signed
from scenes.messages import one_fund_trade
from scenes.messages.native_messages import affirmed, broker_cancellation, list_delivered_texts, statuses
from scenes.nodes.guest_scene import BIC, LEI, NAME, add_guests, load_state, new_guest
from scenes.nodes.network_setup import BROKER, INVESTOR, client
from scenes.nodes.scene import DAY, running, until
from scenes.stores.shredded_days import OLD

from node.consortium.network.act import DestroyDay
from node.consortium.network.guest import Successor
from node.pipeline.guests.checks import check_sponsor
from node.pipeline.guests.updates import GuestUpdate
from node.reporting.inspection.store_reader import StoreReader
from node.workflow.action_handlers.guest_changes import list_errors


async def test_a_trade_with_a_guest_is_instructed_and_other_members_learn_no_name(tmp_path):
    async with hosting(tmp_path) as host:
        await host.send(broker=report(), fix=allocation())
        assert statuses(host.node)[-1] == "MAGR"
        assert sorted(host.instructed()) == ["B-100", "G-700", "GCUSJPJT", "NEWM"]
        assert host.instructed(r"BUYR//(\S+)") == [BIC]
        assert [one.raw for one in host.node.link.sent if b"GUEST" in one.raw] == []
        assert host.node.alarms() == host.scene.sp2.alarms() == {}
        [listed] = (await host.call("list_trades", counterparty=LEI))["trades"]
        assert (listed["investor"], listed["investor_lei"]) == (NAME, LEI)
        assert host.guest.id not in str(await host.call("get_trade", "A1"))
        assert host.find("hinoki") == (1, {NAME})
        own, other = load_state(host.node), load_state(host.scene.sp2)
        assert own.digest() == other.digest()
        assert own.now.by_lei[host.guest.id].name == NAME
        assert other.now.by_lei[host.guest.id].name == "Guest of Broker, key held by sp1"
        public = host.scene.sp2.bytes_on_disk() + own.now.model_dump_json().encode()
        assert [one for one in (NAME, LEI, BIC, "G-700") if one.encode() in public] == []


async def test_a_guest_broker_goes_by_its_name_and_its_uti_is_the_sponsors(tmp_path):
    async with hosting(tmp_path, new_guest(INVESTOR, bic=None)) as host:
        by_lei = rewrite(allocation(), "BRKAJPJT|447=B", f"{LEI}|447=N")
        await host.send(fix=by_lei, broker=one_fund_trade.report(PRICE, NET))
        assert host.instructed(r"(?:SELL|DEAG)//([\w ]+)") == ["Hinoki Capital", "GCUSJPJT"]
        assert host.instructed(r"TRRF//(\w{20})") == [INVESTOR]
        assert [one.raw for one in host.node.link.sent if b"GUEST" in one.raw] == []


async def test_only_a_sponsors_message_waits_for_its_counterparty(tmp_path):
    scene, node = build_scene(tmp_path)
    scene.sp2.clients = (client("fix", unknown_code_wait_seconds=600),)
    async with running(scene):
        for raw in (
            report(),
            rewrite(report(), BIC, "ELSEJPJT"),  # another firm's trade under the same reference
            report(head="755=A2|71=0"),
            rewrite(broker_cancellation("A3", "A2"), "ASMGJPJT", BIC),
        ):
            await node.arrives("broker", raw)
        await scene.sp2.arrives("fix", rewrite(allocation(), "BRKAJPJT", BIC))
        await until(lambda: any("A2 is cancelled" in one for one in list_delivered_texts(node, "broker")))
        assert list_awaited(node) == [("bic", BIC, ("A1",)), ("bic", "ELSEJPJT", ("A1",))]
        assert "not a firm of this network" in list_delivered_texts(scene.sp2, "fix")[0]
        await add_guests(scene, node, update := new_guest())
        await until(lambda: node.rows("SELECT 1 FROM reference"))
        assert node.rows("SELECT DISTINCT reference, counterparty FROM reference") == [
            ("A1", update.guest.id)
        ]
        assert list_awaited(node) == [("bic", "ELSEJPJT", ("A1",))]


async def test_messages_without_parties_cancel_and_replace_those_that_wait(tmp_path):
    scene, node = build_scene(tmp_path)
    replacement = report(head="755=A4|795=A2|71=1|796=99|72=NONE").decode().replace("\x01", "|")
    async with running(scene):
        for raw in (
            report(),
            rewrite(broker_cancellation("A3", "A1"), "|453=1|448=ASMGJPJT|447=B|452=9", ""),
            report(head="755=A2|71=0"),
            rewrite(re.sub(r"\|(453|448|447|452)=\w+", "", replacement).encode()),
        ):
            await node.arrives("broker", raw)
        await until(lambda: list_awaited(node) == [("bic", BIC, ("A4",))])
        await add_guests(scene, node, update := new_guest())
        await until(lambda: node.rows("SELECT 1 FROM reference"))
        assert dict(node.rows("SELECT reference, counterparty FROM reference")) == {"A4": update.guest.id}
        assert any("A1 is cancelled" in one for one in list_delivered_texts(node, "broker"))
        assert [one.raw for one in node.link.sent if b"UNKNOWN0" in one.raw] == []


async def test_a_sponsors_trade_with_a_member_waits_by_default(tmp_path):
    scene, node = build_scene(tmp_path)
    async with running(scene):
        await node.arrives("broker", rewrite(report(), BIC, "ASMGJPJT", "79=F1", "79=NOFUND"))
        await until(lambda: list_awaited(node))
        assert [one[1:] for one in list_awaited(node)] == [("NOFUND", ("A1",))]


async def test_the_sponsors_order_destroys_a_day_with_its_guest(tmp_path):
    async with hosting(tmp_path, today=OLD) as host:
        await host.send(broker=report(head="755=SECRET-1|71=0"), fix=affirmed("SECRET-1"))
        assert b"SECRET-1" in host.node.bytes_on_disk()
        host.node.today = DAY
        await applied(host.scene, sign_act(host, DestroyDay(institution=BROKER, number=1, day=OLD)))
        await until(lambda: b"SECRET-1" not in host.node.bytes_on_disk())
        assert host.node.rows("SELECT 1 FROM day_key") == []
        assert [key for key in host.node.alarms() if "destroyed" in key] == []  # no long-lived key opens it
        await host.send(broker=report(), fix=affirmed("A1"))
        assert statuses(host.node)[-1] == "MAGR"


def sign_act(host, statement) -> bytes:
    network = host.node.network
    return forged("sp3", 1, act(signed(statement, network=network)), network_id=network.id)


async def test_a_second_provider_of_the_sponsor_raises_an_alarm(tmp_path):
    async with hosting(tmp_path) as host:
        await applied(host.scene, sign_act(host, delegate(BROKER, "sp3", 1)))
        await until(lambda: any("has guests here" in one for one in host.node.alarms().values()))
        assert "sp3" in check_sponsor(host.node.settings, load_state(host.node), BROKER)


async def test_a_successor_never_gets_a_trade_that_the_guest_has(tmp_path):
    async with hosting(tmp_path) as host:
        await host.send(broker=report(), fix=affirmed("A1"))
        early, late = (
            GuestUpdate(
                guest=replace(host.guest, successor=Successor(lei=INVESTOR, from_trade_date=day)),
                before=host.guest,
            )
            for day in (DAY, DAY + timedelta(days=1))
        )
        with closing(host.node.reading()) as connection:
            view = StoreReader(host.node.settings, host.node.network, connection)
            assert [one[2].code for one in list_errors(view, BROKER, [early])] == ["sponsor_successor_date"]
            assert list_errors(view, BROKER, [late]) == []
        await add_guests(host.scene, host.node, early)  # as if the trade had crossed the approval
        await host.send(broker=rewrite(report(), "34=1", "34=2"))
        later = rewrite(report(head="755=A2|71=1|795=A1|796=1"), "64=20261125", "64=20261126")
        await host.send(broker=later, fix=affirmed("A2"))
        assert host.node.rows("SELECT 1 FROM reference WHERE counterparty = ?", INVESTOR) == []
        assert host.instructed(r":23G:(\S+)") == ["NEWM", "CANC"]


async def test_a_successor_gets_later_trades_and_the_identity_while_open_trades_stay(tmp_path):
    async with hosting(tmp_path) as host:
        await host.send(broker=report())
        successor = Successor(lei=INVESTOR, from_trade_date=DAY, identity_key=key(9))
        update = GuestUpdate(guest=replace(host.guest, successor=successor), before=host.guest)
        await add_guests(host.scene, host.node, update)
        await host.send(broker=report(head="755=B1|71=0"), fix=allocation())
        assert "no longer as a guest" in list_delivered_texts(host.node, "fix")[-1]
        await host.send(broker=broker_cancellation("A2", "A1"))
        sent = dict(host.node.rows("SELECT reference, counterparty FROM reference"))
        assert sent == dict.fromkeys(("A1", "A2", "held copy A1"), host.guest.id) | {"B1": INVESTOR}
        assert host.find("hinoki") == host.find("ASMGJPJT") == (2, {"Investor"})
        assert load_state(host.scene.sp2).now.by_lei[host.guest.id].identity_key == key(9)
