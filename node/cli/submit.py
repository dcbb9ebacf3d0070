"""`yakujo firm submit`: put an institution's signed statement on the ledger."""

from pathlib import Path
from typing import Annotated, NoReturn

import typer

from node.cli.change_review import DryRun, Replace, Review
from node.cli.desk_grant import describe_desk, read_desk_file
from node.cli.fund_grant import describe_grant, read_grant_file
from node.cli.governance_submit import submit_all_and_exit
from node.cli.options import HERE, PATIENCE, AsJson, Folder, NoWait, Wait, load_node_settings, print_json
from node.cli.prose import print_prose
from node.consortium.network.loader import load_network
from node.consortium.setup.settings import NodeSettings
from node.core.base.exit_codes import FOUND
from node.operations.governance.act_submission import ActOutcome, submit_entries
from node.operations.governance.desk_statements import DeskStatement, build_desk_entries
from node.operations.governance.fund_grants import build_grant_entry
from node.operations.governance.signing_requests import open_signed_document, read_signed_rules
from node.operations.governance.statements import read_opening, read_statements
from node.pipeline.funds.records import FundGrant
from node.reporting.inspection.store_reader import open_reader
from node.workflow.users.files import load_user_settings


def submit(
    file: Annotated[Path, typer.Argument(metavar="FILE", help="The firm's signed statement.")],
    folder: Folder = HERE,
    *,
    document: Annotated[
        Path | None,
        typer.Option(
            metavar="FILE", help="The document that the statement names, as `yakujo propose` wrote it."
        ),
    ] = None,
    replace: Replace = False,
    dry_run: DryRun = False,
    wait: Wait = PATIENCE,
    no_wait: NoWait = False,
    as_json: AsJson = False,
) -> None:
    """Put a firm's signed statement on the ledger. It may concern any provider.

    Any member can submit it: the firm's signature counts, not the member's. Exit code 1: the statement
    does not count, or is not on the ledger yet.
    """
    settings, signed = load_node_settings(folder), read_signed_rules(file)
    if (grant := read_grant_file(file) or read_desk_file(file)) is not None:
        _submit_grant(settings, grant, 0 if no_wait else wait, dry_run=dry_run, as_json=as_json)
    acts = read_statements(file) if signed is None else [signed.statement]
    network = load_network(settings.network_file).id
    opened = open_signed_document(signed, network) if signed is not None else None
    if document is not None:
        opened = read_opening(document, network)
    review = Review(replace=replace, dry_run=dry_run)
    submit_all_and_exit(
        settings, acts, 0 if no_wait else wait, as_json=as_json, document=opened, review=review
    )


def _submit_grant(
    settings: NodeSettings,
    grant: FundGrant | DeskStatement,
    wait_seconds: float,
    *,
    dry_run: bool,
    as_json: bool,
) -> NoReturn:
    """Put a grant on the ledger, print the result and exit."""
    with open_reader(settings) as view:
        if isinstance(grant, FundGrant):
            entries, text = [build_grant_entry(view, grant)], describe_grant(grant)
        else:
            desk = {name: one.full_name for name, one in load_user_settings(settings)[0].items() if one.desk}
            entries, text = build_desk_entries(view, grant, desk), describe_desk(grant)
    has_landed = not dry_run and submit_entries(settings, entries, wait_seconds)
    if as_json:
        print_json(ActOutcome(act=text, in_effect=has_landed))
    else:
        state = "not submitted" if dry_run else "in the outbox, not on the ledger yet"
        print_prose(f"{text}: {'in force' if has_landed else state}")
    raise typer.Exit(0 if has_landed or dry_run or not wait_seconds else FOUND)
