"""`yakujo client activate`: put firms' signed requests on the ledger, and start their clients."""

import sys
from collections.abc import Sequence
from contextlib import closing
from pathlib import Path
from typing import Annotated

import typer

from adapters.durable_files import replace_durably
from node.cli.change_review import Yes, print_remark
from node.cli.client_proof import describe_guest_step, describe_problems
from node.cli.client_screen import Rank, Screen
from node.cli.host_role import refuse_on_standby
from node.cli.options import PATIENCE, Folder, Wait, load_owner_settings
from node.cli.prose import print_prose
from node.consortium.network.act_descriptions import fingerprint
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.cards import SetupError
from node.consortium.setup.data_folder import is_running
from node.consortium.setup.settings import NodeSettings, load_client_settings
from node.core.base.exit_codes import FOUND
from node.core.base.private_file import make_private_folder, write_private
from node.core.store.alarms import active_alarms
from node.core.store.file import connect_for_reading
from node.core.store.store import STORE_FILE
from node.daemon.operator_commands import READ_AGAIN, OperatorCommand, send_command
from node.onboarding.new_client.client_files import DRAFTS_FOLDER, ClientFiles
from node.onboarding.new_client.firm_custodians import select_custodians
from node.onboarding.new_client.further_firms import check_activation
from node.onboarding.new_client.question_file import QuestionFile
from node.onboarding.new_client.redraft_keys import find_key_problems
from node.onboarding.new_client.sample_check import find_draft_problems
from node.operations.enrolment.activation import (
    Enrolment,
    EnrolmentOutcome,
    EnrolmentPendingError,
    ProviderNode,
    enrol_all,
)
from node.operations.enrolment.planned_node import PlannedNode
from node.operations.enrolment.request import EnrolmentConsent, read_consent, read_request
from node.operations.rehearsal.report_files import describe_if_outdated, load_summary
from node.reporting.inspection.mirror_status import NO_MIRROR, check_missing_mirror
from node.reporting.inspection.store_reader import load_current_state

_DETAILS = "activation.txt"


def activate(
    folder: Folder,
    clients: Annotated[
        list[str],
        typer.Argument(metavar="CLIENT...", help="Each client's signed file, or its name if it needs none."),
    ],
    *,
    yes: Yes = False,
    wait: Wait = PATIENCE,
) -> None:
    """Put signed requests on the ledger, and start the drafted clients without a restart.

    A client brings the custodians that were drafted with it, once its firm has confirmed them.
    Each sample is read again first, and each firm's readiness report is cited. The command can be repeated.
    Exit code 1: a draft needs corrections, or a step waits for the ledger or for other members.
    """
    refuse_on_standby(folder)
    settings = load_owner_settings(folder)
    if not is_running(settings.data_folder):
        raise SetupError(f"the node is not running: start it with `yakujo run {folder}`")
    signed = [one for one in clients if one.endswith(".json")]
    node, consents = ProviderNode(folder, settings, wait), {one: read_consent(Path(one)) for one in signed}
    enrolments = [_load_enrolment(node, file, one) for file, one in consents.items() if one.delegation]
    names = [*(one.request.client for one in enrolments), *(one for one in clients if one not in signed)]
    custodians, unconfirmed = select_custodians(folder, names)
    every = [ClientFiles(folder, name) for name in dict.fromkeys([*names, *custodians])]
    drafts = [one for one in every if one.draft.exists() or not one.active.exists()]
    _check_drafts(settings, drafts, enrolments)
    for one in enrolments:
        print_prose(f"{one.request.firm.name} signed with the key {fingerprint(one.consent.identity_key)}")
    if enrolments and not yes and sys.stdin.isatty():
        typer.confirm("Has each firm confirmed its key over another channel?", abort=True, err=True)
    try:
        outcome = enrol_all(node, enrolments, [one for one in consents.values() if not one.delegation])
    except EnrolmentPendingError as error:
        print_remark(f"{error}\nThen repeat this command.")
        raise typer.Exit(FOUND) from error
    screen = Screen(folder / DRAFTS_FOLDER / _DETAILS, used=2 * len(enrolments))
    if unconfirmed:
        screen.add(
            Rank.VERDICT,
            f"Not activated: {', '.join(unconfirmed)}. The firm has not confirmed these banks, and goes on"
            " instructing them itself. Once its questions file has the answer, activate each by its name.",
        )
    try:
        _start_ready(node, every, drafts, outcome, screen)
    finally:
        screen.flush()


def _start_ready(
    node: ProviderNode,
    every: Sequence[ClientFiles],
    drafts: Sequence[ClientFiles],
    outcome: EnrolmentOutcome,
    screen: Screen,
) -> None:
    """Start the drafts that wait for nothing, and report. every: the named clients, active ones too."""
    folder, settings = node.folder, node.settings
    held = _list_held(drafts, outcome.stopped)
    every, drafts = ([one for one in each if one not in held] for each in (every, drafts))
    drafted = (each for one in drafts for each in load_client_settings(one.draft).list_per_firm())
    firms = sorted({one.institution for one in drafted if one.name not in {c.name for c in settings.clients}})
    reports = {lei: load_summary(folder, lei) for lei in firms}
    outdated = {lei: describe_if_outdated(folder, lei, one) for lei, one in reports.items() if one}
    if every:
        _start_clients(settings, drafts)
    for lei, report in reports.items():
        text = (outdated[lei] or report.describe()) if report else f"{lei} has no readiness report."
        screen.add(Rank.OBSTACLE if not report or outdated[lei] or report.obstacles else Rank.RESULT, text)
    has_obstacles = any(one.obstacles for one in reports.values() if one)
    caveat = (
        ", but not every trade will go through yet"
        if outcome.remaining or outcome.waiting or has_obstacles
        else ""
    )
    last = f"Active{caveat}: {', '.join(one.name for one in every)}" if every else f"Done{caveat}."
    screen.add(Rank.RESULT, *outcome.done)
    screen.add(Rank.OBSTACLE, *_split_lines(outcome.remaining))
    screen.add(Rank.NEXT, *([last] if every or not outcome.waiting else []))
    for files in (one for one in drafts if one.guests.exists()):
        screen.add(Rank.NEXT, describe_guest_step(files))
    if outcome.waiting:
        screen.add(Rank.NEXT, *_split_lines(outcome.waiting), "Then repeat this command.", is_error=True)
        raise typer.Exit(FOUND)


def _split_lines(texts: Sequence[str]) -> list[str]:
    return [line for text in texts for line in text.split("\n")]


def _list_held(drafts: Sequence[ClientFiles], stopped: set[str]) -> list[ClientFiles]:
    """List the drafts of stopped firms. A firm that shares a custodian's draft with one must wait too."""
    firms = {one: {c.institution for c in load_client_settings(one.draft).list_per_firm()} for one in drafts}
    held = [one for one in drafts if firms[one] & stopped]
    affected = stopped.union(*(firms[one] for one in held))
    return held if affected == stopped else _list_held(drafts, affected)


def _load_enrolment(node: ProviderNode, signed: str, consent: EnrolmentConsent) -> Enrolment:
    path = ClientFiles(node.folder, consent.client).request
    request, digest = read_request(path)
    if consent.request != digest:
        raise SetupError(f"{signed} answers another request: have the firm sign {path}")
    request.check_approver(consent.approver)
    return Enrolment(node, request, consent)


def _check_drafts(
    settings: NodeSettings, drafts: Sequence[ClientFiles], enrolments: Sequence[Enrolment]
) -> None:
    state = load_current_state(settings)
    if not all(one.active.exists() for one in drafts):
        _require_mirror(settings, state)
    network = state.now
    firms = {lei: network.by_lei[lei] for lei in network.served_by(settings.sp)}
    firms |= {one.request.firm.lei: one.request.firm for one in enrolments}
    for files in drafts:
        if not files.draft.exists():
            raise SetupError(f"there is no {files.draft}: draft it with `yakujo client add`")
        check_activation(files)
        if files.redraft:
            files.redraft.check_current()
        lei, *further = (one.institution for one in load_client_settings(files.draft).list_per_firm())
        if new := next((one for one in (lei, *further) if one not in firms), None):
            raise SetupError(f"{files.name}: {settings.sp} does not act for {new} yet: name its signed file")
        QuestionFile(files.questions, lei).check_applied()
        try_table = PlannedNode(files.draft.parent.parent, settings, lei).try_table
        problems = find_draft_problems(files, firms[lei], state, settings.provider_bic, try_table)
        if problems := problems or find_key_problems(files, try_table):
            print_remark("\n".join(describe_problems(files, problems)))
            raise typer.Exit(FOUND)


def _require_mirror(settings: NodeSettings, state: NetworkState) -> None:
    """Raise SetupError if the node's files lack a mirror, or the running node does."""
    with closing(connect_for_reading(settings.data_folder / STORE_FILE)) as connection:
        raised = [one.text for one in active_alarms(connection, NO_MIRROR)]
    if reasons := [*check_missing_mirror(settings, state).values(), *raised]:
        raise SetupError(f"no client is activated, because {reasons[0]}")


def _start_clients(settings: NodeSettings, drafts: Sequence[ClientFiles]) -> None:
    """Load all drafts in one reload, so that no trade is agreed before its custodian is known."""
    extended = {one.name: one.active.read_bytes() for one in drafts if one.active.exists()}
    for files in drafts:
        make_private_folder(files.active.parent)
        replace_durably(files.draft, files.active)
    if refused := send_command(settings, OperatorCommand(word=READ_AGAIN)).refused:
        for files in drafts:
            if files.name in extended:  # a running client must never be without its file
                write_private(files.draft, files.active.read_bytes())
                write_private(files.active, extended[files.name])
            else:
                replace_durably(files.active, files.draft)
        print_remark("\n".join([*refused, "No client was started. Correct this, and repeat the command."]))
        raise typer.Exit(FOUND)
    for files in drafts:
        files.remove_samples()
        files.details.unlink(missing_ok=True)  # it quotes the samples
