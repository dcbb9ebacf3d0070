"""An instruction that its custodian has replaced stays live. One that it lacks ends with its fund."""

from contextlib import closing
from datetime import UTC, datetime

import pytest
import pytest_asyncio
from scenes.nodes.api_routes import call_operation
from scenes.nodes.instructing_node import build_scene, send
from scenes.nodes.network_setup import INVESTOR
from scenes.nodes.scene import running, until
from scenes.page.page_users import person
from scenes.settlement.instructed_custodians import list_sent_to, settled, status
from scenes.settlement.replanning import assert_plans_at_rest
from scenes.stores.plain_store import open_sqlite
from scenes.stores.store_reader import open_reader
from scenes.trading.amended_trades import answer, cancel, figures, report

from adapters.messages import TEXTS
from canonical.settlement import cancellation_reasons
from canonical.settlement.answer import Stage
from node.core.store.store import STORE_FILE
from node.pipeline.replica.assembly import business_date
from node.pipeline.settlement.records.decisions import confirm_cancellation
from node.pipeline.settlement.records.records import find_instruction
from node.reporting.breaks.day_summary import summarize_day
from node.reporting.trade_index.index import TradeIndex

AGREED = (figures("J", ["A 1000"]), report("S", ["A 1000"]))
CORRECTED = (report("S2", ["A 1000"], price="2000", replaces="S"), answer("manager", "S2"))
MOVED = (report("S2", ["B 1000"], replaces="S"), answer("manager", "S2"))
BUSTED = (cancel("broker", "S"), answer("manager", "XS"))


class Manager:
    """The asset manager and its custodian."""

    def __init__(self, scene):
        self.scene, self.node = scene, scene.sp1

    async def play(self, *steps):
        """Send both firms' messages."""
        for step in steps:
            await send(self.scene, step.party, *step.messages)
            await self.scene.settled()

    async def receive(self, number, code, reason, details=""):
        """Receive the custodian's MT548 about the message with an index."""
        text = status(self.references[number], code).decode().replace("-}", details + "-}")
        text = text.replace(":16S:STAT", f":16R:REAS|:24B::{code[-4:]}{reason}|:16S:REAS|:16S:STAT")
        await self.node.arrives("manager", text.replace("|", "\r\n").encode())
        await self.scene.settled()

    async def record_cancellation(self):
        """Record that the custodian has cancelled the first instruction's successors."""
        rights = person("system", INVESTOR).rights
        acts = await call_operation(self.node, "get_acts", rights, self.first.trade, None)
        assert "custodian_cancelled" in {one["act"] for one in acts["further_acts"]}
        with closing(open_sqlite(self.node.folder / STORE_FILE)) as connection, connection:
            confirm_cancellation(connection, self.first, "by telephone")
        await self.node.stop()
        await self.node.start()
        await self.scene.settled()

    @property
    def references(self):
        """The references of the custodian's messages."""
        return list_sent_to(self.node, "manager", r"SEME//(\w+)")

    @property
    def first(self):
        """The first instruction's record."""
        with closing(self.node.reading()) as connection:
            return find_instruction(connection, self.references[0])

    @property
    def sent(self):
        """A letter for each message to the custodian: new, or cancellation."""
        return "".join(list_sent_to(self.node, "manager", r":23G:(\w)"))

    def list_items(self, day=20):
        """List the settlement exceptions on a day of November: by their text's code, if it has no values."""
        codes = {text: code for code, text in TEXTS["en"].items()}
        at = datetime(2026, 11, day, 8, tzinfo=UTC)
        with TradeIndex(self.node.folder) as index, open_reader(self.node) as view:
            today = summarize_day(view, index, INVESTOR, at.date(), at)
        return [codes.get(one.title.en, one.title.en) for one in today.settlement]


@pytest_asyncio.fixture
async def manager(tmp_path):
    scene = build_scene(tmp_path, "AB")
    scene.sp1.today = business_date(scene.sp1.network)
    async with running(scene):
        found = Manager(scene)
        await found.play(*AGREED)
        yield found
        await assert_plans_at_rest(scene)


@pytest.mark.parametrize(
    ("change", "sent"), [(CORRECTED, "NCN"), (BUSTED, "NC")], ids=["corrected", "busted"]
)
async def test_only_a_person_ends_the_successors(manager, change, sent):
    await manager.receive(0, "IPRC//CAND", "//CANZ")
    assert (manager.list_items(), manager.list_items(30)) == (["fail_replaced"], [])
    await manager.play(*change)
    assert (manager.sent, manager.list_items()) == ("NC", ["fail_successors"])
    await manager.receive(1, "CPRC//DEND", "//DCAN")
    assert (manager.sent, manager.list_items(30)) == ("NC", ["fail_successors"])
    stages = {one.stage for each in manager.first.answers for one in each.statuses}
    assert stages == {Stage.PROCESSING}, "a provider with an earlier release must not read `cancelled`"

    await manager.record_cancellation()
    await manager.receive(0, "IPRC//CAND", "//CANZ|:70D::REAS//REPEATED")
    assert (manager.sent, manager.list_items()) == (sent, [])


@pytest.mark.parametrize(
    ("reason", "sent"), [("//CANS", "NN"), ("//NARR", "NN"), ("/CUST/SPLT", "NC"), ("/CUST/CXLR", "NC")]
)
async def test_an_unknown_reason_may_be_a_replacement(manager, reason, sent):
    await manager.receive(0, "IPRC//CAND", reason)
    await manager.play(*CORRECTED)
    assert manager.sent == sent


@pytest.mark.parametrize(
    ("cited", "reason", "sent"),
    [(1, "/CUST/DONE", "NCN"), (1, "//CANT", "NC"), (0, "/CUST/SPLT", "NC"), (0, "//CANT", "NC")],
)
async def test_only_the_answer_to_our_request_explains_an_unknown_reason(manager, cited, reason, sent):
    await manager.play(*CORRECTED)
    await manager.receive(cited, ("IPRC//CAND", "CPRC//CAND")[cited], reason)
    assert manager.sent == sent
    await (manager.record_cancellation() if sent == "NC" else manager.receive(0, "IPRC//CAND", reason))
    assert (manager.sent, manager.list_items()) == ("NCN", [])


@pytest.mark.parametrize(("kind", "sent"), [("CLAI", "NC"), ("TRAD", "NN")])
async def test_a_cancelled_claim_ends_no_instruction(manager, kind, sent):
    details = (
        f":16R:SETTRAN|:35B:ISIN JP3633400001|:36B::SETT//UNIT/0,|:97A::SAFE//A|:22F::SETR//{kind}|"
        ":22H::REDE//RECE|:22H::PAYM//APMT|:98A::SETT//20261125|:16S:SETTRAN|"
    )
    await manager.receive(0, "IPRC//CAND", "//CANS", details)
    await manager.play(*CORRECTED)
    assert (manager.sent, manager.node.rows("SELECT text FROM refused")) == (sent, [])


async def test_a_delivered_cancellation_ends_no_successor(manager):
    await manager.node.stop()
    silent = {"confirms_cancellations": False}
    manager.node.clients = tuple(one.model_copy(update=silent) for one in manager.node.clients[:2])
    await manager.node.start()
    await manager.receive(0, "IPRC//CAND", "//CANZ")
    await manager.play(*CORRECTED)
    await until(lambda: len(list_sent_to(manager.node, "broker")) == 3)
    await manager.scene.settled()
    assert manager.sent == "NC"


@pytest.mark.parametrize(
    ("change", "before", "after", "item"),
    [
        ((), "N", "N", "fail_replaced"),
        (BUSTED, "N", "NC", "fail_successors"),
        (CORRECTED, "NN", "NNC", "fail_twice"),
    ],
    ids=["unchanged", "busted", "doubled"],
)
async def test_an_upgrade_finds_what_was_taken_for_dead(manager, monkeypatch, change, before, after, item):
    with monkeypatch.context() as earlier_release:
        earlier_release.setattr(cancellation_reasons, "CAN_STILL_SETTLE", {"CANZ": False})
        await manager.receive(0, "IPRC//CAND", "//CANZ")
        await manager.play(*change)
        assert (manager.sent, item in manager.list_items()) == (before, False)
    reviewed = "FROM setting WHERE name = 'replaced instructions reviewed'"
    manager.node.change(f"DELETE {reviewed}")
    await until(lambda: manager.node.rows(f"SELECT 1 {reviewed}"))
    await manager.scene.settled()
    assert (manager.sent, manager.list_items()) == (after, [item])
    assert not manager.node.rows("SELECT 1 FROM instruction WHERE standing = 'refused'")


async def test_an_overtaken_split_stays_listed_after_the_trade_is_cancelled(manager):
    await manager.play(*CORRECTED)
    await manager.receive(1, "CPRC//DEND", "//DCAN")
    await manager.receive(0, "IPRC//CAND", "//CANZ")
    await manager.play(cancel("broker", "S2"), answer("manager", "XS2"))
    await manager.receive(3, "CPRC//CAND", "//CANI")
    assert (manager.sent, manager.list_items()) == ("NCNC", ["fail_twice"])
    await manager.record_cancellation()
    assert manager.list_items() == []


async def test_a_dropped_instruction_ends_with_its_fund(manager):
    await manager.receive(0, "IPRC//CAND", "//CANS")
    assert len(manager.list_items()) == 1
    await manager.play(*MOVED)
    assert (manager.sent, manager.list_items()) == ("NN", [])


async def test_an_incomplete_instruction_ends_and_returns_with_its_fund(tmp_path):
    scene = build_scene(tmp_path, "AB")
    scene.has_ssis = False
    async with running(scene):
        manager = Manager(scene)
        returned = (report("S3", ["A 1000"], replaces="S2"), answer("manager", "S3"))
        for steps, fund in ((AGREED, "A"), (MOVED[:1], "A"), (MOVED[1:], "B"), (returned, "A")):
            await manager.play(*steps)
            assert [one.account for one in settled(manager.node) if one.is_stuck or one.lacks] == [fund]
