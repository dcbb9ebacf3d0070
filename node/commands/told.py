"""Submit governance acts: warn of their consequences first, then report the result and exit."""

import sys
from collections.abc import Sequence
from typing import NoReturn

import typer

from node.base.exit_codes import FOUND
from node.commands.options import print_json, screen
from node.governance.act_submission import Submitted, sentence, submit_act, submit_acts, summary, together
from node.governance.removal import removes_itself, warnings
from node.inspection.view import reading
from node.network.act import Act, RemoveMember
from node.sealing.document import Document
from node.setup.settings import NodeSettings


def submit_and_tell(
    settings: NodeSettings,
    act: Act,
    wait_seconds: float,
    *,
    as_json: bool,
    document: Document | None = None,
) -> NoReturn:
    """Submit a governance act, print the result and exit: 1 if it is invalid or not yet on the ledger."""
    _warn(settings, act)
    found = submit_act(settings, act, wait_seconds, document)
    if as_json:
        print_json(found)
    else:
        screen().print(sentence(found), soft_wrap=True)
    _end(found, wait_seconds)


def submit_all_and_tell(
    settings: NodeSettings,
    acts: Sequence[Act],
    wait_seconds: float,
    *,
    as_json: bool,
    document: Document | None = None,
) -> NoReturn:
    """Submit one or more governance acts, print one combined result and exit."""
    if len(acts) == 1:
        _warn(settings, acts[0])
    found = together(submit_acts(settings, acts, wait_seconds, document))
    if as_json:
        print_json(found)
    else:
        screen().print(summary(found), soft_wrap=True)
    _end(found, wait_seconds)


def _end(found: Submitted, wait_seconds: float) -> NoReturn:
    unsure = found.position is None and wait_seconds > 0
    raise typer.Exit(FOUND if found.fault or unsure else 0)


def _warn(settings: NodeSettings, act: Act) -> None:
    """Warn of a removal's consequences. At a terminal, ask before a node votes against itself."""
    if not isinstance(act, RemoveMember):
        return
    with reading(settings) as view:
        is_own, texts = removes_itself(view, act), tuple(warnings(view, act))
    for text in texts:
        screen(stderr=True).print(text)
    if is_own and sys.stdin.isatty():
        typer.confirm("Vote for it all the same?", abort=True, err=True)
