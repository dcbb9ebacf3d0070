"""Record the calls that freeze a matching version's decisions: `record_calls.py matching/9 [TESTS...]`.

It runs the tests (by default tests/canonical), and keeps each call of the version that takes a branch in
canonical/ that no earlier call took. It extends an existing recording, so delete that to begin again.
Use it only for a version that no network runs yet.
"""

import inspect
import sys
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from types import FrameType
from typing import Any

import pytest

ROOT = Path(__file__).parent.parent
sys.path[:0] = [str(ROOT), str(ROOT / "tests" / "golden" / "ledger")]

import calls  # noqa: E402 - after the paths

from canonical.base import Canonical  # noqa: E402 - after the paths
from canonical.contracts import CONTRACTS, FORGET, HALVES_OF, REMINDING  # noqa: E402 - after the paths
from canonical.contracts.state import View  # noqa: E402 - after the paths

CALLS_PER_TEST_MAX = 600  # a simulation repeats itself long before
BYTES_MAX = 100_000  # of one call
Branches = set[tuple[str, int, int]]


class Recorder:
    """A pytest plugin that stands in for a version's entry points."""

    def __init__(self, version: str) -> None:
        self.version, self.left = version, CALLS_PER_TEST_MAX
        self.kept: list[tuple[dict[str, Any], Branches]] = []
        self.taken: Branches = set()
        wrapped = {name: self._wrap(name, one) for name, one in calls.get_entry_points(version).items()}
        for table, name in ((CONTRACTS, "apply"), (FORGET, "forget"), (HALVES_OF, "halves_of")):
            table[version] = wrapped[name]
        REMINDING[version] = replace(REMINDING[version], due=wrapped["due"])

    def pytest_runtest_setup(self, item: pytest.Function) -> None:
        """Give each test its share of calls. One that may patch the matching's limits gets none."""
        self.left = 0 if "monkeypatch" in item.fixturenames else CALLS_PER_TEST_MAX

    def _wrap(self, name: str, function: Callable[..., Any]) -> Callable[..., Any]:
        def record(view: View, *given: Any, **named: Any) -> Any:
            bound = inspect.signature(function).bind(view, *given, **named)
            bound.apply_defaults()
            arguments = bound.args[1:]
            read: dict[str, Canonical | None] = {}
            self.left -= 1
            if self.left < 0:
                return function(view, *arguments)
            returned, branches = trace(
                lambda: function(lambda key: read.setdefault(key, view(key)), *arguments)
            )
            if not branches <= self.taken:
                call = calls.encode_call(name, arguments, read, returned)
                if len(str(call)) <= BYTES_MAX:
                    self.kept.append((call, branches))
                    self.taken |= branches
            return returned

        return record

    def list_needed(self) -> list[dict[str, Any]]:
        """List the kept calls, without those whose branches the later ones take too."""
        needed, taken = [], Branches()
        for call, branches in reversed(self.kept):
            if not branches <= taken:
                needed.append(call)
                taken |= branches
        return needed[::-1]


def trace(run: Callable[[], Any]) -> tuple[Any, Branches]:
    """Return what `run` returns, and each step from one line of canonical/ to the next."""
    branches, package = Branches(), str(ROOT / "canonical")

    def enter(frame: FrameType, _event: str, _argument: object) -> Any:
        if not (file := frame.f_code.co_filename).startswith(package):
            return None
        last = frame.f_lineno

        def step(frame: FrameType, event: str, _argument: object) -> Any:
            nonlocal last
            branches.add((file, last, frame.f_lineno if event == "line" else 0))
            last = frame.f_lineno
            return step

        return step

    sys.settrace(enter)
    try:
        return run(), branches
    finally:
        sys.settrace(None)


def main(version: str, *tests: str) -> None:
    """Record a version's calls, and check that each gives the same again."""
    recorder = Recorder(version)
    for call in calls.load_calls(version):
        recorder.left = 1
        assert calls.digest_returned(calls.prepare_call(version, call)()) == call["returned"], call
    if pytest.main(["-q", "--timeout", "0", *(tests or ["tests/canonical"])], plugins=[recorder]):
        sys.exit("nothing is recorded, because tests have failed")
    needed, recorder.left = recorder.list_needed(), 0
    for call in needed:
        assert calls.digest_returned(calls.prepare_call(version, call)()) == call["returned"], call
    calls.save_calls(version, needed)
    sys.stdout.write(f"{len(needed)} calls take {len(recorder.taken)} branches\n")


if __name__ == "__main__":
    main(*sys.argv[1:])
