"""The mandates, cure, pending changes, statement, shared custodian and JSON client of release 0.8.0 continue.

The tests use only commands, files, the page and the API, and judge by the custodian's messages.
"""

import json
from collections.abc import Iterator
from pathlib import Path

import pytest
from scenes.nodes.running_node import as_data, until
from scenes.releases import released_contradictions as contradictions
from scenes.releases import released_mandates as trades
from scenes.releases.released_mandates import FIRMS, SharedCustodianClients, build_json, start_upgraded
from scenes.releases.released_provider import calculate_net

pytestmark = [pytest.mark.xdist_group("running node"), pytest.mark.starts_at("2026-11-20T15:20")]


@pytest.fixture(scope="module")
def clients(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SharedCustodianClients]:
    with start_upgraded("mandates", tmp_path_factory.mktemp("mandates")) as found:
        yield found


def expect(clients: SharedCustodianClients, quantity: int, *expected: tuple[str, int]) -> None:
    """Wait until each firm has sent exactly these messages of a quantity: function and amount."""

    def read(firm: str) -> list[tuple[str, int]]:
        return [
            (one.function, one.amount) for one in clients.read_instructions(firm) if one.quantity == quantity
        ]

    until(lambda: all(len(read(firm)) >= len(expected) for firm in FIRMS) and clients.is_at_rest())
    assert [read(firm) for firm in FIRMS] == [list(expected)] * len(FIRMS)


def list_items(clients: SharedCustodianClients, firm: str, trade: int) -> list[dict]:
    queue = clients.read_queue(firm)
    items = (*queue["items"], *queue["waiting"])
    return [one for one in items if one.get("trade", {}).get("quantity") == str(trade)]


def test_the_store_is_whole_and_nothing_is_instructed_again(clients: SharedCustodianClients):
    for command in ("audit", "scrub"):
        clients.run("ledger", command, clients.folder)
    for trade, commission in ((trades.CURED, 101), (trades.FROM_JSON, 0), (trades.STATED, 0)):
        expect(clients, trade, ("NEWM", calculate_net(trade) + commission))
    for firm in FIRMS:
        assert list_items(clients, firm, trades.CURED) == list_items(clients, firm, trades.FROM_JSON) == []


async def test_the_cure_holds_until_staff_withdraw_it_under_their_mandates(clients: SharedCustodianClients):
    clients.send_side("manager", 300, commission=300)
    clients.send_side("broker", 300, commission=301)
    expect(clients, 300, ("NEWM", calculate_net(300) + 301))
    await clients.sign_rules(f"/habits/JPY-{FIRMS['broker']}?withdraw=true")
    clients.send_side("manager", 400, commission=400)
    clients.send_side("broker", 400, commission=401)
    until(
        lambda: (
            "400" in [one["quantity"] for one in as_data("trade", "list", clients.folder, "--status", "MISM")]
        )
    )
    expect(clients, 400)


def test_the_pending_changes_are_agreed_once_they_are_equal(clients: SharedCustodianClients):
    trade, old = trades.DISPUTED, calculate_net(trades.DISPUTED)
    until(lambda: all(list_items(clients, firm, trade) for firm in FIRMS))
    expect(clients, trade, ("NEWM", old))
    clients.send_side("manager", trade, extra_yen=trades.BROKERS_YEN, version=2)
    expect(clients, trade, ("NEWM", old), ("CANC", old))
    for message in clients.read_custodian():  # the shared link routes each answer to its firm
        if message.function == "CANC":
            clients.confirm_cancellation(message)
    expect(clients, trade, ("NEWM", old), ("CANC", old), ("NEWM", calculate_net(trade, trades.BROKERS_YEN)))


def test_the_statement_stands_until_a_newer_one_comes(clients: SharedCustodianClients):
    [instruction] = (one for one in clients.read_instructions("manager") if one.quantity == trades.STATED)
    until(lambda: list_items(clients, "manager", trades.STATED))
    clients.send_statement(instruction, "FUTU", minute=5)
    assert list_items(clients, "manager", trades.STATED)
    clients.send_statement(instruction, "FUTU", minute=20)
    until(lambda: not list_items(clients, "manager", trades.STATED))


def test_the_drafted_json_client_is_read_and_answered(clients: SharedCustodianClients):
    clients.drop(trades.JSON_CLIENT, "json", build_json(500))
    clients.send_side("broker", 500)
    expect(clients, 500, ("NEWM", calculate_net(500)))
    files = (clients.folder / "exchange" / trades.JSON_CLIENT / "out").glob("[!.]*.json")
    answers = [one for file in files for one in json.loads(file.read_bytes())["results"]]
    released, new = (
        sorted((one["status"], *one) for one in answers if one["reference"] == f"T{trade}")
        for trade in (trades.FROM_JSON, 500)
    )
    assert new == released != []


def test_the_upgrade_shows_contradicted_trades_and_changes_no_instruction(tmp_path: Path):
    funds = sorted(one for trade in contradictions.INSTRUCTED.values() for one in trade.values())
    with start_upgraded("contradictions", tmp_path) as clients:
        clients.run("ledger", "audit", clients.folder)
        for firm in FIRMS:
            assert list_items(clients, firm, contradictions.SOUND) == []
            first = clients.read_queue(firm)["items"][:3]
            assert {int(one["trade"]["quantity"]): one["conflict"]["cause"] for one in first} == {
                contradictions.CANCELLED: "cancelled",
                contradictions.OTHER_SPLIT: "other_figures",
                contradictions.BUSTED: "report_changed",
            }
            found = sorted(one[:3] for one in clients.read_instructions(firm))
            assert found == [("NEWM", one, one * contradictions.PRICE) for one in funds]
