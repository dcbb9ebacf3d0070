"""Search the trade index by turning a query into parameterized SQL.

Substrings of references are first looked up by trigram, which leaves few rows to compare.
"""

import json
import re
import sqlite3
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from datetime import date
from decimal import Decimal
from functools import partial
from typing import Any

from adapters.clock import monotonic
from adapters.mapping.converters.short_references import parse_alias
from canonical.amounts import plain
from canonical.identifiers import INVISIBLE
from canonical.message import Role, whole_reference
from node.core.store.store import fetch_all
from node.reporting.trade_index.amount_terms import list_amount_terms, without_amount_terms
from node.reporting.trade_index.names import (
    INSTITUTION,
    SECURITY,
    resolve_fund,
    resolve_name,
)
from node.reporting.trade_index.own_columns import find_role, own_column
from node.reporting.trade_index.row_conversion import select_columns, trade_from_row
from node.reporting.trade_index.rows import PARTS, to_fixed_point
from node.reporting.trade_index.search_query import (
    DIGITS_MAX,
    TRADES_MAX,
    SearchLimit,
    SearchLimitError,
    SearchQuery,
)
from node.reporting.trade_index.text_folding import fold_text
from node.reporting.trade_index.trades import IndexedTrade

SECONDS_MAX = 3.0
_STEPS = 20_000  # SQLite steps between timeout checks
_LETTERS = 3
_WAYS_MAX = 20  # the most alternatives of a word that are looked up by trigram
_DAYS_BY_INDEX_MAX = 40
_COMMON = 20_000  # trades
_LAST = 2**63 - 1
_MORE = """
    CROSS JOIN shown ON shown.number = trade.number
    CROSS JOIN relationship ON relationship.relationship = trade.relationship
"""
_HAS_FIGURE = """
    SELECT 1 FROM trade WHERE {} AND relationship IN (SELECT value FROM json_each(?))
    ORDER BY number DESC LIMIT 1
"""  # latest first, as most searches are for recent trades
_IS_STATED = "trade.number IN (SELECT rowid FROM letters WHERE letters MATCH ?)"
_HAS_STATED = """
    SELECT 1 FROM letters CROSS JOIN trade ON trade.number = letters.rowid
    WHERE letters MATCH ? AND relationship IN (SELECT value FROM json_each(?)) LIMIT 1
"""
_HAS_ANY_PART = "EXISTS (SELECT 1 FROM json_each(?) WHERE instr(shown.words, value) > 0)"
_IS_PRICE = """trade.number IN (
    SELECT number FROM shown WHERE json_extract(facts, '$[2]') = ? UNION ALL
    SELECT number FROM shown WHERE json_extract(facts, '$[2]') = ? AND json_array_length(facts) > 13 UNION ALL
    SELECT number FROM shown WHERE investor_facts IS NOT NULL AND json_extract(investor_facts, '$[2]') = ?
    UNION ALL
    SELECT number FROM shown WHERE investor_facts IS NOT NULL AND json_extract(investor_facts, '$[2]') = ?
    AND json_array_length(investor_facts) > 13
)"""  # of either side; of one unit, or a bond's in percent
_IS_ONE_OF = "trade.number IN (SELECT trade FROM half WHERE id IN (SELECT value FROM json_each(?)))"
_IS_REJECTED = """
    status <> 'MISM' OR (json_extract(shown.facts, '$[11]')
        = CASE relationship.broker WHEN ? THEN 'broker' ELSE 'investor' END) IN (?, ?)
"""
_HAS_SENT = """
    status <> 'NMAT' OR ? = (json_extract(shown.facts, '$[5]')
        LIKE CASE relationship.broker WHEN ? THEN '%"broker"%' ELSE '%"investor"%' END)
"""
_FIGURE = re.compile(rf"[0-9]{{1,{DIGITS_MAX}}}(?:\.[0-9]{{1,10}})?")
_DAY = re.compile(r"20\d{6}")
_DASHES = re.compile(r"[‐‒–—−]|(?<=[a-z0-9])ー(?=[a-z0-9])")  # as Japanese keyboards write a hyphen
_HAS = """
    SELECT 1 FROM (
        SELECT trade.number AS found FROM letters CROSS JOIN trade ON trade.number = letters.rowid
        WHERE letters MATCH ? AND relationship IN (SELECT value FROM json_each(?)) LIMIT ?
    ) CROSS JOIN shown ON number = found WHERE instr(words, ?) LIMIT 1
"""
_BY_ID = """
    SELECT trade.number FROM half CROSS JOIN trade ON trade.number = half.trade
    WHERE half.id = ? AND relationship IN (SELECT value FROM json_each(?))
"""
_OTHERS = """
    SELECT relationship, CASE ?1 WHEN broker THEN investor ELSE broker END FROM relationship
    WHERE ?1 IN (broker, investor)
"""


@dataclass(frozen=True, slots=True)
class SearchPage:
    """A page of trades, the latest first. next: the `before` of the next page; None on the last."""

    trades: tuple[IndexedTrade, ...]
    next: int | None


def search(index: sqlite3.Connection, institution: str, asked: SearchQuery) -> SearchPage:
    """Return a page of an institution's trades that match a query. Raises SearchLimitError."""
    asked.check()
    limit = max(1, min(asked.limit, TRADES_MAX))
    query = SearchSql(index, institution, asked)
    until = monotonic() + SECONDS_MAX
    index.set_progress_handler(lambda: monotonic() > until, _STEPS)
    try:
        rows = fetch_all(index, query.text(), *query.values(), limit + 1)
    except sqlite3.OperationalError as error:
        if error.sqlite_errorcode == sqlite3.SQLITE_INTERRUPT:
            raise SearchLimitError(SearchLimit.TOO_WIDE) from error
        raise
    finally:
        index.set_progress_handler(None, 0)
    return SearchPage(
        tuple(map(trade_from_row, rows[:limit])), rows[limit - 1][0] if len(rows) > limit else None
    )


def find_unknown_words(index: sqlite3.Connection, institution: str, words: Iterable[str]) -> Iterator[str]:
    """Yield the search words that match none of an institution's trades."""
    for word in words:
        try:
            if not search(index, institution, SearchQuery(words=(word,), limit=1)).trades:
                yield word
        except SearchLimitError:  # timed out
            return


class SearchSql:
    """SQL builder for a search. User input only ever appears as bound values."""

    def __init__(self, index: sqlite3.Connection, institution: str, asked: SearchQuery) -> None:
        self._index, self._institution = index, institution
        self._conditions: list[str] = []
        self._values: list[Any] = []
        self._letters: list[str] = []
        self._before = _LAST if asked.before is None else asked.before
        self._others = dict(fetch_all(index, _OTHERS, institution))
        self._relationships = json.dumps(sorted(self._others))
        self._role = find_role(index, institution)
        self._fund_owners = (institution, *(self._others.values() if self._role is Role.BROKER else ()))
        self._own = partial(own_column, reader=self._role)
        self._is_by_day = False
        self._is_by_price = False
        self._of_trade(asked)  # first: SQLite tests conditions in order
        self._of_sides(_clean(asked.counterparty))
        if security := _clean(asked.security):
            codes = [security.upper(), *resolve_name(index, SECURITY, security)]
            self._add(*_any_of(codes, self._own("isin"), self._own("japan_code")))
            self._look_for(f"\n{fold_text(code)}\n" for code in codes)
        if fund := _clean(asked.fund):
            accounts = resolve_fund(index, fund, self._fund_owners)
            self._any_part([f"\n{fold_text(account)}\n" for account in (fund, *accounts)])
        if reference := _clean(asked.reference):
            self._any_part(_parts(reference))
        for word in filter(None, map(_clean, asked.words)):
            self._of_word(word)
        if asked.side is not None:
            self._add(f"{self._own('facts')} LIKE ?", f'["{asked.side.value}"%')
        if asked.currency:
            self._add(f"{self._own('facts')} ->> 3 = ?", asked.currency)
        if asked.rejected:
            self._add(_IS_REJECTED, institution, asked.rejected[0], asked.rejected[-1])
        if asked.is_silent is not None:
            self._add(_HAS_SENT, not asked.is_silent, institution)
        if self._letters and (self._is_by_price or (asked.has_row_filters and self._are_common())):
            self._letters = []  # the other conditions are faster without trigrams

    def text(self) -> str:
        """Build the SQL; its last parameter is the row limit."""
        if self._letters:
            tables, place = "letters CROSS JOIN trade ON trade.number = letters.rowid", "letters.rowid"
            conditions = [f"{place} < ?", "letters MATCH ?", *self._conditions]
        else:
            tables, place = "trade", "+trade.number" if self._is_by_day else "trade.number"
            conditions = [f"{place} < ?", *self._conditions]
        where = " AND ".join(conditions)
        return (
            f"SELECT {select_columns(self._role)} FROM {tables} {_MORE}"  # noqa: S608 - constants
            f" WHERE {where} ORDER BY {place} DESC LIMIT ?"
        )

    def values(self) -> list[Any]:
        """Return the parameters of the conditions, in order."""
        return [self._before, *([self._all_letters()] if self._letters else []), *self._values]

    def _are_common(self) -> bool:
        """Check whether the trigrams match very many trades."""
        query = "SELECT COUNT(*) FROM (SELECT 1 FROM letters WHERE letters MATCH ? LIMIT ?)"
        (found,) = self._index.execute(query, (self._all_letters(), _COMMON)).fetchone()
        return bool(found == _COMMON)

    def _all_letters(self) -> str:
        return " AND ".join(f"({one})" for one in self._letters)

    def _of_sides(self, counterparty: str) -> None:
        found = self._with(counterparty) if counterparty else set(self._others)
        self._add("trade.relationship IN (SELECT value FROM json_each(?))", json.dumps(sorted(found)))

    def _with(self, name: str) -> set[int]:
        """Return the relationships with counterparties of this name."""
        meant = {name.upper(), *resolve_name(self._index, INSTITUTION, name, (self._institution,))}
        return {number for number, other in self._others.items() if other in meant}

    def _of_trade(self, asked: SearchQuery) -> None:
        if asked.traded is not None:
            days = asked.traded.first.toordinal(), asked.traded.last.toordinal()
            self._is_by_day = days[1] - days[0] < _DAYS_BY_INDEX_MAX
            self._add(f"{'' if self._is_by_day else '+'}trade_date BETWEEN ? AND ?", *days)
        if asked.only is not None:
            self._add(_IS_ONE_OF, json.dumps(list(asked.only)))
        if asked.coming is not None:
            self._add(f"? IN (trade_date, {self._own('settlement_date')})", asked.coming.toordinal())
        if asked.settles is not None:
            self._add(f"{self._own('settlement_date')} = ?", asked.settles.toordinal())
        if asked.statuses:
            self._add(*_any_of([status.value for status in asked.statuses], "status"))
        if asked.amount_from is not None:
            self._add(f"{self._own('amount')} >= ?", to_fixed_point(asked.amount_from))
        if asked.amount_to is not None:
            self._add(f"{self._own('amount')} <= ?", to_fixed_point(asked.amount_to))
        for figure in asked.figures:
            self._of_figure(figure)

    def _of_word(self, word: str) -> None:
        """Add the condition for a word: part of a reference, a code, or part of a name."""
        trade = self._index.execute(_BY_ID, (word, self._relationships)).fetchone()
        if trade is not None:
            self._add("trade.number = ?", trade[0])
            return
        accounts = resolve_fund(self._index, word, self._fund_owners)
        parts = [*_parts(word), *(f"\n{fold_text(account)}\n" for account in accounts)]
        codes, sides = resolve_name(self._index, SECURITY, word), self._with(word)
        if _FIGURE.fullmatch(word) and not codes and not self._has(word):
            self._of_figure(Decimal(word), word)
            return
        ways = [_has_any(parts)]
        if codes:
            condition, *values = _any_of(codes, self._own("isin"), self._own("japan_code"))
            ways.append((condition, values))
        if sides:
            ways.append(
                ("trade.relationship IN (SELECT value FROM json_each(?))", [json.dumps(sorted(sides))])
            )
        else:
            self._look_for([*parts, *(f"\n{fold_text(code)}\n" for code in codes)])
        self._add(" OR ".join(way for way, _ in ways), *(value for _, values in ways for value in values))

    def _of_figure(self, figure: Decimal, word: str = "") -> None:
        """Match a number as an amount or quantity if one exists, else as a date, else as a price.

        An amount is the list's, or one that either side has stated and the reader may see.
        """
        parts, others = to_fixed_point(figure), self._relationships
        terms = " OR ".join(map(_letters_of, list_amount_terms(figure, self._role)))
        is_figure = f"? IN ({self._own('amount')}, {self._own('quantity')})"
        is_whole = Decimal(parts) == figure * PARTS
        if is_whole and self._index.execute(_HAS_FIGURE.format(is_figure), (parts, others)).fetchone():
            self._add(f"{is_figure} OR {_IS_STATED}", parts, terms)
        elif self._index.execute(_HAS_STATED, (terms, others)).fetchone():
            self._add(_IS_STATED, terms)
        elif day := _day_in(word):
            self._add("trade_date = ?", day.toordinal())
        else:
            self._is_by_price = True
            self._add(_IS_PRICE, *(plain(figure), plain(figure.scaleb(-2))) * 2)

    def _has(self, word: str) -> bool:
        """Check whether a word is a code or part of a reference in the institution's trades."""
        if len(word) < _LETTERS:
            word = f"\n{word}\n"
        values = _letters_of(word), self._relationships, _COMMON, word
        return self._index.execute(_HAS, values).fetchone() is not None

    def _any_part(self, parts: list[str]) -> None:
        """Require one of `parts` among a trade's search terms."""
        self._look_for(parts)
        condition, values = _has_any(parts)
        self._add(condition, *values)

    def _look_for(self, parts: Iterable[str]) -> None:
        """Add a trigram lookup for any of `parts`, unless there are too many."""
        ways = list(dict.fromkeys(parts))
        if len(ways) <= _WAYS_MAX:
            self._letters.append(" OR ".join(f"({_letters_of(way)})" for way in ways))

    def _add(self, condition: str, *values: Any) -> None:
        self._conditions.append(f"({condition})")
        self._values += values


def _clean(text: str) -> str:
    """Normalize search text and strip invisible characters."""
    return without_amount_terms(fold_text(INVISIBLE.sub("", text))).strip()


def _has_any(parts: list[str]) -> tuple[str, list[str]]:
    """Return the SQL condition and values for any of `parts` among a trade's search terms."""
    if len(parts) > _WAYS_MAX:  # such as a word in the names of all funds
        return _HAS_ANY_PART, [json.dumps(parts)]
    return " OR ".join("instr(shown.words, ?) > 0" for _ in parts), parts


def _parts(word: str) -> list[str]:
    """Return the substrings to search references for; a short word must match a whole one.

    "A-7/2" may be the second part of A-7, and an alias may name a part.
    """
    ways = dict.fromkeys((word, _DASHES.sub("-", word)))
    found = [way if len(way) >= _LETTERS else f"\n{way}\n" for way in ways]
    whole, number = whole_reference(word)
    if number is not None:
        found.append(f"\n{whole}" if parse_alias(word.upper()) else f"\n{whole}\n")
    return found


def _day_in(word: str) -> date | None:
    """Parse a date without separators, such as 20261120; None for any other word."""
    with suppress(ValueError):
        return date.fromisoformat(word) if _DAY.fullmatch(word) else None
    return None


def _letters_of(part: str) -> str:
    """Return an FTS5 query that requires all trigrams of a text."""
    threes = dict.fromkeys(part[at : at + _LETTERS] for at in range(len(part) - _LETTERS + 1))
    return " AND ".join('"{}"'.format(three.replace('"', '""')) for three in threes)


def _any_of(values: Iterable[str], *columns: str) -> tuple[str, ...]:
    """Return the SQL condition and values for any of the columns having any of the values."""
    text = json.dumps(list(dict.fromkeys(values)))
    condition = " OR ".join(f"{column} IN (SELECT value FROM json_each(?))" for column in columns)  # noqa: S608 - constants
    return condition, *(text for _ in columns)
