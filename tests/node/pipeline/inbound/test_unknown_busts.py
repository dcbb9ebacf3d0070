"""A bust with an unknown security waits or is rejected, since its order could still be booked."""

from dataclasses import replace
from datetime import date

import pytest
from scenes.nodes.desk_scene import BLOCK, Desks, open_desks
from scenes.nodes.network_setup import BROKER, INVESTOR
from scenes.nodes.scene import until
from scenes.stores.store_reader import open_reader
from scenes.trading.working_orders import BOOKED, FUND, bust, count_instructions, list_causes, report
from simulated_desks import DESK_CLIENTS

from node.operations.securities.importer import ImportOptions, import_securities

KDDI = "JP3496400007"
UNKNOWN, COMPLETE = "48=|22=|55=9433", "39=2|151=0"
FILL, VOID = report("E1", 700, 700, UNKNOWN), bust("E1", 700, 0, UNKNOWN)
LAST_FILL = report("E1", 700, 700, f"{UNKNOWN}|{COMPLETE}")


@pytest.fixture
def waits(monkeypatch):
    client = DESK_CLIENTS["broker-desk-fix"].model_copy(update={"unknown_code_wait_seconds": 3600})
    monkeypatch.setitem(DESK_CLIENTS, client.name, client)


async def add_security(desks: Desks) -> None:
    (path := desks.node.folder / "list.csv").write_text(f"isin,ticker,market,kind\n{KDDI},9433,XTKS,share\n")
    with open_reader(desks.node) as view:
        options = ImportOptions(since=date(2026, 11, 1))
        import_securities(path, desks.node.folder, view.network_state.securities, options)
    await until(lambda: desks.node.rows("SELECT COUNT(*) FROM waiting_message") == [(0,)])
    await desks.scene.settled()


async def book(desks: Desks, order: str = BLOCK.order, isin: str = KDDI) -> None:
    block = replace(BOOKED, isin=isin)
    await desks.state(INVESTOR, "J", "J", block=block, order=order)
    await desks.state(BROKER, "AK", "C", block=block, fund=FUND, order=order, allocation="J")


@pytest.mark.parametrize(
    ("reports", "order", "is_held"),
    [
        ([LAST_FILL, VOID], BLOCK.order, True),
        ([FILL, VOID], BLOCK.order, True),
        ([LAST_FILL, VOID, VOID], BLOCK.order, True),
        ([LAST_FILL, bust("E1", 700, 0, f"48={KDDI}")], BLOCK.order, True),
        ([LAST_FILL, VOID, report("E2", 700, 700, f"{UNKNOWN}|{COMPLETE}", minute=3)], BLOCK.order, False),
        ([LAST_FILL, VOID], "ORDER2", False),
    ],
    ids=["a waiting report", "a fill", "a resend", "by ISIN", "filled again", "another order"],
)
@pytest.mark.usefixtures("waits")
async def test_it_holds_the_booking_once_the_security_is_added(tmp_path, reports, order, is_held):
    async with open_desks(tmp_path) as desks:
        for raw in reports:
            await desks.send(BROKER, "8", raw)
        await add_security(desks)
        await book(desks, order)
        assert (list_causes(desks), count_instructions(desks)) == (
            (["report_changed"] * 2, 0) if is_held else ([], 2)
        )


@pytest.mark.parametrize("code", [UNKNOWN, "48=00206R102|22=1|15=USD"])
async def test_without_a_wait_it_is_rejected(tmp_path, code):
    async with open_desks(tmp_path) as desks:
        answers = await desks.send(BROKER, "8", bust("E1", 700, 0, code))
        assert "names no security of this network" in answers["broker-desk-fix"]


async def test_it_needs_no_code_to_cancel_an_accepted_report(tmp_path):
    async with open_desks(tmp_path) as desks:
        await desks.send(BROKER, "8", report("E1", 700, 700, COMPLETE), VOID)
        assert (desks.statuses(), desks.node.rows("SELECT text FROM refused")) == (["CANC"], [])


@pytest.mark.usefixtures("waits")
async def test_it_does_not_wait_if_its_order_is_confirmed(tmp_path):
    async with open_desks(tmp_path) as desks:
        await book(desks, isin=BLOCK.isin)
        await desks.send(BROKER, "8", VOID)
        assert list_causes(desks) == ["report_changed"] * 2


async def test_its_rejection_holds_no_other_order_with_that_execid(tmp_path):
    async with open_desks(tmp_path) as desks:
        await desks.send(BROKER, "8", report("E1", 700, 700, COMPLETE))
        await desks.send(BROKER, "8", bust("E1", 700, 0, f"{UNKNOWN}|37=B2|11=ORDER2|75=20261119"))
        await book(desks, isin=BLOCK.isin)
        assert (list_causes(desks), count_instructions(desks)) == ([], 2)


@pytest.mark.parametrize(("order", "instructions"), [(BLOCK.order, 0), ("OTHER", 2)])
async def test_a_rejected_one_holds_its_orders_booking(tmp_path, order: str, instructions: int):
    async with open_desks(tmp_path) as desks:
        await desks.send(BROKER, "8", FILL, VOID)
        await add_security(desks)
        await book(desks, order)
        assert count_instructions(desks) == instructions


async def test_a_rejected_one_holds_the_booking_once_it_is_sent_again(tmp_path):
    async with open_desks(tmp_path) as desks:
        await desks.send(BROKER, "8", FILL, VOID)
        assert [one.reference for one in desks.queue(BROKER)] == ["HE1"]
        await add_security(desks)
        await desks.send(BROKER, "8", bust("E1", 700, 0, f"{UNKNOWN}|34=2"))
        await book(desks)
        assert (list_causes(desks), count_instructions(desks)) == (["report_changed"] * 2, 0)
