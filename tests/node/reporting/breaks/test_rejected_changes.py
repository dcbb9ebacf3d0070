"""A rejected cancellation or replacement stays in the queue until its own trade is changed."""

import pytest
from scenes.messages.messages import block, file, fix, report
from scenes.messages.native_messages import amended, broker_cancellation
from scenes.messages.table_links import add, table
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER
from scenes.nodes.scene import running, two_nodes
from scenes.stores.store_reader import open_reader

from adapters.clock import current_time
from canonical.contracts import NEWEST
from node.reporting.breaks.rejections.rejected_changes import list_change_rows, read_rejected_change
from node.reporting.trade_index.index import TradeIndex
from node.web.api.work_queue import WorkQueueReader

ORDER = "ORDER-1"


def edited(raw: bytes, old: str, new: str) -> bytes:
    text = raw.decode().replace("\x01", "|")
    assert old in text
    return fix(*(one.split("=", 1) for one in text.replace(old, new).split("|")[2:-2]))


def cancelling(target: str) -> bytes:
    return edited(broker_cancellation("X-1", target), "|54=1", f"|73=1|11={ORDER}|54=1")


@pytest.mark.parametrize(
    "faulty",
    [
        cancelling("B-19"),
        edited(cancelling("B-1"), "448=ASMGJPJT", "448=NOPEJPJT"),
        edited(edited(amended("X-1", "B-1"), "|54=1", "|54=?"), "|11=B-1", f"|11={ORDER}"),
    ],
    ids=["typo in the reference", "other fault", "replacement"],
)
async def test_only_a_change_of_its_trade_resolves_a_rejected_change(tmp_path, faulty):
    async def list_rejected_after(raw):
        await scene.sp1.arrives("broker", raw)
        await scene.settled()
        with open_reader(scene.sp1) as view, TradeIndex(scene.sp1.folder) as index:
            items = WorkQueueReader(BROKER).read(view, index, current_time(), 60).items
        return {one.message for one in items if one.cause == "rejected"}

    async with running(scene := two_nodes(tmp_path, MemoryLedger(), contract=NEWEST)):
        assert await list_rejected_after(report("B-1", order=ORDER)) == set()
        assert await list_rejected_after(faulty) == {"X-1"}
        await scene.sp2.arrives("investor", file(block("A-1", order=ORDER)))  # the trade is agreed after all
        await scene.settled()
        assert await list_rejected_after(
            edited(report("B-2", order=ORDER), "75=20261120", "75=20261119")
        ) == {"X-1"}
        assert await list_rejected_after(broker_cancellation("X-2", "B-2")) == {"X-1"}
        assert await list_rejected_after(broker_cancellation("X-3", "B-1")) == set()


@pytest.mark.parametrize("is_agreed", [False, True])
async def test_a_change_of_another_block_of_its_order_does_not_resolve_a_typo(tmp_path, is_agreed):
    other = edited(report("B-2", order=ORDER), "75=20261120", "75=20261119")
    async with running(scene := two_nodes(tmp_path, MemoryLedger(), contract=NEWEST)):
        if is_agreed:
            await scene.sp2.arrives("investor", file(block("A-1", order=ORDER)))
        for raw in (report("B-1", order=ORDER), other, cancelling("B-19"), broker_cancellation("X-2", "B-2")):
            await scene.sp1.arrives("broker", raw)
            await scene.settled()
        with open_reader(scene.sp1) as view, TradeIndex(scene.sp1.folder) as index:
            items = WorkQueueReader(BROKER).read(view, index, current_time(), 60).items
    assert [item.message for item in items if item.cause == "rejected"] == ["X-1"]


@pytest.mark.parametrize("action", ["Cancel", "Amend"])
def test_a_tables_rejected_row_is_recorded_as_a_change(tmp_path, action):
    head = "Action,Trade ID,Side,Fund,Quantity"
    row = "{},Buy,{},1000"
    with add(tmp_path, sample := table(head, row.format("New,T-100", "F1"))) as link:
        assert link.send(sample) == ["F1=1000"]
        link.send(table(head, row.format(f"{action},T-1009", "F1")))
        [(source,)] = link.run.connection.execute("SELECT source FROM refused").fetchall()
        assert read_rejected_change(link.run.connection, "desk", source, ()) == ("T-1009", action == "Cancel")


def test_changes_are_recognised_in_a_file_that_was_not_parsed():
    rows = [
        b"New,T1,Cancer Research",
        b"Cancel,T2",
        "取消,T3".encode("cp932"),
        b"35=J\x0171=2\x01",
        b"35=J\x0171=0\x01",
    ]
    assert list_change_rows(rows) == {1, 2, 3}
