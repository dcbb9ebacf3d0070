"""`yakujo relocate`: move a former member's ledger replica to another server."""

from typing import Annotated

import typer

from node.commands.options import HERE, Folder, screen, settings_in
from node.recovery.relocation import relocate as relocated
from node.setup.cards import sp_name


def relocate(
    sp: Annotated[
        str, typer.Argument(metavar="SP", help="The name of the former member.", show_default=False)
    ],
    folder: Folder = HERE,
) -> None:
    """Move the copy of the ledger on a former member's server to another member's server.

    Run it while this node and most of the others run. It waits until the new copy is complete.
    """
    copies = relocated(settings_in(folder), sp_name(sp))
    screen().print(f"The ledger is kept by the servers of {', '.join(sorted(copies.servers))}.")
