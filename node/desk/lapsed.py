"""Approvals that have lapsed: the trade changed before the node could send what was approved.

The SP that took the approval notes the lapse, and never sends it afterwards. The firm's other SPs see from
the ledger that an action on one trade has lapsed; they cannot tell that of a spreadsheet.
"""

import sqlite3
from collections.abc import Iterator
from datetime import date
from typing import Final, NamedTuple

from node.acts.approval import proposal_of
from node.casework.deed import Deed, Did, KnownDeed, deeds
from node.history.by_reference import said_on_ledger
from node.inspection.view import View
from node.sheets.proposed import OF_MANY
from node.store.store import each

_NOTE: Final = "INSERT OR IGNORE INTO lapsed_approval (institution, proposal) VALUES (?, ?)"
_IS_NOTED: Final = "SELECT 1 FROM lapsed_approval WHERE institution = ? AND proposal = ?"


class Lapse(NamedTuple):
    """A proposal that was approved and not sent."""

    proposal: Deed
    approval: Deed


def list_lapses(
    view: View, institution: str, *, trade: str | None = None, first: date | None = None
) -> Iterator[Lapse]:
    """Yield the lapses after which nobody has acted on the trade, or sent a spreadsheet of that name."""
    known = list(deeds(view.connection, institution, trade=trade, first=first))
    approvals = {one.deed.about: one for one in known if one.deed.did is Did.APPROVED}
    latest = {
        (deed.trade, deed.words if deed.trade == OF_MANY else ""): deed
        for deed, *_ in known
        if deed.did in (Did.PROPOSED, Did.ACTED)
    }
    for deed in latest.values():
        if deed.id in approvals and _has_lapsed(view, approvals[deed.id]):
            yield Lapse(deed, approvals[deed.id].deed)


def _has_lapsed(view: View, known: KnownDeed) -> bool:
    approval = known.deed
    if known.position is None or known.sp == view.settings.sp or approval.trade == OF_MANY:
        return is_noted(view.connection, approval)
    return (
        not is_on_ledger(view, approval) and proposal_of(view, approval.institution, approval.about) is None
    )


def is_on_ledger(view: View, approval: Deed) -> bool:
    """Tell whether the ledger has the approved action on one trade."""
    return any(said_on_ledger(view.connection, approval.offer, approval.institution))


def note_lapse(connection: sqlite3.Connection, approval: Deed) -> None:
    """Record for good that an approval has lapsed."""
    connection.execute(_NOTE, (approval.institution, approval.about))


def is_noted(connection: sqlite3.Connection, approval: Deed) -> bool:
    """Tell whether this node has recorded that an approval has lapsed."""
    return bool(each(connection, _IS_NOTED, approval.institution, approval.about))
