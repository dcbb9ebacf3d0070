"""The mappings that release 0.8.0 drafted from model-written samples, and later files in their layouts."""

import json
import tomllib
from pathlib import Path

DRAFTS = Path(__file__).parents[2] / "released" / "596df27" / "drafts"
WIDTH = 14


def fund(code="F1", quantity=600, **more):
    return {"Account": code, "Quantity": str(quantity), "Commission": f"{quantity // 50}"} | more


def trade(number=1, **more):
    terms = {"TradeId": f"T-10{number}", "Broker": "BRKA", "Side": "BUY", "ISIN": "JP3633400001"}
    terms |= {"TradeDate": "2026-11-20", "Price": f"2{number}00", "Currency": "JPY"}
    return terms | {"Allocation": [fund()]} | more


COLUMNS = [*list(trade())[:-1], *fund(), "Status"]
FIELD_LIST = "Field,Start,Length\n" + "".join(
    f"{one},{1 + WIDTH * at},{WIDTH}\n" for at, one in enumerate(COLUMNS)
)


def as_json(*trades, **beside):
    return json.dumps({"Trade": trades, **beside}, indent=1).encode()


def as_xml(*trades, **beside):
    return _element("Export", {"Trade": list(trades), **beside}).encode()


def as_fixed_width(*trades):
    rows = (one | part for one in trades for part in one["Allocation"])
    return "".join("".join(row.get(at, "").ljust(WIDTH) for at in COLUMNS) + "\n" for row in rows).encode()


def as_delimited(*trades):
    rows = (COLUMNS, *map(str.split, as_fixed_width(*trades).decode().splitlines()))
    return "".join(",".join(row) + "\n" for row in rows).encode()


def read_draft(name):
    """Return a draft's text. The delimited one has the rules of the fixed-width one."""
    if name != "delimited":
        return (DRAFTS / f"{name}.toml").read_text()
    text = read_draft("fixed_width").replace("fixed_width", name)
    records = text[text.index("[[layout.records]]") : text.index("# The sender")]
    return text.replace(records, "").replace("record_bytes = 154", f"columns = {COLUMNS}")


def write_client(node, name, mapping):
    """Give a node an active client as 0.8.0 wrote it, with the text of its inbound mapping."""
    tables, folder = tomllib.loads(mapping), node / "mappings" / name
    folder.mkdir(parents=True)
    (folder / "trades.toml").write_text(mapping)
    for one in (*tables["answer"], *tables.get("refusal", ())):
        (folder / f"{one}.toml").write_text(f'extends = "{tables["format"]}/{one}"\n')
    text = read_draft("client").replace('"json"', f'"{tables["format"]}"', 1).replace("*.json", "*")
    (node / "clients" / f"{name}.toml").write_text(
        text.replace('"own', f'"{name}').replace("/own", f"/{name}")
    )


def _element(name, value):
    if isinstance(value, list):
        return "".join(_element(name, one) for one in value)
    inner = "".join(_element(*one) for one in value.items()) if isinstance(value, dict) else value
    return f"<{name}>{inner}</{name}>\n"
