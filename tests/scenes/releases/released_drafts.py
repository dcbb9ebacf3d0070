"""The mappings that release 0.8.0 drafted from model-written samples, and later files in their layouts."""

import json
from pathlib import Path

DRAFTS = Path(__file__).parents[2] / "released" / "596df27" / "drafts"
WIDTH = 14


def fund(code="F1", quantity=600, **more):
    return {"Account": code, "Quantity": str(quantity), "Commission": f"{quantity // 50}"} | more


def trade(number=1, **more):
    terms = {"TradeId": f"T-10{number}", "Broker": "BRKA", "Side": "BUY", "ISIN": "JP3633400001"}
    terms |= {"TradeDate": "2026-11-20", "Price": f"2{number}00", "Currency": "JPY"}
    return terms | {"Allocation": [fund()]} | more


def as_json(*trades, **beside):
    return json.dumps({"Trade": trades, **beside}, indent=1).encode()


def as_xml(*trades, **beside):
    return _element("Export", {"Trade": list(trades), **beside}).encode()


def as_fixed_width(*trades):
    rows = (
        [
            *list(one.values())[:7],
            *(
                {"Account": "", "Quantity": "", "Commission": "", "Status": one.get("Status", "")} | part
            ).values(),
        ]
        for one in trades
        for part in one["Allocation"]
    )
    return "".join("".join(cell.ljust(WIDTH) for cell in row) + "\n" for row in rows).encode()


def _element(name, value):
    if isinstance(value, list):
        return "".join(_element(name, one) for one in value)
    inner = "".join(_element(*one) for one in value.items()) if isinstance(value, dict) else value
    return f"<{name}>{inner}</{name}>\n"
