"""Whatever a broker's system accepts, an agreed trade is what the broker has executed, and is booked once."""

from decimal import Decimal
from random import Random

import pytest
from scenes.trading.order_desks import Desks
from scenes.trading.trades import BROKER


class Day:
    """Random messages about three orders. reports: each order's last reference, quantity and price."""

    def __init__(self, seed):
        self.desks, self.draw = Desks(agreeing={"confirm_by_acceptance": True}), Random(seed)
        self.reports, self.allocations = {}, {}

    def report(self, name):
        """Report, correct or bust an order."""
        order, figures = self.draw.choice("abc"), (self.draw.choice((200, 400)), self.draw.choice((10, 11)))
        links = [("client_order", order), ("broker_order", f"B{order}"), ("execution", name)]
        earlier = self.reports.get(order, [None])[0]
        if earlier and self.draw.random() < 0.2:
            if self.desks.send(BROKER, "cancellation", name, links, cancels=earlier) != "rejected":
                del self.reports[order]
            return
        words = {"quantity": str(figures[0]), "price": str(figures[1]), "replaces": earlier}
        if self.desks.send(BROKER, "notice", name, links, **words) != "rejected":
            self.reports[order] = (name, *figures)

    def allocate(self, name):
        """Send or replace an allocation, now and then too large. The broker accepts it, and may confirm."""
        draw = self.draw
        orders = draw.sample("abc", draw.choice((1, 1, 2, 3)))
        quantity, price = add_up([self.reports.get(one, ("", 200, 10)) for one in orders])
        funds = {draw.choice(("F1", "F3")): 100, "F2": quantity - draw.choice((100, 100, 100, 0))}
        earlier = draw.choice([None, *self.allocations, *self.allocations])
        named = orders if draw.random() < 0.8 else []
        if self.desks.allocate(funds, price, named, name, replaces=earlier) != "rejected":
            self.allocations.pop(earlier, None)
            self.allocations[name] = named
            if self.desks.accept(name) == "MAGR" and draw.random() < 0.2:
                self.desks.confirm(dict([*funds.items()][: draw.choice((1, 2))]), price, "", name, f"K{name}")

    def check(self):
        """Check each agreed trade without a pending request, and return how many there are."""
        last, booked = {one.trade: one for one in self.desks.results}, []
        agreed = [one for one in self.desks.records.values() if last[one.trade].status == "MAGR"]
        for record in agreed:
            cited = {one.reference for one in last[record.trade].block.sources}
            orders = [order for order, report in self.reports.items() if report[0] in cited]
            quantity, price = add_up([self.reports[one] for one in orders])
            assert sum(one.quantity for one in record.funds) == quantity
            assert {one.price.value for one in record.funds} == {Decimal(price)}
            named = {order for name in cited for order in self.allocations.get(name, ())}
            assert not named or named & set(orders)
            booked += orders
        assert len(booked) == len(set(booked))
        return len(agreed)


def add_up(reports):
    quantity = sum(one[1] for one in reports)
    average = Decimal(sum(one[1] * one[2] for one in reports)) / quantity
    return quantity, f"{average.quantize(Decimal('0.0001')).normalize():f}"


@pytest.mark.heavy
@pytest.mark.parametrize("first", range(0, 60, 10))
def test_an_agreed_trade_is_the_total_of_its_orders_last_reports(first):
    checked = 0
    for seed in range(first, first + 10):
        day = Day(seed)
        for number in range(12):
            (day.report if number < 3 or day.draw.random() < 0.35 else day.allocate)(f"M{number}")
            checked += day.check()
    assert checked
