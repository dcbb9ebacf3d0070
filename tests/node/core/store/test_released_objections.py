"""The objections, working orders and withdrawn instructions of release 0.10.0 continue.

The tests use only commands, files and the API, and judge by the custodian's messages.
"""

from collections.abc import Iterator

import pytest
from scenes.nodes.running_node import Daemon, until, yakujo
from scenes.releases import released_objections as trades
from scenes.releases.released_conflicts import expect, expect_once, read_settlement
from scenes.releases.released_mandates import FIRMS
from scenes.releases.released_objections import ObjectingClients, unpack_objections
from scenes.releases.released_provider import calculate_net

pytestmark = [pytest.mark.xdist_group("running node"), pytest.mark.starts_at("2026-11-20T15:20")]


@pytest.fixture(scope="module")
def clients(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ObjectingClients]:
    """The upgraded node, whose custodian's link comes back after the start."""
    found = unpack_objections(tmp_path_factory.mktemp("objections"))
    with Daemon(found.folder, found.environment) as daemon:
        until(lambda: "deliveries_waiting_for_client" in daemon.logged())
        found.unmounted.rename(found.unmounted.with_name("custodian"))
        until(found.is_at_rest)
        yield found


def expect_held(clients: ObjectingClients, trade: int, cause: str) -> None:
    """Check that both firms are asked about a trade, and that the custodian has nothing of it."""
    until(lambda: all(trade in clients.list_conflicts(firm) for firm in FIRMS))
    assert [clients.list_conflicts(firm)[trade] for firm in FIRMS] == [cause] * len(FIRMS)
    expect(clients, {trade: []})
    assert read_settlement(clients, trade) == ("held", "held")


def expect_released(clients: ObjectingClients, trade: int) -> None:
    expect_once(clients, trade)
    until(lambda: not any(trade in clients.list_conflicts(firm) for firm in FIRMS))


def test_delivered_and_waiting_instructions_arrive_once(clients: ObjectingClients):
    expect_once(clients, trades.DELIVERED, trades.WAITING)


def test_a_withdrawn_instruction_never_leaves(clients: ObjectingClients):
    replacement = ("NEWM", calculate_net(trades.AMENDED, trades.EXTRA_YEN))
    expect(clients, {trades.CANCELLED: [], trades.AMENDED: [replacement]})
    assert read_settlement(clients, trades.CANCELLED) == ("cancelled", "cancelled")


def test_a_negative_response_holds_until_the_firm_affirms(clients: ObjectingClients):
    expect_held(clients, trades.REJECTED, "objected")
    clients.respond(trades.REJECTED, affirms=True)
    expect_released(clients, trades.REJECTED)


def test_a_rejected_correction_holds_until_the_firm_confirms_the_figures(clients: ObjectingClients):
    expect_held(clients, trades.MISCORRECTED, "change_rejected")
    clients.confirm_figures(trades.MISCORRECTED)
    expect_released(clients, trades.MISCORRECTED)


def test_a_bust_holds_until_a_fill_covers_the_booking(clients: ObjectingClients):
    trade = trades.UNCOVERED
    expect_held(clients, trade, "report_changed")
    clients.report(trade, 4, 100, trade)
    expect_released(clients, trade)


def test_a_bust_holds_a_booking_that_comes_after_the_upgrade(clients: ObjectingClients):
    clients.book(trades.BUSTED)
    expect_held(clients, trades.BUSTED, "report_changed")


def test_a_fill_can_be_busted_after_the_upgrade(clients: ObjectingClients):
    trade = trades.FILLED
    clients.report(trade, 3, 100, trade - 100, busts=2)
    clients.book(trade)
    expect_held(clients, trade, "report_changed")


def test_the_store_is_whole(clients: ObjectingClients):
    for command in ("audit", "scrub"):
        done = yakujo("ledger", command, clients.folder)
        assert done.returncode == 0, done.stdout + done.stderr
