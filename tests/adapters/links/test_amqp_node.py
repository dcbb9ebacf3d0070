"""A real node with AMQP clients: its commands, and kills of the node and of RabbitMQ at each step."""

import asyncio
import json
import re
import tomllib
from collections import defaultdict
from contextlib import AsyncExitStack, closing
from pathlib import Path
from typing import Any
from urllib.request import urlopen

import pytest
import tomli_w
from scenes.nodes.fix_nodes import CLIENTS, make_node
from scenes.nodes.running_node import Daemon, as_data, free_ports, yakujo
from scenes.peers.amqp_client import DISPOSITION, TRANSFER, Relay, message, put, take
from scenes.peers.fix_peers import free_port
from scenes.peers.rabbitmq import shared_broker
from scenes.tooling.waits import until

from node.core.store.store import STORE_FILE, read_store

pytestmark = [pytest.mark.xdist_group("link amqp"), pytest.mark.timeout(400)]

STEPS = {
    "message-under-way": ("broker", TRANSFER),
    "message-stored": ("node", DISPOSITION),
    "answer-under-way": ("node", TRANSFER),
    "answer-queued": ("broker", DISPOSITION),
}
"""The frame that never arrives, and who sends it."""


def order(reference: str) -> bytes:
    """An allocation instruction."""
    days = {"trade_date": "2026-11-20", "settlement_date": "2026-11-25"}
    instruction = {
        "kind": "allocation_instruction",
        "reference": reference,
        "broker": {"lei": "YAKUJOTRIALBROKER023"},
        "links": [{"kind": "client_order", "value": reference}],
        "terms": {"side": "buy", "instrument": {"japan_code": "7203"}, **days},
        "block": {"quantity": "1000", "price": {"value": "2845.5", "currency": "JPY"}},
        "allocations": [{"account": {"code": "F1", "scheme": "proprietary"}, "quantity": "1000"}],
    }
    return json.dumps({"messages": [instruction]}).encode()


def add_client(folder: Path, name: str, link: dict[str, Any]) -> None:
    """Write the example of conf/ with another name and link."""
    client = tomllib.loads((CLIENTS / "manager-amqp.toml").read_text()) | {"name": name, "link": link}
    (folder / "clients" / f"{name}.toml").write_text(tomli_w.dumps(client))


def count(folder: Path, rows: str) -> int:
    with closing(read_store(folder / "data" / STORE_FILE)) as connection:
        return int(connection.execute(f"SELECT COUNT(*) FROM {rows}").fetchone()[0])  # noqa: S608 - our text


def back_up_and_restore(folder: Path, restored: Path) -> None:
    vault, reader = folder.parent / "vault", folder.parent / "reader"
    assert yakujo("keys", "reader", reader, "--name", "vault").returncode == 0
    as_data("backup", "take", vault, folder, "--reader", reader / "reader.toml")
    as_data("backup", "restore", vault, restored, "--key", reader)


async def next_answer(link: dict[str, Any]) -> tuple[Any, dict[str, Any]]:
    """The correlation id and the content of the one answer that is due."""
    answers: list[Any] = []
    await until(lambda: bool(answers.extend(take(link)) or answers))
    [answer] = answers
    return answer.correlation_id, json.loads(bytes(answer.body))


@pytest.mark.parametrize("victim", ["node", "broker"])
async def test_a_kill_at_each_step_loses_and_doubles_nothing(tmp_path: Path, victim: str):
    """Each client stands at another step when the kill comes, on a classic and on a quorum queue."""
    broker, folder = shared_broker(), tmp_path / "node"
    make_node(folder, {})
    steps = {f"{kind}-{step}": frame for kind in ("classic", "quorum") for step, frame in STEPS.items()}
    links = {name: broker.link(name.partition("-")[0]) for name in steps}
    async with AsyncExitStack() as stack:
        relays = {name: await stack.enter_async_context(Relay()) for name in steps}
        for name, relay in relays.items():
            add_client(folder, name, links[name] | {"port": relay.port})
            relay.stall(*steps[name])
            put(links[name], message(order(name), id=name))
        node = Daemon(folder)
        await asyncio.to_thread(node.__enter__)
        stack.push_async_callback(asyncio.to_thread, node.end)
        await until(lambda: all(relay.stalled.is_set() for relay in relays.values()))
        await asyncio.to_thread(node.kill if victim == "node" else broker.crash)
        for relay in relays.values():
            await relay.cut()
        await asyncio.to_thread(node.__enter__ if victim == "node" else broker.start)
        for name, link in links.items():
            await asyncio.to_thread(put, link, message(order(f"{name}-last"), id="last"))
        await until(lambda: count(folder, "delivery WHERE delivered IS NOT NULL") >= 2 * len(steps), 150)
    assert (count(folder, "raw"), count(folder, "said")) == (2 * len(steps), 2 * len(steps))
    for name, link in links.items():
        answers, bodies = take(link), defaultdict(set)
        for answer in answers:
            bodies[answer.id].add(bytes(answer.body))
        contents = [json.loads(body) for [body] in bodies.values()]  # one body for each id
        assert [one["to"][0]["reference"] for one in contents] == [name, f"{name}-last"]
        assert {one["status"] for one in contents} == {"received"}
        assert len(answers) == (3 if name.endswith("answer-queued") else 2)
        assert take(link, "in_queue") == []


async def test_an_operator_connects_a_client_to_a_running_node(tmp_path: Path):
    """check, alarm, reload, rejections, status, metrics, backup and a shadow."""
    broker, folder = shared_broker(), tmp_path / "node"
    make_node(folder, {})
    link, metrics = broker.link(bytes_max=2_000), free_port()
    with (folder / "node.toml").open("a") as file:
        file.write(f"\n[metrics]\nport = {metrics}\n")
    add_client(folder, "manager", link | {"out_queue": "absent"})
    checked = await asyncio.to_thread(yakujo, "check", folder)
    assert (checked.returncode != 0, "amqp:not-found" in checked.stdout) == (True, True)
    with Daemon(folder):
        await until(lambda: count(folder, "alarm WHERE text LIKE '%the queue absent cannot be used%'") == 1)
        add_client(folder, "manager", link)
        assert "RabbitMQ" in (await asyncio.to_thread(yakujo, "check", folder)).stdout
        assert (await asyncio.to_thread(yakujo, "reload", folder)).returncode == 0
        cases = [
            (order("A1"), "received", []),
            (order("A1").decode(), "received", []),
            ({"quantity": 100}, "refused", ["unsupported"]),
            ({"quantity": 100}, "refused", ["unsupported"]),
            (bytes(2_001), "refused", ["too_large"]),
            (b"", "refused", ["empty"]),
            (b"", "refused", ["empty"]),
        ]
        for number, (body, status, rules) in enumerate(cases):
            put(link, message(body, id=number))
            correlation, answer = await next_answer(link)
            found = [problem["rule"] for problem in answer.get("problems", [])]
            assert (correlation, answer["status"], found) == (number, status, rules)
        assert count(folder, "(SELECT DISTINCT source FROM said)") == 1
        await until(lambda: [one["sent"] for one in as_data("status", folder)["sessions"]] == [len(cases)])
        assert (
            f"AMQP {link['in_queue']} at 127.0.0.1:{broker.port}: logged on"
            in yakujo("status", folder).stdout
        )
        with urlopen(f"http://127.0.0.1:{metrics}/metrics") as page:  # noqa: ASYNC210 - the loop is idle
            assert re.search(r'yakujo_client_connected\{.*client="manager".*\} 1', page.read().decode())
    await asyncio.to_thread(back_up_and_restore, folder, tmp_path / "restored")
    state = Path("data", "amqp", "manager.json")
    assert (tmp_path / "restored" / state).read_bytes() == (folder / state).read_bytes()
    shadow = tmp_path / "shadow"
    made = await asyncio.to_thread(
        yakujo, "node", "shadow", "init", shadow, "--of", folder, "--port", str(free_ports(3))
    )
    assert made.returncode == 0, made.stderr
    assert tomllib.loads((shadow / "clients" / "manager.toml").read_text())["link"]["kind"] == "copies"
