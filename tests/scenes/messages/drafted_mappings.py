"""Small samples, and their mappings as `yakujo map new` drafts and reads them."""

import re
from io import BytesIO
from pathlib import Path

from openpyxl import Workbook

from node.onboarding.mapping_tools.examples import parse_example
from node.onboarding.mapping_tools.selection import select_mapping
from node.onboarding.new_client.new_mapping import draft_new_mapping, save_new_mapping

TRADE = {"Ref": "T1", "Trade Date": "2026-12-25", "Settle Date": "2026-12-29", "Broker": "EXSCJPJT"}
TRADE |= {"Side": "Buy", "Code": "JP3633400001", "Fund": "F1", "Qty": "1000", "Price": "2850"}
MONEY = {"Commission": "2850", "Tax": "285", "Net": "2853135"}
TERMS = "JP3633400001,2026-11-20,2026-11-25"
SIGNED = f"""Trade Id,Counterparty BIC,B/S,ISIN,Trade Date,Settle Date,Fund,Qty,Price,Gross,Commission,Tax,Net
T1,BRKAJPJT,S,{TERMS},F1,-20000,2845.5,56910000,56910,5691,56847399
T1,BRKAJPJT,S,{TERMS},F2,-10000,2845.5,28455000,28455,2845,28423700
T2,BRKAJPJT,B,{TERMS},F1,20000,2845.5,56910000,56910,5691,-56972601
"""
SIGNED_WITHOUT_SIDE = SIGNED.replace("B/S,", "").replace("JPJT,S,", "JPJT,").replace("JPJT,B,", "JPJT,")


def table(
    *changes: dict,
    renamed: dict | None = None,
    above: str = "",
    second: str = "",
    below: str = "",
    between: str = ",",
) -> bytes:
    rows = [TRADE | {"Ref": f"T{n}"} | change for n, change in enumerate(changes or [{}], start=1)]
    header = [(renamed or {}).get(name, name) for name in rows[0]]
    lines = [above, between.join(header), second, *(between.join(row.values()) for row in rows), below]
    return "\n".join(filter(None, lines)).encode()


def workbook(rows: list, formats: dict | None = None, merged: tuple = (), title: str = "Sheet") -> bytes:
    book = Workbook()
    sheet = book.active
    sheet.title = title
    for row in rows:
        sheet.append(row)
    for cell, code in (formats or {}).items():
        sheet[cell].number_format = code
    for cells in merged:
        sheet.merge_cells(cells)
    book.save(file := BytesIO())
    return file.getvalue()


def draft(
    folder: Path,
    sample: bytes,
    *answers: str,
    fields: bytes | None = None,
    charset: str = "utf-8",
    **columns: str,
) -> str:
    """Save a sample's mapping, and answer each undecided entry with the line that it prints."""
    found = draft_new_mapping(sample, "trades", None, fields, list(columns.items()), charset=charset)
    save_new_mapping(found, path := folder / "trades.toml")
    assert len(found.undecided) == len(answers), found.undecided
    text = re.sub(r"(?s)undecided = \[.*?\n\]\n", "", path.read_text("utf-8"))
    for entry, answer in zip(found.undecided, answers, strict=True):
        [(section, name)] = re.findall(r'under (\[table\.\w+\]): (".*") = ', entry)
        text = text.replace(f"{section}\n", f'{section}\n{name} = "{answer}"\n')
    path.write_text(text, "utf-8")
    return str(path)


def read(mapping: str, file: bytes) -> list[dict]:
    """Return each trade's canonical values by path, its `kinds` and `problems`, and whether it is `ok`."""
    return [
        {place: value for message in one["messages"] for place, value in _flatten(message)}
        | {"kinds": one["kinds"], "problems": one["problems"], "ok": not one["problems"]}
        for one in parse_example(select_mapping(mapping, file), file)
    ]


def _flatten(tree: dict | list, above: str = ""):
    for name, value in tree.items() if isinstance(tree, dict) else enumerate(tree):
        is_money = isinstance(value, dict) and len(value) == 2 and "currency" in value
        yield f"{above}{name}", " ".join(sorted(value.values())) if is_money else value
        if isinstance(value, dict | list):
            yield from _flatten(value, f"{above}{name}/")
