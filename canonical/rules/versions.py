"""The successive versions of a relationship's rules, by trade date.

If they name no deadlines, the network's apply.
"""

from dataclasses import dataclass
from datetime import date
from typing import Protocol

from canonical.rules import Rules
from canonical.rules.timetable import Deadlines


class RulesOn(Protocol):
    """A source of the rules for a trade date. A plain `Rules` applies to all dates."""

    def on(self, trade_date: date) -> Rules:
        """The rules of a trade date."""
        ...


@dataclass(frozen=True, slots=True)
class RulesVersions:
    """The history of a relationship's rules. founding: the first. later: each with its first trade date.

    deadlines: the network's, likewise. Both are in the order in which they were agreed: of several that cover
    a trade date, the last one applies.
    """

    founding: Rules
    later: tuple[tuple[date, Rules], ...] = ()
    deadlines: tuple[tuple[date, Deadlines], ...] = ()

    def on(self, trade_date: date) -> Rules:
        """The rules of a trade date."""
        held = (rules for since, rules in reversed(self.later) if since <= trade_date)
        rules = next(held, self.founding)
        deadlines = next((one for since, one in reversed(self.deadlines) if since <= trade_date), None)
        if deadlines is None or rules.deadlines.remind_at:
            return rules
        return rules.model_copy(update={"deadlines": deadlines.beside(rules.deadlines)})
