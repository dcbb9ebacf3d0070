"""Warn before a business day calendar runs out."""

from datetime import date

from adapters.messages import CodedText
from node.consortium.network.network_file import Network
from node.core.rules.calendar_draft import can_draft

WARNING_DAYS = 60
ABANDONED_DAYS = 30  # a calendar cannot be removed, so an unused one must not alarm for ever


def check_calendars(network: Network, today: date) -> dict[str, CodedText]:
    """Return an alarm, by key, for each calendar that ends soon, or has ended and may be in use."""
    markets = {market.name: market.calendar for market in network.markets}
    used = {*markets.values(), *(rules.settlement.calendar for rules in network.first_rules.values())}
    found: dict[str, CodedText] = {}
    for one in network.calendars:
        left = (one.last - today).days
        if left <= WARNING_DAYS and (left >= -ABANDONED_DAYS or one.name in used):
            code = "alarm_calendar_ends" if can_draft(one.name) else "alarm_own_calendar_ends"
            found[f"calendar/{one.name}/{one.last}"] = CodedText(code, name=one.name, day=str(one.last))
    return found
