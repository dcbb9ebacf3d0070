"""Read the firms' pending changes to agreed trades from the store."""

import sqlite3

from canonical.contracts.facade import (
    Change,
    Draft,
    Feature,
    Half,
    change_key,
    has_feature,
    read_drafts,
    read_next_request,
)
from canonical.message import Role
from canonical.result import ChangeState
from node.pipeline.history.sides import open_state
from node.pipeline.history.trade_results import find_last_version


def list_drafts(connection: sqlite3.Connection, *sides: str | None) -> list[Draft]:
    """List the drafts of the trade with some sides' ids. Before matching/8, that is its next request."""
    view = open_state(connection)
    for name in filter(None, sides):
        if isinstance(change := view(change_key(name)), Change):
            return read_drafts(view, name) if has_drafts(connection, name) else [read_next_request(change)]
    return []


def find_draft(connection: sqlite3.Connection, side: Half, author: Role) -> Draft | None:
    """Return one firm's draft of a side's trade, if it has one."""
    return next((one for one in list_drafts(connection, side.id, side.other) if one.by is author), None)


def read_change_state(connection: sqlite3.Connection, trade: str) -> ChangeState | None:
    """Return the state of a trade's drafts; None if it has none, or only its results tell."""
    drafts = list_drafts(connection, trade) if has_drafts(connection, trade) else []
    return next(
        (ChangeState(by=one.by, cancels=one.cancels, differences=one.differences) for one in drafts), None
    )


def has_drafts(connection: sqlite3.Connection, trade: str) -> bool:
    """Return whether a trade's last result is of a version that lets a pending request be changed."""
    return has_feature(find_last_version(connection, trade), Feature.DRAFTS)
