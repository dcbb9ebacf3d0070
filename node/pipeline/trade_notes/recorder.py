"""Decrypt and store trade notes and user actions from the ledger, and delete those of destroyed days."""

import datetime
import sqlite3
from collections.abc import Iterable

from canonical.encoding import from_canonical_bytes
from canonical.trade_ids import qualify_id
from node.consortium.encryption.cipher import (
    BadCiphertextError,
    DaySecret,
    UnreadableRecordError,
    decrypt_entry,
)
from node.consortium.encryption.institution_secrets import InstitutionSecrets
from node.consortium.network_state.state import NetworkState
from node.core.ledger.entry import SealedEntry
from node.core.store.shared_ids import HalfId, find_stored_id
from node.pipeline.trade_notes.clearance import Clearance, delete_clearances, store_clearance
from node.pipeline.trade_notes.doubt_records import DoubtRecord, delete_doubts, save_doubt
from node.pipeline.trade_notes.objections import delete_noted, enter_note
from node.pipeline.trade_notes.trade_note import TRADE_NOTE
from node.pipeline.trade_notes.user_action import USER_ACTION, UserAction


class CaseworkRecorder:
    """Stores trade notes and user actions read from the ledger. Writer thread only."""

    def __init__(self, network_state: NetworkState, secrets: InstitutionSecrets) -> None:
        self._network_state = network_state
        self._secrets = secrets

    def store_note(
        self, connection: sqlite3.Connection, sp: str, position: int, raw: bytes, secret: DaySecret
    ) -> Clearance | None:
        """Store a decrypted note of `sp`; return it if it is a clearance. Raises BadCiphertextError."""
        try:
            word = from_canonical_bytes(TRADE_NOTE, raw)
        except ValueError as error:
            raise UnreadableRecordError("not a trade note that this release can read") from error
        sides = (secret.broker, secret.investor)
        self._check(word.institution, sides, sp, position)
        if isinstance(word, Clearance):
            if (word.broker, word.investor) != sides or (
                word.is_answer and word.institution != word.addressee
            ):
                raise BadCiphertextError(f"{sp} sent a note in the name of another party")
            store_clearance(connection, position, secret, word)
            enter_note(connection, position, secret.day, word)
            return word
        columns = (find_stored_id(connection, word.trade, *sides), word.saying.value, sp, raw.decode())
        row = (position, word.institution, word.id, *sides, secret.key_id, *columns)
        connection.execute("INSERT OR IGNORE INTO word VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)", row)
        return None

    def store_action(
        self, connection: sqlite3.Connection, sp: str, position: int, entry: SealedEntry
    ) -> UserAction | None:
        """Decrypt, store and return a user action, if this node has its key. Raises EncryptionError."""
        secret = self._secrets.find(connection, entry.key_id)
        if secret is None:
            return None
        return self.store_decrypted_action(connection, sp, position, decrypt_entry(entry, secret, sp), secret)

    def store_decrypted_action(
        self, connection: sqlite3.Connection, sp: str, position: int, raw: bytes, secret: DaySecret
    ) -> UserAction:
        """Store and return a user action. Raises BadCiphertextError."""
        try:
            action = from_canonical_bytes(USER_ACTION, raw)
        except ValueError as error:
            raise UnreadableRecordError("not a user action that this release can read") from error
        self._check(action.institution, (secret.broker,), sp, position)
        day = secret.day.isoformat()
        row = (position, action.institution, action.id, day, action.trade, sp, raw.decode())
        connection.execute("INSERT OR IGNORE INTO deed VALUES (?, ?, ?, ?, ?, ?, ?)", row)
        return action

    def store_doubt(self, connection: sqlite3.Connection, sp: str, position: int, entry: SealedEntry) -> None:
        """Decrypt and store a doubt, if this node has its key. Raises EncryptionError."""
        if (secret := self._secrets.find(connection, entry.key_id)) is None:
            return
        try:
            record = DoubtRecord.model_validate_json(decrypt_entry(entry, secret, sp))
        except ValueError as error:
            raise UnreadableRecordError("not a doubt that this release can read") from error
        self._check(record.firm, (secret.broker,), sp, position)
        save_doubt(connection, record)

    def delete_actions(self, connection: sqlite3.Connection, lei: str, day: datetime.date) -> bool:
        """Delete a destroyed day's actions and doubts; return whether a long-lived key can still open one."""
        connection.execute("DELETE FROM deed WHERE institution = ? AND day = ?", (lei, day.isoformat()))
        delete_doubts(connection, day, lei)
        return self._secrets.forget(connection, lei, day)

    def _check(self, lei: str, may: Iterable[str], sp: str, position: int) -> None:
        """Raise BadCiphertextError where an SP speaks for somebody whom it does not act for."""
        if lei not in may or self._network_state.delegation(lei, sp, position) is None:
            raise BadCiphertextError(f"{sp} sent a note for a firm that it does not act for")


def qualify_trade_notes(connection: sqlite3.Connection, half: HalfId) -> None:
    """Move to a half's qualified id the notes that came while its message waited to be matched."""
    query = "UPDATE word SET trade = ? WHERE trade = ? AND broker = ? AND investor = ?"
    connection.execute(query, (qualify_id(*half), *half))


def delete_trade_notes(connection: sqlite3.Connection, key_id: bytes) -> None:
    """Delete the notes that were sealed with a destroyed day secret."""
    connection.execute("DELETE FROM word WHERE key_id = ?", (key_id,))
    delete_noted(connection, key_id)
    delete_clearances(connection, key_id)
