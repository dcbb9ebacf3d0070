"""The record of a mutant, and the file that keeps a run's results."""

import json
from dataclasses import asdict, dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


@dataclass
class Mutant:
    """One change of one source file, and what the tests have made of it so far."""

    path: str
    operator: str
    occurrence: int
    line: int
    function: str
    diff: str = ""
    caught_by: str = ""
    timed_out_in: str = ""
    survived: list[str] = field(default_factory=list)
    """The test files that ran the changed code, and passed."""
    missed_by: list[str] = field(default_factory=list)
    """The test files that do not run the changed code."""


def save_results(path: Path, mutants: list[Mutant]) -> None:
    """Replace the results in one step, so that an interrupted run can be continued."""
    path.parent.mkdir(parents=True, exist_ok=True)
    draft = path.with_suffix(".new")
    draft.write_text(json.dumps([asdict(mutant) for mutant in mutants], indent=1), encoding="utf-8")
    draft.replace(path)


def load_results(path: Path) -> list[Mutant]:
    """Read the mutants of an earlier run."""
    return [Mutant(**fields) for fields in json.loads(path.read_text(encoding="utf-8"))]


def list_files(names: list[str], pattern: str) -> list[str]:
    """Expand files and folders of the checkout into relative paths. A name without a match is an error."""
    found = set()
    for name in names:
        path = (ROOT / name).resolve()
        files = [path] if path.is_file() and path.match(pattern) else list(path.rglob(pattern))
        if not files or not path.is_relative_to(ROOT):
            raise SystemExit(f"{name}: no file like {pattern} there. Give a path from the checkout's root.")
        found.update(file.relative_to(ROOT).as_posix() for file in files)
    return sorted(found)
