"""Find what a title, header, cell or number format states about figures: currency, unit, tax, percent."""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from functools import lru_cache
from math import prod
from typing import Final, NamedTuple

from adapters.status_words import TEXT_MAX, normalize, whole
from adapters.status_words import find_cancel_word as find_cancel_word  # noqa: PLC0414 - also imported from here
from adapters.status_words import find_status_word as find_status_word  # noqa: PLC0414 - also imported from here
from adapters.status_words import is_ordinary_status as is_ordinary_status  # noqa: PLC0414 - also imported from here
from adapters.status_words import is_status_name as is_status_name  # noqa: PLC0414 - also imported from here
from canonical.currencies import MINOR_UNITS

SEVERAL: Final = "?"
DOLLAR: Final = "$"
PENCE: Final = "GBX"
UNKNOWN_SCALE: Final = 0


@dataclass(frozen=True, slots=True)
class FigureHints:
    """The currency, unit, tax and percent markers found in a text.

    currency: an ISO code; "$" for any dollar, "GBX" for pence, "?" for several different ones.
    quantity_scale, money_scale: the unit of a quantity or amount: 1000 for 千株 or "JPY '000". scale: a unit
    that may be of either. A scale of 0 is unknown, as for lots. includes_tax: None if not stated.
    """

    currency: str = ""
    scale: int = 1
    quantity_scale: int = 1
    money_scale: int = 1
    includes_tax: bool | None = None
    is_percent: bool = False

    @property
    def scales(self) -> set[int]:
        """The scales other than 1, whatever they apply to."""
        return {self.scale, self.quantity_scale, self.money_scale} - {1}


def _katakana(pattern: str) -> str:
    return rf"(?<![ァ-ヺー])(?:{pattern})(?![ァ-ヺー])"


def _dollar(sign: str, english: str, japanese: str) -> str:
    return rf"(?<![A-Za-z])(?:{sign}) ?\$|{whole(f'(?:{english}) dollars?')}|(?:{japanese})・?ドル"


_CURRENCY_WORDS: Final = {  # if two match at the same position, the first wins
    "USD": _dollar(r"US|U\.S\.", r"us|u\.s\.", "米国?|US|アメリカ") + r"|\$US",
    "HKD": _dollar("HK", "hk|hong kong", "香港|HK"),
    "AUD": _dollar("AU|A", "australian", "豪州?|オーストラリア"),
    "CAD": _dollar("CA|C", "canadian", "加|カナダ"),
    "SGD": _dollar("SG|S", "singapore", "シンガポール"),
    "NZD": _dollar("NZ", "nz|new zealand", "NZ|ニュージーランド"),
    "TWD": _dollar("NT", "taiwan", "台湾"),
    "BRL": rf"(?<![A-Za-z])R\$|{_katakana('レアル')}",
    "CNY": rf"CN¥|人民[元币幣]|{whole('rmb|renminbi|yuan|cnh')}",
    "JPY": rf"(?:JP)?¥|\\(?=[0-9])|(?<![楕高])(?:日本)?円(?:建て?|貨|(?=単位)|(?![一-鿿]))"
    rf"|{whole('(?:japanese )?yen')}",
    "EUR": rf"€|{_katakana('ユーロ')}|{whole('euros?(?! ?stoxx)')}|(?<=\b[Tk])EUR\b",
    PENCE: rf"(?<![A-Za-z])GBp(?![A-Za-z])|{whole('gbx|pence')}|{_katakana('ペンス')}"
    r"|(?<=[(\[])p(?=[)\]])",
    "GBP": rf"£|英?{_katakana('ポンド')}|{whole('(?:british )?pounds?(?: sterling)?|sterling')}",
    "CHF": rf"スイス・?フラン|{whole('swiss francs?|sfr')}",
    "KRW": rf"₩|(?:韓国)?{_katakana('ウォン')}|{whole('korean won')}",
    "INR": "₹",
    DOLLAR: rf"\$|{_katakana('ドル')}|{whole('dollars?')}",
}
DOLLARS: Final = frozenset(("USD", "HKD", "AUD", "CAD", "SGD", "NZD", "TWD"))
_ALSO_WORDS: Final = frozenset(
    re.findall(
        r"\w+",
        "ALL AMD BAM BHD BND BOB BSD BTN CHE COP COU CRC CUP CVE DOP ERN GEL GIP LAK MAD MDL MOP NIO PEN RON "
        "RUB SAR SCR SDG SHP SLE SOS SSP STN SVC TMT TOP TRY WST YER",
    )
)
"""Codes that are words, abbreviations or tickers too: they count only where a currency is expected."""
_CODE: Final = "|".join(
    (
        rf"(?<![A-Z])(?:{'|'.join(sorted(MINOR_UNITS.keys() - _ALSO_WORDS))})(?![A-Za-z]|0[0-9])",
        whole("usd|eur|jpy|gbp|chf|hkd|aud|sgd|cny") + "(?!0[0-9])",
        rf"(?<=[(\[])(?:{'|'.join(sorted(_ALSO_WORDS - {'ALL', 'TOP'}))})(?=[)\]])",
    )
)
_NAMED_CURRENCIES: Final = tuple(_CURRENCY_WORDS)
_CURRENCY: Final = re.compile("|".join(f"({words})" for words in (*_CURRENCY_WORDS.values(), _CODE)))
_LABELLED_CODE: Final = re.compile(r"(?i:currency|ccy|通貨|währung|devise) ?[:=] ?([A-Z]{3})\b")

_KANJI: Final = {"十": 10, "百": 100, "千": 10**3, "万": 10**4, "億": 10**8}
_MULTIPLES: Final = (
    (10**2, "hundreds"),
    (10**3, "thousands?|tsd|tausend|milliers?|k|t|['’]?000['’]?s?"),
    (10**6, "millions?|millionen|mio|mln|mil|mn|mm|m"),
    (10**9, "billions?|bn|mrd|milliards?"),
)
_SHORT: Final = frozenset(("k", "t", "m", "mm", "mil", "000"))
"""Multiples that count only beside a currency or shares, or alone in brackets."""
_MULTIPLE: Final = re.compile(
    r"(?P<kanji>[十百千万億]{1,4})"
    r"|(?P<digits>(?<![0-9.,])10{0,2}(?:,?000){1,3}|(?<![0-9.,])100)(?![0-9]|[.,][0-9])(?:['’]?s\b)?"
    rf"|(?<![0-9][.,'’])(?<![0-9])(?P<word>{whole('|'.join(words for _, words in _MULTIPLES))})(?![0-9])"
    r"|\b(?P<prefix>[Tk])(?=EUR\b)"
)
_SHARES: Final = re.compile(rf"株(?!式)|口(?!座)|{whole('shares?|shs|units|stück|stk|titres')}")
_BETWEEN: Final = re.compile(r"\.? ?(?:of |de |d['’])?")
_BEFORE: Final = re.compile(r"[ ,]*(?:in )?$", re.IGNORECASE)
_UNIT_LABEL: Final = re.compile(r"(?:単位|\bunits?|\bin|\bx|×)[ :=]*$", re.IGNORECASE)
_PER: Final = re.compile(r" ?(?:当た?り|あたり)")
_LOTS: Final = re.compile(rf"単元(?!未満)|{whole('(?:board |round )?lots')}|(?<=[(\[])(?i:lot)(?=[)\]])")
_NEAR: Final = 24  # characters around a multiplier that are searched for its subject

_TAX: Final = r"(?:(?:consumption|sales) )?(?:tax(?:es)?|vat|gst|jct|mwst|ust|tva)"
_WITH_TAX: Final = re.compile(
    r"(?:消費)?税等?(?:込み?|[をがも]?含(?:む|み|んで|まれ(?!て?[いお]?[なり]?(?:ない|ません)|ず)))|(?<![国])内税|(?:うち|(?<![一-鿿])内)(?=消費税)|"
    + whole(
        rf"(?:in[ck]l?|includ(?:ing|es)|inclusive(?: of)?|with)[. ]*(?:[0-9.]+ ?% )?{_TAX}\.?"
        rf"|{_TAX}[ -](?:incl\.?|included|inclusive)|in[ck]l\.?(?= ?(?:[)\]]|$))|ttc"
    )
)
_WITHOUT_TAX: Final = re.compile(
    r"(?:消費)?税等?(?:抜き?|別|を?除く|を?含まず|を?含まない)|(?<![国海])外税|"
    + whole(
        rf"(?:ex[ck]l?|ex|exclud(?:ing|es)|exclusive(?: of)?|without|before|pre|plus|zzgl|ohne)"
        rf"[. -]*{_TAX}\.?"
        rf"|{_TAX}[ -](?:excl\.?|excluded|exclusive|not included)|ex[ck]l\.?(?= ?(?:[)\]]|$))|hors taxes?"
    )
    + r"|\bHT\b"
)
_PERCENT_UNIT: Final = re.compile(rf"[%‰]|{whole('bps?|pct|percent|per cent|basis points?|prozent')}")
_RATIO: Final = re.compile(
    rf"比?率|割合|構成比|ウ[エェ][イー]ト|{whole('ratios?|weights?|weighting|percentage')}"
)

_BRACKETS: Final = re.compile(r"[(\[【〔<]([^()\[\]【】〔〕<>]*)[)\]】〕>]")
_GAP: Final = "\0"
_FILLER: Final = re.compile(rf"単位|{whole('in|of|en|units?|x')}|{_SHARES.pattern}|{_RATIO.pattern}|[\W_]")
_AROUND_GAP: Final = re.compile(
    r"(?:\b(?:in|en) |単位|[ :,、/_-])*\0(?:[\0 :,、/_.]|of\b|単位)*", re.IGNORECASE
)
_FORMAT_PIECE: Final = re.compile(r'"([^"]*)"|\\(.)|\[\$([^\]-]*)[^\]]*\]|\[[^\]]*\]|[_*].|(?i:general)|(.)')
_DIVIDED: Final = re.compile(r"[0#?](,+)(?![0#?,])")


def find_hints(text: str) -> FigureHints:
    """Return what a title, header or cell states about figures."""
    text = normalize(text)
    scales = list(_find_scales(text))
    has_tax, lacks_tax = _WITH_TAX.search(text), _WITHOUT_TAX.search(text)
    return FigureHints(
        currency=_find_currency(text),
        scale=_only_scale(one.factor for one in scales if not one.of),
        quantity_scale=_only_scale(one.factor for one in scales if one.of == "quantity"),
        money_scale=_only_scale(one.factor for one in scales if one.of == "money"),
        includes_tax=True if has_tax else False if lacks_tax else None,
        is_percent=bool(_PERCENT_UNIT.search(text) or _RATIO.search(text)),
    )


@lru_cache(maxsize=256)  # asked for each cell
def find_format_hints(number_format: str) -> FigureHints:
    """Return what a cell's number format states about its stored value.

    `#,##0,"千円"` divides by a thousand to show the value, so the stored value has no scale.
    """
    shown, divisor = read_format(number_format)
    hints = find_hints(f"({shown})")

    def of_stored(scale: int) -> int:
        return 1 if scale == 1 else scale // divisor

    return replace(
        hints,
        scale=of_stored(hints.scale),
        quantity_scale=of_stored(hints.quantity_scale),
        money_scale=of_stored(hints.money_scale),
    )


class FormatDisplay(NamedTuple):
    """The effect of a number format. text: shown beside the digits. divisor: applied for display only."""

    text: str
    divisor: int


def read_format(number_format: str) -> FormatDisplay:
    """Return how a number format shows a value, apart from its digits and sign."""
    shown = digits = ""
    for quoted, escaped, symbol, bare in _FORMAT_PIECE.findall(number_format[:TEXT_MAX]):
        digits += bare
        shown += quoted or escaped or (f" {symbol} " if symbol else "") or re.sub(r"[0#?.,;@]", " ", bare)
    words = re.sub(r"[-+()▲△]", " ", normalize(shown).replace("\\", "¥")).split()
    divisor = max((1000 ** len(commas) for commas in _DIVIDED.findall(digits)), default=1)
    return FormatDisplay(" ".join(dict.fromkeys(words)), divisor)


def find_header_hints(names: Iterable[str]) -> FigureHints:
    """Return what the header cells of one column state. A cell may be a bare unit, such as '000."""
    return find_hints(" ".join(f"{name} ({name})" for name in names))


def strip_hints(name: str) -> str:
    """Return a column's name without currency, unit and tax note: 手数料 for 手数料（税込）.

    A word such as 率 or "ratio" stays unless it is in brackets: it is the name.
    """
    text = normalize(name)
    spans = [(one.start, one.end) for one in _find_scales(text)]
    for pattern in (_CURRENCY, _WITH_TAX, _WITHOUT_TAX, _PERCENT_UNIT):
        spans += [found.span() for found in pattern.finditer(text)]
    for start, end in spans:
        text = text[:start] + _GAP * (end - start) + text[end:]
    text = _BRACKETS.sub(lambda found: found[0] if _FILLER.sub("", found[1]) else _GAP, text)
    return " ".join(_AROUND_GAP.sub(" ", text).split())


def _find_currency(text: str) -> str:
    found = {code for code in _LABELLED_CODE.findall(text) if code in _ALSO_WORDS - {"ALL"}}
    for match in _CURRENCY.finditer(text):
        group = (match.lastindex or 0) - 1
        found.add(_NAMED_CURRENCIES[group] if group < len(_NAMED_CURRENCIES) else match[0].upper())
    if found & DOLLARS:
        found.discard(DOLLAR)
    if PENCE in found:
        found.discard("GBP")
    return SEVERAL if len(found) > 1 else next(iter(found), "")


@dataclass(frozen=True, slots=True)
class _Scale:
    """A unit in a text. of: "quantity", "money", or empty."""

    factor: int
    of: str
    start: int
    end: int


def _find_scales(text: str) -> Iterator[_Scale]:
    yield from (_Scale(UNKNOWN_SCALE, "", *found.span()) for found in _LOTS.finditer(text))
    for found in _MULTIPLE.finditer(text):
        start, end = found.span()
        before = text[max(start - _NEAR, 0) : start]
        between = _BETWEEN.match(text, end)
        at = between.end() if between else end
        shares = _SHARES.match(text, at)
        unit = shares or _CURRENCY.match(text, at)
        lead = _BEFORE.sub("", before)
        currency = next((one for one in _CURRENCY.finditer(lead) if one.end() == len(lead)), None)
        of = "quantity" if shares else "money" if unit or (currency and not found["kanji"]) else ""
        end = unit.end() if unit else end
        opening = lead[: currency.start()] if currency else before
        if _PER.match(text, end):
            yield _Scale(UNKNOWN_SCALE, "", start, end)
        elif _is_unit(found, opening.rstrip(), text[end:].lstrip(), is_of_something=bool(of)):
            yield _Scale(_parse_factor(found), of, start, end)


def _is_unit(found: re.Match[str], before: str, after: str, *, is_of_something: bool) -> bool:
    """Return whether a multiple is a unit, and not a quantity (1,000株) or a part of a name (千葉)."""
    is_bracketed = before.endswith(("(", "[", "【")) and after.startswith((")", "]", "】"))
    is_labelled = bool(_UNIT_LABEL.search(before)) or after.startswith("単位")
    if found["digits"]:
        is_plural = found[0].endswith("s")
        return is_labelled or is_plural or (is_bracketed and is_of_something and before[:-1].strip() != "")
    if found["kanji"]:
        return is_of_something or is_bracketed or is_labelled
    word = found[0].lower()
    if word == "t":
        return bool(found["prefix"])
    return word not in _SHORT or is_of_something or is_bracketed


def _parse_factor(found: re.Match[str]) -> int:
    if found["digits"]:
        return int(found["digits"].replace(",", ""))
    if found["kanji"]:
        return prod(_KANJI[letter] for letter in found["kanji"])
    return next(factor for factor, words in _MULTIPLES if re.fullmatch(words, found[0], re.IGNORECASE))


def _only_scale(factors: Iterable[int]) -> int:
    different = set(factors)
    return UNKNOWN_SCALE if len(different) > 1 else next(iter(different), 1)
