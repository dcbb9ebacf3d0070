"""Complete a change of master data with the known values that its file leaves out.

On the ledger an act replaces a whole calendar, fund or set of names. The merge happens before the act is
built, so that every release applies it alike.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, TypeVar

from canonical.calendar import Calendar, calendar_named
from canonical.identifiers import FundAccount
from node.consortium.network.act import DeclareCodes, DeclareFunds
from node.consortium.network.network_file import Network
from node.consortium.setup.cards import SetupError

NAMED_MAX = 10
_FRIDAY = 4

Value = TypeVar("Value")


@dataclass(frozen=True)
class Merger:
    """Merges a file's entries into the current master data.

    network: None if it is not known, so that entries stay as stated. replace: remove the values that the file
    leaves out of its entries. notify: receives remarks for the file's author.
    """

    network: Network | None = None
    replace: bool = False
    notify: Callable[[str], None] = lambda _: None

    def merge_calendar(self, stated: Calendar) -> Calendar:
        """Add a calendar's days to the known ones. Those outside its range always stay. Raises SetupError."""
        known = calendar_named(self.network.calendars, stated.name) if self.network else None
        if known is None:
            return stated
        _check_no_gap(known, stated)
        kept = [day for day in known.closed if not (self.replace and stated.covers(day))]
        self._note_kept(str(day) for day in kept if stated.covers(day) and day not in stated.closed)
        first, last = min(known.first, stated.first), max(known.last, stated.last)
        return Calendar(
            name=known.name, first=first, last=last, closed=tuple(sorted({*kept, *stated.closed}))
        )

    def merge_market(self, stated: Mapping[str, Any]) -> dict[str, Any]:
        """Complete a market's table from its latest definition. Each stated key replaces its whole value."""
        markets = self.network.markets if self.network and not self.replace else ()
        known = next((one for one in reversed(markets) if one.name == stated.get("name")), None)
        kept = known.model_dump(exclude={"from_trade_date", "clock"}) if known is not None else {}
        return {**kept, **stated}

    def with_known_name(self, lei: str, stated: Mapping[str, Any]) -> dict[str, Any]:
        """Add an institution's name to a table that has none."""
        known = self.network.by_lei.get(lei) if self.network else None
        return {"name": known.name, **stated} if known is not None else dict(stated)

    def merge_codes(self, act: DeclareCodes) -> DeclareCodes:
        """Keep an institution's BIC, unless the act has another, and its local codes."""
        known = self.network.by_lei.get(act.institution) if self.network and not self.replace else None
        if known is None:
            return act
        self._note_kept(f"{one.code} ({one.issuer})" for one in known.codes if one not in act.codes)
        return act.model_copy(update={"bic": act.bic or known.bic, "codes": _union(known.codes, act.codes)})

    def merge_funds(self, act: DeclareFunds) -> DeclareFunds:
        """Keep the aliases of the funds that an act states again."""
        if self.network is None or self.replace:
            return act
        known = {one.account: one.aliases for one in self.network.funds if one.investor == act.institution}
        self._note_kept(
            f"alias {alias.code} of {fund.account.code}"
            for fund in act.funds
            for alias in known.get(fund.account, ())
            if alias not in fund.aliases
        )
        funds = (
            fund.model_copy(update={"aliases": _union(known.get(fund.account, ()), fund.aliases)})
            for fund in act.funds
        )
        return act.model_copy(update={"funds": tuple(funds)})

    def index_accounts(self, investor: str) -> dict[str, FundAccount]:
        """Return an investor's accounts by the codes that only one has, for lists that state no scheme."""
        by_code: dict[str, list[FundAccount]] = {}
        for fund in self.network.funds if self.network else ():
            if fund.investor == investor:
                by_code.setdefault(fund.account.code, []).append(fund.account)
        return {code: accounts[0] for code, accounts in by_code.items() if len(accounts) == 1}

    def _note_kept(self, values: Iterable[str]) -> None:
        if kept := list(values):
            self.notify(
                f"Kept, although not in the file: {join_briefly(kept)}. To remove that, give --replace."
            )


AS_STATED = Merger()


def join_briefly(texts: Sequence[str]) -> str:
    """Join the first few texts with commas, and count the rest."""
    more = len(texts) - NAMED_MAX
    return ", ".join(texts[:NAMED_MAX]) + (f" and {more:,} more" if more > 0 else "")


def _check_no_gap(known: Calendar, stated: Calendar) -> None:
    """Raise SetupError if weekdays lie between two ranges: they must not be assumed open."""
    before, after = min(known.last, stated.last), max(known.first, stated.first)
    between = (before + timedelta(days=number) for number in range(1, (after - before).days))
    if any(day.weekday() <= _FRIDAY for day in between):
        raise SetupError(
            f"calendar {known.name} covers {known.first} to {known.last}, and the file {stated.first} to "
            f"{stated.last}: the holidays in between are not known, so add those days to the file"
        )


def _union(known: tuple[Value, ...], stated: tuple[Value, ...]) -> tuple[Value, ...]:
    """Add stated values behind the known ones. A complete list keeps its order: answers use the first."""
    return stated if set(stated) >= set(known) else tuple(dict.fromkeys((*known, *stated)))
