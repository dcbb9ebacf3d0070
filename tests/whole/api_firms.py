"""Two firms that trade through the API of real daemons, of this release or the previous one."""

import json
import subprocess
from collections.abc import Mapping
from contextlib import closing, suppress
from datetime import timedelta
from typing import Any

import pytest
from consortium import BROKER, CONF, MANAGER, Consortium
from scenes.nodes.api_scene import ApiClient, api_client
from scenes.nodes.network_setup import OPEN_FIGURES
from scenes.nodes.running_node import free_ports, until
from scenes.settlement.complete_ssis import PLACE, queue_approved
from scenes.stores.plain_store import open_sqlite
from scenes.trading.contradicted_trades import (
    TradeMessages,
    find_answer,
    list_quantities,
    read_instructed,
    read_states,
)
from two_nodes import edit, read

from adapters.clock import current_time
from canonical.settlement.standing_details import StandingDetail
from canonical.trade import SettlementSide
from node.consortium.network.loader import load_network
from node.consortium.network_state.replay import load_network_state
from node.consortium.network_state.state import NetworkState
from node.core.base.version import PREVIOUS_RELEASE
from node.core.store.store import STORE_FILE

RULES = {"agreeing": OPEN_FIGURES}
NAMES = {BROKER: "broker", MANAGER: "manager"}


class Firms:
    """Both firms' systems on the API, and their custodians on folders. at: each firm's node."""

    def __init__(self, network: Consortium, at: Mapping[str, str]) -> None:
        self.network, self.at, self._tokens = network, dict(at), dict[str, str]()
        today = current_time().date()
        wednesday = today + timedelta(days=16 - today.weekday())
        dates = {"trade_date": str(today), "settlement_date": str(wednesday)}
        self.messages = TradeMessages(BROKER, MANAGER, dates)

    def connect(self, lei: str, **settings: str) -> None:
        """Write the files of a firm's system and custodian."""
        folder, name = self.network.folder(self.at[lei]), f"{NAMES[lei]}-custodian"
        edit(folder / "node.toml", api={"port": free_ports(1)})
        self._tokens[lei] = api_client(folder, f"{NAMES[lei]}-desk", lei, **settings)
        text = (CONF / "clients/custodian.toml").read_text().replace("/custodian/", f"/{name}/")
        (file := folder / f"clients/{name}.toml").write_text(text)
        edit(file, name=name, institution=lei)
        for part in ("in", "out", "error", "archive"):
            (folder / "exchange" / name / part).mkdir(parents=True)

    def approve_ssis(self) -> None:
        """Give each firm a complete SSI."""
        state = self.load_state(self.at[BROKER])
        for lei, agent in ((BROKER, "BAGTJPJT"), (MANAGER, "CUSTJPJT")):
            since = current_time().date() - timedelta(days=7)
            detail = StandingDetail(since=since, place=PLACE, own=SettlementSide(agent=agent, account="100"))
            with closing(self.open_store(self.at[lei])) as connection, connection:
                queue_approved(connection, state, lei, 1, details=(detail,))
        query = "SELECT 1 FROM standing_detail WHERE institution = ?"
        until(lambda: all(self.rows(sp, query, lei) for lei, sp in self.at.items()))

    def rows(self, sp: str, query: str, *values: str) -> list[Any]:
        """Query the store of any release."""
        with closing(self.open_store(sp)) as connection:
            return connection.execute(query, values).fetchall()

    def load_state(self, sp: str) -> NetworkState:
        """Load the network's state from the store of any release."""
        with closing(self.open_store(sp)) as connection:
            return load_network_state(connection, load_network(self.network.folder(sp) / "network.toml"))

    def open_store(self, sp: str):
        """Open a node's store beside its daemon."""
        return open_sqlite(self.network.folder(sp) / "data" / STORE_FILE, timeout=60)

    def reach(self, lei: str) -> ApiClient:
        """Return a firm's client, once the API listens."""
        port = read(self.network.folder(self.at[lei]) / "node.toml")["api"]["port"]
        client = ApiClient(port, self._tokens[lei])

        def listens() -> bool:
            with suppress(OSError):
                return client.get("/v1/health").status == 200
            return False

        until(listens)
        return client

    def play(self, number: int, steps: str) -> None:
        """Send a trade's messages, each once the last is final at both nodes."""
        for step in steps.split():
            self.send(*self.messages.write(number, step))

    def send(self, sender: str, message: dict[str, Any]) -> None:
        """Send a message, and wait until it is final at both nodes."""
        query = """SELECT 1 FROM reference JOIN decided USING (position)
            WHERE reference = ? AND finality = 'final'"""
        reply = self.reach(sender).submit(message)
        assert reply.status == 202, reply
        until(lambda: all(self.rows(sp, query, message["reference"]) for sp in self.at.values()))

    def get(self, lei: str, path: str) -> Any:
        """Read from the API. A busy node may ask for another attempt."""
        client, replies = self.reach(lei), []
        until(lambda: replies.append(client.get(path)) or replies[-1].status != 503)
        assert replies[-1].status == 200, replies[-1]
        return replies[-1].json

    def answer(self, number: int, lei: str = MANAGER, act: str = "confirm_figures") -> None:
        """Answer a trade's conflict."""
        path = f"/v1/trades/CONFIRM-{number}/acts"
        reply = self.reach(lei).ask("POST", path, json.dumps(find_answer(self.get(lei, path), act)).encode())
        assert reply.status == 202, reply

    def list_instructed(self, lei: str) -> list[int]:
        """List the quantities that a firm's custodian has from all nodes."""
        files = self.network.root.glob(f"*/exchange/{NAMES[lei]}-custodian/out/[!.]*.fin")
        return read_instructed(sorted((one.read_text() for one in files), key=lambda text: "{PDE:" in text))

    def expect(self, states: Mapping[int, str], *instructed: int, only: str | None = None) -> None:
        """Wait for both firms' conflicts, and for exactly these trades at their custodians."""
        expected = list_quantities(*instructed)
        for lei in [only] if only else self.at:
            with suppress(AssertionError):  # the comparison below says more
                until(lambda lei=lei: len(self.list_instructed(lei)) >= len(expected))
                until(lambda lei=lei: read_states(self.get(lei, "/v1/queue")) == states)
            found = read_states(self.get(lei, "/v1/queue")), self.list_instructed(lei)
            assert found == (states, expected), (lei, found)


def build_earlier_program(release: str = PREVIOUS_RELEASE) -> str:
    """Return the `yakujo` command of an earlier release."""
    command = [CONF.parent / "scripts/earlier_release", release]
    made = subprocess.run(command, capture_output=True, text=True, check=False)
    if made.returncode == 2:
        pytest.skip("needs the repository's history")
    assert made.returncode == 0, made.stderr
    return f"{made.stdout.splitlines()[-1]}/.venv/bin/yakujo"
