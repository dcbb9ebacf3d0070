"""Tariffs survive the editor and spreadsheets unchanged, and a doubtful cell is named instead of guessed."""

import io
import random
from decimal import Decimal
from pathlib import Path
from typing import Any

import pytest
from openpyxl import Workbook
from openpyxl.styles import Font

from canonical.encoding import canonical_bytes
from canonical.rules import Rules
from canonical.rules.charges import Band, Tariff
from canonical.security import SecurityKind
from canonical.trade import OrderFormat
from node.core.rules.document import load_rules
from node.web.page.rules.tariff_cells import BAND_COLUMNS, TARIFF_COLUMNS
from node.web.page.rules.tariff_form import apply_draft, draft_rules, edit_rows, read_draft
from node.web.page.rules.tariff_sheet import ImportedTariffs, export_tariffs, import_tariffs
from node.web.page.rules.tariff_table import TariffParser

CONF = Path(__file__).parents[4] / "conf"
CODES = (
    "F1",
    "0001",
    "1-2",
    "=1+1",
    "a,b",
    " x",
    "Ｆ１",
    "年金1号",
    "-",
    "'q'",
    '["',
    "#N/A",
    "_x0041_",
    "1.50",
    "同上",
)
FIGURES = ("0.0001", "1", "1.125", "2750", "12345678901234.5678")
RATES = ("0", "0.000001", "0.0003", "0.0115", "0.1234567891", "1")


def parser() -> TariffParser:
    return TariffParser(None)


def read(text: str, encoding: str = "utf-8") -> ImportedTariffs:
    return import_tariffs(text.encode(encoding), parser(), "cp932")


def rules_with(*tariffs: Any) -> Rules:
    return Rules.model_validate({"commission": {"tariffs": tariffs}})


def random_tariff(chance: random.Random) -> dict[str, Any]:
    def some(**fields: Any) -> dict[str, Any]:
        return {name: chance.choice(list(values)) for name, values in fields.items() if chance.random() < 0.5}

    tariff = some(
        funds=[chance.sample(CODES, 2)],
        order_format=OrderFormat,
        currency=("JPY", "USD"),
        price_below=FIGURES,
        minimum=("0", *FIGURES[:3]),
        maximum=FIGURES[2:],
        maximum_rate=RATES[1:],
        applied=["marginal"],
        discount_percent=("0.00000123", "12.5", "100"),
        discounted=["first"],
        kinds=[chance.sample(list(SecurityKind), 2)],
        securities=[["GB", "JP3633400001"]],
        except_securities=[["US"]],
    )
    tariff |= some(venue=["XTKS", "1E10"]) or some(venues=[["XHKG", "0012"]], except_venues=[["XLON"]])
    amounts = {} if "applied" in tariff else {"per_share": RATES, "flat": FIGURES}
    starts = ("0", *sorted(chance.sample(FIGURES, chance.randrange(3)), key=Decimal))
    return tariff | {"bands": [{"above": one, **some(rate=RATES, **amounts)} for one in starts]}


def test_every_field_of_a_tariff_has_a_column():
    assert {*TARIFF_COLUMNS, "bands"} == set(Tariff.model_fields)
    assert set(BAND_COLUMNS) == set(Band.model_fields)


@pytest.mark.heavy
@pytest.mark.asyncio
@pytest.mark.parametrize("language", ["en", "ja"])
@pytest.mark.parametrize("file", ["tariffs.csv", "tariffs.xlsx"])
async def test_an_exported_table_is_imported_without_loss(file: str, language: str):
    chance = random.Random(file + language)
    rules = rules_with(
        *(random_tariff(chance) for _ in range(40)),
        *({"funds": [code], "bands": [{}]} for code in CODES),
        {"securities": ["JP3633400001"] * 2_000, "funds": [f"{n:07}" for n in range(1_000)], "bands": [{}]},
    )
    response = await export_tariffs(draft_rules(rules, language).tariffs, file, language)
    found = import_tariffs(b"".join([part async for part in response.events]), parser())
    assert list(found.problems) == []
    assert canonical_bytes(rules_with(*found.tariffs)) == canonical_bytes(rules)
    assert apply_draft(read_draft(draft_rules(rules, language).fields), Rules(), parser()) == rules


@pytest.mark.parametrize("file", ["rules.toml", "charges.toml"])
def test_the_editor_carries_all_other_rules_over(file: str):
    rules = load_rules(CONF / file).rules
    again = apply_draft(read_draft(draft_rules(rules, "en").fields), rules, parser())
    assert canonical_bytes(again) == canonical_bytes(rules)


def test_conditions_and_caps_are_read_as_price_lists_state_them():
    found = read(
        "Fund,Order format,Currency,Price below,Rate,Per share,Flat amount,Min,Maximum rate\n"
        "F2; F3,,,,3bps,,,,\n,program,,,0.03 %,,,,\n,,usd,,-,$0.005,,USD 1.00,1%\n,,CAD,0.25,,.0025,5,,\n"
    )
    assert rules_with(*found.tariffs) == rules_with(
        {"funds": ["F2", "F3"], "bands": [{"rate": "0.0003"}]},
        {"order_format": "program", "bands": [{"rate": "0.0003"}]},
        {"currency": "USD", "minimum": 1, "maximum_rate": "0.01", "bands": [{"per_share": "0.005"}]},
        {"currency": "CAD", "price_below": "0.25", "bands": [{"per_share": "0.0025", "flat": 5}]},
    )


@pytest.mark.parametrize(
    ("text", "currency", "amount"),
    [
        ('定額\n"2,000円"', "JPY", "2000"),
        ("定額\n１００万円", "JPY", "1000000"),
        ("定額\n1.5億円", "JPY", "150000000"),
        ("定額（千万円）\n3", "JPY", "30000000"),
        ("Currency,Flat amount (cents)\nUSD,3", "USD", "0.03"),
        ("Currency,Flat amount\nEUR,50¢", "EUR", "0.5"),
    ],
)
def test_an_amount_is_read_in_its_unit_and_only_for_its_currency(text: str, currency: str, amount: str):
    assert rules_with(*read(text).tariffs) == rules_with({"currency": currency, "bands": [{"flat": amount}]})


@pytest.mark.parametrize("encoding", ["cp932", "utf-8-sig", "utf-16"])
def test_a_japanese_scale_is_read_and_its_title_is_reported(encoding: str):
    text = "手数料表 税抜\r\n\r\n通貨,約定代金（超）,料率（％）,定額\r\n"
    text += 'JPY,0,１．１５,\r\nJPY,"1,000,000円",0.85,"3,000"\r\n'
    bands = [{"rate": "0.0115"}, {"above": 1_000_000, "rate": "0.0085", "flat": 3_000}]
    found = read(text, encoding)
    assert rules_with(*found.tariffs) == rules_with({"currency": "JPY", "bands": bands})
    assert found.unread == ["手数料表 税抜"]


@pytest.mark.parametrize(
    ("heading", "number", "style", "expected"),
    [
        ("Rate", 0.0115, "0.00%", "0.0115"),
        ("Rate (%)", 0.0115, "0.00%", "0.0115"),
        ("Rate (%)", 1.15, "General", "0.0115"),
        ("Rate", 1.15, '0.00"%"', "0.0115"),
        ("Rate", 4, '0" bp"', "0.0004"),
        ("Rate (bps)", 4, "General", "0.0004"),
        ("Rate", 0.0115, "General", "A2: The unit is missing"),
        ("Rate", 0.0115, "0.0000_%", "A2: The unit is missing"),
        ("Rate (bp)", 0.04, "0%", "A2: The cell and its heading have different units"),
        ("Per share", 0.01, "0%", "A2: Write an amount of 0 or more, such as 3,000 or 0"),
        ("Per share (cents)", 0.03, '"$"0.00', "A2: The cell and its heading have different units"),
        ("Rate (bp)", 4, "struck", "A2: This is hidden or struck through"),
        ("Rate (bp)", 4, "hidden", "A2: This is hidden or struck through"),
    ],
)
def test_a_workbooks_rate_has_the_unit_that_it_shows(heading: str, number: float, style: str, expected: str):
    book, file = Workbook(), io.BytesIO()
    sheet = book.active
    sheet["A1"], sheet["A2"] = heading, number
    sheet["A2"].number_format = "General" if style.isalpha() else style
    sheet["A2"].font, sheet.row_dimensions[2].hidden = Font(strike=style == "struck"), style == "hidden"
    book.save(file)
    found = import_tariffs(file.getvalue(), parser())
    causes = [f"{one.path}: {one.text}"[: len(expected)] for one in found.problems]
    assert [*causes, *(str(one.bands[0].rate) for one in found.tariffs)] == [expected]


@pytest.mark.parametrize(
    ("text", "cells"),
    [
        (
            "Order format,Rate,Minimum,Maximum,Side\nfast,10,9,8,buy\n,,-1,x,\n,1bp,,,\n",
            "E1 A2 B2 C2 B3 C3 D3",
        ),
        ('Currency,Per share,Rate\nUSD,"0,005","1,150 bp"\nUSD,5円,101%\nYEN,1,\n', "B2 C2 B3 C3 A4"),
        ("Rate;Minimum\n0,85%;1.000\n1%;1,000\n1%;0.125\n", "A2 B2 B3"),
        ("Funds,Gross above,Rate\nF1,5,1bp\nF2,9,1bp\n,7,1bp\n〃,,1bp\n#N/A,,1bp\n", "B2 A3 B4 A5 A6"),
        ("Tariff,Gross above,Rate\n1,,1bp\n3,500,1bp\n2,,1bp\n", "B3 A4"),
        ("Securities,Venues,Rate,Rate\nJP3633400002,Tokyo,1bp,2bp\n", "D1 A2 B2"),
        ("Bands apply,Flat amount\nmarginal,5\n", "B2"),
        ("Funds,Rate\n" + "F1,1bp\n" * 101, "B102"),
        (
            "Currency,Flat amount\nUSD,1万円\nJPY,3 cents\n,3¢\nJPY,1億5000万円\nJPY,万円\n,$1\n",
            "B2 B3 B4 B5 B6 B7",
        ),
        ("Currency,Per share (cents)\nUSD,$0.03\nUSD,0.03 USD\nGBP,3\n", "B2 B3 B4"),
        ("Flat amount,Minimum\n5円,USD 1\n", "B2"),
        ("Funds,Rate\n", ""),
        ("", ""),
    ],
    ids=range(13),
)
def test_all_bad_cells_are_named_and_nothing_is_imported(text: str, cells: str):
    found = read(text)
    assert ([one.path for one in found.problems], found.tariffs) == (cells.split(" "), ())


def test_a_bad_cell_is_quoted_without_its_headings_unit():
    assert [one.value for one in read("Currency,Per share (cents)\nUSD,$3").problems] == ["$3"]


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("up 2", "23 1"),
        ("down 1", "23 1"),
        ("remove 2", "1"),
        ("remove 3", "1 2"),
        ("band 2", "1 2_3"),
        ("add", "1 23 _"),
    ],
)
def test_a_tariff_moves_and_goes_with_its_bands(command: str, expected: str):
    rules = rules_with({"bands": [{"flat": 1}]}, {"bands": [{"flat": 2}, {"above": 9, "flat": 3}]})
    draft, _ = edit_rows(draft_rules(rules, "en"), command)
    assert " ".join("".join(row.cells.get("flat", "_") for row in rows) for rows in draft.tariffs) == expected
