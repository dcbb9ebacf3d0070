"""Plays two firms' messages against the matching alone, and checks each record that they agree."""

from collections.abc import Iterable
from datetime import date

from scenes.settlement.release_checks import Agreement, iter_agreements
from scenes.trading.amended_trades import Step
from scenes.trading.trades import BROKER, INVESTOR, Replica, message, submission

from canonical.contracts import NEWEST
from canonical.contracts.facade import change_key
from canonical.contracts.matching.engine.storage import iter_open
from canonical.contracts.state import Working
from canonical.rules import Rules


class Conversation:
    """Plays steps. live: the net amounts of each trade that is agreed. last: the last entry's outcomes."""

    def __init__(self, *steps: Step, contract: str = NEWEST, **rules: object) -> None:
        self.replica = Replica(stored=True, contract=contract, rules=Rules.model_validate(rules))
        self.accepted, self.live, self.revisions = [], {}, 0
        self.play(*steps)

    def play(self, *steps: Step, is_rejected: bool = False, **changed: object) -> "Conversation":
        """Send each step. changed: fields to set in its messages."""
        for step in steps:
            messages = (message(one).model_copy(update=changed) for one in step.messages)
            entry = submission(BROKER if step.party == "broker" else INVESTOR, *messages)
            self.last = self.replica.apply(entry)
            assert (self.last[0].kind == "rejection") is is_rejected, self.last[0]
            self.check_release(iter_agreements(self.replica, self.accepted, entry, self.last))
            for result in self.last[1:]:
                if result.agreed:
                    self.live[result.trade] = tuple(one.figures.net.amount for one in result.agreed.parts)
                    self.revisions += 1
                elif result.status not in ("MAGR", "CREQ"):
                    self.live.pop(result.trade, None)
        return self

    def check_release(self, agreements: Iterable[Agreement]) -> None:
        """Check that the release check finds nothing against new records."""
        assert not any(one.check() for one in agreements)

    @property
    def nets(self) -> list[list[int]]:
        """The net amounts of each agreed trade, the largest first."""
        return sorted(sorted(one, reverse=True) for one in self.live.values())

    @property
    def is_pending(self) -> bool:
        """Whether any trade has a request."""
        return any(key.startswith(change_key("")) for key in self.replica.state)


def affirm(reference: str) -> Step:
    return Step("manager", [{"affirmation": f"U{reference}", "answers": reference, "affirmed": True}])


def accept(reference: str) -> Step:
    return Step("broker", [{"allocation_response": f"P{reference}", "answers": reference, "agreed": True}])


def list_open(talk: Conversation) -> list[object]:
    """List the sides that a deadline would report."""
    return list(iter_open(Working(talk.replica.view), (f"{BROKER}/{INVESTOR}", date(2026, 11, 20)), ""))
