"""An MT513 without MAST and the MT515s with one are one trade, in whichever order they arrive."""

import pytest
import pytest_asyncio
from fund_by_fund import Deal, Firm, book, build_scene
from scenes.nodes.scene import running

from canonical.contracts.facade import half_key

pytestmark = pytest.mark.asyncio(loop_scope="module")
FIRST = book()
SIDES = "SELECT 1 FROM state WHERE key LIKE ? AND instr(value, ?) AND value ->> 'role' = 'broker'"


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def scene(tmp_path_factory):
    async with running(build_scene(tmp_path_factory.mktemp("advice"))) as found:
        yield found


def count_trades(deal: Deal) -> int:
    return len(deal.scene.sp1.rows(SIDES, half_key("%"), deal.isin))


async def play(deal: Deal, order: str, advice) -> None:
    """order: bursts of the Allocation, the Notice, and the confirmations of funds 1 and 2."""
    messages = dict(
        zip("AN12", (*deal.manager.state(FIRST), *advice, *deal.broker.state(FIRST)), strict=True)
    )
    await deal.send(*([messages[one] for one in burst] for burst in order.split()))


@pytest.mark.parametrize(
    "order", ["N 1 2 A", "N12A", "N A 12", "12 N A", "12NA", "1 N2 A", "A 12 N", "A 1 N 2"]
)
async def test_it_is_one_trade_that_can_be_corrected_and_cancelled(scene, order):
    deal = Deal(scene, "J-n", "mt-b")
    await play(deal, order, deal.broker.advise(FIRST))
    deal.check(FIRST)
    assert count_trades(deal) == 1
    moved = book(F1=500, F3=500)
    await deal.send(deal.manager.state(moved), deal.broker.state(moved))
    deal.check(moved)
    await deal.send(deal.manager.state({}), deal.broker.state({}))
    deal.check()


@pytest.mark.parametrize("order", ["N 12 A", "N12A", "12 N A"])
@pytest.mark.parametrize(
    ("lines", "name"),
    [
        (book(5030), ""),
        (book(F1=300), ""),
        (FIRST, "OTHER"),
        ({"F1": book(F1=1000)["F1"]._replace(due="20261126")}, ""),
    ],
    ids=["other price", "too small", "other name", "other date"],
)
async def test_the_advice_of_another_block_stays_open(scene, order, lines, name):
    deal = Deal(scene, "J-n", "mt-b")
    await play(deal, order, deal.broker.advise(lines, name and name + deal.isin[3:]))
    deal.check(FIRST)
    assert count_trades(deal) == 2


async def test_an_advice_for_more_than_is_allocated_stops_the_trade(scene):
    deal = Deal(scene, "J-n", "mt-b")
    await play(deal, "N 12 A", deal.broker.advise(book(F1=1100)))
    deal.check()


@pytest.mark.parametrize("is_allocated", [False, True])
async def test_two_blocks_at_one_price_are_two_trades(scene, is_allocated):
    deal, second = Deal(scene, "J-n", "mt-b"), book(F1=700, F2=500)
    manager, broker = Firm(deal.isin, "sp2", "J-n", "P"), Firm(deal.isin, "sp1", "mt-b", "P")
    allocations = deal.manager.state(FIRST) + manager.state(second)
    advices, confirmations = (
        [deal.broker.advise(FIRST), broker.advise(second)],
        [deal.broker.state(FIRST), broker.state(second)],
    )
    if is_allocated:
        await deal.send(*advices, allocations, *confirmations)
    else:
        await deal.send(advices[0] + confirmations[0] + advices[1] + confirmations[1], allocations)
    deal.check(FIRST, second)
    assert count_trades(deal) == 2


async def test_each_fund_may_have_its_own_block_name(scene):
    deal = Deal(scene, "J-n", "mt-b")
    confirmations = [Firm(deal.isin, "sp1", "mt-b", fund).state({fund: FIRST[fund]}) for fund in FIRST]
    await deal.send(deal.broker.advise(FIRST), *confirmations, deal.manager.state(FIRST))
    deal.check(FIRST)
    assert count_trades(deal) == 1


@pytest.mark.parametrize("order", ["1N2A", "1NA2", "A1N2", "1AN2", "N12A", "12NA"])
async def test_each_confirmation_may_be_affirmed_at_once(scene, order):
    deal = Deal(scene, "Jq-n", "mt-b")
    steps = {
        "A": lambda: deal.manager.state(FIRST),
        "N": lambda: deal.broker.advise(FIRST),
        "1": lambda: deal.broker.state({"F1": FIRST["F1"]}),
        "2": lambda: deal.broker.state(FIRST),
    }
    for step in order:
        await deal.send(steps[step](), deal.manager.affirm(deal.broker))
    deal.check(FIRST)
    assert count_trades(deal) == 1


@pytest.mark.parametrize("style", ["J-n", "Jq-n"])
async def test_a_larger_advice_leaves_an_allocated_trade_alone(scene, style):
    deal, second = Deal(scene, style, "mt-b"), book(F3=1200)
    manager, broker = Firm(deal.isin, "sp2", style, "P"), Firm(deal.isin, "sp1", "mt-b", "P")
    await deal.send(deal.manager.state(FIRST), deal.broker.state(FIRST), deal.manager.affirm(deal.broker))
    await deal.send(
        broker.advise(second), broker.state(second), manager.state(second), manager.affirm(broker)
    )
    deal.check(FIRST, second)
    assert count_trades(deal) == 2


@pytest.mark.parametrize("style", ["J-n", "Jq-n"])
async def test_two_advices_at_one_price_may_both_come_first(scene, style):
    deal, second = Deal(scene, style, "mt-b"), book(F1=700, F2=500)
    manager, broker = Firm(deal.isin, "sp2", style, "P"), Firm(deal.isin, "sp1", "mt-b", "P")
    await deal.send(deal.broker.advise(FIRST), broker.advise(second))
    await deal.send(deal.broker.state(FIRST), broker.state(second))
    await deal.send(deal.manager.affirm(deal.broker), manager.affirm(broker))
    await deal.send(deal.manager.state(FIRST), manager.state(second))
    deal.check(FIRST, second)
    assert count_trades(deal) == 2
    moved = book(F1=500, F3=500)
    await deal.send(deal.manager.state(moved), deal.broker.state(moved), deal.manager.affirm(deal.broker))
    deal.check(moved, second)
    await deal.send(manager.state({}), broker.state({}))
    deal.check(moved)
