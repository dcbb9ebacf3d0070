"""The queue of entries that wait for the ledger, encrypted with the current secret when a block is built.

A relationship's first message of the day waits until its day secret is on the ledger; of two secrets, both
sides use the first. Other senders carry on meanwhile, and a wait that lasts raises an alarm
(node.operations.monitoring.encryption_alarms). Attestations jump the queue, or at a peak no result would be
released until all earlier messages were on the ledger.

OwnSubmissionCache saves parsing this node's own submissions again when they come back from the ledger.

Messages wait in clear, because a change of readers may retire a secret meanwhile. A message that refers to a
queued one finds it by an index in memory, so a long queue does not slow it down.
"""

import datetime
import json
import sqlite3
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass
from functools import cache, partial
from typing import Final, NamedTuple

from adapters.clock import monotonic
from canonical.encoding import canonical_bytes, digest_of_bytes
from canonical.submission import ReadSubmission, Submission
from node.consortium.encryption.cipher import PLAINTEXT_BYTES_MAX, encrypt_entry
from node.consortium.encryption.day_secrets import DaySecrets
from node.core.ledger.block import count_fitting_entries
from node.core.ledger.entry import ActEntry, Entry, EntryKind, encode_entry
from node.core.store.outbox_table import OutboxRow
from node.core.store.statements import declare
from node.core.store.store import fetch_all
from node.pipeline.publishing.answer_pack import pack_answers
from node.pipeline.publishing.block_shares import BlockShares
from node.pipeline.publishing.dispatch_batch import BATCH_BYTES_MAX, RecordBatch, pack_records
from node.pipeline.publishing.origins import CarriedSubmission, OriginRecorder
from node.pipeline.publishing.unconfirmed_blocks import detach_rows, list_block_rows

ENTRIES_PER_BLOCK_MAX = 200
KEPT_MAX: Final = 1_000  # cached own submissions; older ones are parsed like any other
QUICK_ATTEMPTS, RETRY_SECONDS = 10, 5.0  # for a secret that is published but does not take effect
_BESIDE = {"word": EntryKind.WORD, "deed": EntryKind.DEED, "doubt": EntryKind.DOUBT}
_OF_ENTRIES = {"attestation": EntryKind.ATTESTATION, "standing": EntryKind.STANDING}
_CHANGES_NOTHING = {
    bytes([kind])
    for kind in (
        EntryKind.SEALED,
        EntryKind.CHECKPOINT,
        EntryKind.TIME,
        EntryKind.HOST,
        EntryKind.HOST_RECORD,
    )
}
"""The kinds of public entry that do not affect how later blocks are encrypted or signed."""


@dataclass(frozen=True, slots=True)
class BlockContents:
    """The entries selected for the next block.

    ids: their outbox rows, in order. is_followed: another block may be built before this one is read back.
    """

    entries: tuple[bytes, ...]
    ids: tuple[int, ...]
    is_followed: bool = False


class _Sealed(NamedTuple):
    """An entry for a row. carried: the submission in it, where it is one. is_followed: see BlockContents.

    batch: the dispatch records or answers that share the entry, which is empty until they are all known.
    """

    id: int
    entry: bytes
    carried: CarriedSubmission | None = None
    is_followed: bool = True
    batch: RecordBatch | None = None


class Outbox:
    """Turns queued rows into ledger entries. Writer thread only.

    today: gives the business day. is_withheld: tells whether the firms' rows must wait (`suspension`).
    """

    def __init__(
        self,
        sp: str,
        secrets: DaySecrets,
        today: Callable[[], datetime.date],
        origins: OriginRecorder,
        is_withheld: Callable[[sqlite3.Connection], bool],
    ) -> None:
        self.sp = sp
        self._secrets = secrets
        self._today = today
        self._origins = origins
        self._is_withheld = is_withheld
        self._attempts = dict[tuple[str, str, datetime.date], tuple[int, float]]()  # count, and last time

    def next_entries(self, connection: sqlite3.Connection, but: Collection[int] = ()) -> BlockContents | None:
        """Select the next block's entries; None if none is ready. but: rows already in a block."""
        day, missing = self._today(), dict[tuple[str, str, datetime.date], None]()
        shares = BlockShares(connection, but, ENTRIES_PER_BLOCK_MAX)
        selected = self._select(connection, day, shares, missing)
        if isinstance(selected, BlockContents):
            return selected
        sealed = [self._seal_batch(one) for one in selected]
        if len(sealed) == ENTRIES_PER_BLOCK_MAX:
            sealed = _cut(sealed, len(sealed))
        sealed = self._attestations_first(day, sealed, shares.attestations)
        entries, sealed = self._fit(connection, self._create_secrets(missing), sealed)
        is_followed = bool(sealed) and not missing and all(one.is_followed for one in sealed)
        ids = tuple(row for one in sealed for row in (one.batch.rows if one.batch else (one.id,)))
        return BlockContents(entries, ids, is_followed) if entries else None

    def _create_secrets(self, missing: Collection[tuple[str, str, datetime.date]]) -> list[bytes]:
        """Create the awaited secrets. One that keeps failing is retried slowly, to spare the ledger."""
        now, made = monotonic(), list[bytes]()
        self._attempts = {wanted: self._attempts.get(wanted, (0, now)) for wanted in missing}
        for wanted, (count, last) in self._attempts.items():
            is_due = count < QUICK_ATTEMPTS or now - last >= RETRY_SECONDS
            if is_due and (entry := self._secrets.create_entry(*wanted)) is not None:
                self._attempts[wanted] = (count + 1, now)
                made.append(encode_entry(entry))
        return made

    def _select(
        self,
        connection: sqlite3.Connection,
        today: datetime.date,
        shares: BlockShares,
        missing: dict[tuple[str, str, datetime.date], None],
    ) -> list[_Sealed] | BlockContents:
        """Select rows in order, or return an act's own block. missing: gets the awaited secrets."""
        sealed, held = list[_Sealed](), set[str]()
        batches, is_withheld = _OpenBatches(), cache(partial(self._is_withheld, connection))
        find_day = cache(partial(self._find_dispatch_day, connection, today))
        for row in shares.iter_rows():
            if row.sender in held:
                continue
            if (
                row.sender
                and row.kind != "record"
                and (is_withheld() or not self._secrets.acts_for(row.sender))
            ):
                continue  # beside an outdated node, or without a valid delegation: it blocks no other row
            if not shares.admit(row):
                continue
            if row.kind == "act":  # alone in its block: proofs of who is a member carry whole blocks
                return sealed or BlockContents((row.body,), (row.id,))
            day = find_day(row.sender, row.key_id) if row.kind == "dispatch" else today
            if batches.add(row, day):
                continue
            if (found := self._sealed(row, day)) is None:
                missing[row.broker, row.investor, day] = None
                held.add(row.sender)  # an institution's messages do not overtake one another
                continue
            sealed.append(found)
            batches.note_entry(row, found.batch)
            if len(sealed) == ENTRIES_PER_BLOCK_MAX:
                break
        return sealed

    def _find_dispatch_day(
        self, connection: sqlite3.Connection, today: datetime.date, lei: str, key_id: bytes | None
    ) -> datetime.date:
        """Return the day with which a dispatch record is destroyed: its instruction's, if possible."""
        day = find_key_day(connection, key_id) or today
        return day if day < today and self._secrets.own.is_open(lei, self.sp, day) else today

    def _seal_batch(self, one: _Sealed) -> _Sealed:
        if one.batch is None:
            return one
        records = one.batch.records
        if one.batch.kind == "dispatch":
            kind, plaintext = EntryKind.DISPATCH, pack_records(records)
        elif len(records) == 1:
            kind, plaintext = EntryKind.CUSTODIAN, records[0]
        else:
            kind, plaintext = EntryKind.ANSWER_PACK, pack_answers(records)
        entry = encrypt_entry(one.batch.secret, self.sp, plaintext, kind)
        return one._replace(entry=encode_entry(entry))

    def _fit(
        self, connection: sqlite3.Connection, secrets: list[bytes], sealed: list[_Sealed]
    ) -> tuple[tuple[bytes, ...], list[_Sealed]]:
        """Return the entries that fit into a block, and the rows among them.

        The block names the senders of its own submissions only: a standby takes all named ones as published.
        """
        while True:
            origins = self._origins.build_entries(connection, (one.carried for one in sealed if one.carried))
            entries = [*secrets, *origins, *(one.entry for one in sealed)]
            count = count_fitting_entries(entries)
            if count == len(entries) or not sealed:
                return tuple(entries[:count]), sealed
            sealed = _cut(sealed, max(0, count - len(entries) + len(sealed)))

    def _attestations_first(
        self, day: datetime.date, sealed: list[_Sealed], attestations: Sequence[OutboxRow]
    ) -> list[_Sealed]:
        """Put the attestations first, so that even a full block includes them."""
        others = {one.id: one for one in sealed}
        first = [others.pop(row.id, None) or self._sealed(row, day) for row in attestations]
        return [*filter(None, first), *others.values()]

    def _sealed(self, row: OutboxRow, day: datetime.date) -> _Sealed | None:
        """Build the ledger entry for a row; None if its secret does not exist yet."""
        if row.kind in ("public", "record"):
            return _Sealed(row.id, row.body, is_followed=row.body[1:2] in _CHANGES_NOTHING)
        if row.kind in _OF_ENTRIES:
            secret = self._secrets.by_id(row.key_id)
            assert secret is not None, "what is attested was opened with a secret that is still there"
            entry = encode_entry(encrypt_entry(secret, self.sp, row.body, _OF_ENTRIES[row.kind]))
            return _Sealed(row.id, entry)
        secret = self._secrets.current_secret(row.broker, row.investor, day)
        if secret is None:
            return None
        if row.kind in ("dispatch", "custodian"):
            batch = RecordBatch(row.kind, secret, [row.id], [row.body], len(row.body))
            return _Sealed(row.id, b"", batch=batch)
        if row.kind in _BESIDE:
            return _Sealed(row.id, encode_entry(encrypt_entry(secret, self.sp, row.body, _BESIDE[row.kind])))
        carried = CarriedSubmission(row.sender, row.broker, row.investor, secret.day, row.body)
        return _Sealed(row.id, encode_entry(encrypt_entry(secret, self.sp, row.body)), carried)


class _OpenBatches:
    """The entries of a block that later rows may still join, by sender."""

    def __init__(self) -> None:
        self._dispatches = dict[str, RecordBatch]()
        self._answers = dict[str, RecordBatch]()

    def add(self, row: OutboxRow, day: datetime.date) -> bool:
        """Add a row to an earlier entry if possible, and return whether it was added."""
        batch = None
        if row.kind == "dispatch":
            batch = self._dispatches.get(row.sender)
        elif row.kind == "custodian":
            batch = self._answers.get(row.sender)
        return batch is not None and batch.add(row.id, day, row.body)

    def note_entry(self, row: OutboxRow, batch: RecordBatch | None) -> None:
        """Note that a row has begun a new entry.

        An answer passes neither its firm's other entries nor public ones. For example, a custodian's denial
        overrules a user's report of a cancellation only if it follows that report on the ledger.
        """
        if row.sender:
            self._answers.pop(row.sender, None)
        elif row.kind != "attestation":  # those go first anyway
            self._answers.clear()
        if batch is not None:
            batches = self._dispatches if row.kind == "dispatch" else self._answers
            batches[row.sender] = batch


def _cut(sealed: list[_Sealed], count: int) -> list[_Sealed]:
    """Keep at most `count` rows. If possible, end where a transaction's records for the standby end.

    Otherwise a standby could have a submission without the local answers that were made with it.
    """
    is_record = [one.entry[1] == EntryKind.HOST_RECORD for one in sealed[: count + 1]]
    ends = (end for end in range(len(is_record) - 1, 0, -1) if is_record[end - 1] and not is_record[end])
    return sealed[: next(ends, count)]


def queue_public(connection: sqlite3.Connection, entry: Entry) -> int:
    """Queue a ledger entry that is public or already encrypted, and return its row."""
    kind = "act" if isinstance(entry, ActEntry) else "public"
    query = "INSERT INTO outbox (kind, body, sender) VALUES (?, ?, '')"
    return connection.execute(query, (kind, encode_entry(entry))).lastrowid or 0


def queue_first(connection: sqlite3.Connection, entry: Entry) -> None:
    """Queue a public entry ahead of all rows, unless another is waiting there."""
    query = "INSERT OR IGNORE INTO outbox (id, kind, body, sender) VALUES (0, 'public', ?, '')"
    connection.execute(query, (encode_entry(entry),))


def queue_record(connection: sqlite3.Connection, sender: str, entry: Entry) -> int:
    """Queue a record for the standby, which never overtakes an institution's earlier rows; return its row."""
    query = "INSERT INTO outbox (kind, body, sender) VALUES ('record', ?, ?)"
    return connection.execute(query, (encode_entry(entry), sender)).lastrowid or 0


def name_arrivals(connection: sqlite3.Connection, row: int, arrivals: Collection[tuple[str, str]]) -> None:
    """Note client and origin of the arrivals whose state the standby lacks until a record is published."""
    connection.execute("UPDATE outbox SET arrivals = ? WHERE id = ?", (json.dumps(sorted(arrivals)), row))


def remove_records(connection: sqlite3.Connection) -> None:
    """Remove the records for the standby that an old copy of the store holds: they are outdated."""
    connection.execute("DELETE FROM outbox WHERE kind = 'record'")


def remove_record(connection: sqlite3.Connection, entry: bytes) -> bool:
    """Remove a record that the ledger has; return whether it was still queued here."""
    return bool(
        connection.execute("DELETE FROM outbox WHERE kind = 'record' AND body = ?", (entry,)).rowcount
    )


def is_queued(connection: sqlite3.Connection, entry: Entry) -> bool:
    """Return whether a public entry is already in the outbox."""
    body = encode_entry(entry)
    return bool(fetch_all(connection, "SELECT 1 FROM outbox WHERE sender = '' AND body = ? LIMIT 1", body))


def find_last_queued(connection: sqlite3.Connection, kind: EntryKind) -> bytes | None:
    """Return the last public entry of a kind in the outbox."""
    query = """SELECT body FROM outbox WHERE sender = '' AND kind = 'public' AND substr(body, 2, 1) = ?
        ORDER BY id DESC LIMIT 1"""
    return next((body for (body,) in fetch_all(connection, query, bytes([kind]))), None)


def has_more_than(connection: sqlite3.Connection, sender: str, count: int) -> bool:
    """Return whether an institution has more than `count` rows in the outbox."""
    return bool(
        fetch_all(connection, "SELECT 1 FROM outbox WHERE sender = ? LIMIT 1 OFFSET ?", sender, count)
    )


def list_first_rows(connection: sqlite3.Connection) -> list[tuple[int, str, str, str]]:
    """Return id, sender, broker and investor of each institution's first row of each kind to encrypt."""
    query = """SELECT id, sender, broker, investor FROM outbox WHERE id IN (SELECT MIN(id) FROM outbox
        WHERE sender <> '' AND kind <> 'record' GROUP BY sender, kind) ORDER BY id"""
    return fetch_all(connection, query)


def list_queued_sizes(
    connection: sqlite3.Connection, sender: str, kind: str, limit: int
) -> list[tuple[int, int]]:
    """Return the id and size of an institution's first rows of one kind."""
    query = "SELECT id, length(body) FROM outbox WHERE sender = ? AND kind = ? ORDER BY id LIMIT ?"
    return fetch_all(connection, query, sender, kind, limit)


def queue_submission(
    connection: sqlite3.Connection, plaintext: bytes, sender: str, broker: str, investor: str
) -> None:
    """Queue a submission, in canonical bytes, of `sender`, who is one of the two parties.

    Raises ValueError if no entry can hold it: in the outbox, it would stop the node at every start.
    """
    if len(plaintext) > PLAINTEXT_BYTES_MAX:
        raise ValueError(f"a submission may have at most {PLAINTEXT_BYTES_MAX} bytes")
    connection.execute(
        "INSERT INTO outbox (kind, body, sender, broker, investor) VALUES ('submission', ?, ?, ?, ?)",
        (plaintext, sender, broker, investor),
    )


def queue_casework(
    connection: sqlite3.Connection, kind: str, content: bytes, sender: str, broker: str, investor: str
) -> None:
    """Queue a trade note (kind "word"), a user action ("deed") or a "doubt" of `sender` for the ledger.

    broker, investor: who can read it; both are the sender if only its own providers may.
    """
    query = "INSERT INTO outbox (kind, body, sender, broker, investor) VALUES (?, ?, ?, ?, ?)"
    connection.execute(query, (kind, content, sender, broker, investor))


def queue_custodian(connection: sqlite3.Connection, sender: str, content: bytes) -> None:
    """Queue a custodian's response to `sender`, readable only by that institution's providers."""
    connection.execute(
        "INSERT INTO outbox (kind, body, sender, broker, investor) VALUES ('custodian', ?1, ?2, ?2, ?2)",
        (content, sender),
    )


def queue_dispatch(connection: sqlite3.Connection, lei: str, record: bytes, key_id: bytes | None) -> None:
    """Queue a dispatch record. key_id: of its instruction's day secret. Raises ValueError if too large."""
    if len(record) > BATCH_BYTES_MAX:
        raise ValueError(f"a message to a custodian and its record may have at most {BATCH_BYTES_MAX} bytes")
    query = "INSERT INTO outbox (kind, body, sender, broker, investor, key_id) VALUES (?, ?, ?, ?, ?, ?)"
    connection.execute(query, ("dispatch", record, lei, lei, lei, key_id))


def take_dispatches(connection: sqlite3.Connection) -> list[bytes]:
    """Remove and return the dispatch records that are in no signed block, in order."""
    signed = [row for block in list_block_rows(connection) for row in block.rows]
    query = """DELETE FROM outbox WHERE kind = 'dispatch' AND id NOT IN (SELECT value FROM json_each(?))
        RETURNING id, body"""
    return [body for _, body in sorted(fetch_all(connection, query, json.dumps(signed)))]


def find_key_day(connection: sqlite3.Connection, key_id: bytes | None) -> datetime.date | None:
    """Return the business day of a day secret, without opening it; None if it is unknown."""
    rows = fetch_all(connection, "SELECT day FROM known_key WHERE key_id = ? AND day <> ''", key_id)
    return datetime.date.fromisoformat(rows[0][0]) if rows else None


def queue_attestation(
    connection: sqlite3.Connection, plaintext: bytes, key_id: bytes, kind: str = "attestation"
) -> None:
    """Queue an attestation about what was sealed with the secret of `key_id`. kind: or "standing"."""
    connection.execute(
        "INSERT INTO outbox (kind, body, sender, key_id) VALUES (?, ?, '', ?)", (kind, plaintext, key_id)
    )


def serialize_submission(submission: Submission) -> tuple[bytes, tuple[str, ...]]:
    """Return a submission's canonical bytes and the digests of its messages."""
    messages = [canonical_bytes(message) for message in submission.messages]
    rest = canonical_bytes(submission, "messages")
    return b'{"messages":[%b],%b' % (b",".join(messages), rest[1:]), tuple(map(digest_of_bytes, messages))


class OwnSubmissionCache:
    """Cache of this node's parsed submissions, keyed by their exact bytes. Writer thread only."""

    def __init__(self) -> None:
        self._kept: dict[bytes, ReadSubmission] = {}

    def add(self, plaintext: bytes, submission: Submission, digests: Sequence[str]) -> None:
        """Cache a submission that was put into the outbox, evicting the oldest beyond KEPT_MAX."""
        self._kept[plaintext] = ReadSubmission(submission, tuple(digests))
        if len(self._kept) > KEPT_MAX:
            del self._kept[next(iter(self._kept))]

    def take(self, plaintext: bytes) -> ReadSubmission | None:
        """Remove and return the cached submission with exactly these bytes, or None."""
        return self._kept.pop(plaintext, None)


def remove_rows(connection: sqlite3.Connection, rows: Collection[int]) -> list[bytes]:
    """Remove rows that are on the ledger, and return the submissions among them."""
    query = "DELETE FROM outbox WHERE id IN (SELECT value FROM json_each(?)) RETURNING kind, body"
    return [
        body for kind, body in fetch_all(connection, query, json.dumps(list(rows))) if kind == "submission"
    ]


def remove_unpublished(connection: sqlite3.Connection, sender: str, in_flight: Collection[int]) -> None:
    """Remove the reminders and dispatch records of a firm that has moved, except rows of published blocks."""
    query = """DELETE FROM outbox WHERE sender = ? AND kind <> 'record'
        AND id NOT IN (SELECT value FROM json_each(?))"""
    connection.execute(query, (sender, json.dumps(list(in_flight))))


def remove_published_by(connection: sqlite3.Connection, sp: str) -> None:
    """Remove the submissions that a block of `sp` has already put on the ledger."""
    query = """DELETE FROM outbox WHERE kind = 'submission'
        AND CAST(body AS TEXT) IN (SELECT expand(submission) FROM said WHERE sp = ?)"""
    connection.execute(declare(query, "said"), (sp,))


def remove_oversized(connection: sqlite3.Connection) -> bool:
    """Remove the submissions that no entry can hold, which releases before 0.8.0 queued. False if none."""
    query = "DELETE FROM outbox WHERE kind = 'submission' AND length(body) > ?"
    return bool(connection.execute(query, (PLAINTEXT_BYTES_MAX,)).rowcount)


def remove_with_keys(connection: sqlite3.Connection, key_ids: Collection[bytes]) -> None:
    """Remove the rows queued under these day secrets, also from unconfirmed blocks' row lists."""
    detach_rows(connection, key_ids)
    connection.executemany("DELETE FROM outbox WHERE key_id = ?", [(key_id,) for key_id in key_ids])


def remove_public_rows(connection: sqlite3.Connection) -> None:
    """Remove the votes, checkpoints and other public entries that a standby has kept: they are outdated."""
    connection.execute("DELETE FROM outbox WHERE kind IN ('public', 'act')")


def remove_all(connection: sqlite3.Connection) -> None:
    """Empty the outbox, for a benchmark that runs without a ledger."""
    connection.execute("DELETE FROM outbox")


def keep_only_senders(connection: sqlite3.Connection, one: str, other: str) -> None:
    """Remove all rows but those that a dry run applies for one or two institutions."""
    connection.execute("DELETE FROM outbox WHERE sender NOT IN (?, ?) OR kind = 'record'", (one, other))


def keep_only_securities(connection: sqlite3.Connection, isins: Collection[str]) -> None:
    """Remove the rows that are certainly about other securities, for a dry run.

    A cancellation or an affirmation names no security, and a replacement may change it, so these stay.
    """
    query = """DELETE FROM outbox WHERE kind IN ('submission', 'dispatch')
        AND instr(body, CAST('"isin":"' AS BLOB))
        AND (kind = 'dispatch' OR NOT EXISTS (SELECT 1 FROM json_each(CAST(body AS TEXT), '$.messages')
            WHERE value ->> '$.replaces' IS NOT NULL OR value ->> '$.terms' IS NULL))
        AND NOT EXISTS (SELECT 1 FROM json_each(?) WHERE instr(body, CAST(value AS BLOB)))"""
    connection.execute(query, (json.dumps(list(isins)),))
    query = """SELECT outbox.id, expand(instruction) ->> '$.terms.instrument.isin'
        FROM outbox CROSS JOIN instruction ON reference = CAST(body AS TEXT) ->> '$.answer.about'
        OR taken_back = CAST(body AS TEXT) ->> '$.answer.about'
        WHERE kind = 'custodian'"""
    answers = fetch_all(connection, declare(query, "instruction"))
    remove_rows(connection, [row for row, isin in answers if isin not in isins])
