"""The store's approved fund records. A record's owner is the investor, or a broker for its own aliases."""

import sqlite3
from collections.abc import Iterator, Sequence
from typing import Final

from typing_extensions import override

from canonical.encoding import canonical_bytes
from canonical.identifiers import FundAccount
from node.consortium.network_state.fund_rows import AccountUse, FundRows
from node.core.store.store import fetch_all
from node.pipeline.funds.records import FundRecord, build_key, fold_code

_PAGE: Final = 200
_STORE: Final = """
    INSERT INTO fund (owner, investor, code, scheme, keys, record, position, number)
    VALUES (?, ?, ?, ?, ?, ?, ?, ?) ON CONFLICT (owner, investor, code, scheme) DO UPDATE
    SET keys = excluded.keys, record = excluded.record, position = excluded.position, number = excluded.number
    RETURNING id
"""
_SEARCH: Final = """
    SELECT record, code, scheme FROM fund WHERE owner = ? AND investor = ? AND (code, scheme) > (?, ?)
    AND instr(keys, ?) ORDER BY code, scheme LIMIT ?
"""
_SAFEKEEPING: Final = """
    SELECT json_extract(detail, '$.own.account'), account, json_extract(detail, '$.since'),
        LEAD(json_extract(detail, '$.since'), 1, '9999-12-31') OVER (
            PARTITION BY account, json_extract(detail, '$.market', '$.currency', '$.security')
            ORDER BY json_extract(detail, '$.since'))
    FROM standing_detail WHERE institution = ?
"""


def store_record(
    connection: sqlite3.Connection, owner: str, record: FundRecord, position: int, *, is_copy: bool = False
) -> None:
    """Store a record unless a later one is known. is_copy: as counterparties get it, without a custodian."""
    fund = record.fund
    if (known := read_record(connection, owner, fund.investor, fund.account)) is not None:
        old, new = (known.number, known.decision), (record.number, record.decision)
        if old > new or (old == new and (is_copy or known == record)):
            return
    texts = filter(None, (fund.name, *(one.code for one in fund.codes)))
    keys = sorted({key for text in texts for key in (build_key(text), fold_code(text))})
    which = (owner, fund.investor, fund.account.code, fund.account.scheme.value)
    content = ("\n".join(keys), canonical_bytes(record).decode(), position, record.number)
    [(row,)] = fetch_all(connection, _STORE, *which, *content)
    connection.executemany("INSERT OR IGNORE INTO fund_key VALUES (?, ?)", ((key, row) for key in keys))


def read_record(
    connection: sqlite3.Connection, owner: str, investor: str, account: FundAccount
) -> FundRecord | None:
    """Return an owner's record of a fund, by its code on the ledger."""
    query = "SELECT record FROM fund WHERE owner = ? AND investor = ? AND code = ? AND scheme = ?"
    rows = fetch_all(connection, query, owner, investor, account.code, account.scheme.value)
    return FundRecord.model_validate_json(rows[0][0]) if rows else None


def list_changed(connection: sqlite3.Connection, investor: str, after: int) -> list[FundRecord]:
    """Return an investor's own records that were stored after a ledger position."""
    query = "SELECT record FROM fund WHERE position > ?2 AND +owner = ?1 AND +investor = ?1"
    return [FundRecord.model_validate_json(text) for (text,) in fetch_all(connection, query, investor, after)]


def read_revision(connection: sqlite3.Connection) -> int:
    """Return the ledger position of the last change of any fund; -1 for none."""
    return int(fetch_all(connection, "SELECT COALESCE(MAX(position), -1) FROM fund")[0][0])


def read_last_number(connection: sqlite3.Connection, owner: str) -> int:
    """Return the highest approval number in an owner's records."""
    return int(
        fetch_all(connection, "SELECT COALESCE(MAX(number), 0) FROM fund WHERE owner = ?", owner)[0][0]
    )


def refresh_rows(connection: sqlite3.Connection, rows: FundRows) -> None:
    """Bring the index in memory up to date with the store."""
    query = "SELECT id, owner, investor, keys, record, position FROM fund WHERE position > ?"
    rows.add(fetch_all(connection, query, rows.revision))
    query = "SELECT institution, rowid FROM standing_change WHERE rowid > ? ORDER BY rowid"
    changed = {owner: int(row) for owner, row in fetch_all(connection, query, rows.ssi_revision)}
    rows.safekeeping |= {owner: _read_safekeeping(connection, owner) for owner in changed}
    rows.ssi_revision = max(changed.values(), default=rows.ssi_revision)


def _read_safekeeping(connection: sqlite3.Connection, owner: str) -> dict[str, list[AccountUse]]:
    found: dict[str, list[AccountUse]] = {}
    for account, fund, since, until in fetch_all(connection, _SAFEKEEPING, owner):
        found.setdefault(account, []).append((fund, since, until))
    return found


class StoredFundRows(FundRows):
    """Looks records up in a snapshot of the store, so that a command or a page loads only those it needs."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        super().__init__()
        self._connection = connection

    def __deepcopy__(self, _: object) -> "StoredFundRows":
        return self  # a copy of the network state reads the same snapshot

    @override
    def find(self, owner: str, investor: str, key: str) -> Sequence[str]:
        """Return the records that have a lookup key, or once had it."""
        query = """SELECT record FROM fund_key CROSS JOIN fund ON id = fund
            WHERE key = ? AND owner = ? AND investor = ?"""
        return [text for (text,) in fetch_all(self._connection, query, key, owner, investor)]

    @override
    def find_safekeeping(self, owner: str, account: str) -> Sequence[AccountUse]:
        """Return the uses of a safekeeping account in a firm's approved SSIs."""
        return _read_safekeeping(self._connection, owner).get(account, ())

    @override
    def search(self, owner: str, investor: str, text: str) -> Iterator[str]:
        """Yield the records with a text in one of their keys, ordered by code."""
        last = ("", "")
        while rows := fetch_all(self._connection, _SEARCH, owner, investor, *last, text, _PAGE):
            yield from (row[0] for row in rows)
            last = rows[-1][1:]
