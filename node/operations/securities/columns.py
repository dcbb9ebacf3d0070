"""The headings and security types in the lists of exchanges and vendors."""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from functools import lru_cache, partial
from typing import Final
from unicodedata import normalize

from stdnum import cusip
from stdnum.gb import sedol

from adapters.formats.delimited.column_names import normalize_name, rank_heading
from adapters.formats.delimited.hints import find_hints
from adapters.formats.delimited.recogniser import (
    CONCLUSIVE,
    IGNORED,
    NAMED,
    SUGGESTIVE,
    ColumnField,
    RivalColumns,
    list_rivals,
    locate_choices,
    measure_share,
    recognise_columns,
)
from adapters.layout import SampleColumn
from adapters.mapping.base.currency import MINOR_PRICE_UNITS
from adapters.mapping.converters.human_input import normalize_code
from adapters.mapping.converters.market_names import find_country, find_mic
from canonical.currencies import MINOR_UNITS
from canonical.identifiers import is_isin
from canonical.security import SecurityKind
from canonical.settlement.instruction import QuantityType
from node.consortium.securities.markets import HOME_CURRENCIES, get_country, list_countries

HEADINGS: Final = {
    "isin": "isincode isinコード idisin isinno codeisin 新証券コード 国際証券コード 표준코드",
    "japan_code": "銘柄コード 証券コード コード tsecode quickcode",
    "local": "localcode stockcode securitycode scripcode sccode code 股份代號 证券代码 證券代號 단축코드",
    "ticker": "symbol tickersymbol tradingsymbol mnemonic tidm ティッカー asxcode actsymbol nasdaqsymbol "
    "valorsymbol tckrsymb tradingcode alphacode stocksymbol stockticker sym epic symbole kurzel securityid",
    "sedol": "sedolcode idsedol1 sedol1",
    "cusip": "cusipcode idcusip cusipno",
    "ric": "reuterscode riccode reutersric reuters reutersticker",
    "bloomberg": "bloombergticker bbgticker bloombergcode bbgcode bloombergsymbol tickerandexchcode",
    "name": "securityname nameofsecurities 銘柄名 銘柄名称 名称 companyname nameofcompany issuername "
    "instrumentname instrumentfullname fullname fullnm fininstrmnm longname stockname issuename scripname "
    "securitydescription description shortname company issuer instrument security nom bezeichnung 股份名稱 "
    "crpnnm 证券简称 한글종목명",
    "english_name": "nameenglish 英文名 英語名 銘柄名英語 英文銘柄名 영문종목명",
    "kind": "securitytype securitytyp instrumenttype 市場商品区分 sectionproducts mifirid mifiridcode 種類 "
    "種別 商品区分 sctyctgynm type producttype assettype assetclass category instrument series 分類",
    "cfi": "cficode clssfctntp instrumentclassification",
    "is_etf": "etf",
    "market": "mic miccode exchangemic venuemic venue exchange 取引所 market listingexchange primaryexchange "
    "tradingvenue exchangecode tradingplatform listingmarket countryoflisting listingcountry 市場 "
    "exchangename mainexchangename",
    "currency": "tradingcurrency tradedcurrency tradecurrency marketcurrency listingcurrency quotecurrency "
    "pricecurrency localcurrency currencycode tradingbasecurrency 取引通貨 通貨 handelswahrung "
    "tradgccy wahrung devise",
    "valid_from": "適用開始日",
    "valid_until": "validto delistingdate 適用終了日 上場廃止日",
    "status": "listingstatus instrumentstatus",
    "is_delisted": "delisted",
    "coupon": "couponrate cpn 利率 表面利率",
    "coupon_type": "cpntyp",
    "frequency": "couponfrequency cpnfreq 利払回数",
    "convention": "daycount daycountconvention",
    "maturity": "maturitydate 償還日",
    "dated": "dateddate",
    "first_coupon": "firstcoupondate 初回利払日",
}
"""Each field's headings besides its own name, the most precise first."""

_TYPES: Final = {
    SecurityKind.SHARE: "shares?|equity|equities|eq|stocks?|cs|common|ord|ordinary|adr|gdr|shrs|dprs|aktien?"
    "|eqty|(class.)?(common|ordinary|preferred|preference|registered|bearer|equity)(stocks?|shares?)"
    "|ordinaryfullypaid.*|fullypaidordinary.*|equitysecurities.*|(american|global)?deposit[ao]ry(receipt|share)s?"
    "|(chessdepositaryinterests|cdi)\\d.*|(普通|優先)?株式|.*[内外]国株式|promarket"
    "|(prime|standard|growth)market.*|股本|股票|보통주",
    SecurityKind.FUND: "funds?|(mutual|closedend|openend)funds?|etfs?|etfs?etns?|exchangetradedfund.*|reits?"
    "|realestateinvestmenttrusts?|reit(ベンチャー|venture).*|投資信託|投資証券",
    SecurityKind.GOVERNMENT_BOND: "(government|govt|treasury|sovereign)(bond|note)s?|govt|jgb|gilts?"
    "|us(government|treasury)|(利付)?国債",
    SecurityKind.CORPORATE_BOND: "corporatebonds?|corp|corpbond|(普通)?社債",
    QuantityType.FACE_AMOUNT: "bonds?|debt(securities)?|fixedincome|frn|municipalbond|anleihen?|債券|地方債",
    QuantityType.UNITS: "(derivative|equity|inline)?warrants?(mainboard|gem)?|rights?|et[ncp]s?|出資証券"
    "|exchangetradedproducts?|callablebullbearcontracts|(ordinary)?unitsfullypaid.*|stapledsecurities.*"
    "|optionexpiring.*",
}
_SEGMENTS: Final = ("MAIN", "BOND", "CASH", "OPEN", "STAR", "PINK", "NONE")  # these only look like MICs
_BY_HOME: Final = {
    "IN": {"NSE": "XNSE", "BSE": "XBOM"},
    "CA": {"TSE": "XTSE", "CSE": "XCNQ"},
    "TW": {"TSE": "XTAI"},
    "CN": {"SSE": "XSHG"},
    "PL": {"WSE": "XWAR"},
    "US": dict.fromkeys(("PINK", "OTCQX", "OTCQB"), "OTCM"),
}
"""The abbreviations that name an exchange only beside an ISIN of its country."""
_OF_RECEIPTS: Final = re.compile(r"^ratio\b|\ba?dr (ratio|name|type)|^depositary", re.IGNORECASE)
_OTHER_SECURITY: Final = re.compile(
    r"underl|undrl|parent|(?<!h)old|benchmark|previous|former|index|原資産|旧", re.IGNORECASE
)
_HOME_SHARE: Final = re.compile(
    r"\bord|home|local|issuer|primary|原株", re.IGNORECASE
)  # in a list of receipts
_OTHER_CURRENCY: Final = re.compile(
    r"base|fund|nav|class|nominal|\bpar|face|settle|dividend|distrib|issue|underl|index|report|strike|hedg|cap",
    re.IGNORECASE,
)
_WEAK_TYPES: Final = "assetclass series category"  # these may describe a fund's holdings, or a segment
_OF_FUNDS: Final = (
    "ter totalexpenseratio expenseratio netexpenseratio ongoingcharges ocf nav aum netassets fundname etfname"
)
_OF_HOLDINGS: Final = {
    name: " ".join(f"holding{one} constituent{one}" for one in (name, *HEADINGS[name].split()))
    for name in ("isin", "cusip", "sedol", "ticker", "name", "market")
}
"""The headings that tell a holding from its fund or index, whose own columns are then skipped."""
_OF_HOLDER: Final = re.compile(r"(?i)(fund|etf|index|share.?class).?(isin|cusip|sedol|ticker|symbol|type)")
_OTHER_NOTATION: Final = re.compile(
    r"bloomberg|bbg|reuters|yahoo|cqs|nav|fund|etf|suffix|type", re.IGNORECASE
)
_CFI_CATEGORIES: Final = {"E": "share", "C": "fund", "D": "bond", "R": "right"}


def find_columns(
    columns: Sequence[SampleColumn], chosen: Mapping[str, str], ignored: Sequence[str] = ()
) -> tuple[dict[str, int], list[RivalColumns]]:
    """Return each field's position, and the rival columns.

    chosen: the operator's headings, by field; empty for none. ignored: headings. Raises ColumnChoiceError.
    """
    choices = [*chosen.items(), *((IGNORED, one) for one in ignored)]
    places = locate_choices(((name, text) for name, text in choices if text), columns, HEADINGS)
    fields = {name: _build_field(name) for name in HEADINGS if chosen.get(name) != ""}
    if any(rank_heading(one.name, _OF_FUNDS) is not None for one in columns):
        places = {one.place: IGNORED for one in columns if _is_weak_type(one)} | places
    codes = " ".join(_OF_HOLDINGS[name] for name in ("isin", "cusip", "sedol", "ticker"))
    if any(rank_heading(one.name, f"{codes} holdingname constituentname") is not None for one in columns):
        places = {one.place: IGNORED for one in columns if _OF_HOLDER.match(one.name)} | places
    for name in fields.keys() & (() if has_receipts(one.name for one in columns) else ("ric", "bloomberg")):
        fields[name] = replace(fields[name], evidence=partial(_score_primary, fields[name].names))
    found = recognise_columns(columns, fields, places)
    positions = {name: columns.index(found[name].column) for name in fields if name in found}
    rivals = list_rivals(columns, fields, found, places)
    return positions, [one for one in rivals if not _is_weak_type(one.other)]


def has_receipts(headings: Iterable[str]) -> bool:
    """Return whether a list is one of depositary receipts, whose columns may describe their home shares."""
    return any(map(_OF_RECEIPTS.search, headings))


def _score_primary(names: str, column: SampleColumn) -> float:
    """Take the code of the primary or composite listing, if no column is plainly named."""
    plain = re.sub("(?i)primary|composite", "", column.name)
    return SUGGESTIVE if plain != column.name and rank_heading(plain, names) is not None else 0


def _score_check_digits(scheme: str, column: SampleColumn) -> float:
    """Recognise CUSIPs or SEDOLs under a heading that names no scheme."""
    is_neutral = rank_heading(column.name, "identifier securityidentifier securityid") is not None
    is_valid = (cusip if scheme == "cusip" else sedol).is_valid
    return NAMED if is_neutral and 2 * measure_share(column, is_valid) > 1 else 0


def _is_weak_type(column: SampleColumn) -> bool:
    return rank_heading(column.name, _WEAK_TYPES) is not None


def _build_field(name: str) -> ColumnField:
    own = normalize_name(name)
    names = HEADINGS[name] if own in HEADINGS[name].split() else f"{own} {HEADINGS[name]}"
    names += f" {_OF_HOLDINGS.get(name, '')}"
    particular = {
        "isin": ColumnField(names, evidence=_score_isins, resembles=_may_be_isins),
        "ticker": ColumnField(names, accepts=_may_be_tickers, resembles=partial(_mentions, "ticker|symbol")),
        **dict.fromkeys(
            ("cusip", "sedol"),
            ColumnField(
                names, evidence=partial(_score_check_digits, name), resembles=partial(_mentions, name)
            ),
        ),
        "kind": ColumnField(names, evidence=partial(_score_types, names), meaning=_read_counting),
        "market": ColumnField(
            names,
            evidence=partial(_score_markets, names),
            meaning=lambda text: get_country(read_market(text)),
        ),
        "currency": ColumnField(names, meaning=read_currency, resembles=may_be_currencies),
        **dict.fromkeys(("name", "english_name", "status"), ColumnField(names, meaning=lambda _: "")),
    }
    return particular.get(name) or ColumnField(names)


def _mentions(words: str, column: SampleColumn) -> bool:
    is_other = _OTHER_SECURITY.search(column.name) or _OTHER_NOTATION.search(column.name)
    return not is_other and re.search(words, column.name.lower()) is not None


def _may_be_isins(column: SampleColumn) -> bool:
    is_named = "isin" in column.name.lower() and not any(column.values)
    return not _OTHER_SECURITY.search(column.name) and (is_named or 2 * measure_share(column, is_isin) > 1)


def may_be_currencies(column: SampleColumn) -> bool:
    """Return whether a column's values may be trading currencies."""
    share = measure_share(column, lambda text: text in MINOR_UNITS or text in MINOR_PRICE_UNITS)
    return not _OTHER_CURRENCY.search(column.name) and 2 * share > 1


def _read_counting(text: str) -> str:
    kind, counted = read_type(text)
    return counted or (kind and (QuantityType.FACE_AMOUNT if kind.endswith("bond") else QuantityType.UNITS))


def _may_be_tickers(column: SampleColumn) -> bool:
    """A "Security ID" is the ticker in Bombay's list, and an internal number in most others."""
    names = "securityid holdingsecurityid constituentsecurityid"
    return rank_heading(column.name, names) is None or 2 * measure_share(column, str.isalpha) > 1


def _score_isins(column: SampleColumn) -> float:
    is_own = any(column.values) and not _HOME_SHARE.search(column.name)
    return CONCLUSIVE if is_own and _may_be_isins(column) else 0


def _score_types(names: str, column: SampleColumn) -> float:
    """Prefer a column whose types are known. A fund's "asset class" is that of its holdings, so it yields."""
    share = measure_share(column, lambda text: any(read_type(text)))
    if _OTHER_SECURITY.search(column.name) or normalize_name(column.name) in ("assetclass", "series"):
        return 0
    if rank_heading(column.name, names) is not None:
        return SUGGESTIVE if share else -SUGGESTIVE
    return NAMED - SUGGESTIVE / 2 if 2 * share > 1 else 0


def _score_markets(names: str, column: SampleColumn) -> float:
    """Prefer a column that names markets: "Market" is often a segment."""
    is_named = rank_heading(column.name, names) is not None
    return SUGGESTIVE if is_named and measure_share(column, read_market) else 0


@lru_cache(maxsize=4096)
def read_market(text: str, home: str = "", currency: str = "") -> str:
    """Return the MIC or country that a text names; empty if it is neither.

    home, currency: the ISIN's country and the row's currency, which tell Bloomberg's GR from Greece.
    """
    code = normalize_code(text).upper()
    if code in _BY_HOME.get(home, ()) and currency != "JPY":
        return _BY_HOME[home][code]
    countries = sorted(list_countries(code)) if len(code) == len("GR") else []
    paying = [one for one in countries if HOME_CURRENCIES.get(one) == currency] or countries
    if len(fitting := [one for one in paying if one == home] or paying) == 1:
        return fitting[0]
    is_code = re.fullmatch(r"[A-Z]{2}|[A-Z0-9]{4}", code) and code not in _SEGMENTS
    return find_mic(text) or find_country(text) or (code if is_code else "")


@lru_cache(maxsize=512)
def read_currency(text: str) -> str:
    """Return the currency that a text names, also by its minor unit; else empty."""
    code = normalize("NFKC", text).strip(". ")
    if code not in MINOR_PRICE_UNITS and (code := code.upper()) not in MINOR_UNITS:
        code = find_hints(text).currency
    return code if (code := MINOR_PRICE_UNITS.get(code, code)) in MINOR_UNITS else ""


@lru_cache(maxsize=4096)
def read_type(text: str, cfi: str = "") -> tuple[str, str]:
    """Return the kind for a type or a CFI code, or else the quantity type; both empty if it is unknown."""
    for word in (normalize_name(text), _CFI_CATEGORIES.get(cfi[:1], "")):
        for meaning, pattern in _TYPES.items():
            if re.fullmatch(pattern, word):
                return (meaning.value, "") if isinstance(meaning, SecurityKind) else ("", meaning.value)
    return "", ""
