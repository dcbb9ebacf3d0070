"""A bust or correction changes the report with the execution that it cites, or else holds its trade."""

import pytest
from scenes.nodes.desk_scene import open_desks
from scenes.nodes.network_setup import BROKER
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

FIRST_FILL = (THURSDAY, "17=F1|39=1|151=400|14=300")
RECURS, GOES_ON = (FRIDAY, "37=B1|17=E7"), (FRIDAY, "37=B1|11=O1|17=E7|14=1000|425=300|426=1000")
TODAY, UNDATED = "75=20261120|64=20261125|60=20261120-07:00:00", "75=|64=20261125|60=20261120-07:00:00"
PART = "17=E2|19=F1|150=H|39=4|14=400"
OTHER_REPORT, SAME_QUANTITY = "belongs to your report E1 of 2026-11-19", "repeats its total quantity"
FRIDAYS_FILL = (FRIDAY, "37=B1|17=F1|39=1|151=100|14=200")

CHANGES = {  # the reports after Thursday's two, the last one's rejection, and the instructions of both days
    "a bust of a fill": ([(THURSDAY, PART)], "", [300]),
    "it has today's date": ([(THURSDAY, PART, TODAY)], OTHER_REPORT, [300]),
    "it has no date": ([(THURSDAY, PART, UNDATED)], "send the trade date", [300]),
    "the OrderID recurs": ([RECURS, (THURSDAY, PART, UNDATED)], OTHER_REPORT, [300]),
    "and there is no ClOrdID": ([RECURS, (THURSDAY, PART, UNDATED, "11=")], OTHER_REPORT, []),
    "and today's totals are repeated": (
        [RECURS, (THURSDAY, PART, UNDATED, "11=|14=300")],
        OTHER_REPORT,
        [300],
    ),
    "and the whole report is busted": ([RECURS, (THURSDAY, BUST, TODAY)], OTHER_REPORT, [300]),
    "and the cited fill is today's": ([RECURS, (*RECURS, PART, UNDATED, "14=100")], "", [700]),
    "the fill's ExecID recurs too": ([FRIDAYS_FILL, RECURS, (*RECURS, PART, "11=|14=100")], "", [700]),
    "and nothing tells the days apart": (
        [FRIDAYS_FILL, RECURS, (*RECURS, PART, UNDATED, "11=|14=100")],
        OTHER_REPORT,
        [],
    ),
    "a correction of the trade date": ([(THURSDAY, CORRECT, TODAY)], OTHER_REPORT, [300]),
    "a correction with a new OrderID": ([(THURSDAY, CORRECT, "37=B9|6=990")], OTHER_REPORT, [300]),
    "a new OrderID and no ClOrdID": ([(THURSDAY, CORRECT, "37=B9|11=|14=50")], "", [300, 700]),
    "a new OrderID on another day": ([(THURSDAY, CORRECT, TODAY, "37=B9|14=50")], "", [300, 700]),
    "a fill that only cites one": ([(THURSDAY, TODAY, "17=E2|19=E1|14=50")], "", [300, 700]),
    "a bust with unchanged totals": ([(THURSDAY, "17=E2|19=E1|150=H")], SAME_QUANTITY, [300]),
    "a correction with unchanged totals": ([(THURSDAY, CORRECT)], "", [300, 700]),
    "a bust that the report has already": ([(THURSDAY, "17=E2|19=F0|150=H")], "", [300, 700]),
    "a bust's resend with its fill's ExecID": ([(THURSDAY, "19=E1|150=H|97=Y")], "", [300, 700]),
    "a bust as in FIX 4.2": ([(THURSDAY, BUST, "150=F|20=1")], "", [300]),
    "a bust with both marks": ([(THURSDAY, BUST, "20=1")], "", [300]),
    "a part's bust as in FIX 4.2": ([(THURSDAY, PART, "150=F|20=1|39=1|151=300")], "", [300]),
    "a part's bust with both marks": ([(THURSDAY, PART, "20=1|39=1|151=300")], "", [300]),
}


@pytest.mark.parametrize("name", CHANGES)
async def test_a_change_stops_the_trade_that_it_cites(tmp_path, name):
    later, rejection, instructed = CHANGES[name]
    async with open_desks(tmp_path) as desks:
        for parts in (FIRST_FILL, (THURSDAY,), *later):
            await desks.send(BROKER, "8", report(*parts))
        await book(desks, "O1", "O2")
        assert [rejection in one for one in list_rejected(desks)] == [True] * bool(rejection)
        assert list_instructed(desks) == instructed


@pytest.mark.parametrize("day", [TODAY, UNDATED])
@pytest.mark.parametrize("is_burst", [False, True])
async def test_a_multi_day_orders_bust_of_an_earlier_day_holds_that_day(tmp_path, day, is_burst):
    days = (FIRST_FILL, (THURSDAY, "150=3|39=3|151=300|425=700|426=1000"), GOES_ON)
    raws = [report(*parts, "59=1") for parts in (*days, (*GOES_ON, PART, day, "14=700"))]
    async with open_desks(tmp_path) as desks:
        for together in [raws] if is_burst else [[one] for one in raws]:
            await desks.send(BROKER, "8", *together)
        await book(desks, "O1")
        assert ([OTHER_REPORT in one for one in list_rejected(desks)], list_instructed(desks)) == ([True], [])


async def test_an_instructed_trade_gets_an_item(tmp_path):
    async with open_desks(tmp_path) as desks:
        await desks.send(BROKER, "8", report(THURSDAY))
        await book(desks, "O1")
        await desks.send(BROKER, "8", report(THURSDAY, CORRECT, TODAY))
        assert (list_instructed(desks), len([one for one in desks.queue(BROKER) if one.conflict])) == (
            [700],
            1,
        )


async def test_a_trade_date_is_corrected_by_a_bust_and_a_new_report(tmp_path):
    async with open_desks(tmp_path) as desks:
        moved = (FRIDAY, "37=B1|11=O2")
        for parts in (
            (*moved, "75=20261119"),
            (*moved, CORRECT),
            (*moved, BUST, "17=E3|75=20261119"),
            (*moved, "17=E4"),
        ):
            await desks.send(BROKER, "8", report(*parts))
        await book(desks, "O2")
        assert list_instructed(desks) == [300]


async def test_the_hold_ends_when_the_change_comes_again_with_its_date(tmp_path):
    async with open_desks(tmp_path) as desks:
        for parts in ((THURSDAY,), (THURSDAY, CORRECT, "6=990", TODAY), (THURSDAY, CORRECT, "6=990")):
            await desks.send(BROKER, "8", report(*parts))
        await book(desks, "O1", price=990)
        assert list_instructed(desks) == [700]


async def test_a_correction_of_the_asset_manager_holds_the_first_ones_trade(tmp_path):
    async with open_desks(tmp_path) as desks:
        await desks.send(BROKER, "8", report(THURSDAY), report(THURSDAY, CORRECT, "448=RIVLJPJT"))
        await book(desks, "O1")
        assert ([OTHER_REPORT in one for one in list_rejected(desks)], list_instructed(desks)) == ([True], [])
