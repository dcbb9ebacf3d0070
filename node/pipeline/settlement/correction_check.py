"""Hold a trade's instructions while a correction that an unknown code has delayed is undecided.

Without the delay, the correction would have kept the trade from being agreed with its old figures.

For example, a manager moves an allocation from F1 to F9, which is not yet registered. The broker's
confirmation of F1 agrees the trade, but F1 is not instructed while the correction waits.
"""

import sqlite3
from datetime import UTC
from typing import Final

from canonical.contracts.facade import relationship
from canonical.message import Role
from canonical.release.finding import Finding, Supplier, build_finding
from canonical.result import Result
from node.consortium.network_state.ledger_time import from_microseconds
from node.pipeline.history.delayed_corrections import (
    DelayedCorrection,
    Stage,
    list_corrections,
)

_CODES: Final = {stage: f"correction_{stage}" for stage in (Stage.WAITS, Stage.REJECTED)}


def check_corrections(connection: sqlite3.Connection, result: Result) -> list[Finding]:
    """List the first delayed correction of an agreed trade, if any."""
    between = relationship(result.broker, result.investor)
    corrections = [one for one in list_corrections(connection, between) if one.stage in _CODES]
    if not corrections:
        return []
    sources = (*result.block.sources, *(one for fund in result.funds for one in fund.sources))
    names = {
        Role.BROKER: {fund.broker_reference for fund in result.funds},
        Role.INVESTOR: {fund.investor_reference for fund in result.funds},
    }
    for source in sources:
        names[source.author].add(source.reference)
    own = [one for one in corrections if not names[one.trade.role].isdisjoint(one.trade.references)]
    return [_describe(one) for one in own[:1]]


def list_correction_findings(connection: sqlite3.Connection) -> set[Finding]:
    """Return the findings of all delayed corrections."""
    return {_describe(one) for one in list_corrections(connection) if one.stage in _CODES}


def _describe(one: DelayedCorrection) -> Finding:
    """Build the finding. Its source tells apart corrections with the same reference."""
    return build_finding(
        _CODES[one.stage],
        Supplier(one.trade.role.value),
        firm=one.trade.role.value,
        reference=one.reference,
        until=f"{from_microseconds(one.deadline).astimezone(UTC):%Y-%m-%d %H:%M} UTC",
        source=one.source[:16],
    )
