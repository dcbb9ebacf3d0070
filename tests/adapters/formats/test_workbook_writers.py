"""Workbooks as programs other than Excel write them: empty, odd and redundant attributes."""

import io
import zipfile
from datetime import datetime
from typing import Any

import pytest
from workbook_samples import EXPECTED, SHEET, edited, put, read, rows_in, saved

BOOK, STYLES, RELATED = "xl/workbook.xml", "xl/styles.xml", "xl/_rels/workbook.xml.rels"
QUANTITY = '<c r="D2".*?</c>'  # 100
SETTINGS = "<workbookPr[^>]*/>"
END = "</sheetData>"


@pytest.mark.parametrize(
    ("part", "old", "new"),
    [
        (SHEET, "<c ", '<c s="" '),
        (SHEET, "<c ", '<c s=" " '),
        (SHEET, "<c ", '<c s="99" '),
        (SHEET, "<c ", '<c s="-1" '),
        (SHEET, 't="n"', 't=""'),
        (SHEET, '<c r="[^"]*"', '<c r=""'),
        (SHEET, 'r="D2"', 'r="d2"'),
        (SHEET, 'r="D2"', 'r="$D$2"'),
        (SHEET, '<row r="[^"]*"', '<row r="" ht="" hidden=""'),
        (SHEET, '<row r="2"', '<row r="2.0" hidden="False"'),
        (SHEET, QUANTITY, '<c r="D2"><v> 100\n</v></c>'),
        (SHEET, QUANTITY, '<c r="D2"><is><t>100</t></is></c>'),
        (SHEET, QUANTITY, '<c r="D2" t="inlineStr"><v>100</v><is><t>100</t></is></c>'),
        (SHEET, QUANTITY, '<c r="D2" t="inlineStr"><is><t>100</t></is><v>100</v></c>'),
        (SHEET, QUANTITY, '<c r="D2"><v>100</v><is/></c>'),
        (SHEET, '<c r="C2".*?</c>', '<c r="C2"><v>F1</v></c>'),
        (SHEET, "</row>", '<c t="s"><v> </v></c><c><v> </v></c><c t="s"><v/></c></row>'),
        (SHEET, END, END + '<mergeCells><mergeCell ref="D2"/><mergeCell ref=""/><mergeCell/></mergeCells>'),
        (BOOK, 'state="visible"', 'state=""'),
        (STYLES, 'numFmtId="0" fontId="0"', 'numFmtId="" fontId=""'),
        (STYLES, "<font>", '<font><strike val="False"/>'),
        (RELATED, "</Relationships>", '<Relationship Id="x"/></Relationships>'),
        (RELATED, 'Target="styles.xml"', 'Target="absent.xml"'),
        (RELATED, "worksheets/", r"worksheets\\"),
    ],
)
def test_an_odd_attribute_changes_nothing(part: str, old: str, new: str):
    assert rows_in(read(edited(saved(), part, (old, new)))) == EXPECTED


def read_fee(raw: bytes) -> str:
    return rows_in(read(raw))[0][4]


@pytest.mark.parametrize(
    ("flag", "day"), [("", "2026/11/20"), ("False", "2026/11/20"), ("True", "2030/11/21")]
)
def test_dates_count_from_1904_only_if_the_workbook_says_so(flag: str, day: str):
    raw = saved(put("E2", datetime(2026, 11, 20)))  # noqa: DTZ001 - Excel has no zones
    assert read_fee(edited(raw, BOOK, (SETTINGS, f'<workbookPr date1904="{flag}"/>'))) == day


@pytest.mark.parametrize(
    ("cell", "shown"),
    [
        ('t="d"><v>2026-11-20T00:00:00Z</v>', "2026/11/20"),
        ('t="d"><v>2026-11-20T09:30:00</v>', "2026/11/20 09:30:00"),
        ('t="b"><v>true</v>', "TRUE"),
        ("><v>1_0</v>", "1_0"),
        ('t="str"><v>_xD842__xDFB7_</v>', "\U00020bb7"),
    ],
)
def test_a_cell_of_a_rare_type(cell: str, shown: str):
    assert read_fee(edited(saved(), SHEET, ('<c r="E2".*?</c>', f'<c r="E2" {cell}</c>'))) == shown


def test_a_conditional_format_does_not_replace_the_format_of_a_cell():
    def format_fee(sheet: Any) -> None:
        sheet["E2"].number_format = "0.000"

    conditional = '<dxfs><dxf><numFmt numFmtId="164" formatCode="yyyy"/></dxf></dxfs></styleSheet>'
    assert read_fee(edited(saved(format_fee), STYLES, ("</styleSheet>", conditional))) == "5"


@pytest.mark.parametrize("attribute", ['hidden="True"', 'ht="0.0"'])
def test_a_hidden_row_is_noticed_however_it_is_spelt(attribute: str):
    [_, hidden] = read(edited(saved(), SHEET, ('<row r="4"', f'<row r="4" {attribute}')))
    assert "is hidden" in hidden.problems[0].text


def test_a_workbook_without_the_list_of_its_parts():
    file = io.BytesIO()
    with zipfile.ZipFile(io.BytesIO(saved())) as old, zipfile.ZipFile(file, "w") as new:
        for name in sorted(set(old.namelist()) - {"_rels/.rels"}):
            new.writestr(name, old.read(name))
    assert rows_in(read(file.getvalue())) == EXPECTED


@pytest.mark.parametrize(
    ("part", "old", "new", "cause"),
    [
        (SHEET, QUANTITY, '<c r="D2" t="s"><v>-1</v></c>', "damaged"),
        (SHEET, 'r="E2"', 'r="^2"', "damaged"),
        (BOOK, SETTINGS, '<workbookPr date1904="perhaps"/>', "damaged"),
        (BOOK, "(<sheet .*?/>)", r"\1\1", "damaged"),
        (SHEET, END, END + "<a>" * 50_000 + "</a>" * 50_000, "damaged"),
        (SHEET, "<v>100</v>", f"<f>{'1' * 100_001}</f><v>100</v>", "more than 100,000 characters"),
    ],
    ids=["negative text", "no column", "unknown flag", "one part twice", "nesting", "long text"],
)
def test_ambiguous_or_boundless_content_is_rejected(part: str, old: str, new: str, cause: str):
    [message] = read(edited(saved(), part, (old, new)))
    assert cause in message.problems[0].text
