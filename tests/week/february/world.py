"""The firms, shares, accounts and calendars of the week."""

from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from zoneinfo import ZoneInfo

from week_traffic import Firm, Security, Ssi

DAYS = tuple(date(2027, 2, day) for day in range(8, 13))
PROVIDER = "POSTTRADE"
ZONES = {"JP": "Asia/Tokyo", "US": "America/New_York", "GB": "Europe/London"}
HOLIDAYS = {("JP", date(2027, 2, 11)), ("US", date(2027, 2, 15))}


def _lei(stem):
    return f"{stem}{98 - int(''.join(str(int(c, 36)) for c in stem) + '00') % 97:02}"


FIRMS = {
    firm.code: firm
    for firm in (
        Firm(
            "harlow",
            "Harlow Strand Securities LLC",
            "broker",
            "FIX.4.4",
            _lei("549300HQ7W2STR8K41"),
            "HWSTUS33",
            ZONES["US"],
            "HARLOWDC",
            counterparties={
                "larkspur": "LARKCAP",
                "calder": "CALDERIM",
                "aoba": "AOBATKY",
                "wren": "WRENHILL",
            },
        ),
        Firm(
            "kitano",
            "Kitanodai Securities Co., Ltd.",
            "broker",
            "FIX.4.2",
            _lei("353800KT5N9DA2X630"),
            "KTNDJPJT",
            ZONES["JP"],
            "KTND_DROP",
            counterparties={"aoba": "C10422", "larkspur": "F20871", "calder": "F20915"},
        ),
        Firm(
            "thorne",
            "Thorne Maddox & Co Ltd",
            "broker",
            "files",
            _lei("213800TM4RX8Q6VB27"),
            "THMXGB2L",
            ZONES["GB"],
            counterparties={"calder": "CAL001", "larkspur": "LAR004"},
            date_format="%d/%m/%Y",
            encoding="utf-8",
        ),
        Firm(
            "sumida",
            "Sumidabashi Securities Co., Ltd.",
            "broker",
            "files",
            _lei("353800SB3M7UD1Z958"),
            "SMDBJPJT",
            ZONES["JP"],
            counterparties={"aoba": "0031207"},
            date_format="%Y/%m/%d",
            encoding="cp932",
        ),
        Firm(
            "larkspur",
            "Larkspur Point Capital LP",
            "manager",
            "FIX.4.4",
            _lei("549300LP6K1CR9T573"),
            "LKPCUS3B",
            ZONES["US"],
            "LARKOMS",
            ("LP-GLEQ", "LP-GROW", "LP-VALU", "SMA-1042", "SMA-1077"),
            {"harlow": "HWSTUS33", "kitano": "KTNDJPJT", "thorne": "THMXGB2L"},
        ),
        Firm(
            "aoba",
            "Aobamine Asset Management Co., Ltd.",
            "manager",
            "FIX.4.2",
            _lei("353800AB8M2NE4Y116"),
            "AOBMJPJT",
            ZONES["JP"],
            "AOBAAM",
            ("110231", "110245", "120018", "530007"),
            {"harlow": "HWST", "kitano": "KTND", "sumida": "SMDB"},
        ),
        Firm(
            "calder",
            "Calder Firth Investment Management Ltd",
            "manager",
            "files",
            _lei("213800CF9D5RH3W884"),
            "CDFIGB2E",
            ZONES["GB"],
            None,
            ("CFGINC", "CFGALP", "CFPEN1", "CFCHAR"),
            {"harlow": "HARL", "kitano": "KITA", "thorne": "THOR"},
            "%d-%b-%Y",
            "utf-8",
        ),
        Firm(
            "wren",
            "Wren Hollow Advisors LLC",
            "manager",
            "guest",
            _lei("254900WH2L6AD7P309"),
            None,
            ZONES["US"],
            None,
            ("WHPARTNERS", "WHFOUND"),
            {"harlow": "Harlow Strand"},
        ),
    )
}

# ISIN, name, ticker, SEDOL, listing, a plausible price in the settlement currency, price step.
_SHARES = [
    line.split(",")
    for line in """\
JP3633400001,TOYOTA MOTOR CORP,7203,6900643,XTKS,3240,1
JP3435000009,SONY GROUP CORP,6758,6821506,XTKS,3870,1
JP3902900004,MITSUBISHI UFJ FINANCIAL GROUP,8306,6335171,XTKS,2655,0.5
JP3788600009,HITACHI LTD,6501,6429104,XTKS,4920,1
JP3756600007,NINTENDO CO LTD,7974,6639550,XTKS,11250,5
JP3735400008,NTT INC,9432,6641373,XTKS,157,0.1
JP3463000004,TAKEDA PHARMACEUTICAL CO LTD,4502,6870445,XTKS,4810,1
JP3371200001,SHIN-ETSU CHEMICAL CO LTD,4063,6804585,XTKS,5230,1
US0378331005,APPLE INC,AAPL,2046251,XNAS,268,0.01
US5949181045,MICROSOFT CORP,MSFT,2588173,XNAS,472,0.01
US67066G1040,NVIDIA CORP,NVDA,2379504,XNAS,191,0.01
US46625H1005,JPMORGAN CHASE & CO,JPM,2190385,XNYS,312,0.01
US4781601046,JOHNSON & JOHNSON,JNJ,2475833,XNYS,214,0.01
US1912161007,COCA-COLA CO,KO,2206657,XNYS,74,0.01
US7427181091,PROCTER & GAMBLE CO,PG,2704407,XNYS,153,0.01
US0231351067,AMAZON.COM INC,AMZN,2000019,XNAS,236,0.01
GB0005405286,HSBC HOLDINGS PLC,HSBA,0540528,XLON,12.1,0.002
GB0007980591,BP PLC,BP.,0798059,XLON,4.6,0.0005
GB00BP6MXD84,SHELL PLC,SHEL,BP6MXD8,XLON,28.4,0.005
GB0007188757,RIO TINTO PLC,RIO,0718875,XLON,62,0.01
GB0002374006,DIAGEO PLC,DGE,0237400,XLON,17.3,0.005
GB0008706128,LLOYDS BANKING GROUP PLC,LLOY,0870612,XLON,0.96,0.0002
GB00BN7SWP63,GSK PLC,GSK,BN7SWP6,XLON,18.9,0.005""".splitlines()
]
SECURITIES = tuple(
    Security(
        isin,
        name,
        ticker,
        sedol,
        isin[2:11] if isin[:2] == "US" else None,
        mic,
        isin[:2],
        {"JP": "JPY", "US": "USD", "GB": "GBP"}[isin[:2]],
    )
    for isin, name, ticker, sedol, mic, _, _ in _SHARES
)
QUOTES = {row[0]: (Decimal(row[5]), Decimal(row[6])) for row in _SHARES}

_PLACES = {"JP": "JJSDJPJTXXX", "US": "DTCYUS33XXX", "GB": "CRSTGB22XXX"}
_AGENTS = {  # the brokers' clearer, then two custodians of funds
    "JP": (("KBCLJPJTXXX", "12480"), ("HRTBJPJTXXX", "00391"), ("NMCUJPJTXXX", "00457")),
    "US": (("BWCLUS33XXX", "0418"), ("GRTCUS33XXX", "2317"), ("NMCUUS33XXX", "0962")),
    "GB": (("LDCLGB2LXXX", "LC4AA"), ("GRTCGB2LXXX", "GT01X"), ("NMCUGB2LXXX", "NM22C")),
}
_MARKETS = {"kitano": ["JP"], "sumida": ["JP"], "thorne": ["GB"], "aoba": ["JP", "US"], "wren": ["US"]}
SSIS = {
    (firm.code, fund, country): Ssi(
        firm.code,
        fund,
        country,
        _PLACES[country],
        *_AGENTS[country][1 + j % 2 if fund else 0],
        f"{41 + i}07{j}3{k}5",
    )
    for i, firm in enumerate(FIRMS.values())
    for j, fund in enumerate(firm.funds or (None,))
    for k, country in enumerate(_MARKETS.get(firm.code, ZONES))
}


def moment(country, day, hour, minute=0):
    """Convert a market's local time to UTC."""
    return datetime.combine(day, time(hour, minute), ZoneInfo(ZONES[country])).astimezone(UTC)


def later(country, day, count=1):
    """Add business days of a market to a date."""
    while count:
        day += timedelta(days=1)
        count -= day.weekday() < 5 and (country, day) not in HOLIDAYS
    return day
