"""With --days, each number is a story of three days.

A story has a broker's true orders, fills, busts and corrections, and both
firms' bookings of them. Its formats and habits are drawn at random.

    # stories 0 to 1999: a line for each, and counts by failure and by habit
    scripts/simulate_desks --days 0 2000
    # one story, with its messages and what differs
    scripts/simulate_desks --days 20
    # the same stories with plain habits only
    scripts/simulate_desks --days 0 100 --habits
    # with ExecID as drawn, LastQty always 0, and all else plain
    scripts/simulate_desks --days 0 100 --habits executions bust-quantity=zero

Each story is played twice: one message at a time, and in bursts during which
the ledger orders nothing. Nobody answers a queue item. The command fails unless:

1. Nothing is instructed, changed or cancelled against what the node has
   received. A trade whose instructions end outdated or missing has a queue item.
2. Both plays end with the same live instructions, whatever was cancelled on the
   way. They may differ only for a trade without a failure that has a queue item
   in both, or whose instructions the burst visibly holds for a later message.
   If those have left one by one, they may visibly hold another trade there.

A trade is sound if both firms book its true figures, and follow each change. It
is touched if, in either play, one of its messages is rejected, it has a queue
item or a failure, or its instructions do not end as the truth.

Each 50 stories share a network. Its blocks group messages by firm, so a burst
can end otherwise when its story is played alone. Then repeat those 50, as in
`--days 100 50 --show '117: '`.

The habits, each with its plain value first:
"""

import time
from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from itertools import chain, groupby
from typing import NamedTuple

from day_checker import Fault, Trade, list_burst_differences
from day_habits import HABITS, DayHabits, draw_day_habits
from day_story import DayStory
from simulation import simulate
from simulation_plan import LONE, SimulationPlan

PER_NETWORK = 50
LISTED_MAX = 8
TWO_PROVIDERS = 3
DAYS_HELP = __doc__ + "".join(
    f"\n  {name}: {one.meaning}\n      {', '.join(one.values)}" for name, one in HABITS.items()
)


class DayVerdict(NamedTuple):
    """Both plays of a story."""

    single: DayStory
    burst: DayStory

    @property
    def number(self) -> int:
        """The story's seed."""
        return self.single.habits.desks.number

    @property
    def pairs(self) -> list[tuple[Trade, Trade]]:
        """Each trade, as played one by one and in bursts."""
        return list(zip(self.single.trades, self.burst.trades, strict=True))

    @property
    def faults(self) -> list[Fault]:
        """The failures of its trades, in either play."""
        found = {fault for trade in chain(*self.pairs) for fault in trade.faults}
        found |= {Fault.BURST for _ in list_burst_differences(self.pairs)}
        return [one for one in Fault if one in found]

    def count(self) -> Counter[str]:
        """Count the story, its failure, and its sound and touched trades."""
        counts = Counter(stories=1, failed=bool(self.faults))
        for single, burst in self.pairs:
            if single.is_booked and single.is_sound:
                is_touched = single.is_touched or burst.is_touched
                counts.update(sound=1, touched=is_touched)
                if not single.was_changed:
                    counts.update(unchanged=1, unchanged_touched=is_touched)
        return counts

    def __str__(self) -> str:
        counts, outcome = self.count(), "; ".join(self.faults) or "holds"
        touches = f"{counts['touched']} of {counts['sound']} sound trades touched"
        return f"{self.number}: {outcome}; {touches}; {' '.join(self.single.habits.list_labels())}"


class RunEndedError(Exception):
    """A node has stopped, or has broken a promise of every simulation."""


def search_days(numbers: range, only: Mapping[str, str] | None, show: str | None, *, providers: int) -> int:
    """Play and print stories. Return 1 if one has a failure. only: see `draw_day_habits`."""
    verdicts, has_ended, began = list[DayVerdict](), False, time.process_time()
    for _, part in groupby(numbers, lambda number: number // PER_NETWORK):
        group = [draw_day_habits(number, only) for number in part]
        try:
            played = play_days(group, providers=providers)
        except RunEndedError as error:
            played, has_ended = [], True
            print(f"{len(group)} stories from {group[0].desks.number} on are not judged: {error}", flush=True)
        for one in played:
            is_shown = len(numbers) == 1 or (show is not None and show in str(one))
            print(format_story(one) + "\n" if is_shown else one, flush=True)
        verdicts += played
    if len(numbers) > 1:
        print("", *format_summary(verdicts), f"{time.process_time() - began:.0f} s", sep="\n")
    return int(has_ended or any(one.faults for one in verdicts))


def play_days(stories: Sequence[DayHabits], *, providers: int = 1) -> list[DayVerdict]:
    """Play stories on one new network one by one, and on another in bursts."""
    plays, topology = [], LONE if providers == 1 else TWO_PROVIDERS
    for has_bursts in (False, True):
        story = simulate(
            SimulationPlan(
                0, (), topology=topology, has_only_desks=True, days=(*stories,), has_bursts=has_bursts
            )
        )
        if story.finding is not None:
            raise RunEndedError(f"{story.finding.check}: {story.finding.text}")
        plays.append(story.verdicts)
    return [DayVerdict(*both) for both in zip(*plays, strict=True)]


def format_story(verdict: DayVerdict) -> str:
    """Format both plays, and each trade's difference from the truth. References lose their tag."""
    lines = []
    for title, story in (("ONE BY ONE", verdict.single), ("IN BURSTS", verdict.burst)):
        lines += [f"STORY {verdict.number} {title}", *story.log]
        for trade in story.trades:
            lines += (f"{trade.name} is {one}" for one in sorted(trade.faults))
            lines += (f"{trade.name} has the outdated {one}" for one in trade.outdated.elements())
            lines += (f"{trade.name} lacks {one}" for one in trade.missing.elements())
        lines.append("")
    lines += (f"{one.name} is {Fault.BURST}" for one in list_burst_differences(verdict.pairs))
    return "\n".join([*lines, str(verdict)]).replace(verdict.single.habits.desks.tag, "")


def format_summary(verdicts: Sequence[DayVerdict]) -> Iterator[str]:
    """Count the stories with each failure, and then failures and touches for each format and habit."""
    for fault in Fault:
        found = [one for one in verdicts if fault in one.faults]
        simplest = sorted(found, key=lambda one: len(one.single.habits.awkward))[:LISTED_MAX]
        examples = f"  such as {' '.join(str(one.number) for one in simplest)}" * bool(found)
        yield f"{fault:44}{len(found):6}{examples}"
    rows = defaultdict[str, Counter[str]](Counter)
    for one in verdicts:
        habits = one.single.habits
        for label in (" all", *[" plain habits"] * (not habits.awkward), *habits.list_labels()):
            rows[label].update(one.count())
    yield f"\n{'':28}{'stories':>8}{'failed':>14}{'sound':>8}{'touched':>14}{'unchanged':>11}{'touched':>14}"
    for label, counts in sorted(rows.items()):
        cells = (
            f"{counts[whole]:{width}}{counts[part]:7}{counts[part] / (counts[whole] or 1):7.1%}"
            for whole, part, width in (
                ("stories", "failed", 8),
                ("sound", "touched", 8),
                ("unchanged", "unchanged_touched", 11),
            )
        )
        yield f"{label.strip():28}{''.join(cells)}"
