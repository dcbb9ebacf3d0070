"""The table contract, blotter, backdated tariff, added node and requests of release 0.7.0 continue.

The tests use only commands, files and the API, and judge by the custodian's messages.
"""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

import pytest
from scenes.nodes.running_node import Daemon, as_data, until
from scenes.releases import released_corrections as trades
from scenes.releases.released_corrections import TwoNodeClients
from scenes.releases.released_nodes import RELEASED, unpacked, vote_for_new_messages, with_free_ports
from scenes.releases.released_provider import (
    CANCEL,
    REPLACE,
    CustodianMessage,
    build_table,
    calculate_net,
    shift_clock,
)

ARCHIVE = RELEASED / "637b1e4" / "corrections.tar.xz"
pytestmark = pytest.mark.xdist_group("running node")


class Provider:
    """The unpacked archive. earlier: the release's instructions by trade, all collected."""

    def __init__(self, folder: Path) -> None:
        self.clients = TwoNodeClients(unpacked(ARCHIVE, folder) / "node" / "sp1")
        self.earlier = {one.quantity: one for one in self.clients.read_custodian()}
        for file in folder.glob("node/*/exchange/*/out/*"):
            file.unlink()
        self._expected: list[CustodianMessage] = []

    def expect(self, *expected: tuple[str, int, int]) -> list[CustodianMessage]:
        """Wait for exactly these further messages: function, quantity and amount."""

        def list_new() -> list[CustodianMessage]:
            return sorted(self.clients.read_custodian()[len(self._expected) :])

        until(lambda: len(list_new()) >= len(expected) and self.clients.is_at_rest())
        self._expected += (new := list_new())
        assert [one[:3] for one in new] == list(expected)
        return new

    def confirm_cancellation(self, trade: int) -> None:
        """Wait for the cancellation of the release's instruction, and confirm it."""
        [cancellation] = self.expect(("CANC", trade, calculate_net(trade)))
        assert cancellation.instruction == self.earlier[trade].reference
        self.clients.confirm_cancellation(cancellation)

    def act(self, firm: str, action: str, trade: str) -> None:
        """Review an action in a firm's API, and take it."""
        api, body = self.clients.connect(firm), {"action": action, "trades": [trade]}
        review = api.ask("POST", "/v1/acts/review", json.dumps(body).encode()).json
        [included] = review["included"]
        sent = api.ask("POST", "/v1/acts", json.dumps({"acts": {trade: included["name"]}}).encode())
        assert sent.status == 202, sent.json
        until(self.clients.is_at_rest)


@contextmanager
def upgraded(folder: Path) -> Iterator[Provider]:
    found, environment = Provider(folder), shift_clock(20)
    with_free_ports([found.clients.folder, found.clients.added])
    with Daemon(found.clients.folder, environment), Daemon(found.clients.added, environment):
        vote_for_new_messages(found.clients.folder)
        found.expect()
        yield found
        found.expect()


@pytest.fixture(scope="module")
def provider(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Provider]:
    with upgraded(tmp_path_factory.mktemp("corrections")) as found:
        yield found


def test_the_blotter_still_lacks_its_trade_and_the_next_one_replaces_it(tmp_path: Path):
    """This test has its own nodes, because each other test changes the trades that the blotter checks."""
    with upgraded(tmp_path) as provider:
        read = partial(provider.clients.read_queue, "manager", "books")
        until(lambda: read()["books"]["state"] != "comparing")
        assert (read()["books"]["state"], read()["books"]["differences"]) == ("differs", 1)
        assert [one["trade"]["quantity"] for one in read()["items"]] == [str(trades.UNBOOKED)]
        provider.clients.send_blotter(trades.UNBOOKED, *trades.BOOKED)
        until(lambda: read()["books"]["state"] == "pending")  # the two requests are still unanswered
        assert read()["items"] == []


def test_a_keyed_row_is_amended_and_its_repeated_neighbour_stays(provider: Provider):
    clients, (repeated, amended, _) = provider.clients, trades.ROWS
    known = {one["trade"] for one in as_data("trade", "list", clients.folder)}
    change = build_table(trades.TABLE, "AMEND", amended, extra_yen=7).partition(b"\n")[2]
    clients.drop(trades.TABLE, "csv", build_table(trades.TABLE, "NEW", repeated) + change)
    provider.expect()  # the broker has yet to consent
    clients.send("AS", amended, REPLACE, extra_yen=7)
    provider.confirm_cancellation(amended)
    provider.expect(("NEWM", amended, 4200 * 1049))
    assert {one["trade"] for one in as_data("trade", "list", clients.folder)} == known


def test_the_backdated_tariff_is_offered_to_both_firms_and_instructed(provider: Provider):
    queues = (provider.clients.read_queue(firm, "recalculation")["items"] for firm in ("broker", "manager"))
    [trade] = {one["trade"]["id"] for [one] in queues}
    provider.act("manager", "recalculate", trade)
    provider.expect()
    provider.act("broker", "consent", trade)
    provider.confirm_cancellation(trades.RECALCULATED)
    provider.expect(("NEWM", trades.RECALCULATED, 1_112_100 + 1112 + 111))  # 10 bp, and 10 % tax on that


def test_the_broker_consents_to_the_amendment_at_the_added_node(provider: Provider):
    provider.clients.send("AS", trades.AMENDING, REPLACE, trades.AMENDED_YEN)
    provider.confirm_cancellation(trades.AMENDING)
    provider.expect(("NEWM", trades.AMENDING, 2100 * 1026))


def test_the_manager_consents_to_the_cancellation(provider: Provider):
    provider.clients.send("J", trades.CANCELLING, CANCEL)
    provider.confirm_cancellation(trades.CANCELLING)
    provider.expect()


def test_a_new_trade_is_agreed_across_both_nodes(provider: Provider):
    provider.clients.send("J AS", 400)
    provider.expect(("NEWM", 400, 400 * 1004))
    until(
        lambda: [one["agrees"] for one in as_data("status", provider.clients.folder)["added_nodes"]] == [True]
    )
