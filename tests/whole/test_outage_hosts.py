"""Real daemons at two providers, while a custodian's SFTP server is down and agreed trades change."""

import asyncio
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest
from consortium import MANAGER, SERVED, done, level
from custodian_outage import AGREED, agree_and_wait, cancel, change, expect, start_providers
from scenes.peers.sshd import Sshd
from scenes.trading.contradicted_trades import list_quantities

pytestmark = [pytest.mark.timeout(600), pytest.mark.process]

CANCELLED, AMENDED, UNCHANGED, LAST = 1, 2, 3, 4
AMENDED_TO = 7  # the number of the trade whose quantities the amendment has


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as made:
        yield made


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
