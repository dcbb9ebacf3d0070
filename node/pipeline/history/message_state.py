"""Track which client sent each message, and whether it is pending, on the ledger or answered locally.

A missing row proves nothing: a store can be restored while old entries are unreadable (lost keys, destroyed
days). So each block also records its messages' senders, for its author to read after losing the store.
"""

import json
import re
import sqlite3
from collections.abc import Iterable, Sequence
from enum import StrEnum
from hashlib import sha256
from typing import Any

from node.core.store import part_table, raw_table
from node.core.store.destroyed_rows import destroy_rows
from node.core.store.history import has_archived_submission
from node.core.store.statements import declare
from node.core.store.store import drop_setting, fetch_all, read_setting, save_setting

_OF_SOURCES = """
    SELECT source, submission.client, mapping, echo, origin
    FROM json_each(?) CROSS JOIN submission LEFT JOIN raw ON raw.id = raw
    WHERE source = value AND fate = 'under way'
"""
_PARTS = """
    SELECT value, source, submission.client, mapping, origin
    FROM json_each(?) CROSS JOIN submission LEFT JOIN raw ON raw.id = raw
    WHERE fate = 'part' AND json_extract(echo, '$."@whole"') = +value
"""


class MessageState(StrEnum):
    """Processing state of one client message, identified by its source digest and client."""

    UNKNOWN = ""  # arrived before states were recorded, and the store was damaged since
    ANSWERED = "answered"  # rejected, or acknowledged as part of an incomplete message
    RECORDED = "recorded"  # a copy for information, or one fill of an order: nothing follows from it
    PART = "part"  # part of a message stored under another source
    UNDER_WAY = "under way"  # in the outbox
    ORDERED = "ordered"  # it was seen on the ledger


ABANDONED = "abandoned messages"  # a setting: see `note_abandoned`
NAMED_MAX = 20  # messages
LOOKED_THROUGH_MAX = 10_000  # of the last messages of all clients
CORRECTED_PREFIX = "corrected:"  # of the origin of a user's correction
_FILE = re.compile(
    r"(?:corrected:)?(?P<name>.*):[0-9]+\.[0-9]+:[0-9a-f]{64}"
    r"|list:[0-9a-f]{16}:[0-9a-f]{64}:[0-9]+:[^:]*:(?P<list>.*)",
    re.DOTALL,
)
WHOLE = "@whole"  # echo key: the source of the message that this one is a part of
CHANGE = "@change"  # echo key: the change of an agreed trade that this message partly consents to
REPLACES = "@replaces"  # echo key: the reference that a rejected message was to replace
CANCELS = "@cancels"  # echo key: the reference that a rejected message was to cancel; empty if unreadable
_FUNDS = "@funds"  # echo key: the funds consented to, as JSON

_CONSENTED = """
    SELECT fund.value FROM submission, json_each(json_extract(echo, '$."@funds"')) AS fund
    WHERE client = ? AND fate = 'recorded' AND json_extract(echo, '$."@change"') = ?
"""
_WITHDRAW = """
    UPDATE submission SET fate = 'answered' WHERE client = ? AND reference = ? AND reference <> ''
    AND fate = 'recorded' AND json_extract(echo, '$."@change"') IS NOT NULL
"""

# Messages that left the outbox but never appeared on the ledger. If no state was recorded, an answer from the
# ledger or the node shows that a message was processed.
_LOST = """
    SELECT source, client FROM submission WHERE fate IN ('under way', '')
    AND source NOT IN (SELECT source FROM said)
    AND source NOT IN (
        SELECT json_extract(CAST(body AS TEXT), '$.source') FROM outbox WHERE kind = 'submission')
    AND (fate <> '' OR (json_extract(echo, '$."@whole"') IS NULL AND NOT EXISTS (
        SELECT 1 FROM delivery WHERE delivery.source = submission.source AND kind <> 'copy')))
"""
# Messages rejected by an earlier release or by the ledger are known only from the rejection.
_ANSWERED_ALONE = """
    SELECT fate FROM submission WHERE client = ?1 AND reference = ?2 AND reference <> ''
    AND fate IN ('answered', 'recorded') AND NOT EXISTS (
        SELECT 1 FROM part WHERE part.raw = submission.raw AND part.reference = submission.reference)
    UNION SELECT 'answered' FROM refused WHERE client = ?1 AND reference = ?2
"""
# Messages answered by an earlier release have their reference only in their raw bytes. Those that a FIX
# engine rejected then are in no other table.
_ANSWERED_EARLIER = """
    SELECT digest, bytes FROM raw WHERE state = 'answered' AND instr(bytes, ?2) AND id IN (
        SELECT raw FROM submission WHERE raw > (SELECT MAX(id) FROM raw) - ?3
            AND client = ?1 AND fate = 'answered' AND reference = ''
        UNION ALL SELECT id FROM raw AS engines WHERE id > (SELECT MAX(id) FROM raw) - ?3
            AND client = ?1 AND origin >= 'engine:' AND origin < 'engine;'
            AND NOT EXISTS (SELECT 1 FROM submission WHERE submission.raw = engines.id))
    ORDER BY id DESC LIMIT 10
"""
_LEFT_HERE = """
    SELECT client, origin FROM raw WHERE state IN ('stored', 'held') OR id IN (
        SELECT raw FROM submission WHERE source IN (
            SELECT json_extract(CAST(body AS TEXT), '$.source') FROM outbox WHERE kind = 'submission'))
    ORDER BY id LIMIT ?
"""
_PARTS_OF_LOST = """
    SELECT source, client FROM submission WHERE fate IN ('part', '')
    AND (json_extract(echo, '$."@whole"'), client) IN (SELECT source, client FROM lost)
"""
# A trade may be on the ledger while its parts' own receipts were lost with the host that made them. If all
# parts came in one arrival, assembling them again makes those receipts.
_PROCESSED = """
    SELECT raw, source FROM submission AS own WHERE raw IN (SELECT value FROM json_each(?)) AND (
        fate <> 'part'
        OR NOT EXISTS (SELECT 1 FROM submission
            WHERE source = json_extract(own.echo, '$."@whole"') AND +raw = own.raw AND fate = 'ordered')
        OR EXISTS (SELECT 1 FROM submission AS other
            WHERE fate = 'part' AND json_extract(echo, '$."@whole"') = json_extract(own.echo, '$."@whole"')
            AND (raw <> own.raw OR EXISTS (SELECT 1 FROM delivery WHERE source = other.source))))
"""
# A part is for the ledger if its whole message is. Without a recorded state, only the ledger tells.
_UNORDERED_OF_DAY = """
    SELECT client, source, raw FROM (
        SELECT *, IFNULL(echo ->> '$."@whole"', source) AS whole FROM submission
        WHERE raw IN (SELECT raw FROM day_raw)) AS own
    WHERE fate NOT IN ('under way', 'ordered') AND NOT EXISTS (
        SELECT 1 FROM submission WHERE source = own.whole AND client = own.client
        AND (fate IN ('under way', 'ordered') OR fate = '' AND source IN (SELECT source FROM said)))
"""
_FORGET = """
    DELETE FROM submission WHERE (source, client) IN (SELECT source, client FROM lost)
    AND raw IN (SELECT id FROM raw WHERE state = 'stored')
"""


def record_message(
    connection: sqlite3.Connection,
    source: str,
    client: str,
    fate: MessageState,
    *,
    mapping: str,
    echo: dict[str, str],
    raw: int,
    reference: str = "",
) -> None:
    """Record a client message's state, and the mapping and echoed fields that its answers need.

    raw: id of the received bytes. reference: the message's own, if it was answered only locally.
    """
    connection.execute(
        declare(
            "INSERT INTO submission (source, client, mapping, echo, raw, fate, reference)"
            " VALUES (?, ?, ?, ?, ?, ?, ?)"
            " ON CONFLICT (source, client) DO UPDATE SET fate = excluded.fate,"
            # A message that was rejected unread has neither.
            " mapping = IIF(fate = 'answered', excluded.mapping, mapping),"
            " echo = IIF(fate = 'answered', excluded.echo, echo) WHERE excluded.fate = 'under way'",
            "submission",
            text=1,
        ),
        (source, client, mapping, json.dumps(echo), raw, fate, reference),
    )


def save_echo(
    connection: sqlite3.Connection,
    source: str,
    client: str,
    echo: dict[str, str],
    *,
    raw: int,
    reference: str,
) -> None:
    """Record or replace facts that several of a client's messages add to. They move to the latest arrival."""
    query = """INSERT INTO submission (source, client, mapping, echo, raw, fate, reference)
        VALUES (?1, ?2, '', ?3, ?4, 'recorded', ?5)
        ON CONFLICT (source, client) DO UPDATE SET echo = ?3, raw = ?4, reference = ?5"""
    values = (source, client, json.dumps(echo), raw, reference)
    connection.execute(declare(query, "submission", text=1), values)


def find_local_states(connection: sqlite3.Connection, client: str, reference: str) -> frozenset[MessageState]:
    """Return the states of a client's messages with this reference that never reached the ledger."""
    return frozenset(
        MessageState(fate)
        for (fate,) in fetch_all(
            connection, declare(_ANSWERED_ALONE, "submission", reference=2), client, reference
        )
    )


def list_replaced_by_rejected(connection: sqlite3.Connection, client: str, reference: str) -> list[str]:
    """List the references that a client's messages were to replace, which this node has rejected."""
    query = """SELECT json_extract(echo, '$."@replaces"') FROM submission
        WHERE client = ? AND reference = ? AND reference <> '' AND fate = 'answered'"""
    rows = fetch_all(connection, declare(query, "submission", reference=2), client, reference)
    return [name for (name,) in rows if name]


def read_local_echoes(
    connection: sqlite3.Connection, client: str, reference: str, key: str
) -> dict[str, str]:
    """Return by source an echoed field of the messages with a reference that this node has answered alone."""
    query = """SELECT source, echo FROM submission
        WHERE client = ? AND reference = ? AND reference <> '' AND fate IN ('answered', 'recorded')"""
    rows = fetch_all(connection, declare(query, "submission", reference=2), client, reference)
    return {source: found for source, echo in rows if (found := json.loads(echo).get(key))}


def list_echoes(connection: sqlite3.Connection, source: str) -> list[dict[str, str]]:
    """List the echoed fields of a message, for each of this node's clients that has sent it."""
    statement = declare("SELECT echo FROM submission WHERE source = ?", "submission", text=1)
    return [json.loads(echo) for (echo,) in fetch_all(connection, statement, source)]


def find_state(connection: sqlite3.Connection, source: str, client: str) -> MessageState:
    """Return the state of a client's message. One that waits has none yet."""
    query = "SELECT fate FROM submission WHERE source = ? AND client = ?"
    rows = fetch_all(connection, declare(query, "submission", text=1), source, client)
    return MessageState(rows[0][0] if rows else "")


def list_rejected(connection: sqlite3.Connection, client: str, reference: str) -> list[tuple[str, str]]:
    """List a client's rejected messages: the source under which to record their end, and the fingerprint.

    The row of a message that matching has rejected must stay as it is, so its end gets a derived source.
    """
    query = """SELECT source, IFNULL(json_extract(echo, '$."@content"'), source), fate FROM submission
        WHERE +client = ?1 AND source IN (SELECT source FROM refused WHERE client = ?1 AND reference = ?2)"""
    rows = fetch_all(connection, declare(query, "submission", reference=2), client, reference)
    return [
        (source if fate == MessageState.ANSWERED else sha256(source.encode()).hexdigest(), content)
        for source, content, fate in rows
    ]


def filter_cancelled(connection: sqlite3.Connection, rejections: Iterable[str]) -> set[str]:
    """Return the ids of the rejections whose message the client has cancelled since."""
    return {name for name, ending in _list_endings(connection, rejections) if ending.get("is_cancelled")}


def find_replacements(connection: sqlite3.Connection, rejections: Iterable[str]) -> dict[str, str]:
    """Return, by a rejection's id, the reference of the message that names it as replaced or cancelled."""
    return {
        name: ending["by"]
        for name, ending in _list_endings(connection, rejections)
        if ending.get("by") and not ending.get("is_overwritten")
    }


def _list_endings(
    connection: sqlite3.Connection, rejections: Iterable[str]
) -> list[tuple[str, dict[str, Any]]]:
    query = """SELECT refused.id, refused.source, submission.source, echo ->> '$."@superseded"' AS ending
        FROM refused CROSS JOIN submission
        WHERE refused.id IN (SELECT value FROM json_each(?)) AND submission.client = refused.client
        AND submission.reference = refused.reference AND submission.reference <> '' AND fate = 'answered'
        AND ending IS NOT NULL"""
    rows = fetch_all(connection, declare(query, "submission"), json.dumps(list(rejections)))
    return [
        (name, json.loads(ending))
        for name, source, ended, ending in rows
        if ended in (source, sha256(source.encode()).hexdigest())
    ]


def mark_superseded(connection: sqlite3.Connection, source: str, client: str, detail: str) -> None:
    """Record that a waiting message was replaced or cancelled."""
    query = """UPDATE submission SET echo = json_set(echo, '$."@superseded"', ?3)
        WHERE source = ?1 AND client = ?2 AND fate = 'answered'"""
    connection.execute(declare(query, "submission", text=1), (source, client, detail))


def list_superseded(connection: sqlite3.Connection, client: str, reference: str) -> list[str]:
    """List the details that `mark_superseded` has stored for a reference, except on archived days."""
    query = """SELECT json_extract(echo, '$."@superseded"') FROM submission
        WHERE client = ? AND reference = ? AND reference <> '' AND fate = 'answered'"""
    return [one for (one,) in fetch_all(connection, declare(query, "submission"), client, reference) if one]


def build_consent_echo(change: str, funds: Iterable[str]) -> dict[str, str]:
    """Return the echo fields that record a message's consent to a change for some funds."""
    return {CHANGE: change, _FUNDS: json.dumps(list(funds))}


def find_consented_funds(connection: sqlite3.Connection, client: str, change: str) -> frozenset[str]:
    """Return the funds for which a client has consented to a change that still awaits other funds."""
    statement = declare(_CONSENTED, "submission", text=2)
    return frozenset(fund for (fund,) in fetch_all(connection, statement, client, change))


def withdraw_consent(connection: sqlite3.Connection, client: str, reference: str) -> None:
    """Withdraw the partial consent to a change that a client gave under this reference."""
    connection.execute(declare(_WITHDRAW, "submission", reference=2), (client, reference))


def is_withdrawn_consent(connection: sqlite3.Connection, client: str, reference: str, content: str) -> bool:
    """Return whether a client has withdrawn a partial consent with this reference and fingerprint."""
    query = """SELECT 1 FROM submission WHERE client = ?1 AND reference = ?2 AND reference <> ''
        AND fate = 'answered' AND echo ->> '$."@change"' IS NOT NULL AND echo ->> '$."@content"' = ?3"""
    return bool(fetch_all(connection, declare(query, "submission", reference=2), client, reference, content))


def find_legacy_answered(
    connection: sqlite3.Connection, client: str, reference: str
) -> list[tuple[str, bytes]]:
    """Return digest and bytes of messages that an older release answered and that hold this reference."""
    statement = declare(_ANSWERED_EARLIER, "raw submission")
    return fetch_all(connection, statement, client, reference.encode(), LOOKED_THROUGH_MAX)


def link_parts(
    connection: sqlite3.Connection, mapping: str, parts: Iterable[tuple[str, str, int]], whole: str
) -> None:
    """Link parts to the message assembled from them, so that they are destroyed with it.

    parts: the source, client and raw id of each. whole: the source of the assembled message.
    """
    connection.executemany(
        declare(
            "INSERT INTO submission (source, client, mapping, echo, raw, fate)"
            " VALUES (?, ?, ?, json_object(?, ?), ?, 'part') ON CONFLICT (source, client)"
            " DO UPDATE SET echo = json_set(echo, ?, ?), fate = 'part'",
            "submission",
            text=1,
        ),
        [
            (source, client, mapping, WHOLE, whole, raw, f'$."{WHOLE}"', whole)
            for source, client, raw in parts
            if source != whole
        ],
    )


def mark_ordered(connection: sqlite3.Connection, submissions: Iterable[bytes]) -> None:
    """Record that submissions, given in canonical bytes, are on the ledger."""
    rows = [(extract_source(one),) for one in submissions]
    query = "UPDATE submission SET fate = 'ordered' WHERE source = ?"
    connection.executemany(declare(query, "submission", text=1), rows)


def extract_source(submission: bytes) -> str:
    """Return the source digest at the end of a submission's canonical bytes, without parsing them."""
    return submission.rpartition(b'"source":"')[2].partition(b'"')[0].decode()


def find_processed_sources(connection: sqlite3.Connection, raws: Sequence[int]) -> dict[int, set[str]]:
    """Return the sources already processed for each raw message id; new raw messages are absent."""
    found: dict[int, set[str]] = {}
    statement = declare(_PROCESSED, "submission delivery", arrivals=1)
    for raw, source in fetch_all(connection, statement, json.dumps(raws)):
        found.setdefault(raw, set()).add(source)
    return found


def note_abandoned(connection: sqlite3.Connection, sources: Iterable[str]) -> int:
    """Have the next restore treat as lost the clients' messages with these sources; return their number."""
    query = "SELECT DISTINCT source FROM submission WHERE source IN (SELECT value FROM json_each(?))"
    rows = fetch_all(connection, declare(query, "submission", texts=1), json.dumps(sorted(sources)))
    save_setting(connection, ABANDONED, json.dumps([source for (source,) in rows]))
    return len(rows)


def _reopen_abandoned(connection: sqlite3.Connection) -> None:
    """Mark as under way the messages whose ledger entries the replay has ignored."""
    query = """UPDATE submission SET fate = 'under way' WHERE source IN (SELECT value FROM json_each(?))
        AND NOT EXISTS (SELECT 1 FROM said WHERE said.source = submission.source) RETURNING raw"""
    sources = read_setting(connection, ABANDONED) or "[]"
    for (raw,) in fetch_all(connection, declare(query, "submission said", texts=1), sources):
        if raw_table.read_column(connection, raw, "digest") != raw_table.NOTHING:
            raw_table.read_again(connection, raw)
    drop_setting(connection, ABANDONED)


def requeue_lost_messages(connection: sqlite3.Connection) -> None:
    """Mark for reprocessing only those messages that left the outbox but never reached the ledger."""
    _reopen_abandoned(connection)
    connection.execute(declare(f"CREATE TEMP TABLE lost AS {_LOST}", "submission said delivery"))
    connection.execute(declare(f"INSERT INTO lost {_PARTS_OF_LOST}", "submission"))
    raw_table.read_lost_again(connection)
    connection.execute(declare(_FORGET, "submission raw"))
    connection.execute("DROP TABLE lost")


def list_unpublished(connection: sqlite3.Connection) -> list[str]:
    """List, as "client: origin", the messages that only this store holds, up to NAMED_MAX."""
    rows = fetch_all(connection, declare(_LEFT_HERE, "raw submission"), NAMED_MAX + 1)
    named = [f"{client}: {format_origin(origin)}" for client, origin in rows[:NAMED_MAX]]
    return [*named, "and more"] if len(rows) > NAMED_MAX else named


def format_origin(origin: str) -> str:
    """Return a received message's origin for display: the file name, if it came in a file."""
    found = _FILE.fullmatch(origin)
    return found["name"] or found["list"] or "" if found else origin


def encode_origins(
    connection: sqlite3.Connection, submissions: Iterable[bytes], *, in_short: bool = False
) -> bytes | None:
    """Encode as JSON which clients sent these canonical submissions; None if no client did.

    Each row has the client, its mapping and echoed fields; parts of assembled messages are included.
    in_short: omit the echoed fields of single parts.
    """
    by_source: dict[str, list[tuple[Any, ...]]] = {extract_source(one): [] for one in submissions}
    sources = json.dumps(list(by_source))
    statement = declare(_OF_SOURCES, "submission raw", texts=1)
    for source, client, mapping, echo, origin in fetch_all(connection, statement, sources):
        repeated = json.loads(echo).items()
        own = {name: text for name, text in repeated if name != WHOLE and not (in_short and "/" in name)}
        by_source[source].append((source, client, mapping, own, origin))
    statement = declare(_PARTS, "submission raw", texts=1)
    for source, part, client, mapping, origin in fetch_all(connection, statement, sources):
        by_source[source].append((part, client, mapping, {WHOLE: source}, origin))
    rows = [row for own in by_source.values() for row in own]
    return json.dumps(rows, ensure_ascii=False, separators=(",", ":")).encode() if rows else None


def store_origins(connection: sqlite3.Connection, origins: bytes, at: int) -> None:
    """Store the senders that `encode_origins` encoded, unless known. at: the time of their block."""
    for source, client, mapping, echo, origin in json.loads(origins):
        name = origin or f"{at}:{source}"
        raw_table.insert(connection, client, name, at, raw_table.NOTHING, b"", state="ordered")
        raw = raw_table.find(connection, client, name)
        assert raw is not None, "it was just stored"
        if WHOLE in echo:
            link_parts(connection, mapping, [(source, client, raw)], echo[WHOLE])
            part_table.drop_ordered(connection, raw, source)
            raw_table.release_held(connection, "ordered", raw)
            continue
        connection.execute(
            declare(
                "INSERT INTO submission (source, client, mapping, echo, raw, fate) VALUES (?, ?, ?, ?, ?, ?)"
                " ON CONFLICT (source, client) DO UPDATE SET fate = excluded.fate",
                "submission",
                text=1,
            ),
            (source, client, mapping, json.dumps(echo), raw, MessageState.ORDERED),
        )


def find_senders(connection: sqlite3.Connection, source: str) -> dict[str, tuple[str, str]]:
    """Return the mapping and echo of a message, for each client that has sent it to this node."""
    query = "SELECT client, mapping, echo FROM submission WHERE source = ?"
    rows = fetch_all(connection, declare(query, "submission", text=1), source)
    return {client: (mapping, echo) for client, mapping, echo in rows}


def list_recorded(
    connection: sqlite3.Connection, client: str, sources: Iterable[str]
) -> list[tuple[str, str, str]]:
    """List the source, echo and reference of a client's messages among some, except on archived days."""
    query = """SELECT source, echo, reference FROM json_each(?) CROSS JOIN submission
        WHERE source = value AND +client = ?"""
    return fetch_all(connection, declare(query, "submission"), json.dumps(list(sources)), client)


def is_processed(connection: sqlite3.Connection, source: str, client: str) -> bool:
    """Return whether a client's message is known and came to more than an answer by this node alone."""
    query = "SELECT 1 FROM submission WHERE source = ? AND client = ? AND fate <> ?"
    statement = declare(query, "submission", text=1)
    return bool(fetch_all(connection, statement, source, client, MessageState.ANSWERED))


def rename_client(connection: sqlite3.Connection, old: str, new: str) -> None:
    """Move a client's messages to another client name."""
    connection.execute(declare("UPDATE submission SET client = ? WHERE client = ?", "submission"), (new, old))


def list_destroyed_parts(connection: sqlite3.Connection) -> None:
    """Add to the temporary table `gone` the parts of the messages that it lists."""
    query = """INSERT INTO gone SELECT NULL, source FROM submission
        WHERE instr(echo, ?) AND json_extract(echo, ?) IN (SELECT source FROM gone)"""
    connection.execute(declare(query, "submission"), (WHOLE, f'$."{WHOLE}"'))


def delete_destroyed(connection: sqlite3.Connection) -> None:
    """Delete the messages listed in `gone`, and the arrivals that held nothing else."""
    arrivals = "SELECT raw FROM submission WHERE source IN (SELECT source FROM gone)"
    connection.execute(declare(f"CREATE TEMP TABLE gone_raw AS {arrivals}", "submission"))
    query = "DELETE FROM submission WHERE source IN (SELECT source FROM gone)"
    destroy_rows(connection, "submission", declare(query, "submission"))
    raw_table.delete_destroyed(connection)
    connection.execute("DROP TABLE gone_raw")


def move_to_resent_arrivals(connection: sqlite3.Connection, since: int) -> None:
    """Move the messages of the arrivals in `day_raw` to the first read one with the same bytes since a time.

    A message names only its first arrival. If it came again on a later day, it is that day's too.
    """
    query = """UPDATE submission SET raw = resent.later FROM (
        SELECT day_raw.raw AS first, MIN(raw.id) AS later FROM raw CROSS JOIN day_raw USING (client, digest)
        WHERE raw.id > (SELECT MIN(raw) FROM day_raw) AND received >= ? AND state <> 'stored' AND digest <> ?
        GROUP BY day_raw.raw) AS resent WHERE submission.raw = resent.first"""
    connection.execute(declare(query, "submission raw"), (since, raw_table.NOTHING))


def list_unordered_of_day(connection: sqlite3.Connection) -> list[tuple[str, str, str]]:
    """List in the temporary table `gone_message` the messages in `day_raw` that are not for the ledger.

    Return the client, reference and fingerprints of those that could become a trade if they came again.
    """
    connection.execute("CREATE TEMP TABLE gone_message (client TEXT, source TEXT, raw INTEGER)")
    connection.execute(declare(f"INSERT INTO gone_message {_UNORDERED_OF_DAY}", "submission said"))
    query = """SELECT client, reference, IFNULL(echo ->> '$."@content"', source)
        FROM gone_message CROSS JOIN submission USING (client, source)
        WHERE fate <> 'recorded' AND reference <> ''"""
    return fetch_all(connection, declare(query, "submission"))


def delete_of_day(connection: sqlite3.Connection) -> None:
    """Delete the messages in `gone_message` with their arrivals, and those in `day_raw` without any."""
    query = "DELETE FROM submission WHERE (source, client) IN (SELECT source, client FROM gone_message)"
    destroy_rows(connection, "submission", declare(query, "submission"))
    query = "SELECT raw FROM day_raw WHERE NOT EXISTS (SELECT 1 FROM submission WHERE raw = day_raw.raw)"
    unused = fetch_all(connection, declare(query, "submission"))
    connection.execute("CREATE TEMP TABLE gone_raw AS SELECT raw FROM gone_message")
    unused = [(raw,) for (raw,) in unused if not has_archived_submission(connection, raw)]
    connection.executemany("INSERT INTO gone_raw VALUES (?)", unused)
    raw_table.delete_destroyed(connection)
    raw_table.release_held(connection, "answered")
    connection.execute("DROP TABLE gone_raw")
