"""Only the same trade ends a rejection's item on Today, in every format."""

import tomllib
from contextlib import asynccontextmanager
from datetime import timedelta
from functools import partial

import pytest
from scenes.messages.json_client import speaking_json
from scenes.messages.mapping_scene import fix_bytes
from scenes.messages.mt_messages import confirmation
from scenes.messages.one_fund_trade import rewrite
from scenes.messages.own_documents import Drafted, as_xml
from scenes.messages.single_funds import iso
from scenes.messages.written_bookings import (
    Booking,
    list_cells,
    write_canonical,
    write_csv,
    write_fix,
    write_iso,
    write_json,
    write_mt,
    write_table,
)
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, client
from scenes.nodes.scene import running, two_nodes
from scenes.stores.store_reader import open_reader

from adapters.clock import current_time
from canonical.contracts import NEWEST
from node.pipeline.clients.stored_upload import StoredUploadTrade, UploadHeader, pack_upload
from node.reporting.breaks.rejections import earlier_rejections
from node.reporting.breaks.rejections.rejections import build_rejection_key
from node.reporting.trade_index.index import TradeIndex
from node.web.api.work_queue import WorkQueueReader
from node.workflow.action_handlers.dispatcher import ActionDispatcher
from node.workflow.uploads.arrivals import build_approved_arrival

NO_DATE = "2026-13-04"
TABLES = {
    "numbered": write_table,
    "keyed": partial(write_table, key="AllocationId"),
    "nameless": partial(write_table, key=""),
    "xml": lambda *trades: as_xml(*(list_cells(trade, "TradeId") for trade in trades)),
}
WRITERS = {
    "fix": write_fix,
    "mt": write_mt,
    "iso": write_iso,
    "csv": write_csv,
    "json": write_json,
    "api": write_canonical,
    **TABLES,
}


class Desk:
    """A firm with one link, and its Today."""

    def __init__(self, scene, write, lei=INVESTOR):
        self.scene, self.node, self.write = scene, scene.sp2 if lei == INVESTOR else scene.sp1, write
        self.lei = lei

    async def send(self, *trades):
        """Send each trade, or list of trades, as a file of its own."""
        for trade in trades:
            listed = trade if isinstance(trade, list) else [trade]
            await self.node.arrives("desk", trade if isinstance(trade, bytes) else self.write(*listed))
        await self.scene.settled()

    def list_open(self, index_folder=None, days=0):
        """Return the numbers of the rejections on Today, counted from 1 as they came."""
        with open_reader(self.node) as view, TradeIndex(index_folder or self.node.folder) as index:
            items = WorkQueueReader(self.lei).read(view, index, current_time() + timedelta(days), 60).items
        shown = {item.dismissible for item in items}
        ids = self.node.rows("SELECT id FROM refused ORDER BY rowid")
        return [number for number, (name,) in enumerate(ids, 1) if build_rejection_key(name) in shown]


@asynccontextmanager
async def open_desk(folder, form):
    if form in TABLES:
        sample = TABLES[form](Booking("T100", 100, order="O1"), Booking("T101", 200, side="sell", order="O2"))
        (folder / "trades.toml").write_text(text := Drafted(sample).text)
        kind = tomllib.loads(text)["format"]
        for name in ("result", "result_fund", "refusal"):
            (folder / f"{name}.toml").write_text(f'extends = "{kind}/{name}"\n')
        link = client("investor", format=kind, mappings=str(folder), reads={"trades": "trades"}, copies={})
    else:
        link = speaking_json("investor") if form == "api" else client("investor" if form == "csv" else form)
    scene = two_nodes(folder, MemoryLedger(), contract=NEWEST)
    scene.sp2.clients = (link.model_copy(update={"name": "desk"}),)
    scene.sp2.desk = ActionDispatcher(scene.sp2.settings, scene.sp2.network)
    async with running(scene):
        yield Desk(scene, WRITERS[form])


def spoil(trade):
    return trade._replace(settles=NO_DATE)


@pytest.mark.parametrize("form", WRITERS)
async def test_another_trade_ends_no_rejection_and_the_corrected_one_does(tmp_path, form):
    meant = [Booking(f"A10{n}", 1000 + 100 * n, order="ORDER4" * (n == 4)) for n in range(1, 6)]
    others = [
        meant[0]._replace(reference="B101", fund="F2"),
        meant[1]._replace(reference="B102", fund="F2", side="sell"),
        meant[2]._replace(reference="B103", traded="2026-11-20"),
        meant[3]._replace(reference="B104", fund="F2", quantity=700, price=2900),
        meant[4]._replace(reference="B105", quantity=800, price=2845 + (form == "nameless")),
    ]
    async with open_desk(tmp_path, form) as desk:
        await desk.send(*map(spoil, meant))
        await desk.send(*others)
        assert desk.list_open() == [1, 2, 3, 4, 5]
        await desk.send([meant[0]._replace(reference="C101")])
        assert desk.list_open() == [2, 3, 4, 5]

        # As 0.8.0 has stored them, a year later, and with a new index.
        desk.node.change("""UPDATE submission SET echo = json_remove(echo, '$."@outlines"')""")
        (tmp_path / "index").mkdir()
        assert desk.list_open(tmp_path / "index", days=365) == [2, 3, 4, 5]


@pytest.mark.parametrize("form", WRITERS)
async def test_a_resend_may_correct_any_rejected_value(tmp_path, form):
    faults = [
        {"fund": "NOFUND"},
        {"isin": "JP3633400002"},
        {"traded": NO_DATE},
        {"traded": "2026-11-27"},
        {"settles": "2026-11-02"},
        {"quantity": 0},
        *([] if form not in TABLES else [{"gross": 5_000_000}, {"price": 8028, "gross": 1700 * 2870}]),
    ]
    meant = [Booking(f"A10{n}", 1000 + 100 * n, price=2800 + 10 * n) for n in range(len(faults))]
    async with open_desk(tmp_path, form) as desk:
        await desk.send(*(trade._replace(**fault) for trade, fault in zip(meant, faults, strict=True)))
        assert len(desk.list_open()) == len(faults)
        await desk.send(*(trade._replace(reference=f"N{trade.reference}") for trade in meant))
        assert desk.list_open() == []


@pytest.mark.parametrize("form", ["fix", "mt", "numbered"])
async def test_one_resend_ends_one_of_several_equal_rejections(tmp_path, form):
    async with open_desk(tmp_path, form) as desk:
        await desk.send(Booking("A100", 100), *(spoil(Booking(f"A10{n}", 100)) for n in (1, 2, 3)))
        assert desk.list_open() == [1, 2, 3]
        await desk.send(Booking("A102", 100))
        assert desk.list_open() == [1, 3]
        for _ in range(2):
            await desk.send(Booking("B101", 100))
            assert desk.list_open() == [3]


@pytest.mark.parametrize("form", ["csv", "json", "numbered", "keyed", "nameless"])
async def test_a_files_rejections_stay_until_each_trade_is_resent(tmp_path, form):
    order = "" if form == "nameless" else "ORDER1"  # there, a further row of one order and fund is rejected
    first, second, sound = (Booking(f"A10{n}", 100 * n, price=2800 + n, order=order) for n in (1, 2, 3))
    async with open_desk(tmp_path, form) as desk:
        await desk.send([spoil(first), spoil(second), sound])
        await desk.send(second)
        assert desk.list_open() == [1]
        await desk.send(first._replace(reference="B101"))
        assert desk.list_open() == []


async def test_a_file_without_references_is_corrected_row_by_row(tmp_path):
    first, second, sound = (Booking("", 100 * n, price=2800 + n) for n in (1, 2, 3))
    async with open_desk(tmp_path, "nameless") as desk:
        await desk.send([spoil(first), spoil(second), sound])
        await desk.send([first, spoil(second), sound])
        assert desk.list_open() == [1, 2]
        await desk.send([first, second, sound])
        assert desk.list_open() == []


async def test_a_rejected_file_does_not_wait_for_its_trades_of_earlier_files(tmp_path):
    old, new = (Booking("", 100 * n, price=2800 + n) for n in (1, 2))
    async with open_desk(tmp_path, "nameless") as desk:
        await desk.send(old)
        await desk.send(desk.write(old, new) + b"Total,,,,,,,,999,,\n")
        assert desk.list_open() == [1]
        await desk.send(new)
        assert desk.list_open() == []


async def test_one_fund_of_a_series_is_resent_alone(tmp_path):
    first, second = Booking("A101", 100, order="K1"), Booking("A102", 200, "F2", order="K1")
    async with open_desk(tmp_path, "mt") as desk:
        await desk.send(write_mt(first, 1, 2), write_mt(second._replace(fund="NOFUND"), 2, 2))
        assert desk.list_open() == [1]
        await desk.send(write_mt(second._replace(reference="B102"), 2, 2))
        assert desk.list_open() == []


def confirm_in_fix(name, fund, net=28486300):
    return fix_bytes(
        f"35=AK|49=CLIENT|56=YAKUJO|34=2|52=20261120-01:00:00|664={name}|666=0|773=2|665=4|73=1|11=O1|54=1"
        "|55=[N/A]|48=JP3633400001|22=4|75=20261120|64=20261125|453=1|448=ASMGJPJT|447=B|452=9|80=10000"
        f"|79={fund}|6=2845.5|15=JPY|381=28455000|118={net}|12=28455|13=3|136=1|137=2845|138=JPY|139=9|"
    )


def confirm_in_mt(name, fund, net=28486300):
    return confirmation(name, "F2", net=str(net)).replace(b"SAFE//F2", f"SAFE//{fund}".encode())


def confirm_in_iso(name, fund, net=300330):
    return iso(name, fund).replace(b">300330<", b">%d<" % net)


@pytest.mark.parametrize(
    ("link", "confirm"),
    [
        (client("broker"), confirm_in_fix),
        (client("mt-broker"), confirm_in_mt),
        (client("iso", institution=BROKER, reads={"setr.027.001.05": "setr.027.broker"}), confirm_in_iso),
    ],
    ids=["fix", "mt", "iso"],
)
async def test_a_brokers_other_fund_of_the_block_ends_no_rejection(tmp_path, link, confirm):
    scene = two_nodes(tmp_path, MemoryLedger(), contract=NEWEST)
    scene.sp1.clients = (link.model_copy(update={"name": "desk"}),)
    async with running(scene):
        desk = Desk(scene, None, BROKER)
        await desk.send(confirm("C100", "NOFUND"), confirm("C101", "F1", net=5), confirm("C102", "F2"))
        assert desk.list_open() == [1, 2]
        await desk.send(confirm("C103", "F1"))
        assert desk.list_open() == [1]


@pytest.mark.parametrize("form", ["fix", "mt", "iso", "numbered"])
async def test_an_equal_lot_of_another_security_ends_no_rejection(tmp_path, form):
    async with open_desk(tmp_path, form) as desk:
        await desk.send(Booking("A101", 100, isin="JP3435000008"), Booking("B101", 100))
        assert desk.list_open() == [1]


async def test_a_resend_ends_a_rejection_whose_malformed_date_was_not_the_usual_one(tmp_path):
    async with open_desk(tmp_path, "iso") as desk:
        await desk.send(spoil(Booking("A101", 100)), Booking("B101", 100, settles="2026-11-30"))
        assert desk.list_open() == []


def replacing(trade, target):
    return rewrite(write_fix(trade), ("71=0", f"71=1|72={target}|796=99"), ("64=20261125", "64=20261124"))


async def test_a_replacement_ends_only_the_rejection_that_it_names(tmp_path):
    async with open_desk(tmp_path, "fix") as desk:
        await desk.send(Booking("A100", 300), *(spoil(Booking(f"A10{n}", 100)) for n in (1, 2, 3)))
        await desk.send(replacing(Booking("B100", 100), "A100"))
        assert desk.list_open() == [1, 2, 3]
        await desk.send(replacing(Booking("B102", 100), "A102"))
        assert desk.list_open() == [1, 3]
        await desk.send(replacing(spoil(Booking("B103", 900)), "A103"))
        await desk.send(replacing(Booking("C103", 900), "B103"))
        assert desk.list_open() == [1]


async def test_a_reference_that_is_used_for_another_trade_ends_and_hides_nothing(tmp_path):
    purchase, sale = Booking("A101", 100), Booking("A101", 200, side="sell")
    async with open_desk(tmp_path, "fix") as desk:
        await desk.send(spoil(purchase), spoil(sale), sale._replace(fund="NOFUND"))
        assert desk.list_open() == [1, 3]
        await desk.send(sale)
        await desk.send(sale._replace(quantity=300), sale._replace(quantity=400))  # the reference is taken
        assert desk.list_open() == [1, 4, 5]
        await desk.send(sale._replace(reference="B101", quantity=400))
        assert desk.list_open() == [1, 4]


async def test_an_upload_is_rejected_and_resent_like_a_links_file(tmp_path):
    async def upload(*trades):
        stored = [StoredUploadTrade(messages=write_canonical(trade).decode()) for trade in trades]
        raw = pack_upload(UploadHeader(name="typed.csv", trades=stored), write_table(*trades))
        arrival = build_approved_arrival("proposal", INVESTOR, "tanaka", "0" * 16, raw)
        await desk.node.arrives(arrival.client, raw, arrival.origin)
        await desk.scene.settled()

    async with open_desk(tmp_path, "fix") as desk:
        await desk.send(spoil(Booking("A101", 100)))
        await upload(Booking("M101", 100, "F2"), Booking("M102", 200, "NOFUND"))
        assert desk.list_open() == [1, 2]
        await upload(Booking("M103", 100), Booking("M104", 200))
        assert desk.list_open() == []


async def test_a_rejection_outlasts_a_restart_and_its_link(tmp_path):
    async with open_desk(tmp_path, "fix") as desk:
        await desk.send(spoil(Booking("A101", 100)))
        assert desk.list_open() == [1]
        await desk.node.stop()
        desk.node.clients = (client("investor"),)
        await desk.node.start()
        assert desk.list_open() == [1]


async def test_one_trade_of_an_unreadable_document_does_not_stand_for_the_others(tmp_path):
    trades = Booking("A101", 100), Booking("A102", 200)
    async with open_desk(tmp_path, "json") as desk:
        await desk.send(write_json(*trades)[:-2])
        await desk.send(trades[0])
        assert desk.list_open() == [1]


async def test_a_block_stays_if_only_its_faulty_row_is_resent(tmp_path):
    first, second = Booking("T51", 100), Booking("T51", 200, "F2")
    async with open_desk(tmp_path, "numbered") as desk:
        await desk.send([first, spoil(second)])
        await desk.send(second)
        assert desk.list_open() == [1]


async def test_a_bug_in_reading_an_earlier_rejection_is_reported(tmp_path, monkeypatch):
    async with open_desk(tmp_path, "fix") as desk:
        await desk.send(spoil(Booking("A100", 100)), Booking("B100", 100))
        desk.node.change("""UPDATE submission SET echo = json_remove(echo, '$."@outlines"')""")
    monkeypatch.setattr(earlier_rejections, "outline_rejection", lambda *_: 1 / 0)
    assert desk.list_open() == [1]
    [report] = (desk.node.settings.data_folder / "errors").iterdir()
    assert "ZeroDivisionError" in report.read_text()
