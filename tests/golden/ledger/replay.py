"""Replay the recorded ledgers and calls under a matching version: a line with a digest for each decision.

    python replay.py matching/1

It needs nothing but the canonical package: any interpreter that has pydantic and python-stdnum can run it.
"""

import json
import sys
from collections.abc import Iterator
from datetime import date, datetime, timedelta, timezone
from pathlib import Path
from typing import Any

from calls import digest_returned, load_calls, prepare_call

from canonical.base import Canonical
from canonical.calendar import Calendar
from canonical.contracts import CONTRACTS, WITH_BONDS
from canonical.contracts.state import Entry
from canonical.encoding import from_canonical_bytes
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
        yield digest_returned(decision)


def replay(contract: str) -> list[str]:
    """Return the digests of the recorded ledgers, followed by those of the recorded calls."""
    return decisions(contract) + [
        digest_returned(prepare_call(contract, one)()) for one in load_calls(contract)
    ]


if __name__ == "__main__":
    sys.stdout.write("\n".join(replay(sys.argv[1])) + "\n")
