"""Change agreed trades while a custodian's SFTP server is down, and check what it has got afterwards."""

import re
from typing import Any

from api_firms import Firms
from consortium import BROKER, MANAGER
from scenes.nodes.running_node import until
from scenes.peers.sshd import Sshd

AGREED = "confirm affirm"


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
