"""Two sides with differing figures, matched without a node."""

from dataclasses import dataclass, field
from typing import Any

from scenes.trading.trades import BROKER, INVESTOR, Replica, message, submission

from canonical.contracts.matching.v1.lines import account_key
from canonical.message import Message, Role
from canonical.result import Rejection, Result
from node.consortium.setup.page_settings import Act
from node.workflow.trade_actions.offers import PartyTradeState, TradeAction, build_actions

LEIS = {Role.BROKER: BROKER, Role.INVESTOR: INVESTOR}
BOTH = ["F1 20000", "F2 10000"]
OTHER = ["F1 20000 commission=50000", "F2 10000"]


@dataclass
class Talk:
    """One trade, and how it stands."""

    replica: Replica
    said: dict[Role, list[tuple[Message, ...]]] = field(default_factory=lambda: {r: [] for r in Role})
    status: str = ""
    matched: frozenset[str] = frozenset()

    def say(self, role: Role, *words: dict[str, Any] | Message) -> None:
        """Have a side say something, which counts."""
        said = submission(LEIS[role], *(message(one) if isinstance(one, dict) else one for one in words))
        outcomes = self.replica.apply(said)
        assert not any(isinstance(one, Rejection) for one in outcomes), outcomes
        self.said[role].append(said.messages)
        for result in outcomes:
            if isinstance(result, Result):
                self.status = result.status.value
                named = {account_key(one.account): one.status.is_matched for one in result.funds}
                kept = self.matched - named.keys()
                self.matched = kept | {account for account, is_matched in named.items() if is_matched}

    def offers(self, role: Role, **changes: Any) -> tuple[TradeAction, ...]:
        """List the actions that a side can take now."""
        other = next(one for one in Role if one is not role)
        heard = tuple(one for together in self.said[other] for one in together)
        standing = {"own_groups": tuple(self.said[role]), "their_messages": heard, **changes}
        return build_actions(
            PartyTradeState("T", self.replica.position, role, matched=self.matched, **standing)
        )

    def act(self, role: Role, act: Act, **changes: Any) -> TradeAction:
        """Have a side do it."""
        [offer] = [one for one in self.offers(role, **changes) if one.act is act]
        for together in offer.groups:
            self.say(role, *together)
        return offer


def differing(talk: Talk) -> None:
    talk.say(Role.BROKER, {"notice": "R1"}, {"confirmation": "R1", "funds": BOTH})
    talk.say(Role.INVESTOR, {"instruction": "J1", "funds": BOTH}, {"calculation": "J1", "funds": OTHER})
    assert talk.status == "MISM"
