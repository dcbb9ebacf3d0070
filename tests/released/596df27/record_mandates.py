"""Record a provider of released_mandates.py. Runs only with the code of release 0.8.0.

The node writes the paths of its shipped mappings into its data folder, so run a temporary copy:

    old=$(mktemp -d)/596df27 && cp -a "$(scripts/earlier_release 0.8.0)" $old
    PYTHONPATH=$old:$PWD/tests:$PWD/scripts .venv/bin/python THIS_FILE mandates  # or contradictions

Later scenes may need later code, so run this file from a checkout of the commit that added its archives.
"""

import asyncio
import os
import re
import shutil
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from keep_release import pack
from scenes.nodes.running_node import Daemon, free_ports, until
from scenes.releases import released_contradictions as contradictions
from scenes.releases import released_mandates as trades
from scenes.releases.released_contradictions import INSTRUCTED, ISINS, PRICE
from scenes.releases.released_mandates import FIRMS, SharedCustodianClients, open_session, write_terms
from scenes.releases.released_provider import shift_clock
from scenes.releases.released_settlement import add_ssi, wait_for_text

from node.core.base.version import ROOT

KEPT = Path(__file__).absolute().parent


def record(archive: str, root: Path) -> None:
    clients = SharedCustodianClients(node := root / "sp1", shift_clock(0))
    _create_node(clients)
    with Daemon(node, clients.environment):
        asyncio.run(_add_ssis(clients))
        for lei in FIRMS.values():
            clients.run("client", "add", "custodian", node, "--custodian", "CUSTJPJT", "--institution", lei)
        clients.run("client", "activate", node, "custodian", "--yes")
        expected = {"mandates": _play_mandates, "contradictions": _play_contradictions}[archive](clients)
        until(lambda: len(clients.read_custodian()) >= len(FIRMS) * len(expected) and clients.is_at_rest())
        for firm in FIRMS:
            found = sorted(one[:2] for one in clients.read_instructions(firm))
            assert found == [("NEWM", one) for one in sorted(expected)], found
    (node / "test.log").unlink()
    shutil.rmtree(node / "samples")


def _create_node(clients: SharedCustodianClients) -> None:
    (node := clients.folder).parent.mkdir()
    clients.run("init", node, "--port", str(free_ports(8)))
    with (node / "node.toml").open("a") as file:
        file.write(f"\n[api]\nport = {free_ports(1)}\n")
    (node / "clients/manager-cp932.toml").unlink()
    brokers = node / "clients/broker-files.toml"
    brokers.write_text(brokers.read_text().replace("\n[reads]\n", '\n[reads]\n8 = "8"\n'))
    link = brokers.read_text().partition("\n[link]")[2].replace("broker-files", "manager-fix")
    (node / "clients/manager-fix.toml").write_text(
        f'name = "manager-fix"\ninstitution = "{FIRMS["manager"]}"\nformat = "fix"\nmappings = "fix44"\n'
        f'[reads]\nJ = "J"\nAU = "AU"\n[link]{link}'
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


async def _add_ssis(clients: SharedCustodianClients) -> None:
    async with open_session() as session:
        users = await clients.sign_in(session, "manager")
        for fund in ("F1", "F2"):
            await add_ssi(*users, fund)
        clerk, approver = await clients.sign_in(session, "broker")
        ssi = {"since": "2020-01-01", "place": "JJSDJPJT", "agent": "CUSTJPJT", "safekeeping": "SAFE-B"}
        assert (await clerk.post("/settlement", **ssi)).status == 303
        change = await wait_for_text(approver, "/settlement", r'name="change" value="(\w+)"')
        await approver.post("/settlement/answer", change=change, approves="Y")
        await wait_for_text(clerk, "/settlement", r"SAFE-B.*/settlement\?like=")


def _play_mandates(clients: SharedCustodianClients) -> list[int]:
    """Return the quantities that each firm must have instructed."""
    node, scratch = clients.folder, clients.folder.parents[1]
    (sample := scratch / "sample.json").write_bytes(trades.build_json(900))
    firms = ("--institution", FIRMS["manager"], "--counterparty", f"KABUTO={FIRMS['broker']}")
    clients.run("client", "add", trades.JSON_CLIENT, node, "--sample", sample, *firms)
    clients.run("client", "activate", node, trades.JSON_CLIENT, "--yes")
    clients.drop(trades.JSON_CLIENT, "json", trades.build_json(trades.FROM_JSON))
    clients.send_side("broker", trades.FROM_JSON)

    for lei in FIRMS.values():
        options = ("--network", node, "--tolerance", "JPY=5", "--output", signed := scratch / f"{lei}.json")
        clients.run("propose", "mandate", node / "institutions" / lei, *options)
        clients.run("firm", "submit", signed, node)
    clients.send_side("manager", trades.CURED, commission=100)
    clients.send_side("broker", trades.CURED, commission=101)
    until(lambda: clients.read_queue("manager")["cures"])
    asyncio.run(clients.sign_rules(clients.read_queue("manager")["cures"][0]["link"]))

    for trade in (trades.STATED, trades.DISPUTED):
        for firm in FIRMS:
            clients.send_side(firm, trade)
    expected = [trades.CURED, trades.FROM_JSON, trades.STATED, trades.DISPUTED]
    until(lambda: len(clients.read_custodian()) == len(FIRMS) * len(expected))
    [stated] = (one for one in clients.read_instructions("manager") if one.quantity == trades.STATED)
    clients.send_statement(stated, "MONY", 10)
    clients.send_side("manager", trades.DISPUTED, extra_yen=trades.MANAGERS_YEN, version=1)
    clients.send_side("broker", trades.DISPUTED, extra_yen=trades.BROKERS_YEN, version=1)
    return expected


def _play_contradictions(clients: SharedCustodianClients) -> list[int]:
    """Return the quantities that each firm must have instructed."""
    securities = clients.folder.parents[1] / "securities.csv"
    securities.write_text("ISIN,Name,Type\nJP3756600007,Nintendo,Equity\nJP3902900004,MUFG,Equity\n")
    clients.run("data", "securities", "import", securities, clients.folder)
    for trade in (contradictions.SOUND, contradictions.OTHER_SPLIT, contradictions.CANCELLED):
        _allocate(clients, trade, f"70=J{trade} 71=0")
        _confirm(clients, trade, f"70=J{trade} 73=1 11=O{trade}")
        if trade == contradictions.CANCELLED:
            _allocate(clients, trade, f"70=J{trade}-CANCEL 71=2 72=J{trade} 796=1")
        _affirm(clients, trade)

    trade = contradictions.BUSTED
    fill = f"37=X{trade} 11=O{trade} {write_terms(ISINS[trade])} 38={trade} 32={trade} 31={PRICE} 151=0"
    clients.send_fix("broker", "8", f"17=E{trade} 150=F 39=2 {fill} 14={trade} 6={PRICE}")
    _confirm(clients, trade, "")
    _affirm(clients, trade)
    expected = [quantity for funds in INSTRUCTED.values() for quantity in funds.values()]
    until(lambda: len(clients.read_custodian()) == len(FIRMS) * len(expected))
    clients.send_fix("broker", "8", f"17=E{trade}-BUST 19=E{trade} 150=H 39=4 {fill} 14=0 6=0")
    return expected


def _allocate(clients: SharedCustodianClients, trade: int, head: str) -> None:
    block = f"626=2 857=1 73=1 11=O{trade} {write_terms(ISINS[trade])} 53={trade} 6={PRICE}"
    funds = f"78=2 79=F1 80={trade * 6 // 10} 79=F2 80={trade * 4 // 10}"
    clients.send_fix("manager", "J", f"{head} {block} {funds}")


def _confirm(clients: SharedCustodianClients, trade: int, links: str) -> None:
    for fund, quantity in INSTRUCTED[trade].items():
        head = f"664=AK{trade}-{fund} 666=0 773=2 665=4 {links} {write_terms(ISINS[trade])}"
        money = f"6={PRICE} 381={quantity * PRICE} 12=0 13=3 118={quantity * PRICE}"
        clients.send_fix("broker", "AK", f"{head} 80={quantity} 862=1 528=A 863={quantity} 79={fund} {money}")


def _affirm(clients: SharedCustodianClients, trade: int) -> None:
    for fund in INSTRUCTED[trade]:
        clients.send_fix("manager", "AU", f"664=AK{trade}-{fund} 75=20261120 60=20261120-06:00:00 940=3")


if __name__ == "__main__":
    assert ROOT.name == KEPT.name, f"{ROOT} is not the release's code"
    os.chdir(ROOT)  # `python -m` takes the code of the folder that it is started in
    with TemporaryDirectory() as temporary:
        record(sys.argv[1], Path(temporary) / "node")
        pack(Path(temporary) / "node", KEPT / f"{sys.argv[1]}.tar.xz")
