"""Consistency checks that read the running demo nodes' stores: ledger heads, outcomes, deliveries."""

import sqlite3
from collections import Counter
from collections.abc import Iterator
from contextlib import closing
from typing import Any

from canonical.guest_ids import GUEST_PREFIX
from node.core.ledger.tree import root
from node.core.store.attempt_table import NOT_HELD
from node.core.store.file import connect_for_reading
from node.core.store.migrations import FIRST_VERSION
from node.core.store.store import StoreError, fetch_all
from node.pipeline.replica.ledger_head import LedgerHead, read_ledger_head
from node.trials.demo.clients import DemoClient
from node.trials.demo.market import FIX_CLIENTS, MANAGER_F, MANAGER_G
from node.trials.demo.providers import DemoProvider

# PossResend (97) is set on deliveries that were still queued when a store was restored.
_ENGINES_OWN = {"8", "9", "10", "34", "43", "49", "52", "56", "97", "122"}


def query_store(provider: DemoProvider, query: str, *values: object) -> list[Any]:
    """Run a read-only query on a running node's store. Raises StoreError, sqlite3.Error."""
    with closing(connect_for_reading(provider.store, FIRST_VERSION)) as connection:
        return fetch_all(connection, query, *values)


def count_rows(provider: DemoProvider, source: str, *values: object) -> int:
    """Count rows in a running node's store. source: the part of the query after FROM."""
    return int(query_store(provider, f"SELECT COUNT(*) FROM {source}", *values)[0][0])  # noqa: S608 - our own text


def read_node_head(provider: DemoProvider) -> LedgerHead:
    """Return the head of the ledger as far as a provider's node has applied it."""
    with closing(connect_for_reading(provider.store, FIRST_VERSION)) as connection:
        return read_ledger_head(connection)


def is_idle(provider: DemoProvider) -> bool:
    """Return whether a node has processed all input, published all entries and delivered all that it may."""
    waiting = (
        "SELECT EXISTS (SELECT 1 FROM raw WHERE state = 'stored') OR EXISTS (SELECT 1 FROM outbox)"  # noqa: S608 - a constant
        f" OR EXISTS (SELECT 1 FROM delivery WHERE delivered IS NULL AND {NOT_HELD})"
        " OR EXISTS (SELECT 1 FROM setting WHERE name GLOB 'due/*')"
    )
    try:
        return not query_store(provider, waiting)[0][0]
    except (StoreError, sqlite3.Error):
        return False  # not there yet, or busy being recovered


def entries_applied(provider: DemoProvider) -> int:
    """Return how many ledger entries a node has applied; 0 if its store cannot be read yet."""
    try:
        return read_node_head(provider).size
    except (StoreError, sqlite3.Error):
        return 0


def check_ledger_roots(providers: tuple[DemoProvider, ...]) -> Iterator[str]:
    """Report nodes whose ledger roots differ, or that skipped invalid blocks.

    Roots are compared at the shortest ledger, since a node may be one checkpoint ahead of the others.
    """
    size = min(read_node_head(provider).size for provider in providers)
    roots = {provider.sp: _root_at(provider, size) for provider in providers}
    if len(set(roots.values())) != 1:
        yield f"the ledgers differ at {size} entries: {roots}"
    for provider in providers:
        faults = query_store(
            provider, "SELECT fault FROM archive WHERE fault NOT NULL AND fault <> 'repeated'"
        )
        if faults:
            yield f"{provider.sp} skipped invalid ledger blocks: {[row[0] for row in faults]}"


def _root_at(provider: DemoProvider, size: int) -> str:
    with closing(connect_for_reading(provider.store, FIRST_VERSION)) as connection:
        return root(connection, size).hex()


def check_outcomes(providers: tuple[DemoProvider, ...]) -> Iterator[str]:
    """Report outcomes that two nodes computed differently, and entries read by the wrong nodes."""
    known: dict[str, tuple[str, str]] = {}
    positions: dict[str, set[int]] = {}
    for provider in providers:
        positions[provider.sp] = {row[0] for row in query_store(provider, "SELECT position FROM said")}
        for identity, outcome in query_store(provider, "SELECT id, outcome FROM outcome"):
            other = known.setdefault(identity, (provider.sp, outcome))
            if other[1] != outcome:
                yield f"{provider.sp} and {other[0]} differ in outcome {identity}"
    first, *others = providers  # the broker's provider can read everything, the others only their part
    for provider in others:
        if not positions[provider.sp] <= positions[first.sp]:
            yield f"{provider.sp} has read ledger entries that {first.sp} has not"
    alone = positions[first.sp].difference(*(positions[provider.sp] for provider in others))
    of_guests = "SELECT position FROM said WHERE instr(expand(submission), ?)"
    if alone and alone != {row[0] for row in query_store(first, of_guests, f'"{GUEST_PREFIX}')}:
        yield f"{first.sp} has read ledger entries that no other node has"


def check_deliveries(provider: DemoProvider, client: DemoClient) -> Iterator[str]:
    """Report deliveries that a client missed, received twice, or received though never queued."""
    # Session-level rejects stay between the FIX engines: the application never sees them.
    query = (
        "SELECT id, expand(bytes) FROM delivery WHERE client = ? AND id NOT LIKE 'engine-%' ORDER BY number"
    )
    rows = query_store(provider, query, client.firm.client)
    if client.firm.client in (*FIX_CLIENTS, MANAGER_F.client):
        queued = Counter(_content(raw) for _, raw in rows)
        came = Counter(_content(native.raw) for native in client.list_answers())
    elif client.firm is MANAGER_G:
        queued = Counter(row[0] for row in rows)
        came = Counter(native.id for native in client.list_answers())
    else:
        queued = Counter(row[0] for row in rows)
        came = Counter(native.id.rpartition(".")[0] for native in client.list_answers())
    if lost := queued - came:
        yield f"{client.firm.client}: {lost.total()} deliveries did not arrive"
    if surplus := came - queued:
        yield f"{client.firm.client}: {surplus.total()} answers arrived twice, or were never queued"


def _content(raw: bytes) -> str:
    """Normalize a message: drop the fields that FIX engines add, and sort the rest, which they reorder."""
    fields = raw.decode("utf-8", "backslashreplace").split("\x01")
    return "|".join(sorted(f for f in fields if f and f.partition("=")[0] not in _ENGINES_OWN))
