"""`yakujo keys`: manage a node's keys and grant read access to messages."""

from collections.abc import Sequence
from datetime import date, datetime
from pathlib import Path
from typing import Annotated, Any

import typer

from adapters.clock import current_time
from adapters.secret_files import read_secret
from node.cli.host_role import refuse_on_standby
from node.cli.keys_api import api
from node.cli.keys_own import add, key_list, protect, reader, renew
from node.cli.options import (
    HERE,
    PATIENCE,
    Folder,
    IdentityFolder,
    NetworkFile,
    NoWait,
    Number,
    Output,
    PassphraseFile,
    Wait,
    load_node_settings,
    make_console,
)
from node.cli.statement_files import prepare_signing, save_statement
from node.consortium.setup.cards import SetupError, validate_sp_name
from node.consortium.setup.key_protection import load_key_protection
from node.consortium.setup.settings import NodeSettings
from node.core.base.exit_codes import FOUND
from node.core.keys.identity import load_identity
from node.core.keys.keyring import KeyRing
from node.core.ledger.entry import DocumentEntry, Entry, GrantEntry
from node.operations.governance.act_submission import submit_entries
from node.operations.governance.custodian_notes import build_handover
from node.operations.governance.key_grants import (
    announce_day_keys,
    build_grants,
    build_retirements,
    document_grants,
    load_grantee_keys,
)
from node.operations.governance.retention import check_retention
from node.operations.governance.statements import sign_day_destruction
from node.reporting.inspection.store_reader import open_reader

DAY = ["%Y-%m-%d"]
FROM: Any = typer.Option("--from", metavar="DAY", formats=DAY, help="The first day.", show_default=False)
TO: Any = typer.Option("--to", metavar="DAY", formats=DAY, help="The last day.", show_default=False)
Institution = Annotated[str, typer.Option(metavar="LEI", help="The firm.")]
Day = Annotated[
    datetime, typer.Argument(metavar="DAY", formats=DAY, help="The business day, such as 2026-11-20.")
]

keys = typer.Typer(
    name="keys",
    help="Manage a node's keys and read access to messages.",
    no_args_is_help=True,
    rich_markup_mode=None,
)
keys.command("list")(key_list)
for command in (add, renew, protect, reader, api):
    keys.command()(command)


@keys.command()
def grant(
    folder: Folder = HERE,
    *,
    institution: Institution,
    card: Annotated[
        Path | None,
        typer.Option("--reader", metavar="CARD", help="The reader.toml of an auditor or another reader."),
    ] = None,
    sp: Annotated[
        str | None, typer.Option(metavar="SP", help="Another provider that acts for the firm.")
    ] = None,
    first: Annotated[datetime | None, FROM] = None,
    last: Annotated[datetime | None, TO] = None,
    wait: Wait = PATIENCE,
    no_wait: NoWait = False,
) -> None:
    """Let an auditor, a trust bank or another provider read a firm's messages.

    Everybody sees that access was granted; only the recipient sees to what. A grant to another provider must
    cover all days, and that provider takes part immediately. --from and --to are for auditors and other
    readers. The grant includes the documents that the firm has agreed on with others, such as rules. A grant
    cannot be revoked.
    """
    refuse_on_standby(folder)
    settings = load_node_settings(folder)
    ring = KeyRing.load(settings.keys_folder, load_key_protection(settings))
    days = (_date(first), _date(last))
    with open_reader(settings) as view:
        if sp is not None and card is None:
            every = build_handover(view, ring, institution, validate_sp_name(sp), days)
        elif card is not None and sp is None:
            later = load_grantee_keys(card)
            every = [
                *document_grants(view, ring, institution, later.lasting, is_sp=False),
                *build_grants(view, ring, institution, later.of_day, *days),
            ]
        else:
            raise SetupError("give --reader CARD or --sp SP")
    documents, granted = (sum(isinstance(one, kind) for one in every) for kind in (DocumentEntry, GrantEntry))
    what = f"documents granted: {documents}; secrets granted" if documents else "secrets granted"
    _submit(settings, every, what, 0 if no_wait else wait, count=granted)


@keys.command()
def announce(
    folder: Folder = HERE,
    *,
    institution: Institution,
    first: Annotated[datetime, typer.Option("--from", metavar="DAY", formats=DAY, help="The first day.")],
    last: Annotated[datetime, typer.Option("--to", metavar="DAY", formats=DAY, help="The last day.")],
    wait: Wait = PATIENCE,
    no_wait: NoWait = False,
) -> None:
    """Publish this provider's public keys for past days, before another provider grants it those days.

    Access granted to a daily key ends when that day's key is destroyed. Access granted to the long-lived key
    does not. The node itself publishes the keys for future days.
    """
    refuse_on_standby(folder)
    settings = load_node_settings(folder)
    ring = KeyRing.load(settings.keys_folder, load_key_protection(settings))
    with open_reader(settings) as view:
        entries = announce_day_keys(view, ring, institution, first.date(), last.date())
    _submit(settings, entries, "announcements", 0 if no_wait else wait)


@keys.command()
def rotate(
    folder: Folder = HERE,
    *,
    institution: Institution,
    wait: Wait = PATIENCE,
    no_wait: NoWait = False,
) -> None:
    """Encrypt a firm's messages with new keys from now on.

    Use it if one of today's keys may be compromised. Each relationship gets a new key with its next message.
    """
    refuse_on_standby(folder)
    settings = load_node_settings(folder)
    with open_reader(settings) as view:
        entries = build_retirements(view, institution)
    _submit(settings, entries, "secrets retired", 0 if no_wait else wait)


@keys.command()
def shred(
    identity: IdentityFolder,
    day: Day,
    *,
    network: NetworkFile,
    number: Number = None,
    output: Output = None,
    passphrase_file: PassphraseFile = None,
) -> None:
    """Write the statement that makes a firm's nodes destroy its message keys for one day.

    `yakujo firm submit` puts it on the ledger. After that nobody can read that day with what the firm's
    providers hold. All proofs stay valid. The counterparty keeps its own keys until it makes the same
    statement. A day within the `years` of retention.toml in the firm's folder is refused.
    """
    check_retention(identity, day.date(), current_time().date())
    own = load_identity(identity, read_secret(passphrase_file))
    save_statement(sign_day_destruction(own, day.date(), *prepare_signing(network, own.lei, number)), output)


def _submit(
    settings: NodeSettings,
    entries: Sequence[Entry],
    what: str,
    wait_seconds: float,
    *,
    count: int | None = None,
) -> None:
    """Queue entries and print whether they are on the ledger. count: the number to print, default all."""
    if not entries:
        make_console().print(f"{what}: none")
        return
    landed = submit_entries(settings, entries, wait_seconds)
    where = "on the ledger" if landed else "in the outbox, not on the ledger yet"
    make_console().print(f"{what}: {len(entries) if count is None else count}, {where}")
    raise typer.Exit(0 if landed or not wait_seconds else FOUND)


def _date(moment: datetime | None) -> date | None:
    return moment.date() if moment is not None else None
