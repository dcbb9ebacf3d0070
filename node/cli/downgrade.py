"""`yakujo node downgrade`: convert the store for an earlier release."""

import asyncio
from collections.abc import Sequence
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import Annotated

import typer

from node.cli.options import HERE, Folder, load_owner_settings, make_console
from node.consortium.network.loader import load_network
from node.consortium.network_state.replay import load_network_state
from node.consortium.setup.settings import EmbeddedLedger, NodeSettings, SettingsError
from node.core.base.exit_codes import FOUND
from node.core.store.migrations import READABLE_VERSION
from node.core.store.reversal import PREVIOUS_RELEASE
from node.core.store.store import STORE_FILE, StoreError, read_store
from node.operations.recovery.downgrade import TO_PREVIOUS, find_shared_firm
from node.operations.recovery.downgrade import downgrade as downgraded
from node.operations.upgrade.previous_check import list_settings_errors
from node.operations.upgrade.rollback import roll_back
from node.operations.upgrade.rollback_limits import iter_obstacles
from node.trials.demo.errors import DemoError
from node.trials.demo.program import YakujoProgram, current_program, find_program


def downgrade(
    folder: Folder = HERE,
    *,
    to: Annotated[
        Path | None, typer.Option(metavar="FOLDER", help="Where the previous release is installed.")
    ] = None,
    confirm: Annotated[
        list[str] | None,
        typer.Option(
            metavar="REFERENCE", help="With --to: leave this held instruction out of the list. Repeatable."
        ),
    ] = None,
) -> None:
    """Convert the store for a rollback to an earlier release.

    Stop the node first. With --to, the previous release checks the settings, and the store is converted in
    place. The command lists the held instructions that the previous release may send. Then start that
    release, or this one again. A refusal names each obstacle, and changes nothing.

    Without --to, the store suits any earlier release, but fewer networks can go back. The command keeps the
    data that is not on the ledger: client messages, unpublished submissions and answers. It moves the store
    into a folder next to the new one. Then run `yakujo restore` and `yakujo run` with the earlier release,
    which fetches the ledger from the other members.
    """
    settings = load_owner_settings(folder)
    if to is not None:
        try:
            _convert_for_previous(settings, find_program(to), confirm or ())
        except (DemoError, OSError) as error:
            raise SettingsError(f"cannot go back to the release in {to}: {error}") from error
    elif confirm:
        raise SettingsError(f"--confirm needs --to. {TO_PREVIOUS}")
    else:
        _convert_for_any(settings)


def _convert_for_previous(settings: NodeSettings, program: YakujoProgram, confirmed: Sequence[str]) -> None:
    if asyncio.run(program.read_release()) != PREVIOUS_RELEASE:
        raise SettingsError(
            f"{program.command[0]} is not release {PREVIOUS_RELEASE}: for an older one, leave out --to"
        )
    checks = partial(_run_check, program), partial(_run_check, current_program())
    network = load_network(settings.network_file)
    for line in roll_back(settings, network, confirmed, partial(list_settings_errors, settings, *checks)):
        make_console().print(line, markup=False)
    make_console().print(f"The store is ready for {PREVIOUS_RELEASE}, and needs no restore.")
    make_console().print("Next: `yakujo node install` of that release, and start the service.")


def _run_check(program: YakujoProgram, folder: Path) -> str:
    return asyncio.run(program.run("check", folder, "--json", codes=(0, FOUND)))[1]


def _convert_for_any(settings: NodeSettings) -> None:
    ledger, network = settings.ledger, load_network(settings.network_file)
    is_clustered = isinstance(ledger, EmbeddedLedger) and ledger.routes
    if is_clustered and network.lone_founder:
        raise SettingsError(
            "this network has begun to grow from one member, which some earlier releases do not support."
            f" {TO_PREVIOUS}"
        )
    with closing(read_store(settings.data_folder / STORE_FILE, READABLE_VERSION)) as store:
        state = load_network_state(store, network)
        if obstacles := list(iter_obstacles(store, state, settings.sp)):
            raise StoreError("\n".join(("cannot go back to any earlier release:", *obstacles)))
        if obstacle := find_shared_firm(store, state.now, settings.sp):
            raise StoreError(obstacle)
    aside = downgraded(settings.data_folder)
    make_console().print(f"The store of this release is in {aside}.", soft_wrap=True)
    make_console().print("Next: `yakujo restore` and `yakujo run` of the earlier release.")
