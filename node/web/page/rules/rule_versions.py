"""The signed versions of the rules between a firm and its counterparties, as the page lists them."""

from dataclasses import dataclass
from datetime import date

from canonical.guest_ids import is_guest_id
from canonical.rules import Rules
from node.consortium.network_state.rules_history import LATEST
from node.pipeline.funds.directory import is_counterparty
from node.reporting.inspection.store_reader import StoreReader

Sides = tuple[str, str]
"""The LEIs of a broker and an investor."""


@dataclass(frozen=True, slots=True)
class SignedVersion:
    """One version of a relationship's rules. since: its first trade date; None for the first version."""

    number: int
    since: date | None
    rules: Rules


def list_relationships(store: StoreReader, firm: str) -> dict[str, Sides]:
    """Return the relationships in which a firm can sign rules, by counterparty. A guest signs none."""
    own = (sides for sides in store.network_state.now.first_rules if firm in sides)
    return {
        investor if firm == broker else broker: (broker, investor)
        for broker, investor in own
        if is_counterparty(store.network_state, broker, investor)
        and not any(map(is_guest_id, (broker, investor)))
    }


def list_versions(store: StoreReader, sides: Sides, day: date) -> list[SignedVersion]:
    """List the versions that apply on a day or later, the earliest first; none if this node lacks one."""
    agreed = store.network_state.agreed
    if agreed.missing(*sides):
        return []
    starts = {act.version: act.from_trade_date for _, act in agreed.versions(*sides)}
    days = (day, *(act.from_trade_date for act in agreed.list_upcoming(sides, day)))
    rules = {
        agreed.find_version(sides, one): agreed.select(store.network_state.now, sides, one, LATEST)
        for one in days
    }
    return [SignedVersion(number, starts.get(number), one) for number, one in rules.items()]
