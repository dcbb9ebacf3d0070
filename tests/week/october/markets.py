"""Four markets and their invented shares. No market has a holiday from 18 to 22 October 2027."""

from collections import namedtuple
from datetime import time
from decimal import Decimal

from week_traffic import Security

Market = namedtuple("Market", "zone currency decimals cycle close place scheme lot bloomberg")
MARKETS = {
    "JP": Market("Asia/Tokyo", "JPY", 0, 2, time(15, 30), "JJSDJPJTXXX", None, 100, "JP"),
    "HK": Market("Asia/Hong_Kong", "HKD", 2, 2, time(16), "XHKCHKH1XXX", None, 500, "HK"),
    "GB": Market("Europe/London", "GBP", 2, 1, time(16, 30), "CRSTGB22XXX", "CRST", 1, "LN"),
    "US": Market("America/New_York", "USD", 2, 1, time(16), "DTCYUS33XXX", "DTCYID", 1, "US"),
}
# Country, name, ticker, MIC, stems of the SEDOL and of the ISIN, price, tick, first day traded.
SHARES = (
    ("JP", "HAYASE PRECISION CO LTD", "6529", "XTKS", "6J4182", "JP377215000", "4215", "1", 0),
    ("JP", "KITAURA FOODS CORP", "2893", "XTKS", "6K9037", "JP323874000", "1876.5", "0.5", 0),
    ("JP", "TOMOSHIBI ROBOTICS INC", "847A", "XTKS", "BX7T21", "JP363192000", "2640", "1", 1),
    ("JP", "NAGISA LOGISTICS LTD", "9393", "XTKS", "6N2750", "JP364853000", "912.4", "0.1", 2),
    ("HK", "LAMMA STRAIT HOLDINGS LTD", "764", "XHKG", "BX3H58", "HK076404318", "38.45", "0.05", 0),
    ("HK", "JADEWELL DIGITAL LTD", "9714", "XHKG", "BX9J04", "KYG5012W107", "112.3", "0.1", 0),
    ("HK", "QINLAN POWER CO LTD H", "2947", "XHKG", "BX2Q66", "CNE100009Q4", "7.82", "0.01", 1),
    ("GB", "WEXCOMBE GROUP PLC", "WXC", "XLON", "BX5W19", "GB00", "14.265", "0.005", 0),
    ("GB", "ORRELL WATER PLC", "ORLW", "XLON", "BX1R73", "GB00", "3.874", "0.001", 0),
    ("GB", "CORBIERE METALS PLC", "CBRM", "XLON", "BX8C42", "JE00", "6.418", "0.002", 1),
    ("GB", "THAXBY RETAIL PLC", "THXB", "XLON", "BX6T90", "GB00", "1.9235", "0.0005", 2),
    ("US", "CALDERA RIDGE SYSTEMS INC", "CDRQ", "XNAS", "BX4D37", "US12877R10", "143.62", "0.01", 0),
    ("US", "PAWLET INDUSTRIES CORP", "PWLT", "XNYS", "2P6614", "US70391K10", "58.17", "0.01", 0),
    ("US", "MERRIVALE BRANDS INC CL B", "MVB.B", "XNYS", "2M3085", "US59046T20", "31.94", "0.01", 1),
    ("US", "ONTARA BIOSCIENCE INC", "OTBX", "XNAS", "BX0N56", "US68312V10", "12.48", "0.01", 2),
)


def digits(text):
    return "".join(str(int(letter, 36)) for letter in text)


def luhn(text):
    total = sum(sum(divmod(int(c, 36) * (2 - n % 2), 10)) for n, c in enumerate(reversed(text)))
    return str(-total % 10)


def lei(stem):
    return f"{stem}{98 - int(digits(stem + '00')) % 97:02}"


def security(country, name, ticker, mic, sedol, stem):
    sedol += str(-sum(int(c, 36) * weight for c, weight in zip(sedol, (1, 3, 1, 7, 3, 9), strict=False)) % 10)
    if country == "GB":
        stem += sedol
    if country == "US":
        stem += luhn(stem[2:])
    cusip = stem[2:] if country == "US" else None
    isin = stem + luhn(digits(stem))
    return Security(isin, name, ticker, sedol, cusip, mic, country, MARKETS[country].currency)


SECURITIES = tuple(security(*row[:6]) for row in SHARES)
QUOTES = {share: (Decimal(row[6]), Decimal(row[7])) for share, row in zip(SECURITIES, SHARES, strict=False)}
FIRST_DAY = {share: row[8] for share, row in zip(SECURITIES, SHARES, strict=False)}
