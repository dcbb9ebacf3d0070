"""Ended relationships, and institutions that no provider serves: the reasons to accept no new trade.

An ended relationship stays in the master data, because its trades are still completed, corrected, cancelled
and audited. Nodes reject later trades when they arrive, so no matching version depends on an end.
"""

import datetime

from adapters.messages import CodedText
from node.consortium.network.act_statements import EndRelationship
from node.consortium.network.network_file import Institution, Network
from node.consortium.network_state.proposals import ActRejectedError


class Departures:
    """Part of the network state. endings: the statement in force, by broker and investor."""

    def __init__(self, genesis: Network) -> None:
        self._present = set(genesis.by_lei)
        self.endings: dict[tuple[str, str], EndRelationship] = {}

    def end(self, network: Network, act: EndRelationship) -> None:
        """End a relationship, or bring its end forward. Raises ActRejectedError."""
        sides = (act.broker, act.investor)
        if act.institution not in sides or sides not in network.first_rules:
            raise ActRejectedError("only a party to an existing relationship can end it")
        known = self.endings.get(sides)
        if known is not None and known.last_trade_date <= act.last_trade_date:
            text = f"the relationship already ends with trade date {known.last_trade_date}"
            raise ActRejectedError(f"{text}: to continue it, both sides start it again")
        self.endings[sides] = act

    def record_providers(self, firm: Institution) -> None:
        """Record whether a firm's own delegation or revocation leaves it with a provider."""
        if firm.delegations:
            self._present.add(firm.lei)
        else:
            self._present.discard(firm.lei)

    def find_obstacle(
        self, network: Network, sides: tuple[str, str], counterparty: str, trade_date: datetime.date
    ) -> CodedText | None:
        """Return why a trade with a counterparty cannot be confirmed; None if it can."""
        ending = self.endings.get(sides)
        if ending is not None and trade_date > ending.last_trade_date:
            firm = network.by_lei[ending.institution].name_in("en")
            return CodedText("relationship_ended", firm=firm, day=ending.last_trade_date.isoformat())
        other = network.by_lei[counterparty]
        if any(one.is_valid_on(trade_date) for one in other.delegations):
            return None
        if not other.delegations and counterparty in self._present:  # only its provider was voted out
            return None
        return CodedText("counterparty_left", firm=other.name_in("en"))
