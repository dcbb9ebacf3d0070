"""One block of two funds in four layouts, each read by the client that `client add` drafts from it."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from own_syntaxes import parse_csv, parse_fixed_width, parse_json, parse_xml
from scenes.messages.table_links import add
from variant_samples import CONF, Sample, read_as_node

BLOCK = {
    "TradeRef": "T-1001",
    "BrokerBIC": "EXSCJPJT",
    "ISIN": "JP3633400001",
    "Side": "Buy",
    "TradeDate": "2026-11-20",
    "SettlementDate": "2026-11-25",
    "Currency": "JPY",
    "Price": "2845.5",
    "Trader": "Sato",
}
FUND_FIELDS = ("Fund", "Quantity", "Commission", "ConsumptionTax", "NetAmount")
FUNDS = [
    dict(zip(FUND_FIELDS, values, strict=True))
    for values in (("F1", 20000, 56910, 5691, 56972601), ("F2", 10000, 28455, 2845, 28486300))
]
WIDTH = 14
RECORD = [(name, WIDTH) for name in (*BLOCK, *FUND_FIELDS)]


def _write_elements(fields: dict) -> str:
    return "".join(f"<{name}>{value}</{name}>" for name, value in fields.items())


def _write_xml() -> str:
    funds = "".join(f"<Allocation>{_write_elements(one)}</Allocation>" for one in FUNDS)
    return f"<Trades><Trade>{_write_elements(BLOCK)}<Allocations>{funds}</Allocations></Trade></Trades>"


def _write_records() -> str:
    rows = ("".join(str(value).ljust(WIDTH) for value in (BLOCK | fund).values()) for fund in FUNDS)
    return "".join(f"D{row}{' ' * WIDTH}\r\n" for row in rows)


DRAFTED = {
    "drafted_csv": (parse_csv, (CONF / "first" / "trades.csv").read_text()),
    "drafted_json": (parse_json, json.dumps({"Trades": [{**BLOCK, "Allocations": FUNDS}]})),
    "drafted_xml": (parse_xml, _write_xml()),
    "drafted_fixed_width": (partial(parse_fixed_width, {"D": RECORD}), _write_records()),
}


@contextmanager
def draft_samples(kind: str, folder: Path) -> Iterator[list[Sample]]:
    """Draft a client from the sample of a layout."""
    (parse, text), options = DRAFTED[kind], []
    if kind == "drafted_fixed_width":
        lines = (f"{name},{2 + WIDTH * number},{width}" for number, (name, width) in enumerate(RECORD))
        filler = f"Filler,{2 + WIDTH * len(RECORD)},{WIDTH}"
        (folder / "fields.csv").write_text("\n".join(("name,start,length", "Record,1,1", *lines, filler)))
        options = ["--fields", folder / "fields.csv"]
    with add(folder, text.encode(), *options) as link:
        document, read = parse(text.encode()), partial(read_as_node, link.run.parser, link.client)
        reading = read(document.write(document.root))
        assert reading
        yield [Sample(kind, "desk:amounts", document, link.client, read, reading)]
