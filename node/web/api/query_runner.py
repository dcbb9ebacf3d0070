"""Run clients' store queries off the event loop, with fair turns and a time limit."""

import asyncio
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor

from adapters.links.http.call import current_client, http_error
from node.consortium.network.network_file import Network
from node.consortium.setup.settings import NodeSettings
from node.core.rules.document import RulesDocument
from node.core.store.reader_pool import ReaderPool
from node.core.store.store import STORE_FILE
from node.pipeline.clients.client import Client
from node.reporting.inspection.store_reader import KnownRules
from node.web.api.processes import QueryProcessPool
from node.web.api.query_slots import QuerySlots
from node.web.api.query_worker import Answer, StoreQuery, run_query

THREADS_MAX = 16
QUESTIONS_MAX = 32  # per client, including queued ones


class QueryRunner:
    """Runs clients' store queries. Use as a context manager: no query outlives it.

    at_once: the limit on concurrent queries per client, and on long ones in total. seconds_max: the time
    limit of a query. time_zone: the market's. rules: for all but slow queries.
    clients: the current ones, for the same queries, if a reload can change them.
    """

    def __init__(
        self,
        settings: NodeSettings,
        network: Network,
        at_once: int,
        seconds_max: float,
        rules: KnownRules = dict,
        *,
        clients: Mapping[str, Client] | None = None,
    ) -> None:
        self._clients = clients
        self._rules = rules
        self.settings = settings
        self._network = network
        self.time_zone = network.time_zone
        self._seconds_max = seconds_max
        self._places = QuerySlots(at_once, THREADS_MAX)
        self._long_places = QuerySlots(max(1, at_once - 1), at_once)  # one is left for others
        self._threads = ThreadPoolExecutor(THREADS_MAX + at_once, thread_name_prefix="question")
        self._processes = QueryProcessPool(settings, network, seconds_max)
        self._readers = ReaderPool(settings.data_folder / STORE_FILE)
        self._is_ending = False

    def __enter__(self) -> "QueryRunner":
        return self

    def __exit__(self, *_: object) -> None:
        self._is_ending = True
        self._processes.end()
        self._threads.shutdown(wait=True, cancel_futures=True)
        self._readers.close()

    async def ask(self, question: StoreQuery[Answer]) -> Answer:
        """Run a query on one snapshot of the store. Raises RefusedError if it takes too long."""
        if self._clients is not None:
            served = tuple(one.settings for one in self._clients.values())
            self.settings = self.settings.model_copy(update={"clients": served})
        return await self._answer(self._places, self._answered, question)

    def get_rules(self, firm: str) -> dict[str, RulesDocument]:
        """Return a firm's decrypted rules documents by id, for a slow query that needs them."""
        return {name: one for name, one in self._rules().items() if firm in (one.broker, one.investor)}

    async def ask_long(self, question: StoreQuery[Answer]) -> Answer:
        """Run a slow query in a worker process. The query and its result must be picklable."""
        return await self._answer(self._long_places, self._processes.answer, question)

    async def _answer(
        self, places: QuerySlots, answer: Callable[[StoreQuery[Answer]], Answer], question: StoreQuery[Answer]
    ) -> Answer:
        client = current_client.get()
        if places.count(client) >= QUESTIONS_MAX:
            text = "you have too many queries waiting: try again later"
            raise http_error(503, text, headers={"Retry-After": "5"})
        await places.take(client)
        found = asyncio.get_running_loop().run_in_executor(self._threads, answer, question)

        def leave(found: asyncio.Future[Answer]) -> None:
            places.release(client)
            if not found.cancelled():
                found.exception()  # mark it as retrieved, even if the caller has gone

        found.add_done_callback(leave)
        await asyncio.wait({found})  # if the caller is cancelled, the thread keeps its slot
        return found.result()

    def _answered(self, question: StoreQuery[Answer]) -> Answer:
        given = self.settings, self._network, self._readers
        return run_query(*given, question, self._seconds_max, lambda: self._is_ending, rules=self._rules)
