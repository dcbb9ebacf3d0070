"""An order that is booked in blocks, for a broker that confirms, accepts or leaves it to the calculation."""

from canonical.contracts import NEWEST
from scenes.trading.order_desks import BOTH, Desks, nets
from scenes.trading.trades import BROKER, INVESTOR

ACCEPTING = {"agreeing": {"confirm_by_acceptance": True}}
CALCULATED = {
    "currency": "USD",
    "commission": {"tariffs": [{"bands": [{"per_share": "0.01"}]}]},
    "agreeing": {"auto_affirm": True, "confirm_by_calculation": True},
}
RULES = {"acceptance": ACCEPTING, "calculation": CALCULATED, "confirmations": {}}
HALF, MOVED = {"F1": 300, "F2": 200}, {"F1": 300, "F3": 700}
FIRST, SECOND = nets(BOTH, "10.25"), nets(HALF, "10.55")
"""1,000 at 10.25 and 500 at 10.55 are an order of 1,500 at 10.35."""


class Order(Desks):
    """A broker whose blocks are confirmed in one of three ways."""

    def __init__(self, style: str, contract: str = NEWEST) -> None:
        super().__init__(contract, **RULES[style])
        self.style = style

    def allocate(self, *figures, **words):
        """Send a J, with amounts unless the rules calculate them."""
        return super().allocate(*figures, amounts=self.style != "calculation", **words)

    def answer(self, name, funds, price):
        """Do what the broker does about an allocation."""
        if self.style == "confirmations":
            return self.confirm(funds, price, "a", name, f"K{name}")
        return self.accept(name)

    def book(self, name, funds, price, orders="a", **words):
        """Allocate a block, and let the broker answer."""
        self.allocate(funds, price, orders, name, **words)
        return self.answer(name, funds, price)

    def consent(self, reference, sender=INVESTOR, *, agreed=True):
        """Answer a request."""
        return self.send(sender, "change_response", f"Y{reference}", answers=reference, agreed=agreed)

    @property
    def requested(self) -> int:
        """The number of trades that wait for a consent."""
        return sum(one == "CREQ" for one in {each.trade: each.status for each in self.results}.values())


def split(style: str, orders: str = "a") -> Order:
    """Return the desks after an order is agreed in two blocks."""
    desks = Order(style)
    desks.fill(quantity=1500, price="10.35")
    desks.book("J", BOTH, "10.25", orders)
    desks.book("L", HALF, "10.55", orders)
    check(desks, FIRST + SECOND)
    return desks


def check(desks: Order, agreed: list) -> None:
    """Check the agreed amounts, and that nothing is open, rejected or requested."""
    assert (desks.agreed, desks.still_open, desks.rejections, desks.requested) == (sorted(agreed), [], [], 0)


def cancelled(style: str) -> Order:
    """Return the desks after both have cancelled an agreed order of one block."""
    desks = Order(style)
    desks.fill()
    desks.book("J", BOTH, "10")
    desks.withdraw()
    assert desks.consent("XJ", BROKER) == "CANA"
    check(desks, [])
    return desks
