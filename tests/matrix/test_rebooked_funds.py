"""One rebooked fund never stands for its whole block, however the broker has stated that block."""

import pytest
import pytest_asyncio
from fund_by_fund import Deal, Firm, book, build_scene
from scenes.nodes.scene import running

pytestmark = pytest.mark.asyncio(loop_scope="module")

THREE, TWO = book(F1=600, F2=400, F3=250), book(F1=600, F2=400)
CHANGES = {
    "moved": (TWO, book(F1=600, F3=400)),
    "reduced": (THREE, book(F1=600, F2=300, F3=250)),
    "divided anew": (THREE, book(F1=600, F2=300, F3=350)),
}


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def scene(tmp_path_factory):
    async with running(build_scene(tmp_path_factory.mktemp("rebooked"))) as found:
        yield found


async def agree(scene, style: str, lines) -> Deal:
    """style: of the broker. With "513", an MT513 states the block that its MT515s name."""
    deal = Deal(scene, "J-n", "mt-b" if style == "513" else style)
    await deal.send(deal.broker.advise(lines, f"O{deal.isin}") if style == "513" else [])
    await deal.send(deal.manager.state(lines), deal.broker.state(lines))
    deal.check(lines)
    return deal


@pytest.mark.parametrize("step", [1, -1], ids=["broker first", "manager first"])
@pytest.mark.parametrize("change", CHANGES)
@pytest.mark.parametrize("style", ["513", "mt-b", "iso-b"])
async def test_the_other_funds_stay_in_the_block(scene, style, change, step):
    old, new = CHANGES[change]
    deal = await agree(scene, style, old)
    bursts = [[[one] for one in deal.broker.state(new, "rebook")], [deal.manager.state(new)]][::step]
    await deal.send(*bursts[0])
    deal.check(old)
    await deal.send(*bursts[1])
    deal.check(new)


@pytest.mark.parametrize("style", ["513", "mt-b", "iso-b"])
async def test_a_rebooking_of_another_quantity_than_is_allocated_changes_nothing(scene, style):
    deal = await agree(scene, style, THREE)
    await deal.send(deal.manager.state(book(F1=600, F2=300, F3=250)))
    await deal.send(deal.broker.state(book(F1=600, F2=200, F3=250), "rebook"))
    deal.check(THREE)


@pytest.mark.parametrize(
    ("first", "second", "lines", "is_instructed"),
    [
        pytest.param("mt-b", "mt-b", book(5100, F1=590, F3=300), True, id="a further block"),
        pytest.param("513", "513", book(5100, F1=590, F3=300), True, id="both are advised"),
        pytest.param("513", "mt-b", TWO, False, id="a duplicate of an advised block"),
        pytest.param("mt-b", "513", TWO, False, id="an advised duplicate"),
    ],
)
async def test_a_funds_cancellation_is_no_advice_of_an_execution(scene, first, second, lines, is_instructed):
    deal = await agree(scene, first, TWO)
    broker, manager = Firm(deal.isin, "sp1", "mt-b", "P"), Firm(deal.isin, "sp2", "J-n", "P")
    await deal.send(broker.advise(lines, f"P{deal.isin}") if second == "513" else [])
    mistaken = lines | {"F1": lines["F1"]._replace(quantity=700)}
    await deal.send(*([one] for each in (mistaken, lines) for one in broker.state(each, "each")))
    await deal.send(manager.state(lines))
    deal.check(TWO, *[lines] * is_instructed)
