"""Under any combination of faults, each message is answered and each agreed fund is instructed once.

`scripts/simulate` searches with other seeds.
"""

import os
import re
import subprocess
from dataclasses import replace
from itertools import count
from pathlib import Path
from types import SimpleNamespace

import pytest
import search_seeds
from reverted_fixes import REVERTED_FIXES
from scenes.nodes.memory_ledger import Faults
from simulated_members import ALL_FAULTS, MEMBER_FAULTS
from simulation import simulate
from simulation_plan import LONE, SimulationPlan, draw_plan
from simulation_story import LINES_MAX
from store_invariants import KEEPING_ROWS

SCRIPT = Path(__file__).parents[2] / "scripts" / "simulate"


def test_a_lone_provider_grows_through_a_lost_ledger_a_full_disk_and_a_removal():
    story = simulate(SimulationPlan(3, ((*MEMBER_FAULTS, "restore"), ("grow", "lose-ledger")), topology=LONE))
    assert story.finding is None, story.format()
    assert set(story.faults) >= set(MEMBER_FAULTS)


@pytest.mark.parametrize("has_salt", [True, False])
def test_a_lone_provider_goes_back_to_a_backup(monkeypatch: pytest.MonkeyPatch, *, has_salt: bool):
    if not has_salt:
        monkeypatch.setattr("node.pipeline.replica.announcements.queue_first", lambda *_: None)
    story = simulate(SimulationPlan(1, (("reload",),), topology=LONE, loses_host=True))
    assert story.faults["lose-host"]
    found = story.finding and story.finding.check
    assert found in ([None] if has_salt else ["one UTI, two trades", "one reference, two contents"]), (
        story.format()
    )


def test_a_private_fund_an_import_and_a_guest_release_messages_after_restore_and_takeover():
    story = simulate(
        SimulationPlan(1, (("restore", "takeover"),), standby="sp1", private_codes=True, has_guests=True)
    )
    assert story.finding is None, story.format()
    assert story.traffic["imports"]
    assert story.traffic["guests"] == 2


@pytest.mark.parametrize(("seed", "topology"), [(3, 0), (1, LONE)])
def test_a_firm_moves_to_an_added_node_and_back(seed: int, topology: int):
    plan = SimulationPlan(seed, (("crash",),), topology=topology, has_move=True, has_link_records=True)
    story = simulate(replace(plan, has_guests=topology != LONE, private_codes=topology != LONE))
    assert story.finding is None, story.format()
    assert story.faults["move"] == 2
    assert any(name.startswith("kill after") for name in story.faults)


def test_a_firm_moves_with_withdrawn_instructions_while_links_are_down():
    story = simulate(SimulationPlan(2, ((),), has_move=True, has_outages=True))
    assert story.finding is None, story.format()
    assert story.traffic["take_over"]


@pytest.mark.parametrize("topology", range(3))
def test_crashes_on_a_faulty_ledger_lose_no_row(topology: int):
    rounds, ledger = ((*KEEPING_ROWS, "crash", "crash"),), Faults(0.1, 0.1, 0.1, delay=0.2, late=0.1)
    plan = SimulationPlan(topology, rounds, topology=topology, ledger_faults=ledger)
    story = simulate(replace(plan, wait=(None, 2, 20)[topology], backup=topology == 1))
    assert story.finding is None, story.format()


@pytest.mark.parametrize("name", REVERTED_FIXES)
def test_an_earlier_defect_stays_fixed(name: str):
    """The next test shows that each of these plans finds its defect."""
    story = simulate(REVERTED_FIXES[name].plan)
    assert story.finding is None, story.format()


@pytest.mark.parametrize("name", REVERTED_FIXES)
def test_a_reverted_fix_is_found(name: str, monkeypatch: pytest.MonkeyPatch):
    patches, plan, checks = REVERTED_FIXES[name]
    for target, value in patches.items():
        monkeypatch.setattr(target, value)
    story = simulate(plan)
    assert story.finding is not None, story.format()
    assert story.finding.check in checks, story.format()
    assert len(story.format().splitlines()) <= LINES_MAX + 2
    if "restore" in name:  # a failure repeats, down to the time of each block
        assert simulate(plan) == story


def test_a_seed_repeats_in_another_process():
    story = simulate(draw_plan(6, list(ALL_FAULTS), "matching/8"))
    assert story.finding is None, story.format()
    command = [SCRIPT, "6", "--matching", "matching/8", "--full"]
    environment = {**os.environ, "PYTHONHASHSEED": "2"}
    done = subprocess.run(command, capture_output=True, text=True, check=True, env=environment)
    assert "publishes block" in done.stdout
    assert story.format(is_full=True) in done.stdout


def test_a_search_goes_on_after_a_finding(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture):
    monkeypatch.setattr(search_seeds, "time", SimpleNamespace(monotonic=count().__next__))
    monkeypatch.delattr("node.daemon.reload.SettingsReloader.reload")
    assert search_seeds.search(["1", "2", "--faults", "reload"]) == 1
    first, second, summary = capsys.readouterr().out.split("\n\n")
    assert first.splitlines()[1:] != second.splitlines()[1:]
    assert "seeds 1 to 2" in summary
    assert re.search(r"\d+ faults: (\d+ custodian-away, )?\d reload", summary)
    assert "node stops: seeds 1 2" in summary
