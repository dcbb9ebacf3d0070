"""Create the worker processes that help a node's writer process, as many as its settings say."""

from collections.abc import Callable, Iterator
from typing import Final, NamedTuple

from node.consortium.network.network_file import Network
from node.consortium.setup.settings import NodeSettings
from node.core.base.named_tasks import NamedTask
from node.core.base.worker_process import Worker, WorkerProcess
from node.pipeline.inbound import parse_worker
from node.pipeline.match_workers import match_worker

READS_BESIDE: Final = 2  # with at least this many worker processes, one is dedicated to parsing


class NodeWorkers(NamedTuple):
    """A node's worker processes. judges: the match workers. reader: parses clients' messages, if any."""

    judges: tuple[Worker, ...] = ()
    reader: Worker | None = None

    def tasks(self) -> Iterator[NamedTask]:
        """Yield the named tasks that keep the workers running."""
        for number, one in enumerate(self.judges, 1):
            yield f"judge {number}", one.run()
        if self.reader is not None:
            yield "reader", self.reader.run()


MakeWorkers = Callable[[NodeSettings, Network], NodeWorkers]


def build_workers(settings: NodeSettings, network: Network) -> NodeWorkers:
    """Create the match workers and, from three processes on, one reader."""
    others = settings.process_count - 1
    judged = match_worker.build_worker_setup(settings, network)
    reads = (
        WorkerProcess(parse_worker.__name__, parse_worker.build_parser_setup(settings, network))
        if others >= READS_BESIDE
        else None
    )
    judges = (WorkerProcess(match_worker.__name__, judged) for _ in range(others - (reads is not None)))
    return NodeWorkers(tuple(judges), reads)
