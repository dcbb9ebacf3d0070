"""Find the text of a header, cell format or title that the vocabulary does not explain.

Leftover text may state a unit, so it never counts as absent: uploads ask about it, and `map new` lists it as
undecided. A word that the vocabulary lacks therefore costs a question, and never a wrong figure.
"""

import re
import unicodedata
from collections.abc import Callable, Iterable, Sequence
from typing import Final

from adapters.formats.delimited.column_names import (
    AMOUNT_WORDS,
    FEE_KINDS,
    FEE_WORDS,
    GROUPS,
    has_only_words,
    is_figure_name,
    normalize_name,
    split_languages,
)
from adapters.formats.delimited.hints import FigureHints, find_hints, read_format, strip_hints

DATE: Final = (
    r"(?:(?:令和|平成|[RH]) ?(?:元|\d{1,2})|\d{4}) ?[年./-] ?\d{1,2} ?[月./-] ?\d{1,2} ?日?"
    r"|\d{1,2}[./-]\d{1,2}[./-](?:\d{4}|\d\d)|\d{1,2}(?:st|nd|rd|th)?[ -][A-Za-z]{3,9}[ ,-]+\d{4}"
    r"|[A-Za-z]{3,9}\.? \d{1,2}(?:st|nd|rd|th)?,? \d{4}|20\d{6}|\d{1,2}月\d{1,2}日|\d{1,2}/\d{1,2}"
)
"""The pattern of a date within a text."""

_MOMENT: Final = re.compile(
    rf"(?<!\d)(?:{DATE})(?!\d)(?: ?\([月火水木金土日]\))?|\d\d?:\d\d(?::\d\d)?|(?i:page) \d+(?: of \d+|/\d+)?"
)
_AMBIGUOUS: Final = re.compile(
    r"(?<![A-Za-z])(?:(?i:m|mil)|USd|EUr)(?![A-Za-z])|[(\[](?:単位|x)[)\]]|[‰‱†‡]|/ ?(?:\d|[十百千万])"
)
"""Marks with several meanings: bond desks write M for a thousand, and USd for cents."""
_PER_SHARE: Final = re.compile(
    r"(?:/|\bper) ?(?:株|口|(?:share|unit|shs|stück|stk|titre)s?\b)", re.IGNORECASE
)
_KNOWN_SIGNS: Final = frozenset("$€£¥₩₹×+−=<>|~▲△■□●○◆◇")
_TITLE_WORDS: Final = """
    a account accounts advice all allocation allocations and are as at blotter bond bonds broker buy buys by
    client confidential confirmation confirmations counterparty created currency daily date day deal dealing
    deals details end equities equity execution executions for from fund funds generated is list note of on
    order orders portfolio printed purchases report s sales sell sells settle settlement sheet statement
    summary the to today trade traded trades trading transactions value handelstag schlusstag valuta
    約定 取引 売買 注文 配分 明細 一覧 連絡 報告 通知 確認 照合 結果 内容 株式 債券 国内 外国 本日 日次 受渡
    決済 作成 出力 発行 日時 日付 年月日 買付 売付 御中 宛先 以上 以下余白 社外秘 通貨 ファンド 口座 データ
    アロケーション 株式会社 証券会社 表 票 書 日 分 の は 様 注 履歴 照会 明細数 history activity transaction
    number creation depot depotnummer konto monthly weekly record records stocks
"""
"""Words of titles that cannot state a unit, in any combination."""
_SUBJECT_WORDS: Final = """
    amount amounts brokerage commission commissions figures in price prices quantities quantity unit units
    include includes tax shares
    建て 建 金額 代金 数量 株数 額面 単価 手数料 単位 株 には です ております ています ます
"""
"""Words that say what a unit, currency or tax applies to. They are understood only beside one."""
_HEADER_WORDS: Final = f"""
    accrued allocated allocation and average broker client commission commissions costs deal done duty
    executed execution fill filled interest last local of price principal quantity size tax taxes traded
    stamp {AMOUNT_WORDS} {FEE_WORDS} {FEE_KINDS}
"""
"""Words of headers that cannot state a unit, in any combination."""
_WORD: Final = re.compile(r"[a-zà-ÿ]+|\d+|[^\W\d_a-zà-ÿ]+")


def find_header_leftover(
    names: Sequence[str], *, is_price: bool, is_fund: Callable[[str], object] = lambda _: False
) -> str:
    """Return what is not understood in the header cells of a numeric column; empty if all is."""
    cells = [unicodedata.normalize("NFKC", name) for name in names if name and not is_fund(name)]
    cells = [" ".join(word for word in cell.split() if not is_fund(word.strip("()"))) for cell in cells]
    cells = [_PER_SHARE.sub("", cell) for cell in cells] if is_price else cells
    if mark := _find_mark(" ".join(cells), "*※"):
        return mark
    if is_figure_name(" ".join(cells)):
        return ""
    unknown = (cell for cell in cells if not _is_plain(cell) and strip_hints(f"({cell})"))
    return " ".join(cell for cell in unknown if normalize_name(strip_hints(cell)) not in GROUPS.split())


def _is_plain(cell: str) -> bool:
    """Tell whether a header cell only says which figure a column has, in each of its languages."""
    return is_figure_name(cell) or all(
        is_figure_name(part) or has_only_words(part, _HEADER_WORDS)
        for part in split_languages(strip_hints(cell))
    )


def find_format_leftover(number_format: str) -> str:
    """Return the text that a number format shows beside the digits, unless it is understood."""
    shown = read_format(number_format).text
    return _find_mark(shown, "*※") or strip_hints(f"({shown})")


def find_title_leftover(text: str, understood: Iterable[str] = ()) -> str:
    """Return the words of a title or note that are not understood. understood: parts that the caller read."""
    text = without_dates(unicodedata.normalize("NFKC", text))
    for part in sorted(filter(None, understood), key=len, reverse=True):
        text = text.replace(part, " ")
    known = (_TITLE_WORDS + (_SUBJECT_WORDS if find_hints(text) != FigureHints() else "")).split()
    japanese = "|".join(sorted((word for word in known if not word.isascii()), key=len, reverse=True))
    words = _WORD.findall(re.sub(japanese, " ", strip_hints(text).casefold()))
    return " ".join(word for word in words if word not in known) or _find_mark(text)


def without_dates(text: str) -> str:
    """Remove the dates, times and page numbers from a text."""
    return _MOMENT.sub(" ", text)


def _find_mark(text: str, footnotes: str = "") -> str:
    """Return a sign or abbreviation that may change a figure, and that comparing words would miss."""
    if found := _AMBIGUOUS.search(text) or _PER_SHARE.search(text):
        return found[0]
    signs = (one for one in text if one in footnotes or unicodedata.category(one).startswith("S"))
    return "".join(one for one in signs if one not in _KNOWN_SIGNS)
