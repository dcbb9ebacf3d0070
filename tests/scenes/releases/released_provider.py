"""The lone provider in tests/released/99d0822/provider.tar.xz: a guest, position holds, tables and a mirror.

record_provider.py there makes it, with the code of release 0.6.0. The archive has the stopped node `sp1`, its
`mirror`, its `backups` and their `key`. The only backup is older than the guest, the tables' mappings and all
trades. The asset manager sponsors a guest broker, and has a custodian.

A trade is known by its quantity, whose thousands number its position. Its price is 1,000 yen plus a hundredth
of its quantity. The node runs on the trade date, whatever the real date is.
"""

import os
import re
import subprocess
import time
from dataclasses import dataclass
from datetime import UTC, datetime
from itertools import product
from pathlib import Path
from typing import NamedTuple
from uuid import uuid4

from scenes.messages.messages import fix
from scenes.nodes.running_node import YAKUJO, as_data, until
from scenes.settlement.instructed_custodians import status
from scenes.tooling.child_clock.sitecustomize import OFFSET
from scenes.tooling.fork_server import add_child_clock

NEW, REPLACE, CANCEL = range(3)  # FIX 71
GUEST_BIC = "HINOJPJT"

GUEST_LIVE, GUEST_OPEN = 100, 200  # instructed; allocated, but not yet confirmed by the guest
# The first of each pair is instructed, and the second is held.
CANCELLED, BEHIND_CANCELLED = 1100, 1200  # the custodian has not confirmed the cancellation
CHANGING, BEHIND_CHANGING = 2100, 2200  # the broker has not answered the manager's request to cancel
AFFIRMED, POSSIBLE_DUPLICATE = 3100, 3200  # one order, and no allocations
TABLES = {"numbered": (4100, 4200, 4300), "unnumbered": (5100, 5200, 5300)}
"""The instructed trades of each client with a `[table]` mapping."""

_POSITIONS = tuple(product(("Buy", "Sell"), ("JP3633400001", "JP3435000009"), ("F1", "F2")))


class CustodianMessage(NamedTuple):
    """An MT541 or MT543. instruction: its own reference, or that of the instruction which it cancels."""

    function: str
    quantity: int
    amount: int
    instruction: str
    reference: str
    text: str


@dataclass(frozen=True)
class Clients:
    """The clients of the running node in `folder`. Each method that sends waits for all effects."""

    folder: Path

    def send(self, kinds: str, trade: int, action: int = NEW, extra_yen: int = 0) -> None:
        """Send the broker's "AS", the manager's "J", its affirmation "AU", or several."""
        broker = "guest" if trade in (GUEST_LIVE, GUEST_OPEN) else "broker-files"
        for kind in kinds.split():
            client = broker if kind == "AS" else "manager-fix"
            self.drop(client, "fix", _build_message(kind, trade, action, extra_yen))

    def confirm_cancellation(self, cancellation: CustodianMessage) -> None:
        """Send the custodian's MT548."""
        self.drop("custodian", "fin", status(cancellation.reference, "CPRC//CAND"))

    def drop(self, client: str, extension: str, raw: bytes) -> None:
        """Put a file into a client's folder."""
        file = self.folder / "exchange" / client / "in" / f"{uuid4().hex}.{extension}"
        until(file.parent.exists)
        (draft := file.parent.with_name(file.name)).write_bytes(raw)
        draft.rename(file)
        until(lambda: not file.exists())
        until(self.is_at_rest)

    def is_at_rest(self) -> bool:
        """Return whether the node has answered, published and delivered everything."""
        found = as_data("status", self.folder)
        waiting = [found["in_flight"], found["outbox"], found["arrivals"].get("stored")]
        pushed = (one for one in found["deliveries"] if not one["client"].endswith("-api"))  # nobody fetches
        return not any([*waiting, found["results"].get("open"), *(one["waiting"] for one in pushed)])

    def read_custodian(self) -> list[CustodianMessage]:
        """Read the messages in the custodian's folder, the oldest first."""
        files = (self.folder / "exchange" / "custodian" / "out").glob("[!.]*.fin")
        texts = (one.read_text() for one in sorted(files, key=lambda one: one.stat().st_mtime_ns))
        return [_parse(one) for text in texts for one in text.split("{1:")[1:]]


def shift_clock(minute: int) -> dict[str, str]:
    """Return an environment in which it is now so many minutes after 06:00 UTC on the trade date."""
    start = int(datetime(2026, 11, 20, 6, minute, tzinfo=UTC).timestamp()) * 1_000_000
    return add_child_clock({**os.environ, OFFSET: str(start - time.time_ns() // 1000)})


def run_command(environment: dict[str, str], *arguments: str | Path) -> str:
    """Run `yakujo` in a process of its own, and return its output."""
    done = subprocess.run(
        [YAKUJO, *arguments], env=environment, input="", capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def build_table(client: str, action: str, *trades: int, extra_yen: int = 0) -> bytes:
    """Build a CSV file with a row for each trade. extra_yen: is added to the price."""
    name = "Ref" if client == "numbered" else "Allocation ID"
    columns = "Order ID,Action,Side,ISIN,Fund,Qty,Price,Currency,Commission,Net Amount,Trade Date,Settle Date"
    lines = [f"{name},{columns}"]
    for trade in trades:
        net = calculate_net(trade, extra_yen)
        lines.append(
            f"T{trade},O{trade},{action},{','.join(_POSITIONS[trade // 1000])},{trade},{net // trade},JPY,"
            f"0,{net},2026-11-20,2026-11-25"
        )
    return "\n".join((*lines, "")).encode()


def calculate_net(trade: int, extra_yen: int = 0) -> int:
    """Return a trade's net amount. extra_yen: is added to the price."""
    return trade * (1000 + trade // 100 + extra_yen)


def _build_message(kind: str, trade: int, action: int, extra_yen: int) -> bytes:
    if kind == "AU":
        body = f"664=AS{trade}-{NEW} 75=20261120 60=20261120-06:00:00 940=3"
    else:
        own, earlier, head = ("755", "795", "794=3 87=3") if kind == "AS" else ("70", "72", "626=1")
        link = f"{earlier}={kind}{trade}-{NEW} 796=1" if action != NEW else ""
        side, isin, fund = _POSITIONS[trade // 1000]
        net, is_guests = calculate_net(trade, extra_yen), trade in (GUEST_LIVE, GUEST_OPEN)
        body = (
            f"{own}={kind}{trade}-{action} 71={action} {link} {head} 857=1"
            f" 73=1 11=O{AFFIRMED if trade == POSSIBLE_DUPLICATE else trade} 54={1 if side == 'Buy' else 2}"
            f" 55=[N/A] 48={isin} 22=4 15=JPY 75=20261120 64=20261125"
            f" 453=2 448={GUEST_BIC if is_guests else 'EXSCJPJT'} 447=B 452=1 448=EXAMJPJT 447=B 452=9"
            f" 53={trade} 6={net // trade} 78=1 79={fund} 661=99 80={trade} 12=0 13=3 154={net}"
        )
        if kind == "AS" and not is_guests:  # the guest has an SSI
            body += " 85=1 165=1 787=S 781=1 782=AGNTJPJT 783=B 784=30"
    text = f"35={kind} 49=CLIENT 56=YAKUJO 34=1 52=20261120-06:00:00 {body}"
    return fix(*(tuple(field.split("=")) for field in text.split()))


def _parse(text: str) -> CustodianMessage:
    pattern = r"(?s)SEME//(\w+).*:23G:(\w+).*UNIT/(\d+),.*SETT//JPY(\d+),"
    [(reference, function, quantity, amount)] = re.findall(pattern, text)
    instruction = re.findall(r"PREV//(\w+)", text)[0] if function == "CANC" else reference
    return CustodianMessage(function, int(quantity), int(amount), instruction, reference, text)
