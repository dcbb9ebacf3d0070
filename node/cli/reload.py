"""`yakujo reload`: apply changed settings to a running node."""

from pathlib import Path
from typing import Annotated, NoReturn

import typer

from node.cli.options import HERE, AsJson, Folder, print_json
from node.cli.prose import print_prose
from node.consortium.setup.node_folder import NODE_FILE
from node.consortium.setup.settings import SettingsError, load_without_clients
from node.core.base.exit_codes import FOUND
from node.daemon.operator_commands import FETCH_SETTINGS, READ_AGAIN, OperatorCommand, send_command
from node.daemon.reload import OperatorResult
from node.operations.backup.settings_copy import FETCHED_FILE, SettingsCopy

FAILED = "nothing has changed: correct this, and run `yakujo reload` again"
PARTLY_FAILED = "nothing else has changed: correct this, and run `yakujo reload` again"
NOTHING_NEW = "nothing has changed: the node already uses these settings"


def reload(
    folder: Folder = HERE,
    *,
    from_active: Annotated[
        bool,
        typer.Option(
            "--from-active",
            help="On a standby: first copy the settings that the active host has loaded. "
            "This host keeps its own addresses and paths.",
        ),
    ] = False,
    as_json: AsJson = False,
) -> None:
    """Apply changed settings without a restart: clients, mappings, new keys, certificates and tokens.

    The node reloads clients/, people/ and mappings, and the certificates, passwords, tokens and other files
    that the settings name. From node.toml it reloads `provider_bic`, the settings of the page, `routes`, and
    `route_tls`, which encrypts connections between members. Other settings there need a restart, and the
    command names them.

    The node checks all files first, as `yakujo check` does. If one is invalid, nothing changes, and the
    command lists all errors. Unchanged clients are not affected. SIGHUP also triggers a reload. Exit code 1:
    there are errors and nothing has changed, except that users whose files were deleted are signed out.
    """
    order = OperatorCommand(word=READ_AGAIN)
    if from_active:
        _report(order, _reload_from_active(folder), as_json=as_json, nothing="", failed="nothing has changed")
    run_operator_order(folder, order, as_json=as_json, nothing=NOTHING_NEW, failed=FAILED)


def _reload_from_active(folder: Path) -> OperatorResult:
    """Copy and load the active host's settings. The command writes them, since a service may not."""
    settings = load_without_clients(folder / NODE_FILE)
    if (outcome := send_command(settings, OperatorCommand(word=FETCH_SETTINGS))).refused:
        return outcome
    fetched = settings.data_folder / FETCHED_FILE
    try:
        copy = SettingsCopy(folder / NODE_FILE, fetched.read_bytes())
        with copy.apply():
            outcome = send_command(settings, OperatorCommand(word=READ_AGAIN))
            if outcome.refused:
                raise SettingsError("\n".join(outcome.refused))  # noqa: TRY301 - it undoes the copy
    except SettingsError as error:
        return OperatorResult(refused=tuple(str(error).splitlines()))
    finally:
        fetched.unlink(missing_ok=True)
    return outcome.model_copy(update={"done": (*copy.notes, *outcome.done)})


def run_operator_order(
    folder: Path, order: OperatorCommand, *, as_json: bool, nothing: str = "", failed: str = ""
) -> None:
    """Send an operator's order to the running node, print the result and exit.

    nothing: the text if there was nothing to do. failed: the text that follows a rejection.
    """
    outcome = send_command(load_without_clients(folder / NODE_FILE), order)
    _report(order, outcome, as_json=as_json, nothing=nothing, failed=failed)


def _report(
    order: OperatorCommand, outcome: OperatorResult, *, as_json: bool, nothing: str, failed: str
) -> NoReturn:
    if as_json:
        print_json(outcome)
    else:
        show = print if order.word == READ_AGAIN else print_prose  # a reload lists its changes, a line each
        for text in outcome.done or (() if outcome.refused else (nothing,)):
            show(text)
        for text in outcome.refused:
            print_prose(f"rejected: {text}", stderr=True)
        if outcome.refused and failed:
            print_prose(PARTLY_FAILED if outcome.changes else failed, stderr=True)
    raise typer.Exit(FOUND if outcome.refused else 0)
