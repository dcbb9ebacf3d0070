"""`yakujo firm move`: move a firm from another node of the same provider to this one."""

import secrets
from pathlib import Path
from typing import Annotated

import typer

from node.cli.backup import back_up_again
from node.cli.host_role import refuse_on_standby
from node.cli.options import HERE, PATIENCE, Folder, load_node_settings
from node.cli.prose import print_prose
from node.consortium.network.act_moves import MoveStep
from node.consortium.network_state.state import NetworkState
from node.consortium.setup.settings import NodeSettings
from node.core.base.exit_codes import FOUND
from node.daemon.move_context import list_addresses
from node.daemon.move_service import COMPLETE_MOVE, PREPARE_MOVE
from node.daemon.move_target import locate_fetched, read_fetched
from node.daemon.operator_commands import READ_AGAIN, OperatorCommand, send_command
from node.operations.firm_move.channel import MoveError
from node.operations.firm_move.firm_settings import ASIDE, SettingsImport, list_firm_files, put_aside
from node.operations.governance.act_submission import describe_outcome, submit_act
from node.pipeline.inbound.steps.unapproved_details import read_choice
from node.reporting.inspection.store_reader import load_current_state, open_reader


def move(
    lei: Annotated[str, typer.Argument(metavar="LEI", help="The firm.")],
    folder: Folder = HERE,
    *,
    cancel: Annotated[
        bool, typer.Option("--cancel", help="At either node: end an unfinished move. The firm stays.")
    ] = False,
) -> None:
    """Move a firm to this node from another node of the same provider.

    Both nodes must run, and the firm must have delegated to this one. It brings its trades, instructions,
    clients, FIX sessions, users and approval rules. The command lists the addresses that clients must change,
    and takes a backup, into the directory of the last one. If it is interrupted, run it again. Afterwards run
    it at the old node too, to put the firm's files aside there. Exit code 1: the move is refused or
    unfinished.
    """
    refuse_on_standby(folder)
    settings = load_node_settings(folder)
    state = load_current_state(settings)
    if lei not in state.now.by_lei:
        raise MoveError(f"{lei} is not a firm of this network: `yakujo network members` lists their LEIs")
    try:
        if cancel:
            _cancel(settings, state, lei)
        elif lei in state.served_by(settings.sp):
            _bring(folder, settings, lei)
        elif state.moves.has_left(lei, settings.sp):
            print_prose(f"{state.now.by_lei[lei].name} has left {settings.sp}.")
            _put_files_aside(settings, lei)
            print_prose("To move it back, have it delegate to this node again.")
        else:
            _ask_for_delegation(folder, settings.sp, lei)
    except MoveError as error:
        for line in (*(f"rejected: {one}" for one in str(error).splitlines()), _describe_step(settings, lei)):
            print_prose(line, stderr=True)
        raise typer.Exit(FOUND) from error


def _bring(folder: Path, settings: NodeSettings, lei: str) -> None:
    _run_in_node(settings, PREPARE_MOVE, lei)
    firm = read_fetched(settings, lei)
    if firm is not None and load_current_state(settings).moves.last[lei].step is MoveStep.PREPARE:
        with open_reader(settings) as view:
            files = SettingsImport(settings, firm, read_choice(view.connection, lei))
        files.write()
        if faults := send_command(settings, OperatorCommand(word=READ_AGAIN)).refused:
            put_aside(reversed(files.loaded))  # they would prevent the node's next start
            remedy = f"set this host's addresses and paths in {folder / 'clients'}/*{ASIDE}"
            raise MoveError("\n".join((*faults, remedy)))
    _run_in_node(settings, COMPLETE_MOVE, lei)
    _report(load_node_settings(folder), lei, firm.addresses if firm else {})
    locate_fetched(settings, lei).unlink(missing_ok=True)
    back_up_again(folder, "no earlier backup has the firm's files")


def _run_in_node(settings: NodeSettings, word: str, lei: str) -> None:
    order = OperatorCommand(word=word, reference=lei, number=secrets.randbits(48))
    while not (result := send_command(settings, order)).done:
        if result.refused:
            raise MoveError("\n".join(result.refused))


def _report(settings: NodeSettings, lei: str, before: dict[str, str]) -> None:
    state = load_current_state(settings)
    source = state.moves.last[lei].source
    print_prose(f"{state.now.by_lei[lei].name} has moved from {source} to {settings.sp}.")
    print_prose("Its clients and users must now use this host:")
    links = {f"client {one.name}": one.link for one in settings.clients}
    for name, address in list_addresses(settings, lei).items():
        print(f"\n{name}")
        if name in before:
            print(f"  was, at {source}: {before[name]}")
        print(f"  now, at {settings.sp}: {address}")
        if name in links and links[name].has_session_store:
            print("  The session continues: the client need not reset its sequence numbers.")
        elif name in links and links[name].shared_folders:
            print("  If the folders differ, it must collect what is left in the old ones.")
    print()
    if settings.standby:
        print_prose(f"Set up the standby of {settings.sp} again, from a backup since this move.")
    print_prose(f"Once the clients have the new addresses, run this command at {source}.")


def _cancel(settings: NodeSettings, state: NetworkState, lei: str) -> None:
    if (last := state.moves.find_open(lei)) is not None:
        if last.step is MoveStep.SWITCH:
            raise MoveError(f"{last.target} already decides the firm's instructions: finish, and move back")
        outcome = submit_act(settings, last.model_copy(update={"step": MoveStep.CANCEL}), PATIENCE)
        if not outcome.in_effect:
            raise MoveError(describe_outcome(outcome))
    elif (last := state.moves.last.get(lei)) is None or last.step is not MoveStep.CANCEL:
        raise MoveError("the firm has no unfinished move")
    print_prose(f"The move is cancelled: {last.source} serves {state.now.by_lei[lei].name}.")
    if settings.sp == last.target:
        _put_files_aside(settings, lei)


def _put_files_aside(settings: NodeSettings, lei: str) -> None:
    clients, users = list_firm_files(settings, lei)
    for path in put_aside((*users, *clients)):
        print(f"put aside: {path.parent.name}/{path.name}")
    locate_fetched(settings, lei).unlink(missing_ok=True)
    if faults := send_command(settings, OperatorCommand(word=READ_AGAIN)).refused:
        raise MoveError("\n".join(faults))


def _ask_for_delegation(folder: Path, sp: str, lei: str) -> None:
    print_prose(f"The firm has not delegated to {sp}. Run these, and then this command again:", stderr=True)
    for command in (
        f"keys add {folder} --institution {lei}",
        f"firm delegate IDENTITY {folder / sp}.member.toml --network {folder} --output move.json",
        f"firm submit move.json {folder}",
    ):
        typer.echo(f"  yakujo {command}", err=True)
    raise typer.Exit(FOUND)


def _describe_step(settings: NodeSettings, lei: str) -> str:
    if (last := load_current_state(settings).moves.find_open(lei)) is None:
        return "No move is under way."
    if last.step is MoveStep.PREPARE:
        return (
            f"{last.source} still serves the firm. Run the command again at {last.target}, or add --cancel."
        )
    return f"The firm's links are closed until you run the command again at {last.target}."
