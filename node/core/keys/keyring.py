"""A running node's private keys, together with their folder so that day keys can be destroyed."""

import datetime
from collections.abc import Iterable, Mapping
from dataclasses import replace
from pathlib import Path
from threading import Lock

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from node.core.keys.abandoned_secrets import AbandonedSecrets, load_abandoned, save_abandoned
from node.core.keys.files import destroy_day, list_institutions, load_keys, load_next_key
from node.core.keys.node_keys import InstitutionKeys, NodeKeys
from node.core.keys.wrapping import Protection, make_wrapping


class KeyRing:
    """A running node's current private keys. folder, protection: their storage; None if only in memory.

    signing: the SP's signing key, followed by its successor during a key rotation. abandoned: the day
    secrets that the node ignores.
    """

    def __init__(
        self,
        keys: NodeKeys,
        folder: Path | None = None,
        protection: Protection = None,
        following: Ed25519PrivateKey | None = None,
    ) -> None:
        self.keys = keys
        self.signing = (keys.signing, *([following] if following is not None else []))
        self.abandoned = load_abandoned(folder) if folder is not None else ()
        self._changing = Lock()
        self._folder = folder
        self._protection = protection

    @classmethod
    def load(cls, folder: Path, protection: Protection) -> "KeyRing":
        """Load the key ring from a keys folder. Raises KeyFileError."""
        wrapping = make_wrapping(protection)  # reused, so that its slow step runs once
        return cls(load_keys(folder, wrapping), folder, wrapping, load_next_key(folder, wrapping))

    def read_added(self) -> dict[str, InstitutionKeys]:
        """Read the keys of institutions that are in the folder and not in the ring. Raises KeyFileError."""
        known = self.keys.institutions
        if self._folder is None or known.keys() >= set(list_institutions(self._folder)):
            return {}
        stored = load_keys(self._folder, self._protection).institutions
        return {lei: keys for lei, keys in stored.items() if lei not in known}

    def add(self, added: Mapping[str, InstitutionKeys]) -> None:
        """Use more institutions' keys. Those in the ring stay, so that no destroyed day returns."""
        with self._changing:
            self.keys = replace(self.keys, institutions={**added, **self.keys.institutions})

    def has_institution(self, lei: str) -> bool:
        """Return whether the ring holds an institution's keys."""
        return lei in self.keys.institutions

    def abandon(self, secrets: Iterable[AbandonedSecrets]) -> None:
        """Ignore some day secrets in every later replay of the ledger. Raises OSError."""
        self.abandoned = tuple(dict.fromkeys((*self.abandoned, *secrets)))
        if self._folder is not None:
            save_abandoned(self._folder, self.abandoned)

    def has_day(self, lei: str, day: datetime.date) -> bool:
        """Return whether the ring still holds an institution's key for a day."""
        own = self.keys.institutions.get(lei)
        return own is not None and day in own.days

    def destroy_day(self, lei: str, day: datetime.date) -> None:
        """Destroy an institution's key for a day, on disk and then in memory. Idempotent."""
        own = self.keys.institutions[lei]
        if self._folder is not None:
            left = destroy_day(self._folder, lei, day, self._protection)
        else:
            left = own.days.without_day(day)
        with self._changing:
            self.keys = self.keys.with_days(lei, left)
