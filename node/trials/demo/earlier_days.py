"""The script of the demo's earlier days: who sends what at which time, and which trades fail to settle.

Each asset manager has its own habits, so that the reports have something to show.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from datetime import date, datetime
from itertools import count
from random import Random
from typing import Final, NamedTuple

from node.trials.demo import native_messages
from node.trials.demo.dates import TradeDates, in_tokyo
from node.trials.demo.figures import DemoFigures, with_extra_charges
from node.trials.demo.market import MANAGER_A, MANAGER_B, MANAGER_C, MANAGER_E, MANAGER_F, DemoFirm
from node.trials.demo.native_messages import BrokerReporting, DemoMessage
from node.trials.demo.random_trades import DemoTradeGenerator
from node.trials.demo.scenario import ExpectedAnswers, ScenarioBlock
from node.trials.demo.stories import MISMATCHES

FUNDS_MAX: Final = 2
TRADES_MIN, TRADES_MAX = 10, 14  # a day
FAILING: Final = 0.08  # the share of trades that settle a day late
OVERNIGHT: Final = 0.25  # the share of breaks that are corrected on the next day
_FIRST_NUMBER: Final = 200_001  # above the numbers of the latest day


class ManagerHabits(NamedTuple):
    """How an asset manager works. late, breaks: shares of its trades. causes: keys of MISMATCHES."""

    manager: DemoFirm
    late: float
    breaks: float
    causes: tuple[str, ...]


HABITS: Final = (
    ManagerHabits(MANAGER_A, 0.1, 0.2, ("consumption tax", "consumption tax", "commission")),
    ManagerHabits(MANAGER_B, 0.2, 0.45, ("commission", "commission", "commission", "price", "net, by a fee")),
    ManagerHabits(MANAGER_C, 0.0, 0.1, ("quantity", "price")),
    ManagerHabits(MANAGER_E, 0.4, 0.1, ("net, by a fee",)),
    ManagerHabits(MANAGER_F, 0.0, 0.03, ("commission",)),
)


@dataclass(slots=True)
class TimedStep:
    """The messages that the firms send at one moment. opens: the business day that begins with it."""

    at: datetime
    opens: date | None = None
    messages: list[DemoMessage] = field(default_factory=list)


class PageCorrection(NamedTuple):
    """A wrong commission that the broker's clerk corrects on the page. is_approved: else it still waits."""

    at: datetime
    block: ScenarioBlock
    is_approved: bool


@dataclass(slots=True)
class EarlierDays:
    """All that happens before the latest day's trades. The last step opens the latest day.

    failing: the trades that settle a day late, and `unsettled` those that still fail.
    """

    steps: list[TimedStep] = field(default_factory=list)
    blocks: list[ScenarioBlock] = field(default_factory=list)
    corrections: list[PageCorrection] = field(default_factory=list)
    failing: list[DemoFigures] = field(default_factory=list)
    unsettled: list[DemoFigures] = field(default_factory=list)


def script_earlier_days(days: Sequence[TradeDates], seed: int, *, pages: bool) -> EarlierDays:
    """Script all days but the last. pages: whether the broker's staff can act on the page."""
    script = _Script(Random(seed), days)  # noqa: S311 - reproducible test data
    for number, dates in enumerate(days[:-1]):
        script.add_day(dates, *script.found.steps[3 * number : 3 * number + 4])
    script.add_open_items(days[:-1])
    for dates in days[-2::-3] if pages else ():
        script.add_page_correction(dates, is_approved=dates != days[-2])
    return script.found


class _Script:
    """Builds EarlierDays. A day has three steps: the broker's reports, prompt answers and late ones."""

    def __init__(self, random: Random, days: Sequence[TradeDates]) -> None:
        self._random = random
        self._generator = DemoTradeGenerator(random, funds_max=FUNDS_MAX)
        self._numbers = count(_FIRST_NUMBER)
        self.found = EarlierDays()
        for day, _ in days[:-1]:
            self.found.steps += (
                TimedStep(in_tokyo(day, 15, random.uniform(31, 35)), opens=day),
                TimedStep(in_tokyo(day, 15, random.uniform(38, 56))),
                TimedStep(in_tokyo(day, 16, random.uniform(10, 75))),
            )
        self.found.steps.append(TimedStep(in_tokyo(days[-1].traded, 9), opens=days[-1].traded))

    def add_day(self, dates: TradeDates, *steps: TimedStep) -> None:
        """Script trades that are all agreed in the end. steps: the day's three, and the next day's first."""
        reported, prompt, late, next_day = steps
        others = self._random.choices(HABITS, k=self._random.randint(TRADES_MIN, TRADES_MAX) - len(HABITS))
        for habits in (*HABITS, *others):
            block, figures = self._new_trade(habits.manager, dates)
            answered = late if self._random.random() < habits.late else prompt
            if self._random.random() < habits.breaks:
                is_overnight = answered is late or self._random.random() < OVERNIGHT
                wrong = MISMATCHES[self._random.choice(habits.causes)](figures)
                when = reported, answered, next_day if is_overnight else late
                self._add_break(block, habits.manager, (figures, wrong), when)
            else:
                self._send(block, reported, _report(block, habits.manager, figures), "matched")
                self._send(block, answered, _allocation(block, habits.manager, figures), "matched")
            block.agreed = figures
            if self._random.random() < FAILING:
                self.found.failing.append(figures)

    def add_open_items(self, days: Sequence[TradeDates]) -> None:
        """Script what is left for the work queue: breaks, one-sided trades and a settlement fail."""
        items = ((MANAGER_A, "commission"), (MANAGER_B, "price"), (MANAGER_A, ""), (MANAGER_A, "fail"))
        for dates, (manager, cause) in zip(reversed(days), items, strict=False):
            block, figures = self._new_trade(manager, dates)
            reported, prompt = self._steps_of(dates)[:2]
            final = "matched" if cause == "fail" else "mismatched" if cause else ""
            self._send(block, reported, _report(block, manager, figures), final)
            if cause == "fail":
                block.agreed = figures
                self.found.unsettled.append(figures)
            if cause:
                theirs = figures if cause == "fail" else MISMATCHES[cause](figures)
                self._send(block, prompt, _allocation(block, manager, theirs), final)
                block.figures.append(theirs)

    def add_page_correction(self, dates: TradeDates, *, is_approved: bool) -> None:
        """Script a trade whose commission the broker's clerk corrects, subject to approval."""
        block, figures = self._new_trade(MANAGER_A, dates)
        reported, prompt, late = self._steps_of(dates)
        wrong = with_extra_charges(figures, commission=100)
        self._send(block, reported, _report(block, MANAGER_A, wrong), "")
        self._send(
            block, prompt, _allocation(block, MANAGER_A, figures), "matched" if is_approved else "mismatched"
        )
        block.agreed = figures if is_approved else None
        block.figures.append(wrong)
        self.found.corrections.append(PageCorrection(late.at, block, is_approved))

    def _steps_of(self, dates: TradeDates) -> list[TimedStep]:
        return [step for step in self.found.steps if step.at.date() == dates.traded]

    def _new_trade(self, manager: DemoFirm, dates: TradeDates) -> tuple[ScenarioBlock, DemoFigures]:
        block = ScenarioBlock(next(self._numbers), manager.client, "earlier")
        figures = replace(
            self._generator.figures(manager, order=_reference(block, manager, "N")), dates=dates
        )
        block.figures.append(figures)
        self.found.blocks.append(block)
        return block, figures

    def _add_break(
        self,
        block: ScenarioBlock,
        manager: DemoFirm,
        figures: tuple[DemoFigures, DemoFigures],
        when: tuple[TimedStep, TimedStep, TimedStep],
    ) -> None:
        """Script a break and its correction. figures: the right ones, and the wrong ones.

        Managers A and C correct their own mistakes. The others' demo systems cannot, so the broker errs.
        """
        (right, wrong), (reported, answered, corrected) = figures, when
        if manager in (MANAGER_A, MANAGER_C):
            self._send(block, reported, _report(block, manager, right), "matched")
            first, second = _allocation(block, manager, wrong), _allocation(block, manager, right, "R")
            self._send(block, answered, first, "")
        else:
            first, second = _report(block, manager, wrong), _report(block, manager, right, "R")
            self._send(block, reported, first, "")
            self._send(block, answered, _allocation(block, manager, right), "matched")
        self._send(block, corrected, native_messages.mark_as_replacement(second, first.reference), "matched")
        block.figures.append(wrong)

    @staticmethod
    def _send(block: ScenarioBlock, step: TimedStep, message: DemoMessage, final: str) -> None:
        step.messages.append(message)
        block.expected.append(ExpectedAnswers(message.client, message.reference, final=final, passing=True))


def _report(block: ScenarioBlock, manager: DemoFirm, figures: DemoFigures, suffix: str = "") -> DemoMessage:
    reference = _reference(block, manager, "B") + suffix
    return native_messages.build_broker_messages(BrokerReporting.REPORT, reference, manager, figures)[0]


def _allocation(
    block: ScenarioBlock, manager: DemoFirm, figures: DemoFigures, suffix: str = ""
) -> DemoMessage:
    return native_messages.build_investor_message(_reference(block, manager, "I") + suffix, manager, figures)


def _reference(block: ScenarioBlock, manager: DemoFirm, kind: str) -> str:
    return f"X{manager.letter}-{kind}{block.number}"
