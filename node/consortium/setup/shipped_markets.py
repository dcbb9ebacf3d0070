"""Read the markets and calendars of conf/markets, and add them to the plan of a new network."""

from collections.abc import Mapping
from functools import cache
from pathlib import Path
from typing import Any

from pydantic import BaseModel, ConfigDict

from canonical.calendar import Calendar
from canonical.market import Cycle
from node.consortium.setup.cards import SetupError
from node.consortium.setup.market_clocks import are_tables
from node.consortium.setup.package_data import shared_folder
from node.consortium.setup.toml_folder import toml_files
from node.core.base.toml_files import read_toml, validate_model


class MarketFile(BaseModel):
    """The table [market] of a file, with all its other keys. Its UTC offsets are derived only for a vote."""

    model_config = ConfigDict(frozen=True, extra="allow")

    name: str
    securities: tuple[str, ...]
    calendar: str
    cycles: tuple[Cycle, ...]


class MarketFolder(BaseModel):
    """The markets and calendars in a folder's files."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    markets: tuple[MarketFile, ...] = ()
    calendars: tuple[Calendar, ...] = ()


def get_shipped_folder() -> Path:
    """Return the folder of this release's markets and calendars."""
    return shared_folder("conf") / "markets"


@cache
def load_shipped() -> MarketFolder:
    """Return this release's markets and calendars."""
    return read_market_folder(get_shipped_folder())


def read_market_folder(folder: Path) -> MarketFolder:
    """Read a folder like conf/markets. Raises SetupError if it has any other TOML file, or none."""
    files = list[MarketFolder]()
    for path in toml_files(folder):
        tree = read_toml(path, SetupError)
        tree |= {f"{one}s": [tree.pop(one)] for one in ("market", "calendar") if one in tree}
        files.append(validate_model(MarketFolder, tree, SetupError, f"{path}: "))
    if not files:
        raise SetupError(f"{folder} has no markets or calendars: name a file, or {get_shipped_folder()}")
    return MarketFolder(
        markets=tuple(one for file in files for one in file.markets),
        calendars=tuple(one for file in files for one in file.calendars),
    )


def with_shipped_markets(plan: Mapping[str, Any]) -> dict[str, Any]:
    """Return a plan with each shipped market and calendar that it does not define itself.

    A market begins with its shipped calendar, so that it covers past trades. `markets = []` asks for none.
    """
    markets, calendars = plan.get("markets", ()), plan.get("calendars", ())
    is_valid = are_tables(markets) and are_tables(calendars)  # else validation reports it
    if not is_valid or markets == []:
        return dict(plan)
    files = [read_toml(path, SetupError) for path in toml_files(get_shipped_folder())]
    shipped = {one["name"]: one for file in files for one in file.get("calendars", ())}
    added = [
        {**market, "from_trade_date": shipped[market["calendar"]]["first"], **_own_deadlines(plan, market)}
        for market in (file["market"] for file in files if "market" in file)
        if not any(_replaces(own, market) for own in markets)
    ]
    used, named = [one.get("calendar") for one in (*markets, *added)], [one.get("name") for one in calendars]
    missing = [one for name, one in shipped.items() if name in used and name not in named]
    return {**plan, "markets": [*markets, *added], "calendars": [*calendars, *missing]}


def _replaces(own: Mapping[str, Any], shipped: Mapping[str, Any]) -> bool:
    """Return whether a plan's market has the name of a shipped one, or one of its ISIN prefixes."""
    prefixes = own.get("securities")
    is_shared = isinstance(prefixes, list) and any(one in shipped["securities"] for one in prefixes)
    return is_shared or own.get("name") == shipped["name"]


def _own_deadlines(plan: Mapping[str, Any], market: Mapping[str, Any]) -> dict[str, Any]:
    """Return the plan's deadlines for the market on the network's clock, whose own would override them."""
    deadlines = plan.get("deadlines", ())
    if (
        not (deadlines and are_tables(deadlines))
        or plan.get("time_zone", "Asia/Tokyo") != market["time_zone"]
    ):
        return {}
    return {"remind_at": deadlines[-1].get("remind_at", [])}
