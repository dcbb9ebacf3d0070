"""Sign and submit an asset manager's grant that lets its staff manage funds."""

from pathlib import Path
from typing import Annotated

import typer
from pydantic import ValidationError

from adapters.secret_files import read_secret
from canonical.encoding import canonical_bytes
from node.cli.options import IdentityFolder, NetworkFile, PassphraseFile
from node.cli.prose import print_prose
from node.consortium.setup.cards import SetupError
from node.core.keys.identity import load_identity
from node.operations.governance.signing_base import load_signing_base
from node.pipeline.funds.records import FundGrant
from node.pipeline.funds.shared_lists import sign_grant

_BYTES_MAX = 1024


def fund_management(
    identity: IdentityFolder,
    *,
    network: NetworkFile,
    withdraw: Annotated[
        bool, typer.Option("--withdraw", help="Revoke the permission. Existing funds are kept.")
    ] = False,
    output: Annotated[Path, typer.Option(metavar="FILE", help="The file to write.")] = Path(
        "fund-management.json"
    ),
    passphrase_file: PassphraseFile = None,
) -> None:
    """Write an asset manager's statement that its staff may add, change and close its funds.

    One of its providers submits it. From then on one person proposes a change on the page or through the API,
    and another approves it. The identity key is not needed again.
    """
    who = load_identity(identity, read_secret(passphrase_file))
    grant = sign_grant(who, load_signing_base(network).network.id, allows=not withdraw)
    if output.exists():
        raise SetupError(f"{output} exists and is not overwritten: name another file with --output")
    output.write_bytes(canonical_bytes(grant) + b"\n")
    print_prose(
        f"{output}: {describe_grant(grant)}. Give it to one of its providers, for `yakujo firm submit`."
    )


def read_grant_file(path: Path) -> FundGrant | None:
    """Read a grant; None if the file holds something else."""
    with path.open("rb") as file:
        try:
            return FundGrant.model_validate_json(file.read(_BYTES_MAX))
        except ValidationError:
            return None


def describe_grant(grant: FundGrant) -> str:
    """Say what a grant allows."""
    return f"the staff of {grant.institution} may {'' if grant.allows else 'no longer '}manage its funds"
