"""Schema migrations, applied in one transaction when an earlier release's store is opened for writing.

To change the tables, edit schema.sql and add a step to MIGRATIONS that gives an existing store the same
schema; tests/node/core/store/test_released.py compares the two. Only add tables, indexes, and trailing
columns with a DEFAULT, so that `yakujo node replace-store` can still read a damaged store of an earlier
version.
"""

import sqlite3
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import structlog

from adapters.mapping.converters.short_references import lookup_digest
from node.core.base.systemd import notify
from node.core.store import slice_counts
from node.core.store.answer_migration import add_answer_parts, estimate_answer_bytes
from node.core.store.position_migration import add_positions, index_instruction_terms
from node.core.store.seal import wal_path

FIRST_VERSION = 7  # the first release's schema version
READABLE_VERSION = 20  # the oldest that a backup reads without migrating it
ROOM_BYTES = 16 * 2**20  # the allowance for small changes
ROOM_TIMES = 3  # data goes to the log and then the file, on partly filled pages
TELL_SECONDS = 10.0
ROWS_AT_ONCE = 5_000  # rows changed by one statement
_REFERENCE_BYTES = 300
_SILENT_SECONDS_MAX = 60  # the timeout extension requested from systemd

log = structlog.get_logger(__name__)


@dataclass(frozen=True, slots=True)
class Migration:
    """A step from one schema version of the store to the next.

    change: applies the step inside a transaction, with `execute` and never `executescript`. It should change
    a few thousand rows at a time, as SQLite holds a statement's changes in memory. bytes_written: estimates
    the bytes of new and changed rows and indexes.
    """

    change: Callable[[sqlite3.Connection], None]
    bytes_written: Callable[[sqlite3.Connection], int] = lambda _: 0


def _bytes_of_digests(connection: sqlite3.Connection) -> int:
    """Estimate the space for a row and an index entry for each reference without a digest."""
    (rows,) = connection.execute("SELECT COUNT(*) FROM reference WHERE short IS NULL").fetchone()
    return int(rows) * _REFERENCE_BYTES


def _shorten_references(connection: sqlite3.Connection) -> None:
    """Index existing references by their 16-character aliases."""
    connection.create_function("digest_of", 1, lookup_digest, deterministic=True)
    last: str | None = ""
    while last is not None:
        (end,) = connection.execute(
            "SELECT MAX(reference) FROM"
            " (SELECT reference FROM reference WHERE reference > ? ORDER BY reference LIMIT ?)",
            (last, ROWS_AT_ONCE),
        ).fetchone()
        connection.execute(
            "UPDATE reference SET short = digest_of(reference)"
            " WHERE reference > ? AND reference <= ? AND short IS NULL AND digest_of(reference) IS NOT NULL",
            (last, end),
        )
        last = end


def _name_parts(connection: sqlite3.Connection) -> None:
    """Add references to message parts. Existing parts have none, and are found by number."""
    connection.execute("ALTER TABLE part ADD COLUMN reference TEXT NOT NULL DEFAULT ''")
    connection.execute("ALTER TABLE part ADD COLUMN awaits_head INTEGER NOT NULL DEFAULT 0")


def _bytes_of_allocations(connection: sqlite3.Connection) -> int:
    """Estimate the space for one allocation row for each submission."""
    (rows,) = connection.execute("SELECT COUNT(*) FROM said WHERE fault IS NULL").fetchone()
    return int(rows) * _REFERENCE_BYTES


def _name_allocations(connection: sqlite3.Connection) -> None:
    """Index existing allocations by their funds' own references."""
    connection.create_function("digest_of", 1, lookup_digest, deterministic=True)
    (last,) = connection.execute("SELECT COALESCE(MAX(position), -1) FROM said").fetchone()
    for first in range(0, last + 1, ROWS_AT_ONCE):
        connection.execute(
            "INSERT INTO reference"
            " SELECT json_extract(fund.value, '$.reference'), said.position, said.sender, whole.kind,"
            " whole.counterparty, digest_of(json_extract(fund.value, '$.reference'))"
            " FROM said, json_each(said.submission, '$.messages') AS message,"
            " json_each(message.value, '$.allocations') AS fund JOIN reference AS whole"
            " ON whole.reference = json_extract(message.value, '$.reference')"
            " AND whole.position = said.position AND whole.kind = json_extract(message.value, '$.kind')"
            " WHERE said.position >= ? AND said.position < ? AND said.fault IS NULL"
            " AND json_extract(fund.value, '$.reference') IS NOT NULL ON CONFLICT DO NOTHING",
            (first, first + ROWS_AT_ONCE),
        )


def _add_rejections(connection: sqlite3.Connection) -> None:
    """Add the table of rejections. Earlier ones are found only by `yakujo trade history`."""
    connection.execute(
        "CREATE TABLE refused (id TEXT PRIMARY KEY, client TEXT NOT NULL, source TEXT NOT NULL,"
        " reference TEXT NOT NULL, problems TEXT NOT NULL, text TEXT NOT NULL, at INTEGER NOT NULL) STRICT"
    )
    connection.execute("CREATE INDEX refused_at ON refused (at)")


def _seal_days(connection: sqlite3.Connection) -> None:
    """Add support for archived days in separate files."""
    for table in ("raw", "delivery"):
        connection.execute(f"ALTER TABLE {table} ADD COLUMN sealed_key BLOB DEFAULT NULL")
    connection.execute(
        "CREATE TABLE sealed_day (day TEXT PRIMARY KEY, file TEXT NOT NULL, digest BLOB NOT NULL,"
        " size INTEGER NOT NULL, key BLOB NOT NULL, messages_key BLOB, raws INTEGER NOT NULL,"
        " deliveries INTEGER NOT NULL, blocks INTEGER NOT NULL, entries INTEGER NOT NULL, root TEXT NOT NULL)"
        " STRICT"
    )


def _bytes_of_message_states(connection: sqlite3.Connection) -> int:
    """Estimate the bytes needed to rewrite every row of `submission`."""
    (rows,) = connection.execute("SELECT COUNT(*) FROM submission").fetchone()
    return int(rows) * _REFERENCE_BYTES


def _make_settlement(connection: sqlite3.Connection) -> None:
    """Add the tables of settlement instructions."""
    connection.execute(
        "CREATE TABLE instruction (reference TEXT PRIMARY KEY, institution TEXT NOT NULL,"
        " trade TEXT NOT NULL, account TEXT NOT NULL, number INTEGER NOT NULL, position INTEGER NOT NULL,"
        " instruction TEXT NOT NULL, standing TEXT NOT NULL, taken_back TEXT NOT NULL,"
        " latest INTEGER NOT NULL) STRICT"
    )
    connection.execute("CREATE INDEX instruction_trade ON instruction (institution, trade, account, number)")
    connection.execute("CREATE INDEX instruction_taken_back ON instruction (taken_back)")
    connection.execute(
        "CREATE INDEX instruction_cancelling ON instruction (institution) WHERE standing = 'cancelling'"
    )
    connection.execute(
        "CREATE INDEX instruction_incomplete ON instruction (institution, trade)"
        " WHERE standing = 'incomplete'"
    )
    connection.execute(
        "CREATE TABLE instructing (institution TEXT PRIMARY KEY, since INTEGER NOT NULL) STRICT"
    )
    connection.execute(
        "CREATE TABLE custodian_answer (position INTEGER PRIMARY KEY, institution TEXT NOT NULL,"
        " day TEXT NOT NULL, about TEXT NOT NULL, reference TEXT NOT NULL, answer TEXT NOT NULL,"
        " UNIQUE (institution, about, reference)) STRICT"
    )
    connection.execute(
        "CREATE TABLE standing_change (id BLOB PRIMARY KEY, institution TEXT NOT NULL,"
        " position INTEGER NOT NULL, content TEXT NOT NULL) STRICT"
    )
    connection.execute(
        "CREATE TABLE standing_detail (institution TEXT NOT NULL, account TEXT NOT NULL,"
        " detail TEXT NOT NULL, PRIMARY KEY (institution, account, detail)) STRICT"
    )


def _add_message_states(connection: sqlite3.Connection) -> None:
    """Record each message's state. In an intact store, all that are not pending have been handled."""
    connection.execute("ALTER TABLE submission ADD COLUMN fate TEXT NOT NULL DEFAULT ''")
    connection.execute("ALTER TABLE submission ADD COLUMN reference TEXT NOT NULL DEFAULT ''")
    connection.execute("CREATE INDEX submission_reference ON submission (reference) WHERE reference <> ''")
    connection.execute("CREATE INDEX refused_reference ON refused (reference)")
    connection.execute(
        "CREATE INDEX submission_part ON submission (json_extract(echo, '$.\"@whole\"')) WHERE fate = 'part'"
    )
    connection.execute("CREATE INDEX part_raw ON part (raw)")
    connection.execute("ALTER TABLE known_key ADD COLUMN day TEXT NOT NULL DEFAULT ''")
    connection.execute("ALTER TABLE destroyed_key ADD COLUMN day TEXT NOT NULL DEFAULT ''")
    _make_casework(connection)
    _make_settlement(connection)
    if connection.execute("SELECT 1 FROM setting WHERE name = 'restoring'").fetchone():
        return
    connection.execute(
        "CREATE TEMP TABLE waits AS SELECT json_extract(CAST(body AS TEXT), '$.source') AS source"
        " FROM outbox WHERE kind = 'submission'"
    )
    (last,) = connection.execute("SELECT COALESCE(MAX(rowid), 0) FROM submission").fetchone()
    for first in range(0, last + 1, ROWS_AT_ONCE):
        connection.execute(
            "UPDATE submission SET fate = CASE WHEN source IN (SELECT source FROM waits) THEN 'under way'"
            " WHEN json_extract(echo, '$.\"@whole\"') IS NOT NULL THEN 'part'"
            " WHEN EXISTS (SELECT 1 FROM delivery WHERE delivery.source = submission.source"
            " AND kind <> 'copy' AND outcome = '') THEN 'answered' ELSE 'ordered' END"
            " WHERE rowid >= ? AND rowid < ?",
            (first, first + ROWS_AT_ONCE),
        )
    connection.execute("DROP TABLE waits")


def _make_casework(connection: sqlite3.Connection) -> None:
    """Add the tables of trade notes and user actions."""
    connection.execute(
        "CREATE TABLE word (position INTEGER PRIMARY KEY, institution TEXT NOT NULL, id TEXT NOT NULL,"
        " broker TEXT NOT NULL, investor TEXT NOT NULL, key_id BLOB NOT NULL, trade TEXT NOT NULL,"
        " saying TEXT NOT NULL, sp TEXT NOT NULL, word TEXT NOT NULL, UNIQUE (institution, id)) STRICT"
    )
    connection.execute("CREATE INDEX word_trade ON word (trade)")
    connection.execute("CREATE INDEX word_key ON word (key_id)")
    connection.execute(
        "CREATE INDEX word_hand ON word (trade, position) WHERE saying IN ('taken', 'reminder')"
    )
    connection.execute(
        "CREATE TABLE deed (position INTEGER PRIMARY KEY, institution TEXT NOT NULL, id TEXT NOT NULL,"
        " day TEXT NOT NULL, trade TEXT NOT NULL, sp TEXT NOT NULL, deed TEXT NOT NULL,"
        " UNIQUE (institution, id)) STRICT"
    )
    connection.execute("CREATE INDEX deed_trade ON deed (trade)")
    connection.execute("CREATE INDEX deed_day ON deed (institution, day)")
    connection.execute(
        "CREATE TABLE own_key (key_id BLOB PRIMARY KEY, entry BLOB NOT NULL, position INTEGER NOT NULL,"
        " institution TEXT NOT NULL, day TEXT NOT NULL) STRICT"
    )


def _add_second_flight(connection: sqlite3.Connection) -> None:
    """Add the table for a second unconfirmed block."""
    connection.execute(
        "CREATE TABLE second_flight (one INTEGER PRIMARY KEY CHECK (one = 1), seq INTEGER NOT NULL,"
        " ids TEXT NOT NULL, block BLOB NOT NULL) STRICT"
    )


def _index_consents(connection: sqlite3.Connection) -> None:
    """Index the messages that consent to part of a change, by that change."""
    connection.execute(
        "CREATE INDEX submission_change ON submission (json_extract(echo, '$.\"@change\"'))"
        " WHERE fate = 'recorded'"
    )


def _index_attestations(connection: sqlite3.Connection) -> None:
    """Index the attestations in the outbox."""
    connection.execute("CREATE INDEX outbox_attestation ON outbox (id) WHERE kind = 'attestation'")


def _add_text_codes(connection: sqlite3.Connection) -> None:
    """Alarms and rejections keep the codes of their texts."""
    connection.execute("ALTER TABLE alarm ADD COLUMN code TEXT")
    connection.execute("ALTER TABLE alarm ADD COLUMN parameters TEXT NOT NULL DEFAULT '{}'")
    connection.execute("ALTER TABLE refused ADD COLUMN codes TEXT NOT NULL DEFAULT '[]'")


def _add_swift_messages(connection: sqlite3.Connection) -> None:
    """Add the table of messages handed to SWIFT."""
    connection.execute(
        "CREATE TABLE swift_message (client TEXT NOT NULL, reference TEXT NOT NULL, source TEXT NOT NULL,"
        " changed INTEGER NOT NULL, identifier TEXT NOT NULL DEFAULT '', attempts INTEGER NOT NULL DEFAULT 0,"
        " status TEXT NOT NULL DEFAULT '', code TEXT NOT NULL DEFAULT '',"
        " network_reference TEXT NOT NULL DEFAULT '', UNIQUE (client, reference)) STRICT"
    )
    connection.execute(
        "CREATE INDEX swift_message_fault ON swift_message (changed)"
        " WHERE status NOT IN ('', 'acknowledged', 'delivered')"
    )
    connection.execute(
        "CREATE INDEX swift_message_network ON swift_message (network_reference)"
        " WHERE network_reference <> ''"
    )


def _add_bundles(connection: sqlite3.Connection) -> None:
    """Add the tables that record closed trades in the files of archived days."""
    connection.execute(
        "CREATE TABLE bundle_file (first INTEGER PRIMARY KEY, last INTEGER NOT NULL, moved INTEGER NOT NULL,"
        " day TEXT NOT NULL UNIQUE) STRICT"
    )
    connection.execute(
        "CREATE TABLE bundle_group (first INTEGER PRIMARY KEY, last INTEGER NOT NULL, parties TEXT NOT NULL,"
        " secrets TEXT NOT NULL, key BLOB NOT NULL, day TEXT NOT NULL) STRICT"
    )
    connection.execute("CREATE TABLE recalled_bundle (number INTEGER PRIMARY KEY) STRICT")
    connection.execute(
        "CREATE TABLE archived_count (kind TEXT NOT NULL, name TEXT NOT NULL, total INTEGER NOT NULL,"
        " PRIMARY KEY (kind, name)) STRICT"
    )


def _add_set_aside(connection: sqlite3.Connection) -> None:
    """Work that fails is kept for a retry, and approvals that lapse are noted."""
    _add_text_codes(connection)
    _add_swift_messages(connection)
    _add_bundles(connection)
    connection.execute("ALTER TABLE announced ADD COLUMN position INTEGER")
    connection.execute(
        "CREATE TABLE set_aside (id TEXT PRIMARY KEY, kind TEXT NOT NULL, key TEXT NOT NULL,"
        " subject TEXT NOT NULL, institution TEXT NOT NULL, trade TEXT NOT NULL, client TEXT NOT NULL,"
        " source TEXT NOT NULL, position INTEGER, detail TEXT NOT NULL, error TEXT NOT NULL,"
        " reason TEXT NOT NULL, noted INTEGER NOT NULL, state TEXT NOT NULL) STRICT"
    )
    connection.execute(
        "CREATE TABLE lapsed_approval (institution TEXT NOT NULL, proposal TEXT NOT NULL,"
        " UNIQUE (institution, proposal)) STRICT"
    )
    connection.execute(
        "CREATE TABLE shared_id (id TEXT NOT NULL, broker TEXT NOT NULL, investor TEXT NOT NULL,"
        " PRIMARY KEY (id, broker, investor)) STRICT, WITHOUT ROWID"
    )
    slice_counts.create(connection)  # last: its triggers name other tables


def _add_funds(connection: sqlite3.Connection) -> None:
    """Funds have private records. The node fills the index of SSI changes when it starts."""
    for statement in (
        "CREATE TABLE standing_index (id BLOB PRIMARY KEY, institution TEXT NOT NULL, proposal TEXT NOT NULL,"
        " number INTEGER NOT NULL, is_pending INTEGER NOT NULL) STRICT",
        "CREATE INDEX standing_by_proposal ON standing_index (institution, proposal)",
        "CREATE INDEX standing_by_number ON standing_index (institution, number)",
        "CREATE INDEX standing_pending ON standing_index (institution, is_pending)",
        "CREATE TABLE fund (id INTEGER PRIMARY KEY, owner TEXT NOT NULL, investor TEXT NOT NULL,"
        " code TEXT NOT NULL, scheme TEXT NOT NULL, keys TEXT NOT NULL, record TEXT NOT NULL,"
        " position INTEGER NOT NULL, number INTEGER NOT NULL, UNIQUE (owner, investor, code, scheme)) STRICT",
        "CREATE INDEX fund_by_position ON fund (position)",
        "CREATE INDEX fund_by_number ON fund (owner, number)",
        "CREATE TABLE fund_key (key TEXT NOT NULL, fund INTEGER NOT NULL, PRIMARY KEY (key, fund)) STRICT",
    ):
        connection.execute(statement)


def _add_delivery_attempts(connection: sqlite3.Connection) -> None:
    """Deliveries in doubt are counted, and SWIFT's reports are matched by input reference."""
    for statement in (
        "CREATE TABLE delivery_attempt (id TEXT PRIMARY KEY, client TEXT NOT NULL, copies INTEGER NOT NULL,"
        " state TEXT NOT NULL, cancellation TEXT NOT NULL) STRICT",
        "ALTER TABLE swift_message ADD COLUMN input_reference TEXT NOT NULL DEFAULT ''",
        "CREATE INDEX swift_message_unreported ON swift_message (client, changed) WHERE status = ''",
        "CREATE INDEX swift_message_input ON swift_message (input_reference) WHERE input_reference <> ''",
    ):
        connection.execute(statement)


def _add_agreed_records(connection: sqlite3.Connection) -> None:
    """Results carry the record of the agreed trade, and open instructions await comparison with it."""
    connection.execute("ALTER TABLE outcome ADD COLUMN agreed TEXT DEFAULT NULL")
    _add_delivery_attempts(connection)
    _add_dispatches(connection)
    _add_funds(connection)
    _add_waiting_messages(connection)
    connection.execute(
        "CREATE TABLE inherited_instruction (reference TEXT PRIMARY KEY, upto INTEGER NOT NULL,"
        " reviewed INTEGER NOT NULL DEFAULT 0, changes TEXT NOT NULL DEFAULT '',"
        " kept INTEGER NOT NULL DEFAULT 0) STRICT"
    )
    connection.execute("CREATE INDEX inherited_unreviewed ON inherited_instruction (upto) WHERE NOT reviewed")
    connection.execute(
        "CREATE INDEX inherited_differing ON inherited_instruction (reference) WHERE changes <> ''"
    )
    connection.execute(
        """INSERT INTO inherited_instruction (reference, upto)
        SELECT reference, COALESCE((SELECT MAX(position) FROM outcome JOIN decided USING (position)
            WHERE outcome.trade = last.trade AND finality = 'final'), latest)
        FROM (SELECT reference, trade, latest, standing, MAX(number) FROM instruction
            GROUP BY institution, trade, account) AS last
        WHERE standing NOT IN ('settled', 'cancelled')"""
    )


def _add_dispatches(connection: sqlite3.Connection) -> None:
    """Instructions name their sender and recipients, and records for a standby their arrivals."""
    connection.execute("ALTER TABLE outbox ADD COLUMN arrivals TEXT DEFAULT NULL")
    for column in ("sender", "recipients", "dispatched"):
        connection.execute(f"ALTER TABLE instruction ADD COLUMN {column} TEXT NOT NULL DEFAULT ''")
    connection.execute(
        "CREATE TABLE due_message (reference TEXT PRIMARY KEY, instruction TEXT NOT NULL,"
        " institution TEXT NOT NULL, sp TEXT NOT NULL, may_be_known INTEGER NOT NULL) STRICT"
    )


def _add_waiting_messages(connection: sqlite3.Connection) -> None:
    connection.execute(
        "CREATE TABLE waiting_message (client TEXT NOT NULL, source TEXT NOT NULL,"
        " raw INTEGER NOT NULL REFERENCES raw (id), institution TEXT NOT NULL, turn INTEGER NOT NULL,"
        " deadline INTEGER NOT NULL, names TEXT NOT NULL, detail TEXT NOT NULL,"
        " PRIMARY KEY (client, source)) STRICT"
    )
    connection.execute("CREATE INDEX waiting_message_raw ON waiting_message (raw)")
    connection.execute("CREATE INDEX waiting_message_names ON waiting_message (institution, turn, names)")


def _bytes_of_inherited(connection: sqlite3.Connection) -> int:
    """Estimate a short row and two index entries for each instruction; the oldest stores have none."""
    if not connection.execute("SELECT 1 FROM sqlite_master WHERE name = 'instruction'").fetchall():
        return 0
    return 100 * int(connection.execute("SELECT COUNT(*) FROM instruction").fetchall()[0][0])


def _bytes_of_positions(connection: sqlite3.Connection) -> int:
    """Estimate each instruction's row, which is written again, and its index entry."""
    return 15 * _bytes_of_inherited(connection)


def _index_queues(connection: sqlite3.Connection) -> None:
    """Firms take turns, so each one's unread arrivals and outbox rows are found without the others'."""
    connection.execute("CREATE INDEX raw_unread ON raw (client, state) WHERE state = 'stored'")
    connection.execute("CREATE INDEX outbox_sender ON outbox (sender, kind)")


def _index_open_work(connection: sqlite3.Connection) -> None:
    _index_queues(connection)
    index_instruction_terms(connection)
    connection.execute("ALTER TABLE custodian_answer ADD COLUMN is_manual INTEGER DEFAULT NULL")


def _add_journal(connection: sqlite3.Connection) -> None:
    """Each firm's own messages are indexed by deal, so that stored trades are checked against them too."""
    from node.core.store.journal_rows import fill_journal  # noqa: PLC0415 - most commands need no matching

    connection.execute("DROP VIEW IF EXISTS journal")  # left by node.core.store.reversal
    connection.execute(
        "CREATE TABLE journal (deal TEXT NOT NULL, position INTEGER NOT NULL, traits INTEGER NOT NULL,"
        " doubted INTEGER NOT NULL, due TEXT NOT NULL, watchers TEXT NOT NULL, entry TEXT NOT NULL,"
        " PRIMARY KEY (deal, position)) STRICT"
    )
    connection.execute("CREATE INDEX journal_position ON journal (position)")
    connection.execute(
        "CREATE INDEX journal_watched ON journal (deal, watchers, due, position) WHERE watchers <> ''"
    )
    fill_journal(connection)


def _bytes_of_journal(connection: sqlite3.Connection) -> int:
    """Estimate a row for each submission, about as long as the compressed submission."""
    query = "SELECT TOTAL(length(submission) + ?) FROM said"
    return int(connection.execute(query, (_REFERENCE_BYTES,)).fetchall()[0][0])


def _restore_objections(connection: sqlite3.Connection) -> None:
    """Journal entries may have objections, which 0.9.0 cannot read. A downgrade has set any aside."""
    if not connection.execute("SELECT 1 FROM sqlite_master WHERE name = 'later_journal'").fetchall():
        return
    for statement in (
        "DROP TRIGGER IF EXISTS later_journal_entry",
        "DROP TRIGGER later_journal_note",
        # The day of these notes has been destroyed since.
        "DELETE FROM journal WHERE position IN (SELECT position FROM later_journal WHERE entry IS NULL)",
        "UPDATE journal SET entry = later.entry FROM later_journal AS later"
        " WHERE later.deal = journal.deal AND later.position = journal.position",
        "DROP TABLE later_journal",
    ):
        connection.execute(statement)


# In order, starting from FIRST_VERSION.
MIGRATIONS: tuple[Migration, ...] = (
    Migration(_shorten_references, _bytes_of_digests),
    Migration(_name_parts),
    Migration(_add_rejections),
    Migration(_name_allocations, _bytes_of_allocations),
    Migration(_seal_days),
    Migration(_add_message_states, _bytes_of_message_states),
    Migration(_add_second_flight),
    Migration(_index_consents),
    Migration(_index_attestations),
    Migration(_add_set_aside),
    Migration(_add_agreed_records, _bytes_of_inherited),
    Migration(add_positions, _bytes_of_positions),
    Migration(_index_open_work, _bytes_of_positions),
    Migration(_add_journal, _bytes_of_journal),
    Migration(add_answer_parts, estimate_answer_bytes),
    Migration(_restore_objections),
)
SCHEMA_VERSION = FIRST_VERSION + len(MIGRATIONS)  # PRAGMA user_version of this release's stores


def estimate_migration_bytes(connection: sqlite3.Connection, version: int) -> int:
    """Return how many bytes of free disk space the migration from schema `version` needs."""
    # A killed migration leaves an uncommitted log that takes up space.
    connection.execute("PRAGMA wal_checkpoint(TRUNCATE)").fetchone()
    return ROOM_BYTES + ROOM_TIMES * sum(step.bytes_written(connection) for step in _steps(version))


def migrate(connection: sqlite3.Connection, path: Path, version: int) -> None:
    """Migrate a store from schema `version` to this release's. On sqlite3.Error it stays unchanged."""
    began = time.monotonic()
    log.info("store_migration_started", version=version, to=SCHEMA_VERSION)
    with _report_progress(path, began):
        connection.execute("PRAGMA foreign_keys = OFF")  # needed to rebuild a table
        connection.execute("BEGIN IMMEDIATE")
        try:
            connection.set_authorizer(_keep_transaction)
            apply_steps(connection, version)
            connection.set_authorizer(None)
            connection.execute("COMMIT")
        finally:
            connection.set_authorizer(None)
            if connection.in_transaction:
                connection.execute("ROLLBACK")
            connection.execute("PRAGMA foreign_keys = ON")
            connection.execute("PRAGMA wal_checkpoint(TRUNCATE)").fetchone()
    log.info("store_migration_finished", version=SCHEMA_VERSION, seconds=round(time.monotonic() - began, 1))


def apply_steps(connection: sqlite3.Connection, version: int) -> None:
    """Change the tables of schema `version` into this release's, within the caller's transaction."""
    for step in _steps(version):
        step.change(connection)
    connection.execute(f"PRAGMA user_version = {SCHEMA_VERSION}")


def _steps(version: int) -> tuple[Migration, ...]:
    return MIGRATIONS[version - FIRST_VERSION :]


def _keep_transaction(action: int, *_: str | None) -> int:
    """Deny statements that would end the transaction early, as `executescript` does implicitly."""
    return sqlite3.SQLITE_DENY if action == sqlite3.SQLITE_TRANSACTION else sqlite3.SQLITE_OK


@contextmanager
def _report_progress(path: Path, began: float) -> Iterator[None]:
    """Log the migration's progress, and keep systemd from timing out."""
    ended = threading.Event()

    def tell() -> None:
        notify(f"EXTEND_TIMEOUT_USEC={_SILENT_SECONDS_MAX * 1_000_000}")
        while not ended.wait(TELL_SECONDS):
            notify(f"EXTEND_TIMEOUT_USEC={_SILENT_SECONDS_MAX * 1_000_000}")
            log.info(
                "store_migration_running",
                seconds=round(time.monotonic() - began),
                written_bytes=wal_path(path).stat().st_size,
            )

    thread = threading.Thread(target=tell, name="migration")
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()
