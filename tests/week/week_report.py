"""The outcome of a week: its straight-through rate, and the cause of each touch."""

import re
import textwrap
from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from datetime import date
from typing import NamedTuple

from week_traffic import Trade, Week

WIDTH = 80
NOT_INSTRUCTED = "its instructions wait for a person"
ASKS_PROVIDER = re.compile(r"\S+ has a rejection: .*?service provider[^;]*")


class Touch(NamedTuple):
    """Something that a person would have had to deal with. trade: None if it belongs to none."""

    trade: Trade | None
    text: str

    def __str__(self) -> str:
        return f"{self.trade.description if self.trade else 'no trade'} | {self.text}"


@dataclass
class Outcome:
    """The result of a week. touches: in their order. wrong: the wrong instructions. alarms: by key.

    cures: the offers that the firms accepted.
    curable: the trade dates on which a firm counts a cause that has a cure, by firm, counterparty and cause.
    objections: the references of the instructions that were rejected or unmatched, by the reason.
    unsettled: the sound trades that have not settled when the last one is due, each with the cause.
    """

    week: Week
    touches: list[Touch] = field(default_factory=list)
    wrong: list[str] = field(default_factory=list)
    alarms: dict[str, str] = field(default_factory=dict)
    cures: list[str] = field(default_factory=list)
    curable: dict[str, set[date]] = field(default_factory=lambda: defaultdict(set))
    instructions: int = 0
    violations: list[str] = field(default_factory=list)  # of other parties' standards, in what was delivered
    objections: dict[str, set[str]] = field(default_factory=lambda: defaultdict(set))
    unsettled: dict[Trade, str] = field(default_factory=dict)

    def group_by_cause(self, known: Mapping[str, str]) -> dict[str, list[Touch]]:
        """Group each sound trade's first touch, from which its later ones follow, and those of no trade.

        known: for each cause's name, a pattern for its touches. An unknown cause is named by its own text.
        """
        first, causes = {}, defaultdict(list)
        for touch in self.touches:
            if touch.trade is None or touch.trade.sound:
                first.setdefault(touch.trade or touch.text, touch)
        for touch in first.values():
            unknown = "UNKNOWN: " + re.sub(r"\w*\d[\w,./-]*", "#", touch.text)
            causes[
                next((name for name, pattern in known.items() if re.search(pattern, str(touch))), unknown)
            ].append(touch)
        return dict(sorted(causes.items(), key=lambda cause: -len(cause[1])))

    def list_unnoticed_breaks(self) -> list[Trade]:
        """List the real breaks that were shown to no firm."""
        noticed = {
            touch.trade for touch in self.touches if re.search("has a (queue item|rejection)", touch.text)
        }
        return [trade for trade in self.week.trades if not trade.sound and trade not in noticed]

    def list_provider_actions(self) -> list[str]:
        """List the rejections whose remedy is the provider's, and the provider's alarms."""
        asked = (found[0] for touch in self.touches if (found := ASKS_PROVIDER.match(touch.text)))
        return [*dict.fromkeys(asked), *(f"alarm: {text}" for text in self.alarms.values())]

    def format(self, known: Mapping[str, str]) -> str:
        """Format the report for a terminal."""
        return "\n".join(self._write_lines(self.group_by_cause(known)))

    def _write_lines(self, causes: Mapping[str, list[Touch]]) -> Iterator[str]:
        sound = [trade for trade in self.week.trades if trade.sound]
        untouched = len(set(sound) - {touch.trade for touch in self.touches})
        breaks = len(self.week.trades) - len(sound)
        yield f"The week of {self.week.days[0]}, with modelled traffic"
        yield f"Straight through: {untouched} of {len(sound)} sound trades, {untouched / len(sound):.1%}"
        monday = {name for one in self.week.messages if one.day == self.week.days[0] for name in one.trades}
        first = {trade for trade in sound if trade.reference in monday}
        yield f"On the first day: {len(first - {touch.trade for touch in self.touches})} of {len(first)}"
        yield f"Settled: {len(sound) - len(self.unsettled)} of {len(sound)} sound trades"
        yield f"Real breaks shown to a firm: {breaks - len(self.list_unnoticed_breaks())} of {breaks}"
        yield "\nCauses of a touch, each with its first example:"
        for name, touches in causes.items():
            yield wrap(name, f"{len(touches):4}  ")
            yield wrap(str(touches[0]), " " * 8)
        for title, lines in (
            ("Cures accepted", self.cures),
            (f"Wrong instructions, of {self.instructions}", self.wrong),
            (
                "Reasons of rejected or unmatched instructions",
                [f"{len(found)} x {text}" for text, found in self.objections.items()],
            ),
            (
                "Unsettled sound trades",
                [f"{trade.description}: {text}" for trade, text in self.unsettled.items()],
            ),
            ("The provider had to act after the set-up", self.list_provider_actions()),
        ):
            yield f"\n{title}: {len(lines)}"
            yield from (wrap(line, "    - ") for line in lines)


def wrap(text: str, first: str) -> str:
    return textwrap.fill(text, WIDTH, initial_indent=first, subsequent_indent=" " * len(first), max_lines=4)
