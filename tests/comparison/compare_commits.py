"""Play the same inputs on an earlier commit and on the working tree, and list what differs.

Each tree is copied to build/comparison/DIGEST, where its recordings stay for later comparisons. So the
product may be edited during a run, and a commit that was compared as working tree is not played again.

    # a sample: about a processor minute for each tree
    scripts/compare HEAD --quick
    # all cases: about a processor hour
    scripts/compare 0.10.0 --jobs 4

The script plays the same conversations and simulations on that commit and on
the working tree, with fixed keys and time. It compares ledger entries,
delivered bytes, holds, alarms, `--json` output and API responses, but no real
links or pages. It exits with 1 after a difference, and with 2 if a case could
not be played.

`--ignore REGEX` accepts intended differences, and `--own-helpers` gives the
earlier commit its own test helpers, for when today's
helpers use names that it lacks. Reordered store transactions can
shift block numbers and a simulation's faults.
"""

import argparse
import gzip
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
from collections import Counter, defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from tempfile import TemporaryDirectory
from textwrap import fill

from stream_differences import Difference, list_differences

ROOT = Path(__file__).resolve().parents[2]
CACHE = ROOT / "build" / "comparison"
TREES_KEPT = 12
PRODUCT = ("adapters", "canonical", "conf", "mappings", "node")
HELPERS = ("tests/scenes", "tests/simulation")
ALIASES = "tests/aliases"
VERSIONS = (9, 8)
KINDS = {
    "shared": "shared conversations",
    "random": "random conversations",
    "resent": "resent conversations",
    "desks": "conversations of desks",
    "seed": "simulation seeds",
}
PLACES_SHOWN = 12


def main(arguments: list[str]) -> int:
    """Compare, and return the exit code: 1 if anything differs, 2 if a case could not be played."""
    options = _parse(arguments)
    cases = [one for one in list_cases(is_quick=options.quick) if re.search(options.only, one)]
    if not cases:
        print("No case matches --only.", file=sys.stderr)
        return 2
    if not os.environ.get("YAKUJO_SHARED"):
        print("YAKUJO_SHARED is not set, so its conversations are left out.")
    earlier, working = copy_commit(options.earlier, CACHE), copy_tree(ROOT, CACHE)
    for stale in sorted(CACHE.glob("?" * 16), key=os.path.getmtime)[:-TREES_KEPT]:
        shutil.rmtree(stale)
    if earlier == working:
        print(f"The product's files are those of {options.earlier}. Playing them twice.")
    helpers = earlier if options.own_helpers else ROOT
    before = record(earlier, cases, options.jobs, helpers)
    suffix = ".again" * (earlier == working)
    after = record(working, cases, options.jobs, suffix=suffix)
    return report(before, after, options.ignore, CACHE / "differences.txt")


def _parse(arguments: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        "scripts/compare", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("earlier", help="a release, such as 0.10.0, or a commit")
    parser.add_argument("--quick", action="store_true", help="a sample: about a minute for each tree")
    parser.add_argument("--only", default="", metavar="REGEX", help="only these cases, such as 'seed 9'")
    parser.add_argument("--ignore", metavar="REGEX", help="places that are meant to differ; they are counted")
    parser.add_argument("--jobs", type=int, default=1, help="the number of processes")
    parser.add_argument(
        "--own-helpers",
        action="store_true",
        help="play the earlier commit with its own tests/scenes and tests/simulation",
    )
    return parser.parse_args(arguments)


def list_cases(*, is_quick: bool) -> list[str]:
    """Name the cases. The quick ones are among the full ones, so both share their recordings."""
    shared = Path(os.environ.get("YAKUJO_SHARED") or os.devnull, "conversations")
    talks = sorted(str(one.relative_to(shared)) for one in shared.glob("*/*.talk"))
    cases = []
    for turn, version in enumerate(VERSIONS):
        random, resent, seeds = ((2, 1, 0), (1, 1, 1))[turn] if is_quick else (50, 50, 25)
        cases += [f"shared {version} {one}" for one in (talks[turn::8] if is_quick else talks)]
        cases += [f"random {version} {batch + 1 + turn} 10" for batch in range(random)]
        cases += [f"resent {version} {batch} 10" for batch in range(resent)]
        cases += [f"seed {version} {1 + 25 * turn + seed}" for seed in range(seeds)]
    cases += [f"desks {VERSIONS[0]} {batch} 10" for batch in range(0 if is_quick else 10)]
    return sorted(cases, key=lambda one: one.startswith(("seed", "desks")))


def copy_commit(name: str, cache: Path) -> Path:
    """Copy a release or commit into the cache, with its test helpers, and return its folder."""
    releases = (ROOT / "docs/operators/upgrade.md").read_text(encoding="utf-8")
    listed = re.search(rf"^\| {re.escape(name)} \| `(\w+)`", releases, re.MULTILINE)
    command = ["git", "archive", listed[1] if listed else name, *PRODUCT, *HELPERS]
    archive = subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, check=False)
    if archive.returncode:
        print(f"{name} is not a release or commit that has {' and '.join(HELPERS)}.", file=sys.stderr)
        sys.exit(2)
    with TemporaryDirectory() as folder:
        subprocess.run(["tar", "-x", "-C", folder], input=archive.stdout, check=True)
        tree = copy_tree(Path(folder), cache)
        shutil.rmtree(tree / "tests", ignore_errors=True)
        shutil.move(Path(folder, "tests"), tree)
    if not (tree / "tests/scenes/__init__.py").exists():
        _write_aliases(tree)
    return tree


def _write_aliases(tree: Path) -> None:
    """Let the cases import a commit's helpers by today's names. Up to 0.7.0, tests/scenes is flat."""
    for module in (ROOT / "tests/scenes").glob("*/*.py"):
        if (tree / "tests/scenes" / module.name).exists():
            alias = tree / ALIASES / module.relative_to(ROOT / "tests")
            alias.parent.mkdir(parents=True, exist_ok=True)
            alias.write_text(f"import sys, {module.stem}\nsys.modules[__name__] = {module.stem}\n")


def copy_tree(source: Path, cache: Path) -> Path:
    """Copy the product's files into the cache, unless equal ones are there, and return their folder."""
    cache.mkdir(parents=True, exist_ok=True)
    with TemporaryDirectory(dir=cache) as folder:
        copy, digest = Path(folder, "tree"), hashlib.sha256(sys.version.encode())
        for name in PRODUCT:
            shutil.copytree(source / name, copy / name)
        for path in sorted(copy.rglob("*")):
            if path.is_file() and "__pycache__" not in path.parts:
                digest.update(f"{path.relative_to(copy)} {_hash_file(path)}".encode())
        tree = cache / digest.hexdigest()[:16]
        if not tree.exists():
            copy.rename(tree)
    tree.touch()
    return tree


def record(
    tree: Path, cases: list[str], jobs: int = 1, helpers: Path = ROOT, suffix: str = ""
) -> dict[str, Path]:
    """Play those cases on a tree that have no valid recording, and return the recordings by case."""
    folder = tree / f"recordings{'' if helpers == ROOT else '.own'}{suffix}"
    folder.mkdir(exist_ok=True)
    paths = {one: folder / f"{re.sub('[ /]', '_', one)}.json.gz" for one in cases}
    missing = [one for one in cases if not _is_valid(paths[one])]
    print(f"{tree.name}: {len(cases) - len(missing)} cases recorded, {len(missing)} to play", flush=True)
    scenes = (ALIASES, "tests/scenes") if (helpers / ALIASES).exists() else ("tests",)
    search = (
        tree,
        Path(__file__).resolve().parent,
        *(helpers / one for one in (*scenes, "tests/simulation")),
    )
    environment = {**os.environ, "PYTHONHASHSEED": "1", "PYTHONPATH": os.pathsep.join(map(str, search))}

    def play(share: list[str]) -> int:
        targets = json.dumps({one: str(paths[one]) for one in share}).encode()
        command = [sys.executable, search[1] / "compared_cases.py", suffix]
        return subprocess.run(command, input=targets, cwd=tree, env=environment, check=False).returncode

    with ThreadPoolExecutor(jobs) as pool:
        if any([*pool.map(play, [missing[job::jobs] for job in range(min(jobs, len(missing)))])]):
            print("If the test helpers do not fit the earlier commit, use --own-helpers.", file=sys.stderr)
            sys.exit(2)
    return paths


def _is_valid(path: Path) -> bool:
    """Return whether a recording exists, is complete, and was made with today's inputs and helpers."""
    if not path.exists():
        return False
    recording = load(path)
    is_current = all(_hash_file(ROOT / name) == digest for name, digest in recording["sources"].items())
    return is_current and "errors" not in recording["streams"]


def _hash_file(path: Path) -> str | None:
    return hashlib.sha256(path.read_bytes()).hexdigest() if path.exists() else None


def load(path: Path) -> dict:
    """Read a recording."""
    return json.loads(gzip.decompress(path.read_bytes()))


def report(before: dict[str, Path], after: dict[str, Path], ignore: str | None, details: Path) -> int:
    """Print what was compared, and an example for each place that differs. Return the exit code."""
    played, compared, errors = Counter(), Counter(), []
    places: defaultdict[str, list[tuple[str, Difference]]] = defaultdict(list)
    for case, path in before.items():
        old, new = load(path)["streams"], load(after[case])["streams"]
        kind, *_, last = case.split()
        played[KINDS[kind]] += 1 if kind in ("seed", "shared") else int(last)
        for name, texts in new.items():
            compared[name.split()[0]] += len(texts)
        for tree, streams in (("earlier commit", old), ("working tree", new)):
            errors += [f"{case} fails on the {tree}:\n{one}" for one in streams.get("errors", ())]
        for one in list_differences(old, new):
            places[one.place].append((case, one))
    for title, counts in (("Played", played), ("Compared", compared)):
        print(fill(f"{title}: {', '.join(f'{count:,} {name}' for name, count in counts.items())}.", 80))
    every = (f"{case}: {one.format()}\n" for found in places.values() for case, one in found)
    details.write_text("".join(every), encoding="utf-8")
    _print_places(places, ignore)
    if errors:
        print(f"\n{errors[0]}\n{len(errors)} cases could not be played to their end.")
    if places:
        differing = {case for found in places.values() for case, _ in found}
        print(f"\n{len(differing)} of {len(before)} cases differ, in {len(places)} places. See\n{details}")
    elif not errors:
        print(f"No difference in {len(before)} cases.")
    return 2 if errors else int(bool(places))


def _print_places(places: dict[str, list[tuple[str, Difference]]], ignore: str | None) -> None:
    """Remove the ignored places, and print an example of each other one."""
    for place in [one for one in places if ignore and re.search(ignore, one)]:
        print(f"Ignored: {len(places.pop(place))} in {place}")
    for place, found in [*places.items()][:PLACES_SHOWN]:
        print(f"\n{place}: {len(found)} in {len(dict(found))} cases, first in '{found[0][0]}'")
        print(found[0][1].format())


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
