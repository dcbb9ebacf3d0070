"""How an agreed trade comes to settle: what custodians were told, and whether something would make it fail.

standings(store, said, trade) -> how the last instruction of each fund and side stands
would_fail(store, trade, outcome, told) -> bool
moves_anyway(store, said, trade) -> bool        of a cancelled trade
"""

import sqlite3
from collections.abc import Mapping
from typing import Any, NamedTuple

from canonical.settlement.next_step import Standing
from node.settlement.holds import HOLD
from node.settlement.records import DELIVERED
from node.settlement.shown import settling_by_account

IS_EVENTFUL = f"""(standing <> '{Standing.INSTRUCTED}' OR {HOLD} IS NOT NULL OR EXISTS (
    SELECT 1 FROM custodian_answer AS answered
    WHERE answered.institution = instruction.institution AND about = instruction.reference))
"""  # noqa: S608 - constants
"""SQL for whether more has happened to a row of `instruction` than that it was sent."""
_INSTRUCTED = f"""
    SELECT account, institution, {IS_EVENTFUL}, {DELIVERED} IS 0
    FROM instruction WHERE institution IN (?1, ?2) AND trade = ?3
"""  # noqa: S608 - as above
_AGREED = """
    SELECT outcome FROM outcome WHERE trade = ? AND status = 'MAGR' AND NOT instr(outcome, ?)
    ORDER BY position DESC LIMIT 1
"""
TOLD_ALONE = '"code":"TELL"'  # a difference that parts nobody; within a text, quotes would be escaped
ASKED_FOR = '"requests":[{'  # a result that tells of some funds alone


class Told(NamedTuple):
    """How an instruction stands. is_stuck: somebody must act, or it will not settle."""

    standing: str
    is_stuck: bool


Standings = Mapping[tuple[str, str], Told]
"""By account and role."""


def standings(store: sqlite3.Connection, said: Mapping[str, Any], trade: str) -> Standings:
    """How the last instruction of each fund and side stands, where the side has instructed one."""
    rows = store.execute(_INSTRUCTED, (said["broker"], said["investor"], trade)).fetchall()
    roles = {said[role]: role for role in ("broker", "investor")}
    found = {
        (account, roles[lei]): Told(Standing.INCOMPLETE if is_queued else Standing.INSTRUCTED, is_stuck=False)
        for account, lei, _, is_queued in rows
    }
    for lei in {lei for _, lei, is_eventful, _ in rows if is_eventful}:
        for account, one in settling_by_account(store, lei, trade).items():
            found[account, roles[lei]] = Told(one.standing, one.is_stuck)
    return found


def would_fail(store: sqlite3.Connection, trade: str, outcome: str | None, told: Standings) -> bool:
    """Whether both sides hear of a wrong detail of an agreed trade, or a custodian cannot carry it out.

    outcome: its last result.
    """
    if outcome is not None and ASKED_FOR in outcome:
        row = store.execute(_AGREED, (trade, ASKED_FOR)).fetchone()
        outcome = row[0] if row is not None else None
    return (outcome is not None and TOLD_ALONE in outcome) or any(one.is_stuck for one in told.values())


def moves_anyway(store: sqlite3.Connection, said: Mapping[str, Any], trade: str) -> bool:
    """Whether a custodian has not taken back what it was told of a trade that is cancelled."""
    return any(one.standing == Standing.KEPT for one in standings(store, said, trade).values())
