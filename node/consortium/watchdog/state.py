"""The state of the nats-server's watchdog, shown by `yakujo status` and logged on each change."""

from collections.abc import Callable
from enum import StrEnum

import structlog
from pydantic import BaseModel, ConfigDict

from adapters.clock import epoch_seconds

log = structlog.get_logger(__name__)


class ServerCondition(StrEnum):
    """The nats-server's condition according to its watchdog.

    CHECKING: being verified, or just started. FENCED: kept stopped because it is damaged. RESYNCHRONISING:
    refilling the ledger from its peers. DISK_LOW: client input is paused.
    """

    WELL = "well"
    CHECKING = "checking"
    FENCED = "fenced"
    RESYNCHRONISING = "resynchronising"
    DISK_LOW = "disk low"
    NEEDS_A_PERSON = "needs a person"


GRAVE = {ServerCondition.FENCED, ServerCondition.NEEDS_A_PERSON, ServerCondition.DISK_LOW}


class WatchdogState(BaseModel):
    """A snapshot of the nats-server watchdog's state. word: the condition. text: its cause and remedy.

    since, written: when this state began and was last checked, in seconds since 1970. looks: the number of
    polls. fenced, resynchronised, restarted: how often each happened since the node started. sequence: the
    last one in the server's copy, if known. target: the sequence that a resynchronisation must reach.
    free_bytes, used_percent: of the ledger's fullest file system. replicas, failures_survived: the stream's
    replica count, and how many more hosts may fail before the ledger stops; None and 0 without a leader.
    """

    model_config = ConfigDict(frozen=True, extra="ignore")

    word: ServerCondition
    text: str
    since: float
    written: float
    looks: int = 0
    fenced: int = 0
    resynchronised: int = 0
    restarted: int = 0
    sequence: int | None = None
    target: int | None = None
    free_bytes: int | None = None
    used_percent: int | None = None
    replicas: int | None = None
    failures_survived: int | None = None


class WatchdogReport:
    """The watchdog's mutable record of conditions and counters, from which `state` is built."""

    def __init__(self, clock: Callable[[], float] = epoch_seconds) -> None:
        self._clock = clock
        self._word, self._text = ServerCondition.CHECKING, "not checked yet"
        self._since = clock()
        self._low: str | None = None
        self.looks = self.fenced = self.resynchronised = self.restarted = 0
        self.sequence: int | None = None
        self.target: int | None = None
        self.free_bytes: int | None = None
        self.used_percent: int | None = None

    @property
    def word(self) -> ServerCondition:
        """The server's own condition, regardless of disk space."""
        return self._word

    @property
    def state(self) -> WatchdogState:
        """An immutable snapshot. It shows a low disk unless the server's condition is more serious."""
        word, text = self._word, self._text
        if self._low is not None and word in {ServerCondition.WELL, ServerCondition.CHECKING}:
            word, text = ServerCondition.DISK_LOW, self._low
        return WatchdogState(
            word=word,
            text=text,
            since=self._since,
            written=self._clock(),
            looks=self.looks,
            fenced=self.fenced,
            resynchronised=self.resynchronised,
            restarted=self.restarted,
            sequence=self.sequence,
            target=self.target,
            free_bytes=self.free_bytes,
            used_percent=self.used_percent,
        )

    def say(self, word: ServerCondition, text: str) -> None:
        """Set the server's condition and its explanation. Log a new condition, or a grave one's new text."""
        shown = self.state.word
        changed = word is not self._word
        graver = word in GRAVE and text != self._text
        self._word, self._text = word, text
        self._note(shown)
        if changed or graver:
            tell = log.error if word in GRAVE else log.info
            tell("watchdog_server_state", state=word.value, text=text)

    def set_disk_low(self, low: str | None) -> None:
        """Record why the disk is low, or None if it is not, and log any change."""
        shown, was = self.state.word, self._low
        self._low = low
        self._note(shown)
        if (was is None) is not (low is None):
            tell = log.info if low is None else log.error
            tell("watchdog_disk_state", text=low or "disk space is available again: messages are accepted")

    def _note(self, shown: ServerCondition) -> None:
        if self.state.word is not shown:
            self._since = self._clock()


class ProblemTimer:
    """A timer of how long the same problem has been seen in consecutive polls."""

    def __init__(self) -> None:
        self._what: object = None
        self._since = 0.0

    def seconds(self, what: object, now: float) -> float:
        """Record the current problem `what`, and return how long it has lasted; 0.0 for None.

        now: seconds on a monotonic clock.
        """
        if what != self._what:
            self._what, self._since = what, now
        return 0.0 if what is None else now - self._since

    def end(self) -> None:
        """Forget the current problem, so that timing starts again."""
        self._what = None
