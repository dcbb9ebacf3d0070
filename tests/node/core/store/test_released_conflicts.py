"""The conflicts, packed answers, due work, pending change and queued instructions of release 0.9.0 continue.

The tests use only commands, files and the API, and judge by the custodian's messages.
"""

import json
from collections.abc import Iterator

import pytest
from scenes.nodes.running_node import Daemon, until, yakujo
from scenes.releases import released_conflicts as trades
from scenes.releases.released_conflicts import (
    OutageClients,
    expect,
    expect_once,
    read_settlement,
    unpack_provider,
)
from scenes.releases.released_mandates import FIRMS, JSON_CLIENT, build_json
from scenes.releases.released_provider import calculate_net

pytestmark = [pytest.mark.xdist_group("running node"), pytest.mark.starts_at("2026-11-20T15:20")]


@pytest.fixture(scope="module")
def clients(tmp_path_factory: pytest.TempPathFactory) -> Iterator[OutageClients]:
    """The upgraded node, whose custodian's link comes back once the upgrade is final."""
    found = unpack_provider(tmp_path_factory.mktemp("conflicts"))
    with Daemon(found.folder, found.environment) as daemon:
        until(lambda: "deliveries_waiting_for_client" in daemon.logged())
        until(lambda: yakujo("node", "finalize", found.folder).returncode == 0)
        found.unmounted.rename(found.unmounted.with_name("custodian"))
        until(found.is_at_rest)
        yield found


def test_waiting_instructions_leave_once_when_the_link_is_back(clients: OutageClients):
    expect_once(clients, *trades.WAITING)


def test_a_waiting_instruction_and_its_cancellation_never_leave(clients: OutageClients):
    expect(clients, {trades.CANCELLED_WAITING: []})
    assert read_settlement(clients, trades.CANCELLED_WAITING) == ("cancelled", "cancelled")


def test_due_work_runs_once(clients: OutageClients):
    expect_once(clients, *trades.DUE)
    for message in clients.read_instructions("manager"):
        assert ("SAFE//SAFE-F2" in message.text) == (message.quantity in (*trades.DUE, trades.ANSWERED_DUE))


def test_answered_conflicts_stay_answered(clients: OutageClients):
    expect_once(clients, trades.ANSWERED, trades.ANSWERED_DUE)
    for firm in FIRMS:
        assert clients.list_conflicts(firm).keys() <= {trades.OPEN}


def test_the_open_conflict_holds_until_it_is_answered(clients: OutageClients):
    assert [clients.list_conflicts(firm) for firm in FIRMS] == [{trades.OPEN: "cancelled"}] * len(FIRMS)
    expect(clients, {trades.OPEN: []})
    clients.confirm_figures(trades.OPEN)
    expect_once(clients, trades.OPEN)
    until(lambda: not any(map(clients.list_conflicts, FIRMS)))


def test_the_pending_change_is_completed_by_the_broker(clients: OutageClients):
    trade, old = trades.CHANGING, calculate_net(trades.CHANGING)
    expect_once(clients, trade)
    clients.send_side("broker", trade, extra_yen=trades.EXTRA_YEN, version=1)
    expect(clients, {trade: [("NEWM", old), ("CANC", old)]})
    for message in clients.read_custodian():
        if (message.function, message.quantity) == ("CANC", trade):
            clients.confirm_cancellation(message)
    expect(clients, {trade: [("NEWM", old), ("CANC", old), ("NEWM", calculate_net(trade, trades.EXTRA_YEN))]})


def test_the_drafted_json_client_is_read_and_answered(clients: OutageClients):
    clients.drop(JSON_CLIENT, "json", build_json(600))
    clients.send_side("broker", 600)
    expect_once(clients, trades.FROM_JSON, 600)
    files = (clients.folder / "exchange" / JSON_CLIENT / "out").glob("[!.]*.json")
    answers = [one for file in files for one in json.loads(file.read_bytes())["results"]]
    released, new = (
        sorted((one["status"], *one) for one in answers if one["reference"] == f"T{trade}")
        for trade in (trades.FROM_JSON, 600)
    )
    assert new == released != []


def test_packed_answers_are_read(clients: OutageClients):
    """The rejection is the second answer of each firm's pack."""
    expect_once(clients, trades.MATCHED, trades.REJECTED)
    assert read_settlement(clients, trades.MATCHED) == ("instructed", "instructed")
    assert read_settlement(clients, trades.REJECTED) == ("failing", "failing")


def test_the_store_is_whole(clients: OutageClients):
    """The audit reads the packs again from the ledger, and compares them with the stored answers."""
    for command in ("audit", "scrub"):
        done = yakujo("ledger", command, clients.folder)
        assert done.returncode == 0, done.stdout + done.stderr
