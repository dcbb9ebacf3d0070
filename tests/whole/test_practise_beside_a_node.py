"""`yakujo client practise` beside a trial node: clients in their own formats get each answer."""

from pathlib import Path

import pytest
from scenes.nodes.running_node import Daemon, as_data, free_ports, until, yakujo

from node.consortium.setup.settings import load_settings
from node.trials.practise.outcomes import PracticeOutcome
from node.trials.practise.practice import PracticeSession
from node.trials.practise.trial_check import NoTrialError

NEW_FIRM = """[institution]
lei = "5493006MHB84DD0ZWV18"
identity_key = "JYzQ7Ety8YJzgQBkc58E3SSdHmwNII1nYKSTUP5yU4o="
name = "Real Asset Management"
role = "investor"
"""


def started(folder: Path, said: list[str], fixed: PracticeOutcome | None = None) -> PracticeSession:
    return PracticeSession(folder, load_settings(folder / "node.toml"), fixed, said.append)


def of_manager(folder: Path, reference: str) -> Path:
    """The sample of the asset manager's, as a trade of its own."""
    text = (folder / "samples" / "allocations.csv").read_text("cp932")
    text = text.replace("A20261120-1", reference).replace("ORDER-7203-1", f"ORDER-{reference}")
    path = folder / f"{reference}.csv"
    path.write_text(text, "cp932")
    return path


def test_each_trade_is_answered_otherwise_and_a_restart_goes_on(tmp_path: Path):
    node, said = tmp_path / "node", list[str]()
    assert yakujo("init", node, "--port", str(free_ports(3))).returncode == 0
    practice = started(node, said)
    assert practice.connect()

    def hears(*words: str) -> bool:
        practice.poll()
        return any(all(word in line for word in words) for line in said)

    with Daemon(node) as daemon:
        daemon.drop("manager-cp932", of_manager(node, "A-1"))
        until(lambda: hears("A-1: the counterparty sends the same figures", "matched", "one yen less"))
        practice = started(node, said)
        assert not practice.connect()
        daemon.drop("broker-files", node / "samples" / "report.fix")
        until(lambda: hears("B20261120-1: the counterparty sends one yen less", "mismatched", "rejected"))
        statuses = {one["status"] for one in as_data("trade", "list", node)}
        assert statuses == {"MAGR", "MISM"}
        practice = started(node, said, PracticeOutcome.CANCELLED)
        daemon.drop("manager-cp932", of_manager(node, "A-2"))
        until(lambda: hears("A-2: the counterparty asks you to cancel the trade"))
        practice.poll()
        assert len([line for line in said if line.startswith("A-1")]) == 2

        (tmp_path / "firm.toml").write_text(NEW_FIRM)
        admitted = yakujo("propose", "master-data", tmp_path / "firm.toml", node, "--wait", "120")
        assert admitted.returncode == 0, admitted.stderr
        with pytest.raises(NoTrialError, match="Real Asset Management is not one of the fictitious"):
            practice.poll()
        assert yakujo("client", "practise", node).returncode == 2
