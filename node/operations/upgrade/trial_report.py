"""The counts and causes that a trial of recent work finds."""

from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from enum import Enum
from typing import Final

from adapters.errors import YakujoError
from node.core.base.output_model import OutputModel
from node.core.store.internal_errors import describe_error
from node.operations.upgrade.recent_work import RecentArrival, SentInstruction

CAUSES_MAX: Final = 5  # named for one client and change


class Change(Enum):
    """A way in which work would fare otherwise now, with the texts around its causes."""

    REJECTED = ("messages", "rejected", "Check their trades, and have the client or its mapping corrected")
    READ_DIFFERENTLY = ("messages", "read differently", "Ask the client which reading is right")
    HELD = ("instructions", "held", "Those are sent already, but new ones like them will wait")

    def __init__(self, work: str, effect: str, advice: str) -> None:
        self.work, self.effect, self.advice = work, effect, advice


class ClientCoverage(OutputModel):
    """How many of a client's recent messages and instructions a trial has tried, and how many there are."""

    client: str
    messages_tried: int
    messages: int
    instructions_tried: int
    instructions: int


class TrialReport:
    """Collects a trial's results. messages, instructions: how many were tried, by client.

    senders: the clients with a message on the ledger, of any age. faults: of the trial itself, counted.
    is_sample: the budget has left some work out.
    """

    def __init__(self, clients: Sequence[str]) -> None:
        self.clients, self.senders = clients, set[str]()
        self.messages, self.instructions = Counter[str](), Counter[str]()
        self.recent_messages, self.recent_instructions = Counter[str](), Counter[str]()
        self.faults = Counter[str]()
        self.is_sample = False
        self._causes = dict[tuple[str, Change], Counter[str]]()
        self._examples = dict[tuple[str, Change, str], str]()

    def count_arrival(self, arrival: RecentArrival) -> RecentArrival:
        """Count a recent arrival's messages, tried or not, and return it."""
        self.recent_messages[arrival.client] += arrival.messages
        return arrival

    def count_instruction(self, sent: SentInstruction) -> SentInstruction:
        """Count a recent instruction, tried or not, and return it."""
        self.recent_instructions[sent.client] += 1
        return sent

    @contextmanager
    def catch_fault(self) -> Iterator[None]:
        """Record an exception, so that it hides neither the other findings nor the other checks."""
        try:
            yield
        except Exception as error:  # noqa: BLE001 - it becomes a warning
            self.faults[str(error) if isinstance(error, YakujoError) else describe_error(error)] += 1

    def add(self, client: str, change: Change, cause: str, example: str, count: int = 1) -> None:
        """Count messages or instructions. cause: the same for all that one remedy cures."""
        self._causes.setdefault((client, change), Counter())[cause] += count
        self._examples.setdefault((client, change, cause), example)

    def has_changes(self, client: str) -> bool:
        """Return whether any of a client's work would fare otherwise now."""
        return any((client, change) in self._causes for change in Change)

    def get_coverage(self, client: str) -> ClientCoverage:
        """Return a client's counts."""
        return ClientCoverage(
            client=client,
            messages_tried=self.messages[client],
            # The first releases' stores do not show which messages were only recorded, until they are tried.
            messages=max(self.recent_messages[client], self.messages[client]),
            instructions_tried=self.instructions[client],
            instructions=self.recent_instructions[client],
        )

    def iter_warnings(self) -> Iterator[str]:
        """Yield a text for each client and change, with the most frequent causes first."""
        for (client, change), causes in self._causes.items():
            tried = (self.instructions if change is Change.HELD else self.messages)[client]
            counts = f"{causes.total()} of {tried} recent {change.work}"
            sentences = [f"client {client}: {counts} would now be {change.effect}"]
            for cause, count in causes.most_common(CAUSES_MAX):
                sentences.append(f"{count} like {self._examples[client, change, cause].rstrip('.')}")
            if len(causes) > CAUSES_MAX:
                sentences.append(f"Further causes: {len(causes) - CAUSES_MAX}")
            yield ". ".join([*sentences, change.advice])
