"""Each kind of alarm has an owner, and ends on a host where that owner does not run."""

import os
from collections.abc import Iterable
from contextlib import closing
from pathlib import Path

import pytest
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import client
from scenes.nodes.standby_hosts import Host

from adapters.clock import epoch_microseconds, epoch_seconds
from adapters.messages import CodedText
from node.consortium.setup.data_folder import lock_data_folder
from node.consortium.setup.settings import ArchivedDaysSettings, EmbeddedLedger, ExternalLedger, NodeSettings
from node.consortium.setup.standby_settings import StandbySettings
from node.consortium.watchdog.state import ServerCondition, WatchdogState
from node.core.store import delivery_table, raw_table
from node.core.store.alarms import active_alarms, clear_alarm, raise_alarm
from node.core.store.set_aside import (
    REPLAYED,
    WorkItem,
    WorkKind,
    hold_replayed,
    set_aside,
    update_replayed_alarms,
)
from node.core.store.store import STORE_FILE, open_store
from node.operations.monitoring.alarm_owners import Owner, list_orphaned_alarms
from node.operations.monitoring.current_alarms import DEFINITIONS, KINDS, list_current_alarms
from node.pipeline.publishing.host_state import StandbyOrigin, begin_following
from node.reporting.inspection.heartbeat import HEARTBEAT_FILE, Heartbeat
from node.reporting.inspection.host_status import HostStatus, write_host_status
from node.reporting.inspection.liveness import LIFE_FILE
from node.reporting.inspection.status import read_node_status
from node.reporting.inspection.store_reader import StoreReader

SETTINGS = NodeSettings.model_construct(
    ledger=EmbeddedLedger.model_construct(),
    standby=StandbySettings(host="a", primary=True),
    old_days=ArchivedDaysSettings.model_construct(),
)
OF_STANDBY = {
    *("internal error", "securities", "mirror", "port", "scrub", "old days", "routes", "standby"),
    *("disk", "watchdog", "expiring", "ledger time"),  # derived from the status
    *("diverged", "disputed", "contract", "rules", "mandate", "block", "two blocks", "standing"),
    "not destroyed",
}
"""The kinds that a standby's own tasks raise."""


@pytest.fixture
def store(tmp_path: Path):
    with closing(open_store(tmp_path / STORE_FILE)) as connection:
        yield connection


def list_ended(store, keys: Iterable[str], *, is_standby: bool, **changes) -> set[str]:
    for key in keys:
        raise_alarm(store, key, CodedText("alarm_quarantine"))
    if is_standby:
        begin_following(store, StandbyOrigin.DEMOTED)
    return set(list_orphaned_alarms(store, SETTINGS.model_copy(update=changes)))


def test_every_kind_has_an_owner():
    unowned = [kind for kind in KINDS if DEFINITIONS[kind].get("owner") not in list(Owner)]
    assert not unowned, (
        f'in alarm_kinds.toml, give {unowned} an owner: owner = "active host" if a task that serves clients'
        f" raises it, or another of {[one.value for one in Owner]}"
    )


def test_an_active_host_keeps_every_kind(store):
    assert list_ended(store, (*KINDS, *(f"{kind}/x" for kind in KINDS)), is_standby=False) == set()


def test_a_standby_keeps_only_the_kinds_that_it_checks(store):
    ended = list_ended(store, (f"{kind}/x" for kind in KINDS), is_standby=True)
    assert {kind for kind in KINDS if f"{kind}/x" not in ended} == OF_STANDBY


@pytest.mark.parametrize(
    ("key", "is_standby", "changes", "ends"),
    [
        ("standby/files/broker", True, {}, True),
        ("standby/replica/sp2", True, {}, True),
        ("routes/member/sp2", True, {}, True),
        ("undelivered/destroyed/broker/2026-11-20", True, {}, False),
        ("standby/hosts/absent", False, {"standby": None}, True),
        ("standby/replica/sp2", False, {"standby": None}, False),
        ("old days", False, {"old_days": None}, True),
        ("old days/files", False, {"old_days": None}, False),
        ("routes/sp2", False, {"ledger": ExternalLedger.model_construct()}, True),
        ("routes/member/sp2", False, {"ledger": ExternalLedger.model_construct()}, False),
        ("stays queued/custodian", False, {}, True),  # of an earlier release
    ],
)
def test_an_alarm_ends_with_its_task(store, key, is_standby, changes, ends):
    assert list_ended(store, [key], is_standby=is_standby, **changes) == ({key} if ends else set())


@pytest.mark.parametrize("kind", WorkKind)
def test_failed_work_belongs_to_the_role_that_can_retry_it(store, kind: WorkKind):
    set_aside(store, WorkItem(kind, "1", "some work"), ValueError())
    [alarm] = active_alarms(store)
    assert list_ended(store, (), is_standby=False) == set()
    stays = kind in (WorkKind.MATCHING, WorkKind.ENTRY, WorkKind.ORIGIN, WorkKind.UPDATE)
    assert list_ended(store, (), is_standby=True) == (set() if stays else {alarm.key})


def test_a_replayed_message_gets_its_alarm_back(store):
    hold_replayed(store, WorkItem(WorkKind.MESSAGE, "1", "a message", client="fix", detail=REPLAYED), "Sent?")
    [key] = list_ended(store, (), is_standby=True)
    clear_alarm(store, key)
    update_replayed_alarms(store)
    assert [one.key for one in active_alarms(store)] == [key]


@pytest.mark.parametrize(
    ("role", "condition", "silent", "expected"),
    [
        ("active", ServerCondition.WELL, 0, {"finding_unread", "finding_undelivered", "alarm_undelivered"}),
        ("active", ServerCondition.DISK_LOW, 0, {"finding_undelivered", "alarm_undelivered"}),
        ("standby", ServerCondition.WELL, 0, set()),
        ("standby", ServerCondition.WELL, 60, {"finding_no_heartbeat"}),  # its writer is stuck
    ],
)
def test_the_status_says_only_what_the_host_knows(store, tmp_path: Path, role, condition, silent, expected):
    """An hour ago, a message came and an answer was queued. Both still wait in this host's store."""
    node = Host("sp1", tmp_path, MemoryLedger(), (client("broker"),), standby=SETTINGS.standby)
    now, then = epoch_seconds(), epoch_microseconds() - 3600 * 10**6
    raw_table.insert(store, "broker", "origin", then, "digest", b"8=FIX", state="stored")
    delivery_table.insert(store, ("1", "broker", "refusal", "", "refused", "digest", b"8=FIX", then, None))
    if role == "standby":
        begin_following(store, StandbyOrigin.DEMOTED)
    guard = WatchdogState(word=condition, text="", since=now, written=now)
    beat = Heartbeat(pid=os.getpid(), started=now, written=now, guard=guard)
    (tmp_path / HEARTBEAT_FILE).write_text(beat.model_dump_json())
    (tmp_path / LIFE_FILE).touch()
    os.utime(tmp_path / LIFE_FILE, (now - silent,) * 2)
    known = {"host": "a", "role": role, "active_host": "a", "epoch": 1, "has_lease": role == "active"}
    unknown = dict.fromkeys(("other_host", "behind_blocks", "behind_seconds"))
    write_host_status(tmp_path, HostStatus(**known, **unknown, other_silent_seconds=0, settings_differ=()))
    with lock_data_folder(tmp_path):
        status = read_node_status(StoreReader(node.settings, node.network, store), is_brief=True)
    codes = {one.code for one in (*status.coded_findings, *list_current_alarms(status))}
    watched = {"finding_unread", "finding_undelivered", "alarm_undelivered", "finding_no_heartbeat"}
    assert codes & watched == expected
