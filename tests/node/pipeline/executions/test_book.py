"""A bust reaches its fill wherever the book has come from, and a booking must fit its order."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from hashlib import sha256
from pathlib import Path

import pytest
from scenes.nodes.desk_scene import HOLIDAYS, Desks, open_desks
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, founded
from scenes.nodes.scene import in_folder, running
from scenes.settlement.custodians import custodian_settings
from scenes.stores.archiving import Archiver
from scenes.trading.two_days import (
    FRIDAY,
    FUND,
    THURSDAY,
    TRADES,
    book,
    list_instructed,
    list_rejected,
    report,
)
from simulated_desks import DESK_CLIENTS

FILLS = (
    report(THURSDAY, "17=F1|39=1|151=400|14=300|32=300|31=1000|38=700"),
    report(THURSDAY, "32=400|31=1000|38=700"),
)
TODAY = "75=20261120|64=20261125|60=20261120-07:00:00|17=E2|150=H|39=1|32=0|38=700"
BUSTS = {  # each with Friday's date, and the quantity that it leaves of Thursday's 700
    "the last fill, under new numbers": (report(THURSDAY, TODAY, "19=E1|37=B9|11=O9|14=300|151=400"), 300),
    "an earlier fill": (report(THURSDAY, TODAY, "19=F1|32=300|14=400|151=300"), 400),
}


@asynccontextmanager
async def open_providers(folder: Path, *, instructs: bool = True) -> AsyncIterator[tuple[Desks, Archiver]]:
    """Run the desks at one provider, and the broker's FIX link at a second one too."""
    served = {"sp1": (BROKER, INVESTOR, RIVAL), "sp2": (BROKER,)}
    scene = in_folder(folder, MemoryLedger(), {}, served, has_ssis=True)
    plan, rules = {"replicas": 1, "calendars": [HOLIDAYS]}, {"own_figures_first": False}
    for node in scene.nodes.values():
        node.network = founded(served, also=(FUND,), plan=plan, agreeing=rules)
        node.clients = (DESK_CLIENTS["broker-desk-fix"],)
    custodian = custodian_settings("mt", {"MT548": "MT548"}, name="manager-custodian", institution=INVESTOR)
    scene.sp1.clients = (*DESK_CLIENTS.values(), *[custodian] * instructs)
    archiver = Archiver(scene.sp1)
    async with running(scene):
        yield Desks(scene), archiver


async def book_shares(desks: Desks, name: str, quantity: int, price: int = 1000, order: str = "O1") -> None:
    block = replace(TRADES["O1"], funds={FUND: quantity}, price=price, buys=True)
    await desks.state(INVESTOR, "J", f"J{name}", block=block, order=order)
    await desks.state(BROKER, "AK", f"C{name}", block=block, fund=FUND, order=order, allocation=f"J{name}")


@pytest.mark.parametrize("name", BUSTS)
@pytest.mark.parametrize("is_void", [False, True])
@pytest.mark.parametrize("place", ["a second provider", "a store without the book"])
async def test_a_bust_finds_the_notice_on_the_ledger(tmp_path, name, is_void, place):
    """A store lacks the book after a restore from an older backup, and after the upgrade."""
    bust, left = BUSTS[name]
    async with open_providers(tmp_path) as (desks, _):
        await desks.send(BROKER, "8", *FILLS)
        desks.node.change("""DELETE FROM submission WHERE echo ->> '$."@book"' IS NOT NULL""")
        desks.node.change("""UPDATE submission SET echo = json_remove(echo, '$."@execution"')""")
        node = desks.scene.sp2 if place == "a second provider" else desks.node
        for attempt in range(2):  # with its resend
            await node.arrives("broker-desk-fix", bust, f"attempt {attempt}")
            await desks.scene.settled()
        await book_shares(desks, "1", 700 if is_void else left)
        assert (node.rows("SELECT text FROM refused"), list_instructed(desks)) == ([], [left] * (not is_void))


@pytest.mark.parametrize(("client", "instructed"), [("broker-desk-fix", []), ("another broker's", [700])])
async def test_a_bust_finds_the_fill_that_the_previous_store_has_noted(tmp_path, client, instructed):
    """The row is as 0.10.0 writes it for the partial fill F1 of the order B1."""
    name = "fill " + sha256(b"('B1', 'F1')").hexdigest()[:32]
    async with open_providers(tmp_path) as (desks, _):
        await desks.send(BROKER, "8", report(FRIDAY, "17=X1"))
        desks.node.change(
            "INSERT INTO submission (source, client, mapping, echo, raw, fate, reference)"
            """ VALUES ('noted', ?, '', '{"@fill": "20261119-06 20261119"}', 1, 'recorded', ?)""",
            client,
            name,
        )
        await desks.send(BROKER, "8", report(THURSDAY, TODAY, "19=F1|39=0|14=0|6=0|151=700"))
        await book_shares(desks, "1", 700)
        assert list_instructed(desks) == instructed


@pytest.mark.parametrize("name", BUSTS)
async def test_a_bust_reaches_an_archived_trade(tmp_path, name):
    async with open_providers(tmp_path, instructs=False) as (desks, archiver):
        await desks.send(BROKER, "8", *FILLS)
        await book(desks, "O1")
        await book(desks, "O2")  # a table's last row always stays
        await archiver.archive()
        assert desks.node.rows("SELECT * FROM reference WHERE reference = 'E1'") == []
        await desks.send(BROKER, "8", BUSTS[name][0])
        assert (desks.statuses().count("CREQ"), list_rejected(desks)) == (1, [])


@pytest.mark.parametrize("order", ["O1", ""])
@pytest.mark.parametrize("has_ended", [False, True])
async def test_a_doubt_holds_a_later_booking_until_the_change_comes_rightly(tmp_path, order, has_ended):
    fill = f"32=700|31=1000|38=900|{'39=3' if has_ended else '39=1|151=200'}"
    change = f"{fill}|17=E2|19=E1|150=G"
    async with open_desks(tmp_path) as desks:
        await desks.send(BROKER, "8", report(THURSDAY, fill), report(THURSDAY, change, "31=1010"))
        await book_shares(desks, "1", 700, order=order)
        assert (len(list_rejected(desks)), list_instructed(desks)) == (1, [])
        await desks.send(BROKER, "8", report(THURSDAY, change, "17=E3|31=1010|6=1010"))
        await desks.send(BROKER, "8", report(THURSDAY, change, "17=E4|19=E3"))
        assert list_instructed(desks) == [700]


@pytest.mark.parametrize(("parts", "instructed"), [([700], [700]), ([701], []), ([400, 301], [400])])
async def test_a_working_order_is_booked_up_to_its_size(tmp_path, parts, instructed):
    async with open_desks(tmp_path) as desks:
        await desks.send(BROKER, "8", FILLS[0])
        for number, quantity in enumerate(parts):
            await book_shares(desks, str(number), quantity, 1000 + number)
        assert list_instructed(desks) == instructed


@pytest.mark.parametrize(("price", "instructed"), [(1000, [300]), (1010, [])])
async def test_a_part_has_the_price_of_its_fills(tmp_path, price, instructed):
    block = replace(TRADES["O1"], funds={FUND: 300}, price=price, buys=True)
    async with open_desks(tmp_path) as desks:
        await desks.send(BROKER, "8", *FILLS)
        await desks.state(BROKER, "AS", "S", block=block, order="O1")
        await desks.state(INVESTOR, "J", "J", block=block, order="O1")
        titles = [one.title.en for one in desks.queue(BROKER) if one.conflict]
        assert ["has a price outside those of its fills" in one for one in titles] == [True] * (
            not instructed
        )
        assert list_instructed(desks) == instructed


async def test_a_bust_of_a_whole_day_may_have_the_execid_of_an_earlier_bust(tmp_path):
    day_one = "59=1|150=3|39=3|151=300"
    reports = (
        (FRIDAY, "17=E5"),
        (FRIDAY, "17=X|19=E5|150=H|39=4|14=0|6=0"),
        (THURSDAY, day_one),
        (FRIDAY, "37=B1|11=O1|17=E7|59=1|14=1000|425=300|426=1000"),
        (THURSDAY, "17=X|19=E1|150=H|39=1|151=700|59=1|14=300|425=0|60=20261124-01:00:00"),
    )
    async with open_desks(tmp_path) as desks:
        await desks.send(BROKER, "8", *(report(*one) for one in reports))
        await book(desks, "O1")
        assert (list_rejected(desks), list_instructed(desks)) == ([], [])
