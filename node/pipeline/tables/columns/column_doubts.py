"""Find the columns of a trade table whose meaning is not proved, for uploads and drafted mappings alike.

A meaning is proved if it explains every word of the heading, and no rival column says something else.
A column may stay unread if it says nothing new about side, currency, security, market, product or
settlement. A word that these lists lack therefore costs a question, and never a wrong trade.
"""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Final

from adapters.formats.delimited.column_names import (
    NAMES,
    PEOPLE,
    SIDE_OR_OTHER,
    VAGUE_NAMES,
    expand_words,
    find_meaning,
    is_identifier_name,
    is_named,
    simplify_name,
)
from adapters.formats.delimited.hints import is_ordinary_status
from adapters.formats.delimited.recogniser import measure_share
from adapters.layout import SampleColumn
from adapters.mapping.converters.security_codes import detect_scheme
from node.consortium.securities.descriptions import read_product
from node.consortium.securities.markets import list_countries, split_vendor_code
from node.pipeline.tables.columns.column_guess import (
    ACTION,
    BUY,
    COUNTERPARTY,
    CURRENCY,
    FITS,
    FUND,
    IGNORED,
    MARKET,
    SECURITY,
    SECURITY_NAME,
    SELL,
    SIDE,
    UNNAMED,
    VENUE,
    find_side_word,
    has_word,
    is_blank,
    is_isin,
    is_number,
    parse_numbers,
    states_side,
)
from node.pipeline.tables.columns.ssi_headings import HEADINGS
from node.pipeline.terms.security_kind import is_debt_type

_ACCOUNT, _QUANTITY = FUND + "account/code", FUND + "quantity"
_FAMILIES: Final = {"broker": COUNTERPARTY, "investor": COUNTERPARTY, VENUE: MARKET}
_GENERIC_WORDS: Final = """
    code id no number name of the trade traded trading deal transaction execution executed executing fill
    order コード 番号 名称 名 約定 取引 執行 現地
"""
_PLAIN_WORDS: Final = {
    SIDE: f"{SIDE_OR_OTHER} {NAMES[ACTION]} b s buy sell or indicator flag way description fund client 方向"
    " category event",
    SECURITY: "primary local asset product value bbg reuters bond share issue",
    CURRENCY: "price local per share iso",
    MARKET: "last mkt place iso",
    COUNTERPARTY: "bic lei short firm party 顧客 会社",
    _ACCOUNT: "short allocation client sub",
    "terms/trade_date": "date day time local on at 日 時",
    "terms/settlement_date": "date day settlement value contractual expected local on 受渡 決済 日",
}
"""The words that leave a meaning as it is, besides its own names. Figures are checked with their units."""
_LOOKED_UP: Final = (SECURITY, _ACCOUNT, MARKET)
_SINGLE: Final = (SIDE, CURRENCY, _QUANTITY, "block/price", "terms/trade_date", "terms/settlement_date")
_MARKET_WORDS: Final = "exchange exch market mkt venue mic listing country 市場 取引所"
_CONTRACT_WORDS: Final = "strike putcall callput option swap cfd derivative synthetic repo 限月 行使"
_PARTY_WORDS: Final = "broker brkr dealer counterparty cpty contra correspondent mpid 証券会社 相手"
_NO_PARTY_WORDS: Final = f"""
    {PEOPLE} date time status state type class method strategy sector industry rating capacity currency
    region algo tif timeinforce lot note notes comment memo reason description flag indicator desk
    book sheet fund country
    portfolio security instrument side unit basis 区分 種別 状態 日 時刻 備考 摘要 ファンド 銘柄 単位
"""
"""Words in the headings of columns that describe something other than a firm."""
_LIKE_A_FIRM: Final = re.compile(r"(?!.*\d{3})(?!(?i:yes|no|true|false|new)$)[^\W\d].+|[A-Z0-9]{18}\d\d")
_SETTLEMENT_WORDS: Final = "custodian custody safekeeping pset depository agent ssi iban bic swift 保管 受託"
_ACCOUNT_WORDS: Final = "account acct ac 口座"
_OF_ANY_TRADE: Final = "account account_name fund_name market currency security since owner"
_SSI_NAMES: Final = " ".join(
    f"{one.replace('_', '')} {names}" for one, names in HEADINGS.items() if one not in _OF_ANY_TRADE.split()
)
_RUNNING_WORDS: Final = "cum cumqty cumulative 累計"
_FILL_WORDS: Final = "execid executionid fillid lastqty lastshares 約定番号"
_UNFILLED_WORDS: Final = "leaves remaining unfilled 残 未約定"
_OTHER_CLASS: Final = re.compile(
    r"(?i:suffix|sfx|share.?class|\b(?:series|pre?f|pfd|prefer\w+"
    r"|warrants?|rights?|gdr|convertible)\b)|優先|予約権"
)
_CONTRACT_DETAIL: Final = re.compile(r"(?i:cfd|swap)|^[^%]*\d[^%]*$")
_NO: Final = re.compile(r"(?i:n|no|false|none|n/a|[0.]+)")
_CASH_PRODUCT: Final = re.compile(
    r"(?i:(?:(?:cash|common|ordinary|ord|listed|domestic|foreign|equity|equities|stocks?|shares?|etfs?|etp|reit"
    r"|security|aktien?|com|eqty|e)\b[ /-]*)+)|(?:国内|外国|米国|普通|現物)?株式?"
)
_MOST: Final = 0.5


def find_column_doubts(
    columns: Sequence[SampleColumn], meanings: Mapping[str, str], is_fund: Callable[[str], object]
) -> dict[str, str]:
    """Return the reason for each column that a person must assign, by place. meanings: by place too."""
    filled = [column for column in columns if not all(map(is_blank, column.values))]
    unread = [column for column in filled if meanings.get(column.place, IGNORED) == IGNORED]
    read = [(_get_family(meanings[column.place]), column) for column in filled if column not in unread]
    doubts = dict[str, str]()
    for column in unread:
        if topic := _find_topic(column, read, is_fund):
            doubts[column.place] = f"may state {topic}, and is not read"
    for family, column in read:
        if rivals := list(_list_rivals(column, family, unread)):
            doubts[column.place] = f"is read as {family}, but '{rivals[-1].name}' says otherwise"
        elif _may_be_running_total(column, family, filled):
            doubts[column.place] = "may be a running total, so that an order's fills would count twice"
        elif words := _list_doubtful_words(column, family, read):
            doubts[column.place] = f"is read as {family}, but '{' '.join(words)}' may make it something else"
    return doubts


def _may_be_running_total(column: SampleColumn, family: str, filled: Sequence[SampleColumn]) -> bool:
    """Tell whether a quantity such as CumQty stands in a table that seems to have a row for each fill."""
    is_cumulative = family.endswith("quantity") and has_word(column.name, _RUNNING_WORDS)
    return is_cumulative and any(has_word(other.name, _FILL_WORDS) for other in filled)


def _list_doubtful_words(
    column: SampleColumn, family: str, read: Sequence[tuple[str, SampleColumn]]
) -> list[str]:
    """List the words of a read column's heading that may give it another meaning."""
    words = list_qualifiers(column.name, family)
    alike = (SECURITY, SECURITY_NAME) if family == SECURITY else (family,)
    is_alone = not any(meaning in alike for meaning, other in read if other is not column)
    is_opaque = words == expand_words(column.name)
    # A wholly unknown heading is no doubt about the only column of its kind, if its values are looked up.
    if is_opaque and is_alone and family in _LOOKED_UP:
        return []
    return words


def _get_family(meaning: str) -> str:
    return SECURITY if meaning.startswith(SECURITY) else _FAMILIES.get(meaning, meaning)


def list_qualifiers(heading: str, family: str) -> list[str]:
    """List the words of a heading that a meaning does not explain: "base" in "Base Currency"."""
    names = [names for to, names in NAMES.items() if _get_family(to) == family]
    if family not in _PLAIN_WORDS or UNNAMED.fullmatch(heading):
        return []
    if is_named(heading, *names, _PLAIN_WORDS[family]):
        return []
    known = " ".join((*names, _GENERIC_WORDS, _PLAIN_WORDS[family])).split()
    unspaced = "|".join(sorted((one for one in known if not one.isascii()), key=len, reverse=True))
    return [one for one in expand_words(re.sub(unspaced, " ", simplify_name(heading)[0])) if one not in known]


def _list_rivals(column: SampleColumn, family: str, unread: Sequence[SampleColumn]) -> Iterator[SampleColumn]:
    """Yield the unread columns that have as good a claim to a meaning, and other values."""
    for one in unread if family in _SINGLE else ():
        is_alike = find_meaning(one.name) == family and not is_named(one.name, VAGUE_NAMES)
        if is_alike and _mostly(one, FITS[family]) and not _repeats(one, column):
            yield one
        elif family == _QUANTITY and has_word(one.name, _UNFILLED_WORDS) and any(parse_numbers(one)):
            if len(expand_words(column.name)) == 1 and "約定" not in column.name:  # it may be the order's
                yield one


def _find_topic(
    column: SampleColumn, read: Sequence[tuple[str, SampleColumn]], is_fund: Callable[[str], object]
) -> str:
    """Return the first thing that an unread column may say about its trade; empty if nothing."""
    values = {text for text in column.values if not is_blank(text) and not _NO.fullmatch(text)}
    # Denials, people's names and a copy of a read column say nothing new.
    if not values or has_word(column.name, PEOPLE) or any(_repeats(column, other) for _, other in read):
        return ""
    has_isin = any(family == SECURITY and all(map(is_isin, other.values)) for family, other in read)
    topics = {
        "the side": all(map(states_side, values)),
        "the fund": _may_state_fund(column, is_fund),
        "the counterparty": _may_state_counterparty(column, read),
        "a settlement detail that differs from the SSI": is_settlement_detail(column),
        "the class of shares": not has_isin and any(map(_OTHER_CLASS.search, (column.name, *values))),
        "a currency": _mostly(column, FITS[CURRENCY]),
        "a security": _may_state_security(column, has_isin=has_isin),
        "the market": _may_state_market(column, read, has_isin=has_isin),
        "the product": _may_state_product(column.name, values, has_isin=has_isin),
    }
    return next((topic for topic, is_stated in topics.items() if is_stated), "")


def _may_state_fund(column: SampleColumn, is_fund: Callable[[str], object]) -> bool:
    # Numbers can equal fund codes by chance, so they count only under an account's heading.
    if find_meaning(column.name) != _ACCOUNT and _mostly(column, is_number):
        return False
    return _mostly(column, is_fund)


def _may_state_counterparty(column: SampleColumn, read: Sequence[tuple[str, SampleColumn]]) -> bool:
    if meaning := find_meaning(column.name):
        # A table with both "Broker" and "Counterparty" does not show which of them confirms the trade.
        return any({meaning, find_meaning(other.name)} == {"broker", COUNTERPARTY} for _, other in read)
    if COUNTERPARTY in dict(read):
        return False
    return has_word(column.name, _PARTY_WORDS) and not is_identifier_name(column.name)


def _may_state_security(column: SampleColumn, *, has_isin: bool) -> bool:
    if _mostly(column, is_isin):
        return True
    if has_isin:  # it identifies the security without any further code
        return False
    names_code = _get_family(find_meaning(column.name)) == SECURITY and not is_named(column.name, VAGUE_NAMES)
    return names_code or _mostly(column, _is_code)


def _may_state_market(
    column: SampleColumn, read: Sequence[tuple[str, SampleColumn]], *, has_isin: bool
) -> bool:
    # An ISIN with a currency has placed the trade already, and so has a read column of known markets.
    if has_isin and CURRENCY in dict(read):
        return False
    if any(family == MARKET and all(map(list_countries, other.values)) for family, other in read):
        return False
    names_market = has_word(column.name, _MARKET_WORDS) and not _mostly(column, is_number)
    return names_market or _mostly(column, _is_place)


def _may_state_product(heading: str, values: set[str], *, has_isin: bool) -> bool:
    if has_word(heading, _CONTRACT_WORDS):
        return True
    products = map(read_product, values)
    # An ISIN settles the kind of a security, but a derivative's row may have that of its underlying.
    return "derivative" in products if has_isin else any(products)


def may_name_counterparty(heading: str, values: Sequence[str]) -> bool:
    """Tell whether an unread column has codes or names, and its heading does not say of what else.

    If it names the broker and is skipped, one broker receives its rivals' trades.
    """
    if has_word(heading, _PARTY_WORDS):
        return not has_word(heading, "ref reference date time")
    stated = (
        one for one in set(values) if not (is_blank(one) or is_ordinary_status(one) or states_side(one))
    )
    is_explained = find_meaning(heading) or has_word(heading, _NO_PARTY_WORDS)
    return not is_explained and any(map(_LIKE_A_FIRM.fullmatch, stated))


def is_settlement_detail(column: SampleColumn) -> bool:
    """Tell whether an unread column may name a settlement party, a place or a further account."""
    is_numbered = any(map(str.isdecimal, "".join(column.values))) and not has_word(
        column.name, "name type 名"
    )
    return (
        is_named(column.name, _SSI_NAMES)
        or (has_word(column.name, _SETTLEMENT_WORDS) and not find_meaning(column.name))
        or (has_word(column.name, _ACCOUNT_WORDS) and is_numbered)
    )


def is_share_product(text: str) -> bool:
    """Tell whether an asset class is one such as Equities or 国内株式. "Cash" or "Listed" alone is none."""
    return bool(
        _CASH_PRODUCT.fullmatch(text) and re.search(r"(?i)equit|eqty|stock|share|etf|reit|aktie|株", text)
    )


def is_known_product(text: str) -> bool:
    """Tell whether a type is an ordinary share's, or one that the security resolver judges."""
    return bool(
        is_blank(text)
        or read_product(text)
        or is_debt_type(text) is False
        or is_ordinary_status(text)
        or _CASH_PRODUCT.fullmatch(text)
    )


def is_contract_name(text: str) -> bool:
    """Tell whether a security's name is a derivative's, unlike "Future plc" or a callable bond's."""
    return read_product(text) == "derivative" and _CONTRACT_DETAIL.search(text) is not None


def _is_code(text: str) -> bool:
    is_checked = not text.isdecimal() and detect_scheme(text) in ("cusip", "sedol")
    return is_checked or split_vendor_code(text.removesuffix(" Equity")) is not None


def _is_place(text: str) -> bool:
    return len(text) > 1 and bool(list_countries(text))


def _mostly(column: SampleColumn, test: Callable[[str], object]) -> bool:
    return measure_share(column, test) >= _MOST


def _repeats(column: SampleColumn, other: SampleColumn) -> bool:
    pairs = zip(column.values, other.values, strict=False)
    return all(is_blank(one) or _fold(one) == _fold(own) for one, own in pairs)


def _fold(text: str) -> str:
    word = find_side_word(text)
    return BUY[0] if word in BUY else SELL[0] if word in SELL else text
