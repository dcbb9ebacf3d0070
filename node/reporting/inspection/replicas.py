"""Read the ledger's replica count from a node's files, also while the node is stopped."""

from node.consortium.nats.stream_settings import GROWN_REPLICAS
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.data_folder import STREAM, server_folder
from node.consortium.setup.settings import NodeSettings
from node.consortium.watchdog.server_files import NatsStoreFiles


def count_replicas(settings: NodeSettings, state: NetworkState) -> int:
    """Return the count in this node's own replica; without one, the count that the network calls for."""
    folder = server_folder(settings)
    for stream in NatsStoreFiles(folder, STREAM).blocks.parents[1].glob(f"{STREAM}*"):  # of any generation
        if stored := NatsStoreFiles(folder, stream.name).read_replicas():
            return stored
    is_fourth = state.genesis.lone_founder and len({*state.now.voters} - {settings.sp}) >= GROWN_REPLICAS
    return GROWN_REPLICAS if is_fourth else state.genesis.replicas
