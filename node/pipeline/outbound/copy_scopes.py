"""Bring a third party's queue in line with its changed client file, at a reload or a start.

Queued copies are already encoded, so they may show more than the client may now read. They are withdrawn, and
what the client may read of their trades is queued in their place. Answers to its own messages stay.

A withdrawn copy keeps its id, which a client of the API may hold as its place in the queue. The new copy gets
that id with a mark, and so counts as a possible repetition.
"""

import hashlib
import json
import sqlite3
from collections.abc import Mapping

from adapters.clock import epoch_microseconds
from canonical.message import Kind
from node.core.store import delivery_table, outcome_table
from node.core.store.delivery_table import AGAIN, UnsentCopy
from node.core.store.store import read_setting, save_setting
from node.pipeline.clients.client import Client
from node.pipeline.clients.permissions import DropCopyScope, get_access_rights
from node.pipeline.outbound.client_rejects import find_subject
from node.pipeline.outbound.deliveries import DeliveryRouter
from node.pipeline.outbound.earlier_messages import read_ended_kind
from node.pipeline.outbound.kept_copies import end_kept, iter_kept
from node.pipeline.outbound.pending_delivery import PendingDelivery
from node.pipeline.outbound.retryable import queue_third_party_copies

_SCOPE = "copy scope/"  # setting: the scope under which a client's queue was written, and the mark of its ids


def apply_copy_scopes(
    connection: sqlite3.Connection, deliveries: DeliveryRouter, clients: Mapping[str, Client]
) -> None:
    """Record each client's scope, and rewrite the queue of a third party whose scope has changed."""
    for name, client in clients.items():
        scope, key = get_access_rights(client).copy_scope, f"{_SCOPE}{name}"
        text = repr(
            scope and (scope.at_once, scope.results, sorted(map(str, scope.copies)), sorted(scope.funds))
        )
        before, mark = json.loads(read_setting(connection, key) or "null") or (text, "")
        if scope is not None and before != text:
            # A standby derives the same mark, so it keeps the copies that the active host has rewritten.
            mark = f"{AGAIN}r{hashlib.sha256((mark + text).encode()).hexdigest()[:8]}"
            _rewrite_queue(connection, deliveries, client, scope, mark)
        save_setting(connection, key, json.dumps([text, mark]))


def _rewrite_queue(
    connection: sqlite3.Connection,
    deliveries: DeliveryRouter,
    client: Client,
    scope: DropCopyScope,
    mark: str,
) -> None:
    for kept in (one for one in iter_kept(connection) if one.client == client.name):
        end_kept(connection, kept, sends=True)  # the link checks them again
    unsent = delivery_table.list_unsent_copies(connection, client.name)
    outdated = [one for one in unsent if not one.id.endswith(mark) and not _is_allowed(scope, one)]
    delivery_table.withdraw_copies(connection, (one.number for one in outdated))
    since = dict[str, int]()  # by trade: the position of its first entry that the client has yet to get
    for one in sorted((one for one in outdated if one.is_waiting), key=lambda one: one.position):
        since.setdefault(find_subject(connection, deliveries, one).trade, one.position)
    results = [
        result
        for trade, position in since.items()
        for result in outcome_table.released_results(connection, trade, after=position - 1, provisional=False)
    ]
    with deliveries.collect() as copies:
        for result in sorted(results, key=lambda one: one.position):
            queue_third_party_copies(connection, deliveries, client.institution.lei, result)
    for copy in (one for one in copies if one.client == client.name):
        _queue_marked(connection, copy, mark)


def _is_allowed(scope: DropCopyScope, copy: UnsentCopy) -> bool:
    """Return whether a delivery is a kind of copy that the client now gets at once, and so for all funds."""
    # The copy of a cancellation repeats the figures of the cancelled message.
    kind = read_ended_kind(copy.id) or copy.status
    if kind == Kind.CANCELLATION and not copy.source:  # of an agreed trade
        kind = Kind.CONFIRMATION
    return scope.at_once and copy.is_of_counterparty and kind in scope.copies


def _queue_marked(connection: sqlite3.Connection, copy: PendingDelivery, mark: str) -> None:
    if isinstance(written := copy.written, Exception):
        copy.queue(connection)  # sets it aside
        return
    for number, raw in enumerate(written):
        if not delivery_table.is_delivered(connection, name := copy.build_id(number)):
            delivery_table.insert(
                connection, (name + mark, copy.client, *copy.about, raw, epoch_microseconds(), None)
            )
