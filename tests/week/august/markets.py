"""The five markets, their calendars and the shares traded in them."""

from dataclasses import dataclass
from datetime import UTC, datetime, time, timedelta
from decimal import Decimal
from zoneinfo import ZoneInfo

from week_traffic import Security


@dataclass(frozen=True)
class Market:
    """A country's equity market."""

    zone: str
    currency: str
    depository: str
    cycle: int  # business days from trade to settlement
    close: str  # the local time of the closing auction
    finishes: tuple[str, ...]  # local times at which orders that do not wait for the close are completed
    usual_value: int  # of one fund's share of a block


@dataclass(frozen=True)
class Listing:
    """A share, with the terms on which it trades."""

    security: Security
    price: Decimal
    tick: Decimal
    lot: int


MARKETS = {
    "JP": Market("Asia/Tokyo", "JPY", "JJSDJPJTXXX", 2, "15:30", ("11:20", "14:40"), 45_000_000),
    "GB": Market("Europe/London", "GBP", "CRSTGB22XXX", 2, "16:35", ("11:40", "14:20"), 220_000),
    "US": Market("America/New_York", "USD", "DTCYUS33XXX", 1, "16:00", ("11:05", "14:30"), 380_000),
    "HK": Market("Asia/Hong_Kong", "HKD", "XHKCHKH1XXX", 2, "16:09", ("11:45", "15:10"), 2_200_000),
    "AU": Market("Australia/Sydney", "AUD", "CAETAU21XXX", 2, "16:11", ("12:30", "15:20"), 350_000),
}

# ISIN, name, ticker, SEDOL, MIC, price, price step and lot.
SHARES = {
    "JP": (
        "JP3633400001,TOYOTA MOTOR CORP,7203,6900643,XTKS,2840,0.5,100",
        "JP3435000009,SONY GROUP CORP,6758,6821506,XTKS,3915,1,100",
        "JP3788600009,HITACHI LTD,6501,6429104,XTKS,4630,1,100",
        "JP3902900004,MITSUBISHI UFJ FINANCIAL GROUP,8306,6335171,XTKS,2465,0.5,100",
        "JP3463000004,TAKEDA PHARMACEUTICAL CO,4502,6870445,XTKS,4710,1,100",
        "JP3756600007,NINTENDO CO LTD,7974,6639550,XTKS,11850,5,100",
        "JP3854600008,HONDA MOTOR CO LTD,7267,6435145,XTKS,1572,0.5,100",
        "JP3496400007,KDDI CORP,9433,6248990,XTKS,2590,0.5,100",
    ),
    "GB": (
        "GB00BP6MXD84,SHELL PLC,SHEL,BP6MXD8,XLON,28.35,0.005,1",
        "GB0009895292,ASTRAZENECA PLC,AZN,0989529,XLON,131.20,0.02,1",
        "GB0002374006,DIAGEO PLC,DGE,0237400,XLON,18.40,0.005,1",
        "GB00BLGZ9862,TESCO PLC,TSCO,BLGZ986,XLON,4.52,0.001,1",
        "GB00BN7SWP63,GSK PLC,GSK,BN7SWP6,XLON,17.85,0.005,1",
        "GB0008706128,LLOYDS BANKING GROUP PLC,LLOY,0870612,XLON,0.942,0.0002,1",
        "GB0031348658,BARCLAYS PLC,BARC,3134865,XLON,4.31,0.0005,1",
    ),
    "US": (
        "US0378331005,APPLE INC,AAPL,2046251,XNAS,268.40,0.01,1",
        "US5949181045,MICROSOFT CORP,MSFT,2588173,XNAS,497.10,0.01,1",
        "US4781601046,JOHNSON AND JOHNSON,JNJ,2475833,XNYS,203.75,0.01,1",
        "US1912161007,COCA-COLA CO,KO,2206657,XNYS,73.20,0.01,1",
        "US46625H1005,JPMORGAN CHASE AND CO,JPM,2190385,XNYS,311.60,0.01,1",
        "US7427181091,PROCTER AND GAMBLE CO,PG,2704407,XNYS,154.90,0.01,1",
    ),
    "HK": (
        "KYG875721634,TENCENT HOLDINGS LTD,700,BMMV2K8,XHKG,602,0.5,100",
        "HK0000069689,AIA GROUP LTD,1299,B4TX8S1,XHKG,81.30,0.05,200",
        "HK0388045442,HONG KONG EXCHANGES AND CLEARING,388,6267359,XHKG,428,0.2,100",
        "HK0941009539,CHINA MOBILE LTD,941,6073556,XHKG,85.60,0.05,500",
        "HK0002007356,CLP HOLDINGS LTD,2,6097017,XHKG,69.45,0.05,500",
    ),
    "AU": (
        "AU000000BHP4,BHP GROUP LTD,BHP,6144690,XASX,46.80,0.01,1",
        "AU000000CBA7,COMMONWEALTH BANK OF AUSTRALIA,CBA,6215035,XASX,162.30,0.01,1",
        "AU000000CSL8,CSL LTD,CSL,6185495,XASX,184.50,0.01,1",
        "AU000000WES1,WESFARMERS LTD,WES,6948836,XASX,83.15,0.01,1",
        "AU000000TLS2,TELSTRA GROUP LTD,TLS,6087289,XASX,4.93,0.01,1",
    ),
}


def _read_listing(country, line):
    isin, name, ticker, sedol, mic, price, tick, lot = line.split(",")
    cusip = isin[2:11] if country == "US" else None
    security = Security(isin, name, ticker, sedol, cusip, mic, country, MARKETS[country].currency)
    return Listing(security, Decimal(price), Decimal(tick), int(lot))


LISTINGS = tuple(_read_listing(country, line) for country, lines in SHARES.items() for line in lines)


def add_business_days(day, count):
    """Count on in weekdays, as no holiday falls before the week's last settlement date."""
    for _ in range(count):
        day += timedelta(days=3 if day.weekday() == 4 else 1)
    return day


def moment(day, clock, zone):
    """Return, in UTC, the time when a zone's clocks show `clock` on a day."""
    return datetime.combine(day, time.fromisoformat(clock), ZoneInfo(zone)).astimezone(UTC)


def local(at, zone):
    """Return a time as a zone's clocks show it."""
    return at.astimezone(ZoneInfo(zone))
