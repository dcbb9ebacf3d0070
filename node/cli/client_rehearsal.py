"""The rehearsal in `yakujo client add`: run it, print its result, and write the readiness report."""

import shlex
import sys
from collections.abc import Callable, Sequence

import typer

from adapters.errors import YakujoError
from node.cli.plain_table import escape_controls
from node.cli.progress_bar import progress_bar
from node.cli.prose import print_prose
from node.operations.enrolment.planned_node import PlannedNode
from node.operations.enrolment.terms import propose_terms
from node.operations.rehearsal.readiness import Readiness
from node.operations.rehearsal.rehearse import rehearse
from node.operations.rehearsal.report_files import remove_report, save_report
from node.reporting.breaks.cures import name_cause

OBSTACLES_SHOWN_MAX = 20


def run_rehearsal(plan: PlannedNode, client: str, on_rejection: Callable[[], None] = lambda: None) -> bool:
    """Rehearse a client's firm, propose terms, and write its report. Return whether there are obstacles.

    on_rejection: is called last, if a sample was rejected.
    """
    remove_report(plan.folder, plan.firm.lei)
    try:
        with progress_bar(shown=sys.stderr.isatty(), what="rehearsal") as progress:
            readiness = rehearse(plan, client, progress)
    except YakujoError as error:
        _print_obstacles([f"the samples cannot be run: {error}"])
        return True
    _print_result(readiness)
    if plan.absent and len(readiness.report.relationships) > len(plan.counterparties):
        _print("Check: for terms with a firm that is not added yet, give --counterparty CODE=LEI or BIC=LEI")
    _print_obstacles(obstacles := [*readiness.signatures, *readiness.obstacles])
    for line in propose_terms(plan, readiness.terms):
        _print(line)
    _print(save_report(plan, readiness).describe())
    if readiness.rejected:
        on_rejection()
    return bool(obstacles)


def print_renewals(plan: PlannedNode) -> None:
    """Name the commands that bring a new sample into the reports of the firm's drafted counterparties."""
    drafts = {one.institution: one.name for one in plan.senders if one.institution != plan.firm.lei}
    if drafts:
        _print("The counterparties' reports lack this sample. To renew them:")
    for lei, name in drafts.items():
        typer.echo(f"  yakujo client add {name} {shlex.quote(str(plan.folder))} --institution {lei}")


def _print_result(readiness: Readiness) -> None:
    report, written = readiness.report, len(readiness.instructions)
    counts = f"trades: {readiness.accepted}; rejected messages: {readiness.rejected}"
    _print(f"Rehearsal: {counts}; instructions: {written}. Nothing is sent.")
    for one in (each for each in report.relationships if sum(each.tally)):
        causes = ", ".join(f"{name_cause(row.cause).en}: {len(row.references)}" for row in one.causes)
        _print(f"With {one.name}: {one.tally.describe()}." + (f" {causes}." if causes else ""))
    for text in report.made_up:
        _print(f"Made up: {text}")
    for text in report.unknown:
        _print(f"Unknown: {text}")
    for style in report.styles if report.tally.made_up or not report.tally.straight else ():
        _print(f"Style: with {style.name}: {'agreed' if style.passes else 'stays pending'}")
    if report.cases:
        _print(f"Go-live cases: {sum(one.passes for one in report.cases)} of {len(report.cases)} pass.")
    if ruled_out := [one for one in report.cases if one.is_ruled_out]:
        _print(f"Not possible by file: {len(ruled_out)} cases, as {ruled_out[0].outcome}.")
    for first in readiness.instructions[:1]:
        _print(f"The first instruction, for {first.client}:")
        for line in first.text.splitlines():
            typer.echo(f"  {escape_controls(line)}")


def _print_obstacles(obstacles: Sequence[str]) -> None:
    for one in obstacles[:OBSTACLES_SHOWN_MAX]:
        _print(f"Obstacle: {one}")
    if (more := len(obstacles) - OBSTACLES_SHOWN_MAX) > 0:
        _print(f"and {more} more")


def _print(text: str) -> None:
    print_prose(escape_controls(text))
