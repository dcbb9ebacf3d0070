"""The settlement allegements of a firm's custodians. Nothing that plans, holds or sends reads them.

A report goes on the ledger like a custodian's answer, and takes effect from there. While one of the firm's
providers could not read it, the receiving node keeps it by itself, and publishes it later.

The records are settings under the firm's LEI:
    report/REFERENCE/ID    each report, with the day that it is destroyed with
    open/DAY/ID            an outstanding allegement, with its settlement date, or its own day if later
    removed/TERMS/ID       an allegement that the custodian has removed, because an instruction came
"""

import datetime
import hashlib
import sqlite3
from collections.abc import Iterator
from functools import lru_cache
from typing import Final, NamedTuple

from pydantic import TypeAdapter

from canonical.encoding import canonical_bytes
from canonical.settlement.allegement import AllegementReport, SettlementAllegement, replay_reports
from node.consortium.network.network_file import Network
from node.core.store.store import drop_setting, fetch_all, read_setting, save_setting, settings_matching
from node.pipeline.publishing.capabilities import ALLEGEMENTS, list_lacking
from node.pipeline.publishing.outbox import queue_custodian
from node.pipeline.settlement.records.notes import AllegementNote

LISTED_DAYS: Final = 60  # after the settlement date; by then depositories have cancelled what is unmatched
_PREFIX: Final = "allegement/"
_UNSHARED: Final = "allegement/unshared/"  # followed by the LEI and a report's name
_SHARED_AT_ONCE: Final = 500
_RANGE: Final = "SELECT name, value FROM setting WHERE name >= ? AND name < ? ORDER BY name LIMIT ?"


class StoredAllegement(NamedTuple):
    """A report, and the business day with which it is destroyed."""

    day: datetime.date
    report: AllegementReport


_STORED: Final = TypeAdapter(StoredAllegement)


def receive_allegement(
    connection: sqlite3.Connection, network: Network, lei: str, received: StoredAllegement
) -> None:
    """Queue a report for the ledger, or keep it until all of the firm's providers can read it."""
    name = _name_report(received.report)
    if _read_report(connection, lei, name) is not None:
        return
    if _can_share(connection, network, lei):
        queue_custodian(connection, lei, canonical_bytes(AllegementNote(report=received.report)))
    else:
        save_allegement(connection, lei, received)
        save_setting(connection, f"{_UNSHARED}{lei}/{name}", name)


def share_allegements(connection: sqlite3.Connection, network: Network) -> None:
    """Queue some of the kept reports of each firm whose providers can read them by now."""
    after = _UNSHARED
    while first := fetch_all(connection, _RANGE, after, f"{_UNSHARED}~", 1):
        lei = first[0][0].removeprefix(_UNSHARED).partition("/")[0]
        after = f"{_UNSHARED}{lei}/~"
        if not _can_share(connection, network, lei):
            continue
        for mark, name in fetch_all(connection, _RANGE, first[0][0], after, _SHARED_AT_ONCE):
            drop_setting(connection, mark)
            if (text := _read_report(connection, lei, name)) is not None:  # else its day is destroyed
                queue_custodian(connection, lei, canonical_bytes(AllegementNote(report=_parse(text).report)))


def _can_share(connection: sqlite3.Connection, network: Network, lei: str) -> bool:
    providers = [one.sp for one in network.by_lei[lei].delegations] if lei in network.by_lei else []
    return bool(providers) and not list_lacking(connection, ALLEGEMENTS, providers)


def save_allegement(connection: sqlite3.Connection, lei: str, stored: StoredAllegement) -> None:
    """Store a report, unless it is known, and bring the allegements under its reference up to date."""
    name = _name_report(stored.report)
    if _read_report(connection, lei, name) is None:
        _change_report(connection, lei, name, stored)


def delete_allegements(connection: sqlite3.Connection, lei: str, day: datetime.date) -> None:
    """Delete a firm's reports of a destroyed day."""
    query = """SELECT substr(name, length(?1) + 1) FROM setting
        WHERE name > ?1 AND name < ?1 || '~' AND value ->> 0 = ?2"""
    for (name,) in fetch_all(connection, query, f"{_PREFIX}{lei}/report/", day.isoformat()):
        _change_report(connection, lei, name, None)


def _change_report(
    connection: sqlite3.Connection, lei: str, name: str, stored: StoredAllegement | None
) -> None:
    """Add or delete a report, and replace the records that follow from all under its reference."""
    key = f"{_PREFIX}{lei}/report/{name}"
    reports = settings_matching(connection, f"{key.rpartition('/')[0]}/*")
    for state, _ in _list_states(reports):
        drop_setting(connection, f"{_PREFIX}{lei}/{state}")
    if stored is None:
        del reports[key]
        drop_setting(connection, key)
    else:
        reports[key] = _STORED.dump_json(stored, exclude_none=True).decode()
        save_setting(connection, key, reports[key])
    for state, text in _list_states(reports):
        save_setting(connection, f"{_PREFIX}{lei}/{state}", text)


def _list_states(reports: dict[str, str]) -> Iterator[tuple[str, str]]:
    """Yield the name and value of the record of each outstanding or removed allegement."""
    texts = {_parse(text).report: text for _, text in sorted(reports.items())}
    states = replay_reports(list(texts))
    for report in states.outstanding:
        last = max(_parse(texts[report]).day, report.allegement.settlement_date or datetime.date.min)
        yield f"open/{last}/{name_allegement(report)}", texts[report]
    for report in states.removed:
        yield f"{_name_removed(report.allegement)}/{name_allegement(report)}", ""


def list_outstanding(
    connection: sqlite3.Connection, lei: str, today: datetime.date
) -> list[StoredAllegement]:
    """List the allegements that a firm's custodians have not withdrawn, in the order of their arrival."""
    prefix, since = f"{_PREFIX}{lei}/open/", today - datetime.timedelta(days=LISTED_DAYS)
    rows = fetch_all(connection, _RANGE, f"{prefix}{since}", f"{prefix}~", -1)
    return sorted((_parse(text) for _, text in rows), key=lambda one: one.report.received)


def count_removed(connection: sqlite3.Connection, lei: str, allegement: SettlementAllegement) -> int:
    """Count the allegements with the same terms that were removed because an instruction came."""
    return len(settings_matching(connection, f"{_PREFIX}{lei}/{_name_removed(allegement)}/*"))


@lru_cache(maxsize=8192)  # each reading of the queue asks
def name_allegement(report: AllegementReport) -> str:
    """Return an allegement's id, which a resend does not change."""
    return _digest(report.sender, canonical_bytes(report.allegement.content).decode())


def _read_report(connection: sqlite3.Connection, lei: str, name: str) -> str | None:
    return read_setting(connection, f"{_PREFIX}{lei}/report/{name}")


def _name_report(report: AllegementReport) -> str:
    reference = _digest(report.sender, report.allegement.reference)
    return f"{reference}/{_digest(canonical_bytes(report.allegement).decode())}"


def _name_removed(allegement: SettlementAllegement) -> str:
    return f"removed/{_digest(*map(str, allegement.terms))}"


def _digest(*parts: str) -> str:
    return hashlib.sha256("\n".join(parts).encode()).hexdigest()[:24]


@lru_cache(maxsize=8192)  # as above
def _parse(text: str) -> StoredAllegement:
    return _STORED.validate_json(text)
