"""The last step of `yakujo client add`: try a saved draft, rehearse it, and say what comes next."""

from collections.abc import Sequence

import typer

from node.cli.client_addition import Addition, add_codes
from node.cli.client_questions import add_optional_questions
from node.cli.client_rehearsal import list_renewals, run_rehearsal
from node.cli.client_screen import Rank, Screen
from node.consortium.setup.settings import load_client_settings
from node.core.base.exit_codes import FOUND
from node.core.base.private_file import write_private
from node.onboarding.new_client.client_files import ClientFiles, NewClient
from node.onboarding.new_client.drafts import (
    INBOUND_FILE,
)
from node.onboarding.new_client.redraft_keys import find_key_problems
from node.onboarding.new_client.sample_check import find_draft_problems, find_malformed_samples
from node.operations.enrolment.planned_node import PlannedNode
from node.operations.enrolment.sample_codes import infer_counterparty_codes
from node.operations.enrolment.sample_guests import GUEST_COLUMNS, list_guest_rows
from node.web.page.shell import export

PROBLEMS_SHOWN_MAX = 20


def prove_draft(new: Addition, draft: NewClient) -> None:
    """Try the sample, and print the rehearsal and the next step."""
    for remark in draft.remarks:
        new.screen.add_check(remark)
    add_optional_questions(new.questions, new.screen)
    problems = find_draft_problems(
        new.files, new.firm, new.state, new.settings.provider_bic, new.plan().try_table
    )
    _exit_on_problems(new, problems or find_key_problems(new.files, new.plan().try_table))
    steps = "the firm runs `yakujo client sign` on the request; then " if new.needs_request else ""
    if "blotter" in draft.settings:
        new.screen.add(Rank.NEXT, f"Next: {steps}`yakujo client activate`.")
        return
    if draft.sample:
        _infer_codes(new, draft)
        new.screen.add(Rank.VERDICT, "The draft reads the sample.")
        _write_guest_import(new.plan(), new.files, new.screen)
    plan = new.plan()
    new.questions.save()  # the rehearsal reads which are open
    has_obstacles = run_rehearsal(plan, new.files.name, new.screen, lambda: _exit_on_malformed(new, draft))
    if draft.sample:
        new.screen.add(Rank.DETAIL, *list_renewals(plan))
    first = "remove the obstacles, and repeat this with --replace; then " if has_obstacles else ""
    new.screen.add(Rank.NEXT, f"Next: {first}{steps}`yakujo client activate`.")


def _exit_on_malformed(new: Addition, draft: NewClient) -> None:
    if draft.sample:
        _exit_on_problems(new, find_malformed_samples(new.files, new.state))


def _infer_codes(new: Addition, draft: NewClient) -> None:
    """Save the sample's codes for counterparties that leave no doubt."""
    plan, files = new.plan(), new.files
    codes = infer_counterparty_codes(plan, files.name, new.named)
    for code, lei in codes.items():
        new.screen.add_check(f"{code} is read as {plan.firms[lei].name}: see [counterparties] in the draft")
    add_codes(draft, codes.items())
    files.save(draft)


def _write_guest_import(plan: PlannedNode, files: ClientFiles, screen: Screen) -> None:
    """Write the counterparties and funds that a sponsor's sample names, and that it has yet to add."""
    files.guests.unlink(missing_ok=True)
    if plan.is_sponsor and (rows := list_guest_rows(plan, load_client_settings(files.draft))):
        safe = (
            {name: export.text(text) for name, text in row.items()} | {"since": row["since"]} for row in rows
        )
        cells = [[row.get(name, "") for name in GUEST_COLUMNS] for row in safe]
        write_private(files.guests, export.csv_bytes(GUEST_COLUMNS, cells))
        codes = [*dict.fromkeys(row.get("codes") or row.get("bic") or row["lei"] for row in rows)]
        shown = ", ".join(codes[:PROBLEMS_SHOWN_MAX]) + (", …" if codes[PROBLEMS_SHOWN_MAX:] else "")
        screen.add(
            Rank.RESULT,
            f"Wrote {files.guests}, with the guests and funds to add: {shown}."
            " If one of these is a member, give --counterparty CODE=LEI instead.",
            describe_guest_step(files),
        )


def describe_guest_step(files: ClientFiles) -> str:
    """Say what to do with a client's guest import."""
    return (
        f"Guests: the firm completes a copy of {files.guests} with names and SSIs, and imports it on the"
        " page under Settings, Guests. That takes two users: see `yakujo user add`."
    )


def _exit_on_problems(new: Addition, problems: Sequence[str]) -> None:
    if problems:
        verdict, *lines, remedy = describe_problems(new.files, problems)
        new.screen.add(Rank.VERDICT, verdict, is_error=True)
        new.screen.add(Rank.OBSTACLE, *"\n".join(lines).split("\n"), is_error=True)
        new.screen.add(Rank.NEXT, *remedy.split("\n"), is_error=True)
        raise typer.Exit(FOUND)


def describe_problems(files: ClientFiles, problems: Sequence[str]) -> list[str]:
    """Return the verdict on a draft, its first problems, and their remedy."""
    more = len(problems) - PROBLEMS_SHOWN_MAX
    lines = [*problems[:PROBLEMS_SHOWN_MAX], *([f"and {more} more"] if more > 0 else [])]
    remedy = f"Correct {files.draft}, its mappings or its sample. `yakujo client activate` tries again."
    if (files.mappings / INBOUND_FILE).exists():
        remedy += (
            "\nTo assign a column, use --replace and --column FIELD=HEADING, or ignored=HEADING.\n"
            "To answer a question about a table, give --answer QUESTION=VALUE.\n"
            "To declare a cell, answer 'strip:HEADING: TEXT=yes', 'value:HEADING: CELL=VALUE'"
            " or 'status:HEADING: CELL=skip'."
        )
    return [f"{files.name} is not ready:", *lines, remedy]
