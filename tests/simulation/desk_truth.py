"""The truth that instructions are compared with: what two firms traded, and their desks' habits."""

from dataclasses import dataclass, fields, replace
from datetime import date, timedelta
from decimal import Decimal
from random import Random
from typing import NamedTuple

from stdnum import isin

LARGE_FUND, SMALL_FUND = "D1", "D2"
CORRECTIONS = ("price", "commission", "quantity", "date", "split")
REBOOKINGS = ("rebook", "rebook-price", "rebook-order", "rebook-security")
SECOND_TRADES = ("second", "second-slice", "second-size")
"""An equal trade under another order, an equal one under the same order, and a smaller one."""
RENAMINGS = ("rename-broker", "rename-manager")
"""A desk sends its trade again under new references."""
SLOPPY = ("new-first", "new-only")
TAG = r"Q\d{6}Z"
"""Begins each reference of a conversation, and follows the country in each of its ISINs."""


class Amounts(NamedTuple):
    """A fund's amounts in yen."""

    gross: int
    commission: int
    tax: int
    net: int


@dataclass(frozen=True)
class Block:
    """A block trade as both firms' books have it. buys: the manager does. rate: in basis points."""

    isin: str
    order: str
    buys: bool
    trade_date: date
    settlement_date: date
    funds: dict[str, int]
    price: int | Decimal = 1500
    rate: int = 10

    @property
    def quantity(self) -> int:
        """The sum of its funds."""
        return sum(self.funds.values())

    def calculate(self, fund: str | None) -> Amounts:
        """Calculate the amounts of a fund, or of the whole block."""
        gross = int(self.funds.get(fund, self.quantity) * self.price)
        commission = gross * self.rate // 10_000
        tax = commission // 10
        return Amounts(gross, commission, tax, gross + (commission + tax) * (1 if self.buys else -1))

    def change(self, event: str, tag: str, number: int) -> "Block":
        """Return the block that an event leaves or adds. number: of the event, for a new order."""
        large, small = self.funds[LARGE_FUND], self.funds.get(SMALL_FUND, 10)
        price, order = {"price": self.price + 5}, {"order": f"{tag}O{number}"}
        less = {"funds": self.funds | {LARGE_FUND: large - 200}}
        changes = {
            "price": price,
            "commission": {"rate": self.rate - 2},
            "quantity": less,
            "date": {"settlement_date": self.settlement_date + timedelta(days=1)},
            "split": {
                "funds": {LARGE_FUND: large - 290, SMALL_FUND: small + 290 - 10 * (len(self.funds) == 1)}
            },
            "rebook-price": price,
            "rebook-order": price | order,
            "rebook-security": {"isin": build_isin(tag, number)},
            "second": order,
            "second-size": less | order,
        }
        return replace(self, **changes.get(event, {}))


def build_isin(tag: str, number: int) -> str:
    """Build one of a conversation's own ISINs."""
    return f"JP{tag}{number}{isin.calc_check_digit(f'JP{tag}{number}')}"


def name_fund(quantity: int) -> str:
    """Return the fund that has such a quantity: a broker's instruction need not name it."""
    return LARGE_FUND if quantity >= 2000 else SMALL_FUND


@dataclass(frozen=True)
class Habits:
    """The events of one conversation after its first trade, and how its desks and custodians behave.

    notice, confirmation: the broker's messages for a block and for its funds. allocation: the manager's;
    "J-split" has no amounts, and with "none" it only affirms. links: what messages cite: "allocation" and
    order, "order", or "none". first: the desk that states funds first.
    broker_corrects, manager_corrects: "replace", "cancel-first", "new-first", "new-only", which never
    cancels, or "consent", which leaves corrections to the other desk.
    answers: desks answer after each "message", after the other's "turn", or after the whole "event".
    custodian: confirms a cancellation at once ("prompt"), when the next event has begun ("lags"), or at the
    end ("slow"); or it "denies" or "ignores" it.
    """

    number: int
    events: tuple[str, ...]
    notice: str = "none"
    confirmation: str = "AS"
    allocation: str = "J"
    links: str = "allocation"
    first: str = "manager"
    broker_corrects: str = "replace"
    manager_corrects: str = "replace"
    answers: str = "turn"
    custodian: str = "prompt"
    funds: int = 1
    buys: bool = True

    @property
    def tag(self) -> str:
        """See TAG."""
        return f"Q{self.number:06}Z"

    @property
    def is_standard(self) -> bool:
        """Whether both desks replace a message, or cancel it before they send another."""
        return {self.broker_corrects, self.manager_corrects, *self.events}.isdisjoint(SLOPPY + RENAMINGS)

    @property
    def is_plain_second(self) -> bool:
        """Whether there are only further trades, each with its own allocation."""
        events = set(self.events) - {"resend"}
        return bool(events) and events <= set(SECOND_TRADES) and self.allocation != "none"

    def open_block(self, day: date) -> Block:
        """Return the first trade."""
        funds = {LARGE_FUND: 4000, SMALL_FUND: 600} if self.funds == 2 else {LARGE_FUND: 4000}
        return Block(build_isin(self.tag, 0), f"{self.tag}O0", self.buys, day, day + timedelta(days=5), funds)

    def __str__(self) -> str:
        habits = (f"{one.name}={getattr(self, one.name)}" for one in fields(self)[2:])
        return f"{self.number}: {', '.join(self.events)}; {' '.join(habits)}"


def draw_habits(number: int) -> Habits:
    """Draw the conversation with this number. The mix is chosen to find faults, and is no market's."""
    chance = Random(f"desks {number}")
    pick = chance.choice
    kinds = (CORRECTIONS, REBOOKINGS, SECOND_TRADES, ("bust",), ("resend",))
    events = [pick(one) for one in chance.choices(kinds, (10, 4, 4, 2, 1), k=pick((1, 1, 2, 2, 3)))]
    if "bust" in events:  # only a further trade can follow
        del events[events.index("bust") + 1 :]
        events += [pick(SECOND_TRADES)] * (chance.random() < 0.25)
    notice, confirmation = pick(_BROKERS)
    allocation = pick(("J", "J-split", "none", "CSV", "MT514", "setr"))
    corrects = [pick(("replace", "cancel-first")), pick(("replace", "cancel-first", "consent"))]
    sloppiness = chance.random()
    if sloppiness < 0.06:
        events.insert(0, RENAMINGS[allocation != "none" and pick((0, 1))])
    elif sloppiness < 0.35:
        corrects[allocation != "none" and pick((0, 0, 1))] = pick(SLOPPY)
    if allocation in ("none", "J-split") and confirmation == "setr":
        confirmation = "AS"  # a setr.027 cannot be affirmed over FIX by its block's reference
    if allocation == "none":
        corrects[1] = "consent"
        notice, confirmation = pick([one for one in _BROKERS if one[0] in ("8", "AS") or one[1] == "AS"])
    by_fund = confirmation in ("AK", "MT515")  # without a link, nothing says that funds are of one block
    return Habits(
        number,
        tuple(events),
        notice,
        confirmation,
        allocation,
        links=pick(("allocation", "allocation", "order", *["none"] * (not by_fund))),
        first=pick(("manager", "manager", "broker")),
        broker_corrects=corrects[0],
        manager_corrects=corrects[1],
        answers=pick(("message", "turn", "turn", "event")),
        custodian=pick(("prompt",) * 4 + ("lags", "lags", "slow", "slow", "denies", "ignores")),
        funds=pick((1, 2)),
        buys=chance.random() < 0.6,
    )


_BROKERS = (
    ("8", "AK"),
    ("AS", "AK"),
    ("none", "AK"),
    ("none", "AS"),
    ("none", "AS"),
    ("MT513", "MT515"),
    ("none", "MT515"),
    ("none", "setr"),
)
