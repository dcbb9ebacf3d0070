"""`yakujo check`: validate a node's settings and environment before it starts."""

import asyncio
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Annotated

import typer
from rich.table import Table

from node.cli.market_notice import print_notice
from node.cli.options import HERE, AsJson, Folder, load_node_settings, make_console, print_json
from node.cli.reload import NOTHING_NEW
from node.consortium.setup.node_folder import NODE_FILE
from node.consortium.setup.settings import SettingsError, load_without_clients
from node.core.base.exit_codes import FOUND
from node.core.base.requests import NoResponseError
from node.daemon.operator_commands import WOULD_READ, NodeNotRunningError, OperatorCommand, send_command
from node.daemon.preflight import MARKETS, CheckSeverity, CoverageCheck, PreflightCheck, run_preflight
from node.pipeline.clients.settings_files import read_loaded_settings

ON_RELOAD = "on reload"
LABELS = {"old days": "archived days"}  # --json keeps the released subject
COLOURS = {CheckSeverity.OK: "green", CheckSeverity.WARNING: "yellow", CheckSeverity.ERROR: "red"}


def check(
    folder: Folder = HERE,
    *,
    tries_all: Annotated[
        bool,
        typer.Option(
            "--try-all",
            help="Try all messages and instructions of the last seven days, not a sample. It may take hours.",
        ),
    ] = False,
    as_json: AsJson = False,
) -> None:
    """Check a node before it starts: settings, network, keys, mappings, ports, folders, nats-server.

    The check changes nothing and can run next to a running node: it then reports what `yakujo reload` would
    do. Exit code 1: there is at least one error.
    """
    found: list[PreflightCheck] = [*_checks(folder, tries_all=tries_all), *_on_reload(folder)]
    if as_json:
        print_json(found)
    else:
        table = Table(box=None, pad_edge=False)
        for name in ("", "what", "finding"):
            table.add_column(name, overflow="fold")
        notices = [one for one in found if (one.subject, one.verdict) == (MARKETS, CheckSeverity.WARNING)]
        for one in (one for one in found if one not in notices and not isinstance(one, CoverageCheck)):
            label = LABELS.get(one.subject, one.subject)
            table.add_row(one.verdict.value, label, one.text, style=COLOURS[one.verdict])
        console = make_console()
        # It comes first, so that many clients do not push the findings off the screen.
        if covered := [one for one in found if isinstance(one, CoverageCheck)]:
            console.print(_tabulate_coverage(covered))
            console.print()
        console.print(table)
        for one in notices:
            print_notice(console, one.text)
    raise typer.Exit(FOUND if any(one.verdict is CheckSeverity.ERROR for one in found) else 0)


def _tabulate_coverage(checks: Sequence[CoverageCheck]) -> Table:
    table = Table(box=None, pad_edge=False)
    for name in ("", "client", "recent messages", "recent instructions"):
        table.add_column(name, overflow="fold")
    for one in checks:
        found = one.coverage
        messages = f"tried {found.messages_tried} of {found.messages}"
        instructions = (
            f"tried {found.instructions_tried} of {found.instructions}" if found.instructions else "-"
        )
        table.add_row(one.verdict.value, found.client, messages, instructions, style=COLOURS[one.verdict])
    return table


def _on_reload(folder: Path) -> Iterator[PreflightCheck]:
    """Ask the running node what a reload would change; yield nothing if no node can answer."""
    try:
        settings = load_without_clients(folder / NODE_FILE)
        if read_loaded_settings(settings.data_folder) is None:
            return
        outcome = send_command(settings, OperatorCommand(word=WOULD_READ))
    except (SettingsError, NodeNotRunningError):
        return
    except NoResponseError as error:
        yield PreflightCheck(subject=ON_RELOAD, verdict=CheckSeverity.WARNING, text=str(error))
        return
    nothing = "nothing else" if outcome.changes else "nothing"
    for text in outcome.refused:
        yield PreflightCheck(
            subject=ON_RELOAD, verdict=CheckSeverity.ERROR, text=f"{nothing} would change: {text}"
        )
    for text in outcome.done or (() if outcome.refused else (NOTHING_NEW,)):
        yield PreflightCheck(subject=ON_RELOAD, verdict=CheckSeverity.OK, text=text)


def _checks(folder: Path, *, tries_all: bool) -> list[PreflightCheck]:
    try:
        settings = load_node_settings(folder)
    except SettingsError as error:
        return [PreflightCheck(subject="settings", verdict=CheckSeverity.ERROR, text=str(error))]
    clients = f"{len(settings.clients)} client{'' if len(settings.clients) == 1 else 's'}"
    read = PreflightCheck(subject="settings", verdict=CheckSeverity.OK, text=f"{settings.sp}, {clients}")
    return [read, *asyncio.run(run_preflight(settings, tries_all=tries_all))]
