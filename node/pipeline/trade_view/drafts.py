"""The firms' pending changes to agreed trades, for the page, the API and reports."""

import sqlite3

from canonical.contracts.facade import Draft, Feature, has_feature
from canonical.message import Cancellation, Role
from canonical.result import TradeStatus
from node.pipeline.history.drafts import list_drafts, read_change_state
from node.pipeline.history.trade_results import ResultHeader, is_reply_only, iter_results
from node.pipeline.trade_view.sides import read_side, read_sides
from node.pipeline.trade_view.trade_summary import OPEN

__all__ = [
    "Draft",
    "find_reopener",
    "is_withdrawing_affirmations",
    "keeps_drafts",
    "list_drafts",
    "read_change_state",
]


def keeps_drafts(contract: str) -> bool:
    """Return whether a matching version takes a firm's pending requests as one draft."""
    return has_feature(contract, Feature.DRAFTS)


def is_withdrawing_affirmations(connection: sqlite3.Connection, trade: str) -> bool:
    """Return whether a firm that has only affirmed a trade asks to cancel all its affirmations.

    The matching calls that an amendment, because the counterparty's messages stay.
    """
    side = read_side(connection, trade)
    draft = side.find_draft(Role.INVESTOR) if side is not None and side.other is None else None
    if side is None or draft is None:
        return False
    cancelled = {one.cancels if isinstance(one, Cancellation) else None for one in draft.messages}
    return cancelled == {one.source.reference for one in side.responses if one.agreed}


def find_reopener(connection: sqlite3.Connection, trade: str) -> Role | None:
    """Return the firm at whose request an agreed trade is open again, until either firm sends anything."""
    every = map(ResultHeader.model_validate_json, iter_results(connection, trade))
    results = (one for one in every if not (is_reply_only(one) or one.deadline or one.alleged))
    last, before = next(results, None), next(results, None)
    if last is None or last.status not in OPEN or last.status is TradeStatus.CHANGE_REQUESTED:
        return None
    if before is None or before.change is None or before.change.differences is not None:
        return None
    # An unpaired side is corrected without a result.
    sides = read_sides(connection, trade)
    is_corrected = any(position > last.position for one in sides for position, _ in one.list_messages())
    return None if is_corrected else before.change.by
