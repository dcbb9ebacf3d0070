"""The private fund records that a node can read, indexed in memory for its parsing threads.

They differ from node to node, so they are no part of the state's digest, and matching never reads them.
node.pipeline.funds stores and interprets them.
"""

from collections.abc import Iterable, Sequence


class FundRows:
    """Fund records as JSON, by owner, investor and lookup key. One thread adds; any thread may read.

    revision: the ledger position of the last change.
    """

    def __init__(self) -> None:
        self.revision = -1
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

    def search(self, owner: str, investor: str, text: str) -> Iterable[str]:
        """Return the records with a text in one of their keys."""
        return [
            row[-1] for row in tuple(self._rows.values()) if row[:2] == (owner, investor) and text in row[2]
        ]
