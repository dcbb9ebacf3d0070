"""Messages about single funds that name no block, or correct only some funds of one."""

import json
import re

import pytest
from scenes.messages.iso_messages import fund
from scenes.messages.mt_messages import affirmation, allocation, cancelled, confirmation, list_mt_deliveries
from scenes.messages.native_messages import statuses
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, OPEN_FIGURES, SERVED, client, founded
from scenes.nodes.scene import running, two_nodes
from scenes.tooling.waits import until

from canonical.contracts import NEWEST

THREE = {"F1": "20000", "F2": "10000", "F3": "5000"}


def build_scene(folder, contract=NEWEST):
    scene = two_nodes(folder, MemoryLedger(), {"sp1": ["mt-broker"], "sp2": ["mt", "iso"]})
    reads = {"setr.027.001.05": "setr.027.broker"}
    scene.sp1.clients += (client("iso", institution=BROKER, reads=reads),)
    for node in scene.nodes.values():
        node.network = founded(SERVED, contract, also=("F3",), agreeing=OPEN_FIGURES)
    return scene


async def send(scene, node, name, *messages):
    for one in messages:
        await node.arrives(name, one)
        await scene.settled()


def unnamed(number, name, *, is_counted=False):
    """A setr.027 about one of two funds, without BlckId."""
    text = re.sub(rb"(?s)<Refs>\s*<Ref>\s*<BlckId>.*?</Refs>", b"", fund(number, name))
    return text if is_counted else re.sub(rb"(?s)<NbCnt>.*?</NbCnt>", b"", text)


def replacing(message, name):
    return cancelled(message, name).replace(b":23G:CANC", b":23G:NEWM")


def allocate(name, account, quantity, number=1, of=1):
    """An MT514 for any fund."""
    text = allocation(name, "F1", number, of).replace(b"UNIT/20000", f"UNIT/{quantity}".encode())
    return text.replace(b"//F1", f"//{account}".encode())


def list_open_funds(node):
    """The funds and quantities of each side in the matching."""
    sides = [json.loads(text) for (text,) in node.rows("SELECT value FROM state WHERE class = 'Half'")]
    query = "SELECT value FROM state WHERE class = 'Lines' AND key LIKE ?"
    found = ([json.loads(text) for (text,) in node.rows(query, f"%{one['id']}%")] for one in sides)
    rows = ([row.split("\n") for one in each for row in one["rows"]] for each in found)
    return [{row[0].rpartition(":")[2]: row[2] for row in each} for each in rows]


@pytest.mark.parametrize("is_counted", [False, True])
@pytest.mark.parametrize("is_broker_first", [False, True])
async def test_a_brokers_funds_without_a_block_name_match_the_allocation(
    tmp_path, is_broker_first, is_counted
):
    scene = build_scene(tmp_path)
    steps = [
        (scene.sp1, "iso", *(unnamed(one, "B", is_counted=is_counted) for one in (1, 2))),
        (scene.sp2, "iso", fund(1), fund(2)),
    ]
    async with running(scene):
        for step in steps if is_broker_first else steps[::-1]:
            await send(scene, *step)
        await until(lambda: "MAGR" in statuses(scene.sp1))
        assert (statuses(scene.sp1).count("MAGR"), statuses(scene.sp1).count("MISM")) == (1, 0)


async def test_a_managers_counted_funds_without_a_block_name_match_the_brokers_block(tmp_path):
    scene = build_scene(tmp_path)
    async with running(scene):
        await send(scene, scene.sp1, "iso", fund(1, "B"), fund(2, "B"))
        await send(scene, scene.sp2, "iso", *(unnamed(one, "A", is_counted=True) for one in (1, 2)))
        await until(lambda: "MAGR" in statuses(scene.sp1))


async def test_a_new_mt515_may_name_the_cancelled_one(tmp_path):
    scene = build_scene(tmp_path)
    wrong = confirmation("C-1", "F1", commission="56911", net="56972602")
    async with running(scene):
        await send(scene, scene.sp2, "mt", allocation("A-1", "F1"))
        again = replacing(confirmation("C-2", "F1"), "C-1")
        await send(scene, scene.sp1, "mt-broker", wrong, cancelled(confirmation("X-1", "F1"), "C-1"), again)
        await send(scene, scene.sp2, "mt", affirmation("E-2", "C-2"))
        assert statuses(scene.sp1)[-1] == "MAGR"
        assert not [one for one in list_mt_deliveries(scene.sp1, "mt-broker") if "REJT" in one]


@pytest.mark.parametrize("cancels_first", [False, True])
@pytest.mark.parametrize("changed", [("F1", "F2"), ("F3", "F2")])
async def test_a_series_of_mt514s_changes_only_its_own_funds(tmp_path, cancels_first, changed):
    scene, new = build_scene(tmp_path), dict(zip(changed, ("700", "300"), strict=True))
    first = [allocate(f"A-{one}", one, THREE[one], number, 3) for number, one in enumerate(THREE, 1)]
    series = list(enumerate(changed, 1))
    cancellations = [cancelled(allocate(f"X-{one}", one, THREE[one], n, 2), f"A-{one}") for n, one in series]
    replacements = [replacing(allocate(f"B-{one}", one, new[one], n, 2), f"A-{one}") for n, one in series]
    async with running(scene):
        await send(scene, scene.sp2, "mt", *first, *(cancellations * cancels_first), *replacements)
        assert not [one for one in list_mt_deliveries(scene.sp2, "mt") if "REJT" in one]
        assert list_open_funds(scene.sp2) == [THREE | new]


async def test_a_series_that_replaces_every_fund_is_a_new_allocation(tmp_path):
    scene = build_scene(tmp_path)
    first = [allocate(f"A-{n}", one, THREE[one], n, 2) for n, one in enumerate(("F1", "F2"), 1)]
    new = {"F1": "700", "F3": "300"}
    second = [replacing(allocate(f"B-{n}", one, new[one], n, 2), f"A-{n}") for n, one in enumerate(new, 1)]
    async with running(scene):
        await send(scene, scene.sp2, "mt", *first, *second)
        assert list_open_funds(scene.sp2) == [new]


def confirm(name, account, quantity):
    """An MT515 for any fund, without charges, under a block name that the asset manager does not use."""
    text, gross = confirmation(name, "F1", "TICKET").decode(), int(quantity) * 28455 // 10
    text = re.sub(r"JPY(56910|5691),", "JPY0,", re.sub(r"JPY(56910000|56972601),", f"JPY{gross},", text))
    return text.replace("UNIT/20000", f"UNIT/{quantity}").replace("//F1", f"//{account}").encode()


def allocate_series(prefix, funds):
    return [allocate(f"{prefix}-{one}", one, funds[one], n, len(funds)) for n, one in enumerate(funds, 1)]


async def rebook_confirmations(scene, old, new):
    cancellations = (cancelled(confirm(f"Y-{one}", one, old[one]), f"C-{one}") for one in new)
    await send(scene, scene.sp1, "mt-broker", *cancellations)
    await send(scene, scene.sp1, "mt-broker", *(confirm(f"D-{one}", one, new[one]) for one in new))


@pytest.mark.parametrize(("quantity", "status"), [("10000", "MAGR"), ("9000", "MISM")])
async def test_an_affirmed_fund_waits_while_the_broker_rebooks_the_others(tmp_path, quantity, status):
    scene, wrong = build_scene(tmp_path), THREE | {"F1": "18000", "F2": "12000"}
    async with running(scene):
        await send(scene, scene.sp2, "mt", *allocate_series("A", THREE))
        await send(scene, scene.sp1, "mt-broker", *(confirm(f"C-{one}", one, wrong[one]) for one in wrong))
        await send(scene, scene.sp2, "mt", affirmation("E-3", "C-F3"))
        await rebook_confirmations(scene, wrong, {"F1": "20000", "F2": quantity})
        assert "MAGR" not in statuses(scene.sp1)
        await send(scene, scene.sp2, "mt", affirmation("E-1", "D-F1"))
        if quantity == THREE["F2"]:
            await send(scene, scene.sp2, "mt", affirmation("E-2", "D-F2"))
        assert statuses(scene.sp1)[-1] == status
        assert len(list_open_funds(scene.sp1)) == 2


@pytest.mark.parametrize(("confirmed", "status"), [("12000", "MAGR"), ("11000", "CREQ")])
async def test_a_new_series_rebooks_the_cancelled_funds_of_an_agreed_trade(tmp_path, confirmed, status):
    scene, new = build_scene(tmp_path), {"F1": "18000", "F2": "12000"}

    def with_amounts(prefix, funds):
        amounts = (confirm("C", *one).partition(b":16S:CONFDET")[2] for one in funds.items())
        pairs = zip(allocate_series(prefix, funds), amounts, strict=True)
        return [one.removesuffix(b"\r\n-}") + rest for one, rest in pairs]

    async with running(scene):
        await send(scene, scene.sp2, "mt", *with_amounts("A", THREE))
        await send(scene, scene.sp1, "mt-broker", *(confirm(f"C-{one}", one, THREE[one]) for one in THREE))
        assert statuses(scene.sp1)[-1] == "MAGR"
        cancellations = (cancelled(allocate(f"X-{one}", one, THREE[one]), f"A-{one}") for one in new)
        await send(scene, scene.sp2, "mt", *cancellations, *with_amounts("B", new))
        assert not [one for one in list_mt_deliveries(scene.sp2, "mt") if "REJT" in one]
        await rebook_confirmations(scene, THREE, new | {"F2": confirmed})
        assert statuses(scene.sp1)[-1] == status
        assert list_open_funds(scene.sp1) == [THREE | new if status == "MAGR" else THREE] * 2


async def test_a_setr027_names_each_of_its_orders(tmp_path):
    scene = build_scene(tmp_path)
    orders = b"<TradDtls><ClntOrdrId>O1</ClntOrdrId><ClntOrdrId>O2</ClntOrdrId>"
    async with running(scene):
        await send(scene, scene.sp2, "iso", unnamed(1, "A").replace(b"<TradDtls>", orders))
        [(side,)] = scene.sp2.rows("SELECT value FROM state WHERE class = 'Half'")
        assert set(re.findall(r"client_order/(\w+)", side)) == {"O1", "O2"}
