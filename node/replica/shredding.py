"""A day that an institution has had destroyed: order, signatures and proofs remain, and nothing to read.

In the transaction of the act goes all that this node keeps of the day in clear, and the day's secrets; after
it, the private key that could open them again (node.daemon.duties). The contract forgets the day's trades at
the nodes of both sides alike. The other party still reads what was its own as well, until it says the same.
"""

import datetime
import sqlite3
from collections.abc import Iterable

import structlog

from node.casework.taking import Casework
from node.contracts.deferral import deferred_shreds
from node.contracts.entry_judgements import EntryJudgement, in_entries
from node.contracts.submissions import Submissions
from node.contracts.versions import Contract
from node.history.fate import WHOLE
from node.keys.node_keys import NodeKeys
from node.publishing.outbox import queue_attestation
from node.publishing.under_way import take_off
from node.register.register import Register
from node.sealing.day_secrets import DaySecrets, Relationship
from node.sealing.sealing import DaySecret
from node.settlement.answers import CustodianAnswers
from node.store.alarms import raise_alarm
from node.store.destroyed_rows import note_destroyed
from node.store.set_aside import remove_destroyed
from node.store.store import each

# What is kept of a submission in clear, each table by what leads to it.
_OF_POSITIONS = ("outcome", "reference", "said")
_OF_SOURCES = ("delivery", "unwritten", "refused")

log = structlog.get_logger(__name__)


class Shredding:
    """Carries out institutions' orders. Used by the writer's thread alone."""

    def __init__(
        self,
        register: Register,
        secrets: DaySecrets,
        submissions: Submissions,
        keys: NodeKeys,
        of_institutions: tuple[Casework, CustodianAnswers],
    ) -> None:
        self._register = register
        self._secrets = secrets
        self._submissions = submissions
        self._own = frozenset(keys.institutions)
        self._casework, self._custodians = of_institutions

    def take(self, connection: sqlite3.Connection, lei: str, day: datetime.date, contract: Contract) -> None:
        """Forget an institution's day, as far as this node knows it. contract: of where it was ordered."""
        of_the_day = [one for one in self._secrets.of_institution(lei) if one.day == day]
        leaned = self._submissions.forget(connection, [one.key_id for one in of_the_day], contract)
        sides = {(one.broker, one.investor) for one in self._secrets.of_institution(lei)}
        idle = [both for both in sides if self._secrets.is_idle_since(*both, day)]
        self._tell_what_stands(connection, of_the_day, idle, leaned)
        waiting = deferred_shreds(connection)  # said later than this: they count when their turn comes
        gone = [one for one in of_the_day if self._is_for_nobody_here(one, waiting)]
        self._custodians.forget(connection, lei, day)
        is_left = self._casework.forget_deeds(connection, lei, day)
        if is_left or any(self._secrets.opens_without_day_key(connection, one.key_id) for one in gone):
            text = (
                f"a secret of {day} can still be read, although the day was destroyed. It was sealed to "
                "a long-lived key of this node, because the key of that day was not announced in time. "
                "Replace the long-lived key, see `yakujo keys`"
            )
            raise_alarm(connection, f"not destroyed/{day}", text)
        _purge(connection, [one.key_id for one in gone])
        take_off(connection, [one.key_id for one in gone])
        self._secrets.forget(connection, gone)
        log.info("a day is destroyed", day=day.isoformat(), secrets=len(gone))

    def _tell_what_stands(
        self,
        connection: sqlite3.Connection,
        of_the_day: Iterable[DaySecret],
        idle: Iterable[Relationship],
        leaned: dict[bytes, list[EntryJudgement]],
    ) -> None:
        """Queue what a node needs that judges the ledger anew without the day, also where nothing leaned.

        idle: relationships without a later secret, which would tell that it has none of that day.
        """
        gone = {one.key_id for one in of_the_day}
        for both in sorted({*idle, *((one.broker, one.investor) for one in of_the_day)}):
            last = self._secrets.latest(*both, gone)
            if last is not None and any(self._secrets.speaks_for(lei) for lei in both):
                leaned.setdefault(last, [])
        for key_id, entries in leaned.items():
            for said in in_entries(entries):
                queue_attestation(connection, said, key_id, "standing")

    def _is_for_nobody_here(self, secret: DaySecret, waiting: frozenset[tuple[str, datetime.date]]) -> bool:
        """Whether every party that this node acts for has had the day destroyed."""
        parties = {secret.broker, secret.investor} & self._own
        return all(
            secret.day in self._register.shredded.get(lei, ()) and (lei, secret.day) not in waiting
            for lei in parties
        )


def _purge(connection: sqlite3.Connection, key_ids: Iterable[bytes]) -> None:
    """Overwrite what the store has of submissions under these secrets, and of what clients sent and heard."""
    connection.execute("CREATE TEMP TABLE IF NOT EXISTS gone (position INTEGER, source TEXT)")
    for key_id in key_ids:
        connection.execute("INSERT INTO gone SELECT position, source FROM said WHERE key_id = ?", (key_id,))
        connection.execute("DELETE FROM word WHERE key_id = ?", (key_id,))
    connection.execute(
        "INSERT INTO gone SELECT NULL, source FROM submission WHERE instr(echo, ?)"
        " AND json_extract(echo, ?) IN (SELECT source FROM gone)",
        (WHOLE, f'$."{WHOLE}"'),
    )
    connection.execute("DELETE FROM instruction WHERE position IN (SELECT position FROM gone)")
    remove_destroyed(connection, "gone")
    for table in _OF_POSITIONS:
        connection.execute(f"DELETE FROM {table} WHERE position IN (SELECT position FROM gone)")  # noqa: S608 - our own words
    for table in _OF_SOURCES:
        _destroy(connection, table, "source IN (SELECT source FROM gone)")
    of_submissions = "SELECT raw FROM submission WHERE source IN (SELECT source FROM gone)"
    connection.execute(f"CREATE TEMP TABLE gone_raw AS {of_submissions}")
    _destroy(connection, "submission", "source IN (SELECT source FROM gone)")
    unused = (
        "id IN (SELECT raw FROM gone_raw)"
        " AND id NOT IN (SELECT raw FROM submission) AND id NOT IN (SELECT raw FROM part)"
    )
    _destroy(connection, "raw", unused)
    connection.execute("DROP TABLE gone_raw")
    connection.execute("DROP TABLE gone")


def _destroy(connection: sqlite3.Connection, table: str, where: str) -> None:
    """Delete rows for good, and keep that this was on purpose."""
    gone = each(connection, f"DELETE FROM {table} WHERE {where} RETURNING rowid")  # noqa: S608 - our own words
    note_destroyed(connection, table, (number for (number,) in gone))
