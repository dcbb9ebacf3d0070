"""`yakujo data apply`: merge a file into the master data, after showing its effect."""

from pathlib import Path
from typing import Annotated

import typer

from adapters.secret_files import read_secret
from node.cli.change_review import DryRun, Replace, Review, Yes, print_remark
from node.cli.governance_submit import submit_all_and_exit, submit_updates_and_exit
from node.cli.options import (
    HERE,
    PATIENCE,
    AsJson,
    Columns,
    Folder,
    NoWait,
    PassphraseFile,
    Wait,
    load_node_settings,
    split_choices,
)
from node.cli.propose import MasterFile, load_votes
from node.consortium.network.act import GovernanceAct
from node.consortium.setup.cards import SetupError
from node.core.keys.identity import load_identity
from node.operations.governance.master_files import is_own_data, load_own_changes
from node.operations.governance.merger import Merger
from node.reporting.inspection.store_reader import open_reader


def apply(
    file: MasterFile,
    folder: Folder = HERE,
    *,
    identity: Annotated[
        Path | None,
        typer.Option(
            "--identity",
            metavar="IDENTITY",
            help="For a firm's own data: the folder of its identity, which signs.",
        ),
    ] = None,
    passphrase_file: PassphraseFile = None,
    column: Columns = None,
    replace: Replace = False,
    dry_run: DryRun = False,
    yes: Yes = False,
    wait: Wait = PATIENCE,
    no_wait: NoWait = False,
    as_json: AsJson = False,
) -> None:
    """Merge a file into the master data, after showing what it changes and which trades it touches.

    A calendar, market, new firm or list of securities becomes this member's vote. A firm's
    name, codes and funds need --identity, and apply at once. The files are those of
    `yakujo propose master-data` and `yakujo propose own-data`. Values that a file leaves out are kept.

    At a terminal the command asks before it submits. Exit code 1: the change does not count, or is not on the
    ledger yet.
    """
    settings, review = load_node_settings(folder), Review(replace=replace, dry_run=dry_run, asks=not yes)
    if identity is None and file.is_dir():
        submit_updates_and_exit(settings, file, None, 0 if no_wait else wait, as_json=as_json, review=review)
    with open_reader(settings) as view:
        state = view.network_state
    choices = split_choices(column)
    acts: tuple[GovernanceAct, ...]
    if identity is not None:
        who = load_identity(identity, read_secret(passphrase_file))
        merger = Merger(state.now, replace=replace, notify=print_remark)
        acts = load_own_changes(file, who, state.genesis, state.next_number(who.lei), merger, choices=choices)
    elif is_own_data(file, state.now.find_charset(), choices):
        raise SetupError(
            f"{file} has a firm's own data: give --identity, or have it signed with `yakujo propose own-data`"
        )
    else:
        acts = load_votes(file, None, state, review, choices)
    submit_all_and_exit(settings, acts, 0 if no_wait else wait, as_json=as_json, review=review)
