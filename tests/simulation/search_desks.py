"""Play conversations of desks against the model of the truth, and count their outcomes.

    # conversations 0 to 1999, with a table of outcomes
    scripts/simulate_desks 0 2000
    # one conversation, with its messages
    scripts/simulate_desks 20
    # the messages of each with that outcome
    scripts/simulate_desks 0 100 --show doubled

A conversation is a trade and up to four corrections, busts, rebookings, resends
or second trades. Standard desks replace or cancel a message; sloppy ones send
the new one first, never cancel, or resend under a new reference. One custodian
in five denies or ignores cancellations, and nobody answers a hold. Each 250
conversations share a network, with crashes, restores and takeovers. The mix is
chosen to find faults, and is no market's.

Each instruction is compared with the desks' books and SSIs. The command fails
on a wrong detail, or if a position of standard desks is doubled: it has more
uncancelled instructions than real trades. The day ends with each firm's true
blotter, once by fund and once by fill. The command also fails if no work queue
then shows a wrongly instructed trade, if a correctly instructed trade differs
from a blotter, or if a blotter would release a real duplicate.
"""

import argparse
import gc
import sys
import time
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from itertools import groupby

import structlog
from day_habits import HABITS
from desk_books import BookOutcome
from desk_traffic import Verdict
from desk_truth import draw_habits
from position_checker import Outcome
from search_days import DAYS_HELP, search_days
from simulation import simulate
from simulation_plan import draw_desk_plan

PER_NETWORK = 250
LISTED_MAX = 8
_NEED_QUEUE_ITEM = (
    Outcome.DOUBLED_AT_END,
    Outcome.OUTDATED,
    Outcome.UNCONFIRMED,
    Outcome.WAITS,
    Outcome.STOPPED,
)
_OF_MISSING = (Outcome.WAITS, Outcome.HELD, Outcome.STOPPED)


def search(arguments: Sequence[str]) -> int:
    """Run the command. Return 1 after a finding, or if a conversation is a failure."""
    options = _parse(arguments)
    numbers = range(options.first, options.first + options.count)
    if options.days:
        only = None if options.habits is None else dict(options.habits)
        return search_days(numbers, only, options.show, providers=options.providers)
    verdicts, faults, has_failed, began = list[Verdict](), Counter[str](), False, time.process_time()
    for seed, group in groupby(numbers, lambda number: number // PER_NETWORK):
        plan = replace(draw_desk_plan(seed, [draw_habits(number) for number in group]), has_blotters=True)
        story = simulate(replace(plan, rounds=(), standby=None) if options.no_faults else plan)
        verdicts += story.verdicts
        faults += story.faults
        if story.finding is not None:
            has_failed = True
            print(story.format(), end="\n\n", flush=True)
        for one in story.verdicts:
            if options.count == 1 or (options.show is not None and options.show in _describe(one)):
                print(format_conversation(one), end="\n\n", flush=True)
    if options.count > 1:
        print(format_report(verdicts))
        counts = ", ".join(f"{count} {name}" for name, count in sorted(faults.items()))
        print(f"faults: {counts or 'none'}; {time.process_time() - began:.0f} s")
    return int(has_failed or any(one.is_failure for one in verdicts))


def format_conversation(verdict: Verdict) -> str:
    """Format a conversation's habits, messages and outcome. References lose their common beginning."""
    habits = verdict.habits
    title = f"{'standard' if habits.is_standard else 'sloppy'} conversation {habits}"
    lines = (title, *verdict.log, f"outcome: {_describe(verdict)}")
    return "\n".join(line.replace(f" {habits.tag}", " ") for line in lines)


def _describe(verdict: Verdict) -> str:
    found = [one for one in Outcome if one in verdict.outcomes] or ["right throughout"]
    return "; ".join((*found, *sorted(verdict.books)))


def format_report(verdicts: Sequence[Verdict]) -> str:
    """Count the outcomes of standard and sloppy desks, and list some conversations for each fault."""
    plain = [one for one in verdicts if one.habits.is_plain_second]
    totals = {
        "conversations": verdicts,
        "right throughout": [one for one in verdicts if not one.outcomes],
        "plain second trades with their own allocation": plain,
    }
    rows = [*totals.items()]
    rows.append(("  held as a possible duplicate", [one for one in plain if Outcome.HELD in one.outcomes]))
    rows.append(("  not right throughout", [one for one in plain if one.outcomes]))
    for outcome in Outcome:
        indent, found = "  " * (outcome in _OF_MISSING), [one for one in verdicts if outcome in one.outcomes]
        rows.append((indent + outcome, found))
        if outcome in _NEED_QUEUE_ITEM:
            rows.append((f"{indent}  with no queue item", [one for one in found if not one.is_queued]))
    rows += [(outcome, [one for one in verdicts if outcome in one.books]) for outcome in BookOutcome]
    lines = [f"{'':48}{'standard':>16}{'sloppy':>16}"]
    for name, found in rows:
        cells, examples = "", []
        for label, is_standard in (("standard", True), ("sloppy", False)):
            numbers = [one.habits.number for one in found if one.habits.is_standard == is_standard]
            whole = sum(one.habits.is_standard == is_standard for one in verdicts)
            cells += f"{len(numbers):8}{len(numbers) / (whole or 1):8.1%}"
            examples += [f"such as {label} no. {' '.join(map(str, numbers[:LISTED_MAX]))}"] * bool(numbers)
        lines.append(f"{name:48}{cells}")
        if name not in totals:
            lines += [f"        {one}" for one in examples]
    return "\n".join(lines)


def _parse(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="scripts/simulate_desks",
        description=f"{__doc__}\n{DAYS_HELP}",
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    add = parser.add_argument
    add("first", type=int, help="the number of the first conversation, below 1000000")
    add("count", type=int, nargs="?", default=1, help="by default one, whose messages are printed")
    add("--show", metavar="WORDS", help="print each conversation or story whose outcome has these words")
    add("--no-faults", action="store_true", help="play without restores and takeovers")
    add("--days", action="store_true", help="play stories of three days")
    add("--habits", nargs="*", type=_parse_habit, metavar="NAME[=VALUE]", help="keep all other habits plain")
    add("--providers", type=int, choices=(1, 2), default=1, help="2 gives each firm a node of its own")
    options = parser.parse_args(arguments)
    if not options.days and (options.habits is not None or options.providers != 1):
        parser.error("--habits and --providers need --days")
    if not 0 <= options.first < options.first + options.count <= 1_000_000:
        parser.error("conversations have the numbers 0 to 999999")
    return options


def _parse_habit(text: str) -> tuple[str, str]:
    name, _, value = text.partition("=")
    if name not in HABITS or value not in ("", *HABITS[name].values):
        raise argparse.ArgumentTypeError(f"{text} is no habit; --help lists them")
    return name, value


if __name__ == "__main__":
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger("critical"))
    gc.freeze()
    gc.set_threshold(20_000)
    sys.exit(search(sys.argv[1:]))
