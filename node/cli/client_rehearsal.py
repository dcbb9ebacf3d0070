"""The rehearsal in `yakujo client add`: run it, print its result, and write the readiness report."""

import re
import shlex
import sys
from collections.abc import Callable, Iterator

from adapters.errors import YakujoError
from node.cli.client_screen import Rank, Screen
from node.cli.progress_bar import progress_bar
from node.operations.enrolment.planned_node import PlannedNode
from node.operations.enrolment.terms import propose_terms
from node.operations.rehearsal.readiness import FirmReport, Readiness
from node.operations.rehearsal.rehearse import rehearse
from node.operations.rehearsal.report_files import remove_report, save_report
from node.reporting.breaks.touches.cures import name_cause

_RELATIONSHIPS_SHOWN_MAX = 4
_OWN_ACCOUNT = re.compile(r":16R:FIAC\b.*?(:97.::SAFE/\S+)", re.DOTALL)


def run_rehearsal(
    plan: PlannedNode, client: str, screen: Screen, on_rejection: Callable[[], None] = lambda: None
) -> bool:
    """Rehearse a client's firm, propose terms, and write its report. Return whether there are obstacles.

    on_rejection: is called last, if a sample was rejected.
    """
    remove_report(plan.folder, plan.firm.lei)
    try:
        with progress_bar(shown=sys.stderr.isatty(), what="rehearsal") as progress:
            readiness = rehearse(plan, client, progress)
    except YakujoError as error:
        screen.add(Rank.VERDICT, f"Obstacle: the samples cannot be run: {error}")
        return True
    _add_result(readiness, screen)
    if plan.absent and len(readiness.report.relationships) > len(plan.counterparties):
        screen.add_check(
            "for terms with a firm that is not added yet, give --counterparty CODE=LEI or BIC=LEI"
        )
    obstacles = [*readiness.signatures, *readiness.obstacles]
    screen.add(Rank.OBSTACLE, *(f"Obstacle: {one}" for one in obstacles))
    screen.add(Rank.RESULT, *(f"Note: once its bank is confirmed, {one}" for one in readiness.further))
    screen.add(Rank.CHECK, *propose_terms(plan, readiness.terms))
    screen.add(Rank.VERDICT, save_report(plan, readiness).describe())
    screen.add(Rank.DETAIL, *_list_details(readiness))
    if readiness.rejected:
        on_rejection()
    return bool(obstacles)


def list_renewals(plan: PlannedNode) -> Iterator[str]:
    """Name the commands that bring a new sample into the reports of the firm's drafted counterparties."""
    drafts = {one.institution: one.name for one in plan.senders if one.institution != plan.firm.lei}
    if drafts:
        yield "The counterparties' reports lack this sample. To renew them:"
    for lei, name in drafts.items():
        yield f"  yakujo client add {name} {shlex.quote(str(plan.folder))} --institution {lei}"


def _add_result(readiness: Readiness, screen: Screen) -> None:
    report, written = readiness.report, len(readiness.instructions)
    counts = f"trades: {readiness.accepted}; rejected messages: {readiness.rejected}"
    screen.add(Rank.VERDICT, f"Rehearsal: {counts}; instructions: {written}. Nothing is sent.")
    lines = [*_describe_relationships(report)]
    if is_long := len(lines) > _RELATIONSHIPS_SHOWN_MAX:
        screen.add(Rank.RESULT, f"In all: {report.tally.describe()}.")
    screen.add(Rank.DETAIL if is_long else Rank.RESULT, *lines)
    if report.cases:
        passing = sum(one.passes for one in report.cases)
        screen.add(Rank.RESULT, f"Go-live cases: {passing} of {len(report.cases)} pass.")
    # A wrong account is the one mistake in a list that no rehearsal can notice.
    if account := _OWN_ACCOUNT.search(readiness.own_instruction):
        screen.add(Rank.RESULT, f"Check the account of the first instruction: {account[1]}")


def _describe_relationships(report: FirmReport) -> Iterator[str]:
    for one in (each for each in report.relationships if sum(each.tally)):
        causes = ", ".join(f"{name_cause(row.cause).en}: {len(row.references)}" for row in one.causes)
        yield f"With {one.name}: {one.tally.describe()}." + (f" {causes}." if causes else "")


def _list_details(readiness: Readiness) -> Iterator[str]:
    yield from (f"Made up: {text}" for text in readiness.report.made_up)
    yield from (f"Unknown: {text}" for text in readiness.report.unknown)
    for first in readiness.instructions[:1]:
        yield from (f"The first instruction, for {first.client}:", *first.text.splitlines())
