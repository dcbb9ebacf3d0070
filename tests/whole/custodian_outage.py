"""Change agreed trades while a custodian's SFTP server is down, and check what it has got afterwards."""

import re
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from api_firms import RULES, Firms
from consortium import BROKER, MANAGER, SERVED, Consortium
from scenes.nodes.running_node import until
from scenes.peers.sshd import Sshd
from scenes.trading.contradicted_trades import list_quantities
from two_nodes import edit

AGREED = "confirm affirm"


def start_providers(root: Path, stack: ExitStack, server: Sshd, page_port: int = 0) -> Firms:
    """Run three members. The manager's custodian is on `server`. page_port: of its clerk tanaka's page."""
    network = Consortium(root)
    network.found(relationships=[{"broker": BROKER, "investor": MANAGER, "rules": RULES}])
    (root / "sp2/clients/manager-cp932.toml").unlink()
    firms = Firms(network, {BROKER: "sp1", MANAGER: "sp2"})
    firms.connect(BROKER)
    firms.connect(MANAGER, affirmations="deliberate")
    link = server.link_settings(pattern="*.fin", extension="fin", poll_seconds=0.5)
    edit(root / "sp2/clients/manager-custodian.toml", link=link, confirms_cancellations=False)
    if page_port:
        edit(root / "sp2/node.toml", page={"port": page_port})
        (root / "sp2/people").mkdir(exist_ok=True)
        clerk = f'full_name = "Tanaka"\ninstitution = "{MANAGER}"\nroles = ["act"]\n'
        (root / "sp2/people/tanaka.toml").write_text(clerk)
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


def change(firms: Firms, number: int, request: dict[str, Any]) -> None:
    """Have the broker request a change, and the manager consent."""
    parties = {"broker": {"lei": BROKER}, "investor": {"lei": MANAGER}}
    firms.send(BROKER, request | parties | {"reference": f"CHANGE-{number}"})
    consent = {"kind": "change_response", "answers": f"CHANGE-{number}", "agreed": True}
    firms.send(MANAGER, consent | parties | {"reference": f"CONSENT-{number}"})


def cancel(firms: Firms, number: int) -> None:
    change(firms, number, {"kind": "cancellation", "cancels": f"CONFIRM-{number}"})


def expect(server: Sshd, instructed: list[int], cancelled: list[int]) -> None:
    """Wait until the custodian has exactly the messages for these quantities, each once."""

    def read() -> list[tuple[str, int]]:
        texts = (one.read_text() for one in server.home.glob("out/[!.]*.fin"))
        return sorted(
            (re.search(r"23G:(\w+)", one)[1], int(re.search(r"UNIT/(\d+)", one)[1])) for one in texts
        )

    expected = [*(("CANC", one) for one in cancelled), *(("NEWM", one) for one in instructed)]
    until(lambda: set(read()) >= set(expected))
    assert read() == expected
