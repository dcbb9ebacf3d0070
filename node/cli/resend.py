"""`yakujo client resend`: deliver answers to a client again."""

import sqlite3
from datetime import datetime, time
from functools import partial
from typing import Annotated
from zoneinfo import ZoneInfo

import typer

from adapters.clock import current_time
from node.cli.backup import back_up_once_decided
from node.cli.options import HERE, AsJson, ClientArgument, Folder, load_node_settings
from node.cli.reload import run_operator_order
from node.consortium.network.loader import load_network
from node.core.store.attempt_table import list_held
from node.daemon.operator_commands import ARRIVED, DELIVER_AGAIN, OperatorCommand
from node.pipeline.publishing.recovery_state import has_complete_records


def resend(
    client: ClientArgument,
    folder: Folder = HERE,
    *,
    reference: Annotated[
        str,
        typer.Option(
            help="Only answers to the message with this reference, or the instruction or SWIFT message"
            " that has it, from any day."
        ),
    ] = "",
    since: Annotated[
        datetime | None,
        typer.Option(
            metavar="TIME",
            formats=["%Y-%m-%dT%H:%M", "%Y-%m-%d"],
            help="Only answers sent since this time, in market time. By default since midnight.",
        ),
    ] = None,
    arrived: Annotated[
        bool,
        typer.Option(
            "--arrived", help="Send nothing: the client has the delivery in doubt that --reference names."
        ),
    ] = False,
    as_json: AsJson = False,
) -> None:
    """Resend answers that a client has lost, in their original order.

    If a FIX client has rejected messages, it gets only their current state, whenever they were sent.

    A delivery in doubt that waits for a person goes out only if --reference names it.

    `yakujo fix resend` resends from a FIX sequence number. The node must be running. Exit code 1: the resend
    failed.
    """
    if arrived and (not reference or since):
        raise typer.BadParameter(
            "--arrived needs --reference, and cannot be combined with --since", param_hint="--arrived"
        )
    zone = ZoneInfo(load_network(load_node_settings(folder).network_file).time_zone)
    start = since or datetime.combine(current_time(zone).date(), time())
    first = 0 if reference and since is None else round(start.replace(tzinfo=zone).timestamp() * 1_000_000)
    order = OperatorCommand(
        word=ARRIVED if arrived else DELIVER_AGAIN, client=client, number=first, reference=reference
    )
    doubts = partial(_count_doubts, client=client, reference=reference)
    with back_up_once_decided(folder, doubts, "otherwise a recovery asks about this delivery again"):
        run_operator_order(folder, order, as_json=as_json)


def _count_doubts(connection: sqlite3.Connection, client: str, reference: str) -> int:
    """Count the deliveries in doubt whose resolution only a backup would keep."""
    if has_complete_records(connection):
        return 0
    return sum(one.reference == reference for one in list_held(connection, client))
