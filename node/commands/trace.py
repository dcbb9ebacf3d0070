"""`yakujo trace`: show the history of a trade or message."""

from collections.abc import Iterable
from pathlib import Path
from typing import Annotated

import typer

from node.base.private_file import named
from node.commands.market_clock import MarketClock
from node.commands.options import HERE, AsJson, Folder, print_json, readable_settings, screen
from node.commands.trace_answer import print_answer, print_course
from node.commands.trace_screen import print_trace
from node.inspection.refused import told_of
from node.inspection.trade_trace import trace as traced
from node.inspection.trade_trace import whole_bytes
from node.inspection.view import reading


def trace(
    name: Annotated[
        str,
        typer.Argument(
            metavar="REF",
            help="A client's reference, the id of a trade or delivery, the SHA-256 of raw bytes, "
            "raw:12 for a received message, or position:34 for an entry of the ledger.",
            show_default=False,
        ),
    ],
    folder: Folder = HERE,
    *,
    canonical: Annotated[
        bool, typer.Option("--canonical", help="Show all fields as they were read.")
    ] = False,
    full: Annotated[
        bool, typer.Option("--full", help="Show each message and answer in full, and what was passed over.")
    ] = False,
    save: Annotated[
        Path | None,
        typer.Option(
            metavar="DIRECTORY",
            help="Write all raw messages and answers to this folder.",
            show_default=False,
        ),
    ] = None,
    as_json: AsJson = False,
) -> None:
    """Show the status of a trade, the reasons and its history, or why a message was rejected.

    With --full it shows each message as it arrived and as it was read, its entry number on the ledger, the
    results, and each answer that a client received. Exit code 2: nothing has this name.
    """
    with reading(readable_settings(folder)) as view:
        found = traced(view, name)
        clock = MarketClock(view.network.time_zone)
        refusals = told_of(view, [said.source for said in found.messages])
        if save is not None:
            _save(whole_bytes(view, found), save)
    if as_json:
        print_json(found)
        return
    console = screen()
    print_answer(console, found, refusals)
    if full or canonical:
        print_trace(console, found, clock, in_full=canonical)
    else:
        print_course(console, found, clock)


def _save(files: Iterable[tuple[str, bytes]], folder: Path) -> None:
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    for name, raw in files:
        with named(folder / name):
            (folder / name).write_bytes(raw)
