import os
from pathlib import Path

import pytest
from drilled import count_events, held

EARLIER_RELEASE = os.environ.get("YAKUJO_EARLIER_RELEASE")


def test_a_network_goes_over_to_another_contract_under_load() -> None:
    """No client gets results of two contracts, and each phase reports how long its clients have waited.

    From before the vote until after the node that lacked the next contract has it and has caught up.
    """
    report = held("upgrade", seconds=12)
    assert count_events(report, "submissions wait at sp3")
    assert count_events(report, "the server of sp3 leads the ledger")
    for sp in ("sp1", "sp2"):
        assert count_events(report, f"first answers at {sp}, ") == count_events(report, "-- ")


@pytest.mark.timeout(900)
@pytest.mark.skipif(not EARLIER_RELEASE, reason="`make try-upgrade` plays it: it takes minutes")
def test_nodes_of_the_previous_release_are_upgraded_one_after_the_other() -> None:
    """Nothing is lost or delivered twice during the upgrade, nor by the node that is rolled back."""
    report = held("upgrade", seconds=10, program=Path(str(EARLIER_RELEASE)))
    assert count_events(report, "to change the store's tables") == 3
    assert count_events(report, "for `yakujo node downgrade`") == 1
