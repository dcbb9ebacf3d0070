"""Japanese texts for the problems that the file reader and the canonical layout find in an upload."""

from typing import Final

from canonical.problems import Problem, Rule
from node.overview.mistakes import mistake as found
from node.overview.mistakes import of_units, parts_of
from node.sheets.limits import BYTES_MAX, ROWS_MAX

_FILE, _ROW = "file", "row"
_LINE_UNCLEAR: Final = "どの約定の行か判断できません。行を修正するか、不要な行であれば削除してください。"
_OF_ROWS: Final = {
    Rule.SUM: "各ファンドの数量の合計と合いません。",
    Rule.NOT_ALLOWED: "この約定は、今は一覧から送信できません。約定の画面で状況をご確認ください。",
}
_OF_FILE: Final = {
    Rule.UNDECODABLE: (
        "読み取れないファイルです。パスワードなしのExcelブック（.xlsx）かCSVで保存し直してください。"
    ),
    Rule.TOO_LARGE: (
        f"大きすぎます。{BYTES_MAX // 1_000_000}MB・{ROWS_MAX:,}行以内に分割し、空の行は削除してください。"
    ),
    Rule.STRUCTURE: (
        "約定の一覧を特定できません。列名の行と約定の行があるシートを1枚だけ、表示した状態で保存してください。"
    ),
}


def mistake(problem: Problem) -> str:
    """What is wrong, and what to do where that does not go without saying."""
    if text := of_units(problem):
        return text
    rule = problem.rule
    if problem.field == _FILE and rule in _OF_FILE:
        is_of_line = rule is Rule.STRUCTURE and problem.line is not None
        return _LINE_UNCLEAR if is_of_line else _OF_FILE[rule]
    if problem.field == _ROW and rule is Rule.STRUCTURE:
        return '列の数が列名と合わないか、引用符（"）が正しく閉じられていません。'
    is_net = "net" in parts_of(problem)
    if is_net and rule is Rule.UNSUPPORTED:
        return "1ファンドの金額は、すべて同じ通貨で入力してください。"
    if is_net and rule is Rule.SUM:
        return found(problem)
    return _OF_ROWS.get(rule) or found(problem)
