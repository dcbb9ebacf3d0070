"""A founder loses its host under traffic, and its operator types what `yakujo node recover` prints."""

import re
import shutil
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from random import Random

import pytest
from consortium import done, level
from growing_network import FIRST_TRADE, MEMBERS
from host_losses import LOSSES, print_counts, take_over
from recoverable_founder import FixFounder, Founder
from scenes.nodes.running_node import CommandResult, until, yakujo

from adapters.links.fix.handover import STORED_SECONDS_MAX, UNDER_WAY_MAX

pytestmark = pytest.mark.timeout(600 + 120 * LOSSES)


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as found:
        yield found


def test_one_of_three_loses_nothing(tmp_path: Path, stack: ExitStack):
    network, random = FixFounder(tmp_path, stack, has_mirror=False), Random(1)
    admit(network, "sp2", "sp1")
    admit(network, "sp3", "sp1", "sp2")
    for _ in range(LOSSES):
        until(network.is_redundant, 180)
        traffic = threading.Thread(target=network.send, args=(20, 0.15))
        traffic.start()
        time.sleep(random.uniform(1, 3))
        network.lose_host()
        traffic.join()
        take_over(network)
    print_counts(network)


def test_clients_resume_by_themselves_after_the_mirror_was_away(tmp_path: Path, stack: ExitStack):
    network = FixFounder(tmp_path, stack, has_mirror=True)
    network.trade()
    (tmp_path / "mirror").rename(tmp_path / "away")
    until(lambda: "alarm_mirror" in network.findings())
    network.send(count := UNDER_WAY_MAX)
    time.sleep(STORED_SECONDS_MAX + 10)  # the node's FIX engine gives up, and disconnects
    assert len(list((network.exchange / "manager-cp932/in").iterdir())) == count + len(network.rejected)
    (tmp_path / "away").rename(tmp_path / "mirror")
    network.check_each_is_instructed_once()
    network.check_each_is_rejected_once()


def test_a_founder_without_a_mirror_recovers_at_each_size(tmp_path: Path, stack: ExitStack):
    network = Founder(tmp_path, stack, has_mirror=False)
    shutil.copytree(tmp_path / "backups", tmp_path / "first backups")
    network.trade()
    network.lose_host()
    assert "quarantine" in network.recover().stdout
    network.resume("sp1")
    network.report(FIRST_TRADE)
    network.allocate("sp1", FIRST_TRADE)
    end_quarantine_after_resend(network)
    lose_the_only_replica_of_two(network)
    kill_each_of_three_in_a_burst(network)
    fetch_from_the_others(network)


def test_an_old_image_of_a_lone_node_continues_in_quarantine(tmp_path: Path, stack: ExitStack):
    network = Founder(tmp_path, stack, has_mirror=False)
    network.daemons["sp1"].end()
    shutil.copytree(network.node, tmp_path / "image", symlinks=True)
    network.resume("sp1")
    network.trade()
    network.lose_host()
    shutil.move(tmp_path / "image", network.node)
    assert "--statement generation-statement.toml" in done("node", "recover", network.node)
    printed = yakujo("node", "recover", network.node, "--statement", tmp_path / "statement.toml").stdout
    assert "quarantine" in printed
    assert "All clients must resend" in " ".join(printed.split())
    network.resume("sp1")
    network.report(FIRST_TRADE)
    network.allocate("sp1", FIRST_TRADE)
    end_quarantine_after_resend(network)


def lose_the_only_replica_of_two(network: Founder) -> None:
    admit(network, "sp2", "sp1")
    network.trade()
    level(network, "sp1", "sp2")
    network.lose_host()
    assert "--statement generation-statement.toml" in network.recover().stdout
    network.daemons["sp2"].end()
    statement = ("--statement", network.root / "statement.toml")
    assert "Pass" in network.recover(*statement).stdout
    assert (
        "Pass" in yakujo("node", "recover", network.folder("sp2"), *statement).stdout
    )  # its ledger is longer
    assert "yakujo run" in network.recover(*statement).stdout
    assert "yakujo run" in done("node", "recover", network.folder("sp2"), *statement)
    network.resume("sp1", "sp2")
    confirm(network, "".join(f"{one[0]}\n" for one in network.list_instructions()[-2:]))
    network.check_each_is_instructed_once()


def kill_each_of_three_in_a_burst(network: Founder) -> None:
    admit(network, "sp3", "sp1", "sp2")
    network.trade_until(network.is_redundant)
    for sp in MEMBERS:
        before = len(network.list_instructions())
        network.send(20)
        until(lambda before=before: len(network.list_instructions()) > before)
        network.kill(sp)
        network.resume(sp)
        network.check_each_is_instructed_once()
        until(network.is_redundant, 180)


def fetch_from_the_others(network: Founder) -> None:
    network.lose_host()
    split = yakujo(*network.recovery("first backups"))
    assert (split.returncode, "has members that this node does not know" in split.stderr) == (2, True)
    shutil.rmtree(network.node)
    result = network.recover()  # from the backup that `admit` took
    assert result.returncode == 0, result
    network.resume("sp1")
    network.check_each_is_instructed_once()
    until(network.is_redundant, 180)
    level(network, *MEMBERS)


def admit(network: Founder, sp: str, *voters: str) -> None:
    network.invite(sp)
    network.join(sp)
    network.start(sp)
    for voter in voters:
        until(lambda voter=voter: voter == "sp1" or network.pending(voter))
        network.admit(sp, voter)
    network.daemons[sp].wait_until_it_runs()


def end_quarantine_after_resend(network: Founder) -> None:
    """The custodian keeps the two instructions of the lost ledger, and gets no second ones."""

    def list_held() -> dict[str, str]:
        listed = re.findall(
            r"^(Y\w{15}) .* (\d+-F\d) *$", yakujo("node", "quarantine", network.node).stdout, re.MULTILINE
        )
        return {account: reference for reference, account in listed}

    until(lambda: len(list_held()) == 2)
    assert "alarm_quarantine" in network.findings()
    held, live = list_held(), network.list_instructions()
    assert len(live) == 2
    refused = confirm(network, "YAAAAAAAAAAAAAAA\n")
    assert (refused.returncode, "no instruction YAAAAAAAAAAAAAAA" in refused.stderr) == (2, True)
    network.send(1)  # a new trade waits too, and then leaves
    until(lambda: len(list_held()) == 4)
    fields = r"SEME//(\w+).*?98A::SETT//(\d{4})(\d\d)(\d\d).*?UNIT/(\d+).*?SAFE//(\S+).*?SETT//JPY(\d+)"
    received = set(re.findall(fields, "".join(network.collect("custodian")), re.DOTALL))
    pairs = "".join(
        f"{reference} {held[account]} {quantity} {amount} {'-'.join(day)} {account}\n"
        for reference, *day, quantity, account, amount in received
    )
    ended = confirm(network, pairs)
    assert (ended.returncode, "has ended" in ended.stdout, "Took the backup" in ended.stderr) == (
        0,
        True,
        True,
    )
    assert yakujo("node", "quarantine", network.node).stderr == ""
    network.check_each_is_instructed_once()
    assert "alarm_quarantine" not in network.findings()


def confirm(network: Founder, references: str) -> CommandResult:
    """Confirm every step that `yakujo node quarantine` prints."""
    (file := network.root / "references.txt").write_text(references)
    steps = re.findall(r"--person NAME (.*)", yakujo("node", "quarantine", network.node).stdout)
    options = [str(file) if word == "FILE" else word for step in steps for word in step.split()]
    return yakujo("node", "quarantine", network.node, "--person", "Ken Sato", *options)
