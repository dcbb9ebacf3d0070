"""A touch is work that was due from a person. It has one cause, and stays counted once it is resolved."""

from dataclasses import replace
from datetime import UTC, date, timedelta
from pathlib import Path

import pytest
from desk_messages import CANCEL, REPLACE
from scenes.messages.messages import block, file, report
from scenes.nodes.api_routes import call_operation
from scenes.nodes.desk_scene import BLOCK, Desks, open_desks
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL
from scenes.nodes.scene import in_folder, running, until
from scenes.page.page_users import person
from scenes.page.page_views import viewing
from scenes.settlement.instructed_custodians import status
from scenes.stores.store_reader import open_reader
from scenes.tooling.fixed_date import TRADE_DAY
from scenes.trading.touch_lists import list_causes, read_touches

from adapters.clock import current_time, epoch_microseconds
from adapters.links.http.call import HttpError
from node.consortium.setup.page_settings import Act
from node.reporting.breaks.base.touch_causes import Touch, TouchCause
from node.reporting.breaks.touches.touches import CAUSES_BY_ACT
from node.reporting.stats.touch_figures import build_touch_report
from node.reporting.trade_index.cash import DateRange

pytestmark = pytest.mark.starts_at(TRADE_DAY)


def skip(desks: Desks, **span: int) -> None:
    desks.node.clock = lambda: epoch_microseconds() + timedelta(**span) // timedelta(microseconds=1)


async def confirm(desks: Desks) -> None:
    for fund in BLOCK.funds:
        await desks.state(BROKER, "AK", f"C{fund}", fund=fund)


async def agree(desks: Desks) -> None:
    await desks.state(BROKER, "AS-block", "N1")
    await desks.state(INVESTOR, "J", "M1")
    await confirm(desks)
    assert desks.statuses() == ["MAGR"]


@pytest.mark.parametrize(("hours", "causes"), [(1, []), (24, ["unconfirmed"])])
async def test_a_missing_step_counts_only_after_its_deadline(tmp_path: Path, hours: int, causes: list[str]):
    async with open_desks(tmp_path) as desks:
        await desks.state(INVESTOR, "J", "M1")
        assert list_causes(desks.node, BROKER) == ["unsent"]
        await desks.state(BROKER, "AS-block", "N1")
        assert list_causes(desks.node, BROKER, current_time(UTC) + timedelta(hours=1)) == []
        [one] = read_touches(desks.node, INVESTOR)
        assert (one.cause, one.counterparty, one.reference) == ("unconfirmed", BROKER, "M1")
        skip(desks, hours=hours)
        await confirm(desks)
        assert desks.statuses() == ["MAGR"]
        assert [list_causes(desks.node, lei) for lei in (BROKER, INVESTOR, RIVAL)] == [causes, causes, []]


@pytest.mark.parametrize(("minutes", "causes"), [(5, []), (20, ["price"])])
async def test_a_mismatch_that_passes_at_once_is_none(tmp_path: Path, minutes: int, causes: list[str]):
    async with open_desks(tmp_path) as desks:
        await desks.state(BROKER, "AS-block", "N1")
        await desks.state(INVESTOR, "J", "M1", block=replace(BLOCK, price=BLOCK.price + 1))
        assert list_causes(desks.node, BROKER) == ["price"]
        skip(desks, minutes=minutes)
        await desks.state(INVESTOR, "J", "M2", action=REPLACE, earlier="M1")
        await confirm(desks)
        assert (desks.statuses(), list_causes(desks.node, BROKER)) == (["MAGR"], causes)


@pytest.mark.parametrize(("hours", "causes"), [(1, []), (24, ["consent"])])
async def test_a_request_counts_if_it_outlasts_its_day(tmp_path: Path, hours: int, causes: list[str]):
    async with open_desks(tmp_path) as desks:
        await agree(desks)
        await desks.state(INVESTOR, "J", "M2", action=CANCEL, earlier="M1")
        assert list_causes(desks.node, BROKER, current_time(UTC)) == []
        skip(desks, hours=hours)
        await desks.accept(BROKER, "P", "", "M2")
        assert (desks.statuses(), list_causes(desks.node, BROKER)) == (["CANA"], causes)


async def test_a_signed_deadline_comes_before_the_end_of_the_day(tmp_path: Path):
    scene = in_folder(tmp_path, MemoryLedger(), deadlines={"remind_at": ["16:00"]})
    async with running(scene):
        await scene.sp1.arrives("broker", report("B1"))
        await scene.settled()
        for node in scene.nodes.values():
            node.clock = lambda: epoch_microseconds() + 3_600_000_000
        await until(
            lambda: list_causes(scene.sp1, BROKER, current_time(UTC) + timedelta(hours=1)) == ["unsent"]
        )


async def test_only_its_firm_counts_a_custodians_objection(tmp_path: Path):
    async with open_desks(tmp_path) as desks:
        await agree(desks)
        rows = desks.node.rows("SELECT institution, reference FROM instruction")
        for code in ("SETT//PENF", "MTCH//MACH"):
            await desks.node.arrives("manager-custodian", status(dict(rows)[INVESTOR], code))
            await desks.scene.settled()
            assert [list_causes(desks.node, lei) for lei in (INVESTOR, BROKER)] == [["custodian"], []]


async def test_a_rejection_joins_the_trade_that_is_sent_again(tmp_path: Path):
    async with running(in_folder(tmp_path, MemoryLedger())) as scene:
        for commission in ("50000", "50001"):
            await scene.sp2.arrives(
                "investor", file(block("A1", order="T1", fund="F9", commission=commission))
            )
        await scene.settled()
        [one] = read_touches(scene.sp2, INVESTOR)
        assert (one.cause, one.subject, one.counterparty, one.trade) == ("unknown_fund", "F9", BROKER, None)
        await scene.sp1.arrives("broker", report("B1", order="T1"))
        await scene.sp2.arrives("investor", file(block("A2", order="T1")))
        await scene.settled()
        [one] = read_touches(scene.sp2, INVESTOR)
        assert (one.cause, one.reference) == ("unknown_fund", "A2")
        assert list_causes(scene.sp2, BROKER) == list_causes(scene.sp2, RIVAL) == []


async def test_causes_are_ranked_and_an_operator_needs_access_for_more_than_counts(tmp_path: Path):
    async with running(in_folder(tmp_path, MemoryLedger())) as scene, viewing(scene.sp2) as seen:
        for name, commission in (("1", "56910"), ("2", "56911")):
            await scene.sp1.arrives("broker", report(f"B{name}", order=f"T{name}"))
            await scene.sp2.arrives(
                "investor", file(block(f"A{name}", order=f"T{name}", commission=commission))
            )
        await scene.sp2.arrives("investor", file(block("A3", fund="SECRET"), block("A4", fund="SECRET")))
        await scene.settled()
        found = await call_operation(scene.sp2, "get_touches", person().rights, last="2026-11-20")
        assert (found["trades"], found["messages"], found["straight_through_share"]) == (2, 2, "0.2500")
        ranked = [(one["cause"], one["touches"], one["cure_kind"]) for one in found["causes"]]
        assert ranked == [("unknown_fund", 2, "alias"), ("rounding", 1, "tolerance")]
        with pytest.raises(HttpError):
            await call_operation(scene.sp2, "get_touches", person().rights, last="0001-01-01")
        page = await seen.text("/reports")
        assert ("<h1>25% went straight" in page, page.count('href="/#cures"')) == (True, 2)

        operator = person("operator", "", "operate")
        for shown in (RIVAL, INVESTOR):
            rights = replace(operator.rights, shown=frozenset({shown}))
            page = await seen.text("/touches", operator.model_copy(update={"rights": rights}))
            assert all(text in page for text in ("25%", "Unknown fund code"))
            assert [text in page for text in ("SECRET", "Broker")] == [shown == INVESTOR] * 2


async def test_the_trend_falls_to_zero_after_a_cure(tmp_path: Path):
    days = [date(2026, 11, day) for day in range(16, 21)]
    touches = [Touch(TouchCause.ROUNDING, BROKER, days[number % 2], f"T{number}", "") for number in range(6)]
    async with open_desks(tmp_path) as desks:
        with open_reader(desks.node) as view:
            found = build_touch_report(
                view, INVESTOR, DateRange(days[0], days[-1]), touches, dict.fromkeys(days, 4)
            )
    assert (found.straight_through, found.causes[0].trend.earlier, found.causes[0].trend.later) == (14, 3, 0)


async def test_reports_advises_a_rule_for_a_member_but_none_for_a_guest(tmp_path: Path):
    day, guest = date(2026, 11, 20), "GUEST6E7C6F8LVQO7638"
    touches = [Touch(TouchCause.UNAFFIRMED, one, day, one, "") for one in (INVESTOR, guest)]
    async with open_desks(tmp_path) as desks:
        with open_reader(desks.node) as view:
            found = build_touch_report(view, BROKER, DateRange(day, day), touches, {day: 2})
    advice = {one.counterparty_lei: ("auto_affirm" in one.cure.en, one.cure_kind) for one in found.causes}
    assert advice == {INVESTOR: (True, "agreeing_rule"), guest: (False, None)}


def test_every_action_has_a_cause():
    assert set(CAUSES_BY_ACT) == set(Act)
