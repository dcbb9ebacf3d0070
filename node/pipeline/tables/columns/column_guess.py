"""Guess the canonical meaning of a sample's columns from their names and values."""

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from decimal import Decimal
from functools import lru_cache, partial

from stdnum import isin, lei

from adapters.formats.delimited import recogniser
from adapters.formats.delimited.cell_values import POINT, is_date, read_number_text
from adapters.formats.delimited.column_names import (
    NAMES,
    OTHER_DATES,
    OTHER_FIGURES,
    PEOPLE,
    ROW_NUMBERS,
    SIDE_OR_OTHER,
    VAGUE_NAMES,
    WHOLE_ONLY,
    is_named,
    normalize_name,
    rank_heading,
    simplify_name,
    split_languages,
    split_words,
)
from adapters.formats.delimited.hints import find_hints
from adapters.formats.delimited.recogniser import (
    CONCLUSIVE,
    NAMED,
    SUGGESTIVE,
    ColumnField,
    ColumnGuess,
    measure_share,
    recognise_columns,
)
from adapters.layout import SampleColumn
from adapters.mapping.base.currency import MINOR_PRICE_UNITS
from adapters.mapping.converters.human_input import is_dash, is_ditto, normalize_number, parse_typed_date
from adapters.mapping.converters.market_names import find_mic
from canonical.currencies import MINOR_UNITS
from node.consortium.securities.descriptions import read_product

ACTION, EARLIER, CURRENCY, SECURITY = "action", "earlier", "currency", "terms/instrument"
COUNTERPARTY = "counterparty"  # the broker or the asset manager, whichever the client is not
"""Like the four above, a column meaning that is not a single canonical field."""
_TRADED, _SETTLEMENT = "terms/trade_date", "terms/settlement_date"
IGNORED = recogniser.IGNORED
SIDE = "terms/side"
ISIN, CUSIP, SEDOL, TICKER = (f"{SECURITY}/{one}" for one in ("isin", "cusip", "sedol", "ticker"))

VENUE = "terms/venue"
MARKET, COUNTRY, PRODUCT, SECURITY_NAME = (
    f"security_{one}" for one in ("market", "country", "product", "name")
)
SECURITY_FACTS = (MARKET, COUNTRY, PRODUCT, SECURITY_NAME)
"""The meanings that are not sent, and that help to identify the security."""
SETTLEMENT_CURRENCY = "fund/settlement_currency"
FUND = "fund/"
"""The prefix of meanings that apply to each fund."""

_BIC = re.compile(r"[A-Z]{6}[A-Z0-9]{2}([A-Z0-9]{3})?")
_JAPAN = re.compile(r"[1-9][0-9A-Z]{3}[0-9]?(\.T| J[PT])?")
_MIC_LETTERS = 4
_SHOWN_CHARACTERS_MAX = 30
_MIC = re.compile(r"X[A-Z]{3}")
_NUMBER = re.compile(r"-?[0-9]+(\.[0-9]+)?|-?\.[0-9]+")
_FEE = re.compile(r"-?(?:0|\d{0,3}\.\d+)")
_LETTERS_MIN, _KANJI_MIN = 3, 2  # shortest meaningful part of a name
_NAMES_OF_THINGS = ("name", "名", "名称", "description", "desc")  # labels that accompany codes
_NAMES_OF_KINDS = ("idtype", "identifiertype", "source", "securitytype", "instrumenttype", "accounttype")
_NAMED_PARTLY, _EXACT = 1.0, 0.1
_NAMED_AS_ROW_NUMBER = 2.2
_WORDS_MAX = 12  # of a name
_ODD_SHARE = 5  # one value in this many may be an outlier
_FITTING_MIN = 3  # values needed to outweigh an outlier if the column's name is no help

_SIDE_PAIRS = """
    B/S BUY/SELL 買/売 買付/売付 買い/売り 買付け/売付け BOT/SLD BOUGHT/SOLD PURCHASE/SALE BUYI/SELL BY/SL
    PURCHASED/SOLD 現物買/現物売 株式現物買/株式現物売 購入/売却 KAUF/VERKAUF ACHAT/VENTE COMPRA/VENTA
    ACQUISTO/VENDITA KOOP/VERKOOP KÖP/SÄLJ 买入/卖出 買入/賣出 매수/매도 BUYL/SELLL
    KÖPT/SÅLT KJØPT/SOLGT KØBT/SOLGT 現買/現売 KJØP/SALG KØB/SALG AANKOOP/VERKOOP PURCH/SALE
"""
BUY, SELL = (tuple(pair.split("/")[at] for pair in _SIDE_PAIRS.split()) for at in (0, 1))
_SIDE_PHRASE = re.compile(r"SS|BC|[BS]T[OC]|(?:\w+ )?(?:BUY|SELL|BOUGHT|SOLD)(?:[ _-]\w+){0,2}")
_AROUND_SIDE = re.compile(
    r"\b(?:MARKET|LIMIT|STOP|YOU|LONG|TO COVER|TRADE|SHARES|STOCK|FONDSEN|COMPTANT)\b"
    r"|^(?:国内|株式|現物|证券)+"
)
_CODE = re.compile(r"[A-Z0-9][A-Z0-9./&-]{0,14}(?:[a-z]?\.[A-Z]+| [A-Z]{1,2})?(?i: equity)?")
UNNAMED = re.compile(r"(?:field \d+)?")
_OTHER_SECURITY = "underlying parent old previous benchmark collateral 原資産 旧"
_CANCELLED = ("CANC", "CXL", "CNCL", "DELETE", "BUST", "REVERS", "VOID", "STORN", "取消", "取り消", "赤")
_ACTION_CHARACTERS_MAX = 12  # longest action code; longer texts are remarks


def is_number(text: str) -> bool:
    """Return whether a text is a number, allowing human formatting such as thousands separators."""
    return _parse_number(text) is not None


def _parse_number(text: str) -> Decimal | None:
    if _NUMBER.fullmatch(plain := normalize_number(normalize_number(text), "JPY")):
        return Decimal(plain)
    marked = read_number_text(text, POINT)
    return marked.value if marked and marked.currency else None


def is_bic(text: str) -> bool:
    """Return whether a text has the form of a BIC."""
    return _BIC.fullmatch(text) is not None


def is_lei(text: str) -> bool:
    """Return whether a text is an LEI with valid check digits."""
    return len(text) == 20 and lei.is_valid(text)  # noqa: PLR2004 - length in ISO 17442


def is_isin(text: str) -> bool:
    """Return whether a text is an ISIN with a valid check digit."""
    return isin.is_valid(text)


def is_japan_code(text: str) -> bool:
    """Return whether a text has the form of a Japanese security code."""
    return _JAPAN.fullmatch(text) is not None


def is_security_code(text: str) -> bool:
    """Return whether a text has the form of a security's code or ticker, and not of a name."""
    return _CODE.fullmatch(text) is not None


def states_side(text: str) -> bool:
    """Return whether a cell says buy or sell, if only in a phrase such as "Sell short"."""
    return bool(find_side_word(text) or _SIDE_PHRASE.fullmatch(text.upper()))


def find_side_word(text: str) -> str:
    """Return a cell's word of BUY or SELL, if its other words change nothing, as in "Buy - Limit"."""
    if (whole := text.upper()) in (*BUY, *SELL):
        return whole
    word = _AROUND_SIDE.sub("", whole.replace("_", " ")).strip(" -")
    return word if word in (*BUY, *SELL) and len(word.encode()) >= _LETTERS_MIN else ""


def is_cancelled(text: str) -> bool:
    """Return whether a word marks a record as a cancellation."""
    return text.upper().startswith(_CANCELLED)


def _is_name(text: str) -> bool:
    return not is_date(text) or len(text) < 8  # noqa: PLR2004 - digits of a date


FITS: dict[str, Callable[[str], bool]] = {
    "links[kind=client_order]/value": _is_name,
    SIDE: lambda text: text in ("1", "2", "3") or states_side(text),
    ISIN: is_isin,
    **dict.fromkeys((SECURITY, CUSIP, SEDOL, TICKER), is_security_code),
    "terms/trade_date": is_date,
    "terms/settlement_date": is_date,
    VENUE: lambda text: len(text) == _MIC_LETTERS or bool(find_mic(text)),
    CURRENCY: lambda text: text in MINOR_UNITS or text in MINOR_PRICE_UNITS,
    ACTION: lambda text: not states_side(text),
    **dict.fromkeys(("block/quantity", "block/price"), is_number),
    **dict.fromkeys((to for to in NAMES if to.startswith(FUND)), is_number),
    **dict.fromkeys((FUND + "account/code", FUND + "reference"), bool),
    **dict.fromkeys((*SECURITY_FACTS, SETTLEMENT_CURRENCY), lambda text: not is_number(text)),
}
"""The test that a column's values must pass for each meaning. Other meanings accept any value."""
_BY_VALUE = (
    (CURRENCY, lambda text: text in MINOR_UNITS, "currencies"),
    (VENUE, lambda text: _MIC.fullmatch(text) is not None, "market codes"),
    ("terms/trade_date", is_date, "dates"),
    ("terms/settlement_date", is_date, "dates"),
)


def guess_columns(columns: Sequence[SampleColumn]) -> list[ColumnGuess]:
    """Guess each column's meaning; omit columns with no evidence.

    The recogniser goes first. The form of the values, cancelling words and sums then fill its gaps in turn.
    """
    found = recognise_trade_columns(columns, _fits_name)
    for meaning, fits, description in _BY_VALUE:
        if meaning not in found and (column := _find_by_values(columns, found, meaning, fits)):
            is_sure = fits is not is_date  # a date does not show of what it is the date
            found[meaning] = ColumnGuess(column, meaning, f"its values are {description}", is_sure)
    if ACTION not in found and (status := next(filter(_cancels_some, _list_free(columns, found)), None)):
        found[ACTION] = ColumnGuess(status, ACTION, "some of its values mean a cancellation", is_sure=False)
    figures = [
        column for column in _list_free(columns, found) if _all(column, is_number) and _may_be(column, _GROSS)
    ]
    for meaning, guess in guess_by_arithmetic(figures[:_SUMMED_MAX], found).items():
        found.setdefault(meaning, guess)
    return sorted(found.values(), key=lambda guess: columns.index(guess.column))


def _list_free(columns: Sequence[SampleColumn], found: Mapping[str, ColumnGuess]) -> list[SampleColumn]:
    """List the columns that have values, and no meaning yet."""
    taken = {guess.column.place for guess in found.values()}
    return [column for column in columns if column.place not in taken and any(column.values)]


def _find_by_values(
    columns: Sequence[SampleColumn], found: Mapping[str, ColumnGuess], to: str, fits: Callable[[str], bool]
) -> SampleColumn | None:
    """Return the first free column whose values fit a meaning, and whose name allows it."""
    for column in _list_free(columns, found):
        if not mostly_fits(column, fits, _FITTING_MIN) or not _may_be(column, to):
            continue
        # No trade settles before its trade date.
        if to == _SETTLEMENT and _TRADED in found and not _is_never_before(column, found[_TRADED].column):
            continue
        return column
    return None


def recognise_trade_columns(
    columns: Sequence[SampleColumn],
    fits: Callable[[SampleColumn, str], bool],
    evidence: Mapping[str, Callable[[SampleColumn], float]] | None = None,
) -> dict[str, ColumnGuess]:
    """Run the recogniser with the fields of a trade.

    fits: whether the caller can read a column's values with a meaning. evidence: scores from master data.
    """

    def accepts(column: SampleColumn, to: str) -> bool:
        return _may_be(column, to) and fits(column, to)

    scores = {SIDE: _score_sides, ISIN: _score_isins, **(evidence or {})}
    fields = {
        to: ColumnField(names, partial(accepts, to=to), scores.get(to, lambda _: 0))
        for to, names in NAMES.items()
    }
    return recognise_columns(columns, fields, None, _score)


def _score_sides(column: SampleColumn) -> float:
    """Words for buy and sell prove a side under any heading. Letters and phrases need a heading that fits."""
    share = measure_share(column, states_side)
    has_words = any(states_side(one) and len(one.encode()) >= _LETTERS_MIN for one in column.values)
    if share and is_named(column.name, NAMES[SIDE]):
        return CONCLUSIVE + SUGGESTIVE if share == 1 else SUGGESTIVE
    if share and is_named(column.name, SIDE_OR_OTHER):
        return CONCLUSIVE + _EXACT if share == 1 and has_words else NAMED
    if 2 * share < 1 or not any(one.upper() in (*BUY, *SELL) for one in column.values):
        return 0
    return CONCLUSIVE if has_words or UNNAMED.fullmatch(column.name) else SUGGESTIVE


def _score_isins(column: SampleColumn) -> float:
    return CONCLUSIVE if measure_share(column, is_isin) == 1 else 0


def _cancels_some(column: SampleColumn) -> bool:
    """Return whether a column is a status that marks some records as cancelled."""
    has_codes = max(map(len, column.values), default=0) <= _ACTION_CHARACTERS_MAX
    return has_codes and any(map(is_cancelled, column.values))


def _fits_name(column: SampleColumn, to: str) -> bool:
    """Return whether a column's values allow the meaning that its name suggests."""
    fits = bool if to == SIDE and _score_sides(column) else FITS.get(to, bool)
    return mostly_fits(column, fits, 1 if _score(column, NAMES[to]) >= NAMED else _FITTING_MIN)


def mostly_fits(column: SampleColumn, fits: Callable[[str], bool], fitting_min: int = 1) -> bool:
    """Return whether a column's values fit, but for a few odd ones beside at least `fitting_min` that do."""
    odd_values = {value for value in set(column.values) if value and not fits(value)}
    if not odd_values:
        return True
    blanks = {value for value in odd_values if is_blank(value)}
    odd = sum(value in odd_values and value not in blanks for value in column.values)
    fitting = sum(bool(value) and value not in odd_values for value in column.values)
    if not odd:
        return fitting > 0 or fitting_min == 1
    return fitting >= fitting_min and odd <= max(1, fitting // _ODD_SHARE)


def is_blank(text: str) -> bool:
    """Return whether a cell has no value of its own: it is empty, a dash or a ditto mark."""
    return not text or is_dash(text) or is_ditto(text)


def _may_be(column: SampleColumn, to: str) -> bool:
    """Return whether a column's name allows a meaning: an order's date or limit is not the trade's."""
    if to in (_TRADED, _SETTLEMENT):
        return _may_be_date(column.name, to)
    if to in (ACTION, VENUE):
        return _all(column, lambda text: is_blank(text) or FITS[to](text))
    if to in (*SECURITY_FACTS, SETTLEMENT_CURRENCY):
        return _has_descriptive_text(column, to) and is_named(column.name, NAMES[to])
    # "Underlying ISIN" is another security's.
    if to.startswith(SECURITY) and has_word(column.name, _OTHER_SECURITY):
        return False
    # "Reference Price" is no trade's number.
    if to == "reference" and normalize_name(column.name).endswith(("exchange", "market", "price", "rate")):
        return False
    if to == SECURITY and measure_share(column, _FEE.fullmatch) == 1:  # "SEC" is also a fee
        return False
    if has_word(column.name, PEOPLE):  # a column about a person has none of the trade's terms
        return to == "remarks"
    if FITS.get(to) is is_number:
        is_rate = to != _PRICE and find_hints(column.name).is_percent  # a bond's price is in percent
        return not is_rate and not has_word(column.name, OTHER_FIGURES)
    return True


def _may_be_date(heading: str, to: str) -> bool:
    # The day of an order or its execution may be the trade date, but not the settlement date.
    if to == _SETTLEMENT and has_word(heading, "order execution exec filled placed"):
        return False
    return not is_named(heading, OTHER_DATES) and not has_word(heading, "amount price 金額")


def _has_descriptive_text(column: SampleColumn, to: str) -> bool:
    """Return whether a column's values may describe a security or name a currency, unlike a side."""
    if to == PRODUCT and is_named(column.name, "product 商品"):  # it may hold the security's name
        return _all(column, lambda text: bool(read_product(text)) or " " not in text)
    return mostly_fits(column, FITS[to]) and measure_share(column, states_side) < 1


def has_word(name: str, words: str) -> bool:
    """Return whether a heading has one of some words."""
    return any(_contains(name, word) for word in words.split())


def _contains(name: str, known: str) -> bool:
    """Return whether a name has a known one as whole words. Japanese has no spaces: any part counts."""
    return known in _join_words(name) if known.isascii() else known in normalize_name(name)


@lru_cache(maxsize=1024)
def _join_words(name: str) -> frozenset[str]:
    """Return each run of a name's words: "avg", "px" and "avgpx" for "AvgPx"."""
    words = split_words(name)[:_WORDS_MAX]
    return frozenset("".join(words[start:end]) for end in range(len(words) + 1) for start in range(end))


def _is_never_before(column: SampleColumn, other: SampleColumn) -> bool:
    """Return whether no date precedes the other column's. Ambiguous dates are ignored."""
    return all(
        _day(value) >= _day(before)
        for value, before in zip(column.values, other.values, strict=False)
        if _day(value) and _day(before)
    )


def _day(text: str) -> str:
    """Return a date in sortable ISO form; "" if it is invalid or ambiguous."""
    try:
        return str(parse_typed_date(text))
    except ValueError:
        return ""


def _score(column: SampleColumn, known: str) -> float:
    """Score a column's name against known names: a whole match, or one that covers most of it."""
    name, simplified = simplify_name(column.name)
    if not simplified:
        return 0
    if rank_heading(name, known) is not None:
        is_exact = simplified in known.split() and simplified not in VAGUE_NAMES.split()
        return _NAMED_AS_ROW_NUMBER if simplified in ROW_NUMBERS.split() else NAMED + _EXACT * is_exact
    if simplified.endswith(_NAMES_OF_KINDS):
        return 0
    halves = [normalize_name(one) for one in split_languages(name)]
    inside = [
        one
        for one in known.split()
        if one in simplified and (2 * len(one) >= len(simplified) or one in halves)
    ]
    inside = [
        one for one in inside if _contains(name, one) and one not in f"{WHOLE_ONLY} {ROW_NUMBERS}".split()
    ]
    parts = [len(one) for one in inside if len(one) >= (_LETTERS_MIN if one.isascii() else _KANJI_MIN)]
    is_beside = simplified.endswith(_NAMES_OF_THINGS)
    return (_NAMED_PARTLY + max(parts) / len(simplified)) / (1 + is_beside) if parts else 0


def _all(column: SampleColumn, fits: Callable[[str], bool]) -> bool:
    """Return whether all non-empty values fit; true for an empty column."""
    return all(fits(value) for value in set(column.values) if value)


def parse_numbers(column: SampleColumn) -> list[Decimal]:
    """Parse a column's values as decimals; an empty or invalid value counts as zero."""
    return [_parse_number(value) or Decimal(0) for value in column.values]


def guess_by_arithmetic(
    free: Sequence[SampleColumn], known: dict[str, ColumnGuess]
) -> dict[str, ColumnGuess]:
    """Identify unnamed amount columns by arithmetic, such as quantity x price = gross amount."""
    found: dict[str, ColumnGuess] = {}
    values = {column.place: parse_numbers(column) for column in free}
    values |= {
        guess.column.place: parse_numbers(guess.column) for to, guess in known.items() if to in _AMOUNTS
    }
    columns = {column.place: column for column in (*free, *(guess.column for guess in known.values()))}

    def places(to: str) -> list[str]:
        if to in known or to in found:
            return [(known.get(to) or found[to]).column.place]
        taken = {guess.column.place for guess in found.values()}
        return [column.place for column in free if column.place not in taken]

    for wanted, holds, why in _SUMS:
        match = _first_match([places(to) for to in wanted], values, holds)
        for to, place in zip(wanted, match, strict=False):
            if to not in known:
                found.setdefault(to, ColumnGuess(columns[place], to, why))
    return found


def _first_match(
    choices: Sequence[Sequence[str]],
    values: dict[str, list[Decimal]],
    holds: Callable[..., bool],
    chosen: tuple[str, ...] = (),
) -> tuple[str, ...]:
    """Find the first distinct columns, one per choice, whose values satisfy `holds` in every record."""
    if len(chosen) == len(choices):
        rows = list(zip(*(values[place] for place in chosen), strict=True))
        return chosen if rows and all(holds(*row) for row in rows) else ()
    for place in choices[len(chosen)]:
        if place in values and place not in chosen:
            if match := _first_match(choices, values, holds, (*chosen, place)):
                return match
    return ()


_QUANTITY, _PRICE, _GROSS = FUND + "quantity", "block/price", FUND + "gross"
_COMMISSION, _TAX, _NET = FUND + "commission", FUND + "consumption_tax", FUND + "net"
_AMOUNTS = (_QUANTITY, _PRICE, _GROSS, _COMMISSION, _TAX, _NET)
_SUMMED_MAX = 20  # columns: all combinations are tried
_PARTS_MIN = Decimal(1)  # a quantity or price of 1 fits any sum
_TAX_MAX = Decimal("0.2")  # as a fraction of the commission


def _makes(quantity: Decimal, price: Decimal, gross: Decimal) -> bool:
    is_quantity = quantity == quantity.to_integral_value() and min(quantity, price) > _PARTS_MIN
    return is_quantity and price < gross and abs(quantity * price - gross) < 1


def _adds_up(gross: Decimal, commission: Decimal, tax: Decimal, net: Decimal) -> bool:
    is_tax = 0 < tax <= commission * _TAX_MAX
    return is_tax and gross > commission and abs(net - gross) == commission + tax


_SUMS: tuple[tuple[tuple[str, ...], Callable[..., bool], str], ...] = (
    ((_QUANTITY, _PRICE, _GROSS), _makes, "quantity x price = gross amount"),
    ((_GROSS, _COMMISSION, _TAX, _NET), _adds_up, "gross amount, commission and tax make the net amount"),
)


def format_examples(values: Iterable[str], shown: int = 3) -> str:
    """Format a few distinct values for a one-line comment."""
    found = [_legible(value) for value in dict.fromkeys(values) if value]
    return ", ".join(found[:shown]) + (" …" if len(found) > shown else "") or "always empty"


def _legible(value: str) -> str:
    line = "".join(letter if letter.isprintable() else " " for letter in value)
    return line if len(line) <= _SHOWN_CHARACTERS_MAX else f"{line[:_SHOWN_CHARACTERS_MAX]}…"
