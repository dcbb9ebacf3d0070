"""`yakujo node recover`: bring a node back from whatever is left of its ledger."""

import sys
from pathlib import Path
from shlex import quote
from typing import Annotated

import typer

from adapters.errors import YakujoError
from node.cli.backup import back_up_at_start, open_vault
from node.cli.options import HERE, Folder, PassphraseFile, make_console
from node.cli.progress_bar import progress_bar
from node.cli.prose import print_prose
from node.cli.restore import fetch_ledger, print_possible_loss, print_store_report
from node.consortium.setup.data_folder import is_running
from node.consortium.setup.node_folder import NODE_FILE
from node.consortium.setup.settings import EmbeddedLedger, NodeSettings, SettingsError, load_without_clients
from node.core.base.exit_codes import FOUND
from node.core.base.logs import LogLevel, configure_logging
from node.daemon.catch_up import check_can_catch_up
from node.daemon.recovery import NodeRecovery
from node.daemon.stream_search import StreamSearch
from node.operations.backup.restore import adopt_vault, discard_restored, is_unfinished, restore_node_folder
from node.operations.firm_move.outdated_backup import list_missing_firms
from node.operations.proofs.check import join_names
from node.operations.recovery.generation import nodes_at, read_generation
from node.operations.recovery.restore import StoreRestoreReport
from node.pipeline.settlement.records.quarantine import is_quarantined
from node.reporting.inspection.mirror_status import read_last_backup
from node.reporting.inspection.possible_loss import exclude_from_loss, narrow_possible_loss
from node.reporting.inspection.store_reader import load_current_state

Backups = Annotated[
    Path | None, typer.Option(metavar="DIRECTORY", help="The backups, if the node's folder is lost.")
]
Key = Annotated[Path | None, typer.Option(metavar="READER", help="The folder with the backups' key.")]
MirrorFolder = Annotated[
    Path | None,
    typer.Option(metavar="FOLDER", help="The mirror if it has moved, or an empty folder if it is lost."),
]
Statement = Annotated[
    Path | None,
    typer.Option(metavar="FILE", help="Agree on a new ledger stream with the other members, in this file."),
]


def recover(
    folder: Folder = HERE,
    *,
    backups: Backups = None,
    key: Key = None,
    mirror: MirrorFolder = None,
    statement: Statement = None,
    passphrase_file: PassphraseFile = None,
) -> None:
    """Bring a node back after the loss of its host, its store or its ledger.

    The command asks the store, the backups, the mirror and the other members, says what it has found, and
    continues the longest ledger. It refuses while the old node runs, and asks at a terminal before it starts
    a new stream. It can be repeated at any point. Exit code 1: members must sign, or something may be lost.
    """
    configure_logging(level=LogLevel.ERROR)
    _restore_folder(folder, backups, key, passphrase_file)
    recovery = NodeRecovery(folder, print_prose)
    next_backup = back_up_at_start(recovery.settings)
    recovery.open_mirror(mirror)
    restored, settings, name = recovery.prepare_store(), recovery.settings, quote(str(folder))
    if restored is not None:
        print_store_report(make_console(), restored)
    found = recovery.search(settings.ledger) if isinstance(settings.ledger, EmbeddedLedger) else None
    if found is not None and restored is None and recovery.may_be_old_image(found):
        found = _ask_about_image(recovery, found, statement, name)
    if found is None or found.holder is not None:
        restored = _fetch(recovery, found, restored)
    elif not _start_stream(recovery, found, statement, name):
        raise typer.Exit(FOUND)
    lacks_firms = _review_moves(settings, name)
    if (loss := narrow_possible_loss(settings)) is not None:
        print_possible_loss(settings, loss)
    elif is_quarantined(settings.data_folder):  # which replaces the record of a possible loss
        print_prose("Messages may be lost, also those with a receipt. All clients must resend theirs.")
    elif restored is not None and restored.possible_loss is not None and not lacks_firms:
        print_prose("The ledger has all that the links had acknowledged. Clients need not resend or reset.")
    print_prose("Next, start the node:")
    print(f"  yakujo run {name}")
    print_prose(next_backup)
    if is_quarantined(settings.data_folder):
        print_prose(f"It runs in quarantine: `yakujo node quarantine {name}` lists what people must confirm.")
    is_partial = restored is not None and restored.salvaged is not None and not restored.salvaged.is_whole
    raise typer.Exit(FOUND if is_partial or lacks_firms or is_quarantined(settings.data_folder) else 0)


def _review_moves(settings: NodeSettings, name: str) -> bool:
    """Report the firms that have moved since the backup; return whether the node lacks one's files."""
    state = load_current_state(settings)
    gone = [one for one in settings.clients if state.moves.has_left(one.institution, settings.sp)]
    exclude_from_loss(settings.data_folder, {one.name for one in gone})
    for lei in sorted({one.institution for one in gone}.difference(state.served_by(settings.sp))):
        print_prose(f"{state.now.by_lei[lei].name} has left this node. Once it runs, put the files aside:")
        print(f"  yakujo firm move {lei} {name}")
    for line in (missing := list(list_missing_firms(settings, state))):
        print_prose(line)
    if missing:
        print_prose(
            f"If there is a later backup, move {name} away and recover from that one. Otherwise the node "
            "serves only its other firms: see docs/operators/network.md."
        )
    return bool(missing)


def _restore_folder(folder: Path, backups: Path | None, key: Path | None, passphrase: Path | None) -> None:
    """Write the newest backup into the folder, unless that already has a node."""
    if (folder / NODE_FILE).exists() and not is_unfinished(folder):
        settings = load_without_clients(folder / NODE_FILE)
        if is_running(settings.data_folder):
            raise SettingsError(f"the node in {folder} is running: stop it first")
        if backups is not None:
            print_prose(f"{folder} has a node already, so no backup is restored.")
        if backups is not None and key is not None and read_last_backup(settings.data_folder) is None:
            _reconnect_backups(settings, backups, key, passphrase)
        return
    if backups is None or key is None:
        raise SettingsError(f"{folder} has no complete node: name its backups with --backups and --key")
    vault = open_vault(backups, key, passphrase)
    if is_unfinished(folder):
        discard_restored(folder)
    with progress_bar(shown=sys.stderr.isatty(), what="files") as progress:
        done = restore_node_folder(vault, None, folder, progress)
    print_prose(f"Restored the backup {done.backup}, which ends at block {done.sequence:,}.")
    for line in (*done.changed, *done.findings):
        print_prose(line)


def _reconnect_backups(settings: NodeSettings, backups: Path, key: Path, passphrase: Path | None) -> None:
    """Let a node that has lost its data folder add to its backups again. The recovery does not need them."""
    try:
        adopt_vault(settings, open_vault(backups, key, passphrase))
    except (YakujoError, OSError) as error:
        print_prose(f"The node cannot add backups to {backups}: {error}.", stderr=True)


def _ask_about_image(
    recovery: NodeRecovery, found: StreamSearch, file: Path | None, name: str
) -> StreamSearch:
    """Say how to declare a lone node's folder an old copy. With a statement, disregard its own server."""
    if file is None:
        print_prose(
            "Only this folder has the ledger, so nothing proves its end. If it is a copy or a disk image, "
            f"and the node ran after block {found.last:,}, it would instruct trades twice. Then do not start "
            "it, but run:"
        )
        print(f"  yakujo node recover {name} --statement generation-statement.toml")
        return found
    recovery.distrust_store()
    return StreamSearch()


def _fetch(
    recovery: NodeRecovery, found: StreamSearch | None, restored: StoreRestoreReport | None
) -> StoreRestoreReport | None:
    """Catch up with a stream that still exists."""
    settings = recovery.settings
    if found is not None:
        print_prose(f"The server of {found.holder} has the ledger up to block {found.last:,}. Reading it.")
    check_can_catch_up(settings)
    # A store from before the growth would take this node's empty server for the only replica.
    others = set(found.connected).difference(recovery.added_nodes) if found is not None else set()
    routes_only = found is not None and bool(found.asked) and len(recovery.members) < len(others) + 1
    return fetch_ledger(settings, restored, routes_only=routes_only)


def _start_stream(recovery: NodeRecovery, found: StreamSearch, file: Path | None, name: str) -> bool:
    """Take this member's step towards a new stream; return whether the node can start."""
    with progress_bar(shown=sys.stderr.isatty(), what="blocks") as progress:
        recovery.replay_mirror(progress)
    sp, sequence = recovery.settings.sp, recovery.sequence
    members = [*recovery.members, *recovery.added_nodes]
    others = [*(one for one in members if one != sp), *recovery.seen.list_unknown(members)]
    print_prose(f"No server has the ledger. This node has it up to block {sequence:,}.")
    if sequence == 0 and file is None:
        raise SettingsError(
            f"nothing is left of the ledger here. Start the other members' nodes, or move {name} away and "
            "repeat this command with --backups and --key"
        )
    if file is None and others:
        _print_choices(found, others, name)
        return False
    if file is None:
        (file := recovery.settings.data_folder / "statement.toml").unlink(missing_ok=True)
    if not recovery.is_proved:
        print_prose("Nothing proves that this node had no later blocks, so it will start in quarantine.")
    if sys.stdin.isatty():
        typer.confirm("Is the old node stopped for good? Start a new stream?", abort=True)
    lacking, is_agreed = recovery.sign(file)
    if is_agreed:
        recovery.adopt(file)
    _print_statement(recovery, file, lacking, is_agreed=is_agreed)
    return is_agreed


def _print_statement(recovery: NodeRecovery, file: Path, lacking: list[str], *, is_agreed: bool) -> None:
    """Say who gets the file next. The members are the statement's: this node's store may know fewer."""
    generation = read_generation(file)
    signed, members = generation.statement, nodes_at(generation, recovery.network)
    others = [one for one in members if one != recovery.settings.sp]
    command = f"  yakujo node recover FOLDER --statement {quote(str(file))}"
    if is_agreed:
        print_prose(f"Generation {signed.generation} continues the ledger after block {signed.sequence:,}.")
    if others or lacking:
        print_prose(f"Compare the statement with the other members by telephone: {signed.digest}")
    if is_agreed and others:
        print_prose(f"Give {file} to {join_names(others)}. Each that has not been told to start yet runs:")
        print(command)
        if signed.sequence > recovery.sequence:
            print_prose("This node lacks blocks. It serves only once the member that has them runs again.")
    elif not is_agreed:
        print_prose(f"Pass {file} to {join_names(lacking)}. Each stops its node and runs:")
        print(command)
        print_prose(
            "Leave this node stopped, and repeat this command with the file that comes back. More than half "
            "of the members must sign."
        )
        if unknown := recovery.seen.list_unknown(members):
            print_prose(
                f"This node's ledger does not know {join_names(unknown)}. If that is no member, or is gone "
                f"for good, remove it from routes in node.toml, and delete {recovery.seen_file}."
            )


def _print_choices(found: StreamSearch, others: list[str], name: str) -> None:
    print_prose(f"Servers that answer: {', '.join(found.connected) or 'none'}.")
    print_prose(
        f"A new stream needs the other members ({join_names(others)}), whose ledger may "
        "be longer. If their servers have it and are only down, start them and repeat this command. If the "
        "only replica or most replicas are lost for good, all members stop their nodes, and you begin with:"
    )
    print(f"  yakujo node recover {name} --statement generation-statement.toml")
