"""A custodian's settlement allegements, judged by the firm's work queue and by what custodians receive."""

import shutil
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from datetime import UTC, date, datetime, timedelta
from pathlib import Path

import pytest
from scenes.ledger.forged_blocks import delegate, publish_entries
from scenes.messages.messages import report
from scenes.messages.mt_messages import confirmation
from scenes.messages.native_messages import broker_cancellation, response, split
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, client, keys_of
from scenes.nodes.scene import Node, Scene, in_folder, running
from scenes.nodes.standby_hosts import enabled, take_over, two_hosts
from scenes.page.page_users import person
from scenes.page.page_views import viewing
from scenes.settlement.allegements import SPACE, Alleged
from scenes.settlement.complete_ssis import PLACE, approve_ssis
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import Custodians, agreed, answered, settled, status
from scenes.stores.shredded_days import OLD, restarted, shred
from scenes.stores.store_reader import open_reader
from scenes.tooling.waits import until

from canonical.settlement.standing_details import StandingDetail
from canonical.trade import SettlementSide
from node.core.keys.keyring import KeyRing
from node.operations.governance.custodian_notes import build_handover, build_instructing_switch
from node.operations.recovery.restore import restore_store
from node.pipeline.publishing.capabilities import ALLEGEMENTS
from node.pipeline.settlement.status import allegements
from node.reporting.breaks.day_summary import summarize_day
from node.reporting.trade_index.index import TradeIndex
from node.web.api.trade_explanation import explain_with_approvals
from node.web.api.work_queue import WorkQueueReader
from node.workflow.action_handlers.dispatcher import ActionDispatcher

F1 = Alleged()
FRIDAY = datetime(2026, 11, 20, 0, tzinfo=UTC)  # the trade date's morning: nobody has to chase yet
READS = {"mt": {"MT548": "MT548"}, "iso": {"sese.024.001.14": "sese.024"}}
UNKNOWN = "It fits none of your trades that await a match."
both = pytest.mark.parametrize("standard", ["mt", "iso"])


def list_items(node: Node, firm: str = INVESTOR, at: datetime = FRIDAY, reader=None):
    """List a firm's items about allegements, with those that wait."""
    with open_reader(node) as view, TradeIndex(node.folder) as index:
        queue = (reader or WorkQueueReader(firm)).read(view, index, at, 60, with_waiting=True)
    return [one for one in (*queue.items, *queue.waiting) if "allegement" in one.title.en]


class Bank:
    """The asset manager's custodian. One reader follows the queue, as the page does."""

    def __init__(self, scene: Scene, standard: str) -> None:
        self.scene, self.node, self.standard = scene, scene.sp2, standard
        self.custodians, self._reader = Custodians(scene), WorkQueueReader(INVESTOR)

    async def allege(self, function: str = "NEWM", **changes) -> None:
        """Send the allegement for F1 with some changes, or its end."""
        await answered(self.scene, F1.write(self.standard, function, **changes))

    async def match(self, reference: str = "", told: str = "MACH") -> None:
        """Report an instruction as matched, or with NMAT as unmatched."""
        reference = reference or self.fund.reference
        stage = "<Mtchd/>" if told == "MACH" else "<Umtchd><NoSpcfdRsn>NORE</NoSpcfdRsn></Umtchd>"
        advice = f"<TxId><AcctOwnrTxId>{reference}</AcctOwnrTxId></TxId><MtchgSts>{stage}</MtchgSts>"
        root = f"<SctiesSttlmTxStsAdvc>{advice}</SctiesSttlmTxStsAdvc>"
        iso = f'<Document xmlns="{SPACE}sese.024.001.14">{root}</Document>'.encode()
        await answered(self.scene, status(reference, f"MTCH//{told}") if self.standard == "mt" else iso)

    @property
    def fund(self):
        """The status of the instruction for F1."""
        return next(one for one in settled(self.node) if one.account == "F1")

    @property
    def items(self):
        """The items, which a new reader finds too."""
        found = list_items(self.node, reader=self._reader)
        assert found == list_items(self.node)
        return found

    @property
    def findings(self) -> list[str]:
        """What each item says after the allegement's own terms."""
        return [one.title.en.partition(". ")[2] for one in self.items]


@asynccontextmanager
async def connect(folder: Path, standard: str = "mt", *, has_ssis=None, **settings) -> AsyncIterator[Bank]:
    scene = in_folder(folder, MemoryLedger(), {"sp1": ["broker"], "sp2": ["iso"]}, has_ssis=has_ssis)
    custodian = custodian_settings(standard, READS[standard], institution=INVESTOR)
    scene.sp2.clients = (*scene.sp2.clients, custodian.model_copy(update=settings))
    scene.sp2.desk = ActionDispatcher(scene.sp2.settings, scene.sp2.network)
    async with running(scene):
        yield Bank(scene, standard)
        assert not [key for key in scene.sp2.alarms() if "error" in key or "aside" in key]


@both
async def test_an_allegement_follows_its_trade_until_the_match(tmp_path: Path, standard: str):
    async with connect(tmp_path, standard) as bank:
        await bank.allege()
        [item] = bank.items
        assert item.title.en == (
            "Settlement allegement A1 from custodian: BRKAJPJT has instructed to deliver 20,000 of 7203"
            f" Toyota Motor to account F1 on 2026-11-25, against 56,972,601 JPY. {UNKNOWN}"
        )
        assert "口座F1へ引き渡す指図" in item.title.ja
        assert (item.trade, item.reference, item.amount, item.waits_for) == (None, "A1", "56972601", "us")
        assert list_items(bank.scene.sp1, BROKER) == list_items(bank.node, RIVAL) == []
        assert b"allegement/" not in bank.scene.sp1.bytes_on_disk()

        await bank.scene.sp1.arrives("broker", report("B-1"))
        await bank.scene.settled()
        assert bank.findings == ["Your instruction has not left, because the trade is not agreed."]
        assert (bank.items[0].key, bank.items[0].trade.quantity) == (item.key, "30000")
        assert await bank.custodians.take_new("sp2") == []

        await bank.scene.sp2.arrives("iso", split("block-and-two-funds"))
        assert len(await bank.custodians.take_new("sp2")) == 2
        assert bank.findings == [
            f"Your instruction {bank.fund.reference} has left with the same terms, and has not matched yet."
        ]
        assert bank.items[0].waits_for == "custodian"
        assert [one.waits_for for one in list_items(bank.node, at=FRIDAY + timedelta(days=5))] == ["us"]

        await bank.match()
        assert (bank.items, await bank.custodians.take_new("sp2")) == ([], [])
        await bank.match(told="NMAT")
        assert len(bank.items) == 1


DIFFERENCES = [
    ({"amount": 56_972_600}, "Amount: 56,972,600 JPY alleged, 56,972,601 JPY yours."),
    ({"quantity": 2_000}, "Quantity: 2,000 alleged, 20,000 yours."),
    ({"due": "20261126"}, "Settlement date: 2026-11-26 alleged, 2026-11-25 yours."),
    ({"traded": "20261119"}, "Trade date: 2026-11-19 alleged, 2026-11-20 yours."),
    ({"account": "0F1"}, "Safekeeping account: 0F1 alleged, F1 yours."),
    ({"movement": "RECE"}, "Direction: it expects you to deliver, but you receive."),
    ({"amount": None}, "Kind of payment: free of payment alleged, against payment yours."),
    ({"agent": "OTHRJPJT", "traded": ""}, "Agent of the counterparty: OTHRJPJT alleged, BAGTJPJT yours."),
    ({"place": "DTCYUS33"}, "Place of settlement: DTCYUS33 alleged, JJSDJPJT yours."),
    ({"kind": "REPU"}, "Type of transaction: REPU alleged, TRAD yours."),
]


@both
async def test_the_item_says_what_differs_until_the_custodian_withdraws_it(tmp_path: Path, standard: str):
    async with connect(tmp_path, standard) as bank:
        await agreed(bank.scene, "B-1")
        await bank.custodians.take_new("sp2")
        differs = f"It differs from your instruction {bank.fund.reference}."
        for number, (changes, text) in enumerate(DIFFERENCES):
            await bank.allege(reference=f"D{number}", **changes)
            assert (bank.findings, bank.items[0].waits_for) == ([f"{differs} {text}"], "us")
            await bank.allege(("CANC", "REMO")[number % 2], reference=f"D{number}", **changes)
            assert bank.items == []

        await bank.allege(isin="JP3435000009", quantity=7, uti=bank.fund.uti)
        texts = "Quantity: 7 alleged, 20,000 yours. Security: JP3435000009 alleged, JP3633400001 yours."
        [item] = bank.items
        assert bank.findings == [f"{differs} {texts}"]
        assert (item.columns.yours, item.columns.theirs, item.columns.account) == ("20000", "7", "F1")
        with open_reader(bank.node) as view, TradeIndex(bank.node.folder) as index:
            assert explain_with_approvals(view, INVESTOR, item.trade.id, FRIDAY).reason == item.title
            queue = WorkQueueReader(INVESTOR).read(view, index, FRIDAY, 60)
            day = summarize_day(view, index, INVESTOR, item.day, FRIDAY, queue=queue)
        assert [one.title for one in day.queued] == [item.title]
        assert (await bank.custodians.take_new("sp2"), bank.fund.state) == ([], "delivered")


@both
async def test_an_end_may_overtake_and_a_version_replaces(tmp_path: Path, standard: str):
    async with connect(tmp_path, standard) as bank:
        await bank.allege("REMO", prepared="20261120120000")
        await bank.allege(prepared="20261120110000")
        await bank.allege("NEWM/DUPL", prepared="20261120130000")
        assert bank.items == []
        await bank.allege(reference="A2", quantity=700, prepared="20261120150000")
        await bank.allege(reference="A2", quantity=600, prepared="20261120140000")
        await bank.allege(reference="A2", quantity=700, prepared="20261120160000")
        [item] = bank.items
        assert " 700 of " in item.title.en
        last_day = max(date(2026, 11, 25), bank.node.today) + timedelta(days=60)
        late = datetime.combine(last_day, FRIDAY.timetz())
        assert [len(list_items(bank.node, at=late + timedelta(days))) for days in (0, 1)] == [1, 0]


async def test_a_held_instruction_stays_held_and_the_item_says_why(tmp_path: Path):
    async with connect(tmp_path, has_ssis=False) as bank:
        await agreed(bank.scene, "B-1")
        await bank.allege()
        [finding] = bank.findings
        assert finding.startswith(f"Your instruction {bank.fund.reference} has not left, because it is held.")
        assert "Cause: " in finding
        assert bank.fund.why[0][0] in finding
        assert (await bank.custodians.take_new("sp2"), bank.fund.state) == ([], "held")


async def test_an_unreadable_allegement_is_rejected_and_holds_nothing(tmp_path: Path):
    async with connect(tmp_path) as bank:
        await bank.allege(due="20261131")
        [(reference, text)] = bank.node.rows("SELECT reference, text FROM refused WHERE client = 'custodian'")
        assert (reference, "98SETT" in text, bank.items) == ("A1", True, [])
        await agreed(bank.scene, "B-1")
        assert len(await bank.custodians.take_new("sp2")) == 2


async def test_a_rejected_or_cancelled_instruction_is_named(tmp_path: Path):
    async with connect(tmp_path) as bank:
        await agreed(bank.scene, "B-1")
        reference = bank.fund.reference
        await bank.allege()
        await answered(bank.scene, status(reference, "IPRC//REJT"))
        assert bank.findings == [f"Your instruction {reference} was rejected."]
        await bank.scene.sp1.arrives("broker", broker_cancellation("B-2", "B-1"))
        await bank.scene.settled()
        await bank.scene.sp2.arrives("iso", response("X-1", "AFFI", ExctgPtyTxId="B-2"))
        await bank.scene.settled()
        assert bank.findings == [f"Your instruction {reference} is cancelled, or is being cancelled."]


async def test_several_trades_are_named_and_none_is_picked(tmp_path: Path):
    async with connect(tmp_path) as bank:
        await bank.scene.sp1.arrives("broker", report("B-1"))
        await bank.scene.sp1.arrives("broker", report("B-2", commission="56912"))
        await bank.allege(amount=1)
        [item] = bank.items
        assert (item.trade, bank.findings) == (
            None,
            ["It fits 2 allocations equally well, such as B-1, B-2."],
        )
        assert [name for name, _ in item.cited] == ["B-1", "B-2"]
        assert "56,9" not in item.model_dump_json()  # the broker's amounts are withheld


async def test_one_match_ends_only_one_of_two_equal_allegements(tmp_path: Path):
    async with connect(tmp_path) as bank:
        await bank.allege()
        await bank.allege(reference="A2")
        await agreed(bank.scene, "B-1")
        await bank.match()
        surplus = [
            f"Your instruction {bank.fund.reference} has already matched, so this may be a second one."
        ]
        assert bank.findings == surplus
        await bank.allege("REMO")
        assert bank.findings == surplus
        await bank.allege("CANC", reference="A2")
        assert bank.items == []


async def test_an_allegement_after_the_match_stays_only_if_it_was_prepared_later(tmp_path: Path):
    async with connect(tmp_path) as bank:
        await agreed(bank.scene, "B-1")
        await bank.match()
        await bank.allege(prepared="20200101000000")
        assert bank.items == []
        await bank.allege("CANC", prepared="20200101000001")
        await bank.allege(reference="A2", prepared="20990101000000")
        assert ["may be a second one" in one for one in bank.findings] == [True]


async def test_business_that_the_firm_instructs_elsewhere_stays_out(tmp_path: Path):
    async with connect(tmp_path, has_ssis=False, safekeeping_accounts=("777",)) as bank:
        await bank.allege(reference="E1", kind="SECL")
        await bank.allege(reference="E2", principal="ELSEJPJT")
        assert bank.items == []
        await bank.allege(reference="E3", account="999")
        assert bank.findings == [UNKNOWN]
        own = SettlementSide(agent="CUSTJPJT", account="0123")
        await approve_ssis(
            bank.scene, bank.node, INVESTOR, StandingDetail(since=date(2020, 1, 1), place=PLACE, own=own)
        )
        await bank.allege(reference="O1", account="123", principal="")
        await bank.allege(reference="O2", account="777")
        assert [one.reference for one in bank.items] == ["O1", "O2"]


async def test_a_trade_from_before_the_custodian_was_connected_stays_out(tmp_path: Path):
    scene = in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["iso"]})
    async with running(scene):
        await agreed(scene, "B-1")
        await scene.sp2.stop()
        scene.sp2.clients = (*scene.sp2.clients, custodian_settings("mt", READS["mt"], institution=INVESTOR))
        await scene.sp2.start()
        bank = Bank(scene, "mt")
        await bank.allege()
        await bank.allege(reference="A2", isin="JP3435000009")
        assert ([one.reference for one in bank.items], await bank.custodians.take_new("sp2")) == (["A2"], [])


async def restore(bank: Bank) -> None:
    """Lose the node's store, and make it anew from the ledger."""
    await bank.node.stop()
    shutil.rmtree(bank.node.folder)
    restore_store(bank.node.folder)
    await bank.node.start()
    await until(lambda: not bank.node.rows("SELECT 1 FROM setting WHERE name = 'restoring'"))
    await bank.scene.settled()


async def test_the_ledger_gets_an_allegement_once_all_can_read_it(tmp_path: Path, monkeypatch):
    async with connect(tmp_path) as bank:
        await bank.scene.settled()
        monkeypatch.setattr(allegements, "ALLEGEMENTS", ALLEGEMENTS._replace(name="next"))
        count = "SELECT TOTAL(entries) FROM archive"
        before = bank.node.rows(count)
        await bank.allege()
        await bank.allege(reference="A2")
        await bank.allege("CANC", reference="A2")
        [item] = bank.items
        assert bank.node.rows(count) == before
        monkeypatch.undo()
        await until(lambda: bank.node.rows(count) != before)
        await bank.allege(reference="A3", quantity=5)
        await restore(bank)
        assert [one.reference for one in bank.items] == ["A1", "A3"]
        assert bank.items[0] == item


async def test_the_host_that_takes_over_has_the_allegements(tmp_path: Path):
    scene = in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["iso"]})
    scene.sp1.clients = (*scene.sp1.clients, custodian_settings("mt", READS["mt"], institution=BROKER))
    receipt = replace(F1, movement="RECE", account="B-100", agent="CUSTJPJT", principal="FUNDJPJT")
    async with two_hosts(tmp_path, scene) as hosts:
        await enabled(hosts)
        await hosts.a.arrives("custodian", receipt.write("mt"))
        await scene.settled()
        await take_over(hosts, hosts.a, hosts.b)
        scene.nodes["sp1"] = scene.nodes.pop("b")
        assert [one.reference for one in list_items(hosts.b, BROKER)] == ["A1"]
        await agreed(scene, "B-1")
        assert ["has left with the same terms" in one.title.en for one in list_items(hosts.b, BROKER)] == [
            True
        ]
        await hosts.b.arrives("custodian", receipt.write("mt", "REMO"))
        await scene.settled()
        assert list_items(hosts.b, BROKER) == []


async def test_an_instruction_that_waits_for_the_link_is_named(tmp_path: Path):
    async with connect(tmp_path) as bank:
        await agreed(bank.scene, "B-0")
        bank.node.link.away.add("custodian")
        await bank.scene.sp1.arrives("broker", report("B-1", isin="JP3435000009"))
        block = split("block-and-two-funds").replace(b"JP3633400001", b"JP3435000009")
        await bank.node.arrives("iso", block)
        await bank.node.arrives("custodian", F1.write("mt", isin="JP3435000009"))
        await until(
            lambda: bank.node.rows("SELECT 1 FROM delivery WHERE delivered IS NULL AND client = 'custodian'")
        )
        await until(lambda: list_items(bank.node))
        assert [one.endswith("it waits for the custodian's link.") for one in bank.findings] == [True]


async def test_a_broker_s_single_confirmation_is_a_trade_too(tmp_path: Path):
    async with connect(tmp_path) as bank:
        await bank.scene.sp1.stop()
        bank.scene.sp1.clients = (client("mt-broker"),)
        await bank.scene.sp1.start()
        await bank.scene.sp1.arrives("mt-broker", confirmation("C1", "F1"))
        await bank.allege()
        assert bank.findings == ["Your instruction has not left, because the trade is not agreed."]


async def test_an_open_trade_is_compared_by_its_funds_and_its_item_has_no_amount(tmp_path: Path):
    async with connect(tmp_path) as bank:
        await bank.scene.sp1.arrives("broker", report("B-1"))
        await bank.allege(quantity=777)
        [title] = (one.title.en for one in bank.items)
        assert "Quantity: 777 alleged, 30,000 yours." in title
        assert ("against payment" in title, "56,972,601" in title) == (True, False)


async def test_a_firm_that_has_stopped_instructing_sees_only_its_instructions(tmp_path: Path):
    async with connect(tmp_path) as bank:
        await agreed(bank.scene, "B-1")
        with open_reader(bank.node) as view:
            end = build_instructing_switch(view, INVESTOR, begins=False)
        await publish_entries(bank.scene, bank.node, end)
        await bank.scene.sp1.arrives("broker", report("B-2", isin="JP3435000009"))
        await bank.allege(amount=5)
        await bank.allege(reference="A2", isin="JP3435000009")
        await bank.allege(reference="A3", isin="US0378331005")
        assert ["Amount: 5 JPY" in one for one in bank.findings] == [True]


async def test_a_dismissed_allegement_returns_only_with_other_terms(tmp_path: Path):
    async with connect(tmp_path) as bank:
        await bank.allege(prepared="20261120100000")
        [item] = bank.items
        asked = {
            "items": [{"key": item.dismissible, "trade": None, "reference": item.reference}],
            "reason": "by fax",
        }
        await bank.node.desk.handle_as(person("tanaka", INVESTOR, "act"), "dismiss", asked)
        await bank.allege(prepared="20261120110000")
        assert bank.items == []
        await bank.allege(prepared="20261120120000", quantity=5)
        assert bank.findings == [UNKNOWN]


async def test_only_its_own_custodian_withdraws_an_allegement(tmp_path: Path):
    async with connect(tmp_path) as bank:
        await bank.node.stop()
        bank.node.clients += (custodian_settings("mt", READS["mt"], institution=INVESTOR, name="other"),)
        await bank.node.start()
        await bank.allege()
        await answered(bank.scene, F1.write("mt", "CANC"), client="other")
        assert bank.findings == [UNKNOWN]


async def test_the_page_shows_the_custodian_s_text_as_text(tmp_path: Path):
    async with connect(tmp_path, "iso") as bank:
        await agreed(bank.scene, "B-1")
        await bank.allege(reference="&lt;b&gt;{x}", isin="JP3435000009")
        await bank.allege(reference="A2", amount=5)
        [trade] = [one.trade.id for one in bank.items if one.trade]
        async with viewing(bank.node) as seen:
            today, japanese = await seen.text("/"), await seen.text("/", language="ja")
            assert "Amount: 5 JPY alleged" in await seen.text(f"/trades/{trade}")
        assert ("&lt;b&gt;{x}" in today, "<b>{x}" in today, "Amount: 5 JPY alleged" in today) == (
            True,
            False,
            True,
        )
        assert "金額: 相手方は5 JPY、当方は56,972,601 JPYです。" in japanese


async def test_a_new_provider_gets_the_outstanding_allegements(tmp_path: Path):
    scene = in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["iso"]})
    scene.sp2.clients += (custodian_settings("mt", READS["mt"], institution=INVESTOR),)
    scene.sp3.keys = keys_of("sp3", (INVESTOR,))
    async with running(scene):
        await answered(scene, F1.write("mt", due="20991125"))
        await publish_entries(scene, scene.sp2, delegate(INVESTOR, "sp3", 1))
        assert list_items(scene.sp3) == []
        with open_reader(scene.sp2) as view:
            entries = build_handover(view, KeyRing(keys_of("sp2")), INVESTOR, "sp3")
        await publish_entries(scene, scene.sp2, *entries)
        assert list_items(scene.sp3) == list_items(scene.sp2) != []


async def test_an_allegement_is_destroyed_with_its_day(tmp_path: Path):
    scene = in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["iso"]})
    scene.sp2.clients += (custodian_settings("mt", READS["mt"], institution=INVESTOR),)
    scene.sp2.today = OLD
    async with running(scene):
        await scene.settled()
        await answered(scene, F1.write("mt"))
        scene.sp2.today = FRIDAY.date()
        await restarted(scene.sp2)
        await answered(scene, F1.write("mt", reference="A2"))
        assert len(list_items(scene.sp2)) == 2
        await publish_entries(scene, scene.sp2, shred(INVESTOR))
        await until(lambda: not scene.sp2.rows("SELECT 1 FROM setting WHERE instr(value, '\"A1\"')"))
        assert [one.reference for one in list_items(scene.sp2)] == ["A2"]
