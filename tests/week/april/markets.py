"""The three markets: calendars, shares, price steps and charges."""

from datetime import UTC, date, datetime, time, timedelta
from decimal import ROUND_DOWN, ROUND_HALF_UP, ROUND_UP, Decimal
from zoneinfo import ZoneInfo

from week_traffic import Security

DAYS = tuple(date(2027, 4, day) for day in range(26, 31))
ZONES = {"JP": "Asia/Tokyo", "US": "America/New_York", "GB": "Europe/London"}
HOURS = {"JP": ("09:00", "15:30"), "US": ("09:30", "16:00"), "GB": ("08:00", "16:35")}
HOLIDAYS = {
    "JP": {date(2027, 4, 29), date(2027, 5, 3), date(2027, 5, 4), date(2027, 5, 5)},
    "US": set(),
    "GB": {date(2027, 5, 3)},
}
SEC_RATE = Decimal("0.0000206")  # assumed to be unchanged from 2026
_CURRENCIES = {"JP": "JPY", "US": "USD", "GB": "GBP"}
_LISTINGS = (
    ("JP3633400001", "TOYOTA MOTOR CORP", "7203", "6900643", "XTKS", "3240", "トヨタ自動車"),
    ("JP3435000009", "SONY GROUP CORP", "6758", "6821506", "XTKS", "3815", "ソニーグループ"),
    ("JP3902900004", "MITSUBISHI UFJ FINANCIAL", "8306", "6335171", "XTKS", "2710", "三菱ＵＦＪ"),
    ("JP3788600009", "HITACHI LTD", "6501", "6429104", "XTKS", "4870", "日立製作所"),
    ("JP3756600007", "NINTENDO CO LTD", "7974", "6639550", "XTKS", "10850", "任天堂"),
    ("JP3463000004", "TAKEDA PHARMACEUTICAL", "4502", "6870445", "XTKS", "4960", "武田薬品工業"),
    ("JP3371200001", "SHIN-ETSU CHEMICAL", "4063", "6804585", "XTKS", "5530", "信越化学工業"),
    ("JP3735400008", "NTT INC", "9432", "6641373", "XTKS", "157", "ＮＴＴ"),
    ("JP3898400001", "MITSUBISHI CORP", "8058", "6596785", "XTKS", "4120", "三菱商事"),
    ("JP3854600008", "HONDA MOTOR CO LTD", "7267", "6435145", "XTKS", "1545", "本田技研工業"),
    ("US0378331005", "APPLE INC", "AAPL", "2046251", "XNAS", "274", "アップル"),
    ("US5949181045", "MICROSOFT CORP", "MSFT", "2588173", "XNAS", "468", "マイクロソフト"),
    ("US67066G1040", "NVIDIA CORP", "NVDA", "2379504", "XNAS", "196", "エヌビディア"),
    ("US0231351067", "AMAZON.COM, INC.", "AMZN", "2000019", "XNAS", "241", "アマゾン"),
    ("US46625H1005", "JPMORGAN CHASE & CO", "JPM", "2190385", "XNYS", "312", "ＪＰモルガン"),
    ("US4781601046", "JOHNSON & JOHNSON", "JNJ", "2475833", "XNYS", "218", "Ｊ＆Ｊ"),
    ("US1912161007", "COCA-COLA CO", "KO", "2206657", "XNYS", "76", "コカ・コーラ"),
    ("US7427181091", "PROCTER & GAMBLE CO", "PG", "2704407", "XNYS", "153", "Ｐ＆Ｇ"),
    ("US7170811035", "PFIZER INC", "PFE", "2684703", "XNYS", "27", "ファイザー"),
    ("US0605051046", "BANK OF AMERICA CORP", "BAC", "2295677", "XNYS", "54", "バンク・オブ・アメリカ"),
    ("GB0005405286", "HSBC HOLDINGS PLC", "HSBA", "0540528", "XLON", "12.4", ""),
    ("GB00BP6MXD84", "SHELL PLC", "SHEL", "BP6MXD8", "XLON", "29.6", ""),
    ("GB0007980591", "BP PLC", "BP.", "0798059", "XLON", "4.7", ""),
    ("GB0008706128", "LLOYDS BANKING GROUP PLC", "LLOY", "0870612", "XLON", "1.06", ""),
    ("GB0002374006", "DIAGEO PLC", "DGE", "0237400", "XLON", "17.3", ""),
    ("GB0007188757", "RIO TINTO PLC", "RIO", "0718875", "XLON", "64.2", ""),
    ("GB00BN7SWP63", "GSK PLC", "GSK", "BN7SWP6", "XLON", "19.1", ""),
    ("GB0031348658", "BARCLAYS PLC", "BARC", "3134865", "XLON", "4.5", ""),
)


def _security(isin, name, ticker, sedol, mic):
    country = isin[:2]
    cusip = isin[2:11] if country == "US" else None
    return Security(isin, name, ticker, sedol, cusip, mic, country, _CURRENCIES[country])


SECURITIES = tuple(_security(*row[:5]) for row in _LISTINGS)
PRICES = {row[0]: Decimal(row[5]) for row in _LISTINGS}
JAPANESE_NAMES = {row[0]: row[6] for row in _LISTINGS}


def moment(day, clock, zone):
    """Convert a local day and clock time to UTC."""
    return datetime.combine(day, time.fromisoformat(clock), ZoneInfo(zone)).astimezone(UTC)


def settlement_date(day, country):
    """Count one business day in New York, and two in Tokyo and London."""
    for _ in range(1 if country == "US" else 2):
        day += timedelta(days=1)
        while day.weekday() > 4 or day in HOLIDAYS[country]:
            day += timedelta(days=1)
    return day


def tick(security):
    """Return a price step that is valid around the share's price."""
    steps = {
        "JP": ((1000, "0.1"), (3000, "0.5"), (10000, "1"), (30000, "5")),
        "US": ((10000, "0.01"),),
        "GB": ((5, "0.0005"), (50, "0.005"), (100, "0.01")),
    }
    return next(Decimal(step) for limit, step in steps[security.country] if PRICES[security.isin] < limit)


def money(amount, country):
    """Drop fractions of a yen, or round to the nearest cent or penny."""
    if country == "JP":
        return amount.quantize(Decimal(1), ROUND_DOWN)
    return amount.quantize(Decimal("0.01"), ROUND_HALF_UP)


def charges(country, buys, gross, commission, japanese_resident):
    """Return one fund's taxes and levies by name."""
    due = {}
    if country == "JP" and japanese_resident:
        due["consumption"] = money(commission / 10, country)
    if country == "US" and not buys:
        due["sec"] = (gross * SEC_RATE).quantize(Decimal("0.01"), ROUND_UP)
    if country == "GB" and buys:
        due["stamp"] = money(gross / 200, country)
    if country == "GB" and gross > 10000:
        due["levy"] = Decimal("1.50")
    return due
