"""Tell the rules that both firms have consented to from those that only the members voted in.

Releases up to 0.4.0 put rules into an admission, which neither firm signs. Every node still matches by such
rules, so that all releases compute the same results, but they prove no firm's consent to a figure.
"""

import datetime

from canonical.rules import Agreeing, Rules
from node.consortium.network.network_file import Relationship
from node.consortium.network_state.state import NetworkState


def are_rules_signed(
    state: NetworkState, broker: str, investor: str, trade_date: datetime.date, position: int
) -> bool:
    """Return whether both firms consent to the rules for a trade date at a ledger position.

    Default rules need no signature, and the firms' own providers signed those in the network file. The
    firms ratify an admission's rules, also for earlier trades, by signing them unchanged as a later version.
    """
    if not _has_admitted_rules(state, broker, investor):
        return True
    for signed_at, act in state.agreed.versions(broker, investor):
        if signed_at < position and act.from_trade_date <= trade_date:
            return True
        document = state.agreed.document(act.document)
        if document is not None and document.rules == state.now.first_rules[broker, investor]:
            return True
    return False


def list_unsigned_relationships(state: NetworkState) -> list[Relationship]:
    """List the relationships that got rules from an admission, and whose firms have signed none since."""
    return [
        one
        for one in state.now.relationships
        if _has_admitted_rules(state, one.broker, one.investor)
        and not state.agreed.versions(one.broker, one.investor)
    ]


def _has_admitted_rules(state: NetworkState, broker: str, investor: str) -> bool:
    sides = (broker, investor)
    return sides not in state.genesis.first_rules and needs_signatures(state.now.first_rules[sides])


def needs_signatures(rules: Rules) -> bool:
    """Return whether rules bind a firm to more than the defaults do."""
    return rules != interim_rules(rules)


def interim_rules(rules: Rules) -> Rules:
    """Return the rules that apply until both firms have signed these: the defaults.

    Only `own_figures_first` stays. It changes no figure, and a disclosure cannot be taken back.
    """
    return Rules(agreeing=Agreeing(own_figures_first=rules.agreeing.own_figures_first))
