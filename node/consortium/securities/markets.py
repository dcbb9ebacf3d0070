"""Group the venues that share their tickers or exchange codes, by country."""

import re
from functools import lru_cache
from typing import Final

from adapters.mapping.converters.market_names import find_country, find_mic

JAPAN: Final = "JP"

# Market identifier codes, then the Reuters codes of FIX 4.2.
JAPANESE_VENUES: Final = (
    "XJPX XTKS XTK1 XTK2 XTK3 XTAM XOSE XOSJ XJAS XHER XNGO XFKA XSAP XSBI XJNB XIJP SBIJ SBIU CHIJ ODXE "
    "T OS NG FU SP"
)
_VENUES: Final = {
    JAPAN: JAPANESE_VENUES,
    "US": "XNYS XNAS XNGS XNMS XNCM XASE ARCX BATS BATY EDGA EDGX IEXG MEMX N O OQ A",
    "CA": "XTSE XTSX",
    "GB": "XLON AIMX L",
    "DE": "XETR XFRA",
    "CH": "XSWX",
    "FR": "XPAR ALXP XMLI",
    "BE": "XBRU ALXB MLXB",
    "PT": "XLIS ALXL ENXL",
    "IE": "XDUB XMSM XESM",
    "IT": "XMIL MTAA EXGM",
    "NL": "XAMS",
    "NO": "XOSL XOAS MERK",
    "ES": "XMAD",
    "HK": "XHKG",
    "TW": "XTAI ROCO",
    "KR": "XKRX XKOS",
    "SG": "XSES",
    "AU": "XASX",
    "SA": "XSAU",
}
_OTHER_VENUES: Final = """
    US XBOS XPHL XPSX XCHI XCIS OTCM OOTC; CA NEOE XCNQ; DE XSTU XMUN XDUS XHAM XBER XGAT; CH XVTX; IT ETFP;
    AT XWBO; PL XWAR; SE XSTO; FI XHEL; DK XCSE; GR XATH; TR XIST; CN XSHG XSHE SHSC SZSC; IN XBOM XNSE;
    MY XKLS; ID XIDX; TH XBKK; NZ XNZE; AU CHIA; ZA XJSE; IL XTAE; BR BVMF; MX XMEX
"""
"""Each country with the venues that have codes of their own."""
HOME_CURRENCIES: Final = {
    **dict.fromkeys(("DE", "FR", "NL", "BE", "ES", "IT", "PT", "IE", "AT", "FI", "GR"), "EUR"),
    **{one[:2]: one for one in ("NOK", "SEK", "DKK", "PLN", "TRY", "INR", "MYR", "IDR", "THB", "NZD", "ZAR")},
    **{one[:2]: one for one in ("ILS", "BRL", "MXN")},
    **{one[:2]: one for one in ("JPY", "USD", "CAD", "GBP", "CHF", "HKD", "TWD", "KRW", "SGD", "AUD", "SAR")},
}
"""By country. They narrow the candidates of a code, and never become a trade's currency."""
_VENDOR_MARKETS: Final = """
    JP JP JT .T; US US UN UW UQ UR UA UP .N .O .OQ; CA CN CT CV .TO; GB LN; DE GR GY GF; CH SW SE VX; FR FP;
    NL NA; BE BB; ES SM SQ; IT IM; PT PL; IE ID; AT AV; SE SS; FI FH; DK DC; NO NO; PL PW; GR GA; TR TI;
    HK HK .HK; TW TT .TW; KR KS KP KQ .KS; CN CH CG; SG SP; MY MK; ID IJ; TH TB; IN IN IS IB; AU AU AT .AX;
    NZ NZ; ZA SJ; IL IT; SA AB; BR BZ; MX MM
"""
"""Bloomberg's exchange codes, and the Reuters suffixes before which a RIC has the exchange's own code."""
_REUTERS_MARKETS: Final = "FR PA; NL AS; BE BR; ES MC; IT MI; PT LS; SE ST; FI HE; DK CO; NO OL; CN SS SZ"
_VENDOR_CODE: Final = re.compile(r"(\S{1,12})([ .][A-Z]{1,2})")
_COUNTRIES: Final = {venue: country for country, venues in _VENUES.items() for venue in venues.split()}


def get_code_area(market: str) -> str:
    """Return where a market's codes are valid: its country if that is known, else the market itself."""
    return _COUNTRIES.get(market, market)


def get_country(market: str) -> str:
    """Return the country of a listing's market; the market itself if that is unknown."""
    return _index(_OTHER_VENUES).get(market) or get_code_area(market)


@lru_cache(maxsize=1024)
def list_countries(place: str) -> frozenset[str]:
    """List the countries that a MIC, a name or a vendor's code may mean: CN is China, or Canada."""
    code, vendors = place.strip(" .").upper(), _index(_VENDOR_MARKETS)
    mic = find_mic(place) or code
    by_name = _COUNTRIES.get(mic), _index(_OTHER_VENUES).get(mic), find_country(place)
    by_vendor = vendors.get(code), vendors.get(f".{code}"), _index(_REUTERS_MARKETS).get(code)
    return frozenset(filter(None, (*by_name, *by_vendor)))


def split_vendor_code(code: str) -> tuple[str, str] | None:
    """Return the ticker and country of a code such as "VOD LN" or AAPL.O; None for any other."""
    found = _VENDOR_CODE.fullmatch(code)
    country = found and _index(_VENDOR_MARKETS).get(found[2].strip())
    return (found[1], country) if found and country else None


def find_ric_country(code: str) -> str:
    """Return the country of a RIC such as ASML.AS, which need not contain the ticker; else empty."""
    return _index(_REUTERS_MARKETS).get(code.partition(".")[2], "")


@lru_cache(maxsize=3)
def _index(table: str) -> dict[str, str]:
    return {code: country for country, *codes in map(str.split, table.split(";")) for code in codes}
