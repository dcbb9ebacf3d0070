"""Find what the previous release would skip, lose or misread. Each release rewrites this module."""

import sqlite3
from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from node.consortium.network.act import ActivateContract
from node.consortium.network_state.state import NetworkState
from node.consortium.securities.trade_market import INTERNATIONAL
from node.core.store.reversal import PREVIOUS_RELEASE
from node.core.store.statements import declare
from node.core.store.store import fetch_all, read_setting
from node.pipeline.publishing.capabilities import Capability, find_announced
from node.pipeline.settlement.holds import parse_hold, record_hold
from node.pipeline.settlement.withdrawals import has_withdrawals, list_unable
from node.pipeline.trade_notes.objections import has_order_totals

_NEW_MATCHING: Final = "matching/9"
_NEW_VARIANT: Final = ("variant", "objection")
_LONG_JOBS: Final = {
    "catch-ups": "matching the past trades of a new grant",
    "queue review": "reviewing its queued instructions after a restore",
}
"""The jobs that this release does in portions, by the setting that records their progress."""
_CORRECTING: Final = """SELECT DISTINCT client FROM main.raw WHERE origin GLOB 'corrected:*' AND id IN (
    SELECT id FROM main.raw WHERE state = 'stored'
    UNION SELECT raw FROM waiting_message UNION SELECT raw FROM part) ORDER BY client"""


def iter_obstacles(connection: sqlite3.Connection, state: NetworkState, sp: str) -> Iterator[str]:
    """Describe all that is on the ledger, or on its way there, and that no earlier release can follow."""
    for choice in state.contracts.all:
        if (choice.contract or "").partition(":")[0] == _NEW_MATCHING:
            event = "the network was founded on" if choice.by < 0 else "the members have voted for"
            yield f"{event} {_NEW_MATCHING}, which {PREVIOUS_RELEASE} lacks"
            break
    if _has_new_bond_market(connection, state, sp):
        yield (
            f"the network has adopted a market for {INTERNATIONAL} bonds, in which {PREVIOUS_RELEASE} would"
            " derive settlement dates without the holidays of a bond's currency"
        )
    if has_withdrawals(connection):
        yield f"an instruction was withdrawn from a custodian's queue, and {PREVIOUS_RELEASE} would send it"
    if has_order_totals(connection):
        yield (
            "a broker has busted or corrected a fill of a working order, and"
            f" {PREVIOUS_RELEASE} cannot read the order's new totals"
        )


def _has_new_bond_market(connection: sqlite3.Connection, state: NetworkState, sp: str) -> bool:
    """Return whether the network got its market for XS bonds after a node's upgrade was final.

    A market from before is the members' own, and the previous release has always read it in its way.
    """
    since = find_announced(connection, Capability.CURRENCY_CALENDARS, sp)
    if since is None:
        return False
    before, now = (
        any(INTERNATIONAL in one.securities for one in network.markets)
        for network in (state.at(since), state.now)
    )
    return now and not before


def iter_unfinished(connection: sqlite3.Connection) -> Iterator[str]:
    """Describe the jobs that are half done, and that the previous release would take for finished."""
    for setting, job in _LONG_JOBS.items():
        if read_setting(connection, setting) is not None:
            yield f"the node is still {job}: run it until it has finished"


def iter_cautions(connection: sqlite3.Connection, state: NetworkState, sp: str) -> Iterator[str]:
    """Describe what has not taken effect yet, and what the previous release could then not follow."""
    for (client,) in fetch_all(connection, declare(_CORRECTING, "raw")):
        yield (
            f"A user's correction of a message from {client} still waits, and {PREVIOUS_RELEASE} will not"
            " apply it. Have the firm send the corrected message again."
        )
    for proposal in state.proposals.open:
        act = proposal.act
        if isinstance(act, ActivateContract) and act.contract.partition(":")[0] == _NEW_MATCHING:
            yield f"A vote on {_NEW_MATCHING} is open. If it passes, {PREVIOUS_RELEASE} stops matching."
    for firm in (state.now.by_lei[lei] for lei in sorted(state.now.served_by(sp))):
        others = sorted({one.sp for one in firm.delegations} - {sp})
        # A stopped node's announcement stands until the previous release has replaced it.
        if others and not list_unable(connection, state.now, firm.lei):
            yield (
                f"Until {PREVIOUS_RELEASE} runs here, {' or '.join(others)} may withdraw queued instructions"
                f" of {firm.name}, which {PREVIOUS_RELEASE} would take for live. Do not let the firm switch"
                " to this provider before the next upgrade."
            )


def revert_rows(connection: sqlite3.Connection) -> None:
    """Rewrite the rows that the previous release cannot show."""
    query = "SELECT reference, institution, hold, awaits_release FROM hold"
    for reference, lei, text, is_own in fetch_all(connection, query):
        hold = parse_hold(text)
        findings = tuple(
            replace(finding, values=tuple(one for one in finding.values if one != _NEW_VARIANT))
            for finding in hold.findings
        )
        if findings != hold.findings:
            record_hold(connection, lei, reference, hold._replace(findings=findings), is_own=bool(is_own))
