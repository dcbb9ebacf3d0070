"""Cash equals what the messages say, and never shows an unknown amount as zero."""

import csv
import re
from collections import Counter, defaultdict
from pathlib import Path

import pytest
from lxml import html
from memory_ledger import MemoryLedger
from network_setup import BROKER, INVESTOR, RIVAL, SERVED, founded
from page_users import person
from page_views import PageViewer, viewing
from random_days import SETTLES, PlannedTrade, Story, plan_days, send_days
from scene import Scene, in_folder, running
from test_bond_views import APPLE, SECURITIES, message

NAMES = {INVESTOR: "Investor", RIVAL: "Rival"}
COLUMNS = ("To pay, agreed", "To pay, open", "To receive, agreed", "To receive, open", "Net received")
HEAD = "49=CLIENT|56=YAKUJO|34=1|52=20261120-07:00:00|71=0"


def expect_cash(trades: list[PlannedTrade], reader: str) -> dict[tuple[str, str], Counter[str]]:
    """Each fund's columns, by manager and fund: the reader's own figures, or else the other side's."""
    own, other = ("broker", "investor") if reader == BROKER else ("investor", "broker")
    found = defaultdict[tuple[str, str], Counter[str]](Counter)
    for trade in trades:
        if trade.story is Story.REJECTED or reader not in (BROKER, trade.investor):
            continue
        only = {Story.BROKER_ONLY: "broker", Story.INVESTOR_ONLY: "investor"}.get(trade.story)
        pays = trade.is_buy is (reader != BROKER)
        for ours, theirs in zip(trade.funds(only or own), trade.funds(only or other), strict=True):
            row = found[NAMES[trade.investor] if reader == BROKER else "", ours.account]
            row[f"To {'pay' if pays else 'receive'}, {'agreed' if trade.is_agreed else 'open'}"] += ours.net
            row["Net received"] += -ours.net if pays else ours.net
            row["May change by"] += ours.net - theirs.net if pays else theirs.net - ours.net
            row["Open trades"] += not trade.is_agreed
    return found


def read_table(page: str) -> dict[tuple[str, str], dict[str, str]]:
    """The cells of each fund's row, by manager and fund."""
    found = {}
    for row in html.fromstring(page).xpath("//tbody/tr[not(@class)]"):
        cells = {cell.get("data-of"): " ".join(cell.text_content().split()) for cell in row.iter("td")}
        found[cells.pop("Asset manager", ""), row[0].text_content()] = cells
    return found


def number(cell: str) -> int:
    return 0 if cell == "–" else int(cell.replace(",", "").replace("−", "-"))


def headline(page: str) -> str:
    return " ".join(html.fromstring(page).xpath("string(//h1)").split())


async def read_file(seen: PageViewer, day: object, reader: str) -> list[dict[str, str]]:
    reply = await seen.reply(f"/cash.csv?day={day}", person("reader", reader))
    assert reply.events is not None
    return [*csv.DictReader(b"".join([part async for part in reply.events]).decode("utf-8-sig").splitlines())]


@pytest.mark.parametrize("seed", [1, 2, 3])
async def test_cash_equals_the_messages_of_random_days(tmp_path: Path, seed: int):
    trades = plan_days(seed)
    async with running(in_folder(tmp_path, MemoryLedger())) as scene:
        await send_days(scene, trades)
        for node, reader in ((scene.sp1, BROKER), (scene.sp2, INVESTOR), (scene.sp2, RIVAL)):
            async with viewing(node) as seen:
                for day in SETTLES.values():
                    due = expect_cash([one for one in trades if one.settles == day], reader)
                    page = await seen.text(f"/cash?day={day}", person("reader", reader))
                    saved = {
                        (row["Asset manager"], row["Fund"]): row for row in await read_file(seen, day, reader)
                    }
                    for shown in (read_table(page), saved):
                        assert shown.keys() == due.keys()
                        for fund, cells in shown.items():
                            for name in (*COLUMNS, "May change by", "Open trades"):
                                assert number(cells.get(name, "0")) == due[fund][name], (
                                    reader,
                                    day,
                                    fund,
                                    name,
                                )
                    net = sum(row["Net received"] for row in due.values())
                    said = (
                        f"you {'pay' if net < 0 else 'receive'} {abs(net):,} yen net." if due else "Nothing"
                    )
                    assert said in headline(page)


@pytest.fixture
def scene(tmp_path: Path) -> Scene:
    made = in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["fix"]})
    for node in made.nodes.values():
        node.network = founded(SERVED, "matching/5", plan={"securities": SECURITIES})
    return made


async def allocate(scene: Scene, name: str, terms: str, fund: str) -> None:
    head = f"35=J|{HEAD}|70={name}|626={1 if '154=' in fund else 2}"
    raw = message(head, "448=BRKAJPJT|447=B|452=1", f"48={APPLE}|22=4|{terms}", fund, "", order=name)
    await scene.settled()
    await scene.sp2.arrives("fix", raw)
    await scene.settled()


async def open_cash(scene: Scene) -> str:
    async with viewing(scene.sp2) as seen:
        return await seen.text("/cash?day=2026-11-24")


async def test_an_amount_that_is_not_known_is_not_zero(scene: Scene):
    async with running(scene), viewing(scene.sp2) as seen:
        await allocate(scene, "J1", "54=1|53=100|6=20|15=EUR", "80=100")
        page = await seen.text("/cash?day=2026-11-24")
        assert headline(page).startswith("The EUR amount for 24 Nov 2026 is not known yet.")
        assert read_table(page)["", "F1"]["Net received"] == "not known yet"
        assert "1 allocation has no amount yet" in page
        assert not re.search(r">\s*0\s*<", await seen.text("/cash?day=2026-11-24", language="ja"))
        [row] = await read_file(seen, "2026-11-24", INVESTOR)
        assert (row["Net received"], row["To pay, open"], row["Without an amount"]) == ("", "", "1")

        await allocate(scene, "J2", "54=1|53=200|6=20|15=EUR", "80=200|154=4000")
        page = await open_cash(scene)
        assert headline(page) == (
            "On 24 Nov 2026 you pay 4,000.00 EUR net. That is without the amounts that are not known yet."
            " Trades of more than 4,000.00 EUR are still open."
        )
        assert read_table(page)["", "F1"]["Net received"] == "−4,000.00 without 1 not known yet"

        await allocate(scene, "J3", "54=2|53=200|6=20|15=EUR", "80=200|154=4000")  # the known ones cancel out
        assert "is not known yet" in headline(await open_cash(scene))


async def test_a_currency_that_only_the_other_side_names_is_neither_even_nor_agreed(scene: Scene):
    terms = "54=2|53=1000|6=231.4|15=USD"
    async with running(scene), viewing(scene.sp1) as seen:
        await allocate(scene, "O1", terms, "80=1000|736=JPY")
        head, party = f"35=AS|{HEAD}|755=A1|794=3|87=3", "448=ASMGJPJT|447=B|452=9"
        await scene.sp1.arrives(
            "broker", message(head, party, f"48={APPLE}|22=4|{terms}", "80=1000|154=231400", "")
        )
        await scene.settled()
        page = await seen.text("/cash?day=2026-11-24", person("reader", BROKER))
    assert "By your figures nothing settles in JPY on 24 Nov 2026." in page
    assert "it changes by an amount that is not known yet" in page
    assert "as much" not in page
    assert "is agreed" not in page
