"""Word a trade's state and the origin of a guest's side for the commands, as the page does."""

from adapters.messages import render
from canonical.guest_ids import is_guest_id
from canonical.result import TradeStatus
from node.cli.plain_table import escape_controls
from node.pipeline.trade_view.trade_ids import find_parties
from node.reporting.inspection.store_reader import StoreReader

ONCE_AGREED = (TradeStatus.MATCH_AGREED, TradeStatus.CHANGE_REQUESTED, TradeStatus.CANCEL_AGREED)
"""In these states, a side without a reference of its own has affirmed the other's figures."""


def name_status(status: str) -> str:
    """Return the page's words for the code of a trade's status."""
    return render("en", f"state_{status}")


def describe_origin(view: StoreReader, trade: str, language: str = "en") -> str:
    """Say who sent a guest's side; empty between members, and while the guest has sent nothing."""
    if not any(map(is_guest_id, find_parties(view.connection, trade) or ())):
        return ""
    from node.workflow.audit_trail import guests  # noqa: PLC0415 - slow to import

    sources = guests.list_guest_sources(view, trade) or ()
    return escape_controls(" ".join(guests.describe_sources(sources, language, with_people=True)))
