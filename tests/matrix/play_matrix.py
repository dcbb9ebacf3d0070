"""Play cells of the matrix of house styles through real nodes, and report which hold.

    # the uncorrected cells; the set-up is saved for later runs
    scripts/matrix /none/ --keep build/matrix
    # one, with its messages
    scripts/matrix --cell AS/rows/one/realloc/replace/rebook/manager -v --keep build/matrix
    # a seeded part, under another version
    scripts/matrix --sample 100 --version matching/8
    # all cells: about twelve processor minutes
    scripts/matrix --save build/cells.json --write-known

A cell is one conversation about one security. Its name has the broker's and the
asset manager's style, the trade's shape, the correction, each firm's way of
correcting, and who sends first. matrix_cells.py explains each value. Both firms
state only what is true. The traffic is model-written from FIX 4.4, SWIFT MT and
ISO 20022, and its mix is no market's. Providers are set up as for a week, but
without the rehearsals. Custodians reject as in a week, but nothing settles.
Delete a kept set-up after you change a mapping or a firm.

The verdict describes the custodians and the work queues on the next morning:

- `holds`: The live instructions equal the books, and no queue has an item. If a
  custodian has denied a cancellation, a queue shows that.
- `queued`, `missing`: A queue has an item. The instructions are right, or one
  is missing.
- `STALE`, `DOUBLED`, `WRONG`: An instruction is outdated, was live twice, or
  was never true.
- `UNMATCHED`: The figures are right, but the depository does not match the two
  sides.
- any with `-silent`: No queue shows the fault.

Each gate plays a seeded part, and `make test-all` every triple of values. The
last three verdicts always fail the test. A `queued` or `missing` cell must be
in known_cells.toml, and a listed cell that holds must be removed.
`--write-known` does both for the played cells, or for saved outcomes with
`--load`. Add no flag for one failing cell: name the invariant that it breaks,
or say in its group's `note` why it stays.
"""

import argparse
import gc
import json
import re
import sys
import time
from collections.abc import Sequence
from dataclasses import asdict
from pathlib import Path

import conftest  # noqa: F401 - it sets the tests' clock and paths
from matrix_player import play_cells
from matrix_report import (
    Outcome,
    format_conversation,
    format_report,
    list_surprises,
    list_unsafe,
    write_known,
)
from matrix_styles import Cell, choose_few, list_added, list_shared, parse_cell

from canonical.contracts import CONTRACTS, DRAFTS, NEWEST, takes_new_messages
from node.pipeline.contracts.identity import RELEASED


def main(arguments: Sequence[str]) -> int:
    """Run the command. Return 1 if a cell is unsafe, or ends otherwise than known_cells.toml says."""
    options = _parse(arguments)
    if options.load:
        loaded = (Outcome(**one) for path in options.load for one in json.loads(path.read_text()))
        outcomes = [one for one in loaded if re.search(options.cells, one.cell)]
    else:
        outcomes = _play(options.cell or _select_cells(options), options)
    if not outcomes:
        sys.exit("no cell has such a name; name one outside `make test-all` with --cell")
    for one in outcomes if options.verbose else ():
        print(format_conversation(one), end="\n\n")
    print(format_report(outcomes))
    if options.write_known:
        write_known(outcomes)
    surprises = list_surprises(outcomes) if options.version == NEWEST else []
    for line in surprises:
        print(f"NOT AS KNOWN {line}")
    return int(bool(surprises or list_unsafe(outcomes)))


def _select_cells(options: argparse.Namespace) -> list[Cell]:
    listed = {"shared": list_shared, "added": list_added}
    space = [
        cell for name, list_cells in listed.items() if options.only in (None, name) for cell in list_cells()
    ]
    cells = [one for one in space if re.search(options.cells, str(one))]
    return choose_few(cells, options.sample) if options.sample and cells else cells


def _play(cells: Sequence[Cell], options: argparse.Namespace) -> list[Outcome]:
    RELEASED.update(dict.fromkeys(DRAFTS, "0" * 64))  # so that a kept network outlasts an edit of the draft
    gc.freeze()
    gc.set_threshold(50_000)
    gc.enable()
    outcomes = []
    for wave in play_cells(cells, options.version, options.keep):
        outcomes += wave
        print(f"{len(outcomes)} of {len(cells)} played, {time.process_time():.0f} s", file=sys.stderr)
        if options.save:
            options.save.write_text(json.dumps([asdict(one) for one in outcomes]))
    return outcomes


def _parse(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="scripts/matrix", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    add = parser.add_argument
    add("cells", nargs="?", default="", metavar="REGEX", help="play the cells in whose name it is found")
    add("--cell", type=parse_cell, action="append", metavar="NAME", help="play any cell instead; repeatable")
    add("--only", choices=("shared", "added"), help="play only these cells")
    add("--sample", type=int, metavar="N", help="play a seeded part that has each value")
    add("-v", "--verbose", action="store_true", help="print each conversation")
    versions = list(filter(takes_new_messages, CONTRACTS))
    add("--version", default=NEWEST, choices=versions, metavar="matching/N", help="by default the newest")
    add("--keep", type=Path, metavar="FOLDER", help="save the set-up there, and use it again")
    add("--save", type=Path, metavar="FILE", help="save the outcomes")
    add("--load", type=Path, metavar="FILE", action="append", help="report saved outcomes; repeatable")
    add("--write-known", action="store_true", help="update known_cells.toml with these outcomes")
    return parser.parse_args(arguments)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
