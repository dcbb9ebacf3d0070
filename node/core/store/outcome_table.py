"""Writes and queries the table `outcome`: the receipts, rejections and results of the matching."""

import json
import sqlite3
from collections.abc import Iterable, Iterator

from canonical.derived_references import DERIVED_GLOB
from canonical.guest_ids import GUEST_PREFIX
from canonical.result import OUTCOME, AnyOutcome, FundState, Result
from node.core.store.bundle_names import NUMBER_MAX, Series
from node.core.store.compression import compress
from node.core.store.connections import fetch_all
from node.core.store.history import iter_range
from node.core.store.statements import declare

NO_REVISION = ""
"""The column `agreed` of a result that starts no revision of an agreed trade."""
NO_RECORD = "null"
"""The column `agreed` of a revision whose figures are not available, as after destroying a day."""
HAS_LATER_RESULT = """EXISTS (
    SELECT 1 FROM outcome WHERE outcome.trade = instruction.trade AND outcome.position > instruction.position)
"""
"""SQL condition on a row of `instruction`."""

_REPLACES = "instr(expand(submission), '\"replaces\":') > 0"  # JSON escapes the quotes within text


def insert(
    connection: sqlite3.Connection, outcome: AnyOutcome, text: bytes, agreed: str | None = None
) -> None:
    """Store an outcome. text: its canonical bytes. agreed: of a result, see the schema."""
    of_trade = (outcome.trade, outcome.status.value) if isinstance(outcome, Result) else (None, None)
    # A member's statement about a destroyed day may already have used this id.
    query = "INSERT INTO main.outcome VALUES (?, ?, ?, ?, ?, ?, ?) ON CONFLICT (id) DO NOTHING"
    statement = declare(query, "outcome", text=(1, 4), only_at=2, changes="id = ?1")
    connection.execute(
        statement, (outcome.id, outcome.position, outcome.kind, *of_trade, text.decode(), compress(agreed))
    )


def set_agreed(connection: sqlite3.Connection, result_id: str, agreed: str) -> None:
    """Add the record of an agreed trade to a result that an earlier release stored."""
    query = "UPDATE main.outcome SET agreed = ? WHERE id = ?"
    connection.execute(declare(query, "outcome", text=2, changes="id = ?2"), (compress(agreed), result_id))


def list_agreed(connection: sqlite3.Connection, trade: str, upto: int) -> list[tuple[str | None, str]]:
    """List a trade's records up to a position, the latest first; of earlier releases, the results instead."""
    query = """SELECT expand(agreed), IIF(agreed IS NULL, outcome, ''), position, rowid FROM outcome
        WHERE trade = ? AND position <= ? AND agreed IS NOT '' ORDER BY position DESC, rowid DESC"""
    statement = declare(query, "outcome", text=1)
    return [(record, text) for record, text, *_ in fetch_all(connection, statement, trade, upto)]


def delete_destroyed(connection: sqlite3.Connection) -> None:
    """Delete the outcomes of the submissions in the temporary table `gone`, and records of their figures."""
    statement = declare("DELETE FROM outcome WHERE position IN (SELECT position FROM gone)", "outcome")
    connection.execute(statement)
    query = f"""UPDATE outcome SET agreed = '{NO_RECORD}' WHERE position > (SELECT MIN(position) FROM gone)
        AND EXISTS (
            SELECT 1 FROM json_each(NULLIF(expand(agreed), ''), '$.groups') AS parts,
                json_each(parts.value, '$.sources') AS message
            WHERE message.value ->> 'raw' IN (SELECT source FROM gone))"""  # noqa: S608 - a constant
    connection.execute(declare(query, "outcome"))


def find(connection: sqlite3.Connection, outcome_id: str) -> AnyOutcome | None:
    """Return the outcome with an id."""
    query = "SELECT outcome FROM outcome WHERE id = ?"
    return next(_outcomes(connection, declare(query, "outcome", text=1), outcome_id), None)


def find_text(connection: sqlite3.Connection, outcome_id: str) -> tuple[int, str] | None:
    """Return an outcome's position and its unparsed JSON."""
    return next(
        iter(
            fetch_all(
                connection,
                declare("SELECT position, outcome FROM outcome WHERE id = ?", "outcome", text=1),
                outcome_id,
            )
        ),
        None,
    )


def find_with_finality(
    connection: sqlite3.Connection, outcome_id: str
) -> list[tuple[AnyOutcome, bytes, str]]:
    """Return the outcome with an id, if there is one, with the key id and finality of its entry."""
    query = "SELECT outcome, key_id, finality FROM outcome JOIN decided USING (position) WHERE id = ?"
    statement = declare(query, "outcome decided", text=1)
    return [
        (OUTCOME.validate_json(text), *rest) for text, *rest in fetch_all(connection, statement, outcome_id)
    ]


def outcomes_at(connection: sqlite3.Connection, position: int) -> list[AnyOutcome]:
    """Return the outcomes of an entry, in order."""
    query = "SELECT outcome FROM outcome WHERE position = ? ORDER BY rowid"
    return list(_outcomes(connection, declare(query, "outcome", position=1, only_at=1), position))


def records_at(connection: sqlite3.Connection, position: int) -> dict[str, str | None]:
    """Return the column `agreed` of an entry's outcomes, by id."""
    query = "SELECT id, expand(agreed) FROM outcome WHERE position = ?"
    return dict(fetch_all(connection, declare(query, "outcome", position=1), position))


def results_at(connection: sqlite3.Connection, position: int) -> list[AnyOutcome]:
    """Return the results of an entry, in order."""
    query = "SELECT outcome FROM outcome WHERE position = ? AND kind = 'result' ORDER BY rowid"
    return list(_outcomes(connection, declare(query, "outcome", position=1, only_at=1), position))


def trade_at(connection: sqlite3.Connection, position: int) -> str:
    """Return the id of a trade that an entry has a result for; empty if it has none."""
    query = "SELECT trade FROM outcome WHERE position = ? AND trade IS NOT NULL LIMIT 1"
    statement = declare(query, "outcome", position=1, only_at=1)
    return next((trade for (trade,) in fetch_all(connection, statement, position)), "")


def released_with_key(connection: sqlite3.Connection, key_id: bytes) -> list[tuple[AnyOutcome, bool]]:
    """Return the released outcomes under a day secret in order, each with whether it is provisional."""
    query = """SELECT outcome, kind = 'result' AND finality = 'provisional'
        FROM outcome JOIN decided USING (position)
        WHERE key_id = ? AND (kind <> 'result' OR finality IN ('final', 'provisional'))
        ORDER BY position, outcome.rowid"""
    statement = declare(query, "outcome decided", key_id=1)
    return [
        (OUTCOME.validate_json(text), bool(flag)) for text, flag in fetch_all(connection, statement, key_id)
    ]


def released_results(
    connection: sqlite3.Connection,
    trade: str,
    other: str | None = None,
    after: int = -1,
    *,
    provisional: bool = True,
) -> list[Result]:
    """Return a trade's released results after a position, in order. other: a second id of the trade."""
    query = """SELECT outcome, position, rowid FROM outcome
        WHERE trade IN (?, ?) AND kind = 'result' AND position > ?
        AND (SELECT finality FROM decided WHERE position = outcome.position) IN ('final', ?)
        ORDER BY position, rowid"""
    statement = declare(query, "outcome decided", text=(1, 2))
    return list(
        _results(connection, statement, trade, other, after, "provisional" if provisional else "final")
    )


def released_naming(
    connection: sqlite3.Connection, trade: str, source: str
) -> Iterator[tuple[AnyOutcome, str]]:
    """Return the released results that name a client's message, with their finality, the latest first."""
    query = """SELECT outcome, (SELECT finality FROM decided WHERE position = outcome.position) AS finality,
        position, rowid FROM outcome WHERE id IN (
            SELECT id FROM outcome WHERE trade = ?1
            UNION ALL SELECT id FROM outcome WHERE status IN ('CANC', 'CANA')
            UNION ALL SELECT id FROM outcome WHERE position IN (SELECT position FROM said WHERE source = ?2))
        AND kind = 'result' AND instr(outcome, ?2) AND finality IN ('final', 'provisional')
        ORDER BY position DESC, rowid DESC"""
    statement = declare(query, "decided outcome said", text=(1, 2))
    return (
        (OUTCOME.validate_json(row[0]), row[1]) for row in fetch_all(connection, statement, trade, source)
    )


def previous_result(connection: sqlite3.Connection, result: Result) -> Result | None:
    """Return the last result of the same trade at an earlier position."""
    query = """SELECT outcome, position FROM outcome WHERE trade = ? AND kind = 'result' AND position < ?
        ORDER BY position DESC LIMIT 1"""
    return next(_results(connection, declare(query, "outcome", text=1), result.trade, result.position), None)


def last_result_naming(
    connection: sqlite3.Connection, result: Result, accounts: Iterable[str]
) -> Result | None:
    """Return the trade's last result, up to this one, that names a fund with one of these account codes."""
    query = """SELECT outcome FROM outcome WHERE trade = ? AND kind = 'result' AND position <= ? AND EXISTS (
            SELECT 1 FROM json_each(outcome, '$.funds')
            WHERE json_extract(value, '$.account.code') IN (SELECT value FROM json_each(?)))
        ORDER BY position DESC LIMIT 1"""
    codes = json.dumps(sorted(accounts))
    statement = declare(query, "outcome", text=1)
    return next(_results(connection, statement, result.trade, result.position, codes), None)


def change_request_before(connection: sqlite3.Connection, trade: str, source: str) -> Result | None:
    """Return the trade's last result before a client's message, if that result requests a change."""
    query = """SELECT outcome FROM (
            SELECT outcome, status, position, rowid FROM outcome WHERE trade = ?1 AND kind = 'result'
            AND (status <> 'CREQ' OR json_extract(outcome, '$.change') IS NOT NULL)
            AND position < (SELECT MIN(position) FROM said WHERE source = ?2 AND fault IS NULL)
            ORDER BY position DESC, rowid DESC LIMIT 1)
        WHERE status = 'CREQ'
    """
    return next(_results(connection, declare(query, "outcome said", text=(1, 2)), trade, source), None)


def funds_before(connection: sqlite3.Connection, result: Result) -> Iterator[FundState]:
    """Return the last state of each fund in the trade's earlier results, by account."""
    # With a single MAX, SQLite takes the other columns from the row that has the maximum.
    query = """SELECT fund.value, MAX(position) FROM outcome, json_each(outcome.outcome, '$.funds') AS fund
        WHERE trade = ? AND outcome.kind = 'result' AND position < ?
        GROUP BY json_extract(fund.value, '$.account') ORDER BY json_extract(fund.value, '$.account')"""
    rows = fetch_all(connection, declare(query, "outcome", text=1), result.trade, result.position)
    return (FundState.model_validate_json(text) for text, _ in rows)


def was_agreed_before(connection: sqlite3.Connection, result: Result) -> bool:
    """Return whether both sides agreed on the trade before a result, with or without its third party."""
    query = """SELECT 1 FROM outcome WHERE trade = ? AND kind = 'result' AND position < ?
        AND (status = 'MAGR' OR agreed IS NOT '' AND outcome GLOB '*waiting*'
            AND outcome ->> '$.waiting' IS NOT NULL) LIMIT 1"""
    return bool(fetch_all(connection, declare(query, "outcome", text=1), result.trade, result.position))


def agreeing_positions(
    connection: sqlite3.Connection, trade: str, other: str | None, source: str
) -> list[int]:
    """Return where a trade was agreed under either id, or a client's message stands, the latest first."""
    query = """SELECT position FROM outcome WHERE trade IN (?, ?) AND status = 'MAGR'
        UNION SELECT position FROM said WHERE source = ? ORDER BY position DESC"""
    statement = declare(query, "outcome said", text=(1, 2, 3))
    return [position for (position,) in fetch_all(connection, statement, trade, other, source)]


def last_block_reference(connection: sqlite3.Connection, trade: str, author: str) -> list[str]:
    """Return the last reference that a side gave the block of a trade, if it gave any."""
    query = """SELECT source.value ->> '$.reference'
        FROM outcome JOIN json_each(outcome.outcome, '$.block.sources') AS source
        WHERE trade = ? AND outcome.kind = 'result' AND source.value ->> '$.author' = ?
        AND source.value ->> '$.reference' <> source.value ->> '$.raw'
        AND source.value ->> '$.reference' NOT GLOB ? ORDER BY position DESC LIMIT 1"""
    rows = fetch_all(connection, declare(query, "outcome", text=1), trade, author, DERIVED_GLOB)
    return [name for (name,) in rows]


def filter_assigned_trades(connection: sqlite3.Connection, institution: str, trades: set[str]) -> list[str]:
    """Return those of an institution's trades that have an assignment or a reminder, the latest first."""
    query = """SELECT trade FROM word WHERE saying IN ('taken', 'reminder') AND ?1 IN (broker, investor)
        AND trade IN (SELECT value FROM json_each(?2)) GROUP BY trade ORDER BY MAX(position) DESC"""
    return [trade for (trade,) in fetch_all(connection, query, institution, json.dumps(list(trades)))]


def released_mismatches(connection: sqlite3.Connection, trades: list[str]) -> Iterator[Result]:
    """Return the released results of some trades that report a mismatch, in order."""
    query = """SELECT outcome, position FROM outcome
        WHERE trade IN (SELECT value FROM json_each(?)) AND kind = 'result' AND status = 'MISM'
        AND (SELECT finality FROM decided WHERE position = outcome.position) IN ('final', 'provisional')
        ORDER BY position"""
    return _results(connection, declare(query, "outcome decided", texts=1), json.dumps(trades))


def list_cancellations(connection: sqlite3.Connection, trade: str) -> list[int]:
    """List the positions at which one side alone has cancelled its messages about a trade."""
    query = "SELECT position FROM outcome WHERE trade = ? AND status = 'CANC'"
    return [position for (position,) in fetch_all(connection, declare(query, "outcome", text=1), trade)]


def list_cancellations_naming(connection: sqlite3.Connection, source: str, before: int) -> list[Result]:
    """List the cancellations by one side, before a position, of trades that had a client's message."""
    query = """SELECT outcome FROM outcome WHERE status IN ('CANC', 'CANA') AND status <> 'CANA'
        AND +position > (SELECT MIN(position) FROM said WHERE source = ?1) AND +position < ?2
        AND instr(outcome, ?1)"""  # the first condition is that of a small partial index
    return list(_results(connection, declare(query, "outcome said", text=1), source, before))


def list_unreleased(connection: sqlite3.Connection, *, disputed: bool) -> list[tuple[str, int]]:
    """Return the trades whose last result awaits the other node, or is disputed, with its ledger time."""
    # The conditions repeat those of the partial indexes on `decided`.
    which = (
        "finality = 'disputed'" if disputed else "finality IN ('open', 'provisional') AND finality = 'open'"
    )
    query = f"""SELECT trade,
            (SELECT time FROM main.archive WHERE first <= position ORDER BY first DESC LIMIT 1)
        FROM decided CROSS JOIN outcome USING (position) WHERE {which} AND +trade IS NOT NULL
        AND NOT EXISTS (SELECT 1 FROM outcome AS later
            WHERE later.trade = outcome.trade AND later.position > outcome.position)
    """  # noqa: S608 - constants
    return fetch_all(connection, declare(query, "decided outcome"))


def iter_answers(connection: sqlite3.Connection, upto: int) -> sqlite3.Cursor:
    """Iterate over receipts and rejections up to a position: position, JSON, whether the entry replaces."""
    query = f"""SELECT position, outcome, {_REPLACES} FROM said JOIN outcome USING (position)
        WHERE outcome.kind <> 'result' AND position <= ? ORDER BY position"""  # noqa: S608 - a constant
    return connection.execute(declare(query, "said outcome"), (upto,))


def iter_results_by_trade(connection: sqlite3.Connection, upto: int) -> sqlite3.Cursor:
    """Iterate over results up to a position: position, JSON, the entry's sender, whether it replaces."""
    query = f"""SELECT position, outcome, sender, {_REPLACES} FROM outcome JOIN said USING (position)
        WHERE trade IS NOT NULL AND position <= ? ORDER BY trade, position, outcome.rowid"""  # noqa: S608 - a constant
    return connection.execute(declare(query, "outcome said"), (upto,))


def first_position(connection: sqlite3.Connection, trade: str) -> int | None:
    """Return the position of a trade's first outcome."""
    query = "SELECT position FROM outcome WHERE trade = ? ORDER BY position LIMIT 1"
    return next((one for (one,) in fetch_all(connection, declare(query, "outcome", text=1), trade)), None)


def last_position(connection: sqlite3.Connection, trade: str) -> int | None:
    """Return the position of a trade's last outcome."""
    query = "SELECT MAX(position) FROM outcome WHERE trade = ?"
    [(position,)] = fetch_all(connection, declare(query, "outcome", text=1), trade)
    return None if position is None else int(position)


def results_with_finality(connection: sqlite3.Connection, trade: str) -> Iterator[tuple[str, str]]:
    """Yield JSON and finality of a trade's results, the latest first."""
    query = """SELECT outcome, (SELECT finality FROM decided WHERE position = outcome.position),
        position, rowid FROM outcome WHERE trade = ? AND kind = 'result'
        ORDER BY position DESC, rowid DESC LIMIT ? OFFSET ?"""
    statement = declare(query, "decided outcome", text=1)
    # The last one usually suffices, and a block that is confirmed fund by fund has hundreds.
    for limit, offset in ((1, 0), (-1, 1)):
        for text, finality, *_ in fetch_all(connection, statement, trade, limit, offset):
            yield text, finality


def is_final(connection: sqlite3.Connection, trade: str) -> bool:
    """Return whether a trade's last result is final, if it has any."""
    query = """SELECT (SELECT finality FROM decided WHERE position = outcome.position), position FROM outcome
        WHERE trade = ? AND kind = 'result' ORDER BY position DESC LIMIT 1"""
    rows = fetch_all(connection, declare(query, "decided outcome", text=1), trade)
    return not rows or rows[0][0] == "final"


def result_texts_before(
    connection: sqlite3.Connection, trade: str, other: str | None, position: int
) -> list[str]:
    """Return the JSON of a trade's results before a position, in order. other: a second id of the trade."""
    query = """SELECT outcome, position, rowid FROM outcome
        WHERE trade IN (?, ?) AND kind = 'result' AND position < ? ORDER BY position, rowid"""
    statement = declare(query, "outcome", text=(1, 2))
    return [row[0] for row in fetch_all(connection, statement, trade, other, position)]


def agreed_texts_before(connection: sqlite3.Connection, trade: str, position: int) -> list[str]:
    """Return the JSON of a trade's results before a position that have the status match agreed."""
    query = (
        "SELECT outcome FROM outcome WHERE trade = ? AND kind = 'result' AND status = 'MAGR' AND position < ?"
    )
    return [text for (text,) in fetch_all(connection, declare(query, "outcome", text=1), trade, position)]


def was_agreed_late(connection: sqlite3.Connection, trade: str) -> bool:
    """Return whether any result of a trade has `agreed_late`."""
    query = """SELECT 1 FROM outcome
        WHERE trade = ? AND kind = 'result' AND instr(outcome, '"agreed_late":true')"""
    return bool(fetch_all(connection, declare(query, "outcome", text=1), trade))


def list_guest_results(connection: sqlite3.Connection, first: int, last: int) -> list[tuple[str, int, int]]:
    """List trade and position of guests' results in a range, each with whether it awaits an attestation."""
    query = """SELECT trade, position, finality IN ('open', 'provisional')
        FROM outcome JOIN decided USING (position) WHERE position BETWEEN ?1 AND ?2 AND kind = 'result'
        AND instr(outcome, ?3)
        AND (instr(outcome ->> 'broker', ?3) = 1 OR instr(outcome ->> 'investor', ?3) = 1)
        ORDER BY position"""
    statement = declare(query, "outcome decided")
    return list(iter_range(connection, Series.POSITION, (first, last), statement, GUEST_PREFIX))


def trades_final_since(connection: sqlite3.Connection, position: int) -> list[str]:
    """Return the trades that have a final result from a position on."""
    query = """SELECT DISTINCT trade FROM outcome JOIN decided USING (position)
        WHERE kind = 'result' AND finality = 'final' AND position BETWEEN ? AND ?"""
    return sorted(
        {
            trade
            for (trade,) in iter_range(
                connection, Series.POSITION, (position, NUMBER_MAX), declare(query, "outcome decided")
            )
        }
    )


def last_status(connection: sqlite3.Connection, trade: str) -> str | None:
    """Return the status of a trade's last result, released or not."""
    query = """SELECT status, position FROM outcome WHERE trade = ? AND kind = 'result'
        ORDER BY position DESC LIMIT 1"""
    statement = declare(query, "outcome", text=1)
    return next((status for status, _ in fetch_all(connection, statement, trade)), None)


def last_row(connection: sqlite3.Connection) -> int:
    """Return the row id of the live store's newest outcome; 0 if it has none."""
    query = "SELECT COALESCE(MAX(rowid), 0) FROM main.outcome"
    return int(fetch_all(connection, declare(query, "outcome"))[0][0])


def _results(connection: sqlite3.Connection, query: str, *values: object) -> Iterator[Result]:
    return (one for one in _outcomes(connection, query, *values) if isinstance(one, Result))


def _outcomes(connection: sqlite3.Connection, query: str, *values: object) -> Iterator[AnyOutcome]:
    """Run a query now; parse each row's first column only when it is needed."""
    return (OUTCOME.validate_json(row[0]) for row in fetch_all(connection, query, *values))


def count_allocations(connection: sqlite3.Connection, positions: Iterable[int]) -> dict[int, int]:
    """Count the funds in the results at each of these positions. Archived trades are left out."""
    query = """SELECT position, SUM(outcome ->> '$.funds_total') FROM main.outcome
        WHERE position IN (SELECT value FROM json_each(?)) AND kind = 'result' GROUP BY position"""
    return dict(fetch_all(connection, declare(query, "outcome"), json.dumps(list(positions))))


def is_rejected_at(connection: sqlite3.Connection, position: int) -> bool:
    """Return whether matching has rejected the submission at a position."""
    query = "SELECT 1 FROM outcome WHERE position = ? AND kind = 'rejection'"
    return bool(fetch_all(connection, declare(query, "outcome", position=1), position))


def list_cancelled_at(connection: sqlite3.Connection, position: int) -> list[str]:
    """List the trades that the submission at a position has cancelled."""
    query = "SELECT DISTINCT trade FROM outcome WHERE position = ? AND status IN ('CANC', 'CANA')"
    return [trade for (trade,) in fetch_all(connection, declare(query, "outcome", position=1), position)]


def list_dates_and_isins(connection: sqlite3.Connection, trade: str, party: str) -> list[tuple[str, str]]:
    """List each trade date and ISIN that a party's trade has had."""
    query = """SELECT DISTINCT outcome ->> '$.terms.trade_date', outcome ->> '$.terms.instrument.isin'
        FROM outcome WHERE trade = ?1 AND ?2 IN (outcome ->> '$.broker', outcome ->> '$.investor')"""
    return fetch_all(connection, declare(query, "outcome", text=1), trade, party)
