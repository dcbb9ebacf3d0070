"""A newcomer's test run tries the same examples as CI."""

import os
import subprocess
import sys
from pathlib import Path

TESTS = Path(__file__).parent.parent
PROBE = """
import os, random
from hypothesis import given, strategies as st

if os.environ.get("CI"):
    import local_literals

def test_probe():
    drawn = []
    given(st.integers())(lambda number: drawn.append(number))()
    print("drawn", random.random(), drawn)
"""


def draw_examples(folder: Path, **variables: str) -> str:
    """Run the probe under the project's conftest.py, and return the values that it drew."""
    kept = {name: os.environ[name] for name in ("PATH", "HOME") if name in os.environ}
    output = subprocess.run(
        [sys.executable, "-m", "pytest", "-qs", "-p", "conftest", "test_probe.py"],
        cwd=folder,
        env={**kept, "PYTHONPATH": str(TESTS), **variables},
        capture_output=True,
        text=True,
        check=True,
    ).stdout
    [line] = [line for line in output.splitlines() if line.startswith("drawn")]
    return line


def test_examples_change_only_in_a_search(tmp_path: Path):
    """Neither the variable CI nor the literals of other imported modules change them."""
    (tmp_path / "test_probe.py").write_text(PROBE)
    (tmp_path / "local_literals.py").write_text(f"NUMBERS = {list(range(7_000, 9_000))}")
    usual = draw_examples(tmp_path)
    assert draw_examples(tmp_path, CI="true") == usual
    assert draw_examples(tmp_path, CI="true", YAKUJO_TESTS_SEARCH="1") != usual
