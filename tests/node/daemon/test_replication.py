"""After a takeover, clients find what they were promised, and nothing twice."""

import asyncio
import base64
import random
from pathlib import Path

import pytest
from scenes.messages.messages import block, file, fragment, report
from scenes.nodes.network_setup import BROKER, client
from scenes.nodes.scene import until
from scenes.nodes.standby_hosts import Host, TwoHosts, enabled, take_over, two_hosts, waiting

from adapters.link import FileLinkSettings
from node.core.ledger.block import parse_archived_block
from node.core.ledger.entry import EntryKind
from node.pipeline.clients.blotter_folder import list_received
from node.pipeline.publishing import outbox

REJECTED = report("B-BAD", isin="XX0000000000")
BLOTTER = """format = "delimited"
message = "trades"
layout.columns = ["Manager", "Side", "ISIN", "Currency", "Trade Date", "Fund", "Quantity", "Price"]
table.columns = { Manager = "counterparty" }
"""


def on_ledger(hosts: TwoHosts) -> list[str]:
    """The broker's references, once for each entry."""
    query = "SELECT reference FROM reference WHERE reference LIKE 'B-_' GROUP BY position ORDER BY position"
    return [one for (one,) in hosts.scene.sp2.rows(query)]


async def test_a_message_is_acknowledged_only_once_it_is_on_the_ledger(tmp_path: Path):
    async with two_hosts(tmp_path) as hosts:
        await enabled(hosts)
        hosts.a.ledger.cut()
        receiving = asyncio.create_task(hosts.a.arrives("broker", report("B-1"), "1"))
        await until(lambda: hosts.a.rows("SELECT state FROM raw") == [("ordered",)])
        assert not receiving.done()
        hosts.a.ledger.restore()
        await receiving
        await take_over(hosts, hosts.a, hosts.b)
        await hosts.b.arrives("broker", report("B-1"), "1")  # as if the acknowledgement had been lost
        await hosts.b.arrives("broker", report("B-2"), "2")
        await until(lambda: "B-2" in on_ledger(hosts))
        assert on_ledger(hosts) == ["B-1", "B-2"]
        assert hosts.b.rows("SELECT bytes FROM raw ORDER BY id") == [(report("B-1"),), (report("B-2"),)]


async def test_only_undelivered_answers_come_after_a_takeover(tmp_path: Path):
    """In the old host's order, under their ids and marked; rejections, which the ledger lacks, too."""
    async with two_hosts(tmp_path) as hosts:
        await enabled(hosts)
        await hosts.a.arrives("broker", report("B-1"))
        await hosts.a.arrives("broker", REJECTED)
        await until(lambda: len(hosts.a.link.sent) == 2 and not waiting(hosts.a))
        hosts.a.link.away.add("broker")
        for raw in (report("B-2"), REJECTED, report("B-3")):
            await hosts.a.arrives("broker", raw)
        await until(
            lambda: len(waiting(hosts.a)) == 3 and hosts.b.rows("SELECT COUNT(*) FROM delivery") == [(5,)]
        )
        undelivered = waiting(hosts.a)
        await take_over(hosts, hosts.a, hosts.b)
        await hosts.b.arrives("broker", report("B-4"))
        await until(lambda: any(b"B-4" in one.raw for one in hosts.b.link.sent))
        *repeated, new = hosts.b.link.sent
        assert [one.id for one in repeated] == undelivered
        assert all(one.may_be_known and one.is_marked for one in repeated)
        assert not new.may_be_known
        codec = client("broker").whole_format.codec("AT", {})
        read = [codec.decode(one.raw)[0] for one in hosts.b.link.sent]  # which checks length and checksum
        assert [(one.fields.get("97"), one.problems) for one in read] == [("Y", ())] * 3 + [(None, ())]


async def test_a_fragment_taken_by_the_old_host_is_completed_at_the_new_one(tmp_path: Path):
    async with two_hosts(tmp_path) as hosts:
        await enabled(hosts)
        await hosts.a.arrives("broker", fragment("F1", 20000, is_last=False))
        await until(lambda: hosts.b.rows("SELECT state FROM raw") == [("held",)])
        await take_over(hosts, hosts.a, hosts.b)
        await hosts.b.arrives("broker", fragment("F2", 10000, is_last=True))
        await until(lambda: on_ledger(hosts) == ["B-1"])
        [(submission,)] = hosts.scene.sp2.rows("SELECT submission FROM said")
        assert '"20000"' in submission
        assert '"10000"' in submission


async def test_an_unacknowledged_message_is_not_published_after_failing_back(tmp_path: Path):
    async with two_hosts(tmp_path) as hosts:
        await enabled(hosts)
        hosts.a.ledger.cut()
        receiving = asyncio.create_task(hosts.a.arrives("broker", report("B-1"), "1"))
        await until(lambda: hosts.a.rows("SELECT state FROM raw") == [("ordered",)])
        receiving.cancel()
        await take_over(hosts, hosts.a, hosts.b)
        await hosts.b.arrives("broker", report("B-2"), "2")
        await until(lambda: hosts.b.link.sent and not waiting(hosts.b))
        hosts.a.ledger.restore()
        await hosts.a.start()
        await until(
            lambda: hosts.a.is_standby and hosts.a.rows("SELECT 1 FROM delivery") and not waiting(hosts.a)
        )
        await take_over(hosts, hosts.b, hosts.a)
        await hosts.a.arrives("broker", report("B-3"), "3")
        await until(lambda: hosts.a.link.sent and "B-3" in on_ledger(hosts))
        assert on_ledger(hosts) == ["B-2", "B-3"]
        assert [b"B-3" in one.raw for one in hosts.a.link.sent] == [True]


async def test_a_client_that_only_the_standby_has_gets_no_copies_of_the_past(tmp_path: Path):
    async with two_hosts(tmp_path) as hosts:
        await hosts.b.stop()
        hosts.b.clients = (*hosts.b.clients, client("mt-broker"))
        await hosts.b.start()
        await enabled(hosts)
        await hosts.scene.sp2.arrives("investor", file(block("I-1")))
        await until(lambda: hosts.b.rows("SELECT 1 FROM delivery WHERE client = 'mt-broker'"))
        await take_over(hosts, hosts.a, hosts.b)
        await hosts.scene.sp2.arrives("investor", file(block("I-2")))
        await until(lambda: hosts.b.link.to("mt-broker"))
        assert all(b"I-2" in one.raw for one in hosts.b.link.to("mt-broker"))


async def test_a_message_larger_than_a_block_reaches_the_standby(tmp_path: Path):
    raw = base64.b64encode(random.Random(1).randbytes(1_500_000))
    async with two_hosts(tmp_path) as hosts:
        await enabled(hosts)
        await hosts.a.arrives("broker", raw)
        await until(lambda: hosts.b.rows("SELECT bytes FROM raw") == [(raw,)])
        assert hosts.b.rows("SELECT name FROM setting WHERE name LIKE 'replication record%'") == []


async def test_layouts_uploads_and_second_factors_follow_the_active_host(tmp_path: Path):
    names = (
        f"layouts/{BROKER}/a.json",
        f"lists/{BROKER}/b",
        "sign-ins/codes/tanaka.json",
        "sign-ins/subscriptions/tanaka.json",
        f"sign-ins/subscriptions/firm {BROKER}.json",
    )
    async with two_hosts(tmp_path) as hosts:
        await enabled(hosts)
        for name in names:
            (hosts.a.folder / name).parent.mkdir(parents=True, exist_ok=True)
            (hosts.a.folder / name).write_text(name)
        copies = [hosts.b.folder / name for name in names]
        await until(lambda: tuple(copy.read_text() for copy in copies if copy.exists()) == names)
        (hosts.a.folder / names[2]).unlink()
        await until(lambda: not copies[2].exists())
        assert not any(b"tanaka" in block for (block,) in hosts.scene.sp2.rows("SELECT block FROM archive"))


async def test_a_blotter_is_acknowledged_only_once_it_survives_a_takeover(tmp_path: Path):
    async with two_hosts(tmp_path) as hosts:
        await hosts.a.stop()
        (tmp_path / "trades.toml").write_text(BLOTTER)
        books = client(
            "investor",
            institution=BROKER,
            mappings=str(tmp_path),
            reads={"trades": "trades"},
            copies={},
            blotter={},
        )
        hosts.a.clients += (books.model_copy(update={"name": "books"}),)
        await hosts.a.start()
        await enabled(hosts)
        await hosts.a.arrives("books", b"the day's trades")
        await take_over(hosts, hosts.a, hosts.b)
        [name] = list_received(hosts.a.folder)
        assert list_received(hosts.b.folder) == {name}


async def test_people_follow_the_active_host(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    def with_file(host: Host, usual=Host.settings.fget):
        settings = usual(host)
        settings._file = host.folder / "node.toml"
        return settings

    monkeypatch.setattr(Host, "settings", property(with_file))
    async with two_hosts(tmp_path) as hosts:
        await enabled(hosts)
        person, copy = (host.folder / "people" / "tanaka.toml" for host in (hosts.a, hosts.b))
        person.parent.mkdir()
        person.write_text('full_name = "Hanako Tanaka"')
        await until(lambda: copy.exists() and copy.read_text() == 'full_name = "Hanako Tanaka"')


async def test_a_queue_repeats_a_message_under_a_new_origin(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(FileLinkSettings, "has_stable_origins", False)
    async with two_hosts(tmp_path) as hosts:
        await enabled(hosts)
        await hosts.a.arrives("broker", report("B-1"), "first delivery")
        await take_over(hosts, hosts.a, hosts.b)
        await hosts.b.arrives("broker", report("B-1"), "redelivery")
        await hosts.b.arrives("broker", report("B-2"), "next")
        await until(lambda: "B-2" in on_ledger(hosts))
        assert on_ledger(hosts) == ["B-1", "B-2"]


async def test_no_block_separates_submissions_from_their_records(tmp_path: Path):
    """A host may die after any block. Its standby would lack the receipts of a trade's single parts."""
    async with two_hosts(tmp_path) as hosts:
        await enabled(hosts)
        await hosts.a.arrives("broker", report("first"))  # the day's secret
        hosts.a.ledger.cut()
        arriving = []
        for number in range(240):  # more than a block holds
            arriving.append(asyncio.create_task(hosts.a.arrives("broker", report(f"R{number}"))))
            if number % 40 == 39:
                await until(lambda n=number: len(hosts.a.rows("SELECT 1 FROM submission")) == n + 2)
        hosts.a.ledger.restore()
        for number in range(240, 300):  # and while blocks are built all the time
            arriving.append(asyncio.create_task(hosts.a.arrives("broker", report(f"R{number}"))))
            await asyncio.sleep(0.005)
        await asyncio.gather(*arriving)
        await until(lambda: hosts.b.rows("SELECT COUNT(*) FROM said") == [(301,)])
        blocks = hosts.b.rows("SELECT block FROM archive WHERE sp = 'sp1'")
    for (raw,) in blocks:
        kinds = [entry[1] for entry in parse_archived_block(raw).entries]
        last = [kind for kind in kinds if kind in (EntryKind.SEALED, EntryKind.HOST_RECORD)][-1:]
        assert last != [EntryKind.SEALED]


async def test_a_submission_that_did_not_fit_into_the_last_block_is_not_lost(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    async with two_hosts(tmp_path) as hosts:
        a, b = hosts.a, hosts.b
        await enabled(hosts)
        await a.arrives("broker", report("B-1"))

        def fit_one_submission(entries: list[bytes]) -> int:
            submissions = [at for at, entry in enumerate(entries) if entry[1] == EntryKind.SEALED]
            return submissions[1] if len(submissions) > 1 else len(entries)

        async def die_after_a_submission(raw: bytes, *rest, append=a.ledger.append) -> int:
            sequence = await append(raw, *rest)
            if any(entry[1] == EntryKind.SEALED for entry in parse_archived_block(raw).entries):
                a.ledger.cut()
            return sequence

        await until(lambda: "B-1" in on_ledger(hosts))
        monkeypatch.setattr(outbox, "count_fitting_entries", fit_one_submission)
        monkeypatch.setattr(a.ledger, "append", die_after_a_submission)
        arriving = asyncio.gather(*(a.arrives("broker", report(name)) for name in ("B-2", "B-3")))
        await until(lambda: len(on_ledger(hosts)) == 2)
        arriving.cancel()
        await take_over(hosts, a, b)
        await until(lambda: on_ledger(hosts) == ["B-1", "B-2", "B-3"])
