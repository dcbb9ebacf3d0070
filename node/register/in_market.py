"""Rules, deadlines and clock of a trade: those of its market, or of the network where it belongs to none."""

from dataclasses import dataclass
from datetime import date, datetime, time
from zoneinfo import ZoneInfo

from canonical.contracts.facade import MarketRules
from canonical.market import Market, market_for
from canonical.rules import Rules
from node.network.network_file import Network
from node.register.register import Register


@dataclass(frozen=True, slots=True)
class Clock:
    """Whose times and days hold. market: None for the network's."""

    zone: ZoneInfo
    market: Market | None = None

    @property
    def name(self) -> str:
        """Of the market; empty for the network's."""
        return self.market.name if self.market is not None else ""

    def at(self, moment: datetime) -> datetime:
        """What it shows at an aware moment."""
        return moment.astimezone(self.zone) if self.market is None else self.market.on_its_clock(moment)

    def moment(self, day: date, at: time) -> datetime:
        """When it shows a time on a day."""
        return datetime.combine(day, at, self.zone) if self.market is None else self.market.moment_of(day, at)


def clock_of(network: Network, isin: str | None, day: date) -> Clock:
    """The clock by which a security is traded on a day."""
    market = market_for(network.markets, isin, day) if isin is not None and network.markets else None
    return Clock(ZoneInfo(network.time_zone), market)


def clock_in(network: Network, market: str | None, day: date) -> Clock:
    """The clock of a market by its name, as trades of a day go by it."""
    held = (one for one in reversed(network.markets) if one.name == market and one.from_trade_date <= day)
    return Clock(ZoneInfo(network.time_zone), next(held, None))


def rules_in(register: Register, sides: tuple[str, str], day: date, position: int, clock: Clock) -> Rules:
    """The rules by which a trade of a day is judged at a position. sides: LEIs of broker and investor."""
    rules = register.rules_on(*sides, position)
    if clock.market is None:
        return rules.on(day)
    return MarketRules(rules, clock.market, register.now.calendars).on(day)


def deadlines_in(
    register: Register, sides: tuple[str, str], day: date, position: int, clock: Clock
) -> tuple[datetime, ...]:
    """When both sides are reminded of open trades of a day."""
    rules = rules_in(register, sides, day, position, clock)
    return tuple(clock.moment(day, at) for at in rules.deadlines.remind_at)
