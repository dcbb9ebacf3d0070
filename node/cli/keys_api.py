"""`yakujo keys api`: a token for a client of the API."""

from pathlib import Path
from typing import Annotated

import typer

from adapters.links.http.access import PREFIX, generate_token, token_digest
from node.consortium.setup.cards import SetupError
from node.core.base.private_file import write_private


def api(
    file: Annotated[
        Path, typer.Argument(metavar="FILE", help="Write the token to this file, for the client only.")
    ],
) -> None:
    """Create a token for an API client, and print the line for its settings.

    The command writes the token to a file. The client sends it as `Authorization: Bearer TOKEN`. Deliver it
    over a secure channel, and keep no copy. Put the printed line under [link] in the client's file in
    clients/, or into a desk user's file in people/: it does not reveal the token.
    A list there may hold several tokens during a rotation.
    """
    if file.is_file() and file.read_bytes()[: len(PREFIX)] not in (b"", PREFIX.encode()):
        raise SetupError(f"{file} exists and holds no token: name a new file for the token")
    token = generate_token()
    write_private(file, token.encode())
    typer.echo(f'token_sha256 = ["{token_digest(token)}"]')
