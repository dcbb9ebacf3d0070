"""Each file that a firm hands over is placed by its content, or named."""

import json
from pathlib import Path

import pytest
from openpyxl import Workbook
from scenes.settlement.guard_cases import rows

from canonical.message import Role
from node.consortium.setup.cards import SetupError
from node.onboarding.new_client.question_file import QuestionFile
from node.operations.enrolment.handover import FileKind, HandoverFolder, classify_file

LEI = "YAKUJOTRIALFUNDS0017"
TRADES = "Ref,ISIN,Side,Trade Date,Price,Fund,Quantity\nT1,JP3633400001,Buy,2026-11-20,2845,F1,100\n"
FUNDS = "Portfolio,Custodian BIC,Safekeeping account\nF1,CUSTJPJT,1001\nF2,CUSTJPJT,1002\n"
SSIS = "Market,PSET,Agent BIC\nJP,JJSDJPJT,CUSTJPJT\n"


@rows(
    "content, kind",
    {
        "trades": (TRADES, "samples"),
        "trades below a title": (f"Allocations of Friday\n\n{TRADES}".replace(",", ";"), "samples"),
        "trades with unknown headings": ("A,B,C,D\nJP3633400001,Buy,20261120,100\n", "samples"),
        "trades with their SSIs": (
            "ISIN,Qty,Price,PSET,Agent\nJP3633400001,1,2,JJSDJPJT,CUSTJPJT\n",
            "samples",
        ),
        "trades in CP932": (
            "約定日,銘柄コード,売買,数量,単価\n2026/11/20,7203,買,100,2845\n".encode("cp932"),
            "samples",
        ),
        "a FIX log": ("20261120-09:00:00 8=FIX.4.4|9=5|35=0|10=163|\n".replace("|", "\x01"), "samples"),
        "SWIFT MT": ("{1:F01EXSCJPJTAXXX0000000000}{2:I515EXAMJPJTXXXXN}{4:\n:16R:GENL\n-}", "samples"),
        "JSON": ('{"trades": [{"id": "T1", "allocQty": 100}]}', "samples"),
        "XML": ("<Notes>\n<Note><Quantity>100</Quantity></Note>\n</Notes>", "samples"),
        "ISO 20022 in its last line": (
            '<?xml version="1.0"?>\n<Document xmlns="urn:iso:std:iso:20022:tech:xsd:setr.027.001.05"/>',
            "samples",
        ),
        "funds": ("account\nF1\nF2\n", "funds"),
        "funds with accounts": (FUNDS, "funds"),
        "funds with their own ISINs": ("Fund code,Fund name,ISIN\nF1,Growth,LU0274208692\n", "funds"),
        "funds with their countries": ("Fund,Country,Custody account\nF1,LU,1001\nF2,IE,1002\n", "funds"),
        "funds in Japanese": ("ファンドコード,ファンド名\n410021,日本株\n".encode("cp932"), "funds"),
        "SSIs": (SSIS, "ssis"),
        "SSIs with unknown headings": ("Wo,Bank,Nummer\nINSECHZZ,CUSTCHZZ,1001\n", "ssis"),
        "accounts by market": ("Fund,Market,Custodian,Custody account\nF1,JP,CUSTJPJT,1\n", "funds"),
        "accounts by currency": ("Fund,Market,Currency,Custody account\nF1,JP,USD,1\n", "ssis"),
        "securities": ("isin,name,kind\nJP3633400001,Toyota,share\n", "securities"),
        "securities with a place": ("ISIN,Name,CSD\nJP3633400001,Toyota,JJSDJPJT\n", "securities"),
        "positions": (
            "Account ID,ISIN,TD Quantity\nPB-77,JP3633400001,500\nRecord Count : 1,,\n",
            "securities",
        ),
        "a custodian's holdings": (
            "Custody Account No,Market Code,Securities ID,Holding\n55-01,JP,JP3633400001,500\n",
            "securities",
        ),
        "holdings with prices": (
            "Holdings 31.12.2026\nPortfolio;ISIN;Name;Units;Price\nF-01;FR0000120321;Oreal;1.000;370,00\n",
            "securities",
        ),
        "a holding company": (
            "ISIN,Name,Units,Price\nNL0010273215,ASML Holding,10,600\n",
            "samples",
        ),
        "an account's securities": ("Account,ISIN\nF1,JP3633400001\nF1,JP3435000009\n", "securities"),
        "brokers": ("Broker Code,Broker Name,BIC\nK17,Minato Securities,MNTOJPJT\n", "counterparties"),
        "funds with their LEIs": (f"Fund Code,LEI\nF1,{LEI}\n", "funds"),
        "bonds": ("ISIN,Coupon,Maturity\nUS912828YK04,1.375,2030-10-15\n", "securities"),
        "tolerances": ("Field,Currency,Tolerance\nNet amount,JPY,5\n", "tolerances"),
        "a letter": ("Dear Sirs,\n\nplease find our files attached.\n", None),
        "contacts": ("Name,Phone\nEva Lang,123\n", None),
        "a PDF": (b"%PDF-1.7\n\xff\xfe\0\0", None),
        "a web page": ("<html><td>Quantity</td></html>", None),
        "settings": ('{"host": "example"}', None),
        "nothing": ("", None),
    },
)
def test_a_managers_file_is_placed_by_its_content(tmp_path: Path, content, kind):
    (path := tmp_path / "file.dat").write_bytes(content if isinstance(content, bytes) else content.encode())
    assert classify_file(path, Role.INVESTOR, "cp932").kind == kind


@pytest.mark.parametrize("header", ["Our account,Client,Client fund code", "Konto,Kunde,Mandat"])
def test_a_brokers_list_of_funds_has_its_own_numbers(tmp_path: Path, header: str):
    (path := tmp_path / "funds.csv").write_text(f"{header}\n4711.100,Example,F1\n")
    assert classify_file(path, Role.BROKER, "cp1252").kind is FileKind.ACCOUNTS


@rows(
    "content, reason, is_needed",
    {
        "two readers": ("Account,ISIN\nF1,JP3633400001\n", "can be read as funds and as securities", True),
        "no reader": ("Name,Phone\nEva Lang,123\n", "Not securities: it has no column of ISINs.", False),
        "an unreadable byte": (
            b"Fund,Name\nF1,Z\x81rich\n",
            "Line 2 has a byte that is not in the char",
            True,
        ),
    },
)
def test_a_file_that_is_not_placed_has_its_reasons(tmp_path: Path, content, reason, is_needed):
    (path := tmp_path / "list.csv").write_bytes(content if isinstance(content, bytes) else content.encode())
    placed = classify_file(path, Role.INVESTOR, "cp1252")
    assert (placed.kind, placed.is_needed) == (None, is_needed)
    assert reason in placed.reason


def sort(folder: Path, *answers: tuple[str, str]) -> tuple[dict[str, list[str]], list[str]]:
    """Return the names by their use, and the open questions."""
    questions = QuestionFile(folder.parent / "manager.questions.csv", LEI)
    questions.give(answers)
    (scratch := folder.parent / f"scratch{len(answers)}").mkdir()
    (handover := HandoverFolder(Role.INVESTOR, questions, scratch)).sort(folder, (), has_field_list=False)
    uses = {kind.value: [handover.names[one] for one in paths] for kind, paths in handover.files.items()}
    return uses, [one.key for one in questions.open]


def test_a_file_that_fits_nothing_is_a_question_and_an_answer_overrules(tmp_path: Path):
    (tmp_path / "in" / "days").mkdir(parents=True)
    for name, text in {
        "days/1.csv": TRADES,
        "old.csv": SSIS,
        "m.txt": "Mandat\nF1\n",
        ".DS_Store": "x",
    }.items():
        (tmp_path / "in" / name).write_text(text)
    assert sort(tmp_path / "in") == ({"samples": ["days/1.csv"], "ssis": ["old.csv"]}, ["files.use:m.txt"])
    uses = {"samples": ["days/1.csv"], "funds": ["m.txt"], "unused": ["old.csv"]}
    assert sort(tmp_path / "in", ("files.use:m.txt", "funds"), ("files.use:old.csv", "unused")) == (uses, [])


@pytest.mark.parametrize(
    ("envelope", "other", "is_sample"),
    [
        ({"sequence": 1}, {"sequence": 2, "events": [{"type": "heartbeat"}]}, True),
        ({"sequence": 1}, {"host": "example", "events": []}, False),
        ({}, {"events": [{"isin": "JP3633400001"}]}, False),
    ],
)
def test_a_file_without_trades_is_a_sample_in_a_samples_envelope(tmp_path: Path, envelope, other, is_sample):
    (tmp_path / "in").mkdir()
    (tmp_path / "in" / "1.json").write_text(json.dumps(envelope | {"events": [{"quantity": 100}]}))
    (tmp_path / "in" / "2.json").write_text(json.dumps(other))
    assert sort(tmp_path / "in")[0] == {"samples": ["1.json", *["2.json"] * is_sample]}


def save_workbook(path: Path, **sheets: str) -> Workbook:
    (book := Workbook()).remove(book.active)
    for name, text in sheets.items():
        sheet = book.create_sheet(name)
        for line in text.splitlines():
            sheet.append(line.split(","))
    path.parent.mkdir()
    book.save(path)
    return book


def test_each_sheet_of_a_workbook_is_placed(tmp_path: Path):
    save_workbook(tmp_path / "in" / "static.xlsx", One=FUNDS, Two=SSIS, Notes="Ask Eva")
    uses = {"funds": ["static.xlsx [One]"], "ssis": ["static.xlsx [Two]"]}
    assert sort(tmp_path / "in") == (uses, ["files.use:static.xlsx [Notes]"])


def test_a_hidden_row_of_a_sheet_is_not_read_as_visible(tmp_path: Path):
    book = save_workbook(path := tmp_path / "in" / "static.xlsx", One=FUNDS, Two=SSIS)
    book["One"].row_dimensions[3].hidden = True
    book.save(path)
    with pytest.raises(SetupError, match=r"static.xlsx \[One\] has hidden"):
        sort(tmp_path / "in")
