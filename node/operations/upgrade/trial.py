"""Try this release, with today's settings, on a node's own recent messages and instructions.

The trial knows no single check: it calls the node's readers and its dispatcher on an extract of the store.
"""

from collections.abc import Callable
from contextlib import closing

from node.consortium.encryption.document_store import DocumentStore
from node.consortium.network.network_file import Network
from node.consortium.network_state.replay import load_network_state
from node.consortium.securities.cross_reference import open_cross_reference
from node.consortium.setup.settings import NodeSettings
from node.core.base.logs import muted_log
from node.core.keys.keyring import KeyRing
from node.core.store.connections import connect_in_memory
from node.core.store.file import STORE_FILE, connect_for_reading
from node.core.store.migrations import FIRST_VERSION
from node.operations.upgrade.instruction_trial import InstructionTrial
from node.operations.upgrade.message_trial import MessageTrial
from node.operations.upgrade.recent_work import choose_recent_work
from node.operations.upgrade.store_extract import copy_extract
from node.operations.upgrade.trial_report import TrialReport
from node.pipeline.clients.canonical_client import build_client
from node.pipeline.funds.table import refresh_rows
from node.pipeline.ssis.ssi import index_stored_changes


def try_recent_work(
    settings: NodeSettings, network: Network, load_ring: Callable[[], KeyRing]
) -> TrialReport:
    """Run the trial. load_ring: opens the keys, which only signed rules need. Raises YakujoError."""
    report = TrialReport()
    with closing(connect_in_memory()) as extract, muted_log():
        extract.execute("BEGIN")
        with closing(connect_for_reading(settings.data_folder / STORE_FILE, FIRST_VERSION)) as store:
            store.execute("BEGIN")  # one snapshot, while the node writes on
            work = choose_recent_work(store)
            if not work.arrivals and not work.instructions:
                return report
            copy_extract(store, work, extract)

        state = load_network_state(extract, network)
        state.cross_reference = open_cross_reference(settings.data_folder)
        index_stored_changes(extract)
        refresh_rows(extract, state.fund_rows)
        if any(state.agreed.missing(*parties) for parties in state.now.first_rules):
            DocumentStore(state, load_ring()).load(extract)
        clients = {
            client.name: build_client(client, state.now, settings.provider_bic)
            for client in settings.clients
            if client.institution in state.served_by(settings.sp)
        }

        messages = MessageTrial(extract, state, clients, report)
        for arrival in sorted(work.arrivals):
            messages.try_arrival(arrival)
        instructions = InstructionTrial(extract, state, settings.sp, clients, report)
        for reference in work.instructions:
            instructions.try_instruction(reference)
    return report
