"""Send batches of raw messages to the parser process: see node.pipeline.inbound.parse_worker."""

from collections.abc import Callable, Sequence

from node.core.base.worker_process import Worker
from node.pipeline.clients.message_parser import MessageParser
from node.pipeline.clients.served_clients import ServedClients
from node.pipeline.inbound.parse_worker import ParsedItems, ParseRequest, ReceivedBytes
from node.pipeline.outbound.deliveries import DeliveryRouter

WORTH_ASKING = 4  # messages: fewer are parsed faster in this process
_MESSAGE_BYTES = 2_000  # a larger arrival counts as several


class ParseWorkerProxy:
    """Sends raw messages to the parser process, if there is one (`reader`). Event loop only."""

    def __init__(
        self, reader: Worker | None, parser: Callable[[], MessageParser], deliveries: DeliveryRouter
    ) -> None:
        self._reader = reader
        self._parser = parser
        self._deliveries = deliveries
        self._reader_state: tuple[int, ServedClients | None] = (0, None)
        self._sent_rules: set[str] = set()

    async def read(self, batch: Sequence[ReceivedBytes]) -> Sequence[ParsedItems | None]:
        """Parse a batch in the worker; None for each message that the caller must parse itself."""
        count = sum(max(1, len(one.raw) // _MESSAGE_BYTES) for one in batch)
        if self._reader is None or count < WORTH_ASKING:
            return [None] * len(batch)
        reader_state = self._reader.start_count, self._deliveries.served
        news = reader_state[1].settings if reader_state != self._reader_state else None
        if reader_state != self._reader_state:
            self._sent_rules.clear()
        self._reader_state = reader_state
        rules = self._parser().rules_history.known(but=self._sent_rules)
        self._sent_rules.update(rules)
        found: list[ParsedItems | None] | None = await self._reader.ask(ParseRequest(batch, news, rules))
        return found or [None] * len(batch)
