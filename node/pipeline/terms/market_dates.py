"""Date a trade by the clock of its market, where the message states only a timestamp.

Mappings use the network's clock. If that is Tokyo's and a foreign security has no market in master data, the
date is accepted only if it is the same in the region of the trade's currency.

The US night session opens at 20:00 on Sunday to Thursday, and its trades count for the next trading day. A
time does not tell such a trade from a late print of the evening, and the settlement calendar does not say
which day trades next. So the sender is asked. The time of a correction or of a "done for day" report says
nothing about the session. It gets its calendar date, which node.pipeline.executions.placement compares
with that of the order's fills.
"""

from collections.abc import Iterator, Mapping
from datetime import date, datetime, time, timedelta, timezone
from typing import Final
from zoneinfo import ZoneInfo

from adapters.bounded_problem import build_problem
from adapters.mapping.base.paths import Tree
from adapters.mapping.converters.machine_values import fix_time_to_iso
from adapters.mapping.mapping import ZONE
from adapters.mapping.rules.rules import MappingFile
from adapters.messages import CodedText
from canonical.calendar import calendar_named
from canonical.market import Market
from canonical.problems import Problem, Rule
from canonical.security import YEARS
from canonical.settlement.instruction import SettlementInstruction
from node.consortium.network.network_file import Network
from node.consortium.network_state.ledger_time import from_microseconds
from node.consortium.network_state.market_rules import clock_for_security
from node.pipeline.terms.code_lookup import MasterDataIndex
from node.pipeline.terms.security_lookup import get_currency
from node.pipeline.terms.trade_rules import is_international, is_japanese_trade, list_countries, list_markets

_TOKYO: Final = "Asia/Tokyo"
_REGIONS: Final = {
    9: "JPY KRW AUD",
    8: "HKD CNY TWD SGD MYR PHP THB IDR VND",
    12: "NZD",
    -5: "USD CAD MXN BRL CLP COP PEN ARS",
}
"""Hours ahead of UTC. The trading hours of all other currencies' markets lie within the UTC day."""
_HOURS: Final = {currency: hours for hours, currencies in _REGIONS.items() for currency in currencies.split()}
_NEW_YORK, _NIGHT_OPENS = "America/New_York", time(20)
_EVENINGS_WITHOUT_SESSION: Final = (4, 5)  # Friday and Saturday
_TRANSACT_TIME: Final = "60"
_FIX_FILLS: Final[dict[str, dict[str, tuple[str, ...]]]] = {
    "8": {"150": ("1", "2", "F"), "20": ("0",)},
    "AE": {"487": ("0",), "856": ("0",)},
}
"""The FIX messages whose TransactTime is that of a fill, with the values that such fields may then have."""


def apply_market_clock(
    mapping: MappingFile, native: Tree, document: Tree, directory: MasterDataIndex
) -> Iterator[Problem]:
    """Correct the dates that a mapping took from timestamps; yield a problem for each that stays open."""
    terms, network = document.get("terms", {}), directory.network
    if network.time_zone == _TOKYO and is_japanese_trade(directory, terms):
        return
    for name, moment in find_timestamps(mapping, native):
        if not isinstance(terms.get(name), date):
            continue
        if (
            name == "trade_date"
            and _is_time_of_fill(mapping, native)
            and is_us_night(directory, document, moment)
        ):
            text = CodedText("derive_night_session")
            yield build_problem(field=f"terms/{name}", path=f"terms.{name}", rule=Rule.NOT_ALLOWED, text=text)
            continue
        market = _find_clock(directory, document, moment)
        if market is None and network.time_zone != _TOKYO:
            continue
        if name != "trade_date":  # midnight in any zone stands for the day as it is written
            local = moment
        elif market is not None:
            terms[name] = market.on_its_clock(moment).date()
            continue
        else:
            local = _to_region(moment, get_currency(document))
        if moment.utcoffset() and moment.date() == local.date():
            terms[name] = local.date()
        elif terms[name] != local.date():
            text = CodedText("derive_no_clock")
            yield build_problem(field=f"terms/{name}", path=f"terms.{name}", rule=Rule.NOT_ALLOWED, text=text)


def _is_time_of_fill(mapping: MappingFile, native: Tree) -> bool:
    """Return whether a timestamp is the trade's own. Only FIX dates a trade by the time of its message."""
    return _TRANSACT_TIME not in native or is_fill_report(native, mapping.message)


def is_fill_report(fields: Mapping[str, object], message: str = "8") -> bool:
    """Return whether a FIX message reports a fill, and not its correction or an order's status."""
    allowed = _FIX_FILLS.get(message)
    return allowed is not None and all(
        fields.get(tag, values[0]) in values for tag, values in allowed.items()
    )


def find_calendar_date(directory: MasterDataIndex, document: Tree, moment: datetime) -> date:
    """Return the date that a mapping and `apply_market_clock` give a time in UTC, night sessions apart."""
    zone = directory.network.time_zone
    if zone == _TOKYO:
        is_local = is_japanese_trade(directory, document.get("terms", {}))
    else:
        is_local = _find_clock(directory, document, moment) is None
    return (
        moment.astimezone(ZoneInfo(zone)).date()
        if is_local
        else find_market_date(directory, document, moment)
    )


def is_us_night(directory: MasterDataIndex, document: Tree, moment: datetime) -> bool:
    """Return whether a trade's time may lie in the part of the US night session before midnight."""
    local = moment.astimezone(ZoneInfo(_NEW_YORK))
    is_night = local.time() >= _NIGHT_OPENS and local.weekday() not in _EVENINGS_WITHOUT_SESSION
    return is_night and "US" in list_countries(directory, document)


def list_session_days(directory: MasterDataIndex, document: Tree, moment: datetime) -> tuple[date, ...]:
    """List the days that a US trade at night may count for: its own, up to the next settlement day."""
    first = moment.astimezone(ZoneInfo(_NEW_YORK)).date()
    ends = [first + timedelta(days=1)]
    for market in filter(None, list_markets(directory, document, first)):
        calendar = calendar_named(directory.calendars, market.calendar)
        if calendar is not None and isinstance(day := calendar.business_day_after(first, 1), date):
            ends.append(day)
    return tuple(first + timedelta(days=one) for one in range((max(ends) - first).days + 1))


def find_market_date(directory: MasterDataIndex, document: Tree, moment: datetime) -> date:
    """Return a moment's date in a trade's market, or else in the region of the trade's currency."""
    market = _find_clock(directory, document, moment)
    return (market.on_its_clock(moment) if market else _to_region(moment, get_currency(document))).date()


def _find_clock(directory: MasterDataIndex, document: Tree, moment: datetime) -> Market | None:
    """Return the trade's market. If that is in doubt, return one only if the day is the same in all."""
    markets = list_markets(directory, document, moment.date())
    # An international bond trades in its currency's hours, not in those of the depositories.
    if is_international(markets[0], directory.find_isin(document.get("terms", {}))):
        return None
    days = {one and one.on_its_clock(moment).date() for one in markets}
    return markets[0] if len(days) == 1 else None


def _to_region(moment: datetime, currency: str) -> datetime:
    return moment.astimezone(timezone(timedelta(hours=_HOURS.get(currency, 0))))


def find_timestamps(mapping: MappingFile, native: Tree) -> Iterator[tuple[str, datetime]]:
    """Yield the name of each date that is read from a timestamp with a time zone, and that timestamp."""
    for rule in mapping.field:
        if ZONE in rule.at and rule.reads and all(one.holds(native) for one in rule.conditions):
            text = str(rule.getters[0](native))
            try:
                moment = datetime.fromisoformat(fix_time_to_iso(text) or text)
            except ValueError:  # absent, or rejected by the mapping
                continue
            if moment.tzinfo is not None and moment.year in YEARS:
                yield rule.to[0].removeprefix("terms/"), moment


def find_market_day(network: Network, instruction: SettlementInstruction, microseconds: int) -> date:
    """Return the day of a ledger time in an instruction's market. Midnight in Tokyo ends none in New York."""
    terms = instruction.terms
    clock = clock_for_security(network, terms.instrument.isin, terms.trade_date, terms.market_country)
    return clock.at(from_microseconds(microseconds)).date()
