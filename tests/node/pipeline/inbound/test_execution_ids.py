"""An ExecID is unique only within a day, so a broker's reports of two days may share one."""

import re

import pytest
from scenes.nodes.desk_scene import open_desks
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.trading.two_days import (
    BUST,
    CORRECT,
    FRIDAY,
    THURSDAY,
    book,
    list_instructed,
    list_rejected,
    report,
)
from simulated_desks import DESK_CLIENTS

REPORTS = {  # the reports after Thursday's, whether one is rejected, and how many are accepted in all
    "another order on another day": ([(FRIDAY,)], False, 2),
    "its resend": ([(FRIDAY,), (FRIDAY, "97=Y")], False, 2),
    "a resend of the first": ([(FRIDAY,), (THURSDAY, "97=Y")], False, 2),
    "the order's number recurs too": ([(FRIDAY, "37=B1")], False, 2),
    "equal figures": ([(FRIDAY, "14=700")], False, 2),
    "a third day": ([(FRIDAY,), (FRIDAY, "37=B3|11=O3|75=20261118|64=20261120")], False, 3),
    "a later day's correction of another order": (
        [(THURSDAY, "17=E5|37=B3|11=O3"), (THURSDAY, "19=E5|150=G|37=B3|11=O3|6=990")],
        False,
        3,
    ),
    "a report after a correction with its ExecID": (
        [(THURSDAY, CORRECT, "6=990"), (THURSDAY, "17=E2|37=B3|11=O3")],
        False,
        3,
    ),
    "another order on the same day": ([(THURSDAY, "37=B2|11=O2")], True, 1),
    "other figures on the same day": ([(THURSDAY, "14=300")], True, 1),
    "all numbers and figures recur": ([(THURSDAY, "75=20261120|64=20261125")], False, 2),
    "a correction with its own fill's ExecID": ([(THURSDAY, CORRECT, "17=E1|6=990")], False, 2),
    "its resend after another": (
        [(THURSDAY, CORRECT, one) for one in ("17=E1|6=990", "6=980", "17=E1|6=990|97=Y")],
        False,
        3,
    ),
}


@pytest.mark.parametrize("is_burst", [False, True])
@pytest.mark.parametrize("name", REPORTS)
async def test_an_execid_may_recur_on_another_day_only(tmp_path, name, is_burst):
    later, is_rejected, accepted = REPORTS[name]
    raws = [report(*parts) for parts in ((THURSDAY,), *later)]
    async with open_desks(tmp_path) as desks:
        for together in [raws] if is_burst else [[one] for one in raws]:
            await desks.send(BROKER, "8", *together)
        assert ["used for other content" in one for one in list_rejected(desks)] == [True] * is_rejected
        assert desks.node.rows("SELECT COUNT(*) FROM outcome WHERE kind = 'receipt'") == [(accepted,)]


BUSTS = {  # Friday's report, the bust, and the quantities that are then cancelled
    "Thursday's": ((FRIDAY,), (THURSDAY,), [700]),
    "Friday's": ((FRIDAY,), (FRIDAY,), [300]),
    "Thursday's, if the OrderID recurs": ((FRIDAY, "37=B1"), (THURSDAY,), [700]),
    "Friday's, if the OrderID recurs": ((FRIDAY, "37=B1"), (FRIDAY, "37=B1"), [300]),
    "without a date": ((FRIDAY, "37=B1|17=E7"), (THURSDAY, "75="), [700]),
    "Friday's, by its ClOrdID": ((FRIDAY, "37=B1"), (FRIDAY, "37=B1|75="), [300]),
    "Thursday's, by its ClOrdID": ((FRIDAY, "37=B1"), (THURSDAY, "75="), [700]),
    "with the day of the bust": ((FRIDAY,), (THURSDAY, "75=20261120|11="), [700]),
    "of another fill, with the day of the bust": ((FRIDAY,), (THURSDAY, "75=20261120|19=E0"), [700]),
    "of a working order with Thursday's OrderID": ((FRIDAY, "37=B1|39=1|151=100"), (FRIDAY, "37=B1"), []),
}


@pytest.mark.parametrize("name", BUSTS)
async def test_a_bust_cancels_only_its_own_order(tmp_path, name):
    friday, bust, cancelled = BUSTS[name]
    async with open_desks(tmp_path) as desks:
        await desks.send(BROKER, "8", report(THURSDAY), report(*friday))
        await book(desks, "O1", *["O2"] * bool(cancelled))
        await desks.send(BROKER, "8", report(*bust[:1], BUST, *bust[1:]))
        await desks.accept(INVESTOR, "AT", "Y", "E2")
        assert list_instructed(desks, "CANC") == cancelled


@pytest.mark.parametrize("number", ["37=B1", "37=B2"])
async def test_a_bust_leaves_another_days_waiting_report_alone(tmp_path, monkeypatch, number):
    waits = DESK_CLIENTS["broker-desk-fix"].model_copy(update={"unknown_code_wait_seconds": 3600})
    monkeypatch.setitem(DESK_CLIENTS, waits.name, waits)
    async with open_desks(tmp_path) as desks:
        for parts in ((THURSDAY,), (FRIDAY, number, "48=1130|22=8|55=1130"), (THURSDAY, BUST)):
            await desks.send(BROKER, "8", report(*parts))
        assert (desks.statuses(), desks.node.rows("SELECT COUNT(*) FROM waiting_message")) == (
            ["CANC"],
            [(1,)],
        )


@pytest.mark.parametrize(
    ("bust", "days"),
    [("11=", ["2026-11-20"]), ("75=", ["2026-11-20"]), ("11=|75=", ["2026-11-19", "2026-11-20"])],
)
async def test_a_bust_ends_one_waiting_report_at_most(tmp_path, monkeypatch, bust, days):
    waits = DESK_CLIENTS["broker-desk-fix"].model_copy(update={"unknown_code_wait_seconds": 3600})
    monkeypatch.setitem(DESK_CLIENTS, waits.name, waits)
    async with open_desks(tmp_path) as desks:
        for parts in ((THURSDAY,), (FRIDAY, "37=B1"), (THURSDAY, BUST, bust)):
            await desks.send(BROKER, "8", report(*parts, "48=1130|22=8|55=1130"))
        rows = map(str, desks.node.rows("SELECT * FROM waiting_message"))
        waiting = "".join(one for one in rows if '"kinds":["execution_notice"]' in one)
        assert sorted(set(re.findall(r'"trade_date":"([\d-]+)"', waiting))) == days


@pytest.mark.parametrize("change", [f"{BUST}|11=", f"{CORRECT}|6=990|11=", f"{CORRECT}|6=x|11="])
async def test_a_change_that_fits_two_days_is_rejected_and_holds_both(tmp_path, change):
    async with open_desks(tmp_path) as desks:
        for parts in ((THURSDAY,), (FRIDAY, "37=B1"), (FRIDAY, "37=B1|75=", change)):
            await desks.send(BROKER, "8", report(*parts))
        await book(desks, "O1", "O2")
        assert (len(list_rejected(desks)), list_instructed(desks)) == (1, [])


async def test_an_undated_correction_finds_its_day_by_its_clordid(tmp_path):
    async with open_desks(tmp_path) as desks:
        for parts in ((THURSDAY,), (FRIDAY, "37=B1"), (FRIDAY, "37=B1|75=", CORRECT, "6=990")):
            await desks.send(BROKER, "8", report(*parts))
        await book(desks, "O1")
        await book(desks, "O2", price=990)
        assert (list_rejected(desks), list_instructed(desks)) == ([], [300, 700])


async def test_a_rejection_cites_the_brokers_own_execid(tmp_path):
    async with open_desks(tmp_path) as desks:
        await desks.send(BROKER, "8", report(THURSDAY), report(FRIDAY))
        answers = await desks.send(BROKER, "8", report(FRIDAY, "37=B3|11=O3"))
        assert "|379=E1|" in answers["broker-desk-fix"]


async def test_two_days_busts_may_share_an_execid(tmp_path):
    async with open_desks(tmp_path) as desks:
        for parts in ((THURSDAY,), (FRIDAY,), (THURSDAY, BUST), (FRIDAY, BUST)):
            await desks.send(BROKER, "8", report(*parts))
        assert (desks.statuses(), list_rejected(desks)) == (["CANC", "CANC"], [])


async def test_a_late_resend_does_not_undo_a_correction(tmp_path):
    async with open_desks(tmp_path) as desks:
        for parts in ((THURSDAY,), (FRIDAY,), (FRIDAY, CORRECT, "6=990"), (FRIDAY, "97=Y")):
            await desks.send(BROKER, "8", report(*parts))
        await book(desks, "O2", price=990)
        assert list_instructed(desks) == [300]


@pytest.mark.parametrize(
    "faulty",
    [
        f"{BUST}|54=2",
        f"{BUST}|14=x",
        f"{CORRECT}|39=1|151=100|6=x",
        f"{CORRECT}|6=x",
        f"{CORRECT}|19=E0|6=-5",
    ],
    ids=["another side", "no total", "an order that goes on", "a complete order", "an earlier fill"],
)
@pytest.mark.parametrize(("day", "other"), [(THURSDAY, 300), (FRIDAY, 700)], ids=["Thursday", "Friday"])
@pytest.mark.parametrize("number", ["37=B1", "37=B2"])
async def test_a_rejected_change_holds_only_its_own_trade(tmp_path, faulty, day, other, number):
    async with open_desks(tmp_path) as desks:
        await desks.send(BROKER, "8", report(THURSDAY), report(FRIDAY, number))
        await desks.send(BROKER, "8", report(day, *[number] * (day == FRIDAY), faulty))
        assert len(list_rejected(desks)) == 1
        await book(desks, "O1", "O2")
        assert list_instructed(desks) == [other]


LATER = {  # a multi-day order's report after Thursday, and the instructions
    "a bust of the whole day": ((THURSDAY, "19=E1|150=H|39=3|151=4000|14=1000|425=0|426=0"), []),
    "a bust of a part": ((THURSDAY, "19=E1|150=H|39=3|151=3600|14=1400|425=400|426=1000"), []),
    "a bust of Friday's only fill": ((FRIDAY, "19=E9|150=H|39=3|151=3300|14=1700|425=0"), [700]),
    "the order's end on Friday": ((FRIDAY, "150=4|39=4|14=1700|425=0|426=0"), [700]),
}


@pytest.mark.parametrize("name", LATER)
async def test_a_multi_day_orders_bust_stops_only_its_own_day(tmp_path, name):
    later, instructed = LATER[name]
    async with open_desks(tmp_path) as desks:
        await desks.send(BROKER, "8", report(THURSDAY, "150=3|39=3|151=3300|59=1|14=1700|425=700|426=1000"))
        await desks.send(BROKER, "8", report(*later, "37=B1|11=O1|17=E2|59=1"))
        await book(desks, "O1")
        assert (list_rejected(desks), list_instructed(desks)) == ([], instructed)
