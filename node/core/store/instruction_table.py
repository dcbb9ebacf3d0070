"""Writes the table `instruction`, and joins settlement instructions with their results and deliveries."""

import json
import sqlite3
from collections.abc import Iterable, Mapping, Sequence
from datetime import date
from typing import NamedTuple

from canonical.settlement.identifiers import REFERENCE_CHARACTERS, cancellation_reference
from node.core.store.compression import compress
from node.core.store.delivery_table import REPEATED_UPTO
from node.core.store.outcome_table import HAS_LATER_RESULT
from node.core.store.position_key import read_index_keys
from node.core.store.statements import declare
from node.core.store.store import fetch_all

PAIRED = "paired"
"""Among the dispatched functions: the custodian has listed the instruction as received from a lost ledger."""
VOUCHED = "vouched"
"""Among them: an operator at another provider has learnt from the custodian that it has the instruction."""
WITHDRAWN = "withdrawn"
"""In place of the dispatched functions: it was taken out of the queue before any link took it."""
WITHDRAWING = "withdrawing/"  # a setting, while that record is on its way to the ledger
DELIVERED = f"""(
    SELECT COALESCE(MIN(delivered IS NOT NULL), CASE
        WHEN recipients <> '' AND dispatched = '' THEN 0 WHEN instr(dispatched, '{PAIRED}') THEN 1 END)
    FROM delivery
    WHERE id > instruction.reference || '-' AND id < instruction.reference || '.' AND NOT instr(id, '~')
    AND status <> 'withdrawn'
)"""  # noqa: S608 - a constant
"""SQL for whether the link has delivered a row of `instruction`; NULL unless this node dispatches it."""
IN_TRANSIT = "in transit/"  # an alarm, and a setting whose value is the provider
IS_IN_TRANSIT = f"EXISTS (SELECT 1 FROM setting WHERE name = '{IN_TRANSIT}' || instruction.reference)"  # noqa: S608 - a constant
"""SQL condition on a row of `instruction`."""
_TAKEN = f"""delivered IS NOT NULL OR EXISTS (SELECT 1 FROM delivery_attempt AS attempt
        WHERE attempt.id = delivery.id AND NOT (?3 AND state = 'sending' AND copies = 1))
    OR EXISTS (SELECT 1 FROM setting
        WHERE name = '{REPEATED_UPTO}' AND delivery.number <= CAST(value AS INTEGER))
"""  # noqa: S608 - a constant
_TOUCH = "UPDATE instruction SET rowid = (SELECT MAX(rowid) + 1 FROM instruction) WHERE reference = ?"


class InstructionRow(NamedTuple):
    """The columns of an instruction that its trade decides. Dispatch records carry them in this order."""

    reference: str
    institution: str
    trade: str
    account: str
    number: int
    position: int
    content: str
    standing: str
    taken_back: str
    latest: int


class DispatchState(NamedTuple):
    """The dispatch of an instruction. institution: empty if it is unknown.

    sender: the provider that has recorded it or its hold. recipients: their BICs, by the sender's client
    names. functions: of the messages that the ledger records as dispatched.
    """

    institution: str
    sender: str
    recipients: Mapping[str, str | None]
    functions: tuple[str, ...]


def insert_next(connection: sqlite3.Connection, row: tuple[object, ...]) -> None:
    """Store a fund's next instruction. row: an InstructionRow without `number` and `latest`."""
    query = """INSERT INTO main.instruction VALUES (?1, ?2, ?3, ?4, (
        SELECT IFNULL(MAX(number), 0) + 1 FROM instruction
        WHERE institution = ?2 AND trade = ?3 AND account = ?4),
        ?5, ?6, ?7, ?8, ?5, '', '', '', ?9, '', '', ?10, ?11, 0)"""
    values = (*row[:5], compress(row[5]), *row[6:], *read_index_keys(str(row[5])))
    connection.execute(declare(query, "instruction", text=(1, 3)), values)


def insert_unknown(connection: sqlite3.Connection, row: tuple[object, ...]) -> bool:
    """Store an instruction unless its reference is known, and return whether it was new."""
    query = """INSERT OR IGNORE INTO instruction
        VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, '', '', '', ?, '', '', ?, ?, 0)"""
    values = (*row[:6], compress(row[6]), *row[7:], *read_index_keys(str(row[6])))
    return bool(connection.execute(declare(query, "instruction", text=(1, 3)), values).rowcount)


def find_row(connection: sqlite3.Connection, reference: str) -> InstructionRow | None:
    """Return the instruction with a reference."""
    query = """SELECT reference, institution, trade, account, number, position, expand(instruction), standing,
        taken_back, latest FROM instruction WHERE reference = ?"""
    rows = fetch_all(connection, declare(query, "instruction", text=1), reference)
    return InstructionRow(*rows[0]) if rows else None


def find_cancelled(connection: sqlite3.Connection, cancellation: str) -> str | None:
    """Return the reference of the instruction, not yet archived, that a message cancels."""
    query = declare("SELECT reference FROM instruction WHERE taken_back = ?", "instruction")
    return next((name for (name,) in fetch_all(connection, query, cancellation)), None)


def store_row(connection: sqlite3.Connection, row: InstructionRow) -> None:
    """Store an instruction as its sender has it."""
    if not insert_unknown(connection, row):
        query = """UPDATE instruction SET position = ?, instruction = ?, standing = ?, latest = ?,
            price = ?, settlement_date = ?, exposure = '' WHERE reference = ?"""
        terms = read_index_keys(row.content)[1:]
        connection.execute(
            declare(query, "instruction", text=7),
            (row.position, compress(row.content), row.standing, row.latest, *terms, row.reference),
        )
        touch_instructions(connection, (row.reference,))


def read_dispatch(connection: sqlite3.Connection, reference: str) -> DispatchState:
    """Return what is known of an instruction's dispatch."""
    query = "SELECT institution, sender, recipients, dispatched FROM instruction WHERE reference = ?"
    rows = fetch_all(connection, declare(query, "instruction", text=1), reference)
    [(lei, sender, recipients, functions)] = rows or [("", "", "", "")]
    return DispatchState(lei, sender, json.loads(recipients or "{}"), tuple(functions.split()))


def set_recipients(
    connection: sqlite3.Connection, reference: str, recipients: Mapping[str, str | None]
) -> None:
    """Store the recipients that this node has chosen, ahead of the ledger's record."""
    query = "UPDATE main.instruction SET recipients = ? WHERE reference = ?"
    connection.execute(
        declare(query, "instruction", text=2, changes="reference = ?2"),
        (json.dumps(recipients) if recipients else "", reference),
    )


def set_dispatch(connection: sqlite3.Connection, reference: str, state: DispatchState) -> None:
    """Store what the ledger records of an instruction's dispatch."""
    query = "UPDATE instruction SET sender = ?, recipients = ?, dispatched = ? WHERE reference = ?"
    recipients = json.dumps(state.recipients) if state.recipients else ""
    connection.execute(
        declare(query, "instruction", text=4),
        (state.sender, recipients, " ".join(state.functions), reference),
    )


def is_dispatched(connection: sqlite3.Connection, reference: str) -> bool:
    """Return whether an instruction has recipients, or an earlier release has queued it here."""
    recipients = read_dispatch(connection, reference).recipients
    return bool(recipients) or delivery_states(connection, reference) != [None]


def is_withdrawn(connection: sqlite3.Connection, reference: str) -> bool:
    """Return whether the ledger has taken an instruction out of its queue."""
    query = "SELECT 1 FROM instruction WHERE reference = ? AND dispatched = ?"
    return bool(fetch_all(connection, declare(query, "instruction", text=1), reference, WITHDRAWN))


def find_untaken(
    connection: sqlite3.Connection, reference: str, sp: str, *, or_on_trial: bool = False
) -> int | None:
    """Return when provider `sp` queued an instruction here; None if a link may have taken any part of it.

    That includes one that a former host has left, or that is from before attempts were recorded.
    or_on_trial: a first attempt that is under way does not count, as it may still fail. Only for display.
    """
    query = f"""SELECT MIN(queued), MAX({_TAKEN}) FROM instruction
        CROSS JOIN delivery ON id > reference || '-' AND id < reference || '.'
        WHERE reference = ?1 AND sender = ?2
        AND NOT EXISTS (SELECT 1 FROM inherited_instruction AS inherited WHERE inherited.reference = ?1)
    """  # noqa: S608 - a constant
    [(queued, is_taken)] = fetch_all(
        connection, declare(query, "instruction delivery", text=1), reference, sp, or_on_trial
    )
    return None if queued is None or is_taken else int(queued)


def group_unchanged(connection: sqlite3.Connection, references: Sequence[str], since: int) -> list[list[str]]:
    """Group dispatched instructions by trade and settlement date, and leave out those of changed trades.

    An unchanged trade was agreed at position `since` or later, and has had no further result or answer to
    a question. It has only first instructions, none of which is being cancelled or withdrawn.
    """
    query = f"""SELECT json_group_array(reference) FROM json_each(?1)
        CROSS JOIN main.instruction ON reference = value
        WHERE position >= ?2 AND dispatched = 'new'
            AND NOT EXISTS (SELECT 1 FROM setting WHERE name = '{WITHDRAWING}' || reference)
        GROUP BY institution, trade, position, settlement_date
        HAVING NOT {HAS_LATER_RESULT}
            AND NOT EXISTS (SELECT 1 FROM clearance WHERE clearance.trade = instruction.trade AND is_answer)
            AND NOT EXISTS (SELECT 1 FROM main.instruction AS own
                WHERE own.institution = instruction.institution AND own.trade = instruction.trade
                AND (own.number > 1 OR own.latest > own.position OR own.standing = 'kept'))
    """  # noqa: S608 - constants
    rows = fetch_all(connection, declare(query, "instruction outcome"), json.dumps(references), since)
    return [json.loads(text) for (text,) in rows]


def set_standing(connection: sqlite3.Connection, reference: str, standing: str) -> None:
    """Set the standing of an instruction."""
    query = "UPDATE main.instruction SET standing = ?, exposure = '' WHERE reference = ?"
    connection.execute(declare(query, "instruction", text=2, changes="reference = ?2"), (standing, reference))


def mark_cancelling(connection: sqlite3.Connection, reference: str | None, position: int) -> None:
    """Record that the result at a position cancels an instruction."""
    query = (
        "UPDATE main.instruction SET standing = 'cancelling', latest = ?, exposure = '' WHERE reference = ?"
    )
    connection.execute(declare(query, "instruction", text=2, changes="reference = ?2"), (position, reference))


def clear_exposures(
    connection: sqlite3.Connection, parties: tuple[str, str], trade: str, *, is_agreed: bool
) -> None:
    """Note that a trade has a new result, so that its instructions must be assessed again."""
    assessed = "institution IN (?1, ?2) AND trade = ?3 AND (exposure <> '' OR has_changed < ?4)"
    query = f"UPDATE main.instruction SET exposure = '', has_changed = MAX(has_changed, ?4) WHERE {assessed}"  # noqa: S608 - a constant
    connection.execute(declare(query, "instruction", changes=assessed), (*parties, trade, int(not is_agreed)))


def set_exposure(connection: sqlite3.Connection, reference: str, exposure: str, orders: str) -> None:
    """Store what an instruction means for the others in its position."""
    query = "UPDATE main.instruction SET exposure = ?, orders = ? WHERE reference = ?"
    statement = declare(query, "instruction", text=3, changes="reference = ?3")
    connection.execute(statement, (str(exposure), orders, reference))


def set_content(connection: sqlite3.Connection, reference: str, content: str) -> None:
    """Replace the JSON of an instruction."""
    query = """UPDATE main.instruction SET instruction = ?1, price = ?3, settlement_date = ?4
        WHERE reference = ?2"""
    connection.execute(
        declare(query, "instruction", text=2, changes="reference = ?2"),
        (compress(content), reference, *read_index_keys(content)[1:]),
    )


def rename(connection: sqlite3.Connection, reference: str, new: str, content: str) -> None:
    """Give an instruction that was never dispatched another reference. content: its JSON with that one."""
    query = """UPDATE instruction SET reference = ?, taken_back = ?, instruction = ?, exposure = ''
        WHERE reference = ?"""
    values = (new, cancellation_reference(new), compress(content), reference)
    connection.execute(declare(query, "instruction", text=4), values)
    touch_instructions(connection, (new,))


def touch_instructions(connection: sqlite3.Connection, names: Iterable[str]) -> None:
    """Give instructions new rowids, which the index follows. names: references, or ids of deliveries."""
    for name in names:
        if name.startswith("Y"):  # only instructions' ids begin with Y
            connection.execute(declare(_TOUCH, "instruction", text=1), (name[:REFERENCE_CHARACTERS],))


def list_of_firm(connection: sqlite3.Connection, lei: str) -> list[str]:
    """List the references of a firm's instructions, except archived ones."""
    query = "SELECT reference FROM main.instruction WHERE institution = ?"
    return [reference for (reference,) in fetch_all(connection, declare(query, "instruction"), lei)]


def delete(connection: sqlite3.Connection, reference: str) -> None:
    """Delete an instruction."""
    query = "DELETE FROM instruction WHERE reference = ?"
    connection.execute(declare(query, "instruction", text=1), (reference,))


def is_instructed(connection: sqlite3.Connection, reference: str) -> bool:
    """Return whether an instruction's stored standing is `instructed`, without loading the instruction."""
    query = "SELECT 1 FROM instruction WHERE reference = ? AND standing = 'instructed'"
    return bool(fetch_all(connection, declare(query, "instruction", text=1), reference))


def delete_destroyed(connection: sqlite3.Connection) -> None:
    """Delete the instructions that follow from the submissions listed in the temporary table `gone`."""
    query = "DELETE FROM instruction WHERE position IN (SELECT position FROM gone)"
    connection.execute(declare(query, "instruction"))


def list_without_trade(connection: sqlite3.Connection, lei: str, day: str) -> list[str]:
    """List an institution's instructions up to a trade date whose trades this node cannot read."""
    query = """SELECT reference FROM instruction WHERE institution = ?
        AND position NOT IN (SELECT position FROM said)
        AND expand(instruction) ->> '$.terms.trade_date' <= ?"""
    return [name for (name,) in fetch_all(connection, declare(query, "instruction said"), lei, day)]


def incomplete_trades(connection: sqlite3.Connection, lei: str, since: date | None = None) -> list[str]:
    """Return a firm's trades with an incomplete instruction, oldest first. since: of settlement."""
    query = "SELECT trade FROM instruction WHERE institution = ? AND standing = 'incomplete'"
    order = "GROUP BY trade ORDER BY MIN(position), trade"
    statement = declare(f"{query} AND settlement_date >= ? {order}", "instruction")
    return [trade for (trade,) in fetch_all(connection, statement, lei, since.isoformat() if since else "")]


def count_funds(connection: sqlite3.Connection, lei: str, trade: str) -> int:
    """Count the funds of a trade for which a firm has an instruction, except archived ones."""
    query = "SELECT COUNT(DISTINCT account) FROM main.instruction WHERE institution = ? AND trade = ?"
    return int(fetch_all(connection, declare(query, "instruction"), lei, trade)[0][0])


def find_uninstructed(connection: sqlite3.Connection, lei: str, trade: str) -> int | None:
    """Return the position since which a fund of a trade may lack a complete instruction, if any may."""
    query = """SELECT IIF(COUNT(*), MIN(position) FILTER (WHERE standing = 'incomplete'),
            (SELECT MIN(position) FROM main.outcome WHERE trade = ?2))
        FROM main.instruction WHERE institution = ?1 AND trade = ?2"""
    position: int | None = fetch_all(connection, declare(query, "instruction outcome"), lei, trade)[0][0]
    return position


def follows_incomplete(connection: sqlite3.Connection, reference: str) -> bool:
    """Return whether an instruction replaces one that was incomplete."""
    row = find_row(connection, reference)
    if row is None:
        return False
    query = """SELECT 1 FROM instruction WHERE institution = ? AND trade = ? AND account = ? AND number = ?
        AND +standing = 'incomplete'"""
    names = (row.institution, row.trade, row.account, row.number - 1)
    return bool(fetch_all(connection, declare(query, "instruction", text=2), *names))


def latest_position(connection: sqlite3.Connection, lei: str, trade: str) -> int:
    """Return the position of a trade's last result that led to a message to a custodian; -1 if none did."""
    query = "SELECT COALESCE(MAX(latest), -1) FROM instruction WHERE institution = ? AND trade = ?"
    return int(fetch_all(connection, declare(query, "instruction", text=2), lei, trade)[0][0])


def latest_result(connection: sqlite3.Connection, reference: str) -> str | None:
    """Return the JSON of the last result that led to a message about an instruction.

    If an amendment has given the trade another id, the result of its request stands for the cancellation's.
    """
    query = """SELECT outcome FROM instruction JOIN outcome ON outcome.trade = instruction.trade
        AND kind = 'result' AND outcome.position <= latest WHERE reference = ?
        AND (outcome.position = latest OR (status = 'CREQ' AND standing = 'cancelling'))
        ORDER BY outcome.position DESC, outcome.rowid DESC LIMIT 1"""
    statement = declare(query, "instruction outcome", text=1)
    return next((text for (text,) in fetch_all(connection, statement, reference)), None)


def delivery_states(connection: sqlite3.Connection, reference: str) -> list[int | None]:
    """Return DELIVERED of an instruction; an empty list if the instruction is unknown."""
    query = f"SELECT {DELIVERED} FROM instruction WHERE reference = ?"  # noqa: S608 - a constant
    statement = declare(query, "delivery instruction", text=1)
    return [state for (state,) in fetch_all(connection, statement, reference)]


def list_undelivered_trades(
    connection: sqlite3.Connection, lei: str, limit: int, only: str = ""
) -> list[str]:
    """List a firm's trades with an instruction in this node's delivery queue. only: a trade's id."""
    query = f"""SELECT DISTINCT instruction.trade FROM main.delivery
        CROSS JOIN main.instruction ON instruction.reference = substr(id, 1, {REFERENCE_CHARACTERS})
        WHERE delivered IS NULL AND NOT instr(id, '~') AND +institution = ?
        AND +standing = 'instructed' AND ? IN ('', instruction.trade) LIMIT ?
    """  # noqa: S608 - a constant
    rows = fetch_all(connection, declare(query, "delivery instruction"), lei, only, limit)
    return [trade for (trade,) in rows]


def is_cancelling(connection: sqlite3.Connection, reference: str) -> bool:
    """Return whether an instruction is being cancelled."""
    query = "SELECT 1 FROM instruction WHERE reference = ? AND standing = 'cancelling'"
    return bool(fetch_all(connection, declare(query, "instruction", text=1), reference))


def is_answered(connection: sqlite3.Connection, reference: str) -> bool:
    """Return whether a response of the custodian or SWIFT rules out another copy of a message.

    Any response to a cancellation counts for its instruction, which must not arrive after it.
    """
    query = """SELECT 1 FROM instruction WHERE (reference = ?1 OR taken_back = ?1) AND EXISTS (
        SELECT 1 FROM custodian_answer WHERE custodian_answer.institution = instruction.institution
        AND (about IN (?1, taken_back) OR about = instruction.reference AND standing = 'cancelled'))"""
    return bool(fetch_all(connection, declare(query, "instruction", text=1), reference))


def unanswered_cancellations(connection: sqlite3.Connection, before: int) -> list[tuple[str, str, int]]:
    """Return client, reference and time of each custodian's oldest open cancellation sent before a time."""
    query = """SELECT client, taken_back, MIN(delivered) FROM instruction
        CROSS JOIN delivery ON delivery.id > taken_back || '-' AND delivery.id < taken_back || '.'
        WHERE standing = 'cancelling' AND delivered < ? GROUP BY client"""
    return fetch_all(connection, declare(query, "instruction delivery"), before)


def list_cancelled_at(
    connection: sqlite3.Connection, clients: Iterable[str], since: int, first_day: date
) -> list[tuple[str, str]]:
    """List firm and reference of the instructions whose open cancellation has gone only to these clients.

    since: the earliest time of delivery. first_day: the earliest settlement date.
    """
    query = """SELECT institution, reference FROM instruction
        CROSS JOIN delivery ON delivery.id > taken_back || '-' AND delivery.id < taken_back || '.'
        WHERE standing = 'cancelling' AND settlement_date >= ?3 GROUP BY taken_back
        HAVING MIN(COALESCE(delivered, 0) >= ?2 AND client IN (SELECT value FROM json_each(?1)))"""
    values = (json.dumps(list(clients)), since, first_day.isoformat())
    return fetch_all(connection, declare(query, "instruction delivery"), *values)


def list_ended_with(connection: sqlite3.Connection, reasons: Iterable[str]) -> list[str]:
    """List the ended or kept instructions with one of these codes in an answer, except archived ones."""
    query = """SELECT reference FROM main.instruction WHERE standing IN ('refused', 'cancelled', 'kept')
        AND EXISTS (SELECT 1 FROM custodian_answer AS answered CROSS JOIN json_each(?)
            WHERE answered.institution = instruction.institution
            AND about IN (instruction.reference, taken_back) AND instr(answer, json_quote(value)))"""
    rows = fetch_all(connection, declare(query, "instruction"), json.dumps(list(reasons)))
    return [reference for (reference,) in rows]


def read_version(connection: sqlite3.Connection, reference: str, trade: str) -> list[tuple[str, str]]:
    """Return what an exposure depends on: the instruction's standing, if any, and its trade's last result."""
    query = """SELECT (SELECT standing FROM instruction WHERE reference = ?1), (
        SELECT position || ' ' || (SELECT finality FROM decided WHERE position = outcome.position)
        FROM outcome WHERE trade = ?2 ORDER BY position DESC LIMIT 1)"""
    return fetch_all(connection, declare(query, "decided instruction outcome", text=(1, 2)), reference, trade)
