"""An upgrade becomes final on command or after five business days, and never beside an outdated host."""

import asyncio
import shutil
from collections.abc import AsyncIterator
from contextlib import closing
from datetime import UTC, date, datetime
from itertools import count
from pathlib import Path
from unittest.mock import patch

import pytest
from scenes.ledger.forged_blocks import publish_entries
from scenes.ledger.versions import BY_NAME, activate, vote
from scenes.messages.messages import report
from scenes.nodes.added_nodes import add_node, read_state
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import network
from scenes.nodes.scene import Node, Scene, in_folder, running, until
from scenes.nodes.standby_hosts import enabled, take_over, two_hosts
from scenes.nodes.upgrades import FINAL_0_10_0, OF_0_9_0, PENDING_0_10_0, finalize, read_pending, upgrade

from canonical.calendar import Calendar
from node.consortium.network.act import ActivateContract
from node.consortium.setup.shipped_markets import load_shipped
from node.core.base.version import read_release
from node.core.ledger.entry import CapabilitiesEntry
from node.daemon import upgrade_finalizer
from node.daemon.host_monitor import HostMonitor
from node.operations.governance.act_submission import ActSubmissionError, _check
from node.operations.recovery.restore import restore_store
from node.pipeline.publishing import capabilities
from node.pipeline.publishing.capabilities import Capability, list_lacking, read_names
from node.pipeline.publishing.upgrade_state import find_last_open_day
from node.pipeline.replica.announcements import AnnouncementHandler
from node.reporting.inspection.host_status import read_host_status
from node.reporting.inspection.status import read_node_status
from node.reporting.inspection.store_reader import StoreReader

NEW = Capability("new-record", "a protection that needs a new record")
TENTH = BY_NAME["matching/10"].id
RELEASE = read_release()
POLL = 0.05


@pytest.fixture(autouse=True)
def quick_polls(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(upgrade_finalizer, "POLL_SECONDS", POLL)
    monkeypatch.setattr(capabilities, "CAPABILITIES", (NEW,))


@pytest.fixture
async def scene(tmp_path: Path) -> AsyncIterator[Scene]:
    made = in_folder(tmp_path, MemoryLedger())
    set_day(made, 20)
    async with running(made):
        await made.settled()
        yield made


def set_day(scene: Scene, day: int) -> None:
    """Set all clocks to noon in Tokyo on a day of November 2026. The 20th is a Friday."""
    ticks = count(int(datetime(2026, 11, day, 3, tzinfo=UTC).timestamp()) * 1_000_000, 100)
    for node in scene.nodes.values():
        node.clock = ticks.__next__


def is_capable(reader: Node, sp: str) -> bool:
    """Return whether a node writes the new record for another."""
    with closing(reader.reading()) as connection:
        return not list_lacking(connection, NEW, [sp])


def is_final(scene: Scene, sp: str = "sp1") -> bool:
    """Return whether another member sees all of a node's upgrade. It must see all of it or nothing."""
    assert is_capable(scene.sp3, sp) == (TENTH in read_state(scene.sp3).installed[sp])
    return is_capable(scene.sp3, sp)


async def poll(scene: Scene) -> None:
    await asyncio.sleep(4 * POLL)
    await scene.settled()


async def test_a_new_network_is_final_from_the_start(scene: Scene):
    assert (is_final(scene), read_pending(scene.sp1)) == (True, None)
    assert (await finalize(scene.sp1)).done == (f"the upgrade to {RELEASE} is final",)
    assert "already final" in (await finalize(scene.sp1, wait=True)).refused[0]


async def test_only_the_command_announces_what_is_new(scene: Scene):
    await upgrade(scene, scene.sp1)
    assert not is_final(scene)
    assert read_pending(scene.sp1).waiting == (NEW.protection, "voting for a new matching version")
    with closing(scene.sp1.reading()) as connection:
        view = StoreReader(scene.sp1.settings, scene.sp1.network, connection)
        members = read_node_status(view).members
        with pytest.raises(ActSubmissionError, match="run `yakujo node finalize` first"):
            _check(view, [ActivateContract(contract=TENTH)])
        _check(view, [ActivateContract(contract=BY_NAME["matching/9"].id)])
    assert [(one.release, one.is_upgrade_pending) for one in members] == [
        (RELEASE, True),
        *2 * [(RELEASE, False)],
    ]
    assert (await finalize(scene.sp1)).done
    await scene.settled()
    assert (is_final(scene), read_pending(scene.sp1)) == (True, None)


@pytest.mark.parametrize("names", [PENDING_0_10_0, OF_0_9_0, None], ids=["0.10.0, pending", "0.9.0", "0.5.0"])
async def test_a_node_that_skips_a_final_release_is_final_at_once(
    scene: Scene, names: tuple[str, ...] | None
):
    scene.sp1.change("DELETE FROM setting WHERE name = 'upgrade/sp1'")  # it has never run this release
    await upgrade(scene, scene.sp1, names=names)
    await poll(scene)
    assert (is_final(scene), read_pending(scene.sp1)) == (True, None)


async def test_the_upgrade_ends_the_alarm_of_an_instruction_that_0_10_0_could_not_withdraw(scene: Scene):
    scene.sp1.change("INSERT INTO alarm (key, raised, text) VALUES ('stays queued/custodian', 1, 'waits')")
    await upgrade(scene, scene.sp1)
    assert scene.sp1.alarms() == {}


async def test_the_previous_release_finds_its_names_in_every_announcement(scene: Scene):
    await upgrade(scene, scene.sp1)
    with closing(scene.sp3.reading()) as connection:
        for sp in ("sp1", "sp2"):
            assert {*FINAL_0_10_0} - {*read_names(connection, sp)} == {"release-0-10-0"}


async def test_it_becomes_final_after_five_business_days_unless_it_is_held(scene: Scene):
    await upgrade(scene, scene.sp1, scene.sp2)
    assert (await finalize(scene.sp2, wait=True)).done
    assert [read_pending(one).final_after for one in (scene.sp1, scene.sp2)] == [date(2026, 11, 27), None]
    for day, expected in ((27, False), (28, True)):
        set_day(scene, day)
        await scene.sp1.stop()  # a restart does not begin the period anew
        await scene.sp1.start()
        await poll(scene)
        assert (is_final(scene), is_final(scene, "sp2")) == (expected, False)


@pytest.mark.parametrize(
    ("zone", "today", "last"),
    [
        ("Asia/Tokyo", date(2026, 11, 20), date(2026, 11, 30)),  # the 23rd is a holiday
        ("Asia/Tokyo", date(2026, 11, 28), date(2026, 12, 4)),  # from a Saturday, past the calendar's end
        ("Asia/Seoul", date(2026, 11, 20), date(2026, 11, 27)),  # no market has this zone
    ],
)
def test_business_days_are_those_of_the_home_market(zone: str, today: date, last: date):
    [market] = [one for one in load_shipped().markets if one.time_zone == "Asia/Tokyo"][:1]
    days = {"first": date(2026, 1, 1), "last": date(2026, 11, 30), "closed": (date(2026, 11, 23),)}
    calendars = (Calendar(name=market.calendar, **days),)
    changed = network().model_copy(update={"time_zone": zone, "markets": (market,), "calendars": calendars})
    assert find_last_open_day(changed, today) == last


async def test_waiting_outlasts_a_restore_and_a_way_back(scene: Scene):
    await upgrade(scene, scene.sp1)
    await finalize(scene.sp1, wait=True)
    await scene.sp1.stop()
    shutil.rmtree(scene.sp1.folder)
    restore_store(scene.sp1.folder)
    set_day(scene, 30)
    await scene.sp1.start()
    await poll(scene)
    assert (read_pending(scene.sp1).is_held, is_final(scene)) == (True, False)
    await upgrade(scene, scene.sp1)
    assert (read_pending(scene.sp1).is_held, is_final(scene)) == (True, False)


async def test_a_second_upgrade_has_five_days_of_its_own(scene: Scene):
    await upgrade(scene, scene.sp1)
    set_day(scene, 24)
    await upgrade(scene, scene.sp1)
    assert read_pending(scene.sp1).final_after == date(2026, 12, 1)


async def test_an_announcement_from_a_backups_outbox_does_not_undo_it(scene: Scene):
    await upgrade(scene, scene.sp1)
    with closing(scene.sp1.reading()) as connection:
        pending = CapabilitiesEntry(read_names(connection, "sp1"))
    await finalize(scene.sp1)
    await publish_entries(scene, scene.sp1, pending)
    assert (is_final(scene), read_pending(scene.sp1)) == (True, None)


async def test_back_from_a_later_release_a_node_is_final(scene: Scene):
    await publish_entries(scene, scene.sp1, CapabilitiesEntry(("pending-2026-11-27", "release-99-0-0")))
    assert (read_pending(scene.sp1), is_capable(scene.sp3, "sp1")) == (None, True)


async def test_a_vote_names_the_members_that_have_yet_to_finalize(scene: Scene):
    await upgrade(scene, scene.sp1, scene.sp2)
    with closing(scene.sp3.reading()) as connection:
        view = StoreReader(scene.sp3.settings, scene.sp3.network, connection)
        with pytest.raises(ActSubmissionError, match="upgrade of sp1 and sp2 counts only once it is final"):
            _check(view, [ActivateContract(contract=TENTH)])


async def test_status_tells_of_a_matching_version_that_the_others_have_voted_in(scene: Scene):
    await upgrade(scene, scene.sp1)
    await vote(scene, activate(BY_NAME["matching/9"]), "sp2", "sp3")
    assert read_pending(scene.sp1).new_matching is None
    await vote(scene, activate(BY_NAME["matching/10"]), "sp2", "sp3")
    assert read_pending(scene.sp1).new_matching.startswith("matching/10")


async def test_an_added_node_holds_its_owner_back_and_then_follows_it(scene: Scene):
    added = await add_node(scene, "sp1-b")
    added.clock = scene.sp1.clock
    await upgrade(scene, scene.sp1, added)
    assert "run the command at sp1" in (await finalize(added)).refused[0]
    with patch.object(AnnouncementHandler, "announce"), patch.object(upgrade_finalizer, "announce_upgrade"):
        await publish_entries(scene, added, CapabilitiesEntry(FINAL_0_10_0))
        assert (await finalize(scene.sp1)).refused == ("host sp1-b runs 0.10.0: upgrade it first",)
        assert "no silent host has this name" in (await finalize(scene.sp1, "sp1-b")).refused[0]
        await added.stop()
    await added.start()
    await poll(scene)
    await added.stop()
    assert "`yakujo node finalize --gone sp1-b`" in (await finalize(scene.sp1)).refused[0]
    assert (await finalize(scene.sp1, "sp1-b")).done
    await scene.settled()
    assert (is_final(scene), is_final(scene, "sp1-b")) == (True, False)
    await added.start()
    await poll(scene)
    assert is_final(scene, "sp1-b")


def report_as_0_9_0():
    """Let the standby omit its release."""
    build = HostMonitor._report

    def earlier(self: HostMonitor):
        return build(self).model_copy(update={"release": None} if self._standby else {})

    return patch.object(HostMonitor, "_report", earlier)


async def test_neither_the_command_nor_time_passes_a_standby_on_the_earlier_release(tmp_path: Path):
    made = in_folder(tmp_path, MemoryLedger())
    async with two_hosts(tmp_path, made) as hosts:
        set_day(made, 20)
        with report_as_0_9_0():
            await upgrade(made, hosts.a)
            assert (await finalize(hosts.a)).refused == ("host b runs 0.9.0 or earlier: upgrade it first",)
            assert "no silent host" in (await finalize(hosts.a, "b")).refused[0]
            await until(lambda: "standby/hosts/release" in hosts.a.alarms())
            await until(lambda: read_host_status(hosts.a.folder).other_release == "0.9.0 or earlier")
            assert not {"upgrade/blocked", "standby/hosts/skipped"} & hosts.a.alarms().keys()
            assert "Once no host holds it back" in "".join(read_pending(hosts.a).iter_advice())
            set_day(made, 30)
            await until(lambda: "upgrade/blocked" in hosts.a.alarms())
            assert not is_final(made)
        await until(lambda: not {"upgrade/blocked", "standby/hosts/release"} & hosts.a.alarms().keys())
        await made.settled()
        assert is_final(made)


async def test_a_silent_standby_counts_until_it_is_gone_and_again_once_it_responds(tmp_path: Path):
    made = in_folder(tmp_path, MemoryLedger())
    async with two_hosts(tmp_path, made) as hosts:
        await hosts.b.stop()
        await upgrade(made, hosts.a)
        assert "`yakujo node finalize --gone standby`" in (await finalize(hosts.a)).refused[0]
        assert (await finalize(hosts.a, "standby", wait=True)).done
        assert read_pending(hosts.a).awaited_hosts == ()
        with report_as_0_9_0():
            await hosts.b.start()
            await until(lambda: read_pending(hosts.a).awaited_hosts)
            await hosts.b.stop()
        assert "--gone b`" in (await finalize(hosts.a)).refused[0]
        assert not is_final(made)
        assert "Upgrade it before it runs again" in (await finalize(hosts.a, "b")).done[1]
        await made.settled()
        assert is_final(made)
        with report_as_0_9_0():
            await hosts.b.start()
            await until(lambda: "Stop it now" in hosts.a.alarms().get("standby/hosts/skipped", ""))


async def test_a_standby_that_takes_over_keeps_waiting(tmp_path: Path):
    async with two_hosts(tmp_path) as hosts:
        await upgrade(hosts.scene, hosts.a)
        await enabled(hosts)
        assert (await finalize(hosts.a, wait=True)).done
        assert "run the command on the active host" in (await finalize(hosts.b)).refused[0]
        with report_as_0_9_0():
            await until(lambda: read_pending(hosts.a).awaited_hosts)
            await take_over(hosts, hosts.a, hosts.b)
        assert (read_pending(hosts.b).is_held, is_final(hosts.scene)) == (True, False)
        assert "does not respond" in (await finalize(hosts.b)).refused[0]
        await hosts.a.start()
        await until(lambda: hosts.a.is_standby and not read_pending(hosts.a).awaited_hosts)


async def test_a_node_that_skips_a_release_reads_nothing_until_its_standby_has_followed(tmp_path: Path):
    made = in_folder(tmp_path, MemoryLedger())
    async with two_hosts(tmp_path, made) as hosts:
        with report_as_0_9_0():
            await upgrade(made, hosts.a, names=OF_0_9_0)
            assert (await finalize(hosts.a, wait=True)).done  # which keeps no way back open
            await hosts.a.arrives("broker", report("B-1"))
            await until(lambda: "upgrade/blocked" in hosts.a.alarms())
            await until(lambda: "sp1" in made.sp3.alarms().get("suspended/members", ""))
            assert hosts.a.rows("SELECT state FROM raw") == [("stored",)]
            assert "stay unread" in "".join(read_pending(hosts.a).iter_advice())
        await until(lambda: not made.sp3.alarms())
        await made.settled()
        assert (is_final(made), hosts.a.rows("SELECT state FROM raw")) == (True, [("ordered",)])
