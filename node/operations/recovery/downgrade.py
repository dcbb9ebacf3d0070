"""Convert the store for an earlier release: keep what the ledger lacks, in the first release's tables.

`yakujo restore` of any release accepts such a store, keeps all of it, and gets the rest from the ledger.
"""

import sqlite3
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Final

from adapters.durable_files import sync_folder
from canonical.release.finding import CONFLICT
from node.consortium.network.network_file import Network
from node.consortium.network_state.guests import read_guests_revision
from node.consortium.setup.data_folder import lock_data_folder
from node.core.store.archived_days import NUMBERS, ArchivedDayReader
from node.core.store.bundles import insert_rows
from node.core.store.compression import select_plain
from node.core.store.connections import connect
from node.core.store.file import as_store_error
from node.core.store.history import iter_bundles
from node.core.store.lifetimes import TABLES, list_tables
from node.core.store.migrations import FIRST_VERSION, READABLE_VERSION
from node.core.store.reversal import PREVIOUS_RELEASE
from node.core.store.statements import declare
from node.core.store.store import STORE_FILE, StoreError, read_store
from node.core.store.write_lock import WriteLock
from node.operations.recovery.restore import move_store_aside
from node.pipeline.history.waiting_messages import list_institutions
from node.pipeline.publishing.answer_pack import has_packs
from node.pipeline.publishing.capabilities import Capability, list_lacking
from node.pipeline.publishing.unconfirmed_blocks import FIRST
from node.pipeline.settlement.holds import list_bases
from node.pipeline.settlement.instructing_range import load_instructing_range
from node.pipeline.settlement.withdrawals import has_withdrawals

KEPT: Final = list_tables(lambda table: table.added_columns is not None)
"""The first release's tables. It has one unconfirmed block; `yakujo restore` resolves a second."""
ADDED: Final = {name: table.added_columns for name, table in TABLES.items() if table.added_columns}
"""Columns that later releases have added to these tables."""
NETWORK: Final = "network"
"""The one setting that `yakujo restore` keeps."""
NEW_FILE: Final = f"{STORE_FILE}.downgraded"
TO_PREVIOUS: Final = f"To go back to {PREVIOUS_RELEASE}, name the folder of that release with --to"


# The first release publishes 'ordered' messages again that it cannot read on the ledger, also rejected ones.
_DEALT_WITH = """
    UPDATE older.raw SET state = 'answered' WHERE state = 'ordered'
    AND id NOT IN (SELECT raw FROM main.submission WHERE fate = 'under way')
"""
_FUNDS_MANAGED = (
    "SELECT 1 FROM fund WHERE record ->> 'decision' IN (SELECT lower(hex(id)) FROM standing_change)"
)
_TAKEOVER_ENABLED = """SELECT 1 FROM act WHERE in_effect AND act LIKE '{"act":"enable_takeover"%'"""
_RELATIONSHIP_ENDED = """SELECT 1 FROM act WHERE in_effect AND act LIKE '{"act":"end_relationship"%'"""
_NODE_ADDED = "SELECT 1 FROM act WHERE CASE WHEN in_effect THEN act ->> '$.member.owner' IS NOT NULL END"
_MANDATES_USED = """
    SELECT 1 FROM act WHERE CASE WHEN in_effect THEN act ->> 'act' IN ('mandate', 'decline_rules') END
"""
_RULES_BACKDATED = """
    SELECT 1 FROM act WHERE fault IS NULL AND act LIKE '{"act":"agree_rules"%'
    AND CASE WHEN json_valid(act) THEN act ->> 'from_trade_date' <= day END
"""


def downgrade(data_folder: Path) -> Path:
    """Replace the store by one for earlier releases, and return the folder that keeps the old one.

    Raises SettingsError while the node runs, and StoreError; the store is then unchanged.
    """
    with lock_data_folder(data_folder), WriteLock(data_folder):
        store, new = data_folder / STORE_FILE, data_folder / NEW_FILE
        with closing(read_store(store, READABLE_VERSION)) as reading:
            if has_withdrawals(reading):
                raise StoreError(
                    "an instruction was withdrawn from a custodian's queue, and releases before 0.10.0"
                    " would send it: stay on this release"
                )
            if has_packs(reading):
                raise StoreError(
                    "custodians' answers are packed on the ledger, which releases before 0.9.0 would skip."
                    f" {TO_PREVIOUS}"
                )
            if reason := next(_iter_unsupported(reading), None):
                raise StoreError(f"{reason}. {TO_PREVIOUS}")
        new.unlink(missing_ok=True)
        try:
            _write(new, store)
        except sqlite3.Error as error:
            raise as_store_error(new, "written", error) from error
        aside = move_store_aside(data_folder, "newer")
        if aside is None:
            raise StoreError(
                f"{store} is gone: another program has moved it. Put it back, and repeat the command"
            )
        new.replace(store)
        sync_folder(data_folder)
        return aside


def find_shared_firm(reading: sqlite3.Connection, network: Network, sp: str) -> str | None:
    """Describe a firm whose answers another node may have packed since this one has stopped."""
    # No node packs until all have announced that they can. A stopped node's announcement stands.
    if list_lacking(reading, Capability.ANSWER_PACKS, (node.sp for node in network.nodes)):
        return None
    for firm in (network.by_lei[lei] for lei in sorted(network.served_by(sp))):
        if load_instructing_range(reading, firm.lei) is None:  # it has no custodian that could answer
            continue
        if others := sorted({delegation.sp for delegation in firm.delegations} - {sp}):
            return (
                f"{others[0]} may have packed custodians' answers for {firm.name}, which releases before"
                f" 0.9.0 would skip. {TO_PREVIOUS}"
            )
    return None


def _iter_unsupported(reading: sqlite3.Connection) -> Iterator[str]:
    """Describe all in the store that some earlier release would lose or reject."""
    if reading.execute(_TAKEOVER_ENABLED).fetchone():
        yield "the members have enabled takeover, which releases before 0.4.0 do not support"
    if reading.execute(_RELATIONSHIP_ENDED).fetchone():
        yield "a firm has ended a relationship, which releases before 0.5.0 do not support"
    if reading.execute(_NODE_ADDED).fetchone():
        yield "a member has added a node, which releases before 0.7.0 do not support"
    if reading.execute(_MANDATES_USED).fetchone():
        yield "a firm has given a mandate or declined rules, which releases before 0.8.0 do not support"
    if reading.execute(_RULES_BACKDATED).fetchone():
        yield "a firm has signed backdated rules, which releases before 0.7.0 would reject"
    if list_institutions(reading):
        yield (
            "messages wait for unknown codes, and an earlier release would lose them: run the node "
            "until the codes in `yakujo status` are added, or the messages are cancelled or rejected"
        )
    if any(one.code == CONFLICT for _, _, hold, _ in list_bases(reading) for one in hold.findings):
        yield (
            "a trade is held because it contradicts a firm's own message, and an earlier release would send"
            " its instructions: run the node until the firm has answered it in its work queue"
        )
    if read_guests_revision(reading) >= 0:
        yield "a firm has guests, which releases before 0.6.0 do not serve"
    if reading.execute(_FUNDS_MANAGED).fetchone():
        yield "a client manages funds on the page, and releases before 0.5.0 would lack their SSIs"


def _write(new: Path, store: Path) -> None:
    """Copy the tables in the first release's schema, including the content of archived days."""
    with closing(read_store(store, READABLE_VERSION)) as reading:
        new.touch(mode=0o600)
        with closing(connect(new, "rwc")) as connection:
            for table in KEPT:
                query = "SELECT sql FROM main.sqlite_master WHERE name = ?"
                connection.execute(reading.execute(query, (table,)).fetchone()[0])
                for column in ADDED.get(table, ()):
                    connection.execute(f"ALTER TABLE {table} DROP COLUMN {column}")
            connection.execute(f"PRAGMA user_version = {FIRST_VERSION}")
        reading.execute("ATTACH ? AS older", (f"{new.absolute().as_uri()}?mode=rw",))
        reading.execute("BEGIN")
        for table in KEPT:
            names = [row[1] for row in reading.execute(f"PRAGMA older.table_info({table})")]
            values = ", ".join(select_plain(table, name) for name in names)
            query = f"INSERT INTO older.{table} SELECT {values} FROM {table}"  # noqa: S608 - the schema's own names
            reading.execute(declare(query, table))
        _add_archived(reading)
        reading.execute("DELETE FROM older.flight")
        reading.execute(declare(f"INSERT INTO older.flight {FIRST}", ""))
        reading.execute("DELETE FROM older.setting WHERE name <> ?", (NETWORK,))
        reading.execute("DELETE FROM older.outbox WHERE kind = 'standing'")  # others publish it too
        reading.execute("DELETE FROM older.outbox WHERE kind = 'dispatch'")  # its replay derives them
        reading.execute("UPDATE older.outbox SET kind = 'public' WHERE kind = 'record'")
        reading.execute(declare(_DEALT_WITH, "raw submission"))
        reading.execute("COMMIT")


def _add_archived(reading: sqlite3.Connection) -> None:
    """Copy the messages and answers of archived trades. Raises ArchivedDayError."""
    with closing(ArchivedDayReader(reading)) as days:
        for bundle in iter_bundles(reading):
            for table in ("raw", "submission", "delivery"):
                for row in bundle[table]:
                    kept = {
                        name: value for name, value in row.items() if name not in (*ADDED[table], "rowid")
                    }
                    if row.get("sealed_key") is not None:
                        kept["bytes"] = days.content(table, row[NUMBERS[table]], row["sealed_key"])
                    insert_rows(reading, f"older.{table}", [kept])
