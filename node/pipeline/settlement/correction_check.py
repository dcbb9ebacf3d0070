"""Hold a trade's instructions while a correction that an unknown code has delayed is undecided.

Without the delay, the correction would have kept the trade from being agreed with its old figures.
"""

import sqlite3
from collections.abc import Sequence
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
    review_corrections,
)
from node.pipeline.settlement.holds import InstructionHold

_CODES: Final = {stage: f"correction_{stage}" for stage in Stage}


def check_corrections(connection: sqlite3.Connection, result: Result) -> list[Finding]:
    """List the first delayed correction of an agreed trade, if any."""
    corrections = list_corrections(connection, relationship(result.broker, result.investor))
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


def select_decided(
    connection: sqlite3.Connection, held: Sequence[tuple[str, str, InstructionHold]]
) -> set[str]:
    """Review the delayed corrections, and select the held instructions whose finding is outdated."""
    review_corrections(connection)
    current = set(map(_describe, list_corrections(connection)))
    return {
        reference
        for reference, _, hold in held
        if any(one.code in _CODES.values() and one not in current for one in hold.findings)
    }


def _describe(one: DelayedCorrection) -> Finding:
    """Build the finding. Its source tells apart corrections with the same reference."""
    is_for_broker = (one.trade.role is Role.BROKER) != (one.stage is Stage.REQUESTED)
    return build_finding(
        _CODES[one.stage],
        Supplier.BROKER if is_for_broker else Supplier.INVESTOR,
        firm=one.trade.role.value,
        reference=one.reference,
        until=f"{from_microseconds(one.deadline).astimezone(UTC):%Y-%m-%d %H:%M} UTC",
        source=one.source[:16],
    )
