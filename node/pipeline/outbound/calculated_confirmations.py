"""Send a broker the confirmations of an agreed trade for which it has only reported the execution.

They have the agreed record's figures, and follow its revisions as a trust bank's do. A broker that confirmed
any fund before the first agreement, or accepted the asset manager's amounts, keeps its own books of that
trade, and would book these a second time.
"""

import sqlite3
from collections.abc import Iterator
from typing import Final

from canonical.agreed.record import AgreedTrade, Basis
from canonical.message import Kind, Role
from canonical.result import Result, TradeStatus
from node.core.store import outcome_table
from node.pipeline.clients.client import Client
from node.pipeline.clients.permissions import DropCopyScope
from node.pipeline.history.agreed_trades import load_agreed
from node.pipeline.outbound.confirmation_copies import ThirdPartyCopy, build_confirmation_copies, load_plan
from node.pipeline.outbound.third_party import filter_for_third_party, is_agreed_by_both

_SCOPE: Final = DropCopyScope(
    Role.BROKER, {Kind.CONFIRMATION}, at_once=False, results=False, funds=frozenset()
)


def build_calculated_confirmations(
    connection: sqlite3.Connection, client: Client, result: Result
) -> Iterator[ThirdPartyCopy]:
    """Yield the confirmations, replacements and cancellations that a final result gives a broker's client."""
    if client.institution.role is not Role.BROKER or client.settings.drop_copy:
        return
    writer = client if Kind.CONFIRMATION in client.settings.copies else client.for_staff
    if writer is None or Kind.CONFIRMATION not in writer.settings.copies:
        return
    if _has_confirmed_first(connection, result) or not filter_for_third_party(connection, _SCOPE, result):
        return
    plan = load_plan(connection, _SCOPE, result)
    if result.status in (TradeStatus.CANCEL_AGREED, TradeStatus.CANCELLED):
        plan.cancelled = list(plan.held.values())
    yield from build_confirmation_copies(writer, plan, result)


def _has_confirmed_first(connection: sqlite3.Connection, result: Result) -> bool:
    """Return whether the broker confirmed a fund itself up to the trade's first agreement."""
    if _cites_confirmation(result) and not outcome_table.was_agreed_before(connection, result):
        return True  # the usual trade, whose history need not be read
    for one in outcome_table.released_results(connection, result.trade):
        if _cites_confirmation(one) or is_agreed_by_both(one):
            return _cites_confirmation(one) or _is_confirmed_by_acceptance(load_agreed(connection, one))
    return False


def _is_confirmed_by_acceptance(record: AgreedTrade | None) -> bool:
    """Return whether a first agreement without confirmations has the amounts that the broker accepted."""
    return record is not None and all(
        one.basis is Basis.EQUAL and any(each.kind is Kind.ALLOCATION_RESPONSE for each in one.sources)
        for one in record.parts
    )


def _cites_confirmation(result: Result) -> bool:
    return any(source.kind is Kind.CONFIRMATION for fund in result.funds for source in fund.sources)
