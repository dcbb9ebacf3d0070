"""Conflicts with real daemons: a killed provider, a firm's move, and members that run release 0.8.0."""

import json
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, closing, suppress
from datetime import timedelta
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest
from consortium import BROKER, CONF, MANAGER, SERVED, Consortium, done, level
from scenes.nodes.api_scene import ApiClient, api_client, api_node
from scenes.nodes.network_setup import OPEN_FIGURES
from scenes.nodes.running_node import free_ports, until
from scenes.settlement.complete_ssis import PLACE, queue_approved
from scenes.stores.plain_store import open_sqlite
from scenes.trading.contradicted_trades import (
    ALLOCATED_LATE,
    CANCELLED_FIRST,
    TradeMessages,
    find_answer,
    list_quantities,
    read_conflicts,
    read_instructed,
    read_states,
)
from two_nodes import NEW, OLD, TwoNodes, edit, read

from adapters.clock import current_time
from canonical.settlement.standing_details import StandingDetail
from canonical.trade import SettlementSide
from node.consortium.setup.settings import load_settings
from node.core.store.store import STORE_FILE
from node.reporting.inspection.store_reader import load_current_state

pytestmark = [pytest.mark.timeout(600), pytest.mark.process]
RULES = {"agreeing": OPEN_FIGURES}
NAMES = {BROKER: "broker", MANAGER: "manager"}
RELEASE = "596df27c6"  # 0.8.0


class Firms:
    """Both firms' systems on the API, and their custodians on folders. at: each firm's node."""

    def __init__(self, network: Consortium, at: Mapping[str, str]) -> None:
        self.network, self.at, self._tokens = network, dict(at), dict[str, str]()
        today = current_time().date()
        wednesday = today + timedelta(days=16 - today.weekday())
        dates = {"trade_date": str(today), "settlement_date": str(wednesday)}
        self._messages = TradeMessages(BROKER, MANAGER, dates)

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

    def approve_ssis(self, reader: str) -> None:
        """Give each firm a complete SSI. reader: a node of this release."""
        state = load_current_state(load_settings(self.network.folder(reader) / "node.toml"))
        for lei, agent in ((BROKER, "BAGTJPJT"), (MANAGER, "CUSTJPJT")):
            since = current_time().date() - timedelta(days=7)
            detail = StandingDetail(since=since, place=PLACE, own=SettlementSide(agent=agent, account="100"))
            with closing(self._open(self.at[lei])) as connection, connection:
                queue_approved(connection, state, lei, 1, details=(detail,))
        query = "SELECT 1 FROM standing_detail WHERE institution = ?"
        until(lambda: all(self.rows(sp, query, lei) for lei, sp in self.at.items()))

    def rows(self, sp: str, query: str, *values: str) -> list[Any]:
        """Query the store of any release."""
        with closing(self._open(sp)) as connection:
            return connection.execute(query, values).fetchall()

    def _open(self, sp: str):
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
        query = """SELECT 1 FROM reference JOIN decided USING (position)
            WHERE reference = ? AND finality = 'final'"""
        for step in steps.split():
            sender, message = self._messages.write(number, step)
            reply = self.reach(sender).submit(message)
            assert reply.status == 202, reply
            until(lambda one=message: all(self.rows(sp, query, one["reference"]) for sp in self.at.values()))

    def get(self, lei: str, path: str) -> Any:
        """Read from the API. A busy node may ask for another attempt."""
        client, replies = self.reach(lei), []
        until(lambda: replies.append(client.get(path)) or replies[-1].status != 503)
        assert replies[-1].status == 200, replies[-1]
        return replies[-1].json

    def answer(self, number: int, lei: str = MANAGER) -> None:
        """Confirm a trade's agreed figures."""
        path = f"/v1/trades/CONFIRM-{number}/acts"
        reply = self.reach(lei).ask("POST", path, json.dumps(find_answer(self.get(lei, path))).encode())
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
            assert (read_states(self.get(lei, "/v1/queue")), self.list_instructed(lei)) == (states, expected)


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as made:
        yield made


def start_providers(root: Path, stack: ExitStack, programs: Mapping[str, str]) -> Firms:
    """Run three members. programs: the `yakujo` of those on an earlier release."""
    network = Consortium(root)
    network.found(relationships=[{"broker": BROKER, "investor": MANAGER, "rules": RULES}])
    (root / "sp2/clients/manager-cp932.toml").unlink()
    firms = Firms(network, {BROKER: "sp1", MANAGER: "sp2"})
    firms.connect(BROKER)
    firms.connect(MANAGER, **{} if "sp2" in programs else {"affirmations": "automatic"})
    for sp in SERVED:
        if sp in programs:
            network.daemons[sp].program = (programs[sp],)
        network.daemons[sp].start()
        stack.callback(network.daemons[sp].end)
    for sp in SERVED:
        network.daemons[sp].wait_until_it_runs()
    firms.approve_ssis(min(SERVED.keys() - programs.keys()))
    return firms


def test_a_hold_outlasts_a_kill_and_the_answer_instructs_each_fund_once(tmp_path: Path, stack: ExitStack):
    firms = start_providers(tmp_path, stack, {})
    firms.play(1, CANCELLED_FIRST)
    firms.expect({1: "held"})
    daemon = firms.network.daemons["sp2"]
    daemon.kill()
    daemon.start()
    daemon.wait_until_it_runs()
    firms.expect({1: "held"})
    firms.answer(1)
    firms.expect({}, 1)
    firms.play(2, "confirm affirm")  # a repeated instruction would leave before this one
    firms.expect({}, 1, 2)
    level(firms.network, *SERVED)


class NewProvider(TwoNodes):
    """A lone provider that this release has founded, without calendars or sample trades."""

    def __init__(self, root: Path, stack: ExitStack) -> None:
        Consortium.__init__(self, root)
        self.stack = stack
        with patch("node.consortium.setup.trial.with_shipped_markets", dict):
            api_node(self.folder(OLD), RULES)

    def trade(self) -> None:
        """Only wait until the node has announced its release."""
        self.daemons[OLD].wait_until_it_runs()
        until(lambda: OLD in load_current_state(load_settings(self.folder(OLD) / "node.toml")).installed)


def test_a_move_keeps_holds_items_and_answers(tmp_path: Path, stack: ExitStack):
    held, sent, answered, affirmed_later = 1, 2, 3, 4
    network = NewProvider(tmp_path, stack)
    firms = Firms(network, dict.fromkeys(NAMES, OLD))
    firms.connect(BROKER)
    firms.connect(MANAGER, affirmations="automatic")
    network.set_up(has_api=True, approvals=())
    firms.approve_ssis(OLD)
    firms.play(held, CANCELLED_FIRST)
    firms.play(sent, ALLOCATED_LATE)
    firms.play(answered, CANCELLED_FIRST)
    firms.answer(answered)
    firms.play(affirmed_later, "allocate confirm cancel")
    firms.expect({held: "held", sent: "sent"}, sent, answered)

    network.delegate(MANAGER, NEW)
    network.move(MANAGER, NEW)
    firms.at[MANAGER] = NEW
    firms.expect({held: "held", sent: "sent"}, sent, answered)
    firms.play(affirmed_later, "affirm")
    firms.answer(held)
    firms.answer(sent)
    firms.expect({affirmed_later: "held"}, held, sent, answered)
    done("ledger", "audit", network.folder(NEW))


@pytest.fixture(scope="module")
def earlier_program() -> str:
    command = [CONF.parent / "scripts/earlier_release", RELEASE]
    made = subprocess.run(command, capture_output=True, text=True, check=False)
    if made.returncode == 2:
        pytest.skip("needs the repository's history")
    assert made.returncode == 0, made.stderr
    return f"{made.stdout.splitlines()[-1]}/.venv/bin/yakujo"


@pytest.mark.parametrize(("firm", "other"), [(MANAGER, BROKER), (BROKER, MANAGER)], ids=["manager", "broker"])
def test_beside_an_earlier_release_a_node_holds_its_own_side(
    tmp_path: Path, stack: ExitStack, earlier_program: str, firm: str, other: str
):
    """The firm's second provider, sp3, runs the earlier release too."""
    earlier = ("sp1" if other == BROKER else "sp2", "sp3")
    stack.enter_context(patch.dict(SERVED, sp3=(firm,)))
    firms = start_providers(tmp_path, stack, dict.fromkeys(earlier, earlier_program))

    def run_earlier(*arguments: str | Path) -> str:
        ended = subprocess.run([earlier_program, *arguments], capture_output=True, text=True, check=False)
        assert ended.returncode == 0, ended.stdout + ended.stderr
        return ended.stdout

    firms.play(1, CANCELLED_FIRST)
    firms.expect({1: "held"}, only=firm)
    firms.expect({}, 1, only=other)
    assert "earlier release" in read_conflicts(firms.get(firm, "/v1/queue"))[1]["note"]["en"]
    until(lambda: len(firms.rows("sp3", "SELECT 1 FROM hold")) == 2)
    assert "F1: incomplete, held" in run_earlier("trade", "history", "CONFIRM-1", tmp_path / "sp3")

    firms.answer(1, firm)
    firms.expect({}, 1)
    until(lambda: firms.rows("sp3", "SELECT 1 FROM deed") and not firms.rows("sp3", "SELECT 1 FROM hold"))
    assert "confirm_figures" in run_earlier("trade", "history", "CONFIRM-1", tmp_path / "sp3")
    for sp in SERVED:
        until(lambda sp=sp: firms.rows(sp, "SELECT 1 FROM clearance WHERE is_answer"))
        assert firms.rows(sp, "SELECT DISTINCT finality FROM decided") == [("final",)]
        assert firms.rows(sp, "SELECT 1 FROM set_aside UNION ALL SELECT 1 FROM hold") == []
    for sp in earlier:  # a node that starts first waits for its routes
        assert firms.rows(sp, "SELECT text FROM alarm WHERE cleared IS NULL AND key <> 'routes'") == []
    assert firms.get(other, "/v1/queue")["items"] == []
