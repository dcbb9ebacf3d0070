"""Create the worker processes that help a node's writer process, as many as its settings say."""

from collections.abc import Callable, Iterator
from typing import Final, NamedTuple

from node.base.named_tasks import Named
from node.base.worker_process import Worker, WorkerProcess
from node.inbound import reader
from node.judges import judge
from node.keys.node_keys import NodeKeys
from node.network.network_file import Network
from node.setup.settings import NodeSettings

READS_BESIDE: Final = 3  # processes beside the writer, one of which reads


class Workers(NamedTuple):
    """A node's worker processes. judges: the match workers. reader: parses clients' messages, if any."""

    judges: tuple[Worker, ...] = ()
    reader: Worker | None = None

    def tasks(self) -> Iterator[Named]:
        """Yield the named tasks that keep the workers running."""
        for number, one in enumerate(self.judges, 1):
            yield f"judge {number}", one.run()
        if self.reader is not None:
            yield "reader", self.reader.run()


MakeWorkers = Callable[[NodeSettings, Network, NodeKeys], Workers]


def workers_of(settings: NodeSettings, network: Network, keys: NodeKeys) -> Workers:
    """Create the match workers and, from four processes on, one reader, which saves the writer less."""
    others = settings.processes_here - 1
    judged = judge.setup_of(settings, network, keys)
    reads = (
        WorkerProcess(reader.__name__, reader.setup_of(settings, network)) if others >= READS_BESIDE else None
    )
    judges = (WorkerProcess(judge.__name__, judged) for _ in range(others - (reads is not None)))
    return Workers(tuple(judges), reads)
