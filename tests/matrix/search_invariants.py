"""Play random conversations against the matching alone, and check its invariants.

    # conversations 0 to 1999: each violation, with its shortest conversations
    scripts/invariants 0 2000
    # one conversation, with its entries and results
    scripts/invariants 17

The desks of scripts/matrix talk to the matching alone here, in random order, at
about 30 conversations a second. In some, a firm first sends a mistaken
correction, which is refused, withdrawn, corrected or within tolerance. The
checker of the invariants reads only messages and results. There is no intake,
position rule or custodian, and only the styles of FIX and files.
"""

import argparse
import re
import sys
from collections import defaultdict
from collections.abc import Sequence

from matrix_conversation import Conversation, Plan, draw_plan
from matrix_invariants import find_violations, format_conversation
from matrix_styles import parse_cell

from canonical.contracts import CONTRACTS, NEWEST

LISTED_MAX = 4


def main(arguments: Sequence[str]) -> int:
    """Run the command. Return 1 after a violation."""
    options = _parse(arguments)
    if options.cell:
        plans = [Plan(options.cell)]
    else:
        drawn = map(draw_plan, range(options.first, options.first + options.count))
        plans = [one for one in drawn if re.search(options.only, str(one))]
    groups = defaultdict(list)
    for plan in plans:
        conversation = Conversation(plan, options.version).play()
        if options.count == 1:
            print(format_conversation(conversation))
        for one in find_violations(conversation):
            groups[one.invariant, re.sub(r" F\d=.*|\S*\d\S*", " _", one.text)].append(
                (one.event, plan.seed, str(plan))
            )
    for (invariant, text), found in sorted(groups.items()) if options.count > 1 else ():
        print(f"invariant {invariant}, {len(found)} times: {text}")
        for _, seed, name in sorted(found)[: options.listed]:
            print(f"  {seed:6} {name}")
    failed = {seed for found in groups.values() for _, seed, _ in found}
    print(f"{len(plans) - len(failed)} of {len(plans)} conversations keep every invariant")
    return int(bool(groups))


def _parse(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="scripts/invariants", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    add = parser.add_argument
    add("first", nargs="?", type=int, default=0, help="the first seed")
    add("count", nargs="?", type=int, default=1, help="how many; a single conversation is printed")
    add("--only", default="", metavar="REGEX", help="play only the seeds in whose cell or detour it is found")
    add("--cell", type=parse_cell, metavar="NAME", help="play this cell in its own order instead")
    add(
        "--listed", type=int, default=LISTED_MAX, metavar="N", help="seeds for each violation, shortest first"
    )
    add("--version", default=NEWEST, choices=CONTRACTS, metavar="matching/N", help="by default the newest")
    return parser.parse_args(arguments)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
