"""A backlog leaves in portions, and whatever happens while a trade awaits its turn still counts."""

from contextlib import closing, contextmanager
from datetime import date
from pathlib import Path
from unittest.mock import patch

import pytest
from scenes.messages.one_fund_trade import allocation, report, rewrite
from scenes.nodes import scene as scenes
from scenes.nodes.dispatch_faults import losing_records
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, SERVED, founded
from scenes.nodes.scene import Scene, in_folder, running, until
from scenes.page.break_views import day_of
from scenes.settlement.complete_ssis import approve_ssis
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import list_sent_to, settled, with_custodians
from ssi_proposals import WITH_BACKUP

from canonical.contracts import NEWEST
from canonical.settlement.participants import build_side
from canonical.settlement.standing_details import StandingDetail
from node.core.store.due_marks import DueWork, Task, count_marks
from node.core.store.store import open_store, save_setting
from node.pipeline.clients.unapplied_messages import FileProgress
from node.pipeline.contracts.attester import Attester
from node.pipeline.inbound.turns import IntakeTurns
from node.pipeline.publishing.outbox import queue_custodian, queue_dispatch, queue_submission
from node.pipeline.replica.entry_applier import EntryApplier
from node.pipeline.settlement.records import due_work
from node.pipeline.settlement.records.due_work import DueWorkQueue

MARKS = "SELECT name FROM setting WHERE name GLOB 'due/*'"
SENT = r"(?::23G:|:19A::SETT//JPY)(\w+)"


def test_firms_take_portions_in_turn_while_the_ledger_keeps_up(tmp_path: Path):
    done, portions = [], []
    queue = DueWorkQueue(lambda _, work: done.append(work.firm + work.subject) or 50, lambda _: [])
    with closing(open_store(tmp_path / "store.db")) as store:
        for firm, task, trades in (
            ("A", Task.RELEASE, "9876543"),
            ("A", Task.RELEASE, "7"),
            ("B", Task.PLAN, "123"),
            ("C", Task.DISCLOSE, "123"),
            ("D", Task.PLAN, "1"),
        ):
            queue.add(store, [DueWork(firm, task, trade) for trade in trades])
        for _ in range(250):
            queue_dispatch(store, "D", b"record", b"")
        while done:
            portions.append(" ".join(done))
            done.clear()
            queue.take_portion(store)
        assert portions == ["A9 A8", "C1 C2", "C3", "A7 A6", "B1 B2", "A5 A4", "B3", "A3"]
        assert [count_marks(store, firm) for firm in ("", "A", "D")] == [1, 0, 1]


@contextmanager
def behind_a_backlog(*tasks: Task):
    """Leave no room in the portion of a cause, and give these tasks no turn."""
    list_lanes = due_work.list_lanes
    undone = scenes._UNDONE.replace(
        "'due/*'", "'due/*'" + "".join(f" AND name NOT GLOB '*/{one}/*'" for one in tasks)
    )
    with (
        patch.object(DueWorkQueue, "add", lambda _, store, works: due_work.mark_due(store, works)),
        patch.object(
            due_work, "list_lanes", lambda store: [one for one in list_lanes(store) if one[1] not in tasks]
        ),
        patch.object(scenes, "_UNDONE", undone),
    ):
        yield


def build_scene(folder: Path, served=SERVED) -> Scene:
    scene = in_folder(folder, MemoryLedger(), {"sp1": ["broker"], "sp2": ["fix"]}, served, has_ssis=False)
    for node in scene.nodes.values():
        node.network = founded(served, NEWEST)
    scene.sp2.clients += (custodian_settings("mt", {"MT548": "MT548"}, institution=INVESTOR),)
    return scene


async def approve(scene: Scene, firm: str, account: str = "A1") -> None:
    node, agent = (scene.sp1, "BAGTJPJT") if firm == BROKER else (scene.sp2, "CUSTJPJT")
    side = build_side({"agent": agent, "account": account})
    await approve_ssis(scene, node, firm, StandingDetail(since=date(2020, 1, 1), place="JJSDJPJT", own=side))


async def agree(scene: Scene) -> None:
    await scene.sp2.arrives("fix", rewrite(allocation("6=2", "154=2000000")))
    await scene.sp1.arrives("broker", rewrite(report("6=2", "154=2000000")))
    await scene.settled()


async def change(scene: Scene, kind: int) -> None:
    """Have both sides replace (1) the trade at a price of 3, or cancel (2) it."""
    figures = ("6=3", "154=3000000") if kind == 1 else ("6=2", "154=2000000")
    await scene.sp2.arrives("fix", rewrite(allocation(*figures, head=f"70=J2|71={kind}|72=J1|626=1")))
    await scene.sp1.arrives("broker", rewrite(report(*figures, head=f"755=A2|71={kind}|795=A1")))


async def hold(scene: Scene, cause: str) -> None:
    """Agree a trade that lacks the custodian's "file", or the broker's "ssi"."""
    await approve(scene, INVESTOR)
    if cause == "file":
        await approve(scene, BROKER)
        await with_custodians(scene.sp2, custodian=["F2"])
    await agree(scene)


async def end_cause(scene: Scene, cause: str) -> None:
    await (with_custodians(scene.sp2, custodian=[]) if cause == "file" else approve(scene, BROKER))
    await scene.settled()


def sent(scene: Scene) -> list[str]:
    return list_sent_to(scene.sp2, "custodian", SENT)


@pytest.mark.parametrize("cause", ["file", "ssi"])
@pytest.mark.parametrize(("kind", "expected"), [(0, ["NEWM", "2000000"]), (1, ["NEWM", "3000000"]), (2, [])])
async def test_a_due_trade_stays_in_view_and_leaves_as_it_is_at_its_turn(
    tmp_path: Path, cause, kind, expected
):
    async with running(scene := build_scene(tmp_path)):
        await hold(scene, cause)
        with behind_a_backlog(Task.PLAN, Task.RELEASE):
            await end_cause(scene, cause)
            assert (sent(scene), scene.sp2.alarms()) == ([], {})
            assert scene.sp2.rows(MARKS)
            assert day_of(scene.sp2, INVESTOR).settlement
            if kind:
                await change(scene, kind)
                await scene.settled()
            await scene.sp2.stop()
        await scene.sp2.start()
        await scene.settled()
        await scene.settled()
        assert sent(scene) == expected


@pytest.mark.parametrize("task", [Task.RELEASE, Task.TAKE_OVER])
async def test_a_turn_waits_for_a_cancellation_that_is_not_final_yet(tmp_path: Path, task: Task):
    async with running(scene := build_scene(tmp_path)):
        await hold(scene, "file")
        with patch.object(Attester, "attest"):
            with behind_a_backlog(Task.RELEASE, Task.TAKE_OVER):
                if task is Task.TAKE_OVER:  # as if a former host had left it undecided
                    scene.sp2.change(
                        "INSERT INTO due_message SELECT reference, reference, institution, 'sp2', 0 FROM hold"
                    )
                    scene.sp2.change("DELETE FROM hold")
                await end_cause(scene, "file")
                await change(scene, 2)
                await until(lambda: scene.sp2.rows("SELECT 1 FROM outcome WHERE status = 'CANA'"))
            await until(lambda: not scene.sp2.rows(MARKS))
        await resume_attesting(scene)
        assert sent(scene) == []


async def resume_attesting(scene: Scene) -> None:
    """Cause a ledger block, after which both nodes attest again."""
    await scene.sp1.arrives("broker", rewrite(report("6=5", head="755=A9|71=0"), ("11=O1", "11=O9")))
    await scene.settled()
    await scene.settled()


async def test_a_turn_that_has_waited_for_a_final_result_comes_again(tmp_path: Path):
    async with running(scene := build_scene(tmp_path)):
        await hold(scene, "file")
        scene.sp2.change("UPDATE decided SET finality = 'open'")
        await end_cause(scene, "file")
        assert sent(scene) == []
        scene.sp2.change("UPDATE decided SET finality = 'final'")
        await scene.settled()
        assert sent(scene) == ["NEWM", "2000000"]


async def test_the_trades_that_an_ssi_completes_leave_oldest_first(tmp_path: Path):
    async with running(scene := build_scene(tmp_path)):
        await approve(scene, BROKER)
        for n in range(2, 8):
            figures = f"6={n}", f"154={n}000000"
            await scene.sp2.arrives("fix", rewrite(allocation(*figures, head=f"70=J{n}|71=0|626=1")))
            await scene.sp1.arrives("broker", rewrite(report(*figures, head=f"755=A{n}|71=0")))
            await scene.settled()
        await approve(scene, INVESTOR)
        await scene.settled()
        assert sent(scene) == [one for n in range(2, 8) for one in ("NEWM", f"{n}000000")]


async def test_a_release_does_not_overtake_a_changed_ssi(tmp_path: Path):
    async with running(scene := build_scene(tmp_path)):
        await approve(scene, BROKER)
        await with_custodians(scene.sp2, custodian=["F2"])
        await agree(scene)
        await approve(scene, INVESTOR, "OLD")
        with behind_a_backlog(Task.PLAN):
            await approve(scene, INVESTOR, "NEW")
            await end_cause(scene, "file")
            assert set(list_sent_to(scene.sp2, "custodian", "SAFE//(OLD|NEW)")) == {"NEW"}


@pytest.mark.parametrize(("last", "expected"), [("A3", ("ssi",)), ("A1", ())])
async def test_a_late_review_compares_a_sent_instruction_with_the_present_ssi(tmp_path: Path, last, expected):
    async with running(scene := build_scene(tmp_path)):
        await hold(scene, "ssi")
        await end_cause(scene, "ssi")
        with behind_a_backlog(Task.REVIEW):
            for account in ("A2", "A1", "A3", "A2", "A1", last):
                await approve(scene, INVESTOR, account)
        await scene.settled()
        assert settled(scene.sp2)[0].contradicted_by == expected


async def test_a_trade_waits_only_if_all_providers_expect_its_record(tmp_path: Path):
    async with running(scene := build_scene(tmp_path, WITH_BACKUP)):
        await hold(scene, "ssi")
        announce_again(scene)
        with behind_a_backlog(Task.PLAN):
            await end_cause(scene, "ssi")
            assert sent(scene) == ["NEWM", "2000000"]


def announce_again(scene: Scene) -> None:
    """Move the start of the sender's records past the trade, as an upgrade does."""
    for node in scene.nodes.values():
        node.change(
            "UPDATE setting SET value = ? WHERE name = 'records dispatches/sp2'", str(node.head().size)
        )


async def test_after_an_upgrade_a_backup_does_not_take_a_completed_instruction_for_sent(tmp_path: Path):
    async with running(scene := build_scene(tmp_path, WITH_BACKUP)):
        await hold(scene, "ssi")
        announce_again(scene)
        with losing_records():
            await end_cause(scene, "ssi")
        assert scene.sp3.rows("SELECT sp FROM due_message") == [("sp2",)]


async def test_due_work_voids_what_match_workers_have_computed_before_it(tmp_path: Path):
    with patch.object(EntryApplier, "finish", autospec=True, side_effect=EntryApplier.finish) as finish:
        async with running(scene := build_scene(tmp_path)):
            await hold(scene, "ssi")
            appliers = {call.args[0] for call in finish.call_args_list}
            with behind_a_backlog(Task.PLAN):
                await end_cause(scene, "ssi")
                before = {one: one.state_token() for one in appliers}
            await scene.settled()
            assert sum(one.state_token() != token for one, token in before.items()) == 1


@pytest.mark.parametrize("cause", ["file", "ssi"])
@pytest.mark.parametrize(("kind", "expected"), [(1, ["NEWM", "3000000"]), (2, [])])
async def test_a_backlog_does_not_overtake_a_change_that_is_still_unread(tmp_path, cause, kind, expected):
    async with running(scene := build_scene(tmp_path)):
        await hold(scene, cause)
        with behind_a_backlog(Task.PLAN, Task.RELEASE):
            await end_cause(scene, cause)
        with patch.object(IntakeTurns, "_has_room", return_value=False):
            with behind_a_backlog(Task.PLAN, Task.RELEASE):  # or its turn may come before the change
                await change(scene, kind)
            await scene.sp2.stop()
            with patch.object(due_work, "list_lanes", wraps=due_work.list_lanes) as turns:
                await scene.sp2.start()
                await until(lambda: turns.call_count > 3 or sent(scene))
            assert sent(scene) == []
        await scene.settled()
        await scene.settled()
        assert sent(scene) == expected


HALF_READ = FileProgress(client="desk of A", name="trades.csv", rows=90_000, stored=2_000)


@pytest.mark.parametrize(
    ("begin", "end"),
    [
        (
            lambda store: save_setting(store, "file/desk of A", HALF_READ.model_dump_json()),
            "DELETE FROM setting WHERE name = 'file/desk of A'",
        ),
        (lambda store: queue_custodian(store, "A", b"denial"), "DELETE FROM outbox"),
    ],
    ids=["between two sections of a large file", "a custodian's answer on its way to the ledger"],
)
def test_a_portion_waits_although_no_arrival_is_unread(tmp_path: Path, begin, end):
    done = []
    queue = DueWorkQueue(lambda _, work: done.append(work.subject) or 1, lambda firm: [f"desk of {firm}"])
    with closing(open_store(tmp_path / "store.db")) as store:
        begin(store)
        queue.add(store, [DueWork("A", Task.RELEASE, "own"), DueWork("B", Task.RELEASE, "other firm")])
        assert not queue.take_portion(store)
        assert done == ["other firm"]

        store.execute(end)
        assert queue.take_portion(store)
        assert done[1:] == ["own"]


def test_a_portion_waits_for_its_firms_earlier_messages_and_for_no_later_ones(tmp_path: Path):
    done = []
    queue = DueWorkQueue(lambda _, work: done.append(work.subject) or 1, lambda firm: [f"desk of {firm}"])
    arrival = "INSERT INTO raw VALUES (?1, 'desk of A', ?1, 0, '', x'', 'stored', NULL)"
    with closing(open_store(tmp_path / "store.db")) as store:
        store.execute(arrival, (1,))
        works = [("A", Task.RELEASE, "own"), ("A", Task.ASK, "question"), ("B", Task.RELEASE, "other firm")]
        queue.add(store, [DueWork(*work) for work in works])
        assert not queue.take_portion(store)

        store.execute("UPDATE raw SET state = 'ordered'")
        queue_submission(store, b"earlier", "A", "A", "B")
        assert not queue.take_portion(store)
        assert done == ["question", "other firm"]

        store.execute(arrival, (2,))
        queue_submission(store, b"later", "A", "A", "B")
        store.execute("DELETE FROM outbox WHERE body = ?", (b"earlier",))
        assert queue.take_portion(store)
        assert done[2:] == ["own"]
