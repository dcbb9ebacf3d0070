"""A custodian's MT537 and MT536 are lists of answers. An independent writer makes the statements."""

import json
import re
import shutil
from collections.abc import AsyncIterator
from dataclasses import replace
from datetime import date, datetime
from decimal import Decimal
from pathlib import Path

import pytest
import pytest_asyncio
from instructed_trade import consented
from scenes.market_practice.custodian_statements import (
    PendingTransaction,
    Posting,
    StatementHeader,
    Status,
    write_mt536,
    write_mt537,
)
from scenes.market_practice.instruction_rules import Instruction, parse_instruction
from scenes.messages.messages import report
from scenes.messages.native_messages import amended, split
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, network
from scenes.nodes.scene import Scene, in_folder, running
from scenes.page.page_users import person
from scenes.settlement.custodians import custodian_of, custodian_settings
from scenes.settlement.instructed_custodians import Custodians, answered, list_sent_to, settled, status
from scenes.settlement.settlement_views import confirmation
from scenes.stores.store_reader import open_reader
from scenes.tooling.waits import until

from adapters.clock import current_time, epoch_microseconds
from canonical.settlement.identifiers import cancellation_reference
from canonical.settlement.next_step import Standing, standing_of
from node.core.store.instruction_table import unanswered_cancellations
from node.operations.monitoring.custodian_answers import check_custodian_answers
from node.operations.recovery.restore import restore_store
from node.pipeline.clients.message_parser import MessageParser
from node.pipeline.clients.statement_lines import ParsedStatement, parse_statement
from node.pipeline.settlement.records.decisions import build_cancelled, is_uncancelled
from node.pipeline.settlement.records.records import find_instruction
from node.pipeline.terms.code_lookup import MasterDataIndex
from node.reporting.breaks.day_summary import summarize_day
from node.reporting.trade_index.index import TradeIndex
from node.web.api.work_queue import WorkQueueReader
from node.workflow.action_handlers.dispatcher import ActionDispatcher

MATCHED, UNMATCHED = Status("MTCH", "MACH"), Status("MTCH", "NMAT", "CMIS")
FUTURE, LACKING = Status("SETT", "PEND", "FUTU"), Status("SETT", "PENF", "LACK")
NO_MONEY, CANCELLED = Status("SETT", "PENF", "MONY"), Status("IPRC", "CAND", "CANI")
DUE = date(2026, 11, 25)
ONE_LINE = 1_100  # characters of a page


class Bank:
    """The asset manager's custodian, and what the firm sees of its instruction for the fund F1."""

    def __init__(self, scene: Scene, sent: str) -> None:
        self.scene, self.node, self._sent = scene, scene.sp2, sent
        self.ours = parse_instruction(sent.encode())
        self.reference = self.ours.reference

    def copy(self, reference: str = "NONREF", old: str = "", new: str = "") -> Instruction:
        """Return our instruction as it has reached the custodian by other means."""
        return parse_instruction(self._sent.replace(self.reference, reference).replace(old, new).encode())

    def header(self, day: int, hour: int = 19, **changes) -> StatementHeader:
        """Return the header of a statement of a day in November, numbered by that day."""
        at = datetime(2026, 11, day, hour)  # noqa: DTZ001 - the custodian's clock
        return replace(StatementHeader("CUSTJPJT", "ASMGJPJT", "F1", f"S{day}{hour}P", day, at), **changes)

    def pending(self, day: int, *statuses: Status, hour: int = 19, of=None) -> bytes:
        """Write an MT537 with one line. of: another instruction than ours."""
        [page] = write_mt537(self.header(day, hour), [PendingTransaction(of or self.ours, statuses, "C1")])
        return page

    def paged(self, day: int, *statuses: Status) -> list[bytes]:
        """Write a statement by status, with each status on a page of its own."""
        lines = [PendingTransaction(self.ours, statuses)]
        pages = write_mt537(self.header(day, max_length=ONE_LINE), lines, by_status=True)
        assert len(pages) == len(statuses)
        return pages

    def part(self, quantity: int, reference: str | None = None) -> Posting:
        """Return the posting of a part. reference: the custodian's."""
        amount = round(self.ours.amount.value * quantity / self.ours.quantity.value)
        return Posting(self.ours, DUE, reference, Decimal(quantity), Decimal(amount))

    def postings(self, *postings: Posting, day: int = 25, **changes) -> list[bytes]:
        """Write an MT536 whose period begins on the settlement date."""
        return write_mt536(self.header(day, **changes), postings, (DUE, date(2026, 11, day)))

    async def send(self, *messages: bytes) -> int:
        """Send messages, and return how many answers they have put on the ledger."""
        count = "SELECT COUNT(*) FROM custodian_answer"
        [(before,)] = self.node.rows(count)
        await answered(self.scene, *messages)
        return self.node.rows(count)[0][0] - before

    async def restart(self, *, statements_only: bool = True, store: str = "kept") -> None:
        """Restart the node. store: "salvaged" or "lost" makes it anew from the ledger."""
        await self.node.stop()
        if store == "lost":
            shutil.rmtree(self.node.folder)
        if store != "kept":
            restore_store(self.node.folder)
        *others, own = self.node.clients
        self.node.clients = (*others, own.model_copy(update={"statements_only": statements_only}))
        await self.node.start()
        await until(lambda: not self.node.rows("SELECT 1 FROM setting WHERE name = 'restoring'"))
        await self.scene.settled()

    @property
    def fund(self):
        """The instruction's status."""
        return next(one for one in settled(self.node) if one.reference == self.reference)

    @property
    def rejections(self) -> list[str]:
        """The texts of the custodian's rejections."""
        return [text for (text,) in self.node.rows("SELECT text FROM refused WHERE client = 'custodian'")]

    def queue(self, node=None, firm: str = INVESTOR):
        """Read a firm's work queue."""
        with open_reader(node or self.node) as view, TradeIndex((node or self.node).folder) as index:
            return WorkQueueReader(firm).read(view, index, current_time(), 60).items

    def doubles(self) -> list[str]:
        """List the titles of the items about statements."""
        return [one.title.en for one in self.queue() if one.title.en.startswith("The statement of")]

    def is_silent(self) -> bool:
        """Return whether the alarm `custodian silent` will be due."""
        with open_reader(self.node) as view:
            return bool(unanswered_cancellations(view.connection, 2 * epoch_microseconds()))

    def has_alarm(self) -> bool:
        """Return whether the alarm `custodian answer` is due."""
        with open_reader(self.node) as view:
            return bool(check_custodian_answers(view.connection, self.node.clients, epoch_microseconds()))


@pytest_asyncio.fixture
async def bank(tmp_path: Path) -> AsyncIterator[Bank]:
    """The custodian is declared to report by statement alone. F1 has bought 20,000 shares."""
    scene = in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["iso"]})
    settings = custodian_settings("mt", {"MT548": "MT548", "MT545": "MT545"}, institution=INVESTOR)
    scene.sp2.clients = (*scene.sp2.clients, settings.model_copy(update={"statements_only": True}))
    scene.sp2.desk = ActionDispatcher(scene.sp2.settings, scene.sp2.network)
    async with running(scene):
        await scene.sp1.arrives("broker", report("B-1"))
        await scene.sp2.arrives("iso", split("block-and-two-funds"))
        [sent] = [one for one in await Custodians(scene).take_new("sp2") if ":97A::SAFE//F1" in one]
        yield Bank(scene, sent)
        assert not [key for key in scene.sp2.alarms() if "error" in key or "aside" in key]


def prepared(advice: bytes, moment: str) -> bytes:
    return advice.replace(b":23G:INST\r\n", f":23G:INST\r\n:98C::PREP//{moment}\r\n".encode())


def without_time(page: bytes) -> bytes:
    return re.sub(rb":98C::STAT//(\d{8})\d{6}", rb":98A::STAT//\1", page)


def reversed_in(page: bytes) -> bytes:
    return page.replace(b":16R:SETPRTY", b":25D::MOVE//REVE\r\n:16R:SETPRTY", 1)


async def test_only_a_changed_status_goes_on_the_ledger(bank: Bank):
    assert await bank.send(bank.pending(20, UNMATCHED, FUTURE)) == 1
    assert bank.fund.stage == "unmatched"
    assert await bank.send(bank.pending(20, UNMATCHED, FUTURE), bank.pending(21, FUTURE, UNMATCHED)) == 0
    assert await bank.send(bank.pending(24, MATCHED)) == 1
    assert await bank.send(*write_mt537(bank.header(25), [])) == 0
    assert (bank.fund.state, bank.queue(), bank.has_alarm()) == ("matched", (), False)


@pytest.mark.parametrize("step", [1, -1])
async def test_pages_by_status_come_in_any_order(bank: Bank, step: int):
    await bank.send(*bank.paged(24, UNMATCHED, FUTURE)[::step])
    assert bank.fund.stage == "unmatched"
    await bank.send(*bank.paged(25, LACKING, NO_MONEY, MATCHED)[::step])
    assert (bank.fund.stage, bank.fund.is_stuck) == ("failing", True)
    again = (
        *bank.paged(25, LACKING, NO_MONEY, MATCHED),
        *bank.paged(26, LACKING, NO_MONEY, MATCHED)[::-step],
    )
    assert await bank.send(*again) == 0
    await bank.send(*bank.paged(27, MATCHED, FUTURE)[::step])
    assert (bank.fund.stage, bank.fund.is_stuck) == ("pending", False)


async def test_one_file_with_a_statement_twice_counts_once(bank: Bank):
    """The first answers are still in the outbox when the second copy is read."""
    pages = [bank.pending(24, MATCHED), bank.pending(25, MATCHED), *bank.postings(bank.part(5_000)) * 2]
    assert await bank.send(b"$".join(pages)) == 2
    assert bank.fund.settled == 5_000


async def test_an_older_statement_overrides_no_later_answer(bank: Bank):
    await bank.send(prepared(status(bank.reference, "MTCH//MACH"), "20261124100000"))
    assert await bank.send(bank.pending(23, UNMATCHED), bank.pending(24, UNMATCHED, hour=9)) == 0
    assert await bank.send(without_time(bank.pending(24, UNMATCHED).replace(b"//024", b"//025"))) == 0
    assert await bank.send(without_time(bank.pending(25, UNMATCHED))) == 1
    assert await bank.send(bank.pending(26, MATCHED), bank.pending(28, MATCHED)) == 1
    await bank.restart()
    assert await bank.send(bank.pending(27, LACKING)) == 0, "the later one has left no trace on the ledger"
    assert bank.fund.state == "matched"


async def test_an_answer_without_a_time_counts_from_its_arrival(bank: Bank):
    await bank.send(status(bank.reference, "MTCH//MACH"))
    assert await bank.send(bank.pending(19, UNMATCHED)) == 0
    assert await bank.send(bank.pending(24, UNMATCHED)) == 1


async def test_a_receipt_does_not_outdate_a_status_of_the_same_day(bank: Bank):
    await bank.send(prepared(status(bank.reference, "IPRC//PACK"), "20261120100000"))
    await bank.send(without_time(bank.pending(20, MATCHED)))
    assert bank.fund.state == "matched"


@pytest.mark.parametrize("store", ["salvaged", "lost"])
async def test_equal_parts_count_as_often_as_one_statement_lists_them(bank: Bank, store: str):
    part = bank.part(5_000)
    assert await bank.send(*bank.postings(part, frequency="INDA", number=1)) == 1
    assert await bank.send(*bank.postings(part, frequency="INDA", number=2)) == 0
    two = bank.postings(part, part, max_length=ONE_LINE)
    assert (len(two), await bank.send(*two[::-1], *two)) == (2, 1)
    await bank.restart(store=store)
    assert await bank.send(*two, *bank.postings(part, part, day=26)) == 0
    assert (bank.fund.state, bank.fund.settled) == ("partly_settled", 10_000)
    await bank.send(*bank.postings(*[part] * 4, day=27))
    assert (bank.fund.state, bank.fund.discrepancies) == ("settled", ())


async def test_equal_parts_with_references_of_their_own_count_in_separate_statements(bank: Bank):
    first, second = bank.part(10_000, "C1"), bank.part(10_000, "C2")
    await bank.send(*bank.postings(first, number=1, complete=False), *bank.postings(first, number=2))
    assert bank.fund.settled == 10_000
    await bank.send(*bank.postings(second, number=3, complete=False), *bank.postings(second, first))
    assert (bank.fund.state, bank.fund.discrepancies) == ("settled", ())


async def test_a_posting_that_moves_to_another_page_counts_once(bank: Bank):
    part, other = bank.part(5_000), Posting(bank.copy("OTHER", "UNIT/20000", "UNIT/7"), DUE)
    await bank.send(*bank.postings(part, other, max_length=ONE_LINE))
    assert await bank.send(*bank.postings(other, part, max_length=ONE_LINE)[::-1]) == 0
    assert await bank.send(*bank.postings(other, other, part, max_length=ONE_LINE)[::-1]) == 0


@pytest.mark.parametrize("direction", [b"RECE", b"DELI"])
async def test_a_reversal_counts_once_and_its_posting_can_settle_again(bank: Bank, direction: bytes):
    whole = Posting(bank.ours, DUE)
    [first], [second] = bank.postings(whole), bank.postings(whole, day=26)
    reversal = reversed_in(second).replace(b"RECE", direction)
    assert await bank.send(first, reversal, reversal, first) == 2
    assert (bank.fund.state, bank.fund.settled) == ("reversed", 0)
    await bank.send(*write_mt536(bank.header(27), [whole._replace(settled_on=date(2026, 11, 27))]))
    assert (bank.fund.state, bank.fund.discrepancies) == ("settled", ())


async def test_a_posting_is_compared_like_a_confirmation(bank: Bank):
    [page] = bank.postings(Posting(bank.ours, DUE))
    await bank.send(page.replace(b"JP3633400001", b"JP3435000009").replace(b"PSTA//JPY", b"PSTA//NJPY"))
    assert (bank.fund.settled, [one.field for one in bank.fund.discrepancies]) == (0, ["security"])


async def test_a_reversal_ends_a_discrepancy_that_an_earlier_release_stored_as_a_sentence(bank: Bank):
    wrong = confirmation(bank.reference, 20_000, int(bank.ours.amount.value), account="F9")
    await bank.send(wrong)
    [found] = bank.fund.discrepancies
    assert found == ("account", "F9", "F1")
    [(stored,)] = bank.node.rows("SELECT answer FROM custodian_answer")
    answer = json.loads(stored)
    assert answer.pop("discrepancies") == [{"confirmed": "F9", "field": "account", "instructed": "F1"}]
    reason = {"code": "YKJO/DIFFERS", "text": "account: confirmed F9, instructed F1"}
    answer["statuses"] = [*answer.get("statuses", ()), {"stage": "failing", "reasons": [reason]}]
    bank.node.change("UPDATE custodian_answer SET answer = ?", json.dumps(answer))
    assert bank.fund.discrepancies == (found,)
    await bank.send(wrong.replace(b"NEWM", b"RVSL"))
    assert bank.fund.discrepancies == ()


async def test_only_a_settlement_at_a_declared_custodian_settles(bank: Bank):
    [page] = bank.postings(Posting(bank.ours, DUE))
    others = (b"STBA//SETT", b"STBA//TRAD"), (b"STBA//SETT", b"STBA//BOOK"), (b"TRAN//SETT", b"TRAN//CORP")
    assert await bank.send(*(page.replace(*one) for one in others)) == 0
    await bank.restart(statements_only=False)
    assert (await bank.send(page), bank.has_alarm()) == (0, False)
    await bank.send(confirmation(bank.reference, 20_000, int(bank.ours.amount.value)))
    await bank.restart()
    assert (await bank.send(page), bank.fund.state) == (0, "settled")


async def test_a_statement_confirms_a_cancellation_and_absence_does_not(bank: Bank):
    await consented(bank.scene, amended("B-2", "B-1"), "B-2")
    await bank.send(*write_mt537(bank.header(20), []), bank.pending(21, MATCHED))
    assert (list_sent_to(bank.node, "custodian")[2:], bank.is_silent()) == (["CANC"], True)
    await bank.send(*bank.paged(24, CANCELLED, MATCHED), *bank.paged(25, CANCELLED, MATCHED))
    assert (list_sent_to(bank.node, "custodian")[2:], bank.is_silent()) == (["CANC", "NEWM"], False)
    assert bank.queue() == ()


def cancel_by_statement(bank: Bank, quantity: int) -> bytes:
    line = PendingTransaction(bank.ours, [CANCELLED], "C1", Decimal(quantity), Decimal(1))
    return write_mt537(bank.header(25), [line])[0]


def cancel_by_advice(bank: Bank, quantity: int) -> bytes:
    details = (
        *(":16R:SETTRAN", ":35B:ISIN JP3633400001", f":36B::SETT//UNIT/{quantity},", ":97A::SAFE//F1"),
        *(":22F::SETR//TRAD", ":22H::REDE//RECE", ":22H::PAYM//APMT", ":98A::SETT//20261125", ":16S:SETTRAN"),
    )
    advice = status(cancellation_reference(bank.reference), "CPRC//CAND")
    return advice.replace(b"-}", "\r\n".join((*details, "-}")).encode())


@pytest.mark.parametrize("cancel", [cancel_by_statement, cancel_by_advice])
async def test_the_cancellation_of_a_rest_releases_no_replacement_before_the_posting(bank: Bank, cancel):
    await consented(bank.scene, amended("B-2", "B-1"), "B-2")
    await bank.send(cancel(bank, 12_000))
    assert list_sent_to(bank.node, "custodian")[2:] == ["CANC"]
    assert any("cancelled only 12000 of 20000" in one.title.en for one in bank.queue())
    assert await bank.send(cancel(bank, 12_000)) == 0

    await bank.send(status(bank.reference, "IPRC//CAND"))
    await bank.send(*bank.postings(bank.part(8_000)))
    assert (bank.fund.settled, bank.fund.discrepancies) == (8_000, ())
    assert list_sent_to(bank.node, "custodian")[2:] == ["CANC"]

    await bank.send(*map(reversed_in, bank.postings(bank.part(8_000), day=26)))
    assert list_sent_to(bank.node, "custodian")[2:] == ["CANC", "NEWM"]


@pytest.mark.parametrize("cancel", [cancel_by_statement, cancel_by_advice])
async def test_the_cancellation_of_another_security_releases_no_replacement(bank: Bank, cancel):
    await consented(bank.scene, amended("B-2", "B-1"), "B-2")
    await bank.send(cancel(bank, 20_000).replace(b"JP3633400001", b"JP3435000009"))
    assert list_sent_to(bank.node, "custodian")[2:] == ["CANC"]
    await bank.send(cancel(bank, 20_000))
    assert list_sent_to(bank.node, "custodian")[2:] == ["CANC", "NEWM"]


@pytest.mark.parametrize("quantity", [0, 20_000])
async def test_a_cancellation_that_states_no_part_releases_the_replacement(bank: Bank, quantity):
    await consented(bank.scene, amended("B-2", "B-1"), "B-2")
    await bank.send(cancel_by_advice(bank, quantity))
    assert list_sent_to(bank.node, "custodian")[2:] == ["CANC", "NEWM"]


async def test_a_person_can_record_that_nothing_of_a_partly_cancelled_instruction_stands(bank: Bank):
    await consented(bank.scene, amended("B-2", "B-1"), "B-2")
    await bank.send(cancel_by_advice(bank, 12_000))
    with open_reader(bank.node) as view:
        record = find_instruction(view.connection, bank.reference)
    assert is_uncancelled(record)
    answers = (*record.answers, build_cancelled(bank.reference, "by telephone"))
    assert standing_of(record.instruction, answers, is_cancel_requested=True) is Standing.CANCELLED


async def test_a_pending_line_of_a_cancelled_instruction_is_queued(bank: Bank):
    await consented(bank.scene, amended("B-2", "B-1"), "B-2")
    await bank.send(prepared(status(cancellation_reference(bank.reference), "CPRC//CAND"), "20261124100000"))
    await bank.send(bank.pending(23, MATCHED))
    assert bank.doubles() == []
    await bank.send(without_time(bank.pending(24, MATCHED)), bank.pending(25, MATCHED))
    await bank.restart(store="salvaged")
    [title] = bank.doubles()
    assert f"{bank.reference} as pending, although it is cancelled here" in title
    await bank.send(*bank.paged(26, CANCELLED, MATCHED), bank.pending(25, MATCHED))
    assert (bank.doubles(), list_sent_to(bank.node, "custodian")[2:]) == ([], ["CANC", "NEWM"])


async def test_a_copy_of_our_instruction_is_queued_until_it_is_cancelled(bank: Bank):
    changes = (
        ("UNIT/20000", "UNIT/601"),
        ("JP3633400001", "JP3435000009"),
        ("TRAD//20261120", "TRAD//20261119"),
    )
    others = [PendingTransaction(bank.copy("SECRET", *one), [MATCHED]) for one in changes]
    for other in others:
        await bank.send(*write_mt537(bank.header(20), [other]))
    assert (bank.doubles(), bank.has_alarm()) == ([], False)
    undated = re.sub(rb":98A::TRAD//\d+\r\n", b"", bank.pending(21, UNMATCHED, of=bank.copy()))
    assert await bank.send(undated, bank.pending(24, UNMATCHED, of=bank.copy())) == 0
    await bank.send(*write_mt537(bank.header(25), []))
    [title] = bank.doubles()
    assert f"(C1) that equals your instruction {bank.reference}" in title
    assert bank.queue(bank.scene.sp1, BROKER) == ()
    assert b"SECRET" not in bank.scene.sp1.bytes_on_disk()
    delta = re.sub(rb"(?s):16R:TRANSDET.*:16S:TRANSDET\r\n", b"", bank.pending(26, CANCELLED, of=bank.copy()))
    await bank.send(delta, undated)
    assert bank.doubles() == []


async def test_a_dismissed_line_returns_only_if_it_settles(bank: Bank):
    await bank.send(bank.pending(24, MATCHED, of=bank.copy("FAX1")))
    [item] = bank.queue()
    with open_reader(bank.node) as view, TradeIndex(bank.node.folder) as index:
        queue = WorkQueueReader(INVESTOR).read(view, index, current_time(), 60)
        summary = summarize_day(view, index, INVESTOR, item.day, current_time(), queue=queue)
    assert [one.title for one in summary.queued] == [item.title], "`trade breaks` lists it too"
    items = [{"key": item.dismissible, "trade": item.trade.id, "reference": item.reference}]
    await bank.node.desk.handle_as(
        person("tanaka", INVESTOR, "act"), "dismiss", {"items": items, "reason": "ok"}
    )
    await bank.send(bank.pending(25, MATCHED, of=bank.copy("FAX1")))
    assert bank.doubles() == []
    await bank.send(*bank.postings(Posting(bank.copy("FAX1"), DUE)))
    assert ["a settled transaction" in one for one in bank.doubles()] == [True]
    assert bank.fund.settled == 0


@pytest.mark.parametrize(
    ("old", "new", "text"),
    [
        (b"UNIT/7,", b"UNIT/SEVEN", "36PSTA"),
        (b":25D::MTCH//NMAT\r\n", b"", "status is missing"),
        (b":16R:TRANS\r\n", b"", "outside its sequence"),
    ],
)
async def test_a_bad_line_is_reported_and_the_others_count(bank: Bank, old: bytes, new: bytes, text: str):
    bad = PendingTransaction(bank.copy("OTHER", "UNIT/20000", "UNIT/7"), [UNMATCHED])
    [page] = write_mt537(bank.header(24), [bad, PendingTransaction(bank.ours, [MATCHED])])
    await bank.send(page.replace(old, new, 1))
    assert (bank.fund.state, bank.has_alarm()) == ("matched", True)
    assert [text in one for one in bank.rejections] == [True]
    assert bank.doubles() == []


async def test_no_damaged_field_makes_a_line_vanish_or_raises(bank: Bank):
    """Each field in turn is left out, doubled, emptied or garbled. The line is then read or rejected."""
    client = custodian_of("mt", {})
    for page in (bank.pending(24, UNMATCHED), *bank.paged(24, UNMATCHED), *bank.postings(bank.part(5_000))):
        fields = page.split(b"\r\n")
        for index, field in list(enumerate(fields))[1:-1]:
            for new in ([], [field, field], [field[:12]], [field[:12] + b"?/x"]):
                [message] = client.decode(b"\r\n".join([*fields[:index], *new, *fields[index + 1 :]]))
                items = parse_statement(client, message, "0" * 64)
                assert any(not isinstance(one, ParsedStatement) for one in items), (field, new)


async def test_a_page_that_is_cut_off_or_has_no_date_or_basis_is_rejected(bank: Bank):
    [posted], pending = bank.postings(Posting(bank.ours, DUE)), bank.pending(24, MATCHED)
    cut, undated = posted[: posted.index(b":22F::TRAN")], re.sub(rb":98C::STAT//\d+\r\n", b"", pending)
    withdrawn, baseless = posted.replace(b"NEWM", b"CANC"), posted.replace(b":22F::STBA//SETT\r\n", b"")
    assert await bank.send(cut, undated, withdrawn, baseless) == 0
    assert len(bank.rejections) == 4


async def test_other_statements_are_kept_without_an_alarm(bank: Bank):
    [empty] = write_mt537(bank.header(24), [])
    penalty = f":16R:PENA\r\n:16R:RELTRAN\r\n:20C::RELA//{bank.reference}\r\n:16S:RELTRAN\r\n:16S:PENA\r\n-}}"
    penalties = empty.replace(b"STST//TRAN", b"STST//PENA").replace(b"-}", penalty.encode())
    others = [empty.replace(b"{2:O537", b"{2:O%d" % number) for number in (535, 538, 564, 586)]
    others.append(empty.replace(b"O537", b"O950").partition(b":16R")[0] + b":20:S1\r\n:25:123\r\n-}")
    assert (await bank.send(penalties, *others), bank.rejections) == (0, [])
    kept = bank.node.rows("""SELECT echo ->> '$."@message"' FROM submission WHERE client = 'custodian'""")
    assert sorted(kept) == [(f"MT{one}",) for one in (535, 537, 538, 564, 586, 950)]
    await bank.send(empty.replace(b"{2:O537", b"{2:O599"))
    assert bank.has_alarm()


def test_an_iso_20022_statement_is_kept_unread():
    raw = b'<Document xmlns="urn:iso:std:iso:20022:tech:xsd:semt.018.001.13"><SctiesTxPdgRpt/></Document>'
    client = custodian_of("iso", {"sese.024.002.12": "sese.024"})
    [message] = client.decode(raw)
    assert parse_statement(client, message, "0" * 64) == [ParsedStatement("0" * 64, "semt.018.001.13")]


async def test_a_long_statement_is_stored_in_portions(bank: Bank):
    other = bank.copy("NONREF", "UNIT/20000", "UNIT/7")
    lines = [PendingTransaction(other, [MATCHED])] * 250 + [PendingTransaction(bank.ours, [MATCHED])]
    file = b"$".join(write_mt537(bank.header(24), lines))
    assert (await bank.send(file, file), bank.fund.state, bank.rejections) == (1, "matched", [])


SPLIT = Status("IPRC", "CAND", "CANZ")


@pytest.mark.parametrize("day", [20, 24], ids=["overtaken", "latest"])
async def test_a_split_counts_once_from_any_statement(bank: Bank, day: int):
    await bank.send(bank.pending(23, CANCELLED))
    assert await bank.send(bank.pending(day, SPLIT), bank.pending(day + 1, SPLIT)) == 1
    assert (bank.fund.standing, bank.fund.is_replaced) == (Standing.INSTRUCTED, True)


async def test_a_split_line_of_other_origin_may_still_double(bank: Bank):
    await bank.send(bank.pending(23, SPLIT, of=bank.copy("FAX1")))
    assert len(bank.doubles()) == 1


async def test_a_claim_with_the_same_references_is_a_line_of_its_own(bank: Bank):
    lines = [PendingTransaction(bank.ours, (one,)) for one in (MATCHED, CANCELLED)]
    [page] = write_mt537(bank.header(23), lines)
    await bank.send(b"SETR//CLAI".join(page.rsplit(b"SETR//TRAD", 1)))
    assert bank.fund.state == "matched"


def detailed(advice: bytes) -> bytes:
    fields = ("35B:ISIN JP3633400001", "36B::SETT//UNIT/20000,", "97A::SAFE//F1", "22H::REDE//RECE")
    lines = ("16R:SETTRAN", *fields, "22H::PAYM//APMT", "98A::SETT//20261125", "16S:SETTRAN")
    return advice.replace(b"-}", "".join(f":{one}\r\n" for one in lines).encode() + b"-}")


async def test_a_single_answer_about_other_business_is_kept_quietly(bank: Bank):
    claim = confirmation(bank.reference, 100, 0).replace(b"SETR//TRAD", b"SETR//CLAI")
    others = status("NONREF", "IPRC//PACK"), confirmation("REF2026112500001", 300, 15_000)
    assert await bank.send(claim, *others) == 0
    assert (bank.rejections, bank.doubles(), bank.fund.settled) == ([], [], 0)


@pytest.mark.parametrize(("kind", "is_rejected"), [(b"CLAI", False), (b"TRAD", True)])
async def test_only_a_market_claim_may_have_the_quantity_zero(bank: Bank, kind, is_rejected):
    raw = confirmation(bank.reference, 0, 3_000).replace(b"SETR//TRAD", b"SETR//" + kind)
    assert await bank.send(raw) == 0
    assert (bool(bank.rejections), bank.fund.settled) == (is_rejected, 0)


@pytest.mark.parametrize(("kind", "read"), [(b"CLAI", "ParsedCustodianResponse"), (b"TRAD", "DirectReply")])
def test_only_a_market_claim_may_have_the_quantity_zero_in_iso_20022(kind, read):
    raw = (Path(__file__).parents[4] / "docs/appendix/conversations/settlement/whole.xml").read_bytes()
    raw = raw.replace(b"<Unit>1000<", b"<Unit>0<").replace(b"TRAD", kind).replace(b">@<", b">Y1<")
    client = custodian_of("iso", {"sese.025.002.11": "sese.025"})
    [item] = MessageParser(MasterDataIndex(network())).items(client, "a" * 64, raw)
    assert type(item).__name__ == read


async def test_a_single_answer_that_equals_our_instruction_is_a_possible_double(bank: Bank):
    await bank.send(detailed(status("FAX1", "MTCH//MACH")))
    assert ["pending transaction of other origin (FAX1)" in one for one in bank.doubles()] == [True]
    await bank.send(status("FAX1", "IPRC//CAND"))
    assert bank.doubles() == []
    await bank.send(confirmation("FAX2", 20_000, 1).replace(b":35B:", b":98A::SETT//20261125\r\n:35B:"))
    assert ["settled transaction of other origin (FAX2)" in one for one in bank.doubles()] == [True]
    assert not bank.has_alarm()


@pytest.mark.parametrize("is_single", [True, False])
async def test_an_unknown_reference_of_our_own_form_raises_the_alarm(bank: Bank, is_single):
    wrong = "YMISTYPED0000001"
    await bank.send(
        status(wrong, "MTCH//MACH") if is_single else bank.pending(24, MATCHED, of=bank.copy(wrong))
    )
    assert bank.has_alarm()


def test_an_iso_20022_answer_has_the_terms_of_a_line():
    raw = (Path(__file__).parents[4] / "docs/appendix/conversations/settlement/whole.xml").read_bytes()
    client = custodian_of("iso", {"sese.025.002.11": "sese.025"})
    trade, claim = (
        client.format.read_answer_line(*client.decode(one)) for one in (raw, raw.replace(b"TRAD", b"CLAI"))
    )
    assert trade.terms == ("7654321", "JP3633400001", "deliver", 1000, None, date(2026, 11, 17))
    assert (trade.is_settlement, claim.is_settlement) == (True, False)


async def test_equal_postings_of_separate_periods_add_up(bank: Bank):
    periods = "25/25 26080000/26120000 25/25"
    for number, (start, end) in enumerate(one.split("/") for one in periods.split()):
        field = f":69{'B' if start[2:] else 'A'}::STAT//202611{start}/202611{end}".encode()
        await bank.send(re.sub(rb":69A:\S+", field, *bank.postings(bank.part(5_000), day=25 + number)))
    assert bank.fund.settled == 10_000
