"""A link's file with a new code: a user answers on the page, a colleague approves, and the file goes on."""

import asyncio
import re
import shutil
from contextlib import asynccontextmanager
from hashlib import sha256
from urllib.parse import urlencode

import pytest
from scenes.messages.own_documents import Drafted, as_json, fund, trade
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import INVESTOR, SERVED, client, founded
from scenes.nodes.scene import running, two_nodes
from scenes.page.page_browser import served_page
from scenes.page.page_forms import asking_of, pressed, previewed, signed_in
from scenes.page.page_users import let_in, person
from scenes.page.page_views import sources_of

from canonical.submission import SUBMISSION
from node.operations.recovery.backup_start import restore_node_store
from node.pipeline.replica.assembly import business_date
from node.pipeline.tables.answered_file import FileAnswers, attach_answers
from node.reporting.breaks.rejections.rejections import build_rejection_key
from node.workflow.action_handlers import approvals
from node.workflow.action_handlers.dispatcher import ActionDispatcher

HEADER = "Trade Ref,Action,Price,Broker,Fund,Side,Quantity,ISIN,Currency,Trade Date,Settle Date"
TERMS = "19999,F1,Buy,100,JP3633400001,JPY,2026-11-20,2026-11-25"
MAPPING = f"""
format = "delimited"
message = "trades"
answer = ["result"]
refusal = ["refusal"]
layout.columns = {HEADER.split(",")}
table.key = "reference"
table.columns = {{ "Trade Ref" = "reference", Action = "action" }}
"""


def table(*rows: str, more: str = "") -> bytes:
    return "\n".join([more + HEADER, *(f"{row},{TERMS}" for row in rows), ""]).encode()


class Firm:
    """An asset manager with a link for tables. The clerk may act and approve, the colleague only approve."""

    def __init__(self, scene) -> None:
        self.scene, self.node, self._count = scene, scene.sp2, 0

    async def send(self, raw: bytes) -> None:
        """Send a file on the link."""
        self._count += 1
        await self.node.arrives("investor", raw, f"day{self._count}.csv:1.1:{sha256(raw).hexdigest()}")
        await self.scene.settled()

    @asynccontextmanager
    async def open_page(self):
        """Sign both users in."""
        async with (
            sources_of(self.node) as (sources, changes),
            served_page(self.node.folder, sources, changes, asking_of(self.node.desk)) as page,
        ):
            self.clerk, self.colleague = await signed_in(page, "tanaka"), page.browser()
            await self.colleague.sign_in(page.sign_ins, "suzuki")
            await self.colleague.get("/")
            yield page

    async def propose(self, *answers: str) -> str:
        """Answer the first open question with each in turn, and return the preview."""
        fields, text = {}, (await self.clerk.get("/questions")).text
        for answer in answers:
            fields[re.search(r'<select id="(\w+)"', text)[1]] = answer
            text = (await self.clerk.get(f"/questions?{urlencode(fields)}")).text
        assert (await self.clerk.post("/questions", client="investor", **fields)).to.endswith("proposed")
        await self.scene.settled()
        return text

    async def decide(self, browser=None, approves: str = "Y") -> str:
        """Approve or reject the open proposal, and return the status."""
        name = re.search(r'name="proposal" value="([^"]+)"', (await self.colleague.get("/questions")).text)[1]
        done = await (browser or self.colleague).post("/questions/answer", proposal=name, approves=approves)
        await self.scene.settled()
        return done.to.rpartition("=")[2]

    def list_prices(self) -> list[object]:
        """List the price of each message that the broker's node has got."""
        rows = self.scene.sp1.rows("SELECT submission FROM said ORDER BY position")
        sent = (SUBMISSION.validate_json(text).messages[0] for (text,) in rows)
        return [int(one.block.price.value) if hasattr(one, "block") else "cancel" for one in sent]

    def list_funds(self) -> list[str]:
        """List the allocations of each message that the broker's node has got."""
        rows = self.scene.sp1.rows("SELECT submission FROM said ORDER BY position")
        sent = (getattr(SUBMISSION.validate_json(text).messages[0], "allocations", ()) for (text,) in rows)
        return [" ".join(f"{one.account.code}={int(one.quantity)}" for one in funds) for funds in sent]


@pytest.fixture(params=["reference", "allocation_id"])
def key(request):
    return request.param


@pytest.fixture
async def firm(tmp_path, key):
    mapping = MAPPING.replace("reference", key).replace('Ref" = "none"', 'Ref" = "ignored"')
    async with run_firm(tmp_path, mapping, "delimited") as running_firm:
        yield running_firm


@asynccontextmanager
async def run_firm(tmp_path, mapping: str, form: str):
    (tmp_path / "trades.toml").write_text(mapping)
    for name in ("result", "refusal"):
        (tmp_path / f"{name}.toml").write_text(f'extends = "{form}/{name}"\n')
    scene = two_nodes(tmp_path, MemoryLedger())
    scene.sp2.clients = (
        client("investor", mappings=str(tmp_path), reads={"trades": "trades"}, copies={}, format=form),
    )
    for node in scene.nodes.values():
        node.network = founded(SERVED)
        node.desk, node.today = ActionDispatcher(node.settings, node.network), business_date(node.network)
    async with running(scene):
        let_in(
            scene.sp2.folder,
            person("tanaka", INVESTOR, "act", "approve"),
            person("suzuki", INVESTOR, "approve"),
        )
        yield Firm(scene)


@pytest.mark.parametrize("key", ["none"])
async def test_a_declaration_sends_only_the_stopped_rows_of_a_table_without_a_key(firm):
    raw = table(",NEW,2801", ",NEW,2802").replace(b"2802,19999,F1,Buy,100", b"2802,19999,F1,Buy,2k")
    await firm.send(raw)
    assert firm.list_funds() == ["F1=100"]
    async with firm.open_page():
        assert "2k → 2" in (await firm.clerk.get("/questions")).text
        assert (await firm.propose("1000")).count("Goes on") == 1
        assert await firm.decide() == "done"
        assert firm.list_funds() == ["F1=100", "F1=2000"]
    async with firm.open_page():
        assert "stands beside a value" not in (await firm.clerk.get("/")).text
    await firm.send(raw)
    assert firm.list_funds() == ["F1=100", "F1=2000"]


async def test_an_approved_answer_sends_the_stopped_trade_once_and_holds_for_later_files(firm):
    await firm.send(table("T1,NEW,2801", "T2,NEW,2802"))
    for _ in range(2):
        await firm.send(table("T1,R,2801", "T3,NEW,2803"))
    before = [2801, 2802]  # T3 waits too, since it may rebook T1
    async with firm.open_page():
        assert 'href="/questions"' in (await firm.clerk.get("/")).text
        assert "Goes on as a correction" in await firm.propose("amend")
        assert await firm.decide(approves="") == "done"
        assert "Goes on as a cancellation" in await firm.propose("cancel")
        assert await firm.decide(firm.clerk) == "forbidden"
        assert firm.list_prices() == before
        assert await firm.decide() == "done"
        assert firm.list_prices() == [*before, "cancel", 2803]
        audit = (await firm.colleague.get("/audit")).text
        assert all(one in audit for one in ("action_code:R", "Approved by", "Rejected by"))
    await firm.node.stop()
    await firm.node.start()
    await firm.send(table("T2,R,2802"))
    assert firm.list_prices() == [*before, "cancel", 2803, "cancel"]
    async with firm.open_page():
        assert 'href="/questions"' not in (await firm.clerk.get("/")).text
        field = re.search(r'name="withdraw" value="(\w+)"', (await firm.clerk.get("/questions")).text)[1]
        await firm.clerk.post("/questions", client="investor", withdraw=field)
        await firm.scene.settled()
        await firm.decide()
    await firm.send(table("T3,R,2803"))
    await firm.send(attach_answers(FileAnswers(answers={"action_code:R": "cancel"}), table("T3,R,2803")))
    assert firm.list_prices() == [*before, "cancel", 2803, "cancel"]


@pytest.mark.parametrize("key", ["reference"])
async def test_stopped_rows_go_on_in_order_unless_the_firm_has_dealt_with_their_trade(firm):
    await firm.send(table(*(f"T{n},NEW,{n}000" for n in range(1, 6))))
    await firm.send(table(*(f"T{n},M,{n}001" for n in range(1, 6))))
    await firm.send(table("T1,AMEND,1002", "T2,M,2002", "T3,Z,3001"))
    [(rejection,)] = firm.node.rows("SELECT id FROM refused WHERE reference = 'T4'")
    item = {"key": build_rejection_key(rejection), "trade": "", "reference": "T4"}
    await firm.node.desk.handle_as(
        person("tanaka", INVESTOR, "act"), "dismiss", {"items": [item], "reason": "fax"}
    )
    async with firm.open_page():
        upload = await firm.clerk.drop("/send", "own.csv", table("T5,AMEND,5002"))
        await pressed(firm.clerk, await previewed(firm.clerk, upload.to))
        await firm.scene.settled()
        assert (await firm.propose("amend")).count("Does not go on") == 3
        await firm.decide()
    assert firm.list_prices()[5:] == [1002, 5002, 2001, 2002]


async def test_resent_files_do_not_stop_a_change_but_a_correction_back_does(firm):
    booked, amended = table("T1,NEW,1000", "T2,NEW,2000"), table("T2,AMEND,2001")
    stopped = table("T1,TradeCancel,1000"), table("T2,TradeCorrect,2002"), table("T3,TradeCorrect,3001")
    for file in (booked, amended, table("T3,NEW,3000"), *stopped, booked, booked + b"\n", amended):
        await firm.send(file)
    await firm.send(table("T3,AMEND,3000"))
    before = firm.list_prices()
    async with firm.open_page():
        for answer in ("cancel", "amend"):
            assert (await firm.propose(answer)).count("Does not go on") == 1
            await firm.decide()
    assert firm.list_prices() == [*before, "cancel", 2002]


BOOKED = "1,NEW,600 2,NEW,400"


@pytest.mark.parametrize("key", ["allocation_id"])
@pytest.mark.parametrize(
    ("block", "stopped", "later", "answer", "expected"),
    [
        ("", "2,TradeCancel,400", BOOKED, "cancel", "F1=600"),
        ("", "2,TradeCorrect,300", BOOKED, "amend", "F1=600 F2=300"),
        ("B1,", "2,TradeCancel,400", "1,AMEND,500", "cancel", "F1=500"),
        ("", f"{BOOKED} 2,TradeCancel,400", "1,AMEND,500", "cancel", "F1=500"),
        ("B1,", "1,AMEND,700 2,TradeCancel,400", "1,AMEND,600", "cancel", "F1=600"),
        ("B1,", "1,TradeCorrect,700 2,TradeCorrect,300", "1,AMEND,500", "amend", "F1=500 F2=300"),
    ],
)
async def test_only_a_change_of_the_same_row_stops_a_row(firm, *, block, stopped, later, answer, expected):
    for file in (BOOKED, stopped, later):
        rows = (
            f"{block}776170{fund},{action},2800,{TERMS.replace('F1,Buy,100', f'F{fund},Buy,{quantity}')}"
            for fund, action, quantity in (one.split(",") for one in file.split())
        )
        lines = [HEADER, *rows] if not block else [f"Block ID,{HEADER}", *rows]
        await firm.send("\n".join([*lines, ""]).encode())
    async with firm.open_page():
        assert "Goes on as" in await firm.propose(answer)
        await firm.decide()
    assert firm.list_funds()[-1] == expected


async def test_a_file_that_arrives_during_the_approval_is_not_overwritten(firm, monkeypatch):
    await firm.send(table("T1,NEW,2800"))
    await firm.send(table("T1,M,2801"))
    reserve = approvals._reserve_turn

    async def arrive_first(*arguments):
        await firm.node.arrives("investor", table("T1,AMEND,2802"), "late")
        return await reserve(*arguments)

    monkeypatch.setattr(approvals, "_reserve_turn", arrive_first)
    async with firm.open_page():
        await firm.propose("amend")
        assert await firm.decide() == "done"
    assert firm.list_prices() == [2800, 2802]


@pytest.mark.parametrize("key", ["reference"])
async def test_a_restore_from_before_the_answer_keeps_it_and_sends_nothing_again(firm, tmp_path):
    node = firm.node
    await firm.send(table("7.5,T1,Q,2801", more="Alpha,"))
    await node.stop()
    shutil.copytree(node.folder, tmp_path / "backup")
    await node.start()
    async with firm.open_page():
        await firm.propose("ignored", "new")
        await firm.decide()
    await node.stop()
    shutil.rmtree(node.folder)
    shutil.copytree(tmp_path / "backup", node.folder)
    await asyncio.to_thread(restore_node_store, node.settings, node.network)
    for _ in range(2):
        await node.start()
        await firm.scene.settled()
        await node.stop()
    await node.start()
    await firm.send(table("8.5,T2,Q,2802", more="Alpha,"))
    assert firm.list_prices() == [2801, 2802]


async def test_a_new_trade_goes_on_after_its_files_accepted_cancellation(firm):
    await firm.send(table("T1,NEW,2800"))
    await firm.send(table("T1,CANCEL,2800", "T2,O,2801"))
    async with firm.open_page():
        await firm.propose("new")
        await firm.decide()
    assert firm.list_prices() == [2800, "cancel", 2801]


@pytest.mark.parametrize("key", ["allocation_id"])
async def test_a_block_goes_on_with_the_row_that_stopped_it(firm):
    await firm.send(table("T1,NEW,2801", "T2,NEW,2801", "T3,NEW,2803").replace(b"F1,Buy", b"F2,Q7", 1))
    assert firm.list_prices() == [2803]
    async with firm.open_page():
        await firm.propose("buy")
        await firm.decide()
    assert firm.list_prices() == [2803, 2801]
    async with firm.open_page():
        assert "Rejected" not in (await firm.clerk.get("/")).text


async def test_a_rejected_change_of_broker_is_in_the_work_queue(firm):
    await firm.send(table("7762901,NEW,2801"))
    await firm.send(table("7762901,AMEND,2801").replace(b"19999", b"MSCO"))
    async with firm.open_page():
        assert "not one of your counterparties" in (await firm.clerk.get("/")).text


async def test_a_documents_new_record_and_charge_are_answered_on_the_page(tmp_path):
    funds = fund("F1", 600, Commission=60), fund("F2", 400, Commission=40)
    charged = trade("T-102", funds[0] | {"Fees": [{"Code": "RSCH", "Value": 7}]}, Price="2900")
    sample = as_json(trade("T-101", *funds), SettleDate="2026-11-25")
    async with run_firm(tmp_path, Drafted(sample).text, "json") as firm:
        await firm.send(sample)
        await firm.send(as_json(charged, SettleDate="2026-11-25"))
        await firm.send(as_json(Removed=[{"TradeId": "T-101"}]))
        assert firm.list_prices() == [2800]
        async with firm.open_page():
            assert "Allocation/Fees[RSCH]/Value" in (await firm.clerk.get("/questions")).text
            assert "Goes on as a cancellation" in await firm.propose("other_fee", "cancel", "1")
            assert await firm.decide() == "done"
        assert firm.list_prices() == [2800, 2900, "cancel"]
