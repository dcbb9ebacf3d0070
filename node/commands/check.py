"""`yakujo check`: validate a node's settings and environment before it starts."""

import asyncio
from collections.abc import Iterator
from pathlib import Path

import typer
from rich.table import Table

from node.base.exit_codes import FOUND
from node.base.requests import NoAnswerError
from node.clients.settings_files import known_settings
from node.commands.options import HERE, AsJson, Folder, print_json, screen, settings_in
from node.commands.reload import NOTHING_NEW
from node.daemon.operating import WOULD_READ, NotOperatedError, Order, operate
from node.daemon.preflight import Check, Verdict, checks_of
from node.setup.node_folder import NODE_FILE
from node.setup.settings import SettingsError, load_without_clients

ON_RELOAD = "on reload"
COLOURS = {Verdict.OK: "green", Verdict.WARNING: "yellow", Verdict.ERROR: "red"}


def check(folder: Folder = HERE, *, as_json: AsJson = False) -> None:
    """Check a node before it starts: settings, network, keys, mappings, ports, folders, nats-server.

    The check changes nothing and can run next to a running node: it then says what `yakujo reload` would do.
    Exit code 1: there is at least one error.
    """
    found: list[Check] = [*_checks(folder), *_on_reload(folder)]
    if as_json:
        print_json(found)
    else:
        table = Table(box=None, pad_edge=False)
        for name in ("", "what", "finding"):
            table.add_column(name, overflow="fold")
        for one in found:
            table.add_row(one.verdict.value, one.subject, one.text, style=COLOURS[one.verdict])
        screen().print(table)
    raise typer.Exit(FOUND if any(one.verdict is Verdict.ERROR for one in found) else 0)


def _on_reload(folder: Path) -> Iterator[Check]:
    """Ask the running node what a reload would change; yield nothing if no node can answer."""
    try:
        settings = load_without_clients(folder / NODE_FILE)
        if known_settings(settings.data_folder) is None:
            return
        outcome = operate(settings, Order(word=WOULD_READ))
    except (SettingsError, NotOperatedError):
        return
    except NoAnswerError as error:
        yield Check(subject=ON_RELOAD, verdict=Verdict.WARNING, text=str(error))
        return
    nothing = "nothing else" if outcome.changes else "nothing"
    for text in outcome.refused:
        yield Check(subject=ON_RELOAD, verdict=Verdict.ERROR, text=f"{nothing} would change: {text}")
    for text in outcome.done or (() if outcome.refused else (NOTHING_NEW,)):
        yield Check(subject=ON_RELOAD, verdict=Verdict.OK, text=text)


def _checks(folder: Path) -> list[Check]:
    try:
        settings = settings_in(folder)
    except SettingsError as error:
        return [Check(subject="settings", verdict=Verdict.ERROR, text=str(error))]
    clients = f"{len(settings.clients)} client{'' if len(settings.clients) == 1 else 's'}"
    read = Check(subject="settings", verdict=Verdict.OK, text=f"{settings.sp}, {clients}")
    return [read, *asyncio.run(checks_of(settings))]
