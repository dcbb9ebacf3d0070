"""The migrations of instructions: positions, holds and clearances (version 19), and their terms (20)."""

import sqlite3

from node.core.store.connections import define_expand
from node.core.store.position_key import name_position

_ROWS_AT_ONCE = 5_000


def add_positions(connection: sqlite3.Connection) -> None:
    """Index instructions by position, and add the tables of holds and of the questions that end them."""
    _allow_compression(connection)
    _add_holds(connection)
    connection.execute("CREATE INDEX outcome_requested ON outcome (trade) WHERE status = 'CREQ'")
    for column in ("position_key", "exposure", "orders"):
        connection.execute(f"ALTER TABLE instruction ADD COLUMN {column} TEXT NOT NULL DEFAULT ''")
    connection.create_function("name_position", 1, name_position, deterministic=True)
    rows = [row for (row,) in connection.execute("SELECT rowid FROM instruction ORDER BY rowid")]
    query = """UPDATE instruction SET position_key = name_position(instruction)
        WHERE rowid BETWEEN ? AND ?"""
    for start in range(0, len(rows), _ROWS_AT_ONCE):
        connection.execute(query, (rows[start], rows[start : start + _ROWS_AT_ONCE][-1]))
    connection.execute(
        "CREATE INDEX instruction_position ON instruction (position_key, exposure, orders, trade, account)"
    )
    connection.execute(
        "CREATE INDEX instruction_uncancelled ON instruction (institution, trade)"
        " WHERE standing IN ('cancelling', 'kept')"
    )
    connection.execute(
        "CREATE TABLE clearance (position INTEGER PRIMARY KEY, key_id BLOB NOT NULL, topic TEXT NOT NULL,"
        " name TEXT NOT NULL, is_answer INTEGER NOT NULL, upto INTEGER NOT NULL, trade TEXT NOT NULL,"
        " addressee TEXT NOT NULL, due TEXT NOT NULL, note TEXT NOT NULL,"
        " UNIQUE (topic, name, is_answer)) STRICT"
    )
    connection.execute(
        "CREATE TABLE manual_fund (position_key TEXT NOT NULL, trade TEXT NOT NULL,"
        " account TEXT NOT NULL, position INTEGER NOT NULL,"
        " PRIMARY KEY (position_key, account, trade)) STRICT"
    )
    connection.execute("CREATE INDEX clearance_trade ON clearance (trade)")
    connection.execute("CREATE INDEX clearance_due ON clearance (due)")


def index_instruction_terms(connection: sqlite3.Connection) -> None:
    """Index the changing instructions by price, and the live ones by settlement date."""
    for column in ("price", "settlement_date"):
        connection.execute(f"ALTER TABLE instruction ADD COLUMN {column} TEXT NOT NULL DEFAULT ''")
    connection.execute("ALTER TABLE instruction ADD COLUMN has_changed INTEGER NOT NULL DEFAULT 0")
    define_expand(connection)
    connection.execute(
        """UPDATE instruction SET price = IFNULL(expand(instruction) ->> '$.price.value', ''),
            settlement_date = IFNULL(expand(instruction) ->> '$.terms.settlement_date', ''),
            has_changed = trade IN (SELECT trade FROM outcome WHERE status = 'CREQ')
        WHERE standing <> 'cancelled'"""
    )
    connection.execute(
        "CREATE INDEX instruction_changed ON instruction (institution, exposure, price)"
        " WHERE standing <> 'cancelled' AND has_changed + (standing IN ('cancelling', 'kept'))"
    )
    connection.execute(
        "CREATE INDEX instruction_due ON instruction (institution, recipients, settlement_date)"
        " WHERE standing = 'instructed' AND recipients <> ''"
    )


def _allow_compression(connection: sqlite3.Connection) -> None:
    """Let three columns of text hold compressed values too, without rewriting a row.

    SQLite's procedure for a change that leaves the stored content valid: sqlite.org/lang_altertable.html.
    """
    [(version,)] = connection.execute("PRAGMA schema_version").fetchall()
    connection.execute("PRAGMA writable_schema = ON")
    connection.executemany(
        "UPDATE sqlite_master SET sql = replace(sql, ?2 || ' TEXT', ?2 || ' ANY') WHERE name = ?1",
        (("said", "submission"), ("outcome", "agreed"), ("instruction", "instruction")),
    )
    connection.execute(f"PRAGMA schema_version = {version + 1}")
    connection.execute("PRAGMA writable_schema = RESET")


def _add_holds(connection: sqlite3.Connection) -> None:
    """Move the holds from two settings each into a table. The oldest stated no reason for a missing file."""
    connection.execute(
        "CREATE TABLE hold (reference TEXT PRIMARY KEY, institution TEXT NOT NULL, hold TEXT NOT NULL,"
        " awaits_release INTEGER NOT NULL, basis TEXT DEFAULT NULL) STRICT"
    )
    waits, reason = "waits for a custodian/", "hold reason/"
    of_prefix = "FROM setting WHERE name GLOB ?1 || '*' ORDER BY rowid"
    connection.execute(
        f"INSERT INTO hold SELECT substr(name, length(?1) + 1), value, 'no_custodian', 1, NULL {of_prefix}",
        (waits,),
    )
    connection.execute(
        f"INSERT INTO hold SELECT substr(name, length(?1) + 1), '', value, 0, NULL {of_prefix}"
        " ON CONFLICT (reference) DO UPDATE SET hold = excluded.hold",
        (reason,),
    )
    connection.execute("DELETE FROM setting WHERE name GLOB ? || '*' OR name GLOB ? || '*'", (waits, reason))
