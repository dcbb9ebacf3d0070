"""The day secrets in a node's store, each decrypted when it is first needed and then kept in memory."""

import sqlite3
from collections.abc import Callable
from datetime import date

from adapters.errors import YakujoError
from node.consortium.encryption.cipher import FIRST, DaySecret, DecryptedSecret
from node.core.ledger.entry import EntryKind, GrantEntry, KeyEntry, decode_entry
from node.core.store.archived_keys import LedgerKeys
from node.core.store.store import fetch_all


class SecretsUnreadableError(YakujoError):
    """A stored day secret or document can no longer be decrypted, because a private key is missing."""


class HeldSecrets:
    """A cache over the table `day_key`. Methods that decrypt raise SecretsUnreadableError.

    An old secret is read from its archived day, so they also raise ArchivedDayError.
    """

    def __init__(self, decrypt: Callable[[KeyEntry | GrantEntry], DecryptedSecret | None]) -> None:
        self._decrypt = decrypt
        self._opened: dict[bytes, DaySecret] = {}
        self._connection: sqlite3.Connection | None = None  # None while all held secrets are open
        self._ledger: LedgerKeys | None = None
        self._opened_chains: set[tuple[str, str]] = set()

    def attach(self, connection: sqlite3.Connection) -> None:
        """Read secrets through this connection from now on. It must stay open."""
        self._connection, self._ledger = connection, LedgerKeys(connection)

    def add(self, secret: DaySecret) -> None:
        """Keep a secret that the caller stores."""
        self._opened[secret.key_id] = secret

    def remove(self, key_id: bytes) -> None:
        """Drop a secret that the caller deletes from the store."""
        self._opened.pop(key_id, None)

    def get(self, key_id: bytes) -> DaySecret | None:
        """Return the secret with a key id; None if it is not held."""
        if key_id not in self._opened and self._ledger and (entry := read_key_entry(self._ledger, key_id)):
            if (opened := self._decrypt(entry)) is None:
                raise SecretsUnreadableError(
                    "a day secret that this node could open before cannot be opened now: "
                    "a private key is missing from its keys folder; restore it"
                )
            self._opened[key_id] = opened.secret
        return self._opened.get(key_id)

    def get_opened(self, key_id: bytes) -> DaySecret | None:
        """Return a secret that is decrypted already. Any thread may call this."""
        return self._opened.get(key_id)

    def list_all(self) -> list[DaySecret]:
        """Return all held secrets. The first call decrypts them, at nearly a millisecond each."""
        self._open("SELECT key_id FROM day_key ORDER BY position")
        self._connection = self._ledger = None
        return list(self._opened.values())

    def list_between(self, first: date, last: date) -> list[DaySecret]:
        """Return the secrets of the days from `first` to `last`."""
        # Early releases did not record the day.
        query = """SELECT key_id FROM day_key LEFT JOIN known_key USING (key_id)
            WHERE day BETWEEN ? AND ? OR ifnull(day, '') = '' ORDER BY position"""
        self._open(query, first.isoformat(), last.isoformat())
        return [one for one in self._opened.values() if first <= one.day <= last]

    def list_recent(self, relationship: tuple[str, str], last: DaySecret) -> list[DaySecret]:
        """Return a relationship's secrets from the day of `last`, the end of its chain, on."""
        self.list_between(last.day, last.day)
        self._open_grants()
        return [one for one in self._list_opened(relationship) if one.day >= last.day]

    def list_for(self, relationship: tuple[str, str], last: bytes | None) -> list[DaySecret]:
        """Return a relationship's secrets. last: the end of its chain, if that is known."""
        if self._connection is not None and relationship not in self._opened_chains:
            while last is not None and last != FIRST:
                last = secret.previous if (secret := self.get(last)) is not None else None
            if last is None:  # the chain has a gap, and what lies before it can be any secret
                self.list_all()
            self._open_grants()
            self._opened_chains.add(relationship)
        return self._list_opened(relationship)

    def _open_grants(self) -> None:
        """Decrypt the granted secrets, which may be later than the end of their chain."""
        self._open("SELECT key_id FROM day_key WHERE substr(entry, 2, 1) = ?", bytes([EntryKind.GRANT]))

    def _list_opened(self, relationship: tuple[str, str]) -> list[DaySecret]:
        return [one for one in self._opened.values() if (one.broker, one.investor) == relationship]

    def _open(self, query: str, *values: object) -> None:
        if self._connection is not None:
            for (key_id,) in fetch_all(self._connection, query, *values):
                self.get(key_id)


def read_key_entry(ledger: LedgerKeys, key_id: bytes) -> KeyEntry | GrantEntry | None:
    """Return a stored day secret, still sealed; None if it is not stored. Raises ArchivedDayError."""
    if (raw := ledger.find_secret(key_id)) is None:
        return None
    entry = decode_entry(raw)
    assert isinstance(entry, KeyEntry | GrantEntry), "the store keeps nothing else there"
    return entry
