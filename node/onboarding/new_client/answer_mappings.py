"""Adapt the shipped mappings of answers and copies to the language and encoding of a client's sample.

CSV answers keep the sample's delimiter, line ends, decimal mark and encoding, but UTF-16 becomes UTF-8. A
code is written as ="0012" only if the sample does so. A workbook is answered by CSV for Excel: CP932 if it is
Japanese, else UTF-8 with a byte order mark. Japanese headings get Japanese answers, and others English ones.
Their dates are 2026-12-31, or 31.12.2026 if a CSV sample has such a date after the 12th of a month.
"""

import codecs
import re
import tomllib
from collections.abc import Mapping, Sequence
from typing import Any

import tomli_w

from adapters.charsets import choose_codec, decode_text
from canonical.message import Role
from node.consortium.setup.package_data import shared_folder
from node.onboarding.mapping_tools.selection import list_shipped_mappings

_JAPANESE = re.compile("[\u3040-\u30ff\u4e00-\u9fff\uff66-\uff9f]")
_WITH_KANJI = ("utf-8", "cp932", "euc_jp", "iso2022_jp")
_WORKBOOKS = (b"PK\x03\x04", b"\xd0\xcf\x11\xe0")
_AS_TEXT = re.compile(r'=""?[0-9]')
# Only a day after the 12th proves the order. An ISO date cannot be misread, so it stays otherwise.
_DOTTED_DATE = re.compile(r"(?<![\w.])(?:1[3-9]|2[0-9]|3[01])\.(?:0?[1-9]|1[0-2])\.20[0-9]{2}(?![\w.])")
_NUMBERS = ("decimal", "price", "money", "total")
_SECURITY, _CLIENT = "銘柄コード", "運用会社コード"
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
    "為替換算": "Rate Operation", _CLIENT: "Client Code",
}  # fmt: skip
_VALUES = {"新規": "new", "訂正": "amend", "取消": "cancel", "撤回": "withdrawn", "その他": "other"}
_CODES = {  # other canonical codes are English words already
    "NMAT": "pending",
    "MISM": "mismatched",
    "MACH": "matched",
    "MTOL": "within_tolerance",
    "Y": "cancel",
}


def draft_answer_mappings(
    form: str, names: Sequence[str], layout: Mapping[str, Any], sample: bytes, role: Role, charset: str
) -> dict[str, str]:
    """Return shipped mappings' texts by file name, adapted to a sample. layout: the one that reads it."""
    own, is_english = (
        {key: layout[key] for key in ("encoding", "delimiter", "newline") if key in layout},
        False,
    )
    if is_table := "columns" in layout:  # the other layouts' answers have no Japanese headings
        learned, is_english = _read_table(sample, layout, charset)
        own |= learned
    elif own.get("encoding") == charset and charset not in _WITH_KANJI:
        del own["encoding"]
    found, dates = dict[str, str](), _choose_date_converter(sample, charset) if is_english else ""
    for name in names:
        shipped = tomllib.loads(
            (shared_folder("mappings") / form / f"{name}.toml").read_text(encoding="utf-8")
        )
        changes: dict[str, Any] = {"layout": shipped["layout"] | own} if own else {}
        if is_table and _SECURITY in shipped["layout"]["columns"]:
            _adapt_copy(changes, shipped["field"], role, has_comma=bool(layout.get("decimal_comma")))
        if is_english:
            rules = shipped["field"] + changes.get("field", [])
            mapping = _translate(shipped | changes | {"field": rules}, dates)
        else:
            mapping = {"extends": f"{form}/{name}", **changes}
        found[f"{name}.toml"] = tomli_w.dumps(mapping)
    return found


def name_answer_mappings(form: str) -> dict[str, tuple[str, ...]]:
    """Return the settings `answer` and `refusal` that a format's shipped mappings have."""
    shipped = next(
        one.mapping for one in list_shipped_mappings() if one.mapping.format == form and one.mapping.answer
    )
    return {"answer": shipped.answer} | ({"refusal": shipped.refusal} if shipped.refusal else {})


def _read_table(sample: bytes, layout: Mapping[str, Any], charset: str) -> tuple[dict[str, Any], bool]:
    """Return the settings of a layout that writes as a table is written, and whether to answer in English."""
    headings = "".join(layout["columns"])
    if sample.startswith(_WORKBOOKS):
        is_english = not _JAPANESE.search(headings)
        return {"encoding": "utf-8-sig" if is_english else "cp932"}, is_english  # as its Excel opens them
    encoding, text = choose_codec(sample, charset), decode_text(sample, charset, is_strict=False)
    if encoding.startswith("utf"):
        encoding = "utf-8-sig" if sample.startswith(codecs.BOM_UTF8) else "utf-8"
    own = {"encoding": encoding, "newline": "\n" if "\n" in text and "\r" not in text else "\r\n"}
    if not _AS_TEXT.search(text):
        own["spreadsheet"] = "formulas"  # its program would not know ="0012"
    is_foreign = encoding.removesuffix("-sig") not in _WITH_KANJI  # Chinese has many of the same characters
    return own, is_foreign or not _JAPANESE.search(headings if layout.get("header", True) else text)


def _choose_date_converter(sample: bytes, charset: str) -> str:
    text = "" if sample.startswith(_WORKBOOKS) else decode_text(sample, charset, is_strict=False)
    return "date_dotted" if _DOTTED_DATE.search(text) else "date_iso"


def _adapt_copy(
    changes: dict[str, Any], rules: Sequence[Mapping[str, Any]], role: Role, *, has_comma: bool
) -> None:
    """Give a copy the sample's decimal mark, and columns for the codes of the client's [dialect]."""
    layout, changes["field"] = changes["layout"], [{"at": _SECURITY, "to": "terms/instrument/@code"}]
    if role is Role.BROKER:
        layout["columns"] = [*layout["columns"], _CLIENT]
        changes["field"] = [
            *changes["field"],
            {"at": _CLIENT, "to": ["investor/@code", "investor/bic", "investor/lei"]},
        ]
    if has_comma:
        layout["decimal_comma"] = [
            *dict.fromkeys(one["at"] for one in rules if one.get("convert") in _NUMBERS)
        ]


def _translate(mapping: dict[str, Any], dates: str) -> dict[str, Any]:
    """Give a delimited mapping English headings, codes and texts. dates: their converter."""
    layout = mapping["layout"]
    for key in layout.keys() & {"columns", "occasional", "decimal_comma"}:
        layout[key] = [_COLUMNS[one] for one in layout[key]]
    for kind in mapping.keys() & {"field", "constant"}:
        mapping[kind] = [_translate_rule(one, dates) for one in mapping[kind] if not _writes_japanese(one)]
    return mapping


def _writes_japanese(rule: Mapping[str, Any]) -> bool:
    return any(key.endswith("_ja") and values == ["*"] for key, values in rule.get("where", {}).items())


def _translate_rule(rule: Mapping[str, Any], dates: str) -> dict[str, Any]:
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
        found["convert"] = dates
    return found
