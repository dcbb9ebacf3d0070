"""Seeded days of distinct trades whose funds, quantities and prices come from a few round values."""

from collections.abc import Callable
from decimal import Decimal
from functools import partial
from random import Random
from typing import NamedTuple

from scenes.trading.order_desks import Desks, nets
from scenes.trading.trades import BROKER

from canonical.contracts import NEWEST

BROKER_STYLES = ("block", "singles", "fund blocks", "running totals")
MANAGER_STYLES = ("block", "fund blocks", "affirms")
NEAR = Decimal("0.004")  # more than a rounded average
_PRICE, _AMOUNT = (
    {"code": "MNMX", "below": one, "above": one, "holds": "broker"} for one in ("0.005", "5000")
)
TOLERANT = {
    "compare": {"block": {"price": _PRICE}, "fund": {"price": _PRICE, "net": _AMOUNT, "gross": _AMOUNT}}
}


class Habits(NamedTuple):
    """How the two firms state a trade. reports: the broker also sends its order's execution report."""

    broker: str
    manager: str
    broker_order: bool = False
    manager_order: bool = False
    cites: bool = False
    reports: bool = False


class RoundTrade(NamedTuple):
    """A trade. gap: the broker's price less the asset manager's."""

    name: str
    funds: dict[str, int]
    price: str
    habits: Habits
    gap: Decimal = Decimal(0)

    @property
    def broker_price(self) -> str:
        """The price that the broker states."""
        return str(Decimal(self.price) + self.gap) if self.gap else self.price


def draw_habits(chance: Random) -> Habits:
    """Draw a house style for each firm."""
    broker = chance.choice(BROKER_STYLES)
    # An affirmed block of one fund is a whole trade.
    manager = chance.choice(MANAGER_STYLES[:-1] if broker == "fund blocks" else MANAGER_STYLES)
    broker_order, manager_order, cites, reports = (chance.random() < one for one in (0.5, 0.5, 0.25, 0.25))
    cites, reports = cites and manager != "fund blocks", reports and broker_order
    return Habits(broker, manager, broker_order, manager_order, cites, reports)


def draw_day(seed: int) -> list[RoundTrade]:
    """Draw up to five trades. Odd seeds mix the styles, and every third has prices within a tolerance."""
    chance, trades = Random(seed), list[RoundTrade]()
    habits = draw_habits(chance)
    for name in "abcde"[: chance.randint(2, 5)]:
        codes = sorted(chance.sample(("F1", "F2", "F3"), chance.choice((1, 2, 2, 3))))
        funds, price = {one: chance.choice((500, 1000)) for one in codes}, chance.choice(("10", "11", "12"))
        habits = draw_habits(chance) if seed % 2 else habits
        new = RoundTrade(name, funds, price, habits, NEAR * (seed % 3 == 0))
        if all(are_distinct(new, one) for one in trades):
            trades.append(new)
    return trades


def are_distinct(one: RoundTrade, other: RoundTrade) -> bool:
    """Return whether each message of two trades says which it is about, or either choice ends alike."""
    if one.price != other.price:
        return True
    # An execution report has only the total.
    has_reports = one.habits.reports or other.habits.reports
    if one.funds == other.funds or (has_reports and sum(one.funds.values()) == sum(other.funds.values())):
        return False
    # An equal line can go to either trade, unless a later reference or affirmation excludes that.
    is_free = one.habits == other.habits and not has_reports and one.habits.manager != "affirms"
    return is_free or one.funds.items().isdisjoint(other.funds.items())


def _list_manager_steps(desks: Desks, trade: RoundTrade) -> list[Callable]:
    name, funds, price, habits, _ = trade
    order = name * habits.manager_order
    if habits.manager != "fund blocks":
        return [lambda: desks.allocate(funds, price, order, f"J{name}", amounts=habits.manager == "block")]
    return [
        lambda one=one: desks.allocate(dict([one]), price, order, f"J{name}{one[0]}") for one in funds.items()
    ]


def _list_broker_steps(desks: Desks, trade: RoundTrade) -> list[Callable]:
    """List the broker's messages. Each confirmation's step returns its reference."""
    (name, funds, _, habits, _), price, sent = trade, trade.broker_price, []
    order, cites = name * habits.broker_order, f"J{name}" * habits.cites

    def confirm(some: dict[str, int]) -> str:
        [fund, *_], reference = some, f"S{name}{''.join(some)}"
        if habits.broker == "singles":
            desks.confirm(some, price, order, cites, f"K{name}")
            return f"K{name}{fund}"
        if habits.broker != "running totals":
            desks.report(some, price, order, cites * (habits.broker == "block"), reference)
            return reference
        sent.append(some[fund])  # as a node passes on an MT515 with MAST
        links = [("broker_block", f"T{name}"), *(("client_order", one) for one in order)]
        line = f"{fund} {some[fund]} commission={Decimal(some[fund]) / 100} tax=0"
        words = {"quantity": str(sum(sent)), "price": price, "funds": [line], "block": False}
        desks.send(BROKER, "notice confirmation", reference, links, **words)
        return reference

    def report() -> None:
        desks.fill(name, sum(funds.values()), price)

    groups = [funds] if habits.broker == "block" else [dict([one]) for one in funds.items()]
    return [report] * habits.reports + [partial(confirm, one) for one in groups]


def play_day(trades: list[RoundTrade], seed: int, contract: str = NEWEST) -> Desks:
    """Send all messages of a day in a random order. A manager affirms only what it has allocated."""
    desks, chance = Desks(contract, **(TOLERANT if any(one.gap for one in trades) else {})), Random(seed)
    steps = [(step, one, False) for one in trades for step in _list_manager_steps(desks, one)]
    steps += [(step, one, True) for one in trades for step in _list_broker_steps(desks, one)]
    desks.held, allocated, unanswered = {}, set(), []
    while steps and not desks.held:
        step, trade, is_broker = steps.pop(chance.randrange(len(steps)))
        reference = step()
        if not is_broker:
            allocated.add(trade.name)
        elif reference and trade.habits.manager == "affirms":
            unanswered.append((reference, trade))
        steps += [(partial(desks.affirm, one), of, False) for one, of in unanswered if of.name in allocated]
        unanswered = [(one, of) for one, of in unanswered if of.name not in allocated]
    return desks


def find_fault(desks: Desks, trades: list[RoundTrade]) -> str | None:
    """Say what is wrong with a day's end, if anything."""
    if desks.held:
        return "held by the release check"
    if desks.rejections:
        return f"rejected: {desks.rejections[0]}"
    if desks.agreed != sorted(line for one in trades for line in nets(one.funds, one.broker_price)):
        return "not agreed"
    return f"open: {desks.still_open[0][0]}" if desks.still_open else None
