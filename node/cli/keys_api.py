"""`yakujo keys api`: a token for a client of the API."""

from pathlib import Path
from typing import Annotated

import typer

from adapters.links.http.access import generate_token, token_digest
from node.core.base.private_file import write_private


def api(
    file: Annotated[
        Path,
        typer.Argument(
            metavar="FILE", help="Write the token to this file, for the client alone.", show_default=False
        ),
    ],
) -> None:
    """Make a token for a client of the API, and print the line that its settings need.

    The command writes the token to a file. The client sends it as `Authorization: Bearer TOKEN`. Hand it over
    in a way that nobody else can read, and keep no copy. Put the printed line under [link] in the client's
    file in clients/: it does not reveal the token. A list there may hold several tokens while one replaces
    another.
    """
    token = generate_token()
    write_private(file, token.encode())
    typer.echo(f'token_sha256 = ["{token_digest(token)}"]')
