"""Try this release, with today's settings, on a node's own recent messages and instructions.

The trial knows no single check: it calls the node's readers and its dispatcher on an extract of the store.
"""

import sqlite3
from collections.abc import Callable, Iterator
from contextlib import closing
from functools import cache
from itertools import chain

from node.consortium.encryption.document_store import DocumentStore
from node.consortium.network.network_file import Network
from node.consortium.network_state.replay import load_network_state
from node.consortium.network_state.state import NetworkState
from node.consortium.securities.cross_reference import open_cross_reference
from node.consortium.setup.settings import NodeSettings
from node.core.base.logs import muted_log
from node.core.keys.keyring import KeyRing
from node.core.store.connections import connect_in_memory
from node.core.store.file import STORE_FILE, connect_for_reading
from node.core.store.migrations import FIRST_VERSION
from node.operations.upgrade.instruction_trial import InstructionTrial
from node.operations.upgrade.message_trial import GatheredParts, MessageTrial
from node.operations.upgrade.recent_work import (
    RecentArrival,
    RecentWork,
    SentInstruction,
    has_ever_submitted,
    iter_arrivals,
    iter_batches,
    iter_instructions,
    sample_arrivals,
    sample_instructions,
)
from node.operations.upgrade.store_extract import copy_extract
from node.operations.upgrade.trial_report import TrialReport
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.funds.table import refresh_rows
from node.pipeline.ssis.ssi import index_stored_changes


def try_recent_work(
    settings: NodeSettings, network: Network, load_ring: Callable[[], KeyRing], *, tries_all: bool = False
) -> TrialReport:
    """Run the trial. A fault ends up in the report. load_ring: opens the keys, which only signed rules need.

    tries_all: try all recent work, and not a sample.
    """
    report = TrialReport(sorted(client.name for client in settings.clients))
    parts, load_ring = GatheredParts(list), cache(load_ring)
    path = settings.data_folder / STORE_FILE
    with report.catch_fault(), muted_log(), closing(connect_for_reading(path, FIRST_VERSION)) as store:
        for work in iter_batches(store, _choose_work(store, report, tries_all=tries_all)):
            with closing(connect_in_memory()) as extract:
                extract.execute("BEGIN")
                copy_extract(store, work, extract)
                store.execute("COMMIT")  # a long snapshot would keep the node's log from being emptied
                state = _load_state(extract, settings, network, load_ring)
                _try_batch(extract, state, settings, work, report, parts)
    return report


def _choose_work(
    store: sqlite3.Connection, report: TrialReport, *, tries_all: bool
) -> Iterator[RecentArrival | SentInstruction]:
    """Return the work to try, and count all recent work in the report."""
    report.senders.update(client for client in report.clients if has_ever_submitted(store, client))
    arrivals = map(report.count_arrival, iter_arrivals(store, frozenset(report.clients)))
    instructions = map(report.count_instruction, iter_instructions(store))
    if tries_all:
        return chain(arrivals, instructions)
    read, sent = sample_arrivals(arrivals), sample_instructions(instructions)
    recent = report.recent_messages.total() + report.recent_instructions.total()
    report.is_sample = sum(one.messages for one in read) + len(sent) < recent
    return chain(read, sent)


def _load_state(
    extract: sqlite3.Connection, settings: NodeSettings, network: Network, load_ring: Callable[[], KeyRing]
) -> NetworkState:
    state = load_network_state(extract, network)
    state.cross_reference = open_cross_reference(settings.data_folder)
    index_stored_changes(extract)
    refresh_rows(extract, state.fund_rows)
    if any(state.agreed.missing(*parties) for parties in state.now.first_rules):
        DocumentStore(state, load_ring()).load(extract)
    return state


def _try_batch(
    extract: sqlite3.Connection,
    state: NetworkState,
    settings: NodeSettings,
    work: RecentWork,
    report: TrialReport,
    parts: GatheredParts,
) -> None:
    clients = {
        client.name: build_client(client, state.now, settings.provider_bic)
        for client in settings.clients
        if client.institution in state.served_by(settings.sp)
    }
    messages = MessageTrial(extract, state, clients, report, parts)
    for arrival in sorted(work.arrivals):
        with report.catch_fault():
            messages.try_arrival(arrival)
    instructions = InstructionTrial(extract, state, settings.sp, clients, report)
    for sent in work.instructions:
        with report.catch_fault():
            instructions.try_instruction(sent)
