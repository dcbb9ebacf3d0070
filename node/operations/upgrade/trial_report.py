"""The counts and causes that a trial of recent work finds."""

from collections import Counter
from collections.abc import Iterator
from enum import Enum
from typing import Final

CAUSES_MAX: Final = 5  # named for one client and change


class Change(Enum):
    """A way in which work would fare otherwise now, with the texts around its causes."""

    REJECTED = ("messages", "rejected", "Check their trades, and have the client or its mapping corrected")
    READ_DIFFERENTLY = ("messages", "read differently", "Ask the client which reading is right")
    HELD = ("instructions", "held", "Those are sent already, but new ones like them will wait")

    def __init__(self, work: str, effect: str, advice: str) -> None:
        self.work, self.effect, self.advice = work, effect, advice


class TrialReport:
    """Collects a trial's results. messages, instructions: how many were tried, by client."""

    def __init__(self) -> None:
        self.messages, self.instructions = Counter[str](), Counter[str]()
        self._causes = dict[tuple[str, Change], Counter[str]]()
        self._examples = dict[tuple[str, Change, str], str]()

    def add(self, client: str, change: Change, cause: str, example: str) -> None:
        """Count one message or instruction. cause: the same for all that one remedy cures."""
        self._causes.setdefault((client, change), Counter())[cause] += 1
        self._examples.setdefault((client, change, cause), example)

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
