"""Exports with a row for each fund, read back by an independent reader, and the totals of Trades."""

import asyncio
import csv
import io
import os
import tempfile
import zipfile
from collections.abc import AsyncIterator
from contextlib import closing
from datetime import date
from decimal import Decimal
from pathlib import Path
from typing import Any

import pytest
from bond_trades import BOND, EX_DIVIDEND, IN_YEN, SALE, SECURITIES, send
from lxml import etree
from python_calamine import CalamineWorkbook
from scenes.messages.messages import block, file, report
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, SERVED, founded
from scenes.nodes.scene import Scene, in_folder, running
from scenes.page.page_tables import plain
from scenes.page.page_users import person
from scenes.page.page_views import PageViewer, viewing

from node.reporting.inspection.store_reader import StoreReader
from node.reporting.trade_index import search_totals
from node.web.api.trades import load_trade_details
from node.web.page.reports import trades_view
from node.web.page.shell import workbook
from node.web.page.shell.export import table_response
from node.workflow.action_handlers.dispatcher import ActionDispatcher
from node.workflow.trade_actions.corrections import build_correction
from node.workflow.trade_actions.party_state import load_party_state

MAIN = "{http://schemas.openxmlformats.org/spreadsheetml/2006/main}"
TEXTS = (
    "007",
    "12345678901234567890",
    "123456789012",
    "=1+1",
    "@SUM(A1)",
    "+81",
    "1.50",
    "1E5",
    "1-2",
    "MAR1",
)
MORE_TEXTS = (
    "TRUE",
    "#N/A",
    "2026/11/20",
    "12:30",
    "=" + "x" * 300,
    'a,"b"\nc',
    "髙島屋①",
    "_x0041_",
    "a\x01b",
)


async def fetch(seen: PageViewer, path: str, who: Any = None, language: str = "en") -> bytes:
    reply = await seen.reply(path, who, language)
    assert reply.events is not None
    return b"".join([part async for part in reply.events])


def read_csv(raw: bytes) -> list[dict[str, str]]:
    assert raw.startswith(b"\xef\xbb\xbf"), "else Excel reads Japanese in a legacy encoding"
    return list(csv.DictReader(io.StringIO(raw.decode("utf-8-sig"), newline="")))


def read_xlsx(raw: bytes) -> list[dict[str, Any]]:
    header, *rows = CalamineWorkbook.from_filelike(io.BytesIO(raw)).get_sheet_by_index(0).to_python()
    assert len(set(header)) == len(header)
    return [dict(zip(header, row, strict=True)) for row in rows]


def cells(row: dict[str, Any], *names: str) -> list[Any]:
    return [row[name] for name in names]


async def table(name: str, *values: Any) -> bytes:
    async def rows() -> AsyncIterator[list[list[Any]]]:
        for value in values:
            yield [[value]]

    reply = await table_response(name, "Sheet", ["Value"], rows())
    assert reply.events is not None
    return b"".join([part async for part in reply.events])


async def test_text_stays_text_in_a_workbook():
    raw = await table("a.xlsx", *TEXTS, *MORE_TEXTS)
    assert [row["Value"] for row in read_xlsx(raw)] == [*TEXTS, *MORE_TEXTS]
    sheet = etree.fromstring(zipfile.ZipFile(io.BytesIO(raw)).read("xl/worksheets/sheet1.xml"))
    assert list(sheet.iter(f"{MAIN}f")) == []


async def test_text_that_excel_would_convert_is_a_literal_in_csv():
    found = [row["Value"] for row in read_csv(await table("a.csv", *TEXTS, *MORE_TEXTS[:7], "7203", "A-1"))]
    literals = [f'="{text}"' for text in (*TEXTS, *MORE_TEXTS[:4])]
    assert found == [*literals, f"'{MORE_TEXTS[4]}", *MORE_TEXTS[5:7], "7203", "A-1"]


async def test_amounts_keep_every_digit():
    """Excel holds 15 digits, so a longer number is text."""
    amounts = ("0.07", "-577.45", "999999999999.999", "1234567890123456.78")
    raw = await table("a.xlsx", *map(Decimal, amounts))
    sheet = etree.fromstring(zipfile.ZipFile(io.BytesIO(raw)).read("xl/worksheets/sheet1.xml"))
    assert [one.text for one in sheet.iter(f"{MAIN}v")] == list(amounts[:3])
    assert [row["Value"] for row in read_xlsx(raw)] == [*map(float, amounts[:3]), amounts[3]]
    assert [row["Value"] for row in read_csv(await table("a.csv", *map(Decimal, amounts)))] == list(amounts)


async def test_a_workbook_that_outgrows_its_limit_fails_and_leaves_no_file(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    monkeypatch.setattr(workbook, "ROWS_MAX", 2)
    assert len(read_xlsx(await table("a.xlsx", 1, 2))) == 2
    with pytest.raises(ConnectionError):
        await table("a.xlsx", 1, 2, 3)
    assert await asyncio.to_thread(os.listdir, tmp_path) == []


async def test_each_fund_has_a_row_with_both_sides(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(trades_view, "EXPORTED_AT_ONCE", 2)
    async with running(in_folder(tmp_path, MemoryLedger())) as scene, viewing(scene.sp2) as seen:
        for number in "123":
            await scene.sp1.arrives("broker", report(f"B{number}", order=f"T{number}"))
        blocks = block("0001", order="T1"), block("A2", order="T2", commission="50000")
        await scene.sp2.arrives("investor", file(*blocks))
        await scene.settled()
        rows = read_xlsx(await fetch(seen, "/funds.xlsx"))
        names = ("Their reference", "Fund", "Your reference", "Net amount (yours)", "Net amount (theirs)")
        assert sorted(cells(row, *names, "Net difference", "Fund state") for row in rows[2:]) == [
            ["B1", "F1", "0001", 56_972_601, 56_972_601, 0, "Matched"],
            ["B1", "F2", "0001", 28_486_300, 28_486_300, 0, "Matched"],
            ["B2", "F1", "A2", 56_965_691, 56_972_601, -6_910, "Differs"],
            ["B2", "F2", "A2", 28_486_300, 28_486_300, 0, "Matched"],
        ]
        assert [cells(row, *names[:4]) for row in rows[:2]] == [["B3", "F1", "", ""], ["B3", "F2", "", ""]]
        assert cells(rows[-1], "Trade date", "Settlement date") == [date(2026, 11, 20), date(2026, 11, 25)]
        one = read_csv(await fetch(seen, "/funds.csv?reference=B1", language="ja"))[0]
        assert cells(one, "貴社参照番号", "貴社明細番号", "手数料（貴社）", "売買") == [
            '="0001"',
            "1",
            "56910",
            "買",
        ]
        async with viewing(scene.sp1) as other:
            mirrored = read_csv(await fetch(other, "/funds.csv?reference=B2", person("sato", BROKER)))[0]
        assert cells(mirrored, "Your reference", "Net difference") == ["B2", "6910"]
        monkeypatch.setattr(workbook, "ROWS_MAX", 5)
        assert "at most 5 rows" in await seen.text("/funds.xlsx")
        assert len(read_csv(await fetch(seen, "/funds.csv"))) == 6


@pytest.mark.parametrize(
    ("trade", "fund", "expected"),
    [
        (
            BOND,
            EX_DIVIDEND,
            {"Price in %": "97.31", "Factor": "1.25", "Days accrued": "-4", "Accrued interest": "-577.45"},
        ),
        (
            SALE,
            IN_YEN,
            {"Net amount": "231400", "Currency": "USD", "Settlement amount": "34767850"}
            | {"Settlement currency": "JPY", "Currency pair": "USD/JPY", "Exchange rate": "150.25"},
        ),
        (
            SALE,
            "80=1000|136=2|137=6.43|138=USD|139=1|137=0.17|138=USD|139=4|154=231393.40",
            {"Fees": "6.60", "Net amount": "231393.4", "Settlement currency": "USD"},
        ),
    ],
)
async def test_bonds_charges_and_settlement_currency(
    tmp_path: Path, trade: str, fund: str, expected: dict[str, str]
):
    scene = in_folder(tmp_path, MemoryLedger(), {"sp1": ["broker"], "sp2": ["fix"]})
    for node in scene.nodes.values():
        node.network = founded(SERVED, plan={"securities": SECURITIES})
    async with running(scene), viewing(scene.sp2) as seen:
        await send(scene, trade, fund, fund)
        [row] = read_csv(await fetch(seen, "/funds.csv"))
        for side in ("yours", "theirs"):
            assert {name: row[f"{name} ({side})"] for name in expected} == expected
        if "Fees" in expected:
            assert [text for text in row.values() if text in ("6.43", "0.17")] == ["6.43", "0.17"] * 3


async def correct(scene: Scene, reference: str, commission: str) -> None:
    node, user = scene.sp2, person("tanaka", INVESTOR, "act")
    with closing(node.reading()) as connection:
        view = StoreReader(node.settings, node.network, connection)
        state = load_party_state(view, INVESTOR, load_trade_details(view, user.rights, reference).trade.trade)
    [place] = [fund.place for fund in build_correction(state, {}).funds if "F1" in fund.place]
    what = {"trade": state.trade, "seen": state.position, "figures": {f"{place}/commission": commission}}
    assert (await node.desk.handle_as(user, "correct", what)).status == "done"
    await scene.settled()


async def test_the_own_reference_stays_after_a_correction_on_the_page(tmp_path: Path):
    scene = in_folder(tmp_path, MemoryLedger())
    scene.sp2.desk = ActionDispatcher(scene.sp2.settings, scene.sp2.network)
    async with running(scene), viewing(scene.sp2) as seen:
        await scene.sp1.arrives("broker", report("B1", order="T1"))
        await scene.sp2.arrives("investor", file(block("A1", order="T1", commission="50000")))
        await scene.settled()
        await correct(scene, "A1", "56910")
        for row in (
            read_csv(await fetch(seen, "/funds.csv"))[0],
            read_xlsx(await fetch(seen, "/funds.xlsx"))[0],
        ):
            assert cells(row, "Your reference", "Trade state") == ["A1", "Agreed"]
            assert int(row["Commission (yours)"]) == 56_910
        assert read_csv(await fetch(seen, "/trades.csv"))[0]["Your references"].split()[0] == "A1"


async def test_totals_cover_all_pages_of_a_search(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """Each trade is worth 85,458,901 yen with its charges."""
    async with running(in_folder(tmp_path, MemoryLedger())) as scene, viewing(scene.sp2) as seen:
        sale = block("S1", security="6758").replace("買", "売")
        sale = sale.replace("56972601", "56847399").replace("28486300", "28423700")
        await scene.sp2.arrives("investor", file(*(block(f"A{number}") for number in range(120)), sale))
        await scene.settled()
        html = await seen.text("/trades")
        assert html.count("<tr role") < 120
        for text in (plain(html), plain(await seen.text("/trades?before=9999999999"))):
            assert "Trades found: 121" in text
            assert f"Purchases · 120 trades {120 * 85_458_901:,} JPY" in text
            assert "Sales · 1 trade 85,271,099 JPY" in text
        assert "Purchases" not in await seen.text("/trades?security=6758")
        monkeypatch.setattr(search_totals, "TOTALLED_MAX", 120)
        assert "Totals are shown for up to" in await seen.text("/trades")
