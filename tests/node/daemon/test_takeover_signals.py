"""The signals that a custodian and an operator get after a takeover."""

import asyncio
import re
from collections import Counter
from contextlib import closing
from dataclasses import replace
from pathlib import Path

import pytest
from lxml import etree
from scenes.messages.messages import block, file, report
from scenes.messages.native_messages import split
from scenes.nodes.api_queue import opened
from scenes.nodes.api_scene import ApiClient
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, OPEN_FIGURES, client, network
from scenes.nodes.scene import in_folder, until
from scenes.nodes.standby_hosts import (
    TwoHosts,
    active_host,
    enabled,
    take_over,
    two_hosts,
    waiting,
)
from scenes.peers.fix_peers import free_port
from scenes.settlement.custodians import custodian_settings
from scenes.stores.plain_store import open_sqlite

from adapters.links.http.access import token_digest
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.settings import ApiSettings, ClientSettings
from node.core.store.store import STORE_FILE
from node.pipeline.publishing.replication import Replication
from node.reporting.inspection.host_status import read_host_status
from node.reporting.inspection.members import list_member_statuses
from node.reporting.inspection.status import read_node_status
from node.reporting.inspection.store_reader import StoreReader
from node.trials.drill.custodian_files import check_custodian_files


def is_marked(raw: bytes) -> bool:
    """Whether a message has its standard's mark of a possible duplicate, at the standard's place."""
    if raw.startswith(b"{1:"):
        return raw.rstrip().endswith(b"\r\n-}{5:{PDE:}}")
    return etree.fromstring(raw).findtext(".//{*}AppHdr/{*}PssblDplct") == "true"


def content(raw: bytes) -> bytes:
    return re.sub(rb"\s|\{5:\{PDE:\}\}|<PssblDplct>true</PssblDplct>", b"", raw)


async def add_custodian(hosts: TwoHosts, standard: str) -> None:
    """Give the broker a custodian, and enable takeover. The investor uses ISO 20022."""
    custodian = custodian_settings(standard, {}, institution=BROKER)
    for node in (hosts.b, hosts.a, hosts.scene.sp2):
        await node.stop()
        node.clients = (client("iso"),) if node is hosts.scene.sp2 else (*node.clients, custodian)
        await node.start()
    await hosts.scene.approve_ssis()
    await enabled(hosts)


@pytest.mark.parametrize("standard", ["mt", "iso"])
async def test_an_instruction_that_may_have_gone_out_is_marked(tmp_path: Path, standard: str):
    """The old host dies after the custodian has the instructions, and before it has recorded that."""
    async with two_hosts(tmp_path) as hosts:
        a, b, sp2 = hosts.a, hosts.b, hosts.scene.sp2
        await add_custodian(hosts, standard)
        a.link.away.add("custodian")
        await a.arrives("broker", report("B-1"))
        await sp2.arrives("iso", split("block-and-two-funds"))
        queued = "SELECT 1 FROM delivery WHERE client = 'custodian'"
        await until(lambda: len(a.rows(queued)) == len(b.rows(queued)) == 2)

        await until(lambda: len(waiting(a)) == 2)
        a.link.after_send = a.ledger.cut
        a.link.away.clear()
        await until(lambda: a.link.to("custodian"))
        await take_over(hosts, a, b)
        await until(lambda: len(b.link.to("custodian")) == 2)

        first, again = (next(one for one in host.link.sent if one.client == "custodian") for host in (a, b))
        assert (is_marked(first.raw), is_marked(again.raw)) == (False, True)
        assert (first.id, content(first.raw)) == (again.id, content(again.raw))


@pytest.mark.smoke
@pytest.mark.parametrize("standard", ["mt", "iso"])
async def test_a_custodian_gets_no_second_live_instruction(tmp_path: Path, standard: str):
    """Each host instructs one trade. The first was only cut off, returns, and becomes active again."""
    async with two_hosts(tmp_path) as hosts:
        a, b, sp2 = hosts.a, hosts.b, hosts.scene.sp2
        await add_custodian(hosts, standard)

        async def agree(host, number: int) -> None:
            await host.arrives("broker", report(f"B-{number}"))
            allocation = split("block-and-two-funds", f"B-{number}")
            await sp2.arrives(
                "iso",
                re.sub(rb"(<(?:TxId|BizMsgIdr|PoolId|BlckId|CmonId)>)", rb"\g<1>%d" % number, allocation),
            )

        def received() -> list[bytes]:
            return [one.raw for host in (a, b) for one in host.link.sent if one.client == "custodian"]

        async def wait_for_instructions(count: int) -> None:
            await until(lambda: len(received()) >= count and not waiting(a) and not waiting(b))

        await agree(a, 1)
        await wait_for_instructions(2)
        a.link.away.add("custodian")
        await agree(a, 2)
        await until(lambda: len(a.rows("SELECT 1 FROM delivery WHERE client = 'custodian'")) == 4)
        a.ledger.cut()
        assert (await b.take_over()).done
        await hosts.let_lease_expire(b)
        a.link.away.clear()
        await until(lambda: len(received()) >= 4)
        a.ledger.restore()
        await until(
            lambda: a.is_standby and (found := read_host_status(a.folder)) and found.role == "standby"
        )
        await wait_for_instructions(4)
        a.link.receive = None
        await take_over(hosts, b, a)
        await agree(a, 3)
        await until(lambda: len(received()) >= 6 and not waiting(a))

        nets = Counter({56_972_601: 3, 28_486_300: 3})
        assert (len(received()), list(check_custodian_files(received(), nets))) == (6, [])


async def test_the_api_marks_only_the_answers_that_were_not_acknowledged(tmp_path: Path):
    link, port = {"kind": "http", "token_sha256": [token_digest("token")]}, free_port()
    copies = {"format": "canonical", "copies": {"investor_calculation": "canonical"}}
    reader = ClientSettings.model_validate({"name": "reader", "institution": BROKER, "link": link, **copies})
    scene, api = in_folder(tmp_path, MemoryLedger(), agreeing=OPEN_FIGURES), ApiClient(port, "token")
    scene.sp1.clients += (reader,)

    async def fetch(host, reference: str, after: str = "") -> list[dict]:
        await scene.sp2.arrives("investor", file(block(reference)))
        await until(
            lambda: host.rows(
                "SELECT 1 FROM delivery WHERE client = 'reader' AND instr(expand(bytes), ?)",
                reference.encode(),
            )
        )
        return (await asyncio.to_thread(api.get, f"/v1/answers?after={after}")).json["answers"]

    async with two_hosts(tmp_path, scene, {"api": ApiSettings(port=port)}) as hosts:
        await enabled(hosts)
        acknowledged = await fetch(hosts.a, "B-1")
        fetched = await fetch(hosts.a, "B-2", acknowledged[-1]["id"])
        await until(lambda: waiting(hosts.b, "reader") == [one["id"] for one in fetched])
        await take_over(hosts, hosts.a, hosts.b)
        found = await fetch(hosts.b, "B-3")
    repeated, new = found[: len(fetched)], found[len(fetched) :]
    assert repeated == [{**one, "possible_duplicate": True} for one in fetched]
    assert {"possible_duplicate" in one for one in (*acknowledged, *fetched, *new)} == {False}
    assert (len(fetched), len(new)) == (len(acknowledged), len(acknowledged))


async def test_other_members_report_the_missing_replica(tmp_path: Path):
    scene = in_folder(tmp_path, MemoryLedger())
    scene.sp3.pace = replace(scene.sp3.pace, watch=0.05)
    async with two_hosts(tmp_path, scene) as hosts:
        await enabled(hosts)
        await take_over(hosts, hosts.a, hosts.b)
        await until(lambda: (found := read_host_status(hosts.b.folder)) and found.has_lease)
        assert dict(read_host_status(hosts.b.folder).lines)["host"].endswith("takeovers so far: 1")
        assert "standby/replica/sp1" not in scene.sp3.alarms()
        hosts.clock.now += 41
        await until(lambda: "one replica less" in scene.sp3.alarms().get("standby/replica/sp1", ""))
        await hosts.a.start()
        await until(lambda: "standby/replica/sp1" not in scene.sp3.alarms())


async def test_the_new_host_soon_reports_that_the_ledger_lacks_a_replica(tmp_path: Path):
    async with two_hosts(tmp_path) as hosts:
        await enabled(hosts)
        await take_over(hosts, hosts.a, hosts.b)
        await until(lambda: (found := read_host_status(hosts.b.folder)) and found.has_lease)
        hosts.clock.now += 11
        await until(lambda: "one replica less" in hosts.b.alarms().get("standby/hosts/absent", ""))
        await hosts.a.start()
        await until(lambda: "standby/hosts/absent" not in hosts.b.alarms())


async def test_a_standby_soon_reports_that_it_is_cut_off(tmp_path: Path):
    async with two_hosts(tmp_path) as hosts:
        await enabled(hosts)
        hosts.b.ledger.cut()
        await until(lambda: (found := read_host_status(hosts.b.folder)) and found.behind_blocks is None)
        hosts.clock.now += 11
        await until(lambda: "cannot reach the ledger" in hosts.b.alarms().get("standby/hosts/behind", ""))
        hosts.b.ledger.restore()
        await until(lambda: "standby/hosts/behind" not in hosts.b.alarms())


async def test_a_member_is_credited_with_the_blocks_of_both_hosts(tmp_path: Path):
    async with two_hosts(tmp_path) as hosts:
        await enabled(hosts)
        await take_over(hosts, hosts.a, hosts.b)
        sp2 = hosts.scene.sp2
        await until(lambda: active_host(sp2) == "b")
    with closing(open_sqlite(sp2.folder / STORE_FILE)) as store:
        counted = dict(store.execute("SELECT sp, COUNT(*) FROM archive WHERE fault IS NULL GROUP BY sp"))
        found = list_member_statuses(store, NetworkState(network()), 0)
    assert {one.sp: one.blocks for one in found} == counted


async def test_a_host_without_its_lease_does_not_call_an_answer_unknown(tmp_path: Path):
    """The host's successor may have given that answer, and a 404 makes the client drop its position."""
    is_waiting, has_lease = asyncio.Event(), asyncio.Event()

    class Lapsed(Replication):
        async def wait(self, client: str) -> None:  # noqa: ARG002 - the same for all clients
            is_waiting.set()
            await has_lease.wait()

    async with opened(tmp_path) as queue:
        queue.mailbox.replication = Lapsed()
        asking = asyncio.create_task(queue.ids(after="from-the-successor"))
        await until(lambda: is_waiting.is_set() or asking.done())
        assert not asking.done()
        has_lease.set()
        assert await asking is None


async def test_a_standby_soon_reports_that_the_active_host_is_dead(tmp_path: Path):
    async with two_hosts(tmp_path) as hosts:
        await enabled(hosts)
        await hosts.a.stop()
        await until(lambda: (found := read_host_status(hosts.b.folder)) and found.behind_blocks == 0)
        assert "standby/hosts/absent" not in hosts.b.alarms()

        def is_reported() -> bool:
            hosts.clock.now = min(hosts.clock.now + 1, died + 30)
            return "yakujo node takeover" in hosts.b.alarms().get("standby/hosts/absent", "")

        died = hosts.clock.now
        await until(is_reported)
        await hosts.a.start()
        await until(lambda: "standby/hosts/absent" not in hosts.b.alarms())


async def test_a_former_active_host_reports_no_waiting_entries(tmp_path: Path):
    """An unpublished lease renewal would fire the alert for a stuck outbox on a standby."""
    async with two_hosts(tmp_path) as hosts:
        a = hosts.a
        await enabled(hosts)
        a.ledger.cut()
        await until(lambda: a.rows("SELECT 1 FROM outbox"))
        assert (await hosts.b.take_over()).done
        await hosts.let_lease_expire(hosts.b)
        a.ledger.restore()
        await until(lambda: a.is_standby)
        with closing(open_sqlite(a.folder / STORE_FILE)) as store:
            assert read_node_status(StoreReader(a.settings, a.network, store)).outbox == 0
