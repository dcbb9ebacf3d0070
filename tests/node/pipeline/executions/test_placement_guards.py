"""`place`, by the FIX standard's order state matrices and by each case in which numbers recur.

A row has an order's reports, the last one's verdict, and the totals of each day after it. Days are those of
November 2026. A report is sent on its day, unless `sent` says otherwise.
"""

from datetime import date
from decimal import Decimal

import pytest

from adapters.mapping.standards.execution_reports import read_report
from canonical.journal.entry import Line
from canonical.trade import Side
from node.pipeline.executions.controls import find_misfit
from node.pipeline.executions.placement import DoubtfulReport, PlacedReport, RepeatedReport, place
from node.pipeline.executions.records import DayCandidate, Entry, Execution, Order, OrderDay


def read(text: str) -> Execution:
    usual = "day=24 37=N1 11=O1 48=A 150=F 39=1 6=100 31=100 38=10000"
    fields = {
        tag: value
        for tag, value in dict(one.split("=") for one in f"{usual} {text}".split()).items()
        if value
    }
    day, sent = (date(2026, 11, int(fields.get(name, fields["day"]))) for name in ("day", "sent"))
    report = read_report(fields | {"60": f"{sent:%Y%m%d}-06:00:00"})
    order = Order(
        "B",
        fields.get("firm", "M"),
        fields["48"],
        Side.BUY,
        (report.order,) * bool(report.order),
        report.client_orders,
    )
    shared = {name: getattr(report, name) for name in Execution._fields if name in report._fields}
    own = {"order": order, "is_dated": "undated" not in fields, "is_marked": "97" in fields}
    return Execution(**shared | own, exec_id=fields["17"], days=(day,), sent_on=sent, step=Decimal("0.01"))


class Book:
    """A book in memory, in which every day is a candidate."""

    def __init__(self, reports: list[str]) -> None:
        self.days, self._entries = dict[str, OrderDay](), dict[str, Entry]()
        self.verdict = [self._enter(read(one)) for one in reports][-1]

    def _enter(self, report: Execution) -> str:
        named = [one for one in self._entries.values() if one.exec_id == report.cites and not one.is_bust]
        fills = [self._entries.get(one.changes, one) for one in named]
        candidates = [DayCandidate(self.days[one.order_day], one) for one in fills]
        candidates += (
            DayCandidate(one)
            for key, one in self.days.items()
            if all(key != each.order_day for each in fills)
        )
        verdict = place(
            report, candidates, [one for one in self._entries.values() if one.exec_id == report.exec_id]
        )
        if isinstance(verdict, PlacedReport):
            self.days[verdict.after.key] = verdict.after
            self._entries |= {one.key: one for one in verdict.entries}
            return "placed"
        if isinstance(verdict, DoubtfulReport):
            return " ".join(
                (verdict.reason.name, *sorted(str(one.days[0].day) for one, _ in verdict.between))
            )
        return "repeat" if isinstance(verdict, RepeatedReport) else "recorded"

    @property
    def totals(self) -> str:
        """Each day's quantity and price, with a star if it has ended."""
        stated = [one for one in self.days.values() if one.total]
        return ", ".join(
            f"{one.days[0].day}: {one.total.quantity:f}@{round(one.total.price, 4).normalize():f}"
            + "*" * one.has_ended
            for one in stated
        )


J1A = [
    "17=C 14=1000 32=1000",
    "17=D 39=2 14=10000 6=109 32=9000 31=110",
    "17=E 19=C 150=H 14=9000 6=110 32=0 31=0",
    "17=F 19=D 150=G 14=9000 32=9000",
    "17=G 39=2 14=10000 6=102 32=1000 31=120",
    "17=H 19=F 150=G 39=2 14=10000 6=120 32=9000 31=120",
    "17=J 11=O2 41=O1 150=5 38=12000 14=10000 6=120 32=0",
    "17=K 19=H 11=O2 150=G 38=12000 14=10500 6=120 32=9500 31=120",
]
J1B = [
    "17=B 14=5000 32=5000",
    "17=D 11=O2 41=O1 150=4 39=4 14=5000 32=0",
    "17=E 19=B 150=H 39=4 14=0 6=0 32=0",
    "17=F 39=4 14=4000 32=4000",
]
D27 = ["59=1 17=B 14=2000 32=2000", "59=1 17=C 150=3 39=3 14=2000 32=0"]
NEXT_DAY = "day=25 59=1 17=E 14=3000 32=1000 425=1000 426=100"
J1C = "sent=25 59=1 17=F 19=B 150=G 14=2500 32=1500 425=1000 426=100"
D11 = ["17=B 14=7000 32=7000", "17=C 11=O2 41=O1 150=5 39=2 38=7000 14=7000 151=0 32=0"]
MATRICES = {
    "D11: a replacement down to CumQty ends the order": (D11, "placed", "24: 7000@100*"),
    "D11: any other replacement does not": ([D11[0], f"{D11[1]} 39=1 151=5"], "placed", "24: 7000@100"),
    "a split is no end": ([D11[0], "17=C 150=D 378=0 39=2 14=14000 6=50"], "placed", "24: 7000@100"),
    "D27: the first day has no Day fields": (D27, "placed", "24: 2000@100*"),
    "D27: the second has": ([*D27, NEXT_DAY], "placed", "24: 2000@100*, 25: 1000@100"),
    "D27: they are optional": (
        [*D27, f"{NEXT_DAY} 425= 426= 31=130 6=110"],
        "placed",
        "24: 2000@100*, 25: 1000@130",
    ),
    "D27: the order ends on a day without fills": (
        [*D27, "day=25 59=1 17=E 150=4 39=4 14=2000"],
        "recorded",
        "24: 2000@100*",
    ),
    "a closed order's numbers recur": (
        ["59=1 17=B 39=2 14=2000", "day=25 59=1 17=E 39=2 14=3000"],
        "placed",
        "24: 2000@100*, 25: 3000@100*",
    ),
    "a day order's numbers recur": (
        ["17=B 14=2000", "day=25 59=1 17=E 14=3000"],
        "placed",
        "24: 2000@100, 25: 3000@100",
    ),
    "J.1.a: a bust has LastQty 0": (J1A[:3], "placed", "24: 9000@110"),
    "J.1.a: a price is corrected": (J1A[:4], "placed", "24: 9000@100"),
    "J.1.a: a correction cites a correction": (J1A[:6], "placed", "24: 10000@120*"),
    "J.1.a: and has a later ClOrdID": (J1A, "placed", "24: 10500@120"),
    "J.1.b: a cancelled order's fill is busted": (J1B[:3], "placed", "24: 0@0*"),
    "J.1.b: and another follows": (J1B, "placed", "24: 4000@100*"),
    "J.1.c: with the fill's date": ([*D27, NEXT_DAY, J1C], "placed", "24: 1500@100*, 25: 1000@100"),
    "J.1.c: with today's date": ([*D27, NEXT_DAY, f"{J1C} day=25"], "placed", "24: 1500@100*, 25: 1000@100"),
    "J.1.c: the fill was not sent": (
        [D27[1], NEXT_DAY, f"{J1C} day=25"],
        "placed",
        "24: 1500@100*, 25: 1000@100",
    ),
    "J.1.c: the Day fields are the fill's day's": (
        [*D27, NEXT_DAY, f"{J1C} 425=1500"],
        "placed",
        "24: 1500@100*, 25: 1000@100",
    ),
    "J.1.c: a day later": (
        [*D27, NEXT_DAY, f"{J1C} sent=26 425=0 426=0"],
        "placed",
        "24: 1500@100*, 25: 1000@100",
    ),
}

TUESDAY = ["17=E1 14=300 32=300 38=700", "17=E2 39=2 14=700 32=400 38=700"]
WEDNESDAY = [f"{one} day=25" for one in TUESDAY]
LARGER = ["day=25 17=E1 14=500 32=500 38=900", "day=25 17=E2 39=2 14=900 32=400 38=900"]
BUST, SAME, BOTH = "17=X 19=E1 150=H 14=400 32=0 31=0 38=700", "24: 700@100*", "24: 700@100*, 25: 700@100*"
FIX = "17=X 19=E1 150=G 39=2 14=700 32=300 31=107 6=103 38=700"
CASES = {
    "new numbers and today's date": ([*TUESDAY, f"{BUST} day=25 37=N9 11=O9"], "placed", "24: 400@100*"),
    "the totals tell two days apart": (
        [*TUESDAY, *LARGER, f"{BUST} day=25"],
        "placed",
        "24: 400@100*, 25: 900@100*",
    ),
    "today's date does not": ([*TUESDAY, *WEDNESDAY, f"{BUST} day=25"], "SEVERAL_DAYS 24 25", BOTH),
    "an earlier date does": (
        [*TUESDAY, *WEDNESDAY, f"{BUST} sent=25"],
        "placed",
        "24: 400@100*, 25: 700@100*",
    ),
    "so does the ClOrdID": (
        [*TUESDAY, *(f"{one} 11=O2" for one in WEDNESDAY), f"{BUST} day=25"],
        "placed",
        "24: 400@100*, 25: 700@100*",
    ),
    "and the security": (
        [*TUESDAY, *(f"{one} 48=B" for one in WEDNESDAY), f"{BUST} day=25"],
        "placed",
        "24: 400@100*, 25: 700@100*",
    ),
    "a change does not precede its fill": (
        [*TUESDAY, *WEDNESDAY, f"{BUST} undated=1"],
        "placed",
        "24: 400@100, 25: 700@100*",
    ),
    "another day's trade has only the ExecID": (
        [*TUESDAY, f"{BUST} day=23 sent=25 37=N9 11=O9"],
        "placed",
        f"{SAME}, 23: 400@100",
    ),
    "too much is left": ([*TUESDAY, f"{BUST} 14=500"], "TOTALS_DIFFER 24", SAME),
    "too little is left": ([*TUESDAY, f"{BUST} 14=300"], "TOTALS_DIFFER 24", SAME),
    "a working order may have had more fills": ([TUESDAY[0], BUST], "placed", "24: 400@100"),
    "the average has not moved": ([*TUESDAY, f"{FIX} 31=101 6=100"], "TOTALS_DIFFER 24", SAME),
    "it has moved too far": ([*TUESDAY, f"{FIX} 6=107"], "TOTALS_DIFFER 24", SAME),
    "it is rounded": ([*TUESDAY, f"{FIX} 31=108"], "placed", "24: 700@103*"),
    "only the date is corrected": ([*TUESDAY, f"{FIX} 31=100 6=100 day=25"], "OTHER_TRADE 24", SAME),
    "another asset manager": ([*TUESDAY, f"{FIX} firm=R"], "OTHER_TRADE 24", SAME),
    "a bust has another security": ([*TUESDAY, f"{BUST} 48=B"], "OTHER_TRADE 24", SAME),
    "an unsent fill of that day": ([TUESDAY[1], BUST], "placed", "24: 400@100"),
    "an unsent fill, with today's date": ([TUESDAY[1], f"{BUST} day=25 38="], "OTHER_TRADE 24", SAME),
    "LastQty ties it": ([TUESDAY[1], f"{BUST} day=25 38= 32=300"], "placed", "24: 400@100*"),
    "OrderQty ties it": ([TUESDAY[1], f"{BUST} day=25"], "placed", "24: 400@100*"),
    "a bust is resent": ([*TUESDAY, BUST, f"{BUST} sent=25"], "repeat", "24: 400@100"),
    "a busted fill is resent": ([*TUESDAY, BUST, TUESDAY[0]], "repeat", "24: 400@100"),
    "a bust overtakes its fill": ([f"{BUST} 14=0", TUESDAY[0]], "recorded", "24: 0@0"),
    "the last fill overtakes a bust": (
        [TUESDAY[0], f"{TUESDAY[1]} 14=400", f"{BUST} 39=2"],
        "placed",
        "24: 400@100*",
    ),
    "fills cross": (["17=E2 14=700 32=400", TUESDAY[0]], "placed", "24: 700@100"),
    "a client order is split": ([*TUESDAY, "17=E3 37=N2 39=2 14=50"], "placed", f"{SAME}, 24: 50@100*"),
    "a replacement has a new OrderID": ([TUESDAY[0], f"{TUESDAY[1]} 37=N2 11=O2 41=O1"], "placed", SAME),
    "an order has no OrderID": ([f"{one} 37=NONE" for one in TUESDAY], "placed", SAME),
}


@pytest.mark.parametrize("name", [*MATRICES, *CASES])
def test_a_report_leaves_each_day_with_its_own_total(name: str):
    reports, verdict, totals = (MATRICES | CASES)[name]
    book = Book(reports)
    assert (book.verdict, book.totals) == (verdict, totals)


TWO_PRICES = [TUESDAY[0], f"{TUESDAY[1]} 31=107 6=104"]


@pytest.mark.parametrize(
    ("reports", "quantity", "price", "fits"),
    [
        (TUESDAY[:1], 700, "90", True),
        (TUESDAY[:1], 701, "100", False),
        ([f"{TUESDAY[0]} 38="], 701, "100", True),
        (TWO_PRICES, 300, "100", True),
        (TWO_PRICES, 300, "107.004", True),
        (TWO_PRICES, 300, "107.01", False),
        (TWO_PRICES, 300, "99.99", False),
        (TWO_PRICES, 600, "107", False),  # the rest would cost less than any fill
        (TWO_PRICES, 600, "100", False),  # or more
        (TWO_PRICES[1:], 300, "90", True),  # a fill is missing
        (TWO_PRICES, 700, "90", True),  # the matching compares the whole order
    ],
)
def test_a_booking_must_fit_the_orders_size_and_fills(reports, quantity, price, fits):
    [own] = Book(reports).days.values()
    booked = Line("F", Decimal(quantity), Decimal(price), Decimal("0.01"), date(2026, 11, 26))
    assert (find_misfit(own, booked) is None) is fits
