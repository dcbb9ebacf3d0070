"""Finds the new statements that have joined the wrong one of several changing trades (`EQUAL_BOOKS`).

A rebooking that repeats a line of equal slices fits each of them, and joins any. The counterparty's drafts
may later show that it belongs to another. It is then an open statement again, for `draft_completion`.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from canonical.contracts.matching.engine.admission import COUNTERPARTY
from canonical.contracts.matching.engine.draft import collect_parts, list_stated, select_draft
from canonical.contracts.matching.engine.links import is_other_order
from canonical.contracts.matching.engine.pending import Request, list_withdrawn
from canonical.contracts.matching.engine.storage import group_links
from canonical.message import Role


class Stray(NamedTuple):
    """A request in the drafts of `trade`, whose lines the counterparty asks for in those of `wanted_by`."""

    request: Request
    trade: str
    wanted_by: str


def list_strays(drafts: Mapping[str, Sequence[Request]], author: Role) -> list[Stray]:
    """List a firm's stray requests. drafts: both firms' requests for each changing trade of one deal."""
    theirs = {trade: select_draft(both, COUNTERPARTY[author]) for trade, both in drafts.items()}
    # Only trades that both firms are changing can have been mixed up.
    own = {
        trade: draft for trade in drafts if theirs[trade] and (draft := select_draft(drafts[trade], author))
    }
    if len(own) <= 1:
        return []
    wanted = {trade: list(list_stated(theirs[trade])) for trade in own}
    parts = {trade: collect_parts(wanted[trade]) for trade in own}
    lacking = {trade: parts[trade] - collect_parts(list_stated(own[trade])) for trade in own}
    names = {trade: group_links(link for one in wanted[trade] for link in one.header.links) for trade in own}

    found = list[Stray]()
    for trade, draft in own.items():
        for request in _select_movable(draft):
            stated = list(list_stated([request]))
            if not (lines := collect_parts(stated)) or lines <= parts[trade]:
                continue
            orders = group_links(link for one in stated for link in one.header.links)
            fitting = (one for one in own if lines <= lacking[one] and not is_other_order(orders, names[one]))
            if (other := next(fitting, None)) is not None:
                found.append(Stray(request, trade, other))
    return found


def _select_movable(draft: Sequence[Request]) -> list[Request]:
    """Select the requests that replace nothing, and that neither firm has referred to since."""
    withdrawn = set(list_withdrawn(message for one in draft for message in one.change.messages))
    return [
        one
        for one in draft
        if one.consent is None
        and not list_withdrawn(one.change.messages)
        and withdrawn.isdisjoint(message.reference for message in one.change.messages)
    ]
