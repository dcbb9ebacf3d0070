"""Real daemons at two providers, while a custodian's SFTP server is down and agreed trades change."""

import asyncio
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from api_firms import RULES, Firms
from consortium import BROKER, MANAGER, SERVED, Consortium, done, level
from custodian_outage import AGREED, cancel, change, expect
from scenes.nodes.running_node import until
from scenes.peers.sshd import Sshd
from scenes.trading.contradicted_trades import list_quantities
from two_nodes import edit

pytestmark = [pytest.mark.timeout(600), pytest.mark.process]

CANCELLED, AMENDED, UNCHANGED, LAST = 1, 2, 3, 4
AMENDED_TO = 7  # the number of the trade whose quantities the amendment has


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as made:
        yield made


def start_providers(root: Path, stack: ExitStack, server: Sshd) -> Firms:
    """Run three members. The manager's custodian is on `server`."""
    network = Consortium(root)
    network.found(relationships=[{"broker": BROKER, "investor": MANAGER, "rules": RULES}])
    (root / "sp2/clients/manager-cp932.toml").unlink()
    firms = Firms(network, {BROKER: "sp1", MANAGER: "sp2"})
    firms.connect(BROKER)
    firms.connect(MANAGER, affirmations="deliberate")
    link = server.link_settings(pattern="*.fin", extension="fin", poll_seconds=0.5)
    edit(root / "sp2/clients/manager-custodian.toml", link=link, confirms_cancellations=False)
    stack.callback(server.kill)
    for sp in SERVED:
        network.daemons[sp].start()
        stack.callback(network.daemons[sp].end)
    for sp in SERVED:
        network.daemons[sp].wait_until_it_runs()
    firms.approve_ssis()
    return firms


def agree_and_wait(firms: Firms, *numbers: int) -> None:
    """Agree trades, and wait until the manager's instructions are queued."""
    for number in numbers:
        firms.play(number, AGREED)
    query = "SELECT 1 FROM delivery WHERE client = 'manager-custodian' AND delivered IS NULL"
    until(lambda: len(firms.rows("sp2", query)) == len(list_quantities(*numbers)))


def test_the_custodian_gets_only_the_right_instructions_after_a_kill(tmp_path: Path, stack: ExitStack):
    server = Sshd(tmp_path / "custodian")
    firms = start_providers(tmp_path, stack, server)
    agree_and_wait(firms, CANCELLED, AMENDED, UNCHANGED)
    cancel(firms, CANCELLED)
    old, new = (firms.messages.write(one, "confirm")[1] for one in (AMENDED, AMENDED_TO))
    change(firms, AMENDED, new | {"links": old["links"], "replaces": old["reference"]})

    daemon = firms.network.daemons["sp2"]
    daemon.kill()
    asyncio.run(server.start())
    daemon.start()
    daemon.wait_until_it_runs()
    expect(server, list_quantities(AMENDED_TO, UNCHANGED), [])
    firms.play(LAST, AGREED)  # a further message would leave before this one
    expect(server, list_quantities(AMENDED_TO, UNCHANGED, LAST), [])
    assert firms.get(MANAGER, "/v1/queue")["items"] == []
    level(firms.network, *SERVED)
    done("ledger", "audit", firms.network.folder("sp2"))
