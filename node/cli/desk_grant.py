"""Sign and submit a firm's grant of roles to users of its provider's desk."""

from enum import StrEnum
from pathlib import Path
from typing import Annotated

import typer
from pydantic import ValidationError

from adapters.clock import epoch_microseconds
from adapters.secret_files import read_secret
from canonical.encoding import canonical_bytes
from node.cli.options import IdentityFolder, NetworkFile, PassphraseFile
from node.cli.prose import print_prose
from node.consortium.setup.cards import SetupError, validate_sp_name
from node.core.keys.identity import load_identity
from node.operations.governance.desk_statements import USERS_MAX, DeskStatement
from node.operations.governance.signing_base import load_signing_base

_BYTES_MAX = 256 * 1024


class DeskRole(StrEnum):
    """A role that a firm can grant to a desk user."""

    LOOK = "look"
    ACT = "act"
    APPROVE = "approve"


def desk(
    identity: IdentityFolder,
    provider: Annotated[str, typer.Argument(metavar="SP", help="The provider's name.")],
    *,
    network: NetworkFile,
    user: Annotated[
        list[str],
        typer.Option(metavar="LOGIN=NAME", help='A desk user, such as "kato=Mei Kato". Repeatable.'),
    ],
    role: Annotated[
        list[DeskRole] | None,
        typer.Option(
            help="A role for these users, in place of earlier ones. Repeatable.", show_default="look"
        ),
    ] = None,
    withdraw: Annotated[
        bool, typer.Option("--withdraw", help="End these users' access. Their logins are enough.")
    ] = False,
    output: Annotated[Path, typer.Option(metavar="FILE", help="The file to write.")] = Path("desk.json"),
    passphrase_file: PassphraseFile = None,
) -> None:
    """Write a firm's statement that some of its provider's staff may work for it.

    The provider submits it with `yakujo firm submit`. The firm sees them under People on the page, or in
    /v1/people, and can end their access there at once.
    """
    users = {login.strip(): name.strip() for login, _, name in (one.partition("=") for one in user)}
    if withdraw and role:
        raise SetupError("give either --role or --withdraw")
    if len(users) > USERS_MAX or not all(users) or not (withdraw or all(users.values())):
        raise SetupError(f'give up to {USERS_MAX} users, each with login and name: --user "kato=Mei Kato"')
    who = load_identity(identity, read_secret(passphrase_file))
    roles = () if withdraw else tuple(one.value for one in DeskRole if one in (role or [DeskRole.LOOK]))
    fields = {"institution": who.lei, "provider": validate_sp_name(provider), "at": epoch_microseconds()}
    statement = DeskStatement.model_validate({**fields, "users": users, "roles": roles})
    if output.exists():
        raise SetupError(f"{output} exists and is not overwritten: name another file with --output")
    output.write_bytes(canonical_bytes(statement.sign(who, load_signing_base(network).network.id)) + b"\n")
    print_prose(f"{output}: {describe_desk(statement)}. Give it to {provider}, for `yakujo firm submit`.")


def read_desk_file(path: Path) -> DeskStatement | None:
    """Read a statement about a desk; None if the file holds something else."""
    with path.open("rb") as file:
        try:
            return DeskStatement.model_validate_json(file.read(_BYTES_MAX))
        except ValidationError:
            return None


def describe_desk(statement: DeskStatement) -> str:
    """Say whom a statement allows what."""
    users = ", ".join(f"{name} ({login})" if name else login for login, name in statement.users.items())
    allowed = " and ".join(statement.roles) or "no longer work"
    return f"{users} of {statement.provider} may {allowed} for {statement.institution}"
