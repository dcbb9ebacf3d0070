"""An exception costs the smallest unit of work, raises an alarm, and the work resumes without loss."""

import asyncio
import sqlite3
from collections.abc import Callable
from datetime import UTC, date, datetime
from pathlib import Path
from typing import Any

import pytest
from scenes.ledger.forged_blocks import publish_entries
from scenes.ledger.versions import read, restarted, send_trade, waiting
from scenes.messages.messages import block, file, report
from scenes.messages.native_messages import broker_cancellation
from scenes.nodes.inline_workers import build_worker_factory
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES, RIVAL
from scenes.nodes.scene import DAY, Node, Scene, in_folder, running, until
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import find_matches, status
from scenes.settlement.releases import finality, kinds, list_delivered_results
from scenes.stores.shredded_days import shred
from scenes.stores.store_reader import open_reader

from canonical import difference_words
from canonical.contracts.matching.engine import comparison
from node.core.base.requests import send_request
from node.core.store import internal_errors
from node.core.store.set_aside import list_failed
from node.daemon.operator_commands import DISMISS, RETRY, OperatorCommand
from node.daemon.reload import OperatorResult
from node.operations.monitoring.silent_clients import SilentClientDetector
from node.operations.recovery.restore import restore_store
from node.pipeline.clients.client import Client
from node.pipeline.contracts import outcome_reporter
from node.pipeline.contracts.matcher import SubmissionMatcher
from node.pipeline.inbound import parse_worker_proxy, processor
from node.pipeline.replica import lookahead
from node.pipeline.settlement.records.holds import list_held_messages
from node.pipeline.settlement.status import custodian_responses
from node.reporting.breaks.day_summary import explain_trade, summarize_day
from node.reporting.breaks.open_trades import break_texts
from node.reporting.inspection.trade_trace import trace
from node.reporting.trade_index.index import TradeIndex

SECRET = "a figure of the message"
NOW = datetime(2026, 11, 20, 7, tzinfo=UTC)


@pytest.fixture(params=["one process", "judges and a reader"])
def scene(request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Scene:
    monkeypatch.setattr(internal_errors, "POLL_SECONDS", 0.02)
    made = in_folder(tmp_path, MemoryLedger())
    if request.param != "one process":
        monkeypatch.setattr(lookahead, "WORTH_JUDGING", 1)
        monkeypatch.setattr(parse_worker_proxy, "WORTH_ASKING", 1)
        for node in made.nodes.values():
            node.make_workers = build_worker_factory(2, reads=True)
    return made


class Bug:
    """Makes a function raise where `when` holds for its arguments, until it is fixed."""

    def __init__(
        self,
        monkeypatch: pytest.MonkeyPatch,
        owner: Any,
        name: str,
        when: Callable[..., object] | None = None,
    ) -> None:
        self.is_fixed = False
        correct = getattr(owner, name)

        def faulty(*values: Any, **named: Any) -> Any:
            if not self.is_fixed and (when is None or when(*values)):
                raise KeyError(SECRET)
            return correct(*values, **named)

        monkeypatch.setattr(owner, name, faulty)


async def retry(node: Node, word: str = RETRY, name: str = "") -> OperatorResult:
    order = OperatorCommand(word=word, reference=name).model_dump_json().encode()
    return OperatorResult.model_validate_json(await asyncio.to_thread(send_request, node.folder, order))


async def resumed(scene: Scene, how: str, *nodes: Node) -> None:
    """Resume by the command, or as an upgrade does; all that was set aside is then done."""
    for node in nodes:
        if how == "command":
            assert (await retry(node)).refused == ()
        else:
            await restarted(node)
        await until(lambda node=node: not node.rows("SELECT 1 FROM set_aside"))
    await scene.settled()
    assert [errors(node) for node in nodes] == [[]] * len(nodes)


def errors(node: Node) -> list[str]:
    return [text for key, text in node.alarms().items() if key.startswith("internal error/")]


def trade_of(node: Node, status: str) -> str:
    return node.rows("SELECT trade FROM outcome WHERE status = ? ORDER BY position", status)[0][0]


def with_custodian(scene: Scene) -> None:
    custodian = custodian_settings("mt", {"MT548": "MT548"}, institution=INVESTOR)
    scene.sp2.clients = (*scene.sp2.clients, custodian)


def instructions(scene: Scene) -> list[str]:
    return [one.raw.decode() for one in scene.sp2.link.sent if one.client == "custodian"]


async def mismatched(scene: Scene) -> None:
    await scene.sp1.arrives("broker", report("B-1"))
    await scene.settled()
    await scene.sp2.arrives("investor", file(block("A-1", order="B-1", commission="56900")))
    await scene.settled()


async def test_a_result_goes_out_without_its_explanation(
    scene: Scene, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
):
    Bug(monkeypatch, difference_words, "in_english")
    async with running(scene):
        await mismatched(scene)
        trade = trade_of(scene.sp1, "MISM")
        assert "commission: broker 56910, investor 56900;" in list_delivered_results(scene.sp1, "broker")[-1]
        assert "56900" in list_delivered_results(scene.sp2, "investor")[-1]
        [alarm] = errors(scene.sp1)
        assert f"explaining trade {trade}: KeyError at test_internal_errors.py" in alarm
        assert "The traceback is in the node's log" in alarm
        assert finality(scene.sp1) == ["final", "final"]
        assert scene.sp1.rows(
            "SELECT json_type(outcome, '$.diagnosis') FROM outcome WHERE status = 'MISM'"
        ) == [("object",)], "what is attested has its diagnosis"
        with open_reader(scene.sp1) as view:
            assert trace(view, "B-1").results[-1].status == "MISM"
    logged = "".join(capfd.readouterr())
    assert "in faulty" in logged
    assert SECRET not in logged


async def test_today_shows_both_figures_where_its_wording_fails(
    scene: Scene, monkeypatch: pytest.MonkeyPatch
):
    async with running(scene):
        await mismatched(scene)
        Bug(monkeypatch, break_texts, "format_title")
        with TradeIndex(scene.sp1.folder) as index, open_reader(scene.sp1) as view:
            [cause] = summarize_day(view, index, BROKER, DAY, NOW).causes
        assert (cause.rows[0].yours, cause.rows[0].theirs) == ("56910", "56900")
        await until(lambda: errors(scene.sp1))
        assert trade_of(scene.sp1, "MISM") in errors(scene.sp1)[0]


async def test_trades_go_on_where_statistics_fail(scene: Scene, monkeypatch: pytest.MonkeyPatch):
    Bug(monkeypatch, SilentClientDetector, "check")
    async with running(scene):
        await until(lambda: errors(scene.sp1))
        await send_trade(scene, 1)
        assert kinds(scene.sp1, "broker") == ["receipt", "agreed"]


@pytest.mark.parametrize("how", ["command", "upgrade"])
@pytest.mark.parametrize("step", ["decoding", "mapping", "storing"])
async def test_a_message_that_cannot_be_read_is_kept(
    scene: Scene, monkeypatch: pytest.MonkeyPatch, step: str, how: str
):
    """The other trades of its file go on, unless the file cannot even be split."""
    bug = {
        "decoding": lambda: Bug(monkeypatch, Client, "decode", lambda _, raw: b"A-2" in raw),
        "mapping": lambda: Bug(monkeypatch, Client, "read", lambda *given: "A-2" in str(given[2])),
        "storing": lambda: Bug(monkeypatch, processor, "queue_submission", lambda _, raw, *__: b"A-2" in raw),
    }[step]()
    async with running(scene):
        for number in range(1, 5):
            await scene.sp1.arrives("broker", report(f"B-{number}"))
        await scene.sp2.arrives("investor", file(*(block(f"A-{n}", order=f"B-{n}") for n in (1, 2, 3))))
        await scene.sp2.arrives("investor", file(block("A-4", order="B-4")))
        await scene.settled()
        assert kinds(scene.sp2, "investor").count("agreed") == (1 if step == "decoding" else 3)
        [refusal] = [
            one.raw.decode("cp932") for one in scene.sp2.link.to("investor") if one.kind == "refusal"
        ]
        assert "could not be processed" in refusal
        assert step == "decoding" or "A-2" in refusal
        assert "raw:1 of client investor" in errors(scene.sp2)[0]
        assert len((await retry(scene.sp2)).refused) == 1, "it fails again"
        bug.is_fixed = True
        await resumed(scene, how, scene.sp2)
        assert sorted(kinds(scene.sp2, "investor")) == ["agreed"] * 4 + ["receipt"] * 4
        assert scene.sp2.rows("SELECT COUNT(*) FROM said WHERE sender = ?", INVESTOR) == [(4,)]
        assert sum(one.kind == "refusal" for one in scene.sp2.link.sent) == 1


@pytest.mark.parametrize(
    "later",
    [report("B-1", commission="56900"), broker_cancellation("X-1", "B-1")],
    ids=["sent again", "cancelled"],
)
async def test_a_kept_message_does_not_undo_what_the_client_sent_since(
    scene: Scene, monkeypatch: pytest.MonkeyPatch, later: bytes
):
    bug = Bug(monkeypatch, Client, "read")
    async with running(scene):
        await scene.sp1.arrives("broker", report("B-1"))
        await scene.settled()
        bug.is_fixed = True
        await scene.sp1.arrives("broker", later)
        await scene.settled()
        before = scene.sp1.rows("SELECT source FROM said")
        await resumed(scene, "command", scene.sp1)
        assert scene.sp1.rows("SELECT source FROM said") == before
        assert b"is not processed now" in scene.sp1.link.to("broker")[-1].raw


async def test_the_same_bytes_sent_again_are_answered_and_count_once(
    scene: Scene, monkeypatch: pytest.MonkeyPatch
):
    bug = Bug(monkeypatch, Client, "decode")
    async with running(scene):
        await scene.sp1.arrives("broker", report("B-1"))
        await scene.settled()
        bug.is_fixed = True
        await send_trade(scene, 1)
        await resumed(scene, "command", scene.sp1)
        assert kinds(scene.sp1, "broker") == ["receipt", "agreed"]


async def test_a_kept_message_outlives_a_restore(scene: Scene, monkeypatch: pytest.MonkeyPatch):
    bug = Bug(monkeypatch, Client, "read", lambda client, *_: client.name == "broker")
    async with running(scene):
        await send_trade(scene, 1)
        await scene.sp1.stop()
        restore_store(scene.sp1.folder)
        bug.is_fixed = True
        await resumed(scene, "upgrade", scene.sp1)
        assert kinds(scene.sp1, "broker") == ["receipt", "agreed"]


@pytest.mark.parametrize("how", ["command", "upgrade"])
@pytest.mark.parametrize("step", ["preparing", "writing"])
async def test_an_answer_that_cannot_be_written_is_sent_later(
    scene: Scene, monkeypatch: pytest.MonkeyPatch, step: str, how: str
):
    if step == "writing":
        bug = Bug(monkeypatch, Client, "answer", lambda *of: of[2].trade and of[2].to[0].reference == "A-1")
    else:
        is_of_a1 = lambda one, role, *_: role == "investor" and one.kind == "result" and "A-1" in repr(one)  # noqa: E731 - as the other
        bug = Bug(monkeypatch, outcome_reporter, "answers", is_of_a1)
    async with running(scene):
        await send_trade(scene, 1)
        await send_trade(scene, 2)
        trade = trade_of(scene.sp2, "MAGR")
        assert kinds(scene.sp2, "investor") == ["receipt", "receipt", "agreed"]
        assert kinds(scene.sp1, "broker").count("agreed") == 2
        assert f"the investor's answer about trade {trade}" in errors(scene.sp2)[0]
        with TradeIndex(scene.sp2.folder) as index, open_reader(scene.sp2) as view:
            [cause] = summarize_day(view, index, INVESTOR, DAY, NOW).delayed
            assert [row.reference for row in cause.rows] == ["A-1"]
            assert summarize_day(view, index, RIVAL, DAY, NOW).delayed == ()
            assert "undelivered" in explain_trade(view, INVESTOR, "A-1", NOW).delayed.en
            assert explain_trade(view, INVESTOR, "A-2", NOW).delayed is None
            assert trace(view, "A-1").set_aside[0].startswith("undelivered")
        bug.is_fixed = True
        await resumed(scene, how, scene.sp2)
        assert kinds(scene.sp2, "investor") == ["receipt", "receipt", "agreed", "agreed"]


async def test_a_late_answer_does_not_follow_a_newer_one(scene: Scene, monkeypatch: pytest.MonkeyPatch):
    """The broker's last word stays "agreed": the mismatch is over."""
    bug = Bug(monkeypatch, Client, "answer", lambda *of: of[0].name == "broker" and "MISM" in of[2].text)
    async with running(scene):
        await mismatched(scene)
        corrected = block("A-1R", order="B-1").replace("新規", "訂正").replace(",\r\n", ",,A-1\r\n")
        header, _ = file().split(b"\r\n")
        await scene.sp2.arrives(
            "investor", header + ",元参照番号\r\n".encode("cp932") + corrected.encode("cp932")
        )
        await scene.settled()
        bug.is_fixed = True
        await resumed(scene, "command", scene.sp1)
        assert kinds(scene.sp1, "broker") == ["receipt", "agreed"]


async def test_a_rejection_that_cannot_be_written_is_sent_later(
    scene: Scene, monkeypatch: pytest.MonkeyPatch
):
    bug = Bug(monkeypatch, Client, "answer")
    async with running(scene):
        await scene.sp1.arrives("broker", report("B-1", isin="JP3633400002"))
        await scene.settled()
        assert scene.sp1.link.sent == []
        bug.is_fixed = True
        await resumed(scene, "command", scene.sp1)
        [refusal] = scene.sp1.link.sent
        assert b"\x01755=B-1\x01" in refusal.raw
        assert b"check digit" in refusal.raw


async def test_a_late_copy_does_not_follow_its_cancellation(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    scene = in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["fix"]}, agreeing=OPEN_FIGURES)
    bug = Bug(monkeypatch, Client, "copy", lambda client, *_: client.name == "fix")
    async with running(scene):
        for raw in (report("B-1"), broker_cancellation("X-1", "B-1")):
            await scene.sp1.arrives("broker", raw)
            await scene.settled()
        assert len(scene.sp2.link.sent) == 2
        bug.is_fixed = True
        await resumed(scene, "command", scene.sp2)
        copies = [one.raw.decode() for one in scene.sp2.link.sent]
        assert find_matches("\x01(?:666|71)=(.)", copies) == ["2", "2"]


@pytest.mark.parametrize("how", ["command", "upgrade"])
async def test_an_instruction_that_cannot_be_written_is_sent_later_once(
    scene: Scene, monkeypatch: pytest.MonkeyPatch, how: str
):
    with_custodian(scene)
    bug = Bug(monkeypatch, Client, "instruct", lambda _, told, *_more: told.account.code == "F1")
    async with running(scene):
        await send_trade(scene, 1)
        assert find_matches(r"SETT//UNIT/(\d+)", instructions(scene)) == ["10000"]
        assert kinds(scene.sp2, "investor") == ["receipt", "agreed"]
        assert trade_of(scene.sp2, "MAGR") in errors(scene.sp2)[0]
        with open_reader(scene.sp2) as view:
            assert "custodian is undelivered" in explain_trade(view, INVESTOR, "A-1", NOW).delayed.en
            assert [one.state for one in trace(view, "A-1").settling] == ["held", "delivered"]
        bug.is_fixed = True
        await resumed(scene, how, scene.sp2)
        await resumed(scene, how, scene.sp2)
        assert find_matches(r"SETT//UNIT/(\d+)", instructions(scene)) == ["10000", "20000"]


async def test_a_dismissed_instruction_is_never_sent(scene: Scene, monkeypatch: pytest.MonkeyPatch):
    """People have instructed it by hand. The custodian's answer about the other fund does not revive it."""
    with_custodian(scene)
    bug = Bug(monkeypatch, Client, "instruct", lambda _, told, *_more: told.account.code == "F1")
    async with running(scene):
        await send_trade(scene, 1)
        with open_reader(scene.sp2) as view:
            [failed] = list_failed(view.connection)
        assert (await retry(scene.sp2, DISMISS, failed.item.id)).done
        assert errors(scene.sp2) == []
        bug.is_fixed = True
        await restarted(scene.sp2)
        await scene.sp2.arrives(
            "custodian", status(*find_matches(r"SEME//(\w+)", instructions(scene)), "IPRC//PACK")
        )
        await retry(scene.sp2)
        await scene.settled()
        assert len(instructions(scene)) == 1
        with open_reader(scene.sp2) as view:
            assert list_held_messages(view.connection) == []
            assert "by hand" in trace(view, "A-1").settling[0].why[0]
            assert trace(view, "A-1").set_aside[0].startswith("dismissed")
            assert explain_trade(view, INVESTOR, "A-1", NOW).delayed is None
        await scene.sp1.arrives("broker", broker_cancellation("X-1", "B-1"))
        await scene.settled()
        await scene.sp2.arrives("investor", file(block("A-1").replace("新規", "取消")))
        await scene.settled()
        with TradeIndex(scene.sp2.folder) as index, open_reader(scene.sp2) as view:
            [cause] = summarize_day(view, index, INVESTOR, DAY, NOW).delayed
            assert (cause.acts, cause.rows[0].reference) == ("you", "A-1")
            assert "Tell your custodian" in explain_trade(view, INVESTOR, "A-1", NOW).delayed.en


async def test_a_custodians_answer_that_fails_counts_later(scene: Scene, monkeypatch: pytest.MonkeyPatch):
    with_custodian(scene)
    bug = Bug(monkeypatch, custodian_responses, "_keep_answer")
    async with running(scene):
        await send_trade(scene, 1)
        first = find_matches(r"SEME//(\w+)", instructions(scene))[0]
        await scene.sp2.arrives("custodian", status(first, "IPRC//REJT"))
        await send_trade(scene, 2)
        assert "a custodian's answer at position:" in errors(scene.sp2)[0]
        bug.is_fixed = True
        await resumed(scene, "command", scene.sp2)
        with open_reader(scene.sp2) as view:
            assert [one.standing for one in trace(view, "A-1").settling] == ["refused", "instructed"]


@pytest.mark.parametrize("how", ["command", "upgrade"])
async def test_a_relationship_waits_in_order_where_its_matching_fails(
    scene: Scene, monkeypatch: pytest.MonkeyPatch, how: str
):
    bug = Bug(monkeypatch, comparison, "diagnose")
    async with running(scene):
        await mismatched(scene)
        await send_trade(scene, 2)
        await scene.sp1.arrives("broker", report("B-3", investor="RIVLJPJT"))
        await scene.sp2.arrives("rival", file(block("R-3", order="B-3")))
        await scene.settled()
        assert kinds(scene.sp2, "rival") == ["receipt", "agreed"]
        assert kinds(scene.sp2, "investor") == []
        assert len(waiting(scene.sp1)) == 3
        [alarm] = errors(scene.sp1)
        assert f"matching position:{waiting(scene.sp1)[0]} between" in alarm
        assert not [key for key in scene.sp1.alarms() if key.startswith("contract")]
        with TradeIndex(scene.sp2.folder) as index, open_reader(scene.sp2) as view:
            assert "on hold" in summarize_day(view, index, INVESTOR, DAY, NOW).delayed[0].title.en
            assert trace(view, "A-2").set_aside[0].startswith("on hold")
            [failed] = list_failed(view.connection)
        assert (await retry(scene.sp2, DISMISS, failed.item.id)).refused
        await restarted(scene.sp1)
        assert (len(waiting(scene.sp1)), errors(scene.sp1)) == (3, [alarm]), "a start without the fix"
        bug.is_fixed = True
        await resumed(scene, how, scene.sp1, scene.sp2)
        answered = "SELECT status FROM delivery WHERE client = 'investor' AND kind = 'result' ORDER BY status"
        assert scene.sp2.rows(answered) == [("funds_mismatched",), ("matched",), ("received",), ("received",)]
        assert finality(scene.sp1) == ["final"] * 6
        assert read(scene.sp1) == read(scene.sp2)


async def test_a_node_that_held_a_relationship_ends_as_one_that_did_not(
    scene: Scene, monkeypatch: pytest.MonkeyPatch
):
    """A day that is destroyed meanwhile waits its turn, and so does what its institution says after that."""
    old = date(2020, 1, 6)
    for node in scene.nodes.values():
        node.today = old
    async with running(scene):
        await scene.settled()
        await send_trade(scene, 1)
        await scene.sp1.arrives("broker", report("B-2"))
        await scene.settled()
        for node in scene.nodes.values():
            node.today = DAY
        await scene.sp1.stop()
        await scene.sp2.arrives("investor", file(block("A-2", order="B-2")))
        await scene.settled()
        await publish_entries(scene, scene.sp2, shred(BROKER, old))
        await scene.sp2.arrives("rival", file(block("R-3", order="B-3")))
        await scene.settled()
        bug = Bug(
            monkeypatch,
            SubmissionMatcher,
            "_decision",
            lambda _, __, entry, *___: entry.submission.sender == INVESTOR,
        )
        await scene.sp1.start()
        await scene.settled()
        assert len(waiting(scene.sp1)) == 3
        bug.is_fixed = True
        await resumed(scene, "command", scene.sp1)
        for table in ("state", "decided"):
            assert read(scene.sp1)[table] == read(scene.sp2)[table]


@pytest.mark.parametrize("place", [(Client, "read"), (Client, "answer"), (SubmissionMatcher, "_decision")])
async def test_an_error_of_the_store_stops_the_node(
    scene: Scene, monkeypatch: pytest.MonkeyPatch, place: tuple[type, str]
):
    def damaged(*_: object, **__: object) -> None:
        raise sqlite3.DatabaseError("database disk image is malformed")

    async with running(scene):
        await scene.sp2.stop()
        monkeypatch.setattr(*place, damaged)
        await scene.sp1.arrives("broker", report("B-1"))
        assert ["malformed" in str(error) for error in await scene.sp1.ended()] == [True]
        assert scene.sp1.rows("SELECT * FROM set_aside") == []
