"""`yakujo ledger audit`: replay an archive and verify every result."""

import asyncio
import logging
import sys
from collections.abc import Iterator, Mapping
from datetime import datetime
from pathlib import Path
from typing import Annotated

import structlog
import typer
from rich.console import Console
from rich.table import Table

from adapters.secret_files import read_secret
from node.cli.options import (
    HERE,
    AsJson,
    Folder,
    PassphraseFile,
    load_node_settings,
    make_console,
    print_json,
)
from node.cli.progress_bar import progress_bar
from node.cli.prose import format_count
from node.consortium.network.loader import load_network
from node.consortium.network.network_file import Network
from node.consortium.setup.node_folder import NETWORK_FILE, NODE_FILE
from node.consortium.setup.settings import NodeSettings, SettingsError
from node.core.base.exit_codes import FOUND
from node.core.store.store import STORE_FILE
from node.reporting.audit.audit import audit as audited
from node.reporting.audit.day_range import audit_days
from node.reporting.audit.keys import load_audit_keys, load_own_keys, no_keys
from node.reporting.audit.report import AuditFinding, AuditReport, RelationshipAudit

Archive = Annotated[
    Path | None,
    typer.Option(metavar="FILE", help="Another store, such as a copy of another provider's yakujo.db."),
]
Keys = Annotated[
    Path | None,
    typer.Option(
        metavar="DIRECTORY",
        help="Read with these keys instead of the node's: an auditor's, or another node's.",
    ),
]


def _day_option(name: str, text: str) -> object:
    return typer.Option(name, formats=["%Y-%m-%d"], metavar="YYYY-MM-DD", help=text, show_default=False)


FirstDay = Annotated[
    datetime | None, _day_option("--from", "Check only the ledger, from this day on. Needs no keys.")
]
LastDay = Annotated[
    datetime | None, _day_option("--to", "Check only the ledger, up to and including this day.")
]


def audit(
    folder: Folder = HERE,
    *,
    archive: Archive = None,
    keys: Keys = None,
    passphrase_file: PassphraseFile = None,
    without_keys: Annotated[
        bool, typer.Option("--without-keys", help="Check only public data, without replaying the matching.")
    ] = False,
    first: FirstDay = None,
    last: LastDay = None,
    as_json: AsJson = False,
) -> None:
    """Audit a whole archive: replay every ledger block and compare every result.

    The audit checks the signature, number and order of all blocks, why some were skipped, the tree, the
    checkpoints and the governance acts. With keys it also checks every submission, decision, outcome and
    attestation, and the matching state. It can run beside a running node, or without a node if FOLDER holds
    network.toml and a copy of a node's yakujo.db. It needs temporary disk space equal to the store's size.
    The output names what could not be checked. Exit code 0: no errors. 1: errors were found. 2: the audit
    could not run.
    """
    _check_options(keys, first, last, without_keys=without_keys)
    settings = load_node_settings(folder) if (folder / NODE_FILE).exists() else None
    network = _network(folder, settings)
    path = archive or (settings.data_folder if settings is not None else folder) / STORE_FILE
    if keys is not None:
        reads = load_audit_keys(keys, read_secret(passphrase_file), network)
    elif settings is not None and not (without_keys or first or last):
        reads = load_own_keys(settings, is_own=archive is None)
    else:
        reads = no_keys()
    # The node already logged these events when they happened.
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.CRITICAL))
    with progress_bar(shown=sys.stderr.isatty()) as watcher:
        if first or last:
            found = audit_days(path, network, first and first.date(), last and last.date(), watcher)
        else:
            found = asyncio.run(audited(path, network, reads, watcher))
    if (first or last) and found.first_sequence > found.sequence:
        raise SettingsError(
            f"{path} has no ledger block for those days (time zone {network.time_zone}):"
            " check --from and --to"
        )
    if as_json:
        print_json(found)
    else:
        _print(make_console(), network, found)
    raise typer.Exit(FOUND if found.found else 0)


def _check_options(
    keys: Path | None, first: datetime | None, last: datetime | None, *, without_keys: bool
) -> None:
    """Raise SettingsError if the options contradict each other."""
    if without_keys and keys is not None:
        raise SettingsError("--keys and --without-keys cannot be used together")
    if (first or last) and keys is not None:
        raise SettingsError("--keys replays the matching, which needs all days: leave out --from and --to")
    if first and last and first > last:
        raise SettingsError("--from is after --to: swap them")


def _network(folder: Path, settings: NodeSettings | None) -> Network:
    """Load the network from a node's settings, or from the network file in a plain folder."""
    if settings is not None:
        return load_network(settings.network_file)
    if not (folder / NETWORK_FILE).exists():
        raise SettingsError(f"{folder} has neither {NODE_FILE} nor {NETWORK_FILE}: name a node's folder")
    return load_network(folder / NETWORK_FILE)


def _print(console: Console, network: Network, found: AuditReport) -> None:
    table = Table(show_header=False, box=None, pad_edge=False)
    table.add_column()
    table.add_column(overflow="fold")
    for name, value in _lines(network, found):
        table.add_row(name, value)
    console.print(table)
    for sentence in _not_checked(network, found):
        console.print(f"not checked: {sentence}", style="yellow", soft_wrap=True)
    for one in found.findings:
        console.print(f"! {_place(one)}{one.text}", style="bold red", soft_wrap=True)
    if found.found > len(found.findings):
        console.print(f"! and {found.found - len(found.findings):,} more", style="bold red")
    if found.found:
        console.print(
            "Keep a copy of the store as evidence, and have another member run `yakujo ledger audit`. If "
            "only this store has the findings, run `yakujo node replace-store --full`. Otherwise contact the"
            " member concerned."
        )
    end = format_count(found.found, "finding") if found.found else "nothing found"
    count = found.size if found.first_sequence == 1 else sum(found.entries.values())
    console.print(
        f"{format_count(count, 'entry', 'entries')} in {found.seconds:,.1f} s,"
        f" {found.entries_per_second:,} entries/s: {end}",
        soft_wrap=True,
    )


def _lines(network: Network, found: AuditReport) -> Iterator[tuple[str, str]]:
    yield "archive", found.archive
    yield "network", f"{found.network}, id {found.network_id}"
    yield "ledger", f"{found.sequence:,} blocks, {found.size:,} entries"
    if found.first_sequence > 1:
        yield "audited", f"blocks {found.first_sequence:,} to {found.sequence:,}"
    yield "root", found.root
    yield "keys", found.keys
    yield "verified", _counted(found.checked)
    yield "entries", _counted(found.entries)
    yield "skipped", _counted(found.passed_over)
    for one in found.relationships:
        if one.replayed == "whole":
            yield "replayed", _parties(network, one)


def _counted(counts: Mapping[str, int]) -> str:
    return ", ".join(f"{what} {count:,}" for what, count in counts.items()) or "none"


def _not_checked(network: Network, found: AuditReport) -> Iterator[str]:
    yield from found.not_checked
    for one in found.relationships:
        if one.replayed != "whole":
            how = "matching" if one.replayed == "not" else "part of the matching"
            yield f"{how} for {_parties(network, one)}: {one.reason}"


def _parties(network: Network, one: RelationshipAudit) -> str:
    broker, investor = (
        network.by_lei[lei].name if lei in network.by_lei else lei for lei in (one.broker, one.investor)
    )
    return f"{broker} and {investor}"


def _place(one: AuditFinding) -> str:
    if one.sequence is not None:
        return f"the block at sequence {one.sequence}: "
    return f"position {one.position}: " if one.position is not None else ""
