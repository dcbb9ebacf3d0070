"""The options of all benchmarks. The command line checks their ranges, and which benchmark accepts which."""

from dataclasses import dataclass
from pathlib import Path

QUICK_MESSAGES, WARM_UP_MESSAGES = 20, 100


@dataclass(frozen=True, slots=True)
class BenchOptions:
    """The options of `yakujo bench`, under the same names. None: the benchmark's own default."""

    runs: int = 5
    quick: bool = False
    directory: Path | None = None
    messages: int = 500
    funds: int = 10
    members: int | None = None
    processes: int | None = None
    older: int | None = None
    beside: Path | None = None
    days: int = 100
    pairs: int = 10_000
    seed: int = 1
    minutes: float = 60.0
    trades: float = 0.5
    table: Path = Path("yakujo-soak.csv")

    @property
    def rounds(self) -> int:
        """The number of times that each figure is measured."""
        return 1 if self.quick else self.runs

    @property
    def round_messages(self) -> int:
        """The number of messages that a node processes in a round."""
        return QUICK_MESSAGES if self.quick else self.messages

    @property
    def warm_up_messages(self) -> int:
        """The number of messages that a node processes before it is timed."""
        return QUICK_MESSAGES if self.quick else WARM_UP_MESSAGES
