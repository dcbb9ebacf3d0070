"""Corrections that firms send fund by fund reach the custodians, in whichever order they arrive."""

import re

import pytest
import pytest_asyncio
from fund_by_fund import Deal, Firm, book, build_scene
from scenes.nodes.scene import running

pytestmark = pytest.mark.asyncio(loop_scope="module")

FIRST, REPRICED = book(), book(5030)
ADDED, REDIVIDED = book(F1=600, F2=400, F3=100), book(5030, F1=600, F2=300, F3=100)


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def scene(tmp_path_factory):
    async with running(build_scene(tmp_path_factory.mktemp("funds"))) as found:
        yield found


async def agree(scene, manager, broker, *, is_reported=False, step=1) -> tuple[Deal, Firm, Firm]:
    """step: -1 if the broker confirms before the allocation."""
    deal = Deal(scene, manager, broker)
    await deal.send(deal.broker.report(FIRST) if is_reported else [])
    await deal.send(*[deal.manager.state(FIRST), deal.broker.state(FIRST)][::step])
    await deal.send(deal.manager.affirm(deal.broker))
    deal.check(FIRST)
    return deal, deal.manager, deal.broker


@pytest.mark.parametrize("consents", [False, True])
async def test_two_trades_under_one_block_name_are_corrected_in_one_burst(scene, consents):
    deal, manager, broker = await agree(scene, "iso", "mt-b")
    await deal.send(broker.state(REPRICED))
    await deal.send(manager.affirm(broker, always=True) if consents else manager.state(REPRICED))
    deal.check(REPRICED)


@pytest.mark.parametrize(
    ("styles", "lines"),
    [("J AK", ADDED), ("J mt-b", ADDED), ("Jq mt-n", ADDED), ("J mt-n", REDIVIDED), ("Jq mt-n", REDIVIDED)],
)
async def test_the_broker_adds_a_fund_first(scene, styles, lines):
    deal, manager, broker = await agree(scene, *styles.split())
    await deal.send(broker.state(lines))
    deal.check(FIRST)
    await deal.send(manager.state(lines), manager.affirm(broker))
    deal.check(lines)
    await deal.send(manager.state({}), broker.state({}))
    deal.check()


async def test_the_manager_adds_a_fund_first(scene):
    deal, manager, broker = await agree(scene, "iso-n", "AS")
    await deal.send(manager.state(ADDED), broker.state(ADDED))
    deal.check(ADDED)


@pytest.mark.parametrize(
    ("style", "order", "changes"),
    [("J", "O", {"commission": 900}), ("J", "O", {"due": "20261126"}), ("J", "P", {}), ("Jq", "O", {})],
    ids=["other amounts", "other date", "other order", "not affirmed"],
)
async def test_an_added_fund_that_is_not_agreed_completes_no_draft(scene, style, order, changes):
    deal, manager, _ = await agree(scene, style, "AK")
    added = Firm(deal.isin, "sp1", "AK", order).state({"F3": ADDED["F3"]._replace(**changes)})
    await deal.send(added, manager.state(ADDED))
    deal.check(FIRST)


@pytest.mark.parametrize("styles", ["Js iso-n", "mt-b AK"])
async def test_a_rebooked_fund_finds_its_open_confirmation_beside_another_funds_draft(scene, styles):
    deal, manager, broker = await agree(scene, *styles.split())
    ours, theirs = broker.state(REPRICED, "each"), manager.state(REPRICED, "rebook")
    await deal.send(ours[:1], theirs[:1], ours[1:], theirs[1:], manager.affirm(broker))
    deal.check(REPRICED)


@pytest.mark.parametrize(("styles", "step"), [("J mt-b", 1), ("iso iso-b", -1), ("Js mt-n", -1)])
async def test_confirmations_without_an_order_number_follow_their_execution_report(scene, styles, step):
    """The last pair of styles makes a trade of each fund, and the two share the report."""
    deal, manager, broker = await agree(scene, *styles.split(), is_reported=True, step=step)
    await deal.send(broker.report(REPRICED, "G"), manager.state(REPRICED), broker.state(REPRICED, "rebook"))
    deal.check(REPRICED)
    await deal.send(broker.report(REPRICED, "H"), manager.state({}))
    deal.check()


async def test_blocks_that_do_not_fit_their_corrected_report_are_not_revised(scene):
    deal, manager, broker = await agree(scene, "Js", "mt-n", is_reported=True, step=-1)
    await deal.send(broker.report(book(5040), "G"), manager.state(REPRICED), broker.state(REPRICED))
    deal.check(FIRST)


@pytest.mark.parametrize("executed", [REPRICED, book(F1=900)])
async def test_a_named_block_that_differs_from_its_report_is_not_agreed(scene, executed):
    deal = Deal(scene, "J", "mt-b")
    await deal.send(deal.broker.report(executed), deal.manager.state(FIRST), deal.broker.state(FIRST))
    deal.check()


@pytest.mark.parametrize("is_executed", [True, False])
async def test_only_a_raised_report_makes_room_for_a_further_fund(scene, is_executed):
    deal, manager, broker = await agree(scene, "J", "AK", is_reported=True)
    await deal.send(broker.report(ADDED, "G") if is_executed else [])
    await deal.send(broker.state(ADDED), manager.state(ADDED))
    deal.check(ADDED if is_executed else FIRST)


async def test_a_confirmation_that_came_before_its_preliminary_allocation_can_be_sent_again(scene):
    deal, manager, broker = await agree(scene, "Jq", "AK")
    await deal.send(broker.state(ADDED), manager.state(ADDED), manager.affirm(broker))
    await deal.send(broker.state(FIRST), broker.state(ADDED), manager.affirm(broker))
    deal.check(ADDED)


async def test_a_bust_reaches_an_allocation_without_an_order_that_has_paired_with_the_report(scene):
    deal, manager, broker = await agree(scene, "J-n", "mt-b", is_reported=True)
    await deal.send(broker.report(FIRST, "H"), manager.state({}))
    deal.check()


@pytest.mark.parametrize("style", ["iso-b", "mt-b", "mt-n"])
@pytest.mark.parametrize("is_reported", [False, True])
@pytest.mark.parametrize("further", [book(5030, F1=600), REPRICED], ids=["one fund", "equal"])
async def test_a_second_order_leaves_a_pending_rebooking_in_its_draft(scene, style, is_reported, further):
    deal, manager, broker = await agree(scene, "J", style, is_reported=is_reported)
    second = Firm(deal.isin, "sp1", style, "P")
    await deal.send(broker.report(REPRICED, "G") + second.report(further) if is_reported else [])
    await deal.send(manager.state(REPRICED, "rebook"))
    await deal.send(Firm(deal.isin, "sp2", "J", "P").state(further), second.state(further))
    await deal.send(broker.state(REPRICED, "each"))
    deal.check(REPRICED, further)


async def test_confirmations_under_a_block_name_are_replaced_after_a_bust_and_a_new_fill(scene):
    deal, manager, broker = await agree(scene, "J", "mt-b", is_reported=True)
    await deal.send(broker.report(FIRST, "H"), broker.report(REPRICED))
    await deal.send(broker.state(REPRICED), manager.state(REPRICED))
    deal.check(REPRICED)


@pytest.mark.parametrize(
    ("styles", "place", "is_reported"),
    [("J mt-b", 0, False), ("Jq iso-b", 1, False), ("Jq mt-b", 3, False), ("J iso-b", 0, True)],
)
async def test_funds_that_are_affirmed_in_turn_follow_their_allocation(scene, styles, place, is_reported):
    """place: the number of funds that are confirmed and affirmed before the allocation."""
    deal = Deal(scene, *styles.split())
    manager, broker = deal.manager, deal.broker
    await deal.send(broker.report(ADDED) if is_reported else [])
    for count in range(len(ADDED) + 1):
        await deal.send(broker.state(dict([*ADDED.items()][:count])), manager.affirm(broker, always=True))
        await deal.send(manager.state(ADDED) if count == place else [])
    deal.check(ADDED)
    await deal.send(broker.report(REDIVIDED, "G") if is_reported else [], broker.state(REDIVIDED))
    deal.check(ADDED)
    await deal.send(manager.state(REDIVIDED), manager.affirm(broker))
    deal.check(REDIVIDED)
    await deal.send(manager.state({}), broker.state({}))
    deal.check()


@pytest.mark.parametrize("style", ["mt-b", "AK"])
async def test_an_allocation_that_repeats_affirmed_corrections_asks_for_nothing(scene, style):
    deal = Deal(scene, "J", style)
    manager, broker = deal.manager, deal.broker
    await deal.send(manager.state(FIRST))
    for lines in ({"F1": FIRST["F1"]}, FIRST, FIRST | {"F1": REPRICED["F1"]}, REPRICED):
        await deal.send(broker.state(lines), manager.affirm(broker, always=True))
    await deal.send(manager.state(REPRICED))
    deal.check(REPRICED)
    query = "SELECT status FROM outcome WHERE kind = 'result' ORDER BY position DESC LIMIT 1"
    assert scene.sp2.rows(query) == [("MAGR",)]


def write_block(deal: Deal, price: int):
    [(*client, whole)] = Firm(deal.isin, "sp1", "iso-b").state(book(price, F1=1000))
    return *client, re.sub(b"<SttlmAmt>.*</OthrBizPties>", b"", whole)


async def agree_numbered(scene) -> Deal:
    deal = Deal(scene, "J-n", "iso-b")
    funds = map(numbered, deal.broker.state(FIRST), (1, 2))
    await deal.send([write_block(deal, 5025), *funds], deal.manager.state(FIRST))
    deal.check(FIRST)
    return deal


def numbered(message, number: int):
    count = b"<CurInstrNb>%03d</CurInstrNb><TtlOfLkdInstrs>002</TtlOfLkdInstrs>" % number
    return *message[:2], message[2].replace(b"<Refs>", b"<NbCnt><TtlNb>%s</TtlNb></NbCnt><Refs>" % count)


@pytest.mark.parametrize("order", ["A c n", "A cn", "cn A", "c n A"])
@pytest.mark.parametrize("fund", ["F2", "F3"])
async def test_one_numbered_fund_is_rebooked_without_the_rest_of_its_block(scene, order, fund):
    """order: bursts of the new Allocation, and the fund's cancellation and new confirmation."""
    deal = await agree_numbered(scene)
    moved = {"F1": FIRST["F1"], fund: FIRST["F2"]._replace(commission=900)}
    cancellation, new = deal.broker.state(moved)
    messages = {
        "A": deal.manager.state(moved)[0],
        "c": cancellation,
        "n": numbered(new, 2) if fund == "F3" else new,
    }
    await deal.send(*([messages[one] for one in burst] for burst in order.split()))
    deal.check(moved)


@pytest.mark.parametrize(
    ("order", "lines"),
    [
        *((one, REPRICED) for one in ("c d A 1 2B", "cd12B A", "A c 1 d 2B", "A c1d2B", "c 1 d 2 B A")),
        ("cd12B A", book(5030, F3=600, F2=400)),
    ],
)
async def test_a_numbered_block_is_rebooked_under_its_name(scene, order, lines):
    """order: bursts of two cancellations, two new funds, the Block and the Allocation."""
    deal = await agree_numbered(scene)
    sent = deal.broker.state(lines, "all")
    sent[2:] = *map(numbered, sent[2:], (1, 2)), write_block(deal, 5030), *deal.manager.state(lines)
    await deal.send(*([sent["cd12BA".index(one)] for one in burst] for burst in order.split()))
    deal.check(lines)
