"""Keep a firm's SSIs readable for all its providers.

Releases before 0.5.0 skip a change that has a fund or a chain, and go on using the SSIs that it replaces.
"""

import sqlite3
from collections.abc import Iterator

from adapters.messages import CodedText
from canonical.contracts import WITH_AGREED_TRADE
from node.consortium.network_state.state import NetworkState
from node.core.store.archive_table import count_entries
from node.pipeline.funds.shared_lists import list_outdated_providers
from node.pipeline.ssis.ssi import list_approved_ssis, list_ssi_changes


def supports_chains(connection: sqlite3.Connection, state: NetworkState, firm: str) -> bool:
    """Return whether a firm's SSIs may have chains. Its provider may lack the version that others chose."""
    contract = state.contracts.at(count_entries(connection)).contract
    return (contract or "").partition(":")[0] in WITH_AGREED_TRADE and not _list_outdated(state, firm)


def list_ssi_findings(connection: sqlite3.Connection, state: NetworkState, sp: str) -> Iterator[CodedText]:
    """Yield a finding for each other provider that cannot read the SSIs of a firm that `sp` serves."""
    for firm in sorted(state.served_by(sp)):
        for other in _list_outdated(state, firm):
            if other != sp and (text := find_unreadable_ssis(connection, state, firm, other)):
                yield text


def find_unreadable_ssis(
    connection: sqlite3.Connection, state: NetworkState, firm: str, sp: str
) -> CodedText | None:
    """Return why one of a firm's providers cannot read its SSIs; None if it can."""
    if sp in _list_outdated(state, firm):
        approved = list_approved_ssis(list_ssi_changes(connection, firm))
        for proposal in {change.id: change.proposed for _, change in approved}.values():
            if proposal.funds or any(one.has_chain for one in proposal.details):
                return CodedText("finding_ssis_unreadable", sp=sp, firm=state.now.by_lei[firm].name_in("en"))
    return None


def _list_outdated(state: NetworkState, firm: str) -> list[str]:
    """Return a firm's providers on an earlier release. A new member announces its own when it starts."""
    return [sp for sp in list_outdated_providers(state, firm) if sp in state.installed]
