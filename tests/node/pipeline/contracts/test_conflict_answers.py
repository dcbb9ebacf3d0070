"""No format plainly calls a message agreed whose quantities are not the agreed ones."""

from dataclasses import replace

import pytest
from desk_messages import REPLACE
from scenes.nodes.desk_scene import BLOCK, open_desks
from scenes.nodes.network_setup import BROKER, INVESTOR

(FIRST, LARGE), (SECOND, SMALL) = BLOCK.funds.items()
MOVED = replace(BLOCK, funds={FIRST: LARGE - 100, SECOND: SMALL + 100})


@pytest.mark.parametrize(
    ("kind", "client", "text"),
    [("J", "fix", "quantity is 3900, not 4000"), ("CSV", "csv", "4000ではなく3900")],
)
async def test_an_overruled_allocation_and_its_resend_get_both_quantities(tmp_path, kind, client, text):
    async with open_desks(tmp_path) as desks:
        await desks.state(INVESTOR, kind, "M1")
        await desks.state(BROKER, "AS", "C1", block=MOVED, allocation="M1")
        await desks.accept(INVESTOR, "AU", "", "C1/1")
        answers = [await desks.accept(INVESTOR, "AU", "", "C1/2"), await desks.state(INVESTOR, kind, "M1")]
        assert desks.statuses() == ["MAGR"]
        for one in answers:
            assert text in one[f"manager-desk-{client}"]


async def test_an_overruled_mt514_is_never_matched(tmp_path):
    async with open_desks(tmp_path, contract="matching/8") as desks:  # later, only a cited one is overruled
        for fund in BLOCK.funds:
            await desks.state(INVESTOR, "MT514", f"M{fund}", fund=fund)
        await desks.state(BROKER, "AS", "C1", block=MOVED)
        for part in ("C1/1", "C1/2"):
            answers = (await desks.accept(INVESTOR, "AU", "", part))["manager-desk-mt"]
            assert "MTCH//NMAT" in answers
            assert "MTCH//MACH" not in answers
        assert desks.statuses() == ["MAGR"]


@pytest.mark.parametrize(("block", "is_noted"), [(MOVED, True), (replace(BLOCK, rate=8), False)])
async def test_an_allocation_learns_that_an_amendment_has_other_quantities(tmp_path, block, is_noted):
    async with open_desks(tmp_path) as desks:
        await desks.state(INVESTOR, "J", "M1")
        await desks.state(BROKER, "AS", "C1")
        await desks.state(BROKER, "AS", "C2", block=block, action=REPLACE, earlier="C1")
        answer = (await desks.accept(INVESTOR, "AT", "", "C2"))["manager-desk-fix"]
        assert "|87=0|" in answer
        assert ("applies instead of this message" in answer) is is_noted
