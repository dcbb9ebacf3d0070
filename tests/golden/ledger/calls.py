"""Single calls of a matching version, each with the records that it read and a digest of what it returned.

A recorded ledger reaches only what one market does. These calls come from the tests, and were chosen because
each takes a branch that no other does. Like `replay.py`, this needs only the canonical package.
"""

import hashlib
import json
import lzma
from collections.abc import Callable, Iterable
from datetime import date, datetime
from pathlib import Path

from pydantic import TypeAdapter

from canonical.base import Canonical
from canonical.calendar import Calendar
from canonical.contracts import CONTRACTS, FORGET, HALVES_OF, RECORDS, REMINDING
from canonical.contracts.state import Decision, Entry
from canonical.market import Market
from canonical.rules import Rules
from canonical.rules.versions import RulesVersions
from canonical.submission import Submission

AnyRules = RulesVersions | Rules
ARGUMENTS = {
    "apply": TypeAdapter(tuple[Entry, AnyRules, str]),
    "forget": TypeAdapter(tuple[tuple[str, ...]]),
    "halves_of": TypeAdapter(tuple[Submission]),
    "due": TypeAdapter(
        tuple[tuple[date, str, str], AnyRules, datetime, tuple[Market, ...], tuple[Calendar, ...]]
    ),
}
"""The arguments of each entry point, after the view."""


def get_entry_points(version: str) -> dict[str, Callable]:
    """Return a version's functions, by their names in `ARGUMENTS`."""
    return {
        "apply": CONTRACTS[version],
        "forget": FORGET[version],
        "halves_of": HALVES_OF[version],
        "due": REMINDING[version].due,
    }


def get_path(version: str) -> Path:
    return Path(__file__).with_name(f"{version.replace('/', '-')}-calls.jsonl.xz")


def load_calls(version: str) -> list[dict]:
    """Load a version's recorded calls. A version that is frozen by its bytes has none."""
    path = get_path(version)
    return list(map(json.loads, lzma.decompress(path.read_bytes()).splitlines())) if path.exists() else []


def save_calls(version: str, calls: Iterable[dict]) -> None:
    get_path(version).write_bytes(lzma.compress("".join(json.dumps(one) + "\n" for one in calls).encode()))


def encode_call(function: str, arguments: tuple, read: dict[str, Canonical | None], returned: object) -> dict:
    return {
        "function": function,
        "arguments": ARGUMENTS[function].dump_json(arguments, exclude_none=True).decode(),
        "read": {key: [type(one).__name__, _encode(one).decode()] for key, one in read.items() if one},
        "returned": digest_returned(returned),
    }


def prepare_call(version: str, call: dict) -> Callable[[], object]:
    """Decode a recorded call, ready to be made again."""
    state = {key: RECORDS[name].model_validate_json(text) for key, (name, text) in call["read"].items()}
    arguments = ARGUMENTS[call["function"]].validate_json(call["arguments"])
    return lambda: get_entry_points(version)[call["function"]](state.get, *arguments)


def digest_returned(returned: object) -> str:
    """Hash what a call returned. A field without a value is left out, so that a new one changes nothing."""
    return hashlib.sha256(_encode(returned)).hexdigest()


def _encode(value: object) -> bytes:
    if isinstance(value, Decision):
        return _encode((value.outcomes, value.changes))
    if isinstance(value, dict):
        return _encode(tuple(sorted(value.items())))
    if isinstance(value, tuple):
        return b"(" + b"\n".join(map(_encode, value)) + b")"
    if isinstance(value, Canonical):  # not sorted, because the order of a line's figures has a meaning
        return value.__pydantic_serializer__.to_json(value, exclude_none=True)
    return json.dumps(value).encode()
