"""`yakujo ledger scrub`: check the archive for corruption."""

import sys
import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from functools import partial
from pathlib import Path
from typing import Annotated

import typer
from rich.console import Console
from rich.progress import BarColumn, MofNCompleteColumn, Progress, TextColumn, TimeRemainingColumn

from node.cli.options import HERE, AsJson, Folder, load_node_settings, make_console, print_json
from node.cli.prose import format_count
from node.consortium.network.loader import load_network
from node.core.base.exit_codes import FOUND
from node.core.store.store import STORE_FILE, read_store
from node.reporting.audit.nightly import GENTLE_SHARE
from node.reporting.audit.scrub import ScrubReport
from node.reporting.audit.scrub import scrub as scrubbed
from node.reporting.audit.scrub_verifier import build_verifier

_MEGABYTE = 1_000_000


def scrub(
    folder: Folder = HERE,
    *,
    gentle: Annotated[
        bool, typer.Option("--gentle", help="Pause between reads, as the nightly scrub does.")
    ] = False,
    as_json: AsJson = False,
) -> None:
    """Check the whole archive for corruption: each block's digest, signature and order, and all tables.

    It also checks the files of archived days, and their index.

    The check changes nothing, and the node need not be running. Exit code 1: something has changed since it
    was written. `yakujo node replace-store` repairs a damaged store.
    """
    with _bar(shown=sys.stderr.isatty()) as progress:
        found = _scrubbed(folder, progress, gentle=gentle)
    if as_json:
        print_json(found)
    else:
        _print(make_console(), found)
    raise typer.Exit(FOUND if found.found else 0)


def _scrubbed(folder: Path, progress: Callable[[int, int], None], *, gentle: bool) -> ScrubReport:
    settings = load_node_settings(folder)
    network, path = load_network(settings.network_file), settings.data_folder / STORE_FILE
    with closing(read_store(path)) as connection:
        verifier_at = partial(build_verifier, network, connection)
        open_block, follow = verifier_at(0)
        rest = _rest if gentle else _work_on
        return scrubbed(
            connection, open_block, follow=follow, progress=progress, rest=rest, verifier_at=verifier_at
        )


def _rest(seconds: float) -> None:
    time.sleep(seconds * (1 / GENTLE_SHARE - 1))


def _work_on(_: float) -> None:
    """Do not pause."""


@contextmanager
def _bar(*, shown: bool) -> Iterator[Callable[[int, int], None]]:
    """Show a progress bar on standard error if `shown`."""
    columns = (TextColumn("blocks"), BarColumn(), MofNCompleteColumn(), TimeRemainingColumn())
    with Progress(*columns, console=Console(stderr=True), transient=True, disable=not shown) as bar:
        task = bar.add_task("blocks", total=None)
        yield lambda done, total: bar.update(task, completed=done, total=total)


def _print(console: Console, found: ScrubReport) -> None:
    for finding in found.findings:
        where = f"sequence {finding.sequence}: " if finding.sequence is not None else ""
        console.print(f"! {where}{finding.text}", style="bold red", soft_wrap=True)
    if found.found > len(found.findings):
        console.print(f"! and {found.found - len(found.findings):,} more", style="bold red")
    rate = found.bytes / _MEGABYTE / max(found.seconds, 0.001)
    console.print(
        f"{format_count(found.blocks, 'block')}, {format_count(found.entries, 'entry', 'entries')},"
        f" {format_count(found.messages, 'raw message')},"
        f" {found.bytes / _MEGABYTE:,.1f} MB of blocks in {found.seconds:,.1f} s, {rate:,.0f} MB/s:"
        f" {format_count(found.found, 'finding') if found.found else 'nothing found'}",
        soft_wrap=True,
    )
