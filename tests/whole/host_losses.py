"""The steps that the tests of a lost host share.

YAKUJO_HOST_LOSSES sets how often a founder loses its host, alone and as one of three.
"""

import os

from recoverable_founder import FixFounder

LOSSES = int(os.environ.get("YAKUJO_HOST_LOSSES", "2"))


def take_over(network: FixFounder) -> None:
    result = network.recover()
    assert result.returncode == 0, result
    network.resume("sp1")
    network.check_each_is_instructed_once()
    network.check_each_is_rejected_once()
    assert not {"alarm_quarantine", "alarm_replayed", "finding_possible_loss"} & network.findings()


def print_counts(network: FixFounder) -> None:
    every, distinct = len(network.list_instructions()), len(network.list_expected())
    print(f"{LOSSES} losses, {distinct} instructions, {every - distinct} marked repeats")
