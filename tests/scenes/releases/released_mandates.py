"""The two lone providers in tests/released/596df27: mandates.tar.xz and contradictions.tar.xz.

record_mandates.py there makes both, with the code of release 0.8.0. Each archive has the stopped node `sp1`,
and each firm's API token. One custodian settles for the broker and the asset manager, through one link. The
trade date is 2026-11-20, and nothing has settled.

In mandates.tar.xz, both firms' staff have signed a cure under their mandates, and the asset manager has a
client that `yakujo client add` has drafted from JSON. released_contradictions.py describes the other archive.
"""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from aiohttp import ClientSession, DummyCookieJar
from lxml import html

from adapters.toml_text import parse_toml
from scenes.market_practice.custodian_statements import (
    PendingTransaction,
    StatementHeader,
    Status,
    write_mt537,
)
from scenes.market_practice.instruction_rules import parse_instruction
from scenes.messages.messages import fix
from scenes.nodes.api_scene import ApiClient
from scenes.nodes.running_node import Daemon, until
from scenes.page.page_browser import Browser
from scenes.releases.released_corrections import BROKER
from scenes.releases.released_nodes import RELEASED, unpacked, with_free_ports
from scenes.releases.released_provider import (
    Clients,
    CustodianMessage,
    calculate_net,
    run_command,
    shift_clock,
)
from scenes.releases.released_settlement import MANAGER, open_invitation, wait_for_text

FIRMS = {"broker": BROKER, "manager": MANAGER}
JSON_CLIENT = "manager-json"

# The trades of mandates.tar.xz, known by their quantities as in released_provider.py. All are instructed.
CURED = 100  # the broker's commission is one yen higher, which the cure tolerates
FROM_JSON = 200
STATED = 1100  # the custodian's MT537 has the manager's instruction as pending, for lack of money
DISPUTED, MANAGERS_YEN, BROKERS_YEN = 2100, 5, 7  # each firm has a pending change, to another price

_POSITIONS = (("JP3633400001", "F1"), ("JP3633400001", "F2"), ("JP3435000009", "F1"))


@dataclass(frozen=True)
class SharedCustodianClients(Clients):
    """The clients and staff of both firms. A firm is "broker" or "manager"."""

    environment: dict[str, str]

    def run(self, *arguments: str | Path) -> str:
        """Run `yakujo` on the node's clock, and return its output."""
        return run_command(self.environment, *arguments)

    def connect(self, firm: str) -> ApiClient:
        """Return a firm's API client."""
        port = parse_toml((self.folder / "node.toml").read_bytes())["api"]["port"]
        return ApiClient(port, (self.folder.parent / f"{firm}.token").read_text().strip())

    def read_queue(self, firm: str) -> Any:
        """Return a firm's whole work queue, as `GET /v1/queue` has it."""
        response = self.connect(firm).get("/v1/queue?waiting=true")
        assert response.status == 200, response.json
        return response.json

    def read_instructions(self, firm: str) -> list[CustodianMessage]:
        """Read the custodian's messages for one firm. In every trade, the manager buys."""
        kind = "{2:I541" if firm == "manager" else "{2:I543"
        return [one for one in self.read_custodian() if kind in one.text]

    def send_fix(self, firm: str, kind: str, body: str) -> None:
        """Send a FIX message. body: its fields, separated by spaces."""
        text = f"35={kind} 49=CLIENT 56=YAKUJO 34=1 52=20261120-06:00:00 {body}"
        raw = fix(*(tuple(field.split("=")) for field in text.split()))
        self.drop("broker-files" if firm == "broker" else "manager-fix", "fix", raw)

    def send_side(
        self, firm: str, trade: int, commission: int = 0, extra_yen: int = 0, version: int = 0
    ) -> None:
        """Send the manager's J or the broker's AS. A later version replaces the one before it."""
        kind, own, earlier, head = (
            ("AS", 755, 795, "794=3 87=3") if firm == "broker" else ("J", 70, 72, "626=1")
        )
        action = f"71=1 {earlier}={kind}{trade}-{version - 1} 796=1" if version else "71=0"
        (isin, fund), gross = _POSITIONS[trade // 1000], calculate_net(trade, extra_yen)
        block = f"857=1 73=1 11=O{trade} {write_terms(isin)} 53={trade} 6={gross // trade}"
        funds = f"78=1 79={fund} 661=99 80={trade} 12={commission} 13=3 154={gross + commission}"
        self.send_fix(firm, kind, f"{own}={kind}{trade}-{version} {action} {head} {block} {funds}")

    def send_statement(self, instruction: CustodianMessage, reason: str, minute: int) -> None:
        """Send an MT537 that has an instruction of fund F2 as pending. minute: after 06:00 UTC."""
        prepared = datetime(2026, 11, 20, 6, minute, tzinfo=UTC)
        header = StatementHeader("CUSTJPJT", "SPAAJPJT", "SAFE-F2", f"S{minute}", minute, prepared)
        parsed = parse_instruction(("{1:" + instruction.text).replace("\n", "\r\n").encode())
        [page] = write_mt537(header, [PendingTransaction(parsed, [Status("SETT", "PEND", reason)])])
        self.drop("custodian", "fin", page)

    async def sign_in(self, session: ClientSession, firm: str) -> list[Browser]:
        """Sign a firm's clerk and its approver in."""
        links = (self.run("user", "invite", f"{firm}-{role}", self.folder) for role in ("act", "approve"))
        return [await open_invitation(session, link) for link in links]

    async def sign_rules(self, review: str) -> None:
        """Have two people at each firm sign under its mandate. review: where the manager's clerk begins."""
        async with open_session() as session:
            for firm, first in (("manager", review), ("broker", "/rules")):
                clerk, approver = await self.sign_in(session, firm)
                await _submit(clerk, first, "/rules/sign")
                await _submit(approver, "/rules", "/rules/answer")
                until(self.is_at_rest)


@contextmanager
def start_upgraded(archive: str, folder: Path) -> Iterator[SharedCustodianClients]:
    """Run today's code on "mandates" or "contradictions", from 15:20 in Tokyo on the trade date."""
    node = unpacked(RELEASED / "596df27" / f"{archive}.tar.xz", folder) / "node" / "sp1"
    with_free_ports([node])
    clients = SharedCustodianClients(node, shift_clock(20))
    with Daemon(node, clients.environment):
        until(clients.is_at_rest)
        yield clients


def open_session() -> ClientSession:
    """Open a session that several users' browsers can share."""
    return ClientSession(cookie_jar=DummyCookieJar(), headers={"Connection": "close"})


def write_terms(isin: str) -> str:
    """Write the FIX fields that all messages about a purchase have."""
    parties = "453=2 448=EXSCJPJT 447=B 452=1 448=EXAMJPJT 447=B 452=9"
    return f"54=1 55=[N/A] 48={isin} 22=4 15=JPY 75=20261120 64=20261125 60=20261120-06:00:00 {parties}"


def build_json(trade: int) -> bytes:
    """Build the JSON client's allocation of a trade of under 1,000 shares."""
    net = calculate_net(trade)
    allocation = {
        "reference": f"T{trade}",
        "orderId": f"O{trade}",
        "broker": "KABUTO",
        "side": "BUY",
        "isin": "JP3633400001",
        "tradeDate": "2026-11-20",
        "settlementDate": "2026-11-25",
        "currency": "JPY",
        "quantity": trade,
        "price": net // trade,
        "allocations": [{"account": "F1", "quantity": trade, "commission": 0, "netAmount": net}],
    }
    return json.dumps({"trades": [allocation]}).encode()


async def _submit(browser: Browser, path: str, action: str) -> None:
    await wait_for_text(browser, path, f'action="{action}"')
    form = html.fromstring((await browser.get(path)).text).xpath(f".//form[@action='{action}']")[0]
    fields = {one.name: one.get("value") for one in form.xpath(".//input")}
    response = await browser.post(action, **fields, do="approve")
    assert response.to, response.text.partition("<main")[2]
