"""Bind the approval of standing data to that data, and to the cancellations and late trades that it causes.

A further ordinary trade does not void the approval: it would use the new data anyway, if it came a second
after the click.
"""

import sqlite3
from collections.abc import Iterable, Iterator, Sequence
from copy import copy
from typing import NamedTuple

from canonical.settlement.standing_details import StandingDetail
from node.consortium.network_state.state import NetworkState
from node.pipeline.clients.client import Client
from node.pipeline.funds.directory import FundDirectory
from node.pipeline.funds.records import FundChange
from node.pipeline.funds.table import StoredFundRows
from node.pipeline.preview.effects import hash_custodian
from node.pipeline.preview.models import ActionPreview, hash_parts
from node.pipeline.ssis.ssi import find_ssis


class StandingChange(NamedTuple):
    """New SSIs and funds of one firm."""

    lei: str
    ssis: Sequence[StandingDetail]
    funds: Sequence[FundChange]

    @property
    def codes(self) -> set[str | None]:
        """The codes of the funds that it concerns; None stands for every fund."""
        return {ssi.account for ssi in self.ssis} | {one.fund.account.code for one in self.funds}


def bind_to_data(preview: ActionPreview, data: Iterable[str]) -> ActionPreview:
    """Give the preview of an approval the digest of its data, cancellations and late trades."""
    # The cancellations of a change that has grown too large to preview are unknown, so its approver is told.
    digest = hash_parts([preview.is_known], (*data, *_list_grave_effects(preview)))
    return preview.model_copy(update={"digest": digest})


def _list_grave_effects(preview: ActionPreview) -> Iterator[str]:
    # A cancelled trade is ended for both firms, even if no instruction has left yet.
    cancelled = (one for one in preview.trades if one.status == "cancelled")
    yield from (one.model_dump_json(exclude={"reference"}) for one in cancelled)
    # A custodian would lose an instruction, or keep money that has moved under other terms.
    yield from (one.effect for one in preview.instructions if one.undoes)
    # The approver answers for each late trade that nobody has instructed it by hand.
    yield from preview.late_trades or ()


def describe_data(
    connection: sqlite3.Connection,
    state: NetworkState,
    changes: Iterable[StandingChange],
    clients: Iterable[Client],
) -> Iterator[str]:
    """Yield the proposed data, and the approved data that decides with it where its instructions go.

    That is the SSIs and records of the same funds, and the set-up of the custodians among `clients`.
    """
    state = copy(state)
    state.fund_rows = StoredFundRows(connection)
    directory = FundDirectory(state)
    for change in changes:
        yield from (f"new {one.model_dump_json()}" for one in (*change.ssis, *change.funds))
        ssis = {one for code in change.codes for one in find_ssis(connection, change.lei, code or "")}
        funds = (one for code in change.codes if code for one in directory.list_similar(change.lei, code))
        yield from (one.model_dump_json() for one in (*ssis, *funds))
    yield from (hash_custodian(one) for one in clients if one.settings.instructions)
