"""A broker's block reference (MAST) recurs on another trade date."""

from dataclasses import replace

import pytest
from desk_messages import CANCEL
from scenes.nodes.desk_scene import BLOCK, open_desks, write
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.trading.two_days import FUND, TRADES, list_instructed, list_rejected

_, OTHER_FUND = BLOCK.funds
THURSDAY, FRIDAY = (replace(TRADES[one], buys=True, price=1000) for one in ("O1", "O2"))
TWO_FUNDS = replace(THURSDAY, funds={FUND: 700, OTHER_FUND: 300})
REUSED = "your C1 has this block reference for a trade of 2026-11-19"


def confirm(reference, block=FRIDAY, **changes):
    own = {"block": block, "fund": list(block.funds)[-1], "order": "", "group": "BLK004"}
    return write(BROKER, "MT515", reference, **own | changes)


FIRST, CANCELLATION = confirm("C1", THURSDAY), confirm("X1", THURSDAY, action=CANCEL, earlier="C1")
CASES = {  # the later messages, and whether the last is rejected while C1 is open, and once it is agreed
    "another quantity and price": ([confirm("C2", replace(FRIDAY, price=1010))], True, True),
    "another security": ([confirm("C2", replace(FRIDAY, isin="JP3496400007"))], True, True),
    "another fund": ([confirm("C2", replace(FRIDAY, funds={OTHER_FUND: 300}))], True, False),
    "another fund of the same day": ([confirm("C2", TWO_FUNDS)], False, False),
    "its own block reference": ([confirm("C2", group="BLK005")], False, False),
    "a correction of the date": ([confirm("C2", earlier="C1")], False, False),
    "a cancellation and a rebooking": ([CANCELLATION, confirm("C2")], False, False),
    "a resend after that correction": ([confirm("C2", earlier="C1"), FIRST], False, False),
}


@pytest.mark.parametrize("state", ["on its way", "open", "agreed"])
@pytest.mark.parametrize("name", CASES)
async def test_a_confirmation_does_not_join_another_days_block(tmp_path, name, state):
    later, if_open, if_agreed = CASES[name]
    async with open_desks(tmp_path) as desks:
        for together in [[FIRST, *later]] if state == "on its way" else [[one] for one in (FIRST, *later)]:
            await desks.send(BROKER, "MT515", *together)
            if state == "agreed" and not list_instructed(desks):
                await desks.state(INVESTOR, "J", "J1", block=THURSDAY, order="O1")
        is_rejected = if_agreed if state == "agreed" else if_open
        assert sum(REUSED in one for one in list_rejected(desks)) == is_rejected


async def test_both_trades_are_instructed_once_the_second_has_its_own_reference(tmp_path):
    async with open_desks(tmp_path) as desks:
        await desks.send(BROKER, "MT515", FIRST)
        await desks.send(BROKER, "MT515", confirm("C2"))
        await desks.state(INVESTOR, "J", "J1", block=THURSDAY, order="O1")
        await desks.state(INVESTOR, "J", "J2", block=FRIDAY, order="O2")
        assert list_instructed(desks) == [700]
        await desks.send(BROKER, "MT515", confirm("C3", group="BLK005"))
        assert (list_instructed(desks), desks.queue(BROKER)) == ([300, 700], ())
