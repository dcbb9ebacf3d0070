"""Markets, their calendars and their invented shares."""

from datetime import date, time, timedelta
from decimal import Decimal
from typing import NamedTuple

from week_traffic import Security

DAYS = tuple(date(2027, 5, day) for day in range(10, 15))
HOLIDAYS = {("HK", date(2027, 5, 13))}  # the Buddha's birthday


class Market(NamedTuple):
    """How a country trades and settles."""

    zone: str
    currency: str
    close: time
    cycle: int
    depository: str
    dollar: int  # roughly, in local money: for the sizes of orders
    tolerance: int  # of the managers, on one fund's net amount


MARKETS = {
    "JP": Market("Asia/Tokyo", "JPY", time(15, 30), 2, "JJSDJPJTXXX", 150, 100),
    "HK": Market("Asia/Hong_Kong", "HKD", time(16), 2, "XHKCHKH1XXX", 8, 20),
    "GB": Market("Europe/London", "GBP", time(16, 30), 2, "CRSTGB22XXX", 1, 5),
    "US": Market("America/New_York", "USD", time(16), 1, "DTCYUS33XXX", 1, 5),
}


class Listing(NamedTuple):
    """A share and how it is dealt in."""

    security: Security
    price: Decimal
    tick: Decimal
    lot: int
    first_day: int


def settlement_day(country, day):
    """Find the regular settlement date of a trade date."""
    for _ in range(MARKETS[country].cycle):
        day += timedelta(1)
        while day.weekday() > 4 or (country, day) in HOLIDAYS:
            day += timedelta(1)
    return day


def digits(text):
    """Spell letters as the numbers 10 to 35."""
    return "".join(str(int(character, 36)) for character in text)


def luhn(text):
    """Compute the check digit of a CUSIP, or of the digits of an ISIN."""
    values = (int(character, 36) * (2 - index % 2) for index, character in enumerate(reversed(text)))
    return str(-sum(value // 10 + value % 10 for value in values) % 10)


def lei(stem):
    """Complete an LEI."""
    return f"{stem}{98 - int(digits(stem + '00')) % 97:02}"


def listing(row):
    """Read a row of the table below, adding the check digits."""
    country, mic, ticker, sedol, national, price, tick, lot, first_day, name = row.split(maxsplit=9)
    sedol += str(
        -sum(int(each, 36) * weight for each, weight in zip(sedol, (1, 3, 1, 7, 3, 9), strict=False)) % 10
    )
    cusip = national + luhn(national) if country == "US" else None
    stem = country + ("00" + sedol if country == "GB" else cusip or national)
    currency = MARKETS[country].currency
    security = Security(stem + luhn(digits(stem)), name, ticker, sedol, cusip, mic, country, currency)
    return Listing(security, Decimal(price), Decimal(tick), int(lot), int(first_day))


TABLE = """\
JP XTKS 6893 694182 378215000 2841.5 0.5  100  0 HAYASEGAWA ELECTRIC
JP XTKS 4537 687730 391164000 5120   1    100  0 MIZUNARA PHARMA
JP XTKS 9138 BQ52K7 322876000 874.3  0.1  100  0 KUROSHIMA LINES
JP XTKS 8427 BQ61M4 359932000 1633   0.5  100  1 TSUKINOWA LEASING
JP XTKS 794A BXR7T2 312588000 3465   5    100  3 AOSAGI ROBOTICS
HK XHKG 742  BQ8HD3 000074215 38.46  0.02 500  0 LUNG PING PROPERTIES
HK XHKG 2764 BQ9JF6 000276431 112.4  0.1  100  0 JADE STRAIT INSURANCE
HK XHKG 1974 BR2LN8 000197462 17.82  0.01 1000 0 SAI WAN GAS AND WATER
HK XHKG 9847 BXS3V5 000984718 64.35  0.05 200  2 CLOUDJUNK LOGISTICS
GB XLON WRXM BR4PC1 -         14.265 0.005 1   0 WRAXMOOR GROUP PLC
GB XLON TDN  BR5WD9 -         6.482  0.002 1   0 TADDENHAM WATER PLC
GB XLON OSWK BR6XG2 -         41.37  0.01 1    0 OSWICK BRANDS PLC
GB XLON PLVR BR7YH4 -         9.114  0.002 1   1 PULVERBY ENGINEERING PLC
GB AIMX FNLT BXT8Z6 -         7.35   0.01 1    2 FENLIGHT OPTICS PLC
US XNYS KRVL BS1BK5 50127Q10  87.42  0.01 1    0 KERRVALE INDUSTRIES INC
US XNAS QLNT BS2CL7 74839W10  214.66 0.01 1    0 QUILLENT SYSTEMS INC
US XNYS DMW  BS3DM8 26591T20  33.18  0.01 1    0 DUNMOW ENERGY CORP
US XNAS SBRQ BS4FN3 78584R10  19.74  0.01 1    1 SABERQUAY BIOSCIENCES INC
US XNYS HLM.B BXV5P1 43618K30 128.05 0.01 1    3 HOLLAM MILLS CO CL B"""
LISTINGS = tuple(listing(row) for row in TABLE.splitlines())
