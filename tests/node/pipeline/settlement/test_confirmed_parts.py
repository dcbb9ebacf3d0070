"""Each part that a custodian confirms counts once, however it numbers and repeats its confirmations."""

from contextlib import closing
from dataclasses import replace
from decimal import Decimal

import pytest
from custodian_receipts import PART, read
from instructed_trade import F1
from instructed_trade import scene as scene  # noqa: PLC0414 - a fixture
from instruction_samples import instruction
from scenes.nodes.network_setup import INVESTOR
from scenes.nodes.scene import Scene
from scenes.settlement.settlement_views import confirmation

from canonical.amounts import Money
from canonical.settlement.answer import CustodianAnswer, SettledPart
from canonical.settlement.instruction import Movement
from canonical.settlement.lifecycle import progress_of
from node.pipeline.settlement.status.fund_status import list_settlement_statuses

WHOLE = Decimal(20_000)


def part(reference: str, quantity: int, remains: int | None = None, *, back: bool = False) -> CustodianAnswer:
    settled = SettledPart(quantity=Decimal(quantity), remains=Decimal(remains) if remains else None)
    return CustodianAnswer(reference=reference, about="Y1", settled=settled, takes_back=back)


async def settled(scene: Scene, raw: bytes) -> tuple[str, Decimal]:
    """Send a custodian's message, and return F1's settlement status and settled quantity."""
    await scene.sp2.arrives("custodian", raw)
    await scene.settled()
    [(trade,)] = scene.sp2.rows("SELECT DISTINCT trade FROM instruction")
    with closing(scene.sp2.reading()) as connection:
        found = list_settlement_statuses(connection, INVESTOR, trade)[0]
    return found.standing, found.settled


async def test_equal_parts_of_one_reference_differ_by_their_previously_settled_quantity(scene: Scene):
    [(reference, _)] = scene.sp2.rows(F1)
    for before in (0, 5_000, 10_000, 15_000):
        said = f"UNIT/5000,\r\n:36B::PSTT//UNIT/{before},"
        if before == 15_000:
            said += "\r\n:36B::RSTT//UNIT/0,"
        raw = confirmation(reference, 5_000, 14_243_150).replace(b"UNIT/5000,", said.encode())
        standing = "settled" if before == 15_000 else "instructed"
        for _ in range(2):  # repeated, it counts once
            assert await settled(scene, raw) == (standing, before + 5_000)


async def test_a_reversed_settlement_can_settle_again_under_the_same_reference(scene: Scene):
    [(reference, _)] = scene.sp2.rows(F1)
    whole = confirmation(reference, 20_000, 56_972_601)
    back = whole.replace(b":23G:NEWM", b":23G:RVSL")
    for raw, found in ((whole, "settled"), (back, "instructed"), (back, "instructed"), (whole, "settled")):
        assert await settled(scene, raw) == (found, WHOLE if found == "settled" else 0)


@pytest.mark.parametrize(
    ("said", "found"),
    [
        ([part("1", 8_000, 12_000), part("2", 8_000, 12_000)], 8_000),
        ([part("1", 6_000, 14_000), part("2", 6_000, 8_000), part("3", 6_000, 14_000)], 12_000),
        ([part("1", 8_000, 12_000), part("2", 8_000, back=True), part("3", 8_000, 12_000)], 8_000),
        ([part("1", 20_000), part("1", 20_000), part("3", 20_000, back=True)], 0),
        ([part("1", 8_000, back=True), part("2", 8_000)], 0),
    ],
)
def test_a_part_that_is_reported_again_under_another_reference_counts_once(
    said: list[CustodianAnswer], found: int
):
    sent = replace(instruction(Movement.RECEIVE), quantity=WHOLE)
    assert progress_of(sent, said, is_cancel_requested=False).settled == found


def test_a_partial_reversal_reduces_the_settled_cash():
    net = Money(amount=WHOLE * 5, currency="EUR")
    sent = replace(instruction(Movement.RECEIVE), quantity=WHOLE, net=net)
    progress = progress_of(sent, [part("1", 1_000), part("2", 400, back=True)], is_cancel_requested=False)
    assert (progress.settled, progress.settled_amount) == (600, 600 * 5)


def test_nothing_may_remain():
    settled = read("iso", PART.replace("<Unit>200</Unit>", "<Unit>0</Unit>")).settled
    assert settled is not None
    assert (settled.quantity, settled.remains) == (300, None)
