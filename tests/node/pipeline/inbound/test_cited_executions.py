"""A bust or correction changes the report with the execution that it cites, or else holds its trade."""

import pytest
from desk_messages import CANCEL
from scenes.nodes.desk_scene import open_desks
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.trading.two_days import (
    BUST,
    CORRECT,
    FRIDAY,
    FUND,
    THURSDAY,
    TRADES,
    book,
    list_instructed,
    list_rejected,
    report,
)

FIRST_FILL = (THURSDAY, "17=F1|39=1|151=400|14=300")
RECURS, GOES_ON = (FRIDAY, "37=B1|17=E7"), (FRIDAY, "37=B1|11=O1|17=E7|14=1000|425=300|426=1000")
TODAY, UNDATED = "75=20261120|64=20261125|60=20261120-07:00:00", "75=|64=20261125|60=20261120-07:00:00"
PART = "17=E2|19=F1|150=H|39=4|14=400"
KEEPS, UNSENT = "17=E2|19=F1|150=H", "19=F0|39=1|151=300"
WEDNESDAY = (THURSDAY, "75=20261118|64=20261120|60=20261118-06:00:00|11=O0")
OTHER_REPORT, SAME_QUANTITY = "may belong to your trade of 2026-11-19", "have not moved as the cited fill"
BOTH_DAYS = "fits your trades of 2026-11-19, 2026-11-20"
KDDI = "48=JP3496400007"
FRIDAYS_FILL = (FRIDAY, "37=B1|17=F1|39=1|151=100|14=200")

CHANGES = {  # the reports after Thursday's two, the last one's rejection, and the instructions of both days
    "a bust of a fill": ([(THURSDAY, PART)], "", [300]),
    "it has today's date": ([(THURSDAY, PART, TODAY)], "", [300]),
    "it has no date": ([(THURSDAY, PART, UNDATED)], "", [300]),
    "the OrderID recurs": ([RECURS, (THURSDAY, PART, UNDATED)], "", [300]),
    "and there is no ClOrdID": ([RECURS, (THURSDAY, PART, UNDATED, "11=")], "", [300]),
    "and today's totals are repeated": (
        [RECURS, (THURSDAY, PART, UNDATED, "11=|14=300")],
        "",
        [300],
    ),
    "and the whole report is busted": ([RECURS, (THURSDAY, BUST, TODAY)], "", [300]),
    "and the cited fill is today's": ([RECURS, (*RECURS, PART, UNDATED, "14=100")], "", [700]),
    "the fill's ExecID recurs too": ([FRIDAYS_FILL, RECURS, (*RECURS, PART, "11=|14=100")], BOTH_DAYS, []),
    "but the ClOrdID does not": ([FRIDAYS_FILL, RECURS, (*RECURS, PART, "14=100")], "", [700]),
    "and nothing tells the days apart": (
        [FRIDAYS_FILL, RECURS, (*RECURS, PART, UNDATED, "11=|14=100")],
        BOTH_DAYS,
        [],
    ),
    "a fill that was not sent": ([(THURSDAY, PART, TODAY, "19=F0|39=1|151=300")], OTHER_REPORT, [300]),
    "and an older order had its ExecID": (
        [(*WEDNESDAY, "17=F0|39=1|151=400|14=300"), (*WEDNESDAY, "17=E0"), (THURSDAY, PART, TODAY, UNSENT)],
        "trades of 2026-11-18, 2026-11-19",
        [300],
    ),
    "and another ClOrdID": ([(THURSDAY, PART, TODAY, "19=F0|39=1|151=300|11=O9")], "", [300, 700]),
    "and no ClOrdID": ([(THURSDAY, PART, TODAY, "19=F0|39=1|151=300|11=")], "", [300, 700]),
    "and another security": ([(THURSDAY, PART, TODAY, "19=F0|39=1|151=300", KDDI)], "", [300, 700]),
    "and an earlier date": ([(THURSDAY, PART, "19=F0|39=1|151=300|75=20261118")], "", [300, 700]),
    "the undated bust of another order's only fill": (
        [(*FRIDAYS_FILL, KDDI, "17=F2"), (*FRIDAYS_FILL, KDDI, BUST, UNDATED, "19=F2")],
        "",
        [300, 700],
    ),
    "a correction of the trade date": ([(THURSDAY, CORRECT, TODAY)], OTHER_REPORT, [300]),
    "a correction with a new OrderID": ([(THURSDAY, CORRECT, "37=B9|6=990")], "", [300]),
    "and its ExecID has recurred": (
        [(FRIDAY,), (FRIDAY, CORRECT, "37=B9|6=990")],
        "",
        [700],
    ),
    "a new OrderID and no ClOrdID": ([(THURSDAY, CORRECT, "37=B9|11=|14=50")], "", [300]),
    "other numbers altogether": ([(THURSDAY, PART, "37=B0|11=O0|14=50")], "", [300]),
    "a new OrderID on another day": ([(THURSDAY, CORRECT, TODAY, "37=B9|14=50")], "", [300]),
    "a fill that only cites one": ([(THURSDAY, TODAY, "17=E2|19=E1|14=50")], "", [300, 700]),
    "a bust with unchanged totals": ([(THURSDAY, "17=E2|19=E1|150=H")], SAME_QUANTITY, [300]),
    "the report has overtaken a fill's bust": ([(THURSDAY, KEEPS)], "", [300, 700]),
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
async def test_a_multi_day_orders_bust_of_an_earlier_day_changes_that_day(tmp_path, day, is_burst):
    days = (FIRST_FILL, (THURSDAY, "150=3|39=3|151=300|425=700|426=1000"), GOES_ON)
    raws = [report(*parts, "59=1") for parts in (*days, (*GOES_ON, PART, day, "14=700"))]
    async with open_desks(tmp_path) as desks:
        for together in [raws] if is_burst else [[one] for one in raws]:
            await desks.send(BROKER, "8", *together)
        await book(desks, "O1")
        assert (list_rejected(desks), list_instructed(desks)) == ([], [])


TODAYS_FILL = (*GOES_ON, "17=F1|39=1|151=100|14=800|425=100")
LATE_BUST = (*GOES_ON, PART, "14=700")
WORKING = {  # Thursday's last report, Friday's reports, and whether Thursday's instructed trade gets an item
    "booked while it works": ("39=1|151=300", [(THURSDAY, PART, TODAY, "39=1|151=600")], True),
    "it has ended on Friday": ("39=1|151=300", [GOES_ON, LATE_BUST], True),
    "the cited fill was not sent": ("39=1|151=300", [GOES_ON, (*LATE_BUST, "19=F0")], True),
    "but Friday's totals change": ("39=1|151=300", [GOES_ON, (*LATE_BUST, "19=F0|14=900|425=200")], False),
    "another security": ("39=1|151=300", [(THURSDAY, PART, TODAY, "39=1|151=600", KDDI)], False),
    "another ClOrdID": ("39=1|151=300", [(THURSDAY, PART, TODAY, "39=1|151=600|11=O9")], True),
    "another order's report": ("37=B8", [(THURSDAY, PART, TODAY, "39=1|151=600")], False),
    "the ExecID recurs": ("150=3|39=3", [TODAYS_FILL, GOES_ON, LATE_BUST], True),
    "and Friday's totals change": (
        "150=3|39=3",
        [TODAYS_FILL, GOES_ON, (*LATE_BUST, "14=900|425=200")],
        False,
    ),
    "and that bust is resent": (
        "150=3|39=3",
        [TODAYS_FILL, GOES_ON, (*LATE_BUST, "14=900|425=200"), (*LATE_BUST, "14=900|425=200|97=Y")],
        False,
    ),
    "and Friday has no report yet": (
        "150=3|39=3",
        [TODAYS_FILL, (*LATE_BUST, "39=1|151=50|14=750|425=50")],
        False,
    ),
}


@pytest.mark.parametrize("name", WORKING)
async def test_a_change_with_todays_date_reaches_an_earlier_days_booking(tmp_path, name):
    last, later, has_item = WORKING[name]
    async with open_desks(tmp_path) as desks:
        await desks.send(BROKER, "8", report(*FIRST_FILL), report(THURSDAY, last))
        await book(desks, "O1")
        for parts in later:
            await desks.send(BROKER, "8", report(*parts))
        items = [one for one in desks.queue(INVESTOR) if one.conflict or one.cause == "consent"]
        assert (list_instructed(desks), len(items)) == ([700], has_item)


async def test_a_change_that_is_sent_with_the_earlier_days_report_finds_it(tmp_path):
    async with open_desks(tmp_path) as desks:
        await desks.send(BROKER, "8", report(THURSDAY), report(THURSDAY, PART, TODAY, UNSENT))
        await book(desks, "O1")
        assert ([OTHER_REPORT in one for one in list_rejected(desks)], list_instructed(desks)) == ([True], [])


async def test_a_cancelled_trades_report_does_not_stop_its_rebooking_on_another_day(tmp_path):
    async with open_desks(tmp_path) as desks:
        await desks.send(BROKER, "8", report(THURSDAY))
        await book(desks, "O1")
        await desks.state(INVESTOR, "J", "X1", block=TRADES["O1"], order="O1", action=CANCEL, earlier="JO1")
        await desks.state(BROKER, "AK", "X2", block=TRADES["O1"], fund=FUND, action=CANCEL, earlier="CO1")
        await desks.send(BROKER, "8", report(THURSDAY, CORRECT, TODAY))
        assert (list_instructed(desks, "CANC"), list_rejected(desks)) == ([700], [])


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
        for parts in ((THURSDAY,), (THURSDAY, CORRECT, "19=F0|6=990", TODAY), (THURSDAY, CORRECT, "6=990")):
            await desks.send(BROKER, "8", report(*parts))
        await book(desks, "O1", price=990)
        assert list_instructed(desks) == [700]


MISDATED, STAYS_OPEN = (THURSDAY, PART, TODAY, "19=F0"), "39=1|151=300"
RESENDS = {  # a rejected change, the next report, and whether the rejection then stays in the queue
    "the same ExecID": (MISDATED, (THURSDAY, PART), False),
    "a new ExecID": (MISDATED, (THURSDAY, PART, "17=E3"), False),
    "it had no date": (
        (THURSDAY, CORRECT, "19=F0|6=990", UNDATED),
        (THURSDAY, CORRECT, "6=990|17=E3"),
        False,
    ),
    "the order stays open": ((*MISDATED, STAYS_OPEN), (THURSDAY, PART, STAYS_OPEN, "17=E3"), False),
    "nothing remains": ((THURSDAY, "17=E2|19=E1|150=H"), (THURSDAY, BUST, "17=E3"), False),
    "a new trade with its figures": (MISDATED, (THURSDAY, TODAY, "17=E3|14=400"), True),
    "the old totals again": (MISDATED, (THURSDAY, "17=E3|150=3|39=3"), True),
}


@pytest.mark.parametrize("name", RESENDS)
async def test_an_accepted_change_of_the_held_report_ends_the_rejection(tmp_path, name):
    rejected, later, stays = RESENDS[name]
    async with open_desks(tmp_path) as desks:
        for parts in (FIRST_FILL, (THURSDAY,), rejected, later):
            await desks.send(BROKER, "8", report(*parts))
        items = [one for one in desks.queue(BROKER) if one.cause == "rejected"]
        assert (len(list_rejected(desks)), len(items)) == (1, stays)


async def test_a_correction_of_the_asset_manager_holds_the_first_ones_trade(tmp_path):
    async with open_desks(tmp_path) as desks:
        await desks.send(BROKER, "8", report(THURSDAY), report(THURSDAY, CORRECT, "448=RIVLJPJT"))
        await book(desks, "O1")
        assert ([OTHER_REPORT in one for one in list_rejected(desks)], list_instructed(desks)) == ([True], [])


@pytest.mark.parametrize("again", ["34=9", "34=9|97=Y"])
async def test_a_working_orders_bust_may_come_again_after_its_last_report(tmp_path, again):
    bust = (THURSDAY, KEEPS, "39=1|151=300")
    async with open_desks(tmp_path) as desks:
        for parts in (FIRST_FILL, bust, (THURSDAY, "150=3|39=3"), (*bust, again)):
            await desks.send(BROKER, "8", report(*parts))
        await book(desks, "O1")
        assert (list_rejected(desks), list_instructed(desks)) == ([], [700])
