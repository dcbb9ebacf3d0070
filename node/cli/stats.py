"""`yakujo trade stats`: report confirmation statistics from the ledger."""

import asyncio
import logging
import sys
from datetime import datetime
from pathlib import Path
from typing import Annotated

import structlog
import typer

from node.cli.options import HERE, AsJson, Folder, load_lenient_settings, make_console, print_json
from node.cli.progress_bar import progress_bar
from node.cli.stats_output import print_stats
from node.cli.stats_touches import LocalReport, count_touches, print_touches
from node.core.base.exit_codes import FOUND
from node.core.store.internal_errors import reporting_bugs
from node.core.store.store import STORE_FILE
from node.reporting.audit.keys import load_own_keys
from node.reporting.inspection.store_reader import StoreReader, open_reader
from node.reporting.stats.replay_check import build_verified_report
from node.reporting.stats.report import FiguresReport
from node.reporting.stats.report_builder import StatsQuery, assert_served, build_report
from node.reporting.stats.tables import write_csv

By = Annotated[
    datetime,
    typer.Option(
        metavar="TIME",
        formats=["%H:%M", "%H:%M:%S"],
        help="The cut-off on the trade date for an on-time match, in the time zone of the trade's market.",
    ),
]
Institution = Annotated[
    str | None,
    typer.Option(
        metavar="LEI",
        help="Count only this firm's relationships, with a scorecard for each counterparty. This node's "
        "provider must act for it.",
    ),
]
At = Annotated[
    int | None,
    typer.Option(
        metavar="POSITION", min=0, help="Count up to the entry with this number. By default everything."
    ),
]
Sheets = Annotated[
    Path | None, typer.Option("--csv", metavar="DIRECTORY", help="Write all tables to this folder as CSV.")
]


def stats(
    folder: Folder = HERE,
    *,
    institution: Institution = None,
    by: By = "16:00",  # type: ignore[assignment] # Typer parses the default like user input
    at: At = None,
    verify: Annotated[
        bool,
        typer.Option(
            "--verify",
            help="Also replay the matching from the archive, and report whether the numbers agree.",
        ),
    ] = False,
    sheets: Sheets = None,
    as_json: AsJson = False,
) -> None:
    """Count how trades were confirmed: on time, late, still open, corrected, by whom and why.

    It counts the trades that this node can read. These numbers come from the ledger only, in ledger time.
    Two nodes that can read the same trades get the same statistics for any point of the ledger.
    Without --at and --verify, a last section adds what only this node knows: its firms' straight-through
    rates, and the causes for which a person had to act.
    docs/clerks/reports.md explains each number. Exit code 0: done. 1: with --verify, the store differs
    from the figures recomputed from the ledger. 2: the statistics could not be computed.
    """
    settings = load_lenient_settings(folder)
    asked = StatsQuery(by.time(), at, institution)
    with open_reader(settings) as view, reporting_bugs(settings.data_folder, "counting statistics"):
        if institution is not None:
            assert_served(view.connection, view.network, settings.sp, institution)
        found = _verified(view, asked) if verify else build_report(view.connection, view.network, asked)
        written = write_csv(view.reveal(found, None), sheets) if sheets is not None else []
        touches = count_touches(view, institution) if at is None and not verify else None
        if touches is not None:
            found = LocalReport(**dict(found), touches=touches)
        if as_json:
            print_json(view.reveal(found, None))
        else:
            print_stats(make_console(), view, found)
            print_touches(make_console(), touches or ())
            for path in written:
                make_console().print(f"written: {path}", soft_wrap=True)
    raise typer.Exit(FOUND if found.verification is not None and not found.verification.same else 0)


def _verified(view: StoreReader, asked: StatsQuery) -> FiguresReport:
    """Compute and verify the statistics at one ledger position, ignoring later entries."""
    # The node already logged these events when they happened.
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(logging.CRITICAL))
    keys = load_own_keys(view.settings, is_own=True)
    with progress_bar(shown=sys.stderr.isatty()) as watcher:
        path = view.settings.data_folder / STORE_FILE
        return asyncio.run(build_verified_report(path, view.network, keys, asked, watcher))
