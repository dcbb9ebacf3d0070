"""The rules, deadlines and clock of a trade: its market's, or the network's if it has no market."""

from dataclasses import dataclass
from datetime import date, datetime, time
from zoneinfo import ZoneInfo

from canonical.contracts.facade import Feature, MarketRules, has_feature
from canonical.market import Market, market_for
from canonical.rules import Rules
from canonical.rules.reading import TOKYO_OFFSET, read_rules
from node.consortium.network.network_file import Network
from node.consortium.network_state.state import NetworkState


@dataclass(frozen=True, slots=True)
class TradingClock:
    """The local time of a market, or of the network's time zone if `market` is None."""

    zone: ZoneInfo
    market: Market | None = None

    @property
    def name(self) -> str:
        """The market's name; empty for the network's own clock."""
        return self.market.name if self.market is not None else ""

    def at(self, moment: datetime) -> datetime:
        """Convert a timezone-aware moment to this clock's local time."""
        return moment.astimezone(self.zone) if self.market is None else self.market.on_its_clock(moment)

    def moment(self, day: date, at: time) -> datetime:
        """Return the timezone-aware moment of a local date and time on this clock."""
        return datetime.combine(day, at, self.zone) if self.market is None else self.market.moment_of(day, at)


def clock_for_security(network: Network, isin: str | None, day: date, country: str | None) -> TradingClock:
    """Return the clock of a trade's market, or else the network's. country: its `Terms.market_country`."""
    market = market_for(network.markets, isin, day, country) if isin is not None and network.markets else None
    return TradingClock(ZoneInfo(network.time_zone), market)


def clock_for_market(network: Network, market: str | None, day: date) -> TradingClock:
    """Return the named market's clock for a trade date, or else the network's."""
    held = (one for one in reversed(network.markets) if one.name == market and one.from_trade_date <= day)
    return TradingClock(ZoneInfo(network.time_zone), next(held, None))


def find_trade_rules(
    network_state: NetworkState, sides: tuple[str, str], day: date, position: int, clock: TradingClock
) -> Rules:
    """Return the rules for a trade date at a ledger position. sides: LEIs of broker and investor."""
    rules = network_state.rules_versions(*sides, position)
    if clock.market is None:
        return rules.on(day)
    is_daily = has_feature(network_state.contracts.latest_name, Feature.DAILY_DEADLINES)
    return MarketRules(rules, clock.market, () if is_daily else network_state.now.calendars).on(day)


def read_for_currency(rules: Rules, network: Network, day: date, currency: str) -> Rules:
    """Return rules as matching reads them for a trade in a currency."""
    return read_rules(rules, currency, is_in_tokyo=has_tokyo_time(network, day))


def has_tokyo_time(network: Network, day: date) -> bool:
    """Return whether the network's clock is at UTC+9 on a day."""
    return datetime.combine(day, time(12), ZoneInfo(network.time_zone)).utcoffset() == TOKYO_OFFSET


def list_trade_deadlines(
    network_state: NetworkState, sides: tuple[str, str], day: date, position: int, clock: TradingClock
) -> tuple[datetime, ...]:
    """Return the moments at which both sides are reminded of a trade date's open trades."""
    rules = find_trade_rules(network_state, sides, day, position, clock)
    return tuple(clock.moment(day, at) for at in rules.deadlines.remind_at)
