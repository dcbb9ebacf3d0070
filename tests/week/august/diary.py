"""What is out of the ordinary in the week: corrections, breaks, idle days and outages.

An order's times are those of its market.
"""

from dataclasses import dataclass
from datetime import date

from week_traffic import Outage

from august.custody import FUND_CUSTODIANS
from august.markets import moment

DAYS = tuple(date(2027, 8, day) for day in range(2, 7))
MONDAY, TUESDAY, WEDNESDAY, THURSDAY, FRIDAY = DAYS
IDLE_DAYS = {"QLM": TUESDAY, "SRG": THURSDAY}

OUTAGES = (
    Outage(
        FUND_CUSTODIANS["JP"][0][0],
        moment(WEDNESDAY, "12:00", "Asia/Tokyo"),
        moment(WEDNESDAY, "18:45", "Asia/Tokyo"),
    ),
    Outage("sp2", moment(THURSDAY, "16:37", "Europe/London"), moment(THURSDAY, "16:57", "Europe/London")),
)


@dataclass(frozen=True)
class Change:
    """A correction that both firms agree and book."""

    kind: str
    day: date
    clock: str


@dataclass(frozen=True)
class Mistake:
    """One firm's wrong or missing booking."""

    firm: str
    kind: str
    mended: tuple[date, str] | None = None


@dataclass(frozen=True)
class Order:
    """A manager's order, and what befalls it."""

    day: date
    route: tuple[str, str, str]  # manager, broker and market
    finish: str  # the time of the last fill
    funds: int
    changes: tuple[Change, ...] = ()
    mistake: Mistake | None = None


CORRECTED = (
    Order(MONDAY, ("FWR", "KRH", "JP"), "15:30", 3, (Change("price", TUESDAY, "16:00"),)),
    Order(MONDAY, ("NRV", "ALD", "GB"), "11:40", 2, (Change("commission", MONDAY, "15:00"),)),
    Order(TUESDAY, ("FWR", "KRH", "JP"), "15:30", 4, (Change("bust", WEDNESDAY, "15:45"),)),
    Order(TUESDAY, ("SRG", "TSW", "HK"), "16:09", 3, (Change("commission", WEDNESDAY, "10:00"),)),
    Order(WEDNESDAY, ("QLM", "KRH", "JP"), "15:30", 3, (Change("reallocation", WEDNESDAY, "21:40"),)),
    Order(THURSDAY, ("QLM", "ALD", "GB"), "16:35", 2, (Change("bust", FRIDAY, "14:00"),)),
    Order(FRIDAY, ("NRV", "KRH", "JP"), "15:30", 3, (Change("fund", FRIDAY, "17:30"),)),
)

CORRECTED_TWICE = (
    Order(
        TUESDAY,
        ("DWV", "TSW", "HK"),
        "16:09",
        3,
        (Change("price", TUESDAY, "17:40"), Change("commission", WEDNESDAY, "15:30")),
    ),
    Order(
        TUESDAY,
        ("NRV", "ALD", "GB"),
        "14:20",
        4,
        (Change("reallocation", TUESDAY, "17:10"), Change("price", WEDNESDAY, "10:15")),
    ),
    Order(
        WEDNESDAY,
        ("SRG", "KRH", "JP"),
        "11:20",
        4,
        (Change("price", WEDNESDAY, "14:00"), Change("reallocation", WEDNESDAY, "17:00")),
    ),
    Order(
        WEDNESDAY,
        ("QLM", "ALD", "US"),
        "11:05",
        3,
        (Change("quantity", WEDNESDAY, "13:10"), Change("commission", WEDNESDAY, "15:20")),
    ),
    Order(
        THURSDAY,
        ("DWV", "KRH", "JP"),
        "15:30",
        2,
        (Change("quantity", THURSDAY, "17:15"), Change("bust", FRIDAY, "16:20")),
    ),
    Order(
        THURSDAY,
        ("FWR", "TSW", "AU"),
        "16:11",
        5,
        (Change("fund", THURSDAY, "18:00"), Change("quantity", FRIDAY, "17:00")),
    ),
)

BREAKS = (
    Order(TUESDAY, ("FWR", "ALD", "GB"), "16:35", 3, (), Mistake("ALD", "commission", (WEDNESDAY, "09:40"))),
    Order(WEDNESDAY, ("DWV", "KRH", "JP"), "14:40", 2, (), Mistake("DWV", "price", (THURSDAY, "16:00"))),
    Order(THURSDAY, ("NRV", "ALD", "US"), "14:30", 2, (), Mistake("NRV", "settlement date")),
    Order(THURSDAY, ("DWV", "TSW", "AU"), "15:20", 1, (), Mistake("TSW", "price")),
    Order(FRIDAY, ("SRG", "TSW", "HK"), "15:10", 2, (), Mistake("SRG", "booking")),
)

LARGE_BLOCKS = (
    Order(TUESDAY, ("SRG", "KRH", "JP"), "15:30", 9),
    Order(THURSDAY, ("FWR", "ALD", "GB"), "16:35", 10),
    Order(FRIDAY, ("FWR", "KRH", "HK"), "16:09", 8),
)

BUSY_CLOSE = (
    Order(THURSDAY, ("DWV", "ALD", "GB"), "16:35", 4),
    Order(THURSDAY, ("NRV", "ALD", "GB"), "16:35", 3),
    Order(THURSDAY, ("FWR", "ALD", "GB"), "16:35", 2),
)

NOTABLE_ORDERS = CORRECTED + CORRECTED_TWICE + BREAKS + LARGE_BLOCKS + BUSY_CLOSE
