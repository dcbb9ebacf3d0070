"""The addition or change of one guest, as a sponsor's user proposes it."""

from collections.abc import Iterable
from typing import Annotated, Final

from pydantic import Field

from canonical.base import Canonical
from canonical.encoding import canonical_bytes
from canonical.settlement.standing_details import StandingDetail
from node.consortium.network.guest import Guest
from node.pipeline.funds.records import Fund
from node.pipeline.ssis.ssi import DETAILS_MAX

PROPOSAL_BYTES_MAX: Final = 200_000  # of updates, so that a proposal fits a document


class GuestUpdate(Canonical):
    """A guest's new record. before: the one that the proposer saw. funds, details: added or replaced."""

    guest: Guest
    before: Guest | None = None
    funds: Annotated[tuple[Fund, ...], Field(max_length=DETAILS_MAX)] = ()
    details: Annotated[tuple[StandingDetail, ...], Field(max_length=DETAILS_MAX)] = ()


def split_updates(updates: Iterable[GuestUpdate]) -> list[tuple[GuestUpdate, ...]]:
    """Split updates into groups that each fit one proposal."""
    groups, room = list[list[GuestUpdate]](), 0
    for one in updates:
        if (size := len(canonical_bytes(one))) > room:
            groups.append([])
            room = PROPOSAL_BYTES_MAX
        groups[-1].append(one)
        room -= size
    return [*map(tuple, groups)]
