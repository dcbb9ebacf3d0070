"""`yakujo node retry`: list or retry work that was set aside after an internal error."""

import sqlite3
from datetime import datetime
from typing import Annotated

import typer

from node.cli.backup import back_up_once_decided
from node.cli.options import HERE, AsJson, Folder, load_lenient_settings, print_json
from node.cli.plain_table import escape_controls
from node.cli.reload import run_operator_order
from node.cli.today import make_narrow_console
from node.consortium.network_state.ledger_time import from_microseconds
from node.core.base.exit_codes import FOUND
from node.core.base.output_model import OutputModel
from node.core.store.set_aside import REPLAYED, WorkKind, list_failed
from node.daemon.operator_commands import DISMISS, RELEASE, RETRY, OperatorCommand
from node.reporting.inspection.store_reader import open_reader

NOTHING = "nothing is set aside"


class SetAsideWork(OutputModel):
    """A work item that was set aside after an internal error, as `retry --list` shows it.

    error: the exception and its line. reason: the exception's text, which may quote a message.
    """

    id: str
    kind: WorkKind
    subject: str
    trade: str | None
    client: str | None
    error: str
    reason: str
    since: datetime


def retry(
    folder: Folder = HERE,
    *,
    only_list: Annotated[bool, typer.Option("--list", help="List what is set aside; retry nothing.")] = False,
    dismiss: Annotated[
        str,
        typer.Option(
            metavar="ID",
            help="Never retry this item, because it was resolved another way. With the reference from an "
            "`instruction differs` alarm: keep that instruction as it was sent.",
        ),
    ] = "",
    release: Annotated[
        str,
        typer.Option(
            metavar="ID",
            help="Process a message that waits with the alarm `replayed`, because its sender still wants it. "
            "With a client's name: all its messages that wait so.",
        ),
    ] = "",
    as_json: AsJson = False,
) -> None:
    """Retry work that an internal error has set aside: messages, matching, answers and instructions.

    Correct the mapping and run `yakujo reload` first, or install a release with the fix: each start of the
    node retries everything, too. Nothing is sent twice. The command also clears internal-error alarms; they
    return if the error does. The node must be running, except for --list. Exit code 1: something is still set
    aside.
    """
    if only_list and dismiss:
        raise typer.BadParameter("--list changes nothing, so it cannot be combined with --dismiss")
    if release and (only_list or dismiss):
        raise typer.BadParameter("--release cannot be combined with --list or --dismiss")
    if only_list:
        _print_list(folder, as_json=as_json)
    order = OperatorCommand(
        word=DISMISS if dismiss else RELEASE if release else RETRY, reference=dismiss or release
    )
    _send_order(folder, order, as_json=as_json)


def _send_order(folder: Folder, order: OperatorCommand, *, as_json: bool) -> None:
    reason = "otherwise a recovery asks about these messages again"
    with back_up_once_decided(folder, _count_replayed, reason):
        run_operator_order(folder, order, as_json=as_json, nothing=NOTHING)


def _count_replayed(connection: sqlite3.Connection) -> int:
    return sum(one.item.detail == REPLAYED for one in list_failed(connection))


def _print_list(folder: Folder, *, as_json: bool) -> None:
    with open_reader(load_lenient_settings(folder)) as view:
        found = [
            SetAsideWork(
                id=item.id,
                kind=item.kind,
                subject=item.subject,
                trade=item.trade or None,
                client=item.client or None,
                error=error,
                reason=reason,
                since=from_microseconds(noted),
            )
            for item, error, reason, noted in list_failed(view.connection)
        ]
    if as_json:
        print_json(found)
    else:
        console = make_narrow_console()
        for one in found:
            console.print(f"{one.id}  {one.subject}", style="bold")
            console.print(f"  {one.error}: {escape_controls(one.reason)}")
        if not found:
            console.print(NOTHING)
    raise typer.Exit(FOUND if found else 0)
