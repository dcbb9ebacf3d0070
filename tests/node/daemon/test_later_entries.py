"""A standby that has skipped its own firms' entries of a later release does not take over."""

from collections.abc import AsyncIterator
from contextlib import closing
from pathlib import Path
from unittest.mock import patch

import pytest
from scenes.ledger.forged_blocks import entries, publish_entries
from scenes.messages.messages import report
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import Node, until
from scenes.nodes.standby_hosts import TwoHosts, enabled, two_hosts

from node.core.base import cbor
from node.core.ledger.entry import CapabilitiesEntry, SealedEntry, UnknownEntry
from node.daemon import standby
from node.pipeline.publishing import later_entries
from node.pipeline.publishing.later_entries import find_first_skipped
from node.pipeline.replica.announcements import AnnouncementHandler
from node.reporting.inspection.host_status import read_host_status

LATER_KIND = 99
LATER_RELEASE = CapabilitiesEntry(("later-feature", "release-99-0-0"))


@pytest.fixture
async def hosts(tmp_path: Path) -> AsyncIterator[TwoHosts]:
    async with two_hosts(tmp_path) as made:
        await enabled(made)
        await made.a.arrives("broker", report("B-1"))
        await made.scene.settled()
        with patch.object(AnnouncementHandler, "announce"):  # so that a later announcement stands
            yield made


async def publish(hosts: TwoHosts, node: Node, what: str) -> None:
    if what == "note":
        query = "INSERT INTO outbox (kind, body, sender, broker, investor) VALUES ('word', ?, ?, ?, ?)"
        node.change(query, b'{"later":1}', BROKER if node is hosts.a else INVESTOR, BROKER, INVESTOR)
        await hosts.scene.settled()
        return
    known = next(one.entry.key_id for one in entries(hosts.b) if isinstance(one.entry, SealedEntry))
    fields = {"public": [], "sealed": [1, known, bytes(16), b"x"], "foreign": [1, bytes(32), bytes(16), b"x"]}
    await publish_entries(
        hosts.scene, node, UnknownEntry(LATER_KIND, cbor.encode([LATER_KIND, *fields[what]]))
    )


@pytest.mark.parametrize(
    ("author", "what", "is_upgraded", "is_refused"),
    [
        ("sp1", "public", False, True),
        ("sp1", "note", False, True),
        ("sp2", "sealed", True, True),
        ("sp2", "note", True, True),
        ("sp2", "foreign", True, False),  # about other firms
        ("sp2", "sealed", False, False),  # its member has announced nothing that would allow it
        ("sp2", "note", False, False),
    ],
)
async def test_which_entries_prevent_a_takeover(
    hosts: TwoHosts, author: str, what: str, *, is_upgraded: bool, is_refused: bool
):
    if is_upgraded:
        await publish_entries(hosts.scene, hosts.a, LATER_RELEASE)
    await publish(hosts, hosts.scene.nodes[author], what)
    refused = (await hosts.b.take_over()).refused
    assert ["skipped its firms' entries of a later release" in one for one in refused] == [True] * is_refused


async def test_both_hosts_say_why_until_the_standby_has_the_release(hosts: TwoHosts):
    await publish_entries(hosts.scene, hosts.a, LATER_RELEASE)
    await publish(hosts, hosts.a, "sealed")
    await hosts.b.stop()
    await hosts.b.start()
    for host in (hosts.a, hosts.b):
        await until(lambda host=host: "does not take over" in host.alarms().get("standby/hosts/skipped", ""))
        await until(lambda host=host: read_host_status(host.folder).skipped_from)
        assert dict(read_host_status(host.folder).lines)["standby"].startswith("cannot take over")
    for release, is_skipped in (("98.0.0", True), ("99.0.0", False)):
        with (
            patch.object(later_entries, "read_release", return_value=release),
            closing(hosts.b.reading()) as store,
        ):
            assert (find_first_skipped(store) is not None) == is_skipped


async def test_a_takeover_that_has_crossed_such_an_entry_serves_nobody(hosts: TwoHosts):
    await publish(hosts, hosts.a, "public")
    await hosts.a.stop()
    with patch.object(standby, "find_takeover_obstacle", return_value=None):  # it had yet to read the entry
        assert (await hosts.b.take_over()).done
    hosts.clock.now += 60
    await hosts.scene.settled()
    assert (hosts.b.is_standby, hosts.b.is_serving) == (True, False)
