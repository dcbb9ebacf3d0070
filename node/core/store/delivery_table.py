"""Writes and queries the tables `delivery` and `unwritten`: the durable queue of messages to clients.

Times are microseconds since 1970, UTC.

A backup client gets nothing while its institution submits through another SP. Its deliveries are held back:
they count as delivered just before they were queued, so nothing waits. Once the institution turns to this SP,
those of the business day are released, as the other SP may not have had time to deliver them.
"""

import json
import sqlite3
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import closing
from itertools import islice
from typing import Any, NamedTuple

from adapters.clock import epoch_microseconds
from node.core.store import attempt_table
from node.core.store.archived_days import ArchivedDayReader
from node.core.store.bundle_names import MINUTE, NUMBER_MAX, Series
from node.core.store.compression import compress
from node.core.store.destroyed_rows import destroy_rows
from node.core.store.history import fetch_range, iter_range, recall_answers
from node.core.store.statements import declare
from node.core.store.store import fetch_all

HELD_BACK = "delivered IS queued - 1"
"""SQL condition: the delivery is held back, so the client has not had it."""
WITHDRAWN = "withdrawn"
"""The status of a custodian's message or a copy that was taken out of the queue. It is held back for good."""
REPEATED_UPTO = "told again"
"""The setting that names the last delivery that a client may have had from a lost node."""

AGAIN = "~"  # only in the id of a resend, before its time, and of a rewritten copy, before a letter
_WAITING = f"""delivered IS NULL AND {attempt_table.NOT_HELD} AND (kind <> 'result'
    OR NOT EXISTS (SELECT 1 FROM alarm WHERE key GLOB 'diverged/*' AND cleared IS NULL))"""  # noqa: S608 - a constant
"""SQL condition: the delivery can go out. Results wait while another node has signed another ledger."""
_ANSWERS = (
    f"FROM delivery JOIN submission USING (source, client) WHERE client = ? AND kind <> 'copy' AND {_WAITING}"
)
ABOUT = """source IN (
    SELECT source FROM said JOIN reference USING (position) WHERE reference.reference = ?3
    UNION SELECT source FROM refused WHERE reference = ?3)
    OR status LIKE '% instruction' AND id > ?3 || '-' AND id < ?3 || '.'
    OR status NOT LIKE '% instruction'
        AND source IN (SELECT source FROM swift_message WHERE client = ?1 AND reference = ?3)"""
"""SQL condition: the reference is of the client's message, of an instruction, or of an answer by SWIFT."""


class DeliveryKeys(NamedTuple):
    """A delivery's place in the queue, and the outcome and the client's message that it is about."""

    number: int
    client: str
    outcome: str
    source: str


class DispatchedRow(NamedTuple):
    """A delivery to a custodian. raw: empty if its day is archived."""

    id: str
    client: str
    outcome: str
    source: str
    raw: bytes
    is_done: bool


class UnsentCopy(NamedTuple):
    """A delivery about another sender's message. position: of the entry that it reports.

    is_of_counterparty: it is a drop copy, or copies one of that firm's messages.
    is_waiting: it is not held back.
    """

    number: int
    id: str
    outcome: str
    status: str
    source: str
    position: int
    is_of_counterparty: bool
    is_waiting: bool


def insert(connection: sqlite3.Connection, row: tuple[object, ...]) -> None:
    """Queue a delivery unless its id is known. row: the table's columns from `id` to `delivered`."""
    query = """INSERT INTO delivery (id, client, kind, outcome, status, source, bytes, queued, delivered)
        VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?) ON CONFLICT (id) DO NOTHING"""
    connection.execute(declare(query, "delivery", text=(1, 6)), (*row[:6], compress(row[6]), *row[7:]))


def insert_unless_repeated(connection: sqlite3.Connection, row: tuple[object, ...], pattern: str) -> None:
    """Queue like `insert`, unless the previous answer to the client's message matches a GLOB pattern.

    The previous answer is found by ledger position, so that a replay leaves out the same answers.
    """
    query = """INSERT INTO delivery (id, client, kind, outcome, status, source, bytes, queued, delivered)
        SELECT ?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9 WHERE NOT IFNULL((
            SELECT status = ?5 AND CAST(expand(bytes) AS TEXT) GLOB ?10 FROM delivery WHERE number = (
                SELECT number FROM delivery CROSS JOIN outcome ON outcome.id = delivery.outcome
                WHERE source = ?6 AND +client = ?2 AND delivery.kind <> 'copy' AND NOT instr(delivery.id, '~')
                    AND position <= (SELECT position FROM outcome WHERE id = ?4)
                ORDER BY position DESC, number DESC LIMIT 1)), 0)
        ON CONFLICT (id) DO NOTHING"""
    statement = declare(query, "delivery outcome", text=(1, 6))
    connection.execute(statement, (*row[:6], compress(row[6]), *row[7:], pattern))


def mark_delivered(connection: sqlite3.Connection, rows: Iterable[tuple[int, int]]) -> None:
    """Mark deliveries as done. rows: the time and the number of each."""
    query = "UPDATE delivery SET delivered = ? WHERE number = ?"
    connection.executemany(declare(query, "delivery", delivery=2), rows)


def acknowledge(connection: sqlite3.Connection, client: str, number: int) -> None:
    """Mark a client's deliveries up to a number as done."""
    query = "UPDATE delivery SET delivered = ? WHERE client = ? AND delivered IS NULL AND number <= ?"
    connection.execute(declare(query, "delivery"), (epoch_microseconds(), client, number))


def mark_all_delivered(connection: sqlite3.Connection) -> None:
    """Mark all waiting deliveries as done, without sending them."""
    query = "UPDATE delivery SET delivered = ? WHERE delivered IS NULL"
    connection.execute(declare(query, "delivery"), (epoch_microseconds(),))


def held_back_at(queued: int) -> int:
    """Return the delivery time that marks a delivery as held back."""
    return queued - 1


def hold_back(connection: sqlite3.Connection, clients: Sequence[str]) -> None:
    """Hold back the waiting deliveries of backup clients, except answers to their own messages."""
    query = """UPDATE delivery SET delivered = queued - 1
        WHERE client IN (SELECT value FROM json_each(?)) AND delivered IS NULL AND source NOT IN (
            SELECT source FROM submission WHERE submission.client = delivery.client)"""
    connection.execute(declare(query, "delivery submission"), (json.dumps(clients),))


def release_held_back(connection: sqlite3.Connection, clients: Sequence[str], key_id: bytes) -> None:
    """Queue the held-back deliveries about submissions under a day secret."""
    held = """SELECT number FROM delivery WHERE client IN (SELECT value FROM json_each(?))
        AND delivered = queued - 1 AND sealed_key IS NULL AND status <> 'withdrawn'
        AND source IN (SELECT source FROM said WHERE key_id = ?) ORDER BY number"""
    # Renumber each, so that a client that resumes after its last answer still finds it.
    release = """UPDATE delivery SET delivered = NULL, number = (SELECT MAX(number) + 1 FROM delivery)
        WHERE number = ?"""
    connection.executemany(
        declare(release, "delivery", delivery=1),
        fetch_all(connection, declare(held, "delivery said", key_id=2), json.dumps(clients), key_id),
    )


def keep_back(connection: sqlite3.Connection, ids: Iterable[str]) -> None:
    """Hold back some waiting deliveries until `release_kept`."""
    query = "UPDATE delivery SET delivered = queued - 1 WHERE id = ? AND delivered IS NULL"
    connection.executemany(declare(query, "delivery", text=1), [(one,) for one in ids])


def find_copied_results(connection: sqlite3.Connection, numbers: Sequence[int]) -> dict[int, str]:
    """Return the id of the result behind each of some deliveries that is a copy of one."""
    query = """SELECT number, outcome FROM json_each(?) CROSS JOIN delivery ON number = value
        WHERE kind = 'copy' AND outcome <> '' """
    return dict(fetch_all(connection, declare(query, "delivery"), json.dumps(numbers)))


def list_waiting_copies(connection: sqlite3.Connection, client: str, outcome: str) -> list[str]:
    """List the ids of a client's waiting copies of one result, without instructions."""
    query = """SELECT id FROM delivery WHERE client = ? AND delivered IS NULL AND +outcome = ?
        AND kind = 'copy' AND status NOT GLOB '* instruction'"""
    return [one for (one,) in fetch_all(connection, declare(query, "delivery"), client, outcome)]


def release_kept(connection: sqlite3.Connection, ids: Iterable[str]) -> None:
    """Put held-back deliveries at the end of their queue, in this order."""
    query = f"""UPDATE delivery SET delivered = NULL, number = (SELECT MAX(number) + 1 FROM delivery)
        WHERE id = ? AND {HELD_BACK} AND sealed_key IS NULL AND status <> '{WITHDRAWN}'"""  # noqa: S608 - constants
    connection.executemany(declare(query, "delivery", text=1), [(one,) for one in ids])


def release_restored(connection: sqlite3.Connection, after: int) -> None:
    """Queue the deliveries after a number that a restore made from the ledger and marked as done."""
    # Skip the node's own rejections, which were delivered immediately.
    query = """UPDATE delivery SET delivered = NULL
        WHERE number > ? AND delivered = queued AND (kind = 'copy' OR outcome <> '')"""
    connection.execute(declare(query, "delivery"), (after,))


def list_queued(connection: sqlite3.Connection) -> list[tuple[str, str]]:
    """Return the reference and outcome id of each undelivered message to a custodian."""
    query = """SELECT DISTINCT substr(id, 1, instr(id, '-') - 1), outcome FROM delivery
        WHERE delivered IS NULL AND status GLOB '* instruction'"""
    return fetch_all(connection, declare(query, "delivery"))


def list_queued_between(connection: sqlite3.Connection, after: int, upto: int, limit: int) -> list[Any]:
    """Return number, reference and outcome id of the first undelivered messages to custodians in a range."""
    query = """SELECT number, substr(id, 1, instr(id, '-') - 1), outcome FROM delivery
        WHERE number > ? AND number <= ? AND delivered IS NULL AND status GLOB '* instruction'
        ORDER BY number LIMIT ?"""
    return fetch_all(connection, declare(query, "delivery"), after, upto, limit)


def list_new_after(connection: sqlite3.Connection, client: str, after: int, limit: int) -> list[Any]:
    """Return number and reference of a custodian's undelivered new instructions after a number."""
    query = """SELECT number, substr(id, 1, instr(id, '-') - 1) FROM delivery
        WHERE client = ? AND delivered IS NULL AND number > ? AND status = 'new instruction'
        ORDER BY number LIMIT ?"""
    return fetch_all(connection, declare(query, "delivery"), client, after, limit)


def list_dispatched(connection: sqlite3.Connection, reference: str) -> list[DispatchedRow]:
    """List the deliveries of a message to custodians, without an operator's resends or withdrawn ones."""
    query = """SELECT id, client, outcome, source, expand(bytes), delivered IS NOT NULL FROM delivery
        WHERE id > ?1 || '-' AND id < ?1 || '.' AND NOT instr(id, '~') AND status <> 'withdrawn'
        ORDER BY id"""
    return [
        DispatchedRow(*row) for row in fetch_all(connection, declare(query, "delivery", text=1), reference)
    ]


def skip_repetition(connection: sqlite3.Connection, reference: str) -> None:
    """Count a replayed message to a custodian as delivered by the former host."""
    query = """UPDATE delivery SET delivered = queued + 1 WHERE id > ?1 || '-' AND id < ?1 || '.'
        AND delivered IS NULL"""
    connection.execute(declare(query, "delivery", text=1), (reference,))


def mark_withdrawn(connection: sqlite3.Connection, reference: str) -> None:
    """Take a message to a custodian out of the queue. Its rows stay, so that no number is used twice."""
    query = """UPDATE delivery SET delivered = queued - 1, status = ?2
        WHERE id > ?1 || '-' AND id < ?1 || '.'"""
    connection.execute(declare(query, "delivery", text=1), (reference, WITHDRAWN))


def list_unsent_copies(connection: sqlite3.Connection, client: str) -> list[UnsentCopy]:
    """List what a client has not had of the ledger, except instructions and answers to its own messages."""
    query = f"""SELECT number, id, outcome, status, source,
            COALESCE((SELECT position FROM outcome WHERE id = delivery.outcome),
                (SELECT MAX(position) FROM said WHERE source = delivery.source), -1),
            '' IN (outcome, source) AND id NOT GLOB '*-staff-[0-9]*', delivered IS NULL
        FROM delivery WHERE client = ?1 AND (delivered IS NULL OR {HELD_BACK}) AND (kind = 'copy'
            OR outcome <> '' AND status NOT GLOB '* instruction'
            AND NOT EXISTS (SELECT 1 FROM submission WHERE source = delivery.source AND client = ?1))
        ORDER BY number"""  # noqa: S608 - a constant
    statement = declare(query, "delivery outcome said submission")
    return [UnsentCopy(*row) for row in fetch_all(connection, statement, client)]


def withdraw_copies(connection: sqlite3.Connection, numbers: Iterable[int]) -> None:
    """Take deliveries out of the queue, and drop their contents."""
    query = "UPDATE delivery SET delivered = queued - 1, status = ?, bytes = x'' WHERE number = ?"
    connection.executemany(declare(query, "delivery", delivery=2), [(WITHDRAWN, one) for one in numbers])
    attempt_table.delete_finished(connection)


def is_delivered(connection: sqlite3.Connection, delivery_id: str) -> bool:
    """Return whether the client has had the delivery with an id."""
    query = "SELECT 1 FROM delivery WHERE id = ? AND delivered >= queued"
    return bool(fetch_all(connection, declare(query, "delivery", text=1), delivery_id))


def delete_never_sent(connection: sqlite3.Connection, reference: str) -> None:
    """Delete the deliveries that a replay has made of a message to a custodian that never left."""
    query = """DELETE FROM delivery WHERE id > ?1 || '-' AND id < ?1 || '.'
        AND (delivered IS NULL OR delivered = queued)"""
    connection.execute(declare(query, "delivery", text=1), (reference,))


def delete_restored_copies(connection: sqlite3.Connection, client: str, after: int, position: int) -> None:
    """Delete a client's copies after a number that a restore made of entries before a ledger position."""
    query = """DELETE FROM delivery WHERE number > ? AND client = ? AND kind = 'copy' AND delivered = queued
        AND COALESCE((SELECT position FROM outcome WHERE id = delivery.outcome),
            (SELECT MAX(position) FROM said WHERE source = delivery.source)) < ?"""
    connection.execute(declare(query, "delivery outcome said"), (after, client, position))


def queue_again(
    connection: sqlite3.Connection,
    client: str,
    since: int,
    reference: str,
    *,
    as_new: bool,
    is_obsolete: Callable[[str], bool] = lambda _: False,
) -> int:
    """Requeue a client's past deliveries in their original order, and return how many.

    since: microseconds since 1970. reference: only answers to this message; empty for all. as_new: queue
    copies with new ids, because the client already has the original ids. is_obsolete: by its reference,
    whether to leave an instruction out.
    """
    bring_back(connection, client, since, reference)
    which = f"client = ?1 AND delivered >= ?2 AND NOT {HELD_BACK} AND (?3 = '' OR {ABOUT})"
    query = f"SELECT id FROM delivery WHERE {which} AND status = 'new instruction'"  # noqa: S608 - constants
    statement = declare(query, "delivery said reference", reference=3, text=3)
    instructions = fetch_all(connection, statement, client, since, reference)
    left_out = [name for (name,) in instructions if is_obsolete(name.partition("-")[0])]
    which += " AND id NOT IN (SELECT value FROM json_each(?4))"
    # A delivery that the client has rejected was written anew, or is superseded.
    which += " AND id NOT IN (SELECT reference FROM swift_message WHERE client = ?1)"
    values: tuple[object, ...] = (client, since, reference, json.dumps(left_out))
    if as_new:
        query = (
            "INSERT INTO delivery (id, client, kind, outcome, status, source, bytes, queued)"  # noqa: S608 - constants
            f" SELECT id || '{AGAIN}' || ?5, client, kind, outcome, status, source, bytes, ?5 FROM delivery"
            f" WHERE {which} AND id NOT GLOB '*{AGAIN}[0-9]*' ORDER BY number"
        )
        values += (epoch_microseconds(),)
    else:
        query = f"UPDATE delivery SET delivered = NULL WHERE {which}"  # noqa: S608 - constants
    attempt_table.delete_finished(connection)
    statement = declare(f"{query} RETURNING number", "delivery said reference", reference=3, text=3)
    numbers = [number for (number,) in fetch_all(connection, statement, *values)]
    queued = attempt_table.list_by_number(connection, numbers)
    attempt_table.approve(connection, (one for one in queued if one.is_instruction))
    return len(numbers)


def bring_back(connection: sqlite3.Connection, client: str, since: int, reference: str) -> None:
    """Copy the deliveries' bytes back from archived days' files. Raises ArchivedDayError."""
    query = (
        "SELECT number, sealed_key FROM delivery WHERE client = ?1 AND delivered >= ?2"  # noqa: S608 - a constant
        f" AND sealed_key IS NOT NULL AND (?3 = '' OR {ABOUT}) ORDER BY number"
    )
    if not reference:  # with one, the query itself recalls the trade
        recall_answers(connection, client, since)
    with closing(ArchivedDayReader(connection)) as days:
        statement = declare(query, "delivery said reference", reference=3, text=3)
        for number, key in fetch_all(connection, statement, client, since, reference):
            row = (compress(days.content("delivery", number, key)), number)
            statement = declare(
                "UPDATE delivery SET bytes = ?, sealed_key = NULL WHERE number = ?", "delivery", delivery=2
            )
            connection.execute(statement, row)


def empty_sealed(connection: sqlite3.Connection, rows: Iterable[tuple[bytes | None, int]]) -> int:
    """Drop bytes that a sealed day's file holds, except those to be sent again. rows: key and number."""
    query = "UPDATE delivery SET bytes = x'', sealed_key = ? WHERE number = ? AND delivered IS NOT NULL"
    return connection.executemany(declare(query, "delivery", delivery=2), rows).rowcount


def rename_client(connection: sqlite3.Connection, old: str, new: str) -> None:
    """Move a client's deliveries to another client name."""
    connection.execute(declare("UPDATE delivery SET client = ? WHERE client = ?", "delivery"), (new, old))
    connection.execute("UPDATE unwritten SET client = ? WHERE client = ?", (new, old))


def delete_destroyed(connection: sqlite3.Connection) -> None:
    """Delete the deliveries about the messages listed in the temporary table `gone`."""
    query = "DELETE FROM delivery WHERE source IN (SELECT source FROM gone)"
    destroy_rows(connection, "delivery", declare(query, "delivery"))
    destroy_rows(connection, "unwritten", "DELETE FROM unwritten WHERE source IN (SELECT source FROM gone)")
    attempt_table.delete_finished(connection)


def delete_of_day(connection: sqlite3.Connection, clients: Iterable[str], span: tuple[int, int]) -> None:
    """Delete the answers to the messages in the temporary table `gone_message`, which are deleted already.

    Also delete these clients' rejections from a span of time whose message is not stored.
    """
    listed = "(source, client) IN (SELECT source, client FROM gone_message)"
    query = f"DELETE FROM delivery WHERE {listed} AND kind <> 'copy' AND outcome = ''"  # noqa: S608 - a constant
    destroy_rows(connection, "delivery", declare(query, "delivery"))
    query = """DELETE FROM delivery WHERE kind = 'refusal' AND outcome = ''
        AND +client IN (SELECT value FROM json_each(?)) AND queued >= ? AND queued < ? AND NOT EXISTS (
            SELECT 1 FROM submission WHERE source = delivery.source AND client = delivery.client)"""
    destroy_rows(
        connection, "delivery", declare(query, "delivery submission"), json.dumps(list(clients)), *span
    )
    destroy_rows(connection, "unwritten", f"DELETE FROM unwritten WHERE {listed}")  # noqa: S608 - a constant
    attempt_table.delete_finished(connection)


def exists(connection: sqlite3.Connection, delivery_id: str) -> bool:
    """Return whether a delivery with an id was ever queued."""
    query = "SELECT 1 FROM delivery WHERE id = ?"
    return bool(fetch_all(connection, declare(query, "delivery", text=1), delivery_id))


def has_result_for(connection: sqlite3.Connection, source: str) -> bool:
    """Return whether a result was queued as an answer to a client's message."""
    query = """SELECT 1 FROM delivery JOIN outcome ON outcome.id = delivery.outcome
        WHERE source = ? AND delivery.kind = 'result' AND outcome.kind = 'result' LIMIT 1"""
    return bool(fetch_all(connection, declare(query, "delivery outcome", text=1), source))


def last_number(connection: sqlite3.Connection) -> int:
    """Return the number of the last delivery; 0 if there is none."""
    query = "SELECT COALESCE(MAX(number), 0) FROM delivery"
    return int(connection.execute(declare(query, "delivery")).fetchone()[0])


def count_waiting(connection: sqlite3.Connection) -> dict[str, int]:
    """Return how many deliveries wait for each client."""
    query = "SELECT client, COUNT(*) FROM delivery WHERE delivered IS NULL GROUP BY client"
    return dict(fetch_all(connection, declare(query, "delivery")))


def has_undelivered(connection: sqlite3.Connection, client: str) -> bool:
    """Return whether a client's queue has any delivery, even one that cannot go out now."""
    query = "SELECT 1 FROM delivery WHERE client = ? AND delivered IS NULL LIMIT 1"
    return bool(fetch_all(connection, declare(query, "delivery"), client))


def next_waiting(connection: sqlite3.Connection, client: str, limit: int, after: int = 0) -> list[Any]:
    """Return number, id, client, kind, bytes and the answered origin of the deliveries after a number."""
    query = f"""SELECT number, id, client, kind, expand(bytes),
        IFNULL((SELECT origin FROM submission JOIN raw ON raw.id = submission.raw
            WHERE submission.source = delivery.source AND submission.client = delivery.client), '')
        FROM delivery WHERE client = ? AND number > ? AND {_WAITING} ORDER BY number LIMIT ?"""  # noqa: S608 - constants
    return fetch_all(connection, declare(query, "submission raw delivery"), client, after, limit)


def waiting_without_file(connection: sqlite3.Connection, client: str, after: int) -> list[Any]:
    """Return number, id, client, kind and bytes of the next copies, and of answers to no file."""
    query = f"""SELECT number, id, client, kind, expand(bytes) FROM delivery WHERE client = ? AND {_WAITING}
        AND number > ? AND (kind = 'copy' OR NOT EXISTS (
            SELECT 1 FROM submission WHERE source = delivery.source AND client = delivery.client))
        ORDER BY number LIMIT 64"""  # noqa: S608 - a constant
    return fetch_all(connection, declare(query, "delivery submission"), client, after)


def files_with_answers(connection: sqlite3.Connection, client: str) -> list[tuple[int, int, int]]:
    """Return each arrival with waiting answers, and when the first and the last of them were queued."""
    query = f"SELECT submission.raw, MIN(queued), MAX(queued) {_ANSWERS}"
    statement = declare(f"{query} GROUP BY submission.raw ORDER BY MIN(number)", "delivery submission")
    return fetch_all(connection, statement, client)


def answers_to_file(connection: sqlite3.Connection, client: str, raw: int) -> list[Any]:
    """Return kind, mapping, number, id and bytes of the waiting answers to an arrival."""
    query = (
        f"SELECT kind, mapping, number, id, expand(bytes) {_ANSWERS} AND submission.raw = ? ORDER BY number"
    )
    return fetch_all(connection, declare(query, "delivery submission", arrival=2), client, raw)


def lacks_answers(connection: sqlite3.Connection, raw: int) -> bool:
    """Return whether a message of an arrival has no answer yet beyond a receipt, and can expect one."""
    query = """SELECT 1 FROM submission WHERE raw = ? AND fate <> 'recorded' AND NOT EXISTS (
        SELECT 1 FROM delivery WHERE source = submission.source AND client = submission.client
        AND kind <> 'copy' AND status NOT LIKE '%received') LIMIT 1"""
    return bool(fetch_all(connection, declare(query, "submission delivery", arrival=1), raw))


def newest_first(connection: sqlite3.Connection, client: str) -> Iterator[Any]:
    """Iterate over a client's deliveries: time sent or else queued, time queued, waiting, id, bytes."""
    query = f"""SELECT coalesce(delivered, queued), queued, delivered IS NULL, id, expand(bytes) FROM delivery
        WHERE number BETWEEN ? AND ? AND client = ? AND NOT {HELD_BACK} ORDER BY number DESC"""  # noqa: S608 - a constant
    statement = declare(query, "delivery")
    return iter_range(connection, Series.DELIVERY, (0, NUMBER_MAX), statement, client, descending=True)


def queued_between(connection: sqlite3.Connection, client: str, since: int, until: int) -> list[Any]:
    """Return the time and bytes of a client's deliveries queued in a period, in order."""
    query = """SELECT queued, expand(bytes) FROM delivery WHERE client = ? AND queued >= ?
        AND queued < ? ORDER BY number"""
    minutes = (since // MINUTE, until // MINUTE)
    return fetch_range(connection, Series.MINUTE, minutes, declare(query, "delivery"), client, since, until)


def find(connection: sqlite3.Connection, delivery_id: str) -> DeliveryKeys | None:
    """Return the keys of the delivery with an id."""
    rows = fetch_all(
        connection,
        declare("SELECT number, client, outcome, source FROM delivery WHERE id = ?", "delivery", text=1),
        delivery_id,
    )
    return DeliveryKeys(*rows[0]) if rows else None


def read_content(connection: sqlite3.Connection, number: int) -> tuple[str, str, bytes]:
    """Return id, kind and bytes of the delivery with a number."""
    ((name, kind, raw),) = fetch_all(
        connection,
        declare("SELECT id, kind, expand(bytes) FROM delivery WHERE number = ?", "delivery", delivery=1),
        number,
    )
    return name, kind, raw


def first_waiting(connection: sqlite3.Connection, client: str) -> int | None:
    """Return the number of a client's first delivery that is not done."""
    query = "SELECT number FROM delivery WHERE client = ? AND delivered IS NULL ORDER BY number LIMIT 1"
    return next((number for (number,) in fetch_all(connection, declare(query, "delivery"), client)), None)


def waiting_after(connection: sqlite3.Connection, client: str, number: int, limit: int) -> list[Any]:
    """Return id, client, kind and bytes of a client's deliveries after a number that are not done.

    A custodian gets none until a restore has decided which of its messages go out again.
    """
    query = """SELECT id, client, kind, expand(bytes) FROM delivery
        WHERE client = ?1 AND delivered IS NULL AND number > ?2 AND NOT EXISTS (
            SELECT 1 FROM setting CROSS JOIN delivery
            WHERE name = 'restoring' AND client = ?1 AND delivered IS NULL AND status GLOB '* instruction')
        ORDER BY number LIMIT ?3"""
    return fetch_all(connection, declare(query, "delivery"), client, number, limit)


def last_numbers_after(connection: sqlite3.Connection, number: int) -> dict[str, int]:
    """Return the last number of each client that has a delivery after a number."""
    query = "SELECT client, MAX(number) FROM delivery WHERE number > ? GROUP BY client"
    return dict(fetch_all(connection, declare(query, "delivery"), number))


def list_with_trades(
    connection: sqlite3.Connection, clients: Iterable[str], after: int, until: int, limit: int
) -> list[Any]:
    """Return number, id, client, kind and trade of some clients' deliveries between two numbers."""
    query = """SELECT number, id, client, kind, (SELECT trade FROM outcome WHERE id = delivery.outcome)
        FROM delivery WHERE number BETWEEN ? AND ? AND client IN (SELECT value FROM json_each(?))
        AND status <> 'withdrawn' ORDER BY number LIMIT ?"""
    rows = iter_range(
        connection,
        Series.DELIVERY,
        (after + 1, until),
        declare(query, "outcome delivery"),
        json.dumps(sorted(clients)),
        limit,
    )
    with closing(rows):
        return list(islice(rows, limit))


def answers_to(connection: sqlite3.Connection, source: str, client: str) -> list[Any]:
    """Return id, kind, status and whether it is done, of the first 1,000 answers to a client's message."""
    query = """SELECT id, kind, status, delivered IS NOT NULL FROM delivery
        WHERE source = ? AND client = ? AND kind <> 'copy' ORDER BY number LIMIT 1000"""
    return fetch_all(connection, declare(query, "delivery", text=1), source, client)


def list_for_message(connection: sqlite3.Connection, source: str) -> list[Any]:
    """Return id, client, kind, status, both times, bytes and HELD_BACK of the deliveries about a message."""
    query = f"""SELECT id, client, kind, status, queued, delivered, expand(bytes), {HELD_BACK} FROM delivery
        WHERE source = ? ORDER BY number"""  # noqa: S608 - a constant
    return fetch_all(connection, declare(query, "delivery", text=1), source)


def has_rejection(connection: sqlite3.Connection, source: str, client: str) -> bool:
    """Return whether a rejection of a client's message was queued."""
    query = "SELECT 1 FROM delivery WHERE source = ? AND client = ? AND kind = 'refusal' LIMIT 1"
    return bool(fetch_all(connection, declare(query, "delivery", text=1), source, client))


def has_direct_answer(connection: sqlite3.Connection, source: str, client: str, raw: int) -> bool:
    """Return whether the node itself rejected or only recorded a message of arrival `raw`."""
    # Such an answer's id contains the arrival's id.
    query = """SELECT 1 FROM delivery WHERE source = ? AND client = ?
        AND (kind = 'refusal' OR id GLOB '*-noted-*') AND id GLOB '*-' || ? || '-[0-9]*' LIMIT 1"""
    return bool(fetch_all(connection, declare(query, "delivery", text=1), source, client, raw))


def search_rejections(connection: sqlite3.Connection, text: bytes, limit: int) -> list[str]:
    """Return the sources of the last rejections that contain a text. Needs the SQL function `names`."""
    query = """SELECT source FROM delivery WHERE kind = 'refusal' AND names(expand(bytes), ?)
        ORDER BY number DESC LIMIT ?"""
    return [source for (source,) in fetch_all(connection, declare(query, "delivery"), text, limit)]


def search_answers(connection: sqlite3.Connection, text: bytes, raw: int) -> list[str]:
    """Return the sources in an arrival whose answers contain a text. Needs the SQL function `names`."""
    query = """SELECT DISTINCT source FROM delivery WHERE names(expand(bytes), ?)
        AND source IN (SELECT source FROM submission WHERE raw = ?)"""
    statement = declare(query, "delivery submission", arrival=2)
    return [source for (source,) in fetch_all(connection, statement, text, raw)]


def count_from(connection: sqlite3.Connection, number: int) -> list[tuple[str, int]]:
    """Return how many deliveries each client has from a number on, except those held back."""
    # The unary + makes SQLite scan by number instead of using the index by client.
    query = f"SELECT client, COUNT(*) FROM delivery WHERE number >= ? AND NOT {HELD_BACK} GROUP BY +client"  # noqa: S608 - a constant
    return fetch_all(connection, declare(query, "delivery"), number)


def count_waiting_queues(connection: sqlite3.Connection) -> list[Any]:
    """Return each client with waiting deliveries, their count, and the time of the oldest not held."""
    query = f"""SELECT client, COUNT(*), MIN(queued) FILTER (WHERE {attempt_table.NOT_HELD})
        FROM delivery WHERE delivered IS NULL GROUP BY client"""  # noqa: S608 - a constant
    return fetch_all(connection, declare(query, "delivery"))


def list_contents_after(connection: sqlite3.Connection, number: int) -> list[Any]:
    """Return number, client, kind, status and bytes of the live deliveries after a number, in order."""
    query = "SELECT number, client, kind, status, expand(bytes) FROM delivery WHERE number > ? ORDER BY 1"
    return fetch_all(connection, declare(query, "delivery"), number)
