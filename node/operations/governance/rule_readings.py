"""Warns, before a vote for a matching version, of the signed rules whose reading deserves a look."""

from zoneinfo import ZoneInfo

from adapters.clock import current_time
from canonical.rules.reading import TOKYO_OFFSET
from node.consortium.network_state.rules_history import LATEST
from node.consortium.network_state.state import NetworkState
from node.core.rules.readings import list_doubtful_settings


def list_reading_warnings(state: NetworkState, contract: str) -> list[str]:
    """List the doubtful settings of today's and later rules, in the relationships that this node can read."""
    network, lines = state.now, list[str]()
    now, names = (
        current_time(ZoneInfo(network.time_zone)),
        {one.lei: one.name for one in network.institutions},
    )
    for one in network.relationships:
        if state.agreed.missing(one.broker, one.investor):
            continue
        versions = state.rules_versions(one.broker, one.investor, LATEST)
        current = (versions.on(now.date()), *(rules for since, rules in versions.later if since > now.date()))
        found = (
            each
            for rules in current
            for each in list_doubtful_settings(rules, is_in_tokyo=now.utcoffset() == TOKYO_OFFSET)
        )
        if settings := [f"  {place}: {text}" for place, text in dict.fromkeys(found)]:
            lines += [f"{names[one.broker]} and {names[one.investor]}:", *settings]
    head = f"{contract.partition(':')[0]} reads these signed rules as follows."
    return (
        [head, *lines, "If that is not intended, the two firms should sign rules that name their currencies."]
        if lines
        else []
    )
