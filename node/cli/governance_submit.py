"""Submit governance acts: warn of their consequences first, then report the result and exit."""

import sys
from collections.abc import Sequence
from typing import NoReturn

import typer

from node.cli.change_review import SHOW_ONLY, Review, review_change
from node.cli.options import make_console, print_json
from node.cli.prose import print_prose
from node.consortium.encryption.document import PrivateDocument
from node.consortium.network.act import ActivateContract, GovernanceAct, RemoveMember
from node.consortium.setup.settings import NodeSettings
from node.core.base.exit_codes import FOUND
from node.operations.governance.act_submission import (
    ActOutcome,
    combine_outcomes,
    describe_list_outcome,
    describe_outcome,
    submit_act,
    submit_acts,
)
from node.operations.governance.removal import list_removal_warnings, removes_itself
from node.operations.governance.rule_readings import list_reading_warnings
from node.reporting.inspection.store_reader import open_reader


def submit_and_exit(
    settings: NodeSettings,
    act: GovernanceAct,
    wait_seconds: float,
    *,
    as_json: bool,
    document: PrivateDocument | None = None,
    review: Review = SHOW_ONLY,
) -> NoReturn:
    """Submit a governance act, print the result and exit: 1 if it is invalid or not yet on the ledger."""
    _warn(settings, act)
    review_change(settings, [act], document, review, as_json=as_json)
    found = submit_act(settings, act, wait_seconds, document)
    if as_json:
        print_json(found)
    else:
        print_prose(describe_outcome(found))
    _end(found, wait_seconds)


def submit_all_and_exit(
    settings: NodeSettings,
    acts: Sequence[GovernanceAct],
    wait_seconds: float,
    *,
    as_json: bool,
    document: PrivateDocument | None = None,
    review: Review = SHOW_ONLY,
) -> NoReturn:
    """Submit one or more governance acts, print one combined result and exit."""
    if len(acts) == 1:
        _warn(settings, acts[0])
    review_change(settings, acts, document, review, as_json=as_json)
    found = combine_outcomes(submit_acts(settings, acts, wait_seconds, document))
    if as_json:
        print_json(found)
    else:
        print_prose(describe_list_outcome(found))
    _end(found, wait_seconds)


def _end(found: ActOutcome, wait_seconds: float) -> NoReturn:
    unsure = found.position is None and wait_seconds > 0
    raise typer.Exit(FOUND if found.fault or unsure else 0)


def _warn(settings: NodeSettings, act: GovernanceAct) -> None:
    """Warn of a vote's consequences. At a terminal, ask before a node votes against itself."""
    if isinstance(act, ActivateContract):
        with open_reader(settings) as view:
            for line in list_reading_warnings(view.register, act.contract):
                make_console(stderr=True).print(line, markup=False)
    if not isinstance(act, RemoveMember):
        return
    with open_reader(settings) as view:
        is_own, texts = removes_itself(view, act), tuple(list_removal_warnings(view, act))
    for text in texts:
        make_console(stderr=True).print(text)
    if is_own and sys.stdin.isatty():
        typer.confirm("Vote for it anyway?", abort=True, err=True)
