"""A message that is not applied holds the trades that it may mean, at both firms, and no others."""

import re
import shutil
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import replace
from datetime import date
from pathlib import Path

import pytest
from desk_messages import CANCEL, NEW, REPLACE, write_acceptance
from scenes.ledger.new_codes import declare_fund
from scenes.messages.mapping_scene import fix_bytes
from scenes.nodes.desk_scene import BLOCK, HOLIDAYS, Desks, open_desks, write
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, RIVAL, founded
from scenes.nodes.scene import in_folder, running, until
from scenes.page.chromium import chromium, signed_in
from scenes.page.data_cures import two_users
from simulated_desks import DESK_CLIENTS

from node.operations.recovery.restore import restore_store
from node.workflow.action_handlers.dispatcher import ActionDispatcher

FIRST, SECOND = BLOCK.funds
DEARER = replace(BLOCK, price=BLOCK.price + 77)
NEXT_DAY = replace(BLOCK, trade_date=date(2026, 11, 24), settlement_date=date(2026, 11, 26))
ONE_FUND = replace(BLOCK, funds={FIRST: BLOCK.funds[FIRST]})


def alter(raw: bytes, old: str, new: str) -> bytes:
    text = raw.decode().replace("\x01", "|")
    assert old in text, text
    text = text.replace(old, new, 1)
    return fix_bytes(text[text.index("35=") : text.rindex("10=")])


def faulty(reference: str = "BAD", **changes) -> bytes:
    """Write an allocation whose funds do not add up to its block."""
    block = changes.setdefault("block", DEARER)
    return alter(write(INVESTOR, "J", reference, **changes), f"|53={block.quantity}|", "|53=7|")


def cancel(earlier: str, reference: str = "BAD", **changes) -> bytes:
    return write(INVESTOR, "J", reference, action=CANCEL, earlier=earlier, **changes)


def write_fragment(**changes) -> bytes:
    """Write an allocation's first two funds of four."""
    return alter(write(INVESTOR, "J", "J2", block=DEARER, **changes), "|78=", "|892=4|893=N|78=")


def list_held(desks: Desks) -> list[str]:
    """List the messages whose trades have a conflict, which both firms must see."""
    found = [
        sorted(one.conflict.reference for one in desks.queue(firm) if one.conflict)
        for firm in (INVESTOR, BROKER)
    ]
    assert found[0] == found[1]
    return found[0]


def count_instructions(desks: Desks) -> int:
    return sum(one.raw.count(b":23G:NEWM") for one in desks.node.link.sent if "custodian" in one.client)


@pytest.fixture(autouse=True)
def default_affirmations(monkeypatch):
    client = DESK_CLIENTS["manager-desk-fix"].model_copy(update={"affirmations": "automatic"})
    monkeypatch.setitem(DESK_CLIENTS, client.name, client)


@pytest.fixture
def waits(monkeypatch):
    client = DESK_CLIENTS["manager-desk-fix"].model_copy(update={"unknown_code_wait_seconds": 3600})
    monkeypatch.setitem(DESK_CLIENTS, client.name, client)


SCOPES: dict[str, tuple[Callable[[], bytes], bool]] = {
    "a faulty new trade": (faulty, True),
    "without an order number": (lambda: faulty(order=""), True),
    "a mistyped cancellation": (lambda: cancel("J0"), True),
    "a mistyped correction": (
        lambda: write(INVESTOR, "J", "BAD", action=REPLACE, earlier="J0", block=DEARER),
        True,
    ),
    "the same reference with another price": (lambda: write(INVESTOR, "J", "J", block=DEARER), True),
    "a mistaken side": (lambda: cancel("J0", block=replace(BLOCK, buys=not BLOCK.buys)), True),
    "a mistyped security of its order": (
        lambda: alter(faulty(action=REPLACE, earlier="J0"), BLOCK.isin, "JP3633400009"),
        True,
    ),
    "a mistyped cancellation with its day of sending": (lambda: cancel("J0", block=NEXT_DAY), True),
    "the same without an order number": (lambda: cancel("J0", block=NEXT_DAY, order=""), False),
    "the same with other quantities": (
        lambda: cancel("J0", block=replace(NEXT_DAY, funds=dict.fromkeys(BLOCK.funds, 70))),
        False,
    ),
    "a new trade of its order on the next day": (lambda: faulty(block=NEXT_DAY), False),
    "the first fragment of a correction": (lambda: write_fragment(action=REPLACE, earlier="J"), True),
    "the first fragment of a new trade": (write_fragment, False),
    "a new trade in a mistyped security": (lambda: alter(faulty(), BLOCK.isin, "JP3633400009"), False),
    "another order": (lambda: faulty(order="OTHER"), False),
    "another trade date": (lambda: faulty(block=replace(DEARER, trade_date=date(2026, 11, 19))), False),
    "another fund": (lambda: faulty(block=replace(DEARER, funds={"F1": 100})), False),
    "a sale of other quantities": (
        lambda: faulty(block=replace(ONE_FUND, buys=not BLOCK.buys, funds={FIRST: 3})),
        False,
    ),
    "a damaged copy": (lambda: alter(write(INVESTOR, "J", "J"), "|54=", "|54=Z"), False),
    "nothing readable": (lambda: b"not a message", False),
}


@pytest.mark.parametrize("name", SCOPES)
async def test_a_message_holds_the_trades_in_its_scope(tmp_path: Path, name: str):
    write_message, is_held = SCOPES[name]
    async with open_desks(tmp_path) as desks:
        await desks.send(INVESTOR, "J", write(INVESTOR, "J", "J"), write_message())
        await desks.state(BROKER, "AS", "C")
        assert (list_held(desks), count_instructions(desks)) == ((["J"], 0) if is_held else ([], 4))


async def test_the_sender_is_told_which_message_holds_and_the_counterparty_is_not(tmp_path: Path):
    async with open_desks(tmp_path) as desks:
        await desks.state(INVESTOR, "J", "J")
        await desks.state(BROKER, "AS", "C")
        await desks.send(INVESTOR, "J", faulty("SECRET"))
        [own] = (one for one in desks.queue(INVESTOR) if one.conflict)
        assert own.title.en.startswith("Your message SECRET is not applied, and may correct or cancel J.")
        shown = [one.model_dump_json() for one in desks.queue(BROKER)]
        shown += (note for (note,) in desks.node.rows("SELECT note FROM clearance"))
        assert len(shown) == 2
        assert not any("SECRET" in one or str(DEARER.price) in one for one in shown)


async def test_a_misaddressed_message_tells_its_addressee_nothing(tmp_path: Path):
    async with open_desks(tmp_path) as desks:
        await desks.state(BROKER, "AS", "C")
        await desks.send(INVESTOR, "J", faulty())
        assert desks.node.rows("SELECT 1 FROM clearance") == []


async def test_each_hold_ends_with_its_own_trade_and_all_end_with_the_repair(tmp_path: Path):
    blocks = {f"J{n}": replace(BLOCK, price=BLOCK.price + n) for n in (1, 2, 3)}
    async with open_desks(tmp_path) as desks:
        for name, block in blocks.items():
            await desks.state(INVESTOR, "J", name, block=block)
        await desks.send(INVESTOR, "J", cancel("J10", block=blocks["J1"]))
        await desks.state(INVESTOR, "J", "J2B", action=REPLACE, earlier="J2", block=DEARER)
        for name, block in (("J2B", DEARER), ("J3", blocks["J3"])):
            await desks.state(BROKER, "AS", f"C{name}", block=block, allocation=name)
        assert (list_held(desks), count_instructions(desks)) == (["J3"], 4)
        await desks.send(INVESTOR, "J", cancel("J1", "GOOD", block=blocks["J1"]))
        await until(lambda: count_instructions(desks) == 8)
        assert list_held(desks) == []


@pytest.mark.parametrize("repair", ["BAD", "ANOTHER", "cancellation"])
async def test_a_rejected_trade_that_is_repaired_or_withdrawn_holds_nothing(tmp_path: Path, repair: str):
    async with open_desks(tmp_path) as desks:
        await desks.send(INVESTOR, "J", write(INVESTOR, "J", "J"), faulty())
        sound = write(INVESTOR, "J", repair, block=DEARER)
        await desks.send(
            INVESTOR, "J", cancel("BAD", "X", block=DEARER) if repair == "cancellation" else sound
        )
        await desks.send(INVESTOR, "J", alter(faulty(), "34=1|", "34=9|97=Y|"))
        await desks.state(BROKER, "AS", "C", allocation="J")
        assert (list_held(desks), count_instructions(desks)) == ([], 4)


@pytest.mark.parametrize("is_rejected_first", [True, False])
@pytest.mark.parametrize(("order", "held"), [(BLOCK.order, ["C"]), ("OTHER", [])])
async def test_a_trade_that_the_firm_only_affirms_is_held_too(
    tmp_path: Path, order, held, *, is_rejected_first
):
    messages = [
        faulty(order=order),
        *(write_acceptance("AU", INVESTOR, "", f"C/{n}", "20261120") for n in (1, 2)),
    ]
    async with open_desks(tmp_path) as desks:
        await desks.state(BROKER, "AS", "C")
        await desks.send(INVESTOR, "J", *(messages if is_rejected_first else messages[::-1]))
        assert (desks.statuses(), list_held(desks)) == (["MAGR"], held)
        assert count_instructions(desks) == (0 if held else 4)


@pytest.mark.parametrize("price", [DEARER.price, DEARER.price + 1])
async def test_an_affirmed_amendment_releases_no_trade_whose_correction_was_rejected(tmp_path: Path, price):
    async with open_desks(tmp_path) as desks:
        await desks.state(INVESTOR, "J", "J")
        await desks.state(BROKER, "AS", "C")
        raw = write(INVESTOR, "J", "BAD", action=REPLACE, earlier="J", block=DEARER)
        await desks.send(INVESTOR, "J", alter(raw, "|54=", "|54=Z"))
        await desks.state(BROKER, "AS", "C2", action=REPLACE, earlier="C", block=replace(BLOCK, price=price))
        await desks.accept(INVESTOR, "AT", "", "C2")
        assert list_held(desks) == ["J"]


@pytest.mark.parametrize("is_burst", [False, True])
@pytest.mark.parametrize("action", [REPLACE, CANCEL])
async def test_an_early_change_is_applied_when_its_target_arrives(
    tmp_path: Path, action: int, *, is_burst: bool
):
    block = DEARER if action == REPLACE else BLOCK
    early, target = (
        write(INVESTOR, "J", "J2", action=action, earlier="J", block=block),
        write(INVESTOR, "J", "J"),
    )
    async with open_desks(tmp_path) as desks:
        for raws in [(early, target)] if is_burst else [(early,), (target,)]:
            await desks.send(INVESTOR, "J", *raws)
        await desks.state(BROKER, "AS", "C", block=block)
        assert (list_held(desks), count_instructions(desks)) == ([], 4 * (action == REPLACE))
        assert [one.cause for one in desks.queue(INVESTOR) if one.cause == "rejected"] == []


async def test_an_early_cancellation_leaves_a_later_trade_with_other_figures_alone(tmp_path: Path):
    async with open_desks(tmp_path) as desks:
        await desks.send(INVESTOR, "J", cancel("J", block=DEARER))
        await desks.state(INVESTOR, "J", "J")
        await desks.state(BROKER, "AS", "C")
        assert (list_held(desks), count_instructions(desks)) == ([], 4)


async def test_a_cancellation_that_may_mean_an_earlier_trade_is_not_applied_to_a_later_one(tmp_path: Path):
    async with open_desks(tmp_path) as desks:
        await desks.send(INVESTOR, "J", write(INVESTOR, "J", "J1"), cancel("J10"))
        await desks.state(INVESTOR, "J", "J10")
        for name in ("J1", "J10"):
            await desks.state(BROKER, "AS", f"C{name}", allocation=name)
        assert (list_held(desks), count_instructions(desks)) == (["J1", "J10"], 0)


@pytest.mark.usefixtures("waits")
async def test_a_waiting_correction_holds_until_it_is_withdrawn(tmp_path: Path):
    moved = replace(BLOCK, funds={FIRST: BLOCK.funds[FIRST], "F9": BLOCK.funds[SECOND]})
    async with open_desks(tmp_path) as desks:
        await desks.state(INVESTOR, "J", "J")
        await desks.state(BROKER, "AS", "C")
        await desks.state(INVESTOR, "J", "J2", action=REPLACE, earlier="J", block=moved)
        assert list_held(desks) == ["J"]
        await desks.send(INVESTOR, "J", cancel("J2", block=moved))
        await until(lambda: not list_held(desks))
        assert desks.statuses() == ["MAGR"]


@pytest.mark.usefixtures("waits")
@pytest.mark.parametrize(("earlier", "held"), [("W", []), ("UNKNOWN", ["J"])])
async def test_the_correction_of_a_trade_that_waits_for_its_fund_holds_no_other_fund(
    tmp_path: Path, earlier, held
):
    waiting = replace(DEARER, funds={"F9": 100})
    async with open_desks(tmp_path) as desks:
        await desks.state(INVESTOR, "J", "J", order="")
        await desks.state(INVESTOR, "J", "W", block=waiting, order="")
        await desks.state(INVESTOR, "J", "W2", action=REPLACE, earlier=earlier, block=waiting, order="")
        await desks.state(BROKER, "AS", "C", order="")
        assert list_held(desks) == held


@pytest.mark.usefixtures("waits")
@pytest.mark.parametrize(("price", "held"), [(BLOCK.price, ["J"]), (DEARER.price, [])])
async def test_a_trade_that_has_waited_is_held_if_it_may_have_been_sent_again(tmp_path: Path, price, held):
    waiting = replace(BLOCK, funds={FIRST: BLOCK.funds[FIRST], "F9": BLOCK.funds[SECOND]})
    async with open_desks(tmp_path) as desks:
        await desks.state(INVESTOR, "J", "J", block=waiting, order="")
        await desks.state(INVESTOR, "J", "J2", block=replace(BLOCK, price=price), order="")
        declare_fund(desks.node, "F9")
        await until(lambda: not desks.node.rows("SELECT 1 FROM waiting_message"))
        await desks.state(BROKER, "AS", "C", block=waiting, order="", allocation="J")
        assert list_held(desks) == held
        titles = (one.title.en for one in desks.queue(INVESTOR) if one.conflict)
        assert all("Your later message J2 is about the same funds" in one for one in titles)


async def test_a_dont_know_trade_in_fix_44_objects_to_its_block(tmp_path: Path, monkeypatch):
    client = DESK_CLIENTS["manager-desk-fix"]
    monkeypatch.setitem(
        DESK_CLIENTS, client.name, client.model_copy(update={"reads": {**client.reads, "Q": "Q.response"}})
    )
    async with open_desks(tmp_path) as desks:
        await desks.state(BROKER, "8", "E1")
        await desks.state(INVESTOR, "J", "J")
        await desks.state(BROKER, "AS", "C")
        head = "35=Q|49=FIRM|56=YAKUJO|34=2|52=20261120-08:00:00"
        await desks.send(INVESTOR, "Q", fix_bytes(f"{head}|37=O1|17=E1|127=F|55=7203|54=1|38=100|"))
        assert list_held(desks) == ["E1"]


@asynccontextmanager
async def open_providers(folder: Path) -> AsyncIterator[Desks]:
    """Run two providers that both act for both firms. The desks use the first."""
    served = {"sp1": (BROKER, INVESTOR, RIVAL), "sp2": (BROKER, INVESTOR)}
    scene = in_folder(folder, MemoryLedger(), {}, served)
    for node in scene.nodes.values():
        node.network = founded(served, also=tuple(BLOCK.funds), plan={"replicas": 1, "calendars": [HOLIDAYS]})
        node.clients = tuple(DESK_CLIENTS.values())
        node.desk = ActionDispatcher(node.settings, node.network)
    async with running(scene):
        await scene.settled()
        yield Desks(scene)


@pytest.mark.parametrize("other", ["provider", "store"])
async def test_another_provider_and_a_recovered_node_know_a_doubt(tmp_path: Path, other: str):
    async with open_providers(tmp_path) as desks:
        await desks.send(INVESTOR, "J", cancel("J"))
        if other == "store":
            await desks.node.stop()
            shutil.rmtree(desks.node.folder)
            restore_store(desks.node.folder)
            await desks.node.start()
            await desks.scene.settled()
        else:
            desks.node = desks.scene.sp2
        await desks.state(INVESTOR, "J", "J")
        await desks.state(BROKER, "AS", "C")
        assert list_held(desks) == ["J"]


async def test_a_rejected_trade_that_is_repeated_after_a_recovery_is_held_beside_its_resend(tmp_path: Path):
    first = replace(BLOCK, funds={FIRST: BLOCK.funds[FIRST], "F9": BLOCK.funds[SECOND]})
    async with open_providers(tmp_path) as desks:
        await desks.state(INVESTOR, "J", "J", block=first)
        await desks.state(INVESTOR, "J", "J2")
        declare_fund(desks.node, "F9")
        await desks.scene.settled()
        await desks.node.stop()
        shutil.rmtree(desks.node.folder)
        restore_store(desks.node.folder)
        await desks.node.start()
        await desks.scene.settled()
        await desks.state(INVESTOR, "J", "J", block=first)
        await desks.state(BROKER, "AS", "C", block=first, allocation="J")
        assert list_held(desks) == ["J"]


async def test_a_file_with_many_rejected_trades_is_one_item(tmp_path: Path):
    head, *_ = write(INVESTOR, "CSV", "R").splitlines(keepends=True)
    files = (
        write(INVESTOR, "CSV", f"R{n}", block=replace(ONE_FUND, funds={"F9": 100 + n})) for n in range(21)
    )
    async with open_desks(tmp_path) as desks:
        raw = head + b"".join(one.removeprefix(head) for one in files)
        await desks.node.arrives("manager-desk-csv", raw, f"day.csv:1.0:{'0' * 64}")
        await desks.scene.settled()
        [item] = desks.queue(INVESTOR)
        assert item.title.en.startswith("21 trades in your file day.csv were rejected.")


async def test_a_clerk_ends_all_holds_of_a_message_with_one_answer(tmp_path: Path):
    async with open_providers(tmp_path) as desks:
        for n in (1, 2):
            await desks.state(INVESTOR, "J", f"J{n}", block=(block := replace(BLOCK, price=BLOCK.price + n)))
            await desks.state(BROKER, "AS", f"C{n}", block=block, allocation=f"J{n}")
        await desks.send(INVESTOR, "J", cancel("J0", "X7"))
        async with (
            two_users(desks.scene, desks.node, INVESTOR) as users,
            chromium() as browser,
            signed_in(browser, users.page, "tanaka") as tab,
        ):
            await tab.goto("/language/en")
            assert await tab.get_by_text("Your message X7 is not applied").count() == 2
            await tab.get_by_role("button", name="Select similar").click()
            await tab.screenshot(path=tmp_path / "today.png", full_page=True)
            for name in ("Agreed figures are right", "Confirm the agreed figures (2)"):
                await tab.screenshot(path=tmp_path / "review.png", full_page=True)
                async with tab.expect_navigation():
                    await tab.get_by_role("button", name=name).click()
        await until(lambda: not desks.queue(INVESTOR))
        assert list_held(desks) == []


async def test_a_correction_in_fragments_holds_nothing_once_it_is_complete(tmp_path: Path):
    async with open_desks(tmp_path) as desks:
        await desks.state(INVESTOR, "J", "J")
        for number, (fund, quantity) in enumerate(DEARER.funds.items()):
            part = write(
                INVESTOR,
                "J",
                "J2",
                action=REPLACE,
                earlier="J",
                block=replace(DEARER, funds={fund: quantity}),
            )
            whole = alter(part, f"|53={quantity}|", f"|53={DEARER.quantity}|")
            whole = re.sub(rb"\x01(118|381)=[0-9.]+", b"", whole)
            await desks.send(INVESTOR, "J", alter(whole, "|78=", f"|892=2|893={'NY'[number]}|78="))
        await desks.state(BROKER, "AS", "C", block=DEARER)
        assert (list_held(desks), count_instructions(desks)) == ([], 4)


DAMAGES = {
    "an unclosed quote": lambda raw: raw + b'"K,',
    "a missing column": lambda raw: re.sub(rb",[^,\r]*\r", b"\r", raw),
}


async def test_a_damaged_file_beyond_the_limit_is_not_read_again(tmp_path: Path):
    async with open_desks(tmp_path) as desks:
        await desks.state(INVESTOR, "CSV", "J")
        again = write(INVESTOR, "CSV", "J2", action=REPLACE, earlier="J", block=DEARER)
        await desks.send(INVESTOR, "CSV", again + b"\r\n" * 500_000 + b'"K,')
        assert list_held(desks) == []


@pytest.mark.parametrize("damage", DAMAGES)
@pytest.mark.parametrize(("action", "is_held"), [(REPLACE, True), (NEW, False)])
async def test_a_damaged_file_holds_what_its_readable_rows_change(tmp_path: Path, damage, action, is_held):
    """With NEW, it is a damaged copy of the first file."""
    async with open_desks(tmp_path) as desks:
        await desks.state(INVESTOR, "CSV", "J")
        again = write(
            INVESTOR,
            "CSV",
            "J2" if is_held else "J",
            action=action,
            earlier="J" * is_held,
            block=DEARER if is_held else BLOCK,
        )
        await desks.send(INVESTOR, "CSV", DAMAGES[damage](again))
        await desks.state(BROKER, "AS", "C")
        assert (list_held(desks), count_instructions(desks)) == ((["J"], 0) if is_held else ([], 4))
