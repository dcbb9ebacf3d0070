"""Replay a recorded ledger under a version of a contract: one digest a line of what it decides.

    python replay.py matching/1

It needs nothing but the canonical package: any interpreter that has pydantic and python-stdnum can run it.
"""

import hashlib
import json
import re
import sys
from collections.abc import Iterator
from datetime import date, datetime, timedelta, timezone
from pathlib import Path
from typing import Any

from canonical.base import Canonical
from canonical.calendar import Calendar
from canonical.contracts import CONTRACTS, WITH_BONDS
from canonical.contracts.state import Decision, Entry
from canonical.encoding import canonical_bytes, from_canonical_bytes
from canonical.rules import Rules
from canonical.security import SecurityTerms
from canonical.submission import SUBMISSION

MORNING = datetime(2026, 11, 20, 9, 0, tzinfo=timezone(timedelta(hours=9)))  # in Tokyo
CALENDAR = Calendar(
    name="JPX",
    first=date(2026, 1, 1),
    last=date(2026, 12, 31),
    closed=(date(2026, 11, 3), date(2026, 11, 23)),
)
ENTRIES = Path(__file__).with_name("entries.jsonl")
BONDS = Path(__file__).with_name("bonds.jsonl")
YOUNGER = (
    "matching_model", "refused_by", "transaction_type", "bond", "by_currency", "chain", "codes", "conditions",
    "derived", "disclosed", "expected", "listing_market", "parts", "per_piece", "security_terms", "step_out",
)  # fmt: skip
"""Fields that records have gained since: nodes store no field without a value, and never did."""

_YOUNGER_IN_PLACE = re.compile(
    r'(?:("quantity":"[^"]*"),"settlement_currency":null|,"settlement":null(?=,"terms"))'
)
"""Those of a block and of a notice: funds had fields of the same names before."""


def decisions(contract: str) -> list[str]:
    """What `contract` decides on each recorded entry, 64 hexadecimal digits each."""
    found = list(_decide(contract, _shares(), Rules()))
    for line in BONDS.read_bytes().splitlines() if contract in WITH_BONDS else ():
        ledger = json.loads(line)
        found += _decide(contract, _bonds(ledger), Rules.model_validate_json(ledger["rules"]))
    return found


def _shares() -> Iterator[Entry]:
    for position, line in enumerate(ENTRIES.read_bytes().splitlines()):
        time = MORNING + timedelta(minutes=3 * position)
        yield Entry(position, from_canonical_bytes(SUBMISSION, line), time, (CALENDAR,))


def _bonds(ledger: dict[str, Any]) -> Iterator[Entry]:
    calendars = tuple(map(Calendar.model_validate_json, ledger["calendars"]))
    for position, entry in enumerate(ledger["entries"]):
        submission = from_canonical_bytes(SUBMISSION, entry["submission"].encode())
        securities = {one.isin: one for one in map(SecurityTerms.model_validate_json, entry["securities"])}
        time = datetime.fromisoformat(entry["time"])
        yield Entry(position, submission, time, calendars, securities=securities)


def _decide(contract: str, entries: Iterator[Entry], rules: Rules) -> Iterator[str]:
    state: dict[str, Canonical] = {}
    for entry in entries:
        decision = CONTRACTS[contract](state.get, entry, rules, contract)
        for key, record in decision.changes.items():
            if record is None:
                state.pop(key, None)
            else:
                state[key] = record
        yield _digest(decision)


def _digest(decision: Decision) -> str:
    told = hashlib.sha256()
    for outcome in decision.outcomes:
        told.update(canonical_bytes(outcome) + b"\n")
    for key, record in sorted(decision.changes.items()):
        told.update(f"{key} {_text(record) if record is not None else ''}\n".encode())
    return told.hexdigest()


def _text(record: Canonical) -> str:
    text = record.model_dump_json()
    for name in YOUNGER:
        text = text.replace(f'"{name}":null,', "")
    text = text.replace(',"step_out":null', "")
    return _YOUNGER_IN_PLACE.sub(r"\1", text)


if __name__ == "__main__":
    sys.stdout.write("\n".join(decisions(sys.argv[1])) + "\n")
