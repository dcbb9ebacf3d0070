"""The lone provider in tests/released/e716302/conflicts.tar.xz: conflicts, due work and a link that is down.

record_conflicts.py there makes it, with the code of release 0.9.0. The firms, clients and shared custodian
are those of released_mandates.py. A trade has one fund and no charges, and is known by its quantity.

The custodian's folder was moved to `UNMOUNTED` before the last trades. Then the asset manager approved the
SSI of fund F2, which completes more trades than one portion of due work, and the node stopped at once.
"""

import json
import re
from dataclasses import dataclass
from pathlib import Path

from scenes.nodes.running_node import as_data, until
from scenes.releases.released_mandates import FIRMS, SharedCustodianClients
from scenes.releases.released_nodes import RELEASED, unpacked, with_free_ports
from scenes.releases.released_provider import calculate_net, shift_clock

UNMOUNTED = "custodian.unmounted"  # in the folder `exchange`

# The custodian has both firms' instructions for these trades.
FROM_JSON = 100  # allocated by the client that `yakujo client add` has drafted
MATCHED, REJECTED = 200, 300  # by the custodian, in one pack of answers for each firm
CHANGING, EXTRA_YEN = 2100, 5  # the broker has not answered the manager's request for a higher price
ANSWERED = 3000  # a conflict like OPEN, in which the manager has confirmed the agreed figures
DELIVERED = (FROM_JSON, MATCHED, REJECTED, CHANGING, ANSWERED)

# The custodian has nothing for these.
OPEN = 4000  # the manager has cancelled its allocation, and then affirmed the broker's confirmation
WAITING = (400, 500)  # their instructions are queued for the link
CANCELLED_WAITING = 5000  # both firms cancelled it while its instructions were queued for the link
DUE = tuple(range(1001, 1061))  # of fund F2: their instructions are queued, or are due work
ANSWERED_DUE = 6000  # as ANSWERED, but of fund F2, so its instructions were still held after the answer


@dataclass(frozen=True)
class OutageClients(SharedCustodianClients):
    """The clients of both firms, whose custodian's folder can be away."""

    @property
    def unmounted(self) -> Path:
        """The custodian's folder while its link is down."""
        return self.folder / "exchange" / UNMOUNTED

    def is_at_rest(self) -> bool:
        """Return whether the node has done everything that it can do with the links that are up."""
        found = as_data("status", self.folder)
        idle = ("-api", "custodian") if self.unmounted.exists() else ("-api",)
        pushed = (one for one in found["deliveries"] if not any(part in one["client"] for part in idle))
        waiting = [found["in_flight"], found["outbox"], found["due_work"], found["arrivals"].get("stored")]
        return not any([*waiting, found["results"].get("open"), *(one["waiting"] for one in pushed)])

    def list_conflicts(self, firm: str) -> dict[int, str]:
        """Return the cause of each conflict in a firm's work queue, by trade."""
        queue = self.read_queue(firm)
        items = (one for one in (*queue["items"], *queue["waiting"]) if one.get("conflict"))
        return {int(one["trade"]["quantity"]): one["conflict"]["cause"] for one in items}

    def confirm_figures(self, trade: int) -> None:
        """Answer a conflict for the asset manager: the agreed figures are right."""
        api, path = self.connect("manager"), f"/v1/trades/AK{trade}/acts"
        [act] = (one["name"] for one in api.get(path).json["further_acts"] if one["act"] == "confirm_figures")
        response = api.ask("POST", path, json.dumps({"act": act}).encode())
        assert response.status == 202, response.json


def unpack_provider(folder: Path, archive: str = "e716302/conflicts") -> OutageClients:
    """Prepare the node to run from 15:20 in Tokyo on the trade date, with its custodian's link still down."""
    node = unpacked(RELEASED / f"{archive}.tar.xz", folder) / "node" / "sp1"
    with_free_ports([node])
    # The node would create a missing folder whose path it has not recorded.
    record = node / "data" / "folders.json"
    record.write_text(re.sub(r'"/[^"]*/sp1/', f'"{node}/', record.read_text()))
    return OutageClients(node, shift_clock(20))


def expect(clients: OutageClients, expected: dict[int, list[tuple[str, int]]]) -> None:
    """Wait until each firm has sent exactly these messages. expected: functions and amounts, by trade."""

    def read(firm: str) -> dict[int, list[tuple[str, int]]]:
        sent = clients.read_instructions(firm)
        return {at: [(one.function, one.amount) for one in sent if one.quantity == at] for at in expected}

    def has_arrived(firm: str) -> bool:
        return all(len(found) >= len(expected[trade]) for trade, found in read(firm).items())

    until(lambda: all(map(has_arrived, FIRMS)) and clients.is_at_rest())
    found = {firm: read(firm) for firm in FIRMS}
    assert found == dict.fromkeys(FIRMS, expected), found


def expect_once(clients: OutageClients, *instructed: int) -> None:
    """Wait until each firm has sent one instruction for each of these trades."""
    expect(clients, {trade: [("NEWM", calculate_net(trade))] for trade in instructed})


def read_settlement(clients: OutageClients, trade: int) -> tuple[str, str]:
    """Return the state of settlement of a trade at the broker and at the asset manager."""
    listed = as_data("trade", "list", clients.folder, "--limit", "1000")
    [found] = (one for one in listed if one["quantity"] == str(trade))
    return found["broker_settlement"], found["investor_settlement"]
