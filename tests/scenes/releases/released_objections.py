"""The lone provider in tests/released/192f87c/objections.tar.xz: objections, working orders and withdrawals.

record_objections.py there makes it, with the code of release 0.10.0. The firms, clients and custodian are
those of released_conflicts.py. A trade has its own security and order, and is known by its quantity. The
custodian's link went down after the trade DELIVERED, and was still down when the node stopped.
"""

from dataclasses import dataclass
from pathlib import Path

from scenes.releases.released_conflicts import OutageClients, unpack_provider
from scenes.releases.released_mandates import write_terms
from scenes.releases.released_provider import calculate_net

DELIVERED = 100

# Both firms' instructions for these trades were queued for the link.
WAITING = 200  # they still are
CANCELLED = 300  # withdrawn: both firms have cancelled the trade
AMENDED, EXTRA_YEN = 400, 5  # withdrawn: both firms have raised the price, and the replacements are queued
REJECTED = 500  # withdrawn and held: the manager has rejected the broker's confirmation
MISCORRECTED = 600  # withdrawn and held: the node has rejected the manager's correction

# These orders still work. Each has a fill of its quantity less 100 shares, and a fill of 100.
UNCOVERED = 700  # the second fill is busted, and the booking is held
BUSTED = 800  # the second fill is busted, and nothing is booked
FILLED = 900  # both fills stand, and nothing is booked

WITHDRAWN = (CANCELLED, AMENDED, REJECTED, MISCORRECTED)
CONFLICTS = {REJECTED: "objected", MISCORRECTED: "change_rejected", UNCOVERED: "report_changed"}
ISINS = {
    DELIVERED: "JP3633400001",
    WAITING: "JP3435000009",
    CANCELLED: "JP3756600007",
    AMENDED: "JP3902900004",
    REJECTED: "JP3788600009",
    MISCORRECTED: "JP3735400008",
    UNCOVERED: "JP3436100006",
    BUSTED: "JP3802300008",
    FILLED: "JP3236200006",
}
_ORDERED = 5000


@dataclass(frozen=True)
class ObjectingClients(OutageClients):
    """The clients of both firms, which book, correct and cancel the trades of `ISINS`."""

    def book(self, trade: int) -> None:
        """Agree a trade by the manager's J and the broker's AK."""
        self.allocate(trade)
        self.confirm(trade)

    def allocate(self, trade: int, *, cancels: bool = False, extra_yen: int = 0, fund_lacks: int = 0) -> None:
        """Send a J. With any option, it changes the first. fund_lacks: shares that make it invalid."""
        net, head = calculate_net(trade, extra_yen), f"70=J{trade} 71=0"
        if cancels or extra_yen or fund_lacks:
            head = f"70=J{trade}-NEXT 71={2 if cancels else 1} 72=J{trade} 796=1"
        block = f"626=1 857=1 73=1 11=O{trade} {write_terms(ISINS[trade])} 53={trade} 6={net // trade}"
        fund = f"78=1 79=F1 661=99 80={trade - fund_lacks} 12=0 13=3 154={net}"
        self.send_fix("manager", "J", f"{head} {block} {fund}")

    def confirm(self, trade: int, *, cancels: bool = False, extra_yen: int = 0) -> None:
        """Send an AK. With any option, it changes the first."""
        net, head = calculate_net(trade, extra_yen), f"664=AK{trade} 666=0"
        if cancels or extra_yen:
            head = f"664=AK{trade}-NEXT 772=AK{trade} 666={2 if cancels else 1}"
        head += f" 773=2 665=4 73=1 11=O{trade} {write_terms(ISINS[trade])}"
        money = f"6={net // trade} 381={net} 12=0 13=3 118={net}"
        self.send_fix("broker", "AK", f"{head} 80={trade} 862=1 528=A 863={trade} 79=F1 {money}")

    def respond(self, trade: int, *, affirms: bool) -> None:
        """Send the manager's AU for the broker's first confirmation."""
        response = "60=20261120-06:20:00 940=3" if affirms else "60=20261120-06:00:00 940=2 774=99"
        self.send_fix("manager", "AU", f"664=AK{trade} 75=20261120 {response}")

    def report(self, trade: int, number: int, last: int, total: int, busts: int = 0) -> None:
        """Send a working order's execution report. busts: the number of the fill that it cancels."""
        price, kind = calculate_net(trade) // trade, f"19=E{trade}-{busts} 150=H" if busts else "150=F"
        terms = write_terms(ISINS[trade]).replace("06:00:00", f"05:{number:02}:00")
        figures = f"38={_ORDERED} 32={last} 31={price} 151={_ORDERED - total} 14={total} 6={price}"
        self.send_fix(
            "broker", "8", f"37=B{trade} 11=O{trade} 17=E{trade}-{number} {kind} 39=1 {terms} {figures}"
        )


def unpack_objections(folder: Path) -> ObjectingClients:
    """Prepare the node as `unpack_provider` does."""
    found = unpack_provider(folder, "192f87c/objections")
    return ObjectingClients(found.folder, found.environment)
