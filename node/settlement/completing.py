"""What the messages of a trade leave out of an instruction, by the institution's book of standing details.

Once a custodian is told, what it was told stands: a change of the book takes nothing back, and sends nothing
that the custodian has rejected a second time. People may have settled that by hand. So they may with what was
held back, once its day is over.
"""

import sqlite3
from collections.abc import Sequence
from dataclasses import replace

from canonical.settlement.instruction import SettlementInstruction
from canonical.settlement.next_step import Instructed, Standing, next_instruction
from canonical.settlement.standing_details import Traded, TwoFitError, chosen
from node.register.ledger_time import on_the_clock
from node.settlement.standing_details import details_for
from node.store.store import each

_UNTOLD = (Standing.INCOMPLETE, Standing.REFUSED, Standing.CANCELLED)
_DAYS = """
    SELECT time, COALESCE((
        SELECT time FROM archive WHERE first <= (SELECT position FROM instruction WHERE reference = ?)
        AND time > 0 ORDER BY first DESC LIMIT 1
    ), time) FROM archive WHERE time > 0 ORDER BY sequence DESC LIMIT 1
"""
"""Now, and when an instruction was written down. The block that is being applied has no time yet, so a store
that is rebuilt comes to the same."""


def completed(
    connection: sqlite3.Connection, due: SettlementInstruction, before: Sequence[Instructed], time_zone: str
) -> SettlementInstruction:
    """An instruction with its owner's own details. before: all instructions of the fund, the latest last."""
    if due.place is not None and due.own is not None:
        return due
    if before and before[-1].standing is not Standing.CANCELLED:
        told = before[-1].instruction
        as_told = replace(due, place=due.place or told.place, own=due.own or told.own)
        if before[-1].standing not in _UNTOLD or (
            _is_unchanged(as_told, before[-1]) and is_left_to_people(connection, before[-1], time_zone)
        ):
            return as_told
    traded = Traded(
        due.account.code,
        due.net.currency,
        due.terms.instrument.isin,
        due.place,
        settles=due.terms.settlement_date,
    )
    try:
        found = chosen(details_for(connection, due.owner.lei or "", due.account.code), traded)
    except TwoFitError:
        return due  # nobody can tell which is meant: it stays as the messages have it
    return due if found is None else replace(due, place=due.place or found.place, own=due.own or found.own)


def _is_unchanged(due: SettlementInstruction, last: Instructed) -> bool:
    """Whether the trade is still as it was when its last instruction was written down."""
    return next_instruction(due, [replace(last, standing=Standing.INSTRUCTED)]) is None


def is_left_to_people(connection: sqlite3.Connection, last: Instructed, time_zone: str) -> bool:
    """Whether people may have settled by hand what no custodian carries out."""
    if last.standing is Standing.REFUSED:
        return True
    times = each(connection, _DAYS, last.instruction.reference)
    days = [[on_the_clock(time, time_zone).date() for time in row] for row in times]
    return any(today > max(since, last.instruction.terms.settlement_date) for today, since in days)
