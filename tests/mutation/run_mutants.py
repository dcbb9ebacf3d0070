"""Plant one-line bugs (mutants) in a copy of the code; see if tests notice.

  scripts/mutate --seed 7                 100 mutants of money and access code
  scripts/mutate canonical/release --sample 30
  scripts/mutate --retry --minutes 30     the survivors, against further tests
  scripts/mutate --retry --tests tests/canonical/test_replay.py

A mutant changes one comparison, sign, condition or loop with an operator of
Cosmic Ray, drops one clause, or swaps any/all or min/max. Only the bodies of
functions change: no constant, table, annotation, assertion or text.

Browsers, outside peers and most drills do not count. The nearest and
quickest files go first. Each runs once unmutated, and a test that fails there
is left out. The mutants then meet the tests that reach them, together; one is
caught once a test fails with it alone. All runs have the same source, so no
digest or style check catches one.

Each mutant that was not caught is printed with its diff:
  survived     tests ran the changed code, and passed
  not reached  no test that was tried runs the code
  timed out    a test ran out of time, which load can cause too

The score is a lower bound: a survivor may change no behaviour, another mutant
may hide it, or its test may not have had its turn. All files take hours, so
retry with the likely ones, such as test_replay.py for the matching. If a
mutant still survives, add a row to the guard's table test.
Exits with 0 if all were caught, and with 1 if not.
"""

import argparse
import os
import shutil
import subprocess
import sys
import tempfile
from collections import Counter, defaultdict
from pathlib import Path

import mutant_switch
from mutant_records import ROOT, Mutant, list_files, load_results, save_results
from mutant_sample import apply_mutant, draw_sample
from scenes.tooling.gate_plan import list_money_and_access


def main() -> int:
    """Draw or load the mutants, try them in a copy, and report."""
    options = parse_arguments()
    tests = list_files(options.tests or ["tests"], "test_*.py")
    if options.retry:
        mutants = load_results(options.results)
    else:
        sources = list_files(options.files or list_money_and_access(), "*.py")
        mutants = draw_sample(sources, options.sample, options.seed)
    if not mutants:
        raise SystemExit("These files have nothing to mutate.")
    if options.tests:  # they may have new rows since the last run
        for mutant in mutants:
            mutant.survived = [file for file in mutant.survived if file not in tests]
            mutant.missed_by = [file for file in mutant.missed_by if file not in tests]
    with tempfile.TemporaryDirectory(prefix="mutate-") as folder:
        copy = Path(folder) / "copy"
        make_copy(copy, mutants)
        save_results(options.results, mutants)
        run_trials(copy, [str(options.results.resolve()), str(options.minutes), *tests])
    return report(load_results(options.results))


def parse_arguments() -> argparse.Namespace:
    """Read and check the command line."""
    parser = argparse.ArgumentParser(
        "scripts/mutate", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    add = parser.add_argument
    add("files", nargs="*", metavar="FILES", help="files or folders (tests/mutation/money_and_access.txt)")
    add("--seed", type=int, default=1, help="the same seed and code give the same sample (1)")
    add("--sample", type=int, default=100, help="the number of mutants (100)")
    add("--minutes", type=float, default=10, help="start no test file after this much processor time (10)")
    add("--tests", nargs="+", help="only these test files or folders, even if they were tried before")
    add("--retry", action="store_true", help="continue with the mutants that the last run did not catch")
    add("--results", type=Path, default=Path("build/mutants.json"), help="the run's record (%(default)s)")
    options = parser.parse_args()
    if options.sample < 1:
        parser.error("--sample must be at least 1")
    if options.retry and options.files:
        parser.error("--retry takes the last run's mutants, and no FILES")
    if options.retry and not options.results.is_file():
        parser.error(f"{options.results} does not exist: run without --retry first")
    return options


def make_copy(copy: Path, mutants: list[Mutant]) -> None:
    """Copy the working tree, with a switch for each mutant that is not caught yet."""
    shutil.copytree(
        ROOT, copy, ignore=shutil.ignore_patterns(".git", ".venv", ".*_cache", ".interpreters", "build")
    )
    shutil.copy(mutant_switch.__file__, copy)
    changed_sources = defaultdict(dict)
    for number, mutant in enumerate(mutants):
        if not mutant.caught_by:
            source = (copy / mutant.path).read_text(encoding="utf-8")
            changed_sources[copy / mutant.path][number] = apply_mutant(mutant, source)
    for path, changed in changed_sources.items():
        source = path.read_text(encoding="utf-8")
        path.write_text(mutant_switch.add_switches(source, changed), encoding="utf-8")


def run_trials(copy: Path, arguments: list[str]) -> None:
    """Run the tests in a process that imports the copy. After Ctrl-C, the results so far remain."""
    environment = os.environ | {"PYTHONPATH": f"{copy}:{copy / 'tests'}", "PYTHONHASHSEED": "1"}
    environment.pop("PYTHONDONTWRITEBYTECODE", None)
    command = [sys.executable, "-u", "tests/mutation/mutant_trials.py", *arguments]
    with subprocess.Popen(command, cwd=copy, env=environment) as process:
        try:
            if process.wait():
                raise SystemExit("The tests could not be run: see above.")
        except KeyboardInterrupt:
            process.wait()


def report(mutants: list[Mutant]) -> int:
    """Print the mutants that were not caught, and the score. Return the exit code."""
    counts: Counter[str] = Counter()
    for mutant in mutants:
        if mutant.caught_by:
            continue
        if mutant.timed_out_in:
            verdict, detail = "timed out", mutant.timed_out_in
        elif mutant.survived:
            verdict, detail = "survived", f"test files: {len(mutant.survived)}"
        else:
            verdict, detail = "not reached", f"test files: {len(mutant.missed_by)}"
        counts[verdict] += 1
        print(f"\n{mutant.path}:{mutant.line} {mutant.function}: {verdict} ({detail})\n{mutant.diff}")
    caught = len(mutants) - counts.total()
    others = "".join(f", {count} {verdict}" for verdict, count in sorted(counts.items()))
    print(f"\nCaught {caught} of {len(mutants)} ({caught / len(mutants):.0%}){others}.")
    return 1 if counts else 0


if __name__ == "__main__":
    sys.exit(main())
