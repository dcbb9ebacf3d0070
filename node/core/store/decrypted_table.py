"""Writes and queries the tables `said`, `reference` and `spoke`: decrypted submissions, and who sent them."""

import json
import sqlite3
from collections.abc import Iterable, Iterator
from contextlib import closing
from functools import lru_cache
from itertools import islice
from typing import Any, NamedTuple

from canonical.contracts.facade import Half
from canonical.submission import SUBMISSION, Submission
from node.core.store.bundle_names import NUMBER_MAX, Series
from node.core.store.compression import compress
from node.core.store.connections import fetch_all
from node.core.store.history import fetch_named, iter_range, last_archived_position
from node.core.store.statements import declare

_ROWS = "SELECT position, sender, source, fault, expand(submission), sp, key_id FROM said"
_WITH_REFERENCE = "position IN (SELECT position FROM reference WHERE reference = ?1 AND sender = ?2)"


class DecryptedRow(NamedTuple):
    """A decrypted submission in the table `said`.

    If `fault` is set it is invalid, without sender or source.
    """

    position: int
    sender: str
    source: str
    fault: str | None
    submission: str
    sp: str
    key_id: bytes


def insert(connection: sqlite3.Connection, row: DecryptedRow) -> None:
    """Store a decrypted submission."""
    query = "INSERT INTO main.said VALUES (?, ?, ?, ?, ?, ?, ?)"
    connection.execute(
        declare(query, "said", text=3, only_at=1), (*row[:4], compress(row.submission), *row[5:])
    )


def insert_references(connection: sqlite3.Connection, rows: Iterable[tuple[object, ...]]) -> None:
    """Index a submission by its references. rows: reference, position, sender, kind, counterparty, short."""
    query = "INSERT INTO main.reference VALUES (?, ?, ?, ?, ?, ?) ON CONFLICT DO NOTHING"
    connection.executemany(declare(query, "reference", only_at=2), rows)


def set_last_provider(connection: sqlite3.Connection, lei: str, sp: str, position: int) -> None:
    """Record that an institution submits through `sp` from a position on."""
    connection.execute("INSERT OR REPLACE INTO spoke VALUES (?, ?, ?)", (lei, sp, position))


def delete_at(connection: sqlite3.Connection, position: int) -> None:
    """Delete the submission at a position."""
    connection.execute(declare("DELETE FROM said WHERE position = ?", "said", position=1), (position,))


def count_live_under(connection: sqlite3.Connection, key_id: bytes) -> int:
    """Count the submissions under a day secret, without those of archived trades."""
    query = "SELECT COUNT(*) FROM main.said WHERE key_id = ?"
    return int(fetch_all(connection, declare(query, "said"), key_id)[0][0])


def list_destroyed(connection: sqlite3.Connection, key_id: bytes) -> None:
    """Add the submissions under a day secret to the temporary table `gone`.

    See node.pipeline.replica.day_shredder.
    """
    query = "INSERT INTO gone SELECT position, source FROM said WHERE key_id = ?"
    connection.execute(declare(query, "said", key_id=1), (key_id,))


def delete_destroyed(connection: sqlite3.Connection) -> None:
    """Delete the submissions listed in `gone`, and their references."""
    parse_recent.cache_clear()
    query = "DELETE FROM reference WHERE position IN (SELECT position FROM gone)"
    connection.execute(declare(query, "reference"))
    connection.execute(declare("DELETE FROM said WHERE position IN (SELECT position FROM gone)", "said"))


def rows_at(connection: sqlite3.Connection, position: int) -> list[DecryptedRow]:
    """Return the row at a position, if there is one."""
    return [
        DecryptedRow(*row)
        for row in fetch_all(
            connection,
            declare(f"{_ROWS} WHERE position = ?", "said", position=1, only_at=1),
            position,
        )
    ]


def rows_with_key(connection: sqlite3.Connection, key_id: bytes) -> list[DecryptedRow]:
    """Return the rows under a day secret, in ledger order."""
    query = f"{_ROWS} WHERE key_id = ? ORDER BY position"
    return [DecryptedRow(*row) for row in fetch_all(connection, declare(query, "said", key_id=1), key_id)]


def key_at(connection: sqlite3.Connection, position: int | None) -> bytes | None:
    """Return the key id of the day secret that sealed the submission at a position."""
    query = "SELECT key_id FROM said WHERE position = ?"
    row = connection.execute(declare(query, "said", position=1, only_at=1), (position,)).fetchone()
    return row[0] if row is not None else None


def last_position(connection: sqlite3.Connection, key_id: bytes | None = None) -> int:
    """Return the position of the last submission, of all or under one day secret; -1 if there is none."""
    query = "SELECT COALESCE(MAX(position), -1) FROM main.said"
    if not key_id:  # the last submission is among the newest outcomes, which stay live
        return int(fetch_all(connection, declare(query, "said"))[0][0])
    [(live,)] = fetch_all(connection, declare(f"{query} WHERE key_id = ?", "said"), key_id)
    return max(int(live), last_archived_position(connection, key_id))


def list_live_positions(connection: sqlite3.Connection) -> list[int]:
    """List the positions of the valid, unarchived submissions, in order."""
    query = "SELECT position FROM main.said WHERE fault IS NULL ORDER BY position"
    return [position for (position,) in fetch_all(connection, declare(query, "said"))]


def last_provider(connection: sqlite3.Connection, lei: str) -> str | None:
    """Return the SP through which an institution submitted last; None if it never has."""
    return read_route(connection, lei)[0]


def read_route(connection: sqlite3.Connection, lei: str) -> tuple[str | None, int]:
    """Return `last_provider`, and the position since which the institution has submitted through it."""
    row = connection.execute("SELECT sp, since FROM spoke WHERE institution = ?", (lei,)).fetchone()
    return (row[0], row[1]) if row is not None else (None, 0)


def backdate_route(connection: sqlite3.Connection, lei: str, position: int) -> None:
    """Let a route begin at an earlier submission through the same SP, unless another SP's lies between."""
    sp, since = read_route(connection, lei)
    query = "SELECT 1 FROM said WHERE position > ?1 AND position < ?2 AND sender = ?3 AND sp <> ?4 LIMIT 1"
    if sp is not None and not fetch_all(connection, declare(query, "said"), position, since, lei, sp):
        set_last_provider(connection, lei, sp, position)


def has_submitted_after(connection: sqlite3.Connection, lei: str, position: int) -> bool:
    """Return whether an institution has a submission after a position."""
    query = """SELECT 1 FROM spoke WHERE institution = ?1 AND since > ?2
        UNION ALL SELECT 1 FROM said WHERE position > ?2 AND sender = ?1 LIMIT 1"""
    return bool(fetch_all(connection, declare(query, "said"), lei, position))


def submissions_at(connection: sqlite3.Connection, position: int) -> Iterator[Submission]:
    """Return the submission at a position, if there is one."""
    query = "SELECT expand(submission) FROM said WHERE position = ?"
    return _submissions(connection, declare(query, "said", position=1, only_at=1), position)


def submissions_of(
    connection: sqlite3.Connection, source: str, *, distinct: bool = False
) -> Iterator[Submission]:
    """Return the valid submissions of a client's message. distinct: once, though several SPs carried it."""
    query = "SELECT expand(submission) FROM said WHERE source = ? AND fault IS NULL"
    rows = fetch_all(connection, declare(query, "said", text=1), source)
    return (parse_recent(text) for (text,) in (dict.fromkeys(rows) if distinct else rows))


@lru_cache(maxsize=8)  # copies, checks and instructions read a trade's submissions in turn
def parse_recent(text: str) -> Submission:
    """Parse a stored or queued submission."""
    return SUBMISSION.validate_json(text)


def submission_carried(
    connection: sqlite3.Connection, source: str, sp: str, *, by_sp: bool
) -> Submission | None:
    """Return the submission of a client's message that `sp` carried, or without `by_sp` another SP."""
    query = "SELECT expand(submission) FROM said WHERE source = ? AND (sp = ?) = ? AND fault IS NULL LIMIT 1"
    return next(_submissions(connection, declare(query, "said", text=1), source, sp, by_sp), None)


def accepted_submissions(connection: sqlite3.Connection, key_id: bytes) -> Iterator[Submission]:
    """Return the submissions under a day secret that the matching accepted, in ledger order."""
    query = """SELECT expand(submission) FROM said JOIN outcome USING (position)
        WHERE key_id = ? AND outcome.kind = 'receipt' ORDER BY position"""
    return _submissions(connection, declare(query, "said outcome", key_id=1), key_id)


def submissions_with(connection: sqlite3.Connection, reference: str, sender: str) -> Iterator[Submission]:
    """Return a sender's valid submissions that contain a reference, the latest first."""
    query = "SELECT expand(submission), position FROM said WHERE {} AND fault IS NULL ORDER BY position DESC"
    statement = declare(query.format(_WITH_REFERENCE), "said reference", reference=1, party=2)
    return _submissions(connection, statement, reference, sender)


def accepted_with(
    connection: sqlite3.Connection, reference: str, sender: str, counterparty: str
) -> Iterator[Submission]:
    """Return a sender's accepted submissions to a counterparty that contain a reference, the latest first."""
    query = """SELECT expand(submission), position FROM said WHERE position IN (
            SELECT position FROM reference WHERE reference = ?1 AND sender = ?2 AND counterparty = ?3)
        AND EXISTS (SELECT 1 FROM outcome WHERE outcome.position = said.position AND kind = 'receipt')
        ORDER BY position DESC"""
    statement = declare(query, "said reference outcome", reference=1, party=(2, 3))
    return _submissions(connection, statement, reference, sender, counterparty)


def find_first_position(connection: sqlite3.Connection, reference: str, sender: str) -> int | None:
    """Return where a sender first used a reference; None if the ledger does not have it."""
    query = "SELECT MIN(position) FROM reference WHERE reference = ?1 AND sender = ?2"
    [(position,)] = fetch_all(
        connection, declare(query, "reference", reference=1, party=2), reference, sender
    )
    return None if position is None else int(position)


def submissions_not_in(
    connection: sqlite3.Connection, reference: str, sender: str, outcome: str
) -> Iterator[Submission]:
    """Return a sender's valid submissions with a reference, except those that an outcome answers."""
    query = """SELECT expand(submission) FROM said WHERE {} AND fault IS NULL
        AND NOT EXISTS (SELECT 1 FROM outcome WHERE id = ?3 AND instr(outcome, said.source))"""
    statement = declare(query.format(_WITH_REFERENCE), "said reference outcome", reference=1, party=2, text=3)
    return _submissions(connection, statement, reference, sender, outcome)


def broker_submissions_with(
    connection: sqlite3.Connection, reference: str, outcome: str
) -> Iterator[Submission]:
    """Return the valid submissions with a reference from the broker of an outcome, the latest first."""
    query = """SELECT expand(submission) FROM said WHERE position IN (SELECT position FROM reference
        WHERE reference = ? AND sender = (SELECT json_extract(outcome, '$.broker') FROM outcome WHERE id = ?))
        AND fault IS NULL ORDER BY position DESC"""
    statement = declare(query, "said reference outcome", reference=1, text=2)
    return _submissions(connection, statement, reference, outcome)


def confirmations_with(
    connection: sqlite3.Connection, reference: str, broker: str | None
) -> Iterator[Submission]:
    """Return a broker's valid submissions in which a confirmation has a reference."""
    query = """SELECT expand(submission) FROM said JOIN reference USING (position)
        WHERE reference.reference = ? AND reference.sender = ? AND kind = 'confirmation' AND fault IS NULL"""
    return _submissions(connection, declare(query, "said reference", reference=1, party=2), reference, broker)


def list_positions_by_prefix(
    connection: sqlite3.Connection, sender: str, prefix: str, answered: str
) -> list[int]:
    """List a sender's submissions with a reference that begins with `prefix`.

    answered: a reference of the counterparty, by which the trade is found if it is archived.
    """
    query = """SELECT position FROM reference
        WHERE reference >= ?3 AND reference < ?3 || char(1114111) AND sender = ?2 AND ?1 IS NOT NULL"""
    statement = declare(query, "reference", reference=(1, 3), party=2)
    return [position for (position,) in fetch_all(connection, statement, answered, sender, prefix)]


def list_positions_on_trades(
    connection: sqlite3.Connection, sender: str, trades: list[str], reference: str, *, only_digests: bool
) -> list[int]:
    """List a sender's submissions on some trades, or on one with the counterparty's `reference`.

    only_digests: only those with a reference that begins like their source.
    """
    query = """SELECT position FROM said WHERE sender = ?2 AND fault IS NULL
        AND position IN (SELECT position FROM outcome WHERE trade IN (
            SELECT value FROM json_each(?3) UNION SELECT trade FROM outcome JOIN reference USING (position)
            WHERE reference = ?1 AND sender <> ?2 AND trade IS NOT NULL))
        AND (NOT ?4 OR EXISTS (SELECT 1 FROM reference
            WHERE reference >= substr(source, 1, 56) AND reference < substr(source, 1, 56) || 'g'))"""
    statement = declare(query, "said outcome reference", reference=1, party=2, texts=3)
    rows = fetch_all(connection, statement, reference, sender, json.dumps(trades), only_digests)
    return [position for (position,) in rows]


def changes_against(connection: sqlite3.Connection, sender: str, theirs: Half) -> Iterator[Submission]:
    """Return a sender's submissions that changed the counterparty's trade, or cancelled one like it since."""
    query = """SELECT expand(submission) FROM said WHERE sender = ?1 AND fault IS NULL AND position IN (
            SELECT position FROM outcome WHERE trade = ?2
            UNION SELECT position FROM outcome INDEXED BY outcome_cancelled
            WHERE status IN ('CANC', 'CANA') AND position > ?3 AND status = 'CANC'
            AND json_extract(outcome, '$.broker') = ?4 AND json_extract(outcome, '$.investor') = ?5
            AND json_extract(outcome, '$.terms.trade_date') = ?6
            AND json_extract(outcome, '$.terms.side') = ?7
            AND (json_extract(outcome, '$.terms.instrument.isin') = ?8
                OR json_extract(outcome, '$.terms.instrument.japan_code') = ?9))"""
    terms, security = theirs.terms, theirs.terms.instrument
    alike = (terms.trade_date.isoformat(), terms.side.value, security.isin, security.japan_code)
    trade = (theirs.id, theirs.opened, theirs.broker, theirs.investor)
    statement = declare(query, "said outcome", text=2, index="outcome_cancelled")
    rows = fetch_named(connection, f"cancelled {alike[0]}", statement, sender, *trade, *alike)
    return (SUBMISSION.validate_json(text) for (text,) in rows)


def list_accounts(connection: sqlite3.Connection, source: str) -> frozenset[str]:
    """Return the fund accounts that a client's message names, each as JSON."""
    query = """SELECT DISTINCT json_extract(fund.value, '$.account')
        FROM said, json_each(expand(said.submission), '$.messages') AS message,
            json_each(COALESCE(message.value -> '$.allocations', message.value -> '$.funds')) AS fund
        WHERE said.source = ? AND said.fault IS NULL"""
    return frozenset(account for (account,) in fetch_all(connection, declare(query, "said", text=1), source))


def last_echo(
    connection: sqlite3.Connection, reference: str, sender: str, client: str, counterparty: str | None
) -> dict[str, str] | None:
    """Return the fields that answers repeat of a client's latest message with a reference."""
    query = """SELECT (SELECT echo FROM submission WHERE source = said.source AND client = ?3) AS echo,
        position FROM said WHERE position IN (
            SELECT position FROM reference WHERE reference = ?1 AND sender = ?2 AND counterparty = ?4)
        AND echo IS NOT NULL ORDER BY position DESC LIMIT 1"""
    statement = declare(query, "submission said reference", reference=1, party=(2, 4))
    rows = fetch_all(connection, statement, reference, sender, client, counterparty)
    return json.loads(rows[0][0]) if rows else None


def has_reference(
    connection: sqlite3.Connection, reference: str, sender: str, *, accepted: bool = False
) -> bool:
    """Return whether a sender has used a reference. accepted: in a submission that was not rejected."""
    query = "SELECT 1 FROM reference WHERE reference = ? AND sender = ?"
    rejected = "SELECT 1 FROM outcome WHERE outcome.position = reference.position AND kind = 'rejection'"
    return bool(
        fetch_all(
            connection,
            declare(
                f"{query} AND NOT EXISTS ({rejected})" if accepted else query,
                "reference outcome",
                reference=1,
                party=2,
            ),
            reference,
            sender,
        )
    )


def has_reference_after(connection: sqlite3.Connection, reference: str, sender: str, raw: int) -> bool:
    """Return whether a message that arrived after arrival `raw` has put a reference on the ledger."""
    query = """SELECT 1 FROM reference JOIN said USING (position) JOIN submission USING (source)
        WHERE reference.reference = ? AND reference.sender = ? AND submission.raw > ? LIMIT 1"""
    statement = declare(query, "reference said submission", reference=1, party=2)
    return bool(fetch_all(connection, statement, reference, sender, raw))


def dependent_entries(
    connection: sqlite3.Connection, names: Iterable[str | bytes]
) -> list[tuple[int, bytes, str]]:
    """Return position, key id and digest of decided entries that involve some trades, sources or key ids."""
    query = """SELECT said.position, key_id, digest FROM said JOIN decided USING (position, key_id)
        WHERE fault IS NULL AND finality NOT IN ('disputed', 'unknown') AND said.position IN (
            SELECT position FROM outcome WHERE trade IN (SELECT name FROM leaning)
            UNION SELECT position FROM said WHERE source IN (SELECT name FROM leaning)
            UNION SELECT again.position FROM reference AS first
            JOIN reference AS again USING (reference, sender, kind, counterparty)
            WHERE first.position IN (SELECT position FROM said WHERE key_id IN (SELECT name FROM leaning)))
        ORDER BY said.position"""
    connection.execute("CREATE TEMP TABLE leaning (name PRIMARY KEY)")
    connection.executemany("INSERT INTO leaning VALUES (?)", [(name,) for name in dict.fromkeys(names)])
    rows = fetch_all(connection, declare(query, "said decided outcome reference"))
    connection.execute("DROP TABLE leaning")
    return rows


def rows_for_message(connection: sqlite3.Connection, source: str) -> list[DecryptedRow]:
    """Return the rows of a client's message in ledger order: several SPs may have carried it."""
    query = f"{_ROWS} WHERE source = ? ORDER BY position"
    return [DecryptedRow(*row) for row in fetch_all(connection, declare(query, "said", text=1), source)]


def locate_rejections(connection: sqlite3.Connection, names: Iterable[str]) -> list[Any]:
    """Return id, source and last ledger position of rejected messages; None for one that intake rejected."""
    query = """SELECT id, source, (SELECT MAX(position) FROM main.said WHERE said.source = refused.source)
        FROM refused WHERE id IN (SELECT value FROM json_each(?))"""
    return fetch_all(connection, declare(query, "said"), json.dumps([*names]))


def submissions_by(
    connection: sqlite3.Connection, source: str, sender: str, *, accepted: bool = False
) -> list[tuple[int, Submission]]:
    """Return a sender's valid submissions of a message, with positions. accepted: except rejected ones."""
    query = """SELECT position, expand(submission) FROM said WHERE source = ? AND sender = ? AND fault IS NULL
        AND NOT (? AND EXISTS (
            SELECT 1 FROM outcome WHERE position = said.position AND kind = 'rejection'))"""
    rows = fetch_all(connection, declare(query, "said outcome", text=1), source, sender, accepted)
    return [(position, SUBMISSION.validate_json(text)) for position, text in rows]


def texts_from(
    connection: sqlite3.Connection, position: int, sender: str, last: int = NUMBER_MAX
) -> list[tuple[int, str]]:
    """Return position and JSON of a sender's valid submissions from a position on, up to `last`."""
    query = """SELECT position, expand(submission) FROM said
        WHERE position BETWEEN ? AND ? AND sender = ? AND fault IS NULL"""
    return list(iter_range(connection, Series.POSITION, (position, last), declare(query, "said"), sender))


def positions_before(connection: sqlite3.Connection, before: int, limit: int) -> list[int]:
    """Return the positions of the last readable submissions before a position, the latest first."""
    last = (
        "SELECT position FROM said WHERE position BETWEEN ? AND ? AND fault IS NULL ORDER BY 1 DESC LIMIT ?"
    )
    with closing(
        iter_range(
            connection, Series.POSITION, (0, before - 1), declare(last, "said"), limit, descending=True
        )
    ) as rows:
        return [position for (position,) in islice(rows, limit)]


def last_of_day(
    connection: sqlite3.Connection, position: int, sender: str, limit: int
) -> tuple[int, str | None, str | None] | None:
    """Return position, ISIN and market country of a sender's last submission under a position's day secret.

    Reminders do not count. limit: how many of the day's last submissions are searched.
    """
    query = """SELECT latest.position,
            json_extract(expand(said.submission), '$.messages[0].terms.instrument.isin'),
            json_extract(expand(said.submission), '$.messages[0].terms.market_country')
        FROM (SELECT position, sender FROM said WHERE key_id = (SELECT key_id FROM said WHERE position = ?)
            ORDER BY position DESC LIMIT ?) AS latest
        JOIN said USING (position)
        WHERE latest.sender = ? AND instr(expand(said.submission), '"kind":"reminder"') = 0
        ORDER BY latest.position DESC LIMIT 1"""
    statement = declare(query, "said", position=1)
    return next(iter(fetch_all(connection, statement, position, limit, sender)), None)


def find_sources(connection: sqlite3.Connection, name: str) -> list[str]:
    """Return the sources of the messages with a reference or its short form, and of its later, dated uses."""
    query = """SELECT source FROM reference JOIN said USING (position)
        WHERE reference = ?1 OR short = ?1 OR reference > ?1 || '(2' AND reference < ?1 || '(3'"""
    statement = declare(query, "reference said", reference=1, alias=1)
    return [source for (source,) in fetch_all(connection, statement, name)]


def arrivals_with(connection: sqlite3.Connection, reference: str, sender: str) -> list[Any]:
    """Return client, mapping, source, JSON, origin and raw bytes of a sender's messages, the latest first."""
    query = """SELECT submission.client, submission.mapping, source,
        expand(said.submission), raw.origin, raw.bytes
        FROM reference JOIN said USING (position)
        JOIN submission USING (source) JOIN raw ON raw.id = submission.raw
        WHERE reference.reference = ? AND reference.sender = ? ORDER BY position DESC"""
    statement = declare(query, "reference said submission raw", reference=1, party=2)
    return fetch_all(connection, statement, reference, sender)


def search_undecided(connection: sqlite3.Connection, text: bytes, limit: int) -> list[str]:
    """Return ordered sources that contain a text and have no row here yet. Needs the SQL function `names`."""
    query = """SELECT source FROM raw JOIN submission ON raw.id = raw
        WHERE state = 'ordered' AND names(bytes, ?) AND source NOT IN (SELECT source FROM said)
        ORDER BY raw.id DESC LIMIT ?"""
    return [source for (source,) in fetch_all(connection, declare(query, "raw submission said"), text, limit)]


def list_first_references(connection: sqlite3.Connection, sources: Iterable[str]) -> list[str]:
    """List the reference of each submission's first message, in ledger order."""
    query = """SELECT expand(submission) ->> '$.messages[0].reference' FROM said
        WHERE source IN (SELECT value FROM json_each(?)) ORDER BY position"""
    statement = declare(query, "said", texts=1)
    return [name for (name,) in fetch_all(connection, statement, json.dumps(list(sources)))]


def list_accepted_texts(connection: sqlite3.Connection, sources: Iterable[str], sender: str) -> list[str]:
    """List the JSON of a sender's submissions with these sources that the matching has accepted."""
    query = """SELECT expand(submission) FROM said WHERE source IN (SELECT value FROM json_each(?))
        AND sender = ? AND fault IS NULL AND NOT EXISTS (
            SELECT 1 FROM outcome WHERE position = said.position AND kind = 'rejection')
        ORDER BY position"""
    statement = declare(query, "said outcome", texts=1)
    return [text for (text,) in fetch_all(connection, statement, json.dumps(sorted(sources)), sender)]


def _submissions(connection: sqlite3.Connection, query: str, *values: object) -> Iterator[Submission]:
    """Run a query now; parse each row's first column only when it is needed."""
    return (parse_recent(row[0]) for row in fetch_all(connection, query, *values))
