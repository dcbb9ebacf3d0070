"""`yakujo node downgrade`: convert the store for the previous release."""

import asyncio
from functools import partial
from pathlib import Path
from typing import Annotated

import typer

from node.cli.options import HERE, Folder, load_owner_settings, make_console
from node.consortium.network.loader import load_network
from node.consortium.setup.settings import NodeSettings, SettingsError
from node.core.base.exit_codes import FOUND
from node.core.base.version import PREVIOUS_RELEASE
from node.operations.upgrade.previous_check import list_settings_errors
from node.operations.upgrade.rollback import roll_back
from node.trials.demo.errors import DemoError
from node.trials.demo.program import YakujoProgram, current_program, find_program


def downgrade(
    folder: Folder = HERE,
    *,
    to: Annotated[Path, typer.Option(metavar="FOLDER", help="Where the previous release is installed.")],
) -> None:
    """Convert the store for a rollback to the previous release.

    Stop the node first. The previous release checks the settings, and the store is converted in place. Then
    start that release, or this one again. A refusal names each obstacle, and changes nothing.
    """
    settings = load_owner_settings(folder)
    try:
        _convert(settings, find_program(to))
    except (DemoError, OSError) as error:
        raise SettingsError(f"cannot go back to the release in {to}: {error}") from error
    make_console().print(f"The store is ready for {PREVIOUS_RELEASE}, and needs no restore.")
    make_console().print("Next: `yakujo node install` of that release, and start the service.")


def _convert(settings: NodeSettings, program: YakujoProgram) -> None:
    if asyncio.run(program.read_release()) != PREVIOUS_RELEASE:
        raise SettingsError(
            f"{program.command[0]} is not release {PREVIOUS_RELEASE}, and a node can go back to no other"
        )
    checks = partial(_run_check, program), partial(_run_check, current_program())
    roll_back(settings, load_network(settings.network_file), partial(list_settings_errors, settings, *checks))


def _run_check(program: YakujoProgram, folder: Path) -> str:
    return asyncio.run(program.run("check", folder, "--json", codes=(0, FOUND)))[1]
