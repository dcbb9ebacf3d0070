"""The names by which people and exchanges' lists refer to markets and countries."""

import re
import unicodedata
from functools import lru_cache
from typing import Final

_MARKETS: Final = """
    XTKS 東証 東京 東京証券取引所 東証プライム 東証スタンダード 東証グロース tse tsej tokyo;
    XNGO 名証 nagoya; XFKA 福証 fukuoka; XSAP 札証 sapporo;
    XNYS nyse newyork ニューヨーク; XASE amex nyseamerican nysemkt; ARCX arca nysearca; IEXG iex;
    XNAS nasdaq nsdq ナスダック nasdaqgs nasdaqgm nasdaqcm nasdaqglobalselect nasdaqglobal nasdaqcapital;
    BATS cboebzx bzx; XTSE tsx toronto; XTSX tsxv tsxventure; BVMF b3 bovespa; XMEX bmv;
    XLON lse london ロンドン; AIMX aim; XETR xetra ibis deutscheboerse deutscheborse;
    XFRA frankfurt fwb; XSTU stuttgart;
    XSWX six sixswiss swx; XWBO vienna wien wienerborse; XMAD madrid bme bolsademadrid; XWAR warsaw gpw;
    XPAR paris euronextparis; ALXP euronextgrowthparis; XMLI euronextaccessparis;
    XAMS amsterdam euronextamsterdam; XBRU brussels euronextbrussels; ALXB euronextgrowthbrussels;
    MLXB euronextaccessbrussels; XLIS lisbon euronextlisbon; ALXL euronextgrowthlisbon;
    ENXL euronextaccesslisbon; XMSM dublin euronextdublin; XESM euronextgrowthdublin;
    MTAA milan euronextmilan borsaitaliana; EXGM euronextgrowthmilan;
    XOSL oslo oslobørs oslobors euronextoslo; MERK euronextgrowthoslo; XOAS euronextexpandoslo;
    XSTO stockholm nasdaqstockholm; XHEL helsinki nasdaqhelsinki; XCSE copenhagen nasdaqcopenhagen;
    XHKG hkex sehk hkse hongkong hongkongexchangesandclearing 香港;
    XSHG shanghai 上海; XSHE shenzhen szse; XTAI twse; ROCO tpex;
    XKRX krx kospi; XKOS kosdaq; XSES sgx; XASX asx; XNZE nzx; XBOM bombay bseindia;
    XNSE nseindia nationalofindia;
    XKLS bursamalaysia; XIDX idx; XJSE jse johannesburg; XSAU tadawul; XTAE tase telaviv
"""
"""Each MIC with its names. BSE, NSE and SSE are left out: several exchanges use each of them."""
_COUNTRIES: Final = """
    AL alb albania; AE are uae unitedarabemirates; AR arg argentina; AT aut austria osterreich オーストリア;
    AU aus australia オーストラリア 豪州; BD bgd bangladesh; BE bel belgium ベルギー; BG bgr bulgaria;
    BH bhr bahrain; BM bmu bermuda; BR bra brazil ブラジル; BW bwa botswana; CA can canada カナダ;
    CH che switzerland schweiz suisse スイス; CL chl chile; CN chn china 中国; CO col colombia; CY cyp cyprus;
    CZ cze czechia czechrepublic; DE deu germany deutschland allemagne ドイツ; DK dnk denmark デンマーク;
    EE est estonia; EG egy egypt; ES esp spain espana スペイン; FI fin finland フィンランド;
    FR fra france frankreich フランス; GB gbr uk unitedkingdom greatbritain 英国 イギリス; GH gha ghana;
    GR grc greece; HK hkg hongkong hongkongsar 香港; HR hrv croatia; HU hun hungary;
    ID idn indonesia インドネシア; IE irl ireland アイルランド; IL isr israel; IN ind india インド;
    IS isl iceland; IT ita italy italia イタリア; JO jor jordan; JP jpn japan 日本; KE ken kenya;
    KR kor korea southkorea republicofkorea korearepublicof 韓国; KW kwt kuwait; KZ kaz kazakhstan;
    LK lka srilanka; LT ltu lithuania; LU lux luxembourg ルクセンブルク; LV lva latvia; MA mar morocco;
    MT mlt malta; MU mus mauritius; MX mex mexico メキシコ; MY mys malaysia マレーシア; NG nga nigeria;
    NL nld netherlands holland オランダ; NO nor norway ノルウェー; NZ nzl newzealand ニュージーランド;
    OM omn oman; PE per peru; PH phl philippines フィリピン; PK pak pakistan; PL pol poland;
    PT prt portugal; QA qat qatar; RO rou romania; RS srb serbia; RU rus russia; SA sau saudiarabia;
    SE swe sweden スウェーデン; SG sgp singapore シンガポール; SI svn slovenia; SK svk slovakia;
    TH tha thailand タイ; TN tun tunisia; TR tur turkey turkiye; TW twn taiwan 台湾; UA ukr ukraine;
    US usa unitedstates unitedstatesofamerica 米国 アメリカ; VN vnm vietnam ベトナム; ZA zaf southafrica
"""
_FILLER: Final = re.compile(r"\b(?:the|stock|exchange|market|inc|ltd|llc|omx|main|nms)\b|[\W_]")


def find_mic(name: str) -> str:
    """Return an exchange's MIC; else "". Of "Euronext Paris, Brussels", the first is the main market."""
    main = name.partition(",")[0]
    found = {_index(_MARKETS).get(_fold(part), "") for part in main.split(" - ")} - {""}
    return _index(_MARKETS).get(_fold(main)) or (found.pop() if len(found) == 1 else "")


def find_country(name: str) -> str:
    """Return the two-letter code for a country's name or ISO 3166 code; else ""."""
    return _index(_COUNTRIES).get(_fold(name), "")


@lru_cache(maxsize=2)
def _index(table: str) -> dict[str, str]:
    rows = (row.split() for row in table.split(";"))
    return {name.casefold(): row[0] for row in rows for name in row}


@lru_cache(maxsize=1024)
def _fold(name: str) -> str:
    unaccented = re.sub("[\u0300-\u036f]", "", unicodedata.normalize("NFKD", name))
    return _FILLER.sub("", unicodedata.normalize("NFC", unaccented).casefold())
