"""API responses with every agreed version of a relationship's rules."""

import datetime
from collections.abc import Callable

from pydantic import BaseModel, ConfigDict

from canonical.identifiers import Lei
from canonical.rules import Rules
from node.consortium.network_state.replay import load_network_state
from node.consortium.network_state.rules_history import FIRST_VERSION
from node.core.base.output_model import OutputModel
from node.core.rules.description import describe_rules
from node.core.rules.document import RulesDocument
from node.reporting.inspection.store_reader import StoreReader
from node.web.api.parameters import Day


class RulesQuery(BaseModel):
    """The parameters of /v1/rules. trade_date: return only the version that applies on that date."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    trade_date: Day | None = None


class RuleLine(OutputModel):
    """One rule in words. place: where it is in the document."""

    place: str
    text: str


class RulesVersion(OutputModel):
    """One version of the rules. from_trade_date: none for the first version, which is for all trade dates.

    agreed: number of the ledger entry that completed the agreement. rules: none if this service provider
    cannot read the document that the two sides have agreed on.
    """

    version: int
    from_trade_date: datetime.date | None
    agreed: int | None
    rules: Rules | None
    lines: tuple[RuleLine, ...]


class RelationshipRules(OutputModel):
    """All versions of a relationship's rules, in order. If several fit a trade date, the last one applies."""

    broker: Lei
    investor: Lei
    versions: tuple[RulesVersion, ...]


RulesLookup = Callable[[str], RulesDocument | None]
"""Returns the rules document with an id; None if this node does not have it."""


def load_relationship_rules(
    view: StoreReader, documents: RulesLookup, sides: tuple[str, str], asked: RulesQuery
) -> RelationshipRules | None:
    """Load the rule versions between two institutions, in either order; None if they are unrelated."""
    network_state = load_network_state(view.connection, view.network)
    sides = sides[0], network_state.guests.find_pseudonym(sides[1], sides[0])
    orders = (sides, (sides[1], sides[0]))
    pair = next((pair for pair in orders if network_state.is_relationship(*pair)), None)
    if pair is None:
        return None
    versions = [_version(FIRST_VERSION, None, None, network_state.now.first_rules[pair])]
    agreed = network_state.agreed.versions(*pair)
    for _, act in agreed:
        if (document := documents(act.document)) is not None:
            network_state.agreed.add_document(act.document, document)
    for position, act in agreed:
        versions.append(
            _version(act.version, act.from_trade_date, position, network_state.agreed.find_rules(act))
        )
    versions = [one for one in versions if one.version not in network_state.agreed.list_void(pair)]
    if (day := asked.trade_date) is not None:
        versions = [one for one in versions if one.version == network_state.agreed.find_version(pair, day)]
    return RelationshipRules(broker=pair[0], investor=pair[1], versions=tuple(versions))


def _version(
    number: int, first: datetime.date | None, agreed: int | None, rules: Rules | None
) -> RulesVersion:
    descriptions = describe_rules(rules) if rules is not None else ()
    lines = tuple(RuleLine(place=place, text=text) for place, text in descriptions)
    return RulesVersion(version=number, from_trade_date=first, agreed=agreed, rules=rules, lines=lines)
