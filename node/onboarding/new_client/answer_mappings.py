"""Adapt the shipped mappings of answers and copies to the language and encoding of a client's sample."""

import codecs
import re
import tomllib
from collections.abc import Mapping
from typing import Any

import tomli_w

from node.consortium.setup.package_data import shared_folder

_JAPANESE = re.compile("[\u3040-\u30ff\u4e00-\u9fff\uff66-\uff9f]")
_WORKBOOKS = (b"PK\x03\x04", b"\xd0\xcf\x11\xe0")
_COLUMNS = {
    "結果番号": "Result ID", "取引参照番号": "Reference", "明細番号": "Allocation ID",
    "ファンドコード": "Fund", "約定番号": "Trade ID", "約定日": "Trade Date", "結果": "Status",
    "不一致項目": "Reason", "内容": "Text", "処理時刻": "Time", "行": "Line", "項目": "Field", "値": "Value",
    "規則": "Rule", "規則コード": "Rule Code", "処理区分": "Action", "元参照番号": "Original Reference",
    "注文番号": "Order ID", "証券会社コード": "Broker Code", "証券会社BIC": "Broker BIC",
    "証券会社LEI": "Broker LEI", "銘柄コード": "Security Code", "ISIN": "ISIN", "売買区分": "Side",
    "受渡日": "Settlement Date", "市場": "Market", "執行区分": "Order Type", "通貨": "Currency",
    "合計数量": "Total Quantity", "平均単価": "Average Price", "約定代金": "Gross Amount", "備考": "Remarks",
    "価格種別": "Price Type", "ファクター": "Factor", "経過日数": "Days Accrued", "数量": "Quantity",
    "単価": "Price", "手数料": "Commission", "消費税": "Tax", "取引所手数料": "Exchange Fee",
    "その他費用": "Other Fees", "経過利子": "Accrued Interest", "受渡金額": "Net Amount",
    "決済通貨": "Settlement Currency", "決済金額": "Settlement Amount", "為替レート": "Exchange Rate",
    "為替換算": "Rate Operation",
}  # fmt: skip
_VALUES = {"新規": "new", "訂正": "amend", "撤回": "withdrawn", "その他": "other"}
_CODES = {  # other canonical codes are English words already
    "NMAT": "pending",
    "MISM": "mismatched",
    "MACH": "matched",
    "MTOL": "within_tolerance",
    "Y": "cancel",
}


def draft_answer_mapping(form: str, name: str, layout: Mapping[str, Any], sample: bytes) -> str:
    """Return a shipped mapping's text, adapted to a sample. layout: the one that reads the sample."""
    path = shared_folder("mappings") / form / f"{name}.toml"
    shipped = tomllib.loads(path.read_text(encoding="utf-8"))
    own = {key: layout[key] for key in ("encoding", "delimiter", "newline") if key in layout}
    if "columns" in layout:  # the other layouts' answers have no Japanese headings
        own["encoding"], text = _decode(sample, own.get("encoding", "utf-8"))
        headings = "".join(layout["columns"]) if layout.get("header", True) else text
        if not _JAPANESE.search(headings):
            if sample.startswith(_WORKBOOKS):
                own["encoding"] = "utf-8-sig"  # Excel reads it in every country
            return tomli_w.dumps(_translate({**shipped, "layout": shipped["layout"] | own}))
    changes = {"layout": shipped["layout"] | own} if own else {}
    return tomli_w.dumps({"extends": f"{form}/{name}", **changes})


def _decode(sample: bytes, declared: str) -> tuple[str, str]:
    """Return the encoding for answers, and the sample's text. A layout reads more encodings than its own."""
    try:
        return "utf-8-sig" if sample.startswith(codecs.BOM_UTF8) else "utf-8", sample.decode()
    except UnicodeDecodeError:
        return declared, sample.decode(declared, "ignore")


def _translate(mapping: dict[str, Any]) -> dict[str, Any]:
    """Give a delimited mapping English headings, codes and texts."""
    layout = mapping["layout"]
    for key in layout.keys() & {"columns", "occasional"}:
        layout[key] = [_COLUMNS[one] for one in layout[key]]
    for kind in mapping.keys() & {"field", "constant"}:
        mapping[kind] = [_translate_rule(one) for one in mapping[kind] if not _writes_japanese(one)]
    return mapping


def _writes_japanese(rule: Mapping[str, Any]) -> bool:
    return any(key.endswith("_ja") and values == ["*"] for key, values in rule.get("where", {}).items())


def _translate_rule(rule: Mapping[str, Any]) -> dict[str, Any]:
    found = dict(rule)
    if where := {key: values for key, values in found.pop("where", {}).items() if not key.endswith("_ja")}:
        found["where"] = where
    found |= {key: _COLUMNS[rule[key]] for key in ("at", "currency") if key in rule}
    found |= {key: _VALUES.get(rule[key], rule[key]) for key in ("value", "default") if key in rule}
    if "written_as" in rule:
        prefix = "provisional_" if where.get("finality") == ["provisional"] else ""
        found["written_as"] = {code: f"{prefix}{_CODES.get(code, code)}" for code in rule["written_as"]}
    if "codes" in rule:
        found["codes"] = {code: code for code in rule["codes"].values()}
    if rule.get("convert") == "date_slash":
        found["convert"] = "date_iso"
    return found
