"""Reads what the text above and below an upload's table states: dates, counterparty, units and counts."""

import re
import unicodedata
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Final

from adapters.formats.delimited.grid import GridRow
from adapters.formats.delimited.hints import FigureHints, find_cancel_word, find_hints, find_status_word
from adapters.formats.delimited.leftovers import (
    DATE,
    find_header_leftover,
    find_title_leftover,
    without_dates,
)
from adapters.formats.delimited.table import Table, texts_of
from node.pipeline.tables.columns.meanings import SETTLEMENT_DATE, TRADE_DATE

_CHARACTERS_MAX: Final = 500  # longer rows are disclaimers, and are not searched
_LABELS: Final = {
    TRADE_DATE: r"約定(?:年月)?日|取引日|売買日|\btrade ?date|\bdeal date|\btraded on|\bT/D"
    r"|handelstag|schlusstag",
    SETTLEMENT_DATE: r"受渡(?:年月|予定)?日|決済日|\bsettle(?:ment|s)?(?: ?date| on)?|\bvalue date|\bS/D"
    r"|valuta",
}
_SUFFIXES: Final = {TRADE_DATE: "約定|取引|売買", SETTLEMENT_DATE: "受渡|決済"}
_RANGE: Final = r"(?!\d| ?(?:[~〜–]|- |to |から) ?[\d令R])"
_OTHER_DATE: Final = re.compile(
    r"作成|出力|発行|送信|印刷|print|creat|generat|report|run|sent", re.IGNORECASE
)
_ADDRESSEE: Final = re.compile(
    r"(?:^|\t|宛先?:)\s*([^\t:]+?)\s*御中"
    r"|(?:^|\t)(?:宛先|証券会社名?|相手[方先]|取引先|発注先|顧客名?|運用会社名?|broker|counterparty|client|to)"
    r" ?[:\t]\s*([^\t]+?)\s*(?:御中|様)?(?=\t|$)",
    re.IGNORECASE,
)
_COUNT: Final = re.compile(
    r"(?:件数|count|records|rows|number of (?:trades|rows))[\s:]*(\d{1,6})(?![\d,./])"
    r"|(?<![\d,])(\d{1,6}) ?件",
    re.IGNORECASE,
)
_SIDES: Final = {
    "buy": re.compile(
        r"(?<!売)買(?:付|い|[】\])])|\b(?:buys?(?![- ]side)|purchases?|bought|käufe)\b", re.IGNORECASE
    ),
    "sell": re.compile(r"売(?:付|り|[】\])])|\b(?:sells?(?![- ]side)|sales|sold|verkäufe)\b", re.IGNORECASE),
}
_CODE: Final = re.compile(
    r"(?:ファンド|口座|fund|account|portfolio)[^:\t]{0,6}[:\t]\s*(\d+)\b|\b(?=[\w-]*[A-Za-z])([\w-]*\d[\w-]*)",
    re.IGNORECASE | re.ASCII,
)
_TOTAL: Final = re.compile(
    r"(?:合計|総計|総株数|総数量|\btotal)[^\d\t]{0,25}\t?[^\d\t]{0,5}?(\d(?:[\d,.]*\d)?)(?![\d/年月件-])",
    re.IGNORECASE,
)
_KNOWN_TOTAL: Final = re.compile(rf"(?:代金|金額|数量|株数)?{_TOTAL.pattern}", re.IGNORECASE)
_FUND_LABEL: Final = re.compile(
    r"(?:ファンド|口座|\b(?:fund|account|portfolio)\b)(?:[^:\t]{0,6}[:\t]| ?\w*\d)", re.IGNORECASE
)
_UNIT_WORD: Final = re.compile(
    r"単位|単元|\b(?:units?|lots?|per|scaled?|prices?|amounts?|figures|quantit\w+|qty)\b[^\t,]*"
    r"|[x×*/] ?1,?00[0,]*\b|%",
    re.IGNORECASE,
)
_CYCLE: Final = re.compile(r"\bT ?\+ ?(\d)\b")


@dataclass(frozen=True)
class Note:
    """A row of text outside the table, with a tab between its cells. names: known firms and funds."""

    line: int
    text: str
    names: tuple[str, ...] = ()

    @cached_property
    def hints(self) -> FigureHints:
        """The currency and units that it states."""
        return find_hints(self.text)

    @cached_property
    def cancel_word(self) -> str:
        """A word such as VOID in it; empty where there is none."""
        return find_cancel_word(self.text)

    @cached_property
    def status_word(self) -> str:
        """A word in it that cancels trades or says that they are no ordinary ones; else empty."""
        return self.cancel_word or find_status_word(self.text)

    @cached_property
    def leftover(self) -> str:
        """The words in it that nothing reads, so that they may state anything."""
        figures = (
            one[0] for pattern in (_COUNT, _KNOWN_TOTAL, _CYCLE) for one in pattern.finditer(self.text)
        )
        return find_title_leftover(self.text, (*self.names, *figures, self.status_word))

    def dates(self, meaning: str) -> list[str]:
        """Return the texts of the dates that it calls trade date or settlement date."""
        before = rf"(?:{_LABELS[meaning]})[\s:=\]】)]*({DATE}){_RANGE}"
        behind = rf"(?<![\d~〜])({DATE})(?:\(\w\))? ?(?:{_SUFFIXES[meaning]})(?!日|年)"
        found = re.findall(before, self.text, re.IGNORECASE)
        return found or re.findall(behind, self.text)

    @cached_property
    def other_dates(self) -> list[str]:
        """The texts of its dates, unless it says that they are the settlement's or the report's."""
        is_labelled = _OTHER_DATE.search(self.text) or self.dates(SETTLEMENT_DATE)
        return [] if is_labelled else re.findall(rf"(?<!\d)(?:{DATE})(?!\d)", self.text)

    @cached_property
    def firms(self) -> list[str]:
        """The firms that it addresses or names as the counterparty."""
        return [one or other for one, other in _ADDRESSEE.findall(self.text)]

    @cached_property
    def count(self) -> int | None:
        """The number of trades or rows that it states."""
        found = _COUNT.search(self.text)
        return int(found[1] or found[2]) if found else None

    @cached_property
    def side(self) -> str:
        """The only side that it names, other than in a total; empty where there is none."""
        sides = [side for side, words in _SIDES.items() if words.search(self.text)]
        return sides[0] if len(sides) == 1 and not self.totals and self.count is None else ""

    @cached_property
    def codes(self) -> list[str]:
        """The words in it that may be a fund's code."""
        return [one or other for one, other in _CODE.findall(self.text)]

    @cached_property
    def totals(self) -> list[str]:
        """The texts of the totals that it states."""
        return _TOTAL.findall(self.text)

    @cached_property
    def settlement_days(self) -> int | None:
        """The n of a settlement cycle T+n that it states."""
        found = _CYCLE.search(self.text)
        return int(found[1]) if found else None

    @property
    def has_fund_label(self) -> bool:
        """Whether it names a fund, registered or not, as in "Fund: Growth"."""
        return _FUND_LABEL.search(self.text) is not None

    @cached_property
    def qualifiers(self) -> frozenset[object]:
        """The status, side, currency and units that it states, including units that nothing can read."""
        stated = (self.status_word, self.side, self.hints, *_UNIT_WORD.findall(mask_numbers(self.text)))
        return frozenset(stated) - {"", FigureHints()}

    @cached_property
    def states_terms(self) -> bool:
        """Whether it states anything that would change the trades."""
        dates = self.dates(TRADE_DATE) or self.dates(SETTLEMENT_DATE) or self.other_dates
        return bool(self.hints != FigureHints() or dates or self.firms or self.side or self.cancel_word)


def mask_numbers(text: str) -> str:
    """Mask the numbers that change from day to day. A power of ten may be a unit, so it stays."""
    return re.sub(
        r"\d[\d,]*", lambda one: one[0] if re.fullmatch("1?[0,]+", one[0]) else "#", without_dates(text)
    )


def read_notes(rows: Sequence[GridRow]) -> Iterator[Note]:
    """Yield the rows as notes."""
    for row in rows:
        yield _build_note(row.line, "\t".join(texts_of(row)))


def read_side_notes(table: Table) -> Iterator[Note]:
    """Yield the text that is easily overlooked: on other sheets, and in the header above no values."""
    yield from (_build_note(0, text) for text in table.grid.other_notes)
    filled = {column.index for column in table.columns}
    for index, names in enumerate(table.names):
        is_last = index == len(table.names) - 1
        if names and index not in filled and (is_last or find_header_leftover(names, is_price=False)):
            yield _build_note(0, " ".join(names))


def _build_note(line: int, text: str) -> Note:
    return Note(line, unicodedata.normalize("NFKC", text[:_CHARACTERS_MAX]))
