"""Date a trade by the clock of its market, where the message states only a timestamp.

Mappings use the network's clock. If that is Tokyo's and a foreign security has no market in master data, the
date is accepted only if it is the same in the region of the trade's currency.
"""

from collections.abc import Iterator
from datetime import date, datetime, timedelta, timezone
from typing import Final

from adapters.bounded_problem import build_problem
from adapters.mapping.machine_values import fix_time_to_iso
from adapters.mapping.mapping import ZONE
from adapters.mapping.paths import Tree
from adapters.mapping.rules import MappingFile
from adapters.messages import CodedText
from canonical.market import Market
from canonical.problems import Problem, Rule
from canonical.security import YEARS
from node.pipeline.terms.code_lookup import MasterDataIndex
from node.pipeline.terms.security_lookup import get_currency
from node.pipeline.terms.trade_rules import is_japanese_trade, list_markets

_TOKYO: Final = "Asia/Tokyo"
_REGIONS: Final = {
    9: "JPY KRW AUD",
    8: "HKD CNY TWD SGD MYR PHP THB IDR VND",
    12: "NZD",
    -5: "USD CAD MXN BRL CLP COP PEN ARS",
}
"""Hours ahead of UTC. The trading hours of all other currencies' markets lie within the UTC day."""
_HOURS: Final = {currency: hours for hours, currencies in _REGIONS.items() for currency in currencies.split()}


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


def find_market_date(directory: MasterDataIndex, document: Tree, moment: datetime) -> date:
    """Return a moment's date in a trade's market, or else in the region of the trade's currency."""
    market = _find_clock(directory, document, moment)
    return (market.on_its_clock(moment) if market else _to_region(moment, get_currency(document))).date()


def _find_clock(directory: MasterDataIndex, document: Tree, moment: datetime) -> Market | None:
    """Return the trade's market. If that is in doubt, return one only if the day is the same in all."""
    markets = list_markets(directory, document, moment.date())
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
