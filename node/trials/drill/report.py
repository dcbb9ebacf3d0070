"""A drill's parameters, its running log, and its report of events and invariants."""

import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from itertools import islice
from pathlib import Path

from node.trials.demo.report import ReportPart

DEVIATIONS_MAX = 50


class DrillEvent(ReportPart):
    """One line of a drill's log, with the seconds since the drill began."""

    seconds: float
    text: str


class DrillCheck(ReportPart):
    """An invariant that a drill checked. deviations: its violations. is_timed: it is a time limit."""

    text: str
    held: bool
    deviations: tuple[str, ...]
    is_timed: bool = False


class DrillReport(ReportPart):
    """The report of a drill run. skipped: why this machine cannot run it. folder: its files."""

    drill: str
    seed: int
    held: bool
    skipped: str | None
    events: tuple[DrillEvent, ...]
    promises: tuple[DrillCheck, ...]
    seconds: float
    folder: str | None


class DrillUnsupportedError(Exception):
    """This machine cannot run the drill; the message says what is missing."""


@dataclass(frozen=True, slots=True)
class DrillParameters:
    """The parameters of a drill run, with the drill's defaults filled in.

    folder: for all files. seconds: how long the fault lasts. count: its repetitions or size, in the drill's
    own unit. program: the folder of another release, if any. processes: per node.
    """

    folder: Path
    seed: int
    seconds: float
    count: int
    program: Path | None = None
    processes: int = 1


@dataclass(slots=True)
class DrillLog:
    """The events and checked invariants of a running drill. watcher: called with each new line."""

    watcher: Callable[[str], None] = lambda _: None
    events: list[DrillEvent] = field(default_factory=list)
    promises: list[DrillCheck] = field(default_factory=list)
    began: float = field(default_factory=time.monotonic)

    @property
    def seconds(self) -> float:
        """The seconds since the drill began."""
        return round(time.monotonic() - self.began, 1)

    def tell(self, text: str) -> None:
        """Record an event and pass it to the watcher."""
        self.events.append(DrillEvent(seconds=self.seconds, text=text))
        self.watcher(f"{self.seconds:6.1f} s  {text}")

    def check(self, text: str, deviations: Iterable[str], *, is_timed: bool = False) -> None:
        """Record the check of an invariant, which holds if there are no deviations."""
        found = tuple(islice(deviations, DEVIATIONS_MAX))
        self.promises.append(DrillCheck(text=text, held=not found, deviations=found, is_timed=is_timed))
        self.watcher(f"{self.seconds:6.1f} s  {'passed' if not found else 'FAILED'}: {text}")
        for deviation in found:
            self.watcher(f"            {deviation}")

    @property
    def all_held(self) -> bool:
        """Whether every checked invariant held; False if the drill checked none."""
        return bool(self.promises) and all(promise.held for promise in self.promises)
