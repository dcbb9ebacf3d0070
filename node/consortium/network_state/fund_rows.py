"""The private fund records that a node can read, indexed in memory for its parsing threads.

They differ from node to node, so they are no part of the state's digest, and matching never reads them.
node.pipeline.funds stores and interprets them.
"""

from collections.abc import Iterable, Sequence
from typing import TypeAlias

AccountUse: TypeAlias = tuple[str, str, str]
"""An SSI's fund, empty for all funds, its first day, and the first day of its successor."""


class FundRows:
    """Fund records as JSON, by owner, investor and lookup key. One thread adds; any thread may read.

    revision: the ledger position of the last change. safekeeping: the uses of each account in each firm's
    approved SSIs. ssi_revision: the last stored change of SSIs that they reflect.
    """

    def __init__(self) -> None:
        self.revision = self.ssi_revision = -1
        self.safekeeping: dict[str, dict[str, list[AccountUse]]] = {}
        self._rows: dict[int, tuple[str, str, str, str]] = {}
        self._by_key: dict[tuple[str, str, str], tuple[int, ...]] = {}

    def add(self, rows: Iterable[tuple[int, str, str, str, str, int]]) -> None:
        """Add or replace rows: id, owner, investor, keys on separate lines, record and ledger position."""
        revision = self.revision
        for row, owner, investor, keys, record, position in rows:
            self._rows[row], revision = (owner, investor, keys, record), max(revision, position)
            for key in keys.split("\n"):
                if row not in (known := self._by_key.get((owner, investor, key), ())):
                    self._by_key[owner, investor, key] = (*known, row)
        self.revision = revision

    def find(self, owner: str, investor: str, key: str) -> Sequence[str]:
        """Return the records that have a lookup key, or once had it."""
        return [self._rows[row][-1] for row in self._by_key.get((owner, investor, key), ())]

    def find_safekeeping(self, owner: str, account: str) -> Sequence[AccountUse]:
        """Return the uses of a safekeeping account in a firm's approved SSIs."""
        return self.safekeeping.get(owner, {}).get(account, ())

    def search(self, owner: str, investor: str, text: str) -> Iterable[str]:
        """Return the records with a text in one of their keys."""
        return [
            row[-1] for row in tuple(self._rows.values()) if row[:2] == (owner, investor) and text in row[2]
        ]
