"""What is wrong with a message, in Japanese: by the rule that was broken, and by what stands where."""

import re
from typing import Final

from canonical.problems import Problem, Rule
from node.clients.minor_units import minor_unit_in
from node.clients.scale import cause_of
from node.clients.security_kind import ASK_FOR_PRICE_TYPE

NO_FIELDS: Final = ("file", "row", "message")
"""What a problem names as its field where it stands at none."""
_DAYS: Final = frozenset(("trade_date", "settlement_date"))
_NUMBERS: Final = frozenset(
    ("quantity", "price", "gross", "commission", "consumption_tax", "charge", "accrued", "net")
)
_POWER: Final = re.compile(r"\d[Ee][+-]?\d+$")  # as spreadsheets shorten long numbers
_RULES: Final = {
    Rule.UNDECODABLE: "文字化けしています。入力し直してください。",
    Rule.TOO_LARGE: "長すぎます。短くしてください。",
    Rule.EMPTY: "データがありません。",
    Rule.STRUCTURE: "構成が正しくないか、値が食い違っています。",
    Rule.REQUIRED: "値がありません。",
    Rule.UNKNOWN_FIELD: "不明な項目です。",
    Rule.UNKNOWN_CODE: "不明なコードです。",
    Rule.MALFORMED: "形式が正しくないか、使えない文字が含まれています。",
    Rule.CHECK_DIGIT: "チェックデジットが正しくありません。",
    Rule.OUT_OF_RANGE: "ゼロか負の値、または桁数超過です。",
    Rule.DECIMALS: "小数点以下の桁数が多すぎます。",
    Rule.DATE_ORDER: "受渡日が約定日より前です。",
    Rule.SUM: "内訳の合計と合いません。",
    Rule.UNKNOWN_SENDER: "送信元が登録されていません。",
    Rule.UNKNOWN_PARTY: "登録のない会社です。",
    Rule.UNKNOWN_INSTRUMENT: "登録のない銘柄です。",
    Rule.UNKNOWN_ACCOUNT: "登録のないファンドです。",
    Rule.UNKNOWN_REFERENCE: "該当する番号がありません。",
    Rule.DUPLICATE: "重複しています。",
    Rule.REUSED_REFERENCE: "別の内容で使用済の番号です。",
    Rule.NOT_ALLOWED: "現在の状態では受け付けられない内容です。",
    Rule.UNSUPPORTED: "この内容には対応していません。",
    Rule.UNAVAILABLE: "ただいま受け付けられません。",
}


def mistake(problem: Problem) -> str:
    """What is wrong, and what to do where that does not go without saying."""
    if text := of_units(problem):
        return text
    if problem.rule is Rule.MALFORMED:
        return _malformed(problem)
    if parts_of(problem) & {"net"} and problem.rule is Rule.SUM:
        return "約定代金、手数料、税などから計算した受渡金額と合いません。"
    if parts_of(problem) & {"instrument"} and problem.rule is Rule.UNKNOWN_CODE:
        return _RULES[Rule.UNKNOWN_INSTRUMENT]
    return _RULES[problem.rule]


def of_units(problem: Problem) -> str:
    """Translate a problem with the unit of a price or an amount; empty for other problems."""
    if (cause := cause_of(problem)) is not None:
        return cause.japanese
    if (unit := minor_unit_in(problem)) is not None:
        return (
            f"{unit.minor_ja}建ては使えません。通貨を{unit.currency}とし、単価を100で割って、"
            f"金額も{unit.major_ja}建てにしてください。"
        )
    if problem.text.endswith(ASK_FOR_PRICE_TYPE):
        return "債券の単価の単位が不明です。額面に対する%なら423=1、1単位あたりなら423=2を指定してください。"
    return ""


def _malformed(problem: Problem) -> str:
    """Of a value that is none of its kind."""
    if problem.value.startswith("#"):
        return "表計算ソフトのエラー値です。セルの数式を修正してください。"
    if _POWER.search(problem.value):
        return "指数表示では桁が失われます。すべての桁を表示して保存し直してください。"
    if parts_of(problem) & _DAYS:
        return "日付として読み取れません（例：2026/11/20）。"
    if parts_of(problem) & _NUMBERS or not problem.path:  # without one, its size is in doubt
        return "数値として読み取れません。桁区切りのない数字で入力してください（例：56910）。"
    return _RULES[Rule.MALFORMED]


def parts_of(problem: Problem) -> set[str]:
    """The names in the canonical place."""
    return set(problem.path.split("."))
