"""Three members upgrade from the previous release. One forgets its standby, which takes over in a close."""

import asyncio
import re
import shutil
import subprocess
from contextlib import ExitStack
from pathlib import Path

import pytest
from api_firms import RULES, Firms, build_earlier_program
from consortium import BROKER, MANAGER, SERVED, Consortium, done
from custodian_outage import AGREED, cancel, expect
from scenes.nodes.running_node import YAKUJO, Daemon, as_data, free_ports, until, yakujo
from scenes.peers.sshd import Sshd
from scenes.trading.contradicted_trades import list_quantities
from two_nodes import edit

from node.core.base.version import PREVIOUS_MATCHING

pytestmark = [pytest.mark.timeout(900), pytest.mark.process]

CANCELLED, OBJECTED, UNCHANGED = 1, 2, 3
LATER_CANCELLED, LATER_OBJECTED, LATER_UNCHANGED, LAST = 4, 5, 6, 7
WAITING = "SELECT 1 FROM delivery WHERE client = 'manager-custodian' AND delivered IS NULL"


def succeeds(program: str, *arguments: str | Path) -> bool:
    return subprocess.run([program, *arguments], capture_output=True, check=False).returncode == 0


def start_members(root: Path, stack: ExitStack, server: Sshd, earlier: str) -> Firms:
    """Run all hosts on the previous release. The manager's provider, sp2, has the standby `b`."""
    network = Consortium(root)
    network.found(
        relationships=[{"broker": BROKER, "investor": MANAGER, "rules": RULES}], contract=PREVIOUS_MATCHING
    )
    (root / "sp2/clients/manager-cp932.toml").unlink()
    firms = Firms(network, {BROKER: "sp1", MANAGER: "sp2"})
    firms.connect(BROKER)
    firms.connect(MANAGER, affirmations="deliberate")
    link = server.link_settings(pattern="*.fin", extension="fin", poll_seconds=0.5)
    edit(root / "sp2/clients/manager-custodian.toml", link=link, confirms_cancellations=False)
    stack.callback(server.kill)
    network.daemons["b"] = Daemon(shutil.copytree(root / "sp2", root / "b"))
    text = (root / "sp2/node.toml").read_text()
    (root / "b/node.toml").write_text(re.sub(r"(?<=_port = )\d+", lambda _: str(free_ports(1)), text))
    edit(root / "sp2/node.toml", standby={"host": "a", "primary": True})
    edit(root / "b/node.toml", standby={"host": "b", "primary": False})
    for name in (*SERVED, "b"):
        network.daemons[name].program = (earlier,)
        network.daemons[name].start()
        stack.callback(network.daemons[name].end)
    for sp in SERVED:
        network.daemons[sp].wait_until_it_runs()
    for sp in ("sp1", "sp3"):
        until(lambda sp=sp: succeeds(earlier, "propose", "takeover", root / sp))
    until(lambda: firms.rows("b", "SELECT 1 FROM setting WHERE name = 'host/sp2'"))
    firms.approve_ssis()
    return firms


def upgrade_all_but_the_standby(network: Consortium) -> None:
    """The other members finalize, and sp2 cannot."""
    root, hosts = network.root, network.daemons
    for sp in SERVED:
        hosts[sp].end()
        hosts[sp].program = (YAKUJO,)
        hosts[sp].start()
        hosts[sp].wait_until_it_runs()
    for sp in ("sp1", "sp3"):
        until(lambda sp=sp: succeeds(YAKUJO, "node", "finalize", root / sp))
    until(lambda: "b runs 0.10.0" in yakujo("node", "finalize", root / "sp2").stderr)
    until(lambda: as_data("status", root / "sp2")["host"]["other_release"] == "0.10.0")
    shown = yakujo("status", root / "sp2").stdout
    assert "b, release 0.10.0" in shown
    assert "reload --from-active" not in shown
    assert "have voted for" not in shown


def close_while_the_link_is_down(firms: Firms, cancelled: int, objected: int, unchanged: int) -> None:
    for number in (cancelled, objected, unchanged):
        firms.play(number, AGREED)
    until(lambda: len(firms.rows("sp2", WAITING)) == 6)
    cancel(firms, cancelled)
    firms.play(objected, "reject")
    until(lambda: len(firms.rows("sp2", WAITING)) == 2)


def test_the_upgrade_waits_for_it_and_its_takeover_loses_and_doubles_nothing(tmp_path: Path):
    server, earlier = Sshd(tmp_path / "custodian"), build_earlier_program()
    with ExitStack() as stack:
        firms = start_members(tmp_path, stack, server, earlier)
        hosts = firms.network.daemons
        upgrade_all_but_the_standby(firms.network)

        close_while_the_link_is_down(firms, CANCELLED, OBJECTED, UNCHANGED)
        asyncio.run(server.start())
        expect(server, list_quantities(UNCHANGED), [])
        firms.answer(OBJECTED)
        expect(server, list_quantities(OBJECTED, UNCHANGED), [])

        until(lambda: not firms.rows("sp2", WAITING))
        server.kill()
        close_while_the_link_is_down(firms, LATER_CANCELLED, LATER_OBJECTED, LATER_UNCHANGED)
        until(lambda: len(firms.rows("b", WAITING)) == len(firms.rows("sp2", WAITING)) == 2)
        assert as_data("status", tmp_path / "sp2")["upgrade"]["awaited_hosts"] == [
            {"host": "b", "release": "0.10.0"}
        ]
        hosts["sp2"].kill()
        until(lambda: succeeds(earlier, "node", "takeover", tmp_path / "b"))
        hosts["b"].wait_until_it_runs()
        asyncio.run(server.start())
        firms.at[MANAGER] = "b"
        firms.play(LAST, AGREED)  # a further message would leave before this one
        sound = list_quantities(OBJECTED, UNCHANGED, LATER_UNCHANGED, LAST)
        expect(server, sound, [])
        assert "ledger_entry_skipped" not in hosts["b"].logged()
        assert firms.rows("b", "SELECT 1 FROM set_aside") == []
        assert firms.rows("b", "SELECT DISTINCT finality FROM decided") == [("final",)]

        hosts["sp2"].start()
        hosts["b"].end()
        hosts["b"].program = (YAKUJO,)
        hosts["b"].start()
        until(lambda: succeeds(YAKUJO, "node", "finalize", tmp_path / "b"))
        until(lambda: as_data("status", tmp_path / "sp2")["upgrade"] is None)
        expect(server, sound, [])
    done("ledger", "audit", tmp_path / "b")
