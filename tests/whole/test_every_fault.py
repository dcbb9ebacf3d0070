"""One simulated run with every fault: each message is answered and each agreed fund is instructed once."""

from dataclasses import replace

from simulation import simulate
from simulation_faults import FAULTS
from simulation_plan import SimulationPlan

from canonical.contracts import NEWEST

EVERY_FAULT = (
    ("crash-on-send", "doubt", "clock-step", "reload", "backup"),
    ("failback", "change-custodian", "custodian-away", "crash", "midnight", "change-ssi"),
    ("archive", "lose-files", "restore", "partition", "takeover"),
)


def test_every_fault_in_one_run():
    plan = SimulationPlan(2, EVERY_FAULT, NEWEST, topology=1, standby="sp2", unmarked="agent")
    story = simulate(replace(plan, has_link_records=True))
    assert story.finding is None, story.format()
    assert set(story.faults) == set(FAULTS)
    assert story.traffic["instructions"] >= 10
    assert story.traffic["banners beside a cancellation"]
    assert story.traffic["banners beside a hold"]
    assert story.traffic["doubts left to a person"]
