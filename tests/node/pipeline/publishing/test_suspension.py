"""Beside an outdated member or matching version, a node keeps its clients' input unread, and loses none."""

import asyncio
import json
from collections.abc import AsyncIterator
from contextlib import closing
from datetime import date
from pathlib import Path
from unittest.mock import patch

import pytest
from scenes.ledger.forged_blocks import publish_entries
from scenes.ledger.versions import BY_NAME, activate, vote
from scenes.nodes.added_nodes import add_node
from scenes.nodes.network_setup import BROKER, INVESTOR, SERVED, founded
from scenes.nodes.scene import PACE, Node, running, until
from scenes.nodes.upgrades import FINAL_0_10_0, OF_0_9_0, PENDING_0_10_0, as_earlier_release, upgrade
from scenes.stores.store_reader import open_reader
from scenes.trading.contradicted_trades import (
    MISCORRECTED,
    SOUND,
    TwoProviders,
    list_quantities,
    read_conflicts,
    read_instructed,
)

from adapters.clock import epoch_microseconds
from node.consortium.network.act import InstalledContracts
from node.consortium.network_state.state import NetworkState
from node.core.ledger.entry import CapabilitiesEntry
from node.core.store.store import STORE_FILE, open_store
from node.daemon.preflight import _check_releases, load_known_state
from node.pipeline.inbound.intake import LOOK_SECONDS, MessageIntake
from node.pipeline.inbound.processor import MessageProcessor
from node.pipeline.publishing.capabilities import list_upgraded_since
from node.pipeline.publishing.suspension import is_suspended
from node.pipeline.publishing.upgrade_state import record_announcement
from node.pipeline.replica.announcements import AnnouncementHandler
from node.reporting.breaks.open_trades.delays import list_delays
from node.reporting.inspection.status import read_node_status

UNREAD = "SELECT client FROM raw WHERE state = 'stored'"
PENDING_FROM_0_10_0 = ("pending-2026-11-27", "release-0-11-0")


@pytest.fixture
async def firms(tmp_path: Path) -> AsyncIterator[TwoProviders]:
    made = TwoProviders(tmp_path)
    async with running(made.scene):
        await made.scene.settled()
        yield made


async def wait_a_while() -> None:
    """Wait until a node that was free to act would have done so."""
    await asyncio.sleep(4 * LOOK_SECONDS + 10 * PACE.look)


def check(node: Node) -> dict[str, tuple[str, str]]:
    found = _check_releases(node.settings, load_known_state(node.settings, node.network))
    return {one.subject: (one.verdict, one.text) for one in found}


@pytest.mark.parametrize(
    ("names", "has_run", "expected"),
    [
        (None, False, False),
        (None, True, True),
        (OF_0_9_0, True, True),
        (PENDING_0_10_0, True, True),
        (FINAL_0_10_0, True, False),
        (PENDING_FROM_0_10_0, True, False),
        (("pending-0001-01-01", "release-0-11-0"), True, True),
        (("release-0-11-0",), True, False),
        (("pending-2027-03-01", "release-0-12-0"), True, False),
    ],
    ids=[
        *("never run", "0.5.0", "0.9.0", "0.10.0, pending", "0.10.0", "pending from 0.10.0"),
        *("its standby has yet to follow", "final", "a later release"),
    ],
)
def test_a_member_suspends_the_others_until_it_has_all_of_0_10_0(tmp_path: Path, names, has_run, expected):
    state = NetworkState(founded(SERVED))
    if has_run:
        state.apply("sp3", InstalledContracts(contracts=(BY_NAME["matching/8"].id,)), 0, date(2026, 11, 20))
    with closing(open_store(tmp_path / STORE_FILE)) as connection:
        if names is not None:
            record_announcement(connection, "sp3", 1, CapabilitiesEntry(names), has_run=False)
        assert is_suspended(connection, state) is expected


@pytest.mark.parametrize(
    ("first", "later", "expected"),
    [
        (7, [], True),
        (8, [], False),
        (7, [(8, 5)], False),
        (7, [(8, 20)], True),
        (8, [(7, 20)], True),
        (7, [(None, 5)], True),
        (8, [(None, 5)], False),
    ],
    ids=["old", "new", "voted", "voted for later", "voted back for later", "old, stopped", "new, stopped"],
)
def test_new_messages_need_matching_8(tmp_path: Path, first: int, later, expected):
    state = NetworkState(founded(SERVED, f"matching/{first}"))
    for number, since in later:
        if number is None:
            state.contracts.stop(since)
        else:
            state.contracts.activate(BY_NAME[f"matching/{number}"].id, since, 1)
    with (
        closing(open_store(tmp_path / STORE_FILE)) as connection,
        patch("node.pipeline.publishing.suspension.count_entries", return_value=10),
    ):
        assert is_suspended(connection, state) is expected


@pytest.mark.parametrize(("before", "expected"), [(OF_0_9_0, ["sp3"]), (FINAL_0_10_0, [])])
def test_only_a_member_from_an_outdated_release_may_have_missed_records(tmp_path: Path, before, expected):
    with closing(open_store(tmp_path / STORE_FILE)) as connection:
        for position, names in ((1, before), (9, PENDING_FROM_0_10_0), (12, ("release-0-11-0",))):
            record_announcement(connection, "sp3", position, CapabilitiesEntry(names), has_run=position > 1)
        assert list_upgraded_since(connection, 5, ["sp3"]) == expected


async def test_a_firm_is_told_if_the_other_provider_may_have_missed_its_objection(firms: TwoProviders):
    async def is_told() -> bool:
        await firms.expect({1: "held"})
        item = read_conflicts(await firms.call(INVESTOR, "get_queue"))[1]
        return "ran an earlier release at the time" in json.dumps(item)

    await firms.play(1, MISCORRECTED)
    assert not await is_told()
    await upgrade(firms.scene, firms.nodes[BROKER], names=OF_0_9_0)
    assert await is_told()


def read_delays(firms: TwoProviders) -> list[str]:
    """Read what Today and `trade breaks` tell the broker's staff about their provider."""
    with open_reader(firms.nodes[BROKER]) as view:
        return [one.title.en for one in list_delays(view, BROKER, date(2026, 11, 20), 0)]


async def test_beside_an_outdated_member_all_input_waits_and_is_read_in_order(firms: TwoProviders):
    scene = firms.scene
    await firms.play(1, "allocate confirm")
    await firms.play(2, "allocate confirm")
    async with as_earlier_release(scene, scene.sp3, names=OF_0_9_0):
        for number, step in ((1, "affirm"), (2, "cancel"), (2, "affirm")):
            await firms.send(number, step)
        await scene.sp2.arrives("custodian", b"not an answer")
        with (
            patch.object(MessageProcessor, "process_overdue_parts") as parts,
            patch.object(MessageIntake, "_resume_waiting") as waiting,
        ):
            await wait_a_while()
        assert (parts.called, waiting.called) == (False, False)
        assert [len(node.rows(UNREAD)) for node in (scene.sp1, scene.sp2)] == [3, 1]
        assert "have not made 0.10.0 final: sp3." in scene.sp1.alarms()["suspended/members"]
        assert check(scene.sp1) == {"members": ("error", scene.sp1.alarms()["suspended/members"])}
        assert [verdict for verdict, _ in check(scene.sp3).values()] == ["warning"], "it is to follow"
        assert read_delays(firms) == ["Your service provider cannot process messages now"]
    await firms.expect({2: "held"}, 1)
    assert read_delays(firms) == []
    assert [node.rows(UNREAD) for node in (scene.sp1, scene.sp2)] == [[], []]
    assert (check(scene.sp1), "suspended/members" in scene.sp1.alarms()) == ({}, False)


async def test_an_outdated_added_node_counts_too(firms: TwoProviders):
    added = await add_node(firms.scene, "sp3-b")
    with patch.object(AnnouncementHandler, "announce"):
        await publish_entries(firms.scene, added, CapabilitiesEntry(OF_0_9_0))
        assert "final: sp3-b." in check(firms.scene.sp1)["members"][1]


def pass_days(count: int) -> None:
    asyncio.get_running_loop().virtual_time.begin_at(epoch_microseconds() + count * 86_400 * 10**6)


async def read_titles(firms: TwoProviders, lei: str) -> str:
    return " ".join(one["title"]["en"] for one in (await firms.call(lei, "get_queue"))["items"])


@pytest.mark.parametrize("waiting", ["confirm", "affirm"])
async def test_both_firms_are_asked_about_a_trade_whose_messages_have_waited_overnight(firms, waiting: str):
    before, _, after = SOUND.partition(waiting)
    await firms.play(1, before)
    async with as_earlier_release(firms.scene, firms.scene.sp3, names=OF_0_9_0):
        await firms.send(1, waiting)
        await wait_a_while()
        pass_days(1)
        with open_reader(firms.nodes[BROKER if waiting == "confirm" else INVESTOR]) as view:
            codes = {one.code for one in read_node_status(view).coded_findings}
        assert ("alarm_outdated_nodes" in codes, "finding_unread" in codes) == (True, False)
    await firms.play(1, after)
    await firms.play(2, SOUND)
    await firms.expect({}, 2)
    for lei in (BROKER, INVESTOR):
        assert "only on a later day" in await read_titles(firms, lei)


@pytest.mark.parametrize("days", [0, 14], ids=["in time", "past its settlement date"])
async def test_no_record_that_an_outdated_member_may_skip_is_published(firms: TwoProviders, days: int):
    """The trade is agreed at a node that is not suspended, as one on an earlier release is not."""
    scene, broker = firms.scene, firms.nodes[BROKER]
    await firms.play(1, "allocate confirm")
    await broker.stop()
    await firms.play(1, "affirm")
    await firms.nodes[INVESTOR].stop()
    async with as_earlier_release(scene, scene.sp3, names=OF_0_9_0):
        await broker.start()
        await firms.nodes[INVESTOR].start()
        await until(lambda: broker.rows("SELECT 1 FROM outbox WHERE kind = 'dispatch'"))
        await wait_a_while()
        assert [one for one in broker.link.sent if one.client == "custodian"] == []
        assert list(broker.alarms()) == ["suspended/members"]
        pass_days(days)
    await firms.expect({}, *([] if days else [1]), only=BROKER)
    assert ("after the settlement date" in await read_titles(firms, BROKER)) is bool(days)


@pytest.mark.parametrize("sender", ["desk", "a removed client"])
async def test_the_counterparty_instructs_nothing_that_an_unread_message_cancels(firms: TwoProviders, sender):
    """Only the broker's node is suspended, as beside a counterparty on an earlier release."""
    broker, suspended = firms.nodes[BROKER], [True]
    parties = {"broker": {"lei": BROKER}, "investor": {"lei": INVESTOR}}
    bust = {"kind": "cancellation", "reference": "BUST-1", "cancels": "CONFIRM-1", **parties}
    await firms.play(1, "allocate confirm")
    await firms.play(2, "allocate confirm", trade_date="2026-11-19")
    await broker.stop()
    with patch("node.daemon.compose.is_suspended", lambda *_, **__: bool(suspended)):
        await broker.start()
    await broker.arrives("desk", json.dumps({"messages": [bust]}).encode())
    await wait_a_while()
    for number in (1, 2):
        await firms.send(number, "affirm")
    await wait_a_while()
    assert [one for one in firms.nodes[INVESTOR].link.sent if one.client == "custodian"] == []

    broker.change("UPDATE raw SET client = ? WHERE state = 'stored'", sender)
    suspended.clear()
    await wait_a_while()
    sent = [one.raw.decode() for one in firms.nodes[INVESTOR].link.sent if one.client == "custodian"]
    assert read_instructed(sent) == (list_quantities(2) if sender == "desk" else list_quantities(1, 2))


async def test_on_an_old_matching_version_input_waits_for_the_vote(tmp_path: Path):
    firms = TwoProviders(tmp_path, contract="matching/7")
    async with running(firms.scene) as scene:
        await firms.send(1, "allocate")
        await firms.send(1, "confirm")
        await wait_a_while()
        assert [node.rows(UNREAD) for node in (scene.sp1, scene.sp2)] == [[("desk",)]] * 2
        assert "uses matching/7" in scene.sp1.alarms()["suspended/matching"]
        assert check(scene.sp1) == {"matching": ("error", scene.sp1.alarms()["suspended/matching"])}

        with patch.object(scene, "settled", wait_a_while):
            await vote(scene, activate(BY_NAME["matching/8"]), "sp1", "sp2")
        await firms.play(1, "affirm")
        await firms.play(2, SOUND)
        await firms.expect({}, 1, 2)
        assert scene.sp1.alarms() == check(scene.sp1) == {}
