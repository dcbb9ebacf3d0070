"""An order's true fills, and the execution reports that the FIX standard's order state matrices give them."""

from dataclasses import dataclass
from datetime import date, timedelta
from decimal import Decimal

from day_desks import References
from day_habits import DayHabits
from desk_messages import write_fix_execution
from simulated_desks import Outgoing

SETTLES_AFTER = timedelta(days=7)  # so that no change comes too late
_ENDS = {"done-for-day": ("3", "3"), "cancelled": ("4", "4"), "reduced": ("5", "")}
"""ExecType and OrdStatus of the report that ends an order. Without a status, it follows from the totals."""


@dataclass
class Fill:
    """A fill as it truly stands; a busted one has no quantity. exec_id: its own, or its last correction's."""

    day: date
    quantity: int
    price: int
    is_sent: bool
    exec_id: str = ""


def add_up(fills: list[Fill]) -> tuple[int, Decimal]:
    """Return the quantity, and the average price to four decimals."""
    quantity = sum(one.quantity for one in fills)
    average = Decimal(sum(one.quantity * one.price for one in fills)) / (quantity or 1)
    return quantity, Decimal(f"{round(average, 4).normalize():f}")


class Order:
    """An order at the broker. size: its OrderQty. days: those on which it works."""

    def __init__(self, habits: DayHabits, names: References, isin: str, days: tuple[date, ...]) -> None:
        self._habits, self._names, self.isin, self.days = habits, names, isin, days
        self.client_order = self.broker_order = self._status = ""
        self.size = 0
        self._fills: list[Fill] = []
        self._exec_ids: set[str] = set()

    def open(self, others: list["Order"]) -> None:
        """Give the order its numbers, which no other order of the day has."""
        self.client_order = self._names.take("client-orders", "O", {one.client_order for one in others})
        self.broker_order = self._names.take("broker-orders", "N", {one.broker_order for one in others})
        if self._habits["broker-orders"] == "missing":
            self.broker_order = "NONE"

    def fill(self, fill: Fill) -> Outgoing:
        """Report a fill."""
        self._fills.append(fill)
        fill.exec_id = self._take_exec_id()
        return self._report(fill.exec_id, "F", fill.day, f"32={fill.quantity}|31={fill.price}")

    def end_day(self, day: date) -> Outgoing | None:
        """Report that the day's trading in the order has ended, unless its last fill says so."""
        how, numbers = self._habits["order-end"], ""
        if day != self.days[-1]:
            message = self._report(self._take_exec_id(), "3", day, "32=0", status="3")
            return message if how != "unreported" else None
        if how not in _ENDS:
            return None
        kind, self._status = _ENDS[how]
        if how != "done-for-day":
            request = self._names.take("client-orders", "O", {self.client_order})
            numbers = f"37={self.broker_order}|11={request}|41={self.client_order}"
            if self._habits["cited-order"] == "latest":
                self.client_order = request
        if how == "reduced":
            self.size = add_up(self._fills)[0]
        return self._report(self._take_exec_id(), kind, day, "32=0", numbers)

    def change(self, fill: Fill, quantity: int, price: int) -> Outgoing:
        """Correct a fill, or bust it with the quantity 0."""
        habits, names, cited, last = self._habits, self._names, fill.exec_id, (quantity, price)
        if not quantity:
            last = (0, 0) if habits["bust-quantity"] == "zero" else (fill.quantity, fill.price)
        fill.quantity, fill.price, fill.exec_id = quantity, price, self._take_exec_id()
        how, order, client = habits["bust-order"], self.broker_order, self.client_order
        if how != "same":
            client = "" if how == "no-ClOrdID" else names.take("client-orders", "O", {client})
            order = names.take("broker-orders", "N", {order}) if how == "both-new" else order
        fields = f"19={cited}|32={last[0]}|31={last[1]}"
        day = fill.day if habits["bust-date"] != "sending" else names.today
        return self._report(fill.exec_id, "G" if quantity else "H", day, fields, f"37={order}|11={client}")

    def _take_exec_id(self) -> str:
        """An ExecID is unique for its day, and for the life of a multi-day order."""
        exec_id = self._names.take("executions", "E", self._exec_ids if len(self.days) > 1 else ())
        self._exec_ids.add(exec_id)
        return exec_id

    def _report(
        self, exec_id: str, kind: str, day: date, last: str, numbers: str = "", status: str = ""
    ) -> Outgoing:
        desks, today = self._habits.desks, self._names.today
        quantity, average = add_up(self._fills)
        leaves = 0 if self._status else self.size - quantity
        status = status or self._status or ("2" if not leaves else "1" if quantity else "0")
        version = "4.2" if desks.confirmation == "J42" else "4.4"
        stated_day = "" if kind in "GH" and self._habits["bust-date"] == "missing" else f"{day:%Y%m%d}"
        kind = f"150={kind}" if version == "4.4" else _write_kind_42(kind, status)
        totals = f"38={self.size}|14={quantity}|6={average}|151={leaves}"
        if len(self.days) > 1:
            totals += "|59=1"
            if today > self.days[0]:  # the Day fields describe the day of sending
                size, price = add_up([one for one in self._fills if one.day == today])
                totals += f"|424={self.size - quantity + size}|425={size}|426={price}"
        numbers = numbers or f"37={self.broker_order}|11={self.client_order}"
        dates = f"75={stated_day}|64={day + SETTLES_AFTER:%Y%m%d}"
        shown = f"17={exec_id}|{kind}|39={status}|{numbers}|{last}|{totals}|{dates}|48={self.isin}"
        raw = write_fix_execution(version, f"{shown}|22=4|55=[N/A]|54={2 - desks.buys}|15=JPY|60=now")
        return Outgoing("broker-desk-fix" + "42" * (version == "4.2"), raw, f"8 {shown.replace('|', ' ')}")


def _write_kind_42(kind: str, status: str) -> str:
    """FIX 4.2 marks a bust or correction in ExecTransType, and repeats a fill's OrdStatus in ExecType."""
    if kind not in "FGH":
        return f"20=0|150={kind}"
    fill = "2" if status == "2" else "1"
    return f"20={'FHG'.index(kind)}|150={fill if kind == 'F' else status}"
