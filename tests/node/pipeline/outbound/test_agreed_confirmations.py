"""A trust bank that books its confirmations, replacements and cancellations has the agreed amounts."""

import csv
import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from lxml import html
from scenes.messages.messages import fix
from scenes.messages.native_messages import statuses
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, SERVED, client, founded
from scenes.nodes.scene import Scene, in_folder, running
from scenes.page.page_tables import read_funds, table
from scenes.page.page_users import person
from scenes.page.page_views import viewing
from scenes.stores.store_reader import open_reader
from scenes.trading.trades import message

from canonical.contracts import NEWEST
from canonical.encoding import canonical_bytes
from node.pipeline.clients.client import Client
from node.pipeline.clients.permissions import get_access_rights
from node.web.api.trades import load_trade_details

CANONICAL = {"format": "canonical", "mappings": "canonical", "reads": {"submission": "canonical"}}
COPIES = {"fix": "AK", "mt": "MT518", "iso": "setr.027", "investor": "confirmation"}
TARIFF = {"tariffs": [{"bands": [{"rate": "0.001"}]}]}
AFFIRMING = {"trust_bank_affirms": True}
Booking = tuple[str, str, str]  # reference, the reference that it replaces, net amount (none: a cancellation)


def scene_of(folder: Path, contract: str = NEWEST, **rules: Any) -> Scene:
    scene = in_folder(folder, MemoryLedger(), {})
    for node in scene.nodes.values():
        node.network = founded(SERVED, contract, **rules)
    banks = [
        client(
            like,
            reads={"AU": "AU"} if like == "fix" else {},
            drop_copy="agreed",
            copies={"confirmation": copy},
        ).model_copy(update={"name": f"bank-{like}"})
        for like, copy in COPIES.items()
    ]
    of_one_fund = banks[0].model_copy(update={"name": "bank-F2", "funds": ("F2",)})
    scene.sp1.clients = (client("broker", **CANONICAL, copies={}),)
    scene.sp2.clients = (client("investor", **CANONICAL, copies={}), *banks, of_one_fund)
    return scene


async def send(scene: Scene, side: str, *funds: str, **words: Any) -> None:
    """Send a message about 300 shares at 1,000 yen."""
    trade = {"links": {"common": "T1"}, "quantity": "300", "price": "1000", "funds": funds}
    stated = canonical_bytes(message({"broker": BROKER, "investor": INVESTOR, **trade, **words}))
    raw = json.dumps({"messages": [json.loads(stated.replace(b"jasdec", b"proprietary"))]})
    await (scene.sp1 if side == "broker" else scene.sp2).arrives(side, raw.encode())
    await scene.settled()


def fund(code: str, quantity: int, commission: int, price: int = 1000) -> str:
    return f"{code} {quantity} price={price} tax=0 commission={commission}"


def first(pattern: str, text: str) -> str:
    return next(iter(re.findall(pattern, text, re.DOTALL)), "")


def read_bookings(bank: str, text: str) -> Iterator[Booking]:
    if bank == "investor":
        for row in csv.DictReader(text.splitlines()):
            yield row["取引参照番号"], row["元参照番号"], "" if row["処理区分"] == "取消" else row["受渡金額"]
    elif bank == "mt":
        for one in text.split("{1:")[1:]:
            net = "" if ":23G:CANC" in one else first(r"SETT//JPY(\d+)", one)
            yield first(r"SEME//(\S+)", one), first(r"PREV//(\S+)", one), net
    elif bank == "iso":
        for one in text.split("<Document")[1:]:
            if "<SctiesTradConfCxl>" in one:
                yield "", first(r"<ExctgPtyTxId>([^<]+)", one), ""
            elif net := first(r"<SttlmAmt>\s*<Amt[^>]*>(\d+)", one):
                yield first(r"<TxId>([^<]+)", one), "", net
    elif "|35=AK|" in text:
        net = "" if "|666=2|" in text else first(r"\|118=(\d+)", text)
        yield first(r"\|664=([^|]+)", text), first(r"\|772=([^|]+)", text), net


def book_of(scene: Scene, bank: str) -> dict[str, int]:
    """Book all that a bank has received. Each reference is new, and each replaced one is in the book."""
    book, used = dict[str, int](), set[str]()
    for (raw,) in scene.sp2.rows(
        "SELECT bytes FROM delivery WHERE client = ? ORDER BY number", f"bank-{bank}"
    ):
        for name, replaced, net in read_bookings(bank, raw.decode("cp932").replace("\x01", "|")):
            gone = [
                one for one in book if one == replaced or (bank == "iso" and one.startswith(f"{replaced}/"))
            ]
            assert bool(gone) == bool(replaced), (bank, replaced, book)
            book = {one: amount for one, amount in book.items() if one not in gone}
            if net:
                assert name not in used
                used.add(name)
                book[name] = int(net)
    return book


def assert_booked(scene: Scene, of_f1: list[int], of_f2: list[int]) -> None:
    """Compare every bank's book with the net amounts of F1 and F2."""
    assert scene.sp2.rows("SELECT * FROM set_aside") == []
    books = {bank: sorted(book_of(scene, bank).values()) for bank in (*COPIES, "F2")}
    assert books == {**{bank: sorted(of_f1 + of_f2) for bank in COPIES}, "F2": of_f2}


async def affirm_book(scene: Scene) -> None:
    for name in book_of(scene, "fix"):
        await scene.sp2.arrives(
            "bank-fix", fix(("35", "AU"), ("664", name), ("75", "20261120"), ("940", "3"))
        )
        await scene.settled()


F1, F2 = fund("F1", 100, 10), fund("F2", 200, 20)


@pytest.mark.parametrize("reference", ["C1", "a-reference-too-long-for-swift", ""])
async def test_each_amendment_replaces_what_the_bank_holds(tmp_path: Path, reference: str):
    """Without a reference, the broker confirms fund by fund."""
    async with running(scene_of(tmp_path)) as scene:
        await send(scene, "investor", F1, F2, calculation="K0")
        if reference:
            await send(scene, "broker", F1, F2, confirmation=reference)
        else:
            await send(scene, "broker", notice="N1")
            await send(scene, "broker", F1, confirmation="C1", block=False)
            await send(scene, "broker", F2, confirmation="C2", block=False)
        assert_booked(scene, [100_010], [200_020])
        amendments = (
            ((F1, fund("F2", 200, 25)), [100_010], [200_025]),
            ((fund("F1", 300, 30),), [300_030], []),
            ((F2, F1), [100_010], [200_020]),
        )
        for number, (funds, *nets) in enumerate(amendments, start=1):
            await send(scene, "investor", *funds, calculation=f"K{number}", replaces=f"K{number - 1}")
            await send(scene, "broker", change_response=f"R{number}", answers=f"K{number}", agreed=True)
            assert_booked(scene, *nets)
        await send(scene, "investor", cancellation="X", cancels="K3")
        await send(scene, "broker", change_response="R4", answers="X", agreed=True)
        assert_booked(scene, [], [])


@pytest.mark.parametrize("order", ["single report investor", "report investor single"])
async def test_a_part_confirmed_twice_is_booked_and_affirmed_once(tmp_path: Path, order: str):
    parts = fund("F1", 100, 10, 998), fund("F1", 200, 20, 1001)
    steps: dict[str, tuple[tuple[str, ...], dict[str, Any]]] = {
        "single": (("broker", parts[0]), {"confirmation": "C2", "block": False}),
        "report": (("broker", *parts), {"confirmation": "C1"}),
        "investor": (("investor", *parts), {"calculation": "K1"}),
    }
    async with running(scene_of(tmp_path, agreeing=AFFIRMING)) as scene:
        for step in order.split():
            await send(scene, *steps[step][0], **steps[step][1])
        assert_booked(scene, [99_810, 200_220], [])
        await affirm_book(scene)
        assert statuses(scene.sp2)[-1] == "MAGR"
        assert_booked(scene, [99_810, 200_220], [])


async def test_new_figures_under_the_brokers_old_reference_can_be_affirmed(tmp_path: Path):
    near = {name: {"code": "PTOL", "percent": 20, "holds": "investor"} for name in ("commission", "net")}
    async with running(scene_of(tmp_path, agreeing=AFFIRMING, compare={"fund": near})) as scene:
        await send(scene, "broker", F1, F2, confirmation="C1")
        await send(scene, "investor", F1, fund("F2", 200, 21), calculation="K1")
        assert_booked(scene, [100_010], [200_021])
        await send(scene, "investor", F1, fund("F2", 200, 22), calculation="K2", replaces="K1")
        assert_booked(scene, [100_010], [200_022])
        await affirm_book(scene)
        assert statuses(scene.sp2)[-1] == "MAGR"


@pytest.mark.heavy
async def test_a_revision_is_affirmed_after_the_brokers_bare_consent(tmp_path: Path):
    async with running(scene_of(tmp_path, NEWEST, agreeing=AFFIRMING)) as scene:
        await send(scene, "broker", F1, F2, confirmation="C1")
        await send(scene, "investor", F1, F2, calculation="K1")
        await affirm_book(scene)
        names = []
        for n in (2, 3):
            await send(scene, "investor", F1, fund("F2", 200, n), calculation=f"K{n}", replaces=f"K{n - 1}")
            await send(scene, "broker", change_response=f"R{n}", answers=f"K{n}", agreed=True)
            assert_booked(scene, [100_010], [200_000 + n])
            names += book_of(scene, "F2")
            for name in names:  # that of a superseded revision affirms nothing
                assert statuses(scene.sp2)[-1] == "PEND"
                fields = (("35", "AU"), ("664", name), ("75", "20261120"), ("940", "3"), ("58", f"round {n}"))
                await scene.sp2.arrives("bank-F2", fix(*fields))
                await scene.settled()
            assert statuses(scene.sp1)[-1] == statuses(scene.sp2)[-1] == "MAGR"


@pytest.mark.heavy
async def test_an_inconsistent_trade_reaches_no_bank_and_the_page_says_why(tmp_path: Path):
    async with running(scene_of(tmp_path, NEWEST)) as scene:
        for side, kind in (("broker", "confirmation"), ("investor", "calculation")):
            await send(scene, side, fund("F1", 100, 10, price=1300), F2, **{kind: "M1"})
        assert book_of(scene, "fix") == {}
    async with viewing(scene.sp2) as pages:
        assert (
            "is 1,000, but its funds give 1,100"
            in html.fromstring(await pages.text("/trades/M1")).text_content()
        )


async def test_amounts_that_no_side_has_stated_reach_every_reader(tmp_path: Path):
    """The commission is 0.1 %, and the tax 10 % of that."""
    automatic = {"confirm_by_calculation": True, "auto_affirm": True}
    async with running(scene_of(tmp_path, agreeing=automatic, commission=TARIFF)) as scene:
        await send(scene, "broker", notice="N1")
        await send(scene, "investor", "F1 100", "F2 200", instruction="A1")
        assert_booked(scene, [100_110], [200_220])
    node = scene.sp2
    async with viewing(node) as pages:
        for path, column in (
            ("/cash.csv?day=2026-11-25", "To pay, agreed"),
            ("/funds.csv?q=A1", "Net amount (agreed)"),
        ):
            assert [row[column] for row in await table(pages, path, person())] == ["100110", "200220"]
        page = html.fromstring(await pages.text("/trades/A1"))
        assert [row["Net amount"] for row in read_funds(page, "Agreed figures")] == ["100,110", "200,220"]
    [(trade,)] = node.rows("SELECT DISTINCT trade FROM outcome WHERE status = 'MAGR'")
    with open_reader(node) as view:
        shown = load_trade_details(
            view, get_access_rights(Client(node.clients[-1], node.network, None)), trade
        )
    assert shown is not None
    agreed = shown.model_dump(mode="json")["agreed"]
    assert (agreed["block"], [one["paid"]["amount"] for one in agreed["funds"]]) == (None, ["200220"])


async def test_a_calculated_confirmation_waits_for_the_investor(tmp_path: Path):
    rules = {"confirm_by_calculation": True}
    async with running(scene_of(tmp_path, agreeing=rules, commission=TARIFF)) as scene:
        await send(scene, "broker", notice="N1")
        await send(scene, "investor", "F1 100", "F2 200", instruction="A1")
        assert_booked(scene, [], [])
        async with viewing(scene.sp2) as pages:
            assert "You have not sent your figures" in await pages.text("/trades/A1")
        await send(scene, "investor", calculation_request="Q1", about="A1", adopts=True)
        assert_booked(scene, [100_110], [200_220])


@pytest.mark.heavy
@pytest.mark.parametrize("order", [1, -1])
async def test_a_cancellation_that_agrees_the_confirmation_again_leaves_it_booked(tmp_path: Path, order: int):
    """The trade keeps its id only if the broker was first."""
    async with running(scene_of(tmp_path, agreeing=AFFIRMING)) as scene:
        for side, words in [("broker", {"confirmation": "C1"}), ("investor", {"calculation": "K1"})][::order]:
            await send(scene, side, F1, F2, **words)
        await send(scene, "investor", F1, F2, calculation="K2")
        await send(scene, "investor", cancellation="X", cancels="K1")
        assert statuses(scene.sp2)[-2:] == ["CANC", "PEND"]
        assert_booked(scene, [100_010], [200_020])
