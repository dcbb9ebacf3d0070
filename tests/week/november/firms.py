"""The week's static data: markets, firms, securities, commission rates and SSIs."""

from dataclasses import dataclass
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from zoneinfo import ZoneInfo

from week_traffic import Firm, Security, Ssi

DAYS = MONDAY, TUESDAY, WEDNESDAY, THURSDAY, FRIDAY = tuple(date(2026, 11, day) for day in range(2, 7))
PROVIDER_COMP_ID = "POSTTRADE"


@dataclass(frozen=True)
class Market:
    """A market's hours, cycle and rounding."""

    zone: str
    opens: time
    closes: time
    cycle: int
    depository: str
    venues: tuple[str, ...]  # where orders are filled besides the listing exchange
    price_step: Decimal  # of the average price that the firms book
    cash_step: Decimal
    holidays: tuple[date, ...] = ()

    def at(self, day, clock):
        """Return a local time."""
        return datetime.combine(day, clock, ZoneInfo(self.zone))

    def is_open(self, day):
        """Return whether a day is a business day."""
        return day.weekday() < 5 and day not in self.holidays

    def add_days(self, day, count):
        """Add business days."""
        while count:
            day += timedelta(days=1)
            count -= self.is_open(day)
        return day


MARKETS = {
    "JP": Market(
        "Asia/Tokyo",
        time(9),
        time(15, 30),
        2,
        "JJSDJPJTXXX",
        ("SBIJ",),
        Decimal("0.0001"),
        Decimal(1),
        (TUESDAY,),
    ),
    "GB": Market(
        "Europe/London",
        time(8),
        time(16, 30),
        2,
        "CRSTGB22XXX",
        ("BATE", "CHIX", "TRQX"),
        Decimal("0.000001"),
        Decimal("0.01"),
    ),
    "US": Market(
        "America/New_York",
        time(9, 30),
        time(16),
        1,
        "DTCYUS33XXX",
        ("ARCX", "BATS", "IEXG"),
        Decimal("0.0001"),
        Decimal("0.01"),
    ),
}


def make_lei(name):
    """Invent an LEI with the check digits of ISO 17442."""
    stem = f"999900{name:0<12}"
    number = int("".join(str(int(character, 36)) for character in stem + "00"))
    return f"{stem}{98 - number % 97:02}"


FIRMS = {
    firm.code: firm
    for firm in (
        # A global broker: a drop copy of its execution reports, and one Confirmation for each fund.
        Firm(
            "harborline",
            "Harborline Securities",
            "broker",
            "FIX.4.4",
            make_lei("HARBORLINE"),
            "HRBLUS33XXX",
            "America/New_York",
            comp_id="HARBOR-DC",
            counterparties={
                "alder": "ALDPUS33XXX",
                "bracken": "BRKNGB2LXXX",
                "copperfield": "CPFDUS33XXX",
                "wrenfield": "WRENFIELD",
            },
        ),
        # A Tokyo broker: execution reports, and one unsolicited AllocationReport for each block.
        Firm(
            "kisaragi",
            "Kisaragi Securities",
            "broker",
            "FIX.4.4",
            make_lei("KISARAGI"),
            "KSRGJPJTXXX",
            "Asia/Tokyo",
            comp_id="KISARAGI",
            counterparties={"alder": "ALDPUS33XXX", "bracken": "BRKNGB2LXXX", "shirakaba": "SRKBJPJTXXX"},
        ),
        # A London broker: a file of confirmations after each close, with London prices in pence.
        Firm(
            "thamesgate",
            "Thamesgate Capital Markets",
            "broker",
            "files",
            make_lei("THAMESGATE"),
            "THMGGB2LXXX",
            "Europe/London",
            counterparties={"alder": "ALDER01", "bracken": "BRACK01", "copperfield": "COPPE01"},
            date_format="%d/%m/%Y",
            encoding="utf-8",
        ),
        # A large manager: one AllocationInstruction for each block. It affirms each Confirmation that agrees
        # with its books.
        Firm(
            "alder",
            "Alder Point Asset Management",
            "manager",
            "FIX.4.4",
            make_lei("ALDERPOINT"),
            "ALDPUS33XXX",
            "America/New_York",
            comp_id="ALDER-OMS",
            funds=("AP-GLOBAL", "AP-GROWTH", "AP-INCOME", "AP-PENSION", "AP-INDEX"),
            counterparties={
                "harborline": "HRBLUS33XXX",
                "kisaragi": "KSRGJPJTXXX",
                "thamesgate": "THMGGB2LXXX",
            },
        ),
        # A manager with an older system: one Allocation for each fund, SEDOLs, and regular settlement without
        # a date.
        Firm(
            "bracken",
            "Brackenridge Investors",
            "manager",
            "FIX.4.2",
            make_lei("BRACKENRIDGE"),
            "BRKNGB2LXXX",
            "Europe/London",
            comp_id="BRACKEN",
            funds=("BRK001", "BRK002", "BRK003"),
            counterparties={"harborline": "HRBL", "kisaragi": "KSRG", "thamesgate": "THMG"},
        ),
        # A Japanese manager: a Shift_JIS file with exchange codes. As a resident it pays consumption tax on
        # commission.
        Firm(
            "shirakaba",
            "Shirakaba Asset Management",
            "manager",
            "files",
            make_lei("SHIRAKABA"),
            "SRKBJPJTXXX",
            "Asia/Tokyo",
            funds=("110021", "110035", "120007", "130112"),
            counterparties={"kisaragi": "如月証券"},
            date_format="%Y/%m/%d",
            encoding="cp932",
        ),
        # A hedge fund: the trade file that it also sends to its prime broker, with CUSIPs.
        Firm(
            "copperfield",
            "Copperfield Partners",
            "manager",
            "files",
            make_lei("COPPERFIELD"),
            "CPFDUS33XXX",
            "America/New_York",
            funds=("CPF-MASTER", "CPF-SMA1"),
            counterparties={"harborline": "HRBL", "thamesgate": "THMG"},
            date_format="%m/%d/%Y",
            encoding="utf-8",
        ),
        # A small client that orders by telephone, and affirms what its broker shows it.
        Firm(
            "wrenfield",
            "Wrenfield Family Office",
            "manager",
            "guest",
            make_lei("WRENFIELD"),
            None,
            "America/New_York",
            funds=("WREN-TRUST",),
            counterparties={"harborline": "Harborline Securities"},
        ),
    )
}

# Ticker, name, ISIN, SEDOL, CUSIP, listing, a price in the currency's main unit, and the tick.
LISTINGS = """
7203  | トヨタ自動車            | JP3633400001 | 6900643 |           | XTKS | 2845.5 | 0.5
6758  | ソニーグループ          | JP3435000009 | 6821506 |           | XTKS | 3921   | 1
8306  | 三菱ＵＦＪＦＧ          | JP3902900004 | 6335171 |           | XTKS | 2310.5 | 0.5
6501  | 日立製作所              | JP3788600009 | 6429104 |           | XTKS | 4630   | 1
9432  | ＮＴＴ                  | JP3735400008 | 6641373 |           | XTKS | 156.3  | 0.1
7974  | 任天堂                  | JP3756600007 | 6639550 |           | XTKS | 11850  | 5
4502  | 武田薬品工業            | JP3463000004 | 6870445 |           | XTKS | 4415   | 1
8058  | 三菱商事                | JP3898400001 | 6596785 |           | XTKS | 3577   | 1
7267  | 本田技研工業            | JP3854600008 | 6435145 |           | XTKS | 1562.5 | 0.5
9433  | ＫＤＤＩ                | JP3496400007 | 6248990 |           | XTKS | 2533   | 0.5
AAPL  | Apple Inc               | US0378331005 | 2046251 | 037833100 | XNAS | 268.41 | 0.01
MSFT  | Microsoft Corp          | US5949181045 | 2588173 | 594918104 | XNAS | 497.12 | 0.01
JPM   | JPMorgan Chase & Co     | US46625H1005 | 2190385 | 46625H100 | XNYS | 309.35 | 0.01
KO    | Coca-Cola Co            | US1912161007 | 2206657 | 191216100 | XNYS | 70.18  | 0.01
CVX   | Chevron Corp            | US1667641005 | 2838555 | 166764100 | XNYS | 156.77 | 0.01
PFE   | Pfizer Inc              | US7170811035 | 2684703 | 717081103 | XNYS | 25.64  | 0.01
PG    | Procter & Gamble Co     | US7427181091 | 2704407 | 742718109 | XNYS | 149.03 | 0.01
JNJ   | Johnson & Johnson       | US4781601046 | 2475833 | 478160104 | XNYS | 191.56 | 0.01
BRK.B | Berkshire Hathaway B    | US0846707026 | 2073390 | 084670702 | XNYS | 488.90 | 0.01
CSCO  | Cisco Systems, Inc      | US17275R1023 | 2198163 | 17275R102 | XNAS | 73.22  | 0.01
MRK   | Merck & Co, Inc         | US58933Y1055 | 2778844 | 58933Y105 | XNYS | 92.47  | 0.01
ACN   | Accenture plc A         | IE00B4BNMY34 | B4BNMY3 | G1151C101 | XNYS | 251.08 | 0.01
VOD   | Vodafone Group          | GB00BH4HKS39 | BH4HKS3 |           | XLON | 0.9214 | 0.0002
BP.   | BP                      | GB0007980591 | 0798059 |           | XLON | 4.4635 | 0.0005
HSBA  | HSBC Holdings           | GB0005405286 | 0540528 |           | XLON | 10.624 | 0.002
AZN   | AstraZeneca             | GB0009895292 | 0989529 |           | XLON | 126.48 | 0.02
SHEL  | Shell                   | GB00BP6MXD84 | BP6MXD8 |           | XLON | 28.375 | 0.005
RIO   | Rio Tinto               | GB0007188757 | 0718875 |           | XLON | 54.21  | 0.01
BARC  | Barclays                | GB0031348658 | 3134865 |           | XLON | 4.0715 | 0.0005
GLEN  | Glencore                | JE00B4T3BW64 | B4T3BW6 |           | XLON | 3.6120 | 0.0005
"""
EXCHANGES = {"XTKS": ("JP", "JPY"), "XNYS": ("US", "USD"), "XNAS": ("US", "USD"), "XLON": ("GB", "GBP")}
ROWS = [[cell.strip() for cell in line.split("|")] for line in LISTINGS.strip().splitlines()]
SECURITIES = {
    ticker: Security(isin, name, ticker, sedol, cusip or None, mic, *EXCHANGES[mic])
    for ticker, name, isin, sedol, cusip, mic, _, _ in ROWS
}
QUOTES = {row[0]: (Decimal(row[6]), Decimal(row[7])) for row in ROWS}

# Dollars a share in New York, and a fraction of the gross amount elsewhere.
COMMISSION_RATES = {
    "alder": {"US": Decimal("0.0125"), "GB": Decimal("0.0005"), "JP": Decimal("0.0006")},
    "bracken": {"US": Decimal("0.02"), "GB": Decimal("0.0008"), "JP": Decimal("0.001")},
    "shirakaba": {"JP": Decimal("0.0007")},
    "copperfield": {"US": Decimal("0.015")},
    "wrenfield": {"US": Decimal("0.04")},
}

# Each custodian's BIC and depository number in each market.
NORTHWALL = {
    "US": ("NWLLUS33XXX", "00002417"),
    "GB": ("NWLLGB2LXXX", "NW01A"),
    "JP": ("NWLLJPJTXXX", "00731"),
}
MERIDIAN = {"US": ("MRDNUS33XXX", "00000958"), "GB": ("MRDNGB2LXXX", "MD22B"), "JP": ("MRDNJPJTXXX", "00764")}
CUSTODIANS = {
    "harborline": {
        "US": ("CLRWUS33XXX", "00000443"),
        "GB": ("CLRWGB2LXXX", "CW7XA"),
        "JP": ("CLRWJPJTXXX", "11820"),
    },
    "kisaragi": {"JP": ("TKWAJPJTXXX", "12345")},
    "thamesgate": {"US": MERIDIAN["US"], "GB": MERIDIAN["GB"]},
    "alder": NORTHWALL,
    "bracken": MERIDIAN,
    "shirakaba": {"JP": ("AOBTJPJTXXX", "00288")},
    "copperfield": {"US": ("PRMBUS33XXX", "00000512")},
    "wrenfield": {"US": NORTHWALL["US"]},
}
ACCOUNTS = [
    (code, fund, country)
    for code, firm in FIRMS.items()
    for fund in firm.funds or (None,)
    for country in CUSTODIANS[code]
]
SSIS = {
    (code, fund, country): Ssi(
        code,
        fund,
        country,
        MARKETS[country].depository,
        *CUSTODIANS[code][country],
        f"{4100000 + 1237 * number:08}",
    )
    for number, (code, fund, country) in enumerate(ACCOUNTS)
}
