"""Record the provider of released_conflicts.py. Runs only with the code of release 0.9.0.

The node writes the paths of its shipped mappings into its data folder, so run a temporary copy:

    old=$(mktemp -d)/e716302 && cp -a "$(scripts/earlier_release 0.9.0)" $old
    PYTHONPATH=$old:$PWD/tests:$PWD/scripts .venv/bin/python THIS_FILE

The node must stop before its next turn of due work. If it is too slow, the last check fails: run it again.
Later scenes may need later code, so run this file from a checkout of the commit that added its archive.
"""

import asyncio
import os
import re
import shutil
import sqlite3
import time
from contextlib import closing, suppress
from pathlib import Path
from tempfile import TemporaryDirectory

from aiohttp import ServerDisconnectedError
from keep_release import pack
from scenes.nodes.running_node import Daemon, free_ports, until
from scenes.releases import released_conflicts as trades
from scenes.releases.released_conflicts import OutageClients
from scenes.releases.released_mandates import FIRMS, JSON_CLIENT, build_json, open_session, write_terms
from scenes.releases.released_provider import calculate_net, shift_clock
from scenes.releases.released_settlement import add_ssi, wait_for_text
from scenes.settlement.instructed_custodians import status

from node.core.base.version import ROOT
from node.core.store.store import STORE_FILE

KEPT = Path(__file__).absolute().parent
ISINS = {  # a security each, so that these trades hold no other
    trades.ANSWERED: "JP3756600007",
    trades.OPEN: "JP3902900004",
    trades.CANCELLED_WAITING: "JP3788600009",
    trades.ANSWERED_DUE: "JP3735400008",
}
SSI = {"since": "2020-01-01", "place": "JJSDJPJT", "agent": "CUSTJPJT"}
MARKS = "SELECT name FROM setting WHERE name GLOB 'due/*/plan/*'"


class HastyClients(OutageClients):
    """Clients that do not wait for the node to read a file."""

    def drop(self, client: str, extension: str, raw: bytes) -> None:
        """Put a file into a client's folder."""
        (draft := self.folder / "exchange" / client / f"{time.monotonic_ns()}.{extension}").write_bytes(raw)
        draft.rename(draft.parent / "in" / draft.name)


def record(root: Path) -> None:
    clients = OutageClients(node := root / "sp1", shift_clock(0))
    create_node(clients)
    with Daemon(node, clients.environment) as daemon:
        asyncio.run(add_ssis(clients))
        for lei in FIRMS.values():
            clients.run("client", "add", "custodian", node, "--custodian", "CUSTJPJT", "--institution", lei)
        clients.run("client", "activate", node, "custodian", "--yes")
        securities = root.parent / "securities.csv"
        securities.write_text("ISIN,Name,Type\n" + "".join(f"{one},{one},Equity\n" for one in ISINS.values()))
        clients.run("data", "securities", "import", securities, node)
        _play_delivered(clients)
        _play_held(clients)
        _play_outage(clients)
        asyncio.run(_stop_with_due_work(clients, daemon))
    assert daemon.process.returncode == 0, daemon.logged()
    assert query(clients, MARKS), "the node has done its due work"
    (node / "test.log").unlink()
    shutil.rmtree(node / "samples")


def create_node(clients: OutageClients) -> None:
    (node := clients.folder).parent.mkdir()
    clients.run("init", node, "--port", str(free_ports(8)))
    with (node / "node.toml").open("a") as file:
        file.write(f"\n[api]\nport = {free_ports(1)}\n")
    (node / "clients/manager-cp932.toml").unlink()
    link = (node / "clients/broker-files.toml").read_text().partition("\n[link]")[2]
    (node / "clients/manager-fix.toml").write_text(
        f'name = "manager-fix"\ninstitution = "{FIRMS["manager"]}"\nformat = "fix"\nmappings = "fix44"\n'
        f'affirmations = "automatic"\n[reads]\nJ = "J"\nAU = "AU"\n'
        f"[link]{link.replace('broker-files', 'manager-fix')}"
    )
    for firm, lei in FIRMS.items():
        printed = clients.run("keys", "api", node.parent / f"{firm}.token")
        [token] = re.findall(r"(?m)^\s*(token\w* = .*)", printed)
        (node / f"clients/{firm}-api.toml").write_text(
            f'name = "{firm}-api"\ninstitution = "{lei}"\nformat = "canonical"\n'
            f'[link]\nkind = "http"\n{token}\n'
        )
        for role in ("act", "approve"):
            name = f"{firm}-{role}"
            clients.run("user", "add", name, node, "--full-name", name, "--institution", lei, "--role", role)


async def add_ssis(clients: OutageClients) -> None:
    """Add the SSIs of the broker and of fund F1."""
    async with open_session() as session:
        await add_ssi(*await clients.sign_in(session, "manager"), "F1")
        clerk, approver = await clients.sign_in(session, "broker")
        assert (await clerk.post("/settlement", safekeeping="SAFE-B", **SSI)).status == 303
        change = await wait_for_text(approver, "/settlement", r'name="change" value="(\w+)"')
        await approver.post("/settlement/answer", change=change, approves="Y")
        await wait_for_text(clerk, "/settlement", r"SAFE-B.*/settlement\?like=")


def _play_delivered(clients: OutageClients) -> None:
    node = clients.folder
    (sample := node.parents[1] / "sample.json").write_bytes(build_json(900))
    firms = ("--institution", FIRMS["manager"], "--counterparty", f"KABUTO={FIRMS['broker']}")
    clients.run(
        "client", "add", JSON_CLIENT, node, "--sample", sample, *firms, "--answer", "tax:(JP, JPY)=none"
    )
    clients.run("client", "activate", node, JSON_CLIENT, "--yes")
    clients.drop(JSON_CLIENT, "json", build_json(trades.FROM_JSON))
    clients.send_side("broker", trades.FROM_JSON)
    _agree(clients, trades.MATCHED, trades.REJECTED, trades.CHANGING)
    _answer_conflict(clients, trades.ANSWERED, "F1")
    until(lambda: len(clients.read_custodian()) >= len(FIRMS) * len(trades.DELIVERED))
    clients.send_side("manager", trades.CHANGING, extra_yen=trades.EXTRA_YEN, version=1)

    statuses = {trades.MATCHED: "MTCH//MACH", trades.REJECTED: "IPRC//REJT"}
    for firm in FIRMS:
        answered = (one for one in clients.read_instructions(firm) if one.quantity in statuses)
        answers = (status(one.reference, statuses[one.quantity]) for one in answered)
        clients.drop("custodian", "fin", b"".join(answers))
    assert query(clients, "SELECT part FROM custodian_answer ORDER BY position, part") == [0, 1, 0, 1]


def _play_held(clients: OutageClients) -> None:
    _affirm_cancelled(clients, trades.OPEN, "F1")
    _agree(HastyClients(clients.folder, clients.environment), *trades.DUE)
    until(lambda: not any(clients.folder.glob("exchange/*/in/*.fix")) and clients.is_at_rest())
    _answer_conflict(clients, trades.ANSWERED_DUE, "F2")
    for firm in FIRMS:
        assert clients.list_conflicts(firm) == {trades.OPEN: "cancelled"}
        found = sorted(one[:3] for one in clients.read_instructions(firm))
        assert found == [("NEWM", one, calculate_net(one)) for one in sorted(trades.DELIVERED)], found


def _play_outage(clients: OutageClients) -> None:
    clients.unmounted.with_name("custodian").rename(clients.unmounted)
    _agree(clients, *trades.WAITING)
    _agree_and_cancel(clients, trades.CANCELLED_WAITING)
    assert not clients.unmounted.with_name("custodian").exists()


async def _stop_with_due_work(clients: OutageClients, daemon: Daemon) -> None:
    async with open_session() as session:
        clerk, approver = await clients.sign_in(session, "manager")
        assert (await clerk.post("/settlement", account="F2", safekeeping="SAFE-F2", **SSI)).status == 303
        change = await wait_for_text(approver, "/settlement", r'name="change" value="(\w+)"')
        stopping = asyncio.create_task(asyncio.to_thread(_stop_at_first_mark, clients, daemon))
        with suppress(ServerDisconnectedError):  # the node can stop before it responds
            await approver.post("/settlement/answer", change=change, approves="Y")
    await stopping


def _stop_at_first_mark(clients: OutageClients, daemon: Daemon) -> None:
    deadline = time.monotonic() + 60
    while not query(clients, MARKS) and time.monotonic() < deadline:
        time.sleep(0.02)
    daemon.process.terminate()
    daemon.process.wait(60)


def _agree(clients: OutageClients, *agreed: int) -> None:
    for trade in agreed:
        for firm in FIRMS:
            clients.send_side(firm, trade)


def _answer_conflict(clients: OutageClients, trade: int, fund: str) -> None:
    _affirm_cancelled(clients, trade, fund)
    until(lambda: trade in clients.list_conflicts("manager"))
    clients.confirm_figures(trade)
    until(lambda: trade not in clients.list_conflicts("manager") and clients.is_at_rest())


def _affirm_cancelled(clients: OutageClients, trade: int, fund: str) -> None:
    """Make a conflict: the manager cancels its allocation, and then affirms the broker's confirmation."""
    net, terms = calculate_net(trade), f"73=1 11=O{trade} {write_terms(ISINS[trade])}"
    allocation = f"626=2 857=1 {terms} 53={trade} 6={net // trade} 78=1 79={fund} 80={trade}"
    head = f"664=AK{trade} 666=0 773=2 665=4 70=J{trade} {terms}"
    money = f"6={net // trade} 381={net} 12=0 13=3 118={net}"
    clients.send_fix("manager", "J", f"70=J{trade} 71=0 {allocation}")
    clients.send_fix("broker", "AK", f"{head} 80={trade} 862=1 528=A 863={trade} 79={fund} {money}")
    clients.send_fix("manager", "J", f"70=J{trade}-CANCEL 71=2 72=J{trade} 796=1 {allocation}")
    clients.send_fix("manager", "AU", f"664=AK{trade} 75=20261120 60=20261120-06:00:00 940=3")


def _agree_and_cancel(clients: OutageClients, trade: int) -> None:
    net = calculate_net(trade)
    block = f"857=1 73=1 11=O{trade} {write_terms(ISINS[trade])} 53={trade} 6={net // trade}"
    body = f"{block} 78=1 79=F1 661=99 80={trade} 12=0 13=3 154={net}"
    clients.send_fix("broker", "AS", f"755=AS{trade} 71=0 794=3 87=3 {body}")
    clients.send_fix("manager", "J", f"70=J{trade} 71=0 626=1 {body}")
    clients.send_fix("broker", "AS", f"755=AS{trade}-CANCEL 71=2 795=AS{trade} 796=1 794=3 87=3 {body}")
    clients.send_fix("manager", "J", f"70=J{trade}-CANCEL 71=2 72=J{trade} 796=1 626=1 {body}")


def query(clients: OutageClients, sql: str) -> list[object]:
    with closing(sqlite3.connect(f"file:{clients.folder / 'data' / STORE_FILE}?mode=ro", uri=True)) as store:
        return [value for (value,) in store.execute(sql)]


if __name__ == "__main__":
    assert ROOT.name == KEPT.name, f"{ROOT} is not the release's code"
    os.chdir(ROOT)  # `python -m` takes the code of the folder that it is started in
    with TemporaryDirectory() as temporary:
        record(Path(temporary) / "node")
        pack(Path(temporary) / "node", KEPT / "conflicts.tar.xz")
