"""`yakujo node finalize`: make an upgrade final, or keep the way back open."""

from typing import Annotated

import typer

from node.cli.options import HERE, AsJson, Folder
from node.cli.reload import run_operator_order
from node.daemon.operator_commands import FINALIZE, HOLD_UPGRADE, OperatorCommand


def finalize(
    folder: Folder = HERE,
    *,
    wait: Annotated[
        bool,
        typer.Option("--wait", help="Keep the way back open until this command is run without the option."),
    ] = False,
    gone: Annotated[
        list[str] | None,
        typer.Option(
            metavar="HOST",
            help="Declare a silent standby or added node gone, so that it no longer counts. May be repeated.",
        ),
    ] = None,
    as_json: AsJson = False,
) -> None:
    """Make this member's upgrade final: its new protections start, and the way back closes.

    Until then the node writes nothing that the previous release would skip, and `yakujo status` lists what
    waits. Without this command, an upgrade becomes final after five business days. Neither happens while a
    standby or an added node of the member is silent, or runs an earlier release. Run the command on the
    member's active host, while it runs. Exit code 1: the command is rejected, or not yet on the ledger.
    """
    order = OperatorCommand(word=HOLD_UPGRADE if wait else FINALIZE, reference=" ".join(gone or ()))
    run_operator_order(folder, order, as_json=as_json)
