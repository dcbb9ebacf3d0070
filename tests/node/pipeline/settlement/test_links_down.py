"""What a custodian receives after its link was down or slow, judged by the bytes that the link has taken."""

import asyncio
import json
import re
import shutil
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

import pytest
from scenes.nodes.memory_link import MemoryLink
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import PACE, running, until
from scenes.nodes.standby_hosts import enabled, take_over, two_hosts
from scenes.page.page_users import person
from scenes.page.page_views import viewing
from scenes.stores.store_reader import open_reader
from scenes.trading.contradicted_trades import (
    ALLOCATED_LATE,
    SOUND,
    TradeMessages,
    TwoProviders,
    list_quantities,
)

from adapters.clock import current_time
from adapters.link import DeliveryInDoubtError
from node.cli.today import today
from node.cli.trace_summary import describe_held_back
from node.consortium.setup.page_settings import Act, ApprovalSettings, PageSettings
from node.operations.recovery.restore import restore_store
from node.pipeline.clients.unapplied_messages import FileProgress
from node.pipeline.settlement.dispatch.queued_instructions import QueueReview
from node.pipeline.settlement.records.withdrawals import list_untaken
from node.reporting.inspection.host_status import read_host_status
from node.reporting.inspection.trade_trace import trace
from node.workflow.action_handlers.dispatcher import ActionDispatcher

LONGEST_RETRY = 0.2


@pytest.fixture(autouse=True)
def quick_retries(monkeypatch):
    monkeypatch.setattr("node.pipeline.outbound.sender.PAUSE_SECONDS_MAX", LONGEST_RETRY)


class Outage(TwoProviders):
    """Two providers, whose custodians' links can go down."""

    def cut(self, *firms: str) -> None:
        """Take these firms' links down, and bring the others back."""
        for lei, node in self.nodes.items():
            node.link.away = {"custodian"} if lei in firms else set()

    async def pause(self, seconds: float = 0.2) -> None:
        """Let the nodes work. They do not come to rest while a message waits for its link."""
        await asyncio.sleep(seconds + 3 * PACE.look)

    async def play(self, number: int, steps: str, **changed) -> None:
        """Send a trade's messages, each after the result of the last."""
        for step in steps.split():
            await self.send(number, step, **changed)
            await self.pause(0.2)

    async def ask_to_cancel(self, number: int) -> None:
        """Have the broker ask to cancel a trade."""
        fields = {"kind": "cancellation", "reference": f"BUST-{number}", "cancels": f"CONFIRM-{number}"}
        await self.say(BROKER, fields)

    async def cancel(self, number: int) -> None:
        """Have the broker ask to cancel a trade, and the manager consent."""
        await self.ask_to_cancel(number)
        consent = {"kind": "change_response", "reference": f"OK-{number}", "answers": f"BUST-{number}"}
        await self.say(INVESTOR, consent | {"agreed": True})

    async def say(self, lei: str, fields: dict) -> None:
        """Send a message without terms."""
        parties = {"broker": {"lei": BROKER}, "investor": {"lei": INVESTOR}}
        await self.nodes[lei].arrives("desk", json.dumps({"messages": [fields | parties]}).encode())
        await self.pause(0.2)

    async def reconnect(self) -> None:
        """Bring all links back, and wait until the nodes are at rest."""
        self.cut()
        await self.pause(LONGEST_RETRY)
        await self.rest()

    def received(self, lei: str = INVESTOR) -> list[tuple[str, int]]:
        """List function and quantity of each message that a firm's custodian has got."""
        texts = (
            one.raw.decode() for link in self._links[lei] for one in link.sent if one.client == "custodian"
        )
        return [(re.search(r"23G:(\w+)", one)[1], int(re.search(r"UNIT/(\d+)", one)[1])) for one in texts]

    def expect_only(self, *numbers: int) -> None:
        """Check that both custodians have got these trades once, and nothing else."""
        for lei in self.nodes:
            assert sorted(self.received(lei)) == [("NEWM", one) for one in list_quantities(*numbers)]

    async def find_act(self, number: int, act: str, lei: str = INVESTOR) -> dict | None:
        """Return the request for one of a trade's actions, if it is offered."""
        acts = (await self.call(lei, "get_acts", f"CONFIRM-{number}"))["further_acts"]
        return next(({"act": one["name"]} for one in acts if one["act"] == act), None)

    async def act(self, number: int, act: str, lei: str = INVESTOR) -> None:
        """Take one of a trade's actions."""
        await self.call(lei, "act", f"CONFIRM-{number}", await self.find_act(number, act, lei))
        await self.pause()

    async def read_page(self, number: int, query: str = "") -> str:
        """Return the HTML of a trade's page at the manager's provider."""
        async with viewing(self.nodes[INVESTOR], current_time) as page:
            return await page.text(f"/trades/CONFIRM-{number}{query}")

    async def read_queue(self, lei: str = INVESTOR) -> list[str]:
        """List title and step of a firm's items."""
        items = (await self.call(lei, "get_queue"))["items"]
        return [" ".join(one[part]["en"] for part in ("title", "step") if one.get(part)) for one in items]


@pytest.fixture
async def firms(tmp_path: Path):
    found = Outage(tmp_path)
    async with running(found.scene):
        found.cut(BROKER, INVESTOR)
        yield found
        for node in found.nodes.values():
            assert not [key for key in node.alarms() if key.startswith(("internal", "stays"))]


@pytest.mark.parametrize("is_restarted", [False, True], ids=["running", "restarted"])
async def test_a_cancelled_trade_never_leaves_and_a_held_one_delays_no_other(firms, is_restarted):
    await firms.play(1, SOUND)
    await firms.play(2, ALLOCATED_LATE)
    await firms.play(3, SOUND)
    await firms.cancel(1)
    assert not any("was instructed" in one for one in await firms.read_queue())
    for node in firms.nodes.values() if is_restarted else ():
        await node.stop()
        node.desk = ActionDispatcher(node.settings, node.network)
        await node.start()
    await firms.reconnect()
    firms.expect_only(3)
    await firms.expect({2: "held"}, 3)

    await firms.answer(2)
    firms.expect_only(2, 3)
    [overruled] = await firms.read_queue()
    assert "Pair it with the agreed trade CONFIRM-2" in overruled


async def test_an_unapplied_correction_stops_the_queued_instructions_of_an_unchanged_trade(
    tmp_path, monkeypatch
):
    """The node has noticed no outage, as with a slow link, so only the short check at departure sees it."""
    monkeypatch.setattr(QueueReview, "note_change", lambda *_: None)
    async with running((firms := Outage(tmp_path)).scene):
        firms.cut(BROKER, INVESTOR)
        await firms.play(1, f"{SOUND} miscorrect")
        await firms.reconnect()
        firms.expect_only()


async def test_the_history_says_why_a_withdrawn_instruction_was_not_sent(firms):
    await firms.play(1, SOUND)
    await firms.cancel(1)
    await firms.reconnect()
    with open_reader(firms.nodes[INVESTOR]) as view:
        deliveries = [one for message in trace(view, "CONFIRM-1").messages for one in message.deliveries]
    reasons = {describe_held_back(one) for one in deliveries if one.client == "custodian" and one.held_back}
    assert reasons == {"not sent: its link had not taken it"}


async def test_an_instruction_that_may_have_arrived_is_cancelled_and_cannot_be_taken_over(firms, monkeypatch):
    def lose_answer(delivery) -> None:
        if delivery.client == "custodian":
            link.sent.append(delivery)
            link.refuses, link.away = lambda _: None, {"custodian"}
            raise DeliveryInDoubtError

    link = firms.nodes[INVESTOR].link
    await firms.play(1, SOUND)
    request = await firms.find_act(1, "take_over")
    [(trade,)] = firms.nodes[INVESTOR].rows("SELECT DISTINCT trade FROM instruction")
    with open_reader(firms.nodes[INVESTOR]) as view:
        seen = list_untaken(view.connection, view.settings.sp, INVESTOR, trade)
    # The link is quicker than the request, which has still found the action on offer.
    monkeypatch.setattr("node.workflow.trade_actions.decisions.list_untaken", lambda *_: seen)
    monkeypatch.setattr("node.workflow.action_handlers.dispatcher.BACKLOG_SECONDS", 0.3)
    link.refuses, link.away = lose_answer, set()
    await until(lambda: link.away)
    with pytest.raises(Exception, match="status 409"):
        await firms.call(INVESTOR, "act", "CONFIRM-1", request)
    await firms.cancel(1)
    await firms.reconnect()
    first_fund = list_quantities(1)[0]
    assert firms.received() == [(function, first_fund) for function in ("NEWM", "CANC")]
    assert firms.received(BROKER) == []


async def test_a_user_takes_an_instruction_over_and_must_cancel_it_by_hand(firms):
    await firms.play(1, SOUND)
    await firms.act(1, "take_over")
    assert await firms.find_act(1, "take_over") is None
    await firms.reconnect()
    assert (firms.received(), len(firms.received(BROKER))) == ([], 2)
    [item] = await firms.read_queue()
    assert item.startswith("Your firm has taken over its instruction")
    assert item.endswith(
        "Instruct your custodian by hand, unless that is done. Then dismiss this item on Today."
    )
    assert not (await firms.call(INVESTOR, "get_queue")).get("uninstructed")
    page = await firms.read_page(1, "?told=done")
    assert [one in page for one in ("Sent.", "action is recorded", "Takeover of")] == [False, True, True]

    await firms.cancel(1)
    await firms.rest()
    assert firms.received() == []
    assert await firms.find_act(1, "custodian_cancelled") is not None


async def test_nobody_is_told_to_instruct_a_disputed_trade_by_hand(firms):
    await firms.play(1, SOUND)
    await firms.act(1, "take_over")
    await firms.play(1, "reject")
    await firms.reconnect()
    [item] = (one for one in await firms.read_queue() if "by hand" in one)
    assert "may already have an instruction that you sent by hand. Send none until" in item
    assert item.endswith(
        "Have the trade amended or cancelled. If the agreed figures are right, confirm them."
    )
    assert not re.search("are held\\.|nstruct (your|the) custodian by hand", await firms.read_page(1))

    await firms.answer(1)
    assert any("Instruct your custodian by hand" in one for one in await firms.read_queue())
    assert firms.received() == []


async def test_the_terminal_and_the_page_say_what_waits_for_the_link(firms, monkeypatch, capsys):
    await firms.play(1, SOUND)
    monkeypatch.setattr("node.cli.today.load_lenient_settings", lambda _: firms.nodes[INVESTOR].settings)
    monkeypatch.setattr("node.cli.today.open_reader", lambda *_: open_reader(firms.nodes[INVESTOR]))
    today(japanese=False)
    assert re.search(
        r"custodian's link\n1 +The instruction has not .*ALLOCATE-1", capsys.readouterr().out, re.S
    )
    page = await firms.read_page(1)
    assert "Waits for your service provider or your custodian." in page
    assert "delivery not confirmed" not in page


@pytest.mark.parametrize(("has_left", "status", "count"), [(False, "done", 0), (True, "changed", 2)])
async def test_a_takeover_that_needs_approval_takes_effect_with_it(firms, has_left, status, count):
    node, rule = firms.nodes[INVESTOR], ApprovalSettings(institution=INVESTOR, acts=(Act.INSTRUCTED_BY_HAND,))
    node.desk.apply_settings(
        node.settings.model_copy(update={"page": PageSettings(port=1, approvals=(rule,))})
    )
    await firms.play(1, SOUND)
    [(trade,)] = node.rows("SELECT DISTINCT trade FROM instruction")
    request = {"trade": trade, "offer": (await firms.find_act(1, "take_over"))["act"]}
    assert (await node.desk.handle_as(person("tanaka", INVESTOR, "act"), "act", request)).status == "proposed"
    await (firms.reconnect() if has_left else firms.pause())

    [(proposal,)] = node.rows("SELECT id FROM deed")
    approval = {"proposal": proposal, "approves": "Y"}
    response = await node.desk.handle_as(person("suzuki", INVESTOR, "approve"), "answer", approval)
    assert response.status == status
    await firms.reconnect()
    assert len(firms.received()) == count
    assert ("Tanaka: Takeover of" in await firms.read_page(1)) is not has_left


def pass_settlement_date() -> None:
    due = TradeMessages().write(1, "confirm")[1]["terms"]["settlement_date"]
    after = datetime.fromisoformat(f"{due}T15:01").replace(tzinfo=UTC)  # just after midnight in Tokyo
    asyncio.get_running_loop().virtual_time.begin_at(int(after.timestamp()) * 1_000_000)


@pytest.mark.parametrize(("is_late", "count"), [(True, 0), (False, 2)], ids=["late", "in time"])
async def test_a_withdrawn_instruction_that_is_held_past_its_date_is_asked_about(firms, is_late, count):
    await firms.play(1, f"{SOUND} reject")
    await firms.reconnect()
    # While the other two nodes write no block, ledger time stays. Once that has passed the date too, the
    # instruction is overdue instead, and nobody is asked.
    await firms.scene.sp3.stop()
    await (broker := firms.nodes[BROKER]).stop()
    if is_late:
        pass_settlement_date()
    await firms.answer(1)
    broker.desk = ActionDispatcher(broker.settings, broker.network)
    await broker.start()
    await firms.rest()
    assert len(firms.received()) == len(firms.received(BROKER)) == count
    assert ["link to your custodian was down" in one for one in await firms.read_queue()] == [True] * is_late


@pytest.mark.parametrize(("is_late", "count"), [(True, 0), (False, 2)], ids=["late", "in time"])
async def test_its_rebooking_is_asked_about_unless_it_was_cancelled_in_time(firms, is_late, count):
    await firms.play(1, f"{SOUND} reject")
    await firms.reconnect()
    await (firms.pause() if is_late else firms.cancel(1))
    pass_settlement_date()
    await (firms.cancel(1) if is_late else firms.pause())
    await firms.play(2, SOUND)
    await firms.rest()
    assert len(firms.received()) == count
    assert (await firms.find_act(2, "not_instructed") is not None) is is_late


def make_polling(link, has_polled) -> None:
    """Give a link a class that polls, since the node decides a link's protocols by its class."""
    link.__class__ = type("Polling", (type(link),), {"has_polled": staticmethod(has_polled)})


async def test_after_a_start_the_waiting_files_are_read_first(firms):
    await firms.play(1, SOUND)
    await firms.play(2, SOUND)
    node, polled = firms.nodes[INVESTOR], set()
    await node.stop()
    make_polling(node.link, polled.__contains__)
    node.desk = ActionDispatcher(node.settings, node.network)
    firms.cut(BROKER)
    await node.start()
    await firms.pause(1)
    await firms.play(1, "reject")
    polled.update(one.name for one in node.clients)
    await firms.pause(1)
    await firms.reconnect()
    firms.expect_only(2)


async def test_a_folder_that_hangs_delays_instructions_only_for_a_while(firms, monkeypatch):
    await firms.play(1, SOUND)
    node = firms.nodes[INVESTOR]
    await node.stop()
    make_polling(node.link, lambda _: False)
    monkeypatch.setattr("node.pipeline.outbound.sender.FIRST_POLL_SECONDS_MAX", 0.1)
    node.desk = ActionDispatcher(node.settings, node.network)
    await node.start()
    await firms.reconnect()
    firms.expect_only(1)


@pytest.mark.parametrize(("answer", "count"), [("not_instructed", 2), ("instructed_by_hand", 0)])
async def test_after_the_settlement_date_the_firm_is_asked(firms, answer, count):
    await firms.play(1, SOUND)
    pass_settlement_date()
    await firms.reconnect()
    firms.expect_only()
    [item] = await firms.read_queue()
    assert "link to your custodian was down" in item

    await firms.act(1, answer)
    await firms.rest()
    assert (len(firms.received()), firms.received(BROKER)) == (count, [])


async def test_instructions_deep_in_the_queue_are_checked_during_the_outage(firms, monkeypatch):
    monkeypatch.setattr("node.pipeline.outbound.custodian_queue._SWEPT_MAX", 2)
    for number in (1, 2):
        await firms.play(number, SOUND)
    await firms.play(3, ALLOCATED_LATE)
    await firms.pause(6 * LONGEST_RETRY)
    [item] = (one for one in await firms.read_queue() if "other figures" in one)
    assert "Your instructions are held" in item


async def test_a_slow_link_does_not_take_what_was_cancelled_behind_its_back(firms):
    for number in (1, 2, 3):
        await firms.play(number, SOUND)
    link, released = firms.nodes[INVESTOR].link, asyncio.Event()

    async def send(delivery, send=link.send) -> None:
        if delivery.client == "custodian":
            await released.wait()
        await send(delivery)

    link.send, link.away = send, set()
    await firms.pause(LONGEST_RETRY)
    await firms.cancel(2)
    released.set()
    await firms.reconnect()
    firms.expect_only(1, 3)


async def test_new_instructions_wait_for_a_half_read_file_and_cancellations_do_not(firms):
    await firms.reconnect()
    await firms.play(1, SOUND)
    node = firms.nodes[INVESTOR]
    progress = FileProgress(client="desk", name="trades.json", rows=90_000, stored=2_000).model_dump_json()
    node.change("INSERT INTO setting VALUES ('file/desk', ?)", progress)
    await firms.play(2, SOUND)
    await firms.play(3, SOUND)
    await firms.cancel(1)
    await firms.cancel(3)
    assert [function for function, _ in firms.received()] == ["NEWM", "NEWM", "CANC", "CANC"]

    node.change("DELETE FROM setting WHERE name = 'file/desk'")
    await firms.reconnect()
    assert sorted(firms.received()[4:]) == [("NEWM", one) for one in list_quantities(2)]


async def test_a_restored_node_sends_nothing_that_was_withdrawn(firms):
    await firms.play(1, SOUND)
    await firms.play(2, SOUND)
    await firms.play(3, SOUND)
    await firms.cancel(1)
    await firms.act(2, "take_over")
    node = firms.nodes[INVESTOR]
    await node.stop()
    shutil.rmtree(node.folder)
    restore_store(node.folder)
    node.desk = ActionDispatcher(node.settings, node.network)
    await node.start()
    await firms.reconnect()
    assert sorted(firms.received()) == [("NEWM", one) for one in list_quantities(3)]


async def test_a_standby_sends_nothing_that_was_withdrawn_and_withdraws_nothing_inherited(tmp_path: Path):
    firms = Outage(tmp_path)
    async with two_hosts(tmp_path, firms.scene, {"page": PageSettings(port=1)}) as hosts:
        await enabled(hosts)
        firms.serve_at(INVESTOR, hosts.a)
        firms.cut(INVESTOR)
        hosts.b.link.away = {"custodian"}
        await firms.play(1, SOUND)
        await firms.play(2, SOUND)
        await firms.cancel(1)
        await take_over(hosts, hosts.a, hosts.b)
        firms.serve_at(INVESTOR, hosts.b)
        await firms.cancel(2)
        await firms.reconnect()
        inherited = list_quantities(2)
        assert sorted(firms.received()) == [("CANC", one) for one in inherited]


@pytest.mark.parametrize("moment", ["before", "during", "after"])
async def test_a_standby_keeps_back_an_instruction_that_a_firm_objects_to(tmp_path: Path, moment: str):
    firms = Outage(tmp_path)
    async with two_hosts(tmp_path, firms.scene, {"page": PageSettings(port=1)}) as hosts:
        await enabled(hosts)
        firms.serve_at(INVESTOR, hosts.a)
        firms.cut(INVESTOR)
        hosts.b.link.away = {"custodian"}
        await firms.play(1, SOUND)
        await firms.play(2, SOUND)
        if moment == "before":
            await firms.ask_to_cancel(1)
        takeover = asyncio.create_task(take_over(hosts, hosts.a, hosts.b))
        if moment == "during":
            await firms.ask_to_cancel(1)
        await takeover
        firms.serve_at(INVESTOR, hosts.b)
        if moment == "after":
            await firms.ask_to_cancel(1)
        firms.cut()
        await firms.pause(2 * LONGEST_RETRY)
        assert firms.received() == []
        # The other trade is in the same position, so it leaves once the request is refused.
        await firms.say(
            INVESTOR, {"kind": "change_response", "reference": "NO", "answers": "BUST-1", "agreed": False}
        )
        await until(lambda: len(firms.received()) >= len(list_quantities(2)))
        await firms.pause(2 * LONGEST_RETRY)
        # One that the former host has withdrawn cannot have arrived, and is replaced.
        expected = list_quantities(1, 2) if moment == "before" else list_quantities(2)
        assert sorted(firms.received()) == [("NEWM", one) for one in expected]


async def test_only_the_active_host_reports_a_link_and_a_doubt(tmp_path: Path, monkeypatch):
    """A link is down, a firm objects, and the hosts change roles twice. Neither says what is not true."""

    def report_faults(link: MemoryLink) -> dict[str, str]:
        return {name: f"the folder of {name} cannot be used" for name in link.away}

    def list_kinds(host) -> set[str]:
        return {key.partition("/")[0] for key in host.alarms()} - {"standby", "no mirror", "calendar"}

    async def change_roles(former, successor) -> None:
        former.ledger.cut()
        assert (await successor.take_over()).done
        await hosts.let_lease_expire(successor)
        former.ledger.restore()
        firms.serve_at(INVESTOR, successor)
        await until(lambda: (found := read_host_status(former.folder)) and found.role == "standby")

    monkeypatch.setattr(MemoryLink, "faults", report_faults, raising=False)
    monkeypatch.setattr("adapters.link._implemented", {})
    monkeypatch.setattr("node.daemon.link_alarms.LOOK_SECONDS", PACE.look)
    monkeypatch.setattr("node.daemon.link_alarms.SOON_SECONDS", PACE.look)
    firms = Outage(tmp_path)
    async with two_hosts(tmp_path, firms.scene, {"page": PageSettings(port=1)}) as hosts:
        a, b = hosts.a, hosts.b
        await enabled(hosts)
        a.pace = b.pace = replace(PACE, watch=PACE.look)
        for host in (b, a):
            await host.stop()
            await host.start()
        firms.serve_at(INVESTOR, a)
        a.link.away, b.link.away = {"custodian"}, {"custodian"}
        await firms.play(1, SOUND)
        await firms.play(2, SOUND, instrument={"isin": "JP3435000009"})
        await until(lambda: list_kinds(a) == {"link"})

        await change_roles(a, b)
        await firms.play(1, "reject")
        await until(lambda: list_kinds(b) == {"link", "in doubt"})
        assert list_kinds(a) == set()
        b.link.away = set()
        await until(lambda: len(firms.received()) >= 2 and list_kinds(b) == {"in doubt"})

        a.link.away, a.link.receive = set(), None
        await change_roles(b, a)
        await until(lambda: list_kinds(a) == {"in doubt"})
        assert list_kinds(b) == set()
        assert sorted(firms.received()) == [("NEWM", one) for one in list_quantities(2)]
