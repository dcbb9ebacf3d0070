"""With a planted fault's file as the change, a developer's gate runs a test that fails, whatever rotates.

For the faults in reverted_fixes.py, see test_network_simulation.py.
"""

import shutil
import subprocess
import sys

import pytest
from compare_commits import PRODUCT, ROOT
from planted_faults import FAULTS, plant
from scenes.tooling.durations import read_durations
from scenes.tooling.gate_plan import describe_change, read_test_files
from scenes.tooling.selection import CORE, DEVELOPER_MINUTES, MAKE_TEST, NEAR, choose_tests

EDITS = {name: edit for name, (edit, _, _) in FAULTS.items()}
EDITS["a migration drops a row"] = (
    "node/core/store/position_migration.py",
    "    _add_holds(connection)",
    "    _add_holds(connection); connection.execute('DELETE FROM instruction WHERE rowid = 1')",
)
FOUND_BY = {
    "a wrong code in an instruction": "pipeline/settlement/test_instructions_written.py",
    "an incomplete instruction is not held": "pipeline/settlement/test_left_to_people.py",
    "a resend is taken for a new message": "pipeline/inbound/test_resends.py",
    "a list miscounts funds": "reporting/inspection/test_trade_summary.py",
    "a migration drops a row": "core/store/test_released_rows.py",
}


@pytest.mark.parametrize("name", EDITS)
def test_the_gate_fails(name, tmp_path):
    file, edited = f"tests/node/{FOUND_BY[name]}", EDITS[name][0]
    jobs = choose_tests(read_test_files(), read_durations(), [describe_change(edited)], "", DEVELOPER_MINUTES)
    certain = [job for job in jobs if job.file == file and job.step in (MAKE_TEST, CORE, NEAR)]
    assert certain
    kinds = " or ".join(kind for job in certain for kind in job.kinds)
    for folder in (*PRODUCT, "docs", "scripts", "tests"):
        shutil.copytree(ROOT / folder, tmp_path / folder)
    shutil.copy(ROOT / "pyproject.toml", tmp_path)

    def run(*arguments):
        command = [sys.executable, "-m", "pytest", "-x", "-m", kinds, *arguments]
        return subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)

    plant(tmp_path, *EDITS[name])
    faulty = run(file)
    assert faulty.returncode == pytest.ExitCode.TESTS_FAILED, faulty.stdout
    shutil.copy(ROOT / edited, tmp_path / edited)
    repaired = run(file, "--last-failed")
    assert repaired.returncode == pytest.ExitCode.OK, repaired.stdout
