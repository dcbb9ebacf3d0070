"""Only a fill's own time dates a trade, never that of a correction or of a "done for day" report."""

from dataclasses import replace
from datetime import date
from pathlib import Path

import pytest
from scenes.messages.mapping_scene import fix_bytes
from scenes.nodes.desk_scene import BLOCK, Desks, open_desks, write
from scenes.nodes.network_setup import BROKER, INVESTOR

from node.consortium.setup.shipped_markets import with_shipped_markets

FUND = next(iter(BLOCK.funds))
APPLE = "48=US0378331005|15=USD|30=XNAS"
# In New York: 14:00, 21:00 and 21:30 on Thursday 19 November, and 10:00 on Friday.
DAY, NIGHT, LATE, NEXT = (f"60=202611{one}:00" for one in ("19-19:00", "20-02:00", "20-02:30", "20-15:00"))
THURSDAY, FRIDAY = "75=20261119", "75=20261120"
FILL, PART = "17=E1|150=F|39=2", "17=E1|150=F|39=1|151=300"
DONE, FIX = "17=L|150=3|39=3", "17=L|150=G|39=2|19=E1|14=110"
OPEN, OF_THURSDAY, OF_FRIDAY = "next day's session", "for 2026-11-19", "for 2026-11-20"


def report(*parts: str) -> bytes:
    usual = (
        f"35=8|49=FIRM|56=YAKUJO|34=1|52=20261120-00:00:00|37=B1|11={BLOCK.order}|453=1|448=ASMGJPJT|447=B"
        f"|452=9|54=1|55=[N/A]|48={BLOCK.isin}|22=4|15=JPY|64={BLOCK.settlement_date:%Y%m%d}|151=0|14=700|6=1000"
    )
    fields = dict(one.split("=") for one in "|".join((usual, *parts)).split("|"))
    return fix_bytes("".join(f"{tag}={value}|" for tag, value in fields.items()))


def list_rejections(desks: Desks) -> list[str]:
    return [one.raw.decode() for one in desks.node.link.sent if b"\x01379=L\x01" in one.raw]


def count_instructions(desks: Desks) -> int:
    return sum(one.raw.count(b":23G:NEWM") for one in desks.node.link.sent if "custodian" in one.client)


ORDERS = {  # an order's reports, and what the rejection of the last one says, if it is rejected
    "a night fill is corrected": ([(FILL, NIGHT, FRIDAY), (FIX, LATE)], ""),
    "it is corrected with its date": ([(FILL, NIGHT, FRIDAY), (FIX, LATE, FRIDAY)], ""),
    "it is corrected on its own day": ([(FILL, NIGHT, FRIDAY), (FIX, NEXT)], ""),
    "an earlier fill of it is corrected": (
        [(FILL, NIGHT, FRIDAY), (FIX, LATE, "19=E0")],
        "trade of 2026-11-20",
    ),
    "it is done for the day": ([(FILL, NIGHT, FRIDAY), (DONE, LATE)], ""),
    "a partial night fill is done": ([(PART, NIGHT, FRIDAY), (DONE, LATE)], OF_FRIDAY),
    "an undated night fill is corrected": ([(FILL, NIGHT), (FIX, LATE)], OPEN),
    "an undated night fill is done": ([(FILL, NIGHT), (DONE, LATE)], OPEN),
    "an undated partial night fill is done": ([(PART, NIGHT), (DONE, LATE)], OPEN),
    "it is done with its date": ([(PART, NIGHT), (DONE, LATE, FRIDAY)], ""),
    "the fill came again with a date": ([(FILL, NIGHT), (FILL, NIGHT, THURSDAY), (FIX, LATE, "19=E0")], ""),
    "a day fill arrives after the night's": ([(PART, NIGHT), (PART, DAY, "17=E0"), (DONE, LATE)], OPEN),
    "a day order goes on at night": ([(FILL, DAY, "17=E0|14=100"), (PART, NIGHT), (DONE, LATE)], OPEN),
    "a day order is done late": ([(PART, DAY), (DONE, LATE)], ""),
    "a day order is corrected late": ([(FILL, DAY), (FIX, LATE)], ""),
    "an order without known fills is done late": ([(DONE, LATE)], ""),
    "a day order is done on the next day": ([(PART, DAY), (DONE, NEXT)], OF_THURSDAY),
    "it has another fill on that day": ([(PART, DAY), (PART, NEXT, "17=E2"), (DONE, NEXT)], ""),
    "the next day's fill overtakes the report": ([(PART, NEXT), (DONE, DAY)], ""),
    "the next day's notice overtakes it": ([(FILL, NEXT), (DONE, DAY)], ""),
    "the first of two days is corrected": (
        [(FILL, DAY), (FILL, NEXT, "17=E2"), (FIX, NEXT)],
        "2026-11-19, 2026-11-20",
    ),
}


@pytest.mark.parametrize("name", ORDERS)
async def test_a_report_is_asked_for_its_date_unless_its_fills_have_the_same(tmp_path: Path, name: str):
    reports, reason = ORDERS[name]
    async with open_desks(tmp_path, plan=with_shipped_markets({})) as desks:
        for parts in reports:
            await desks.send(BROKER, "8", report(APPLE, *parts))
        found = list_rejections(desks)
        assert [reason in one.split("\x0158=")[1] for one in found] == [True] * bool(reason)


async def test_the_rejection_of_a_night_fill_quotes_its_time_as_sent(tmp_path: Path):
    async with open_desks(tmp_path, plan=with_shipped_markets({})) as desks:
        await desks.send(BROKER, "8", report(APPLE, FILL, NIGHT, "17=L"))
        assert ["(was: 20261120-02:00:00)" in one for one in list_rejections(desks)] == [True]


@pytest.mark.parametrize(
    ("fill", "late", "is_held"),
    [
        (FILL, FIX, True),
        (FILL, f"{FIX}|14=700|6=990", True),
        (PART, f"{FIX}|39=1|151=890", True),
        (FILL, DONE, False),
    ],
)
@pytest.mark.parametrize("moment", ["20261119-12:00:00", "20261124-00:10:00"])
async def test_an_undated_correction_stops_the_trade_of_its_fill(tmp_path: Path, fill, late, is_held, moment):
    booked = replace(BLOCK, funds={FUND: 700}, price=1000, buys=True)
    assert booked.trade_date == date(2026, 11, 20)
    async with open_desks(tmp_path) as desks:
        await desks.send(BROKER, "8", report(fill, FRIDAY, "60=20261119-11:00:00"))
        await desks.state(BROKER, "AK", "C", block=booked, fund=FUND, order=BLOCK.order, allocation="J")
        await desks.send(BROKER, "8", report(late, f"60={moment}"))
        await desks.state(INVESTOR, "J", "J", block=booked, order=BLOCK.order)
        assert count_instructions(desks) == (0 if is_held else 2)
        assert len(list_rejections(desks)) == (not is_held and moment > "20261120")


async def test_the_hold_ends_when_the_report_comes_again_with_its_date(tmp_path: Path):
    booked = replace(BLOCK, funds={FUND: 700}, price=1000, buys=True)
    async with open_desks(tmp_path) as desks:
        await desks.send(BROKER, "8", report(FILL, FRIDAY, NIGHT, "14=750"))
        await desks.send(BROKER, "8", report(FIX, "19=E0|14=700", "60=20261124-00:10:00"))
        await desks.state(BROKER, "AK", "C", block=booked, fund=FUND, order=BLOCK.order, allocation="J")
        await desks.state(INVESTOR, "J", "J", block=booked, order=BLOCK.order)
        assert count_instructions(desks) == 0
        await desks.send(BROKER, "8", report(FIX, "19=E0|14=700", "60=20261124-00:10:00", FRIDAY))
        assert count_instructions(desks) == 2


BUST, WORKING_FIX = "17=L|150=H|39=0|19=E1|14=0|6=0|32=700|151=1000", f"{FIX}|39=1|151=300|14=700|6=990"
REFILL = f"{PART}|17=E2"
NIGHTS = {  # an order's reports, and whether 700 shares at 1000 are then held on Friday
    "an undated fill": ([(PART, NIGHT)], False),
    "it is busted": ([(PART, NIGHT), (BUST, LATE)], True),
    "a dated fill is busted": ([(PART, NIGHT, FRIDAY), (BUST, LATE)], True),
    "a fill of the day before is busted": ([(PART, DAY), (BUST, LATE)], False),
    "the bust is dated the day before": ([(PART, NIGHT), (BUST, LATE, THURSDAY)], False),
    "a fill is busted days later": ([(PART, NEXT), (BUST, "60=20261123-15:00:00")], True),
    "a complete order is busted": ([(FILL, NIGHT), (BUST, LATE, "39=4|151=0")], True),
    "a part is busted": ([(PART, NIGHT), (BUST, LATE, "39=1|14=600|6=1000|32=100")], True),
    "the rest covers the trade": (
        [(PART, NIGHT, "14=800"), (BUST, LATE, "39=1|14=700|6=1000|32=100")],
        False,
    ),
    "it is filled again that night": ([(PART, NIGHT), (BUST, LATE), (REFILL, LATE)], False),
    "too little is filled again": ([(PART, NIGHT), (BUST, LATE), (REFILL, LATE, "14=600")], True),
    "the price is corrected": ([(PART, NIGHT), (WORKING_FIX, LATE)], True),
    "so it is while a cancellation is pending": ([(PART, NIGHT), (WORKING_FIX, LATE, "39=6")], True),
    "the order then goes on": ([(PART, NIGHT), (WORKING_FIX, LATE), (REFILL, NEXT, "14=800|6=990")], True),
    "a done order is corrected": (
        [(PART, NIGHT), (DONE, LATE, "17=D"), (FIX, LATE, "39=3|14=700|6=990")],
        True,
    ),
    "dated totals cover it": (
        [(PART, NIGHT), (WORKING_FIX, LATE), (WORKING_FIX, LATE, FRIDAY, "17=M|6=1000")],
        False,
    ),
}


@pytest.mark.parametrize("name", NIGHTS)
@pytest.mark.parametrize("is_confirmed_first", [False, True])
async def test_a_change_at_night_holds_the_next_days_trade(tmp_path: Path, name: str, is_confirmed_first):
    (first, *later), is_held = NIGHTS[name]
    booked = replace(BLOCK, funds={FUND: 700}, price=1000, buys=True)
    confirmation = as_apple(write(BROKER, "AK", "C", block=booked, fund=FUND, allocation="J"))
    async with open_desks(tmp_path, plan=with_shipped_markets({})) as desks:
        changes = [report(APPLE, *parts) for parts in later]
        rest = [confirmation, *changes] if is_confirmed_first else [*changes, confirmation]
        for raw in (report(APPLE, *first), *rest):
            await desks.send(BROKER, "8", raw)
        await desks.send(INVESTOR, "J", as_apple(write(INVESTOR, "J", "J", block=booked)))
        assert count_instructions(desks) == (0 if is_held else 2)


def as_apple(raw: bytes) -> bytes:
    body = "".join(f"{one}|" for one in raw.decode().split("\x01")[2:-2])
    return fix_bytes(
        body.replace(BLOCK.isin, "US0378331005|167=CS").replace("JPY", "USD").replace("XTKS", "XNAS")
    )
