"""Trade search queries, and the parser for a typed line such as "7203 F2 >1,000,000 beta"."""

import re
import unicodedata
from collections.abc import Callable
from dataclasses import dataclass, replace
from datetime import date
from decimal import Decimal
from enum import StrEnum

from adapters.errors import YakujoError
from canonical.result import TradeStatus
from canonical.trade import Side
from node.pipeline.trade_view.trade_summary import OPEN
from node.reporting.trade_index.cash import DateRange
from node.reporting.trade_index.typed_dates import normalize_dates

CHARACTERS_MAX = 200  # per search line or condition
WORDS_MAX = 8
TRADES_MAX = 500  # per page
DIGITS_MAX = 18
MONTHS = 12

_NUMBER = r"\d[\d,]*(?:\.\d+)?"
_UNITS = {"": 1, "千": 10**3, "k": 10**3, "万": 10**4, "m": 10**6, "百万": 10**6, "億": 10**8}
_MARK = r"[¥$€£\\]?"  # Japanese keyboards have the yen sign in the place of the backslash
_FIGURE = rf"{_MARK}({_NUMBER})(百万|[千万億km]?)円?"
_LIMIT = re.compile(rf"(?<!\S)(>=|<=|>|<|≧|≦|≥|≤)\s*{_FIGURE}(?!\S)")
_LIMIT_BEHIND = re.compile(rf"(?<!\S){_FIGURE}(以上|以下|超|未満)(?!\S)")
_BETWEEN = re.compile(rf"(?<!\S){_FIGURE}\s*(?:\.\.|~)\s*{_FIGURE}(?!\S)")
_ALONE = re.compile(
    rf"(?<!\S)(?:(?=\d{{1,3}}(?:,\d{{3}})+(?:\.\d+)?(?![\d,]))|(?=[¥$€£\\]|[\d,.]+[百千万億円株口]))"
    rf"{_MARK}({_NUMBER})(百万|[千万億]?)(?:[円株口]|\s+(?:shares?|円|株|口))?(?!\S)"
)
_DAY = r"(?:(\d{4})[-/年])?(\d{1,2})[-/月](\d{1,2})日?"
_DAYS = re.compile(rf"(?<!\S){_DAY}(?:(?:\s*(?:\.\.|[~–])\s*|\s+-\s+){_DAY})?(?!\S)")
_ABOVE = {">", "超"}, {">=", "≧", "≥", "以上"}
_BELOW = {"<", "未満"}, {"<=", "≦", "≤", "以下"}
_LEAST = Decimal("0.0001")  # amounts have no more decimals
_STATUSES = {
    **{status.value.lower(): (status,) for status in TradeStatus},
    **dict.fromkeys(("open", "未了", "照合未了"), OPEN),
    **dict.fromkeys(("agreed", "照合済"), (TradeStatus.MATCH_AGREED,)),
    **dict.fromkeys(("cancelled", "取消", "取消済"), (TradeStatus.CANCELLED, TradeStatus.CANCEL_AGREED)),
    **dict.fromkeys(("differs", "mismatched", "不一致"), (TradeStatus.MISMATCHED, TradeStatus.DISQUALIFIED)),
    **dict.fromkeys(("waits", "waiting", "相手方待ち"), (TradeStatus.UNMATCHED,)),
    **dict.fromkeys(("未照合", "貴社分が未送信", "一点のみ相違"), (TradeStatus.UNMATCHED,)),
    "一部未着": (TradeStatus.PENDING,),
    "ファンド合計が不一致": (TradeStatus.DISQUALIFIED,),
    **dict.fromkeys(("変更の同意待ち", "取消の同意待ち"), (TradeStatus.CHANGE_REQUESTED,)),
}
_NEEDS_READER = "要対応"
_OVERDUE = ("overdue", "期限超過")
UNINSTRUCTED = (
    "uninstructed"  # no SettlementState: the agreed trades of Today's headline, whatever holds them
)
_REJECTED = {
    "貴社が否認": (True,),
    "相手方が否認": (False,),
    "rejected": (True, False),
    "否認": (True, False),
}
_SETTLEMENT = {  # the labels of SettlementState; "cancelled" finds cancelled trades
    **{state: state for state in ("held", "manual", "sending", "instructed", "settled")},
    "要確認": "failing",
    "取消依頼中": "cancelling",
    "保留中": "held",
    "手作業": "manual",
    "送信中": "sending",
    "指図済": "instructed",
    "決済済": "settled",
    "指図なし": "none",
    "未指図": UNINSTRUCTED,
}
_PHRASES = {
    "at risk": "要確認",
    "cancellation pending": "取消依頼中",
    "not instructed": "未指図",
    "no instruction": "指図なし",
    "rejected by you": "貴社が否認",
    "rejected by the other side": "相手方が否認",
    **dict.fromkeys(("needs you", "need you", "貴社の対応待ち", "貴社の対応が必要"), _NEEDS_READER),
    "waits for the other side": "相手方待ち",
    "you have sent nothing": "貴社分が未送信",
    "one thing differs": "一点のみ相違",
    "something is missing": "一部未着",
    "funds do not add up": "ファンド合計が不一致",
    "a change is asked for": "変更の同意待ち",
    "cancellation is requested": "取消の同意待ち",
    "cancelled by both": "取消済",
    "両社合意のうえ取消済": "取消済",
}
_SILENT = {"waits": False, "waiting": False, "相手方待ち": False, "貴社分が未送信": True}
_CURRENCIES = {
    **{code: code.upper() for code in ("jpy", "usd", "eur", "gbp", "aud", "cad", "chf", "hkd", "sgd", "cny")},
    **dict.fromkeys(("yen", "円"), "JPY"),
}
_SIDES = {
    **dict.fromkeys(("buy", "bought", "買", "買い", "買付", "購入"), Side.BUY),
    **dict.fromkeys(("sell", "sold", "売", "売り", "売付", "売却"), Side.SELL),
}


class SearchLimit(StrEnum):
    """The limit that a trade search has exceeded."""

    TOO_LONG = "too_long"
    TOO_MANY_WORDS = "too_many_words"
    TOO_WIDE = "too_wide"


class SearchLimitError(YakujoError):
    """Raised when a trade search is too long or too slow; the text says how to narrow it."""

    def __init__(self, reason: SearchLimit) -> None:
        super().__init__(_LIMIT_TEXTS[reason])
        self.reason = reason


_LIMIT_TEXTS = {
    SearchLimit.TOO_LONG: f"a search may have at most {CHARACTERS_MAX} characters: leave some out",
    SearchLimit.TOO_MANY_WORDS: f"a search may have at most {WORDS_MAX} words: leave some out",
    SearchLimit.TOO_WIDE: "the search takes too long: add a day, or a longer part of a reference",
}


@dataclass(frozen=True, slots=True)
class SearchQuery:
    """The conditions of a trade search, all of which must hold.

    words: each a substring of a reference, code or name. security: an ISIN, code or part of a name. fund: an
    account. counterparty: part of a name, LEI or BIC. amount_from, amount_to: as IndexedTrade.amount.
    figures: each an amount, quantity or price. side: the investor's. is_silent: the user's side has sent
    nothing. needs_reader: the user's side must act; the index cannot tell, so the caller puts the ids in
    `only`. is_overdue: likewise, and the deadline has passed. before: `next` of the previous page.
    """

    words: tuple[str, ...] = ()
    reference: str = ""
    security: str = ""
    fund: str = ""
    counterparty: str = ""
    amount_from: Decimal | None = None
    amount_to: Decimal | None = None
    figures: tuple[Decimal, ...] = ()
    currency: str = ""
    side: Side | None = None
    is_silent: bool | None = None
    rejected: tuple[bool, ...] = ()  # rejected trades only: True by the user's side, False by the other
    needs_reader: bool = False
    is_overdue: bool = False
    settlement: frozenset[str] = frozenset()  # states; the caller resolves them like `needs_reader`
    only: frozenset[str] | None = None
    traded: DateRange | None = None
    coming: date | None = None  # a future day: the settlement date, or the trade date in a market ahead
    settles: date | None = None
    statuses: frozenset[TradeStatus] = frozenset()
    before: int | None = None
    limit: int = 50

    @property
    def has_row_filters(self) -> bool:
        """Whether the query filters on figures, dates or statuses, which are columns of the index."""
        limits = (self.amount_from, self.amount_to, self.traded, self.coming, self.settles)
        return bool(self.statuses or self.figures) or any(limit is not None for limit in limits)

    @property
    def needs_queue(self) -> bool:
        """Whether a condition is decided by the firm's work queue."""
        return self.needs_reader or self.is_overdue or UNINSTRUCTED in self.settlement

    def narrow(self, trades: frozenset[str]) -> "SearchQuery":
        """Return the query, limited further to the trades with these ids."""
        return replace(self, only=trades if self.only is None else self.only & trades)

    def check(self) -> None:
        """Raise SearchLimitError if the query has too many characters or words."""
        texts = (*self.words, self.reference, self.security, self.fund, self.counterparty)
        if any(len(text) > CHARACTERS_MAX for text in texts):
            raise SearchLimitError(SearchLimit.TOO_LONG)
        if len(self.words) > WORDS_MAX:
            raise SearchLimitError(SearchLimit.TOO_MANY_WORDS)


def parse_search_line(line: str, today: date) -> SearchQuery:
    """Parse a typed search line into a query. Raises SearchLimitError.

    A date without a year means its latest occurrence up to `today`.
    """
    if len(line) > CHARACTERS_MAX:
        raise SearchLimitError(SearchLimit.TOO_LONG)
    plain = unicodedata.normalize("NFKC", line).lower().replace("〜", "~").replace("、", " ")
    for phrase, word in _PHRASES.items():
        plain = plain.replace(phrase, word)
    found = _QueryParser(normalize_dates(_BEHIND_WORDS.sub("", plain), today), today).found()
    found.check()
    return found


def parse_typed_amount(text: str) -> Decimal | None:
    """Parse a typed amount, such as 1,000,000 (also in full width) or 100万円; None if invalid."""
    found = re.fullmatch(_FIGURE, unicodedata.normalize("NFKC", text[:CHARACTERS_MAX]).lower().strip())
    return _amount(found[1], found[2]) if found is not None else None


_BEHIND_WORDS = re.compile(r"(?<=\S)[,;]+(?!\S)")


class _QueryParser:
    """Parser that removes conditions from a line one by one; the rest are search words."""

    def __init__(self, line: str, today: date) -> None:
        self._line = line
        self._today = today
        self._search = SearchQuery()

    def found(self) -> SearchQuery:
        for pattern, take in (
            (_DAYS, self._days),
            (_LIMIT, lambda m: self._limit(m[1], m[2], m[3])),
            (_LIMIT_BEHIND, lambda m: self._limit(m[3], m[1], m[2])),
            (_BETWEEN, self._between),
            (_ALONE, self._figure),
        ):
            self._take_out(pattern, take)
        statuses: set[TradeStatus] = set()
        words: list[str] = []
        for word in self._line.split():
            if word in _STATUSES:
                statuses |= set(_STATUSES[word])
                self._search = replace(self._search, is_silent=_SILENT.get(word))
            elif word in _REJECTED:
                statuses.add(TradeStatus.MISMATCHED)
                self._search = replace(self._search, rejected=_REJECTED[word])
            elif word == _NEEDS_READER:
                self._search = replace(self._search, needs_reader=True)
            elif word in _OVERDUE:
                self._search = replace(self._search, is_overdue=True)
            elif word in _SETTLEMENT:
                self._search = replace(self._search, settlement=self._search.settlement | {_SETTLEMENT[word]})
            elif word in _SIDES:
                self._search = replace(self._search, side=_SIDES[word])
            elif word in _CURRENCIES:
                self._search = replace(self._search, currency=_CURRENCIES[word])
            else:
                words.append(word)
        return replace(self._search, words=tuple(dict.fromkeys(words)), statuses=frozenset(statuses))

    def _take_out(self, pattern: re.Pattern[str], take: Callable[[re.Match[str]], bool]) -> None:
        self._line = pattern.sub(lambda found: " " if take(found) else found[0], self._line)

    def _days(self, found: re.Match[str]) -> bool:
        first = self._day(*found.groups()[:3])
        last = self._day(*found.groups()[3:]) if found[5] is not None else first
        if first is not None and first == last and first > self._today and self._search.coming is None:
            self._search = replace(self._search, coming=first)
            return True
        if first is None or last is None or self._search.traded is not None:
            return False
        self._search = replace(self._search, traded=DateRange(min(first, last), max(first, last)))
        return True

    def _day(self, year: str | None, month: str, day: str) -> date | None:
        if not year and int(month) > MONTHS:  # the day comes first
            month, day = day, month
        try:
            found = date(int(year) if year else self._today.year, int(month), int(day))
            return found if year or found <= self._today else found.replace(year=found.year - 1)
        except ValueError:
            return None

    def _limit(self, sign: str, number: str, unit: str) -> bool:
        amount = _amount(number, unit)
        if amount is None:
            return False
        if sign in _ABOVE[0] | _ABOVE[1]:
            least = amount + _LEAST if sign in _ABOVE[0] else amount
            self._search = replace(self._search, amount_from=least)
        else:
            most = amount - _LEAST if sign in _BELOW[0] else amount
            self._search = replace(self._search, amount_to=most)
        return True

    def _between(self, found: re.Match[str]) -> bool:
        first, last = _amount(found[1], found[2]), _amount(found[3], found[4])
        if first is None or last is None:
            return False
        self._search = replace(self._search, amount_from=min(first, last), amount_to=max(first, last))
        return True

    def _figure(self, found: re.Match[str]) -> bool:
        figure = _amount(found[1], found[2])
        if figure is None:
            return False
        self._search = replace(self._search, figures=(*self._search.figures, figure))
        return True


def _amount(number: str, unit: str) -> Decimal | None:
    digits = number.replace(",", "")
    return Decimal(digits) * _UNITS[unit] if len(digits) <= DIGITS_MAX else None
