"""`yakujo node replace-store`: replace a damaged or lost store."""

import asyncio
import sys
from collections.abc import Callable
from datetime import datetime
from typing import Annotated, NoReturn

import typer
from rich.console import Console
from rich.progress import BarColumn, MofNCompleteColumn, Progress, TextColumn, TimeRemainingColumn
from rich.table import Table

from adapters.clock import monotonic
from node.cli.backup import back_up_at_start
from node.cli.options import HERE, AsJson, Folder, load_node_settings, make_console, print_json
from node.cli.prose import print_prose
from node.consortium.network.loader import load_network
from node.consortium.setup.key_protection import load_key_protection
from node.consortium.setup.settings import NodeSettings
from node.core.base.exit_codes import FOUND
from node.core.base.logs import LogLevel, configure_logging
from node.core.keys.keyring import KeyRing
from node.daemon.catch_up import catch_up as caught_up
from node.daemon.catch_up import check_can_catch_up
from node.operations.recovery.backup_start import restore_node_store
from node.operations.recovery.rejoin import prepare_rejoin
from node.operations.recovery.restore import StoreRestoreReport
from node.operations.recovery.salvage import SalvageReport, TableSalvageReport
from node.operations.recovery.stream_refill import ArchiveMismatchError, LedgerRewoundError
from node.pipeline.replica.ledger_head import LedgerHead
from node.pipeline.settlement.records.quarantine import is_quarantined
from node.reporting.inspection.possible_loss import (
    PossibleLoss,
    add_last_block,
    describe_possible_loss,
    narrow_possible_loss,
)

SILENT_SECONDS = 30.0
_SILENCE = (
    "No ledger blocks are arriving: more than half of the members' nodes must be running. The restore "
    "continues automatically once they are. `yakujo status` at another member shows who is offline."
)
_NAMED = 20  # on the screen; --json has all

_WORDS = {
    "raw": "client messages",
    "submission": "submissions",
    "delivery": "answers and copies",
    "unwritten": "answers that could not be written",
    "refused": "rejections",
    "sealed_day": "archived days",
    "part": "parts of messages",
    "waiting_message": "messages that wait for a code",
    "outbox": "entries to publish",
    "set_aside": "work that is set aside",
    "lapsed_approval": "expired approvals",
    "swift_message": "messages handed to SWIFT",
    "flight": "block in flight",
    "second_flight": "second block in flight",
}

CatchUp = Annotated[
    bool,
    typer.Option(
        "--catch-up/--no-catch-up",
        help="Fetch the ledger from the other members now, or at the node's next start.",
    ),
]
Rejoin = Annotated[
    bool,
    typer.Option(
        "--rejoin",
        help="After a `day secret` alarm: leave out what a counterparty could not read, and submit it again.",
    ),
]
LostDays = Annotated[
    list[datetime] | None,
    typer.Option(
        formats=["%Y-%m-%d"],
        metavar="YYYY-MM-DD",
        help="An archived day whose file is lost for good. May be repeated.",
    ),
]


def restore(
    folder: Folder = HERE,
    *,
    catch_up: CatchUp = True,
    full: Annotated[
        bool, typer.Option("--full", help="Replay the ledger from block 1, even after `backup restore`.")
    ] = False,
    lost_day: LostDays = None,
    rejoin: Rejoin = False,
    as_json: AsJson = False,
) -> None:
    """Replace a damaged or lost store with a new one.

    The command salvages the readable data that is not on the ledger: client messages, unpublished submissions
    and answers. It moves the old files into a folder next to the new store. The rest comes from the other
    members, a majority of which must be running. After `yakujo backup restore` it keeps the backup's store,
    and fetches only the later blocks. Stop the node first. Exit code 1: something was lost, and the output
    says what.
    """
    settings = load_node_settings(folder)
    if catch_up:
        check_can_catch_up(settings)
    next_backup = back_up_at_start(settings)
    if rejoin:
        _prepare_rejoin(settings, make_console(stderr=as_json))
    done = restore_node_store(settings, full=full or rejoin, lost_days=[day.date() for day in lost_day or ()])
    reached = None
    if done.backup_sequence is not None and catch_up:
        done, reached = _catch_up_from_backup(settings, done)
    if reached is not None:
        done = done.model_copy(update={"possible_loss": narrow_possible_loss(settings)})
    if as_json:
        print_json(done)
    else:
        print_store_report(make_console(), done)
    if catch_up:
        _print_head(*(reached or _catch_up(settings)))
        make_console().print("Next: `yakujo run` serves its clients again.")
    elif not as_json:
        make_console().print(
            "Next: `yakujo run`: the node gets the ledger from the other members, then serves its clients."
        )
    print_prose(next_backup, stderr=as_json)
    loss = narrow_possible_loss(settings) if done.possible_loss and catch_up else done.possible_loss
    if loss is not None:
        print_possible_loss(settings, loss, has_read=catch_up, stderr=as_json)
    raise typer.Exit(FOUND if done.salvaged is not None and not done.salvaged.is_whole else 0)


def fetch_ledger(
    settings: NodeSettings, done: StoreRestoreReport | None, *, routes_only: bool
) -> StoreRestoreReport | None:
    """Read the rest of the ledger into a store, and print the result. done: how the store was prepared."""
    reached = None
    if done is not None and done.backup_sequence is not None:
        done, reached = _catch_up_from_backup(settings, done, routes_only=routes_only)
        if reached is None:
            print_store_report(make_console(), done)
    _print_head(*(reached or _catch_up(settings, routes_only=routes_only)))
    return done


def print_possible_loss(
    settings: NodeSettings, loss: PossibleLoss, *, has_read: bool = True, stderr: bool = False
) -> None:
    """Print which clients to ask for their unanswered messages. has_read: the ledger is replayed."""
    if is_quarantined(settings.data_folder):
        return  # even messages with a receipt may be lost, as `yakujo node quarantine` says
    loss = add_last_block(settings, loss) if has_read else loss
    text = describe_possible_loss(loss, load_network(settings.network_file).time_zone)
    make_console(stderr=stderr).print(f"Once the node runs: {text}.", style="bold")


def _prepare_rejoin(settings: NodeSettings, console: Console) -> None:
    configure_logging(level=LogLevel.WARNING)
    ring = KeyRing.load(settings.keys_folder, load_key_protection(settings))
    found = prepare_rejoin(settings, load_network(settings.network_file), ring)
    console.print(f"Relationships that rejoin: {found.relationships:,}.")
    console.print(f"Messages that the node will submit again: {found.messages:,}.")
    console.print("The keys folder has changed: replace your copies of it.")


def _catch_up_from_backup(
    settings: NodeSettings, done: StoreRestoreReport, *, routes_only: bool = False
) -> tuple[StoreRestoreReport, tuple[LedgerHead, float] | None]:
    """Replay the tail. If the backup is of another ledger, prepare a full replay and return its report."""
    try:
        return done, _catch_up(settings, routes_only=routes_only)
    except (LedgerRewoundError, ArchiveMismatchError):
        why = {"backup_not_used": "the members' ledger does not continue its blocks"}
        return restore_node_store(settings, full=True).model_copy(update=why), None


def _catch_up(settings: NodeSettings, *, routes_only: bool = False) -> tuple[LedgerHead, float]:
    """Fetch the ledger from the other members, showing progress; return its head and the seconds taken."""
    configure_logging(level=LogLevel.WARNING)  # the node already logged the rest
    began = monotonic()
    columns = (TextColumn("ledger"), BarColumn(), MofNCompleteColumn(), TimeRemainingColumn())
    shown = sys.stderr.isatty()
    with Progress(*columns, console=make_console(stderr=True), transient=True, disable=not shown) as bar:
        at = asyncio.run(_caught_up_in_sight(settings, bar, routes_only=routes_only))
    return at, monotonic() - began


def _print_head(at: LedgerHead, seconds: float) -> None:
    console = make_console()
    console.print(
        f"The store has all {at.sequence:,} blocks, {at.size:,} entries, after {seconds:.1f} s; root "
        f"{at.root}."
    )


async def _caught_up_in_sight(settings: NodeSettings, bar: Progress, *, routes_only: bool) -> LedgerHead:
    task = bar.add_task("blocks", total=None)
    last_seen = monotonic()

    def watch(done: int, total: int) -> None:
        nonlocal last_seen
        last_seen = monotonic()
        bar.update(task, completed=done, total=total)

    telling = asyncio.create_task(
        _print_waiting_notice(lambda: last_seen, bar.console), name="telling silence"
    )
    try:
        return await caught_up(settings, watch, routes_only=routes_only)
    finally:
        telling.cancel()


async def _print_waiting_notice(last_seen: Callable[[], float], console: Console) -> NoReturn:
    """Print what the command waits for while nothing arrives. last_seen: the time of the last progress."""
    while True:
        await asyncio.sleep(SILENT_SECONDS)
        if monotonic() - last_seen() >= SILENT_SECONDS:
            console.print(_SILENCE)


def print_store_report(console: Console, done: StoreRestoreReport) -> None:
    """Print which store the replay starts from, and what was salvaged."""
    if done.backup_not_used is not None:
        console.print(f"The backup's ledger is not used: {done.backup_not_used}.", soft_wrap=True)
        console.print("The ledger is replayed from block 1.")
    if done.backup_sequence is not None:
        console.print(f"The backup's store is kept: the replay starts after block {done.backup_sequence:,}.")
    elif done.aside is None:
        console.print("There was no store. A new one was made.")
    else:
        console.print(f"The old store is in {done.aside}.", soft_wrap=True)
    if done.salvaged is not None:
        _print_salvaged(console, done.salvaged)


def _print_salvaged(console: Console, found: SalvageReport) -> None:
    table = Table(box=None, pad_edge=False)
    for name in ("what", "kept", "lost"):
        table.add_column(name)
    for one in found.tables:
        table.add_row(_WORDS[one.table], f"{one.kept:,}", _lost(one), style="red" if _lost(one) else None)
    console.print(table)
    for line in _findings(found):
        console.print(f"! {line}", style="bold red", soft_wrap=True)


def _lost(one: TableSalvageReport) -> str:
    """Describe what is known to be lost from a table; empty if nothing."""
    spans = ", ".join(f"{s.first}-{s.last}" if s.last > s.first else f"{s.first}" for s in one.lost[:_NAMED])
    parts = [f"{one.lost_rows:,} (numbers {spans}{', …' if len(one.lost) > _NAMED else ''})"] if spans else []
    if one.broken and not one.lost_rows:
        parts.append(f"{one.broken:,} that cannot be read")
    if one.gaps:
        parts.append(f"{one.gaps} unreadable ranges")
    if one.may_lack_newest:
        parts.append("perhaps the newest rows")
    return "; ".join(parts)


def _findings(found: SalvageReport) -> list[str]:
    """List the losses that need the operator's action."""
    lines = []
    for lost in found.lost_arrivals[:_NAMED]:
        lines.append(f"ask {lost.client} to send {lost.origin} again")
    if (more := len(found.lost_arrivals) - _NAMED) > 0:
        lines.append(f"and {more:,} more: see --json")
    if found.altered:
        numbers = ", ".join(map(str, found.altered[:_NAMED]))
        lines.append(f"{len(found.altered):,} messages differ from what arrived: raw {numbers}")
    if found.parts_dropped:
        lines.append(
            f"{found.parts_dropped:,} parts of messages are lost: their clients must send them again"
        )
    return lines
