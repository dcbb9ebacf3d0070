"""`yakujo node standby` and `takeover`: set up a member's second host, and make it the active one."""

import logging
import sys
from pathlib import Path
from typing import Annotated

import structlog
import typer

from node.cli.backup import ReaderKey, Target, open_vault
from node.cli.options import HERE, AsJson, Folder, PassphraseFile, make_console, print_json
from node.cli.progress_bar import progress_bar
from node.cli.reload import run_operator_order
from node.consortium.setup.node_folder import NODE_FILE
from node.consortium.setup.settings import SettingsError
from node.consortium.setup.standby_settings import StandbySettings
from node.core.base.exit_codes import FOUND
from node.core.base.output_model import OutputModel
from node.core.ledger.entry import HOST_NAME
from node.daemon.operator_commands import TAKE_OVER, OperatorCommand
from node.operations.backup.create import read_manifest
from node.operations.backup.restore import restore_node_folder
from node.operations.backup.standby_setup import check_host_name, make_standby
from node.operations.backup.vault import Vault


class StandbySetupReport(OutputModel):
    """The result of `yakujo node standby`. sequence: the last block in its store. findings: of the backup."""

    folder: str
    host: str
    sequence: int
    findings: tuple[str, ...]


def standby(
    target: Target,
    folder: Annotated[Path, typer.Argument(metavar="FOLDER", help="A new folder for the standby.")],
    *,
    key: ReaderKey,
    host: Annotated[str, typer.Option(metavar="NAME", help="This host's name, such as osaka.")],
    takeover_after: Annotated[
        int | None,
        typer.Option(
            metavar="SECONDS",
            min=15,
            max=86_400,
            help="Take over automatically once the active host is silent this long.",
        ),
    ] = None,
    primary: Annotated[
        bool,
        typer.Option(
            "--primary", help="This host replaces a lost primary host, and runs its ledger replica."
        ),
    ] = False,
    passphrase_file: PassphraseFile = None,
    as_json: AsJson = False,
) -> None:
    """Set up a standby host from the newest backup of the active host.

    Under `yakujo run` a standby follows the ledger into its own store. It publishes and delivers nothing
    until it takes over. Exit code 1: the backup is invalid; delete the folder, and take another backup.
    """
    if not HOST_NAME.fullmatch(host):
        raise SettingsError("--host: write up to 24 lower-case letters, digits and -, such as osaka")
    own = StandbySettings(host=host, primary=primary, takeover_after_seconds=takeover_after)
    vault = open_vault(target, key, passphrase_file)
    _check_name(vault, own)
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.CRITICAL))
    with progress_bar(shown=sys.stderr.isatty(), what="files") as progress:
        findings = restore_node_folder(vault, None, folder, progress).findings
    sequence = 0 if findings else make_standby(folder, own)
    report = StandbySetupReport(folder=str(folder), host=host, sequence=sequence, findings=findings)
    if as_json:
        print_json(report)
    else:
        _print(report)
    raise typer.Exit(FOUND if findings else 0)


def _check_name(vault: Vault, own: StandbySettings) -> None:
    """Compare this host's name with that of the host in the newest backup."""
    for name in vault.list_backups()[-1:]:
        for file in read_manifest(vault, name).files:
            if file.path == NODE_FILE:
                check_host_name(b"".join(map(vault.get, file.pieces)), own)


def _print(report: StandbySetupReport) -> None:
    console = make_console()
    for finding in report.findings:
        console.print(f"! {finding}", style="bold red")
    if not report.findings:
        console.print(f"{report.folder}: standby {report.host}, the ledger up to block {report.sequence:,}")
        console.print("Next: put this host's addresses into node.toml and the clients' files, then:")
        for command in ("check", "run"):
            console.print(f"  yakujo {command} {report.folder}", soft_wrap=True)


def takeover(folder: Folder = HERE, *, as_json: AsJson = False) -> None:
    """Make this running standby its member's active host, whether the other host is down or running.

    From the takeover on, no block of the other host counts. This host starts to serve clients once that
    host's lease has expired, within 17 seconds. If the other host runs or returns, it becomes the standby. To
    fail back, run the command there. Exit code 1: the takeover is rejected, or not yet on the ledger.
    The host then takes a backup, into the directory of its last one or of the one that it was set up from.
    """
    run_operator_order(folder, OperatorCommand(word=TAKE_OVER), as_json=as_json)
