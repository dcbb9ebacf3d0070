"""The habits of two firms that trade for three days. To add one, give it a row, and read it where it acts."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from random import Random
from typing import NamedTuple

from desk_truth import Habits

AFFIRMING = ("J-split", "MT514")
_REPORTING = ("AK", "AS", "J42")


@dataclass(frozen=True)
class DayHabits:
    """One story's firms. desks: their formats and ways of correcting. awkward: those that are not plain."""

    desks: Habits
    awkward: Mapping[str, str]

    def __getitem__(self, name: str) -> str:
        return self.awkward.get(name, HABITS[name].values[0])

    @property
    def sends_fills(self) -> bool:
        """Whether the broker sends execution reports."""
        return self.desks.confirmation in _REPORTING and self["fills"] != "none"

    def uses(self, *kinds: str) -> bool:
        """Return whether either firm states its funds in one of these messages."""
        return self.desks.confirmation in kinds or self.desks.allocation in kinds

    def list_labels(self) -> list[str]:
        """List the formats and the awkward habits, as the summary counts them."""
        formats = f"broker={self.desks.confirmation}", f"manager={self.desks.allocation}"
        return [*formats, *(f"{name}={value}" for name, value in self.awkward.items())]


class Habit(NamedTuple):
    """A way in which firms differ. values: the plain one first. applies: whether their formats have it."""

    meaning: str
    values: tuple[str, ...]
    applies: Callable[[DayHabits], bool] = lambda _: True


def _sends_fills(habits: DayHabits) -> bool:
    return habits.sends_fills


HABITS: Mapping[str, Habit] = {
    "fills": Habit(
        "which fills a FIX broker sends",
        ("all", "some", "none"),
        lambda one: one.desks.confirmation in _REPORTING,
    ),
    "broker-messages": Habit("ConfirmID, AllocReportID, AllocID, SEME, TxId", ("unique", "daily")),
    "manager-messages": Habit("AllocID, SEME, TxId, a table's trade number", ("unique", "daily")),
    "amendment": Habit(
        "the trade number of a table's change",
        ("new", "kept"),
        lambda one: one.uses("CSV"),
    ),
    "mt-blocks": Habit("MAST", ("unique", "daily", "missing"), lambda one: one.uses("MT514", "MT515")),
    "iso-blocks": Habit("BlckId", ("unique", "daily"), lambda one: one.uses("setr")),
    "rows": Habit(
        "IndividualAllocID, IndvAllcnId, a table's row number",
        ("missing", "unique", "daily"),
        lambda one: one.uses("AS", "J", "J-split", "setr", "CSV"),
    ),
    "client-orders": Habit(
        "ClOrdID; if missing, only execution reports have it", ("unique", "daily", "missing")
    ),
    "broker-orders": Habit("OrderID; if missing, it is NONE", ("unique", "daily", "missing"), _sends_fills),
    "executions": Habit("ExecID", ("unique", "daily"), _sends_fills),
    "cancel-date": Habit("the trade date in a cancellation or affirmation", ("trade", "sending")),
    "bust-date": Habit("TradeDate in a bust or correction", ("trade", "sending", "missing"), _sends_fills),
    "bust-order": Habit(
        "the order's numbers in a bust or correction",
        ("same", "new-ClOrdID", "no-ClOrdID", "both-new"),
        _sends_fills,
    ),
    "bust-quantity": Habit("LastQty and LastPx in a bust", ("repeated", "zero"), _sends_fills),
    "order-end": Habit(
        "how an order ends",
        ("filled", "done-for-day", "cancelled", "reduced", "unreported"),
        _sends_fills,
    ),
    "cited-order": Habit(
        "the ClOrdID that bookings and busts cite after the order was cancelled or reduced",
        ("first", "latest"),
        lambda one: one["order-end"] in ("cancelled", "reduced"),
    ),
    "order-life": Habit("whether an order goes on the next day", ("one-day", "two-days"), _sends_fills),
    "trade-date": Habit(
        "whether a trade date is corrected to the next day",
        ("right", "corrected"),
        lambda one: not one.sends_fills and one.desks.notice == "none",
    ),
    "mishap": Habit(
        "why the manager's first correction is not applied, before the broker confirms the old figures",
        ("none", "mistyped-reference", "missing-column", "late-code", "overtakes"),
        lambda one: (
            one.desks.allocation not in AFFIRMING and not one.sends_fills and one.desks.notice == "none"
        ),
    ),
    "resends": Habit("when messages are sent again", ("never", "same-day", "next-day")),
}


def draw_day_habits(number: int, only: Mapping[str, str] | None = None) -> DayHabits:
    """Draw the story with this number. The mix is chosen to find faults, and is no market's.

    only: the habits that may be awkward, each with its value, or with "" to draw it as usual.
    """
    chance = Random(f"days {number}")
    pick, share = chance.choice, chance.choice((0.1, 0.2, 0.3))
    confirmation = pick(("AK", "AK", "AS", "J42", "J42", "MT515", "setr"))
    # A setr.027 cannot be affirmed over FIX by its block's reference.
    allocation = pick(("J", "J", "J42", "CSV", "CSV", "setr", *AFFIRMING * (confirmation != "setr")))
    links = pick(("allocation", "order", "order"))
    desks = Habits(
        number,
        (),
        notice=pick(("none", "MT513")) if confirmation == "MT515" else "none",
        confirmation=confirmation,
        allocation=allocation,
        links=links,
        first="manager" if links == "allocation" else pick(("manager", "broker")),
        broker_corrects=pick(("replace", "replace", "cancel-first")),
        manager_corrects=pick(("replace", "replace", "cancel-first")),
        funds=pick((1, 1, 2)),
        buys=chance.random() < 0.6,
    )
    habits = DayHabits(desks, {})
    # Some faults need many habits at once: only both firms together can change an agreed trade, for example.
    focus = pick(("", "", "", "references", "reports", "reports"))
    for name, habit in HABITS.items():
        own = Random(f"days {number} {name}")  # a new habit leaves the others as they were
        is_focused = focus == "reports" and habit.applies is _sends_fills
        value = own.choice(habit.values[1:]) if own.random() < (0.6 if is_focused else share) else ""
        if focus == "references" and "daily" in habit.values:
            value = "daily"
        if only is not None:
            value = (only[name] or value) if name in only else ""
        if value in habit.values[1:] and habit.applies(habits):
            habits = DayHabits(desks, {**habits.awkward, name: value})
    return habits
