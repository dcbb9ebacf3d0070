"""Simulate seed after seed, print the story of each that fails, and count faults and findings.

    # one seed, with all events, logs and folders
    scripts/simulate 7 --full --keep build/seed-7
    # seeds from 1000 on, for ten minutes
    scripts/simulate 1000 600 --faults restore takeover

A seed drives three real nodes, sometimes a standby, clients and custodians
through overlapping faults, in about 10 processor seconds. Time is virtual, and
the ledger and links are in memory; drills cover real processes. Messages also
wait for new funds and, in most odd seeds, for new guests. In most seeds, firms
also change and object to agreed trades while custodians' links are down. With
`--move`, a firm then moves to an added node and back, while either is killed.

The checks look from outside. Every acknowledged message must be answered, and
every agreed fund instructed exactly once with the agreed terms, or held with a
cause. Nothing may leave that a message already read contradicts. No node may
stop, and the stores must agree in the end.

A failing seed prints its story, and repeats with the same options and commit. A
new fault in `simulation_faults.py` changes every seed, so keep a finding as a
small test.
"""

import argparse
import gc
import sys
import textwrap
import time
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from itertools import count
from pathlib import Path

import structlog
from simulated_members import ALL_FAULTS
from simulation import simulate
from simulation_plan import add_guests, add_outages, draw_plan

from canonical.contracts import CONTRACTS, NEWEST, takes_new_messages


def search(arguments: Sequence[str]) -> int:
    """Run the command; return 1 if a seed has failed."""
    options = _parse(arguments)
    faults, traffic, findings = Counter[str](), Counter[str](), dict[str, list[int]]()
    began = time.monotonic()
    for seed in count(options.seed):
        plan = add_outages(add_guests(draw_plan(seed, options.faults, options.matching)))
        story = simulate(replace(plan, has_move=options.move), options.keep)
        faults += story.faults
        traffic += story.traffic
        if story.finding is not None:
            findings.setdefault(story.finding.check, []).append(seed)
        if story.finding is not None or not options.seconds:
            print(story.format(is_full=options.full), end="\n\n", flush=True)
        if (seconds := time.monotonic() - began) >= options.seconds:
            break
    failed = sum(map(len, findings.values()))
    lines = [
        f"seeds {options.seed} to {seed}, {options.matching}, {seconds:.0f} s: {failed} failed",
        f"{faults.total()} faults: {_format_counts(faults)}",
        f"traffic: {_format_counts(traffic)}",
        *(f"{check}: seeds {' '.join(map(str, seeds))}" for check, seeds in findings.items()),
    ]
    for line in lines:
        print(textwrap.fill(line, 80, subsequent_indent="  ", break_on_hyphens=False))
    return int(bool(findings))


def _parse(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="scripts/simulate", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    add, names = parser.add_argument, list(ALL_FAULTS)
    add("seed", type=int, help="the first seed")
    add("seconds", type=float, nargs="?", default=0, help="how long to search; by default, one seed")
    add(
        "--matching",
        default=NEWEST,
        choices=list(filter(takes_new_messages, CONTRACTS)),
        metavar="VERSION",
        help=f"default: {NEWEST}",
    )
    add("--faults", nargs="+", default=names, choices=names, metavar="NAME", help=", ".join(names))
    add("--move", action="store_true", help="in the end, move a firm to an added node and back")
    add("--full", action="store_true", help="print all events, and the nodes' logs")
    add("--keep", type=lambda text: Path(text).absolute(), metavar="FOLDER", help="keep the hosts' files")
    options = parser.parse_args(arguments)
    if options.keep and (options.seconds or options.keep.exists()):
        parser.error("--keep takes one seed and a new folder")
    return options


def _format_counts(counts: Counter[str]) -> str:
    return ", ".join(f"{number} {name}" for name, number in sorted(counts.items()))


if __name__ == "__main__":
    if "--full" not in sys.argv:
        structlog.configure(wrapper_class=structlog.make_filtering_bound_logger("critical"))
    gc.freeze()
    gc.set_threshold(20_000)
    sys.exit(search(sys.argv[1:]))
