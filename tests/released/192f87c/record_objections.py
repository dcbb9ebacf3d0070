"""Record the provider of released_objections.py. Runs only with the code of release 0.10.0.

The node writes the paths of its shipped mappings into its data folder, so run a temporary copy:

    old=$(mktemp -d)/192f87c && cp -a "$(scripts/earlier_release 0.10.0)" $old
    PYTHONPATH=$old:$PWD/tests:$PWD/scripts:$PWD/tests/released/e716302 .venv/bin/python THIS_FILE

Later scenes may need later code, so run this file from a checkout of the commit that added its archive.
"""

import asyncio
import os
import shutil
from pathlib import Path
from tempfile import TemporaryDirectory

from keep_release import pack
from record_conflicts import add_ssis, create_node, query
from scenes.nodes.running_node import Daemon, until
from scenes.releases import released_objections as trades
from scenes.releases.released_mandates import FIRMS
from scenes.releases.released_objections import ObjectingClients
from scenes.releases.released_provider import shift_clock

from node.core.base.version import ROOT
from node.core.store.instruction_table import WITHDRAWN

KEPT = Path(__file__).absolute().parent


def record(root: Path) -> None:
    clients = ObjectingClients(node := root / "sp1", shift_clock(0))
    create_node(clients)
    broker = node / "clients/broker-files.toml"
    broker.write_text(broker.read_text().replace("[reads]\n", '[reads]\n8 = "8"\n'))
    with Daemon(node, clients.environment) as daemon:
        asyncio.run(add_ssis(clients))
        for lei in FIRMS.values():
            clients.run("client", "add", "custodian", node, "--custodian", "CUSTJPJT", "--institution", lei)
        clients.run("client", "activate", node, "custodian", "--yes")
        rows = "".join(f"{one},{one},Equity\n" for one in trades.ISINS.values())
        (securities := root.parent / "securities.csv").write_text(f"ISIN,Name,Type\n{rows}")
        clients.run("data", "securities", "import", securities, node)
        clients.book(trades.DELIVERED)
        until(lambda: len(clients.read_custodian()) == len(FIRMS))
        _play_working_orders(clients)
        _play_outage(clients)
        until(lambda: [clients.list_conflicts(firm) for firm in FIRMS] == [trades.CONFLICTS] * len(FIRMS))
        until(clients.is_at_rest)
    assert daemon.process.returncode == 0, daemon.logged()
    (node / "test.log").unlink()
    shutil.rmtree(node / "samples")


def _play_working_orders(clients: ObjectingClients) -> None:
    for trade in (trades.UNCOVERED, trades.BUSTED, trades.FILLED):
        clients.report(trade, 1, trade - 100, trade - 100)
        clients.report(trade, 2, 100, trade)
    for trade in (trades.UNCOVERED, trades.BUSTED):
        clients.report(trade, 3, 100, trade - 100, busts=2)
    clients.book(trades.UNCOVERED)


def _play_outage(clients: ObjectingClients) -> None:
    clients.unmounted.with_name("custodian").rename(clients.unmounted)
    for trade in (trades.WAITING, trades.CANCELLED, trades.AMENDED, trades.REJECTED, trades.MISCORRECTED):
        clients.book(trade)
    clients.allocate(trades.CANCELLED, cancels=True)
    clients.confirm(trades.CANCELLED, cancels=True)
    clients.allocate(trades.AMENDED, extra_yen=trades.EXTRA_YEN)
    clients.confirm(trades.AMENDED, extra_yen=trades.EXTRA_YEN)
    clients.respond(trades.REJECTED, affirms=False)
    clients.allocate(trades.MISCORRECTED, fund_lacks=1)
    until(lambda: _count_withdrawn(clients) == len(FIRMS) * len(trades.WITHDRAWN))


def _count_withdrawn(clients: ObjectingClients) -> int:
    return len(query(clients, f"SELECT reference FROM instruction WHERE dispatched = '{WITHDRAWN}'"))  # noqa: S608 - a constant


if __name__ == "__main__":
    assert ROOT.name == KEPT.name, f"{ROOT} is not the release's code"
    os.chdir(ROOT)  # `python -m` takes the code of the folder that it is started in
    with TemporaryDirectory() as temporary:
        record(Path(temporary) / "node")
        pack(Path(temporary) / "node", KEPT / "objections.tar.xz")
