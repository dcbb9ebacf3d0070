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
    signed_at: the ledger position of each later version that leaves agreed trades as they are. It is 0 for
    one that was signed before matching/7, which applies to all trades of its dates.
    """

    founding: Rules
    later: tuple[tuple[date, Rules], ...] = ()
    deadlines: tuple[tuple[date, Deadlines], ...] = ()
    signed_at: tuple[int, ...] = ()

    def before(self, position: int) -> "RulesVersions":
        """Return the versions for a trade that was agreed at a ledger position; this object if all apply."""
        if max(self.signed_at, default=0) < max(position, 1):
            return self
        signed = zip(self.later, self.signed_at, strict=True)
        return RulesVersions(
            self.founding, tuple(one for one, at in signed if not at or at < position), self.deadlines
        )

    def on(self, trade_date: date) -> Rules:
        """The rules of a trade date."""
        held = (rules for since, rules in reversed(self.later) if since <= trade_date)
        rules = next(held, self.founding)
        deadlines = next((one for since, one in reversed(self.deadlines) if since <= trade_date), None)
        if deadlines is None or rules.deadlines.remind_at:
            return rules
        return rules.model_copy(update={"deadlines": deadlines.beside(rules.deadlines)})


def rules_before(rules: RulesOn, position: int | None) -> RulesOn:
    """Return the rules that a trade keeps from a ledger position; all of them for None."""
    return rules.before(position) if position is not None and isinstance(rules, RulesVersions) else rules
