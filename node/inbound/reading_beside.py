"""Send batches of raw messages to the parser process: see node.inbound.reader."""

from collections.abc import Callable, Sequence

from node.base.worker_process import Worker
from node.clients.parsing import Parser
from node.clients.served import Served
from node.inbound.reader import Arrived, Said, ToRead
from node.outbound.deliveries import Deliveries

WORTH_ASKING = 4  # messages: fewer are read sooner here


class ReadingBeside:
    """Sends raw messages to the parser process, if there is one (`reader`). Event loop only."""

    def __init__(self, reader: Worker | None, parser: Callable[[], Parser], deliveries: Deliveries) -> None:
        self._reader = reader
        self._parser = parser
        self._deliveries = deliveries
        self._told: tuple[int, Served | None] = (0, None)

    async def read(self, batch: Sequence[Arrived]) -> Sequence[Said | None]:
        """Parse a batch in the worker; None for each message that the caller must parse itself."""
        if self._reader is None or len(batch) < WORTH_ASKING:
            return [None] * len(batch)
        told = self._reader.begun, self._deliveries.served
        news = told[1].settings if told != self._told else None
        self._told = told
        found: list[Said | None] | None = await self._reader.ask(ToRead(batch, self._parser().contract, news))
        return found or [None] * len(batch)
