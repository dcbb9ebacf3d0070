"""`yakujo run`: run the node."""

from typing import Annotated

import typer

from node.cli.options import HERE, Folder, load_node_settings
from node.core.base.core_dumps import disable_core_dumps
from node.core.base.logs import LogFormat, LogLevel, capture_library_errors, configure_logging
from node.daemon.process import serve


def run(
    folder: Folder = HERE,
    *,
    log: Annotated[
        LogFormat,
        typer.Option(
            help="The form of the log on standard error. auto: readable on a terminal, JSON elsewhere."
        ),
    ] = LogFormat.AUTO,
    log_level: Annotated[
        LogLevel, typer.Option(help="The lowest log level that is written.")
    ] = LogLevel.INFO,
) -> None:
    """Run the node until SIGTERM or Ctrl-C.

    Exit code 0: the node was told to stop. 2: it cannot run until a setting or file is corrected. 70: it
    stopped itself because going on would be wrong; read the log before you restart it. 75: something next to
    it is missing, such as the ledger's quorum or room on the disk; a restart may help.
    """
    configure_logging(log, log_level)
    capture_library_errors()
    disable_core_dumps()
    raise typer.Exit(serve(load_node_settings(folder)))
